/* api/request/ask.h (inside api): requests that another node must answer: passed on over the
 * cluster port, whole, and the answer back unchanged. Both ends.
 *
 * "/api" and the request's own path is the call. The answer is always 2xx for the transport; its
 * own status is in Orlop-Status, and Orlop-Index is the state of the cluster that it belongs to.
 * NOT_PRIMARY and STARTING are errors of the call itself. Threads: workers; all of it waits for
 * other nodes. */
#ifndef ORLOP_API_REQUEST_ASK_H
#define ORLOP_API_REQUEST_ASK_H

#include "api/request/request.h"

#define API_CALL_NS (30 * NS_PER_SEC) /* a request that is passed on */

/* One attempt to have something done by whom the newest state says that it belongs to. *ret_again,
 * false before: it failed, nothing was done, and it may be tried again. */
typedef struct err *api_attempt_fn(void *arg, bool *ret_again);
/* Moves the request to the newest cluster metadata. BUCKET_NOT_FOUND also if another bucket has taken the name, because
 * the request was authorized for the first one. */
MUST_CHECK struct err *api__refresh(struct api_req *r);
/* Has something done by a member that may change: tries, each time in a newer state of the cluster,
 * until it works or an election should be over: UNAVAILABLE with the text `nobody`. */
MUST_CHECK struct err *api__do_at(struct api_req *r, api_attempt_fn *attempt, void *arg,
                                  const char *nobody);
/* Whether nothing can have happened where a call ended with this error, so that it may be made
 * again. answered: the error is the peer's own. */
bool api__did_nothing(enum err_code code, bool answered);
/* Waits a while until a change that another node made is visible here. index: its Orlop-Index. */
void api__wait_change(struct api_req *r, uint64_t index);

struct rpc_server;
struct http_reply;
/* Adds the routes of this side. */
MUST_CHECK struct err *api__relay_routes(struct api *a, struct rpc_server *s);

/* Passes a request that only the leader decides on to it, through elections that take some seconds,
 * and waits until what has changed is visible here. *ret_done false: this node is the leader.
 * NOT_PRIMARY (passed on to us, who are not), UNAVAILABLE. */
MUST_CHECK struct err *api__relay_primary(struct api_req *r, bool *ret_done);
/* After a handler ended with NOT_PRIMARY, since this node leads no more: passes the request on;
 * takes e. */
MUST_CHECK struct err *api__relay_again(struct api_req *r, struct err *e);
/* Passes a request on to this member, as a request for `target` ("/v1/daemon?what=…", raw). If the
 * member does not respond, the response is 502, as in AIStore, with the cause in its body. */
MUST_CHECK struct err *api__relay_member(struct api_req *r, const struct cluster_member *m, struct str target);
/* Passes a request on to its object's owner, as one attempt of api__do_at(). */
MUST_CHECK struct err *api__relay_owner(struct api_req *r, const struct cluster_member *m, bool *ret_again);

/* The same at a gateway, to a proxy that is to treat the request as its own client's. */
MUST_CHECK struct err *api__relay_client(struct api_req *r, const struct cluster_member *m, bool *ret_again);
/* Whether a header of a request is passed on with it. */
bool api__goes_along(struct str name);
/* Appends the header lines that describe the client's connection. */
void api__add_client(const struct api_req *r, struct buf *head);
/* Makes the answer of another node, whose status is in Orlop-Status, that of this request;
 * *ret_index is its Orlop-Index. Takes the reply, also on error. */
MUST_CHECK struct err *api__take_answer(struct api_req *r, struct http_reply *reply, uint64_t *ret_index);

/* Makes what somebody else answered, of this status, the answer of this request: status, headers and body. whole: the body is
 * here when this returns, else a long one follows as it comes. Takes the reply, also on error. */
MUST_CHECK struct err *api__take_reply(struct api_req *r, int status, struct http_reply *reply, bool whole);
/* Copies only the status and the headers. */
MUST_CHECK struct err *api__take_head(struct api_req *r, int status, const struct http_reply *reply);
#define API_RELAY_WHOLE_MAX (1 << 20)         /* a longer body is streamed */
#define API_RELAY_HELD ((size_t)256 * 1024) /* for a reader that stops: one step, and the records of the connection */
#define API_RELAY_STEP ((size_t)124 * 1024) /* what a node sends at a time */

/* One of several questions asked at once. */
struct api_ask {
        const struct cluster_node *node; /* who; which of a member's two ids is meant */
        struct str answer;               /* out: its body, in the request's arena */
};
/* Asks other nodes the same at the same time; all must answer. UNAVAILABLE. */
MUST_CHECK struct err *api__ask(struct api_req *r, const char *method, struct str target, struct str body,
                                struct api_ask *list, unsigned n);
/* One node of every other member that is up, to be asked. In the arena. */
MUST_CHECK struct err *api__other_members(struct api_req *r, struct api_ask **ret, unsigned *ret_n);
/* Asks every other member that is up. */
MUST_CHECK struct err *api__ask_members(struct api_req *r, const char *method, struct str target, struct str body);
/* Asks the other nodes of a kind that are up for "/v1/daemon?what=`what`". *ret is in the arena. */
MUST_CHECK struct err *api__ask_others(struct api_req *r, bool targets, const char *what,
                                       struct api_ask **ret, unsigned *ret_n);
/* The number of active mountpaths of the target that has the fewest: copies of an object find no
 * more places. Asks all targets that are up; UINT_MAX without any. */
MUST_CHECK struct err *api__least_mountpaths(struct api_req *r, unsigned *ret);
/* After a change of buckets, before it is answered: returns when all nodes know of it, so that a
 * client finds it at whichever it asks next. */
void api__buckets_spread(struct api_req *r);
/* Whether this node belongs to this process. */
bool api__is_own(const struct api_req *r, const struct cluster_node *n);

#endif
