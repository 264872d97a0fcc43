/* api/admin/report.h (inside api): the health report: which nodes and disks are down, and what that means for the objects.
 *
 * report_share.c: what one node says of itself. report.c: the report, from the shares of all nodes. report_counts.c: what
 * targets last reported. report_monitor.c: the thread that keeps those counts and the metrics current.
 * docs/reference/report-formats.md describes the report's members. Threads: workers. */
#ifndef ORLOP_API_ADMIN_REPORT_H
#define ORLOP_API_ADMIN_REPORT_H

#include "api/request/request.h"
#include "flow/census.h"
#include "net/rpc.h"

/* By enum census_class: the names in JSON and in metrics. */
extern const char *const report_class_names[CENSUS_CLASSES];

struct task;
struct report_options {
        int64_t scan_ns;     /* how long each target may examine objects; 0: it reports only how many it stores */
        const char *without; /* as in census_options */
        const bool *lost;    /* by member: it is counted as lost; null: none is */
        bool brief;          /* for the metrics: buckets without objects have no row, and rows have the bucket's `id` */
        bool load;           /* the shares have the counters of report_load.h */
        bool measure;        /* this node samples its free space first */
        const struct task *task; /* a background report, which is in no hurry, and ends when this task stops; or null */
};

/* This node's share: {version, full, uploads, disks: [{path, state, away}], disabled: [PATH], bad_links: [NODE],
 * held: {BUCKET-ID: N}, rebalance: {running, rate, error}, resilver: {state, error},
 * buckets: {BUCKET-ID: {CLASS: N, estimated, names, error}}}. Buckets without objects are omitted. The caller json_decref()s. */
MUST_CHECK struct err *report_share(struct api *a, const struct report_options *o, json_t **ret);
/* GET /node/health of the cluster port: the same. */
rpc_handler_fn report_share_serve;
/* The shares of all members of `s`, in their order: null for a member that is down, and false for one that does not respond.
 * The caller json_decref()s. */
MUST_CHECK struct err *report_gather(struct api *a, const struct snapshot *s, const struct report_options *o, json_t **ret);
/* {NODE: its share without counts} of the members that are down and still respond. The caller json_decref()s. */
json_t *report_gather_down(struct api *a, const struct snapshot *s);
/* report_losses.c: sets o->without and o->lost from node IDs and labels, separated by commas. */
MUST_CHECK struct err *report_read_without(struct api_req *r, struct str list, struct report_options *o);
/* Whether a majority of the voters can vote without the lost members, as JSON. Null at a node that does not know the voters. */
json_t *report_majority(struct cluster *c, const struct snapshot *s, const json_t *shares, const bool *lost);
/* Whether the member is one of the present voters. `listed` is the result of report_voters(). */
bool report_is_voter(struct cluster *c, const json_t *listed, const struct cluster_member *m);
/* Whether a proxy is missing or a voter cannot vote, and the loss of one more voter would stop the cluster. */
bool report_majority_is_bare(struct cluster *c, const struct snapshot *s, const json_t *shares);
/* Whether the lost members may stop now, from a report that was built without them. */
bool report_may_stop(const struct snapshot *s, const bool *lost, const json_t *report);
/* Appends a note for each failure domain whose loss would stop the cluster or an erasure-coded bucket. */
void report_domains(struct cluster *c, const struct snapshot *s, json_t *notes);
/* The report, from these shares. The caller json_decref()s. */
MUST_CHECK struct err *report_build(struct api *a, const struct snapshot *s, const struct report_options *o, const json_t *shares,
                                    json_t **ret);
/* GET /v1/orlop/health. */
api_handler_fn report_get;

struct report_counts;
/* Empty at first. */
MUST_CHECK struct err *report_counts_new(struct cluster *c, struct report_counts **ret);
/* Null is fine. */
void report_counts_free(struct report_counts *m);
/* Remembers how many objects of each bucket the targets store, from the result of report_gather(). */
void report_remember(struct report_counts *m, const struct snapshot *s, const json_t *shares);
/* {BUCKET-ID: N} as a target last reported it; null if that is not known. The caller json_decref()s. */
json_t *report_recall(struct report_counts *m, const char *target);
/* Where this target's last scan has stopped: {BUCKET-ID: NAME, next_bucket: INDEX}, or null. The caller
 * json_decref()s. Both functions copy the value, because threads cannot share the reference counts of Jansson. */
json_t *report_positions(struct report_counts *m);
void report_set_positions(struct report_counts *m, const json_t *positions);
/* At the primary: saves the counts of the targets that are down in the cluster metadata, and drops those of the others. */
MUST_CHECK struct err *report_counts_save(struct report_counts *m, const struct snapshot *s);

struct report_monitor;
/* Starts the thread; a->monitor is set before it runs. */
MUST_CHECK struct err *report_monitor_start(struct api *a);
/* Stops the thread. report_metrics() still works. Null is fine. */
void report_monitor_stop(struct report_monitor *m);
/* After report_monitor_stop(). Null is fine. */
void report_monitor_free(struct report_monitor *m);
/* Appends the metrics of the newest report; only the primary has samples. Buckets that `may_name` refuses are added up. */
void report_metrics(struct report_monitor *m, bool (*may_name)(void *arg, uint64_t bid), void *arg, struct buf *b);

#endif
