/* flow/read/forwarded.c: see forwarded.h. */
#include "flow/read/forwarded.h"

#include "flow/cloud/arrival.h"
#include "flow/cloud/cache.h"
#include "flow/cloud/range.h"
#include "flow/object/decrypt.h"
#include "flow/own/pins.h"
#include "flow/read/cached.h"
#include "flow/read/reader.h"
#include "flow/read/version.h"
#include "meta/evictable.h"

#define WISH_HEADER "Orlop-Reader"
#define VERSION_HEADER "Orlop-Version"
#define OMITTED_HEADER "Orlop-Omitted"
#define RECORD_MAX ((size_t)16 << 10) /* all headers together may have 64 KiB */

/* ---- at the holder ---- */

enum forwarded_wish flow_forwarded_wish(const struct http_req *rq)
{
        struct str wish = http_req_header(rq, STR(WISH_HEADER));
        if (str_eq(wish, STR("cache")))
                return FORWARDED_NO_DATA;
        return str_eq(wish, STR("frames")) ? FORWARDED_FRAMES : FORWARDED_PLAIN;
}

static bool add_version(struct http_req *rq, struct http_resp *rs, const struct parcel *p,
                        uint64_t offset)
{
        AUTO_BUF struct buf frame = BUF_INIT;
        parcel_encode(p, &frame);
        if (frame.bad || frame.n > RECORD_MAX)
                return false;
        struct str text = str_base64(rq->arena, frame.p + 4, frame.n - 4);
        if (text.p != NULL)
                buf_printf(&rs->head, VERSION_HEADER ": %llu " STR_FMT "\r\n",
                           (unsigned long long)offset, STR_ARG(text));
        return text.p != NULL;
}

static struct parcel row_of(const struct bucket *b, struct str name, const struct flow_object *o)
{
        return (struct parcel){
                .bid = b->bid, .name = name, .meta = flow_object_stored(o)->meta, .no_content = true
        };
}

bool flow_forwarded_describe(struct http_req *rq, struct http_resp *rs, const struct bucket *b,
                             struct str name, const struct flow_object *o, uint64_t offset)
{
        struct parcel p = row_of(b, name, o);
        if (p.meta.born == 0 && !flow_is_cache(b))
                return false;
        if (add_version(rq, rs, &p, offset))
                return true;
        if (flow_is_encrypted(&p.meta) || flow_is_cache(b))
                return false;
        p.meta.custom = STR_NONE;
        return add_version(rq, rs, &p, offset);
}

bool flow_forwarded_omit(struct node *n, struct http_req *rq, struct http_resp *rs,
                         const struct bucket *b, struct str name, const struct flow_object *o,
                         uint64_t offset, uint64_t length)
{
        const struct flow_object *stored = flow_object_stored(o);
        const struct parcel p = row_of(b, name, o);
        if (length == 0 || flow_data_id(&p.meta) == 0)
                return false;
        if (stored->content != NULL) {
                content_touch(stored->content);
                flow__pins_retain(n, stored->content);
        } else if (p.meta.layout == 0 && !flow__arrival_retain(stored)) {
                return false;
        }
        if (!add_version(rq, rs, &p, offset))
                return false;
        http_resp_headerf(rs, OMITTED_HEADER, "%llu", (unsigned long long)length);
        http_resp_mem(rs, STR_NONE, NULL, NULL);
        return true;
}

/* ---- at the first node ---- */

void flow_forwarded_ask(enum forwarded_wish wish, struct buf *head)
{
        if (wish != FORWARDED_PLAIN)
                buf_printf(head, WISH_HEADER ": %s\r\n",
                           wish == FORWARDED_NO_DATA ? "cache" : "frames");
}

struct err *flow_forwarded_parse(const struct http_reply *reply, struct arena *a,
                                 struct forwarded *ret)
{
        struct str text = http_reply_header(reply, STR(VERSION_HEADER)), record;
        *ret = (struct forwarded){ .body = FORWARDED_PLAIN };
        if (str_u64(http_reply_header(reply, STR(OMITTED_HEADER)), &ret->length))
                ret->body = FORWARDED_NO_DATA;
        else if (str_u64(http_reply_header(reply, STR(FRAMES_HEADER)), &ret->length))
                ret->body = FORWARDED_FRAMES;
        else if (text.n > 0 && http_reply_length(reply) > 0)
                ret->length = (uint64_t)http_reply_length(reply);
        else
                return NULL;
        bool has_offset = str_u64(str_cut(&text, ' '), &ret->offset);
        TRY(str_base64_decode(a, text, &record));
        TRY(parcel_decode(record, &ret->version));
        uint64_t size = flow_plain_meta(&ret->version.meta).size;
        if (!has_offset || ret->length == 0 || ret->offset > size ||
            ret->length > size - ret->offset)
                return err_new(ERR_MALFORMED, "the holder's response is outside its object");
        return NULL;
}

/* The response has the plaintext, and other sources have the stored bytes. */
struct response {
        struct read_stream stream; /* its row has all strings */
        struct data_key key;
        struct flow_object rest; /* is open once the stream has broken */
};

/* The owner also breaks a transfer from a cloud whose data has a wrong checksum. */
static bool may_finish_from_cloud(const struct bucket *b, const struct obj_meta *m)
{
        bool is_compared =
                flow_is_arriving(m) && m->cksum.n > 0 && m->cksum_type == b->props.checksum.type;
        return bucket_refetches(b) && !bck_is_hub(&b->bck) && !is_compared;
}

static struct err *open_rest(struct response *x)
{
        const struct read_stream *s = &x->stream;
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(s->node->cluster);
        const struct bucket *b = snapshot_bucket_by_id(snap, s->row.bid);
        if (b == NULL)
                return err_new(ERR_BUCKET_NOT_FOUND, "the bucket was removed");
        x->rest.meta = s->row.meta;
        struct err *e = flow__read_elsewhere(s, b, &x->rest);
        if (e == NULL)
                e = flow_object_decrypt_with(&x->rest, &x->key);
        if (e == NULL)
                e = flow_object_select(&x->rest, s->at, s->end - s->at);
        if (e == NULL || !may_finish_from_cloud(b, &s->row.meta))
                return e;
        err_free(e);
        flow_object_close(&x->rest);
        TRY(flow__cold_range_open(s->node, b, s->row.name, &s->row.meta, &x->rest));
        stat_add(&s->node->stats, STAT_READ_CONTINUED, 1);
        return flow_object_select(&x->rest, s->at, s->end - s->at);
}

static struct err *read_response(void *response, uint64_t offset, void *p, size_t n, size_t *ret_n)
{
        struct response *x = response;
        if (x->stream.reply != NULL) {
                ASSERT(offset == x->stream.at);
                AUTO_ERR struct err *broken = flow__stream_read(&x->stream, p, n, ret_n);
                if (broken == NULL)
                        return NULL;
                TRY_WRAP(open_rest(x), "the transfer from %s broke (%s)", x->stream.peer.id,
                         broken->msg);
        }
        return flow_object_next(&x->rest, offset, p, n, ret_n);
}

static void close_response(void *response)
{
        struct response *x = response;
        flow__stream_close(&x->stream);
        flow_object_close(&x->rest);
        flow_key_wipe(&x->key);
        free(x);
}

static struct err *open_cached(struct node *n, const struct bucket *b, const struct forwarded *f,
                               const struct data_key *key, struct flow_object *ret)
{
        struct flow_object o = { .meta = f->version.meta };
        TRY(flow__read_cached(n, b, f->version.name, flow_data_id(&o.meta), &o));
        struct err *e = flow_object_decrypt_with(&o, key);
        if (e == NULL)
                e = flow_object_select(&o, f->offset, f->length);
        if (e != NULL)
                flow_object_close(&o);
        *ret = o;
        return e;
}

struct err *flow_forwarded_open(struct node *n, const struct bucket *b,
                                const struct cluster_member *from, struct http_reply *reply,
                                const struct forwarded *f, const struct data_key *key,
                                struct flow_object *ret)
{
        static const struct flow_reader_ops ops = { .next = read_response,
                                                    .close = close_response };
        const struct rpc_peer peer = cluster_peer_of(from);
        ASSERT(f->length > 0 && flow_is_encrypted(&f->version.meta) == flow_key_exists(key));
        if (f->body == FORWARDED_NO_DATA) {
                http_reply_close(reply);
                return open_cached(n, b, f, key, ret);
        }
        struct response *x = malloc(sizeof(*x));
        if (x == NULL) {
                http_reply_close(reply);
                return err_static(ERR_NO_MEMORY);
        }
        *x = (struct response){ .stream = { .node = n,
                                            .row = f->version,
                                            .data_id = flow_data_id(&f->version.meta),
                                            .at = f->offset,
                                            .end = f->offset + f->length },
                                .key = *key };
        flow__stream_adopt(&x->stream, &peer, reply);
        *ret = (struct flow_object){ .reader = { &ops, x },
                                     .meta = flow_plain_meta(&f->version.meta) };
        return NULL;
}
