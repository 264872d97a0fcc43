/* cluster/gateway.h: gateways, which use a cluster from a client's host without being members of it
 * (docs/design/gateway.md).
 *
 * The cluster metadata does not list them. A gateway has a certificate, and a copy of that metadata in memory. */
#ifndef ORLOP_CLUSTER_GATEWAY_H
#define ORLOP_CLUSTER_GATEWAY_H

#include "cluster/control.h"

#include <string.h>

/* No member's ID can begin like this. */
#define GATEWAY_ID_PREFIX "gw-"
#define GATEWAY_ADDRESS_SIZE 64

/* Whether this is the name in a gateway's certificate. Null is fine. */
static inline bool cluster_id_is_gateway(const char *id)
{
        return id != NULL && strncmp(id, GATEWAY_ID_PREFIX, sizeof(GATEWAY_ID_PREFIX) - 1) == 0;
}

/* Whether this process is a gateway. It is then neither a proxy nor a target. */
static inline bool snapshot_is_gateway(const struct snapshot *s)
{
        return s->proxy == NULL && cluster_id_is_gateway(s->member_id);
}

/* What a node's start options demand of clients, so that no gateway demands less. The values are part of the format. */
enum gateway_rule {
        /* A gateway adopts these. */
        GATEWAY_ASKS_TOKENS = 1,
        GATEWAY_ASKS_S3 = 2,
        GATEWAY_REQUIRES_USER = 4,
        GATEWAY_REFUSES_V2 = 8,
        /* For these, it serves only if it has the same option. */
        GATEWAY_TOKEN_KEY = 16,
        GATEWAY_MASTER_KEYS = 32,
        GATEWAY_AUDIT_REQUIRED = 64,
        GATEWAY_CLIENT_CERTIFICATES = 128,
        /* Without the same option, it only warns. */
        GATEWAY_AUDIT = 256,
};

/* The fingerprints of a process's keys, in the order of their files, and then zeros. */
struct gateway_keys {
        uint64_t token[2], master[16];
        uint64_t s3; /* of all access keys in its options and environment */
};
#define GATEWAY_LACKS_S3_KEYS                                                                      \
        "this gateway lacks the root keys of the nodes: give it their ORLOP_ACCESS_KEY and "       \
        "ORLOP_SECRET_KEY, or their --s3-keys"

/* What a member and a gateway compare in each poll. */
struct gateway_terms {
        unsigned rules;
        void (*keys)(void *arg, struct gateway_keys *ret); /* any thread; it must not block */
        void *arg;
};

/* ---- at members ---- */

/* Admits gateways to the cluster port, before that starts. */
MUST_CHECK struct err *cluster_gateway_routes(struct cluster *c, const struct gateway_terms *own);
/* At the primary: creates a token for any number of gateways. With ttl_ns 0 it does not expire. */
MUST_CHECK struct err *cluster_gateway_token_new(struct cluster *c, int64_t ttl_ns,
                                                 struct buf *ret_text);
/* At the primary: shuts out the gateways of a token. `which` is its text, the ID of such a gateway, or "all". */
MUST_CHECK struct err *cluster_gateway_token_revoke(struct cluster *c, struct str which,
                                                    unsigned *ret_count);
/* About how many gateways have been following this node in the last seconds. Any thread. */
unsigned cluster_gateways_seen(struct cluster *c);

/* ---- at a gateway ---- */

/* All texts are borrowed for the life of the cluster. */
struct gateway_opts {
        const char *token; /* null: it joins with `secret` */
        struct str secret;
        struct str names; /* "NAME:PORT[,…]": proxies besides those that the token names */
        struct str label;
        struct gateway_terms own;
        struct pool *pool;
};

/* Creates a gateway's view of a cluster. It has no snapshot before cluster_gateway_join() has succeeded. INVALID. */
MUST_CHECK struct err *cluster_gateway_new(const struct gateway_opts *o, struct cluster **ret);
/* Tries once to get a certificate and the cluster metadata. Only UNAVAILABLE is worth another attempt. */
MUST_CHECK struct err *cluster_gateway_join(struct cluster *c);
/* Follows the cluster in the background, until cluster_stop(). */
MUST_CHECK struct err *cluster_gateway_start(struct cluster *c);
/* Returns when the snapshot has every change that was acknowledged before this call. It relies on no clock, because it
 * waits for a member's response to a call that was sent later. UNAVAILABLE after some seconds. Workers. */
MUST_CHECK struct err *cluster_gateway_refresh(struct cluster *c);
/* The rules of all members that it has heard from. Any thread. */
unsigned cluster_gateway_rules(struct cluster *c);
/* Whether the member of the last poll has other access keys of its own. Any thread. */
bool cluster_gateway_lacks_s3_keys(struct cluster *c);
/* Its --label. Any thread. */
struct str cluster_gateway_label(struct cluster *c);
/* Copies "IP:PORT" of the gateway, as the member of the last poll has seen it. Any thread. */
void cluster_gateway_address(struct cluster *c, char ret[static GATEWAY_ADDRESS_SIZE]);
/* The proxy to which it should pass a request, after `failures` others. Null: none is up. Borrowed from s. */
const struct cluster_member *cluster_gateway_proxy(const struct snapshot *s, unsigned failures);

#endif
