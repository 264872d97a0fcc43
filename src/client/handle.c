/* client/handle.c: the handle, and calls of the interface that have no function of their own. */
#include <stdio.h>

#include "base/fork_guard.h"
#include "client/priv.h"
#include "client/profiles.h"
#include "client/ranges.h"
#include "client/watch.h"
#include "os/clock.h"
#include "os/tls_reload.h"
#include "orlop_version.h"

#define PIECE ((size_t)256 << 10) /* of an answer that is handed on */

/* The option, else the first environment variable that is set and not empty, else the default. */
static const char *pick(const char *option, const char *env1, const char *env2, const char *otherwise)
{
        if (option && option[0])
                return option;
        const char *v = getenv(env1);
        if (v && v[0])
                return v;
        v = env2 ? getenv(env2) : NULL;
        return v && v[0] ? v : otherwise;
}

static const char *text_of(const json_t *saved, const char *member)
{
        return json_string_value(json_object_get(saved, member));
}

static struct err *find_token(struct orlop *h, const struct orlop_options *o)
{
        bool by_file = o->token_file && o->token_file[0] && !(o->token && o->token[0]);
        const char *token = by_file ? NULL : pick(o->token, "ORLOP_TOKEN", NULL, profiles_ais_token()), *path = pick(o->token_file, "AIS_AUTHN_TOKEN_FILE", NULL, NULL);
        h->has_token = token || path;
        if (!token && path) {
                TRY(client__path_keep(path, &h->token_file));
                h->token_state = client__file_state(h->token_file);
                return client__token_read(path, &h->token);
        }
        h->token = token ? str_dup(str_of(token)) : NULL;
        return token && !h->token ? err_static(ERR_NO_MEMORY) : NULL;
}

static struct err *use_login(struct orlop *h, const char *login, const json_t *saved)
{
        TRY(client__path_keep(text_of(saved, "token_file"), &h->token_file));
        h->token_state = client__file_state(h->token_file);
        return client__login_use(h, login, saved);
}

/* The key with which a node is closed comes after all other credentials. */
static struct err *use_key(struct orlop *h, const struct orlop_options *o, const char *endpoint)
{
        const char *access = profiles_variable("ORLOP_ACCESS_KEY"), *secret = profiles_variable("ORLOP_SECRET_KEY");
        AUTO_BUF struct buf pair = BUF_INIT;
        if (h->has_token || h->cert_file || o->token || o->token_file || !access || !secret || !profiles_key_applies(endpoint))
                return NULL;
        buf_printf(&pair, "%s:%s", access, secret);
        TRY(buf_err(&pair));
        h->token = str_dup(buf_str(&pair));
        h->has_token = true;
        return h->token ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *retry_from_environment(struct orlop *h)
{
        const char *text = pick(NULL, "ORLOP_RETRY", NULL, NULL);
        int64_t ns;
        if (!text)
                return NULL;
        if (!str_duration(str_of(text), &ns) || ns < 0)
                return err_new(ERR_INVALID, "ORLOP_RETRY: expected a duration like 30s or 5m, not \"%s\"", text);
        orlop_set_retry(h, (unsigned)MIN(ns / NS_PER_MS, (int64_t)INT32_MAX), ORLOP_RETRY_DISCOVER | ORLOP_RETRY_FIRST);
        return NULL;
}

static struct err *streams_from_environment(struct orlop *h)
{
        const char *text = pick(NULL, "ORLOP_STREAMS", NULL, "4");
        uint64_t n;
        if (!str_u64(str_of(text), &n) || n < 1 || n > RANGES_STREAMS_MAX)
                return err_new(ERR_INVALID, "ORLOP_STREAMS: expected a number from 1 to %u, not \"%s\"", RANGES_STREAMS_MAX, text);
        h->streams = (unsigned)n;
        return NULL;
}

static struct err *relay_from_environment(struct orlop *h)
{
        const char *text = pick(NULL, "ORLOP_RELAY", NULL, "0");
        bool always;

        if (!str_bool(str_of(text), &always))
                return err_new(ERR_INVALID, "ORLOP_RELAY: expected 1 or 0, not \"%s\"", text);
        h->relay_until_ns = always ? INT64_MAX : 0;
        return NULL;
}

static struct err *open_tls(struct orlop *h, const char *ca, bool insecure, const json_t *saved)
{
        const char *cert = pick(text_of(saved, "cert_file"), "ORLOP_CERT", "AIS_CRT", NULL),
                   *key = pick(text_of(saved, "key_file"), "ORLOP_CERT_KEY", "AIS_CRT_KEY", NULL);
        TRY(client__path_keep(ca, &h->ca_file));
        TRY(client__path_keep(tls_system_ca_file(), &h->system_ca_file));
        TRY(client__path_keep(cert, &h->cert_file));
        TRY(client__path_keep(key, &h->key_file));
        h->tls_state = client__tls_state(h);
        TRY(tls_client_new(ca, insecure, &h->tls));
        if (cert == NULL && key == NULL)
                return NULL;
        return cert != NULL && key != NULL ? tls_client_show(h->tls, cert, key) :
                                             err_new(ERR_INVALID, "ORLOP_CERT and ORLOP_CERT_KEY must be set together");
}

static struct err *open_http(struct orlop *h, const struct orlop_options *o, const json_t *saved)
{
        const char *ca = pick(o->ca_file, "ORLOP_CA_FILE", NULL, text_of(saved, "ca_file"));
        const char *endpoints = pick(o->endpoint, "ORLOP_ENDPOINT", "AIS_ENDPOINT", DEFAULT_ENDPOINT);
        TRY(client__endpoints_open(endpoints, o->insecure ? "(insecure)" : ca ? ca : "", &h->endpoints));
        if (client__endpoints_tls(h->endpoints) || ca || o->insecure)
                TRY(open_tls(h, ca, o->insecure, saved));
        int64_t timeout = (int64_t)(o->timeout_ms ? o->timeout_ms : 60000) * NS_PER_MS;
        h->timeout_ns = timeout;
        h->has_connection_limit = o->connections > 0;
        const struct http_client_options ho = {
                .connect_timeout_ns = MIN(timeout, 10 * NS_PER_SEC),
                .idle_timeout_ns = timeout,
                .max_idle = o->connections ? o->connections : CLIENT_CONNECTIONS,
                .user_agent = h->user_agent,
                .interrupted = client__interrupted,
                .interrupted_arg = h,
                .tls = h->tls,
        };
        return http_client_new(&ho, &h->http);
}

/* login: the endpoint whose saved login is used, or null. saved: its entry in profiles.json, or null. */
static enum orlop_code open_handle(const struct orlop_options *o, const char *login,
                                   const json_t *saved, struct orlop **ret,
                                   struct orlop_error *ret_error)
{
        struct orlop *h = calloc(1, sizeof(*h));
        if (!h)
                return client__error(ret_error, ORLOP_NO_MEMORY, "out of memory");
        mutex_init(&h->lock, "handle", RANK_LEAF);
        h->wait_for_failover = true;
        h->interrupted = o->interrupted;
        h->interrupted_arg = o->interrupted_arg;
        h->user_agent = str_dup(str_of(o->user_agent ? o->user_agent : "orlop/" ORLOP_VERSION));
        struct err *e = h->user_agent ? open_http(h, o, saved) : err_static(ERR_NO_MEMORY);
        if (!e)
                e = login ? use_login(h, login, saved) : find_token(h, o);
        if (!e)
                e = use_key(h, o, login ? login : o->endpoint);
        if (!e)
                e = retry_from_environment(h);
        if (!e)
                e = streams_from_environment(h);
        if (!e)
                e = relay_from_environment(h);
        if (e) {
                orlop_close(h);
                enum orlop_code code = client__error_of(ret_error, e);
                return code;
        }
        client__handle_add(h);
        *ret = h;
        return ORLOP_OK;
}

static const struct orlop_options no_options;

/* jansson draws its seed at its first use, and other threads spin until that is done. */
static void seed_json(void)
{
        NO_FORK_SCOPE();
        json_object_seed(0);
}

enum orlop_code orlop_open(const struct orlop_options *o, struct orlop **ret,
                           struct orlop_error *ret_error)
{
        seed_json();
        return open_handle(o ? o : &no_options, NULL, NULL, ret, ret_error);
}

static bool environment_has_credentials(void)
{
        return profiles_token_variable() || pick(NULL, "ORLOP_CERT", "AIS_CRT", NULL) ||
               pick(NULL, "ORLOP_CERT_KEY", "AIS_CRT_KEY", NULL);
}

enum orlop_code orlop_open_saved(const struct orlop_options *o, const char *login,
                                 struct orlop **ret, struct orlop_error *ret_error)
{
        seed_json();
        AUTO_JSON json_t *doc = NULL;
        struct orlop_options own = o ? *o : no_options;
        own.endpoint = pick(own.endpoint, "ORLOP_ENDPOINT", "AIS_ENDPOINT", NULL);
        const char *profile = profiles_variable("ORLOP_PROFILE"),
                   *name = own.endpoint ? NULL : profile;
        /* An empty token counts too: a program's unset variable must not select the saved login.
         * With a profile, a token in the environment may be another cluster's. */
        bool has_credentials = own.token || own.token_file ||
                               (!name && !(profile && login) && environment_has_credentials());
        if (has_credentials && !profile)
                return orlop_open(&own, ret, ret_error);
        json_t *named = NULL;
        struct err *e = profiles_load(&doc);
        if (name && !e)
                e = profiles_named(doc, name, &named);
        if (name && e)
                return client__error_of(ret_error, e);
        err_free(e); /* the cluster may need no login */
        if (!own.endpoint)
                own.endpoint = name ? text_of(named, "endpoint") : DEFAULT_ENDPOINT;
        if (!login)
                login = own.endpoint;
        const json_t *saved = profiles_for_endpoint(doc, login);
        if (!has_credentials)
                return open_handle(&own, login, saved, ret, ret_error);
        own.ca_file = pick(own.ca_file, "ORLOP_CA_FILE", NULL, text_of(saved, "ca_file"));
        bool is_empty = !(own.token && own.token[0]) && !(own.token_file && own.token_file[0]);
        if (name && is_empty && profiles_token_variable())
                return client__error(ret_error, ORLOP_INVALID,
                                     "the token is empty, and the environment's may not belong to ORLOP_PROFILE's cluster: "
                                     "pass a token, or none");
        return orlop_open(&own, ret, ret_error);
}

const char *orlop_login(const struct orlop *h)
{
        return h->login;
}

void orlop_close(struct orlop *h)
{
        if (!h)
                return;
        if (h->link.next)
                client__handle_remove(h);
        http_client_free(h->http);
        client__watches_free(h);
        tls_ctx_free(h->tls);
        client__endpoints_close(h->endpoints);
        free(h->token_file);
        free(h->ca_file);
        free(h->system_ca_file);
        free(h->cert_file);
        free(h->key_file);
        free(h->login);
        free(h->token);
        free(h->user_agent);
        client__owners_unref(h->owners);
        client__shortcuts_free(h);
        mutex_fini(&h->lock);
        free(h);
}

const char *orlop_version(void)
{
        return ORLOP_VERSION;
}

/* ---- any call ---- */

struct orlop_reply {
        struct http_reply *http;
        struct buf body;
        struct buf header; /* the last value asked for */
};

/* `message` holds the envelope, if there is one, as long as the request. */
static void call_request(const struct orlop_call *c, struct client_request *rq, struct buf *message)
{
        client__request_init(rq, c->method, c->path);
        if (c->action)
                client__envelope(message, c->action, c->name ? c->name : "", c->value);
        if (c->query && c->query[0])
                buf_printf(&rq->target, "?%s", c->query);
        if (c->node_id)
                client__header_add(rq, "Ais-Node-Id", c->node_id);
        for (size_t i = 0; i < ARRAY_LEN(c->header) && c->header[i]; i++)
                buf_printf(&rq->head, "%s\r\n", c->header[i]);
        rq->body = c->action ? buf_str(message) : str_of(c->json);
}

#define RESTORE_BYTES_PER_MS 100 /* on a very busy node */

static enum orlop_code call_send(struct orlop *h, const struct orlop_call *c, struct orlop_reply *reply, struct orlop_error *ret_error)
{
        AUTO_REQUEST struct client_request rq;
        AUTO_BUF struct buf message = BUF_INIT;
        call_request(c, &rq, &message);
        /* The primary responds when it has stored all accounts. */
        if (c->action && strcmp(c->action, "restore-state") == 0)
                rq.work_ns = (int64_t)(rq.body.n / RESTORE_BYTES_PER_MS) * NS_PER_MS;
        return client__do(h, &rq, &reply->body, &reply->http, ret_error);
}

enum orlop_code orlop_call_stream(struct orlop *h, const struct orlop_call *c, const struct orlop_source *body,
                                  bool (*write)(void *arg, const void *p, size_t n), void *arg,
                                  struct orlop_error *ret_error)
{
        AUTO_REQUEST struct client_request rq = { .target = BUF_INIT, .head = BUF_INIT };
        AUTO_BUF struct buf message = BUF_INIT;
        AUTO_FREE char *piece = malloc(PIECE);
        struct http_reply *r;
        size_t n = 1;
        if (!piece)
                return client__error(ret_error, ORLOP_NO_MEMORY, "out of memory");
        call_request(c, &rq, &message);
        rq.source = body;
        enum orlop_code code = client__send(h, &rq, &r, ret_error);
        if (code)
                return code;
        while (!code && n > 0) {
                struct err *e = http_reply_read(r, piece, PIECE, &n);
                if (e)
                        code = client__error_of(ret_error, e);
                else if (n > 0 && write && !write(arg, piece, n))
                        code = client__error(ret_error, ORLOP_CANCELLED, "cancelled");
        }
        http_reply_close(r);
        return code;
}

enum orlop_code orlop_call(struct orlop *h, const struct orlop_call *c, struct orlop_reply **ret, struct orlop_error *ret_error)
{
        struct orlop_reply *reply = calloc(1, sizeof(*reply));
        if (!reply)
                return client__error(ret_error, ORLOP_NO_MEMORY, "out of memory");
        enum orlop_code code = call_send(h, c, reply, ret_error);
        if (!code && !buf_cstr(&reply->body))
                code = client__error(ret_error, ORLOP_NO_MEMORY, "out of memory");
        if (code) {
                orlop_reply_free(reply);
                return code;
        }
        *ret = reply;
        return ORLOP_OK;
}

int orlop_reply_status(const struct orlop_reply *r)
{
        return http_reply_status(r->http);
}

const char *orlop_reply_body(const struct orlop_reply *r, size_t *ret_n)
{
        if (ret_n)
                *ret_n = r->body.n;
        return r->body.p ? r->body.p : "";
}

const char *orlop_reply_header(const struct orlop_reply *r, const char *name)
{
        struct str v = http_reply_header(r->http, str_of(name));
        if (!v.p)
                return NULL;
        struct buf *b = &((struct orlop_reply *)(uintptr_t)r)->header;
        buf_clear(b);
        buf_adds(b, v);
        return buf_cstr(b);
}

void orlop_reply_free(struct orlop_reply *r)
{
        if (!r)
                return;
        http_reply_close(r->http);
        buf_fini(&r->body);
        buf_fini(&r->header);
        free(r);
}

void orlop_set_latest(struct orlop *h, bool latest)
{
        h->latest = latest;
}
