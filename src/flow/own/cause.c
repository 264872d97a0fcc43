/* flow/own/cause.c: see cause.h. */
#include "flow/own/cause.h"

static _Thread_local struct change_cause current;

struct change_cause flow_cause(void)
{
        return current;
}

struct change_cause flow_cause_swap(struct change_cause cause)
{
        struct change_cause previous = current;
        current = cause;
        return previous;
}

struct change_cause flow_cause_via(enum change_via via)
{
        struct change_cause cause = current;
        if (cause.via != VIA_MAINTENANCE)
                cause.via = via;
        return cause;
}
