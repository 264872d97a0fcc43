/* cluster/state/traits.h: the facts about buckets that requests need from other modules' documents. For this folder alone.
 *
 * Each snapshot has them ready, and updates those of its predecessor from the documents that changed. snapshot.c implements
 * cluster/encryption.h, notifications.h and replication.h with them. */
#ifndef ORLOP_CLUSTER_STATE_TRAITS_H
#define ORLOP_CLUSTER_STATE_TRAITS_H

#include "cluster/encryption.h"
#include "cluster/state/docs.h"

enum trait { TRAIT_ENCRYPTED, TRAIT_NOTIFIES, TRAIT_POLICY, TRAIT_SENDS, TRAIT_REPLICA, TRAITS };

struct trait_item {
        atomic_uint refs;
        uint64_t bid;
        union {
                struct encryption by; /* TRAIT_ENCRYPTED */
                char prefix[120];     /* TRAIT_SENDS: of all replicated names; may be truncated */
        };
};

/* For each trait, the buckets that have it, by ID. All zero: those of no documents. */
struct traits {
        struct tree *of[TRAITS];
        struct tree *owned; /* the buckets that have an owner, by owner and then by ID */
};

/* Makes the traits of the documents `to` out of those of the documents `from`. NO_MEMORY. The caller frees *ret in any case. */
MUST_CHECK struct err *cluster__traits_follow(const struct traits *before, const struct docs *from, const struct docs *to,
                                              struct traits *ret);
/* See snapshot_owned_bucket(). */
uint64_t cluster__traits_owned(const struct traits *t, struct str user, size_t i);
/* Frees them. */
void cluster__traits_fini(struct traits *t);

#endif
