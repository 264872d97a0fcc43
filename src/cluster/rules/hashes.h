/* cluster/rules/hashes.h (inside cluster): what follows from the voters' hashes of one state. Pure. */
#ifndef ORLOP_CLUSTER_RULES_HASHES_H
#define ORLOP_CLUSTER_RULES_HASHES_H

#include <stdint.h>

enum hash_verdict {
        HASHES_AGREE,    /* no known hash differs */
        HASHES_DIFFER,   /* some differ, but none of those is a majority's */
        HASHES_OUTVOTED, /* a majority of all voters agree on another hash */
};
/* `hashes` are those of `known` of the voters, including this node's if it votes. */
enum hash_verdict cluster__hashes_judge(uint64_t own, const uint64_t *hashes, unsigned known,
                                        unsigned voters);

#endif
