/* api/buckets/buckets.c: /v1/buckets: making, showing, changing and ending buckets. */
#define LOG_FOLDER "api"
#include "api/buckets/buckets.h"
#include "api/buckets/quota.h"

#include <limits.h>

#include "api/buckets/inventory.h"
#include "api/buckets/job_rights.h"
#include "api/buckets/jobs.h"
#include "api/buckets/removed.h"
#include "api/request/access.h"
#include "api/request/ask.h"
#include "api/request/bucket_find.h"
#include "api/request/capacity.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "api/route.h"
#include "base/log.h"

static struct err *changed(struct api_req *r)
{
        api__buckets_spread(r);
        api_reply_empty(r, 200);
        return NULL;
}

/* ---- create, destroy, show ---- */

static struct err *create(struct api_req *r)
{
        struct bucket_props props;

        if (r->env.value && !json_is_object(r->env.value))
                return err_new(ERR_MALFORMED, "failed to unmarshal create-bck: expecting an object");
        if (bck_is_remote(&r->bck)) {
                TRY(api__cloud_create(r, r->env.value));
                return changed(r);
        }
        TRY(api__bucket_new(r, r->env.value, &props));
        TRY(api__check_behind(r, &props));
        TRY(api__quota_create_bucket(r, &r->bck, &props, false, NULL));
        return changed(r);
}

/* What it held is dropped by each target as it sees the change (flow/on_change.c), unless it is kept. */
static struct err *destroy(struct api_req *r)
{
        char text[192];
        if (bck_is_remote(&r->bck))
                return api__cloud_destroy(r);
        /* S3 deletes it when no version is left */
        if (r->bucket != NULL && r->bucket->props.object_lock[0] != '\0')
                return err_new(ERR_INVALID, "%s has Object Lock: its versions can be deleted only through the S3 API", bck_text(&r->bck, text));
        uint64_t bid;
        bool kept;
        TRY(api__bucket_remove(r, &bid, &kept));
        return changed(r);
}

static struct err *head(struct api_req *r)
{
        if (api_param(r, "bsumm_remote").n) { /* a job */
                bool done = false;

                TRY(api__relay_primary(r, &done));
                if (done)
                        return NULL;
                if (!r->bucket) /* this node became the primary just now */
                        TRY(api_find_bucket(r, &r->bck, &r->bucket));
                return api__summary_head(r);
        }
        if (r->object.n)
                return err_new(ERR_INVALID,
                               "invalid request: prefix \"" STR_FMT "\" without query parameter bsumm_remote",
                               STR_ARG(r->object));
        TRY(api__bucket_props_header(r, r->bucket));
        api_reply_empty(r, 200);
        return NULL;
}

/* ---- properties ---- */

static struct err *follow_chunks(struct api_req *r, const struct bucket *before, const struct bucket_props *after, char ret_id[static 40])
{
        return err_wrap(job_rechunk_of_change(r->api->jobs, before, after, ret_id),
                        "the properties are stored, but existing objects keep their chunks until you run `orlop job start rechunk`");
}

static struct err *enable_coding(struct api_req *r, json_t *patch, struct bucket_props *after)
{
        const struct bucket before = *r->bucket;
        char id[40];

        TRY(api__bucket_code(r, patch, after));
        return follow_chunks(r, &before, after, id);
}

/* After a change of properties: the objects that are there follow by a job, whose id is the answer
 * then. */
static struct err *follow_copies(struct api_req *r, const struct bucket_props *before,
                                 const struct bucket_props *after, bool always)
{
        char id[40] = "";

        if (before->access != after->access)
                job_rights_wake(r->api);
        api__buckets_spread(r);
        if (before->ec.enabled && !after->ec.enabled)
                log_err(LOG_INFO, LOG_FOLDER, job_start_ec_off(r->api->jobs, r->bucket, id), "slices of %s", r->bucket->bck.name);
        if (always || api__copies_of(before) != api__copies_of(after))
                TRY(job_start_mirror(r->api->jobs, r->bucket, (unsigned)api__copies_of(after), id));
        TRY(follow_chunks(r, r->bucket, after, id[0] == '\0' ? id : (char[40]){ 0 }));
        if (id[0] != '\0')
                api_reply_text(r, 200, str_of(id));
        else
                api_reply_empty(r, 200);
        return NULL;
}

/* Not subject to the bucket's own access bits: while there are no users, nobody could give back
 * what a mistake took away. */
static struct err *set_props(struct api_req *r)
{
        struct bucket_props after = r->bucket->props;

        if (r->env.value && !json_is_object(r->env.value))
                return err_new(ERR_MALFORMED, "failed to unmarshal set-bprops: expecting an object");
        if (json_get_nocase(r->env.value, "access") != NULL)
                TRY(api_permit(r, &r->bck, ACCESS_SET_ACL));
        if (r->env.value) {
                TRY(api__bucket_check(r, r->env.value, &after));
                TRY(api__check_behind(r, &after));
                if (after.ec.enabled && !r->bucket->props.ec.enabled)
                        return enable_coding(r, r->env.value, &after);
                TRY(cluster_bucket_set_props(r->node->cluster, &r->bck, r->env.value, NULL, &after));
        }
        return follow_copies(r, &r->bucket->props, &after, false);
}

static struct err *reset_props(struct api_req *r)
{
        struct bucket_props after = r->bucket->props;

        TRY(bucket_props_reset(r->snap->config, r->bck.provider, &after, r->snap->target_count, UINT_MAX));
        TRY(api__check_copies(r, &r->bucket->props, &after));
        if (after.ec.enabled && !r->bucket->props.ec.enabled)
                return enable_coding(r, NULL, &after);
        TRY(cluster_bucket_reset_props(r->node->cluster, &r->bck));
        return follow_copies(r, &r->bucket->props, &after, false);
}

static struct err *unknown_patch(struct api_req *r)
{
        if (!r->env.doc)
                return err_new(ERR_MALFORMED, "failed to unmarshal the request's message: EOF (the body is empty)");
        return err_new(ERR_INVALID, "invalid action \"" STR_FMT "\" (expected one of [set-bprops reset-bprops])",
                       STR_ARG(r->env.action));
}

/* ---- copies ---- */

static struct err *set_copies(void *arg, struct bucket_props *p)
{
        int64_t n = *(const int64_t *)arg;

        p->mirror.enabled = n > 1;
        p->mirror.copies = n;
        return NULL;
}

static struct err *make_n_copies(struct api_req *r)
{
        int64_t n = json_integer_value(r->env.value);
        struct bucket_props after = r->bucket->props;

        if (!json_is_integer(r->env.value))
                return err_new(ERR_MALFORMED, "failed to unmarshal make-n-copies: expecting a number of copies");
        if (n < 1 || n > 32)
                return err_new(ERR_INVALID, "invalid number of copies %ld (expecting 1 to 32)", (long)n);
        TRY(set_copies(&n, &after));
        TRY(api__check_copies(r, &r->bucket->props, &after));
        TRY(cluster_bucket_edit_props(r->node->cluster, &r->bck, set_copies, &n));
        return follow_copies(r, &r->bucket->props, &after, true);
}

/* ---- buckets with backend_bck ---- */

/* What the backend bucket lacks of a front's redundancy. A front without any leaves the backend alone, unless it has
 * just lost its own. */
static json_t *redundancy_patch(const struct bucket_props *before, const struct bucket_props *front,
                                const struct bucket_props *backend)
{
        json_t *patch = json_object();
        if ((before->mirror.enabled || front->mirror.enabled) && api__copies_of(front) != api__copies_of(backend))
                json_object_set_new(patch, "mirror", json_pack("{s:b,s:I}", "enabled", front->mirror.enabled, "copies",
                                                               (json_int_t)front->mirror.copies));
        api__add_coding_patch(patch, before, front, backend);
        return patch;
}

/* Handles the request once more, as if it were a set-bprops of the backend bucket. */
static struct err *patch_backend(struct api_req *r, const struct bck *backend, json_t *patch)
{
        const struct bck front = r->bck;
        json_t *value = r->env.value;
        TRY(api_permit(r, backend, ACCESS_PATCH));
        http_resp_reset(r->rs);
        api__repin(r);
        TRY(api_find_bucket(r, backend, &r->bucket));
        r->bck = *backend;
        r->env.value = patch;
        struct err *e = set_props(r);
        r->bck = front;
        r->env.value = value;
        return e;
}

/* A front's objects are cached in its backend bucket, so that bucket gets the front's mirror and redundancy. The
 * response then has the ID of the backend's job. */
static struct err *change_with_backend(struct api_req *r, api_handler_fn *change)
{
        const struct bucket_props before = r->bucket != NULL ? r->bucket->props : (struct bucket_props){ .access = 0 };
        char text[192];
        TRY(change(r));
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(r->node->cluster);
        const struct bucket *front = snapshot_bucket(s, &r->bck);
        const struct bucket *backend = front != NULL && front->props.backend_bck.name[0] != '\0' ? snapshot_bucket(s, &front->props.backend_bck) : NULL;
        if (backend == NULL)
                return NULL;
        AUTO_JSON json_t *patch = redundancy_patch(&before, &front->props, &backend->props);
        api__add_redundancy_patch(patch, r, &before, &front->props, &backend->props);
        if (json_object_size(patch) == 0)
                return patch != NULL ? NULL : err_static(ERR_NO_MEMORY);
        TRY_WRAP(patch_backend(r, &backend->bck, patch), "the properties are stored, but the redundancy was not applied to the cache of %s",
                 bck_text(&backend->bck, text));
        return NULL;
}

static struct err *create_with_backend(struct api_req *r)
{
        return change_with_backend(r, create);
}

static struct err *set_props_with_backend(struct api_req *r)
{
        ASSERT(r->bucket != NULL);
        return change_with_backend(r, set_props);
}

static struct err *make_n_copies_with_backend(struct api_req *r)
{
        ASSERT(r->bucket != NULL);
        return change_with_backend(r, make_n_copies);
}

static struct err *ec_encode_with_backend(struct api_req *r)
{
        return change_with_backend(r, api__bucket_ec_encode);
}

/* For gateways. Looking a cloud's bucket up has added it to the cluster. */
static struct err *found(struct api_req *r)
{
        api__buckets_spread(r); /* another request may have added it just now */
        api_reply_empty(r, 200);
        return NULL;
}

static struct err *usable_space(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_JSON json_t *row = NULL;
        struct json_w w;
        TRY(capacity_usable_of(r->node, r->snap, r->bucket, &row));
        api__json(r, &w, &b);
        jw_json(&w, NULL, row);
        return api_reply_json(r, &b);
}

const struct api_route api_routes_buckets[] = {
        { HTTP_GET, "buckets", "list", NEED_ENVELOPE | NEED_TOKEN, 0, api__bucket_list_any, DOES_LIST },
        { HTTP_GET, "buckets", "summary-bck", NEED_ENVELOPE | NEED_PRIMARY | NEED_TOKEN, 0,
          api__summary_get, DOES_LIST },
        { HTTP_GET, "buckets", "summary-shard", NEED_ENVELOPE | NEED_TOKEN, 0, api__shard_summary, DOES_LIST },
        { HTTP_GET, "buckets", "show-inventory", NEED_ENVELOPE | NEED_TOKEN, 0,
          api__inventory_show, DOES_LIST },
        { HTTP_GET, "buckets", "usable-space", NEED_ENVELOPE | NEED_BUCKET,
          ONLY_TOKEN(ACCESS_HEAD_BCK), usable_space, DOES_LIST },
        { HTTP_GET, "buckets", NULL, NEED_TOKEN, 0, api__bucket_list_any, DOES_LIST },
        /* Without its bit too: clients read the properties before they change them, the access bits
         * among them. */
        { HTTP_HEAD, "buckets", NULL, NEED_BUCKET | NEED_ITSELF, ONLY_TOKEN(ACCESS_HEAD_BCK), head, DOES_LIST },
        { HTTP_POST, "buckets", "find-bck", NEED_ENVELOPE | NEED_BUCKET | NEED_MEMBER, 0, found, DOES_NO_DATA },
        { HTTP_POST, "buckets", "create-bck", NEED_ENVELOPE | NEED_PRIMARY | NEED_BUCKET_NAME,
          ONLY_TOKEN(ACCESS_CREATE), create_with_backend, DOES_CONFIGURE },
        { HTTP_POST, "buckets", "move-bck",
          NEED_ENVELOPE | NEED_PRIMARY | NEED_BUCKET | NEED_ITSELF,
          ACCESS_MOVE_BCK, api__bucket_move, DOES_READ | DOES_DELETE },
        { HTTP_POST, "buckets", "copy-bck", NEED_ENVELOPE | NEED_PRIMARY | NEED_BUCKET | NEED_SELECTED,
          ACCESS_GET | ACCESS_LIST, api__bucket_copy, DOES_READ | DOES_WRITE | DOES_LIST },
        { HTTP_POST, "buckets", "copy-listrange", NEED_ENVELOPE | NEED_PRIMARY | NEED_BUCKET | NEED_SELECTED,
          ACCESS_GET | ACCESS_LIST, api__bucket_copy_list, DOES_READ | DOES_WRITE | DOES_LIST },
        { HTTP_POST, "buckets", "etl-bck", NEED_ENVELOPE | NEED_PRIMARY | NEED_BUCKET | NEED_SELECTED,
          ACCESS_GET | ACCESS_LIST, api__bucket_copy, DOES_READ | DOES_WRITE | DOES_LIST },
        { HTTP_POST, "buckets", "etl-listrange", NEED_ENVELOPE | NEED_PRIMARY | NEED_BUCKET | NEED_SELECTED,
          ACCESS_GET | ACCESS_LIST, api__bucket_copy_list, DOES_READ | DOES_WRITE | DOES_LIST },
        { HTTP_POST, "buckets", "prefetch-listrange", NEED_ENVELOPE | NEED_PRIMARY | NEED_BUCKET | NEED_SELECTED,
          ONLY_TOKEN(ACCESS_RW), api__cloud_prefetch, DOES_READ },
        { HTTP_POST, "buckets", "make-n-copies",
          NEED_ENVELOPE | NEED_PRIMARY | NEED_BUCKET | NEED_ITSELF,
          ONLY_TOKEN(ACCESS_RW), make_n_copies_with_backend, DOES_WRITE },
        { HTTP_POST, "buckets", "ec-encode",
          NEED_ENVELOPE | NEED_PRIMARY | NEED_BUCKET | NEED_ITSELF,
          ONLY_TOKEN(ACCESS_RW), ec_encode_with_backend, DOES_WRITE },
        { HTTP_POST, "buckets", "rechunk",
          NEED_ENVELOPE | NEED_PRIMARY | NEED_BUCKET | NEED_ITSELF,
          ONLY_TOKEN(ACCESS_RW), api__bucket_rechunk, DOES_WRITE },
        { HTTP_POST, "buckets", "index-shard", NEED_ENVELOPE | NEED_PRIMARY | NEED_BUCKET,
          ACCESS_GET, api__shard_index, DOES_READ },
        { HTTP_POST, "buckets", "create-inventory", NEED_ENVELOPE | NEED_PRIMARY | NEED_BUCKET, 0,
          api__inventory_create, DOES_ADMINISTER },
        { HTTP_PUT, "buckets", "archive", NEED_ENVELOPE | NEED_PRIMARY | NEED_BUCKET | NEED_SELECTED, ACCESS_GET,
          api__bucket_archive, DOES_READ | DOES_WRITE },
        { HTTP_PATCH, "buckets", "set-bprops",
          NEED_ENVELOPE | NEED_PRIMARY | NEED_BUCKET | NEED_ITSELF,
          ONLY_TOKEN(ACCESS_PATCH), set_props_with_backend, DOES_CONFIGURE },
        { HTTP_PATCH, "buckets", "reset-bprops",
          NEED_ENVELOPE | NEED_PRIMARY | NEED_BUCKET | NEED_ITSELF,
          ONLY_TOKEN(ACCESS_PATCH | ACCESS_SET_ACL), reset_props, DOES_CONFIGURE },
        { HTTP_PATCH, "buckets", NULL, NEED_ENVELOPE | NEED_BUCKET | NEED_ANY_ACTION, 0,
          unknown_patch, DOES_NO_DATA },
        { HTTP_DELETE, "buckets", "destroy-bck",
          NEED_ENVELOPE | NEED_PRIMARY | NEED_BUCKET | NEED_ITSELF,
          ACCESS_DESTROY, destroy, DOES_DELETE | DOES_DELETE_VERSIONS },
        { HTTP_DELETE, "buckets", "delete-listrange", NEED_ENVELOPE | NEED_PRIMARY | NEED_BUCKET | NEED_SELECTED,
          ACCESS_DELETE_OBJ, api__bucket_delete_list, DOES_DELETE },
        { HTTP_DELETE, "buckets", "evict-listrange", NEED_ENVELOPE | NEED_PRIMARY | NEED_BUCKET | NEED_SELECTED,
          ONLY_TOKEN(ACCESS_DELETE_OBJ), api__cloud_evict, DOES_DELETE },
        { HTTP_DELETE, "buckets", "evict-remote-bck", NEED_ENVELOPE | NEED_PRIMARY | NEED_BUCKET_NAME,
          ONLY_TOKEN(ACCESS_DESTROY), api__cloud_forget, DOES_DELETE },
        { HTTP_DELETE, "buckets", "destroy-inventory", NEED_ENVELOPE | NEED_PRIMARY | NEED_BUCKET, 0,
          api__inventory_destroy, DOES_ADMINISTER },
        { .fn = NULL },
};
