/* flow/site/sync.h: making names at the destination equal to the source's. The change log, the comparison of a whole
 * bucket and `orlop replication verify` differ only in where their names come from. Threads: any that may block. */
#ifndef ORLOP_FLOW_SITE_SYNC_H
#define ORLOP_FLOW_SITE_SYNC_H

#include "flow/site/link.h"

#define SITE_PAGE 512u /* names of one side */

/* Distinct names, in order. */
struct site_page {
        struct site_name *names;
        unsigned n;
        bool more;               /* of flow__site_page_after() */
        struct buf from_source, from_destination;
        /* If not 0, names are sent in the order of `queued`. Once an object has arrived after this
         * clock_mono, those that have not begun are deferred, and `cut` is set. */
        int64_t cut_ns;
        bool cut;
};
/* All zero is fine. */
void flow__site_page_fini(struct site_page *p);
#define AUTO_PAGE __attribute__((cleanup(flow__site_page_fini)))
/* Fills an empty page with these names, which are borrowed. */
MUST_CHECK struct err *flow__site_page_of(struct site_page *p, struct str *names, unsigned n);
/* The entry of a name that is in the page. */
struct site_name *flow__site_page_find(const struct site_page *p, struct str name);
/* Fills an empty page with the next names of the source, and those of the destination if it can lose them. */
MUST_CHECK struct err *flow__site_page_after(const struct site_link *l, struct str after, struct site_page *p);
/* Sets `found` and `err` of each name. An error is one of the destination as a whole. */
MUST_CHECK struct err *flow__site_sync(const struct site_link *l, struct site_page *p);
/* Puts an entry into the bucket's queue of the change log. */
MUST_CHECK struct err *flow__site_log(const struct site_link *l, const struct changed_name *c);

/* Fills and synchronizes the page after `next` in a JSON object, and sets or removes `next`. Adds to `compared`. */
MUST_CHECK struct err *flow__site_walk(const struct site_link *l, json_t *position,
                                       struct site_page *p);
/* Adds to a number in a JSON object. */
void flow__site_count(json_t *counts, const char *name, uint64_t more);

/* Sends a heartbeat now, and writes {differences}, or {error} if that fails. INVALID: the bucket is not replicated. */
MUST_CHECK struct err *flow_site_confirm(struct node *n, const struct bucket *b, struct json_w *w);
/* Has the whole bucket compared and repaired. allow_loss: the destination also loses what the source lacks without a
 * logged change. INVALID: it is not replicated. */
MUST_CHECK struct err *flow_site_resync(struct node *n, const struct bucket *b, bool allow_loss);
/* Compares the next page without changing anything, and writes {compared, differences: [{name, kind}], next}. */
MUST_CHECK struct err *flow_site_verify(struct node *n, const struct bucket *b, struct str after, struct json_w *w);

#endif
