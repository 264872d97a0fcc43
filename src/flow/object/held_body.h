/* flow/object/held_body.h: keeps the data of a write, so that it can be sent to a new owner.
 *
 * Memory costs far less CPU time than a file, so it is preferred. A file has no name, is encrypted, and is never synced.
 * No write depends on its copy: without space, or after an error, the copy is dropped. Threads: one worker at a time. */
#ifndef ORLOP_FLOW_OBJECT_HELD_BODY_H
#define ORLOP_FLOW_OBJECT_HELD_BODY_H

#include "flow/own/source.h"
#include "net/budget.h"
#include "os/gcm.h"

#define HELD_BODY_WINDOWS 4u
#define HELD_BODY_BUFFERS 8u  /* of os/bulk.h, which serve as the windows of a short body */
#define HELD_IN_MEMORY_MAX 8u /* concurrent bodies; reads need the rest of the store's windows */

/* All zero: it holds nothing. */
struct held_body {
        struct store *store;
        uint64_t size, written;
        char *windows[HELD_BODY_BUFFERS]; /* all null: the data is in the file */
        struct http_charge charge;        /* not empty: the windows are bulk buffers */
        int fd;
        unsigned char key[GCM_KEY];
};

/* Prepares for a body of this size, while the caller has `others` in progress. A node without a store passes a
 * directory for the file instead. A short body that gets no window of the store is counted in `budget`. */
void flow_held_body_init(struct held_body *h, struct store *store, struct http_budget *budget,
                         const char *dir, uint64_t size, unsigned others);
/* Adds the next part of the body, unless the copy was dropped. */
void flow_held_body_add(struct held_body *h, const void *p, size_t n);
/* Whether it has all that was added. */
bool flow_held_body_exists(const struct held_body *h);
/* The source that reads the complete body. */
struct flow_source flow_held_body_source(struct held_body *h);
/* Drops the copy. */
void flow_held_body_fini(struct held_body *h);

#endif
