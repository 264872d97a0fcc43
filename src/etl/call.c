/* etl/call.c: one object through one transformer.
 *
 * Push: the object is the body of a PUT. Pull: a GET names it, and the transformer fetches it (pull.c). One that wants a
 * file gets the path of one in its scratch directory. The answer is taken whole before anybody sees it: a transformer
 * that ends in the middle leaves nothing. */
#include <stdio.h>
#include <unistd.h>

#include "etl/transformer.h"
#include "os/backoff.h"
#include "os/clock.h"
#include "os/file.h"

#define PIECE ((size_t)64 * 1024)
#define TRIES 10u
#define TEXT_MAX 2000u

struct body {
        const struct etl_input *in;
        uint64_t at;
};

static struct err *body_read(void *arg, void *p, size_t n, size_t *ret_n)
{
        struct body *b = arg;
        *ret_n = (size_t)MIN((uint64_t)n, b->in->size - b->at);
        if (*ret_n > 0)
                TRY(b->in->read(b->in->arg, b->at, p, *ret_n));
        b->at += *ret_n;
        return NULL;
}

static struct err *body_rewind(void *arg)
{
        ((struct body *)arg)->at = 0;
        return NULL;
}

/* Has the object be the request's body: little leaves together with the head. *few is the caller's to free. */
static struct err *set_body(struct http_client_request *rq, struct body *b, char **few)
{
        size_t n = (size_t)b->in->size;
        if (b->in->size > PIECE) {
                rq->body_read = body_read;
                rq->body_rewind = body_rewind;
                rq->body_arg = b;
                rq->body_length = (int64_t)b->in->size;
                return NULL;
        }
        *few = malloc(MAX(n, (size_t)1));
        if (*few == NULL)
                return err_static(ERR_NO_MEMORY);
        rq->body = (struct str){ *few, n };
        return n > 0 ? b->in->read(b->in->arg, 0, *few, n) : NULL;
}

/* ---- the request ---- */

static struct err *write_target(const struct transformer *t, struct str args, const struct etl_input *in, const char *file, struct buf *b)
{
        char uname[192];
        buf_addc(b, '/');
        if (t->spec.way == ETL_PULL) {
                buf_add_percent(b, str_of(bck_uname(in->bck, uname)), false);
                buf_add_percent(b, in->object, false);
        } else {
                buf_printf(b, "%s/", in->bck->name);
                buf_add_percent(b, in->object, true);
        }
        if (args.n > 0) {
                buf_adds(b, STR("?etl_args="));
                buf_add_percent(b, args, false);
        }
        if (file != NULL) {
                AUTO_BUF struct buf once = BUF_INIT;
                buf_add_percent(&once, str_of(file), false);
                buf_printf(b, "%setl_fqn=", args.n > 0 ? "&" : "?");
                buf_add_percent(b, buf_str(&once), false); /* wire: escaped twice */
                TRY(buf_err(&once));
        }
        return buf_err(b);
}

static struct err *take_result(struct transformer *t, struct http_reply *reply, struct flow_spool *out)
{
        AUTO_FREE char *p = malloc(PIECE);
        uint64_t size = 0;
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        for (;;) {
                size_t n;
                TRY(http_reply_read(reply, p, PIECE, &n));
                if (n == 0)
                        return NULL;
                TRY(etl__take(t, out, &size, p, n));
        }
}

/* The reason that it gives: {"detail"} or {"error"} of the server classes, else the text itself. */
static struct err *refusal(struct http_reply *reply)
{
        AUTO_BUF struct buf b = { .limit = TEXT_MAX };
        AUTO_JSON json_t *j = NULL;
        char piece[1024];
        size_t n = 1;
        int status = http_reply_status(reply);
        struct err *e = NULL;
        while (e == NULL && n > 0 && b.n + sizeof(piece) <= TEXT_MAX) {
                e = http_reply_read(reply, piece, sizeof(piece), &n);
                if (e == NULL)
                        buf_add(&b, piece, n);
        }
        err_free(e);
        struct str text = str_trim(buf_str(&b)), detail = STR_NONE;
        e = json_parse(text, TEXT_MAX, &j);
        err_free(e);
        if (j != NULL)
                detail = json_str(json_object_get(j, json_object_get(j, "detail") != NULL ? "detail" : "error"));
        if (detail.n > 0)
                text = detail;
        return err_new(ERR_INVALID, STR_FMT " (status %d)", STR_ARG(text), status);
}

/* *ret_again: it asks for the same once more. */
static struct err *ask(struct transformer *t, const struct http_client_request *rq, struct etl_attempt *a, bool *ret_again)
{
        AUTO_REPLY struct http_reply *reply = NULL;
        TRY(http_client_send(t->client, rq, &reply));
        int status = http_reply_status(reply);
        *ret_again = status == 503 && str_eq(http_reply_header(reply, STR("Ais-Etl-Retry-Reason")), STR("direct-put-transient"));
        if (status == 204 && http_reply_header(reply, STR("Ais-Direct-Put-Length")).n == 0)
                return err_static(ETL_DROPPED);
        if (status != 200)
                return refusal(reply);
        etl__set_type(a->in, http_reply_header(reply, STR("Content-Type")));
        return take_result(t, reply, a->out);
}

static struct err *ask_patiently(struct transformer *t, struct http_client_request *rq, struct etl_attempt *a, int64_t deadline_ns)
{
        struct backoff retry = { .first_ns = 100 * NS_PER_MS, .max_ns = NS_PER_SEC, .attempts = TRIES, .deadline_ns = deadline_ns };
        for (;;) {
                bool again = false;
                rq->total_timeout_ns = MAX(deadline_ns - clock_mono_ns(), NS_PER_MS);
                struct err *e = ask(t, rq, a, &again);
                if (!again || !backoff_wait(&retry) || clock_mono_ns() >= deadline_ns)
                        return e;
                err_free(e);
                if (rq->body_rewind != NULL)
                        TRY(rq->body_rewind(rq->body_arg));
        }
}

/* ---- an object in a file ---- */

static struct err *write_file(struct transformer *t, const struct etl_input *in, char path[static 4096])
{
        struct str name = in->object;
        const char *slash = name.n > 0 ? memrchr(name.p, '/', name.n) : NULL;
        AUTO_FREE char *p = malloc(PIECE);
        AUTO_FD int fd = -1;
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        if (slash != NULL)
                name = str_skip(name, (size_t)(slash - name.p) + 1);
        TRY(etl__warden_file(t->warden, name, &fd, path));
        for (uint64_t at = 0; at < in->size;) {
                size_t n = (size_t)MIN((uint64_t)PIECE, in->size - at);
                TRY(in->read(in->arg, at, p, n));
                TRY_WRAP(file_write_full(fd, p, n), "write the object to a file (\"scratch\" in the --etl file)");
                at += n;
        }
        return NULL;
}

/* ---- the whole ---- */

static struct err *call(struct transformer *t, struct etl_attempt *a, struct http_endpoint at, const char *file, int64_t deadline_ns)
{
        const struct etl_input *in = a->in;
        AUTO_BUF struct buf target = BUF_INIT, uname = BUF_INIT;
        AUTO_FREE char *few = NULL;
        struct body body = { .in = in };
        struct flight flight;
        char bucket[192];
        TRY(write_target(t, a->args, in, file, &target));
        struct http_client_request rq = { .method = t->spec.way == ETL_PULL ? "GET" : "PUT",
                                          .endpoint = at,
                                          .target = buf_str(&target),
                                          .idle_timeout_ns = t->spec.object_ns,
                                          .replay_any = true };
        if (t->spec.way != ETL_PULL && file != NULL)
                rq.body = STR("");
        if (t->spec.way != ETL_PULL && file == NULL)
                TRY(set_body(&rq, &body, &few));
        if (t->spec.way != ETL_PULL)
                return ask_patiently(t, &rq, a, deadline_ns);
        buf_printf(&uname, "%s" STR_FMT, bck_uname(in->bck, bucket), STR_ARG(in->object));
        TRY(buf_err(&uname));
        etl__flight_begin(t, &flight, buf_str(&uname), in);
        struct err *e = ask_patiently(t, &rq, a, deadline_ns);
        etl__flight_end(t, &flight);
        return e;
}

struct err *etl__call_http(struct transformer *t, struct etl_attempt *a, struct http_endpoint at, int64_t deadline_ns)
{
        char path[4096] = "";
        struct err *e = t->spec.by_file ? write_file(t, a->in, path) : NULL;
        if (e == NULL)
                e = call(t, a, at, t->spec.by_file ? path : NULL, deadline_ns);
        if (path[0] != '\0')
                etl__warden_forget(t->warden, path);
        return e;
}

struct err *etl__attempt_restart(struct transformer *t, struct etl_attempt *a)
{
        flow_spool_free(a->out);
        a->out = NULL;
        TRY(flow_spool_new(t->all->node, -1, &a->out));
        if (a->in->encryption != NULL)
                flow_spool_protect(a->out, a->in->encryption);
        return NULL;
}
