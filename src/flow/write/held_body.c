/* flow/write/held_body.c: see held_body.h. */
#include "flow/write/held_body.h"

#include <fcntl.h>
#include <pthread.h>
#include <sys/statvfs.h>

#include "os/bulk.h"
#include "os/file.h"
#include "os/memory_shares.h"
#include "os/random.h"
#include "store/space.h"

#define SPACE_SHARE 4u /* a file takes at most a quarter of the free space */
#define SPACE_CHECK_STEP (UINT64_C(8) << 20)
#define RAFT_RESERVE                                                                               \
        (UINT64_C(512) << 20) /* stays free in the directory of a node without a store */
#define FILE_STEP ((size_t)256 << 10)
#define BUDGET_SHARE 8u /* the rest is left to requests that have no alternative */

/* ---- memory ---- */

static struct buffers *process_pool; /* set once */

static void make_pool(void)
{
        process_pool = buffers_new(memory_share(MEMORY_HELD_BODIES));
}

struct buffers *flow_held_buffers(void)
{
        static pthread_once_t once = PTHREAD_ONCE_INIT;
        (void)pthread_once(&once, make_pool);
        return process_pool;
}

static size_t window_size(const struct held_body *h)
{
        return h->pool != NULL ? LARGE_IO_SIZE : BULK_SIZE;
}

/* The body's bytes from this offset to the end of its window. */
static size_t rest_of_window(const struct held_body *h, uint64_t offset)
{
        return (size_t)MIN(h->size - offset, window_size(h) - offset % window_size(h));
}

static char *address_of(const struct held_body *h, uint64_t offset)
{
        ASSERT(offset < h->size);
        return h->windows[offset / window_size(h)] + offset % window_size(h);
}

static void give_windows(struct held_body *h)
{
        for (char **w = h->windows; w != NULL && *w != NULL; w++) {
                if (h->pool != NULL)
                        buffers_give(h->pool, *w);
                else
                        bulk_give(*w);
        }
        free(h->windows);
        h->windows = NULL;
        http_budget_release(&h->charge);
}

static size_t count_windows(const struct held_body *h)
{
        return (size_t)((h->size - 1) / window_size(h) + 1);
}

/* Takes all or none. */
static bool take_windows(struct held_body *h)
{
        size_t count = count_windows(h), taken = 0;
        h->windows = calloc(count + 1, sizeof(*h->windows));
        for (; h->windows != NULL && taken < count; taken++) {
                h->windows[taken] = h->pool != NULL ? buffers_take(h->pool) : bulk_take();
                if (h->windows[taken] == NULL)
                        break;
        }
        if (taken < count)
                give_windows(h);
        return taken == count;
}

static bool take_short(struct held_body *h, struct http_budget *budget)
{
        if (h->size > HELD_BODY_BUFFERS * BULK_SIZE)
                return false;
        size_t bytes = count_windows(h) * BULK_SIZE;
        if (atomic_load(&budget->used) + bytes > atomic_load(&budget->max) / BUDGET_SHARE)
                return false;
        AUTO_ERR struct err *refused = http_budget_take(budget, &h->charge, bytes);
        return refused == NULL && take_windows(h);
}

static bool take_long(struct held_body *h, struct buffers *pool)
{
        h->pool = pool;
        return pool != NULL && count_windows(h) <= buffers_left(pool) && take_windows(h);
}

static void write_memory(struct held_body *h, const char *p, size_t n)
{
        for (size_t done = 0, step; done < n; done += step) {
                step = MIN(n - done, rest_of_window(h, h->written + done));
                char *to = address_of(h, h->written + done);
                if (to != p + done)
                        memcpy(to, p + done, step);
        }
}

static struct err *read_memory(void *h, uint64_t offset, void *p, size_t n)
{
        for (size_t done = 0, step; done < n; done += step) {
                step = MIN(n - done, rest_of_window(h, offset + done));
                memcpy((char *)p + done, address_of(h, offset + done), step);
        }
        return NULL;
}

/* ---- a file ---- */

/* It is repeated while the file grows, because other writes use the same space. */
static struct err *check_space(const struct held_body *h)
{
        struct statvfs fs;
        uint64_t space = fstatvfs(h->fd, &fs) == 0 ? (uint64_t)fs.f_bavail * fs.f_frsize : 0;
        space = h->store != NULL ? MIN(space, store_room(h->store))
                                 : space - MIN(space, RAFT_RESERVE);
        return h->size - h->written <= space / SPACE_SHARE ? NULL : err_static(ERR_NO_SPACE);
}

static struct err *open_file(struct held_body *h, const char *dir)
{
        if (h->store == NULL && dir == NULL)
                return err_static(ERR_NO_SPACE);
        TRY(h->store != NULL ? store_scratch(h->store, &h->fd)
                             : file_open(AT_FDCWD, dir, O_TMPFILE | O_RDWR, 0600, &h->fd));
        random_bytes(h->key, sizeof(h->key));
        return check_space(h);
}

static struct err *write_file(struct held_body *h, const char *p, size_t n)
{
        AUTO_FREE char *piece = malloc(MIN(n, FILE_STEP));
        if (piece == NULL)
                return err_static(ERR_NO_MEMORY);
        if (h->written / SPACE_CHECK_STEP != (h->written + n) / SPACE_CHECK_STEP)
                TRY(check_space(h));
        for (size_t done = 0, step; done < n; done += step) {
                step = MIN(n - done, FILE_STEP);
                TRY(aes_ctr(h->key, h->written + done, p + done, step, piece));
                TRY(file_pwrite_full(h->fd, piece, step, (int64_t)(h->written + done)));
        }
        return NULL;
}

static struct err *read_file(void *arg, uint64_t offset, void *p, size_t n)
{
        const struct held_body *h = arg;
        TRY(file_pread_full(h->fd, p, n, (int64_t)offset));
        return aes_ctr(h->key, offset, p, n, p);
}

/* ---- either ---- */

/* Takes e. */
static void drop_if(struct held_body *h, struct err *e)
{
        if (e != NULL)
                flow_held_body_fini(h);
        err_free(e);
}

void flow_held_body_init(struct held_body *h, struct store *store, struct http_budget *budget,
                         const char *dir, uint64_t size, struct buffers *pool)
{
        ASSERT(size > 0);
        *h = (struct held_body){ .store = store, .size = size, .fd = -1 };
        if (!take_short(h, budget) && !take_long(h, pool))
                drop_if(h, open_file(h, dir));
}

struct lent flow_held_body_lend(void *held)
{
        const struct held_body *h = held;
        if (h->windows == NULL || h->written == h->size)
                return (struct lent){ NULL, 0 };
        return (struct lent){ address_of(h, h->written), rest_of_window(h, h->written) };
}

void flow_held_body_add(struct held_body *h, const void *p, size_t n)
{
        struct err *e = NULL;
        if (!flow_held_body_exists(h) || n == 0)
                return;
        if (n > h->size - h->written)
                e = err_static(ERR_TOO_LARGE);
        else if (h->windows != NULL)
                write_memory(h, p, n);
        else
                e = write_file(h, p, n);
        h->written += n;
        drop_if(h, e);
}

bool flow_held_body_exists(const struct held_body *h)
{
        return h->size > 0;
}

struct flow_source flow_held_body_source(struct held_body *h)
{
        static const struct flow_reader_ops memory = { .read = read_memory },
                                            file = { .read = read_file };
        ASSERT(flow_held_body_exists(h) && h->written == h->size);
        return (struct flow_source){ .size = h->size,
                                     .reader = { h->windows != NULL ? &memory : &file, h } };
}

void flow_held_body_fini(struct held_body *h)
{
        if (flow_held_body_exists(h))
                cleanup_fd(&h->fd);
        give_windows(h);
        *h = (struct held_body){ .size = 0 };
}
