/* os/helpers.c: see helpers.h. Each queued task holds a reference, because it may run after the caller has left. */
#include "os/helpers.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "os/stop.h"
#include "os/thread.h"
#include "os/trace.h"

struct helper {
        struct pool_task task;
        struct helpers *all;
};

struct helpers {
        void (*fn)(void *arg);
        void *arg;
        struct trace_context trace; /* the caller's */
        const struct stop *stop;    /* likewise */
        atomic_uint refs;
        struct mutex lock; /* guards working and closed */
        struct cond idle;
        unsigned working;
        bool closed;
        struct helper list[];
};

static void unref(struct helpers *h)
{
        if (atomic_fetch_sub(&h->refs, 1) != 1)
                return;
        cond_fini(&h->idle);
        mutex_fini(&h->lock);
        free(h);
}

static bool begin(struct helpers *h)
{
        LOCK_SCOPE(&h->lock);
        h->working += !h->closed;
        return !h->closed;
}

static void work(struct helpers *h)
{
        TRACE_SCOPE(h->trace);
        STOP_SCOPE(h->stop);
        h->fn(h->arg);
        LOCK_SCOPE(&h->lock);
        if (--h->working == 0)
                cond_signal(&h->idle);
}

static void run(struct pool_task *t)
{
        struct helpers *h = CONTAINER_OF(t, struct helper, task)->all;

        if (begin(h))
                work(h);
        unref(h);
}

struct helpers *helpers_start(struct pool *p, enum pool_class cls, unsigned n, void (*fn)(void *arg), void *arg)
{
        struct helpers *h = p && n > 0 ? calloc(1, sizeof(*h) + n * sizeof(h->list[0])) : NULL;
        unsigned started = 0;

        if (!h)
                return NULL;
        h->fn = fn;
        h->arg = arg;
        h->trace = trace_current();
        h->stop = stop_current();
        atomic_init(&h->refs, n + 1);
        mutex_init(&h->lock, "helpers", RANK_LEAF);
        cond_init(&h->idle);
        for (; started < n; started++) {
                h->list[started] = (struct helper){ .task.run = run, .all = h };
                if (!pool_submit(p, cls, &h->list[started].task))
                        break;
        }
        atomic_fetch_sub(&h->refs, n - started);
        return h;
}

void helpers_join(struct helpers *h)
{
        if (!h)
                return;
        mutex_lock(&h->lock);
        h->closed = true;
        while (h->working > 0)
                cond_wait(&h->idle, &h->lock);
        mutex_unlock(&h->lock);
        unref(h);
}
