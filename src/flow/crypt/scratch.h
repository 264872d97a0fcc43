/* flow/crypt/scratch.h: encryption of temporary files, with a random key that exists only in memory.
 *
 * A node that has master keys encrypts all of them, because they may hold the plaintext of encrypted objects. Each
 * offset of a file may be written only once. Any thread. */
#ifndef ORLOP_FLOW_CRYPT_SCRATCH_H
#define ORLOP_FLOW_CRYPT_SCRATCH_H

#include "flow/flow.h"
#include "os/gcm.h"
#include "os/random.h"

struct scratch_key {
        bool exists;
        unsigned char bytes[GCM_KEY];
};
static inline void flow_scratch_key_init(const struct node *n, struct scratch_key *k)
{
        k->exists = n->master_keys != NULL;
        if (k->exists)
                random_bytes(k->bytes, sizeof(k->bytes));
}
/* Encrypts or decrypts in place the n bytes that belong at this offset of the file. */
static inline MUST_CHECK struct err *flow_scratch_crypt(const struct scratch_key *k, uint64_t offset, void *p, size_t n)
{
        return k->exists ? aes_ctr(k->bytes, offset, p, n, p) : NULL;
}

#endif
