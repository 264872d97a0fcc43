/* flow/replica/holders.h (inside flow): which targets hold a name, and which of their copies is the
 * truth (docs/design/redundancy.md). Pure; any thread. */
#ifndef ORLOP_FLOW_REPLICA_HOLDERS_H
#define ORLOP_FLOW_REPLICA_HOLDERS_H

#include "cluster/control.h"
#include "meta/placement.h"
#include "store/object.h"

/* Whether the bucket is replicated under this snapshot. With a single target it is not. */
static inline bool flow__is_replicated(const struct snapshot *s, const struct bucket *b)
{
        return b->props.redundancy > 1 && (s->placement.n > 1 || s->earlier_count > 0);
}
/* Whether `target` is this node. */
static inline bool flow__is_self(const struct snapshot *s, const char *target)
{
        return s->target != NULL && strcmp(s->target->id, target) == 0;
}

/* The holders of a name in one placement, as indexes into it; the owner is first. */
struct holders {
        unsigned n, at[BUCKET_COPIES_MAX];
};
/* Computes them. It is inline because flow/own, a lower layer, uses it too. */
static inline struct holders flow__holders(const struct placement *p, const struct bucket *b, uint64_t digest)
{
        struct holders h;
        h.n = placement_spread(p->digests, p->weights, p->domains, p->n, digest, bucket_copies_at(b, p->epoch), h.at);
        return h;
}
/* Whether `target` is a holder in this placement. */
bool flow__holds(const struct placement *p, const struct bucket *b, uint64_t digest, const char *target);
/* Whether this node is a holder in the current placement and in all unsettled ones, and has crashed in none. */
bool flow__held_throughout(const struct snapshot *s, const struct bucket *b, uint64_t digest);
/* Whether the placement of this epoch is unsettled, and `target` was a holder in it and has not crashed since. */
bool flow__held_intact_in(const struct snapshot *s, const struct bucket *b, uint64_t digest, uint64_t epoch, const char *target);
/* The newest unsettled epoch in which another target owned the name or this one has crashed, or 0. */
uint64_t flow__last_foreign_epoch(const struct snapshot *s, const struct bucket *b, uint64_t digest);
/* Whether this node may have lost writes of this epoch or a later one in a crash. */
bool flow__crashed_since(const struct snapshot *s, uint64_t epoch);
/* Whether a holder's revision proves that the owner had lost one when it made `made` from `base`. In an
 * unsettled bucket, one of an earlier epoch may be an unfinished write of another owner instead. */
bool flow__proves_loss(const struct snapshot *s, const struct bucket *b, struct revision base, struct revision made,
                       struct revision held, bool tombstone);
/* Sets ret[i] for each member s->members[i] that is up, is not this node, and holds the name in the
 * current or an unsettled placement. Other elements stay. */
void flow__mark_holders(const struct snapshot *s, const struct bucket *b, uint64_t digest, bool *ret);
/* Whether the bucket is being converted from the erasure coding of earlier releases, and some names may
 * be only at their old owner and in the old slices. */
bool flow__needs_old_slices(const struct snapshot *s, const struct bucket *b);
/* Whether, during that conversion, every object has all of its old slices, with its current metadata. */
bool flow__old_slices_are_complete(const struct snapshot *s, const struct bucket *b);
/* How many targets are in service or down; those in maintenance or being removed do not count. */
unsigned flow__expected_targets(const struct snapshot *s);

/* What one target has of a name. */
struct replica_report {
        const char *target;
        struct revision revision; /* REVISION_NONE: nothing */
        uint64_t size;            /* of the current version */
        uint64_t rows;            /* digest of the older versions, if it was asked for */
        bool object;              /* the head is an object, not a delete marker or tombstone */
        bool tombstone, unconfirmed;
        bool doubtful;            /* it has lost a disk or this record, so it may have had more */
        bool spared; /* it is not doubtful for this name, but has lost a disk with other names */
        bool disk_away;           /* that disk may come back */
        bool placeholder;         /* it has nothing, and writes may have left it out (placeholder.h) */
        bool deferred;            /* it lacks the data of the head or, if `rows` was asked for, of any version */
        bool lost; /* it has found that a version has no intact copy; only health uses this */
};
struct replica_verdict {
        const struct replica_report *best; /* the highest revision; null: no target has any */
        bool confirmed;                    /* all holders of that revision's epoch had it */
        const char *missing;               /* a target that may have a higher one, or null */
        const char *old_owner;             /* the old slices must stand in for it (predecessor.h), or null */
};
/* Whether the reports, or a completed rebalance, show that a revision is confirmed. */
bool flow__is_confirmed(const struct snapshot *s, const struct bucket *b, uint64_t digest, struct revision revision,
                        const struct replica_report *reports, unsigned n);
/* Decides a takeover from the reports of the targets that responded. Of equal copies it prefers one
 * that is not doubtful, then the first. Placements before the epoch `checked` need no witness. */
struct replica_verdict flow__judge(const struct snapshot *s, const struct bucket *b, uint64_t digest,
                                   const struct replica_report *reports, unsigned n, uint64_t checked);
/* Returns a target whose absence may leave some name of the bucket without a witness, or null if all
 * names have one. The reports say which targets are doubtful. */
const char *flow__uncovered(const struct snapshot *s, const struct bucket *b,
                            const struct replica_report *reports, unsigned n);
/* The same for one name for which this node has only a placeholder. `doubts` says that some target is
 * doubtful. */
const char *flow__missing_beside_placeholder(const struct snapshot *s, const struct bucket *b, uint64_t digest,
                                             bool doubts);

#endif
