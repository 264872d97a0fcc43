/* flow/read/frames.h: object data with its stored block checksums (docs/format/reads.md#frames).
 *
 * On a trusted network the holder then uses sendfile, and only the receiver verifies the data.
 * Threads: workers. */
#ifndef ORLOP_FLOW_READ_FRAMES_H
#define ORLOP_FLOW_READ_FRAMES_H

#include "net/http.h"
#include "store/block_sums.h"

/* In a response with frames: the length of their data. */
#define FRAMES_HEADER "Orlop-Frames"
/* The most that either end reads and verifies at a time. */
#define FRAMES_STEP ((size_t)256 << 10)

/* Whether frames are the cheapest way to send this range to the node that has made the request. */
bool flow_frames_suit(const struct http_req *rq, struct content *c, uint64_t offset,
                      uint64_t length);
/* Makes the range the response's body. It takes a reference of its own. */
MUST_CHECK struct err *flow_frames_send(struct http_req *rq, struct http_resp *rs,
                                        struct content *c, uint64_t offset, uint64_t length);

/* ---- inside flow ---- */

/* The caller sets `read` and `arg`, and the rest to zero. */
struct frames_reader {
        source_fn *read;
        void *arg;
        uint32_t left; /* of the current frame's data */
        bool has_sums;
        unsigned block; /* the next one */
        struct block_sum sums[BLOCK_RUN_MAX];
        char *buffer;        /* for a block that is longer than the caller's read */
        struct str verified; /* the rest of that block */
};
/* Reads between 1 and n verified bytes. BAD_CHECKSUM, MALFORMED, CLOSED. */
MUST_CHECK struct err *flow__frames_read(struct frames_reader *f, char *p, size_t n, size_t *ret_n);
/* Releases its buffer. Any thread. */
void flow__frames_fini(struct frames_reader *f);

#endif
