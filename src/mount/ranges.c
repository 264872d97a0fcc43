/* mount/ranges.c: see ranges.h. */
#include "mount/ranges.h"

#include <stdlib.h>
#include <string.h>

#include "base/macros.h"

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
