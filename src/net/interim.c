/* net/interim.c: the server's side of processing.h.
 *
 * What the socket does not take stays in the response's head buffer, and goes out before the final response. */
#include "net/priv.h"
#include "net/processing.h"

#define LINE_SPACES 4000u /* aiohttp refuses a header line above 8,190 bytes */
#define FIELD "Orlop-Waiting: yes"

bool http_req_is_received(const struct http_req *rq)
{
        return rq->connected && CONTAINER_OF(rq, struct exchange, rq)->body.ended;
}

unsigned http_req_proxy_marks(const struct http_req *rq)
{
        static const char *const names[] = { "Via", "Forwarded", "X-Forwarded-For",
                                             "X-Forwarded-Proto", "X-Real-IP" };
        unsigned marks = 0;
        for (size_t k = 0; k < ARRAY_LEN(names); k++) {
                struct str value;
                for (unsigned i = 0; http_req_header_next(rq, str_of(names[k]), &i, &value);)
                        do {
                                (void)str_cut(&value, ',');
                                marks++;
                        } while (value.n > 0);
        }
        return marks;
}

/* A proxy that does not reveal itself may take the response for the final one. So it begins only when the client is
 * about to fail anyway: shortly before the default timeout of its library. Python's requests has no such timeout.
 * Returns 0 for a client that gets none. */
static int64_t delay_ns(const struct http_req *rq)
{
        static const struct {
                const char *agent;
                int seconds;
        } known[] = {
                { "aiobotocore/", 10 }, /* s3fs waits 15 s */
                { "ais/python", 10 },   /* 20 s */
                { "Boto3/", 50 },       /* 60 s, like the rest */
                { "Botocore/", 50 },    { "aws-cli/", 50 }, { "orlop/", 50 },
        };
        struct str agent = http_req_header(rq, STR("User-Agent"));
        if (str_find_str(agent, STR("CRTS3NativeClient")) >= 0) /* not Python's HTTP client */
                return 0;
        for (size_t i = 0; i < ARRAY_LEN(known); i++)
                if (str_starts(agent, str_of(known[i].agent)))
                        return known[i].seconds * NS_PER_SEC;
        return 0;
}

bool http_req_accepts_interim(const struct http_req *rq)
{
        return delay_ns(rq) > 0 && rq->head->minor > 0 && http_req_proxy_marks(rq) == 0;
}

int64_t http_req_interim_due_ns(const struct http_req *rq)
{
        ASSERT(http_req_is_received(rq));
        return MAX(CONTAINER_OF(rq, struct exchange, rq)->body.read_ns, rq->start_ns) +
               delay_ns(rq);
}

/* A lost client is noticed with the final response. */
static void flush(struct exchange *x)
{
        struct net_out *o = &x->out;
        struct iovec iov = { o->head.p + o->head_off, o->head.n - o->head_off };
        size_t n = 0;
        if (o->head.bad || net__write_some(x->conn, &iov, 1, 0, &n) != NET_SENT_ALL)
                return;
        o->head_off += n;
        if (o->head_off == o->head.n) {
                buf_clear(&o->head);
                o->head_off = 0;
        }
}

void http_req_extend_interim(struct http_req *rq, struct http_interim *x)
{
        struct exchange *ex = CONTAINER_OF(rq, struct exchange, rq);
        ASSERT(http_req_is_received(rq) && !ex->out.begun);
        if (x->spaces == 0)
                buf_adds(&ex->out.head, STR("HTTP/1.1 100 Continue\r\n" FIELD));
        else if (x->spaces % LINE_SPACES == 0)
                buf_adds(&ex->out.head, STR("\r\n" FIELD));
        buf_addc(&ex->out.head, ' ');
        x->spaces++;
        flush(ex);
}

void http_req_end_interim(struct http_req *rq, struct http_interim *x)
{
        if (x->spaces == 0)
                return;
        struct exchange *ex = CONTAINER_OF(rq, struct exchange, rq);
        buf_adds(&ex->out.head, STR("\r\n\r\n"));
        x->spaces = 0;
        flush(ex);
}
