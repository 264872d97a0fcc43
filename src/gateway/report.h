/* gateway/report.h: what a gateway of either kind says about itself and its cache. Anybody can send
 * a report to a node, so it is only ever shown, and decides nothing. Threads: any, unless noted. */
#ifndef ORLOP_GATEWAY_REPORT_H
#define ORLOP_GATEWAY_REPORT_H

#include "base/json.h"
#include "host/cache.h"
#include "os/clock.h"

#define GATEWAY_REPORT_NS (10 * NS_PER_SEC) /* between two reports */
#define GATEWAY_REPORT_MAX 2048u            /* bytes of its JSON */
#define GATEWAY_SELF_PATH "/v1/gateways/self"

/* The texts have only characters that are harmless in terminals and in the labels of metrics. */
struct gateway_report {
        char id[17]; /* of the process */
        char host[65], release[41];
        int64_t hit_bytes, miss_bytes, cache_bytes, cache_limit_bytes, cache_errors;
        int64_t unusable_disks;
};

/* The report of this process. `cache` may be null. */
struct gateway_report gateway_report_of(struct host_cache *cache);
/* Writes the members of a JSON object. */
void gateway_report_write(struct json_w *w, const struct gateway_report *r);
/* Appends the report of this process as JSON, with the cluster's URL unless that is null. */
void gateway_report_own(struct host_cache *cache, const char *endpoint, struct buf *b);
/* It shortens long texts, and replaces other characters. MALFORMED, TOO_LARGE. */
MUST_CHECK struct err *gateway_report_parse(struct str text, struct gateway_report *ret);

/* Appends one sample named orlop_`name`, in Prometheus's format. */
void gateway_metric(struct buf *b, const char *name, const char *type, const char *help,
                    uint64_t value);
/* Appends the metrics of a cache. */
void gateway_cache_metrics(struct host_cache *cache, struct buf *b);

#endif
