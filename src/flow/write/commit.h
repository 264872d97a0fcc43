/* flow/write/commit.h (inside flow): the only place that creates a client's version.
 *
 * PUT, copy, multipart completion and the flush of an append only provide the data. The commit reads the bucket's
 * settings after the data has arrived, and applies versioning, retention, quotas and the change log. A small PUT on
 * the event loop shares only flow_put_attrs(). Threads: workers. */
#ifndef ORLOP_FLOW_WRITE_COMMIT_H
#define ORLOP_FLOW_WRITE_COMMIT_H

#include "flow/own/source.h"

struct flow_version {
        struct flow_source data; /* the stored bytes */
        struct put *
                put; /* has those bytes, and is ended in any case; null: `data` is stored already */
        const struct flow_put_options *options;
        enum cksum_type cksum_type;
        const char *cksum;
        const struct obj_meta *dated; /* see flow__put_date(); null: a new version */
        /* The result: */
        struct obj_meta meta; /* its strings are in the arena */
        bool same;            /* the data was unchanged, so the version number stayed */
};
/* Commits it at the owner. Errors are bare. NOT_OWNER: nothing was done. */
MUST_CHECK struct err *flow__commit(struct node *n, const struct bucket *b, struct str key,
                                    struct flow_version *v, struct arena *a);
/* One version of a page. Its put is from store_put_begin_grouped(), and it has no condition on the old object but its absence. */
struct flow_page_version {
        struct str key, data;
        struct flow_version version;
        bool done;       /* out; false: nothing has happened. The put is ended in any case. */
        struct err *err; /* out */
};
/* The flow_page_holds_fn (txn/txn.h) of all pages: no encryption or change log has been set up meanwhile. */
bool flow__page_holds(struct node *n, const struct snapshot *then, const struct snapshot *now,
                      const struct bucket *b);
/* flow__commit() for those that need not wait, as flow__txn_page() makes them. */
void flow__commit_page(struct node *n, const struct snapshot *s, const struct bucket *b,
                       struct flow_page_version *list, unsigned count, struct arena *a);
#define IN_PLACE_TRIES                                                                             \
        3u /* a commit of the following put is CONFLICT if the targets or the disks have changed */
/* Begins the put for this target's share of data that is stored already. */
MUST_CHECK struct err *flow__put_in_place(struct node *n, const struct bucket *b, struct str name,
                                          const struct flow_source *data, struct put **ret);
/* Whether an upload or append can be committed without a put. Otherwise it is written like the body of a PUT. */
bool flow__commits_in_place(const struct bucket *b);

#endif
