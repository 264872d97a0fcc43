/* store/content/group.c: see group.h. All files are written and named, and stay open until their sync has succeeded,
 * because the kernel reports a failed write-back only through descriptors that were open at that time. */
#include "store/content/group.h"

#include <stdatomic.h>
#include <sys/resource.h>
#include <unistd.h>

#include "os/clock.h"
#include "os/syncfs.h"
#include "store/content/content_priv.h"

#define SYNCFS_MIN 8u /* fewer files do not repay the wait for other dirty data */
#define PAUSE_FIRST_NS NS_PER_SEC
#define PAUSE_MAX_NS (64 * NS_PER_SEC)
#define DESCRIPTORS_SHARE 8u /* requests need the others */

static atomic_uint open_files; /* of all groups in this process */

bool content_takes_groups(const struct content_dir *d)
{
        return d->has_syncfs && clock_mono_coarse_ns() >= d->no_groups_until_ns;
}

/* One slow syncfs has often just written the dirty data that made it slow, so only repeated pauses are long. */
void content_pause_groups(struct content_dir *d)
{
        int64_t now = clock_mono_coarse_ns();
        bool is_repeated = d->pause_ns != 0 && now - d->no_groups_until_ns < PAUSE_MAX_NS;
        d->pause_ns = is_repeated ? MIN(d->pause_ns * 4, PAUSE_MAX_NS) : PAUSE_FIRST_NS;
        d->no_groups_until_ns = now + d->pause_ns;
}

static bool take_descriptors(unsigned n)
{
        struct rlimit limit = { 1024, 1024 };
        (void)getrlimit(RLIMIT_NOFILE, &limit);
        if (atomic_fetch_add(&open_files, n) + n <= limit.rlim_cur / DESCRIPTORS_SHARE)
                return true;
        atomic_fetch_sub(&open_files, n);
        return false;
}

static struct err *write_one(struct content_dir *d, struct content_draft *f, struct str data,
                             struct content_writer **ret)
{
        struct content_writer *w;
        TRY(content_writer_new(d, (int64_t)data.n, &w));
        struct err *e = content_writer_write(w, data.p, data.n);
        if (e == NULL)
                e = content__writer_name(w, buf_str(&f->self));
        if (e != NULL) {
                content_writer_abort(w);
                return e;
        }
        f->id = w->id;
        *ret = w;
        return NULL;
}

/* If all write-backs have begun, the first sync usually commits the metadata of all files. */
static struct err *sync_each(struct content_dir *d, struct content_writer *const *w, unsigned n)
{
        for (unsigned i = 0; i < n; i++)
                content_writer_write_back(w[i]);
        for (unsigned i = 0; i < n; i++) {
                TRY(file_datasync(w[i]->fd));
                TRY(content_sync_name(d, w[i]->id));
        }
        return NULL;
}

static struct err *sync_all(struct content_dir *d, struct content_writer *const *w, unsigned n)
{
        int fds[CONTENT_GROUP_MAX];
        if (n < SYNCFS_MIN || !content_takes_groups(d))
                return sync_each(d, w, n);
        for (unsigned i = 0; i < n; i++)
                fds[i] = w[i]->fd;
        return syncfs_all(fds, n, d->content_fd);
}

struct err *content_write_group(struct content_dir *d, struct content_draft *files, unsigned n,
                                bool fast, content_data_fn *data, void *arg)
{
        AUTO_BUF struct buf bytes = BUF_INIT;
        struct content_writer *writers[CONTENT_GROUP_MAX];
        unsigned named = 0;
        struct err *e = NULL;
        ASSERT(n <= CONTENT_GROUP_MAX);
        if (!take_descriptors(n))
                return err_static(ERR_BUSY);
        while (e == NULL && named < n) {
                buf_clear(&bytes);
                e = data(arg, named, &bytes);
                if (e == NULL)
                        e = write_one(d, &files[named], buf_str(&bytes), &writers[named]);
                named += e == NULL;
        }
        if (e == NULL && !fast)
                e = sync_all(d, writers, n);
        for (unsigned i = 0; i < named; i++) {
                content__writer_free(writers[i]);
                if (e != NULL)
                        err_free(content_remove(d, files[i].id)); /* else the next cleanup does */
        }
        atomic_fetch_sub(&open_files, n);
        return e;
}

/* ---- descriptions ---- */

static struct err *write_description(struct content_dir *d, const struct content_draft *f, int *ret)
{
        AUTO_BUF struct buf bytes = BUF_INIT;
        char folder[CONTENT_PATH];
        content__self_add(&bytes, f->id, buf_str(&f->self));
        TRY(buf_err(&bytes));
        content__folder(f->id, folder);
        TRY(file_open(d->content_fd, folder, O_TMPFILE | O_RDWR, 0600, ret));
        return file_pwrite_full(*ret, bytes.p, bytes.n, 0);
}

static struct err *name_description(struct content_dir *d, struct content_id id, int fd)
{
        char path[CONTENT_PATH];
        struct stat st;
        content__path(id, "", path);
        struct err *e = file_stat_at(d->content_fd, path, &st);
        content__path(id, ".self", path);
        if (e == NULL)
                e = file_link_tmp(fd, d->content_fd, path);
        if (err_code(e) != ERR_NOT_FOUND && err_code(e) != ERR_EXISTS)
                return e;
        err_free(e);
        return NULL;
}

/* A torn description would be worse than none, so the names follow the first sync. */
static struct err *describe_all(struct content_dir *d, const struct content_draft *files, int *fds,
                                unsigned n)
{
        for (unsigned i = 0; i < n; i++)
                TRY(write_description(d, &files[i], &fds[i]));
        TRY(syncfs_all(fds, n, d->content_fd));
        for (unsigned i = 0; i < n; i++)
                TRY(name_description(d, files[i].id, fds[i]));
        return syncfs_all(fds, n, d->content_fd);
}

struct err *content_describe_group(struct content_dir *d, const struct content_draft *files,
                                   unsigned n)
{
        int fds[CONTENT_GROUP_MAX];
        ASSERT(n <= CONTENT_GROUP_MAX);
        if (n < SYNCFS_MIN || !content_takes_groups(d) || !take_descriptors(n))
                return err_static(ERR_BUSY);
        for (unsigned i = 0; i < n; i++)
                fds[i] = -1;
        struct err *e = describe_all(d, files, fds, n);
        for (unsigned i = 0; i < n && fds[i] >= 0; i++)
                close(fds[i]);
        atomic_fetch_sub(&open_files, n);
        return e;
}
