/* backend/oci/oci.h: OCI Object Storage. Sources: "Object Storage Service API" and "Request Signatures" of
 * Oracle's reference. */
#ifndef ORLOP_BACKEND_OCI_H
#define ORLOP_BACKEND_OCI_H

#include "backend/common/common.h"
#include "backend/common/token.h"

struct signing_key;
extern const struct backend_ops backend__oci;

/* ---- account.c: who this node is there ---- */

#define OCI_SPACE_MAX 128
/* Stands for no metadata: a copy without any keeps those of the source. */
#define OCI_NO_METADATA "opc-meta-orlop-none"

/* In whose name a request is signed. */
struct oci_who {
        struct str key_id, tenancy, region;
        struct str pem; /* the private key */
};
struct oci {
        struct arena arena;
        struct backend_oci o;        /* its strings are in the arena */
        struct str endpoint;         /* a URL in place of the region's */
        struct str compartment;      /* empty: the whole tenancy */
        struct str pem;              /* the user's private key, as read at startup */
        struct signing_key *key;     /* pem, parsed; null if the principal is not a user */
        token_fetch_fn *principal;   /* fills `token`; its argument is the struct backends */
        struct token token;          /* lines of key id, tenancy and region, then the key */
        struct mutex lock; /* RANK_LEAF; guards what is below */
        char space[OCI_SPACE_MAX]; /* the account's namespace; "": not asked yet */
};
/* Null: nothing is known of an account. INVALID, MALFORMED, IO: something is, but not enough. */
MUST_CHECK struct err *oci_new(const struct backend_oci *o, struct oci **ret);
/* Null is fine. */
void oci_free(struct oci *oci);
/* A user's settings in the file of Oracle's tools. Those that are not set are empty. */
struct oci_settings {
        struct str user, tenancy, fingerprint, region, key_file;
};
/* Reads a section into the arena. The section DEFAULT supplies what it lacks. MALFORMED. */
MUST_CHECK struct err *oci_settings_read(struct str file, struct str section, struct arena *a, struct oci_settings *ret);
/* Returns the current signing identity, in the arena. oci_send() passes *ret_token to token_refused() if OCI rejects it. */
MUST_CHECK struct err *oci_who(struct backends *be, struct arena *a, struct oci_who *ret, struct str *ret_token);

/* ---- principal.c: those that are no user ---- */

/* This machine; a pod of a cluster there; what runs as a resource of its own. */
token_fetch_fn oci_machine, oci_pod, oci_resource;
/* The last part of host names where a tenancy lies. Borrowed, or in the arena. */
struct str oci_domain(struct str tenancy, struct arena *a);

/* ---- sign.c ---- */

struct oci_request {
        struct str method, target, date, host; /* host p null: it is not signed */
        struct str length, type, sha256; /* p null: the body is none that is signed */
};
/* Appends the header's line that signs a request. */
MUST_CHECK struct err *oci_sign(const struct signing_key *key, struct str key_id, const struct oci_request *rq,
                                struct arena *a, struct buf *head);

/* ---- call.c ---- */

/* Sends it, as often as it takes, and returns an answer of status 2xx, which the caller closes. Its path is what
 * stands behind the account's namespace: see oci_path; of an account's call it is whole. */
MUST_CHECK struct err *oci_send(const struct cloud_call *call, struct arena *a, struct http_reply **ret);
/* "/b/BUCKET", "/b/BUCKET/o" or "/b/BUCKET/o/NAME". kind: "", "/o" or "/u"; name p null: none. p null: out of
 * memory. */
struct str oci_path(const struct bucket *b, const char *kind, struct str name, struct arena *a);

/* The account's namespace, which the service tells once. */
MUST_CHECK struct err *oci_space(const struct cloud_call *call, struct arena *a, char ret[static OCI_SPACE_MAX]);

/* ---- list.c ---- */

/* Reads a page out of its document: unsorted. */
MUST_CHECK struct err *oci_entries(const json_t *page, struct arena *a, struct backend_entry **ret, unsigned *ret_n);

/* ---- object.c ---- */

/* What an object is by the head of an answer and these pairs; all but its size. */
MUST_CHECK struct err *oci_describe_object(struct pairs *p, const struct http_reply *r, struct arena *a,
                                           struct backend_object *ret);

/* ---- put.c ---- */

/* As cloud_headers(), with the service's names for metadata. */
MUST_CHECK struct err *oci_headers(const struct bucket *b, struct str custom, struct str under, struct arena *a,
                                   struct http_header **ret, unsigned *ret_n);

/* ---- the members of the table ---- */

backend_bucket_head_fn oci_bucket_head;
backend_bucket_names_fn oci_bucket_names;
backend_list_fn oci_list;
backend_head_fn oci_head;
backend_get_fn oci_get;
backend_delete_fn oci_delete;
backend_set_custom_fn oci_set_custom;
backend_step_fn oci_describe, oci_start, oci_abort;
backend_part_fn oci_part;
backend_end_fn oci_complete, oci_whole;

#endif
