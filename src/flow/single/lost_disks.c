/* flow/single/lost_disks.c: see lost_disks.h. */
#include "flow/single/lost_disks.h"

#include "store/names.h"

static bool has_one_copy(const struct snapshot *s, const struct bucket *b)
{
        return b->props.redundancy <= 1 || (s->placement.n <= 1 && s->earlier_count == 0);
}

struct err *flow_note_missed_delete(struct node *n, const struct bucket *b)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        return has_one_copy(s, b) ? store_deletes_untracked(n->store) : NULL;
}

static uint32_t weight_of(const struct placement *p, unsigned i)
{
        return p->weights != NULL ? p->weights[i] : 0;
}

/* A target keeps all its names if only other targets have left. Both lists are sorted. */
static bool keeps_its_names(const struct placement *before, const struct placement *now,
                            const char *target)
{
        unsigned kept = 0;
        for (unsigned i = 0; i < before->n; i++) {
                if (kept < now->n && before->digests[i] == now->digests[kept] &&
                    weight_of(before, i) == weight_of(now, kept))
                        kept++;
                else if (strcmp(before->ids[i], target) == 0)
                        return false;
        }
        return kept == now->n;
}

struct err *flow__note_new_owners(struct node *n, const struct snapshot *s)
{
        bool moved = false;
        if (s->target == NULL || !store_tracks_deletes(n->store))
                return NULL;
        for (unsigned i = 0; i < s->earlier_count && !moved; i++)
                moved = !keeps_its_names(&s->earlier[i], &s->placement, s->target->id);
        for (size_t i = 0; moved && i < s->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(s, i);
                if (has_one_copy(s, b) && !bck_is_system(&b->origin))
                        return store_deletes_untracked(n->store);
        }
        return NULL;
}
