/* gateway/contact.h (inside gateway): the gateway's own requests to the cluster. Threads: any that
 * may block. */
#ifndef ORLOP_GATEWAY_CONTACT_H
#define ORLOP_GATEWAY_CONTACT_H

#include "gateway/gateway.h"
#include "net/http_client.h"
#include "os/clock.h"

#define GATEWAY_CONNECT_NS (2 * NS_PER_SEC)

/* "http://HOST:PORT", or https. */
struct node_url {
        char text[272];
};

struct url_list {
        unsigned n;
        struct node_url all[64];
};

/* A node's response to a report. */
struct cluster_facts {
        uint64_t cluster;
        bool native_is_open, s3_is_open; /* no credentials are required */
        struct url_list proxies;
};

static inline bool gateway__has_tls(const struct node_url *url)
{
        return str_starts_nocase(str_of(url->text), STR("https:"));
}
/* Appends a URL. INVALID. */
MUST_CHECK struct err *gateway__add_url(struct url_list *list, struct str text);
/* FOREIGN: the text is not from a node. */
MUST_CHECK struct err *gateway__facts_parse(struct str text, struct cluster_facts *ret);

/* Asks which cluster is at a URL, with that URL's own name in Host. */
MUST_CHECK struct err *gateway__identify(struct http_client *client, const struct node_url *url,
                                         struct host_cache *cache, struct cluster_facts *ret);
/* Sends the gateway's report. Like a forwarded request, it has another name in Host. FOREIGN:
 * something else than a node has responded. */
MUST_CHECK struct err *gateway__report(struct http_client *client, const struct node_url *url,
                                       struct host_cache *cache, struct buf *ret_text);
/* Asks in the same way whether a node is ready. UNAVAILABLE: it has responded, but is not. */
MUST_CHECK struct err *gateway__probe(struct http_client *client, const struct node_url *url,
                                      int64_t wait_ns);

#endif
