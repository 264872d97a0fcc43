/* store/chunk/plan.c: see plan.h. */
#include "store/chunk/plan.h"
#include "store/chunk/disks.h"
#include "store/disks/room.h"

#define CHUNK_UNIT ((uint64_t)8 << 20)
#define CHUNKS_USUAL_MAX                                                                           \
        4096u /* chunks grow so that an object has no more, unless its bucket sets their size */
#define PART_MIN ((uint64_t)1 << 20)
#define ROOM_CHECK_STEP ((uint64_t)1 << 20)

void store_set_chunk_hooks(struct store *s, struct chunk_hooks hooks)
{
        s->chunk_hooks = hooks;
}

struct chunk_policy chunk_policy_of(struct store *s, const struct obj_key *key, int64_t size)
{
        return s->chunk_hooks.policy ? s->chunk_hooks.policy(s->chunk_hooks.arg, key, size)
                                     : (struct chunk_policy){ 0 };
}

bool chunk_links_anywhere(struct store *s, const struct obj_key *key, uint64_t size)
{
        struct chunk_policy p = chunk_policy_of(s, key, (int64_t)size);
        return p.may_spread && (p.replicated || (p.limit > 0 && size >= p.limit));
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

/* Completing an upload links the chunks of its parts. The parts of a small multipart upload stay at home. */
static struct chunk_plan plan_part(const struct store *s, struct chunk_policy policy,
                                   struct chunk_plan plan)
{
        bool asked = policy.limit > 0;
        uint64_t size = (uint64_t)plan.size, chunk_size = asked ? policy.chunk_size : CHUNK_UNIT;
        if (!asked && !(plan.spreads && policy.replicated))
                return plan;
        plan.turn = policy.turn;
        if (policy.appended) { /* the size of the object is not known yet */
                plan.from = s->o.small_max + 1;
                plan.chunk_size =
                        MAX(chunk_size, plan.size < 0 ? 0 : divide_up(size, CHUNKS_USUAL_MAX));
        } else if (plan.size < 0) {
                plan.from = asked ? policy.limit : STORE_SPREAD_MIN;
                plan.chunk_size = chunk_size;
        } else if (asked && size > s->o.small_max && policy.part >= divide_up(policy.limit, size)) {
                bool few = divide_up(size, chunk_size) <= CHUNKS_USUAL_MAX / policy.part;
                plan.from = 1;
                plan.chunk_size = few ? chunk_size : size;
        } else if (policy.replicated && plan.spreads && size >= PART_MIN &&
                   policy.part > STORE_SPREAD_MIN / 2 / size) {
                plan.from = 1;
                plan.chunk_size = size; /* so that 10,000 parts fit into a record */
        }
        return plan;
}

struct chunk_plan chunk_plan_of(struct mountpath *home, struct chunk_policy policy, int64_t size)
{
        struct chunk_plan plan = {
                .size = size, .spreads = policy.may_spread && atomic_load(&home->store->nmp) > 1
        };
        uint64_t known = size > 0 ? (uint64_t)size : 0;
        if (policy.part > 0)
                return plan_part(home->store, policy, plan);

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

void chunk_plan_grow(struct chunk_plan *plan, struct mountpath *home, uint64_t size, size_t n)
{
        if (!plan->spreads || plan->size >= 0 ||
            size / ROOM_CHECK_STEP == (size + n) / ROOM_CHECK_STEP)
                return;
        uint64_t room = store__space_room(home);
        if (room >= n + 2 * CHUNK_UNIT + size / 8 || chunk_room(home->store) / 2 <= room)
                return;
        plan->from = size + 1;
        plan->chunk_size = CHUNK_UNIT;
        plan->overflows = true;
}

static uint64_t bytes_on(const struct mountpath *mp, const struct mountpath *home,
                         struct str chunks)
{
        uint64_t sum = 0;
        for (struct record_chunk c; record_chunk_next(&chunks, &c);)
                if (c.id.disk ? c.id.disk == mp->digest : mp == home)
                        sum += c.size;
        return sum;
}

/* joined_choose() gives a disk its last chunk while no disk with room has less. */
bool chunks_are_balanced(struct mountpath *home, const struct record *r)
{
        uint64_t least = UINT64_MAX, most = 0;
        for (unsigned i = 0; i < atomic_load(&home->store->nmp); i++) {
                struct mountpath *mp = home->store->mp[i];
                if (!chunk_disk_is_usable(mp) || !mountpath_enter(mp))
                        continue;
                uint64_t bytes = bytes_on(mp, home, r->chunks);
                most = MAX(most, chunk_disk_load(mp, bytes - MIN(bytes, r->max_chunk_size)));
                if (store__space_room(mp) >= r->max_chunk_size)
                        least = MIN(least, chunk_disk_load(mp, bytes));
                mountpath_leave(mp);
        }
        return most <= least;
}

uint64_t chunk_plan_next(const struct chunk_plan *plan, unsigned n, uint64_t offset)
{
        if (plan->size > (int64_t)offset)
                return MIN(plan->chunk_size, (uint64_t)plan->size - offset);
        /* The end is unknown. The size then doubles every 178 chunks, so that the list cannot overflow. */
        return n < CHUNKS_USUAL_MAX ? plan->chunk_size : MAX(plan->chunk_size, offset / 256);
}
