/* gateway/agreement.h (inside gateway): decides from the endpoints' responses which cluster is
 * meant. Pure. */
#ifndef ORLOP_GATEWAY_AGREEMENT_H
#define ORLOP_GATEWAY_AGREEMENT_H

#include <stdbool.h>
#include <stdint.h>

/* All zero at first. Clusters are named by their tags, which are not 0. */
struct agreement {
        uint64_t cluster; /* the one that is used */
        uint64_t rival;   /* 0, or another that was named, so that none may be used */
        uint64_t last;    /* what the latest responses have named, */
        int64_t since_ns; /* since when, */
        unsigned count;   /* and how often */
};

/* Takes one response into account. */
void gateway__agreement_add(struct agreement *a, uint64_t cluster, int64_t now_ns);

#endif
