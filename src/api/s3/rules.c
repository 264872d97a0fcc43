/* api/s3/rules.c: see rules.h. */
#include "api/s3/rules.h"

#include <endian.h>

#include "api/request/ask.h"
#include "api/s3/keys.h"
#include "api/s3/request.h"
#include "base/json.h"
#include "cluster/document.h"
#include "cluster/encryption.h"
#include "cluster/parsed.h"
#include "flow/accounts/names.h"
#include "flow/site/followed.h"
#include "s3/policy.h"
#include "s3/write.h"

#define DOC_PREFIX BUCKET_CONFIG_DOC
#define DOC_MAX ((size_t)256 << 10) /* earlier releases cannot read more */
#define KEY_SIZE (sizeof(DOC_PREFIX) - 1 + 16)

/* ---- the document ---- */

/* What is kept as it is. */
static const struct {
        const char *name;
        size_t at;
} texts[] = {
        { "owner", offsetof(struct s3_rules, owner) },
        { "grants", offsetof(struct s3_rules, grants) },
        { "policy", offsetof(struct s3_rules, policy) },
        { "cors", offsetof(struct s3_rules, cors) },
        { "lifecycle", offsetof(struct s3_rules, lifecycle) },
        { "tags", offsetof(struct s3_rules, tags) },
        { "notify", offsetof(struct s3_rules, notify) },
        { "kms", offsetof(struct s3_rules, kms) },
        { "log_bucket", offsetof(struct s3_rules, logging.bucket) },
        { "log_prefix", offsetof(struct s3_rules, logging.prefix) },
        { "log_format", offsetof(struct s3_rules, logging.format) },
        { "log_created", offsetof(struct s3_rules, logging.created) },
        { "encryption", offsetof(struct s3_rules, encryption) },
        { "transition_minimum", offsetof(struct s3_rules, transition_minimum) },
        { "policy_sent", offsetof(struct s3_rules, policy_sent) },
};

/* Most buckets have only an owner, and parsing that takes a twentieth of a cached read. */
static bool is_only_owner(struct str body, struct str *ret_owner)
{
        const struct str start = STR("{\"owner\":\""), end = STR("\"}");
        if (body.n <= start.n + end.n || !str_starts(body, start) || !str_ends(body, end))
                return false;
        const struct str owner = { body.p + start.n, body.n - start.n - end.n };
        *ret_owner = owner;
        return str_find(owner, '"') < 0 && str_find(owner, '\\') < 0;
}

static struct err *read_rules(struct arena *a, struct str body, struct s3_rules *ret)
{
        AUTO_JSON json_t *doc = NULL;
        struct s3_fault unused;
        struct str owner;
        *ret = (struct s3_rules){ .acl = S3_ACL_PRIVATE, .stored = body };
        if (is_only_owner(body, &owner)) {
                ret->owner = str_arena(a, owner);
                return ret->owner.p != NULL ? NULL : err_static(ERR_NO_MEMORY);
        }
        TRY(json_parse(body, DOC_MAX, &doc));
        for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
                struct str text = json_str(json_object_get(doc, texts[i].name)), copy = str_arena(a, text);
                if (copy.n != text.n)
                        return err_static(ERR_NO_MEMORY);
                *(struct str *)((char *)ret + texts[i].at) = copy;
        }
        ret->blocks = (unsigned)json_integer_value(json_object_get(doc, "blocks"));
        ret->has_blocks = json_object_get(doc, "blocks") != NULL;
        ret->sealed = json_is_true(json_object_get(doc, "sealed"));
        if (s3_ownership_parse(json_str(json_object_get(doc, "ownership")), &ret->ownership,
                               &unused) != S3_OK)
                ret->ownership = S3_OWNERSHIP_ENFORCED; /* of a newer program: the narrowest */
        if (!s3_acl_parse(json_str(json_object_get(doc, "acl")), &ret->acl))
                ret->acl = S3_ACL_PRIVATE;
        return NULL;
}

/* False: they say no more than that the bucket belongs to everybody. */
static bool write_rules(const struct s3_rules *r, struct buf *b)
{
        struct json_w w;
        size_t start = b->n;
        jw_init(&w, b, false);
        jw_object(&w, NULL);
        for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
                const struct str *s = (const struct str *)((const char *)r + texts[i].at);
                if (s->n > 0)
                        jw_str(&w, texts[i].name, *s);
        }
        if (r->acl != S3_ACL_PRIVATE)
                jw_cstr(&w, "acl", s3_acl_name(r->acl));
        if (r->blocks != 0 || r->has_blocks)
                jw_uint(&w, "blocks", r->blocks);
        if (r->ownership != S3_OWNERSHIP_NONE)
                jw_cstr(&w, "ownership", s3_ownership_name(r->ownership));
        if (r->sealed)
                jw_bool(&w, "sealed", true);
        jw_object_end(&w);
        return b->n > start + sizeof("{}") - 1;
}

struct parsed_rules {
        struct s3_rules rules;
        struct s3_life lifecycle;
        struct s3_cors cors;
        struct s3_notify notify;
};

/* An invalid text fails only the requests that need it. A lack of memory must not be cached as that. */
static bool is_valid(enum s3_code code, bool *no_memory)
{
        *no_memory |= code == S3_SLOW_DOWN;
        return code == S3_OK;
}

static struct err *parse_rules(struct arena *a, struct str body, struct str bucket, const void **ret)
{
        struct parsed_rules *p = arena_new(a, struct parsed_rules);
        const struct s3_policy *policy;
        struct s3_fault unused;
        bool no_memory = false;
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        struct s3_rules *r = &p->rules;
        TRY(read_rules(a, body, r));
        if (r->lifecycle.n > 0 && is_valid(s3_life_read(a, r->lifecycle, &p->lifecycle, &unused), &no_memory))
                r->parsed_lifecycle = &p->lifecycle;
        if (r->cors.n > 0 && is_valid(s3_cors_read(a, r->cors, &p->cors, &unused), &no_memory))
                r->parsed_cors = &p->cors;
        if (r->notify.n > 0 && is_valid(s3_read_notification(a, r->notify, &p->notify, &unused), &no_memory))
                r->parsed_notify = &p->notify;
        if (r->policy.n > 0 && is_valid(s3_policy_parse_stored(a, r->policy, bucket, &policy, &unused), &no_memory))
                r->parsed_policy = policy;
        r->parsed_for = bucket;
        *ret = r;
        return no_memory ? err_static(ERR_NO_MEMORY) : NULL;
}

static struct str key_of(uint64_t bid, char key[static KEY_SIZE + 1])
{
        memcpy(key, DOC_PREFIX, sizeof(DOC_PREFIX));
        str_to_hex(&(uint64_t){ htobe64(bid) }, sizeof(bid), key + sizeof(DOC_PREFIX) - 1);
        return (struct str){ key, KEY_SIZE };
}

struct err *s3_rules_read(struct cluster *c, uint64_t bid, struct arena *a, struct s3_rules *ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        const struct bucket *b = snapshot_bucket_by_id(s, bid);
        char key[KEY_SIZE + 1];
        const void *parsed;
        *ret = (struct s3_rules){ .acl = S3_ACL_PRIVATE };
        TRY(cluster_doc_parsed(c, key_of(bid, key), parse_rules, str_of(b != NULL ? b->bck.name : ""), a, &parsed));
        if (parsed != NULL)
                *ret = *(const struct s3_rules *)parsed;
        return NULL;
}

struct err *s3_rules_of(struct s3_req *q, uint64_t bid, struct s3_rules *ret)
{
        return s3_rules_read(q->r->node->cluster, bid, q->r->arena, ret);
}

struct err *s3_rules_load(struct s3_req *q, struct s3_rules *ret)
{
        return s3_rules_of(q, q->r->bucket->bid, ret);
}

struct err *s3_rules_owner(struct s3_req *q, struct s3_owner *ret)
{
        struct s3_rules r;
        TRY(s3_rules_load(q, &r));
        *ret = s3_named(q, r.owner.n > 0 ? r.owner : q->user);
        return NULL;
}

/* Nodes learn from this property that a bucket has lifecycle rules. */
static struct err *set_lifecycle_flag(void *arg, struct bucket_props *p)
{
        p->lifecycle = *(const bool *)arg;
        return NULL;
}

static struct err *hold_names(struct s3_req *q, struct str text)
{
        AUTO_JSON json_t *doc = NULL;
        TRY(json_parse(text, SIZE_MAX, &doc));
        return flow_names_hold(q->r->node->cluster, NULL, STR_NONE, doc);
}

struct err *s3_rules_store(struct s3_req *q, const struct s3_rules *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        bool lifecycle = r->lifecycle.n > 0;
        (void)write_rules(r, &b);
        TRY(buf_err(&b));
        if (b.n > DOC_MAX)
                return s3_refuse(q, S3_MAX_MESSAGE_LENGTH, "The bucket's policy, lifecycle, CORS and notification rules would have %zu "
                                                           "bytes together; the limit is %zu", b.n, DOC_MAX);
        const struct cluster_bucket_doc doc = { DOC_PREFIX, buf_str(&b) };
        TRY(flow_check_own_settings(q->r->node->cluster, q->r->bucket, r->stored, doc.body));
        TRY(hold_names(q, doc.body));
        TRY(cluster_bucket_doc_swap(q->r->node->cluster, q->r->bucket->bid, &doc, r->stored,
                                    set_lifecycle_flag, &lifecycle));
        api__buckets_spread(q->r);
        return NULL;
}

struct err *s3_rules_create(struct s3_req *q, const struct bucket_props *props, const struct s3_rules *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct s3_rules own = *r;
        own.owner = q->open ? STR_NONE : q->user;
        bool any = write_rules(&own, &b);
        TRY(buf_err(&b));
        const struct cluster_bucket_doc doc = { DOC_PREFIX, any ? buf_str(&b) : STR_NONE };
        if (any)
                TRY(hold_names(q, doc.body));
        return cluster_bucket_create_with(q->r->node->cluster, &q->r->bck, props, &doc, 1, NULL);
}

/* A listing asks this of every bucket, so it neither parses their rules nor holds on to them. */
struct err *s3_rules_owned(struct s3_req *q, uint64_t bid, bool *ret)
{
        AUTO_ARENA struct arena a;
        struct s3_rules r = { .owner = STR_NONE };
        char key[KEY_SIZE + 1];
        struct str body;
        arena_init(&a, 256, 0);
        TRY(cluster_doc_get(q->r->node->cluster, key_of(bid, key), &a, &body));
        if (body.p != NULL)
                TRY(read_rules(&a, body, &r));
        *ret = r.owner.n == 0 || str_eq(r.owner, q->user);
        return NULL;
}

void s3_rules_claim(const struct s3_req *q, struct s3_rules *r)
{
        if (r->owner.n == 0 && !q->open)
                r->owner = q->user;
}

struct err *s3_rules_lay_down(struct s3_req *q, struct s3_rules *r, int status)
{
        s3_rules_claim(q, r);
        TRY(s3_rules_store(q, r));
        s3_reply_empty(q, status);
        return NULL;
}
