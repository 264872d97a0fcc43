/* api/s3/authorize.c: which actions an S3 request comprises, and the values that it gives to the conditions of policies.
 * request/policies.c decides each action. */
#include "api/s3/authorize.h"

#include "api/request/policies.h"
#include "api/s3/ask.h"
#include "api/s3/find.h"
#include "api/s3/headers.h"
#include "api/s3/lock.h"
#include "api/s3/outside.h"
#include "api/s3/request.h"
#include "api/s3/rules.h"
#include "auth/authorize.h"
#include "cluster/buckets.h"
#include "flow/object/retention.h"
#include "flow/object/tags.h"
#include "flow/object/version_id.h"
#include "flow/site/message.h"
#include "os/clock.h"
#include "s3/grants.h"
#include "s3/policy.h"
#include "s3/when.h"

/* The tags that a copy takes from its source. They are read only if they matter. */
struct copied {
        struct str tags;
        bool asked; /* a condition has asked for them */
};

/* One question to the policy, and where its conditions find their values. */
struct asking {
        struct s3_req *q;
        /* what the list would have to show, when whether it is there is told to those who may list;
         * else p null */
        struct str absent;
        /* how our keys encrypt the upload of which this is a step: the headers said so when it was
         * created */
        struct str sealed;
        struct copied *copied; /* null: the request's tags are those of its header */
};

static struct str request_tags(const struct asking *a)
{
        if (a->copied == NULL)
                return s3_header(a->q, "x-amz-tagging");
        a->copied->asked = true;
        return a->copied->tags;
}

static bool one(unsigned i, struct str v, struct str *ret)
{
        *ret = v;
        return i == 0 && v.p != NULL;
}

/* Conditions whose value is a header of the request. */
static const char *const by_header[S3_C_COUNT] = {
        [S3_C_USER_AGENT] = "user-agent",
        [S3_C_REFERER] = "referer",
        [S3_C_ACL] = "x-amz-acl",
        [S3_C_GRANT_READ] = "x-amz-grant-read",
        [S3_C_GRANT_WRITE] = "x-amz-grant-write",
        [S3_C_GRANT_READ_ACP] = "x-amz-grant-read-acp",
        [S3_C_GRANT_WRITE_ACP] = "x-amz-grant-write-acp",
        [S3_C_GRANT_FULL_CONTROL] = "x-amz-grant-full-control",
        [S3_C_COPY_SOURCE] = "x-amz-copy-source",
        [S3_C_METADATA_DIRECTIVE] = "x-amz-metadata-directive",
        [S3_C_SSE] = "x-amz-server-side-encryption",
        [S3_C_SSE_KMS_KEY] = "x-amz-server-side-encryption-aws-kms-key-id",
        [S3_C_SSE_CUSTOMER] = "x-amz-server-side-encryption-customer-algorithm",
        [S3_C_STORAGE_CLASS] = "x-amz-storage-class",
        [S3_C_CONTENT_SHA256] = "x-amz-content-sha256",
        [S3_C_IF_MATCH] = "if-match",
        [S3_C_IF_NONE_MATCH] = "if-none-match",
        [S3_C_LOCK_MODE] = "x-amz-object-lock-mode",
        [S3_C_LOCK_UNTIL] = "x-amz-object-lock-retain-until-date",
        [S3_C_LOCK_HOLD] = "x-amz-object-lock-legal-hold",
};

static struct str number(struct s3_req *q, int64_t n)
{
        return str_printf(q->r->arena, "%ld", (long)n);
}

/* Days that a new version would be kept for. */
static struct str lock_days(struct s3_req *q)
{
        int64_t until;
        if (!s3_when_iso(s3_header(q, by_header[S3_C_LOCK_UNTIL]), &until))
                return STR_NONE;
        return number(q, (until - clock_wall_ns()) / (S3_DAY_S * NS_PER_SEC));
}

static struct str auth_type(const struct s3_req *q)
{
        static const char *const names[] = {
                [S3_AUTH_HEADER] = "REST-HEADER", [S3_AUTH_QUERY] = "REST-QUERY-STRING"
        };
        if (q->form != NULL && q->auth != S3_AUTH_ANONYMOUS)
                return STR("POST");
        return q->auth == S3_AUTH_HEADER || q->auth == S3_AUTH_QUERY ? str_of(names[q->auth])
                                                                     : STR_NONE;
}

static struct str signature_version(const struct s3_req *q)
{
        if (q->auth == S3_AUTH_ANONYMOUS)
                return STR_NONE;
        /* the older kind of forms has no date */
        return q->signed_s != 0 ? STR("AWS4-HMAC-SHA256") : STR("AWS");
}

static bool value(void *arg, enum s3_condition c, struct str tag, unsigned i, struct str *ret)
{
        struct asking *a = arg;
        struct s3_req *q = a->q;
        if (c == S3_C_SSE && a->sealed.n > 0)
                return one(i, a->sealed, ret);
        if (by_header[c] != NULL)
                return one(i, s3_header(q, by_header[c]), ret);
        switch ((int)c) {
        case S3_C_SOURCE_IP:
                return one(i, s3_asker(q), ret);
        case S3_C_SECURE_TRANSPORT:
                return one(i, q->r->rq->secure ? STR("true") : STR("false"), ret);
        case S3_C_PREFIX:
                return one(i, a->absent.p != NULL ? a->absent : s3_param(q, S3_P_PREFIX), ret);
        case S3_C_DELIMITER:
                return one(i, s3_param(q, S3_P_DELIMITER), ret);
        case S3_C_MAX_KEYS:
                return one(i, s3_param(q, S3_P_MAX_KEYS), ret);
        case S3_C_VERSION_ID:
                return one(i, s3_param(q, S3_P_VERSION_ID), ret);
        case S3_C_AUTH_TYPE:
                return one(i, auth_type(q), ret);
        case S3_C_SIGNATURE_VERSION:
                return one(i, signature_version(q), ret);
        case S3_C_SIGNATURE_AGE:
                return one(i,
                           q->signed_s != 0
                                   ? number(q, clock_wall_ns() / NS_PER_MS - q->signed_s * 1000)
                                   : STR_NONE,
                           ret);
        case S3_C_LOCK_DAYS:
                return one(i, lock_days(q), ret);
        case S3_C_REQUEST_TAG:
                return s3_tag_value(q->r->arena, request_tags(a), tag, i, ret);
        case S3_C_REQUEST_TAG_KEYS:
                return s3_tag_value(q->r->arena, request_tags(a), STR_NONE, i, ret);
        default:
                return false;
        }
}

static bool writes_upload(enum s3_op op)
{
        return op == S3_OP_UPLOAD_PART || op == S3_OP_UPLOAD_PART_COPY ||
               op == S3_OP_COMPLETE_UPLOAD;
}

/* What is known of the upload that q names; nothing, if there is none. */
static struct err *ask_upload(struct s3_req *q, struct s3_upload_told *ret)
{
        *ret = (struct s3_upload_told){ STR_NONE, STR_NONE };
        struct err *e = s3_upload_ask(q, ret);
        if (err_code(e) != ERR_UPLOAD_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}

/* Finds out what conditions ask for, and the request's head does not tell. */
static struct err *prepare(struct asking *a, const struct policies_question *question)
{
        struct s3_req *q = a->q;
        bool lock = q->t.op == S3_OP_PUT_RETENTION || q->t.op == S3_OP_PUT_LEGAL_HOLD, asked = false;
        for (enum s3_condition c = S3_C_LOCK_MODE; lock && c <= S3_C_LOCK_HOLD; c++) {
                TRY(policies_ask_for(q->r, question, c, &asked));
                if (asked)
                        return s3_refuse(q, S3_NOT_IMPLEMENTED,
                                         "A policy has conditions on object locks, which are evaluated only for new objects");
        }
        if (writes_upload(q->t.op))
                TRY(policies_ask_for(q->r, question, S3_C_SSE, &asked));
        if (!asked)
                return NULL;
        struct s3_upload_told told;
        TRY(ask_upload(q, &told));
        a->sealed = told.sealed;
        return NULL;
}

/* Whoever began an upload with a key of no user may list its parts and abort it. */
static struct err *is_initiator(struct s3_req *q, enum s3_op op, bool *ret)
{
        struct s3_upload_told told;
        if (q->user.n == 0 || q->r->grant != NULL || (op != S3_OP_ABORT_UPLOAD && op != S3_OP_LIST_PARTS))
                return NULL;
        TRY(ask_upload(q, &told));
        *ret = str_eq(told.by, q->user);
        return NULL;
}

uint64_t s3_rights_closed(const struct bucket *b)
{
        return ~b->props.access & ((ACCESS_RW & ~(uint64_t)ACCESS_HEAD_BCK) | ACCESS_UPDATE_OBJ | ACCESS_DESTROY);
}

/* An object, a version or a bucket. */
struct place {
        const struct bucket *bucket;
        struct str key, version;
        bool source; /* of a copy */
        bool prefix; /* all objects whose names start with key */
        bool without_policy;   /* of the bucket */
        struct copied *copied; /* as in struct asking */
};

static struct auth_principal principal(const struct s3_req *q)
{
        return (struct auth_principal){ q->user, q->r->grant, q->open ? ACCESS_ALL : 0 };
}

static struct err *decide(struct s3_req *q, const struct place *at, struct auth_action action, struct auth_decision *ret)
{
        struct s3_rules rules;
        struct asking a = { .q = q, .copied = at->copied };
        bool absent;
        const struct api_front *front = api_front_of(q->r, &at->bucket->bck);
        uint64_t bid = front != NULL ? front->bid : at->bucket->bid;
        TRY(s3_rules_of(q, bid, &rules));
        if (!at->source) {
                q->logging = rules.logging;
                q->logged_owner = rules.owner;
        }
        struct str expected = s3_header(q, at->source ? "x-amz-source-expected-bucket-owner" : "x-amz-expected-bucket-owner");
        if (expected.p != NULL && !str_eq(expected, rules.owner.n > 0 ? rules.owner : q->user))
                return s3_refuse(q, S3_ACCESS_DENIED, NULL);
        if (at->without_policy)
                rules.policy = STR_NONE;
        const struct bucket_guards guards = { rules.owner,
                                              rules.policy,
                                              { rules.acl, rules.grants },
                                              rules.blocks,
                                              rules.ownership };
        struct policies_question question = { .who = principal(q), .action = action, .bid = bid,
                                              .bck = front != NULL ? &front->name : &at->bucket->bck,
                                              .guards = &guards, .closed = s3_rights_closed(at->bucket), .key = at->key,
                                              .version = at->version, .prefix = at->prefix, .value = value, .arg = &a };
        if (!q->open)
                TRY(prepare(&a, &question));
        TRY(policies_decide(q->r, &question, ret, &absent));
        if (ret->reason == AUTH_NO_RIGHT)
                TRY(is_initiator(q, action.op, &question.initiator));
        if (absent) { /* that it is not there may be told to those who may list */
                question.action = s3_action_of(S3_OP_LIST_OBJECTS, false);
                question.key = STR_NONE;
                a.absent = at->key;
        }
        if (!absent && !question.initiator)
                return NULL;
        struct auth_decision again;
        TRY(policies_decide(q->r, &question, &again, NULL));
        if (auth_is_yes(again.reason) && again.reason != AUTH_GRANTED) /* a role's rights do not stand in for each other */
                *ret = again;
        return NULL;
}

/* Keeps the reason for the audit. */
static struct err *conclude(struct s3_req *q, enum auth_reason why)
{
        *(auth_is_yes(why) ? &q->r->why : &q->r->why_not) = auth_reason_text(why);
        if (why == AUTH_CLOSED && (q->open || q->user.n > 0)) /* no policy or role explains this one */
                return s3_refuse(q, S3_ACCESS_DENIED, "Access Denied: the bucket's property access excludes this operation");
        return auth_is_yes(why) ? NULL : s3_refuse(q, S3_ACCESS_DENIED, NULL);
}

static struct err *judge(struct s3_req *q, const struct place *at, struct auth_action action)
{
        struct auth_decision d;
        TRY(decide(q, at, action, &d));
        return conclude(q, d.reason);
}

/* ---- what headers add ---- */

#define KEY(name) (UINT64_C(1) << S3_C_##name)

/* Whether the request gives anybody but the bucket's owner a right. Many clients send "private" with every write. */
static struct err *shares(struct s3_req *q, bool *ret)
{
        struct s3_acl_list l;
        bool any;
        TRY(s3_acl_of_request(q, &l, &any));
        *ret = l.grants.n > 0 || s3_acl_is_public(l.canned);
        return NULL;
}

/* Headers of a write do what operations of their own do, and require the same. write: why the write itself is allowed. */
static struct err *judge_headers(struct s3_req *q, const struct place *at, const struct auth_decision *write)
{
        bool acl;
        TRY(shares(q, &acl));
        const struct {
                bool sent, by_acl; /* by_acl: whoever an ACL lets write may do this too */
                enum s3_op op;
                uint64_t keys;     /* a statement that allows the write on a condition on these has allowed the header */
        } parts[] = {
                { acl, true, S3_OP_PUT_OBJECT_ACL,
                  KEY(ACL) | KEY(GRANT_READ) | KEY(GRANT_WRITE) | KEY(GRANT_READ_ACP) | KEY(GRANT_WRITE_ACP) | KEY(GRANT_FULL_CONTROL) },
                { s3_header(q, "x-amz-tagging").n > 0, true, S3_OP_PUT_OBJECT_TAGGING, KEY(REQUEST_TAG) | KEY(REQUEST_TAG_KEYS) },
                { s3_header(q, by_header[S3_C_LOCK_MODE]).n > 0, false, S3_OP_PUT_RETENTION, KEY(LOCK_MODE) | KEY(LOCK_UNTIL) | KEY(LOCK_DAYS) },
                { str_eq_nocase(s3_header(q, by_header[S3_C_LOCK_HOLD]), STR("ON")), false, S3_OP_PUT_LEGAL_HOLD, KEY(LOCK_HOLD) },
        };
        for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
                struct auth_action action = s3_action_of(parts[i].op, false);
                struct auth_decision d;
                if (!parts[i].sent)
                        continue;
                action.op = parts[i].by_acl ? S3_OP_PUT_OBJECT : S3_OP_NONE;
                TRY(decide(q, at, action, &d));
                bool foreseen = d.reason == AUTH_NO_RIGHT && write->reason == AUTH_INVITED && (write->statement.required & parts[i].keys) != 0;
                if (!auth_is_yes(d.reason) && !foreseen)
                        return conclude(q, d.reason);
        }
        return NULL;
}

/* Whether the request sets an ACL where there are none, or makes something public where that is
 * forbidden. */
static struct err *refuse_acl(struct s3_req *q)
{
        struct s3_rules rules;
        struct s3_acl_list l;
        bool any;
        bool sets = q->t.op == S3_OP_PUT_BUCKET_ACL || q->t.op == S3_OP_PUT_OBJECT_ACL;
        TRY(s3_acl_of_request(q, &l, &any));
        if (!any && !sets)
                return NULL;
        TRY(s3_rules_load(q, &rules));
        if (rules.ownership == S3_OWNERSHIP_ENFORCED &&
            l.canned != S3_ACL_BUCKET_OWNER_FULL_CONTROL)
                return s3_refuse(q, S3_ACCESS_CONTROL_LIST_NOT_SUPPORTED, NULL);
        return (s3_acl_is_public(l.canned) || s3_grants_public(l.grants)) &&
                               (rules.blocks & S3_BLOCK_ACLS) != 0
                       ? s3_refuse(q, S3_ACCESS_DENIED, NULL)
                       : NULL;
}

/* To bypass retention of mode GOVERNANCE is an action of its own. */
static struct err *judge_bypass(struct s3_req *q, const struct place *at)
{
        if (!s3_lock_bypass(q) || at->bucket->props.object_lock[0] == '\0')
                return NULL;
        return judge(q, at, (struct auth_action){ .rights = ACCESS_ADMIN, .name = "s3:BypassGovernanceRetention" });
}

/* ---- requests ---- */

struct err *s3_authorize_delete(struct s3_req *q, struct str key, bool of_version)
{
        const struct place at = { .bucket = q->r->bucket, .key = key };
        if (key.n > S3_KEY_MAX)
                return s3_refuse(q, S3_KEY_TOO_LONG, NULL);
        TRY(judge(q, &at, s3_action_of(S3_OP_DELETE_OBJECT, of_version)));
        return judge_bypass(q, &at);
}

static struct err *judge_without_bucket(struct s3_req *q, enum s3_op op)
{
        struct asking a = { .q = q };
        struct auth_decision d;
        const struct policies_question question = { .who = principal(q), .action = s3_action_of(op, false),
                                                    .bck = op != S3_OP_LIST_BUCKETS ? &q->r->bck : NULL, .value = value, .arg = &a };
        TRY(policies_decide(q->r, &question, &d, NULL));
        return auth_is_yes(d.reason) ? NULL : conclude(q, d.reason);
}

/* A copy or rename brings this pair of its source along, which a Deny of the operation that sets it forbids. */
static struct err *judge_carried(struct s3_req *q, const struct place *from, const struct place *to, enum s3_op op, const char *pair)
{
        struct copied copied = { .asked = false };
        const struct place at = { .bucket = to->bucket, .key = to->key, .copied = &copied };
        const struct auth_action setting = s3_action_of(op, false);
        struct auth_decision d;
        struct obj_meta m;
        TRY(decide(q, &at, setting, &d));
        if (d.reason != AUTH_BANNED && d.reason != AUTH_DENIED && !copied.asked)
                return NULL;
        struct err *e = flow_head_named(q->r->node, from->bucket, from->key, from->version, q->r->arena, &m);
        if (err_code(e) == ERR_NOT_FOUND) {
                err_free(e); /* the operation itself reports that */
                return NULL;
        }
        TRY(e);
        TRY(flow_tags_of(q->r->node, from->bucket, from->key, m.custom, q->r->arena, &copied.tags));
        struct str value = op == S3_OP_PUT_OBJECT_TAGGING ? copied.tags : store_custom_get(m.custom, str_of(pair));
        if (value.n == 0 || (op == S3_OP_PUT_LEGAL_HOLD && str_eq(value, STR("OFF"))))
                return NULL;
        TRY(decide(q, &at, setting, &d));
        return d.reason == AUTH_BANNED || d.reason == AUTH_DENIED ? conclude(q, d.reason) : NULL;
}

/* As in the native API: the right MOVE-OBJECT, or the actions that read, write and delete, on both names. */
static struct err *judge_rename(struct s3_req *q, const struct place *to)
{
        static const enum s3_op steps[] = { S3_OP_PUT_OBJECT, S3_OP_DELETE_OBJECT, S3_OP_GET_OBJECT };
        const struct place from = { .bucket = to->bucket, .key = q->t.rename_source };
        for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
                struct auth_action action = s3_action_of(steps[i], false);
                action.rights = ACCESS_MOVE_OBJ;
                TRY(judge(q, &from, action));
                TRY(judge(q, to, action));
        }
        TRY(judge_carried(q, &from, to, S3_OP_PUT_OBJECT_TAGGING, S3_PAIR_TAGS));
        if (to->bucket->props.object_lock[0] == '\0')
                return NULL;
        TRY(judge_carried(q, &from, to, S3_OP_PUT_RETENTION, LOCK_RETENTION));
        return judge_carried(q, &from, to, S3_OP_PUT_LEGAL_HOLD, LOCK_HOLD);
}

static struct err *judge_source(struct s3_req *q, const struct place *to)
{
        struct place from = { .source = true };
        struct str bucket;
        if (!s3_copy_source_parse(q->r->arena, s3_header(q, "x-amz-copy-source"), &bucket, &from.key, &from.version) ||
            from.key.n > S3_KEY_MAX)
                return s3_refuse(q, S3_INVALID_ARGUMENT, "Invalid copy source object key");
        TRY(s3_find_other_bucket(q, bucket, &from.bucket));
        TRY(judge(q, &from, s3_action_of(S3_OP_GET_OBJECT, from.version.p != NULL)));
        if (q->t.op != S3_OP_COPY_OBJECT || str_eq(s3_header(q, "x-amz-tagging-directive"), STR("REPLACE")))
                return NULL;
        return judge_carried(q, &from, to, S3_OP_PUT_OBJECT_TAGGING, S3_PAIR_TAGS);
}

/* A replica has its source's policy, which must not refuse what the source has allowed. This holds only for a key that
 * could remove the policy. */
static bool is_exempt_from_policy(struct s3_req *q)
{
        struct auth_decision d;
        if (!snapshot_may_have_policy(q->r->snap, q->r->bucket->bid))
                return false;
        AUTO_ERR struct err *e = decide(q, &(struct place){ .bucket = q->r->bucket },
                                        s3_action_of(S3_OP_PUT_POLICY, false), &d);
        if (e != NULL || !auth_is_yes(d.reason))
                return false;
        return s3_header(q, SITE_MESSAGE).n > 0 || s3_header(q, SITE_READ_ONLY).n > 0 ||
               (s3_header(q, SITE_SOURCE).n > 0 &&
                flow_site_shares_policy(q->r->node, q->r->bucket));
}

/* A transfer can write and delete any version, so whatever forbids that for some object forbids the transfer. */
static struct err *judge_transfer(struct s3_req *q)
{
        const struct place all = { .bucket = q->r->bucket,
                                   .key = STR(""),
                                   .prefix = true,
                                   .without_policy = is_exempt_from_policy(q) };
        const struct auth_action actions[] = { s3_action_of(S3_OP_PUT_OBJECT, false), s3_action_of(S3_OP_DELETE_OBJECT, false),
                                               s3_action_of(S3_OP_DELETE_OBJECT, true),
                                               { .rights = ACCESS_ADMIN, .name = "s3:BypassGovernanceRetention" } };
        for (size_t i = 0; i < ARRAY_LEN(actions); i++) {
                struct auth_decision d;
                struct policies_read *cached =
                        q->r->policies; /* these include the bucket's policy */
                if (all.without_policy)
                        q->r->policies = NULL;
                struct err *e = decide(q, &all, actions[i], &d);
                q->r->policies = cached;
                TRY(e);
                if (d.reason == AUTH_BANNED || d.reason == AUTH_DENIED || d.reason == AUTH_CLOSED)
                        return conclude(q, d.reason);
        }
        return NULL;
}

struct err *s3_authorize(struct s3_req *q)
{
        const struct place at = { .bucket = q->r->bucket, .key = q->t.key, .version = s3_param(q, S3_P_VERSION_ID) };
        enum s3_op op = q->t.op;
        struct auth_decision d;
        bool acl = false;
        if (op == S3_OP_PREFLIGHT || op == S3_OP_DELETE_OBJECTS) /* there each key is judged by itself */
                return NULL;
        if (at.bucket == NULL) {
                TRY(judge_without_bucket(q, op));
                if (op == S3_OP_CREATE_BUCKET)
                        TRY(shares(q, &acl));
                return acl ? judge_without_bucket(q, S3_OP_PUT_BUCKET_ACL) : NULL;
        }
        if (op == S3_OP_RENAME_OBJECT)
                return judge_rename(q, &at);
        struct auth_action action = s3_action_of(op, at.version.n > 0);
        if (q->t.appends)
                action.rights = ACCESS_APPEND;
        TRY(decide(q, &at, action, &d));
        /* Access logs are written to another bucket, which a policy for this one says nothing about. */
        if (op == S3_OP_PUT_LOGGING && d.reason == AUTH_ALLOWED)
                d.reason = AUTH_NO_RIGHT;
        /* Replication uses the nodes' credentials, so a user does not get it by owning a bucket or from its policy. */
        if (op == S3_OP_PUT_REPLICATION && (d.reason == AUTH_INVITED || (d.reason == AUTH_OWNER && q->r->grant != NULL)))
                d.reason = AUTH_NO_RIGHT;
        TRY(conclude(q, d.reason));
        if (op == S3_OP_DELETE_OBJECT || op == S3_OP_PUT_RETENTION)
                TRY(judge_bypass(q, &at));
        if (op == S3_OP_TRANSFER_VERSIONS)
                return judge_transfer(q);
        TRY(refuse_acl(q));
        if (op == S3_OP_PUT_OBJECT || op == S3_OP_COPY_OBJECT || op == S3_OP_CREATE_UPLOAD)
                TRY(judge_headers(q, &at, &d));
        return op == S3_OP_COPY_OBJECT || op == S3_OP_UPLOAD_PART_COPY ? judge_source(q, &at) : NULL;
}
