/* api/s3/lock_routes.c: the requests that show and change locks, of buckets and of versions. */
#include "api/request/ask.h"
#include "api/s3/body.h"
#include "api/s3/find.h"
#include "api/s3/lock.h"
#include "api/s3/ops.h"
#include "api/s3/request.h"
#include "flow/object/retention.h"
#include "flow/site/followed.h"
#include "os/clock.h"
#include "os/date.h"
#include "s3/write.h"

struct err *s3__get_object_lock(struct s3_req *q)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct str period = str_of(q->r->bucket->props.object_lock), mode = str_cut(&period, ' ');
        struct s3_object_lock o = { .mode = S3_LOCK_NONE };
        uint64_t n = 0;
        if (mode.n == 0)
                return s3_refuse(q, S3_OBJECT_LOCK_NOT_FOUND, NULL);
        if (period.n > 1 && s3_lock_mode_parse(mode, &o.mode) &&
            str_u64((struct str){ period.p, period.n - 1 }, &n))
                *(period.p[period.n - 1] == 'y' ? &o.years : &o.days) = (unsigned)n;
        s3_write_object_lock(&b, &o);
        return s3_reply_xml(q, &b);
}

static struct err *set_lock(void *arg, struct bucket_props *p)
{
        const struct s3_object_lock *o = arg;
        if (bucket_versions(p) != VERSIONS_ON)
                return err_static(ERR_PRECONDITION);
        if (o->mode == S3_LOCK_NONE)
                str_copy(p->object_lock, sizeof(p->object_lock), STR(S3_LOCK_ENABLED));
        else
                snprintf(p->object_lock, sizeof(p->object_lock), "%s %u%c",
                         s3_lock_mode_name(o->mode), o->days != 0 ? o->days : o->years,
                         o->days != 0 ? 'd' : 'y');
        return NULL;
}

struct err *s3__put_object_lock(struct s3_req *q)
{
        struct s3_object_lock o;
        struct str text;
        TRY(s3_read_all(q, S3_READ_MAX, &text));
        TRY(s3_judge(q, s3_read_object_lock(q->r->arena, text, &o, &q->fault)));
        bool has_default = strchr(q->r->bucket->props.object_lock, ' ') != NULL;
        if (o.mode != S3_LOCK_NONE || (has_default && s3_header(q, SITE_ENABLE).n == 0))
                TRY(flow_check_own_setting(q->r->node->cluster, q->r->bucket->bid, "retention"));
        struct err *e = cluster_bucket_edit_props(q->r->node->cluster, &q->r->bck, set_lock, &o);
        if (err_code(e) == ERR_PRECONDITION) {
                err_free(e);
                return s3_refuse(q, S3_INVALID_BUCKET_STATE,
                                 "Versioning must be 'Enabled' on the bucket to apply a Object "
                                 "Lock configuration");
        }
        TRY(e);
        api__buckets_spread(q->r);
        s3_reply_empty(q, 200);
        return NULL;
}

/* A change of retention may only lengthen what is in force; mode GOVERNANCE may be passed by. */
static struct err *may_retain(struct s3_req *q, const struct obj_meta *m, void *arg)
{
        const struct s3_retention *new = arg, old = s3_retention_of(m);
        if (old.mode == S3_LOCK_NONE || old.until_ns <= date_earliest_ns() ||
            (old.mode == S3_LOCK_GOVERNANCE && s3_lock_bypass(q)))
                return NULL;
        bool longer = new->until_ns >= old.until_ns &&new->mode == old.mode;
        return longer ? NULL : s3_refuse(q, S3_ACCESS_DENIED, "Access Denied because object protected by object lock.");
}

struct err *s3__get_retention(struct s3_req *q)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct obj_meta m;
        struct str key;
        TRY(s3_lock_required(q));
        TRY(s3_find(q, &key, &m));
        struct s3_retention r = s3_retention_of(&m);
        if (r.mode == S3_LOCK_NONE)
                return s3_refuse(q, S3_NO_SUCH_OBJECT_LOCK, NULL);
        s3_write_retention(&b, &r);
        return s3_reply_xml(q, &b);
}

struct err *s3__put_retention(struct s3_req *q)
{
        AUTO_BUF struct buf pairs = BUF_INIT;
        struct s3_retention r;
        struct str text;
        TRY(s3_read_all(q, S3_READ_MAX, &text));
        TRY(s3_lock_required(q));
        TRY(s3_judge(q, s3_read_retention(q->r->arena, text, &r, &q->fault)));
        if (r.mode != S3_LOCK_NONE && r.until_ns <= date_now_ns())
                return s3_refuse(q, S3_INVALID_ARGUMENT,
                                 "The retain until date must be in the future!");
        s3_add_retention(&pairs, &r);
        TRY(buf_err(&pairs));
        TRY(s3_change_pairs(q, buf_str(&pairs), may_retain, &r));
        s3_reply_empty(q, 200);
        return NULL;
}

struct err *s3__get_legal_hold(struct s3_req *q)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct obj_meta m;
        struct str key;
        TRY(s3_lock_required(q));
        TRY(s3_find(q, &key, &m));
        s3_write_legal_hold(&b, s3_is_held(&m));
        return s3_reply_xml(q, &b);
}

struct err *s3__put_legal_hold(struct s3_req *q)
{
        AUTO_BUF struct buf pairs = BUF_INIT;
        struct str text;
        bool on;
        TRY(s3_read_all(q, S3_READ_MAX, &text));
        TRY(s3_lock_required(q));
        TRY(s3_judge(q, s3_read_legal_hold(q->r->arena, text, &on, &q->fault)));
        buf_add_lstr(&pairs, STR(LOCK_HOLD));
        buf_add_lstr(&pairs, on ? STR("ON") : STR_NONE);
        TRY(buf_err(&pairs));
        TRY(s3_change_pairs(q, buf_str(&pairs), NULL, NULL));
        s3_reply_empty(q, 200);
        return NULL;
}
