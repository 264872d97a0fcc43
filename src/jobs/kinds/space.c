/* jobs/kinds/space.c: cleanup-store: removes left-over work, trash, contents without a record, indexes of archives that are
 * gone, and cached pieces that no bucket uses. These belong to no bucket. It never removes misplaced objects.
 * With FLAG_ERASE, it also removes the data of deleted objects from the disks' databases. */
#include "base/log.h"
#include "flow/cloud/pieces.h"
#include "flow/object/upload_drain.h"
#include "flow/object/upload_sweep.h"
#include "flow/own/pins.h"
#include "flow/repair/lost_chunks.h"
#include "flow/repair/slices.h"
#include "flow/shard/shard.h"
#include "jobs/core/job.h"
#include "jobs/core/launch.h"
#include "jobs/kinds/empty_objects.h"
#include "jobs/kinds/kinds.h"
#include "os/clock.h"
#include "store/erase.h"

/* These are not AIStore's flags. */
#define FLAG_LOST_DISKS 65536u
#define FLAG_ERASE 131072u

struct args {
        bool lost_disks, erase;
};

static bool is_orphan(void *arg, const struct bucket *b, struct str name, const struct obj_meta *piece)
{
        (void)arg;
        (void)name;
        (void)piece;
        return !b || !flow_keeps_pieces(b);
}

static struct err *release_chunks(struct job *j, struct flow_moved *removed)
{
        uint64_t files = 0, bytes = 0;

        TRY(flow_release_lost_chunks(job_node(j), &files, &bytes));
        removed->objects += files;
        removed->bytes += bytes;
        return NULL;
}

/* A target that is away still has the deleted data, and one that has returned has it until the rebalance is complete. */
static struct err *check_erasable(struct node *n)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);

        for (const struct cluster_member *m = s->members; m < s->members + s->member_count; m++)
                if (m->target[0] != '\0' && (!m->up || (m->target_flags & NODE_MAINTENANCE)))
                        return err_new(ERR_CONFLICT, "deleted data cannot be erased while the target %s is down or in maintenance: "
                                       "bring it back, or remove it from the cluster", m->target);
        if (s->earlier_count > 0)
                return err_new(ERR_CONFLICT, "deleted data cannot be erased during a rebalance: wait with \"orlop cluster rebalance status --wait\"");
        return NULL;
}

static struct err *check_retained(struct node *n)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);

        for (size_t i = 0; i < s->bucket_count; i++)
                if (bck_is_removed(&snapshot_bucket_at(s, i)->bck))
                        return err_new(ERR_CONFLICT, "removed buckets are retained with their data: restore those that you need, and "
                                       "lose the others with \"orlop bucket purge --all\"");
        return NULL;
}

/* Whatever may be a last copy stays, and makes the job fail before its long work. */
static struct err *prepare_erase(struct job *j)
{
        /* The job can reach this target before the removal or purge that preceded it. */
        log_debug("an erase waits for the latest cluster metadata");
        TRY(cluster_sync(job_node(j)->cluster, clock_mono_ns() + 30 * NS_PER_SEC));
        TRY(check_erasable(job_node(j)));
        TRY(check_retained(job_node(j)));
        TRY(store_check_erasable(job_node(j)->store));
        TRY(flow_uploads_drain(job_node(j)));
        /* Other nodes' reads keep deleted data for so long. */
        return job__sleep(j, PIN_GRACE_NS + NS_PER_SEC) ? NULL : job__cancelled();
}

static struct err *cleanup(struct job *j, void *plan)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(job_node(j)->cluster);
        static const struct json_field fields[] = { JSON_FIELD(struct args, "lost_disks", JSON_F_BOOL, lost_disks),
                                                    JSON_FIELD(struct args, "erase", JSON_F_BOOL, erase) };
        AUTO_JSON json_t *doc = NULL;
        struct args a = { false, false };
        uint64_t files = 0, bytes = 0, indexes = 0;

        TRY(job__plan_args(plan, fields, ARRAY_LEN(fields), &a, &doc));
        TRY(a.erase ? prepare_erase(j) : NULL);
        if (!job_go_on(j))
                return job__cancelled();
        flow_sweep_uploads_soon(job_node(j));
        TRY(store_cleanup(job_node(j)->store, a.erase ? 0 : config_int(snap->config, "space.dont_cleanup_time"), &files, &bytes));
        struct flow_moved removed = { files, bytes, 0 };
        TRY(a.lost_disks ? release_chunks(j, &removed) : NULL);
        for (size_t i = 0; i < snap->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(snap, i);
                struct err *e =
                        flow_slices_sweep(job_node(j), snap, b, job__go_on_moving, j, &removed);
                if (e != NULL && a.erase)
                        return err_wrap(e, "unused slices of bucket %s may remain", b->bck.name);
                log_err(LOG_INFO, "jobs", e, "unused slices of bucket %s stay until the next cleanup", b->bck.name);
        }
        job_progress(j, removed.objects, removed.bytes);
        TRY(flow_shard_sweep(job_node(j), job__go_on, j, &indexes));
        TRY(flow_pieces_sweep(job_node(j), &(struct flow_pieces_sweep){ .goes = is_orphan,
                                                                        .go_on = job__go_on,
                                                                        .go_on_arg = j }));
        stat_add(&job_node(j)->stats, STAT_CLEANUP_N, (int64_t)removed.objects);
        stat_add(&job_node(j)->stats, STAT_CLEANUP_SIZE, (int64_t)removed.bytes);
        if (!a.erase)
                return job__remove_empty(j, plan);
        TRY(store_erase(job_node(j)->store));
        return check_erasable(job_node(j));
}

static struct err *start_for_disks(struct jobs *js, const struct job_start_args *a, char ret_id[static 40])
{
        struct job_plan *p;
        bool erases = a->flags & FLAG_ERASE;

        if (a->flags != (erases ? FLAG_ERASE : FLAG_LOST_DISKS) || a->nbuckets > 0 || a->name.n > 0)
                return err_new(ERR_INVALID, "%s covers all buckets, and takes no bucket, prefix or other flag",
                               erases ? "an erase" : "the cleanup after lost disks");
        TRY(erases ? check_erasable(jobs__node(js)) : NULL);
        TRY(job__plan_new(a->kind, &p));
        str_copy(p->node, sizeof(p->node), a->node);
        struct err *e = job__plan_text(p, erases ? STR("{\"erase\":true}") : STR("{\"lost_disks\":true}"), &p->args);
        if (!e)
                return jobs__launch(js, p, ret_id);
        job__plan_free(p);
        return e;
}

static struct err *start(struct jobs *js, const struct job_start_args *a, char ret_id[static 40])
{
        if (a->flags & (FLAG_LOST_DISKS | FLAG_ERASE))
                return start_for_disks(js, a, ret_id);
        return (a->flags & JOB_FLAG_ZERO_SIZE ? job__start_removing_empty : jobs__start_plain)(js, a, ret_id);
}

struct err *job_start_cleanup(struct jobs *js, char ret_id[static 40])
{
        return job_start_kind(js, &(struct job_start_args){ .kind = jobs__kind(js, "cleanup-store") }, ret_id);
}

const struct job_work job_work_cleanup = {
        .part = cleanup,
        .start = start,
        .takes = { .node = true, .buckets = true, .flags = JOB_FLAG_ZERO_SIZE | JOB_FLAG_KEEP_MISPLACED | FLAG_LOST_DISKS | FLAG_ERASE },
};
