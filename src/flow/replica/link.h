/* flow/replica/link.h (inside flow): judges the link to one target by its share of failed writes. Pure. */
#ifndef ORLOP_FLOW_REPLICA_LINK_H
#define ORLOP_FLOW_REPLICA_LINK_H

#include <stdbool.h>
#include <stdint.h>

/* All zero: no write has failed lately. Times are monotonic and not 0. */
struct link {
        int64_t window_ns, last_ns; /* the first and the last failure of the current window */
        int64_t streak_ns;          /* the first failure since the last success, or 0 */
        bool timed_out;             /* one of those failures was a timeout */
        unsigned writes, failures;  /* in that window */
        unsigned bad_windows;       /* in a row before it */
};
enum write_outcome { WRITE_DONE, WRITE_FAILED, WRITE_TIMED_OUT };
/* Whether the link has recent failures, so that successes must be noted too. */
bool flow__link_is_suspect(const struct link *l, int64_t now);
/* Notes a write. Returns true, and starts afresh, when all writes have failed for 8 seconds (18 after a timeout), or
 * a tenth of them for 30 seconds. The longer periods leave the target time to take out a single disk. */
bool flow__link_note(struct link *l, int64_t now, enum write_outcome outcome);

#endif
