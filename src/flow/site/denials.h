/* flow/site/denials.h: keeps a policy's restrictions from missing a person whose issuer gets another name
 * (docs/design/access.md). Threads: workers. */
#ifndef ORLOP_FLOW_SITE_DENIALS_H
#define ORLOP_FLOW_SITE_DENIALS_H

#include "base/json.h"
#include "cluster/control.h"

struct policy_name {
        struct str name;
        json_t *list;   /* the values among which it stands */
        bool restricts; /* the user would have more rights if the name did not match */
};
typedef struct err *policy_name_fn(void *arg, const struct policy_name *n);
/* Calls fn for each user that a policy names as a principal or in a condition. */
MUST_CHECK struct err *flow_policy_each_name(const json_t *policy, policy_name_fn *fn, void *arg);
/* Whether a policy has a Deny. */
bool flow_policy_denies(const json_t *policy);

/* Before an issuer is removed: reserves its name (holders.h) if a policy restricts one of its people. */
MUST_CHECK struct err *flow_denials_hold_issuer(struct cluster *c, struct str name);
/* EXISTS: a policy restricts people or groups of this new issuer only under a former name. */
MUST_CHECK struct err *flow_denials_check_issuer(struct cluster *c, struct str name,
                                                 const json_t *issuer);
/* Before the IDs of an issuer's people change. EXISTS: a policy restricts one of them. */
MUST_CHECK struct err *flow_denials_check_renaming(struct cluster *c, struct str name);

#endif
