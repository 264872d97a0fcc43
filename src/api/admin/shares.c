/* api/admin/shares.c: see shares.h. */
#include "api/admin/shares.h"

#include "meta/weights.h"

/* Of what would be usable without labels. Zones of 2, 1 and 1 nodes have 75%, and get no warning. */
#define USABLE_MIN 0.7

struct division {
        double *shares; /* by the index in the placement */
        double usable;
        unsigned fullest; /* the target that fills up first */
};

static const struct cluster_member *member_at(const struct snapshot *s, unsigned i)
{
        return snapshot_member(s, str_of(s->placement.ids[i]));
}

static double size_of(const struct snapshot *s, unsigned i)
{
        const struct cluster_member *m = member_at(s, i);
        return m != NULL && m->weight != 0 ? (double)m->weight : 1;
}

/* Fills d->shares, which the caller provides. */
static struct err *divide(const struct snapshot *s, const unsigned *domains, unsigned width,
                          struct division *d)
{
        const struct placement *p = &s->placement;
        double stored = 0, size = 0, highest = 0;
        if (d->shares == NULL || !weights_shares(p->weights, domains, NULL, p->n, width, d->shares))
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < p->n; i++) {
                double own = size_of(s, i);
                stored += d->shares[i];
                size += own;
                if (d->shares[i] / own > highest) {
                        highest = d->shares[i] / own;
                        d->fullest = i;
                }
        }
        d->usable = highest > 0 ? MIN(stored / size / highest, 1.0) : 1;
        return NULL;
}

/* {REDUNDANCY: WIDTH} of the buckets. */
static json_t *redundancies_of(const struct snapshot *s)
{
        json_t *widths = json_object();
        for (size_t i = 0; i < s->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(s, i);
                char text[24];
                if (!bck_is_system(&b->bck) && !bck_is_removed(&b->bck))
                        json_object_set_new(widths, bucket_redundancy_text(&b->props, text),
                                            json_integer(bucket_width(&b->props)));
        }
        return widths;
}

static unsigned width_at(void *at)
{
        return (unsigned)json_integer_value(json_object_iter_value(at));
}

struct err *shares_describe(const struct snapshot *s, json_t **ret)
{
        const struct placement *p = &s->placement;
        AUTO_JSON json_t *widths = redundancies_of(s), *all = json_array();
        AUTO_FREE double *shares = calloc((size_t)p->n + 1, sizeof(*shares));
        if (widths == NULL || all == NULL)
                return err_static(ERR_NO_MEMORY);
        for (void *at = json_object_iter(widths); at != NULL;
             at = json_object_iter_next(widths, at)) {
                struct division d = { .shares = shares };
                TRY(divide(s, p->domains, width_at(at), &d));
                json_t *targets = json_object();
                for (unsigned i = 0; i < p->n; i++)
                        json_object_set_new(targets, p->ids[i], json_real(shares[i]));
                if (json_array_append_new(all, json_pack("{s:s, s:f, s:o}", "redundancy",
                                                         json_object_iter_key(at), "usable",
                                                         d.usable, "targets", targets)) != 0)
                        return err_static(ERR_NO_MEMORY);
        }
        *ret = json_incref(all);
        return NULL;
}

/* A node that is down or in maintenance makes its domain smaller only for a while. */
static bool is_complete_and_labelled(const struct snapshot *s)
{
        unsigned targets = 0;
        bool labelled = false;
        for (const struct cluster_member *m = s->members; m < s->members + s->member_count; m++) {
                targets += m->target[0] != '\0' && !(m->target_flags & NODE_DECOMMISSION);
                labelled |= m->target[0] != '\0' && m->label[0] != '\0';
        }
        return labelled && targets == s->placement.n;
}

struct err *shares_warn(const struct snapshot *s, json_t *warnings)
{
        if (!is_complete_and_labelled(s))
                return NULL;
        AUTO_JSON json_t *widths = redundancies_of(s);
        AUTO_FREE double *shares = calloc((size_t)s->placement.n + 1, sizeof(*shares));
        for (void *at = json_object_iter(widths); at != NULL;
             at = json_object_iter_next(widths, at)) {
                struct division unlabelled = { .shares = shares }, d = { .shares = shares };
                TRY(divide(s, NULL, width_at(at), &unlabelled));
                TRY(divide(s, s->placement.domains, width_at(at), &d));
                const struct cluster_member *m = member_at(s, d.fullest);
                if (m == NULL || d.usable >= USABLE_MIN * unlabelled.usable)
                        continue;
                json_array_append_new(
                        warnings,
                        json_sprintf("the failure domains are uneven: with redundancy %s, node %s "
                                     "(%s) stores a part of %.0f%% of the objects, and is full "
                                     "when %.0f%% of the cluster's capacity is used: add nodes to "
                                     "its failure domain, or give it the label of another one",
                                     json_object_iter_key(at), m->id,
                                     m->label[0] != '\0' ? m->label : "no label",
                                     100 * shares[d.fullest], 100 * d.usable));
        }
        return NULL;
}
