/* backend/backend.h: buckets that live elsewhere, in a cloud or in another cluster, behind one interface.
 *
 * A `struct backends` knows who this node is to the clouds, which clusters are attached, and keeps connections to them; the daemon makes one. Which
 * cloud, and how it is reached, follows from a bucket's name and properties. "Cloud" below means another cluster, too.
 * Threads: any worker. Calls block for the network; silence ends them after 30 s, and what may pass is tried five times within some seconds.
 * A call ends early when the thread's token is stopped (os/stop.h), and at the node's stop also in a shielded scope.
 * Errors: NOT_FOUND (the object), ARCHIVED, REMOTE_BUCKET_NOT_FOUND, MISSING_BACKEND (this node knows no cloud of that provider), FORBIDDEN (the cloud
 * refuses, in its words), UNAVAILABLE (no answer, one that is not a cloud's, or it asks for patience: what was to change may have changed), INVALID. */
#ifndef ORLOP_BACKEND_BACKEND_H
#define ORLOP_BACKEND_BACKEND_H

#include "base/stream.h"
#include "meta/bucket.h"

struct backends;
struct backend_helper;
struct http_reply;

/* An account at Azure; empty texts are absent. Names of variables are those of Azure's own tools. */
struct backend_azure {
        struct str connection;   /* AZURE_STORAGE_CONNECTION_STRING: "AccountName=…;AccountKey=…;…" */
        struct str account, key; /* AZURE_STORAGE_ACCOUNT, AZURE_STORAGE_KEY (base64) */
        struct str sas;          /* AZURE_STORAGE_SAS_TOKEN */
        struct str endpoint;     /* AZURE_STORAGE_SERVICE_ENDPOINT: a URL; or a host's last part */
        struct str tenant, client, secret, token_file, authority; /* AZURE_TENANT_ID … */
        struct str metadata;     /* AZURE_POD_IDENTITY_AUTHORITY_HOST */
};
/* An account at Google; empty texts are absent. */
struct backend_gcp {
        struct str credentials; /* GOOGLE_APPLICATION_CREDENTIALS: a file */
        struct str project;     /* GOOGLE_CLOUD_PROJECT: whose buckets are listed */
        struct str endpoint;    /* CLOUDSDK_API_ENDPOINT_OVERRIDES_STORAGE */
        struct str emulator;    /* STORAGE_EMULATOR_HOST: asked without credentials */
        struct str metadata;    /* GCE_METADATA_HOST */
};
/* An account at OCI; empty texts are absent. Names of variables are those of Oracle's own tools. */
struct backend_oci {
        struct str config, profile;            /* OCI_CLI_CONFIG_FILE, else ~/.oci/config; OCI_CLI_PROFILE */
        struct str user, tenancy, fingerprint; /* OCI_CLI_USER … */
        struct str key, key_file;              /* OCI_CLI_KEY_CONTENT, OCI_CLI_KEY_FILE: in PEM */
        struct str region, endpoint;           /* OCI_CLI_REGION, OCI_CLI_ENDPOINT */
        struct str compartment;                /* OCI_COMPARTMENT_OCID: whose buckets are listed */
        struct str home;                       /* "~" in the file */
        struct str metadata, federation;       /* OCI_METADATA_BASE_URL; where its certificate is changed for a token */
        struct str auth;                       /* OCI_CLI_AUTH: "resource_principal", "oke_workload_identity" */
        struct str session, session_key;       /* OCI_RESOURCE_PRINCIPAL_RPST, _PRIVATE_PEM: texts, or files */
        struct str pod_host, pod_ca, pod_token; /* KUBERNETES_SERVICE_HOST, OCI_KUBERNETES_SERVICE_ACCOUNT_CERT_PATH, … */
};
struct backend_options {
        /* One way to be known; empty texts are absent. What a profile of the files says stands behind it. */
        struct str access_key, secret_key, session_token, region;
        struct str endpoint;             /* "http://127.0.0.1:9000": in place of AWS */
        struct str profile;              /* of the files; empty: "default" */
        struct str role, token_file, session_name; /* AWS_ROLE_ARN, AWS_WEB_IDENTITY_TOKEN_FILE, … */
        struct str container_url, container_token; /* AWS_CONTAINER_CREDENTIALS_FULL_URI; what is said there, */
        struct str container_token_file;           /* or where it is written */
        struct str sso, sso_cache;                 /* AWS_ENDPOINT_URL_SSO; the directory of `aws sso login` */
        struct str sso_oidc;                       /* AWS_ENDPOINT_URL_SSO_OIDC */
        struct backend_helper *helper;             /* backend/helper.h; borrowed; may be null */
        struct str sts, any_service;               /* AWS_ENDPOINT_URL_STS, AWS_ENDPOINT_URL */
        struct str credentials, config;  /* files as AWS's tools have them; empty or absent: none */
        struct str metadata;             /* AWS_EC2_METADATA_SERVICE_ENDPOINT */
        struct backend_azure azure;
        struct backend_gcp gcp;
        struct backend_oci oci;
        struct str hub, hub_token;       /* HF_ENDPOINT, HF_TOKEN (backend/hub.h) */
        struct str outside;              /* endpoints that a bucket names must be public, or in these networks (os/egress.h) */
        struct str http_proxy, https_proxy, no_proxy; /* net/http_proxy.h */
        struct str ca;                   /* AWS_CA_BUNDLE: a file of authorities, besides the system's */
        struct str machine;              /* "aws", "gcp", "azure" or "oci": this is a machine there, and its metadata address says who it is; empty: none is asked */
        struct str tokens;               /* a directory with tokens for attached clusters, in files called as their aliases */
        struct pool *pool;               /* the node's workers; borrowed; may be null */
};
/* As the environment says it, by the names that each cloud's own tools use; borrowed from there and the arena. */
void backend_environment(struct arena *a, struct backend_options *ret);
/* Reads the files. Copies what it keeps. MALFORMED, INVALID, IO. */
MUST_CHECK struct err *backends_new(const struct backend_options *o, struct backends **ret);
/* Asked before each attempt of a request that changes a cloud, and before the end of its body. Its error ends the request.
 * It is also asked while the cloud has not received all bytes. It must not wait then, and its error ends only that attempt. */
typedef struct err *backend_fence_fn(void *arg, bool may_wait);
/* Sets that function for this thread. Null removes it. */
void backend_set_fence(backend_fence_fn *check, void *arg);
/* When no call is under way. Null is fine. */
void backends_free(struct backends *be);
/* Whether this node can reach what the bucket lives in: clouds of its provider, or that cluster. be may be null. */
bool backends_has(struct backends *be, const struct bck *b);
/* Reads the files again; also done when a cloud says that credentials are not good any more. */
MUST_CHECK struct err *backends_reload(struct backends *be);

/* ---- other clusters ---- */

/* Takes the attached clusters from the configuration's "backend": {"ais":{"ALIAS":["URL",…]}}. Any thread; does not block. */
void backends_follow(struct backends *be, const char *config);
/* So many targets ask clouds side by side: each takes its share of what a bucket's rate_limit.backend allows. */
void backends_share(struct backends *be, unsigned targets);
/* A request for this bucket is retried after a pause, because the cloud throttled it. Any worker. */
typedef void backend_throttled_fn(void *arg, uint64_t bid, bool read, int64_t paused_ns);
/* Sets the callback. Call it before the first request; be may be null. */
void backends_on_throttled(struct backends *be, backend_throttled_fn *fn, void *arg);
#define BACKEND_CLUSTERS_MAX 16u
struct backend_cluster {
        char alias[NS_UUID_MAX + 1], uuid[NS_UUID_MAX + 1]; /* uuid: "" while it has not answered */
        char url[256];
};
/* All attached ones; who is not known yet is asked for his id. *ret_n at most BACKEND_CLUSTERS_MAX. */
void backend_clusters(struct backends *be, struct backend_cluster ret[static BACKEND_CLUSTERS_MAX], unsigned *ret_n);
/* The id of the cluster that answers at a URL, which is or will be called so, and its map as JSON, appended (may be null). UNAVAILABLE, MALFORMED. */
MUST_CHECK struct err *backend_cluster_ask(struct backends *be, struct str alias, struct str url, char ret_uuid[static NS_UUID_MAX + 1], struct buf *ret_map);
/* Puts the id of an attached cluster in the place of its alias in a bucket's name. */
void backend_cluster_name(struct backends *be, struct bck *b);

/* ---- buckets ---- */

/* Whether the bucket is there, and may be used. *ret_region (arena): where it lies, or "". */
MUST_CHECK struct err *backend_bucket_head(struct backends *be, const struct bucket *b, struct arena *a, struct str *ret_region);
/* Whether buckets can be made there from here: in other clusters. In a cloud, where, whose and at what price is for its owner to say. */
bool backend_can_create(const struct bck *b);
/* Makes it there; there already is fine. Only if backend_can_create(). */
MUST_CHECK struct err *backend_bucket_create(struct backends *be, const struct bucket *b);
/* Destroys the remote bucket with all its objects. Requires backend_can_create(). */
MUST_CHECK struct err *backend_bucket_destroy(struct backends *be, const struct bucket *b);
/* Lists the buckets of the provider and the attached cluster that `of` names, sorted, in the arena. Unless `of` has a
 * namespace, all namespaces of an attached cluster are included. Names that Orlop does not allow are left out. */
MUST_CHECK struct err *backend_buckets(struct backends *be, const struct bck *of, struct arena *a, struct bck **ret, size_t *ret_n);

struct backend_entry {
        struct str name;
        bool dir;        /* all that lies below this name, which ends in '/' */
        uint64_t size;
        int64_t mtime_ns;
        struct str etag; /* without quotes */
        /* Attached clusters report these in a full listing. Clouds report an MD5, and Azure and Google the version. */
        struct str cksum, version;
        int64_t atime_ns;
        const char *archive_class; /* see backend/archived.h */
};
struct backend_list {
        struct str prefix, after; /* names > after */
        bool one_level;           /* what lies deeper is folded into directories */
        bool full;                /* all that is told of an object, not only its size */
        bool version_ids;         /* also where they take further requests */
        unsigned max;             /* > 0; fewer may come: up to 1,000 */
};
/* Entries in bytewise order of names, in the arena. *ret_more: there are others behind the last one. */
MUST_CHECK struct err *backend_list(struct backends *be, const struct bucket *b, const struct backend_list *l, struct arena *a,
                                    struct backend_entry **ret, unsigned *ret_n, bool *ret_more);

/* ---- objects ---- */

struct backend_object {
        uint64_t size;
        int64_t mtime_ns;
        struct str etag;   /* without quotes; changes with the content */
        enum cksum_type cksum_type;
        struct str cksum;  /* hex, of the content; empty: the cloud does not tell */
        struct str custom; /* packed pairs (store/object.h), sorted: what is kept beside the object here */
        const char *archive_class; /* see backend/archived.h */
        struct str
                restore; /* the state of an archived object's restore, as in x-amz-restore; may be empty */
        /* The checksum that Orlop stored with it, or empty. Another program may have kept it while it changed the data. */
        enum cksum_type noted_type;
        struct str noted;
};
/* Strings in the arena, here and below. */
MUST_CHECK struct err *backend_head(struct backends *be, const struct bucket *b, struct str name, struct arena *a, struct backend_object *ret);
/* Opens it for reading: the caller reads *ret_body to its end, which must come after ret->size bytes, and closes it. */
MUST_CHECK struct err *backend_get(struct backends *be, const struct bucket *b, struct str name, struct arena *a, struct backend_object *ret,
                                   struct http_reply **ret_body);
/* The same for a part of an object that is still `of`, by backend_get() or backend_head(). PRECONDITION: it is another one by now, or no parts can be had. */
MUST_CHECK struct err *backend_get_range(struct backends *be, const struct bucket *b, struct str name, const struct backend_object *of, uint64_t offset, uint64_t length,
                                         struct arena *a, struct http_reply **ret_body);
/* UNSUPPORTED: the bucket is one of a provider whose objects cannot be changed. */
MUST_CHECK struct err *backend_check_writable(const struct bck *b);
/* Absent already is fine. */
MUST_CHECK struct err *backend_delete(struct backends *be, const struct bucket *b, struct str name);

/* Changes what is kept beside an object that is `now`, by backend_head(), and nothing else: from then on that is `custom` (packed pairs); with `merge` also what was kept,
 * but for the keys that `custom` has, and a pair without a value takes its key away. PRECONDITION: it is another one meanwhile. INVALID: a pair that no header can carry. */
MUST_CHECK struct err *backend_set_custom(struct backends *be, const struct bucket *b, struct str name, const struct backend_object *now, struct str custom, bool merge);

/* Tags are text as x-amz-tagging has it. An object that has some has this pair, with their number. */
#define BACKEND_PAIR_TAG_COUNT "s3:tag-count"
#define BACKEND_TAG_COUNT_MAX 12
/* The value of that pair; empty if there are no tags. */
struct str backend_tag_count(struct str tags, char buf[static BACKEND_TAG_COUNT_MAX]);
/* Whether objects have tags in this kind of cloud. Only then may a write have the pair "s3:tags". */
bool backend_has_tags(const struct bck *b);
/* The tags of an object. NOT_IMPLEMENTED, here and below: the cloud has none. */
MUST_CHECK struct err *backend_get_tags(struct backends *be, const struct bucket *b, struct str name, struct arena *a, struct str *ret);
/* Replaces them. */
MUST_CHECK struct err *backend_set_tags(struct backends *be, const struct bucket *b, struct str name, struct str tags);

/* A request that somebody else has signed for a cloud that speaks S3. */
struct backend_signed {
        const char *method;
        struct str key;         /* p null: the bucket itself is meant */
        struct str query, head; /* as they were signed: encoded; whole lines, without those that http_client.h has of its own */
        struct str style;       /* how the bucket was named when it was signed: "path", "virtual-hosted"; else "": as this node would do it */
        struct str body;        /* when read is null; p null: none */
        source_fn *read;        /* once */
        void *arg;
        uint64_t length;
};
/* Sends it to where the bucket lives, once, and with nothing that is this node's. An answer may have any status. INVALID, UNAVAILABLE, NOT_IMPLEMENTED
 * (by other clouds), and what read() returned. */
MUST_CHECK struct err *backend_pass(struct backends *be, const struct bucket *b, const struct backend_signed *rq, struct arena *a, struct http_reply **ret);

/* Bytes to be written, read as often as it takes. */
struct backend_source {
        uint64_t size;
        struct err *(*read)(void *arg, uint64_t offset, void *p, size_t n); /* exactly n; by several threads at once */
        void *arg;
};
struct backend_put;
/* What is known of it besides the bytes: packed pairs, and a checksum (hex; may be empty). */
struct backend_about {
        struct str custom;
        enum cksum_type cksum_type;
        struct str cksum;
        bool notes_cksum; /* the cloud stores it as metadata, where it would report none of its own */
        bool replaces_custom; /* an attached Orlop cluster keeps no metadata of the old object */
};
/* Does all of a write that nobody sees: a large content is there already, in parts. All is borrowed until the end. INVALID: a pair that no header can carry. */
MUST_CHECK struct err *backend_put_begin(struct backends *be, const struct bucket *b, struct str name, const struct backend_source *source,
                                         const struct backend_about *about, struct backend_put **ret);
/* Makes it the object. ret as backend_head() would say. */
MUST_CHECK struct err *backend_put_commit(struct backend_put *p, struct arena *a, struct backend_object *ret);
/* Ends it; what was not committed is dropped. Null is fine. */
void backend_put_end(struct backend_put *p);

#endif
