/* client/ranges.h: reads a large body as ranges over several connections, and delivers them in order. */
#ifndef ORLOP_CLIENT_RANGES_H
#define ORLOP_CLIENT_RANGES_H

#include "client/priv.h"

#define RANGES_STREAMS_MAX 32u
#define RANGES_BODY_MIN ((uint64_t)64 << 20)

struct ranges {
        struct orlop *h;
        uint64_t length;
        /* Reads exactly n bytes. It runs on h->streams threads of the library at once. */
        enum orlop_code (*read)(void *arg, uint64_t offset, char *p, size_t n,
                                struct orlop_error *ret_error);
        /* Runs on the caller's thread. False cancels. */
        bool (*deliver)(void *arg, const void *p, size_t n);
        void *arg;
};
/* Returns after the last range or the first failure, when no thread is left. */
enum orlop_code client__read_ranges(const struct ranges *r, struct orlop_error *ret_error);

#endif
