/* flow/own/ask.h (inside flow): calls to other members about keys. Errors of the way there are
 * UNAVAILABLE and name the target. */
#ifndef ORLOP_FLOW_OWN_ASK_H
#define ORLOP_FLOW_OWN_ASK_H

#include "flow/own/cause.h"
#include "flow/own/parcel.h"
#include "flow/own/source.h"
#include "flow/own/specs.h"

/* Takes the error of a call to the target `id`. What the target said about the object stays; any other
 * error becomes UNAVAILABLE. */
MUST_CHECK struct err *flow__peer_err(struct err *e, const char *id);
/* Decodes a response that is one parcel's record; its strings are in the arena. MALFORMED. */
MUST_CHECK struct err *flow__peer_decode(struct str body, struct arena *a, struct parcel *ret);
/* Finds the bucket that another member asks about, which may be newer than this node's snapshot. The
 * caller unpins *ret_snapshot, also after an error. BUCKET_NOT_FOUND. */
MUST_CHECK struct err *flow__peer_bucket(struct node *n, uint64_t bid, const struct snapshot **ret_snapshot,
                                         const struct bucket **ret);
/* What the member has of a key: live, tombstone or moved marker, or nothing (parcel.absent);
 * strings in the arena. UNAVAILABLE too while the member has not seen `epoch`. */
MUST_CHECK struct err *flow__peer_record(struct node *n, const struct cluster_member *m,
                                         uint64_t bid, struct str name, uint64_t epoch,
                                         int64_t deadline, struct arena *a, struct parcel *ret);
/* As flow_head, of an object that lies at another member. CONFLICT: not any more. */
MUST_CHECK struct err *flow__peer_head(struct node *n, const struct cluster_member *m,
                                       const struct bucket *b, struct str name, struct arena *a,
                                       struct obj_meta *ret);
/* The calls to an owner end with NOT_OWNER if it says that it is none. In a replicated bucket they also do if it does
 * not respond and has changed nothing. This then frees *e, pauses and returns true, so that the caller tries again.
 * After ten seconds *e becomes UNAVAILABLE instead. *deadline is 0 at first. */
bool flow__ask_again(int64_t *deadline, struct err **e);
/* Takes e. A write that a failing disk has not stored becomes NOT_OWNER, so that its sender repeats it. */
MUST_CHECK struct err *flow__again_if_unstored(struct err *e);
/* As flow_head, by the owner. */
MUST_CHECK struct err *flow__peer_stat(struct node *n, const struct cluster_member *m,
                                       const struct bucket *b, struct str name, struct arena *a,
                                       struct obj_meta *ret);
/* Opens all data of the copy with this stamp, in order to store it. CONFLICT: it is not there any more. */
MUST_CHECK struct err *flow__peer_open(struct node *n, const struct rpc_peer *peer, uint64_t bid,
                                       struct str name, struct stamp stamp,
                                       struct http_reply **ret);
/* Has the owner write an object. NOT_OWNER: it says that it is none; else the errors of
 * flow_put_commit. */
MUST_CHECK struct err *flow__peer_write(struct node *n, const struct cluster_member *m,
                                        const struct bucket *b, struct str name,
                                        const struct flow_put_options *o,
                                        const struct flow_source *s, struct flow_written *ret);
/* One object on its way. */
struct flow_sending {
        struct parcel parcel;
        struct flow_source source;
        struct content *local; /* what `source` reads in a rebalance, or null */
        struct parcel_result result; /* out */
};
/* Sends a page of writes to their owner, which it is under `s`. NOT_OWNER: nothing was done. After any other error, each
 * write may have taken effect. */
MUST_CHECK struct err *flow__peer_write_many(struct node *n, const struct snapshot *s, const struct cluster_member *m,
                                             const struct bucket *b, const struct flow_put_options *o,
                                             const struct flow_sending *list, unsigned count, struct buf *answer);
/* Sends records with their contents to their owner under this epoch and waits until it has taken
 * them. CONFLICT: another epoch there. */
MUST_CHECK struct err *flow__peer_send(struct node *n, const struct cluster_member *m,
                                       uint64_t epoch, struct flow_sending *list, unsigned count);
/* What the owner of a shard answers for flow_shard_index_anywhere(): the index, appended to b.
 * NOT_OWNER: it says that it is none. */
MUST_CHECK struct err *flow__peer_shard_index(struct node *n, const struct cluster_member *m,
                                              const struct bucket *b, struct str name, size_t max,
                                              struct buf *answer);
/* As flow__peer_stat() for a stored name, but the owner treats it as a read and retains the data. */
MUST_CHECK struct err *flow__peer_current(struct node *n, const struct cluster_member *m, const struct bucket *b,
                                          struct str name, struct arena *a, struct obj_meta *ret);
/* Whether the peer has been declared down, so that a call would probably wait for its timeout. */
bool flow__peer_is_down(struct node *n, const struct rpc_peer *peer);
/* Has the owner do flow_fetch(). */
MUST_CHECK struct err *flow__peer_fetch(struct node *n, const struct cluster_member *m,
                                        const struct bucket *b, struct str name);
/* Responds with those bytes of c, which it takes on success. */
MUST_CHECK struct err *flow__send_content(struct rpc_req *rq, struct content *c, const struct wanted_bytes *w);

/* The answers: answer.c. */
extern const struct rpc_route flow__peer_routes[];

#endif
