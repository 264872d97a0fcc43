/* cli/device.c: log-in of a person at an issuer of OpenID Connect, by the device flow (RFC 8628): the issuer says where to
 * go and which code to enter there, in any browser; meanwhile this asks for the token, as often as the issuer allows. */
#include <stdlib.h>

#include "backend/proxy.h"
#include "base/digest.h"
#include "cli/priv.h"
#include "cli/profile.h"
#include "os/clock.h"
#include "os/random.h"
#include "os/tls.h"

#define ANSWER_MAX ((size_t)256 * 1024)
#define CALL_NS (30 * NS_PER_SEC)
#define STEP_NS (200 * NS_PER_MS)
#define INTERVAL_S 5 /* RFC 8628 §3.2, and by how much "slow_down" prolongs it */
#define LONGEST_S 3600
#define FAILURES_MAX 5 /* polls in a row without a usable response */
#define LOGIN "/v1/authn/login"
#define GRANT "urn:ietf:params:oauth:grant-type:device_code"

struct device {
        struct http_client *http;
        struct http_proxies proxies; /* of `http` */
        bool proxy_works;
        char verifier[65]; /* for PKCE (RFC 7636); empty if the issuer lacks that */
        struct arena arena;
        struct str issuer, client, secret, scope;
        const char *begin_url, *token_url; /* of about */
        struct str by_head;                /* header line that proves who asks; none: the form does, if there is a secret */
        bool header_only;                  /* the issuer refuses a client_id in the form beside that header */
        json_t *about;                     /* the issuer's description */
        json_t *asked;                     /* what it said to the first request */
};

/* ---- calls ---- */

/* A proxy that was set up for other programs may not reach an internal issuer, which is then contacted directly. */
static struct err *send_request(struct device *d, const struct http_client_request *rq, struct http_reply **ret)
{
        char text[256];
        bool proxied = http_proxy_of(&d->proxies, &rq->endpoint) != NULL;
        struct err *e = http_client_send(d->http, rq, ret);
        d->proxy_works = d->proxy_works || (proxied && e == NULL);
        if (!proxied || d->proxy_works)
                return e;
        cli__error("warning: connecting directly, because HTTPS_PROXY does not reach the issuer: %s", err_text(e, text, sizeof(text)));
        err_free(e);
        d->proxies = (struct http_proxies){ .none = STR("") };
        return http_client_send(d->http, rq, ret);
}

/* body p null: GET. Any status with a JSON object is an answer. */
static struct err *call(struct device *d, struct str url, struct str body, int *ret_status, json_t **ret)
{
        AUTO_BUF struct buf text = BUF_INIT;
        AUTO_REPLY struct http_reply *reply = NULL;
        struct http_client_request rq = { .method = body.p != NULL ? "POST" : "GET", .body = body };
        rq.head = body.p == NULL ? STR("Accept: application/json\r\n") :
                                   str_printf(&d->arena, "Accept: application/json\r\nContent-Type: application/x-www-form-urlencoded\r\n" STR_FMT,
                                              STR_ARG(d->by_head));
        TRY(http_url_split(&d->arena, url, &rq.endpoint, &rq.target));
        if (!rq.endpoint.tls)
                return err_new(ERR_INVALID, "expecting an address that begins with https:");
        TRY(send_request(d, &rq, &reply));
        *ret_status = http_reply_status(reply);
        TRY(http_reply_read_all(reply, ANSWER_MAX, &text));
        struct err *e = json_parse(buf_str(&text), ANSWER_MAX, ret);
        if (e != NULL)
                return err_wrap(e, "status %d", *ret_status);
        return json_is_object(*ret) ? NULL : err_new(ERR_MALFORMED, "status %d, and the response is not a JSON object", *ret_status);
}

static void add_field(struct device *d, struct buf *b, const char *name, struct str value)
{
        if (value.n == 0)
                return;
        struct str coded = str_percent_encode(&d->arena, value, false);
        buf_printf(b, "%s%s=" STR_FMT, b->n ? "&" : "", name, STR_ARG(coded));
}

/* Sends a form with the client's credentials. Some issuers require client_id beside a Basic header, and Okta refuses it. */
static struct err *post(struct device *d, const char *url, struct str fields, int *ret_status, json_t **ret)
{
        for (;;) {
                AUTO_BUF struct buf body = BUF_INIT;
                buf_adds(&body, fields);
                add_field(d, &body, "client_id", d->header_only ? STR_NONE : d->client);
                add_field(d, &body, "client_secret", d->secret);
                TRY(buf_err(&body));
                TRY(call(d, str_of(url), buf_str(&body), ret_status, ret));
                if (d->by_head.n == 0 || d->header_only || strcmp(cli__field(*ret, "error"), "invalid_request") != 0)
                        return NULL;
                d->header_only = true;
                json_decref(*ret);
                *ret = NULL;
        }
}

static struct err *describe(struct device *d)
{
        int status;
        struct str base = d->issuer;
        if (str_ends(base, STR("/")))
                base.n--;
        struct str url = str_printf(&d->arena, STR_FMT "/.well-known/openid-configuration", STR_ARG(base));
        if (url.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(call(d, url, STR_NONE, &status, &d->about));
        if (status != 200)
                return err_new(ERR_UNAVAILABLE, "its discovery document returned status %d", status);
        d->begin_url = json_string_value(json_object_get(d->about, "device_authorization_endpoint"));
        d->token_url = json_string_value(json_object_get(d->about, "token_endpoint"));
        return d->begin_url != NULL && d->token_url != NULL ? NULL : err_new(ERR_UNSUPPORTED, "it does not offer the device flow");
}

/* An error as RFC 6749 §5.2 has it. */
static struct err *refusal(const json_t *answer, int status)
{
        const char *code = cli__field(answer, "error"), *text = cli__field(answer, "error_description");
        return err_new(ERR_UNAUTHORIZED, "it returned status %d: %s%s%s", status, code, text[0] ? ": " : "", text);
}

/* A list of the issuer's description. */
static bool supports(const struct device *d, const char *list, const char *what)
{
        const json_t *one;
        size_t i;
        json_array_foreach(json_object_get(d->about, list), i, one)
                if (str_eq(json_str(one), str_of(what)))
                        return true;
        return false;
}

/* RFC 6749 §2.3.1: a secret goes into the head; into the form only where the issuer takes no other way. */
static void prove(struct device *d)
{
        static const char list[] = "token_endpoint_auth_methods_supported";
        if (d->secret.n == 0 || (supports(d, list, "client_secret_post") && !supports(d, list, "client_secret_basic")))
                return;
        struct str id = str_percent_encode(&d->arena, d->client, false), secret = str_percent_encode(&d->arena, d->secret, false);
        struct str both = str_printf(&d->arena, STR_FMT ":" STR_FMT, STR_ARG(id), STR_ARG(secret));
        struct str coded = str_base64(&d->arena, both.p, both.n);
        d->by_head = str_printf(&d->arena, "Authorization: Basic " STR_FMT "\r\n", STR_ARG(coded));
        d->secret = STR_NONE;
}

/* Issuers refuse scopes that they do not know, and "groups" is none of the standard's. */
static struct str usual_scope(const struct device *d)
{
        return supports(d, "scopes_supported", "groups") ? STR("openid profile email groups") : STR("openid profile email");
}

static struct err *begin(struct device *d)
{
        AUTO_BUF struct buf body = BUF_INIT;
        int status;
        add_field(d, &body, "scope", d->scope.n > 0 ? d->scope : usual_scope(d));
        if (supports(d, "code_challenge_methods_supported", "S256")) {
                unsigned char sum[DIGEST_MAX];
                random_id(d->verifier, sizeof(d->verifier) - 1);
                digest_of(DIGEST_SHA256, d->verifier, strlen(d->verifier), sum);
                add_field(d, &body, "code_challenge",
                          str_base64url(&d->arena, sum, digest_size(DIGEST_SHA256)));
                add_field(d, &body, "code_challenge_method", STR("S256"));
        }
        TRY(buf_err(&body));
        TRY(post(d, d->begin_url, buf_str(&body), &status, &d->asked));
        if (status != 200)
                return refusal(d->asked, status);
        return cli__field(d->asked, "device_code")[0] && cli__field(d->asked, "user_code")[0] ?
                       NULL : err_new(ERR_MALFORMED, "it returned no device code");
}

/* What the issuer sends goes to a terminal. */
static bool is_plain(const char *text)
{
        for (; *text != '\0'; text++)
                if ((unsigned char)*text < 0x20 || (unsigned char)*text > 0x7e)
                        return false;
        return true;
}

static struct err *tell(const struct device *d)
{
        const char *code = cli__field(d->asked, "user_code"), *url = cli__field(d->asked, "verification_uri"),
                   *whole = cli__field(d->asked, "verification_uri_complete");
        if (!url[0]) /* as some had it before the RFC */
                url = cli__field(d->asked, "verification_url");
        if (!is_plain(code) || !is_plain(url) || !is_plain(whole))
                return err_new(ERR_MALFORMED, "its code or address is not plain text");
        fprintf(stderr, "Log in at %s with the code %s\n", url, code);
        if (whole[0])
                fprintf(stderr, "or at     %s\n", whole);
        fflush(stderr);
        return NULL;
}

static bool sleep_s(int64_t s)
{
        int64_t until = clock_mono_ns() + s * NS_PER_SEC;
        while (!cli__interrupted() && clock_mono_ns() < until)
                clock_sleep_ns(STEP_NS);
        return !cli__interrupted();
}

/* Asks until the person has logged in, or said no, or is too late. */
static struct err *wait_for(struct device *d, json_t **ret)
{
        AUTO_BUF struct buf body = BUF_INIT;
        int64_t interval = (int64_t)cli__number(d->asked, "interval"), life = (int64_t)cli__number(d->asked, "expires_in");
        int64_t until = clock_mono_ns() + MIN(life > 0 ? life : LONGEST_S, LONGEST_S) * NS_PER_SEC;
        add_field(d, &body, "grant_type", STR(GRANT));
        add_field(d, &body, "code_verifier", str_of(d->verifier));
        add_field(d, &body, "device_code", str_of(cli__field(d->asked, "device_code")));
        TRY(buf_err(&body));
        if (json_object_get(d->asked, "interval") == NULL)
                interval = INTERVAL_S;
        unsigned failures = 0;
        while (sleep_s(MIN(MAX(interval, 1), LONGEST_S))) {
                AUTO_JSON json_t *answer = NULL;
                int status = 0;
                struct err *e = post(d, d->token_url, buf_str(&body), &status, &answer);
                if ((e != NULL || status >= 500) && ++failures < FAILURES_MAX) {
                        err_free(e);
                        interval = MIN(interval, LONGEST_S) + failures;
                        continue;
                }
                TRY(e);
                failures = 0;
                struct str error = str_of(cli__field(answer, "error"));
                if (status == 200) {
                        *ret = json_incref(answer);
                        return NULL;
                }
                if (str_eq(error, STR("slow_down")))
                        interval += INTERVAL_S;
                else if (!str_eq(error, STR("authorization_pending")))
                        return refusal(answer, status);
                if (clock_mono_ns() > until)
                        return err_new(ERR_TIMEOUT, "the code expired before it was entered");
        }
        return err_new(ERR_CANCELLED, "interrupted");
}

static struct err *run(struct device *d, json_t **ret)
{
        TRY(describe(d));
        prove(d);
        TRY(begin(d));
        TRY(tell(d));
        return wait_for(d, ret);
}

/* ---- the command ---- */

static struct str environment(const char *name)
{
        const char *v = getenv(name);
        return v != NULL ? str_of(v) : STR_NONE;
}

/* Asks the cluster for the issuer that the options name, or for its only one. */
static int find_issuer(struct cli *c, const struct cli_args *a, json_t **ret)
{
        AUTO_JSON json_t *all = NULL;
        AUTO_BUF struct buf names = BUF_INIT;
        const char *wanted = cli_opt(a, "issuer");
        int code = cli__find_json(c, LOGIN, NULL, NULL, NULL, &all);
        if (code && code != CLI_NOT_FOUND && wanted == NULL)
                return code;
        for (size_t i = 0; i < json_array_size(all); i++) {
                json_t *one = json_array_get(all, i);
                const char *name = cli__field(one, "name"), *url = cli__field(one, "url");
                if (wanted != NULL ? strcmp(wanted, name) == 0 || strcmp(wanted, url) == 0
                                   : json_array_size(all) == 1) {
                        *ret = json_incref(one);
                        return CLI_OK;
                }
                buf_printf(&names, " %s", name[0] ? name : url);
        }
        return cli__usage(
                a, names.n > 0
                           ? err_new(ERR_INVALID, "--issuer must name one of:%s", buf_cstr(&names))
                           : err_new(ERR_INVALID, "the cluster names no issuer: name a user, or "
                                                  "give --issuer URL and --client"));
}

/* An issuer without a CA of its own may have a public certificate, or one from the cluster's CA. */
static struct err *trust(const struct cli_args *a, const json_t *issuer, struct tls_ctx **ret)
{
        struct str file = cli_has(a, "ca-file") ? str_of(cli_opt(a, "ca-file"))
                                                : environment("ORLOP_CA_FILE");
        TRY(tls_client_new(NULL, cli_has(a, "insecure"), ret));
        if (cli__field(issuer, "ca")[0])
                return tls_client_trust_only(*ret, cli__field(issuer, "ca"));
        return file.n > 0 ? tls_client_trust(*ret, file.p) : NULL;
}

/* Exchanges the issuer's token for one of the cluster, if the cluster offers that. */
static int exchange(struct cli *c, const struct cli_args *a, const char *token,
                    const json_t *response, int64_t life_ns)
{
        AUTO_JSON json_t *login = NULL,
                         *request = json_pack("{s:s, s:o*}", "token", token, "expires_in",
                                              life_ns > 0 ? json_integer(life_ns) : NULL);
        AUTO_FREE char *body = json_dumps(request, JSON_COMPACT);
        const struct orlop_call rq = { .method = "POST", .path = LOGIN, .json = body };
        struct orlop_reply *reply;
        struct orlop_error error;
        if (orlop_call(c->h, &rq, &reply, &error)) {
                if (error.status != 404 && error.status != 409 && !cli_has(a, "client")) {
                        cli__error("the issuer has signed you in, but the cluster has not: %s",
                                   error.message);
                        return CLI_FAILED;
                }
                cli__error("warning: this login ends with the issuer's token: %s", error.message);
                return cli_login_finish(c, a, token, response);
        }
        struct err *e = json_parse(str_of(orlop_reply_body(reply, NULL)), SIZE_MAX, &login);
        orlop_reply_free(reply);
        return e != NULL ? cli__fail_err(e)
                         : cli_login_finish(c, a, cli__field(login, "token"), login);
}

static struct str setting(const struct cli_args *a, const json_t *issuer, const char *name)
{
        return str_of(cli_has(a, name) ? cli_opt(a, name) : cli__field(issuer, name));
}

int cli__login_device(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *issuer = NULL, *answer = NULL;
        struct tls_ctx *tls = NULL;
        bool direct = cli_has(a, "client") && str_find(str_of(cli_opt(a, "issuer")), ':') >= 0;
        int64_t life_ns;
        struct err *e = cli_opt_duration(a, "expires", 0, &life_ns);
        int code = e != NULL ? cli__usage(a, e) : direct ? CLI_OK : find_issuer(c, a, &issuer);
        if (code)
                return code;
        struct device d = { .issuer = str_of(direct ? cli_opt(a, "issuer")
                                                    : cli__field(issuer, "url")),
                            .client = setting(a, issuer, "client"),
                            .secret = environment("ORLOP_CLIENT_SECRET"),
                            .scope = setting(a, issuer, "scope") };
        if (d.secret.n == 0 && !cli_has(a, "client"))
                d.secret = str_of(cli__field(issuer, "client_secret"));
        arena_init(&d.arena, 0, 0);
        char text[256];
        AUTO_ERR struct err *unusable = backend_environment_https_proxy(&d.arena, &d.proxies);
        if (unusable != NULL)
                cli__error("warning: connecting directly: %s", err_text(unusable, text, sizeof(text)));
        e = trust(a, issuer, &tls);
        const struct http_client_options o = { .total_timeout_ns = CALL_NS, .max_idle = 2, .tls = tls, .proxies = &d.proxies };
        if (e == NULL)
                e = http_client_new(&o, &d.http);
        if (e == NULL)
                e = run(&d, &answer);
        bool stopped = err_code(e) == ERR_CANCELLED;
        code = stopped     ? CLI_INTERRUPTED
               : e != NULL ? cli__fail_err(err_wrap(e, "issuer %s", d.issuer.p))
                           : CLI_OK;
        if (stopped)
                err_free(e);
        const char *token = cli__field(answer, "id_token");
        if (!code && !token[0])
                token = cli__field(answer, "access_token");
        bool for_script =
                direct && !cli_has(a, "save") && !c->tty_out; /* it expects the ID token */
        if (!code)
                code = for_script ? cli_login_finish(c, a, token, answer)
                                  : exchange(c, a, token, answer, life_ns);
        json_decref(d.about);
        json_decref(d.asked);
        http_client_free(d.http);
        tls_ctx_free(tls);
        arena_fini(&d.arena);
        return code;
}
