/* flow/accounts/issuer.h: one OpenID Connect issuer, decoded from its document
 * (docs/format/control.md). Pure; any thread. */
#ifndef ORLOP_FLOW_ACCOUNTS_ISSUER_H
#define ORLOP_FLOW_ACCOUNTS_ISSUER_H

#include "base/json.h"

#define ISSUER_DOC "authn/issuer:"
#define ISSUER_LIFETIME_UNSET INT64_C(-1)

/* Everything is borrowed from the document and the name. Text that is not set is STR_NONE.
 *
 * An issuer of auth.oidc.allowed_iss has only `url`, `audience`, `prefix` and `is_default`. The
 * outline of an issuer, which other sites and reserved names have, lacks the settings for sign-in. */
struct issuer {
        const json_t *doc; /* the form in which it is stored and sent */

        /* Who it is. */
        struct str name; /* given by `orlop issuer add`; empty for auth.oidc.allowed_iss */
        struct str url;  /* equals the claim `iss` of its tokens */
        struct str keys; /* a JWKS that replaces discovery, and tells issuers of one URL apart */
        int64_t created_ns; /* when it was added; its people's credentials are bound to it. 0: unknown */

        /* What its people are called. */
        struct str prefix;      /* before their IDs and groups: "NAME:" or "URL#"; only in a list */
        const char *name_claim; /* gives their IDs; "sub" unless has_name_claim */
        bool has_name_claim;
        bool is_default; /* groups without a prefix are its groups */
        bool reserves;   /* every right of its people has reserved its name (holders.h) */

        /* How they sign in. */
        const json_t *audience;      /* a list; a token must name one. Null or empty: any */
        const json_t *groups_claims; /* a list of claims; null or empty: the usual ones */
        struct str admin_group;      /* its members are administrators */
        struct str ca;               /* the PEM certificates that its server is checked with */
        struct str client;           /* the OAuth client; empty: no logins; STR_NONE: the node's */
        struct str client_secret;    /* of that client; it is public */
        struct str scope;            /* that a login asks for */
        int64_t key_lifetime_ns;     /* the most for an access key; 0: no keys; or UNSET */
        int64_t login_lifetime_ns;   /* the most for a login; 0: no logins; or UNSET */
};

/* Members that are missing or have the wrong type count as not set, so `doc` may be anything. name:
 * STR_NONE if it has none, or if it does not matter. */
struct issuer flow_issuer_decode(struct str name, const json_t *doc);
/* Whether this is the key of an issuer's document. */
bool flow_is_issuer(const char *key);
/* Decodes the document with such a key. */
struct issuer flow_issuer_at(const char *key, const json_t *doc);

/* Whether both issuers could accept the same token. */
bool flow_issuers_collide(const struct issuer *a, const struct issuer *b);
/* Whether both stand for the same people, even if their keys were replaced in between. */
bool flow_issuers_are_one_provider(const struct issuer *a, const struct issuer *b);
/* Whether both have the same provider and settings, as when two sites have each added it. */
bool flow_issuers_agree(const struct issuer *a, const struct issuer *b);

#endif
