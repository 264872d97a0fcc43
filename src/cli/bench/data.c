/* cli/bench/data.c: each block of an object is a slice of the pool, which a hash of the object's
 * key and the block's number selects. The hash also replaces the block's first bytes, so a block
 * from another object or offset is noticed, and storage that deduplicates gains nothing. */
#include <string.h>

#include "base/hash.h"
#include "cli/bench/bench.h"

/* The next bytes, up to n, that are contiguous in memory. They may be in *hash. */
static struct str next_span(const struct bench_cursor *at, size_t n, uint64_t *hash)
{
        const uint64_t block[] = { at->key, at->offset / BENCH_BLOCK };
        size_t within = at->offset % BENCH_BLOCK;
        *hash = hash_xxh3(block, sizeof(block));
        if (within < sizeof(*hash))
                return (struct str){ (const char *)hash + within, MIN(n, sizeof(*hash) - within) };
        return (struct str){ (const char *)at->pool->bytes + *hash % BENCH_POOL + within,
                             MIN(n, BENCH_BLOCK - within) };
}

void bench_data_fill(struct bench_cursor *at, void *p, size_t n)
{
        for (size_t done = 0; done < n;) {
                uint64_t hash;
                struct str span = next_span(at, n - done, &hash);
                memcpy((char *)p + done, span.p, span.n);
                done += span.n;
                at->offset += span.n;
        }
}

bool bench_data_check(struct bench_cursor *at, const void *p, size_t n)
{
        for (size_t done = 0; done < n;) {
                uint64_t hash;
                struct str span = next_span(at, n - done, &hash);
                const char *got = (const char *)p + done;
                if (memcmp(got, span.p, span.n) != 0) {
                        for (size_t i = 0; got[i] == span.p[i]; i++)
                                at->offset++;
                        return false;
                }
                done += span.n;
                at->offset += span.n;
        }
        return true;
}
