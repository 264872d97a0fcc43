/* api/users/credentials.h (inside api): what tokens, access keys, temporary keys and certificates stand for.
 *
 * A credential carries a description of its bearer, and not the bearer's rights. Those are looked up when it is used, so
 * that a change of a user or role counts at once (docs/design/access.md). A description has these claims:
 *
 *   sub          the name
 *   orlop_user   the stamp of a user of the cluster, or true for whoever has the name now
 *   orlop_role   only this role allows anything; every Deny of the bearer still counts
 *   orlop_roles  further roles, from groups
 *   orlop_session  the RoleSessionName of a temporary key; it permits nothing
 *   orlop_parent   [ACCESS KEY, its time of creation]: the credential is valid only while that key exists
 *   orlop_token  the key of the document whose existence revokes the credential
 *   orlop_jwt, orlop_issuer  the user of an issuer (external.h); they replace orlop_roles
 *   orlop_limit, orlop_key   as in auth/grant.h
 *   admin, clusters, buckets, orlop_policies   rights of its own; they count only without orlop_user and orlop_role
 *
 * Workers. */
#ifndef ORLOP_API_USERS_CREDENTIALS_H
#define ORLOP_API_USERS_CREDENTIALS_H

#include "api/users/rights.h"

#define CLAIM_USER "orlop_user"
#define CLAIM_PARENT "orlop_parent"
#define CLAIM_SESSION "orlop_session"
#define CLAIM_TOKEN "orlop_token"

/* Binds the description to this user and the present password. */
void credentials_bind(json_t *description, const json_t *user);
/* Binds the description to this access key, if the cluster stores it. Keys of a node's own file are unknown to other nodes. */
MUST_CHECK struct err *credentials_bind_key(struct cluster *c, json_t *description, struct str access);
/* The description of an access key. key: its document; null: it has none. The caller json_decref()s. */
json_t *credentials_of_key(struct str user, const json_t *key);
/* Whether the access key of this document has expired or is disabled. */
bool users_key_unusable(const json_t *doc);
/* UNAUTHORIZED if the user of this name is disabled. */
MUST_CHECK struct err *credentials_check_enabled(struct cluster *c, struct str name);
/* Adds the present rights as AIStore's claims, for other clusters. They are left out if
 * the credential would become too large for a header. */
MUST_CHECK struct err *credentials_add_rights(struct cluster *c, json_t *description, size_t max);
/* Adds the present roles of an issuer's user as orlop_roles, from which a session's role is chosen. */
MUST_CHECK struct err *credentials_add_roles(struct cluster *c, json_t *description);
/* Checks a credential of an earlier release, which has only a name and rights. UNAUTHORIZED: the user is gone, or was
 * created or given a password after issued_s. */
MUST_CHECK struct err *credentials_check_unbound(struct cluster *c, const json_t *description, int64_t issued_s);
/* What the bearer may do now, as a grant that expires only with orlop_parent. UNAUTHORIZED: the user was removed, has another password or
 * no longer has the role, or the access key was deleted. */
MUST_CHECK struct err *credentials_grant(struct cluster *c, const json_t *description, struct auth_grant **ret);

#endif
