/* flow/object/input.h: opens the input of a copy, a transformation or an archive.
 *
 * Unlike a client's read, this does not cache an object of a remote bucket, because the next run
 * would find that copy instead of the current object. Threads: workers. */
#ifndef ORLOP_FLOW_OBJECT_INPUT_H
#define ORLOP_FLOW_OBJECT_INPUT_H

#include "flow/flow.h"

struct flow_input {
        bool stored;   /* as in flow_open_options */
        bool at_owner; /* elsewhere, an object in the cluster is NOT_OWNER */
        bool latest;   /* a cached copy is used only if the remote bucket still has that object */
        bool at_once;  /* the transfer of the whole object starts now, which saves a request */
        bool seeks; /* it may be read out of order: checksum.validate_cold_get then needs the cache */
};
/* Whether opening it can take as long as a download of the whole object. */
bool flow_input_downloads_first(const struct bucket *b, struct flow_input how);
/* Opens it. The errors are those of flow_open(). */
MUST_CHECK struct err *flow_open_input(struct node *n, const struct bucket *b, struct str name,
                                       struct flow_input how, struct arena *a,
                                       struct flow_object *ret);
/* Whether what was opened is read straight from the remote bucket. */
bool flow_input_is_remote(const struct obj_meta *opened);
/* Whether what was opened is a cached copy, and the remote object has changed since. */
MUST_CHECK struct err *flow_input_is_outdated(struct node *n, const struct bucket *b,
                                              struct str name, const struct obj_meta *opened,
                                              struct arena *a, bool *ret);

#endif
