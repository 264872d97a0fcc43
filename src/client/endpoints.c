/* client/endpoints.c: the addresses of a cluster, and which of them is in use.
 *
 * The list starts with the endpoints that the caller gave, and grows by the proxies in the cluster map. All handles
 * of a process that were opened with the same endpoints share one list, which outlives them: a program that opens a
 * new handle for each checkpoint still knows the other nodes when the first one has died.
 *
 * An address from the map may mean another server to this client, for example 127.0.0.1 behind a tunnel. It is used
 * only after a request without credentials has shown the same cluster UUID there.
 *
 * The caller's endpoints are in order of preference: the first may be a gateway with a cache. */
#include "client/priv.h"
#include "os/clock.h"

#define ENDPOINTS_MAX 64u
#define UNUSED_LISTS_MAX 16u
#define DISCOVER_EVERY_NS (60 * NS_PER_SEC)
#define PROBE_NS (2 * NS_PER_SEC)
#define FAIL_BACK_EVERY_NS (5 * NS_PER_SEC)
#define FAIL_BACK_PROBE_NS NS_PER_SEC
#define FAIL_BACK_REST 30 /* times a probe's duration, so a silent host costs one thread 3% */
#define ANSWER_MAX ((size_t)16 << 20)

/* Entries are only appended, under the process lock, and never change: readers need no lock. */
struct endpoints {
        struct endpoints *next; /* process lock */
        unsigned refs;          /* process lock */
        char *key;
        atomic_uint n, current;
        _Atomic(const char *) uuid; /* of the newest cluster map; null: none was read */
        _Atomic int64_t discover_ns;
        _Atomic int64_t fail_back_ns; /* when the next probe is due */
        atomic_uint probes;
        atomic_bool reached;
        struct endpoint all[ENDPOINTS_MAX];
};

static struct endpoints *lists; /* process lock; the newest is first */

static void list_free(struct endpoints *l)
{
        for (unsigned i = 0; i < l->n; i++) {
                free(l->all[i].url);
                free(l->all[i].uuid);
        }
        free(l->key);
        free(l);
}

static struct err *append(struct endpoints *l, struct str url, struct str uuid)
{
        AUTO_BUF struct buf b = BUF_INIT;
        while (url.n > 0 && url.p[url.n - 1] == '/')
                url.n--;
        if (str_find_str(url, STR("://")) < 0)
                buf_adds(&b, STR("http://"));
        buf_adds(&b, url);
        TRY(buf_err(&b));
        for (unsigned i = 0; i < l->n; i++)
                if (str_eq(buf_str(&b), str_of(l->all[i].url)) &&
                    (!l->all[i].uuid || str_eq(uuid, str_of(l->all[i].uuid))))
                        return NULL;
        if (l->n == ENDPOINTS_MAX)
                return err_new(ERR_INVALID, "more than %u endpoints", ENDPOINTS_MAX);
        struct endpoint *x = &l->all[l->n];
        x->url = str_dup(buf_str(&b));
        x->uuid = uuid.n > 0 ? str_dup(uuid) : NULL;
        struct err *e = !x->url || (uuid.n > 0 && !x->uuid) ?
                                err_static(ERR_NO_MEMORY) :
                                err_wrap(http_endpoint_parse(str_of(x->url), &x->at), "endpoint \"%s\"", x->url);
        if (e) {
                free(x->url);
                free(x->uuid);
                return e;
        }
        l->n++;
        return NULL;
}

/* "URL,URL,…"; all but the first may be "URL#UUID", as orlop_endpoints() writes them. */
static struct err *append_all(struct endpoints *l, struct str text)
{
        do {
                struct str uuid = str_trim(str_cut(&text, ','));
                struct str url = l->n == 0 ? uuid : str_cut(&uuid, '#');
                TRY(append(l, url, l->n == 0 ? STR_NONE : uuid));
        } while (text.n > 0);
        return NULL;
}

static void drop_unused(void)
{
        unsigned unused = 0;
        for (struct endpoints **at = &lists; *at;) {
                struct endpoints *l = *at;
                if (l->refs == 0 && ++unused > UNUSED_LISTS_MAX) {
                        *at = l->next;
                        list_free(l);
                } else {
                        at = &l->next;
                }
        }
}

struct err *client__endpoints_open(const char *text, const char *trust, struct endpoints **ret)
{
        AUTO_BUF struct buf key = BUF_INIT;
        buf_printf(&key, "%s\n%s", text, trust);
        TRY(buf_err(&key));
        LOCK_SCOPE(client__process_lock());
        struct endpoints *l = lists;
        while (l && !str_eq(buf_str(&key), str_of(l->key)))
                l = l->next;
        if (!l) {
                l = calloc(1, sizeof(*l));
                if (!l)
                        return err_static(ERR_NO_MEMORY);
                l->key = str_dup(buf_str(&key));
                struct err *e = l->key ? append_all(l, str_of(text)) : err_static(ERR_NO_MEMORY);
                if (e) {
                        list_free(l);
                        return e;
                }
                l->next = lists;
                lists = l;
        }
        l->refs++;
        *ret = l;
        return NULL;
}

void client__endpoints_close(struct endpoints *l)
{
        if (!l)
                return;
        LOCK_SCOPE(client__process_lock());
        l->refs--;
        drop_unused();
}

unsigned client__endpoints_count(const struct endpoints *l)
{
        return l->n;
}

bool client__endpoints_tls(const struct endpoints *l)
{
        for (unsigned i = 0; i < l->n; i++)
                if (l->all[i].at.tls)
                        return true;
        return false;
}

const struct endpoint *client__endpoint(const struct endpoints *l)
{
        return &l->all[l->current];
}

bool client__endpoints_reached(const struct endpoints *l)
{
        return l->reached;
}

/* ---- failover ---- */

static bool is_same_cluster(const struct orlop *h, const struct endpoint *x)
{
        const char *newest = h->endpoints->uuid;
        if (newest && strcmp(newest, x->uuid) != 0)
                return false;
        AUTO_BUF struct buf target = BUF_INIT, body = BUF_INIT;
        AUTO_REPLY struct http_reply *r = NULL;
        AUTO_JSON json_t *doc = NULL;
        buf_adds(&target, x->at.base);
        buf_adds(&target, STR("/v1/health?cii=true"));
        const struct http_client_request rq = {
                .method = "GET", .endpoint = x->at, .target = buf_str(&target), .total_timeout_ns = PROBE_NS
        };
        struct err *e = buf_err(&target);
        if (!e)
                e = http_client_send(h->http, &rq, &r);
        if (!e)
                e = http_reply_read_all(r, ANSWER_MAX, &body);
        if (!e)
                e = json_parse(buf_str(&body), ANSWER_MAX, &doc);
        err_free(e);
        return str_eq(json_str(json_object_get(json_object_get(doc, "smap"), "uuid")), str_of(x->uuid));
}

bool client__endpoint_failed(struct orlop *h, const struct endpoint *failed)
{
        struct endpoints *l = h->endpoints;
        const unsigned from = (unsigned)(failed - l->all), n = l->n;
        if (from == 0)
                l->fail_back_ns = clock_mono_ns() + FAIL_BACK_EVERY_NS;
        for (unsigned i = 1; i < n && l->current == from && !client__interrupted(h); i++) {
                unsigned to = (from + i) % n, expected = from;
                if (!l->all[to].uuid || is_same_cluster(h, &l->all[to]))
                        atomic_compare_exchange_strong(&l->current, &expected, to);
        }
        return l->current != from;
}

static bool is_ready(const struct orlop *h, const struct endpoint *x)
{
        AUTO_BUF struct buf target = BUF_INIT;
        AUTO_REPLY struct http_reply *r = NULL;
        buf_adds(&target, x->at.base);
        buf_adds(&target, STR("/v1/health?readiness=true"));
        const struct http_client_request rq = { .method = "GET",
                                                .endpoint = x->at,
                                                .target = buf_str(&target),
                                                .total_timeout_ns = FAIL_BACK_PROBE_NS };
        client__nested = true;
        AUTO_ERR struct err *e = target.bad ? buf_err(&target) : http_client_send(h->http, &rq, &r);
        client__nested = false;
        return !e && http_reply_status(r) == 200;
}

/* One thread probes one endpoint, while the others continue at the current endpoint. */
void client__endpoint_fail_back(struct orlop *h)
{
        struct endpoints *l = h->endpoints;
        unsigned from = l->current, preferred = 1;
        if (from == 0)
                return;
        int64_t began = clock_mono_ns(), due = l->fail_back_ns;
        if (began < due ||
            !atomic_compare_exchange_strong(&l->fail_back_ns, &due, began + FAIL_BACK_EVERY_NS))
                return;
        while (preferred < from && !l->all[preferred].uuid)
                preferred++;
        unsigned to = l->probes++ % preferred;
        if (is_ready(h, &l->all[to])) {
                atomic_compare_exchange_strong(&l->current, &from, to);
                return;
        }
        int64_t rest = backoff_rest(clock_mono_ns() - began, FAIL_BACK_REST,
                                    FAIL_BACK_REST * FAIL_BACK_PROBE_NS);
        l->fail_back_ns = began + MAX(rest, FAIL_BACK_EVERY_NS);
}

/* ---- discovery ---- */

static void append_proxies(struct endpoints *l, json_t *map, bool tls)
{
        const struct str uuid = json_str(json_object_get(map, "uuid"));
        json_t *proxies = json_object_get(map, "pmap");
        if (uuid.n == 0 || json_object_size(proxies) < 2)
                return;
        LOCK_SCOPE(client__process_lock());
        for (void *i = json_object_iter(proxies); i; i = json_object_iter_next(proxies, i)) {
                const json_t *net = json_object_get(json_object_iter_value(i), "public_net");
                struct str url = json_str(json_object_get(net, "direct_url"));
                if (str_starts(url, tls ? STR("https://") : STR("http://")))
                        err_free(append(l, url, uuid)); /* the other addresses are still of use */
        }
        for (unsigned i = 0; i < l->n; i++)
                if (l->all[i].uuid && str_eq(uuid, str_of(l->all[i].uuid)))
                        l->uuid = l->all[i].uuid;
}

bool client__endpoint_answered(struct orlop *h)
{
        struct endpoints *l = h->endpoints;
        if (!l->reached)
                l->reached = true;
        if (!h->discover)
                return false;
        int64_t now = clock_mono_ns(), due = l->discover_ns;
        return now >= due && atomic_compare_exchange_strong(&l->discover_ns, &due, now + DISCOVER_EVERY_NS);
}

void client__endpoints_learn(struct endpoints *l, struct str cluster_map, bool tls)
{
        AUTO_JSON json_t *map = NULL;
        err_free(json_parse(cluster_map, ANSWER_MAX, &map));
        append_proxies(l, map, tls);
}

const char *orlop_endpoint(const struct orlop *h)
{
        return client__endpoint(h->endpoints)->url;
}

char *orlop_endpoints(const struct orlop *h)
{
        const struct endpoints *l = h->endpoints;
        AUTO_BUF struct buf b = BUF_INIT;
        for (unsigned i = 0; i < l->n; i++) {
                buf_printf(&b, "%s%s", i > 0 ? "," : "", l->all[i].url);
                if (l->all[i].uuid)
                        buf_printf(&b, "#%s", l->all[i].uuid);
        }
        return b.bad ? NULL : str_dup(buf_str(&b));
}
