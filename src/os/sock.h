/* os/sock.h: TCP sockets. Calls that wait have a deadline (clock_mono_ns); the others are non-blocking. */
#ifndef ORLOP_OS_SOCK_H
#define ORLOP_OS_SOCK_H

#include <stdint.h>
#include <sys/socket.h>

#include "base/err.h"
#include "base/str.h"

/* A listening, non-blocking socket on "host:port" or "[v6]:port" (port 0: any), SO_REUSEADDR, with SO_REUSEPORT if
 * asked. */
MUST_CHECK struct err *sock_listen(struct str address, bool reuseport, int backlog, int *ret_fd);
/* Connects, waiting until the deadline; the socket is non-blocking afterwards, TCP_NODELAY set. */
MUST_CHECK struct err *sock_connect(struct str host, uint16_t port, int64_t deadline_mono_ns, int *ret_fd);
/* The same on a stranger's word: only to addresses that egress_allows() with these networks; FORBIDDEN. */
MUST_CHECK struct err *sock_connect_outside(struct str host, uint16_t port, struct str networks, int64_t deadline_mono_ns, int *ret_fd);
/* The same from one IPv4 address of this machine to another, without a deadline: INVALID where they are none. */
MUST_CHECK struct err *sock_connect_from(const char *from, struct str host, uint16_t port, int *ret_fd);
/* Acknowledges what has come at once, not up to 40 ms later: a peer that writes its answer in small pieces (Nagle's
 * algorithm) waits for that before it sends the next one. */
void sock_ack(int fd);
/* Whether closing the socket, also by the end of the process, resets the connection and discards what is unsent. */
void sock_reset_on_close(int fd, bool on);
/* The number of sent bytes that the peer has not acknowledged. */
size_t sock_undelivered(int fd);
/* Waits until readable or writable (POLLIN/POLLOUT); ERR_TIMEOUT past the deadline. */
MUST_CHECK struct err *sock_wait(int fd, short events, int64_t deadline_mono_ns);
/* As sock_wait, and tells which: *ret_events of poll(2), errors and hang-ups included. */
MUST_CHECK struct err *sock_poll(int fd, short events, int64_t deadline_mono_ns, short *ret_events);
/* "127.0.0.1:8080" of a socket's own end. buf of 64; returns buf. */
const char *sock_local_text(int fd, char buf[static 64]);
/* Text of an address; buf of 64; returns buf. */
const char *sock_addr_text(const struct sockaddr *sa, socklen_t len, char buf[static 64]);
/* The addresses of "name:port" as texts "ip:port", up to max: the IPv4 ones, or the IPv6 ones of a name that has no others.
 * Blocks as long as the resolver does. INVALID, IO. */
MUST_CHECK struct err *sock_resolve(struct str address, unsigned max, char (*ret)[64], unsigned *ret_n);
/* Splits "host:port", "[v6]:port". ERR_INVALID. */
MUST_CHECK struct err *sock_split_address(struct str address, struct str *ret_host, uint16_t *ret_port);
/* Whether an address text names loopback only (127.0.0.0/8, ::1, localhost). */
bool sock_is_loopback(struct str host);
/* Brings loopback up in a network namespace that is new. */
MUST_CHECK struct err *sock_raise_loopback(void);
/* First IPv4 address of this host that is not loopback, else 127.0.0.1. buf of 64; returns buf. */
const char *sock_host_ip(char buf[static 64]);

#endif
