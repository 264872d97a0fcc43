/* flow/batch/change.c: contents of a batch made into others, before anything of it leaves: so sizes and errors are known.
 *
 * Several threads do the same: take the next content out of the batch, which one of them does at a time, then change it.
 * What they make lies in one spool, in the order in which it was ready. */
#include "flow/batch/batch_priv.h"
#include "flow/shard/spool.h"
#include "os/crew.h"
#include "os/file.h"

#define PIECE ((size_t)64 * 1024)

struct changing {
        struct flow_batch *b;
        const struct flow_batch_change *c;
        struct mutex take; /* guards the batch's reading, and what follows */
        unsigned next;
        struct flow_parts parts;
        struct mutex add;  /* guards what follows */
        struct flow_spool *all;
        uint64_t end;
        struct err *failed;
};

static struct err *copy_file(struct flow_spool *to, const struct body_part *part)
{
        AUTO_FREE char *p = malloc(PIECE);
        if (!p)
                return err_static(ERR_NO_MEMORY);
        for (int64_t at = 0; at < part->length;) {
                size_t n = (size_t)MIN((int64_t)PIECE, part->length - at);
                TRY(file_pread_full(part->fd, p, n, part->offset + at));
                TRY(flow_spool_write(to, p, n));
                at += (int64_t)n;
        }
        return NULL;
}

static struct err *copy_content(struct changing *g, struct flow_spool *to)
{
        for (bool end = false; !end;) {
                flow_parts_clear(&g->parts);
                TRY(flow_batch_take(g->b, &g->parts, &end));
                for (unsigned i = 0; i < g->parts.n; i++) {
                        const struct body_part *part = &g->parts.list[i];
                        TRY(part->mem ? flow_spool_write(to, part->mem, (size_t)part->length) : copy_file(to, part));
                }
                flow_batch_sent(g->b);
        }
        return flow_spool_done(to, NULL);
}

/* *ret null: there is none left. */
static struct err *take_next(struct changing *g, unsigned *ret_i, struct flow_spool **ret)
{
        struct flow_batch *b = g->b;
        while (g->next < b->count && b->entries[g->next].err)
                g->next++;
        if (g->next == b->count)
                return NULL;
        *ret_i = g->next++;
        TRY(flow_spool_new(b->node, (int64_t)b->entries[*ret_i].size, ret));
        return copy_content(g, *ret);
}

static struct err *copy(struct flow_spool *from, uint64_t size, struct flow_spool *to)
{
        struct str mem = flow_spool_mem(from);
        if (mem.p)
                return flow_spool_write(to, mem.p, mem.n);
        AUTO_FREE char *p = malloc(PIECE);
        if (!p)
                return err_static(ERR_NO_MEMORY);
        for (uint64_t at = 0; at < size;) {
                size_t n = (size_t)MIN((uint64_t)PIECE, size - at);
                TRY(flow_spool_read(from, at, p, n));
                TRY(flow_spool_write(to, p, n));
                at += n;
        }
        return NULL;
}

static struct err *add(struct changing *g, struct batch_entry *x, struct flow_spool *from, uint64_t size)
{
        LOCK_SCOPE(&g->add);
        x->offset = g->end;
        x->size = size;
        g->end += size;
        return copy(from, size, g->all);
}

/* As many as one call takes: few bytes, so that memory is. */
static struct err *take_some(struct changing *g, struct flow_batch_changed *list, unsigned *which, unsigned *ret_n)
{
        uint64_t bytes = 0;
        LOCK_SCOPE(&g->take);
        for (*ret_n = 0; *ret_n < g->c->at_once && bytes < FLOW_SPOOL_MEMORY; ++*ret_n) {
                struct flow_batch_changed *x = &list[*ret_n];
                TRY(take_next(g, &which[*ret_n], &x->in));
                if (!x->in)
                        break;
                x->it = &g->b->items[which[*ret_n]];
                x->size = g->b->entries[which[*ret_n]].size;
                bytes += x->size;
        }
        return NULL;
}

static struct err *take_over(struct changing *g, struct batch_entry *x, struct flow_batch_changed *c)
{
        struct err *e = c->err;
        c->err = NULL;
        if (!e)
                return add(g, x, c->out, c->out_size);
        if (!g->c->go_on || (err_code(e) != ERR_INVALID && err_code(e) != ERR_NOT_FOUND))
                return e;
        flow__batch_fail(x, e);
        return NULL;
}

static struct err *change_some(struct changing *g, bool *ret_more)
{
        struct flow_batch_changed list[FLOW_BATCH_AT_ONCE] = { 0 };
        unsigned which[FLOW_BATCH_AT_ONCE], n = 0;
        struct err *e = take_some(g, list, which, &n);
        *ret_more = !e && n > 0;
        if (*ret_more)
                g->c->change(g->c->arg, list, n);
        for (unsigned i = 0; i < FLOW_BATCH_AT_ONCE; i++) {
                if (*ret_more && i < n && !e)
                        e = take_over(g, &g->b->entries[which[i]], &list[i]);
                err_free(list[i].err);
                flow_spool_free(list[i].in);
                flow_spool_free(list[i].out);
        }
        return e;
}

static bool has_failed(struct changing *g, struct err *e)
{
        LOCK_SCOPE(&g->add);
        g->failed = err_first(g->failed, e);
        return g->failed != NULL;
}

static void work(void *arg)
{
        struct changing *g = arg;
        for (bool more = true; more;) {
                struct err *e = change_some(g, &more);
                if (has_failed(g, e))
                        return;
        }
}

struct err *flow_batch_change(struct flow_batch *b, const struct flow_batch_change *c)
{
        struct changing *g = calloc(1, sizeof(*g));
        if (!g)
                return err_static(ERR_NO_MEMORY);
        g->b = b;
        g->c = c;
        mutex_init(&g->take, "batch take", RANK_ANY); /* held while other targets are waited for: only its kind wants it */
        mutex_init(&g->add, "batch add", RANK_ANY);
        struct err *e = flow_spool_new(b->node, -1, &g->all);
        if (!e) {
                flow_spool_hold(g->all, FLOW_BATCH_CHANGED_MEMORY);
                unsigned each = c->at_once > 1 ? 2 * c->at_once : 1; /* a thread costs as much as some of these */
                crew_run("batch-change", MAX(MIN((b->count + each - 1) / each, FLOW_BATCH_CHANGES), 1u), work, g);
                e = g->failed;
        }
        if (!e)
                e = flow_spool_done(g->all, NULL);
        b->changed = g->all;
        b->cur = b->released = 0;
        b->at = 0;
        flow_parts_fini(&g->parts);
        mutex_fini(&g->take);
        mutex_fini(&g->add);
        free(g);
        return e;
}

struct err *flow__batch_take_changed(struct flow_batch *b, struct flow_parts *to, uint64_t *ret_n)
{
        const struct batch_entry *x = &b->entries[b->cur];
        size_t n = (size_t)MIN(x->size - b->at, (uint64_t)(FLOW_PARTS_ROOM - to->used));
        char *p = flow_parts_reserve(to, n);
        if (!p)
                return err_static(ERR_NO_MEMORY);
        TRY(flow_spool_read(b->changed, x->offset + b->at, p, n));
        flow_parts_commit(to, n);
        to->read += n;
        *ret_n = n;
        return NULL;
}
