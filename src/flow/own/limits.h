/* flow/own/limits.h: what is laid down for buckets and users: how much they may store, and how fast they may ask.
 *
 * Each is a document of the cluster's state, "quota/ID" of a bucket (its id in 16 hexadecimal digits) or "quota/user:NAME":
 * {bytes, objects, requests, traffic}, the last two in a second; what is absent has no limit. "quota/ID" may have `user` besides:
 * whose the bucket is, if S3 does not know. They are read when something in the state has changed and somebody asks.
 *
 * Space is counted where objects lie (store_held). Each target may fill a part of the quota, its grant, and asks the others for
 * theirs when that is used up: all grants together never pass the quota. room.c has the rules. */
#ifndef ORLOP_FLOW_OWN_LIMITS_H
#define ORLOP_FLOW_OWN_LIMITS_H

#include "flow/flow.h"
#include "net/rpc.h"

#define LIMITS_DOC "quota/"
#define LIMITS_USER "user:"

struct flow_amount {
        uint64_t bytes, objects;
};
struct flow_limit {
        struct flow_amount space;   /* 0: no limit; likewise below */
        uint64_t requests, traffic; /* in a second; traffic in bytes, both ways */
};
/* Reads such a document; *ret_user is borrowed from it. INVALID. Pure. */
MUST_CHECK struct err *flow_limit_read(const json_t *doc, struct flow_limit *ret, struct str *ret_user);

struct flow_limits;
/* Makes and ends the table of a node. */
MUST_CHECK struct err *flow__limits_new(struct flow_limits **ret);
/* See flow__limits_new. Null is fine. */
void flow__limits_free(struct flow_limits *l);

enum flow_limited { LIMITED_SPACE = 1, LIMITED_RATE = 2 };
/* Whether a request about this bucket by this user may meet a limit of these kinds, or that is not known at once. Loops may
 * call it: two loads where nothing is laid down. */
bool flow_is_limited(struct node *n, const struct snapshot *s, uint64_t bid, struct str user, unsigned kinds);
/* Whether any bucket or user may have a limit of its rate. */
bool flow_has_rate_limits(struct node *n, const struct snapshot *s);
/* The rates of a bucket, and of a user; zero: no limit. Workers. */
MUST_CHECK struct err *flow_rates_of(struct node *n, uint64_t bid, struct str user, struct flow_limit *ret_bucket,
                                     struct flow_limit *ret_user);

/* Room that a write has taken until it is counted or has failed. All-zero: none was asked for. */
struct flow_room {
        uint64_t of[6]; /* the limits that it concerns, 0: none */
        struct flow_amount taken;
};
/* Room for an object of so many bytes in place of the one that has the name, if there is one. QUOTA; UNAVAILABLE: others have it, and can
 * not be asked. May block. */
MUST_CHECK struct err *flow__room_take(struct node *n, const struct bucket *b, struct str name, uint64_t size, struct flow_room *ret);
/* The same without waiting; false: only flow__room_take() can tell. Loops may call it. */
bool flow_room_take_now(struct node *n, const struct snapshot *s, const struct bucket *b, uint64_t size, struct flow_room *ret);
/* Reads the limits of the newest snapshot, so that flow_room_take_now() can tell. May block. */
void flow__room_prepare(struct node *n);
/* Gives it back: the object is counted by now, or there will be none. Loops may call it. */
void flow_room_give(struct node *n, struct flow_room *r);
/* QUOTA: there is no room for so many bytes, whatever they replace. For who is about to receive them. */
MUST_CHECK struct err *flow__room_check(struct node *n, const struct bucket *b, struct str name, uint64_t size);

/* Measures the bytes of unfinished uploads and appends to these buckets in the whole cluster. */
typedef struct err *flow_measure_fn(struct node *n, const uint64_t *bids, size_t count,
                                    uint64_t *ret);
/* Counts a part or a piece. Unfinished data may be as large as a quota, besides the objects. QUOTA. May block. */
MUST_CHECK struct err *flow__room_unfinished(struct node *n, uint64_t bid, uint64_t size,
                                             flow_measure_fn *measure);
/* The quota of a bucket, and what lies of it on this node. False: it has none, or that is not known at once. */
bool flow_quota_of(struct node *n, uint64_t bid, struct flow_amount *ret_most, struct flow_amount *ret_held);
/* What lies on this node of a limit, by the key of its document without "quota/". */
MUST_CHECK struct err *flow_limit_used(struct node *n, struct str of, struct flow_amount *ret);
/* Returns a bucket's size in the whole cluster. It must not block. */
typedef struct flow_amount flow_stored_fn(const void *arg, uint64_t bid);
/* The growth that the quotas of a bucket, its user and their teams allow. UINT64_MAX: no limit. Workers. */
MUST_CHECK struct err *flow_quota_left(struct node *n, uint64_t bid, flow_stored_fn *stored,
                                       const void *arg, struct flow_amount *ret);

extern const struct rpc_route flow__room_routes[];

#endif
