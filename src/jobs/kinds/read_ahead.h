/* jobs/kinds/read_ahead.h (inside jobs): objects opened before they are needed, several at a time,
 * and taken one after the other. For jobs that read objects from all over the cluster in order,
 * where each open is a call or more. Bounded in objects and in bytes. One thread takes. */
#ifndef ORLOP_JOBS_KINDS_READ_AHEAD_H
#define ORLOP_JOBS_KINDS_READ_AHEAD_H

#include "flow/flow.h"

struct job_ahead_object {
        struct flow_object object; /* with `bytes`, only its size and modification time are set */
        const char *bytes;         /* all of them, if they were read ahead; else null */
        struct err *err;           /* why it could not be opened, or read */
        struct arena arena;
        size_t held; /* of the budget */
        bool done;
};
struct job_ahead;
/* Begins to open these, which must live until the end. far: the bucket is remote, so more are opened at a time. */
MUST_CHECK struct err *job__ahead_new(struct node *n, const struct bucket *b, const struct str *names, unsigned count, bool far,
                                      struct job_ahead **ret);
/* Waits for the next one; it is valid until the next call, or the end. */
struct job_ahead_object *job__ahead_next(struct job_ahead *a);
/* Ends it, wherever it is. Null is fine. */
void job__ahead_free(struct job_ahead *a);

#endif
