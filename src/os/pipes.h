/* os/pipes.h: the process's pipes, through which the kernel moves bytes from a socket or a file to a
 * socket, without a copy. They stay open for reuse. Threads: any. */
#ifndef ORLOP_OS_PIPES_H
#define ORLOP_OS_PIPES_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>

#define PIPE_SIZE ((size_t)512 << 10)

struct pooled_pipe {
        atomic_bool is_taken; /* the rest belongs to the taker */
        bool is_open;
        int read_fd, write_fd;
};

/* Returns an empty pipe, or null if none is available. */
struct pooled_pipe *pipe_take(void);
/* Discards what is left in the pipe. Null is fine. */
void pipe_give(struct pooled_pipe *p);

#endif
