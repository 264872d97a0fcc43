/* jobs/kinds/delete.c: delete-listrange: removes a selection of objects.
 * A name that does not exist is an error only when the client listed it, and never ends the job; any other failure ends
 * it unless the client asked to go on. */
#include <stdio.h>

#include "jobs/core/attempt.h"
#include "jobs/core/launch.h"
#include "jobs/core/walk_pages.h"
#include "jobs/kinds/kinds.h"
#include "meta/job_notes.h"

static struct err *conclude(struct job *j, const struct bucket *b, struct str name, const struct flow_page_result *r, void *arg)
{
        struct err *e = r->err;

        (void)name;
        if (job__repeats() && (err_code(e) == ERR_NOT_FOUND || err_code(e) == ERR_PRECONDITION)) {
                err_free(e); /* an earlier attempt has deleted it, and a client may have written it again */
                return NULL;
        }
        if (e)
                return job__passed_by(j, arg, e);
        stat_add_of(&job_node(j)->stats, stat_series(&job_node(j)->stats, b->bid, NULL), STAT_JOB_DEL_N, 1);
        job_progress(j, 1, 0);
        return NULL;
}

static struct err *visit(struct job *j, const struct bucket *b, struct str name, void *arg)
{
        return conclude(j, b, name, &(struct flow_page_result){ .err = job__delete(j, b, name) }, arg);
}

/* A failed target's count is lost, and its deleted objects cannot be counted again. */
static void note_minimum(struct job *j, const struct job_plan *p)
{
        char text[sizeof(JOB_NOTE_MINIMUM) + sizeof(p->ctlmsg)];

        snprintf(text, sizeof(text), JOB_NOTE_MINIMUM "%s", p->ctlmsg);
        job__set_message(j, text);
}

static struct err *delete_all(struct job *j, void *plan)
{
        const struct job_plan *p = plan;
        const struct job_pages pages = { .bid = p->bid, .conclude = conclude };

        if (job__repeats())
                note_minimum(j, p);
        return job__each(j, &(struct job_walk){ .bid = p->bid, .sel = p->names, .fn = visit, .arg = plan, .workers = p->copy.limits.workers,
                                                .pages = &pages, .total = true, .far = job__is_remote(j, p->bid) });
}

struct err *job_start_delete(struct jobs *js, const struct bucket *b, struct job_names *sel, const struct job_limits *l,
                             char ret_id[static 40])
{
        return job__start_selected(js, "delete-listrange", b, sel, l, false, STR_NONE, ret_id);
}

const struct job_work job_work_delete = { .part = delete_all, .needs_all_objects = true };
