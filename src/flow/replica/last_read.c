/* flow/replica/last_read.c: see last_read.h and docs/format/replica.md. */
#include "flow/replica/last_read.h"

#include "flow/own/ask.h"
#include "flow/replica/calls.h"
#include "flow/replica/holders.h"
#include "flow/replica/specs.h"
#include "store/atime.h"

#define RESPONSE_WAIT_NS (5 * NS_PER_SEC)

static struct err *ask_holder(struct node *n, const struct cluster_member *holder,
                              const struct obj_key *key, int64_t *read_ns)
{
        AUTO_BUF struct buf body = BUF_INIT;
        const struct rpc_request rq = { .body = STR(""),
                                        .deadline_ns = clock_mono_ns() + RESPONSE_WAIT_NS,
                                        .max = 64 };
        TRY(flow__call(n, holder, RPC_ARGS(&flow__last_read_spec, key), rq, &body));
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
        const struct obj_key key = { b->bid, name };
        const struct cluster_member *holders[BUCKET_COPIES_MAX];
        /* Not flow_holders_answer(): they may have answered until lru.enabled was set. */
        if (!flow__is_replicated(s, b))
                return NULL;
        unsigned count = flow__other_holders(s, b, snapshot_digest(b, name), holders);
        for (unsigned i = 0; i < count; i++)
                TRY(ask_holder(n, holders[i], &key, read_ns));
        return NULL;
}

struct err *flow__last_read_serve(struct rpc_req *rq)
{
        struct node *n = rq->ctx;
        struct obj_key key;
        AUTO_BUF struct buf out = BUF_INIT;
        AUTO_ARENA struct arena a;
        struct obj_meta m;
        arena_init(&a, 1024, 0);
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        TRY(RPC_READ(rq, &flow__last_read_spec, &key));
        TRY(object_stored_name_check(key.name));
        struct err *e = store_head(n->store, &key, &a, &m);
        if (e != NULL && err_code(e) != ERR_NOT_FOUND)
                return e;
        buf_add_u64(&out,
                    e == NULL ? (uint64_t)store_latest_read_ns(n->store, key.bid, m.atime_ns) : 0);
        err_free(e);
        TRY(buf_err(&out));
        return rpc_reply_bytes(rq, buf_str(&out));
}
