/* flow/census.c: see census.h. */
#include "flow/census.h"

#include "flow/protocol/table.h"

static bool has_cloud(const struct bucket *b)
{
        return bck_is_remote(&b->bck) || b->props.backend_bck.name[0] != '\0';
}

bool flow_census_is_unprotected(const struct bucket *b)
{
        return !has_cloud(b) && !b->props.ec.enabled && b->props.redundancy <= 1;
}

struct err *flow_census(struct node *n, const struct snapshot *s, const struct bucket *b, const struct census_options *o,
                        struct census *ret)
{
        struct store_held held;
        store_held(n->store, b->bid, &held);
        if (has_cloud(b) && b->props.redundancy <= 1) {
                ret->objects[CENSUS_HEALTHY] = held.objects;
                return NULL;
        }
        struct err *e = flow__counting_protocol(s, b)->count(&(struct census_walk){ n, s, b, o, ret, held.objects });
        if (e == NULL)
                return buf_err(&ret->names);
        uint64_t examined = 0;
        for (unsigned i = 0; i < CENSUS_CLASSES; i++)
                examined += ret->objects[i];
        ret->objects[CENSUS_UNCHECKED] = held.objects - MIN(held.objects, examined);
        return e == err_static(ERR_TIMEOUT) ? NULL : e;
}
