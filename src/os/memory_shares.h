/* os/memory_shares.h: how much memory each user in this process may take. daemon/shares.c decides that.
 *
 * Threads: any may read. The shares are set before their users start. */
#ifndef ORLOP_OS_MEMORY_SHARES_H
#define ORLOP_OS_MEMORY_SHARES_H

#include <stdint.h>

enum memory_user {
        MEMORY_CACHE,         /* of objects, before it grows */
        MEMORY_WRITE_BUFFERS, /* of all disks */
        MEMORY_TLS_BUFFERS,
        MEMORY_DIRECT_IO,
        MEMORY_HELD_BODIES,
        MEMORY_BATCH_WINDOWS,
        MEMORY_CLOUD_RANGES,
        MEMORY_SHARD_INDEXES,
        MEMORY_JOB_ARGUMENTS,
        MEMORY_LISTING_CURSORS,
        MEMORY_OWNER_RUNS,
        MEMORY_PARSED_DOCUMENTS,
        MEMORY_UPLOAD_INDEX,
        MEMORY_CONFIRMED_VERSIONS,
        MEMORY_DISK_CACHE_INDEX,
        MEMORY_FILE_GROUPS, /* of resilvers and mirror jobs */
        MEMORY_USERS
};

struct memory_shares {
        uint64_t bytes[MEMORY_USERS];
        unsigned bulk_helpers, streams; /* at once */
        uint64_t page_cache;            /* the most that the kernel can cache for this process */
};

/* The shares in force. A program that sets none has 64 MiB for each user. */
const struct memory_shares *memory_shares(void);
/* The bytes of one user. */
uint64_t memory_share(enum memory_user user);
/* Replaces the shares with a copy of these. */
void memory_shares_set(const struct memory_shares *shares);

#endif
