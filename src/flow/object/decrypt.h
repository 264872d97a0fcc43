/* flow/object/decrypt.h: reading the plaintext of an object that was opened as it is stored. Threads: workers. */
#ifndef ORLOP_FLOW_OBJECT_DECRYPT_H
#define ORLOP_FLOW_OBJECT_DECRYPT_H

#include "flow/crypt/data_key.h"
#include "flow/crypt/plaintext.h"

/* As flow_object_decrypt(), with a key that the caller has opened. After an error the object is as it was. */
MUST_CHECK struct err *flow_object_decrypt_with(struct flow_object *o, const struct data_key *key);

#endif
