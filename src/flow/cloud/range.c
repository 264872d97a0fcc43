/* flow/cloud/range.c: see range.h. */
#include "flow/cloud/range.h"

#include "backend/hub.h"
#include "flow/cloud/cache.h"
#include "flow/cloud/read.h"
#include "flow/cloud/pieces.h"
#include "meta/hub.h"
#include "os/clock.h"

#define RUN_MAX 256u /* the most missing pieces that one request fetches */
#define WINDOW                                                                                     \
        ((uint64_t)1                                                                               \
         << 20) /* the least that is requested without a selection, and the most that is skipped */
#define WINDOW_GROWTH 4u

struct flow_cold_range {
        struct node *node;
        const struct snapshot *snap;
        const struct bucket *bucket; /* belongs to snap */
        struct arena arena;
        struct str name;
        struct obj_meta meta;
        struct cloud_read *in;
        struct str received;     /* data from `in` that has not been consumed */
        uint64_t bid, start, at; /* start, at and end are offsets of the open request */
        uint64_t end;
        int64_t begun_ns;
        uint64_t wanted_end; /* 0: no range has been selected */
        struct cksum_ctx *
                sum; /* with checksum.validate_cold_get, or of a hub's file: of all bytes before `at` */
        bool is_input; /* a read of the first byte requests the whole object */
        bool keeps;    /* pieces that are fetched are cached */
        struct flow_pieces pieces;
        char *piece;    /* null: nothing is cached */
        uint64_t index; /* of the piece that `piece` holds */
};

/* The client set no condition, so a changed object must not reach it as 412. */
static struct err *changed(struct err *e)
{
        return err_code(e) == ERR_PRECONDITION
                       ? err_recode(e, ERR_UNAVAILABLE, "cannot read the range from the cloud")
                       : e;
}

static void end_request(struct flow_cold_range *r)
{
        if (r->in != NULL)
                stat_remote(&r->node->stats, r->bid, STAT_REMOTE_GET_N, r->at - r->start,
                            clock_mono_ns() - r->begun_ns);
        cloud_read_close(r->in);
        r->in = NULL;
}

/* Only a read from the start can be compared with the cloud's checksum. */
static struct err *restart_checksum(struct flow_cold_range *r, bool whole)
{
        if (!whole)
                return err_new(ERR_NO_SPACE,
                               "the cache has no room for the object, and "
                               "checksum.validate_cold_get cannot verify a part of it");
        r->sum = bck_is_hub(&r->bucket->bck) ? backend_hub_hash_new(r->name, r->meta.size)
                                             : cksum_new(r->meta.cksum_type);
        return r->sum != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

/* A hub's file is compared with its hash whenever all of it is read. */
static bool validates(const struct flow_cold_range *r, bool whole)
{
        return (whole && bck_is_hub(&r->bucket->bck)) ||
               (r->bucket->props.checksum.validate_cold_get && r->meta.cksum.n > 0);
}

/* As when an object is cached, a checksum of the bucket's own type is always compared. */
static bool has_own_checksum(const struct flow_cold_range *r)
{
        return r->meta.cksum.n > 0 && r->meta.cksum_type != CKSUM_NONE &&
               r->meta.cksum_type == r->bucket->props.checksum.type;
}

/* A large object then comes in parallel ranges. */
static struct err *request_whole(struct flow_cold_range *r, struct str etag)
{
        TRY(cloud_read_open(r->node, r->bucket, r->name, NULL, &r->in));
        const struct backend_object *o = cloud_read_object(r->in);
        if (o->size == r->meta.size && str_eq(store_custom_get(o->custom, STR("ETag")), etag))
                return NULL;
        end_request(r);
        return err_new(ERR_UNAVAILABLE,
                       "the object changed in the cloud while it was being opened");
}

static struct err *request(struct flow_cold_range *r, uint64_t offset, uint64_t end)
{
        struct backend_object of = { .size = r->meta.size,
                                     .etag = store_custom_get(r->meta.custom, STR("ETag")),
                                     .custom = r->meta.custom };
        end_request(r);
        r->start = r->at = offset;
        r->end = end;
        r->received = STR("");
        r->begun_ns = clock_mono_ns();
        bool whole = offset == 0 && end == r->meta.size;
        cksum_free(r->sum);
        r->sum = NULL;
        if (validates(r, whole) || (whole && has_own_checksum(r)))
                TRY(restart_checksum(r, whole));
        if (whole && r->piece == NULL)
                return request_whole(r, of.etag);
        return changed(cloud_read_open_range(r->node, r->bucket, r->name, &of, offset, end - offset,
                                             &r->in));
}

/* Whether the open request delivers this byte next. */
static bool is_next(const struct flow_cold_range *r, uint64_t offset)
{
        return r->in != NULL && offset == r->at && offset < r->end;
}

/* p null: the bytes are skipped. */
static struct err *receive(struct flow_cold_range *r, void *p, size_t n, size_t *ret_n)
{
        char hex[CKSUM_HEX_MAX];
        if (r->received.n == 0)
                TRY(changed(cloud_read_next(r->in, &r->received)));
        ASSERT(r->received.n > 0);
        *ret_n = MIN(n, r->received.n);
        if (p != NULL)
                memcpy(p, r->received.p, *ret_n);
        if (r->sum != NULL)
                cksum_update(r->sum, r->received.p, *ret_n);
        r->received = str_skip(r->received, *ret_n);
        r->at += *ret_n;
        if (r->sum == NULL || r->at < r->meta.size)
                return NULL;
        if (bck_is_hub(&r->bucket->bck))
                return backend_hub_verify(r->node->backends, r->bucket, r->name, r->sum);
        cksum_final(r->sum, hex);
        return str_eq_nocase(str_of(hex), r->meta.cksum)
                       ? NULL
                       : err_new(ERR_BAD_CHECKSUM, "the data does not match the cloud's checksum");
}

/* Makes this byte the next one. Requests grow while the reader moves forward. */
static struct err *seek(struct flow_cold_range *r, uint64_t offset)
{
        bool ahead = r->in != NULL && offset >= r->at && offset - r->at <= WINDOW;
        if (!ahead || offset >= r->end) {
                uint64_t length = MAX(WINDOW, ahead ? (r->end - r->start) * WINDOW_GROWTH : 0);
                bool to_end = validates(r, offset == 0) || (offset == 0 && r->is_input);
                return request(r, offset,
                               to_end ? r->meta.size : MIN(offset + length, r->meta.size));
        }
        for (size_t n; r->at < offset;)
                TRY(receive(r, NULL, (size_t)(offset - r->at), &n));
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
                while (next < index + RUN_MAX && next * FLOW_PIECE_SIZE < r->wanted_end &&
                       !flow__piece_is_here(&r->pieces, next))
                        next++;
                TRY(request(r, offset, MIN(next * FLOW_PIECE_SIZE, r->meta.size)));
        }
        for (size_t have = 0; have < size; have += n)
                TRY(receive(r, r->piece + have, size - have, &n));
        if (r->keeps)
                flow__piece_keep(&r->pieces, index, (struct str){ r->piece, size });
        return NULL;
}

/* ---- reading ---- */

static struct err *select_range(struct flow_object *o, uint64_t offset, uint64_t length)
{
        struct flow_cold_range *r = o->reader.arg;
        if (length == 0 || (is_next(r, offset) && offset + length <= r->end))
                return NULL;
        r->wanted_end = offset + length;
        if (r->is_input || !flow_keeps_pieces(r->bucket))
                return request(r, offset, r->wanted_end);
        if (r->piece != NULL)
                return NULL;
        AUTO_ERR struct err *full = flow__cache_reserve(r->node, r->bucket, STR_NONE, length);
        r->keeps = full == NULL;
        if (r->keeps)
                flow__cache_release(r->node, r->bucket, length);
        flow__pieces_init(&r->pieces, r->node, r->bucket, r->name, &r->meta);
        r->piece = malloc(FLOW_PIECE_SIZE);
        return r->piece != NULL ? load_piece(r, offset / FLOW_PIECE_SIZE)
                                : err_static(ERR_NO_MEMORY);
}

static struct err *read_range(void *reader, uint64_t offset, void *p, size_t n, size_t *ret_n)
{
        struct flow_cold_range *r = reader;
        if (offset >= r->meta.size)
                return err_new(ERR_RANGE, "a read begins behind the end of the object");
        if (r->piece == NULL) {
                TRY(seek(r, offset));
                return receive(r, p, n, ret_n);
        }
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
        cksum_free(r->sum);
        free(r->piece);
        cluster_unpin(r->snap);
        arena_fini(&r->arena);
        free(r);
}

/* Shard indexes, batches and cached transformations identify an object's data by its stamp. */
static struct stamp stamp_of(uint64_t bid, struct str name, const struct obj_meta *m)
{
        struct str etag = store_custom_get(m->custom, STR("ETag"));
        uint64_t key = hash_xxh64(name.p, name.n, bid),
                 version = hash_mix(key ^ m->size) ^ (uint64_t)m->mtime_ns;
        return (struct stamp){ hash_xxh64(etag.p, etag.n, version) | FLOW_COLD_STAMP,
                               (uint32_t)key };
}

struct err *flow__cold_range_open(struct node *n, const struct bucket *b, struct str name,
                                  const struct obj_meta *m, struct flow_object *ret)
{
        static const struct flow_reader_ops ops = { .next = read_range,
                                                    .select = select_range,
                                                    .close = close_range };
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
        r->meta.stamp = stamp_of(b->bid, name, m);
        r->bid = b->bid;
        bool gone = r->bucket == NULL;
        if (gone || r->name.p == NULL || r->meta.custom.p == NULL || r->meta.cksum.p == NULL) {
                close_range(r);
                return gone ? err_new(ERR_BUCKET_NOT_FOUND, "bucket \"%s\" does not exist",
                                      b->bck.name)
                            : err_static(ERR_NO_MEMORY);
        }
        *ret = (struct flow_object){ .reader = { &ops, r }, .meta = r->meta };
        return NULL;
}

/* Takes the metadata from the response to a request for the whole object. */
static struct err *request_unknown(struct flow_cold_range *r)
{
        r->begun_ns = clock_mono_ns();
        TRY(cloud_read_open(r->node, r->bucket, r->name, NULL, &r->in));
        const struct backend_object *o = cloud_read_object(r->in);
        r->end = o->size;
        r->meta = (struct obj_meta){ .size = o->size,
                                     .mtime_ns = o->mtime_ns,
                                     .custom = str_arena(&r->arena, o->custom),
                                     .cksum = str_arena(&r->arena, o->cksum),
                                     .cksum_type = o->cksum.n > 0 ? o->cksum_type : CKSUM_NONE };
        if (r->meta.custom.n != o->custom.n || r->meta.cksum.n != o->cksum.n)
                return err_static(ERR_NO_MEMORY);
        return validates(r, true) || has_own_checksum(r) ? restart_checksum(r, true) : NULL;
}

struct err *flow__cold_input_open(struct node *n, const struct bucket *b, struct str name,
                                  bool at_once, struct flow_object *ret)
{
        struct flow_object o;
        TRY(flow__cold_range_open(n, b, name, &(struct obj_meta){ .custom = STR("") }, &o));
        struct flow_cold_range *r = o.reader.arg;
        r->is_input = true;
        struct err *e =
                at_once ? request_unknown(r) : flow_cloud_head(n, b, name, &r->arena, &r->meta);
        if (e != NULL) {
                close_range(r);
                return e;
        }
        r->meta.stamp = stamp_of(b->bid, name, &r->meta);
        *ret = (struct flow_object){ .reader = o.reader, .meta = r->meta };
        return NULL;
}
