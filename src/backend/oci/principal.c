/* backend/oci/principal.c: keys for a while, for those who are no user at OCI: a machine there, by certificates that its
 * metadata address gives; a pod, by what Kubernetes says of it; a resource, which is told its keys.
 *
 * Sources: "Calling Services from an Instance" and "Granting Workloads Access to OCI Resources" of Oracle's guides, and how
 * its official clients do it. */
#include "backend/oci/oci.h"

#include "os/clock.h"
#include "os/date.h"
#include "os/file.h"
#include "os/pki.h"
#include "os/signing_key.h"
#include "os/tls.h"

#define TEXT_MAX ((size_t)64 * 1024)
#define SILENCE_NS (10 * NS_PER_SEC)
#define POD_PORT 12250
#define POD_FILES "/var/run/secrets/kubernetes.io/serviceaccount/"

/* Realms are clouds apart, which a tenancy's id names: "ocid1.tenancy.oc4.…". */
struct str oci_domain(struct str tenancy, struct arena *a)
{
        static const char *const odd[][2] = { { "oc1", "oraclecloud.com" },    { "oc2", "oraclegovcloud.com" }, { "oc3", "oraclegovcloud.com" },
                                              { "oc4", "oraclegovcloud.uk" }, { "oc19", "oraclecloud.eu" } };
        str_cut(&tenancy, '.');
        str_cut(&tenancy, '.');
        struct str realm = str_cut(&tenancy, '.');
        uint64_t number;
        for (size_t i = 0; i < ARRAY_LEN(odd); i++)
                if (str_eq(realm, str_of(odd[i][0])))
                        return str_of(odd[i][1]);
        bool known = str_starts(realm, STR("oc")) && str_u64(str_skip(realm, 2), &number);
        return known ? str_printf(a, "oraclecloud%llu.com", (unsigned long long)number) : str_of(odd[0][1]);
}

static struct err *ask(struct http_client *c, struct str url, struct http_client_request *rq, struct arena *a, struct buf *ret)
{
        AUTO_REPLY struct http_reply *r = NULL;
        if (url.p == NULL)
                return err_static(ERR_NO_MEMORY);
        rq->replay_any = true;
        rq->total_timeout_ns = SILENCE_NS;
        TRY(http_url_split(a, url, &rq->endpoint, &rq->target));
        struct err *e = http_client_send(c, rq, &r);
        if (e == NULL)
                e = http_reply_read_all(r, TEXT_MAX, ret);
        if (e != NULL)
                return err_recode(e, ERR_UNAVAILABLE, STR_FMT " did not return this node's identity", STR_ARG(url));
        int status = http_reply_status(r);
        if (status == 200)
                return NULL;
        return err_new(status >= 500 || status == 429 ? ERR_UNAVAILABLE : ERR_FORBIDDEN, STR_FMT " did not return this node's identity: %d %.*s",
                       STR_ARG(url), status, (int)MIN(ret->n, 500u), ret->p);
}

/* Has the token, whose claims say whose it is and how long, and its key kept. */
static struct err *keep(struct str token, struct str region, struct str pem, struct arena *a, struct buf *ret_text, int64_t *ret_seconds)
{
        AUTO_JSON json_t *claims = NULL;
        struct str rest, text;
        if (str_starts(token, STR("ST$")))
                token = str_skip(token, 3);
        rest = token;
        str_cut(&rest, '.');
        TRY_WRAP(str_base64_decode(a, str_cut(&rest, '.'), &text), "the token of a principal");
        TRY_WRAP(json_parse(text, TEXT_MAX, &claims), "the token of a principal");
        struct str tenancy = json_str(json_object_get(claims, "res_tenant"));
        if (tenancy.p == NULL)
                tenancy = json_str(json_object_get(claims, "tenant"));
        *ret_seconds = json_integer_value(json_object_get(claims, "exp")) - date_now_ns() / NS_PER_SEC;
        buf_printf(ret_text, "ST$" STR_FMT "\n" STR_FMT "\n" STR_FMT "\n" STR_FMT, STR_ARG(token), STR_ARG(tenancy), STR_ARG(region), STR_ARG(pem));
        return buf_err(ret_text);
}

/* ---- a machine ---- */

/* Base64 of a certificate, as it stands between the first and the last line of its PEM. */
static struct str bare(struct str pem, struct arena *a)
{
        AUTO_BUF struct buf b = BUF_INIT;
        while (pem.n > 0) {
                struct str line = str_trim(str_cut(&pem, '\n'));
                if (!str_starts(line, STR("-----")))
                        buf_adds(&b, line);
        }
        return b.bad ? STR_NONE : str_arena(a, buf_str(&b));
}

struct machine {
        struct str region, tenancy, cert, key, intermediate;
};

static struct err *read_machine(struct backends *be, struct arena *a, struct machine *ret)
{
        const struct {
                const char *path;
                struct str *text;
        } all[] = { { "instance/regionInfo/regionIdentifier", &ret->region }, { "identity/cert.pem", &ret->cert },
                    { "identity/key.pem", &ret->key }, { "identity/intermediate.pem", &ret->intermediate } };
        AUTO_BUF struct buf text = BUF_INIT, tenancy = BUF_INIT;
        for (size_t i = 0; i < ARRAY_LEN(all); i++) {
                struct http_client_request rq = { .method = "GET", .head = STR("Authorization: Bearer Oracle\r\n") };
                buf_clear(&text);
                TRY(ask(be->near, str_printf(a, STR_FMT "/%s", STR_ARG(be->oci->o.metadata), all[i].path), &rq, a, &text));
                *all[i].text = str_arena(a, str_trim(buf_str(&text)));
                if (all[i].text->p == NULL)
                        return err_static(ERR_NO_MEMORY);
        }
        struct err *e = pki_subject_unit(ret->cert.p, STR("opc-tenant:"), &tenancy);
        if (err_code(e) == ERR_NOT_FOUND) {
                err_free(e);
                e = pki_subject_unit(ret->cert.p, STR("opc-identity:"), &tenancy);
        }
        ret->tenancy = str_arena(a, buf_str(&tenancy));
        return e;
}

/* "TENANCY/fed-x509-sha256/AB:CD:…" */
static struct err *key_id_of(const struct machine *m, struct arena *a, struct str *ret)
{
        AUTO_BUF struct buf b = BUF_INIT;
        char hex[65];
        TRY(pki_fingerprint(m->cert.p, hex));
        buf_printf(&b, STR_FMT "/fed-x509-sha256/", STR_ARG(m->tenancy));
        for (size_t i = 0; hex[i] != '\0'; i++) {
                if (i > 0 && i % 2 == 0)
                        buf_addc(&b, ':');
                buf_addc(&b, hex[i] >= 'a' ? (char)(hex[i] - 'a' + 'A') : hex[i]);
        }
        TRY(buf_err(&b));
        *ret = str_arena(a, buf_str(&b));
        return ret->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

/* Signs a question for a token with the machine's own key. */
static struct err *sign(const struct machine *m, struct http_client_request *rq, struct arena *a)
{
        AUTO_SIGNING_KEY struct signing_key *key = NULL;
        AUTO_BUF struct buf head = BUF_INIT;
        unsigned char sum[32];
        char hex[CKSUM_HEX_MAX], date[32];
        struct str key_id;
        struct oci_request what = { .method = STR("POST"), .target = rq->target, .type = STR("application/json"),
                                    .date = str_of(clock_http_date(date_now_ns(), date)) };
        cksum_of(CKSUM_SHA256, rq->body.p, rq->body.n, hex);
        ASSERT(str_from_hex(str_of(hex), sum, sizeof(sum)));
        what.sha256 = str_base64(a, sum, sizeof(sum));
        what.length = str_printf(a, "%zu", rq->body.n);
        TRY(key_id_of(m, a, &key_id));
        TRY(signing_key_new(m->key, STR("RS256"), &key));
        buf_printf(&head, "Date: " STR_FMT "\r\nContent-Type: application/json\r\nx-content-sha256: " STR_FMT "\r\n", STR_ARG(what.date), STR_ARG(what.sha256));
        TRY(oci_sign(key, key_id, &what, a, &head));
        rq->head = str_arena(a, buf_str(&head));
        return rq->head.p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *oci_machine(void *arg, struct buf *ret_text, int64_t *ret_seconds)
{
        struct backends *be = arg;
        AUTO_BUF struct buf pem = BUF_INIT, public = BUF_INIT, text = BUF_INIT;
        AUTO_JSON json_t *doc = NULL;
        AUTO_ARENA struct arena a;
        struct http_client_request rq = { .method = "POST" };
        struct machine m;
        struct str url = be->oci->o.federation;
        arena_init(&a, 16384, 0);
        TRY(read_machine(be, &a, &m));
        TRY(signing_key_make(&pem, &public));
        if (url.n == 0)
                url = str_printf(&a, "https://auth." STR_FMT "." STR_FMT, STR_ARG(m.region), STR_ARG(oci_domain(m.tenancy, &a)));
        url = str_printf(&a, STR_FMT "/v1/x509", STR_ARG(url));
        rq.body = str_printf(&a, "{\"certificate\":\"" STR_FMT "\",\"publicKey\":\"" STR_FMT "\",\"intermediateCertificates\":[\"" STR_FMT
                             "\"],\"fingerprintAlgorithm\":\"SHA256\"}", STR_ARG(bare(m.cert, &a)), STR_ARG(buf_str(&public)), STR_ARG(bare(m.intermediate, &a)));
        if (url.p == NULL || rq.body.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(http_url_split(&a, url, &rq.endpoint, &rq.target));
        TRY(sign(&m, &rq, &a));
        TRY(ask(be->trusted, url, &rq, &a, &text));
        TRY_WRAP(json_parse(buf_str(&text), TEXT_MAX, &doc), STR_FMT, STR_ARG(url));
        return keep(json_str(json_object_get(doc, "token")), backend__first(be->oci->o.region, m.region), buf_str(&pem), &a, ret_text, ret_seconds);
}

/* ---- a pod ---- */

/* The cluster has an authority of its own. */
static struct err *ask_cluster(const struct oci *oci, struct http_client_request *rq, struct arena *a, struct buf *ret)
{
        struct str ca = backend__first(oci->o.pod_ca, STR(POD_FILES "ca.crt")), host = oci->o.pod_host;
        struct http_client_options o = { .max_idle = 1 };
        struct http_client *c = NULL;
        bool v6 = str_find(host, ':') >= 0;
        TRY(tls_client_new(ca.p, false, &o.tls));
        struct err *e = http_client_new(&o, &c);
        if (e == NULL)
                e = ask(c, str_printf(a, "https://%s" STR_FMT "%s:%d/resourcePrincipalSessionTokens", v6 ? "[" : "", STR_ARG(host), v6 ? "]" : "", POD_PORT), rq, a, ret);
        http_client_free(c);
        tls_ctx_free(o.tls);
        return e;
}

struct err *oci_pod(void *arg, struct buf *ret_text, int64_t *ret_seconds)
{
        const struct oci *oci = ((struct backends *)arg)->oci;
        AUTO_BUF struct buf pem = BUF_INIT, public = BUF_INIT, text = BUF_INIT, file = BUF_INIT;
        AUTO_JSON json_t *doc = NULL;
        AUTO_ARENA struct arena a;
        struct http_client_request rq = { .method = "POST" };
        struct str said;
        arena_init(&a, 16384, 0);
        struct str path = backend__first(oci->o.pod_token, STR(POD_FILES "token")); /* it is replaced every hour or so */
        TRY_WRAP(file_read_all(AT_FDCWD, path.p, TEXT_MAX, &file), "%s", path.p);
        TRY(signing_key_make(&pem, &public));
        rq.head = str_printf(&a, "Content-Type: application/json\r\nAuthorization: Bearer " STR_FMT "\r\n", STR_ARG(str_trim(buf_str(&file))));
        rq.body = str_printf(&a, "{\"podKey\":\"" STR_FMT "\"}", STR_ARG(buf_str(&public)));
        if (rq.head.p == NULL || rq.body.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(ask_cluster(oci, &rq, &a, &text));
        TRY_WRAP(str_base64_decode(&a, backend__unquote(buf_str(&text)), &said), "the Kubernetes cluster's response about this pod");
        TRY_WRAP(json_parse(said, TEXT_MAX, &doc), "the Kubernetes cluster's response about this pod");
        return keep(json_str(json_object_get(doc, "token")), oci->o.region, buf_str(&pem), &a, ret_text, ret_seconds);
}

/* ---- a resource ---- */

/* A text, or the file where it stands. */
static struct err *read_text(struct str said, struct buf *ret)
{
        if (said.p[0] == '/')
                return err_wrap(file_read_all(AT_FDCWD, said.p, TEXT_MAX, ret), "%s", said.p);
        buf_adds(ret, said);
        return buf_err(ret);
}

struct err *oci_resource(void *arg, struct buf *ret_text, int64_t *ret_seconds)
{
        const struct oci *oci = ((struct backends *)arg)->oci;
        AUTO_BUF struct buf token = BUF_INIT, pem = BUF_INIT;
        AUTO_ARENA struct arena a;
        arena_init(&a, 16384, 0);
        TRY(read_text(oci->o.session, &token));
        TRY(read_text(oci->o.session_key, &pem));
        return keep(str_trim(buf_str(&token)), oci->o.region, buf_str(&pem), &a, ret_text, ret_seconds);
}
