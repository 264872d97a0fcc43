/* flow/layout/patch.c: see patch.h. */
#define LOG_FOLDER "flow"
#include "flow/layout/patch.h"

#include "base/log.h"
#include "flow/layout/read.h"
#include "flow/layout/specs.h"
#include "flow/own/ask.h"
#include "os/clock.h"

#define PATCH_WAIT_NS (3600 * NS_PER_SEC) /* the target is silent while it works */

struct err *flow__slice_compute(struct node *n, const struct obj_key *key, const struct obj_meta *m,
                                uint64_t offset, void *p, size_t length)
{
        struct layout_ref ref;
        int index = flow__slice_index_of(m);
        if (!store_slice_of(key, &ref.name, &ref.layout) || index < 0 ||
            index >= (int)layout_width(ref.layout))
                return err_new(ERR_CORRUPT, "a slice has a malformed record");
        return flow__slices_compute(n, key->bid & ~(BID_SLICES | BID_LAYOUTS), &ref,
                                    (unsigned)index, offset, p, length);
}

static struct err *patch_at(struct node *n, const struct cluster_member *m, uint64_t bid,
                            const struct layout_ref *ref, bool verify)
{
        const struct slice_patch_args q = { { bid, *ref }, verify };
        const struct rpc_request rq = { .idle_timeout_ns = PATCH_WAIT_NS };
        return flow__call(n, m, RPC_ARGS(&flow__slice_patch_spec, &q), rq, NULL);
}

void flow__slices_patch(struct node *n, const struct snapshot *s, uint64_t bid,
                        const struct layout_ref *ref, const struct slice_targets *t,
                        const struct cluster_member *damaged, struct slice_survey *survey)
{
        ASSERT(survey->refs == 1);
        for (unsigned k = 0; k < t->n; k++) {
                size_t i = (size_t)(t->at[k] - s->members);
                if (survey->has[i] == survey->has_some[i])
                        continue;
                ASSERT(survey->has[i] == 0);
                struct err *e = patch_at(n, t->at[k], bid, ref, t->at[k] == damaged);
                if (e == NULL)
                        survey->has[i] = survey->has_some[i];
                log_err(LOG_DEBUG, LOG_FOLDER, e, "target %s needs its whole slice again",
                        t->at[k]->target);
        }
}
