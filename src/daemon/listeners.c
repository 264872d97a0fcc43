/* daemon/listeners.c: see listeners.h. */
#include "daemon/listeners.h"

#include <stdio.h>

#include "os/sock.h"

struct err *address_told(struct str told, struct str bound, char buf[static 64],
                         struct str *ret_host, uint16_t *ret_port)
{
        ptrdiff_t scheme = str_find_str(told, STR("://"));
        struct str address = told.n == 0  ? bound
                             : scheme < 0 ? told
                                          : str_skip(told, (size_t)scheme + 3);
        struct str host;
        if (str_find(address, '@') >= 0 || str_find(address, '?') >= 0)
                return err_new(ERR_INVALID,
                               "expecting a host and a port, without credentials or a query");
        TRY(sock_split_address(address, &host, ret_port));
        if (str_eq(host, STR("0.0.0.0")) || str_eq(host, STR("::")))
                host = str_of(sock_host_ip(buf));
        *ret_host = host;
        return NULL;
}

struct err *listeners_check(struct str list)
{
        for (unsigned n = 0; list.n > 0; n++) {
                struct str host;
                uint16_t port;
                if (n == CLUSTER_URLS_MAX)
                        return err_new(ERR_INVALID, "at most %d addresses", CLUSTER_URLS_MAX);
                TRY(sock_split_address(str_trim(str_cut(&list, ',')), &host, &port));
        }
        return NULL;
}

bool listeners_are_exposed(struct str list)
{
        while (list.n > 0) {
                struct str host;
                uint16_t port;
                AUTO_ERR struct err *e =
                        sock_split_address(str_trim(str_cut(&list, ',')), &host, &port);
                if (e != NULL || !sock_is_loopback(host))
                        return true;
        }
        return false;
}

struct err *listeners_add(struct listeners *l, struct arena *a, struct str list,
                          struct http_listener like)
{
        TRY(listeners_check(list));
        for (unsigned pass = 0; pass < 2; pass++) {
                for (struct str rest = list; rest.n > 0;) {
                        struct str one = str_trim(str_cut(&rest, ','));
                        if (listeners_are_exposed(one) != (pass == 0))
                                continue;
                        like.address = str_arena(a, one).p;
                        if (like.address == NULL)
                                return err_static(ERR_NO_MEMORY);
                        ASSERT(l->n < LISTENERS_MAX);
                        l->at[l->n++] = like;
                }
        }
        return NULL;
}

static struct err *advertise(struct str address, bool tls, struct cluster_opts *o)
{
        struct cluster_addr a = { .host = "" }, *first = &o->addr[CLUSTER_NET_PUBLIC];
        char ip[64];
        struct str host = STR_NONE;
        uint16_t port = 0;
        TRY(address_told(address, STR_NONE, ip, &host, &port));
        bool v6 = str_find(host, ':') >= 0;
        str_copy(a.host, sizeof(a.host), host);
        snprintf(a.port, sizeof(a.port), "%u", (unsigned)port);
        snprintf(a.url, sizeof(a.url), "%s://%s%s%s:%u", tls ? "https" : "http", v6 ? "[" : "",
                 a.host, v6 ? "]" : "", (unsigned)port);
        if (first->url[0] == '\0') {
                *first = a;
                return NULL;
        }
        size_t used = strlen(o->more_urls), room = sizeof(o->more_urls) - used;
        if ((size_t)snprintf(o->more_urls + used, room, "%s%s", used > 0 ? "," : "", a.url) >= room)
                return err_new(ERR_INVALID, "the URLs after the first exceed %zu characters",
                               sizeof(o->more_urls) - 1);
        return NULL;
}

struct err *listeners_advertise(struct http_server *server, unsigned n, struct str urls, bool tls,
                                struct cluster_opts *ret)
{
        char bound[64];
        bool exposed = listeners_are_exposed(str_of(http_server_address(server, 0, bound)));
        for (unsigned i = 0; urls.n == 0 && i < n; i++)
                if (listeners_are_exposed(str_of(http_server_address(server, i, bound))) == exposed)
                        TRY(advertise(str_of(bound), tls, ret));
        while (urls.n > 0)
                TRY(advertise(str_trim(str_cut(&urls, ',')), tls, ret));
        return NULL;
}
