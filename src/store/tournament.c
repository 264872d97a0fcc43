/* store/tournament.c: see tournament.h. Node 1 is the root, the children of node i are 2i and
 * 2i + 1, and the keys are the leaves. */
#include "store/tournament.h"

#include <stdlib.h>

struct match {
        struct str key; /* the smallest below it */
        int order;      /* of the children's keys */
};

struct tournament {
        size_t leaves; /* a power of two */
        unsigned *smallest;
        struct match nodes[];
};

struct tournament *tournament_new(unsigned n)
{
        size_t leaves = 1;
        ASSERT(n > 0);
        while (leaves < n)
                leaves *= 2;
        struct tournament *t =
                calloc(1, sizeof(*t) + 2 * leaves * sizeof(t->nodes[0]) + n * sizeof(unsigned));
        if (t == NULL)
                return NULL;
        t->leaves = leaves;
        t->smallest = (unsigned *)&t->nodes[2 * leaves];
        return t;
}

void tournament_set(struct tournament *t, unsigned i, struct str key)
{
        ASSERT(i < t->leaves);
        t->nodes[t->leaves + i].key = key;
        for (size_t at = (t->leaves + i) / 2; at > 0; at /= 2) {
                struct str left = t->nodes[2 * at].key, right = t->nodes[2 * at + 1].key;
                int order = right.p == NULL ? -1 : left.p == NULL ? 1 : str_cmp(left, right);
                t->nodes[at] = (struct match){ order <= 0 ? left : right, order };
        }
}

unsigned tournament_smallest(struct tournament *t, const unsigned **ret)
{
        size_t pending[8 * sizeof(unsigned) + 1]; /* at most one for each level */
        unsigned found = 0;
        pending[0] = 1;
        for (unsigned n = t->nodes[1].key.p != NULL; n > 0;) {
                size_t at = pending[--n];
                for (; at < t->leaves; at = 2 * at + (t->nodes[at].order > 0))
                        if (t->nodes[at].order == 0)
                                pending[n++] = 2 * at + 1;
                t->smallest[found++] = (unsigned)(at - t->leaves);
        }
        *ret = t->smallest;
        return found;
}
