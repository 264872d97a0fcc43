/* api/request/address.c: see address.h. */
#include "api/request/address.h"

#include "api/state.h"
#include "base/hash.h"
#include "os/egress.h"

/* Takes "host", "host:port" or "[v6]:port", with or without a scheme. */
static struct str host_of(struct str text)
{
        ptrdiff_t scheme = str_find_str(text, STR("://"));
        if (scheme >= 0)
                text = str_skip(text, (size_t)scheme + 3);
        if (!str_starts(text, STR("[")))
                return str_cut(&text, ':');
        text = str_skip(text, 1);
        return str_cut(&text, ']');
}

struct cluster_addr api__url_parts(struct str url)
{
        struct cluster_addr parts = { .host = "" };
        str_copy(parts.url, sizeof(parts.url), url);
        str_copy(parts.host, sizeof(parts.host), host_of(url));
        const char *colon = strrchr(parts.url, ':');
        str_copy(parts.port, sizeof(parts.port), str_of(colon != NULL ? colon + 1 : ""));
        return parts;
}

struct node_urls api__node_urls(const struct cluster_node *node)
{
        struct node_urls urls = { 1, { str_of(node->addr[CLUSTER_NET_PUBLIC].url) } };
        for (struct str rest = str_of(node->more_urls); rest.n > 0 && urls.n < CLUSTER_URLS_MAX;)
                urls.at[urls.n++] = str_cut(&rest, ',');
        return urls;
}

/* The URLs that share one of this machine's networks with the address. */
static struct node_urls neighbors(struct str subnets, struct str address,
                                  const struct node_urls *all)
{
        struct node_urls near = { .n = 0 };
        while (subnets.n > 0 && near.n == 0) {
                struct str subnet = str_cut(&subnets, ',');
                if (!egress_has(subnet, address))
                        continue;
                for (unsigned i = 0; i < all->n; i++)
                        if (egress_has(subnet, host_of(all->at[i])))
                                near.at[near.n++] = all->at[i];
        }
        return near;
}

/* The index of this node's URL with that host, or 0. */
static unsigned own_position(const struct snapshot *s, struct str host)
{
        const struct cluster_node *self = s->proxy != NULL ? s->proxy : s->target;
        struct node_urls own = self != NULL ? api__node_urls(self) : (struct node_urls){ .n = 0 };
        for (unsigned i = 0; i < own.n; i++)
                if (str_eq_nocase(host_of(own.at[i]), host))
                        return i;
        return 0;
}

struct node_urls api__reachable_urls(const struct api *a, const struct snapshot *s,
                                     const struct http_req *rq, const struct cluster_node *node)
{
        struct node_urls all = api__node_urls(node);
        if (all.n == 1 || a->all_addresses)
                return all;
        struct str called = rq->head->host.n > 0 ? host_of(rq->head->host) : STR("");
        struct node_urls near = neighbors(a->subnets, called, &all);
        if (near.n == 0 && rq->peer != NULL)
                near = neighbors(a->subnets, host_of(str_of(rq->peer)), &all);
        if (near.n > 0)
                return near;
        unsigned position = own_position(s, called);
        return (struct node_urls){ 1, { all.at[position < all.n ? position : 0] } };
}

struct str api__node_url(const struct api *a, const struct snapshot *s, const struct http_req *rq,
                         const struct cluster_node *node)
{
        struct node_urls urls = api__reachable_urls(a, s, rq, node);
        return urls.at[hash_mix(rq->id) % urls.n];
}
