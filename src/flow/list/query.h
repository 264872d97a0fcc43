/* flow/list/query.h (inside flow/list): what cli.c asks of srv.c. */
#ifndef ORLOP_FLOW_LIST_QUERY_H
#define ORLOP_FLOW_LIST_QUERY_H

#include "flow/list/merge.h"
#include "net/rpc_fields.h"

struct page_query {
        struct list_part part;
        bool replicated;      /* the part's flags for replicated buckets are sent */
        struct str from;      /* the first name that is wanted */
        uint64_t age_ns;      /* stands for part.since_ns */
        uint64_t rows, bytes; /* the limits of the page */
};
extern const struct rpc_spec flow__list_spec;

#endif
