/* os/background.h: tasks that run periodically, or when they are woken.
 *
 * Each task has its own thread, so a step that blocks delays no other task. After a failed step the
 * task pauses, even if it is woken. Errors are logged at a limited rate, and `orlop doctor` shows
 * the last one. One thread starts and stops a task. Any thread may wake it, under any lock. */
#ifndef ORLOP_OS_BACKGROUND_H
#define ORLOP_OS_BACKGROUND_H

#include <stdatomic.h>

#include "base/list.h"
#include "os/backoff.h"
#include "os/thread.h"

typedef struct err *task_step_fn(void *arg);
/* A step's result if nothing was due. Like any cancellation, it is neither success nor failure. */
#define TASK_SKIPPED err_static(ERR_CANCELLED)

/* Times are clock_mono, or 0 if there is none. */
struct task_status {
        const char *name;
        const char *subject; /* tells tasks of one name apart; may be null */
        uint64_t runs;
        int64_t ran_ns, running_since_ns, failed_ns, failing_since_ns;
        char error[512]; /* the last one; it stays after a success */
};

/* Part of its owner's struct. It starts as zeros, and can be woken or stopped from then on. */
struct task {
        /* The owner may set these, and status.subject, before the start. A step may change `quiet`. */
        struct backoff retry; /* the shortest pause after a failure; by default 0.1 to 1 s */
        bool quiet;           /* failures are routine, and are logged at the debug level */

        task_step_fn *step;
        void *arg;
        int64_t every_ns;
        struct thread *thread;
        struct list link;
        atomic_bool started, stopping, ended;
        _Atomic int64_t wake_ns; /* 0: not woken */
        struct mutex lock;       /* guards status */
        struct cond changed;
        struct task_status status;
};

/* Calls `step` after each pause of every_ns (0: unlimited). A task that is to begin with a step is
 * woken first. `name` is static text. It does nothing if the task is running. */
MUST_CHECK struct err *task_start(struct task *t, const char *name, int64_t every_ns,
                                  task_step_fn *step, void *arg);
/* Has a step begin after this call. */
void task_wake(struct task *t);
/* The same by that time (clock_mono). A step that begins earlier must repeat the request. */
void task_wake_at(struct task *t, int64_t when_ns);
/* Pauses within a step. False: the task was woken or cancelled. */
bool task_sleep(struct task *t, int64_t ns);
/* No further step begins. Any thread may call it, including the task's. */
void task_cancel(struct task *t);
/* Whether it was cancelled. Long steps poll this. */
bool task_is_stopping(const struct task *t);
/* Whether it was cancelled and its last step has returned. */
bool task_has_ended(const struct task *t);
/* Cancels it and waits for the running step. It may be repeated. */
void task_stop(struct task *t);
/* Reports each task of this process. `fn` must take no lock. */
void task_each(void (*fn)(void *arg, const struct task_status *s), void *arg);

#endif
