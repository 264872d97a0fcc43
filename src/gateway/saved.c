/* gateway/saved.c: see saved.h. The file's first line is a checksum of the origin and the rest. */
#include "gateway/saved.h"

#include "base/hash.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/thread.h"

#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#define FILE_NAME "proxies"
#define FILE_MAX ((size_t)1 << 20)
#define PATIENCE_NS (3 * NS_PER_SEC)

/* ---- file calls that may hang ---- */

typedef struct err *file_work_fn(const char *dir, struct buf *text);

/* The caller frees it, unless it has left. */
struct file_work {
        file_work_fn *run;
        char dir[PATH_MAX];
        struct buf text;
        struct err *result;
        struct mutex lock; /* guards the state */
        struct cond ended;
        enum { RUNNING, ENDED, LEFT } state;
};

static void work_free(struct file_work *w)
{
        buf_fini(&w->text);
        cond_fini(&w->ended);
        mutex_fini(&w->lock);
        free(w);
}

static void run_work(void *work)
{
        struct file_work *w = work;
        w->result = w->run(w->dir, &w->text);
        mutex_lock(&w->lock);
        bool has_left = w->state == LEFT;
        w->state = ENDED;
        cond_signal(&w->ended);
        mutex_unlock(&w->lock);
        if (has_left) {
                err_free(w->result);
                work_free(w);
        }
}

static bool await_work(struct file_work *w)
{
        int64_t deadline = clock_mono_ns() + PATIENCE_NS;
        LOCK_SCOPE(&w->lock);
        while (w->state == RUNNING && cond_wait_until(&w->ended, &w->lock, deadline))
                continue;
        w->state = w->state == RUNNING ? LEFT : ENDED;
        return w->state == ENDED;
}

/* Runs it on another thread. After TIMEOUT, that thread is never joined, and has taken the text. */
static struct err *run_briefly(file_work_fn *run, const char *dir, struct buf *text)
{
        struct thread *thread = NULL;
        struct file_work *w = calloc(1, sizeof(*w));
        if (w == NULL)
                return err_static(ERR_NO_MEMORY);
        w->run = run;
        w->text = *text;
        *text = (struct buf)BUF_INIT;
        mutex_init(&w->lock, "gateway.saved", RANK_LEAF);
        cond_init(&w->ended);
        struct err *e = str_copy(w->dir, sizeof(w->dir), str_of(dir))
                                ? thread_start(&thread, "gateway-files", THREAD_OTHER, run_work, w)
                                : err_new(ERR_INVALID, "the path is too long");
        if (e == NULL && !await_work(w))
                return err_new(ERR_TIMEOUT, "the disk of %s hangs", dir);
        thread_join(thread);
        e = err_first(e, w->result);
        *text = w->text;
        w->text = (struct buf)BUF_INIT;
        work_free(w);
        return e;
}

/* ---- the folder ---- */

/* Whoever can write there chooses the addresses that get the clients' credentials. */
static struct err *make_own_dir(const char *dir, struct buf *unused)
{
        struct stat st;
        (void)unused;
        TRY(file_mkdir_all(dir, 0700));
        TRY(file_stat_at(AT_FDCWD, dir, &st));
        bool is_own = st.st_uid == geteuid() && !(st.st_mode & S_IWOTH);
        return is_own && access(dir, W_OK) == 0 ? NULL : err_static(ERR_FORBIDDEN);
}

bool gateway_dir_responds(const char *dir)
{
        AUTO_ERR struct err *e = run_briefly(make_own_dir, dir, &(struct buf)BUF_INIT);
        return err_code(e) != ERR_TIMEOUT;
}

const char *gateway_state_dir(struct arena *a, const char *parent)
{
        const char *dir = str_printf(a, "%s/orlop-gateway", parent).p;
        AUTO_ERR struct err *e =
                dir != NULL ? run_briefly(make_own_dir, dir, &(struct buf)BUF_INIT) : NULL;
        return e == NULL ? dir : NULL;
}

/* ---- the file ---- */

static uint64_t checksum_of(struct str origin, struct str text)
{
        return hash_xxh64(text.p, text.n, hash_fingerprint(origin.p, origin.n));
}

static struct err *write_file(const char *dir, struct buf *text)
{
        AUTO_FD int fd = -1;
        TRY(file_mkdir_all(dir, 0700));
        TRY(file_open_dir(AT_FDCWD, dir, &fd));
        return file_replace(fd, FILE_NAME, buf_str(text), 0600);
}

struct err *gateway_saved_write(const char *dir, struct str origin, struct str text)
{
        AUTO_BUF struct buf b = BUF_INIT;
        if (dir == NULL)
                return NULL;
        buf_printf(&b, "%016" PRIx64 "\n" STR_FMT, checksum_of(origin, text), STR_ARG(text));
        TRY(buf_err(&b));
        return run_briefly(write_file, dir, &b);
}

static struct err *read_file(const char *dir, struct buf *ret)
{
        AUTO_FD int fd = -1;
        TRY(file_open_dir(AT_FDCWD, dir, &fd));
        return file_read_all(fd, FILE_NAME, FILE_MAX, ret);
}

void gateway_saved_read(const char *dir, struct str origin, struct buf *ret)
{
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_ERR struct err *e = dir != NULL ? run_briefly(read_file, dir, &b) : NULL;
        struct str text = buf_str(&b);
        uint64_t checksum;
        if (e == NULL && text.n > 0 && str_hex64(str_cut(&text, '\n'), &checksum) &&
            checksum == checksum_of(origin, text))
                buf_adds(ret, text);
}
