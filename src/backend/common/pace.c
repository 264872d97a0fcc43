/* backend/common/pace.c: no more requests to a cloud than a bucket's rate_limit.backend allows.
 *
 * Each target takes its share, by bucket and verb, evenly over the interval: a burst is what clouds answer with
 * 429. When the cloud throttles nevertheless, the rate is halved; each success then raises it by a little, up to the
 * limit. The table has a fixed size; two buckets that share a slot wait for each other. */
#include "backend/common/common.h"

#include "os/clock.h"
#include "os/stop.h"

#define GAP_MAX_NS NS_PER_SEC          /* adapting never slows a target to less than one request a second */
#define RECOVERY 64                    /* a success shortens the gap by this part: the rate doubles in 44 requests */
#define SETTLE_NS (250 * NS_PER_MS)    /* between two halvings: a cloud goes on refusing until its own window has passed */
#define FORGET_NS (60 * NS_PER_SEC)    /* after this long without requests, the configured rate applies again */
#define LOOK_NS (200 * NS_PER_MS)      /* how often a waiting request checks whether its turn still counts */

bool cloud_is_read(const char *method)
{
        return strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0;
}

/* Null: the rate is not limited. *ret_gap_ns: the time between this target's requests at the configured rate. */
static struct pace *slot_of(struct backends *be, const struct bucket *b, const char *method, int64_t *ret_gap_ns)
{
        const struct rate_limit *l = &b->props.rate_limit.backend;
        const char *verb = cloud_is_read(method) ? "get" : strcmp(method, "DELETE") == 0 ? "delete" : "put";
        if (!l->enabled || l->interval_ns <= 0)
                return NULL;
        *ret_gap_ns = l->interval_ns / MAX(rate_allowed(l, str_of(verb)), 1) * (int64_t)MAX(atomic_load(&be->targets), 1u);
        uint64_t at = hash_xxh64(verb, strlen(verb), hash_xxh64(b->bck.name, strlen(b->bck.name), b->bck.provider));
        return &be->pace[at % ARRAY_LEN(be->pace)];
}

/* Reserves the next turn, unless the one reserved at *turn_ns for *at_ns still counts: turns are void once the rate has been lowered. */
static void reserve(struct backends *be, struct pace *p, int64_t gap, int64_t *turn_ns, int64_t *at_ns)
{
        LOCK_SCOPE(&be->pace_lock);
        if (*turn_ns > p->slowed_ns)
                return;
        *turn_ns = clock_mono_ns();
        *at_ns = MAX(p->next_ns, *turn_ns);
        if (*turn_ns - p->next_ns > FORGET_NS)
                p->gap_ns = 0;
        p->next_ns = *at_ns + MAX(gap, p->gap_ns);
}

struct err *cloud_pace(struct backends *be, const struct bucket *b, const char *method, int64_t *turn_ns)
{
        int64_t gap, at = 0;
        struct pace *p = slot_of(be, b, method, &gap);
        while (p != NULL && !stop_node_is_due()) {
                reserve(be, p, gap, turn_ns, &at);
                int64_t left = at - clock_mono_ns();
                if (left <= 0)
                        break;
                if (!stop_sleep_ns(MIN(left, LOOK_NS)))
                        return err_static(ERR_CANCELLED);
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
                p->next_ns = now + MAX(gap, p->gap_ns);
        }
}
