/* api/buckets/ec.c: buckets become erasure-coded: ec-encode, and set-bprops that switches it on.
 * The answer is the id of a job that makes the slices of the objects that are there. It is started
 * first, since it may be refused: then nothing has changed; it waits for the properties, by which
 * new objects have slices at once. */
#include <stdio.h>

#include "api/buckets/buckets.h"
#include "api/buckets/jobs.h"
#include "api/request/ask.h"
#include "api/request/message.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "jobs/kinds/kinds.h"

struct ec_msg {
        int64_t data, parity;
        bool enabled;
};

static struct err *read_message(struct api_req *r, struct ec_msg *ret)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct ec_msg, "data_slices", JSON_F_INT, data),
                JSON_FIELD(struct ec_msg, "parity_slices", JSON_F_INT, parity),
                JSON_FIELD(struct ec_msg, "enabled", JSON_F_BOOL, enabled),
        };
        AUTO_JSON json_t *doc = NULL;

        if (!json_is_string(r->env.value)) /* wire: JSON inside a string */
                return err_new(ERR_MALFORMED, "failed to unmarshal ec-encode: expecting a text with JSON inside");
        TRY(api_reserve(r, api__json_cost(json_str(r->env.value))));
        TRY_WRAP(json_parse(json_str(r->env.value), CONTROL_BODY_MAX, &doc), "failed to unmarshal ec-encode");
        if (!json_is_object(doc))
                return err_new(ERR_MALFORMED, "failed to unmarshal ec-encode: expecting an object");
        TRY(json_decode(doc, fields, ARRAY_LEN(fields), true, "ec-encode", ret));
        if (ret->data < 1 || ret->data > 32 || ret->parity < 1 || ret->parity > 32)
                return err_new(ERR_INVALID, "invalid number of slices (data %ld, parity %ld): expecting 1 to 32",
                               (long)ret->data, (long)ret->parity);
        return NULL;
}

struct err *api__bucket_code(struct api_req *r, const json_t *patch, const struct bucket_props *after)
{
        struct bucket b = *r->bucket;
        char id[40];

        b.props = *after;
        TRY(job_start_ec_encode(r->api->jobs, &b, id));
        struct err *e = patch != NULL ? cluster_bucket_set_props(r->node->cluster, &r->bck, patch, NULL, NULL) :
                                        cluster_bucket_reset_props(r->node->cluster, &r->bck);
        if (e != NULL)
                return err_first(e, jobs_stop(r->api->jobs, &(struct job_query){ .id = str_of(id) }, "the properties were refused"));
        api__buckets_spread(r);
        api_reply_text(r, 200, str_of(id));
        return NULL;
}

struct err *api__bucket_ec_encode(struct api_req *r)
{
        struct ec_msg m = { 0 };
        struct bucket_props after = r->bucket->props;

        TRY(read_message(r, &m));
        AUTO_JSON json_t *patch = json_pack("{s:{s:b,s:I,s:I}}", "ec", "enabled", 1, "data_slices", (json_int_t)m.data, "parity_slices",
                                            (json_int_t)m.parity);
        if (patch == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(api__bucket_check(r, patch, &after));
        return api__bucket_code(r, patch, &after);
}

static bool same_coding(const struct bucket_props *a, const struct bucket_props *b)
{
        return a->ec.enabled == b->ec.enabled &&
               (!a->ec.enabled || (a->ec.data_slices == b->ec.data_slices && a->ec.parity_slices == b->ec.parity_slices));
}

void api__add_coding_patch(json_t *patch, const struct bucket_props *before, const struct bucket_props *front,
                           const struct bucket_props *backend)
{
        if ((!before->ec.enabled && !front->ec.enabled) || same_coding(front, backend))
                return;
        json_object_set_new(patch, "ec",
                            front->ec.enabled ? json_pack("{s:b,s:I,s:I}", "enabled", 1, "data_slices", (json_int_t)front->ec.data_slices,
                                                          "parity_slices", (json_int_t)front->ec.parity_slices)
                                              : json_pack("{s:b}", "enabled", 0));
}

void api__add_redundancy_patch(json_t *patch, const struct api_req *r, const struct bucket_props *before,
                               const struct bucket_props *front, const struct bucket_props *backend)
{
        char wanted[24], present[24];
        if (json_get_nocase(r->env.value, "redundancy") == NULL || front->ec.enabled ||
            (front->redundancy <= 1 && !bck_eq(&before->backend_bck, &front->backend_bck)))
                return;
        if (strcmp(bucket_redundancy_text(front, wanted), bucket_redundancy_text(backend, present)) != 0 || backend->ec.enabled)
                json_object_set_new(patch, "redundancy", json_string(wanted));
}
