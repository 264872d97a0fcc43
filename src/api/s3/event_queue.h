/* api/s3/event_queue.h (inside api): a webhook's queue on this node alone, for events that are not in the change log.
 *
 * It is a file below the state directory, with a second copy on another disk. It outlives the process, and a power
 * failure except for the last moments. Any thread may add; one thread takes. */
#ifndef ORLOP_API_S3_EVENT_QUEUE_H
#define ORLOP_API_S3_EVENT_QUEUE_H

#include "os/thread.h"
#include "store/store.h"

#define EVENT_LINE_MAX ((size_t)16 << 10)

struct event_files {
        int dir, fd;
};
struct event_queue {
        const char *name;
        struct event_files first, spare; /* spare: -1 without another disk */
        struct mutex lock;
        int64_t size;  /* guarded by lock */
        int64_t at;    /* the taker's; the file is emptied under the lock */
        unsigned sent; /* the taker's */
        uint32_t done; /* the taker's: bit i says that the i-th oldest message was delivered ahead of its turn */
};
/* Opens or creates it. `name` is borrowed, and `s` may be null. Close it also after an error. */
MUST_CHECK struct err *event_queue_open(struct event_queue *q, const char *name, const char *state_dir, struct store *s);
/* Notes how far it was taken, and closes it. All zero is fine. */
void event_queue_close(struct event_queue *q);
/* Adds one message, which has no line break. NO_SPACE: the queue has 64 MiB. */
MUST_CHECK struct err *event_queue_add(struct event_queue *q, int64_t when_ns, struct str message);

struct queued_event {
        char line[EVENT_LINE_MAX];
        size_t length; /* in the file */
        int64_t when_ns;
        struct str message; /* in `line` */
};
/* Reads the oldest message, which stays. False: there is none. */
bool event_queue_peek(struct event_queue *q, struct queued_event *ret);
/* Reads the message that follows the oldest ones, whose lengths add up to `skip`. */
bool event_queue_peek_later(struct event_queue *q, size_t skip, struct queued_event *ret);
/* Removes the oldest message. After a crash, some come again. */
void event_queue_pop(struct event_queue *q, const struct queued_event *e);

#endif
