/* daemon/load_monitor.h: the task that measures the load for os/load.h, and releases the heap of closed connections. */
#ifndef ORLOP_DAEMON_LOAD_MONITOR_H
#define ORLOP_DAEMON_LOAD_MONITOR_H

#include "flow/flow.h"
#include "net/server.h"
#include "os/background.h"
#include "os/disk_load.h"

/* It starts as zeros. task_stop() ends it. */
struct load_monitor {
        struct task task;
        struct node *node;
        struct http_server *server;
        unsigned max_connections;
        uint64_t most_open; /* connections, since the heap was last trimmed */
        int64_t trim_after_ns;
        /* The previous sample: */
        int64_t at_ns; /* 0: there is none */
        uint64_t cpu_ms;
        struct disk_load disks[CLUSTER_MOUNTPATHS_MAX];
};

/* The node and the server must outlive the task. The node of a gateway without secrets has no cluster. */
MUST_CHECK struct err *load_monitor_start(struct load_monitor *m, struct node *n,
                                          struct http_server *server, unsigned max_connections);

#endif
