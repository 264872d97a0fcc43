/* flow/accounts/rights.h: finds the names to which stored settings give rights. Threads: workers. */
#ifndef ORLOP_FLOW_ACCOUNTS_RIGHTS_H
#define ORLOP_FLOW_ACCOUNTS_RIGHTS_H

#include "base/json.h"
#include "cluster/control.h"

/* Borrowed during the call. */
struct bucket_rights {
        const struct bucket *bucket;
        const json_t *config; /* its S3 configuration: owner, grants, policy (as text) */
        const json_t *policy; /* null: none */
        bool replica;
};
typedef struct err *bucket_rights_fn(void *arg, const struct bucket_rights *b);
/* Calls fn for each bucket that has an S3 configuration, including retained deleted buckets. */
MUST_CHECK struct err *flow__rights_each_bucket(struct cluster *c, bucket_rights_fn *fn, void *arg);
/* The same for only those with a policy. */
MUST_CHECK struct err *flow__rights_each_policy(struct cluster *c, bucket_rights_fn *fn, void *arg);

/* A home is a resource that contains its user's name: "data/home/${aws:username}/notes". */

/* Adds the homes of a policy as keys, without "arn:aws:s3:::". */
MUST_CHECK struct err *flow__rights_add_homes(const json_t *policy, json_t *homes);
/* The same for the policies of all roles. */
MUST_CHECK struct err *flow__rights_add_role_homes(struct cluster *c, json_t *homes);
/* Finds the next user in whose home the path "BUCKET/KEY" may be, and advances both arguments. There are
 * several if a wildcard precedes the name. False: there is no further one. Pure. */
bool flow__rights_next_user(struct str *home, struct str *path, struct str *ret);

#endif
