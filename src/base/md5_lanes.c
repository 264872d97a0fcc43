/* base/md5_lanes.c: the rounds of RFC 1321 on vectors of the compiler, which makes the instructions
 * of each processor out of one text. */
#include "base/md5_lanes.h"

#include <string.h>

#ifdef __x86_64__
#include <immintrin.h>
#endif

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "words are loaded as they lie");

typedef uint32_t lanes __attribute__((vector_size(4 * MD5_LANES)));
typedef uint32_t four __attribute__((vector_size(16)));
union word {
        lanes all;
        four halves[2];
};

#define INLINE static inline __attribute__((always_inline))
#define PICK __builtin_shufflevector

/* floor(2^32 * |sin(i + 1)|) */
static const uint32_t sines[64] = {
        0xd76aa478, 0xe8c7b756, 0x242070db, 0xc1bdceee, 0xf57c0faf, 0x4787c62a, 0xa8304613,
        0xfd469501, 0x698098d8, 0x8b44f7af, 0xffff5bb1, 0x895cd7be, 0x6b901122, 0xfd987193,
        0xa679438e, 0x49b40821, 0xf61e2562, 0xc040b340, 0x265e5a51, 0xe9b6c7aa, 0xd62f105d,
        0x02441453, 0xd8a1e681, 0xe7d3fbc8, 0x21e1cde6, 0xc33707d6, 0xf4d50d87, 0x455a14ed,
        0xa9e3e905, 0xfcefa3f8, 0x676f02d9, 0x8d2a4c8a, 0xfffa3942, 0x8771f681, 0x6d9d6122,
        0xfde5380c, 0xa4beea44, 0x4bdecfa9, 0xf6bb4b60, 0xbebfbc70, 0x289b7ec6, 0xeaa127fa,
        0xd4ef3085, 0x04881d05, 0xd9d4d039, 0xe6db99e5, 0x1fa27cf8, 0xc4ac5665, 0xf4292244,
        0x432aff97, 0xab9423a7, 0xfc93a039, 0x655b59c3, 0x8f0ccc92, 0xffeff47d, 0x85845dd1,
        0x6fa87e4f, 0xfe2ce6e0, 0xa3014314, 0x4e0811a1, 0xf7537e82, 0xbd3af235, 0x2ad7d2bb,
        0xeb86d391,
};
static const unsigned char turns[4][4] = {
        { 7, 12, 17, 22 }, { 5, 9, 14, 20 }, { 4, 11, 16, 23 }, { 6, 10, 15, 21 }
};
/* The order in which each round takes the words of a block. */
static const unsigned char first[4] = { 0, 1, 5, 0 }, stride[4] = { 1, 5, 3, 7 };

/* Four words of each of four messages: ret[i] has the i-th of all. */
INLINE void transpose(const unsigned char *const at[4], size_t offset, four ret[4])
{
        four a, b, c, d;
        memcpy(&a, at[0] + offset, sizeof(a));
        memcpy(&b, at[1] + offset, sizeof(b));
        memcpy(&c, at[2] + offset, sizeof(c));
        memcpy(&d, at[3] + offset, sizeof(d));
        four ab01 = PICK(a, b, 0, 4, 1, 5), ab23 = PICK(a, b, 2, 6, 3, 7);
        four cd01 = PICK(c, d, 0, 4, 1, 5), cd23 = PICK(c, d, 2, 6, 3, 7);
        ret[0] = PICK(ab01, cd01, 0, 1, 4, 5);
        ret[1] = PICK(ab01, cd01, 2, 3, 6, 7);
        ret[2] = PICK(ab23, cd23, 0, 1, 4, 5);
        ret[3] = PICK(ab23, cd23, 2, 3, 6, 7);
}

INLINE void load_block(const struct md5_lanes *l, size_t offset, union word words[16])
{
#pragma GCC unroll 4
        for (unsigned i = 0; i < 16; i += 4) {
                four low[4], high[4];
                transpose(l->at, offset + 4 * i, low);
                transpose(l->at + 4, offset + 4 * i, high);
#pragma GCC unroll 4
                for (unsigned k = 0; k < 4; k++) {
                        words[i + k].halves[0] = low[k];
                        words[i + k].halves[1] = high[k];
                }
        }
}

/* b comes last, out of the step before: what needs none of it is added first. */
INLINE void add_block(lanes state[4], const union word words[16])
{
        lanes a = state[0], b = state[1], c = state[2], d = state[3];
#pragma GCC unroll 64
        for (unsigned i = 0; i < 64; i++) {
                unsigned round = i / 16, turn = turns[round][i % 4];
                lanes x = a + sines[i] + words[(first[round] + stride[round] * i) % 16].all;
                if (round == 0)
                        x += d ^ (b & (c ^ d));
                else if (round == 1)
                        x = x + (c & ~d) + (b & d);
                else if (round == 2)
                        x += b ^ (c ^ d);
                else
                        x += c ^ (b | ~d);
                a = d;
                d = c;
                c = b;
                b += x << turn | x >> (32 - turn);
        }
        state[0] += a;
        state[1] += b;
        state[2] += c;
        state[3] += d;
}

INLINE void add_blocks(struct md5_lanes *l, size_t blocks)
{
        lanes state[4];
        union word words[16];
        memcpy(state, l->state, sizeof(state));
        for (size_t i = 0; i < blocks; i++) {
                load_block(l, i * MD5_BLOCK, words);
                add_block(state, words);
        }
        memcpy(l->state, state, sizeof(state));
}

#ifdef __x86_64__
__attribute__((target("avx2"))) static void by_avx2(struct md5_lanes *l, size_t blocks)
{
        add_blocks(l, blocks);
}

/* The same width: it has one instruction for a turn, and one for each function of three words. */
__attribute__((target("avx512vl"))) static void by_avx512(struct md5_lanes *l, size_t blocks)
{
        add_blocks(l, blocks);
}

/* The instruction overwrites its first operand, so that is d, which is known earliest. */
#define BY_TABLE(b, c, d, table)                                                                   \
        (four) _mm_ternarylogic_epi32((__m128i)(d), (__m128i)(c), (__m128i)(b), table)

/* Each step waits for four instructions. With general registers, most steps wait for five. */
__attribute__((target("avx512vl"))) static void one_by_avx512(uint32_t state[4],
                                                              const unsigned char *p, size_t blocks)
{
        four a = { state[0] }, b = { state[1] }, c = { state[2] }, d = { state[3] };
        for (; blocks > 0; blocks--, p += MD5_BLOCK) {
                const four before[4] = { a, b, c, d };
#pragma GCC unroll 64
                for (unsigned i = 0; i < 64; i++) {
                        unsigned round = i / 16, turn = turns[round][i % 4];
                        uint32_t word;
                        memcpy(&word, p + sizeof(word) * ((first[round] + stride[round] * i) % 16),
                               sizeof(word));
                        four x = a + (four){ word + sines[i] };
                        __asm__("" : "+v"(x)); /* keeps this sum ahead of the wait for b */
                        x += round == 0   ? BY_TABLE(b, c, d, 0xd8)
                             : round == 1 ? BY_TABLE(b, c, d, 0xac)
                             : round == 2 ? BY_TABLE(b, c, d, 0x96)
                                          : BY_TABLE(b, c, d, 0x63);
                        a = d;
                        d = c;
                        c = b;
                        b += x << turn | x >> (32 - turn);
                }
                a += before[0];
                b += before[1];
                c += before[2];
                d += before[3];
        }
        memcpy(state, (const uint32_t[]){ a[0], b[0], c[0], d[0] }, 4 * sizeof(state[0]));
}
#endif

/* It requires vector instructions that take one cycle, and was measured only on Intel's. */
md5_blocks_fn *md5_one_lane(void)
{
#ifdef __x86_64__
        if (md5_vectors_best() == MD5_VECTORS_AVX512 && __builtin_cpu_is("intel"))
                return one_by_avx512;
#endif
        return NULL;
}

enum md5_vectors md5_vectors_best(void)
{
#ifdef __x86_64__
        if (__builtin_cpu_supports("avx2"))
                return __builtin_cpu_supports("avx512vl") ? MD5_VECTORS_AVX512 : MD5_VECTORS_AVX2;
#endif
        return MD5_VECTORS_BASIC;
}

void md5_lanes_add(struct md5_lanes *l, size_t blocks, enum md5_vectors by)
{
        switch (by) {
#ifdef __x86_64__
        case MD5_VECTORS_AVX512:
                by_avx512(l, blocks);
                break;
        case MD5_VECTORS_AVX2:
                by_avx2(l, blocks);
                break;
#endif
        default:
                add_blocks(l, blocks);
        }
}
