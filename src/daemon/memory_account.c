/* daemon/memory_account.c: see memory_account.h, and docs/deploy/sizing.md for the measured sizes.
 *
 * The idle process and the requests come first, and then the connections, as if every client paused in a download.
 * The buffers and caches divide the rest. Work goes on when they are small, only more slowly. */
#include "daemon/memory_account.h"

#include "base/macros.h"

#define KIB (UINT64_C(1) << 10)
#define MIB (UINT64_C(1) << 20)
#define ANY UINT64_MAX

#define IDLE (8 * MIB)
#define IDLE_DISK (640 * KIB)
#define METADATA_CACHE (24 * MIB) /* RECORDS_CACHE_LEAST */
#define DISK_BUFFER (2 * MIB)     /* RECORDS_BUFFER_LEAST */
#define THREADS_PART 32u          /* for stacks, and for tables that take less than 1% */
#define PAUSED (30 * KIB)         /* one download */
#define PAUSED_TLS (70 * KIB)
#define PAUSED_GATEWAY (130 * KIB) /* with a connection to a node, and a piece of the cache */
#define CONNECTIONS_PART 3u        /* of the limit less the idle process */
#define CONNECTIONS_PART_LEAST 16u /* of the limit */
#define CONNECTIONS_LEAST UINT64_C(16)
#define MEMORY_PER_HELPER (8 * MIB)
#define MEMORY_PER_STREAM (32 * MIB)
#define FULL_SCALE 256u

struct want {
        uint64_t full; /* if the memory suffices for all */
        uint64_t least, most;
};

static void list_wants(const struct memory_facts *f, struct want wants[static MEMORY_USERS])
{
        uint64_t all = f->limit, small = 512 * KIB;

        wants[MEMORY_CACHE] = (struct want){ all / 16, 4 * MIB, f->cache };
        wants[MEMORY_WRITE_BUFFERS] = (struct want){ all / 8, f->disks * DISK_BUFFER, ANY };
        wants[MEMORY_TLS_BUFFERS] = (struct want){ all / 32, MIB, ANY };
        wants[MEMORY_DIRECT_IO] = (struct want){ f->page_cache / 32, 8 * MIB, 8192 * MIB };
        wants[MEMORY_HELD_BODIES] = (struct want){ all / 16, 8 * MIB, 8192 * MIB };
        wants[MEMORY_BATCH_WINDOWS] =
                (struct want){ f->page_cache / 16, MIN(all / 32, 8 * MIB), ANY };
        wants[MEMORY_CLOUD_RANGES] = (struct want){ all / 16, 0, 512 * MIB };
        wants[MEMORY_SHARD_INDEXES] = (struct want){ all / 16, MIB, ANY };
        wants[MEMORY_JOB_ARGUMENTS] = (struct want){ all / 16, MIB, 512 * MIB };
        wants[MEMORY_LISTING_CURSORS] = (struct want){ all / 32, small, 256 * MIB };
        wants[MEMORY_OWNER_RUNS] = (struct want){ all / 64, small, 256 * MIB };
        wants[MEMORY_PARSED_DOCUMENTS] = (struct want){ all / 32, small, ANY };
        wants[MEMORY_UPLOAD_INDEX] = (struct want){ all / 256, small / 2, 256 * MIB };
        wants[MEMORY_CONFIRMED_VERSIONS] = (struct want){ all / 1024, small / 4, 256 * MIB };
        wants[MEMORY_DISK_CACHE_INDEX] =
                (struct want){ all / 8, MIB, f->has_disk_cache ? ANY : MIB };
        wants[MEMORY_FILE_GROUPS] = (struct want){ all / 64, 0, f->is_gateway ? 0 : 1024 * MIB };
        if (!f->is_gateway)
                return;
        wants[MEMORY_CACHE].least = f->cache; /* caching is a gateway's purpose */
        wants[MEMORY_WRITE_BUFFERS] = wants[MEMORY_DIRECT_IO] = (struct want){ 0, 0, 0 };
}

/* Sets the shares to scale / FULL_SCALE of the full ones, and returns their sum. */
static uint64_t share_out(const struct want *wants, unsigned scale, struct memory_shares *shares)
{
        uint64_t sum = 0;

        for (unsigned i = 0; i < MEMORY_USERS; i++) {
                uint64_t scaled = MIN(wants[i].full / FULL_SCALE * scale, wants[i].most);
                shares->bytes[i] = MAX(scaled, wants[i].least);
                sum += shares->bytes[i];
        }
        return sum;
}

static uint64_t less(uint64_t a, uint64_t b)
{
        return a - MIN(a, b);
}

static unsigned count_connections(const struct memory_facts *f, uint64_t bytes, uint64_t each)
{
        return (unsigned)MAX(MIN(bytes / each, f->connections), CONNECTIONS_LEAST);
}

struct memory_account memory_account_make(const struct memory_facts *f)
{
        struct memory_account a = { .shares = {
                                            .bulk_helpers =
                                                    (unsigned)(f->limit / MEMORY_PER_HELPER + 1),
                                            .streams = (unsigned)(f->limit / MEMORY_PER_STREAM),
                                            .page_cache = f->limit,
                                    } };
        struct want wants[MEMORY_USERS];
        uint64_t idle = IDLE + f->disks * IDLE_DISK + (f->is_gateway ? 0 : METADATA_CACHE);
        uint64_t fixed = idle + f->requests + f->limit / THREADS_PART;

        list_wants(f, wants);
        uint64_t left = less(f->limit - 1, fixed + share_out(wants, 0, &a.shares));
        uint64_t bytes = MAX(MIN(less(f->limit, idle) / CONNECTIONS_PART, left),
                             f->limit / CONNECTIONS_PART_LEAST);
        uint64_t plain = f->is_gateway ? PAUSED_GATEWAY : PAUSED;
        uint64_t secure = f->is_gateway ? PAUSED_GATEWAY : PAUSED_TLS;
        a.connections = count_connections(f, bytes, plain);
        a.tls_connections = count_connections(f, bytes, secure);
        fixed += MAX(a.connections * plain, a.tls_connections * secure);

        unsigned scale = FULL_SCALE;
        do
                a.total = fixed + share_out(wants, scale, &a.shares);
        while (a.total >= f->limit && scale-- > 0);
        return a;
}
