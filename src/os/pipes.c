/* os/pipes.c: see pipes.h. */
#include "os/pipes.h"

#include "base/err.h"

#include <fcntl.h>
#include <sys/ioctl.h>
#include <unistd.h>

/* Together they take a quarter of the 64 MiB that Linux grants to all pipes of one user. */
#define PIPES_MAX 32u

static struct pooled_pipe pipes[PIPES_MAX];

static void close_pipe(struct pooled_pipe *p)
{
        (void)close(p->read_fd);
        (void)close(p->write_fd);
        p->is_open = false;
}

static bool open_pipe(struct pooled_pipe *p)
{
        int ends[2];
        if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0)
                return false;
        p->read_fd = ends[0];
        p->write_fd = ends[1];
        p->is_open = true;
        if (fcntl(p->write_fd, F_SETPIPE_SZ, (int)PIPE_SIZE) < 0)
                close_pipe(p);
        return p->is_open;
}

struct pooled_pipe *pipe_take(void)
{
        for (struct pooled_pipe *p = pipes; p < pipes + PIPES_MAX; p++) {
                if (p->is_taken || atomic_exchange(&p->is_taken, true))
                        continue;
                if (p->is_open || open_pipe(p))
                        return p;
                p->is_taken = false;
                break;
        }
        return NULL;
}

void pipe_give(struct pooled_pipe *p)
{
        int left = 0;
        if (p == NULL)
                return;
        ASSERT(p->is_taken && p->is_open);
        /* The rest of an abandoned download must never reach another client. */
        if (ioctl(p->read_fd, FIONREAD, &left) != 0 || left != 0)
                close_pipe(p);
        p->is_taken = false;
}
