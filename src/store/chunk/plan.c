/* store/chunk/plan.c: see plan.h. */
#include "store/chunk/plan.h"
#include "store/chunk/disks.h"
#include "store/disks/room.h"

#define CHUNK_UNIT ((uint64_t)8 << 20)
#define CHUNKS_USUAL_MAX                                                                           \
        4096u /* chunks grow so that an object has no more, unless its bucket sets their size */
#define PART_MIN ((uint64_t)1 << 20)

void store_set_chunk_hooks(struct store *s, struct chunk_hooks hooks)
{
        s->chunk_hooks = hooks;
}

struct chunk_policy chunk_policy_of(struct store *s, const struct obj_key *key, int64_t size)
{
        return s->chunk_hooks.policy ? s->chunk_hooks.policy(s->chunk_hooks.arg, key, size)
                                     : (struct chunk_policy){ 0 };
}

uint64_t chunk_room(struct store *s)
{
        dev_t seen[STORE_MOUNTPATHS_MAX];
        uint64_t room = 0;
        for (unsigned i = 0, n = 0; i < atomic_load(&s->nmp); i++) {
                struct mountpath *mp = s->mp[i];
                if (!chunk_disk_is_usable(mp) || !mountpath_enter(mp))
                        continue;
                bool shared = false;
                for (unsigned k = 0; k < n; k++)
                        shared |= seen[k] == mp->dev;
                seen[n++] = mp->dev;
                room += shared ? 0 : store__space_room(mp);
                mountpath_leave(mp);
        }
        return room;
}

static uint64_t divide_up(uint64_t a, uint64_t b)
{
        return a / b + (a % b != 0);
}

/* A part stays one chunk, so that 10,000 parts fit into a record. The parts of a small upload stay at home. */
static struct chunk_plan plan_part(unsigned part, int64_t size)
{
        if (size < (int64_t)PART_MIN || part - 1 < STORE_SPREAD_MIN / 2 / (uint64_t)size)
                return (struct chunk_plan){ 0 };
        return (struct chunk_plan){ .from = 1,
                                    .chunk_size = (uint64_t)size,
                                    .size = size,
                                    .turn = part - 1,
                                    .spreads = true };
}

struct chunk_plan chunk_plan_of(struct mountpath *home, struct chunk_policy policy, int64_t size)
{
        struct chunk_plan plan = {
                .size = size, .spreads = policy.may_spread && atomic_load(&home->store->nmp) > 1
        };
        uint64_t known = size > 0 ? (uint64_t)size : 0;
        if (policy.part > 0)
                return plan.spreads && policy.replicated ? plan_part(policy.part, size) : plan;

        bool asked = policy.limit > 0 && (size < 0 || known >= policy.limit);
        bool large = plan.spreads && (size < 0 || known >= STORE_SPREAD_MIN) &&
                     (policy.replicated || (size > 0 && known > store__space_room(home) &&
                                            known <= chunk_room(home->store)));
        if (asked && !(large && size < 0 && policy.limit > STORE_SPREAD_MIN)) {
                plan.from = size < 0 ? policy.limit : 1;
                plan.chunk_size = MAX(policy.chunk_size, divide_up(known, STORE_CHUNKS_MAX));
        } else if (large) {
                plan.from = size < 0 ? STORE_SPREAD_MIN : 1;
                plan.chunk_size =
                        MAX(divide_up(known, CHUNKS_USUAL_MAX * CHUNK_UNIT), UINT64_C(1)) *
                        CHUNK_UNIT;
        }
        return plan;
}

uint64_t chunk_plan_next(const struct chunk_plan *plan, unsigned n, uint64_t offset)
{
        if (plan->size > (int64_t)offset)
                return MIN(plan->chunk_size, (uint64_t)plan->size - offset);
        /* The end is unknown. The size then doubles every 178 chunks, so that the list cannot overflow. */
        return n < CHUNKS_USUAL_MAX ? plan->chunk_size : MAX(plan->chunk_size, offset / 256);
}
