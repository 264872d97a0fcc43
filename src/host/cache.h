/* host/cache.h: a cache of remote object data, in memory and on disks (docs/design/reads.md).
 *
 * It knows only keys, byte ranges and a function that fetches. It fetches and retains exactly the
 * bytes that are read. Nothing has to be invalidated: the caller knows which version is current, and
 * who may read it. No failure of a disk reaches the caller. Threads: workers, unless noted. */
#ifndef ORLOP_HOST_CACHE_H
#define ORLOP_HOST_CACHE_H

#include "base/err.h"
#include "base/list.h"
#include "host/key.h"

#define HOST_SEGMENT ((uint32_t)4 << 20) /* no fetch crosses a multiple of this offset */
#define HOST_SECRET_SIZE 32u

struct host_cache;

struct host_cache_options {
        size_t memory;
        const char *const *dirs; /* one on each disk; the cache uses only DIR/orlop-cache */
        unsigned dir_count;
        uint64_t disk_bytes; /* for all disks; 0: half of the space that others leave */
};

struct host_disk_stats {
        uint64_t bytes, limit; /* on the disks */
        uint64_t damaged;      /* segments */
        uint64_t errors;       /* file calls that have failed or hung */
        unsigned unusable;     /* disks that are missing, full, failing or hanging now */
};

struct host_cache_stats {
        uint64_t from_memory, from_disk; /* bytes that were read */
        uint64_t from_cluster;           /* bytes that were fetched */
        uint64_t memory_bytes;
        struct host_disk_stats disk;
};

/* A missing directory is created. An unusable one is logged, counted as an error and left out
 * until it works. It fails if a path names a file, or if another process uses it (IN_USE). */
MUST_CHECK struct err *host_cache_new(const struct host_cache_options *o, struct host_cache **ret);
/* After the last reader has ended. It waits for the writes. Null is fine. */
void host_cache_free(struct host_cache *c);
/* Changes the limit of its memory. Any thread. */
void host_cache_set_memory(struct host_cache *c, size_t bytes);
/* Whether it uses at least one disk. Null is fine. Any thread. */
bool host_cache_has_disk(const struct host_cache *c);
/* The numbers of this moment. Any thread. */
struct host_cache_stats host_cache_stats(struct host_cache *c);
/* The bytes that it can retain: on its disks, or without those in memory. Any thread. */
uint64_t host_cache_capacity(struct host_cache *c);
/* How many bytes of a version are cached. It may overlook short ranges. */
uint64_t host_cache_count(struct host_cache *c, struct host_key key, uint64_t size);
/* Finds the range from the first to the last byte of [from, to) that a read would have to fetch.
 * False: all is cached or being fetched. This is advice, and counts as no use. */
bool host_cache_missing(struct host_cache *c, struct host_key key, uint64_t size, uint64_t from,
                        uint64_t to, uint64_t *ret_from, uint64_t *ret_to);

/* Has the next read of [from, to) store it on a disk, whatever the eviction policy thinks of it. */
void host_cache_expect(struct host_cache *c, struct host_key key, uint64_t from, uint64_t to);
/* Deletes the files of a version in the background. False: a disk cannot do that now. */
bool host_cache_drop(struct host_cache *c, struct host_key key, uint64_t size);
/* Whether a value of Cache-Control forbids storing the data (RFC 9111 5.2). Pure. */
bool host_is_no_store(struct str cache_control);

/* Protects the cached bytes of a range from eviction, unless the space is needed by others than the
 * cache. All zero at first. */
struct host_hold {
        struct host_key key;
        _Atomic uint64_t from; /* its owner may raise it */
        uint64_t to;
        /* Private: */
        struct hold_chain *chain;
        struct list link;
};
/* The hold must stay in its place until it ends. */
void host_hold_begin(struct host_hold *h, struct host_cache *c, struct host_key key, uint64_t from,
                     uint64_t to);
/* It does nothing if the hold has not begun. Any thread. */
void host_hold_end(struct host_hold *h);

enum host_source { HOST_MEMORY, HOST_DISK, HOST_CLUSTER, HOST_SOURCES };

/* Reads one version. It belongs to one thread at a time. */
struct host_reader {
        struct host_cache *cache;
        struct host_key key;
        uint64_t size;
        /* Null, or HOST_SECRET_SIZE bytes that belong to this key alone. The data on the disk is
         * encrypted with them. Data that was written with another secret counts as damaged. */
        const unsigned char *secret;
        /* Reads exactly n bytes from the cluster, on the reader's thread. They are within
         * [offset, until) of the read. Other readers of these bytes wait for it. */
        struct err *(*fetch)(void *arg, uint64_t offset, char *p, size_t n);
        /* Null, or is told of each hit. It returns how many of those bytes have come from the
         * cluster all the same, which then count as fetched. */
        size_t (*discard)(void *arg, uint64_t offset, size_t n);
        void *arg;
        bool no_store; /* what it fetches is not retained */
        /* Private, and zero at first: */
        struct host_piece *piece;
        enum host_source source;
        struct pooled_pipe *pipe;
};

struct host_part {
        const char
                *data; /* null: the bytes are in the pipe, and the caller must take all of them */
        size_t length;
        int pipe_fd;
};

/* Lends at least one byte of [offset, until), until the reader's next call. With `splices`, they may
 * come in a pipe. The errors of all three reads are those of `fetch`, and NO_MEMORY. */
MUST_CHECK struct err *host_reader_lend(struct host_reader *r, uint64_t offset, uint64_t until,
                                        bool splices, struct host_part *ret);
/* Copies exactly n bytes. The caller will go on reading up to `until`. */
MUST_CHECK struct err *host_reader_copy(struct host_reader *r, uint64_t offset, char *p, size_t n,
                                        uint64_t until);
/* Loads the beginning of [offset, until), so that a failure shows before a response begins. */
MUST_CHECK struct err *host_reader_seek(struct host_reader *r, uint64_t offset, uint64_t until);
/* The `until` of a read at `offset` within [from, until), if the data is still arriving from a cloud.
 * A slow cloud must not delay the first bytes, so those fetches start small. Pure. */
uint64_t host_arriving_until(uint64_t from, uint64_t offset, uint64_t until);
/* Releases what the reader holds. It can be used again. Any thread. */
void host_reader_fini(struct host_reader *r);

#endif
