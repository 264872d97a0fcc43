/* flow/own/alias.h (inside flow): buckets whose clients use other names than those under which the data is stored.
 *
 * flow/hub resolves these names and calls the operations below it with the stored ones. So that those operations need not
 * call upwards, they find flow/hub in this table. Any node can perform each operation. Workers. */
#ifndef ORLOP_FLOW_OWN_ALIAS_H
#define ORLOP_FLOW_OWN_ALIAS_H

#include "flow/flow.h"
#include "flow/work.h"
#include "meta/hub.h"

enum alias_head {
        ALIAS_ANY,     /* flow_head() */
        ALIAS_PRESENT, /* flow_head_present() */
        ALIAS_REMOTE   /* flow_cloud_head() */
};
/* As the functions of flow.h with these names. A stored name is NOT_FOUND, except for `drop`. */
struct flow_aliases {
        /* how null: the whole file is cached first. */
        struct err *(*open)(struct node *n, const struct bucket *b, struct str name, const struct flow_fetch_options *how, struct arena *a,
                            struct flow_object *ret);
        struct err *(*head)(struct node *n, const struct bucket *b, struct str name, enum alias_head what, struct arena *a, struct obj_meta *ret);
        struct err *(*fetch)(struct node *n, const struct bucket *b, struct str name, const struct flow_fetch_options *o);
        struct err *(*refresh)(struct node *n, const struct bucket *b, struct str name);
        struct err *(*drop)(struct node *n, const struct bucket *b, struct str name);
        /* cached: the entries say whether they are cached, which takes a request to every target. */
        struct err *(*list)(struct node *n, const struct bucket *b, const struct flow_list_options *o, bool cached,
                            void (*visit)(void *arg, const struct flow_list_entry *e), void *arg, struct arena *a, bool *ret_more, struct str *ret_last);
};

/* The table for buckets of which bck_is_hub() holds. */
static inline const struct flow_aliases *flow__aliases(const struct node *n)
{
        ASSERT(n->work != NULL);
        return n->work->aliases;
}

/* ---- the same operations by stored names, at their owners ---- */

/* flow_drop_copy(). */
MUST_CHECK struct err *flow__drop_unaliased(struct node *n, const struct bucket *b, struct str name);
/* flow_list() of what is stored, on any node. */
MUST_CHECK struct err *flow__list_unaliased(struct node *n, const struct bucket *b, const struct flow_list_options *o,
                                            void (*visit)(void *arg, const struct flow_list_entry *e), void *arg, struct arena *a, bool *ret_more,
                                            struct str *ret_last);

#endif
