/* s3/policy_folders.h: the folders that a policy names in one user's favor. Pure; any thread. */
#ifndef ORLOP_S3_POLICY_FOLDERS_H
#define ORLOP_S3_POLICY_FOLDERS_H

#include "s3/policy.h"

/* The strings are valid during the call. */
typedef void s3_folder_fn(void *arg, struct str bucket, struct str prefix);
/* Calls fn for each resource "BUCKET/PREFIX*" of the Allow statements that are about q's user,
 * whatever their actions and other conditions are. The policy is that of an identity, or null. */
void s3_policy_folders(const struct s3_policy *p, const struct s3_ask *q, s3_folder_fn *fn,
                       void *arg);
/* The same for a bucket's policy. It leaves out what is open to everybody alike, because the name
 * of such a folder may be all that protects it. */
void s3_policy_invitations(const struct s3_policy *p, const struct s3_ask *q, s3_folder_fn *fn,
                           void *arg);

#endif
