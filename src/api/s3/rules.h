/* api/s3/rules.h (inside api): what a bucket's owner has laid down for S3.
 *
 * The rules of a bucket are one document of the cluster's state, "s3b/<bucket id>": owner, canned
 * ACL, texts of policy and CORS as they were sent. A bucket without one (made by the native API)
 * belongs to every user, and to nobody else. Threads: workers. */
#ifndef ORLOP_API_S3_RULES_H
#define ORLOP_API_S3_RULES_H

#include "api/s3/request.h"
#include "s3/cors.h"
#include "s3/grants.h"
#include "s3/lifecycle.h"
#include "s3/read.h"
#include "s3/write.h"

struct s3_rules {
        struct str owner;        /* n 0: every user */
        enum s3_acl acl;
        struct str
                grants; /* what the ACL says beyond a canned one (s3/grants.h); then acl is private */
        struct str policy, cors, lifecycle; /* n 0: none */
        struct str policy_sent; /* with what it says of services, if it does; policy has the rest */
        struct str tags;         /* of the bucket, as the header x-amz-tagging has them */
        struct s3_logging logging; /* where the access log goes */
        struct str notify;       /* who hears of events, as it was sent */
        unsigned blocks;         /* S3_BLOCK_ACLS … */
        bool has_blocks;         /* they were set, though perhaps all to false */
        enum s3_ownership ownership;
        bool sealed;             /* new contents are encrypted, unless the request says how */
        struct str kms;          /* sealed: by this key of kms.h; n 0: by a node's own */
        struct str encryption;   /* sealed: all of it, as S3's document; n 0: an earlier release set it */
        struct str transition_minimum; /* the header x-amz-transition-default-minimum-object-size of the lifecycle rules */
        struct str stored;       /* the document that these were read from; p null: there was none */
        /* The parsed forms of the texts as they were read, which requests share. Null: the text is empty or invalid. */
        const struct s3_life *parsed_lifecycle;
        const struct s3_cors *parsed_cors;
        const struct s3_notify *parsed_notify;
        const struct s3_policy *parsed_policy;
        struct str parsed_for; /* the bucket name with which the policy was parsed */
};
/* Reads the rules of the bucket with this id. They are valid as long as the arena. */
MUST_CHECK struct err *s3_rules_read(struct cluster *c, uint64_t bid, struct arena *a, struct s3_rules *ret);
/* The same with q's arena. */
MUST_CHECK struct err *s3_rules_of(struct s3_req *q, uint64_t bid, struct s3_rules *ret);
/* The same of q's bucket. */
MUST_CHECK struct err *s3_rules_load(struct s3_req *q, struct s3_rules *ret);
/* The bucket's owner, or the requester if it has none. */
MUST_CHECK struct err *s3_rules_owner(struct s3_req *q, struct s3_owner *ret);
/* Replaces the rules that s3_rules_load() read into `r`; returns when every node knows. If they have changed since, nothing is
 * stored, and s3_handle() runs the handler again when it gets the error. */
MUST_CHECK struct err *s3_rules_store(struct s3_req *q, const struct s3_rules *r);
/* The same for what q's user lays down, which may make him the owner (s3_rules_claim()); and
 * answers. */
MUST_CHECK struct err *s3_rules_lay_down(struct s3_req *q, struct s3_rules *r, int status);
/* The first user to set rules on an ownerless bucket becomes its owner. */
void s3_rules_claim(const struct s3_req *q, struct s3_rules *r);
/* Creates the requested bucket together with its first rules; q's user becomes its owner. BUCKET_EXISTS. */
MUST_CHECK struct err *s3_rules_create(struct s3_req *q, const struct bucket_props *props, const struct s3_rules *r);
/* Whether the bucket of this id is q's user's. */
MUST_CHECK struct err *s3_rules_owned(struct s3_req *q, uint64_t bid, bool *ret);

#endif
