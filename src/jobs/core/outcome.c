/* jobs/core/outcome.c: see outcome.h. */
#include "jobs/core/outcome.h"

#include "jobs/core/docs.h"

struct reports {
        const struct snapshot *snap;
        struct job_target_snaps *all;
        unsigned n;
        struct job_snap **parts; /* room for those of one job */
};

static unsigned find_parts(const struct reports *r, const char *id)
{
        unsigned count = 0;
        for (const struct job_target_snaps *t = r->all; t < r->all + r->n; t++)
                for (unsigned i = 0; i < t->n && count < r->n; i++)
                        if (strcmp(t->snaps[i].id, id) == 0)
                                r->parts[count++] = &t->snaps[i];
        return count;
}

static struct err *add_outcome(void *arg, struct job_doc *d)
{
        const struct reports *r = arg;
        bool running = d->state == JOB_DOC_RUNNING, has_error = false;
        if (job__plan_moves_all(d->plan) || d->plan->node[0] != '\0' || (!running && d->abort_err[0] == '\0' && d->err[0] == '\0'))
                return NULL;
        unsigned count = find_parts(r, d->plan->id);
        for (unsigned i = 0; i < count; i++) {
                if (r->parts[i]->aborted || !r->parts[i]->idle)
                        return NULL;
                has_error |= r->parts[i]->err[0] != '\0';
        }
        bool undecided = running && (count < r->n || d->plan->epoch != snapshot_owners_epoch(r->snap));
        for (unsigned i = 0; i < count; i++) {
                struct job_snap *part = r->parts[i];
                if (undecided) {
                        part->end_ns = 0;
                        part->idle = false;
                } else if (d->abort_err[0] != '\0') {
                        part->aborted = true;
                        part->end_ns = MAX(d->changed_ns, part->start_ns + 1);
                        str_copy(part->abort_err, sizeof(part->abort_err), str_of(d->abort_err));
                }
                if (i == 0 && !has_error)
                        str_copy(part->err, sizeof(part->err), str_of(d->err));
        }
        return NULL;
}

struct err *jobs__add_outcomes(struct jobs *js, const struct snapshot *snap, const struct job_query *q,
                               struct job_target_snaps *all, unsigned n)
{
        AUTO_FREE struct job_snap **parts = calloc(n + 1, sizeof(struct job_snap *));
        struct reports r = { snap, all, n, parts };
        if (parts == NULL)
                return err_static(ERR_NO_MEMORY);
        return jobs__doc_each_with(js, str_find(q->id, ',') < 0 ? str_trim(q->id) : STR(""), true, add_outcome, &r);
}
