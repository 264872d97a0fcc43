/* net/processing.h: interim responses, which keep a caller waiting without fixing the status.
 *
 * With "102 Processing", a node tells another node or a gateway that the slow phase of a request has begun. HTTP clients
 * of Orlop that do not watch for it skip it. Other clients get one "100 Continue" whose header grows by a space at a
 * time: Python takes 102 for the final status, and fails at the hundredth interim response. Workers, unless noted. */
#ifndef ORLOP_NET_PROCESSING_H
#define ORLOP_NET_PROCESSING_H

#include "net/http.h"
#include "os/clock.h"

/* A gateway asks for 102 with this header. Its value is http_req_proxy_marks() of the request as it was sent. */
#define HTTP_PROCESSING_HEADER "Orlop-Processing"

/* Sends 102, before any other response. The request's body must have been read. CLOSED. */
MUST_CHECK struct err *http_req_send_processing(struct http_req *rq);

struct http_watcher {
        void (*fn)(void *arg); /* null: none */
        void *arg;
};
/* Has the watcher called on this thread whenever one of its requests gets 102. Returns the previous watcher. */
struct http_watcher http_watch_processing(struct http_watcher w);
/* Calls this thread's watcher, because the slow phase begins on this node. */
void http_note_processing(void);

/* Whether the request has its own connection, from which nothing more is read. */
bool http_req_is_received(const struct http_req *rq);
/* Counts the entries in Via, Forwarded, X-Forwarded-For, X-Forwarded-Proto and X-Real-IP. */
unsigned http_req_proxy_marks(const struct http_req *rq);
/* Whether the client is known to accept the growing response, and no proxy is known to stand in between. */
bool http_req_accepts_interim(const struct http_req *rq);

/* When the growing response must begin (clock_mono), counted from the request's last byte. It requires
 * http_req_accepts_interim() and http_req_is_received(). */
int64_t http_req_interim_due_ns(const struct http_req *rq);
#define HTTP_INTERIM_EVERY_NS NS_PER_SEC
/* The growing response. All-zero: it has not begun. */
struct http_interim {
        unsigned spaces;
};
/* Begins the response, or adds a space. It requires http_req_is_received(). Any thread, one at a time; never blocks. */
void http_req_extend_interim(struct http_req *rq, struct http_interim *x);
/* Completes the response if it has begun. This must happen before the handler returns. */
void http_req_end_interim(struct http_req *rq, struct http_interim *x);

struct http_reply;
/* Sets `times_out` (net/http_client.h) for a request whose body is pushed. */
void http_reply_end_when(struct http_reply *r, bool (*times_out)(void *arg, int64_t waited_ns),
                         void *arg);
/* Lets a peer that is still working send its body as slowly as it likes, for up to `total_ns`. Silence still ends the wait. */
void http_reply_allow_filler(struct http_reply *r, int64_t total_ns);

#endif
