/* client/upload.c: writing an object in pieces: append, and multipart uploads. */
#include <stdio.h>

#include "client/attempts.h"
#include "client/edit.h"
#include "client/priv.h"
#include "os/clock.h"

/* To complete an upload, the server reads all its parts and may send them to other nodes. It says nothing
 * meanwhile, so the timeout grows by the time that this takes at a low rate. */
#define COMPLETION_BYTES_PER_MS 20000

struct orlop_upload {
        struct orlop *h;
        struct orlop_bucket bucket;
        char *object;
        char id[128];
        _Atomic int64_t bytes; /* of the parts whose length was known */
};

static void object_request(struct client_request *rq, const char *method, const struct orlop_bucket *b, const char *object)
{
        client__request_init(rq, method, "/v1/objects");
        client__path_add(rq, b->name);
        client__path_add(rq, object);
        client__query_bucket(rq, b);
}

/* ---- append: pieces go to a handle, flush makes them visible ---- */

struct append {
        char handle[2048];
        bool saw_unavailable; /* in the last step */
};

static enum orlop_code append_step(struct orlop *h, const struct orlop_bucket *b, const char *object, const char *type, struct append *a,
                                   const struct orlop_source *body, struct orlop_error *ret_error)
{
        AUTO_REQUEST struct client_request rq;
        object_request(&rq, "PUT", b, object);
        client__query_add(&rq, "append_type", type);
        client__query_add(&rq, "append_handle", a->handle);
        rq.source = body;
        struct http_reply *r;
        enum orlop_code code = client__do(h, &rq, NULL, &r, ret_error);
        a->saw_unavailable = rq.saw_unavailable;
        if (code)
                return code;
        client__copy_header(r, "Ais-Append-Handle", a->handle, sizeof(a->handle));
        http_reply_close(r);
        return ORLOP_OK;
}

/* A repeated flush is refused if the first one took effect. That must not look like a conflict, which callers retry. */
static enum orlop_code append_flush(struct orlop *h, const struct orlop_bucket *b, const char *object, struct append *a,
                                    struct orlop_error *ret_error)
{
        struct orlop_error e;
        enum orlop_code code = append_step(h, b, object, "flush", a, NULL, &e);
        if (!code)
                return ORLOP_OK;
        bool lost = code == ORLOP_CONNECTION || code == ORLOP_TIMEOUT;
        if (lost || (a->saw_unavailable && code != ORLOP_CANCELLED))
                return client__error(ret_error, lost ? code : ORLOP_FAILED,
                                     "the append may or may not have taken effect, so check the object first: %s",
                                     e.status == 412 ? "it changed while the flush was retried" : e.message);
        if (ret_error)
                *ret_error = e;
        return code;
}

enum orlop_code orlop_append(struct orlop *h, const struct orlop_bucket *b, const char *object, const struct orlop_source *body,
                             struct orlop_error *ret_error)
{
        struct append a = { .handle = "" };
        enum orlop_code code = append_step(h, b, object, "append", &a, body, ret_error);
        if (code)
                return code;
        if (!a.handle[0])
                return client__error(ret_error, ORLOP_FAILED, "the server gave no handle to append to");
        return append_flush(h, b, object, &a, ret_error);
}

/* ---- edits ---- */

static void describe_body(struct client_request *rq, const char *cksum, const char *const *custom)
{
        if (cksum) {
                client__header_add(rq, "Ais-Checksum-Type", CLIENT_EDIT_CKSUM);
                client__header_add(rq, "Ais-Checksum-Value", cksum);
        }
        for (const char *const *kv = custom; kv && *kv; kv++)
                client__header_add(rq, "Ais-Custom-Md", *kv);
}

enum orlop_code client_edit_probe(struct orlop *h, const struct orlop_bucket *b)
{
        AUTO_REQUEST struct client_request rq;
        AUTO_REPLY struct http_reply *r = NULL;
        client__request_init(&rq, "HEAD", "/v1/buckets");
        client__path_add(&rq, b->name);
        client__query_bucket(&rq, b);
        client__header_add(&rq, "Orlop-Edit", "1");
        struct orlop_error error;
        enum orlop_code code = client__send(h, &rq, &r, &error);
        if (code && error.status == 403) /* every node that lets a user with one folder mount accepts edits */
                return ORLOP_OK;
        return code || http_reply_header(r, STR("Orlop-Edit")).n > 0 ? code : ORLOP_UNSUPPORTED;
}

enum orlop_code client_edit(struct orlop *h, const struct orlop_bucket *b, const char *object, const struct client_edit *edit,
                            const struct orlop_source *body, struct orlop_info *ret_info, struct orlop_error *ret_error)
{
        AUTO_REQUEST struct client_request rq;
        AUTO_REPLY struct http_reply *r = NULL;
        object_request(&rq, "PUT", b, object);
        client__query_add(&rq, "append_type", "edit");
        client__query_add(&rq, "edit-if", edit->condition);
        buf_printf(&rq.target, "&edit-keep=%llu&edit-size=%llu", (unsigned long long)edit->keep, (unsigned long long)edit->size);
        describe_body(&rq, edit->cksum, edit->custom);
        rq.source = body;
        rq.idempotent = true;
        rq.work_ns = (int64_t)(edit->size / COMPLETION_BYTES_PER_MS) * NS_PER_MS + client__cloud_ns(b, (int64_t)edit->size);
        enum orlop_code code = client__do(h, &rq, NULL, &r, ret_error);
        if (code)
                return code;
        client__info(r, ret_info);
        ret_info->size = edit->size;
        return ORLOP_OK;
}

/* ---- multipart ---- */

enum orlop_code orlop_upload_begin(struct orlop *h, const struct orlop_bucket *b, const char *object, struct orlop_upload **ret,
                                   struct orlop_error *ret_error)
{
        return orlop_upload_begin_with(h, b, object, NULL, ret, ret_error);
}

enum orlop_code orlop_upload_begin_with(struct orlop *h, const struct orlop_bucket *b, const char *object, const char *const *custom,
                                        struct orlop_upload **ret, struct orlop_error *ret_error)
{
        AUTO_REQUEST struct client_request rq;
        AUTO_BUF struct buf body = BUF_INIT, reply = BUF_INIT;
        object_request(&rq, "POST", b, object);
        describe_body(&rq, NULL, custom);
        client__envelope(&body, "mpt-upload", "", NULL);
        rq.idempotent = true; /* the server removes an upload that is never used */
        rq.body = buf_str(&body);
        enum orlop_code code = client__do(h, &rq, &reply, NULL, ret_error);
        if (code)
                return code;
        struct orlop_upload *u = calloc(1, sizeof(*u));
        if (u)
                u->object = str_dup(str_of(object));
        if (!u || !u->object) {
                free(u);
                return client__error(ret_error, ORLOP_NO_MEMORY, "out of memory");
        }
        u->h = h;
        u->bucket = *b;
        struct str id = str_trim(buf_str(&reply));
        if (!id.n || !str_copy(u->id, sizeof(u->id), id)) {
                free(u->object);
                free(u);
                return client__error(ret_error, ORLOP_FAILED, "the server gave no usable upload identifier");
        }
        *ret = u;
        return ORLOP_OK;
}

enum orlop_code orlop_upload_part(struct orlop_upload *u, unsigned number, const struct orlop_source *body, struct orlop_error *ret_error)
{
        return client_upload_part(u, number, body, NULL, ret_error);
}

enum orlop_code client_upload_part(struct orlop_upload *u, unsigned number, const struct orlop_source *body, const char *cksum,
                                   struct orlop_error *ret_error)
{
        AUTO_REQUEST struct client_request rq;
        char text[16];
        snprintf(text, sizeof(text), "%u", number);
        object_request(&rq, "PUT", &u->bucket, u->object);
        client__query_add(&rq, "uploadId", u->id);
        client__query_add(&rq, "partNumber", text);
        describe_body(&rq, cksum, NULL);
        rq.idempotent = true;
        rq.source = body;
        enum orlop_code code = client__do(u->h, &rq, NULL, NULL, ret_error);
        if (!code && body && body->length > 0)
                u->bytes += body->length;
        return code;
}

static void upload_free(struct orlop_upload *u)
{
        free(u->object);
        free(u);
}

/* If the target fails, its successor completes the upload. After a refusal there, the first attempt may have taken effect. */
static enum orlop_code send_completion(struct orlop *h, struct client_request *rq, struct http_reply **ret, struct orlop_error *ret_error)
{
        enum orlop_code code = client__do(h, rq, NULL, ret, ret_error);
        if (!code || !rq->lost_target || rq->was_refused)
                return code;
        enum orlop_code again = code;
        while (again && rq->lost_target && client__await_failover(h))
                again = client__do(h, rq, NULL, ret, NULL);
        if (!again) {
                client__failover_done(h);
                return ORLOP_OK;
        }
        if (again == ORLOP_CANCELLED)
                return client__error(ret_error, again, "cancelled");
        if (ret_error) {
                size_t used = strlen(ret_error->message);
                snprintf(ret_error->message + used, sizeof(ret_error->message) - used, "; the upload may or may not be complete");
        }
        return code;
}

enum orlop_code orlop_upload_complete(struct orlop_upload *u, unsigned nparts, struct orlop_error *ret_error)
{
        struct orlop_info info;
        return client_upload_complete(u, nparts, NULL, NULL, &info, ret_error);
}

enum orlop_code client_upload_complete(struct orlop_upload *u, unsigned nparts, const char *condition, const char *const *custom,
                                       struct orlop_info *ret_info, struct orlop_error *ret_error)
{
        AUTO_REPLY struct http_reply *r = NULL;
        AUTO_REQUEST struct client_request rq;
        AUTO_BUF struct buf value = BUF_INIT, body = BUF_INIT;
        struct json_w w;
        jw_init(&w, &value, false);
        jw_array(&w, NULL);
        for (unsigned i = 1; i <= nparts; i++) {
                jw_object(&w, NULL);
                jw_uint(&w, "part-number", i);
                jw_cstr(&w, "etag", "");
                jw_object_end(&w);
        }
        jw_array_end(&w);
        object_request(&rq, "POST", &u->bucket, u->object);
        client__query_add(&rq, "uploadId", u->id);
        if (condition)
                client__query_add(&rq, "edit-if", condition);
        describe_body(&rq, NULL, custom);
        client__envelope(&body, "mpt-complete", "", buf_cstr(&value));
        rq.work_ns = u->bytes / COMPLETION_BYTES_PER_MS * NS_PER_MS + client__cloud_ns(&u->bucket, u->bytes);
        rq.body = buf_str(&body);
        enum orlop_code code = send_completion(u->h, &rq, &r, ret_error);
        if (code)
                return code;
        client__info(r, ret_info);
        upload_free(u);
        return ORLOP_OK;
}

bool client_upload_abort(struct orlop_upload *u)
{
        AUTO_REQUEST struct client_request rq;
        AUTO_BUF struct buf body = BUF_INIT;
        object_request(&rq, "DELETE", &u->bucket, u->object);
        client__query_add(&rq, "uploadId", u->id);
        client__envelope(&body, "mpt-abort", "", NULL);
        rq.idempotent = rq.no_wait = true;
        rq.body = buf_str(&body);
        enum orlop_code code = client__do(u->h, &rq, NULL, NULL, NULL);
        upload_free(u);
        return code == ORLOP_OK || code == ORLOP_NOT_FOUND;
}

void orlop_upload_abort(struct orlop_upload *u)
{
        if (u) /* the server forgets abandoned uploads by itself */
                (void)client_upload_abort(u);
}
