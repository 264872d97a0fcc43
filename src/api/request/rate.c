/* api/request/rate.c: limits of the rate of requests, by bucket and kind (GET and HEAD, PUT and
 * POST, DELETE).
 *
 * Each proxy allows its share; a request that it has sent on to a target was counted here. */
#include "api/request/rate.h"

#include "api/request/access.h"
#include "api/request/author.h"
#include "api/request/effects.h"
#include "api/request/lend.h"
#include "api/request/loop.h"
#include "api/request/request.h"
#include "flow/own/limits.h"
#include "os/clock.h"

static struct str kind_of(enum http_method m)
{
        return m == HTTP_GET || m == HTTP_HEAD ? STR("get") : m == HTTP_DELETE ? STR("delete") : STR("put");
}

static unsigned proxies(const struct snapshot *s)
{
        unsigned n = 0;

        for (unsigned i = 0; i < s->node_count; i++)
                n += !s->nodes[i].target;
        return MAX(n, 1u);
}

/* Whether the request has not been counted where it came in. */
static bool is_first(const struct api_req *r)
{
        return r->api->is_gateway || (r->snap->proxy != NULL && api_param(r, "pid").n == 0);
}

/* A read that has skipped its endpoint must go there to be counted. */
static struct err *refuse_shortcut(const struct api_req *r)
{
        return http_req_header(r->rq, STR("Orlop-Shortcut")).p == NULL
                       ? NULL
                       : err_new(ERR_RATE_LIMIT, "requests are limited, so this one must be sent to a proxy");
}

static bool take_request(struct api_req *r, const struct rate_share *s)
{
        const struct rate_share own = api__rate_own(r, s);
        LOCK_SCOPE(&r->api->rates->lock);
        return rate_take(&rates_slot_locked(r->api->rates, s->key)->tokens, own.per_s, own.burst, clock_mono_ns());
}

static struct err *check_frontend(struct api_req *r, const struct bucket *b)
{
        const struct rate_limit *l = &b->props.rate_limit.frontend;
        struct str kind = kind_of(r->rq->method);
        char text[192];

        if (!l->enabled || r->internal)
                return NULL;
        if (!is_first(r))
                return refuse_shortcut(r);
        double part = 1.0 / proxies(r->snap);
        const struct rate_share share = { .key = hash_xxh64(kind.p, kind.n, b->bid),
                                          .per_s = (double)rate_allowed(l, kind) * part * 1e9 / (double)l->interval_ns,
                                          .burst = MAX((double)l->burst_size * part, 1.0) };
        if (r->api->is_gateway)
                api__rate_borrow(r, &share);
        bool ok = take_request(r, &share);
        return ok ? NULL
                  : err_new(ERR_RATE_LIMIT, "%s: too many requests (" STR_FMT ")",
                            bck_text(&b->bck, text), STR_ARG(kind));
}

struct err *api__rate_check(struct api_req *r)
{
        return r->bucket->props.rate_limit.frontend.enabled ? check_frontend(r, r->bucket) : NULL;
}

/* ---- limits of buckets and users ---- */

#define TRAFFIC_SALT 7u /* requests and traffic of one limit have places of their own */

/* What may pass is what is left of a second's worth; the last answer may take more, and is paid for later. */
static bool has_traffic(struct api_req *r, const struct rate_share *s, double *ret_wait_s)
{
        const struct rate_share own = api__rate_own(r, s);
        LOCK_SCOPE(&r->api->rates->lock);
        struct rate_tokens *t = &rates_slot_locked(r->api->rates, s->key)->tokens;
        rate_refill(t, own.per_s, own.burst, clock_mono_ns());
        *ret_wait_s = MAX(-t->left, 0.0) / s->per_s;
        return t->left >= MIN(own.burst / 2, 1.0); /* a debt that was passed on leaves a rounding error */
}

/* Of one of the two; key: of bucket or user. */
static struct err *check(struct api_req *r, const struct flow_limit *l, uint64_t key, const char *whose, uint64_t *ret_charge)
{
        struct rates *rates = r->api->rates;
        double wait_s = 0;
        const char *what = NULL;
        if (l->requests != 0 && !is_first(r))
                TRY(refuse_shortcut(r));
        if (l->traffic != 0) {
                double per_s = (double)l->traffic / MAX(r->snap->target_count, 1u);
                *ret_charge = hash_mix(key + TRAFFIC_SALT) | 1;
                const struct rate_share share = { *ret_charge, per_s, per_s, .targets = true };
                api__rate_borrow(r, &share);
                if (!has_traffic(r, &share, &wait_s))
                        what = "bytes";
        }
        if (l->requests != 0 && what == NULL && is_first(r)) {
                double per_s = (double)l->requests / proxies(r->snap);
                const struct rate_share share = { key, per_s, MAX(per_s, 1.0), .targets = false };
                api__rate_borrow(r, &share);
                if (!take_request(r, &share))
                        what = "requests";
        }
        if (what == NULL)
                return NULL;
        atomic_fetch_add_explicit(&rates->refused, 1, memory_order_relaxed);
        r->retry_s = (unsigned)MIN(wait_s, 3600.0) + 1;
        return err_new(ERR_RATE_LIMIT, "%s: the limit of %s per second is exceeded", whose, what);
}

static bool is_limited(const struct api_req *r, const struct bucket *b)
{
        return !r->internal &&
               flow_is_limited(r->node, r->snap, b->bid, api__asker(r), LIMITED_RATE);
}

/* A refused request is not charged. */
static struct err *check_limits(struct api_req *r, const struct bucket *const *buckets, unsigned n)
{
        struct flow_limit bucket, user = { .requests = 0 };
        struct str who = api__asker(r);
        unsigned used = 0;
        char text[192];
        TRY(api__needs_worker());
        uint64_t *charge = arena_zalloc(r->arena, (n + 1) * sizeof(*charge));
        if (charge == NULL)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < n; i++) {
                TRY(flow_rates_of(r->node, buckets[i]->bid, who, &bucket, &user));
                TRY(check(r, &bucket, hash_mix(buckets[i]->bid), bck_text(&buckets[i]->bck, text),
                          &charge[used]));
                used += charge[used] != 0;
        }
        str_copy(text, sizeof(text), who);
        TRY(check(r, &user, hash_xxh64(who.p, who.n, 1), text, &charge[used]));
        r->rq->about.charge = charge;
        r->rq->about.ncharge = used + (charge[used] != 0);
        return NULL;
}

static struct err *check_effects(struct api_req *r)
{
        unsigned most = 1, n = 0;
        for (const struct effect_bucket *x = effects_buckets(r); x != NULL; x = x->next)
                most++;
        const struct bucket **buckets = arena_alloc(r->arena, most * sizeof(*buckets));
        if (buckets == NULL)
                return err_static(ERR_NO_MEMORY);
        bool limited = r->bucket != NULL && is_limited(r, r->bucket);
        if (r->bucket != NULL)
                buckets[n++] = r->bucket;
        for (const struct effect_bucket *x = effects_buckets(r); x != NULL; x = x->next) {
                const struct bucket *b = NULL;
                if (snapshot_bucket(r->snap, &x->bck) == NULL) /* the operation creates it, or fails */
                        continue;
                TRY(api_find_bucket(r, &x->bck, &b));
                TRY(api__bucket_allows(r, b, x->rights));
                if (r->bucket != NULL && b->bid == r->bucket->bid) /* by backend_bck */
                        continue;
                TRY(check_frontend(r, b));
                limited = limited || is_limited(r, b);
                buckets[n++] = b;
        }
        return limited ? check_limits(r, buckets, n) : NULL;
}

struct err *api__limit_check(struct api_req *r)
{
        if (r->rq->about.charge != NULL) /* it has been counted */
                return NULL;
        if (r->effects != NULL)
                return check_effects(r);
        return r->bucket != NULL && is_limited(r, r->bucket) ? check_limits(r, &r->bucket, 1) : NULL;
}
