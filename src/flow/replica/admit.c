/* flow/replica/admit.c: see admit.h. Grants are estimates, so their members are not changed together. */
#include "flow/replica/admit.h"

#include "flow/own/ask.h"
#include "flow/replica/calls.h"
#include "flow/replica/holders.h"
#include "flow/replica/specs.h"
#include "flow/work.h"
#include "net/rpc_bulk.h"
#include "os/clock.h"
#include "store/space.h"

#define GRANT_NS NS_PER_SEC
#define RENEW_BEFORE_NS (GRANT_NS / 4)
#define RENEW_EVERY_NS (GRANT_NS / 2)
#define KEEP_NS (60 * NS_PER_SEC) /* a grant is renewed for so long after its last use */
#define KEPT_MAX 32u              /* grants, so that the idle traffic of a node has a bound */
#define WAIT_NS (2 * NS_PER_SEC)
#define RECORD_BYTES 512       /* counted for the metadata of each write */
#define SILENT_GRANT (1 << 20) /* assumed for a holder that does not respond */
#define GRANT_MAX (UINT64_C(256) << 20)

/* Takes the call's result. A holder that is silent keeps what it has granted, unless a write is waiting. */
static struct err *note_grant(struct flow_grant *g, uint64_t holder, struct rpc_fan *call,
                              bool for_write)
{
        struct buf_reader in = buf_reader_of(buf_str(&call->body));
        bool full = err_code(call->err) == ERR_NO_SPACE;
        if (call->err == NULL || full || for_write) {
                g->bytes = full                ? 0
                           : call->err != NULL ? SILENT_GRANT
                                               : (int64_t)(buf_get_u64(&in) & INT64_MAX);
                g->holder = holder;
                g->expires_ns = clock_mono_coarse_ns() + GRANT_NS;
                g->renewing = false;
        }
        buf_fini(&call->body);
        if (full)
                return call->err;
        err_free(call->err);
        return NULL;
}

/* Asks the targets with these indexes in the placement, all at once. A size of 0 only renews their grants. */
static struct err *ask(struct node *n, const struct snapshot *s, const unsigned *at, unsigned count,
                       const struct obj_key *key, uint64_t size)
{
        AUTO_BUF struct buf target = BUF_INIT;
        AUTO_ARENA struct arena a;
        struct err *e = NULL;
        arena_init(&a, 4096, 0);
        struct rpc_fan *calls = arena_zalloc(&a, count * sizeof(*calls));
        const struct admit_args q = { *key, size, false };
        struct rpc_request rq = { .max = 64 };
        if (calls == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(rpc_prepare(RPC_ARGS(&flow__admit_spec, &q), &target, &rq));
        for (unsigned i = 0; i < count; i++) {
                calls[i].peer =
                        cluster_peer_of(snapshot_member(s, str_of(s->placement.ids[at[i]])));
                calls[i].rq = rq;
        }
        rpc_bulk_fanout(cluster_rpc(n->cluster), calls, count,
                        clock_mono_ns() + (size > 0 ? WAIT_NS : RENEW_EVERY_NS));
        for (unsigned i = 0; i < count; i++)
                e = err_first(e, note_grant(&n->work->grants[at[i] % FLOW_GRANTS],
                                            s->placement.digests[at[i]], &calls[i], size > 0));
        return e;
}

/* One write renews a grant shortly before it expires, while the others still use it. */
static bool use_grant(struct flow_grant *g, uint64_t holder, uint64_t size)
{
        int64_t left_ns = g->expires_ns - clock_mono_coarse_ns();
        if (g->holder != holder || left_ns <= 0 ||
            (left_ns < RENEW_BEFORE_NS && !atomic_exchange(&g->renewing, true)))
                return false;
        return atomic_fetch_sub(&g->bytes, (int64_t)size) >= (int64_t)size;
}

/* *ret_granted: all holders have a grant that covers the size, or another write of that size. */
static struct err *admit(struct node *n, const struct snapshot *s, const struct bucket *b,
                         struct str name, uint64_t size, bool *ret_granted)
{
        const struct placement *p = &s->placement;
        struct holders h = flow__holders(p, b, snapshot_digest(b, name));
        *ret_granted = h.n > 0 && flow__is_self(s, p->ids[h.at[0]]);
        if (!*ret_granted)
                return NULL;
        size += RECORD_BYTES;
        unsigned lacking[BUCKET_COPIES_MAX], count = 0;
        int64_t now = clock_mono_coarse_ns();
        for (unsigned i = 1; i < h.n; i++) {
                struct flow_grant *g = &n->work->grants[h.at[i] % FLOW_GRANTS];
                atomic_store_explicit(&g->used_ns, now, memory_order_relaxed);
                if (!use_grant(g, p->digests[h.at[i]], size))
                        lacking[count++] = h.at[i];
        }
        if (count == 0)
                return NULL;
        struct err *e = ask(n, s, lacking, count, &(struct obj_key){ b->bid, name }, size);
        task_wake_at(&n->work->grant_renewal, clock_mono_ns() + RENEW_EVERY_NS);
        for (unsigned i = 0; i < count; i++)
                *ret_granted &= n->work->grants[lacking[i] % FLOW_GRANTS].bytes >= (int64_t)size;
        return e;
}

struct err *flow__admit(struct node *n, const struct snapshot *s, const struct bucket *b,
                        struct str name, uint64_t size)
{
        bool unused;
        return admit(n, s, b, name, size, &unused);
}

/* Only a grant shows that the holder has inodes to spare. */
bool flow__admit_file(struct node *n, const struct snapshot *s, const struct bucket *b,
                      struct str name, uint64_t size)
{
        bool granted;
        AUTO_ERR struct err *e = admit(n, s, b, name, size, &granted);
        return e == NULL && granted;
}

void flow__admit_afresh(struct node *n, const struct snapshot *s, const struct bucket *b,
                        const struct str *names, unsigned count)
{
        AUTO_FREE unsigned *at = calloc((size_t)count * BUCKET_COPIES_MAX + 1, sizeof(*at));
        AUTO_FREE bool *is_listed = calloc(s->placement.n + 1, sizeof(*is_listed));
        unsigned holders = 0;
        for (unsigned i = 0; at != NULL && is_listed != NULL && i < count; i++) {
                struct holders h = flow__holders(&s->placement, b, snapshot_digest(b, names[i]));
                for (unsigned k = 1; k < h.n; k++)
                        if (!is_listed[h.at[k]] && !flow__is_self(s, s->placement.ids[h.at[k]])) {
                                is_listed[h.at[k]] = true;
                                at[holders++] = h.at[k];
                        }
        }
        if (holders > 0) /* a refusal ends the grant */
                err_free(ask(n, s, at, holders, &(struct obj_key){ b->bid, names[0] }, 0));
}

struct err *flow__admit_repair(struct node *n, const struct snapshot *s, const struct bucket *b,
                               struct str key, uint64_t size)
{
        const struct cluster_member *holders[BUCKET_COPIES_MAX];
        const struct admit_args q = { { b->bid, key }, size, true };
        unsigned count = flow__other_holders(s, b, snapshot_digest(b, key), holders);
        for (unsigned i = 0; i < count; i++) {
                const struct rpc_request rq = { .deadline_ns = clock_mono_ns() + WAIT_NS };
                struct err *e =
                        flow__call(n, holders[i], RPC_ARGS(&flow__admit_spec, &q), rq, NULL);
                if (err_code(e) == ERR_NO_SPACE)
                        return e;
                err_free(e);
        }
        return NULL;
}

struct err *flow__admit_renew(void *node)
{
        struct node *n = node;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        unsigned kept[KEPT_MAX], count = 0;
        int64_t now = clock_mono_coarse_ns();
        for (unsigned i = 0; i < s->placement.n && count < KEPT_MAX; i++) {
                struct flow_grant *g = &n->work->grants[i % FLOW_GRANTS];
                if (g->holder == s->placement.digests[i] && g->bytes > 0 && now < g->expires_ns &&
                    now - g->used_ns < KEEP_NS)
                        kept[count++] = i;
        }
        if (count == 0)
                return TASK_SKIPPED;
        task_wake_at(&n->work->grant_renewal, clock_mono_ns() + RENEW_EVERY_NS);
        /* The key only chooses one of the holder's disks. A refusal ends the grant, so the next write gets it too. */
        err_free(ask(n, s, kept, count, &(struct obj_key){ (uint64_t)now, STR("grant") }, 0));
        return NULL;
}

/* The grants of all owners together cover a small part of the room, and of the inodes: each file takes more than
 * store_small_max() from its grant. */
static uint64_t grant_of(struct node *n, const struct snapshot *s)
{
        uint64_t shares = UINT64_C(16) * MAX(s->placement.n, 1u);
        uint64_t files = (uint64_t)MAX(store_inodes_below(n->store, 0), INT64_C(0)) / shares;
        return MIN(MIN(store_room(n->store) / shares, GRANT_MAX),
                   MIN(files, GRANT_MAX) * store_small_max(n->store));
}

struct err *flow__admit_serve(struct rpc_req *rq)
{
        struct node *n = rq->ctx;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_BUF struct buf out = BUF_INIT;
        struct admit_args q;
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        TRY(RPC_READ(rq, &flow__admit_spec, &q));
        if (q.repair) {
                TRY(store_admit(n->store, &q.key, q.size, SPACE_FOR_REPAIR));
                return rpc_reply_bytes(rq, STR(""));
        }
        uint64_t grant = grant_of(n, s);
        AUTO_ERR struct err *too_much =
                store_admit(n->store, &q.key, q.size + grant, SPACE_FOR_CLIENT);
        if (too_much != NULL)
                TRY(store_admit(n->store, &q.key, q.size, SPACE_FOR_CLIENT));
        buf_add_u64(&out, too_much != NULL ? 0 : grant);
        TRY(buf_err(&out));
        return rpc_reply_bytes(rq, buf_str(&out));
}
