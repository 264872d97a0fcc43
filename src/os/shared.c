/* os/shared.c: see shared.h. */
#include "os/shared.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "os/file.h"

struct shared_fd *shared_fd_new(int fd)
{
        struct shared_fd *s = malloc(sizeof(*s));
        if (s == NULL)
                cleanup_fd(&fd);
        else
                *s = (struct shared_fd){ .refs = 1, .fd = fd };
        return s;
}

struct shared_fd *shared_fd_ref(struct shared_fd *s)
{
        if (s != NULL)
                atomic_fetch_add_explicit(&s->refs, 1, memory_order_relaxed);
        return s;
}

void shared_fd_unref(struct shared_fd *s)
{
        while (s != NULL && atomic_fetch_sub(&s->refs, 1) == 1) {
                struct shared_fd *buffered = s->buffered;
                cleanup_fd(&s->fd);
                free(s);
                s = buffered;
        }
}

struct shared_memory *shared_memory_new(char *p, size_t size, shared_memory_release_fn *release,
                                        void *owner)
{
        struct shared_memory *m = p != NULL ? malloc(sizeof(*m)) : NULL;
        if (m != NULL)
                *m = (struct shared_memory){ 1, p, size, release, owner };
        else if (p != NULL)
                release(owner, p, size);
        return m;
}

struct shared_memory *shared_memory_ref(struct shared_memory *m)
{
        if (m != NULL)
                atomic_fetch_add_explicit(&m->refs, 1, memory_order_relaxed);
        return m;
}

void shared_memory_unref(struct shared_memory *m)
{
        if (m == NULL || atomic_fetch_sub(&m->refs, 1) != 1)
                return;
        m->release(m->owner, m->p, m->size);
        free(m);
}

bool shared_memory_is_private(const struct shared_memory *m)
{
        return atomic_load(&m->refs) == 1;
}
