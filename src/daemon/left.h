/* daemon/left.h: a node that has left its cluster for good, and comes back with the same disks.
 *
 * When it is told to end it writes a note beside its state (api.h: API_LEFT_NOTE). With the next --join it starts as a new one: under its old ids, and
 * empty, since what it had was moved, or given up. What still lies in its directories is set aside there as "orlop.left-MEMBER", and may be removed by
 * hand. Likewise a node that has served alone, as an installed one does at once, and never had a bucket: it can join. Main thread, before anything else
 * is opened. */
#ifndef ORLOP_DAEMON_LEFT_H
#define ORLOP_DAEMON_LEFT_H

#include "daemon/settings.h"

struct left {
        bool here; /* this start is such a return */
        char member[40], proxy[40], target[40]; /* proxy, target: "" for a role that it had not */
};

/* Whether the next start begins without a cluster: nobody lives there yet, or has left, or has served alone and never had a
 * bucket. */
bool left_is_new(const char *state_dir);
/* How long a node that has left should wait before it joins again by itself: an orchestrator starts again whatever ends, also
 * what it is about to take away. 0: it need not, or has not left. */
int64_t left_rests_ns(const char *state_dir);
/* Whether there is a note. */
bool left_knows(const char *state_dir);
/* It was taken out of its cluster while it was away: writes the note. */
MUST_CHECK struct err *left_learn(const char *state_dir);
/* Reads the note, if there is one, and sets aside what is left. Each step may be done twice. LEFT: it wants a token to join again. */
MUST_CHECK struct err *left_begin(const struct settings *s, const char *state_dir, struct left *ret);
/* The exit of a container's first process kills the others, such as a hook that waits for the decommission, and Kubernetes
 * reports that hook as failed. So a first process that has left waits some seconds for SIGTERM, which follows the hook. */
void left_await_hook(const char *state_dir);
/* It has joined: the note goes. */
MUST_CHECK struct err *left_end(const struct left *l, const char *state_dir);

#endif
