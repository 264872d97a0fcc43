/* flow/replica/access_times.c: see access_times.h. */
#include "flow/replica/access_times.h"

#include "flow/replica/calls.h"
#include "flow/replica/holders.h"
#include "os/background.h"
#include "store/atime.h"

#include <stdlib.h>

#define CALL_BYTES ((size_t)256 << 10) /* a call ends with the entry that reaches this size */
#define RESPONSE_WAIT_NS (10 * NS_PER_SEC)

/* The reads that are to be sent to one member. */
struct outbox {
        struct buf list;
        struct err *failure; /* after which the member gets no further call in this step */
};

static void send_list(struct node *n, const struct cluster_member *to, struct outbox *box)
{
        const struct rpc_peer peer = cluster_peer_of(to);
        const struct rpc_request rq = { .method = "PUT",
                                        .target = STR(ACCESS_TIMES_PATH),
                                        .body = buf_str(&box->list),
                                        .deadline_ns = clock_mono_ns() + RESPONSE_WAIT_NS,
                                        .max = 64 };
        if (box->failure == NULL)
                box->failure = buf_err(&box->list);
        if (box->failure == NULL && box->list.n > 0)
                box->failure = rpc_call_with(cluster_rpc(n->cluster), &peer, &rq, NULL);
        buf_clear(&box->list);
}

static struct err *send_to_holders(struct node *n, const struct snapshot *s, struct str list)
{
        AUTO_FREE struct outbox *boxes = calloc(s->member_count, sizeof(*boxes));
        struct err *first = NULL;
        struct store_read read;
        if (boxes == NULL)
                return err_static(ERR_NO_MEMORY);
        for (struct buf_reader in = buf_reader_of(list); store_read_next(&in, &read);) {
                const struct cluster_member *holders[BUCKET_COPIES_MAX];
                const struct bucket *b = snapshot_bucket_by_id(s, read.key.bid);
                if (b == NULL || !flow__is_replicated(s, b))
                        continue;
                unsigned count =
                        flow__other_holders(s, b, snapshot_digest(b, read.key.name), holders);
                for (unsigned i = 0; i < count; i++) {
                        struct outbox *box = &boxes[holders[i] - s->members];
                        store_read_add(&box->list, &read);
                        if (box->list.n >= CALL_BYTES)
                                send_list(n, holders[i], box);
                }
        }
        for (unsigned i = 0; i < s->member_count; i++) {
                send_list(n, &s->members[i], &boxes[i]);
                buf_fini(&boxes[i].list);
                first = err_first(first, boxes[i].failure);
        }
        return err_wrap(first, "report access times to the other holders");
}

/* Returns how many reads found no room. */
static uint64_t retain(struct buf *backlog, struct str list)
{
        uint64_t lost = 0;
        struct store_read read;
        for (struct buf_reader in = buf_reader_of(list); store_read_next(&in, &read);)
                if (backlog->n < STORE_READS_MAX)
                        store_read_add(backlog, &read);
                else
                        lost++;
        return lost;
}

struct err *flow__share_access_times(struct node *n, struct buf *backlog)
{
        uint64_t lost;
        AUTO_BUF struct buf fresh = store_take_reads(n->store, &lost);
        if (fresh.n == 0 && backlog->n == 0 && lost == 0)
                return TASK_SKIPPED;
        struct err *e = store_apply_reads(n->store, buf_str(&fresh));
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        e = err_first(e, send_to_holders(n, s, buf_str(&fresh)));
        if (e != NULL || s->tombstones)
                lost += retain(backlog, buf_str(&fresh));
        else if (backlog->n > 0 && (e = send_to_holders(n, s, buf_str(backlog))) == NULL)
                buf_fini(backlog);
        if (lost > 0)
                e = err_first(e, err_new(ERR_OVERLOAD,
                                         "%llu reads are not reported to all holders, because too "
                                         "many are waiting; their access times may stay old until "
                                         "they are read again",
                                         (unsigned long long)lost));
        return e;
}

struct err *flow__access_times_serve(struct rpc_req *rq)
{
        struct node *n = rq->ctx;
        struct str list;
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        TRY(http_req_read_all(rq->http, 2 * CALL_BYTES, &list));
        return store_apply_reads(n->store, list);
}
