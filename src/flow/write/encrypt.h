/* flow/write/encrypt.h (inside flow): the encryption of an object that is being written.
 *
 * The metadata record has the size and checksum of the ciphertext. The wrapped data key and the
 * plaintext's checksum become custom metadata. Threads: workers. */
#ifndef ORLOP_FLOW_WRITE_ENCRYPT_H
#define ORLOP_FLOW_WRITE_ENCRYPT_H

#include "flow/crypt/data_key.h"
#include "flow/write/commit.h"
#include "flow/write/owner.h"

/* All zero: the write does not encrypt. */
struct write_cipher {
        struct s3_sealer *sealer;
        struct cksum_ctx *plain;
        enum cksum_type recorded; /* the type of `plain`, or none if it must not be stored */
        char key_pair[DATA_KEY_PAIR_MAX];
};
/* Begins to encrypt into `sink`. */
MUST_CHECK struct err *flow__cipher_begin(struct write_cipher *c, const struct data_key *key,
                                          enum cksum_type type, sink_fn *sink, void *arg);
/* A sink_fn over a cipher. */
MUST_CHECK struct err *flow__cipher_write(void *cipher, const void *p, size_t n);
/* Ends the ciphertext. `ret` gets the key, the final value of `plain`, and then `custom`. */
MUST_CHECK struct err *flow__cipher_end(struct write_cipher *c, const char *plain_cksum,
                                        struct str custom, struct buf *ret);
/* Frees its members, also after an error. */
void flow__cipher_fini(struct write_cipher *c);

/* Whether the next function would commit this write as it is. */
bool flow__has_current_key(struct node *n, const struct bucket *b, const struct write_record *r);
/* As flow__commit(), but first applies what has changed while the data arrived: a new master key,
 * or a new default encryption. `encrypted` says that this write has encrypted the data.
 * Errors name the object. */
MUST_CHECK struct err *flow__commit_with_current_key(struct node *n, const struct bucket *b,
                                                     struct str name, bool encrypted,
                                                     struct flow_version *v, struct arena *a);

/* The size that data with this metadata has after the next call. */
uint64_t flow__stored_size(struct node *n, const struct bucket *b, struct str custom,
                           uint64_t size);
/* Does for data in memory what that commit does first: it encrypts plaintext if the bucket asks for that, and wraps an
 * outdated key again. What it changes is then in the arena. */
MUST_CHECK struct err *flow__encrypt_in_memory(struct node *n, const struct bucket *b,
                                               struct str *data, struct str *custom,
                                               struct arena *a);

#endif
