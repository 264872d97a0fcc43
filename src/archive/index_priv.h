/* archive/index_priv.h: the bytes of an index; docs/format/shard-index.md says the same in words. All numbers little-endian. */
#ifndef ORLOP_ARCHIVE_INDEX_PRIV_H
#define ORLOP_ARCHIVE_INDEX_PRIV_H

#include <stdatomic.h>

#include "archive/index.h"
#include "archive/priv.h"

#define INDEX_MAGIC "orlopIX1"
enum {
        /* head: magic, format u8, 3 zeros, members u32, points u32, names u32 (bytes), windows u32 (bytes), flags u32; then the tables in this order */
        INDEX_HEAD = ARCHIVE_INDEX_HEAD,
        INDEX_VERIFIED = 1, /* a flag: the checksums of a compressed TAR were verified */
        INDEX_ENDING_AT = 29, /* the second byte of the flags is an enum archive_ending */
        INDEX_MEMBER = 48, /* offset, size, packed u64; mtime i64; name u32 (its place), crc u32; name_n, mode u16; how u8, has_crc u8, has_crc32c u8, a zero */
        INDEX_ORDER = 4,   /* member u32, by name, then by place */
        INDEX_POINT = 28,  /* in, out u64; window u32 (its place), window_n u32; bits, raw, lz4_flags, lz4_block u8 */
        INDEX_SUM = 8,     /* XXH64 of all before, last */
};

struct archive_index {
        atomic_uint refs;
        char *p;
        size_t n;
        uint32_t members, points;
        const unsigned char *member, *order, *point;
        struct str names, windows;
};

/* How the i-th member is read. */
void archive__index_place(const struct archive_index *ix, uint32_t i, struct archive__place *ret);
/* The last place at or before `offset` of the unpacked run where unpacking can begin; false: the start. */
bool archive__index_point(const struct archive_index *ix, uint64_t offset, struct archive__point *ret);

#endif
