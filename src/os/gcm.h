/* os/gcm.h: AES-256-GCM over pieces of memory. One thread at a time for each struct gcm. A key must never seal twice with the same nonce: the caller sees to
 * that. */
#ifndef ORLOP_OS_GCM_H
#define ORLOP_OS_GCM_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

#define GCM_KEY 32
#define GCM_NONCE 12
#define GCM_TAG 16

struct gcm;
/* NO_MEMORY. */
MUST_CHECK struct err *gcm_new(const unsigned char key[static GCM_KEY], struct gcm **ret);
/* Wipes and frees. Null is fine. */
void gcm_free(struct gcm *g);
/* Encrypts n bytes into out, which gets GCM_TAG more. */
MUST_CHECK struct err *gcm_seal(struct gcm *g, const unsigned char nonce[static GCM_NONCE], const void *p, size_t n, unsigned char *out);
/* Decrypts n bytes, the tag among them, into out, which may be p. CORRUPT: they are not what was sealed with this key and nonce; then out holds nothing of worth. */
MUST_CHECK struct err *gcm_open(struct gcm *g, const unsigned char nonce[static GCM_NONCE], const unsigned char *p, size_t n, unsigned char *out);

/* AES-256-CTR for the n bytes at this offset of a stream; out may be p. It does not authenticate. Any thread. */
MUST_CHECK struct err *aes_ctr(const unsigned char key[static GCM_KEY], uint64_t offset, const void *p, size_t n, void *out);

#endif
