/* backend/gcp/subject.c: the subject token of an external account (workload identity federation), which another party
 * issues and Google's token service exchanges. Source: AIP-4117, "External Account Credentials". */
#include "backend/gcp/gcp.h"

#include "os/clock.h"
#include "os/date.h"
#include "os/file.h"
#include "os/secret.h"
#include "s3/sig.h"

#define TOKEN_MAX ((size_t)64 * 1024)
#define SILENCE_NS (10 * NS_PER_SEC)

enum source { SOURCE_FILE, SOURCE_URL, SOURCE_AWS };

static struct err *source_of(const json_t *source, enum source *ret)
{
        struct str environment = gcp_member(source, "environment_id");
        if (str_eq(environment, STR("aws1")) && gcp_member(source, "regional_cred_verification_url").n > 0)
                *ret = SOURCE_AWS;
        else if (environment.n == 0 && gcp_member(source, "file").n > 0)
                *ret = SOURCE_FILE;
        else if (environment.n == 0 && gcp_member(source, "url").n > 0)
                *ret = SOURCE_URL;
        else
                return err_new(ERR_INVALID, "credential_source: only a file, a URL and AWS (aws1) are supported; "
                                            "run an executable from a timer, and let it write the token to a file");
        return NULL;
}

/* ---- a file or a URL ---- */

static struct err *download(struct backends *be, const json_t *source, struct arena *a, struct buf *ret)
{
        AUTO_REPLY struct http_reply *r = NULL;
        AUTO_BUF struct buf head = BUF_INIT;
        struct http_client_request rq = { .method = "GET", .total_timeout_ns = SILENCE_NS };
        struct str url = gcp_member(source, "url");
        const char *name;
        json_t *value;
        json_object_foreach(json_object_get(source, "headers"), name, value) {
                if (!backend__fits(str_of(name), json_str(value)))
                        return err_new(ERR_INVALID, "credential_source: invalid header \"%s\"", name);
                buf_printf(&head, "%s: " STR_FMT "\r\n", name, STR_ARG(json_str(value)));
        }
        TRY(buf_err(&head));
        rq.head = buf_str(&head);
        TRY(http_url_split(a, url, &rq.endpoint, &rq.target));
        struct err *e = http_client_send(rq.endpoint.tls ? be->trusted : be->near, &rq, &r); /* plain HTTP is a local service: no proxy */
        if (e == NULL)
                e = http_reply_read_all(r, TOKEN_MAX, ret);
        if (e != NULL)
                return err_recode(e, ERR_UNAVAILABLE, STR_FMT " returned no token", STR_ARG(rq.endpoint.host));
        if (http_reply_status(r) == 200)
                return NULL;
        return err_new(cloud_patience(r).again ? ERR_UNAVAILABLE : ERR_FORBIDDEN, STR_FMT " returned no token: %d", STR_ARG(rq.endpoint.host),
                       http_reply_status(r));
}

static struct err *extract(const json_t *format, struct str text, struct arena *a, struct str *ret)
{
        AUTO_JSON json_t *doc = NULL;
        struct str token = str_trim(text);
        if (str_eq(gcp_member(format, "type"), STR("json"))) {
                err_free(json_parse(text, TOKEN_MAX, &doc)); /* its message could quote the token */
                token = gcp_member(doc, gcp_member(format, "subject_token_field_name").p);
        }
        *ret = str_arena(a, token);
        return ret->n > 0 ? NULL : err_new(ERR_INVALID, "credential_source holds no token");
}

/* ---- AWS: a signed GetCallerIdentity request, which Google sends to learn who signed it ---- */

static struct str with_region(struct str url, struct str region, struct arena *a)
{
        ssize_t at = str_find_str(url, STR("{region}"));
        return at < 0 ? url : str_printf(a, "%.*s" STR_FMT STR_FMT, (int)at, url.p, STR_ARG(region), STR_ARG(str_skip(url, (size_t)at + strlen("{region}"))));
}

static void write_header(struct json_w *w, struct str key, struct str value)
{
        jw_object(w, NULL);
        jw_str(w, "key", key);
        jw_str(w, "value", value);
        jw_object_end(w);
}

static struct err *signed_request(struct backends *be, const json_t *credentials, struct arena *a, struct str *ret)
{
        AUTO_BUF struct buf lines = BUF_INIT, text = BUF_INIT;
        struct s3_sig_signer signer = { .service = "sts" };
        struct http_endpoint at;
        struct str session, target;
        struct json_w w;
        char nothing[CKSUM_HEX_MAX];
        TRY(be->aws_identity(be, a, &signer, &session));
        struct str url = with_region(gcp_member(json_object_get(credentials, "credential_source"), "regional_cred_verification_url"), signer.region, a);
        if (url.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(http_url_split(a, url, &at, &target));
        const struct http_header h[] = { { STR("host"), backend__host(a, &at) },
                                         { STR("x-goog-cloud-target-resource"), gcp_member(credentials, "audience") },
                                         { STR("x-amz-security-token"), session } };
        struct s3_sig_request rq = { .method = STR("POST"), .path = str_cut(&target, '?'), .headers = h, .nheaders = session.n > 0 ? 3 : 2 };
        rq.query = target;
        cksum_of(CKSUM_SHA256, "", 0, nothing);
        TRY(s3_sig_authorize(&signer, &rq, str_of(nothing), date_now_ns() / NS_PER_SEC, a, &lines, NULL));
        jw_init(&w, &text, false);
        jw_object(&w, NULL);
        jw_str(&w, "url", url);
        jw_cstr(&w, "method", "POST");
        jw_array(&w, "headers");
        for (unsigned i = 0; i < rq.nheaders; i++)
                write_header(&w, h[i].name, h[i].value);
        for (struct str rest = buf_str(&lines); rest.n > 0;) {
                struct str value = str_cut(&rest, '\r'), key = str_cut(&value, ':');
                write_header(&w, key, str_trim(value));
                rest = str_skip(rest, 1);
        }
        jw_array_end(&w);
        jw_object_end(&w);
        TRY(buf_err(&text));
        *ret = str_percent_encode(a, buf_str(&text), false);
        return ret->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *gcp_subject(struct backends *be, const json_t *credentials, bool trusted, struct arena *a, struct str *ret)
{
        const json_t *source = json_object_get(credentials, "credential_source");
        AUTO_BUF struct buf text = BUF_INIT;
        enum source kind = SOURCE_FILE;
        *ret = STR("");
        TRY(source_of(source, &kind));
        if (kind != SOURCE_FILE && !trusted)
                return err_new(ERR_FORBIDDEN, "credential_source: a URL or AWS can be used only in the node's own credentials file");
        if (kind != SOURCE_FILE && be == NULL)
                return NULL;
        if (kind == SOURCE_AWS)
                return err_wrap(signed_request(be, credentials, a, ret), "credential_source");
        if (kind == SOURCE_URL)
                TRY(download(be, source, a, &text));
        else
                TRY_WRAP(secret_read(gcp_member(source, "file").p, TOKEN_MAX, &text), "%s", gcp_member(source, "file").p);
        return extract(json_object_get(source, "format"), buf_str(&text), a, ret);
}
