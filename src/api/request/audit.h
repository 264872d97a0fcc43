/* api/request/audit.h (inside api): who did what, from where, by which key or token, and why he
 * might or might not: a line of JSON for each request that a client has made here (docs/secure/audit-log.md).
 *
 * The lines go to a file, or to a server (audit_hook.h). A loop only copies what is known into its
 * ring; the thread of traffic.c makes lines of it and writes them. Nothing that proves who somebody
 * is gets this far: no query, header or body. */
#ifndef ORLOP_API_REQUEST_AUDIT_H
#define ORLOP_API_REQUEST_AUDIT_H

#include "api/request/ring.h"
#include "base/err.h"
#include "net/http.h"

#define AUDIT_RING ((size_t)2 * 1024 * 1024)
struct audit;

/* Opens a file, whose name ends in ".log", or begins to send to "http://…", "https://…". required: no line is given up
 * while it can not be written, and then no request is to be taken (audit_is_ready()). INVALID, IO. */
MUST_CHECK struct err *audit_open(const char *to, bool required, struct audit **ret);
/* The checks of audit_open() that open nothing. INVALID. */
MUST_CHECK struct err *audit_check(const char *to);
struct cluster;
/* Adds the login names of people to their lines. Call it with null before the cluster is closed. */
void audit_name_people(struct audit *a, struct cluster *c);
/* Null is fine. */
void audit_close(struct audit *a);
/* Whether no line may be dropped. */
bool audit_is_required(const struct audit *a);
/* Whether a request that begins now will have its line; always, unless lines are required. On the loop of this ring. */
bool audit_is_ready(const struct audit *a, const struct ring *r);
/* Notes a request that is over, from this address. On its loop. */
void audit_note(struct ring *r, const struct http_req *rq, struct str client, int status);
/* Writes what waits in a ring. One thread. */
void audit_write(struct audit *a, struct ring *r);
/* Requests that have no line. Any thread. */
uint64_t audit_lost(const struct audit *a);
/* Begins a new file. Any thread. */
MUST_CHECK struct err *audit_rotate(struct audit *a);

#endif
