/* net/conn.c: the life of a connection, as a state machine on its loop.
 *
 *   HANDSHAKE  TLS only: until the session stands
 *   IDLE       between requests; no buffer is held
 *   HEAD       a part of a head is here
 *   BODY       the head is complete, a small body is being received
 *   WORKER     a worker has the request, and the socket
 *   PARKED     a worker has taken what was here of the body; the rest is waited for (receive.c)
 *   PENDING    the app has the request and will complete it
 *   SEND       the loop sends the rest of an answer
 *   DRAIN      the answer is out; the short rest of the request's body is dropped, then the next request may come
 *   LINGER     the answer is out and our side is shut; input is dropped until the client closes, so that it can read
 *              the answer (RFC 9112 §9.6)
 *   CLOSED     freed at the end of the round
 *
 * The descriptor is in the epoll set edge-triggered, for both directions, from accept to close: `readable` remembers an
 * edge until the socket was read empty, so the common request costs one recv and one sendmsg. Only while a worker reads
 * a body is the descriptor taken out, since each arriving segment would wake the loop.
 *
 * Failure: input that is no HTTP is answered by the app's refuse() and the connection closed, lingering. Time limits:
 * one timer per connection that is set anew when it fires; a connection that lives does not touch it. A lost client is
 * noticed by whoever reads or writes next; while a request is pending, the app is told. */
#define LOG_FOLDER "net"
#include <unistd.h>

#include "base/log.h"
#include "net/priv.h"
#include "net/spans.h"
#include "os/congestion.h"
#include "os/sock.h"

#define SEND_WINDOWS 3 /* a send's rate is judged over longer windows: the client's buffer opens in leaps */

#define CONGESTED_NS (30 * NS_PER_SEC)

#define TO(s) (1u << CONN_##s)
static const uint16_t allowed_moves[CONN_STATE_COUNT] = {
        [CONN_HANDSHAKE] = TO(IDLE) | TO(CLOSED),
        [CONN_IDLE] = TO(HEAD) | TO(BODY) | TO(WORKER) | TO(PENDING) | TO(SEND) | TO(DRAIN) | TO(LINGER) | TO(CLOSED),
        [CONN_HEAD] = TO(IDLE) | TO(BODY) | TO(WORKER) | TO(PENDING) | TO(SEND) | TO(DRAIN) | TO(LINGER) | TO(CLOSED),
        [CONN_BODY] = TO(IDLE) | TO(WORKER) | TO(PENDING) | TO(SEND) | TO(DRAIN) | TO(LINGER) | TO(CLOSED),
        [CONN_WORKER] = TO(PARKED) | TO(IDLE) | TO(SEND) | TO(DRAIN) | TO(LINGER) | TO(CLOSED),
        [CONN_PARKED] = TO(WORKER),
        [CONN_PENDING] = TO(IDLE) | TO(WORKER) | TO(SEND) | TO(DRAIN) | TO(LINGER) | TO(CLOSED),
        [CONN_SEND] = TO(IDLE) | TO(WORKER) | TO(DRAIN) | TO(LINGER) | TO(CLOSED),
        [CONN_DRAIN] = TO(IDLE) | TO(CLOSED),
        [CONN_LINGER] = TO(CLOSED),
        [CONN_CLOSED] = 0,
};

void net__conn_move(struct conn *c, enum conn_state to)
{
        if (c->state == to)
                return;
        ASSERT(allowed_moves[c->state] & (1u << to));
        net__count(&c->lp->count[c->state], (uint64_t)-1);
        net__count(&c->lp->count[to], 1);
        c->state = to;
        c->since_ns = loop_now_ns(c->lp->loop);
}

/* The answer to a body that nobody wants. */
static bool answer_waits(const struct conn *c)
{
        if (c->state != CONN_BODY)
                return false;
        ASSERT(c->x);
        return c->x->body.answered;
}

static int64_t rate_window(const struct conn *c)
{
        if (answer_waits(c))
                return NET_ANSWER_WAITS_NS;
        return c->state == CONN_SEND ? SEND_WINDOWS * net__limits(c)->min_rate_grace_ns
                                     : net__limits(c)->min_rate_grace_ns;
}

static void on_unsent(struct loop_timer *t)
{
        struct conn *c = CONTAINER_OF(t, struct conn, unsent);
        int64_t now = loop_now_ns(c->lp->loop);
        int64_t pause = congestion_retry(c->w.fd);
        if (pause > 0 && pause < CONGESTION_CHECK_NS)
                c->lp->congested_until_ns = now + CONGESTED_NS;
        if (pause > 0 || c->state == CONN_WORKER)
                loop_timer_set(c->lp->loop, t, now + (pause > 0 ? pause : CONGESTION_CHECK_NS));
}

/* Whether the end of a response could be lost if the connection were closed now. */
static bool needs_retries(const struct conn *c)
{
        return loop_now_ns(c->lp->loop) < c->lp->congested_until_ns && congestion_retry(c->w.fd) > 0;
}

/* Sets the timer for this state, unless it fires earlier anyway: on_timer looks again. */
void net__conn_arm(struct conn *c)
{
        int64_t at = c->since_ns;
        if (c->unsent.deadline_ns == 0 && c->state != CONN_CLOSED)
                loop_timer_set(c->lp->loop, &c->unsent,
                               loop_now_ns(c->lp->loop) + (c->reserved ? CONGESTION_URGENT_NS : CONGESTION_CHECK_NS));
        switch (c->state) {
        case CONN_HANDSHAKE:
        case CONN_HEAD:
                at += net__limits(c)->head_timeout_ns;
                break;
        case CONN_IDLE:
                at += net__limits(c)->idle_timeout_ns;
                break;
        case CONN_BODY:
        case CONN_DRAIN:
        case CONN_SEND:
                at = c->window_ns + rate_window(c);
                break;
        case CONN_LINGER:
                at += net__limits(c)->linger_ns;
                break;
        case CONN_PARKED:
                ASSERT(c->x);
                at += net__receive_window_ns(c) - c->x->body.waited_ns;
                break;
        case CONN_PENDING:
                ASSERT(c->x);
                if (c->x->rq.due_ns == 0 || c->told_due)
                        return;
                at = c->x->rq.due_ns;
                break;
        case CONN_WORKER:
        case CONN_CLOSED:
        case CONN_STATE_COUNT:
                return;
        }
        if (c->timer.deadline_ns == 0 || at < c->timer.deadline_ns)
                loop_timer_set(c->lp->loop, &c->timer, at);
}

void net__conn_window(struct conn *c)
{
        c->window_ns = loop_now_ns(c->lp->loop);
        c->window_bytes = c->state == CONN_SEND ? c->x->out.wire : 0;
        net__conn_arm(c);
}

void net__conn_others(struct net_loop *lp)
{
        if (lp->again_posted)
                return;
        lp->again_posted = true;
        loop_post(lp->loop, &lp->again_task);
}

/* Gives the other connections a turn first. */
void net__conn_again(struct conn *c)
{
        struct net_loop *lp = c->lp;
        net__turn_add(c);
        net__conn_others(lp);
}

void net__conn_close(struct conn *c)
{
        struct net_loop *lp = c->lp;
        net__conn_move(c, CONN_CLOSED);
        loop_timer_clear(lp->loop, &c->timer);
        loop_timer_clear(lp->loop, &c->unsent);
        loop_fd_remove(lp->loop, &c->w);
        if (c->tls) {
                tls_shutdown(c->tls);
                tls_conn_free(c->tls);
                c->tls = NULL;
        }
        if (c->w.fd >= 0)
                (void)close(c->w.fd);
        if (c->x) {
                net__exchange_reset(c->x);
                net__exchange_give(lp, c->x);
                c->x = NULL;
        }
        net__turn_drop(c);
        list_remove(&c->link);
        list_append(&lp->dead, &c->link);
}

void net__conn_free_dead(struct net_loop *lp)
{
        struct http_server *s = lp->server;
        while (!list_empty(&lp->dead)) {
                struct conn *c = LIST_ENTRY(lp->dead.next, struct conn, link);
                list_remove(&c->link);
                net__count(&lp->count[CONN_CLOSED], (uint64_t)-1);
                net__descriptors_release(c);
                if (c->counted)
                        net__addrs_remove(s->addrs, &c->addr);
                free(c->who);
                free(c->client);
                free(c);
                if (atomic_fetch_sub(&s->open, 1) == 1 && atomic_load(&s->stopping)) {
                        LOCK_SCOPE(&s->lock);
                        cond_broadcast(&s->gone);
                }
        }
}

/* The answer is out and the connection ends. Without a lingering close, a kernel that holds unread input would reset
 * the connection, and the client might never see the answer. */
static void conn_finish(struct conn *c, bool all_read)
{
        if (all_read && !needs_retries(c)) {
                net__conn_close(c);
                return;
        }
        if (c->tls) {
                tls_shutdown(c->tls);
                tls_conn_free(c->tls);
                c->tls = NULL; /* what is dropped need not be decrypted */
        }
        (void)shutdown(c->w.fd, SHUT_WR);
        net__exchange_reset(c->x);
        net__exchange_give(c->lp, c->x);
        c->x = NULL;
        c->dropped = 0;
        net__conn_move(c, CONN_LINGER);
        net__conn_arm(c);
}

/* Back to waiting; gives the buffers back when they are empty. A server that stops waits for no further request: an
 * answer may have promised to go on before the stop began. */
void net__conn_idle(struct conn *c)
{
        if (c->lp->stopping) {
                net__conn_close(c);
                return;
        }
        net__conn_move(c, CONN_IDLE);
        c->since_ns = loop_now_ns(c->lp->loop);
        if (c->x && c->x->start == c->x->end) {
                net__exchange_give(c->lp, c->x);
                c->x = NULL;
        }
        net__conn_arm(c);
        if (c->reserved && c->lp != c->lp->server->reserved) {
                list_remove(&c->link);
                list_append(&c->lp->leaving, &c->link);
        }
}

/* On the reserved loop. Epoll tells at once what has come meanwhile. */
static void task_arrive(struct loop_task *t)
{
        struct conn *c = CONTAINER_OF(t, struct conn, task);
        congestion_prioritize(c->w.fd);
        list_append(&c->lp->conns, &c->link);
        net__count(&c->lp->count[CONN_IDLE], 1);
        struct err *e = loop_fd_set(c->lp->loop, &c->w, NET_EDGES);
        if (e)
                net__conn_close(c);
        else
                net__conn_idle(c);
        log_err(LOG_WARN, LOG_FOLDER, e, "connection of %s", c->peer);
}

/* A connection that has begun another request in this round stays until it is idle again. */
void net__conn_hand_over(struct net_loop *lp)
{
        LIST_FOREACH_SAFE(l, next, &lp->leaving) {
                struct conn *c = LIST_ENTRY(l, struct conn, link);
                list_remove(l);
                if (c->state != CONN_IDLE || c->x) {
                        list_append(&lp->conns, l);
                        continue;
                }
                loop_timer_clear(lp->loop, &c->timer);
                loop_timer_clear(lp->loop, &c->unsent);
                loop_fd_remove(lp->loop, &c->w);
                net__turn_drop(c);
                net__count(&lp->count[CONN_IDLE], (uint64_t)-1);
                c->lp = lp->server->reserved;
                c->task.run = task_arrive;
                loop_post(c->lp->loop, &c->task);
        }
}

const unsigned http_took_us[HTTP_TOOK_BOUNDS] = { 50, 100, 250, 500, 1000, 2500, 5000, 10000, 25000, 50000, 100000, 250000, 500000, 1000000, 2500000, 10000000 };

static void count_time(struct net_loop *lp, const struct http_req *rq)
{
        int64_t ns = clock_mono_ns() - rq->start_ns;
        unsigned i = 0;
        while (i < HTTP_TOOK_BOUNDS && ns > http_took_us[i] * NS_PER_US)
                i++;
        net__count(&lp->took[rq->method][i], 1);
        net__count(&lp->took_ns[rq->method], (uint64_t)ns);
}

/* The answer was sent, or can not be. Afterwards the state is IDLE, DRAIN, LINGER or CLOSED. */
void net__conn_done(struct conn *c, bool complete)
{
        struct exchange *x = c->x;
        const struct http_app *app = net__app(c);
        net__count(&c->lp->requests, 1);
        count_time(c->lp, &x->rq);
        if (trace_is_on(&x->span))
                net__span_end(&x->span, &x->rq, c->who != NULL, x->rs.status, x->out.sent, complete);
        if (app->on_sent && x->active)
                app->on_sent(app->ctx, &x->rq, &x->rs, x->out.sent, complete);
        if (!complete) {
                net__conn_close(c);
                return;
        }
        if (x->rs.taker) {
                net__conn_upgrade(c);
                return;
        }
        bool keep = x->keep, body_read = x->body.ended && !x->body.failed;
        uint64_t left = body_read ? 0 : x->body.left;
        if (!keep) {
                conn_finish(c, body_read && !x->head.keep_alive && x->start == x->end);
                return;
        }
        net__exchange_reset(x);
        if (left == 0) {
                net__conn_move(c, CONN_IDLE);
                c->since_ns = loop_now_ns(c->lp->loop);
                return;
        }
        size_t here = (size_t)MIN(left, (uint64_t)(x->end - x->start));
        x->start += here;
        c->dropped = left - here;
        net__conn_move(c, CONN_DRAIN);
        net__conn_window(c);
}

/* After an answer, or after a turn of others: whatever this state can do now. */
void net__conn_go_on(struct conn *c)
{
        switch (c->state) {
        case CONN_IDLE:
        case CONN_HEAD:
                if (c->x && c->x->start < c->x->end)
                        net__input_process(c);
                if (net__is_reading(c))
                        net__input_read(c);
                else if (c->state == CONN_DRAIN || c->state == CONN_LINGER)
                        net__input_drop(c);
                break;
        case CONN_BODY:
                net__input_read(c);
                break;
        case CONN_DRAIN:
        case CONN_LINGER:
                net__input_drop(c);
                break;
        default:
                break;
        }
}

/* What the app is told while it has the request; each once. */
static void wake(struct conn *c, bool *told, enum http_wake why)
{
        const struct http_app *app = net__app(c);
        if (*told)
                return;
        *told = true;
        if (app->on_wake)
                app->on_wake(app->ctx, &c->x->rq, &c->x->rs, why);
}

void net__conn_pending(struct conn *c)
{
        c->told_due = c->told_gone = false;
        net__conn_move(c, CONN_PENDING);
        net__conn_arm(c);
        if (c->hungup)
                wake(c, &c->told_gone, HTTP_WAKE_GONE);
}

/* Who is there. False: out of memory. */
static bool identify(struct conn *c)
{
        if (!c->lp->server->listeners[c->listener].internal) {
                struct err *e = tls_conn_client(c->tls, &c->client);
                err_free(e);
                return e == NULL;
        }
        c->who = calloc(1, sizeof(*c->who));
        if (c->who)
                tls_peer_id(c->tls, c->who->id, c->who->org);
        return c->who != NULL;
}

/* Who speaks plain HTTP to a port with TLS is told so, as far as that can be done at once: what he
 * sent is read first, or the answer would be lost with the connection. */
static void tell_tls(struct conn *c)
{
        static const char answer[] = "HTTP/1.1 400 Bad Request\r\nConnection: close\r\n"
                                     "Content-Type: text/plain; charset=utf-8\r\nContent-Length: 46\r\n\r\n"
                                     "this port requires HTTPS; use an https:// URL\n";
        char drop[16384];
        (void)!recv(c->w.fd, drop, sizeof(drop), MSG_DONTWAIT);
        (void)!send(c->w.fd, answer, sizeof(answer) - 1, MSG_DONTWAIT | MSG_NOSIGNAL);
}

static void handshake(struct conn *c)
{
        switch (tls_handshake(c->tls)) {
        case TLS_OK:
                if (!identify(c)) {
                        net__conn_close(c);
                        break;
                }
                net__conn_move(c, CONN_IDLE);
                c->readable = true;
                net__conn_arm(c);
                net__input_read(c);
                break;
        case TLS_WANT_READ:
        case TLS_WANT_WRITE:
                break;
        case TLS_CLOSED:
        case TLS_FAILED:
                log_debug("TLS handshake with %s: %s", c->peer, tls_failure(c->tls));
                if (tls_is_plain(c->tls))
                        tell_tls(c);
                net__conn_close(c);
                break;
        }
}

static void on_event(struct loop_fd *w, uint32_t events)
{
        struct conn *c = CONTAINER_OF(w, struct conn, w);
        c->readable = c->readable || (events & (EPOLLIN | EPOLLRDHUP | EPOLLHUP | EPOLLERR));
        c->hungup = c->hungup || (events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR));
        switch (c->state) {
        case CONN_HANDSHAKE:
                handshake(c);
                break;
        case CONN_IDLE:
        case CONN_HEAD:
        case CONN_BODY:
                if (net__turn_waits(c))
                        net__conn_again(c);
                else
                        net__input_read(c);
                break;
        case CONN_SEND:
                if (net__turn_waits(c)) {
                        net__conn_again(c);
                        break;
                }
                net__conn_push(c, net__send(c, false));
                net__conn_go_on(c);
                break;
        case CONN_DRAIN:
        case CONN_LINGER:
                net__input_drop(c);
                break;
        case CONN_PARKED:
                if (c->readable)
                        net__conn_resume(c);
                break;
        case CONN_WORKER:
                c->writable = c->writable || (events & EPOLLOUT);
                break;
        case CONN_PENDING:
                if (c->hungup)
                        wake(c, &c->told_gone, HTTP_WAKE_GONE);
                break;
        case CONN_CLOSED:
        case CONN_STATE_COUNT:
                break;
        }
}

void net__conn_patience(struct loop_timer *timer)
{
        struct net_loop *lp = CONTAINER_OF(timer, struct net_loop, turns.patience);
        net__conn_others(lp);
}

void net__conn_again_all(struct net_loop *lp)
{
        struct list turn; /* those who need yet another turn queue up anew */
        lp->again_posted = false;
        if (net__turns_take(lp, &turn))
                net__conn_others(lp);
        while (!list_empty(&turn)) {
                struct conn *c = LIST_ENTRY(turn.next, struct conn, again);
                list_remove(&c->again);
                if (c->state == CONN_SEND)
                        net__conn_push(c, net__send(c, false));
                net__conn_go_on(c);
        }
}

/* Whether the rate of this window is below the minimum. */
static bool too_slow(const struct conn *c, int64_t now)
{
        uint64_t bytes = c->state == CONN_SEND ? c->x->out.wire - c->window_bytes : c->window_bytes;
        return (double)bytes < (double)net__limits(c)->min_rate * (double)(now - c->window_ns) / 1e9;
}

/* A reader may stop for a while, as training does between two batches, when others have room. */
static bool may_stop(struct conn *c, int64_t now)
{
        const struct http_limits *l = net__limits(c);
        if (c->state != CONN_SEND || atomic_load(&c->lp->server->open) > l->max_connections / 2)
                return false;
        if (c->x->out.stopped_ns == 0)
                c->x->out.stopped_ns = c->window_ns;
        return now - c->x->out.stopped_ns < (l->stopped_reader_now_ns ? atomic_load(l->stopped_reader_now_ns) : l->stopped_reader_ns);
}

/* Who does not read keeps what the kernel has for him, beyond the close: it is dropped, and he is told by a reset. */
static void forget_unsent(struct conn *c)
{
        const struct linger none = { .l_onoff = 1, .l_linger = 0 };
        (void)setsockopt(c->w.fd, SOL_SOCKET, SO_LINGER, &none, sizeof(none));
}

static void on_window(struct conn *c, int64_t now)
{
        bool over = now >= c->window_ns + rate_window(c);
        if (over && answer_waits(c)) {
                c->x->body.answered = false;
                net__conn_answer(c);
                net__conn_go_on(c);
                return;
        }
        bool slow = over && too_slow(c, now);
        if (slow && !may_stop(c, now)) {
                log_debug("%s is slower than the minimum rate", c->peer);
                if (c->state == CONN_BODY) {
                        c->x->body.failed = true;
                        net__conn_refuse(c, ERR_TIMEOUT, "request body is too slow", 408, true);
                        net__conn_go_on(c);
                } else if (c->state == CONN_SEND) {
                        forget_unsent(c);
                        net__conn_done(c, false);
                } else {
                        net__conn_close(c);
                }
                return;
        }
        if (over && !slow && c->state == CONN_SEND)
                c->x->out.stopped_ns = 0;
        if (over)
                net__conn_window(c);
        if (c->state == CONN_SEND) { /* perhaps a worker is free now */
                net__conn_push(c, net__send(c, false));
                net__conn_go_on(c);
        }
}

static void on_timer(struct loop_timer *t)
{
        struct conn *c = CONTAINER_OF(t, struct conn, timer);
        int64_t now = loop_now_ns(c->lp->loop), age = now - c->since_ns;
        switch (c->state) {
        case CONN_HANDSHAKE:
                if (age >= net__limits(c)->head_timeout_ns)
                        net__conn_close(c);
                break;
        case CONN_IDLE:
                if (age >= net__limits(c)->idle_timeout_ns)
                        net__conn_close(c);
                break;
        case CONN_HEAD:
                if (age >= net__limits(c)->head_timeout_ns) {
                        net__input_refuse(c, ERR_TIMEOUT, "request head is too slow", 408);
                        net__conn_go_on(c);
                }
                break;
        case CONN_BODY:
        case CONN_DRAIN:
        case CONN_SEND:
                on_window(c, now);
                break;
        case CONN_LINGER:
                if (age < net__limits(c)->idle_timeout_ns && needs_retries(c))
                        loop_timer_set(c->lp->loop, t, now + CONGESTION_CHECK_NS);
                else if (age >= net__limits(c)->linger_ns)
                        net__conn_close(c);
                break;
        case CONN_PARKED:
                if (!c->readable) /* else no worker was free */
                        net__receive_judge(c, now);
                if (c->readable || c->x->body.lost)
                        net__conn_resume(c);
                break;
        case CONN_PENDING:
                if (c->x->rq.due_ns && now >= c->x->rq.due_ns)
                        wake(c, &c->told_due, HTTP_WAKE_DUE);
                break;
        case CONN_WORKER:
        case CONN_CLOSED:
        case CONN_STATE_COUNT:
                return;
        }
        if (c->timer.deadline_ns == 0)
                net__conn_arm(c);
}

void net__conn_new(struct net_loop *lp, unsigned listener, int fd, const struct sockaddr *sa, socklen_t len,
                   const struct net_addr *counted)
{
        struct http_server *s = lp->server;
        struct tls_ctx *tls = s->listeners[listener].tls;
        struct conn *c = calloc(1, sizeof(*c));
        struct err *e = c ? NULL : err_static(ERR_NO_MEMORY);
        if (c) {
                char text[64];
                *c = (struct conn){ .w = { .fd = fd, .on_event = on_event },
                                    .timer = { .on_timer = on_timer },
                                    .unsent = { .on_timer = on_unsent },
                                    .lp = lp,
                                    .listener = listener };
                c->state = tls ? CONN_HANDSHAKE : CONN_IDLE;
                c->since_ns = loop_now_ns(lp->loop);
                c->counted = counted != NULL;
                c->proxy = net__is_proxy(s, listener, sa, len);
                struct net_addr from;
                if (counted)
                        c->addr = *counted;
                if (net__addr_of(sa, &from))
                        c->place = net__turn_place(&from);
                (void)str_copy(c->peer, sizeof(c->peer), str_of(sock_addr_text(sa, len, text)));
                e = tls ? tls_conn_new(tls, fd, NULL, &c->tls) : NULL;
        }
        if (!e)
                e = loop_fd_set(lp->loop, &c->w, NET_EDGES);
        if (e) {
                log_err(LOG_WARN, LOG_FOLDER, e, "connection cannot be accepted");
                if (c)
                        tls_conn_free(c->tls);
                free(c);
                (void)close(fd);
                if (counted)
                        net__addrs_remove(s->addrs, counted);
                return;
        }
        list_init(&c->again);
        list_append(&lp->conns, &c->link);
        net__count(&lp->count[c->state], 1);
        net__count(&lp->accepted, 1);
        atomic_fetch_add(&s->open, 1);
        net__conn_arm(c);
}

void net__conn_stop_all(struct net_loop *lp)
{
        LIST_FOREACH_SAFE(l, next, &lp->conns) {
                struct conn *c = LIST_ENTRY(l, struct conn, link);
                if (c->state == CONN_IDLE) { /* a request may be in the socket already */
                        c->readable = true;
                        net__conn_go_on(c);
                }
                if (c->state == CONN_IDLE || c->state == CONN_HANDSHAKE)
                        net__conn_close(c);
        }
}

void net__conn_cut_all(struct net_loop *lp)
{
        LIST_FOREACH_SAFE(l, next, &lp->conns) {
                struct conn *c = LIST_ENTRY(l, struct conn, link);
                if (c->state == CONN_WORKER || c->state == CONN_PENDING || c->state == CONN_PARKED)
                        (void)shutdown(c->w.fd, SHUT_RDWR); /* whoever has it will notice */
                else if (c->state == CONN_SEND)
                        net__conn_done(c, false);
                else
                        net__conn_close(c);
        }
}

void net__conn_report_all(struct net_loop *lp)
{
        int64_t now = clock_mono_ns();
        LIST_FOREACH(l, &lp->conns) {
                const struct conn *c = LIST_ENTRY(l, struct conn, link);
                if (c->state != CONN_WORKER && c->state != CONN_PENDING && c->state != CONN_PARKED)
                        continue;
                const struct http_req *rq = &c->x->rq;
                log_warn("request %llu of %s in progress for %lld s: %s " STR_FMT, (unsigned long long)rq->id, c->peer,
                         (long long)((now - rq->start_ns) / NS_PER_SEC), http_method_name(rq->method),
                         STR_ARG(rq->path));
        }
}
