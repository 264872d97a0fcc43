/* cluster/state/redundancy.c: see redundancy.h.
 *
 * A takeover must know how many holders each unsettled placement had, so a bucket remembers its last
 * changes. Buckets with one copy move their objects by other rules (docs/design/cluster.md), so a
 * change from or to one copy requires that all objects are at their owners. */
#include "cluster/state/redundancy.h"

static struct err *check(const struct state *s, const struct bucket *b)
{
        char text[192];
        if (b->props.redundancy != 0 && s->feature_level < FEATURE_LEVEL_REDUNDANCY)
                return err_new(ERR_NOT_IMPLEMENTED, "the redundancy property requires a finished upgrade: "
                                                    "run `orlop cluster upgrade finish`");
        if (b->props.redundancy > 1 && bck_is_remote(&b->bck) && s->feature_level < FEATURE_LEVEL_7)
                return err_new(ERR_INVALID, "%s caches a remote bucket, so its redundancy requires a finished upgrade: "
                                            "run `orlop cluster upgrade finish`", bck_text(&b->bck, text));
        return NULL;
}

/* Targets that are down count, because the bucket is written with fewer data slices until they return.
 * ec.* has its own rule, which a client can override. */
static struct err *check_width(const struct state *s, const struct bucket *b)
{
        char text[24];
        unsigned targets = 0;
        for (unsigned i = 0; i < s->member_count; i++)
                targets += s->members[i].m.target[0] != '\0' && !(s->members[i].m.target_flags & NODE_DECOMMISSION);
        if (b->props.data_slices == 0 || b->props.ec.enabled || bucket_width(&b->props) <= targets)
                return NULL;
        return err_new(ERR_INVALID, "redundancy=%s requires %u targets, and the cluster has %u: add nodes, or choose fewer slices",
                       bucket_redundancy_text(&b->props, text), bucket_width(&b->props), targets);
}

/* Whether some of the bucket's objects may not be on the holders that they have today. An epoch with
 * the same targets has the same holders, unless it changed this bucket. */
static bool is_rebalancing(const struct epochs *e, const struct bucket *b)
{
        for (unsigned i = 0; i < e->earlier_count; i++) {
                uint64_t until_bid = (i ? &e->earlier[i - 1] : &e->current)->first_bid;
                if (until_bid != 0 && (b->bid & ~BID_AIS) >= until_bid)
                        continue;
                if (e->earlier[i].epoch < MAX(e->current.epoch - e->current.renewals, b->redundancy_before[0].epoch))
                        return true;
                for (unsigned k = 0; k < e->earlier[i].n && b->props.redundancy <= 1; k++)
                        if (e->earlier[i].targets[k].crashed)
                                return true;
        }
        return false;
}

static bool has_cloud(const struct bucket *b)
{
        return bck_is_remote(&b->bck) || b->props.backend_bck.name[0] != '\0';
}

/* ---- ec.* ---- */

bool cluster__redundancy_from_ec(uint64_t feature_level, struct bucket *b)
{
        return feature_level >= FEATURE_LEVEL_REDUNDANCY && (b->props.redundancy > 1 || !has_cloud(b) || feature_level >= FEATURE_LEVEL_7) &&
               bucket_redundancy_from_ec(&b->props);
}

/* The erasure coding of earlier releases stores only the current version. */
static struct err *check_versions(const struct state *s, const struct bucket *b)
{
        if (!b->props.ec.enabled || b->props.redundancy > 1 || bucket_versions(&b->props) == VERSIONS_OFF)
                return NULL;
        if (b->props.ec.parity_slices >= BUCKET_COPIES_MAX)
                return err_new(ERR_NOT_IMPLEMENTED, "a bucket with S3 versioning can have at most %u parity slices", BUCKET_COPIES_MAX - 1);
        if (s->feature_level < FEATURE_LEVEL_REDUNDANCY)
                return err_new(ERR_NOT_IMPLEMENTED, "S3 versioning together with ec.enabled requires a finished upgrade: "
                                                    "run `orlop cluster upgrade finish`");
        if (has_cloud(b))
                return err_new(ERR_NOT_IMPLEMENTED, "a cache of a cloud bucket cannot have both S3 versioning and ec.enabled");
        return err_new(ERR_CONFLICT, "this bucket can have both S3 versioning and ec.enabled only after its conversion, which "
                                     "requires D+P targets and no rebalance: retry when its properties show `redundancy`");
}

struct err *cluster__redundancy_follow_ec(const struct state *s, struct bucket *b, const struct bucket_props *before)
{
        bool replicated = before->redundancy > 1;
        if (replicated && !is_rebalancing(&s->epochs, b)) /* a conversion is complete, and its old slices are outdated */
                b->coding = (struct bucket_coding){ .id = 0 };
        if (!b->props.ec.enabled)
                return NULL;
        bool converts_later = !replicated && (b->coding.id != 0 || (is_rebalancing(&s->epochs, b) && bucket_versions(&b->props) == VERSIONS_OFF));
        if (!converts_later && !cluster__redundancy_from_ec(s->feature_level, b) && replicated) {
                b->props.redundancy = 1;
                b->props.data_slices = 0;
        }
        return check_versions(s, b);
}

/* ---- changes ---- */

struct err *cluster__redundancy_of_new(const struct state *s, struct bucket *b)
{
        unsigned copies = (unsigned)config_int(s->in_force->c, "redundancy.copies");
        /* A hub's cache can be a site's only copy. Other caches get one copy unless they ask for more. */
        bool has_default = !bck_is_remote(&b->bck) || (b->bck.provider == PROVIDER_HF && s->feature_level >= FEATURE_LEVEL_7);
        if (b->props.ec.enabled)
                (void)cluster__redundancy_from_ec(s->feature_level, b);
        else if (b->props.redundancy == 0 && copies > 1 && s->feature_level >= FEATURE_LEVEL_REDUNDANCY && has_default)
                b->props.redundancy = copies;
        TRY(check(s, b));
        TRY(check_versions(s, b));
        return bck_is_system(&b->bck) ? NULL : check_width(s, b); /* the bucket of uploads follows one that exists */
}

struct err *cluster__redundancy_begin_epoch(struct state *s)
{
        TRY(cluster__epochs_renew(&s->epochs));
        s->epochs.current.first_bid = s->next_bid;
        return NULL;
}

void cluster__redundancy_note(const struct state *s, struct bucket *b, unsigned copies_before)
{
        memmove(b->redundancy_before + 1, b->redundancy_before, (BUCKET_CHANGES_MAX - 1) * sizeof(b->redundancy_before[0]));
        b->redundancy_before[0] = (struct redundancy_change){ s->epochs.current.epoch, copies_before };
}

static struct err *check_moment(const struct epochs *e, const struct bucket *b, const struct bucket_props *before)
{
        char text[192];
        if ((before->redundancy <= 1 || b->props.redundancy <= 1) && is_rebalancing(e, b))
                return err_new(ERR_CONFLICT, "the redundancy of %s cannot change from or to one copy during a rebalance or while a "
                                             "target is down: retry when `orlop health` reports neither", bck_text(&b->bck, text));
        if (e->earlier_count > 0 && e->earlier[e->earlier_count - 1].epoch < b->redundancy_before[BUCKET_CHANGES_MAX - 1].epoch)
                return err_new(ERR_CONFLICT, "the redundancy of %s has changed %u times, and that rebalance is not complete: "
                                             "retry when `orlop health` reports none", bck_text(&b->bck, text), BUCKET_CHANGES_MAX);
        return NULL;
}

static bool has_same_layouts(const struct bucket_props *a, const struct bucket_props *b)
{
        bool same_limit = a->ec.enabled == b->ec.enabled && (!a->ec.enabled || a->ec.objsize_limit == b->ec.objsize_limit);
        return bucket_copies(a) == bucket_copies(b) && a->data_slices == b->data_slices && (a->data_slices == 0 || same_limit);
}

struct err *cluster__redundancy_follow(struct state *s, struct bucket *b, const struct bucket_props *before)
{
        char text[192];
        TRY(check(s, b));
        if (has_same_layouts(before, &b->props))
                return NULL;
        if (before->redundancy <= 1 && b->coding.id != 0)
                return err_new(ERR_CONFLICT, "%s still has the erasure-code slices of an earlier release: set the redundancy "
                                             "when the job that converts or removes them is complete", bck_text(&b->bck, text));
        TRY(check_width(s, b));
        if (before->data_slices > 0 && b->props.redundancy <= 1) /* only a replicated bucket is converted */
                return err_new(ERR_INVALID, "%s stores objects as slices: set redundancy=2 first, and redundancy=1 when "
                                            "that rebalance has finished", bck_text(&b->bck, text));
        if (s->epochs.earlier_count == 0 && s->epochs.current.n <= 1)
                return NULL;
        TRY(check_moment(&s->epochs, b, before));
        TRY(cluster__redundancy_begin_epoch(s));
        cluster__redundancy_note(s, b, bucket_copies(before));
        return NULL;
}

void cluster__redundancy_after_loss(struct state *s)
{
        /* If this fails, the removal must still succeed; the next rebalance does the same work. */
        err_free(s->buckets.replicated > 0 ? cluster__redundancy_begin_epoch(s) : NULL);
}
