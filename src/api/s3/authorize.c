/* api/s3/authorize.c: which actions an S3 request comprises. request/policies.c decides each action. */
#include "api/s3/authorize.h"

#include "api/request/access.h"
#include "api/request/effects.h"
#include "api/request/policies.h"
#include "api/s3/acl_conditions.h"
#include "api/s3/ask.h"
#include "api/s3/conditions.h"
#include "api/s3/copy_source.h"
#include "api/s3/find.h"
#include "api/s3/headers.h"
#include "api/s3/lock.h"
#include "api/s3/outside.h"
#include "api/s3/request.h"
#include "api/s3/rules.h"
#include "auth/authorize.h"
#include "cluster/buckets.h"
#include "flow/object/retention.h"
#include "flow/site/message.h"
#include "s3/grants.h"
#include "s3/lifecycle.h"
#include "s3/policy.h"

/* Whoever began an upload with a key of no user may list its parts and abort it. */
static struct err *is_initiator(struct s3_req *q, enum s3_op op, bool *ret)
{
        struct s3_upload_told told;
        if (q->user.n == 0 || q->r->grant != NULL || (op != S3_OP_ABORT_UPLOAD && op != S3_OP_LIST_PARTS))
                return NULL;
        TRY(s3_upload_ask_if_any(q, &told));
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
};

static struct auth_principal principal(const struct s3_req *q)
{
        return (struct auth_principal){ q->user, q->r->grant, q->open ? ACCESS_ALL : 0 };
}

static struct err *decide(struct s3_req *q, const struct place *at, struct auth_action action, struct auth_decision *ret)
{
        struct s3_rules rules;
        struct s3_asking a = { .q = q };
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
                                              rules.ownership,
                                              rules.parsed_policy,
                                              rules.parsed_for };
        struct policies_question question = { .who = principal(q), .action = action, .bid = bid,
                                              .bck = front != NULL ? &front->name : &at->bucket->bck,
                                              .guards = &guards, .closed = s3_rights_closed(at->bucket), .key = at->key,
                                              .version = at->version, .prefix = at->prefix, .value = s3_condition_value, .arg = &a };
        if (!q->open)
                TRY(s3_conditions_prepare(q, &question));
        TRY(policies_decide(q->r, &question, ret, &absent));
        TRY(s3_acl_apply_denials(q, &question, ret));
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
                return s3_refuse(
                        q, S3_ACCESS_DENIED,
                        "Access Denied: the bucket's property access excludes this operation%s",
                        q->r->bucket != NULL && q->r->bucket->props.access == ACCESS_RO
                                ? " (the bucket is read-only)"
                                : "");
        return auth_is_yes(why) ? NULL : s3_refuse(q, S3_ACCESS_DENIED, NULL);
}

static void note(struct s3_req *q, const struct place *at, const char *action, enum auth_reason why)
{
        effects_note(q->r, &(struct effect){ action, &at->bucket->bck, at->key, at->version,
                                             at->prefix, auth_is_yes(why) });
}

/* Names the action, because the operation's own action may well be allowed. */
static struct err *refuse_if_denied(struct s3_req *q, const char *action, enum auth_reason why)
{
        if (!auth_is_denied(why))
                return NULL;
        q->r->why_not = auth_reason_text(why);
        return s3_refuse(q, S3_ACCESS_DENIED,
                         "Access Denied: the request includes %s, which a policy denies", action);
}

/* For an effect that requires no permission of its own. */
static struct err *judge_denial(struct s3_req *q, const struct place *at, struct auth_action action)
{
        struct auth_decision d;
        TRY(decide(q, at, action, &d));
        return refuse_if_denied(q, action.name, d.reason);
}

static struct err *judge(struct s3_req *q, const struct place *at, struct auth_action action)
{
        struct auth_decision d;
        TRY(decide(q, at, action, &d));
        if (action.op != S3_OP_PUT_OBJECT) /* a rename does not write its old name */
                note(q, at, action.name, d.reason);
        return conclude(q, d.reason);
}

/* ---- what headers add ---- */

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
                  S3_C_BIT(ACL) | S3_C_BIT(GRANT_READ) | S3_C_BIT(GRANT_WRITE) | S3_C_BIT(GRANT_READ_ACP) | S3_C_BIT(GRANT_WRITE_ACP) | S3_C_BIT(GRANT_FULL_CONTROL) },
                { s3_header(q, "x-amz-tagging").n > 0, true, S3_OP_PUT_OBJECT_TAGGING, S3_C_BIT(REQUEST_TAG) | S3_C_BIT(REQUEST_TAG_KEYS) },
                { s3_header(q, "x-amz-object-lock-mode").n > 0, false, S3_OP_PUT_RETENTION, S3_C_BIT(LOCK_MODE) | S3_C_BIT(LOCK_UNTIL) | S3_C_BIT(LOCK_DAYS) },
                { str_eq_nocase(s3_header(q, "x-amz-object-lock-legal-hold"), STR("ON")), false, S3_OP_PUT_LEGAL_HOLD, S3_C_BIT(LOCK_HOLD) },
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

/* A change that depends on an ETag tells whether the ETag is right, so it requires the permission to read. */
static struct err *judge_etag(struct s3_req *q, const struct place *at, struct str etag)
{
        struct auth_decision d;
        if (etag.n == 0 || str_eq(etag, STR("*")) || q->open)
                return NULL;
        TRY(decide(q, at, s3_action_of(S3_OP_GET_OBJECT, at->version.n > 0), &d));
        if (auth_is_yes(d.reason))
                return NULL;
        q->r->why_not = auth_reason_text(d.reason);
        return s3_refuse(q, S3_ACCESS_DENIED, "Access Denied: a condition on the ETag requires s3:GetObject");
}

static struct err *judge_conditions(struct s3_req *q, const struct place *at)
{
        enum s3_op op = q->t.op;
        if (op == S3_OP_RENAME_OBJECT) {
                const struct place from = { .bucket = at->bucket, .key = q->t.rename_source };
                TRY(judge_etag(q, &from, s3_header(q, "x-amz-rename-source-if-match")));
                TRY(judge_etag(q, &from, s3_header(q, "x-amz-rename-source-if-none-match")));
        } else if (op != S3_OP_PUT_OBJECT && op != S3_OP_COPY_OBJECT && op != S3_OP_COMPLETE_UPLOAD &&
                   op != S3_OP_DELETE_OBJECT) {
                return NULL;
        }
        TRY(judge_etag(q, at, s3_header(q, "if-none-match")));
        return judge_etag(q, at, s3_header(q, "if-match"));
}

/* ---- requests ---- */

struct err *s3_authorize_delete(struct s3_req *q, struct str key, struct str version, struct str etag)
{
        const struct place at = { .bucket = q->r->bucket, .key = key, .version = version };
        if (key.n > S3_KEY_MAX)
                return s3_refuse(q, S3_KEY_TOO_LONG, NULL);
        TRY(judge(q, &at, s3_action_of(S3_OP_DELETE_OBJECT, version.p != NULL)));
        TRY(judge_etag(q, &at, etag));
        return judge_bypass(q, &at);
}

static struct err *decide_without_bucket(struct s3_req *q, enum s3_op op, struct auth_decision *ret)
{
        struct s3_asking a = { .q = q };
        const struct policies_question question = { .who = principal(q), .action = s3_action_of(op, false),
                                                    .bck = op != S3_OP_LIST_BUCKETS ? &q->r->bck : NULL, .value = s3_condition_value, .arg = &a };
        TRY(s3_conditions_prepare(q, &question));
        TRY(policies_decide(q->r, &question, ret, NULL));
        return s3_acl_apply_denials(q, &question, ret);
}

static struct err *judge_without_bucket(struct s3_req *q, enum s3_op op)
{
        struct auth_decision d;
        TRY(decide_without_bucket(q, op, &d));
        q->own_buckets = op == S3_OP_LIST_BUCKETS && api_lists_own_buckets(q->r, d.reason);
        return auth_is_yes(d.reason) || q->own_buckets ? NULL : conclude(q, d.reason);
}

/* Whether a CreateBucket request also does what this operation does. */
static struct err *creates_with(struct s3_req *q, enum s3_op op, bool *ret)
{
        struct s3_create_bucket c;
        struct str text;
        if (op == S3_OP_PUT_OWNERSHIP) {
                *ret = s3_header(q, "x-amz-object-ownership").n > 0;
        } else if (op == S3_OP_PUT_BUCKET_TAGGING) {
                TRY(s3_read_ahead(q, &text));
                TRY(s3_judge(q, s3_read_create_bucket(q->r->arena, text, &c, &q->fault)));
                *ret = c.tags.n > 0;
        } else {
                *ret = str_eq_nocase(s3_header(q, "x-amz-bucket-object-lock-enabled"), STR("true"));
        }
        return NULL;
}

static struct err *judge_first_settings(struct s3_req *q)
{
        static const enum s3_op ops[] = { S3_OP_PUT_OBJECT_LOCK, S3_OP_PUT_VERSIONING,
                                          S3_OP_PUT_OWNERSHIP, S3_OP_PUT_BUCKET_TAGGING };
        bool acl;
        for (size_t i = 0; i < ARRAY_LEN(ops); i++) {
                struct auth_decision d;
                bool sent = false;
                TRY(decide_without_bucket(q, ops[i], &d));
                if (auth_is_denied(d.reason))
                        TRY(creates_with(q, ops[i], &sent));
                if (sent)
                        return refuse_if_denied(q, s3_op_action(ops[i], false), d.reason);
        }
        TRY(shares(q, &acl));
        return acl ? judge_without_bucket(q, S3_OP_PUT_BUCKET_ACL) : NULL;
}

/* A copy or rename brings this pair of its source along, which a Deny of the operation that reads or sets it forbids. */
static struct err *judge_carried(struct s3_req *q, const struct place *at, enum s3_op op,
                                 const char *pair)
{
        struct auth_decision d;
        const struct auth_action action = s3_action_of(op, at->source && at->version.p != NULL);
        TRY(decide(q, at, action, &d));
        if (!auth_is_denied(d.reason))
                return NULL;
        TRY(effects_read_source(q->r));
        struct str value = effects_source_pair(q->r, pair);
        return value.n == 0 || str_eq(value, STR("OFF"))
                       ? NULL
                       : refuse_if_denied(q, action.name, d.reason);
}

static struct err *describe_source(struct s3_req *q, const struct place *from, uint64_t carried)
{
        const struct api_front *front = api_front_of(q->r, &from->bucket->bck);
        if (from->source)
                TRY(effects_use(q->r, front != NULL ? &front->name : &from->bucket->bck, ACCESS_GET));
        return effects_set_source(
                q->r, &(struct effect_source){ front != NULL ? front->name : from->bucket->bck,
                                               from->key, from->version, carried, q->r->bck });
}

/* As in the native API: the right MOVE-OBJECT, or the actions that read, write and delete, on both names. */
static struct err *judge_rename(struct s3_req *q, const struct place *to)
{
        static const enum s3_op steps[] = { S3_OP_PUT_OBJECT, S3_OP_DELETE_OBJECT, S3_OP_GET_OBJECT };
        const struct place from = { .bucket = to->bucket, .key = q->t.rename_source };
        TRY(describe_source(q, &from, EFFECT_TAG_KEYS | EFFECT_LOCK_KEYS | EFFECT_SSE_KEYS));
        for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
                struct auth_action action = s3_action_of(steps[i], false);
                action.rights = ACCESS_MOVE_OBJ;
                TRY(judge(q, &from, action));
                TRY(judge(q, to, action));
        }
        TRY(judge_carried(q, &from, S3_OP_GET_OBJECT_TAGGING, S3_PAIR_TAGS));
        TRY(judge_carried(q, to, S3_OP_PUT_OBJECT_TAGGING, S3_PAIR_TAGS));
        if (to->bucket->props.object_lock[0] == '\0')
                return NULL;
        TRY(judge_carried(q, to, S3_OP_PUT_RETENTION, LOCK_RETENTION));
        return judge_carried(q, to, S3_OP_PUT_LEGAL_HOLD, LOCK_HOLD);
}

static struct err *judge_write(struct s3_req *q, const struct place *at)
{
        struct auth_action action = s3_action_of(q->t.op, false);
        struct auth_decision d;
        if (q->t.appends)
                action.rights = ACCESS_APPEND;
        TRY(decide(q, at, action, &d));
        TRY(conclude(q, d.reason));
        TRY(refuse_acl(q));
        return q->t.op != S3_OP_UPLOAD_PART_COPY ? judge_headers(q, at, &d) : NULL;
}

/* Reads "+" as a space if that object exists. The choice reveals that it does, so it is made only for those who may read
 * one of the two names. */
static struct err *choose_source(struct s3_req *q, struct place *from)
{
        const struct auth_action get = s3_action_of(S3_OP_GET_OBJECT, from->version.p != NULL);
        struct place spaced = *from;
        struct auth_decision d;
        struct str value, bucket;
        TRY(s3_copy_source_with_spaces(q, &value));
        if (value.p == NULL || !s3_copy_source_parse(q->r->arena, value, &bucket, &spaced.key, &spaced.version))
                return NULL;
        TRY(decide(q, &spaced, get, &d));
        if (!auth_is_yes(d.reason))
                TRY(decide(q, from, get, &d));
        if (auth_is_yes(d.reason))
                TRY(s3_copy_source_prefer(q, from->bucket, value));
        if (q->copy_source.p != NULL)
                *from = spaced;
        return NULL;
}

/* An unknown source bucket is looked up only for those who may write, because that can involve a cloud. */
static struct err *judge_copy(struct s3_req *q, const struct place *to)
{
        bool tags = q->t.op == S3_OP_COPY_OBJECT &&
                    !str_eq(s3_header(q, "x-amz-tagging-directive"), STR("REPLACE"));
        struct place from = { .source = true };
        struct str bucket;
        if (!s3_copy_source_parse(q->r->arena, s3_header(q, "x-amz-copy-source"), &bucket,
                                  &from.key, &from.version) ||
            from.key.n > S3_KEY_MAX)
                return s3_refuse(q, S3_INVALID_ARGUMENT, "Invalid copy source object key");
        from.bucket = snapshot_bucket_s3_named(q->r->snap, bucket);
        if (from.bucket == NULL)
                TRY(judge_write(q, to));
        TRY(s3_find_other_bucket(q, bucket, &from.bucket));
        TRY(choose_source(q, &from));
        TRY(judge(q, &from, s3_action_of(S3_OP_GET_OBJECT, from.version.p != NULL)));
        TRY(describe_source(q, &from, tags ? EFFECT_TAG_KEYS : 0));
        TRY(judge_write(q, to));
        if (!tags)
                return NULL;
        TRY(judge_carried(q, &from, S3_OP_GET_OBJECT_TAGGING, S3_PAIR_TAGS));
        return judge_carried(q, to, S3_OP_PUT_OBJECT_TAGGING, S3_PAIR_TAGS);
}

/* native_versions.c copies an older version with its tags. */
static struct err *judge_restored_tags(struct s3_req *q, const struct place *to)
{
        const struct place from = { to->bucket, to->key, api_param(q->r, "version"), .source = true };
        TRY(judge_carried(q, &from, S3_OP_GET_OBJECT_TAGGING, S3_PAIR_TAGS));
        return judge_carried(q, to, S3_OP_PUT_OBJECT_TAGGING, S3_PAIR_TAGS);
}

/* Whether the requester is an administrator, or has a key of no user that owns the bucket. */
static bool has_full_control(const struct api_req *r, const struct auth_grant *g, enum auth_reason why)
{
        if (g == NULL || why == AUTH_VOUCHED)
                return why == AUTH_VOUCHED || why == AUTH_OWNER;
        return auth_allows(g->whole != NULL ? g->whole : g, r->snap->uuid, NULL, ACCESS_ADMIN);
}

bool s3_reaches_too_far(const struct api_req *r, const struct auth_grant *g, enum s3_op op, enum auth_reason why)
{
        if (op == S3_OP_PUT_LOGGING)
                return why == AUTH_ALLOWED;
        return op == S3_OP_PUT_REPLICATION && auth_is_yes(why) && !has_full_control(r, g, why);
}

/* A lifecycle rule deletes on behalf of whoever sets it. */
static struct err *judge_expirations(struct s3_req *q)
{
        struct s3_life life;
        struct str text;
        TRY(s3_read_ahead(q, &text));
        TRY(s3_judge(q, s3_life_read(q->r->arena, text, &life, &q->fault)));
        for (unsigned i = 0; i < life.n; i++) {
                const struct s3_life_rule *rule = &life.rules[i];
                const struct place under = { .bucket = q->r->bucket,
                                             .key = rule->prefix,
                                             .prefix = true };
                if (!rule->enabled || rule->prefix.n > S3_KEY_MAX)
                        continue;
                if (rule->days != 0 || rule->has_date)
                        TRY(judge_denial(q, &under, s3_action_of(S3_OP_DELETE_OBJECT, false)));
                if (rule->noncurrent_days != 0 || rule->newer_noncurrent != 0)
                        TRY(judge_denial(q, &under, s3_action_of(S3_OP_DELETE_OBJECT, true)));
        }
        return NULL;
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

/* A transfer can list, write, unlock and delete any version, so whatever forbids that for some object forbids the transfer. */
static struct err *judge_transfer(struct s3_req *q)
{
        bool exempt = is_exempt_from_policy(q), locks = q->r->bucket->props.object_lock[0] != '\0';
        const struct auth_action actions[] = { s3_action_of(S3_OP_PUT_OBJECT, false), s3_action_of(S3_OP_DELETE_OBJECT, false),
                                               s3_action_of(S3_OP_DELETE_OBJECT, true), s3_action_of(S3_OP_LIST_VERSIONS, false),
                                               s3_action_of(S3_OP_PUT_RETENTION, false), s3_action_of(S3_OP_PUT_LEGAL_HOLD, false),
                                               { .rights = ACCESS_ADMIN, .name = "s3:BypassGovernanceRetention" } };
        for (size_t i = 0; i < ARRAY_LEN(actions); i++) {
                if (!locks && (actions[i].op == S3_OP_PUT_RETENTION || actions[i].op == S3_OP_PUT_LEGAL_HOLD))
                        continue;
                bool objects = actions[i].op != S3_OP_LIST_VERSIONS;
                const struct place all = { q->r->bucket, objects ? STR("") : STR_NONE, .prefix = objects, .without_policy = exempt };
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
        if (op == S3_OP_PREFLIGHT || op == S3_OP_DELETE_OBJECTS) /* there each key is judged by itself */
                return NULL;
        if (at.bucket == NULL) {
                TRY(judge_without_bucket(q, op));
                return op == S3_OP_CREATE_BUCKET ? judge_first_settings(q) : NULL;
        }
        TRY(judge_conditions(q, &at));
        if (op == S3_OP_RENAME_OBJECT)
                return judge_rename(q, &at);
        if (op == S3_OP_COPY_OBJECT || op == S3_OP_UPLOAD_PART_COPY)
                return judge_copy(q, &at);
        if (op == S3_OP_PUT_OBJECT || op == S3_OP_CREATE_UPLOAD) {
                TRY(judge_write(q, &at));
                return q->r->effects != NULL ? judge_restored_tags(q, &at) : NULL;
        }
        const struct auth_action action = s3_action_of(op, at.version.n > 0);
        TRY(decide(q, &at, action, &d));
        if (at.version.n > 0)
                note(q, &at, action.name, d.reason);
        TRY(conclude(q, d.reason));
        if (s3_reaches_too_far(q->r, q->r->grant, op, d.reason))
                return op == S3_OP_PUT_LOGGING ? conclude(q, AUTH_NO_RIGHT)
                                               : s3_refuse(q, S3_ACCESS_DENIED,
                                                           "Access Denied: replication uses the nodes' credentials, so it "
                                                           "requires an administrator");
        if (op == S3_OP_GET_ATTRIBUTES) /* it returns what HeadObject does */
                TRY(judge_denial(q, &at, s3_action_of(S3_OP_HEAD_OBJECT, at.version.n > 0)));
        if (op == S3_OP_PUT_LIFECYCLE && !has_full_control(q->r, q->r->grant, d.reason))
                return judge_expirations(q);
        if (op == S3_OP_DELETE_OBJECT || op == S3_OP_PUT_RETENTION)
                TRY(judge_bypass(q, &at));
        if (op == S3_OP_TRANSFER_VERSIONS)
                return judge_transfer(q);
        return refuse_acl(q);
}

/* ---- responses ---- */

bool s3_is_withheld(struct s3_req *q, enum s3_op op, struct str key, struct str version)
{
        const struct bucket *b = q->r->bucket;
        const struct api_front *front = api_front_of(q->r, &b->bck);
        struct s3_asking a = { .q = q };
        struct auth_decision d;
        const struct policies_question question = { .who = principal(q),
                                                    .action = s3_action_of(op, version.n > 0),
                                                    .bck = front != NULL ? &front->name : &b->bck,
                                                    .bid = front != NULL ? front->bid : b->bid,
                                                    .key = key,
                                                    .version = version,
                                                    .value = s3_condition_value,
                                                    .arg = &a };
        AUTO_ERR struct err *e = policies_decide(q->r, &question, &d, NULL);
        return e != NULL || auth_is_denied(d.reason);
}

static const struct {
        const char *start;
        enum s3_op op;
} lines[] = {
        { "\nx-amz-tagging-count:", S3_OP_GET_OBJECT_TAGGING },
        { "\nx-amz-object-lock-mode:", S3_OP_GET_RETENTION },
        { "\nx-amz-object-lock-retain-until-date:", S3_OP_GET_RETENTION },
        { "\nx-amz-object-lock-legal-hold:", S3_OP_GET_LEGAL_HOLD },
};

static bool may_withhold(const struct s3_req *q)
{
        const struct api_req *r = q->r;
        if (q->open || (q->t.op != S3_OP_GET_OBJECT && q->t.op != S3_OP_HEAD_OBJECT))
                return false;
        const struct api_front *front = api_front_of(r, &r->bucket->bck);
        return auth_has_policies(r->grant) || snapshot_may_have_policy(r->snap, front != NULL ? front->bid : r->bucket->bid);
}

bool s3_withholds_any(struct s3_req *q)
{
        for (size_t i = 0; i < ARRAY_LEN(lines) && may_withhold(q); i++)
                if (s3_is_withheld(q, lines[i].op, q->t.key, s3_param(q, S3_P_VERSION_ID)))
                        return true;
        return false;
}

void s3_withhold_headers(struct s3_req *q)
{
        struct buf *head = &q->r->rs->head;
        if (!may_withhold(q))
                return;
        for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
                ptrdiff_t at = str_find_str(buf_str(head), str_of(lines[i].start));
                if (at < 0 ||
                    !s3_is_withheld(q, lines[i].op, q->t.key, s3_param(q, S3_P_VERSION_ID)))
                        continue;
                struct str rest = str_skip(buf_str(head), (size_t)at + 1);
                (void)str_cut(&rest, '\n');
                if (rest.n > 0)
                        memmove(head->p + at + 1, rest.p, rest.n);
                head->n = (size_t)at + 1 + rest.n;
        }
}
