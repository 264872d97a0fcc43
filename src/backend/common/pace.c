/* backend/common/pace.c: no more requests to a cloud than a bucket's rate_limit.backend allows.
 *
 * Each target takes its share, by bucket and verb, evenly over the interval: a burst is what clouds answer with
 * 429. When the cloud throttles nevertheless, the rate is halved; each success then raises it by a little, up to the
 * limit. The table has a fixed size; two buckets that share a slot wait for each other. */
#define LOG_FOLDER "backend"
#include "backend/common/common.h"

#include "base/log.h"
#include "os/clock.h"
#include "os/stop.h"

#define GAP_MAX_NS NS_PER_SEC          /* adapting never slows a target to less than one request a second */
#define RECOVERY 64                    /* a success shortens the gap by this part: the rate doubles in 44 requests */
#define SETTLE_NS (250 * NS_PER_MS)    /* between two halvings: a cloud goes on refusing until its own window has passed */
#define FORGET_NS (60 * NS_PER_SEC)    /* after this long without requests, the configured rate applies again */
#define LOOK_NS (200 * NS_PER_MS)      /* how often a waiting request checks whether its turn still counts */

void backends_follow_limits(struct backends *be, backend_limit_fn *fn, void *arg)
{
        if (be == NULL)
                return;
        be->limit_now = fn;
        be->limit_now_arg = arg;
}

/* Null: the rate is not limited. *ret_gap_ns: the time between this target's requests at the configured rate. */
static struct pace *slot_of(struct backends *be, const struct bucket *b, const char *method, int64_t *ret_gap_ns)
{
        const char *verb = cloud_is_read(method) ? "get" : strcmp(method, "DELETE") == 0 ? "delete" : "put";
        struct rate_limit limit = b->props.rate_limit.backend, *l = &limit;
        if (l->enabled && be->limit_now != NULL) /* b is as old as its request */
                be->limit_now(be->limit_now_arg, b->bid, l);
        if (!l->enabled || l->interval_ns <= 0)
                return NULL;
        *ret_gap_ns = l->interval_ns / MAX(rate_allowed(l, str_of(verb)), 1) * (int64_t)MAX(atomic_load(&be->targets), 1u);
        uint64_t at = hash_xxh64(verb, strlen(verb), hash_xxh64(b->bck.name, strlen(b->bck.name), b->bck.provider));
        return &be->pace[at % ARRAY_LEN(be->pace)];
}

/* Makes the waiting requests take new turns, which follow the last request that has gone out. */
static void void_turns_locked(struct pace *p)
{
        p->void_ns = clock_mono_ns();
        p->next_ns = MAX(p->sent_ns, p->slowed_ns) + MAX(p->limit_ns, p->gap_ns);
}

/* Reserves the next turn, unless the one reserved at *turn_ns for *at_ns still counts. Returns the time until that turn. */
static int64_t reserve(struct backends *be, struct pace *p, uint64_t bid, int64_t gap,
                       int64_t *turn_ns, int64_t *at_ns)
{
        LOCK_SCOPE(&be->pace_lock);
        bool has_changed = p->bid == bid && p->limit_ns != gap;
        p->bid = bid;
        p->limit_ns = gap;
        if (has_changed)
                void_turns_locked(p);
        int64_t now = clock_mono_ns();
        if (*turn_ns <= p->void_ns) {
                *turn_ns = MAX(now, p->void_ns + 1);
                *at_ns = MAX(p->next_ns, now);
                if (now - p->next_ns > FORGET_NS)
                        p->gap_ns = 0;
                p->next_ns = *at_ns + MAX(gap, p->gap_ns);
        }
        if (*at_ns <= now)
                p->sent_ns = now;
        return *at_ns - now;
}

/* Otherwise later requests would wait for turns that nobody uses. */
static void give_up_turn(struct backends *be, struct pace *p)
{
        LOCK_SCOPE(&be->pace_lock);
        void_turns_locked(p);
}

struct err *cloud_pace(struct backends *be, const struct bucket *b, const char *method, int64_t *turn_ns)
{
        int64_t gap, at = 0, left;
        struct pace *p = slot_of(be, b, method, &gap);
        bool has_waited = false;
        STOP_SCOPE(cloud_pause_token());
        while (p != NULL && !stop_node_is_due() &&
               (left = reserve(be, p, b->bid, gap, turn_ns, &at)) > 0) {
                if (!has_waited)
                        log_debug("a request waits for its turn under rate_limit.backend");
                has_waited = true;
                bool is_wanted = stop_sleep_ns(MIN(left, LOOK_NS));
                if (!is_wanted || slot_of(be, b, method, &gap) == NULL) {
                        give_up_turn(be, p);
                        return is_wanted ? NULL : err_static(ERR_CANCELLED);
                }
        }
        return NULL;
}

void cloud_pace_adapt(struct backends *be, const struct bucket *b, const char *method, int64_t turn_ns, bool throttled)
{
        int64_t gap;
        struct pace *p = slot_of(be, b, method, &gap);
        if (p == NULL)
                return;
        LOCK_SCOPE(&be->pace_lock);
        int64_t now = clock_mono_ns();
        if (turn_ns <= p->slowed_ns) /* it was sent at the earlier rate, and says nothing about this one */
                return;
        if (!throttled) {
                p->gap_ns -= p->gap_ns / RECOVERY;
        } else if (now - p->slowed_ns >= SETTLE_NS) {
                p->gap_ns = MIN(2 * MAX(gap, p->gap_ns), GAP_MAX_NS);
                p->slowed_ns = now;
                void_turns_locked(p);
        }
}
