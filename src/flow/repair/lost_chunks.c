/* flow/repair/lost_chunks.c: see lost_chunks.h. */
#define LOG_FOLDER "flow"
#include "flow/repair/lost_chunks.h"

#include "base/log.h"
#include "flow/replica/local.h"
#include "flow/replica/roll_call.h"
#include "meta/evictable.h"
#include "os/clock.h"
#include "os/stop.h"
#include "store/chunks.h"
#include "store/faults.h"
#include "store/headroom.h"
#include "store/slices.h"

struct judging {
        struct node *node;
        const struct snapshot *snap;
        struct roll_call roll; /* is repeated every second */
        enum { NOT_JUDGED, ALL_COVERED, SOME_UNCOVERED } all;
};

/* This target, and those that do not respond or have lost a disk. */
static unsigned count_impaired(const struct judging *j)
{
        unsigned impaired = 0;
        for (unsigned i = 0; i < j->snap->member_count; i++)
                impaired += j->snap->members[i].target[0] != '\0';
        for (unsigned i = 1; i < j->roll.targets; i++)
                impaired -= !j->roll.reports[i].doubtful;
        return impaired;
}

/* Whether every object of the bucket has a complete copy, or enough slices, without this target. */
static bool is_covered(struct judging *j, const struct bucket *b)
{
        const struct snapshot *s = j->snap;
        if (bucket_is_cache(b))
                return true;
        if (!flow__is_replicated(s, b))
                return false;
        unsigned copies = MIN(bucket_copies(&b->props), s->placement.n);
        for (const struct placement *p = s->earlier; p < s->earlier + s->earlier_count; p++)
                if (placement_concerns(p, b->bid))
                        copies = MIN(copies, MIN(bucket_copies_at(b, p->epoch), p->n));
        AUTO_ERR struct err *e = flow__roll_call(j->node, s, b, &j->roll);
        return e == NULL && count_impaired(j) < copies &&
               flow__uncovered(s, b, j->roll.reports, j->roll.targets) == NULL;
}

static bool all_are_covered(struct judging *j, bool only_replicated)
{
        for (size_t i = 0; i < j->snap->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(j->snap, i);
                if ((!only_replicated || flow__is_replicated(j->snap, b)) && !is_covered(j, b))
                        return false;
        }
        return true;
}

struct err *flow_release_lost_chunks(struct node *n, uint64_t *ret_files, uint64_t *ret_bytes)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        struct judging j = { .node = n, .snap = s };
        bool covered = flow__is_doubtful(n) && all_are_covered(&j, true);
        flow_roll_call_fini(&j.roll);
        return store_release_chunks(n->store, covered, ret_files, ret_bytes);
}

/* During the repair, the chunks would still help if the disk returned and other targets failed. */
bool flow__lost_chunks_are_in_the_way(struct node *n)
{
        struct store_usage u;
        store_usage(n->store, &u);
        bool short_of_space = store_refuses_moves(n->store) ||
                              u.state >= (flow__is_doubtful(n) ? SPACE_HIGH : SPACE_LOW);
        return short_of_space && store_has_homeless_chunks(n->store);
}

/* A chunk of an unknown bucket could be of any bucket. */
static bool is_useless(struct judging *j, uint64_t bid)
{
        const struct bucket *b =
                bid != 0 ? snapshot_bucket_by_id(j->snap, bid & ~(BID_SLICES | BID_LAYOUTS)) : NULL;
        if (b != NULL)
                return is_covered(j, b);
        bool outdated = j->all == ALL_COVERED && clock_mono_ns() >= j->roll.expires_ns;
        if (j->all == NOT_JUDGED || outdated)
                j->all = all_are_covered(j, false) ? ALL_COVERED : SOME_UNCOVERED;
        return j->all == ALL_COVERED;
}

/* A bucket that was created or changed since the start may be misjudged. */
static struct err *judge_chunk(void *judging, uint64_t bid, bool *ret_useless)
{
        struct judging *j = judging;
        AUTO_SNAPSHOT const struct snapshot *now = cluster_pin(j->node->cluster);
        if (stop_requested() || now->placement.epoch != j->snap->placement.epoch ||
            now->bmd_version != j->snap->bmd_version)
                return err_static(ERR_CANCELLED);
        *ret_useless = is_useless(j, bid);
        return NULL;
}

struct err *flow__release_useless_chunks(struct node *n, uint64_t *ret_files)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        struct judging j = { .node = n, .snap = s };
        uint64_t bytes;
        char size[32];
        struct err *e = store_release_useless(n->store, judge_chunk, &j, ret_files, &bytes);
        flow_roll_call_fini(&j.roll);
        if (e == NULL && *ret_files > 0)
                log_warn("space is short: deleted %lu chunks (%s) that a lost disk had left on the "
                         "other disks; other nodes have their objects",
                         (unsigned long)*ret_files, str_size_text(bytes, size));
        return e;
}
