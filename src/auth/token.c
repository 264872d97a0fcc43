/* auth/token.c: see token.h. In this order: form, head, signature, and only then what the claims say. A head may carry keys and places where keys are
 * (jwk, jku, x5u, x5c): nothing here looks at them. Which key of several is meant (kid), the caller has found out. */
#include "auth/token.h"

static const char *const texts[] = {
        [AUTH_OK] = "the token is good",
        [AUTH_FORM] = "the token is malformed",
        [AUTH_METHOD] = "the token is signed with a method that this cluster does not accept",
        [AUTH_SIGNATURE] = "the token's signature is wrong",
        [AUTH_EXPIRED] = "the token has expired",
        [AUTH_EARLY] = "the token is not valid yet",
        [AUTH_AUDIENCE] = "the token is for another audience",
        [AUTH_ISSUER] = "the token's issuer is not allowed (see `orlop issuer ls`)",
        [AUTH_KID] =
                "the token names a key that its issuer does not have, or the issuer is unreachable",
        [AUTH_CLAIMS] = "the token's claims are incomplete or malformed",
        [AUTH_ENDED] = ("the token's user was removed or has a new password, or their issuer was "
                        "removed or changed: log in again"),
        [AUTH_DISABLED] = "the token's user is disabled",
        [AUTH_AMBIGUOUS] = ("the token fits two issuers, which have the same URL and key: remove "
                            "one, or replace its keys (see `orlop issuer ls`)"),
        [AUTH_PENDING] = ("the token's issuer is new, and the cluster is still checking the rights "
                          "from before its upgrade: try again later"),
        [AUTH_NAMESAKE] = ("another person has signed in with the same ID: an administrator must "
                           "give the issuer a unique --name-claim, or remove and enable that ID"),
};

const char *auth_fault_text(enum auth_fault f)
{
        return texts[f];
}

/* ---- form ---- */

/* One spelling for each value: no padding, no other alphabet, no bits left over. */
static bool decode(struct arena *a, struct str part, struct str *ret)
{
        for (size_t i = 0; i < part.n; i++)
                if (part.p[i] == '+' || part.p[i] == '/' || part.p[i] == '=')
                        return false;
        struct err *e = str_base64_decode(a, part, ret);
        err_free(e);
        return e == NULL;
}

static bool decode_object(struct arena *a, struct str part, json_t **ret)
{
        struct str text;
        if (!decode(a, part, &text))
                return false;
        struct err *e = json_parse(text, AUTH_TOKEN_MAX, ret);
        err_free(e);
        return e == NULL && json_is_object(*ret);
}

void auth_parts_fini(struct auth_parts *p)
{
        json_decref(p->head);
        json_decref(p->claims);
        *p = (struct auth_parts){ .head = NULL };
}

bool auth_token_parse(struct arena *a, struct str token, struct auth_parts *ret)
{
        struct str rest = token, head = str_cut(&rest, '.'), claims = str_cut(&rest, '.');
        *ret = (struct auth_parts){ .text = { token.p, head.n + 1 + claims.n } };
        if (token.n <= AUTH_TOKEN_MAX && head.n > 0 && claims.n > 0 && rest.n > 0 && decode_object(a, head, &ret->head) &&
            decode_object(a, claims, &ret->claims) && decode(a, rest, &ret->signature)) /* a fourth part has a '.': no digit */
                return true;
        auth_parts_fini(ret);
        return false;
}

/* ---- head ---- */

/* Who puts programs and ways there means no good, whether it is used or not; base64 is fine, with its '/'. */
static bool is_kid(const json_t *kid)
{
        struct str s = json_str(kid);
        for (size_t i = 0; i < s.n; i++)
                if ((unsigned char)s.p[i] <= ' ' || s.p[i] == 0x7f || strchr("\\|;&$<>`\"'()", s.p[i]) != NULL)
                        return false;
        return kid == NULL || (s.n > 0 && s.n <= AUTH_KID_MAX && str_find_str(s, STR("..")) < 0);
}

static enum auth_fault check_head(const json_t *head, const struct signing_key *key)
{
        static const char *const refused[] = { "crit", "b64", "zip", "enc", "cty" }; /* what would change how the rest is read */
        const json_t *type = json_object_get(head, "typ");
        for (size_t i = 0; i < ARRAY_LEN(refused); i++)
                if (json_object_get(head, refused[i]) != NULL)
                        return AUTH_FORM;
        if (!is_kid(json_object_get(head, "kid")) || (type != NULL && !str_eq_nocase(json_str(type), STR("JWT")) && !str_eq_nocase(json_str(type), STR("at+jwt"))))
                return AUTH_FORM;
        return str_eq(json_str(json_object_get(head, "alg")), str_of(signing_key_method(key))) ? AUTH_OK : AUTH_METHOD;
}

/* ---- claims ---- */

/* Seconds since 1970, a fraction is allowed (RFC 7519 §2); absent: dflt. */
static bool read_time(const json_t *claims, const char *name, int64_t dflt, int64_t *ret)
{
        const json_t *j = json_object_get(claims, name);
        double v = json_number_value(j);
        *ret = j == NULL ? dflt : json_is_integer(j) ? json_integer_value(j) : (int64_t)(v > 0 && v < 1e15 ? v : 0);
        return j == NULL || (json_is_number(j) && v > 0 && v < 1e15);
}

static bool names(const json_t *list, const json_t *name)
{
        for (size_t i = 0; i < json_array_size(list); i++)
                if (json_is_string(name) && json_equal(json_array_get(list, i), name))
                        return true;
        return false;
}

static bool is_for(const json_t *claims, const json_t *audience)
{
        const json_t *aud = json_object_get(claims, "aud");
        if (json_array_size(audience) == 0 || names(audience, aud))
                return true;
        for (size_t i = 0; i < json_array_size(aud); i++)
                if (names(audience, json_array_get(aud, i)))
                        return true;
        return false;
}

static enum auth_fault check_claims(const json_t *claims, const json_t *audience, int64_t now_s, struct auth_grant **ret)
{
        int64_t expires, begins, issued;
        if (!read_time(claims, "exp", 0, &expires) || expires == 0 || !read_time(claims, "nbf", 0, &begins) || !read_time(claims, "iat", 0, &issued))
                return AUTH_CLAIMS;
        if (now_s >= expires + AUTH_LEEWAY_S)
                return AUTH_EXPIRED;
        if (MAX(begins, issued) > now_s + AUTH_LEEWAY_S)
                return AUTH_EARLY;
        if (!is_for(claims, audience))
                return AUTH_AUDIENCE;
        struct auth_grant *g = auth_grant_new(claims);
        if (g == NULL)
                return AUTH_CLAIMS;
        g->expires_s = expires;
        *ret = g;
        return AUTH_OK;
}

enum auth_fault auth_parts_check(const struct signing_key *key, const struct auth_parts *p, const json_t *audience, int64_t now_s, struct auth_grant **ret)
{
        enum auth_fault f = check_head(p->head, key);
        if (f != AUTH_OK)
                return f;
        return signing_key_verify(key, p->text, p->signature) ? check_claims(p->claims, audience, now_s, ret) : AUTH_SIGNATURE;
}

enum auth_fault auth_token_check(const struct signing_key *key, struct str token, const json_t *audience, int64_t now_s, struct auth_grant **ret)
{
        AUTO_ARENA struct arena a;
        struct auth_parts p;
        arena_init(&a, 4096, 0);
        if (!auth_token_parse(&a, token, &p))
                return AUTH_FORM;
        enum auth_fault f = auth_parts_check(key, &p, audience, now_s, ret);
        auth_parts_fini(&p);
        return f;
}

/* ---- making one ---- */

struct err *auth_token_make(const struct signing_key *key, struct str kid, struct str claims, struct buf *ret)
{
        AUTO_ARENA struct arena a;
        AUTO_BUF struct buf signature = BUF_INIT;
        arena_init(&a, 4096, 0);
        const char *named = kid.n > 0 ? "\",\"kid\":\"" : "";
        struct str head = str_printf(&a, "{\"alg\":\"%s%s" STR_FMT "\",\"typ\":\"JWT\"}", signing_key_method(key),
                                     named, STR_ARG(kid));
        size_t from = ret->n;
        buf_adds(ret, str_base64url(&a, head.p, head.n));
        buf_addc(ret, '.');
        buf_adds(ret, str_base64url(&a, claims.p, claims.n));
        TRY(buf_err(ret));
        TRY(signing_key_sign(key, str_skip(buf_str(ret), from), &signature));
        buf_addc(ret, '.');
        buf_adds(ret, str_base64url(&a, signature.p, signature.n));
        return buf_err(ret);
}
