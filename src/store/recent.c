/* store/recent.c: see recent.h. */
#include "store/recent.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "base/hash.h"
#include "base/macros.h"
#include "os/clock.h"

#define MEMORY_MIN ((uint64_t)256 << 20)
/* Data that is read again and again gets cached, and an epoch displaces little. */
#define KEEP_EACH 32u

#define PER_WORD 32u /* counters of two bits */
_Static_assert(RECENT_COPIED_READS <= 3, "a counter holds it");

/* With a word for each unit of `limit`, at most one counter in 32 is used. */
struct recent {
        uint64_t limit, counters;
        _Atomic uint64_t noted; /* bytes, ever */
        _Atomic uint64_t words[];
};

struct recent *recent_new(uint64_t page_cache)
{
        uint64_t limit = MAX(page_cache, MEMORY_MIN);
        struct recent *r = calloc(1, sizeof(*r) + limit / RECENT_UNIT * sizeof(r->words[0]));
        if (r == NULL)
                return NULL;
        r->limit = limit;
        r->counters = limit / RECENT_UNIT * PER_WORD;
        return r;
}

static uint64_t counter_of(const struct recent *r, uint64_t file, uint64_t offset)
{
        return hash_mix(file + offset / RECENT_UNIT) % r->counters;
}

static unsigned count_in(uint64_t word, uint64_t counter)
{
        return word >> counter % PER_WORD * 2 & 3;
}

unsigned recent_reads(const struct recent *r, uint64_t file, uint64_t offset)
{
        uint64_t counter = counter_of(r, file, offset);
        return count_in(atomic_load(&r->words[counter / PER_WORD]), counter);
}

unsigned recent_note(struct recent *r, uint64_t file, uint64_t offset, uint64_t length)
{
        if (recent_reads(r, file, offset) == 0 &&
            atomic_fetch_add(&r->noted, length) % r->limit + length >= r->limit)
                for (uint64_t i = 0; i < r->limit / RECENT_UNIT; i++)
                        atomic_store_explicit(&r->words[i], 0, memory_order_relaxed);
        uint64_t counter = counter_of(r, file, offset), one = UINT64_C(1) << counter % PER_WORD * 2;
        _Atomic uint64_t *word = &r->words[counter / PER_WORD];
        uint64_t old = atomic_load(word);
        while (count_in(old, counter) < RECENT_COPIED_READS &&
               !atomic_compare_exchange_weak(word, &old, old + one))
                continue;
        return count_in(old, counter);
}

bool recent_keeps(uint64_t salt)
{
        return hash_mix(salt ^ (uint64_t)clock_mono_ns()) % KEEP_EACH == 0;
}
