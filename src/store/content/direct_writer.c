/* store/content/direct_writer.c: see direct_writer.h. */
#include "store/content/direct_writer.h"

#include <stdlib.h>
#include <string.h>

#include "os/file.h"
#include "os/thread.h"

/* A whole chunk fits, so that one upload keeps several disks busy. */
#define QUEUE_USUAL 4u
#define QUEUE_MAX                                                                                  \
        (LARGE_RUN_PIECES + QUEUE_USUAL) /* for a hard disk, while buffers are plentiful */
#define ALLOCATE_GROWTH 4u

struct piece {
        char *p;
        uint64_t offset;
        size_t n;
};

struct direct_writer {
        struct pool_task task;
        struct buffers *buffers;
        struct pool *helpers;
        struct write_turns turns;
        int fd;
        uint64_t size; /* announced, or UINT64_MAX */

        uint64_t allocated; /* this and `filling` belong to the caller */
        struct piece filling;

        struct mutex lock; /* guards the rest */
        struct cond progress;
        struct piece queue[QUEUE_MAX]; /* a ring; it is empty unless a thread is in write_queue() */
        unsigned first, queued;
        bool drops;      /* queued pieces are not written */
        struct err *err; /* of a write, until it is reported */
};

/* The first queued pieces, which are consecutive: all other writes to the file flush the queue. */
static unsigned next_run_locked(const struct direct_writer *d,
                                struct iovec ret[static LARGE_RUN_PIECES])
{
        unsigned count = d->turns.take != NULL ? MIN(d->queued, LARGE_RUN_PIECES) : 1;
        uint64_t offset = d->queue[d->first].offset;
        for (unsigned i = 0; i < count; i++) {
                const struct piece *x = &d->queue[(d->first + i) % QUEUE_MAX];
                ASSERT(x->offset == offset);
                ret[i] = (struct iovec){ x->p, x->n };
                offset += x->n;
        }
        return count;
}

/* A short file does not wait for the runs of others. */
static void *take_turn(const struct direct_writer *d)
{
        return d->turns.take != NULL && d->size > 2 * LARGE_IO_SIZE ? d->turns.take(d->turns.disk)
                                                                    : NULL;
}

/* The writer may be freed as soon as the lock is released with an empty queue. */
static void write_queue(struct pool_task *task)
{
        struct direct_writer *d = CONTAINER_OF(task, struct direct_writer, task);
        for (bool more = true; more;) {
                struct iovec run[LARGE_RUN_PIECES];
                void *turn = take_turn(d);
                mutex_lock(&d->lock);
                unsigned count = next_run_locked(d, run);
                int64_t offset = (int64_t)d->queue[d->first].offset;
                bool drops = d->drops;
                mutex_unlock(&d->lock);
                struct err *e = drops ? NULL : large_io_write_run(d->fd, run, count, offset);
                if (turn != NULL)
                        d->turns.give(turn);
                for (unsigned i = 0; i < count; i++)
                        buffers_give(d->buffers, run[i].iov_base);
                mutex_lock(&d->lock);
                if (e != NULL) {
                        d->err = e;
                        d->drops = true;
                }
                d->first = (d->first + count) % QUEUE_MAX;
                d->queued -= count;
                more = d->queued > 0;
                cond_signal(&d->progress);
                mutex_unlock(&d->lock);
        }
}

struct direct_writer *direct_writer_new(int fd, struct buffers *buffers, struct pool *helpers,
                                        struct write_turns turns, int64_t size_hint)
{
        struct direct_writer *d = malloc(sizeof(*d));
        if (d == NULL)
                return NULL;
        *d = (struct direct_writer){ .task.run = write_queue,
                                     .buffers = buffers,
                                     .helpers = helpers,
                                     .turns = turns,
                                     .fd = fd,
                                     .size = size_hint < 0 ? UINT64_MAX : (uint64_t)size_hint };
        mutex_init(&d->lock, "direct writer", RANK_LEAF);
        cond_init(&d->progress);
        return d;
}

/* Queues the buffer that was being filled. True: the caller must have write_queue() called. */
static bool enqueue(struct direct_writer *d)
{
        if (d->filling.p == NULL)
                return false;
        LOCK_SCOPE(&d->lock);
        ASSERT(d->queued < QUEUE_MAX);
        d->queue[(d->first + d->queued) % QUEUE_MAX] = d->filling;
        d->filling = (struct piece){ .p = NULL };
        return d->queued++ == 0;
}

void direct_writer_start(struct direct_writer *d)
{
        if (enqueue(d) && !pool_submit(d->helpers, POOL_UPLOAD, &d->task))
                write_queue(&d->task);
}

/* Waits until at most `most` pieces are queued, and returns how many are. */
static unsigned await_queue(struct direct_writer *d, unsigned most)
{
        LOCK_SCOPE(&d->lock);
        while (d->queued > most)
                cond_wait(&d->progress, &d->lock);
        return d->queued;
}

static struct err *take_error(struct direct_writer *d)
{
        LOCK_SCOPE(&d->lock);
        struct err *e = d->err;
        d->err = NULL;
        return e == NULL && d->drops ? err_new(ERR_IO, "an earlier write to this data file failed")
                                     : e;
}

/* If the pool is exhausted, a writer waits only for its own buffers. */
static void take_buffer(struct direct_writer *d, uint64_t offset)
{
        bool gathers = d->turns.take != NULL && buffers_for_read_ahead(d->buffers) > 0;
        for (unsigned queued = gathers ? QUEUE_MAX : QUEUE_USUAL;
             queued > 0 && d->filling.p == NULL;) {
                queued = await_queue(d, queued - 1);
                d->filling = (struct piece){ .p = buffers_take(d->buffers), .offset = offset };
        }
}

/* Allocating waits for a running write, so the next step is allocated before a full buffer is queued. */
static struct err *allocate(struct direct_writer *d, uint64_t end)
{
        if (end < d->allocated || d->allocated >= d->size)
                return NULL;
        uint64_t ahead = d->turns.take != NULL
                                 ? MIN(ALLOCATE_GROWTH * d->allocated, DIRECT_ALLOCATE_MAX)
                                 : 0;
        uint64_t to = end - end % DIRECT_ALLOCATE_STEP + MAX(ahead, DIRECT_ALLOCATE_STEP);
        to = MIN(to, d->size);
        TRY(large_io_allocate(d->fd, (int64_t)d->allocated, (int64_t)(to - d->allocated)));
        d->allocated = to;
        return NULL;
}

uint64_t direct_writer_allocated(const struct direct_writer *d)
{
        return d->allocated;
}

struct lent direct_writer_room(struct direct_writer *d, uint64_t offset)
{
        if (d->filling.p == NULL && offset % FILE_ALIGN == 0)
                take_buffer(d, offset);
        if (d->filling.p == NULL)
                return (struct lent){ NULL, 0 };
        ASSERT(d->filling.offset + d->filling.n == offset);
        return (struct lent){ d->filling.p + d->filling.n, LARGE_IO_SIZE - d->filling.n };
}

struct err *direct_writer_append(struct direct_writer *d, const void *p, size_t n)
{
        ASSERT(d->filling.p != NULL && n <= LARGE_IO_SIZE - d->filling.n);
        char *end = d->filling.p + d->filling.n;
        TRY(take_error(d));
        TRY(allocate(d, d->filling.offset + d->filling.n + n));
        if (p != end) {
                ASSERT((uintptr_t)p - (uintptr_t)d->filling.p >= LARGE_IO_SIZE);
                memcpy(end, p, n);
        }
        d->filling.n += n;
        if (d->filling.n == LARGE_IO_SIZE)
                direct_writer_start(d);
        return NULL;
}

struct err *direct_writer_flush(struct direct_writer *d)
{
        if (enqueue(d))
                write_queue(&d->task);
        (void)await_queue(d, 0);
        return take_error(d);
}

struct err *direct_writer_trim(struct direct_writer *d, uint64_t size)
{
        return d->allocated > size ? file_truncate(d->fd, (int64_t)size) : NULL;
}

void direct_writer_free(struct direct_writer *d)
{
        if (d == NULL)
                return;
        buffers_give(d->buffers, d->filling.p);
        mutex_lock(&d->lock);
        d->drops = true;
        while (d->queued > 0)
                cond_wait(&d->progress, &d->lock);
        mutex_unlock(&d->lock);
        err_free(d->err);
        cond_fini(&d->progress);
        mutex_fini(&d->lock);
        free(d);
}
