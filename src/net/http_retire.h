/* net/http_retire.h: replacing the connections of a client. Any thread. */
#ifndef ORLOP_NET_HTTP_RETIRE_H
#define ORLOP_NET_HTTP_RETIRE_H

struct http_client;

/* Makes later requests use new connections. Requests in progress are not disturbed. */
void http_client_retire_connections(struct http_client *c);

#endif
