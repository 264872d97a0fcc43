/* flow/migrate/slices.h (inside flow/migrate): reading the slices of the old erasure coding
 * (docs/format/slice.md).
 *
 * That coding stored each object whole at its owner, and D+P-1 slices at other targets. The slices no
 * longer change. Threads: workers. Everything here may wait for other nodes. */
#ifndef ORLOP_FLOW_MIGRATE_SLICES_H
#define ORLOP_FLOW_MIGRATE_SLICES_H

#include "base/stream.h"
#include "ec/codec.h"
#include "flow/flow.h"
#include "flow/migrate/wire.h"
#include "flow/own/parcel.h"
#include "net/rpc.h"
#include "net/rpc_fields.h"

#define CODED_MAX (2 * EC_PIECES_MAX)

/* One slice, as a target reported it. */
struct coded_row {
        struct store_slice slice;
        const struct cluster_member *at;
};
/* Targets that may have had more than they reported: they do not respond, or have lost a disk. */
struct coded_doubt {
        const struct cluster_member *of[CODED_MAX];
        unsigned n;
        unsigned lacking; /* how many of these respond */
        unsigned
                removed; /* further targets that were removed as lost, and whose repair is not finished */
        bool may_return; /* a target or disk that is away has not been declared lost */
};
/* What the targets have of a name. */
struct coded_answer {
        struct coded_row *rows;
        unsigned n;
        unsigned silent; /* how many targets are down or do not respond */
        struct coded_doubt doubt;
};
/* Asks all targets. The rows are in the arena, and refer to the members of `s`. */
MUST_CHECK struct err *flow__coded_ask(struct node *n, const struct snapshot *s,
                                       const struct bucket *b, struct str name, struct arena *a,
                                       struct coded_answer *ret);
/* Appends this target's rows of a name. */
MUST_CHECK struct err *flow__coded_rows_of(struct node *n, uint64_t coding, struct str name,
                                           struct buf *ret);

struct coded_object {
        struct parcel record;
        uint64_t coding;              /* the ID under which its slices are stored */
        const struct coded_row *rows; /* all that were found */
        unsigned nrows;
};
/* Finds the newest generation that has enough slices: record.absent, a tombstone, or an object. It borrows from `all`.
 * UNAVAILABLE: more targets or disks are missing than the coding tolerates. */
MUST_CHECK struct err *flow__coded_find(const struct bucket *b, struct str name,
                                        const struct coded_answer *all, struct coded_object *ret);
/* Consumes the object's bytes, which it gets by calling read(source, ...) until that returns none. */
typedef struct err *coded_sink_fn(void *arg, source_fn *read, void *source);
/* Calls sink, and again with other slices whenever one cannot be read. CORRUPT: too few can. */
MUST_CHECK struct err *flow__coded_read(struct node *n, const struct coded_object *o,
                                        coded_sink_fn *sink, void *arg);

/* The rows (wire.h) of the names in the body, each with its length. */
struct coded_rows_args {
        uint64_t coding;
        bool lacks; /* the rows follow a note if the target has lost a disk */
};
/* The bytes of one slice. */
struct coded_slice_args {
        struct obj_key key; /* the coding, and the object's name */
        uint64_t write;
};
extern const struct rpc_spec flow__coded_rows_spec, flow__coded_slice_spec;

#endif
