/* api/users/token_keys.h (inside api): the cluster's own keys for tokens: RSA pairs in its state, the newest of which
 * signs. All nodes know them, and take tokens by any of them.
 *
 * With --s3-seal-keys the private halves are sealed in the state; those that were made before it are with the next new
 * key. Workers. A key that was read once is kept, as long as the process lives. */
#ifndef ORLOP_API_USERS_TOKEN_KEYS_H
#define ORLOP_API_USERS_TOKEN_KEYS_H

#include "api/users/docs.h"
#include "flow/crypt/master_keys.h"
#include "auth/token.h"

#define TOKEN_RIGHTS_MAX 23000u        /* bytes of claims that still fit into AUTH_TOKEN_MAX */
#define TOKEN_SERVICE_USER "AuthN"     /* the subject of tokens that the cluster makes for itself, which is no user */
#define TOKEN_SERVICE_LIFE_S (5 * 60)

struct token_keys;
/* None are known yet. seal: borrowed for k's life. */
MUST_CHECK struct err *token_keys_new(struct master_keys *seal, struct token_keys **ret);
/* Wipes and frees. Null is fine. */
void token_keys_free(struct token_keys *k);

/* Judges a token by the key that it names; AUTH_KID: that is none of this cluster's. What it grants is what its
 * bearer may do now (credentials.h). `bearer` (may be null) gets the name in a verified token, even if its user is refused. */
enum auth_fault token_keys_check(struct token_keys *k, struct cluster *c, struct str token,
                                 int64_t now_s, struct buf *bearer, struct auth_grant **ret);
/* Appends a token with these claims. NOT_FOUND: there is no key yet. */
MUST_CHECK struct err *token_keys_sign(struct token_keys *k, struct cluster *c, const json_t *claims,
                                       struct buf *ret);
/* The document of a key, and all of them by name, open: {key, created}; *ret null: there is none. The caller
 * json_decref()s. CORRUPT: this node has no key to open it. */
MUST_CHECK struct err *token_keys_get(struct token_keys *k, struct cluster *c, struct str id, json_t **ret);
/* See token_keys_get. */
MUST_CHECK struct err *token_keys_all(struct token_keys *k, struct cluster *c, json_t **ret);
/* The name of the key that signs, of all keys; null: there is none. Borrowed. */
const char *token_keys_newest(const json_t *keys);
/* A new key, which signs from now on. The oldest goes where there are too many. */
MUST_CHECK struct err *token_keys_make(struct token_keys *k, struct cluster *c);

#endif
