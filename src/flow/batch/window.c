/* flow/batch/window.c: passing ranges (store.h) of a batch come from the disks side by side, some
 * megabytes at a time, and leave from the memory into which they were read.
 *
 * No helper outlives the call, so a reader who stops holds the memory alone. What does not get into
 * a window, for whatever reason, is read as any other content. */
#include "flow/batch/batch_priv.h"
#include "os/helpers.h"

#define READERS 16u

struct filling {
        struct flow_batch *b;
        _Atomic unsigned next;
};

void flow__batch_window_expect(struct flow_batch *b, struct batch_entry *x, const struct content *c)
{
        size_t room = content_passing(c, x->offset, x->size);
        x->passing = room > 0;
        if (x->passing && !b->window.mem)
                b->window.size = MIN(b->window.size + room, STORE_WINDOW_MAX);
}

/* Gives places to what is due next; returns to how many. */
static unsigned share_out(struct flow_batch *b)
{
        unsigned count = 0;
        size_t used = 0;
        for (unsigned i = b->cur; i < b->count; i++) {
                struct batch_entry *x = &b->entries[i];
                if (!x->passing || x->err || x->stream)
                        continue;
                if (!x->content && !x->reader.ops)
                        err_free(flow__batch_reopen(b, i)); /* told when it is due */
                size_t room = x->content ? content_passing(x->content, x->offset, x->size) : 0;
                if (room > b->window.size - used && count > 0)
                        break;
                x->passing = false;
                if (room == 0 || room > b->window.size)
                        continue;
                x->mem = b->window.mem + used;
                b->window.end = i + 1;
                used += room;
                count++;
        }
        return count;
}

static void read_some(void *arg)
{
        struct filling *f = arg;
        for (unsigned i; (i = atomic_fetch_add(&f->next, 1)) < f->b->window.end;) {
                struct batch_entry *x = &f->b->entries[i];
                if (x->mem)
                        x->mem = content_pass(x->content, x->offset, x->size, x->mem);
        }
}

/* The kernel reads them side by side then. */
static void do_without(struct flow_batch *b)
{
        for (unsigned i = b->cur; i < b->count; i++)
                b->entries[i].passing = false;
        b->unrequested = b->cur;
}

void flow__batch_window_fill(struct flow_batch *b)
{
        if (b->released < b->window.end)
                return; /* the last one has not left */
        if (!b->window.mem)
                b->window.mem = store_window_take(b->node->store, b->window.size);
        if (!b->window.mem) {
                do_without(b);
                return;
        }
        unsigned count = share_out(b);
        struct filling f = { b, b->cur };
        struct helpers *readers = helpers_start(b->node->pool, POOL_DATA, MIN(count / 2, READERS - 1), read_some, &f);
        read_some(&f);
        helpers_join(readers);
}

void flow__batch_window_end(struct flow_batch *b)
{
        store_window_give(b->node->store, b->window.mem, b->window.size);
}
