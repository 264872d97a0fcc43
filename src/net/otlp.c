/* net/otlp.c: see otlp.h. Source: the OTLP specification, section "OTLP/HTTP". */
#define LOG_FOLDER "traces"
#include "net/otlp.h"

#include <fcntl.h>
#include <stdlib.h>

#include "base/log.h"
#include "net/http_client.h"
#include "os/background.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/secret.h"
#include "os/tls.h"
#include "os/trace.h"

#define EVERY_NS (200 * NS_PER_MS)
#define CONNECT_NS (2 * NS_PER_SEC)
#define CALL_NS (10 * NS_PER_SEC)
#define LAST_BATCH_NS (2 * NS_PER_SEC)
#define TRIES 3u
#define RETRY_AFTER_MAX_S 30u
#define TOKEN_MAX ((size_t)16 * 1024)
#define RESPONSE_MAX ((size_t)64 * 1024)

/* Where spans go. Immutable. */
struct receiver {
        struct arena arena;
        struct str url, token_header, token_file, refusal;
        bool skip_verify;
        struct trace_attr *resource;
        size_t nresource;
};

struct otlp {
        /* owned by the task */
        struct receiver *to;
        struct tls_ctx *tls;
        struct http_client *client;
        struct buf spans;

        struct task task;
        _Atomic int64_t stop_ns; /* 0: running; else the deadline for the last batch */
        struct mutex lock;       /* guards the rest */
        struct receiver *_Atomic next; /* replaces `to`; also read without the lock */
        char failure[256];
};

static void receiver_free(struct receiver *r)
{
        if (r != NULL)
                arena_fini(&r->arena);
        free(r);
}

static bool keep(struct receiver *r, const char *text, struct str *ret)
{
        *ret = str_arena(&r->arena, str_of(text));
        return ret->p != NULL;
}

/* Null when out of memory. */
static struct receiver *receiver_new(const struct otlp_settings *s)
{
        struct receiver *r = calloc(1, sizeof(*r));
        const char *key;
        json_t *value;
        if (r == NULL)
                return NULL;
        arena_init(&r->arena, 1024, 0);
        r->skip_verify = s->skip_verify;
        r->resource = arena_zalloc(&r->arena, (json_object_size(s->resource) + 1) * sizeof(*r->resource));
        bool ok = r->resource != NULL && keep(r, s->url, &r->url) && keep(r, s->token_header, &r->token_header) &&
                  keep(r, s->token_file, &r->token_file) && keep(r, s->refusal, &r->refusal);
        json_object_foreach(s->resource, key, value) {
                struct str name;
                ok = ok && keep(r, key, &name) && keep(r, json_string_value(value), &r->resource[r->nresource].text);
                if (ok)
                        r->resource[r->nresource++].key = name.p;
        }
        if (ok)
                return r;
        receiver_free(r);
        return NULL;
}

/* ---- one batch ---- */

/* Finds a varint (*ret_number) or length-delimited (*ret_bytes) field. The responses have no other types. */
static void find_field(struct str message, uint64_t field, uint64_t *ret_number, struct str *ret_bytes)
{
        for (struct buf_reader r = buf_reader_of(message); !r.bad && r.p != r.end;) {
                uint64_t tag = buf_get_varint(&r), number = buf_get_varint(&r);
                if ((tag & 7) != 0 && (tag & 7) != 2)
                        return;
                struct str bytes = buf_get_bytes(&r, (tag & 7) == 2 ? (size_t)number : 0);
                if (!r.bad && tag == field << 3)
                        *ret_number = number;
                if (!r.bad && tag == (field << 3 | 2))
                        *ret_bytes = bytes;
        }
}

uint64_t otlp_rejected(struct str response, struct str *ret_why)
{
        struct str partial_success = STR_NONE, other;
        uint64_t rejected = 0, unused;
        *ret_why = STR_NONE;
        find_field(response, 1, &unused, &partial_success);
        find_field(partial_success, 1, &rejected, &other);
        find_field(partial_success, 2, &unused, ret_why);
        return rejected;
}

static bool is_interrupted(void *arg)
{
        struct otlp *x = arg;
        int64_t stop_ns = atomic_load(&x->stop_ns);
        return stop_ns != 0 ? clock_mono_ns() >= stop_ns : atomic_load(&x->next) != NULL;
}

static void disconnect(struct otlp *x)
{
        http_client_free(x->client);
        tls_ctx_free(x->tls);
        x->client = NULL;
        x->tls = NULL;
}

static struct err *make_client(struct otlp *x)
{
        if (x->to->skip_verify && x->tls == NULL)
                TRY(tls_client_new(NULL, true, &x->tls));
        const struct http_client_options o = { .connect_timeout_ns = CONNECT_NS, .total_timeout_ns = CALL_NS, .max_idle = 1,
                                               .tls = x->tls, .interrupted = is_interrupted, .interrupted_arg = x };
        return http_client_new(&o, &x->client);
}

static struct err *make_head(const struct receiver *to, struct buf *head)
{
        AUTO_BUF struct buf file = BUF_INIT;
        buf_adds(head, STR("Content-Type: application/x-protobuf\r\n"));
        if (to->token_header.n == 0)
                return buf_err(head);
        TRY_WRAP(secret_read(to->token_file.p, TOKEN_MAX, &file), "token file");
        struct str token = buf_str(&file);
        if (token.n == 0 || str_find(token, '\n') >= 0 || str_find(token, '\r') >= 0)
                return err_new(ERR_INVALID, "token file %s must have exactly one line", to->token_file.p);
        buf_printf(head, "%s: " STR_FMT "\r\n", to->token_header.p, STR_ARG(token));
        return buf_err(head);
}

struct outcome {
        uint64_t lost;    /* spans that the receiver did not take */
        int64_t retry_ns; /* 0: another try is of no use */
};

static struct err *judge(struct http_reply *reply, struct outcome *o)
{
        AUTO_BUF struct buf body = BUF_INIT;
        int status = http_reply_status(reply);
        uint64_t seconds;
        struct str why;
        if (status != 429 && (status < 502 || status > 504))
                o->retry_ns = 0;
        else if (str_u64(http_reply_header(reply, STR("Retry-After")), &seconds) && seconds > 0)
                o->retry_ns = (int64_t)MIN(seconds, RETRY_AFTER_MAX_S) * NS_PER_SEC;
        if (status < 200 || status > 299)
                return err_new(ERR_UNAVAILABLE, "the receiver responded with status %d", status);
        TRY(http_reply_read_all(reply, RESPONSE_MAX, &body));
        bool protobuf = str_starts(http_reply_header(reply, STR("Content-Type")), STR("application/x-protobuf"));
        uint64_t rejected = otlp_rejected(protobuf ? buf_str(&body) : STR_NONE, &why);
        o->lost = MIN(o->lost, rejected);
        return rejected == 0 ? NULL : err_new(ERR_INVALID, "the receiver rejected spans: " STR_FMT, STR_ARG(why));
}

static struct err *post(struct otlp *x, const struct buf *body, int64_t retry_ns, struct outcome *o)
{
        AUTO_REPLY struct http_reply *reply = NULL;
        AUTO_BUF struct buf head = BUF_INIT;
        struct http_client_request rq = { .method = "POST", .body = buf_str(body), .replay_any = true };
        if (x->to->refusal.n > 0)
                return err_new(ERR_FORBIDDEN, "%s", x->to->refusal.p);
        TRY(buf_err(body));
        TRY(http_endpoint_parse(x->to->url, &rq.endpoint));
        TRY(make_head(x->to, &head));
        if (x->client == NULL)
                TRY(make_client(x));
        rq.target = rq.endpoint.base.n > 0 ? rq.endpoint.base : STR("/");
        rq.head = buf_str(&head);
        o->retry_ns = retry_ns;
        TRY(http_client_send(x->client, &rq, &reply));
        if (http_reply_status(reply) == 404 && !str_ends(rq.target, STR("/v1/traces"))) { /* it may be a base URL, as for the SDKs */
                AUTO_BUF struct buf path = BUF_INIT;
                AUTO_REPLY struct http_reply *second = NULL;
                buf_printf(&path, STR_FMT "%sv1/traces", STR_ARG(rq.target), str_ends(rq.target, STR("/")) ? "" : "/");
                TRY(buf_err(&path));
                rq.target = buf_str(&path);
                TRY(http_client_send(x->client, &rq, &second));
                return judge(second, o);
        }
        return judge(reply, o);
}

static struct err *export(struct otlp *x, struct str spans, size_t count)
{
        AUTO_BUF struct buf body = BUF_INIT;
        trace_encode_request(x->to->resource, x->to->nresource, spans, &body);
        for (unsigned attempt = 1;; attempt++) {
                struct outcome o = { .lost = count };
                struct err *e = post(x, &body, attempt * NS_PER_SEC, &o);
                mutex_lock(&x->lock);
                x->failure[0] = '\0';
                if (e != NULL)
                        err_text(e, x->failure, sizeof(x->failure));
                mutex_unlock(&x->lock);
                if (o.retry_ns == 0 || attempt == TRIES || !task_sleep(&x->task, o.retry_ns)) {
                        trace_count(count - o.lost, o.lost);
                        return e != NULL ? err_wrap(e, "cannot export spans to %s", x->to->url.p) : NULL;
                }
                err_free(e);
        }
}

/* ---- the task ---- */

static void take_settings(struct otlp *x)
{
        struct receiver *next = atomic_exchange(&x->next, NULL);
        if (next == NULL)
                return;
        disconnect(x);
        receiver_free(x->to);
        x->to = next;
        LOCK_SCOPE(&x->lock);
        x->failure[0] = '\0';
}

static struct err *step(void *arg)
{
        struct otlp *x = arg;
        take_settings(x);
        size_t count = trace_take(&x->spans);
        if (x->to == NULL || x->to->url.n == 0)
                return NULL;
        return count > 0 ? export(x, buf_str(&x->spans), count) : TASK_SKIPPED;
}

struct err *otlp_new(struct otlp **ret)
{
        struct otlp *x = calloc(1, sizeof(*x));
        if (x == NULL)
                return err_static(ERR_NO_MEMORY);
        mutex_init(&x->lock, "otlp", RANK_LEAF);
        x->task.retry.first_ns = EVERY_NS;
        *ret = x;
        return NULL;
}

struct err *otlp_configure(struct otlp *x, const struct otlp_settings *s)
{
        LOCK_SCOPE(&x->lock);
        if (x->task.thread == NULL && s->url[0] == '\0')
                return NULL;
        struct receiver *r = receiver_new(s);
        if (r == NULL)
                return err_static(ERR_NO_MEMORY);
        receiver_free(atomic_exchange(&x->next, r));
        task_wake(&x->task);
        return task_start(&x->task, "traces", EVERY_NS, step, x);
}

const char *otlp_failure(struct otlp *x, char buf[static 256])
{
        LOCK_SCOPE(&x->lock);
        return memcpy(buf, x->failure, sizeof(x->failure));
}

void otlp_free(struct otlp *x)
{
        if (x == NULL)
                return;
        x->stop_ns = clock_mono_ns() + LAST_BATCH_NS;
        task_stop(&x->task);
        log_err(LOG_WARN, LOG_FOLDER, step(x), "shutdown");
        buf_fini(&x->spans);
        disconnect(x);
        receiver_free(x->to);
        receiver_free(x->next);
        mutex_fini(&x->lock);
        free(x);
}
