/* flow/object/writer.h: a large write whose bytes go to their targets as they arrive
 * (docs/design/redundancy.md). The writer is the target or gateway that receives the body. The object's owner opens the
 * write and commits it (owner.h). Threads: workers, one at a time for each stream. */
#ifndef ORLOP_FLOW_OBJECT_WRITER_H
#define ORLOP_FLOW_OBJECT_WRITER_H

#include "base/lend.h"
#include "flow/write/owner.h"
#include "flow/own/source.h"

/* Whether this node would try to stream a body of this size, which is -1 if it is unknown. */
bool flow_can_stream(struct node *n, const struct bucket *b, int64_t size);
/* Takes e, the failure to read this node's copy of a complete body, and passes another holder's copy to `sink`.
 * The stream can still be committed. */
MUST_CHECK struct err *flow_stream_read_elsewhere(struct flow_stream *x, struct err *e,
                                                  sink_fn *sink, void *arg);
/* The lend_fn for flow_put_write(), over a struct flow_put. */
struct lent flow_put_lend(void *put);
/* The lend_fn for flow_part_write(). */
struct lent flow_part_lend(void *part);

/* ---- inside flow ---- */

/* Begins one. Returns null if that fails for any reason. The write then takes the ordinary path through the owner,
 * which waits for a failover or gives the reason for a refusal. */
struct flow_stream *flow__writer_begin(struct node *n, const struct write_plan *plan);
/* This node's copy of the bytes so far, or null. */
struct put *flow__writer_copy(const struct flow_stream *x);
/* See lend_fn. */
struct lent flow__writer_lend(struct flow_stream *x);
/* A sink_fn over a stream. After an error the caller frees the stream. */
MUST_CHECK struct err *flow__writer_write(void *stream, const void *p, size_t n);
/* Ends the data, sets the first three members of the report, and has the owner commit it. The result is in the arena.
 * If the owner has changed or failed before that, or a failing disk has stored nothing, the data is sent again.
 * UNAVAILABLE: the write may or may not have taken effect. */
MUST_CHECK struct err *flow__writer_commit(struct flow_stream *x, struct write_report *r,
                                           struct arena *a);
/* The same for a copy or rename, whose options no other node could commit. NOT_OWNER: nothing was committed, and the caller reads its source again. */
MUST_CHECK struct err *flow__writer_commit_here(struct flow_stream *x, struct write_report *r,
                                                struct arena *a);
/* Whether the next function can take a write that was not streamed. */
bool flow_can_resend(const struct bucket *b, uint64_t size);
/* Streams and commits data that its first owner is known not to have committed. It waits for a failover. */
MUST_CHECK struct err *flow__writer_resend(struct node *n, const struct write_plan *plan,
                                           const struct flow_source *data, struct write_report *r,
                                           struct arena *a);
/* Frees it. Data that has reached its end stays until the owner releases it. Null is fine. */
void flow__writer_free(struct flow_stream *x);
/* Has a new put bypass the page cache, unless its bucket is `fast` or its commit sends the data elsewhere. */
void flow__choose_direct(struct node *n, const struct bucket *b, struct put *put);
/* Keeps a new put that is too short for a stream in memory, so that it can be resent if its disk fails. */
void flow__keep_for_resend(struct node *n, const struct bucket *b, struct put *put);
/* Takes the result of the commit of `kept`, which may be null. NOT_OWNER: nothing was stored, and it can be resent. */
MUST_CHECK struct err *flow__resend_if_unstored(const struct bucket *b, const struct put *kept,
                                                struct err *e);

#endif
