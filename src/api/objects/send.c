/* api/objects/send.c: a range of an object as the body of an answer.
 *
 * The body source is given away: bytes in memory, descriptors when all of the range is verified,
 * else a generator that verifies as it reads. */
#include "api/objects/objects.h"
#include "api/request/ask.h"
#include "api/request/forwarded.h"
#include "api/request/loop.h"
#include "api/request/request.h"
#include "flow/read/cached.h"
#include "flow/read/frames.h"
#include "meta/hub.h"
#include "net/raw.h"
#include "os/bulk.h"
#include "os/file.h"
#include "os/large_io.h"
#include "store/large_read.h"
#include "store/read_ahead.h"

struct err *api__object_body(struct http_req *rq, struct http_resp *rs, struct content *c,
                             uint64_t offset, uint64_t length)
{
        struct str mem = content_mem(c);
        if (mem.p != NULL || length == 0) {
                struct str part = length == 0 ? STR_NONE : (struct str){ mem.p + offset, length };
                http_resp_mem(rs, part, content_release, c);
                return NULL;
        }
        const struct content_part *parts;
        unsigned n;
        TRY(content_parts(c, offset, length, rq->arena, &parts, &n));
        if (n == 1) {
                http_resp_file(rs, parts[0].fd, parts[0].offset, parts[0].length, content_release,
                               c);
                return NULL;
        }
        struct body_part *list = arena_alloc(rq->arena, n * sizeof(*list));
        if (list == NULL)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < n; i++)
                list[i] = (struct body_part){ parts[i].fd, parts[i].offset, parts[i].length, NULL };
        http_resp_files(rs, list, n, content_release, c);
        return NULL;
}

void api__object_status(struct http_resp *rs, bool partial, uint64_t offset, uint64_t length, uint64_t size)
{
        http_resp_status(rs, partial ? 206 : 200);
        if (!partial)
                return;
        http_resp_content_range(rs, offset, length, size);
        http_resp_head_raw(rs, STR("Accept-Ranges: bytes\r\n"));
}

/* An object that is read, and checked, piece by piece while it is sent. */
struct reading {
        struct flow_object object;
        uint64_t at, end;
        struct read_ahead ahead;
        bool is_long;
        struct large_maps maps;
        struct large_read *large; /* may be null */
        struct body_part part;
        struct buf piece;
};

static struct err *read_next(void *arg, struct buf *out, bool *ret_end)
{
        struct reading *v = arg;
        size_t n = (size_t)MIN((uint64_t)OBJECT_STEP, v->end - v->at);
        char *p = buf_reserve(out, n);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        if (v->object.content != NULL && v->is_long)
                large_read_ahead(v->object.content, &v->ahead, &v->maps, v->at);
        else if (v->object.content != NULL)
                content_read_ahead(v->object.content, &v->ahead, v->at);
        TRY(flow_object_next(&v->object, v->at, p, n, &n));
        out->n += n;
        v->at += n;
        *ret_end = v->at == v->end;
        return NULL;
}

/* The next bytes of a stored object. With neither a file nor memory, they must be read, as must all later ones. */
static struct body_part stored_part(struct reading *v)
{
        struct large_piece x;
        if (v->large != NULL && large_read_next(v->large, &x))
                return (struct body_part){ x.file.fd, x.file.offset, x.file.length, x.mem };
        large_read_free(v->large);
        v->large = NULL;
        return (struct body_part){ .fd = -1 };
}

/* The next bytes of one on its way here leave from the file into which they come, but for the last ones. */
static struct body_part arrived_part(const struct reading *v)
{
        uint64_t n = v->end - v->at;
        int fd = flow_object_file(&v->object, v->at, &n);
        return (struct body_part){ .fd = fd, .offset = (int64_t)v->at, .length = (int64_t)n };
}

static struct err *follow_next(void *arg, const struct body_part **ret, unsigned *ret_n)
{
        struct reading *v = arg;
        bool end;
        v->part = v->object.content != NULL ? stored_part(v) : arrived_part(v);
        if (v->part.fd >= 0 || v->part.mem != NULL) {
                v->at += (uint64_t)v->part.length;
        } else {
                buf_clear(&v->piece);
                TRY(read_next(v, &v->piece, &end));
                v->part = (struct body_part){ .mem = v->piece.p, .length = (int64_t)v->piece.n };
        }
        *ret = &v->part;
        *ret_n = 1;
        return NULL;
}

static void read_release(void *arg)
{
        struct reading *v = arg;
        buf_fini(&v->piece);
        large_read_free(v->large);
        large_maps_fini(&v->maps);
        flow_object_close(&v->object);
}

static bool copies_files(const struct api_req *r)
{
        return r->internal ? !http_req_takes_raw(r->rq) : !http_req_can_sendfile(r->rq);
}

/* Between nodes, only frames leave from their files (flow/read/frames.h). */
static enum large_use use_of(const struct api_req *r, bool takes_files)
{
        if (copies_files(r))
                return LARGE_COPIES;
        return takes_files && !r->internal ? LARGE_TAKES_FILES : LARGE_SENDS_FILES;
}

static struct err *send_pieces(struct api_req *r, const struct flow_object *o, uint64_t offset,
                               uint64_t length)
{
        if (flow_object_lends(o) && length > 0)
                return api__remote_body(r, o, offset, length);
        TRY(api__reserve_held(r, OBJECT_STEP + (flow_object_decrypts(o) ? BULK_SIZE : 0))); /* a reader who stops keeps a piece */
        struct reading *v = arena_new(r->arena, struct reading);
        if (v == NULL)
                return err_static(ERR_NO_MEMORY);
        *v = (struct reading){ .object = *o, .at = offset, .end = offset + length, .ahead.end = offset + length, .piece = BUF_INIT };
        v->is_long = length > OBJECT_VERIFY_AT_ONCE;
        if (o->content != NULL && v->is_long)
                v->large = large_read_new(o->content, offset, v->end, use_of(r, true));
        if (v->large != NULL || flow_object_reader(o).ops->file != NULL)
                http_resp_parts(r->rs, follow_next, (int64_t)length, read_release, v);
        else
                http_resp_gen(r->rs, read_next, (int64_t)length, read_release, v);
        return NULL;
}

struct whole_range {
        struct content *content;
        struct large_read *reader;
        struct body_part parts[LARGE_WHOLE_PIECES];
};

static void release_whole(void *arg)
{
        struct whole_range *w = arg;
        large_read_free(w->reader);
        content_unref(w->content);
}

/* Makes the store's buffers the response's body, if the range bypasses the page cache and is intact. */
static bool send_whole(struct api_req *r, struct content *c, uint64_t offset, uint64_t length)
{
        struct large_piece pieces[LARGE_WHOLE_PIECES];
        struct whole_range *w = arena_new(r->arena, struct whole_range);
        struct large_read *reader =
                w != NULL ? large_read_new(c, offset, offset + length, use_of(r, false)) : NULL;
        unsigned n = reader != NULL ? large_read_whole(reader, pieces) : 0;
        if (n == 0) {
                large_read_free(reader);
                return false;
        }
        w->content = content_ref(c);
        w->reader = reader;
        for (unsigned i = 0; i < n; i++)
                w->parts[i] = (struct body_part){ .fd = -1,
                                                  .length = pieces[i].file.length,
                                                  .mem = pieces[i].mem };
        http_resp_files(r->rs, w->parts, n, release_whole, w);
        return true;
}

static void release_memory(void *m)
{
        shared_memory_unref(m);
}

/* Null: the range goes through the page cache. */
static struct shared_memory *take_memory(struct api_req *r, size_t room)
{
        AUTO_ERR struct err *refused = room > 0 ? api__reserve_held(r, MAX(room, BULK_SIZE)) : NULL;
        return room > 0 && refused == NULL ? large_read_memory(r->node->store, room) : NULL;
}

/* Reads and verifies a range. *ret_sent: it arrived in a buffer, which is now the response's body. */
static struct err *read_range(struct api_req *r, struct content *c, uint64_t offset, uint64_t length, bool *ret_sent)
{
        size_t room = content_request(
                c, &(struct read_ahead){ .end = offset + length, .copies = copies_files(r) },
                offset);
        struct shared_memory *m = take_memory(r, room);
        char *data = NULL;
        struct err *e = content_collect(
                c, offset, length, (struct read_buffer){ m != NULL ? m->p : NULL, room, m }, &data);
        *ret_sent = data != NULL;
        if (data != NULL)
                http_resp_mem(r->rs, (struct str){ data, length }, release_memory, m);
        else
                shared_memory_unref(m);
        return e;
}

/* A short range of an encrypted object is decrypted before the status is sent, so that damage is a proper error. */
static struct err *send_decrypted(struct api_req *r, struct flow_object *o, uint64_t offset, size_t length)
{
        TRY(api__reserve_held(r, length));
        char *p = malloc(length + 1);
        struct err *e = p != NULL ? flow_object_read(o, offset, p, length) : err_static(ERR_NO_MEMORY);
        if (e != NULL) {
                free(p);
                return e;
        }
        http_resp_mem(r->rs, (struct str){ p, length }, free, p);
        flow_object_close(o);
        return NULL;
}

struct err *api__object_send(struct api_req *r, struct flow_object *o, uint64_t offset,
                             uint64_t length)
{
        struct content *c = o->content;
        if (c == NULL && length == 0 && o->meta.size > 0) { /* see request/omit.h */
                flow_object_close(o);
                return NULL;
        }
        if (flow_object_decrypts(o) && length <= OBJECT_STEP)
                return send_decrypted(r, o, offset, (size_t)length);
        bool ready = c != NULL && (content_mem(c).p != NULL || length == 0 ||
                                   content_range_ready(c, offset, length));
        if (!ready)
                TRY(api__needs_worker());
        if (c != NULL && !ready && length <= OBJECT_VERIFY_AT_ONCE) {
                bool sent = length > LARGE_IO_SIZE && send_whole(r, c, offset, length);
                if (!sent && large_read_caches(c, offset, offset + length, copies_files(r)))
                        TRY(large_read_verify(c, offset, offset + length));
                else if (!sent)
                        TRY(read_range(r, c, offset, length, &sent));
                if (sent) {
                        content_touch(c);
                        flow_object_close(o);
                        return NULL;
                }
                ready = content_range_ready(c, offset, length);
        }
        if (ready && r->internal &&
            length >
                    SMALL_BODY_MAX) /* TLS between nodes reads the file into one buffer, and encrypts it into another */
                TRY(api__reserve_held(r, 2 * BULK_SIZE));
        TRY(ready ? api__object_body(r->rq, r->rs, c, offset, length) :
                    send_pieces(r, o, offset, length));
        if (c != NULL)
                content_touch(c);
        *o = (struct flow_object){ .content = NULL };
        return NULL;
}

struct err *api__summed_send(struct api_req *r, struct flow_object *o, uint64_t offset, uint64_t length, uint32_t crc32c)
{
        struct content *c = o->content;
        if (content_range_ready(c, offset, length))
                return api__object_send(r, o, offset, length);
        size_t room = content_request_summed(c, offset, length);
        struct shared_memory *m = take_memory(r, room);
        char *data = m != NULL ? content_collect_summed(c, offset, length, crc32c, (struct read_buffer){ m->p, room, m }) : NULL;
        if (data == NULL) {
                shared_memory_unref(m);
                content_read_ahead(c, &(struct read_ahead){ .end = offset + length }, offset);
                TRY(content_verify(c, offset, length));
                return api__object_send(r, o, offset, length);
        }
        http_resp_mem(r->rs, (struct str){ data, length }, release_memory, m);
        content_touch(c);
        flow_object_close(o);
        return NULL;
}

/* ---- for a node that has forwarded the request ---- */

struct err *api__object_respond(struct api_req *r, struct str name, struct flow_object *o,
                                uint64_t offset, uint64_t length)
{
        enum forwarded_wish wish = api__forwarded_wish(r);
        /* The path of a hub's file is not its stored name. */
        bool can_name =
                r->internal && (!bck_is_hub(&r->bucket->bck) || str_starts(name, STR(HUB_FILES)));
        if (can_name && wish == FORWARDED_NO_DATA &&
            flow_forwarded_omit(r->node, r->rq, r->rs, r->bucket, name, o, offset, length))
                return NULL;
        if (api__defers_selection(r, o))
                TRY(flow_object_select(o, offset, length));
        bool is_named = can_name && length > API_RELAY_WHOLE_MAX &&
                        flow_forwarded_describe(r->rq, r->rs, r->bucket, name, o, offset);
        if (!is_named || wish == FORWARDED_PLAIN || o->content == NULL ||
            !flow_frames_suit(r->rq, o->content, offset, length))
                return api__object_send(r, o, offset, length);
        TRY(api__reserve_held(r, FRAMES_STEP));
        content_touch(o->content);
        return flow_frames_send(r->rq, r->rs, o->content, offset, length);
}
