/* cluster/member/join.h (inside cluster): what both sides of a join share. */
#ifndef ORLOP_CLUSTER_MEMBER_JOIN_H
#define ORLOP_CLUSTER_MEMBER_JOIN_H

#include "base/hash.h"
#include "base/json.h"
#include "cluster/member/member.h"

#define TOKEN_PREFIX "orlop-join-"
#define TOKEN_KEY_BYTES 32
#define TOKEN_ADDRESSES 8
#define TOKEN_OF_SECRET "secret" /* id of the token that --join-secret makes: the state has no document of it */
#define TOKEN_OF_GATEWAYS "gateway-" /* begins the id of a token that admits only gateways */

struct many;

/* The contents of a token's text. */
struct join_token {
        struct str cluster, authority, id, secret;
        const json_t *addresses;
};

/* Reads one. It borrows from *ret_j, which the caller releases in any case. INVALID. */
MUST_CHECK struct err *cluster__token_parse(struct arena *arena, struct str text, json_t **ret_j, struct join_token *ret);
/* At the primary: stores a new token, and appends its text. */
MUST_CHECK struct err *cluster__token_new(struct cluster *c, const char *id, int64_t expires_ns, unsigned uses, struct buf *ret_text);
/* At a proxy: reads the key from a token's document. */
MUST_CHECK struct err *cluster__token_doc_key(struct many *m, struct str doc, unsigned char ret[static TOKEN_KEY_BYTES]);

/* The key that the token's secret gives: SHA-256 of it. The state holds this, sealed, and never the secret. */
void cluster__token_key(struct str secret, unsigned char ret[static TOKEN_KEY_BYTES]);
/* Proof of knowing it, for one nonce and one request. */
void cluster__token_proof(const unsigned char key[static TOKEN_KEY_BYTES], struct str nonce, struct str request,
                          char ret_hex[static 2 * HASH_SHA256_BYTES + 1]);
/* The text of a token. */
MUST_CHECK struct err *cluster__token_text(const char *cluster, const char *authority, const char *id, struct str secret,
                                           const struct rpc_peer *at, unsigned n, struct buf *ret);

#define PROOF_MAX (2 * HASH_SHA256_BYTES + 1)
/* The key of nodes that look for each other; what it proves counts for nothing in a join. */
void cluster__find_key(struct str secret, unsigned char ret[static TOKEN_KEY_BYTES]);
/* Proof of having the key, for one text; what: "find" for a question, "found" for an answer. */
void cluster__find_prove(const unsigned char key[static TOKEN_KEY_BYTES], const char *what, struct str nonce, struct str text,
                         char ret_hex[static PROOF_MAX]);
/* Whether it is that proof. */
bool cluster__find_is_proof(const unsigned char key[static TOKEN_KEY_BYTES], const char *what, struct str nonce,
                            struct str text, struct str proof);
/* Reads the question of one who has the secret; the texts are the JSON's. FORBIDDEN. */
MUST_CHECK struct err *cluster__find_question(struct rpc_req *rq, const unsigned char key[static TOKEN_KEY_BYTES],
                                              json_t **ret_j, struct str *ret_from, struct str *ret_nonce);
/* Answers it; takes the reference. */
MUST_CHECK struct err *cluster__find_answer(struct rpc_req *rq, const unsigned char key[static TOKEN_KEY_BYTES],
                                            struct str nonce, json_t *said);

#endif
