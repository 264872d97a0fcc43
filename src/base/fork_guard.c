/* base/fork_guard.c: a read-write lock that scopes share and a fork takes alone. It prefers the
 * fork, which busy threads would otherwise delay for ever. */
#include "base/fork_guard.h"

#include <openssl/crypto.h>
#include <pthread.h>
#include <resolv.h>
#include <stdatomic.h>
#include <stdlib.h>

/* glibc's interface for the destructors of C++ thread_local. They run before those of
 * pthread_key_create(), which OpenSSL uses, and they keep `module` from being unloaded. */
int at_thread_exit(void (*fn)(void *), void *arg, void *module) __asm__("__cxa_thread_atexit_impl");

static pthread_rwlock_t lock = PTHREAD_RWLOCK_WRITER_NONRECURSIVE_INITIALIZER_NP;
static atomic_bool is_enabled;
static _Thread_local bool is_in_scope, has_destructor;

/* ASSERT() would call err.c, which calls this file. */
static void must_succeed(int result)
{
        if (result != 0)
                abort();
}

/* OpenSSL and the resolver also take their locks when a thread exits, to free its state. This frees
 * the state earlier, within a scope. */
static void free_thread_state(void *arg)
{
        (void)arg;
        NO_FORK_SCOPE();
        OPENSSL_thread_stop();
        if (_res.nscount > 0) {
                res_nclose(&_res);
                _res.nscount = 0;
                _res.options = 0;
        }
}

void fork_guard_enable(void)
{
        atomic_store(&is_enabled, true);
}

bool fork_guard_enter(void)
{
        if (!atomic_load_explicit(&is_enabled, memory_order_relaxed) || is_in_scope)
                return false;
        if (!has_destructor)
                has_destructor = at_thread_exit(free_thread_state, NULL, &lock) == 0;
        must_succeed(pthread_rwlock_rdlock(&lock));
        is_in_scope = true;
        return true;
}

void fork_guard_leave(const bool *entered)
{
        if (!*entered || !is_in_scope)
                return;
        is_in_scope = false;
        must_succeed(pthread_rwlock_unlock(&lock));
}

void fork_guard_before_fork(void)
{
        fork_guard_leave(&is_in_scope); /* a module of the resolver may fork within a scope */
        must_succeed(pthread_rwlock_wrlock(&lock));
}

void fork_guard_after_fork(bool in_child)
{
        (void)pthread_rwlock_unlock(&lock); /* in a child, only ThreadSanitizer requires this */
        /* The inherited lock names the parent's thread, and counts its waiting threads. */
        if (in_child)
                lock = (pthread_rwlock_t)PTHREAD_RWLOCK_WRITER_NONRECURSIVE_INITIALIZER_NP;
}
