/* flow/replica/confirmed.c: see confirmed.h.
 *
 * A name has one set. Its tag finds its place there, but only the fingerprint counts. Each fingerprint is true by
 * itself, so threads that overwrite each other's entries need no lock. */
#include "flow/replica/confirmed.h"

#include <stdatomic.h>
#include <stdlib.h>

#define WAYS 6u

struct set {
        _Atomic uint64_t fingerprints[WAYS];
        _Atomic uint16_t tags[WAYS]; /* 0: unused */
};
struct confirmed {
        size_t n;
        struct set sets[];
};

struct confirmed *flow__confirmed_new(size_t bytes)
{
        size_t n = MAX(bytes / sizeof(struct set), (size_t)1);
        struct confirmed *t = calloc(1, sizeof(*t) + n * sizeof(struct set));
        if (t != NULL)
                t->n = n;
        return t;
}

struct place {
        struct set *set;
        uint64_t hash;
        uint16_t tag;
};

static struct place place_of(struct confirmed *t, const struct obj_key *key)
{
        uint64_t hash = hash_xxh64(key->name.p, key->name.n, key->bid);
        return (struct place){ &t->sets[hash % t->n], hash, (uint16_t)(hash >> 48 | 1) };
}

/* Two stamps that one node has given to a name never have the same fingerprint. */
static uint64_t fingerprint_of(const struct place *p, struct stamp stamp)
{
        return hash_mix(p->hash + stamp.node) ^ stamp.hlc;
}

/* Returns WAYS if there is none. */
static unsigned way_with(struct set *set, uint16_t tag)
{
        unsigned i = 0;
        while (i < WAYS && atomic_load_explicit(&set->tags[i], memory_order_relaxed) != tag)
                i++;
        return i;
}

void flow__confirmed_add(struct confirmed *t, const struct obj_key *key, struct stamp stamp)
{
        const struct place p = place_of(t, key);
        uint64_t fingerprint = fingerprint_of(&p, stamp);
        unsigned i = way_with(p.set, p.tag);
        if (i == WAYS)
                i = way_with(p.set, 0);
        if (i == WAYS)
                i = (unsigned)(hash_mix(fingerprint) % WAYS);
        atomic_store(&p.set->fingerprints[i], fingerprint);
        atomic_store(&p.set->tags[i], p.tag);
}

bool flow__confirmed_has(struct confirmed *t, const struct obj_key *key, struct stamp stamp)
{
        const struct place p = place_of(t, key);
        unsigned i = way_with(p.set, p.tag);
        return i < WAYS && atomic_load(&p.set->fingerprints[i]) == fingerprint_of(&p, stamp);
}

bool flow__confirmed_knows(struct confirmed *t, const struct obj_key *key)
{
        const struct place p = place_of(t, key);
        return way_with(p.set, p.tag) < WAYS;
}
