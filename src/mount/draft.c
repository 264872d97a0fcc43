/* mount/draft.c: a file that is being written lies in a scratch file without a name, whole, so that it can be changed
 * anywhere. Closing stores it by one PUT; what fails then is what close() or fsync() says. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "mount/priv.h"
#include "os/clock.h"
#include "os/file.h"

#define CHECKSUM "xxhash2"

/* One thread at a time. */
static void enter(struct file *f)
{
        LOCK_SCOPE(&f->lock);
        while (f->busy)
                cond_wait(&f->changed, &f->lock);
        f->busy = true;
}

static void leave(struct file *f)
{
        LOCK_SCOPE(&f->lock);
        f->busy = false;
        cond_broadcast(&f->changed);
}

static int error_of(const struct mount *m, struct err *e)
{
        char text[500];
        if (!e)
                return 0;
        mount__say(m, "%s: %s", m->o.scratch, err_text(e, text, sizeof(text)));
        int error = e->code == ERR_NO_SPACE ? ENOSPC : EIO;
        err_free(e);
        return error;
}

/* ---- the scratch file ---- */

static int make(const struct mount *m, int *ret_fd)
{
        struct err *e = file_open(AT_FDCWD, m->o.scratch, O_TMPFILE | O_RDWR, 0600, ret_fd);
        if (!e || e->sys != EOPNOTSUPP)
                return error_of(m, e);
        err_free(e);
        char path[4096];
        snprintf(path, sizeof(path), "%s/orlop-mount.XXXXXX", m->o.scratch);
        *ret_fd = mkostemp(path, O_CLOEXEC);
        if (*ret_fd < 0)
                return error_of(m, err_sys(errno, "make a file"));
        (void)unlink(path);
        return 0;
}

struct copying {
        const struct mount *m;
        int fd, error;
        int64_t at;
};

static bool copy(void *arg, const void *p, size_t n)
{
        struct copying *c = arg;
        c->error = error_of(c->m, file_pwrite_full(c->fd, p, n, c->at));
        c->at += (int64_t)n;
        return c->error == 0;
}

/* Makes it if there is none, with what the server has of the first bytes. */
static int begin(struct file *f, uint64_t keep)
{
        struct backoff p = { .failures = 0 };
        struct copying c = { .m = f->m };
        int error;
        if (atomic_load(&f->fd) >= 0)
                return 0;
        error = make(f->m, &c.fd);
        if (error)
                return error;
        keep = MIN(keep, f->facts.size);
        do {
                c.at = 0;
                error = keep > 0 ? mount__get(f, 0, keep, copy, &c) : 0;
        } while (mount__again(f->m, &p, &error));
        if (error) {
                close(c.fd);
                return c.error ? c.error : error;
        }
        atomic_store(&f->fd, c.fd);
        return 0;
}

int mount__draft_fill(struct file *f)
{
        enter(f);
        int error = begin(f, UINT64_MAX);
        leave(f);
        return error;
}

static void changed(struct file *f)
{
        f->dirty = true;
        f->failed = false;
        f->mtime_ns = 0;
}

int mount__draft_resize(struct file *f, uint64_t size)
{
        enter(f);
        int error = begin(f, size);
        if (!error)
                error = error_of(f->m, file_truncate(atomic_load(&f->fd), (int64_t)size));
        if (!error)
                changed(f);
        leave(f);
        return error;
}

int mount__draft_write(struct file *f, const char *p, size_t n, uint64_t at)
{
        enter(f);
        int error = begin(f, UINT64_MAX);
        if (!error)
                error = error_of(f->m, file_pwrite_full(atomic_load(&f->fd), p, n, (int64_t)at));
        if (!error)
                changed(f);
        leave(f);
        return error;
}

/* ---- storing ---- */

struct sending {
        int fd;
        int64_t at;
        struct orlop_cksum *sum;
};

static bool send_piece(void *arg, void *p, size_t n, size_t *ret_n)
{
        struct sending *s = arg;
        struct err *e = file_pread(s->fd, p, n, s->at, ret_n);
        if (e)
                return err_free(e), false;
        s->at += (int64_t)*ret_n;
        if (s->sum)
                orlop_cksum_update(s->sum, p, *ret_n);
        return true;
}

static bool send_again(void *arg)
{
        struct sending *s = arg;
        s->at = 0;
        orlop_cksum_free(s->sum);
        s->sum = orlop_cksum_new(CHECKSUM);
        return true;
}

/* Sends it once. ret: what the server has then. */
static enum orlop_code put(const struct file *f, const char *name, uint64_t size, struct orlop_info *ret,
                           struct orlop_error *ret_error)
{
        struct sending s = { .fd = atomic_load(&f->fd) };
        struct orlop_source body = { (int64_t)size, send_piece, send_again, &s };
        char mtime[80], sum[132] = "";
        const char *custom[] = { mtime, NULL };
        struct orlop_put_options o = { .custom = f->mtime_ns ? custom : NULL };
        mount__time_text(f->mtime_ns, mtime);
        (void)send_again(&s);
        enum orlop_code code = orlop_put(f->m->h, &f->m->o.bucket, name, &body, &o, ret, ret_error);
        if (s.sum)
                orlop_cksum_final(s.sum, sum);
        if (code)
                return code;
        if (strcmp(ret->cksum_type, CHECKSUM) == 0 && strcmp(ret->cksum_value, sum) != 0) {
                snprintf(ret_error->message, sizeof(ret_error->message), "the checksum of the stored object differs from the file's");
                return ORLOP_CHECKSUM;
        }
        return ORLOP_OK;
}

static int store(struct file *f)
{
        struct mount *m = f->m;
        struct backoff p = { .failures = 0 };
        struct orlop_info info = { .size = 0 };
        struct orlop_error error;
        struct stat st;
        struct name name;
        int e = error_of(m, file_stat(atomic_load(&f->fd), &st));
        if (e)
                return e;
        mount__name(m, f->node, &name);
        do
                e = mount__errno(put(f, name.text, (uint64_t)st.st_size, &info, &error));
        while (mount__again(m, &p, &e));
        if (e) {
                mount__say(m, "%s was not stored: %s", name.text, error.message);
                return e;
        }
        struct facts facts = mount__facts(&info), now;
        facts.size = (uint64_t)st.st_size;
        facts.mtime_ns = f->mtime_ns ? f->mtime_ns : clock_wall_ns() / NS_PER_SEC * NS_PER_SEC;
        if (mount__head(m, name.text, &now) == 0 && mount__same(&now, &facts))
                facts = now; /* with the time that everybody sees */
        LOCK_SCOPE(&m->lock);
        f->node->facts = facts;
        return 0;
}

int mount__draft_store(struct file *f)
{
        int error = 0;
        enter(f);
        mutex_lock(&f->m->lock);
        bool known = f->node->known;
        mutex_unlock(&f->m->lock);
        if (f->dirty && known) {
                error = store(f);
                f->dirty = error != 0;
                f->failed = error != 0;
                f->fresh = f->fresh && error;
        }
        leave(f);
        return error;
}
