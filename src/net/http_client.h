/* net/http_client.h: a blocking HTTP/1.1 client with kept-alive connections, for liborlop, the command and calls to
 * peers.
 *
 * A client may be used by many threads at once; a reply belongs to one thread at a time. Every call that talks to
 * the network blocks: never from a loop. Redirects are not followed: the caller sees status and Location. Interim
 * answers (1xx) are skipped. Responses are parsed strictly (net/http_parse.h).
 *
 * Errors: TIMEOUT (connecting, no byte for idle_timeout, few for crawl_timeout, or the total past), CLOSED (the peer went away in the
 * middle), IO (refused, unreachable, TLS), MALFORMED (what came is not HTTP, or a head above 512 KiB), INVALID (bad
 * address or header), FOREIGN (somebody else answers at this address) and whatever the body callback returned. A status
 * of 4xx or 5xx is not an error here.
 *
 * A request on a kept-alive connection that turns out closed before the first byte of an answer is sent once more on
 * a fresh one, if its body can be sent again and its method is idempotent (RFC 9110 §9.2.2) or `replay_any` is set.
 * `at_most_once` forbids that. */
#ifndef ORLOP_NET_HTTP_CLIENT_H
#define ORLOP_NET_HTTP_CLIENT_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/str.h"
#include "base/stream.h"

struct tls_conn;
struct tls_ctx;
struct http_client;
struct http_endpoint;
struct http_proxies;
struct http_reply;

struct http_client_options {
        int64_t connect_timeout_ns; /* 0: 10 s; with TLS handshake */
        int64_t busy_timeout_ns;    /* a peer that has accepted may take this much longer for the handshake; 0: none */
        int64_t idle_timeout_ns;    /* longest wait for the next byte in either direction; 0: 60 s */
        int64_t crawl_timeout_ns;   /* an answer that has brought less than 1 KiB/s after it was waited for so long; 0: none */
        int64_t total_timeout_ns;   /* of one request until its reply is read; 0: none */
        unsigned max_idle;          /* kept-alive connections in all; 0: 64 */
        bool urgent;                /* its packets are sent before bulk data (os/congestion.h) */
        const char *user_agent;     /* static text; null: "orlop" */
        const char *outside;        /* not null: only to addresses that egress_allows() with these networks; lives as long as the client */
        /* Null, or makes all connections, non-blocking ones: to another network than this process is in. */
        struct err *(*dial)(void *arg, const struct http_endpoint *at, int *ret_fd);
        void *dial_arg;
        const struct http_proxies *proxies; /* null: none (net/http_proxy.h); lives as long as the client */
        /* Null, or asked several times a second while a request waits for its peer: true ends it with CANCELLED. */
        bool (*interrupted)(void *arg);
        void *interrupted_arg;
        struct tls_ctx *tls;        /* for https, borrowed; null: https verifies against the system's authorities */
};
/* A client without connections. `o` may be null. */
MUST_CHECK struct err *http_client_new(const struct http_client_options *o, struct http_client **ret);
/* For pthread_atfork(): before it, and after it in parent and child. The child lets go of its parent's idle
 * connections without a word to the peer; connections that were in use at that moment stay the parent's. */
void http_client_before_fork(struct http_client *c);
void http_client_after_fork(struct http_client *c, bool in_child);
/* Ends the connections with the peer whose certificate says this, without waiting for it: who waits for an answer gets CLOSED.
 * For a peer that is known to be dead. */
void http_client_cut(struct http_client *c, const char *peer_id);
/* Closes idle connections. No reply may be open. Null is fine. */
void http_client_free(struct http_client *c);

/* Where requests go. Strings are borrowed. */
struct http_endpoint {
        bool tls;
        struct str host; /* name or address, v6 without brackets */
        uint16_t port;
        struct str base; /* path of the URL without a trailing slash; may be empty */
};
/* "http://host[:port][/base]" or https. No user, query or fragment. Borrowed from url. ERR_INVALID. */
MUST_CHECK struct err *http_endpoint_parse(struct str url, struct http_endpoint *ret);

/* A URL as people write it, taken apart for a request: without a scheme http is meant, a fragment is dropped, what no target may have is percent-encoded.
 * Texts in the arena. INVALID. */
MUST_CHECK struct err *http_url_split(struct arena *a, struct str url, struct http_endpoint *ret, struct str *ret_target);

struct http_client_request {
        const char *method;             /* "GET" … */
        struct http_endpoint endpoint;  /* `base` is not used: target is whole */
        struct str target;              /* origin-form, percent-encoded: "/v1/objects/b/o?x=y" */
        struct str head;                /* further header lines, each "Name: value\r\n"; without Host, Content-Length,
                                           Transfer-Encoding, Connection */
        struct str body;                /* when body_read is null; p null: no body at all */
        source_fn *body_read;
        struct err *(*body_rewind)(void *arg); /* back to the first byte; null: can not */
        void *body_arg;
        int64_t body_length; /* of body_read; -1: unknown, sent chunked. A callback that gives another number: INVALID
                              */
        bool expect_continue;           /* ask before sending the body; waits for the answer at most 1 s */
        bool needs_continue;            /* then: waits as for a response, so a silent peer gets none of the body */
        int64_t ask_after_idle_ns;      /* then: http_client_send() does not ask if its connection was idle for less time */
        bool replay_any;                /* see above */
        bool at_most_once;              /* between nodes: see above; the header Orlop-Once tells the peer */
        /* Null, or for a request that must not arrive late. It is called on the open connection before each attempt, where
         * it may wait; its error is returned. While the peer has not received all bytes, it is called again and must not
         * wait; an error then ends the attempt with IO. An attempt that ends without a response, also with the process,
         * resets the connection, so the kernel does not go on sending it. */
        struct err *(*fence)(bool may_wait);
        bool own_agent;                 /* `head` says who asks */
        bool clear;                     /* between nodes: the response's body, or a pushed one, may be plain (tls_take_clear()) */
        bool *ret_unsent;               /* may be null; set if http_client_send() fails to connect, and has sent nothing before */
        int64_t connect_timeout_ns;     /* 0: the client's */
        int64_t total_timeout_ns;       /* 0: the client's */
        int64_t idle_timeout_ns;        /* 0: the client's */
        /* Null, or asked now and then while the peer is silent, until the reply is closed: true ends the wait with TIMEOUT. */
        bool (*times_out)(void *arg, int64_t waited_ns);
        void *times_out_arg;
        /* Null, or takes its place until the response begins, also while connecting. For a request that can go elsewhere. */
        bool (*gives_up)(void *arg, int64_t waited_ns);
        void *gives_up_arg;
        const char *peer_id;            /* who must be there: CN of its verified certificate (os/tls.h), else FOREIGN;
                                           null: anybody */
};
/* Sends the request and reads the head of the final answer. The caller ends *ret with http_reply_close(). */
MUST_CHECK struct err *http_client_send(struct http_client *c, const struct http_client_request *rq,
                                        struct http_reply **ret);

/* The same for a body that is handed over piece by piece, to several peers in turn for instance: begin, push as often as
 * needed, then finish, which reads the head of the answer. It is chunked unless body_length is above 0; rq has no body. A peer that answers
 * before the end is not sent the rest. With expect_continue it is asked before begin returns. After an error http_reply_close() alone; nothing is sent
 * twice. */
MUST_CHECK struct err *http_client_begin(struct http_client *c, const struct http_client_request *rq,
                                         struct http_reply **ret);
/* Adds n bytes; small pieces are gathered. Blocks while the peer takes nothing. */
MUST_CHECK struct err *http_client_push(struct http_reply *r, const void *p, size_t n);
/* Whether the answer's head is here already, so that pushing more is of no use. */
bool http_reply_is_here(const struct http_reply *r);
/* Ends the body without waiting for the answer: for several peers that are to work at the same time. */
MUST_CHECK struct err *http_client_end(struct http_reply *r);
/* Ends the body, unless that is done, and waits for the answer's head. */
MUST_CHECK struct err *http_client_finish(struct http_reply *r);

/* The status code. */
int http_reply_status(const struct http_reply *r);
/* Whether it sends the client to another place with the same request; 303, which asks for a GET there, does not. */
static inline bool http_is_redirect(int status)
{
        return status == 301 || status == 302 || status == 307 || status == 308;
}
/* First header of this name (ASCII case ignored), or STR_NONE. Borrowed from the reply. */
struct str http_reply_header(const struct http_reply *r, struct str name);
/* The i-th header in order of arrival; false past the end. */
bool http_reply_header_at(const struct http_reply *r, unsigned i, struct str *ret_name, struct str *ret_value);
/* Content-Length, or -1 when unknown. For HEAD: what was announced. */
int64_t http_reply_length(const struct http_reply *r);
/* Reads the next up to n bytes of the body; *ret_n = 0 at its end. A body that ends early is CLOSED. */
MUST_CHECK struct err *http_reply_read(struct http_reply *r, void *p, size_t n, size_t *ret_n);
/* Appends the rest of the body to b; longer than max: TOO_LARGE. */
MUST_CHECK struct err *http_reply_read_all(struct http_reply *r, size_t max, struct buf *b);
/* Ends the reply. The connection is kept if the body was read to its end, or what is left is short and already here.
 * Null is fine. */
void http_reply_close(struct http_reply *r);

/* A connection that speaks another protocol now; the caller's. */
struct http_upgraded {
        int fd; /* non-blocking; -1: the peer did not agree */
        struct tls_conn *tls; /* null: plain */
        struct buf early;     /* what came behind the peer's answer */
};
/* Sends a request (a GET without body, as a rule) with "Upgrade: protocol", on a fresh connection. When the peer
 * answers anything but 101,
 * ret->fd is -1 and *ret_refusal its answer (to be closed); else *ret_refusal is null. */
MUST_CHECK struct err *http_client_upgrade(struct http_client *c, const struct http_client_request *rq,
                                           const char *protocol,
                                           struct http_upgraded *ret, struct http_reply **ret_refusal);
/* Closes what it holds. */
void http_upgraded_close(struct http_upgraded *u);

static inline void cleanup_http_reply(struct http_reply **r)
{
        http_reply_close(*r);
}
#define AUTO_REPLY __attribute__((cleanup(cleanup_http_reply)))

#endif
