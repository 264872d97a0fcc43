/* flow/own/limits_priv.h: the table that limits.c reads and room.c works with. For these two alone. */
#ifndef ORLOP_FLOW_OWN_LIMITS_PRIV_H
#define ORLOP_FLOW_OWN_LIMITS_PRIV_H

#include "flow/own/limits.h"
#include "os/thread.h"

/* What another target said of its part when it was asked last. */
struct limit_heard {
        char id[NODE_ID_MAX + 1];
        struct flow_amount kept;
};
struct limit {
        char *of;       /* the document's key without "quota/" */
        uint64_t id;    /* hash of it */
        struct flow_limit is;
        uint64_t *bids; /* whose objects count */
        size_t nbids;
        struct flow_amount taken; /* by writes under way */
        struct flow_amount grant; /* what may lie here, those included */
        uint64_t unfinished_left; /* bytes of parts that this target accepts before it measures again */
        int64_t measured_ns;
        struct limit_heard *heard;
        unsigned nheard;
        bool asking, lost; /* the others are being asked; one of them asked meanwhile, and goes first */
};
struct limit_of_bucket {
        uint64_t bid;
        unsigned at; /* in the list */
};
struct flow_limits {
        struct mutex lock;     /* RANK_FLOW; guards what follows */
        struct cond changed;   /* room was given back, or the others have answered */
        struct limit *list;    /* sorted by `of` */
        size_t n;
        struct limit_of_bucket *buckets; /* sorted by bid */
        size_t nbuckets;
        struct mutex reading;  /* RANK_CLUSTER: one at a time reads the documents */
        _Atomic uint64_t seq;  /* of the snapshot after which they were read */
        _Atomic unsigned kinds; /* enum flow_limited: of which there are any */
};

/* Reads the documents if the state has changed since. Workers. */
MUST_CHECK struct err *flow__limits_follow(struct node *n);
/* The limit of this name; null: there is none. Lock held. */
struct limit *flow__limit_find(struct flow_limits *l, struct str of);
struct limit *flow__limit_by_id(struct flow_limits *l, uint64_t id);
/* The next of a bucket's limits of space from *at on, which begins with 0; null: no more. Lock held. */
struct limit *flow__limit_next(struct flow_limits *l, uint64_t bid, size_t *at);
/* What lies here of it. */
struct flow_amount flow__limit_held(struct node *n, const struct limit *x);

#endif
