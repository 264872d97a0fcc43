/* api/authn/sign_in.c: tells clients where people sign in, and exchanges an issuer's short-lived ID token
 * for a token of the cluster. That token carries a description of the person, and no rights. */
#include "api/authn/authn.h"
#include "api/request/tokens.h"
#include "api/users/external.h"
#include "api/users/last_use.h"
#include "api/users/people.h"
#include "os/date.h"
#include "os/random.h"

#define LOGIN_NS (AUTHN_DAY_NS / 2)

struct err *authn_sign_in_places(struct api_req *r)
{
        AUTO_ISSUERS struct issuer_list issuers = { .n = 0 };
        AUTO_JSON json_t *places = json_array();
        TRY(external_issuers(r->node->cluster, &issuers));
        for (const struct issuer *one = issuers.items; one < issuers.items + issuers.n; one++) {
                struct str client = one->client.p != NULL ? one->client : r->api->ui_client;
                if (client.n == 0)
                        continue;
                json_t *place =
                        json_pack("{s:s%, s:s*, s:s, s:s*, s:s*, s:s*}", "client", client.p,
                                  client.n, "name", one->name.p, "url", one->url.p, "ca", one->ca.p,
                                  "scope", one->scope.p, "client_secret", one->client_secret.p);
                if (json_array_append_new(places, place) != 0)
                        return err_static(ERR_NO_MEMORY);
        }
        return authn_reply(r, json_incref(places));
}

static struct err *check_exchangeable(struct api_req *r, struct str token, const json_t *person)
{
        static const char *const rights[] = { "admin", "clusters", "buckets", AUTH_CLAIM_POLICIES };
        struct auth_parts p;
        if (!auth_token_parse(r->arena, token, &p))
                return err_static(ERR_NO_MEMORY);
        bool renewal = json_object_get(p.claims, CLAIM_LOGIN) != NULL;
        auth_parts_fini(&p);
        if (person == NULL || renewal)
                return err_new(ERR_FORBIDDEN,
                               "only an issuer's token starts a login: sign in again");
        for (size_t i = 0; i < ARRAY_LEN(rights); i++)
                if (json_object_get(person, rights[i]) != NULL)
                        return err_new(ERR_CONFLICT,
                                       "this token carries its own permissions, which end with it");
        return NULL;
}

static struct err *read_life(struct api_req *r, const json_t *person, int64_t *ret_ns)
{
        AUTO_ISSUERS struct issuer_list issuers = { .n = 0 };
        char text[32];
        const struct issuer *issuer;
        TRY(external_find_issuer(r->node->cluster, person, &issuers, &issuer));
        const json_t *asked = json_object_get(r->env.doc, "expires_in");
        int64_t most_ns = issuer->login_lifetime_ns != ISSUER_LIFETIME_UNSET
                                  ? issuer->login_lifetime_ns
                                  : LOGIN_NS;
        *ret_ns = asked != NULL ? json_integer_value(asked) : most_ns;
        if (most_ns == 0)
                return err_new(ERR_CONFLICT, "the issuer's --login-lifetime is 0");
        if (*ret_ns <= 0 || *ret_ns > most_ns)
                return err_new(ERR_INVALID, "a login at this issuer lasts at most %s",
                               str_duration_text(most_ns, text));
        return NULL;
}

struct err *authn_sign_in(struct api_req *r)
{
        AUTO_BUF struct buf token = BUF_INIT;
        struct cluster *c = r->node->cluster;
        int64_t life_ns = 0, now_s = date_now_ns() / NS_PER_SEC;
        struct auth_grant *g;
        char id[17];
        TRY(authn_body(r));
        struct str given = json_str(json_object_get(r->env.doc, "token"));
        TRY(api__token_judge(r, given, &g));
        AUTO_JSON json_t *person = json_deep_copy(g->external);
        r->user = str_arena(r->arena, str_of(g->user));
        auth_grant_unref(g);
        TRY(check_exchangeable(r, given, person));
        TRY(read_life(r, person, &life_ns));
        TRY(people_record(c, person, PEOPLE_LOGIN));
        if (!users_any(c, USERS_KEY)) /* a restored or replicated issuer comes without one */
                TRY(json_object_get(person, CLAIM_ISSUER) != NULL
                            ? authn_make_key(r->api->token_keys, c)
                            : err_new(ERR_CONFLICT, "longer logins require `orlop issuer add`"));
        last_use_note(api__tokens_uses(r->api->tokens), r->user);
        random_id(id, sizeof(id) - 1);
        json_int_t expires_s = now_s + life_ns / NS_PER_SEC;
        AUTO_JSON json_t *claims =
                json_pack("{s:s, s:s, s:I, s:I, s:O}", "sub", r->user.p, "jti", id, "iat",
                          (json_int_t)now_s, "exp", expires_s, CLAIM_LOGIN, person);
        TRY(token_keys_sign(r->api->token_keys, c, claims, &token));
        if (token.n > AUTH_TOKEN_MAX)
                return err_new(ERR_CONFLICT, "the issuer's token has too many claims");
        return authn_reply(
                r, json_pack("{s:s%, s:I}", "token", token.p, token.n, "expires", expires_s));
}
