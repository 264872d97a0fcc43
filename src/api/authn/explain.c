/* api/authn/explain.c: tells the holder of a token why it is refused, or whom it stands for.
 *
 *   POST /v1/authn/explain {"token": TOKEN}
 *   {"accepted", "reason" or "user" and "admin", "issuer", "groups", "roles", "hints"} */
#include "api/authn/authn.h"
#include "api/request/tokens.h"
#include "api/users/external.h"
#include "api/users/people.h"
#include "flow/accounts/holders.h"
#include "os/date.h"

struct explanation {
        struct api_req *r;
        json_t *answer, *hints;
        const struct auth_grant *grant; /* null: the token is refused */
        const json_t *person;           /* its description, if an issuer has signed it */
        char reason[256];
};

static bool is_fault(const struct explanation *x, enum auth_fault f)
{
        return strstr(x->reason, auth_fault_text(f)) != NULL;
}

static void hint(struct explanation *x, json_t *text)
{
        json_array_append_new(x->hints, text);
}

static void explain_audience(struct explanation *x, const struct issuer *issuer,
                             const json_t *claims)
{
        AUTO_FREE char *has = json_dumps(json_object_get(claims, "aud"), JSON_ENCODE_ANY);
        AUTO_FREE char *wanted = issuer != NULL ? json_dumps(issuer->audience, 0) : NULL;
        hint(x, json_sprintf("its claim aud is %s, and must name one of %s",
                             has != NULL ? has : "missing",
                             wanted != NULL ? wanted
                                            : config_str_at(x->r->snap->config,
                                                            CONFIG_O_AUTH_REQUIRED_CLAIMS_AUD)));
}

static void explain_times(struct explanation *x, const json_t *claims)
{
        const char *name = is_fault(x, AUTH_EXPIRED)                ? "exp"
                           : json_object_get(claims, "nbf") != NULL ? "nbf"
                                                                    : "iat";
        double ahead_s =
                json_number_value(json_object_get(claims, name)) - (double)date_now_ns() / 1e9;
        hint(x, json_sprintf("its claim %s is %.0f seconds %s this node's time", name,
                             ahead_s < 0 ? -ahead_s : ahead_s, ahead_s < 0 ? "before" : "after"));
}

/* Only administrators can make the node contact the issuer, and see the details of its network. */
static void explain_keys(struct explanation *x, const struct issuer *issuer)
{
        char text[512];
        if (!authn_by_admin(x->r)) {
                hint(x, json_string("an administrator who runs this command sees whether the node "
                                    "reaches the issuer"));
                return;
        }
        AUTO_ERR struct err *e = api__tokens_probe_issuer(x->r->api->tokens, issuer);
        if (e != NULL)
                hint(x, json_sprintf("this node cannot fetch the issuer's keys: %s",
                                     err_text(e, text, sizeof(text))));
}

static void explain_rights(struct explanation *x, const struct issuer *issuer, const json_t *claims)
{
        AUTO_JSON json_t *groups = external_groups(issuer, claims);
        const char *prefix = issuer->prefix.p, *name;
        json_t *unused;
        json_object_foreach (groups, name, unused)
                json_array_append_new(json_object_get(x->answer, "groups"),
                                      json_sprintf("%s%s", prefix, name));
        if (json_object_size(groups) == 0)
                hint(x, json_string("the token has no groups: have the issuer add them, or name "
                                    "their claim with `orlop issuer set --groups-claim`"));
        else if (x->grant->nroles == 0)
                hint(x,
                     json_string("no role has any of these groups: see `orlop role add --group`"));
        if (json_is_true(json_object_get(claims, "admin")) && !x->grant->admin)
                hint(x, json_string("its claim admin does not count here: see `orlop issuer add "
                                    "--admin-group`"));
}

static struct err *explain_name(struct explanation *x, const struct issuer *issuer,
                                const json_t *claims)
{
        struct cluster *c = x->r->node->cluster;
        const char *name = json_string_value(json_object_get(claims, "sub"));
        bool one, all;
        if (name == NULL || issuer == NULL || issuer->name.n > 0 || !issuer->is_default)
                return NULL;
        TRY(flow_holder_excludes(c, HELD_USER, str_of(name), issuer, &one));
        TRY(flow_holder_excludes(c, HELD_USERS, STR(""), issuer, &all));
        if (one || all)
                hint(x, json_sprintf("the name without a prefix is reserved: if its rights are "
                                     "this person's, an administrator runs `orlop user release %s`",
                                     one ? "NAME" : "'*'"));
        return NULL;
}

static struct err *explain_claims(struct explanation *x, const json_t *claims)
{
        AUTO_ISSUERS struct issuer_list issuers = { .n = 0 };
        struct str url = json_str(json_object_get(claims, "iss"));
        TRY(external_issuers(x->r->node->cluster, &issuers));
        const struct issuer *issuer = x->person != NULL ? external_issuer_of(&issuers, x->person)
                                                        : external_issuer(&issuers, url);
        if (url.n > 0)
                json_object_set(x->answer, "issuer", json_object_get(claims, "iss"));
        if (is_fault(x, AUTH_AUDIENCE))
                explain_audience(x, issuer, claims);
        else if (is_fault(x, AUTH_EXPIRED) || is_fault(x, AUTH_EARLY))
                explain_times(x, claims);
        else if (issuer != NULL && external_omits_groups(issuer, claims))
                hint(x, json_string("the issuer has omitted the groups, because there are too "
                                    "many: have it send "
                                    "only the application's groups, or use `orlop issuer set "
                                    "--groups-claim roles`"));
        else if (is_fault(x, AUTH_CLAIMS))
                hint(x, json_sprintf("a token requires exp, and a name in the claim %s; an email "
                                     "address that is marked as unverified does not count",
                                     issuer != NULL ? issuer->name_claim : "sub"));
        else if (issuer != NULL && is_fault(x, AUTH_KID))
                explain_keys(x, issuer);
        else if (issuer != NULL && x->grant != NULL)
                explain_rights(x, issuer, claims);
        else if (issuer == NULL && url.n > 0 &&
                 (is_fault(x, AUTH_ISSUER) || is_fault(x, AUTH_METHOD) ||
                  is_fault(x, AUTH_SIGNATURE)))
                hint(x, json_string("no issuer has exactly this URL: see `orlop issuer add`"));
        return x->grant != NULL ? explain_name(x, issuer, claims) : NULL;
}

struct err *authn_explain(struct api_req *r)
{
        AUTO_JSON json_t *answer =
                json_pack("{s:b, s:[], s:[], s:[]}", "accepted", 0, "groups", "roles", "hints");
        struct explanation x = { .r = r,
                                 .answer = answer,
                                 .hints = json_object_get(answer, "hints") };
        struct auth_grant *g = NULL;
        struct auth_parts p;
        TRY(authn_body(r));
        struct str token = str_trim(json_str(json_object_get(r->env.doc, "token")));
        if (token.n == 0)
                return err_new(ERR_INVALID, "empty token");
        AUTO_ERR struct err *refusal = api__bearer_judge(r, token, &g);
        if (refusal != NULL) {
                json_object_set_new(answer, "reason",
                                    json_string(err_text(refusal, x.reason, sizeof(x.reason))));
        } else {
                x.grant = g->whole != NULL ? g->whole : g;
                x.person = g->external;
                json_object_update_new(answer, json_pack("{s:b, s:s, s:b}", "accepted", 1, "user",
                                                         g->user, "admin", g->admin));
                if (g->external != NULL)
                        json_object_set_new(answer, "login",
                                            json_string(people_name(r->node->cluster, r->arena,
                                                                    str_of(g->user))));
                for (unsigned i = 0; i < x.grant->nroles; i++)
                        json_array_append_new(json_object_get(answer, "roles"),
                                              json_string(x.grant->roles[i].p));
        }
        struct err *e = NULL;
        if (auth_token_parse(r->arena, token, &p))
                e = explain_claims(&x, g != NULL && json_object_get(p.claims, CLAIM_LOGIN) != NULL
                                               ? json_object_get(g->external, AUTH_CLAIM_JWT)
                                               : p.claims);
        else if (str_find(token, ':') < 0)
                hint(&x, json_string("this is not a JSON Web Token: use the issuer's ID token"));
        auth_parts_fini(&p);
        auth_grant_unref(g);
        return e != NULL ? e : authn_reply(r, json_incref(answer));
}
