/* jobs/core/repeat.c: see repeat.h. */
#include "jobs/core/repeat.h"

#include "flow/flow.h"
#include "jobs/core/walk.h"
#include "os/clock.h"

static bool may_be_repeated(struct job *j, const struct job_plan *plan)
{
        int64_t uptime = clock_mono_ns() - job_node(j)->stats.start_mono_ns;

        return plan->epoch != 0 && (!job__same_targets(j, plan->epoch) || clock_wall_ns() - uptime > plan->start_ns);
}

struct err *job__must_not_repeat(struct job *j, const struct job_plan *plan, const struct bucket *b, struct str name,
                                 bool *ret)
{
        AUTO_ARENA struct arena a;
        struct obj_meta m;
        bool has_cloud = bck_is_remote(&b->bck) || b->props.backend_bck.name[0] != '\0';

        arena_init(&a, 1024, 0);
        *ret = false;
        if (!may_be_repeated(j, plan) || has_cloud) /* the time of a cached copy is not that of a write */
                return NULL;
        struct err *e = flow_head_anywhere(job_node(j), b, name, &a, &m);
        if (e != NULL && e->code != ERR_NOT_FOUND)
                return e;
        *ret = e == NULL && m.mtime_ns > plan->start_ns;
        err_free(e);
        return NULL;
}
