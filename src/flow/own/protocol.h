/* flow/own/protocol.h (inside flow): how the targets keep the objects of a bucket.
 *
 * protocol/table.c has one row for single/, and one for replica/ with layout/. In every call, `b` is the bucket
 * for which the row was chosen. Errors are bare: flow__object_err() gives them their text. Threads: workers. */
#ifndef ORLOP_FLOW_OWN_PROTOCOL_H
#define ORLOP_FLOW_OWN_PROTOCOL_H

#include "flow/own/begin.h"
#include "flow/own/source.h"
#include "flow/work.h"

/* A record that is ready for its commit. */
struct flow_write {
        struct put *put; /* this target's share of the data; the commit ends it in any case */
        struct flow_source data; /* all of the data, for other targets */
        struct put_attrs attrs;
        /* Sets `attrs` again, if the bucket has changed while the data was sent to other targets. It may be null. */
        struct err *(*refresh)(struct flow_write *w, const struct bucket *now);
        struct put_result result; /* out */
};

struct census_walk;
struct flow_protocol {
        /* Whether the owner can act without a takeover. `head` is its record, or null for any record. Loops call it. */
        bool (*is_current)(struct node *n, const struct snapshot *s, const struct bucket *b,
                           uint64_t digest, const struct obj_meta *head);
        /* Makes the owner's copy of a key the latest. CONFLICT: start again. */
        struct err *(*take_over)(struct node *n, struct flow_ownership *o, const struct bucket *b,
                                 struct flow_takeover *t);
        /* Counts this target's share for the health report (census.h). */
        struct err *(*count)(const struct census_walk *w);

        /* ---- optional ---- */

        /* Replaces this target's damaged copy. */
        struct err *(*repair)(struct node *n, const struct snapshot *s, const struct bucket *b,
                              struct str key);
};

#endif
