/* api/request/traffic.c: see traffic.h. */
#define LOG_FOLDER "requests"
#include "api/request/traffic.h"

#include <stdlib.h>

#include "api/request/audit.h"
#include "api/request/author.h"
#include "api/state.h"
#include "base/log.h"
#include "os/background.h"
#include "os/clock.h"
#include "os/random.h"

#define RING ((size_t)2 * 1024 * 1024) /* what a loop may log between two writes */
#define LINE_MAX 3072u
#define TEXT_MOST ((size_t)OBJECT_NAME_MAX)
#define WRITE_EVERY_NS (50 * NS_PER_MS)

struct traffic_loop {
        struct traffic *t;
        struct traffic_loop *next;
        struct ring ring, audit;
        uint32_t period;
        struct heavy by[TRAFFIC_BY_COUNT];
};
enum mode { LOG_NONE, LOG_ERRORS, LOG_ALL };
struct traffic {
        _Atomic uint64_t failed[2][TRAFFIC_FAILURES]; /* [1]: of reads */
        _Atomic int mode;
        _Atomic int64_t slow_ns; /* 0: none is slow */
        struct audit *audit;     /* null: none */
        struct task task;
        struct traffic_loop *_Atomic loops; /* it only grows */
};

/* ---- the task ---- */

static void write_line(void *unused, struct str line)
{
        (void)unused;
        log_write(LOG_INFO, LOG_FOLDER, "%.*s", (int)line.n, line.p);
}

static void write_lines(struct ring *r)
{
        ring_take(r, write_line, NULL);
        uint64_t dropped = ring_dropped(r);
        if (dropped > 0)
                log_warn("%llu requests were not logged: the log cannot keep up",
                         (unsigned long long)dropped);
}

static void write_all(struct traffic *t)
{
        for (struct traffic_loop *l = atomic_load(&t->loops); l != NULL; l = l->next) {
                write_lines(&l->ring);
                if (t->audit != NULL)
                        audit_write(t->audit, &l->audit);
        }
}

static bool is_on(struct traffic *t)
{
        return t->audit != NULL || atomic_load(&t->mode) != LOG_NONE ||
               atomic_load(&t->slow_ns) > 0;
}

static struct err *step(void *arg)
{
        struct traffic *t = arg;
        write_all(t);
        if (is_on(t))
                task_wake_at(&t->task, clock_mono_ns() + WRITE_EVERY_NS);
        return NULL;
}

struct err *traffic_start(struct audit *audit, struct traffic **ret)
{
        struct traffic *t = calloc(1, sizeof(*t));
        if (t == NULL)
                return err_static(ERR_NO_MEMORY);
        t->audit = audit;
        task_wake(&t->task);
        struct err *e = task_start(&t->task, "request-log", 0, step, t);
        if (e != NULL) {
                traffic_stop(t);
                return e;
        }
        *ret = t;
        return NULL;
}

void traffic_stop(struct traffic *t)
{
        if (t == NULL)
                return;
        task_stop(&t->task);
        write_all(t);
        for (struct traffic_loop *l = atomic_load(&t->loops), *next; l != NULL; l = next) {
                next = l->next;
                free(l->ring.p);
                free(l->audit.p);
                free(l);
        }
        free(t);
}

void traffic_follow(struct traffic *t, const struct config *c)
{
        const char *mode = config_str_at(c, CONFIG_O_LOG_REQUESTS);
        atomic_store(&t->mode, strcmp(mode, "all") == 0      ? LOG_ALL
                               : strcmp(mode, "errors") == 0 ? LOG_ERRORS
                                                             : LOG_NONE);
        atomic_store(&t->slow_ns, config_int_at(c, CONFIG_O_LOG_SLOW_REQUESTS));
        task_wake(&t->task);
}

struct traffic_loop *traffic_loop_new(struct traffic *t)
{
        struct traffic_loop *l = calloc(1, sizeof(*l));
        if (l == NULL)
                return NULL;
        l->t = t;
        l->ring.size = RING;
        l->audit.size = AUDIT_RING;
        for (unsigned i = 0; i < TRAFFIC_BY_COUNT; i++)
                l->by[i].seed = random_u64();
        l->next = atomic_load(&t->loops);
        while (!atomic_compare_exchange_weak(&t->loops, &l->next, l))
                ;
        return l;
}

/* ---- one request ---- */

/* As it is if it is one plain word, else in quotes, as in JSON. */
static void add_text(struct buf *b, const char *name, struct str s)
{
        if (s.n == 0)
                s = STR("-");
        s.n = MIN(s.n, TEXT_MOST);
        bool plain = true;
        for (size_t i = 0; plain && i < s.n; i++)
                plain = s.p[i] > ' ' && s.p[i] < 0x7f && strchr("\"\\=", s.p[i]) == NULL;
        buf_printf(b, " %s=", name);
        if (plain)
                buf_adds(b, s);
        else
                json_quote(b, s);
}

/* Never the query: it may prove who asks. */
static void log_request(struct traffic_loop *l, const struct http_req *rq, int status,
                        uint64_t sent, uint64_t received, int64_t took_ns, bool complete)
{
        char room[LINE_MAX];
        struct buf b = { room, 0, sizeof(room), sizeof(room), false };
        const struct http_subject *about = &rq->about;
        buf_adds(&b, rq->head->method_text.n > 0 ? rq->head->method_text : STR("-"));
        buf_printf(&b, " status=%d sent=%llu received=%llu ms=%lld.%03lld", status,
                   (unsigned long long)sent, (unsigned long long)received,
                   (long long)(took_ns / NS_PER_MS), (long long)(took_ns / 1000 % 1000));
        add_text(&b, "client", api__bare_address(str_of(rq->peer)));
        add_text(&b, "user", about->user);
        if (about->bucket.n > 0)
                add_text(&b, "bucket", about->bucket);
        if (about->object.n > 0)
                add_text(&b, "object", about->object);
        if (about->bucket.n == 0)
                add_text(&b, "path", rq->path);
        if (!complete)
                buf_adds(&b, STR(" broken=yes"));
        char *line = ring_begin(&l->ring, b.n);
        if (line == NULL)
                return;
        memcpy(line, b.p, b.n);
        ring_end(&l->ring);
}

const char *traffic_refusal(const struct http_req *rq)
{
        const struct api_loop *h = rq->loop_ctx;
        const struct traffic_loop *l = h != NULL ? h->traffic : NULL;
        if (LIKELY(l == NULL || l->t->audit == NULL || audit_is_ready(l->t->audit, &l->audit)) ||
            str_eq(rq->path, STR("/metrics")) || str_starts(rq->path, STR("/v1/health")))
                return NULL;
        return "the audit log cannot be written, and --audit-required is set";
}

/* Each gateway sends one every few seconds, for no user. */
static bool is_gateway_report(const struct http_req *rq)
{
        return rq->method == HTTP_POST && str_eq(rq->path, STR("/v1/gateways")) && rq->about.bucket.n == 0;
}

static void count_failure(struct traffic *t, const struct http_req *rq, int status)
{
        if (status == 501 || status == 505 || str_starts(rq->path, STR("/v1/health")) || str_starts(rq->path, STR("/minio/health/")) ||
            is_gateway_report(rq))
                return;
        enum traffic_failure why = status == 503 ? TRAFFIC_UNAVAILABLE : status == 507 ? TRAFFIC_NO_SPACE : TRAFFIC_ERROR;
        atomic_fetch_add_explicit(&t->failed[rq->method == HTTP_GET || rq->method == HTTP_HEAD][why], 1, memory_order_relaxed);
}

uint64_t traffic_failed(const struct traffic *t, bool reads, enum traffic_failure why)
{
        return atomic_load_explicit(&t->failed[reads][why], memory_order_relaxed);
}

void traffic_count(struct traffic_loop *l, const struct http_req *rq, int status, uint64_t sent,
                   bool complete)
{
        if (UNLIKELY(l == NULL))
                return;
        const struct http_subject *about = &rq->about;
        uint64_t received = MAX(about->received, (uint64_t)MAX(rq->body_length, 0));
        int mode = atomic_load_explicit(&l->t->mode, memory_order_relaxed);
        int64_t slow_ns = atomic_load_explicit(&l->t->slow_ns, memory_order_relaxed);
        if (UNLIKELY(mode != LOG_NONE || slow_ns > 0)) {
                int64_t took_ns = clock_mono_ns() - rq->start_ns;
                if (mode == LOG_ALL || (mode == LOG_ERRORS && (status >= 400 || !complete)) ||
                    (slow_ns > 0 && took_ns >= slow_ns))
                        log_request(l, rq, status, sent, received, took_ns, complete);
        }
        if (UNLIKELY(status >= 500))
                count_failure(l->t, rq, status);
        struct str client = api__bare_address(str_of(rq->peer));
        if (UNLIKELY(l->t->audit != NULL) && !is_gateway_report(rq))
                audit_note(&l->audit, rq, client, status);
        if (status == 301 || status == 307) /* it is counted where it is answered */
                return;
        l->period = MAX(l->period, (uint32_t)(rq->start_ns / TRAFFIC_PERIOD_NS));
        heavy_add(&l->by[TRAFFIC_CLIENT], client, l->period, sent + received);
        heavy_add(&l->by[TRAFFIC_USER], about->user, l->period, sent + received);
        if (about->bucket.n > 0)
                heavy_add(&l->by[TRAFFIC_BUCKET], about->bucket, l->period, sent + received);
}

/* ---- who does most ---- */

struct err *traffic_busiest(const struct traffic *t, enum traffic_by by, unsigned more,
                            struct heavy_one **ret, unsigned *ret_n)
{
        struct traffic_loop *first = atomic_load(&t->loops);
        uint32_t period = (uint32_t)(clock_mono_ns() / TRAFFIC_PERIOD_NS);
        unsigned nloops = 0, n = 0;
        for (const struct traffic_loop *l = first; l != NULL; l = l->next)
                nloops++;
        struct heavy_one *list = calloc((size_t)nloops * HEAVY_MAX + more + 1, sizeof(*list));
        if (list == NULL)
                return err_static(ERR_NO_MEMORY);
        for (const struct traffic_loop *l = first; l != NULL; l = l->next)
                n = heavy_read(&l->by[by], period, list, n);
        *ret = list;
        *ret_n = n;
        return NULL;
}
