/* api/s3/iam.c: see iam.h. Source: the AWS IAM API reference.
 *
 * Users, roles and keys are created and deleted by the handlers of the native API, so both APIs check the same things. An
 * action that loses a race for a document starts again. A parameter that an action does not list is refused. */
#include "api/s3/iam.h"

#include "api/authn/authn.h"
#include "api/request/ask.h"
#include "api/request/effects.h"
#include "api/request/policies.h"
#include "api/request/reply.h"
#include "api/s3/keys.h"
#include "api/s3/sts.h"
#include "api/s3/sts_xml.h"
#include "api/users/s3_keys.h"
#include "cluster/document.h"
#include "flow/accounts/names.h"
#include "os/date.h"
#include "os/random.h"

#define IAM_VERSION "2010-05-08"
#define ARN "arn:aws:iam::" S3_ACCOUNT ":"
#define PARAMETERS_MAX 32
#define ITEMS_MAX 1000
#define ONLY_VERSION "v1"
#define UNNAMED "policy" /* the name of a user's policy that was set through the native API */

struct call {
        struct s3_req *q;
        struct cluster *cluster;
        struct api_param parameters[PARAMETERS_MAX];
        unsigned n;
        struct buf result; /* the content of <ActionResult> */
};

static struct str parameter(const struct call *c, const char *name)
{
        for (unsigned i = 0; i < c->n; i++)
                if (str_eq(c->parameters[i].key, str_of(name)))
                        return c->parameters[i].value;
        return STR_NONE;
}

/* ---- errors ---- */

static struct err *fail(struct call *c, enum s3_code status_of, const char *code, const char *text, struct str name)
{
        c->q->sts_code = code;
        return s3_refuse(c->q, status_of, "%s: " STR_FMT, text, STR_ARG(name));
}

static struct err *missing(struct call *c, const char *text, struct str name)
{
        return fail(c, S3_NO_SUCH_KEY, "NoSuchEntity", text, name);
}

static struct err *conflict(struct call *c, const char *code, const char *text, struct str name)
{
        return fail(c, S3_BUCKET_NOT_EMPTY, code, text, name);
}

/* Takes an error of a native handler. */
static struct err *translate(struct call *c, struct err *e)
{
        static const struct {
                enum err_code from;
                enum s3_code status_of;
                const char *code;
        } rows[] = {
                { ERR_NOT_FOUND, S3_NO_SUCH_KEY, "NoSuchEntity" },         { ERR_EXISTS, S3_BUCKET_NOT_EMPTY, "EntityAlreadyExists" },
                { ERR_FORBIDDEN, S3_BUCKET_NOT_EMPTY, "DeleteConflict" },  { ERR_INVALID, S3_INVALID_ARGUMENT, "ValidationError" },
                { ERR_MALFORMED, S3_INVALID_ARGUMENT, "ValidationError" },
        };
        char text[200];
        for (size_t i = 0; c->q->fault.code == S3_OK && i < ARRAY_LEN(rows); i++) {
                if (err_code(e) != rows[i].from)
                        continue;
                err_text(e, text, sizeof(text));
                err_free(e);
                c->q->sts_code = rows[i].code;
                return s3_refuse(c->q, rows[i].status_of, "%s", text);
        }
        return e;
}

/* ---- what the actions share ---- */

/* Calls a handler of the native API about `name`, and discards its response. Takes the message, which may be null. */
static struct err *native(struct call *c, api_handler_fn *handler, struct str name, json_t *message)
{
        struct api_req *r = c->q->r;
        r->nitems = 1;
        r->items[2] = name;
        r->env = (struct api_envelope){ .name = name, .value = message, .doc = message };
        struct err *e = handler(r);
        json_decref(r->env.doc);
        r->env = (struct api_envelope){ .doc = NULL };
        http_resp_reset(r->rs);
        return e;
}

static void element(struct call *c, const char *name, struct str text)
{
        s3_sts_element(&c->result, name, text);
}

static void time_element(struct call *c, const char *name, int64_t ns)
{
        char text[40];
        element(c, name, str_of(clock_rfc3339(ns, text)));
}

static struct err *document_element(struct call *c, const char *name, const json_t *policy)
{
        AUTO_FREE char *text = json_dumps(policy, JSON_COMPACT);
        if (text == NULL)
                return err_static(ERR_NO_MEMORY);
        buf_printf(&c->result, "<%s>", name);
        buf_add_percent(&c->result, str_of(text), false);
        buf_printf(&c->result, "</%s>", name);
        return NULL;
}

typedef struct err *writer_fn(struct call *c, struct str name, const json_t *doc);

static struct err *write_one(struct call *c, const char *tag, writer_fn *write, struct str name, const json_t *doc)
{
        buf_printf(&c->result, "<%s>", tag);
        TRY(write(c, name, doc));
        buf_printf(&c->result, "</%s>", tag);
        return NULL;
}

/* One page of {NAME: DOCUMENT}, whose names are in order. */
static struct err *write_list(struct call *c, const char *tag, writer_fn *write, json_t *all)
{
        struct str marker = parameter(c, "Marker"), most = parameter(c, "MaxItems"), last = STR_NONE;
        uint64_t left = ITEMS_MAX;
        bool truncated = false;
        const char *name;
        json_t *doc;
        if (most.p != NULL && (!str_u64(most, &left) || left == 0 || left > ITEMS_MAX))
                return s3_refuse(c->q, S3_INVALID_ARGUMENT, "MaxItems must be 1 to %d", ITEMS_MAX);
        buf_printf(&c->result, "<%s>", tag);
        json_object_foreach(all, name, doc) {
                if (marker.n > 0 && str_cmp(str_of(name), marker) <= 0)
                        continue;
                truncated = left-- == 0;
                if (truncated)
                        break;
                last = str_of(name);
                TRY(write_one(c, "member", write, last, doc));
        }
        buf_printf(&c->result, "</%s><IsTruncated>%s</IsTruncated>", tag, truncated ? "true" : "false");
        if (truncated)
                element(c, "Marker", last);
        return NULL;
}

static struct err *read_policy(struct call *c, json_t **ret)
{
        return s3_sts_policy(c->q, parameter(c, "PolicyDocument"), ret);
}

/* ---- users ---- */

static struct str user_name(const struct call *c)
{
        struct str name = parameter(c, "UserName");
        return name.p != NULL ? name : c->q->user;
}

static struct err *find_user(struct call *c, json_t **ret)
{
        TRY(users_get(c->cluster, USERS_USER, user_name(c), ret));
        return *ret != NULL ? NULL : missing(c, "There is no such user", user_name(c));
}

static struct err *write_user(struct call *c, struct str name, const json_t *user)
{
        element(c, "Path", STR("/"));
        element(c, "UserName", name);
        element(c, "UserId", name);
        element(c, "Arn", str_printf(c->q->r->arena, ARN "user/" STR_FMT, STR_ARG(name)));
        time_element(c, "CreateDate", json_integer_value(json_object_get(user, "since")) * NS_PER_SEC);
        return NULL;
}

static struct err *get_user(struct call *c)
{
        AUTO_JSON json_t *user = NULL;
        TRY(find_user(c, &user));
        return write_one(c, "User", write_user, user_name(c), user);
}

static struct err *create_user(struct call *c)
{
        AUTO_JSON json_t *user = json_pack("{s:I}", "since", (json_int_t)(date_now_ns() / NS_PER_SEC));
        TRY(authn_check_name_unused(c->q->r, user_name(c)));
        TRY(authn_make_user(c->q->r->api->token_keys, c->cluster, user_name(c), STR_NONE, NULL));
        return write_one(c, "User", write_user, user_name(c), user);
}

static struct err *list_users(struct call *c)
{
        AUTO_JSON json_t *users = NULL;
        TRY(users_all(c->cluster, USERS_USER, &users));
        return write_list(c, "Users", write_user, users);
}

static struct err *delete_user(struct call *c)
{
        return native(c, authn_user_remove, user_name(c), NULL);
}

/* Users of the cluster are in no groups. OpenTofu asks before it deletes a user. */
static struct err *list_groups_for_user(struct call *c)
{
        AUTO_JSON json_t *user = NULL;
        TRY(find_user(c, &user));
        return write_list(c, "Groups", write_user, NULL);
}

/* ---- access keys ---- */

static struct err *write_key(struct call *c, struct str access, const json_t *key)
{
        element(c, "UserName", user_name(c));
        element(c, "AccessKeyId", access);
        element(c, "Status", users_key_unusable(key) ? STR("Inactive") : STR("Active"));
        time_element(c, "CreateDate", json_integer_value(json_object_get(key, "created")));
        if (json_object_get(key, "secret_key") != NULL) /* only a new key's; stored documents have no such member */
                element(c, "SecretAccessKey", json_str(json_object_get(key, "secret_key")));
        return NULL;
}

static struct err *create_access_key(struct call *c)
{
        AUTO_JSON json_t *user = NULL, *key = NULL;
        char access[21], secret[41];
        TRY(find_user(c, &user));
        random_id(access, sizeof(access) - 1);
        random_id(secret, sizeof(secret) - 1);
        key = json_pack("{s:s, s:s}", "access_key", access, "secret_key", secret);
        if (key == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(native(c, api__s3_key_add, user_name(c), json_incref(key)));
        json_object_set_new(key, "created", json_integer(date_now_ns()));
        return write_one(c, "AccessKey", write_key, str_of(access), key);
}

static struct err *keys_of_user(struct call *c, json_t **ret)
{
        AUTO_JSON json_t *user = NULL;
        const char *access;
        json_t *key;
        void *next;
        TRY(find_user(c, &user));
        TRY(users_all(c->cluster, USERS_S3KEY, ret));
        json_object_foreach_safe(*ret, next, access, key)
                if (!str_eq(json_str(json_object_get(key, "user")), user_name(c)))
                        json_object_del(*ret, access);
        return NULL;
}

static struct err *list_access_keys(struct call *c)
{
        AUTO_JSON json_t *keys = NULL;
        TRY(keys_of_user(c, &keys));
        return write_list(c, "AccessKeyMetadata", write_key, keys);
}

static struct err *delete_access_key(struct call *c)
{
        AUTO_JSON json_t *keys = NULL;
        struct str access = parameter(c, "AccessKeyId");
        TRY(keys_of_user(c, &keys));
        if (json_object_getn(keys, access.p, access.n) == NULL)
                return missing(c, "The user has no such access key", access);
        return users_put(c->cluster, USERS_S3KEY, access, NULL);
}

static struct err *update_access_key(struct call *c)
{
        AUTO_JSON json_t *keys = NULL;
        struct str access = parameter(c, "AccessKeyId"), status = parameter(c, "Status");
        bool disabled = str_eq(status, STR("Inactive"));
        if (!disabled && !str_eq(status, STR("Active")))
                return err_new(ERR_INVALID, "Status must be Active or Inactive");
        TRY(keys_of_user(c, &keys));
        if (json_object_getn(keys, access.p, access.n) == NULL)
                return missing(c, "The user has no such access key", access);
        TRY(api__s3_key_disable(c->q->r, access, disabled));
        http_resp_reset(c->q->r->rs);
        return NULL;
}

/* ---- a user's inline policy ---- */

/* p null: the user has no policy. */
static struct str inline_name(const json_t *user)
{
        struct str name = json_str(json_object_get(user, "policy_name"));
        return json_object_get(user, "policy") == NULL ? STR_NONE : name.n > 0 ? name : STR(UNNAMED);
}

static struct err *find_inline(struct call *c, json_t **ret)
{
        TRY(find_user(c, ret));
        return str_eq(inline_name(*ret), parameter(c, "PolicyName")) ? NULL : missing(c, "The user has no such policy", parameter(c, "PolicyName"));
}

static struct err *put_user_policy(struct call *c)
{
        AUTO_JSON json_t *user = NULL, *policy = NULL;
        struct str name = parameter(c, "PolicyName");
        if (name.n > 128 || !authn_is_plain(name, "+=,.@_-"))
                return s3_refuse(c->q, S3_INVALID_ARGUMENT, "PolicyName must have 1 to 128 letters and digits, and +=,.@_- inside");
        TRY(find_user(c, &user));
        if (inline_name(user).p != NULL && !str_eq(inline_name(user), name))
                return conflict(c, "LimitExceeded", "A user has one inline policy; attach managed policies, or replace the policy", inline_name(user));
        TRY(read_policy(c, &policy));
        AUTO_JSON json_t *old = json_deep_copy(user);
        if (json_object_set(user, "policy", policy) != 0 || json_object_set_new(user, "policy_name", json_stringn(name.p, name.n)) != 0)
                return err_static(ERR_NO_MEMORY);
        return users_swap(c->cluster, USERS_USER, user_name(c), old, user);
}

static struct err *get_user_policy(struct call *c)
{
        AUTO_JSON json_t *user = NULL;
        TRY(find_inline(c, &user));
        element(c, "UserName", user_name(c));
        element(c, "PolicyName", inline_name(user));
        return document_element(c, "PolicyDocument", json_object_get(user, "policy"));
}

static struct err *delete_user_policy(struct call *c)
{
        AUTO_JSON json_t *user = NULL;
        TRY(find_inline(c, &user));
        AUTO_JSON json_t *old = json_deep_copy(user);
        json_object_del(user, "policy");
        json_object_del(user, "policy_name");
        return users_swap(c->cluster, USERS_USER, user_name(c), old, user);
}

static struct err *list_user_policies(struct call *c)
{
        AUTO_JSON json_t *user = NULL;
        TRY(find_user(c, &user));
        buf_adds(&c->result, STR("<PolicyNames>"));
        if (inline_name(user).p != NULL)
                element(c, "member", inline_name(user));
        buf_adds(&c->result, STR("</PolicyNames><IsTruncated>false</IsTruncated>"));
        return NULL;
}

/* ---- managed policies ---- */

/* A role with rules of its own would give more than its policy document says. */
static bool is_managed(const json_t *role)
{
        const json_t *rule;
        uint64_t bits;
        size_t i;
        json_array_foreach(json_object_get(role, "clusters"), i, rule)
                if (!str_u64(json_str(json_object_get(rule, "perm")), &bits) || (bits & ~ACCESS_CLUSTER_RO) != 0)
                        return false;
        return json_object_get(role, "policy") != NULL && json_array_size(json_object_get(role, "buckets")) == 0;
}

/* "arn:aws:iam::ANY:policy/NAME"; n 0: it is something else. */
static struct str policy_name(const struct call *c)
{
        struct str arn = parameter(c, "PolicyArn");
        ptrdiff_t at = str_find_str(arn, STR(":policy/"));
        return at < 0 || !str_starts(arn, STR("arn:")) ? STR("") : str_skip(arn, (size_t)at + 8);
}

static struct err *find_managed(struct call *c, json_t **ret)
{
        TRY(users_get(c->cluster, USERS_ROLE, policy_name(c), ret));
        return is_managed(*ret) ? NULL : missing(c, "There is no such policy", parameter(c, "PolicyArn"));
}

static struct str policy_arn(const struct call *c, struct str name)
{
        return str_printf(c->q->r->arena, ARN "policy/" STR_FMT, STR_ARG(name));
}

/* Adds "attached" to each role: the number of its users and groups. */
static struct err *count_attachments(struct call *c, json_t *roles)
{
        AUTO_JSON json_t *users = NULL;
        const char *name;
        json_t *doc, *had;
        size_t i;
        TRY(users_all(c->cluster, USERS_USER, &users));
        json_object_foreach(roles, name, doc)
                if (json_object_set_new(doc, "attached", json_integer((json_int_t)json_array_size(json_object_get(doc, "groups")))) != 0)
                        return err_static(ERR_NO_MEMORY);
        json_object_foreach(users, name, doc)
                json_array_foreach(json_object_get(doc, "roles"), i, had) {
                        json_t *count = json_object_get(json_object_get(roles, json_string_value(had)), "attached");
                        json_integer_set(count, json_integer_value(count) + 1);
                }
        return NULL;
}

static struct err *find_counted(struct call *c, json_t **ret)
{
        TRY(find_managed(c, ret));
        struct str name = policy_name(c);
        AUTO_JSON json_t *roles = json_pack("{s%:O}", name.p, name.n, *ret);
        return roles != NULL ? count_attachments(c, roles) : err_static(ERR_NO_MEMORY);
}

static struct err *write_policy(struct call *c, struct str name, const json_t *role)
{
        element(c, "PolicyName", name);
        element(c, "PolicyId", name);
        element(c, "Arn", policy_arn(c, name));
        element(c, "Description", json_str(json_object_get(role, "desc")));
        buf_printf(&c->result, "<Path>/</Path><DefaultVersionId>" ONLY_VERSION "</DefaultVersionId><IsAttachable>true</IsAttachable>"
                               "<AttachmentCount>%lld</AttachmentCount>", (long long)json_integer_value(json_object_get(role, "attached")));
        return NULL;
}

static struct err *create_policy(struct call *c)
{
        AUTO_JSON json_t *policy = NULL, *role = NULL;
        struct str name = parameter(c, "PolicyName"), about = parameter(c, "Description");
        TRY(authn_check_name("policy", name));
        if (str_eq(name, STR(USERS_ADMIN_ROLE)))
                return conflict(c, "EntityAlreadyExists", "A built-in role has this name", name);
        TRY(read_policy(c, &policy));
        role = json_pack("{s:s%, s:s%, s:O}", "name", name.p, name.n, "desc", about.n > 0 ? about.p : "", about.n, "policy", policy);
        if (role == NULL)
                return s3_refuse(c->q, S3_INVALID_ARGUMENT, "Description must be UTF-8 text");
        TRY(native(c, authn_role_add, name, json_incref(role)));
        return write_one(c, "Policy", write_policy, name, role);
}

static struct err *get_policy(struct call *c)
{
        AUTO_JSON json_t *role = NULL;
        TRY(find_counted(c, &role));
        return write_one(c, "Policy", write_policy, policy_name(c), role);
}

/* user null: all of them. */
static struct err *managed_policies(struct call *c, const json_t *user, json_t **ret)
{
        const char *name;
        json_t *role;
        void *next;
        TRY(users_all(c->cluster, USERS_ROLE, ret));
        json_object_foreach_safe(*ret, next, name, role)
                if (!is_managed(role) || (user != NULL && !users_has_role(user, str_of(name))))
                        json_object_del(*ret, name);
        return NULL;
}

static struct err *list_policies(struct call *c)
{
        AUTO_JSON json_t *roles = NULL;
        bool attached = str_eq(parameter(c, "OnlyAttached"), STR("true")), of_aws = str_eq(parameter(c, "Scope"), STR("AWS"));
        const char *name;
        json_t *role;
        void *next;
        TRY(managed_policies(c, NULL, &roles));
        TRY(count_attachments(c, roles));
        json_object_foreach_safe(roles, next, name, role)
                if (of_aws || (attached && json_integer_value(json_object_get(role, "attached")) == 0))
                        json_object_del(roles, name);
        return write_list(c, "Policies", write_policy, roles);
}

static struct err *delete_policy(struct call *c)
{
        AUTO_JSON json_t *role = NULL;
        TRY(find_counted(c, &role));
        if (json_integer_value(json_object_get(role, "attached")) > 0)
                return conflict(c, "DeleteConflict", "Detach the policy from its users and groups first", policy_name(c));
        return native(c, authn_role_remove, policy_name(c), NULL);
}

/* policy null: without the document. */
static struct err *write_version(struct call *c, struct str id, const json_t *policy)
{
        element(c, "VersionId", id);
        element(c, "IsDefaultVersion", STR("true"));
        return json_is_object(policy) ? document_element(c, "Document", policy) : NULL;
}

static struct err *get_policy_version(struct call *c)
{
        AUTO_JSON json_t *role = NULL;
        TRY(find_managed(c, &role));
        if (!str_eq(parameter(c, "VersionId"), STR(ONLY_VERSION)))
                return missing(c, "A policy has only the version " ONLY_VERSION ", not", parameter(c, "VersionId"));
        return write_one(c, "PolicyVersion", write_version, STR(ONLY_VERSION), json_object_get(role, "policy"));
}

static struct err *list_policy_versions(struct call *c)
{
        AUTO_JSON json_t *role = NULL, *versions = json_pack("{s:n}", ONLY_VERSION);
        TRY(find_managed(c, &role));
        return write_list(c, "Versions", write_version, versions);
}

static struct err *create_policy_version(struct call *c)
{
        AUTO_JSON json_t *role = NULL, *policy = NULL;
        if (!str_eq(parameter(c, "SetAsDefault"), STR("true")))
                return s3_refuse(c->q, S3_NOT_IMPLEMENTED, "A policy has one version, which a new one replaces: send SetAsDefault=true");
        TRY(find_managed(c, &role));
        TRY(read_policy(c, &policy));
        AUTO_JSON json_t *old = json_deep_copy(role);
        if (json_object_set(role, "policy", policy) != 0)
                return err_static(ERR_NO_MEMORY);
        TRY(flow_names_hold(c->cluster, NULL, STR_NONE, role));
        TRY(users_swap(c->cluster, USERS_ROLE, policy_name(c), old, role));
        return write_one(c, "PolicyVersion", write_version, STR(ONLY_VERSION), NULL);
}

static struct err *attach_user_policy(struct call *c)
{
        AUTO_JSON json_t *user = NULL, *role = NULL;
        struct str name = policy_name(c);
        TRY(find_user(c, &user));
        TRY(find_managed(c, &role));
        if (users_has_role(user, name))
                return NULL;
        AUTO_JSON json_t *old = json_deep_copy(user);
        if (json_array_append_new(json_object_get(user, "roles"), json_stringn(name.p, name.n)) != 0)
                return err_static(ERR_NO_MEMORY);
        return users_swap(c->cluster, USERS_USER, user_name(c), old, user);
}

static struct err *detach_user_policy(struct call *c)
{
        AUTO_JSON json_t *user = NULL, *role = NULL;
        TRY(find_user(c, &user));
        TRY(find_managed(c, &role));
        if (!users_has_role(user, policy_name(c)))
                return missing(c, "The policy is not attached to the user", policy_name(c));
        AUTO_JSON json_t *old = json_deep_copy(user);
        json_t *roles = json_object_get(user, "roles");
        for (size_t i = json_array_size(roles); i-- > 0;)
                if (str_eq(json_str(json_array_get(roles, i)), policy_name(c)))
                        json_array_remove(roles, i);
        return users_swap(c->cluster, USERS_USER, user_name(c), old, user);
}

static struct err *write_attached(struct call *c, struct str name, const json_t *role)
{
        (void)role;
        element(c, "PolicyName", name);
        element(c, "PolicyArn", policy_arn(c, name));
        return NULL;
}

static struct err *list_attached_user_policies(struct call *c)
{
        AUTO_JSON json_t *user = NULL, *roles = NULL;
        TRY(find_user(c, &user));
        TRY(managed_policies(c, user, &roles));
        return write_list(c, "AttachedPolicies", write_attached, roles);
}

/* ---- the request ---- */

#define PAGES "Marker MaxItems"

static const struct action {
        const char *name;
        struct err *(*fn)(struct call *c);
        bool changes;
        const char *required, *optional; /* parameters, separated by spaces */
} actions[] = {
        { "CreateUser", create_user, true, "UserName", "Path" },
        { "GetUser", get_user, false, "", "UserName" },
        { "ListUsers", list_users, false, "", "PathPrefix " PAGES },
        { "DeleteUser", delete_user, true, "UserName", "" },
        { "ListGroupsForUser", list_groups_for_user, false, "UserName", PAGES },
        { "CreateAccessKey", create_access_key, true, "", "UserName" },
        { "ListAccessKeys", list_access_keys, false, "", "UserName " PAGES },
        { "UpdateAccessKey", update_access_key, true, "AccessKeyId Status", "UserName" },
        { "DeleteAccessKey", delete_access_key, true, "AccessKeyId", "UserName" },
        { "PutUserPolicy", put_user_policy, true, "UserName PolicyName PolicyDocument", "" },
        { "GetUserPolicy", get_user_policy, false, "UserName PolicyName", "" },
        { "ListUserPolicies", list_user_policies, false, "UserName", "MaxItems" },
        { "DeleteUserPolicy", delete_user_policy, true, "UserName PolicyName", "" },
        { "CreatePolicy", create_policy, true, "PolicyName PolicyDocument", "Description Path" },
        { "GetPolicy", get_policy, false, "PolicyArn", "" },
        { "ListPolicies", list_policies, false, "", "Scope OnlyAttached PathPrefix " PAGES },
        { "DeletePolicy", delete_policy, true, "PolicyArn", "" },
        { "CreatePolicyVersion", create_policy_version, true, "PolicyArn PolicyDocument", "SetAsDefault" },
        { "GetPolicyVersion", get_policy_version, false, "PolicyArn VersionId", "" },
        { "ListPolicyVersions", list_policy_versions, false, "PolicyArn", PAGES },
        { "AttachUserPolicy", attach_user_policy, true, "UserName PolicyArn", "" },
        { "DetachUserPolicy", detach_user_policy, true, "UserName PolicyArn", "" },
        { "ListAttachedUserPolicies", list_attached_user_policies, false, "UserName", "PathPrefix " PAGES },
};

static struct err *read_parameters(struct call *c, struct str rest)
{
        struct str key, value;
        while (http_query_next(&rest, &key, &value)) {
                if (str_starts(key, STR("X-Amz-"))) /* of a presigned request */
                        continue;
                if (c->n == PARAMETERS_MAX)
                        return s3_refuse(c->q, S3_INVALID_ARGUMENT, "The request has more than %d parameters", PARAMETERS_MAX);
                TRY(str_percent_decode(c->q->r->arena, value, true, &value));
                if (str_find(value, '\0') >= 0)
                        return s3_refuse(c->q, S3_INVALID_ARGUMENT, "A parameter contains a NUL character");
                c->parameters[c->n++] = (struct api_param){ key, value };
        }
        return NULL;
}

static bool lists(const char *names, struct str name)
{
        for (struct str rest = str_of(names); rest.n > 0;)
                if (str_eq(str_cut(&rest, ' '), name))
                        return true;
        return false;
}

static struct err *check_parameters(struct call *c, const struct action *a)
{
        for (struct str rest = str_of(a->required); rest.n > 0;) {
                struct str name = str_cut(&rest, ' ');
                bool given = false;
                for (unsigned i = 0; i < c->n && !given; i++)
                        given = str_eq(c->parameters[i].key, name) && c->parameters[i].value.n > 0;
                if (!given)
                        return s3_refuse(c->q, S3_INVALID_ARGUMENT, "%s requires " STR_FMT, a->name, STR_ARG(name));
        }
        for (unsigned i = 0; i < c->n; i++) {
                struct str key = c->parameters[i].key, value = c->parameters[i].value;
                bool path = str_starts(key, STR("Path"));
                bool known = lists("Action Version", key) || lists(a->required, key) || lists(a->optional, key);
                bool empty_list = str_eq(key, STR("Tags")) && value.n == 0;
                if (!known && !empty_list)
                        return s3_refuse(c->q, S3_NOT_IMPLEMENTED, "Orlop does not support the parameter " STR_FMT " of %s", STR_ARG(key), a->name);
                if (path && !str_eq(value, STR("/")))
                        return s3_refuse(c->q, S3_NOT_IMPLEMENTED, "Orlop supports only the path /");
                if (known && value.n == 0 && !str_eq(key, STR("Description")))
                        return s3_refuse(c->q, S3_INVALID_ARGUMENT, STR_FMT " is empty", STR_ARG(key));
        }
        return NULL;
}

static struct err *perform(struct call *c, const struct action *a)
{
        AUTO_BUF struct buf b = BUF_INIT;
        unsigned tries = 0;
        struct err *e;
        TRY(check_parameters(c, a));
        do {
                c->result.n = 0;
                e = a->fn(c);
        } while (a->changes && cluster_doc_retry(c->cluster, &tries, &e));
        if (e != NULL)
                return translate(c, e);
        if (a->changes)
                api__buckets_spread(c->q->r);
        TRY(buf_err(&c->result));
        buf_printf(&b, STS_XML_HEAD "<%sResponse xmlns=\"https://iam.amazonaws.com/doc/" IAM_VERSION "/\">", a->name);
        if (c->result.n > 0)
                buf_printf(&b, "<%sResult>" STR_FMT "</%sResult>", a->name, STR_ARG(buf_str(&c->result)), a->name);
        buf_printf(&b, "<ResponseMetadata><RequestId>%s</RequestId></ResponseMetadata></%sResponse>\n", c->q->id, a->name);
        http_resp_header(c->q->r->rs, "Cache-Control", STR("no-store"));
        return api_reply_buf(c->q->r, "text/xml", &b);
}

struct err *s3_iam_answer(struct s3_req *q, struct str form)
{
        struct call c = { .q = q, .cluster = q->r->node->cluster, .result = BUF_INIT };
        const struct auth_grant *g = q->r->grant;
        const struct action *a = actions;
        TRY(read_parameters(&c, q->r->rq->query));
        TRY(read_parameters(&c, form));
        struct str name = parameter(&c, "Action");
        while (a < actions + ARRAY_LEN(actions) && !str_eq(name, str_of(a->name)))
                a++;
        if (a == actions + ARRAY_LEN(actions))
                return fail(&c, S3_INVALID_REQUEST, "InvalidAction", "Orlop's IAM API has only users, access keys and policies; "
                                                                     "for roles and groups use `orlop role`. Not supported", name);
        q->r->did = str_of(a->name);
        static const char *const subjects[] = { "UserName", "AccessKeyId", "PolicyName",
                                                "PolicyArn" };
        for (size_t i = 0; i < ARRAY_LEN(subjects); i++)
                effects_note_name(q->r, str_printf(q->r->arena, "iam:%s", a->name).p,
                                  parameter(&c, subjects[i]));
        /* A temporary key must not turn into a permanent one. */
        if (g == NULL || !g->admin || !g->by_key)
                return s3_refuse(q, S3_ACCESS_DENIED, "The IAM API requires an administrator's permanent access key that has no policy");
        q->r->why = auth_reason_text(AUTH_GRANTED);
        q->r->judged = true;
        struct err *e = perform(&c, a);
        buf_fini(&c.result);
        return e;
}
