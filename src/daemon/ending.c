/* daemon/ending.c: a task that watches the end. It sleeps until the end went well, or until the time is up; then it
 * logs what was waited for and leaves by _exit: exit handlers might wait for the same thing. */
#define LOG_FOLDER "daemon"
#include "daemon/ending.h"

#include <stdatomic.h>
#include <unistd.h>

#include "base/log.h"
#include "os/background.h"

static struct {
        struct task task;
        _Atomic(const char *) what;
} ending;

static struct err *watch(void *arg)
{
        (void)arg;
        log_error("forcing the shutdown: %s did not finish (exit code %d)",
                  atomic_load(&ending.what), ENDING_EXIT);
        _exit(ENDING_EXIT);
}

void ending_begin(int64_t most_ns)
{
        atomic_store(&ending.what, "the service");
        log_err(LOG_WARN, LOG_FOLDER, task_start(&ending.task, "ending", most_ns, watch, NULL),
                "cannot set a time limit for the shutdown");
}

void ending_step(const char *what)
{
        atomic_store(&ending.what, what);
}

void ending_done(void)
{
        task_stop(&ending.task);
}
