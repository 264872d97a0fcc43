/* flow/object/page_writes.h (inside flow): filling a page of writes (page.h), and serving one. Threads: workers. */
#ifndef ORLOP_FLOW_OBJECT_PAGE_WRITES_H
#define ORLOP_FLOW_OBJECT_PAGE_WRITES_H

#include "flow/object/page.h"
#include "flow/own/source.h"
#include "flow/write/owner.h"
#include "net/rpc.h"

/* The node that fills it. */
struct node *flow__page_node(const struct flow_page *p);
/* Whether data of this size, and with this metadata, can be in the page. */
bool flow__page_takes(const struct flow_page *p, struct str custom, uint64_t size);
/* Reads the data, and adds a write. The strings are copied. False: it is left out. */
bool flow__page_add(struct flow_page *p, struct str name, struct str custom,
                    const struct flow_source *data, struct flow_page_result *ret);
/* Adds a client's write at its owner, unless it is left out. The page's own options do not count. Everything is
 * borrowed until flow_page_end(). The record gets its result, in the arena. */
void flow__page_add_record(struct flow_page *p, struct str name, struct str data,
                           struct write_record *r, struct arena *a, struct flow_page_result *ret);

/* POST /data/write-many. */
rpc_handler_fn flow__page_serve;

#endif
