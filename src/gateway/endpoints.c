/* gateway/endpoints.c: see endpoints.h.
 *
 * Each check resolves the name and opens a new connection, because an open one would still lead to
 * the old cluster after DNS or a load balancer has changed. */
#define LOG_FOLDER "gateway"
#include "gateway/endpoints.h"

#include "base/hash.h"
#include "base/log.h"
#include "gateway/agreement.h"
#include "os/random.h"
#include "os/sock.h"
#include "os/supervised.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#define CHECK_NS (10 * NS_PER_SEC)
#define UNSURE_NS NS_PER_SEC /* so that mixed responses cannot agree for a minute by chance */
#define PAUSE_MAX_NS (30 * NS_PER_SEC)
#define FIRST_ATTEMPT_NS (5 * NS_PER_SEC)
#define SWEEP_NS (3 * NS_PER_SEC) /* then the other addresses wait for their turn */
#define ADDRESSES_MAX 64u
#define SAVED_TRIES 3u

/* Its task owns it. */
struct endpoint {
        struct gateway_endpoints *all;
        const struct node_url *url;
        struct task task;
        struct backoff slow;
        char address[64]; /* the one that was tried last */
        unsigned address_count;
        uint64_t resolved, swept; /* hashes of the name's addresses: now, and at the last sweep */
        bool has_attempted;
};

struct gateway_endpoints {
        const struct gateway_options *o;
        struct task *listener;
        _Atomic uint64_t usable;

        struct mutex lock; /* guards the members up to `n` */
        struct cond attempted;
        unsigned attempts; /* first ones that have ended */
        unsigned foreign;  /* those of them that something else than a node has answered */
        struct agreement agreement;
        struct cluster_facts facts; /* of the agreement's cluster */
        char problem[1100];         /* why none is usable */

        unsigned n;
        struct endpoint each[];
};

/* ---- one check ---- */

/* The address after the last one, in an order that does not depend on the resolver's. */
static void next_address(struct endpoint *x, char (*addresses)[64], unsigned n)
{
        const char *first = addresses[0], *next = NULL;
        for (unsigned i = 0; i < n; i++) {
                const char *a = addresses[i];
                first = strcmp(a, first) < 0 ? a : first;
                if (strcmp(a, x->address) > 0 && (next == NULL || strcmp(a, next) < 0))
                        next = a;
        }
        if (x->address[0] == '\0')
                next = addresses[random_u64() % n];
        (void)str_copy(x->address, sizeof(x->address), str_of(next != NULL ? next : first));
}

/* A name can have the addresses of two clusters, so the checks use its addresses in turn. */
static struct err *dial(void *endpoint, const struct http_endpoint *at, int *ret_fd)
{
        struct endpoint *x = endpoint;
        char name[sizeof(struct node_url)], addresses[ADDRESSES_MAX][64];
        struct str host;
        uint16_t port;
        unsigned n = 0;
        snprintf(name, sizeof(name), STR_FMT ":%u", STR_ARG(at->host), at->port);
        if (str_find(at->host, ':') < 0)
                TRY(sock_resolve(str_of(name), ADDRESSES_MAX, addresses, &n));
        x->address_count = n;
        x->resolved = 0;
        for (unsigned i = 0; i < n; i++)
                x->resolved += hash_xxh3(addresses[i], strlen(addresses[i]));
        if (n > 1) {
                next_address(x, addresses, n);
                TRY(sock_split_address(str_of(x->address), &host, &port));
                AUTO_ERR struct err *e =
                        sock_connect(host, port, clock_mono_ns() + GATEWAY_CONNECT_NS / 2, ret_fd);
                if (e == NULL)
                        return NULL;
        }
        return sock_connect(at->host, at->port, clock_mono_ns() + GATEWAY_CONNECT_NS, ret_fd);
}

static bool is_stopping(void *task)
{
        return task_is_stopping(task);
}

static struct err *identify(struct endpoint *x, struct cluster_facts *ret)
{
        const struct http_client_options o = { .tls = x->all->o->tls,
                                               .busy_timeout_ns = CHECK_NS,
                                               .interrupted = is_stopping,
                                               .interrupted_arg = &x->task,
                                               .dial = dial,
                                               .dial_arg = x };
        struct http_client *client;
        TRY(http_client_new(&o, &client));
        struct err *e = gateway__identify(client, x->url, x->all->o->cache, ret);
        http_client_free(client);
        return err_wrap(e, "%s", x->url->text);
}

/* Asks the name's other addresses if they have changed. True: one leads to another cluster. */
static bool sweep(struct endpoint *x, uint64_t cluster, struct cluster_facts *ret_other)
{
        if (x->swept == x->resolved)
                return false;
        x->swept = x->resolved;
        int64_t deadline = clock_mono_ns() + SWEEP_NS;
        for (unsigned i = 1; i < x->address_count && clock_mono_ns() < deadline; i++) {
                AUTO_ERR struct err *e = identify(x, ret_other);
                if (e == NULL && ret_other->cluster != cluster)
                        return true;
        }
        return false;
}

static const char *a_node_of(const struct cluster_facts *facts)
{
        return facts->proxies.n > 0 ? facts->proxies.all[0].text : "none";
}

static void note_response_locked(struct gateway_endpoints *all, const struct node_url *url,
                                 const struct cluster_facts *facts)
{
        struct agreement *a = &all->agreement;
        const struct agreement before = *a;
        gateway__agreement_add(a, facts->cluster, clock_mono_ns());
        if (facts->cluster == a->cluster)
                all->facts = *facts;
        if (a->rival == before.rival && a->cluster == before.cluster)
                return;
        if (a->rival != 0) {
                snprintf(all->problem, sizeof(all->problem),
                         "%s leads to cluster %" PRIx64
                         " (with node %s) instead of cluster %" PRIx64
                         " (with node %s); requests get 503 until --endpoint has named only one "
                         "cluster for a minute",
                         url->text, a->rival, a_node_of(facts), a->cluster, a_node_of(&all->facts));
                log_warn("%s", all->problem);
        } else if (before.rival != 0) {
                log_warn("--endpoint has named only cluster %" PRIx64
                         " (with node %s) for a minute, so requests go there",
                         a->cluster, a_node_of(facts));
        }
}

/* `other` may be null. */
static void note_responses(struct gateway_endpoints *all, const struct node_url *url,
                           const struct cluster_facts *facts, const struct cluster_facts *other)
{
        LOCK_SCOPE(&all->lock);
        note_response_locked(all, url, facts);
        if (other != NULL)
                note_response_locked(all, url, other);
        uint64_t usable = all->agreement.rival == 0 ? all->agreement.cluster : 0;
        if (atomic_exchange(&all->usable, usable) != usable)
                task_wake(all->listener);
}

static void note_attempt(struct endpoint *x, const struct err *e)
{
        struct gateway_endpoints *all = x->all;
        LOCK_SCOPE(&all->lock);
        if (e != NULL && all->agreement.cluster == 0)
                err_text(e, all->problem, sizeof(all->problem));
        all->attempts += !x->has_attempted;
        all->foreign += !x->has_attempted && err_code(e) == ERR_FOREIGN;
        x->has_attempted = true;
        cond_broadcast(&all->attempted);
}

static struct err *check(void *endpoint)
{
        struct endpoint *x = endpoint;
        struct cluster_facts facts, other;
        struct err *e = identify(x, &facts);
        if (e == NULL)
                note_responses(x->all, x->url, &facts,
                               sweep(x, facts.cluster, &other) ? &other : NULL);
        note_attempt(x, e);
        int64_t pause = x->all->usable != 0 ? CHECK_NS : UNSURE_NS;
        pause -= (int64_t)(random_u64() % (uint64_t)(pause / 5)); /* a crowd drifts apart */
        if (err_code(e) == ERR_TIMEOUT)
                pause += backoff_next(&x->slow);
        else
                x->slow.failures = 0;
        task_wake_at(&x->task, clock_mono_ns() + pause);
        return e;
}

/* ---- the result ---- */

uint64_t gateway__endpoints_cluster(const struct gateway_endpoints *all)
{
        return all->usable;
}

struct err *gateway__endpoints_facts(struct gateway_endpoints *all, struct cluster_facts *ret)
{
        LOCK_SCOPE(&all->lock);
        if (all->usable == 0)
                return err_new(ERR_UNAVAILABLE, "%s", all->problem);
        if (ret != NULL)
                *ret = all->facts;
        return NULL;
}

/* ---- life ---- */

struct gateway_endpoints *gateway__endpoints_new(const struct gateway_options *o,
                                                 const struct url_list *urls, struct task *listener)
{
        struct gateway_endpoints *all = calloc(1, sizeof(*all) + urls->n * sizeof(all->each[0]));
        if (all == NULL)
                return NULL;
        all->o = o;
        all->listener = listener;
        all->n = urls->n;
        (void)str_copy(all->problem, sizeof(all->problem), STR("no endpoint has responded yet"));
        mutex_init(&all->lock, "gateway.endpoints", RANK_FLOW);
        cond_init(&all->attempted);
        for (unsigned i = 0; i < all->n; i++) {
                struct endpoint *x = &all->each[i];
                x->all = all;
                x->url = &urls->all[i];
                x->slow = (struct backoff){ .first_ns = NS_PER_SEC,
                                            .max_ns = PAUSE_MAX_NS,
                                            .jitter = true };
                x->task.quiet = true; /* the reports log an outage */
                x->task.status.subject = x->url->text;
        }
        return all;
}

static bool still_runs(struct gateway_endpoints *all, const struct cluster_facts *saved)
{
        for (unsigned i = 0; i < MIN(saved->proxies.n, SAVED_TRIES); i++) {
                struct endpoint node = { .all = all, .url = &saved->proxies.all[i] };
                struct cluster_facts facts;
                AUTO_ERR struct err *e = identify(&node, &facts);
                if (e == NULL && facts.cluster == saved->cluster)
                        return true;
        }
        return false;
}

/* The last run's cluster counts as the first response, so that a restart cannot split the writes. */
static void resume(struct gateway_endpoints *all, const struct cluster_facts *saved)
{
        mutex_lock(&all->lock);
        const struct cluster_facts named = all->facts;
        bool is_settled = all->agreement.rival != 0 || named.cluster == saved->cluster;
        if (!is_settled) {
                all->agreement.cluster = saved->cluster;
                all->usable = saved->cluster;
                all->facts = *saved;
        }
        mutex_unlock(&all->lock);
        if (!is_settled && named.cluster != 0)
                note_responses(all, &(struct node_url){ "--endpoint" }, &named, NULL);
}

struct err *gateway__endpoints_start(struct gateway_endpoints *all,
                                     const struct cluster_facts *saved)
{
        int64_t deadline = clock_mono_ns() + FIRST_ATTEMPT_NS;
        for (struct endpoint *x = all->each; x < all->each + all->n; x++) {
                task_wake(&x->task);
                TRY(task_start(&x->task, "gateway-endpoint", 0, check, x));
        }
        mutex_lock(&all->lock);
        while (all->attempts < all->n && cond_wait_until(&all->attempted, &all->lock, deadline))
                continue;
        uint64_t named = all->agreement.cluster;
        /* A service waits for a corrected name. "orlop run" must not start its program in vain. */
        bool is_mistake = all->foreign == all->n && getenv(SUPERVISED_VARIABLE) != NULL;
        struct err *e = is_mistake ? err_new(ERR_INVALID, "%s", all->problem) : NULL;
        mutex_unlock(&all->lock);
        TRY(e);
        if (saved->cluster != 0 && named != saved->cluster &&
            (named == 0 || still_runs(all, saved)))
                resume(all, saved);
        return NULL;
}

void gateway__endpoints_free(struct gateway_endpoints *all)
{
        if (all == NULL)
                return;
        for (unsigned i = 0; i < all->n; i++)
                task_cancel(&all->each[i].task);
        for (unsigned i = 0; i < all->n; i++)
                task_stop(&all->each[i].task);
        cond_fini(&all->attempted);
        mutex_fini(&all->lock);
        free(all);
}
