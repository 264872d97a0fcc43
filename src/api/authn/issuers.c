/* api/authn/issuers.c: adds, changes, lists and removes OpenID Connect issuers. */
#include <stdio.h>

#include "api/authn/authn.h"
#include "api/request/reply.h"
#include "api/request/tokens.h"
#include "api/users/disabled.h"
#include "api/users/external.h"
#include "api/users/rights.h"
#include "cluster/document.h"
#include "flow/accounts/denials.h"
#include "flow/accounts/holders.h"
#include "flow/accounts/names.h"
#include "os/date.h"

#define ISSUERS_MAX 64u

struct err *authn_issuer_list(struct api_req *r)
{
        AUTO_ISSUERS struct issuer_list issuers = { .n = 0 };
        TRY(external_issuers(r->node->cluster, &issuers));
        return authn_reply(r, json_incref(issuers.docs));
}

static struct err *check_member(const char *name, const json_t *value)
{
        static const struct {
                const char *name;
                json_type type;
        } members[] = {
                { "url", JSON_STRING },         { "audience", JSON_ARRAY },
                { "name_claim", JSON_STRING },  { "groups_claims", JSON_ARRAY },
                { "admin_group", JSON_STRING }, { "client", JSON_STRING },
                { "ca", JSON_STRING },          { "key_lifetime", JSON_INTEGER },
                { "scope", JSON_STRING },       { "login_lifetime", JSON_INTEGER },
                { "keys", JSON_STRING },        { "client_secret", JSON_STRING },
        };
        for (size_t i = 0; i < json_array_size(value); i++)
                if (json_string_length(json_array_get(value, i)) == 0)
                        return err_new(ERR_INVALID, "\"%s\": expecting a list of names", name);
        if (json_integer_value(value) < 0)
                return err_new(ERR_INVALID, "\"%s\" cannot be negative", name);
        for (size_t i = 0; i < ARRAY_LEN(members); i++)
                if (strcmp(name, members[i].name) == 0 && json_typeof(value) == members[i].type)
                        return NULL;
        return err_new(ERR_INVALID, "\"%s\" is not a setting of an issuer, or has the wrong type",
                       name);
}

/* Applies the request's settings to the document, and decodes the result. */
static struct err *apply(struct api_req *r, json_t *doc, struct issuer *ret)
{
        const char *name;
        json_t *value;
        TRY(authn_body(r));
        json_object_foreach (r->env.doc, name, value)
                TRY(check_member(name, value));
        if (json_object_update(doc, r->env.doc) != 0)
                return err_static(ERR_NO_MEMORY);
        *ret = flow_issuer_decode(r->items[2], doc);
        if (!str_starts(ret->url, STR("https://")))
                return err_new(ERR_INVALID, "an issuer's URL must start with https://");
        if (json_array_size(ret->audience) == 0)
                return err_new(
                        ERR_INVALID,
                        "an issuer requires an audience, which is usually Orlop's client ID there");
        if (str_find_str(ret->ca, STR("PRIVATE KEY")) >= 0)
                return err_new(ERR_INVALID,
                               "the CA bundle contains a private key: give only certificates");
        if (json_object_get(r->env.doc, "keys") == NULL &&
            json_object_get(r->env.doc, "url") == NULL && json_object_get(r->env.doc, "ca") == NULL)
                return NULL;
        struct err *e = api__tokens_probe_issuer(r->api->tokens, ret);
        return e == NULL ? NULL
                         : err_recode(e, ERR_INVALID, "the primary cannot fetch the issuer's keys");
}

static struct err *check_distinct(const struct issuer_list *all, const struct issuer *issuer)
{
        for (const struct issuer *other = all->items; other < all->items + all->n; other++)
                if (other->name.n > 0 && !str_eq(other->name, issuer->name) &&
                    flow_issuers_collide(issuer, other))
                        return err_new(ERR_EXISTS,
                                       "issuer " STR_FMT " already has this URL: both require "
                                       "--keys-file, with different keys",
                                       STR_ARG(other->name));
        return NULL;
}

/* A new default issuer gets the groups that may have been meant for an earlier one. */
static struct err *warn_of_plain_groups(struct cluster *c, struct buf *warning)
{
        AUTO_JSON json_t *roles = NULL;
        const char *name;
        json_t *role, *group;
        size_t i;
        TRY(users_all(c, USERS_ROLE, &roles));
        json_object_foreach (roles, name, role)
                json_array_foreach (json_object_get(role, "groups"), i, group)
                        if (warning->n == 0 && str_find(json_str(group), ':') < 0)
                                buf_printf(warning,
                                           "this is the default issuer, so its people get the "
                                           "roles whose groups have no prefix, such as %s: see "
                                           "`orlop role ls`",
                                           name);
        return NULL;
}

static struct err *reply_added(struct api_req *r, bool new_default, bool lost_default)
{
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_JSON json_t *upgraded = NULL;
        TRY(flow_holder_get(r->node->cluster, HELD_EARLIER, STR(""), &upgraded));
        if (new_default)
                TRY(warn_of_plain_groups(r->node->cluster, &b));
        if (lost_default)
                buf_printf(&b, "the issuer is not the default, because the groups without a prefix "
                               "are reserved for another provider: write its groups as "
                               "ISSUER:GROUP, or remove it, run `orlop user release '*'` and add "
                               "it again");
        if (upgraded != NULL)
                buf_printf(&b,
                           "%sif this provider was removed before feature level 8, the roles that "
                           "restricted its people have lost its groups: add them as " STR_FMT
                           ":GROUP",
                           b.n > 0 ? "; " : "", STR_ARG(r->items[2]));
        TRY(buf_err(&b));
        if (b.n > 0)
                return authn_reply(r, json_pack("{s:s%}", "warning", buf_str(&b).p, b.n));
        api_reply_empty(r, 200);
        return NULL;
}

struct err *authn_issuer_add(struct api_req *r)
{
        AUTO_ISSUERS struct issuer_list all = { .n = 0 };
        AUTO_JSON json_t *doc =
                json_pack("{s:I, s:b}", "created", (json_int_t)date_now_ns(), "reserves", true);
        struct issuer issuer;
        struct cluster *c = r->node->cluster;
        struct str name = r->items[2];
        bool exists;
        TRY(authn_check_name("issuer", name));
        if (external_is_never_issuer(name))
                return err_new(ERR_INVALID, "the name " STR_FMT " is reserved", STR_ARG(name));
        TRY(users_has(c, USERS_ISSUER, name, &exists));
        if (exists)
                return err_new(ERR_EXISTS, "issuer " STR_FMT " already exists", STR_ARG(name));
        TRY(apply(r, doc, &issuer));
        TRY(external_issuers(c, &all));
        TRY(check_distinct(&all, &issuer));
        TRY(flow_names_check_issuer(r->node, &issuer));
        if (all.n >= ISSUERS_MAX)
                return err_new(ERR_INVALID, "a cluster has at most %u issuers", ISSUERS_MAX);
        const struct issuer *same = external_issuer(&all, issuer.url);
        bool first = all.n == 0 || (same != NULL && same->name.n == 0 && same->is_default);
        bool reserved;
        TRY(flow_holder_excludes(c, HELD_GROUPS, STR(""), &issuer, &reserved));
        issuer.is_default = first && !reserved;
        json_object_set_new(doc, "default", json_boolean(issuer.is_default));
        TRY(flow_holders_check_issuer(c, &issuer));
        TRY(flow_denials_check_issuer(c, &issuer));
        if (!users_any(c, USERS_KEY)) /* auth.client_auth_required needs one */
                TRY(authn_make_key(r->api->token_keys, c));
        TRY(users_swap(c, USERS_ISSUER, name, NULL, doc));
        return reply_added(r, all.n == 0 && !reserved, first && reserved);
}

static struct err *find(struct api_req *r, json_t **ret)
{
        TRY(users_get(r->node->cluster, USERS_ISSUER, r->items[2], ret));
        return *ret != NULL ? NULL
                            : err_new(ERR_NOT_FOUND, "issuer " STR_FMT " does not exist",
                                      STR_ARG(r->items[2]));
}

struct err *authn_issuer_set(struct api_req *r)
{
        AUTO_JSON json_t *old = NULL;
        TRY(find(r, &old));
        AUTO_ISSUERS struct issuer_list all = { .n = 0 };
        AUTO_JSON json_t *doc = json_deep_copy(old);
        const struct issuer before = flow_issuer_decode(r->items[2], old);
        struct issuer issuer;
        TRY(apply(r, doc, &issuer));
        if (!str_eq(issuer.url, before.url))
                return err_new(ERR_INVALID,
                               "an issuer's URL cannot be changed: add another issuer");
        if (json_object_get(r->env.doc, "keys") != NULL) {
                TRY(external_issuers(r->node->cluster, &all));
                TRY(check_distinct(&all, &issuer));
        }
        bool renames = strcmp(issuer.name_claim, before.name_claim) != 0;
        if (renames)
                TRY(flow_denials_check_renaming(r->node->cluster, &before));
        TRY(flow_holders_note_claims(r->node->cluster, NULL));
        TRY(disabled_retain(r->node->cluster, r->items[2], false));
        TRY(users_swap(r->node->cluster, USERS_ISSUER, r->items[2], old, doc));
        if (renames)
                return authn_reply(r, json_pack("{s:s++}", "warning",
                                                "the issuer's people get new IDs, and need new "
                                                "logins and keys. Their ACLs, home folders and "
                                                "quotas stay with the old IDs; `--name-claim ",
                                                before.name_claim, "` undoes this"));
        api_reply_empty(r, 200);
        return NULL;
}

/* A key names its user, and other documents have the user's name. */
static struct err *delete_of_users(struct cluster *c, enum users_kind kind, struct str prefix)
{
        AUTO_JSON json_t *all = NULL;
        const char *name;
        json_t *doc;
        TRY(users_all(c, kind, &all));
        json_object_foreach (all, name, doc) {
                struct str user =
                        kind == USERS_S3KEY ? json_str(json_object_get(doc, "user")) : str_of(name);
                if (str_starts(user, prefix))
                        TRY(users_put(c, kind, str_of(name), NULL));
        }
        return NULL;
}

static struct err *release_groups(struct cluster *c, const struct issuer *issuer)
{
        AUTO_JSON json_t *roles = NULL, *ended = json_pack("{s+%:O}", ISSUER_DOC, issuer->name.p,
                                                           issuer->name.n, issuer->doc);
        const char *name;
        json_t *role;
        if (ended == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(users_all(c, USERS_ROLE, &roles));
        json_object_foreach (roles, name, role) {
                AUTO_JSON json_t *old = json_deep_copy(role);
                AUTO_ERR struct err *received = users_check_own(c, USERS_ROLE, str_of(name));
                char key[256];
                bool changed;
                snprintf(key, sizeof(key), ROLE_DOC "%s", name);
                TRY(flow_denials_release_groups(c, ended, key, role, &changed));
                if (changed && received == NULL)
                        TRY(users_swap(c, USERS_ROLE, str_of(name), old, role));
        }
        return NULL;
}

static bool has_name(const void *name, const struct issuer *issuer)
{
        return str_eq(*(const struct str *)name, issuer->name);
}

struct err *authn_issuer_remove(struct api_req *r)
{
        AUTO_JSON json_t *old = NULL;
        struct cluster *c = r->node->cluster;
        TRY(find(r, &old));
        const struct issuer issuer = flow_issuer_decode(r->items[2], old);
        struct str prefix = str_printf(r->arena, STR_FMT ":", STR_ARG(r->items[2]));
        struct str url = str_printf(r->arena, "\"" STR_FMT "\"", STR_ARG(issuer.url));
        if (prefix.p == NULL || url.p == NULL)
                return err_static(ERR_NO_MEMORY);
        if (strstr(config_str_at(r->snap->config, CONFIG_O_AUTH_OIDC_ALLOWED_ISS), url.p) != NULL)
                return err_new(ERR_INVALID,
                               "auth.oidc.allowed_iss would still admit %s: remove it there first",
                               url.p);
        TRY(authn_check_issuer_loss(r, has_name, &r->items[2]));
        TRY(users_check_own(c, USERS_ISSUER, r->items[2]));
        TRY(authn_check_own_where(c, USERS_ROLE, "groups", str_starts, prefix));
        TRY(authn_check_own_where(c, USERS_S3KEY, "user", str_starts, prefix));
        TRY(disabled_retain(c, r->items[2], true));
        TRY(flow_denials_hold_issuer(c, &issuer));
        TRY(flow_holders_update_keys(c, &issuer));
        TRY(delete_of_users(c, USERS_S3KEY, prefix));
        TRY(delete_of_users(c, USERS_GROUPS, prefix));
        TRY(users_put(c, USERS_ISSUER_KEYS, r->items[2], NULL));
        TRY(release_groups(c, &issuer));
        TRY(users_swap(c, USERS_ISSUER, r->items[2], old, NULL));
        api_reply_empty(r, 200);
        return NULL;
}
