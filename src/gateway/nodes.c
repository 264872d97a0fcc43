/* gateway/nodes.c: see nodes.h.
 *
 * The endpoints define the cluster. A learned or saved address counts only while the same cluster
 * responds there. */
#define LOG_FOLDER "gateway"
#include "gateway/nodes.h"

#include "base/log.h"
#include "gateway/report.h"
#include "gateway/saved.h"
#include "gateway/wire.h"
#include "os/background.h"
#include "os/random.h"

#include <errno.h>
#include <stdlib.h>

#define URLS_MAX 64u
#define FAILED_MAX 1024u
#define RESPONSE_MAX ((size_t)64 << 10)
#define CONNECT_NS (2 * NS_PER_SEC)
#define REPORT_CALL_NS (10 * NS_PER_SEC)
#define PROBE_NS NS_PER_SEC /* for the probes of one step, and between two steps */
#define FIRST_ATTEMPT_NS (5 * NS_PER_SEC)
#define FORGET_NS (3600 * NS_PER_SEC) /* a failed node that no request has wanted for so long */

struct url_list {
        unsigned n;
        struct node_url all[URLS_MAX];
};

struct gateway_nodes {
        const struct gateway_options *o;
        struct http_client *client;
        struct url_list endpoints;
        bool tls;
        struct task task;
        _Atomic int64_t report_ns;      /* when the next one is due */
        _Atomic int64_t refused_second; /* of the last probe after a refusal */
        uint64_t saved;                 /* the task's: the tag of the saved text */
        unsigned probed;                /* the task's */

        struct mutex
                lock; /* guards the rest, which the task may read without it, except `failed` */
        struct cond attempted;
        bool has_attempted;
        char failure[512]; /* of the last report; empty after a success */
        struct gateway_contact contact;
        struct url_list proxies;
        unsigned turn, failed_count;
        struct failed_node {
                struct node_url url;
                int64_t wanted_ns;
        } failed[FAILED_MAX];
};

static bool is_same(const struct node_url *a, const struct node_url *b)
{
        return strcmp(a->text, b->text) == 0;
}

static bool is_listed(const struct url_list *list, const struct node_url *url)
{
        for (unsigned i = 0; i < list->n; i++)
                if (is_same(&list->all[i], url))
                        return true;
        return false;
}

static bool has_tls(const struct node_url *url)
{
        return str_starts_nocase(str_of(url->text), STR("https:"));
}

static struct err *add_url(struct url_list *list, struct str text)
{
        struct http_endpoint at;
        TRY(http_endpoint_parse(text, &at));
        if (at.base.n > 0)
                return err_new(ERR_INVALID, "expecting the URL of the native API, without a path");
        text.n -= str_ends(text, STR("/"));
        if (list->n == URLS_MAX ||
            !str_copy(list->all[list->n].text, sizeof(struct node_url), text))
                return err_new(ERR_INVALID, "expecting at most %u short URLs", URLS_MAX);
        list->n++;
        return NULL;
}

/* ---- nodes that have failed ---- */

static struct failed_node *find_failed_locked(struct gateway_nodes *n, const struct node_url *url)
{
        for (unsigned i = 0; i < n->failed_count; i++)
                if (is_same(&n->failed[i].url, url))
                        return &n->failed[i];
        return NULL;
}

static bool is_usable_locked(struct gateway_nodes *n, const struct node_url *url)
{
        struct failed_node *f = find_failed_locked(n, url);
        if (f != NULL)
                f->wanted_ns = clock_mono_coarse_ns();
        return f == NULL && (!n->tls || has_tls(url));
}

bool gateway__node_is_usable(struct gateway_nodes *n, const struct node_url *url)
{
        LOCK_SCOPE(&n->lock);
        return is_usable_locked(n, url);
}

static bool add_failed(struct gateway_nodes *n, const struct node_url *url)
{
        LOCK_SCOPE(&n->lock);
        if (find_failed_locked(n, url) != NULL || n->failed_count == FAILED_MAX)
                return false;
        n->failed[n->failed_count++] = (struct failed_node){ *url, clock_mono_coarse_ns() };
        if (is_same(url, &n->contact.entry))
                n->report_ns = 0;
        return true;
}

void gateway__node_failed(struct gateway_nodes *n, const struct node_url *url,
                          const struct err *why)
{
        char text[400];
        if (add_failed(n, url))
                log_warn("avoiding %s until it is ready: %s", url->text,
                         err_text(why, text, sizeof(text)));
}

static void remove_failed(struct gateway_nodes *n, const struct node_url *url)
{
        LOCK_SCOPE(&n->lock);
        struct failed_node *f = find_failed_locked(n, url);
        if (f != NULL)
                *f = n->failed[--n->failed_count];
}

static struct err *probe(struct gateway_nodes *n, const struct node_url *url, int64_t wait_ns)
{
        AUTO_REPLY struct http_reply *reply = NULL;
        struct http_client_request rq = { .method = "GET",
                                          .target = STR("/v1/health?readiness=true"),
                                          .total_timeout_ns = wait_ns };
        TRY(http_endpoint_parse(str_of(url->text), &rq.endpoint));
        TRY(http_client_send(n->client, &rq, &reply));
        return http_reply_status(reply) == 200 ? NULL : err_static(ERR_UNAVAILABLE);
}

void gateway__node_refused(struct gateway_nodes *n, const struct node_url *url)
{
        int64_t second = clock_mono_coarse_ns() / NS_PER_SEC;
        if (atomic_exchange(&n->refused_second, second) == second) /* it may be overloaded */
                return;
        AUTO_ERR struct err *e = probe(n, url, PROBE_NS);
        if (e != NULL)
                gateway__node_failed(n, url, e);
}

/* A node that refuses connections may be stopping, and then finishes its requests. */
bool gateway__node_is_silent(struct gateway_nodes *n, const struct node_url *url, int64_t wait_ns)
{
        AUTO_ERR struct err *e = probe(n, url, wait_ns);
        return err_code(e) == ERR_TIMEOUT ||
               (e != NULL && (e->sys == EHOSTUNREACH || e->sys == ENETUNREACH));
}

static bool next_failed(struct gateway_nodes *n, unsigned done, struct failed_node *ret)
{
        LOCK_SCOPE(&n->lock);
        if (done >= n->failed_count)
                return false;
        *ret = n->failed[n->probed++ % n->failed_count];
        return true;
}

static void probe_failed(struct gateway_nodes *n)
{
        int64_t began = clock_mono_ns();
        struct failed_node f;
        for (unsigned i = 0; clock_mono_ns() < began + PROBE_NS && next_failed(n, i, &f); i++) {
                AUTO_ERR struct err *e =
                        began < f.wanted_ns + FORGET_NS ? probe(n, &f.url, PROBE_NS) : NULL;
                if (e == NULL)
                        remove_failed(n, &f.url);
        }
}

/* ---- reports ---- */

/* `from` is null for the saved response. */
static struct err *take_response(struct gateway_nodes *n, const struct node_url *from,
                                 struct str text)
{
        AUTO_JSON json_t *j = NULL;
        struct gateway_contact c = { .entry.text = "" };
        TRY(json_parse(text, RESPONSE_MAX, &j));
        if (!str_hex64(json_str(json_object_get(j, "cluster")), &c.cluster))
                return err_new(ERR_MALFORMED, "the response names no cluster");
        if (from != NULL && c.cluster != n->contact.cluster && !is_listed(&n->endpoints, from))
                return err_new(ERR_FOREIGN, "this address now belongs to another cluster");
        if (from != NULL)
                c.entry = *from;
        c.native_is_open = json_is_true(json_object_get(j, "native_is_open"));
        c.s3_is_open = json_is_true(json_object_get(j, "s3_is_open"));
        const json_t *proxies = json_object_get(j, "proxies");
        LOCK_SCOPE(&n->lock);
        n->contact = c;
        n->proxies.n = 0;
        for (size_t i = 0; i < json_array_size(proxies); i++)
                err_free(add_url(&n->proxies, json_str(json_array_get(proxies, i))));
        return NULL;
}

static struct err *explain_refusal(int status, struct str body)
{
        AUTO_JSON json_t *j = NULL;
        err_free(json_parse(body, RESPONSE_MAX, &j));
        struct str message = json_str(json_object_get(j, "message"));
        if (message.n > 0 && status != 400)
                return err_new(ERR_UNAVAILABLE, STR_FMT, STR_ARG(message));
        return err_new(ERR_UNAVAILABLE,
                       "HTTP status %d: --endpoint must be the native API (not the S3 port) of a "
                       "cluster that runs release 0.4.0 or later",
                       status);
}

static void save(struct gateway_nodes *n, struct str text)
{
        if (gateway_tag(text) == n->saved)
                return;
        n->saved = gateway_tag(text);
        log_err(LOG_WARN, LOG_FOLDER, gateway_saved_write(n->o->state_dir, n->o->endpoints, text),
                "save the addresses of the proxies");
}

static struct err *report_to(struct gateway_nodes *n, struct node_url url)
{
        AUTO_BUF struct buf report = BUF_INIT, body = BUF_INIT;
        AUTO_REPLY struct http_reply *reply = NULL;
        gateway_report_own(n->o->cache, NULL, &report);
        TRY(buf_err(&report));
        struct http_client_request rq = { .method = "POST",
                                          .target = STR("/v1/gateways"),
                                          .body = buf_str(&report),
                                          .replay_any = true,
                                          .connect_timeout_ns = CONNECT_NS,
                                          .total_timeout_ns = REPORT_CALL_NS };
        TRY(http_endpoint_parse(str_of(url.text), &rq.endpoint));
        TRY(http_client_send(n->client, &rq, &reply));
        TRY(http_reply_read_all(reply, RESPONSE_MAX, &body));
        if (http_reply_status(reply) != 200)
                return explain_refusal(http_reply_status(reply), buf_str(&body));
        bool is_new = !is_same(&url, &n->contact.entry) || n->failure[0] != '\0';
        TRY(take_response(n, &url, buf_str(&body)));
        if (is_new)
                log_info("the cluster responds at %s", url.text);
        remove_failed(n, &url);
        save(n, buf_str(&body));
        return NULL;
}

/* Gateways that start together begin at different nodes. The first error goes to *failure. */
static bool report_to_any(struct gateway_nodes *n, const struct url_list *list,
                          struct err **failure)
{
        unsigned first = (unsigned)random_u64() % URLS_MAX;
        for (unsigned i = 0; i < list->n && !task_is_stopping(&n->task); i++) {
                const struct node_url url = list->all[(first + i) % list->n];
                if (is_same(&url, &n->contact.entry) || (n->tls && !has_tls(&url)))
                        continue;
                struct err *e = report_to(n, url);
                if (e == NULL)
                        return true;
                *failure = err_first(*failure, err_wrap(e, "%s", url.text));
        }
        return false;
}

static struct err *report(struct gateway_nodes *n)
{
        const struct node_url entry = n->contact.entry;
        struct err *e =
                entry.text[0] != '\0' ? err_wrap(report_to(n, entry), "%s", entry.text) : NULL;
        if (e == NULL && entry.text[0] != '\0')
                return NULL;
        if (!report_to_any(n, &n->endpoints, &e) && !report_to_any(n, &n->proxies, &e))
                return e != NULL ? e : TASK_SKIPPED;
        err_free(e);
        return NULL;
}

static void load_saved(struct gateway_nodes *n)
{
        AUTO_BUF struct buf text = BUF_INIT;
        gateway_saved_read(n->o->state_dir, n->o->endpoints, &text);
        n->saved = gateway_tag(buf_str(&text));
        if (text.n > 0)
                log_err(LOG_WARN, LOG_FOLDER, take_response(n, NULL, buf_str(&text)),
                        "the saved addresses of the proxies");
}

static struct err *step(void *nodes)
{
        struct gateway_nodes *n = nodes;
        if (!n->has_attempted)
                load_saved(n);
        probe_failed(n);
        if (n->failure[0] == '\0' && clock_mono_ns() < n->report_ns)
                return TASK_SKIPPED;
        n->report_ns = clock_mono_ns() + GATEWAY_REPORT_NS;
        struct err *e = report(n);
        LOCK_SCOPE(&n->lock);
        n->failure[0] = '\0';
        if (e != NULL)
                err_text(e, n->failure, sizeof(n->failure));
        n->has_attempted = true;
        cond_broadcast(&n->attempted);
        return e;
}

/* ---- for requests ---- */

static struct err *explain_locked(const struct gateway_nodes *n)
{
        return err_new(ERR_UNAVAILABLE, "this gateway cannot use its cluster: %s", n->failure);
}

struct err *gateway__contact(struct gateway_nodes *n, struct gateway_contact *ret)
{
        LOCK_SCOPE(&n->lock);
        *ret = n->contact;
        return ret->entry.text[0] != '\0' ? NULL : explain_locked(n);
}

struct err *gateway__check_ready(struct gateway_nodes *n)
{
        LOCK_SCOPE(&n->lock);
        return n->failure[0] == '\0' ? NULL : explain_locked(n);
}

bool gateway__next_proxy(struct gateway_nodes *n, struct node_url *ret)
{
        LOCK_SCOPE(&n->lock);
        for (unsigned i = 0; i < n->proxies.n; i++) {
                *ret = n->proxies.all[n->turn++ % n->proxies.n];
                if (is_usable_locked(n, ret))
                        return true;
        }
        return false;
}

/* ---- life ---- */

static struct err *read_endpoints(struct gateway_nodes *n)
{
        for (struct str rest = n->o->endpoints; rest.n > 0;) {
                TRY(add_url(&n->endpoints, str_trim(str_cut(&rest, ','))));
                n->tls = has_tls(&n->endpoints.all[0]);
                if (has_tls(&n->endpoints.all[n->endpoints.n - 1]) != n->tls)
                        return err_new(ERR_INVALID, "either all URLs or none must use https");
        }
        return NULL;
}

struct err *gateway__nodes_new(const struct gateway_options *o, struct http_client *client,
                               struct gateway_nodes **ret)
{
        struct gateway_nodes *n = calloc(1, sizeof(*n));
        if (n == NULL)
                return err_static(ERR_NO_MEMORY);
        n->o = o;
        n->client = client;
        n->turn = (unsigned)random_u64();
        (void)str_copy(n->failure, sizeof(n->failure), STR("no node has responded yet"));
        mutex_init(&n->lock, "gateway.nodes", RANK_LEAF);
        cond_init(&n->attempted);
        struct err *e = read_endpoints(n);
        if (e != NULL) {
                gateway__nodes_free(n);
                return err_wrap(e, "--endpoint");
        }
        *ret = n;
        return NULL;
}

struct err *gateway__nodes_start(struct gateway_nodes *n)
{
        int64_t deadline = clock_mono_ns() + FIRST_ATTEMPT_NS;
        task_wake(&n->task);
        TRY(task_start(&n->task, "gateway-nodes", PROBE_NS, step, n));
        LOCK_SCOPE(&n->lock);
        while (!n->has_attempted && cond_wait_until(&n->attempted, &n->lock, deadline))
                continue;
        return NULL;
}

void gateway__nodes_free(struct gateway_nodes *n)
{
        if (n == NULL)
                return;
        task_stop(&n->task);
        cond_fini(&n->attempted);
        mutex_fini(&n->lock);
        free(n);
}
