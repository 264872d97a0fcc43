/* store/records/blob_reader.h (inside store): reads a small object from its blob file, without RocksDB.
 *
 * The address (blob_address.h) is only a hint. The data is returned if its own checksum, key and
 * content ID match, and the caller otherwise asks the database. Threads: any that may block. */
#ifndef ORLOP_STORE_RECORDS_BLOB_READER_H
#define ORLOP_STORE_RECORDS_BLOB_READER_H

#include "store/content/content.h"
#include "store/records/blob_address.h"

#define BLOB_READ_MAX (32u << 10)

struct blob_read {
        uint64_t address;
        struct content_id id; /* of the record */
        size_t size;          /* of the record; at most BLOB_READ_MAX */
        bool direct;          /* data that is not in the page cache bypasses it */
};

struct blob_reader;

/* For the database in `dir`. It keeps up to `descriptors` open. */
MUST_CHECK struct err *blob_reader_new(const char *dir, unsigned descriptors,
                                       struct blob_reader **ret);
/* Null is fine. */
void blob_reader_free(struct blob_reader *b);
/* The verified data of a small object, for free(). Null: it is not there, or cannot be read. */
char *blob_reader_read(struct blob_reader *b, struct str key, const struct blob_read *r);
/* Closes the files that nobody is reading, so that deleted ones free their space. */
void blob_reader_close_files(struct blob_reader *b);

#endif
