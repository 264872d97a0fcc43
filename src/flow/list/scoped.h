/* flow/list/scoped.h: listings that need only some names, and so cost less than flow_list().
 *
 * Their arguments, guarantees and errors are those of flow_list(). Threads: workers. */
#ifndef ORLOP_FLOW_LIST_SCOPED_H
#define ORLOP_FLOW_LIST_SCOPED_H

#include "flow/flow.h"

/* Asks only the holders of `name`, and needs no other target. It lists all keys that are placed like
 * that name: its versions, or the parts of an upload. Other keys may be missing or outdated. */
MUST_CHECK struct err *flow_list_name(struct node *n, const struct bucket *b, struct str name,
                                      const struct flow_list_options *o,
                                      void (*visit)(void *arg, const struct flow_list_entry *e),
                                      void *arg, struct arena *a, bool *ret_more,
                                      struct str *ret_last);
/* Lists the stored names that this node owns in `s`. Other names can be among them, and the caller
 * skips those. Directories are not listed reliably. All pages of a walk give the time at which it
 * began (clock_mono), and may lack later changes. */
MUST_CHECK struct err *flow_list_owned(struct node *n, const struct snapshot *s,
                                       const struct bucket *b, int64_t since_ns,
                                       const struct flow_list_options *o,
                                       void (*visit)(void *arg, const struct flow_list_entry *e),
                                       void *arg, struct arena *a, bool *ret_more,
                                       struct str *ret_last);

struct backend_entry;
/* One page of the cloud's own listing, in the arena. Only o->prefix, start_after and page_size are used. */
MUST_CHECK struct err *flow_cloud_entries(struct node *n, const struct bucket *b,
                                          const struct flow_list_options *o, struct arena *a,
                                          struct backend_entry **ret, unsigned *ret_n,
                                          bool *ret_more);

#endif
