/* flow/txn/txn.h (inside flow): one change of an object by its owner, in any bucket that is not
 * erasure-coded. Between begin and end the caller makes exactly one changing call of the store.
 *
 * The begin makes this node the key's owner and enters the gate. In a replicated bucket the end also
 * waits until all holders have the result. From the begin to the end, the thread is shielded (os/stop.h).
 * Threads: workers. */
#ifndef ORLOP_FLOW_TXN_TXN_H
#define ORLOP_FLOW_TXN_TXN_H

#include "flow/layout/write.h"
#include "flow/own/begin.h"
#include "flow/own/claim.h"
#include "flow/own/protocol.h"
#include "flow/replica/stage.h"
#include "store/page.h"

struct flow_txn {
        struct node *node;
        struct flow_ownership own;
        struct gate_pass pass;
        const struct stop *unshielded; /* the caller's token, which the end restores */
        /* Replicated buckets: */
        const struct bucket *replicated; /* in own.snap; null: the bucket is not */
        struct flow_claim claim;
        struct name_change change;
        struct staging staging;
        struct str carried; /* the data of a file that travels with the update, if p is not null */
        char *copy;         /* the memory of that data, unless a page has it */
        struct http_charge charge; /* for the copy, and its message */
        struct layout_write slices;
        struct layout_write *listed; /* by the record: `slices`, or those that came with the data */
        unsigned left_out;     /* holders that have only a placeholder (struct sync_request) */
        bool staged_by_writer; /* the data was at the holders before the transaction began */
        bool in_page;          /* the thread holds the locks of other names, so it must not wait */
        bool had_versions;
        bool adds_data;
        bool writes_head; /* it stores data under the name, and not under the key of an older version */
};
/* Begins a change of `key`, which is borrowed until the end. `data` is what the change will store, or
 * null. After an error nothing has changed, and there is nothing to end. Errors: those of flow_own();
 * NO_SPACE at a holder. */
MUST_CHECK struct err *flow__txn_begin(struct node *n, const struct bucket *b, struct str key,
                                       enum flow_use use, const struct flow_source *data,
                                       struct flow_txn *ret);
/* What the change must pass as put_attrs.layout. */
static inline uint64_t flow__txn_layout(const struct flow_txn *t)
{
        return t->listed->ref.layout;
}
/* Ends it after the store returned e (taken). UNAVAILABLE: whether the change counts is not known. */
MUST_CHECK struct err *flow__txn_end(struct flow_txn *t, struct err *e);
/* A whole transaction that commits a record with data. */
MUST_CHECK struct err *flow__txn_commit(struct node *n, const struct bucket *b, struct str key,
                                        struct flow_write *w);
/* A whole transaction that deletes a record. `cond` may be null. */
MUST_CHECK struct err *flow__txn_delete(struct node *n, const struct bucket *b, struct str key,
                                        const struct obj_cond *cond);
/* One transaction of a page (docs/design/pages.md). */
struct flow_page_change {
        struct store_change change; /* a PUT, a DELETE or a MARKER; it gets the result */
        struct flow_write *write;   /* of a PUT: `change` needs only its kind and key then */
        struct str data;            /* of a PUT, whose put is from store_put_begin_grouped() */
        bool done; /* out; false: nothing has happened, and the put has not ended */
};
/* Whether changes of the bucket can be made in pages under this snapshot. */
bool flow__txn_takes_pages(struct node *n, const struct snapshot *s, const struct bucket *b);
/* Whether the decisions that the caller made under `then` hold under `now`, which has the same epoch and bucket properties. */
typedef bool flow_page_holds_fn(struct node *n, const struct snapshot *then,
                                const struct snapshot *now, const struct bucket *b);
/* Runs up to STORE_PAGE_MAX whole transactions, but only if they can begin without waiting, with one commit on each disk
 * and one call to each holder. It requires flow__txn_takes_pages(), and makes none once `s` no longer holds. */
void flow__txn_page(struct node *n, const struct snapshot *s, const struct bucket *b,
                    flow_page_holds_fn *holds, struct flow_page_change *const *list,
                    unsigned count);
/* A whole transaction that changes custom metadata. `only` is the stamp that the record must have, or null. */
MUST_CHECK struct err *flow__txn_set_custom(struct node *n, const struct bucket *b, struct str name,
                                            const struct stamp *only, struct str custom,
                                            bool replace);

/* After reading `key` as its owner with the result e (taken) and, on success, the metadata m: waits
 * until a client may see that result. CONFLICT: read again. */
MUST_CHECK struct err *flow__confirm_read(struct node *n, const struct flow_ownership *o,
                                          const struct bucket *b, struct str key,
                                          const struct obj_meta *m, struct err *e);
/* The same after reading it from the source that flow_own() named. */
MUST_CHECK struct err *flow__confirm_relayed(struct node *n, const struct flow_ownership *o,
                                             const struct bucket *b, struct str key, struct err *e);
/* Whether a read that ended with *e must start again, because the key may have moved meanwhile; *e is
 * then freed. After the deadline it becomes UNAVAILABLE instead. */
bool flow__read_again(struct node *n, const struct flow_ownership *o, int64_t deadline,
                      struct err **e);

#endif
