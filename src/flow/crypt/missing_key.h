/* flow/crypt/missing_key.h: for the health report. Any thread. */
#ifndef ORLOP_FLOW_CRYPT_MISSING_KEY_H
#define ORLOP_FLOW_CRYPT_MISSING_KEY_H

#include <stdbool.h>

struct node;
/* Whether this node has failed to unwrap the key of an object in the last minute. */
bool flow_lacks_key(struct node *n);

#endif
