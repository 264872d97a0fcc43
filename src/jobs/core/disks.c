/* jobs/core/disks.c: see disks.h. */
#include "jobs/core/disks.h"

#include "flow/object/condition.h"
#include "jobs/core/job.h"
#include "jobs/core/names.h"
#include "store/slices.h"

struct err *job__check_disks(struct node *n)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(n->cluster);
        char away[STORE_PATH_MAX];
        const char *path = store_away(n->store, away) ? away : NULL;
        for (size_t i = 0; path == NULL && i < snap->mountpath_count; i++)
                if (!snap->mountpaths[i].enabled && store_has_absent(n->store))
                        path = snap->mountpaths[i].path;
        if (path == NULL)
                return NULL;
        return err_new(ERR_CONFLICT,
                       "mountpath %s of node %s is out of service, so its objects were left out: "
                       "enable or "
                       "detach it, and run the job again",
                       path, snap->member_id);
}

bool job__has_one_copy(const struct snapshot *s, const struct bucket *b)
{
        return b != NULL && flow_is_authoritative(b) && !b->props.mirror.enabled &&
               (s->target_count == 1 || b->props.redundancy <= 1);
}

static struct err *check_source(struct job *j, const struct job_plan *p)
{
        if (!p->kind->work->needs_all_objects)
                return NULL;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(job_node(j)->cluster);
        const struct bucket *b =
                p->bid != 0 ? snapshot_bucket_by_id(s, p->bid) : snapshot_bucket(s, &p->src);
        /* A listed name that is missing is reported by itself, except by a sort. */
        bool reported = job__names_explicit(p->names) && !p->kind->work->lockstep;
        return job__has_one_copy(s, b) && !reported ? job__check_disks(job_node(j)) : NULL;
}

struct err *job__run_with_disks(struct job *j, void *plan)
{
        const struct job_plan *p = plan;
        struct err *missed = check_source(j, p), *e = p->kind->work->part(j, plan);
        missed = err_first(missed, check_source(j, p));
        if (missed != NULL)
                job_note_error(j, missed);
        return e;
}
