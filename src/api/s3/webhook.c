/* api/s3/webhook.c: see webhook.h.
 *
 * The detail of a log entry is the rule's ID and the bucket's owner. An event that moves from this node's queue to the
 * log has its complete message as a third string. */
#define LOG_FOLDER "api"
#include "api/s3/webhook.h"

#include <stdio.h>

#include "base/log.h"
#include "cluster/notifications.h"
#include "net/http_url.h"
#include "os/clock.h"
#include "os/crew.h"
#include "os/date.h"
#include "os/secret.h"
#include "s3/event.h"

#define AGE_MAX_NS (24 * 3600 * NS_PER_SEC)
#define BACKLOG_MAX UINT64_C(1000000) /* entries of one target */
#define RETRY_FIRST_NS NS_PER_SEC
#define RETRY_LAST_NS (60 * NS_PER_SEC)
#define LOOK_EVERY_NS NS_PER_SEC /* for entries that other targets have written */
#define CALL_NS (5 * NS_PER_SEC)
#define WINDOW 16u      /* events in transit */
#define WINDOW_LEAST 8u /* fewer are not worth threads */
#define TOKEN_MAX 8192u

/* ---- messages ---- */

const char *webhook_event_name(const struct object_change *c)
{
        bool expired = c->cause.via == VIA_LIFECYCLE;
        switch (c->kind) {
        case CHANGE_WRITE:
                return c->cause.via == VIA_FORM         ? "ObjectCreated:Post"
                       : c->cause.via == VIA_COPY       ? "ObjectCreated:Copy"
                       : c->cause.via == VIA_COMPLETION ? "ObjectCreated:CompleteMultipartUpload"
                                                        : "ObjectCreated:Put";
        case CHANGE_DELETE:
        case CHANGE_DROP:
                return expired ? "LifecycleExpiration:Delete" : "ObjectRemoved:Delete";
        case CHANGE_MARKER:
                return expired ? "LifecycleExpiration:DeleteMarkerCreated" : "ObjectRemoved:DeleteMarkerCreated";
        case CHANGE_TAGS:
                return "ObjectTagging:Put";
        case CHANGE_UNTAG:
                return "ObjectTagging:Delete";
        case CHANGE_ACL:
                return "ObjectAcl:Put";
        case CHANGE_METADATA:
        case CHANGE_KINDS:
                break;
        }
        return NULL;
}

static struct err *subscription(struct webhook *h, const struct str *texts, size_t n, struct arena *a, struct change_subscription *ret)
{
        AUTO_BUF struct buf detail = BUF_INIT;
        for (size_t i = 0; i < n; i++)
                buf_add_lstr(&detail, texts[i]);
        TRY(buf_err(&detail));
        *ret = (struct change_subscription){ str_of(h->queue), str_arena(a, buf_str(&detail)), h };
        return ret->detail.p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *webhook_subscription(struct webhook *h, struct str rule, struct str owner, struct arena *a, struct change_subscription *ret)
{
        return subscription(h, (struct str[]){ rule, owner }, 2, a, ret);
}

static struct err *render(const struct object_change *c, struct str detail, struct buf *ret)
{
        AUTO_ARENA struct arena a;
        struct buf_reader r = buf_reader_of(detail);
        char version[17] = "", request[17] = "";
        struct str rule = buf_get_lstr(&r), owner = buf_get_lstr(&r);
        arena_init(&a, 1024, 0);
        if (r.p < r.end) {
                buf_adds(ret, buf_get_lstr(&r));
                return buf_err(ret);
        }
        if (c->versioned)
                version_id_text(c->version, version);
        if (c->cause.request != 0)
                snprintf(request, sizeof(request), "%016lX", (unsigned long)c->cause.request);
        const struct s3_event event = {
                .name = webhook_event_name(c), .gone = c->etag.n == 0, .when_ns = c->when_ns, .user = c->cause.user,
                .address = c->cause.address, .request_id = str_of(request), .rule = rule, .bucket = c->bucket, .owner = owner,
                .key = c->name, .etag = c->etag, .version = str_of(version), .size = c->size, .sequence = c->sequence,
        };
        s3_event_json(&a, ret, &event);
        return buf_err(ret);
}

/* ---- adding ---- */

/* Takes `why`. */
static void count_dropped(struct webhook *h, struct err *why)
{
        uint64_t before = atomic_fetch_add(&h->counts->dropped, 1);
        if (before % 1000 == 0)
                log_err(LOG_WARN, LOG_FOLDER, why, "webhook %s: %lu events dropped so far", h->name, (unsigned long)before + 1);
        else
                err_free(why);
}

bool webhook_drops(struct webhook *h)
{
        if (atomic_load(&h->counts->failing_ns) == 0 || flow_change_log_size(h->node) < BACKLOG_MAX)
                return false;
        count_dropped(h, err_new(ERR_NO_SPACE, "the change log is full"));
        return true;
}

void webhook_logged(const struct change_subscription *to, const struct object_change *c, bool in_log)
{
        AUTO_BUF struct buf message = BUF_INIT;
        struct webhook *h = to->arg;
        struct err *e = in_log ? NULL : render(c, to->detail, &message);
        if (e == NULL && !in_log)
                e = event_queue_add(&h->own, c->when_ns, buf_str(&message));
        if (e != NULL)
                count_dropped(h, e);
        task_wake(&h->task);
}

/* ---- sending ---- */

/* A token without a scheme is a bearer token. */
static struct err *add_authorization(const struct webhook *h, struct buf *head)
{
        AUTO_BUF struct buf file = BUF_INIT;
        if (h->token_file[0] == '\0')
                return NULL;
        TRY_WRAP(secret_read(h->token_file, TOKEN_MAX, &file), "token file");
        struct str token = buf_str(&file);
        bool printable = token.n > 0;
        for (size_t i = 0; i < token.n; i++)
                printable = printable && token.p[i] >= ' ' && token.p[i] <= '~';
        if (!printable)
                return err_new(ERR_INVALID, "token file %s must have exactly one line of ASCII text", h->token_file);
        buf_printf(head, "Authorization: %s" STR_FMT "\r\n", str_find(token, ' ') < 0 ? "Bearer " : "", STR_ARG(token));
        return buf_err(head);
}

static struct err *post(struct webhook *h, struct str message)
{
        AUTO_ARENA struct arena a;
        struct http_endpoint to;
        struct str target;
        struct http_reply *reply;
        AUTO_BUF struct buf head = BUF_INIT;
        arena_init(&a, 1024, 0);
        TRY(http_url_split_webhook(&a, str_of(h->url), &to, &target));
        buf_adds(&head, STR("Content-Type: application/json\r\n"));
        TRY(add_authorization(h, &head));
        struct http_client_request rq = { .method = "POST", .endpoint = to, .target = target,
                                          .head = buf_str(&head), .body = message, .replay_any = true, .total_timeout_ns = CALL_NS };
        TRY(http_client_send(h->client, &rq, &reply));
        int status = http_reply_status(reply);
        http_reply_close(reply);
        return status >= 200 && status < 300 ? NULL : err_new(ERR_UNAVAILABLE, "the response has status %d", status);
}

/* Null: the event is done with. */
static struct err *send_event(struct webhook *h, int64_t when_ns, struct str message)
{
        if (task_is_stopping(&h->task))
                return err_static(ERR_CANCELLED);
        if (date_earliest_ns() - when_ns > AGE_MAX_NS) {
                count_dropped(h, err_new(ERR_TIMEOUT, "an event is a day old"));
                return NULL;
        }
        struct err *e = post(h, message);
        atomic_store(&h->counts->failing_ns, e != NULL ? when_ns : 0);
        atomic_fetch_add(&h->counts->delivered, e == NULL);
        return e;
}

static struct err *send_change(void *arg, const struct object_change *c, struct str detail)
{
        AUTO_BUF struct buf message = BUF_INIT;
        if (webhook_event_name(c) == NULL)
                return NULL;
        TRY(render(c, detail, &message));
        return send_event(arg, c->when_ns, buf_str(&message));
}

/* The oldest events of this node's queue, as far as their keys differ. */
struct window {
        struct webhook *hook;
        unsigned n;
        atomic_uint next;
        struct err *errors[WINDOW];
        struct queued_event events[WINDOW];
};

/* Keys are percent-encoded, and the quotes in other values are escaped. */
static struct str key_of(const struct queued_event *event)
{
        const struct str field = STR("\"key\":\"");
        ptrdiff_t at = str_find_str(event->message, field);
        struct str rest = at >= 0 ? str_skip(event->message, (size_t)at + field.n) : STR("");
        return str_cut(&rest, '"');
}

static unsigned fill_window(struct window *w)
{
        size_t skip = 0;
        for (unsigned n = 1; n < WINDOW; n++) {
                skip += w->events[n - 1].length;
                if (!event_queue_peek_later(&w->hook->own, skip, &w->events[n]))
                        return n;
                struct str key = key_of(&w->events[n]);
                for (unsigned i = 0; i < n; i++)
                        if (str_eq(key_of(&w->events[i]), key))
                                return n;
        }
        return WINDOW;
}

static void send_from_window(void *arg)
{
        struct window *w = arg;
        for (unsigned i; (i = atomic_fetch_add(&w->next, 1)) < w->n;)
                w->errors[i] = w->hook->own.done & 1u << i ? NULL : send_event(w->hook, w->events[i].when_ns, w->events[i].message);
}

static struct err *send_window(struct window *w)
{
        struct err *e = NULL;
        atomic_store(&w->next, 0);
        crew_run("webhook", w->n, send_from_window, w);
        for (unsigned i = 0; i < w->n; i++)
                w->hook->own.done |= (uint32_t)(w->errors[i] == NULL) << i;
        for (unsigned i = 0; i < w->n; i++)
                if ((e = err_first(e, w->errors[i])) == NULL)
                        event_queue_pop(&w->hook->own, &w->events[i]);
        return e;
}

/* The first event goes alone, to show that the receiver works. */
static struct err *send_own(struct webhook *h)
{
        AUTO_FREE struct window *w = malloc(sizeof(*w));
        if (w == NULL)
                return err_static(ERR_NO_MEMORY);
        w->hook = h;
        for (bool works = false; event_queue_peek(&h->own, &w->events[0]); works = true) {
                unsigned n = works ? fill_window(w) : 1;
                w->n = n >= WINDOW_LEAST ? n : 1;
                TRY(send_window(w));
        }
        return NULL;
}

static struct err *send_all(struct webhook *h, struct change_cursor *cursor)
{
        TRY(send_own(h));
        TRY(flow_change_log_read(h->node, str_of(h->queue), cursor, send_change, h));
        atomic_store(&h->counts->failing_ns, 0);
        return NULL;
}

/* Events that wait in this node's queue move to the log as soon as it takes them, so that they survive this node. */
static void move_to_log(struct webhook *h)
{
        struct queued_event event;
        while (!task_is_stopping(&h->task) && event_queue_peek(&h->own, &event)) {
                AUTO_ARENA struct arena a;
                struct change_subscription to;
                arena_init(&a, 0, 0);
                AUTO_ERR struct err *e = subscription(h, (struct str[]){ STR_NONE, STR_NONE, event.message }, 3, &a, &to);
                if (e == NULL && !(h->own.done & 1))
                        e = flow_change_log_append(h->node, &to, &(struct object_change){ .when_ns = event.when_ns });
                if (e != NULL)
                        return;
                event_queue_pop(&h->own, &event);
        }
}

/* While the webhook fails, this still runs every second to move events to the log. */
static struct err *step(void *arg)
{
        struct webhook *h = arg;
        log_err(LOG_DEBUG, LOG_FOLDER, webhook_prepare_log(h->node), "cannot create the change log");
        if (h->retry_ns != 0)
                move_to_log(h);
        if (clock_mono_ns() < h->retry_ns)
                return TASK_SKIPPED;
        uint64_t before = atomic_load(&h->counts->delivered);
        struct err *e = send_all(h, &h->cursor);
        if (atomic_load(&h->counts->delivered) != before || atomic_load(&h->counts->failing_ns) == 0)
                h->retry.failures = 0;
        h->retry_ns = e != NULL ? clock_mono_ns() + backoff_next(&h->retry) : 0;
        return e;
}

/* ---- life ---- */

struct err *webhook_prepare_log(struct node *n)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        return s->target_count > 1 && snapshot_any_notifies(s) ? flow_change_log_create(n) : NULL;
}

struct err *webhook_init(struct webhook *h, struct str text)
{
        AUTO_ARENA struct arena a;
        struct str url = text, name = str_cut(&url, '='), target;
        struct http_endpoint unused;
        arena_init(&a, 1024, 0);
        bool plain = name.n > 0;
        for (size_t i = 0; i < name.n; i++)
                plain = plain && strchr("abcdefghijklmnopqrstuvwxyz0123456789-_", name.p[i]) != NULL;
        if (!plain || url.n == 0 || !str_copy(h->name, sizeof(h->name), name))
                return err_new(ERR_INVALID, "--s3-webhook: expected NAME=URL[,NAME=URL…], with names of a-z, 0-9, - and _");
        if (!str_copy(h->url, sizeof(h->url), url))
                return err_new(ERR_INVALID, "--s3-webhook %s: the URL must have fewer than %zu bytes", h->name, sizeof(h->url));
        TRY_WRAP(http_url_split_webhook(&a, url, &unused, &target), "--s3-webhook %s", h->name);
        snprintf(h->queue, sizeof(h->queue), "webhook/%s", h->name);
        return NULL;
}

struct err *webhook_set_token_file(struct webhook *h, struct str path)
{
        AUTO_BUF struct buf unused = BUF_INIT;
        if (path.n == 0 || !str_copy(h->token_file, sizeof(h->token_file), path))
                return err_new(ERR_INVALID, "expected NAME=FILE, with a path of fewer than %zu bytes", sizeof(h->token_file));
        return add_authorization(h, &unused);
}

struct err *webhook_start(struct webhook *h, struct node *n, const char *state_dir)
{
        const struct http_client_options o = { .connect_timeout_ns = CALL_NS, .total_timeout_ns = CALL_NS, .max_idle = WINDOW };
        h->node = n;
        TRY(event_queue_open(&h->own, h->name, state_dir, n->store));
        TRY(http_client_new(&o, &h->client));
        h->retry = (struct backoff){ .first_ns = RETRY_FIRST_NS, .max_ns = RETRY_LAST_NS };
        h->task.retry.first_ns = LOOK_EVERY_NS;
        h->task.status.subject = h->name;
        return task_start(&h->task, "webhook", LOOK_EVERY_NS, step, h);
}

void webhook_stop(struct webhook *h)
{
        task_stop(&h->task);
        http_client_free(h->client);
        h->client = NULL;
}

void webhook_fini(struct webhook *h)
{
        webhook_stop(h);
        event_queue_close(&h->own);
}
