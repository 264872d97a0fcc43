/* flow/object/held_body.h (inside flow): keeps the data of a streamed write in memory, for a new
 * owner. That costs far less CPU time than a scratch file. Threads: one worker at a time. */
#ifndef ORLOP_FLOW_OBJECT_HELD_BODY_H
#define ORLOP_FLOW_OBJECT_HELD_BODY_H

#include "flow/own/source.h"

#define HELD_BODY_WINDOWS 4u

/* All zero: it holds nothing. */
struct held_body {
        struct store *store;
        uint64_t size;
        char *windows[HELD_BODY_WINDOWS];
};

/* Takes memory for the whole body. False: the body is too large, or the store has too little. */
bool flow__held_body_init(struct held_body *h, struct store *store, uint64_t size);
/* Copies a part of the body into it. */
void flow__held_body_write(struct held_body *h, uint64_t offset, const void *p, size_t n);
/* The source that reads it. */
struct flow_source flow__held_body_source(struct held_body *h);
/* Returns the memory. */
void flow__held_body_fini(struct held_body *h);

#endif
