/* flow/replica/stage.c: see stage.h. chain.c receives the data. */
#include "flow/replica/stage.h"

#include <stdio.h>

#include "flow/own/ask.h"
#include "flow/own/origin.h"
#include "flow/own/parts.h"
#include "flow/replica/admit.h"
#include "flow/replica/calls.h"
#include "flow/replica/extend.h"
#include "flow/replica/failing.h"
#include "flow/replica/receive.h"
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

static struct err *send_to(struct node *n, struct str target, const struct range *body, struct outlet *out,
                           unsigned count, struct staging *staging)
{
        struct rpc_request rq = flow__data_request(target, body->size);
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
static struct err *send_to_lacking(struct node *n, const struct buf *target, const struct range *body,
                                   const struct cluster_member *const *holders, unsigned nholders, struct staging *staging)
{
        struct outlet out[BUCKET_COPIES_MAX];
        unsigned count = 0;
        ASSERT(nholders <= ARRAY_LEN(out));
        TRY(buf_err(target));
        for (unsigned i = 0; i < nholders; i++)
                if (!has_it(staging, holders[i]->target))
                        out[count++] = (struct outlet){ holders[i], cluster_peer_of(holders[i]), NULL };
        struct err *e = count > 0 ? send_to(n, buf_str(target), body, out, count, staging) : NULL;
        for (unsigned i = 0; i < count; i++)
                http_reply_close(out[i].call);
        return e;
}

/* Sends what follows the first `keep` bytes of an append. UNSUPPORTED: a holder cannot link those. */
static struct err *send_addition(struct node *n, const struct flow_source *source, uint64_t keep,
                                 const struct cluster_member *const *holders, unsigned nholders, struct staging *staging)
{
        AUTO_BUF struct buf target = BUF_INIT;
        const struct range body = { source, keep, source->size - source->addition->data.zeros - keep };
        flow__extend_target(&target, source->addition, keep, staging->ticket);
        return send_to_lacking(n, &target, &body, holders, nholders, staging);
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
static bool joins(struct node *n, const struct cluster_member *holder, const char *target, const struct flow_source *source,
                  struct staging *staging)
{
        if (target == NULL || staging->n == ARRAY_LEN(staging->at))
                return false;
        AUTO_ERR struct err *e = source->parts != NULL ? flow__parts_send(n, holder, target, source->parts) : flow__origin_send(n, holder, target);
        if (e == NULL)
                add_target(staging, holder->target);
        return e == NULL;
}

struct err *flow__stage(struct node *n, const struct snapshot *s, const struct bucket *b,
                        struct str name, const struct flow_source *source, struct staging *staging)
{
        AUTO_BUF struct buf target = BUF_INIT, join = BUF_INIT;
        AUTO_ARENA struct arena a;
        const struct cluster_member *holders[BUCKET_COPIES_MAX];
        unsigned count = 0, nholders = flow__other_holders(s, b, snapshot_digest(b, name), holders);
        arena_init(&a, 1024, 0);
        while (nholders > 0 && staging->ticket == 0)
                staging->ticket = random_u64();
        if (source->addition != NULL && s->feature_level >= FEATURE_LEVEL_11)
                return stage_addition(n, source, holders, nholders, staging);
        if (source->parts != NULL || source->origin != NULL) {
                flow__peer_target(&join, "/data/replica/join", b->bid, name, &a);
                buf_printf(&join, "&ticket=%lu", (unsigned long)staging->ticket);
                flow__origin_add(&join, source->origin);
                buf_addc(&join, '\0');
                TRY(buf_err(&join));
        }
        for (unsigned i = 0; i < nholders; i++)
                if (!has_it(staging, holders[i]->target) && !joins(n, holders[i], join.p, source, staging))
                        holders[count++] = holders[i];
        if (count == 0)
                return NULL;
        flow__peer_target(&target, "/data/replica/stage", b->bid, name, &a);
        buf_printf(&target, "&ticket=%lu&size=%lu", (unsigned long)staging->ticket, (unsigned long)source->size);
        return send_to_lacking(n, &target, &(struct range){ source, 0, source->size }, holders, count, staging);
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
        char target[64];
        snprintf(target, sizeof(target), "/data/replica/stage?ticket=%lu", (unsigned long)staging->ticket);
        for (unsigned i = 0; i < staging->n; i++) {
                const struct cluster_member *m = snapshot_member(s, str_of(staging->at[i]));
                if (m == NULL || !m->up)
                        continue;
                struct rpc_peer peer = cluster_peer_of(m);
                err_free(rpc_call(cluster_rpc(n->cluster), &peer, "DELETE", target, STR_NONE,
                                  clock_mono_ns() + UNSTAGE_WAIT_NS, 64, NULL)); /* else it expires */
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
        struct obj_key key = { .name = rpc_query(rq, "name") };
        struct part_list parts;
        struct flow_origin origin;
        uint64_t ticket;
        struct put *put;
        arena_init(&a, 1024, 0);
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        TRY(rpc_query_u64(rq, "bid", 0, &key.bid));
        TRY(rpc_query_u64(rq, "ticket", 0, &ticket));
        if (ticket == 0)
                return err_new(ERR_MALFORMED, "staged data needs a ticket");
        TRY(flow__origin_read(rq, &origin));
        if (origin.size > 0) {
                TRY(flow__origin_link(n, &origin, &key, &put, NULL));
        } else {
                TRY(flow__parts_receive(rq, &a, &parts));
                TRY(flow__parts_join(n, &parts, &key, &put));
        }
        TRY(keep(n, ticket, (struct kept){ .put = put }));
        return rpc_reply_bytes(rq, STR(""));
}

static struct err *do_unstage(struct rpc_req *rq)
{
        uint64_t ticket;
        TRY(rpc_query_u64(rq, "ticket", 0, &ticket));
        drop(take_ticket(rq->ctx, PUTS | PREFETCHES, ticket));
        return rpc_reply_bytes(rq, STR(""));
}

const struct rpc_route flow__stage_routes[] = {
        { .method = "POST", .path = "/data/replica/join", .cls = POOL_PEER, .handle = do_join },
        { .method = "DELETE", .path = "/data/replica/stage", .cls = POOL_PEER, .handle = do_unstage },
        { .method = "GET", .path = "/data/replica/admit", .cls = POOL_PEER, .handle = flow__admit_serve },
        { .method = NULL },
};
