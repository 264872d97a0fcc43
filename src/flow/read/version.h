/* flow/read/version.h: asks an object's owner or another holder which version is current, for a read
 * that this node serves. Concurrent readers share a question. Threads: workers.
 *
 *   GET /data/current?bid&name → one parcel record */
#ifndef ORLOP_FLOW_READ_VERSION_H
#define ORLOP_FLOW_READ_VERSION_H

#include "flow/flow.h"
#include "host/key.h"

/* Whether the version is still arriving from a cloud. It has its data ID, but no record yet. */
static inline bool flow_is_arriving(const struct obj_meta *m)
{
        return m->stamp.hlc == 0;
}
/* Identifies the stored bytes of a version among all versions of its name. It survives a change of
 * the tags, and a newer version. 0: the bytes only pass through from a cloud. Any thread. */
uint64_t flow_data_id(const struct obj_meta *stored);

/* ---- inside flow ---- */

enum current_use {
        CURRENT_RECORD, /* this node has the data, or reads it from slices */
        CURRENT_DATA,   /* the target that responds counts a read, and retains its copy */
};
/* Asks about a stored name. Errors as flow__peer_stat(). */
MUST_CHECK struct err *flow__ask_current(struct node *n, const struct snapshot *s,
                                         const struct bucket *b, struct str name,
                                         enum current_use use, struct arena *a,
                                         struct obj_meta *ret);

struct flow_question;
/* Joins the next question about a stored name, without waiting. Null: out of memory. */
struct flow_question *flow__question_join(struct node *n, const struct bucket *b, struct str name);
/* Sends the question unless another reader does, waits for the answer, and leaves the question. The strings are
 * in the arena. False: the object is not stored, or the call failed. */
bool flow__question_finish(struct node *n, const struct bucket *b, struct flow_question *q,
                           struct arena *a, struct obj_meta *ret);

#endif
