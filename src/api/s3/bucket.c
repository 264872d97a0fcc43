/* api/s3/bucket.c: buckets as S3 has them: those of provider ais in the global namespace. */
#include "api/buckets/buckets.h"
#include "api/buckets/removed.h"
#include "api/request/access.h"
#include "api/request/ask.h"
#include "api/request/current.h"
#include "api/request/request.h"
#include "api/s3/body.h"
#include "api/s3/headers.h"
#include "api/s3/keys.h"
#include "api/s3/lock.h"
#include "api/s3/ops.h"
#include "api/s3/request.h"
#include "api/s3/rules.h"
#include "flow/site/config.h"
#include "s3/write.h"

static bool is_ours(const struct bucket *b)
{
        return b->bck.provider == PROVIDER_AIS && b->bck.ns_uuid[0] == '\0' && b->bck.ns_name[0] == '\0' && !bck_is_system(&b->bck);
}

struct err *s3__list_buckets(struct s3_req *q)
{
        TRY(api__await_current(q->r));
        AUTO_BUF struct buf b = BUF_INIT;
        const struct s3_owner o = s3_named(q, q->user);
        struct str prefix = s3_param(q, S3_P_PREFIX), after = s3_param(q, S3_P_CONTINUATION_TOKEN), last = STR_NONE;
        const struct snapshot *s = q->r->snap;
        unsigned most, n = 0;
        bool more = false;
        TRY(s3_judge(q, s3_target_count(&q->t, S3_P_MAX_BUCKETS, 10000, 10000, &most, &q->fault)));
        s3_write_buckets_begin(&b, &o);
        for (size_t i = 0; i < s->bucket_count && !more; i++) {
                struct str name = str_of(snapshot_bucket_at(s, i)->bck.name);
                bool own = true;
                if (!is_ours(snapshot_bucket_at(s, i)) || !str_starts(name, prefix) || (after.n > 0 && str_cmp(name, after) <= 0))
                        continue;
                if (!q->open && q->r->grant == NULL) /* a token says whether all are shown */
                        TRY(s3_rules_owned(q, snapshot_bucket_at(s, i)->bid, &own));
                if (!own ||
                    (q->own_buckets && !api_sees_bucket(q->r, &snapshot_bucket_at(s, i)->bck)))
                        continue;
                more = n == most;
                if (more)
                        break;
                s3_write_bucket(&b, name, snapshot_bucket_at(s, i)->created_ns, STR_NONE);
                last = name;
                n++;
        }
        s3_write_buckets_end(&b, prefix, more ? last : STR_NONE);
        return s3_reply_xml(q, &b);
}

/* The bucket is there already. In us-east-1 S3 takes it for done when its owner asks again; nothing
 * of it is changed here, so whoever asks for more than was made is told. */
static struct err *create_again(struct s3_req *q, const struct s3_rules *wanted, bool more)
{
        struct s3_rules rules = { .acl = S3_ACL_PRIVATE };
        bool own = true;
        api__repin(q->r);
        const struct bucket *b = q->r->bucket = snapshot_bucket_ais(q->r->snap, q->t.bucket);
        if (b != NULL) {
                TRY(s3_rules_owned(q, b->bid, &own));
                TRY(s3_rules_load(q, &rules));
        }
        if (!own)
                return s3_refuse(q, S3_BUCKET_ALREADY_EXISTS, NULL);
        return b == NULL || more || wanted->acl != rules.acl ||
                               !str_eq(wanted->grants, rules.grants) ||
                               wanted->ownership != rules.ownership
                       ? s3_refuse(q, S3_BUCKET_ALREADY_OWNED, NULL)
                       : NULL;
}

static void answer_created(struct s3_req *q)
{
        http_resp_headerf(q->r->rs, "Location", "/" STR_FMT, STR_ARG(q->t.bucket));
        s3_reply_empty(q, 200);
}

struct err *s3__create_bucket(struct s3_req *q)
{
        struct s3_create_bucket c;
        struct str text;
        struct bucket_props props;
        AUTO_BUF struct buf tags = BUF_INIT;
        if (!s3_bucket_name_ok(q->t.bucket))
                return s3_refuse(q, S3_INVALID_BUCKET_NAME, NULL);
        TRY(s3_read_all(q, S3_READ_MAX, &text));
        TRY(s3_judge(q, s3_read_create_bucket(q->r->arena, text, &c, &q->fault)));
        struct s3_acl_list acl;
        bool any;
        TRY(s3_acl_of_request(q, &acl, &any));
        struct s3_rules rules = { .acl = acl.canned, .grants = acl.grants };
        TRY(s3_judge(q, s3_ownership_parse(str_trim(s3_header(q, "x-amz-object-ownership")), &rules.ownership, &q->fault)));
        if (rules.ownership == S3_OWNERSHIP_ENFORCED &&
            (s3_acl_is_public(rules.acl) || rules.grants.n > 0))
                return s3_refuse(q, S3_INVALID_BUCKET_ACL, NULL);
        s3__tags_text(&c.tags, &tags);
        TRY(buf_err(&tags));
        rules.tags = buf_str(&tags);
        TRY(api__bucket_new(q->r, NULL, &props));
        if (str_eq_nocase(s3_header(q, "x-amz-bucket-object-lock-enabled"), STR("true"))) {
                str_copy(props.versions, sizeof(props.versions), STR("enabled"));
                str_copy(props.object_lock, sizeof(props.object_lock), STR(S3_LOCK_ENABLED));
        }
        struct err *e = s3_rules_create(q, &props, &rules);
        if (err_code(e) == ERR_BUCKET_EXISTS) {
                err_free(e);
                TRY(create_again(q, &rules, props.object_lock[0] != '\0' || tags.n > 0));
                answer_created(q);
                return NULL;
        }
        TRY(e);
        api__buckets_spread(q->r);
        answer_created(q);
        return NULL;
}

static void count_one(void *arg, const struct flow_list_entry *e)
{
        (void)e;
        ++*(unsigned *)arg;
}

struct err *s3__delete_bucket(struct s3_req *q)
{
        struct flow_list_options o = { .page_size = 1, .versions = true };
        unsigned n = 0;
        bool more;
        struct str last;
        TRY(flow_list(q->r->node, q->r->bucket, &o, count_one, &n, q->r->arena, &more, &last));
        if (n > 0)
                return s3_refuse(q, S3_BUCKET_NOT_EMPTY, NULL);
        uint64_t bid;
        bool kept;
        q->r->user = q->open ? STR_NONE : q->user;
        TRY(api__bucket_remove(q->r, &bid, &kept));
        api__buckets_spread(q->r);
        s3_reply_empty(q, 204);
        return NULL;
}

struct err *s3__head_bucket(struct s3_req *q)
{
        http_resp_header(q->r->rs, "x-amz-bucket-region", STR(S3_REGION));
        if (s3_header(q, SITE_SOURCE).n >
            0) { /* tells a source of replication that this is Orlop */
                http_resp_headerf(q->r->rs, SITE_TIME, "%ld",
                                  (long)cluster_time_ns(q->r->node->cluster));
                http_resp_headerf(q->r->rs, SITE_LEVEL, "%u", q->r->snap->feature_level);
        }
        s3_reply_empty(q, 200);
        return NULL;
}

struct err *s3__get_location(struct s3_req *q)
{
        AUTO_BUF struct buf b = BUF_INIT;
        s3_write_location(&b, STR_NONE);
        return s3_reply_xml(q, &b);
}
