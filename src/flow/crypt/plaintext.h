/* flow/crypt/plaintext.h: an encrypted object as clients see it: its size, its checksum and any range of its data.
 *
 * A metadata record describes the stored bytes. Scrubbing, replication and rebalancing therefore need no keys.
 * Threads: a decryptor belongs to one thread at a time, and blocks only in its `read`. */
#ifndef ORLOP_FLOW_CRYPT_PLAINTEXT_H
#define ORLOP_FLOW_CRYPT_PLAINTEXT_H

#include "s3/seal.h"
#include "store/object.h"

/* The plaintext sizes of the parts of a multipart upload: "size" or "count*size", joined by commas. */
#define CUSTOM_PARTS CUSTOM_CONTENT "parts"
/* The checksum of an encrypted object's plaintext: "type hex". */
#define CUSTOM_PLAIN_CKSUM CUSTOM_CONTENT "sse-checksum"

static inline bool flow_is_encrypted(const struct obj_meta *m)
{
        return m->custom.n > 0 && store_custom_get(m->custom, STR(CUSTOM_SEALED)).n > 0;
}
/* The size that clients see. */
uint64_t flow_plain_size(const struct obj_meta *m);
/* The metadata that clients see. If the plaintext's checksum is not recorded, it has none. Idempotent. */
struct obj_meta flow_plain_meta(const struct obj_meta *m);
/* Appends `count` parts of one size to a value of CUSTOM_PARTS. */
void flow_parts_text_add(struct buf *text, uint64_t count, uint64_t size);

/* Where the streams of s3/seal.h are. Everything is borrowed for the life of the decryptor. */
struct ciphertext {
        struct err *(*read)(void *arg, uint64_t offset, void *p, size_t n); /* exactly n bytes */
        /* May be null. Those bytes, if they are in memory until the next call; otherwise null. */
        const void *(*borrow)(void *arg, uint64_t offset, size_t n);
        void *arg;
        uint64_t size;    /* of the plaintext */
        struct str parts; /* as CUSTOM_PARTS; empty: there is one stream */
        uint64_t first;   /* the offset of the first stream */
        unsigned gap;     /* bytes after each stream */
};
struct decryptor;
/* Reads nothing yet. NO_MEMORY. */
MUST_CHECK struct err *flow_decryptor_new(const unsigned char key[static S3_SEAL_KEY], const struct ciphertext *from,
                                          struct decryptor **ret);
/* Reads exactly n bytes of plaintext. Consecutive ranges read consecutive ciphertext. CORRUPT: it was modified. */
MUST_CHECK struct err *flow_decryptor_read(struct decryptor *d, uint64_t offset, void *p, size_t n);
/* Prepares to read a range of plaintext in order, and returns the range of ciphertext that this will read. It may read a salt. */
MUST_CHECK struct err *flow_decryptor_select(struct decryptor *d, uint64_t offset, uint64_t length, uint64_t *ret_offset,
                                             uint64_t *ret_length);
/* Wipes and frees it. Null is fine. */
void flow_decryptor_free(struct decryptor *d);

#endif
