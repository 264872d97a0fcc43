/* flow/site/holders.h: permanent records of who was meant by a name that has been given rights.
 *
 * Object ACLs cannot be searched, so the name stays reserved for that holder until an administrator
 * releases it (docs/design/access.md). A holder is JSON true for a local user, or an issuer's outline
 * (issuers.h). The records require feature level 8. Threads: workers. */
#ifndef ORLOP_FLOW_SITE_HOLDERS_H
#define ORLOP_FLOW_SITE_HOLDERS_H

#include "base/json.h"
#include "cluster/control.h"

/* The keys of the records. */
#define HELD_USER "user:"     /* before a name that has no issuer's prefix */
#define HELD_ISSUER "issuer:" /* before an issuer's name */
#define HELD_USERS "users"    /* all users without a prefix */
#define HELD_GROUPS "groups"  /* all groups without a prefix */
/* These two records reserve nothing. */
#define HELD_LISTED "listed:"  /* before a URL that has been in auth.oidc.allowed_iss */
#define HELD_EARLIER "earlier" /* the cluster has given rights before feature level 8 */

/* Whether both are known, and are not the same holder. */
bool flow_holders_differ(const json_t *a, const json_t *b);
/* {key: holder}. from: only the records of that source cluster; STR_NONE for all. The caller json_decref()s. */
MUST_CHECK struct err *flow_holders_get(struct cluster *c, struct str from, json_t **ret);
/* Records a holder, unless the name has one. from: the source cluster whose rights these are, or
 * STR_NONE. A source can change a record for as long as nobody else has given rights to the name. */
MUST_CHECK struct err *flow_holder_put(struct cluster *c, const char *kind, struct str name,
                                       const json_t *holder, struct str from);
/* Before an issuer is removed: gives its records its present keys, by which it is known if it returns, and its name claim. */
MUST_CHECK struct err *flow_holders_update_keys(struct cluster *c, const json_t *issuer);
/* Whether a user's name or its issuer has a record that no source can change. */
MUST_CHECK struct err *flow_holder_is_fixed(struct cluster *c, struct str user, bool *ret);
/* Whether the name is reserved for somebody other than `who`. */
MUST_CHECK struct err *flow_holder_excludes(struct cluster *c, const char *kind, struct str name,
                                            const json_t *who, bool *ret);
/* Whether an issuer's name that matches the pattern is reserved for this provider. */
MUST_CHECK struct err *flow_holder_had_issuer_name(struct cluster *c, struct str pattern,
                                                   const json_t *issuer, bool *ret);
/* The holder of a name, or null. The caller json_decref()s. */
MUST_CHECK struct err *flow_holder_get(struct cluster *c, const char *kind, struct str name,
                                       json_t **ret);
/* Before the configuration changes: records each URL of auth.oidc.allowed_iss. */
MUST_CHECK struct err *flow_holders_note_listed(struct cluster *c);
/* The records that appear when the feature level rises to 8, for cluster_upgrade_finish(). The caller json_decref()s. */
MUST_CHECK struct err *flow_holders_at_upgrade(struct cluster *c, json_t **ret);
/* EXISTS: a new local user, or a first access key, of this name would get a person's rights. */
MUST_CHECK struct err *flow_holders_check_user(struct cluster *c, struct str name);
/* EXISTS: the people of this new issuer would get the rights of others. */
MUST_CHECK struct err *flow_holders_check_issuer(struct cluster *c, struct str name,
                                                 const json_t *issuer);
/* Deletes the records of "NAME", of "ISSUER:", of a provider's URL, or of "*" for HELD_USERS,
 * HELD_GROUPS and HELD_EARLIER. NOT_FOUND: there are none. */
MUST_CHECK struct err *flow_holders_release(struct cluster *c, struct str what);

#endif
