/* client/condition.c: writes and deletes that depend on an object's ETag (docs/design/mount.md#whole-objects). */
#include "client/edit.h"
#include "client/priv.h"
#include "meta/edit.h"

/* An object, and the ETag that it must have; null: it must be absent. */
struct target {
        struct orlop *h;
        const struct orlop_bucket *bucket;
        const char *object, *etag;
        struct orlop_error *error; /* not null */
};

static void native_request(struct client_request *rq, const char *method, const struct target *t)
{
        client__request_init(rq, method, "/v1/objects");
        client__path_add(rq, t->bucket->name);
        client__path_add(rq, t->object);
        client__query_bucket(rq, t->bucket);
}

static enum orlop_code put(const struct target *t, const struct orlop_source *body,
                           const char *const *custom, struct orlop_info *ret)
{
        AUTO_REQUEST struct client_request rq;
        AUTO_REPLY struct http_reply *r = NULL;
        native_request(&rq, "PUT", t);
        client__query_add(&rq, "append_type", "replace");
        client__query_add(&rq, "set-new-custom", "true");
        client__query_add(&rq, "edit-if", t->etag ? t->etag : EDIT_ABSENT);
        for (; custom && *custom; custom++)
                client__header_add(&rq, "Ais-Custom-Md", *custom);
        rq.source = body;
        rq.work_ns = client__cloud_ns(t->bucket, body ? body->length : 0);
        enum orlop_code code = client__do(t->h, &rq, NULL, &r, t->error);
        if (!code)
                client__info(r, ret);
        return code;
}

enum orlop_code orlop_put_if(struct orlop *h, const struct orlop_bucket *b, const char *object,
                             const char *etag, const struct orlop_source *body,
                             const char *const *custom, struct orlop_info *ret_info,
                             struct orlop_error *ret_error)
{
        struct orlop_error e;
        struct orlop_info own, *info = ret_info ? ret_info : &own;
        struct target t = { h, b, object, etag, ret_error ? ret_error : &e };
        enum orlop_code code = put(&t, body, custom, info);
        if (!code)
                info->size = body->length > 0 ? (uint64_t)body->length : 0;
        return code;
}

enum orlop_code orlop_remove_if(struct orlop *h, const struct orlop_bucket *b, const char *object,
                                const char *etag, struct orlop_error *ret_error)
{
        AUTO_REQUEST struct client_request rq;
        AUTO_BUF struct buf body = BUF_INIT;
        struct orlop_error e;
        struct target t = { h, b, object, etag, ret_error ? ret_error : &e };
        native_request(&rq, "POST", &t);
        if (!etag || !etag[0])
                return client__error(t.error, ORLOP_INVALID, "%s: the ETag is missing", object);
        client__envelope(&body, "delete-if", etag, NULL);
        rq.body = buf_str(&body);
        rq.idempotent = rq.deletes = true;
        return client__do(h, &rq, NULL, NULL, t.error);
}
