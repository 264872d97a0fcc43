/* flow/replica/routes.c: see routes.h and docs/format/replica.md.
 *
 * Routes of the class PEER call no other target. "prefetch", "copy" and "offer" do, and never call each
 * other in a circle: an offer leads to the other two, which only read. Only a rebalance calls "repair". */
#define LOG_FOLDER "flow"
#include "flow/replica/access_times.h"
#include "flow/replica/routes.h"

#include "base/log_limit.h"
#include "flow/own/ask.h"
#include "flow/own/bulk.h"
#include "flow/own/claim.h"
#include "flow/own/page.h"
#include "flow/own/spare_memory.h"
#include "flow/replica/admit.h"
#include "flow/replica/baseline.h"
#include "flow/replica/calls.h"
#include "flow/replica/install.h"
#include "flow/replica/last_read.h"
#include "flow/replica/mend.h"
#include "flow/replica/placeholder.h"
#include "flow/replica/specs.h"
#include "flow/replica/stage.h"
#include "flow/replica/sync.h"
#include "net/rpc_bulk_wire.h"
#include "store/lost.h"
#include "store/put_group.h"

#define EPOCH_WAIT_NS NS_PER_SEC
#define LOCK_WAIT_NS (5 * NS_PER_SEC)
#define REPORT_BYTES_MAX 64u
#define READS_PER_HELPER 16u
#define WRITE_HELPERS 63u /* for updates that fit no page; their commits share a sync */

_Static_assert(RPC_BULK_MAX <= STORE_PAGE_MAX, "a shared call is one page");

struct err *flow__await_epoch(struct node *n, uint64_t epoch)
{
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        return s->placement.epoch >= epoch ? NULL : cluster_wait_open(n->cluster, epoch, clock_mono_ns() + EPOCH_WAIT_NS);
}

struct err *flow__enter_bucket(struct node *n, uint64_t epoch, uint64_t bid, const struct snapshot **ret_snapshot,
                               const struct bucket **ret)
{
        TRY(flow__await_epoch(n, epoch));
        TRY(flow__peer_bucket(n, bid, ret_snapshot, ret));
        if ((*ret_snapshot)->placement.epoch != epoch || !flow__is_replicated(*ret_snapshot, *ret))
                return err_new(ERR_CONFLICT, "epoch %lu is outdated", (unsigned long)epoch);
        return NULL;
}

/* A caller that does not know of this node's crash would take it for a witness. */
static struct err *check_crash_is_known(struct node *n, uint64_t epoch)
{
        bool unrecorded = cluster_has_unrecorded_crash(n->cluster);
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        return unrecorded || flow__crashed_since(s, epoch) ? err_new(ERR_UNAVAILABLE, "this target has just restarted") : NULL;
}

static struct err *do_survey(struct rpc_req *rq)
{
        AUTO_BUF struct buf out = BUF_INIT;
        struct survey_args q;
        struct str body;
        TRY(RPC_READ(rq, &flow__survey_spec, &q));
        TRY(flow__await_epoch(rq->ctx, q.epoch));
        TRY(check_crash_is_known(rq->ctx, q.epoch));
        TRY(http_req_read_all(rq->http, (size_t)SURVEY_NAMES_MAX * (OBJECT_NAME_MAX + 2), &body));
        for (struct buf_reader in = buf_reader_of(body); in.p != in.end;) {
                AUTO_ARENA struct arena a;
                struct replica_report report;
                struct str name = buf_get_lstr(&in);
                arena_init(&a, 512, 0);
                if (in.bad)
                        return err_new(ERR_MALFORMED, "a list of names is cut off");
                TRY(flow__local_report(rq->ctx, q.bid, name, q.deep, &a, &report, NULL));
                flow__report_encode(&report, &out);
        }
        TRY(buf_err(&out));
        return rpc_reply_bytes(rq, buf_str(&out));
}

static struct err *do_check(struct rpc_req *rq)
{
        struct node *n = rq->ctx;
        struct obj_key key;
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        TRY(RPC_READ(rq, &flow__check_spec, &key));
        struct err *e = store_check(n->store, &key);
        if (err_code(e) == ERR_CORRUPT) /* a repair from here could wait for the caller's */
                store_postpone_repair(n->store, &key);
        return e != NULL ? e : rpc_reply_bytes(rq, STR(""));
}

static struct err *do_repair(struct rpc_req *rq)
{
        AUTO_SNAPSHOT const struct snapshot *s = NULL;
        const struct bucket *b;
        struct epoch_key q;
        TRY(RPC_READ(rq, &flow__copy_repair_spec, &q));
        struct str key = q.key.name;
        TRY(object_stored_name_check(object_name_of(key)));
        TRY(flow__await_epoch(rq->ctx, q.epoch));
        TRY(flow__peer_bucket(rq->ctx, q.key.bid, &s, &b));
        if (s->placement.epoch != q.epoch)
                return err_new(ERR_CONFLICT, "epoch %lu is outdated", (unsigned long)q.epoch);
        TRY(flow__is_replicated(s, b) ? flow__replica_mend(rq->ctx, s, b, key) : flow__repair_from_surplus(rq->ctx, s, b, key));
        return rpc_reply_bytes(rq, STR(""));
}

static struct err *do_name(struct rpc_req *rq)
{
        struct node *n = rq->ctx;
        AUTO_SNAPSHOT const struct snapshot *s = NULL;
        AUTO_BUF struct buf out = BUF_INIT;
        AUTO_ARENA struct arena a;
        const struct bucket *b;
        struct name_state state;
        struct obj_key key;
        arena_init(&a, 4096, NAME_ARENA_MAX);
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        TRY(RPC_READ(rq, &flow__name_spec, &key));
        TRY(flow__peer_bucket(n, key.bid, &s, &b));
        /* Always scanned: this node may not know yet that the bucket has versions. */
        TRY(flow__await_disk(n, flow__local_rows(n, key.bid, key.name, false, &a, &state)));
        if (state.rows[0].meta.stamp.hlc == 0)
                return err_new(ERR_CONFLICT, "the object is no longer on this target");
        TRY(flow__await_disk(n, flow__local_small(n, &a, &state)));
        flow__name_state_encode(&state, &out);
        TRY(buf_err(&out));
        size_t size;
        char *bytes = buf_take(&out, &size);
        http_resp_mem(rq->resp, (struct str){ bytes, size }, free, bytes);
        return NULL;
}

/* *ret borrows from the request or from `body`. */
static struct err *read_body(struct http_req *rq, struct buf *body, struct str *ret)
{
        if (rq->body_length < 0 || (uint64_t)rq->body_length > NAME_STATE_MAX)
                return err_new(ERR_TOO_LARGE, "a replication message is too long");
        if (rq->body_mem.p != NULL) { /* all that a shared call has */
                *ret = rq->body_mem;
                return NULL;
        }
        size_t size = (size_t)rq->body_length, got = 1;
        char *p = buf_reserve(body, size);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        for (; body->n < size && got > 0; body->n += got)
                TRY(http_req_read(rq, p + body->n, size - body->n, &got));
        *ret = buf_str(body);
        return NULL;
}

/* A state that its owner has sent. */
struct update {
        struct update_args q;
        struct arena arena;
        struct name_state state;
        struct install_options options;
        struct flow_claim claim;
        struct flow_install install;
        struct staged *file; /* in a page: the head's data, unless it is small */
};

static void update_fini(struct update *u)
{
        store_staged_free(u->file);
        cluster_unpin(u->install.snap);
        arena_fini(&u->arena);
}

/* `u` is all zero before, and borrows the body. */
static struct err *read_update(struct rpc_req *rq, bool fetch, struct str body, struct update *u)
{
        const struct update_args *q = &u->q;
        arena_init(&u->arena, 2048, NAME_ARENA_MAX);
        TRY(RPC_READ(rq, fetch ? &flow__copy_spec : &flow__update_spec, &u->q));
        TRY(flow__name_state_decode(body, &u->arena, &u->state));
        TRY(flow__enter_bucket(rq->ctx, q->epoch, u->state.rows[0].bid, &u->install.snap, &u->install.bucket));
        u->options =
                (struct install_options){ .from = fetch ? snapshot_member(u->install.snap, q->from)
                                                        : NULL,
                                          .data = { .complete = q->complete,
                                                    .may_defer = q->may_defer,
                                                    .for_client = q->for_client },
                                          .is_write = true,
                                          .file = &u->file };
        u->install.state = &u->state;
        u->install.options = &u->options;
        u->install.claim = &u->claim;
        return NULL;
}

/* The caller holds the name's lock. */
static bool is_late(struct node *n, const struct update_args *q)
{
        return cluster_time_ns(n->cluster) - q->sent_ns > UPDATE_AGE_MAX_NS;
}

static void note_installed(struct node *n, const struct name_state *state)
{
        store_put_abort(flow__staged_take(n, state->ticket)); /* the data was here already */
        if (state->small.p != NULL)
                stat_came(&n->stats, state->small.n);
}

static struct err *receive_state(struct rpc_req *rq, bool fetch)
{
        struct node *n = rq->ctx;
        AUTO_BUF struct buf body = BUF_INIT;
        __attribute__((cleanup(update_fini))) struct update u = { .q.epoch = 0 };
        struct flow_install *list = &u.install;
        struct str bytes;
        TRY(read_body(rq->http, &body, &bytes));
        TRY(read_update(rq, fetch, bytes, &u));
        TRY(flow__claim(n, u.install.bucket->bid, u.state.rows[0].name, clock_mono_ns() + LOCK_WAIT_NS, &u.claim));
        if (is_late(n, &u.q)) {
                flow__unclaim(n, &u.claim);
                return err_new(ERR_UNAVAILABLE, "a replication message arrived too late");
        }
        u.options.prefetched = fetch ? flow__prefetched_take(n, u.state.ticket) : NULL;
        flow__replica_install_page(n, &list, 1);
        flow__prefetch_free(u.options.prefetched);
        TRY(flow__await_disk(n, u.install.err));
        note_installed(n, &u.state);
        return rpc_reply_bytes(rq, STR(""));
}

static struct err *do_update(struct rpc_req *rq)
{
        return receive_state(rq, false);
}

static struct err *do_copy(struct rpc_req *rq)
{
        return receive_state(rq, true);
}

static struct err *do_prefetch(struct rpc_req *rq)
{
        AUTO_SNAPSHOT const struct snapshot *s = NULL;
        AUTO_BUF struct buf body = BUF_INIT;
        AUTO_ARENA struct arena a;
        const struct bucket *b;
        struct name_state state;
        struct prefetch *prefetch;
        struct prefetch_args q;
        arena_init(&a, 2048, NAME_ARENA_MAX);
        TRY(RPC_READ(rq, &flow__prefetch_spec, &q));
        if (q.ticket == 0)
                return err_new(ERR_MALFORMED, "staged data needs a ticket");
        struct str bytes;
        TRY(read_body(rq->http, &body, &bytes));
        TRY(flow__name_state_decode(bytes, &a, &state));
        TRY(flow__enter_bucket(rq->ctx, q.epoch, state.rows[0].bid, &s, &b));
        const struct cluster_member *from = snapshot_member(s, q.from);
        TRY(flow__await_disk(rq->ctx, flow__replica_prefetch(rq->ctx, s, b, &state, from, &prefetch)));
        TRY(flow__prefetched_keep(rq->ctx, q.ticket, prefetch));
        return rpc_reply_bytes(rq, STR(""));
}

static struct err *do_placeholder(struct rpc_req *rq)
{
        AUTO_SNAPSHOT const struct snapshot *s = NULL;
        const struct bucket *b;
        struct replica_report owner;
        struct flow_claim claim;
        struct str body;
        struct epoch_key q;
        TRY(RPC_READ(rq, &flow__placeholder_spec, &q));
        TRY(object_stored_name_check(q.key.name));
        TRY(http_req_read_all(rq->http, REPORT_BYTES_MAX, &body));
        struct buf_reader in = buf_reader_of(body);
        TRY(flow__report_decode(&in, &owner));
        TRY(flow__enter_bucket(rq->ctx, q.epoch, q.key.bid, &s, &b));
        TRY(flow__claim(rq->ctx, q.key.bid, q.key.name, clock_mono_ns() + LOCK_WAIT_NS, &claim));
        struct err *e = flow__placeholder_set(rq->ctx, s, q.key.bid, q.key.name, owner.revision);
        flow__unclaim(rq->ctx, &claim);
        TRY(flow__await_disk(rq->ctx, e));
        return rpc_reply_bytes(rq, STR(""));
}

static struct err *do_offer(struct rpc_req *rq)
{
        AUTO_SNAPSHOT const struct snapshot *s = NULL;
        AUTO_BUF struct buf out = BUF_INIT;
        const struct bucket *b;
        struct replica_report result = { .target = NULL };
        char from[NODE_ID_MAX + 1] = "";
        struct offer_args q;
        TRY(RPC_READ(rq, &flow__offer_spec, &q));
        struct str name = q.key.name;
        TRY(object_stored_name_check(name));
        TRY(flow__enter_bucket(rq->ctx, q.epoch, q.key.bid, &s, &b));
        if (!snapshot_owns(s, snapshot_digest(b, name)))
                return err_static(ERR_NOT_OWNER);
        str_copy(from, sizeof(from), q.from);
        TRY(flow__replica_take_offer(rq->ctx, s, b, name, from, q.file, &result.revision, &result.object));
        flow__report_encode(&result, &out);
        TRY(buf_err(&out));
        return rpc_reply_bytes(rq, buf_str(&out));
}

/* ---- shared calls (net/rpc_bulk.h) ---- */

static void run_reads(void *node, unsigned count, rpc_bulk_fn *fn, void *arg)
{
        const struct node *n = node;
        rpc_bulk_run(&(struct rpc_bulk_options){ .pool = n->pool, .cls = POOL_PEER, .helpers = count / READS_PER_HELPER }, count, fn, arg);
}

static void run_writes(void *node, unsigned count, rpc_bulk_fn *fn, void *arg)
{
        const struct node *n = node;
        rpc_bulk_run(&(struct rpc_bulk_options){ .pool = n->pool, .cls = POOL_PEER, .helpers = WRITE_HELPERS }, count, fn, arg);
}

static void run_as_owner(void *node, unsigned count, rpc_bulk_fn *fn, void *arg)
{
        flow_bulk_run(node, count, count, fn, arg);
}

/* Whether the install waits for nothing but its commit. */
static bool fits_page(struct node *n, const struct update *u)
{
        const struct name_state *state = &u->state;
        const struct parcel *head = &state->rows[0];
        bool may_fetch = u->q.complete && (state->n > 1 || (flow__row_has_data(&head->meta) && state->small.p == NULL));
        return !may_fetch && state->ticket == 0 &&
               store_takes_pages(n->store, head->bid, !state->flat) &&
               flow__read_ahead_of_page(n, &(struct obj_key){ head->bid, head->name });
}

/* Makes the files of a page durable before it takes any lock. Updates whose files are not stored leave the page. */
static void write_files(struct node *n, struct rpc_bulk_part *calls, struct update *updates,
                        unsigned count)
{
        struct store_grouped files[RPC_BULK_MAX] = {};
        bool takes_groups = store_takes_groups(n->store);
        for (unsigned i = 0; i < count; i++) {
                const struct parcel *head = updates[i].state.rows;
                struct str data = updates[i].state.small;
                if (!calls[i].done || data.n <= store_small_max(n->store))
                        continue;
                calls[i].done = false;
                files[i].meta = &head->meta;
                if (takes_groups)
                        err_free(store_put_begin_grouped(
                                n->store, &(struct obj_key){ head->bid, head->name }, data,
                                flow__purpose_of(updates[i].install.bucket, updates[i].options.data),
                                &files[i].put));
        }
        store_stage_group(files, count);
        for (unsigned i = 0; i < count; i++) {
                updates[i].file = files[i].staged;
                calls[i].done |= files[i].is_stored;
        }
}

/* An update that is busy, late or refused is left to do_update(), which waits for it or gives the reason. */
static void install_updates(struct rpc_bulk_part *calls, unsigned count)
{
        struct node *n = calls[0].rq.ctx;
        AUTO_FREE struct update *updates = calloc(count, sizeof(*updates));
        struct flow_install *list[RPC_BULK_MAX] = { NULL };
        unsigned read = 0, locked = 0;
        if (updates == NULL)
                return;
        for (; read < count; read++) {
                AUTO_ERR struct err *e = read_update(&calls[read].rq, false, calls[read].rq.http->body_mem, &updates[read]);
                if (e != NULL) /* the next ones would wait for the same epoch */
                        break;
                calls[read].done = fits_page(n, &updates[read]);
        }
        write_files(n, calls, updates, read);
        for (unsigned i = 0; i < read; i++) {
                struct update *u = &updates[i];
                calls[i].done = calls[i].done && flow__try_claim(n, u->install.bucket->bid, u->state.rows[0].name, &u->claim);
                if (calls[i].done && is_late(n, &u->q)) {
                        flow__unclaim(n, &u->claim);
                        calls[i].done = false;
                }
                if (calls[i].done)
                        list[locked++] = &u->install;
        }
        flow__replica_install_page(n, list, locked);
        for (unsigned i = 0; i < count; i++) {
                AUTO_ERR struct err *e = updates[i].install.err;
                if (calls[i].done && e == NULL)
                        note_installed(n, &updates[i].state);
                calls[i].done = calls[i].done && e == NULL;
                update_fini(&updates[i]);
        }
}

static struct err *do_surveys(struct rpc_req *rq)
{
        return rpc_bulk_serve(rq, NULL, do_survey, run_reads);
}

static struct err *do_names(struct rpc_req *rq)
{
        return rpc_bulk_serve(rq, NULL, do_name, run_reads);
}

static struct err *do_admits(struct rpc_req *rq)
{
        return rpc_bulk_serve(rq, NULL, flow__admit_serve, run_reads);
}

/* A connection that closed with unread data would look like a failed holder. */
static struct err *refuse_files(struct http_req *rq)
{
        char piece[16 << 10];
        for (size_t got = 1; got > 0;)
                TRY(http_req_read(rq, piece, sizeof(piece), &got));
        log_limited(LOG_INFO, ERR_NO_MEMORY,
                    "no memory is free for a group of files, so they are copied one by one");
        return err_static(ERR_NO_MEMORY);
}

/* After a refusal, the sender has each file read on its own. */
static struct err *do_updates(struct rpc_req *rq)
{
        __attribute__((cleanup(http_budget_release))) struct http_charge charge = {};
        size_t length = (size_t)MAX(rq->http->body_length, (int64_t)0);
        if (!flow_take_spare_memory(rq->ctx, &charge, length) && length > RPC_BULK_RECORDS_MAX * 3 / 2)
                return refuse_files(rq->http);
        return rpc_bulk_serve(rq, install_updates, do_update, run_writes);
}

static struct err *do_offers(struct rpc_req *rq)
{
        return rpc_bulk_serve(rq, NULL, do_offer, run_as_owner);
}

const struct rpc_route flow__replica_routes[] = {
        { RPC_ROUTE(flow__survey_spec), .cls = POOL_PEER, .handle = do_survey },
        { RPC_ROUTE(flow__name_spec), .cls = POOL_PEER, .handle = do_name },
        { .method = "GET",
          .path = "/data/replica/baseline",
          .cls = POOL_PEER,
          .handle = flow__baseline_serve },
        { RPC_ROUTE(flow__check_spec), .cls = POOL_PEER, .handle = do_check },
        { RPC_ROUTE(flow__last_read_spec), .cls = POOL_PEER, .handle = flow__last_read_serve },
        { .method = "PUT",
          .path = ACCESS_TIMES_PATH,
          .cls = POOL_PEER,
          .handle = flow__access_times_serve },
        { RPC_ROUTE(flow__update_spec), .cls = POOL_PEER, .handle = do_update },
        { RPC_ROUTE(flow__placeholder_spec), .cls = POOL_PEER, .handle = do_placeholder },
        { RPC_ROUTE(flow__prefetch_spec), .cls = POOL_BACKEND, .handle = do_prefetch },
        { RPC_ROUTE(flow__copy_spec), .cls = POOL_BACKEND, .handle = do_copy },
        { RPC_ROUTE(flow__offer_spec), .cls = POOL_JOBS, .handle = do_offer },
        { RPC_ROUTE(flow__copy_repair_spec), .cls = POOL_JOBS, .handle = do_repair },
        { .method = "PUT",
          .path = "/data/replica/survey-many",
          .cls = POOL_PEER,
          .handle = do_surveys },
        { .method = "PUT",
          .path = "/data/replica/name-many",
          .cls = POOL_PEER,
          .handle = do_names },
        { .method = "PUT",
          .path = "/data/replica/update-many",
          .cls = POOL_PEER,
          .handle = do_updates },
        { .method = "PUT",
          .path = "/data/replica/offer-many",
          .cls = POOL_JOBS,
          .handle = do_offers },
        { .method = "PUT",
          .path = "/data/replica/admit-many",
          .cls = POOL_PEER,
          .handle = do_admits },
        { .method = NULL },
};
