/* daemon/host_net.c: see host_net.h. */
#include "daemon/host_net.h"

#include <stdlib.h>

#include "cluster/offline.h"
#include "daemon/ignored.h"
#include "daemon/node_files.h"
#include "os/file.h"
#include "os/sock.h"
#include "os/subnet.h"

struct network {
        const char *key;        /* of its names, for messages */
        struct str names, port; /* the names are separated by commas */
};
struct host_net {
        struct network public, control, data;
};

/* Removes the first name from a list, and returns it without blanks and brackets. */
static struct str next_name(struct str *names)
{
        struct str name = str_trim(str_cut(names, ','));
        bool brackets = str_starts(name, STR("[")) && str_ends(name, STR("]"));
        return brackets ? (struct str){ name.p + 1, name.n - 2 } : name;
}

static struct str address_of(struct settings *s, struct str host, struct str port)
{
        bool v6 = str_find(host, ':') >= 0;
        return str_printf(&s->arena, "%s" STR_FMT "%s:" STR_FMT, v6 ? "[" : "", STR_ARG(host),
                          v6 ? "]" : "", STR_ARG(port));
}

static struct err *append(struct settings *s, struct str *list, const char *scheme, struct str item)
{
        *list = str_printf(&s->arena, "%s%s%s" STR_FMT, list->n > 0 ? list->p : "",
                           list->n > 0 ? "," : "", scheme, STR_ARG(item));
        return list->p != NULL && item.p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

/* A pod's probes and services use its own address, whatever the file names. */
static bool is_pod(void)
{
        const char *host = getenv("KUBERNETES_SERVICE_HOST");
        return host != NULL && host[0] != '\0';
}

/* Decides where one port listens, and what others are told. `shared`: the other port has the same
 * number, so neither can listen on all addresses. */
static struct err *place(struct settings *s, const struct network *n, bool shared,
                         struct str *listen, struct str *told)
{
        bool open = s->insecure || s->token_key.n > 0 || getenv(NODE_FILES_SECRET) != NULL;
        bool everywhere = n->names.n == 0 && open, v6 = false, is_told = told->n > 0;
        if (n->names.n == 0)
                *listen = address_of(s, STR("127.0.0.1"), n->port);
        for (struct str rest = n->names; rest.n > 0;) {
                struct str name = next_name(&rest), address = address_of(s, name, n->port);
                char own[64];
                if (name.n == 0)
                        continue;
                if (sock_is_loopback(name)) {
                        TRY(append(s, listen, "", address));
                        continue;
                }
                v6 |= str_find(name, ':') >= 0;
                if (!is_told)
                        TRY(append(s, told, "http://", address));
                if ((is_pod() || is_told) &&
                    !shared) { /* an option may advertise another address */
                        everywhere = true;
                } else if (subnet_own_address(address, own)) {
                        TRY(append(s, listen, "", str_of(own)));
                } else {
                        everywhere = true;
                        ignored_warn(s,
                                     "host_net.%s: " STR_FMT
                                     " is not an address of this machine, so port " STR_FMT
                                     " listens on all addresses",
                                     n->key, STR_ARG(name), STR_ARG(n->port));
                }
        }
        if (everywhere && shared)
                return err_new(ERR_INVALID,
                               "host_net.%s must name addresses of this machine, because clients "
                               "and nodes both use port " STR_FMT,
                               n->key, STR_ARG(n->port));
        if (everywhere)
                *listen = address_of(s, v6 ? STR("::") : STR("0.0.0.0"), n->port);
        return listen->n > 0 ? NULL
                             : err_new(ERR_INVALID, "host_net.%s: expecting a name or an address",
                                       n->key);
}

/* Scripts on the node call localhost, which AIStore serves if the port has a number of its own. */
static void offer_loopback(struct settings *s, struct str port)
{
        AUTO_FD int probe = -1;
        struct str address = address_of(s, STR("127.0.0.1"), port);
        if (s->check || s->public_url.n == 0 || str_starts(s->listen, STR("0.0.0.0:")) ||
            str_starts(s->listen, STR("[::]:")) || str_find_str(s->listen, address) >= 0 ||
            str_find_str(s->listen, STR("localhost:")) >= 0)
                return;
        AUTO_ERR struct err *taken = sock_listen(address, false, 1, &probe);
        if (taken == NULL)
                s->loopback = address;
}

static void keep_first_name(struct settings *s, struct network *n)
{
        struct str rest = n->names;
        n->names = next_name(&rest);
        if (rest.n > 0)
                ignored_warn(s, "host_net.%s: only the first address is used", n->key);
}

/* Whether the node's cluster knows it by this name. Any disk may have a copy of its state. */
static bool is_known_at(const struct settings *s, struct str name)
{
        char host[256];
        bool known = s->state.n > 0 && cluster_offline_host(s->state.p, host);
        for (unsigned i = 0; i < s->ndirs && !known; i++)
                known = cluster_offline_host(s->dirs[i].p, host);
        return known && str_eq(str_of(host), name);
}

/* Nodes that all moved at one start would not find each other, so a member stays where it is. */
static struct network choose_cluster_network(struct settings *s, struct host_net h)
{
        bool has_control = h.control.names.n > 0;
        keep_first_name(s, &h.control);
        keep_first_name(s, &h.data);
        if (!has_control)
                h.control = (struct network){ h.public.key, next_name(&h.public.names),
                                              h.control.port };
        if (h.data.port.n == 0 || str_eq(h.data.port, STR("0")))
                h.data.port = h.control.port;
        if (h.data.names.n == 0 || str_eq(h.data.names, h.control.names)) {
                if (!str_eq(h.data.port, h.control.port))
                        ignored_note(s, "host_net.port_intra_data",
                                     "nodes use one port for each other");
                return h.control;
        }
        if (s->cluster_url.n > 0 ||
            is_known_at(s, h.control.names.n > 0 ? h.control.names
                                                 : str_of(sock_host_ip((char[64]){ 0 })))) {
                ignored_warn(s,
                             "host_net.hostname_intra_data has no effect: the cluster knows this "
                             "node by its control address. "
                             "To move it, start one node at a time with --cluster-listen " STR_FMT,
                             STR_ARG(address_of(s, h.data.names, h.data.port)));
                return h.control;
        }
        ignored_note(
                s, has_control ? "host_net.hostname_intra_control" : "host_net.port_intra_control",
                "all traffic between nodes uses the data network");
        return h.data;
}

struct err *host_net_read(struct settings *s, const json_t *host_net)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct host_net, "hostname", JSON_F_STR, public.names),
                JSON_FIELD(struct host_net, "hostname_intra_control", JSON_F_STR, control.names),
                JSON_FIELD(struct host_net, "hostname_intra_data", JSON_F_STR, data.names),
                JSON_FIELD(struct host_net, "port", JSON_F_STR, public.port),
                JSON_FIELD(struct host_net, "port_intra_control", JSON_F_STR, control.port),
                JSON_FIELD(struct host_net, "port_intra_data", JSON_F_STR, data.port),
        };
        struct host_net h = { { "hostname", STR(""), STR("") },
                              { "hostname_intra_control", STR(""), STR("") },
                              { "hostname_intra_data", STR(""), STR("") } };
        bool shared = false;
        TRY(json_decode(host_net, fields, ARRAY_LEN(fields), true, "host_net", &h));
        if (s->cluster_listen.n == 0 && h.control.port.n > 0) {
                struct network between = choose_cluster_network(s, h);
                shared = s->listen.n == 0 && str_eq(between.port, h.public.port);
                TRY(place(s, &between, shared, &s->cluster_listen, &s->cluster_url));
        } else if (h.control.names.n + h.control.port.n + h.data.names.n + h.data.port.n > 0) {
                ignored_note(s, "host_net.*_intra_*",
                             s->cluster_listen.n > 0 ? "--cluster-listen overrides it"
                                                     : "port_intra_control is missing");
        }
        if (s->listen.n > 0 || h.public.port.n == 0) {
                if (h.public.names.n + h.public.port.n > 0)
                        ignored_note(s, "the client address in host_net",
                                     s->listen.n > 0 ? "--listen overrides it"
                                                     : "its port is missing");
                return NULL;
        }
        TRY(place(s, &h.public, shared, &s->listen, &s->public_url));
        for (struct str rest = s->listen; rest.n > 0;)
                if (str_eq(str_cut(&rest, ','), s->cluster_listen))
                        return err_new(ERR_INVALID,
                                       "host_net: clients and nodes cannot both use " STR_FMT
                                       ": give the nodes another address or port",
                                       STR_ARG(s->cluster_listen));
        if (!s->all_addresses && s->cluster_listen.n > 0 && str_find(s->public_url, ',') >= 0)
                ignored_warn(s, "host_net.hostname has several addresses, but clients are "
                                "redirected only to those "
                                "in their own subnet. If every client reaches all of them, as "
                                "AIStore assumes, "
                                "start all nodes with --all-addresses");
        if (!shared)
                offer_loopback(s, h.public.port);
        return NULL;
}
