/* api/buckets/shard_jobs.c: jobs about archives that clients start on a bucket: archive (objects
 * into a shard), index-shard, summary-shard. */
#include "api/buckets/jobs.h"
#include "api/request/access.h"
#include "api/request/bucket_find.h"
#include "api/request/reply.h"
#include "api/request/request.h"

struct archive_msg {
        struct selection_msg sel;
        json_t *to;
        struct str name, mime, transaction;
        bool base_name, bucket_name, append;
};

/* The destination; ret->to is the snapshot's. */
static struct err *decode_archive(struct api_req *r, struct archive_msg *m, struct job_archive_options *ret)
{
        static const struct json_field fields[] = {
                SELECTION_FIELDS(struct archive_msg, sel),
                JSON_FIELD(struct archive_msg, "tobck", JSON_F_OBJECT, to),
                JSON_FIELD(struct archive_msg, "archname", JSON_F_STR, name),
                JSON_FIELD(struct archive_msg, "mime", JSON_F_STR, mime),
                JSON_FIELD(struct archive_msg, "TxnUUID", JSON_F_STR, transaction),
                JSON_FIELD(struct archive_msg, "bnonly", JSON_F_BOOL, base_name),
                JSON_FIELD(struct archive_msg, "isbn", JSON_F_BOOL, bucket_name),
                JSON_FIELD(struct archive_msg, "aate", JSON_F_BOOL, append),
        };
        struct bck to;

        TRY(api_value(r, fields, ARRAY_LEN(fields), "archive", m));
        TRY(bck_from_json(m->to, &to));
        if (to.name[0] == '\0')
                return err_new(ERR_INVALID, "bucket name is missing");
        TRY(object_name_check(m->name));
        *ret = (struct job_archive_options){ .base_name = m->base_name,
                                             .bucket_name = m->bucket_name,
                                             .append = m->append,
                                             .limits = m->sel.limits };
        TRY(api__archive_format(m->name, m->mime, &ret->format));
        ret->name = str_arena(r->arena, m->name);
        if (!ret->name.p)
                return err_static(ERR_NO_MEMORY);
        TRY(api__find_named(r, &to, &ret->to));
        ret->from = r->bucket;
        TRY(api_permit_object(r, &ret->to->bck, ret->name, m->append ? ACCESS_APPEND : ACCESS_PUT));
        return api__bucket_allows(r, ret->to, m->append ? ACCESS_APPEND : ACCESS_PUT);
}

struct err *api__bucket_archive(struct api_req *r)
{
        struct archive_msg m = { .name = STR_NONE };
        struct job_archive_options o;
        struct job_names *sel;
        char id[40];

        TRY(decode_archive(r, &m, &o));
        TRY(api__selection(r, &m.sel, &sel));
        TRY(job_start_archive(r->api->jobs, sel, &o, id));
        return api__reply_id(r, id);
}

struct shard_msg {
        struct str uuid, prefix;
        int64_t workers;
        bool skip_verify, cache;
};

struct err *api__shard_index(struct api_req *r)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct shard_msg, "prefix", JSON_F_STR, prefix),
                JSON_FIELD(struct shard_msg, "num-workers", JSON_F_INT, workers),
                JSON_FIELD(struct shard_msg, "skip-verify", JSON_F_BOOL, skip_verify),
                JSON_FIELD(struct shard_msg, "cache", JSON_F_BOOL, cache),
        };
        struct shard_msg m = { .prefix = STR_NONE };
        char id[40];

        TRY(api_value(r, fields, ARRAY_LEN(fields), "index-shard", &m));
        TRY(job_start_index_shards(r->api->jobs, r->bucket, m.prefix, m.workers, m.skip_verify, m.cache, id));
        return api__reply_id(r, id);
}

static struct err *reply_summary(struct api_req *r, const struct job_shard_summary *s)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;

        api__json(r, &w, &b);
        jw_object(&w, NULL);
        jw_u64s(&w, "tar-objs", s->archives);
        jw_u64s(&w, "tar-size", s->bytes);
        jw_u64s(&w, "shards", s->indexed);
        jw_u64s(&w, "shard-size", s->indexed_bytes);
        jw_u64s(&w, "archived-objs", s->members);
        jw_u64s(&w, "stale-indexes", s->stale);
        jw_u64s(&w, "invalid-indexes", s->damaged);
        jw_object_end(&w);
        return api_reply_json(r, &b);
}

/* As summary-bck: 202 and the id, until all is counted. */
struct err *api__shard_summary(struct api_req *r)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct shard_msg, "uuid", JSON_F_STR, uuid),
                JSON_FIELD(struct shard_msg, "prefix", JSON_F_STR, prefix),
        };
        struct shard_msg m = { .prefix = STR_NONE };
        struct job_shard_summary sum;
        bool done;
        char id[40];

        TRY(api__parse_bucket(r));
        TRY(api_find_bucket(r, &r->bck, &r->bucket));
        TRY(api_check_access(r, r->bucket, ACCESS_LIST));
        TRY(api_value(r, fields, ARRAY_LEN(fields), "summary-shard", &m));
        if (m.uuid.n == 0) {
                TRY(job_start_shard_summary(r->api->jobs, r->bucket, m.prefix, id));
                api_reply_text(r, 202, str_of(id));
                return NULL;
        }
        TRY(job_shard_summary_get(r->api->jobs, m.uuid, r->arena, &sum, &done));
        if (done)
                return reply_summary(r, &sum);
        api_reply_text(r, 202, m.uuid);
        return NULL;
}

struct err *api__archive_format(struct str name, struct str mime, enum archive_format *ret)
{
        enum archive_format by_name = archive_format_of_name(name),
                            by_mime = archive_format_of_mime(mime);
        if (mime.n > 0 && by_mime == ARCHIVE_NONE)
                return err_new(ERR_INVALID,
                               "unknown archive mime \"" STR_FMT
                               "\" (expecting one of [.tar .tgz .tar.gz .zip .tar.lz4])",
                               STR_ARG(mime));
        if (by_name == ARCHIVE_NONE && by_mime == ARCHIVE_NONE)
                return err_new(ERR_INVALID,
                               "unknown archive extension of \"" STR_FMT
                               "\" (expecting one of [.tar .tgz .tar.gz .zip .tar.lz4])",
                               STR_ARG(name));
        if (by_name != ARCHIVE_NONE && by_mime != ARCHIVE_NONE && by_name != by_mime)
                return err_new(ERR_INVALID, "mime mismatch \"" STR_FMT "\" vs \"" STR_FMT "\"",
                               STR_ARG(mime), STR_ARG(name));
        *ret = by_name != ARCHIVE_NONE ? by_name : by_mime;
        return NULL;
}
