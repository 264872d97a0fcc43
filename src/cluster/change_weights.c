/* cluster/change_weights.c: see weights.h. */
#include "cluster/state/change_frame.h"
#include "cluster/state/weights.h"
#include "cluster/weights.h"

static struct err *assign(struct state *s, const struct cluster_weights *w)
{
        for (unsigned i = 0; i < s->member_count; i++) {
                s->members[i].fitted = 0;
                if (w->by_size)
                        s->members[i].m.weight = 0;
        }
        for (const struct cluster_weight *one = w->list; one < w->list + w->n; one++) {
                struct member *m = cluster__state_member_of(s, one->node);
                if (m == NULL || m->m.target[0] == '\0')
                        return err_new(ERR_NODE_NOT_FOUND, "target \"" STR_FMT "\" does not exist",
                                       STR_ARG(one->node));
                m->m.weight = w->by_size ? cluster__weight_of_size(s, one->weight) : one->weight;
                if (w->by_size)
                        m->size = one->weight;
        }
        for (unsigned i = 0; i < s->member_count; i++) {
                const struct cluster_member *m = &s->members[i].m;
                if (m->target[0] != '\0' && (!w->by_size || m->weight == 0))
                        TRY(cluster__weight_check(s, m->target, m->weight));
        }
        s->by_size = w->by_size;
        return NULL;
}

struct err *cluster_set_weights(struct cluster *c, const struct cluster_weights *w)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        TRY(cluster__change_begin(c, &ch));
        if (w->smap_version != 0 && w->smap_version != ch.next.smap_version)
                return err_new(ERR_CONFLICT,
                               "the cluster map has changed since version %llu: try again",
                               (unsigned long long)w->smap_version);
        TRY(assign(&ch.next, w));
        TRY(cluster__state_place(&ch.next, false));
        return cluster__change_commit(&ch);
}

struct err *cluster_preview_weights(struct cluster *c, const struct cluster_weights *w,
                                    const struct placement *p, uint32_t *ret)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        TRY(cluster__change_begin(c, &ch));
        TRY(assign(&ch.next, w));
        TRY(cluster__weights_fit(&ch.next));
        for (unsigned i = 0; i < p->n; i++) {
                const struct member *m = cluster__state_member_of(&ch.next, str_of(p->ids[i]));
                if (m == NULL)
                        return err_new(ERR_CONFLICT, "the set of targets has changed: try again");
                ret[i] = m->fitted;
        }
        return NULL;
}
