/* client/priv.h: what the files of liborlop share. Inside, failures are `struct orlop_error` already: status and type code travel with them. */
#ifndef ORLOP_CLIENT_PRIV_H
#define ORLOP_CLIENT_PRIV_H

#include <stdatomic.h>

#include "base/json.h"
#include "base/list.h"
#include "client/orlop.h"
#include "meta/name.h"
#include "net/http_client.h"
#include "os/backoff.h"
#include "os/thread.h"

#define CLIENT_CONNECTIONS 64u /* idle ones, by default and without those to targets (owners.c) */

/* Immutable after orlop_open, except where noted. */
struct orlop {
        struct endpoints *endpoints;
        struct http_client *http;
        struct tls_ctx *tls;
        atomic_bool has_token;      /* once true, it stays true */
        char *login;                /* the endpoint whose saved login is used, or null */
        char *token_file;           /* null: the token did not come from a file */
        char *ca_file, *cert_file, *key_file;    /* each may be null */
        char *system_ca_file;                    /* in use without ca_file */
        _Atomic uint64_t token_state, tls_state; /* renewal.c: of the files that were read last */
        _Atomic int64_t renew_ns;                /* when they are checked next */
        atomic_uint patience_ms;    /* these five: orlop_set_retry() */
        atomic_bool wait_for_first;
        atomic_bool discover;
        atomic_bool wait_for_failover;
        atomic_bool wait_for_limits;
        bool (*on_limit)(void *arg, const char *message); /* orlop_on_limit(); may be null */
        void *on_limit_arg;
        _Atomic int64_t failover_ns; /* when the last wait for a failover began */
        _Atomic int64_t target_lost_ns; /* when a request last lost the target of its redirect */
        atomic_bool latest;         /* orlop_set_latest() */
        int64_t timeout_ns;         /* the longest wait for the next byte */
        unsigned streams;           /* ORLOP_STREAMS */
        bool has_connection_limit;  /* the caller has set orlop_options.connections */
        char *user_agent;
        bool (*interrupted)(void *arg); /* of the options; may be null */
        void *interrupted_arg;
        atomic_bool redirects; /* a body was redirected or refused: ask before sending the next ones */
        atomic_bool locates;   /* send.c: a body was redirected to another node */
        _Atomic int64_t no_locating_until_ns; /* send.c: the endpoint cannot locate a PUT */
        _Atomic int64_t no_pages_until_ns;    /* pages.c: one has failed */
        _Atomic int64_t unsplit_until_ns;  /* batch_get.c: a rate limit has refused a part */
        _Atomic int64_t no_plans_until_ns; /* get.c: a target with a slice could not be reached */
        atomic_bool has_reached_others;  /* send.c: a request has reached another node than its endpoint */
        _Atomic int64_t redirect_ns;     /* send.c: how long the last redirect took */
        _Atomic int64_t relay_until_ns;  /* until then the endpoint is asked to relay; INT64_MAX: ORLOP_RELAY */
        _Atomic int64_t no_shortcuts_until_ns; /* shortcuts.c: one has failed */
        atomic_uint redirected_reads;          /* shortcuts.c: while the owners were not known */
        struct list link;      /* process.c */
        struct mutex lock;     /* the rest */
        char *token;
        struct owners *owners; /* owners.c; may be null */
        int64_t owners_until_ns;
        struct watch *watches[64]; /* watch.c */
        struct redirect *ranges[512]; /* shortcuts.c: by the hash of the request's target */
};

struct client_request {
        const char *method;
        struct buf target;  /* path and query; "/v1/…" */
        struct buf head;    /* further header lines */
        struct str body;    /* used when source is null; p null: no body */
        const struct orlop_source *source;
        bool has_query;
        bool idempotent; /* may be repeated when its outcome is unknown; GET and HEAD always are */
        bool has_key; /* an Idempotency-Key makes the request idempotent; a working endpoint is found first */
        bool deletes;    /* NOT_FOUND after an unknown outcome counts as success */
        bool no_wait;    /* other endpoints are tried, but the caller does the waiting and repeating */
        bool no_limit_wait; /* the caller waits for a rate limit, so status 429 is returned at once */
        bool is_batch;   /* it is much work for its target, which may therefore be slow to answer a probe */
        bool is_range;   /* of `object` */
        bool is_shortcut; /* set by send.c: this attempt skips the endpoint */
        bool was_spread; /* set by send.c: the last attempt followed the redirect of a hot object */
        bool lost_target; /* the same: its target disconnected, or is dead */
        bool was_refused; /* the same: its target refused the connection, so it had no effect */
        bool was_unreached; /* the same: no connection to its target was made */
        bool was_silent;    /* the same: it is a read, and its target has stopped responding */
        bool asks_relay;    /* set by send.c after either, for all further attempts */
        bool saw_unavailable; /* the same, of any attempt: status 503, after which a write may have taken effect */
        int64_t work_ns; /* how much longer than the timeout the server may be silent */
        /* Null, or where the answers to such requests come from, as "http://host:port": if it is known already, the
         * request goes there; else it is noted when a redirect tells. Unless a token goes along: that is the endpoint's. */
        _Atomic(char *) *place;
        /* Of a read that may take a shortcut; otherwise null. */
        const struct orlop_bucket *bucket;
        const char *object;
};

/* ---- handle.c ---- */

/* Reads a token file. The caller frees *ret. */
MUST_CHECK struct err *client__token_read(const char *path, char **ret);
/* Makes a new handle use the saved login of this endpoint. saved: its entry in profiles.json, or null. */
MUST_CHECK struct err *client__login_use(struct orlop *h, const char *login, const json_t *saved);
/* Reads the token file or the saved login again. False: that gave no token. */
bool client__token_reload(struct orlop *h);

/* ---- renewal.c ---- */

/* Makes a path absolute, because the program may change its directory. Null leaves *ret alone. */
MUST_CHECK struct err *client__path_keep(const char *path, char **ret);
/* A digest that changes with the file. Take it before the file is read. Null is allowed. */
uint64_t client__file_state(const char *path);
/* The same for all certificate and key files of a handle. */
uint64_t client__tls_state(const struct orlop *h);
/* Reads the files that have changed, if a check is due. */
void client__renew(struct orlop *h);

/* ---- endpoints.c ---- */

struct endpoint {
        char *url;
        struct http_endpoint at; /* borrows url */
        char *uuid;              /* the cluster that must answer there; null: the caller gave the address */
};
struct endpoints;
/* The list for "URL,URL,…". Handles share it if `text` and `trust`, their TLS settings, are the same. */
MUST_CHECK struct err *client__endpoints_open(const char *text, const char *trust, struct endpoints **ret);
/* Null is fine. */
void client__endpoints_close(struct endpoints *l);
/* How many addresses are known. */
unsigned client__endpoints_count(const struct endpoints *l);
/* Whether any of them is https. */
bool client__endpoints_tls(const struct endpoints *l);
/* Whether any of them has ever answered this process. */
bool client__endpoints_reached(const struct endpoints *l);
/* The endpoint in use; lives as long as the list. */
const struct endpoint *client__endpoint(const struct endpoints *l);
/* Moves on to another endpoint; false if there is none. */
bool client__endpoint_failed(struct orlop *h, const struct endpoint *failed);
/* Returns to an endpoint that the caller listed earlier, if a probe is due and finds it ready. */
void client__endpoint_fail_back(struct orlop *h);
/* Notes a response. True if the caller should now read the cluster map for client__endpoints_learn(). */
bool client__endpoint_answered(struct orlop *h);
/* Adds the proxies of a cluster map, given as JSON. */
void client__endpoints_learn(struct endpoints *l, struct str cluster_map, bool tls);

/* ---- retry.c ---- */

/* The `cancelled` of a pause. Its argument is the handle. */
bool client__wait_is_cancelled(void *h);
/* Whether the same request may succeed later. */
bool client__is_transient(enum orlop_code code);
/* The Retry-After of the last error response on this thread, or 0. The public struct orlop_error has no room for the value. */
extern _Thread_local unsigned client__retry_after_s;
/* The pause after a rate limit has refused this thread's request, which was refused `refusals` times before. */
int64_t client__limit_pause_ns(unsigned refusals);
/* The waits of one call. */
struct client_retry {
        struct backoff outage;
        unsigned refusals; /* by a rate limit */
};
/* Pauses and returns true if a call that ended with *code is to be repeated. *r starts as zeros. An interruption sets CANCELLED. */
bool client__retry(struct orlop *h, struct client_retry *r, enum orlop_code *code, struct orlop_error *ret_error);
/* Pauses and returns true if a call that was redirected to a dead node is to be repeated (ORLOP_RETRY_FAILOVER). */
bool client__await_failover(struct orlop *h);
/* A call has succeeded after that wait, so the next failure gets a whole wait again. */
void client__failover_done(struct orlop *h);

/* ---- process.c ---- */

/* Guards what handles share; it is held across fork(). */
struct mutex *client__process_lock(void);
/* From its opening to its end a handle is known here. */
void client__handle_add(struct orlop *h);
/* The last one takes the kept memory along. */
void client__handle_remove(struct orlop *h);
/* Another number in each process that was forked: tells a child that something was begun by its parent. */
unsigned client__process(void);
/* Room for so many bytes in an empty buffer, which turns bad without: kept memory, or new. */
void client__memory_take(struct buf *b, size_t want);
/* Keeps a buffer's memory for the next answer, or frees it. Leaves the buffer empty. */
void client__memory_give(struct buf *b);

/* Of a thread of liborlop's own: ends its requests when it becomes true. Null on the caller's threads. */
extern _Thread_local const atomic_bool *client__stop;

/* Set during a request inside another request, which must not consume the caller's interruption. */
extern _Thread_local bool client__nested;

/* Whether whoever waits for this thread has lost patience. */
bool client__interrupted(void *h);

/* ---- owners.c ---- */

/* The targets of a cluster. Immutable. */
struct owners {
        _Atomic unsigned refs;
        unsigned n;
        json_t *doc;      /* its texts are the ids */
        const char **ids;
        _Atomic(char *) *places; /* of client_request; each owned */
        uint32_t *weights;       /* behind the digests */
        uint64_t digests[];
};
/* The owners that were last requested, or null if they have expired. End with client__owners_unref(). */
struct owners *client__owners_known(struct orlop *h);
/* Null is fine. */
void client__owners_unref(struct owners *o);
/* They were wrong: the next who wants them asks again. */
void client__owners_forget(struct orlop *h);
/* The place of each item's owner among them. */
void client__owners_of(const struct owners *o, struct bck b, const struct orlop_item *items,
                       size_t n, uint16_t *ret);
/* Sets a place that is still null to the "http://host:port" of a URL. */
void client__place_note(_Atomic(char *) *place, const char *url);

/* ---- owners_request.c ---- */

/* The current owners, or null if they are of no use. End with client__owners_unref().
 * *ret_cancelled: the caller has interrupted the request for them. */
struct owners *client__owners(struct orlop *h, bool *ret_cancelled);
/* client__send() for a read of one object, which may skip the endpoint's redirect. */
enum orlop_code client__send_read(struct orlop *h, struct client_request *rq, const struct orlop_bucket *b, const char *object,
                                  struct http_reply **ret, struct orlop_error *ret_error);

/* ---- shortcuts.c ---- */

/* The URL to which a read can go instead of the endpoint, or null. The caller frees it. */
char *client__shortcut(struct orlop *h, const struct client_request *rq);
/* Notes that the endpoint has redirected a request to this absolute URL, at its object's owner. */
void client__shortcut_learn(struct orlop *h, const struct client_request *rq, const char *location);
/* Makes all reads begin at the endpoint for a while. */
void client__shortcut_failed(struct orlop *h);
/* Frees the handle's signed URLs. */
void client__shortcuts_free(struct orlop *h);

/* ---- get.c ---- */

/* As orlop_get() for a whole object into memory, but the caller does the waiting and repeating. CONFLICT: it has another size. */
enum orlop_code client__get_sized(struct orlop *h, const struct orlop_bucket *b, const char *object, char *p, size_t size);

/* ---- batch.c ---- */

struct client_question {
        const struct orlop_item *items;
        size_t n;
        const char *format; /* ".tar" … */
        const char *target; /* who puts the answer together; null: any */
        _Atomic(char *) *place; /* of the target; may be null */
        bool missing_ok;
        bool no_wait, no_limit_wait; /* as in client_request */
        const char *etl, *etl_args; /* what contents pass through; may be null */
        bool plans;         /* the server may omit large erasure-coded objects (docs/format/read-plan.md) */
        bool sums;          /* each member's header has the checksum of the object, if the server can say it */
};
/* Sends a get-batch request; the answer is the archive. */
enum orlop_code client__batch_ask(struct orlop *h, const struct orlop_bucket *b,
                                  const struct client_question *q, struct http_reply **ret,
                                  struct orlop_error *ret_error);

/* ---- batch_answer.c ---- */

#define CLIENT_BATCH_MAX ((size_t)1 << 30)  /* of a response with several items */
#define CLIENT_SAMPLE_MAX ((size_t)1 << 40) /* of a response with one item; memory ends earlier */

/* Bounds the memory that the responses of one batch take together. Any thread. */
struct client_allowance {
        size_t most;
        _Atomic size_t wanted;
        _Atomic size_t exceeded; /* 0, or a value of `wanted` above `most`: the batch is abandoned, and may need even more */
};
/* Adds bytes to `wanted`. False: the allowance is exceeded. Null allows everything. */
bool client__allowance_take(struct client_allowance *a, size_t bytes);

/* What one request brings of a batch. */
struct client_part {
        const char *target; /* null: any */
        _Atomic(char *) *place;
        const struct orlop_item *items;
        struct str *contents; /* of the items: places in the archive; p null: missing, or with n > 0 omitted */
        size_t n;
        struct buf *archive;
        struct client_allowance *allowance; /* may be null */
};
/* Fills the part's archive and contents. MALFORMED, BAD_CHECKSUM, TOO_LARGE, or the network's. */
MUST_CHECK struct err *client__batch_answer(struct http_reply *reply, const struct orlop_bucket *b,
                                            const struct client_part *part, bool plans);

/* ---- batch_get.c ---- */

struct pool;
/* Threads that ask further targets, made when needed; end with pool_free(). Null: out of memory. */
struct pool *client__helpers_new(void);
struct client_batch_options {
        bool missing_ok;
        const char *etl, *etl_args; /* may be null */
        struct pool *helpers;       /* of who asks again and again; null: some for this call */
        bool plans;                 /* large erasure-coded objects are read from their slices */
        struct client_allowance *allowance; /* may be null */
        /* Null, or the caller waits for rate limits. A batch that takes several requests in a row then calls this function after
         * status 429, and repeats only the refused request if the result is true. */
        bool (*wait_for_limit)(void *arg, enum orlop_code *code, struct orlop_error *error);
        void *wait_arg;
};
/* One attempt of orlop_batch_get_through(). ret_error must not be null. */
enum orlop_code client__batch_get(struct orlop *h, const struct orlop_bucket *b,
                                  const struct orlop_item *items, size_t n,
                                  const struct client_batch_options *o, struct orlop_batch **ret,
                                  struct orlop_error *ret_error);

/* ---- errors.c ---- */

/* Fills *ret (may be null); returns code. */
enum orlop_code client__error(struct orlop_error *ret, enum orlop_code code, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* From a local or network error; frees it. */
enum orlop_code client__error_of(struct orlop_error *ret, struct err *e);
/* From an answer with status 400 or above; text is its body (for HEAD: the Hdr-Error header). */
enum orlop_code client__error_status(struct orlop_error *ret, int status, struct str text);
/* The endpoint is a port of S3. */
enum orlop_code client__error_s3(struct orlop_error *ret, const char *endpoint);

/* ---- request.c ---- */

/* A request for "/v1/<part>"; end with client__request_fini. */
void client__request_init(struct client_request *rq, const char *method, const char *path);
/* Frees what it holds. */
void client__request_fini(struct client_request *rq);
/* Appends "/" and the percent-encoded text to the path (before any query); slashes inside are kept. */
void client__path_add(struct client_request *rq, const char *text);
/* Appends key=value, the value percent-encoded. */
void client__query_add(struct client_request *rq, const char *key, const char *value);
/* provider= and namespace= of a bucket. */
void client__query_bucket(struct client_request *rq, const struct orlop_bucket *b);
/* How long a server may be silent while it sends so many bytes to the cloud of this bucket. 0 without a cloud or a length. */
int64_t client__cloud_ns(const struct orlop_bucket *b, int64_t bytes);
/* Appends a header line. Values with control bytes make the request fail. */
void client__header_add(struct client_request *rq, const char *name, const char *value);
/* The envelope {"action":…,"name":…,"value":…} in b; value is JSON text or null. */
void client__envelope(struct buf *b, const char *action, const char *name, const char *value);
/* "ais/@#/bucket/" or with object; what bck_to and object_to carry. */
void client__uname(struct buf *b, const struct orlop_bucket *bck, const char *object);
#define AUTO_REQUEST __attribute__((cleanup(client__request_fini)))

/* ---- send.c ---- */

/* One attempt at the node with this "http://host:port", or at the endpoint if that is empty. Errors as below. */
enum orlop_code client__send_at(struct orlop *h, struct str node, struct client_request *rq,
                                struct http_reply **ret, struct orlop_error *error);
/* Sends, follows redirects, fails over and retries; the head of the final answer. Status 400 and above are errors. */
enum orlop_code client__send(struct orlop *h, struct client_request *rq, struct http_reply **ret, struct orlop_error *ret_error);
/* As client__send; the whole body (at most 256 MiB) goes into b, which may be null to drop it. Returns headers by *ret_reply if not null. */
enum orlop_code client__do(struct orlop *h, struct client_request *rq, struct buf *b, struct http_reply **ret_reply,
                           struct orlop_error *ret_error);
/* Copies a header's value, truncating; "" if absent. */
void client__copy_header(const struct http_reply *r, const char *name, char *dst, size_t size);
/* Facts of an object from the headers of an answer. */
void client__info(const struct http_reply *r, struct orlop_info *ret);

#endif
