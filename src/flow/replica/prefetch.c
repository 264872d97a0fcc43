/* flow/replica/prefetch.c: see prefetch.h. Versions are found by their birth, because a write in the meantime
 * changes the key of the current one. */
#include "flow/replica/prefetch.h"

struct version {
        uint64_t born, size;
        int64_t mtime_ns;
        struct staged *data;
};
struct prefetch {
        size_t n;
        struct version versions[]; /* sorted by birth */
};

static int compare_births(const void *a, const void *b)
{
        uint64_t x = ((const struct version *)a)->born, y = ((const struct version *)b)->born;
        return (x > y) - (x < y);
}

struct prefetch *flow__prefetch_new(struct name_row *rows, size_t count)
{
        struct prefetch *p = malloc(sizeof(*p) + count * sizeof(p->versions[0]));
        if (p == NULL)
                return NULL;
        p->n = 0;
        for (struct name_row *row = rows; row < rows + count; row++) {
                if (row->data != NULL)
                        p->versions[p->n++] = (struct version){ row->meta.born, row->meta.size, row->meta.mtime_ns, row->data };
                row->data = NULL;
        }
        qsort(p->versions, p->n, sizeof(p->versions[0]), compare_births);
        return p;
}

struct staged *flow__prefetch_take(struct prefetch *p, const struct obj_meta *version)
{
        struct version wanted = { .born = version->born };
        struct version *found = p != NULL ? bsearch(&wanted, p->versions, p->n, sizeof(wanted), compare_births) : NULL;
        if (found == NULL || found->size != version->size || found->mtime_ns != version->mtime_ns)
                return NULL;
        struct staged *data = found->data;
        found->data = NULL;
        return data;
}

void flow__prefetch_free(struct prefetch *p)
{
        for (size_t i = 0; p != NULL && i < p->n; i++)
                store_staged_free(p->versions[i].data);
        free(p);
}
