/* flow/repair/findings.c: see findings.h. */
#include "flow/repair/findings.h"

#include "flow/census.h"
#include "flow/layout/calls.h"
#include "flow/layout/specs.h"
#include "os/clock.h"

#define ONE_WAIT_NS (2 * NS_PER_SEC)
#define WAIT_NS (10 * NS_PER_SEC)

_Static_assert(SCATTER_CALL_MAX <= LAYOUT_REFS_MAX, "a target accepts a full call");
_Static_assert(LAYOUT_SLICES_MAX <= 32, "a finding has a bit for each slice");

void flow__finding_add(struct scatter *x, const struct bucket *b, struct slice_finding *f,
                       unsigned i)
{
        const struct snapshot *s = x->snap;
        uint64_t digest = snapshot_digest(b, f->ref.name);
        f->targets = flow__slice_targets(s, &s->placement, digest, f->ref.layout);
        for (unsigned p = 0; p <= s->earlier_count; p++) {
                struct slice_targets t =
                        p == 0 ? f->targets
                               : flow__slice_targets(s, &s->earlier[p - 1], digest, f->ref.layout);
                for (unsigned k = 0; k < t.n; k++)
                        if (t.at[k]->up && !flow__is_self(s, t.at[k]->target))
                                flow__scatter_add(x, t.at[k], i);
        }
}

struct asking {
        struct slice_finding *findings;
        const char *without;
};

/* `index` is as from flow__slice_index(). That of a slice that lacks chunks is beyond the width. */
static void note(const struct asking *a, unsigned i, const struct cluster_member *at, int index)
{
        struct slice_finding *f = &a->findings[i];
        if (index < 0 || index >= (int)layout_width(f->ref.layout) ||
            flow_is_listed(a->without, at->target))
                return;
        f->anywhere |= UINT32_C(1) << index;
        for (unsigned k = 0; k < f->targets.n; k++)
                if (f->targets.at[k] == at) {
                        f->placed |= UINT32_C(1) << index;
                        f->filled |= UINT32_C(1) << k;
                }
}

static void encode(void *arg, unsigned i, struct buf *body)
{
        const struct asking *a = arg;
        flow__layout_ref_encode(&a->findings[i].ref, body);
}

static struct err *take(void *arg, const struct scatter_part *part, struct str response)
{
        for (unsigned k = 0; k < part->count && response.n == part->count; k++)
                note(arg, part->items[k], part->to, (unsigned char)response.p[k] - 1);
        return NULL;
}

struct err *flow__findings_ask(struct node *n, const struct scatter *x, const struct bucket *b,
                               const char *without, struct slice_finding *findings, unsigned count)
{
        const struct snapshot *s = x->snap;
        struct asking a = { findings, without };
        const struct layout_list_args q = { b->bid, s->placement.epoch };
        const struct scatter_call call = { RPC_ARGS(&flow__layout_survey_spec, &q),
                                           count == 1 ? ONE_WAIT_NS : WAIT_NS, encode, take, &a };
        TRY(flow__scatter_run(n, x, &call));
        const struct cluster_member *self =
                s->target != NULL ? snapshot_member(s, str_of(s->target->id)) : NULL;
        for (unsigned i = 0; i < count && self != NULL; i++) {
                int index;
                TRY(flow__slice_index(n, b->bid, &findings[i].ref, &index));
                note(&a, i, self, index);
        }
        return NULL;
}
