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

/* With a word for each unit of `limit`, at most one bit in 32 is set. */
struct recent {
        uint64_t limit, bits;
        _Atomic uint64_t noted; /* bytes, ever */
        _Atomic uint32_t words[];
};

struct recent *recent_new(uint64_t page_cache)
{
        uint64_t limit = MAX(page_cache, MEMORY_MIN);
        struct recent *r = calloc(1, sizeof(*r) + limit / RECENT_UNIT * sizeof(r->words[0]));
        if (r == NULL)
                return NULL;
        r->limit = limit;
        r->bits = limit / RECENT_UNIT * 32;
        return r;
}

static uint64_t bit_of(const struct recent *r, uint64_t file, uint64_t offset)
{
        return hash_mix(file + offset / RECENT_UNIT) % r->bits;
}

bool recent_has(const struct recent *r, uint64_t file, uint64_t offset)
{
        uint64_t bit = bit_of(r, file, offset);
        return atomic_load(&r->words[bit / 32]) >> bit % 32 & 1;
}

bool recent_note(struct recent *r, uint64_t file, uint64_t offset, uint64_t length)
{
        if (recent_has(r, file, offset))
                return false;
        if (atomic_fetch_add(&r->noted, length) % r->limit + length >= r->limit)
                for (uint64_t i = 0; i < r->limit / RECENT_UNIT; i++)
                        atomic_store_explicit(&r->words[i], 0, memory_order_relaxed);
        uint64_t bit = bit_of(r, file, offset);
        return !(atomic_fetch_or(&r->words[bit / 32], UINT32_C(1) << bit % 32) >> bit % 32 & 1);
}

bool recent_keeps(uint64_t salt)
{
        return hash_mix(salt ^ (uint64_t)clock_mono_ns()) % KEEP_EACH == 0;
}
