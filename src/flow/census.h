/* flow/census.h: how well the objects of a bucket are protected against the loss of targets.
 *
 * Each target counts its own share, so the sum over all targets that are up counts an object once. Nothing is changed
 * or repaired. Threads: workers; counting reads the disks and may ask other targets. */
#ifndef ORLOP_FLOW_CENSUS_H
#define ORLOP_FLOW_CENSUS_H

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
};
struct census {
        uint64_t objects[CENSUS_CLASSES];
        bool estimated;   /* the unavailable objects were on a disk that is down, and were extrapolated from the others */
        struct buf names; /* of the first CENSUS_NAMES_MAX unavailable objects whose names are known, each followed by NUL */
        unsigned name_count;
};
/* Whether a bucket stores each object on one target only, and has no cloud behind it. */
bool flow_census_is_unprotected(const struct bucket *b);
/* Counts this target's share of a bucket into *ret, which starts as zero; the caller buf_fini()s its names. After an
 * error the objects that were not examined are CENSUS_UNCHECKED. */
MUST_CHECK struct err *flow_census(struct node *n, const struct snapshot *s, const struct bucket *b, const struct census_options *o,
                                   struct census *ret);

#endif
