/* flow/batch/here.c: items of a batch that this target has.
 *
 * What was found stays open until it has left, so that its bytes are those whose number was told. Above a bound of
 * descriptors and memory contents are let go of and opened again when they are due: should another version be there by
 * then, the batch fails.
 *
 * A content that was verified lately leaves as a whole; else piece by piece, each verified before it leaves. */
#include "flow/batch/batch_priv.h"
#include "flow/object/decrypt.h"
#include "flow/own/owner.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/guard.h"

#define HOLD_MAX 1024u
#define HOLD_BYTES ((size_t)16 << 20)
#define VERIFY_STEP ((uint64_t)4 << 20)
#define REQUESTED_MAX ((uint64_t)32 << 20) /* read ahead for the items that are not due yet */
#define NEIGHBOR_MAX ((uint64_t)64 * 1024)
#define RUN_AFTER 16u /* members in order; a shuffled batch has the files of each sample in order too */
#define RUN_GROWTH 8u /* so many times more are expected to follow */
#define JOIN_MAX ((uint64_t)32 * 1024)
#define DECRYPTED_MAX ((uint64_t)1792 << 10) /* its segments and their blocks fit into one read of 2 MiB */

/* The content that has the object's stored bytes, if it is on this node. */
static struct content *stored_content(const struct flow_object *o)
{
        return flow_object_stored(o)->content;
}

static size_t bytes_held(const struct flow_object *o)
{
        return stored_content(o) ? content_mem(stored_content(o)).n : 0;
}

/* Members in the order of their shard share its blocks, which then take fewer reads. */
static bool follows_closely(const struct flow_batch *b, const struct batch_entry *x)
{
        return x > b->entries && x[-1].content == x->content && x->offset - x[-1].offset <= NEIGHBOR_MAX;
}

/* How many items from the i-th on name the same object. */
static unsigned items_of_object(const struct flow_batch *b, unsigned i)
{
        unsigned end = i;
        while (end < b->count && b->items[end].bucket == b->items[i].bucket && str_eq(b->items[end].name, b->items[i].name))
                end++;
        return end - i;
}

/* A hard disk reads members that are in order in long runs. Later members may not have been found yet, so their size is
 * estimated. */
static void request_run(struct flow_batch *b, const struct batch_entry *x)
{
        unsigned i = (unsigned)(x - b->entries);
        bool continues = i == b->run_last + 1 && x[-1].content == x->content && x->offset - (x[-1].offset + x[-1].size) <= NEIGHBOR_MAX;
        b->run_last = i;
        if (!continues) {
                b->run_first = i;
                b->run = (struct read_ahead){ .end = 0 };
        }
        unsigned seen = i - b->run_first;
        if (seen < RUN_AFTER)
                return;
        if (b->run.end <= x->offset)
                b->run.end = x->offset + (x->offset - b->entries[b->run_first].offset) / seen * MIN(items_of_object(b, i), RUN_GROWTH * seen);
        content_read_ahead_at_once(x->content, &b->run, x->offset);
}

/* The room that an item needs in a window. 0: the store has started to read it into the page cache. */
static size_t request_stored(const struct flow_batch *b, struct batch_entry *x)
{
        x->summed = x->summed && !follows_closely(b, x);
        x->ahead.copies = b->o.copies;
        if (!x->summed)
                return content_request(x->content, &x->ahead, x->offset);
        size_t room = content_request_summed(x->content, x->offset, x->size);
        x->summed = room > 0;
        if (room == 0)
                content_read_ahead(x->content, &x->ahead, x->offset);
        return room;
}

/* The same for an encrypted item, which a window's helper reads and decrypts. A long one is streamed when it is due. */
static size_t request_encrypted(const struct flow_batch *b, struct batch_entry *x, struct content *c)
{
        x->ahead.copies = true;
        x->gathered = x->size <= DECRYPTED_MAX && content_request(c, &x->ahead, x->offset) > 0 && !b->window.refused;
        return flow__batch_gather_room(b, x);
}

/* Starts the disk reads of an item. Ciphertext is at almost the same offsets as its plaintext. */
static void request(struct flow_batch *b, struct batch_entry *x)
{
        struct content *c = stored_content(&(struct flow_object){ .content = x->content, .reader = x->reader });
        if (!c || content_mem(c).p || x->room > 0 || x->mem || x->ahead.end > 0 || b->requested >= REQUESTED_MAX)
                return;
        x->ahead.end = x->offset + x->size;
        if (x->content && content_reads_in_runs(c))
                request_run(b, x);
        if (!x->content)
                flow__batch_window_expect(b, x, request_encrypted(b, x, c));
        else if (!b->window.refused)
                flow__batch_window_expect(b, x, request_stored(b, x));
        else
                content_read_ahead(c, &x->ahead, x->offset);
        x->requested = x->room > 0 ? 0 : (uint32_t)MIN(x->size, READ_AHEAD_WINDOW);
        b->requested += x->requested;
}

/* The item that is due makes room for later ones. */
static void request_more(struct flow_batch *b)
{
        b->requested -= b->entries[b->cur].requested;
        b->entries[b->cur].requested = 0;
        for (b->unrequested = MAX(b->unrequested, b->cur + 1); b->unrequested < b->count && b->requested < REQUESTED_MAX; b->unrequested++)
                request(b, &b->entries[b->unrequested]);
}

void flow__batch_adopt(struct flow_batch *b, unsigned i, const struct flow_object *o)
{
        struct batch_entry *x = &b->entries[i];
        b->held++;
        b->held_bytes += bytes_held(o);
        x->content = o->content;
        x->reader = o->reader;
        flow__batch_window_expect(b, x, flow__batch_gather_room(b, x));
        request(b, x);
}

void flow__batch_release(struct flow_batch *b, struct batch_entry *x)
{
        if (!x->content && !x->reader.ops)
                return;
        struct flow_object o = { .content = x->content, .reader = x->reader };
        b->held--;
        b->held_bytes -= bytes_held(&o);
        flow_object_close(&o);
        x->content = NULL;
        x->reader.ops = NULL;
}

/* Opens an object, or where a member of it lies, and notes what it turned out to be. */
static struct err *find(struct flow_batch *b, const struct flow_batch_item *it, struct batch_entry *x,
                        struct flow_object *ret)
{
        uint64_t at = 0, all, offset, size;
        if (it->member.n > 0) {
                TRY(flow__batch_member(b, it, x, ret, &at, &all));
        } else {
                TRY(flow_open(b->node, it->bucket, it->name, flow__batch_how(x), &b->scratch, ret));
                all = ret->meta.size;
                x->gathered = !ret->content && ret->meta.layout != 0;
        }
        struct err *e = flow__batch_range(it->start, it->length, all, &offset, &size);
        if (!e)
                e = flow__batch_note(x, size, ret->meta.stamp);
        if (e) {
                flow_object_close(ret);
                return e;
        }
        x->mtime_ns = ret->meta.mtime_ns;
        x->unpacked = !ret->content && !ret->reader.ops;
        x->offset = at + offset;
        x->summed = x->summed && size == all;
        return NULL;
}

static bool can_omit(const struct flow_batch *b, const struct batch_entry *x, const struct flow_object *o)
{
        return b->o.omit_from > 0 && !x->unpacked && !o->content && o->meta.layout != 0 && !flow_object_decrypts(o) &&
               x->size == o->meta.size && x->size >= b->o.omit_from;
}

void flow__batch_find(struct flow_batch *b, const struct snapshot *s, unsigned i)
{
        const struct flow_batch_item *it = &b->items[i];
        struct batch_entry *x = &b->entries[i];
        struct flow_object o;
        bool was_promised = x->promised;
        if (b->o.quick)
                x->alone = !flow_owns_now(b->node, s, it->bucket, it->name, clock_mono_ns());
        struct err *e = find(b, it, x, &o);
        if (err_code(e) == ERR_NOT_OWNER && !b->o.here) { /* it is asked for elsewhere */
                b->has_other_source |= x->alone;
                x->needs_owner = x->alone;
                err_free(e);
                return;
        }
        if (err_code(e) == ERR_NOT_OWNER && x->alone && b->node->store && snapshot_owns(s, snapshot_digest(it->bucket, it->name)))
                e = err_first(err_static(ERR_BUSY), e);
        if (e) {
                flow__batch_fail(x, e);
                return;
        }
        if (x->unpacked) {
                if (!x->gathered || !flow__batch_accept(b, i, &b->shard.open->object))
                        flow__batch_window_expect(b, x, flow__batch_gather_room(b, x));
                return;
        }
        x->omitted = !was_promised && can_omit(b, x, &o);
        if (x->omitted || flow__batch_accept(b, i, &o)) {
                flow_object_close(&o);
                return;
        }
        flow__batch_adopt(b, i, &o);
        if (b->held > HOLD_MAX || b->held_bytes > HOLD_BYTES)
                flow__batch_release(b, x);
}

struct err *flow__batch_reopen(struct flow_batch *b, unsigned i)
{
        const struct flow_batch_item *it = &b->items[i];
        struct batch_entry *x = &b->entries[i];
        struct flow_object o;
        TRY(flow_open(b->node, it->bucket, it->name, flow__batch_how(x), &b->scratch, &o));
        if (stamp_cmp(o.meta.stamp, x->stamp) != 0) {
                flow_object_close(&o);
                return err_new(ERR_CONFLICT, STR_FMT " was replaced while the batch was read", STR_ARG(it->name));
        }
        b->held++;
        b->held_bytes += bytes_held(&o);
        x->content = o.content;
        x->reader = o.reader;
        return NULL;
}

/* Little out of a verified file is read rather than sent by reference: in memory it leaves together with its neighbours, where the file would need
 * system calls of its own. */
static struct err *take_joined(const struct content_part *parts, unsigned count, struct flow_parts *to, uint64_t *ret_n)
{
        uint64_t done = 0;
        for (unsigned i = 0; i < count; i++) {
                size_t n = (size_t)MIN((uint64_t)parts[i].length, FLOW_PARTS_ROOM - to->used);
                if (n == 0)
                        break;
                char *p = flow_parts_reserve(to, n);
                if (!p)
                        return err_static(ERR_NO_MEMORY);
                TRY(guard_pread(parts[i].fd, p, n, parts[i].offset));
                flow_parts_commit(to, n);
                done += n;
                if (n < (uint64_t)parts[i].length)
                        break;
        }
        *ret_n = done;
        return NULL;
}

static struct err *take_read(const struct flow_object *o, uint64_t at, uint64_t n, struct flow_parts *to, uint64_t *ret_n)
{
        n = MIN(n, FLOW_PARTS_ROOM - to->used);
        char *p = flow_parts_reserve(to, n);
        if (!p)
                return err_static(ERR_NO_MEMORY);
        TRY(flow_object_read(o, at, p, n));
        flow_parts_commit(to, n);
        *ret_n = n;
        return NULL;
}

static struct err *take_files(struct flow_batch *b, struct content *c, uint64_t at, uint64_t n, struct flow_parts *to,
                              uint64_t *ret_n)
{
        const struct content_part *parts;
        unsigned count;
        if (!content_range_ready(c, at, n)) {
                struct read_ahead *ahead = &b->entries[b->cur].ahead;
                ahead->end = at + n;
                content_read_ahead(c, ahead, at);
                n = MIN(n, VERIFY_STEP);
                to->read += n;
        }
        AUTO_ERR struct err *damage = content_parts(c, at, n, &b->scratch, &parts, &count);
        if (damage != NULL) /* a read can get the bytes from another node */
                return take_read(&(struct flow_object){ .content = c }, at, n, to, ret_n);
        if (n <= JOIN_MAX)
                return take_joined(parts, count, to, ret_n);
        uint64_t done = 0;
        for (unsigned i = 0; i < count && to->n < FLOW_PARTS_MAX; i++) {
                to->list[to->n++] = (struct body_part){ parts[i].fd, parts[i].offset, parts[i].length, NULL };
                done += (uint64_t)parts[i].length;
        }
        to->bytes += done;
        *ret_n = done;
        return NULL;
}

struct err *flow_batch_sum(struct flow_batch *b, enum cksum_type *ret_type, struct str *ret)
{
        while (b->entries[b->cur].err)
                b->cur++;
        struct batch_entry *x = &b->entries[b->cur];
        *ret = STR_NONE;
        if (b->changed || x->stream || x->unpacked || b->items[b->cur].member.n > 0)
                return NULL;
        if (!x->content && !x->reader.ops)
                TRY(flow__batch_reopen(b, b->cur));
        const struct flow_object o = { .reader = x->reader };
        struct obj_meta plain = flow_plain_meta(&flow_object_stored(&o)->meta);
        const struct obj_meta *m = x->content ? content_meta(x->content) : flow_object_decrypts(&o) ? &plain : NULL;
        if (m && x->size == m->size) {
                *ret_type = m->cksum_type;
                *ret = m->cksum;
        }
        return NULL;
}

struct err *flow__batch_take_here(struct flow_batch *b, struct flow_parts *to, uint64_t *ret_n)
{
        struct batch_entry *x = &b->entries[b->cur];
        uint64_t at = x->offset + b->at, n = x->size - b->at;
        if (!x->unpacked && !x->mem && !x->content && !x->reader.ops)
                TRY(flow__batch_reopen(b, b->cur));
        if (x->room > 0 && b->at == 0)
                flow__batch_window_fill(b);
        request_more(b);
        if (b->cur + 1 == b->window.end)
                to->must_leave = true; /* so that the window is free for the next ones */
        if (x->content && b->at == 0)
                content_touch(x->content);
        const char *mem = x->mem || !x->content ? x->mem : content_mem(x->content).p;
        if (mem) {
                to->list[to->n++] = (struct body_part){ -1, 0, (int64_t)n, mem + (x->mem ? b->at : at) };
                to->bytes += n;
                *ret_n = n;
                return NULL;
        }
        if (x->unpacked)
                return flow__batch_unpack(b, to, ret_n);
        if (x->content && !content_is_streamed(x->content))
                return take_files(b, x->content, at, n, to, ret_n);
        struct flow_object o = { .content = x->content, .reader = x->reader };
        if (b->at == 0)
                TRY(flow_object_select(&o, at, n));
        return take_read(&o, at, n, to, ret_n);
}
