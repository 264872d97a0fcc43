/* flow/replica/last_read.c: see last_read.h and docs/format/replica.md. */
#include "flow/replica/last_read.h"

#include "flow/own/ask.h"
#include "flow/replica/calls.h"
#include "flow/replica/holders.h"
#include "store/atime.h"

#define RESPONSE_WAIT_NS (5 * NS_PER_SEC)

static struct err *ask_holder(struct node *n, const struct cluster_member *holder,
                              const char *target, int64_t *read_ns)
{
        AUTO_BUF struct buf body = BUF_INIT;
        struct rpc_peer peer = cluster_peer_of(holder);
        TRY(rpc_call(cluster_rpc(n->cluster), &peer, "GET", target, STR(""),
                     clock_mono_ns() + RESPONSE_WAIT_NS, 64, &body));
        struct buf_reader in = buf_reader_of(buf_str(&body));
        int64_t there_ns = (int64_t)buf_get_u64(&in);
        if (in.bad)
                return err_new(ERR_MALFORMED, "an access time is cut off");
        *read_ns = MAX(*read_ns, there_ns);
        return NULL;
}

struct err *flow_last_read_at_holders(struct node *n, const struct bucket *b, struct str name,
                                      int64_t *read_ns)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_BUF struct buf target = BUF_INIT;
        AUTO_ARENA struct arena a;
        const struct cluster_member *holders[BUCKET_COPIES_MAX];
        arena_init(&a, 1024, 0);
        /* Not flow_holders_answer(): they may have answered until lru.enabled was set. */
        if (s->feature_level < FEATURE_LEVEL_9 || !flow__is_replicated(s, b))
                return NULL;
        flow__peer_target(&target, "/data/replica/last-read", b->bid, name, &a);
        const char *path = buf_cstr(&target);
        TRY(buf_err(&target));
        unsigned count = flow__other_holders(s, b, snapshot_digest(b, name), holders);
        for (unsigned i = 0; i < count; i++)
                TRY(ask_holder(n, holders[i], path, read_ns));
        return NULL;
}

struct err *flow__last_read_serve(struct rpc_req *rq)
{
        struct node *n = rq->ctx;
        struct obj_key key = { .name = rpc_query(rq, "name") };
        AUTO_BUF struct buf out = BUF_INIT;
        AUTO_ARENA struct arena a;
        struct obj_meta m;
        arena_init(&a, 1024, 0);
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        TRY(object_stored_name_check(key.name));
        TRY(rpc_query_u64(rq, "bid", 0, &key.bid));
        struct err *e = store_head(n->store, &key, &a, &m);
        if (e != NULL && err_code(e) != ERR_NOT_FOUND)
                return e;
        buf_add_u64(&out,
                    e == NULL ? (uint64_t)store_latest_read_ns(n->store, key.bid, m.atime_ns) : 0);
        err_free(e);
        TRY(buf_err(&out));
        return rpc_reply_bytes(rq, buf_str(&out));
}
