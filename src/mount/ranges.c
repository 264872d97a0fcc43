/* mount/ranges.c: see ranges.h. */
#include "mount/ranges.h"

#include <stdlib.h>
#include <string.h>

#include "base/macros.h"

#define BLOCK 4096u

static size_t first_reaching(const struct ranges *r, uint64_t end)
{
        size_t low = 0, high = r->n;
        while (low < high) {
                size_t middle = low + (high - low) / 2;
                if (r->v[middle].end < end)
                        low = middle + 1;
                else
                        high = middle;
        }
        return low;
}

bool mount__ranges_add(struct ranges *r, uint64_t start, uint64_t end)
{
        if (start == end)
                return true;
        if (r->n == r->cap) {
                struct byte_range *v = realloc(r->v, (2 * r->cap + 4) * sizeof(*v));
                if (!v)
                        return false;
                r->v = v;
                r->cap = 2 * r->cap + 4;
        }
        size_t first = first_reaching(r, start), after = first;
        for (; after < r->n && r->v[after].start <= end; after++) {
                start = MIN(start, r->v[after].start);
                end = MAX(end, r->v[after].end);
        }
        memmove(r->v + first + 1, r->v + after, (r->n - after) * sizeof(*r->v));
        r->v[first] = (struct byte_range){ start, end };
        r->n = r->n + 1 - (after - first);
        return true;
}

void mount__ranges_cut(struct ranges *r, uint64_t end)
{
        while (r->n > 0 && r->v[r->n - 1].start >= end)
                r->n--;
        if (r->n > 0)
                r->v[r->n - 1].end = MIN(r->v[r->n - 1].end, end);
}

struct byte_range mount__ranges_next(const struct ranges *r, uint64_t at)
{
        size_t i = first_reaching(r, at + 1);
        return i < r->n ? r->v[i] : (struct byte_range){ UINT64_MAX, UINT64_MAX };
}

static uint64_t block_start(uint64_t offset)
{
        return offset / BLOCK * BLOCK;
}

static uint64_t block_end(uint64_t offset)
{
        return block_start(offset + BLOCK - 1);
}

uint64_t mount__ranges_space(const struct ranges *r, uint64_t start, uint64_t end)
{
        uint64_t space = 0;
        end = block_end(end);
        for (uint64_t at = block_start(start); at < end;) {
                struct byte_range next = mount__ranges_next(r, at);
                if (next.start >= end)
                        break;
                uint64_t from = MAX(at, block_start(next.start));
                at = MIN(end, block_end(next.end));
                space += at - from;
        }
        return space;
}

uint64_t mount__ranges_growth(const struct ranges *r, uint64_t start, uint64_t end)
{
        if (start == end)
                return 0;
        return block_end(end) - block_start(start) - mount__ranges_space(r, start, end);
}
