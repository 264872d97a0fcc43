/* flow/crypt/master_keys.h: this node's master keys (--s3-seal-keys), which wrap all other keys and secrets.
 *
 * A null pointer stands for a node without keys. Any thread. */
#ifndef ORLOP_FLOW_CRYPT_MASTER_KEYS_H
#define ORLOP_FLOW_CRYPT_MASTER_KEYS_H

#include "base/buf.h"
#include "base/err.h"

/* For a buffer that holds a secret. */
static inline void flow_secret_fini(struct buf *b)
{
        if (b->p != NULL)
                explicit_bzero(b->p, b->n);
        buf_fini(b);
}
#define AUTO_SECRET __attribute__((cleanup(flow_secret_fini)))

#define MASTER_KEYS_MAX 16

struct master_keys;
/* Reads a file of mode 0600 with one key of 64 hex digits per line. The first key wraps, and all keys unwrap.
 * `path` is borrowed for the life of the keys. FORBIDDEN, MALFORMED, IO. */
MUST_CHECK struct err *flow_master_keys_new(const char *path, struct master_keys **ret);
/* Reads the file again. After an error the keys stay as they are. */
MUST_CHECK struct err *flow_master_keys_reload(struct master_keys *k);
/* Wipes and frees them. */
void flow_master_keys_free(struct master_keys *k);
/* Whether the node has keys. */
static inline bool flow_master_keys_exist(const struct master_keys *k)
{
        return k != NULL;
}
/* Appends the wrapped form of a secret. UNSUPPORTED: the node has no keys. */
MUST_CHECK struct err *flow_master_wrap(struct master_keys *k, struct str plain, struct buf *b);
/* Appends the secret, which the caller wipes. CORRUPT: none of the keys wrapped it. */
MUST_CHECK struct err *flow_master_unwrap(struct master_keys *k, struct str wrapped, struct buf *b);
/* Derives a secret for this purpose from the first key. False: the node has no keys. */
bool flow_master_derive(struct master_keys *k, struct str purpose, unsigned char ret[static 32]);
/* The hash_fingerprint() of each key, in their order, and then zeros. */
void flow_master_fingerprints(struct master_keys *k, uint64_t ret[static MASTER_KEYS_MAX]);
/* Whether the first key wrapped it. */
bool flow_master_is_current(struct master_keys *k, struct str wrapped);

#endif
