/* api/request/policies.h (inside api): gathers what authorize() (auth/authorize.h) needs to know about a bucket and an
 * object: the owner, the policy, ACLs and tags. Both APIs ask through policies_decide(). */
#ifndef ORLOP_API_REQUEST_POLICIES_H
#define ORLOP_API_REQUEST_POLICIES_H

#include "api/request/request.h"
#include "auth/authorize.h"

/* The part of a bucket's S3 configuration (api/s3/rules.h) that concerns access. */
struct bucket_guards {
        struct str owner, policy;
        struct s3_acl_list acl;
        unsigned blocks;
        enum s3_ownership ownership;
        const struct s3_policy *parsed; /* the policy; null: it is parsed when it is needed */
        struct str parsed_for;          /* the bucket name with which that was done */
};
/* What counts of the bucket's ACL, or of an object's, under its ownership controls and public access block. */
struct s3_acl_list policies_acl_in_force(enum s3_ownership ownership, unsigned blocks, struct s3_acl_list l);

struct policies_question {
        struct auth_principal who;
        struct auth_action action;
        const struct bck *bck;              /* null: the cluster */
        uint64_t bid;                       /* 0: the bucket does not exist */
        const struct bucket_guards *guards; /* null: they are read here if needed */
        uint64_t closed;
        struct str key, version;            /* p null: none */
        bool prefix, initiator;             /* as in struct auth_resource */
        /* Values of condition keys, except the version, the object's tags and what effects.h describes; null: none. */
        bool (*value)(void *arg, enum s3_condition c, struct str tag, unsigned i, struct str *ret);
        void *arg;
};
/* Whether a policy that concerns the question reads any of these keys (S3_C_BIT). CORRUPT. Workers. */
MUST_CHECK struct err *policies_ask_for(struct api_req *r, const struct policies_question *q, uint64_t keys, bool *ret);
/* Decides. *ret_absent (may be null): a read was refused, and the object does not exist. CORRUPT: the policy cannot be read.
 * Workers. */
MUST_CHECK struct err *policies_decide(struct api_req *r, const struct policies_question *q, struct auth_decision *ret,
                                       bool *ret_absent);
/* Whether a bucket policy that was read for this request depends on roles or claims, which only a token tells. */
bool policies_read_token(const struct api_req *r);
/* *ret is the policy of a bucket, or null if it has none that can be read. Workers. */
MUST_CHECK struct err *policies_of_bucket(struct api_req *r, const struct bucket *b, const struct s3_policy **ret);
/* Checks the policy that a user, role, key or session is to get. INVALID. */
MUST_CHECK struct err *policies_check_identity(struct api_req *r, const json_t *policy);

#endif
