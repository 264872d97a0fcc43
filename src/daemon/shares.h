/* daemon/shares.h: how memory and descriptors that the process may use are shared out. Plain values; made once at the
 * start, after the limit of descriptors was raised. */
#ifndef ORLOP_DAEMON_SHARES_H
#define ORLOP_DAEMON_SHARES_H

#include <stddef.h>

#include "daemon/settings.h"
#include "os/pool.h"

struct shares {
        unsigned loops;       /* event loops for clients */
        unsigned peer_loops;  /* and for the cluster port */
        size_t requests;      /* bytes that requests in progress may hold together */
        size_t cache;         /* bytes of cached contents … */
        bool cache_grows;     /* … at least */
        size_t write_buffers; /* bytes of unflushed writes, of all disks together */
        uint64_t disk_cache;  /* bytes in the directory of --cache; 0: by its free space */
        uint64_t page_cache;  /* bytes that it can hold at most */
        struct pool_limits workers; /* of each group */
        unsigned groups;
        unsigned connections; /* of clients */
        unsigned tls_connections; /* the same if they use TLS */
        size_t tls_buffers;       /* see struct http_limits */
        unsigned cache_files; /* descriptors of cached contents */
        unsigned uploads;     /* contents that are being received, each with a file */
};
/* By the settings, else by what the machine or the cgroup allows; `files` descriptors may be open.
 * It also sets the shares of os/memory_shares.h. INVALID. */
MUST_CHECK struct err *shares_make(const struct settings *s, uint64_t files, struct shares *ret);

#endif
