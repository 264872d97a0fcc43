/* os/progress_hook.h (inside os): file calls report progress through a callback, because the clock
 * depends on them. */
#ifndef ORLOP_OS_PROGRESS_HOOK_H
#define ORLOP_OS_PROGRESS_HOOK_H

/* Sets what progress_note() calls on this thread. Null: nothing. */
void progress_set_hook(void (*fn)(void));

#endif
