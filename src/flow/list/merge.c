/* flow/list/merge.c: the merge of sorted sources by name and stamp. See merge.h for what a moved marker means.
 * The sources are in a skew heap, so a row costs log n comparisons. */
#include "flow/list/merge.h"

#include "os/clock.h"

#define LOOKS_MAX 2
/* What was read must not get old (cli.c): a long listing starts anew where it is now and then. */
#define AGE_MAX_NS (5 * NS_PER_SEC)
#define CLOCK_EVERY 512u
#define LOOK_WANT 64 /* rows that are probably wanted behind a name that is looked at again */

/* Whether a wins over b, whose row has the same name. */
static bool wins(const struct list_merge *m, const struct list_source *a, const struct list_source *b)
{
        const struct list_row *x = a->row, *y = b->row;
        if (m->by_revision && object_is_older(x->name))
                return a == m->head_source;
        /* A marker that still wins after all looks is from a time when the bucket was not replicated. */
        if (m->by_revision && m->looks == LOOKS_MAX && (x->kind == LIST_MOVED) != (y->kind == LIST_MOVED) &&
            str_eq(x->name, (struct str){ m->name, m->name_n }))
                return y->kind == LIST_MOVED;
        int order = m->by_revision ? revision_cmp((struct revision){ x->meta.revision_epoch, x->meta.stamp },
                                                  (struct revision){ y->meta.revision_epoch, y->meta.stamp })
                                   : stamp_cmp(x->meta.stamp, y->meta.stamp);
        if (order == 0 && x->kind == y->kind)
                return b->doubtful && !a->doubtful;
        return order > 0 || (order == 0 && x->kind > y->kind);
}

/* Notes the source of a head, and says whether an older version belongs to that copy of its name. */
static bool follows_head(struct list_merge *m, struct list_source *s)
{
        struct str name = object_name_of(s->row->name);
        if (object_is_older(s->row->name))
                return s == m->head_source && str_eq(name, (struct str){ m->head, m->head_n });
        m->head_source = s->row->kind == LIST_LIVE ? s : NULL;
        m->head_n = MIN(name.n, sizeof(m->head));
        memcpy(m->head, name.p, m->head_n);
        return true;
}

void flow__list_merge_init(struct list_merge *m, struct list_source *const *src, unsigned n)
{
        m->src = src;
        m->n = n;
        m->heap = m->here = m->given = NULL;
        m->name_n = 0;
        m->started = false;
        m->looks = 0;
        m->begun_ns = clock_mono_ns();
        m->since = 0;
        m->by_revision = false;
        m->head_source = NULL;
}

static bool is_before(const struct list_source *a, const struct list_source *b)
{
        int order = str_cmp(a->row->name, b->row->name);
        return order < 0 || (order == 0 && a->index < b->index);
}

/* One heap out of two. */
static struct list_source *meld(struct list_source *a, struct list_source *b)
{
        struct list_source *root = NULL, **link = &root;
        while (a && b) {
                struct list_source *top = is_before(a, b) ? a : b;
                b = top == a ? b : a;
                a = top->right;
                top->right = top->left;
                *link = top;
                link = &top->left;
        }
        *link = a ? a : b;
        return root;
}

/* Moves a source that is not in the heap to its next row, and puts it there. */
static struct err *advance(struct list_merge *m, struct list_source *s)
{
        TRY(s->ops->next(s));
        s->left = s->right = NULL;
        if (s->row)
                m->heap = meld(m->heap, s);
        return NULL;
}

static struct err *read_all(struct list_merge *m)
{
        m->heap = m->here = m->given = NULL;
        for (unsigned i = 0; i < m->n; i++) {
                m->src[i]->index = i;
                TRY(advance(m, m->src[i]));
        }
        m->started = true;
        return NULL;
}

static struct err *restart_all(struct list_merge *m, struct str from, size_t want)
{
        for (unsigned i = 0; i < m->n; i++)
                TRY(m->src[i]->ops->restart(m->src[i], from, want));
        m->begun_ns = clock_mono_ns();
        m->started = false;
        return NULL;
}

struct err *flow__list_merge_seek(struct list_merge *m, struct str from, size_t want)
{
        for (unsigned i = 0; i < m->n; i++)
                TRY(m->src[i]->ops->seek(m->src[i], from, want));
        m->started = false;
        m->given = NULL;
        return NULL;
}

/* Leaves the current name: all sources that stand at it go on. */
static struct err *leave(struct list_merge *m)
{
        m->given = NULL;
        while (m->here) {
                struct list_source *s = m->here;
                m->here = s->right;
                TRY(advance(m, s));
        }
        return NULL;
}

/* Goes to the smallest name, and returns the source whose row is in force for it; null at the end. */
static struct list_source *winner(struct list_merge *m)
{
        struct list_source *best = NULL, **link = &m->here;
        while (m->heap && (!best || str_eq(m->heap->row->name, best->row->name))) {
                struct list_source *s = m->heap;
                m->heap = meld(s->left, s->right);
                *link = s;
                link = &s->right;
                if (!best || wins(m, s, best))
                        best = s;
        }
        *link = NULL;
        return best;
}

/* What was read ahead is too old: from the name behind the current one on everything is read anew. */
static struct err *freshen(struct list_merge *m, size_t want)
{
        char from[LIST_FROM_MAX];
        m->since = 0;
        if (clock_mono_ns() - m->begun_ns < AGE_MAX_NS || !m->given)
                return NULL;
        bool dir = m->given->row->kind == LIST_DIR;
        size_t n = flow__list_behind((struct str){ m->name, m->name_n }, dir, from);
        return restart_all(m, (struct str){ from, n }, want);
}

/* The common case of a single source: nothing to compare, nobody else who could know better. */
static struct err *next_single(struct list_merge *m, const struct list_row **ret, const char **ret_target)
{
        struct list_source *s = m->src[0];
        do
                TRY(s->ops->next(s));
        while (s->row && s->row->kind < LIST_LIVE);
        *ret = s->row;
        *ret_target = s->target;
        return NULL;
}

static void take(struct list_merge *m, struct list_source *s)
{
        bool same = m->name_n == s->row->name.n && memcmp(m->name, s->row->name.p, m->name_n) == 0;
        if (!same)
                m->looks = 0;
        memcpy(m->name, s->row->name.p, s->row->name.n);
        m->name_n = s->row->name.n;
        m->given = s;
}

struct err *flow__list_merge_next(struct list_merge *m, size_t want, const struct list_row **ret,
                                  const char **ret_target)
{
        if (m->n == 1)
                return next_single(m, ret, ret_target);
        for (;;) {
                if (m->started && ++m->since >= CLOCK_EVERY)
                        TRY(freshen(m, want));
                TRY(m->started ? leave(m) : read_all(m));
                struct list_source *s = winner(m);
                if (!s) {
                        *ret = NULL;
                        return NULL;
                }
                take(m, s);
                if (m->by_revision && !follows_head(m, s))
                        continue;
                if (s->row->kind >= LIST_LIVE) {
                        *ret = s->row;
                        *ret_target = s->target;
                        return NULL;
                }
                if (s->row->kind == LIST_MOVED && m->looks < LOOKS_MAX) {
                        m->looks++;
                        TRY(restart_all(m, (struct str){ m->name, m->name_n }, LOOK_WANT));
                }
        }
}
