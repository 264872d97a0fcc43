/* flow/replica/wire.h (inside flow): the messages of replication as bytes (docs/format/replica.md).
 * Pure; any thread. */
#ifndef ORLOP_FLOW_REPLICA_WIRE_H
#define ORLOP_FLOW_REPLICA_WIRE_H

#include "base/arena.h"
#include "flow/own/parcel.h"
#include "flow/replica/holders.h"

#define NAME_STATE_MAX ((size_t)256 << 20) /* bytes: about two million versions of one name */

/* The rows of one name, or the rows that one change touched, without the data of large versions. */
struct name_state {
        bool whole;           /* all rows are listed; else only those that differ from `base` */
        bool flat;            /* the bucket has never had versions, so no target has older ones */
        struct revision base; /* what a write has changed; in a repair, the revision itself */
        uint64_t ticket;      /* under which the head's data was staged, or 0 */
        struct str small;     /* the head's data if it is included; else p is null */
        struct parcel *rows;  /* the head, then older versions by key; `absent` ones were removed */
        size_t n;
};
/* Appends it. */
void flow__name_state_encode(const struct name_state *state, struct buf *b);
/* The same without the included data, if the state has any. *ret_at is then the offset at which it belongs. */
void flow__name_state_encode_around(const struct name_state *state, struct buf *b, size_t *ret_at);
/* Decodes it. The rows are in the arena and borrow from `bytes`. MALFORMED. */
MUST_CHECK struct err *flow__name_state_decode(struct str bytes, struct arena *a, struct name_state *ret);

/* Appends a report, without its target. */
void flow__report_encode(const struct replica_report *r, struct buf *b);
/* Reads the next report and leaves its target null. MALFORMED. */
MUST_CHECK struct err *flow__report_decode(struct buf_reader *in, struct replica_report *ret);

#endif
