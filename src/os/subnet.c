/* os/subnet.c: see subnet.h. */
#include "os/subnet.h"

#include <arpa/inet.h>
#include <ifaddrs.h>

#include "os/egress.h"
#include "os/sock.h"

#define RESOLVED_MAX 16

static struct str bytes_of(const struct sockaddr *sa)
{
        const void *p = sa;
        if (sa->sa_family == AF_INET)
                return (struct str){ (const char *)&((const struct sockaddr_in *)p)->sin_addr, 4 };
        return (struct str){ (const char *)&((const struct sockaddr_in6 *)p)->sin6_addr, 16 };
}

static void add_interface(const struct ifaddrs *i, bool masked, struct buf *list)
{
        unsigned char network[16];
        char text[INET6_ADDRSTRLEN];
        struct str address = bytes_of(i->ifa_addr), mask = bytes_of(i->ifa_netmask);
        int bits = 0;
        for (size_t k = 0; k < address.n && k < mask.n; k++) {
                unsigned char kept = masked ? (unsigned char)mask.p[k] : 0xff;
                network[k] = (unsigned char)address.p[k] & kept;
                bits += __builtin_popcount(kept);
        }
        if (inet_ntop(i->ifa_addr->sa_family, network, text, sizeof(text)) != NULL)
                buf_printf(list, "%s%s/%d", list->n > 0 ? "," : "", text, bits);
}

static void list_interfaces(bool masked, struct buf *ret)
{
        struct ifaddrs *all;
        if (getifaddrs(&all) != 0)
                return;
        for (const struct ifaddrs *i = all; i != NULL; i = i->ifa_next)
                if (i->ifa_addr != NULL && i->ifa_netmask != NULL &&
                    (i->ifa_addr->sa_family == AF_INET || i->ifa_addr->sa_family == AF_INET6))
                        add_interface(i, masked, ret);
        freeifaddrs(all);
}

void subnet_list(struct buf *ret)
{
        list_interfaces(true, ret);
}

bool subnet_own_address(struct str address, char ret[static 64])
{
        AUTO_BUF struct buf own = BUF_INIT;
        char found[RESOLVED_MAX][64];
        unsigned n = 0;
        list_interfaces(false, &own);
        err_free(sock_resolve(address, RESOLVED_MAX, found, &n));
        for (unsigned i = 0; i < n; i++) {
                struct str ip;
                uint16_t port;
                AUTO_ERR struct err *e = sock_split_address(str_of(found[i]), &ip, &port);
                if (e == NULL && !sock_is_loopback(ip) && egress_has(buf_str(&own), ip))
                        return str_copy(ret, 64, str_of(found[i]));
        }
        return false;
}
