/* api/request/audit_hook.c: see audit_hook.h. */
#define LOG_FOLDER "audit"
#include "api/request/audit_hook.h"

#include <stdlib.h>

#include "base/buf.h"
#include "base/log.h"
#include "net/http_client.h"
#include "os/clock.h"
#include "os/thread.h"

#define BODY_MOST ((size_t)1 << 20)
#define CALL_NS (10 * NS_PER_SEC)
#define AGAIN_NS (NS_PER_SEC / 2) /* after a failure, then twice as long each time */
#define AGAIN_MOST_NS (30 * NS_PER_SEC)
#define END_NS (5 * NS_PER_SEC)

struct audit_hook {
        char *url;
        struct http_client *client;
        struct thread *thread;
        struct mutex lock; /* guards the rest */
        struct cond changed;
        struct buf waiting;
        uint64_t count;    /* of lines in it and on their way */
        size_t sending;    /* bytes on their way */
        bool ending;
        int64_t end_ns;
        char failure[200]; /* of the last try; "": it went well */
};

static struct err *post(struct audit_hook *h, struct str lines)
{
        AUTO_REPLY struct http_reply *reply = NULL;
        struct http_client_request rq = { .method = "POST", .head = STR("Content-Type: application/x-ndjson\r\n"), .body = lines,
                                          .replay_any = true };
        TRY(http_endpoint_parse(str_of(h->url), &rq.endpoint));
        rq.target = rq.endpoint.base.n > 0 ? rq.endpoint.base : STR("/");
        TRY(http_client_send(h->client, &rq, &reply));
        int status = http_reply_status(reply);
        return status >= 200 && status < 300 ? NULL : err_new(ERR_UNAVAILABLE, "the response has status %d", status);
}

/* Whole lines, as many as go into one request. */
static size_t portion(struct str all, uint64_t *ret_lines)
{
        size_t n = 0;
        *ret_lines = 0;
        for (size_t i = 0; i < all.n && (i < BODY_MOST || n == 0); i++)
                if (all.p[i] == '\n') {
                        n = i + 1;
                        ++*ret_lines;
                }
        return n;
}

/* False: there is no time for another try. */
static bool rest(struct audit_hook *h, int64_t ns)
{
        int64_t until = clock_mono_ns() + ns, end_ns;
        mutex_lock(&h->lock);
        while (!h->ending && cond_wait_until(&h->changed, &h->lock, until))
                ;
        end_ns = h->ending ? h->end_ns : INT64_MAX;
        mutex_unlock(&h->lock);
        if (end_ns != INT64_MAX)
                clock_sleep_ns(AGAIN_NS / 5);
        return clock_mono_ns() < end_ns;
}

static void note(struct audit_hook *h, struct err *e)
{
        char text[sizeof(h->failure)] = "";
        if (e != NULL)
                err_text(e, text, sizeof(text));
        mutex_lock(&h->lock);
        bool news = (h->failure[0] != '\0') != (e != NULL);
        str_copy(h->failure, sizeof(h->failure), str_of(text));
        mutex_unlock(&h->lock);
        if (news && e != NULL)
                log_warn("the server of --audit does not accept audit records; they are queued: %s",
                         text);
        else if (news)
                log_info("the server of --audit accepts audit records again");
        err_free(e);
}

/* Until it is taken. False: the end came first. */
static bool deliver(struct audit_hook *h, struct str lines)
{
        for (int64_t again = AGAIN_NS;; again = MIN(2 * again, AGAIN_MOST_NS)) {
                struct err *e = post(h, lines);
                bool done = e == NULL;
                note(h, e);
                if (done)
                        return true;
                if (!rest(h, again))
                        return false;
        }
}

/* Takes what waits; false: it ends, and nothing does. */
static bool take(struct audit_hook *h, struct buf *ret)
{
        LOCK_SCOPE(&h->lock);
        h->sending = 0;
        while (!h->ending && h->waiting.n == 0)
                cond_wait(&h->changed, &h->lock);
        struct buf empty = *ret;
        *ret = h->waiting;
        h->waiting = empty;
        h->sending = ret->n;
        return ret->n > 0;
}

static void run(void *arg)
{
        struct audit_hook *h = arg;
        AUTO_BUF struct buf lines = BUF_INIT;
        bool going = true;
        while (going && take(h, &lines)) {
                struct str left = buf_str(&lines);
                while (going && left.n > 0) {
                        uint64_t count;
                        size_t n = portion(left, &count);
                        going = deliver(h, (struct str){ left.p, n });
                        left = str_skip(left, n);
                        LOCK_SCOPE(&h->lock);
                        h->count -= going ? count : 0;
                }
                buf_clear(&lines);
        }
}

struct err *audit_hook_start(const char *url, struct audit_hook **ret)
{
        struct http_endpoint unused;
        const struct http_client_options o = { .connect_timeout_ns = CALL_NS, .total_timeout_ns = CALL_NS, .max_idle = 1 };
        TRY(http_endpoint_parse(str_of(url), &unused));
        struct audit_hook *h = calloc(1, sizeof(*h));
        if (h == NULL)
                return err_static(ERR_NO_MEMORY);
        mutex_init(&h->lock, "api.audit_hook", RANK_LEAF);
        cond_init(&h->changed);
        h->url = str_dup(str_of(url));
        struct err *e = h->url != NULL ? http_client_new(&o, &h->client) : err_static(ERR_NO_MEMORY);
        if (e == NULL)
                e = thread_start(&h->thread, "audit", THREAD_WORKER, run, h);
        if (e != NULL) {
                (void)audit_hook_stop(h);
                return e;
        }
        *ret = h;
        return NULL;
}

uint64_t audit_hook_stop(struct audit_hook *h)
{
        if (h == NULL)
                return 0;
        mutex_lock(&h->lock);
        h->ending = true;
        h->end_ns = clock_mono_ns() + END_NS;
        cond_broadcast(&h->changed);
        mutex_unlock(&h->lock);
        thread_join(h->thread);
        uint64_t lost = h->count;
        http_client_free(h->client);
        buf_fini(&h->waiting);
        cond_fini(&h->changed);
        mutex_fini(&h->lock);
        free(h->url);
        free(h);
        return lost;
}

struct err *audit_hook_add(struct audit_hook *h, struct str lines, unsigned count)
{
        LOCK_SCOPE(&h->lock);
        if (h->waiting.n + h->sending + lines.n > AUDIT_HOOK_MOST)
                return err_new(ERR_UNAVAILABLE,
                               "too many records are queued for the server of --audit: %s",
                               h->failure[0] != '\0' ? h->failure : "it is slow");
        size_t before = h->waiting.n;
        buf_adds(&h->waiting, lines);
        struct err *e = buf_err(&h->waiting);
        if (e != NULL) {
                h->waiting.n = before;
                h->waiting.bad = false;
                return e;
        }
        h->count += count;
        cond_signal(&h->changed);
        return NULL;
}
