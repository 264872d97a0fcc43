/* flow/object/block_reader.h (inside flow): reads data that other targets store through this node's cache.
 * Threads: workers. */
#ifndef ORLOP_FLOW_OBJECT_BLOCK_READER_H
#define ORLOP_FLOW_OBJECT_BLOCK_READER_H

#include "flow/flow.h"

/* Gives `o` such a reader for the version o->meta, without a call. A sliced version must have a reader already.
 * The owner must have just retained any other version (own/pins.h). After an error `o` is unchanged. */
MUST_CHECK struct err *flow__read_cached(struct node *n, const struct bucket *b, struct str name,
                                         struct flow_object *o);

#endif
