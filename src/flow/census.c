/* flow/census.c: see census.h. */
#include "flow/census.h"

#include "flow/cloud/cache.h"
#include "flow/protocol/table.h"
#include "flow/replica/spare.h"

bool flow_census_is_unprotected(const struct bucket *b)
{
        return !flow__has_cloud(b) && !b->props.ec.enabled && b->props.redundancy <= 1;
}

struct err *flow_census(struct node *n, const struct snapshot *s, const struct bucket *b, const struct census_options *o,
                        struct census *ret)
{
        struct store_held held;
        store_held(n->store, b->bid, &held);
        if (flow__has_cloud(b) && b->props.redundancy <= 1) {
                ret->objects[CENSUS_HEALTHY] = held.objects;
                return NULL;
        }
        struct err *e = flow__counting_protocol(s, b)->count(&(struct census_walk){ n, s, b, o, ret, held.objects });
        if (flow_is_cache(b)) { /* the cloud still has them */
                ret->objects[CENSUS_AT_RISK] += ret->objects[CENSUS_UNAVAILABLE];
                ret->objects[CENSUS_UNAVAILABLE] = ret->name_count = 0;
                buf_clear(&ret->names);
        }
        if (e == NULL)
                return buf_err(&ret->names);
        uint64_t counted = 0;
        for (unsigned i = 0; i < CENSUS_CLASSES; i++)
                counted += ret->objects[i];
        uint64_t examined = ret->covered > 0 ? ret->covered : counted;
        ret->objects[CENSUS_UNCHECKED] = held.objects - MIN(held.objects, examined);
        return e == err_static(ERR_TIMEOUT) ? NULL : e;
}
