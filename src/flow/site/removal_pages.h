/* flow/site/removal_pages.h (inside flow): sends the records of removed accounts to another site.
 *
 * The set only grows, so a message carries one page of it. Threads: workers. */
#ifndef ORLOP_FLOW_SITE_REMOVAL_PAGES_H
#define ORLOP_FLOW_SITE_REMOVAL_PAGES_H

#include "flow/site/link.h"

/* As flow__link_message(), with a page of records as the member `removals`. The page has the records
 * that the link has not delivered, as far as they fit. With `all`, the message is repeated until
 * every record has been sent; *ret is the first response. */
MUST_CHECK struct err *flow__send_with_removals(const struct site_link *l, const char *kind,
                                                json_t *message, bool all, json_t **ret);

#endif
