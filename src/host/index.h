/* host/index.h (inside host): decides which segments the host's disk retains (docs/design/reads.md).
 *
 * It uses no disk and no clock. It is only advice: a file may be missing or damaged. The caller serializes the calls. */
#ifndef ORLOP_HOST_INDEX_H
#define ORLOP_HOST_INDEX_H

#include "host/holds.h"
#include "host/span.h"

/* The memory for one segment that is retained or remembered. */
#define HOST_INDEX_ENTRY_BYTES 96u

struct host_index;

/* An index of at most `entries` segments, of which a quarter can be retained. `holds` may be null.
 * Null: out of memory. */
struct host_index *host__index_new(size_t entries, struct host_holds *holds);
/* Null is fine. */
void host__index_free(struct host_index *x);
/* Whether the segment is retained. Only this function may be called at any time. */
bool host__index_has(const struct host_index *x, struct host_key key);
/* Whether the segment is retained, or remembered as evicted. */
bool host__index_remembers(const struct host_index *x, struct host_key key);
/* Whether the span's segment could be added without evicting another. */
bool host__index_has_room(const struct host_index *x, const struct host_span *s, uint64_t limit);
/* Sets the bytes that the cache's other disks may use. */
void host__index_set_others(struct host_index *x, uint64_t limit);
/* Makes a retained segment the newest, and lets an evicted one return with its next read. */
void host__index_expect(struct host_index *x, struct host_key key, int64_t now_ns);
/* Notes that bytes of the segment were read from the disk. */
void host__index_hit(struct host_index *x, struct host_key key, int64_t now_ns);
/* Whether a piece that was fetched from the cluster is to be written. If so, host__index_written() must follow. */
bool host__index_admit(struct host_index *x, const struct host_span *s, uint64_t limit,
                       int64_t now_ns);
/* Ends that write, after which the file takes so many bytes. */
void host__index_written(struct host_index *x, struct host_key key, uint64_t bytes);
/* Adds a file of an earlier run, unless it is known. It will be the first to go. */
void host__index_found(struct host_index *x, struct host_key key, uint64_t bytes, int64_t now_ns);
/* Forgets a segment whose file is missing or damaged, so that it will be admitted again. */
void host__index_forget(struct host_index *x, struct host_key key);
/* While the limits are exceeded, gives up one segment, whose file the caller deletes. */
bool host__index_evict(struct host_index *x, uint64_t limit, int64_t now_ns, struct host_key *ret);
/* The bytes of all retained segments. */
uint64_t host__index_bytes(const struct host_index *x);

#endif
