/* client/orlop.h: liborlop, the C client for Orlop's native API.
 *
 * A handle holds a base URL and a pool of keep-alive connections. Every call blocks until its response is complete. Any number
 * of threads can use a handle at once. Redirects (301, 302, 303, 307, 308) are followed, and request bodies are sent again.
 *
 * After fork(), a child can keep using handles that were opened before; it makes its own connections. Epochs, uploads and
 * replies belong to the process that created them.
 *
 * Errors: each call returns an `enum orlop_code`, where ORLOP_OK = 0 is success, and describes a failure in *ret_error, which
 * may be null. Out-parameters are written only on success. Strings are NUL-terminated UTF-8; object names contain no NUL.
 * Memory: a call that allocates says how to free the result. Everything else belongs to the caller. */
#ifndef ORLOP_H
#define ORLOP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
#define ORLOP_ROOM(n) n
extern "C" {
#else
#define ORLOP_ROOM(n) static n /* the array has at least n elements */
#endif

enum orlop_code {
        ORLOP_OK,
        ORLOP_FAILED,      /* any other error from the server */
        ORLOP_INVALID,     /* an argument is wrong (HTTP 400) */
        ORLOP_NOT_FOUND,   /* no such bucket, object, job, node (404) */
        ORLOP_CONFLICT,    /* already exists, or a conflicting operation is running (409, 423) */
        ORLOP_DENIED,      /* credentials missing or not sufficient (401, 403) */
        ORLOP_CHECKSUM,    /* the data does not match its checksum */
        ORLOP_RANGE,       /* range outside the object (416) */
        ORLOP_BUSY,        /* starting, overloaded or rate-limited: try again later (429, 503) */
        ORLOP_NO_SPACE,    /* (507) */
        ORLOP_UNSUPPORTED, /* (405, 501) */
        ORLOP_CONNECTION,  /* no connection, or it was lost */
        ORLOP_TIMEOUT,     /* no response in time */
        ORLOP_CANCELLED,   /* a callback returned false */
        ORLOP_NO_MEMORY,
};

struct orlop_error {
        enum orlop_code code;
        int status;         /* HTTP status, or 0 if there was no response */
        char tcode[48];     /* the server's type code, "" if none */
        char message[1024]; /* one line for humans */
};

/* "not found", … */
const char *orlop_code_text(enum orlop_code code);

/* ---- names ---- */

#define ORLOP_BUCKET_MAX 64
#define ORLOP_OBJECT_MAX 1024

struct orlop_bucket {
        char name[ORLOP_BUCKET_MAX + 1];
        char provider[8];     /* "ais", "aws", "gcp", "azure", "oci" */
        char namespace_[104]; /* "@uuid#name", "" for the global one */
};

/* Parses "ais://bucket/object", "s3://…", "gs://…", "az://…", "oc://…", "ais://@uuid#ns/bucket/object" or plain
 * "bucket/object". The object part may be empty or a prefix. A scheme alone ("ais://") gives an empty bucket name. */
enum orlop_code orlop_uri_parse(const char *uri, struct orlop_bucket *ret_bucket, char ret_object[ORLOP_ROOM(ORLOP_OBJECT_MAX + 1)],
                                struct orlop_error *ret_error);
/* Whether the text starts with one of the schemes above. */
bool orlop_uri_has_scheme(const char *text);
/* "ais://bucket" or "ais://bucket/object" (object may be null); buf always terminated; returns buf. */
const char *orlop_uri_text(const struct orlop_bucket *b, const char *object, char *buf, size_t size);

/* ---- the handle ---- */

struct orlop_options {
        const char *endpoint;   /* "http://host:port" or "https://…", or several of one cluster with commas between them: when one fails,
                                 * the next is used. Null: ORLOP_ENDPOINT, else AIS_ENDPOINT, else http://127.0.0.1:8080 */
        const char *token;      /* bearer token; null: that of token_file, else ORLOP_TOKEN, AIS_AUTHN_TOKEN, the file AIS_AUTHN_TOKEN_FILE, none */
        const char *
                token_file; /* file with a token, or with AIStore's {"token": "…"}; read again when it changes. Null: see token */
        const char *ca_file;    /* CA certificates in PEM; null: ORLOP_CA_FILE, else the system's. ORLOP_CERT and
                                 * ORLOP_CERT_KEY, or else AIS_CRT and AIS_CRT_KEY, name the files of a client certificate */
        bool insecure;          /* do not verify certificates */
        unsigned timeout_ms;    /* to connect, and without progress; 0: 60,000 */
        unsigned connections;   /* maximum number of idle connections; 0: 64, and for batches 4 more per target */
        const char *user_agent; /* null: "orlop/VERSION" */
        /* If not null, called several times a second on the thread of a call that waits for the server. Returning true cancels
         * that call with CANCELLED. */
        bool (*interrupted)(void *arg);
        void *interrupted_arg;
};
struct orlop;

/* Creates a handle. It opens no connection yet. */
enum orlop_code orlop_open(const struct orlop_options *o, struct orlop **ret, struct orlop_error *ret_error);
/* As orlop_open(). But unless the options or the environment have a token or a client certificate, the handle uses what
 * `orlop login` and `orlop profile set` have saved for its endpoint, and reads the login again after a 401. If no endpoint is
 * named, ORLOP_PROFILE selects one, and the environment's token is ignored.
 * login: null, or orlop_login() of a handle whose orlop_endpoints() are the endpoint. */
enum orlop_code orlop_open_saved(const struct orlop_options *o, const char *login,
                                 struct orlop **ret, struct orlop_error *ret_error);
/* The endpoint whose saved login the handle uses if there is one. Null: it does not use saved logins. */
const char *orlop_login(const struct orlop *h);
/* Frees the handle. No call may be in progress. Null is allowed. */
void orlop_close(struct orlop *h);
/* The base URL in use. */
const char *orlop_endpoint(const struct orlop *h);
/* All endpoints that the handle knows, as a text for orlop_options.endpoint in another process; free() it. Null: out of memory. */
char *orlop_endpoints(const struct orlop *h);
/* The bearer token in use, or "" if there is none; free() it. Null: out of memory. */
char *orlop_token(struct orlop *h);
#define ORLOP_RETRY_DISCOVER 1u /* read the cluster map once a minute, and fail over to its proxies too; they get the token */
#define ORLOP_RETRY_FIRST 2u    /* also wait for endpoints that have never responded; otherwise a wrong address fails at once */
#define ORLOP_RETRY_FAILOVER 4u /* if a redirect leads to a dead node, wait up to 10 s for its failover, whatever the patience */
#define ORLOP_RETRY_LIMITS 8u   /* wait as long as a rate limit refuses a call (status 429), whatever the patience */
/* While the cluster is unreachable or busy, calls are repeated for patience_ms. Reads, puts, copies, deletes and upload parts
 * are always safe to repeat; other calls are repeated only if they had no effect. The default is 0 with
 * ORLOP_RETRY_FAILOVER, or the duration in ORLOP_RETRY ("2m") with the other two flags. */
void orlop_set_retry(struct orlop *h, unsigned patience_ms, unsigned flags);
/* Sets a function that learns of waits for a rate limit. Call this before the handle is used. The message names the limit.
 * With ORLOP_RETRY_LIMITS, `waiting` runs on the calling thread throughout a pause, and cancels the call by returning false.
 * For an epoch, `waiting` runs on the reader's thread after each refusal, and its result is ignored. */
void orlop_on_limit(struct orlop *h, bool (*waiting)(void *arg, const char *message), void *arg);
/* From now on, gets, copies and lists compare cached copies with their cloud, and never return a stale one. This costs one
 * request to the cloud for each cached object that is read. It has no effect on other buckets. */
void orlop_set_latest(struct orlop *h, bool latest);
/* The time that orlop_set_retry() or ORLOP_RETRY has set. */
unsigned orlop_patience_ms(const struct orlop *h);
/* "0.1.0" */
const char *orlop_version(void);

/* ---- any request of the API ---- */

struct orlop_reply;
struct orlop_source;
struct orlop_call {
        const char *method;    /* "GET", … */
        const char *path;      /* "/v1/daemon", already percent-encoded */
        const char *query;     /* "what=smap", encoded, or null */
        const char *node_id;   /* null, or the node to relay to: path must then start with /v1/reverse */
        const char *json;      /* request body, or null */
        const char *action;    /* or a message with this action as body … */
        const char *name;      /* … its name (null: none) … */
        const char *value;     /* … and value, as JSON text (null: none) */
        const char *header[4]; /* further "Name: value" lines, the unused null */
};
/* Sends a request whose response fits in memory (at most 256 MiB). Free *ret with orlop_reply_free. A status of 400 or above is
 * an error. */
enum orlop_code orlop_call(struct orlop *h, const struct orlop_call *c, struct orlop_reply **ret, struct orlop_error *ret_error);
/* Like orlop_call(), for large bodies. Sends `body`, or if that is null, the body in `c`. Passes the response body to write(),
 * which returns false to cancel; if write is null, the body is discarded. A truncated response is an error. */
enum orlop_code orlop_call_stream(struct orlop *h, const struct orlop_call *c, const struct orlop_source *body,
                                  bool (*write)(void *arg, const void *p, size_t n), void *arg,
                                  struct orlop_error *ret_error);
/* The HTTP status of the response. */
int orlop_reply_status(const struct orlop_reply *r);
/* Its body, NUL-terminated; *ret_n (may be null) the length. */
const char *orlop_reply_body(const struct orlop_reply *r, size_t *ret_n);
/* A header's value, null if absent. */
const char *orlop_reply_header(const struct orlop_reply *r, const char *name);
/* Null is allowed. */
void orlop_reply_free(struct orlop_reply *r);

/* ---- buckets ---- */

/* Creates a bucket. props_json is a partial set of properties, or null. CONFLICT: it already exists. */
enum orlop_code orlop_bucket_create(struct orlop *h, const struct orlop_bucket *b, const char *props_json, struct orlop_error *ret_error);
/* Deletes a bucket with all its objects. */
enum orlop_code orlop_bucket_remove(struct orlop *h, const struct orlop_bucket *b, struct orlop_error *ret_error);
/* Starts renaming; *ret_job gets the job's identifier. */
enum orlop_code orlop_bucket_rename(struct orlop *h, const struct orlop_bucket *from, const struct orlop_bucket *to, char ret_job[ORLOP_ROOM(64)],
                                    struct orlop_error *ret_error);
/* Starts a job that copies the objects with `prefix` (null: all), and adds `prepend` (null: nothing) before their names. */
enum orlop_code orlop_bucket_copy(struct orlop *h, const struct orlop_bucket *from, const struct orlop_bucket *to, const char *prefix,
                                  const char *prepend, char ret_job[ORLOP_ROOM(64)], struct orlop_error *ret_error);
/* Its properties as JSON text; free() it. */
enum orlop_code orlop_bucket_props(struct orlop *h, const struct orlop_bucket *b, char **ret_json, struct orlop_error *ret_error);
/* Whether both names lead to the same objects, by backend_bck or by an attached cluster's alias. Requires HEAD-BUCKET. */
enum orlop_code orlop_bucket_same(struct orlop *h, const struct orlop_bucket *a,
                                  const struct orlop_bucket *b, bool *ret,
                                  struct orlop_error *ret_error);
/* Changes properties by a partial JSON object; ret_job "" when no job was started. */
enum orlop_code orlop_bucket_props_set(struct orlop *h, const struct orlop_bucket *b, const char *props_json, char ret_job[ORLOP_ROOM(64)],
                                       struct orlop_error *ret_error);
/* Sets all properties to the cluster's defaults. */
enum orlop_code orlop_bucket_props_reset(struct orlop *h, const struct orlop_bucket *b, struct orlop_error *ret_error);
/* Calls fn for each bucket of a provider (null: all); fn returns false to stop (CANCELLED). */
enum orlop_code orlop_bucket_list(struct orlop *h, const char *provider, bool (*fn)(void *arg, const struct orlop_bucket *b), void *arg,
                                  struct orlop_error *ret_error);

struct orlop_summary {
        struct orlop_bucket bucket;
        uint64_t objects, bytes, min_size, avg_size, max_size, disk_bytes;
        unsigned used_pct;
};
/* Counts one bucket (b) or all (null) below a prefix (null: all); waits for the server's job. fn as above. */
enum orlop_code orlop_bucket_summary(struct orlop *h, const struct orlop_bucket *b, const char *prefix,
                                     bool (*fn)(void *arg, const struct orlop_summary *s), void *arg, struct orlop_error *ret_error);

/* ---- listing ---- */

#define ORLOP_LIST_RECURSIVE 1u  /* else one level: deeper names appear as directories "dir/" */
#define ORLOP_LIST_DETAILS 2u    /* checksum, version, access time, custom metadata, location too; else name and size */
#define ORLOP_LIST_FEW 4u        /* only the first ORLOP_FEW entries */
#define ORLOP_LIST_CONTENT 8u    /* checksum, version, custom metadata and last write too: half the work of all details */
#define ORLOP_LIST_CACHED 16u    /* of a cloud bucket, only the objects that the cluster has cached */
#define ORLOP_LIST_FRACTIONS 32u /* times have nine digits after the seconds */
#define ORLOP_FEW 4u
struct orlop_entry {
        const char *name;
        uint64_t size;
        bool dir;
        const char *checksum, *version, *atime, *custom, *location; /* "" if not known */
        unsigned copies;
        const char *modified; /* last write, as RFC 3339; "" if not known */
        bool chunked;         /* it is stored in several files, which may be on several disks */
};
/* Calls fn for each object whose name begins with `prefix` (null: all), in order, page by page; fn returns false to stop (CANCELLED).
 * `start_after` (null: from the start) is exclusive. */
enum orlop_code orlop_list(struct orlop *h, const struct orlop_bucket *b, const char *prefix, const char *start_after, unsigned flags,
                           bool (*fn)(void *arg, const struct orlop_entry *e), void *arg, struct orlop_error *ret_error);

/* ---- objects ---- */

struct orlop_info {
        uint64_t size;
        char cksum_type[16], cksum_value[132]; /* "" if the bucket stores no checksums */
        char version[64];
        char etag[160], last_modified[40];
        char location[256];
        int64_t atime_ns;
        unsigned copies;
        bool present;
        unsigned ncustom;
        char custom[2560]; /* "key=value" strings, each terminated by NUL; those that do not fit are left out */
};

/* A body to send. read() fills up to n bytes and sets *ret_n (0: end) and returns false to cancel. rewind() goes back to the start for a redirect or a
 * second attempt; null: the body can be sent once only. */
struct orlop_source {
        int64_t length; /* -1: not known */
        bool (*read)(void *arg, void *p, size_t n, size_t *ret_n);
        bool (*rewind)(void *arg);
        void *arg;
};
/* A source that reads bytes in memory. `state` must outlive it. */
struct orlop_memory {
        const char *p;
        size_t n, pos;
};
struct orlop_source orlop_source_memory(struct orlop_memory *state);

struct orlop_put_options {
        const char *cksum_type, *cksum_value; /* both or none: the server verifies before it commits */
        const char *const *custom;            /* "key=value", null-terminated list, or null */
        bool overwrite_unseen;                /* do not read the existing object's metadata (skip_vc) */
};
/* Stores an object, which gets none of the metadata of the object that it replaces.
 * o and ret_info may be null. ret_info describes what the server stored; its checksum type and value are ""
 * if the same data was already there. */
enum orlop_code orlop_put(struct orlop *h, const struct orlop_bucket *b, const char *object, const struct orlop_source *body,
                          const struct orlop_put_options *o, struct orlop_info *ret_info, struct orlop_error *ret_error);

struct orlop_get_options {
        int64_t offset, length;    /* length 0: to the end; negative offset: that many last bytes */
        const char *archive_path;  /* one member of an archive, or null */
        bool no_verify;            /* do not verify the data against the checksum in the response */
        /* Called once with the response's headers, before the first write; may be null. Returning false cancels. */
        bool (*on_info)(void *arg, const struct orlop_info *info, uint64_t body_length);
};
/* Reads an object into write(arg, …), which returns false to cancel. A whole object is verified against its checksum, so
 * CHECKSUM can be returned after the last write. */
enum orlop_code orlop_get(struct orlop *h, const struct orlop_bucket *b, const char *object, const struct orlop_get_options *o,
                          bool (*write)(void *arg, const void *p, size_t n), void *arg, struct orlop_info *ret_info,
                          struct orlop_error *ret_error);
/* Reads a range of n > 0 bytes straight into p, which saves a copy. `offset` is as in orlop_get_options. *ret_n is below n if the
 * object ends earlier. A response that exceeds n bytes is CANCELLED. After an error, the bytes at p are undefined. */
enum orlop_code orlop_get_into(struct orlop *h, const struct orlop_bucket *b, const char *object,
                               int64_t offset, void *p, size_t n, size_t *ret_n,
                               struct orlop_info *ret_info, struct orlop_error *ret_error);
/* Gets the size, checksum, version and metadata of an object. */
enum orlop_code orlop_head(struct orlop *h, const struct orlop_bucket *b, const char *object, struct orlop_info *ret_info,
                           struct orlop_error *ret_error);
/* The same, with all custom metadata in *ret_custom: "key=value" strings, each terminated by NUL, and then an empty one. Free it
 * with free(). */
enum orlop_code orlop_head_custom(struct orlop *h, const struct orlop_bucket *b, const char *object, struct orlop_info *ret_info,
                                  char **ret_custom, struct orlop_error *ret_error);
/* Removes an object; NOT_FOUND if absent. */
enum orlop_code orlop_remove(struct orlop *h, const struct orlop_bucket *b, const char *object, struct orlop_error *ret_error);
/* The next two calls change an object only if it still has `etag`, from orlop_head(). Otherwise they return CONFLICT with
 * the status 412.
 * UNSUPPORTED: the cluster, or the store behind it, cannot enforce the condition. */

/* Like orlop_put(), but not repeated after a lost response. A null `etag` requires that the object is absent. `custom` is as
 * in orlop_put_options. ret_info may be null; it has only the size if the object was replaced again at once. */
enum orlop_code orlop_put_if(struct orlop *h, const struct orlop_bucket *b, const char *object,
                             const char *etag, const struct orlop_source *body,
                             const char *const *custom, struct orlop_info *ret_info,
                             struct orlop_error *ret_error);
/* Like orlop_remove(). */
enum orlop_code orlop_remove_if(struct orlop *h, const struct orlop_bucket *b, const char *object,
                                const char *etag, struct orlop_error *ret_error);
/* Renames an object within its bucket. */
enum orlop_code orlop_rename(struct orlop *h, const struct orlop_bucket *b, const char *from, const char *to, struct orlop_error *ret_error);
/* Copies inside the cluster. */
enum orlop_code orlop_copy(struct orlop *h, const struct orlop_bucket *from, const char *from_object, const struct orlop_bucket *to,
                           const char *to_object, struct orlop_error *ret_error);
/* Like orlop_copy(), but replaces nothing. CONFLICT with status 412: the destination exists, possibly because this call has
 * stored it and was repeated after a lost response. UNSUPPORTED: a node has a release before 0.8.0. */
enum orlop_code orlop_copy_if_absent(struct orlop *h, const struct orlop_bucket *from, const char *from_object,
                                     const struct orlop_bucket *to, const char *to_object, struct orlop_error *ret_error);
/* The outcome of orlop_copy_what_fits(). */
struct orlop_copied {
        uint64_t bytes;
        bool lost_tags; /* the source has tags, and the copy has none */
        bool lost_lock; /* a retention or a legal hold protects the source, but not the copy */
};
/* Like orlop_copy(), but leaves out the tags and locks that the destination cannot store, and reports them. */
enum orlop_code orlop_copy_what_fits(struct orlop *h, const struct orlop_bucket *from, const char *from_object,
                                     const struct orlop_bucket *to, const char *to_object, struct orlop_copied *ret,
                                     struct orlop_error *ret_error);
/* Sets custom metadata ("key=value", null-terminated list): replaces the set, or merges into it. */
enum orlop_code orlop_set_custom(struct orlop *h, const struct orlop_bucket *b, const char *object, const char *const *custom, bool replace,
                                 struct orlop_error *ret_error);
/* Appends a body to an object, creating it if absent; visible when the call returns. */
enum orlop_code orlop_append(struct orlop *h, const struct orlop_bucket *b, const char *object, const struct orlop_source *body,
                             struct orlop_error *ret_error);
/* Options for importing files from a target's file system. */
struct orlop_promote_options {
        const char *object; /* name or prefix to give; null: the source's */
        bool recursive, overwrite, remove_source;
};
/* Imports files from `source`, an absolute path on the target. ret_job is "" if the import is already complete. */
enum orlop_code orlop_promote(struct orlop *h, const struct orlop_bucket *b, const char *source, const struct orlop_promote_options *o,
                              char ret_job[ORLOP_ROOM(64)], struct orlop_error *ret_error);

/* ---- many objects at once ---- */

#define ORLOP_PAGED_MAX ((size_t)1 << 20) /* a larger object gains nothing from a page */
enum orlop_paged {
        ORLOP_PAGED_LEFT_OUT, /* nothing has happened: store it with orlop_put() */
        ORLOP_PAGED_UNKNOWN,  /* the same, but it may be stored already, as after a lost response */
        ORLOP_PAGED_STORED,
        ORLOP_PAGED_REFUSED, /* as orlop_put() would have been */
};
struct orlop_paged_put {
        const char *object;
        size_t size;
        const char *cksum_type;    /* null, or a checksum to compute, which the server verifies */
        const char *const *custom; /* as in orlop_put_options */
        const char *query;         /* null, or encoded parameters in place of those of orlop_put() */
        void *arg;                 /* the caller's */
        enum orlop_paged result;   /* out */
};
struct orlop_paged_calls {
        /* Writes the object's `size` bytes to p. Returning false leaves the object out. */
        bool (*read)(const struct orlop_paged_put *put, void *p);
        /* Gets the reason of each refusal. May be null. */
        void (*refused)(const struct orlop_paged_put *put, const struct orlop_error *error);
};
/* A first attempt to store objects with different names, in any order, with one request for up to 128 of them. That costs
 * the cluster much less than orlop_put(). Nothing is repeated: the caller stores the objects that are LEFT_OUT or UNKNOWN.
 * The requests follow each other, so several threads should each pass orlop_paged_share() objects. */
void orlop_put_paged(struct orlop *h, const struct orlop_bucket *b, struct orlop_paged_put *puts,
                     size_t n, const struct orlop_paged_calls *calls);
/* How many objects to pass to one call, if so many are waiting, with so many bytes in all. A result below n also says that
 * enough objects are waiting. `threads` is the number of threads that are free to share them. */
size_t orlop_paged_share(size_t n, uint64_t bytes, unsigned threads);

struct orlop_item {
        const char *object;
        const char *member;     /* a path in it, when it is an archive; or null */
        int64_t offset, length; /* both 0: all of it; length -1: to the end */
};
/* Reads many objects of a bucket with one request, as an archive with one member per item, in order. `format` is ".tar" (or
 * null), ".tgz", ".tar.lz4" or ".zip". With missing_ok, a missing object is an empty member under "__404__/"; otherwise it is
 * NOT_FOUND. write() works as in orlop_get(). A truncated response is an error. */
enum orlop_code orlop_batch_archive(struct orlop *h, const struct orlop_bucket *b, const struct orlop_item *items, size_t n, const char *format,
                                    bool missing_ok, bool (*write)(void *arg, const void *p, size_t n), void *arg, struct orlop_error *ret_error);
/* Like orlop_batch_archive(), with an ETL as in orlop_batch_get_through(). */
enum orlop_code orlop_batch_archive_through(struct orlop *h, const struct orlop_bucket *b, const struct orlop_item *items, size_t n,
                                            const char *format, bool missing_ok, const char *etl, const char *args,
                                            bool (*write)(void *arg, const void *p, size_t n), void *arg, struct orlop_error *ret_error);
struct orlop_batch;
/* Like orlop_batch_archive(), but unpacks the result in memory (at most 1 GiB, unless there is only one item). Each target gets a request for its own objects,
 * in parallel. Whole objects are verified if the server sends their checksums (CHECKSUM). With missing_ok, any number of
 * items may be missing. Free *ret with orlop_batch_free. */
enum orlop_code orlop_batch_get(struct orlop *h, const struct orlop_bucket *b, const struct orlop_item *items, size_t n, bool missing_ok,
                                struct orlop_batch **ret, struct orlop_error *ret_error);
/* Like orlop_batch_get(), with each object transformed by the nodes (docs/train/etl.md). `etl` names an ETL, or several separated by
 * commas, and `args` is passed to the first; both may be null. An object that cannot be transformed is INVALID, or counts as
 * missing with missing_ok. */
enum orlop_code orlop_batch_get_through(struct orlop *h, const struct orlop_bucket *b, const struct orlop_item *items, size_t n, bool missing_ok,
                                        const char *etl, const char *args, struct orlop_batch **ret, struct orlop_error *ret_error);
/* The data of the i-th item, or null if it does not exist. It is valid as long as the batch. */
const void *orlop_batch_item(const struct orlop_batch *x, size_t i, size_t *ret_n);
/* Null is allowed. */
void orlop_batch_free(struct orlop_batch *x);

/* The files of a shard that is in memory: TAR, TGZ, TAR.LZ4 or ZIP. Directories and links are skipped. Compressed members are
 * unpacked into additional memory. All checksums of the archive are verified. */
struct orlop_shard;
/* `archive` must outlive *ret. INVALID: it has an unknown format, or is damaged or truncated. */
enum orlop_code orlop_shard_open(const void *archive, size_t size, struct orlop_shard **ret,
                                 struct orlop_error *ret_error);
/* INVALID: the shard has a hard link, which was skipped although `tar x` would restore it as a file. */
enum orlop_code orlop_shard_check_links(const struct orlop_shard *s, struct orlop_error *ret_error);
/* INVALID: the TAR has no end marker, stops within a member's padding, or has further members behind its end marker.
 * `allow_missing` accepts the first case, because some writers omit the marker. */
enum orlop_code orlop_shard_check_end(const struct orlop_shard *s, bool allow_missing, struct orlop_error *ret_error);
/* INVALID: these files may be separate samples, but would be merged if a sample's name ends at the first dot, as
 * cat.7.jpg and cat.8.jpg would. The caller adds to the message how its user chooses a dot. */
enum orlop_code orlop_shard_check_names(const char *const *names, size_t n, struct orlop_error *ret_error);
size_t orlop_shard_count(const struct orlop_shard *s);
struct orlop_member {
        const char *name; /* the bytes in the archive, followed by a NUL */
        size_t name_size;
        const void *data;
        size_t size;
        bool in_place; /* data points into the archive */
};
/* The i-th file, in the order of the archive; lives as long as the shard. */
void orlop_shard_member(const struct orlop_shard *s, size_t i, struct orlop_member *ret);
/* Null is allowed. */
void orlop_shard_free(struct orlop_shard *s);

/* An epoch yields every sample once, with read-ahead, in an order that depends only on `seed` and `epoch`. To resume it later,
 * also in another process, use the same options with `start` = orlop_epoch_position(). */
struct orlop_epoch_options {
        const struct orlop_item *items; /* the samples; they and their strings must outlive the epoch */
        size_t n;
        uint64_t seed, epoch;
        unsigned rank, world;           /* this reader's share of the samples: every world-th; 0, 0: all */
        size_t start;                   /* samples of the share that were read before */
        unsigned batch, ahead;          /* samples per request (0: 256); requests ahead of the reader (0: 2, at most 64) */
        bool missing_ok;                /* as above */
        unsigned patience_ms;           /* how long to retry while the cluster is unavailable or busy; 0: 120,000, and
                                         * as long as a rate limit refuses the requests */
        /* To resume with a different number of readers: all readers leave out the first `skip` samples of the whole order. The
         * rest is distributed in blocks of `block` samples (0: 1), so readers that have each consumed the same number of blocks
         * have together consumed a prefix of the order. */
        size_t skip;
        unsigned block;
};
struct orlop_epoch;
/* Opens an epoch and starts the read-ahead. INVALID: rank or start is out of range. */
enum orlop_code orlop_epoch_open(struct orlop *h, const struct orlop_bucket *b, const struct orlop_epoch_options *o, struct orlop_epoch **ret,
                                 struct orlop_error *ret_error);
/* Like orlop_epoch_open(), with an ETL as in orlop_batch_get_through(). Both strings must outlive the epoch. */
enum orlop_code orlop_epoch_open_through(struct orlop *h, const struct orlop_bucket *b, const struct orlop_epoch_options *o, const char *etl,
                                         const char *args, struct orlop_epoch **ret, struct orlop_error *ret_error);
struct orlop_epoch_extras {
        const char *etl, *etl_args; /* as in orlop_epoch_open_through(); may be null */
        size_t ahead_bytes;         /* 0, or the memory for reading ahead: requests get fewer samples than `batch` if the
                                     * samples are large or a traffic limit is exceeded, but at least one */
        bool in_order;              /* do not shuffle */
};
/* The same, with further options. */
enum orlop_code orlop_epoch_open_with(struct orlop *h, const struct orlop_bucket *b, const struct orlop_epoch_options *o,
                                      const struct orlop_epoch_extras *extras, struct orlop_epoch **ret, struct orlop_error *ret_error);
/* Writes the numbers 0 to n - 1 in the order that an epoch of n samples has. */
void orlop_epoch_order(uint64_t seed, uint64_t epoch, uint32_t n, uint32_t *ret_order);
struct orlop_sample {
        size_t index;     /* in items */
        const void *data; /* until the next call; null if it does not exist */
        size_t size;
        bool end;         /* the epoch is complete; the other members are not set */
};
/* The next sample. One thread at a time. After an error: close. */
enum orlop_code orlop_epoch_next(struct orlop_epoch *e, struct orlop_sample *ret, struct orlop_error *ret_error);
/* Returns all samples of one request as a batch, which the caller frees with orlop_batch_free. *ret_n is their number; at the
 * end it is 0 and *ret_batch is null. *ret_index has their positions in `items`, and is valid until the epoch is closed. Do not
 * mix this function with orlop_epoch_next(). */
enum orlop_code orlop_epoch_next_batch(struct orlop_epoch *e, struct orlop_batch **ret_batch, const uint32_t **ret_index,
                                       size_t *ret_n, struct orlop_error *ret_error);
/* Waits up to timeout_ms until the next call would not block, and returns whether that is so. */
bool orlop_epoch_ready(struct orlop_epoch *e, unsigned timeout_ms);
/* The number of samples returned so far, including those before `start`. */
size_t orlop_epoch_position(const struct orlop_epoch *e);
/* Closes the epoch and cancels its requests. Null is allowed. */
void orlop_epoch_close(struct orlop_epoch *e);

/* Multipart upload: begin; parts 1… in any order from any thread; complete or abort. */
struct orlop_upload;
/* Starts an upload. Completing or aborting it frees *ret. */
enum orlop_code orlop_upload_begin(struct orlop *h, const struct orlop_bucket *b, const char *object, struct orlop_upload **ret,
                                   struct orlop_error *ret_error);
/* The same, with the object's custom metadata, as in orlop_put_options. */
enum orlop_code orlop_upload_begin_with(struct orlop *h, const struct orlop_bucket *b, const char *object, const char *const *custom,
                                        struct orlop_upload **ret, struct orlop_error *ret_error);
/* Sends one part. Any thread. */
enum orlop_code orlop_upload_part(struct orlop_upload *u, unsigned number, const struct orlop_source *body, struct orlop_error *ret_error);
/* Creates the object from parts 1 to nparts. On success, frees the upload. */
enum orlop_code orlop_upload_complete(struct orlop_upload *u, unsigned nparts, struct orlop_error *ret_error);
/* Frees the upload, and aborts it on the server if that is reachable. Null is allowed. */
void orlop_upload_abort(struct orlop_upload *u);

/* ---- jobs ---- */

/* Waits until a job has finished, for at most timeout_ms (0: no limit). FAILED, with the job's error message: the job failed. */
enum orlop_code orlop_job_wait(struct orlop *h, const char *id, unsigned timeout_ms, struct orlop_error *ret_error);

/* ---- checksums ---- */

struct orlop_cksum;
/* A running checksum of a type by name ("xxhash2", "md5", "crc32c", "sha256", "sha512", "xxhash"); null for an unknown name or "none". */
struct orlop_cksum *orlop_cksum_new(const char *type);
/* Adds bytes. */
void orlop_cksum_update(struct orlop_cksum *c, const void *p, size_t n);
/* Writes the value in hex and frees c. */
void orlop_cksum_final(struct orlop_cksum *c, char ret_hex[ORLOP_ROOM(132)]);
/* Frees c without a value. Null is allowed. */
void orlop_cksum_free(struct orlop_cksum *c);

#ifdef __cplusplus
}
#endif
#endif
