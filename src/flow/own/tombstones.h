/* flow/own/tombstones.h: keeps the tombstones that a running job may need.
 *
 * A job that repeats its work must not store an object that a client has deleted since the job
 * started (obj_cond.since). Only the tombstone records that delete. Any thread. */
#ifndef ORLOP_FLOW_OWN_TOMBSTONES_H
#define ORLOP_FLOW_OWN_TOMBSTONES_H

#include "flow/flow.h"

/* No tombstone with a stamp after `since` is purged; 0 ends the hold. With `unreplicated`, deletes
 * leave tombstones in buckets with one copy too. It replaces the previous call's values. */
void flow_hold_tombstones(struct node *n, uint64_t since, bool unreplicated);

#endif
