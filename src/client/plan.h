/* client/plan.h (inside liborlop): reads a range of an erasure-coded object from the targets that have its
 * data slices (docs/format/read-plan.md). One thread at a time. */
#ifndef ORLOP_CLIENT_PLAN_H
#define ORLOP_CLIENT_PLAN_H

#include "ec/position.h"
#include "net/http_client.h"

#define PLAN_BYTES_MAX ((size_t)1 << 20)
#define PLAN_SLICES_MAX 16u

struct orlop;
struct plan {
        uint64_t size;        /* of the object */
        uint64_t offset, end; /* what is still to be read */
        struct segments segments;
        struct plan_slice {
                struct str url;
                struct http_reply *reply; /* null: the range has nothing in this slice */
                uint64_t at;              /* the offset of its next byte in the slice */
        } slices[PLAN_SLICES_MAX];
};
/* Parses a plan, and borrows its URLs. Call client__plan_fini() also after an error. MALFORMED. */
MUST_CHECK struct err *client__plan_parse(struct str text, struct plan *ret);
/* Requests all slices, which then arrive in parallel. NOT_FOUND: a slice is not where the plan says. */
MUST_CHECK struct err *client__plan_open(struct plan *p, struct orlop *h, int64_t timeout_ns);
/* A source_fn over an open plan. */
MUST_CHECK struct err *client__plan_read(void *plan, void *to, size_t n, size_t *ret_n);
/* Closes its responses. All zero is fine. */
void client__plan_fini(struct plan *p);

#endif
