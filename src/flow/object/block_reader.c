/* flow/object/block_reader.c: see block_reader.h.
 *
 * Blocks are cached as they are stored, so encrypted data stays encrypted. Their holder has verified them.
 * A block's key has the version's timestamp, which changes whenever the stored bytes do. One reader at a
 * time fetches the missing blocks of a unit, and the others then find them in the cache. A reader holds
 * no block between two reads, so slow clients cannot exceed the cache's limit.
 *
 * A node without a store has its own cache (host/cache.h), and uses only the fetches from here. */
#include "flow/object/block_reader.h"

#include "flow/host/cache.h"
#include "flow/object/peer_reader.h"
#include "flow/own/ask.h"
#include "flow/own/begin.h"
#include "flow/own/claim.h"
#include "flow/own/pins.h"
#include "flow/replica/alone.h"
#include "flow/replica/calls.h"
#include "flow/replica/choice.h"
#include "os/clock.h"
#include "store/blocks.h"

#define BLOCK (UINT64_C(64) << 10)
#define UNIT (16 * BLOCK)
#define SHARE_WAIT_NS (5 * NS_PER_SEC) /* for another reader's fetch */
#define KEY_HEAD 21u                   /* a zero byte, the offset and the timestamp */
#define KEY_MAX (KEY_HEAD + OBJECT_KEY_MAX)

struct block_reader {
        struct node *node;
        struct obj_key key;
        /* Its metadata has no strings. A copy has a reader only after all of its holders have failed. */
        struct flow_object source;
        struct rpc_peer owner; /* at the open; it retains a copy after an overwrite */
        struct flow_pin pin;
        uint64_t until;          /* the end of the selected range */
        struct host_reader host; /* its `node` is null in a target */
};

/* The blocks from `from` to `to`. The caller wants n bytes at `offset`, which are in the first one. */
struct fetch {
        uint64_t from, to, offset;
        char *p;
        size_t n;
};

static struct obj_key key_at(const struct block_reader *r, uint64_t offset,
                             char memory[static KEY_MAX])
{
        memory[0] = '\0';
        memcpy(memory + 1, &offset, 8);
        memcpy(memory + 9, &r->source.meta.stamp.hlc, 8);
        memcpy(memory + 17, &r->source.meta.stamp.node, 4);
        memcpy(memory + KEY_HEAD, r->key.name.p, r->key.name.n);
        return (struct obj_key){ r->key.bid, { memory, KEY_HEAD + r->key.name.n } };
}

static bool read_cached(const struct block_reader *r, uint64_t offset, char *p, size_t n)
{
        char memory[KEY_MAX];
        struct obj_key key = key_at(r, offset - offset % BLOCK, memory);
        return store_block_read(r->node->store, &key, offset % BLOCK, p, n);
}

static struct err *fill(const struct block_reader *r, const struct fetch *f,
                        struct flow_reader from)
{
        if (r->host.node != NULL)
                return flow_reader_read(from, f->offset, f->p, f->n);
        for (uint64_t at = f->from; at < f->to; at += BLOCK) {
                char memory[KEY_MAX];
                size_t size = (size_t)MIN(BLOCK, f->to - at);
                char *block = malloc(size);
                if (block == NULL)
                        return err_static(ERR_NO_MEMORY);
                struct err *e = flow_reader_read(from, at, block, size);
                if (e != NULL) {
                        free(block);
                        return e;
                }
                if (at == f->from)
                        memcpy(f->p, block + (f->offset - at), f->n);
                struct obj_key key = key_at(r, at, memory);
                store_block_take(r->node->store, &key, block, size);
        }
        return NULL;
}

/* ---- copies ---- */

static struct err *receive(void *reply, uint64_t offset, void *p, size_t n, size_t *ret_n)
{
        (void)offset;
        TRY(http_reply_read(reply, p, n, ret_n));
        return *ret_n > 0 ? NULL : err_new(ERR_CLOSED, "the object data is cut off");
}

static bool fill_from(const struct block_reader *r, const struct fetch *f, struct http_reply *reply)
{
        static const struct flow_reader_ops ops = { .next = receive };
        AUTO_ERR struct err *e = fill(r, f, (struct flow_reader){ &ops, reply });
        return e == NULL;
}

static bool fetch_at_owner(const struct block_reader *r, const struct fetch *f)
{
        AUTO_REPLY struct http_reply *reply = NULL;
        if (flow__peer_is_down(r->node, &r->owner))
                return false;
        AUTO_ERR struct err *e =
                flow__peer_open_range(r->node, &r->owner, &r->key, r->source.meta.stamp, f->from,
                                      f->to - f->from, NULL, &reply);
        return e == NULL && fill_from(r, f, reply);
}

/* Among equally busy holders the unit decides, so that one holder reads it from its disk for all nodes. */
static bool fetch_at_holders(const struct block_reader *r, const struct fetch *f,
                             const struct snapshot *s, const struct bucket *b)
{
        struct flow_choice c;
        bool done = false;
        flow__choice_of_block(r->node, s, b, snapshot_digest(b, r->key.name), f->from / UNIT, &c);
        for (const struct cluster_member *m; !done && (m = flow_choice_next(&c)) != NULL;) {
                AUTO_REPLY struct http_reply *reply = NULL;
                struct rpc_peer peer = cluster_peer_of(m);
                bool answered = false;
                struct rpc_request watch = { .ret_answered = &answered };
                flow_choice_watch(&c, &watch);
                AUTO_ERR struct err *e =
                        flow__peer_open_range(r->node, &peer, &r->key, r->source.meta.stamp,
                                              f->from, f->to - f->from, &watch, &reply);
                flow_choice_done(&c, e == NULL || answered);
                struct flow_peer *busy = flow_transfer_begin(r->node, m);
                done = e == NULL && fill_from(r, f, reply);
                flow_transfer_end(busy);
        }
        return done;
}

/* ---- the reader ---- */

static struct err *fetch(struct block_reader *r, struct fetch f)
{
        if (r->source.reader.ops == NULL) {
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(r->node->cluster);
                const struct bucket *b = snapshot_bucket_by_id(s, r->key.bid);
                if ((b != NULL && fetch_at_holders(r, &f, s, b)) || fetch_at_owner(r, &f))
                        return NULL;
                if (b == NULL)
                        return err_new(ERR_BUCKET_NOT_FOUND, "the bucket was removed");
                TRY(flow__read_from(r->node, NULL, b, r->key.name, &r->source));
        }
        TRY(flow_object_select(&r->source, f.from, f.to - f.from));
        return fill(r, &f, r->source.reader);
}

static struct err *fetch_missing(struct block_reader *r, struct fetch f)
{
        uint64_t end = MIN(r->until, f.offset - f.offset % UNIT + UNIT);
        f.from = f.offset - f.offset % BLOCK;
        f.to = f.from + BLOCK;
        while (f.to < end && !read_cached(r, f.to, NULL, 0))
                f.to += BLOCK;
        f.to = MIN(f.to, r->source.meta.size);
        return fetch(r, f);
}

static struct err *fetch_for_host(void *reader, uint64_t offset, char *p, size_t n)
{
        return fetch(reader,
                     (struct fetch){
                             .from = offset, .to = offset + n, .offset = offset, .p = p, .n = n });
}

/* Reads within one block. */
static struct err *read_block(struct block_reader *r, uint64_t offset, char *p, size_t n)
{
        char memory[KEY_MAX];
        struct flow_claim claim;
        if (read_cached(r, offset, p, n))
                return NULL;
        struct obj_key unit = key_at(r, offset - offset % UNIT, memory);
        AUTO_ERR struct err *late =
                flow__claim(r->node, unit.bid, unit.name, clock_mono_ns() + SHARE_WAIT_NS, &claim);
        struct err *e =
                read_cached(r, offset, p, n)
                        ? NULL
                        : fetch_missing(r, (struct fetch){ .offset = offset, .p = p, .n = n });
        if (late == NULL)
                flow__unclaim(r->node, &claim);
        return e;
}

static struct err *read_blocks(void *reader, uint64_t offset, void *p, size_t n)
{
        struct block_reader *r = reader;
        ASSERT(offset <= r->source.meta.size && n <= r->source.meta.size - offset);
        r->until = MAX(r->until, offset + n);
        if (r->host.node != NULL)
                return flow__host_read(&r->host, offset, p, n, r->until);
        for (size_t done = 0, step; done < n; done += step) {
                step = MIN(n - done, (size_t)(BLOCK - (offset + done) % BLOCK));
                TRY(read_block(r, offset + done, (char *)p + done, step));
        }
        return NULL;
}

/* Fetches the beginning now, while a failed request can still go to the owner. */
static struct err *select_blocks(struct flow_object *o, uint64_t offset, uint64_t length)
{
        struct block_reader *r = o->reader.arg;
        char first;
        r->until = offset + length;
        return read_blocks(r, offset, r->host.node != NULL ? NULL : &first, 1);
}

static void close_blocks(void *reader)
{
        struct block_reader *r = reader;
        flow__host_reader_fini(&r->host);
        flow_object_close(&r->source);
        flow__unpin(r->node, &r->pin);
        free(r);
}

/* Whichever holder has named the version retains it. */
static void pin_copy(struct block_reader *r, const struct snapshot *s, const struct bucket *b,
                     const struct cluster_member *owner)
{
        const struct cluster_member *holders[BUCKET_COPIES_MAX] = { owner };
        unsigned count =
                flow_holders_answer(s, b)
                        ? flow__other_holders(s, b, snapshot_digest(b, r->key.name), holders)
                        : 1;
        for (unsigned i = 0; i < count; i++)
                flow__pin(r->node, &r->pin, flow__pin_id(r->source.meta.stamp), holders[i]);
}

struct err *flow__read_cached(struct node *n, const struct bucket *b, struct str name,
                              struct flow_object *o)
{
        static const struct flow_reader_ops ops = { .read = read_blocks,
                                                    .select = select_blocks,
                                                    .close = close_blocks };
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct cluster_member *owner;
        ASSERT(o->content == NULL && name.n <= OBJECT_KEY_MAX);
        if (o->reader.ops == &ops)
                return NULL;
        if (n->store == NULL && n->host == NULL)
                return err_new(ERR_UNSUPPORTED, "this node has no cache");
        TRY(flow__owner_of(s, b, name, &owner));
        struct block_reader *r = malloc(sizeof(*r) + name.n);
        if (r == NULL)
                return err_static(ERR_NO_MEMORY);
        name.p = memcpy(r + 1, name.p, name.n);
        *r = (struct block_reader){
                .node = n, .key = { b->bid, name }, .source = *o, .owner = cluster_peer_of(owner)
        };
        r->source.meta.custom = r->source.meta.cksum = STR_NONE;
        if (n->store == NULL)
                r->host = (struct host_reader){ .node = n,
                                                .first = flow__host_key(s->uuid, &r->key, &o->meta),
                                                .size = o->meta.size,
                                                .fetch = fetch_for_host,
                                                .arg = r };
        if (o->meta.layout == 0)
                pin_copy(r, s, b, owner);
        o->reader = (struct flow_reader){ &ops, r };
        return NULL;
}
