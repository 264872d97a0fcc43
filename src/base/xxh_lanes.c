/* base/xxh_lanes.c: the steps of xxHash's specification ("XXH64 algorithm description"); the four
 * accumulators of a message are one vector. */
#include "base/xxh_lanes.h"

#include "base/hash.h"

#ifdef __x86_64__

#include <immintrin.h>

#define AVX2 __attribute__((target("avx2")))
#define STRIPE 32u
#define PRIME_1 UINT64_C(0x9e3779b185ebca87)
#define PRIME_2 UINT64_C(0xc2b2ae3d27d4eb4f)
#define PRIME_3 UINT64_C(0x165667b19e3779f9)
#define PRIME_4 UINT64_C(0x85ebca77c2b2ae63)
#define PRIME_5 UINT64_C(0x27d4eb2f165667c5)

typedef uint64_t words __attribute__((vector_size(STRIPE)));

static uint64_t turn(uint64_t x, unsigned by)
{
        return x << by | x >> (64 - by);
}

static uint64_t take(uint64_t acc, uint64_t word)
{
        return turn(acc + word * PRIME_2, 31) * PRIME_1;
}

static uint64_t word_at(const char *p, size_t bytes)
{
        uint64_t x = 0;
        memcpy(&x, p, bytes);
        return x;
}

/* Goes on alone with a message of at least one stripe, of which `at` bytes are taken. */
static uint64_t finish(const uint64_t acc[static 4], struct str m, size_t at)
{
        uint64_t a = acc[0], b = acc[1], c = acc[2], d = acc[3];
        for (; m.n - at >= STRIPE; at += STRIPE) {
                a = take(a, word_at(m.p + at, 8));
                b = take(b, word_at(m.p + at + 8, 8));
                c = take(c, word_at(m.p + at + 16, 8));
                d = take(d, word_at(m.p + at + 24, 8));
        }
        const uint64_t all[] = { a, b, c, d };
        uint64_t h = turn(a, 1) + turn(b, 7) + turn(c, 12) + turn(d, 18);
        for (unsigned i = 0; i < 4; i++)
                h = (h ^ take(0, all[i])) * PRIME_1 + PRIME_4;
        h += m.n;
        for (; m.n - at >= 8; at += 8)
                h = turn(h ^ take(0, word_at(m.p + at, 8)), 27) * PRIME_1 + PRIME_4;
        for (; m.n - at >= 4; at += 4)
                h = turn(h ^ word_at(m.p + at, 4) * PRIME_1, 23) * PRIME_2 + PRIME_3;
        for (; at < m.n; at++)
                h = turn(h ^ word_at(m.p + at, 1) * PRIME_5, 11) * PRIME_1;
        h = (h ^ h >> 33) * PRIME_2;
        h = (h ^ h >> 29) * PRIME_3;
        return h ^ h >> 32;
}

/* The lower half of each word times the lower half of a number: what AVX2 can multiply. */
AVX2 static words by_halves(words x, uint64_t number)
{
        return (words)_mm256_mul_epu32((__m256i)x, _mm256_set1_epi64x((uint32_t)number));
}

/* The end of one take() and the beginning of the next, turn(sum, 31) * PRIME_1 + x * PRIME_2: so
 * the upper halves of both products are shifted as one. */
AVX2 static words step(words sum, words x)
{
        words turned = sum << 31 | sum >> 33;
        words x_upper = (words)_mm256_srli_epi64((__m256i)x, 32);
        words upper = by_halves(x, PRIME_2 >> 32) + by_halves(x_upper, PRIME_2) +
                      by_halves(turned, PRIME_1 >> 32) + by_halves(sum >> 1, PRIME_1);
        return by_halves(x, PRIME_2) + by_halves(turned, PRIME_1) +
               (words)_mm256_slli_epi64((__m256i)upper, 32);
}

AVX2 static words stripe_at(const char *p)
{
        words x;
        memcpy(&x, p, STRIPE);
        return x;
}

/* Each message has at least `common` bytes, a multiple of a stripe and not 0. */
AVX2 static void together(const struct str *m, size_t common, uint64_t *ret)
{
        const words first = { PRIME_1 + PRIME_2, PRIME_2, 0, -PRIME_1 };
        words sums[XXH_LANES];
        uint64_t acc[XXH_LANES][4];
        for (unsigned i = 0; i < XXH_LANES; i++)
                sums[i] = first + stripe_at(m[i].p) * PRIME_2;
        for (size_t at = STRIPE; at < common; at += STRIPE) {
#pragma GCC unroll 4
                for (unsigned i = 0; i < XXH_LANES; i++)
                        sums[i] = step(sums[i], stripe_at(m[i].p + at));
        }
        for (unsigned i = 0; i < XXH_LANES; i++)
                sums[i] = step(sums[i], (words){ 0 });
        memcpy(acc, sums, sizeof(acc));
        for (unsigned i = 0; i < XXH_LANES; i++)
                ret[i] = finish(acc[i], m[i], common);
}

#endif

void xxh_lanes(const struct str *messages, unsigned n, uint64_t *ret)
{
#ifdef __x86_64__
        size_t common = n == XXH_LANES ? SIZE_MAX : 0;
        for (unsigned i = 0; i < n; i++)
                common = MIN(common, messages[i].n / STRIPE * STRIPE);
        if (common > 0 && __builtin_cpu_supports("avx2")) {
                together(messages, common, ret);
                return;
        }
#endif
        for (unsigned i = 0; i < n; i++)
                ret[i] = hash_xxh64(messages[i].p, messages[i].n, 0);
}
