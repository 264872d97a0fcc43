/* base/log_limit.c: see log_limit.h. Like log.c, it reads the clock directly. */
#include "base/log_limit.h"

#include <time.h>

bool log_limit_admits(struct log_limit *l, unsigned most, enum log_level level, const char *folder)
{
        if (!log_enabled(level, folder))
                return false;
        if (log_enabled(LOG_DEBUG, folder))
                return true;
        struct timespec now;
        clock_gettime(CLOCK_MONOTONIC, &now);
        int64_t until_s = l->until_s;
        if (now.tv_sec >= until_s &&
            atomic_compare_exchange_strong(&l->until_s, &until_s, now.tv_sec + 60)) {
                uint64_t before = atomic_exchange(&l->lines, 0);
                if (before > most)
                        log_write(level, folder, "%llu lines like the next one were omitted",
                                  (unsigned long long)(before - most));
        }
        uint64_t lines = ++l->lines;
        if (lines == most)
                log_write(level, folder,
                          "after the next line, lines like it are omitted for up to a minute");
        return lines <= most;
}
