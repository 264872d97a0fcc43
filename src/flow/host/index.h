/* flow/host/index.h (inside flow): decides which segments the host's disk retains (docs/design/gateway.md).
 *
 * It uses no disk and no clock. It is only advice: a file may be missing or damaged. The caller serializes the calls. */
#ifndef ORLOP_FLOW_HOST_INDEX_H
#define ORLOP_FLOW_HOST_INDEX_H

#include "flow/host/piece.h"

/* The memory for one segment that is retained or remembered. */
#define HOST_INDEX_ENTRY_BYTES 96u

struct host_index;

/* An index of at most `entries` segments, of which a quarter can be retained. Null: out of memory. */
struct host_index *flow__host_index_new(size_t entries);
/* Null is fine. */
void flow__host_index_free(struct host_index *x);
/* Whether the segment is retained. If so, this counts as its use. */
bool flow__host_index_use(struct host_index *x, struct host_key key, int64_t now_ns);
/* Whether a piece that was fetched from the cluster is to be written. If so, flow__host_index_written() must follow. */
bool flow__host_index_admit(struct host_index *x, const struct host_piece *p, uint64_t limit,
                            int64_t now_ns);
/* Ends that write, after which the file takes so many bytes. */
void flow__host_index_written(struct host_index *x, struct host_key key, uint64_t bytes);
/* Adds a file of an earlier run, unless it is known. It will be the first to go. */
void flow__host_index_found(struct host_index *x, struct host_key key, uint64_t bytes,
                            int64_t now_ns);
/* Forgets a segment whose file is missing or damaged, so that it will be admitted again. */
void flow__host_index_forget(struct host_index *x, struct host_key key);
/* While the limits are exceeded, gives up one segment, whose file the caller deletes. */
bool flow__host_index_evict(struct host_index *x, uint64_t limit, int64_t now_ns,
                            struct host_key *ret);
/* The bytes of all retained segments. */
uint64_t flow__host_index_bytes(const struct host_index *x);

#endif
