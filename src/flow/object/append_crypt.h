/* flow/object/append_crypt.h (inside flow): an unfinished append whose pieces are encrypted.
 *
 * The file begins with a wrapped data key. Each piece is a stream of its own, followed by its plaintext size, so a piece
 * that is aborted and sent again never reuses a nonce (docs/format/sealed.md). Threads: workers. */
#ifndef ORLOP_FLOW_OBJECT_APPEND_CRYPT_H
#define ORLOP_FLOW_OBJECT_APPEND_CRYPT_H

#include "flow/object/parts_crypt.h"

/* Writes the key of a new, empty append, and begins its first piece. */
MUST_CHECK struct err *flow__append_encrypt_new(struct node *n, struct flow_append *a, const struct encryption *by);
/* Begins a further piece. */
MUST_CHECK struct err *flow__append_encrypt_next(struct node *n, struct flow_append *a);
/* Ends the piece. */
MUST_CHECK struct err *flow__append_encrypt_end(struct flow_append *a);

/* Makes a source that reads an append's file read its plaintext. *ret is all-zero before, and is closed in any case. */
MUST_CHECK struct err *flow__append_decrypt(struct node *n, struct flow_source *source, struct parts_plaintext *ret);

#endif
