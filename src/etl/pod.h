/* etl/pod.h (inside etl): a transformer as a pod, for nodes that are pods themselves (docs/train/etl.md).
 *
 * The API server is asked in the name of the node's own service account. Workers; each call waits for some seconds at most.
 * What a pod does is for Kubernetes to shut in: nothing else of this folder's walls is around it. */
#ifndef ORLOP_ETL_POD_H
#define ORLOP_ETL_POD_H

#include "base/json.h"
#include "net/http_client.h"

struct etl_pod;
struct etl_pod_options {
        const char *account;  /* the folder of the service account's files */
        struct str name;      /* of the ETL */
        const char *node;     /* this node's id: each has a pod of its own */
        const char *url;      /* where clients find this node */
        struct str pod;       /* as the client describes it, in YAML */
        uint16_t port;        /* where it serves */
};
/* Has it made, in place of what an earlier start has left. UNSUPPORTED: this node runs in no pod;
 * INVALID: the API server's reason. */
MUST_CHECK struct err *etl__pod_new(const struct etl_pod_options *o, struct etl_pod **ret);
/* Whether it is ready. INVALID: it has ended; NOT_FOUND: somebody has deleted it. *ret_why: what it
 * waits for, or how it has ended, as far as is known; until the next call. */
MUST_CHECK struct err *etl__pod_look(struct etl_pod *p, bool *ret_ready, const char **ret_why);
/* Where it serves, once it has been ready. */
struct http_endpoint etl__pod_at(const struct etl_pod *p);
/* Appends the end of what it has printed, if the API server tells it. */
void etl__pod_log(struct etl_pod *p, struct buf *to);
/* Has it deleted; what is asked from now on fails. Null is fine. */
void etl__pod_end(struct etl_pod *p);
/* After that. Null is fine. */
void etl__pod_free(struct etl_pod *p);

#endif
