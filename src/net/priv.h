/* net/priv.h: what the files of the server share and nobody else sees.
 *
 * A connection (`struct conn`) lives from accept to close on one loop, unless it moves to the reserved one. While it waits between requests it holds no
 * buffer: what a request needs (`struct exchange`: input bytes, head, request, response, arena) is taken from the
 * loop's stack of spare ones when bytes arrive, and goes back when the connection is idle again.
 *
 * Ownership: a connection and its exchange belong to the loop, but for CONN_WORKER, where the exchange (and the socket)
 * belongs to one worker. They pass to the worker by pool_submit and back by loop_post. `state`, `readable` and the
 * timer are the loop's at all times. */
#ifndef ORLOP_NET_PRIV_H
#define ORLOP_NET_PRIV_H

#include <stdatomic.h>
#include <sys/socket.h>

#include "base/lend.h"
#include "base/list.h"
#include "net/http.h"
#include "net/server.h"
#include "os/clock.h"
#include "os/loop.h"
#include "os/pool.h"
#include "os/thread.h"
#include "os/tls.h"
#include "os/trace.h"

#define NET_IN_FIRST ((size_t)8 * 1024)     /* first size of an exchange's input buffer */
#define NET_IN_ROOM ((size_t)4 * 1024)      /* at least so much behind a head for workers: chunk framing is read there */
#define NET_SPARE_MAX 256u                  /* exchanges kept per loop */
#define NET_SCRATCH ((size_t)64 * 1024)     /* per loop: where dropped input lands */
#define NET_DROP_MAX ((uint64_t)256 * 1024) /* an unread body up to this is dropped to keep the connection */
#define NET_LINGER_MAX ((uint64_t)64 << 20) /* bytes dropped in a lingering close */
#define NET_SLICE ((size_t)1024 * 1024)     /* a loop gives one connection so much at a time */
#define NET_LEAN_PIECE ((size_t)32 * 1024)  /* a lean connection reads and encrypts so much at a time */
#define NET_TAILS_FEW 64u                   /* per loop: above so many waiting tails, the kernel's memory is shared out: */
#define NET_UNSENT 64 * 1024                /* what each connection may have in it that can not be sent yet */

enum conn_state {
        CONN_HANDSHAKE,
        CONN_IDLE,
        CONN_HEAD,
        CONN_BODY,
        CONN_WORKER,
        CONN_PARKED,
        CONN_PENDING,
        CONN_SEND,
        CONN_DRAIN,
        CONN_LINGER,
        CONN_CLOSED,
        CONN_STATE_COUNT
};

/* How a step of receiving ended. */
enum net_got { NET_GOT, NET_GOT_AGAIN, NET_GOT_END, NET_GOT_LOST };
/* How a step of sending ended. */
enum net_sent {
        NET_SENT_ALL,
        NET_SENT_FULL,   /* wait until the socket is writable */
        NET_SENT_SLICE,  /* the loop's slice is used up: come back after the others */
        NET_SENT_LEFT,   /* a worker leaves all of it to the loop */
        NET_SENT_WORKER, /* what comes next may block: a generator, or a file that is not in memory */
        NET_SENT_LOST,
        NET_SENT_PARK /* nothing yet: more of the body is to come, and not here */
};

#define NET_ANSWER_WAITS_NS NS_PER_SEC

/* The request's body as far as it was read. */
struct net_body {
        bool chunked, ended, failed;
        bool no_wait;   /* the reader takes what is here */
        lend_fn *lend;  /* see http_req_borrow(); may be null */
        void *lender;
        bool expect;    /* "100 Continue" was asked for and not sent */
        uint64_t left;  /* announced and not read */
        size_t mem_off; /* read from body_mem */
        size_t base;    /* of the input buffer: bytes below belong to the head */
        struct http_chunked dec;
        struct str pending; /* decoded, in the input buffer, not read */
        int64_t read_ns;    /* clock_mono of the last read; 0: none yet */
        bool has_stalled;   /* between two reads; see http_req_has_stalled() */
        int64_t waited_ns;  /* time spent waiting for the client in this window of the minimum rate */
        uint64_t window_bytes;
        int64_t window_queued; /* of these, so many were in the socket when the window began (sinks only) */
        unsigned visits;       /* of workers, to hand it to its sink */
        size_t unwanted;       /* bytes that were taken though the answer is there, */
        bool answered;         /* which leaves when the rest is here, or does not come for NET_ANSWER_WAITS_NS */
        enum err_code lost;    /* the loop ends it for this reason */
};

/* The answer as far as it was sent. */
struct net_out {
        struct buf head;
        size_t head_off;
        int64_t left; /* body bytes not sent (MEM, FILE, GEN of known length) */
        size_t mem_off;
        unsigned part;
        int64_t part_off;
        struct buf piece; /* of a generated body, or of a file on a TLS connection */
        bool piece_is_bulk; /* its memory is of os/bulk.h */
        size_t piece_off, piece_content;
        size_t encrypted; /* bytes of a freed piece whose TLS records wait for the socket */
        size_t trusted; /* so many next bytes of the current part were approved by its guard in this turn */
        body_more_fn *raw; /* of the body that http_req_send_raw() was called for */
        bool gen_end, gen_chunked;
        bool begun; /* by http_req_keep_alive(): `head` has all bytes of the response, with their framing */
        bool is_long; /* counted by net_load() */
        uint64_t wire; /* bytes written to the socket */
        uint64_t sent; /* of these, body */
        int64_t stopped_ns; /* since when the reader is below the minimum rate; 0: he is not */
};

struct conn;
struct exchange {
        struct http_req rq;
        struct http_resp rs;
        struct arena arena;
        struct conn *conn;
        char forwarded[56];    /* rq.peer, if a trusted proxy has named the client */
        struct exchange *next; /* spare, or completed */
        char *in;
        size_t cap, start, end; /* [start, end) of `in` is not consumed */
        size_t resume;          /* of the head parser, from start */
        struct net_body body;
        struct net_out out;
        struct http_sink sink; /* takes the rest of the body; end null: none */
        void *sink_arg;
        struct buf collected; /* body of a request that is received whole */
        enum pool_class cls;
        bool keep;             /* the connection goes on after this answer */
        bool active;           /* a request was handed to the app, or refused: on_sent is due */
        struct trace_span span; /* of the request, if it is traced */
        struct http_head head; /* last: large, and only its used part is touched */
};

struct net_addr {
        unsigned char bytes[16];
};

/* What the certificate of an internal connection said. */
struct net_ident {
        char id[64], org[64];
};

struct net_loop;
struct conn {
        struct loop_fd w;
        struct loop_timer timer;
        struct loop_timer unsent; /* runs while the kernel may have unsent data (os/congestion.h) */
        struct loop_task task;
        struct pool_task work;
        struct list link;  /* net_loop.conns, .leaving or .dead */
        struct list again; /* net_loop.turns: goes on after the others had their turn */
        struct net_loop *lp;
        struct tls_conn *tls;
        struct exchange *x; /* null when idle */
        struct net_ident *who; /* internal TLS connections, else null */
        struct tls_client *client; /* of the others, who have shown a certificate; else null */
        enum conn_state state;
        enum net_sent result; /* of the worker, passed with task */
        bool readable;        /* an edge came and was not used up */
        bool hungup;          /* the peer closed its sending side: read until the end */
        bool counted;         /* in the table of addresses */
        bool cold_ok;         /* no worker was free: read a cold file on the loop */
        bool writable;        /* the socket became writable while a worker had it */
        bool told_due, told_gone; /* PENDING: on_wake was called */
        bool long_body;           /* the last response is counted in http_server.long_bodies */
        bool lean;            /* NET_UNSENT is in force */
        unsigned char place;  /* of its client among those that take turns */
        bool proxy;           /* it comes from a trusted proxy */
        bool queued;          /* waits for a turn there */
        bool reserved;        /* belongs on the reserved loop */
        int64_t queued_ns;    /* when it began to wait for its last turn */
        unsigned low_water;   /* SO_RCVLOWAT, 0: never set */
        unsigned listener;
        int64_t since_ns;      /* of this state; HEAD: first byte; PARKED: since when waiting is not counted yet */
        int64_t window_ns;     /* minimum rate: start and bytes of this window */
        uint64_t window_bytes; /* BODY, DRAIN: received; SEND: net_out.wire at its start */
        uint64_t dropped;      /* LINGER: so far; DRAIN: still to drop */
        struct net_addr addr;
        char peer[56];
};

_Static_assert(sizeof(struct conn) <= 512, "ten thousand idle connections are to cost little");

struct net_listener {
        struct loop_fd w;
        struct net_loop *lp;
        unsigned index;
        bool inherited; /* its socket stays open, so the next process gets the waiting clients */
        void *app_ctx; /* what loop_init of this listener's app returned */
};

#define NET_PLACES 64u
/* turns.c; the loop's own. A bit stands for a place. */
struct net_turns {
        struct list waits[NET_PLACES]; /* connections that go on when it is their client's turn */
        uint64_t waiting;              /* places with some */
        uint64_t here, before;         /* places heard from in this window, and in the one before */
        uint64_t had;                  /* places that had their turn in this round */
        uint64_t working;              /* places for which workers are busy */
        unsigned at_work[NET_PLACES];  /* requests that workers have */
        unsigned queued[NET_PLACES];   /* connections that wait */
        unsigned most[NET_PLACES];     /* so many they may have while the processor is short; 0: one */
        int64_t went_ns[NET_PLACES];   /* when a connection went on last, */
        uint64_t went[NET_PLACES];     /* and as which one of all */
        uint64_t turns;                /* how many went on */
        struct loop_timer patience;
        int64_t window_ns, round_ns;
};

struct net_loop {
        atomic_uint posting; /* threads that give a connection back and still have a foot in this loop */
        struct http_server *server;
        struct loop *loop;
        struct thread *thread;
        unsigned index;
        void *shared_ctx; /* of the server's app */
        uint64_t next_id;
        struct list conns, dead;
        struct list leaving; /* for the reserved loop, at the end of the round */
        struct net_turns turns;
        bool again_posted;
        struct exchange *spare;
        unsigned nspare;
        struct net_listener *listeners;
        struct loop_timer resume; /* of accepting */
        int64_t congested_until_ns; /* the card's queue has dropped packets recently */
        bool stopping;
        int reserve_fd;
        struct loop_task stop_task, cut_task, done_task, again_task, report_task;
        atomic_bool report_posted;
        _Atomic(struct exchange *) done; /* completed by the app, newest first */
        atomic_bool done_posted;
        atomic_uint_fast64_t count[CONN_STATE_COUNT]; /* written by the loop alone */
        atomic_uint_fast64_t accepted, requests, refused;
        atomic_uint_fast64_t bytes_in, bytes_out; /* also by workers */
        atomic_uint_fast64_t took[HTTP_OTHER + 1][HTTP_TOOK_BOUNDS + 1], took_ns[HTTP_OTHER + 1];
        char scratch[NET_SCRATCH];
};

struct net_addrs;
struct http_server {
        struct http_app app;
        struct http_limits limits;
        struct pool *pool;
        struct http_listener *listeners; /* own copies, `app` filled in */
        char (*bound)[64];
        unsigned nlisteners, nloops;
        struct net_loop *loops;
        struct net_loop *reserved; /* the last of them, or null */
        struct net_addrs *addrs;
        struct str trusted_proxies;
        atomic_uint open;
        atomic_uint long_bodies; /* descriptors.c */
        uint64_t files;          /* RLIMIT_NOFILE */
        _Atomic int64_t late_ns; /* how long requests wait for the processor, before a worker begins: turns.c */
        _Atomic int64_t short_until_ns; /* the processor is taken to be short so long */
        atomic_bool stopping;
        unsigned nstarted; /* loops that run */
        struct mutex lock; /* with `gone`: a loop stopped, or the last connection ended */
        unsigned stopped_loops;
        struct cond gone;
};

/* accept.c */
/* Starts and stops taking connections on this loop. */
struct err *net__accept_start(struct net_loop *lp);
void net__accept_stop(struct net_loop *lp);

/* descriptors.c: any thread that owns the connection. */
/* Before a response is sent: replaces it by a refusal, or makes it the connection's last, if descriptors are scarce. */
void net__descriptors_admit(struct conn *c);
/* Whether new clients must wait. `any_fd` is an open descriptor. */
bool net__descriptors_are_scarce(const struct http_server *s, int any_fd);
/* Ends the count of the connection's last response. */
void net__descriptors_release(struct conn *c);

/* addrs.c: connections per client address. Any thread. */
struct net_addrs *net__addrs_new(void);
void net__addrs_free(struct net_addrs *t);
/* False when this address has its fill; then nothing was counted. */
bool net__addrs_add(struct net_addrs *t, const struct net_addr *a, unsigned max);
void net__addrs_remove(struct net_addrs *t, const struct net_addr *a);
/* The address as a key, IPv4 mapped; false if it is neither IPv4 nor IPv6. */
bool net__addr_of(const struct sockaddr *sa, struct net_addr *ret);
/* 127.0.0.0/8 or ::1. */
bool net__addr_is_loopback(const struct net_addr *a);

#define NET_EDGES (EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET)
static inline const struct http_limits *net__limits(const struct conn *c)
{
        return &c->lp->server->limits;
}

static inline const struct http_app *net__app(const struct conn *c)
{
        return c->lp->server->listeners[c->listener].app;
}

static inline bool net__is_reading(const struct conn *c)
{
        return c->state == CONN_IDLE || c->state == CONN_HEAD || c->state == CONN_BODY;
}

/* conn.c: the state machine, on the loop. */
/* Enters a state; the move must be allowed. */
void net__conn_move(struct conn *c, enum conn_state to);
/* Sets the timer for this state, unless it fires earlier anyway: it looks again then. */
void net__conn_arm(struct conn *c);
/* Starts a window of the minimum rate. */
void net__conn_window(struct conn *c);
/* Somebody has waited for workers, perhaps for long enough. */
void net__conn_patience(struct loop_timer *timer);
/* Has those that wait go on soon. */
void net__conn_others(struct net_loop *lp);
/* Gives the other connections a turn first, then goes on. */
void net__conn_again(struct conn *c);
/* The app has the request: waits for its completion, and tells it what happens meanwhile. */
void net__conn_pending(struct conn *c);
/* Ends the connection at once; it is freed at the end of the round. */
void net__conn_close(struct conn *c);
/* Back to waiting; gives the buffers back when they are empty. Closes when the server stops. */
void net__conn_idle(struct conn *c);
/* The answer was sent, or can not be. Afterwards the state is IDLE, DRAIN, LINGER or CLOSED. */
void net__conn_done(struct conn *c, bool complete);
/* After an answer, or after a turn of others: whatever this state can do now. */
void net__conn_go_on(struct conn *c);
/* Takes over fd and the count of its address (`counted`, or null); gives both up on failure. */
void net__conn_new(struct net_loop *lp, unsigned listener, int fd, const struct sockaddr *sa, socklen_t len,
                   const struct net_addr *counted);
/* Lets those go on whose turn it is. */
void net__conn_again_all(struct net_loop *lp);
/* Tasks of the loop, see server.c. */
void net__conn_stop_all(struct net_loop *lp);
void net__conn_cut_all(struct net_loop *lp);
/* Logs which requests are in progress: who waits for the end wants to know what for. */
void net__conn_report_all(struct net_loop *lp);
/* At the end of a round: hands the connections that are leaving to the reserved loop. */
void net__conn_hand_over(struct net_loop *lp);
/* Frees what closed in this round. */
void net__conn_free_dead(struct net_loop *lp);

/* turns.c: on the loop. */
void net__turns_init(struct net_turns *t);
unsigned char net__turn_place(const struct net_addr *a);
/* Whether c must wait (net__conn_again) since others are there, and its client had its turn. */
bool net__turn_waits(struct conn *c);
/* Puts c among those that wait. */
void net__turn_add(struct conn *c);
/* Takes it out of all lists of turns. */
void net__turn_drop(struct conn *c);
/* Takes out whose turn it is, by their `again`; true: others can go on in the next round. */
bool net__turns_take(struct net_loop *lp, struct list *ret);
/* A worker has a request of c, or has it no more. True: somebody may have waited for that (net__conn_others). */
bool net__turn_work(struct conn *c, bool begins);
/* On a worker that begins with c. */
void net__turn_late(struct conn *c);
/* Whether a client's request for a worker of this class is refused, because the node cannot keep up. */
bool net__turn_is_shed(struct conn *c, enum pool_class cls);

/* conn_answer.c: on the loop. */
/* Hands the request to a worker, or refuses it. */
void net__conn_work(struct conn *c);
/* The answer is there before the body, which nobody wants: in BODY again, when more of it has come. */
void net__conn_answer_early(struct conn *c);
/* PARKED: a worker is to look after the body, now or soon. */
void net__conn_resume(struct conn *c);
/* The app completed a PENDING request. */
void net__conn_completed(struct exchange *x);
/* Sends the response that the app made. */
void net__conn_answer(struct conn *c);
/* Goes by the result of a step of sending. */
void net__conn_push(struct conn *c, enum net_sent r);
/* Answers a request that the server itself refuses. */
void net__conn_refuse(struct conn *c, enum err_code code, const char *why, int status, bool close);

/* conn_input.c: on the loop. */
/* Reads while there is something to read, and uses it. */
void net__input_read(struct conn *c);
/* Uses the input that is here, request by request, until more is needed or the connection is not reading. */
void net__input_process(struct conn *c);
/* LINGER and DRAIN: reads and forgets. */
void net__input_drop(struct conn *c);
/* Answers a head that is no head. */
void net__input_refuse(struct conn *c, enum err_code code, const char *why, int status);

/* upgrade.c: on the loop. */
/* The 101 is out: the socket is the taker's, the connection ends. */
void net__conn_upgrade(struct conn *c);

/* exchange.c */
struct exchange *net__exchange_take(struct net_loop *lp);
void net__exchange_give(struct net_loop *lp, struct exchange *x);
void net__exchange_free(struct exchange *x);
/* Ends the request: releases the body source, forgets request and response, keeps unconsumed input. */
void net__exchange_reset(struct exchange *x);
/* Frees the piece of a response. */
void net__drop_piece(struct net_out *o);
/* Counts the prepared response for net_load() if it is long, until the reset. */
void net__exchange_count(struct exchange *x);
/* Room for n bytes behind `end`; moves the unconsumed input to the front or grows. False: out of memory. Borrowed
 * strings die. */
bool net__exchange_room(struct exchange *x, size_t n);

/* recv.c */
/* One receive without waiting. It adds what has arrived to the *window of the minimum rate. That includes a part
 * of a TLS record, because a whole record can take longer than a window. */
enum net_got net__recv(struct conn *c, void *p, size_t n, uint64_t *window, size_t *ret_n);

/* On a worker: the next up to n bytes of the body that are here. Both zero: its end. */
struct err *net__read_some(struct http_req *rq, void *p, size_t n, size_t *ret_n, bool *ret_dry);
/* Drops what is here of a chunked body that nobody read, if it is short: only its end tells that the next request can follow. Does not wait. Returns
 * how many bytes. */
size_t net__drop_chunks(struct exchange *x);

/* receive.c */
/* On a worker: hands to the sink what is here. True: the sink has ended. False: the connection is to be parked. */
bool net__receive(struct conn *c);
/* Receives the body whole, then handles the request. */
void net__receive_whole(struct conn *c);
/* PARKED: so long the client may take before it is judged. */
int64_t net__receive_window_ns(const struct conn *c);
/* On the loop, PARKED: sets body.lost if the client is too slow, or begins a new window. */
void net__receive_judge(struct conn *c, int64_t now);

/* send.c */
/* One write, also of several pieces. ALL: *ret_n bytes went out, perhaps fewer than given. */
enum net_sent net__write_some(struct conn *c, struct iovec *iov, unsigned n, int flags, size_t *ret_n);
/* Renders the head and decides x->keep. The request's body must not be read after it. */
void net__answer_prepare(struct conn *c);
/* Sends what the socket takes. May block only on a worker. */
enum net_sent net__send(struct conn *c, bool on_worker);
/* Sends "100 Continue" without waiting: a fresh socket buffer takes 25 bytes. False: it did not. */
bool net__send_continue(struct conn *c);
/* Lets the app (or the table of statuses) fill a refusal; the connection is closed after it if `close`. */
void net__refuse(struct conn *c, enum err_code code, const char *why, int status, bool close);

/* send_parts.c */
/* The part of a BODY_PARTS whose bytes come next; null: those that are known are out. */
const struct body_part *net__part(struct exchange *x);
/* Moves its next bytes, or (TLS) makes them ready. */
enum net_sent net__send_parts(struct conn *c, bool on_worker, size_t *budget);

/* Counters that only the loop writes. */
static inline void net__count(atomic_uint_fast64_t *n, uint64_t add)
{
        atomic_store_explicit(n, atomic_load_explicit(n, memory_order_relaxed) + add, memory_order_relaxed);
}
/* Counters that workers write too. */
static inline void net__count_shared(atomic_uint_fast64_t *n, uint64_t add)
{
        atomic_fetch_add_explicit(n, add, memory_order_relaxed);
}

/* ---- forwarded.c ---- */

/* Whether a connection from this address, at this listener, is a trusted proxy's. */
bool net__is_proxy(const struct http_server *s, unsigned listener, const struct sockaddr *sa, socklen_t len);
/* For such a connection: takes the client's address and scheme from the head of its request. */
void net__take_forwarded(struct conn *c);

#endif
