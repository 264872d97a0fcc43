/* cli/import/policy.c: see policy.h.
 *
 * Each statement is checked alone, by the code that the cluster uses. Leaving out an Allow is safe; leaving out a Deny is not. */
#include "cli/import/policy.h"

#include <stdio.h>

#include "s3/policy.h"

#define ARN "arn:aws:s3:::"

/* MinIO decides a request for a version by the action without "Version". */
static const char *const implied[][2] = {
        { "s3:GetObject", "s3:GetObjectVersion" },
        { "s3:DeleteObject", "s3:DeleteObjectVersion" },
        { "s3:GetObjectTagging", "s3:GetObjectVersionTagging" },
        { "s3:PutObjectTagging", "s3:PutObjectVersionTagging" },
        { "s3:DeleteObjectTagging", "s3:DeleteObjectVersionTagging" },
        { "s3:ListBucket", "s3:ListBucketVersions" },
};

/* A new array with the items of a list, or with a single value. */
static json_t *as_list(const json_t *value)
{
        if (json_is_array(value))
                return json_deep_copy(value);
        return value != NULL ? json_pack("[o]", json_deep_copy(value)) : json_array();
}

static void add_once(json_t *list, struct str text)
{
        for (size_t i = 0; i < json_array_size(list); i++)
                if (str_eq(json_str(json_array_get(list, i)), text))
                        return;
        json_array_append_new(list, json_stringn(text.p, text.n));
}

static bool is_valid(json_t *statement, const char *bucket, struct s3_fault *fault)
{
        AUTO_ARENA struct arena a;
        AUTO_JSON json_t *whole = json_pack("{s:s, s:[O]}", "Version", "2012-10-17", "Statement", statement);
        AUTO_FREE char *text = json_dumps(whole, JSON_COMPACT);
        const struct s3_policy *p;
        arena_init(&a, 4096, 0);
        *fault = (struct s3_fault){ .code = S3_OK };
        return text != NULL && (bucket != NULL ? s3_policy_parse : s3_policy_parse_identity)(&a, str_of(text), &p, fault) == S3_OK &&
               s3_policy_check(p, str_of(bucket), fault) == S3_OK;
}

/* Whether an action exists here and can apply to one of the resources. */
static bool can_apply(json_t *action, json_t *resources)
{
        struct s3_fault unused;
        AUTO_JSON json_t *probe = json_pack("{s:s, s:O, s:O}", "Effect", "Deny", "Action", action, "Resource", resources);
        return probe != NULL && is_valid(probe, NULL, &unused);
}

/* A request that does not exist here needs neither an Allow nor a Deny. */
static void translate_actions(json_t *statement, const char *element, bool minio, struct import_policy *ret)
{
        AUTO_JSON json_t *old = as_list(json_object_get(statement, element)), *all = json_string("*"), *actions = json_array();
        size_t i;
        json_t *action;
        if (json_array_size(old) == 0) {
                json_object_del(statement, element);
                return;
        }
        json_array_foreach(old, i, action) {
                struct str name = json_str(action);
                ret->admin = ret->admin || (!str_starts(name, STR("s3:")) && str_find(name, ':') >= 0 && strcmp(element, "Action") == 0);
                if (!can_apply(action, all))
                        continue;
                add_once(actions, name);
                for (size_t k = 0; minio && k < ARRAY_LEN(implied); k++)
                        if (str_glob(name, str_of(implied[k][0])) && !str_glob(name, str_of(implied[k][1])))
                                add_once(actions, str_of(implied[k][1]));
        }
        if (json_array_size(actions) == 0 && strcmp(element, "NotAction") == 0) {
                json_object_del(statement, element);
                json_object_set(statement, "Action", all);
        } else {
                json_object_set(statement, element, actions);
        }
}

static bool has_bucket_action(const json_t *statement)
{
        AUTO_JSON json_t *bucket = json_string(ARN "bucket");
        const json_t *actions = json_object_get(statement, "Action");
        for (size_t i = 0; i < json_array_size(actions); i++)
                if (can_apply(json_array_get(actions, i), bucket))
                        return true;
        return actions == NULL;
}

/* In MinIO, "bucket/" followed by a star also matches the bucket itself. */
static void translate_resources(json_t *statement, const char *element, const struct import_policy_how *how)
{
        AUTO_JSON json_t *old = as_list(json_object_get(statement, element)), *resources = json_array();
        bool widen = how->minio && has_bucket_action(statement);
        size_t i;
        json_t *resource;
        json_array_foreach(old, i, resource) {
                AUTO_BUF struct buf text = BUF_INIT;
                struct str arn = json_str(resource), key = str_skip(arn, sizeof(ARN) - 1), bucket = str_cut(&key, '/');
                if (!str_starts(arn, STR(ARN))) {
                        json_array_append(resources, resource);
                        continue;
                }
                buf_adds(&text, STR(ARN));
                buf_adds(&text, how->from != NULL && str_eq(bucket, str_of(how->from)) ? str_of(how->to) : bucket);
                if (widen && str_eq(key, STR("*")))
                        add_once(resources, buf_str(&text));
                buf_adds(&text, str_skip(arn, sizeof(ARN) - 1 + bucket.n));
                add_once(resources, buf_str(&text));
        }
        if (json_array_size(resources) > 0)
                json_object_set(statement, element, resources);
        else
                json_object_del(statement, element);
}

/* The cluster refuses a Deny with an action that none of its resources can match, such as a bucket's action on objects. */
static void drop_inapplicable(json_t *statement)
{
        AUTO_JSON json_t *all = json_string("*");
        json_t *actions = json_object_get(statement, "Action"), *resources = json_object_get(statement, "Resource");
        if (resources == NULL || !can_apply(all, resources))
                return;
        for (size_t i = json_array_size(actions); i-- > 0;)
                if (!can_apply(json_array_get(actions, i), resources))
                        json_array_remove(actions, i);
}

static bool reads_names(json_t *statement)
{
        AUTO_ARENA struct arena a;
        AUTO_JSON json_t *whole =
                json_pack("{s:s, s:[O]}", "Version", "2012-10-17", "Statement", statement);
        AUTO_FREE char *text = json_dumps(whole, JSON_COMPACT);
        const struct s3_policy *p;
        struct s3_fault fault;
        arena_init(&a, 4096, 0);
        return text != NULL && s3_policy_parse(&a, str_of(text), &p, &fault) == S3_OK &&
               s3_policy_reads(p, S3_IDENTITY_KEYS);
}

/* MinIO consults a bucket's policy only for requests without credentials. An Allow for everybody gives users nothing that
 * they could not have without their keys, so it stays as it is, unless the policy also denies something or
 * reads their names. */
static void limit_to_anonymous(json_t *statements)
{
        bool needed = false;
        size_t i;
        json_t *statement;
        json_array_foreach(statements, i, statement) {
                const json_t *principal = json_object_get(statement, "Principal");
                AUTO_JSON json_t *names = as_list(json_is_object(principal) ? json_object_get(principal, "AWS") : principal);
                needed = needed ||
                         !str_eq(json_str(json_object_get(statement, "Effect")), STR("Allow")) ||
                         !str_eq(json_str(json_array_get(names, 0)), STR("*")) ||
                         reads_names(statement);
        }
        json_array_foreach(needed ? statements : NULL, i, statement) {
                /* The statement's own condition on one of these keys must stay. */
                const json_t *own =
                        json_object_get(json_object_get(statement, "Condition"), "Null");
                const char *key =
                        json_object_get(own, "aws:username") ? "aws:userid" : "aws:username";
                AUTO_JSON json_t *more =
                        json_pack("{s:{s:{s:s}}}", "Condition", "Null", key, "true");
                json_object_update_recursive(statement, more);
        }
}

static struct err *translate_statement(json_t *statement, size_t number, const struct import_policy_how *how, json_t *kept, struct import_policy *ret)
{
        struct s3_fault fault;
        translate_actions(statement, "Action", how->minio, ret);
        translate_actions(statement, "NotAction", how->minio, ret);
        translate_resources(statement, "Resource", how);
        translate_resources(statement, "NotResource", how);
        drop_inapplicable(statement);
        const json_t *actions = json_object_get(statement, "Action");
        if (json_is_array(actions) && json_array_size(actions) == 0)
                return NULL;
        if (is_valid(statement, how->to, &fault))
                return json_array_append(kept, statement) == 0 ? NULL : err_static(ERR_NO_MEMORY);
        if (!str_eq(json_str(json_object_get(statement, "Effect")), STR("Allow")))
                return err_new(ERR_INVALID, "Orlop cannot enforce its statement %zu: %s", number, fault.text);
        size_t used = strlen(ret->dropped);
        snprintf(ret->dropped + used, sizeof(ret->dropped) - used, "%sstatement %zu was left out: %.300s", used > 0 ? "; " : "", number, fault.text);
        return NULL;
}

struct err *import_policy_translate(const json_t *policy, const struct import_policy_how *how, struct import_policy *ret)
{
        AUTO_JSON json_t *statements = as_list(json_object_get(policy, "Statement")), *kept = json_array();
        struct import_policy result = { .policy = NULL };
        size_t i;
        json_t *statement;
        if (!json_is_object(policy))
                return err_new(ERR_INVALID, "the policy is not a JSON object");
        if (statements == NULL || kept == NULL)
                return err_static(ERR_NO_MEMORY);
        if (how->minio && how->to != NULL)
                limit_to_anonymous(statements);
        json_array_foreach(statements, i, statement)
                TRY(translate_statement(statement, i + 1, how, kept, &result));
        if (json_array_size(kept) > 0 && (result.policy = json_pack("{s:s, s:O}", "Version", "2012-10-17", "Statement", kept)) == NULL)
                return err_static(ERR_NO_MEMORY);
        *ret = result;
        return NULL;
}
