/* flow/site/version.h: the entries of s3/transfer.h, carried out by the owner of their name.
 * Threads: workers. */
#ifndef ORLOP_FLOW_SITE_VERSION_H
#define ORLOP_FLOW_SITE_VERSION_H

#include "flow/flow.h"
#include "s3/transfer.h"

/* What follows the head of an entry: its data and its tail. */
struct transfer_input {
        source_fn *read;
        void *arg;
        uint64_t left; /* bytes */
        bool broken;   /* a read has failed */
};
/* Reads exactly n of them. */
MUST_CHECK struct err *flow__input_read(struct transfer_input *in, void *p, size_t n);

/* Carries an entry out, and appends what it returns. NOT_OWNER, before anything is read. After an error some of the input
 * may be left. */
MUST_CHECK struct err *flow__transfer_here(struct node *n, const struct bucket *b, const struct s3_transfer *t,
                                           struct transfer_input *in, struct buf *ret);
/* Appends up to `most` names that have a version, each with its length, in order. Any node. */
MUST_CHECK struct err *flow__transfer_names(struct node *n, const struct bucket *b, struct str prefix, struct str after,
                                            unsigned most, struct buf *ret);
/* Appends the pairs of a version as another cluster gets them: with its ETag, and with only the kind of a server-side key. */
void flow__portable_pairs(const struct obj_meta *m, struct buf *ret);
/* Whether two results of that are equal, apart from server-side encryption, which is each cluster's own. */
bool flow__same_pairs(struct str a, struct str b);
/* Whether, by their pairs, a copy is plaintext although its original has server-side encryption. */
bool flow__lacks_encryption(struct str copy, struct str original);

/* Whether a version would lose a legal hold, or retention that is in force, if it got the metadata `next`. */
bool flow_weakens_lock(struct str pairs, struct str next);
/* Begins to write a version of a backup with its ID and date, at its owner. `as` outlives the write, and a `born` of 0 in
 * it is set so that the version becomes current. *ret is null for a delete marker, and for a version that exists and has
 * only got its metadata. PRECONDITION: it would weaken a lock, or replace a version against o->cond. */
MUST_CHECK struct err *flow_version_restore(struct node *n, const struct bucket *b, struct str name,
                                            struct obj_meta *as, const struct flow_put_options *o,
                                            struct flow_put **ret);

#endif
