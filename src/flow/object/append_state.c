/* flow/object/append_state.c: see append_state.h. */
#include "flow/object/append_state.h"

#include "base/hash_copy.h"
#include "flow/work.h"

#define STATES_PER_STRIPE 32u /* 8,192 in all, of less than 1 kB each */

/* Guarded by its stripe's lock. The list begins with the last one that was written. */
struct entry {
        struct list link;
        uint64_t digest; /* of the key */
        struct data_id {
                uint64_t born, size, cksum;
        } of;
        struct append_state state;
};

static struct data_id id_of(const struct obj_meta *m)
{
        return (struct data_id){ m->born, m->size,
                                 m->cksum.n > 0 ? hash_xxh3(m->cksum.p, m->cksum.n) : 0 };
}

static void drop(struct entry *e)
{
        list_remove(&e->link);
        cksum_free(e->state.sum);
        free(e);
}

bool flow__append_state_get(struct node *n, const struct obj_key *key, const struct obj_meta *m,
                            struct append_state *ret)
{
        const uint64_t digest = obj_key_digest(key);
        const struct data_id id = id_of(m);
        struct flow_stripe *stripe = flow__stripe(n->work, digest);
        LOCK_SCOPE(&stripe->lock);
        LIST_FOREACH (at, &stripe->append_states) {
                const struct entry *e = LIST_ENTRY(at, struct entry, link);
                if (e->digest != digest || memcmp(&e->of, &id, sizeof(id)) != 0)
                        continue;
                struct cksum_ctx *sum = cksum_copy(e->state.sum);
                if (sum == NULL)
                        return false;
                *ret = e->state;
                ret->sum = sum;
                return true;
        }
        return false;
}

void flow__append_state_set(struct node *n, const struct obj_key *key, const struct obj_meta *m,
                            const struct append_state *state)
{
        struct entry *fresh = malloc(sizeof(*fresh));
        struct cksum_ctx *sum = cksum_copy(state->sum);
        if (fresh == NULL || sum == NULL) {
                free(fresh);
                cksum_free(sum);
                return;
        }
        *fresh = (struct entry){ .digest = obj_key_digest(key), .of = id_of(m), .state = *state };
        fresh->state.sum = sum;
        struct flow_stripe *stripe = flow__stripe(n->work, fresh->digest);
        unsigned others = 0;
        LOCK_SCOPE(&stripe->lock);
        list_prepend(&stripe->append_states, &fresh->link);
        LIST_FOREACH_SAFE (at, next, &stripe->append_states) {
                struct entry *e = LIST_ENTRY(at, struct entry, link);
                if (e != fresh && (e->digest == fresh->digest || ++others >= STATES_PER_STRIPE))
                        drop(e);
        }
}

void flow__append_states_free(struct node *n)
{
        for (unsigned i = 0; i < FLOW_KEY_LISTS; i++)
                LIST_FOREACH_SAFE (at, next, &n->work->stripes[i].append_states)
                        drop(LIST_ENTRY(at, struct entry, link));
}
