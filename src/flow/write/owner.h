/* flow/write/owner.h (inside flow): the owner's side of a streamed write (writer.h).
 *
 * The owner opens an id, under which the writer stores slices or stages copies. The id stays open while the writer pins
 * it (own/pins.h), and commits at most once. Once its commit is requested, only the owner releases its data.
 * Threads: workers. */
#ifndef ORLOP_FLOW_WRITE_OWNER_H
#define ORLOP_FLOW_WRITE_OWNER_H

#include "flow/flow.h"
#include "net/rpc.h"

/* What will be written. */
struct write_plan {
        const struct bucket *bucket;
        struct str name;
        struct obj_key
                key;   /* where the data is stored: the same, or a part in the bucket of uploads */
        uint64_t size; /* as stored */
};

/* What the writer knows after the last byte. */
struct write_report {
        uint64_t id;
        uint64_t slices;   /* how many are durable */
        struct str staged; /* the targets that have a copy, with a comma after each */
        enum cksum_type cksum_type;
        struct str cksum;
        /* Of an object: */
        struct flow_put_options
                options; /* custom, custom_replace, cond, verify and skip_vc count */
        bool encrypted;  /* by this write */
        /* The result for an object, as that of flow_put_commit(): */
        struct obj_meta meta;
        bool same;
};

/* Checks the quotas, and opens an id for the placement of `s`. NOT_OWNER, QUOTA. */
MUST_CHECK struct err *flow__write_id_open(struct node *n, const struct snapshot *s,
                                           const struct write_plan *plan, uint64_t *ret);
/* Closes the id, and commits the object or part. */
MUST_CHECK struct err *flow__write_id_commit(struct node *n, struct write_report *r,
                                             struct arena *a);
/* Closes the ids that their writers have abandoned by `now` (clock_mono). INT64_MAX closes all. */
void flow__write_ids_expire(struct node *n, int64_t now);

extern const struct rpc_route flow__write_id_routes[];

#endif
