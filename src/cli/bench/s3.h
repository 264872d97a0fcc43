/* cli/bench/s3.h: the requests of a run with --api s3, to the cluster or to another S3 store.
 *
 * They are signed with an access key, and never carry a token. Another store gets only the
 * credentials of AWS's variables and files. Any thread, unless a function says otherwise. */
#ifndef ORLOP_CLI_BENCH_S3_H
#define ORLOP_CLI_BENCH_S3_H

#include "backend/s3_call.h"
#include "cli/bench/bench.h"

/* Sets b->s3, with a client for each of b->handles, or for --s3-endpoint. Main thread. */
MUST_CHECK struct err *bench_s3_open(struct bench *b);
/* Null is fine. */
void bench_s3_close(struct bench_s3 *s);
/* How many attempts were repeated. Null is fine. */
uint64_t bench_s3_retries(const struct bench_s3 *s);

/* Sends a request about an object, or about the bucket if `key` has none. `turn` selects the
 * endpoint. The response is parsed into the arena if the call has a root, and else discarded. */
MUST_CHECK struct err *bench_s3_call(struct bench_s3 *s, unsigned turn,
                                     const struct backend_s3_call *call, struct arena *a);
/* Stores the data at the cursor as an object, or with a part number above 0, as a part of the upload. */
MUST_CHECK struct err *bench_s3_put(struct bench_s3 *s, unsigned turn, const char *name,
                                    unsigned part, struct bench_cursor at, uint64_t size);
/* Passes an object to check(), until that returns false. With a length above 0, it reads a range. */
MUST_CHECK struct err *bench_s3_get(struct bench_s3 *s, unsigned turn, const char *name,
                                    uint64_t offset, uint64_t length,
                                    bool (*check)(void *arg, const void *p, size_t n), void *arg);
/* Deletes an object, which need not exist. */
MUST_CHECK struct err *bench_s3_delete(struct bench_s3 *s, unsigned turn, const char *name);
/* Copies the first name below a prefix and after `after`, or "" if there is none. */
MUST_CHECK struct err *bench_s3_first_name(struct bench_s3 *s, const char *prefix,
                                           const char *after,
                                           char ret[static ORLOP_OBJECT_MAX + 1]);

/* Begins the run's one multipart upload, with at most this many parts. Main thread. */
MUST_CHECK struct err *bench_s3_begin(struct bench_s3 *s, const char *name, unsigned parts);
/* Completes the upload with its first parts, or aborts it if `parts` is 0. Main thread. */
MUST_CHECK struct err *bench_s3_end(struct bench_s3 *s, const char *name, unsigned parts);

#endif
