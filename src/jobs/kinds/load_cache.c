/* jobs/kinds/load_cache.c: load-lom-cache: reads the metadata of every object of a bucket once, so that later requests find
 * it in memory. */
#include "jobs/core/kind.h"
#include "jobs/core/walk.h"

static struct err *visit(struct job *j, const struct bucket *b, struct str name, void *arg)
{
        AUTO_ARENA struct arena arena;
        struct obj_meta meta;
        struct err *e;

        (void)arg;
        arena_init(&arena, 4096, 0);
        e = flow_head_present(job_node(j), b, name, &arena, &meta);
        if (err_code(e) == ERR_NOT_FOUND || err_code(e) == ERR_NOT_OWNER) { /* it has moved meanwhile */
                err_free(e);
                return NULL;
        }
        if (!e)
                job_progress(j, 1, meta.size);
        return e;
}

static struct err *load_cache(struct job *j, void *plan)
{
        return job__each(j, &(struct job_walk){ .bid = ((const struct job_plan *)plan)->bid, .fn = visit,
                                               .total = true, .here = true });
}

const struct job_work job_work_load_cache = { .part = load_cache, .start = jobs__start_plain, .takes.node = true };
