/* backend/condition.h: writes and deletes that the cloud refuses if another program has changed the object.
 *
 * AIStore, older Orlop clusters and some S3-compatible stores cannot enforce conditions. There the object is only
 * compared shortly before the change. Threads and errors are those of backend.h.
 * PRECONDITION: the condition does not hold, and nothing was changed.
 * NOT_IMPLEMENTED: the bucket has extra.direct_writes, and the store is one of those. */
#ifndef ORLOP_BACKEND_CONDITION_H
#define ORLOP_BACKEND_CONDITION_H

#include "backend/backend.h"

struct backend_condition {
        enum { BACKEND_IF_ANY, BACKEND_IF_ABSENT, BACKEND_IF_SAME } kind;
        struct backend_object object; /* of BACKEND_IF_SAME */
        bool guard; /* the client did not ask for it, so it is dropped where it cannot be enforced (guard.h) */
};

/* As backend_put_begin(). The caller has just checked the condition with backend_head(). The commit can fail too. */
MUST_CHECK struct err *backend_put_begin_if(struct backends *be, const struct bucket *b,
                                            struct str name, const struct backend_source *source,
                                            const struct backend_about *about,
                                            const struct backend_condition *condition,
                                            struct backend_put **ret);
/* As backend_delete(), likewise. */
MUST_CHECK struct err *backend_delete_if(struct backends *be, const struct bucket *b,
                                         struct str name,
                                         const struct backend_condition *condition);
/* Whether backend_delete_if() would accept a condition. For a caller that changes something else first. */
MUST_CHECK struct err *backend_check_delete_if(struct backends *be, const struct bucket *b,
                                               struct str name);

#endif
