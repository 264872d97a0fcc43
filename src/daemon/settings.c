/* daemon/settings.c: the table of start options, and its three readers (file, environment, flags), lowest first. One dash
 * before a flag is as good as two, and '_' in it as '-': so is a node of the wire started, and so are its two files named
 * (node_files.c). */
#include "daemon/settings.h"

#include "daemon/ignored.h"
#include "daemon/node_files.h"
#include "os/file.h"

#define CONFIG_FILE_MAX (1024 * 1024)

enum setting_kind { SET_TEXT, SET_SWITCH, SET_HEADING };
struct setting {
        const char *name; /* flag --name; in the file the same with '_' for '-' */
        const char *env;  /* null: none */
        enum setting_kind kind;
        size_t offset;
        const char *arg, *help;
};
#define TEXT(name, env, member, arg, help) { name, env, SET_TEXT, offsetof(struct settings, member), arg, help }
#define SWITCH(name, env, member, help) { name, env, SET_SWITCH, offsetof(struct settings, member), NULL, help }
#define HEADING(text) { "", NULL, SET_HEADING, 0, NULL, text } /* only for --help */

static const struct setting table[] = {
        HEADING("Addresses"),
        TEXT("listen", "ORLOP_LISTEN", listen, "HOST:PORT[,…]",
             "addresses of the native API (default 127.0.0.1:8080)"),
        TEXT("public-url", "ORLOP_PUBLIC_URL", public_url, "URL[,…]",
             "URLs at which clients reach this node, used in redirects (default: from --listen)"),
        TEXT("s3-listen", "ORLOP_S3_LISTEN", s3_listen, "HOST:PORT[,…]",
             "addresses of the S3 API, or none (default 127.0.0.1:9000, but none if --listen is "
             "given)"),
        SWITCH("all-addresses", "ORLOP_ALL_ADDRESSES", all_addresses,
               "send clients and gateways to all client addresses of a node, also to those in "
               "other networks than theirs"),
        HEADING("Storage and resources"),
        TEXT("state", "ORLOP_STATE", state, "DIR",
             "directory for the node's state (default: the first DIR); "
             "at a gateway, for the cluster's addresses (default: systemd's StateDirectory, or "
             "--cache)"),
        SWITCH("attach-empty-disks", "ORLOP_ATTACH_EMPTY_DISKS", attach_empty_disks,
               "use a DIR whose disk was replaced by an empty one, if no object is lost; only "
               "where each DIR is always mounted"),
        TEXT("config", "ORLOP_CONFIG", config, "FILE",
             "JSON file with any of these options; its \"cluster\" member is the initial cluster "
             "configuration"),
        TEXT("loops", "ORLOP_LOOPS", loops, "N",
             "number of event loops (default: one per core); workers, cache and the loops of the "
             "cluster port follow it"),
        TEXT("memory", "ORLOP_MEMORY", memory, "SIZE",
             "memory for requests in progress (default: a quarter of the machine or cgroup)"),
        /* ORLOP_CACHE is the Python package's directory, so users have it in their environment. */
        TEXT("cache", "ORLOP_GATEWAY_CACHE", cache, "DIR",
             "at a gateway: cache the data that it reads in this directory, across restarts; "
             "repeat it for each disk, or join absolute paths by commas (default: none)"),
        TEXT("cache-size", "ORLOP_CACHE_SIZE", cache_size, "SIZE",
             "limit of the object cache (default: 64MiB, growing to half of the free memory on "
             "machines with 1GiB or more); "
             "with --cache, of its disk space (default: half of what is free)"),
        HEADING("Cluster"),
        TEXT("cluster-listen", "ORLOP_CLUSTER_LISTEN", cluster_listen, "HOST:PORT",
             "address for traffic between nodes (default: none, a standalone node)"),
        TEXT("cluster-url", "ORLOP_CLUSTER_URL", cluster_url, "HOST:PORT",
             "address at which other nodes reach this node (default: from --cluster-listen)"),
        SWITCH("init", "ORLOP_INIT", init, "create a new cluster on the first start"),
        TEXT("join", "ORLOP_JOIN", join, "TOKEN",
             "join a cluster on the first start, with a token from \"orlop cluster token\""),
        TEXT("join-file", "ORLOP_JOIN_FILE", join_file, "FILE",
             "as --join, with the token in this file (mode 0600)"),
        TEXT("join-secret", "ORLOP_JOIN_SECRET", join_secret, "FILE",
             "shared secret with which nodes can join without a token (mode 0600)"),
        TEXT("discover", "ORLOP_DISCOVER", discover, "NAME:PORT[,…]",
             "find the other nodes through DNS, then join their cluster or form one; requires "
             "--join-secret"),
        TEXT("expect", "ORLOP_EXPECT", expect, "N",
             "minimum number of nodes for --discover to form a cluster; use a majority of the "
             "nodes (default 3)"),
        TEXT("role", "ORLOP_ROLE", role, "ROLE",
             "both, proxy or target, the same at every start (default both); or gateway, which "
             "serves the clients on its host"),
        /* ORLOP_ENDPOINT is what clients use, so it may name this gateway. */
        TEXT("endpoint", "ORLOP_GATEWAY_ENDPOINT", endpoint, "URL[,…]",
             "with --role gateway: forward requests to the cluster whose native API is at these "
             "URLs; requires no token or key"),
        TEXT("ca-file", "ORLOP_GATEWAY_CA_FILE", ca_file, "FILE",
             "CA certificates for --endpoint, in PEM (default: $ORLOP_CA_FILE, or the system's)"),
        TEXT("label", "ORLOP_LABEL", label, "TEXT",
             "failure domain of this node, such as zone=a; a gateway prefers to read from nodes "
             "with its label"),
        TEXT("weight", "ORLOP_WEIGHT", weight, "size|equal|N",
             "on the first start: this node's share of the data, such as 4TiB; equal ignores the "
             "sizes of nodes and disks (default size)"),
        SWITCH("non-electable", "ORLOP_NON_ELECTABLE", non_electable,
               "never make this proxy the primary"),
        TEXT("peers", "ORLOP_PEERS", peers, "HOST:PORT[,…]",
             "after all nodes have changed address at once: the new cluster address of any node"),
        TEXT("feature-level", "ORLOP_FEATURE_LEVEL", feature_level, "N",
             "cap the feature level at N, as the previous release would; a level below 14 counts as "
             "14 (default: no cap)"),
        SWITCH("trusted-network", "ORLOP_TRUSTED_NETWORK", trusted_network,
               "do not encrypt object data between nodes that both set this"),
        SWITCH("openssl-alone", "ORLOP_OPENSSL_ALONE", openssl_alone,
               "use only OpenSSL's TLS record layer between nodes, which takes more CPU"),
        HEADING("Security"),
        TEXT("tls-cert", "ORLOP_TLS_CERT", tls_cert, "FILE",
             "serve HTTPS with this PEM certificate chain"),
        TEXT("tls-key", "ORLOP_TLS_KEY", tls_key, "FILE",
             "PEM private key for --tls-cert; both are reloaded when they change"),
        TEXT("tls-client-ca", "ORLOP_TLS_CLIENT_CA", tls_client_ca, "FILE",
             "authenticate clients by certificates from these CAs, in PEM (default: none)"),
        TEXT("tls-client-auth", "ORLOP_TLS_CLIENT_AUTH", tls_client_auth, "MODE",
             "whether clients need a certificate: required, optional or off (default: optional)"),
        SWITCH("kernel-tls", "ORLOP_KERNEL_TLS", kernel_tls,
               "let the kernel encrypt HTTPS responses; requires its module tls"),
        TEXT("token-key", "ORLOP_TOKEN_KEY", token_key, "FILE",
             "require JWTs signed with this key: a secret or a PEM public key (mode 0600); NEW,OLD "
             "accepts both"),
        TEXT("authn-listen", "ORLOP_AUTHN_LISTEN", authn_listen, "HOST:PORT[,…]",
             "addresses of the AIStore AuthN API for logins, users and roles (default: none)"),
        TEXT("authn-url", "ORLOP_AUTHN_URL", authn_url, "URL",
             "issuer URL in the tokens that this cluster signs (default: from --authn-listen)"),
        SWITCH("s3-require-user", "ORLOP_S3_REQUIRE_USER", s3_require_user,
               "refuse S3 access keys that have neither a user nor a policy"),
        SWITCH("public-bucket-metrics", "ORLOP_PUBLIC_BUCKET_METRICS", public_bucket_metrics,
               "let /metrics name buckets to clients without a token, even when tokens are "
               "required"),
        TEXT("trusted-proxies", "ORLOP_TRUSTED_PROXIES", trusted_proxies, "NETWORK[,…]",
             "load balancers whose X-Forwarded-For and X-Forwarded-Proto name the client, such as "
             "10.0.0.0/24 (default: none)"),
        TEXT("allowed-hosts", "ORLOP_ALLOWED_HOSTS", allowed_hosts, "NAME[,NAME…]",
             "more host names that web browsers may use while no credentials are required; *.NAME "
             "matches subdomains"),
        TEXT("audit", "ORLOP_AUDIT", audit, "FILE|URL",
             "write a JSON audit record for each request; FILE must end in .log"),
        SWITCH("audit-required", "ORLOP_AUDIT_REQUIRED", audit_required,
               "refuse requests while audit records cannot be written"),
        TEXT("provision", "ORLOP_PROVISION", provision, "FILE",
             "JSON file of buckets, roles and users that are created once, if they do not exist"),
        TEXT("tracing-token-file", "ORLOP_TRACING_TOKEN_FILE", tracing_token_file, "FILE",
             "token that is sent to the receiver of traces"),
        TEXT("sandbox", "ORLOP_SANDBOX", sandbox, "MODE",
             "system: no exec, no writes to system directories (default); strict: writes only to "
             "its own directories; off"),
        SWITCH("insecure", "ORLOP_INSECURE", insecure,
               "allow listening on other addresses than loopback without authentication, and keep the native API open to everybody "
               "although there are keys or users"),
        HEADING("S3"),
        TEXT("s3-keys", "ORLOP_S3_KEYS", s3_keys, "FILE",
             "JSON list of {user, access_key, secret_key} that this node accepts (mode 0600)"),
        TEXT("s3-seal-keys", "ORLOP_S3_SEAL_KEYS", s3_seal_keys, "FILE",
             "master keys for server-side encryption, 64 hex digits per line; the first encrypts "
             "new data (mode 0600)"),
        TEXT("s3-webhook", "ORLOP_S3_WEBHOOK", s3_webhook, "NAME=URL[,…]",
             "webhook targets for bucket notifications"),
        TEXT("s3-webhook-token-file", "ORLOP_S3_WEBHOOK_TOKEN_FILE", s3_webhook_token_file,
             "NAME=FILE[,…]", "token that is sent to the webhook NAME"),
        TEXT("s3-domain", "ORLOP_S3_DOMAIN", s3_domain, "NAME[,NAME…]",
             "domains for virtual-hosted-style requests (BUCKET.NAME)"),
        TEXT("s3-redirect", "ORLOP_S3_REDIRECT", s3_redirect, "SIZE",
             "redirect GETs of at least SIZE to the node with the data; all S3 clients must follow "
             "redirects (default: off)"),
        SWITCH("s3-no-v2", "ORLOP_S3_NO_V2", s3_no_v2,
               "refuse requests signed with signature version 2 (HMAC-SHA1)"),
        TEXT("s3-day", "ORLOP_S3_DAY", s3_day, "DURATION",
             "length of a day in lifecycle rules, for tests (default 24h)"),
        HEADING("Web console"),
        SWITCH("no-ui", "ORLOP_NO_UI", no_ui, "do not serve the web console at /ui"),
        TEXT("ui-client", "ORLOP_UI_CLIENT", ui_client, "ID",
             "client ID of the console at OpenID Connect issuers (default orlop)"),
        HEADING("Clouds, downloads and ETL"),
        TEXT("cloud-identity", "ORLOP_CLOUD_IDENTITY", cloud_identity, "CLOUD",
             "get credentials from the instance metadata service of aws, azure, gcp or oci "
             "(default: none)"),
        TEXT("cloud-ca", "ORLOP_CLOUD_CA", cloud_ca, "FILE",
             "additional CA certificates for cloud endpoints, in PEM"),
        TEXT("cluster-tokens", "ORLOP_CLUSTER_TOKENS", cluster_tokens, "DIR",
             "directory of tokens for attached clusters, one file per alias"),
        TEXT("download-from", "ORLOP_DOWNLOAD_FROM", download_from, "NETWORK[,…]",
             "private networks that downloads may use, such as 10.0.0.0/8 (default: none)"),
        TEXT("etl", "ORLOP_ETL", etl, "FILE",
             "enable ETL; the JSON file lists the programs that may run (docs/train/etl.md)"),
        HEADING("Logging"),
        TEXT("log-level", "ORLOP_LOG_LEVEL", log_level, "SPEC",
             "debug, info, warn or error; can be set per module, as in info,store=debug"),
        TEXT("log-format", "ORLOP_LOG_FORMAT", log_format, "text|json",
             "format of log lines (default text)"),
        TEXT("log-dir", "ORLOP_LOG_DIR", log_dir, "DIR",
             "also write rotated log files to this directory"),
        HEADING("AIStore compatibility"),
        TEXT("local-config", NULL, local_config, "FILE",
             "AIStore-format node configuration; --config is then an AIStore cluster "
             "configuration"),
        TEXT("daemon-id", NULL, daemon_id, "ID",
             "refuse to start unless the state belongs to this node ID"),
        TEXT("ntargets", NULL, ntargets, "N", "accepted, but has no effect"),
        SWITCH("skip-startup", NULL, skip_startup, "accepted, but has no effect"),
        HEADING("Other"),
        SWITCH("check", NULL, check,
               "check the options and the files that they name, then exit; disks and ports are not "
               "used"),
        SWITCH("help", NULL, help, "show this help"),
        SWITCH("version", NULL, version, "show the version"),
};

static struct err *assign(struct settings *s, const struct setting *t, struct str value, const char *from)
{
        void *p = (char *)s + t->offset;
        if (t->kind == SET_TEXT) {
                struct str copy = str_arena(&s->arena, value);
                if (copy.p == NULL)
                        return err_static(ERR_NO_MEMORY);
                *(struct str *)p = copy;
                return NULL;
        }
        if (!str_bool(value, (bool *)p))
                return err_new(ERR_INVALID, "%s: expecting true or false, not \"" STR_FMT "\"", from, STR_ARG(value));
        return NULL;
}

static const struct setting *find(struct str name)
{
        for (size_t i = 0; i < ARRAY_LEN(table); i++) {
                struct str n = str_of(table[i].name);
                bool same = table[i].kind != SET_HEADING && n.n == name.n;
                for (size_t k = 0; same && k < n.n; k++)
                        same = n.p[k] == (name.p[k] == '_' ? '-' : name.p[k]);
                if (same)
                        return &table[i];
        }
        return NULL;
}

struct err *settings_add_dir(struct settings *s, struct str dir)
{
        if (s->ndirs == SETTINGS_DIRS_MAX)
                return err_new(ERR_INVALID, "too many directories (at most %d)", SETTINGS_DIRS_MAX);
        s->dirs[s->ndirs] = str_arena(&s->arena, dir);
        return s->dirs[s->ndirs++].p == NULL ? err_static(ERR_NO_MEMORY) : NULL;
}

static bool is_set(const struct settings *s, const struct setting *t)
{
        const void *p = (const char *)s + t->offset;
        return t->kind == SET_TEXT ? ((const struct str *)p)->n > 0 : *(const bool *)p;
}

/* The values are not logged, because they can be secrets. */
static void warn_repeated(struct settings *s, const struct setting *t)
{
        bool is_list = t->arg != NULL && strstr(t->arg, "[,") != NULL;
        ignored_warn(s, "--%s is given more than once, and only the last value is used%s", t->name,
                     is_list ? ": separate several values with commas" : "");
}

/* A comma separates two directories only before a slash, because a path may contain commas. */
static struct err *add_cache_dirs(struct settings *s, struct str list)
{
        while (list.n > 0) {
                ptrdiff_t comma = str_find_str(list, STR(",/"));
                struct str dir = str_arena(&s->arena, (struct str){ list.p, comma < 0 ? list.n : (size_t)comma });
                bool is_new = dir.n > 0;
                if (dir.p == NULL || s->cache_dir_count == SETTINGS_DIRS_MAX)
                        return err_new(ERR_INVALID, "--cache: too many directories (at most %d)", SETTINGS_DIRS_MAX);
                for (unsigned i = 0; i < s->cache_dir_count; i++)
                        is_new = is_new && strcmp(s->cache_dirs[i], dir.p) != 0;
                if (is_new)
                        s->cache_dirs[s->cache_dir_count++] = dir.p;
                list = str_skip(list, dir.n + 1);
        }
        return NULL;
}

/* One member of the configuration file. */
static struct err *file_member(struct settings *s, const char *key, json_t *v)
{
        size_t i;
        json_t *item;
        const struct setting *t = find(str_of(key));
        if (strcmp(key, "cluster") == 0 && json_is_object(v)) {
                s->cluster = json_incref(v);
                return NULL;
        }
        if (strcmp(key, "mountpaths") == 0 && json_is_array(v)) {
                json_array_foreach(v, i, item)
                        TRY(json_is_string(item) ? settings_add_dir(s, json_str(item)) : err_new(ERR_INVALID, "mountpaths: expecting a list of directories"));
                return NULL;
        }
        if (t == NULL || t->offset == offsetof(struct settings, check))
                return err_new(ERR_INVALID, "unknown option \"%s\"", key);
        if (t->offset == offsetof(struct settings, config))
                ignored_note(s, "\"config\" in the configuration file",
                             "one file cannot include another");
        else if (is_set(s, t)) /* with '-' and with '_' */
                warn_repeated(s, t);
        if (t->kind == SET_SWITCH && json_is_boolean(v))
                return assign(s, t, json_is_true(v) ? STR("true") : STR("false"), key);
        if (t->kind != SET_SWITCH && json_is_integer(v)) {
                char digits[24];
                snprintf(digits, sizeof(digits), "%" JSON_INTEGER_FORMAT, json_integer_value(v));
                return assign(s, t, str_of(digits), key);
        }
        if (!json_is_string(v))
                return err_new(ERR_INVALID, "option \"%s\": expecting a %s", key, t->kind == SET_SWITCH ? "boolean" : "string");
        return assign(s, t, json_str(v), key);
}

static struct err *read_file(struct settings *s, const char *path)
{
        AUTO_BUF struct buf text = BUF_INIT;
        AUTO_JSON json_t *j = NULL;
        const char *key;
        json_t *v;
        TRY_WRAP(file_read_all(AT_FDCWD, path, CONFIG_FILE_MAX, &text), "configuration file %s", path);
        TRY_WRAP(json_parse_file(buf_str(&text), CONFIG_FILE_MAX, &j), "configuration file %s",
                 path);
        if (!json_is_object(j))
                return err_new(ERR_INVALID, "configuration file %s: expecting an object", path);
        json_object_foreach(j, key, v)
                TRY_WRAP(file_member(s, key, v), "configuration file %s", path);
        return NULL;
}

static struct err *read_env(struct settings *s)
{
        for (size_t i = 0; i < ARRAY_LEN(table); i++) {
                const char *v = table[i].env ? getenv(table[i].env) : NULL;
                if (v != NULL && v[0] != '\0')
                        TRY(assign(s, &table[i], str_of(v), table[i].env));
        }
        return NULL;
}

/* The flag's text after its dashes; null: no flag. */
static bool is_flag(struct str a, struct str *ret)
{
        if (a.n < 2 || a.p[0] != '-')
                return false;
        *ret = str_skip(a, a.p[1] == '-' ? 2 : 1);
        return true;
}

static bool is_file_option(const struct setting *t)
{
        return strcmp(t->name, "config") == 0 || strcmp(t->name, "local-config") == 0;
}

/* Flags: --name VALUE, --name=VALUE, --switch. only_files: look for those that name files alone (they are read before the rest). */
static struct err *read_flags(struct settings *s, int argc, char **argv, bool only_files)
{
        unsigned from_file = s->ndirs;
        struct str given[ARRAY_LEN(table)] = { { NULL, 0 } };
        for (int i = 1; i < argc; i++) {
                struct str a = str_of(argv[i]), value;
                if (!is_flag(a, &value)) {
                        if (only_files)
                                continue;
                        if (from_file > 0)
                                s->ndirs = from_file = 0; /* directories on the command line replace those of the file */
                        TRY(settings_add_dir(s, a));
                        continue;
                }
                bool inlined = str_find(value, '=') >= 0;
                struct str name = str_cut(&value, '=');
                const struct setting *t = find(name);
                if (t == NULL) /* the value can be a secret */
                        return err_new(ERR_INVALID, "unknown option %.*s (see --help)", (int)strcspn(argv[i], "="), argv[i]);
                if (t->kind == SET_TEXT && !inlined) {
                        if (++i == argc)
                                return err_new(ERR_INVALID, "option --%s requires a value: %s", t->name, t->arg);
                        value = str_of(argv[i]);
                } else if (t->kind == SET_SWITCH && !inlined) {
                        value = STR("true");
                }
                bool accumulates = t->offset == offsetof(struct settings, cache);
                if (!accumulates && given[t - table].p != NULL && !str_eq(given[t - table], value))
                        warn_repeated(s, t);
                given[t - table] = value;
                if (!only_files || is_file_option(t))
                        TRY(assign(s, t, value, t->name));
                if (!only_files && accumulates)
                        TRY(add_cache_dirs(s, value));
        }
        return NULL;
}

static struct err *check_forwarder(const struct settings *s)
{
        static const char *const own[] = {
                "role", "endpoint", "ca-file", "label", "listen", "s3-listen", "public-url", "cache", "cache-size", "state", "config",
                "loops", "memory", "tls-cert", "tls-key", "sandbox", "insecure", "log-level", "log-format", "log-dir", "check",
                "kernel-tls",
        };
        if (!settings_is_gateway(s))
                return err_new(ERR_INVALID, "--endpoint requires --role gateway");
        for (const struct setting *t = table; t < table + ARRAY_LEN(table); t++) {
                bool is_own = t->kind == SET_HEADING;
                for (size_t i = 0; i < ARRAY_LEN(own); i++)
                        is_own = is_own || strcmp(t->name, own[i]) == 0;
                if (!is_own && is_set(s, t))
                        return err_new(ERR_INVALID, "--%s has no effect with --endpoint, because the nodes decide every request: remove it", t->name);
        }
        return NULL;
}

static struct err *check_gateway(const struct settings *s)
{
        static const char *const for_nodes[] = {
                "cluster-listen", "cluster-url", "init", "expect", "weight", "non-electable", "peers", "feature-level",
                "authn-listen", "provision", "s3-webhook", "s3-webhook-token-file", "s3-redirect", "s3-day", "ui-client",
                "cloud-identity", "cluster-tokens", "download-from", "etl", "local-config", "daemon-id", "attach-empty-disks",
        };
        for (size_t i = 0; i < ARRAY_LEN(for_nodes); i++)
                if (is_set(s, find(str_of(for_nodes[i]))))
                        return err_new(ERR_INVALID, "--%s has no effect with --role gateway: remove it", for_nodes[i]);
        if (s->cluster != NULL)
                return err_new(ERR_INVALID, "a gateway cannot configure its cluster: remove \"cluster\" from the configuration file");
        if (s->ndirs > 0)
                return err_new(ERR_INVALID, "a gateway stores no objects: remove " STR_FMT ", or write --cache before it", STR_ARG(s->dirs[0]));
        return NULL;
}

const char *settings_key_variable(bool secret)
{
        if (getenv("ORLOP_ACCESS_KEY") == NULL && getenv("ORLOP_SECRET_KEY") == NULL && getenv("MINIO_ROOT_USER") != NULL)
                return secret ? "MINIO_ROOT_PASSWORD" : "MINIO_ROOT_USER";
        return secret ? "ORLOP_SECRET_KEY" : "ORLOP_ACCESS_KEY";
}

struct err *settings_read(struct settings *s, int argc, char **argv)
{
        arena_init(&s->arena, 4096, 0);
        const char *env_config = getenv("ORLOP_CONFIG");
        if (env_config != NULL)
                s->config = str_of(env_config);
        TRY(read_flags(s, argc, argv, true));
        if (s->config.n > 0 && s->local_config.n == 0)
                TRY(read_file(s, str_arena(&s->arena, s->config).p));
        TRY(read_env(s));
        TRY(read_flags(s, argc, argv, false));
        if (s->cache.n == 0)
                s->cache_dir_count = 0;
        TRY(add_cache_dirs(s, s->cache)); /* of the environment or the file, unless flags replace it */
        if (s->local_config.n > 0)
                TRY(node_files_read(s));
        if (s->listen.n == 0 && s->s3_listen.n == 0)
                s->s3_listen = STR("127.0.0.1:9000");
        if (str_eq(s->s3_listen, STR("none")))
                s->s3_listen = STR_NONE;
        if (s->listen.n == 0)
                s->listen = STR("127.0.0.1:8080");
        if ((s->tls_cert.n > 0) != (s->tls_key.n > 0))
                return err_new(ERR_INVALID, "--tls-cert and --tls-key must be given together");
        if (s->audit_required && s->audit.n == 0)
                return err_new(ERR_INVALID, "--audit-required requires --audit FILE");
        if (s->tls_client_ca.n > 0 && s->tls_cert.n == 0)
                return err_new(ERR_INVALID, "--tls-client-ca requires --tls-cert and --tls-key");
        uint64_t level;
        if (s->feature_level.n > 0 && !str_u64(s->feature_level, &level))
                return err_new(ERR_INVALID, "--feature-level: expecting a number");
        if (s->help || s->version)
                return NULL;
        ignored_find(s);
        if (settings_is_forwarder(s))
                TRY(check_forwarder(s));
        else if (s->ca_file.n > 0)
                return err_new(ERR_INVALID, "--ca-file requires --role gateway and --endpoint");
        if (settings_is_gateway(s))
                return check_gateway(s);
        if (s->cache.n > 0)
                return err_new(ERR_INVALID, "--cache requires --role gateway");
        if (s->ndirs == 0)
                return err_new(ERR_INVALID, "no data directory: give at least one DIR (see --help)");
        return NULL;
}

void settings_fini(struct settings *s)
{
        json_decref(s->cluster);
        json_decref(s->warnings);
        arena_fini(&s->arena);
}

void settings_usage(FILE *f)
{
        fputs("usage: orlopd [options] DIR [DIR...]\n"
              "       orlopd --role gateway --endpoint URL [--cache DIR] [options]\n"
              "       orlopd --role gateway --join-file FILE [--cache DIR] [options]\n"
              "       orlopd fsck [--repair | --rebuild] [--accept-loss] DIR [DIR...]\n"
              "       orlopd control inspect|export|recover STATE-DIR\n\n"
              "Runs an Orlop node. Give one DIR per disk; missing directories are created.\n"
              "Names in brackets are environment variables. Flags override them, and both override --config.\n", f);
        for (size_t i = 0; i < ARRAY_LEN(table); i++) {
                char left[64];
                if (table[i].kind == SET_HEADING) {
                        fprintf(f, "\n%s\n", table[i].help);
                        continue;
                }
                snprintf(left, sizeof(left), "--%s%s%s", table[i].name, table[i].arg ? " " : "", table[i].arg ? table[i].arg : "");
                fprintf(f, "  %-28s  %s%s%s%s\n", left, table[i].help, table[i].env ? " [" : "", table[i].env ? table[i].env : "", table[i].env ? "]" : "");
        }
}
