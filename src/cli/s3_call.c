/* cli/s3_call.c: see s3_call.h. */
#include "cli/s3_call.h"

#include <string.h>

#include "os/clock.h"
#include "s3/presign.h"

struct cli_s3_key cli_s3_key_of_environment(void)
{
        struct cli_s3_key key = { str_of(getenv("ORLOP_ACCESS_KEY")),
                                  str_of(getenv("ORLOP_SECRET_KEY")), STR_NONE };
        if (key.access.n == 0)
                key = (struct cli_s3_key){ str_of(getenv("AWS_ACCESS_KEY_ID")),
                                           str_of(getenv("AWS_SECRET_ACCESS_KEY")),
                                           str_of(getenv("AWS_SESSION_TOKEN")) };
        return key.secret.n > 0 ? key : (struct cli_s3_key){ 0 };
}

static bool is_no_namesake(void *arg, const struct orlop_bucket *other)
{
        const struct orlop_bucket *b = arg;
        return strcmp(b->name, other->name) != 0 || cli__same_bucket(b, other);
}

bool cli_s3_is_unique(const struct cli *c, const struct orlop_bucket *b)
{
        struct orlop_bucket wanted = *b;
        return !orlop_bucket_list(c->h, NULL, is_no_namesake, &wanted, NULL);
}

bool cli_s3_reaches(const struct cli *c, const struct orlop_bucket *b)
{
        return !b->namespace_[0] && (strcmp(b->provider, "ais") == 0 || cli_s3_is_unique(c, b));
}

struct str cli_s3_path(struct arena *a, const struct orlop_bucket *b, struct str object)
{
        struct str encoded = str_percent_encode(a, object, true);
        return str_printf(a, "/s3/%s/" STR_FMT, b->name, STR_ARG(encoded));
}

int cli_s3_presign(const struct cli *c, struct arena *a, const struct cli_s3_key *key,
                   int64_t life_s, struct orlop_call *call)
{
        return cli_s3_presign_for(orlop_endpoint(c->h), a, key, life_s, call);
}

int cli_s3_presign_for(const char *endpoint, struct arena *a, const struct cli_s3_key *key,
                       int64_t life_s, struct orlop_call *call)
{
        AUTO_BUF struct buf query = BUF_INIT;
        if (!call->path || !call->query)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        if (key->access.n == 0)
                return CLI_OK;
        struct str host = str_of(endpoint), scheme = str_cut(&host, ':');
        struct str usual_port = str_eq(scheme, STR("https")) ? STR(":443") : STR(":80");
        host = str_skip(host, 2);
        if (str_ends(host, usual_port)) /* clients leave it out of the header */
                host.n -= usual_port.n;
        const struct http_header header = { STR("host"), host };
        const struct s3_sig_request rq = { .method = str_of(call->method),
                                           .path = str_of(call->path),
                                           .query = str_of(call->query),
                                           .headers = &header,
                                           .nheaders = 1 };
        const struct s3_sig_signer signer = { .access_key = key->access,
                                              .secret = key->secret,
                                              .region = STR("us-east-1") };
        struct err *e = s3_sig_presign(&signer, &rq, key->session, clock_wall_ns() / NS_PER_SEC,
                                       life_s, a, &query);
        call->query = str_arena(a, buf_str(&query)).p;
        return e || !call->query ? cli__fail_err(e ? e : err_static(ERR_NO_MEMORY)) : CLI_OK;
}

/* With `denied`, a 403 is not printed either, and sets it. */
static int call_s3(const struct cli *c, struct arena *a, const struct orlop_call *call,
                   const struct xml_node **ret, bool *denied)
{
        static const struct xml_limits limits = { .bytes = 16 << 20, .depth = 16, .nodes = 100000 };
        struct orlop_reply *r;
        struct orlop_error error;
        enum orlop_code code = orlop_call(c->h, call, &r, &error);
        if (code && denied && error.status == 403) {
                *denied = true;
                return CLI_FAILED;
        }
        if (code)
                return error.code == ORLOP_NOT_FOUND ? CLI_NOT_FOUND
                                                     : cli__fail(&error, "%s: S3 API", c->command);
        struct err *e = ret ? xml_parse(a, str_of(orlop_reply_body(r, NULL)), &limits, ret) : NULL;
        orlop_reply_free(r);
        return e ? cli__fail_err(err_wrap(e, "response of the server")) : CLI_OK;
}

int cli_s3_call(const struct cli *c, struct arena *a, const struct orlop_call *call,
                const struct xml_node **ret)
{
        return call_s3(c, a, call, ret, NULL);
}

/* ---- unfinished uploads ---- */

/* "/s3/BUCKET/". For its uploads, a bucket that S3 does not know by its name is "PROVIDER:NAMESPACE:NAME". */
static struct str uploads_root(const struct cli *c, struct arena *a, const struct orlop_bucket *b)
{
        if (cli_s3_reaches(c, b))
                return cli_s3_path(a, b, STR(""));
        struct str name = str_printf(a, "%s:%s:%s", b->provider, b->namespace_, b->name);
        name = str_percent_encode(a, name, false);
        return str_printf(a, "/s3/" STR_FMT "/", STR_ARG(name));
}

static struct str upload_path(struct arena *a, struct str root, struct str object)
{
        struct str encoded = str_percent_encode(a, object, true);
        if (root.p == NULL || encoded.p == NULL)
                return STR_NONE;
        return str_printf(a, STR_FMT STR_FMT, STR_ARG(root), STR_ARG(encoded));
}

/* Without a token, the S3 API can still require a key. */
static int authorize(const struct cli *c, struct arena *a, struct orlop_call *call)
{
        AUTO_FREE char *token = orlop_token(c->h);
        struct cli_s3_key key =
                token && token[0] ? (struct cli_s3_key){ 0 } : cli_s3_key_of_environment();
        return cli__interrupted() ? CLI_INTERRUPTED : cli_s3_presign(c, a, &key, S3_SKEW_S, call);
}

static int get(const struct cli *c, struct arena *a, struct str path, struct buf *query,
               const struct xml_node **ret, bool *denied)
{
        struct orlop_call call = { .method = "GET", .path = path.p, .query = buf_cstr(query) };
        int code = authorize(c, a, &call);
        return code ? code : call_s3(c, a, &call, ret, denied);
}

static void add_parameter(struct buf *query, const char *name, struct str value)
{
        if (value.n == 0)
                return;
        buf_printf(query, "%s%s=", query->n > 0 ? "&" : "", name);
        buf_add_percent(query, value, false);
}

static bool is_truncated(const struct xml_node *page)
{
        return str_eq(xml_child_text(page, "IsTruncated"), STR("true"));
}

static int add_parts(const struct cli *c, struct str root, const struct xml_node *upload,
                     uint64_t *bytes, bool *denied)
{
        AUTO_ARENA struct arena a;
        const struct xml_node *page = NULL;
        arena_init(&a, 0, SIZE_MAX / 2);
        do {
                AUTO_BUF struct buf query = BUF_INIT;
                add_parameter(&query, "uploadId", xml_child_text(upload, "UploadId"));
                if (page)
                        add_parameter(&query, "part-number-marker",
                                      xml_child_text(page, "NextPartNumberMarker"));
                int code = get(c, &a, upload_path(&a, root, xml_child_text(upload, "Key")), &query,
                               &page, denied);
                if (code)
                        return code;
                for (const struct xml_node *part = xml_child(page, "Part"); part;
                     part = xml_same(part)) {
                        uint64_t size;
                        if (str_u64(xml_child_text(part, "Size"), &size))
                                *bytes += size;
                }
        } while (is_truncated(page));
        return CLI_OK;
}

/* With `appends_listed` it asks for appends. */
static int each_unfinished(const struct cli *c, const struct cli_uri *u,
                           bool (*selects)(void *arg, const struct orlop_entry *e),
                           bool (*fn)(void *arg, const struct orlop_entry *e), void *arg,
                           bool appends)
{
        AUTO_ARENA struct arena a;
        const struct xml_node *page = NULL;
        arena_init(&a, 0, SIZE_MAX / 2);
        const struct str root = uploads_root(c, &a, &u->bucket);
        bool warned = false;
        do {
                AUTO_BUF struct buf query = BUF_INIT;
                buf_adds(&query, STR("uploads="));
                add_parameter(&query, "prefix", str_of(u->object));
                if (appends)
                        add_parameter(&query, "x-orlop-appends", STR("true"));
                if (page) {
                        add_parameter(&query, "key-marker", xml_child_text(page, "NextKeyMarker"));
                        add_parameter(&query, "upload-id-marker",
                                      xml_child_text(page, "NextUploadIdMarker"));
                }
                int code = get(c, &a, root, &query, &page, NULL);
                if (code == CLI_NOT_FOUND)
                        cli__error("the uploads of %s cannot be listed: the cluster has no such "
                                   "bucket",
                                   u->bucket.name);
                if (code)
                        return code;
                for (const struct xml_node *upload = xml_child(page, "Upload"); upload;
                     upload = xml_same(upload)) {
                        struct orlop_entry e = {
                                .name = str_arena(&a, xml_child_text(upload, "Key")).p,
                                .version = str_arena(&a, xml_child_text(upload, "UploadId")).p,
                                .modified = str_arena(&a, xml_child_text(upload, "Initiated")).p
                        };
                        if (!e.name || !e.version || !e.modified)
                                return cli__fail_err(err_static(ERR_NO_MEMORY));
                        if (selects && !selects(arg, &e))
                                continue;
                        bool denied = false;
                        code = add_parts(c, root, upload, &e.size, &denied);
                        if (denied && !warned)
                                cli__error("warning: the sizes of %s, such as that to %s, count as "
                                           "0: reading them requires permission to write",
                                           appends ? "unflushed appends" : "unfinished uploads",
                                           e.name);
                        warned |= denied;
                        code = denied ? CLI_OK : code;
                        if (code == CLI_NOT_FOUND) /* it has finished meanwhile */
                                continue;
                        if (code || !fn(arg, &e))
                                return code ? code : cli__exit_code(ORLOP_CANCELLED);
                }
        } while (is_truncated(page));
        return CLI_OK;
}

int cli_s3_each_upload(const struct cli *c, const struct cli_uri *u,
                       bool (*selects)(void *arg, const struct orlop_entry *e),
                       bool (*fn)(void *arg, const struct orlop_entry *e), void *arg)
{
        return each_unfinished(c, u, selects, fn, arg, false);
}

int cli_s3_each_append(const struct cli *c, const struct cli_uri *u,
                       bool (*selects)(void *arg, const struct orlop_entry *e),
                       bool (*fn)(void *arg, const struct orlop_entry *e), void *arg)
{
        return each_unfinished(c, u, selects, fn, arg, true);
}

int cli_s3_abort_upload(const struct cli *c, const struct orlop_bucket *b,
                        const struct orlop_entry *upload)
{
        AUTO_ARENA struct arena a;
        AUTO_BUF struct buf query = BUF_INIT;
        arena_init(&a, 0, SIZE_MAX / 2);
        add_parameter(&query, "uploadId", str_of(upload->version));
        struct str path = upload_path(&a, uploads_root(c, &a, b), str_of(upload->name));
        struct orlop_call call = { .method = "DELETE", .path = path.p, .query = buf_cstr(&query) };
        if (!call.path || query.bad ||
            !upload->version[0]) /* without an ID, it would delete the object */
                return cli__fail_err(
                        err_new(ERR_INVALID, "the upload of %s has no ID", upload->name));
        int code = authorize(c, &a, &call);
        return code ? code : cli_s3_call(c, &a, &call, NULL);
}
