/* backend/common/call.c: one request to a cloud, as often as it takes.
 *
 * This is the one retry policy for all clouds and attached clusters. It retries transient failures with growing pauses,
 * or after the time that the cloud asks for: no response, 408, 429, 5xx except 501 and 505, an error code that is known
 * to be transient, an error document or a broken body inside a 200, and a token service that is unavailable. All
 * requests are idempotent. The steps of a write repeat these rounds for minutes (backend/patience.h). */
#include "backend/common/common.h"

#include <stdio.h>

#include "backend/patience.h"
#include "net/processing.h"
#include "os/backoff.h"
#include "os/clock.h"
#include "os/stop.h"

#define ANSWER_MAX ((size_t)16 << 20) /* a page of 5,000 names of 1,024 bytes, with what is said of each */
#define STEP ((size_t)256 * 1024)
#define PATIENCE_MAX_S 30u
#define ASK_FIRST_ABOVE ((uint64_t)1 << 20) /* sending less costs about as much as the round trip */
#define TRIES 5u
#define PAUSE_NS (250 * NS_PER_MS) /* before the second try, on average; it doubles with each further try */
#define PAUSE_MAX_NS (3 * NS_PER_SEC)
#define PATIENCE_NS (300 * NS_PER_SEC)
#define ROUND_PAUSE_NS (2 * NS_PER_SEC) /* on average, between two rounds of tries */
#define RESULT_WAIT_NS                                                                             \
        (900 *                                                                                     \
         NS_PER_SEC) /* Amazon sends spaces for "several minutes" while it completes or copies */
#define LAST_CONNECT_NS NS_PER_SEC /* a shutdown cannot interrupt connecting */

static struct err *read_memory(void *text, uint64_t offset, void *p, size_t n)
{
        memcpy(p, ((const struct str *)text)->p + offset, n);
        return NULL;
}

/* These come from a gateway, whose own request may still be in progress. */
static bool is_gateway_error(const struct http_reply *r)
{
        return http_reply_status(r) == 502 || http_reply_status(r) == 504;
}

/* Whether the request carries much data under a guard that only guesses that the object is absent. Amazon's own
 * clients send Expect with every upload, so S3-compatible stores respond to it. */
static bool is_large_guess(const struct cloud_call *c)
{
        return c->condition != NULL && c->condition->wanted.guard && c->condition->wanted.kind == BACKEND_IF_ABSENT &&
               c->bucket->bck.provider == PROVIDER_AWS && c->source != NULL && c->length > ASK_FIRST_ABOVE;
}

struct err *cloud_exchange(const struct cloud_call *c, const struct cloud_try *t, struct arena *a,
                           struct cloud_again *ret_again, struct http_reply **ret)
{
        struct backend_body body;
        struct http_client_request rq = { .method = c->method, .endpoint = t->at, .head = t->head,
                                          .body = c->body, .replay_any = true, .ret_unsent = t->ret_unsent };
        *ret_again = (struct cloud_again){ .sent = true };
        rq.target = t->query.n > 0 ? str_printf(a, STR_FMT "?" STR_FMT, STR_ARG(t->path), STR_ARG(t->query)) :
                                     t->path;
        if (rq.target.p == NULL)
                return err_static(ERR_NO_MEMORY);
        backend__body(&body, c->source, c->offset, c->length, &rq);
        const struct backend_source memory = { c->body.n, read_memory, &rq.body };
        if (c->ret_unanswered != NULL) { /* the client would silently repeat a body that it can rewind */
                if (c->source == NULL)
                        backend__body(&body, &memory, 0, memory.size, &rq);
                rq.body_rewind = NULL;
        }
        rq.expect_continue = is_large_guess(c);
        rq.connect_timeout_ns = stop_node_is_due() ? LAST_CONNECT_NS : 0;
        cloud_outage_watch(c->be, c->bucket, &rq);
        struct err *e = http_client_send(t->client, &rq, ret);
        enum err_code code = err_code(e);
        ret_again->again = !body.failed && (code == ERR_IO || code == ERR_TIMEOUT || code == ERR_CLOSED);
        ret_again->silent = code == ERR_TIMEOUT;
        if (c->ret_unanswered != NULL && (e != NULL ? !body.failed : is_gateway_error(*ret)))
                *c->ret_unanswered = true;
        if (c->condition != NULL && e == NULL && http_reply_status(*ret) == 500) /* it can follow the change */
                c->condition->unanswered = true;
        return ret_again->again ? err_recode(e, ERR_UNAVAILABLE, "the cloud at " STR_FMT " does not respond",
                                             STR_ARG(t->at.host)) : e;
}

struct cloud_again cloud_patience(const struct http_reply *r)
{
        int status = http_reply_status(r);
        uint64_t seconds = 0;
        if (!str_u64(str_trim(http_reply_header(r, STR("Retry-After"))), &seconds))
                seconds = 0; /* a date: the pauses are as good */
        return (struct cloud_again){
                .again = status == 408 || status == 429 ||
                         (status >= 500 && status != 501 && status != 505),
                .sent = true,
                .is_refusal = status == 400 || status == 409,
                .after_ns = (int64_t)MIN(seconds, PATIENCE_MAX_S) * NS_PER_SEC,
        };
}

enum err_code cloud_code(int status)
{
        switch (status) {
        case 401:
        case 403:
                return ERR_FORBIDDEN;
        case 404:
                return ERR_NOT_FOUND;
        case 408:
        case 429:
                return ERR_UNAVAILABLE;
        case 412:
                return ERR_PRECONDITION;
        case 416:
                return ERR_RANGE;
        default:
                return status >= 500 ? ERR_UNAVAILABLE : ERR_INVALID;
        }
}

/* The codes are those that Amazon's SDKs retry whatever the status, which is often 400 (botocore/retries/standard.py).
 * S3 adds a prefix to the codes of its key service. */
static bool is_throttling(struct str code)
{
        static const char *const codes[] = { "SlowDown",
                                             "Throttling",
                                             "ThrottlingException",
                                             "KMS.ThrottlingException",
                                             "ThrottledException",
                                             "RequestThrottled",
                                             "RequestThrottledException",
                                             "TooManyRequestsException",
                                             "RequestLimitExceeded",
                                             "BandwidthLimitExceeded" };
        for (size_t i = 0; i < ARRAY_LEN(codes); i++)
                if (str_eq(code, str_of(codes[i])))
                        return true;
        return false;
}

static bool is_transient(struct str code)
{
        return str_eq(code, STR("RequestTimeout")) ||
               str_eq(code, STR("RequestTimeoutException")) ||
               str_eq(code, STR("PriorRequestNotComplete")) ||
               str_eq(code, STR("ConditionalRequestConflict"));
}

/* Takes e. */
static struct err *throttled(struct err *e)
{
        return err_recode(e, ERR_UNAVAILABLE, "the service is busy");
}

static struct err *error_of(enum err_code why, int status, struct str code, const char *text)
{
        if (str_eq(code, STR("InvalidObjectState")) || str_eq(code, STR("BlobArchived")))
                return err_new(ERR_ARCHIVED, "the object is archived, and must be restored in the cloud");
        if (status == 429 || status == 503 || is_throttling(code))
                return throttled(err_new(ERR_RATE_LIMIT, "%s", text));
        if (status == 500)
                return err_recode(err_new(ERR_INTERNAL, "%s", text), why, "the request failed");
        return err_new(is_transient(code) ? ERR_UNAVAILABLE : why, "%s", text);
}

struct err *cloud_refusal(const struct cloud_call *c, enum err_code why, const char *who, int status, struct str code, struct str message)
{
        char name[192], text[1024];
        struct str line = str_trim(str_cut(&message, '\n'));
        if (line.n == 0 && why == ERR_FORBIDDEN)
                line = STR("check this node's cloud credentials and their permissions");
        snprintf(text, sizeof(text), "%s responded with %d%s" STR_FMT "%s" STR_FMT, who, status,
                 code.n > 0 ? " " : "", STR_ARG(code), line.n > 0 ? ": " : "", STR_ARG(line));
        struct err *e = error_of(why, status, code, text);
        /* Errors about an object get its name from the caller. */
        return c->key.p == NULL && c->bucket->bck.name[0] != '\0' ? err_wrap(e, "%s", bck_text(&c->bucket->bck, name)) : e;
}

struct err *cloud_absent(const struct cloud_call *c, backend_bucket_head_fn *head, struct str code, struct arena *a)
{
        struct str region;
        char name[192];
        bck_text(&c->bucket->bck, name);
        if (c->key.p == NULL || str_eq(code, STR("BucketNotFound")))
                return err_new(ERR_REMOTE_BUCKET_NOT_FOUND, "remote bucket \"%s\" does not exist", name);
        if (code.n == 0) {
                struct err *e = head(c->be, c->bucket, a, &region);
                if (err_code(e) == ERR_REMOTE_BUCKET_NOT_FOUND)
                        return e;
                err_free(e);
        }
        return err_static(ERR_NOT_FOUND);
}

/* ---- documents ---- */

static struct err *read_text(struct http_reply *r, struct buf *b)
{
        struct err *e = http_reply_read_all(r, ANSWER_MAX, b);
        return e != NULL ? err_recode(e, ERR_UNAVAILABLE, "the cloud's response was cut off") : NULL;
}

/* Some that speak S3 end the names of results in another way, or not at all. */
static bool is_root(struct str name, struct str wanted)
{
        struct str stem = { wanted.p, wanted.n - MIN(wanted.n, (size_t)6) };
        return str_eq(name, wanted) || (str_ends(wanted, STR("Result")) && str_starts(name, stem));
}

static struct err *read_xml(struct http_reply *r, struct arena *a, const char *root, const struct xml_node **ret)
{
        static const struct xml_limits limits = { ANSWER_MAX, 12, 250000 };
        AUTO_BUF struct buf text = BUF_INIT;
        const struct xml_node *n;
        TRY(read_text(r, &text));
        struct str copy = str_arena(a, str_trim(buf_str(&text)));
        if (copy.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY_WRAP(xml_parse(a, copy, &limits, &n), "the cloud's response");
        if (!is_root(n->name, str_of(root))) {
                struct str code = xml_child_text(n, "Code");
                struct err *e = err_new(is_throttling(code) ? ERR_RATE_LIMIT : ERR_UNAVAILABLE,
                                        "the cloud's response is " STR_FMT " " STR_FMT,
                                        STR_ARG(n->name), STR_ARG(code));
                return is_throttling(code) ? throttled(e) : e;
        }
        *ret = n;
        return NULL;
}

struct err *cloud_read_json(struct http_reply *r, json_t **ret)
{
        AUTO_BUF struct buf text = BUF_INIT;
        TRY(read_text(r, &text));
        TRY_WRAP(json_parse(buf_str(&text), ANSWER_MAX, ret), "the cloud's response");
        return NULL;
}

struct err *cloud_part_tag(const struct http_reply *r, struct str *ret)
{
        struct str etag = http_reply_header(r, STR("ETag"));
        char *copy = etag.n > 0 ? str_dup(etag) : NULL;
        *ret = (struct str){ copy, copy != NULL ? etag.n : 0 };
        return copy != NULL ? NULL : err_new(ERR_MALFORMED, "a part has no ETag");
}

/* ---- retries ---- */

static bool has_cause(const struct err *e, enum err_code code)
{
        while (e != NULL && e->code != code)
                e = e->cause;
        return e != NULL;
}

bool cloud_failed_internally(const struct err *e)
{
        return err_code(e) == ERR_UNAVAILABLE && has_cause(e, ERR_INTERNAL);
}

bool cloud_was_throttled(const struct err *e)
{
        return err_code(e) == ERR_UNAVAILABLE && has_cause(e, ERR_RATE_LIMIT);
}

static struct err *try_once(const struct cloud_call *c, cloud_once_fn *once, void *arg, struct arena *a, struct cloud_again *ret_again,
                            struct http_reply **ret)
{
        struct http_reply *r;
        struct err *e = once(c, arg, a, ret_again, &r);
        if (e != NULL && ret_again->sent) {
                ret_again->throttled |= cloud_was_throttled(e);
                ret_again->again |= e->code == ERR_UNAVAILABLE && ret_again->is_refusal;
                return e;
        }
        if (e == NULL) {
                if (c->root != NULL && !cloud_is_read(c->method))
                        http_reply_allow_filler(r, RESULT_WAIT_NS);
                e = c->root != NULL ? read_xml(r, a, c->root, c->ret_xml) : c->ret_json != NULL ? cloud_read_json(r, c->ret_json) : NULL;
                if (e == NULL)
                        *ret = r;
                else
                        http_reply_close(r);
                if (e != NULL && c->ret_unanswered != NULL)
                        *c->ret_unanswered = true;
        }
        *ret_again = (struct cloud_again){ .again = err_code(e) == ERR_UNAVAILABLE,
                                           .silent = has_cause(e, ERR_TIMEOUT),
                                           .throttled = cloud_was_throttled(e) };
        return e;
}

struct err *cloud_check_enabled(struct backends *be, const struct bucket *b)
{
        if (!atomic_load(&be->disabled[b->bck.provider]))
                return NULL;
        return err_new(ERR_MISSING_BACKEND, "the %s backend is disabled; enable-backend turns it on again", provider_name(b->bck.provider));
}

bool cloud_pause(int64_t ns)
{
        STOP_CHILD(cloud_pause_token(), STOP_NODE, stop_node.check,
                   NULL); /* also in a shielded scope */
        return stop_sleep_ns(ns);
}

bool backend_retry(struct backend_patience *p, struct err **e)
{
        struct backoff pause = { .first_ns = ROUND_PAUSE_NS, .jitter = true };
        bool may_pass = p->is_part ? err_code(*e) == ERR_UNAVAILABLE : cloud_was_throttled(*e);
        if (!may_pass || cloud_is_fenced() || (!p->is_part && p->size <= BACKEND_SMALL_WRITE && cloud_workers_are_short(p->be)))
                return false;
        if (p->deadline_ns == 0)
                p->deadline_ns = clock_mono_ns() + PATIENCE_NS;
        if (clock_mono_ns() >= p->deadline_ns || !cloud_pause(backoff_next(&pause)))
                return false;
        err_free(*e);
        *e = NULL;
        return true;
}

/* Sets *ret_lasting if another try would get the same response. */
static struct err *send_round(const struct cloud_call *c, cloud_once_fn *once, void *arg, struct arena *a,
                              bool *ret_lasting, struct http_reply **ret)
{
        struct backends *be = c->be;
        const struct rate_limit *limit = &c->bucket->props.rate_limit.backend;
        for (unsigned tries = 1;; tries++) {
                struct cloud_again again = { .again = false };
                TRY(cloud_check_enabled(be, c->bucket));
                TRY(cloud_outage_admit(be, c->bucket));
                int64_t turn = 0;
                TRY(cloud_pace(be, c->bucket, c->method, &turn));
                int64_t sent = clock_mono_ns();
                struct err *e = try_once(c, once, arg, a, &again, ret);
                cloud_outage_note(be, c->bucket, sent, again.silent);
                if (!cloud_is_read(c->method) &&
                    (e == NULL || !again.sent || (again.again && !again.throttled)))
                        cloud_note_change();
                if (e == NULL || again.throttled)
                        cloud_pace_adapt(be, c->bucket, c->method, turn, again.throttled);
                tries += again.silent ? 2 : 0;
                unsigned most = again.throttled && limit->enabled && limit->num_retries > 0 ? 1 + (unsigned)limit->num_retries : TRIES;
                *ret_lasting = !again.again;
                if (e == NULL || !again.again || tries >= most)
                        return e;
                int64_t began = clock_mono_ns();
                struct backoff retry = { .first_ns = PAUSE_NS, .max_ns = PAUSE_MAX_NS, .jitter = true, .failures = tries - 1 };
                if (!cloud_pause(again.after_ns + backoff_next(&retry)))
                        return e;
                err_free(e);
                if (again.throttled && be->on_throttled != NULL)
                        be->on_throttled(be->on_throttled_arg, c->bucket->bid, cloud_is_read(c->method), clock_mono_ns() - began);
        }
}

/* The chunks of a resumable upload are its parts, which put.c does not see. */
struct err *cloud_send(const struct cloud_call *c, cloud_once_fn *once, void *arg, struct arena *a,
                       struct http_reply **ret)
{
        struct backend_patience patience = { c->be, .is_part = true };
        bool lasting = false;
        struct err *e;
        do
                e = send_round(c, once, arg, a, &lasting, ret);
        while (c->resumable && c->source != NULL && !lasting && backend_retry(&patience, &e));
        return e;
}

/* ---- checksums ---- */

struct err *cloud_digest(const struct cloud_call *c, enum cksum_type type, char hex[static CKSUM_HEX_MAX])
{
        if (c->source == NULL) {
                cksum_of(type, c->body.p != NULL ? c->body.p : "", c->body.n, hex);
                return NULL;
        }
        struct cksum_ctx *sum = cksum_new(type);
        AUTO_FREE char *piece = malloc(STEP);
        struct err *e = sum != NULL && piece != NULL ? NULL : err_static(ERR_NO_MEMORY);
        for (uint64_t at = 0; e == NULL && at < c->length;) {
                size_t n = (size_t)MIN((uint64_t)STEP, c->length - at);
                e = c->source->read(c->source->arg, c->offset + at, piece, n);
                if (e == NULL)
                        cksum_update(sum, piece, n);
                at += n;
        }
        if (e == NULL)
                cksum_final(sum, hex);
        cksum_free(sum);
        return e;
}

struct err *cloud_md5(const struct cloud_call *c, struct arena *a, struct str *ret, struct str *ret_hex)
{
        char hex[CKSUM_HEX_MAX];
        unsigned char bytes[16];
        TRY(cloud_digest(c, CKSUM_MD5, hex));
        ASSERT(str_from_hex(str_of(hex), bytes, sizeof(bytes)));
        *ret = str_base64(a, bytes, sizeof(bytes));
        if (ret_hex != NULL)
                *ret_hex = str_arena(a, str_of(hex));
        return ret->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

struct str cloud_hex(struct str base64, size_t n, struct arena *a)
{
        struct str bytes = STR("");
        char hex[CKSUM_HEX_MAX];
        if (base64.n > 0)
                err_free(str_base64_decode(a, base64, &bytes)); /* then there is none */
        if (bytes.n != n || n * 2 >= sizeof(hex))
                return STR("");
        str_to_hex(bytes.p, n, hex);
        return str_arena(a, str_of(hex));
}
