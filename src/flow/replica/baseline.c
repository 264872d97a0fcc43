/* flow/replica/baseline.c: see baseline.h.
 *
 * All holders had equal copies when the cluster settled. Every later difference shows in the records of
 * some target (walk.c), but not of every holder: only the owner marks a write as unconfirmed. So no
 * target is clean before all have compared what they found. */
#include "flow/replica/baseline.h"

#include "flow/own/gate.h"
#include "flow/replica/local.h"
#include "flow/work.h"
#include "os/backoff.h"
#include "os/clock.h"
#include "store/disks/trust.h"

#define CALL_NS (10 * NS_PER_SEC)

/* ---- this target's baseline ---- */

static uint64_t own_baseline(struct node *n)
{
        const struct flow_baseline *b = &n->work->baseline;
        uint64_t epoch = b->epoch;
        bool same_disks = b->disks_joined == store_disks_joined(n->store);
        return epoch > b->void_through && same_disks && !flow__is_doubtful(n) ? epoch : 0;
}

static void raise_to(_Atomic uint64_t *value, uint64_t least)
{
        for (uint64_t old = *value; old < least;)
                (void)atomic_compare_exchange_weak(value, &old, least);
}

static void make_void(struct node *n, uint64_t epoch)
{
        raise_to(&n->work->baseline.void_through, epoch);
}

static void set_baseline(struct node *n, uint64_t epoch)
{
        n->work->baseline.epoch = epoch;
        n->work->baseline.disks_joined = store_disks_joined(n->store);
}

void flow__baseline_renew(struct node *n)
{
        /* Without a lease, the snapshot may be from before a crash. */
        if (n->store == NULL || !cluster_has_lease(n->cluster, clock_mono_ns()))
                return;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        if (s->earlier_count == 0 && s->placement.epoch > n->work->baseline.epoch)
                set_baseline(n, s->placement.epoch);
}

static const struct placement *oldest_unsettled(const struct snapshot *s)
{
        return s->earlier_count > 0 ? &s->earlier[s->earlier_count - 1] : NULL;
}

void flow__baseline_note_drop(struct node *n, const struct snapshot *s, const struct bucket *b,
                              struct str name)
{
        const struct placement *oldest = oldest_unsettled(s);
        if (oldest != NULL && flow__holds(oldest, b, snapshot_digest(b, name), s->target->id))
                make_void(n, oldest->epoch);
}

void flow_baseline_load(struct node *n)
{
        set_baseline(n, store_crashed(n->store) ? 0 : store_baseline(n->store));
}

struct err *flow_baseline_save(struct node *n)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        /* The next run would not know of this pass, and the others would wait for it. */
        bool awaited = s->earlier_count > 0 && n->work->baseline.passed == s->placement.epoch;
        return store_set_baseline(n->store, awaited ? 0 : own_baseline(n));
}

struct err *flow__baseline_serve(struct rpc_req *rq)
{
        AUTO_BUF struct buf out = BUF_INIT;
        struct node *n = rq->ctx;
        if (n->store == NULL || n->work == NULL)
                return err_static(ERR_NOT_OWNER);
        buf_add_u64(&out, n->work->baseline.passed); /* first: the baseline must outlast the pass */
        buf_add_u64(&out, own_baseline(n));
        TRY(buf_err(&out));
        return rpc_reply_bytes(rq, buf_str(&out));
}

/* ---- all targets ---- */

/* The state of all targets is the lowest of their states. */
enum agreement {
        DIFFERS, /* it has another baseline, or none */
        PASSING, /* its pass of this epoch has not ended */
        PASSED,
};

static struct err *read_response(struct rpc_fan *call, uint64_t epoch, uint64_t baseline,
                                 enum agreement *all)
{
        if (call->err != NULL)
                return err_recode(call->err, ERR_UNAVAILABLE, "node %s", call->peer.id);
        struct buf_reader in = buf_reader_of(buf_str(&call->body));
        uint64_t passed = buf_get_u64(&in), theirs = buf_get_u64(&in);
        enum agreement one = in.bad || theirs != baseline ? DIFFERS
                             : passed != epoch            ? PASSING
                                                          : PASSED;
        *all = MIN(*all, one);
        return NULL;
}

static struct err *ask_all(struct node *n, const struct snapshot *s, uint64_t baseline,
                           enum agreement *ret)
{
        AUTO_FREE struct rpc_fan *calls = calloc(s->placement.n + 1, sizeof(*calls));
        const struct rpc_request rq = { .method = "GET", .target = STR("/data/replica/baseline") };
        struct err *e = NULL;
        unsigned count = 0;
        ASSERT(baseline != 0 && baseline < s->placement.epoch);
        *ret = DIFFERS;
        if (calls == NULL)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < s->placement.n; i++) {
                const struct cluster_member *m = snapshot_member(s, str_of(s->placement.ids[i]));
                if (m == NULL || !m->up)
                        return NULL;
                if (!flow__is_self(s, m->target))
                        calls[count++] = (struct rpc_fan){ .peer = cluster_peer_of(m), .rq = rq };
        }
        if (own_baseline(n) != baseline)
                return NULL;
        *ret = PASSED;
        if (count > 0)
                rpc_fanout(cluster_rpc(n->cluster), calls, count, clock_mono_ns() + CALL_NS);
        for (unsigned i = 0; i < count; i++) {
                e = err_first(e, read_response(&calls[i], s->placement.epoch, baseline, ret));
                buf_fini(&calls[i].body);
        }
        return e;
}

static bool are_equal(const void *a, const void *b, size_t size)
{
        return a == NULL || b == NULL ? a == b : memcmp(a, b, size) == 0;
}

static bool have_same_holders(const struct placement *a, const struct placement *b)
{
        return a->n == b->n && are_equal(a->digests, b->digests, a->n * sizeof(*a->digests)) &&
               are_equal(a->weights, b->weights, a->n * sizeof(*a->weights)) &&
               are_equal(a->domains, b->domains, a->n * sizeof(*a->domains));
}

struct err *flow__baseline_begin(struct node *n, const struct snapshot *s, uint64_t *ret)
{
        const struct placement *oldest = oldest_unsettled(s);
        enum agreement all = DIFFERS;
        if (flow__is_doubtful(n)) /* this repair may restore it under another placement */
                make_void(n, s->placement.epoch);
        *ret = 0;
        if (oldest == NULL || !have_same_holders(oldest, &s->placement))
                return NULL;
        TRY(ask_all(n, s, oldest->epoch, &all));
        *ret = all != DIFFERS ? oldest->epoch : 0;
        return NULL;
}

struct err *flow__baseline_end(struct node *n, const struct snapshot *s, uint64_t baseline,
                               bool waits)
{
        struct backoff pause = { .first_ns = 20 * NS_PER_MS, .max_ns = NS_PER_SEC };
        enum agreement all;
        raise_to(&n->work->baseline.passed, s->placement.epoch);
        if (baseline == 0)
                return NULL;
        TRY(ask_all(n, s, baseline, &all));
        while (all == PASSING && waits) {
                if (!backoff_wait(&pause))
                        return err_static(ERR_CANCELLED);
                if (!flow__is_newest_epoch(n, s->placement.epoch))
                        return err_new(ERR_CONFLICT, "the set of targets has changed");
                TRY(ask_all(n, s, baseline, &all));
        }
        return all == PASSED ? NULL
                             : err_new(ERR_UNAVAILABLE, "a target has not compared its objects");
}
