/* flow/write/body.h (inside flow): the one source from which a writer gets its body again.
 * Threads: workers, one at a time. */
#ifndef ORLOP_FLOW_WRITE_BODY_H
#define ORLOP_FLOW_WRITE_BODY_H

#include "flow/write/held_body.h"

enum body_place {
        BODY_NOWHERE,
        BODY_IN_PUT,     /* this node's copy, in memory or on its disk */
        BODY_HELD,       /* held_body.h, because this node is no holder */
        BODY_AT_HOLDERS, /* their staged copies, because this node's disk has failed */
        BODY_IN_SLICES
};

/* All zero: the body is nowhere. */
struct write_body {
        struct write_stream *stream; /* borrowed; null: the body was not streamed */
        struct put *put;
        struct held_body held;
        struct flow_reader slices;
};

/* Keeps the data of a put beyond its commit. */
void flow__body_keep_put(struct write_body *b, struct put *put);
/* Keeps the data of a new stream. The writer adds all bytes to `held`. */
void flow__body_keep_stream(struct write_body *b, struct write_stream *x);
/* Where the body is now. */
enum body_place flow__body_place(const struct write_body *b);
/* Whether it can be read without other nodes. */
bool flow__body_is_here(const struct write_body *b);
/* Opens the complete body, once, after an attempt that has stored nothing. It releases the data of
 * that attempt which the source does not read. */
MUST_CHECK struct err *flow__body_open(struct write_body *b, struct flow_source *ret);
/* Drops it, and closes that source. */
void flow__body_fini(struct write_body *b);

#endif
