/* backend/gcp/table.c: what Google Cloud Storage can be asked for. */
#include "backend/gcp/gcp.h"

const struct backend_ops backend__gcp = {
        .bucket_head = gcp_bucket_head,
        .bucket_names = gcp_bucket_names,
        .list = gcp_list,
        .head = gcp_head,
        .get = gcp_get,
        .remove = gcp_delete,
        .set_custom = gcp_set_custom,
        .describe = gcp_put_describe,
        .whole = gcp_whole,
        .start = gcp_start,
        .complete = gcp_complete,
        .abort = gcp_abort,
        .condition_at_start = true,
};
