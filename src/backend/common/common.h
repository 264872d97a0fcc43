/* backend/common/common.h: what every kind of cloud is asked for, and what all of them share. */
#ifndef ORLOP_BACKEND_COMMON_H
#define ORLOP_BACKEND_COMMON_H

#include <stdatomic.h>

#define LOG_FOLDER "backend"
#include "backend/backend.h"
#include "backend/common/outage.h"
#include "backend/condition.h"
#include "base/json.h"
#include "base/log.h"
#include "base/xml.h"
#include "net/http_parse.h"
#include "net/http_client.h"
#include "net/http_proxy.h"
#include "os/thread.h"

struct aws;
struct azure;
struct gcp;
struct hf;
struct oci;
struct clusters;
struct s3_sig_signer;
struct tls_ctx;

struct backends {
        struct arena arena; /* of o */
        struct backend_options o;
        struct http_proxies proxies;
        struct tls_ctx *tls; /* null: the system's authorities are enough */
        struct http_client *brief;   /* like the next one, with timeouts of a few seconds */
        struct http_client *trusted; /* to what whoever runs the node has named; by its proxies. The others go directly: */
        struct http_client *judged;  /* to endpoints that a bucket names */
        struct http_client *near;    /* to other clusters, and to who tells this machine who it is */
        struct http_client_options trusted_options;
        struct aws *aws;
        /* This node's own AWS keys and region, and their session token, in the arena: Google accepts them as an identity. */
        struct err *(*aws_identity)(struct backends *be, struct arena *a, struct s3_sig_signer *ret, struct str *ret_session);
        struct azure *azure;
        struct gcp *gcp;
        struct oci *oci;
        struct hf *hf;
        struct clusters *clusters;
        atomic_uint targets; /* that ask clouds side by side */
        atomic_bool disabled[PROVIDER_COUNT]; /* by disable-backend */
        struct mutex pace_lock; /* RANK_LEAF */
        struct pace {
                int64_t next_ns;   /* when the next request may go out */
                int64_t gap_ns;    /* between requests, while the cloud takes fewer than the limit allows; else 0 */
                int64_t slowed_ns; /* when gap_ns was last raised */
                int64_t void_ns;   /* turns that were assigned up to then no longer count */
                int64_t sent_ns;   /* when the last request went out */
                uint64_t bid;      /* of the last turn, as is the next member */
                int64_t limit_ns;  /* between requests, at the configured rate */
        } pace[256];
        struct cloud_outage outages[256];
        struct mutex probes_lock; /* RANK_LEAF */
        struct cloud_probe {
                uint64_t key; /* of a bucket, its endpoint and a trait (traits.h) */
                int64_t until_ns;
                bool has;
        } probes[1024];
        size_t probes_made;
        backend_throttled_fn *on_throttled; /* may be null */
        void *on_throttled_arg;
        backend_limit_fn *limit_now; /* may be null */
        void *limit_now_arg;
};

/* ---- what each kind of place is asked for ---- */

/* The request that carries a condition. */
enum cloud_step { CLOUD_PUT, CLOUD_COMPLETE, CLOUD_DELETE };
/* The condition of a change, and what its attempts have shown. */
struct cloud_condition {
        struct backend_condition wanted;
        enum cloud_step step;
        struct backend_condition dropped; /* a guard that the store has rejected */
        bool unanswered;  /* an attempt may have taken effect */
        bool unsupported; /* the store says so */
        bool unquoted;    /* the ETag is sent without quotes */
        bool conflict;    /* another change of the object was in progress */
        bool withheld;    /* it is checked by HEAD, but not sent: the store refuses it when it holds */
        unsigned refusals; /* attempts that got 412, although a HEAD then showed that it holds */
        uint64_t seen;    /* identifies the object that the last such HEAD found */
        bool ignored;     /* the store is known not to enforce it */
        bool was_invalid; /* an attempt with this guard got 400 */
};
/* The step that makes a write of this size visible. */
enum cloud_step backend__put_step(uint64_t size);

/* A write under way. */
struct backend_put {
        struct backends *be;
        const struct backend_ops *ops;
        const struct bucket *bucket;
        struct str name;
        const struct backend_source *source;
        const struct backend_about *about;
        struct cloud_condition condition;
        struct arena arena;
        struct http_header *headers; /* the object's */
        unsigned nheaders;
        struct str lines;  /* the same as lines of a head; whichever its kind needs */
        struct str upload; /* p null: one request. Else its parts: */
        uint64_t step;
        unsigned nparts;
        struct str *etags; /* heap, texts too */
        atomic_uint next;
        atomic_bool failed;
        struct err *err; /* of who has set `failed` */
};

/* As the functions of backend.h that are called so. */
typedef struct err *backend_bucket_head_fn(struct backends *be, const struct bucket *b,
                                           struct arena *a, struct str *ret_region);
typedef struct err *backend_bucket_create_fn(struct backends *be, const struct bucket *b);
typedef struct err *backend_bucket_names_fn(struct backends *be, const struct bck *of,
                                            struct arena *a, struct str **ret, unsigned *ret_n);
typedef struct err *backend_buckets_fn(struct backends *be, const struct bck *of, struct arena *a,
                                       struct bck **ret, size_t *ret_n);
typedef struct err *backend_list_fn(struct backends *be, const struct bucket *b,
                                    const struct backend_list *l, struct arena *a,
                                    struct backend_entry **ret, unsigned *ret_n, bool *ret_more);
typedef struct err *backend_head_fn(struct backends *be, const struct bucket *b, struct str name,
                                    struct arena *a, struct backend_object *ret);
/* A part of an object, if it is still this one. */
struct backend_range {
        const struct backend_object *of;
        uint64_t offset, length; /* > 0 */
};
/* range null: all. Else ret->etag is that of the object, however it is asked for. */
typedef struct err *backend_get_fn(struct backends *be, const struct bucket *b, struct str name,
                                   const struct backend_range *range, struct arena *a, struct backend_object *ret,
                                   struct http_reply **ret_body);
/* NOT_FOUND: absent already. */
typedef struct err *backend_delete_fn(struct backends *be, const struct bucket *b, struct str name,
                                      struct cloud_condition *condition);
/* Finds out whether the store would enforce this condition, and sets x->ignored. */
typedef struct err *backend_ignores_fn(struct backends *be, const struct bucket *b, struct str name,
                                       struct cloud_condition *x);
/* now: what the object is. */
typedef struct err *backend_set_custom_fn(struct backends *be, const struct bucket *b,
                                          struct str name, const struct backend_object *now,
                                          struct str custom, bool merge);
typedef struct err *backend_get_tags_fn(struct backends *be, const struct bucket *b, struct str name, struct arena *a,
                                        struct str *ret);
typedef struct err *backend_set_tags_fn(struct backends *be, const struct bucket *b, struct str name, struct str tags);
typedef struct err *backend_pass_fn(struct backends *be, const struct bucket *b,
                                    const struct backend_signed *rq, struct arena *a,
                                    struct http_reply **ret);
/* A step of a write. */
typedef struct err *backend_step_fn(struct backend_put *p);
/* Its last step. */
typedef struct err *backend_end_fn(struct backend_put *p, struct arena *a,
                                   struct backend_object *ret);
/* Sends one part; several threads. The tag is heap. */
typedef struct err *backend_part_fn(const struct backend_put *p, unsigned number, uint64_t offset,
                                    uint64_t length, struct str *ret_etag);

struct backend_ops {
        backend_bucket_head_fn *bucket_head;
        backend_bucket_create_fn *bucket_create, *bucket_destroy; /* both may be null */
        backend_bucket_names_fn *bucket_names;
        backend_buckets_fn *buckets; /* replaces bucket_names where buckets have namespaces */
        backend_list_fn *list; /* the arena is its own */
        backend_head_fn *head;
        backend_get_fn *get;
        backend_delete_fn *remove;
        backend_ignores_fn *ignores; /* null: conditions are always enforced */
        backend_set_custom_fn *set_custom;
        backend_get_tags_fn *get_tags; /* both may be null */
        backend_set_tags_fn *set_tags;
        backend_pass_fn *pass;     /* may be null */
        backend_step_fn *describe; /* makes the headers; then either */
        backend_end_fn *whole;     /* all at once, or */
        backend_step_fn *start;    /* an upload, whose id is p->upload from then on, */
        backend_part_fn *part;     /* null: start and complete send the data themselves */
        backend_end_fn *complete;
        backend_step_fn *abort;
        bool condition_at_start; /* an upload gets its condition in start, not in complete */
};
/* Those of where a bucket lives. */
const struct backend_ops *backend__ops_of(const struct bck *b);
/* One attempt of a delete. */
MUST_CHECK struct err *backend__remove(struct backends *be, const struct bucket *b, struct str name,
                                       struct cloud_condition *x);
/* Precedes a conditional change. NOT_IMPLEMENTED, as in condition.h. */
MUST_CHECK struct err *backend__admit_condition(struct backends *be, const struct bucket *b,
                                                struct str name, struct cloud_condition *x);
/* Compares the condition with the object as it is now. PRECONDITION. */
MUST_CHECK struct err *backend__check_condition(struct backends *be, const struct bucket *b, struct str name, const struct cloud_condition *x);
/* Reads a guard from the cloud. It is IF_ANY if the node cannot read the object. Its strings are in a. */
MUST_CHECK struct err *backend__read_guard(struct backends *be, const struct bucket *b,
                                           struct str name, struct arena *a,
                                           struct backend_condition *ret);
/* Whether to repeat a change, because the store has refused only the form of its condition. It can replace *e. True at most four times. */
bool backend__adapt_condition(struct backends *be, const struct bucket *b, struct str name, struct cloud_condition *x, struct err **e);

/* ---- call.c: requests ---- */

/* One request to the cloud of a bucket. Header names in lower case. */
struct cloud_call {
        struct backends *be;
        const struct bucket *bucket; /* its provider and properties say where to; */
        bool account;                /* the account is meant, and not the bucket */
        const char *method;
        struct str key;   /* p null: no object */
        struct str path;  /* of those kinds that do not make it of the two above */
        struct str query; /* encoded */
        const struct http_header *headers;
        unsigned nheaders;
        struct str body;                     /* or, if it is set, */
        const struct backend_source *source; /* of this its part */
        uint64_t offset, length;
        bool is_signed;          /* by somebody else: this node is nobody */
        struct str signed_style; /* as in struct backend_signed */
        bool is_plain_s3;        /* of backend_s3_call(): the bucket is not one of this cluster */
        bool accept_gzip;        /* S3: an object that is stored compressed is sent as it is stored */
        bool resumable;          /* Google: 308 (chunk stored) and 499 (upload cancelled) are successes */
        /* If one of these is set, cloud_send() reads the response body, so that a failure in it is retried too. */
        const char *root; /* of the XML document */
        const struct xml_node **ret_xml;
        json_t **ret_json; /* json_decref() it */
        int *ret_status;   /* S3: of the last response; may be null */
        bool *ret_unanswered; /* as in struct backend_s3_call */
        struct cloud_condition *condition; /* set by cloud_add_condition() */
};
/* How one try of it goes out. */
struct cloud_try {
        struct http_client *client;
        struct http_endpoint at;
        struct str path, query, head;
        bool *ret_unsent; /* may be null; set if no connection could be opened */
};
/* Whether an error may pass, and how long the other side wants us to wait at least. */
struct cloud_again {
        bool again;
        bool silent; /* there was no answer in time: one more try is enough */
        bool sent;   /* the request reached cloud_exchange(); otherwise it failed while getting credentials */
        bool is_refusal; /* the status is 400 or 409, so the error's code says whether it is transient */
        bool throttled; /* the cloud asks for fewer requests */
        int64_t after_ns;
};
/* Sends one try; an answer may have any status. UNAVAILABLE: there is none. */
MUST_CHECK struct err *cloud_exchange(const struct cloud_call *c, const struct cloud_try *t,
                                      struct arena *a, struct cloud_again *ret_again,
                                      struct http_reply **ret);
/* What a refusal says about trying again: by its status and Retry-After. */
struct cloud_again cloud_patience(const struct http_reply *r);

/* MISSING_BACKEND: the bucket's provider is disabled. */
MUST_CHECK struct err *cloud_check_enabled(struct backends *be, const struct bucket *b);
/* Whether the method is GET or HEAD. */
bool cloud_is_read(const char *method);
/* Waits until a request may go out, if the bucket's rate is limited. Sets *turn_ns, at first 0, to when its turn was
 * assigned. CANCELLED. */
MUST_CHECK struct err *cloud_pace(struct backends *be, const struct bucket *b, const char *method, int64_t *turn_ns);
/* Adapts the bucket's rate to the outcome of a request; turn_ns is what cloud_pace() has set for it. */
void cloud_pace_adapt(struct backends *be, const struct bucket *b, const char *method, int64_t turn_ns, bool throttled);

/* Sleeps before a retry. False: a shutdown or the thread's token has cut the pause short. */
bool cloud_pause(int64_t ns);

/* A try from its beginning: signs, sends, and judges the answer. ret_again counts on an error. */
typedef struct err *cloud_once_fn(const struct cloud_call *c, void *arg, struct arena *a,
                                  struct cloud_again *ret_again, struct http_reply **ret);
/* Tries as often as it takes, and returns an answer of status 2xx, which the caller closes. */
MUST_CHECK struct err *cloud_send(const struct cloud_call *c, cloud_once_fn *once, void *arg,
                                  struct arena *a, struct http_reply **ret);
/* Reads a JSON document; json_decref() it. */
MUST_CHECK struct err *cloud_read_json(struct http_reply *r, json_t **ret);
/* The entity tag of a part that was sent, for backend_part_fn. */
MUST_CHECK struct err *cloud_part_tag(const struct http_reply *r, struct str *ret);
/* A bucket or an object is not there: which, says the code that came with it, or else the bucket. */
MUST_CHECK struct err *cloud_absent(const struct cloud_call *c, backend_bucket_head_fn *head, struct str code,
                                    struct arena *a);
/* Whether the last response to a request was 500. Such an error is UNAVAILABLE, and its cause is INTERNAL. */
bool cloud_failed_internally(const struct err *e);
/* Whether that response asked for fewer requests. Such an error is UNAVAILABLE, and its cause is RATE_LIMIT. */
bool cloud_was_throttled(const struct err *e);
/* The error for a response of the service `who`, with its own code and the first line of its message; both may be empty.
 * A code that means throttling, a transient failure or an archived object overrides `why`. */
MUST_CHECK struct err *cloud_refusal(const struct cloud_call *c, enum err_code why, const char *who, int status, struct str code, struct str message);
/* The code of an error for a status that no cloud means otherwise; NOT_FOUND for 404. */
enum err_code cloud_code(int status);

/* ---- condition.c ---- */

/* Adds the condition to the request that makes a change visible. quote: as for cloud_range(). */
MUST_CHECK struct err *cloud_add_condition(struct cloud_call *c, struct cloud_condition *x, const char *quote, struct arena *a);

/* ---- list.c ---- */

/* Behind which name a list goes on: behind a directory, behind all that lies in it. p null: out of memory. */
struct str cloud_after(const struct backend_list *l, struct arena *a);
/* Sorts entries and takes out those that do not lie behind a name; returns how many are left. */
unsigned cloud_sort(struct backend_entry *list, unsigned n, struct str after);

/* One response to a list request. The entries are in the order in which they came. */
struct cloud_page {
        struct backend_entry *entries;
        unsigned n;
        bool more;       /* the listing is truncated */
        struct str next; /* continuation token; may be empty */
};
/* Requests the page that starts after l->after or, if the token is not empty, at that token. */
typedef struct err *cloud_page_fn(struct backends *be, const struct bucket *b, const struct backend_list *l, struct str token,
                                  struct arena *a, struct cloud_page *ret);
/* backend_list_fn for services that can start after a name. It follows the tokens of empty pages. UNSUPPORTED: the
 * service does not list in bytewise order, so that paging by name would skip objects. */
MUST_CHECK struct err *cloud_list(cloud_page_fn *page, struct backends *be, const struct bucket *b, const struct backend_list *l,
                                  struct arena *a, struct backend_entry **ret, unsigned *ret_n, bool *ret_more);

/* Copies entries and their texts into the arena. */
MUST_CHECK struct err *cloud_copy_entries(const struct backend_entry *list, unsigned n, struct arena *a, struct backend_entry **ret);

/* Reads one object out of a list in JSON. */
typedef struct err *cloud_entry_fn(const json_t *item, struct arena *a, struct backend_entry *ret);
/* Reads a page in JSON: objects in this member, directories in "prefixes"; unsorted. */
MUST_CHECK struct err *cloud_json_entries(const json_t *page, const char *member, cloud_entry_fn *read, struct arena *a,
                                          struct backend_entry **ret, unsigned *ret_n);

/* ---- texts ---- */

/* a, or b if a is empty. */
struct str backend__first(struct str a, struct str b);
/* Without its quotes. */
struct str backend__unquote(struct str s);
/* A copy with ASCII letters in lower case; p null when the arena is full. */
struct str backend__lower(struct arena *a, struct str s);
/* Has the arena keep texts; none becomes "". */
MUST_CHECK struct err *backend__keep(struct arena *a, struct str *const *texts, size_t n);
/* As a head has it: v6 in brackets, the port unless it is the usual one. p null when full. */
struct str backend__host(struct arena *a, const struct http_endpoint *at);

/* ---- pairs.c ---- */

#define PAIRS_MAX 108u /* headers of an answer, and what is added */
struct pair {
        struct str key, value;
};
/* What is kept beside an object, while it is gathered. */
struct pairs {
        struct pair list[PAIRS_MAX];
        unsigned n;
};
/* Adds one, unless it is empty. Borrowed. */
void pairs_add(struct pairs *p, struct str key, struct str value);
/* The value of a key among packed ones; "" if it is not there. */
struct str pairs_get(struct str packed, struct str key);
/* Packs them (store/object.h), sorted, the first of each key. */
MUST_CHECK struct err *pairs_pack(struct pairs *p, struct arena *a, struct str *ret);

#define CLOUD_HEADERS_MAX 96u /* of the 100 that a client may send */
/* What is kept beside an object as the headers by which S3 is told: standard ones, and "x-amz-meta-…",
 * in lower case. What `custom` has counts, then what `under` has (p null: nothing); a pair without a
 * value takes its key away. INVALID: a pair that no header can carry. */
MUST_CHECK struct err *cloud_headers(const struct bucket *b, struct str custom, struct str under,
                                     struct arena *a, struct http_header **ret, unsigned *ret_n);

/* Adds the headers that ask for a range (null: none), and for that object alone. quote: what stands around an entity tag; null: the condition is said elsewhere. */
MUST_CHECK struct err *cloud_range(const struct backend_range *r, const char *quote, struct arena *a, struct cloud_call *c);
/* Adds what a write sent to be kept beside the object. */
MUST_CHECK struct err *cloud_sent_pairs(const struct backend_put *p, struct arena *a, struct pairs *ret);

/* Whether a header (in lower case) is one of a content that HTTP knows, and is kept with it. */
bool backend__is_standard(struct str header);
/* Whether a pair of an object is what the other side says itself, or means something here alone:
 * it is not sent. */
bool backend__is_theirs(struct str key);
/* Whether a pair is the ACL bucket-owner-full-control. S3 gets it as a header. Elsewhere the bucket's owner has that right anyway. */
bool backend__is_owner_acl(struct str key, struct str value);
/* Whether a key and its value can stand in a header. */
bool backend__fits(struct str key, struct str value);

/* ---- body.c ---- */

/* A part of a source as the body of a request. */
struct backend_body {
        const struct backend_source *source;
        uint64_t offset, left, start, length;
        bool failed; /* the error is ours, not the network's */
};
/* Has rq send it; b lives until then. source null: rq->body stays. */
void backend__body(struct backend_body *b, const struct backend_source *source, uint64_t offset,
                   uint64_t length, struct http_client_request *rq);

/* Checksum of a part of a source, or, when that is null, of the body. */
MUST_CHECK struct err *cloud_digest(const struct cloud_call *c, enum cksum_type type,
                                    char hex[static CKSUM_HEX_MAX]);

/* MD5 of the same, in base64 as headers have it. */
MUST_CHECK struct err *cloud_md5(const struct cloud_call *c, struct arena *a, struct str *ret, struct str *ret_hex);
/* Hex of a checksum of n bytes that came in base64; "" if it is none. */
struct str cloud_hex(struct str base64, size_t n, struct arena *a);

/* Ends the opening of an object whose head has been read with this outcome: fills in its size, and
 * hands r over or closes it. */
MUST_CHECK struct err *backend__opened(struct http_reply *r, struct err *e,
                                       struct backend_object *ret, struct http_reply **ret_reply);

/* As cloud_headers() for a write to a cloud that has tags, which become x-amz-tagging. */
MUST_CHECK struct err *cloud_headers_with_tags(const struct backend_put *p, struct arena *a, struct http_header **ret, unsigned *ret_n);

/* ---- tags.c ---- */

/* The tags in a document's <TagSet>. */
MUST_CHECK struct err *cloud_tags_read(const struct xml_node *root, struct arena *a, struct str *ret);
/* A document with this root and a <TagSet>. */
MUST_CHECK struct err *cloud_tags_write(const char *root, struct str tags, struct arena *a, struct str *ret);
/* The same tags in an encoding that every cloud reads alike: without '+' and raw UTF-8. */
MUST_CHECK struct err *cloud_tags_encode(struct str tags, struct arena *a, struct str *ret);
/* Adds BACKEND_PAIR_TAG_COUNT, unless the text is no number above 0. */
void cloud_add_tag_count(struct pairs *p, struct str count);
/* The same for the tags that a write has sent. */
void cloud_add_sent_tag_count(struct pairs *p, struct str tags, struct arena *a);

#endif
