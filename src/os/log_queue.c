/* os/log_queue.c: see log_queue.h. The lines wait in a ring. Positions count all bytes that were
 * ever added. */
#define LOG_FOLDER "os"
#include "os/log_queue.h"

#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/log.h"
#include "os/clock.h"
#include "os/thread.h"

#define RING_SIZE ((size_t)128 * 1024)
#define STUCK_NS (100 * NS_PER_MS)    /* for one write; far below a lease */
#define WAIT_MAX_NS (500 * NS_PER_MS) /* for all writes before a caller's line */

struct log_queue {
        const char *name;
        log_write_fn *write;
        void *arg;
        pid_t pid; /* of the process that has the thread */
        struct thread *thread;

        struct mutex lock; /* RANK_LEAF; guards the rest */
        struct cond added, advanced;
        uint64_t written, end;  /* positions */
        uint64_t dropped;       /* lines since the last report */
        int64_t write_began_ns; /* 0 between writes */
        bool stuck, stopping;
        char ring[RING_SIZE];
};

static _Thread_local bool is_writer;

/* A write of at most PIPE_BUF bytes to a pipe is not mixed with those of other processes. */
static struct str next_lines_locked(const struct log_queue *q, char to[static PIPE_BUF])
{
        size_t n = (size_t)MIN(q->end - q->written, (uint64_t)PIPE_BUF);
        size_t at = (size_t)(q->written % RING_SIZE), first = MIN(n, RING_SIZE - at);
        memcpy(to, q->ring + at, first);
        memcpy(to + first, q->ring, n - first);
        const char *last = memrchr(to, '\n', n);
        return (struct str){ to, last != NULL ? (size_t)(last - to) + 1 : n };
}

static void write_next_locked(struct log_queue *q)
{
        char piece[PIPE_BUF];
        struct str lines = next_lines_locked(q, piece);
        q->write_began_ns = clock_mono_ns();
        mutex_unlock(&q->lock);
        q->write(q->arg, lines);
        mutex_lock(&q->lock);
        q->write_began_ns = 0;
        q->written += lines.n;
        ASSERT(q->written <= q->end);
        q->stuck = q->stuck && q->written < q->end;
        cond_broadcast(&q->advanced);
}

static void report_dropped_locked(struct log_queue *q)
{
        unsigned long long dropped = q->dropped;
        q->dropped = 0;
        mutex_unlock(&q->lock);
        log_warn("%llu log lines were dropped, because %s was blocked", dropped, q->name);
        mutex_lock(&q->lock);
}

static void run(void *arg)
{
        struct log_queue *q = arg;
        is_writer = true;
        LOCK_SCOPE(&q->lock);
        for (;;) {
                if (q->written < q->end)
                        write_next_locked(q);
                else if (q->stopping)
                        return;
                else if (q->dropped > 0)
                        report_dropped_locked(q);
                else
                        cond_wait(&q->added, &q->lock);
        }
}

/* Waits until the thread has written up to this position, unless the destination is too slow. */
static void await_locked(struct log_queue *q, uint64_t position)
{
        for (int64_t began = clock_mono_ns(); q->written < position && !q->stuck && !is_writer;) {
                int64_t now = clock_mono_ns();
                int64_t write_began = q->write_began_ns != 0 ? q->write_began_ns : now;
                int64_t deadline = MIN(write_began + STUCK_NS, began + WAIT_MAX_NS);
                q->stuck = now >= deadline;
                (void)cond_wait_until(&q->advanced, &q->lock, deadline);
        }
}

static bool fits_locked(const struct log_queue *q, size_t n)
{
        return q->end - q->written + n <= RING_SIZE;
}

void log_queue_add(struct log_queue *q, struct str lines)
{
        if (getpid() != q->pid) { /* the child of a fork has no writer */
                q->write(q->arg, lines);
                return;
        }
        ASSERT(lines.n <= RING_SIZE);
        LOCK_SCOPE(&q->lock);
        while (!fits_locked(q, lines.n) && !q->stuck && !is_writer)
                await_locked(q, q->end);
        if (q->dropped > 0 || !fits_locked(q, lines.n)) { /* the log then has one gap, not many */
                q->dropped++;
                return;
        }
        size_t at = (size_t)(q->end % RING_SIZE), first = MIN(lines.n, RING_SIZE - at);
        memcpy(q->ring + at, lines.p, first);
        memcpy(q->ring, lines.p + first, lines.n - first);
        q->end += lines.n;
        cond_signal(&q->added);
        await_locked(q, q->end);
}

bool log_queue_is_stuck(struct log_queue *q)
{
        LOCK_SCOPE(&q->lock);
        return q->stuck;
}

static void queue_free(struct log_queue *q)
{
        cond_fini(&q->advanced);
        cond_fini(&q->added);
        mutex_fini(&q->lock);
        free(q);
}

struct err *log_queue_start(const char *name, log_write_fn *write, void *arg,
                            struct log_queue **ret)
{
        struct log_queue *q = calloc(1, sizeof(*q));
        if (q == NULL)
                return err_static(ERR_NO_MEMORY);
        q->name = name;
        q->write = write;
        q->arg = arg;
        q->pid = getpid();
        mutex_init(&q->lock, "log queue", RANK_LEAF);
        cond_init(&q->added);
        cond_init(&q->advanced);
        struct err *e = thread_start(&q->thread, "log", THREAD_OTHER, run, q);
        if (e != NULL)
                queue_free(q);
        else
                *ret = q;
        return e;
}

bool log_queue_stop(struct log_queue *q)
{
        if (q == NULL)
                return true;
        int64_t deadline = clock_mono_ns() + 2 * WAIT_MAX_NS;
        mutex_lock(&q->lock);
        q->stopping = true;
        cond_signal(&q->added);
        while (q->written < q->end && cond_wait_until(&q->advanced, &q->lock, deadline))
                continue;
        bool is_empty = q->written == q->end;
        mutex_unlock(&q->lock);
        if (!is_empty)
                return false;
        thread_join(q->thread);
        queue_free(q);
        return true;
}
