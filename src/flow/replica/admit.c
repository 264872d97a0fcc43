/* flow/replica/admit.c: see admit.h. Grants are estimates, so their members are not changed together. */
#include "flow/replica/admit.h"

#include "flow/own/ask.h"
#include "flow/replica/holders.h"
#include "flow/work.h"
#include "os/clock.h"
#include "store/space.h"

#define GRANT_NS NS_PER_SEC
#define RENEW_BEFORE_NS (GRANT_NS / 4)
#define WAIT_NS (2 * NS_PER_SEC)
#define RECORD_BYTES 512       /* counted for the metadata of each write */
#define SILENT_GRANT (1 << 20) /* assumed for a holder that does not respond */
#define GRANT_MAX (UINT64_C(256) << 20)

static struct err *ask(struct node *n, const struct cluster_member *holder,
                       const struct obj_key *key, uint64_t size, int64_t *ret)
{
        AUTO_BUF struct buf target = BUF_INIT, body = BUF_INIT;
        AUTO_ARENA struct arena a;
        struct rpc_peer peer = cluster_peer_of(holder);
        arena_init(&a, 1024, 0);
        flow__peer_target(&target, "/data/replica/admit", key->bid, key->name, &a);
        buf_printf(&target, "&size=%lu", (unsigned long)size);
        TRY(buf_err(&target));
        TRY(rpc_call(cluster_rpc(n->cluster), &peer, "GET", buf_cstr(&target), STR_NONE,
                     clock_mono_ns() + WAIT_NS, 64, &body));
        struct buf_reader in = buf_reader_of(buf_str(&body));
        *ret = (int64_t)(buf_get_u64(&in) & INT64_MAX);
        return NULL;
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

struct err *flow__admit(struct node *n, const struct snapshot *s, const struct bucket *b,
                        struct str name, uint64_t size)
{
        const struct placement *p = &s->placement;
        if (s->feature_level < FEATURE_LEVEL_7)
                return NULL;
        struct holders h = flow__holders(p, b, snapshot_digest(b, name));
        if (h.n == 0 || !flow__is_self(s, p->ids[h.at[0]]))
                return NULL;
        size += RECORD_BYTES;
        for (unsigned i = 1; i < h.n; i++) {
                struct flow_grant *g = &n->work->grants[h.at[i] % FLOW_GRANTS];
                int64_t granted = SILENT_GRANT;
                if (use_grant(g, p->digests[h.at[i]], size))
                        continue;
                const struct cluster_member *holder = snapshot_member(s, str_of(p->ids[h.at[i]]));
                struct err *e = ask(n, holder, &(struct obj_key){ b->bid, name }, size, &granted);
                g->bytes = err_code(e) == ERR_NO_SPACE ? 0 : granted;
                g->holder = p->digests[h.at[i]];
                g->expires_ns = clock_mono_coarse_ns() + GRANT_NS;
                g->renewing = false;
                if (err_code(e) == ERR_NO_SPACE)
                        return e;
                err_free(e);
        }
        return NULL;
}

struct err *flow__admit_serve(struct rpc_req *rq)
{
        struct node *n = rq->ctx;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_BUF struct buf out = BUF_INIT;
        struct obj_key key = { .name = rpc_query(rq, "name") };
        uint64_t size;
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        TRY(rpc_query_u64(rq, "bid", 0, &key.bid));
        TRY(rpc_query_u64(rq, "size", 0, &size));
        /* The grants of all owners together cover a small part of the room. */
        uint64_t grant = MIN(store_room(n->store) / 16 / MAX(s->placement.n, 1u), GRANT_MAX);
        AUTO_ERR struct err *too_much = store_admit(n->store, &key, size + grant);
        if (too_much != NULL)
                TRY(store_admit(n->store, &key, size));
        buf_add_u64(&out, too_much != NULL ? 0 : grant);
        TRY(buf_err(&out));
        return rpc_reply_bytes(rq, buf_str(&out));
}
