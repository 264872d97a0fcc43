/* The elastic worker pool.
 *
 * Happy path: submit takes the youngest idle worker off a stack, leaves the task in the worker's own slot and wakes
 * it by a futex: one wake, no thundering herd, warm stacks first, and the oldest idle workers are the ones that time
 * out. Without an idle worker a thread is started. A worker that finishes looks for queued tasks before it goes
 * idle, so that a full class costs no wakes.
 *
 * Short tasks (POOL_DATA) come in bursts, and a sleep and a wake cost more than one of them. So
 * while a worker for each processor is woken and has not begun, further ones are only put in line.
 * Whoever ends a task takes the next of the line, and whoever begins wakes one more for it: tasks
 * that block all get their workers, and those that do not are done by few.
 *
 * Failure: when no thread can be started the task waits in its queue if any worker of this pool will come by; else
 * it is refused. End: each worker that leaves joins the one that left before it, and pool_free joins the last: no
 * thread is ever detached, so the pool's memory is not touched after it was freed.
 *
 * All of this happens within one group. Its fields are guarded by its `lock`, except for a worker's `signal`. */
#include "os/pool.h"

#include <errno.h>
#include <limits.h>
#include <linux/futex.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "os/clock.h"
#include "os/lane.h"
#include "os/pool_groups.h"
#include "os/priv.h"
#include "os/sysinfo.h"

enum { STACK_SIZE = 512 * 1024, IDLE_SEC = 10 };

struct worker {
        struct group *group;
        struct worker *idle_next, *idle_prev; /* next is older */
        pthread_t id;
        struct pool_task *task;
        enum pool_class cls;
        bool coming;             /* counted in the pool's */
        _Atomic uint32_t signal; /* 1: look at `task` again */
};

struct group {
        const struct pool *pool;
        struct mutex lock;
        struct cond ended;
        struct pool_limits limits;
        struct list queue[POOL_CLASS_COUNT];
        struct list line;            /* counted as running; not empty only while somebody comes */
        unsigned coming, coming_max; /* workers with a task of POOL_DATA who have not begun */
        struct worker *youngest; /* idle workers */
        struct pool_stats stats;
        pthread_t left; /* the last worker that left, not joined yet */
        bool has_left, closing;
        char gap[LANE_GAP];
};

struct pool {
        unsigned n;
        struct group groups[];
};

static _Thread_local struct group *my_group; /* of a worker */

struct err *pool_new(const struct pool_limits *limits, struct pool **ret)
{
        return pool_new_groups(limits, 1, ret);
}

struct err *pool_new_groups(const struct pool_limits *limits, unsigned n, struct pool **ret)
{
        struct pool *pool = calloc(1, sizeof(*pool) + n * sizeof(pool->groups[0]));

        if (!pool)
                return err_static(ERR_NO_MEMORY);
        unsigned cpus = limits->max_running[POOL_DATA] > 0 ? sysinfo_cpus() : 0; /* asking reads files */
        pool->n = n;
        for (struct group *p = pool->groups; p < pool->groups + n; p++) {
                p->pool = pool;
                mutex_init(&p->lock, "pool", RANK_OS);
                cond_init(&p->ended);
                p->limits = *limits;
                for (unsigned i = 0; i < POOL_CLASS_COUNT; i++)
                        list_init(&p->queue[i]);
                list_init(&p->line);
                p->coming_max = (cpus + n - 1) / n;
        }
        *ret = pool;
        return NULL;
}

unsigned pool_groups(const struct pool *pool)
{
        return pool ? pool->n : 1;
}

unsigned pool_quota(const struct pool *pool, enum pool_class cls)
{
        return pool->groups[0].limits.max_running[cls];
}

unsigned pool_my_group(const struct pool *pool)
{
        if (pool_groups(pool) == 1)
                return 0;
        return my_group && my_group->pool == pool ? (unsigned)(my_group - pool->groups) : lane_self() % pool->n;
}

/* The quotas of the other classes are limits of the pool node, so the first group has all of their tasks. */
static struct group *group_for(struct pool *pool, enum pool_class cls)
{
        bool node_wide = cls == POOL_CONTROL || cls == POOL_JOBS || cls == POOL_CLOUD;

        return &pool->groups[node_wide ? 0 : pool_my_group(pool)];
}

static void idle_push(struct group *p, struct worker *w)
{
        w->idle_prev = NULL;
        w->idle_next = p->youngest;
        if (p->youngest)
                p->youngest->idle_prev = w;
        p->youngest = w;
}

static void idle_remove(struct group *p, struct worker *w)
{
        if (w->idle_prev)
                w->idle_prev->idle_next = w->idle_next;
        else
                p->youngest = w->idle_next;
        if (w->idle_next)
                w->idle_next->idle_prev = w->idle_prev;
}

static void wake_worker(struct worker *w)
{
        atomic_store_explicit(&w->signal, 1, memory_order_release);
        (void)syscall(SYS_futex, &w->signal, FUTEX_WAKE_PRIVATE, 1, NULL, NULL, 0);
}

/* Sleeps until woken or idle for too long. */
static void wait_signal(struct worker *w)
{
        struct timespec ts = { .tv_sec = IDLE_SEC, .tv_nsec = 0 };

        while (!atomic_load_explicit(&w->signal, memory_order_acquire)) {
                if (syscall(SYS_futex, &w->signal, FUTEX_WAIT_PRIVATE, 0, &ts, NULL, 0) != 0 && errno == ETIMEDOUT)
                        return;
        }
}

/* The next queued task that its quota allows; classes take turns, beginning after the one that w served last. */
static bool take_queued_locked(struct group *p, struct worker *w)
{
        for (unsigned i = 1; i <= POOL_CLASS_COUNT; i++) {
                enum pool_class cls = (enum pool_class)((w->cls + i) % POOL_CLASS_COUNT);
                struct list *first = p->queue[cls].next;

                if (list_empty(&p->queue[cls]) || p->stats.running[cls] >= p->limits.max_running[cls])
                        continue;
                list_remove(first);
                p->stats.queued[cls]--;
                p->stats.running[cls]++;
                w->task = LIST_ENTRY(first, struct pool_task, link);
                w->cls = cls;
                return true;
        }
        return false;
}

static struct pool_task *take_line_locked(struct group *p)
{
        struct list *first = p->line.next;

        list_remove(first);
        return LIST_ENTRY(first, struct pool_task, link);
}

static void take_next_locked(struct group *p, struct worker *w)
{
        if (take_queued_locked(p, w) || list_empty(&p->line))
                return;
        w->task = take_line_locked(p);
        w->cls = POOL_DATA;
}

static void *worker_main(void *arg);

/* Gives a task that is counted as running to an idle worker, or to a new one; false if there can be
 * none. The lock is released, since a start may take a while. */
static bool hand_over_unlock(struct group *p, enum pool_class cls, struct pool_task *t)
{
        struct worker *w = p->youngest;
        bool coming = cls == POOL_DATA;
        pthread_t id;

        p->coming += coming;
        if (w) {
                idle_remove(p, w);
                w->task = t;
                w->cls = cls;
                w->coming = coming;
                /* Under the lock: past it the worker may time out, run the task and be gone. */
                atomic_store_explicit(&w->signal, 1, memory_order_release);
                mutex_unlock(&p->lock);
                (void)syscall(SYS_futex, &w->signal, FUTEX_WAKE_PRIVATE, 1, NULL, NULL, 0);
                return true;
        }
        p->stats.threads++;
        mutex_unlock(&p->lock);
        w = malloc(sizeof(*w));
        if (w) {
                *w = (struct worker){ .group = p, .task = t, .cls = cls, .coming = coming };
                if (os__thread_spawn(&id, STACK_SIZE, worker_main, w) == 0)
                        return true;
        }
        free(w);
        LOCK_SCOPE(&p->lock);
        p->stats.threads--;
        p->coming -= coming;
        return false;
}

/* A worker begins its task. The lock is released. */
static void begin_unlock(struct group *p, struct worker *w)
{
        bool came = w->coming;

        w->coming = false;
        p->coming -= came;
        if (!came || list_empty(&p->line)) {
                mutex_unlock(&p->lock);
                return;
        }
        struct pool_task *next = take_line_locked(p);
        if (hand_over_unlock(p, POOL_DATA, next))
                return;
        LOCK_SCOPE(&p->lock);
        list_prepend(&p->line, &next->link); /* this one comes by for it */
}

/* Leaves the pool with the lock held; it is released. */
static void worker_leave_locked(struct group *p, struct worker *w)
{
        pthread_t previous = p->left;
        bool join = p->has_left;

        p->left = w->id;
        p->has_left = true;
        p->stats.threads--;
        if (p->stats.threads == 0)
                cond_broadcast(&p->ended);
        mutex_unlock(&p->lock);
        if (join)
                (void)pthread_join(previous, NULL);
        free(w);
}

static void *worker_main(void *arg)
{
        struct worker *w = arg;
        struct group *p = w->group;

        os__thread_begin("worker", THREAD_WORKER);
        my_group = p;
        mutex_lock(&p->lock);
        w->id = pthread_self();
        for (;;) {
                while (w->task) {
                        struct pool_task *t = w->task;

                        w->task = NULL;
                        begin_unlock(p, w);
                        t->run(t);
                        mutex_lock(&p->lock);
                        p->stats.running[w->cls]--;
                        p->stats.done++;
                        take_next_locked(p, w);
                }
                if (p->closing)
                        break;
                atomic_store_explicit(&w->signal, 0, memory_order_relaxed);
                idle_push(p, w);
                mutex_unlock(&p->lock);
                wait_signal(w);
                mutex_lock(&p->lock);
                if (!atomic_load_explicit(&w->signal, memory_order_relaxed)) {
                        idle_remove(p, w);      /* idle for too long */
                        take_next_locked(p, w); /* left by a thread that could not start */
                        if (!w->task)
                                break;
                }
        }
        worker_leave_locked(p, w);
        return NULL;
}

static bool enqueue_locked(struct group *p, enum pool_class cls, struct pool_task *t)
{
        if (p->stats.queued[cls] >= p->limits.max_queued[cls]) {
                p->stats.refused++;
                return false;
        }
        list_append(&p->queue[cls], &t->link);
        p->stats.queued[cls]++;
        return true;
}

/* No thread could be started: wait for another worker if there is one. */
static bool fall_back(struct group *p, enum pool_class cls, struct pool_task *t)
{
        LOCK_SCOPE(&p->lock);
        p->stats.running[cls]--;
        if (p->stats.running[cls] == 0) { /* nobody would come by for certain */
                p->stats.refused++;
                return false;
        }
        return enqueue_locked(p, cls, t);
}

bool pool_submit(struct pool *pool, enum pool_class cls, struct pool_task *t)
{
        struct group *p = group_for(pool, cls);
        bool queued;

        mutex_lock(&p->lock);
        if (p->closing) {
                mutex_unlock(&p->lock);
                return false;
        }
        if (p->stats.running[cls] >= p->limits.max_running[cls]) {
                queued = enqueue_locked(p, cls, t);
                mutex_unlock(&p->lock);
                return queued;
        }
        p->stats.running[cls]++;
        if (cls == POOL_DATA && p->coming >= p->coming_max && p->youngest) {
                list_append(&p->line, &t->link);
                mutex_unlock(&p->lock);
                return true;
        }
        return hand_over_unlock(p, cls, t) || fall_back(p, cls, t);
}

static void drain(struct group *p)
{
        mutex_lock(&p->lock);
        p->closing = true;
        while (p->youngest) {
                struct worker *w = p->youngest;

                idle_remove(p, w);
                wake_worker(w);
        }
        while (p->stats.threads > 0)
                cond_wait(&p->ended, &p->lock);
        mutex_unlock(&p->lock);
        if (p->has_left)
                (void)pthread_join(p->left, NULL);
        p->has_left = false;
}

void pool_stop(struct pool *pool)
{
        for (unsigned i = pool ? pool->n : 0; i-- > 0;) /* the first one last: tasks of the others submit to it */
                drain(&pool->groups[i]);
}

void pool_free(struct pool *pool)
{
        if (!pool)
                return;
        pool_stop(pool);
        for (unsigned i = 0; i < pool->n; i++) {
                cond_fini(&pool->groups[i].ended);
                mutex_fini(&pool->groups[i].lock);
        }
        free(pool);
}

bool pool_is_crowded(struct pool *pool, enum pool_class cls)
{
        struct group *p = group_for(pool, cls);

        LOCK_SCOPE(&p->lock);
        return p->stats.queued[cls] > 0;
}

void pool_stats(struct pool *pool, struct pool_stats *ret)
{
        *ret = (struct pool_stats){ .threads = 0 };
        for (struct group *p = pool->groups; p < pool->groups + pool->n; p++) {
                LOCK_SCOPE(&p->lock);
                ret->threads += p->stats.threads;
                ret->done += p->stats.done;
                ret->refused += p->stats.refused;
                for (unsigned i = 0; i < POOL_CLASS_COUNT; i++) {
                        ret->running[i] += p->stats.running[i];
                        ret->queued[i] += p->stats.queued[i];
                }
        }
}
