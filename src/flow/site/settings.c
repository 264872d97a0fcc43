/* flow/site/settings.c: see settings.h. Access logging is left out, because it names another bucket. */
#include "flow/site/settings.h"

#include <stdio.h>

#include "cluster/document.h"
#include "cluster/encryption.h"
#include "flow/changes/gap.h"
#include "flow/crypt/data_key.h"
#include "flow/own/ask.h"
#include "flow/own/call.h"
#include "flow/own/limits.h"
#include "s3/policy.h"

#define CHANGE_NS (5 * NS_PER_SEC)

static const struct setting {
        const char *name;
        enum s3_op op;
        const char *members[4]; /* of BUCKET_CONFIG_DOC */
} known[] = {
        { "versioning", S3_OP_PUT_VERSIONING, { NULL } },
        { "object-lock", S3_OP_PUT_OBJECT_LOCK, { NULL } },
        { "retention", S3_OP_PUT_OBJECT_LOCK, { NULL } },
        { "quota", S3_OP_NONE, { NULL } },
        { "owner", S3_OP_NONE, { "owner" } },
        { "acl", S3_OP_PUT_BUCKET_ACL, { "acl", "grants" } },
        { "policy", S3_OP_PUT_POLICY, { "policy", "policy_sent" } },
        { "public-access-block", S3_OP_PUT_PUBLIC_ACCESS, { "blocks" } },
        { "ownership", S3_OP_PUT_OWNERSHIP, { "ownership" } },
        { "encryption", S3_OP_PUT_ENCRYPTION, { "sealed", "kms", "encryption" } },
        { "cors", S3_OP_PUT_CORS, { "cors" } },
        { "tags", S3_OP_PUT_BUCKET_TAGGING, { "tags" } },
        { "lifecycle", S3_OP_PUT_LIFECYCLE, { "lifecycle", "transition_minimum" } },
        { "notifications", S3_OP_PUT_NOTIFICATION, { "notify" } },
};

static const struct setting *find(const char *name)
{
        for (size_t i = 0; i < ARRAY_LEN(known); i++)
                if (strcmp(known[i].name, name) == 0)
                        return &known[i];
        return NULL;
}

enum s3_op flow_setting_op(const char *name)
{
        const struct setting *s = find(name);
        return s != NULL ? s->op : S3_OP_NONE;
}

static struct err *copy_members(const struct setting *s, const json_t *from, json_t *to)
{
        for (const char *const *m = s->members; *m != NULL; m++)
                if (json_object_get(from, *m) == NULL)
                        json_object_del(to, *m);
                else if (json_object_set(to, *m, json_object_get(from, *m)) != 0)
                        return err_static(ERR_NO_MEMORY);
        return NULL;
}

struct err *flow_settings_of(const struct bucket_props *p, const json_t *s3, json_t *quota,
                             json_t **ret)
{
        AUTO_JSON json_t *all = json_pack(
                "{s:s*, s:s*, s:s*, s:O*}", "versioning",
                p->versions[0] != '\0' ? p->versions : NULL, "object-lock",
                p->object_lock[0] != '\0' ? "enabled" : NULL, "retention",
                strchr(p->object_lock, ' ') != NULL ? p->object_lock : NULL, "quota", quota);
        for (const struct setting *s = known; s < known + ARRAY_LEN(known); s++) {
                AUTO_JSON json_t *value = json_object();
                TRY(copy_members(s, s3, value));
                if (all == NULL ||
                    (json_object_size(value) > 0 && json_object_set(all, s->name, value) != 0))
                        return err_static(ERR_NO_MEMORY);
        }
        *ret = json_incref(all);
        return NULL;
}

struct err *flow_settings_get(struct node *n, const struct bucket *b, json_t **ret)
{
        AUTO_JSON json_t *s3 = NULL, *quota = NULL;
        TRY(flow__bucket_doc_get(n, BUCKET_CONFIG_DOC, b->bid, &s3));
        TRY(flow__bucket_doc_get(n, LIMITS_DOC, b->bid, &quota));
        /* A deleted bucket must not be taken for a bucket without settings. */
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        b = snapshot_bucket_by_id(s, b->bid);
        return b != NULL ? flow_settings_of(&b->props, s3, quota, ret)
                         : err_new(ERR_UNAVAILABLE, "the bucket has just been deleted");
}

struct err *flow_settings_rename(json_t *settings, struct str from, struct str to)
{
        const struct str arn = STR("arn:aws:s3:::");
        const char *member;
        json_t *text;
        json_object_foreach (json_object_get(settings, "policy"), member, text) {
                AUTO_BUF struct buf b = BUF_INIT;
                struct str rest = json_str(text);
                for (ptrdiff_t at; (at = str_find_str(rest, arn)) >= 0;) {
                        buf_add(&b, rest.p, (size_t)at + arn.n);
                        rest = str_skip(rest, (size_t)at + arn.n);
                        if (rest.n > from.n && str_starts(rest, from) &&
                            (rest.p[from.n] == '/' || rest.p[from.n] == '"')) {
                                buf_adds(&b, to);
                                rest = str_skip(rest, from.n);
                        }
                }
                buf_adds(&b, rest);
                if (json_string_set(text, buf_cstr(&b)) != 0)
                        return err_new(ERR_INVALID, "the policy is not valid text");
        }
        return NULL;
}

/* ---- checks ---- */

static struct err *check_encryption(struct node *n, const json_t *value)
{
        AUTO_KEY struct data_key key = { .parts = false };
        AUTO_BUF struct buf kind = BUF_INIT, pairs = BUF_INIT;
        struct str name = json_str(json_object_get(value, "kms"));
        buf_adds(&kind, name.n > 0 ? STR("K:") : STR("S"));
        buf_adds(&kind, name);
        TRY(flow_pair_set(STR_NONE, CUSTOM_SEALED, buf_str(&kind), &pairs));
        struct encryption by = flow_object_encryption(buf_str(&pairs));
        return flow_key_new(n, &by, NULL, false, &key);
}

static struct err *check_policy(struct str text)
{
        AUTO_ARENA struct arena a;
        const struct s3_policy *p;
        struct s3_fault fault;
        arena_init(&a, 4096, 0);
        return text.n == 0 || s3_policy_parse_stored(&a, text, STR("bucket"), &p, &fault) == S3_OK
                       ? NULL
                       : err_new(ERR_INVALID, "%s", fault.text);
}

static bool is_retention(struct str period)
{
        struct str mode = str_cut(&period, ' ');
        uint64_t n;
        return (str_eq(mode, STR("GOVERNANCE")) || str_eq(mode, STR("COMPLIANCE"))) &&
               period.n > 1 && period.n < 8 &&
               str_u64((struct str){ period.p, period.n - 1 }, &n) && n > 0 &&
               ((str_ends(period, STR("d")) && n <= 36600) ||
                (str_ends(period, STR("y")) && n <= 100));
}

struct err *flow_setting_check(struct node *n, const char *name, const json_t *value)
{
        const struct setting *s = find(name);
        struct str text = json_str(value);
        struct flow_limit limit;
        if (s == NULL)
                return err_new(ERR_UNSUPPORTED, "this release does not know the setting");
        if (json_is_null(value))
                return NULL;
        if (strcmp(name, "quota") == 0)
                return flow_limit_read(value, &limit, &text);
        bool valid = s->members[0] != NULL ? json_is_object(value)
                     : strcmp(name, "retention") == 0
                             ? is_retention(text)
                             : str_eq(text, STR("enabled")) || str_eq(text, STR("suspended"));
        if (!valid)
                return err_new(ERR_INVALID, "the value is invalid");
        if (s->op == S3_OP_PUT_ENCRYPTION)
                return check_encryption(n, value);
        return check_policy(json_str(json_object_get(value, "policy")));
}

/* ---- changes ---- */

struct edit {
        const json_t *changes, *s3;
};

static struct err *edit_props(void *arg, struct bucket_props *p)
{
        const struct edit *e = arg;
        const json_t *retention = json_object_get(e->changes, "retention");
        struct str versioning = json_str(json_object_get(e->changes, "versioning"));
        if (json_is_string(retention))
                str_copy(p->object_lock, sizeof(p->object_lock), json_str(retention));
        else if (p->object_lock[0] != '\0'
                         ? retention != NULL
                         : json_is_string(json_object_get(e->changes, "object-lock")))
                str_copy(p->object_lock, sizeof(p->object_lock), STR("enabled"));
        if (p->object_lock[0] != '\0')
                versioning = STR("enabled");
        if (versioning.n > 0)
                str_copy(p->versions, sizeof(p->versions), versioning);
        p->lifecycle = json_object_get(e->s3, "lifecycle") != NULL;
        return NULL;
}

static struct err *swap(struct node *n, uint64_t bid, const json_t *changes)
{
        AUTO_ARENA struct arena a;
        AUTO_JSON json_t *s3 = NULL;
        struct str old;
        char key[32];
        arena_init(&a, 4096, 0);
        snprintf(key, sizeof(key), BUCKET_CONFIG_DOC "%016lx", (unsigned long)bid);
        TRY(cluster_doc_get(n->cluster, str_of(key), &a, &old));
        TRY(json_parse(old.p != NULL ? old : STR("{}"), SIZE_MAX, &s3));
        for (const struct setting *s = known; s < known + ARRAY_LEN(known); s++)
                if (json_object_get(changes, s->name) != NULL)
                        TRY(copy_members(s, json_object_get(changes, s->name), s3));
        /* The owner goes first, as in the documents that the S3 API writes. */
        AUTO_JSON json_t *ordered = json_pack("{s:O*}", "owner", json_object_get(s3, "owner"));
        AUTO_FREE char *text =
                json_object_update(ordered, s3) == 0 ? json_dumps(ordered, JSON_COMPACT) : NULL;
        if (text == NULL)
                return err_static(ERR_NO_MEMORY);
        const struct cluster_bucket_doc doc = { BUCKET_CONFIG_DOC, str_of(text) };
        return cluster_bucket_doc_swap(n->cluster, bid, &doc, old, edit_props,
                                       &(struct edit){ changes, s3 });
}

static struct err *change_here(struct node *n, uint64_t bid, const json_t *changes)
{
        const json_t *quota = json_object_get(changes, "quota");
        AUTO_FREE char *text = json_is_object(quota) ? json_dumps(quota, JSON_COMPACT) : NULL;
        unsigned tries = 0;
        struct err *e;
        if (json_is_object(quota) && text == NULL)
                return err_static(ERR_NO_MEMORY);
        do
                e = swap(n, bid, changes);
        while (cluster_doc_retry(n->cluster, &tries, &e));
        TRY(e);
        if (quota != NULL)
                TRY(flow__bucket_doc_put(n, LIMITS_DOC, bid,
                                         text != NULL ? str_of(text) : STR_NONE));
        cluster_spread(n->cluster, clock_mono_ns() + CHANGE_NS);
        return NULL;
}

/* The body has the changes, as JSON. */
struct settings_args {
        uint64_t bid;
};
static const struct rpc_field settings_fields[] = {
        { RPC_FIELD(struct settings_args, "bid", bid) },
        { .key = NULL },
};
const struct rpc_spec flow__settings_spec = {
        RPC_SPEC("POST", "/data/settings", struct settings_args, settings_fields),
};

struct err *flow__settings_serve(struct rpc_req *rq)
{
        AUTO_JSON json_t *changes = NULL;
        struct settings_args q;
        TRY(RPC_READ(rq, &flow__settings_spec, &q));
        TRY(rpc_read_json(rq, &changes));
        return change_here(rq->ctx, q.bid, changes);
}

struct err *flow_settings_change(struct node *n, const struct bucket *b, const json_t *changes)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct cluster_member *primary = cluster_leader(s);
        AUTO_BUF struct buf target = BUF_INIT;
        if (json_object_size(changes) == 0)
                return NULL;
        if (cluster_is_leader(n->cluster))
                return change_here(n, b->bid, changes);
        if (primary == NULL)
                return err_new(ERR_UNAVAILABLE, "the cluster has no primary");
        struct rpc_peer peer = cluster_peer_of(primary);
        const struct settings_args q = { b->bid };
        struct rpc_request rq = { .method = NULL };
        TRY(flow__prepare(n, RPC_ARGS(&flow__settings_spec, &q), &target, &rq));
        return rpc_call_json(cluster_rpc(n->cluster), &peer, rq.method, buf_cstr(&target), changes,
                             clock_mono_ns() + 3 * CHANGE_NS, NULL);
}
