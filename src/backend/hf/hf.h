/* backend/hf/hf.h (inside backend): the Hugging Face hub, by the protocol of its library huggingface_hub. */
#ifndef ORLOP_BACKEND_HF_HF_H
#define ORLOP_BACKEND_HF_HF_H

#include "backend/common/common.h"
#include "backend/hub.h"

#define HF_SOURCES 1024u

/* Where a stored name is fetched from. Texts are on the heap. */
struct hf_source {
        uint64_t bid, digest, size;
        char *name, *at, *token;
        char *direct;       /* where the hub redirected to last time; may be null */
        int64_t keep_ns;    /* clock_mono; the source with the lowest is replaced first */
        int64_t suspect_ns; /* clock_mono until which it is suspect */
};
struct hf {
        struct arena arena;
        struct str url, token; /* the URL has no trailing slash */
        struct http_endpoint at;
        _Atomic int64_t quiet_ns; /* clock_mono until which brief requests are not sent */
        _Atomic int64_t anonymous_quiet_ns; /* the same, for those without a token */
        _Atomic int64_t warn_ns;  /* clock_mono from which a rejected HF_TOKEN is logged again */
        struct mutex lock;        /* RANK_LEAF; guards the sources */
        struct hf_source sources[HF_SOURCES];
};
extern const struct backend_ops backend__hf;

/* ---- call.c ---- */

/* An empty endpoint means huggingface.co. INVALID. */
MUST_CHECK struct err *hf_new(struct str endpoint, struct str token, struct hf **ret);
/* Null is fine. */
void hf_free(struct hf *h);

struct hf_call {
        struct backends *be;
        const struct bucket *bucket;
        const char *method;
        struct str url, token;
        struct str head;   /* further header lines */
        bool brief;        /* as in struct hub_request */
        bool once;         /* one try */
        bool patient;      /* the call waits up to 30 s for a hub that throttles, instead of 2 s */
        bool tests_token;  /* otherwise it is repeated without a token that the hub rejects */
        bool needs_size;   /* a HEAD follows redirects until it has the file's size */
        bool bad_token;    /* out: the hub has rejected the token itself */
        bool no_entry;     /* out: the refusal was EntryNotFound */
        struct str final;  /* out: the URL that responded, if it is not the hub's */
        bool coded;        /* out: a refusal had an X-Error-Code */
        bool foreign;      /* out: a refusal was a page of text, as firewalls send it */
};
/* Sends it and follows redirects, except that of a HEAD which describes a file. The caller closes *ret. */
MUST_CHECK struct err *hf_send(struct hf_call *c, struct arena *a, struct http_reply **ret);
/* Takes the error of a call. A refusal that is not the hub's says nothing about the repository, and becomes UNAVAILABLE.
 * A refusal that follows from this node's rejected token becomes ACCESS. */
struct err *hf_explain(const struct hf_call *c, struct err *e);
/* The URL of a file, which is "REVISION/PATH". p null: out of memory. */
struct str hf_file_url(const struct hf *h, const struct bucket *b, struct str repo, struct str at, struct arena *a);

/* ---- formats.c: pure ---- */

/* The target of rel="next" in a Link header, or empty. */
struct str hf_next_link(struct str header);
/* The seconds until the limit in a RateLimit header is reset, or 0. */
uint64_t hf_reset_seconds(struct str header);
/* Appends the entries of one page of a tree, unsorted. MALFORMED. */
MUST_CHECK struct err *hf_tree_add(const json_t *page, struct buf *tree);
/* Appends the entry of a file from its ETag and size. UNSUPPORTED: they are not a hash and a number. */
MUST_CHECK struct err *hf_tree_add_file(struct str path, struct str etag, struct str size, struct buf *tree);
/* Whether a file can have this path. It becomes part of a URL, in which it must not lead out of its repository. */
bool hf_is_path(struct str path);

#endif
