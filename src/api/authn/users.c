/* api/authn/users.c: users: who there is, his password, his roles. */
#include <stdio.h>

#include "api/authn/authn.h"
#include "api/authn/folders.h"
#include "api/request/access.h"
#include "api/request/effects.h"
#include "api/request/policies.h"
#include "api/request/reply.h"
#include "api/request/tokens.h"
#include "api/users/disabled.h"
#include "api/users/external.h"
#include "api/users/last_use.h"
#include "api/users/people.h"
#include "api/users/s3_keys.h"
#include "etl/etl.h"
#include "flow/accounts/arrivals.h"
#include "flow/accounts/holders.h"
#include "flow/accounts/mark.h"
#include "flow/accounts/names.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/password.h"

#define PROTECTED "admin" /* wire: this user stays, and stays an administrator */
#define NAME_MOST 64
/* In a user and in the note of their removal: every object ACL with this name has left a record (flow/accounts/holders.h). */
#define RECORDED "recorded"

/* ---- messages ---- */

/* Roles are named, or sent whole; those that do not exist are dropped (wire). *ret null: nothing is said about
 * them. */
static struct err *read_roles(struct api_req *r, json_t **ret)
{
        AUTO_JSON json_t *names = json_array();
        const json_t *list = json_get_nocase(r->env.doc, "roles"), *role;
        size_t i;
        *ret = NULL;
        if (list == NULL)
                return NULL;
        if (!json_is_array(list))
                return err_new(ERR_MALFORMED, "\"roles\": expecting a list");
        json_array_foreach(list, i, role) {
                AUTO_JSON json_t *known = NULL;
                json_t *name = json_is_object(role) ? json_get_nocase(role, "name") : (json_t *)(uintptr_t)role;
                if (json_string_length(name) == 0)
                        return err_new(ERR_MALFORMED, "a role has no name");
                TRY(users_role(r->node->cluster, json_str(name), &known));
                if (known != NULL)
                        json_array_append(names, name);
        }
        *ret = json_incref(names);
        return NULL;
}

static struct err *unknown(struct str name)
{
        return err_new(ERR_NOT_FOUND, "user " STR_FMT " does not exist", STR_ARG(name));
}

static struct err *find(struct api_req *r, json_t **ret)
{
        TRY(users_get(r->node->cluster, USERS_USER, r->items[2], ret));
        if (*ret == NULL && str_find(r->items[2], ':') >= 0)
                return err_new(ERR_NOT_FOUND,
                               STR_FMT
                               " is not a local user: `orlop user ls` lists the people of issuers, "
                               "who get their roles through groups",
                               STR_ARG(r->items[2]));
        return *ret != NULL ? NULL : unknown(r->items[2]);
}

static bool is_self(const struct api_req *r)
{
        return r->grant != NULL && r->grant->is_user && str_eq(str_of(r->grant->user), r->items[2]);
}

static bool may_all(const struct api_req *r)
{
        return r->grant == NULL || r->grant->admin; /* without one he was not asked */
}

void authn_user_note(struct api_req *r, const char *action)
{
        struct str id = r->items[2];
        if (may_all(r)) /* the change itself reports an ambiguous name */
                err_free(people_resolve(r->node->cluster, r->arena, &id));
        effects_note_name(r, action, id);
}

/* All changes of a user have the same method and path, so the audit log needs their names. */
static void note_changes(struct api_req *r)
{
        const json_t *disabled = json_object_get(r->env.doc, "disabled");
        const json_t *policy = json_object_get(r->env.doc, "policy");
        const json_t *roles = json_get_nocase(r->env.doc, "roles");
        if (disabled != NULL)
                authn_user_note(r, json_is_true(disabled) ? "iam:DisableUser" : "iam:EnableUser");
        if (policy != NULL)
                effects_note_name(
                        r, json_is_null(policy) ? "iam:DeleteUserPolicy" : "iam:PutUserPolicy",
                        r->items[2]);
        if (json_array_size(roles) > 0 ||
            (roles != NULL && json_is_true(json_object_get(r->env.doc, "replace"))))
                effects_note_name(r, "iam:SetUserRoles", r->items[2]);
        if (json_string_length(json_get_nocase(r->env.doc, "pass")) > 0)
                effects_note_name(r, "iam:ChangePassword", r->items[2]);
}

struct err *authn_user_check_other(struct api_req *r)
{
        struct str id = r->items[2];
        if (r->grant == NULL || r->grant->external == NULL)
                return NULL;
        TRY(people_resolve(r->node->cluster, r->arena, &id));
        AUTO_JSON json_t *ids = NULL;
        bool own = str_eq(str_of(r->grant->user), id);
        TRY(people_ids(r->node->cluster, id, &ids));
        for (size_t i = 0; i < json_array_size(ids); i++)
                own = own || str_eq(str_of(r->grant->user), json_str(json_array_get(ids, i)));
        return own ? err_new(ERR_FORBIDDEN, "you cannot disable yourself") : NULL;
}

struct err *authn_user_may_set(struct api_req *r)
{
        TRY(authn_body(r));
        note_changes(r);
        /* An access key must not turn into a password, which would outlive it. */
        bool rights = json_array_size(json_get_nocase(r->env.doc, "roles")) > 0 || json_object_get(r->env.doc, "policy") != NULL ||
                      (json_get_nocase(r->env.doc, "roles") != NULL && json_is_true(json_object_get(r->env.doc, "replace")));
        const json_t *disabled = json_object_get(r->env.doc, "disabled");
        if (json_is_true(disabled) && may_all(r))
                TRY(authn_user_check_other(r));
        if (may_all(r) || (is_self(r) && !rights && disabled == NULL && !r->grant->by_key &&
                           r->grant->limit == NULL))
                return NULL;
        return err_new(ERR_UNAUTHORIZED, "not authorized: requires admin; other users can change only their own password");
}

/* ---- answers ---- */

static struct err *describe(struct api_req *r, const char *name, const json_t *user, json_t **ret)
{
        AUTO_JSON json_t *roles = json_array();
        const json_t *role;
        size_t i;
        json_array_foreach(json_object_get(user, "roles"), i, role) {
                json_t *whole;
                TRY(users_role(r->node->cluster, json_str(role), &whole));
                if (whole != NULL)
                        json_array_append_new(roles, whole);
        }
        AUTO_JSON json_t *mark = NULL;
        TRY(users_get(r->node->cluster, USERS_DISABLED, str_of(name), &mark));
        *ret = json_pack("{s:s, s:O, s:O*, s:o*, s:o*}", "id", name, "roles", roles, "policy",
                         json_object_get(user, "policy"), "disabled",
                         mark != NULL ? json_true() : NULL, "unseen",
                         flow_mark_decode(str_of(name), mark).unseen ? json_true() : NULL);
        return *ret != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *add_people(struct api_req *r, json_t *all)
{
        AUTO_JSON json_t *people = NULL, *times = NULL;
        const char *id;
        json_t *record, *one;
        TRY(users_all(r->node->cluster, USERS_GROUPS, &people));
        if (json_object_size(people) > 0)
                TRY(authn_last_uses(r, &times));
        json_object_foreach (people, id, record) {
                AUTO_JSON json_t *summary = people_summary(r->node->cluster, str_of(id), record);
                int64_t used_ns = last_use_of(times, str_of(id));
                bool local;
                TRY(users_has(r->node->cluster, USERS_USER, str_of(id), &local));
                if (local)
                        continue;
                TRY(describe(r, id, summary, &one));
                json_object_update_missing(one, summary);
                if (used_ns != 0)
                        json_object_set_new(one, "last_used", json_integer(used_ns));
                json_object_set_new(all, id, one);
        }
        return NULL;
}

struct err *authn_user_list(struct api_req *r)
{
        AUTO_JSON json_t *users = NULL, *all = json_object();
        const char *name;
        json_t *user, *one;
        TRY(users_all(r->node->cluster, USERS_USER, &users));
        AUTO_JSON json_t *disabled = NULL;
        TRY(users_all(r->node->cluster, USERS_DISABLED, &disabled));
        json_object_update_missing(users, disabled); /* users of issuers are listed only then */
        json_object_foreach (users, name, user) {
                TRY(describe(r, name, user, &one));
                json_object_set_new(all, name, one);
        }
        bool people;
        TRY(api_param_bool(r, "people", &people));
        if (people)
                TRY(add_people(r, all));
        return authn_reply(r, json_incref(all));
}

struct err *authn_user_get(struct api_req *r)
{
        AUTO_JSON json_t *user = NULL;
        json_t *one;
        if (!may_all(r) && !is_self(r))
                return err_new(ERR_UNAUTHORIZED, "not authorized: requires admin or self");
        TRY(find(r, &user));
        struct str name = str_arena(r->arena, r->items[2]);
        TRY(describe(r, name.p, user, &one));
        return authn_reply(r, one);
}

/* Who asks, until when his token is good, and what he may do by it. Orlop's. */
struct err *authn_whoami(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        const struct auth_grant *g = r->grant;
        struct json_w w;
        api__json(r, &w, &b);
        jw_object(&w, NULL);
        jw_cstr(&w, "user", g != NULL ? g->user : "");
        if (g != NULL && g->external != NULL)
                jw_cstr(&w, "login", people_name(r->node->cluster, r->arena, str_of(g->user)));
        jw_bool(&w, "asked", g != NULL);
        if (api__would_lock_out(r))
                jw_bool(&w, "needs_first_admin", true);
        jw_bool(&w, "admin", g == NULL || g->admin);
        jw_bool(&w, "etl", api_may(r, NULL, STR_NONE, ACCESS_ADMIN) || api_role_defines_etls(r));
        jw_uint(&w, "feature_level", r->snap->feature_level);
        jw_int(&w, "expires", g != NULL ? g->expires_s : 0);
        jw_bool(&w, "narrowed", g != NULL && g->limit != NULL);
        TRY(authn_write_folders(r, &w));
        g = g != NULL && g->whole != NULL ? g->whole : g;
        jw_array(&w, "policies");
        for (unsigned i = 0; g != NULL && i < g->npolicies; i++)
                jw_cstr(&w, NULL, g->policies[i].source);
        jw_array_end(&w);
        jw_array(&w, "rules");
        for (unsigned i = 0; g != NULL && i < g->clusters + g->buckets; i++) {
                AUTO_BUF struct buf bits = BUF_INIT;
                char name[192];
                access_text(g->rules[i].perm, &bits);
                jw_object(&w, NULL);
                jw_cstr(&w, "cluster", g->rules[i].cluster);
                jw_cstr(&w, "bucket", i < g->clusters ? "" : bck_text(&g->rules[i].bck, name));
                jw_str(&w, "access", buf_str(&bits));
                jw_object_end(&w);
        }
        jw_array_end(&w);
        jw_object_end(&w);
        return api_reply_json(r, &b);
}

/* ---- changes ---- */

struct err *authn_check_user_name(struct str name)
{
        if (name.n <= NAME_MOST && authn_is_plain(name, "+=,.@_-"))
                return NULL;
        return err_new(ERR_INVALID, "user name \"" STR_FMT "\" is invalid: expecting 1 to %d letters and digits, "
                                    "and characters of +=,.@_- inside", STR_ARG(name), NAME_MOST);
}

/* The note of a removed user whose name is neither in use again nor released; otherwise null. */
static struct err *find_reserved(struct cluster *c, struct str name, json_t **ret)
{
        AUTO_JSON json_t *note = NULL;
        bool exists;
        TRY(users_has(c, USERS_USER, name, &exists));
        TRY(users_get(c, USERS_REMOVED, name, &note));
        *ret = !exists && json_object_get(note, "released") == NULL ? json_incref(note) : NULL;
        return NULL;
}

/* The node's own keys are in no document, but their names are in use. */
static struct err *check_not_stranger(struct api_req *r, struct str name)
{
        bool stranger;
        TRY(flow_holder_is_stranger(r->node->cluster, name, &stranger));
        if (!stranger || json_object_getn(r->api->own_keys, name.p, name.n) != NULL)
                return NULL;
        return err_new(ERR_EXISTS,
                       "the name " STR_FMT " is reserved for a user whose rights were restored, "
                       "replicated, imported or migrated: choose another name, or run "
                       "`orlop user release '" STR_FMT "'` to pass on those rights",
                       STR_ARG(name), STR_ARG(name));
}

struct err *authn_check_name_unused(struct api_req *r, struct str name)
{
        AUTO_JSON json_t *note = NULL;
        AUTO_BUF struct buf places = BUF_INIT;
        struct etl_record *etls;
        unsigned n;
        TRY(find_reserved(r->node->cluster, name, &note));
        if (note == NULL)
                return check_not_stranger(r, name);
        TRY(flow_names_rights_of(r->node->cluster, name, &places));
        TRY(etl_record_list(r->node->etl, r->arena, &etls, &n));
        for (unsigned i = 0; i < n; i++)
                if (str_eq(etls[i].owner, name))
                        buf_printf(&places, "the ETL " STR_FMT ", ", STR_ARG(etls[i].name));
        if (!json_is_true(json_object_get(note, RECORDED)))
                buf_adds(&places, STR("any older object ACLs, "));
        TRY(buf_err(&places));
        if (places.n == 0)
                return NULL;
        return err_new(ERR_EXISTS,
                       "the name " STR_FMT " is reserved for a removed user: choose another name, or run `orlop user release '" STR_FMT
                       "'` to pass on their rights in %.*s",
                       STR_ARG(name), STR_ARG(name), (int)(places.n - strlen(", ")), buf_cstr(&places));
}

/* Whether a new user of this name is RECORDED. Releasing a name deletes its records. */
static struct err *starts_recorded(struct cluster *c, struct str name, bool *ret)
{
        AUTO_JSON json_t *note = NULL;
        bool released;
        TRY(users_get(c, USERS_REMOVED, name, &note));
        TRY(flow_holder_was_released(c, name, &released));
        *ret = !released && (note == NULL || (json_is_true(json_object_get(note, RECORDED)) &&
                                              json_object_get(note, "released") == NULL));
        return NULL;
}

static struct err *make_user(struct token_keys *k, struct cluster *c, struct str name, struct str password, json_t *roles, json_t *policy)
{
        AUTO_JSON json_t *own = roles != NULL ? roles : json_array(), *known = NULL;
        char text[PASSWORD_TEXT_MAX];
        TRY(authn_check_user_name(name));
        TRY(users_get(c, USERS_USER, name, &known));
        if (known != NULL)
                return err_new(ERR_EXISTS, "user " STR_FMT " already exists", STR_ARG(name));
        TRY(flow_holders_check_user(c, name));
        bool recorded;
        TRY(starts_recorded(c, name, &recorded));
        if (password.n > 0)
                TRY(password_hash(password, text));
        else /* the text tells this user from an earlier one of the same name (users/credentials.h) */
                password_unusable(text);
        if (!users_any(c, USERS_KEY))
                TRY(authn_make_key(k, c));
        json_t *user = json_pack("{s:s, s:I, s:O, s:O*}", "password", text, "since", (json_int_t)(date_now_ns() / NS_PER_SEC), "roles", own,
                                 "policy", policy);
        json_object_set_new(user, "created", json_integer(date_now_ns()));
        if (recorded)
                json_object_set_new(user, RECORDED, json_true());
        struct err *e = users_swap(c, USERS_USER, name, NULL, user);
        json_decref(user);
        if (err_code(e) == ERR_CONFLICT)
                return err_recode(e, ERR_EXISTS, "user " STR_FMT " already exists", STR_ARG(name));
        return e != NULL ? e : users_take_s3_keys(c, name);
}

struct err *authn_make_user(struct token_keys *k, struct cluster *c, struct str name, struct str password, json_t *roles)
{
        return make_user(k, c, name, password, roles, NULL);
}

struct err *authn_user_add(struct api_req *r)
{
        json_t *roles;
        TRY(authn_body(r));
        struct str name = json_str(json_get_nocase(r->env.doc, "id")), password = json_str(json_get_nocase(r->env.doc, "pass"));
        bool without = json_is_true(json_get_nocase(r->env.doc, "no_password"));
        if (name.n == 0 || (password.n == 0 && !without))
                return err_new(ERR_INVALID, "a user requires a name and a password");
        if (password.n > 0 && without)
                return err_new(ERR_INVALID, "pass and no_password exclude each other");
        json_t *policy = json_get_nocase(r->env.doc, "policy");
        if (policy != NULL)
                TRY(policies_check_identity(r, policy));
        TRY(people_check_own_policy(r->node->cluster, policy, NULL));
        TRY(authn_check_name_unused(r, name));
        TRY(read_roles(r, &roles));
        TRY(make_user(r->api->token_keys, r->node->cluster, name, password, roles, policy));
        api_reply_empty(r, 200);
        return NULL;
}

/* Whether the environment's key is an administrator, and ends with the user that r names. */
static bool owns_root_key(const struct api_req *r)
{
        return str_eq(r->items[2], STR(USERS_ROOT)) &&
               strcmp(api__tokens_source(r->api->tokens, r->snap), "credentials") == 0 &&
               !api__tokens_depend_on_accounts(r->api->tokens, r->snap);
}

/* Somebody must be left who can change all this: wire, "admin" himself; here, any administrator. */
static struct err *check_left(struct api_req *r, const json_t *roles)
{
        AUTO_JSON json_t *users = NULL, *next = json_pack("{s:O?}", "roles", roles);
        const char *name;
        json_t *user;
        unsigned left = users_is_admin(next);
        TRY(users_all(r->node->cluster, USERS_USER, &users));
        bool was = users_is_admin(json_object_get(users, str_arena(r->arena, r->items[2]).p));
        AUTO_JSON json_t *disabled = NULL;
        TRY(users_all(r->node->cluster, USERS_DISABLED, &disabled));
        json_object_foreach (users, name, user)
                left += !str_eq(str_of(name), r->items[2]) && users_is_admin(user) &&
                        json_object_get(disabled, name) == NULL;
        if ((was || (roles == NULL && owns_root_key(r))) && left == 0)
                return err_new(ERR_FORBIDDEN, "user " STR_FMT " is the only administrator: create another administrator first",
                               STR_ARG(r->items[2]));
        return !was || users_is_admin(next) || !str_eq(r->items[2], STR(PROTECTED)) ? NULL :
               err_new(ERR_FORBIDDEN, "the built-in user \"" PROTECTED "\" must remain an administrator");
}

/* A person may be disabled before their first sign-in, so any name that an issuer can give is accepted. */
static struct err *check_known(struct api_req *r, struct str name)
{
        AUTO_ISSUERS struct issuer_list issuers = { .n = 0 };
        bool user, disabled,
                bare = config_str_at(r->snap->config, CONFIG_O_AUTH_OIDC_ALLOWED_ISS)[0] != '\0';
        TRY(users_has(r->node->cluster, USERS_USER, name, &user));
        TRY(users_has(r->node->cluster, USERS_DISABLED, name, &disabled));
        TRY(external_issuers(r->node->cluster, &issuers));
        AUTO_JSON json_t *utf8 = json_stringn(name.p, name.n);
        bool external = utf8 != NULL && name.n <= AUTH_USER_MAX && str_find(name, '\0') < 0 &&
                        (bare || external_is_qualified(&issuers, name));
        return user || disabled || external ? NULL : unknown(name);
}

static struct err *set_disabled(struct api_req *r, const json_t *disabled)
{
        if (!json_is_boolean(disabled) || json_object_size(r->env.doc) != 1)
                return err_new(ERR_INVALID, "expecting only \"disabled\", with true or false");
        struct cluster *c = r->node->cluster;
        struct str id = r->items[2];
        bool marked, local, seen;
        TRY(users_has(c, USERS_DISABLED, id, &marked));
        TRY(people_resolve(c, r->arena, &id));
        TRY(check_known(r, id));
        TRY(users_has(c, USERS_USER, id, &local));
        TRY(users_has(c, USERS_GROUPS, id, &seen));
        if (json_is_true(disabled))
                TRY(check_left(r, NULL));
        bool former = false;
        TRY(json_is_true(disabled) ? disabled_add(c, id) : disabled_remove(c, id, &former));
        if (marked &&
            !str_eq(id, r->items[2])) /* it was taken for an ID before the first sign-in */
                TRY(users_put(c, USERS_DISABLED, r->items[2], NULL));
        bool unseen = !local && !seen && (json_is_true(disabled) || !(marked || former));
        return authn_reply(r, json_pack("{s:O, s:o*}", "disabled", disabled, "unseen",
                                        unseen ? json_true() : NULL));
}

/* "replace" is Orlop's: then an empty list of roles takes them all away. */
struct err *authn_user_set(struct api_req *r)
{
        AUTO_JSON json_t *user = NULL, *roles = NULL;
        char text[PASSWORD_TEXT_MAX];
        TRY(authn_body(r));
        if (json_object_get(r->env.doc, "disabled") != NULL)
                return set_disabled(r, json_object_get(r->env.doc, "disabled"));
        TRY(find(r, &user));
        AUTO_JSON json_t *old = json_deep_copy(user);
        TRY(read_roles(r, &roles));
        struct str password = json_str(json_get_nocase(r->env.doc, "pass"));
        bool all = json_is_true(json_object_get(r->env.doc, "replace"));
        if (roles != NULL && (json_array_size(roles) > 0 || all)) {
                TRY(check_left(r, roles));
                json_object_set(user, "roles", roles);
        }
        if (password.n > 0) {
                TRY(password_hash(password, text));
                json_object_set_new(user, "password", json_string(text));
                if (json_object_get(user, "created") == NULL) /* see flow/accounts/removals.c */
                        json_object_set(user, "created", json_object_get(user, "since"));
                json_object_set_new(user, "since", json_integer(date_now_ns() / NS_PER_SEC));
        }
        json_t *policy = json_object_get(r->env.doc, "policy");
        if (json_is_null(policy)) {
                json_object_del(user, "policy");
        } else if (policy != NULL) {
                TRY(policies_check_identity(r, policy));
                TRY(people_check_own_policy(r->node->cluster, policy,
                                            json_object_get(old, "policy")));
                json_object_set(user, "policy", policy);
        }
        TRY(users_swap(r->node->cluster, USERS_USER, r->items[2], old, user));
        api_reply_empty(r, 200);
        return NULL;
}

/* Keys in the nodes' files cannot be deleted. The note keeps them from working, also for a new user of this name. */
static struct err *note_removal(struct api_req *r, struct str name, const json_t *user)
{
        AUTO_JSON json_t *old = NULL, *note = json_pack("{s:[]}", "keys");
        TRY(users_get(r->node->cluster, USERS_REMOVED, name, &old));
        json_array_extend(json_object_get(note, "keys"), json_object_get(old, "keys"));
        json_array_extend(json_object_get(note, "keys"), json_object_getn(r->api->own_keys, name.p, name.n));
        if (json_is_true(json_object_get(user, RECORDED)))
                json_object_set_new(note, RECORDED, json_true());
        return users_swap(r->node->cluster, USERS_REMOVED, name, old, note);
}

/* The person stays disabled, because their issuer may still sign them in. */
static struct err *remove_person(struct api_req *r, struct str id)
{
        struct cluster *c = r->node->cluster;
        AUTO_JSON json_t *ids = NULL;
        const json_t *one;
        size_t i;
        TRY(people_ids(c, id, &ids));
        json_array_foreach (ids, i, one)
                TRY_WRAP(authn_check_own_where(c, USERS_S3KEY, "user", str_eq, json_str(one)),
                         "only `orlop user disable` works here");
        json_array_foreach (ids, i, one) {
                TRY(disabled_add(c, json_str(one)));
                TRY(people_end_credentials(c, json_str(one)));
                TRY_WRAP(users_drop_s3_keys(c, json_str(one)),
                         "the user is disabled here, but still has keys");
        }
        api_reply_empty(r, 200);
        return NULL;
}

struct err *authn_name_release(struct api_req *r)
{
        TRY(authn_body(r));
        struct str name = json_str(json_object_get(r->env.doc, "name")), role = json_str(json_object_get(r->env.doc, "role"));
        if (role.n > 0) {
                TRY(flow_arrivals_release_role(r->node->cluster, role));
                api_reply_empty(r, 200);
                return NULL;
        }
        if (str_ends(name, STR(":")))
                TRY(flow_names_check_release(r->node, (struct str){ name.p, name.n - 1 }));
        AUTO_JSON json_t *note = NULL;
        TRY(find_reserved(r->node->cluster, name, &note));
        if (note != NULL) {
                AUTO_JSON json_t *released = json_copy(note);
                if (json_object_set_new(released, "released", json_true()) != 0)
                        return err_static(ERR_NO_MEMORY);
                TRY(users_swap(r->node->cluster, USERS_REMOVED, name, note, released));
        }
        struct err *e = flow_holders_release(r->node->cluster, name);
        if (note == NULL || err_code(e) != ERR_NOT_FOUND)
                TRY(e);
        err_free(e);
        api_reply_empty(r, 200);
        return NULL;
}

struct err *authn_user_remove(struct api_req *r)
{
        AUTO_JSON json_t *user = NULL;
        struct str id = r->items[2];
        bool person, local;
        TRY(people_resolve(r->node->cluster, r->arena, &id));
        TRY(users_has(r->node->cluster, USERS_GROUPS, id, &person));
        TRY(users_has(r->node->cluster, USERS_USER, id, &local));
        if (person && !local)
                return remove_person(r, id);
        if (!local && str_find(id, ':') >= 0)
                return err_new(ERR_NOT_FOUND,
                               "no sign-in of " STR_FMT " is on record: see `orlop user ls`, or "
                               "block the name with `orlop user disable --unseen`",
                               STR_ARG(id));
        TRY(find(r, &user));
        TRY(users_check_own(r->node->cluster, USERS_USER, id));
        TRY(users_check_own(r->node->cluster, USERS_DISABLED, id));
        TRY(authn_check_own_where(r->node->cluster, USERS_S3KEY, "user", str_eq, id));
        TRY(check_left(r, NULL));
        TRY(note_removal(r, r->items[2], user));
        TRY(users_drop_s3_keys(r->node->cluster, r->items[2]));
        TRY(users_swap(r->node->cluster, USERS_USER, r->items[2], user, NULL));
        TRY(disabled_remove_local(r->node->cluster, r->items[2]));
        api_reply_empty(r, 200);
        return NULL;
}
