/* gateway/response.c: see response.h. */
#include "gateway/response.h"

#include "gateway/fields.h"
#include "gateway/forward.h"
#include "net/http_forward.h"

#define CHUNK_MAX ((size_t)64 << 10)
#define LEAN_CHUNK ((size_t)32 << 10)

static bool is_for_client(struct str name, struct str value)
{
        static const char *const own[] = {
                "Content-Length",        "Transfer-Encoding",  "Date",
                GATEWAY_CACHED_HEADER,   GATEWAY_BATCH_HEADER, GATEWAY_MAP_HEADER,
                GATEWAY_PLACEMENT_HEADER
        };
        for (size_t i = 0; i < ARRAY_LEN(own); i++)
                if (str_eq_nocase(name, str_of(own[i])))
                        return false;
        return !str_eq(name, STR("Vary")) || !str_starts(value, STR("Orlop-"));
}

void gateway__pass_head(struct gateway_req *r, const struct gateway_call *c)
{
        struct buf *b = &r->rs->head;
        struct str name, value, date = http_reply_header(c->reply, STR("Date"));
        ASSERT(b->n == 0);
        if (date.n > 0) /* as the first field, it replaces the server's own */
                http_resp_header(r->rs, "Date", date);
        http_resp_status(r->rs, http_reply_status(c->reply));
        for (unsigned i = 0; http_reply_header_at(c->reply, i, &name, &value); i++) {
                if (!is_for_client(name, value) || gateway__is_response_hop(c->reply, name))
                        continue;
                buf_adds(b, name);
                buf_adds(b, STR(": "));
                buf_adds(b, value);
                buf_adds(b, STR("\r\n"));
        }
        if (r->commit.n > 0 && http_reply_header(c->reply, STR("X-Repo-Commit")).p == NULL)
                http_resp_header(r->rs, "X-Repo-Commit", r->commit);
        buf_adds(b, STR("Via: 1.1 " GATEWAY_VIA "\r\n"));
        r->has_begun = true;
}

struct passing {
        struct gateway_call *call;
        char *buffer;
        struct body_part part;
        uint64_t left; /* for next_lean_chunk() */
};

static struct err *next_part(void *passing, const struct body_part **ret, unsigned *ret_n)
{
        struct passing *p = passing;
        size_t n;
        TRY(gateway__call_read(p->call, p->buffer, BUFFER_SIZE, &n));
        p->part = (struct body_part){ .mem = p->buffer, .length = (int64_t)n };
        *ret = &p->part;
        *ret_n = 1;
        return NULL;
}

static struct err *next_chunk(void *passing, struct buf *out, bool *ret_end)
{
        struct passing *p = passing;
        char *room = buf_reserve(out, CHUNK_MAX);
        size_t n;
        if (room == NULL)
                return buf_err(out);
        struct err *e = http_reply_read(p->call->reply, room, CHUNK_MAX, &n);
        if (e != NULL)
                return err_recode(e, ERR_UNAVAILABLE, "the response of %s is cut off",
                                  p->call->url.text);
        out->n += n;
        *ret_end = n == 0;
        return NULL;
}

/* For a long body while all buffers are in use: it holds little while its client does not read. */
static struct err *next_lean_chunk(void *passing, struct buf *out, bool *ret_end)
{
        struct passing *p = passing;
        size_t n = (size_t)MIN(p->left, (uint64_t)LEAN_CHUNK);
        char *room = buf_reserve(out, n);
        if (room == NULL)
                return buf_err(out);
        TRY(gateway__call_read_lean(p->call, room, n));
        out->n += n;
        p->left -= n;
        *ret_end = p->left == 0;
        return NULL;
}

static void end_passing(void *passing)
{
        struct passing *p = passing;
        gateway__buffer_give(&p->call->g->buffers, p->buffer);
        gateway__call_close(&p->call);
}

struct err *gateway__pass_response(struct gateway_req *r, struct gateway_call **c)
{
        AUTO_CALL struct gateway_call *call = gateway__call_take(c);
        int64_t length = http_reply_length(call->reply);
        gateway__body_fini(&r->body);
        gateway__pass_head(r, call);
        if (r->rq->method == HTTP_HEAD) {
                http_resp_head_length(r->rs, length);
                return NULL;
        }
        if (length == 0)
                return NULL;
        struct passing *p = arena_new(r->rq->arena, struct passing);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        p->call = gateway__call_take(&call);
        p->left = (uint64_t)MAX(length, (int64_t)0);
        p->buffer = length > (int64_t)CHUNK_MAX ? gateway__buffer_take(&r->g->buffers) : NULL;
        if (p->buffer != NULL)
                http_resp_parts(r->rs, next_part, length, end_passing, p);
        else
                http_resp_gen(r->rs, length > (int64_t)CHUNK_MAX ? next_lean_chunk : next_chunk,
                              length, end_passing, p);
        return NULL;
}

struct err *gateway__pass_through(struct gateway_req *r)
{
        struct gateway_call *c = NULL;
        TRY(gateway__forward(r, STR_NONE, &c));
        return gateway__pass_response(r, &c);
}

struct err *gateway__start_over_if(struct gateway_req *r, struct err *e)
{
        if (e == NULL || !r->has_begun || r->body.dropped || e->code == ERR_CANCELLED)
                return e;
        err_free(e);
        http_resp_reset(r->rs);
        r->has_begun = false;
        return gateway__pass_through(r);
}
