/* flow/census.h: how well the objects of a bucket are protected against the loss of targets.
 *
 * Each target counts its own share, so the sum over all targets that are up counts an object once. Nothing is changed
 * or repaired. Threads: workers; counting reads the disks and may ask other targets. */
#ifndef ORLOP_FLOW_CENSUS_H
#define ORLOP_FLOW_CENSUS_H

#include "cluster/handover.h"
#include "flow/flow.h"

enum census_class {
        CENSUS_HEALTHY,     /* has all the redundancy that its bucket specifies */
        CENSUS_DEGRADED,    /* has lost some, and survives the loss of another target */
        CENSUS_AT_RISK,     /* has lost some, and the loss of another target can make it unreadable */
        CENSUS_UNAVAILABLE, /* cannot be read */
        CENSUS_UNPROTECTED, /* readable, in a bucket that stores it on one target only */
        CENSUS_UNCHECKED,   /* not examined before the deadline */
        CENSUS_CLASSES,
};
#define CENSUS_NAMES_MAX 1000

struct census_options {
        const char *without; /* counts as if the targets with these IDs, separated by commas, were lost too; null: none */
        int64_t deadline_ns; /* clock_mono */
        /* The name at which the count begins; it continues at the first name. If the time runs out, this becomes the next
         * name that was not examined, and otherwise empty. */
        struct buf *position;
};
struct census {
        uint64_t objects[CENSUS_CLASSES];
        uint64_t covered; /* of the objects of store_held(), those that a scan has reached */
        bool estimated;   /* the unavailable objects were on a disk that is down, and were extrapolated from the others */
        bool at_most;     /* the count is an upper bound instead, because the bucket has changed since that disk left */
        struct buf names; /* of the first CENSUS_NAMES_MAX unavailable objects whose names are known, each followed by NUL */
        unsigned name_count;
};
/* Whether a bucket stores each object on one target only, and has no cloud behind it. */
bool flow_census_is_unprotected(const struct bucket *b);
/* Counts this target's share of a bucket into *ret, which starts as zero; the caller buf_fini()s its names. After an
 * error the objects that were not examined are CENSUS_UNCHECKED. */
MUST_CHECK struct err *flow_census(struct node *n, const struct snapshot *s, const struct bucket *b, const struct census_options *o,
                                   struct census *ret);
/* Whether this node is stopping. A count then ends as if its time had run out. */
static inline bool flow_census_must_end(struct node *n)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct cluster_member *self = snapshot_member(s, str_of(s->member_id));
        return cluster_is_ending(n->cluster) || (self != NULL && member_is_stopping(self));
}
/* Whether a list of IDs, separated by commas, has this one. Null is an empty list. */
static inline bool flow_is_listed(const char *ids, const char *id)
{
        for (struct str rest = str_of(ids != NULL ? ids : ""); rest.n > 0;)
                if (str_eq(str_cut(&rest, ','), str_of(id)))
                        return true;
        return false;
}

/* ---- inside flow: for flow_protocol.count ---- */

struct census_walk {
        struct node *node;
        const struct snapshot *snap;
        const struct bucket *bucket;
        const struct census_options *options;
        struct census *sum;
        uint64_t held; /* objects on this target */
};

static inline bool flow__census_excludes(const struct census_walk *w, const char *target)
{
        return flow_is_listed(w->options->without, target);
}

static inline void flow__census_add(struct census *sum, struct str name, enum census_class class)
{
        sum->objects[class]++;
        if (class != CENSUS_UNAVAILABLE || sum->name_count == CENSUS_NAMES_MAX)
                return;
        buf_adds(&sum->names, name);
        buf_addc(&sum->names, '\0');
        sum->name_count++;
}

#endif
