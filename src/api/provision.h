/* api/provision.h (inside api): creates the buckets, roles and users of `orlopd --provision FILE` (docs/deploy/provisioning.md).
 *
 * Only the primary does it, through the ordinary handlers. The cluster metadata records each item that was dealt with,
 * so an item is created at most once, and nothing that exists is changed. */
#ifndef ORLOP_API_PROVISION_H
#define ORLOP_API_PROVISION_H

#include "api/request/request.h"

struct provision;
/* Reads the file and the secrets that it names, and checks all that does not depend on the cluster. INVALID, MALFORMED, UNKNOWN_FIELD, IO. */
MUST_CHECK struct err *provision_open(const char *path, struct provision **ret);
/* Whether the file has a user, or with `admins` an administrator. Null is fine. */
bool provision_has_users(const struct provision *p, bool admins);
/* If this node is the primary, creates the items before it returns. Otherwise a thread waits until this node is the
 * primary or another one has created them. Items that fail are logged. Null is fine, as below. */
MUST_CHECK struct err *provision_start(struct provision *p, struct api *a);
/* Stops the thread. */
void provision_free(struct provision *p);

#endif
