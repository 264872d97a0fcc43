/* cli/ahead.h: reads a sequence of small responses in parallel, for one thread that uses them in order. */
#ifndef ORLOP_CLI_AHEAD_H
#define ORLOP_CLI_AHEAD_H

#include "base/buf.h"
#include "client/orlop.h"

struct cli_fetched {
        struct buf data;      /* after a failure, the part that has arrived */
        enum orlop_code code; /* ORLOP_CANCELLED: the caller must send the request itself */
        struct orlop_error error;
};
/* Sends request number i, on any thread. */
typedef void cli_fetch_fn(void *arg, size_t i, struct cli_fetched *ret);
/* The write function for such a request. It cancels a response that exceeds the limit. */
bool cli_fetched_write(void *fetched, const void *p, size_t n);

struct cli_ahead;
/* Prepares n requests. At most `width` responses of `limit` bytes are in memory. Null: the caller
 * sends all requests itself. The other functions accept null. */
struct cli_ahead *cli_ahead_start(size_t n, unsigned width, size_t limit, cli_fetch_fn *fn,
                                  void *arg);
/* Waits for the next response, which is valid until the next call. Null: the caller must send this
 * request itself. Reading ahead ends at the first response that has failed or is too large. */
const struct cli_fetched *cli_ahead_next(struct cli_ahead *a);
/* Waits for the requests in flight, and frees everything. */
void cli_ahead_end(struct cli_ahead *a);

#endif
