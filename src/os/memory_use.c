/* os/memory_use.c: see memory_use.h. */
#include "os/memory_use.h"

#include "os/sysinfo.h"

static void add_sample(struct buf *b, const char *purpose, uint64_t bytes)
{
        buf_printf(b, "orlop_memory_bytes{purpose=\"%s\"} %llu\n", purpose,
                   (unsigned long long)bytes);
}

void memory_use_add_metrics(const struct memory_use *use, struct buf *b)
{
        const struct {
                const char *purpose;
                uint64_t bytes;
        } rows[] = {
                { "requests", use->requests },           { "connections", use->connections },
                { "object_cache", use->object_cache },   { "metadata_cache", use->metadata_cache },
                { "write_buffers", use->write_buffers }, { "io_buffers", use->io_buffers },
        };
        uint64_t rest = sysinfo_own_memory();
        buf_adds(b,
                 STR("# HELP orlop_memory_bytes Memory in use, without the page cache: requests, "
                     "connections, object_cache, metadata_cache, write_buffers, io_buffers or "
                     "other\n"
                     "# TYPE orlop_memory_bytes gauge\n"));
        for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
                add_sample(b, rows[i].purpose, rows[i].bytes);
                rest -= MIN(rest, rows[i].bytes);
        }
        add_sample(b, "other", rest);
        buf_printf(b,
                   "# HELP orlop_memory_limit_bytes Memory that the process may use: the limit of "
                   "its cgroup, or the machine's memory\n"
                   "# TYPE orlop_memory_limit_bytes gauge\norlop_memory_limit_bytes %llu\n",
                   (unsigned long long)sysinfo_memory_limit());
}
