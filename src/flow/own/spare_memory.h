/* flow/own/spare_memory.h: memory that makes bulk work faster, and that it can do without. Any thread. */
#ifndef ORLOP_FLOW_OWN_SPARE_MEMORY_H
#define ORLOP_FLOW_OWN_SPARE_MEMORY_H

#include "flow/flow.h"

/* Adds n bytes to the charge, unless that leaves requests less than half of the node's budget. */
static inline bool flow_take_spare_memory(struct node *node, struct http_charge *charge, size_t n)
{
        size_t max = atomic_load(&node->memory.max);
        if (max > 0 && atomic_load(&node->memory.used) + n > max / 2)
                return false;
        AUTO_ERR struct err *refusal = http_budget_take(&node->memory, charge, n);
        return refusal == NULL;
}

#endif
