/* os/pool_groups.h: for state that exists once per group of workers (os/pool.h). Any thread. */
#ifndef ORLOP_OS_POOL_GROUPS_H
#define ORLOP_OS_POOL_GROUPS_H

#include "os/pool.h"

/* How many groups it has; 1 for null. */
unsigned pool_groups(const struct pool *pool);
/* How many tasks of a class can run at once in one group. */
unsigned pool_quota(const struct pool *pool, enum pool_class cls);
/* The number of the calling thread's group; 0 for null. */
unsigned pool_my_group(const struct pool *pool);

#endif
