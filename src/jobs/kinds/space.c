/* jobs/kinds/space.c: cleanup-store: removes left-over work, trash, contents without a record, indexes of archives that are
 * gone, and cached pieces that no bucket uses. These belong to no bucket. It never removes misplaced objects. */
#include "base/log.h"
#include "flow/cloud/pieces.h"
#include "flow/object/upload_sweep.h"
#include "flow/repair/lost_chunks.h"
#include "flow/repair/slices.h"
#include "flow/shard/shard.h"
#include "jobs/core/job.h"
#include "jobs/core/launch.h"
#include "jobs/kinds/empty_objects.h"
#include "jobs/kinds/kinds.h"

#define FLAG_LOST_DISKS 65536u /* not one of AIStore's flags */

static bool go_on(void *arg)
{
        return job_go_on(arg);
}

static bool is_orphan(void *arg, const struct bucket *b, struct str name, const struct obj_meta *piece)
{
        (void)arg;
        (void)name;
        (void)piece;
        return !b || !flow_keeps_pieces(b);
}

static bool go_on_sweeping(void *arg, const struct flow_moved *so_far)
{
        (void)so_far;
        return go_on(arg);
}

static struct err *release_chunks(struct job *j, const struct job_plan *p, struct flow_moved *removed)
{
        struct args {
                bool lost_disks;
        } a = { false };
        static const struct json_field fields[] = { JSON_FIELD(struct args, "lost_disks", JSON_F_BOOL, lost_disks) };
        AUTO_JSON json_t *doc = NULL;
        uint64_t files = 0, bytes = 0;

        TRY(job__plan_args(p, fields, ARRAY_LEN(fields), &a, &doc));
        if (a.lost_disks)
                TRY(flow_release_lost_chunks(job_node(j), &files, &bytes));
        removed->objects += files;
        removed->bytes += bytes;
        return NULL;
}

static struct err *cleanup(struct job *j, void *plan)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(job_node(j)->cluster);
        uint64_t files = 0, bytes = 0, indexes = 0;

        if (!job_go_on(j))
                return job__cancelled();
        flow_sweep_uploads_soon(job_node(j));
        TRY(store_cleanup(job_node(j)->store, config_int(snap->config, "space.dont_cleanup_time"), &files, &bytes));
        struct flow_moved removed = { files, bytes, 0 };
        TRY(release_chunks(j, plan, &removed));
        for (size_t i = 0; i < snap->bucket_count; i++)
                log_err(LOG_INFO, "jobs", flow_slices_sweep(job_node(j), snap, snapshot_bucket_at(snap, i), go_on_sweeping, j, &removed),
                        "unused slices of bucket %s stay until the next cleanup", snapshot_bucket_at(snap, i)->bck.name);
        job_progress(j, removed.objects, removed.bytes);
        TRY(flow_shard_sweep(job_node(j), go_on, j, &indexes));
        TRY(flow_pieces_sweep(job_node(j), &(struct flow_pieces_sweep){ .goes = is_orphan, .go_on = go_on, .arg = j }));
        stat_add(&job_node(j)->stats, STAT_CLEANUP_N, (int64_t)removed.objects);
        stat_add(&job_node(j)->stats, STAT_CLEANUP_SIZE, (int64_t)removed.bytes);
        return job__remove_empty(j, plan);
}

static struct err *start_for_lost_disks(struct jobs *js, const struct job_start_args *a, char ret_id[static 40])
{
        struct job_plan *p;

        if (a->flags != FLAG_LOST_DISKS || a->nbuckets > 0 || a->name.n > 0)
                return err_new(ERR_INVALID, "the cleanup after lost disks covers all buckets, and takes no bucket, prefix or other flag");
        TRY(job__plan_new(a->kind, &p));
        str_copy(p->node, sizeof(p->node), a->node);
        struct err *e = job__plan_text(p, STR("{\"lost_disks\":true}"), &p->args);
        if (!e)
                return jobs__launch(js, p, ret_id);
        job__plan_free(p);
        return e;
}

static struct err *start(struct jobs *js, const struct job_start_args *a, char ret_id[static 40])
{
        if (a->flags & FLAG_LOST_DISKS)
                return start_for_lost_disks(js, a, ret_id);
        return (a->flags & JOB_FLAG_ZERO_SIZE ? job__start_removing_empty : jobs__start_plain)(js, a, ret_id);
}

struct err *job_start_cleanup(struct jobs *js, char ret_id[static 40])
{
        return job_start_kind(js, &(struct job_start_args){ .kind = jobs__kind(js, "cleanup-store") }, ret_id);
}

const struct job_work job_work_cleanup = {
        .part = cleanup,
        .start = start,
        .takes = { .node = true, .buckets = true, .flags = JOB_FLAG_ZERO_SIZE | JOB_FLAG_KEEP_MISPLACED | FLAG_LOST_DISKS },
};
