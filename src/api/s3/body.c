/* api/s3/body.c: bodies on their way to a handler: out of the client's encoding, with every promise
 * about them checked (s3/body.h).
 *
 * A content that is still to come is taken as it comes (docs/design/network.md): a
 * slow client holds no worker. What is here already, and the file of a browser's form, is read in
 * one go. */
#include "api/s3/body.h"

#include "api/request/body.h"
#include "api/request/message.h"
#include "api/request/request.h"
#include "api/s3/request.h"
#include "net/receive.h"
#include "s3/post.h"

/* ---- read by who waits ---- */

/* Whose fault a body is that ended with e. */
static void blame(struct s3_req *q, const struct err *e)
{
        if (q->body.fault.code != S3_OK)
                q->fault = q->body.fault;
        else if (q->form != NULL && q->form->fault.code != S3_OK)
                q->fault = q->form->fault;
        else if (e->code == ERR_CLOSED)
                s3_fault_set(&q->fault, S3_INCOMPLETE_BODY, NULL);
        else if (e->code == ERR_TIMEOUT)
                s3_fault_set(&q->fault, S3_REQUEST_TIMEOUT, NULL);
}

struct err *s3_read(struct s3_req *q, void *p, size_t n, size_t *ret_n)
{
        struct err *e = s3_body_read(&q->body, p, n, ret_n);
        if (e != NULL && e->code != ERR_BUSY)
                blame(q, e);
        return e;
}

struct err *s3_read_all(struct s3_req *q, size_t max, struct str *ret)
{
        AUTO_BUF struct buf b = BUF_INIT;
        if (q->whole_body.p != NULL) {
                *ret = q->whole_body;
                return NULL;
        }
        for (;;) {
                char *p = buf_reserve(&b, 16384);
                size_t n;
                if (p == NULL)
                        return err_static(ERR_NO_MEMORY);
                TRY(s3_read(q, p, 16384, &n));
                b.n += n;
                if (n == 0)
                        break;
                if (b.n > max)
                        return s3_refuse(q, S3_MAX_MESSAGE_LENGTH, "Your request was too big: its body can have at most %zu bytes", max);
                if (b.n > 16384)
                        TRY(api__reserve_message(q->r, n));
        }
        TRY(api_reserve(q->r, api__xml_cost(buf_str(&b))));
        char *text = arena_dup(q->r->arena, b.p, b.n);
        if (text == NULL)
                return err_static(ERR_NO_MEMORY);
        *ret = q->whole_body = (struct str){ text, b.n };
        return NULL;
}

/* ---- taken as it comes ---- */

#define STEP ((size_t)64 * 1024) /* of what is copied */

bool s3_is_upload(const struct s3_req *q)
{
        return (q->t.op == S3_OP_PUT_OBJECT || q->t.op == S3_OP_UPLOAD_PART) && q->form == NULL;
}

struct taking {
        struct s3_req *q;
        sink_fn *take;
        s3_taken_fn *taken;
        void *arg;
        struct str piece; /* came, and is not decoded yet */
        bool ended;       /* no more comes */
};

/* The source of q's body: source_fn. */
static struct err *read_piece(void *arg, void *p, size_t n, size_t *ret_n)
{
        struct taking *t = arg;
        if (t->piece.n == 0 && !t->ended)
                return err_static(ERR_BUSY);
        n = MIN(n, t->piece.n);
        if (n > 0)
                memcpy(p, t->piece.p, n);
        t->piece = str_skip(t->piece, n);
        *ret_n = n;
        return NULL;
}

/* Decodes what there is, and hands it over: where it lies, if it can. */
static struct err *hand_over(struct taking *t)
{
        AUTO_FREE char *step = malloc(STEP);
        if (step == NULL)
                return err_static(ERR_NO_MEMORY);
        for (;;) {
                struct str run;
                size_t n;
                struct err *e = s3_body_borrow(&t->q->body, &t->piece, &run);
                if (e != NULL)
                        blame(t->q, e);
                TRY(e);
                if (run.n > 0) {
                        TRY(t->take(t->arg, run.p, run.n));
                        continue;
                }
                e = s3_read(t->q, step, STEP, &n);
                if (err_code(e) == ERR_BUSY) {
                        err_free(e);
                        return NULL;
                }
                TRY(e);
                if (n == 0)
                        return NULL;
                TRY(t->take(t->arg, step, n));
        }
}

static struct err *on_piece(void *arg, const void *p, size_t n)
{
        struct taking *t = arg;
        t->piece = (struct str){ p, n };
        return hand_over(t);
}

static struct err *on_end(struct api_req *r, void *arg, struct err *e)
{
        struct taking *t = arg;
        struct s3_req *q = t->q;
        (void)r;
        t->ended = true;
        if (e == NULL)
                e = hand_over(t);
        else if (q->fault.code == S3_OK)
                blame(q, e);
        q->answer(q, t->taken(q, t->arg, e));
        return NULL;
}

static bool is_read_at_once(const struct s3_req *q)
{
        const struct http_req *rq = q->r->rq;
        return rq->body_mem.p != NULL || rq->body_length == 0 || q->form != NULL || q->held != NULL;
}

void s3_body_into(struct s3_req *q, lend_fn *lend, void *lender)
{
        const struct s3_body_rules *rules = &q->body.rules;
        bool plain = rules->payload == S3_PAYLOAD_UNSIGNED || rules->payload == S3_PAYLOAD_SHA256;
        if (plain && rules->length > 0 && rules->length == q->r->rq->body_length &&
            !is_read_at_once(q))
                http_req_borrow(q->r->rq, lend, lender);
}

struct err *s3_take_body(struct s3_req *q, sink_fn *take, s3_taken_fn *taken, void *arg)
{
        struct taking *t = arena_new(q->r->arena, struct taking);
        if (t == NULL)
                return taken(q, arg, err_static(ERR_NO_MEMORY));
        *t = (struct taking){ .q = q, .take = take, .taken = taken, .arg = arg };
        if (is_read_at_once(q))
                return taken(q, arg, hand_over(t));
        q->body.source = read_piece;
        q->body.arg = t;
        return api__body_take(q->r, on_piece, on_end, t);
}
