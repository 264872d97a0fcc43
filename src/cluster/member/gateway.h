/* cluster/member/gateway.h (inside cluster): what the files about gateways share. docs/format/gateway.md has the calls. */
#ifndef ORLOP_CLUSTER_MEMBER_GATEWAY_H
#define ORLOP_CLUSTER_MEMBER_GATEWAY_H

#include "base/hash.h"
#include "cluster/gateway.h"
#include "cluster/member/join.h"
#include "cluster/member/member.h"

#define GATEWAY_TOKEN_ID_CHARS 12u
#define GATEWAY_SEEN_NS (5 * NS_PER_SEC) /* a running gateway polls ten times within this */

/* Derives the key for a gateway's join from a token's key. Its proofs count for nothing in other calls. */
static inline void cluster__gateway_key(const unsigned char token_key[static TOKEN_KEY_BYTES],
                                        unsigned char ret[static TOKEN_KEY_BYTES])
{
        hash_hmac_sha256(token_key, TOKEN_KEY_BYTES, "gateway", sizeof("gateway") - 1, ret);
}

/* The state of a process that is a gateway. */
struct gateway {
        struct many *many;
        struct gateway_opts opts;
        char token_id[GATEWAY_TOKEN_ID_CHARS + 1];
        unsigned char key[TOKEN_KEY_BYTES];
        struct rpc_peer addresses[TOKEN_ADDRESSES]; /* of the token */
        unsigned address_count;
        _Atomic unsigned rules;
        _Atomic bool lacks_s3_keys;
        _Atomic bool needs_certificate; /* the cluster has a new CA */
        int64_t joined_ns;              /* the task's: its last attempt to join */
        struct backoff slow;            /* the task's: its pauses after timeouts */
        int64_t paused_until_ns;

        struct mutex credentials; /* guards many->cred, and the next member */
        struct rpc_peer entry;    /* the proxy that has responded to the last join */

        struct mutex lock; /* guards the members below */
        struct cond polled;
        bool polling;
        uint64_t begun, succeeded; /* numbers of polls */
        int64_t failing_since_ns;  /* 0: the last poll has succeeded */
        bool refused;              /* waiting would not help */
        char failure[400];
        char address[GATEWAY_ADDRESS_SIZE];

        /* These belong to the thread that is polling. */
        unsigned turn, failures;
        int64_t turned_ns;
        int64_t round_trip_ns; /* of the last poll that has succeeded */
        uint64_t generation, authority;
};

/* gateway_join.c: reads the options, and chooses the process's ID. INVALID. */
MUST_CHECK struct err *cluster__gateway_prepare(struct gateway *g);
/* Gets a new certificate from any proxy, and puts it in force. Only UNAVAILABLE is worth another attempt. */
MUST_CHECK struct err *cluster__gateway_certify(struct gateway *g);
/* Trusts the CAs that the cluster metadata names, if they have changed. For the thread that is polling. */
MUST_CHECK struct err *cluster__gateway_follow_authority(struct gateway *g);
/* Whether two thirds of the certificate's life are over. */
bool cluster__gateway_certificate_is_old(struct gateway *g);

/* gateway_level.c: remembers a poll if it comes from an earlier release. It does not block. */
void cluster__gateway_note_level(struct many *m, const struct rpc_req *poll);
/* CONFLICT names such a gateway. All members must be up. */
MUST_CHECK struct err *cluster__gateways_check_level(struct cluster *c);
/* The call of that check. */
extern const struct rpc_route cluster__gateway_level_routes[];

/* gateway_poll.c: makes `c`, which is new, a gateway. */
MUST_CHECK struct err *cluster__gateway_open(struct cluster *c, const struct gateway_opts *o);
/* Stops and frees that part. It does nothing in a member. */
void cluster__gateway_close(struct cluster *c);

#endif
