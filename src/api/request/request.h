/* api/request/request.h (inside api): one request of the native API, as its handlers see it. */
#ifndef ORLOP_API_REQUEST_REQUEST_H
#define ORLOP_API_REQUEST_REQUEST_H

#include "api/state.h"
#include "base/json.h"
#include "base/stream.h"
#include "flow/own/cause.h"

#define CONTROL_BODY_MAX (1024 * 1024)
#define LIST_BODY_MAX (64 * 1024 * 1024)

/* The wire's {"action","name","value"}. */
struct api_envelope {
        struct str action, name;
        json_t *value; /* borrowed from doc; null if absent or JSON null */
        json_t *doc;
};
/* What a request does with objects, as the wire counts it. */
enum api_op {
        API_OP_GET,
        API_OP_PUT,
        API_OP_HEAD,
        API_OP_DELETE,
        API_OP_APPEND,
        API_OP_RENAME,
        API_OP_NONE
};
/* What becomes of a request that belongs to another node (relay.h). */
enum api_relay {
        RELAY_NEVER,      /* it is redirected */
        RELAY_IF_REACHED, /* it is redirected if this node cannot reach that one either */
        RELAY_ALWAYS,
};

#define API_QUERY_MAX 100
struct api_param {
        struct str key, value; /* decoded */
};
/* A bucket with backend_bck, as one request sees it. */
struct api_front {
        struct api_front *next;
        struct bck name;    /* that the client used, on which rights are judged */
        uint64_t bid, seq;  /* of that bucket, and of the snapshot */
        struct bucket view; /* the backend bucket, with the restrictions of both */
};
struct api_req {
        struct api *api;
        struct node *node;
        struct http_req *rq;
        struct http_resp *rs;
        const struct snapshot *snap; /* pinned for the request */
        struct arena *arena;
        unsigned nitems;
        /* decoded path items after "/v1": items[0] = "buckets" …; for objects items[1] = bucket */
        struct str items[8];
        struct str object; /* objects: the decoded rest of the path; may be empty */
        unsigned nparams;
        struct api_param *params; /* in the arena; at most API_QUERY_MAX */
        struct api_envelope env;     /* when the route reads it */
        struct str body;             /* of the envelope, raw; p null: none */
        struct bck bck;              /* of the path and query; empty name if the path has none */
        const struct bucket *bucket; /* looked up for routes that need it */
        struct api_front *fronts;    /* all that were looked up */
        const struct api_front *front; /* not null: bck is the backend of this one, which the client named */
        bool looks;                  /* a cloud's bucket that is not known yet stays so: it has no id then */
        bool blind;                  /* such a bucket is used without asking the cloud whether it exists */
        bool of_object;              /* it is about `object` alone, in bck */
        struct policies_read *policies; /* of buckets, read so far (policies.h) */
        struct effects *effects;     /* what it does beyond what its head says (effects.h); null: nothing so far */
        struct api_permitted *permitted; /* what it was allowed so far, if it may start a job (access.h) */
        struct api_written *written;     /* the buckets that such a job would change (access.h) */
        bool itself;                 /* a bucket that has another behind it is meant itself */
        bool role_target;            /* errors name t[ID] instead of p[ID] */
        enum api_op op;              /* what it counts as */
        bool internal;               /* a member passed it on (answer.c, s3/answer.c) */
        bool by_gateway;             /* a gateway passed it on; unless it is `internal`, it counts as its client's */
        bool bypasses_cache;         /* forwarded.c: reading through the cache has failed */
        bool relayed;                /* it is internal, and has come through RELAY_MOUNT */
        enum api_relay relay;
        bool by_authn;               /* it came by the port of the AuthN wire (authn_port.c) */
        const char *caller;          /* "p[ID]" of the member that passed it on, else "" */
        struct str user;             /* who asks by S3; p null: by a token, or nobody knows */
        struct auth_grant *grant;    /* what his token lets who asks do; null: he has none */
        /* access bits that he needs no token for; all that he needed so far (tokens.h) */
        uint64_t may, asked;
        /* for the audit, as in struct http_subject; why null: nothing has said so */
        struct str key, did;
        struct str refused_user; /* a disabled or removed user whose token was presented */
        uint64_t token;
        const char *why, *why_not;
        uint64_t map;                /* the version of the cluster map in which it was sent here */
        struct change_cause cause;   /* of what its handler changes */
        unsigned retry_s;            /* of a refusal: come again after so long; 0: a second */
        bool judged;                 /* nothing was against it before its handler was called */
        bool by_own_key;             /* the token does not depend on auth.signature: api__tokens_is_admin() has seen it */
        /* null: no body is being taken (body.c) */
        sink_fn *take;
        struct err *(*taken)(struct api_req *r, void *arg, struct err *e);
        void *take_arg;
        uint64_t taken_bytes;
        bool admitted; /* the upload counts (body.c) */
        /* its answer is made when its handler returns: no body is taken as it comes */
        bool at_once;
        /* Of a PUT in a page (page_routes.c): */
        const struct http_req *outer; /* the request that carries the page; null: there is none */
        bool in_memory;               /* memory is reserved for its data */
        struct flow_put *put;         /* the write that the handler has begun */
};
/* A finished request of a page. The page's http_resp.user has the first, and on_sent counts them in its place. */
struct api_part {
        struct api_part *next;
        struct http_subject about;
        int status;
        int64_t length;
};
typedef struct err *api_handler_fn(struct api_req *r);

/* A query parameter's value, STR_NONE if absent. Present but empty gives p non-null, n 0. */
struct str api_param(const struct api_req *r, const char *key);
/* Boolean parameter (wire words); absent is false. ERR_INVALID for other words. */
MUST_CHECK struct err *api_param_bool(const struct api_req *r, const char *key, bool *ret);
/* Accounts for n bytes that this request is going to hold, until its answer is sent: large messages
 * and answers of all requests together are bounded, however slowly clients read them. OVERLOAD. */
MUST_CHECK struct err *api_reserve(struct api_req *r, size_t n);
/* Decodes env.value strictly into a struct by a table. */
MUST_CHECK struct err *api_value(struct api_req *r, const struct json_field *f, size_t n,
                                 const char *what, void *out);
/* The bucket that query parameter bck_to names. */
MUST_CHECK struct err *api_param_bck_to(struct api_req *r, struct bck *ret);
/* Looks a bucket up; one that has another behind it (backend_bck) is served from there, and r->bck
 * becomes that one's name if it was the request's (BUCKET_NOT_FOUND with the wire's text, MISSING_BACKEND …). */
MUST_CHECK struct err *api_find_bucket(struct api_req *r, const struct bck *bck,
                                       const struct bucket **ret);
/* The bucket with backend_bck that the client named, if `b` points to r->bck or into a result of api_find_bucket(),
 * and stands for its backend. Else null. */
const struct api_front *api_front_of(const struct api_req *r, const struct bck *b);
/* The node that this request is about: its target entry or its proxy entry, by role_target; the one
 * it has if it has only one. Never null. */
const struct cluster_node *api_self(const struct api_req *r);

/* ---- its life ---- */

/* A request in its own arena; null when that is full: then 503 is the answer already. */
struct api_req *api__request_new(struct api *a, struct http_req *rq, struct http_resp *rs, const struct snapshot *snap);
/* http_app.on_sent. Any thread. */
void api__core_sent(void *ctx, struct http_req *rq, struct http_resp *rs, uint64_t bytes,
                    bool complete);
/* Keeps for the audit why the request failed, before e is answered. */
void api__refused(struct api_req *r, const struct err *e);
/* Answers with e, unless it is null, and ends the request. */
void api__core_finish(struct api_req *r, struct err *e);
/* Turns the response into that of a call between nodes (ask.h). */
void api__wrap_response(struct api_req *r);
/* Fills params, items and object from the request's target. */
MUST_CHECK struct err *api__parse_target(struct api_req *r);
/* Fills params only. */
MUST_CHECK struct err *api__parse_query(struct api_req *r);
/* Fills r->bck from items[1] and the query. */
MUST_CHECK struct err *api__parse_bucket(struct api_req *r);
/* Reads and parses the envelope, if there is a body; env.doc stays null without one. */
MUST_CHECK struct err *api__read_envelope(struct api_req *r, size_t max);

/* a message and what it is parsed to take about so many times its text, at most */
#define API_MESSAGE_COST 4
/* The socket takes a body of this size at once. */
#define SMALL_BODY_MAX ((size_t)64 << 10)
/* As api_reserve, for what a client may make us hold as long as it likes: see http_budget_hold(). A
 * request that another node has passed on counts for the address of its client. */
MUST_CHECK struct err *api__reserve_held(struct api_req *r, size_t n);
/* Reserves a response of n bytes in memory. */
MUST_CHECK struct err *api__reserve_response(struct api_req *r, size_t n);
/* Reserves what n bytes of a message take while they are parsed. A collected text is counted already. */
MUST_CHECK struct err *api__reserve_message(struct api_req *r, size_t n);

/* A newer snapshot for the request; what was looked up in the old one must be looked up again.
 * Worker. */
void api__repin(struct api_req *r);
/* Ends what dispatch left in the request: its document, its snapshot. */
void api__request_end(struct api_req *r);
/* Blocks until the state with this index is here: UNAVAILABLE at the deadline. Worker. */
MUST_CHECK struct err *api__wait_index(struct api *a, uint64_t index, int64_t deadline_mono_ns);

#endif
