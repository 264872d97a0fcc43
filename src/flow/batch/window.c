/* flow/batch/window.c: passing ranges (store.h) of a batch come from the disks side by side, some
 * megabytes at a time, and leave from the memory into which they were read.
 * So do gathered items, whose readers cannot read ahead.
 *
 * No helper outlives the call, so a reader who stops holds the memory alone. What does not get into
 * a window, for whatever reason, is read as any other content. */
#include "flow/batch/batch_priv.h"
#include "os/file.h"
#include "os/helpers.h"

#define READERS 16u
#define GATHER_MIN ((uint64_t)32 << 10) /* smaller members share a block, which their shard keeps */
#define GATHER_MAX (STORE_WINDOW_MAX / 4)

struct filling {
        struct flow_batch *b;
        _Atomic unsigned next;
};

static size_t room_of(const struct batch_entry *x)
{
        if (x->content)
                return content_passing(x->content, x->offset, x->size);
        return x->gathered && x->size > GATHER_MIN && x->size <= GATHER_MAX ? file_direct_room((size_t)x->size) : 0;
}

void flow__batch_window_expect(struct flow_batch *b, struct batch_entry *x)
{
        size_t room = room_of(x);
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
                if (!x->gathered && !x->content && !x->reader.ops)
                        err_free(flow__batch_reopen(b, i)); /* told when it is due */
                size_t room = room_of(x);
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

static bool gather(const struct flow_batch *b, unsigned i)
{
        const struct batch_entry *x = &b->entries[i];
        AUTO_ARENA struct arena a;
        struct flow_object o;
        arena_init(&a, 1024, 0);
        AUTO_ERR struct err *e = flow_open(b->node, b->items[i].bucket, b->items[i].name, NULL, &a, &o);
        if (e)
                return false;
        e = stamp_cmp(o.meta.stamp, x->stamp) == 0 ? flow_object_select(&o, x->member_at + x->offset, x->size) : err_static(ERR_CONFLICT);
        if (!e)
                e = flow_object_read(&o, x->member_at + x->offset, x->mem, (size_t)x->size);
        flow_object_close(&o);
        return !e;
}

static void read_some(void *arg)
{
        struct filling *f = arg;
        for (unsigned i; (i = atomic_fetch_add(&f->next, 1)) < f->b->window.end;) {
                struct batch_entry *x = &f->b->entries[i];
                if (x->mem && x->content)
                        x->mem = content_pass(x->content, x->offset, x->size, x->mem);
                else if (x->mem && !gather(f->b, i))
                        x->mem = NULL;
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
