/* store/read_ahead.h: a reader announces its range, and the disk reads its blocks all at once.
 *
 * The store chooses whether they go into the page cache, where a reader that stalls holds no memory
 * and no thread, or into the reader's buffer. Both kinds wait for room in the disk's read queue.
 * Threads: workers. */
#ifndef ORLOP_STORE_READ_AHEAD_H
#define ORLOP_STORE_READ_AHEAD_H

#include "os/shared.h"
#include "store/store.h"

#define READ_AHEAD_WINDOW ((uint64_t)8 << 20)
#define READ_AHEAD_STEP ((uint64_t)2 << 20)

/* Belongs to one reader, which sets `end` and starts with `requested` at 0. */
struct read_ahead {
        uint64_t end;       /* the reader will read in order up to here */
        uint64_t requested; /* the disk was asked for the bytes before this offset */
        bool copies;        /* for content_request(): it cannot use sendfile(), as under TLS */
};

/* How far a reader may be ahead. The readers that wait for a disk share one window, so that small
 * requests do not queue behind a whole window of each stream. That of a spread object covers all disks. */
uint64_t content_window(const struct content *c);

/* The reader is at `offset`. Starts the reads of the next window, and does not wait for them. A hard
 * disk reads one step first, so that the first bytes wait for no run. */
void content_read_ahead(struct content *c, struct read_ahead *a, uint64_t offset);
/* The same without that first step. */
void content_read_ahead_at_once(struct content *c, struct read_ahead *a, uint64_t offset);
/* The same for a scrub or a rebuild, which have their own share of a busy disk. */
void content_read_ahead_for_repair(struct content *c, struct read_ahead *a, uint64_t offset);
/* Whether long ranges are read in long runs, because the disk may be a hard disk. */
bool content_reads_in_runs(const struct content *c);
/* Whether streams wait for the disk. */
bool content_disk_is_busy(const struct content *c);

/* As content_read_ahead(), for a reader that can send from a buffer. Returns 0 if the reads have
 * started. Otherwise content_collect() does them, and this is the size of the buffer for it. */
size_t content_request(struct content *c, struct read_ahead *a, uint64_t offset);

/* Waits for a range and verifies it. *ret_data is its first byte in the buffer, or null if the
 * range is in the page cache, as after content_verify(). A reader with no memory to spare passes
 * an empty buffer. */
MUST_CHECK struct err *content_collect(struct content *c, uint64_t offset, uint64_t length,
                                       struct read_buffer buffer, char **ret_data);

/* Whether uncached ranges may be read into buffers at all. */
bool content_bypasses_cache(const struct content *c);
/* For a short range whose CRC32C the caller knows: only its own pages have to be read, instead of its
 * blocks. Returns the size of the buffer for that. 0: use content_request(). */
size_t content_request_summed(struct content *c, uint64_t offset, uint64_t length);
/* Reads and checks such a range, and returns its first byte in the buffer. Null: read it like any
 * other, which reports damage or finds another copy. */
char *content_collect_summed(struct content *c, uint64_t offset, uint64_t length, uint32_t crc32c,
                             struct read_buffer buffer);

#endif
