/* backend/aws/role.c: keys that are had for a while: those of a role, by the keys of another profile
 * (AssumeRole) or by what a cluster says of us in a file (AssumeRoleWithWebIdentity); or those of the
 * container or the machine that we run in. Sources: the API reference of AWS's Security Token Service;
 * "Container credential provider" of the SDKs' reference guide; "Retrieve instance metadata" of EC2's. */
#include "backend/aws/aws.h"

#include "os/clock.h"
#include "os/date.h"
#include "os/file.h"
#include "os/secret.h"
#include "s3/when.h"

#define TOKEN_FILE_MAX ((size_t)64 * 1024)
#define ANSWER_MAX ((size_t)256 * 1024)
#define SILENCE_NS (10 * NS_PER_SEC)

const char *aws_domain(struct str region)
{
        static const char *const partitions[][2] = {
                { "cn-", "amazonaws.com.cn" },    { "us-iso-", "c2s.ic.gov" },        { "us-isob-", "sc2s.sgov.gov" },
                { "us-isof-", "csp.hci.ic.gov" }, { "eu-isoe-", "cloud.adc-e.uk" }, { "eusc-", "amazonaws.eu" },
        };
        for (size_t i = 0; i < ARRAY_LEN(partitions); i++)
                if (str_starts(region, str_of(partitions[i][0])))
                        return partitions[i][1];
        return "amazonaws.com";
}

struct err *aws_pack_keys(struct str key, struct str secret, struct str token, struct buf *ret_text)
{
        if (key.n == 0 || secret.n == 0)
                return err_new(ERR_MALFORMED, "the response has no keys");
        buf_printf(ret_text, STR_FMT "\n" STR_FMT "\n" STR_FMT, STR_ARG(key), STR_ARG(secret), STR_ARG(token));
        return buf_err(ret_text);
}

struct err *aws_pack_keys_until(struct str key, struct str secret, struct str token, struct str ends, struct buf *ret_text,
                                int64_t *ret_seconds)
{
        int64_t ends_ns;
        if (!s3_when_iso(ends, &ends_ns))
                return err_new(ERR_MALFORMED, "the response has no valid Expiration");
        *ret_seconds = (ends_ns - date_now_ns()) / NS_PER_SEC;
        return aws_pack_keys(key, secret, token, ret_text);
}

struct err *aws_fetch_send(struct aws_fetch *q, struct http_client *c, struct str url, struct http_client_request *rq, struct buf *ret_text)
{
        AUTO_REPLY struct http_reply *r = NULL;
        if (url.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(http_url_split(&q->arena, url, &rq->endpoint, &rq->target));
        rq->replay_any = true;
        rq->total_timeout_ns = SILENCE_NS;
        struct err *e = http_client_send(c, rq, &r);
        if (e == NULL)
                e = http_reply_read_all(r, ANSWER_MAX, ret_text);
        if (e != NULL)
                return err_recode(e, ERR_UNAVAILABLE, STR_FMT " returned no keys", STR_ARG(url));
        int status = http_reply_status(r);
        if (status == 200)
                return NULL;
        bool transient = status >= 500 || status == 429 || status == 408; /* STS reports these two with status 400: */
        transient |= str_find_str(buf_str(ret_text), STR("<Code>Throttling")) >= 0 ||
                     str_find_str(buf_str(ret_text), STR("<Code>IDPCommunicationError")) >= 0;
        return err_new(transient ? ERR_UNAVAILABLE : ERR_FORBIDDEN, STR_FMT " returned no keys: %d %.*s",
                       STR_ARG(url), status, (int)MIN(ret_text->n, 500u), ret_text->p);
}

/* ---- a container's, and a machine's ---- */

static struct err *read_json_keys(struct str url, struct str text, struct buf *ret_text, int64_t *ret_seconds)
{
        AUTO_JSON json_t *doc = NULL;
        TRY_WRAP(json_parse(text, ANSWER_MAX, &doc), STR_FMT, STR_ARG(url));
        return err_wrap(aws_pack_keys_until(json_str(json_object_get(doc, "AccessKeyId")), json_str(json_object_get(doc, "SecretAccessKey")),
                                  json_str(json_object_get(doc, "Token")), json_str(json_object_get(doc, "Expiration")),
                                  ret_text, ret_seconds), STR_FMT, STR_ARG(url));
}

struct err *aws_container_keys(struct aws_fetch *q, struct buf *ret_text, int64_t *ret_seconds)
{
        const struct backend_options *o = &q->be->o;
        struct str url = q->who->container_url, token = o->container_token;
        AUTO_BUF struct buf file = BUF_INIT, text = BUF_INIT;
        struct http_client_request rq = { .method = "GET" };
        if (o->container_token_file.n > 0) { /* it is replaced now and then */
                TRY(secret_read(o->container_token_file.p, TOKEN_FILE_MAX, &file));
                token = str_trim(buf_str(&file));
        }
        if (token.n > 0)
                rq.head = str_printf(&q->arena, "Authorization: " STR_FMT "\r\n", STR_ARG(token));
        TRY(aws_fetch_send(q, q->be->near, url, &rq, &text));
        return read_json_keys(url, buf_str(&text), ret_text, ret_seconds);
}

/* A session first, so that nobody who can make us ask a URL gets keys by it. */
struct err *aws_machine_keys(struct aws_fetch *q, struct buf *ret_text, int64_t *ret_seconds)
{
        struct str base = q->who->metadata_url, url;
        AUTO_BUF struct buf session = BUF_INIT, role = BUF_INIT, text = BUF_INIT;
        struct http_client_request put = { .method = "PUT", .head = STR("X-aws-ec2-metadata-token-ttl-seconds: 60\r\n") };
        struct http_client_request get = { .method = "GET" };
        while (base.n > 0 && base.p[base.n - 1] == '/')
                base.n--;
        TRY(aws_fetch_send(q, q->be->near, str_printf(&q->arena, STR_FMT "/latest/api/token", STR_ARG(base)), &put, &session));
        get.head = str_printf(&q->arena, "X-aws-ec2-metadata-token: " STR_FMT "\r\n", STR_ARG(buf_str(&session)));
        url = str_printf(&q->arena, STR_FMT "/latest/meta-data/iam/security-credentials/", STR_ARG(base));
        TRY(aws_fetch_send(q, q->be->near, url, &get, &role));
        url = str_printf(&q->arena, STR_FMT STR_FMT, STR_ARG(url), STR_ARG(str_trim(buf_str(&role))));
        TRY(aws_fetch_send(q, q->be->near, url, &get, &text));
        return read_json_keys(url, buf_str(&text), ret_text, ret_seconds);
}

/* ---- a role's ---- */

static void add_field(struct buf *form, const char *name, struct str value)
{
        if (value.n == 0)
                return;
        buf_printf(form, "&%s=", name);
        buf_add_percent(form, value, false);
}

/* Who asks for the role signs; what a file says of us needs no signature. */
static struct err *sign(struct aws_fetch *q, const struct profile *source, struct str region, const struct http_client_request *rq, struct buf *head)
{
        char hex[CKSUM_HEX_MAX];
        struct http_header h[] = { { STR("host"), backend__host(&q->arena, &rq->endpoint) },
                                   { STR("content-type"), STR("application/x-www-form-urlencoded") },
                                   { STR("x-amz-security-token"), source->session_token } };
        struct s3_sig_signer s = { .access_key = source->access_key, .secret = source->secret_key, .region = region,
                                   .service = "sts" };
        struct s3_sig_request signed_is = { .method = STR("POST"), .path = rq->target, .query = STR(""), .headers = h,
                                            .nheaders = source->session_token.n > 0 ? 3 : 2 };
        if (source->session_token.n > 0)
                buf_printf(head, "x-amz-security-token: " STR_FMT "\r\n", STR_ARG(source->session_token));
        cksum_of(CKSUM_SHA256, rq->body.p, rq->body.n, hex);
        return s3_sig_authorize(&s, &signed_is, str_of(hex), date_now_ns() / NS_PER_SEC, &q->arena, head, NULL);
}

static struct err *read_keys(struct aws_fetch *q, struct str text, struct buf *ret_text, int64_t *ret_seconds)
{
        static const struct xml_limits limits = { ANSWER_MAX, 12, 1000 };
        const struct xml_node *root, *keys;
        TRY(xml_parse(&q->arena, text, &limits, &root));
        keys = root->first != NULL ? xml_child(root->first, "Credentials") : NULL; /* …Response, …Result */
        if (keys == NULL)
                return err_new(ERR_MALFORMED, "the response has no keys");
        return aws_pack_keys_until(xml_child_text(keys, "AccessKeyId"), xml_child_text(keys, "SecretAccessKey"),
                         xml_child_text(keys, "SessionToken"), xml_child_text(keys, "Expiration"), ret_text, ret_seconds);
}

/* Credentials for another store must not go to AWS. Empty: the store is AWS, whose S3 endpoints do not serve STS. */
static struct str sts_endpoint(const struct aws_fetch *q)
{
        const struct profile *source = profiles_find(&q->id->files, q->who->source);
        struct str url = backend__first(q->who->sts_endpoint,
                                        source != NULL ? source->sts_endpoint : STR_NONE);
        url = backend__first(url, q->be->o.any_service);
        bool aws_s3 = str_glob(STR("*://s3*.amazonaws.com*"), url) ||
                      str_glob(STR("*.s3*.amazonaws.com*"), url);
        return backend__first(q->be->o.sts, aws_s3 ? STR_NONE : url);
}

struct err *aws_role_keys(struct aws_fetch *q, const struct profile *by, struct buf *ret_text, int64_t *ret_seconds)
{
        const struct profile *p = q->who;
        AUTO_BUF struct buf form = BUF_INIT, head = BUF_INIT, file = BUF_INIT, text = BUF_INIT;
        struct str region =
                backend__first(p->region, backend__first(q->id->own.region, STR("us-east-1")));
        struct str url = sts_endpoint(q);
        struct http_client_request rq = { .method = "POST" };
        if (url.n == 0)
                url = str_printf(&q->arena, "https://sts." STR_FMT ".%s/", STR_ARG(region), aws_domain(region));
        buf_printf(&form, "Version=2011-06-15&Action=AssumeRole%s", p->token_file.n > 0 ? "WithWebIdentity" : "");
        add_field(&form, "RoleArn", p->role);
        add_field(&form, "RoleSessionName", backend__first(p->session_name, STR("orlop")));
        add_field(&form, "ExternalId", p->external_id);
        if (p->token_file.n > 0) {
                TRY_WRAP(secret_read(p->token_file.p, TOKEN_FILE_MAX, &file), "%s", p->token_file.p);
                add_field(&form, "WebIdentityToken", str_trim(buf_str(&file)));
        }
        TRY(buf_err(&form));
        TRY(http_url_split(&q->arena, url, &rq.endpoint, &rq.target));
        rq.body = buf_str(&form);
        buf_adds(&head, STR("Content-Type: application/x-www-form-urlencoded\r\n"));
        if (by != NULL)
                TRY(sign(q, by, region, &rq, &head));
        TRY(buf_err(&head));
        rq.head = buf_str(&head);
        TRY(aws_fetch_send(q, q->be->trusted, url, &rq, &text));
        return err_wrap(read_keys(q, buf_str(&text), ret_text, ret_seconds), STR_FMT, STR_ARG(url));
}
