/* daemon/serve.c: wiring of one node: log, cluster state, store, jobs, front, server; then signals until the end.
 *
 * Anything that fails during the start ends what was made before it, in reverse, and the error goes to main. During the end requests in flight get a deadline, then the node
 * leaves the cluster; the store is closed last, after the last commit. */
#define LOG_FOLDER "daemon"
#include "daemon/serve.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include "api/api.h"
#include "api/expired.h"
#include "backend/helper.h"
#include "backend/pause.h"
#include "base/log.h"
#include "cluster/date.h"
#include "cluster/handover.h"
#include "cluster/migration.h"
#include "cluster/options.h"
#include "daemon/ais_disks.h"
#include "daemon/cluster_port.h"
#include "daemon/disks.h"
#include "daemon/ending.h"
#include "daemon/finding.h"
#include "daemon/forwarder.h"
#include "daemon/gateway.h"
#include "daemon/https.h"
#include "daemon/ignored.h"
#include "daemon/left.h"
#include "daemon/listeners.h"
#include "daemon/load_monitor.h"
#include "daemon/node_files.h"
#include "daemon/options.h"
#include "daemon/owner.h"
#include "daemon/rested.h"
#include "daemon/shares.h"
#include "daemon/starting.h"
#include "daemon/unused_settings.h"
#include "etl/etl.h"
#include "flow/accounts/holders.h"
#include "flow/crypt/master_keys.h"
#include "flow/replica/baseline.h"
#include "gateway/saved.h"
#include "host/cache.h"
#include "flow/own/owner.h"
#include "jobs/kinds/kinds.h"
#include "jobs/kinds/withdraw.h"
#include "jobs/table.h"
#include "meta/unused.h"
#include "os/clock.h"
#include "os/crash.h"
#include "os/inherited.h"
#include "os/missing.h"
#include "os/notify.h"
#include "os/guard.h"
#include "os/sandbox.h"
#include "os/sock.h"
#include "os/stacks.h"
#include "os/stop.h"
#include "os/subnet.h"
#include "os/supervised.h"
#include "os/sysinfo.h"
#include "store/detached.h"
#include "store/disks/trust.h"
#include "store/weights.h"

#define DRAIN_NS (15 * NS_PER_SEC) /* for requests in flight at the end */
#define REDIRECTS_NS (250 * NS_PER_MS) /* for clients that were sent here just before the handover */
#define SUCCESSION_NS (2500 * NS_PER_MS) /* until a new primary lets targets return */
#define END_NS (30 * NS_PER_SEC)   /* for the whole end */
#define STALLED_PERIODS 3          /* of timeout.send_file_time: a training run may pause for long */
#define FORWARDER_STALL_NS (900 * NS_PER_SEC) /* the same by default, where the configuration is unknown */

struct service {
        bool crash_noted; /* the store is open, and the cluster knows how its last run ended */
        bool serving;     /* the start has succeeded */
        struct settings *set;
        struct option_values values;
        struct shares shares;
        struct node node;
        struct http_app s3, authn;
        unsigned s3_at, authn_at; /* their first listeners */
        unsigned native_count;    /* the listeners of --listen come first */
        struct pool *pool;
        struct logfile *log;
        struct tls_ctx *tls;
        struct renewal renewal, key_renewal;
        struct jobs *jobs;
        struct withdrawal *withdrawal;
        struct empty_disks empty_disks;
        struct load_monitor load;
        struct expired_sweep expired;
        struct api *api;           /* null in a gateway without secrets, which has no cluster either */
        struct forwarder_parts forwarder;
        struct gateway_addresses addresses;
        struct http_server *server;
        struct cluster_port *port; /* null: a cluster of one */
        char url[160], s3_url[160], authn_url[160];
        struct etl_launcher *launcher; /* null: no ETL */
        struct backend_helper *helper; /* null: no credential_process */
        const char *home;          /* the directory with this node's state: one of the settings'; null in a gateway */
        char state_path[PATH_MAX]; /* the same, absolute */
        struct left left;
        _Atomic int64_t stopped_reader_ns; /* the server reads it */
        _Atomic bool shut_down;    /* by a request: it leaves, or stays in maintenance until somebody ends that */
};

/* ---- what follows the configuration at run time ---- */

/* log.level: words by folder as in --log-level, or the wire's verbosity digit (4 and above: debug). */
static void apply_log_level(const char *level)
{
        uint64_t digit;
        struct str spec = str_of(level);
        if (str_u64(spec, &digit))
                spec = digit >= 4 ? STR("debug") : STR("info");
        log_err(LOG_WARN, LOG_FOLDER, log_set_levels(spec), "log.level");
}

static void apply_watermarks(struct store *s, const struct config *c)
{
        struct watermarks w = { (int)config_int(c, "space.cleanupwm"), (int)config_int(c, "space.lowwm"), (int)config_int(c, "space.highwm"),
                                (int)config_int(c, "space.out_of_space") };
        store_set_watermarks(s, &w);
}

static void apply_limits(struct service *v, const struct config *c)
{
        logfile_set_limits(v->log, (uint64_t)config_int(c, "log.max_size"), (uint64_t)config_int(c, "log.max_total"));
        atomic_store(&v->stopped_reader_ns, MIN(config_int(c, "timeout.send_file_time"), INT64_MAX / STALLED_PERIODS) * STALLED_PERIODS);
}

static void on_change(void *arg, const struct snapshot *before, const struct snapshot *after)
{
        struct service *v = arg;
        if (v->node.store != NULL)
                flow_follow(&v->node, before, after);
        backends_share(v->node.backends, after->target_count);
        if (before->primary != NULL && after->primary != NULL && strcmp(before->primary->id, after->primary->id) != 0)
                atomic_store(&v->node.stats.elected, after->smap_version);
        unused_settings_log(before, after);
        task_wake(&v->addresses.task);
        if (before->config == after->config)
                return;
        apply_limits(v, after->config);
        backends_follow(v->node.backends, config_str(after->config, "backend"));
        if (v->node.store != NULL)
                apply_watermarks(v->node.store, after->config);
        if (strcmp(config_str(before->config, "log.level"), config_str(after->config, "log.level")) != 0)
                apply_log_level(config_str(after->config, "log.level"));
}

/* ---- start, in order ---- */

static struct err *open_log(struct service *v)
{
        const struct settings *s = v->set;
        log_set_json(str_eq(s->log_format, STR("json")));
        /* Until the configuration is known, the largest log.max_total applies. */
        struct logfile_options o = { .dir = s->log_dir.p, .name = "orlopd", .max_size = 64u << 20, .max_total = (uint64_t)10 << 30, .to_stderr = true };
        TRY(logfile_open(&o, &v->log));
        log_err(LOG_WARN, LOG_FOLDER, node_files_log_name(s), "link to the log file");
        return NULL;
}

/* The start can have failed before the log was opened. */
static void log_failed_start(struct service *v, const struct err *e)
{
        if (v->log == NULL && v->set->log_dir.n > 0)
                err_free(open_log(v));
        if (v->log != NULL)
                logfile_fatal(LOG_FOLDER, "cannot start", e);
}

/* The node that was meant, and no other one with its flags. */
static struct err *check_id(const struct settings *s, const struct snapshot *snap)
{
        const char *proxy = snap->proxy != NULL ? snap->proxy->id : "", *target = snap->target != NULL ? snap->target->id : "";
        if (s->daemon_id.n == 0 || str_eq(s->daemon_id, str_of(proxy)) || str_eq(s->daemon_id, str_of(target)) ||
            str_eq(s->daemon_id, str_of(snap->member_id)))
                return NULL;
        return err_new(ERR_INVALID, "--daemon-id " STR_FMT ": the node here is %s", STR_ARG(s->daemon_id), proxy[0] != '\0' ? proxy : target);
}

/* Beyond this machine nothing is served to people nobody has asked who they are. Both APIs ask once there is a key or a user. */
static struct err *check_exposure(const struct settings *s, struct str address, bool keys,
                                  bool *ret_always)
{
        bool exposed = listeners_are_exposed(address);
        *ret_always = exposed && !s->insecure;
        if (!exposed || keys)
                return NULL;
        if (!s->insecure)
                return err_new(ERR_FORBIDDEN, "refusing to listen on " STR_FMT " without credentials: set --token-key, or ORLOP_ACCESS_KEY and ORLOP_SECRET_KEY, "
                                              "use a loopback address, or pass --insecure if everyone who reaches this address may read and write everything", STR_ARG(address));
        log_warn("listening on " STR_FMT " without credentials (--insecure): everyone who reaches it may read and write everything", STR_ARG(address));
        return NULL;
}

static struct str environment(const char *name)
{
        const char *v = getenv(name);
        return v != NULL ? str_of(v) : STR_NONE;
}

/* Who may look at this process must not find a secret that it was started with. */
static void forget(const char *name)
{
        char *v = getenv(name);
        if (v != NULL)
                explicit_bzero(v, strlen(v));
}

static void count_throttled(void *stats, uint64_t bid, bool read, int64_t paused_ns)
{
        struct stat_series *of = stat_series(stats, bid, NULL);
        stat_add_of(stats, of, read ? STAT_RETRY_GET_N : STAT_RETRY_PUT_N, 1);
        stat_add_of(stats, of, read ? STAT_RETRY_GET_NS_TOTAL : STAT_RETRY_PUT_NS_TOTAL, paused_ns);
}

static void find_limit(void *node, uint64_t bid, struct rate_limit *limit)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(((struct node *)node)->cluster);
        const struct bucket *b = snapshot_bucket_by_id(s, bid);
        if (b != NULL)
                *limit = b->props.rate_limit.backend;
}

/* As AWS's tools find out who they are; the clouds are asked only if the cluster's configuration names them ("backend"). What is wrong with those files is no reason
 * not to serve. */
static void know_clouds(struct service *v)
{
        static const char *const secrets[] = {
                "AWS_SECRET_ACCESS_KEY",   "AWS_SESSION_TOKEN",   "AZURE_STORAGE_CONNECTION_STRING", "AZURE_STORAGE_KEY",
                "AZURE_STORAGE_SAS_TOKEN", "AZURE_CLIENT_SECRET", "OCI_CLI_KEY_CONTENT",             "OCI_PRIVATE_KEY",
                "OCI_RESOURCE_PRINCIPAL_PRIVATE_PEM",
        };
        static const char *const proxies[] = { "http_proxy", "HTTP_PROXY", "https_proxy", "HTTPS_PROXY" };
        struct backend_options o;
        AUTO_ARENA struct arena a;
        arena_init(&a, 512, 0);
        backend_environment(&a, &o);
        o.helper = v->helper;
        o.pool = v->pool;
        o.outside = v->set->download_from;
        o.machine = v->set->cloud_identity;
        o.tokens = v->set->cluster_tokens;
        if (v->set->cloud_ca.n > 0)
                o.ca = v->set->cloud_ca;
        log_err(LOG_WARN, LOG_FOLDER, backends_new(&o, &v->node.backends), "cloud buckets are unavailable");
        backends_on_throttled(v->node.backends, count_throttled, &v->node.stats);
        backends_follow_limits(v->node.backends, find_limit, &v->node);
        for (size_t i = 0; i < ARRAY_LEN(secrets); i++)
                forget(secrets[i]);
        for (size_t i = 0; i < ARRAY_LEN(proxies); i++)
                if (str_find(environment(proxies[i]), '@') >= 0)
                        forget(proxies[i]);
}

static struct err *config_base(void *arg, struct config *c)
{
        const struct settings *s = arg;
        bool restart;
        if (s->cluster != NULL)
                TRY(config_apply(c, s->cluster, CONFIG_SCOPE_CLUSTER, &restart));
        return unused_refuse(NULL, c);
}

static unsigned max_connections(const struct service *v)
{
        return v->tls != NULL ? v->shares.tls_connections : v->shares.connections;
}

/* The server binds first (port 0 must be known before the map is made); requests wait for the start. */
static struct err *bind_server(struct service *v, const struct http_app *app)
{
        struct settings *s = v->set;
        struct listeners l = { .n = 0 };
        TRY(listeners_add(&l, &s->arena, s->listen, (struct http_listener){ .tls = v->tls }));
        v->native_count = l.n;
        TRY(listeners_add(&l, &s->arena, s->loopback, (struct http_listener){ .tls = v->tls }));
        v->s3_at = s->s3_listen.n > 0 ? l.n : 0;
        TRY(listeners_add(&l, &s->arena, s->s3_listen,
                          (struct http_listener){ .tls = v->tls, .app = &v->s3 }));
        v->authn_at = s->authn_listen.n > 0 ? l.n : 0;
        TRY(listeners_add(&l, &s->arena, s->authn_listen,
                          (struct http_listener){ .tls = v->tls, .app = &v->authn }));
        struct http_server_options o = { .listeners = l.at,
                                         .nlisteners = l.n,
                                         .loops = v->shares.loops,
                                         .pool = v->pool,
                                         .app = *app,
                                         .trusted_proxies = s->trusted_proxies,
                                         .limits = { .max_connections = max_connections(v) } };
        o.limits.tls_buffers = v->shares.tls_buffers;
        o.limits.stopped_reader_now_ns = &v->stopped_reader_ns;
        struct err *e = http_server_new(&o, &v->server);
        if (e == NULL && settings_is_gateway(s))
                return inherited_check_taken();
        if (err_code(e) != ERR_IN_USE)
                return e;
        char cause[512];
        err_text(e, cause, sizeof(cause));
        err_free(e);
        return err_new(ERR_IN_USE, "%s. Is a node already running? --listen, --s3-listen and --authn-listen set other ports", cause);
}

/* What clients of a further port are told: its address, under the public name where it is bound to a wildcard. */
static struct err *port_url(struct service *v, const struct cluster_addr *public, unsigned listener, char ret[static 160])
{
        char bound[64];
        struct str host;
        uint16_t port;
        TRY(sock_split_address(str_of(http_server_address(v->server, listener, bound)), &host, &port));
        if (str_eq(host, STR("0.0.0.0")) || str_eq(host, STR("::")))
                host = str_of(public->host);
        bool v6 = str_find(host, ':') >= 0;
        snprintf(ret, 160, "%s://%s" STR_FMT "%s:%u", v->tls ? "https" : "http", v6 ? "[" : "", STR_ARG(host), v6 ? "]" : "",
                 (unsigned)port);
        return NULL;
}

static struct err *s3_address(struct service *v, const struct cluster_addr *public)
{
        if (v->s3_at == 0) {
                snprintf(v->s3_url, sizeof(v->s3_url), "%.120s/s3", v->url);
                return NULL;
        }
        TRY(port_url(v, public, v->s3_at, v->s3_url));
        if (v->api != NULL)
                api_s3_at(v->api, v->s3_url);
        return NULL;
}

static struct err *authn_address(struct service *v, const struct cluster_addr *public)
{
        struct str given = v->set->authn_url;
        if (given.n > 0 && given.p[given.n - 1] == '/')
                given.n--;
        str_copy(v->authn_url, sizeof(v->authn_url), given);
        if (given.n == 0 && v->authn_at != 0)
                TRY(port_url(v, public, v->authn_at, v->authn_url));
        if (v->authn_url[0] != '\0')
                api_authn_at(v->api, v->authn_url);
        return NULL;
}

static int64_t now_of(void *c)
{
        return cluster_time_ns(c);
}

static uint64_t largest_of(void *s)
{
        return store_clock_now(s);
}

static void observe_of(void *s, uint64_t hlc)
{
        store_clock_observe(s, hlc);
}

static const char *state_dir(const struct settings *s)
{
        return s->state.n > 0 ? s->state.p : s->dirs[0].p;
}

static struct err *open_state(struct service *v, struct cluster_opts *o)
{
        if (v->port != NULL)
                cluster_port_options(v->port, v->pool, o);
        o->old_level = str_u64(v->set->feature_level, &o->feature_level);
        o->proxy_id = v->left.proxy[0] != '\0' ? v->left.proxy : NULL;
        o->target_id = v->left.target[0] != '\0' ? v->left.target : NULL;
        return cluster_open(o, &v->node.cluster);
}

/* It has left, and learns it now: as one that knew, it joins again if it may. */
static struct err *join_again(struct service *v)
{
        TRY(left_learn(v->home));
        TRY(finding_cluster(v->set, v->home, v->pool));
        return left_begin(v->set, v->home, &v->left);
}

static bool weighs_by_size(const struct settings *s)
{
        return !str_eq(s->weight, STR("equal"));
}

static uint64_t size_of_disks(const struct settings *s)
{
        const char *paths[SETTINGS_DIRS_MAX] = { NULL };
        for (unsigned i = 0; i < s->ndirs; i++)
                paths[i] = s->dirs[i].p;
        return store_size_of(paths, s->ndirs);
}

static void tell_keys(void *service, struct gateway_keys *ret)
{
        const struct service *v = service;
        api_token_fingerprints(v->api, ret->token);
        flow_master_fingerprints(v->node.master_keys, ret->master);
        ret->s3 = api_s3_keys_fingerprint(v->api);
}

static struct err *find_urls(struct service *v, struct cluster_opts *o)
{
        TRY_WRAP(listeners_advertise(v->server, v->native_count, v->set->public_url, v->tls != NULL, o),
                 "public address");
        str_copy(v->url, sizeof(v->url), str_of(o->addr[CLUSTER_NET_PUBLIC].url));
        return s3_address(v, &o->addr[CLUSTER_NET_PUBLIC]);
}

static struct err *open_cluster(struct service *v)
{
        struct cluster_opts o = { .state_dir = v->home, .disks = v->set->ndirs, .config_base = config_base,
                                  .migrate = flow_holders_at_upgrade };
        o.config_arg = (void *)(uintptr_t)v->set;
        o.weight = v->values.weight;
        o.size = weighs_by_size(v->set) ? size_of_disks(v->set) : 0;
        TRY(find_urls(v, &o));
        TRY(authn_address(v, &o.addr[CLUSTER_NET_PUBLIC]));
        if (settings_is_gateway(v->set)) {
                const struct gateway_terms own = { gateway_rules_of(v->set, NULL), tell_keys, v };
                TRY(gateway_join(v->set, v->pool, &v->addresses, &own, &v->node.cluster));
                cluster_watch(v->node.cluster, on_change, v);
                return NULL;
        }
        o.addr[CLUSTER_NET_DATA] = o.addr[CLUSTER_NET_CONTROL] = o.addr[CLUSTER_NET_PUBLIC];
        struct err *e = open_state(v, &o);
        if (err_code(e) == ERR_LEFT) {
                log_err(LOG_WARN, LOG_FOLDER, e, "this node");
                TRY(join_again(v));
                e = open_state(v, &o);
        }
        TRY_WRAP(e, "state in %s", o.state_dir);
        TRY(left_end(&v->left, o.state_dir));
        cluster_watch(v->node.cluster, on_change, v);
        return cluster_date_start(v->node.cluster);
}

static bool is_detached(const struct snapshot *snap, const char *path)
{
        for (size_t i = 0; i < snap->mountpath_count; i++)
                if (strcmp(snap->mountpaths[i].path, path) == 0)
                        return false;
        for (size_t i = 0; i < snap->mountpath_count; i++)
                if (store_was_detached(path, snap->mountpaths[i].path))
                        return true;
        return false;
}

/* The directories of the command line, and those attached at run time. */
static struct err *open_store(struct service *v)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(v->node.cluster);
        const char *paths[SETTINGS_DIRS_MAX + CLUSTER_MOUNTPATHS_MAX], *labels[SETTINGS_DIRS_MAX + CLUSTER_MOUNTPATHS_MAX];
        bool known[SETTINGS_DIRS_MAX + CLUSTER_MOUNTPATHS_MAX] = { false };
        unsigned n = 0;
        for (const struct str *dir = v->set->dirs; dir < v->set->dirs + v->set->ndirs; dir++) {
                TRY(file_mkdir_all(dir->p, 0700));
                ais_disks_tell(dir->p);
                char *path = realpath(dir->p, NULL);
                if (path == NULL)
                        return err_new(ERR_IO, "cannot resolve %s", dir->p);
                if (is_detached(snap, path)) {
                        log_warn("%s was detached and is not used: remove it from the node's options, or run \"orlop mountpath attach\"", path);
                        free(path);
                        continue;
                }
                paths[n] = path;
                labels[n++] = "";
        }
        unsigned given = n;
        for (size_t i = 0; i < snap->mountpath_count; i++) {
                unsigned k = 0;
                while (k < given && strcmp(paths[k], snap->mountpaths[i].path) != 0)
                        k++;
                if (k < given) {
                        labels[k] = snap->mountpaths[i].label;
                        known[k] = true;
                } else {
                        paths[n] = snap->mountpaths[i].path;
                        known[n] = true;
                        labels[n++] = snap->mountpaths[i].label;
                }
        }
        struct store_options o = { .paths = paths, .labels = labels, .npaths = n, .known = known, .cluster_uuid = snap->uuid, .target_id = snap->target->id,
                                   .node = (uint32_t)snap->target->digest, .cache_bytes = v->shares.cache,
                                   .cache_grows = v->shares.cache_grows,
                                   .write_buffers = v->shares.write_buffers,
                                   .page_cache = v->shares.page_cache,
                                   .cache_files = v->shares.cache_files, .render = api_render_object, .clock = { now_of, v->node.cluster } };
        o.by_size = weighs_by_size(v->set) && snap->mountpath_count == 0 && !snapshot_predates_0_2(snap);
        struct err *e = store_open(&o, &v->node.store);
        for (size_t i = 0; e == NULL && i < snap->mountpath_count; i++) {
                bool changed;
                if (snap->mountpaths[i].enabled)
                        continue;
                store_keep_attached(v->node.store, snap->mountpaths[i].path);
                log_err(LOG_WARN, LOG_FOLDER, store_mountpath_disable(v->node.store, snap->mountpaths[i].path, true, &changed), "mountpath %s",
                        snap->mountpaths[i].path);
        }
        for (unsigned i = 0; i < given; i++)
                free((void *)(uintptr_t)paths[i]);
        TRY(e);
        disks_watch(&v->node);
        cluster_time_resume(v->node.cluster, store_clock_now(v->node.store));
        TRY(flow_start(&v->node)); /* not earlier: its background tasks read node.store */
        flow_baseline_load(&v->node);
        apply_watermarks(v->node.store, snap->config);
        TRY(disks_publish(&v->node, snap));
        if (store_crashed(v->node.store))
                cluster_note_crash(v->node.cluster);
        v->crash_noted = true;
        cluster_set_stamps(v->node.cluster, largest_of, observe_of, v->node.store);
        return NULL;
}

static struct err *open_host_cache(struct service *v)
{
        const struct host_cache_options o = { .memory = v->shares.cache,
                                              .dirs = v->set->cache_dirs,
                                              .dir_count = v->set->cache_dir_count,
                                              .disk_bytes = v->shares.disk_cache };
        v->node.scratch_dir = v->state_path;
        return err_wrap(host_cache_new(&o, &v->node.host), "--cache");
}

static struct err *make_dir(const char *path)
{
        struct err *e = file_mkdir_all(path, 0700);
        if (e == NULL || e->sys != EACCES)
                return e;
        return err_wrap(e, "user %u cannot create %s: create it with that owner, or use another directory",
                        (unsigned)geteuid(), path);
}

/* Gives up what a store has no use for, before there are threads. The directories are made first: there may be no right to do it afterwards. */
static struct err *enter_sandbox(const struct settings *s, enum sandbox_mode mode, struct sandbox_result *ret)
{
        const char *paths[SETTINGS_DIRS_MAX + 4];
        char audit[PATH_MAX];
        unsigned n = 0;
        for (; n < s->ndirs; n++) {
                TRY(owner_check(s->dirs[n].p));
                paths[n] = s->dirs[n].p;
        }
        if (!settings_is_gateway(s))
                paths[n++] = state_dir(s);
        if (s->log_dir.n > 0)
                paths[n++] = s->log_dir.p;
        if (s->audit.n > 0 && str_find_str(s->audit, STR("://")) < 0 && str_copy(audit, sizeof(audit), s->audit))
                paths[n++] = dirname(audit);
        for (unsigned i = 0; i < n; i++)
                TRY(make_dir(paths[i]));
        paths[n++] = settings_is_gateway(s) ? gateway_scratch_dir() : PROMOTE_ROOT;
        for (unsigned i = 0; i < s->cache_dir_count; i++) /* the users of these directories judge a failure */
                if (gateway_dir_responds(s->cache_dirs[i]))
                        paths[n++] = s->cache_dirs[i];
        if (settings_is_gateway(s) && gateway_state_parent(s) != NULL && gateway_dir_responds(gateway_state_parent(s)))
                paths[n++] = gateway_state_parent(s);
        struct sandbox_options o = { .mode = mode, .paths = paths, .npaths = n };
        return err_wrap(sandbox_enter(&o, ret), "enter the sandbox (--sandbox off disables it)");
}

static void log_missing_features(const struct settings *s)
{
        const struct missing *m;
        missing_probe_kernel();
        for (unsigned i = 0; i < s->ndirs; i++)
                missing_probe_dir(s->dirs[i].p);
        for (unsigned i = 0; (m = missing_at(i)) != NULL; i++)
                if (!m->minor || s->etl.n > 0)
                        log_warn("%s. %s", m->text, m->advice);
}

/* Any disk that is left has what this node is. */
static struct err *find_home(struct service *v)
{
        const struct settings *s = v->set;
        const char *disks[SETTINGS_DIRS_MAX];
        for (unsigned i = 0; i < s->ndirs; i++)
                disks[i] = s->dirs[i].p;
        return cluster_home(s->state.n > 0 ? s->state.p : NULL, disks, s->ndirs, &v->home);
}

static struct err *find_cluster(struct service *v, struct settings *s)
{
        if (settings_is_gateway(s)) {
                str_copy(v->state_path, sizeof(v->state_path), str_of(gateway_scratch_dir()));
                return NULL;
        }
        TRY(finding_cluster(s, v->home, v->pool));
        TRY(left_begin(s, v->home, &v->left));
        TRY(cluster_port_new(s, v->home, v->left.here, &v->port));
        TRY(file_mkdir_all(v->home, 0700));
        return realpath(v->home, v->state_path) != NULL ? NULL : err_new(ERR_IO, "cannot resolve %s", v->home);
}

/* Requests ask for the end this way; the main thread is waiting for signals. */
static void ask_to_end(void *arg)
{
        struct service *v = arg;
        atomic_store(&v->shut_down, true);
        kill(getpid(), SIGTERM);
}

static struct err *save_https(struct service *v, bool *ret_changed)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(v->node.cluster);
        *ret_changed = false;
        return v->home != NULL ? https_save(v->set, v->home, snap->config, ret_changed) : NULL;
}

/* native, s3: which of this node's ports require credentials whatever the configuration says. */
static struct err *start_member(struct service *v, bool native, bool s3)
{
        struct rpc_server *rpc = cluster_port_rpc(v->port);
        if (v->port != NULL) {
                native = native || api_closed_by_credentials(v->api);
                unsigned rules = gateway_rules_of(v->set, v->home) | (native ? GATEWAY_ASKS_TOKENS : 0u) | (s3 ? GATEWAY_ASKS_S3 : 0u);
                TRY(cluster_handover_routes(v->node.cluster));
                TRY(cluster_gateway_routes(v->node.cluster, &(struct gateway_terms){ rules, tell_keys, v }));
                TRY(flow_routes(&v->node, rpc));
                TRY(jobs_join(v->jobs, rpc));
        } else {
                TRY(flow_keep_buckets(&v->node, 0));
        }
        TRY(api_ready(v->api, v->jobs, v->url, v->server));
        TRY(cluster_port_start(v->port, &v->node, v->pool, v->shares.peer_loops));
        TRY(jobs_begin(v->jobs));
        if (v->port != NULL && v->node.store != NULL)
                TRY(jobs_withdrawal_start(&v->node, &v->withdrawal));
        if (v->set->attach_empty_disks && v->node.store != NULL)
                TRY(disks_attach_empty(&v->empty_disks, &v->node, v->jobs));
        TRY(api_provision(v->api));
        api_warn_without_admin(v->api);
        return expired_sweep_start(&v->expired, v->node.cluster);
}

static struct err *start_gateway(struct service *v)
{
        TRY(api_ready(v->api, v->jobs, v->url, v->server));
        return cluster_gateway_start(v->node.cluster);
}

static struct err *start_forwarder(struct service *v)
{
        struct settings *s = v->set;
        struct http_app app;
        TRY(https_open(s, NULL, &v->renewal, &v->tls));
        if (s->cache.n > 0 || s->cache_size.n > 0)
                TRY(open_host_cache(v));
        TRY(forwarder_open(&v->forwarder, s, v->node.host, v->pool, v->shares.requests));
        gateway_apps(v->forwarder.gateway, &app, &v->s3);
        atomic_store(&v->stopped_reader_ns, FORWARDER_STALL_NS);
        TRY(bind_server(v, &app));
        TRY(find_urls(v, &(struct cluster_opts){ .state_dir = NULL }));
        TRY(gateway_start(v->forwarder.gateway));
        TRY(load_monitor_start(&v->load, &v->node, v->server, max_connections(v)));
        TRY(renewal_start(&v->renewal, v->tls));
        return http_server_start(v->server);
}

/* It also loads the master keys. */
static struct err *describe_api(struct service *v, struct api_options *ret)
{
        const struct settings *s = v->set;
        struct api_options ao = { .node = &v->node,
                                  .pool = v->pool,
                                  .log = v->log,
                                  .shutdown = ask_to_end,
                                  .shutdown_arg = v,
                                  .state_dir = v->state_path,
                                  .log_dir = s->log_dir.p,
                                  .memory = v->shares.requests,
                                  .uploads = v->shares.uploads };
        ao.token_key = s->token_key.n > 0 ? s->token_key.p : NULL;
        renewal_init_token_key(&v->key_renewal, s->token_key);
        ao.token_secret = environment(NODE_FILES_SECRET);
        ao.s3_keys = s->s3_keys.n > 0 ? s->s3_keys.p : NULL;
        if (s->s3_seal_keys.n > 0)
                TRY(flow_master_keys_new(s->s3_seal_keys.p, &v->node.master_keys));
        ao.s3_webhooks = s->s3_webhook;
        ao.s3_webhook_tokens = s->s3_webhook_token_file;
        ao.audit = s->audit.n > 0 ? s->audit.p : NULL;
        ao.s3_listen = s->s3_listen;
        ao.provision = s->provision.n > 0 ? s->provision.p : NULL;
        ao.tracing_token_file = s->tracing_token_file.p;
        ao.audit_required = s->audit_required;
        ao.s3_domains = s->s3_domain;
        ao.allowed_hosts = s->allowed_hosts;
        ao.insecure = s->insecure;
        ao.s3_require_user = s->s3_require_user;
        ao.public_bucket_metrics = s->public_bucket_metrics;
        ao.no_ui = s->no_ui || settings_is_gateway(s);
        ao.ui_client = s->ui_client;
        AUTO_BUF struct buf subnets = BUF_INIT;
        subnet_list(&subnets);
        ao.subnets = str_arena(&v->set->arena, buf_str(&subnets));
        ao.all_addresses = s->all_addresses;
        ao.s3_no_v2 = s->s3_no_v2;
        ao.is_gateway = settings_is_gateway(s);
        if (s->s3_redirect.n > 0 && (!str_size(s->s3_redirect, &ao.s3_redirect) || ao.s3_redirect == 0))
                return err_new(ERR_INVALID, "--s3-redirect: expecting a size above 0, such as 1MiB");
        ao.s3_access = environment(settings_key_variable(false));
        ao.s3_secret = environment(settings_key_variable(true));
        ao.first_user = environment("AIS_AUTHN_SU_NAME");
        ao.first_password = environment("AIS_AUTHN_SU_PASS");
        *ret = ao;
        return NULL;
}

/* In order: what fails ends the start; stop() takes down what was made. */
static struct err *start(struct service *v, struct settings *s)
{
        TRY(options_parse(s, &v->values));
        uint64_t files = sysinfo_raise_nofile();
        sysinfo_fit_allocator();
        struct sandbox_result sandbox;
        if (s->etl.n > 0)
                TRY_WRAP(etl_launcher_start(&v->launcher), "--etl");
        if (!settings_is_forwarder(s))
                TRY_WRAP(backend_helper_start(&v->helper), "credential_process");
        bool sees_evictions = guard_setup();
        TRY(enter_sandbox(s, v->values.sandbox, &sandbox));
        TRY(stacks_start());
        TRY(open_log(v));
        ignored_log(s);
        log_info("sandbox: running programs is %s, writing outside the permitted directories is %s",
                 sandbox.calls ? "forbidden" : "not forbidden", sandbox.writes ? "forbidden" : "not forbidden");
        log_missing_features(v->set);
        if (!sees_evictions)
                log_info("cached files are verified on every read: trusting them requires Linux 5.14 and /proc/self/pagemap");
        if (files < 1024)
                log_warn("only %lu open files are allowed (ulimit -n): few connections can be served", (unsigned long)files);
        TRY(starting_begin());
        TRY(shares_make(s, files, &v->shares));
        TRY(pool_new_groups(&v->shares.workers, v->shares.groups, &v->pool));
        v->node.pool = v->pool;
        if (settings_is_forwarder(s))
                return start_forwarder(v);
        tls_openssl_alone(s->openssl_alone);
        tls_trust_network(s->trusted_network);
        struct api_options ao;
        TRY(describe_api(v, &ao));
        struct http_app app;
        for (unsigned i = 0; i < s->ndirs; i++)
                store_make_room(s->dirs[i].p);
        if (!ao.is_gateway) {
                TRY(find_home(v));
                crash_use_file(v->home, "orlop-crash.txt");
        }
        TRY(https_open(s, v->home, &v->renewal, &v->tls));
        ao.tls = v->tls;
        TRY(finding_secret(s));
        ao.orchestrated = s->join_secret_text.n > 0;
        TRY(find_cluster(v, s));
        ao.rpc = cluster_port_rpc(v->port);
        TRY(api_new(&ao, &v->api));
        forget("ORLOP_SECRET_KEY");
        forget("MINIO_ROOT_PASSWORD");
        forget(NODE_FILES_SECRET);
        forget("AIS_AUTHN_SU_PASS");
        forget("ORLOP_JOIN_SECRET_TEXT");
        forget("ORLOP_JOIN");
        api_app(v->api, &app);
        api_s3_app(v->api, &v->s3);
        api_authn_app(v->api, &v->authn);
        TRY(bind_server(v, &app));
        TRY(open_cluster(v));
        bool https_changed;
        TRY(save_https(v, &https_changed));
        if (https_changed)
                return err_new(ERR_UNAVAILABLE,
                               "the cluster's TLS settings (net.http) are new to this node, which "
                               "has now saved them: start it again");
        bool native_always = false, s3_always = false;
        TRY(check_exposure(s, s->listen, api_asks_tokens(v->api), &native_always));
        TRY(check_exposure(s, s->s3_listen, api_s3_has_keys(v->api), &s3_always));
        api_always_ask(v->api, native_always, s3_always);
        know_clouds(v);
        v->node.day_ns = v->values.day_ns;
        {
                AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(v->node.cluster);
                TRY(check_id(s, snap));
                if (s->log_level.n == 0)
                        apply_log_level(config_str(snap->config, "log.level"));
                apply_limits(v, snap->config);
                unused_settings_log(NULL, snap);
                unused_settings_log_file(s->config.p, s->cluster, snap);
                backends_share(v->node.backends, snap->target_count);
                        backends_follow(v->node.backends, config_str(snap->config, "backend"));
                if (snap->target != NULL) {
                        TRY(open_store(v));
                        flow_follow(&v->node, NULL, snap);
                } else {
                        TRY(open_host_cache(v));
                        TRY(flow_start(&v->node));
                }
        }
        v->node.download_from = s->download_from.n > 0 ? s->download_from.p : NULL;
        TRY(etl_new(&v->node, v->pool, s->etl.n > 0 ? s->etl.p : NULL, v->launcher, &v->node.etl));
        TRY(jobs_new(&v->node, v->pool, &job_kinds, &v->jobs));
        v->node.stats.start_mono_ns = clock_mono_ns();
        TRY(ao.is_gateway ? start_gateway(v) : start_member(v, native_always, s3_always));
        TRY(load_monitor_start(&v->load, &v->node, v->server, max_connections(v)));
        TRY(renewal_start(&v->renewal, v->tls));
        TRY(renewal_start_token_key(&v->key_renewal, v->api));
        return http_server_start(v->server);
}

/* The steps of start() that can refuse an option, without those that write a file or use the network. Those that
 * read files come last, because a caller may not have all files yet. */
static struct err *check(struct service *v, struct settings *s)
{
        struct cluster_opts co = { .config_base = config_base, .config_arg = s, .peers = s->peers.p };
        const struct backend_options bo = { .machine = s->cloud_identity, .ca = s->cloud_ca };
        struct api_options ao;
        co.old_level = str_u64(s->feature_level, &co.feature_level);
        TRY(options_parse(s, &v->values));
        TRY(log_set_levels(STR("warn")));
        ignored_log(s);
        TRY(shares_make(s, sysinfo_raise_nofile(), &v->shares));
        TRY(cluster_options_check(&co));
        if (!settings_is_gateway(s))
                TRY(cluster_port_check(s));
        TRY(finding_check(s));
        TRY(options_check_places(s));
        TRY(pool_new_groups(&v->shares.workers, v->shares.groups, &v->pool));
        TRY(backends_new(&bo, &v->node.backends));
        TRY(https_open(s, settings_is_gateway(s) ? NULL : state_dir(s), &v->renewal, &v->tls));
        if (settings_is_forwarder(s))
                return forwarder_open(&v->forwarder, s, NULL, v->pool, v->shares.requests);
        TRY(describe_api(v, &ao));
        ao.audit = NULL; /* a running node may be writing that file */
        TRY(api_new(&ao, &v->api));
        TRY(finding_secret(s));
        return etl_new(&v->node, v->pool, s->etl.n > 0 ? s->etl.p : NULL, NULL, &v->node.etl);
}

/* Other nodes cut their connections once this node has left, so their writes must end before that. */
static void finish_requests(struct service *v)
{
        bool handed_over = v->serving && v->api != NULL && !atomic_load(&v->shut_down) && cluster_hand_over_keys(v->node.cluster);
        if (handed_over)
                clock_sleep_ns(REDIRECTS_NS);
        int64_t deadline = clock_mono_ns() + DRAIN_NS;
        stop_node_at(deadline); /* the server waits for requests, which may be waiting themselves */
        http_server_stop(v->server, deadline);
        while (handed_over && rpc_server_owes_outcomes(cluster_port_rpc(v->port)) && clock_mono_ns() < deadline)
                clock_sleep_ns(10 * NS_PER_MS);
}

/* If a primary restarted before its successor lets targets return, its port would accept connections and leave them
 * waiting. So it exits that much later, unless its vote may be needed. Meanwhile clients are refused and go elsewhere. */
static bool awaits_successor(struct cluster *c)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        const struct cluster_member *me = snapshot_member(s, str_of(s->member_id));
        for (const struct cluster_member *m = s->members; m < s->members + s->member_count; m++)
                if (m != me && m->proxy[0] != '\0' && (!m->up || member_is_stopping(m)))
                        return false;
        return cluster_is_leader(c) && s->proxy_count > 1 && me != NULL && member_is_stopping(me);
}

/* Clients first: what was begun ends well, as a node of the cluster, which holds its lease until then. */
static void stop(struct service *v)
{
        STOP_SHIELD();
        ending_begin(END_NS);
        ending_step("requests in progress");
        task_stop(&v->empty_disks.task);
        task_stop(&v->load.task);
        task_stop(&v->renewal.task);
        task_stop(&v->key_renewal.task);
        if (v->server != NULL)
                finish_requests(v);
        stop_node_at(clock_mono_ns());
        bool unused;
        if (v->node.cluster != NULL && v->home != NULL)
                log_err(LOG_WARN, LOG_FOLDER, save_https(v, &unused),
                        "save the TLS settings for the next start");
        ending_step("leaving the cluster");
        if (v->serving && v->port != NULL && !atomic_load(&v->shut_down))
                log_err(LOG_WARN, LOG_FOLDER, rested_note(v->node.cluster, v->home), "this node will stay in maintenance");
        if (v->api != NULL)
                api_stop(v->api);
        task_stop(&v->addresses.task);
        task_stop(&v->expired.task);
        cluster_date_stop();
        bool lingers = v->serving && v->api != NULL && awaits_successor(v->node.cluster);
        if (v->node.cluster != NULL)
                cluster_stop(v->node.cluster);
        int64_t exit_ns = clock_mono_ns() + SUCCESSION_NS;
        cluster_port_stop(v->port);
        ending_step("jobs");
        jobs_withdrawal_stop(v->withdrawal);
        if (v->jobs != NULL)
                jobs_free(v->jobs);
        ending_step("background work of completed requests");
        pool_stop(v->pool); /* background tasks still use it for their calls to other nodes */
        if (v->node.store != NULL) /* the store's last commits must not wake a server that is gone */
                store_set_batch_hook(v->node.store, NULL, NULL);
        if (v->server != NULL)
                http_server_free(v->server);
        ending_step("the store");
        flow_release_store(&v->node);
        if (v->crash_noted && !cluster_has_unrecorded_crash(v->node.cluster)) {
                struct err *unsaved = flow_baseline_save(&v->node);
                log_err(LOG_WARN, LOG_FOLDER,
                        unsaved != NULL ? unsaved : store_note_stop(v->node.store),
                        "the next start will be treated as one after a crash");
        }
        disks_close(&v->node);
        etl_free(v->node.etl);
        etl_launcher_stop(v->launcher);
        flow_stop(&v->node);
        forwarder_close(&v->forwarder);
        host_cache_free(v->node.host);
        cluster_close(v->node.cluster);
        backends_free(v->node.backends);
        backend_helper_stop(v->helper);
        cluster_port_free(v->port);
        api_free(v->api);
        pool_free(v->pool);
        flow_master_keys_free(v->node.master_keys);
        tls_ctx_free(v->tls);
        ending_done();
        if (lingers)
                clock_sleep_ns(MAX(exit_ns - clock_mono_ns(), 0));
        if (v->log != NULL)
                logfile_close(v->log);
}

static void on_hangup(struct service *v)
{
        if (v->tls != NULL)
                log_err(LOG_ERROR, LOG_FOLDER, tls_server_reload(v->tls), "SIGHUP");
        log_err(LOG_WARN, LOG_FOLDER, logfile_rotate(v->log), "log rotation");
        if (v->api != NULL) {
                log_err(LOG_WARN, LOG_FOLDER, api_rotate_audit(v->api), "rotation of the audit log");
                api_reload_keys(v->api);
        }
        log_info("reloaded");
}

static void wait_for_end(struct service *v, const sigset_t *signals)
{
        for (;;) {
                int sig;
                if (sigwait(signals, &sig) != 0)
                        continue;
                if (sig == SIGHUP) {
                        on_hangup(v);
                        continue;
                }
                log_info("stopping (signal %d)", sig);
                return;
        }
}

static void print_ready(const struct service *v)
{
        char text[4096];
        if (v->api != NULL && api_serves_console(v->api)) {
                snprintf(text, sizeof(text), "console at %s/ui/\n", v->url);
                logfile_print(v->log, str_of(text));
        }
        snprintf(text, sizeof(text), "S3 at %s\nready %s\n", v->s3_url, v->url);
        logfile_print(v->log, str_of(text));
}

struct err *serve_check(struct settings *s)
{
        struct service v = { .set = s };
        struct err *e = check(&v, s);
        stop(&v);
        return e;
}

struct err *serve(struct settings *s)
{
        struct service v = { .set = s };
        sigset_t signals;
        sigemptyset(&signals);
        if (getenv(SUPERVISED_VARIABLE) != NULL) {
                sigaddset(&signals, SUPERVISED_STOP);
        } else {
                sigaddset(&signals, SIGTERM);
                sigaddset(&signals, SIGINT);
        }
        sigaddset(&signals, SIGHUP);
        pthread_sigmask(SIG_BLOCK, &signals, NULL); /* before any thread exists */
        signal(SIGPIPE, SIG_IGN);
        if (settings_is_gateway(s)) { /* schedulers warn all processes of a job with these */
                signal(SIGUSR1, SIG_IGN);
                signal(SIGUSR2, SIG_IGN);
        }
        struct err *e = start(&v, s);
        starting_done();
        if (e == NULL) {
                v.serving = true;
                print_ready(&v);
                notify_manager("READY=1\nSTATUS=Serving");
                wait_for_end(&v, &signals);
                notify_manager("STOPPING=1");
        } else if (e->code != ERR_CANCELLED) {
                log_failed_start(&v, e);
        }
        stop(&v);
        if (v.serving && v.home != NULL)
                left_await_hook(v.home);
        if (err_code(e) != ERR_CANCELLED)
                return e;
        log_err(LOG_INFO, LOG_FOLDER, e, "not started");
        return NULL;
}
