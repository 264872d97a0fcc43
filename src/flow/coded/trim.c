/* flow/coded/trim.c: older slices go, deletes are marked. What may happen later is gathered by target and sent by one thread, so
 * that a write does not wait for it; a full queue, a target that is down or a crash only leave garbage, which the next write
 * of the key or the next repair removes. */
#define LOG_FOLDER "flow"
#include <stdio.h>

#include "base/log.h"
#include "flow/coded/coded.h"
#include "flow/work.h"
#include "os/background.h"
#include "os/clock.h"

#define WAIT_NS (10 * NS_PER_SEC)
#define GATHER_NS (50 * NS_PER_MS)
#define QUEUE_BYTES ((size_t)4 << 20) /* for one target */
#define TARGETS_MAX 1024u

struct waiting {
        char member[NODE_ID_MAX + 1];
        struct buf trims;
};
struct coded_trims {
        struct node *node;
        struct task task;
        struct mutex lock; /* RANK_FLOW; guards the rest */
        struct waiting *list;
        unsigned n;
        struct buf mends; /* {u64 bid, lstr name, u64 write, lstr target}* */
};

struct err *flow__coded_trim_now(struct node *n, const struct cluster_member *const *at, unsigned count,
                                 const struct coded_trim *t)
{
        struct coded_lot lot = { .n = 0 };
        struct err *e = NULL;
        for (unsigned i = 0; i < count && e == NULL; i++)
                e = flow__coded_trim_gather(&lot, at[i], t);
        if (e == NULL)
                e = flow__coded_trims_send(&lot, n);
        flow__coded_lot_fini(&lot);
        return e;
}

struct err *flow__coded_trim_gather(struct coded_lot *lot, const struct cluster_member *at, const struct coded_trim *t)
{
        struct buf *b = flow__coded_lot_for(lot, at);
        if (b == NULL)
                return err_static(ERR_NO_MEMORY);
        flow__coded_trim_encode(t, b);
        return buf_err(b);
}

struct err *flow__coded_trims_send(struct coded_lot *lot, struct node *n)
{
        return flow__coded_lot_send(lot, n, "POST", STR("/data/slices/trim"));
}

/* ---- later ---- */

static struct buf *queue_of_locked(struct coded_trims *q, const char *member)
{
        for (unsigned i = 0; i < q->n; i++)
                if (strcmp(q->list[i].member, member) == 0)
                        return &q->list[i].trims;
        struct waiting *more = q->n < TARGETS_MAX ? realloc(q->list, (q->n + 1) * sizeof(*more)) : NULL;
        if (more == NULL)
                return NULL;
        q->list = more;
        more[q->n] = (struct waiting){ .trims = BUF_INIT };
        str_copy(more[q->n].member, sizeof(more[q->n].member), str_of(member));
        return &more[q->n++].trims;
}

void flow__coded_trim_later(struct node *n, const struct cluster_member *const *at, unsigned count,
                            const struct coded_trim *t)
{
        struct coded_trims *q = n->work != NULL ? n->work->trims : NULL;
        if (q == NULL)
                return;
        LOCK_SCOPE(&q->lock);
        for (unsigned i = 0; i < count; i++) {
                struct buf *b = queue_of_locked(q, at[i]->id[0] ? at[i]->id : at[i]->target);
                if (b != NULL && b->n < QUEUE_BYTES)
                        flow__coded_trim_encode(t, b);
        }
        task_wake_at(&q->task, clock_mono_ns() + GATHER_NS);
}

static void send(struct node *n, const struct waiting *w)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct cluster_member *m = snapshot_member(s, str_of(w->member));
        struct rpc_client *c = cluster_rpc(n->cluster);
        if (m == NULL || !m->up || c == NULL || w->trims.bad)
                return;
        struct rpc_peer peer = cluster_peer_of(m);
        struct err *e = rpc_call(c, &peer, "POST", "/data/slices/trim", buf_str(&w->trims), clock_mono_ns() + WAIT_NS, 64, NULL);
        if (e != NULL)
                log_err(LOG_DEBUG, LOG_FOLDER, e, "older slices could not be deleted on %s", m->target);
}

void flow__coded_mend_later(struct node *n, uint64_t bid, struct str name, uint64_t write, const char *target)
{
        struct coded_trims *q = n->work != NULL ? n->work->trims : NULL;
        if (q == NULL)
                return;
        LOCK_SCOPE(&q->lock);
        if (q->mends.n >= QUEUE_BYTES)
                return;
        buf_add_u64(&q->mends, bid);
        buf_add_lstr(&q->mends, name);
        buf_add_u64(&q->mends, write);
        buf_add_lstr(&q->mends, str_of(target));
        task_wake_at(&q->task, clock_mono_ns() + GATHER_NS);
}

static struct err *mend(struct coded_trims *q, const struct buf *mends)
{
        struct err *first = NULL;
        struct buf_reader r = buf_reader_of(buf_str(mends));
        while (r.p != r.end && !mends->bad) {
                char target[NODE_ID_MAX + 1];
                uint64_t bid = buf_get_u64(&r);
                struct str name = buf_get_lstr(&r);
                uint64_t write = buf_get_u64(&r);
                ASSERT(str_copy(target, sizeof(target), buf_get_lstr(&r)));
                struct err *e = flow__coded_mend_slice(q->node, bid, name, write, target);
                if (e != NULL)
                        first = err_first(first, err_wrap(e, "a corrupt slice of " STR_FMT " could not be deleted on %s", STR_ARG(name), target));
        }
        return first;
}

static struct err *send_queued(void *arg)
{
        struct coded_trims *q = arg;
        mutex_lock(&q->lock);
        AUTO_FREE struct waiting *list = q->list;
        AUTO_BUF struct buf mends = q->mends;
        unsigned n = q->n;
        q->mends = (struct buf)BUF_INIT;
        q->list = NULL;
        q->n = 0;
        mutex_unlock(&q->lock);
        for (unsigned i = 0; i < n; i++) {
                send(q->node, &list[i]);
                buf_fini(&list[i].trims);
        }
        return mend(q, &mends);
}

struct err *flow__coded_trims_start(struct node *n)
{
        struct coded_trims *q = calloc(1, sizeof(*q));
        if (q == NULL)
                return err_static(ERR_NO_MEMORY);
        q->node = n;
        mutex_init(&q->lock, "slices", RANK_FLOW);
        n->work->trims = q;
        return task_start(&q->task, "old-slices", 0, send_queued, q);
}

void flow__coded_trims_stop(struct node *n)
{
        struct coded_trims *q = n->work->trims;
        if (q == NULL)
                return;
        task_stop(&q->task);
        for (unsigned i = 0; i < q->n; i++)
                buf_fini(&q->list[i].trims);
        buf_fini(&q->mends);
        free(q->list);
        mutex_fini(&q->lock);
        free(q);
        n->work->trims = NULL;
}
