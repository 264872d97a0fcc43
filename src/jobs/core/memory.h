/* jobs/core/memory.h (inside jobs): memory that makes a job faster, and that it can do without. */
#ifndef ORLOP_JOBS_CORE_MEMORY_H
#define ORLOP_JOBS_CORE_MEMORY_H

#include "flow/flow.h"

/* Adds n bytes to the charge, unless that leaves requests less than half of the node's budget. */
static inline bool job__take_memory(struct node *node, struct http_charge *charge, size_t n)
{
        size_t max = atomic_load(&node->memory.max);

        if (max > 0 && atomic_load(&node->memory.used) + n > max / 2)
                return false;
        AUTO_ERR struct err *refusal = http_budget_take(&node->memory, charge, n);
        return refusal == NULL;
}

#endif
