/* flow/read/route.c: see route.h. */
#include "flow/read/route.h"

#include "flow/read/heat.h"
#include "net/load.h"

enum read_route flow_read_route(const struct read_facts *f)
{
        enum read_route usual = f->is_elsewhere ? READ_TO_OWNER : READ_HERE;
        if (f->needs_owner)
                return usual;
        if (f->s3_least > 0) /* any node can gather slices as well as this one */
                return f->length >= f->s3_least && !f->is_sliced ? READ_TO_THIS_HOLDER : usual;
        if (f->was_spread)
                return READ_HERE;
        if (f->hops_left < 2) /* a target that fails redirects to the owner */
                return usual;
        if (f->is_hot && (f->is_elsewhere || f->length > HEAT_SHORT))
                return READ_TO_NEXT_TARGET;
        /* During a rebalance, another holder may not have the object yet. */
        if (f->is_busy && f->length >= (uint64_t)NET_LONG_BODY && !f->is_sliced &&
            !f->is_rebalancing)
                return READ_TO_IDLE_HOLDER;
        return usual;
}
