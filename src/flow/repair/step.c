/* flow/repair/step.c: see step.h. */
#include "flow/repair/step.h"

#include "flow/own/gate.h"

#define SHORT_FILE_MAX ((uint64_t)2 << 20)
#define SHORT_FILES_FACTOR 4u

void flow__step_advance(struct repair_step *step, struct str key)
{
        struct repair_position *p = step->position;
        if (p == NULL || key.n == 0)
                return;
        p->n = MIN(key.n, sizeof(p->key));
        memcpy(p->key, key.p, p->n);
}

void flow__step_leave(struct repair_step *step, struct str name)
{
        struct repair_due *due = step->left;
        if (due == NULL || due->all)
                return;
        struct buf_reader last = buf_reader_of(str_skip(buf_str(&due->names), due->last));
        if (due->names.n > 0 && str_eq(buf_get_lstr(&last), name)) /* another version's slice */
                return;
        due->last = due->names.n;
        buf_add_lstr(&due->names, name);
        if (due->names.bad || due->names.n > step->left_max) {
                buf_fini(&due->names);
                *due = (struct repair_due){ .all = true };
        }
}

/* A file of a megabyte takes a hard disk less time than one flush. Files that arrive together share their flushes, and
 * those of their records, and the disk can sort their writes. */
unsigned flow__step_workers(const struct repair_step *step, uint64_t mean_size)
{
        bool shares = step->workers > 1 && mean_size <= SHORT_FILE_MAX;
        return shares ? MIN(SHORT_FILES_FACTOR * step->workers, STEP_WORKERS_MAX) : step->workers;
}

struct err *flow__step_check(const struct repair_step *step)
{
        return flow__is_newest_epoch(step->node, step->snap->placement.epoch)
                       ? NULL
                       : err_new(ERR_CONFLICT, "the set of targets has changed");
}
