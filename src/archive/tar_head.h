/* archive/tar_head.h: the fields of TAR's header block (POSIX.1-2017, pax, "ustar Interchange Format"; GNU's own), as offsets and lengths. */
#ifndef ORLOP_ARCHIVE_TAR_HEAD_H
#define ORLOP_ARCHIVE_TAR_HEAD_H

#include <stdint.h>

enum {
        TAR_NAME = 0, TAR_NAME_N = 100,
        TAR_MODE = 100, TAR_UID = 108, TAR_GID = 116, TAR_SHORT_N = 8,
        TAR_SIZE = 124, TAR_MTIME = 136, TAR_LONG_N = 12,
        TAR_SUM = 148,
        TAR_TYPE = 156,
        TAR_MAGIC = 257, /* "ustar\0" "00", or GNU's "ustar  \0" */
        TAR_USER = 265, TAR_GROUP = 297, TAR_OWNER_N = 32,
        TAR_PREFIX = 345, TAR_PREFIX_N = 155,
        /* GNU's sparse files: pairs {offset, length}, whether more follow in blocks of their own, the real size */
        TAR_GNU_MAP = 386, TAR_GNU_PAIRS = 4, TAR_GNU_MORE = 482, TAR_GNU_REAL = 483,
        TAR_GNU_NEXT_PAIRS = 21, TAR_GNU_NEXT_MORE = 504,
};

/* The sum of a header's bytes, with blanks where the sum itself stands. Half of them fit into 16
 * bits, in which a compiler adds many at once: batches have a header for each small sample. */
static inline unsigned tar_head_sum(const unsigned char *h)
{
        enum { HALF = 256 };
        uint16_t first = 0, second = 0;

        for (int i = 0; i < HALF; i++) {
                first = (uint16_t)(first + h[i]);
                second = (uint16_t)(second + h[HALF + i]);
        }
        unsigned sum = (unsigned)first + second + TAR_SHORT_N * ' ';
        for (int i = 0; i < TAR_SHORT_N; i++)
                sum -= h[TAR_SUM + i];
        return sum;
}

#endif
