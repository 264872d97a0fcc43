/* api/buckets/jobs.c: jobs that clients start on a bucket: copies, renames, deletion of many
 * objects, rechunk. Each answers with the job's id as text. */
#include "api/buckets/jobs.h"

#include "api/buckets/buckets.h"
#include "api/buckets/job_access.h"
#include "api/buckets/job_rights.h"
#include "api/buckets/new_name.h"
#include "api/buckets/quota.h"
#include "api/request/access.h"
#include "api/request/ask.h"
#include "api/request/author.h"
#include "api/request/bucket_find.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "base/pattern.h"
#include "flow/object/chunks.h"
#include "meta/evictable.h"
#include "meta/hub.h"

#define PATTERNS_MAX ((size_t)64 << 10) /* bytes; they are stored in the cluster metadata */

/* Takes s, also on error. */
static struct err *one_level(struct job_names *s, struct job_names **ret)
{
        struct err *e = job_names_one_level(&s);

        if (e)
                job_names_free(s);
        else
                *ret = s;
        return e;
}

struct err *api__selection(struct api_req *r, const struct selection_msg *m, struct job_names **ret)
{
        size_t n = json_array_size(m->names);
        struct str *names = arena_alloc(r->arena, (n + 1) * sizeof(*names));
        struct job_names *s;

        if (!names)
                return err_static(ERR_NO_MEMORY);
        for (size_t i = 0; i < n; i++) {
                const json_t *item = json_array_get(m->names, i);

                if (!json_is_string(item))
                        return err_new(ERR_MALFORMED, "objnames: expecting a list of strings");
                names[i] = json_str(item);
        }
        if (n == 0 && hub_template_is_prefix(&r->bck, m->template_text)) {
                struct str prefix = m->template_text;

                TRY(object_prefix_check(&prefix));
                TRY(job_names_prefix(prefix, &s));
        } else {
                TRY(job_names_new(names, n, m->template_text, &s));
        }
        if (m->non_recursive)
                return one_level(s, ret);
        *ret = s;
        return NULL;
}

struct err *api__reply_id(struct api_req *r, const char *id)
{
        job_rights_record(r, id);
        api_reply_text(r, 200, str_of(id));
        return NULL;
}

/* ---- copies ---- */

struct copy_msg {
        struct selection_msg sel;
        json_t *ext, *to, *pipeline, *members, *include, *exclude;
        struct str prepend, prefix, id, transaction, args, dot;
        bool dry_run, force, latest, synchronize, incremental, samples, allow_missing_end, relative, deletes, compares;
        int64_t timeout_ns;
};
#define COPY_FIELDS                                                                                \
        JSON_FIELD(struct copy_msg, "ext", JSON_F_OBJECT, ext),                                    \
                JSON_FIELD(struct copy_msg, "prepend", JSON_F_STR, prepend),                       \
                JSON_FIELD(struct copy_msg, "prefix", JSON_F_STR, prefix),                         \
                JSON_FIELD(struct copy_msg, "dry_run", JSON_F_BOOL, dry_run),                      \
                JSON_FIELD(struct copy_msg, "force", JSON_F_BOOL, force),                          \
                JSON_FIELD(struct copy_msg, "latest-ver", JSON_F_BOOL, latest),                    \
                JSON_FIELD(struct copy_msg, "synchronize", JSON_F_BOOL, synchronize),              \
                JSON_FIELD(struct copy_msg, "id", JSON_F_STR, id),                                 \
                JSON_FIELD(struct copy_msg, "pipeline", JSON_F_ARRAY, pipeline),                   \
                JSON_FIELD(struct copy_msg, "args", JSON_F_STR, args),                             \
                JSON_FIELD(struct copy_msg, "members", JSON_F_ARRAY, members),                     \
                JSON_FIELD(struct copy_msg, "samples", JSON_F_BOOL, samples),                      \
                JSON_FIELD(struct copy_msg, "allow_missing_end", JSON_F_BOOL, allow_missing_end),  \
                JSON_FIELD(struct copy_msg, "dot", JSON_F_STR, dot),                               \
                JSON_FIELD(struct copy_msg, "incremental", JSON_F_BOOL, incremental),              \
                JSON_FIELD(struct copy_msg, "relative", JSON_F_BOOL, relative),                    \
                JSON_FIELD(struct copy_msg, "delete", JSON_F_BOOL, deletes),                       \
                JSON_FIELD(struct copy_msg, "compare", JSON_F_BOOL, compares),                     \
                JSON_FIELD(struct copy_msg, "include", JSON_F_ARRAY, include),                     \
                JSON_FIELD(struct copy_msg, "exclude", JSON_F_ARRAY, exclude),                     \
                JSON_FIELD(struct copy_msg, "request_timeout", JSON_F_DURATION, timeout_ns)
#define LIMIT_FIELDS                                                                                                   \
        JSON_FIELD(struct copy_msg, "num-workers", JSON_F_INT, sel.limits.workers),                                    \
                JSON_FIELD(struct copy_msg, "coer", JSON_F_BOOL, sel.limits.continue_on_error),                        \
                JSON_FIELD(struct copy_msg, "non-recurs", JSON_F_BOOL, sel.non_recursive)

static struct err *join_members(struct api_req *r, const json_t *list, struct str *ret)
{
        AUTO_BUF struct buf b = BUF_INIT;

        for (size_t i = 0; i < json_array_size(list); i++) {
                struct str one = json_str(json_array_get(list, i));

                one = str_skip(one, str_starts(one, STR(".")));
                if (one.n == 0 || str_find(one, ',') >= 0)
                        return err_new(ERR_INVALID, "members: expecting a list of extensions, such as [\"jpg\"]");
                buf_printf(&b, "%s" STR_FMT, i > 0 ? "," : "", STR_ARG(one));
        }
        TRY(buf_err(&b));
        *ret = str_arena(r->arena, buf_str(&b));
        return ret->n == b.n ? NULL : err_static(ERR_NO_MEMORY);
}

/* The options that AIStore does not have. */
static struct err *transform_options(struct api_req *r, const struct copy_msg *m, struct job_transform_options *ret)
{
        const char *slash = m->relative && m->prefix.n > 0 ? memrchr(m->prefix.p, '/', m->prefix.n) : NULL;

        if ((m->allow_missing_end || m->dot.n > 0) && json_array_size(m->members) == 0 &&
            !m->samples)
                return err_new(ERR_INVALID, "%s requires members or samples",
                               m->dot.n > 0 ? "dot" : "allow_missing_end");
        if (m->args.n == 0 && json_array_size(m->members) == 0 && !m->samples && !m->incremental && !m->relative)
                return NULL;
        if (m->id.n == 0)
                return err_new(ERR_INVALID, "args, members, samples, incremental and relative require an ETL");
        if (m->relative && !str_ends(r->env.action, STR("-bck")))
                return err_new(ERR_INVALID, "relative requires etl-bck, which has a prefix");
        *ret = (struct job_transform_options){ .args = m->args,
                                               .samples = m->samples,
                                               .incremental = m->incremental,
                                               .allow_missing_end = m->allow_missing_end,
                                               .dot = m->dot,
                                               .strip = slash ? slash - m->prefix.p + 1 : 0 };
        return join_members(r, m->members, &ret->members);
}

static struct err *check_patterns(const char *option, const json_t *patterns)
{
        size_t bytes = 0;

        for (size_t i = 0; i < json_array_size(patterns); i++) {
                struct str one = json_str(json_array_get(patterns, i));

                if (one.n == 0 || pattern_is_unclosed(one))
                        return err_new(ERR_INVALID,
                                       "%s: expecting a list of patterns, such as [\"*.jpg\"]",
                                       option);
                bytes += one.n;
        }
        return bytes <= PATTERNS_MAX
                       ? NULL
                       : err_new(ERR_INVALID, "%s: the patterns of a job can have at most 64 KiB",
                                 option);
}

/* The options by which a destination follows its source. */
static struct err *sync_options(const struct copy_msg *m, struct job_transform_options *o)
{
        bool any = m->deletes || m->compares ||
                   json_array_size(m->include) + json_array_size(m->exclude) > 0;

        if (any && (!m->relative || m->synchronize))
                return err_new(ERR_INVALID, "delete, compare, include and exclude require "
                                            "relative, and cannot be combined with synchronize");
        if (m->compares && !m->dry_run)
                return err_new(ERR_INVALID, "compare requires dry_run");
        TRY(check_patterns("include", m->include));
        TRY(check_patterns("exclude", m->exclude));
        o->finds_stale = m->relative && !m->synchronize;
        o->deletes_stale = m->deletes;
        o->compares = m->compares || (m->dry_run && m->deletes);
        o->include = m->include;
        o->exclude = m->exclude;
        return NULL;
}

/* Whether the results of an ETL can go to the bucket of its sources, because none of them would be a source. */
static bool has_separate_results(const struct copy_msg *m)
{
        return m->id.n > 0 && m->relative && !str_starts(m->prepend, m->prefix) && !str_starts(m->prefix, m->prepend);
}

static struct err *copy_options(struct api_req *r, const struct copy_msg *m, struct job_copy_options *ret)
{
        struct job_extension *ext = arena_alloc(r->arena, (json_object_size(m->ext) + 1) * sizeof(*ext));
        unsigned n = 0;
        const char *key;
        json_t *value;

        if (!ext)
                return err_static(ERR_NO_MEMORY);
        json_object_foreach(m->ext, key, value) {
                if (!json_is_string(value))
                        return err_new(ERR_MALFORMED, "ext: expecting a map of strings");
                ext[n++] = (struct job_extension){ str_of(key), json_str(value) };
        }
        *ret = (struct job_copy_options){ .prepend = m->prepend,
                                          .extensions = ext,
                                          .nextensions = n,
                                          .dry_run = m->dry_run,
                                          .synchronize = m->synchronize,
                                          .latest = m->latest || m->synchronize ||
                                                    bucket_is_cache(r->bucket),
                                          .limits = m->sel.limits,
                                          .key = http_req_header(r->rq, STR("Idempotency-Key")) };
        if (str_starts(r->env.action, STR("etl-")) && m->id.n == 0)
                return err_new(ERR_INVALID, STR_FMT ": \"id\" names no ETL", STR_ARG(r->env.action));
        TRY(transform_options(r, m, &ret->transform));
        TRY(sync_options(m, &ret->transform));
        return m->id.n ? api__etl_names(r, m->id, m->pipeline, &ret->etl) : NULL;
}

struct err *api__destination(struct api_req *r, const struct bck *to,
                             const struct snapshot **ret_snap, const struct bucket **ret)
{
        struct bucket_props props;
        const struct bucket *known;

        TRY(api__cloud_adopt_if_new(r, to));
        known = snapshot_bucket(r->snap, to);
        if (bck_is_remote(to) || (known && known->props.backend_bck.name[0] != '\0')) {
                TRY(api_find_bucket(r, to, ret));
                *ret_snap = snapshot_ref(r->snap);
                return NULL;
        }
        for (;;) {
                const struct snapshot *snap = cluster_pin(r->node->cluster);
                const struct bucket *b = snapshot_bucket(snap, to);
                struct err *e;

                if (b) {
                        *ret_snap = snap;
                        *ret = b;
                        return NULL;
                }
                cluster_unpin(snap);
                TRY(api_permit(r, to, ACCESS_CREATE));
                if (r->bucket && !bck_is_remote(&r->bucket->bck)) /* a cache has one copy, and may be evicted */
                        props = r->bucket->props;
                else
                        TRY(api__bucket_new(r, NULL, &props));
                if (!(props.access & ACCESS_PUT)) /* the copy of a read-only bucket could not be filled */
                        props.access = ACCESS_ALL;
                e = api__quota_create_bucket(r, to, &props, true, r->bucket ? snapshot_encryption(r->snap, r->bucket->bid) : NULL);
                if (e && err_code(e) != ERR_BUCKET_EXISTS)
                        return e;
                if (!e) {
                        api__log_done(r, to, "created");
                        api__buckets_spread(r);
                }
                err_free(e); /* somebody else made it: look again */
        }
}

/* A dry run that looks at its destination is checked like the job itself. Users who may only read can still try an ETL. */
static bool can_compare(struct api_req *r, const struct copy_msg *m, const struct bck *to,
                        const struct job_copy_options *o)
{
        return o->transform.compares && snapshot_bucket(r->snap, to) &&
               (m->deletes || (api_may_prefix(r, to, m->prepend, ACCESS_PUT) &&
                               (!bck_eq(to, &r->bck) || has_separate_results(m))));
}

static struct err *start_copy(struct api_req *r, bool list, const struct copy_msg *m, const struct bck *to_bck,
                              struct job_names *sel)
{
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        struct job_copy_options o = { .dry_run = false };
        const struct bucket *to = r->bucket;
        struct bucket imagined;
        char id[40];
        struct err *e = copy_options(r, m, &o);

        if (!e && !snapshot_bucket(r->snap, to_bck))
                e = job_check_copy(r->api->jobs, list, &r->bucket->bck, to_bck, &o);
        if (!e && m->dry_run &&
            !can_compare(r, m, to_bck, &o)) { /* counts only: the destination need not exist */
                imagined = *r->bucket;
                imagined.bck = *to_bck;
                imagined.bid = o.transform.compares ? 0 : imagined.bid;
                to = &imagined;
        } else if (!e) {
                e = job_access_copies(r, to_bck, &o);
                if (!e)
                        e = api__destination(r, to_bck, &snap, &to);
                if (!e && !list && to->bid == r->bucket->bid && !has_separate_results(m))
                        e = err_new(ERR_INVALID, "cannot copy-bck onto itself: \"%s\" has the same backend bucket", to_bck->name);
                if (!e)
                        e = api__bucket_allows(
                                r, to,
                                ACCESS_PUT |
                                        (m->synchronize || m->deletes ? ACCESS_DELETE_OBJ : 0));
                o.transform.may_delete = !e && o.etl.n > 0 && (to->props.access & ACCESS_DELETE_OBJ) &&
                                         api_may_prefix(r, to_bck, m->prepend, ACCESS_DELETE_OBJ);
        }
        if (e) {
                job_names_free(sel);
                return e;
        }
        TRY(job_start_copy(r->api->jobs, list, r->bucket, to, sel, &o, id));
        return api__reply_id(r, id);
}

static struct err *target_of(struct api_req *r, struct bck *ret)
{
        if (api_param(r, "bck_to").n == 0)
                return err_new(ERR_INVALID, "missing \"bck_to\" query parameter");
        return api_param_bck_to(r, ret);
}

/* Wire: a bucket of a cloud that is copied onto itself has what is there by now; with presence=2 of what lay here. */
static struct err *renew(struct api_req *r, struct copy_msg *m)
{
        struct job_names *sel = NULL;
        char id[40];

        TRY(object_prefix_check(&m->prefix));
        if (m->prefix.n)
                TRY(job_names_prefix(m->prefix, &sel));
        TRY(job_start_renew(r->api->jobs, r->bucket, sel, &m->sel.limits, str_eq(api_param(r, "presence"), STR("2")), id));
        return api__reply_id(r, id);
}

struct err *api__bucket_copy(struct api_req *r)
{
        static const struct json_field fields[] = { COPY_FIELDS, LIMIT_FIELDS };
        struct copy_msg m = { .prefix = STR_NONE };
        struct job_names *sel = NULL;
        struct bck to;
        char text[192];

        TRY(target_of(r, &to));
        TRY(api_value(r, fields, ARRAY_LEN(fields), "copy-bck", &m));
        if (bck_eq(&to, &r->bck) && bck_is_remote(&to) && (m.latest || m.synchronize) && !m.dry_run && m.id.n == 0)
                return renew(r, &m);
        if (bck_eq(&to, &r->bck) && (!m.dry_run || m.deletes) && m.relative &&
            !has_separate_results(&m))
                return err_new(ERR_INVALID, "the sources and the results in \"%s\" overlap: give two separate prefixes", bck_text(&to, text));
        if (bck_eq(&to, &r->bck) && !m.dry_run && !m.relative)
                return err_new(ERR_INVALID, "cannot copy-bck bucket \"%s\" onto itself", bck_text(&to, text));
        if (m.synchronize && m.prepend.n)
                return err_new(ERR_INVALID,
                               "prepend option (\"" STR_FMT
                               "\") is incompatible with the request to synchronize buckets",
                               STR_ARG(m.prepend));
        TRY(object_prefix_check(&m.prefix));
        if (m.prefix.n)
                TRY(job_names_prefix(m.prefix, &sel));
        if (m.sel.non_recursive)
                TRY(one_level(sel, &sel));
        return start_copy(r, false, &m, &to, sel);
}

struct err *api__bucket_copy_list(struct api_req *r)
{
        static const struct json_field fields[] = {
                COPY_FIELDS,
                SELECTION_FIELDS(struct copy_msg, sel),
                JSON_FIELD(struct copy_msg, "tobck", JSON_F_OBJECT, to),
                JSON_FIELD(struct copy_msg, "TxnUUID", JSON_F_STR, transaction),
        };
        struct copy_msg m = { .prefix = STR_NONE };
        struct job_names *sel;
        struct bck to;

        TRY(api_value(r, fields, ARRAY_LEN(fields), "copy-listrange", &m));
        TRY(bck_from_json(m.to, &to));
        api__resolve_alias(r, &to);
        if (to.name[0] == '\0')
                return err_new(ERR_INVALID, "bucket name is missing");
        TRY(api__selection(r, &m.sel, &sel));
        return start_copy(r, true, &m, &to, sel);
}

/* ---- rename, delete ---- */

struct err *api__bucket_move(struct api_req *r)
{
        char id[40], text[192];
        struct bck to;

        TRY(target_of(r, &to));
        if (bck_eq(&to, &r->bck))
                return err_new(ERR_INVALID, "cannot move-bck bucket \"%s\" onto itself", bck_text(&to, text));
        if (to.provider != r->bck.provider || bck_is_remote(&to))
                return err_new(ERR_INVALID, "cannot move-bck: expecting a destination bucket of provider %s",
                               provider_name(r->bck.provider));
        TRY(new_name_check(r, r->bucket->bid, &r->bck, &to));
        TRY(job_start_move(r->api->jobs, &r->bck, &to, id));
        api__buckets_spread(r);
        return api__reply_id(r, id);
}

struct err *api__bucket_delete_list(struct api_req *r)
{
        static const struct json_field fields[] = { SELECTION_FIELDS(struct selection_msg_box, sel) };
        struct selection_msg_box m = { .sel = { .template_text = STR_NONE } };
        struct job_names *sel;
        char id[40];

        TRY(api_value(r, fields, ARRAY_LEN(fields), "delete-listrange", &m));
        /* The wire takes an empty selection for "everything"; a message that says nothing must not
         * empty a bucket. */
        if (json_array_size(m.sel.names) == 0 && m.sel.template_text.n == 0)
                return err_new(ERR_INVALID,
                               "delete-listrange: expecting objnames or a template (\"*\" for all objects)");
        TRY(api__selection(r, &m.sel, &sel));
        TRY(job_start_delete(r->api->jobs, r->bucket, sel, &m.sel.limits, id));
        return api__reply_id(r, id);
}

/* ---- rechunk ---- */

struct rechunk_msg {
        int64_t objsize_limit, chunk_size;
        struct str prefix;
        bool sync_remote;
        bool continues; /* the job always reports an object that it cannot convert, and continues */
};

struct err *api__bucket_rechunk(struct api_req *r)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct rechunk_msg, "objsize-limit", JSON_F_INT, objsize_limit),
                JSON_FIELD(struct rechunk_msg, "chunk-size", JSON_F_INT, chunk_size),
                JSON_FIELD(struct rechunk_msg, "prefix", JSON_F_STR, prefix),
                JSON_FIELD(struct rechunk_msg, "sync-remote", JSON_F_BOOL, sync_remote),
                JSON_FIELD(struct rechunk_msg, "coer", JSON_F_BOOL, continues),
        };
        struct rechunk_msg m = { .prefix = STR_NONE };
        char id[40];

        TRY(api_value(r, fields, ARRAY_LEN(fields), "rechunk", &m));
        if (!json_get_nocase(r->env.value, "objsize-limit") && !json_get_nocase(r->env.value, "chunk-size")) { /* AIStore 5.2 */
                m.objsize_limit = (int64_t)flow_chunk_limit(&r->bucket->props);
                m.chunk_size = (int64_t)r->bucket->props.chunks.chunk_size;
        }
        if (m.objsize_limit < 0 || m.chunk_size < 0)
                return err_new(ERR_INVALID, "rechunk: objsize-limit and chunk-size must not be negative");
        if (m.sync_remote && bck_is_remote(&r->bck))
                return err_new(ERR_NOT_IMPLEMENTED, "rechunk: sync-remote is not supported; the job changes only the cached copies");
        TRY(object_prefix_check(&m.prefix));
        TRY(job_start_rechunk(r->api->jobs, r->bucket, m.prefix, (uint64_t)m.objsize_limit, (uint64_t)m.chunk_size,
                              id));
        return api__reply_id(r, id);
}
