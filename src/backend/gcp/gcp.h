/* backend/gcp/gcp.h: Google Cloud Storage. Its JSON API lists, writes and describes; its XML API reads, since
 * one response has the data, checksums and metadata. */
#ifndef ORLOP_BACKEND_GCP_H
#define ORLOP_BACKEND_GCP_H

#include "backend/common/common.h"
#include "backend/common/token.h"

extern const struct backend_ops backend__gcp;

/* ---- account.c: who this node is there ---- */

#define GCP_ACCOUNTS_MAX 32u
struct gcp {
        struct arena arena;
        struct str endpoint, project;
        struct str metadata; /* where this machine is told who it is; "": nowhere */
        struct mutex lock; /* RANK_LEAF; guards the list, whose members stay */
        struct gcp_account {
                char file[256]; /* "": this machine, or nobody: public buckets */
                struct token token;
        } *accounts[GCP_ACCOUNTS_MAX];
        unsigned naccounts;
        const char *file; /* of who names none */
};
/* Null: nothing is known of it. INVALID, MALFORMED: credentials that can not be used. */
MUST_CHECK struct err *gcp_new(const struct backend_gcp *o, struct gcp **ret);
/* Null is fine. */
void gcp_free(struct gcp *g);
/* The account of a bucket, which may name a file of its own. */
MUST_CHECK struct err *gcp_account_of(struct gcp *g, const struct bucket *b, struct gcp_account **ret);

/* ---- identity.c: tokens by what a file of credentials says ---- */

/* Whether a token can be had by this file, as far as one can say without asking. INVALID, MALFORMED, IO. */
MUST_CHECK struct err *gcp_check(const char *file, struct arena *a, struct str *ret_project);
/* Asks for a token. */
MUST_CHECK struct err *gcp_fetch(struct backends *be, const char *file, struct buf *ret_text, int64_t *ret_seconds);
/* The text that a service account signs, and its signature, as a token (RFC 7515). */
MUST_CHECK struct err *gcp_assertion(const json_t *credentials, const char *scope, int64_t now_s, struct arena *a, struct str *ret);
/* A text member of a JSON object; "" if there is none. */
static inline struct str gcp_member(const json_t *doc, const char *name)
{
        struct str v = json_str(json_object_get(doc, name));
        return v.p != NULL ? v : STR("");
}

/* ---- subject.c ---- */

/* The subject token of an external account, in the arena. be null: only check the source, without any request. trusted: the
 * node's operator has named the credentials file; one that a bucket names cannot cause requests or use the node's AWS keys. */
MUST_CHECK struct err *gcp_subject(struct backends *be, const json_t *credentials, bool trusted, struct arena *a, struct str *ret);

/* ---- call.c ---- */

/* Sends it, as often as it takes, and returns an answer of status 2xx, which the caller closes. The call has
 * its path. */
MUST_CHECK struct err *gcp_send(const struct cloud_call *call, struct arena *a, struct http_reply **ret);
/* The same for one whose answer is JSON; json_decref() it. */
MUST_CHECK struct err *gcp_ask(const struct cloud_call *call, struct arena *a, json_t **ret);
/* Paths: of an object or (key p null) a bucket in the JSON API, behind /storage/v1; and in the XML API. p null:
 * out of memory. */
struct str gcp_json_path(const struct bucket *b, struct str key, struct arena *a);
/* See gcp_json_path. */
struct str gcp_xml_path(const struct bucket *b, struct str key, struct arena *a);

/* ---- object.c ---- */

/* What an object is, by its resource in JSON. */
MUST_CHECK struct err *gcp_describe(const json_t *resource, struct arena *a, struct backend_object *ret);
/* Writes what is kept beside an object as members of a resource. */
void gcp_write_resource(struct json_w *w, const struct http_header *h, unsigned n, struct arena *a);

/* ---- list.c ---- */

/* Reads a page out of its document: unsorted. */
MUST_CHECK struct err *gcp_entries(const json_t *page, struct arena *a, struct backend_entry **ret, unsigned *ret_n);

/* ---- the members of the table ---- */

backend_bucket_head_fn gcp_bucket_head;
backend_bucket_names_fn gcp_bucket_names;
backend_list_fn gcp_list;
backend_head_fn gcp_head;
backend_get_fn gcp_get;
backend_delete_fn gcp_delete;
/* The query of a change, followed by its condition. A resumable upload is checked again when it completes. */
MUST_CHECK struct err *gcp_conditional_query(const char *query, const struct cloud_condition *x, struct arena *a, struct str *ret);
backend_set_custom_fn gcp_set_custom;
backend_step_fn gcp_put_describe, gcp_start, gcp_abort;
backend_end_fn gcp_complete, gcp_whole;

#endif
