/* backend/oci/call.c: one signed request to OCI. All paths begin with the account's namespace, which the service
 * tells. */
#include "backend/oci/oci.h"

#include "os/clock.h"
#include "os/date.h"
#include "os/signing_key.h"

struct str oci_path(const struct bucket *b, const char *kind, struct str name, struct arena *a)
{
        AUTO_BUF struct buf path = BUF_INIT;
        buf_printf(&path, "/b/%s%s", b->bck.name, kind);
        for (struct str rest = name; rest.p != NULL;) {
                bool last = str_find(rest, '/') < 0;
                struct str part = str_cut(&rest, '/');
                buf_addc(&path, '/');
                if (str_eq(part, STR(".")) || str_eq(part, STR(".."))) /* else somebody on the way takes them out */
                        buf_adds(&path, part.n == 1 ? STR("%2E") : STR("%2E%2E"));
                else
                        buf_add_percent(&path, part, false);
                if (last)
                        break;
        }
        return path.bad ? STR_NONE : str_arena(a, buf_str(&path));
}

static struct err *endpoint_of(const struct cloud_call *c, const struct oci_who *who, struct arena *a, struct http_endpoint *ret)
{
        struct str region = backend__first(str_of(c->bucket->props.extra.oci_region), who->region), url = c->be->oci->endpoint;
        if (url.n == 0 && region.n == 0)
                return err_new(ERR_INVALID, "OCI: neither the bucket nor this node names a region");
        if (url.n == 0)
                url = str_printf(a, "https://objectstorage." STR_FMT "." STR_FMT, STR_ARG(region), STR_ARG(oci_domain(who->tenancy, a)));
        return url.p != NULL ? http_endpoint_parse(url, ret) : err_static(ERR_NO_MEMORY);
}

static struct err *refused(const struct cloud_call *c, struct http_reply *r, struct arena *a, struct cloud_again *again)
{
        static const char *const passing[] = { "IncorrectState", "LockConflict" };
        AUTO_BUF struct buf text = BUF_INIT;
        AUTO_JSON json_t *doc = NULL;
        int status = http_reply_status(r);
        struct err *e = http_reply_read_all(r, 64 * 1024, &text);
        if (e == NULL && text.n > 0 && text.p[0] == '{')
                e = json_parse(buf_str(&text), SIZE_MAX, &doc);
        err_free(e); /* a HEAD has no document */
        struct str code = json_str(json_object_get(doc, "code")), message = json_str(json_object_get(doc, "message"));
        for (size_t i = 0; i < ARRAY_LEN(passing); i++)
                again->again |= status == 409 && str_eq(code, str_of(passing[i]));
        if (status == 404)
                return cloud_absent(c, oci_bucket_head, code, a);
        return cloud_refusal(c, cloud_code(status), "OCI", status, code, message);
}

/* Writes the request's headers and its signature. Object data is not signed; OCI verifies its checksum instead. */
static struct err *write_head(const struct cloud_call *c, const struct oci_who *who, const struct cloud_try *t, struct arena *a, struct buf *head)
{
        AUTO_SIGNING_KEY struct signing_key *given = NULL;
        unsigned char sum[32];
        char hex[CKSUM_HEX_MAX], date[32];
        struct oci_request rq = { .method = str_of(c->method), .host = backend__host(a, &t->at) };
        rq.date = str_of(clock_http_date(date_now_ns(), date));
        rq.target = t->query.n == 0 ? t->path : str_printf(a, STR_FMT "?" STR_FMT, STR_ARG(t->path), STR_ARG(t->query));
        buf_printf(head, "Date: " STR_FMT "\r\n", STR_ARG(rq.date));
        for (unsigned i = 0; i < c->nheaders; i++)
                buf_printf(head, STR_FMT ": " STR_FMT "\r\n", STR_ARG(c->headers[i].name), STR_ARG(c->headers[i].value));
        if (strcmp(c->method, "POST") == 0) {
                TRY(cloud_digest(c, CKSUM_SHA256, hex));
                ASSERT(str_from_hex(str_of(hex), sum, sizeof(sum)));
                rq.sha256 = str_base64(a, sum, sizeof(sum));
                rq.length = str_printf(a, "%zu", c->body.n);
                rq.type = STR("application/json");
                buf_printf(head, "Content-Type: application/json\r\nx-content-sha256: " STR_FMT "\r\n", STR_ARG(rq.sha256));
        }
        if (rq.host.p == NULL || rq.target.p == NULL)
                return err_static(ERR_NO_MEMORY);
        if (c->be->oci->key == NULL || !str_eq(who->pem, c->be->oci->pem))
                TRY(signing_key_new(who->pem, STR("RS256"), &given));
        return oci_sign(given != NULL ? given : c->be->oci->key, who->key_id, &rq, a, head);
}

static struct err *send_once(const struct cloud_call *c, void *arg, struct arena *a, struct cloud_again *ret_again,
                             struct http_reply **ret)
{
        const char *space = arg;
        AUTO_BUF struct buf head = BUF_INIT;
        struct cloud_try t = { .client = c->be->trusted, .query = c->query };
        struct oci_who who;
        struct str token;
        TRY(oci_who(c->be, a, &who, &token));
        TRY(endpoint_of(c, &who, a, &t.at));
        t.path = str_printf(a, STR_FMT "%s%s%s" STR_FMT, STR_ARG(t.at.base), c->account ? "" : "/n", space[0] != '\0' ? "/" : "", space, STR_ARG(c->path));
        if (t.path.p == NULL || c->path.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(write_head(c, &who, &t, a, &head));
        t.head = buf_str(&head);
        TRY(cloud_exchange(c, &t, a, ret_again, ret));
        int status = http_reply_status(*ret);
        if (status >= 200 && status < 300)
                return NULL;
        *ret_again = cloud_patience(*ret);
        if (status == 401 && token.n > 0)
                ret_again->again = token_refused(&c->be->oci->token, token);
        struct err *e = refused(c, *ret, a, ret_again);
        http_reply_close(*ret);
        return e;
}

struct err *oci_space(const struct cloud_call *c, struct arena *a, char ret[static OCI_SPACE_MAX])
{
        struct oci *oci = c->be->oci;
        AUTO_REPLY struct http_reply *r = NULL;
        AUTO_BUF struct buf text = BUF_INIT;
        struct cloud_call ask = { .be = c->be, .bucket = c->bucket, .method = "GET", .path = STR("") };
        mutex_lock(&oci->lock);
        memcpy(ret, oci->space, sizeof(oci->space));
        mutex_unlock(&oci->lock);
        if (ret[0] != '\0')
                return NULL;
        TRY(cloud_send(&ask, send_once, ret, a, &r));
        TRY(http_reply_read_all(r, 1024, &text));
        struct str name = backend__unquote(str_trim(buf_str(&text)));
        if (name.n == 0 || name.n >= sizeof(oci->space) || str_find(name, '/') >= 0)
                return err_new(ERR_MALFORMED, "OCI did not return the account's namespace");
        LOCK_SCOPE(&oci->lock);
        str_copy(oci->space, sizeof(oci->space), name);
        memcpy(ret, oci->space, sizeof(oci->space));
        return NULL;
}

struct err *oci_send(const struct cloud_call *c, struct arena *a, struct http_reply **ret)
{
        char space[OCI_SPACE_MAX] = "";
        if (c->be->oci == NULL || c->bucket->bck.ns_uuid[0] != '\0')
                return err_new(ERR_MISSING_BACKEND, "oci backend is missing in the cluster configuration");
        if (!c->account)
                TRY(oci_space(c, a, space));
        return cloud_send(c, send_once, space, a, ret);
}

struct err *oci_bucket_head(struct backends *be, const struct bucket *b, struct arena *a, struct str *ret_region)
{
        AUTO_REPLY struct http_reply *r = NULL;
        struct cloud_call c = { .be = be, .bucket = b, .method = "HEAD", .path = oci_path(b, "", STR_NONE, a) };
        TRY(oci_send(&c, a, &r));
        struct oci_who who;
        struct str token;
        TRY(oci_who(be, a, &who, &token));
        *ret_region = backend__first(str_of(b->props.extra.oci_region), who.region);
        return NULL;
}
