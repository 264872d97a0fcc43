/* client/pages.c: many PUTs in one request (docs/format/pages.md).
 *
 * The endpoint locates the objects, which authorizes them and signs their redirects. Each owner then gets its objects in
 * pages. A page is sent at most once. After any trouble the handle leaves all objects to single PUTs for a while, because
 * those know how to wait, to fail over and to be relayed. */
#include "client/priv.h"
#include "net/http_sequence.h"
#include "os/clock.h"

#define PAGE_OBJECTS 128u
#define PAGE_BYTES ((size_t)8 << 20)
#define LOCATED_MAX 512u
#define LOCATED_BYTES ((size_t)512 << 10)
#define OBJECTS_MIN 8u /* fewer do not repay the request that locates them */
#define SHARE_BYTES_MAX ((uint64_t)24 << 20)
#define SHARE_BYTES_MIN ((uint64_t)4 << 20)
#define CUSTOM_LINES_MAX 32u
#define CUSTOM_BYTES_MAX ((size_t)4 << 10)
#define FRESH_NS (30 * NS_PER_SEC) /* a signature lasts a minute by default */
#define PAUSE_NS (10 * NS_PER_SEC)
#define ASK_EVERY                                                                                  \
        ((size_t)512                                                                               \
         << 10) /* bytes, whether the caller is interrupted; Python takes its lock for that */
#define RESPONSE_MAX ((size_t)8 << 20)

struct located {
        struct orlop_paged_put *put;
        struct str target; /* the ID of its owner; empty: it needs no page any more */
        struct str node;   /* the owner's address; empty: the endpoint */
        struct str url;    /* the signed path and query; empty: it is not redirected */
};

struct uploading {
        struct orlop *h;
        const struct orlop_bucket *bucket;
        const struct orlop_paged_calls *calls;
        struct buf locations; /* the response from which the next list borrows */
        struct located list[LOCATED_MAX];
        unsigned n;
        int64_t located_ns;
        struct buf body;
        size_t sent;       /* of the body */
        bool is_cancelled; /* the caller may say so only once */
};

size_t orlop_paged_share(size_t n, uint64_t bytes, unsigned threads)
{
        uint64_t needed = MAX((n + LOCATED_MAX - 1) / LOCATED_MAX,
                              (bytes + SHARE_BYTES_MAX - 1) / SHARE_BYTES_MAX);
        uint64_t useful = MIN(MIN(bytes / SHARE_BYTES_MIN, n / OBJECTS_MIN), (uint64_t)threads);
        uint64_t shares = MAX(MAX(needed, useful), UINT64_C(1));
        return (size_t)((n + shares - 1) / shares);
}

static void pause_pages(struct orlop *h)
{
        h->no_pages_until_ns = clock_mono_ns() + PAUSE_NS;
}

static bool is_cancelled(struct uploading *u)
{
        return u->is_cancelled = u->is_cancelled || client__wait_is_cancelled(u->h);
}

/* Returns whether a request has failed. */
static bool has_failed(struct uploading *u, enum orlop_code code)
{
        u->is_cancelled |= code == ORLOP_CANCELLED;
        return code != ORLOP_OK;
}

/* ---- requests and responses in a page ---- */

static bool fits(const struct orlop_paged_put *put)
{
        AUTO_REQUEST struct client_request lines = {};
        unsigned n = 0;
        for (; put->custom && put->custom[n]; n++)
                client__header_add(&lines, "Ais-Custom-Md", put->custom[n]);
        return put->size <= ORLOP_PAGED_MAX && strlen(put->object) <= ORLOP_OBJECT_MAX &&
               n <= CUSTOM_LINES_MAX && lines.head.n <= CUSTOM_BYTES_MAX && !lines.head.bad;
}

/* Without the empty line. */
static void add_head(struct uploading *u, const struct located *x)
{
        AUTO_REQUEST struct client_request rq;
        client__request_init(&rq, "PUT", "/v1/objects");
        if (x->url.n == 0) {
                client__path_add(&rq, u->bucket->name);
                client__path_add(&rq, x->put->object);
                client__query_bucket(&rq, u->bucket);
                buf_printf(&rq.target, "&%s",
                           x->put->query ? x->put->query : "set-new-custom=true");
        }
        buf_printf(&u->body, "PUT " STR_FMT " HTTP/1.1\r\nHost: page\r\nContent-Length: %zu\r\n",
                   STR_ARG(x->url.n > 0 ? x->url : buf_str(&rq.target)), x->put->size);
        u->body.bad |= rq.target.bad;
}

static struct str header_of(const struct http_response_head *head, struct str name)
{
        for (unsigned i = 0; i < head->nheaders; i++)
                if (str_eq_nocase(head->headers[i].name, name))
                        return head->headers[i].value;
        return STR_NONE;
}

/* For a status other than success. A single PUT would go on after a redirect, a stale token, a limit or an outage. */
static enum orlop_paged take_failure(struct uploading *u, const struct orlop_paged_put *put,
                                     int status, struct str body)
{
        struct orlop_error error;
        if (status < 400 || status == 401 || status == 429 || status == 503) {
                pause_pages(u->h);
                return status == 503 ? ORLOP_PAGED_UNKNOWN : ORLOP_PAGED_LEFT_OUT;
        }
        client__error_status(&error, status, body);
        if (u->calls->refused)
                u->calls->refused(put, &error);
        return ORLOP_PAGED_REFUSED;
}

/* ---- locating ---- */

static void take_location(struct located *x, const struct http_response_head *head)
{
        struct str url = header_of(head, STR("Location"));
        ptrdiff_t scheme = str_starts(url, STR("http")) ? str_find_str(url, STR("://")) : -1;
        ptrdiff_t path =
                scheme < 0 ? 0
                           : scheme + 3 + MAX(str_find(str_skip(url, (size_t)scheme + 3), '/'), 0);
        x->target = header_of(head, STR("Orlop-Target"));
        x->node = (struct str){ url.p, (size_t)path };
        x->url = str_skip(url, (size_t)path);
}

/* Fills u->list from the first objects, and returns how many it has looked at. */
static size_t describe(struct uploading *u, struct orlop_paged_put *puts, size_t n)
{
        size_t i = 0;
        buf_clear(&u->body);
        for (u->n = 0; i < n && u->n < LOCATED_MAX && u->body.n < LOCATED_BYTES; i++) {
                if (!fits(&puts[i]))
                        continue;
                u->list[u->n] = (struct located){ .put = &puts[i] };
                add_head(u, &u->list[u->n++]);
                buf_adds(&u->body, STR("\r\n"));
        }
        return i;
}

/* False: no object can go into a page. */
static bool locate(struct uploading *u)
{
        AUTO_REQUEST struct client_request rq;
        struct http_response_head head;
        bool is_useful = false;
        client__request_init(&rq, "POST", "/v1/pages");
        client__header_add(&rq, "Content-Type", "application/http; msgtype=request");
        rq.body = buf_str(&u->body);
        rq.idempotent = rq.no_wait = rq.no_limit_wait = true;
        buf_clear(&u->locations);
        u->located_ns = clock_mono_ns();
        if (u->body.bad || has_failed(u, client__do(u->h, &rq, &u->locations, NULL, NULL)))
                return false;
        struct str in = buf_str(&u->locations), body;
        for (struct located *x = u->list; x < u->list + u->n; x++) {
                AUTO_ERR struct err *e = http_sequence_next_response(&in, &head, &body);
                if (e)
                        break;
                if (head.status == 204 || head.status == 307)
                        take_location(x, &head);
                else if (take_failure(u, x->put, head.status, body) == ORLOP_PAGED_REFUSED)
                        x->put->result = ORLOP_PAGED_REFUSED;
                is_useful |= x->target.n > 0 || x->put->result == ORLOP_PAGED_REFUSED;
        }
        return is_useful;
}

/* ---- sending ---- */

static size_t cksum_digits(const char *type)
{
        char hex[132] = "";
        struct orlop_cksum *c = type ? orlop_cksum_new(type) : NULL;
        if (c)
                orlop_cksum_final(c, hex);
        return strlen(hex);
}

/* The checksum precedes the data, so its place is filled last. False: the body is unchanged. */
static bool add_object(struct uploading *u, const struct located *x)
{
        const struct orlop_paged_put *put = x->put;
        struct buf *b = &u->body;
        size_t start = b->n, digits = cksum_digits(put->cksum_type);
        char hex[132];
        add_head(u, x);
        for (const char *const *pair = put->custom; pair && *pair; pair++)
                buf_printf(b, "Ais-Custom-Md: %s\r\n", *pair);
        if (digits > 0)
                buf_printf(b, "Ais-Checksum-Type: %s\r\nAis-Checksum-Value: %*s\r\n",
                           put->cksum_type, (int)digits, "");
        buf_adds(b, STR("\r\n"));
        char *data = buf_reserve(b, put->size);
        struct orlop_cksum *c = digits > 0 ? orlop_cksum_new(put->cksum_type) : NULL;
        if (!data || (digits > 0 && !c) || !u->calls->read(put, data)) {
                orlop_cksum_free(c);
                b->n = start;
                return false;
        }
        if (c) {
                orlop_cksum_update(c, data, put->size);
                orlop_cksum_final(c, hex);
                memcpy(data - strlen("\r\n\r\n") - digits, hex, digits);
        }
        b->n += put->size;
        return true;
}

static bool read_body(void *uploading, void *p, size_t n, size_t *ret_n)
{
        struct uploading *u = uploading;
        *ret_n = MIN(n, u->body.n - u->sent);
        memcpy(p, u->body.p + u->sent, *ret_n);
        u->sent += *ret_n;
        bool is_due = u->sent % ASK_EVERY < *ret_n;
        return !is_due || !is_cancelled(u);
}

/* A source that cannot be rewound is announced, and never sent again. */
static struct err *exchange(struct uploading *u, struct str node, struct str target,
                            struct buf *ret)
{
        AUTO_REQUEST struct client_request rq;
        AUTO_REPLY struct http_reply *reply = NULL;
        struct orlop_error error;
        client__request_init(&rq, "PUT", "/v1/pages?tid=");
        buf_add_percent(&rq.target, target, false);
        client__header_add(&rq, "Content-Type", "application/http; msgtype=request");
        rq.source =
                &(struct orlop_source){ .length = (int64_t)u->body.n, .read = read_body, .arg = u };
        u->sent = 0;
        TRY(err_first(buf_err(&u->body), buf_err(&rq.target)));
        if (has_failed(u, client__send_at(u->h, node, &rq, &reply, &error)))
                return err_static(ERR_UNAVAILABLE);
        struct err *e = http_reply_read_all(reply, RESPONSE_MAX, ret);
        u->is_cancelled |= err_code(e) == ERR_CANCELLED;
        return e;
}

/* Sends the next page of the owner of this object. The owner's objects are spread evenly over its pages. */
static void send_page(struct uploading *u, struct located *first)
{
        AUTO_BUF struct buf responses = BUF_INIT;
        const struct str target = first->target, node = first->node;
        struct orlop_paged_put *page[PAGE_OBJECTS];
        struct http_response_head head;
        size_t count = 0, bytes = 0, n = 0;
        for (const struct located *x = first; x < u->list + u->n; x++) {
                count += str_eq(x->target, target);
                bytes += str_eq(x->target, target) ? x->put->size : 0;
        }
        size_t pages = MAX((count + PAGE_OBJECTS - 1) / PAGE_OBJECTS,
                           (bytes + PAGE_BYTES - 1) / PAGE_BYTES);
        size_t wanted = (count + pages - 1) / pages;
        buf_clear(&u->body);
        (void)buf_reserve(&u->body, MIN(bytes, PAGE_BYTES) + wanted * 1024);
        for (struct located *x = first; x < u->list + u->n && n < wanted && u->body.n < PAGE_BYTES;
             x++) {
                if (!str_eq(x->target, target))
                        continue;
                x->target = STR_NONE;
                if (add_object(u, x))
                        page[n++] = x->put;
        }
        if (n == 0)
                return;
        AUTO_ERR struct err *e = exchange(u, node, target, &responses);
        struct str in = buf_str(&responses), body;
        for (size_t i = 0; i < n; i++) {
                if (!e)
                        e = http_sequence_next_response(&in, &head, &body);
                if (e)
                        page[i]->result = u->sent > 0 ? ORLOP_PAGED_UNKNOWN : ORLOP_PAGED_LEFT_OUT;
                else
                        page[i]->result = head.status == 200
                                                  ? ORLOP_PAGED_STORED
                                                  : take_failure(u, page[i], head.status, body);
        }
        if (!e)
                return;
        pause_pages(u->h);
        /* The owner's next pages would fail too. */
        for (struct located *x = first; x < u->list + u->n; x++)
                if (str_eq(x->target, target))
                        x->target = STR_NONE;
}

/* A located object has been counted against the rate limits, so a pause does not stop its page. */
static void send_pages(struct uploading *u)
{
        for (struct located *x = u->list; x < u->list + u->n; x++)
                if (x->target.n > 0 && clock_mono_ns() - u->located_ns < FRESH_NS &&
                    !is_cancelled(u))
                        send_page(u, x);
}

void orlop_put_paged(struct orlop *h, const struct orlop_bucket *b, struct orlop_paged_put *puts,
                     size_t n, const struct orlop_paged_calls *calls)
{
        for (size_t i = 0; i < n; i++)
                puts[i].result = ORLOP_PAGED_LEFT_OUT;
        bool is_cloud = client__cloud_ns(b, INT32_MAX) > 0;
        AUTO_FREE struct uploading *u = is_cloud ? NULL : calloc(1, sizeof(*u));
        if (!u)
                return;
        u->h = h;
        u->bucket = b;
        u->calls = calls;
        for (size_t done = 0; n - done >= OBJECTS_MIN && clock_mono_ns() >= h->no_pages_until_ns &&
                              !is_cancelled(u);) {
                done += describe(u, puts + done, n - done);
                if (u->n < OBJECTS_MIN)
                        continue;
                if (locate(u))
                        send_pages(u);
                else
                        pause_pages(h);
        }
        buf_fini(&u->locations);
        buf_fini(&u->body);
}
