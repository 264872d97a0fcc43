/* s3/policy_aliases.h: policies for a bucket in which a directory has several names, as a repository
 * of a model hub has. */
#ifndef ORLOP_S3_POLICY_ALIASES_H
#define ORLOP_S3_POLICY_ALIASES_H

#include "s3/policy.h"

/* A bit of s3_ask.unknown: the other names are not known, so a Deny for any directory applies to
 * all. Statements that list what is permitted see the name in the request. */
#define S3_UNKNOWN_ALIASES (UINT64_C(1) << 63)
_Static_assert(S3_C_COUNT <= 63, "the bit belongs to no condition key");

#endif
