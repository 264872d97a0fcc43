/* base/md5_lanes.h: MD5 of several messages at once, one in each lane of the processor's vectors.
 *
 * Each step of MD5 waits for the one before it, so one message keeps most of a core idle: eight
 * take little longer than one. Pure; any thread. */
#ifndef ORLOP_BASE_MD5_LANES_H
#define ORLOP_BASE_MD5_LANES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define MD5_LANES 8u
#define MD5_BLOCK 64u

/* The four words of each lane's state, and where its next blocks are. */
struct md5_lanes {
        uint32_t state[4][MD5_LANES];
        const unsigned char *at[MD5_LANES];
};

enum md5_vectors { MD5_VECTORS_BASIC, MD5_VECTORS_AVX2, MD5_VECTORS_AVX512 };
/* The best that this processor has; it has those before, too. BASIC is SSE2 or NEON. */
enum md5_vectors md5_vectors_best(void);
/* Takes so many blocks of every lane into its state. */
void md5_lanes_add(struct md5_lanes *l, size_t blocks, enum md5_vectors by);

/* Takes whole blocks of one message into its state. */
typedef void md5_blocks_fn(uint32_t state[4], const unsigned char *p, size_t blocks);
/* Null: on this processor, vectors are not known to be faster than OpenSSL for one message. */
md5_blocks_fn *md5_one_lane(void);

#endif
