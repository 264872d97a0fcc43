/* flow/site/transfer.c: see transfer.h.
 *
 * Small entries are collected and then carried out by several threads, which share the syncs. All entries of a name go to
 * one thread. A large entry waits for those before it, and is streamed to its owner. */
#include "flow/site/transfer.h"

#include "flow/accounts/names.h"
#include "flow/own/ask.h"
#include "flow/own/begin.h"
#include "flow/own/call.h"
#include "flow/own/cause.h"
#include "flow/site/version.h"
#include "os/backoff.h"
#include "os/clock.h"
#include "os/crew.h"

#define SMALL_MAX ((uint64_t)1 << 20)    /* data of an entry that is collected */
#define COLLECTED_MAX ((size_t)4 << 20)
#define THREADS 32u
#define RESULTS_MAX ((size_t)128 << 20)
#define RETRY_NS (50 * NS_PER_MS)

/* ---- one entry, at its owner ---- */

static struct err *read_memory(void *arg, void *p, size_t n, size_t *ret_n)
{
        struct str *rest = arg;
        *ret_n = MIN(n, rest->n);
        if (*ret_n > 0)
                memcpy(p, rest->p, *ret_n);
        *rest = str_skip(*rest, *ret_n);
        return NULL;
}

struct forwarding {
        struct str head;
        struct transfer_input *in;
};

static struct err *read_forwarded(void *arg, void *p, size_t n, size_t *ret_n)
{
        struct forwarding *f = arg;
        if (f->head.n > 0)
                return read_memory(&f->head, p, n, ret_n);
        *ret_n = (size_t)MIN((uint64_t)n, f->in->left);
        return flow__input_read(f->in, p, *ret_n);
}

struct transfer_args {
        uint64_t bid;
        bool by_source; /* the source of a replica has sent it */
};
static const struct rpc_field transfer_fields[] = {
        { RPC_FIELD(struct transfer_args, "bid", bid) },
        { RPC_FIELD(struct transfer_args, "by_source", by_source) },
        { .key = NULL },
};
static const struct rpc_spec transfer_spec = {
        RPC_SPEC("POST", "/data/transfer", struct transfer_args, transfer_fields),
};

/* whole: the input if it is in memory; else p is null. */
static struct err *forward(struct node *n, const struct cluster_member *owner, const struct bucket *b, const struct s3_transfer *t,
                           struct transfer_input *in, struct str whole, struct buf *ret)
{
        AUTO_BUF struct buf target = BUF_INIT, body = BUF_INIT;
        struct rpc_peer peer = cluster_peer_of(owner);
        bool answered = false;
        const struct transfer_args q = { b->bid, flow_cause().via == VIA_REPLICATION };
        s3_transfer_head(&body, t);
        buf_adds(&body, whole);
        TRY(buf_err(&body));
        struct forwarding f = { buf_str(&body), in };
        struct rpc_request rq = { .body = buf_str(&body), .max = RESULTS_MAX, .ret_answered = &answered };
        TRY(flow__prepare(n, RPC_ARGS(&transfer_spec, &q), &target, &rq));
        rq.replay_any = t->op == TRANSFER_LIST;
        if (whole.p == NULL) {
                rq.body_read = read_forwarded;
                rq.body_arg = &f;
                rq.body_length = (int64_t)(body.n + in->left);
                rq.expect_continue = true;
        }
        struct err *e = rpc_call_with(cluster_rpc(n->cluster), &peer, &rq, ret);
        return e == NULL || answered || in->broken ? e : err_recode(e, ERR_UNAVAILABLE, "target %s does not respond", owner->target);
}

static struct err *try_owner(struct node *n, const struct bucket *b, const struct s3_transfer *t, struct transfer_input *in,
                             struct str whole, struct buf *ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct cluster_member *owner;
        b = flow__bucket_now(s, b);
        if (flow_cause().via == VIA_REPLICATION && t->op != TRANSFER_DROP)
                TRY(flow__names_check_version(n, b->bid, t->pairs));
        if (snapshot_owns(s, snapshot_digest(b, t->name)))
                return flow__transfer_here(n, b, t, in, ret);
        TRY(flow__owner_of(s, b, t->name, &owner));
        return forward(n, owner, b, t, in, whole, ret);
}

/* For an entry whose input is in memory. */
static struct err *do_small(struct node *n, const struct bucket *b, const struct s3_transfer *t, struct str input, struct buf *ret)
{
        struct backoff retry = { .first_ns = RETRY_NS, .deadline_ns = clock_mono_ns() + FLOW_WAIT_NS };
        if (t->op == TRANSFER_NAMES)
                return flow__transfer_names(n, b, t->pairs, t->name, (unsigned)MIN(t->size, S3_TRANSFER_ENTRIES_MAX), ret);
        TRY(object_stored_name_check(t->name));
        for (;;) {
                struct str rest = input;
                struct transfer_input in = { read_memory, &rest, input.n, false };
                buf_clear(ret);
                struct err *e = try_owner(n, b, t, &in, input, ret);
                if (err_code(e) != ERR_NOT_OWNER || !backoff_retry(&retry, &e))
                        return e;
        }
}

struct err *flow__versions_of(struct node *n, const struct bucket *b, struct str name, struct buf *ret)
{
        static const char tail[S3_TRANSFER_TAIL] = { 0 };
        return do_small(n, b, &(struct s3_transfer){ .op = TRANSFER_LIST, .name = name }, (struct str){ tail, sizeof(tail) }, ret);
}

/* ---- reading entries ---- */

/* Reads the head of the next entry into the arena, and sets the input to the rest. *ret_end: there is no entry. */
static struct err *read_head(struct transfer_input *in, struct arena *a, struct s3_transfer *ret, bool *ret_end)
{
        char length[S3_TRANSFER_LENGTH];
        size_t got;
        TRY(in->read(in->arg, length, 1, &got));
        *ret_end = got == 0;
        if (*ret_end)
                return NULL;
        in->left = sizeof(length) - 1;
        TRY(flow__input_read(in, length + 1, sizeof(length) - 1));
        struct buf_reader r = buf_reader_of((struct str){ length, sizeof(length) });
        size_t size = buf_get_u32(&r);
        if (size > S3_TRANSFER_HEAD_MAX)
                return err_new(ERR_MALFORMED, "the head of an entry has %zu bytes, and at most %zu are allowed", size, S3_TRANSFER_HEAD_MAX);
        char *head = arena_alloc(a, size);
        if (head == NULL)
                return err_static(ERR_NO_MEMORY);
        in->left = size;
        TRY(flow__input_read(in, head, size));
        TRY(s3_transfer_parse((struct str){ head, size }, ret));
        in->left = s3_transfer_data_size(ret) + S3_TRANSFER_TAIL;
        return NULL;
}

struct collected {
        struct s3_transfer t;
        struct str input;
        unsigned lane;
        struct err *err;
        struct buf out;
};
struct receiving {
        struct node *node;
        const struct bucket *bucket;
        struct change_cause cause;
        bool read_only;
        struct arena arena; /* of the collected entries */
        struct collected list[S3_TRANSFER_ENTRIES_MAX];
        unsigned count;
        atomic_uint next_lane;
        _Atomic size_t returned; /* bytes */
        struct buf *results;
};

/* Takes e. */
static void add_result(struct buf *results, struct err *e, const struct buf *out)
{
        char text[512];
        struct s3_transfer_result result = { err_code(e), e != NULL ? str_of(err_text(e, text, sizeof(text))) : buf_str(out) };
        s3_transfer_result_add(results, &result);
        err_free(e);
}

static void run_lanes(void *arg)
{
        struct receiving *v = arg;
        CAUSE_SCOPE(v->cause);
        for (unsigned lane; (lane = atomic_fetch_add(&v->next_lane, 1)) < THREADS;)
                for (unsigned i = 0; i < v->count; i++) {
                        struct collected *c = &v->list[i];
                        if (c->lane != lane)
                                continue;
                        c->err = atomic_load(&v->returned) < RESULTS_MAX / 2 ? do_small(v->node, v->bucket, &c->t, c->input, &c->out)
                                                                             : err_new(ERR_OVERLOAD, "the response is full");
                        atomic_fetch_add(&v->returned, c->out.n);
                }
}

static void run_collected(struct receiving *v)
{
        atomic_store(&v->next_lane, 0);
        if (v->count > 0)
                crew_run("transfer", MIN(THREADS, (v->count + 1) / 2), run_lanes, v);
        for (unsigned i = 0; i < v->count; i++) {
                add_result(v->results, v->list[i].err, &v->list[i].out);
                buf_fini(&v->list[i].out);
        }
        v->count = 0;
}

static struct err *collect(struct receiving *v, const struct s3_transfer *t, struct transfer_input *in)
{
        size_t size = (size_t)in->left;
        char *input = arena_alloc(&v->arena, size);
        if (input == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(flow__input_read(in, input, size));
        unsigned lane = t->name.n > 0 ? (unsigned)(hash_xxh64(t->name.p, t->name.n, 0) % THREADS) : 0;
        v->list[v->count++] = (struct collected){ .t = *t, .input = { input, size }, .lane = lane };
        return NULL;
}

static struct err *stream(struct receiving *v, const struct s3_transfer *t, struct transfer_input *in)
{
        AUTO_BUF struct buf out = BUF_INIT;
        char skipped[16384];
        CAUSE_SCOPE(v->cause);
        struct err *e = object_stored_name_check(t->name);
        if (e == NULL)
                e = try_owner(v->node, v->bucket, t, in, STR_NONE, &out);
        if (in->broken)
                return e;
        add_result(v->results, e, &out);
        while (in->left > 0)
                TRY(flow__input_read(in, skipped, (size_t)MIN(in->left, sizeof(skipped))));
        return NULL;
}

static struct err *receive(struct receiving *v, struct transfer_input *in)
{
        for (unsigned total = 0;; total++) {
                struct s3_transfer t;
                bool end;
                TRY(read_head(in, &v->arena, &t, &end));
                if (end)
                        break;
                if (total == S3_TRANSFER_ENTRIES_MAX)
                        return err_new(ERR_TOO_LARGE, "a request has at most %u entries", S3_TRANSFER_ENTRIES_MAX);
                if (v->read_only && t.op != TRANSFER_LIST && t.op != TRANSFER_NAMES)
                        return err_new(ERR_ACCESS, "a read-only request can only list");
                bool large = s3_transfer_data_size(&t) > SMALL_MAX;
                if (!large)
                        TRY(collect(v, &t, in));
                if (!large && v->arena.used < COLLECTED_MAX)
                        continue;
                run_collected(v);
                if (large)
                        TRY(stream(v, &t, in));
                arena_reset(&v->arena);
        }
        run_collected(v);
        return buf_err(v->results);
}

struct err *flow_transfer(struct node *n, const struct bucket *b, enum transfer_sender by,
                          source_fn *read, void *arg, struct buf *ret)
{
        struct transfer_input in = { .read = read, .arg = arg };
        AUTO_FREE struct receiving *v = calloc(1, sizeof(*v));
        if (v == NULL)
                return err_static(ERR_NO_MEMORY);
        v->node = n;
        v->bucket = b;
        v->read_only = by == SENDER_READER;
        v->cause = flow_cause_via(by == SENDER_SOURCE ? VIA_REPLICATION : VIA_PLAIN);
        v->results = ret;
        arena_init(&v->arena, 64 * 1024, 8 * COLLECTED_MAX);
        struct err *e = receive(v, &in);
        arena_fini(&v->arena);
        return e;
}

/* ---- the owner's side of forward() ---- */

static struct err *read_request(void *rq, void *p, size_t n, size_t *ret_n)
{
        return http_req_read(rq, p, n, ret_n);
}

static struct err *do_transfer(struct rpc_req *rq)
{
        AUTO_SNAPSHOT const struct snapshot *s = NULL;
        AUTO_BUF struct buf out = BUF_INIT;
        struct transfer_input in = { .read = read_request, .arg = rq->http };
        const struct bucket *b;
        struct s3_transfer t;
        struct transfer_args q;
        bool end;
        TRY(RPC_READ(rq, &transfer_spec, &q));
        TRY(flow__peer_bucket(rq->ctx, q.bid, &s, &b));
        TRY(read_head(&in, rq->http->arena, &t, &end));
        if (end || t.op == TRANSFER_NAMES)
                return err_new(ERR_MALFORMED, "expected an entry about one object");
        TRY(object_stored_name_check(t.name));
        CAUSE_SCOPE(flow_cause_via(q.by_source ? VIA_REPLICATION : VIA_PLAIN));
        TRY(flow__transfer_here(rq->ctx, b, &t, &in, &out));
        return rpc_reply_bytes(rq, out.n > 0 ? buf_str(&out) : STR(""));
}

const struct rpc_route flow__transfer_routes[] = {
        { RPC_ROUTE(transfer_spec), .cls = POOL_BACKEND, .handle = do_transfer },
        { .method = NULL },
};
