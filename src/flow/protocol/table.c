/* flow/protocol/table.c: see table.h. */
#include "flow/protocol/table.h"

#include "flow/layout/join.h"
#include "flow/layout/later.h"
#include "flow/layout/routes.h"
#include "flow/migrate/convert.h"
#include "flow/own/pins.h"
#include "flow/repair/count.h"
#include "flow/repair/peers.h"
#include "flow/replica/admit.h"
#include "flow/replica/chain.h"
#include "flow/replica/extend.h"
#include "flow/replica/mend.h"
#include "flow/replica/name_limit.h"
#include "flow/replica/ranges.h"
#include "flow/replica/routes.h"
#include "flow/replica/shared.h"
#include "flow/replica/stage.h"
#include "flow/replica/sync.h"
#include "flow/single/count.h"
#include "flow/single/corrupt.h"
#include "flow/single/release.h"
#include "flow/single/settle.h"

static const struct flow_protocol single = {
        .is_current = flow__is_settled,
        .take_over = flow__single_take_over,
        .count = flow__single_count,
        .repair = flow__repair_from_surplus,
};
static const struct flow_protocol replicated = {
        .is_current = flow__replica_is_checked,
        .take_over = flow__replica_own,
        .count = flow__replica_census,
        .repair = flow__replica_mend,
};

const struct flow_protocol *flow__protocol(const struct snapshot *s, const struct bucket *b)
{
        return flow__is_replicated(s, b) ? &replicated : &single;
}

const struct flow_protocol *flow__counting_protocol(const struct snapshot *s,
                                                    const struct bucket *b)
{
        return b->props.data_slices > 0 ? &replicated : flow__protocol(s, b);
}

struct err *flow__protocols_start(struct node *n)
{
        n->work->protocol_of = flow__protocol;
        flow__stream_slots_init(n);
        TRY(flow__pins_start(n));
        n->work->name_bytes_max = NAME_BYTES_MAX;
        n->work->predecessor = &flow__coded_predecessor;
        TRY(task_start(&n->work->grant_renewal, "space-grants", 0, flow__admit_renew, n));
        return flow__layouts_start(n);
}

void flow__protocols_stop(struct node *n)
{
        task_stop(&n->work->grant_renewal);
        flow__layouts_stop(n);
        flow__pins_stop(n);
}

struct err *flow__protocols_routes(struct node *n, struct rpc_server *s)
{
        const struct rpc_route *const tables[] = { flow__release_routes, flow__replica_routes,
                                                   flow__stage_routes,   flow__layout_routes,
                                                   flow__join_routes,    flow__coded_routes,
                                                   flow__pin_routes,     flow__chain_routes,
                                                   flow__range_routes,   flow__shared_routes,
                                                   flow__extend_routes,  flow__repair_routes,
                                                   flow__corrupt_routes };
        for (size_t i = 0; i < ARRAY_LEN(tables); i++)
                TRY(rpc_server_add(s, tables[i], n));
        return NULL;
}

struct err *flow__protocol_repair(struct node *n, const struct snapshot *s,
                                  const struct obj_key *key)
{
        const struct bucket *b = snapshot_bucket_by_id(s, key->bid);
        if (n->work == NULL)
                return err_static(ERR_UNSUPPORTED);
        if (key->bid & BID_LAYOUTS)
                return flow__slice_mend(n, key);
        if (b == NULL || flow__protocol(s, b)->repair == NULL)
                return err_static(ERR_UNSUPPORTED);
        return flow__protocol(s, b)->repair(n, s, b, key->name);
}
