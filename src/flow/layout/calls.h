/* flow/layout/calls.h (inside flow): the calls about slices that a target makes to others; routes.c
 * serves them. Threads: workers. A target that cannot be reached is UNAVAILABLE. */
#ifndef ORLOP_FLOW_LAYOUT_CALLS_H
#define ORLOP_FLOW_LAYOUT_CALLS_H

#include "flow/layout/local.h"

#define LAYOUT_REFS_MAX 256u /* in one call */

/* Which slices of some layouts the targets have. All memory is in the arena. */
struct slice_survey {
        unsigned refs, members;
        /* For each layout, one byte for each member of the snapshot: its slice's index plus one, or 0. */
        unsigned char *has;
        unsigned char *has_some; /* the same, but it includes the slices that lack chunks */
        const char *silent; /* a target that is up and was asked, but did not respond; or null */
};
enum survey_reach {
        SURVEY_PLACED, /* the targets that should have slices, now or in an unsettled placement, and this one */
        SURVEY_PEERS,  /* the same without this one */
        SURVEY_ALL,
};
/* Asks the targets, after they have learned of the snapshot's epoch. */
MUST_CHECK struct err *flow__slice_survey(struct node *n, const struct snapshot *s, const struct bucket *b,
                                          const struct layout_ref *refs, unsigned count, enum survey_reach reach,
                                          struct arena *a, struct slice_survey *ret);
/* The bytes about the i-th layout. */
static inline unsigned char *flow__slices_found(const struct slice_survey *survey, unsigned i)
{
        return &survey->has[(size_t)i * survey->members];
}
/* The number of different slices in one layout's bytes, on these targets, or on any if `on` is null. */
unsigned flow__slices_distinct(const struct snapshot *s, const unsigned char *found, const struct slice_targets *on);

/* Removes the slices of layouts that no record can list again. Targets that do not respond keep theirs
 * until their next sweep. */
void flow__slices_release(struct node *n, const struct snapshot *s, const struct bucket *b,
                          const struct layout_ref *refs, unsigned count);
/* This target's part of that. A slice stays until its last reader is closed (own/pins.h). */
MUST_CHECK struct err *flow__slice_release(struct node *n, uint64_t bid, const struct layout_ref *ref);
/* Has the name's owner put the slices in place. With `damaged`, this target's slice is replaced.
 * *ret_complete: all D + P slices are on the targets that should have them. */
MUST_CHECK struct err *flow__ask_repair(struct node *n, const struct snapshot *s, const struct bucket *b,
                                        const struct layout_ref *ref, bool damaged, bool *ret_complete);
/* Has the name's owner convert its versions (convert.h). */
MUST_CHECK struct err *flow__ask_conversion(struct node *n, const struct snapshot *s, const struct bucket *b,
                                            struct str name);
/* Asks the owner of the names which layouts are garbage under the snapshot's epoch. */
MUST_CHECK struct err *flow__ask_garbage(struct node *n, const struct snapshot *s, const struct bucket *b,
                                         const struct cluster_member *owner, const struct layout_ref *refs,
                                         unsigned count, bool *ret_garbage);

#endif
