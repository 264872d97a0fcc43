/* store/block_sums.h: unverified ranges of data files with their stored checksums, for a receiver
 * that verifies them. A run is whole blocks of one file, or a part of one block. Threads: workers. */
#ifndef ORLOP_STORE_BLOCK_SUMS_H
#define ORLOP_STORE_BLOCK_SUMS_H

#include "store/store.h"

#define SUMMED_BLOCK ((size_t)64 << 10) /* the last block of a file can be shorter */
#define BLOCK_RUN_MAX 64u

/* Little-endian. hash_crc32c() of the block, continued from `seed`, is `crc32c`. */
struct block_sum {
        uint32_t seed, crc32c;
};

/* Whether the data is in files that stay open, and the page cache has the first run of the range. */
bool content_run_is_cached(struct content *c, uint64_t offset, uint64_t end);
/* The length of the first run of a range of such data. Reads nothing. */
uint32_t content_run_length(const struct content *c, uint64_t offset, uint64_t end);
/* Describes a run of whole blocks that the page cache has. False: use content_read(). */
bool content_run_sums(struct content *c, uint64_t offset, uint32_t length,
                      struct block_sum ret_sums[static BLOCK_RUN_MAX],
                      struct content_part *ret_file);

#endif
