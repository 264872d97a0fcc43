/* flow/layout/sizes.c: see sizes.h. */
#include "flow/layout/sizes.h"

#include "flow/work.h"

struct entry {
        uint64_t layout, size;
};

static int by_layout(const void *a, const void *b)
{
        const struct entry *x = a, *y = b;
        return (x->layout > y->layout) - (x->layout < y->layout);
}

void flow__sizes_remember(struct node *n, const struct name_state *state)
{
        AUTO_BUF struct buf entries = BUF_INIT;
        struct flow_work *w = n->work;
        if (state->n <= LARGE_ROWS)
                return;
        for (const struct parcel *row = state->rows; row < state->rows + state->n; row++)
                buf_add(&entries, &(struct entry){ row->meta.layout, row->meta.size },
                        sizeof(struct entry));
        if (entries.bad || entries.p == NULL)
                return;
        qsort(entries.p, state->n, sizeof(struct entry), by_layout);
        LOCK_SCOPE(&w->lock);
        struct buf *slot = &w->sizes[w->next_sizes++ % ARRAY_LEN(w->sizes)], old = *slot;
        *slot = entries;
        entries = old;
}

uint64_t flow__sizes_find(struct node *n, uint64_t layout)
{
        const struct entry wanted = { layout, 0 }, *found = NULL;
        struct flow_work *w = n->work;
        LOCK_SCOPE(&w->lock);
        for (size_t i = 0; i < ARRAY_LEN(w->sizes) && found == NULL; i++)
                if (w->sizes[i].n > 0)
                        found = bsearch(&wanted, w->sizes[i].p, w->sizes[i].n / sizeof(wanted),
                                        sizeof(wanted), by_layout);
        return found != NULL ? found->size : 0;
}
