/* flow/site/to_s3.c: a destination that is any S3 service (link.h).
 *
 * Such a service chooses its own version IDs, so only the current version of a name is replicated. Its copy has a
 * metadata value that says which version, metadata and source bucket it was made from. Only objects whose value names this
 * source are deleted: a bucket that was lost and created again must not empty its old replica. A delete also
 * requires a client's delete in the change log, because the service retains what has expired here. */
#define LOG_FOLDER "flow"
#include <stdio.h>

#include "backend/encryption.h"
#include "base/digest.h"
#include "base/log.h"
#include "flow/crypt/data_key.h"
#include "flow/object/etag.h"
#include "flow/object/retention.h"
#include "flow/site/link.h"
#include "flow/site/marker.h"
#include "flow/site/torn.h"
#include "flow/site/transfer.h"
#include "os/bulk.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/stop.h"
#include "os/thread.h"
#include "s3/target.h"
#include "s3/when.h"

#define ORIGIN "x-amz-meta-orlop-origin"
#define ORIGIN_TAG "orlop-origin" /* replaces it if the metadata would be too large */
#define METADATA_MAX 2048u
#define HOLD "x-amz-object-lock-legal-hold"
#define PART_MIN ((uint64_t)16 << 20)
#define PARTS_MAX 10000u
#define S3_LANES 16u

struct copying {
        const struct site_link *link;
        struct str name;
        struct arena arena;
        struct flow_object object;
        struct http_header headers[BACKEND_S3_HEADERS_MAX];
        unsigned nheaders;
        char source[18]; /* the end of this source's origins */
        bool *unanswered;
};

/* A version at the destination. */
struct found {
        struct str
                origin; /* empty: replication has not written it; p null: there is no such version */
        struct str etag;
        uint64_t born; /* of the version that it was made from; 0: unknown */
        int64_t size;
        bool ours, held;
};

/* ---- metadata ---- */

static struct err *add_header(struct copying *c, struct str name, struct str value)
{
        if (name.p == NULL || value.p == NULL)
                return err_static(ERR_NO_MEMORY);
        if (c->nheaders == ARRAY_LEN(c->headers))
                return err_new(ERR_INVALID, "the object has more metadata than a request to S3 can carry");
        for (unsigned i = 0; i < c->nheaders; i++)
                if (str_eq(c->headers[i].name, name))
                        return NULL;
        c->headers[c->nheaders++] = (struct http_header){ name, value };
        return NULL;
}

/* Metadata of the native API becomes x-amz-meta-*. A value that is not ASCII goes in the words of RFC 2047. */
static struct err *add_metadata(struct copying *c, struct str pairs, struct str key, struct str value)
{
        char *lower = arena_dup(&c->arena, key.p, key.n);
        bool ascii = true;
        if (lower == NULL)
                return err_static(ERR_NO_MEMORY);
        for (size_t i = 0; i < key.n; i++) {
                if (lower[i] >= 'A' && lower[i] <= 'Z')
                        lower[i] = (char)(lower[i] | 0x20);
                if (!str_is_unreserved(lower[i]))
                        return err_new(ERR_INVALID, "the name of the metadata \"" STR_FMT "\" is not allowed in S3", STR_ARG(key));
        }
        for (size_t i = 0; i < value.n; i++)
                ascii = ascii && value.p[i] >= ' ' && value.p[i] <= '~';
        struct str name = { lower, key.n }, encoded = ascii ? STR_NONE : str_base64(&c->arena, value.p, value.n);
        if (!str_eq(name, key) && store_custom_get(pairs, name).p != NULL) /* S3 clients see the lowercase key */
                return NULL;
        return add_header(c, s3_is_metadata_header(name) ? name : str_printf(&c->arena, "x-amz-meta-%s", lower),
                          ascii ? str_trim(value) : str_printf(&c->arena, "=?UTF-8?B?" STR_FMT "?=", STR_ARG(encoded)));
}

static struct err *add_retention(struct copying *c, struct str until)
{
        struct str mode = str_cut(&until, ' ');
        int64_t until_ns;
        char date[25];
        if (!str_i64(until, &until_ns) || until_ns <= date_now_ns())
                return NULL;
        TRY(add_header(c, STR("x-amz-object-lock-mode"), mode));
        return add_header(c, STR("x-amz-object-lock-retain-until-date"), str_arena(&c->arena, str_of(s3_when_iso_text(until_ns, date))));
}

static struct err *describe(struct copying *c, struct str pairs)
{
        struct str rest = pairs, key, value;
        if (flow_object_encryption(pairs).kind == ENCRYPTION_CUSTOMER)
                return err_new(ERR_UNSUPPORTED, "an object that is encrypted with a customer's key (SSE-C) can be replicated only to Orlop");
        struct http_header required[BACKEND_ENCRYPTION_HEADERS_MAX]; /* these come first, so they take precedence */
        for (unsigned i = 0, n = backend_encryption_headers(&c->link->remote, required); i < n; i++)
                TRY(add_header(c, required[i].name, required[i].value));
        while (store_custom_next(&rest, &key, &value))
                if (str_eq(key, STR(S3_PAIR_TAGS)))
                        TRY(add_header(c, STR("x-amz-tagging"), value));
                else if (str_eq(key, STR(CUSTOM_SEALED)))
                        TRY(add_header(c, STR("x-amz-server-side-encryption"), STR("AES256")));
                else if (str_eq(key, STR(LOCK_HOLD)))
                        TRY(add_header(c, STR(HOLD), value));
                else if (str_eq(key, STR(LOCK_RETENTION)))
                        TRY(add_retention(c, value));
                else if (!str_ends(key, STR(ORIGIN_TAG)) && !store_custom_is_content(key) &&
                         !store_custom_is_origin(pairs, key))
                        TRY(add_metadata(c, pairs, key, value));
        return NULL;
}

static struct err *add_origin(struct copying *c, struct str origin)
{
        size_t size = sizeof(ORIGIN) - 1 + origin.n;
        struct http_header *tags = NULL;
        for (struct http_header *h = c->headers; h < c->headers + c->nheaders; h++)
                if (str_starts(h->name, STR("x-amz-meta-")))
                        size += h->name.n + h->value.n;
                else if (str_eq(h->name, STR("x-amz-tagging")))
                        tags = h;
        if (size <= METADATA_MAX)
                return add_header(c, STR(ORIGIN), origin);
        if (tags == NULL)
                return add_header(c, STR("x-amz-tagging"),
                                  str_printf(&c->arena, ORIGIN_TAG "=" STR_FMT, STR_ARG(origin)));
        tags->value = str_printf(&c->arena, STR_FMT "&" ORIGIN_TAG "=" STR_FMT,
                                 STR_ARG(tags->value), STR_ARG(origin));
        return tags->value.p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

/* ---- data ---- */

static struct err *read_paced(void *arg, uint64_t offset, void *p, size_t n)
{
        struct copying *c = arg;
        TRY(flow__link_pace(c->link, n));
        return flow_object_read(&c->object, offset, p, n);
}

static struct err *md5_of(struct copying *c, uint64_t offset, uint64_t length, struct str *ret)
{
        unsigned char sum[DIGEST_MAX];
        struct digest d;
        char *step = bulk_take();
        struct err *e = step != NULL ? NULL : err_static(ERR_NO_MEMORY);
        digest_init(&d, DIGEST_MD5);
        for (size_t n; e == NULL && length > 0; offset += n, length -= n) {
                n = (size_t)MIN(length, (uint64_t)BULK_SIZE);
                e = flow_object_read(&c->object, offset, step, n);
                if (e == NULL)
                        digest_update(&d, step, n);
        }
        bulk_give(step);
        size_t size = digest_final(&d, sum);
        *ret = str_base64(&c->arena, sum, size);
        return e;
}

/* Sends a range with the headers so far, and returns its ETag. */
static struct err *put_range(struct copying *c, struct str query, uint64_t offset, uint64_t length, struct str *ret_etag)
{
        AUTO_ARENA struct arena a;
        const struct backend_source source = { c->object.meta.size, read_paced, c };
        struct http_reply *reply;
        struct str md5;
        arena_init(&a, 4096, 0);
        TRY(md5_of(c, offset, length, &md5));
        TRY(add_header(c, STR("content-md5"), md5));
        const struct backend_s3_call rq = { .method = "PUT", .key = c->name, .query = query, .headers = c->headers, .nheaders = c->nheaders,
                                            .source = &source, .offset = offset, .length = length,
                                            .ret_unanswered = query.n == 0 ? c->unanswered : NULL };
        TRY(backend_s3_call(c->link->node->backends, &c->link->remote, &rq, &a, &reply));
        *ret_etag = str_arena(&c->arena, http_reply_header(reply, STR("ETag")));
        http_reply_close(reply);
        return NULL;
}

/* The parts of one upload, which several threads send. */
struct uploading {
        const struct stop *stop; /* for the helpers */
        const struct site_link *link;
        struct str name, upload;
        const struct s3_transfer *version;
        uint64_t step;
        unsigned count;
        char **etags; /* each is set by the thread that has taken its part */
        atomic_uint next;
        struct err *_Atomic err;
};

static struct err *put_part(struct copying *c, struct uploading *u, unsigned i)
{
        struct str etag,
                query = str_printf(&c->arena, "partNumber=%u&" STR_FMT, i + 1, STR_ARG(u->upload));
        if (query.p == NULL)
                return err_static(ERR_NO_MEMORY);
        c->nheaders = 0;
        TRY(put_range(c, query, i * u->step, MIN(u->step, u->version->size - i * u->step), &etag));
        u->etags[i] = str_dup(etag);
        return u->etags[i] != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

/* False: no part is left, or one has failed. */
static bool put_next_part(struct copying *c, struct uploading *u)
{
        unsigned i = atomic_fetch_add(&u->next, 1);
        if (i >= u->count || atomic_load(&u->err) != NULL)
                return false;
        struct err *none = NULL, *e = put_part(c, u, i);
        if (!atomic_compare_exchange_strong(&u->err, &none, e))
                err_free(e);
        return true;
}

/* If the version has been replaced, the threads that have it open finish the upload. */
static void run_helper(void *arg)
{
        struct uploading *u = arg;
        struct copying c = { .link = u->link, .name = u->name };
        STOP_SCOPE(u->stop);
        arena_init(&c.arena, 4096, 0);
        AUTO_ERR struct err *e = flow__link_open(c.link, c.name, u->version, &c.arena, &c.object);
        if (e == NULL) {
                while (put_next_part(&c, u))
                        continue;
                flow_object_close(&c.object);
        }
        arena_fini(&c.arena);
        atomic_fetch_add(&c.link->flow->idle_lanes, 1);
}

/* False: no lane is idle, or no thread can be started. */
static bool start_helper(struct uploading *u, struct thread **ret)
{
        if (atomic_fetch_sub(&u->link->flow->idle_lanes, 1) > 0) {
                AUTO_ERR struct err *e =
                        thread_start(ret, "replicate", THREAD_WORKER, run_helper, u);
                if (e == NULL)
                        return true;
        }
        atomic_fetch_add(&u->link->flow->idle_lanes, 1);
        return false;
}

/* Before each of its own parts, this thread takes over the lanes that have become idle. */
static struct err *send_parts(struct copying *c, struct uploading *u)
{
        struct thread *helpers[S3_LANES];
        unsigned n = 0;
        do {
                unsigned next = atomic_load(&u->next);
                while (++next < u->count && n < S3_LANES && start_helper(u, &helpers[n]))
                        n++;
        } while (put_next_part(c, u));
        while (n > 0)
                thread_join(helpers[--n]);
        return atomic_load(&u->err);
}

static struct err *put_parts(struct copying *c, const struct s3_transfer *v, struct str upload)
{
        AUTO_BUF struct buf parts = BUF_INIT;
        const struct xml_node *unused;
        struct uploading u = { .link = c->link,
                               .name = c->name,
                               .stop = stop_current(),
                               .upload = upload,
                               .version = v,
                               .step = MAX(PART_MIN, v->size / PARTS_MAX + 1) };
        u.count = (unsigned)((v->size + u.step - 1) / u.step);
        AUTO_FREE char **etags = u.etags = calloc(u.count, sizeof(*etags));
        if (etags == NULL)
                return err_static(ERR_NO_MEMORY);
        struct err *e = send_parts(c, &u);
        xml_open(&parts, "CompleteMultipartUpload");
        for (unsigned i = 0; e == NULL && i < u.count; i++) {
                ASSERT(etags[i] != NULL);
                xml_open(&parts, "Part");
                xml_uint(&parts, "PartNumber", i + 1);
                xml_text(&parts, "ETag", str_of(etags[i]));
                xml_close(&parts, "Part");
        }
        for (unsigned i = 0; i < u.count; i++)
                free(etags[i]);
        TRY(e);
        xml_close(&parts, "CompleteMultipartUpload");
        TRY(buf_err(&parts));
        return flow__link_call(c->link, &(struct backend_s3_call){ .method = "POST", .key = c->name, .query = upload, .body = buf_str(&parts),
                                                                   .root = "CompleteMultipartUploadResult", .ret_xml = &unused,
                                                                   .ret_unanswered = c->unanswered });
}

static struct err *put_multipart(struct copying *c, const struct s3_transfer *v)
{
        const struct xml_node *root;
        struct http_reply *reply;
        const struct backend_s3_call start = { .method = "POST", .key = c->name, .query = STR("uploads="), .headers = c->headers,
                                               .nheaders = c->nheaders, .root = "InitiateMultipartUploadResult", .ret_xml = &root };
        TRY(backend_s3_call(c->link->node->backends, &c->link->remote, &start, &c->arena, &reply));
        http_reply_close(reply);
        struct str id = str_percent_encode(&c->arena, xml_child_text(root, "UploadId"), false);
        struct str upload = str_printf(&c->arena, "uploadId=" STR_FMT, STR_ARG(id));
        if (id.n == 0 || upload.p == NULL)
                return err_new(ERR_MALFORMED, "the destination's upload has no ID");
        struct err *e = put_parts(c, v, upload);
        if (e != NULL)
                log_err(LOG_WARN, LOG_FOLDER, flow__link_call(c->link, &(struct backend_s3_call){ .method = "DELETE", .key = c->name, .query = upload }),
                        "a failed multipart upload remains in s3://%s", c->link->remote.bck.name);
        return e;
}

static struct err *put_version(struct copying *c, const struct s3_transfer *v, struct str origin)
{
        struct str unused;
        TRY(describe(c, v->pairs));
        TRY(add_origin(c, origin));
        TRY(flow__link_open(c->link, c->name, v, &c->arena, &c->object));
        struct err *e = v->size > PART_MIN ? put_multipart(c, v)
                                           : put_range(c, STR_NONE, 0, v->size, &unused);
        flow_object_close(&c->object);
        return e;
}

static struct err *delete_copy(struct copying *c)
{
        const struct backend_s3_call rq = { .method = "DELETE", .key = c->name, .ret_unanswered = c->unanswered };
        struct err *e = flow__link_call(c->link, &rq);
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}

/* ---- one name ---- */

/* *ret is null if the service lacks the operation, or the key may not use it. */
static struct err *get_optional(struct copying *c, struct str key, struct str query,
                                const char *root, const struct xml_node **ret)
{
        struct http_reply *reply;
        int status = 0;
        const struct backend_s3_call rq = { .method = "GET",
                                            .key = key,
                                            .query = query,
                                            .root = root,
                                            .ret_xml = ret,
                                            .ret_status = &status };
        if (query.p == NULL)
                return err_static(ERR_NO_MEMORY);
        struct err *e =
                backend_s3_call(c->link->node->backends, &c->link->remote, &rq, &c->arena, &reply);
        if (e == NULL)
                http_reply_close(reply);
        if (e == NULL || (err_code_retry(e->code) && status != 501))
                return e;
        err_free(e);
        *ret = NULL;
        return NULL;
}

static struct str query_of(struct copying *c, const char *subresource, struct str version)
{
        return str_printf(&c->arena, "%s=%s" STR_FMT, subresource, version.n > 0 ? "&" : "",
                          STR_ARG(version));
}

static struct err *read_origin_tag(struct copying *c, struct str name, struct str version,
                                   struct str *ret)
{
        const struct xml_node *root = NULL;
        TRY(get_optional(c, name, query_of(c, "tagging", version), "Tagging", &root));
        const struct xml_node *set = root != NULL ? xml_child(root, "TagSet") : NULL;
        for (const struct xml_node *x = set != NULL ? xml_child(set, "Tag") : NULL; x != NULL;
             x = xml_same(x))
                if (str_eq(xml_child_text(x, "Key"), STR(ORIGIN_TAG)))
                        *ret = xml_child_text(x, "Value");
        return NULL;
}

/* version: "versionId=…", or empty for the current one. */
static struct err *look(struct copying *c, struct str name, struct str version, struct found *ret)
{
        struct http_reply *reply;
        int status = 0;
        const struct backend_s3_call head = {
                .method = "HEAD", .key = name, .query = version, .ret_status = &status
        };
        struct err *e = backend_s3_call(c->link->node->backends, &c->link->remote, &head, &c->arena, &reply);
        *ret = (struct found){ .size = -1 };
        /* A HEAD does not say why it got 400. If the bucket's own HEAD works, the cause is not an expired token but the name,
         * and no copy can have that name. */
        if (e != NULL && status == 400) {
                err_free(e);
                status = 0;
                TRY(flow__link_call(c->link, &(struct backend_s3_call){ .method = "HEAD" }));
                e = backend_s3_call(c->link->node->backends, &c->link->remote, &head, &c->arena, &reply);
        }
        if (e != NULL && (e->code == ERR_NOT_FOUND || status == 400)) {
                err_free(e);
                return NULL;
        }
        TRY(e);
        ret->origin =
                str_printf(&c->arena, STR_FMT, STR_ARG(http_reply_header(reply, STR(ORIGIN))));
        ret->etag = str_arena(&c->arena, http_reply_header(reply, STR("ETag")));
        ret->size = http_reply_length(reply);
        ret->held = str_eq_nocase(http_reply_header(reply, STR(HOLD)), STR("ON"));
        http_reply_close(reply);
        if (ret->origin.p == NULL)
                return err_static(ERR_NO_MEMORY);
        if (ret->origin.n == 0)
                TRY(read_origin_tag(c, name, version, &ret->origin));
        struct str rest = ret->origin;
        ret->ours = str_hex64(str_cut(&rest, '-'), &ret->born) &&
                    str_ends(ret->origin, str_of(c->source));
        return NULL;
}

static uint64_t born_of(const struct found *f)
{
        return f->origin.p != NULL ? MAX(f->born, SITE_FOREIGN) : 0;
}

static const struct s3_transfer *original_of(const struct site_versions *in, const struct found *f)
{
        for (size_t i = 0; i < in->n; i++)
                if (in->list[i].born == f->born)
                        return &in->list[i];
        return NULL;
}

static struct str without_slashes(struct str name)
{
        while (str_starts(name, STR("/")))
                name = str_skip(name, 1);
        return name;
}

/* MinIO stores "/a" as "a". Finds another name of the source that leads to the same copy; *ret_name is empty if there is
 * none. *ret_owns: the copy was made from that name. */
static struct err *find_alias(struct copying *c, const struct found *f, struct str *ret_name,
                              bool *ret_owns)
{
        struct str bare = without_slashes(c->name);
        for (int slashes = 0; f->ours && bare.n > 0 && slashes <= 2; slashes++) {
                AUTO_BUF struct buf listed = BUF_INIT;
                struct str alias =
                        str_printf(&c->arena, "%.*s" STR_FMT, slashes, "//", STR_ARG(bare));
                AUTO_ERR struct err *invalid = object_stored_name_check(alias);
                struct site_versions versions;
                struct found other;
                if (invalid != NULL || str_eq(alias, c->name))
                        continue;
                TRY(flow__versions_of(c->link->node, c->link->bucket, alias, &listed));
                TRY(flow__versions_parse(buf_str(&listed), &c->arena, &versions));
                if (versions.n == 0 || versions.list[0].marker)
                        continue;
                TRY(look(c, alias, STR_NONE, &other));
                if (str_eq(other.origin, f->origin)) {
                        *ret_name = alias;
                        *ret_owns = original_of(&versions, f) != NULL;
                        break;
                }
        }
        return NULL;
}

static struct err *sync_hold(struct copying *c, struct site_name *name, struct str version)
{
        struct found f;
        TRY(look(c, c->name, version, &f));
        const struct s3_transfer *v = original_of(&name->here, &f);
        const struct s3_replication_rule *rule =
                s3_replication_rule(&c->link->config->rules, c->name, NULL);
        bool held = v != NULL && str_eq(store_custom_get(v->pairs, STR(LOCK_HOLD)), STR("ON")),
             owns = false;
        struct str alias = STR_NONE;
        if (!f.ours || held == f.held || rule == NULL || (v == NULL && !rule->deletes))
                return NULL;
        uint64_t born = f.born;
        if (v == NULL) {
                TRY(look(c, c->name, STR_NONE, &f));
                TRY(find_alias(c, &f, &alias, &owns));
                if (alias.n > 0 ||
                    (name->here.n == 0 && !f.ours)) /* it may be the copy of another name */
                        return NULL;
        }
        if (!held && !flow__may_harm(c->link, name, HARM_REVERT, born, true))
                return NULL;
        flow__name_differs(name, SITE_DIFFERENT);
        return c->link->dry ? NULL
                            : flow__link_put_setting(
                                      c->link, c->name, query_of(c, "legal-hold", version),
                                      held ? STR("<LegalHold><Status>ON</Status></LegalHold>")
                                           : STR("<LegalHold><Status>OFF</Status></LegalHold>"),
                                      c->unanswered);
}

/* A hold belongs to a version, so it is changed in every copy of that version. */
static struct err *sync_holds(struct copying *c, struct site_name *name)
{
        struct str key = str_percent_encode(&c->arena, c->name, false), marker = STR("");
        for (;;) {
                const struct xml_node *root = NULL;
                struct str listed = STR_NONE;
                TRY(get_optional(c, STR_NONE,
                                 str_printf(&c->arena,
                                            "versions=&max-keys=100&prefix=" STR_FMT STR_FMT,
                                            STR_ARG(key), STR_ARG(marker)),
                                 "ListVersionsResult", &root));
                if (root == NULL || (marker.n == 0 && xml_child(root, "Version") == NULL))
                        return sync_hold(c, name, STR_NONE);
                for (const struct xml_node *x = root->first; x != NULL; x = x->next) {
                        if (xml_child(x, "Key") == NULL)
                                continue;
                        struct str id = str_percent_encode(&c->arena,
                                                           xml_child_text(x, "VersionId"), false);
                        listed = without_slashes(xml_child_text(x, "Key"));
                        if (str_eq(x->name, STR("Version")) &&
                            str_eq(listed, without_slashes(c->name)))
                                TRY(sync_hold(
                                        c, name,
                                        str_printf(&c->arena, "versionId=" STR_FMT, STR_ARG(id))));
                        marker = str_printf(&c->arena,
                                            "&key-marker=" STR_FMT "&version-id-marker=" STR_FMT,
                                            STR_ARG(key), STR_ARG(id));
                }
                if (!str_eq(xml_child_text(root, "IsTruncated"), STR("true")) ||
                    !str_eq(listed, without_slashes(c->name)))
                        return NULL;
        }
}

/* Whether the copy is of a version that the source lacks, and that no newer one has replaced. */
static bool is_last_copy(const struct site_name *name, const struct found *f)
{
        return f->born != 0 && (name->here.n == 0 || name->here.list[0].born < f->born);
}

static bool may_remove(const struct site_link *l, struct site_name *name, const struct found *f)
{
        bool replaced = name->here.n > 0 && !name->here.list[0].has_id;
        return !f->ours || !is_last_copy(name, f) ||
               flow__may_harm(l, name, replaced ? HARM_REPLACE : HARM_DELETE, f->born, true);
}

/* Counts an object of another writer that would be replaced with other data. */
static void count_loss(const struct site_link *l, struct site_name *name, const struct found *f)
{
        const struct s3_transfer *v = name->here.list;
        atomic_fetch_add(&l->losses->counts[LOSS_TOTAL], f->origin.p != NULL);
        if (f->origin.p == NULL || f->ours || name->here.n == 0 || v->marker ||
            !flow__site_selects(l->config, name->name, v->born, false, v->pairs))
                return;
        struct str etag = store_custom_get(v->pairs, STR(CUSTOM_ETAG));
        if (original_of(&name->here, f) != NULL)
                return;
        bool comparable = str_find(etag, '-') < 0 && str_find(f->etag, '-') < 0;
        if ((uint64_t)f->size == v->size && (!comparable || str_find_str(f->etag, etag) >= 0))
                return;
        atomic_fetch_add(&l->losses->counts[LOSS_DESTROYED], 1);
        atomic_fetch_add(&l->losses->counts[LOSS_NEWER], is_last_copy(name, f));
        name->found = SITE_DIFFERENT;
}

/* The origin that a version has with this value of its hold. */
static struct err *origin_of(struct copying *c, const struct s3_transfer *v, struct str hold,
                             struct str *ret)
{
        AUTO_BUF struct buf pairs = BUF_INIT;
        TRY(flow_pair_set(v->pairs, LOCK_HOLD, hold, &pairs));
        *ret = str_printf(&c->arena, "%016lx-%016lx%s", (unsigned long)v->born,
                          (unsigned long)hash_xxh64(pairs.p, pairs.n, 0), c->source);
        return ret->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *sync_name(struct copying *c, struct site_name *name, const struct found *f)
{
        const struct site_link *l = c->link;
        const struct s3_replication_rule *rule = s3_replication_rule(&l->config->rules, name->name, NULL);
        const struct s3_transfer *v = name->here.list, *end = v + name->here.n;
        const struct str holds[] = { STR(""), STR("ON"), STR("OFF") };
        struct str origin, alias = STR_NONE;
        bool alias_owns = false;
        name->copied = f->ours;
        while (rule != NULL && !rule->markers && v < end && v->marker)
                v++;
        if (v == end || v->marker) {
                bool by_version = v == end && bucket_versions(&l->bucket->props) != VERSIONS_OFF;
                if (rule == NULL || !f->ours || !(by_version ? rule->deletes : rule->markers) ||
                    !flow__is_deleted(l->evidence, name->name, f->born, rule->markers))
                        return NULL;
                TRY(find_alias(c, f, &alias, &alias_owns));
                if (alias.n > 0)
                        return NULL;
                flow__name_differs(name, SITE_EXTRA);
                return l->dry ? NULL : delete_copy(c);
        }
        if (!flow__site_selects(l->config, name->name, v->born, false, v->pairs))
                return NULL;
        /* The versions behind a delete marker expire one by one. The newest copy is to outlast them. */
        if (v != name->here.list && rule != NULL && f->ours && f->born > v->born &&
            !(rule->deletes && flow__is_deleted(l->evidence, name->name, f->born, false)))
                return NULL;
        for (size_t i = 0; i < ARRAY_LEN(holds); i++) { /* a changed hold needs no upload */
                TRY(origin_of(c, v, holds[i], &origin));
                if (str_eq(f->origin, origin) && (f->size < 0 || (uint64_t)f->size == v->size))
                        return NULL;
        }
        TRY(find_alias(c, f, &alias, &alias_owns));
        if (alias_owns)
                return err_new(ERR_EXISTS,
                               "the destination stores this name and \"" STR_FMT
                               "\" as one object: rename one of them",
                               STR_ARG(alias));
        if (!may_remove(l, name, f))
                return NULL;
        if (name->torn)
                return flow__torn_error();
        TRY(flow__markers_withdraw(l, name, born_of(f)));
        flow__name_differs(name, f->origin.p != NULL ? SITE_DIFFERENT : SITE_MISSING);
        TRY(origin_of(c, v, store_custom_get(v->pairs, STR(LOCK_HOLD)), &origin));
        return l->dry ? NULL : put_version(c, v, origin);
}

/* Counts a copy of this source that a comparison would replace with an older version. */
static struct err *count_own_loss(struct copying *c, struct site_name *name, const struct found *f)
{
        if (!f->ours || !is_last_copy(name, f))
                return NULL;
        TRY(sync_name(c, name, f)); /* the link is dry */
        bool lost = name->found != SITE_SAME;
        atomic_fetch_add(&c->link->losses->counts[LOSS_DESTROYED], lost);
        atomic_fetch_add(&c->link->losses->counts[LOSS_LOCKED], lost && f->held);
        return NULL;
}

static struct err *sync_one(const struct site_link *l, struct site_name *name, unsigned n)
{
        struct copying c = { .link = l, .name = name->name, .unanswered = &name->unanswered };
        struct found found;
        ASSERT(n == 1);
        if (name->err != NULL)
                return NULL;
        arena_init(&c.arena, 4096, 0);
        snprintf(c.source, sizeof(c.source), "-%016lx",
                 (unsigned long)hash_xxh64(l->source, strlen(l->source), 0));
        struct err *e = look(&c, c.name, STR_NONE, &found);
        if (e == NULL && l->losses != NULL) {
                count_loss(l, name, &found);
                e = count_own_loss(&c, name, &found);
        } else if (e == NULL) {
                if (l->bucket->props.object_lock[0] != '\0')
                        name->err = sync_holds(&c, name);
                name->err = err_first(name->err, sync_name(&c, name, &found));
        }
        if (e != NULL && !err_code_retry(e->code) && e->code != ERR_CANCELLED) { /* the service may refuse just this name */
                name->err = e;
                e = NULL;
        }
        atomic_fetch_add(&l->flow->changes, e == NULL && name->err == NULL && name->found != SITE_SAME);
        arena_fini(&c.arena);
        return e;
}

static struct err *list_names(const struct site_link *l, struct str prefix, struct str after, unsigned most, struct buf *ret, bool *ret_more)
{
        AUTO_ARENA struct arena a;
        struct backend_entry *entries;
        unsigned n;
        arena_init(&a, 64 * 1024, 0);
        TRY(backend_list(l->node->backends, &l->remote, &(struct backend_list){ .prefix = prefix, .after = after, .max = most }, &a,
                         &entries, &n, ret_more));
        for (unsigned i = 0; i < MIN(n, most); i++)
                buf_add_lstr(ret, entries[i].name);
        *ret_more = *ret_more || n > most;
        return buf_err(ret);
}

static struct err *read_current(const struct site_link *l, struct str name, uint64_t *ret)
{
        struct copying c = { .link = l, .name = name };
        struct found f;
        arena_init(&c.arena, 4096, 0);
        struct err *e = look(&c, name, STR_NONE, &f);
        *ret = born_of(&f);
        arena_fini(&c.arena);
        return e;
}

static struct err *withdraw_marker(const struct site_link *l, struct site_name *marker)
{
        struct copying c = { .link = l, .name = marker->name, .unanswered = &marker->unanswered };
        return delete_copy(&c);
}

const struct site_kind flow__site_s3 = { .lanes = S3_LANES,
                                         .batch = 1,
                                         .sync = sync_one,
                                         .names = list_names,
                                         .current = read_current,
                                         .withdraw = withdraw_marker };
