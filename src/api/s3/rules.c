/* api/s3/rules.c: see rules.h. */
#include "api/s3/rules.h"

#include <endian.h>

#include "api/request/ask.h"
#include "api/request/loop.h"
#include "api/s3/keys.h"
#include "api/s3/request.h"
#include "base/json.h"
#include "cluster/document.h"
#include "cluster/encryption.h"
#include "flow/site/followed.h"
#include "flow/site/names.h"
#include "s3/write.h"

#define DOC_PREFIX BUCKET_CONFIG_DOC
#define DOC_MAX ((size_t)256 << 10)
#define LOOP_DOC_MAX ((size_t)4 << 10) /* parsing more would delay the other clients of a loop */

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
        for (size_t i = 0; i < ARRAY_LEN(texts); i++)
                *(struct str *)((char *)ret + texts[i].at) =
                        str_arena(a, json_str(json_object_get(doc, texts[i].name)));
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

struct err *s3_rules_of(struct s3_req *q, uint64_t bid, struct s3_rules *ret)
{
        char key[sizeof(DOC_PREFIX) + 16] = DOC_PREFIX;
        struct str body;
        *ret = (struct s3_rules){ .acl = S3_ACL_PRIVATE };
        str_to_hex(&(uint64_t){ htobe64(bid) }, sizeof(bid), key + sizeof(DOC_PREFIX) - 1);
        TRY(cluster_doc_get(q->r->node->cluster, (struct str){ key, sizeof(key) - 1 }, q->r->arena, &body));
        if (body.n > LOOP_DOC_MAX)
                TRY(api__needs_worker());
        return body.p != NULL ? read_rules(q->r->arena, body, ret) : NULL;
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

struct err *s3_rules_owned(struct s3_req *q, uint64_t bid, bool *ret)
{
        struct s3_rules r;
        TRY(s3_rules_of(q, bid, &r));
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
