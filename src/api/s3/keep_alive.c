/* api/s3/keep_alive.c: see keep_alive.h. */
#include "api/s3/keep_alive.h"

#include "api/s3/cors.h"
#include "base/list.h"
#include "net/processing.h"
#include "os/background.h"
#include "os/clock.h"
#include "s3/read.h"

#define FIRST_NS (20 * NS_PER_SEC) /* longer than a failover, and shorter than the 30 s that some SDKs wait */
#define EVERY_NS (5 * NS_PER_SEC)
#define TRANSFER_FIRST_NS NS_PER_SEC /* Amazon's SDK for C++ gives up after 3 s with less than a byte per second */
#define TRANSFER_EVERY_NS (200 * NS_PER_MS)
#define DECLARATION "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"

struct s3_keep_alive {
        struct task task;
        struct mutex lock; /* guards the rest, and all waiters */
        struct list waiters;
};

struct s3_waiter {
        struct list link;
        struct s3_keep_alive *keeper;
        struct http_req *rq;
        struct buf lines;
        int64_t due_ns, every_ns;
        bool begun;
};

static struct err *send_spaces(void *arg)
{
        struct s3_keep_alive *k = arg;
        LOCK_SCOPE(&k->lock);
        int64_t now = clock_mono_ns();
        LIST_FOREACH(at, &k->waiters) {
                struct s3_waiter *w = LIST_ENTRY(at, struct s3_waiter, link);
                if (now >= w->due_ns) {
                        w->begun = http_req_keep_alive(w->rq, buf_str(&w->lines), STR(DECLARATION), STR(" "));
                        w->due_ns = now + w->every_ns;
                }
                task_wake_at(&k->task, w->due_ns);
        }
        return NULL;
}

static void hasten(void *waiter)
{
        struct s3_waiter *w = waiter;
        LOCK_SCOPE(&w->keeper->lock);
        w->due_ns = MIN(w->due_ns, clock_mono_ns() + TRANSFER_FIRST_NS);
        w->every_ns = TRANSFER_EVERY_NS;
        task_wake_at(&w->keeper->task, w->due_ns);
}

struct err *s3_keep_alive_transfer(struct s3_req *q)
{
        if (q->waiter != NULL)
                hasten(q->waiter);
        return q->passed_on ? http_req_send_processing(q->r->rq) : NULL;
}

struct err *s3_keep_alive_new(struct s3_keep_alive **ret)
{
        struct s3_keep_alive *k = calloc(1, sizeof(*k));
        if (k == NULL)
                return err_static(ERR_NO_MEMORY);
        mutex_init(&k->lock, "api.keep-alive", RANK_LEAF);
        list_init(&k->waiters);
        struct err *e = task_start(&k->task, "s3-keep-alive", NS_PER_SEC, send_spaces, k);
        if (e != NULL) {
                s3_keep_alive_free(k);
                return e;
        }
        *ret = k;
        return NULL;
}

void s3_keep_alive_free(struct s3_keep_alive *k)
{
        if (k == NULL)
                return;
        task_stop(&k->task);
        mutex_fini(&k->lock);
        free(k);
}

static bool may_take_long(enum s3_op op)
{
        return op == S3_OP_COPY_OBJECT || op == S3_OP_UPLOAD_PART_COPY || op == S3_OP_COMPLETE_UPLOAD;
}

struct err *s3_keep_alive_during(struct s3_req *q, s3_handler_fn *fn)
{
        struct s3_keep_alive *k = q->r->api->s3_keep_alive;
        struct http_req *rq = q->r->rq;
        if (!may_take_long(q->t.op))
                return fn(q);
        /* The worker must not read from the connection while the thread writes to it. */
        if (rq->body_length != 0 && rq->body_mem.p == NULL) {
                if (rq->body_length < 0 || (uint64_t)rq->body_length > S3_READ_COMPLETE_MAX)
                        return fn(q);
                TRY(api_reserve(q->r, (size_t)rq->body_length));
                TRY(http_req_read_all(rq, S3_READ_COMPLETE_MAX, &rq->body_mem));
        }
        struct s3_waiter w = { .keeper = k, .rq = rq, .lines = BUF_INIT, .due_ns = clock_mono_ns() + FIRST_NS, .every_ns = EVERY_NS };
        buf_printf(&w.lines, "Content-Type: application/xml\r\nx-amz-request-id: %s\r\n", q->id);
        s3_cors_response_lines(q, &w.lines);
        mutex_lock(&k->lock);
        list_append(&k->waiters, &w.link);
        mutex_unlock(&k->lock);
        q->waiter = &w;
        http_watch_processing(hasten, &w);
        struct err *e = fn(q);
        http_watch_processing(NULL, NULL);
        q->waiter = NULL;
        mutex_lock(&k->lock);
        list_remove(&w.link);
        mutex_unlock(&k->lock);
        q->kept_alive = w.begun;
        buf_fini(&w.lines);
        return e;
}

void s3_keep_alive_finish(struct s3_req *q)
{
        struct http_resp *rs = q->r->rs;
        if (q->kept_alive && rs->kind == BODY_MEM && str_starts(rs->mem, STR(DECLARATION)))
                rs->mem = str_skip(rs->mem, sizeof(DECLARATION) - 1);
}
