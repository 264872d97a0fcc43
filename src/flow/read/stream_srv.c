/* flow/read/stream_srv.c: the holder's end of stream.h. */
#include "flow/cloud/arrival.h"
#include "flow/object/decrypt.h"
#include "flow/own/ask.h"
#include "flow/own/held.h"
#include "flow/own/pins.h"
#include "flow/read/stream.h"
#include "flow/read/version.h"

#define STEP ((uint64_t)256 << 10)

/* New tags change a version's stamp, and a newer version changes its key. Null: it is not here. */
static struct content *open_by_id(struct node *n, const struct object_args *w)
{
        char memory[OBJECT_KEY_MAX];
        struct str name = object_name_of(w->key.name);
        const struct str keys[] = { name, object_version_key(name, w->born, memory) };
        for (size_t i = 0; i < ARRAY_LEN(keys) && w->data_id != 0; i++) {
                struct content *c = NULL;
                AUTO_ERR struct err *e =
                        store_open_object(n->store, &(struct obj_key){ w->key.bid, keys[i] }, &c);
                if (e != NULL)
                        continue;
                const struct obj_meta *m = content_meta(c);
                if (m->layout == 0 && m->born == w->born && flow_data_id(m) == w->data_id)
                        return c;
                content_unref(c);
        }
        return NULL;
}

static struct err *open_version(struct node *n, const struct object_args *w,
                                struct flow_object *ret)
{
        struct content *c = NULL;
        struct err *e = flow__open_stamp(n->store, &w->key, w->stamp, &c);
        if (err_code(e) == ERR_CONFLICT && (c = flow__pins_retained(n, w->stamp)) == NULL)
                c = open_by_id(n, w);
        if (c != NULL)
                *ret = (struct flow_object){ .content = c, .meta = *content_meta(c) };
        else if (w->born == 0 ||
                 !flow__arrival_rejoin(n, &w->key, w->born, w->bytes.offset + w->bytes.length, ret))
                return e;
        err_free(e);
        return NULL;
}

/* ---- data that is arriving from a cloud, or that is decrypted here ---- */

struct sending {
        struct flow_object object;
        uint64_t at, end;
};

static struct err *next_piece(void *sending, struct buf *out, bool *ret_end)
{
        struct sending *s = sending;
        size_t n = (size_t)MIN(STEP, s->end - s->at);
        char *p = buf_reserve(out, n);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        if (n > 0)
                TRY(flow_object_next(&s->object, s->at, p, n, &n));
        out->n += n;
        s->at += n;
        *ret_end = s->at == s->end;
        return NULL;
}

static void end_sending(void *sending)
{
        flow_object_close(&((struct sending *)sending)->object);
}

/* The response may take the object, which is then all zero. */
static struct err *respond(struct rpc_req *rq, const struct object_args *w, struct flow_object *o)
{
        struct node *n = rq->ctx;
        if (o->content != NULL && w->retain)
                flow__pins_retain(n, o->content);
        if (w->plain) {
                AUTO_KEY struct data_key key;
                TRY(flow_key_open(n, o->meta.custom, NULL, &key));
                TRY(flow_object_decrypt_with(o, &key));
        }
        if (w->bytes.offset > o->meta.size)
                return err_new(ERR_RANGE, "offset %lu of %lu", (unsigned long)w->bytes.offset,
                               (unsigned long)o->meta.size);
        uint64_t length = MIN(w->bytes.length, o->meta.size - w->bytes.offset);
        if (o->content != NULL &&
            (!w->frames || !flow_frames_suit(rq->http, o->content, w->bytes.offset, length))) {
                TRY(flow__send_content(rq, o->content, &w->bytes));
                *o = (struct flow_object){ .content = NULL };
                return NULL;
        }
        TRY(flow_hold_for_peer(n, rq, w->bytes.client, (size_t)MIN(length, STEP)));
        stat_sent(&n->stats, length);
        if (o->content != NULL)
                return flow_frames_send(rq->http, rq->resp, o->content, w->bytes.offset, length);
        struct sending *s = arena_new(rq->http->arena, struct sending);
        if (s == NULL)
                return err_static(ERR_NO_MEMORY);
        *s = (struct sending){ *o, w->bytes.offset, w->bytes.offset + length };
        *o = (struct flow_object){ .content = NULL };
        http_resp_gen(rq->resp, next_piece, (int64_t)length, end_sending, s);
        return NULL;
}

struct err *flow__stream_serve(struct rpc_req *rq, const struct object_args *w)
{
        struct flow_object o = { .content = NULL };
        TRY(open_version(rq->ctx, w, &o));
        struct err *e = respond(rq, w, &o);
        flow_object_close(&o);
        return e;
}
