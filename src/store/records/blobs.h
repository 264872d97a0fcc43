/* store/records/blobs.h (inside store): chooses the blob files for one step of garbage collection.
 * RocksDB's C interface does not list them, so the directory is read. Any thread that may block. */
#ifndef ORLOP_STORE_RECORDS_BLOBS_H
#define ORLOP_STORE_RECORDS_BLOBS_H

#include <stdint.h>

struct blob_choice {
        uint64_t bytes; /* 0: no file fits, or the directory cannot be read */
        double share;   /* of the number of files, for blob_garbage_collection_age_cutoff */
        uint64_t last;  /* the number of the newest chosen file */
};
/* The oldest files with up to `wanted` bytes in total, or the oldest alone if it has up to `most`. */
struct blob_choice blobs_choose(const char *dir, uint64_t wanted, uint64_t most);
/* The bytes of the chosen files that no longer exist. */
uint64_t blobs_replaced(const char *dir, struct blob_choice choice);

#endif
