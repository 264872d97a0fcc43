/* api/request/audit_hook.h (inside api): lines of the audit for a server that collects them (orlopd --audit URL): by
 * POST, many at a time, in order, each at least once.
 *
 * They wait in memory until the server has taken them (any status of 2xx), so what waits is lost with the process. A
 * thread of its own sends them. */
#ifndef ORLOP_API_REQUEST_AUDIT_HOOK_H
#define ORLOP_API_REQUEST_AUDIT_HOOK_H

#include "base/err.h"
#include "base/str.h"

#define AUDIT_HOOK_MOST ((size_t)64 << 20) /* bytes that may wait */

struct audit_hook;
/* INVALID: lines cannot be posted to this URL. */
MUST_CHECK struct err *audit_hook_check(const char *url);
/* INVALID: no address. */
MUST_CHECK struct err *audit_hook_start(const char *url, struct audit_hook **ret);
/* Tries for some seconds to send what waits, and ends. How many lines are lost. Null is fine. */
uint64_t audit_hook_stop(struct audit_hook *h);
/* Whole lines, so many; copied. UNAVAILABLE: too many wait, and why. Any thread. */
MUST_CHECK struct err *audit_hook_add(struct audit_hook *h, struct str lines, unsigned count);

#endif
