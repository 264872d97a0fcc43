/* flow/object/protection.c: see protection.h. */
#include "flow/object/protection.h"

#include "flow/layout/layout.h"

static bool has_copy(const struct snapshot *s, const struct bucket *b, uint64_t digest,
                     const char *target)
{
        const struct cluster_member *m = snapshot_member(s, str_of(target));
        for (unsigned i = 0; i < s->earlier_count; i++)
                if (placement_concerns(&s->earlier[i], b->bid) &&
                    !flow__holds(&s->earlier[i], b, digest, target))
                        return false;
        return m != NULL && m->up;
}

struct flow_protection flow_protection(const struct snapshot *s, const struct bucket *b,
                                       struct str name, const struct obj_meta *m)
{
        struct flow_protection p = { .copies = m->copies };
        if (m->layout != 0) {
                p.data = layout_data(m->layout);
                p.parity = layout_width(m->layout) - p.data;
        }
        if (m->copies == 0 || m->layout != 0 || !flow__is_replicated(s, b))
                return p;
        uint64_t digest = snapshot_digest(b, name);
        struct holders h = flow__holders(&s->placement, b, digest);
        for (unsigned i = 1; i < h.n; i++)
                if (has_copy(s, b, digest, s->placement.ids[h.at[i]]))
                        p.others[p.nothers++] = s->placement.ids[h.at[i]];
        p.copies += p.nothers * (b->props.mirror.enabled ? m->copies : 1);
        return p;
}

unsigned flow_listed_copies(const struct snapshot *s, const struct bucket *b, struct str name,
                            const struct obj_meta *m)
{
        return flow__is_sliced(b, m->size, STORE_SMALL_MAX_DEFAULT)
                       ? m->copies
                       : flow_protection(s, b, name, m).copies;
}
