/* backend/ais/ais.h: other clusters, by the native API. */
#ifndef ORLOP_BACKEND_AIS_H
#define ORLOP_BACKEND_AIS_H

#include "backend/common/common.h"
#include "base/json.h"

extern const struct backend_ops backend__ais;

/* ---- clusters.c ---- */

/* The header's line by which a cluster knows us; "": it has none. INVALID, MALFORMED, IO. */
MUST_CHECK struct err *ais_token_line(const struct backends *be, struct str alias, struct arena *a, struct str *ret);

struct clusters {
        struct mutex lock; /* RANK_LEAF; guards the list */
        struct backend_cluster list[BACKEND_CLUSTERS_MAX];
        unsigned n;
};
/* None yet. */
MUST_CHECK struct err *clusters_new(struct clusters **ret);
/* Null is fine. */
void clusters_free(struct clusters *cs);
/* The attached cluster in which a bucket lives, by id or alias. */
bool ais_cluster(struct backends *be, const struct bck *b, struct backend_cluster *ret);

/* ---- call.c ---- */

/* One request to another cluster; redirects are followed. */
struct ais_call {
        struct backends *be;
        const struct bucket *bucket; /* its name says which cluster */
        const char *method;
        struct str key;   /* p null: the bucket itself, or, without a name, all */
        struct str query; /* behind provider and namespace, encoded: "&x=y" */
        struct str head;  /* lines */
        struct str body;  /* JSON, or, if it is set, */
        const struct backend_source *source; /* of this its part */
        uint64_t offset, length;
        struct cloud_condition *condition; /* null, or what the request depends on */
};
/* Sends it, as often as it takes, and returns an answer of status 2xx, which the caller closes. */
MUST_CHECK struct err *ais_send(const struct ais_call *call, struct arena *a, struct http_reply **ret);
/* The same for one whose answer is JSON; json_decref() it. */
MUST_CHECK struct err *ais_ask(const struct ais_call *call, struct arena *a, json_t **ret);

#endif
