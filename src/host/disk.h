/* host/disk.h (inside host): one disk of the cache.
 *
 * No failure of the disk reaches a caller, and none waits for it longer than some seconds: threads
 * of its own make all calls that may block, and the disk is bypassed while one of them hangs.
 * Threads: workers. */
#ifndef ORLOP_HOST_DISK_H
#define ORLOP_HOST_DISK_H

#include "host/memory.h"
#include "os/file.h"
#include "os/pipes.h"

struct host_disk;

struct host_disk_options {
        const char *dir;
        size_t backlog; /* the bytes that may wait to be written */
        unsigned disks; /* of the whole cache */
        struct host_holds *holds;
        void (*measured)(void *arg); /* its space has changed; it must set the limit */
        void *arg;
};

/* The cache below a directory. It does not touch the disk yet. */
MUST_CHECK struct err *host__disk_new(const struct host_disk_options *o, struct host_disk **ret);
/* Opens it in the background, and tries again for as long as that fails. */
MUST_CHECK struct err *host__disk_start(struct host_disk *d);
/* Waits for the first attempt. The errors are the operator's mistakes: the path is no directory, or
 * IN_USE. Other failures are logged. */
MUST_CHECK struct err *host__disk_await(struct host_disk *d, int64_t deadline_ns);
/* Waits for the writes, and ends its threads. False: the disk hangs, and must not be freed. */
bool host__disk_stop(struct host_disk *d);
/* After all disks of the cache have stopped. */
void host__disk_free(struct host_disk *d);

struct host_space {
        int64_t measured_ns; /* 0: the disk cannot be used */
        struct fs_usage fs;
        uint64_t own; /* the bytes of its files at that time */
};

/* The bytes of a file system that caches leave free for others. */
static inline uint64_t host_reserve_of(const struct fs_usage *fs)
{
        return MIN(fs->total / 10, UINT64_C(16) << 30);
}
/* The last measurement. Any thread. */
struct host_space host__disk_space(struct host_disk *d);
/* Sets the bytes that this disk may use, and those of the whole cache. Any thread. */
void host__disk_set_limit(struct host_disk *d, uint64_t limit, uint64_t of_all);

/* How well a disk suits a new segment; the last is best. Only the disk that has evicted a segment
 * can judge whether it should return. */
enum host_fitness { HOST_UNFIT, HOST_FULL, HOST_REMEMBERS, HOST_NEARLY_FULL, HOST_HAS_ROOM };
/* It also returns the disk's limit. */
enum host_fitness host__disk_fitness(struct host_disk *d, const struct host_span *s,
                                     uint64_t *ret_limit);
/* See host__index_expect(). */
void host__disk_expect(struct host_disk *d, struct host_key segment);
/* Whether the disk has a file for the span's segment, as far as it knows. */
bool host__disk_has_file(struct host_disk *d, const struct host_span *s);
/* Whether the disk has the span's first byte. It ends the span where that answer changes. */
bool host__disk_has(struct host_disk *d, struct host_span *s);

/* Asks a read to also put the file's pages into a pipe, if that saves a copy. */
struct host_splice {
        struct pooled_pipe **pipe; /* empty, or null until a read takes one */
        size_t length;             /* the result: so many of the piece's first bytes are in it */
};

/* Returns a private piece with the span's beginning. Otherwise it ends the span in the same way.
 * `to` may be null. */
struct host_piece *host__disk_read(struct host_disk *d, struct host_memory *m, struct host_span *s,
                                   const unsigned char *secret, struct host_splice *to);
/* See host_cache_prefetch(). It does nothing if the disk lacks the segment. */
void host__disk_prefetch(struct host_disk *d, const struct host_span *s, bool with_data);
/* See host_cache_drop(). */
bool host__disk_drop(struct host_disk *d, struct host_key key, uint64_t size);
/* Writes a piece in the background. It may wait for earlier writes. False: it was not admitted. */
bool host__disk_write(struct host_disk *d, struct host_piece *p, const unsigned char *secret);
/* Adds the numbers of this moment. */
void host__disk_add_stats(struct host_disk *d, struct host_disk_stats *sum);

#endif
