/* backend/encryption.h: the encryption that a cloud applies to its own objects.
 * Orlop's cached copies are not encrypted. Threads: any. */
#ifndef ORLOP_BACKEND_ENCRYPTION_H
#define ORLOP_BACKEND_ENCRYPTION_H

#include "backend/backend.h"

struct http_header;

/* Pairs of a cloud's object, with the values of x-amz-server-side-encryption and of its key ID. */
#define BACKEND_PAIR_ENCRYPTION "s3:cloud-sse"
#define BACKEND_PAIR_KMS_KEY "s3:cloud-key"
/* Whether this kind of encryption gives an object an ETag that only resembles an MD5. */
bool backend_encryption_hides_md5(struct str kind);

#define BACKEND_ENCRYPTION_HEADERS_MAX 2u
/* Fills in the headers that the bucket's properties add to a write, and returns their number. They borrow from b. */
unsigned backend_encryption_headers(const struct bucket *b, struct http_header *ret);
/* Checks the encryption that a client requests for a write; the key may be empty. NOT_IMPLEMENTED: the bucket's properties
 * request none. INVALID: they request another one. */
MUST_CHECK struct err *backend_check_encryption(const struct bucket *b, struct str kind,
                                                struct str key);

#endif
