/* net/rpc_client.c: calls to other nodes: one at a time, or many at once.
 *
 * Happy path: a kept connection of the HTTP client, whose certificate names the peer that is meant; an answer of 2xx is
 * the caller's, everything else the peer's error. rpc_fanout shares the calls out among helpers (workers, or threads of
 * its own) and the calling thread, which works along: so it ends even if no helper ever comes, only later.
 *
 * Failure: what the peer said is told apart from what happened on the way (ret_answered), since after the latter nobody
 * knows whether the call was carried out. */
#include "net/rpc.h"

#include <stdatomic.h>
#include <stdio.h>
#include <sys/resource.h>

#include "net/http_client_priv.h"
#include "net/http_many.h"
#include "net/rpc_priv.h"
#include "os/clock.h"
#include "os/pool_groups.h"
#include "os/stop.h"
#include "os/thread.h"
#include "os/tls.h"
#include "os/trace.h"

#define FAN_MAX 64u
#define FAN_TURNS_MAX 32 /* a fan-out takes at most so many times the time of one call */
#define IDLE_PER_PEER 2u
#define IDLE_FILES_SHARE 64u /* a cluster port accepts four times as many (server.c), so idle connections cannot fill it */

struct rpc_client {
        struct pool *pool;
        void (*locate)(void *arg, struct rpc_peer *peer);
        void *locate_arg;
        bool tls;
        unsigned n;
        struct http_client *http[]; /* one for each group of workers, with its own connections and lock */
};

static struct http_client *http_of(const struct rpc_client *c)
{
        return c->http[c->n > 1 ? pool_my_group(c->pool) : 0];
}

struct err *rpc_client_new(const struct rpc_client_options *o, struct rpc_client **ret)
{
        struct rpc_client *c = calloc(1, sizeof(*c) + pool_groups(o->pool) * sizeof(c->http[0]));
        if (!c)
                return err_static(ERR_NO_MEMORY);
        c->pool = o->pool;
        c->tls = o->tls != NULL;
        c->locate = o->locate;
        c->locate_arg = o->locate_arg;
        struct http_client_options ho = {
                .connect_timeout_ns = o->connect_timeout_ns ? o->connect_timeout_ns : NS_PER_SEC,
                .busy_timeout_ns = 5 * NS_PER_SEC,
                .idle_timeout_ns = o->idle_timeout_ns ? o->idle_timeout_ns : 30 * NS_PER_SEC,
                .max_idle = o->max_idle ? o->max_idle : 256,
                .urgent = o->urgent,
                .tls = o->tls,
        };
        for (; c->n < pool_groups(o->pool); c->n++) {
                struct err *e = http_client_new(&ho, &c->http[c->n]);
                if (e) {
                        rpc_client_free(c);
                        return e;
                }
        }
        *ret = c;
        return NULL;
}

void rpc_client_expect(struct rpc_client *c, unsigned peers)
{
        struct rlimit files = { 1024, 1024 };
        (void)getrlimit(RLIMIT_NOFILE, &files);
        unsigned idle = (unsigned)MIN((rlim_t)peers * IDLE_PER_PEER, files.rlim_cur / IDLE_FILES_SHARE / c->n);
        for (unsigned i = 0; i < c->n; i++)
                http_client_keep(c->http[i], idle);
}

void rpc_client_cut(struct rpc_client *c, const char *id)
{
        for (unsigned i = 0; i < c->n; i++)
                http_client_cut(c->http[i], id);
}

void rpc_client_free(struct rpc_client *c)
{
        if (!c)
                return;
        for (unsigned i = 0; i < c->n; i++)
                http_client_free(c->http[i]);
        free(c);
}

/* One call. */

/* "node-a", or where it is when nobody in particular is meant. */
static const char *peer_text(const struct rpc_peer *peer, char buf[static 300])
{
        if (peer->id[0])
                return peer->id;
        (void)snprintf(buf, 300, "%s:%u", peer->host, peer->port);
        return buf;
}

/* *at: where the peer is; *ret refers to it. */
static struct err *http_request(const struct rpc_client *c, const struct rpc_peer *peer, const struct rpc_request *rq,
                                struct rpc_peer *at, struct http_client_request *ret)
{
        int64_t left = rq->deadline_ns ? rq->deadline_ns - clock_mono_ns() : 0;
        if (rq->deadline_ns && left <= 0)
                return err_static(ERR_TIMEOUT);
        *at = *peer;
        if (c->locate)
                c->locate(c->locate_arg, at);
        *ret = (struct http_client_request){
                .method = rq->method,
                .endpoint = { .tls = c->tls, .host = str_of(at->host), .port = at->port },
                .target = rq->target,
                .head = rq->head,
                .body = rq->body,
                .body_read = rq->body_read,
                .body_rewind = rq->body_rewind,
                .body_arg = rq->body_arg,
                .body_length = rq->body_length,
                .expect_continue = rq->expect_continue,
                .needs_continue = rq->needs_continue,
                .ask_after_idle_ns = rq->ask_after_idle_ns,
                .replay_any = rq->replay_any,
                .at_most_once = rq->at_most_once,
                .clear = rq->contents && tls_network_trusted(),
                .total_timeout_ns = left,
                .idle_timeout_ns = rq->idle_timeout_ns,
                .gives_up = rq->gives_up,
                .gives_up_arg = rq->gives_up_arg,
                .peer_id = c->tls && at->id[0] ? at->id : NULL,
        };
        return NULL;
}

/* In some networks the name of a node goes with it: not to know one is as good as no answer. */
static struct err *not_reached(struct err *e, const struct rpc_peer *peer)
{
        char text[300];
        return err_code(e) == ERR_INVALID ? err_recode(e, ERR_IO, "%s", peer_text(peer, text)) : err_wrap(e, "%s", peer_text(peer, text));
}

/* The peer said no: its error. Ends r. */
static struct err *peer_error(struct http_reply *r, const char *peer, const struct rpc_request *rq)
{
        AUTO_BUF struct buf b = BUF_INIT;
        int status = http_reply_status(r);
        struct err *e = http_reply_read_all(r, RPC_ERROR_MAX, &b);
        if (rq->ret_answered)
                *rq->ret_answered = !e;
        if (e)
                e = err_wrap(e, "%s", peer);
        else if (rq->method && strcmp(rq->method, "HEAD") == 0)
                e = rpc__error_of_head(http_reply_header(r, STR(RPC_ERROR_HEADER)), status, peer);
        else
                e = rpc__error_read(buf_str(&b), status, peer, rq->ret_extra);
        http_reply_close(r);
        return e;
}

struct err *rpc_start(struct rpc_client *c, const struct rpc_peer *peer, const struct rpc_request *rq,
                      struct http_reply **ret)
{
        struct http_client_request hr;
        struct rpc_peer at;
        char text[300];
        ASSERT_MAY_BLOCK();
        TRY_WRAP(http_request(c, peer, rq, &at, &hr), "%s", peer_text(peer, text));
        struct err *e = http_client_start(http_of(c), &hr, ret);
        return e ? not_reached(e, peer) : NULL;
}

/* Without `started`, it sends the request too. */
static struct err *get_head(struct rpc_client *c, const struct rpc_peer *peer, const struct rpc_request *rq,
                            struct http_reply *started, struct http_reply **ret)
{
        struct http_client_request hr;
        struct rpc_peer at;
        struct http_reply *r;
        char text[300];
        ASSERT_MAY_BLOCK();
        if (rq->ret_answered)
                *rq->ret_answered = false;
        struct err *e = http_request(c, peer, rq, &at, &hr);
        if (e) {
                http_reply_close(started);
                return err_wrap(e, "%s", peer_text(peer, text));
        }
        e = started ? http_client_await(&hr, started, &r) : http_client_send(http_of(c), &hr, &r);
        if (e)
                return not_reached(e, peer);
        int status = http_reply_status(r);
        if (status < 200 || status > 299)
                return peer_error(r, peer_text(peer, text), rq);
        *ret = r;
        return NULL;
}

struct err *rpc_send(struct rpc_client *c, const struct rpc_peer *peer, const struct rpc_request *rq,
                     struct http_reply **ret)
{
        return get_head(c, peer, rq, NULL, ret);
}

struct err *rpc_await(struct rpc_client *c, const struct rpc_peer *peer, const struct rpc_request *rq,
                      struct http_reply *started, struct http_reply **ret)
{
        return get_head(c, peer, rq, started, ret);
}

struct err *rpc_call_with(struct rpc_client *c, const struct rpc_peer *peer, const struct rpc_request *rq,
                          struct buf *b)
{
        AUTO_REPLY struct http_reply *r = NULL;
        AUTO_BUF struct buf dropped = BUF_INIT;
        struct buf *to = b ? b : &dropped;
        size_t before = to->n;
        char text[300];
        TRY(rpc_send(c, peer, rq, &r));
        struct err *e = http_reply_read_all(r, rq->max ? rq->max : RPC_JSON_MAX, to);
        if (e)
                to->n = before;
        return e ? err_wrap(e, "%s", peer_text(peer, text)) : NULL;
}

struct err *rpc_begin(struct rpc_client *c, const struct rpc_peer *peer, const struct rpc_request *rq,
                      struct http_reply **ret)
{
        struct http_client_request hr;
        struct rpc_peer at;
        char text[300];
        ASSERT_MAY_BLOCK();
        TRY_WRAP(http_request(c, peer, rq, &at, &hr), "%s", peer_text(peer, text));
        if (rq->ret_answered)
                *rq->ret_answered = false;
        struct http_reply *reply;
        struct err *e = http_client_begin(http_of(c), &hr, &reply);
        if (e)
                return not_reached(e, peer);
        int status = http_reply_is_here(reply) ? http_reply_status(reply) : 200;
        if (status < 200 || status > 299)
                return peer_error(reply, peer_text(peer, text), rq); /* closes the reply */
        *ret = reply;
        return NULL;
}

struct err *rpc_answer(const struct rpc_peer *peer, struct http_reply *r, struct http_reply **ret)
{
        static const struct rpc_request nothing_more;
        char text[300];
        struct err *e = http_client_finish(r);
        int status = e ? 0 : http_reply_status(r);
        if (!e && (status < 200 || status > 299))
                return peer_error(r, peer_text(peer, text), &nothing_more);
        if (!e) {
                *ret = r;
                return NULL;
        }
        http_reply_close(r);
        return err_wrap(e, "%s", peer_text(peer, text));
}

struct err *rpc_finish(const struct rpc_peer *peer, struct http_reply *r, size_t max, struct buf *b)
{
        char text[300];
        TRY(rpc_answer(peer, r, &r));
        struct err *e = http_reply_read_all(r, max, b);
        http_reply_close(r);
        return e ? err_wrap(e, "%s", peer_text(peer, text)) : NULL;
}

struct err *rpc_call(struct rpc_client *c, const struct rpc_peer *peer, const char *method, const char *target,
                     struct str body, int64_t deadline_ns, size_t max, struct buf *b)
{
        struct rpc_request rq = {
                .method = method, .target = str_of(target), .body = body, .deadline_ns = deadline_ns, .max = max
        };
        return rpc_call_with(c, peer, &rq, b);
}

struct err *rpc_call_json(struct rpc_client *c, const struct rpc_peer *peer, const char *method, const char *target,
                          const json_t *in, int64_t deadline_ns, json_t **ret_out)
{
        AUTO_FREE char *text = in ? json_dumps(in, JSON_COMPACT | JSON_ENCODE_ANY) : NULL;
        AUTO_BUF struct buf b = BUF_INIT;
        struct rpc_request rq = {
                .method = method, .target = str_of(target), .body = str_of(text), .deadline_ns = deadline_ns
        };
        char name[300];
        if (in && !text)
                return err_new(ERR_INVALID, "the request is not JSON");
        if (in)
                rq.head = STR("Content-Type: application/json\r\n");
        TRY(rpc_call_with(c, peer, &rq, &b));
        if (!ret_out)
                return NULL;
        if (b.n) {
                TRY_WRAP(json_parse(buf_str(&b), RPC_JSON_MAX, ret_out), "%s", peer_text(peer, name));
                return NULL;
        }
        *ret_out = json_null();
        return NULL;
}

struct err *rpc_upgrade(struct rpc_client *c, const struct rpc_peer *peer, const char *target, const char *protocol,
                        int64_t deadline_ns, struct http_upgraded *ret)
{
        struct rpc_request rq = { .method = "GET", .target = str_of(target), .deadline_ns = deadline_ns };
        struct http_client_request hr;
        struct rpc_peer at;
        struct http_reply *refusal = NULL;
        struct http_upgraded up;
        char text[300];
        ASSERT_MAY_BLOCK();
        TRY_WRAP(http_request(c, peer, &rq, &at, &hr), "%s", peer_text(peer, text));
        struct err *e = http_client_upgrade(http_of(c), &hr, protocol, &up, &refusal);
        if (e)
                return not_reached(e, peer);
        if (refusal)
                return peer_error(refusal, peer_text(peer, text), &rq);
        *ret = up;
        return NULL;
}

/* Many at once. */

struct fan;
struct helper {
        struct pool_task task;
        struct thread *thread;
        struct fan *fan;
};

/* Shared by the caller and its helpers; a helper may come so late that the caller has left. */
struct fan {
        struct rpc_client *c;
        struct rpc_fan *calls; /* the caller's: not touched once `left` is 0 */
        size_t n;
        int64_t begun_ns, deadline_ns;
        struct trace_context trace; /* the caller's */
        const struct stop *stop;    /* likewise */
        atomic_size_t next;  /* the first call that nobody makes yet */
        atomic_uint refs;
        struct mutex lock;   /* with `done` */
        struct cond done;
        size_t left;         /* guarded by lock: calls that have not ended */
        struct helper helpers[FAN_MAX];
};

static void fan_unref(struct fan *f)
{
        if (atomic_fetch_sub(&f->refs, 1) != 1)
                return;
        cond_fini(&f->done);
        mutex_fini(&f->lock);
        free(f);
}

static void make_call(struct rpc_client *c, struct rpc_fan *call, int64_t deadline_ns)
{
        struct rpc_request rq = call->rq;
        if (call->stream) {
                call->err = rpc_send(c, &call->peer, &rq, &call->reply);
                return;
        }
        if (!rq.deadline_ns)
                rq.deadline_ns = deadline_ns;
        call->err = rpc_call_with(c, &call->peer, &rq, &call->body);
}

/* A call that has waited for a thread gets the same time as the first ones. Otherwise its peer would seem silent. */
static int64_t deadline_of_next(int64_t begun_ns, int64_t deadline_ns)
{
        int64_t length = deadline_ns - begun_ns, waited = clock_mono_ns() - begun_ns;
        if (length <= 0 || length > INT64_MAX / 2 / FAN_TURNS_MAX)
                return deadline_ns;
        return deadline_ns + MIN(waited, length * (FAN_TURNS_MAX - 1));
}

/* Makes calls until all are taken. */
static void work(struct fan *f)
{
        for (;;) {
                size_t i = atomic_fetch_add(&f->next, 1);
                if (i >= f->n)
                        return;
                make_call(f->c, &f->calls[i], deadline_of_next(f->begun_ns, f->deadline_ns));
                LOCK_SCOPE(&f->lock);
                if (--f->left == 0)
                        cond_broadcast(&f->done);
        }
}

static void help(struct helper *h)
{
        struct fan *f = h->fan;
        TRACE_SCOPE(f->trace);
        STOP_SCOPE(f->stop);
        work(f);
        fan_unref(f);
}

static void help_task(struct pool_task *t)
{
        help(CONTAINER_OF(t, struct helper, task));
}

static void help_thread(void *arg)
{
        help(arg);
}

static void start_helper(struct fan *f, struct helper *h)
{
        struct err *e = NULL;
        bool ok;
        h->fan = f;
        h->task.run = help_task;
        atomic_fetch_add(&f->refs, 1);
        if (f->c->pool) {
                ok = pool_submit(f->c->pool, POOL_BACKEND, &h->task);
        } else {
                e = thread_start(&h->thread, "rpc-fan", THREAD_OTHER, help_thread, h);
                ok = !e;
        }
        err_free(e); /* the others, and the caller, make its calls */
        if (!ok)
                atomic_fetch_sub(&f->refs, 1); /* not the last one: the caller has his */
}

void rpc_fanout(struct rpc_client *c, struct rpc_fan *calls, size_t n, int64_t deadline_ns)
{
        rpc_fanout_beside(c, calls, n, deadline_ns, NULL, NULL);
}

void rpc_fanout_beside(struct rpc_client *c, struct rpc_fan *calls, size_t n, int64_t deadline_ns, void (*own)(void *arg), void *arg)
{
        ASSERT_MAY_BLOCK();
        for (size_t i = 0; i < n; i++) {
                calls[i].err = NULL;
                calls[i].reply = NULL;
                calls[i].body = (struct buf)BUF_INIT;
        }
        struct fan *f = n > (own ? 0 : 1) ? calloc(1, sizeof(*f)) : NULL;
        if (!f) {
                if (own)
                        own(arg);
                for (size_t i = 0; i < n; i++)
                        make_call(c, &calls[i], deadline_ns);
                return;
        }
        f->c = c;
        f->calls = calls;
        f->n = f->left = n;
        f->begun_ns = clock_mono_ns();
        f->deadline_ns = deadline_ns;
        f->trace = trace_current();
        f->stop = stop_current();
        atomic_init(&f->refs, 1);
        mutex_init(&f->lock, "rpc.fan", RANK_NET);
        cond_init(&f->done);
        size_t helpers = MIN(n, FAN_MAX) - (own ? 0 : 1);
        for (size_t i = 0; i < helpers; i++)
                start_helper(f, &f->helpers[i]);
        if (own)
                own(arg);
        work(f);
        mutex_lock(&f->lock);
        while (f->left > 0)
                cond_wait(&f->done, &f->lock);
        mutex_unlock(&f->lock);
        for (size_t i = 0; i < helpers; i++)
                thread_join(f->helpers[i].thread);
        fan_unref(f);
}
