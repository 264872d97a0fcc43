/* flow/replica/grouped.h (inside flow): how repairs in bulk (net/rpc_bulk.h) get their files into groups
 * (docs/design/pages.md#repairs). All of it is a first attempt: without it, a holder reads the data and syncs its file
 * alone. Threads: workers. */
#ifndef ORLOP_FLOW_REPLICA_GROUPED_H
#define ORLOP_FLOW_REPLICA_GROUPED_H

#include "flow/replica/prefetch.h"

/* The largest object that is repaired in bulk under this snapshot. */
uint64_t flow__bulk_repair_max(struct node *n, const struct snapshot *s);

/* ---- the owner has the data ---- */

/* Adds the head's data to the state that holders will get. False: it does not suit a group, and nothing has changed. */
bool flow__include_file(struct node *n, const struct snapshot *s, struct http_charge *charge,
                        struct arena *a, struct name_state *state);

/* ---- the owner lacks it ---- */

/* At the holder that offers the name: offer_args.file. */
uint64_t flow__file_to_offer(struct node *n, const struct snapshot *s, const struct obj_key *key);
/* At the owner: whether it lacks that data, and can write it in a group. */
bool flow__wants_file(struct node *n, const struct obj_key *key, uint64_t file);
/* Reads the data of the head at `from`, which may be null, and syncs it together with the files of the other operations.
 * Returns null if that has failed. The caller must not hold the name's write lock. */
struct prefetch *flow__read_file_ahead(struct node *n, const struct bucket *b,
                                       const struct cluster_member *from, struct str name);

#endif
