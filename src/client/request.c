/* client/request.c: paths, queries, headers and envelopes of requests. Failures stay in the buffers (`bad`) until the request is sent. */
#include "client/priv.h"
#include "os/clock.h"

#define CLOUD_BYTES_PER_MS 100 /* a slow uplink that several writes share */
#define CLOUD_MAX_MS ((int64_t)24 * 3600 * 1000)

void client__request_init(struct client_request *rq, const char *method, const char *path)
{
        *rq = (struct client_request){ .method = method };
        buf_adds(&rq->target, str_of(path));
}

void client__request_fini(struct client_request *rq)
{
        buf_fini(&rq->target);
        buf_fini(&rq->head);
}

void client__path_add(struct client_request *rq, const char *text)
{
        ASSERT(!rq->has_query);
        buf_addc(&rq->target, '/');
        buf_add_percent(&rq->target, str_of(text), true);
}

void client__query_add(struct client_request *rq, const char *key, const char *value)
{
        buf_addc(&rq->target, rq->has_query ? '&' : '?');
        rq->has_query = true;
        buf_printf(&rq->target, "%s=", key);
        buf_add_percent(&rq->target, str_of(value), false);
}

void client__query_bucket(struct client_request *rq, const struct orlop_bucket *b)
{
        client__query_add(rq, "provider", b->provider);
        if (b->namespace_[0])
                client__query_add(rq, "namespace", b->namespace_);
}

int64_t client__cloud_ns(const struct orlop_bucket *b, int64_t bytes)
{
        bool is_local = (b->provider[0] == '\0' || strcmp(b->provider, "ais") == 0) && b->namespace_[0] != '@';
        return is_local || bytes <= 0 ? 0 : MIN(bytes / CLOUD_BYTES_PER_MS, CLOUD_MAX_MS) * NS_PER_MS;
}

void client__header_add(struct client_request *rq, const char *name, const char *value)
{
        for (const char *p = value; *p; p++)
                if ((unsigned char)*p < 0x20 || *p == 0x7f)
                        rq->head.bad = true;
        buf_printf(&rq->head, "%s: %s\r\n", name, value);
}

void client__envelope(struct buf *b, const char *action, const char *name, const char *value)
{
        struct json_w w;
        jw_init(&w, b, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "action", action);
        jw_cstr(&w, "name", name);
        if (value)
                jw_raw(&w, "value", str_of(value));
        else
                jw_null(&w, "value");
        jw_object_end(&w);
}

void client__uname(struct buf *b, const struct orlop_bucket *bck, const char *object)
{
        buf_printf(b, "%s/%s/%s/%s", bck->provider, bck->namespace_[0] ? bck->namespace_ : "@#", bck->name, object ? object : "");
}
