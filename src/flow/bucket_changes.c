/* flow/bucket_changes.c: see bucket_changes.h. */
#define LOG_FOLDER "flow"
#include "flow/bucket_changes.h"

#include "base/buf.h"
#include "base/log.h"
#include "os/background.h"
#include "os/clock.h"
#include "store/store.h"

#define PATIENCE_NS (3 * NS_PER_SEC) /* far below the 20 s after which a node leaves service */

struct bucket_changes {
        struct store *store;
        struct task task;
        bool has_thread;   /* false in simulations */
        struct mutex lock; /* guards the rest */
        struct cond written;
        struct buf queue; /* struct bucket_change; the first one is being written */
        bool late;        /* nobody waits until the queue is empty again */
};

static struct err *write_change(struct store *s, struct bucket_change c)
{
        if (c.copies == 0)
                return err_wrap(store_bucket_drop(s, c.bid), "drop of bucket %lu",
                                (unsigned long)c.bid);
        return err_wrap(store_bucket_copies(s, c.bid, c.copies), "copies of bucket %lu",
                        (unsigned long)c.bid);
}

static bool peek(struct bucket_changes *q, struct bucket_change *ret)
{
        LOCK_SCOPE(&q->lock);
        if (q->queue.n > 0)
                memcpy(ret, q->queue.p, sizeof(*ret));
        return q->queue.n > 0;
}

static void pop(struct bucket_changes *q)
{
        LOCK_SCOPE(&q->lock);
        ASSERT(q->queue.n >= sizeof(struct bucket_change));
        q->queue.n -= sizeof(struct bucket_change);
        memmove(q->queue.p, q->queue.p + sizeof(struct bucket_change), q->queue.n);
        q->late = q->late && q->queue.n > 0;
        cond_broadcast(&q->written);
}

static bool go_on(void *arg, uint64_t objects, uint64_t bytes)
{
        (void)objects;
        (void)bytes;
        return !task_is_stopping(arg);
}

static struct err *write_queue(void *arg)
{
        struct bucket_changes *q = arg;
        struct bucket_change c;
        while (!task_is_stopping(&q->task) && peek(q, &c)) {
                struct err *e = write_change(q->store, c);
                if (e == NULL && c.is_new && c.copies > 1 && flow__bucket_changes_are_late(q))
                        e = store_mirror(q->store, c.bid, go_on, &q->task); /* written meanwhile */
                if (err_code(e) == ERR_UNAVAILABLE) { /* until the disk responds or is taken out */
                        task_wake(&q->task);
                        return e;
                }
                log_err(LOG_ERROR, LOG_FOLDER, e, "a change of a bucket was not stored");
                pop(q);
        }
        return NULL;
}

static bool enqueue_and_wait(struct bucket_changes *q, struct bucket_change change)
{
        int64_t until = clock_mono_ns() + PATIENCE_NS;
        LOCK_SCOPE(&q->lock);
        buf_add(&q->queue, &change, sizeof(change));
        if (q->queue.bad) {
                q->queue.bad = false;
                return false;
        }
        task_wake(&q->task);
        while (q->queue.n > 0 && !q->late)
                if (!cond_wait_until(&q->written, &q->lock, until) && q->queue.n > 0) {
                        q->late = true;
                        log_warn("a disk delays the changes of buckets on this node");
                }
        return true;
}

void flow__bucket_changes_apply(struct bucket_changes *q, struct store *s,
                                struct bucket_change change)
{
        if (q == NULL || !q->has_thread || !enqueue_and_wait(q, change))
                log_err(LOG_ERROR, LOG_FOLDER, write_change(s, change),
                        "a change of a bucket was not stored");
}

bool flow__bucket_changes_are_late(struct bucket_changes *q)
{
        LOCK_SCOPE(&q->lock);
        return q->late;
}

struct err *flow__bucket_changes_start(struct store *s, struct bucket_changes **ret)
{
        struct bucket_changes *q = calloc(1, sizeof(*q));
        if (q == NULL)
                return err_static(ERR_NO_MEMORY);
        q->store = s;
        mutex_init(&q->lock, "flow.bucket_changes", RANK_FLOW);
        cond_init(&q->written);
        struct err *e = task_start(&q->task, "bucket-changes", 0, write_queue, q);
        if (e != NULL) {
                flow__bucket_changes_free(q);
                return e;
        }
        q->has_thread = q->task.thread != NULL;
        *ret = q;
        return NULL;
}

void flow__bucket_changes_stop(struct bucket_changes *q)
{
        if (q != NULL)
                task_stop(&q->task);
}

void flow__bucket_changes_free(struct bucket_changes *q)
{
        if (q == NULL)
                return;
        task_stop(&q->task);
        buf_fini(&q->queue);
        cond_fini(&q->written);
        mutex_fini(&q->lock);
        free(q);
}
