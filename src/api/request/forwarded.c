/* api/request/forwarded.c: see forwarded.h. */
#include "api/request/forwarded.h"

#include "api/request/ask.h"
#include "flow/crypt/plaintext.h"
#include "flow/read/cached.h"
#include "host/cache.h"
#include "net/http_forward.h"
#include "os/tls.h"

#define STEP ((uint64_t)128 << 10) /* whole blocks of a frame */

struct body {
        struct flow_object object;
        uint64_t at, end;
        bool splices;
        struct body_part part;
};

static struct err *read_next(void *body, struct buf *out, bool *ret_end)
{
        struct body *b = body;
        size_t n = (size_t)MIN(STEP, b->end - b->at);
        char *p = buf_reserve(out, n);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(flow_object_next(&b->object, b->at, p, n, &n));
        out->n += n;
        b->at += n;
        *ret_end = b->at == b->end;
        return NULL;
}

static struct err *lend_next(void *body, const struct body_part **ret, unsigned *ret_n)
{
        struct body *b = body;
        struct host_part part;
        TRY(flow_object_lend(&b->object, b->at, b->end, b->splices, &part));
        b->at += part.length;
        b->part =
                (struct body_part){ part.pipe_fd, BODY_PART_PIPE, (int64_t)part.length, part.data };
        *ret = &b->part;
        *ret_n = 1;
        return NULL;
}

static void end_body(void *body)
{
        struct body *b = body;
        flow_object_close(&b->object);
}

struct err *api__remote_body(struct api_req *r, const struct flow_object *o, uint64_t offset,
                             uint64_t length)
{
        ASSERT(length > 0);
        TRY(api__reserve_held(r, API_RELAY_HELD));
        struct body *b = arena_new(r->arena, struct body);
        if (b == NULL)
                return err_static(ERR_NO_MEMORY);
        *b = (struct body){ .object = *o,
                            .at = offset,
                            .end = offset + length,
                            .splices = r->rq->connected && !r->rq->tls };
        if (flow_object_lends(o))
                http_resp_parts(r->rs, lend_next, (int64_t)length, end_body, b);
        else
                http_resp_gen(r->rs, read_next, (int64_t)length, end_body, b);
        return NULL;
}

void api__forwarded_ask(const struct api_req *r, struct buf *head)
{
        if (host_cache_has_disk(r->node->host) && !r->bypasses_cache)
                flow_forwarded_ask(FORWARDED_NO_DATA, head);
        else if (tls_network_trusted())
                flow_forwarded_ask(FORWARDED_FRAMES, head);
}

/* The holder will then send the data itself, or say why it cannot. Takes e. */
static struct err *bypass_cache(struct api_req *r, struct err *e)
{
        r->bypasses_cache = true;
        return err_recode(e, ERR_UNAVAILABLE, "the object cannot be read through the cache");
}

struct err *api__forwarded_take(struct api_req *r, const struct cluster_member *from,
                                struct http_reply *reply, api_key_fn *open_key, void *arg)
{
        AUTO_REPLY struct http_reply *own = reply;
        AUTO_KEY struct data_key key = { .by.kind = ENCRYPTION_NONE };
        struct forwarded f = { .body = FORWARDED_PLAIN };
        struct flow_object o;
        uint64_t status = 0, index;
        size_t headers = r->rs->head.n;
        if (str_u64(http_reply_header(reply, STR("Orlop-Status")), &status) &&
            (status == 200 || status == 206)) {
                TRY(flow_forwarded_parse(reply, r->arena, &f));
                stat_add(&r->node->stats, STAT_READ_RELAYED, f.body != FORWARDED_NO_DATA);
        }
        struct err *e = flow_is_encrypted(&f.version.meta)
                                ? open_key(arg, f.version.meta.custom, &key)
                                : NULL;
        if (e != NULL && f.body != FORWARDED_PLAIN)
                return bypass_cache(r, e);
        if (e != NULL || f.length == 0) { /* it cannot be continued elsewhere */
                err_free(e);
                own = NULL;
                return api__take_answer(r, reply, &index);
        }
        TRY(api__take_head(r, (int)status, reply));
        own = NULL;
        e = flow_forwarded_open(r->node, r->bucket, from, reply, &f, &key, &o);
        if (e != NULL)
                e = bypass_cache(r, e);
        else if ((e = api__remote_body(r, &o, f.offset, f.length)) != NULL)
                flow_object_close(&o);
        if (e != NULL)
                r->rs->head.n = headers;
        return e;
}
