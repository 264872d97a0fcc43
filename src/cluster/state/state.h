/* cluster/state/state.h: the state as a value, and its documents. For this folder alone. */
#ifndef ORLOP_CLUSTER_STATE_STATE_H
#define ORLOP_CLUSTER_STATE_STATE_H

#include "cluster/control.h"
#include "cluster/rules/epochs.h"
#include "cluster/state/bucket_set.h"
#include "cluster/state/docs.h"

/* A configuration that several snapshots share. */
struct shared_config {
        atomic_uint refs;
        struct config *c;
};

/* Bit of the ids of ais buckets (wire). */
#define BID_AIS ((uint64_t)1 << 63)

/* Who this process is: written once. */
struct identity {
        char uuid[CLUSTER_UUID_MAX + 1], member[NODE_ID_MAX + 1];
        char proxy[NODE_ID_MAX + 1], target[NODE_ID_MAX + 1]; /* "": not its role */
        uint64_t voter_id;
        int64_t created_ns;
};

/* A process as the state knows it; compared as bytes, so padding is zero. */
struct member {
        struct cluster_member m;
        struct cluster_addr addr[CLUSTER_NETS];
        char more_urls[CLUSTER_MORE_URLS_SIZE];
        uint64_t voter_id, since, feature_level; /* since: epoch with which it came (back) */
        uint64_t crash; /* identifies its last start after a crash (member/crash.h), or 0 */
        uint64_t size;  /* of the working disks for which m.weight stands; 0: unknown */
        uint32_t fitted; /* m.weight as placements use it (weights.h); 0: not computed yet */
};

/* The state as a value: what a change edits. */
struct state {
        char uuid[CLUSTER_UUID_MAX + 1];
        int64_t created_ns;
        uint64_t generation, feature_level;
        uint64_t smap_version, bmd_version, config_version, next_bid;
        char primary[NODE_ID_MAX + 1]; /* member; "" until one has led */
        uint64_t term;                 /* in which it began to */
        uint64_t settled_hlc;
        bool by_size; /* a target that joins gets its size as its weight */
        struct epochs epochs;
        struct member *members; /* sorted by id */
        unsigned member_count;
        struct bucket_set buckets;
        struct shared_config *config;   /* persistent */
        struct docs docs;               /* those that are not decoded here */
        /* Of this process alone, in no document: */
        struct doc_ref *overrides;      /* state/node_config.c; null: none */
        struct shared_config *own;      /* config with those; may be the same object */
        struct shared_config *in_force; /* with transient values, too; may be the same object */
        struct cluster_mountpath *mountpaths; /* heap, texts too; sorted by path */
        size_t mountpath_count;
};

/* ---- state/state.c: parts, copies ---- */

/* A shared configuration that owns c, also when it fails; null when out of memory. */
struct shared_config *cluster__state_config_new(struct config *c);
/* One more reference. */
struct shared_config *cluster__state_config_ref(struct shared_config *c);
/* One less; null is fine. */
void cluster__state_config_unref(struct shared_config *c);
/* A copy that can be edited; it shares what is shared. ERR_NO_MEMORY. */
MUST_CHECK struct err *cluster__state_clone(const struct state *s, struct state *ret);
/* Frees what it holds; zeroes it. */
void cluster__state_fini(struct state *s);
/* The member of this id (only its own, not that of a node), or null. Valid until members come or go. */
struct member *cluster__state_member(const struct state *s, struct str id);
/* The member of this id, or of one of its nodes' ids. */
struct member *cluster__state_member_of(const struct state *s, struct str id);
/* Adds or replaces. ERR_NO_MEMORY. */
MUST_CHECK struct err *cluster__state_member_put(struct state *s, const struct member *m);
/* Takes it out, if it is there. */
void cluster__state_member_remove(struct state *s, struct str id);
/* The set of owners that members and flags ask for becomes the placement. Errors of cluster__epochs_change. */
MUST_CHECK struct err *cluster__state_place(struct state *s, bool forced);
/* Replaces the list of mountpaths by copies. ERR_INVALID, ERR_NO_MEMORY. */
MUST_CHECK struct err *cluster__state_mountpaths_set(struct state *s, const struct cluster_mountpath *mps, size_t n);
/* The persistent configuration becomes this one (the reference is taken); transient values stay in force. */
MUST_CHECK struct err *cluster__state_config_take(struct state *s, struct shared_config *next);
/* A state becomes that of a cluster that this process founds: itself as the only member, the first placement. Addresses
 * are still empty. */
MUST_CHECK struct err *cluster__state_found(struct state *s, const struct identity *id, uint64_t feature_level);
/* Writes identity, versions and the primary's URL into the persistent configuration of s. `now` is the time of the
 * change, 0: none. */
MUST_CHECK struct err *cluster__state_config_stamp(struct state *s, int64_t now_ns);

/* ---- state/node_config.c ---- */

/* Drops transient values, except those of "auth.*": a reset never switches authentication off. arg is unused. */
MUST_CHECK struct err *cluster__drop_transient(void *arg, struct state *s);
/* The configuration with what this process has set for itself over it; itself, if there is nothing, or it does not fit.
 * The caller owns a reference. NO_MEMORY. */
MUST_CHECK struct err *cluster__own_config(struct shared_config *config, const struct doc_ref *overrides,
                                           struct shared_config **ret);

/* ---- state/state_docs.c: documents ---- */

/* Options that programs of before it pass over, as they do with any document they do not know. */
#define DOC_OPTIONS "options/cluster"

/* Appends the document's text. */
MUST_CHECK struct err *cluster__encode_cluster(const struct state *s, struct buf *b);
/* See cluster__encode_cluster. */
MUST_CHECK struct err *cluster__encode_member(const struct member *m, struct buf *b);
/* See cluster__encode_cluster. Common values are left out. */
MUST_CHECK struct err *cluster__encode_bucket(const struct bucket *bucket, struct buf *b);
/* See cluster__encode_cluster. apart: DOC_OPTIONS, else `config`. */
MUST_CHECK struct err *cluster__encode_config(const struct config *c, bool apart, struct buf *b);
/* A member out of its document. MALFORMED. */
MUST_CHECK struct err *cluster__decode_member(struct str id, const json_t *j, struct member *ret);
/* Whether it is decoded here, or kept as it is. */
bool cluster__doc_is_typed(struct str key);
/* One document put or removed. MALFORMED names it; then s may be changed in part. */
MUST_CHECK struct err *cluster__state_take(struct state *s, const struct doc *d);

/* ---- state/state_diff.c ---- */

/* Documents that differ between two states, each with the modify index that it has in the table (0: absent). */
struct diff {
        struct doc_ref **list;
        struct doc *docs; /* views into list, for an engine */
        size_t n, cap;
};
/* from may be all zero: then everything. NO_MEMORY. */
MUST_CHECK struct err *cluster__diff(const struct state *from, const struct state *to, const struct docs *table,
                                     struct diff *ret);
/* Frees it. */
void cluster__diff_fini(struct diff *d);

#endif
