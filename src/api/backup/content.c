/* api/backup/content.c: one version of an object, with all that is recorded of it, out and in.
 *
 * Both ways the body is the record as a line of JSON, and behind it the content as it is stored:
 * what S3 has encrypted stays so. Out: POST with the action "backup-read", at the owner. In: PUT
 * with append_type=restore, which nodes that do not know it refuse. */
#include "api/api.h"
#include "api/backup/backup.h"
#include "api/objects/objects.h"
#include "api/request/body.h"
#include "api/request/reply.h"
#include "api/route.h"
#include "flow/object/chunks.h"
#include "flow/object/versions.h"
#include "flow/site/version.h"

#define LINE_MAX_BYTES ((size_t)256 << 10) /* records have at most 72 KiB, escapes apart */

/* ---- out ---- */

struct reading {
        struct flow_object object;
        struct str line;
        uint64_t at;
};

static struct err *read_next(void *arg, struct buf *out, bool *ret_end)
{
        struct reading *v = arg;
        uint64_t size = v->object.meta.size;
        buf_adds(out, v->line);
        v->line = STR_NONE;
        size_t n = (size_t)MIN((uint64_t)OBJECT_STEP, size - v->at);
        char *p = buf_reserve(out, n + 1);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        if (n > 0)
                TRY(flow_object_read(&v->object, v->at, p, n));
        out->n += n;
        v->at += n;
        *ret_end = v->at == size;
        return buf_err(out);
}

static void read_release(void *arg)
{
        struct reading *v = arg;
        flow_object_close(&v->object);
}

/* The version with this id. */
static struct err *open_version(struct api_req *r, struct str text, struct flow_object *ret)
{
        struct str key;
        uint64_t id = 0;
        if (!str_eq(text, STR("null")) && !version_id_parse(text, &id))
                return err_new(ERR_INVALID, "invalid version \"" STR_FMT "\"", STR_ARG(text));
        return flow_open_version(r->node, r->bucket, r->object, id, r->arena, &key, ret);
}

static struct err *read_stored(struct api_req *r)
{
        static const struct json_field fields[] = { { "version", JSON_F_STR, 0, -1 } };
        struct str version = STR_NONE;
        AUTO_BUF struct buf line = BUF_INIT;
        struct json_w w;
        r->role_target = true;
        TRY(api_value(r, fields, ARRAY_LEN(fields), "backup-read", &version));
        struct reading *v = arena_new(r->arena, struct reading);
        if (v == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(api__reserve_held(r, OBJECT_STEP));
        TRY(version.n > 0 ? open_version(r, version, &v->object)
                          : flow_open(r->node, r->bucket, r->object, FLOW_OPEN(.stored = true), r->arena, &v->object));
        jw_init(&w, &line, false);
        api__backup_record(&w, r->object, &v->object.meta, false);
        buf_addc(&line, '\n');
        struct err *e = buf_err(&line);
        if (e == NULL)
                v->line = str_arena(r->arena, buf_str(&line));
        if (e == NULL && v->line.p == NULL)
                e = err_static(ERR_NO_MEMORY);
        if (e != NULL) {
                flow_object_close(&v->object);
                return e;
        }
        http_resp_status(r->rs, 200);
        http_resp_header(r->rs, "Content-Type", STR("application/octet-stream"));
        http_resp_gen(r->rs, read_next, (int64_t)(v->line.n + v->object.meta.size), read_release,
                      v);
        return NULL;
}

static struct err *check_data(struct api_req *r)
{
        static const struct json_field fields[] = { { "version", JSON_F_STR, 0, -1 } };
        struct str version = STR_NONE;
        struct flow_object o;
        r->role_target = true;
        if (str_eq(r->env.action, STR("check-version-data")))
                TRY(api_value(r, fields, ARRAY_LEN(fields), "check-version-data", &version));
        TRY(version.n > 0 ? open_version(r, version, &o)
                          : flow_open(r->node, r->bucket, r->object, FLOW_OPEN(.stored = true, .cached = true), r->arena, &o));
        struct err *e = flow_object_check(r->node, r->bucket, r->object, &o);
        flow_object_close(&o);
        TRY(e);
        api_reply_empty(r, 200);
        return NULL;
}

/* ---- in ---- */

struct writing {
        struct api_req *r;
        struct buf line;
        bool begun;           /* the line is complete */
        struct flow_put *put; /* null: no data is stored */
        struct obj_meta as;
};

static struct err *begin(struct writing *v)
{
        struct record {
                struct str type, checksum;
                json_t *custom;
        } is = { .custom = NULL };
        static const struct json_field fields[] = {
                JSON_FIELD(struct record, "checksum_type", JSON_F_STR, type),
                JSON_FIELD(struct record, "checksum", JSON_F_STR, checksum),
                JSON_FIELD(struct record, "custom", JSON_F_OBJECT, custom),
        };
        struct api_req *r = v->r;
        struct flow_put_options o = { .size = -1,
                                      .skip_vc = true,
                                      .custom_replace = true,
                                      .has_custom = true,
                                      .in_memory = r->in_memory };
        AUTO_JSON json_t *doc = NULL;
        bool absent;
        TRY(api_param_bool(r, "absent", &absent));
        TRY_WRAP(json_parse(buf_str(&v->line), LINE_MAX_BYTES, &doc), "the object's metadata record");
        TRY(json_decode(doc, fields, ARRAY_LEN(fields), false, "record", &is));
        TRY(api__backup_pairs(r->arena, is.custom, &o.custom));
        if (r->rq->body_length > (int64_t)v->line.n)
                o.size = r->rq->body_length - (int64_t)v->line.n - 1;
        if (is.checksum.n > 0) {
                if (!cksum_type_parse(is.type, &o.verify_type))
                        return err_new(ERR_INVALID, "unknown checksum type \"" STR_FMT "\"",
                                       STR_ARG(is.type));
                o.verify = true;
                o.verify_value = str_arena(r->arena, is.checksum);
        }
        if (absent)
                o.cond.kind = COND_ABSENT;
        TRY(api__backup_check_key(r->node, o.custom));
        v->begun = true;
        if (!json_is_true(json_object_get(doc, "exact")))
                return flow_put_begin(r->node, r->bucket, r->object, &o, &v->put);
        v->as = (struct obj_meta){ .has_id = json_is_true(json_object_get(doc, "id")),
                                   .marker = json_is_true(json_object_get(doc, "marker")),
                                   .mtime_ns = json_integer_value(json_object_get(doc, "time")) };
        const json_t *born = json_object_get(doc, "born");
        if (api__backup_is_foreign(&r->bucket->bck) ||
            (born != NULL && !str_hex64(json_str(born), &v->as.born)))
                return err_new(ERR_INVALID, "an exact restore requires a valid version ID and a "
                                            "bucket of this cluster");
        return flow_version_restore(r->node, r->bucket, r->object, &v->as, &o, &v->put);
}

static struct err *take(void *arg, const void *p, size_t n)
{
        struct writing *v = arg;
        struct str rest = { p, n };
        if (!v->begun) {
                ptrdiff_t end = str_find(rest, '\n');
                buf_add(&v->line, p, end >= 0 ? (size_t)end : n);
                TRY(buf_err(&v->line));
                if (end < 0)
                        return NULL;
                TRY(begin(v));
                v->r->put = v->put;
                rest = str_skip(rest, (size_t)end + 1);
        }
        return rest.n > 0 && v->put != NULL ? flow_put_write(v->put, rest.p, rest.n) : NULL;
}

static struct err *put_end(struct api_req *r, void *arg, struct err *e)
{
        struct writing *v = arg;
        struct obj_meta m;
        bool noop;
        buf_fini(&v->line);
        if (e == NULL && !v->begun)
                e = err_new(ERR_MALFORMED,
                            "expecting the object's metadata record, as a line of JSON, before its data");
        if (e != NULL) {
                flow_put_abort(v->put);
                return e;
        }
        if (v->put == NULL) {
                api_reply_empty(r, 200);
                return NULL;
        }
        TRY(flow_put_commit(v->put, r->arena, &m, &noop));
        api_reply_empty(r, 200);
        api__object_headers(&m, &r->rs->head);
        return NULL;
}

struct err *api__object_restore(struct api_req *r)
{
        struct writing *v = arena_new(r->arena, struct writing);
        if (v == NULL)
                return err_static(ERR_NO_MEMORY);
        *v = (struct writing){ .r = r, .line = { .limit = LINE_MAX_BYTES } };
        return api__body_take(r, take, put_end, v);
}

const struct api_route api_routes_backup_objects[] = {
        { HTTP_POST, "objects", "backup-read", NEED_BUCKET | NEED_OBJECT, 0, read_stored, DOES_ADMINISTER },
        { HTTP_POST, "objects", "check-data", NEED_BUCKET | NEED_OBJECT, ACCESS_HEAD_OBJ, check_data, DOES_READ },
        { HTTP_POST, "objects", "check-version-data", NEED_BUCKET | NEED_OBJECT, 0, check_data, DOES_ADMINISTER },
        { .fn = NULL },
};
