/* flow/replica/roll_call.c: see roll_call.h. */
#include "flow/replica/roll_call.h"

#include "flow/replica/calls.h"

#define KEEP_NS NS_PER_SEC

static bool is_recent(struct node *n, const struct roll_call *roll)
{
        return roll->reports != NULL && clock_mono_ns() < roll->expires_ns &&
               (n->store == NULL || roll->reports[0].doubtful == flow__is_doubtful(n));
}

struct err *flow__roll_call(struct node *n, const struct snapshot *s, const struct bucket *b, struct roll_call *roll)
{
        AUTO_ARENA struct arena a;
        struct survey survey;
        arena_init(&a, 4096, 0);
        if (is_recent(n, roll))
                return NULL;
        TRY(flow__survey(n, s, b, &STR(""), 1, NULL, false, &a, &survey));
        struct replica_report *reports = malloc(survey.targets * sizeof(*reports));
        if (reports == NULL)
                return err_static(ERR_NO_MEMORY);
        memcpy(reports, survey.reports, survey.targets * sizeof(*reports));
        free(roll->reports);
        *roll = (struct roll_call){ reports, survey.targets, survey.doubtful,
                                    clock_mono_ns() + KEEP_NS };
        return NULL;
}

void flow_roll_call_fini(struct roll_call *roll)
{
        free(roll->reports);
}
