/* client/condition.c: writes, deletes and renames that depend on an object's ETag (docs/design/mount.md#whole-objects).
 *
 * Earlier releases refuse the native requests, but their S3 API has the same conditions, with other ETags.
 * If S3 is closed to this client too, it compares the ETag itself just before the change. */
#include <string.h>

#include "client/edit.h"
#include "client/priv.h"
#include "meta/edit.h"

#define S3_META "x-amz-meta-"
#define PAIRS_MAX 128u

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

static enum orlop_code changed(const struct target *t)
{
        client__error(t->error, ORLOP_CONFLICT, "another client has written or deleted %s",
                      t->object);
        t->error->status = 412;
        return ORLOP_CONFLICT;
}

/* ---- through S3 ---- */

static void s3_request(struct client_request *rq, const char *method, const struct target *t)
{
        client__request_init(rq, method, "/s3");
        client__path_add(rq, t->bucket->name);
        client__path_add(rq, t->object);
}

static bool is_no_namesake(void *target, const struct orlop_bucket *b)
{
        const struct orlop_bucket *own = ((const struct target *)target)->bucket;
        return strcmp(b->name, own->name) != 0 || strcmp(b->provider, own->provider) == 0 ||
               b->namespace_[0];
}

/* S3 has neither providers nor namespaces, so the name could mean another bucket there. */
static enum orlop_code check_s3_name(struct target *t)
{
        enum orlop_code code = t->bucket->namespace_[0] ? ORLOP_CANCELLED : ORLOP_OK;
        if (!code && strcmp(t->bucket->provider, "ais") != 0)
                code = orlop_bucket_list(t->h, NULL, is_no_namesake, t, t->error);
        if (code != ORLOP_CANCELLED)
                return code;
        return client__error(t->error, ORLOP_UNSUPPORTED, "S3 has no name for this bucket");
}

static enum orlop_code s3_head(const struct target *t, struct orlop_info *ret)
{
        AUTO_REQUEST struct client_request rq;
        AUTO_REPLY struct http_reply *r = NULL;
        s3_request(&rq, "HEAD", t);
        enum orlop_code code = client__send(t->h, &rq, &r, t->error);
        if (!code)
                client__info(r, ret);
        return code;
}

/* Adds the condition in S3's terms. S3 is asked first, so that its ETag is not that of a later version. */
static enum orlop_code add_s3_condition(struct client_request *rq, struct target *t,
                                        struct orlop_info *ret_old)
{
        struct orlop_info s3;
        enum orlop_code code = check_s3_name(t);
        if (!t->etag)
                client__header_add(rq, "If-None-Match", "*");
        if (code || !t->etag)
                return code;
        code = s3_head(t, &s3);
        if (!code)
                code = orlop_head(t->h, t->bucket, t->object, ret_old, t->error);
        if (code)
                return code;
        client__header_add(rq, "If-Match", s3.etag);
        return strcmp(ret_old->etag, t->etag) == 0 ? ORLOP_OK : changed(t);
}

static bool is_refusal(enum orlop_code code)
{
        return code == ORLOP_DENIED || code == ORLOP_INVALID || code == ORLOP_UNSUPPORTED;
}

static enum orlop_code explain_refusal(struct orlop_error *e)
{
        const struct orlop_error cause = *e;
        return client__error(e, cause.code == ORLOP_DENIED ? ORLOP_DENIED : ORLOP_UNSUPPORTED,
                             "this cluster can check for another client's write only in its S3 "
                             "API (%s): use a token that S3 accepts, or upgrade the cluster",
                             cause.message);
}

static bool is_s3_header(struct str key)
{
        static const char *const names[] = { "cache-control",    "content-disposition",
                                             "content-encoding", "content-language",
                                             "content-type",     "expires" };
        for (size_t i = 0; i < ARRAY_LEN(names); i++)
                if (str_eq(key, str_of(names[i])))
                        return true;
        return str_starts(key, STR(S3_META));
}

static struct str key_of(const char *pair)
{
        return (struct str){ pair, strcspn(pair, "=") };
}

static bool has_key(const char *const *pairs, struct str key)
{
        while (pairs && *pairs && !str_eq(key_of(*pairs), key))
                pairs++;
        return pairs && *pairs;
}

/* The metadata that no header of S3 can carry. */
struct other_pairs {
        const char *v[PAIRS_MAX + 1];
        unsigned n;
        bool in_cloud; /* a cloud stores none */
};

static void add_pair(struct client_request *rq, const char *pair, struct other_pairs *others)
{
        struct str key = key_of(pair);
        char name[256];
        if (is_s3_header(key) && pair[key.n] && str_copy(name, sizeof(name), key))
                client__header_add(rq, name, pair + key.n + 1);
        else if (others->n < PAIRS_MAX)
                others->v[others->n++] = pair;
}

/* A native write inherits the old metadata, and S3's does not. */
static void add_pairs(struct client_request *rq, const char *const *custom,
                      const struct orlop_info *old, struct other_pairs *others)
{
        const char *pair = old->custom;
        for (unsigned i = 0; i < old->ncustom; i++, pair += strlen(pair) + 1) {
                struct str key = key_of(pair);
                others->in_cloud |= str_eq(key, STR("source"));
                if (!has_key(custom, key) && !edit_key_is_of_data(key) && !str_eq(key, STR("ETag")))
                        add_pair(rq, pair, others);
        }
        for (; custom && *custom; custom++)
                add_pair(rq, *custom, others);
}

static enum orlop_code put_by_s3(struct target *t, const struct orlop_source *body,
                                 const char *const *custom, struct orlop_info *ret)
{
        AUTO_REQUEST struct client_request rq;
        AUTO_REPLY struct http_reply *r = NULL;
        struct orlop_info old = { .ncustom = 0 }, s3;
        struct other_pairs others = { .n = 0 };
        s3_request(&rq, "PUT", t);
        enum orlop_code code = add_s3_condition(&rq, t, &old);
        add_pairs(&rq, custom, &old, &others);
        rq.source = body;
        if (!code)
                code = client__do(t->h, &rq, NULL, &r, t->error);
        if (code)
                return code == ORLOP_NOT_FOUND && t->etag ? changed(t) : code;
        /* The data is stored. An error from here on would make the caller store it again. */
        if (others.n > 0 && !others.in_cloud)
                (void)orlop_set_custom(t->h, t->bucket, t->object, others.v, false, NULL);
        if (orlop_head(t->h, t->bucket, t->object, ret, NULL) || s3_head(t, &s3) ||
            !str_eq(str_of(s3.etag), http_reply_header(r, STR("ETag"))))
                *ret = (struct orlop_info){ .present = true };
        return ORLOP_OK;
}

/* ---- without a condition ---- */

static bool is_older(const struct target *t)
{
        return client_edit_probe(t->h, t->bucket) == ORLOP_UNSUPPORTED;
}

/* This is not atomic with the change that follows. The read replaces a stale cached copy. */
static enum orlop_code compare(const struct target *t)
{
        AUTO_REQUEST struct client_request rq;
        struct orlop_info now;
        native_request(&rq, "GET", t);
        client__query_add(&rq, "latest-ver", "true");
        client__header_add(&rq, "Range", "bytes=0-0");
        rq.idempotent = true;
        enum orlop_code code = t->etag ? client__do(t->h, &rq, NULL, NULL, t->error) : ORLOP_OK;
        if (!code || code == ORLOP_RANGE)
                code = orlop_head(t->h, t->bucket, t->object, &now, t->error);
        if (code)
                return code == ORLOP_NOT_FOUND && !t->etag ? ORLOP_OK : code;
        return t->etag && strcmp(now.etag, t->etag) == 0 ? ORLOP_OK : changed(t);
}

/* ---- the operations ---- */

static enum orlop_code put_natively(const struct target *t, const struct orlop_source *body,
                                    const char *const *custom, struct orlop_info *ret)
{
        AUTO_REQUEST struct client_request rq;
        AUTO_REPLY struct http_reply *r = NULL;
        native_request(&rq, "PUT", t);
        client__query_add(&rq, "append_type", "replace");
        client__query_add(&rq, "edit-if", t->etag ? t->etag : EDIT_ABSENT);
        for (; custom && *custom; custom++)
                client__header_add(&rq, "Ais-Custom-Md", *custom);
        rq.source = body;
        enum orlop_code code = client__do(t->h, &rq, NULL, &r, t->error);
        if (!code)
                client__info(r, ret);
        return code;
}

/* Below feature level 8, S3 works on every node, and the native request only on the upgraded ones. */
static enum orlop_code put_below_level_8(struct target *t, const struct orlop_source *body,
                                         const char *const *custom, struct orlop_info *ret)
{
        enum orlop_code code = put_by_s3(t, body, custom, ret);
        if (!is_refusal(code) || !body->rewind || !body->rewind(body->arg))
                return code;
        code = put_natively(t, body, custom, ret);
        if (code != ORLOP_INVALID || !is_older(t) || !body->rewind(body->arg))
                return code;
        const struct orlop_put_options o = { .custom = custom };
        code = compare(t);
        if (code)
                return code == ORLOP_NOT_FOUND ? changed(t) : code;
        return orlop_put(t->h, t->bucket, t->object, body, &o, ret, t->error);
}

enum orlop_code orlop_put_if(struct orlop *h, const struct orlop_bucket *b, const char *object,
                             const char *etag, const struct orlop_source *body,
                             const char *const *custom, struct orlop_info *ret_info,
                             struct orlop_error *ret_error)
{
        struct orlop_error e;
        struct orlop_info own, *info = ret_info ? ret_info : &own;
        struct target t = { h, b, object, etag, ret_error ? ret_error : &e };
        enum orlop_code code = client_edit_probe(h, b) == ORLOP_OK
                                       ? put_natively(&t, body, custom, info)
                                       : put_below_level_8(&t, body, custom, info);
        if (!code)
                info->size = body->length > 0 ? (uint64_t)body->length : 0;
        return code;
}

static enum orlop_code remove_by_s3(struct target *t)
{
        AUTO_REQUEST struct client_request rq;
        struct orlop_info old;
        s3_request(&rq, "DELETE", t);
        rq.idempotent = rq.deletes = true;
        enum orlop_code code = add_s3_condition(&rq, t, &old);
        if (!code)
                code = client__do(t->h, &rq, NULL, NULL, t->error);
        if (!is_refusal(code))
                return code;
        if (!is_older(t))
                return explain_refusal(t->error);
        code = compare(t);
        return code ? code : orlop_remove(t->h, t->bucket, t->object, t->error);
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
        enum orlop_code code = client__do(h, &rq, NULL, NULL, t.error);
        return code == ORLOP_INVALID ? remove_by_s3(&t) : code;
}

static enum orlop_code rename_by_s3(struct target *to, const char *from)
{
        AUTO_REQUEST struct client_request rq;
        AUTO_BUF struct buf source = BUF_INIT;
        struct orlop_info old;
        buf_printf(&source, "%s/", to->bucket->name);
        buf_add_percent(&source, str_of(from), true);
        if (!buf_cstr(&source))
                return client__error(to->error, ORLOP_NO_MEMORY, "out of memory");
        s3_request(&rq, "PUT", to);
        client__query_add(&rq, "renameObject", "");
        client__header_add(&rq, "x-amz-rename-source", buf_cstr(&source));
        enum orlop_code code = add_s3_condition(&rq, to, &old);
        if (code)
                return code == ORLOP_NOT_FOUND ? changed(to) : code;
        return client__do(to->h, &rq, NULL, NULL, to->error);
}

enum orlop_code client_rename_below_level_8(struct orlop *h, const struct orlop_bucket *b,
                                            const char *from, const char *to, const char *to_is,
                                            struct orlop_error *ret_error)
{
        AUTO_REQUEST struct client_request rq;
        AUTO_BUF struct buf body = BUF_INIT;
        struct target t = { h, b, to, strcmp(to_is, EDIT_ABSENT) != 0 ? to_is : NULL, ret_error };
        native_request(&rq, "POST", &(struct target){ .bucket = b, .object = from });
        enum orlop_code code = rename_by_s3(&t, from);
        if (!is_refusal(code))
                return code;
        if (t.etag)
                return explain_refusal(ret_error);
        client__envelope(&body, "rename-new", to, NULL);
        rq.body = buf_str(&body);
        code = client__do(h, &rq, NULL, NULL, ret_error);
        if (code != ORLOP_INVALID)
                return code;
        code = compare(&t);
        return code ? code : orlop_rename(h, b, from, to, ret_error);
}
