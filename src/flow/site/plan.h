/* flow/site/plan.h: decisions about the versions of one name when two sites have diverged
 * (docs/design/recovery.md). "Here" is the site that sends. No I/O; any thread. */
#ifndef ORLOP_FLOW_SITE_PLAN_H
#define ORLOP_FLOW_SITE_PLAN_H

#include <stdatomic.h>

#include "flow/site/config.h"
#include "s3/transfer.h"

/* The versions of one name, newest first. */
struct site_versions {
        struct s3_transfer *list;
        size_t n;
};
/* The same version in a list, or null. */
const struct s3_transfer *flow__version_find(const struct site_versions *in,
                                             const struct s3_transfer *v);
/* The version of a list that shares the ID "null" with v, or null. */
const struct s3_transfer *flow__version_rival(const struct site_versions *in,
                                              const struct s3_transfer *v);
/* When the version or its metadata was last written at its site. */
uint64_t flow__version_written(const struct s3_transfer *v);

/* A Bloom filter of the deletes in a backlog, by flow_change_delete_hash(). */
struct site_deletes {
        uint64_t count, bits[128];
};
/* Adds a delete. */
void flow__deletes_add(struct site_deletes *d, uint32_t hash);
/* The count and the bits as an array; null if there are no deletes. The caller json_decref()s. */
json_t *flow__deletes_json(const struct site_deletes *d);
/* Adds the deletes of such an array. */
void flow__deletes_merge(struct site_deletes *d, const json_t *array);

/* ---- what a new replication would destroy ---- */

enum site_loss {
        LOSS_TOTAL,     /* all versions at the destination */
        LOSS_DESTROYED, /* deleted, overwritten or unlocked */
        LOSS_LOCKED,    /* of those */
        LOSS_PROMOTED,  /* changes that the destination has made since its promotion */
        LOSS_REVIVED,   /* versions that a promoted site has deleted, and that would return */
        LOSS_NEWER,     /* copies of another source that an older version would replace */
        LOSS_KINDS
};
struct site_losses {
        bool going_back; /* this site was promoted from the destination */
        uint64_t
                promoted; /* when this site was, if going back; else when the destination was, or 0 */
        uint64_t delivered; /* the promoted site had received all older versions; 0: unknown */
        uint64_t claimed;   /* newer versions are this source's own; 0: it has none there */
        _Atomic uint64_t counts[LOSS_KINDS];
};
/* Adds one name to the counts. Returns whether it would lose anything. */
bool flow__count_losses(struct site_losses *l, const struct site_config *c, bool versioned,
                        struct str name, const struct site_versions *here,
                        const struct site_versions *there);

/* ---- failback: "here" was promoted, and "there" is its former source ---- */

struct site_merge {
        bool rebuilt;                /* the other bucket is not the original */
        bool trust_deletes;          /* its backlog accounts for all old versions that it lacks */
        struct site_deletes deletes; /* in that backlog */
        uint64_t backlog_from;       /* none of them is older */
        bool versioned;
        bool own_lifecycle; /* rules that the other site lacks may have expired versions here */
        uint64_t promoted, delivered;
        uint64_t rolled_back;     /* the other site may have lost the changes since then; 0: none */
        struct site_config rules; /* of the former replication; without rules if they are unknown */
};
/* Counts of versions, for one name. */
struct site_outcome {
        unsigned total, copied, deleted, updated; /* at the other site */
        unsigned kept;                            /* writes that only the other site has */
        unsigned absent;      /* versions that the other site seems to have deleted */
        const char *conflict; /* static; null: none */
};
enum merge_step { MERGE_COPY, MERGE_UPDATE, MERGE_DELETE, MERGE_SAVE /* under another name */ };
typedef struct err *merge_step_fn(void *arg, enum merge_step step, const struct s3_transfer *v);
/* Calls fn for each change at the other site, in a safe order. */
MUST_CHECK struct err *flow__merge_name(const struct site_merge *m, struct str name,
                                        const struct site_versions *here,
                                        const struct site_versions *there, merge_step_fn *fn,
                                        void *arg, struct site_outcome *ret);

#endif
