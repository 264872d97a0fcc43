/* os/signing_key.h: a key that signs texts, as tokens are signed (RFC 7518 §3), and the one algorithm that it is for: what is signed has no say in that.
 *
 * Immutable; any thread; nothing blocks. OpenSSL stays behind this header. */
#ifndef ORLOP_OS_SIGNING_KEY_H
#define ORLOP_OS_SIGNING_KEY_H

#include "base/json.h"

#define SIGNING_SECRET_LEAST 16 /* bytes of a shared secret */
#define SIGNING_KEY_MAX ((size_t)16 * 1024)

struct signing_key;
/* A key from its text: a public or private key in PEM, a public one as base64 of its DER, or a shared secret. method: "HS256", "RS512", "ES256", "EdDSA" …; "HMAC"
 * and "RSA" are HS256 and RS256; empty: what the key is made for, with SHA-256. INVALID: too weak, or a key of another kind. */
MUST_CHECK struct err *signing_key_new(struct str text, struct str method, struct signing_key **ret);
/* The public key of a JSON Web Key (RFC 7517): RSA, P-256 or Ed25519, for the algorithm that it names, else with SHA-256. INVALID. */
MUST_CHECK struct err *signing_key_from_jwk(const json_t *jwk, struct signing_key **ret);
/* Makes a pair for RS256: appends the private key in PEM, and the public one as base64 of its DER. Takes some tenths of a second. */
MUST_CHECK struct err *signing_key_make(struct buf *ret_pem, struct buf *ret_public);
/* Wipes and frees. Null is fine. */
void signing_key_free(struct signing_key *k);
static inline void cleanup_signing_key(struct signing_key **k)
{
        signing_key_free(*k);
}
#define AUTO_SIGNING_KEY __attribute__((cleanup(cleanup_signing_key)))
/* Its algorithm, as tokens name it. */
const char *signing_key_method(const struct signing_key *k);
/* Identifies the key without revealing it. Both halves of a pair have the same one. 0: k is null, or memory is short. */
uint64_t signing_key_fingerprint(const struct signing_key *k);
/* Whether this is the text's signature; in a time that tells nothing about the right one. */
bool signing_key_verify(const struct signing_key *k, struct str text, struct str signature);
/* Appends the text's signature. INVALID: a public key. */
MUST_CHECK struct err *signing_key_sign(const struct signing_key *k, struct str text, struct buf *ret);

#endif
