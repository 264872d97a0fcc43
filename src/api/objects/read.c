/* api/objects/read.c: GET and HEAD of an object.
 *
 * GET opens the content through the cache, judges the range, and ends by giving the body source
 * away: bytes in memory, descriptors when all of the range is verified, else a generator that
 * verifies as it reads. HEAD reads the record alone. */
#include <limits.h>

#include "api/api.h"
#include "api/objects/conditions.h"
#include "api/objects/edit.h"
#include "api/objects/content_type.h"
#include "api/objects/objects.h"
#include "api/objects/slices.h"
#include "api/request/bucket_find.h"
#include "api/request/count.h"
#include "api/request/omit.h"
#include "api/request/redirect.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "base/log_limit.h"
#include "flow/crypt/plaintext.h"
#include "flow/read/heat.h"
#include "flow/object/protection.h"
#include "flow/site/sites.h"
#include "jobs/kinds/kinds.h"
#include "meta/hub.h"
#include "meta/validation.h"
#include "os/clock.h"
#include "store/copies.h"

/* ---- GET ---- */

/* By how many ranges a large object is to come from its cloud. */
static struct err *read_how(struct api_req *r, struct flow_fetch_options *ret)
{
        uint64_t workers = 0;
        char text[192];
        const struct {
                const char *name;
                uint64_t *value;
        } headers[] = { { "Ais-Blob-Threshold", &ret->above }, { "Ais-Blob-Chunk", &ret->range }, { "Ais-Blob-Workers", &workers } };
        struct str wanted = http_req_header(r->rq, STR("Ais-Blob-Download"));
        bool by_ranges = false, any = wanted.n > 0;
        *ret = (struct flow_fetch_options){ .partial = http_req_header(r->rq, STR("Range")).n > 0 };
        if (!str_bool(wanted, &by_ranges))
                return err_new(ERR_INVALID, "invalid Ais-Blob-Download: \"" STR_FMT "\"", STR_ARG(wanted));
        for (size_t i = 0; i < ARRAY_LEN(headers); i++) {
                struct str value = http_req_header(r->rq, str_of(headers[i].name));
                any = any || value.n > 0;
                if (headers[i].value == &workers && str_eq(value, STR("-1"))) /* one stream */
                        value = STR("1");
                if (value.n > 0 && !str_size(value, headers[i].value))
                        return err_new(ERR_INVALID, "invalid %s: \"" STR_FMT "\"", headers[i].name, STR_ARG(value));
        }
        if (any && !bck_is_remote(&r->bucket->bck))
                return err_new(ERR_INVALID, "blob-downloader is not supported for local buckets: %s", bck_text(&r->bucket->bck, text));
        ret->workers = (unsigned)MIN(workers, (uint64_t)UINT_MAX);
        ret->above = by_ranges ? 1 : ret->above;
        return flow_fetch_check(ret);
}

/* Judges the Range header: *ret_partial tells whether one applies. */
static struct err *judge_range(struct api_req *r, const struct obj_meta *m, bool *ret_partial, uint64_t *ret_offset,
                               uint64_t *ret_length)
{
        struct str range = http_req_header(r->rq, STR("Range"));
        uint64_t size = m->size;
        *ret_partial = false;
        *ret_offset = 0;
        *ret_length = size;
        if (range.n == 0 || !api__range_applies(r, m))
                return NULL;
        switch (http_range(range, size, ret_offset, ret_length)) {
        case RANGE_NONE:
                return NULL;
        case RANGE_ONE:
                *ret_partial = true;
                return NULL;
        case RANGE_MULTI:
                return err_new(ERR_MULTI_RANGE, "multiple ranges are not supported: \"" STR_FMT "\"", STR_ARG(range));
        case RANGE_UNSATISFIABLE:
                http_resp_headerf(r->rs, "Content-Range", "bytes */%lu", (unsigned long)size);
                return err_new(ERR_RANGE, "range \"" STR_FMT "\" is not satisfiable (size %lu)", STR_ARG(range),
                               (unsigned long)size);
        case RANGE_MALFORMED:
                break;
        }
        return err_new(ERR_MULTI_RANGE,
                       "read range \"" STR_FMT "\" is invalid (expecting bytes=a-b, bytes=a- or bytes=-n)",
                       STR_ARG(range));
}

/* Piece by piece: many may ask at once. */
static struct err *range_checksum(const struct flow_object *o, uint64_t offset, uint64_t length, char hex[static CKSUM_HEX_MAX])
{
        AUTO_FREE char *piece = malloc(OBJECT_STEP);
        struct cksum_ctx *sum = cksum_new(o->meta.cksum_type);
        struct err *e = piece == NULL || sum == NULL ? err_static(ERR_NO_MEMORY) : NULL;
        for (uint64_t end = offset + length; e == NULL && offset < end;) {
                size_t n = (size_t)MIN((uint64_t)OBJECT_STEP, end - offset);
                e = flow_object_read(o, offset, piece, n);
                if (e == NULL)
                        cksum_update(sum, piece, n);
                offset += n;
        }
        if (e == NULL)
                cksum_final(sum, hex);
        cksum_free(sum);
        return e;
}

/* The object's header lines. With checksum.enable_read_range the checksum of a ranged read is that of
 * the range; of a long one that of the object, and of what lies elsewhere none. */
static struct err *add_headers(struct api_req *r, const struct flow_object *o, bool partial,
                               uint64_t offset, uint64_t length)
{
        AUTO_BUF struct buf head = BUF_INIT;
        struct obj_meta shown = o->meta;
        char hex[CKSUM_HEX_MAX];
        bool of_range = partial && r->bucket->props.checksum.enable_read_range &&
                        shown.cksum_type != CKSUM_NONE;
        bool as_stored = o->content != NULL && !bck_is_hub(&r->bucket->bck); /* a hub's file is shown as the hub describes it */
        if (as_stored && (!of_range || length > OBJECT_VERIFY_AT_ONCE)) {
                http_resp_head_raw(r->rs, content_rendered(o->content));
                return NULL;
        }
        if (of_range && (o->content != NULL || flow_object_decrypts(o)) && length <= OBJECT_VERIFY_AT_ONCE) {
                TRY(range_checksum(o, offset, length, hex));
                shown.cksum = str_of(hex);
        } else if (of_range) {
                shown.cksum_type = CKSUM_NONE;
        }
        api__read_headers(&shown, &o->meta, &head);
        http_resp_head_raw(r->rs, buf_str(&head));
        return buf_err(&head);
}

static struct err *get(struct api_req *r, struct flow_object *o)
{
        bool partial;
        uint64_t offset, length, size = o->meta.size;
        TRY(api__check_match(r, &o->meta));
        TRY(judge_range(r, &o->meta, &partial, &offset, &length));
        bool any_holder = !(partial && r->bucket->props.checksum.enable_read_range);
        if (any_holder && api__pass_on(r, &o->meta, length))
                return NULL;
        bool planned = api__reply_plan(r, o, offset, length);
        uint64_t from = offset, sent = length;
        if (!planned) {
                TRY(api__select(r, o, &from, &sent));
                api__object_status(r->rs, partial, offset, length, size);
        }
        TRY(add_headers(r, o, partial, offset, length));
        if (!planned)
                TRY(api__object_respond(r, r->object, o, from, sent));
        api__count_done(r, API_OP_GET, sent);
        api__count_heat(r->api, r->snap, r->rq, r->bucket, r->object, sent, size);
        return NULL;
}

/* Of a bucket that lives in a cloud: what lies here may have changed there. With validate_warm_get, every open checks that. */
static struct err *refresh(struct api_req *r)
{
        bool latest;
        TRY(api_param_bool(r, "latest-ver", &latest));
        return latest && !bucket_validates_reads(&r->bucket->props) ? flow_refresh(r->node, r->bucket, r->object) : NULL;
}

struct err *api__object_get(struct api_req *r)
{
        struct api_archive_query query;
        struct flow_fetch_options how;
        bool from_archive;
        r->role_target = true;
        if (api_param(r, ROUTE_SLICE_KEY).p != NULL)
                return api__slice_get(r);
        TRY(read_how(r, &how));
        TRY(refresh(r));
        if (api__object_is_transformed(r))
                return api__object_get_transformed(r, api_param(r, "etl_name"));
        TRY(api__archive_query(r, &query, &from_archive));
        if (from_archive)
                return api__archive_send(r, &query);
        struct flow_open_options options = { .place = FLOW_AT_HOLDER,
                                             .download = true,
                                             .arriving = &how };
        struct flow_object o;
        TRY(api_param_bool(r, "range-only", &options.range_only));
        /* Only the owner computes the checksums of ranges. */
        bool away = flow_can_spread(r->snap) &&
                    !snapshot_owns(r->snap, snapshot_digest(r->bucket, r->object));
        if (away && how.partial && r->bucket->props.checksum.enable_read_range)
                return err_static(ERR_NOT_OWNER);
        /* The node that has relayed the request can ask the owner itself. */
        if (away)
                options.place = r->relayed ? FLOW_ALONE : FLOW_HOT;
        struct err *e = flow_open(r->node, r->bucket, r->object, &options, r->arena, &o);
        if (e == NULL) {
                if (how.above > 0 && !away)
                        log_err_limited(LOG_INFO, "api", job_show_fetch(r->api->jobs, r->bucket, r->object, &o), "a blob download is not shown as a job");
                e = get(r, &o);
                flow_object_close(&o);
        }
        return e != NULL && away
                       ? err_recode(e, ERR_NOT_OWNER, "only the owner can serve this object")
                       : e;
}

/* Whether the request asks for nothing but the data, of which only the owner computes the checksums of ranges. */
static bool is_plain(const struct api_req *r)
{
        const struct http_head *h = r->rq->head;
        for (unsigned i = 0; i < r->nparams; i++) {
                struct str key = r->params[i].key;
                if (str_starts(key, STR("arch")) || str_starts(key, STR("etl_")) || str_eq(key, STR("latest-ver")))
                        return false;
        }
        for (unsigned i = 0; i < h->nheaders; i++)
                if (str_starts_nocase(h->headers[i].name, STR("Ais-Blob-")))
                        return false;
        return !r->bucket->props.checksum.enable_read_range || http_req_header(r->rq, STR("Range")).n == 0;
}

struct err *api__object_get_nearby(struct api_req *r)
{
        struct flow_object o;
        AUTO_ERR struct err *e = is_plain(r)
                                         ? flow_open(r->node, r->bucket, r->object,
                                                     FLOW_OPEN(.place = FLOW_NEARBY), r->arena, &o)
                                         : err_static(ERR_NOT_OWNER);
        if (e == NULL) {
                e = get(r, &o);
                flow_object_close(&o);
        }
        return e == NULL ? NULL : err_static(ERR_NOT_OWNER);
}

/* ---- HEAD ---- */

static const char *location_text(struct api_req *r, const struct obj_meta *m)
{
        const char *path = store_mountpath_path(r->node->store, m->mountpath),
                   *disk = store_mountpath_disk(r->node->store, m->mountpath);
        return str_printf(r->arena, "t[%s]:mp[%s%s%s]", r->snap->target ? r->snap->target->id : "", path,
                          disk[0] ? ", " : "", disk).p;
}

/* Where the copies lie. */
static const char *mirror_paths(struct api_req *r, const struct obj_meta *m, const char *separator)
{
        const char *text = "";
        unsigned disks[STORE_COPY_DISKS_MAX];
        unsigned n = store_copy_disks(r->node->store, &(struct obj_key){ r->bucket->bid, r->object }, m, disks);
        for (unsigned i = 0; i < n && text != NULL; i++)
                text = str_printf(r->arena, "%s%s%s", text, i > 0 ? separator : "", store_mountpath_path(r->node->store, disks[i])).p;
        struct flow_protection p = flow_protection(r->snap, r->bucket, r->object, m);
        const struct cluster_node *owner = snapshot_owner_of(r->snap, snapshot_digest(r->bucket, r->object));
        for (unsigned i = 0; i < p.nothers && text != NULL; i++) {
                bool is_self = strcmp(p.others[i], r->snap->target->id) == 0; /* another holder answers for the owner */
                const char *id = is_self ? owner->id : p.others[i];
                text = str_printf(r->arena, "%s%st[%s]", text, separator, id).p;
                for (unsigned k = 2;
                     r->bucket->props.mirror.enabled && k <= m->copies && text != NULL; k++)
                        text = str_printf(r->arena, "%s%st[%s]#%u", text, separator, id, k).p;
        }
        return text;
}

/* How it is erasure-coded, if it is. */
static void head_coding(struct api_req *r, const struct obj_meta *m)
{
        const struct bucket_props *p = &r->bucket->props;
        struct flow_protection own = flow_protection(r->snap, r->bucket, r->object, m);
        if ((!p->ec.enabled && own.data == 0) || m->copies == 0 || bucket_awaits_conversion(r->bucket))
                return;
        bool copied = p->data_slices > 0 || own.data > 0 ? m->layout == 0 : p->ec.objsize_limit < 0 || m->size <= (uint64_t)p->ec.objsize_limit;
        http_resp_headerf(r->rs, "Ais-Ec-Generation", "%lu", (unsigned long)m->born);
        http_resp_headerf(r->rs, "Ais-Ec-Data", "%ld", own.data > 0 ? (long)own.data : (long)p->ec.data_slices);
        http_resp_headerf(r->rs, "Ais-Ec-Parity", "%ld", own.data > 0 ? (long)own.parity : (long)p->redundancy - 1);
        http_resp_headerf(r->rs, "Ais-Ec-Replicated", "%s", copied ? "true" : "false");
}

static void head_v1(struct api_req *r, const struct obj_meta *m)
{
        http_resp_header(r->rs, "Ais-Name", r->object);
        http_resp_header(r->rs, "Ais-Bucket-Name", str_of(r->bck.name));
        http_resp_header(r->rs, "Ais-Bucket-Provider", str_of(provider_name(r->bck.provider)));
        if (r->bck.ns_uuid[0] != '\0' || r->bck.ns_name[0] != '\0') {
                http_resp_header(r->rs, "Ais-Bucket-Namespace-Uuid", str_of(r->bck.ns_uuid));
                http_resp_header(r->rs, "Ais-Bucket-Namespace-Name", str_of(r->bck.ns_name));
        }
        http_resp_head_raw(r->rs, m->copies > 0 ? STR("Ais-Present: true\r\n") : STR("Ais-Present: false\r\n"));
        if (m->copies > 0) {
                http_resp_headerf(r->rs, "Ais-Location", "%s", location_text(r, m));
                http_resp_headerf(r->rs, "Ais-Mirror-Copies", "%u", flow_protection(r->snap, r->bucket, r->object, m).copies);
                http_resp_headerf(r->rs, "Ais-Mirror-Paths", "[%s]", mirror_paths(r, m, " "));
        }
        head_coding(r, m);
        api__object_headers(m, &r->rs->head);
}

/* Properties that a HEAD v2 may name. */
enum {
        P_NAME = 1,
        P_SIZE = 2,
        P_CHECKSUM = 4,
        P_ATIME = 8,
        P_VERSION = 16,
        P_CUSTOM = 32,
        P_LOCATION = 64,
        P_COPIES = 128,
        P_EC = 256,
        P_CHUNKED = 512,
        P_LAST_MODIFIED = 1024,
        P_ETAG = 2048
};

static struct err *parse_props(struct str csv, unsigned *ret)
{
        static const struct {
                const char *name;
                unsigned bit;
        } names[] = {
                { "name", P_NAME },
                { "size", P_SIZE },
                { "checksum", P_CHECKSUM },
                { "atime", P_ATIME },
                { "version", P_VERSION },
                { "custom", P_CUSTOM },
                { "location", P_LOCATION },
                { "copies", P_COPIES },
                { "ec", P_EC },
                { "chunked", P_CHUNKED },
                { "last-modified", P_LAST_MODIFIED },
                { "etag", P_ETAG },
        };
        unsigned bits = 0;
        while (csv.n > 0) {
                struct str item = str_trim(str_cut(&csv, ','));
                size_t i = 0;
                while (i < ARRAY_LEN(names) && !str_eq(item, str_of(names[i].name)))
                        i++;
                if (i == ARRAY_LEN(names))
                        return err_new(ERR_INVALID, "invalid property \"" STR_FMT "\"", STR_ARG(item));
                bits |= names[i].bit;
        }
        *ret = bits;
        return NULL;
}

static void head_v2(struct api_req *r, const struct obj_meta *m, unsigned props)
{
        struct obj_meta some = { .atime_ns = m->atime_ns };
        http_resp_head_raw(r->rs, m->copies > 0 ? STR("Ais-Present: true\r\n") : STR("Ais-Present: false\r\n"));
        if (m->copies == 0)
                props &= ~(unsigned)(P_LOCATION | P_COPIES);
        if (props & P_CHECKSUM) {
                some.cksum_type = m->cksum_type;
                some.cksum = m->cksum;
        }
        if (props & P_VERSION)
                some.version = m->version;
        if (props & P_CUSTOM)
                some.custom = m->custom;
        struct str of_cloud = m->version == 0 && props & P_VERSION ? store_custom_get(m->custom, STR("version")) : STR_NONE;
        if (of_cloud.n > 0 && some.custom.n == 0) /* else it is among the pairs */
                http_resp_header(r->rs, "Ais-Version", of_cloud);
        AUTO_BUF struct buf lines = BUF_INIT;
        api__object_headers(&some, &lines);
        struct str rest = buf_str(&lines);
        if (!(props & P_ATIME)) /* always the first line */
                str_cut(&rest, '\n');
        http_resp_head_raw(r->rs, rest);
        if (props & P_LOCATION)
                http_resp_headerf(r->rs, "Ais-Location", "%s", location_text(r, m));
        if (props & P_COPIES) {
                http_resp_headerf(r->rs, "Ais-Mirror-Copies", "%u", flow_protection(r->snap, r->bucket, r->object, m).copies);
                http_resp_headerf(r->rs, "Ais-Mirror-Paths", "%s", mirror_paths(r, m, ","));
        }
        if (props & P_EC)
                head_coding(r, m);
        if ((props & P_CHUNKED) && m->chunks > 0) {
                http_resp_headerf(r->rs, "Ais-Chunks-Count", "%u", m->chunks);
                http_resp_headerf(r->rs, "Ais-Chunks-Max-Chunk-Size", "%lu", (unsigned long)m->max_chunk_size);
        }
        char text[32];
        if (props & P_LAST_MODIFIED)
                http_resp_header(r->rs, "Last-Modified", str_of(clock_http_date(m->mtime_ns, text)));
        if (props & P_ETAG)
                http_resp_header(r->rs, "Etag", api__object_etag(r, m));
}

/* Wire: who asks for the latest is told by the status that what lies here is not. */
static struct err *check_latest(struct api_req *r, bool *ret_done)
{
        enum flow_there there = FLOW_THERE_SAME;
        bool latest;
        TRY(api_param_bool(r, "latest-ver", &latest));
        struct err *e = latest && r->bucket->bid != 0 ? flow_compare(r->node, r->bucket, r->object, &there) : NULL;
        if (err_code(e) != ERR_NOT_FOUND)
                TRY(e);
        err_free(e); /* nothing lies here: the cloud is asked in any case */
        *ret_done = there != FLOW_THERE_SAME;
        if (*ret_done)
                api_reply_empty(r, there == FLOW_THERE_GONE ? 410 : 409);
        return NULL;
}

struct err *api__object_head(struct api_req *r)
{
        r->role_target = true;
        uint64_t presence = 0;
        struct str p = api_param(r, "presence"), props = api_param(r, "props");
        char text[192];
        unsigned bits = 0;
        if (p.n > 0 && (!str_u64(p, &presence) || presence > 5))
                return err_new(ERR_INVALID, "invalid presence \"" STR_FMT "\" (expecting 0 to 5)", STR_ARG(p));
        TRY(parse_props(props, &bits));
        if (api__object_is_transformed(r)) /* its length is known only after the work */
                return api__object_get_transformed(r, api_param(r, "etl_name"));
        bool outdated;
        TRY(check_latest(r, &outdated));
        if (outdated)
                return NULL;
        struct obj_meta m;
        TRY((api__asks_presence(r) ? flow_head_present : flow_head_at_holder)(r->node, r->bucket, r->object, r->arena, &m));
        TRY(api__check_match(r, &m));
        m = flow_plain_meta(&m);
        if (presence == 5 && m.copies > 0)
                return err_new(ERR_INVALID, "%s/" STR_FMT " is in the cluster", bck_text(&r->bck, text), STR_ARG(r->object));
        http_resp_status(r->rs, 200);
        api__count_done(r, API_OP_HEAD, 0);
        if (presence == 1 || presence == 3)
                return NULL; /* wire: exists, nothing else is told */
        if (props.n > 0)
                head_v2(r, &m, bits);
        else
                head_v1(r, &m);
        struct str type = api__stored_type(m.custom);
        if (type.n > 0)
                api__type_headers(type, &r->rs->head);
        const char *replication = flow_site_status(r->node, r->snap, r->bucket->bid, r->object, &m);
        if (replication != NULL)
                http_resp_header(r->rs, "Orlop-Replication-Status", str_of(replication));
        http_resp_head_length(r->rs, (int64_t)m.size);
        return NULL;
}
