/* api/s3/can.c: whether a user may do something to a bucket or an object, and why, by both APIs.
 *
 *   GET /v1/orlop/can?user=NAME&access=GET&bucket=NAME[&provider=…][&object=NAME][&from=ADDRESS][&tls=BOOL]
 *   {"user", "bucket", "object", "access", "native": ANSWER, "s3": ANSWER, "unknown": [CONDITION KEY…], "denied_effects": [ACTION…]}
 *   ANSWER: {"allowed", "reason"}, and if a policy decided also {"policy", "statement", "sid"}
 *           If the rule of a role decided, a question about one user also gets "rule", a sentence that names the role.
 *
 * With user=* the response is {"allowed": [{"kind", "name", "native", "s3"}…], "unknown"}.
 * Only administrators ask about others. Without an object the question is about all objects, and with a final slash about all
 * in that folder; for a listing the object is the prefix.
 * `access` may also be an action of S3; "native" is then left out unless the native API has that action.
 * There is no request, so other condition keys have no value. "unknown" lists those that a policy asked for.
 * "denied_effects" lists what such a request may include, such as tags, and a policy denies. */
#include "api/s3/can.h"

#include <arpa/inet.h>

#include "api/request/access.h"
#include "api/request/bucket_find.h"
#include "api/request/effects.h"
#include "api/request/reply.h"
#include "api/request/tokens.h"
#include "api/s3/authorize.h"
#include "api/s3/can_rule.h"
#include "api/s3/keys.h"
#include "api/users/credentials.h"
#include "api/users/people.h"
#include "api/users/s3_keys.h"
#include "flow/own/teams.h"

struct question {
        uint64_t bits;           /* of the native API; 0: it has no such request */
        enum s3_op op;           /* S3_OP_NONE: S3 has none */
        bool of_version;
        struct str prefix, from, tls; /* values of condition keys; n 0: none */
        const struct api_req *native_write; /* the request, while a native write is decided */
        uint64_t unknown;        /* bits 1 << enum s3_condition */
};

static bool value(void *arg, enum s3_condition c, struct str tag, unsigned i, struct str *ret)
{
        struct question *q = arg;
        (void)tag;
        if (q->native_write != NULL && (EFFECT_SSE_KEYS >> c & 1) != 0) {
                *ret = api_encryption_value(q->native_write, q->native_write->bucket, c);
                return i == 0 && ret->n > 0;
        }
        *ret = c == S3_C_PREFIX ? q->prefix : c == S3_C_SOURCE_IP ? q->from : c == S3_C_SECURE_TRANSPORT ? q->tls : STR_NONE;
        if (ret->n == 0 && c != S3_C_PREFIX)
                q->unknown |= UINT64_C(1) << c;
        return i == 0 && ret->n > 0;
}

static bool read_action(struct str name, struct question *ret)
{
        /* The native API has these too. */
        static const enum s3_op usual[] = { S3_OP_GET_OBJECT, S3_OP_PUT_OBJECT, S3_OP_DELETE_OBJECT, S3_OP_LIST_OBJECTS_V2, S3_OP_DELETE_BUCKET };
        for (size_t i = 0; i < ARRAY_LEN(usual); i++) {
                if (!str_eq_nocase(name, str_of(s3_op_action(usual[i], false))))
                        continue;
                ret->op = usual[i];
                ret->bits = s3_action_of(usual[i], false).rights;
                return true;
        }
        for (unsigned i = 0; i < 2 * S3_OP_COUNT; i++) {
                ret->op = (enum s3_op)(i % S3_OP_COUNT);
                ret->of_version = i >= S3_OP_COUNT;
                bool of_many = ret->op == S3_OP_NONE || ret->op == S3_OP_DELETE_OBJECTS;
                if (!of_many && str_eq_nocase(name, str_of(s3_op_action(ret->op, ret->of_version))))
                        return true;
        }
        return false;
}

static bool is_on_objects(enum s3_op op)
{
        static const bool table[S3_OP_COUNT] = {
#define X(name, method, level, sub, action, version_action) [S3_OP_##name] = S3_##level == S3_OBJECT,
                S3_OPS(X)
#undef X
        };
        return table[op];
}

static bool is_address(struct str text)
{
        unsigned char bytes[16];
        char copy[64];
        return str_copy(copy, sizeof(copy), text) && (inet_pton(AF_INET, copy, bytes) == 1 || inet_pton(AF_INET6, copy, bytes) == 1);
}

static struct err *read_question(struct api_req *r, struct question *ret)
{
        struct str access = api_param(r, "access");
        uint64_t bits;
        bool tls;
        *ret = (struct question){ .from = api_param(r, "from") };
        if (access_parse(access, &bits) && bits != 0)
                *ret = (struct question){ .bits = bits, .op = s3_op_of_right(bits), .from = ret->from };
        else if (access.n == 0 || !read_action(access, ret))
                return err_new(ERR_INVALID, "\"" STR_FMT "\" is neither a permission, such as GET or PUT, nor an action of S3, "
                                            "such as s3:PutObjectTagging", STR_ARG(access));
        if (ret->from.n > 0 && !is_address(ret->from))
                return err_new(ERR_INVALID, "from: \"" STR_FMT "\" is not an IP address", STR_ARG(ret->from));
        if (api_param(r, "object").n > S3_KEY_MAX)
                return err_new(ERR_INVALID, "an object name has at most %d bytes", S3_KEY_MAX);
        TRY(api_param_bool(r, "tls", &tls));
        if (api_param(r, "tls").n > 0)
                ret->tls = tls ? STR("true") : STR("false");
        if (ret->op == S3_OP_LIST_OBJECTS_V2 || ret->op == S3_OP_LIST_VERSIONS || ret->op == S3_OP_LIST_UPLOADS)
                ret->prefix = api_param(r, "object");
        return NULL;
}

static void write_unknown(struct json_w *w, uint64_t unknown)
{
        static const char *const keys[] = {
#define X(name, key) key,
                S3_CONDITIONS(X)
#undef X
        };
        jw_array(w, "unknown");
        for (size_t i = 0; i < ARRAY_LEN(keys); i++)
                if ((unknown >> i & 1) != 0)
                        jw_cstr(w, NULL, keys[i]);
        jw_array_end(w);
}

static void write_answer(struct json_w *w, const char *api, const struct auth_decision *d, struct str rule)
{
        jw_object(w, api);
        jw_bool(w, "allowed", auth_is_yes(d->reason));
        jw_cstr(w, "reason", auth_reason_text(d->reason));
        if (rule.n > 0)
                jw_str(w, "rule", rule);
        if (d->source != NULL) {
                jw_cstr(w, "policy", d->source);
                jw_uint(w, "statement", d->statement.number);
                jw_str(w, "sid", d->statement.sid);
        }
        jw_object_end(w);
}

static struct err *decide_native(struct api_req *r, struct policies_question q, uint64_t bits, struct auth_decision *ret)
{
        q.who.vouched = api__tokens_asked(r->api->tokens, r->snap) ? 0 : ACCESS_ALL;
        q.closed = ~r->bucket->props.access;
        *ret = (struct auth_decision){ .reason = AUTH_NO_RIGHT };
        if (q.who.grant == NULL && q.who.vouched == 0) /* a key of no user works only with S3 */
                return NULL;
        struct question *about = q.arg;
        about->native_write = (bits & (ACCESS_PUT | ACCESS_APPEND)) != 0 ? r : NULL;
        struct err *e = api_decide_rights(r, q, bck_is_system(q.bck) ? bits | ACCESS_ADMIN : bits, ret);
        about->native_write = NULL;
        return e;
}

static struct err *decide_s3(struct api_req *r, struct policies_question q, const struct question *about, struct auth_decision *ret)
{
        bool asked = api__tokens_s3_asked(r->api->tokens, r->snap) || api__s3_keys_exist(r->api->s3_keys, r->node->cluster, r->arena);
        bool of_object = is_on_objects(about->op);
        q.who.vouched = asked ? 0 : ACCESS_ALL;
        q.closed = s3_rights_closed(r->bucket);
        *ret = (struct auth_decision){ .reason = AUTH_NO_RIGHT };
        if (asked && q.who.grant == NULL && q.who.name.p != NULL && r->api->s3_require_user)
                return NULL;
        if (about->op == S3_OP_NONE)
                return api_decide_rights(r, q, about->bits, ret);
        q.action = s3_action_of(about->op, about->of_version);
        q.prefix = of_object && (q.prefix || q.key.p == NULL);
        q.key = of_object ? q.key : STR_NONE;
        TRY(policies_decide(r, &q, ret, NULL));
        if (s3_reaches_too_far(r, q.who.grant, about->op, ret->reason))
                *ret = (struct auth_decision){ .reason = AUTH_NO_RIGHT };
        if (about->op != S3_OP_GET_ATTRIBUTES)
                return NULL;
        struct auth_decision head;
        q.action = s3_action_of(S3_OP_HEAD_OBJECT, about->of_version);
        TRY(policies_decide(r, &q, &head, NULL));
        if (auth_is_denied(head.reason))
                *ret = head;
        return NULL;
}

/* Whether a request has these effects depends on its headers, its body or its object. */
static struct err *write_denied_effects(struct api_req *r, struct policies_question q, const struct question *about,
                                        struct json_w *w)
{
        bool moves = (about->bits & ACCESS_MOVE_OBJ) != 0, puts = (about->bits & ACCESS_PUT) != 0;
        bool locks = r->bucket->props.object_lock[0] != '\0', expires = about->op == S3_OP_PUT_LIFECYCLE;
        const struct {
                bool possible;
                const char *action;
        } effects[] = {
                { puts || moves, "s3:PutObjectTagging" },
                { puts, "s3:PutObjectAcl" },
                { puts, "s3:AbortMultipartUpload" },
                { (puts || moves) && locks, "s3:PutObjectRetention" },
                { (puts || moves) && locks, "s3:PutObjectLegalHold" },
                { moves || about->op == S3_OP_GET_OBJECT, s3_op_action(S3_OP_GET_OBJECT_TAGGING, about->of_version) },
                { locks && (about->op == S3_OP_DELETE_OBJECT || about->op == S3_OP_PUT_RETENTION), "s3:BypassGovernanceRetention" },
                { expires, "s3:DeleteObject" },
                { expires, "s3:DeleteObjectVersion" },
        };
        q.prefix = q.prefix || q.key.p == NULL;
        jw_array(w, "denied_effects");
        for (size_t i = 0; i < ARRAY_LEN(effects); i++) {
                struct auth_decision d;
                if (!effects[i].possible)
                        continue;
                q.action = (struct auth_action){ .rights = ACCESS_ADMIN, .name = effects[i].action };
                TRY(policies_decide(r, &q, &d, NULL));
                if (auth_is_denied(d.reason))
                        jw_cstr(w, NULL, effects[i].action);
        }
        jw_array_end(w);
        return NULL;
}

static struct policies_question question_for(struct api_req *r, struct str user,
                                             const struct auth_grant *grant, struct question *about)
{
        struct str object = api_param(r, "object");
        return (struct policies_question){ .who = { user, grant, 0 },
                                           .bck = r->front != NULL ? &r->front->name
                                                                   : &r->bucket->bck,
                                           .bid = r->front != NULL ? r->front->bid : r->bucket->bid,
                                           .key = object.n > 0 ? object : STR_NONE,
                                           .prefix = str_ends(object, STR("/")),
                                           .value = value,
                                           .arg = about };
}

static struct err *answer(struct api_req *r, struct str user, const struct auth_grant *grant, struct question *about)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct str object = api_param(r, "object");
        const struct policies_question q = question_for(r, user, grant, about);
        struct auth_decision native, s3;
        struct json_w w;
        char name[192];
        TRY(decide_native(r, q, about->bits, &native));
        TRY(decide_s3(r, q, about, &s3));
        uint64_t s3_rights = about->op != S3_OP_NONE ? s3_action_of(about->op, about->of_version).rights : about->bits;
        struct str native_rule, s3_rule;
        TRY(can_name_rule(r, grant, q.bck, about->bits, native.reason, &native_rule));
        TRY(can_name_rule(r, grant, q.bck, s3_rights, s3.reason, &s3_rule));
        api__json(r, &w, &b);
        jw_object(&w, NULL);
        jw_str(&w, "user", user);
        jw_cstr(&w, "bucket", bck_text(q.bck, name));
        if (object.n > 0)
                jw_str(&w, "object", object);
        jw_str(&w, "access", api_param(r, "access"));
        if (about->bits != 0)
                write_answer(&w, "native", &native, native_rule);
        write_answer(&w, "s3", &s3, s3_rule);
        if (auth_is_yes(s3.reason) && s3.reason != AUTH_VOUCHED)
                TRY(write_denied_effects(r, q, about, &w));
        write_unknown(&w, about->unknown);
        jw_object_end(&w);
        return api_reply_json(r, &b);
}

/* The key of a name that is no user; *ret null: there is none. INVALID: there are several. */
static struct err *only_key(struct cluster *c, struct str name, json_t **ret)
{
        AUTO_JSON json_t *keys = NULL;
        const char *access;
        json_t *doc, *found = NULL;
        TRY(users_all(c, USERS_S3KEY, &keys));
        json_object_foreach(keys, access, doc) {
                if (!str_eq(json_str(json_object_get(doc, "user")), name) || users_key_unusable(doc))
                        continue;
                if (found != NULL)
                        return err_new(ERR_INVALID, STR_FMT " is no user and has several keys: give one access key instead of the name", STR_ARG(name));
                found = doc;
        }
        *ret = json_incref(found);
        return NULL;
}

/* A disabled user must not look like a failed authentication of the caller. */
static struct err *grant_of(struct cluster *c, const json_t *description, struct auth_grant **ret)
{
        struct err *e = credentials_grant(c, description, ret);
        return err_code(e) == ERR_UNAUTHORIZED ? err_recode(e, ERR_CONFLICT, "nothing is permitted")
                                               : e;
}

/* *ret null: the name has only keys that belong to no user. */
static struct err *find_grant(struct api_req *r, struct str name, struct auth_grant **ret)
{
        AUTO_JSON json_t *user = NULL, *key = NULL, *description = NULL;
        struct cluster *c = r->node->cluster;
        *ret = NULL;
        if (r->grant != NULL &&
            (str_eq(str_of(r->grant->user), name) ||
             (!r->grant->admin &&
              str_eq(str_of(people_name(c, r->arena, str_of(r->grant->user))), name)))) {
                *ret = auth_grant_ref(r->grant);
                return NULL;
        }
        if (r->grant != NULL && !r->grant->admin)
                return err_new(ERR_FORBIDDEN, "only administrators can check the permissions of other users");
        TRY(users_get(c, USERS_USER, name, &user));
        AUTO_JSON json_t *person = NULL;
        TRY(people_resolve(c, r->arena, &name));
        TRY(users_get(c, USERS_GROUPS, name, &person));
        if (user == NULL && (description = people_description(c, name, person)) != NULL)
                return grant_of(c, description, ret);
        if (user == NULL) /* an access key stands for itself */
                TRY(users_get(c, USERS_S3KEY, name, &key));
        if (users_key_unusable(key))
                return err_new(ERR_CONFLICT,
                               "access key " STR_FMT
                               " has expired or is disabled, and permits nothing",
                               STR_ARG(name));
        if (user == NULL && key == NULL && api__s3_keys_unbound(r->api->s3_keys, c, name))
                return NULL;
        if (user == NULL && key == NULL)
                TRY(only_key(c, name, &key));
        if (user == NULL && key == NULL)
                return err_new(ERR_NOT_FOUND, "there is no user or valid access key named " STR_FMT, STR_ARG(name));
        description = credentials_of_key(
                key != NULL ? json_str(json_object_get(key, "user")) : name, key);
        return grant_of(c, description, ret);
}

/* ---- everybody who may ---- */

struct survey {
        struct api_req *r;
        struct question *about;
        struct json_w w;
};

/* description null: a key without a user, or without a name an anonymous client. */
static struct err *add_if_allowed(struct survey *s, const char *kind, struct str name,
                                  const json_t *description)
{
        struct api_req *r = s->r;
        struct auth_decision native = { .reason = AUTH_NO_RIGHT }, s3 = native;
        struct auth_grant *g = NULL;
        struct err *e =
                description != NULL ? credentials_grant(r->node->cluster, description, &g) : NULL;
        if (err_code(e) == ERR_UNAUTHORIZED) {
                err_free(e);
                return NULL;
        }
        const struct policies_question q =
                question_for(r, g != NULL ? str_of(g->user) : name, g, s->about);
        if (e == NULL && s->about->bits != 0)
                e = decide_native(r, q, s->about->bits, &native);
        if (e == NULL)
                e = decide_s3(r, q, s->about, &s3);
        if (e == NULL && (auth_is_yes(native.reason) || auth_is_yes(s3.reason))) {
                jw_object(&s->w, NULL);
                jw_cstr(&s->w, "kind", kind);
                jw_cstr(&s->w, "name",
                        name.n > 0 ? people_name(r->node->cluster, r->arena, name) : "*");
                write_answer(&s->w, "native", &native, STR_NONE);
                write_answer(&s->w, "s3", &s3, STR_NONE);
                jw_object_end(&s->w);
        }
        auth_grant_unref(g);
        return e;
}

static struct err *add_account(void *arg, struct str key, struct str body)
{
        struct survey *s = arg;
        struct cluster *c = s->r->node->cluster;
        AUTO_JSON json_t *doc = NULL, *description = NULL;
        struct str name = key;
        const char *kind = "user";
        (void)str_cut(&name, ':');
        TRY(json_parse(body, SIZE_MAX, &doc));
        if (str_starts(key, STR(USER_DOC))) {
                description = credentials_of_key(name, NULL);
        } else if (str_starts(key, STR(PERSON_DOC))) {
                description = people_description(c, name, doc);
        } else if (str_starts(key, STR(ROLE_DOC))) {
                kind = "role";
                description =
                        json_pack("{s:s, s:[s%]}", "sub", "-", AUTH_CLAIM_ROLES, name.p, name.n);
        } else if (!users_key_unusable(doc)) {
                kind = "key";
                description = credentials_of_key(json_str(json_object_get(doc, "user")), doc);
        }
        return description != NULL ? add_if_allowed(s, kind, name, description) : NULL;
}

static struct err *collect_owner(void *owners, struct str key, struct str body)
{
        AUTO_JSON json_t *doc = NULL;
        (void)key;
        TRY(json_parse(body, SIZE_MAX, &doc));
        if (!users_key_unusable(doc))
                json_object_set(owners, json_string_value(json_object_get(doc, "user")),
                                json_true());
        return NULL;
}

static struct err *list_everybody(struct api_req *r)
{
        static const char *const kinds[] = { ROLE_DOC, USER_DOC, PERSON_DOC, USERS_S3KEY_DOC };
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_JSON json_t *owners = json_object();
        struct cluster *c = r->node->cluster;
        struct question about;
        struct survey s = { .r = r, .about = &about };
        const char *name;
        json_t *unused;
        TRY(api_permit(r, NULL, ACCESS_ADMIN));
        TRY(read_question(r, &about));
        TRY(bck_make(api_param(r, "bucket"), api_param(r, "provider"), api_param(r, "namespace"),
                     &r->bck));
        TRY(api__find_named(r, &r->bck, &r->bucket));
        api__json(r, &s.w, &b);
        jw_object(&s.w, NULL);
        jw_array(&s.w, "allowed");
        TRY(add_if_allowed(&s, "anonymous", STR_NONE, NULL));
        for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
                TRY(cluster_doc_each(c, str_of(kinds[i]), add_account, &s));
        TRY(cluster_doc_each(c, STR(S3_KEY_DOC), collect_owner, owners));
        json_object_foreach (r->api->own_keys, name, unused)
                if (api__s3_keys_unbound(r->api->s3_keys, c, str_of(name)))
                        json_object_set(owners, name, json_true());
        json_object_foreach (owners, name, unused)
                TRY(add_if_allowed(&s, "keys of", str_of(name), NULL));
        jw_array_end(&s.w);
        write_unknown(&s.w, about.unknown);
        jw_object_end(&s.w);
        return api_reply_json(r, &b);
}

struct err *api__can(struct api_req *r)
{
        struct str user = api_param(r, "user");
        struct auth_grant *grant;
        struct question about;
        bool self;
        TRY(api_param_bool(r, "self", &self));
        if (self && r->grant != NULL)
                user = str_of(r->grant->user);
        else if (str_eq(user, STR("*")))
                return list_everybody(r);
        if (user.n == 0)
                return err_new(ERR_INVALID, "expecting a user, a bucket and a permission such as GET, PUT, DELETE-OBJECT or LIST-OBJECTS");
        TRY(read_question(r, &about));
        TRY(find_grant(r, user, &grant));
        struct err *e = bck_make(api_param(r, "bucket"), api_param(r, "provider"),
                                 api_param(r, "namespace"), &r->bck);
        if (e == NULL)
                e = api__find_named(r, &r->bck, &r->bucket);
        if (e == NULL)
                e = answer(r, grant != NULL ? str_of(grant->user) : user, grant, &about);
        auth_grant_unref(grant);
        return e;
}
