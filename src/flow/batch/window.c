/* flow/batch/window.c: reads the items of a batch that need a buffer side by side, some megabytes at
 * a time. These are the ranges for which the store asks (content_request()), and gathered items,
 * whose readers cannot read ahead.
 *
 * Only the read of a disk that hangs outlives the call, and keeps the memory. What does not get into
 * a window, for whatever reason, is read as any other content. */
#include <stdlib.h>

#include "flow/batch/batch_priv.h"
#include "os/file.h"
#include "os/helpers.h"
#include "os/memory_shares.h"

#define READERS 16u
#define GATHER_MIN ((uint64_t)32 << 10) /* smaller members in order share a block, which their shard keeps */
#define IN_ORDER_AFTER 4u               /* members; the files of one shuffled sample are in order too */
#define NEIGHBOR_MAX ((uint64_t)64 << 10)
#define GATHER_MAX (STORE_WINDOW_MAX / 4)

struct filling {
        struct flow_batch *b;
        _Atomic unsigned next;
};

/* For a member of the open shard. Ciphertext is read in whole segments, so even two neighbors gain from sharing one. */
static bool is_in_order(const struct flow_batch *b, const struct batch_entry *x)
{
        for (unsigned left = flow_object_decrypts(&b->shard.open->object) ? 1 : IN_ORDER_AFTER; left > 0; left--, x--)
                if (x == b->entries || stamp_cmp(x[-1].stamp, x->stamp) != 0 || x->member_at - x[-1].member_at > NEIGHBOR_MAX)
                        return false;
        return true;
}

size_t flow__batch_gather_room(const struct flow_batch *b, const struct batch_entry *x)
{
        bool is_worth_it = x->size > GATHER_MIN || x->offer == BATCH_OFFER_HOST || /* each of those may need a call */
                           (x->unpacked && x->size > 0 && !is_in_order(b, x));
        return x->gathered && is_worth_it && x->size <= GATHER_MAX ? file_direct_room((size_t)x->size) : 0;
}

static atomic_size_t host_window_bytes; /* in a node without a store */

static void release_memory(void *store, char *p, size_t size)
{
        if (store != NULL) {
                store_window_give(store, p, size);
                return;
        }
        free(p);
        atomic_fetch_sub(&host_window_bytes, size);
}

static char *take_memory(struct node *n, size_t size)
{
        if (n->store != NULL)
                return store_window_take(n->store, size);
        uint64_t budget = memory_share(MEMORY_BATCH_WINDOWS);
        char *p = atomic_fetch_add(&host_window_bytes, size) + size <= budget ? malloc(size) : NULL;
        if (p == NULL)
                atomic_fetch_sub(&host_window_bytes, size);
        return p;
}

void flow__batch_window_expect(struct flow_batch *b, struct batch_entry *x, size_t room)
{
        x->room = (uint32_t)room;
        if (!b->window.mem)
                b->window.size = MIN(b->window.size + room, STORE_WINDOW_MAX);
}

/* Gives places to what is due next; returns to how many. */
static unsigned share_out(struct flow_batch *b)
{
        unsigned count = 0;
        size_t used = 0;
        for (unsigned i = b->cur; i < b->count; i++) {
                struct batch_entry *x = &b->entries[i];
                if (x->room == 0 || x->err || x->stream)
                        continue;
                if (x->room > b->window.size - used && count > 0)
                        break;
                bool closed = !x->unpacked && !x->content && !x->reader.ops;
                AUTO_ERR struct err *e = closed ? flow__batch_reopen(b, i) : NULL; /* reported when it is due */
                if (e || x->room > b->window.size) {
                        x->room = 0;
                        continue;
                }
                x->mem = b->window.mem->p + used;
                b->window.end = i + 1;
                used += x->room;
                count++;
        }
        return count;
}

static struct err *gather(struct flow_object *o, uint64_t offset, const struct batch_entry *x)
{
        TRY(flow_object_select(o, offset, x->size));
        return flow_object_read(o, offset, x->mem, (size_t)x->size);
}

/* The members of one shard are read at the same time, so each needs its own reader. */
static struct err *gather_member(const struct flow_batch *b, unsigned i)
{
        const struct batch_entry *x = &b->entries[i];
        AUTO_ARENA struct arena a;
        struct flow_object o;
        arena_init(&a, 1024, 0);
        TRY(flow_open(b->node, b->items[i].bucket, b->items[i].name, flow__batch_how(&b->entries[i]), &a, &o));
        struct err *e = stamp_cmp(o.meta.stamp, x->stamp) == 0 ? gather(&o, x->member_at + x->offset, x) : err_static(ERR_CONFLICT);
        flow_object_close(&o);
        return e;
}

static struct err *read_entry(struct flow_batch *b, unsigned i)
{
        struct batch_entry *x = &b->entries[i];
        const struct read_buffer buffer = { x->mem, x->room, b->window.mem };
        if (x->content && x->summed) {
                x->mem = content_collect_summed(x->content, x->offset, x->size, x->crc32c, buffer);
                return NULL;
        }
        if (x->content)
                return content_collect(x->content, x->offset, x->size, buffer, &x->mem);
        return x->unpacked ? gather_member(b, i) : gather(&(struct flow_object){ .reader = x->reader }, x->offset, x);
}

static void read_some(void *arg)
{
        struct filling *f = arg;
        for (unsigned i; (i = atomic_fetch_add(&f->next, 1)) < f->b->window.end;) {
                struct batch_entry *x = &f->b->entries[i];
                AUTO_ERR struct err *e = x->mem ? read_entry(f->b, i) : NULL; /* reported when it is due */
                if (e)
                        x->mem = NULL;
                x->room = 0;
        }
}

/* The items are requested again, into the page cache. */
static void do_without(struct flow_batch *b)
{
        for (struct batch_entry *x = b->entries + b->cur; x < b->entries + b->count; x++) {
                if (x->room > 0)
                        x->ahead.end = 0;
                x->room = 0;
        }
        b->window.refused = true;
        b->unrequested = b->cur;
}

void flow__batch_window_fill(struct flow_batch *b)
{
        if (b->released < b->window.end)
                return; /* the last one has not left */
        if (b->window.mem && !shared_memory_is_private(b->window.mem))
                flow__batch_window_end(b);
        if (!b->window.mem)
                b->window.mem = shared_memory_new(take_memory(b->node, b->window.size),
                                                  b->window.size, release_memory, b->node->store);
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
        shared_memory_unref(b->window.mem);
        b->window.mem = NULL;
}
