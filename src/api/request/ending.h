/* api/request/ending.h: ends a read that a stopping node has passed on. Any thread. */
#ifndef ORLOP_API_REQUEST_ENDING_H
#define ORLOP_API_REQUEST_ENDING_H

#include "os/stop.h"

/* For `gives_up` (net/rpc.h). The owner may wait for a silent cloud for longer than this node takes
 * to stop. As at the owner, the read continues for a client that has closed its sending side. */
static inline bool api__ends_with_node(void *unused, int64_t waited_ns)
{
        return stop_node_is_due() && stop_ends_silence(unused, waited_ns);
}

#endif
