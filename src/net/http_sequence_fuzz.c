/* Fuzz target of http_sequence.c: a head ends at the same byte however the input is cut into pieces. */
#include "net/http_sequence.h"

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

/* Returns the length of the first head, or 0. */
static size_t head_length(struct str all, size_t piece)
{
        struct http_sequence_head h = {};
        AUTO_ERR struct err *e = NULL;
        size_t taken = 0;
        while (e == NULL && !h.is_complete && taken < all.n) {
                struct str in = { all.p + taken, MIN(piece, all.n - taken) };
                e = http_sequence_take_head(&h, &in);
                taken = (size_t)(in.p - all.p);
        }
        ASSERT(!h.is_complete || taken == h.text.n);
        buf_fini(&h.text);
        return h.is_complete ? taken : 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
        const struct str all = { (const char *)p, n };
        struct http_response_head head;
        struct str rest = all, body;
        ASSERT(head_length(all, n) == head_length(all, 1 + n % 7));
        for (;;) {
                AUTO_ERR struct err *e = http_sequence_next_response(&rest, &head, &body);
                if (e != NULL)
                        return 0;
                ASSERT(body.p > all.p && body.p + body.n + rest.n == all.p + n);
        }
}
