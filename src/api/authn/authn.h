/* api/authn/authn.h (inside api): the AuthN wire: log-in, users, roles, clusters and keys of tokens. Its requests
 * come by a port of its own, "/v1/users/…", and by the native API's, "/v1/authn/users/…". Workers. */
#ifndef ORLOP_API_AUTHN_AUTHN_H
#define ORLOP_API_AUTHN_AUTHN_H

#include "api/request/request.h"
#include "api/users/rights.h"
#include "api/users/token_keys.h"
#include "os/clock.h"

#define AUTHN_DAY_NS (24 * 3600 * NS_PER_SEC)
#define AUTHN_LONGEST_NS (90 * AUTHN_DAY_NS) /* life of a token */
#define AUTHN_LEAST_NS (60 * NS_PER_SEC)

struct authn;
/* What a node remembers of log-ins, and the first user: made at the first log-in, while there is none. name empty:
 * "admin", else borrowed until authn_free(); password empty: nobody. */
MUST_CHECK struct err *authn_new(struct str name, struct str password, struct authn **ret);
/* Null is fine. */
void authn_free(struct authn *a);

/* Whether the next login creates that first user. */
bool authn_makes_first_user(const struct authn *a, struct cluster *c);

/* The body as an object, which r keeps (r->env.doc). MALFORMED. */
MUST_CHECK struct err *authn_body(struct api_req *r);
/* Letters and digits, and inside also what is in `more`. */
bool authn_is_plain(struct str s, const char *more);
/* Whether a role or a cluster may be called so. INVALID. */
MUST_CHECK struct err *authn_check_name(const char *what, struct str name);
/* ACCESS if another site replicates a document of this kind whose `member`, or an item of that list, matches. A removal asks
 * before its first change. */
MUST_CHECK struct err *authn_check_own_where(struct cluster *c, enum users_kind kind,
                                             const char *member,
                                             bool (*matches)(struct str item, struct str text),
                                             struct str text);
/* Answers with this JSON; takes it. */
MUST_CHECK struct err *authn_reply(struct api_req *r, json_t *j);
/* A token of this user, as his roles are. It lives so long. */
MUST_CHECK struct err *authn_make_token(struct api_req *r, struct str name, const json_t *user, int64_t life_ns,
                                        struct buf *ret);
/* Makes a user; takes the list of his roles' names. At the leader. EXISTS, INVALID, NOT_PRIMARY. */
MUST_CHECK struct err *authn_make_user(struct token_keys *k, struct cluster *c, struct str name, struct str password,
                                       json_t *roles);
/* Makes a new key for tokens, and has the configuration name it, where it names none or the last one: so do programs
 * that know no users take its tokens. At the leader. */
MUST_CHECK struct err *authn_make_key(struct token_keys *k, struct cluster *c);

/* INVALID: no user can have this name. */
MUST_CHECK struct err *authn_check_user_name(struct str name);
/* EXISTS: a new user or key of this name would get the rights of a removed user. */
MUST_CHECK struct err *authn_check_name_unused(struct api_req *r, struct str name);

/* ---- admins.c ---- */

struct issuer;
/* Whether an enabled local user is an administrator. */
MUST_CHECK struct err *authn_has_local_admin(struct cluster *c, bool *ret);
/* FORBIDDEN: the issuers for which `leaves` holds may have the only administrators. */
MUST_CHECK struct err *authn_check_issuer_loss(struct api_req *r, bool (*leaves)(const void *arg, const struct issuer *issuer),
                                               const void *arg);
/* As api__check_first_account() for the user in the request's body, unless that is an administrator with a password. */
MUST_CHECK struct err *authn_check_first_user(struct api_req *r);

/* ---- handlers, by file; items[2] is what the path names ---- */

/* login.c */
api_handler_fn authn_login;
/* sign_in.c */
api_handler_fn authn_sign_in_places, authn_sign_in;
/* uses.c */
api_handler_fn authn_recent_uses;
/* The times for last_use_of(). The caller json_decref()s. */
MUST_CHECK struct err *authn_last_uses(struct api_req *r, json_t **ret);
/* users.c */
/* FORBIDDEN if the path names the person who sends the request. */
MUST_CHECK struct err *authn_user_check_other(struct api_req *r);
/* Records an action on the request's user for the audit log. A person is named by their ID. */
void authn_user_note(struct api_req *r, const char *action);
/* Whether who asks may change what his message changes of this user. UNAUTHORIZED. */
MUST_CHECK struct err *authn_user_may_set(struct api_req *r);
api_handler_fn authn_whoami, authn_user_list, authn_user_get, authn_user_add, authn_user_set, authn_user_remove;
api_handler_fn authn_name_release;
/* issuers.c */
api_handler_fn authn_issuer_list, authn_issuer_add, authn_issuer_set, authn_issuer_remove;
/* explain.c */
api_handler_fn authn_explain;
/* Whether the request has an administrator's rights, on a route that requires no token. */
bool authn_by_admin(struct api_req *r);
/* roles.c */
api_handler_fn authn_role_list, authn_role_get, authn_role_add, authn_role_set, authn_role_remove;
/* clusters.c */
api_handler_fn authn_cluster_list, authn_cluster_add, authn_cluster_set, authn_cluster_remove, authn_token_revoke;
/* keys.c */
api_handler_fn authn_public_key, authn_jwks, authn_discovery, authn_rotate, authn_options, authn_options_set;

/* The life of tokens of those who do not ask for another. */
int64_t authn_usual_life(struct cluster *c);

#endif
