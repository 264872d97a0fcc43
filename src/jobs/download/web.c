/* jobs/download/web.c: see web.h.
 *
 * Every request starts at the link itself, because the URL of a redirect may have expired. A broken
 * transfer continues with Range and If-Range. Some servers ignore If-Range, so the response must also
 * describe the same version. Otherwise the file starts over.
 *
 * A download ends after TRIES failures in a row without a new byte, after TRIES requests that have
 * exceeded try_ns, after TRIES starts, or after stall_ns without a new byte. Only the last applies to
 * status 429. */
#include "jobs/download/web.h"

#include "base/hash.h"
#include "jobs/core/job.h"
#include "net/http_url.h"
#include "os/clock.h"
#include "os/date.h"
#include "s3/when.h"

#define HOPS_MAX 10
#define TRIES 10u
#define PAUSE_NS (100 * NS_PER_MS) /* before the second try; each further pause is half longer */
#define PAUSE_MAX_NS (60 * NS_PER_SEC)
#define SILENCE_NS (15 * NS_PER_SEC) /* a fifth longer after each failure */
#define RETRY_AFTER_MAX_S INT64_C(1000000)

/* The consequences of a failed try. */
struct setback {
        bool is_final, is_throttled;
        int64_t after_ns; /* from Retry-After */
};

/* ---- headers ---- */

bool web_content_range(struct str value, int64_t *ret_first, int64_t *ret_total)
{
        uint64_t first, last, total;
        if (!str_eq_nocase(str_cut(&value, ' '), STR("bytes")) ||
            !str_u64(str_cut(&value, '-'), &first) || !str_u64(str_cut(&value, '/'), &last) ||
            !str_u64(value, &total) || first > last || last >= total || total > INT64_MAX)
                return false;
        *ret_first = (int64_t)first;
        *ret_total = (int64_t)total;
        return true;
}

static struct str header(const struct http_reply *r, const char *name)
{
        struct str value = http_reply_header(r, str_of(name));
        return value.n > 0 ? value : STR("");
}

/* A date is compared with the server's own clock, if the response has that. */
static int64_t retry_after_ns(const struct http_reply *r)
{
        struct str value = header(r, "Retry-After");
        uint64_t seconds;
        int64_t then_s, now_s;
        if (str_u64(value, &seconds))
                return (int64_t)MIN(seconds, (uint64_t)RETRY_AFTER_MAX_S) * NS_PER_SEC;
        if (!s3_when_http(value, &then_s))
                return 0;
        if (!s3_when_http(header(r, "Date"), &now_s))
                now_s = date_now_ns() / NS_PER_SEC;
        return then_s > now_s ? MIN(then_s - now_s, RETRY_AFTER_MAX_S) * NS_PER_SEC : 0;
}

static struct str coding_of(const struct http_reply *r)
{
        struct str coding = header(r, "Content-Encoding");
        return str_eq_nocase(coding, STR("identity")) ? STR("") : coding;
}

/* RFC 9110, 13.1.5: a strong ETag. Without any ETag, a date that is older than the response. */
static struct str strong_validator(const struct web_version *v, const struct http_reply *r)
{
        int64_t modified_s, sent_s;
        if (v->tag.n > 0)
                return str_starts(v->tag, STR("W/")) ? STR("") : v->tag;
        bool is_strong = s3_when_http(v->date, &modified_s) &&
                         s3_when_http(header(r, "Date"), &sent_s) && modified_s < sent_s;
        return is_strong ? v->date : STR("");
}

static bool has_line(struct str lines, const char *name)
{
        while (lines.n > 0) {
                struct str line = str_cut(&lines, '\n');
                if (str_eq_nocase(str_cut(&line, ':'), str_of(name)))
                        return true;
        }
        return false;
}

/* ---- one try ---- */

/* AIStore does not retry these statuses either. */
static bool is_final(int status)
{
        return (status >= 400 && status <= 407) || status == 410;
}

/* Some servers refuse a range instead of ignoring it. They may still send the whole file. */
static bool refuses_range(int status)
{
        return is_final(status) || status == 412 || status == 416 || status == 501;
}

static int64_t patience_left_ns(const struct web_file *w)
{
        return w->progress_ns + w->link.stall_ns - clock_mono_ns();
}

static bool ends_silence(void *file, int64_t waited_ns)
{
        const struct web_file *w = file;
        (void)waited_ns;
        return patience_left_ns(w) <= 0 || job__aborted(w->link.job);
}

static struct err *send_get(struct web_file *w, const struct http_endpoint *at, struct str target,
                            struct str lines)
{
        AUTO_BUF struct buf head = BUF_INIT;
        buf_adds(&head, lines);
        if (!has_line(lines, "Accept-Encoding"))
                buf_adds(&head, STR("Accept-Encoding: identity\r\n"));
        if (w->at > 0)
                buf_printf(&head, "Range: bytes=%lld-\r\nIf-Range: " STR_FMT "\r\n",
                           (long long)w->at, STR_ARG(w->validator));
        TRY(buf_err(&head));
        const struct http_client_request rq = {
                .method = "GET",
                .endpoint = *at,
                .target = target,
                .head = buf_str(&head),
                .total_timeout_ns = w->link.try_ns,
                .idle_timeout_ns = SILENCE_NS + SILENCE_NS / 5 * (int64_t)w->failures,
                .times_out = ends_silence,
                .times_out_arg = w,
        };
        struct str path = str_cut(&target, '?');
        w->reply_path = hash_xxh3(path.p, path.n);
        return http_client_send(w->link.client, &rq, &w->reply);
}

static struct err *refusal(const struct http_reply *r, struct setback *ret)
{
        int status = http_reply_status(r);
        *ret = (struct setback){ is_final(status), status == 429, retry_after_ns(r) };
        return err_new(ERR_IO, "the server responded with %d", status);
}

/* A server's headers may hold a password. They go only to its own scheme, host and port, and from its port 80 to its HTTPS. */
static bool is_same_server(const struct http_endpoint *first, const struct http_endpoint *now)
{
        bool upgrades = !first->tls && first->port == 80 && now->tls && now->port == 443;
        return str_eq_nocase(now->host, first->host) &&
               (upgrades || (now->tls == first->tls && now->port == first->port));
}

/* Sets w->reply to a response with status 200, or to the response to a range. */
static struct err *ask(struct web_file *w, struct setback *ret)
{
        AUTO_ARENA struct arena a;
        struct str url = w->link.url, target;
        struct http_endpoint at, first = {};
        arena_init(&a, 2048, 0);
        w->asked_ns = clock_mono_ns();
        w->has_advanced = false;
        for (unsigned hop = 0; hop <= HOPS_MAX; hop++) {
                *ret = (struct setback){ .is_final = true };
                TRY(http_url_split(&a, url, &at, &target));
                if (hop == 0)
                        first = at;
                bool is_own = is_same_server(&first, &at);
                struct err *e = send_get(w, &at, target, is_own ? w->link.headers : STR(""));
                if (e != NULL) {
                        ret->is_final = e->code == ERR_FORBIDDEN || e->code == ERR_INVALID;
                        return e;
                }
                int status = http_reply_status(w->reply);
                if (status == 200 || (w->at > 0 && (status == 206 || refuses_range(status))))
                        return NULL;
                struct str location = header(w->reply, "Location");
                if (!http_is_redirect(status) && status != 303)
                        e = refusal(w->reply, ret);
                else if (location.n == 0)
                        e = err_new(ERR_MALFORMED, "the server sent a redirect without a Location");
                else
                        e = http_url_resolve(&a, &at, target, location, &url);
                web_close(w);
                TRY(e);
        }
        return err_new(ERR_INVALID, "more than %d redirects", HOPS_MAX);
}

/* ---- further tries ---- */

static struct err *give_up(struct err *e)
{
        return e->code == ERR_TIMEOUT ? err_wrap(e, "timeout after %u attempts", TRIES) : e;
}

/* Takes the error of a try, and waits until the next is due. An error: there is no further try. */
static struct err *pause_after(struct web_file *w, struct err *e, struct setback s)
{
        if (s.is_final || job__aborted(w->link.job))
                return e;
        bool has_waited = e->code == ERR_TIMEOUT;
        if (has_waited && w->link.try_ns > 0 && clock_mono_ns() - w->asked_ns >= w->link.try_ns)
                w->timeouts++;
        else if (!w->has_advanced && !s.is_throttled)
                w->failures++;
        if (w->timeouts == TRIES || w->failures == TRIES)
                return give_up(e);
        w->pause_ns = w->pause_ns == 0 ? PAUSE_NS : MIN(w->pause_ns / 2 * 3, PAUSE_MAX_NS);
        int64_t pause_ns = has_waited ? 0 : MAX(w->pause_ns, s.after_ns);
        if (pause_ns >= patience_left_ns(w))
                return s.after_ns > 0
                               ? err_wrap(e, "a wait of %lld s would exceed downloader.timeout",
                                          (long long)(pause_ns / NS_PER_SEC))
                               : err_wrap(e, "no data has arrived within downloader.timeout");
        if (pause_ns > 0 && !job__sleep(w->link.job, pause_ns))
                return e;
        err_free(e);
        return NULL;
}

static struct err *ask_until_answered(struct web_file *w)
{
        for (;;) {
                struct setback s;
                struct err *e = ask(w, &s);
                if (e == NULL)
                        return NULL;
                TRY(pause_after(w, e, s));
        }
}

/* Whether the response continues the version at w->at. An ETag or a date identifies a version only
 * of one path: nginx gives the same ETag to all files of one size and time. */
static bool continues(const struct web_file *w, int64_t *ret_total)
{
        const struct web_version *v = &w->version;
        struct str date = header(w->reply, "Last-Modified");
        int64_t first;
        return http_reply_status(w->reply) == 206 &&
               web_content_range(header(w->reply, "Content-Range"), &first, ret_total) &&
               first == w->at && (w->total < 0 || *ret_total == w->total) &&
               str_eq(header(w->reply, "ETag"), v->tag) && str_eq(coding_of(w->reply), v->coding) &&
               (str_eq(date, v->date) || (v->tag.n > 0 && date.n == 0)) && w->reply_path == w->path;
}

/* Takes the reason, and returns it. */
static struct err *start_over(struct web_file *w, struct err *e)
{
        w->starts_over = ++w->restarts < TRIES;
        return w->starts_over ? e : err_wrap(give_up(e), "the transfer cannot be resumed");
}

/* Takes the error of reading w->reply. */
static struct err *resume(struct web_file *w, struct err *e)
{
        char text[256];
        enum err_code code = e->code;
        int64_t total;
        web_close(w);
        err_text(e, text, sizeof(text));
        TRY(pause_after(w, e, (struct setback){ .is_final = false }));
        if (w->at == 0 || w->validator.n == 0)
                return start_over(w, err_new(code, "%s", text));
        TRY(ask_until_answered(w));
        if (continues(w, &total)) {
                w->total = total;
                return NULL;
        }
        if (http_reply_status(w->reply) != 200) /* web_open() uses a whole file */
                web_close(w);
        return start_over(w, err_new(ERR_IO, "the file has changed, or the server ignores ranges"));
}

/* ---- reading ---- */

/* RFC 1864. A value of another form is no checksum. */
static struct str promised_md5(const struct web_file *w)
{
        struct str sum = STR("");
        AUTO_ERR struct err *e =
                str_base64_decode(w->link.arena, header(w->reply, "Content-MD5"), &sum);
        return e == NULL && sum.n == digest_size(DIGEST_MD5) ? sum : STR("");
}

/* Takes the next n bytes, or 0 at the end of the file. */
static struct err *check_md5(struct web_file *w, const char *p, size_t n)
{
        unsigned char sum[DIGEST_MAX];
        if (n > 0) {
                digest_update(&w->sum, p, n);
                return NULL;
        }
        size_t size = digest_final(&w->sum, sum);
        if (memcmp(sum, w->md5.p, size) != 0)
                return err_new(ERR_BAD_CHECKSUM,
                               "the data does not match the server's Content-MD5");
        return NULL;
}

struct err *web_open(struct web_file *w)
{
        struct arena *a = w->link.arena;
        struct web_version *v = &w->version;
        w->at = 0;
        w->starts_over = false;
        if (w->restarts == 0)
                w->progress_ns = clock_mono_ns();
        if (w->reply == NULL)
                TRY(ask_until_answered(w));
        *v = (struct web_version){ .length = http_reply_length(w->reply),
                                   .tag = str_arena(a, header(w->reply, "ETag")),
                                   .date = str_arena(a, header(w->reply, "Last-Modified")),
                                   .coding = str_arena(a, coding_of(w->reply)) };
        if (v->tag.p == NULL || v->date.p == NULL || v->coding.p == NULL)
                return err_static(ERR_NO_MEMORY);
        w->validator = strong_validator(v, w->reply);
        w->md5 = promised_md5(w);
        digest_init(&w->sum, DIGEST_MD5);
        w->path = w->reply_path;
        w->total = v->length;
        return NULL;
}

struct err *web_read(struct web_file *w, char *p, size_t n, size_t *ret_n)
{
        w->progress_ns = clock_mono_ns(); /* the caller's own time does not count */
        for (;;) {
                struct err *e = http_reply_read(w->reply, p, n, ret_n);
                if (e == NULL && *ret_n == 0 && w->at < w->total) /* a range may be shorter */
                        e = err_new(ERR_CLOSED, "the response is shorter than the file");
                if (e == NULL)
                        break;
                TRY(resume(w, e));
        }
        w->at += (int64_t)*ret_n;
        if (w->total >= 0 && w->at > w->total)
                return err_new(ERR_MALFORMED, "the server sent more data than the file has");
        w->has_advanced = true;
        w->failures = 0;
        w->pause_ns = 0;
        return w->md5.n > 0 ? check_md5(w, p, *ret_n) : NULL;
}

bool web_starts_over(const struct web_file *w)
{
        return w->starts_over;
}

void web_close(struct web_file *w)
{
        http_reply_close(w->reply);
        w->reply = NULL;
}
