/* os/sem.c: see sem.h. */
#include "os/sem.h"

#include <errno.h>
#include <time.h>

#include "os/clock.h"

#ifdef __SANITIZE_THREAD__
#include <sanitizer/tsan_interface.h>
#endif

bool sem_wait_for(sem_t *s, int64_t patience_ns)
{
        struct timespec end = { 0 };
        if (patience_ns > 0) {
                clock_gettime(CLOCK_MONOTONIC, &end);
                int64_t ns = end.tv_nsec + patience_ns;
                end = (struct timespec){ end.tv_sec + ns / NS_PER_SEC, ns % NS_PER_SEC };
        }
        while ((patience_ns > 0 ? sem_clockwait(s, CLOCK_MONOTONIC, &end) : sem_wait(s)) != 0)
                if (errno != EINTR)
                        return false;
#ifdef __SANITIZE_THREAD__
        __tsan_acquire(s); /* ThreadSanitizer knows sem_post(), but not sem_clockwait(). */
#endif
        return true;
}
