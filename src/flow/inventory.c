/* flow/inventory.c: see inventory.h. */
#include "flow/inventory.h"

#include <stdio.h>

#include "flow/crypt/plaintext.h"
#include "os/clock.h"
#include "os/date.h"

#define MAGIC UINT64_C(0x31564e495f4c524f) /* "ORL_INV1" */
#define BLOCK ((size_t)64 * 1024)
#define PAGE 1000u
#define INDEX_MAX ((uint64_t)64 << 20)
#define BLOCK_MAX ((uint64_t)64 << 20) /* a page of long names, with much beside each */
#define HERE 1u

/* ---- the form ---- */

struct err *inventory_tail(struct str last, uint64_t size, uint64_t *ret_offset, struct inventory_index *ret)
{
        struct buf_reader r = buf_reader_of(last);
        uint64_t offset = buf_get_u64(&r), names = buf_get_u64(&r), blocks = buf_get_u64(&r), magic = buf_get_u64(&r);
        if (r.bad || magic != MAGIC || offset > size - INVENTORY_TAIL || size - offset > INDEX_MAX || blocks > UINT32_MAX)
                return err_new(ERR_CORRUPT, "this is not an inventory");
        *ret_offset = offset;
        *ret = (struct inventory_index){ .names = names, .blocks = (unsigned)blocks };
        return NULL;
}

static bool next_block(struct buf_reader *r, struct str *first, uint64_t *offset, uint64_t *length)
{
        *first = buf_get_lstr(r);
        *offset = buf_get_varint(r);
        *length = buf_get_varint(r);
        return !r->bad && first->n > 0 && *length <= BLOCK_MAX;
}

bool inventory_find(const struct inventory_index *ix, struct str from, unsigned *ret_block, bool *ret_bad)
{
        struct buf_reader r = buf_reader_of(ix->rows);
        struct str first;
        uint64_t offset, length;
        *ret_bad = false;
        *ret_block = 0;
        for (unsigned i = 0; i < ix->blocks; i++) {
                if (!next_block(&r, &first, &offset, &length)) {
                        *ret_bad = true;
                        return false;
                }
                if (str_cmp(first, from) > 0)
                        break;
                *ret_block = i;
        }
        return ix->blocks > 0;
}

bool inventory_block(const struct inventory_index *ix, unsigned block, uint64_t *ret_offset, uint64_t *ret_length)
{
        struct buf_reader r = buf_reader_of(ix->rows);
        struct str first;
        for (unsigned i = 0; i <= block; i++)
                if (!next_block(&r, &first, ret_offset, ret_length))
                        return false;
        return true;
}

bool inventory_row(struct buf_reader *r, struct str *ret_name, struct obj_meta *ret_meta, bool *ret_here)
{
        if (r->bad || r->p == r->end)
                return false;
        *ret_name = buf_get_lstr(r);
        *ret_meta = (struct obj_meta){ .size = buf_get_varint(r) };
        *ret_here = buf_get_u8(r) & HERE;
        ret_meta->custom = buf_get_lstr(r);
        r->bad |= ret_name->n == 0;
        return !r->bad;
}

/* ---- making one ---- */

struct making {
        const struct inventory_maker *m;
        struct buf block, index;
        uint64_t offset, names;
        unsigned blocks;
        char first[OBJECT_KEY_MAX]; /* of the block */
        size_t first_n;
};

static void add_row(void *arg, const struct flow_list_entry *e)
{
        struct making *k = arg;
        if (k->block.n == 0) {
                k->first_n = MIN(e->name.n, sizeof(k->first));
                memcpy(k->first, e->name.p, k->first_n);
        }
        buf_add_lstr(&k->block, e->name);
        buf_add_varint(&k->block, flow_plain_size(e->meta));
        buf_addc(&k->block, e->target != NULL ? HERE : 0);
        buf_add_lstr(&k->block, k->m->full ? e->meta->custom : STR(""));
        k->names++;
}

static struct err *end_block(struct making *k, struct flow_put *put)
{
        if (k->block.n == 0)
                return NULL;
        TRY(buf_err(&k->block));
        buf_add_lstr(&k->index, (struct str){ k->first, k->first_n });
        buf_add_varint(&k->index, k->offset);
        buf_add_varint(&k->index, k->block.n);
        TRY(flow_put_write(put, k->block.p, k->block.n));
        k->offset += k->block.n;
        k->blocks++;
        buf_clear(&k->block);
        return NULL;
}

static struct err *write_all(struct node *n, const struct bucket *of, struct making *k, struct flow_put *put)
{
        struct flow_list_options o = { .prefix = k->m->prefix, .page_size = PAGE, .full = k->m->full };
        char after[OBJECT_KEY_MAX];
        bool more = true;
        while (more) {
                AUTO_ARENA struct arena a;
                struct str last;
                arena_init(&a, 64 * 1024, 0);
                TRY(flow_list(n, of, &o, add_row, k, &a, &more, &last));
                if (more && last.n <= sizeof(after)) {
                        memcpy(after, last.p, last.n);
                        o.start_after = (struct str){ after, last.n };
                }
                if (!more || k->block.n >= BLOCK)
                        TRY(end_block(k, put));
                if (!k->m->go_on(k->m->arg, k->names, k->offset))
                        return err_static(ERR_CANCELLED);
        }
        uint64_t index_at = k->offset;
        buf_add_u64(&k->index, index_at);
        buf_add_u64(&k->index, k->names);
        buf_add_u64(&k->index, k->blocks);
        buf_add_u64(&k->index, MAGIC);
        TRY(buf_err(&k->index));
        return flow_put_write(put, k->index.p, k->index.n);
}

/* What is told of it without reading it. */
static struct err *describe(const struct making *k, int64_t began, struct flow_put *put)
{
        AUTO_BUF struct buf custom = BUF_INIT;
        char text[32];
        buf_add_lstr(&custom, STR(INVENTORY_NAME));
        buf_add_lstr(&custom, k->m->title);
        buf_add_lstr(&custom, STR(INVENTORY_NAMES));
        buf_add_lstr(&custom, (struct str){ text, (size_t)snprintf(text, sizeof(text), "%llu", (unsigned long long)k->names) });
        buf_add_lstr(&custom, STR(INVENTORY_PREFIX));
        buf_add_lstr(&custom, k->m->prefix);
        buf_add_lstr(&custom, STR(INVENTORY_STARTED));
        buf_add_lstr(&custom, (struct str){ text, (size_t)snprintf(text, sizeof(text), "%lld", (long long)began) });
        TRY(buf_err(&custom));
        return flow_put_set_custom(put, buf_str(&custom));
}

const char *flow_inventory_object(const struct bck *of, char buf[static 208])
{
        char uname[192];
        snprintf(buf, 208, "%sinventory", bck_uname(of, uname));
        return buf;
}

struct err *flow_inventory_make(struct node *n, const struct bucket *of, const struct bucket *in,
                                const struct inventory_maker *m)
{
        char object[208];
        struct making k = { .m = m, .block = BUF_INIT, .index = BUF_INIT };
        struct flow_put_options how = { .size = -1 };
        struct flow_put *put;
        AUTO_ARENA struct arena a;
        struct obj_meta stored;
        bool noop;
        int64_t began = date_now_ns();
        arena_init(&a, 1024, 0);
        TRY(flow_put_begin(n, in, str_of(flow_inventory_object(&of->bck, object)), &how, &put));
        struct err *e = write_all(n, of, &k, put);
        if (e == NULL)
                e = describe(&k, began, put);
        buf_fini(&k.block);
        buf_fini(&k.index);
        if (e == NULL)
                return flow_put_commit(put, &a, &stored, &noop);
        flow_put_abort(put);
        return e;
}

/* ---- lists ---- */

struct reading {
        struct flow_object object;
        struct inventory_index index;
        const struct flow_list_options *o;
        struct str from; /* names from here on */
        bool behind;     /* but not this one itself */
        void (*visit)(void *arg, const struct flow_list_entry *e);
        void *arg;
        size_t count;
        char last[OBJECT_KEY_MAX];
        size_t last_n;
        bool over, full;
};

static struct err *open_index(struct reading *r, struct arena *a)
{
        uint64_t size = r->object.meta.size, offset;
        char tail[INVENTORY_TAIL];
        if (size < sizeof(tail))
                return err_new(ERR_CORRUPT, "this is not an inventory");
        TRY(flow_object_read(&r->object, size - sizeof(tail), tail, sizeof(tail)));
        TRY(inventory_tail((struct str){ tail, sizeof(tail) }, size, &offset, &r->index));
        size_t n = (size_t)(size - sizeof(tail) - offset);
        char *rows = arena_alloc(a, n + 1);
        if (rows == NULL)
                return err_static(ERR_NO_MEMORY);
        if (n > 0)
                TRY(flow_object_read(&r->object, offset, rows, n));
        r->index.rows = (struct str){ rows, n };
        return NULL;
}

/* The part of a name up to the first '/' behind the prefix; 0: it lies on this level. */
static size_t folder(const struct reading *r, struct str name)
{
        ptrdiff_t at = r->o->no_recursion ? str_find(str_skip(name, r->o->prefix.n), '/') : -1;
        return at < 0 || r->o->prefix.n + (size_t)at + 1 == name.n ? 0 : r->o->prefix.n + (size_t)at + 1;
}

static void take(struct reading *r, struct str name, const struct obj_meta *meta, bool here)
{
        struct str last = { r->last, r->last_n };
        size_t dir = folder(r, name);
        struct flow_list_entry e = { .name = { name.p, dir > 0 ? dir : name.n }, .dir = dir > 0,
                                     .meta = dir > 0 ? NULL : meta, .target = here && dir == 0 ? "" : NULL };
        if (dir > 0 && (str_eq(e.name, last) || str_eq(e.name, r->o->start_after)))
                return; /* another one in the same */
        r->visit(r->arg, &e);
        r->last_n = MIN(e.name.n, sizeof(r->last));
        memcpy(r->last, e.name.p, r->last_n);
        r->full = ++r->count == r->o->page_size || (r->o->stop != NULL && r->o->stop(r->arg));
}

static struct err *read_block(struct reading *r, unsigned block, struct buf *b)
{
        uint64_t offset, length;
        struct obj_meta meta;
        struct str name;
        bool here;
        if (!inventory_block(&r->index, block, &offset, &length) || offset + length > r->object.meta.size)
                return err_new(ERR_CORRUPT, "the inventory's index is damaged");
        buf_clear(b);
        if (buf_reserve(b, (size_t)length) == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(flow_object_read(&r->object, offset, b->p, (size_t)length));
        struct buf_reader rows = buf_reader_of((struct str){ b->p, (size_t)length });
        while (!r->full && !r->over && inventory_row(&rows, &name, &meta, &here)) {
                int where = str_cmp(name, r->from);
                if (where < 0 || (where == 0 && r->behind))
                        continue;
                r->over = !str_starts(name, r->o->prefix);
                if (!r->over)
                        take(r, name, &meta, here);
        }
        return rows.bad ? err_new(ERR_CORRUPT, "the inventory is damaged") : NULL;
}

static struct err *read_pages(struct reading *r, struct arena *a)
{
        AUTO_BUF struct buf b = BUF_INIT;
        unsigned block;
        bool bad;
        TRY(open_index(r, a));
        bool some = inventory_find(&r->index, r->from, &block, &bad);
        if (bad)
                return err_new(ERR_CORRUPT, "the inventory's index is damaged");
        for (; some && block < r->index.blocks && !r->full && !r->over; block++)
                TRY(read_block(r, block, &b));
        return NULL;
}

struct err *flow_inventory_list(struct node *n, const struct bucket *in, const struct bck *of,
                                const struct flow_list_options *o,
                                void (*visit)(void *arg, const struct flow_list_entry *e), void *arg, struct arena *a,
                                bool *ret_more, struct str *ret_last)
{
        struct reading r = { .o = o, .visit = visit, .arg = arg };
        char object[208];
        r.behind = str_cmp(o->start_after, o->prefix) >= 0 && o->start_after.n > 0;
        r.from = r.behind ? o->start_after : o->prefix;
        TRY(flow_open(n, in, str_of(flow_inventory_object(of, object)), FLOW_OPEN(.anywhere = true), a, &r.object));
        struct err *e = read_pages(&r, a);
        flow_object_close(&r.object);
        TRY(e);
        *ret_more = r.full;
        *ret_last = str_arena(a, (struct str){ r.last, r.last_n });
        return ret_last->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}
