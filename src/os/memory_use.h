/* os/memory_use.h: the metrics that show what a node or gateway uses its memory for. Any thread that may block. */
#ifndef ORLOP_OS_MEMORY_USE_H
#define ORLOP_OS_MEMORY_USE_H

#include "base/buf.h"

/* In bytes. */
struct memory_use {
        uint64_t requests, connections, object_cache, metadata_cache, write_buffers, io_buffers;
};

/* Appends orlop_memory_bytes and orlop_memory_limit_bytes. The purpose "other" is the rest of the process's memory. */
void memory_use_add_metrics(const struct memory_use *use, struct buf *b);

#endif
