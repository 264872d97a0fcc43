/* store/records/tables_priv.h (inside records): what the readers of RocksDB's table files share.
 * tables.c describes the format. */
#ifndef ORLOP_STORE_RECORDS_TABLES_PRIV_H
#define ORLOP_STORE_RECORDS_TABLES_PRIV_H

#include "base/buf.h"
#include "base/err.h"

enum { KEY_MAX = 2048, KEY_TAIL = 8 /* type and sequence number */, INDEX_LEVELS = 2 };
enum checksum { CHECKSUM_CRC32C = 1, CHECKSUM_XXH3 = 4 };

struct place {
        uint64_t offset, size;
};
struct table {
        int fd;
        uint64_t size;
        enum checksum checksum;
        struct place properties, index;
        struct buf block; /* with its trailer */
};

/* Reads the footer and the properties of t->fd. The caller frees t->block, also after an error.
 * CORRUPT: they are damaged. FORMAT: the index does not have two levels. */
MUST_CHECK struct err *tables__open(struct table *t);
/* Reads and verifies a block. *ret borrows its entries from b. CORRUPT, IO. */
MUST_CHECK struct err *tables__read_entries(const struct table *t, struct place at, struct buf *b,
                                            struct buf_reader *ret);

#endif
