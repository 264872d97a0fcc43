/* flow/cloud/repeat.h: obj_cond.since in cloud buckets, for jobs that repeat their work.
 *
 * A cloud has no tombstones, and dates its objects by its own clock. So the cluster metadata
 * records whether anything was deleted from the bucket, and a date counts only if it is far from
 * the job's start. In doubt, the object stays as it is. Threads: workers. */
#ifndef ORLOP_FLOW_CLOUD_REPEAT_H
#define ORLOP_FLOW_CLOUD_REPEAT_H

#include "flow/own/source.h"

/* Call before a job that writes to b starts at `since`. Does nothing in other kinds of buckets. */
MUST_CHECK struct err *flow_watch_cloud_deletes(struct node *n, const struct bucket *b,
                                                uint64_t since);
/* Call before each delete. Only the first one after a job's start changes the cluster metadata. */
MUST_CHECK struct err *flow_note_cloud_delete(struct node *n, const struct bucket *b);
/* Checks cond->since for a write of `data`, or for a delete if that is null, under the key's write
 * lock. PRECONDITION: the object has this data, or is newer; with COND_NOT_CKSUM only the former.
 * EXISTS: it may have been written or deleted since. */
MUST_CHECK struct err *flow__check_cloud_since(struct node *n, const struct bucket *b,
                                               struct str name, const struct obj_cond *cond,
                                               const struct flow_source *data, struct arena *a);

#endif
