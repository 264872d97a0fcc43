/* client/retry.c: how long a failed call is repeated, and the pauses between its attempts. */
#include <stdio.h>

#include "client/priv.h"
#include "client/quit.h"
#include "os/clock.h"

#define PAUSE_MIN_NS (50 * NS_PER_MS)
#define PAUSE_MAX_NS (2 * NS_PER_SEC)
#define FAILOVER_NS (10 * NS_PER_SEC)
#define FAILOVER_PAUSE_NS (250 * NS_PER_MS)
#define FAILOVERS_APART_NS (60 * NS_PER_SEC)
#define LIMIT_PAUSE_FIRST_NS (600 * NS_PER_MS)
#define LIMIT_PAUSE_STEP_NS (50 * NS_PER_MS)
#define LIMIT_PAUSE_STEPS 8u
#define LIMIT_DEBT_MAX_S 10u /* an administrator may raise the limit meanwhile */

static atomic_bool quitting;
_Thread_local unsigned client__retry_after_s;

void client_stop_waiting(void)
{
        atomic_store(&quitting, true);
}

bool client__wait_is_cancelled(void *h)
{
        return atomic_load(&quitting) || client__interrupted(h);
}

void orlop_set_retry(struct orlop *h, unsigned patience_ms, unsigned flags)
{
        h->patience_ms = patience_ms;
        h->wait_for_first = flags & ORLOP_RETRY_FIRST;
        h->discover = flags & ORLOP_RETRY_DISCOVER;
        h->wait_for_failover = flags & ORLOP_RETRY_FAILOVER;
        h->wait_for_limits = flags & ORLOP_RETRY_LIMITS;
}

void orlop_on_limit(struct orlop *h, bool (*waiting)(void *arg, const char *message), void *arg)
{
        h->on_limit = waiting;
        h->on_limit_arg = arg;
}

unsigned orlop_patience_ms(const struct orlop *h)
{
        return h->patience_ms;
}

bool client__is_transient(enum orlop_code code)
{
        return code == ORLOP_CONNECTION || code == ORLOP_TIMEOUT || code == ORLOP_BUSY;
}

/* All calls share one wait, so that a node that stays unreachable does not delay each object of a transfer. */
bool client__await_failover(struct orlop *h)
{
        if (!h->wait_for_failover || client__wait_is_cancelled(h))
                return false;
        int64_t began = h->failover_ns, now = clock_mono_ns();
        if (began == 0 || now - began > FAILOVERS_APART_NS)
                h->failover_ns = now;
        else if (now - began > FAILOVER_NS)
                return false;
        clock_sleep_ns(FAILOVER_PAUSE_NS);
        return true;
}

void client__failover_done(struct orlop *h)
{
        h->failover_ns = 0;
}

/* The last attempt's message alone reads as if one address had been tried once. */
static void note_waiting(const struct orlop *h, struct orlop_error *error)
{
        size_t used = strlen(error->message);
        unsigned known = client__endpoints_count(h->endpoints);
        snprintf(error->message + used, sizeof(error->message) - used, " (retried for %g s, %u %s known)",
                 h->patience_ms / 1000.0, known, known == 1 ? "endpoint" : "endpoints");
}

/* A node serves the first requests that arrive once earlier responses are paid for, which is within the last second of
 * Retry-After. Random pauses give all clients the same chance. A request that has waited longer gets shorter pauses. */
int64_t client__limit_pause_ns(unsigned refusals)
{
        unsigned debt_s = MIN(MAX(client__retry_after_s, 1u) - 1, LIMIT_DEBT_MAX_S);
        struct backoff turn = { .first_ns = LIMIT_PAUSE_FIRST_NS - MIN(refusals, LIMIT_PAUSE_STEPS) * LIMIT_PAUSE_STEP_NS, .jitter = true };
        return debt_s * NS_PER_SEC + backoff_next(&turn);
}

struct limit_wait {
        struct orlop *h;
        const char *message;
};

static bool limit_wait_is_cancelled(void *arg)
{
        const struct limit_wait *w = arg;
        bool reports = w->h->on_limit && !client__stop && !client__nested;
        return client__wait_is_cancelled(w->h) || (reports && !w->h->on_limit(w->h->on_limit_arg, w->message));
}

static bool wait_for_limit(struct orlop *h, struct client_retry *retry, enum orlop_code *code, struct orlop_error *error)
{
        struct limit_wait w = { h, error->message };
        struct backoff pause = { .first_ns = client__limit_pause_ns(retry->refusals++), .cancelled = limit_wait_is_cancelled, .arg = &w };
        retry->outage.failures = 0; /* the cluster has responded, so a later outage gets the whole patience */
        if (backoff_wait(&pause))
                return true;
        *code = client__error(error, ORLOP_CANCELLED, "cancelled");
        return false;
}

bool client__retry(struct orlop *h, struct client_retry *retry, enum orlop_code *code, struct orlop_error *ret_error)
{
        struct backoff *r = &retry->outage;
        if (*code == ORLOP_BUSY && h->wait_for_limits && ret_error && ret_error->status == 429)
                return wait_for_limit(h, retry, code, ret_error);
        if (client__is_transient(*code) && atomic_load(&quitting)) /* that may have ended the wait for a failover */
                *code = client__error(ret_error, ORLOP_CANCELLED, "cancelled");
        if (!client__is_transient(*code) || h->patience_ms == 0 || (!h->wait_for_first && !client__endpoints_reached(h->endpoints)))
                return false;
        if (r->failures == 0)
                *r = (struct backoff){ .first_ns = PAUSE_MIN_NS, .max_ns = PAUSE_MAX_NS, .cancelled = client__wait_is_cancelled, .arg = h,
                                       .deadline_ns = clock_mono_ns() + (int64_t)h->patience_ms * NS_PER_MS };
        if (backoff_wait(r))
                return true;
        if (r->was_cancelled)
                *code = client__error(ret_error, ORLOP_CANCELLED, "cancelled");
        else if (ret_error)
                note_waiting(h, ret_error);
        return false;
}
