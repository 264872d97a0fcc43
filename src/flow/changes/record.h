/* flow/changes/record.h (inside flow): what every change of an object passes through, at the object's owner.
 *
 * flow__change_begin() logs the intention, the caller commits, and flow__change_end() logs the outcome. In a bucket
 * that nobody watches they do nothing. The caller must hold no transaction. Threads: workers. */
#ifndef ORLOP_FLOW_CHANGES_RECORD_H
#define ORLOP_FLOW_CHANGES_RECORD_H

#include "base/list.h"
#include "flow/changes/log.h"

struct flow_change {
        struct node *node;
        struct arena arena;
        struct object_change change;
        struct change_subscription *to;
        struct stamp *intents; /* for each of `to` */
        struct str *keys;      /* of their entries; p null: not in the log */
        unsigned n;            /* 0: nothing is logged */
        bool replicated;       /* the last of `to` is the queue of replication */
        int64_t began_ns;      /* clock_mono */
        uint64_t epoch;        /* of the placement then */
        struct flow_stripe *stripe;
        struct list link;      /* flow_stripe.changes */
};
/* Whether changes of the bucket may have to be logged, or refused because it is a replica. Loops may call it. */
bool flow__is_watched(struct node *n, const struct snapshot *s, const struct bucket *b);
/* Begins a change of `name`, which is borrowed until the end. `version` counts for CHANGE_DROP and for changes of metadata.
 * After an error the change must not be made, and an end does nothing. NOT_OWNER. ACCESS: the bucket is a replica. */
MUST_CHECK struct err *flow__change_begin(struct node *n, const struct bucket *b, struct str name, enum change_kind kind,
                                          uint64_t version, struct flow_change *ret);
/* Ends it after the commit returned e, and returns e. `m` is the version that was written or changed; null after a
 * delete. It is read only if c->n > 0 and e is null. */
MUST_CHECK struct err *flow__change_end(struct flow_change *c, struct err *e, const struct obj_meta *m);

/* Fills in what a version tells about its change. The ETag is in the arena. */
void flow__change_describe(struct object_change *c, const struct obj_meta *m, struct arena *a);
/* No change that this node has in progress, or begins later, has an older intent. */
uint64_t flow__changes_horizon(struct node *n);
/* Whether this node is still making the change of an intent. */
bool flow__change_in_progress(struct node *n, struct stamp intent);

#endif
