/* store/test_seed.h: the seed of tests that try only some of their faults in one run. */
#ifndef ORLOP_STORE_TEST_SEED_H
#define ORLOP_STORE_TEST_SEED_H

#include <stdlib.h>

#include "os/clock.h"

/* SEED repeats a run; without it, each second has another seed. */
static inline unsigned run_seed(void)
{
        const char *seed = getenv("SEED");
        return (unsigned)(seed ? strtoull(seed, NULL, 10) : (uint64_t)clock_wall_ns() / NS_PER_SEC);
}

#endif
