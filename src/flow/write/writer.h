/* flow/write/writer.h: the node that receives the body of an object, a part or an append.
 *
 * The writer places the bytes, and asks the owner (owner.h) to commit them. It starts again only
 * if nothing was stored. Threads: workers, one at a time for each writer. */
#ifndef ORLOP_FLOW_WRITE_WRITER_H
#define ORLOP_FLOW_WRITE_WRITER_H

#include "flow/write/body.h"
#include "flow/write/owner.h"
#include "flow/write/plan.h"

/* Whether this node would try to stream a client's body of this size, which may be -1. */
bool flow_can_stream(struct node *n, const struct bucket *b, int64_t size);
/* Whether an owner can stream such a body to its successor. */
bool flow_can_resend(const struct bucket *b, uint64_t size);
/* The lend_fn for flow_put_write(), over a struct flow_put. */
struct lent flow_put_lend(void *put);
/* The lend_fn for flow_part_write(). */
struct lent flow_part_lend(void *part);

/* ---- inside flow ---- */

enum writer_step {
        WRITER_RECEIVING,
        WRITER_PLACED,    /* the data is complete where the owner expects it */
        WRITER_REQUESTED, /* the commit; from here on the write can take effect */
        WRITER_ABANDONED, /* this attempt has stored nothing, and never will */
        WRITER_DONE
};

/* Only writer.c uses the members. A writer cannot be moved. */
struct flow_writer {
        struct node *node;
        struct write_subject subject;
        enum write_repeat repeat;
        enum writer_step step;
        /* One of these receives the bytes: */
        struct put *put;
        struct write_stream *stream;
        struct write_body body;
};

/* The plan for a write at this node. `size` is that of the plaintext, or -1. */
struct write_plan flow__writer_plan(struct node *n, const struct bucket *b, enum write_kind kind,
                                    int64_t size);
/* Begins a write to the bucket `b`. Unless the plan streams, the caller has checked that this node
 * is the owner. NOT_OWNER: the request belongs at the owner. NO_SPACE, QUOTA. */
MUST_CHECK struct err *flow__writer_begin(struct flow_writer *w, struct node *n,
                                          const struct bucket *b,
                                          const struct write_subject *subject,
                                          const struct write_plan *plan);
/* This node's copy of the bytes so far, or null. It stays valid until the commit. */
struct put *flow__writer_copy(const struct flow_writer *w);
/* See lend_fn. */
struct lent flow__writer_lend(struct flow_writer *w);
/* A sink_fn over a writer. After an error the write cannot be committed. */
MUST_CHECK struct err *flow__writer_write(void *writer, const void *p, size_t n);
/* Ends the data, and has the owner commit it. The record gets the result, in the arena.
 * NOT_OWNER: nothing was stored, and the writer cannot repeat the write.
 * UNAVAILABLE: the write may or may not have taken effect. */
MUST_CHECK struct err *flow__writer_commit(struct flow_writer *w, struct write_record *r,
                                           struct arena *a);
/* Frees its members, at any step. All zero is fine. */
void flow__writer_fini(struct flow_writer *w);

/* Takes over a write whose caller has the data, after an attempt that has stored nothing.
 * It requires flow_can_resend(). */
MUST_CHECK struct err *flow__writer_take_over(struct node *n, const struct obj_key *object,
                                              const struct flow_source *data,
                                              struct write_record *r, struct arena *a);

#endif
