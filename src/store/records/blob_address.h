/* store/records/blob_address.h (inside store): finds out where the values of blob files are.
 *
 * RocksDB's C interface does not tell, so the addresses are taken from its table files.
 * Threads: any that may block. */
#ifndef ORLOP_STORE_RECORDS_BLOB_ADDRESS_H
#define ORLOP_STORE_RECORDS_BLOB_ADDRESS_H

#include "base/buf.h"
#include "base/err.h"

#define BLOB_MIN 512u /* shorter values are stored in the tables */

/* An address is a blob file's number, followed by so many bits for a value's offset. 0 means none. */
#define BLOB_OFFSET_BITS 28u /* a blob file has at most 128 MiB and one value */
#define BLOB_OFFSET_MASK ((UINT64_C(1) << BLOB_OFFSET_BITS) - 1)

typedef void blob_address_fn(void *arg, struct str key, uint64_t address);

/* Calls fn for each row of a table file whose value is in a blob file. The newest row of a key comes
 * first. It ends early once *stop is true. CORRUPT, FORMAT, IO. */
MUST_CHECK struct err *blob_addresses_of_table(int fd, const _Atomic bool *stop,
                                               blob_address_fn *fn, void *arg);
/* The same for the entries of one data block. */
void blob_addresses_of_block(struct buf_reader entries, blob_address_fn *fn, void *arg);

#endif
