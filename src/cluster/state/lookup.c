/* cluster/state/lookup.c: what is read off a snapshot about members, owners and placements. Nothing here can fail. */
#include "cluster/state/state.h"
#include "cluster/successor.h"
#include "meta/placement.h"
#include "meta/upload_key.h"

#define FEW_MEMBERS 12u /* are compared faster one by one */

uint64_t snapshot_digest(const struct bucket *b, struct str object)
{
        uint64_t given;
        if (upload_key_number(object, UPLOAD_KEY_TARGET_AT, &given) && bck_is_system(&b->origin))
                return given;
        return placement_object_digest(&b->origin, object);
}

int placement_owner(const struct placement *p, uint64_t digest)
{
        return p->n ? (int)placement_choose(p->digests, p->weights, p->n, digest) : -1;
}

bool placement_concerns(const struct placement *p, uint64_t bid)
{
        return p->until_bid == 0 || (bid & ~BID_AIS) < p->until_bid;
}

bool snapshot_bucket_is_settled(const struct snapshot *s, uint64_t bid)
{
        for (unsigned i = 0; i < s->earlier_count; i++)
                if (placement_concerns(&s->earlier[i], bid))
                        return false;
        return true;
}

const struct cluster_node *snapshot_owner_of(const struct snapshot *s, uint64_t digest)
{
        if (s->placement.n == 0)
                return NULL;
        size_t i = placement_choose(s->placement.digests, s->placement.weights, s->placement.n, digest);
        return snapshot_node(s, str_of(s->placement.ids[i]));
}

bool snapshot_owns(const struct snapshot *s, uint64_t digest)
{
        int i = s->target ? placement_owner(&s->placement, digest) : -1;
        return i >= 0 && strcmp(s->placement.ids[i], s->target->id) == 0;
}

bool snapshot_is_unsettled(const struct snapshot *s, uint64_t bid, uint64_t digest)
{
        for (unsigned k = 0; k < s->earlier_count; k++) {
                const struct placement *p = &s->earlier[k];
                int i = placement_concerns(p, bid) ? placement_owner(p, digest) : -1;
                if (i >= 0 && p->pending[i] && !(s->target && strcmp(p->ids[i], s->target->id) == 0))
                        return true;
        }
        return false;
}

bool snapshot_is_pending(const struct snapshot *s, struct str target)
{
        for (unsigned i = 0; i < s->earlier_count; i++)
                for (unsigned k = 0; k < s->earlier[i].n; k++)
                        if (s->earlier[i].pending[k] && str_eq(str_of(s->earlier[i].ids[k]), target))
                                return true;
        return false;
}

bool snapshot_is_moving(const struct snapshot *s)
{
        for (unsigned i = 0; i < s->earlier_count; i++)
                for (unsigned k = 0; k < s->earlier[i].n; k++)
                        if (s->earlier[i].pending[k] && snapshot_node(s, str_of(s->earlier[i].ids[k])))
                                return true;
        return false;
}

bool snapshot_misses_target(const struct snapshot *s)
{
        for (unsigned i = 0; i < s->member_count; i++)
                if (!s->members[i].up && snapshot_is_pending(s, str_of(s->members[i].target)))
                        return true;
        return false;
}

static bool is_id(struct str id, const char *have)
{
        return id.n > 0 && id.n <= NODE_ID_MAX && memcmp(id.p, have, id.n) == 0 && have[id.n] == '\0';
}

static int member_cmp(const void *id, const void *member)
{
        return str_cmp(*(const struct str *)id, str_of(((const struct cluster_member *)member)->id));
}

static int node_cmp(const void *id, const void *node)
{
        return str_cmp(*(const struct str *)id, str_of(((const struct cluster_node *)node)->id));
}

/* By the IDs that are sorted: those of members, and of targets that are up. */
static const struct cluster_member *search_member(const struct snapshot *s, struct str id)
{
        const struct cluster_node *t = s->target_count ? bsearch(&id, s->nodes + s->proxy_count, s->target_count, sizeof(*t), node_cmp) : NULL;
        struct str member = t ? str_of(t->member) : id;
        return bsearch(&member, s->members, s->member_count, sizeof(*s->members), member_cmp);
}

const struct cluster_member *snapshot_member(const struct snapshot *s, struct str id)
{
        const struct cluster_member *found = s->member_count > FEW_MEMBERS ? search_member(s, id) : NULL;
        if (found)
                return found;
        for (unsigned i = 0; i < s->member_count; i++) {
                const struct cluster_member *m = &s->members[i];
                if (is_id(id, m->id) || is_id(id, m->proxy) || is_id(id, m->target))
                        return m;
        }
        return NULL;
}

const struct cluster_member *cluster_leader(const struct snapshot *s)
{
        return s->primary ? snapshot_member(s, str_of(s->primary->member)) : NULL;
}

bool cluster_label_check(struct str label)
{
        for (size_t i = 0; i < label.n; i++)
                if (label.p[i] <= ' ' || label.p[i] > '~')
                        return false;
        return label.n > 0 && label.n <= CLUSTER_LABEL_MAX;
}

const struct cluster_member *snapshot_successor(const struct snapshot *s, const struct cluster_member *old)
{
        for (unsigned i = 0; i < s->member_count; i++) {
                const struct cluster_member *m = &s->members[i];
                if (old->port != 0 && m->up && m->port == old->port && strcmp(m->host, old->host) == 0 && m->joined_ns > old->joined_ns)
                        return m;
        }
        return NULL;
}
