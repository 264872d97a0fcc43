/* api/admin/gateway_list.h (inside api): the gateways that have lately reported to this node. Anybody
 * can report, so the list is bounded, is only in memory, and is only shown. Threads: workers. */
#ifndef ORLOP_API_ADMIN_GATEWAY_LIST_H
#define ORLOP_API_ADMIN_GATEWAY_LIST_H

#include "api/admin/gateway_load.h"
#include "gateway/report.h"

/* Null: out of memory. */
struct gateway_list *gateway_list_new(void);
/* Null is fine. */
void gateway_list_free(struct gateway_list *l);
/* The sums of the trusted gateways' requests, which live as long as the list. */
struct gateway_load *gateway_list_load(struct gateway_list *l);
/* Notes a report, unless the list or the share of this IP address is full. */
void gateway_list_add(struct gateway_list *l, const struct gateway_report *report,
                      struct str address, bool trusted);
/* Appends a JSON array. */
void gateway_list_json(struct gateway_list *l, struct buf *b);
/* Appends the metrics of each gateway. */
void gateway_list_metrics(struct gateway_list *l, struct buf *b);
/* How many are not trusted ones. */
unsigned gateway_list_count_untrusted(struct gateway_list *l);
/* Adds the hosts whose gateways lack a cache disk to this node's share of the health report. */
void gateway_list_share(struct gateway_list *l, json_t *share);
/* Appends one warning for those hosts of all shares, if there are any. */
void gateway_list_judge(const json_t *shares, json_t *warnings);

#endif
