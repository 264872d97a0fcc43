/* api/request/tokens.h (inside api): who asks, as a bearer token says (auth/token.h), and what it
 * lets him do.
 *
 * Tokens are asked for when the configuration says so (auth.client_auth_required), or when this
 * node was given a key of its own (--token-key), which then takes the place of the configuration's.
 * Keys and users have the same effect, except with --insecure (docs/design/access.md).
 * A request that another node has sent here by a signed redirect, or has passed on, was permitted
 * there: access bits in the redirect (may) say what. Tokens that were good are remembered for one
 * state of the cluster: every change of configuration or of revoked tokens is a new one. Threads:
 * any; loops where a comment says so. */
#ifndef ORLOP_API_REQUEST_TOKENS_H
#define ORLOP_API_REQUEST_TOKENS_H

#include "api/request/request.h"

struct api_options;
struct issuer;
struct tokens;
/* file: a key (os/signing_key.h), mode 0600; null: none. Borrowed for t's life. FORBIDDEN, INVALID,
 * IO. secret: for a configuration without auth.signature.key; copied. */
MUST_CHECK struct err *api__tokens_new(const char *file, struct str secret, struct tokens **ret);
/* Null is fine. */
void api__tokens_free(struct tokens *t);
/* Takes the key and the audience of a configuration; with a file its key, which is read again. */
void api__tokens_follow(struct tokens *t, const struct config *c);
/* Whether everybody is asked for a token. Loops. */
bool api__tokens_asked(const struct tokens *t, const struct snapshot *s);
/* Takes --insecure and the environment's key. has_credentials: the node's own options have keys or users. */
MUST_CHECK struct err *api__tokens_set_own(struct tokens *t, const struct api_options *o, bool has_credentials);
/* Closes the native API if the cluster has keys or users. Call it after each change of the cluster metadata. */
void api__tokens_follow_accounts(struct tokens *t, struct cluster *c);
/* Whether the native API is open, and the first user or key will close it. */
bool api__tokens_may_close(const struct tokens *t, const struct snapshot *s);
/* Whether credentials are required, and neither --token-key nor the environment's key makes an administrator. */
bool api__tokens_depend_on_accounts(const struct tokens *t, const struct snapshot *s);
/* See api_always_ask(). s3_keys: an access key exists. */
void api__tokens_always(struct tokens *t, bool native, bool s3, bool s3_keys);
/* Makes the ports for which this is true require credentials from now on. Any thread. */
void api__tokens_require(struct tokens *t, bool native, bool s3);
/* Whether S3 requires credentials even if no access key exists. */
bool api__tokens_s3_asked(const struct tokens *t, const struct snapshot *s);
/* Whether r may switch auth.client_auth_required off. FORBIDDEN: a port of this node beyond loopback depends on it. */
MUST_CHECK struct err *api__tokens_judge_opening(struct api_req *r);
/* Where the key of tokens comes from: "file" or "configuration". Otherwise "credentials" if keys or users have closed the
 * node, or "none". */
const char *api__tokens_source(const struct tokens *t, const struct snapshot *s);
/* Whether a configuration that r makes out of one that asked for tokens or did not may hold: there
 * is a key, and who begins to ask has a token of an administrator himself, so that nobody locks
 * everybody out. admin: what api__tokens_is_admin() said before. INVALID, UNAUTHORIZED. */
MUST_CHECK struct err *api__tokens_judge_config(struct api_req *r, bool asked, bool admin, const struct config *c);
/* Whether r has a token of an administrator, by what is configured now. Worker. */
bool api__tokens_is_admin(struct api_req *r);
/* Whether a first user or key would close this node, and the request has no administrator's token. */
bool api__would_lock_out(struct api_req *r);
/* INVALID in that case. */
MUST_CHECK struct err *api__check_first_account(struct api_req *r);

/* Finds out who asks: sets r->grant or r->may. UNAUTHORIZED. Worker. */
MUST_CHECK struct err *api__identify(struct api_req *r);
/* What r's token grants, whether one is asked for or not; the caller unrefs it. UNAUTHORIZED.
 * Worker. */
MUST_CHECK struct err *api__token_grant(struct api_req *r, struct auth_grant **ret);
/* Refuses a token from now on, at this node; the others hear of it. UNAUTHORIZED: it was not good
 * anyway. CONFLICT: too many are refused. with_keys: its temporary keys end too. Worker. */
MUST_CHECK struct err *api__token_revoke(struct api_req *r, struct str token, bool with_keys);
/* The value of CLAIM_TOKEN (users/credentials.h) for a temporary key that comes from this token. */
struct str api__token_keys_doc(struct arena *a, struct str token);
/* As api__token_judge(), but it also takes ACCESS-KEY:SECRET. */
MUST_CHECK struct err *api__bearer_judge(struct api_req *r, struct str token,
                                         struct auth_grant **ret);
/* Tests whether this node can fetch the keys of an issuer (users/external.h). Worker. */
MUST_CHECK struct err *api__tokens_probe_issuer(struct tokens *t, const struct issuer *issuer);
/* Judges a token that did not come as one: by the keys that hold now, and whether it was revoked. The caller unrefs what
 * it grants. UNAUTHORIZED. Worker. */
MUST_CHECK struct err *api__token_judge(struct api_req *r, struct str token, struct auth_grant **ret);
/* Describes the bearer of r's token, which has been accepted, in a way that outlasts the token and a change of password
 * (users/credentials.h). The caller json_decref()s, also on error. Worker. */
MUST_CHECK struct err *api__describe_bearer(struct api_req *r, json_t **ret);
/* As credentials_grant() (users/credentials.h), but cached; the caller unrefs it. Worker. */
MUST_CHECK struct err *api__described_grant(struct api_req *r, const json_t *description, struct auth_grant **ret);
/* Whether a token is asked for, and the request has neither one nor a signature. Loops. */
bool api__comes_without(const struct api *a, const struct snapshot *s, const struct http_req *rq);
/* Whether the request may surely do this to the bucket; notes by whom (about.user). False: a worker
 * judges. Loops. */
bool api__permit_now(struct api *a, const struct snapshot *s, struct http_req *rq, const struct bucket *b, uint64_t bits);
/* This node's table of used credentials (users/last_use.h). Loops. */
struct last_use *api__tokens_uses(const struct tokens *t);

#endif
