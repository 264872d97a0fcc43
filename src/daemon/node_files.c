/* daemon/node_files.c: the wire's node files, read into settings:
 *
 *   local:    confdir → --state; log_dir → --log-dir; host_net → addresses (host_net.h);
 *             fspaths (or root/mp1 … of test_fspaths) → directories. A proxy, which has none, keeps its state only.
 *   cluster:  net.http.use_https, server_crt, server_key → --tls-cert, --tls-key; client_ca_tls → --tls-client-ca, if
 *             client_auth_tls wants verified certificates; identity and version are the cluster's own and left out; all other
 *             sections are first values of a new cluster's configuration.
 *
 * Every other value gets a warning (ignored.h). */
#define LOG_FOLDER "daemon"
#include "daemon/node_files.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/log.h"
#include "daemon/host_net.h"
#include "daemon/ignored.h"
#include "meta/describe.h"
#include "meta/tracing.h"
#include "os/file.h"

#define FILE_MAX (1024 * 1024)
#define TEST_PATHS_MAX 32
#define HIDDEN "**********" /* what the init image of ais-k8s writes for a secret, or for none */
#define VERIFIED_IF_GIVEN 3 /* client_auth_tls; https.c reads its exact value */

static struct err *read_object(struct str path, json_t **ret)
{
        AUTO_BUF struct buf text = BUF_INIT;
        TRY(file_read_all(AT_FDCWD, path.p, FILE_MAX, &text));
        TRY(json_parse_file(buf_str(&text), FILE_MAX, ret));
        return json_is_object(*ret) ? NULL : err_new(ERR_INVALID, "expecting an object");
}

/* Keeps a text when nothing else has set it. */
static struct err *set_text(struct settings *s, struct str *to, const json_t *section,
                            const char *key)
{
        struct str value = json_str(json_object_get(section, key));
        if (to->n > 0 && value.n > 0 && !str_eq(*to, value))
                ignored_note(s, key, "an option or an environment variable overrides it");
        if (to->n > 0 || value.n == 0)
                return NULL;
        *to = str_arena(&s->arena, value);
        return to->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

/* {"/disk/1": "label", …}; the labels are the cluster's to change, and not taken from here. */
static struct err *take_paths(struct settings *s, json_t *j)
{
        const char *path;
        json_t *label;
        json_object_foreach(j, path, label) {
                if (json_string_length(label) > 0)
                        ignored_note(s, "a label in fspaths",
                                     "Orlop tells disks apart by their file systems");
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
        json_t *numbered = json_object_get(local, "test_fspaths");
        bool has_numbered = json_integer_value(json_object_get(numbered, "count")) > 0;
        if (json_is_object(nested))
                paths = nested;
        if (s->ndirs > 0 || str_eq(s->role, STR("proxy"))) {
                if (json_object_size(paths) > 0 || has_numbered)
                        ignored_note(s, json_object_size(paths) > 0 ? "fspaths" : "test_fspaths",
                                     s->ndirs > 0
                                             ? "the directories on the command line override it"
                                             : "a proxy stores no objects");
                return NULL;
        }
        if (json_is_object(paths))
                TRY(take_paths(s, paths));
        if (s->ndirs > 0 && has_numbered)
                ignored_note(s, "test_fspaths", "fspaths overrides it");
        return s->ndirs == 0 && json_is_object(numbered) ? take_test_paths(s, numbered) : NULL;
}

/* Warns of the members of the local file that are not read. */
static void check_members(struct settings *s, json_t *j, const char *prefix)
{
        static const struct {
                const char *path;
                json_type type;
        } known[] = { { "confdir", JSON_STRING },         { "log_dir", JSON_STRING },
                      { "host_net", JSON_OBJECT },        { "fspaths", JSON_OBJECT },
                      { "test_fspaths", JSON_OBJECT },    { "placement", JSON_OBJECT },
                      { "placement.weight", JSON_STRING } };
        const char *key;
        json_t *value;
        json_object_foreach (j, key, value) {
                char path[128];
                size_t i = 0;
                snprintf(path, sizeof(path), "%s%s", prefix, key);
                while (i < ARRAY_LEN(known) && strcmp(known[i].path, path) != 0)
                        i++;
                if (i == ARRAY_LEN(known))
                        ignored_note(s, path, "the local configuration has no such key");
                else if (json_typeof(value) != known[i].type && !json_is_null(value))
                        ignored_note(s, path,
                                     known[i].type == JSON_STRING ? "it must be a string"
                                                                  : "it must be an object");
        }
}

static struct err *take_local(struct settings *s, json_t *j)
{
        json_t *net = json_object_get(j, "host_net"), *placement = json_object_get(j, "placement");
        check_members(s, j, "");
        check_members(s, placement, "placement.");
        TRY(set_text(s, &s->state, j, "confdir"));
        TRY(set_text(s, &s->log_dir, j, "log_dir"));
        TRY(set_text(s, &s->weight, placement, "weight"));
        TRY(take_dirs(s, j));
        if (net != NULL)
                TRY(host_net_read(s, net));
        return s->ndirs == 0 && s->state.n > 0 ? settings_add_dir(s, s->state) : NULL;
}

/* Appends the paths of the values that are neither empty nor their key's default. */
static void list_values(const char *path, json_t *j, struct buf *list)
{
        AUTO_FREE char *text = json_dumps(j, JSON_ENCODE_ANY | JSON_COMPACT);
        const char *key, *value = json_is_string(j) ? json_string_value(j) : text;
        struct description d;
        json_t *member;
        char longer[128];
        json_object_foreach (j, key, member) {
                snprintf(longer, sizeof(longer), "%s.%s", path, key);
                list_values(longer, member, list);
        }
        if (value == NULL || value[0] == '\0' || json_is_null(j) || json_is_object(j))
                return;
        if (!describe_find(DESCRIBE_CONFIG, str_of(path), &d) || strcmp(d.initial, value) != 0)
                buf_printf(list, "%s%s", list->n > 0 ? ", " : "", path);
}

/* Takes the member at a path such as "net.l4" out of the document, and lists what it has set. */
static void drop(json_t *j, const char *path, struct buf *list)
{
        char key[64];
        for (struct str rest = str_of(path);
             str_copy(key, sizeof(key), str_cut(&rest, '.')) && rest.n > 0;)
                j = json_object_get(j, key);
        if (json_object_get(j, key) != NULL)
                list_values(path, json_object_get(j, key), list);
        json_object_del(j, key);
}

struct section {
        bool exists, has_effect;
};

static struct section section_at(const char *path)
{
        struct section found = {};
        struct description d;
        for (size_t i = 0; describe_at(DESCRIBE_CONFIG, i, &d); i++)
                if (str_starts_nocase(str_of(d.key), str_of(path)) && d.key[strlen(path)] == '.')
                        found = (struct section){ true, found.has_effect || !d.no_effect };
        return found;
}

/* AIStore adds keys with each release. Drops and lists the unknown ones in sections of which no key has an effect. */
static void drop_unknown(json_t *j, const char *path, struct buf *list)
{
        bool is_unused = path[0] != '\0' && !section_at(path).has_effect;
        struct description d;
        const char *key;
        json_t *member;
        void *next;
        json_object_foreach_safe (j, next, key, member) {
                char longer[128];
                snprintf(longer, sizeof(longer), "%s%s%s", path, path[0] != '\0' ? "." : "", key);
                if (section_at(longer).exists) {
                        drop_unknown(member, longer, list);
                } else if (is_unused && !describe_find(DESCRIBE_CONFIG, str_of(longer), &d)) {
                        list_values(longer, member, list);
                        json_object_del(j, key);
                }
        }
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

static struct err *take_tracing(struct settings *s, json_t *j)
{
        json_t *section = json_object_get(j, "tracing");
        if (section == NULL || json_is_null(section)) {
                json_object_del(j, "tracing");
                return NULL;
        }
        TRY(check_tracing(section));
        return set_text(s, &s->tracing_token_file, json_object_get(section, "exporter_auth"),
                        "token_file");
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
                TRY(set_text(s, &s->tls_cert, http, "server_crt"));
                TRY(set_text(s, &s->tls_key, http, "server_key"));
                if (json_integer_value(json_object_get(http, "client_auth_tls")) >= VERIFIED_IF_GIVEN)
                        TRY(set_text(s, &s->tls_client_ca, http, "client_ca_tls"));
        }
        if (json_is_true(json_object_get(json_object_get(j, "proxy"), "non_electable")))
                ignored_warn(s,
                             "%s: proxy.non_electable has no effect in the file of the whole "
                             "cluster: use --non-electable",
                             s->config.p);
        json_object_del(json_object_get(j, "proxy"), "non_electable");
        AUTO_BUF struct buf dropped = BUF_INIT;
        for (size_t i = 0; i < ARRAY_LEN(own); i++)
                drop(j, own[i], &dropped);
        drop_unknown(j, "", &dropped);
        if (dropped.n > 0)
                ignored_warn(s, "these settings of %s have no effect: " STR_FMT, s->config.p,
                             STR_ARG(buf_str(&dropped)));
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
