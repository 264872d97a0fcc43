/* flow/batch/member.c: items that are members of archives which lie here.
 *
 * A member that lies in its shard as it is (TAR, stored in ZIP) is a range of that object. Others are unpacked when they are due.
 * The shard that was used last stays open: members of one shard that follow each other, as training asks for them, cost one
 * look-up each. A shard that is too large for an index is read once, for all the members that the batch names. */
#include "flow/batch/batch_priv.h"
#include "flow/shard/select.h"

#define SELECTED_MAX (4 * (size_t)ARCHIVE_INDEX_MAX) /* bytes of all selections of a batch */

/* The index of the batch's members in one version of such a shard. */
struct batch_selection {
        struct batch_selection *next;
        const struct flow_batch_item *item;
        struct stamp stamp;
        struct archive_index *index;
        struct err *failed; /* in place of the index */
};

static void leave_shard(struct flow_batch *b)
{
        archive_reader_free(b->shard.reader);
        if (!b->shard.kept)
                flow_shard_close(b->shard.open);
        memset(&b->shard, 0, sizeof(b->shard));
}

void flow__batch_shard_end(struct flow_batch *b)
{
        leave_shard(b);
        while (b->nkept > 0)
                flow_shard_close(b->kept[--b->nkept].open);
        while (b->selections) {
                AUTO_FREE struct batch_selection *x = b->selections;
                b->selections = x->next;
                archive_index_unref(x->index);
                err_free(x->failed);
        }
}

static bool same_shard(const struct flow_batch_item *a, const struct flow_batch_item *b)
{
        return a->bucket == b->bucket && str_eq(a->name, b->name);
}

static struct err *scan(const struct flow_batch *b, const struct flow_batch_item *it, struct flow_shard *s)
{
        AUTO_FREE struct str *names = malloc(b->count * sizeof(*names));
        size_t n = 0;
        if (!names)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < b->count; i++)
                if (b->items[i].member.n > 0 && same_shard(&b->items[i], it))
                        names[n++] = b->items[i].member;
        return flow_shard_select(s, names, n);
}

/* Gives an index to a shard that has none. */
static struct err *select_members(struct flow_batch *b, const struct flow_batch_item *it, struct flow_shard *s)
{
        struct batch_selection *x = b->selections;
        size_t bytes = 0;
        for (; x && !(same_shard(x->item, it) && stamp_cmp(x->stamp, s->object.meta.stamp) == 0); x = x->next)
                bytes += x->index ? archive_index_bytes(x->index).n : 0;
        if (!x && bytes > SELECTED_MAX)
                return err_new(ERR_TOO_LARGE, "the batch names too many shards that are too large for an index; split the batch or the shards");
        if (!x) {
                struct err *e = scan(b, it, s);
                if (e && (s->unreadable || e->code == ERR_NO_MEMORY)) /* another attempt may succeed */
                        return e;
                x = malloc(sizeof(*x));
                if (!x)
                        return e ? e : err_static(ERR_NO_MEMORY);
                *x = (struct batch_selection){ b->selections, it, s->object.meta.stamp, s->index, e };
                b->selections = x;
        }
        char why[256];
        if (x->failed)
                return err_new(x->failed->code, STR_FMT ": %s", STR_ARG(it->name), err_text(x->failed, why, sizeof(why)));
        s->index = archive_index_ref(x->index);
        return NULL;
}

static struct err *open_shard(struct flow_batch *b, const struct flow_batch_item *it, const struct batch_entry *x)
{
        if (b->shard.open && same_shard(b->shard.item, it))
                return NULL;
        leave_shard(b);
        b->shard.item = it;
        for (unsigned i = 0; i < b->nkept && !b->shard.open; i++)
                if (same_shard(b->kept[i].item, it))
                        b->shard.open = b->kept[i].open;
        b->shard.kept = b->shard.open != NULL;
        if (b->shard.kept)
                return NULL;
        TRY(flow_shard_open_as(b->node, it->bucket, it->name, STR_NONE, flow__batch_how(x), &b->scratch, &b->shard.open));
        struct err *e = b->shard.open->index ? NULL : select_members(b, it, b->shard.open);
        if (e)
                leave_shard(b);
        return e;
}

static struct err *explain(const struct flow_batch_item *it, struct err *e)
{
        char text[192];
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return err_new(ERR_NOT_FOUND, "\"" STR_FMT "\" not found in archive %s/" STR_FMT, STR_ARG(it->member), bck_text(&it->bucket->bck, text), STR_ARG(it->name));
}

struct err *flow__batch_member(struct flow_batch *b, const struct flow_batch_item *it, struct batch_entry *x, struct flow_object *ret, uint64_t *ret_at, uint64_t *ret_size)
{
        struct archive_member m;
        TRY(open_shard(b, it, x));
        TRY(explain(it, flow_shard_find(b->shard.open, it->member, &m)));
        const struct flow_object *o = &b->shard.open->object;
        if (m.plain && (m.offset > o->meta.size || m.size > o->meta.size - m.offset))
                return err_new(ERR_INTERNAL, "index of another archive");
        bool as_it_is = m.plain && o->content;
        x->gathered = m.plain && !as_it_is && (o->meta.layout != 0 || flow_object_stored(o)->content);
        x->member_at = m.offset;
        x->summed = as_it_is && flow_shard_checksum(b->shard.open, it->member, &x->crc32c);
        if (!as_it_is && !b->shard.kept && b->nkept < ARRAY_LEN(b->kept)) {
                b->kept[b->nkept++] = (struct batch_shard){ b->shard.open, it };
                b->shard.kept = true;
        }
        *ret = (struct flow_object){ .content = as_it_is ? content_ref(o->content) : NULL, .meta = o->meta };
        *ret_at = as_it_is ? m.offset : 0;
        *ret_size = m.size;
        return NULL;
}

static struct err *pass_over(struct archive_reader *r, uint64_t n)
{
        char piece[8192];
        while (n > 0) {
                size_t got;
                TRY(archive_reader_read(r, piece, (size_t)MIN(n, (uint64_t)sizeof(piece)), &got));
                if (got == 0)
                        return err_static(ERR_CORRUPT);
                n -= got;
        }
        return NULL;
}

/* Stands at the first byte that was not taken yet. */
static struct err *begin(struct flow_batch *b)
{
        const struct batch_entry *x = &b->entries[b->cur];
        const struct flow_batch_item *it = &b->items[b->cur];
        struct archive_member m;
        TRY(open_shard(b, it, x));
        if (stamp_cmp(b->shard.open->object.meta.stamp, x->stamp) != 0)
                return err_new(ERR_CONFLICT, STR_FMT " was replaced while the batch was read", STR_ARG(it->name));
        TRY(explain(it, flow_shard_member(b->shard.open, it->member, &m, &b->shard.reader)));
        b->shard.reading = b->cur + 1;
        return b->shard.reader ? pass_over(b->shard.reader, x->offset + b->at) : NULL;
}

/* Reads an uncompressed member from a shard that is encrypted or is still being fetched. */
static struct err *read_relayed(struct flow_batch *b, char *p, size_t n)
{
        struct archive_member m;
        TRY(flow_shard_find(b->shard.open, b->items[b->cur].member, &m));
        return b->shard.open->source.read(b->shard.open->source.arg, m.offset + b->entries[b->cur].offset + b->at, p, n);
}

struct err *flow__batch_unpack(struct flow_batch *b, struct flow_parts *to, uint64_t *ret_n)
{
        const struct batch_entry *x = &b->entries[b->cur];
        size_t n = (size_t)MIN(x->size - b->at, (uint64_t)(FLOW_PARTS_ROOM - to->used));
        char *p = flow_parts_reserve(to, n);
        if (!p)
                return err_static(ERR_NO_MEMORY);
        if (b->shard.reading != b->cur + 1)
                TRY(begin(b));
        if (b->shard.reader)
                TRY(archive_reader_read(b->shard.reader, p, n, &n));
        else
                TRY(read_relayed(b, p, n));
        if (n == 0)
                return err_new(ERR_CORRUPT, "a member is shorter than its header says");
        flow_parts_commit(to, n);
        to->read += n;
        *ret_n = n;
        return NULL;
}
