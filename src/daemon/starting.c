/* daemon/starting.c: a task that asks for more time while the start takes its own. systemd ends a service whose start
 * is later than TimeoutStartSec= unless it hears EXTEND_TIMEOUT_USEC= in time (sd_notify(3)). */
#include "daemon/starting.h"

#include <stdlib.h>

#include "os/background.h"
#include "os/clock.h"
#include "os/notify.h"

#define TELL_NS (5 * NS_PER_SEC)
#define MORE "EXTEND_TIMEOUT_USEC=60000000\nSTATUS=Opening the disks"

static struct task starting;

static struct err *tell(void *arg)
{
        (void)arg;
        notify_manager(MORE);
        return NULL;
}

struct err *starting_begin(void)
{
        if (getenv("NOTIFY_SOCKET") == NULL)
                return NULL;
        task_wake(&starting);
        return task_start(&starting, "starting", TELL_NS, tell, NULL);
}

void starting_done(void)
{
        task_stop(&starting);
}
