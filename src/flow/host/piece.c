/* flow/host/piece.c: see piece.h. */
#include "flow/host/piece.h"

#include <stdlib.h>

struct host_piece *flow__piece_new(struct host_key key, uint32_t segment_size, uint32_t from,
                                   uint32_t n, atomic_size_t *account)
{
        ASSERT(n > 0 && from % HOST_BLOCK == 0 && from + n <= segment_size &&
               segment_size <= HOST_SEGMENT);
        ASSERT(n % HOST_BLOCK == 0 || from + n == segment_size);
        struct host_piece *p = malloc(sizeof(*p) + n);
        if (p == NULL)
                return NULL;
        *p = (struct host_piece){ .key = key,
                                  .segment_size = segment_size,
                                  .from = from,
                                  .n = n,
                                  .refs = 1,
                                  .charge = sizeof(*p) + n,
                                  .account = account };
        list_init(&p->bucket);
        list_init(&p->use);
        atomic_fetch_add(account, p->charge);
        return p;
}

struct host_piece *flow__piece_ref(struct host_piece *p)
{
        atomic_fetch_add(&p->refs, 1);
        return p;
}

void flow__piece_unref(struct host_piece *p)
{
        if (p == NULL || atomic_fetch_sub(&p->refs, 1) != 1)
                return;
        atomic_fetch_sub(p->account, p->charge);
        free(p);
}
