/* mount/ranges.h: a set of byte ranges. Pure. */
#ifndef ORLOP_MOUNT_RANGES_H
#define ORLOP_MOUNT_RANGES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct byte_range {
        uint64_t start, end;
};
/* Sorted, and no two ranges touch. All zero is the empty set. The owner frees `v`. */
struct ranges {
        struct byte_range *v;
        size_t n, cap;
};
/* Adds a range. False: out of memory. */
bool mount__ranges_add(struct ranges *r, uint64_t start, uint64_t end);
/* Removes everything from this offset on. */
void mount__ranges_cut(struct ranges *r, uint64_t end);
/* The first range that ends after this offset. Without one, both members are UINT64_MAX. */
struct byte_range mount__ranges_next(const struct ranges *r, uint64_t at);
/* The bytes of all disk blocks that overlap [start, end) and contain a byte of the set. */
uint64_t mount__ranges_space(const struct ranges *r, uint64_t start, uint64_t end);
/* By how much that space grows if the range is added. */
uint64_t mount__ranges_growth(const struct ranges *r, uint64_t start, uint64_t end);

#endif
