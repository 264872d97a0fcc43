/* flow/replica/page_survey.c: see page_survey.h. Each name goes only to its own holders, so that its cost does not grow
 * with the cluster. */
#include "flow/replica/page_survey.h"

#include "flow/own/ask.h"
#include "flow/replica/calls.h"
#include "flow/replica/specs.h"
#include "net/rpc_bulk.h"

#define WAIT_NS NS_PER_SEC /* besides the time for each name */

struct question {
        struct revision revision; /* at this node */
        struct buf body;
        unsigned first, count; /* the name's calls */
};

/* A change that keeps the old version builds on the holder's copy of it. Any other change discards the old data here, so
 * no holder may rely on that data. */
static bool holder_is_ready(const struct bucket *b, const struct question *q,
                            const struct rpc_fan *call)
{
        struct replica_report r;
        struct buf_reader in = buf_reader_of(buf_str(&call->body));
        if (call->err != NULL)
                return false;
        AUTO_ERR struct err *e = flow__report_decode(&in, &r);
        if (e != NULL)
                return false;
        return bucket_versions(&b->props) != VERSIONS_OFF
                       ? revision_cmp(r.revision, q->revision) == 0
                       : !r.deferred;
}

/* Prepares the calls about one name. A name that does not exist here needs none. */
static struct err *add_calls(struct node *n, const struct snapshot *s, const struct bucket *b,
                             struct str name, struct rpc_request rq, struct question *q,
                             struct rpc_fan *calls)
{
        AUTO_ARENA struct arena a;
        const struct cluster_member *holders[BUCKET_COPIES_MAX];
        struct obj_meta head;
        arena_init(&a, 512, 0);
        TRY(flow__local_row(n, b->bid, name, &a, &head));
        if (head.stamp.hlc == 0)
                return NULL;
        q->revision = obj_revision(&head);
        buf_add_lstr(&q->body, name);
        TRY(buf_err(&q->body));
        rq.body = buf_str(&q->body);
        q->count = flow__other_holders(s, b, snapshot_digest(b, name), holders);
        for (unsigned i = 0; i < q->count; i++)
                calls[q->first + i] =
                        (struct rpc_fan){ .peer = cluster_peer_of(holders[i]), .rq = rq };
        return NULL;
}

void flow__need_no_copies(struct node *n, const struct snapshot *s, const struct bucket *b,
                          const struct str *names, bool *ready, unsigned count)
{
        AUTO_BUF struct buf target = BUF_INIT;
        AUTO_FREE struct rpc_fan *calls =
                calloc((size_t)count * BUCKET_COPIES_MAX + 1, sizeof(*calls));
        const struct survey_args args = { .bid = b->bid, .epoch = s->placement.epoch };
        struct question questions[RPC_BULK_MAX] = {};
        struct rpc_request rq = {};
        unsigned ncalls = 0;
        ASSERT(count <= RPC_BULK_MAX);
        AUTO_ERR struct err *unprepared =
                rpc_prepare(RPC_ARGS(&flow__survey_spec, &args), &target, &rq);
        for (unsigned i = 0; i < count; i++) {
                struct question *q = &questions[i];
                q->first = ncalls;
                ready[i] &= calls != NULL && unprepared == NULL;
                AUTO_ERR struct err *e =
                        ready[i] ? add_calls(n, s, b, names[i], rq, q, calls) : NULL;
                ready[i] &= e == NULL;
                ncalls += q->count;
        }
        rpc_bulk_send(cluster_rpc(n->cluster), calls, NULL, ncalls, WAIT_NS);
        for (unsigned i = 0; i < count; i++) {
                struct question *q = &questions[i];
                for (unsigned k = q->first; k < q->first + q->count; k++) {
                        ready[i] &= holder_is_ready(b, q, &calls[k]);
                        err_free(calls[k].err);
                        buf_fini(&calls[k].body);
                }
                buf_fini(&q->body);
        }
}
