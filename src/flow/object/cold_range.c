/* flow/object/cold_range.c: see cold_range.h. */
#include "flow/object/cold_range.h"

#include "flow/object/cloud_read.h"
#include "flow/object/pieces.h"
#include "os/clock.h"

#define RUN_MAX 256u /* the most missing pieces that one request fetches */

struct flow_cold_range {
        struct node *node;
        const struct snapshot *snap;
        const struct bucket *bucket; /* belongs to snap */
        struct arena arena;
        struct str name;
        struct obj_meta meta;
        struct cloud_read *in;
        struct str received;      /* data from `in` that has not been consumed */
        uint64_t bid, start, at;  /* start, at and end are offsets of the open request */
        uint64_t end;
        int64_t begun_ns;
        uint64_t wanted_end;      /* 0: no range has been selected */
        struct flow_pieces pieces;
        char *piece;              /* null: nothing is cached */
        uint64_t index;           /* of the piece that `piece` holds */
};

/* The client set no condition, so a changed object must not reach it as 412. */
static struct err *changed(struct err *e)
{
        return err_code(e) == ERR_PRECONDITION ? err_recode(e, ERR_UNAVAILABLE, "cannot read the range from the cloud") : e;
}

static void end_request(struct flow_cold_range *r)
{
        if (r->in != NULL)
                stat_remote(&r->node->stats, r->bid, STAT_REMOTE_GET_N, r->at - r->start, clock_mono_ns() - r->begun_ns);
        cloud_read_close(r->in);
        r->in = NULL;
}

static struct err *request(struct flow_cold_range *r, uint64_t offset, uint64_t end)
{
        struct backend_object of = { .size = r->meta.size, .etag = store_custom_get(r->meta.custom, STR("ETag")), .custom = r->meta.custom };
        end_request(r);
        r->start = r->at = offset;
        r->end = end;
        r->received = STR("");
        r->begun_ns = clock_mono_ns();
        return changed(cloud_read_open_range(r->node, r->bucket, r->name, &of, offset, end - offset, &r->in));
}

/* Whether the open request delivers this byte next. */
static bool is_next(const struct flow_cold_range *r, uint64_t offset)
{
        return r->in != NULL && offset == r->at && offset < r->end;
}

static struct err *receive(struct flow_cold_range *r, void *p, size_t n, size_t *ret_n)
{
        if (r->received.n == 0)
                TRY(changed(cloud_read_next(r->in, &r->received)));
        ASSERT(r->received.n > 0);
        *ret_n = MIN(n, r->received.n);
        memcpy(p, r->received.p, *ret_n);
        r->received = str_skip(r->received, *ret_n);
        r->at += *ret_n;
        return NULL;
}

/* ---- pieces ---- */

static size_t piece_size(const struct flow_cold_range *r, uint64_t index)
{
        return (size_t)MIN((uint64_t)FLOW_PIECE_SIZE, r->meta.size - index * FLOW_PIECE_SIZE);
}

/* Fills the buffer from the cache or the cloud. A request to the cloud also covers the range's next missing pieces. */
static struct err *load_piece(struct flow_cold_range *r, uint64_t index)
{
        uint64_t offset = index * FLOW_PIECE_SIZE, next = index + 1;
        size_t size = piece_size(r, index), n;
        r->index = index;
        if (!is_next(r, offset)) {
                if (flow__piece_read(&r->pieces, index, r->piece, size))
                        return NULL;
                while (next < index + RUN_MAX && next * FLOW_PIECE_SIZE < r->wanted_end && !flow__piece_is_here(&r->pieces, next))
                        next++;
                TRY(request(r, offset, MIN(next * FLOW_PIECE_SIZE, r->meta.size)));
        }
        for (size_t have = 0; have < size; have += n)
                TRY(receive(r, r->piece + have, size - have, &n));
        flow__piece_keep(&r->pieces, index, (struct str){ r->piece, size });
        return NULL;
}

/* ---- reading ---- */

static struct err *select_range(struct flow_object *o, uint64_t offset, uint64_t length)
{
        struct flow_cold_range *r = o->reader.arg;
        ASSERT(r->wanted_end == 0 && length > 0);
        r->wanted_end = offset + length;
        if (!flow_keeps_pieces(r->bucket))
                return request(r, offset, r->wanted_end);
        flow__pieces_init(&r->pieces, r->node, r->bucket, r->name, &r->meta);
        r->piece = malloc(FLOW_PIECE_SIZE);
        return r->piece != NULL ? load_piece(r, offset / FLOW_PIECE_SIZE) : err_static(ERR_NO_MEMORY);
}

static struct err *read_range(void *reader, uint64_t offset, void *p, size_t n, size_t *ret_n)
{
        struct flow_cold_range *r = reader;
        if (offset >= r->wanted_end || (r->piece == NULL && !is_next(r, offset)))
                return err_new(ERR_UNSUPPORTED, "a range of an uncached object can only be read in order");
        if (r->piece == NULL)
                return receive(r, p, n, ret_n);
        if (offset / FLOW_PIECE_SIZE != r->index)
                TRY(load_piece(r, offset / FLOW_PIECE_SIZE));
        size_t skip = (size_t)(offset % FLOW_PIECE_SIZE);
        *ret_n = MIN(n, piece_size(r, r->index) - skip);
        memcpy(p, r->piece + skip, *ret_n);
        return NULL;
}

static void close_range(void *reader)
{
        struct flow_cold_range *r = reader;
        end_request(r);
        free(r->piece);
        cluster_unpin(r->snap);
        arena_fini(&r->arena);
        free(r);
}

struct err *flow__cold_range_open(struct node *n, const struct bucket *b, struct str name, const struct obj_meta *m, struct flow_object *ret)
{
        static const struct flow_reader_ops ops = { .next = read_range, .select = select_range, .close = close_range };
        struct flow_cold_range *r = calloc(1, sizeof(*r));
        if (r == NULL)
                return err_static(ERR_NO_MEMORY);
        arena_init(&r->arena, 2048, 0);
        r->node = n;
        r->snap = cluster_pin(n->cluster);
        r->bucket = snapshot_bucket_by_id(r->snap, b->bid);
        r->name = str_arena(&r->arena, name);
        r->meta = *m;
        r->meta.custom = str_arena(&r->arena, m->custom);
        r->meta.cksum = str_arena(&r->arena, m->cksum.n > 0 ? m->cksum : STR(""));
        r->bid = b->bid;
        bool gone = r->bucket == NULL;
        if (gone || r->name.p == NULL || r->meta.custom.p == NULL || r->meta.cksum.p == NULL) {
                close_range(r);
                return gone ? err_new(ERR_BUCKET_NOT_FOUND, "bucket \"%s\" does not exist", b->bck.name) : err_static(ERR_NO_MEMORY);
        }
        *ret = (struct flow_object){ .reader = { &ops, r }, .meta = r->meta };
        return NULL;
}
