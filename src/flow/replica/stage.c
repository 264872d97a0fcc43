/* flow/replica/stage.c: see stage.h. chain.c receives the data. */
#include "flow/replica/stage.h"

#include "flow/own/addition.h"
#include "flow/own/ask.h"
#include "flow/own/origin.h"
#include "flow/own/parts.h"
#include "flow/replica/admit.h"
#include "flow/replica/calls.h"
#include "flow/replica/failing.h"
#include "flow/replica/receive.h"
#include "flow/replica/specs.h"
#include "flow/work.h"
#include "os/bulk.h"
#include "os/random.h"
#include "store/faults.h"

#define STEP ((size_t)128 * 1024) /* fits a bulk buffer */
#define KEEP_NS (120 * NS_PER_SEC)
#define UNSTAGE_WAIT_NS NS_PER_SEC

/* ---- at the owner ---- */

struct outlet {
        const struct cluster_member *to;
        struct rpc_peer peer;
        struct http_reply *call;
};

static bool has_it(const struct staging *staging, const char *target)
{
        for (unsigned i = 0; i < staging->n; i++)
                if (strcmp(staging->at[i], target) == 0)
                        return true;
        return false;
}

static void add_target(struct staging *staging, const char *target)
{
        ASSERT(staging->ticket != 0 && staging->n < ARRAY_LEN(staging->at) && !has_it(staging, target));
        str_copy(staging->at[staging->n++], sizeof(staging->at[0]), str_of(target));
}

static struct err *push(struct node *n, struct outlet *out, unsigned count, const void *p, size_t len)
{
        for (unsigned i = 0; i < count; i++)
                TRY(flow__write_step(n, http_client_push(out[i].call, p, len), out[i].to->target));
        return NULL;
}

/* The body of a call. */
struct range {
        const struct flow_source *source;
        uint64_t offset, size;
};

static struct err *send_data(struct node *n, const struct range *body, struct outlet *out, unsigned count, char *step)
{
        uint32_t crc = 0;
        ASSERT(body->offset <= body->source->size && body->size <= body->source->size - body->offset);
        for (uint64_t at = 0; at < body->size;) {
                size_t len = (size_t)MIN(body->size - at, (uint64_t)STEP);
                TRY(flow__source_read(body->source, body->offset + at, step, len));
                crc = hash_crc32c(crc, step, len);
                TRY(push(n, out, count, step, len));
                at += len;
        }
        return push(n, out, count, &crc, sizeof(crc));
}

static struct err *send_to(struct node *n, struct rpc_args args, const struct range *body, struct outlet *out,
                           unsigned count, struct staging *staging)
{
        AUTO_BUF struct buf target = BUF_INIT;
        struct rpc_request rq = flow__data_request(body->size);
        TRY(flow__prepare(n, args, &target, &rq));
        /* A holder that refuses a long body would close the connection without saying why. */
        rq.expect_continue = body->size > STEP;
        for (unsigned i = 0; i < count; i++)
                TRY(flow__write_step(n, rpc_begin(cluster_rpc(n->cluster), &out[i].peer, &rq, &out[i].call), out[i].to->target));
        char *step = bulk_take();
        struct err *e = step != NULL ? send_data(n, body, out, count, step) : err_static(ERR_NO_MEMORY);
        bulk_give(step);
        TRY(e);
        for (unsigned i = 0; i < count; i++) {
                AUTO_BUF struct buf response = BUF_INIT;
                struct err *refused = rpc_finish(&out[i].peer, out[i].call, 64, &response);
                out[i].call = NULL;
                if (refused == NULL && staging->n < ARRAY_LEN(staging->at))
                        add_target(staging, out[i].to->target);
                if (refused == NULL)
                        stat_sent(&n->stats, body->size);
                e = err_first(e, flow__write_step(n, refused, out[i].to->target));
        }
        return e;
}

/* Makes the call to those of the holders that do not have the data yet. */
static struct err *send_to_lacking(struct node *n, struct rpc_args args, const struct range *body,
                                   const struct cluster_member *const *holders, unsigned nholders, struct staging *staging)
{
        struct outlet out[BUCKET_COPIES_MAX];
        unsigned count = 0;
        ASSERT(nholders <= ARRAY_LEN(out));
        for (unsigned i = 0; i < nholders; i++)
                if (!has_it(staging, holders[i]->target))
                        out[count++] = (struct outlet){ holders[i], cluster_peer_of(holders[i]), NULL };
        struct err *e = count > 0 ? send_to(n, args, body, out, count, staging) : NULL;
        for (unsigned i = 0; i < count; i++)
                http_reply_close(out[i].call);
        return e;
}

/* Sends what follows the first `keep` bytes of an append. UNSUPPORTED: a holder cannot link those. */
static struct err *send_addition(struct node *n, const struct flow_source *source, uint64_t keep,
                                 const struct cluster_member *const *holders, unsigned nholders, struct staging *staging)
{
        const struct range body = { source, keep, source->size - source->addition->data.zeros - keep };
        const struct flow_addition *x = source->addition;
        const struct extend_args q = { .key = x->origin.key, .ticket = staging->ticket, .keep = keep, .size = body.size,
                                       .zeros = x->data.zeros, .origin = x->origin };
        return send_to_lacking(n, RPC_ARGS(&flow__extend_spec, &q), &body, holders, nholders, staging);
}

/* A holder that needs all of the data gets it by the same call, so that the end marker has its own file there too. */
static struct err *stage_addition(struct node *n, const struct flow_source *source,
                                  const struct cluster_member *const *holders, unsigned nholders, struct staging *staging)
{
        struct err *e = send_addition(n, source, source->addition->data.keep, holders, nholders, staging);
        if (err_code(e) != ERR_UNSUPPORTED)
                return e;
        err_free(e);
        return send_addition(n, source, 0, holders, nholders, staging);
}

/* Whether the holder has the parts or the origin, and has staged them as the data. */
static bool joins(struct node *n, const struct cluster_member *holder, struct obj_key key, const struct flow_source *source,
                  struct staging *staging)
{
        if ((source->parts == NULL && source->origin == NULL) || staging->n == ARRAY_LEN(staging->at))
                return false;
        struct join_args q = { .key = key, .ticket = staging->ticket, .has_origin = source->origin != NULL };
        if (q.has_origin)
                q.origin = *source->origin;
        const struct rpc_args args = RPC_ARGS(&flow__join_spec, &q);
        AUTO_ERR struct err *e = source->parts != NULL ? flow__parts_send(n, holder, args, source->parts) : flow__origin_send(n, holder, args);
        if (e == NULL)
                add_target(staging, holder->target);
        return e == NULL;
}

struct err *flow__stage(struct node *n, const struct snapshot *s, const struct bucket *b,
                        struct str name, const struct flow_source *source, struct staging *staging)
{
        const struct obj_key key = { b->bid, name };
        const struct cluster_member *holders[BUCKET_COPIES_MAX];
        unsigned count = 0, nholders = flow__other_holders(s, b, snapshot_digest(b, name), holders);
        while (nholders > 0 && staging->ticket == 0)
                staging->ticket = random_u64();
        if (source->addition != NULL)
                return stage_addition(n, source, holders, nholders, staging);
        for (unsigned i = 0; i < nholders; i++)
                if (!has_it(staging, holders[i]->target) && !joins(n, holders[i], key, source, staging))
                        holders[count++] = holders[i];
        if (count == 0)
                return NULL;
        const struct stage_args q = { .key = key, .ticket = staging->ticket, .size = source->size };
        return send_to_lacking(n, RPC_ARGS(&flow__stage_spec, &q), &(struct range){ source, 0, source->size }, holders, count, staging);
}

struct staging flow__staging_of(struct node *n, uint64_t ticket, struct str targets)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        struct staging staged = { .ticket = ticket };
        while (targets.n > 0 && staged.n < BUCKET_COPIES_MAX)
                if (str_copy(staged.at[staged.n], sizeof(staged.at[0]), str_cut(&targets, ',')) &&
                    !flow__is_self(s, staged.at[staged.n]))
                        staged.n++;
        return staged;
}

void flow__unstage(struct node *n, const struct staging *staging)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct unstage_args q = { staging->ticket };
        for (unsigned i = 0; i < staging->n; i++) {
                const struct cluster_member *m = snapshot_member(s, str_of(staging->at[i]));
                if (m == NULL || !m->up)
                        continue;
                const struct rpc_request rq = { .deadline_ns = clock_mono_ns() + UNSTAGE_WAIT_NS, .max = 64 };
                err_free(flow__call(n, m, RPC_ARGS(&flow__unstage_spec, &q), rq, NULL)); /* else it expires */
        }
}

/* ---- at a holder ---- */

/* One of the two is set. */
struct kept {
        struct put *put;
        struct prefetch *prefetch;
};
struct staged_put {
        struct list link;
        uint64_t ticket;
        int64_t expires_ns;
        struct kept kept;
};
enum kind { PUTS = 1, PREFETCHES = 2 };

/* Removes the first entry of these kinds that has this ticket, or has expired by `now`. */
static struct kept take(struct flow_stripe *stripe, unsigned kinds, uint64_t ticket, int64_t now)
{
        LOCK_SCOPE(&stripe->lock);
        LIST_FOREACH(at, &stripe->staged) {
                struct staged_put *entry = LIST_ENTRY(at, struct staged_put, link);
                struct kept kept = entry->kept;
                bool expired = entry->expires_ns <= now || (ticket == 0 && kept.put != NULL && store_put_disk_has_left(kept.put));
                if ((entry->ticket != ticket && !expired) || !(kinds & (kept.put != NULL ? PUTS : PREFETCHES)))
                        continue;
                list_remove(&entry->link);
                free(entry);
                return kept;
        }
        return (struct kept){ NULL, NULL };
}

static struct kept take_ticket(struct node *n, unsigned kinds, uint64_t ticket)
{
        return ticket != 0 ? take(flow__stripe(n->work, ticket), kinds, ticket, INT64_MIN) : (struct kept){ NULL, NULL };
}

/* Returns whether there was anything. */
static bool drop(struct kept kept)
{
        bool any = kept.put != NULL || kept.prefetch != NULL;
        store_put_abort(kept.put);
        flow__prefetch_free(kept.prefetch);
        return any;
}

/* The data is dropped on an error. */
static struct err *keep(struct node *n, uint64_t ticket, struct kept kept)
{
        ASSERT((kept.put != NULL) != (kept.prefetch != NULL));
        struct staged_put *entry = malloc(sizeof(*entry));
        if (entry == NULL) {
                drop(kept);
                return err_static(ERR_NO_MEMORY);
        }
        *entry = (struct staged_put){ .ticket = ticket, .expires_ns = clock_mono_ns() + KEEP_NS, .kept = kept };
        struct flow_stripe *stripe = flow__stripe(n->work, ticket);
        LOCK_SCOPE(&stripe->lock);
        list_append(&stripe->staged, &entry->link);
        return NULL;
}

struct err *flow__staged_keep(struct node *n, uint64_t ticket, struct put *put)
{
        return keep(n, ticket, (struct kept){ .put = put });
}

struct put *flow__staged_take(struct node *n, uint64_t ticket)
{
        return take_ticket(n, PUTS, ticket).put;
}

struct err *flow__prefetched_keep(struct node *n, uint64_t ticket, struct prefetch *p)
{
        return keep(n, ticket, (struct kept){ .prefetch = p });
}

struct prefetch *flow__prefetched_take(struct node *n, uint64_t ticket)
{
        return take_ticket(n, PREFETCHES, ticket).prefetch;
}

void flow__staged_expire(struct node *n, int64_t now)
{
        for (unsigned i = 0; i < FLOW_KEY_LISTS;)
                if (!drop(take(&n->work->stripes[i], PUTS | PREFETCHES, 0, now)))
                        i++;
}

static struct err *do_join(struct rpc_req *rq)
{
        AUTO_ARENA struct arena a;
        struct node *n = rq->ctx;
        struct part_list parts;
        struct join_args q;
        struct put *put;
        arena_init(&a, 1024, 0);
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        TRY(RPC_READ(rq, &flow__join_spec, &q));
        if (q.ticket == 0)
                return err_new(ERR_MALFORMED, "staged data needs a ticket");
        if (q.origin.size > 0) {
                TRY(flow__origin_link(n, &q.origin, &q.key, &put, NULL));
        } else {
                TRY(flow__parts_receive(rq, &a, &parts));
                TRY(flow__parts_join(n, &parts, &q.key, &put));
        }
        TRY(keep(n, q.ticket, (struct kept){ .put = put }));
        return rpc_reply_bytes(rq, STR(""));
}

static struct err *do_unstage(struct rpc_req *rq)
{
        struct unstage_args q;
        TRY(RPC_READ(rq, &flow__unstage_spec, &q));
        drop(take_ticket(rq->ctx, PUTS | PREFETCHES, q.ticket));
        return rpc_reply_bytes(rq, STR(""));
}

const struct rpc_route flow__stage_routes[] = {
        { RPC_ROUTE(flow__join_spec), .cls = POOL_PEER, .handle = do_join },
        { RPC_ROUTE(flow__unstage_spec), .cls = POOL_PEER, .handle = do_unstage },
        { RPC_ROUTE(flow__admit_spec), .cls = POOL_PEER, .handle = flow__admit_serve },
        { .method = NULL },
};
