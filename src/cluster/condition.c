/* cluster/condition.c: see condition.h. */
#include "cluster/condition.h"

#include "cluster/member/member.h"

void cluster_condition(struct cluster *c, struct cluster_condition *ret)
{
        *ret = (struct cluster_condition){ .state_gone = false };
        if (c->dir < 0) /* a gateway */
                return;
        if (cluster__places_error(&c->places, ret->state_error))
                ret->state_gone = atomic_load(&c->places.gone);
}
