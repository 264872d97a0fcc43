/* os/stacks.h: the stacks of all threads of a running process, for hangs and slowdowns.
 *
 * A signal makes each thread record its own stack, because the sandbox forbids ptrace. So any call
 * that waits can return EINTR, in any thread. */
#ifndef ORLOP_OS_STACKS_H
#define ORLOP_OS_STACKS_H

#include <signal.h>

#include "base/buf.h"
#include "base/err.h"

/* From another process, this signal requests the stacks through crash_print(). A process that has
 * no handler for it ignores it. */
#define STACKS_SIGNAL SIGURG

/* Starts to handle that signal. Call it after crash_setup(), and before other threads start. */
MUST_CHECK struct err *stacks_start(void);
/* Appends the stacks as text, with equal threads counted together. It waits up to a second for the
 * threads, which continue to run. Any thread. UNSUPPORTED without stacks_start(). */
MUST_CHECK struct err *stacks_collect(struct buf *out);

#endif
