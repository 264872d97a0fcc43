/* backend/guard.h: a condition for changes that have none (docs/design/clouds.md#delayed-requests).
 *
 * A guard says that the object is still as this node knows it, so a request that arrives after a later write fails.
 * The client never sees a guard fail: the change is repeated. Threads and errors are those of backend.h. */
#ifndef ORLOP_BACKEND_GUARD_H
#define ORLOP_BACKEND_GUARD_H

#include "backend/condition.h"

struct backend_change {
        struct backends *be;
        const struct bucket *bucket;
        struct str name;
        bool deletes;
        uint64_t size;       /* of a write */
        struct arena *arena; /* for the condition's strings */
        struct backend_condition condition;
        unsigned checks; /* how often the guard was read from the cloud */
};

/* Sets c->condition to a guard, if the store can have one. `cached` is the metadata of the cached copy, or empty. */
MUST_CHECK struct err *backend_guard(struct backend_change *c, struct str cached);
/* Whether to repeat the change, because its guard has failed. It then has a new one, and *e is null. */
bool backend_guard_again(struct backend_change *c, struct err **e);

#endif
