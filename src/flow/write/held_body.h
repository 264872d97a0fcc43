/* flow/write/held_body.h: keeps the data of a write, so that it can be sent to a new owner.
 *
 * Memory costs far less CPU time than a file, so it is preferred. A file has no name, is encrypted, and is never synced.
 * No write depends on its copy: without space, or after an error, the copy is dropped. Threads: one worker at a time. */
#ifndef ORLOP_FLOW_WRITE_HELD_BODY_H
#define ORLOP_FLOW_WRITE_HELD_BODY_H

#include "base/lend.h"
#include "flow/own/source.h"
#include "net/budget.h"
#include "os/buffers.h"
#include "os/gcm.h"

#define HELD_BODY_BUFFERS 8u /* of os/bulk.h, which hold a short body */

/* All zero: it holds nothing. */
struct held_body {
        struct store *store;
        uint64_t size, written;
        char **windows;            /* ends with a null entry. Null: the data is in the file */
        struct buffers *pool;      /* of the windows. Null: they are bulk buffers */
        struct http_charge charge; /* for bulk buffers */
        int fd;
        unsigned char key[GCM_KEY];
};

/* The pool for all held bodies of this process. Null: out of memory. Any thread. */
struct buffers *flow_held_buffers(void);

/* Prepares for a body of this size. A short one is counted in `budget`, and a long one takes buffers from `pool`, which
 * may be null. A node without a store passes a directory for the file. */
void flow_held_body_init(struct held_body *h, struct store *store, struct http_budget *budget,
                         const char *dir, uint64_t size, struct buffers *pool);
/* The lend_fn for flow_held_body_add(). Unlike with other sinks, lent bytes stay valid until the copy is dropped. */
struct lent flow_held_body_lend(void *held);
/* Adds the next part of the body, unless the copy was dropped. */
void flow_held_body_add(struct held_body *h, const void *p, size_t n);
/* Whether it has all that was added. */
bool flow_held_body_exists(const struct held_body *h);
/* The source that reads the complete body. */
struct flow_source flow_held_body_source(struct held_body *h);
/* Drops the copy. */
void flow_held_body_fini(struct held_body *h);

#endif
