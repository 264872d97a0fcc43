/* api/objects/append.c: the append API: pieces go to a work content that outlives requests; flush
 * makes it the object.
 *
 * The handle is opaque to clients; it names the target where the pieces gather, and requests with
 * it go there (request/redirect.c). */
#include "api/objects/objects.h"
#include "api/request/body.h"
#include "api/request/count.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "flow/object/append_failed.h"

struct appending {
        struct flow_append piece;
        uint64_t received; /* the piece's own size includes a copy of the object */
};

static struct err *take(void *arg, const void *p, size_t n)
{
        struct appending *a = arg;
        a->received += n;
        return flow_append_write(&a->piece, p, n);
}

static struct err *append_end(struct api_req *r, void *arg, struct err *e)
{
        struct appending *a = arg;
        struct flow_append *piece = &a->piece;
        if (e != NULL)
                flow_append_abort(piece);
        else
                e = flow_append_end(piece);
        TRY(flow_append_failed(r->node, r->bucket, r->object, api_param(r, "append_handle"), piece, e));
        api_reply_empty(r, 200);
        http_resp_header(r->rs, "Ais-Append-Handle", str_of(piece->handle));
        api__count_done(r, API_OP_APPEND, a->received);
        return NULL;
}

static struct err *append(struct api_req *r, struct str handle)
{
        struct appending *a = arena_new(r->arena, struct appending);
        if (a == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(flow_append_begin(r->node, r->bucket, r->object, handle, &a->piece));
        return api__body_take(r, take, append_end, a);
}

static struct err *flush(struct api_req *r, struct str handle)
{
        if (handle.n == 0)
                return err_new(ERR_INVALID, "failed to flush APPEND: the handle is empty");
        bool has;
        enum cksum_type type = CKSUM_NONE;
        struct str value = STR_NONE;
        TRY(api__checksum_headers(r, &has, &type, &value));
        TRY(flow_append_flush(r->node, r->bucket, r->object, handle, has ? type : CKSUM_NONE, has ? value : STR_NONE));
        api_reply_empty(r, 200);
        return NULL;
}

struct err *api__object_append(struct api_req *r)
{
        struct str type = api_param(r, "append_type"), handle = api_param(r, "append_handle");
        if (str_eq(type, STR("append")))
                return append(r, handle);
        if (str_eq(type, STR("flush")))
                return flush(r, handle);
        return err_new(ERR_INVALID, "invalid append_type \"" STR_FMT "\" (expecting append or flush)", STR_ARG(type));
}
