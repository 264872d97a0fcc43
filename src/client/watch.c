/* client/watch.c: see watch.h. */
#include "client/watch.h"

#include "base/hash.h"
#include "os/clock.h"

#define CHECK_EVERY_NS (500 * NS_PER_MS)
#define PROBE_NS (500 * NS_PER_MS)
#define HEDGE_AFTER_NS (100 * NS_PER_MS)
#define HEDGE_PROBE_NS (200 * NS_PER_MS)
#define BATCH_PROBE_NS                                                                             \
        NS_PER_SEC /* batches keep a target busy, and relaying them makes that worse */
#define SILENT_NS (3 * NS_PER_SEC) /* longer than a failover */
#define MAP_NS (2 * NS_PER_SEC)
#define CHAIN_MAX 256u

/* One target. It lives as long as the handle, and is immutable except for its atomics. */
struct watch {
        struct watch *next;
        struct orlop *h;
        struct http_endpoint at;
        _Atomic int64_t check_ns, dead_until_ns, probe_ns, silent_until_ns, heard_ns;
        char host[];
};

/* Null: the target is not watched. */
static struct watch *watch_of(struct orlop *h, const struct http_endpoint *at)
{
        struct watch **chain =
                &h->watches[hash_xxh64(at->host.p, at->host.n, at->port) % ARRAY_LEN(h->watches)];
        unsigned length = 0;
        LOCK_SCOPE(&h->lock);
        for (struct watch *w = *chain; w; w = w->next, length++)
                if (w->at.port == at->port && str_eq(w->at.host, at->host))
                        return w;
        struct watch *w = length < CHAIN_MAX ? calloc(1, sizeof(*w) + at->host.n) : NULL;
        if (!w)
                return NULL;
        memcpy(w->host, at->host.p, at->host.n);
        w->at = (struct http_endpoint){ .tls = at->tls,
                                        .host = { w->host, at->host.n },
                                        .port = at->port };
        w->h = h;
        w->next = *chain;
        *chain = w;
        return w;
}

static bool has_left_map(const struct watch *w)
{
        AUTO_BUF struct buf target = BUF_INIT;
        AUTO_REPLY struct http_reply *r = NULL;
        const struct http_endpoint *at = &client__endpoint(w->h->endpoints)->at;
        buf_adds(&target, at->base);
        buf_printf(&target, "/v1/health?orlop-port=%u&orlop-host=", w->at.port);
        buf_add_percent(&target, w->at.host, false);
        const struct http_client_request rq = { .method = "GET",
                                                .endpoint = *at,
                                                .target = buf_str(&target),
                                                .total_timeout_ns = MAP_NS };
        AUTO_ERR struct err *e =
                target.bad ? buf_err(&target) : http_client_send(w->h->http, &rq, &r);
        return !e && str_eq(http_reply_header(r, STR("Orlop-In-Map")), STR("false"));
}

/* The map also lacks the addresses that a reverse proxy puts into redirects. */
static bool responds(const struct watch *w, int64_t within_ns)
{
        AUTO_REPLY struct http_reply *r = NULL;
        const struct http_client_request rq = { .method = "GET",
                                                .endpoint = w->at,
                                                .target = STR("/v1/health"),
                                                .total_timeout_ns = within_ns };
        AUTO_ERR struct err *e = http_client_send(w->h->http, &rq, &r);
        return !e;
}

static bool check(const struct watch *w)
{
        client__nested = true;
        bool dead = has_left_map(w) && !responds(w, PROBE_NS);
        client__nested = false;
        return dead;
}

/* One thread checks for all that wait. */
static bool is_dead(struct watch *w)
{
        int64_t now = clock_mono_ns(), due = w->check_ns;
        if (now >= w->dead_until_ns && now >= due &&
            atomic_compare_exchange_strong(&w->check_ns, &due, now + CHECK_EVERY_NS) && check(w))
                w->dead_until_ns = clock_mono_ns() + CHECK_EVERY_NS;
        if (now >= w->dead_until_ns)
                return false;
        w->h->target_lost_ns = clock_mono_ns();
        return true;
}

static bool read_times_out(void *watch, int64_t waited_ns)
{
        return waited_ns > NS_PER_SEC && is_dead(watch);
}

static bool repeatable_times_out(void *watch, int64_t waited_ns)
{
        return waited_ns > 5 * NS_PER_SEC && is_dead(watch);
}

/* A node that stops has 15 seconds to finish its requests. */
static bool other_times_out(void *watch, int64_t waited_ns)
{
        return waited_ns > 20 * NS_PER_SEC && is_dead(watch);
}

void client__watch(struct orlop *h, enum watch_kind kind, struct http_client_request *rq)
{
        rq->times_out_arg = watch_of(h, &rq->endpoint);
        if (rq->times_out_arg)
                rq->times_out = kind == WATCH_READ         ? read_times_out
                                : kind == WATCH_REPEATABLE ? repeatable_times_out
                                                           : other_times_out;
}

/* One thread probes for all that wait. A slow network makes redirects slow too, and a probe may need a new connection.
 * Any other response during the probe counts as its answer. */
static bool is_silent(struct watch *w, bool is_batch)
{
        int64_t now = clock_mono_ns(), due = w->probe_ns;
        int64_t patience = MAX(is_batch ? BATCH_PROBE_NS : HEDGE_PROBE_NS, 8 * w->h->redirect_ns);
        if (now >= w->silent_until_ns && now >= due &&
            atomic_compare_exchange_strong(&w->probe_ns, &due, now + patience)) {
                client__nested = true;
                if (!responds(w, patience) && w->heard_ns < now)
                        w->silent_until_ns = clock_mono_ns() + SILENT_NS;
                client__nested = false;
        }
        return now < w->silent_until_ns;
}

static bool hedge_gives_up(void *hedge, int64_t waited_ns)
{
        const struct hedge *x = hedge;
        *x->ret_silent = waited_ns >= HEDGE_AFTER_NS && is_silent(x->watch, x->is_batch);
        return *x->ret_silent;
}

void client__hedge(struct http_client_request *rq, struct hedge *x, bool is_batch, bool *ret_silent)
{
        *x = (struct hedge){ rq->times_out_arg, is_batch, ret_silent };
        if (!x->watch)
                return;
        *ret_silent = clock_mono_ns() < x->watch->silent_until_ns;
        rq->gives_up = hedge_gives_up;
        rq->gives_up_arg = x;
}

void client__heard(const struct http_client_request *rq)
{
        struct watch *w = rq->times_out_arg;
        if (!w)
                return;
        w->heard_ns = clock_mono_ns();
        w->silent_until_ns = 0;
}

bool client__is_dead(struct orlop *h, const struct http_endpoint *target)
{
        const struct watch *w = watch_of(h, target);
        return w && (clock_mono_ns() < w->dead_until_ns || check(w));
}

void client__watches_free(struct orlop *h)
{
        for (size_t i = 0; i < ARRAY_LEN(h->watches); i++) {
                for (struct watch *w = h->watches[i], *next; w; w = next) {
                        next = w->next;
                        free(w);
                }
        }
}
