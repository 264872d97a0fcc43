/* host/memory.h (inside host): the pieces of object data in memory, and their reusable buffers.
 *
 * A fetched piece is shared: other readers find it while it is being fetched, read or written to a
 * disk. Afterwards it stays only if it was retained. Threads: any; only host__memory_find() waits. */
#ifndef ORLOP_HOST_MEMORY_H
#define ORLOP_HOST_MEMORY_H

#include "base/list.h"
#include "host/holds.h"
#include "host/span.h"

struct host_memory;

struct host_piece {
        struct host_span span; /* immutable while the piece is shared */
        char *data;            /* the byte at span.from */
        /* Private, and guarded by its shard's lock: */
        struct memory_shard *shard;
        enum { PIECE_PRIVATE, PIECE_FETCHING, PIECE_SHARED, PIECE_RETAINED } state;
        unsigned refs;
        uint32_t capacity;
        int64_t used_ns; /* of a retained piece */
        struct list chain, unused;
};

/* Null: out of memory. */
struct host_memory *host__memory_new(size_t limit, struct host_holds *holds);
/* No piece may be in use. Null is fine. */
void host__memory_free(struct host_memory *m);
/* Changes the limit, and drops the unused pieces that exceed it. */
void host__memory_set_limit(struct host_memory *m, size_t limit);
/* The limit of this moment. */
size_t host__memory_limit(struct host_memory *m);
/* Drops the retained pieces of a segment, unless they are in use or held. */
void host__memory_drop(struct host_memory *m, struct host_key segment);
/* The bytes of all pieces and spare buffers. */
size_t host__memory_bytes(struct host_memory *m);

/* Returns a new reference to the piece that has the span's first byte, and waits if that is being
 * fetched. Otherwise it ends the span before the next long piece, and sets *ret_ticket. */
struct host_piece *host__memory_find(struct host_memory *m, struct host_span *s,
                                     unsigned *ret_ticket);
/* Whether a piece has or will have the first byte. It ends the span where that answer changes. */
bool host__memory_has(struct host_memory *m, struct host_span *s);

/* A private piece for the span, or only for its beginning if slow clients hold all of the memory.
 * Null: out of memory. */
struct host_piece *host__piece_new(struct host_memory *m, const struct host_span *s);
/* Announces the piece's fetch. False: another one has begun since the ticket, so look again. */
bool host__piece_begin_fetch(struct host_piece *p, unsigned ticket);
/* Wakes the readers that wait for it. */
void host__piece_end_fetch(struct host_piece *p, bool succeeded);
/* A shared piece will stay after its last reference, until its memory is needed. */
void host__piece_retain(struct host_piece *p);
/* One more reference. */
struct host_piece *host__piece_ref(struct host_piece *p);
/* One less. Null is fine. */
void host__piece_unref(struct host_piece *p);

#endif
