/* base/fork_guard.h: keeps fork() apart from calls of libraries that have process-wide locks.
 *
 * A child inherits every lock, but not the thread that would release it. glibc resets only some of
 * its locks, such as those of malloc and stdio. The resolver, the time zone, the message catalogs,
 * OpenSSL and jansson's seed have others. Code that liborlop can reach calls them within
 * NO_FORK_SCOPE(), and a fork waits until no thread is in such a scope.
 *
 * Threads: any. Scopes nest. Code in a scope must not take a lock that a fork handler takes, and
 * must not call back into the program. */
#ifndef ORLOP_BASE_FORK_GUARD_H
#define ORLOP_BASE_FORK_GUARD_H

#include <stdbool.h>

#define NO_FORK_SCOPE()                                                                            \
        __attribute__((cleanup(fork_guard_leave), unused)) const bool no_fork_ = fork_guard_enter()

/* Until this call, a scope does nothing. The daemon never makes it. */
void fork_guard_enable(void);

/* Begins a scope, and returns the argument of fork_guard_leave(). */
bool fork_guard_enter(void);
/* Ends a scope. */
void fork_guard_leave(const bool *entered);

/* For pthread_atfork(): waits for all scopes to end, and keeps new scopes from beginning. */
void fork_guard_before_fork(void);
/* Lets scopes begin again. */
void fork_guard_after_fork(bool in_child);

#endif
