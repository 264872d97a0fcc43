/* flow/replica/local.h (inside flow): what this node has of a replicated name. Threads: workers. */
#ifndef ORLOP_FLOW_REPLICA_LOCAL_H
#define ORLOP_FLOW_REPLICA_LOCAL_H

#include "flow/flow.h"
#include "flow/replica/wire.h"
#include "store/names.h"

/* The memory that work on one name may take. */
#define NAME_ARENA_MAX (8 * NAME_STATE_MAX)

/* A name with more versions than this takes a new holder noticeably long to copy. */
#define LARGE_ROWS 64u

/* Whether this node has lost a disk or records, and its replicas are not restored yet. Loops may call it. */
bool flow__is_doubtful(struct node *n);
/* Reads a row, with strings in the arena. A missing row and a moved marker give an all-zero result. */
MUST_CHECK struct err *flow__local_row(struct node *n, uint64_t bid, struct str key, struct arena *a,
                                       struct obj_meta *ret);
/* Describes this node's copy of a name; an empty name describes only the node. `deep` includes the
 * digest of the older versions. ret_head may be null. A record that cannot be read is reported as
 * missing and doubtful. */
MUST_CHECK struct err *flow__local_report(struct node *n, uint64_t bid, struct str name, bool deep, struct arena *a,
                                          struct replica_report *ret, struct obj_meta *ret_head);
/* Whether no request should wait for the copy of so many bytes. */
bool flow__size_is_large(uint64_t bytes);
/* Whether a name has so many versions, or so much data, that no request should wait for its copy. */
bool flow__local_is_large(struct node *n, uint64_t bid, struct str name);
/* Reads all rows of a name at one moment, or with `flat` only its head. A missing head is all zero. */
MUST_CHECK struct err *flow__local_rows(struct node *n, uint64_t bid, struct str name, bool flat, struct arena *a,
                                        struct name_state *ret);
/* Reads the rows that a change touched. */
MUST_CHECK struct err *flow__local_delta(struct node *n, const struct name_change *change, struct arena *a,
                                         struct name_state *ret);
/* Adds the head's data to a state if it has at most `max` bytes. CONFLICT: the head has changed. */
MUST_CHECK struct err *flow__local_data(struct node *n, uint64_t max, struct arena *a,
                                        struct name_state *state);
/* The same if the data fits into its record. */
static inline struct err *flow__local_small(struct node *n, struct arena *a,
                                            struct name_state *state)
{
        return flow__local_data(n, store_small_max(n->store), a, state);
}

/* Whether a row is a version whose bytes are stored beside it, rather than as slices. */
static inline bool flow__row_has_data(const struct obj_meta *m)
{
        return m->stamp.hlc != 0 && !m->tombstone && !m->moved && !m->marker && m->size > 0 && m->layout == 0;
}
/* Whether two rows stand for the same bytes, whatever their keys and metadata. */
static inline bool flow__is_same_data(const struct obj_meta *a, const struct obj_meta *b)
{
        return flow__row_has_data(a) && flow__row_has_data(b) && a->born == b->born && a->size == b->size &&
               a->mtime_ns == b->mtime_ns;
}

#endif
