/* store/block_sums.c: see block_sums.h. */
#include "store/block_sums.h"

#include "store/cache.h"

#include <endian.h>

_Static_assert(SUMMED_BLOCK == (size_t)CONTENT_BLOCK, "the checksums are sent as they are stored");

uint32_t content_run_length(const struct content *c, uint64_t offset, uint64_t end)
{
        const struct content_slot *s = content__slot_at(c, offset);
        uint64_t from = offset - s->offset, to = MIN(end - s->offset, s->size);
        if (from % SUMMED_BLOCK != 0)
                return (uint32_t)MIN(to - from, SUMMED_BLOCK - from % SUMMED_BLOCK);
        if (to < s->size && to - from > SUMMED_BLOCK)
                to -= to % SUMMED_BLOCK;
        return (uint32_t)MIN(to - from, BLOCK_RUN_MAX * SUMMED_BLOCK);
}

/* Null: the run has to be read, which also reports a file that cannot be opened. */
static struct content_file *cached_file(struct content_slot *s, uint64_t offset, uint32_t length)
{
        struct content_file *f = NULL;
        AUTO_ERR struct err *e = content__slot_file(s, &f);
        return e == NULL && file_is_cached(content_file_fd(f), (int64_t)(offset - s->offset),
                                           length)
                       ? f
                       : NULL;
}

bool content_run_is_cached(struct content *c, uint64_t offset, uint64_t end)
{
        return c->nslots > 0 && c->mem == NULL && !content_is_streamed(c) &&
               cached_file(content__slot_at(c, offset), offset,
                           content_run_length(c, offset, end)) != NULL;
}

bool content_run_sums(struct content *c, uint64_t offset, uint32_t length,
                      struct block_sum ret_sums[static BLOCK_RUN_MAX],
                      struct content_part *ret_file)
{
        struct content_slot *s = content__slot_at(c, offset);
        uint64_t from = offset - s->offset;
        ASSERT(from + length <= s->size && length <= BLOCK_RUN_MAX * SUMMED_BLOCK);
        bool is_whole = from % SUMMED_BLOCK == 0 &&
                        (length % SUMMED_BLOCK == 0 || from + length == s->size);
        struct content_file *f = is_whole ? cached_file(s, offset, length) : NULL;
        if (f == NULL)
                return false;
        for (size_t i = 0; i * SUMMED_BLOCK < length; i++) {
                uint32_t seed = 0, crc = 0;
                AUTO_ERR struct err *e = content_file_sum(f, from / SUMMED_BLOCK + i, &seed, &crc);
                if (e != NULL)
                        return false;
                ret_sums[i] = (struct block_sum){ htole32(seed), htole32(crc) };
        }
        *ret_file = (struct content_part){ content_file_fd(f), (int64_t)from, length };
        return true;
}
