/* api/request/redirect.h (inside api): which node a request for an object belongs to, and how it is
 * sent there.
 *
 * Threads: any, loops too, unless a comment says worker. Nothing waits. */
#ifndef ORLOP_API_REQUEST_REDIRECT_H
#define ORLOP_API_REQUEST_REDIRECT_H

#include "api/request/request.h"
#include "api/request/redirect_sign.h"

enum route_kind {
        ROUTE_HERE,      /* this process owns the key, and is asked in a way that it may answer */
        ROUTE_AWAY,      /* to `owner` */
        ROUTE_UNMARKED,  /* a change that comes to a target but not by a redirect */
        ROUTE_FORBIDDEN, /* the signature is missing where it must be, or bad */
        ROUTE_RETRY,     /* see SIGN_RETRY */
        ROUTE_LOST       /* redirected too often already, or nobody owns it */
};
struct route {
        enum route_kind kind;
        const struct cluster_node *owner; /* of ROUTE_AWAY; borrowed from the snapshot */
        bool spread;                      /* `owner` is any target, which is to serve a hot object */
        unsigned hops;                    /* redirects before this node */
        /* of the node that sent the request here, when it is signed; else 0 */
        uint64_t smap_version, index;
};
/* Judges a request for the key with this digest. `named`: the target that the request names itself
 * (work that was begun there), else null: the owner. */
void api__route(struct api *a, const struct snapshot *s, const struct http_req *rq, uint64_t digest,
                const struct cluster_node *named, struct route *ret);
/* Whether the sender of the request knew a state that s is older than. */
static inline bool route_is_ahead(const struct route *w, const struct snapshot *s)
{
        return w->smap_version > s->smap_version || w->index > s->index;
}

/* A GET with this parameter is served by the target at which it arrives, if that is possible. */
#define ROUTE_HOT_KEY "orlop-hot"
#define ROUTE_HOT ROUTE_HOT_KEY "=1"
/* Changes the route of a plain GET, so that all targets serve a hot object in turn (flow/read/heat.h). */
void api__route_hot(struct api *a, const struct snapshot *s, const struct http_req *rq, uint64_t digest, struct route *w);
/* Counts a GET for that purpose. `length` is that of its response; it and `size` are 0 if they are unknown. */
void api__count_heat(struct api *a, const struct snapshot *s, const struct http_req *rq, const struct bucket *b,
                     struct str name, uint64_t length, uint64_t size);

/* The id by which this process signs and is signed for: its proxy's, if it has one. */
const char *api__own_id(const struct snapshot *s);

/* Where a redirect leads. Strings are borrowed. */
struct redirect {
        const struct cluster_node *node; /* to one of its addresses (address.h); null: to `base` */
        struct str base;        /* "http://host:port" */
        const char *target;     /* id of the node there */
        struct str path, query; /* raw */
        /* the query has pid and utm; else they are added, and an earlier redirect's left out */
        bool marked;
        unsigned hops;          /* this one counted */
        /* access bits that the request has been permitted, where tokens are asked for; else 0 */
        uint64_t may;
        struct str user;        /* whom they were permitted; may be empty */
        const char *parameter;  /* "key=value" to add to the query, or null */
        bool with_body;         /* of a GET: its body must be sent again */
};
/* Answers with a redirect: 301 for a GET without body, else 307. False: it can not be signed, too
 * long; rs is untouched. */
bool api__redirect(struct api *a, const struct snapshot *s, struct http_req *rq, struct http_resp *rs,
                   const struct redirect *d) MUST_CHECK;

/* Waits a while until this node has the state that the sender of a redirect knew; before anything
 * is looked up. Worker. */
void api__route_sender(struct api_req *r);
/* Sends a request for an object where it belongs, or lets it pass: *ret_done tells. Worker: it may
 * wait some seconds for the state that the sender knew. Errors in the wire's words: INVALID,
 * DIRECT_ACCESS, UNAVAILABLE. */
MUST_CHECK struct err *api__route_object(struct api_req *r, bool *ret_done);
/* The target that the request names, else its object's owner; null: there is none. UNAVAILABLE, NOT_FOUND. */
MUST_CHECK struct err *api__target_of(struct api_req *r, const struct cluster_node **ret);
/* Whether the request is a read that any holder of its object may answer (flow/read/alone.h). */
bool api__any_holder_answers(const struct api_req *r);
/* Whether this node is busy, and the request is liborlop's first one for a long response. */
bool api__may_pass_on(struct api *a, const struct http_req *rq, uint64_t length);
/* At the owner, redirects such a request to a holder that is much less busy. False: the response is untouched. Worker. */
bool api__pass_on(struct api_req *r, const struct obj_meta *version, uint64_t length);
/* A GET with this parameter reads a slice. It is never redirected, so only api__signed_url() signs it. */
#define ROUTE_SLICE_KEY "orlop-slice"
/* Appends the URL to which r would be redirected at this target, with one more "key=value". Worker. */
MUST_CHECK struct err *api__signed_url(struct api_req *r, const struct cluster_node *target, const char *parameter, struct buf *url);
/* The bits that a redirect of r may tell of; 0: nobody is asked for a token. */
uint64_t api__route_may(const struct api_req *r);
/* What row->fn or end() returned: a last attempt to send the request to where it belongs. */
MUST_CHECK struct err *api__core_outcome(struct api_req *r, struct err *e);

#endif
