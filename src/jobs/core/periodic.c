/* jobs/core/periodic.c: each kind that has a look() gets a task, which asks at the kind's interval
 * whether there is something to do on this node. */
#include "jobs/core/core.h"

#include "os/background.h"
#include "store/waits.h"

/* One per kind. */
struct regular {
        struct jobs *js;
        const struct job_kind *kind;
        struct task task;
};

static struct err *look(void *arg)
{
        const struct regular *r = arg;
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(r->js->node->cluster);

        return snap->target ? r->kind->work->look(r->js, snap) : NULL;
}

struct err *jobs__regular_start(struct jobs *js, struct regular **ret)
{
        struct regular *r = calloc(js->kinds->n + 1, sizeof(*r)); /* the last one stays empty */

        if (!r)
                return err_static(ERR_NO_MEMORY);
        *ret = r;
        for (const struct job_kind *k = js->kinds->kinds; k < js->kinds->kinds + js->kinds->n; k++) {
                if (!k->work->look)
                        continue;
                *r = (struct regular){ .js = js, .kind = k, .task.status.subject = k->name };
                task_wake(&r->task);
                TRY(task_start(&r->task, "schedule", k->work->look_every_ns, look, r));
                if (k->work->evicts)
                        store_set_evictor(js->node->store, &r->task);
                r++;
        }
        return NULL;
}

void jobs__regular_stop(struct regular *r)
{
        if (r && r->js)
                store_set_evictor(r->js->node->store, NULL);
        for (struct regular *each = r; each && each->js; each++)
                task_stop(&each->task);
        free(r);
}
