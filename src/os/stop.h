/* os/stop.h: stop tokens, which tell a wait that its work is no longer wanted. See docs/inside/architecture.md.
 *
 * A token is stopped when its own check or that of an ancestor is true. Each thread has a current token, at first
 * stop_node. The threads of os/crew.h, os/helpers.h and rpc_fanout() inherit it, and other tasks of a pool do not.
 * Tokens are immutable, and must outlive the scopes that use them. Any thread. */
#ifndef ORLOP_OS_STOP_H
#define ORLOP_OS_STOP_H

#include <stdbool.h>
#include <stdint.h>

enum stop_reason {
        STOP_NONE,
        STOP_NODE,     /* the node is stopping, and the time for its requests is over */
        STOP_JOB,      /* the job was stopped, or begins another attempt */
        STOP_CLIENT,   /* the request's client has left */
        STOP_UNNEEDED, /* the operation itself no longer needs this part of its work */
};

struct stop {
        const struct stop *parent;
        enum stop_reason reason;  /* the reason if the check is true */
        bool (*check)(void *arg); /* may be null; any thread calls it, with no lock held */
        void *arg;
};
/* The root, and a token that never stops. */
extern const struct stop stop_node, stop_shield;

/* Stops the root at this time of clock_mono. */
void stop_node_at(int64_t deadline_ns);
/* Whether such a time is set. Requests may still be running. */
bool stop_node_has_begun(void);
/* Whether that time has come, whatever the current token is. */
bool stop_node_is_due(void);
/* Why a token is stopped. The nearest reason counts. */
enum stop_reason stop_reason_of(const struct stop *s);

/* This thread's token. */
const struct stop *stop_current(void);
/* Sets this thread's token, and returns the previous one. */
const struct stop *stop_swap(const struct stop *s);
/* Whether the current token is stopped. */
bool stop_requested(void);
/* For `times_out` and `gives_up` (net/http_client.h): the token is stopped, and the peer has been silent for two seconds. */
bool stop_ends_silence(void *unused, int64_t waited_ns);
/* Whether the current token can be stopped for this reason. */
bool stop_is_possible(enum stop_reason reason);

/* Sleeps. False: the current token is stopped. */
bool stop_sleep_ns(int64_t ns);
struct cond;
struct mutex;
/* As cond_wait_until(), and false also if the current token is stopped. It can return true without a signal. */
bool stop_cond_wait_until(struct cond *c, struct mutex *m, int64_t deadline_mono_ns);

static inline void cleanup_stop(const struct stop **previous)
{
        (void)stop_swap(*previous);
}
#define STOP_SCOPE_2(token, n)                                                                     \
        __attribute__((cleanup(cleanup_stop), unused)) const struct stop *stop_##n =               \
                stop_swap(token)
#define STOP_SCOPE_1(token, n) STOP_SCOPE_2(token, n)
/* Makes a token the current one until the end of the block. */
#define STOP_SCOPE(token) STOP_SCOPE_1(token, __LINE__)
/* The same with a new child of `parent`. */
#define STOP_CHILD(parent, reason, check, arg)                                                     \
        const struct stop stop_child = { parent, reason, check, arg };                             \
        STOP_SCOPE(&stop_child)
/* No wait is cut short until the end of the block. For commits, and for cleaning up after a stop. */
#define STOP_SHIELD() STOP_SCOPE(&stop_shield)

#endif
