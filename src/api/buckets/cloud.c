/* api/buckets/cloud.c: what can be asked about buckets that live in a cloud: evict, prefetch,
 * blob-download. How they become known is in request/bucket_find.c. */
#define LOG_FOLDER "api"
#include <limits.h>

#include "api/buckets/inventory.h"
#include "api/buckets/jobs.h"
#include "api/request/ask.h"
#include "api/request/bucket_find.h"
#include "api/request/rate.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "base/log.h"
#include "flow/cloud/pieces.h"
#include "meta/hub.h"

/* With its metadata kept it is another bucket of the same name and properties, so that what lies
 * here of the one before goes at once, and for good. */
static struct err *check_unpinned(struct api_req *r)
{
        struct str pins = str_of(config_str_at(r->snap->config, CONFIG_O_HUB_PINS));
        struct hub_name pin;
        if (!bck_is_hub(&r->bck) || !hub_next_pin(r->arena, &pins, &r->bck, &pin))
                return NULL;
        return err_new(ERR_ACCESS, "hf://%s has the pinned revision " STR_FMT "@" STR_FMT "; remove it from hub.pins first, or evict by a prefix",
                       r->bck.name, STR_ARG(pin.repo), STR_ARG(pin.revision));
}

static struct err *forget(struct api_req *r)
{
        struct bucket_props props = r->bucket->props;
        uint64_t bid;
        bool keep, pieces = flow_keeps_pieces(r->bucket);
        char id[40];
        TRY(api__check_remote(r, "evict-remote-bck"));
        TRY(check_unpinned(r));
        TRY(api_param_bool(r, "keep_bck_md", &keep));
        if (!keep)
                TRY(api__inventory_drop(r, STR("")));
        TRY(cluster_bucket_destroy(r->node->cluster, &r->bck, NULL));
        if (keep)
                TRY(cluster_bucket_create(r->node->cluster, &r->bck, &props, &bid));
        api__buckets_spread(r);
        log_err(LOG_INFO, LOG_FOLDER, job_note_bucket_evicted(r->api->jobs, &r->bck, id), "the eviction of %s is not shown as a job", r->bck.name);
        if (pieces) /* they are not stored under the bucket's id */
                log_err(LOG_WARN, LOG_FOLDER, job_start_cleanup(r->api->jobs, id), "cached pieces of %s stay until the next cleanup", r->bck.name);
        api_reply_empty(r, 200);
        return NULL;
}

/* As in AIStore, a bucket that is not present needs no eviction, and its cloud is not asked. */
struct err *api__cloud_forget(struct api_req *r)
{
        if (snapshot_bucket(r->snap, &r->bck) == NULL && api__cloud_reaches(r, &r->bck)) {
                api_reply_empty(r, 200);
                return NULL;
        }
        TRY(api__find_bucket(r));
        TRY(api__limit_check(r));
        return forget(r);
}

struct err *api__cloud_evict(struct api_req *r)
{
        static const struct json_field fields[] = { SELECTION_FIELDS(struct selection_msg_box, sel) };
        struct selection_msg_box m = { .sel = { .template_text = STR_NONE } };
        struct job_names *sel;
        char id[40];
        TRY(api__check_remote(r, "evict-remote-bck")); /* wire: so named for the list form too */
        TRY(api_value(r, fields, ARRAY_LEN(fields), "evict-listrange", &m));
        TRY(api__selection(r, &m.sel, &sel));
        TRY(job_start_evict(r->api->jobs, r->bucket, sel, &m.sel.limits, id));
        return api__reply_id(r, id);
}

#define THRESHOLD_MIN ((int64_t)1 << 20)

struct prefetch_msg {
        struct selection_msg sel;
        int64_t threshold, chunk_size, chunk_workers, full_size, timeout_ns;
        bool latest;
};

/* prefix: of the members' names in the message. */
static struct err *how_of(const struct prefetch_msg *m, const char *prefix, struct flow_fetch_options *ret)
{
        if (m->threshold < 0 || m->chunk_size < 0)
                return err_new(ERR_INVALID, "%s%s must not be negative", prefix, m->threshold < 0 ? "threshold" : "chunk-size");
        if (m->chunk_workers < -1 || m->chunk_workers > UINT_MAX)
                return err_new(ERR_INVALID, "invalid %snum-workers %lld (expecting -1 for one stream, 0 for the default, or a count)", prefix,
                               (long long)m->chunk_workers);
        *ret = (struct flow_fetch_options){ .above = (uint64_t)m->threshold, .range = (uint64_t)m->chunk_size,
                                            .workers = m->chunk_workers < 0 ? 1 : (unsigned)m->chunk_workers };
        return flow_fetch_check(ret);
}

struct err *api__cloud_prefetch(struct api_req *r)
{
        static const struct json_field fields[] = {
                SELECTION_FIELDS(struct prefetch_msg, sel),
                JSON_FIELD(struct prefetch_msg, "blob-threshold", JSON_F_INT, threshold),
                JSON_FIELD(struct prefetch_msg, "blob-chunk-size", JSON_F_INT, chunk_size),
                JSON_FIELD(struct prefetch_msg, "blob-num-workers", JSON_F_INT, chunk_workers),
                JSON_FIELD(struct prefetch_msg, "latest-ver", JSON_F_BOOL, latest),
        };
        struct prefetch_msg m = { .latest = false };
        struct flow_fetch_options how;
        struct job_names *sel;
        char id[40];
        TRY(api__check_remote(r, "prefetch-listrange"));
        if (api_param(r, "tid").p != NULL)
                return err_new(ERR_INVALID, "a prefetch on selected targets is not supported: remove the parameter tid");
        TRY(api_value(r, fields, ARRAY_LEN(fields), "prefetch-listrange", &m));
        if (m.threshold > 0 && m.threshold < THRESHOLD_MIN)
                return err_new(ERR_INVALID, "blob-threshold is too small: %lld (expecting 1MiB or more)", (long long)m.threshold);
        TRY(how_of(&m, "blob-", &how));
        TRY(api__selection(r, &m.sel, &sel));
        TRY(job_start_prefetch(r->api->jobs, r->bucket, sel, &m.sel.limits, &how, m.latest, id));
        return api__reply_id(r, id);
}

/* The action "blob-download" fetches the object that the message names, in ranges, whatever its size. The backend's idle
 * timeout applies instead of chunk-read-timeout. */
struct err *api__cloud_download(struct api_req *r)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct prefetch_msg, "latest-ver", JSON_F_BOOL, latest),
                JSON_FIELD(struct prefetch_msg, "chunk-size", JSON_F_INT, chunk_size),
                JSON_FIELD(struct prefetch_msg, "num-workers", JSON_F_INT, chunk_workers),
                JSON_FIELD(struct prefetch_msg, "full-size", JSON_F_INT, full_size),
                JSON_FIELD(struct prefetch_msg, "chunk-read-timeout", JSON_F_DURATION, timeout_ns),
        };
        struct prefetch_msg m = { .threshold = 1 };
        struct flow_fetch_options how;
        char id[40];
        TRY(api__check_remote(r, "blob-download"));
        TRY(str_from_text(r->arena, r->env.name, &r->env.name));
        TRY(object_stored_name_check(r->env.name));
        TRY(api_value(r, fields, ARRAY_LEN(fields), "blob-download", &m));
        TRY(how_of(&m, "", &how));
        struct obj_meta found; /* a missing object is refused at once, as AIStore does */
        TRY((m.latest ? flow_cloud_head : flow_head_anywhere)(r->node, r->bucket, r->env.name, r->arena, &found));
        if (m.full_size > 0 && (uint64_t)m.full_size != found.size)
                return err_new(ERR_INVALID, "blob-download: full-size is %lld, but the object has %llu bytes", (long long)m.full_size,
                               (unsigned long long)found.size);
        TRY(job_start_fetch(r->api->jobs, r->bucket, r->env.name, &how, m.latest, id));
        return api__reply_id(r, id);
}

struct err *api__cloud_destroy(struct api_req *r)
{
        char text[192];
        if (!backend_can_create(&r->bck) || !api__cloud_reaches(r, &r->bck))
                return err_new(ERR_INVALID, "%s is a cloud bucket: it can be evicted, but not destroyed", bck_text(&r->bck, text));
        TRY(backend_bucket_destroy(r->node->backends, r->bucket));
        return forget(r);
}
