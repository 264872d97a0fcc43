/* flow/site/removal_pages.h (inside flow): sends the records of removed accounts to another site.
 *
 * The set only grows, so a message carries one page of it. Threads: workers. */
#ifndef ORLOP_FLOW_SITE_REMOVAL_PAGES_H
#define ORLOP_FLOW_SITE_REMOVAL_PAGES_H

#include "flow/site/link.h"

/* As flow__link_message(), with a page of records as the member `removals`. The page has the records
 * that the link has not delivered, as far as they fit. *ret_more: some did not fit. */
MUST_CHECK struct err *flow__send_with_removals(const struct site_link *l, const char *kind,
                                                json_t *message, json_t **ret, bool *ret_more);
/* Repeats such a message with the next page, and without its settings and accounts. */
MUST_CHECK struct err *flow__send_further_removals(const struct site_link *l, const char *kind,
                                                   json_t *message, bool *ret_more);
/* What a link has delivered, as JSON; null without memory. The caller json_decref()s. */
json_t *flow__removals_sent_save(const struct removals_sent *sent);
/* Lets another link continue from there. Null: nothing was delivered. */
void flow__removals_sent_load(const json_t *saved, struct removals_sent *ret);

#endif
