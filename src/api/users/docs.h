/* api/users/docs.h (inside api): users, roles and what belongs to them, as documents of the cluster's state
 * (docs/format/control.md). Workers: changes wait for the leader, from any node. */
#ifndef ORLOP_API_USERS_DOCS_H
#define ORLOP_API_USERS_DOCS_H

#include "base/json.h"
#include "cluster/control.h"

#define REVOKED_DOC "revoked/" /* of tokens; the body is when the revocation ends, in Unix seconds */
#define USERS_S3KEY_DOC "authn/s3key:"
#define USERS_ROOT "main" /* the name of the key in a node's environment */

enum users_kind {
        USERS_USER,    /* {password, since, roles: [NAME…], policy} */
        USERS_ROLE,    /* {desc, groups, policy, clusters, buckets}: auth/role.h */
        USERS_CLUSTER, /* {alias, urls}, by UUID: clusters that tokens are made for */
        USERS_KEY,     /* {key, created}: signs tokens; by its thumbprint */
        USERS_S3KEY,   /* as "s3key/" (s3/keys.h), of a user that is here, or with a policy */
        USERS_OPTIONS, /* "all": {expiration_time} */
        USERS_REMOVED, /* {keys: [ACCESS KEY…]}: a removed user had these keys in a file of --s3-keys */
        USERS_ISSUER,   /* flow/accounts/issuer.h */
        USERS_DISABLED, /* flow/accounts/mark.h */
        USERS_GROUPS,   /* people.h */
        USERS_ISSUER_KEYS, /* issuer_keys.h */
        USERS_KINDS,
};

/* The document of this name; *ret null: there is none. The caller json_decref()s. */
MUST_CHECK struct err *users_get(struct cluster *c, enum users_kind kind, struct str name, json_t **ret);
/* Whether there is a document of this name. */
MUST_CHECK struct err *users_has(struct cluster *c, enum users_kind kind, struct str name,
                                 bool *ret);
/* All of a kind, {NAME: DOCUMENT}, in order. The caller json_decref()s. */
MUST_CHECK struct err *users_all(struct cluster *c, enum users_kind kind, json_t **ret);
/* ACCESS if another site replicates the document here. The functions that change it check this too. */
MUST_CHECK struct err *users_check_own(struct cluster *c, enum users_kind kind, struct str name);
/* Makes or replaces a document; doc null: removes it, and records that (flow/accounts/removals.h). */
MUST_CHECK struct err *users_put(struct cluster *c, enum users_kind kind, struct str name, const json_t *doc);
/* The same, if the document still equals `old` (null: there is none); otherwise the error of cluster_doc_swap(). Whatever
 * depends on an earlier read uses this. */
MUST_CHECK struct err *users_swap(struct cluster *c, enum users_kind kind, struct str name, const json_t *old, const json_t *doc);
/* Removes the items for which matches(item, text) holds from the list `member` of every document of a kind. */
MUST_CHECK struct err *users_remove_items(struct cluster *c, enum users_kind kind, const char *member,
                                          bool (*matches)(struct str item, struct str text), struct str text);
/* Whether there is a document of this kind; false also where that can not be known. */
bool users_any(struct cluster *c, enum users_kind kind);
/* Whether the cluster has or had a local user or an access key; true also where that cannot be known. */
bool users_ever_existed(struct cluster *c);

#endif
