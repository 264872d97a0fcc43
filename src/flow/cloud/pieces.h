/* flow/cloud/pieces.h: cached pieces of cloud objects, for buckets with extra.cold_range=pieces (docs/design/clouds.md).
 *
 * A piece is a record in the node's own scratch bucket, not an object: it is not listed, mirrored or rebalanced. Its key includes the
 * object's ETag and size, so it can never be taken for a part of another version. Losing one costs a request to the cloud, so
 * failures to read or keep one are not errors. Threads: workers. */
#ifndef ORLOP_FLOW_CLOUD_PIECES_H
#define ORLOP_FLOW_CLOUD_PIECES_H

#include "flow/flow.h"

#define FLOW_PIECE_SIZE ((size_t)256 * 1024) /* an object's last piece can be shorter */
#define FLOW_PIECE_PREFIX "piece-"           /* starts each key; the bucket ID follows in 16 hexadecimal digits */

/* Whether the bucket caches pieces. */
bool flow_keeps_pieces(const struct bucket *b);

/* The pieces of one version of an object. */
struct flow_pieces {
        struct store *store;
        struct str name; /* borrowed */
        char stem[72];   /* the common prefix of their keys */
};
/* Initializes p for the cloud object with this metadata. */
void flow__pieces_init(struct flow_pieces *p, struct node *n, const struct bucket *b, struct str name, const struct obj_meta *m);
/* Whether the piece is cached. */
bool flow__piece_is_here(const struct flow_pieces *p, uint64_t index);
/* Reads and verifies a piece of exactly this size. False: it is not cached, or damaged. */
bool flow__piece_read(const struct flow_pieces *p, uint64_t index, char *to, size_t size);
/* Caches a piece, unless a disk is above the high watermark. */
void flow__piece_keep(const struct flow_pieces *p, uint64_t index, struct str data);
/* Whether any piece of a bucket that caches pieces is here. */
bool flow__has_pieces(struct node *n, const struct bucket *b);
/* Removes the pieces of all versions of an object. */
void flow__pieces_forget(struct node *n, const struct bucket *b, struct str name);

struct flow_pieces_sweep {
        const struct bucket *bucket; /* null: all */
        /* Whether a piece of this object is to be removed. b is null if the bucket no longer exists. */
        bool (*goes)(void *arg, const struct bucket *b, struct str name, const struct obj_meta *piece);
        bool (*go_on)(void *arg); /* called between steps; false stops the sweep with CANCELLED */
        void *arg, *go_on_arg;
        uint64_t bytes; /* output: the bytes removed */
};
/* Removes the pieces that goes() chooses. */
MUST_CHECK struct err *flow_pieces_sweep(struct node *n, struct flow_pieces_sweep *s);

#endif
