/* api/buckets/jobs.h (inside api): the routes that start jobs, and what their messages share.
 * Workers. */
#ifndef ORLOP_API_BUCKETS_JOBS_H
#define ORLOP_API_BUCKETS_JOBS_H

#include "api/request/request.h"
#include "archive/archive.h"
#include "jobs/kinds/kinds.h"

/* Multi-object and whole-bucket jobs. */
api_handler_fn api__bucket_copy, api__bucket_copy_list, api__bucket_move, api__bucket_delete_list,
        api__bucket_rechunk;
/* Jobs about archives. */
api_handler_fn api__bucket_archive, api__shard_index, api__shard_summary;
/* Drops what lies here of a whole bucket, and the bucket unless keep_bck_md; of some objects;
 * brings objects here. */
api_handler_fn api__cloud_forget, api__cloud_evict, api__cloud_prefetch, api__cloud_download;
/* Destroys a bucket of an attached cluster there, and forgets it. INVALID for other clouds. */
api_handler_fn api__cloud_destroy;
/* Erasure-codes a bucket. */
api_handler_fn api__bucket_ec_encode;
/* A cluster that transforms nothing, as clients expect it to say so; and whether this is none. */
api_handler_fn api__no_etl, api__etl_is_on;
/* The names of ETLs for a job, separated by commas, unless one is stopped. The job waits for those that are starting.
 * JOB_NOT_FOUND. */
MUST_CHECK struct err *api__etl_names(struct api_req *r, struct str first, const json_t *more,
                                      struct str *ret);
/* Job routes of /v1/cluster: start, stop, and the questions status, status_all, qryxstats,
 * running_all. */
api_handler_fn api__job_start, api__job_stop, api__job_status, api__job_status_all, api__job_snaps,
        api__job_running;
/* A job's snapshot, as the wire has it; ext: what its kind tells besides, or null. */
void api__job_snap(struct json_w *w, const char *key, const struct job_snap *s, const json_t *ext);

/* Where a job writes to: made with the properties of r->bucket (null: the defaults) if it does not
 * exist. The caller has checked the right to write there, and unpins *ret_snap. */
MUST_CHECK struct err *api__destination(struct api_req *r, const struct bck *to,
                                        const struct snapshot **ret_snap,
                                        const struct bucket **ret);
/* The format of a shard that is to be written: by its name, a mime type, or both when they agree.
 * INVALID. */
MUST_CHECK struct err *api__archive_format(struct str name, struct str mime,
                                           enum archive_format *ret);

/* Answers with the id of a job that was started. */
MUST_CHECK struct err *api__reply_id(struct api_req *r, const char *id);
/* "objnames", "template" and the limits of every multi-object message. */
struct selection_msg {
        json_t *names;
        struct str template_text;
        struct job_limits limits;
        bool non_recursive;
};
/* For messages that have nothing else. */
struct selection_msg_box {
        struct selection_msg sel;
};
/* The fields of a selection_msg that is the member `sel` of a message type. */
#define SELECTION_FIELDS(type, sel)                                                                \
        JSON_FIELD(type, "objnames", JSON_F_ARRAY, sel.names),                                     \
                JSON_FIELD(type, "template", JSON_F_STR, sel.template_text),                       \
                JSON_FIELD(type, "num-workers", JSON_F_INT, sel.limits.workers),                   \
                JSON_FIELD(type, "coer", JSON_F_BOOL, sel.limits.continue_on_error),               \
                JSON_FIELD(type, "non-recurs", JSON_F_BOOL, sel.non_recursive)
/* Makes the job's selection of a message; names must be strings. Caller owns *ret. */
MUST_CHECK struct err *api__selection(struct api_req *r, const struct selection_msg *m,
                                      struct job_names **ret);

#endif
