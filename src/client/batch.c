/* client/batch.c: many contents by one request (get-batch), as the archive that the server makes of them; batch_get.c
 * has them in memory. */
#include "client/priv.h"

#define READ_SIZE ((size_t)256 << 10)

static void write_items(struct json_w *w, const struct orlop_item *items, size_t n)
{
        jw_array(w, "in");
        for (size_t i = 0; i < n; i++) {
                jw_object(w, NULL);
                jw_cstr(w, "objname", items[i].object);
                if (items[i].member)
                        jw_cstr(w, "archpath", items[i].member);
                if (items[i].offset || items[i].length) {
                        jw_int(w, "start", items[i].offset);
                        jw_int(w, "length", items[i].length);
                }
                jw_object_end(w);
        }
        jw_array_end(w);
}

enum orlop_code client__batch_ask(struct orlop *h, const struct orlop_bucket *b,
                                  const struct client_question *q, struct http_reply **ret,
                                  struct orlop_error *ret_error)
{
        AUTO_REQUEST struct client_request rq;
        AUTO_BUF struct buf body = BUF_INIT;
        struct json_w w;
        jw_init(&w, &body, false);
        jw_object(&w, NULL);
        write_items(&w, q->items, q->n);
        jw_cstr(&w, "mime", q->format);
        jw_bool(&w, "coer", q->missing_ok);
        jw_bool(&w, "strm", true);
        if (q->sums)
                jw_bool(&w, "sums", true);
        if (q->etl)
                jw_cstr(&w, "etl_name", q->etl);
        if (q->etl && q->etl_args)
                jw_cstr(&w, "etl_args", q->etl_args);
        jw_object_end(&w);
        client__request_init(&rq, "GET", "/v1/ml/moss");
        client__path_add(&rq, b->name);
        client__query_bucket(&rq, b);
        if (q->target)
                client__query_add(&rq, "tid", q->target);
        rq.place = q->place;
        rq.is_batch = true;
        rq.no_wait = q->no_wait;
        rq.no_limit_wait = q->no_limit_wait;
        client__header_add(&rq, "Content-Type", "application/json");
        if (q->plans)
                client__header_add(&rq, "Orlop-Plan", "omit");
        struct err *e = buf_err(&body);
        if (e)
                return client__error_of(ret_error, e);
        rq.body = buf_str(&body);
        return client__send(h, &rq, ret, ret_error);
}

enum orlop_code orlop_batch_archive(struct orlop *h, const struct orlop_bucket *b, const struct orlop_item *items, size_t n, const char *format,
                                    bool missing_ok, bool (*write)(void *arg, const void *p, size_t n), void *arg, struct orlop_error *ret_error)
{
        return orlop_batch_archive_through(h, b, items, n, format, missing_ok, NULL, NULL, write, arg, ret_error);
}

enum orlop_code orlop_batch_archive_through(struct orlop *h, const struct orlop_bucket *b, const struct orlop_item *items, size_t n,
                                            const char *format, bool missing_ok, const char *etl, const char *args,
                                            bool (*write)(void *arg, const void *p, size_t n), void *arg, struct orlop_error *ret_error)
{
        AUTO_REPLY struct http_reply *r = NULL;
        AUTO_FREE char *piece = malloc(READ_SIZE);
        if (!piece)
                return client__error(ret_error, ORLOP_NO_MEMORY, "out of memory");
        const struct client_question q = {
                .items = items, .n = n, .format = format ? format : ".tar", .missing_ok = missing_ok, .etl = etl, .etl_args = args
        };
        enum orlop_code code = client__batch_ask(h, b, &q, &r, ret_error);
        while (!code) {
                size_t got;
                struct err *e = http_reply_read(r, piece, READ_SIZE, &got);
                if (e)
                        return client__error_of(ret_error, e);
                if (got == 0)
                        break;
                if (!write(arg, piece, got))
                        code = client__error(ret_error, ORLOP_CANCELLED, "cancelled");
        }
        return code;
}
