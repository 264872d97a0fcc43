/* api/request/lend.c: see lend.h.
 *
 *   POST /node/rate {"of": KEY, "per_s": N, "burst": N, "wanted": N, "owed": N} → {"tokens": N}
 *
 * Who is asked gives at most half of what he has, and has it no more. Tokens of an answer that is lost are lost: that
 * errs on the limit's side, as does a node of an older version, which lends nothing. A gateway passes its debt on,
 * because it has no income from which to pay it. */
#include "api/request/lend.h"

#include "api/request/rates.h"
#include "api/state.h"
#include "os/clock.h"
#include "os/random.h"

#include <stdlib.h>

#define ASKED_MOST 16u
#define ANSWER_NS (100 * NS_PER_MS)
#define AGAIN_NS (30 * NS_PER_MS) /* after others had some, */
#define LATER_NS NS_PER_SEC       /* or next to nothing */

struct rate_share api__rate_own(const struct api_req *r, const struct rate_share *s)
{
        return r->api->is_gateway ? (struct rate_share){ s->key, 0, MAX(s->burst, 2.0), s->targets } : *s;
}

/* What is missing here, if it is time to ask; 0: nothing. Nobody else asks meanwhile. */
static double missing(struct rates *rates, const struct rate_share *s)
{
        int64_t now = clock_mono_ns();
        LOCK_SCOPE(&rates->lock);
        struct rate_slot *slot = rates_slot_locked(rates, s->key);
        rate_refill(&slot->tokens, s->per_s, s->burst, now);
        if (slot->tokens.left >= s->burst / 2 || now < slot->ask_ns)
                return 0;
        slot->ask_ns = now + LATER_NS;
        return s->burst - slot->tokens.left;
}

/* A gateway passes its debt on only with its next request. The limit that went unused until then pays for it. */
static void forgive(struct rates *rates, const struct rate_share *s)
{
        LOCK_SCOPE(&rates->lock);
        struct rate_tokens *t = &rates_slot_locked(rates, s->key)->tokens;
        if (t->left < 0)
                rate_refill(t, s->per_s, 0, clock_mono_ns());
}

/* Some others who are up, beginning anywhere. */
static unsigned choose(const struct snapshot *s, bool targets, struct rpc_fan *ret)
{
        unsigned n = 0, from = s->member_count > 0 ? (unsigned)(random_u64() % s->member_count) : 0;
        for (unsigned i = 0; i < s->member_count && n < ASKED_MOST; i++) {
                const struct cluster_member *m = &s->members[(from + i) % s->member_count];
                const char *role = targets ? m->target : m->proxy;
                if (m->up && m->port != 0 && role[0] != '\0' && strcmp(m->id, s->member_id) != 0)
                        ret[n++].peer = cluster_peer_of(m);
        }
        return n;
}

static double lent(const struct rpc_fan *call)
{
        AUTO_JSON json_t *doc = NULL;
        struct err *e = call->err == NULL ? json_parse(buf_str(&call->body), SIZE_MAX, &doc) : NULL;
        err_free(e);
        return MAX(json_number_value(json_object_get(doc, "tokens")), 0.0);
}

void api__rate_borrow(struct api_req *r, const struct rate_share *s)
{
        const struct rate_share own = api__rate_own(r, s);
        struct rates *rates = r->api->rates;
        struct rpc_client *rpc = cluster_rpc(r->node->cluster);
        struct rpc_fan calls[ASKED_MOST] = { 0 };
        char body[240];
        double wanted, got = 0;
        if (r->api->is_gateway)
                forgive(rates, s);
        if (rpc == NULL || (r->snap->member_count < 2 && !r->api->is_gateway) || (wanted = missing(rates, &own)) <= 0)
                return;
        double owed = r->api->is_gateway ? MAX(wanted - own.burst, 0.0) : 0;
        unsigned n = choose(r->snap, s->targets, calls);
        if (n == 0)
                return;
        int length = snprintf(body, sizeof(body), "{\"of\":%lld,\"per_s\":%.17g,\"burst\":%.17g,\"wanted\":%.17g,\"owed\":%.17g}",
                              (long long)s->key, s->per_s, s->burst, (wanted - owed) / n, owed / n);
        for (unsigned i = 0; i < n; i++)
                calls[i].rq = (struct rpc_request){ .method = "POST",
                                                    .target = STR("/node/rate"),
                                                    .body = { body, (size_t)length } };
        rpc_fanout(rpc, calls, n, clock_mono_ns() + ANSWER_NS);
        for (unsigned i = 0; i < n; i++) {
                got += lent(&calls[i]) + (calls[i].err == NULL ? owed / n : 0);
                err_free(calls[i].err);
                buf_fini(&calls[i].body);
        }
        LOCK_SCOPE(&rates->lock);
        struct rate_slot *slot = rates_slot_locked(rates, s->key);
        slot->tokens.left = MIN(slot->tokens.left + got, own.burst);
        slot->ask_ns = clock_mono_ns() + (got > wanted / 10 || r->api->is_gateway ? AGAIN_NS : LATER_NS);
}

struct err *api__rate_lend(struct rpc_req *rq)
{
        struct api *a = rq->ctx;
        AUTO_JSON json_t *ask = NULL;
        TRY(rpc_read_json(rq, &ask));
        uint64_t key = (uint64_t)json_integer_value(json_object_get(ask, "of"));
        double per_s = json_number_value(json_object_get(ask, "per_s"));
        double burst = json_number_value(json_object_get(ask, "burst"));
        double wanted = json_number_value(json_object_get(ask, "wanted"));
        if (!(per_s > 0 && burst > 0 && wanted >= 0))
                return err_new(ERR_INVALID, "cannot get a share of the rate limit");
        mutex_lock(&a->rates->lock);
        struct rate_tokens *tokens = &rates_slot_locked(a->rates, key)->tokens;
        rate_refill(tokens, per_s, burst, clock_mono_ns());
        tokens->left -= MAX(json_number_value(json_object_get(ask, "owed")), 0.0);
        double gives = rate_give(tokens, per_s, burst, wanted, clock_mono_ns());
        mutex_unlock(&a->rates->lock);
        return rpc_reply_json(rq, json_pack("{sf}", "tokens", gives));
}
