/* client/owners.c: which target has what. Nodes and clients place objects in the same way (meta/placement.h); who takes
 * part in it is asked for now and then.
 *
 * Nothing but speed depends on it: a target that is asked for what another one has gets it from there. */
#include <sys/resource.h>

#include "client/priv.h"
#include "meta/placement.h"
#include "net/http_many.h"
#include "os/clock.h"

#define KEPT_NS (10 * NS_PER_SEC)
#define ANSWER_MAX ((size_t)16 << 20)
#define CONNECTIONS_EACH 4u /* an epoch has several requests under way */
#define FILES_SHARE 4u      /* most descriptors are left to the program */

void client__owners_unref(struct owners *o)
{
        if (!o || atomic_fetch_sub(&o->refs, 1) != 1)
                return;
        for (unsigned i = 0; o->places && i < o->n; i++)
                free(o->places[i]);
        free((void *)o->places);
        json_decref(o->doc);
        free(o->ids);
        free(o);
}

/* Null: not a cluster of several targets, or nobody who says so. */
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
        struct owners *o = calloc(1, sizeof(*o) + n * (sizeof(o->digests[0]) + sizeof(*o->weights)));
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
                o->weights[i] = weights ? (uint32_t)json_integer_value(json_array_get(weights, i)) : 1;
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
                h->owners_until_ns = now + KEPT_NS; /* others go on with the old ones meanwhile */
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

struct owners *client__owners_known(struct orlop *h)
{
        LOCK_SCOPE(&h->lock);
        if (!h->owners || clock_mono_ns() >= h->owners_until_ns)
                return NULL;
        atomic_fetch_add(&h->owners->refs, 1);
        return h->owners;
}

void client__owners_forget(struct orlop *h)
{
        LOCK_SCOPE(&h->lock);
        h->owners_until_ns = 0;
}

/* A renamed bucket becomes the one that it was at first: by that its objects are placed. */
static void to_origin(const struct owners *o, struct bck *b)
{
        char uname[192];
        struct str origin = json_str(json_object_get(json_object_get(o->doc, "renamed"), bck_uname(b, uname)));
        if (origin.n > 0)
                err_free(uname_parse(origin, b, NULL)); /* it only takes longer */
}

void client__owners_of(const struct owners *o, struct bck b, const struct orlop_item *items,
                       size_t n, uint16_t *ret)
{
        struct placement_bucket in;
        to_origin(o, &b);
        placement_bucket_init(&in, &b);
        for (size_t i = 0; i < n; i++) {
                struct str name = str_of(items[i].object);
                name.n = MIN(name.n, (size_t)OBJECT_NAME_MAX); /* a longer one is refused by any */
                uint64_t digest = placement_bucket_digest(&in, name);
                ret[i] = (uint16_t)placement_choose(o->digests, o->weights, o->n, digest);
        }
}

void client__place_note(_Atomic(char *) *place, const char *url)
{
        struct str s = str_of(url);
        ptrdiff_t scheme = str_find_str(s, STR("://"));
        ptrdiff_t slash = scheme < 0 ? -1 : str_find(str_skip(s, (size_t)scheme + 3), '/');
        char *text = slash < 0 ? NULL : str_dup((struct str){ s.p, (size_t)(scheme + 3 + slash) }), *none = NULL;
        if (text && !atomic_compare_exchange_strong(place, &none, text))
                free(text); /* another thread was first */
}
