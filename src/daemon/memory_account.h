/* daemon/memory_account.h: divides a limit of memory among all its users, for shares.c. It is a pure function. */
#ifndef ORLOP_DAEMON_MEMORY_ACCOUNT_H
#define ORLOP_DAEMON_MEMORY_ACCOUNT_H

#include <stdbool.h>

#include "os/memory_shares.h"

/* In bytes, unless it is a count. */
struct memory_facts {
        uint64_t limit;
        uint64_t page_cache;  /* the limit, except in tests */
        uint64_t requests;    /* the budget of requests */
        uint64_t cache;       /* the most that the object cache wants at first */
        uint64_t connections; /* as many as the descriptors allow */
        unsigned disks;
        bool is_gateway, has_disk_cache;
};

struct memory_account {
        struct memory_shares shares;
        unsigned connections, tls_connections; /* of clients, without TLS or with it */
        /* The sum of all shares is below the limit, unless the least shares exceed the limit. */
        uint64_t total;
};

/* Gives each user its full share, or reduces all buffers and caches by the same factor until they fit. */
struct memory_account memory_account_make(const struct memory_facts *f);

#endif
