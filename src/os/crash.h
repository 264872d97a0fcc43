/* os/crash.h: the report of a fault or a failed assertion: its cause, the build ID and the stack.
 *
 * Only programs set this up, never liborlop. After the report, the process dies of the original
 * signal. Builds with a sanitizer leave faults to the sanitizer. */
#ifndef ORLOP_OS_CRASH_H
#define ORLOP_OS_CRASH_H

#include <signal.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/str.h"

/* Installs the handlers, which write to stderr. Call it first in main(). Both strings must stay
 * valid. */
void crash_setup(const char *program, const char *version);
/* Removes the signals of faults from a mask. The kernel skips the handler of a blocked fault. */
void crash_allow_faults(sigset_t *mask);
/* Gives this thread a stack for the handler, so that an overflow is reported too. It does nothing
 * if the thread has one, or without crash_setup(). */
void crash_prepare_thread(void);
/* From now on, crash_print() writes to the system log instead of stderr. */
void crash_use_syslog(void);
/* Writes whole lines, without a lock or an allocation. */
void crash_print(struct str lines);

struct crash_record {
        struct str report; /* empty: there is none */
        int64_t time_ns;
        const char *path;
};
/* Reads the last report from this file, which the next one will replace. Main thread, once. */
void crash_use_file(const char *dir, const char *name);
/* What crash_use_file() has found. Any thread, after that call. */
struct crash_record crash_previous(void);
/* The report's words for the cause, such as "SIGSEGV at address 0x8, in thread worker". */
struct str crash_cause(struct str report);

#endif
