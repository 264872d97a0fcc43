/* flow/write/stream.h (inside flow): one attempt to place a body at its targets, under one ID and
 * one placement (docs/design/redundancy.md). Threads: workers, one at a time for each stream. */
#ifndef ORLOP_FLOW_WRITE_STREAM_H
#define ORLOP_FLOW_WRITE_STREAM_H

#include "flow/layout/write.h"
#include "flow/own/pins.h"
#include "flow/replica/chain.h"
#include "flow/replica/ranges.h"
#include "flow/write/owner.h"

enum stream_state {
        STREAM_OPEN,
        STREAM_ENDED,     /* the targets have received the end of the data */
        STREAM_REQUESTED, /* its commit */
        STREAM_ABANDONED  /* its commit will never be requested */
};

/* Only stream.c changes the members. */
struct write_stream {
        struct node *node;
        const struct write_subject *subject;
        const struct snapshot *snap; /* its placement gets the data */
        const struct cluster_member *owner;
        enum stream_state state;
        uint64_t size, written;
        struct layout_ref ref; /* the key's name, and the ID */
        struct flow_pin pin;
        struct write_placed placed;
        struct slice_stream *slices; /* null: the data is stored as copies, with the following */
        struct chain chain;
        struct buf holders;        /* the chain's targets */
        struct staged_data staged; /* at other targets, while no commit can use it */
};

/* Has the owner open an ID, and connects to the targets. `subject` is borrowed until the end. */
MUST_CHECK struct err *flow__write_stream_open(struct node *n, const struct write_subject *subject,
                                               struct write_stream **ret);
/* Whether this node was the owner then. */
bool flow__write_stream_is_at_owner(const struct write_stream *x);
/* Adds bytes. `can_repeat` says that the writer has the body, so that it can outlive the owner. */
MUST_CHECK struct err *flow__write_stream_add(struct write_stream *x, const void *p, size_t n,
                                              bool can_repeat);
/* Continues without this node's copy. False: it has none, or no other holder gets the data. */
bool flow__write_stream_drop_copy(struct write_stream *x);
/* Ends the data at all targets. After an error the stream cannot be committed. */
MUST_CHECK struct err *flow__write_stream_end(struct write_stream *x, bool can_repeat,
                                              struct write_record *r, struct arena *a);
/* After the end: whether the owner has changed, or has not received its data. */
bool flow__write_stream_has_lost_owner(const struct write_stream *x);
/* Then either requests the commit, */
MUST_CHECK struct commit_outcome flow__write_stream_commit(struct write_stream *x,
                                                           struct write_record *r, struct arena *a);
/* or decides never to do so. The data at other targets stays readable until the stream is freed. */
void flow__write_stream_abandon(struct write_stream *x);
/* Releases the copies that no commit can use. */
void flow__write_stream_unstage(struct write_stream *x);
/* Frees it. Null is fine. */
void flow__write_stream_free(struct write_stream *x);

#endif
