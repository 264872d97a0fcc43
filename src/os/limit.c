/* os/limit.c: see limit.h. */
#define LOG_FOLDER "os"
#include "os/limit.h"

#include "base/log.h"
#include "os/clock.h"

#include <stdatomic.h>

#define LOG_EVERY_NS (60 * NS_PER_SEC)

static const struct {
        const char *name, *effect;
        enum log_level level; /* a warning if clients can fail */
} limits[LIMIT_COUNT] = {
        [LIMIT_CONNECTIONS] = { "connections",
                                "new connections are paused; raise ulimit -n or the memory limit",
                                LOG_WARN },
        [LIMIT_ADDRESS_CONNECTIONS] = { "address_connections",
                                        "connections are scarce, so new ones of an address that "
                                        "has many are closed; raise ulimit -n or the memory limit",
                                        LOG_WARN },
        [LIMIT_WORKERS] = { "workers",
                            "all workers are busy and their queue is full, so requests get 503",
                            LOG_WARN },
        [LIMIT_THREADS] = { "threads",
                            "the system has refused a new thread; raise TasksMax, pids.max or "
                            "ulimit -u",
                            LOG_WARN },
        [LIMIT_MEMORY] = { "memory", "further requests that need memory get 503; raise --memory",
                           LOG_WARN },
        [LIMIT_UPLOADS] = { "uploads", "further uploads get 503; raise ulimit -n", LOG_WARN },
        [LIMIT_DOWNLOADS] = { "downloads",
                              "further large downloads are slower or get 503; raise ulimit -n",
                              LOG_WARN },
        [LIMIT_FORMS] = { "forms", "further POST form uploads get 503; use PUT", LOG_WARN },
        [LIMIT_STREAMS] = { "streams", "further uploads are stored before they are replicated",
                            LOG_INFO },
        [LIMIT_CHUNK_SYNCS] = { "chunk_syncs", "large uploads wait for the sync of each chunk",
                                LOG_INFO },
        [LIMIT_RETAINED_COPIES] = { "retained_copies",
                                    "a relayed download can be cut off if its object is replaced",
                                    LOG_INFO },
        [LIMIT_LISTINGS] = { "listings", "further long listings wait for their turn", LOG_INFO },
        [LIMIT_LISTING_CURSORS] = { "listing_cursors",
                                    "the next page of the oldest listing takes longer", LOG_INFO },
        [LIMIT_GATEWAY_BUFFERS] = { "gateway_buffers", "further requests get 503; raise --memory",
                                    LOG_WARN },
};

static struct {
        _Atomic uint64_t count;
        _Atomic int64_t log_again_ns;
} reached[LIMIT_COUNT];

void limit_reached(enum limit which)
{
        uint64_t count = ++reached[which].count;
        int64_t now = clock_mono_ns(), due = reached[which].log_again_ns;

        if (now >= due &&
            atomic_compare_exchange_strong(&reached[which].log_again_ns, &due, now + LOG_EVERY_NS))
                log_at(limits[which].level, "the limit \"%s\" was reached (total: %lu): %s",
                       limits[which].name, (unsigned long)count, limits[which].effect);
}

void limit_add_metrics(struct buf *b)
{
        buf_adds(b, STR("# HELP orlop_limit_reached_total Times that a limit of the process was "
                        "reached\n# TYPE orlop_limit_reached_total counter\n"));
        for (unsigned i = 0; i < LIMIT_COUNT; i++)
                buf_printf(b, "orlop_limit_reached_total{limit=\"%s\"} %lu\n", limits[i].name,
                           (unsigned long)reached[i].count);
}
