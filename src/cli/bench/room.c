/* cli/bench/room.c: keeps a run from filling the cluster.
 *
 * At space.highwm, targets evict objects and purge retained buckets. So a run plans for at most
 * half of the room below that mark, and stops writing when only the other half is left, whoever
 * has used the first. It asks the cluster again after each window of bytes, and once a second.
 * The cluster's figure lacks at most two windows of each host: one that is in flight, and one that
 * the host may still begin. So even eight hosts that write at the same moment stay below the mark. */
#include "cli/bench/bench.h"
#include "cli/usable.h"
#include "os/clock.h"

#define WINDOWS 32 /* of the room */
#define CHECK_NS NS_PER_SEC
#define COST_MIN ((uint64_t)4096) /* covers the metadata of a tiny object */

static const char FIGURE[] = "reported_bytes_below_highwm";

static uint64_t cost_of(uint64_t size)
{
        return MAX(size, COST_MIN);
}

static bool has(const json_t *row, const char *key)
{
        return json_is_integer(json_object_get(row, key));
}

void bench_room_measure(struct bench *b)
{
        AUTO_JSON json_t *row = b->other_store ? NULL : cli_usable_of(b->cli, &b->at.bucket);
        struct bench_room *r = &b->room;
        r->limited = has(row, FIGURE);
        r->complete = has(row, "bytes_below_highwm");
        r->at_start = cli__number(row, FIGURE);
        r->objects = has(row, "objects") ? cli__number(row, "objects") : UINT64_MAX;
        r->window = r->at_start / WINDOWS;
        r->limit = r->at_start / 2;
        if (!r->limited)
                cli__error("warning: the room in the bucket is unknown, because the store "
                           "provides no estimate: check that --size fits, with its redundancy");
        else if (!r->complete)
                cli__error("warning: the room on some targets is unknown, because they do not "
                           "report it: the run is limited only by the room on the others");
}

/* If the cluster does not respond, the last limit remains. */
static void check(struct bench *b)
{
        struct bench_room *r = &b->room;
        r->finished_at_check = r->finished; /* the response includes at least these */
        AUTO_JSON json_t *row = cli_usable_of(b->cli, &b->at.bucket);
        uint64_t now = cli__number(row, FIGURE), spared = r->at_start - r->at_start / 2;
        if (has(row, FIGURE))
                r->limit = r->finished_at_check + (now - MIN(now, spared));
        r->checked_ns = clock_mono_ns();
}

void bench_room_renew(struct bench *b, uint64_t size)
{
        struct bench_room *r = &b->room;
        uint64_t cost = cost_of(size), taken = r->taken, allowed = r->allowed;
        if (!r->limited || r->used_up)
                return;
        bool runs_low = taken + MAX(r->window / 2, cost) > allowed;
        /* At the limit, a check can allow more only when the writes in flight are complete. */
        bool may_grow = allowed < r->limit ? allowed < taken + MAX(r->window, cost)
                                           : taken + cost > allowed && r->finished == taken;
        if (!(runs_low && may_grow) && clock_mono_ns() - r->checked_ns < CHECK_NS)
                return;
        check(b);
        r->allowed = MIN(r->limit, r->taken + MAX(r->window, cost));
        r->used_up = r->finished_at_check + cost > r->limit;
}

bool bench_room_take(struct bench_room *r, uint64_t size)
{
        uint64_t taken = r->taken;
        while (!r->limited || taken + cost_of(size) <= r->allowed)
                if (atomic_compare_exchange_weak(&r->taken, &taken, taken + cost_of(size)))
                        return true;
        return false;
}

void bench_room_finish(struct bench_room *r, uint64_t size)
{
        r->finished += cost_of(size);
}
