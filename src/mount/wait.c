/* mount/wait.c: how long an operation waits, and what a signal does to it.
 *
 * FUSE reports a signal without saying whether it is fatal, so a signal has an effect only during an outage. Then an
 * operation that has changed nothing is cancelled. A committed operation dismisses its caller and continues: a cancelled
 * request could still arrive after a later one, and undo it. */
#include "mount/priv.h"

#define RETRY_FIRST_NS (20 * NS_PER_MS)
#define RETRY_MAX_NS (500 * NS_PER_MS)
#define POLL_NS (100 * NS_PER_MS)
#define PROBE_INTERVAL_NS NS_PER_SEC

_Thread_local const atomic_bool *mount__stop;

static _Thread_local enum {
        STAGE_CANCELLABLE,
        STAGE_COMMITTED,
        STAGE_ACCEPTED,
        STAGE_DISMISSED,
} stage;

/* ---- outages ---- */

int mount__errno(enum orlop_code code)
{
        switch (code) {
        case ORLOP_OK:
                return 0;
        case ORLOP_INVALID:
                return EINVAL;
        case ORLOP_NOT_FOUND:
                return ENOENT;
        case ORLOP_CONFLICT:
                return EBUSY;
        case ORLOP_DENIED:
                return EACCES;
        case ORLOP_NO_SPACE:
                return ENOSPC;
        case ORLOP_UNSUPPORTED:
                return ENOTSUP;
        case ORLOP_CONNECTION:
        case ORLOP_TIMEOUT:
        case ORLOP_BUSY:
                return ETIMEDOUT;
        case ORLOP_CANCELLED:
                return EINTR;
        case ORLOP_NO_MEMORY:
                return ENOMEM;
        default:
                return EIO;
        }
}

static int64_t grace_ns(const struct mount *m)
{
        return (int64_t)m->o.grace_ms * NS_PER_MS;
}

static void probe(struct pool_task *task)
{
        struct mount *m = CONTAINER_OF(task, struct mount, outage.probe);
        struct backoff p = { .failures = 0 };
        int error;
        mount__stop = &m->ending;
        do
                error = mount__errno(client_edit_probe(m->h, &m->o.bucket));
        while (mount__again(m, &p, &error));
        mount__stop = NULL;
        MOUNT_SCOPE(m);
        m->outage.probing = false;
}

/* A request without a response may only be slow, so a probe tells whether the cluster is silent. */
static bool is_unreachable(struct mount *m)
{
        struct outage *o = &m->outage;
        MOUNT_SCOPE(m);
        int64_t now = clock_mono_ns();
        if (!o->probing && now - o->probed_ns >= PROBE_INTERVAL_NS) {
                o->probe.run = probe;
                o->probed_ns = now;
                o->probing = pool_submit(m->pool, POOL_CONTROL, &o->probe);
        }
        return now < o->failing_until_ns || (o->probing && now - o->probed_ns >= grace_ns(m));
}

bool mount__again(struct mount *m, struct backoff *p, int *error)
{
        if (*error != ETIMEDOUT)
                return false;
        int64_t now = clock_mono_ns(), patience_ns = (int64_t)m->o.patience_ms * NS_PER_MS;
        if (p->failures == 0)
                *p = (struct backoff){ .first_ns = RETRY_FIRST_NS,
                                       .max_ns = RETRY_MAX_NS,
                                       .deadline_ns = now + patience_ns };
        if (now - (p->deadline_ns - patience_ns) >= grace_ns(m))
                m->outage.failing_until_ns = now + 2 * RETRY_MAX_NS;
        if (mount__interrupted(m))
                *error = EINTR;
        return *error != EINTR && backoff_wait(p);
}

/* ---- the operation of this thread ---- */

void mount__operation_begin(void)
{
        stage = STAGE_CANCELLABLE;
}

void mount__commit(void)
{
        stage = MAX(stage, STAGE_COMMITTED);
}

void mount__accept(void)
{
        stage = MAX(stage, STAGE_ACCEPTED);
}

bool mount__is_dismissed(void)
{
        return stage == STAGE_DISMISSED;
}

bool mount__interrupted(void *arg)
{
        struct mount *m = arg;
        if (m->ending)
                return true;
        if (mount__stop)
                return atomic_load(mount__stop);
        enum mount_caller caller = stage == STAGE_DISMISSED ? CALLER_WAITS : m->o.caller();
        if (caller == CALLER_GONE && stage == STAGE_CANCELLABLE)
                return true;
        if (caller == CALLER_WAITS || !is_unreachable(m))
                return false;
        if (stage == STAGE_CANCELLABLE)
                return true;
        m->o.dismiss(stage == STAGE_ACCEPTED ? 0 : EINTR);
        stage = STAGE_DISMISSED;
        return false;
}

int mount__wait_locked(struct mount *m)
{
        mount__await(m, &m->changed, clock_mono_ns() + POLL_NS);
        mount__unlock(m);
        bool interrupted = mount__interrupted(m);
        mount__lock(m);
        return interrupted ? EINTR : 0;
}

int mount__wait_for_piece(struct file *f, struct held *h)
{
        (void)cond_wait_until(&h->shard->loaded, &h->shard->lock, clock_mono_ns() + POLL_NS);
        mount__let_go(h);
        bool interrupted = mount__interrupted(f->m);
        *h = mount__hold_inode(f->m, f->inode);
        return interrupted ? EINTR : 0;
}
