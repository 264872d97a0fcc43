/* flow/read/heat.c: see heat.h.
 *
 * Only repeated bytes heat an object, so one pass over a data set or over a large object does not. A read is
 * a repeat if its range was seen recently, or if the object's whole size has been read. Short reads are
 * sampled, so that most of them write no shared memory. */
#include "flow/read/heat.h"

#include "flow/read/probes.h"
#include "flow/work.h"
#include "os/clock.h"

#define SLOTS 1024u
#define RANGES 4096u
#define HALF_LIFE_NS (10 * NS_PER_SEC)
#define SAMPLE (UINT64_C(256) << 10)
#define WARM_BYTES (UINT64_C(32) << 20)
#define HOT_REPEATS 8u
#define HOT_SHARE 4u /* one part in so many of all bytes */

struct slot {
        _Atomic uint64_t digest, length;
        _Atomic int64_t warm_until_ns, hot_until_ns;
        atomic_uint turn;
        uint64_t bytes, repeated_bytes, repeats;
};
struct flow_heat {
        struct mutex lock; /* guards what is not atomic */
        int64_t period;
        uint64_t bytes;
        uint64_t ranges[RANGES];
        struct slot slots[SLOTS];
        struct flow_probes probes;
};

struct flow_heat *flow__heat_new(void)
{
        struct flow_heat *h = calloc(1, sizeof(*h));
        if (h != NULL)
                mutex_init(&h->lock, "heat", RANK_LEAF);
        return h;
}

struct err *flow__heat_start(struct node *n)
{
        return flow__probes_start(&n->work->heat->probes, n);
}

void flow__heat_stop(struct node *n)
{
        task_stop(&n->work->heat->probes.task);
}

void flow__heat_free(struct flow_heat *h)
{
        if (h != NULL)
                mutex_fini(&h->lock);
        free(h);
}

static struct slot *slot_of(struct flow_heat *h, uint64_t digest)
{
        return &h->slots[digest % SLOTS];
}

static void decay_locked(struct flow_heat *h, int64_t now)
{
        int64_t halvings = MIN(now / HALF_LIFE_NS - h->period, (int64_t)63);
        if (halvings <= 0)
                return;
        h->period = now / HALF_LIFE_NS;
        h->bytes >>= halvings;
        memset(h->ranges, 0, sizeof(h->ranges));
        for (struct slot *s = h->slots; s < h->slots + SLOTS; s++) {
                s->bytes >>= halvings;
                s->repeated_bytes >>= halvings;
                s->repeats >>= halvings;
        }
}

/* An object keeps its slot until the reads of others outweigh its own. */
static bool occupy_locked(struct slot *s, uint64_t digest, uint64_t weight)
{
        if (s->digest == digest)
                return true;
        if (s->bytes > weight) {
                s->bytes -= weight;
                return false;
        }
        s->warm_until_ns = s->hot_until_ns = 0;
        s->length = s->bytes = s->repeated_bytes = s->repeats = 0;
        s->digest = digest;
        return true;
}

static void count_locked(struct flow_heat *h, const struct heat_read *read, uint64_t weight,
                         int64_t now)
{
        struct slot *s = slot_of(h, read->digest);
        uint64_t range = hash_mix(read->digest ^ hash_mix(read->range));
        decay_locked(h, now);
        h->bytes += weight;
        if (!occupy_locked(s, read->digest, weight))
                return;
        bool repeat =
                h->ranges[range % RANGES] == range || (read->size > 0 && s->bytes >= read->size);
        h->ranges[range % RANGES] = range;
        s->bytes += weight;
        if (read->length > 0)
                s->length = read->length;
        if (!repeat)
                return;
        s->repeats++;
        s->repeated_bytes += weight;
        if (s->repeated_bytes < WARM_BYTES)
                return;
        s->warm_until_ns = now + HALF_LIFE_NS;
        if (s->repeats >= HOT_REPEATS && s->repeated_bytes >= h->bytes / HOT_SHARE)
                s->hot_until_ns = now + HALF_LIFE_NS;
}

void flow_heat_count(struct node *n, const struct heat_read *read, int64_t now_mono_ns)
{
        struct flow_heat *h = n->work->heat;
        uint64_t length =
                read->length > 0 ? read->length : flow_heat_of(n, read->digest, now_mono_ns).length;
        uint64_t dice = hash_mix((uint64_t)now_mono_ns ^ read->digest ^ read->range);
        if ((dice >> 32) % SAMPLE >= MAX(length, HEAT_SHORT) || !mutex_trylock(&h->lock))
                return;
        count_locked(h, read, MAX(length, SAMPLE), now_mono_ns);
        mutex_unlock(&h->lock);
}

struct heat flow_heat_of(struct node *n, uint64_t digest, int64_t now_mono_ns)
{
        const struct slot *s = slot_of(n->work->heat, digest);
        if (s->digest != digest)
                return (struct heat){ .warm = false };
        return (struct heat){ now_mono_ns < s->warm_until_ns, now_mono_ns < s->hot_until_ns,
                              s->length };
}

const struct cluster_node *flow_heat_next_target(struct node *n, const struct snapshot *s,
                                                 uint64_t digest)
{
        struct slot *slot = slot_of(n->work->heat, digest);
        for (unsigned i = 0; i < s->placement.n; i++) {
                unsigned at = (unsigned)((digest + slot->turn++) % s->placement.n);
                struct str id = str_of(s->placement.ids[at]);
                const struct cluster_member *m = snapshot_member(s, id);
                if (m != NULL && m->up &&
                    flow__target_responds(&n->work->heat->probes, &s->placement, at))
                        return snapshot_node(s, id);
        }
        return NULL;
}
