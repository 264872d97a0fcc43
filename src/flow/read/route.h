/* flow/read/route.h: whether a GET is redirected, and where (docs/design/reads.md#redirects).
 *
 * A node asks before it opens the object, and again when it knows the response's length. If the
 * chosen kind of target does not exist, the request takes its usual way. Pure; any thread. */
#ifndef ORLOP_FLOW_READ_ROUTE_H
#define ORLOP_FLOW_READ_ROUTE_H

#include <stdbool.h>
#include <stdint.h>

struct read_facts {
        bool is_elsewhere;  /* another node owns the object */
        bool needs_owner;   /* it asks for more than the data, or cannot take a second redirect */
        bool was_spread;    /* an earlier redirect has chosen this target */
        unsigned hops_left; /* the redirects that may still follow */
        uint64_t length;    /* of the response, or of the object's last one */
        bool is_hot;        /* heat.h */
        bool is_busy;       /* this node is, and the client returns to it if another holder fails */
        bool is_rebalancing, is_sliced;
        uint64_t s3_least; /* not 0: it was forwarded by a node with this --s3-redirect */
};

enum read_route {
        READ_HERE,
        READ_TO_OWNER,
        READ_TO_NEXT_TARGET, /* all targets take turns */
        READ_TO_IDLE_HOLDER,
        READ_TO_THIS_HOLDER, /* the node that has forwarded it sends its client here */
};

/* Decides all redirects of reads. */
enum read_route flow_read_route(const struct read_facts *f);

#endif
