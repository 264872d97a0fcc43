/* api/backup/bucket.c: a bucket for a backup: what it has in order of names, its properties and
 * S3's rules, and a new bucket made of those.
 *
 * In order of names, the newest version first. A page goes on behind the last one's key, which the
 * client hands back as it came. */
#include <limits.h>
#include <stdio.h>

#include "api/backup/backup.h"
#include "api/buckets/buckets.h"
#include "api/request/ask.h"
#include "api/request/reply.h"
#include "api/route.h"
#include "cluster/document.h"
#include "flow/accounts/names.h"
#include "flow/own/limits.h"
#include "os/clock.h"

#define PAGE 5000u
#define PAGE_BYTES ((size_t)8 << 20)

/* ---- what is in it ---- */

struct page {
        struct json_w w;
        struct buf b;
        bool stamps;
};

static void visit(void *arg, const struct flow_list_entry *e)
{
        struct page *p = arg;
        api__backup_record(&p->w, e->name, e->meta, p->stamps);
}

static bool is_large(void *arg)
{
        const struct page *p = arg;
        return p->b.n >= PAGE_BYTES || p->b.bad;
}

struct after {
        struct str name, older, prefix;
        uint64_t max;
        bool stamps;
};

static struct err *list(struct api_req *r)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct after, "name", JSON_F_STR, name),
                JSON_FIELD(struct after, "older", JSON_F_STR, older),
                JSON_FIELD(struct after, "prefix", JSON_F_STR, prefix),
                JSON_FIELD(struct after, "max", JSON_F_U64S, max),
                JSON_FIELD(struct after, "stamps", JSON_F_BOOL, stamps),
        };
        struct after a = { .max = PAGE };
        struct flow_list_options o = { .full = true, .versions = true, .stop = is_large };
        char key[OBJECT_KEY_MAX];
        struct page p = { .b = BUF_INIT };
        struct str last;
        bool more;
        uint64_t born = 0;
        TRY(api_value(r, fields, ARRAY_LEN(fields), "backup-list", &a));
        TRY(str_from_text(r->arena, a.name, &o.start_after));
        TRY(str_from_text(r->arena, a.prefix, &o.prefix));
        if (o.start_after.n > OBJECT_NAME_MAX || o.prefix.n > OBJECT_NAME_MAX || (a.older.n > 0 && !str_hex64(a.older, &born)))
                return err_new(ERR_INVALID, "backup-list: invalid continuation position");
        if (born != 0)
                o.start_after = object_version_key(o.start_after, born, key);
        p.stamps = a.stamps;
        o.page_size = (size_t)MIN(MAX(a.max, 1u), (uint64_t)PAGE);
        api__json(r, &p.w, &p.b);
        jw_object(&p.w, NULL);
        jw_array(&p.w, "entries");
        struct err *e = flow_list(r->node, r->bucket, &o, visit, &p, r->arena, &more, &last);
        if (e != NULL) {
                buf_fini(&p.b);
                return e;
        }
        jw_array_end(&p.w);
        if (more) {
                jw_object(&p.w, "next");
                jw_str(&p.w, "name", object_name_of(last));
                if (object_is_older(last))
                        jw_strf(&p.w, "older", "%016lx", (unsigned long)object_version_born(last));
                jw_object_end(&p.w);
        }
        jw_object_end(&p.w);
        e = api_reply_json(r, &p.b);
        buf_fini(&p.b);
        return e;
}

/* ---- itself ---- */

static struct str rules_key(struct api_req *r, uint64_t bid)
{
        return str_printf(r->arena, "s3b/%016lx", (unsigned long)bid); /* s3/rules.h */
}

static struct err *show(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct str key = rules_key(r, r->bucket->bid), found, rules = STR_NONE;
        struct json_w w;
        if (key.p == NULL)
                return err_static(ERR_NO_MEMORY);
        /* A restore leaves out the versions that are newer than "now", so that must be the primary's time. */
        if (!cluster_has_lease(r->node->cluster, clock_mono_ns()))
                return err_new(ERR_UNAVAILABLE, "this node has no contact with a primary");
        TRY(cluster_doc_first(r->node->cluster, key, r->arena, &found, &rules));
        char quota_key[32];
        struct str quota;
        snprintf(quota_key, sizeof(quota_key), LIMITS_DOC "%016lx", (unsigned long)r->bucket->bid);
        TRY(cluster_doc_get(r->node->cluster, str_of(quota_key), r->arena, &quota));
        AUTO_JSON json_t *names = NULL;
        TRY(flow_names_for_bucket(r->node->cluster, r->bucket->bid, &names));
        if (json_object_set_new(names, "cluster", json_string(r->snap->uuid)) != 0)
                return err_static(ERR_NO_MEMORY);
        api__json(r, &w, &b);
        jw_object(&w, NULL);
        jw_int(&w, "now", cluster_time_ns(r->node->cluster));
        bucket_props_json(&w, "props", r->bucket);
        jw_json(&w, "names", names);
        if (found.p != NULL)
                jw_raw(&w, "s3", str_trim(rules));
        if (quota.p != NULL)
                jw_raw(&w, "quota", str_trim(quota));
        jw_object_end(&w);
        return api_reply_json(r, &b);
}

struct bucket_doc {
        json_t *props, *s3, *quota;
        json_t *names; /* "backup-settings" checks these */
};

static struct err *create_with_docs(struct api_req *r, const struct bucket_props *props, const struct bucket_doc *doc)
{
        AUTO_FREE char *rules = doc->s3 != NULL ? json_dumps(doc->s3, JSON_COMPACT) : NULL;
        AUTO_FREE char *quota = doc->quota != NULL ? json_dumps(doc->quota, JSON_COMPACT) : NULL;
        struct flow_limit unused;
        struct str user;
        if ((doc->s3 != NULL && rules == NULL) || (doc->quota != NULL && quota == NULL))
                return err_static(ERR_NO_MEMORY);
        if (doc->quota != NULL)
                TRY_WRAP(flow_limit_read(doc->quota, &unused, &user), "backup-create: quota");
        const struct cluster_bucket_doc docs[] = { { "s3b/", rules != NULL ? str_of(rules) : STR_NONE },
                                                   { LIMITS_DOC, quota != NULL ? str_of(quota) : STR_NONE } };
        return cluster_bucket_create_with(r->node->cluster, &r->bck, props, docs, ARRAY_LEN(docs), NULL);
}

/* Whether this cluster is large enough for copies and slices. */
static struct err *check_size(struct api_req *r, const json_t *props)
{
        static const char *const sections[] = { "ec", "mirror" };
        AUTO_JSON json_t *patch = json_object();
        struct bucket_props unused;
        for (size_t i = 0; i < ARRAY_LEN(sections); i++)
                if (json_object_get(props, sections[i]) != NULL)
                        json_object_set(patch, sections[i], json_object_get(props, sections[i]));
        return api__bucket_new(r, patch, &unused);
}

static struct err *create(struct api_req *r)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct bucket_doc, "props", JSON_F_OBJECT, props),
                JSON_FIELD(struct bucket_doc, "s3", JSON_F_OBJECT, s3),
                JSON_FIELD(struct bucket_doc, "quota", JSON_F_OBJECT, quota),
                JSON_FIELD(struct bucket_doc, "names", JSON_F_OBJECT, names),
        };
        struct bucket_doc doc = { .props = NULL };
        struct bucket b;
        TRY(api_value(r, fields, ARRAY_LEN(fields), "backup-create", &doc));
        if (doc.props == NULL)
                return err_new(ERR_INVALID, "backup-create: props are missing");
        if (api__backup_is_foreign(&r->bck))
                return err_new(ERR_INVALID,
                               "backup-create: cannot create a cloud bucket");
        TRY(bucket_from_json(doc.props, &r->bck, &b));
        TRY(check_size(r, doc.props));
        TRY(api__check_copies(r, NULL, &b.props));
        TRY(create_with_docs(r, &b.props, &doc));
        api__buckets_spread(r);
        api_reply_empty(r, 200);
        return NULL;
}

static struct err *set_suspended(void *arg, struct bucket_props *p)
{
        (void)arg;
        if (bucket_versions(p) == VERSIONS_ON && p->object_lock[0] == '\0')
                str_copy(p->versions, sizeof(p->versions), STR("suspended"));
        return NULL;
}

/* Of a bucket whose versions were suspended: all of them can be written only while it makes
 * some. */
static struct err *suspend(struct api_req *r)
{
        TRY(cluster_bucket_edit_props(r->node->cluster, &r->bck, set_suspended, NULL));
        api__buckets_spread(r);
        api_reply_empty(r, 200);
        return NULL;
}

const struct api_route api_routes_backup[] = {
        { HTTP_GET, "buckets", "backup-list", NEED_ENVELOPE | NEED_BUCKET, 0, list, DOES_ADMINISTER },
        { HTTP_GET, "buckets", "backup-show", NEED_ENVELOPE | NEED_BUCKET, 0, show, DOES_ADMINISTER },
        { HTTP_POST, "buckets", "backup-create", NEED_ENVELOPE | NEED_PRIMARY | NEED_BUCKET_NAME, 0,
          create, DOES_ADMINISTER },
        { HTTP_POST, "buckets", "backup-suspend", NEED_ENVELOPE | NEED_PRIMARY | NEED_BUCKET, 0,
          suspend, DOES_ADMINISTER },
        { HTTP_POST, "buckets", "backup-settings", NEED_ENVELOPE | NEED_PRIMARY | NEED_BUCKET_NAME,
          0, api__backup_settings, DOES_ADMINISTER },
        { HTTP_POST, "buckets", "import-digests", NEED_ENVELOPE | NEED_PRIMARY | NEED_BUCKET, 0,
          api__import_digests, DOES_ADMINISTER },
        { HTTP_POST, "orlop", "import-digests", NEED_ENVELOPE | NEED_PRIMARY, 0,
          api__import_digests, DOES_ADMINISTER },
        { .fn = NULL },
};
