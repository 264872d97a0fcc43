/* daemon/node_files.c: the wire's node files, read into settings:
 *
 *   local:    confdir → --state; log_dir → --log-dir; host_net: port → --listen, and hostname → --public-url, since the
 *             node listens on all addresses; port_intra_control and hostname_intra_control likewise for the cluster port;
 *             fspaths (or root/mp1 … of test_fspaths) → directories. A proxy, which has none, keeps its state only.
 *   cluster:  net.http.use_https, server_crt, server_key → --tls-cert, --tls-key; client_ca_tls → --tls-client-ca, if
 *             client_auth_tls wants verified certificates; identity and version are the cluster's own and left out; all other
 *             sections are first values of a new cluster's configuration.
 *
 * Nodes here have one port for each other: port_intra_data is not used. */
#define LOG_FOLDER "daemon"
#include "daemon/node_files.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/log.h"
#include "meta/tracing.h"
#include "os/file.h"
#include "os/sock.h"

#define FILE_MAX (1024 * 1024)
#define TEST_PATHS_MAX 32
#define HIDDEN "**********" /* what the init image of ais-k8s writes for a secret, or for none */
#define VERIFIED_IF_GIVEN 3 /* client_auth_tls; https.c reads its exact value */

struct local_net {
        struct str host, control_host, data_host, port, control_port, data_port;
};

static struct err *read_object(struct str path, json_t **ret)
{
        AUTO_BUF struct buf text = BUF_INIT;
        TRY(file_read_all(AT_FDCWD, path.p, FILE_MAX, &text));
        TRY(json_parse_file(buf_str(&text), FILE_MAX, ret));
        return json_is_object(*ret) ? NULL : err_new(ERR_INVALID, "expecting an object");
}

/* Keeps a text when nothing else has set it. */
static struct err *set_text(struct settings *s, struct str *to, struct str value)
{
        if (to->n > 0 || value.n == 0)
                return NULL;
        *to = str_arena(&s->arena, value);
        return to->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *set_printed(struct settings *s, struct str *to, const char *before, struct str host, struct str port)
{
        if (to->n > 0)
                return NULL;
        *to = str_printf(&s->arena, "%s" STR_FMT ":" STR_FMT, before, STR_ARG(host), STR_ARG(port));
        return to->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

/* On all addresses, and the first of the names is what others are told. A loopback address is listened on itself, and so is
 * one in place of no name, unless it was thought of who may come from elsewhere. */
static struct err *set_address(struct settings *s, struct str *to, struct str *told, struct str names, struct str port)
{
        struct str host = str_cut(&names, ',');
        bool open = s->insecure || s->token_key.n > 0 || getenv(NODE_FILES_SECRET) != NULL;
        if (to->n > 0 || port.n == 0)
                return NULL;
        if (host.n == 0)
                return set_printed(s, to, "", open ? STR("0.0.0.0") : STR("127.0.0.1"), port);
        if (sock_is_loopback(host))
                return set_printed(s, to, "", host, port);
        TRY(set_printed(s, told, "http://", host, port));
        return set_printed(s, to, "", STR("0.0.0.0"), port);
}

static struct err *take_net(struct settings *s, json_t *j)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct local_net, "hostname", JSON_F_STR, host),
                JSON_FIELD(struct local_net, "hostname_intra_control", JSON_F_STR, control_host),
                JSON_FIELD(struct local_net, "hostname_intra_data", JSON_F_STR, data_host),
                JSON_FIELD(struct local_net, "port", JSON_F_STR, port),
                JSON_FIELD(struct local_net, "port_intra_control", JSON_F_STR, control_port),
                JSON_FIELD(struct local_net, "port_intra_data", JSON_F_STR, data_port),
        };
        struct local_net n = { .host = STR_NONE };
        TRY(json_decode(j, fields, ARRAY_LEN(fields), true, "host_net", &n));
        TRY(set_address(s, &s->listen, &s->public_url, n.host, n.port));
        return set_address(s, &s->cluster_listen, &s->cluster_url, n.control_host.n > 0 ? n.control_host : n.host, n.control_port);
}

/* {"/disk/1": "label", …}; the labels are the cluster's to change, and not taken from here. */
static struct err *take_paths(struct settings *s, json_t *j)
{
        const char *path;
        json_t *label;
        json_object_foreach(j, path, label) {
                (void)label;
                TRY(settings_add_dir(s, str_of(path)));
        }
        return NULL;
}

static struct err *take_test_paths(struct settings *s, json_t *j)
{
        struct test_paths { struct str root; int64_t count, instance; } t = { STR_NONE, 0, 0 };
        static const struct json_field fields[] = {
                JSON_FIELD(struct test_paths, "root", JSON_F_STR, root),
                JSON_FIELD(struct test_paths, "count", JSON_F_INT, count),
                JSON_FIELD(struct test_paths, "instance", JSON_F_INT, instance),
        };
        char path[4096];
        TRY(json_decode(j, fields, ARRAY_LEN(fields), true, "test_fspaths", &t));
        if (t.count < 0 || t.count > TEST_PATHS_MAX || t.instance < 0)
                return err_new(ERR_INVALID, "test_fspaths: expecting a count of 0 to %d, and no negative instance", TEST_PATHS_MAX);
        for (int i = 1; i <= t.count; i++) {
                int n = t.instance > 0 ? snprintf(path, sizeof(path), STR_FMT "/mp%d/%ld", STR_ARG(t.root), i, (long)t.instance)
                                       : snprintf(path, sizeof(path), STR_FMT "/mp%d", STR_ARG(t.root), i);
                if (n >= (int)sizeof(path))
                        return err_new(ERR_INVALID, "test_fspaths: the root is too long");
                TRY(settings_add_dir(s, (struct str){ path, (size_t)n }));
        }
        return NULL;
}

static struct err *take_dirs(struct settings *s, json_t *local)
{
        json_t *paths = json_object_get(local, "fspaths"), *nested = json_object_get(paths, "paths");
        if (s->ndirs > 0 || str_eq(s->role, STR("proxy")))
                return NULL;
        if (json_is_object(nested))
                paths = nested;
        if (json_is_object(paths))
                TRY(take_paths(s, paths));
        if (s->ndirs == 0 && json_is_object(json_object_get(local, "test_fspaths")))
                TRY(take_test_paths(s, json_object_get(local, "test_fspaths")));
        return NULL;
}

static struct err *take_local(struct settings *s, json_t *j)
{
        json_t *net = json_object_get(j, "host_net");
        TRY(set_text(s, &s->state, json_str(json_object_get(j, "confdir"))));
        TRY(set_text(s, &s->log_dir, json_str(json_object_get(j, "log_dir"))));
        TRY(set_text(s, &s->weight, json_str(json_object_get(json_object_get(j, "placement"), "weight"))));
        if (net != NULL)
                TRY(take_net(s, net));
        TRY(take_dirs(s, j));
        return s->ndirs == 0 && s->state.n > 0 ? settings_add_dir(s, s->state) : NULL;
}

/* Takes the member at a path such as "net.l4" out of the document. */
static void drop(json_t *j, struct str path)
{
        char key[64];
        while (str_copy(key, sizeof(key), str_cut(&path, '.')) && path.n > 0)
                j = json_object_get(j, key);
        json_object_del(j, key);
}

static struct err *check_tracing(json_t *section)
{
        AUTO_JSON json_t *patch = json_pack("{s:O}", "tracing", section);
        struct config *c = config_new();
        struct err *e = c != NULL && patch != NULL ? config_apply(c, patch, CONFIG_SCOPE_CLUSTER, NULL) : err_static(ERR_NO_MEMORY);
        if (e == NULL)
                e = tracing_check(c);
        config_free(c);
        return e;
}

/* Earlier releases ignored this section, so a mistake in it must not keep a node from starting. */
static struct err *take_tracing(struct settings *s, json_t *j)
{
        json_t *section = json_object_get(j, "tracing");
        struct err *e = json_is_object(section) ? check_tracing(section) : NULL;
        if (e == NULL && json_is_object(section))
                return set_text(s, &s->tracing_token_file, json_str(json_object_get(json_object_get(section, "exporter_auth"), "token_file")));
        log_err(LOG_WARN, LOG_FOLDER, e, "%s: the section \"tracing\" is ignored", s->config.p);
        json_object_del(j, "tracing");
        return NULL;
}

static struct err *take_cluster(struct settings *s, json_t *j)
{
        /* What the cluster writes itself, what can not be chosen, and what is not built. */
        static const char *const own[] = { "uuid", "lastupdate_time", "config_version", "proxy", "ext", "net.l4",
                                           "net.http.write_buffer_size", "net.http.read_buffer_size",
                                           "keepalivetracker.proxy.name", "keepalivetracker.target.name" };
        json_t *http = json_object_get(json_object_get(j, "net"), "http");
        if (json_is_true(json_object_get(http, "use_https"))) {
                if (json_string_length(
                            json_object_get(json_object_get(http, "pub"), "server_crt")) > 0)
                        http = json_object_get(http, "pub");
                TRY(set_text(s, &s->tls_cert, json_str(json_object_get(http, "server_crt"))));
                TRY(set_text(s, &s->tls_key, json_str(json_object_get(http, "server_key"))));
                if (json_integer_value(json_object_get(http, "client_auth_tls")) >= VERIFIED_IF_GIVEN)
                        TRY(set_text(s, &s->tls_client_ca, json_str(json_object_get(http, "client_ca_tls"))));
        }
        if (json_is_true(json_object_get(json_object_get(j, "proxy"), "non_electable")))
                log_warn("%s: proxy.non_electable has no effect in the file of the whole cluster: use --non-electable", s->config.p);
        for (size_t i = 0; i < ARRAY_LEN(own); i++)
                drop(j, str_of(own[i]));
        TRY(take_tracing(s, j));
        json_t *signature = json_object_get(json_object_get(j, "auth"), "signature");
        if (str_eq(json_str(json_object_get(signature, "key")), STR(HIDDEN)))
                json_object_del(signature, "key");
        if (s->cluster == NULL)
                s->cluster = json_incref(j);
        return NULL;
}

struct err *node_files_read(struct settings *s)
{
        AUTO_JSON json_t *local = NULL;
        AUTO_JSON json_t *cluster = NULL;
        struct err *e = read_object(s->local_config, &local);
        if (e == NULL)
                e = take_local(s, local);
        TRY_WRAP(e, "local configuration file %s", s->local_config.p);
        if (s->config.n == 0)
                return NULL;
        e = read_object(s->config, &cluster);
        if (e == NULL)
                e = take_cluster(s, cluster);
        TRY_WRAP(e, "configuration file %s", s->config.p);
        return NULL;
}

struct err *node_files_log_name(const struct settings *s)
{
        char path[PATH_MAX];
        const char *name = str_eq(s->role, STR("target")) ? "aistarget" : "aisproxy";
        if (s->local_config.n == 0 || s->log_dir.n == 0)
                return NULL;
        if (snprintf(path, sizeof(path), "%s/%s.INFO", s->log_dir.p, name) >= (int)sizeof(path))
                return err_new(ERR_INVALID, "%s: the path is too long", s->log_dir.p);
        return symlink("orlopd.log", path) == 0 || errno == EEXIST ? NULL : err_sys(errno, "%s", path);
}
