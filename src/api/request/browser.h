/* api/request/browser.h (inside api): protection from web pages that a user of this node happens to open.
 *
 * A page can make its visitor's browser send requests to any address that the browser reaches, loopback included. It has two
 * ways. A cross-site request carries the page's Origin. With DNS rebinding the page's own host name resolves to this node,
 * so that Origin and Host agree, and only the unknown name gives the request away.
 *
 * Only browsers are held to known host names. Other clients use any name, such as that of a load balancer.
 * Threads: any, loops too. */
#ifndef ORLOP_API_REQUEST_BROWSER_H
#define ORLOP_API_REQUEST_BROWSER_H

#include "api/request/request.h"

/* Checks the value of --allowed-hosts. INVALID. */
MUST_CHECK struct err *browser_hosts_check(struct str list);
/* Whether the request has headers that browsers send and a page cannot remove. */
bool browser_sent(const struct http_head *h);
/* Whether the request has an Origin other than the host that it is sent to. */
bool browser_is_cross_origin(const struct http_head *h);
/* FORBIDDEN: a page of another origin sends a request that may change something. Reads pass, because the browser hides
 * their responses from the page. */
MUST_CHECK struct err *browser_check_origin(const struct api_req *r);
/* FORBIDDEN: a browser uses a host name that is not one of this node's. For requests that need no credentials. */
MUST_CHECK struct err *browser_check_host(const struct api_req *r);
/* Adds the headers that keep a stored page from running in the origin of this API. */
void browser_sandbox(struct http_resp *rs);
/* The header lines that it adds for this Content-Type. */
struct str browser_sandbox_lines(struct str type);

#endif
