/* backend/oci/change.c: metadata alone. The service changes none: it copies the object onto itself, in its own time, and
 * gives the copy the bucket's storage tier unless told another one. Source: CopyObjectDetails and WorkRequest of its reference. */
#include "backend/oci/oci.h"

#include "os/backoff.h"
#include "os/clock.h"

#define PAUSE_NS (50 * NS_PER_MS)
#define PAUSE_MAX_NS (2 * NS_PER_SEC)
#define COPY_MAX_NS (60 * NS_PER_SEC)

/* A header that is none of metadata stays what it is. */
static struct err *check_same(const struct bucket *b, const struct http_header *h, struct str now)
{
        if (str_eq(pairs_get(now, h->name), h->value))
                return NULL;
        return err_new(ERR_UNSUPPORTED, "%s: OCI keeps \"" STR_FMT "\" as it was written: write the object again", b->bck.name, STR_ARG(h->name));
}

static struct err *write_metadata(const struct bucket *b, const struct http_header *h, unsigned n, struct str now, struct arena *a, struct json_w *w)
{
        unsigned sent = 0;
        jw_object(w, "destinationObjectMetadata");
        for (unsigned i = 0; i < n; i++) {
                if (!str_starts(h[i].name, STR("opc-meta-"))) {
                        TRY(check_same(b, &h[i], now));
                        continue;
                }
                struct str key = str_arena(a, h[i].name);
                if (key.p == NULL)
                        return err_static(ERR_NO_MEMORY);
                jw_str(w, key.p, h[i].value);
                sent++;
        }
        if (sent == 0)
                jw_cstr(w, OCI_NO_METADATA, "1");
        jw_object_end(w);
        return NULL;
}

/* Where the copy goes: to where the object is. */
static struct err *write_place(const struct cloud_call *c, struct str etag, struct arena *a, struct json_w *w)
{
        AUTO_REPLY struct http_reply *r = NULL;
        struct cloud_call head = *c;
        char space[OCI_SPACE_MAX];
        struct str region;
        head.method = "HEAD";
        TRY(oci_send(&head, a, &r));
        TRY(oci_space(c, a, space));
        TRY(oci_bucket_head(c->be, c->bucket, a, &region));
        jw_str(w, "sourceObjectName", c->key);
        jw_str(w, "sourceObjectIfMatchETag", etag);
        jw_str(w, "destinationRegion", region);
        jw_cstr(w, "destinationNamespace", space);
        jw_cstr(w, "destinationBucket", c->bucket->bck.name);
        jw_str(w, "destinationObjectName", c->key);
        jw_str(w, "destinationObjectIfMatchETag", etag);
        struct str tier = http_reply_header(r, STR("storage-tier"));
        if (tier.n > 0)
                jw_str(w, "destinationObjectStorageTier", tier);
        return NULL;
}

static struct err *wait_for(const struct cloud_call *c, struct str work, struct arena *a)
{
        struct cloud_call ask = { .be = c->be, .bucket = c->bucket, .account = true, .method = "GET",
                                  .path = str_printf(a, "/workRequests/" STR_FMT, STR_ARG(str_percent_encode(a, work, false))) };
        struct backoff poll = { .first_ns = PAUSE_NS, .max_ns = PAUSE_MAX_NS, .deadline_ns = clock_mono_ns() + COPY_MAX_NS };
        for (;;) {
                AUTO_REPLY struct http_reply *r = NULL;
                AUTO_JSON json_t *doc = NULL;
                TRY(oci_send(&ask, a, &r));
                TRY(cloud_read_json(r, &doc));
                struct str status = json_str(json_object_get(doc, "status"));
                if (str_eq(status, STR("COMPLETED")))
                        return NULL;
                if (!str_eq(status, STR("ACCEPTED")) && !str_eq(status, STR("IN_PROGRESS")))
                        return err_new(ERR_UNAVAILABLE, "%s: OCI has not changed the object: " STR_FMT, c->bucket->bck.name, STR_ARG(status));
                if (!backoff_wait(&poll))
                        return err_new(ERR_UNAVAILABLE, "%s: OCI is still changing the object", c->bucket->bck.name);
        }
}

struct err *oci_set_custom(struct backends *be, const struct bucket *b, struct str name, const struct backend_object *now,
                           struct str custom, bool merge)
{
        AUTO_ARENA struct arena a;
        AUTO_REPLY struct http_reply *r = NULL;
        AUTO_BUF struct buf body = BUF_INIT;
        struct http_header *h;
        struct json_w w;
        unsigned n;
        arena_init(&a, 4096, 0);
        TRY(oci_headers(b, custom, merge ? now->custom : STR_NONE, &a, &h, &n));
        struct cloud_call c = { .be = be, .bucket = b, .method = "POST", .key = name, .path = oci_path(b, "/o", name, &a) };
        jw_init(&w, &body, false);
        jw_object(&w, NULL);
        TRY(write_place(&c, now->etag, &a, &w));
        TRY(write_metadata(b, h, n, now->custom, &a, &w));
        jw_object_end(&w);
        TRY(buf_err(&body));
        c.path = oci_path(b, "/actions/copyObject", STR_NONE, &a);
        c.body = buf_str(&body);
        TRY(oci_send(&c, &a, &r));
        return wait_for(&c, http_reply_header(r, STR("opc-work-request-id")), &a);
}
