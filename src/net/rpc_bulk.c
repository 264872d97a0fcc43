/* net/rpc_bulk.c: see rpc_bulk.h. The sending side.
 *
 * A round is the calls that operations have made for one path. Its first operation sends it when no operation is
 * running any more, and the previous round of that path has ended. Rounds of different paths do not wait for each
 * other, because one may need a lock that an operation of the other holds.
 *
 * An operation may block without saying so, and a helper may never come. So no round waits longer than GATHER_NS.
 * If a shared request fails, each of its calls gets that error. */
#include "net/rpc_bulk.h"

#include <stdatomic.h>

#include "net/rpc_bulk_wire.h"
#include "os/clock.h"
#include "os/helpers.h"
#include "os/thread.h"

#define GATHER_NS (250 * NS_PER_MS)
#define PER_CALL_NS                                                                                \
        (30 * NS_PER_MS) /* added to the timeout: the peer may need a seek for each call */
#define DEFAULT_WAIT_NS (30 * NS_PER_SEC)
#define COPIED_MAX ((size_t)16 << 10) /* longer data is not copied into its bundle */

struct bulk {
        struct rpc_client *client;
        rpc_bulk_fn *fn;
        void *arg;
        unsigned count;
        atomic_uint next;
        struct mutex lock;  /* guards the rest */
        struct cond idle;   /* a round may be ready */
        struct cond ended;  /* a round has ended */
        unsigned expected;  /* threads that have not begun */
        unsigned running;   /* threads that are neither in a round nor suspended */
        struct list rounds; /* oldest first */
};

/* One operation's part of a round, on its stack. */
struct share {
        struct rpc_fan *calls;
        const struct rpc_bulk_insert *inserts; /* may be null */
        size_t n;
        int64_t wait_ns;
        void *item; /* of rpc_bulk_join(), which has no calls */
        bool done;
};

/* On the stack of its first operation. Guarded by the lock until it is sent. */
struct round {
        struct list link;
        struct str path;
        bool sent;
        unsigned n;
        struct share *shares[RPC_BULK_MAX];
};

/* The calls of a round for one peer. */
struct bundle {
        struct buf body;
        int64_t wait_ns;
        unsigned n, ninserts;
        struct rpc_fan *calls[RPC_BULK_MAX];
        struct rpc_bulk_insert inserts[RPC_BULK_MAX]; /* into `body`, in order */
        size_t inserted;                              /* bytes of all */
        struct cursor {
                size_t at, in_insert;
                unsigned insert;
        } sent;
};

static _Thread_local struct bulk *current;
static _Atomic uint64_t calls_sent, rounds_sent;

/* ---- sending a round ---- */

static bool is_same_peer(const struct rpc_peer *a, const struct rpc_peer *b)
{
        return a->port == b->port && strcmp(a->id, b->id) == 0 && strcmp(a->host, b->host) == 0;
}

static void add_body(struct bundle *to, struct str body, struct rpc_bulk_insert insert)
{
        if (insert.data.n == 0) { /* a large body is an insert into an empty one */
                insert = (struct rpc_bulk_insert){ .data = body };
                body = STR("");
        }
        buf_add_varint(&to->body, body.n + insert.data.n);
        buf_add(&to->body, body.p, insert.at);
        if (insert.data.n > COPIED_MAX) {
                to->inserts[to->ninserts++] = (struct rpc_bulk_insert){ to->body.n, insert.data };
                to->inserted += insert.data.n;
        } else {
                buf_adds(&to->body, insert.data);
        }
        buf_adds(&to->body, str_skip(body, insert.at));
}

static struct err *read_bundle(void *bundle, void *p, size_t n, size_t *ret_n)
{
        struct bundle *b = bundle;
        struct cursor *c = &b->sent;
        for (*ret_n = 0; *ret_n < n && (c->at < b->body.n || c->insert < b->ninserts);) {
                const struct rpc_bulk_insert *next =
                        c->insert < b->ninserts ? &b->inserts[c->insert] : NULL;
                bool is_inside = next != NULL && next->at == c->at;
                struct str rest =
                        is_inside ? str_skip(next->data, c->in_insert)
                                  : (struct str){ b->body.p + c->at,
                                                  (next != NULL ? next->at : b->body.n) - c->at };
                size_t taken = MIN(rest.n, n - *ret_n);
                memcpy((char *)p + *ret_n, rest.p, taken);
                *ret_n += taken;
                *(is_inside ? &c->in_insert : &c->at) += taken;
                if (is_inside && taken == rest.n)
                        *c = (struct cursor){ .at = c->at, .insert = c->insert + 1 };
        }
        return NULL;
}

static struct err *rewind_bundle(void *bundle)
{
        ((struct bundle *)bundle)->sent = (struct cursor){};
        return NULL;
}

static struct err *add_call(struct buf *bundles, const struct share *s, size_t i)
{
        struct rpc_fan *call = &s->calls[i];
        size_t at = 0;
        while (at < bundles->n &&
               !is_same_peer(&((struct bundle *)(void *)(bundles->p + at))->calls[0]->peer,
                             &call->peer))
                at += sizeof(struct bundle);
        if (at == bundles->n)
                buf_add(bundles, &(struct bundle){ .n = 0 }, sizeof(struct bundle));
        TRY(buf_err(bundles));
        struct bundle *to = (void *)(bundles->p + at);
        struct str query = call->rq.target;
        (void)str_cut(&query, '?');
        ASSERT(to->n < RPC_BULK_MAX);
        to->calls[to->n++] = call;
        to->wait_ns = MAX(to->wait_ns, s->wait_ns);
        buf_add_lstr(&to->body, query);
        add_body(to, call->rq.body,
                 s->inserts != NULL ? s->inserts[i] : (struct rpc_bulk_insert){});
        return buf_err(&to->body);
}

static void hand_out(struct rpc_client *c, const struct bundle *to, struct rpc_fan *shared)
{
        struct rpc_bulk_item results[RPC_BULK_MAX];
        unsigned n = 0;
        char text[512];
        AUTO_ERR struct err *e =
                shared->err != NULL ? shared->err
                                    : rpc_bulk_decode(buf_str(&shared->body), to->n, results, &n);
        if (e == NULL && n != to->n)
                e = err_new(ERR_MALFORMED, "%s has responded to %u of %u calls", shared->peer.id, n,
                            to->n);
        for (unsigned i = 0; i < to->n; i++) {
                struct rpc_fan *call = to->calls[i];
                if (e != NULL) {
                        call->err = err_new(e->code, "%s", err_text(e, text, sizeof(text)));
                } else if (str_eq(results[i].head, STR(RPC_BULK_ALONE))) {
                        call->err = rpc_call_with(c, &call->peer, &call->rq, &call->body);
                } else if ((call->err = rpc_bulk_error(&results[i], call->peer.id)) == NULL) {
                        buf_adds(&call->body, results[i].body);
                        call->err = buf_err(&call->body);
                }
        }
        buf_fini(&shared->body);
}

/* NO_MEMORY: nothing was sent. */
static struct err *send_bundles(struct rpc_client *c, const struct round *r, struct buf *bundles)
{
        AUTO_BUF struct buf target = BUF_INIT;
        for (unsigned i = 0; i < r->n; i++)
                for (size_t k = 0; k < r->shares[i]->n; k++)
                        TRY(add_call(bundles, r->shares[i], k));
        struct bundle *to = (void *)bundles->p;
        size_t peers = bundles->n / sizeof(*to);
        ASSERT(peers > 0);
        AUTO_FREE struct rpc_fan *shared = calloc(peers, sizeof(*shared));
        buf_printf(&target, STR_FMT "-many", STR_ARG(r->path));
        if (shared == NULL || target.bad)
                return err_static(ERR_NO_MEMORY);
        for (size_t i = 0; i < peers; i++) {
                size_t length = to[i].body.n + to[i].inserted;
                size_t work = MIN(MAX(length / RPC_BULK_ITEM_MAX, to[i].n), RPC_BULK_MAX);
                int64_t wait_ns = to[i].wait_ns + (int64_t)work * PER_CALL_NS;
                shared[i].peer = to[i].calls[0]->peer;
                shared[i].rq = (struct rpc_request){ .method = "PUT",
                                                     .target = buf_str(&target),
                                                     .body = buf_str(&to[i].body),
                                                     .idle_timeout_ns = wait_ns,
                                                     .max = RPC_BULK_BYTES(to[i].n) };
                if (to[i].ninserts > 0) {
                        shared[i].rq.body = STR_NONE;
                        shared[i].rq.body_read = read_bundle;
                        shared[i].rq.body_rewind = rewind_bundle;
                        shared[i].rq.body_arg = &to[i];
                        shared[i].rq.body_length = (int64_t)length;
                }
                atomic_fetch_add(&calls_sent, to[i].n);
        }
        atomic_fetch_add(&rounds_sent, 1);
        rpc_fanout(c, shared, peers, 0);
        for (size_t i = 0; i < peers; i++)
                hand_out(c, &to[i], &shared[i]);
        return NULL;
}

static void send_round(struct rpc_client *c, const struct round *r)
{
        AUTO_BUF struct buf bundles = BUF_INIT;
        err_free(send_bundles(c, r,
                              &bundles)); /* each call has NO_MEMORY until it gets its result */
        for (size_t at = 0; at < bundles.n; at += sizeof(struct bundle))
                buf_fini(&((struct bundle *)(void *)(bundles.p + at))->body);
}

static void prepare_results(struct rpc_fan *calls, size_t n, struct str path)
{
        for (size_t i = 0; i < n; i++) {
                ASSERT(!calls[i].stream && calls[i].rq.head.n == 0 &&
                       calls[i].rq.body_read == NULL && str_starts(calls[i].rq.target, path));
                calls[i].err = err_static(ERR_NO_MEMORY);
                calls[i].body = (struct buf)BUF_INIT;
        }
}

void rpc_bulk_send(struct rpc_client *c, struct rpc_fan *calls,
                   const struct rpc_bulk_insert *inserts, size_t n, int64_t wait_ns)
{
        if (n == 0)
                return;
        struct str target = calls[0].rq.target;
        struct share s = { .calls = calls, .inserts = inserts, .n = n, .wait_ns = wait_ns };
        const struct round r = { .path = str_cut(&target, '?'), .n = 1, .shares = { &s } };
        prepare_results(calls, n, r.path);
        send_round(c, &r);
}

/* ---- gathering a round ---- */

static void stop_running_locked(struct bulk *b)
{
        ASSERT(b->running > 0);
        if (--b->running == 0 && (b->expected == 0 || atomic_load(&b->next) >= b->count))
                cond_broadcast(&b->idle);
}

static struct round *find_round_locked(struct bulk *b, struct str path, bool sent)
{
        LIST_FOREACH (at, &b->rounds) {
                struct round *r = LIST_ENTRY(at, struct round, link);
                if (r->sent == sent && str_eq(r->path, path))
                        return r;
        }
        return NULL;
}

static bool is_ready_locked(struct bulk *b, const struct round *r)
{
        return b->running == 0 && (b->expected == 0 || atomic_load(&b->next) >= b->count) &&
               find_round_locked(b, r->path, true) == NULL;
}

/* True: the caller must send `own`. False: another operation has sent the share. */
static bool gather(struct bulk *b, struct share *s, struct round *own)
{
        LOCK_SCOPE(&b->lock);
        struct round *open = find_round_locked(b, own->path, false), *r = open != NULL ? open : own;
        ASSERT(r->n < RPC_BULK_MAX);
        r->shares[r->n++] = s;
        stop_running_locked(b);
        if (open != NULL) {
                while (!s->done)
                        cond_wait(&b->ended, &b->lock);
                return false;
        }
        list_append(&b->rounds, &own->link);
        int64_t deadline = clock_mono_ns() + GATHER_NS;
        while (!is_ready_locked(b, own))
                if (!cond_wait_until(&b->idle, &b->lock, deadline))
                        break;
        b->expected = 0;
        own->sent = true;
        return true;
}

/* The operations count as running before they wake up, so that the next round waits for all of them. */
static void end_round(struct bulk *b, struct round *r)
{
        mutex_lock(&b->lock);
        list_remove(&r->link);
        for (unsigned i = 0; i < r->n; i++)
                r->shares[i]->done = true;
        b->running += r->n;
        mutex_unlock(&b->lock);
        cond_broadcast(&b->ended);
}

void rpc_bulk_suspend(void)
{
        if (current == NULL)
                return;
        LOCK_SCOPE(&current->lock);
        stop_running_locked(current);
}

void rpc_bulk_resume(void)
{
        if (current == NULL)
                return;
        LOCK_SCOPE(&current->lock);
        current->running++;
}

static bool are_small(const struct rpc_fan *calls, size_t n, size_t file_bytes)
{
        for (size_t i = 0; i < n; i++)
                if (calls[i].rq.target.n + calls[i].rq.body.n > RPC_BULK_ITEM_MAX + file_bytes)
                        return false;
        return true;
}

static void fanout(struct rpc_client *c, struct rpc_fan *calls, size_t n, int64_t deadline_ns,
                   size_t file_bytes)
{
        struct bulk *b = current;
        if (b == NULL || n == 0 || !are_small(calls, n, file_bytes)) {
                rpc_fanout(c, calls, n, deadline_ns);
                return;
        }
        ASSERT(c == b->client);
        struct str target = calls[0].rq.target;
        struct round own = { .path = str_cut(&target, '?') };
        struct share s = { .calls = calls, .n = n, .wait_ns = calls[0].rq.idle_timeout_ns };
        if (s.wait_ns == 0)
                s.wait_ns = deadline_ns != 0 ? deadline_ns - clock_mono_ns() : DEFAULT_WAIT_NS;
        prepare_results(calls, n, own.path);
        if (!gather(b, &s, &own))
                return;
        send_round(c, &own);
        end_round(b, &own);
}

void rpc_bulk_fanout(struct rpc_client *c, struct rpc_fan *calls, size_t n, int64_t deadline_ns)
{
        fanout(c, calls, n, deadline_ns, 0);
}

void rpc_bulk_fanout_file(struct rpc_client *c, struct rpc_fan *calls, size_t n, size_t file_bytes)
{
        fanout(c, calls, n, 0, file_bytes);
}

void rpc_bulk_join(const char *name, rpc_bulk_joint_fn *fn, void *item)
{
        struct bulk *b = current;
        struct round own = { .path = str_of(name) };
        struct share s = { .item = item };
        void *items[RPC_BULK_MAX];
        if (b == NULL) {
                fn(&item, 1);
                return;
        }
        if (!gather(b, &s, &own))
                return;
        for (unsigned i = 0; i < own.n; i++)
                items[i] = own.shares[i]->item;
        fn(items, own.n);
        end_round(b, &own);
}

bool rpc_bulk_is_sharing(void)
{
        return current != NULL;
}

struct err *rpc_bulk_call(struct rpc_client *c, const struct rpc_peer *peer,
                          const struct rpc_request *rq, struct buf *b)
{
        if (current == NULL)
                return rpc_call_with(c, peer, rq, b);
        struct rpc_fan call = { .peer = *peer, .rq = *rq };
        rpc_bulk_fanout(c, &call, 1, rq->deadline_ns);
        buf_adds(b, buf_str(&call.body));
        buf_fini(&call.body);
        return err_first(call.err, buf_err(b));
}

/* ---- the operations ---- */

static void work(void *arg)
{
        struct bulk *b = arg, *outer = current;
        mutex_lock(&b->lock);
        b->expected -= b->expected > 0;
        b->running++;
        mutex_unlock(&b->lock);
        current = b->client != NULL ? b : NULL;
        for (unsigned i; (i = atomic_fetch_add(&b->next, 1)) < b->count;)
                b->fn(b->arg, i);
        current = outer;
        LOCK_SCOPE(&b->lock);
        stop_running_locked(b);
}

void rpc_bulk_run(const struct rpc_bulk_options *o, unsigned count, rpc_bulk_fn *fn, void *arg)
{
        ASSERT(o->helpers < RPC_BULK_MAX);
        unsigned helpers = o->pool != NULL && count > 0 ? MIN(o->helpers, count - 1) : 0;
        struct bulk b = { .client = helpers > 0 ? o->client : NULL,
                          .fn = fn,
                          .arg = arg,
                          .count = count,
                          .expected = helpers + 1 };
        mutex_init(&b.lock, "rpc.bulk", RANK_NET);
        cond_init(&b.idle);
        cond_init(&b.ended);
        list_init(&b.rounds);
        struct helpers *h = helpers_start(o->pool, o->cls, helpers, work, &b);
        work(&b);
        helpers_join(h);
        ASSERT(b.running == 0 && list_empty(&b.rounds));
        cond_fini(&b.ended);
        cond_fini(&b.idle);
        mutex_fini(&b.lock);
}

struct rpc_bulk_stats rpc_bulk_stats(void)
{
        return (struct rpc_bulk_stats){ atomic_load(&calls_sent), atomic_load(&rounds_sent) };
}
