/* flow/write/owner.h (inside flow): the owner's side of a write. It never calls the writer.
 *
 * For a stream, the owner opens an ID, under which the writer stores slices or stages copies. The
 * ID stays open while the writer pins it (own/pins.h), and commits at most once. Once its commit
 * is requested, only the owner releases its data. Threads: workers. */
#ifndef ORLOP_FLOW_WRITE_OWNER_H
#define ORLOP_FLOW_WRITE_OWNER_H

#include "flow/own/source.h"

/* What is written. The names are borrowed. */
struct write_subject {
        struct obj_key object;
        struct obj_key key; /* of the data: the same, or a part in the bucket of uploads */
        int64_t size;       /* as stored; -1: unknown */
        bool moves;         /* it is being renamed, and so needs no quota */
};
/* A piece of an append is a part too. */
static inline bool flow__writes_part(const struct write_subject *s)
{
        return s->key.bid != s->object.bid;
}

/* Where a stream has placed its data. */
struct write_placed {
        uint64_t id;
        uint64_t slices;   /* how many are durable */
        struct str staged; /* the targets that have a copy, with a comma after each */
};

/* What the metadata record will say. */
struct write_record {
        enum cksum_type cksum_type;
        struct str cksum;
        bool skips_quota; /* of a part; it is not sent to other nodes */
        /* Of an object. Other nodes get only custom, custom_replace, cond, verify and skip_vc. */
        struct flow_put_options options;
        bool encrypted; /* by this write */
        /* Of an object that is not streamed; the last two may be null: */
        const struct bucket *bucket;      /* as it was at the begin */
        const struct obj_meta *dated;     /* see flow__put_date() */
        const struct flow_origin *origin; /* see flow_put_set_origin() */
        /* The result for an object, as that of flow_put_commit(): */
        struct obj_meta meta;
        bool same;
};

enum commit_result {
        WRITE_COMMITTED,
        WRITE_REFUSED,        /* it has had no effect, and the client gets the reason */
        WRITE_NOTHING_STORED, /* it has had no effect, and another owner or disk may take it */
        WRITE_UNKNOWN /* it may have taken effect, so a second attempt could apply it twice */
};
struct commit_outcome {
        enum commit_result result;
        struct err *err; /* owned; null only if it is committed */
};
/* Takes the result of a commit, here or at another node, and says what it means. */
MUST_CHECK struct commit_outcome flow__commit_outcome(struct err *e);

/* Commits an object or part whose data is in a local put, and ends that put. */
MUST_CHECK struct commit_outcome flow__write_commit_put(struct node *n,
                                                        const struct write_subject *subject,
                                                        struct put *put, struct write_record *r,
                                                        struct arena *a);

/* Checks the quotas, and opens an ID for the placement of `s`. It is a layout ID, or with the
 * shape 0 a ticket for copies. NOT_OWNER, QUOTA. */
MUST_CHECK struct err *flow__write_id_open(struct node *n, const struct snapshot *s,
                                           const struct write_subject *subject, uint64_t *ret);
/* Closes the ID, and commits its object or part. If nothing was stored, the error is NOT_OWNER.
 * An ID that is not open has an unknown result, because it may have been committed. */
MUST_CHECK struct commit_outcome flow__write_id_commit(struct node *n,
                                                       const struct write_placed *placed,
                                                       struct write_record *r, struct arena *a);
/* Closes the IDs that their writers have abandoned by `now` (clock_mono). INT64_MAX closes all. */
void flow__write_ids_expire(struct node *n, int64_t now);

#endif
