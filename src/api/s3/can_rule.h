/* api/s3/can_rule.h: names the rule of a role behind a decision. A grant has only the sum of its roles' rules. Workers. */
#ifndef ORLOP_API_S3_CAN_RULE_H
#define ORLOP_API_S3_CAN_RULE_H

#include "api/request/access.h"
#include "auth/authorize.h"

/* Sets *ret to a sentence in the request's arena, or to STR_NONE if no role's rule explains the reason. `grant` may be null. */
MUST_CHECK struct err *can_name_rule(struct api_req *r, const struct auth_grant *grant,
                                     const struct bck *bucket, uint64_t rights,
                                     enum auth_reason reason, struct str *ret);

#endif
