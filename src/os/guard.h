/* os/guard.h: descriptors whose bytes may be used directly only while they stay in the page cache.
 *
 * A verification says nothing about the next read from the disk, and a slow client can receive a
 * file long after it was verified. The owner of such a file attaches a guard to its descriptor.
 * Code that borrows the descriptor consults the guard just before it takes bytes.
 * Threads: any. Only reads block. */
#ifndef ORLOP_OS_GUARD_H
#define ORLOP_OS_GUARD_H

#include <stdbool.h>
#include <stdint.h>
#include <unistd.h>

#include "base/err.h"

/* guard_watch() can also affect pages up to this distance from its range: the span of one page table with pages of
 * 4 KiB. With larger pages, it confines the kernel to the range. */
#define GUARD_REACH ((uint64_t)2 << 20)

struct file_guard {
        int fd;
        uint64_t size;
        /* Whether the range was verified after it was last read from the disk. Must not block. */
        bool (*is_verified)(struct file_guard *g, uint64_t offset, uint64_t n);
        /* Reads and verifies exactly n bytes. */
        struct err *(*read)(struct file_guard *g, uint64_t offset, void *p, size_t n);
        _Atomic(void *) map; /* private; initially null */
        bool in_memory;      /* private */
};

/* Call this once, before threads start and before the sandbox is entered. Without it, or if it returns
 * false, no file on a disk is ever trusted. */
bool guard_setup(void);
/* Attaches g to g->fd. BUSY: the descriptor's number is too large. */
MUST_CHECK struct err *guard_attach(struct file_guard *g);
/* Detaches it. Call this before the descriptor is closed. */
void guard_detach(struct file_guard *g);
/* The guard of a descriptor, or null. */
struct file_guard *guard_of(int fd);
/* Whether the page cache has the whole range. Starts no read. False if that is unknown. */
bool guard_is_cached(struct file_guard *g, uint64_t offset, uint64_t n);
/* Prepares guard_watch(). False: that is impossible or unnecessary. */
bool guard_can_watch(struct file_guard *g);
/* Whether guard_trusts() can ever be true for this file. */
bool guard_can_trust(struct file_guard *g);
/* Starts to watch a range that was just verified and begins at a page boundary. The owner must first revoke
 * the verification of evicted ranges within GUARD_REACH. */
void guard_watch(struct file_guard *g, uint64_t offset, uint64_t n);
/* Whether a page of the range has left the page cache since guard_watch(), even if it is cached again.
 * False for a file that is not watched at all. */
bool guard_was_evicted(struct file_guard *g, uint64_t offset, uint64_t n);
/* Whether the range has been cached ever since it was verified, so that it may be used without a check. */
bool guard_trusts(struct file_guard *g, uint64_t offset, uint64_t n);
/* file_pread_full() that respects the descriptor's guard, if it has one. */
MUST_CHECK struct err *guard_pread(int fd, void *p, size_t n, int64_t offset);

#endif
