/* api/request/audit_hook.c: see audit_hook.h. */
#include "api/request/audit_hook.h"

#include <stdlib.h>

#include "base/buf.h"
#include "net/http_url.h"
#include "os/background.h"
#include "os/clock.h"

#define BODY_MOST ((size_t)1 << 20)
#define CALL_NS (10 * NS_PER_SEC)
#define AGAIN_NS (NS_PER_SEC / 2) /* after a failure, then twice as long each time */
#define AGAIN_MOST_NS (30 * NS_PER_SEC)
#define END_NS (5 * NS_PER_SEC)

struct audit_hook {
        char *url;
        struct http_client *client;
        struct task task;
        struct buf taken;  /* the task's own */
        struct str unsent; /* the end of `taken` */
        struct mutex lock; /* guards the rest */
        struct buf waiting;
        uint64_t count;    /* of lines in it and on their way */
        size_t sending;    /* bytes on their way */
        char failure[200]; /* of the last try; "": it went well */
};

static struct err *post(struct audit_hook *h, struct str lines)
{
        AUTO_REPLY struct http_reply *reply = NULL;
        struct http_client_request rq = { .method = "POST", .head = STR("Content-Type: application/x-ndjson\r\n"), .body = lines,
                                          .replay_any = true };
        AUTO_ARENA struct arena a;
        arena_init(&a, 1024, 0);
        TRY(http_url_split_webhook(&a, str_of(h->url), &rq.endpoint, &rq.target));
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

static void take(struct audit_hook *h)
{
        buf_clear(&h->taken);
        struct buf empty = h->taken;
        LOCK_SCOPE(&h->lock);
        h->taken = h->waiting;
        h->waiting = empty;
        h->sending = h->taken.n;
        h->unsent = buf_str(&h->taken);
}

static struct err *send_portion(void *arg)
{
        struct audit_hook *h = arg;
        uint64_t count;
        if (h->unsent.n == 0)
                take(h);
        if (h->unsent.n == 0)
                return TASK_SKIPPED;
        size_t n = portion(h->unsent, &count);
        struct err *e = post(h, (struct str){ h->unsent.p, n });
        task_wake(&h->task);
        LOCK_SCOPE(&h->lock);
        if (e != NULL) {
                err_text(e, h->failure, sizeof(h->failure));
                return err_wrap(e, "the server of --audit does not accept audit records; they are queued");
        }
        h->failure[0] = '\0';
        h->unsent = str_skip(h->unsent, n);
        h->count -= count;
        return NULL;
}

struct err *audit_hook_check(const char *url)
{
        AUTO_ARENA struct arena a;
        struct http_endpoint unused;
        struct str target;
        arena_init(&a, 1024, 0);
        return http_url_split_webhook(&a, str_of(url), &unused, &target);
}

struct err *audit_hook_start(const char *url, struct audit_hook **ret)
{
        const struct http_client_options o = { .connect_timeout_ns = CALL_NS, .total_timeout_ns = CALL_NS, .max_idle = 1 };
        TRY(audit_hook_check(url));
        struct audit_hook *h = calloc(1, sizeof(*h));
        if (h == NULL)
                return err_static(ERR_NO_MEMORY);
        mutex_init(&h->lock, "api.audit_hook", RANK_LEAF);
        h->task.retry = (struct backoff){ .first_ns = AGAIN_NS, .max_ns = AGAIN_MOST_NS };
        h->url = str_dup(str_of(url));
        struct err *e = h->url != NULL ? http_client_new(&o, &h->client) : err_static(ERR_NO_MEMORY);
        if (e == NULL)
                e = task_start(&h->task, "audit", 0, send_portion, h);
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
        struct backoff last = { .first_ns = AGAIN_NS / 5, .deadline_ns = clock_mono_ns() + END_NS };
        task_stop(&h->task);
        while (h->waiting.n + h->unsent.n > 0 && (h->failure[0] == '\0' || backoff_wait(&last)))
                err_free(send_portion(h));
        buf_fini(&h->taken);
        uint64_t lost = h->count;
        http_client_free(h->client);
        buf_fini(&h->waiting);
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
        task_wake(&h->task);
        return NULL;
}
