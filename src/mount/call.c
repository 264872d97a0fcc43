/* mount/call.c: see call.h. */
#include "mount/call.h"

#include <errno.h>

#include "base/macros.h"
#include "os/clock.h"
#include "os/crash.h"

/* A call that is quick by itself is not interrupted because other calls wait for an unreachable node. */
#define SIGNAL_DELAY_NS (500 * NS_PER_MS)

static _Thread_local struct {
        struct call call; /* without a request once that has its reply */
        int64_t signaled_ns;
        bool dismissed;
} current;

void kernel_call_begin(const struct call *c)
{
        ASSERT(!current.call.req && !current.dismissed);
        crash_prepare_thread(); /* libfuse has started this thread */
        current.call = *c;
        current.signaled_ns = 0;
}

/* Many programs and C libraries take EINTR from close() for success. */
static void reply_error(const struct call *c, int error)
{
        fuse_reply_err(c->req, c->closes && error == EINTR ? ETIMEDOUT : error);
}

bool kernel_call_end(int error)
{
        struct call *c = &current.call;
        bool waits = !current.dismissed;
        ASSERT(waits == (c->req != NULL));
        if (waits && error)
                reply_error(c, error);
        for (size_t i = 0; !waits && i < ARRAY_LEN(c->inodes) && c->inodes[i]; i++)
                mount_forget(c->m, c->inodes[i], 1);
        c->req = NULL;
        current.dismissed = false;
        return waits && !error;
}

enum mount_caller kernel_call_caller(void)
{
        const struct call *c = &current.call;
        if (!c->req)
                return CALLER_WAITS;
        if (fuse_session_exited(c->session))
                return CALLER_GONE;
        if (!fuse_req_interrupted(c->req))
                return CALLER_WAITS;
        int64_t now = clock_mono_ns();
        if (current.signaled_ns == 0)
                current.signaled_ns = now;
        return now - current.signaled_ns >= SIGNAL_DELAY_NS ? CALLER_SIGNALED : CALLER_WAITS;
}

/* After the reply, the kernel may forget the inodes. */
void kernel_call_dismiss(int error)
{
        struct call *c = &current.call;
        ASSERT(c->req && (error || c->written > 0));
        for (size_t i = 0; i < ARRAY_LEN(c->inodes) && c->inodes[i]; i++)
                mount_hold(c->m, c->inodes[i]);
        if (error)
                reply_error(c, error);
        else
                fuse_reply_write(c->req, c->written);
        c->req = NULL;
        current.dismissed = true;
}
