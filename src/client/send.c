/* client/send.c: one exchange with the server: the request, redirects, waiting when it is busy, and errors out of answers.
 *
 * A body that can be sent once only is announced with "Expect: 100-continue", so that a redirect comes before its first byte; after the
 * first redirected body every later one is announced too, unless it is short. The token goes to the endpoint's host alone.
 * A redirect of an announced body closes the connection, so such a PUT first asks for its redirect without a body.
 *
 * When the endpoint fails, the next one is tried at once; after that the request is repeated as long as the handle's patience lasts. A request
 * that is not idempotent is repeated only after 429, 503 and a target that refuses the connection,
 * which mean that it had no effect. It is sent once an endpoint has shown that it is up.
 *
 * The first attempt of a read may skip the endpoint (shortcuts.c). If it fails, the request begins again as if it had not been sent.
 *
 * A client behind a port-forward or an ingress reaches only its endpoint. So if it cannot connect to the target of a redirect, it asks
 * the endpoint to relay the request. That one redirects again if it cannot reach the target either. A read takes the same
 * way to another holder if its target has stopped responding. */
#include <errno.h>
#include <stdio.h>

#include "client/attempts.h"
#include "client/priv.h"
#include "client/watch.h"
#include "meta/edit.h"
#include "os/clock.h"

#define REDIRECTS_MAX 5
#define BUSY_TRIES 4
#define SPREAD_SILENCE_NS (10 * NS_PER_SEC)
#define FIRST_CONNECT_NS (3 * NS_PER_SEC) /* to another node, while relaying is still to be tried */
#define RELAY_NS (300 * NS_PER_SEC)       /* then redirects are tried again */
#define NO_LOCATING_NS (60 * NS_PER_SEC)
/* A node closes the connection after it has redirected or refused an announced body, but keeps it
 * after a short body that was sent. Sending this much twice costs less than a TLS handshake. */
#define SHORT_BODY_MAX (INT64_C(64) << 10)
#define REPLY_MAX ((size_t)256 << 20)
#define ERROR_MAX ((size_t)64 << 10)

/* The caller's source seen by the HTTP client; remembers whether bytes were taken. */
struct feed {
        const struct orlop_source *source;
        bool started;
        bool is_copied; /* the current attempt has read the whole body before it has connected */
};

static struct err *feed_read(void *arg, void *p, size_t n, size_t *ret_n)
{
        struct feed *f = arg;
        f->started = true;
        return f->source->read(f->source->arg, p, n, ret_n) ? NULL : err_static(ERR_CANCELLED);
}

static struct err *feed_rewind(void *arg)
{
        struct feed *f = arg;
        if (!f->started)
                return NULL;
        if (!f->source->rewind || !f->source->rewind(f->source->arg))
                return err_new(ERR_INVALID, "the body cannot be sent a second time");
        f->started = false;
        return NULL;
}

/* Reads a short body, so that it leaves in one piece with the head. Otherwise a redirect could
 * arrive between the two, and the connection could not be reused. The caller frees *ret. */
static struct err *feed_copy(struct feed *f, char **ret)
{
        size_t length = (size_t)f->source->length, got = 0, n = 1;
        AUTO_FREE char *data = malloc(length + 1); /* one more byte reveals a longer body */
        if (data == NULL)
                return err_static(ERR_NO_MEMORY);
        for (; got < length && n > 0; got += n)
                TRY(feed_read(f, data + got, length + 1 - got, &n));
        if (got != length)
                return err_new(ERR_INVALID, "body is not of the announced length");
        f->is_copied = true;
        *ret = data;
        data = NULL;
        return NULL;
}

/* Where the next attempt goes. Strings borrow the handle's endpoint, the request's target, or `location`. */
struct hop {
        struct http_endpoint at;
        struct str target;
        char *location; /* heap */
        const struct endpoint *endpoint; /* where the first hop went, or would have gone without a known place */
        bool relays; /* always_relays() when the attempt began */
};

/* "http://host:port/path?query" or "/path?query" relative to the current hop. Takes `location` over. */
static struct err *hop_follow(struct hop *hop, char *location)
{
        struct str url = str_of(location);
        if (url.n && url.p[0] == '/' && !str_starts(url, STR("//"))) {
                /* The endpoint's strings may lie in the location that is given up. */
                if (hop->location)
                        return free(location), err_new(ERR_MALFORMED, "a second redirect that names no host");
                hop->target = url;
                hop->location = location;
                return NULL;
        }
        ptrdiff_t scheme = str_find_str(url, STR("://"));
        struct str rest = scheme < 0 ? STR_NONE : str_skip(url, (size_t)scheme + 3);
        ptrdiff_t slash = str_find(rest, '/');
        if (slash < 0) {
                struct err *e = err_new(ERR_MALFORMED, "redirect to \"%s\"", location);
                free(location);
                return e;
        }
        struct str target = str_skip(rest, (size_t)slash);
        struct http_endpoint at;
        struct err *e = http_endpoint_parse((struct str){ url.p, (size_t)(target.p - url.p) }, &at);
        if (e) {
                free(location);
                return err_wrap(e, "redirect");
        }
        free(hop->location);
        *hop = (struct hop){ at, target, location, hop->endpoint, hop->relays };
        return NULL;
}

static bool token_allowed(const struct orlop *h, const struct hop *hop)
{
        const struct http_endpoint *first = &hop->endpoint->at;
        return h->has_token && str_eq(hop->at.host, first->host) && (hop->at.tls || !first->tls);
}

/* Whether a hot object was redirected to a target that need not be its owner. */
static bool is_spread(const struct hop *hop)
{
        return hop->location && str_find_str(hop->target, STR("?orlop-hot=1&")) >= 0;
}

static bool is_read(const struct client_request *rq)
{
        return strcmp(rq->method, "GET") == 0 || strcmp(rq->method, "HEAD") == 0;
}

static bool is_idempotent(const struct client_request *rq)
{
        return rq->idempotent || is_read(rq);
}

static enum watch_kind watch_kind_of(const struct client_request *rq)
{
        if (!is_idempotent(rq) || (rq->source && !rq->source->rewind))
                return WATCH_OTHER;
        return is_read(rq) ? WATCH_READ : WATCH_REPEATABLE;
}

static bool is_refusal(const struct err *e)
{
        while (e && e->sys != ECONNREFUSED)
                e = e->cause;
        return e != NULL;
}

static bool always_relays(const struct orlop *h)
{
        return clock_mono_ns() < h->relay_until_ns;
}

static bool is_elsewhere(const struct hop *hop)
{
        return hop->at.port != hop->endpoint->at.port || !str_eq(hop->at.host, hop->endpoint->at.host);
}

static bool has_short_body(const struct client_request *rq)
{
        return rq->source && rq->source->rewind && rq->source->length > 0 &&
               rq->source->length <= SHORT_BODY_MAX;
}

static struct err *send_once(struct orlop *h, struct client_request *rq, const struct hop *hop, struct feed *feed, struct http_reply **ret)
{
        AUTO_BUF struct buf head = BUF_INIT;
        buf_adds(&head, buf_str(&rq->head));
        if (token_allowed(h, hop)) {
                LOCK_SCOPE(&h->lock);
                buf_printf(&head, "Authorization: Bearer %s\r\n", h->token);
        }
        if (rq->body.p && !str_starts(buf_str(&rq->head), STR("Content-Type:")))
                buf_adds(&head, STR("Content-Type: application/json\r\n"));
        if (!is_elsewhere(hop) && (always_relays(h) || rq->asks_relay))
                buf_printf(&head, "Orlop-Relay: %s\r\n", always_relays(h) ? "always" : "try");
        if (rq->is_shortcut)
                buf_adds(&head, STR("Orlop-Shortcut: 1\r\n"));
        TRY(buf_err(&head));
        struct http_client_request out = {
                .method = rq->method,
                .endpoint = hop->at,
                .target = hop->target,
                .head = buf_str(&head),
                .body = rq->body,
                .idle_timeout_ns = is_spread(hop) ? MIN(h->timeout_ns, SPREAD_SILENCE_NS) : h->timeout_ns + rq->work_ns,
        };
        AUTO_FREE char *copy = NULL;
        bool repeatable = rq->source && rq->source->rewind != NULL;
        bool is_short = has_short_body(rq);
        feed->is_copied = false;
        if (is_short && !is_elsewhere(hop) && atomic_load(&h->redirects)) {
                TRY(feed_copy(feed, &copy));
                out.body = (struct str){ copy, (size_t)rq->source->length };
        } else if (rq->source) {
                out.body_read = feed_read;
                out.body_rewind = repeatable ? feed_rewind : NULL;
                out.body_arg = feed;
                out.body_length = rq->source->length;
                out.expect_continue = rq->source->length != 0 &&
                                      (!repeatable || (!is_short && atomic_load(&h->redirects)));
        }
        if (!is_elsewhere(hop)) {
                int64_t began = clock_mono_ns();
                TRY(http_client_send(h->http, &out, ret));
                if (is_read(rq) && http_is_redirect(http_reply_status(*ret)))
                        h->redirect_ns = clock_mono_ns() - began;
                return NULL;
        }
        struct hedge hedge;
        client__watch(h, watch_kind_of(rq), &out);
        if (is_read(rq) && !rq->source && !rq->asks_relay && !hop->relays)
                client__hedge(&out, &hedge, rq->is_batch, &rq->was_silent);
        if (rq->was_silent)
                return err_new(ERR_TIMEOUT, STR_FMT ":%u does not respond", STR_ARG(hop->at.host), hop->at.port);
        out.ret_unsent = &rq->was_unreached;
        if (!h->has_reached_others && !rq->asks_relay)
                out.connect_timeout_ns = MIN(h->timeout_ns, FIRST_CONNECT_NS);
        struct err *e = http_client_send(h->http, &out, ret);
        if (!e)
                client__heard(&out);
        if (!rq->was_unreached && !h->has_reached_others)
                h->has_reached_others = true;
        return e;
}

static bool should_locate(const struct orlop *h, const struct client_request *rq,
                          const struct hop *hop)
{
        return h->locates && rq->source && rq->source->length > 0 && !has_short_body(rq) &&
               !hop->location && !is_elsewhere(hop) && !always_relays(h) && !rq->asks_relay &&
               strcmp(rq->method, "PUT") == 0 &&
               str_starts(buf_str(&rq->target), STR("/v1/objects/")) &&
               clock_mono_ns() >= h->no_locating_until_ns;
}

/* Gets the endpoint's redirect or refusal of a PUT (docs/format/redirect.md). Leaves *ret null if the
 * PUT itself must go there. No server stores anything for OPTIONS, whatever it knows of the header. */
static struct err *locate(struct orlop *h, const struct client_request *rq, const struct hop *hop,
                          struct feed *feed, struct http_reply **ret)
{
        AUTO_REQUEST struct client_request question = { .method = "OPTIONS" };
        struct http_reply *r = NULL;
        buf_adds(&question.head, buf_str(&rq->head));
        buf_printf(&question.head, "Orlop-Put-Length: %lld\r\n", (long long)rq->source->length);
        TRY(buf_err(&question.head));
        struct err *e = send_once(h, &question, hop, feed, &r);
        if (e && e->code != ERR_CLOSED) /* a reverse proxy may drop an unwanted method */
                return e;
        err_free(e);
        bool is_located = r && http_reply_header(r, STR("Orlop-Located")).n > 0;
        if (!is_located)
                h->no_locating_until_ns = clock_mono_ns() + NO_LOCATING_NS;
        if (is_located && http_reply_status(r) >= 300)
                *ret = r;
        else
                http_reply_close(r);
        return NULL;
}

/* Seconds to wait before another try, 0 not to try: only what the server answered before doing anything. */
static unsigned busy_wait_ms(const struct http_reply *r, unsigned attempt)
{
        int status = http_reply_status(r);
        if ((status != 503 && status != 429) || attempt + 1 >= BUSY_TRIES)
                return 0;
        uint64_t s;
        if (str_u64(http_reply_header(r, STR("Retry-After")), &s))
                return s <= 10 ? (unsigned)MAX(s, 1u) * 1000 : 0;
        return 100u << (2 * attempt);
}

static struct err *rewind_for_retry(const struct client_request *rq, struct feed *feed)
{
        return rq->source ? feed_rewind(feed) : NULL;
}

static struct err *pause_for(struct orlop *h, unsigned ms)
{
        struct backoff pause = { .first_ns = (int64_t)ms * NS_PER_MS, .cancelled = client__wait_is_cancelled, .arg = h };
        return backoff_wait(&pause) ? NULL : err_static(ERR_CANCELLED);
}

static _Atomic uint64_t failed_attempts;

uint64_t client_failed_attempts(void)
{
        return failed_attempts;
}

/* Until an answer that is neither a redirect nor "busy, come again". Each attempt begins at the first address, because the
 * object may have another owner by then. */
static struct err *send_all(struct orlop *h, struct client_request *rq, struct hop *hop, struct feed *feed, struct http_reply **ret)
{
        const struct hop first = *hop;
        unsigned redirects = 0, busy = 0;
        for (;;) {
                struct http_reply *r = NULL;
                struct err *e = should_locate(h, rq, hop) ? locate(h, rq, hop, feed, &r) : NULL;
                if (!e && !r)
                        e = send_once(h, rq, hop, feed, &r);
                int status = e ? 0 : http_reply_status(r);
                if (!client__nested && (e || status == 429 || status >= 500))
                        failed_attempts++;
                if (e)
                        return e;
                bool caller_waits = status == 429 && (rq->no_limit_wait || (h->wait_for_limits && !rq->no_wait));
                if (caller_waits && rq->source) /* further bodies are announced, so that a refusal comes before their bytes */
                        atomic_store(&h->redirects, true);
                unsigned wait_ms = caller_waits || rq->is_shortcut ? 0 : busy_wait_ms(r, busy);
                rq->saw_unavailable |= status == 503;
                if (!http_is_redirect(status) && (!wait_ms || (feed->started && !rq->source->rewind))) {
                        *ret = r;
                        return NULL;
                }
                char *location = http_is_redirect(status) ? str_dup(http_reply_header(r, STR("Location"))) : NULL;
                http_reply_close(r);
                if (http_is_redirect(status)) {
                        if (!location)
                                return err_static(ERR_NO_MEMORY);
                        if (++redirects > REDIRECTS_MAX)
                                return free(location), err_new(ERR_MALFORMED, "more than %d redirects", REDIRECTS_MAX);
                        if (rq->source)
                                atomic_store(&h->redirects, true);
                        TRY(hop_follow(hop, location));
                        if (rq->source && is_elsewhere(hop))
                                h->locates = true;
                } else {
                        busy++;
                        TRY(pause_for(h, wait_ms));
                        free(hop->location);
                        *hop = first;
                        redirects = 0;
                }
                TRY(rewind_for_retry(rq, feed));
        }
}

/* The message of an S3 error document, or nothing. */
static struct str s3_message(struct str xml)
{
        ptrdiff_t at = str_find_str(xml, STR("<Message>"));
        struct str rest = at < 0 ? STR_NONE : str_skip(xml, (size_t)at + strlen("<Message>"));
        return str_cut(&rest, '<');
}

/* The error that an answer of status 400 or above stands for; ends the reply. */
static enum orlop_code fail_reply(struct orlop *h, struct client_request *rq, struct http_reply *r,
                                  struct orlop_error *ret_error)
{
        AUTO_BUF struct buf text = BUF_INIT;
        int status = http_reply_status(r);
        struct str header = http_reply_header(r, STR("Hdr-Error"));
        bool s3 = http_reply_header(r, STR("x-amz-request-id")).n > 0;
        uint64_t after_s;
        client__retry_after_s = str_u64(http_reply_header(r, STR("Retry-After")), &after_s) ? (unsigned)MIN(after_s, UINT32_MAX) : 0;
        if (s3 && !str_starts(buf_str(&rq->target), STR("/s3/"))) {
                http_reply_close(r);
                return client__error_s3(ret_error, orlop_endpoint(h));
        }
        if (header.n)
                buf_adds(&text, header);
        else if (strcmp(rq->method, "HEAD") != 0)
                err_free(http_reply_read_all(r, ERROR_MAX, &text)); /* the status says enough without its text */
        http_reply_close(r);
        return client__error_status(ret_error, status, s3 ? s3_message(buf_str(&text)) : buf_str(&text));
}

/* One attempt at one endpoint, or at the URL `shortcut`, which it takes over. *ret_elsewhere: the result is that of another node. */
static enum orlop_code send_to(struct orlop *h, const struct endpoint *x, char *shortcut, struct client_request *rq, struct feed *feed,
                               bool *ret_elsewhere, struct http_reply **ret, struct orlop_error *error)
{
        AUTO_BUF struct buf target = BUF_INIT;
        struct http_endpoint at = x->at;
        bool relays = always_relays(h) || rq->asks_relay;
        const char *place = rq->place && !h->has_token && !relays ? atomic_load(rq->place) : NULL;

        rq->was_unreached = rq->was_silent = false;
        rq->is_shortcut = shortcut != NULL;
        if (place)
                err_free(http_endpoint_parse(str_of(place), &at)); /* it has led there before */
        buf_adds(&target, at.base);
        buf_adds(&target, buf_str(&rq->target));
        struct err *e = buf_err(&target);
        struct hop hop = { at, buf_str(&target), NULL, x, always_relays(h) };
        struct http_reply *r = NULL;
        if (shortcut)
                e = err_first(e, hop_follow(&hop, shortcut));
        if (!e)
                e = rewind_for_retry(rq, feed);
        if (!e)
                e = send_all(h, rq, &hop, feed, &r);
        bool was_redirected = !e && !place && !rq->is_shortcut && hop.location && hop.location[0] != '/';
        if (was_redirected && rq->place)
                client__place_note(rq->place, hop.location);
        if (was_redirected && !is_spread(&hop) && (http_reply_status(r) < 400 || http_reply_status(r) == 404))
                client__shortcut_learn(h, rq, hop.location);
        *ret_elsewhere = place || hop.location;
        rq->was_spread = is_spread(&hop);
        rq->was_refused = *ret_elsewhere && is_refusal(e);
        rq->lost_target = *ret_elsewhere && (err_code(e) == ERR_IO || err_code(e) == ERR_CLOSED ||
                                             (err_code(e) == ERR_TIMEOUT && !rq->was_silent && client__is_dead(h, &hop.at)));
        if (rq->lost_target)
                h->target_lost_ns = clock_mono_ns();
        free(hop.location);
        if (e) {
                /* Headers were checked before, and bodies count as started: what is invalid now is the address. */
                bool address = err_code(e) == ERR_INVALID && (!feed->started || feed->is_copied);
                client__error_of(error, e);
                if (address)
                        error->code = ORLOP_CONNECTION;
                return error->code;
        }
        if (http_reply_status(r) >= 400)
                return fail_reply(h, rq, r, error);
        if (http_reply_status(r) >= 300) {
                int status = http_reply_status(r);
                http_reply_close(r);
                return client__error(error, ORLOP_FAILED, "unexpected response: HTTP status %d", status);
        }
        *ret = r;
        return ORLOP_OK;
}

enum orlop_code client__send_at(struct orlop *h, struct str node, struct client_request *rq,
                                struct http_reply **ret, struct orlop_error *error)
{
        const struct endpoint *x = client__endpoint(h->endpoints);
        AUTO_BUF struct buf target = BUF_INIT;
        struct hop hop = { .at = x->at, .endpoint = x };
        struct http_reply *r = NULL;
        struct err *e = node.n > 0 ? http_endpoint_parse(node, &hop.at) : NULL;
        buf_adds(&target, hop.at.base);
        buf_adds(&target, buf_str(&rq->target));
        hop.target = buf_str(&target);
        e = err_first(e, buf_err(&target));
        if (!e)
                e = send_once(h, rq, &hop, &(struct feed){ .source = rq->source }, &r);
        if (e)
                return client__error_of(error, e);
        if (http_reply_status(r) >= 300)
                return fail_reply(h, rq, r, error);
        *ret = r;
        return ORLOP_OK;
}

/* Notes a response from an endpoint, and reads the cluster map when that is due. OK or CANCELLED. */
static enum orlop_code discover(struct orlop *h, const struct endpoint *x)
{
        if (!client__endpoint_answered(h))
                return ORLOP_OK;
        AUTO_REQUEST struct client_request rq;
        AUTO_BUF struct buf body = BUF_INIT;
        client__request_init(&rq, "GET", "/v1/daemon");
        client__query_add(&rq, "what", "smap");
        rq.no_wait = true;
        enum orlop_code code = client__do(h, &rq, &body, NULL, NULL);
        if (!code)
                client__endpoints_learn(h->endpoints, buf_str(&body), x->at.tls);
        return code == ORLOP_CANCELLED ? code : ORLOP_OK; /* the token may lack the right to read the map */
}

/* After an attempt. True: the next one is the first that asks the endpoint to relay. */
static bool begins_relay(struct orlop *h, struct client_request *rq, bool was_served_by_endpoint)
{
        if (rq->asks_relay && was_served_by_endpoint && !h->has_reached_others)
                h->relay_until_ns = clock_mono_ns() + RELAY_NS;
        bool begins = (rq->was_unreached || rq->was_silent) && !rq->asks_relay;
        rq->asks_relay = rq->asks_relay || begins;
        return begins;
}

/* False: the read must go to the endpoint. A missing object and a range beyond its end are results, and no failures. */
static bool send_shortcut(struct orlop *h, struct client_request *rq, struct http_reply **ret, struct orlop_error *error)
{
        bool elsewhere;
        char *url = rq->object && !always_relays(h) ? client__shortcut(h, rq) : NULL;
        if (!url)
                return false;
        client__renew(h);
        enum orlop_code code = send_to(h, client__endpoint(h->endpoints), url, rq, &(struct feed){ .source = NULL }, &elsewhere, ret, error);
        if (!code || code == ORLOP_CANCELLED || code == ORLOP_RANGE || (code == ORLOP_NOT_FOUND && !strstr(error->tcode, "Bck")))
                return true;
        client__shortcut_failed(h);
        *error = (struct orlop_error){ .status = 0 };
        return false;
}

/* *ret stays null when a repeated delete finds nothing. */
static enum orlop_code send_with_retries(struct orlop *h, struct client_request *rq, struct http_reply **ret, struct orlop_error *error)
{
        struct feed feed = { .source = rq->source };
        struct client_retry retry = { .refusals = 0 };
        bool reloaded = false, unknown = false, at_owner = false, awaited = false;
        for (unsigned failovers = 0;;) {
                client__renew(h);
                const struct endpoint *x = client__endpoint(h->endpoints);
                /* Another thread can turn relaying on during this attempt, which must then be repeated too. */
                bool elsewhere, relays = always_relays(h);
                enum orlop_code code = send_to(h, x, NULL, rq, &feed, &elsewhere, ret, error);
                bool lost = code == ORLOP_CONNECTION || code == ORLOP_TIMEOUT;
                bool can_resend = !feed.started || rq->source->rewind;

                if (can_resend && code != ORLOP_CANCELLED && !relays && begins_relay(h, rq, !elsewhere && !lost && error->status != 503))
                        continue;
                if ((!code || error->status != 0 || elsewhere) && code != ORLOP_CANCELLED && discover(h, x)) {
                        http_reply_close(code ? NULL : *ret);
                        return client__error(error, ORLOP_CANCELLED, "cancelled");
                }
                if (!code && awaited)
                        client__failover_done(h);
                if (!code || (code == ORLOP_NOT_FOUND && rq->deletes && unknown))
                        return ORLOP_OK;
                if (error->status == 401 && can_resend && !reloaded && client__token_reload(h)) {
                        reloaded = true;
                        continue;
                }
                if ((lost || error->status == 503) && rq->was_spread && !at_owner) {
                        at_owner = true;
                        client__query_add(rq, "orlop-hot", "0");
                        continue;
                }
                bool moved = (lost || error->status == 503) && !elsewhere && client__endpoint_failed(h, x);
                if (!can_resend || (lost && !is_idempotent(rq) && !rq->was_refused))
                        return code;
                unknown = unknown || lost;
                if (lost && moved && ++failovers < client__endpoints_count(h->endpoints))
                        continue;
                awaited = rq->lost_target && !rq->no_wait && client__await_failover(h);
                if (awaited)
                        continue;
                if (rq->no_wait || !client__retry(h, &retry, &code, error))
                        return code;
        }
}

/* Fails over and waits, as a read would, until an endpoint answers. */
static enum orlop_code find_endpoint(struct orlop *h, struct orlop_error *error)
{
        AUTO_REQUEST struct client_request rq;
        AUTO_REPLY struct http_reply *r = NULL;
        client__request_init(&rq, "GET", "/v1/health");
        enum orlop_code code = send_with_retries(h, &rq, &r, error);
        return error->status != 0 && code != ORLOP_BUSY ? ORLOP_OK : code;
}

enum orlop_code client__send(struct orlop *h, struct client_request *rq, struct http_reply **ret, struct orlop_error *ret_error)
{
        struct err *bad = err_first(buf_err(&rq->target), buf_err(&rq->head));
        if (bad) {
                err_free(bad);
                return client__error(ret_error, ORLOP_INVALID, "a request header has control characters, or memory is exhausted");
        }
        struct orlop_error error = { .status = 0 };
        struct http_reply *r = NULL;
        enum orlop_code code = ORLOP_OK;
        client__endpoint_fail_back(h);
        if ((!is_idempotent(rq) || rq->has_key) &&
            (h->patience_ms > 0 || client__endpoints_count(h->endpoints) > 1))
                code = find_endpoint(h, &error);
        if (!code)
                code = send_shortcut(h, rq, &r, &error) ? error.code : send_with_retries(h, rq, &r, &error);
        if (!code)
                *ret = r;
        else if (ret_error)
                *ret_error = error;
        return code;
}

enum orlop_code client__do(struct orlop *h, struct client_request *rq, struct buf *b, struct http_reply **ret_reply,
                           struct orlop_error *ret_error)
{
        AUTO_BUF struct buf drop = BUF_INIT;
        struct buf *to = b ? b : &drop;
        const size_t before = to->n;
        struct client_retry retry = { .refusals = 0 };
        enum orlop_code code;
        do {
                struct http_reply *r = NULL;
                code = client__send(h, rq, &r, ret_error);
                if (code || !r)
                        return code;
                to->n = before;
                struct err *e = http_reply_read_all(r, REPLY_MAX, to);
                if (e || !ret_reply)
                        http_reply_close(r);
                else
                        *ret_reply = r;
                code = e ? client__error_of(ret_error, e) : ORLOP_OK;
        } while (is_idempotent(rq) && !rq->source && !rq->no_wait && client__retry(h, &retry, &code, ret_error));
        return code;
}

void client__copy_header(const struct http_reply *r, const char *name, char *dst, size_t size)
{
        str_copy(dst, size, http_reply_header(r, str_of(name)));
}

/* Whether the mount needs this "key=value" to know a file's time, type, content or appends. */
static bool is_file_attribute(struct str pair)
{
        return str_starts(pair, STR(FILE_MTIME "=")) || str_starts(pair, STR("ETag=")) ||
               str_starts(pair, STR("orlop-")) || str_starts(pair, STR("x-amz-meta-orlop-"));
}

/* All "key=value" headers of custom metadata, as far as there is room. File attributes get room first. */
static void copy_custom(const struct http_reply *r, struct orlop_info *ret)
{
        struct str name, value;
        size_t used = 0, reserved = 0;
        for (unsigned i = 0; http_reply_header_at(r, i, &name, &value); i++)
                if (str_eq_nocase(name, STR("Ais-Custom-Md")) && is_file_attribute(value))
                        reserved += value.n + 1;
        for (unsigned i = 0; http_reply_header_at(r, i, &name, &value); i++) {
                if (!str_eq_nocase(name, STR("Ais-Custom-Md")))
                        continue;
                bool first = is_file_attribute(value);
                if (first)
                        reserved -= value.n + 1;
                if (used + value.n + 1 + (first ? 0 : reserved) > sizeof(ret->custom))
                        continue;
                str_copy(ret->custom + used, sizeof(ret->custom) - used, value);
                used += value.n + 1;
                ret->ncustom++;
        }
}

void client__info(const struct http_reply *r, struct orlop_info *ret)
{
        *ret = (struct orlop_info){ .present = true };
        int64_t length = http_reply_length(r);
        ret->size = length > 0 ? (uint64_t)length : 0;
        client__copy_header(r, "Ais-Checksum-Type", ret->cksum_type, sizeof(ret->cksum_type));
        client__copy_header(r, "Ais-Checksum-Value", ret->cksum_value, sizeof(ret->cksum_value));
        client__copy_header(r, "Ais-Version", ret->version, sizeof(ret->version));
        client__copy_header(r, "Etag", ret->etag, sizeof(ret->etag));
        client__copy_header(r, "Last-Modified", ret->last_modified, sizeof(ret->last_modified));
        client__copy_header(r, "Ais-Location", ret->location, sizeof(ret->location));
        uint64_t copies = 1;
        (void)str_i64(http_reply_header(r, STR("Ais-Atime")), &ret->atime_ns);
        (void)str_u64(http_reply_header(r, STR("Ais-Mirror-Copies")), &copies);
        ret->copies = (unsigned)MIN(copies, 1000u);
        struct str present = http_reply_header(r, STR("Ais-Present"));
        if (present.n)
                (void)str_bool(present, &ret->present);
        copy_custom(r, ret);
}
