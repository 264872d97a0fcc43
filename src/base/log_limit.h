/* base/log_limit.h: log lines that a client can cause with each request. Any thread.
 *
 * Each place in the code writes at most LOG_LIMIT_LINES a minute, unless its folder's level is debug. */
#ifndef ORLOP_BASE_LOG_LIMIT_H
#define ORLOP_BASE_LOG_LIMIT_H

#include <stdatomic.h>

#include "base/log.h"

#define LOG_LIMIT_LINES 10u
#define LOG_LIMIT_CHANGES 100u /* for lines that each tell of another bucket or job */

/* All zero at first. */
struct log_limit {
        _Atomic int64_t until_s; /* the end of the minute */
        _Atomic uint64_t lines;  /* written or omitted in it */
};

/* Whether one of `most` lines a minute may be written now. It logs when it begins to omit lines, and later how many. */
bool log_limit_admits(struct log_limit *l, unsigned most, enum log_level level, const char *folder);

/* As log_at(). Each error code has its own limit, so that a flood of one does not hide another. */
#define log_limited(level, code, ...)                                                              \
        do {                                                                                       \
                static struct log_limit limits_[128];                                              \
                if (log_limit_admits(&limits_[(size_t)(code) % ARRAY_LEN(limits_)],                \
                                     LOG_LIMIT_LINES, (level), LOG_FOLDER))                        \
                        log_write((level), LOG_FOLDER, __VA_ARGS__);                               \
        } while (0)

/* As log_err(). */
#define log_err_limited(level, folder, error, ...)                                                 \
        do {                                                                                       \
                static struct log_limit limit_;                                                    \
                struct err *error_ = (error);                                                      \
                if (error_ && log_limit_admits(&limit_, LOG_LIMIT_LINES, (level), (folder)))       \
                        log_err((level), (folder), error_, __VA_ARGS__);                           \
                else                                                                               \
                        err_free(error_);                                                          \
        } while (0)

#endif
