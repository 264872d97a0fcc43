/* flow/accounts/names.h: keeps the rights that settings, roles and object ACLs give to a name from somebody else who has that
 * name in the receiving cluster (docs/design/access.md). Threads: workers. */
#ifndef ORLOP_FLOW_ACCOUNTS_NAMES_H
#define ORLOP_FLOW_ACCOUNTS_NAMES_H

#include "flow/accounts/issuer.h"
#include "flow/flow.h"

/* What names mean in this cluster (docs/format/transfer.md). sent: without the local users, unless an issuer's people have
 * plain names too. The caller json_decref()s *ret, also after an error. */
MUST_CHECK struct err *flow_names_of(struct cluster *c, bool sent, json_t **ret);
/* The names to send with a bucket's settings. They list the local users too if the bucket's policy can give rights to any name. */
MUST_CHECK struct err *flow_names_for_bucket(struct cluster *c, uint64_t bid, json_t **ret);
/* Makes the users among these accounts count as local users. */
void flow_names_add_users(json_t *own, json_t *accounts);
/* The provider of "ISSUER:NAME", also after the issuer's removal if its name is reserved; or null. */
const json_t *flow_names_provider(const json_t *names, struct str name);
/* Returns the holder (holders.h) of a user's name, or null. */
const json_t *flow_names_user(const json_t *names, struct str name);
/* The user that a policy's principal names. Empty for a role or everybody. */
struct str flow_names_user_in(struct str principal);

/* `theirs` is what the other cluster has sent. If it is null, no name differs. */

/* EXISTS: this setting or role gives rights to a name that means somebody else here. They are taken out of `value`, and
 * its restrictions remain. It may end up empty. */
MUST_CHECK struct err *flow_names_withhold(json_t *own, json_t *theirs, const char *key,
                                           json_t *value);
/* EXISTS: an object's ACL has such a grant. */
MUST_CHECK struct err *flow_names_check_acl(json_t *own, json_t *theirs, struct str acl);
/* The same for the metadata of a version that a replica receives. */
MUST_CHECK struct err *flow__names_check_version(struct node *n, uint64_t bid, struct str pairs);

/* Reserves the names to which a setting, a role or a bucket's whole configuration gives rights (holders.h). theirs null: this
 * cluster gives them. from: as for flow_holder_put(). */
MUST_CHECK struct err *flow_names_hold(struct cluster *c, json_t *theirs, struct str from,
                                       const json_t *doc);
/* The same for an ACL. */
MUST_CHECK struct err *flow_names_hold_acl(struct cluster *c, json_t *theirs, struct str from,
                                           struct str acl);
/* Reserves the users to whom a bucket policy of another S3 service gives rights, unless this cluster has their names. */
MUST_CHECK struct err *flow_names_hold_imported(struct cluster *c, const json_t *policy);
/* At a person's first sign-in: reserves their name if an older bucket policy or role gives it rights. */
MUST_CHECK struct err *flow_names_hold_person(struct cluster *c, struct str id);
/* Appends "PLACE, " for everything that may give rights to a local user of this name, without a role. */
MUST_CHECK struct err *flow_names_rights_of(struct cluster *c, struct str user, struct buf *out);
/* Before the default issuer may be removed or replaced: reserves the groups without a prefix for it, if a role has any. */
MUST_CHECK struct err *flow_names_hold_groups(struct cluster *c);
/* Gives the names that only this source has reserved the meaning that they now have there. */
MUST_CHECK struct err *flow__names_follow(struct cluster *c, json_t *theirs, struct str from);
/* What names mean at a replica's source, as it last said; null if it has not. The caller json_decref()s. */
MUST_CHECK struct err *flow_names_at_source(struct cluster *c, uint64_t bid, json_t **ret);
/* The UUID of a replica's source cluster; empty if it has none. */
MUST_CHECK struct err *flow__names_source(struct node *n, uint64_t bid, char ret[static 64]);

/* EXISTS: a replica's source gives this issuer's name to another provider, whose rights may have arrived already. */
MUST_CHECK struct err *flow_names_check_issuer(struct node *n, const struct issuer *issuer);
/* EXISTS: a replica's source has an issuer of this name, so the name cannot be released. */
MUST_CHECK struct err *flow_names_check_release(struct node *n, struct str name);

#endif
