/* Policies as AWS documents them, with the results that its documentation states. The cases follow "Bucket policy examples"
 * of the S3 user guide, and "Condition operators" and "Multiple keys or values" of the IAM user guide. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "s3/policy.h"

/* Quotes are written as ' here. */
#define ARN(x) "'arn:aws:s3:::" x "'"
#define BOTH "[" ARN("b") "," ARN("b/*") "]"
#define OWN(effect, action, resource, more) "{'Effect':'" effect "','Action':" action ",'Resource':" resource more "}"
#define ALL(effect, action, resource, more) OWN(effect, action, resource, ",'Principal':'*'" more)
#define IF(x) ",'Condition':{" x "}"
#define GET "s3:GetObject"
#define PUT "s3:PutObject"
#define LIST "s3:ListBucket"
#define NONE S3_VERDICT_NONE
#define ALLOW S3_VERDICT_ALLOW
#define DENY S3_VERDICT_DENY

/* By the user ann, who has the roles dev and ops. */
struct request {
        const char *action, *key;
        enum s3_verdict want;
        enum s3_condition c;
        const char *values[3];
        const char *assumed;
};

static bool value(void *arg, enum s3_condition c, struct str tag, unsigned i, struct str *ret)
{
        const struct request *r = arg;
        (void)tag;
        *ret = c == r->c && i < ARRAY_LEN(r->values) ? str_of(r->values[i]) : STR_NONE;
        return ret->p != NULL;
}

/* A policy without a Principal is an identity's. Null: it is refused. */
static const struct s3_policy *accepted(struct arena *a, const char *statements)
{
        struct str text = str_printf(a, "{'Version':'2012-10-17','Statement':[%s]}", statements);
        bool of_bucket = strstr(statements, "'Principal'") != NULL;
        const struct s3_policy *p;
        struct s3_fault f;
        for (char *c = (char *)(uintptr_t)text.p; *c != '\0'; c++)
                if (*c == '\'')
                        *c = '"';
        if ((of_bucket ? s3_policy_parse : s3_policy_parse_identity)(a, text, &p, &f) != S3_OK)
                return NULL;
        return s3_policy_check(p, of_bucket ? STR("b") : STR_NONE, &f) == S3_OK ? p : NULL;
}

static const struct {
        const char *statements;
        struct request requests[7];
} examples[] = {
        /* anonymous reads */
        { ALL("Allow", "['s3:GetObject','s3:GetObjectVersion']", ARN("b/*"), ""),
          { { GET, "k", .want = ALLOW }, { "s3:GetObjectVersion", "k", .want = ALLOW }, { PUT, "k", .want = NONE }, { LIST, .want = NONE } } },
        /* a required canned ACL */
        { ALL("Allow", "['s3:PutObject','s3:PutObjectAcl']", ARN("b/*"), IF("'StringEquals':{'s3:x-amz-acl':['public-read']}")),
          { { PUT, "k", ALLOW, S3_C_ACL, .values = { "public-read" } }, { PUT, "k", NONE, S3_C_ACL, .values = { "private" } }, { PUT, "k", .want = NONE } } },
        /* one network only; a negated condition holds if the key is absent */
        { ALL("Deny", "'s3:*'", BOTH, IF("'NotIpAddress':{'aws:SourceIp':'192.0.2.0/24'}")),
          { { GET, "k", NONE, S3_C_SOURCE_IP, .values = { "192.0.2.255" } }, { LIST, NULL, DENY, S3_C_SOURCE_IP, .values = { "192.0.3.0" } },
            { GET, "k", .want = DENY } } },
        /* IPv4 and IPv6, with exceptions */
        { ALL("Allow", "'s3:*'", BOTH, IF("'IpAddress':{'aws:SourceIp':['192.0.2.0/24','2001:DB8:1234:5678::/64']},"
                                          "'NotIpAddress':{'aws:SourceIp':['192.0.2.128/30','2001:DB8:1234:5678:ABCD::/80']}")),
          { { GET, "k", ALLOW, S3_C_SOURCE_IP, .values = { "192.0.2.1" } }, { GET, "k", ALLOW, S3_C_SOURCE_IP, .values = { "2001:db8:1234:5678::1" } },
            { GET, "k", NONE, S3_C_SOURCE_IP, .values = { "192.0.2.129" } }, { GET, "k", NONE, S3_C_SOURCE_IP, .values = { "2001:db8:1234:5678:abcd::1" } } } },
        /* a referer */
        { ALL("Allow", "'s3:GetObject'", ARN("b/*"), IF("'StringLike':{'aws:Referer':['http://www.example.com/*','http://example.com/*']}")),
          { { GET, "k", ALLOW, S3_C_REFERER, .values = { "http://example.com/a" } }, { GET, "k", NONE, S3_C_REFERER, .values = { "http://example.com.test/" } },
            { GET, "k", .want = NONE } } },
        /* home directories */
        { OWN("Allow", "['s3:ListAllMyBuckets','s3:GetBucketLocation']", ARN("*"), "") ","
          OWN("Allow", "'s3:ListBucket'", ARN("b"), IF("'StringLike':{'s3:prefix':['','home/','home/${aws:username}/']}")) ","
          OWN("Allow", "'s3:*'", "[" ARN("b/home/${aws:username}") "," ARN("b/home/${aws:username}/*") "]", ""),
          { { "s3:GetBucketLocation", .want = ALLOW }, { LIST, NULL, ALLOW, S3_C_PREFIX, .values = { "" } },
            { LIST, NULL, ALLOW, S3_C_PREFIX, .values = { "home/ann/" } }, { LIST, NULL, NONE, S3_C_PREFIX, .values = { "home/bob/" } },
            { PUT, "home/ann/k", .want = ALLOW }, { GET, "home/anna/k", .want = NONE } } },
        /* at most ten keys */
        { OWN("Allow", "'s3:ListBucket'", ARN("b"), IF("'NumericLessThanEquals':{'s3:max-keys':'10'}")),
          { { LIST, NULL, ALLOW, S3_C_MAX_KEYS, .values = { "10" } }, { LIST, NULL, NONE, S3_C_MAX_KEYS, .values = { "11" } } } },
        /* TLS only; a Deny allows nothing */
        { OWN("Deny", "'s3:*'", BOTH, IF("'Bool':{'aws:SecureTransport':'false'}")),
          { { GET, "k", DENY, S3_C_SECURE_TRANSPORT, .values = { "false" } }, { GET, "k", NONE, S3_C_SECURE_TRANSPORT, .values = { "true" } } } },
        /* sets of values, also empty ones */
        { OWN("Allow", "'s3:PutObject'", "'*'", IF("'ForAllValues:StringLike':{'s3:RequestObjectTagKeys':['date','text','tags']}")),
          { { PUT, "k", ALLOW, S3_C_REQUEST_TAG_KEYS, .values = { "date", "text" } }, { PUT, "k", NONE, S3_C_REQUEST_TAG_KEYS, .values = { "date", "user" } },
            { PUT, "k", .want = ALLOW } } },
        { OWN("Deny", "'s3:PutObject'", "'*'", IF("'ForAnyValue:StringLike':{'s3:RequestObjectTagKeys':['id','date']}")),
          { { PUT, "k", DENY, S3_C_REQUEST_TAG_KEYS, .values = { "user", "text", "date" } }, { PUT, "k", NONE, S3_C_REQUEST_TAG_KEYS, .values = { "user" } },
            { PUT, "k", .want = NONE } } },

        /* The rest is Orlop's own reading of what policies for AWS contain. */
        { OWN("Allow", "['s3:Get*','s3:List*','s3:Describe*','s3-object-lambda:Get*']", "'*'", ""), { { GET, "k", .want = ALLOW }, { PUT, "k", .want = NONE } } },
        { OWN("Allow", "'kms:Decrypt'", "'*'", IF("'StringLike':{'kms:ViaService':'s3.*'}")) ","
          OWN("Allow", "['kms:*','s3:PutObject']", "['arn:aws:kms:r:1:key/*'," ARN("b/t/*") "]", ""),
          { { GET, "t/k", .want = NONE }, { PUT, "t/k", .want = ALLOW }, { PUT, "k", .want = NONE } } },
        { "{'Effect':'Allow','NotAction':['iam:*','organizations:*'],'Resource':'*'}", { { GET, "k", .want = ALLOW } } },
        { ALL("Deny", "'s3:*'", BOTH, IF("'NumericLessThan':{'s3:TlsVersion':1.2}")), { { GET, "k", NONE, S3_C_SECURE_TRANSPORT, .values = { "true" } } } },
        { ALL("Allow", "'s3:*'", BOTH, IF("'NumericGreaterThan':{'s3:TlsVersion':1.1}")),
          { { GET, "k", ALLOW, S3_C_SECURE_TRANSPORT, .values = { "true" } }, { GET, "k", NONE, S3_C_SECURE_TRANSPORT, .values = { "false" } } } },
        { ALL("Deny", "'s3:*'", BOTH, IF("'Bool':{'aws:PrincipalIsAWSService':false}")), { { GET, "k", .want = DENY } } },
        /* Assuming a role sheds no Deny, and keeps no exception of another role. */
        { ALL("Deny", "'s3:*'", BOTH, IF("'ArnEquals':{'aws:PrincipalArn':'arn:aws:iam::111122223333:role/ops'}")),
          { { GET, "k", .want = DENY }, { GET, "k", DENY, .assumed = "dev" } } },
        { ALL("Deny", "'s3:*'", BOTH, IF("'ArnNotLike':{'aws:PrincipalArn':'arn:aws:iam::*:role/op*'}")),
          { { GET, "k", .want = NONE }, { GET, "k", NONE, .assumed = "ops" }, { GET, "k", DENY, .assumed = "dev" } } },
        { ALL("Allow", "'s3:*'", BOTH, IF("'StringEquals':{'aws:PrincipalArn':'arn:aws:iam::1:user/ann'}")), { { GET, "k", .want = ALLOW } } },
        { OWN("Deny", "'s3:*'", BOTH, ",'Principal':{'AWS':'arn:aws:iam::1:user/lab/ann'}"), { { GET, "k", .want = DENY } } },
        { OWN("Deny", "'s3:*'", BOTH, ",'Principal':{'AWS':'arn:aws:iam::1:user/joann'}"), { { GET, "k", .want = NONE } } },
        { OWN("Allow", "'s3:*'", BOTH, ",'Principal':{'AWS':'arn:aws:iam::1:user/lab/ann'}"), { { GET, "k", .want = NONE } } },
        { OWN("Allow", "'s3:*'", BOTH, ",'Principal':{'AWS':'arn:aws:iam::1:role/lab/dev'}"), { { GET, "k", .want = ALLOW } } },
};

static void test_examples(void **state)
{
        const struct str roles[] = { STR("dev"), STR("ops") };
        AUTO_ARENA struct arena a;
        (void)state;
        arena_init(&a, 0, 0);
        for (size_t i = 0; i < ARRAY_LEN(examples); i++) {
                const struct s3_policy *p = accepted(&a, examples[i].statements);
                if (p == NULL)
                        fail_msg("refused: %s", examples[i].statements);
                for (const struct request *r = examples[i].requests; r->action != NULL; r++) {
                        const struct s3_ask q = { .user = STR("ann"), .action = str_of(r->action), .bucket = STR("b"), .key = str_of(r->key),
                                                  .value = value, .arg = (void *)(uintptr_t)r, .roles = roles, .nroles = 2,
                                                  .assumed = str_of(r->assumed) };
                        if (s3_policy_judge(p, &q, NULL) != r->want)
                                fail_msg("request %td of %s", r - examples[i].requests, examples[i].statements);
                }
        }
}

/* None of these would do what it says. */
static void test_refused(void **state)
{
        static const char *const statements[] = {
                OWN("Allow", "'kms:Decrypt'", "'*'", ""),
                OWN("Allow", "['s3:GetObject','s4:PutObject']", "'*'", ""),
                OWN("Allow", "['s3:GetObject','kms:*']", "'arn:aws:kms:r:1:key/*'", ""),
                OWN("Deny", "['s3:GetObject','kms:Decrypt']", "'*'", ""),
                ALL("Allow", "['s3:GetObject','kms:Decrypt']", BOTH, ""),
                OWN("Deny", "'s3:*'", ARN("b /*"), ""),
                OWN("Deny", "'s3:*'", ARN("s3://b/*"), ""),
                OWN("Deny", "'s3:*'", BOTH, ",'Principal':{'AWS':'arn:aws:iam::111122223333:root'}"),
                OWN("Deny", "'s3:*'", BOTH, ",'Principal':{'AWS':['ann','111122223333']}"),
                ALL("Deny", "'s3:*'", BOTH, IF("'StringEquals':{'aws:SourceIp':'192.0.2.0/24'}")),
                ALL("Deny", "'s3:*'", BOTH, IF("'IpAddress':{'aws:username':'192.0.2.0/24'}")),
                ALL("Deny", "'s3:*'", BOTH, IF("'NumericLessThan':{'s3:TlsVersion':1.3}")),
                ALL("Deny", "'s3:*'", BOTH, IF("'NumericLessThanEquals':{'s3:TlsVersion':1.2}")),
                ALL("Deny", "'s3:*'", BOTH, IF("'ArnLike':{'aws:PrincipalArn':'arn:aws:sts::1:assumed-role/dev/*'}")),
                ALL("Deny", "'s3:*'", BOTH, IF("'Null':{'aws:MultiFactorAuthAge':true}")),
        };
        AUTO_ARENA struct arena a;
        (void)state;
        arena_init(&a, 0, 0);
        for (size_t i = 0; i < ARRAY_LEN(statements); i++)
                if (accepted(&a, statements[i]) != NULL)
                        fail_msg("accepted: %s", statements[i]);
}

/* The bucket "old" is renamed to "new". */
static void test_deny_lost(void **state)
{
        static const struct {
                const char *statements;
                unsigned lost;
        } cases[] = {
                { OWN("Allow", "'*'", ARN("old/*"), "") "," OWN("Deny", "'*'", ARN("old/s/*"), ""), 2 },
                { OWN("Deny", "'*'", ARN("ol*"), ""), 1 },
                { OWN("Deny", "'*'", "[" ARN("old/s/*") "," ARN("new/t/*") "]", ""), 1 },
                { OWN("Deny", "'*'", "[" ARN("old") "," ARN("new/*") "]", ""), 1 },
                { OWN("Deny", "'*'", "[" ARN("old/s/*") "," ARN("new/s/*") "]", ""), 0 },
                { OWN("Deny", "'*'", "[" ARN("old/s/*") "," ARN("new/*") "]", ""), 0 },
                { OWN("Deny", "'*'", ARN("*/s/*"), ""), 0 },
                { OWN("Deny", "'*'", "'*'", ""), 0 },
                { OWN("Deny", "'*'", ARN("other/*"), ""), 0 },
                { "{'Effect':'Deny','Action':'*','NotResource':" ARN("new/*") "}", 1 },
                { "{'Effect':'Deny','Action':'*','NotResource':" ARN("old/*") "}", 0 },
        };
        AUTO_ARENA struct arena a;
        (void)state;
        arena_init(&a, 0, 0);
        for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
                const struct s3_policy *p = accepted(&a, cases[i].statements);
                if (p == NULL || s3_policy_deny_lost(p, STR("ann"), STR("old"), STR("new")) != cases[i].lost)
                        fail_msg("%s", cases[i].statements);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_examples), cmocka_unit_test(test_refused), cmocka_unit_test(test_deny_lost) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
