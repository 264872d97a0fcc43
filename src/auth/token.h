/* auth/token.h: bearer tokens: JSON Web Tokens (RFC 7519) in their compact signed form, read as strictly as RFC 8725 asks.
 *
 * Pure functions; any thread; nothing blocks. What is wrong with a token is an enum: its text says nothing about the token, and so may be logged and answered. */
#ifndef ORLOP_AUTH_TOKEN_H
#define ORLOP_AUTH_TOKEN_H

#include "auth/grant.h"
#include "os/signing_key.h"

#define AUTH_TOKEN_MAX ((size_t)32 * 1024)
#define AUTH_KID_MAX 256
#define AUTH_LEEWAY_S 30 /* that clocks may differ */

enum auth_fault {
        AUTH_OK,
        AUTH_FORM,   /* no token, or one that asks for what is refused */
        AUTH_METHOD, /* signed in another way than the key's */
        AUTH_SIGNATURE,
        AUTH_EXPIRED,
        AUTH_EARLY,
        AUTH_AUDIENCE,
        AUTH_ISSUER, /* of nobody who may make tokens */
        AUTH_KID,    /* by no key of its issuer */
        AUTH_CLAIMS, /* sub or exp is missing, or a claim is not what it must be */
        AUTH_ENDED,  /* its user was removed, or has another password */
        AUTH_DISABLED,
        AUTH_AMBIGUOUS, /* signed with a key of two issuers */
        AUTH_PENDING,   /* the names of its issuer's people are not decided yet */
        AUTH_NAMESAKE,  /* another person has the same name */
};
/* "the token has expired" */
const char *auth_fault_text(enum auth_fault f);

/* Parts of a token, nothing of which has been checked. The caller json_decref()s both. */
struct auth_parts {
        json_t *head, *claims;
        struct str text, signature; /* what is signed (borrowed from the token), and by what (arena) */
};
/* Ends them. */
void auth_parts_fini(struct auth_parts *p);
/* Takes a token apart. False: it is none. */
bool auth_token_parse(struct arena *a, struct str token, struct auth_parts *ret);

/* Judges one that was taken apart, as auth_token_check(). */
enum auth_fault auth_parts_check(const struct signing_key *key, const struct auth_parts *p, const json_t *audience, int64_t now_s, struct auth_grant **ret);
/* Judges a token at this moment. audience: a JSON list of names, one of which it must be for; null: any. On success *ret is what it grants, with one reference. */
enum auth_fault auth_token_check(const struct signing_key *key, struct str token, const json_t *audience, int64_t now_s, struct auth_grant **ret);
/* Appends a token with these claims (a JSON object), signed by the key. kid: what others call the
 * key; empty: nothing. INVALID: it can not sign. */
MUST_CHECK struct err *auth_token_make(const struct signing_key *key, struct str kid, struct str claims, struct buf *ret);

#endif
