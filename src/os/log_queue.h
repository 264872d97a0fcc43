/* os/log_queue.h: writes log lines on a thread of its own, so that a blocked destination blocks no
 * other thread.
 *
 * While the destination keeps up, a line has been written when log_queue_add() returns, so a crash
 * loses none. Once a write takes too long, callers no longer wait until the queue is empty again.
 * Lines that do not fit are then dropped, and their number is logged afterwards. Any thread. */
#ifndef ORLOP_OS_LOG_QUEUE_H
#define ORLOP_OS_LOG_QUEUE_H

#include "base/err.h"
#include "base/str.h"

struct log_queue;
/* Writes whole lines, of at most 4 KiB together. It may block, and must not log. */
typedef void log_write_fn(void *arg, struct str lines);

/* `name` is static text that names the destination in messages. */
MUST_CHECK struct err *log_queue_start(const char *name, log_write_fn *write, void *arg,
                                       struct log_queue **ret);
/* Adds text that ends with a newline. */
void log_queue_add(struct log_queue *q, struct str lines);
/* Whether callers have stopped waiting for the destination. */
bool log_queue_is_stuck(struct log_queue *q);
/* Writes the rest, and frees the queue. Null is fine. False: the destination is blocked, so the
 * thread still runs, and `arg` must stay valid. */
bool log_queue_stop(struct log_queue *q);

#endif
