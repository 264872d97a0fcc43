/* os/buffers.c: see buffers.h. */
#include "os/buffers.h"

#include <stdlib.h>

#include "os/bulk.h"
#include "os/thread.h"

#define BUFFERS_MIN 4u
#define BUFFERS_MAX 4096u
#define SHARE_MIN 2u
#define SPARE_GROWTH_MAX 16u

struct buffers {
        unsigned max;
        struct mutex lock; /* guards the rest */
        unsigned taken;
        unsigned nspare, least_spare; /* the latter since the last trim */
        char *spare[];                /* a stack */
};

struct buffers *buffers_new(uint64_t bytes)
{
        uint64_t share = MIN(bytes / LARGE_IO_SIZE, (uint64_t)BUFFERS_MAX);
        unsigned max = MAX((unsigned)share, BUFFERS_MIN);
        struct buffers *b = calloc(1, sizeof(*b) + max * sizeof(b->spare[0]));
        if (b == NULL)
                return NULL;
        b->max = max;
        mutex_init(&b->lock, "direct buffers", RANK_LEAF);
        return b;
}

void buffers_free(struct buffers *b)
{
        if (b == NULL)
                return;
        ASSERT(b->taken == 0);
        while (b->nspare > 0)
                bulk_unmap(b->spare[--b->nspare], LARGE_IO_SIZE);
        mutex_fini(&b->lock);
        free(b);
}

/* Before Linux 6.7, the kernel does not align a mapping for huge pages. */
static char *map_aligned(void)
{
        char *p = bulk_map(2 * LARGE_IO_SIZE);
        if (p == NULL)
                return NULL;
        size_t before = -(uintptr_t)p % LARGE_IO_SIZE;
        if (before > 0)
                bulk_unmap(p, before);
        bulk_unmap(p + before + LARGE_IO_SIZE, LARGE_IO_SIZE - before);
        return p + before;
}

/* False: the pool is exhausted. *ret is null if the buffer has to be mapped. */
static bool claim(struct buffers *b, char **ret)
{
        LOCK_SCOPE(&b->lock);
        if (b->taken == b->max)
                return false;
        b->taken++;
        *ret = b->nspare > 0 ? b->spare[--b->nspare] : NULL;
        b->least_spare = MIN(b->least_spare, b->nspare);
        return true;
}

char *buffers_take(struct buffers *b)
{
        char *p = NULL;
        if (!claim(b, &p) || p != NULL)
                return p;
        p = map_aligned();
        if (p == NULL) {
                LOCK_SCOPE(&b->lock);
                b->taken--;
        }
        return p;
}

static bool can_spare(struct buffers *b)
{
        LOCK_SCOPE(&b->lock);
        return b->taken < b->max / 2 && (b->nspare > 0 || b->taken < SPARE_GROWTH_MAX);
}

char *buffers_take_spare(struct buffers *b)
{
        return can_spare(b) ? buffers_take(b) : NULL;
}

void buffers_give(struct buffers *b, char *p)
{
        if (p == NULL)
                return;
        LOCK_SCOPE(&b->lock);
        ASSERT(b->taken > 0 && b->nspare < b->max);
        b->taken--;
        b->spare[b->nspare++] = p;
}

size_t buffers_bytes(struct buffers *b)
{
        LOCK_SCOPE(&b->lock);
        return (size_t)(b->taken + b->nspare) * LARGE_IO_SIZE;
}

unsigned buffers_left(struct buffers *b)
{
        LOCK_SCOPE(&b->lock);
        return b->max - b->taken;
}

unsigned buffers_for_read_ahead(struct buffers *b)
{
        unsigned most = b->max - b->max / 4;
        LOCK_SCOPE(&b->lock);
        return most - MIN(most, b->taken);
}

unsigned buffers_share(struct buffers *b, unsigned own, unsigned readers)
{
        ASSERT(readers > 0);
        unsigned most = b->max / 2 + own;
        LOCK_SCOPE(&b->lock);
        unsigned left = most - MIN(most, b->taken);
        return MAX(left / readers, SHARE_MIN);
}

static char *take_unneeded(struct buffers *b)
{
        LOCK_SCOPE(&b->lock);
        if (b->least_spare == 0) {
                b->least_spare = b->nspare;
                return NULL;
        }
        b->least_spare--;
        return b->spare[--b->nspare];
}

void buffers_trim(struct buffers *b)
{
        for (char *p; b != NULL && (p = take_unneeded(b)) != NULL;)
                bulk_unmap(p, LARGE_IO_SIZE);
}
