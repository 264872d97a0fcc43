/* cluster/state/redundancy.c: see redundancy.h.
 *
 * A takeover must know how many holders each unsettled placement had, so a bucket remembers its last
 * changes. Buckets with one copy move their objects by other rules (docs/design/cluster.md), so a
 * change from or to one copy requires that all objects are at their owners. */
#define LOG_FOLDER "cluster"
#include "cluster/state/redundancy.h"

#include "base/log.h"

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

/* An epoch with the same targets has the same holders, unless it changed this bucket. */
bool cluster__redundancy_is_rebalancing(const struct epochs *e, const struct bucket *b)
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

/* ---- ec.* ---- */

void cluster__redundancy_from_ec(struct bucket *b)
{
        char text[192];
        if (b->props.ec.parity_slices >= BUCKET_COPIES_MAX && b->props.redundancy != BUCKET_COPIES_MAX)
                log_warn("%s gets %u parity slices instead of %lld, which is more than a bucket can have", bck_text(&b->bck, text),
                         BUCKET_COPIES_MAX - 1, (long long)b->props.ec.parity_slices);
        bucket_redundancy_from_ec(&b->props);
}

/* A bucket with one copy keeps it until its rebalance is complete. The primary then converts it (migration.h). */
static void follow_ec(const struct state *s, struct bucket *b, const struct bucket_props *before)
{
        if (!b->props.ec.enabled)
                return;
        if (before->redundancy > 1 || !cluster__redundancy_is_rebalancing(&s->epochs, b)) {
                cluster__redundancy_from_ec(b);
                return;
        }
        b->props.redundancy = before->redundancy;
        b->props.data_slices = 0;
}

/* ---- changes ---- */

static struct str default_slices(const struct config *c)
{
        return str_of(config_str_at(c, CONFIG_O_REDUNDANCY_ERASURE_CODING));
}

static struct err *apply_default(const struct state *s, struct bucket *b)
{
        unsigned copies = (unsigned)config_int(s->in_force->c, "redundancy.copies");
        bool ordinary = b->bck.provider == PROVIDER_AIS && !bck_is_system(&b->bck) &&
                        b->props.backend_bck.name[0] == '\0';
        if (ordinary && bucket_slices_parse(default_slices(s->in_force->c), &b->props))
                TRY_WRAP(check_width(s, b), "the cluster's default, redundancy.erasure_coding");
        else if (copies > 1)
                b->props.redundancy = copies;
        return NULL;
}

struct err *cluster__redundancy_of_new(const struct state *s, struct bucket *b)
{
        /* A hub's cache can be a site's only copy. Other caches get one copy unless they ask for more. */
        bool has_default = !bck_is_remote(&b->bck) || b->bck.provider == PROVIDER_HF;
        if (b->props.ec.enabled)
                cluster__redundancy_from_ec(b);
        else if (b->props.redundancy == 0 && has_default)
                TRY(apply_default(s, b));
        return bck_is_system(&b->bck)
                       ? NULL
                       : check_width(s, b); /* the bucket of uploads follows one that exists */
}

struct err *cluster__redundancy_check_config(const struct state *s, const struct config *before,
                                             const struct config *after)
{
        struct bucket b = { .bid = 0 };
        if (str_eq(default_slices(before), default_slices(after)) ||
            !bucket_slices_parse(default_slices(after), &b.props))
                return NULL;
        return check_width(s, &b);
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
        if ((before->redundancy <= 1 || b->props.redundancy <= 1) && cluster__redundancy_is_rebalancing(e, b))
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
        if (b->coding.id != 0 && before->redundancy <= 1)
                return err_new(ERR_UNAVAILABLE, "the conversion of %s from the erasure coding of earlier releases has not begun: "
                               "try again", bck_text(&b->bck, text));
        if (!cluster__redundancy_is_rebalancing(&s->epochs, b)) /* its conversion, if any, is complete */
                b->coding = (struct bucket_coding){ .id = 0 };
        follow_ec(s, b, before);
        if (has_same_layouts(before, &b->props))
                return NULL;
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
