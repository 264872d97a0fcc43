/* client/owners_request.c: asks the cluster for its targets, when a batch or repeated reads can use them (owners.c). */
#include <sys/resource.h>

#include "client/priv.h"
#include "meta/placement.h"
#include "net/http_many.h"
#include "os/clock.h"

#define KEPT_NS (10 * NS_PER_SEC)
#define ANSWER_MAX ((size_t)16 << 20)
#define CONNECTIONS_EACH 4u        /* an epoch has several requests under way */
#define FILES_SHARE 4u             /* most descriptors are left to the program */
#define REDIRECTS_BEFORE_OWNERS 8u /* a few reads do not repay the request for the owners */

/* Null: the response does not list several targets. */
static struct owners *parse(struct str text)
{
        AUTO_JSON json_t *doc = NULL;
        struct err *e = json_parse(text, ANSWER_MAX, &doc);
        err_free(e);
        const json_t *ids = json_object_get(json_object_get(doc, "placement"), "targets");
        const json_t *weights = json_object_get(json_object_get(doc, "placement"), "weights");
        size_t n = json_array_size(ids);
        if (e || n < 2 || n > UINT16_MAX)
                return NULL;
        struct owners *o =
                calloc(1, sizeof(*o) + n * (sizeof(o->digests[0]) + sizeof(*o->weights)));
        if (!o)
                return NULL;
        atomic_init(&o->refs, 1);
        o->weights = (void *)(o->digests + n);
        o->ids = calloc(n, sizeof(*o->ids));
        o->places = calloc(n, sizeof(*o->places));
        for (size_t i = 0; o->ids && o->places && i < n; i++) {
                o->ids[i] = json_string_value(json_array_get(ids, i));
                if (!o->ids[i])
                        break;
                o->digests[i] = placement_digest(str_of(o->ids[i]));
                o->weights[i] =
                        weights ? (uint32_t)json_integer_value(json_array_get(weights, i)) : 1;
                o->n++;
        }
        if (o->n < n) {
                client__owners_unref(o);
                return NULL;
        }
        o->doc = doc;
        doc = NULL;
        return o;
}

static struct owners *ask(struct orlop *h, bool *ret_cancelled)
{
        AUTO_REQUEST struct client_request rq;
        AUTO_BUF struct buf body = BUF_INIT;
        client__request_init(&rq, "GET", "/v1/orlop/cluster");
        rq.no_wait = true;
        enum orlop_code code = client__do(h, &rq, &body, NULL, NULL);
        *ret_cancelled = code == ORLOP_CANCELLED;
        return code ? NULL : parse(buf_str(&body));
}

/* A batch goes to all targets, and would otherwise need a TLS handshake for each part. */
static void keep_connections(struct orlop *h, unsigned targets)
{
        struct rlimit files = { 1024, 1024 };
        (void)getrlimit(RLIMIT_NOFILE, &files);
        rlim_t wanted = CLIENT_CONNECTIONS + (rlim_t)CONNECTIONS_EACH * targets;
        if (!h->has_connection_limit)
                http_client_keep(h->http, (unsigned)MIN(wanted, files.rlim_cur / FILES_SHARE));
}

struct owners *client__owners(struct orlop *h, bool *ret_cancelled)
{
        int64_t now = clock_mono_ns();
        struct owners *o = NULL, *old;
        mutex_lock(&h->lock);
        bool due = now >= h->owners_until_ns;
        if (due && h->owners)
                h->owners_until_ns = now + KEPT_NS; /* other threads use the old owners meanwhile */
        else if (h->owners)
                atomic_fetch_add(&(o = h->owners)->refs, 1);
        mutex_unlock(&h->lock);
        *ret_cancelled = false;
        if (!due)
                return o;
        o = ask(h, ret_cancelled);
        if (*ret_cancelled)
                return NULL;
        if (o) {
                atomic_fetch_add(&o->refs, 1);
                keep_connections(h, o->n);
        }
        mutex_lock(&h->lock);
        h->owners_until_ns = now + KEPT_NS;
        old = h->owners;
        h->owners = o;
        mutex_unlock(&h->lock);
        client__owners_unref(old);
        return o;
}

enum orlop_code client__send_read(struct orlop *h, struct client_request *rq,
                                  const struct orlop_bucket *b, const char *object,
                                  struct http_reply **ret, struct orlop_error *ret_error)
{
        bool cancelled = false;
        if (!h->has_token && h->redirected_reads >= REDIRECTS_BEFORE_OWNERS &&
            atomic_exchange(&h->redirected_reads, 0) >= REDIRECTS_BEFORE_OWNERS)
                client__owners_unref(client__owners(h, &cancelled));
        if (cancelled)
                return client__error(ret_error, ORLOP_CANCELLED, "cancelled");
        rq->bucket = b;
        rq->object = object;
        return client__send(h, rq, ret, ret_error);
}
