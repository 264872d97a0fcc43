/* cluster/discover.h: before cluster_open(): a node that has no cluster finds one by names to look up and a secret that all
 * nodes have, or learns that it is the one to make it.
 *
 * It listens on its cluster port meanwhile, since others ask it the same. Main thread; rounds block for some seconds. */
#ifndef ORLOP_CLUSTER_DISCOVER_H
#define ORLOP_CLUSTER_DISCOVER_H

#include "base/buf.h"
#include "base/err.h"
#include "base/str.h"
#include "os/pool.h"

#define DISCOVER_SECRET_MIN 16 /* characters */
#define DISCOVER_EXPECT 3      /* unless somebody says otherwise */
#define DISCOVER_NODES_MAX 64

/* All borrowed. */
struct discover_opts {
        struct str secret;
        struct str names;   /* "NAME:PORT[,…]": every address of each is asked */
        bool joins_only;    /* a target alone: it makes no cluster, and does not count for who does */
        unsigned expect;    /* nodes without a cluster that must be there before one is made: more than half of those that
                               start together */
        const char *listen; /* the cluster port */
        const char *host;   /* what others are told of it */
        uint16_t port;
        struct pool *pool;
};
/* INVALID: a name has no port. */
MUST_CHECK struct err *discover_check_names(struct str names);
struct discover;
/* Listens. INVALID: a name without a port, too short a secret; IN_USE and other errors of the server. */
MUST_CHECK struct err *discover_new(const struct discover_opts *o, struct discover **ret);
/* Asks everybody once. *ret_done: it is known what to do, and ret_token has the join token, or is empty: this node makes the
 * cluster. Else ask again a little later. FOREIGN: several clusters have this secret. */
MUST_CHECK struct err *discover_round(struct discover *d, bool *ret_done, struct buf *ret_token);
/* Listens no more. Null is fine. */
void discover_free(struct discover *d);

#endif
