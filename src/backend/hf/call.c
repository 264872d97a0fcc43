/* backend/hf/call.c: one request to the hub, with its redirects.
 *
 * The hub redirects to itself for renamed repositories and small files, and to a CDN for large files. Whether to send the
 * token is decided again for each redirect. */
#include "backend/hf/hf.h"

#include "base/err_wait.h"
#include "net/http_url.h"
#include "os/clock.h"

#define PUBLIC_HUB "https://huggingface.co"
#define HOPS_MAX 8u
#define QUIET_NS (5 * NS_PER_SEC)
#define SHORT_PAUSE_NS (2 * NS_PER_SEC) /* clients wait 10 s for metadata */
#define PAUSE_MAX_S 30u
#define WARN_EVERY_NS (300 * NS_PER_SEC)
#define TOKEN_REJECTED "the hub rejects the nodes' HF_TOKEN, which may have expired; replace it and restart the nodes"

struct err *hf_new(struct str endpoint, struct str token, struct hf **ret)
{
        struct hf *h = calloc(1, sizeof(*h));
        if (h == NULL)
                return err_static(ERR_NO_MEMORY);
        arena_init(&h->arena, 256, 0);
        mutex_init(&h->lock, "hub sources", RANK_LEAF);
        h->url = backend__first(str_trim(endpoint), STR(PUBLIC_HUB));
        h->token = str_trim(token);
        while (str_ends(h->url, STR("/")))
                h->url.n--;
        struct str *const texts[] = { &h->url, &h->token };
        struct err *e = backend__keep(&h->arena, texts, ARRAY_LEN(texts));
        if (e == NULL)
                e = err_wrap(http_endpoint_parse(h->url, &h->at), "HF_ENDPOINT");
        if (e == NULL && h->token.n > 0 && !backend__fits(STR("authorization"), h->token))
                e = err_new(ERR_INVALID, "HF_TOKEN has characters that a header cannot carry");
        if (e == NULL)
                *ret = h;
        else
                hf_free(h);
        return e;
}

void hf_free(struct hf *h)
{
        if (h == NULL)
                return;
        for (struct hf_source *s = h->sources; s < h->sources + HF_SOURCES; s++) {
                free(s->name);
                free(s->at);
                free(s->token);
                free(s->direct);
        }
        mutex_fini(&h->lock);
        arena_fini(&h->arena);
        free(h);
}

struct str backend_hub_token(struct backends *be)
{
        return be != NULL && be->hf != NULL ? be->hf->token : STR("");
}

static bool is_hub(const struct hf *h, const struct http_endpoint *at)
{
        return at->tls == h->at.tls && at->port == h->at.port && str_eq_nocase(at->host, h->at.host);
}

bool backend_hub_link(struct backends *be, struct str url, struct arena *a, struct str *ret_path)
{
        struct http_endpoint at;
        struct str target;
        if (be == NULL || be->hf == NULL)
                return false;
        AUTO_ERR struct err *e = http_url_split(a, url, &at, &target);
        if (e != NULL)
                return false;
        struct str path = str_cut(&target, '?');
        bool own = is_hub(be->hf, &at) && str_starts(path, be->hf->at.base);
        *ret_path = own ? str_skip(path, be->hf->at.base.n) : path;
        return own || str_starts(url, STR(PUBLIC_HUB "/"));
}

struct str hf_file_url(const struct hf *h, const struct bucket *b, struct str repo, struct str at, struct arena *a)
{
        struct str coded = str_percent_encode(a, at, true);
        if (coded.p == NULL)
                return coded;
        return str_printf(a, STR_FMT "/%s" STR_FMT "/resolve/" STR_FMT, STR_ARG(h->url), hub_file_prefix(str_of(b->bck.name)),
                          STR_ARG(repo), STR_ARG(coded));
}

/* ---- responses ---- */

static struct err *follow(const struct http_reply *r, const struct cloud_try *from, struct arena *a, struct str *ret_url)
{
        struct str to = http_reply_header(r, STR("Location"));
        if (to.n == 0)
                return err_new(ERR_UNAVAILABLE, "the hub sent a redirect without a Location");
        struct err *e = http_url_resolve(a, &from->at, from->path, to, ret_url);
        return err_code(e) == ERR_INVALID ? err_recode(e, ERR_UNAVAILABLE, "the hub sent an invalid URL") : e;
}

/* The seconds until the rate limit ends, or 0 if the response does not say. */
static uint64_t wait_of(const struct http_reply *r)
{
        uint64_t seconds = hf_reset_seconds(http_reply_header(r, STR("RateLimit")));
        if (seconds == 0 && !str_u64(http_reply_header(r, STR("Retry-After")), &seconds))
                return 0;
        return seconds;
}

static enum err_code code_of(int status, struct str code)
{
        if (str_eq(code, STR("GatedRepo")))
                return ERR_FORBIDDEN;
        if (str_eq(code, STR("RepoNotFound")) || status == 401)
                return ERR_UNAUTHORIZED;
        if (status == 429)
                return ERR_RATE_LIMIT;
        enum err_code usual = cloud_code(status);
        return usual == ERR_INVALID && status != 400 ? ERR_UNAVAILABLE : usual;
}

static struct err *refusal(struct hf_call *c, const struct http_reply *r, bool by_hub, struct cloud_again *ret_again)
{
        struct str code = http_reply_header(r, STR("X-Error-Code")), message = http_reply_header(r, STR("X-Error-Message"));
        int status = http_reply_status(r);
        *ret_again = cloud_patience(r);
        uint64_t wait_s = status == 429 ? wait_of(r) : 0;
        if (wait_s > 0)
                ret_again->after_ns = (int64_t)MIN(wait_s, (uint64_t)PAUSE_MAX_S) * NS_PER_SEC;
        if (wait_s > PAUSE_MAX_S || (!c->patient && ret_again->after_ns > SHORT_PAUSE_NS)) /* the caller waits */
                ret_again->again = false;
        c->coded = code.n > 0;
        c->foreign = !c->coded && message.n == 0 && str_starts(http_reply_header(r, STR("Content-Type")), STR("text/"));
        if (!by_hub) { /* it says nothing about the repository; a signed URL may have expired */
                ret_again->again |= status == 403;
                return err_with_wait(err_new(status == 429 ? ERR_RATE_LIMIT : ERR_UNAVAILABLE, "the hub's file server responded with %d", status), wait_s);
        }
        c->no_entry = str_eq(code, STR("EntryNotFound"));
        c->bad_token |= status == 401 && c->token.n > 0 && !c->coded && !c->foreign && !c->tests_token;
        if (c->token.n > 0 && str_find_str(message, c->token) >= 0)
                message = STR("");
        return err_with_wait(err_new(code_of(status, code), "the hub responded with %d%s" STR_FMT "%s" STR_FMT, status, code.n > 0 ? " " : "",
                                     STR_ARG(code), message.n > 0 ? ": " : "", STR_ARG(message)), wait_s);
}

struct err *hf_explain(const struct hf_call *c, struct err *e)
{
        enum err_code code = err_code(e);
        /* Without a token, the hub masks the hashes of a gated repository. */
        if (c->bad_token && str_eq(c->token, c->be->hf->token) && (code == ERR_UNAUTHORIZED || code == ERR_FORBIDDEN || code == ERR_MALFORMED))
                return err_recode(e, ERR_ACCESS, TOKEN_REJECTED);
        if (code == ERR_MALFORMED)
                return err_recode(e, ERR_UNAVAILABLE, "the response is not valid for the hub's API");
        if (!c->foreign || (code != ERR_UNAUTHORIZED && code != ERR_FORBIDDEN && code != ERR_NOT_FOUND))
                return e;
        return err_recode(e, ERR_UNAVAILABLE, "the response does not come from the hub's API; check firewalls and proxies");
}

/* ---- requests ---- */

static struct err *exchange(const struct cloud_call *call, struct hf_call *c, struct arena *a, struct cloud_again *ret_again, struct http_reply **ret)
{
        struct str url = c->url;
        for (unsigned hop = 0; hop < HOPS_MAX; hop++) {
                struct cloud_try t = { .client = c->brief ? c->be->brief : c->be->trusted };
                struct http_reply *r;
                AUTO_ERR struct err *invalid = http_url_split(a, url, &t.at, &t.path); /* its text would show a signed URL */
                if (invalid != NULL)
                        return err_new(ERR_UNAVAILABLE, "the hub sent an invalid URL");
                bool by_hub = is_hub(c->be->hf, &t.at);
                bool with_token = by_hub && c->token.n > 0 && !c->bad_token;
                t.head = with_token ? str_printf(a, "Authorization: Bearer " STR_FMT "\r\n" STR_FMT, STR_ARG(c->token), STR_ARG(c->head))
                                    : backend__first(c->head, STR(""));
                if (t.head.p == NULL)
                        return err_static(ERR_NO_MEMORY);
                TRY(cloud_exchange(call, &t, a, ret_again, &r));
                int status = http_reply_status(r);
                bool redirect = http_is_redirect(status) || status == 303;
                bool linked = redirect && strcmp(c->method, "HEAD") == 0 && http_reply_header(r, STR("X-Linked-Etag")).n > 0 &&
                              (!c->needs_size || http_reply_header(r, STR("X-Linked-Size")).n > 0);
                if (status / 100 == 2 || linked) {
                        c->final = by_hub ? STR_NONE : url;
                        *ret = r;
                        return NULL;
                }
                struct err *e = redirect ? follow(r, &t, a, &url) : refusal(c, r, by_hub, ret_again);
                http_reply_close(r);
                TRY(e);
        }
        return err_new(ERR_UNAVAILABLE, "the hub redirected more than %u times", HOPS_MAX);
}

/* The hub refuses an invalid token even for a public repository, which needs none. */
static struct err *try_once(const struct cloud_call *call, void *arg, struct arena *a, struct cloud_again *ret_again, struct http_reply **ret)
{
        struct hf_call *c = arg;
        struct hf *h = c->be->hf;
        bool known = c->bad_token;
        struct err *e = exchange(call, c, a, ret_again, ret);
        if (known || !c->bad_token)
                return e;
        err_free(e);
        if (str_eq(c->token, h->token) && clock_mono_ns() >= atomic_load(&h->warn_ns)) {
                atomic_store(&h->warn_ns, clock_mono_ns() + WARN_EVERY_NS);
                log_warn(TOKEN_REJECTED ". Public repositories are read without it");
        }
        return exchange(call, c, a, ret_again, ret);
}

static struct err *send_briefly(const struct cloud_call *call, struct hf_call *c, struct arena *a, struct http_reply **ret)
{
        struct cloud_again again = { .again = false };
        struct hf *h = c->be->hf;
        if (clock_mono_ns() < atomic_load(&h->quiet_ns))
                return err_new(ERR_UNAVAILABLE, "the hub has failed a moment ago");
        if (c->token.n == 0 && clock_mono_ns() < atomic_load(&h->anonymous_quiet_ns))
                return err_new(ERR_RATE_LIMIT, "the hub has throttled requests without a token a moment ago");
        struct err *e = try_once(call, c, a, &again, ret);
        /* A caller whose own token is throttled must not keep all others from being checked. */
        bool personal = err_code(e) == ERR_RATE_LIMIT && c->token.n > 0 && !str_eq(c->token, h->token);
        _Atomic int64_t *quiet = err_code(e) == ERR_RATE_LIMIT && c->token.n == 0 ? &h->anonymous_quiet_ns : &h->quiet_ns;
        if (!personal && (err_code(e) == ERR_UNAVAILABLE || err_code(e) == ERR_RATE_LIMIT))
                atomic_store(quiet, clock_mono_ns() + MAX(QUIET_NS, again.after_ns));
        return e;
}

struct err *hf_send(struct hf_call *c, struct arena *a, struct http_reply **ret)
{
        struct cloud_call call = { .be = c->be, .bucket = c->bucket, .method = c->method };
        if (c->url.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(cloud_check_enabled(c->be, c->bucket));
        c->foreign = false;
        if (c->once)
                return try_once(&call, c, a, &(struct cloud_again){ .again = false }, ret);
        return c->brief ? send_briefly(&call, c, a, ret) : cloud_send(&call, try_once, c, a, ret);
}
