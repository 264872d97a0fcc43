/* flow/replica/install.h (inside flow): making this node's copy of a name equal to another target's.
 * Threads: workers; the caller holds the name's write lock (own/claim.h), except for a prefetch. */
#ifndef ORLOP_FLOW_REPLICA_INSTALL_H
#define ORLOP_FLOW_REPLICA_INSTALL_H

#include "flow/own/claim.h"
#include "flow/replica/calls.h"
#include "flow/replica/prefetch.h"

struct install_options {
        const struct cluster_member *from; /* where missing data is read first; null: nowhere */
        struct data_policy data;
        bool is_write;                     /* state->base is all that the owner had */
        bool merge;                        /* versions that are only here stay, if the head is the same */
        bool unconfirmed;                  /* the owner is about to send the result to the holders */
        uint64_t checked;                  /* the epoch under which the owner has checked it, or 0 */
        struct staged **file; /* null, or the head's included data; set to null when it is taken */
        struct prefetch *prefetched;       /* data that need not be read again, or null */
};
/* The space that the data of an install may take. */
enum space_purpose flow__purpose_of(const struct bucket *b, struct data_policy data);
/* Replaces the name here with `state`, atomically, at the gate of the snapshot's epoch. Data is
 * gathered first, outside the gate, so the copy that is here stays intact until the switch. A copy
 * that is equal already is not written. PRECONDITION: the base revision is missing, or data is and
 * there is no source. CONFLICT: a higher revision is here, or another epoch has begun.
 * NO_SPACE: with data.may_defer, the records were installed nevertheless. */
MUST_CHECK struct err *flow__replica_install(struct node *n, const struct snapshot *s, const struct bucket *b,
                                             const struct name_state *state, const struct install_options *o);
/* The arguments and the result of one such call. */
struct flow_install {
        const struct snapshot *snap;
        const struct bucket *bucket;
        const struct name_state *state;
        const struct install_options *options;
        struct flow_claim *claim; /* null, or the name's lock, which is released as soon as the result is known */
        struct err *err;          /* out */
};
/* Installs different names with one commit on each disk. If there are several, their states must bring all data. */
void flow__replica_install_page(struct node *n, struct flow_install *const *list, unsigned count);
/* Reads the data that flow__replica_install() would need for `state`, and changes no record. Versions
 * that cannot be read are left to the install. CONFLICT: another epoch has begun. */
MUST_CHECK struct err *flow__replica_prefetch(struct node *n, const struct snapshot *s, const struct bucket *b,
                                              const struct name_state *state, const struct cluster_member *from,
                                              struct prefetch **ret);
/* Reads the data of this node's damaged row from a target that has verified its own, and changes no record. It requires no
 * lock. UNAVAILABLE: no target has sent it. */
MUST_CHECK struct err *flow__replica_refetch(struct node *n, const struct snapshot *s, const struct bucket *b,
                                             const struct parcel *row, struct staged **ret);
/* store_name_replace() at the gate of the snapshot's epoch. CONFLICT: the name has another revision
 * than `expect`, or another epoch has begun. */
MUST_CHECK struct err *flow__replica_replace(struct node *n, const struct snapshot *s, uint64_t bid,
                                             struct revision expect, const struct name_row *rows, size_t count);
/* Drops this node's copy of a name if it still has this revision, and leaves a moved marker. */
MUST_CHECK struct err *flow__replica_drop(struct node *n, const struct snapshot *s, const struct bucket *b,
                                          struct str name, struct revision revision);

#endif
