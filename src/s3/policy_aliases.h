/* s3/policy_aliases.h: policies for a bucket in which a directory has several names, as a repository
 * of a model hub has. */
#ifndef ORLOP_S3_POLICY_ALIASES_H
#define ORLOP_S3_POLICY_ALIASES_H

#include "s3/policy.h"

/* A bit of s3_ask.unknown: a Deny also applies to a name in another case, or with a revision.
 * Statements that list what is permitted see the name in the request. */
#define S3_UNKNOWN_ALIASES (UINT64_C(1) << 63)
_Static_assert(S3_C_COUNT <= 63, "the bit belongs to no condition key");

struct s3__pattern;
/* Whether the pattern matches the name, or with is_prefix any name that begins so, apart from its
 * case and its "@REVISION". "ORG/REPO" begins at key_at. */
bool s3__alias_matches(const struct s3__pattern *p, struct str name, size_t key_at, bool is_prefix);

#endif
