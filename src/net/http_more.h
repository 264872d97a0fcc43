/* net/http_more.h: responses with more headers than struct http_response_head holds. Each metadata key of an object is a header,
 * and a record has up to 64 KiB of them. Pure; any thread. */
#ifndef ORLOP_NET_HTTP_MORE_H
#define ORLOP_NET_HTTP_MORE_H

#include "net/http_parse.h"

#define HTTP_RESPONSE_HEAD_MAX (512 * 1024)

/* Counts the headers after the first HTTP_HEADERS_MAX of a head that http_parse_response() has accepted, and stores them unless
 * ret is null. */
unsigned http_response_more(struct str head, struct http_header *ret);

#endif
