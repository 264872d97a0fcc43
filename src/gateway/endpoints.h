/* gateway/endpoints.h (inside gateway): follows which cluster --endpoint names. Each endpoint has a
 * task, so that one that is silent delays no other. Threads: any, unless noted. */
#ifndef ORLOP_GATEWAY_ENDPOINTS_H
#define ORLOP_GATEWAY_ENDPOINTS_H

#include "gateway/contact.h"
#include "os/background.h"

struct gateway_endpoints;
/* Everything is borrowed for its life. `listener` is woken when the cluster changes. Null: out of
 * memory. */
struct gateway_endpoints *gateway__endpoints_new(const struct gateway_options *o,
                                                 const struct url_list *urls,
                                                 struct task *listener);
/* Starts the tasks, and waits some seconds at most for their first attempts. `saved` is the cluster
 * of the last run, or all zero. The main thread. */
MUST_CHECK struct err *gateway__endpoints_start(struct gateway_endpoints *all,
                                                const struct cluster_facts *saved);
/* Null is fine. The main thread. */
void gateway__endpoints_free(struct gateway_endpoints *all);

/* The cluster that may be used now; 0: none. It takes no lock. */
uint64_t gateway__endpoints_cluster(const struct gateway_endpoints *all);
/* What is known of that cluster. UNAVAILABLE, with the reason: there is none. `ret` may be null. */
MUST_CHECK struct err *gateway__endpoints_facts(struct gateway_endpoints *all,
                                                struct cluster_facts *ret);

#endif
