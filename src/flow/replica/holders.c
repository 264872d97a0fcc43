/* flow/replica/holders.c: see holders.h.
 *
 * An acknowledged revision is on all holders of its epoch. So one holder of a placement is enough to
 * know all that was acknowledged in it. That holder is a witness if it responds and has lost no
 * disk, or if it has finished a rebalance since, which carried its names to a later placement.
 * A holder that has crashed may have lost writes, so it takes two of those to make a witness. */
#include "flow/replica/holders.h"

#include "cluster/coding.h"
#include "cluster/rules/epochs.h"
#include "meta/placement.h"

/* The i-th placement, from the current one back, or null if it ended before the bucket was created. */
static const struct placement *placement_at(const struct snapshot *s, const struct bucket *b, unsigned i)
{
        if (i == 0)
                return &s->placement;
        return placement_concerns(&s->earlier[i - 1], b->bid) ? &s->earlier[i - 1] : NULL;
}

bool flow__holds(const struct placement *p, const struct bucket *b, uint64_t digest, const char *target)
{
        struct holders h = flow__holders(p, b, digest);
        for (unsigned i = 0; i < h.n; i++)
                if (strcmp(p->ids[h.at[i]], target) == 0)
                        return true;
        return false;
}

static bool has_crashed(const struct placement *p, unsigned i)
{
        return p->crashed != NULL && p->crashed[i];
}

static bool holds_intact(const struct placement *p, const struct bucket *b, uint64_t digest, const char *target)
{
        struct holders h = flow__holders(p, b, digest);
        for (unsigned i = 0; i < h.n; i++)
                if (strcmp(p->ids[h.at[i]], target) == 0)
                        return !has_crashed(p, h.at[i]);
        return false;
}

bool flow__held_throughout(const struct snapshot *s, const struct bucket *b, uint64_t digest)
{
        for (unsigned i = 0; i <= s->earlier_count; i++) {
                const struct placement *p = placement_at(s, b, i);
                if (p != NULL && !holds_intact(p, b, digest, s->target->id))
                        return false;
        }
        return true;
}

bool flow__held_intact_in(const struct snapshot *s, const struct bucket *b, uint64_t digest, uint64_t epoch, const char *target)
{
        for (unsigned i = 0; i < s->earlier_count; i++)
                if (s->earlier[i].epoch == epoch)
                        return holds_intact(&s->earlier[i], b, digest, target);
        return false;
}

bool flow__crashed_since(const struct snapshot *s, uint64_t epoch)
{
        for (unsigned i = 0; i < s->earlier_count && s->earlier[i].epoch >= epoch; i++)
                for (unsigned k = 0; k < s->earlier[i].n; k++)
                        if (has_crashed(&s->earlier[i], k) && flow__is_self(s, s->earlier[i].ids[k]))
                                return true;
        return false;
}

bool flow__proves_loss(const struct snapshot *s, const struct bucket *b, struct revision base, struct revision made,
                       struct revision held, bool tombstone)
{
        if (tombstone && base.stamp.hlc == 0) /* the owner has purged its own */
                return false;
        return revision_cmp(held, base) > 0 && revision_cmp(held, made) < 0 && stamp_cmp(held.stamp, base.stamp) != 0 &&
               made.epoch == s->placement.epoch && (held.epoch == made.epoch || snapshot_bucket_is_settled(s, b->bid));
}

uint64_t flow__last_foreign_epoch(const struct snapshot *s, const struct bucket *b, uint64_t digest)
{
        for (unsigned i = 1; i <= s->earlier_count; i++) {
                const struct placement *p = placement_at(s, b, i);
                if (p == NULL)
                        continue;
                unsigned owner = (unsigned)placement_owner(p, digest);
                if (!flow__is_self(s, p->ids[owner]) || has_crashed(p, owner))
                        return p->epoch;
        }
        return 0;
}

void flow__mark_holders(const struct snapshot *s, const struct bucket *b, uint64_t digest, bool *ret)
{
        for (unsigned i = 0; i <= s->earlier_count; i++) {
                const struct placement *p = placement_at(s, b, i);
                struct holders h = p != NULL ? flow__holders(p, b, digest) : (struct holders){ 0 };
                for (unsigned k = 0; k < h.n; k++) {
                        const struct cluster_member *m = snapshot_member(s, str_of(p->ids[h.at[k]]));
                        if (m != NULL && m->up && !flow__is_self(s, m->target))
                                ret[m - s->members] = true;
                }
        }
}

unsigned flow__expected_targets(const struct snapshot *s)
{
        unsigned n = 0;
        for (unsigned i = 0; i < s->member_count; i++)
                n += s->members[i].target[0] != '\0' &&
                     !(s->members[i].target_flags & (NODE_MAINTENANCE | NODE_DECOMMISSION));
        return n;
}

/* ---- witnesses ---- */

enum standing {
        WITNESS,
        GIVEN_UP, /* what it has lost is gone for good: waiting for it is of no use */
        ABSENT,   /* it, or its disk, may come back with more */
};

static const struct replica_report *report_of(const struct replica_report *reports, unsigned n, const char *target)
{
        ASSERT(target != NULL);
        for (unsigned i = 0; i < n; i++)
                if (strcmp(reports[i].target, target) == 0)
                        return &reports[i];
        return NULL;
}

static enum standing standing_of(const struct snapshot *s, const struct placement *p, unsigned i,
                                 const struct replica_report *r)
{
        if (snapshot_member(s, str_of(p->ids[i])) == NULL)
                return GIVEN_UP;
        if (r == NULL)
                return p == &s->placement || p->pending[i] ? ABSENT : WITNESS;
        if (!r->doubtful && !r->placeholder)
                return WITNESS;
        return r->disk_away && r->revision.stamp.hlc == 0 ? ABSENT : GIVEN_UP;
}

/* Whether the target has completed a rebalance, which carried its names from this placement to a later one. What has
 * happened to it since does not matter, as long as each later placement has a witness. */
static bool has_handed_over(const struct snapshot *s, const struct placement *p, unsigned i)
{
        if (p == &s->placement || p->pending[i])
                return false;
        return (p->departed != NULL && p->departed[i]) || snapshot_member(s, str_of(p->ids[i])) != NULL;
}

/* The holder to wait for, or null if the placement has a witness or can never get one. *intact says that all later
 * placements have a witness, and is cleared if this one has none. */
static const char *missing_in(const struct snapshot *s, const struct placement *p, struct holders h,
                              const struct replica_report *reports, unsigned n, bool *intact)
{
        const char *missing = NULL;
        unsigned crashed = 0;
        for (unsigned k = 0; k < h.n; k++) {
                const char *target = p->ids[h.at[k]];
                enum standing standing = standing_of(s, p, h.at[k], report_of(reports, n, target));
                bool vouches = standing == WITNESS || (*intact && has_handed_over(s, p, h.at[k]));
                if (vouches && (!has_crashed(p, h.at[k]) || ++crashed == 2))
                        return NULL;
                if (!vouches && standing == ABSENT)
                        missing = target;
        }
        if (crashed > 0 && missing == NULL)
                return NULL;
        *intact = false;
        return missing;
}

/* ---- conversion from the erasure coding of earlier releases ---- */

/* Whether the bucket had that coding in this placement. It then had one holder, and the old slices. */
static bool was_coded(const struct placement *p, const struct bucket *b)
{
        return b->coding.id != 0 && bucket_copies_at(b, p->epoch) == 1;
}

/* The oldest unsettled placement in which it had, or null. */
static const struct placement *oldest_coded(const struct snapshot *s, const struct bucket *b)
{
        for (unsigned i = b->coding.id != 0 ? s->earlier_count : 0; i > 0; i--) {
                const struct placement *p = placement_at(s, b, i);
                if (p != NULL && was_coded(p, b))
                        return p;
        }
        return NULL;
}

bool flow__old_slices_are_complete(const struct snapshot *s, const struct bucket *b)
{
        const struct placement *p = oldest_coded(s, b);
        int64_t width = (b->coding.objsize_limit < 0 ? 1 : b->coding.data) + b->coding.parity;
        return p != NULL && p->n >= width && snapshot_slices_are_current(s, b);
}

static bool has_departed(const struct placement *p, unsigned i)
{
        return p->departed != NULL && p->departed[i];
}

/* A target finishes a rebalance only when its records and the names of its old slices are on their holders. With
 * complete slices, each name had its owner or a slice on P + 1 targets, so all names are there when at most P
 * targets have not finished. Otherwise a name may be on any single target. */
bool flow__needs_old_slices(const struct snapshot *s, const struct bucket *b)
{
        const char *unfinished[BUCKET_CODING_MAX];
        unsigned n = 0, tolerated = flow__old_slices_are_complete(s, b) ? (unsigned)b->coding.parity : 0;
        ASSERT(tolerated <= ARRAY_LEN(unfinished));
        for (unsigned i = 1; b->coding.id != 0 && i <= s->earlier_count; i++) {
                const struct placement *p = placement_at(s, b, i);
                for (unsigned k = 0; p != NULL && was_coded(p, b) && k < p->n; k++) {
                        bool counts = p->pending[k] || (snapshot_member(s, str_of(p->ids[k])) == NULL && !has_departed(p, k));
                        for (unsigned seen = 0; counts && seen < n; seen++)
                                counts = !str_eq(str_of(unfinished[seen]), str_of(p->ids[k]));
                        if (counts && n == tolerated)
                                return true;
                        if (counts)
                                unfinished[n++] = p->ids[k];
                }
        }
        return false;
}

static bool is_up_but_silent(const struct snapshot *s, const char *target, const struct replica_report *reports, unsigned n)
{
        const struct cluster_member *m = snapshot_member(s, str_of(target));
        return m != NULL && m->up && report_of(reports, n, target) == NULL;
}

/* Incomplete slices stand in only for an owner that is lost for good: one that returns may have an object without
 * slices, or a newer ACL. The reader of the slices counts the targets that are down, but learns of only one that
 * is up and silent. */
static void judge_old_owner(const struct snapshot *s, const struct placement *p, const struct bucket *b, unsigned i,
                            const struct replica_report *reports, unsigned n, struct replica_verdict *v)
{
        const char *owner = p->ids[i];
        enum standing standing = standing_of(s, p, i, report_of(reports, n, owner));
        if (standing == WITNESS || has_departed(p, i) || !flow__needs_old_slices(s, b))
                return;
        if (standing == ABSENT && !flow__old_slices_are_complete(s, b)) {
                v->missing = owner;
                return;
        }
        if (v->old_owner == NULL || !is_up_but_silent(s, v->old_owner, reports, n))
                v->old_owner = owner;
        else if (is_up_but_silent(s, owner, reports, n) && strcmp(owner, v->old_owner) != 0)
                v->missing = owner;
}

/* A target whose names may be only in old slices, or null. One that has lost them for good is waited
 * for as long as another target may still find them there. */
static const char *unconverted_in(const struct snapshot *s, const struct placement *p, const struct bucket *b,
                                  const struct replica_report *reports, unsigned n)
{
        const char *lost = NULL;
        bool searching = false;
        if (!flow__needs_old_slices(s, b))
                return NULL;
        for (unsigned k = 0; k < p->n; k++) {
                enum standing standing = standing_of(s, p, k, report_of(reports, n, p->ids[k]));
                if (standing == ABSENT)
                        return p->ids[k];
                if (standing == WITNESS)
                        searching |= p->pending[k];
                else if (!has_departed(p, k))
                        lost = p->ids[k];
        }
        return searching ? lost : NULL;
}

/* ---- verdicts ---- */

static bool has_revision(const struct replica_report *r, struct revision revision)
{
        return r != NULL && revision_cmp(r->revision, revision) == 0;
}

/* Whether the owner that made the revision has confirmed it, or all other holders have it. */
static bool is_confirmed_in(const struct placement *p, struct holders h, const struct replica_report *reports,
                            unsigned n, struct revision revision)
{
        const struct replica_report *owner = report_of(reports, n, p->ids[h.at[0]]);
        if (has_revision(owner, revision) && !owner->unconfirmed)
                return true;
        for (unsigned k = 1; k < h.n; k++)
                if (!has_revision(report_of(reports, n, p->ids[h.at[k]]), revision))
                        return false;
        return true;
}

bool flow__is_confirmed(const struct snapshot *s, const struct bucket *b, uint64_t digest, struct revision revision,
                        const struct replica_report *reports, unsigned n)
{
        for (unsigned i = 0; i <= s->earlier_count; i++) {
                const struct placement *p = placement_at(s, b, i);
                if (p != NULL && p->epoch == revision.epoch && p->n > 0)
                        return is_confirmed_in(p, flow__holders(p, b, digest), reports, n, revision);
        }
        return true; /* its placement is settled, and that rebalance has confirmed it */
}

static const struct replica_report *highest(const struct replica_report *reports, unsigned n, bool with_doubtful)
{
        const struct replica_report *best = NULL;
        for (unsigned i = 0; i < n; i++) {
                if (reports[i].doubtful && !with_doubtful)
                        continue;
                int order = revision_cmp(reports[i].revision, best != NULL ? best->revision : REVISION_NONE);
                if (order > 0 || (order == 0 && best != NULL && best->doubtful && !reports[i].doubtful))
                        best = &reports[i];
        }
        return best;
}

/* *ret_intact: every placement from that of `best` on has a witness. */
static struct replica_verdict verdict_for(const struct snapshot *s, const struct bucket *b, uint64_t digest,
                                          const struct replica_report *reports, unsigned n, uint64_t checked,
                                          const struct replica_report *best, bool *ret_intact)
{
        struct revision revision = best != NULL ? best->revision : REVISION_NONE;
        struct replica_verdict v = { .best = best, .confirmed = flow__is_confirmed(s, b, digest, revision, reports, n) };
        bool intact = true;
        for (unsigned i = 0; i <= s->earlier_count; i++) {
                const struct placement *p = placement_at(s, b, i);
                if (p == NULL || p->epoch < revision.epoch || p->n == 0)
                        continue;
                struct holders h = flow__holders(p, b, digest);
                if (p->epoch >= checked && was_coded(p, b))
                        judge_old_owner(s, p, b, h.at[0], reports, n, &v);
                else if (p->epoch >= checked && v.missing == NULL)
                        v.missing = missing_in(s, p, h, reports, n, &intact);
        }
        *ret_intact = intact;
        return v;
}

/* A revision that only doubtful targets have may lack older versions. If the witnesses show that it was never
 * acknowledged, their copy is written back over it. */
struct replica_verdict flow__judge(const struct snapshot *s, const struct bucket *b, uint64_t digest,
                                   const struct replica_report *reports, unsigned n, uint64_t checked)
{
        const struct replica_report *best = highest(reports, n, true), *sound = highest(reports, n, false);
        bool intact;
        if (best != NULL && sound != NULL && best != sound && best->revision.epoch < s->placement.epoch &&
            bucket_versions(&b->props) != VERSIONS_OFF) {
                struct replica_verdict v = verdict_for(s, b, digest, reports, n, checked, sound, &intact);
                v.confirmed = false;
                if (intact && v.old_owner == NULL)
                        return v;
        }
        return verdict_for(s, b, digest, reports, n, checked, best, &intact);
}

/* Whether some name has only weak holders besides one that has crashed. */
static bool rests_on_one_crashed(const struct placement *p, bool *weak, unsigned copies)
{
        for (unsigned k = 0; k < p->n; k++) {
                if (weak[k] || !has_crashed(p, k))
                        continue;
                weak[k] = true;
                bool all = placement_spread_lost(p->domains, weak, p->n, copies) >= copies;
                weak[k] = false;
                if (all)
                        return true;
        }
        return false;
}

const char *flow__uncovered(const struct snapshot *s, const struct bucket *b,
                            const struct replica_report *reports, unsigned n)
{
        bool weak[EPOCHS_TARGETS_MAX], intact = true;
        for (unsigned i = 0; i <= s->earlier_count; i++) {
                const struct placement *p = placement_at(s, b, i);
                if (p != NULL && was_coded(p, b)) {
                        const char *unconverted = unconverted_in(s, p, b, reports, n);
                        if (unconverted != NULL)
                                return unconverted;
                        continue;
                }
                const char *absent = NULL;
                bool any_weak = false;
                for (unsigned k = 0; p != NULL && k < p->n; k++) {
                        enum standing standing = standing_of(s, p, k, report_of(reports, n, p->ids[k]));
                        weak[k] = standing != WITNESS && !(intact && has_handed_over(s, p, k));
                        any_weak |= weak[k];
                        if (weak[k] && standing == ABSENT)
                                absent = p->ids[k];
                }
                unsigned copies = any_weak ? MIN(bucket_copies_at(b, p->epoch), p->n) : 0;
                unsigned lost = any_weak ? placement_spread_lost(p->domains, weak, p->n, copies) : 0;
                if (absent != NULL && lost + 1 == copies && rests_on_one_crashed(p, weak, copies))
                        return absent;
                if (!any_weak || lost < copies)
                        continue;
                if (absent != NULL)
                        return absent;
                intact = false;
        }
        return NULL;
}

/* At least two holders of each placement have a complete copy, so one may be out of reach. */
const char *flow__missing_beside_placeholder(const struct snapshot *s, const struct bucket *b, uint64_t digest,
                                             bool doubts)
{
        for (unsigned i = 1; i <= s->earlier_count; i++) {
                const struct placement *p = placement_at(s, b, i);
                struct holders h = p != NULL ? flow__holders(p, b, digest) : (struct holders){ 0 };
                const char *absent = NULL;
                unsigned weak = doubts;
                bool holds = false;
                for (unsigned k = 0; k < h.n; k++) {
                        const char *target = p->ids[h.at[k]];
                        const struct cluster_member *m = snapshot_member(s, str_of(target));
                        bool is_absent = m != NULL && !m->up && p->pending[h.at[k]];
                        holds |= flow__is_self(s, target);
                        weak += m == NULL || is_absent || has_crashed(p, h.at[k]);
                        if (is_absent)
                                absent = target;
                }
                if (holds && absent != NULL && weak >= 2)
                        return absent;
        }
        return NULL;
}
