/* s3/policy.h: policies in the JSON language of AWS, for buckets and for identities (users, roles, keys, sessions). They
 * are parsed once and evaluated often. Pure; any thread.
 *
 * What cannot be evaluated is refused by the parser, never ignored later: unknown elements, operators, condition keys and
 * variables. A parsed policy is immutable and lives in its arena.
 *
 * Principals: "*", a user's name, "arn:aws:iam::<anything>:user/<name>", "arn:aws:iam::<anything>:role/<name>",
 * "arn:aws:iam::<name>:root", {"CanonicalUser": "<name>"}: here every user is an account of its own. Source: "Policies and
 * permissions in Amazon S3", and the IAM reference of JSON policy elements. */
#ifndef ORLOP_S3_POLICY_H
#define ORLOP_S3_POLICY_H

#include "base/arena.h"
#include "base/json.h"
#include "s3/code.h"
#include "s3/grants.h"
#include "s3/read.h"
#include "s3/target.h"

#define S3_POLICY_MAX (20 * 1024) /* bytes of a policy's text */
#define S3_ACCOUNT "000000000000" /* in ARNs; clients expect twelve digits */

/* X(name, key): condition keys. A '/' at the end: the tag's key follows. A ':': the claim's name follows. */
#define S3_CONDITIONS(X)                                                      \
        X(SOURCE_IP, "aws:SourceIp")                                          \
        X(SECURE_TRANSPORT, "aws:SecureTransport")                            \
        X(USER_AGENT, "aws:UserAgent")                                        \
        X(REFERER, "aws:Referer")                                             \
        X(USERNAME, "aws:username")                                           \
        X(USERID, "aws:userid")                                               \
        X(CURRENT_TIME, "aws:CurrentTime")                                    \
        X(EPOCH_TIME, "aws:EpochTime")                                        \
        X(PREFIX, "s3:prefix")                                                \
        X(DELIMITER, "s3:delimiter")                                          \
        X(MAX_KEYS, "s3:max-keys")                                            \
        X(VERSION_ID, "s3:VersionId")                                         \
        X(LOCATION, "s3:LocationConstraint")                                  \
        X(ACL, "s3:x-amz-acl")                                                \
        X(GRANT_READ, "s3:x-amz-grant-read")                                  \
        X(GRANT_WRITE, "s3:x-amz-grant-write")                                \
        X(GRANT_READ_ACP, "s3:x-amz-grant-read-acp")                          \
        X(GRANT_WRITE_ACP, "s3:x-amz-grant-write-acp")                        \
        X(GRANT_FULL_CONTROL, "s3:x-amz-grant-full-control")                  \
        X(COPY_SOURCE, "s3:x-amz-copy-source")                                \
        X(METADATA_DIRECTIVE, "s3:x-amz-metadata-directive")                  \
        X(SSE, "s3:x-amz-server-side-encryption")                             \
        X(SSE_KMS_KEY, "s3:x-amz-server-side-encryption-aws-kms-key-id")      \
        X(SSE_CUSTOMER, "s3:x-amz-server-side-encryption-customer-algorithm") \
        X(STORAGE_CLASS, "s3:x-amz-storage-class")                            \
        X(CONTENT_SHA256, "s3:x-amz-content-sha256")                          \
        X(IF_MATCH, "s3:if-match")                                            \
        X(IF_NONE_MATCH, "s3:if-none-match")                                  \
        X(AUTH_TYPE, "s3:authType")                                           \
        X(SIGNATURE_VERSION, "s3:signatureversion")                           \
        X(SIGNATURE_AGE, "s3:signatureAge")                                   \
        X(LOCK_MODE, "s3:object-lock-mode")                                   \
        X(LOCK_UNTIL, "s3:object-lock-retain-until-date")                     \
        X(LOCK_DAYS, "s3:object-lock-remaining-retention-days")               \
        X(LOCK_HOLD, "s3:object-lock-legal-hold")                             \
        X(EXISTING_TAG, "s3:ExistingObjectTag/")                              \
        X(REQUEST_TAG, "s3:RequestObjectTag/")                                \
        X(REQUEST_TAG_KEYS, "s3:RequestObjectTagKeys")                        \
        X(PRINCIPAL_ARN, "aws:PrincipalArn")                                  \
        X(PRINCIPAL_IS_SERVICE, "aws:PrincipalIsAWSService")                  \
        X(VIA_SERVICE, "aws:ViaAWSService")                                   \
        X(TLS_VERSION, "s3:TlsVersion")                                       \
        X(CREATES_OBJECT, "s3:ObjectCreationOperation")                       \
        X(JWT, "jwt:")

enum s3_condition {
#define X(name, key) S3_C_##name,
        S3_CONDITIONS(X)
#undef X
                S3_C_COUNT
};

#define S3_C_BIT(name) (UINT64_C(1) << S3_C_##name)
/* The keys that tell one user from another. */
#define S3_IDENTITY_KEYS                                                                           \
        (S3_C_BIT(USERNAME) | S3_C_BIT(USERID) | S3_C_BIT(PRINCIPAL_ARN) | S3_C_BIT(JWT))

struct s3_policy;
/* Parses and checks. MalformedPolicy with what is wrong; NotImplemented; SlowDown when the arena is full. */
MUST_CHECK enum s3_code s3_policy_parse(struct arena *a, struct str text, const struct s3_policy **ret,
                                        struct s3_fault *ret_fault);
/* The same for the policy of an identity, whose statements have no Principal. What it allows in other services, such as
 * kms:Decrypt, is skipped. */
MUST_CHECK enum s3_code s3_policy_parse_identity(struct arena *a, struct str text, const struct s3_policy **ret,
                                                 struct s3_fault *ret_fault);
/* The same for the stored policy of this bucket. If it was written for another name, because the bucket has been renamed or
 * restored, its Deny statements are applied to the present name. Its Allow statements are not. */
MUST_CHECK enum s3_code s3_policy_parse_stored(struct arena *a, struct str text, struct str bucket, const struct s3_policy **ret,
                                               struct s3_fault *ret_fault);
/* Refuses a new policy that names an unknown action or a resource that can never match: MalformedPolicy. Stored policies
 * are not checked, because earlier releases accepted such statements. bucket: p null for the policy of an identity. */
MUST_CHECK enum s3_code s3_policy_check(const struct s3_policy *p, struct str bucket, struct s3_fault *ret_fault);
/* Whether a principal of it is a role. Null is fine. */
bool s3_policy_names_roles(const struct s3_policy *p);
/* The number of a Deny statement that would protect less if the bucket `from` were called `to`; 0: there is none. */
unsigned s3_policy_deny_lost(const struct s3_policy *p, struct str user, struct str from, struct str to);
/* The text without what it says of services ("Principal": {"Service": …}), such as log delivery:
 * none of them ever asks here. `text` itself, if it says nothing of any; n 0: nothing is left. */
MUST_CHECK struct err *s3_policy_of_users(struct arena *a, struct str text, struct str *ret);
/* Whether it lets everybody in: some Allow for "*" that no condition of place or person narrows. */
bool s3_policy_is_public(const struct s3_policy *p);
/* Whether some statement asks for this condition: what is dear to find out (tags of the object) need not be otherwise.
 */
bool s3_policy_asks(const struct s3_policy *p, enum s3_condition c);
/* The same for any of these keys (S3_C_BIT), in conditions or as variables. Null is fine. */
bool s3_policy_reads(const struct s3_policy *p, uint64_t keys);
/* The claim at a path such as "realm_access.roles", or null. Names of claims may contain dots themselves. */
const json_t *s3_claim(const json_t *claims, struct str path);
/* The name of a KMS key, which may be given as an ARN or an alias. */
struct str s3_policy_kms_name(struct str id);

/* What is asked. The keys for time and principal are answered from these members; all others come from value(). */
struct s3_ask {
        struct str user;        /* name; p null: anonymous */
        struct str action;      /* "s3:GetObject" */
        struct str bucket, key; /* key.p null: the bucket itself */
        int64_t now_ns;
        /* The i-th value of a condition key of this request (tag: what follows the '/'); false when there are no more.
         * May be null: no values. */
        bool (*value)(void *arg, enum s3_condition c, struct str tag, unsigned i, struct str *ret);
        void *arg;
        /* The question is about all objects whose names start with `key`, which may be empty. A Deny applies if it matches
         * any of them, an Allow only if it matches all. */
        bool some_object;
        const struct str *roles; /* that the user has */
        unsigned nroles;
        struct str assumed;      /* the only role that can admit the user; the others still count for a Deny. n 0: all */
        const json_t *claims;    /* of an issuer's token, for the keys jwt:CLAIM; null: none */
        uint64_t unknown;        /* keys (S3_C_BIT) that may have any value: a Deny on one applies, an Allow does not */
};
enum s3_verdict { S3_VERDICT_NONE, S3_VERDICT_ALLOW, S3_VERDICT_DENY };
/* The statement that decided. */
struct s3_statement_id {
        unsigned number;   /* from 1 on */
        struct str sid;    /* may be empty; borrowed from the policy */
        uint64_t required; /* bits 1 << enum s3_condition: the keys for which its conditions require certain values */
};
/* What the policy says: a Deny that matches outweighs every Allow. p null: NONE. ret_by may be null; it is not written for
 * NONE. */
enum s3_verdict s3_policy_judge(const struct s3_policy *p, const struct s3_ask *q, struct s3_statement_id *ret_by);
/* Whether an Allow names q's bucket or any object in it, whatever its actions and conditions are. */
bool s3_policy_concerns(const struct s3_policy *p, const struct s3_ask *q);

#endif
