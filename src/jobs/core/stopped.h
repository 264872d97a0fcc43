/* jobs/core/stopped.h: the errors that stopping a job causes. Any thread. */
#ifndef ORLOP_JOBS_CORE_STOPPED_H
#define ORLOP_JOBS_CORE_STOPPED_H

#include "jobs/core/core.h"

/* A stopped wait fails as it would at its deadline. Such an error says nothing about the cloud or
 * the node that it names, so a stopped job reports only why it was stopped. */
static inline bool job__is_caused_by_stop(struct job *j, const struct err *e)
{
        enum err_code code = err_code(e);

        return atomic_load(&j->abort) && (code == ERR_CANCELLED || code == ERR_TIMEOUT ||
                                          code == ERR_UNAVAILABLE || code == ERR_UNCOMMITTED);
}

#endif
