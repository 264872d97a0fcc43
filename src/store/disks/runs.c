/* store/disks/runs.c: see runs.h. */
#include "store/disks/runs.h"

#define FAST_NS_PER_BYTE 3 /* 333 MB/s */
/* A queue slows an SSD's reads too, so a fast read outweighs several slow ones. */
#define SCORE_FAST_READ 4
#define SCORE_MAX 64
#define SCORE_SLOW (-4)
#define SCORE_MIN (-12)
#define ROUND_BYTES ((uint64_t)1 << 30) /* a run for each waiting reader: about six seconds */
#define PAGE_CACHE_SHARE 4u

bool disk_may_seek(const struct mountpath *mp)
{
        return atomic_load(&mp->rotational) && atomic_load(&mp->speed_score) <= 0;
}

bool disk_seeks(const struct mountpath *mp)
{
        return atomic_load(&mp->rotational) && atomic_load(&mp->speed_score) <= SCORE_SLOW;
}

/* Concurrent calls can lose an update, which does no harm. */
void disk_note_read(struct mountpath *mp, uint64_t bytes, int64_t took_ns)
{
        if (!atomic_load(&mp->rotational) || bytes < LARGE_IO_SIZE)
                return;
        int score = atomic_load(&mp->speed_score);
        bool is_fast = took_ns < (int64_t)bytes * FAST_NS_PER_BYTE;
        atomic_store(&mp->speed_score,
                     is_fast ? MIN(score + SCORE_FAST_READ, SCORE_MAX) : MAX(score - 1, SCORE_MIN));
}

uint64_t disk_run_length(const struct mountpath *mp)
{
        const struct store *s = mp->store;
        uint64_t round = ROUND_BYTES;
        if (s->o.page_cache > 0)
                round = MIN(round, s->o.page_cache / PAGE_CACHE_SHARE / atomic_load(&s->nmp));
        uint64_t length =
                MIN(round / (RUN_DEPTH + atomic_load(&mp->read_queue.runs.nwaiting)), RUN_MAX);
        return MAX(length / LARGE_IO_SIZE, (uint64_t)1) * LARGE_IO_SIZE;
}
