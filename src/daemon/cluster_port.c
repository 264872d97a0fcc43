/* daemon/cluster_port.c: see cluster_port.h.
 *
 * What was destroyed while this node was away: its old state may lack buckets that hold objects, so nothing is dropped
 * before the leader has said how far the state has come. A task asks until a leader answers; the node serves
 * meanwhile, since objects of buckets that do not exist are out of reach anyway. */
#define LOG_FOLDER "daemon"
#include "daemon/cluster_port.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/log.h"
#include "cluster/migration.h"
#include "daemon/left.h"
#include "daemon/listeners.h"
#include "daemon/rested.h"
#include "daemon/settling.h"
#include "flow/own/owner.h"
#include "net/server.h"
#include "os/background.h"
#include "os/clock.h"
#include "os/sock.h"
#include "os/tls.h"

#define LEASE_WAIT_NS (10 * NS_PER_SEC)
#define SYNC_WAIT_NS (2 * NS_PER_SEC)
#define SYNC_AGAIN_NS NS_PER_SEC
#define DRAIN_NS NS_PER_SEC
#define MIGRATION_LOG_NS (10 * NS_PER_SEC)

struct cluster_port {
        const struct settings *set;
        char host[256]; /* what other nodes are told */
        uint16_t port;
        struct rpc_server *rpc;
        struct tls_ctx *tls; /* once there are credentials */
        struct http_server *server;
        struct node *node;
        const char *state_dir;
        bool is_new; /* this node joins during this run */

        struct task returner; /* drops what was destroyed meanwhile, and ends a node that was taken out */
        bool caught_up;       /* the task's own */
};

/* ---- flags and addresses ---- */

static bool is_role(struct str s)
{
        return s.n == 0 || str_eq(s, STR("both")) || str_eq(s, STR("proxy")) || str_eq(s, STR("target"));
}

static struct err *check_flags(const struct settings *s)
{
        if (!is_role(s->role))
                return err_new(ERR_INVALID, "--role: expecting both, proxy, target or gateway, not \"" STR_FMT "\"",
                               STR_ARG(s->role));
        if (s->label.n > 0 && !cluster_label_check(s->label))
                return err_new(ERR_INVALID, "--label: expecting up to %d printable characters without blanks, such as zone=a", CLUSTER_LABEL_MAX);
        if (s->cluster_listen.n == 0 && (s->init || s->join.n > 0 || s->cluster_url.n > 0 || s->label.n > 0 ||
                                         (s->role.n > 0 && !str_eq(s->role, STR("both")))))
                return err_new(ERR_INVALID, "--init, --join, --role, --label and --cluster-url require --cluster-listen HOST:PORT, "
                                            "the address for traffic between nodes%s",
                               s->join.n > 0 ? "; for a gateway, add --role gateway instead" : "");
        if (s->init && s->join.n > 0)
                return err_new(ERR_INVALID, "--init and --join cannot be combined");
        return NULL;
}

/* A typing error must not make a second cluster out of what should be a node of the first. */
static struct err *check_beginning(const struct settings *s, const char *state_dir, bool returns)
{
        char identity[4096];
        TRY(check_flags(s));
        if (s->cluster_listen.n == 0)
                return NULL;
        if (snprintf(identity, sizeof(identity), "%s/orlop/control/identity.json", state_dir) >=
                    (int)sizeof(identity) ||
            access(identity, F_OK) == 0)
                return NULL;
        if (s->daemon_id.n > 0 && !returns)
                return err_new(ERR_INVALID, "--daemon-id " STR_FMT ": %s belongs to no node yet, and a new node gets its ID "
                                                                   "from the cluster",
                               STR_ARG(s->daemon_id), state_dir);
        if (s->init || s->join.n > 0)
                return NULL;
        return err_new(ERR_INVALID,
                       "%s belongs to no cluster yet: --init creates a cluster, --join TOKEN joins one (orlop "
                       "cluster token), --discover NAME:PORT finds one through DNS",
                       state_dir);
}

/* Others must be able to use what they are told. Loopback is fine when it was asked for: all nodes on one machine. */
struct err *cluster_port_address(const struct settings *s, char ret_host[static 256], uint16_t *ret_port)
{
        struct str bound_host, host;
        uint16_t bound_port;
        char ip[64];
        if (str_find(s->cluster_listen, ',') >= 0)
                return err_new(ERR_INVALID, "--cluster-listen takes one address: use a bond for "
                                            "several cards between nodes");
        TRY_WRAP(sock_split_address(s->cluster_listen, &bound_host, &bound_port), "--cluster-listen");
        if (bound_port == 0)
                return err_new(ERR_INVALID, "--cluster-listen " STR_FMT ": give a fixed port, so that other nodes can reconnect",
                               STR_ARG(s->cluster_listen));
        TRY_WRAP(address_told(s->cluster_url, s->cluster_listen, ip, &host, ret_port),
                 s->cluster_url.n > 0 ? "--cluster-url" : "--cluster-listen");
        if (*ret_port == 0 || !str_copy(ret_host, 256, host))
                return err_new(ERR_INVALID, "--cluster-url " STR_FMT ": expecting HOST:PORT", STR_ARG(s->cluster_url));
        if (host.p == ip && sock_is_loopback(host))
                return err_new(ERR_INVALID,
                               "--cluster-listen " STR_FMT ": this machine has no address that other nodes reach; name "
                               "one in --cluster-listen, or advertise one with --cluster-url HOST:PORT",
                               STR_ARG(s->cluster_listen));
        if (host.p == ip)
                log_info("advertising %s:%u to other nodes (--cluster-url overrides this)", ret_host,
                         *ret_port);
        return NULL;
}

struct err *cluster_port_check(const struct settings *s)
{
        char host[256];
        uint16_t port;
        TRY(check_flags(s));
        return s->cluster_listen.n > 0 ? cluster_port_address(s, host, &port) : NULL;
}

/* ---- the server ---- */

struct err *cluster_port_new(const struct settings *s, const char *state_dir, bool returns, struct cluster_port **ret)
{
        TRY(check_beginning(s, state_dir, returns));
        *ret = NULL;
        if (s->cluster_listen.n == 0)
                return NULL;
        struct cluster_port *p = calloc(1, sizeof(*p));
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        p->set = s;
        p->state_dir = state_dir;
        p->is_new = left_is_new(state_dir);
        struct err *e = cluster_port_address(s, p->host, &p->port);
        if (e == NULL)
                e = rpc_server_new(&p->rpc);
        if (e != NULL) {
                cluster_port_free(p);
                return e;
        }
        *ret = p;
        return NULL;
}

struct rpc_server *cluster_port_rpc(struct cluster_port *p)
{
        return p != NULL ? p->rpc : NULL;
}

static struct err *on_credentials(void *arg, const char *cert, const char *key, const char *ca)
{
        struct cluster_port *p = arg;
        const struct tls_pem pem = { cert, key, ca };
        return p->tls != NULL ? tls_ctx_set_pem(p->tls, &pem) : tls_mutual_server_new(&pem, &p->tls);
}

/* What check_exposure() of serve.c will ask of the cluster, since this node does not bring it. */
static const char *needs(const struct settings *s)
{
        if (s->insecure || s->token_key.n > 0 || s->s3_keys.n > 0 ||
            str_of(getenv(settings_key_variable(false))).n > 0)
                return NULL;
        if (listeners_are_exposed(s->listen))
                return "authn/user:";
        return listeners_are_exposed(s->s3_listen) ? "user/" : NULL;
}

void cluster_port_options(struct cluster_port *p, struct pool *pool, struct cluster_opts *o)
{
        const struct settings *s = p->set;
        struct cluster_addr *a = &o->addr[CLUSTER_NET_CONTROL];
        bool v6 = strchr(p->host, ':') != NULL;
        str_copy(a->host, sizeof(a->host), str_of(p->host));
        snprintf(a->port, sizeof(a->port), "%u", (unsigned)p->port);
        snprintf(a->url, sizeof(a->url), "https://%s%.255s%s:%u", v6 ? "[" : "", a->host, v6 ? "]" : "", (unsigned)p->port);
        o->addr[CLUSTER_NET_DATA] = *a;
        o->cluster_host = p->host;
        o->cluster_port = p->port;
        o->rpc = p->rpc;
        o->pool = pool;
        o->join = s->join.n > 0 ? s->join.p : NULL;
        o->join_secret = s->join_secret_text;
        o->needs = needs(s);
        o->non_electable = s->non_electable;
        o->peers = s->peers.p;
        o->label = s->label;
        o->credentials = on_credentials;
        o->credentials_arg = p;
        o->role = str_eq(s->role, STR("proxy"))    ? CLUSTER_ROLE_PROXY :
                  str_eq(s->role, STR("target")) ? CLUSTER_ROLE_TARGET :
                                                   CLUSTER_ROLE_BOTH;
}

/* ---- coming back ---- */

/* Nobody tells who is cut off that it was taken out. Its next start is that of one that has left. */
static bool ends_taken_out(struct cluster_port *p)
{
        if (cluster_has_lease(p->node->cluster, clock_mono_ns()) || left_knows(p->state_dir) || !cluster_is_taken_out(p->node->cluster))
                return false;
        log_warn("this node was removed from its cluster while it was down; exiting");
        log_err(LOG_ERROR, LOG_FOLDER, left_learn(p->state_dir), "record that this node has left");
        kill(getpid(), SIGTERM);
        return true;
}

static struct err *catch_up(struct cluster_port *p)
{
        TRY(rested_end(p->node->cluster, p->state_dir));
        TRY_WRAP(flow_keep_buckets(p->node, clock_mono_ns() + SYNC_WAIT_NS), "apply the changes made while this node was down");
        p->caught_up = true;
        return NULL;
}

static struct err *come_back(void *arg)
{
        struct cluster_port *p = arg;
        struct node *n = p->node;
        struct err *e = p->caught_up ? NULL : catch_up(p);
        if (p->caught_up && atomic_load(&n->settling) && settling_is_over(n, p->is_new, p->set->attach_empty_disks))
                atomic_store(&n->settling, false);
        if (ends_taken_out(p))
                task_cancel(&p->returner);
        p->returner.quiet = err_code(e) == ERR_UNAVAILABLE; /* others log that there is no primary */
        return e;
}

static bool is_told_to_stop(void)
{
        sigset_t ends;
        sigemptyset(&ends);
        sigaddset(&ends, SIGTERM);
        sigaddset(&ends, SIGINT);
        return sigtimedwait(&ends, NULL, &(struct timespec){ 0 }) >= 0;
}

/* Nothing is served before the migration, so the start waits for it without a limit. */
static struct err *await_migration(struct cluster *c)
{
        for (int64_t said_ns = clock_mono_ns();;) {
                bool done;
                TRY(cluster_migration_poll(c, &done));
                if (done)
                        return NULL;
                if (is_told_to_stop())
                        return err_new(ERR_CANCELLED, "stopped before the migration");
                if (clock_mono_ns() < said_ns + MIGRATION_LOG_NS)
                        continue;
                log_warn("the cluster's feature level is below %d, and is raised when a majority of the voters runs this release: start the other nodes",
                         FEATURE_LEVEL_OLDEST);
                said_ns = clock_mono_ns();
        }
}

struct err *cluster_port_start(struct cluster_port *p, struct node *n, struct pool *pool, unsigned loops)
{
        if (p == NULL)
                return NULL;
        struct http_listener l = { .address = p->set->cluster_listen.p,
                                   .tls = p->tls,
                                   .internal = true,
                                   .app = rpc_server_app(p->rpc) };
        const struct http_server_options o = { .listeners = &l, .nlisteners = 1, .loops = loops, .reserved_loop = true, .pool = pool };
        p->node = n;
        atomic_store(&n->settling, true);
        TRY(http_server_new(&o, &p->server));
        TRY(http_server_start(p->server));
        TRY(cluster_start(n->cluster, 0));
        TRY(await_migration(n->cluster));
        cluster_await_lease(n->cluster, clock_mono_ns() + LEASE_WAIT_NS);
        task_wake(&p->returner);
        return task_start(&p->returner, "rejoin", SYNC_AGAIN_NS, come_back, p);
}

void cluster_port_stop(struct cluster_port *p)
{
        if (p == NULL)
                return;
        task_stop(&p->returner);
        if (p->server != NULL)
                http_server_stop(p->server, clock_mono_ns() + DRAIN_NS);
}

void cluster_port_free(struct cluster_port *p)
{
        if (p == NULL)
                return;
        if (p->server != NULL)
                http_server_free(p->server);
        rpc_server_free(p->rpc);
        tls_ctx_free(p->tls);
        free(p);
}
