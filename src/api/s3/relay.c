/* api/s3/relay.c: see relay.h. The header is "Orlop-Version: OFFSET RECORD", with the record of a
 * transfer frame in base64. Nodes of earlier releases neither send it nor pass it on. */
#include "api/s3/relay.h"

#include "api/request/ask.h"
#include "api/s3/encrypt.h"
#include "flow/cloud/cache.h"
#include "flow/crypt/plaintext.h"
#include "flow/object/decrypt.h"
#include "flow/object/peer_reader.h"
#include "flow/own/parcel.h"
#include "flow/replica/choice.h"

#define RECORD_MAX ((size_t)16 << 10) /* all headers together may have 64 KiB */

struct relay {
        struct node *node;
        struct http_reply *reply; /* null: it broke, and `rest` is read */
        struct flow_peer *busy;   /* while the reply is open */
        struct flow_object rest;
        struct parcel version;
        struct data_key key;
        uint64_t at, end; /* in the plaintext */
};

void s3_relay_describe(struct s3_req *q, const struct obj_meta *stored, uint64_t offset,
                       uint64_t length)
{
        if (!q->passed_on || length <= API_RELAY_WHOLE_MAX ||
            (stored->born == 0 && !flow_is_cache(q->r->bucket)))
                return;
        AUTO_BUF struct buf frame = BUF_INIT;
        struct parcel p = {
                .bid = q->r->bucket->bid, .name = q->r->object, .meta = *stored, .no_content = true
        };
        parcel_encode(&p, &frame);
        if (frame.n > RECORD_MAX && !flow_is_encrypted(stored) && !flow_is_cache(q->r->bucket)) {
                p.meta.custom = STR_NONE;
                buf_clear(&frame);
                parcel_encode(&p, &frame);
        }
        if (frame.bad || frame.n > RECORD_MAX)
                return;
        struct str text = str_base64(q->r->arena, frame.p + 4, frame.n - 4);
        if (text.p != NULL)
                buf_printf(&q->r->rs->head, "Orlop-Version: %llu " STR_FMT "\r\n",
                           (unsigned long long)offset, STR_ARG(text));
}

static void close_reply(struct relay *x)
{
        http_reply_close(x->reply);
        flow_transfer_end(x->busy);
        x->reply = NULL;
        x->busy = NULL;
}

static struct err *open_rest(struct relay *x)
{
        close_reply(x);
        x->rest.meta = x->version.meta;
        TRY(flow_reopen(x->node, x->version.bid, x->version.name, &x->rest));
        TRY(flow_object_decrypt_with(&x->rest, &x->key));
        if (x->at > x->end || x->end > x->rest.meta.size)
                return err_new(ERR_MALFORMED, "the owner's response is longer than its object");
        return flow_object_select(&x->rest, x->at, x->end - x->at);
}

static struct err *relay_next(void *relay, struct buf *out, bool *ret_end)
{
        struct relay *x = relay;
        size_t wanted = (size_t)MIN((uint64_t)API_RELAY_STEP, x->end - x->at), got = 0;
        char *p = buf_reserve(out, wanted);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        AUTO_ERR struct err *broken =
                x->reply != NULL ? http_reply_read(x->reply, p, wanted, &got) : NULL;
        if (broken != NULL)
                TRY_WRAP(open_rest(x), "the transfer from the owner broke (%s)", broken->msg);
        if (x->reply == NULL)
                TRY(flow_object_next(&x->rest, x->at, p, wanted, &got));
        ASSERT(got <= wanted);
        out->n += got;
        x->at += got;
        *ret_end = x->at == x->end;
        return NULL;
}

static void relay_end(void *relay)
{
        struct relay *x = relay;
        close_reply(x);
        flow_object_close(&x->rest);
        explicit_bzero(&x->key, sizeof(x->key));
}

/* Opens the key now, because the client's key is part of the request. The owner's response has the headers for it. */
static bool open_key(struct s3_req *q, struct relay *x)
{
        size_t head = q->r->rs->head.n;
        AUTO_ERR struct err *e = s3_seal_of(q, "", x->version.meta.custom, &x->key);
        q->r->rs->head.n = head;
        q->fault = (struct s3_fault){ .code = S3_OK };
        return e == NULL;
}

/* Null: this response cannot be continued elsewhere. */
static struct relay *relay_new(struct s3_req *q, struct http_reply *reply)
{
        struct str text = http_reply_header(reply, STR("Orlop-Version")), record;
        struct relay *x = text.n > 0 && http_reply_length(reply) > 0
                                  ? arena_new(q->r->arena, struct relay)
                                  : NULL;
        if (x == NULL || !str_u64(str_cut(&text, ' '), &x->at))
                return NULL;
        AUTO_ERR struct err *e = str_base64_decode(q->r->arena, text, &record);
        if (e == NULL)
                e = parcel_decode(record, &x->version);
        x->node = q->r->node;
        x->reply = reply;
        x->end = x->at + (uint64_t)http_reply_length(reply);
        return e == NULL && open_key(q, x) ? x : NULL;
}

struct err *s3_relay(struct s3_req *q, const struct cluster_member *from, struct http_reply *reply)
{
        uint64_t status, index;
        bool has_data = str_u64(http_reply_header(reply, STR("Orlop-Status")), &status) &&
                        (status == 200 || status == 206);
        struct relay *x = has_data ? relay_new(q, reply) : NULL;
        stat_add(&q->r->node->stats, STAT_READ_RELAYED, has_data);
        if (x == NULL)
                return api__take_answer(q->r, reply, &index);
        x->busy = flow_transfer_begin(q->r->node, from);
        http_resp_gen(q->r->rs, relay_next, http_reply_length(reply), relay_end, x);
        TRY(api__reserve_held(q->r, API_RELAY_HELD));
        return api__take_head(q->r, (int)status, reply);
}
