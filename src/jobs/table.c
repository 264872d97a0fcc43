/* jobs/table.c: the one table of all kinds of jobs that the wire knows. A new kind is a file with a
 * constant struct job_work (jobs/core/kind.h), and its row here.
 *
 * Columns: name, name for display, scope, what may run beside it, what a change of the set of
 * targets does to it, how clients learn of it: values of jobs/core/jobs.h without their prefix;
 * then its functions, job_work_…. A kind with none only records what requests have done, and
 * cannot be started by name. */
#include "jobs/table.h"

#include "jobs/core/kind.h"

/* clang-format off */
#define KINDS(ROW) \
        ROW("election", "elect-primary", CLUSTER, FREE, NOTHING, QUIET, none)                  \
        ROW("rebalance", "rebalance", CLUSTER, MOVES, NOTHING, NOTIFIES, rebalance)            \
        ROW("etl-inline", "etl-inline", CLUSTER, FREE, NOTHING, NOTIFIES, etl)                 \
        ROW("lru", "lru-eviction", BUCKET_OR_ALL, FREE, NOTHING, NOTIFIES, lru)                \
        ROW("cleanup-store", "cleanup", BUCKET_OR_ALL, WALKS, NOTHING, NOTIFIES, cleanup)      \
        ROW("scrub", "scrub", BUCKET_OR_ALL, FREE, NOTHING, NOTIFIES, scrub)                   \
        ROW("summary-bck", "summary", BUCKET_OR_ALL, FREE, AGAIN, ASKED, summary)              \
        ROW("summary-shard", "shard-summary", BUCKET, FREE, AGAIN, ASKED, shard_summary)       \
        ROW("resilver", "resilver", NODE, MOVES_ALONE, NOTHING, QUIET, resilver)               \
        ROW("rechunk", "rechunk", BUCKET, WALKS, AGAIN, NOTIFIES, rechunk)                     \
        ROW("index-shard", "shard-index", BUCKET, WALKS, AGAIN, NOTIFIES, index)               \
        ROW("ec-get", "ec-get", BUCKET, FREE, NOTHING, DEMAND, none)                           \
        ROW("ec-put", "ec-put", BUCKET, FREE, NOTHING, DEMAND, none)                           \
        ROW("ec-resp", "ec-resp", BUCKET, FREE, NOTHING, DEMAND, none)                         \
        ROW("put-copies", "put-copies", BUCKET, FREE, NOTHING, DEMAND, none)                   \
        ROW("archive", "archive", BUCKET, FREE, AGAIN, DEMAND, archive)                        \
        ROW("copy-listrange", "copy-objects", BUCKET, WALKS, AGAIN, DEMAND, copy_list)         \
        ROW("etl-listrange", "etl-objects", BUCKET, WALKS, AGAIN, DEMAND, etl_list)            \
        ROW("blob-download", "blob-download", BUCKET, FREE, AGAIN, NOTIFIES, fetch)            \
        ROW("download", "download", CLUSTER, FREE, AGAIN, NOTIFIES, download)                  \
        ROW("dsort", "dsort", BUCKET, WALKS, AGAIN, QUIET, dsort)                              \
        ROW("promote", "promote-files", BUCKET, FREE, AGAIN, NOTIFIES, promote)                \
        ROW("evict-listrange", "evict-objects", BUCKET, FREE, AGAIN, NOTIFIES, evict)          \
        ROW("evict-remote-bck", "evict-remote-bucket", BUCKET, FREE, NOTHING, QUIET, none)     \
        ROW("delete-listrange", "delete-objects", BUCKET, FREE, AGAIN, NOTIFIES, delete)       \
        ROW("prefetch-listrange", "prefetch-objects", BUCKET, FREE, AGAIN, NOTIFIES, prefetch) \
        ROW("ec-encode", "ec-bucket", BUCKET, WALKS, AGAIN, NOTIFIES, ec_encode)               \
        ROW("make-n-copies", "mirror", BUCKET, FREE, NOTHING, NOTIFIES, mirror)                \
        ROW("move-bck", "rename-bucket", BUCKET, WALKS, NOTHING, NOTIFIES, none)               \
        ROW("copy-bck", "copy-bucket", BUCKET, WALKS, AGAIN, NOTIFIES, copy_bucket)            \
        ROW("etl-bck", "etl-bucket", BUCKET, WALKS, AGAIN, NOTIFIES, etl_bucket)               \
        ROW("list", "list", BUCKET, FREE, NOTHING, DEMAND, activity)                           \
        ROW("get-batch", "get-batch", BUCKET_OR_ALL, FREE, NOTHING, DEMAND, none)              \
        ROW("create-inventory", "create-inventory", BUCKET, WALKS, AGAIN, NOTIFIES, inventory) \
        ROW("lifecycle", "lifecycle", BUCKET_OR_ALL, FREE, AGAIN, NOTIFIES, lifecycle)         \
        ROW("encrypt", "encrypt", BUCKET, FREE, AGAIN, NOTIFIES, encrypt)                      \
        ROW("rewrap-keys", "rewrap-keys", BUCKET_OR_ALL, FREE, AGAIN, NOTIFIES, rewrap)        \
        ROW("load-lom-cache", "warm-up-metadata", BUCKET, FREE, NOTHING, QUIET, load_cache)
/* clang-format on */

#define DECLARE(name, display, scope, conflict, change, trait, work)                               \
        extern const struct job_work job_work_##work;
KINDS(DECLARE)
const struct job_work job_work_none = { .part = NULL };

#define KIND(name, display, scope, conflict, change, trait, work)                                  \
        { name,        display,         JOB_##scope, JOB_##conflict, JOB_CHANGE_##change,          \
          JOB_##trait, &job_work_##work },
static const struct job_kind kinds[] = { KINDS(KIND) };
const struct job_table job_kinds = { kinds, ARRAY_LEN(kinds) };
