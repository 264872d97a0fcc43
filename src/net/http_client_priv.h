/* net/http_client_priv.h: shared by the files of the client: client_conn.c (one connection), http_client.c (requests
 * and the pool), http_reply.c (what comes back). */
#ifndef ORLOP_NET_HTTP_CLIENT_PRIV_H
#define ORLOP_NET_HTTP_CLIENT_PRIV_H

#include <sys/uio.h>

#include "base/list.h"
#include "net/http_client.h"
#include "net/http_parse.h"
#include "net/http_proxy.h"
#include "os/thread.h"

enum { CLIENT_HOST_MAX = 256, CLIENT_PIECE = 64 * 1024 };

struct tls_conn;

/* One connection; owned by the thread that uses it, or by the pool under its lock. */
struct client_conn {
        struct list link; /* in the pool, or among those in use */
        struct http_client *client; /* whose lists these are; null: it is in none */
        int fd;
        struct tls_conn *tls; /* null: plain */
        char host[CLIENT_HOST_MAX];
        uint16_t port;
        bool is_tls;
        char peer_id[64]; /* what its certificate says; "" without */
        bool sends_plain; /* until the end of this request's body */
        bool reused;      /* has served a request before this one */
        int64_t idle_since_ns;
        unsigned generation; /* its client's, before the handshake */
        _Atomic bool cut; /* by http_client_cut() */
};

/* The part of a duplex request that is not sent yet (http_duplex.h). */
struct client_upload {
        struct buf piece;
        size_t sent; /* of the piece */
        source_fn *read;
        void *arg;
        uint64_t unread;
        bool closed, reset; /* the peer takes no more; it has not ended its response either */
};
static inline bool client__upload_is_sent(const struct client_upload *u)
{
        return u->sent == u->piece.n && u->unread == 0;
}

/* How long calls may take: never past `total_ns`, never longer than `idle_ns` without a byte. */
struct client_patience {
        int64_t idle_ns, total_deadline_ns, crawl_ns;
        int64_t waited_ns; /* for bytes, of which there were */
        uint64_t got;
        bool (*interrupted)(void *arg); /* of http_client_options */
        void *interrupted_arg;
        bool (*times_out)(void *arg, int64_t waited_ns); /* of http_client_request */
        void *times_out_arg;
        struct err *(*fence)(bool may_wait); /* of http_client_request, until the response begins */
        struct client_upload upload;         /* is sent while client__conn_recv() waits */
};

/* Connects as the options say, with TLS when tls is not null, which a proxy passes on unread. */
MUST_CHECK struct err *client__conn_open(const struct http_client_options *o, const struct http_endpoint *at, struct tls_ctx *tls,
                                         int64_t deadline_ns, int64_t tls_deadline_ns, struct client_conn **ret);
/* The host as a head has it, with its port if that is wanted or not the usual one. */
void client__write_host(const struct http_endpoint *at, bool port, struct buf *b);
/* Closes; null is fine. */
void client__conn_close(struct client_conn *c);
/* Out of its client's lists: http_client_cut() does not reach it any more. */
void client__conn_untrack(struct client_conn *c);
/* Closes without a word to the peer, with whom another process goes on talking. */
void client__conn_abandon(struct client_conn *c);
/* Whether an idle connection still looks open. Does not wait. */
bool client__conn_alive(struct client_conn *c);
/* Sends n pieces, and cuts what went out off them. `more`: further bytes follow at once. With ret_readable, stops early
 * and sets it when the peer has something to say before everything went out. CLOSED, TIMEOUT. */
MUST_CHECK struct err *client__conn_send(struct client_conn *c, struct iovec *iov, unsigned n, bool more,
                                         const struct client_patience *w, bool *ret_readable);
static inline struct iovec client__iov(const void *p, size_t n)
{
        return (struct iovec){ (void *)(uintptr_t)p, n };
}
/* Receives up to n bytes; 0 when the peer ended. CLOSED (reset), TIMEOUT. */
MUST_CHECK struct err *client__conn_recv(struct client_conn *c, void *p, size_t n, struct client_patience *w,
                                         size_t *ret_n);
/* Whether bytes, or the end, can be received right now. */
bool client__conn_readable(const struct client_conn *c);

struct http_client {
        struct mutex lock;
        struct http_client_options o; /* defaults filled in; immutable */
        struct tls_ctx *own_tls;      /* made on demand; guarded by lock */
        struct list idle;             /* youngest first; guarded by lock */
        unsigned idle_count;          /* guarded by lock */
        unsigned max_idle;            /* guarded by lock; at first that of the options */
        struct list busy;             /* in use; guarded by lock */
        _Atomic unsigned generation;  /* connections of an earlier one are not used again */
        bool duplex;                  /* immutable after the first request */
};

enum reply_body { REPLY_NONE, REPLY_LENGTH, REPLY_CHUNKED, REPLY_UNTIL_CLOSE };

struct http_reply {
        struct http_client *client;
        struct client_conn *conn;
        struct client_patience patience;
        bool is_head;      /* of a HEAD request */
        bool all_sent;     /* the request went out whole: else the connection can not be used again */
        bool got_bytes;    /* anything at all came back */
        bool upgrades;     /* a 101 was asked for, and is a final answer */
        bool have_head, ended, failed;
        struct buf in;     /* the head and what was received with it; not moved once have_head */
        size_t in_at;      /* consumed */
        size_t resume;
        struct http_response_head head;
        struct http_header *more; /* the headers that `head` has no room for */
        unsigned nmore;
        enum reply_body body;
        uint64_t left;     /* REPLY_LENGTH */
        struct http_chunked chunked;
        struct buf raw;    /* REPLY_CHUNKED: received, not yet parsed */
        struct str rest;   /* the unparsed part of `in` or `raw` */
        struct buf out;    /* of a body that is pushed: not yet sent */
        bool out_ended;
        bool out_sized;           /* that body has a length instead of chunks, */
        uint64_t out_left;        /* of which so much was not pushed yet */
        bool offers_plain;        /* its "100 Continue" decides whether it is encrypted */
        struct client_span *span; /* null: not traced (net/spans.h) */
};

/* Receives once into the head buffer. */
MUST_CHECK struct err *client__reply_fill(struct http_reply *r);
/* Looks for a final head in what was received; interim ones are dropped (*ret_continue is set by a 100; may be
 * null). MALFORMED. */
MUST_CHECK struct err *client__reply_advance(struct http_reply *r, bool *ret_continue);
/* Gives a connection back to the pool. */
void client__pool_put(struct http_client *c, struct client_conn *conn);

#endif
