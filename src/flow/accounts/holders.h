/* flow/accounts/holders.h: permanent records of who was meant by a name that has been given rights.
 *
 * Object ACLs have no index, so the name stays reserved for that holder until an administrator
 * releases it (docs/design/access.md). A holder is JSON true for a local user, or an issuer's outline
 * (issuers.h). Threads: workers. */
#ifndef ORLOP_FLOW_ACCOUNTS_HOLDERS_H
#define ORLOP_FLOW_ACCOUNTS_HOLDERS_H

#include "cluster/control.h"
#include "flow/accounts/issuer.h"

/* The keys of the records. */
#define HELD_USER "user:"     /* before a name that has no issuer's prefix */
#define HELD_ISSUER "issuer:" /* before an issuer's name */
#define HELD_USERS "users"    /* all users without a prefix */
#define HELD_GROUPS "groups"  /* all groups without a prefix */
/* These records reserve nothing. */
#define HELD_LISTED "listed:"     /* before a URL that has been in auth.oidc.allowed_iss */
#define HELD_EARLIER "earlier"    /* the cluster has given rights before feature level 8 */
#define HELD_RELEASED "released:" /* before a user's name that an administrator has released */
/* Before "CLAIM URL": that claim has given the IDs of a provider's people. */
#define HELD_CLAIM "claim:"
#define HELD_ANY_CLAIM "any-claim:" /* before the name of an issuer whose name claim is unknown */

/* A member of a holder: the name may also be that of a removed issuer's person. Without a URL, such
 * a holder only keeps a new issuer from taking the name's prefix. */
#define HOLDER_UNSURE "unsure"
#define ORPHANS_DOC "authn/old-rights" /* exists until the search of orphans.h is complete */
/* Before a target's ID: exists until that target has searched its own uploads. */
#define ORPHANS_TARGET_DOC "authn/old-uploads:"

/* Whether both are known, and are not the same holder. */
bool flow_holders_differ(const json_t *a, const json_t *b);
/* Whether the holder is known, and is not this issuer's provider. */
bool flow_holder_is_other(const json_t *holder, const struct issuer *issuer);
/* {key: holder}. from: only the records of that source cluster; STR_NONE for all. The caller json_decref()s. */
MUST_CHECK struct err *flow_holders_get(struct cluster *c, struct str from, json_t **ret);
/* Records a holder, unless the name has one. from: the source cluster whose rights these are, or
 * STR_NONE. A source can change a record for as long as nobody else has given rights to the name. */
MUST_CHECK struct err *flow_holder_put(struct cluster *c, const char *kind, struct str name,
                                       const json_t *holder, struct str from);
/* The same for many local users, whose names are the keys of `names`. It changes no record. */
MUST_CHECK struct err *flow_holders_put_users(struct cluster *c, json_t *names, struct str from);
/* Before an issuer is removed: gives its records its present keys, by which it is known if it returns, and its name claim. */
MUST_CHECK struct err *flow_holders_update_keys(struct cluster *c, const struct issuer *issuer);
/* Whether a user's name or its issuer has a record that no source can change. */
MUST_CHECK struct err *flow_holder_is_fixed(struct cluster *c, struct str user, bool *ret);
/* Whether the name is reserved for somebody other than the people of `who`. */
MUST_CHECK struct err *flow_holder_excludes(struct cluster *c, const char *kind, struct str name,
                                            const struct issuer *who, bool *ret);
/* Whether an issuer's name that matches the pattern is reserved for this provider. */
MUST_CHECK struct err *flow_holder_had_issuer_name(struct cluster *c, struct str pattern,
                                                   const struct issuer *issuer, bool *ret);
/* The holder of a name, or null. The caller json_decref()s. */
MUST_CHECK struct err *flow_holder_get(struct cluster *c, const char *kind, struct str name,
                                       json_t **ret);
/* Before the configuration changes: records each URL of auth.oidc.allowed_iss. */
MUST_CHECK struct err *flow_holders_note_listed(struct cluster *c);
/* Records the name claims that `names` (names.h) has. Null: those of this cluster, before an issuer changes. */
MUST_CHECK struct err *flow_holders_note_claims(struct cluster *c, const json_t *names);
/* The list of the name claims that are recorded for a provider's URL. The caller json_decref()s. */
MUST_CHECK struct err *flow_holders_claims(struct cluster *c, struct str url, json_t **ret);
/* The number of objects that orphans.h has searched so far; -1 if no search is in progress. */
MUST_CHECK struct err *flow_holders_searched(struct cluster *c, int64_t *ret);
/* UNAVAILABLE: that search is in progress, so a provider cannot get new names yet. */
MUST_CHECK struct err *flow_holders_check_complete(struct cluster *c);
/* The documents that must be stored in the same change that raises the feature level; none from level 8 on.
 * They start the search of orphans.h. The caller json_decref()s. */
MUST_CHECK struct err *flow_holders_at_upgrade(struct cluster *c, json_t **ret);
/* EXISTS: a new local user, or a first access key, of this name would get a person's rights. */
MUST_CHECK struct err *flow_holders_check_user(struct cluster *c, struct str name);
/* Whether an administrator has ever released this user's name. */
MUST_CHECK struct err *flow_holder_was_released(struct cluster *c, struct str name, bool *ret);
/* Whether the name is reserved for a local user whom this cluster has never had, such as one of a backup. */
MUST_CHECK struct err *flow_holder_is_stranger(struct cluster *c, struct str name, bool *ret);
/* EXISTS: the people of this new issuer would get the rights of others. UNAVAILABLE: that is not known yet. */
MUST_CHECK struct err *flow_holders_check_issuer(struct cluster *c, const struct issuer *issuer);
/* Deletes the records of "NAME", of "ISSUER:", of a provider's URL, or of "*" for HELD_USERS,
 * HELD_GROUPS and HELD_EARLIER. "*:" ends the search of orphans.h. NOT_FOUND: there are none. */
MUST_CHECK struct err *flow_holders_release(struct cluster *c, struct str what);

#endif
