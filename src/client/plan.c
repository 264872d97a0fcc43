/* client/plan.c: see plan.h. Each slice is one response. What the caller has not read yet waits in the sockets. */
#include "client/plan.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/watch.h"
#include "net/http_many.h"

#define OBJECT_MAX (UINT64_C(1) << 56) /* so that no offset in a slice overflows */

struct err *client__plan_parse(struct str text, struct plan *ret)
{
        struct buf_reader in = buf_reader_of(text);
        *ret = (struct plan){ .size = buf_get_varint(&in) };
        ret->offset = buf_get_varint(&in);
        uint64_t length = buf_get_varint(&in);
        uint64_t data = buf_get_varint(&in);
        if (ret->size > OBJECT_MAX || ret->offset >= ret->size || length == 0 ||
            length > ret->size - ret->offset || data == 0 || data > PLAN_SLICES_MAX)
                return err_new(ERR_MALFORMED, "a read plan has an invalid range");
        ret->end = ret->offset + length;
        for (unsigned i = 0; i < data; i++)
                ret->slices[i].url = buf_get_lstr(&in);
        ret->segments =
                (struct segments){ .data = (unsigned)data, .slice_size = buf_get_varint(&in) };
        ret->segments.runs = calloc((size_t)(in.end - in.p) / 2 + 1, sizeof(*ret->segments.runs));
        if (ret->segments.runs == NULL)
                return err_static(ERR_NO_MEMORY);
        if (ret->segments.slice_size > EC_UNIT || !ec_read_runs(&in, ret->size, &ret->segments))
                return err_new(ERR_MALFORMED,
                               "the segments of a read plan do not match the object's size");
        return NULL;
}

struct slice_request {
        struct http_client_request rq;
        char range[80];
        uint64_t length;
};

static struct err *start_slice(struct plan_slice *s, struct slice_request *x, struct orlop *h,
                               int64_t timeout_ns)
{
        snprintf(x->range, sizeof(x->range), "Range: bytes=%" PRIu64 "-%" PRIu64 "\r\n", s->at,
                 s->at + x->length - 1);
        ptrdiff_t path = str_find_str(s->url, STR("/v1/objects/"));
        if (path < 0)
                return err_new(ERR_MALFORMED, "a read plan has an invalid URL");
        x->rq = (struct http_client_request){ .method = "GET",
                                              .target = str_skip(s->url, (size_t)path),
                                              .head = str_of(x->range),
                                              .idle_timeout_ns = timeout_ns };
        TRY(http_endpoint_parse((struct str){ s->url.p, (size_t)path }, &x->rq.endpoint));
        client__watch(h, WATCH_READ, &x->rq);
        return http_client_start(h->http, &x->rq, &s->reply);
}

static struct err *await_slice(struct plan_slice *s, const struct slice_request *x)
{
        struct http_reply *started = s->reply;
        s->reply = NULL;
        TRY(http_client_await(&x->rq, started, &s->reply));
        client__heard(&x->rq);
        int status = http_reply_status(s->reply);
        if (status != 206 || http_reply_length(s->reply) != (int64_t)x->length)
                return err_new(status == 404 ? ERR_NOT_FOUND : ERR_UNAVAILABLE,
                               "a slice cannot be read: HTTP status %d", status);
        return NULL;
}

struct err *client__plan_open(struct plan *p, struct orlop *h, int64_t timeout_ns)
{
        struct slice_request requests[PLAN_SLICES_MAX] = { { .length = 0 } };
        struct position first = ec_position_of(&p->segments, p->offset);
        struct position last = ec_position_of(&p->segments, p->end - 1);
        for (unsigned i = 0; i < p->segments.data; i++) {
                uint64_t end = ec_slice_offset(&last, i) + (i == last.slice);
                p->slices[i].at = ec_slice_offset(&first, i);
                if (p->slices[i].at >= end)
                        continue;
                requests[i].length = end - p->slices[i].at;
                TRY(start_slice(&p->slices[i], &requests[i], h, timeout_ns));
        }
        for (unsigned i = 0; i < p->segments.data; i++)
                if (requests[i].length > 0)
                        TRY(await_slice(&p->slices[i], &requests[i]));
        return NULL;
}

static struct err *receive(struct plan_slice *s, char *to, size_t n)
{
        for (size_t done = 0, got; done < n; done += got) {
                TRY(http_reply_read(s->reply, to + done, n - done, &got));
                if (got == 0)
                        return err_new(ERR_CLOSED, "a slice is cut off");
        }
        s->at += n;
        return NULL;
}

struct err *client__plan_read(void *plan, void *to, size_t n, size_t *ret_n)
{
        struct plan *p = plan;
        n = (size_t)MIN((uint64_t)n, p->end - p->offset);
        for (size_t done = 0, step; done < n; done += step) {
                struct position at = ec_position_of(&p->segments, p->offset + done);
                struct plan_slice *s = &p->slices[at.slice];
                char padding[EC_ALIGN]; /* at the end of a segment */
                for (uint64_t from = ec_slice_offset(&at, at.slice); s->at < from;)
                        TRY(receive(s, padding,
                                    (size_t)MIN(from - s->at, (uint64_t)sizeof(padding))));
                step = MIN(n - done, (size_t)at.left);
                TRY(receive(s, (char *)to + done, step));
        }
        p->offset += n;
        *ret_n = n;
        return NULL;
}

void client__plan_fini(struct plan *p)
{
        for (unsigned i = 0; i < PLAN_SLICES_MAX; i++)
                http_reply_close(p->slices[i].reply);
        free(p->segments.runs);
}
