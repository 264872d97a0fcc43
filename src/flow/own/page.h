/* flow/own/page.h (inside flow): what the pages of owners and holders share (docs/design/pages.md). Threads: workers. */
#ifndef ORLOP_FLOW_OWN_PAGE_H
#define ORLOP_FLOW_OWN_PAGE_H

#include "flow/own/gate.h"
#include "store/page.h"

/* The wait of flow__end(), once for all of these commits. */
static inline void flow__await_lease_for(struct node *n, struct store_change *const *ended,
                                         unsigned count)
{
        unsigned i = 0;
        while (i < count && ended[i]->err != NULL)
                i++;
        if (i < count)
                (void)flow__await_lease(n, INT64_MAX);
}

/* Reads a record before the page takes any lock, so that a disk that hangs holds none. False: the read has failed. */
static inline bool flow__read_ahead_of_page(struct node *n, const struct obj_key *key)
{
        AUTO_ARENA struct arena a;
        struct obj_meta unused;
        arena_init(&a, 512, 0);
        AUTO_ERR struct err *e = store_record_head(n->store, key, &a, &unused);
        return e == NULL || e->code == ERR_NOT_FOUND;
}

#endif
