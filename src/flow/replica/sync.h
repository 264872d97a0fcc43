/* flow/replica/sync.h (inside flow): the owner's part of replication (docs/design/redundancy.md).
 *
 * Before the owner acts on a name, its copy must be the highest revision (takeover). Before a client
 * sees a revision, all holders must have it (confirmation). `s` is the snapshot under which this node
 * owns the name, and `b` is the bucket in that snapshot.
 *
 * Threads: workers. Errors: CONFLICT: another epoch has begun, so start again. UNAVAILABLE: a target
 * that is needed does not respond. */
#ifndef ORLOP_FLOW_REPLICA_SYNC_H
#define ORLOP_FLOW_REPLICA_SYNC_H

#include "flow/own/begin.h"
#include "flow/replica/local.h"

/* Whether the copy here, with this head, is known to be the highest revision. `head` may be null; the
 * result is then true only if that holds for any copy. Loops may call it. */
bool flow__replica_is_checked(struct node *n, const struct snapshot *s, const struct bucket *b, uint64_t digest,
                              const struct obj_meta *head);
/* Takes the name of `key` over, if that is needed. With ret_source, large data may stay where it is:
 * *ret_source is then the target to read it from. */
MUST_CHECK struct err *flow__replica_take_over(struct node *n, const struct snapshot *s, const struct bucket *b,
                                               struct str key, int64_t deadline,
                                               const struct cluster_member **ret_source);
/* The same as flow_protocol.take_over. */
MUST_CHECK struct err *flow__replica_own(struct node *n, struct flow_ownership *o, const struct bucket *b, struct flow_takeover *t);
/* Waits until what was just read of a name is confirmed. */
MUST_CHECK struct err *flow__replica_await(struct node *n, const struct snapshot *s, const struct bucket *b,
                                           struct str key, int64_t deadline);

struct sync_request {
        const char *also;    /* a further target to ask, or null */
        uint64_t ticket;     /* of data that the holders have staged for `made`, or 0 */
        /* For a write that has not reached all holders: what it made from what, and whether it added data. */
        struct revision base, made;
        bool adds_data;
        bool for_client;     /* see struct data_policy */
        uint64_t prefetch;   /* the ticket of what the holders have read ahead, or 0 */
        /* Null in a repair. If set, holders may defer data, and new ones may get a placeholder. The result has a bit for
         * each holder with a placeholder, in the order of flow__other_holders(). */
        unsigned *ret_left_out;
};
/* Takes a name over, copies it to all current holders that lack it, and confirms it. *ret is its
 * revision. The caller holds the name's write lock. */
MUST_CHECK struct err *flow__replica_sync_locked(struct node *n, const struct snapshot *s, const struct bucket *b,
                                                 struct str name, const struct sync_request *rq,
                                                 struct revision *ret);
/* Makes the current holders that have deferred the name's data read it. The caller holds the name's write lock. */
MUST_CHECK struct err *flow__replica_fill_locked(struct node *n, const struct snapshot *s, const struct bucket *b,
                                                 struct str name);
/* flow__replica_sync_locked() from any holder, without the lock: the owner is asked to do it if it is another target.
 * The holders read the data of a large name before the lock is taken. *ret_copied, which may be null,
 * says whether this call gave the name to a holder that lacked it. */
MUST_CHECK struct err *flow__replica_sync(struct node *n, const struct snapshot *s, const struct bucket *b,
                                          struct str name, struct revision *ret, bool *ret_copied);
/* The owner's part of that, for the target `from`, whose copy counts too. `file` is as in struct offer_args. */
MUST_CHECK struct err *flow__replica_take_offer(struct node *n, const struct snapshot *s,
                                                const struct bucket *b, struct str name,
                                                const char *from, uint64_t file,
                                                struct revision *ret, bool *ret_copied);

#endif
