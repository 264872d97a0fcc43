/* host/choice.c: see choice.h.
 *
 * Each target has a level, which a timeout raises until it responds again, or for a few seconds. A read goes to a holder of the lowest level, and
 * waits four times as long at each level. So a slow target is avoided, but when all targets are slow, reads stop moving
 * on and add no load. A target that usually responds much later than the other holders gets the first level too. */
#include "host/choice.h"

#include "base/hash.h"

#include <stdatomic.h>
#include <stdlib.h>

#define PEERS 1024u
#define REMEMBER_NS (3 * NS_PER_SEC) /* longer than a failover */
#define TRANSFER_LOAD 4u             /* a call that waits for its response counts 1 */
#define SAMPLES_MIN 16u              /* before a target's usual delay is compared */
#define SLOWER_TIMES 4               /* healthy targets differ less, even if their caches do */
#define SLOWER_BY_NS (5 * NS_PER_MS) /* less may be the scheduler's delay */

enum { LEVEL_UNLIMITED = 2, LEVEL_FAILED };

/* Targets may share one. The level then belongs to the last one that has failed. */
struct host_peer {
        atomic_uint load, level, samples;
        _Atomic uint64_t id;
        _Atomic int64_t usual_ns; /* a moving average of the time until its data begins */
        _Atomic int64_t until_ns; /* clock_mono_coarse */
        _Atomic int64_t since_ns; /* the same: the level ends if it is heard after that */
        _Atomic int64_t heard_ns; /* the same: when it last began or finished a response */
};
struct host_peers {
        struct host_peer of[PEERS];
};

struct host_peers *host_peers_new(void)
{
        return calloc(1, sizeof(struct host_peers));
}

static uint64_t id_of(const char *id)
{
        return hash_xxh64(id, strlen(id), 0);
}

static struct host_peer *peer_of(struct host_peers *peers, const char *id)
{
        return &peers->of[id_of(id) % PEERS];
}

static unsigned level_of(struct host_peer *p, uint64_t id)
{
        bool lasts = clock_mono_coarse_ns() < p->until_ns && p->heard_ns <= p->since_ns;
        return lasts && p->id == id ? p->level : 0;
}

static void set_level(struct host_peer *p, uint64_t id, unsigned level)
{
        p->id = id;
        p->level = level;
        p->since_ns = clock_mono_coarse_ns();
        p->until_ns = p->since_ns + REMEMBER_NS;
}

bool host_peer_is_avoided(struct host_peers *peers, const char *id)
{
        return level_of(peer_of(peers, id), id_of(id)) > 0;
}

void host_peer_failed(struct host_peers *peers, const char *id)
{
        set_level(peer_of(peers, id), id_of(id), LEVEL_FAILED);
}

void host_peer_was_slow(struct host_peers *peers, const char *id)
{
        set_level(peer_of(peers, id), id_of(id), 1);
}

struct host_peer *host_transfer_begin(struct host_peers *peers, const char *id)
{
        struct host_peer *p = peer_of(peers, id);
        p->load += TRANSFER_LOAD;
        return p;
}

void host_transfer_end(struct host_peer *p)
{
        if (p == NULL)
                return;
        p->load -= TRANSFER_LOAD;
        p->heard_ns = clock_mono_coarse_ns();
}

/* ---- the candidates ---- */

void host_choice_add(struct host_choice *c, const void *holder, const char *id, bool owner,
                     bool near)
{
        ASSERT(holder != NULL && c->n < HOST_CANDIDATES_MAX);
        c->all[c->n++] = (struct host_candidate){ .holder = holder,
                                                  .id = id_of(id),
                                                  .peer = peer_of(c->peers, id),
                                                  .owner = owner,
                                                  .near = near };
}

static int64_t first_patience(const struct host_choice *c)
{
        return c->first_patience_ns != 0 ? c->first_patience_ns : HOST_PATIENCE_NS;
}

static unsigned level_in_read(const struct host_candidate *x)
{
        return MAX(level_of(x->peer, x->id), x->timeouts);
}

/* Whether x, which comes later in the order, is chosen all the same. An object that always comes from its owner is cached
 * only once, so a small difference of load does not count. */
static bool is_better(const struct host_choice *c, const struct host_candidate *x,
                      const struct host_candidate *best)
{
        unsigned level = level_in_read(x), best_level = level_in_read(best), load = x->peer->load;
        if (level != best_level || !c->by_load)
                return level < best_level;
        if (x->near != best->near)
                return x->near;
        return (c->evenly ? load : load + load / 2 + TRANSFER_LOAD) < best->peer->load;
}

static struct host_candidate *best_of(struct host_choice *c)
{
        struct host_candidate *best = NULL;
        bool has_others = false;
        for (struct host_candidate *x = c->all; x < c->all + c->n; x++) {
                if (x->used)
                        continue;
                has_others |= !x->owner;
                if (best == NULL || is_better(c, x, best))
                        best = x;
        }
        return has_others || c->without_fallback ? best : NULL;
}

const void *host_choice_peek(struct host_choice *c)
{
        const struct host_candidate *x = best_of(c);
        return x != NULL ? x->holder : NULL;
}

/* ---- one call ---- */

const void *host_choice_next(struct host_choice *c)
{
        ASSERT(c->current == NULL);
        c->current = best_of(c);
        if (c->current == NULL)
                return NULL;
        c->level = level_in_read(c->current);
        c->began_ns = clock_mono_coarse_ns();
        c->timed_out = false;
        c->current->peer->load++;
        return c->current->holder;
}

/* A target that serves other reads meanwhile gets longer, because a full network card delays and drops packets. */
bool host_choice_gives_up(void *choice, int64_t waited_ns)
{
        struct host_choice *c = choice;
        if (c->level >= LEVEL_UNLIMITED)
                return false;
        int64_t patience = first_patience(c) << 2 * c->level;
        bool is_silent = clock_mono_coarse_ns() - c->current->peer->heard_ns >= patience;
        c->timed_out = waited_ns >= (is_silent ? patience : 4 * patience);
        return c->timed_out;
}

/* Threads may overwrite each other's samples. */
static void add_sample(struct host_peer *p, int64_t took_ns)
{
        p->usual_ns = p->usual_ns + (took_ns - p->usual_ns) / (int64_t)SAMPLES_MIN;
        if (p->samples < SAMPLES_MIN)
                p->samples++;
}

/* This response must be late too, so that a target that has recovered is used again at once. */
static bool is_outlier(const struct host_choice *c, const struct host_candidate *x, int64_t took_ns)
{
        int64_t delay = MIN(took_ns, (int64_t)x->peer->usual_ns);
        for (const struct host_candidate *other = c->all; other < c->all + c->n; other++)
                if (other != x && (other->peer->samples < SAMPLES_MIN ||
                                   delay < SLOWER_TIMES * other->peer->usual_ns + SLOWER_BY_NS))
                        return false;
        return c->n > 1 && x->peer->samples >= SAMPLES_MIN;
}

void host_choice_done(struct host_choice *c, bool responded)
{
        struct host_candidate *x = c->current;
        int64_t took_ns = clock_mono_coarse_ns() - c->began_ns;
        c->current = NULL;
        x->peer->load--;
        x->used = !c->timed_out;
        if (responded)
                x->peer->heard_ns = c->began_ns + took_ns;
        if (c->timed_out) {
                x->timeouts = c->level + 1;
                set_level(x->peer, x->id, x->timeouts);
        } else if (!responded) {
                set_level(x->peer, x->id, LEVEL_FAILED);
        } else if (c->level > 0 && took_ns > first_patience(c)) {
                set_level(x->peer, x->id, MIN(c->level, (unsigned)LEVEL_UNLIMITED));
        } else if (c->by_load && x->peer->load < TRANSFER_LOAD) { /* or this node delays it */
                add_sample(x->peer, took_ns);
                if (is_outlier(c, x, took_ns)) {
                        set_level(x->peer, x->id, 1);
                        x->peer->since_ns = INT64_MAX;
                }
        }
}
