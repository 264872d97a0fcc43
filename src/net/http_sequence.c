/* net/http_sequence.c: see http_sequence.h. */
#include "net/http_sequence.h"

#define STEP ((size_t)1024) /* little of the data behind a head is copied */

struct err *http_sequence_take_head(struct http_sequence_head *h, struct str *in)
{
        while (in->n > 0 && !h->is_complete) {
                size_t before = h->text.n, length = 0;
                enum err_code code;
                const char *why = "";
                if (before == HTTP_SEQUENCE_HEAD_MAX)
                        return err_new(ERR_MALFORMED, "a request's head has more than %zu bytes",
                                       before);
                buf_add(&h->text, in->p, MIN(MIN(in->n, STEP), HTTP_SEQUENCE_HEAD_MAX - before));
                TRY(buf_err(&h->text));
                enum http_parse_result result = http_parse_request(buf_str(&h->text), &h->resume,
                                                                   &h->head, &length, &code, &why);
                if (result == HTTP_PARSE_BAD)
                        return err_new(ERR_MALFORMED, "a request is malformed: %s", why);
                if (result == HTTP_PARSE_OK) {
                        if (!h->head.has_length || h->head.length > INT64_MAX)
                                return err_new(ERR_MALFORMED, "a request has no Content-Length");
                        h->text.n = length;
                        h->is_complete = true;
                }
                *in = str_skip(*in, h->text.n - before);
        }
        return NULL;
}

void http_sequence_add_response(struct buf *out, int status, struct str lines, struct str body)
{
        buf_printf(out, "HTTP/1.1 %d \r\nContent-Length: %zu\r\n", status, body.n);
        buf_adds(out, lines);
        buf_adds(out, STR("\r\n"));
        buf_adds(out, body);
}

struct err *http_sequence_next_response(struct str *in, struct http_response_head *ret,
                                        struct str *ret_body)
{
        size_t resume = 0, length = 0;
        const char *why = "";
        if (in->n == 0 || http_parse_response(*in, &resume, ret, &length, &why) != HTTP_PARSE_OK ||
            !ret->has_length || ret->length > in->n - length)
                return err_new(ERR_MALFORMED, "a response is missing, malformed or cut off");
        *ret_body = (struct str){ in->p + length, (size_t)ret->length };
        *in = str_skip(*in, length + ret_body->n);
        return NULL;
}
