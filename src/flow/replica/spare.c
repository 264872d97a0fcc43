/* flow/replica/spare.c: see spare.h. */
#include "flow/replica/spare.h"

#include "flow/replica/holders.h"
#include "flow/replica/roll_call.h"
#include "store/resilver.h"

bool flow__has_cloud(const struct bucket *b)
{
        return bck_is_remote(&b->bck) || b->props.backend_bck.name[0] != '\0';
}

const struct bucket *flow_any_replicated(const struct snapshot *s)
{
        for (size_t i = 0; i < s->bucket_count; i++)
                if (flow__is_replicated(s, snapshot_bucket_at(s, i)))
                        return snapshot_bucket_at(s, i);
        return NULL;
}

static bool is_unreplicated(const struct snapshot *s, const struct bucket *b)
{
        return !flow__has_cloud(b) &&
               (!flow__is_replicated(s, b) || snapshot_bucket_is_converting(s, b));
}

const struct bucket *flow_any_unreplicated(const struct snapshot *s)
{
        for (size_t i = 0; i < s->bucket_count; i++)
                if (is_unreplicated(s, snapshot_bucket_at(s, i)))
                        return snapshot_bucket_at(s, i);
        return NULL;
}

const struct bucket *flow_any_needing_away(struct node *n, const struct snapshot *s)
{
        for (size_t i = 0; i < s->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(s, i);
                if (is_unreplicated(s, b) && store_mirror_copies(n->store, b->bid) == 0)
                        return b;
        }
        return NULL;
}

unsigned flow_mirror_copies_max(const struct snapshot *s)
{
        unsigned most = 0;
        for (size_t i = 0; i < s->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(s, i);
                if (b->props.mirror.enabled && !bck_is_removed(&b->bck))
                        most = MAX(most, (unsigned)b->props.mirror.copies);
        }
        return most;
}

static bool ask(struct node *n, const struct snapshot *s, struct roll_call *roll)
{
        const struct bucket *b = flow_any_replicated(s);
        AUTO_ERR struct err *e =
                b != NULL ? flow__roll_call(n, s, b, roll) : err_static(ERR_NOT_FOUND);
        return e == NULL;
}

bool flow_is_dispensable(struct node *n, const struct snapshot *s)
{
        AUTO_ROLL_CALL struct roll_call roll = { 0 };
        bool gains = flow_any_unreplicated(s) == NULL;
        if (!ask(n, s, &roll))
                return false;
        for (size_t i = 0; i < s->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(s, i);
                if (flow__is_replicated(s, b) &&
                    flow__uncovered(s, b, roll.reports + 1, roll.targets - 1) != NULL)
                        return false;
                gains |= flow__is_replicated(s, b) && !bck_is_system(&b->bck);
        }
        return gains;
}

bool flow_repairs_a_disk(struct node *n, const struct snapshot *s)
{
        AUTO_ROLL_CALL struct roll_call roll = { 0 };
        return ask(n, s, &roll) && roll.doubtful;
}
