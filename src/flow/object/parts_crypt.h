/* flow/object/parts_crypt.h (inside flow): encrypted parts. Each is a stream of its own under its upload's key. Workers. */
#ifndef ORLOP_FLOW_OBJECT_PARTS_CRYPT_H
#define ORLOP_FLOW_OBJECT_PARTS_CRYPT_H

#include "flow/crypt/data_key.h"
#include "flow/crypt/plaintext.h"
#include "flow/own/source.h"

/* Gives a new part its sealer, if there is a key. */
MUST_CHECK struct err *flow__part_encrypt(struct flow_part *p, const struct data_key *key);
/* The size of the plaintext of a stored part. CORRUPT. */
MUST_CHECK struct err *flow__part_plain_size(const struct upload_part *part, uint64_t *ret);
/* Appends the value of CUSTOM_PARTS for these stored parts, and returns the size of their plaintext. */
MUST_CHECK struct err *flow__parts_text(const struct upload_part *parts, unsigned n, struct buf *text, uint64_t *ret_size);

/* All zero is closed. It must stay in place while it is open. */
struct parts_plaintext {
        struct flow_source stored;
        struct encryption by;
        struct buf sizes;
        struct decryptor *decryptor;
};
/* Makes a source of the stored parts read their plaintext. `custom` has the key. *ret is closed in any case. */
MUST_CHECK struct err *flow__parts_decrypt(struct node *n, struct str custom, const struct upload_part *parts, unsigned count,
                                           struct flow_source *source, struct parts_plaintext *ret);
/* The same with an open key, after ret->sizes has been filled. Of `from`, only the size and the offsets count. */
MUST_CHECK struct err *flow__source_decrypt(const struct data_key *key, struct ciphertext from, struct flow_source *source,
                                            struct parts_plaintext *ret);
/* Closes it. */
void flow__parts_plaintext_close(struct parts_plaintext *p);
#define AUTO_PLAINTEXT __attribute__((cleanup(flow__parts_plaintext_close)))

#endif
