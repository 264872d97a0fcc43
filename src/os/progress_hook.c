/* os/progress_hook.c: see progress_hook.h. */
#include "os/progress_hook.h"

#include <errno.h>

#include "os/progress.h"

static _Thread_local void (*hook)(void);

void progress_set_hook(void (*fn)(void))
{
        hook = fn;
}

void progress_note(void)
{
        if (hook == NULL)
                return;
        int of_the_call = errno;
        hook();
        errno = of_the_call;
}
