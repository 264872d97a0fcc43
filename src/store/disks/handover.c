/* store/disks/handover.c: see handover.h. */
#include "store/disks/handover.h"

#include "os/lane.h"
#include "os/pool.h"
#include "os/sysinfo.h"
#include "os/trace.h"

#define HELPERS_MAX 4096u /* so many that a hung disk leaves enough for the others */
#define GROUPS_MIN 8u     /* so that large writes do not share one lock */
#define CPUS_PER_GROUP 4u
#define LOOK_NS (NS_PER_SEC / 4)
#define READ_GRACE_NS NS_PER_SEC /* a disk whose writes hang may still be readable */

struct handover {
        struct pool_task task;
        _Atomic unsigned refs; /* of the caller and the helper */
        struct err *err;
        struct mutex lock; /* guards done, abandoned and stuck */
        struct cond ended;
        bool done;
        bool abandoned;         /* the helper discards the call */
        bool stuck;             /* it counts in stuck_calls() */
        struct disk_call *call; /* stored behind this struct, and followed by its bytes */
};

static _Thread_local bool is_helper;

struct err *disk_helpers_new(struct pool **ret)
{
        struct pool_limits limits = { .max_running[POOL_UPLOAD] = HELPERS_MAX,
                                      .max_queued[POOL_UPLOAD] = HELPERS_MAX };
        unsigned groups = MIN(sysinfo_cpus() / CPUS_PER_GROUP, LANES);
        return pool_new_groups(&limits, MAX(groups, GROUPS_MIN), ret);
}

bool disk_hands_over(const struct mountpath *mp)
{
        const struct store *s = mp->store;
        return atomic_load(&s->nmp) > 1 && atomic_load(&s->nreplicated) > 0 && !is_helper &&
               !atomic_load(&s->stopping);
}

static _Atomic unsigned *stuck_calls(const struct disk_call *c)
{
        return c->reads ? &c->mp->stuck_reads : &c->mp->stuck_writes;
}

static void handover_free(struct handover *h)
{
        cond_fini(&h->ended);
        mutex_fini(&h->lock);
        free(h);
}

static void handover_unref(struct handover *h)
{
        if (atomic_fetch_sub(&h->refs, 1) == 1)
                handover_free(h);
}

static void help(struct pool_task *task)
{
        struct handover *h = CONTAINER_OF(task, struct handover, task);
        struct disk_call *c = h->call;
        is_helper = true;
        int64_t began = clock_mono_ns();
        h->err = c->perform(c);
        if (h->err == NULL && clock_mono_ns() - began >= PROGRESS_SLOW_NS)
                atomic_store(c->reads ? &c->mp->backlog.read_ns : &c->mp->backlog.write_ns,
                             clock_mono_ns());
        mutex_lock(&h->lock);
        bool abandoned = h->abandoned, stuck = h->stuck;
        if (!abandoned) /* a result that nobody collects yet must not keep the disk in service */
                atomic_fetch_sub(&c->mp->users, 1);
        h->done = true;
        mutex_unlock(&h->lock);
        cond_signal(&h->ended); /* under the lock, the caller would wake up only to wait for it */
        if (abandoned) {
                c->discard(c, h->err == NULL);
                err_free(h->err);
                atomic_fetch_sub(stuck_calls(c), stuck);
                atomic_fetch_sub(&c->mp->users, 1);
        }
        handover_unref(h);
}

struct handover *disk_start(const struct disk_call *c, size_t size)
{
        struct handover *h = malloc(sizeof(*h) + size + c->bytes.n);
        if (h == NULL)
                return NULL;
        *h = (struct handover){ .task.run = help, .refs = 2 };
        h->call = memcpy(h + 1, c, size);
        if (c->bytes.n > 0)
                h->call->bytes.p = memcpy((char *)h->call + size, c->bytes.p, c->bytes.n);
        mutex_init(&h->lock, "disk call", RANK_LEAF);
        cond_init(&h->ended);
        atomic_fetch_add(&c->mp->users, 1); /* also if it is closing: the caller keeps it open */
        if (pool_submit(c->mp->store->helpers, POOL_UPLOAD, &h->task))
                return h;
        atomic_fetch_sub(&c->mp->users, 1);
        handover_free(h);
        return NULL;
}

/* A write has no time limit of its own, because the sync of a large file can take minutes. */
static bool is_hopeless(const struct disk_call *c, int64_t waited_ns)
{
        bool hangs = atomic_load(&c->mp->hangs_ns) != 0;
        if (!c->reads)
                return hangs;
        if (hangs)
                return waited_ns >= READ_GRACE_NS;
        return waited_ns >= DISK_HANG_NS &&
               clock_mono_ns() - atomic_load(&c->mp->backlog.read_ns) >= DISK_HANG_NS;
}

/* False: the call was abandoned. Counts its waits, so that a pause of the process is no hang. */
static bool await(struct handover *h, const struct disk_call *c, bool may_leave)
{
        LOCK_SCOPE(&h->lock);
        for (int64_t waited_ns = 0; !h->done && !(may_leave && is_hopeless(c, waited_ns));
             waited_ns += LOOK_NS) {
                if (c->reads && waited_ns >= PROGRESS_SLOW_NS)
                        atomic_store(&c->mp->read_is_slow, true);
                (void)cond_wait_until(&h->ended, &h->lock, clock_mono_ns() + LOOK_NS);
        }
        h->abandoned = h->stuck = !h->done;
        if (h->abandoned)
                atomic_fetch_add(stuck_calls(c), 1);
        return h->done;
}

struct err *disk_hung(const struct mountpath *mp)
{
        return err_new(ERR_UNAVAILABLE, "disk %s of node %s does not respond", mp->path,
                       mp->store->target_id);
}

static struct err *collect(struct handover *h, struct disk_call *c, size_t size, bool may_leave)
{
        struct trace_span span = trace_begin();
        c->abandoned = !await(h, c, may_leave);
        struct err *e = c->abandoned ? disk_hung(c->mp) : h->err;
        trace_end_step(&span, c->step, e);
        if (!c->abandoned) {
                h->call->bytes = c->bytes;
                memcpy(c, h->call, size);
        }
        handover_unref(h);
        return e;
}

struct err *disk_run(struct disk_call *c, size_t size)
{
        if (!disk_hands_over(c->mp))
                return c->perform(c);
        if (!c->must_run && (atomic_load(stuck_calls(c)) > 0 || is_hopeless(c, 0)))
                return disk_hung(c->mp);
        struct handover *h = disk_start(c, size);
        return h != NULL ? collect(h, c, size, true) : c->perform(c);
}

struct err *disk_finish(struct handover *h, struct disk_call *c, size_t size)
{
        *c = *h->call; /* the helper changes only what follows this struct */
        return collect(h, c, size, disk_hands_over(c->mp));
}

bool disk_is_done(struct handover *h)
{
        LOCK_SCOPE(&h->lock);
        return h->done;
}

void disk_forget(struct handover *h)
{
        mutex_lock(&h->lock);
        bool done = h->done;
        h->abandoned = true;
        mutex_unlock(&h->lock);
        if (done) {
                h->call->discard(h->call, h->err == NULL);
                err_free(h->err);
        }
        handover_unref(h);
}
