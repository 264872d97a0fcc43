/* gateway/nodes.c: see nodes.h.
 *
 * The endpoints define the cluster. A learned or saved address counts only while the same cluster
 * responds there.
 *
 * A probe that times out still costs its node a connection and a TLS handshake. So the pauses grow
 * after each timeout, or many gateways would keep a slow node from recovering. */
#define LOG_FOLDER "gateway"
#include "gateway/nodes.h"

#include "base/log.h"
#include "gateway/endpoints.h"
#include "gateway/report.h"
#include "gateway/saved.h"
#include "gateway/wire.h"
#include "os/background.h"
#include "os/lane_lock.h"
#include "os/random.h"

#include <errno.h>
#include <stdlib.h>

#define FAILED_MAX 1024u
#define SILENCES 64u
#define SILENCE_NS (2 * NS_PER_SEC)   /* for so long the result of such a probe is shared */
#define PROBE_MAX_NS (4 * NS_PER_SEC) /* a node that is merely slow must be able to pass */
#define PAUSE_MAX_NS (16 * NS_PER_SEC)
#define PROBE_NS NS_PER_SEC       /* for the probes of one step, and between two steps */
#define SHUN_NS (60 * NS_PER_SEC) /* before the first probe of an address that has no node */
#define FIRST_ATTEMPT_NS (5 * NS_PER_SEC)
#define FORGET_NS (3600 * NS_PER_SEC) /* a failed node that no request has wanted for so long */

static const struct backoff after_timeouts = { .first_ns = 2 * NS_PER_SEC,
                                               .max_ns = PAUSE_MAX_NS,
                                               .jitter = true };

struct gateway_nodes {
        const struct gateway_options *o;
        const struct gateway_clients *clients;
        struct url_list endpoints;
        struct gateway_endpoints *watched;
        bool tls;
        struct task task;
        _Atomic int64_t report_ns;      /* when the next one is due */
        _Atomic int64_t refused_second; /* of the last probe after a refusal */
        uint64_t saved;                 /* the task's: the tag of the saved text */
        uint64_t reported_to;           /* the task's: the cluster of the last attempt */
        struct backoff slow;            /* the task's: of reports */
        unsigned probed;                /* the task's */

        /* It guards the rest. The task may read the members up to `proxies` without it. */
        struct mutex lock;
        struct cond attempted;
        bool has_attempted;
        char failure[1024]; /* of the last report; empty after a success */
        struct lane_lock
                contact_lock; /* is also held while the next two change; requests take only this one */
        struct gateway_contact contact;
        struct url_list proxies;
        atomic_uint turn;         /* requires no lock */
        atomic_uint failed_count; /* may be read without the lock */
        struct failed_node {
                struct node_url url;
                int64_t wanted_ns, due_ns;
                struct backoff pauses;
        } failed[FAILED_MAX];
        struct silence {
                uint64_t probe; /* a hash of its node and its time limit */
                int64_t until_ns;
                bool is_silent;
        } silences[SILENCES];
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

static void set_contact_locked(struct gateway_nodes *n, const struct node_url *url,
                               const struct cluster_facts *facts)
{
        WRITE_SCOPE(&n->contact_lock);
        n->contact = (struct gateway_contact){ *url, facts->cluster, facts->native_is_open,
                                               facts->s3_is_open };
        n->proxies = facts->proxies;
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
        return f == NULL && (!n->tls || gateway__has_tls(url));
}

bool gateway__node_is_usable(struct gateway_nodes *n, const struct node_url *url)
{
        if (n->failed_count == 0)
                return !n->tls || gateway__has_tls(url);
        LOCK_SCOPE(&n->lock);
        return is_usable_locked(n, url);
}

static bool add_failed(struct gateway_nodes *n, const struct node_url *url)
{
        LOCK_SCOPE(&n->lock);
        if (find_failed_locked(n, url) != NULL || n->failed_count == FAILED_MAX)
                return false;
        n->failed[n->failed_count++] =
                (struct failed_node){ *url, clock_mono_coarse_ns(), .pauses = after_timeouts };
        if (is_same(url, &n->contact.entry) && n->failure[0] == '\0')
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

void gateway__node_refused(struct gateway_nodes *n, const struct node_url *url)
{
        int64_t second = clock_mono_coarse_ns() / NS_PER_SEC;
        if (atomic_exchange(&n->refused_second, second) == second) /* it may be overloaded */
                return;
        AUTO_ERR struct err *e = gateway__probe(gateway__client(n->clients), url, PROBE_NS);
        if (e != NULL)
                gateway__node_failed(n, url, e);
}

/* A node that refuses connections may be stopping, and then finishes its requests. */
bool gateway__node_is_silent(struct gateway_nodes *n, const struct node_url *url, int64_t wait_ns)
{
        uint64_t probe = gateway_tag(str_of(url->text)) + (uint64_t)(wait_ns / NS_PER_SEC);
        struct silence *s = &n->silences[probe % SILENCES];
        int64_t now = clock_mono_ns();
        {
                LOCK_SCOPE(&n->lock);
                if (now < s->until_ns && s->probe == probe)
                        return s->is_silent;
                *s = (struct silence){ probe, now + wait_ns + SILENCE_NS, false };
        }
        AUTO_ERR struct err *e = gateway__probe(gateway__client(n->clients), url, wait_ns);
        bool is_silent = err_code(e) == ERR_TIMEOUT ||
                         (e != NULL && (e->sys == EHOSTUNREACH || e->sys == ENETUNREACH));
        LOCK_SCOPE(&n->lock);
        *s = (struct silence){ probe, clock_mono_ns() + SILENCE_NS, is_silent };
        return is_silent;
}

static bool next_failed(struct gateway_nodes *n, unsigned done, struct failed_node *ret)
{
        LOCK_SCOPE(&n->lock);
        if (done >= n->failed_count)
                return false;
        *ret = n->failed[n->probed++ % n->failed_count];
        return true;
}

static void postpone(struct gateway_nodes *n, const struct node_url *url)
{
        LOCK_SCOPE(&n->lock);
        struct failed_node *f = find_failed_locked(n, url);
        if (f != NULL)
                f->due_ns = clock_mono_ns() + backoff_next(&f->pauses);
}

static void probe_failed(struct gateway_nodes *n)
{
        int64_t began = clock_mono_ns();
        struct failed_node f;
        for (unsigned i = 0; clock_mono_ns() < began + PROBE_NS && next_failed(n, i, &f); i++) {
                if (began < f.due_ns)
                        continue;
                int64_t wait_ns = MIN(PROBE_NS * (f.pauses.failures + 1), PROBE_MAX_NS);
                AUTO_ERR struct err *e =
                        began < f.wanted_ns + FORGET_NS
                                ? gateway__probe(gateway__client(n->clients), &f.url, wait_ns)
                                : NULL;
                if (e == NULL)
                        remove_failed(n, &f.url);
                else if (e->code == ERR_TIMEOUT)
                        postpone(n, &f.url);
        }
}

/* ---- reports ---- */

/* One attempt to find a node that takes the report. */
struct round {
        struct cluster_facts named; /* by the endpoints */
        struct node_url entry;      /* when it began */
        struct err *failure;        /* the first, unless a later one explains more */
        bool timed_out;
};

static void save(struct gateway_nodes *n, struct str text)
{
        if (gateway_tag(text) == n->saved)
                return;
        n->saved = gateway_tag(text);
        log_err(LOG_WARN, LOG_FOLDER, gateway_saved_write(n->o->state_dir, n->o->endpoints, text),
                "save the addresses of the proxies");
}

static struct err *report_to(struct gateway_nodes *n, const struct node_url *url, uint64_t cluster)
{
        AUTO_BUF struct buf text = BUF_INIT;
        struct cluster_facts facts;
        TRY(gateway__report(gateway__client(n->clients), url, n->o->cache, &text));
        TRY(gateway__facts_parse(buf_str(&text), &facts));
        if (facts.cluster != cluster)
                return err_new(ERR_CONFLICT, "this address now belongs to another cluster");
        if (!is_same(url, &n->contact.entry) || n->failure[0] != '\0')
                log_info("the cluster responds at %s", url->text);
        mutex_lock(&n->lock);
        set_contact_locked(n, url, &facts);
        mutex_unlock(&n->lock);
        remove_failed(n, url);
        save(n, buf_str(&text));
        return NULL;
}

/* A load balancer that routes by name may respond with any status, or close the connection. The
 * report is repeated, because a node may just have become ready. */
static bool routes_by_name(struct gateway_nodes *n, const struct node_url *url)
{
        AUTO_BUF struct buf text = BUF_INIT;
        struct cluster_facts facts;
        AUTO_ERR struct err *e =
                gateway__identify(gateway__client(n->clients), url, n->o->cache, &facts);
        if (e != NULL)
                return false;
        e = gateway__report(gateway__client(n->clients), url, n->o->cache, &text);
        if (e == NULL)
                e = gateway__facts_parse(buf_str(&text), &facts);
        return e != NULL && e->code != ERR_TIMEOUT;
}

/* Clients would take its responses for the cluster's. The search for a node can take long, so they
 * get the reason now. */
static void shun(struct gateway_nodes *n, const struct node_url *url, const struct err *why)
{
        (void)add_failed(n, url);
        LOCK_SCOPE(&n->lock);
        struct failed_node *f = find_failed_locked(n, url);
        if (f != NULL)
                f->due_ns = clock_mono_ns() + SHUN_NS;
        if (is_same(url, &n->contact.entry)) {
                WRITE_SCOPE(&n->contact_lock);
                n->contact.cluster = 0;
        }
        if (n->contact.cluster == 0)
                err_text(why, n->failure, sizeof(n->failure));
}

static bool try_report(struct gateway_nodes *n, struct round *r, struct node_url url)
{
        struct err *e = err_wrap(report_to(n, &url, r->named.cluster), "%s", url.text);
        if (e == NULL)
                return true;
        r->timed_out |= e->code == ERR_TIMEOUT;
        bool is_foreign = e->code == ERR_FOREIGN;
        if (e->code != ERR_TIMEOUT && is_listed(&n->endpoints, &url) && routes_by_name(n, &url)) {
                err_free(r->failure);
                r->failure = err_new(
                        ERR_UNAVAILABLE,
                        "%s routes by host name, like an Ingress, but a gateway must pass on the "
                        "Host that its client has signed, "
                        "and it reaches no node directly; set --endpoint to the nodes or to a TCP "
                        "load balancer (in the Helm chart: service.type=LoadBalancer)",
                        url.text);
        }
        r->failure = err_first(r->failure, e);
        if (is_foreign)
                shun(n, &url, r->failure);
        return false;
}

/* Gateways that start together begin at different nodes. */
static bool report_to_any(struct gateway_nodes *n, struct round *r, const struct url_list *list)
{
        size_t first = random_u64() % ARRAY_LEN(list->all);
        for (unsigned i = 0; i < list->n && !task_is_stopping(&n->task); i++) {
                const struct node_url *url = &list->all[(first + i) % list->n];
                bool was_tried = is_same(url, &r->entry) ||
                                 (list != &n->endpoints && is_listed(&n->endpoints, url)) ||
                                 (list == &r->named.proxies && is_listed(&n->proxies, url));
                if (!was_tried && (!n->tls || gateway__has_tls(url)) && try_report(n, r, *url))
                        return true;
        }
        return false;
}

static struct err *report(struct gateway_nodes *n)
{
        struct round r = { .entry = n->contact.entry };
        n->report_ns = 0;
        TRY(gateway__endpoints_facts(n->watched, &r.named));
        if (r.named.cluster != n->reported_to) /* open connections may lead to the former one */
                gateway__clients_retire(n->clients);
        n->reported_to = r.named.cluster;
        n->report_ns = clock_mono_ns() + GATEWAY_REPORT_NS;
        if ((r.entry.text[0] != '\0' && try_report(n, &r, r.entry)) ||
            report_to_any(n, &r, &n->endpoints) || report_to_any(n, &r, &n->proxies) ||
            report_to_any(n, &r, &r.named.proxies)) {
                n->slow.failures = 0;
                err_free(r.failure);
                return NULL;
        }
        n->report_ns = r.timed_out ? clock_mono_ns() + backoff_next(&n->slow) : 0;
        return r.failure != NULL ? r.failure : TASK_SKIPPED;
}

static struct err *step(void *nodes)
{
        struct gateway_nodes *n = nodes;
        probe_failed(n);
        if (clock_mono_ns() < n->report_ns &&
            gateway__endpoints_cluster(n->watched) == n->reported_to)
                return TASK_SKIPPED;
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

#define UNUSABLE "this gateway cannot use its cluster"

static struct err *explain_locked(const struct gateway_nodes *n)
{
        return err_new(ERR_UNAVAILABLE, UNUSABLE ": %s", n->failure);
}

static struct gateway_contact read_contact(struct gateway_nodes *n)
{
        READ_SCOPE(&n->contact_lock);
        return n->contact;
}

struct err *gateway__contact(struct gateway_nodes *n, struct gateway_contact *ret)
{
        uint64_t cluster = gateway__endpoints_cluster(n->watched);
        if (cluster == 0)
                TRY_WRAP(gateway__endpoints_facts(n->watched, NULL), UNUSABLE);
        *ret = read_contact(n);
        if (cluster != 0 && ret->cluster == cluster)
                return NULL;
        LOCK_SCOPE(&n->lock);
        *ret = n->contact;
        return cluster != 0 && ret->cluster == cluster ? NULL : explain_locked(n);
}

struct err *gateway__check_ready(struct gateway_nodes *n)
{
        struct gateway_contact contact;
        TRY(gateway__contact(n, &contact));
        LOCK_SCOPE(&n->lock);
        return n->failure[0] == '\0' ? NULL : explain_locked(n);
}

/* Returns the number of proxies. */
static unsigned proxy_at(struct gateway_nodes *n, unsigned turn, struct node_url *ret)
{
        READ_SCOPE(&n->contact_lock);
        if (n->proxies.n > 0)
                *ret = n->proxies.all[turn % n->proxies.n];
        return n->proxies.n;
}

bool gateway__next_proxy(struct gateway_nodes *n, struct node_url *ret)
{
        unsigned first = n->turn++;
        for (unsigned i = 0; i < proxy_at(n, first + i, ret); i++)
                if (gateway__node_is_usable(n, ret)) {
                        n->turn += i;
                        return true;
                }
        return false;
}

/* ---- life ---- */

static struct err *read_endpoints(struct gateway_nodes *n)
{
        for (struct str rest = n->o->endpoints; rest.n > 0;) {
                TRY(gateway__add_url(&n->endpoints, str_trim(str_cut(&rest, ','))));
                n->tls = gateway__has_tls(&n->endpoints.all[0]);
                if (gateway__has_tls(&n->endpoints.all[n->endpoints.n - 1]) != n->tls)
                        return err_new(ERR_INVALID, "either all URLs or none must use https");
        }
        n->watched = gateway__endpoints_new(n->o, &n->endpoints, &n->task);
        return n->watched != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *gateway__nodes_new(const struct gateway_options *o,
                               const struct gateway_clients *clients, struct gateway_nodes **ret)
{
        struct gateway_nodes *n = calloc(1, sizeof(*n));
        if (n == NULL)
                return err_static(ERR_NO_MEMORY);
        n->o = o;
        n->clients = clients;
        n->slow = after_timeouts;
        n->turn = (unsigned)random_u64();
        (void)str_copy(n->failure, sizeof(n->failure), STR("no node has responded yet"));
        mutex_init(&n->lock, "gateway.nodes", RANK_LEAF);
        lane_lock_init(&n->contact_lock, "gateway.contact");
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
        AUTO_BUF struct buf text = BUF_INIT;
        struct cluster_facts saved = { .cluster = 0 };
        gateway_saved_read(n->o->state_dir, n->o->endpoints, &text);
        n->saved = gateway_tag(buf_str(&text));
        if (text.n > 0)
                log_err(LOG_WARN, LOG_FOLDER, gateway__facts_parse(buf_str(&text), &saved),
                        "the saved addresses of the proxies");
        TRY(gateway__endpoints_start(n->watched, &saved));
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
        gateway__endpoints_free(n->watched);
        cond_fini(&n->attempted);
        lane_lock_fini(&n->contact_lock);
        mutex_fini(&n->lock);
        free(n);
}
