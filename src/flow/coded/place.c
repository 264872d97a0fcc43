/* flow/coded/place.c: who keeps the slices of an object: the targets that follow its owner in the order of their weights
 * (HRW), so that the loss of one moves few slices, and the next owner has the first of them. Where targets have labels, first
 * one of each label, then the second ones, and so on: what bears the same label may be lost together.
 *
 * data + parity - 1 slices are enough: beside the whole object at its owner, `data` of them are left whatever `parity`
 * targets are lost. Small objects are not cut: `parity` further copies. */
#include "flow/coded/coded.h"
#include "meta/placement.h"

_Static_assert(CODED_MAX + 1 <= PLACEMENT_SPREAD_MAX, "all slices of an object, and the object");

/* Indexes of targets, the owner first; returns how many. */
static unsigned by_weight(const struct placement *p, uint64_t digest, unsigned want, unsigned ret[static CODED_MAX + 1])
{
        return placement_spread(p->digests, p->weights, p->domains, p->n, digest, want, ret);
}

void flow__coded_place_some(const struct snapshot *s, const struct bucket *b, uint64_t digest, uint64_t size,
                            struct coded_place *ret)
{
        unsigned order[CODED_MAX + 1];
        *ret = (struct coded_place){ .data = bucket_coding_copies(&b->coding, size) ? 1 : (unsigned)b->coding.data };
        ret->total = ret->data + (unsigned)b->coding.parity - 1;
        unsigned n = by_weight(&s->placement, digest, ret->total + 1, order);
        for (unsigned i = 1; i < n; i++)
                ret->at[i - 1] = snapshot_member(s, str_of(s->placement.ids[order[i]]));
}

struct err *flow__coded_place(const struct snapshot *s, const struct bucket *b, uint64_t digest, uint64_t size,
                              struct coded_place *ret)
{
        flow__coded_place_some(s, b, digest, size, ret);
        for (unsigned i = 0; i < ret->total; i++)
                if (ret->at[i] == NULL)
                        return err_new(ERR_UNAVAILABLE,
                                       "not enough targets: an object in %u data and %ld parity slices needs %u (have %u)",
                                       ret->data, (long)b->coding.parity, ret->total + 1, s->placement.n);
        return NULL;
}

unsigned flow__coded_holders(const struct snapshot *s, const struct bucket *b, uint64_t digest,
                             const struct cluster_member *ret[static CODED_MAX])
{
        unsigned order[CODED_MAX + 1], n = 0;
        for (unsigned i = 0; i < s->member_count && s->earlier_count > 0 && n < CODED_MAX; i++) {
                const struct cluster_member *m = &s->members[i];
                if (m->up && m->target[0] != '\0' && (s->target == NULL || strcmp(m->target, s->target->id) != 0))
                        ret[n++] = m;
        }
        if (s->earlier_count > 0)
                return n;
        unsigned all = by_weight(&s->placement, digest, (unsigned)(b->coding.data + b->coding.parity), order);
        for (unsigned i = 1; i < all; i++) {
                const struct cluster_member *m = snapshot_member(s, str_of(s->placement.ids[order[i]]));
                if (m != NULL && m->up)
                        ret[n++] = m;
        }
        return n;
}
