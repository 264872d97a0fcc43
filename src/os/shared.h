/* os/shared.h: descriptors and memory with a reference count.
 *
 * A helper thread that waits for a disk can outlive the request for which it reads. It holds
 * references instead of its own descriptor and buffer: each dup() and close() takes a lock of the
 * whole process, and a second buffer costs a copy. Threads: any. */
#ifndef ORLOP_OS_SHARED_H
#define ORLOP_OS_SHARED_H

#include <stdbool.h>
#include <stddef.h>

/* Immutable, except for `refs`. */
struct shared_fd {
        _Atomic unsigned refs;
        int fd;
        struct shared_fd
                *buffered; /* not null: fd has O_DIRECT, and this is the same file without it */
};

/* Takes fd, also on failure. Null: out of memory. */
struct shared_fd *shared_fd_new(int fd);
/* Returns s. Null is fine. */
struct shared_fd *shared_fd_ref(struct shared_fd *s);
/* The last reference closes the descriptor. Null is fine. */
void shared_fd_unref(struct shared_fd *s);

typedef void shared_memory_release_fn(void *owner, char *p, size_t size);

/* Immutable, except for `refs`. */
struct shared_memory {
        _Atomic unsigned refs;
        char *p;
        size_t size;
        shared_memory_release_fn *release;
        void *owner;
};

/* Takes p, also on failure. Null: p is null, or out of memory. */
struct shared_memory *shared_memory_new(char *p, size_t size, shared_memory_release_fn *release,
                                        void *owner);
/* Returns m. Null is fine. */
struct shared_memory *shared_memory_ref(struct shared_memory *m);
/* The last reference releases the memory. Null is fine. */
void shared_memory_unref(struct shared_memory *m);
/* Whether the caller has the only reference. Otherwise a late read may still write to the memory. */
bool shared_memory_is_private(const struct shared_memory *m);

/* The target of a direct read: a part of `memory`, aligned to FILE_ALIGN. After a failed read, that
 * part must not be used again unless shared_memory_is_private(). */
struct read_buffer {
        char *p;
        size_t size;
        struct shared_memory *memory;
};

#endif
