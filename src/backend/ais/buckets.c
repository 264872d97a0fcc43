/* backend/ais/buckets.c: buckets and objects of another cluster, by the native API.
 *
 * An object is told from what it was before by its checksum, or without one by its version and size: that is its entity tag here. Its own pairs are kept as they are. */
#include "backend/ais/ais.h"

#include "backend/common/many_pairs.h"
#include "meta/edit.h"
#include "s3/when.h"

#define PAGE_MAX 1000u
#define JSON_HEAD STR("Content-Type: application/json\r\n")
#define EDIT_HEAD "Orlop-Edit: 1\r\n"
#define ONE_LEVEL "2048" /* wire: flags of a list */
#define IS_DIR 256

/* ---- buckets ---- */

static struct err *bucket_head(struct backends *be, const struct bucket *b, struct arena *a, struct str *ret_region)
{
        AUTO_REPLY struct http_reply *r = NULL;
        *ret_region = STR("");
        return ais_send(&(struct ais_call){ .be = be, .bucket = b, .method = "HEAD" }, a, &r);
}

static struct err *bucket_create(struct backends *be, const struct bucket *b)
{
        AUTO_REPLY struct http_reply *r = NULL;
        AUTO_ARENA struct arena a;
        arena_init(&a, 1024, 0);
        struct ais_call c = { .be = be, .bucket = b, .method = "POST", .head = JSON_HEAD, .body = STR("{\"action\":\"create-bck\"}") };
        struct err *e = ais_send(&c, &a, &r);
        if (err_code(e) != ERR_BUCKET_EXISTS)
                return e;
        err_free(e);
        return NULL;
}

static struct err *bucket_destroy(struct backends *be, const struct bucket *b)
{
        AUTO_REPLY struct http_reply *r = NULL;
        AUTO_ARENA struct arena a;
        arena_init(&a, 1024, 0);
        struct ais_call c = { .be = be, .bucket = b, .method = "DELETE", .head = JSON_HEAD, .body = STR("{\"action\":\"destroy-bck\"}") };
        return ais_send(&c, &a, &r);
}

static struct err *list_buckets(struct backends *be, const struct bck *of, struct arena *a, struct bck **ret, size_t *ret_n)
{
        struct bucket any = { .bck = *of };
        AUTO_JSON json_t *list = NULL;
        size_t i;
        json_t *item;
        any.bck.name[0] = '\0';
        TRY(ais_ask(&(struct ais_call){ .be = be, .bucket = &any, .method = "GET" }, a, &list));
        *ret = arena_alloc(a, (json_array_size(list) + 1) * sizeof(**ret));
        if (*ret == NULL)
                return err_static(ERR_NO_MEMORY);
        *ret_n = 0;
        json_array_foreach(list, i, item) {
                struct bck b;
                TRY(bck_from_json(item, &b));
                if (b.ns_uuid[0] != '\0' || (of->ns_name[0] != '\0' && strcmp(b.ns_name, of->ns_name) != 0))
                        continue;
                memcpy(b.ns_uuid, of->ns_uuid, sizeof(b.ns_uuid));
                (*ret)[(*ret_n)++] = b;
        }
        return NULL;
}

/* ---- lists ---- */

static struct err *read_entry(const json_t *item, struct arena *a, struct backend_entry *ret)
{
        struct backend_entry e = { .name = str_arena(a, json_str(json_object_get(item, "name"))) };
        struct str size = json_str(json_object_get(item, "size"));
        e.dir = json_integer_value(json_object_get(item, "flags")) & IS_DIR;
        e.cksum = str_arena(a, json_str(json_object_get(item, "checksum")));
        e.version = str_arena(a, json_str(json_object_get(item, "version")));
        (void)s3_when_iso(json_str(json_object_get(item, "atime")), &e.atime_ns);
        if (e.name.n == 0 || (size.n > 0 && !str_u64(size, &e.size)))
                return err_new(ERR_MALFORMED, "an entry has no name, or an invalid size");
        *ret = e;
        return NULL;
}

/* If the prefix of one level names a folder, the cluster lists that folder's entries in its place. This is that folder, or empty. */
static struct str opened_folder(const struct backend_list *l, struct arena *a)
{
        bool can_open = l->one_level && l->prefix.n > 0 && !str_ends(l->prefix, STR("/"));
        return can_open ? str_printf(a, STR_FMT "/", STR_ARG(l->prefix)) : STR("");
}

static unsigned close_folder(struct backend_entry *entries, unsigned n, struct str folder)
{
        unsigned kept = 0;
        for (unsigned i = 0; i < n; i++)
                if (folder.n == 0 || !str_starts(entries[i].name, folder))
                        entries[kept++] = entries[i];
                else if (kept == 0 || !str_eq(entries[kept - 1].name, folder))
                        entries[kept++] = (struct backend_entry){ .name = folder, .dir = true };
        return kept;
}

static struct err *list(struct backends *be, const struct bucket *b, const struct backend_list *l, struct arena *a, struct backend_entry **ret, unsigned *ret_n,
                              bool *ret_more)
{
        AUTO_BUF struct buf body = BUF_INIT;
        AUTO_JSON json_t *page = NULL;
        struct json_w w;
        size_t i;
        json_t *item;
        struct str folder = opened_folder(l, a), after = l->after;
        if (folder.n > 0 && str_starts(after, folder))
                after = cloud_after(&(struct backend_list){ .prefix = l->prefix, .after = folder, .one_level = true }, a);
        if (folder.p == NULL || after.n < MIN(l->after.n, (size_t)1))
                return err_static(ERR_NO_MEMORY);
        jw_init(&w, &body, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "action", "list");
        jw_object(&w, "value");
        jw_cstr(&w, "props", l->full ? "name,size,checksum,version,atime" : "name,size");
        if (l->full)
                jw_cstr(&w, "time_format", "2006-01-02T15:04:05Z07:00");
        jw_cstr(&w, "flags", l->one_level ? ONE_LEVEL : "0");
        jw_str(&w, "prefix", l->prefix);
        jw_str(&w, "continuation_token", after); /* wire: the last name of the page before */
        jw_int(&w, "pagesize", MIN(l->max, PAGE_MAX));
        jw_object_end(&w);
        jw_object_end(&w);
        TRY(buf_err(&body));
        TRY(ais_ask(&(struct ais_call){ .be = be, .bucket = b, .method = "GET", .head = JSON_HEAD, .body = buf_str(&body) }, a, &page));
        const json_t *entries = json_object_get(page, "entries");
        *ret = arena_alloc(a, (json_array_size(entries) + 1) * sizeof(**ret));
        *ret_n = 0;
        if (*ret == NULL)
                return err_static(ERR_NO_MEMORY);
        json_array_foreach(entries, i, item)
                TRY(read_entry(item, a, &(*ret)[(*ret_n)++]));
        *ret_n = close_folder(*ret, *ret_n, folder);
        *ret_more = json_str(json_object_get(page, "continuation_token")).n > 0;
        return *ret_more && *ret_n == 0 ? err_new(ERR_MALFORMED, "%s: the remote cluster returned an empty page of a truncated listing", b->bck.name) : NULL;
}

/* ---- objects ---- */

static void add_pair(struct buf *list, struct str key, struct str value)
{
        if (key.n > 0 && value.n > 0)
                buf_add(list, &(struct pair){ key, value }, sizeof(struct pair));
}

/* All but the size, from the response's headers. `sent` is the metadata of a write, whose response has none. */
static struct err *describe(const struct http_reply *r, struct str sent, struct arena *a,
                            struct backend_object *ret)
{
        AUTO_BUF struct buf p = BUF_INIT; /* of struct pair */
        struct str name, value, version = http_reply_header(r, STR("Ais-Version")), type = http_reply_header(r, STR("Ais-Checksum-Type"));
        ret->mtime_ns = 0; /* the wire does not tell */
        ret->cksum = str_arena(a, http_reply_header(r, STR("Ais-Checksum-Value")));
        if (!cksum_type_parse(type, &ret->cksum_type) || ret->cksum_type == CKSUM_NONE)
                ret->cksum = STR("");
        ret->etag = ret->cksum.n > 0 ? ret->cksum : str_printf(a, "v" STR_FMT "-%lld", STR_ARG(version), (long long)http_reply_length(r));
        for (unsigned i = 0; http_reply_header_at(r, i, &name, &value); i++)
                if (str_eq_nocase(name, STR("Ais-Custom-Md"))) {
                        struct str key = str_cut(&value, '=');
                        if (!backend__is_theirs(key))
                                add_pair(&p, key, value);
                }
        for (struct buf_reader own = buf_reader_of(sent); own.p < own.end && !own.bad;) {
                name = buf_get_lstr(&own);
                value = buf_get_lstr(&own);
                if (!backend__is_theirs(name) && !backend__is_owner_acl(name, value))
                        add_pair(&p, name, value);
        }
        add_pair(&p, STR("ETag"), ret->etag);
        add_pair(&p, STR("source"), STR("ais"));
        add_pair(&p, STR("version"), version);
        TRY(buf_err(&p));
        return pairs_pack_list((void *)p.p, p.n / sizeof(struct pair), a, &ret->custom);
}

static struct err *open_object(const struct ais_call *c, struct arena *a, struct backend_object *ret, struct http_reply **ret_reply)
{
        struct http_reply *r;
        TRY(ais_send(c, a, &r));
        return backend__opened(r, describe(r, STR(""), a, ret), ret, ret_reply);
}

/* AIStore 5.3 refuses a HEAD without `props`, and returns only what it names. */
static struct ais_call head_call(struct backends *be, const struct bucket *b, struct str name)
{
        return (struct ais_call){ .be = be,
                                  .bucket = b,
                                  .method = "HEAD",
                                  .key = name,
                                  .query = STR("&props=size,checksum,version,etag,custom") };
}

static struct err *head(struct backends *be, const struct bucket *b, struct str name, struct arena *a, struct backend_object *ret)
{
        AUTO_REPLY struct http_reply *r = NULL;
        const struct ais_call c = head_call(be, b, name);
        return open_object(&c, a, ret, &r);
}

static struct err *get(struct backends *be, const struct bucket *b, struct str name, const struct backend_range *range, struct arena *a, struct backend_object *ret,
                       struct http_reply **ret_body)
{
        struct ais_call c = { .be = be, .bucket = b, .method = "GET", .key = name };
        if (range != NULL)
                c.head = str_printf(a, "Range: bytes=%llu-%llu\r\n", (unsigned long long)range->offset, (unsigned long long)(range->offset + range->length - 1));
        return range == NULL || c.head.p != NULL ? open_object(&c, a, ret, ret_body) : err_static(ERR_NO_MEMORY);
}

/* ---- conditions (docs/design/mount.md#whole-objects) ---- */

/* Only an Orlop at feature level 8 gives this response. It is not cached, because the URL may lead to another cluster later. */
static struct err *ignores(struct backends *be, const struct bucket *b, struct str name,
                           struct cloud_condition *x)
{
        AUTO_REPLY struct http_reply *r = NULL;
        AUTO_ARENA struct arena a;
        const struct ais_call c = { .be = be, .bucket = b, .method = "HEAD", .head = STR(EDIT_HEAD) };
        (void)name;
        arena_init(&a, 1024, 0);
        struct err *e = ais_send(&c, &a, &r);
        x->ignored = e != NULL || http_reply_header(r, STR("Orlop-Edit")).n == 0;
        if (err_code(e) != ERR_FORBIDDEN)
                return e;
        err_free(e);
        return NULL;
}

/* Makes the call depend on x, if the cluster enforces that. *ret is the condition in the cluster's terms, or empty. */
static struct err *add_condition(struct ais_call *c, struct cloud_condition *x, struct arena *a,
                                 struct str *ret)
{
        AUTO_REPLY struct http_reply *r = NULL;
        const struct ais_call ask = head_call(c->be, c->bucket, c->key);
        struct backend_object now;
        *ret = STR("");
        if (x->wanted.kind == BACKEND_IF_ANY || x->ignored)
                return NULL;
        c->condition = x;
        *ret = STR(EDIT_ABSENT);
        if (x->wanted.kind == BACKEND_IF_ABSENT)
                return NULL;
        TRY(open_object(&ask, a, &now, &r));
        if (!str_eq(now.etag, x->wanted.object.etag))
                return err_static(ERR_PRECONDITION);
        *ret = str_arena(a, http_reply_header(r, STR("Etag")));
        return ret->n > 0 ? NULL : err_new(ERR_MALFORMED, "the remote cluster gave no ETag");
}

/* The same for a write. `query` precedes the condition. */
static struct err *add_edit_if(struct ais_call *c, struct backend_put *p, const char *query)
{
        struct str text;
        TRY(add_condition(c, &p->condition, &p->arena, &text));
        if (text.n == 0)
                return NULL;
        text = str_percent_encode(&p->arena, text, false);
        c->query = str_printf(&p->arena, STR_FMT "%s&edit-if=" STR_FMT, STR_ARG(c->query), query,
                              STR_ARG(text));
        return text.p != NULL && c->query.p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *remove_object(struct backends *be, const struct bucket *b, struct str name, struct cloud_condition *condition)
{
        AUTO_REPLY struct http_reply *r = NULL;
        AUTO_BUF struct buf body = BUF_INIT;
        AUTO_ARENA struct arena a;
        struct ais_call c = { .be = be, .bucket = b, .method = "DELETE", .key = name };
        struct json_w w;
        struct str etag;
        arena_init(&a, 1024, 0);
        TRY(add_condition(&c, condition, &a, &etag));
        if (etag.n == 0)
                return ais_send(&c, &a, &r);
        jw_init(&w, &body, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "action", "delete-if");
        jw_str(&w, "name", etag);
        jw_object_end(&w);
        TRY(buf_err(&body));
        c.method = "POST";
        c.head = JSON_HEAD;
        c.body = buf_str(&body);
        return ais_send(&c, &a, &r);
}

/* ---- writes ---- */

static struct ais_call call_of(const struct backend_put *p, const char *method)
{
        return (struct ais_call){ .be = p->be, .bucket = p->bucket, .method = method, .key = p->name };
}

static struct err *describe_put(struct backend_put *p)
{
        struct buf_reader r = buf_reader_of(p->about->custom);
        AUTO_BUF struct buf head = BUF_INIT;
        while (r.p < r.end && !r.bad) {
                struct str key = buf_get_lstr(&r), value = buf_get_lstr(&r);
                if (backend__is_theirs(key) || backend__is_owner_acl(key, value) || value.n == 0)
                        continue;
                if (!backend__fits(key, value))
                        return err_new(ERR_INVALID, "%s: custom metadata \"" STR_FMT "\" cannot be stored in the remote cluster", p->bucket->bck.name, STR_ARG(key));
                buf_printf(&head, "Ais-Custom-Md: " STR_FMT "=" STR_FMT "\r\n", STR_ARG(key), STR_ARG(value));
        }
        if (p->about->cksum.n > 0) /* compared there with what arrives */
                buf_printf(&head, "Ais-Checksum-Type: %s\r\nAis-Checksum-Value: " STR_FMT "\r\n", cksum_type_name(p->about->cksum_type), STR_ARG(p->about->cksum));
        TRY(buf_err(&head));
        p->lines = str_arena(&p->arena, head.n > 0 ? buf_str(&head) : STR(""));
        return p->lines.p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *set_custom(struct backends *be, const struct bucket *b, struct str name, const struct backend_object *now, struct str custom, bool merge)
{
        AUTO_REPLY struct http_reply *r = NULL;
        AUTO_ARENA struct arena a;
        AUTO_BUF struct buf body = BUF_INIT;
        struct buf_reader pairs = buf_reader_of(custom);
        struct json_w w;
        (void)now;
        jw_init(&w, &body, false);
        jw_object(&w, NULL);
        jw_object(&w, "value");
        arena_init(&a, 4096, 0);
        while (pairs.p < pairs.end && !pairs.bad) {
                struct str key = buf_get_lstr(&pairs), value = buf_get_lstr(&pairs), text = str_arena(&a, key);
                if (text.p == NULL)
                        return err_static(ERR_NO_MEMORY);
                if (!backend__is_theirs(key))
                        jw_str(&w, text.p, value);
        }
        jw_object_end(&w);
        jw_object_end(&w);
        TRY(buf_err(&body));
        struct ais_call c = { .be = be, .bucket = b, .method = "PATCH", .key = name, .head = JSON_HEAD, .body = buf_str(&body) };
        c.query = merge ? STR("") : STR("&set-new-custom=true");
        return ais_send(&c, &a, &r);
}

/* Whether a HEAD describes what a write has stored, as far as the write's response tells. */
static bool is_written(const struct http_reply *written, const struct http_reply *now)
{
        struct str key = STR("Ais-Checksum-Value");
        if (http_reply_header(written, key).n == 0)
                key = STR("Ais-Version");
        struct str value = http_reply_header(written, key);
        return !str_eq(http_reply_header(written, STR("Etag")), STR(EDIT_UNKNOWN_ETAG)) &&
               (value.n == 0 || str_eq(value, http_reply_header(now, key)));
}

/* Describes the object as readers will see it. Our data must not be cached under the ETag of a later write, because an
 * append would then build on it and erase that write. The write has succeeded even if the HEAD fails. */
static struct err *look(struct backend_put *p, const struct http_reply *written, struct arena *a,
                        struct backend_object *ret)
{
        AUTO_REPLY struct http_reply *r = NULL;
        const struct ais_call c = head_call(p->be, p->bucket, p->name);
        AUTO_ERR struct err *e = open_object(&c, a, ret, &r);
        if (e == NULL && ret->size == p->source->size && is_written(written, r))
                return NULL;
        ret->size = p->source->size;
        return describe(written, p->about->custom, a, ret);
}

/* Only an edit creates a folder marker. A write without a condition leaves an existing marker as it is. */
static struct err *put_marker(struct backend_put *p, struct arena *a, struct backend_object *ret)
{
        AUTO_REPLY struct http_reply *r = NULL;
        struct cloud_condition absent = { .wanted.kind = BACKEND_IF_ABSENT };
        struct ais_call c = call_of(p, "PUT");
        char text[192];
        TRY(ignores(p->be, p->bucket, p->name, &absent));
        if (absent.ignored)
                return err_new(ERR_NOT_IMPLEMENTED,
                               "%s: the remote cluster cannot store folder markers",
                               bck_text(&p->bucket->bck, text));
        c.head = p->lines;
        c.query = STR("&append_type=edit&edit-keep=0&edit-size=0");
        TRY(add_edit_if(&c, p, ""));
        if (c.condition == NULL) {
                c.condition = &absent;
                c.query = STR("&append_type=edit&edit-keep=0&edit-size=0&edit-if=" EDIT_ABSENT);
        }
        struct err *e = ais_send(&c, &p->arena, &r);
        if (err_code(e) != ERR_PRECONDITION || c.condition != &absent)
                return e != NULL ? e : look(p, r, a, ret);
        err_free(e);
        return head(p->be, p->bucket, p->name, a, ret);
}

/* AIStore can refuse an unknown parameter, so only Orlop gets this one. A call has a condition only
 * if the cluster is Orlop. */
static struct err *add_replace_custom(struct ais_call *c, struct backend_put *p)
{
        struct cloud_condition probe = { .ignored = p->condition.ignored };
        if (!p->about->replaces_custom)
                return NULL;
        if (c->condition == NULL && !probe.ignored)
                TRY(ignores(p->be, p->bucket, p->name, &probe));
        if (probe.ignored)
                return NULL;
        c->query = str_printf(&p->arena, STR_FMT "&set-new-custom=true", STR_ARG(c->query));
        return c->query.p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *whole(struct backend_put *p, struct arena *a, struct backend_object *ret)
{
        AUTO_REPLY struct http_reply *r = NULL;
        struct ais_call c = call_of(p, "PUT");
        if (p->source->size == 0 && str_ends(p->name, STR("/")))
                return put_marker(p, a, ret);
        c.head = p->lines;
        c.source = p->source;
        c.length = p->source->size;
        TRY(add_edit_if(&c, p, "&append_type=replace"));
        TRY(add_replace_custom(&c, p));
        TRY(ais_send(&c, &p->arena, &r));
        return look(p, r, a, ret);
}

static struct err *start(struct backend_put *p)
{
        AUTO_REPLY struct http_reply *r = NULL;
        AUTO_BUF struct buf id = BUF_INIT;
        struct ais_call c = call_of(p, "POST");
        c.body = STR("{\"action\":\"mpt-upload\"}");
        c.head = str_printf(&p->arena, "Content-Type: application/json\r\n" STR_FMT, STR_ARG(p->lines));
        TRY(ais_send(&c, &p->arena, &r));
        TRY(http_reply_read_all(r, 256, &id));
        struct str text = str_trim(buf_str(&id));
        if (text.n > 1 && text.p[0] == '"')
                text = (struct str){ text.p + 1, text.n - 2 };
        p->upload = str_percent_encode(&p->arena, text, false);
        return p->upload.n > 0 ? NULL : err_new(ERR_MALFORMED, "an upload without an id");
}

static struct err *part(const struct backend_put *p, unsigned number, uint64_t offset, uint64_t length, struct str *ret_etag)
{
        AUTO_ARENA struct arena a;
        AUTO_REPLY struct http_reply *r = NULL;
        struct ais_call c = call_of(p, "PUT");
        arena_init(&a, 4096, 0);
        *ret_etag = STR_NONE; /* the wire has none */
        c.query = str_printf(&a, "&uploadId=" STR_FMT "&partNumber=%u", STR_ARG(p->upload), number);
        c.source = p->source;
        c.offset = offset;
        c.length = length;
        return ais_send(&c, &a, &r);
}

static struct ais_call end_of_upload(struct backend_put *p, const char *method, struct str body)
{
        struct ais_call c = call_of(p, method);
        c.query = str_printf(&p->arena, "&uploadId=" STR_FMT, STR_ARG(p->upload));
        c.head = STR("Content-Type: application/json\r\n" EDIT_HEAD);
        c.body = body;
        return c;
}

static struct err *complete(struct backend_put *p, struct arena *a, struct backend_object *ret)
{
        AUTO_REPLY struct http_reply *r = NULL;
        AUTO_BUF struct buf body = BUF_INIT;
        buf_adds(&body, STR("{\"action\":\"mpt-complete\",\"value\":["));
        for (unsigned i = 0; i < p->nparts; i++)
                buf_printf(&body, "%s{\"part-number\":%u,\"etag\":\"\"}", i > 0 ? "," : "", i + 1);
        buf_adds(&body, STR("]}"));
        TRY(buf_err(&body));
        struct ais_call c = end_of_upload(p, "POST", buf_str(&body));
        TRY(add_edit_if(&c, p, ""));
        TRY(ais_send(&c, &p->arena, &r));
        return look(p, r, a, ret);
}

static struct err *abort_upload(struct backend_put *p)
{
        AUTO_REPLY struct http_reply *r = NULL;
        const struct ais_call c = end_of_upload(p, "DELETE", STR("{\"action\":\"mpt-abort\"}"));
        return ais_send(&c, &p->arena, &r);
}

const struct backend_ops backend__ais = {
        .bucket_head = bucket_head,
        .bucket_create = bucket_create,
        .bucket_destroy = bucket_destroy,
        .buckets = list_buckets,
        .list = list,
        .head = head,
        .get = get,
        .remove = remove_object,
        .ignores = ignores,
        .set_custom = set_custom,
        .describe = describe_put,
        .whole = whole,
        .start = start,
        .part = part,
        .complete = complete,
        .abort = abort_upload,
};
