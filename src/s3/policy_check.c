/* s3/policy_check.c: finds the statements of a new policy that can never apply. A Deny with a typing error would
 * otherwise protect nothing. Pure. */
#include <stdlib.h>

#include "s3/policy_priv.h"

enum { ON_BUCKET = 1, ON_OBJECT = 2, ON_SERVICE = ON_BUCKET | ON_OBJECT };

/* The actions of Orlop's operations, then those that Amazon S3 and MinIO have besides. Policies that were written for them
 * name these. */
static const struct {
        const char *name;
        unsigned on;
} actions[] = {
#define X(name, method, level, sub, action, version_action) { action, ON_##level }, { version_action, ON_##level },
        S3_OPS(X)
#undef X
        { "s3:DeleteObject", ON_OBJECT },
        { "s3:BypassGovernanceRetention", ON_OBJECT },
        { "s3:GetObjectTorrent", ON_OBJECT },
        { "s3:GetObjectVersionForReplication", ON_OBJECT },
        { "s3:GetObjectVersionTorrent", ON_OBJECT },
        { "s3:InitiateReplication", ON_OBJECT },
        { "s3:ObjectOwnerOverrideToBucketOwner", ON_OBJECT },
        { "s3:ReplicateDelete", ON_OBJECT },
        { "s3:ReplicateObject", ON_OBJECT },
        { "s3:ReplicateTags", ON_OBJECT },
        { "s3:RestoreObject", ON_OBJECT },
        { "s3:DeleteBucketWebsite", ON_BUCKET },
        { "s3:GetAnalyticsConfiguration", ON_BUCKET },
        { "s3:GetIntelligentTieringConfiguration", ON_BUCKET },
        { "s3:GetInventoryConfiguration", ON_BUCKET },
        { "s3:GetMetricsConfiguration", ON_BUCKET },
        { "s3:PutAccelerateConfiguration", ON_BUCKET },
        { "s3:PutAnalyticsConfiguration", ON_BUCKET },
        { "s3:PutBucketRequestPayment", ON_BUCKET },
        { "s3:PutBucketWebsite", ON_BUCKET },
        { "s3:PutIntelligentTieringConfiguration", ON_BUCKET },
        { "s3:PutInventoryConfiguration", ON_BUCKET },
        { "s3:PutMetricsConfiguration", ON_BUCKET },
        { "s3:ForceDeleteBucket", ON_BUCKET },
        { "s3:HeadBucket", ON_BUCKET },
        { "s3:ListenBucketNotification", ON_BUCKET },
        { "s3:CreateJob", ON_SERVICE },
        { "s3:DescribeJob", ON_SERVICE },
        { "s3:GetAccessPoint", ON_SERVICE },
        { "s3:GetAccountPublicAccessBlock", ON_SERVICE },
        { "s3:ListAccessPoints", ON_SERVICE },
        { "s3:ListJobs", ON_SERVICE },
        { "s3:ListMultiRegionAccessPoints", ON_SERVICE },
        { "s3:ListStorageLensConfigurations", ON_SERVICE },
        { "s3:ListenNotification", ON_SERVICE },
        { "s3:PutAccountPublicAccessBlock", ON_SERVICE },
};

/* What the actions of this pattern apply to; 0: there is no such action. */
static unsigned action_kinds(struct str pattern)
{
        unsigned kinds = 0;
        for (size_t i = 0; i < ARRAY_LEN(actions); i++) {
                struct str name = str_of(actions[i].name);
                /* DeleteObjects and browser forms are sent to the bucket, but act on objects. */
                bool misplaced = actions[i].on == ON_BUCKET && str_ends(name, STR("Object"));
                if (name.n > 0 && !misplaced && s3__action_matches(pattern, name))
                        kinds |= actions[i].on;
        }
        return kinds;
}

static bool can_name_bucket(struct str pattern)
{
        for (size_t i = 0; i < pattern.n && pattern.p[i] != '$'; i++) {
                char c = pattern.p[i], lower = (char)(c | 0x20);
                if (!(lower >= 'a' && lower <= 'z') && !(c >= '0' && c <= '9') && str_find(STR("._-*?"), c) < 0)
                        return false;
        }
        return pattern.n > 0;
}

/* What a resource can match. bucket: the only one that counts; p null: any. */
static unsigned resource_kinds(struct str resource, struct str bucket)
{
        if (str_eq(resource, STR("*")))
                return ON_BUCKET | ON_OBJECT;
        struct str name = str_skip(resource, sizeof(S3__ARN) - 1), key = name, first = str_cut(&key, '/');
        bool slash = first.n < name.n;
        if (!can_name_bucket(first) || (slash && key.n == 0))
                return 0;
        if (bucket.p != NULL && str_find_str(first, STR("${")) < 0 && !str_glob(first, bucket))
                return 0;
        return slash ? ON_OBJECT : str_find(first, '*') >= 0 ? ON_BUCKET | ON_OBJECT : ON_BUCKET;
}

static enum s3_code refuse(struct s3_fault *f, const char *text, struct str word)
{
        return s3_fault_set(f, S3_MALFORMED_POLICY, "%s: \"%.*s\"", text, (int)MIN(word.n, 120u), word.p);
}

/* Whether the comparison has the same result for TLS 1.2 and all later versions. */
static bool asks_for_tls_1_2(const struct s3__condition *c, struct str value)
{
        char text[16];
        if (c->kind != KIND_NUMBER || c->compare == COMPARE_EQ || !str_copy(text, sizeof(text), value))
                return false;
        double version = strtod(text, NULL);
        return c->compare == COMPARE_LT || c->compare == COMPARE_GE ? version <= 1.2 : version < 1.2;
}

static enum s3_code check_value(const struct s3__condition *c, struct str value, struct s3_fault *f)
{
        bool text = c->kind == KIND_STRING || c->kind == KIND_LIKE || c->kind == KIND_NOCASE;
        if (c->kind == KIND_NULL)
                return S3_OK;
        if (c->kind == KIND_IP && c->key != S3_C_SOURCE_IP)
                return refuse(f, "Only aws:SourceIp can be compared with an address", value);
        if (c->key == S3_C_SOURCE_IP && c->kind != KIND_IP && (!text || str_find(value, '/') >= 0))
                return refuse(f, "aws:SourceIp requires the operator IpAddress or NotIpAddress", value);
        if (c->key == S3_C_TLS_VERSION && !asks_for_tls_1_2(c, value))
                return refuse(f, "s3:TlsVersion supports only a numeric minimum of 1.2 or less", value);
        if (c->key == S3_C_PRINCIPAL_ARN && (!text || str_starts(value, STR("arn:aws:sts:"))))
                return refuse(f, "aws:PrincipalArn is arn:aws:iam::ACCOUNT:user/NAME or arn:aws:iam::ACCOUNT:role/NAME", value);
        return S3_OK;
}

static enum s3_code check_conditions(const struct s3__statement *s, struct s3_fault *f)
{
        enum s3_code c = S3_OK;
        for (unsigned i = 0; i < s->nconditions; i++)
                for (unsigned k = 0; c == S3_OK && k < s->conditions[i].values.n; k++)
                        c = check_value(&s->conditions[i], s->conditions[i].values.items[k], f);
        return c;
}

/* Every action of a Deny must apply to one of its resources. For an Allow one action is enough: the others open nothing. */
static enum s3_code check_statement(const struct s3__statement *s, struct str bucket, struct s3_fault *f)
{
        static const char inapplicable[] = "Action does not apply to any resource(s) in statement";
        unsigned kinds = s->not_resource ? ON_BUCKET | ON_OBJECT : 0;
        bool some = s->not_action;
        if (!s->allow && !s->not_principal && s->account.n > 0)
                return refuse(f, "Orlop has no accounts to deny; name users, roles or *", s->account);
        for (unsigned i = 0; i < s->resources.n; i++) {
                unsigned one = resource_kinds(s->resources.items[i], bucket);
                if (one == 0)
                        return refuse(f, "Policy has invalid resource", s->resources.items[i]);
                kinds |= one;
        }
        for (unsigned i = 0; i < s->actions.n; i++) {
                unsigned on = action_kinds(s->actions.items[i]);
                if (on == 0)
                        return refuse(f, "Policy has invalid action", s->actions.items[i]);
                if ((on & kinds) == 0 && !s->allow && !s->not_action)
                        return refuse(f, inapplicable, s->actions.items[i]);
                some = some || (on & kinds) != 0;
        }
        return some ? check_conditions(s, f) : refuse(f, inapplicable, s->actions.items[0]);
}

enum s3_code s3_policy_check(const struct s3_policy *p, struct str bucket, struct s3_fault *f)
{
        enum s3_code c = S3_OK;
        bool any = false;
        for (unsigned i = 0; c == S3_OK && i < p->n; i++) {
                const struct s3__statement *s = &p->statements[i];
                if (s->actions.n == 0 && !s->not_action) /* it is about other services */
                        continue;
                any = true;
                c = check_statement(s, bucket, f);
        }
        return any ? c : s3_fault_set(f, S3_MALFORMED_POLICY, "Policy has no action of S3");
}

bool s3_policy_names_roles(const struct s3_policy *p)
{
        for (unsigned i = 0; p != NULL && i < p->n; i++)
                if (p->statements[i].roles.n > 0)
                        return true;
        return false;
}
