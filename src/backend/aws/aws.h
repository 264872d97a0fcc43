/* backend/aws/aws.h: clouds that speak S3. */
#ifndef ORLOP_BACKEND_AWS_H
#define ORLOP_BACKEND_AWS_H

#include "backend/common/common.h"
#include "backend/common/token.h"
#include "s3/sig.h"

extern const struct backend_ops backend__aws;

/* ---- profile.c: the files ---- */

#define PROFILES_MAX 4096u
/* One identity; empty texts are absent. */
struct profile {
        struct str name, access_key, secret_key, session_token, region, endpoint;
        /* A role, whose keys are had for a while: by those of another profile, or by what a file says. */
        struct str role, session_name, external_id, source, token_file;
        struct str credential_source, process;
        struct str sso_session, sso_start_url, sso_region, sso_account, sso_role;
        struct str services, s3_endpoint;     /* the name of a "services" section, and its S3 endpoint */
        struct str sts_endpoint, ca_bundle;
        struct str addressing;                /* "path" or "virtual"; any other value has no effect */
        struct str mfa_serial, login_session; /* not supported */
        struct str problem;                   /* why the node's own profile cannot be used */
        struct str container_url; /* or this gives keys to whoever runs here, */
        struct str metadata_url;  /* or to this machine */
};
struct profiles {
        struct arena arena;
        struct profile *list; /* in the arena */
        unsigned n, room;
};
/* Adds what a file says: "[name]" or "[profile name]", and lines "key = value". Keys it does not
 * know are passed by. MALFORMED names the line. */
MUST_CHECK struct err *profiles_read(struct profiles *p, struct str text);
/* Adds the profiles of the files that `o` names. */
MUST_CHECK struct err *aws_read_files(const struct backend_options *o, struct profiles *p);
/* Null: there is none. */
const struct profile *profiles_find(const struct profiles *p, struct str name);
/* The same for a section of another kind, such as "services ". */
const struct profile *profiles_find_section(const struct profiles *p, struct str kind, struct str name);

/* ---- identity.c ---- */

/* Who this node is: immutable but for the references, which the lock guards. */
struct identity {
        struct profiles files;
        struct profile own; /* without a bucket's word */
        unsigned refs;
};
#define REGIONS_MAX 256u
#define ROLES_MAX 256u
struct aws {
        struct s3_sig_keys *keys;
        const char *addressing;            /* see backend_s3_set_addressing(); may be null */
        atomic_uint_fast64_t reached[256]; /* how buckets were reached (addressing.c) */
        struct mutex lock; /* RANK_LEAF; guards all below */
        struct identity *identity;
        struct learned {
                char bucket[BUCKET_NAME_MAX + 1], region[S3_REGION_MAX + 1];
        } regions[REGIONS_MAX];
        unsigned nregions;
        struct role {
                uint64_t digest; /* aws_source_digest() */
                struct token token;
        } *roles[ROLES_MAX];
        unsigned nroles;
        struct aws_trust *trusts; /* a list that only grows */
};
/* Reads the files that `o` names, which must outlive it. If they cannot be used, that is logged, and requests fail with the reason. */
MUST_CHECK struct err *aws_new(const struct backend_options *o, struct aws **ret);
/* Null is fine. */
void aws_free(struct aws *aws);
/* Whether there is anything to be known by, or a place to ask. */
bool aws_knows(struct aws *aws);
/* A reference to the newest. */
struct identity *aws_identity(struct aws *aws);
/* Implements backends.aws_identity. */
MUST_CHECK struct err *aws_own_signer(struct backends *be, struct arena *a, struct s3_sig_signer *ret, struct str *ret_session);
/* Gives it back. Null is fine. */
void aws_identity_end(struct aws *aws, struct identity *id);
/* Reads the files again. *ret_changed: somebody has other credentials than under `old` (null:
 * certainly). */
MUST_CHECK struct err *aws_renew(struct aws *aws, const struct backend_options *o,
                                 const struct identity *old, bool *ret_changed);

/* ---- trust.c ---- */

/* The client for a profile's endpoint, which also trusts the profile's ca_bundle. It lives as long as `be`. */
MUST_CHECK struct err *aws_client(struct backends *be, const struct profile *p,
                                  struct http_client **ret);
/* Frees a list. Null is fine. */
void aws_trusts_free(struct aws_trust *t);

/* ---- keys.c ---- */

/* Whether the profile names any source of keys. */
bool aws_has_keys(const struct profile *p);
/* Checks the profile without sending a request. INVALID: it cannot provide keys. */
MUST_CHECK struct err *aws_check_profile(const struct backend_options *o, const struct identity *id, const struct profile *p);
/* Returns a hash of the profile's settings that select its source of temporary keys. */
uint64_t aws_source_digest(const struct profile *p);
/* Returns a profile's static or temporary keys. They are in the arena or borrowed from the profile. */
MUST_CHECK struct err *aws_keys(struct backends *be, const struct identity *id, const struct profile *p, struct arena *a,
                                struct profile *ret);
/* Reports that the cloud refused keys from aws_keys(); `certain` means that it called them invalid. Returns whether new keys can be fetched. */
bool aws_keys_refused(struct aws *aws, const struct profile *source, const struct profile *keys, bool certain);

/* ---- role.c, sso.c, process.c, run.c: sources of temporary keys ---- */

/* One request for a profile's temporary keys. */
struct aws_fetch {
        struct backends *be;
        const struct identity *id;
        const struct profile *who;
        struct arena arena;
};
/* Appends the keys as aws_pack_keys() does, and returns their lifetime. */
typedef struct err *aws_fetch_fn(struct aws_fetch *q, struct buf *ret_text, int64_t *ret_seconds);
aws_fetch_fn aws_container_keys, aws_machine_keys, aws_sso_keys, aws_process_keys;
/* The same for a role, which is assumed with the keys of `by`, or with a web identity if that is null. */
MUST_CHECK struct err *aws_role_keys(struct aws_fetch *q, const struct profile *by, struct buf *ret_text, int64_t *ret_seconds);
/* Sends a request to a service that gives keys, and appends the body of its 200. FORBIDDEN, UNAVAILABLE. */
MUST_CHECK struct err *aws_fetch_send(struct aws_fetch *q, struct http_client *c, struct str url, struct http_client_request *rq, struct buf *ret_text);
/* Appends three lines: key, secret and token. MALFORMED: one of the first two is empty. */
MUST_CHECK struct err *aws_pack_keys(struct str key, struct str secret, struct str token, struct buf *ret_text);
/* As aws_pack_keys(). Also returns the seconds until `ends`, a time in ISO 8601. */
MUST_CHECK struct err *aws_pack_keys_until(struct str key, struct str secret, struct str token, struct str ends, struct buf *ret_text,
                                           int64_t *ret_seconds);
/* Splits a command line into a null-terminated array of words, in the arena. Fails with INVALID. */
MUST_CHECK struct err *aws_split_command(struct str command, struct arena *a, char ***ret);
#define AWS_OUTPUT_MAX ((size_t)64 * 1024)
/* Runs a command as a child of this process, and returns what it printed. CANCELLED as soon as the thread's token is stopped. */
MUST_CHECK struct err *aws_run(struct str command, char text[static AWS_OUTPUT_MAX], size_t *ret_n);
/* Where AWS's services of a region have their names. */
const char *aws_domain(struct str region);

/* ---- helper.c ---- */

/* See backend/helper.h. */
MUST_CHECK struct err *aws_helper_start(const struct backend_options *o, struct backend_helper **ret);
/* See backend/helper.h. */
void aws_helper_stop(struct backend_helper *h);
/* Whether the helper, which may be null, accepts this command. */
bool aws_helper_runs(const struct backend_helper *h, struct str command);
/* As aws_run(), in the helper. */
MUST_CHECK struct err *aws_helper_run(struct backends *be, struct str command, char text[static AWS_OUTPUT_MAX], size_t *ret_n);

/* ---- addressing.c ---- */

/* Where a request names its bucket. */
struct aws_addressing {
        bool by_host;
        uint64_t key; /* not 0: the host name is on trial, and the request may fall back to the path */
};
/* Chooses for a request to this endpoint. INVALID: the bucket demands a host name that cannot exist. */
MUST_CHECK struct err *aws_addressing_choose(const struct cloud_call *c, const struct profile *who, const struct http_endpoint *at,
                                             bool is_amazon, struct aws_addressing *ret);
/* Ends a trial: the store has responded to a request in this style. */
void aws_addressing_learn(struct aws *aws, const struct aws_addressing *a);
/* Whether a store's error says that the bucket must be in the host name. */
bool aws_addressing_is_refused(struct str code, struct str message);
/* The advice for that error. */
const char *aws_addressing_hint(const struct cloud_call *c);

/* ---- encryption.c ---- */

#define AWS_SSE "x-amz-server-side-encryption"
#define AWS_SSE_KEY AWS_SSE "-aws-kms-key-id"
/* Adds the pairs that say how the cloud has encrypted the object of this response. */
void aws_add_encryption(const struct http_reply *r, struct pairs *p);

/* ---- call.c ---- */

/* Sends it, signed, as often as it takes, and returns an answer of status 2xx, which the caller closes. */
MUST_CHECK struct err *aws_send(const struct cloud_call *call, struct arena *a, struct http_reply **ret);
/* The same for one whose answer is a document with this root. ret_reply (may be null): its head, to
 * be closed. */
MUST_CHECK struct err *aws_ask(const struct cloud_call *call, struct arena *a, const char *root,
                               const struct xml_node **ret, struct http_reply **ret_reply);
/* Headers by which a copy of an object onto itself stays what it was, but for its metadata: S3 gives a copy
 * the usual class, encryption and rights. */
MUST_CHECK struct err *aws_keep_headers(struct backends *be, const struct bucket *b, struct str name, struct arena *a,
                                        struct http_header *list, unsigned max, unsigned *n);
/* Region of a bucket as a cloud has told it; "" if none has. */
struct str aws_region(struct aws *aws, const char *bucket, struct arena *a);

/* ---- object.c ---- */

/* What an object is that was written with these headers (in lower case), by the cloud's answer; all
 * but its size and time. */
MUST_CHECK struct err *aws_written(const struct http_reply *r, struct str etag,
                                   const struct http_header *headers, unsigned n, struct arena *a,
                                   struct backend_object *ret);

/* ---- bucket.c ---- */

/* Reads a page of a list out of its document, whose names are encoded only if it says so: unsorted. */
MUST_CHECK struct err *aws_entries(const struct xml_node *root, struct arena *a,
                                   struct backend_entry **ret, unsigned *ret_n);
/* Sets the versions of the sorted entries that the listing `l` has returned. */
MUST_CHECK struct err *aws_add_versions(struct backends *be, const struct bucket *b,
                                        const struct backend_list *l, struct arena *a,
                                        struct backend_entry *entries, unsigned n);

/* ---- the members of the table ---- */

backend_bucket_head_fn aws_bucket_head;
backend_bucket_names_fn aws_bucket_names;
backend_list_fn aws_list;
backend_head_fn aws_head;
backend_get_fn aws_get;
backend_delete_fn aws_delete;
backend_set_custom_fn aws_set_custom;
backend_get_tags_fn aws_get_tags;
backend_set_tags_fn aws_set_tags;
backend_pass_fn aws_pass;
backend_step_fn aws_describe, aws_start, aws_abort;
backend_part_fn aws_part;
backend_end_fn aws_complete, aws_whole;

/* Whether requests for this bucket go to Amazon, and not to an endpoint that somebody has named. */
MUST_CHECK struct err *aws_is_amazon(struct backends *be, const struct bucket *b, bool *ret);

/* ---- probe.c ---- */

/* Only for a bucket that validates its reads, because it writes an object. */
backend_ignores_fn aws_ignores;

#endif
