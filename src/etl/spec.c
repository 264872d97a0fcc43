/* etl/spec.c: see spec.h. Two forms: {"runtime": {image, command, env}}, and {"spec": a pod in YAML, as base64}, of which
 * the image, the command, the port and the probe of its one container count. */
#include "etl/spec.h"

#include <ctype.h>

#include "etl/yaml.h"
#include "os/clock.h"
#include "os/sysinfo.h"

#define NAME_MAX_HERE 32u
#define RUNTIME_PYTHON "aistorage/runtime_python"
#define IMAGE_COMMAND "command" /* ours: no image, but a program of the node */

/* The worker that runs clients' classes. */
static const unsigned char etl_class_worker[] = {
#embed "class_worker.py" suffix(, 0)
};

struct message {
        struct str name, way, pod, results;
        int64_t init_ns, object_ns;
        json_t *runtime, *env, *resources, *argument;
        bool direct_put;
        struct str image;
        const json_t *command, *args, *own_env, *ports, *probe;
};

static struct err *check_name(struct str name)
{
        bool good = name.n > 0 && name.n <= NAME_MAX_HERE && name.p[0] != '-' && name.p[name.n - 1] != '-';
        for (size_t i = 0; i < name.n; i++)
                good = good && (islower((unsigned char)name.p[i]) || isdigit((unsigned char)name.p[i]) || name.p[i] == '-');
        return good ? NULL :
                      err_new(ERR_INVALID, "ETL name \"" STR_FMT "\" is invalid: expecting up to %u of a-z, 0-9 and '-'", STR_ARG(name),
                              NAME_MAX_HERE);
}

static struct err *read_way(struct str s, enum etl_way *ret)
{
        static const struct {
                const char *text;
                enum etl_way way;
        } ways[] = { { "hpush://", ETL_PUSH }, { "", ETL_PUSH }, { "hpull://", ETL_PULL }, { "ws://", ETL_SOCKET }, { "io://", ETL_COMMAND } };
        for (size_t i = 0; i < ARRAY_LEN(ways); i++)
                if (str_eq(s, str_of(ways[i].text))) {
                        *ret = ways[i].way;
                        return NULL;
                }
        return err_new(ERR_INVALID, "communication type \"" STR_FMT "\" is unknown: expecting hpush://, hpull://, ws:// or io://", STR_ARG(s));
}

/* ---- the two forms ---- */

static struct err *read_runtime(struct message *m)
{
        m->image = json_str(json_get_nocase(m->runtime, "image"));
        m->command = json_get_nocase(m->runtime, "command");
        m->own_env = json_get_nocase(m->runtime, "env");
        return m->image.n > 0 ? NULL : err_new(ERR_INVALID, "runtime.image is missing");
}

static struct err *read_pod(struct arena *a, struct message *m, json_t **ret_doc)
{
        struct str yaml;
        TRY(str_base64_decode(a, m->pod, &yaml));
        TRY(etl__yaml_read(yaml, false, ret_doc));
        const json_t *list = json_object_get(json_object_get(*ret_doc, "spec"), "containers"), *c = json_array_get(list, 0);
        if (json_array_size(list) != 1)
                return err_new(ERR_INVALID, "the pod has %zu containers: expecting one", json_array_size(list));
        m->image = json_str(json_object_get(c, "image"));
        m->command = json_object_get(c, "command");
        m->args = json_object_get(c, "args");
        m->own_env = json_object_get(c, "env");
        m->ports = json_object_get(c, "ports");
        m->probe = json_object_get(json_object_get(c, "readinessProbe"), "httpGet");
        if (m->image.n == 0)
                return err_new(ERR_INVALID, "the pod's container has no image");
        if (json_array_size(m->ports) == 0 || m->probe == NULL)
                return err_new(ERR_INVALID, "the pod's container needs a port named \"default\" and a readinessProbe with httpGet");
        struct str put = json_str(json_object_get(json_object_get(json_object_get(*ret_doc, "metadata"), "annotations"), "support_direct_put"));
        if (put.n > 0)
                m->direct_put = str_eq(put, STR("true"));
        return NULL;
}

/* ---- what it becomes ---- */

static void add_words(struct buf *b, const json_t *words)
{
        size_t i;
        json_t *item;
        json_array_foreach((json_t *)(uintptr_t)words, i, item) {
                buf_adds(b, json_str(item));
                buf_addc(b, '\0');
        }
}

static struct err *keep(struct arena *a, struct buf *b, struct str *ret)
{
        TRY(buf_err(b));
        *ret = str_arena(a, buf_str(b));
        buf_clear(b);
        return ret->p != NULL || ret->n == 0 ? NULL : err_static(ERR_NO_MEMORY);
}

/* Whether a client may replace the image's command by this one. */
static struct err *check_command(const struct etl_image *image, const struct message *m)
{
        AUTO_BUF struct buf line = BUF_INIT;
        size_t i;
        json_t *item;
        json_array_foreach((json_t *)(uintptr_t)m->command, i, item) {
                if (!json_is_string(item) || strlen(json_string_value(item)) != json_string_length(item))
                        return err_new(ERR_MALFORMED, "command: expecting a list of strings");
                buf_printf(&line, "%s%s", i > 0 ? " " : "", json_string_value(item));
        }
        TRY(buf_err(&line));
        if (json_array_size(m->command) == 0 || json_equal((json_t *)(uintptr_t)m->command, (json_t *)(uintptr_t)image->command))
                return NULL;
        json_array_foreach((json_t *)(uintptr_t)image->allow, i, item)
                if (str_glob(json_str(item), buf_str(&line)))
                        return NULL;
        return err_new(ERR_FORBIDDEN, "image \"" STR_FMT "\" may not run \"" STR_FMT "\" here: see \"allow\" in the --etl file",
                       STR_ARG(m->image), STR_ARG(buf_str(&line)));
}

/* Variables by which an interpreter runs what they say: nobody gets code in that way who may not send any. */
static bool is_code(struct str name)
{
        static const char *const prefixes[] = { "LD_", "PYTHON", "PERL", "RUBY", "BASH_", "ENV=", "NODE_", "JAVA_", "GUNICORN_", "UVICORN_", "PATH=" };
        for (size_t i = 0; i < ARRAY_LEN(prefixes); i++)
                if (str_starts(name, str_of(prefixes[i])))
                        return true;
        return false;
}

/* [{"name","value"}]. The image's own come last, and so are in force. */
static struct err *add_env(struct buf *b, const json_t *list, bool code)
{
        size_t i;
        json_t *item;
        json_array_foreach((json_t *)(uintptr_t)list, i, item) {
                struct str name = json_str(json_get_nocase(item, "name")), value = json_str(json_get_nocase(item, "value"));
                size_t at = b->n;
                if (name.n == 0 || str_find(name, '=') >= 0 || str_find(name, '\0') >= 0 || str_find(value, '\0') >= 0)
                        return err_new(ERR_INVALID, "env: expecting a list of {name, value}");
                buf_printf(b, STR_FMT "=", STR_ARG(name));
                if (!code && b->n > at && is_code((struct str){ b->p + at, b->n - at }))
                        return err_new(ERR_FORBIDDEN, "env: " STR_FMT " cannot be set", STR_ARG(name));
                buf_adds(b, value);
                buf_addc(b, '\0');
        }
        return NULL;
}

/* The value that the client gives a variable, or STR_NONE. */
static struct str variable(const struct message *m, const char *name)
{
        size_t i;
        json_t *item;
        const json_t *lists[] = { m->own_env, m->env };
        for (size_t l = 0; l < ARRAY_LEN(lists); l++)
                json_array_foreach((json_t *)(uintptr_t)lists[l], i, item)
                        if (str_eq(json_str(json_get_nocase(item, "name")), str_of(name)))
                                return json_str(json_get_nocase(item, "value"));
        return STR_NONE;
}

static unsigned cores_of(const struct etl_spec *s)
{
        return s->start.cpus > 0 ? MIN(s->start.cpus, sysinfo_cpus()) : sysinfo_cpus();
}

/* What class_worker.py is told. Without a limit, the numerical libraries of every worker would each use all cores. */
static void add_class_env(struct buf *b, const struct etl_image *image, const struct message *m, const struct etl_spec *s)
{
        buf_printf(b, "ORLOP_IMAGE=" STR_FMT "%c", STR_ARG(m->image), '\0');
        buf_printf(b, "ORLOP_BY_HTTP=%s%c", s->way == ETL_PULL || s->by_file ? "true" : "false", '\0');
        if (variable(m, "OMP_NUM_THREADS").n == 0 && json_object_get(image->env, "OMP_NUM_THREADS") == NULL)
                buf_printf(b, "OMP_NUM_THREADS=%u%c", MAX(cores_of(s) / s->workers, 1u), '\0');
}

static struct err *make_env(const struct etl_image *image, const struct message *m, struct str url, struct arena *a, struct etl_spec *s)
{
        AUTO_BUF struct buf b = BUF_INIT;
        const char *name;
        json_t *value;
        TRY(add_env(&b, m->own_env, s->is_class));
        TRY(add_env(&b, m->env, s->is_class));
        size_t of_client = b.n;
        if (s->is_class)
                add_class_env(&b, image, m, s);
        json_object_foreach((json_t *)(uintptr_t)image->env, name, value) {
                buf_printf(&b, "%s=", name);
                buf_adds(&b, json_str(value));
                buf_addc(&b, '\0');
        }
        if (json_object_get(image->env, "PATH") == NULL)
                buf_add(&b, "PATH=/usr/local/bin:/usr/bin:/bin", sizeof("PATH=/usr/local/bin:/usr/bin:/bin"));
        buf_add(&b, "HOME=/tmp", sizeof("HOME=/tmp"));
        buf_add(&b, "LANG=C.UTF-8", sizeof("LANG=C.UTF-8"));
        buf_add(&b, "PYTHONUNBUFFERED=1", sizeof("PYTHONUNBUFFERED=1"));
        buf_printf(&b, "DIRECT_PUT=%s", m->direct_put ? "true" : "false");
        buf_addc(&b, '\0');
        buf_printf(&b, "AIS_TARGET_URL=" STR_FMT, STR_ARG(url));
        buf_addc(&b, '\0');
        TRY(keep(a, &b, &s->start.env));
        s->client_env = (struct str){ s->start.env.p, of_client };
        return NULL;
}

/* NUM_WORKERS, or what follows --workers or -w in a server's command line, or one for each core. */
static struct err *read_workers(const struct message *m, const json_t *server, struct etl_spec *s)
{
        struct str text = variable(m, "NUM_WORKERS");
        uint64_t n = cores_of(s);
        if (s->is_class && s->start.devices.n > 0) /* each worker would load its model into the same GPU */
                n = 1;
        for (size_t i = 0; text.n == 0 && i + 1 < json_array_size(server); i++) {
                struct str word = json_str(json_array_get(server, i));
                if (str_eq(word, STR("--workers")) || str_eq(word, STR("-w")))
                        text = json_str(json_array_get(server, i + 1));
        }
        uint64_t given;
        s->workers_given = str_u64(text, &given) && given > 0;
        if (text.n > 0 && !s->workers_given && server == NULL)
                return err_new(ERR_INVALID, "NUM_WORKERS is \"" STR_FMT "\": expecting a positive number", STR_ARG(text));
        s->workers = (unsigned)MIN(s->workers_given ? given : n, (uint64_t)ETL_WORKERS_MAX);
        return NULL;
}

/* The port that a command line says: what follows --port or -p. */
static uint64_t port_of(const json_t *command)
{
        uint64_t port = 8000, said;
        for (size_t i = 0; i + 1 < json_array_size(command); i++) {
                struct str word = json_str(json_array_get(command, i));
                if ((str_eq(word, STR("--port")) || str_eq(word, STR("-p"))) && str_u64(json_str(json_array_get(command, i + 1)), &said))
                        port = said;
        }
        return port;
}

static struct err *read_memory(const struct message *m, uint64_t *memory)
{
        const json_t *limits = json_get_nocase(m->resources, "limits");
        struct str text = json_str(json_get_nocase(limits, "memory"));
        uint64_t asked;
        if (text.n == 0)
                return NULL;
        if (!str_size(text, &asked) || asked == 0)
                return err_new(ERR_INVALID, "resources.limits.memory: \"" STR_FMT "\"", STR_ARG(text));
        *memory = MIN(*memory, asked);
        return NULL;
}

/* A quantity of Kubernetes, such as 2, "1.5" or "500m", rounded up to whole cores. 0 is no limit. */
static struct err *read_cpus(const struct message *m, struct etl_spec *s)
{
        const json_t *given = json_get_nocase(json_get_nocase(m->resources, "limits"), "cpu");
        double asked = json_number_value(given);
        if (json_is_string(given)) {
                char *unit;
                asked = strtod(json_string_value(given), &unit);
                if (strcmp(unit, "m") == 0)
                        asked /= 1000;
                else if (unit[0] != '\0')
                        asked = -1;
        }
        if (!(asked >= 0))
                return err_new(ERR_INVALID, "resources.limits.cpu: expecting a number of cores, such as 2 or \"500m\"");
        if (asked > 0 && asked <= cores_of(s) - 1)
                s->start.cpus = (unsigned)asked + ((unsigned)asked < asked);
        return NULL;
}

/* file: of its command; empty: none. */
static struct err *keep_seen(const struct etl_rules *rules, const struct etl_image *image, struct str file, struct arena *a, struct str *ret)
{
        AUTO_BUF struct buf b = BUF_INIT;
        if (image->dir.n > 0) {
                buf_adds(&b, image->dir);
                buf_addc(&b, '\0');
        }
        if (str_starts(file, STR("/"))) {
                buf_adds(&b, file);
                buf_addc(&b, '\0');
        }
        add_words(&b, image->see);
        add_words(&b, rules->see);
        return keep(a, &b, ret);
}

/* Of a program that is run for each object, or of a library that has a function for it. */
static struct err *keep_command(const struct etl_rules *rules, const struct message *m, struct etl_spec *s, struct arena *a)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct str program = json_str(json_array_get(m->command, 0));
        if (program.n == 0)
                return err_new(ERR_INVALID, "the command is missing");
        if (!etl__rules_command(rules, program))
                return err_new(ERR_FORBIDDEN, "\"" STR_FMT "\" may not run here: see \"commands\" in the --etl file", STR_ARG(program));
        s->way = str_ends(program, STR(".so")) ? ETL_FUNCTION : ETL_COMMAND;
        s->ready = etl__ready_find(program);
        if (program.p[0] == '@' && s->ready == NULL)
                return err_new(ERR_INVALID, "there is no transformer \"" STR_FMT "\"", STR_ARG(program));
        if (s->ready != NULL && s->ready->script == NULL)
                s->way = ETL_FUNCTION;
        if (s->ready != NULL)
                TRY(etl__ready_expand(s->ready, m->command, &b));
        else
                add_words(&b, m->command);
        return keep(a, &b, &s->command);
}

static const json_t *server_command(const struct etl_image *image, const struct message *m)
{
        return json_array_size(m->command) > 0 ? m->command : image->command;
}

static struct err *keep_server(const struct etl_image *image, const struct message *m, struct etl_spec *s, struct arena *a)
{
        AUTO_BUF struct buf b = BUF_INIT;
        TRY(check_command(image, m));
        s->port = (uint16_t)port_of(server_command(image, m));
        add_words(&b, server_command(image, m));
        add_words(&b, m->args);
        TRY(keep(a, &b, &s->start.argv));
        return s->start.argv.n > 0 ? NULL : err_new(ERR_INVALID, "image \"" STR_FMT "\" has no command", STR_ARG(m->image));
}

static struct err *keep_class(const struct etl_image *python, struct etl_spec *s, struct arena *a)
{
        AUTO_BUF struct buf b = BUF_INIT;
        if (json_array_size(python->command) == 0)
                return err_new(ERR_FORBIDDEN, "code from clients (init_class) may not run here: see \"classes\" in the --etl file");
        add_words(&b, python->command);
        buf_add(&b, "-c", sizeof("-c"));
        buf_add(&b, etl_class_worker, sizeof(etl_class_worker));
        return keep(a, &b, &s->command);
}

/* The interpreter for one version of Python is the image with exactly that tag. */
static const struct etl_image *python_of(const struct etl_rules *rules, struct str name)
{
        const struct etl_image *image = etl__rules_image(rules, name);
        return image != NULL && str_eq(image->name, name) ? image : &rules->classes;
}

/* The file that a transformer reads without the operator having listed it: a library, a model, the installed packages. */
static struct str own_file(const struct message *m, const struct etl_spec *s)
{
        if (s->is_class)
                return STR("/var/lib/dpkg");
        if (s->ready != NULL)
                return json_str(json_array_get(m->command, 1));
        return s->way == ETL_FUNCTION ? json_str(json_array_get(m->command, 0)) : STR_NONE;
}

static struct err *make_start(const struct etl_rules *rules, const struct message *m, struct str url, struct arena *a, struct etl_spec *s)
{
        static const struct etl_image none;
        AUTO_BUF struct buf devices = BUF_INIT;
        s->is_class = str_starts(m->image, STR(RUNTIME_PYTHON));
        bool command = s->way == ETL_COMMAND, server = !command && !s->is_class;
        const struct etl_image *image = command ? &none : server ? etl__rules_image(rules, m->image) : python_of(rules, m->image);
        s->start = (struct etl_start){ .memory = rules->memory, .scratch = rules->scratch, .processes = rules->processes,
                                       .cpus = rules->cpus, .open = rules->open };
        TRY(read_memory(m, &s->start.memory));
        TRY(read_cpus(m, s));
        if (image == NULL)
                return err_new(ERR_INVALID, "image \"" STR_FMT "\" is not known here: see \"images\" in the --etl file", STR_ARG(m->image));
        if (s->is_class)
                TRY(keep_class(image, s, a));
        if (!command && rules->open) /* its port is everybody's: another one's server might answer */
                return err_new(ERR_UNSUPPORTED, "without namespaces (\"open\"), nodes can run commands (io://) but not web servers");
        if (!s->is_class)
                TRY(command ? keep_command(rules, m, s, a) : keep_server(image, m, s, a));
        s->start.dir = str_arena(a, image->dir);
        /* A server's port is then the node's, so each image must be allowed by itself. */
        s->start.network = image->network || (rules->network && !server);
        add_words(&devices, image->devices);
        add_words(&devices, rules->devices);
        TRY(keep(a, &devices, &s->start.devices));
        TRY(keep_seen(rules, image, own_file(m, s), a, &s->start.see));
        TRY(read_workers(m, server ? server_command(image, m) : NULL, s));
        return make_env(image, m, url, a, s);
}

/* Of a pod that Kubernetes runs: it judges all else. */
static struct err *keep_pod(const struct message *m, struct arena *a, struct etl_spec *s)
{
        if (s->way != ETL_PUSH)
                return err_new(ERR_UNSUPPORTED, "pods receive objects only by hpush:// - operation not supported");
        TRY(read_workers(m, m->command != NULL ? m->command : m->args, s));
        return str_base64_decode(a, m->pod, &s->pod);
}

struct err *etl__spec_read(const struct etl_rules *rules, struct str message, struct str url, struct arena *a, struct etl_spec *ret)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct message, "name", JSON_F_STR, name),
                JSON_FIELD(struct message, "communication", JSON_F_STR, way),
                JSON_FIELD(struct message, "init_timeout", JSON_F_DURATION, init_ns),
                JSON_FIELD(struct message, "obj_timeout", JSON_F_DURATION, object_ns),
                JSON_FIELD(struct message, "support_direct_put", JSON_F_BOOL, direct_put),
                JSON_FIELD(struct message, "runtime", JSON_F_OBJECT, runtime),
                JSON_FIELD(struct message, "spec", JSON_F_STR, pod),
                JSON_FIELD(struct message, "results", JSON_F_STR, results),
                JSON_FIELD(struct message, "env", JSON_F_ARRAY, env),
                JSON_FIELD(struct message, "resources", JSON_F_OBJECT, resources),
        };
        struct message m = { .init_ns = 45 * NS_PER_SEC, .object_ns = 10 * NS_PER_SEC };
        AUTO_JSON json_t *doc = NULL, *pod = NULL;
        struct etl_spec s = { .probe = STR("/health") };
        uint64_t port;
        TRY(json_parse(message, message.n, &doc));
        TRY(json_decode(doc, fields, ARRAY_LEN(fields), false, "ETL spec", &m));
        TRY(check_name(m.name));
        TRY(read_way(m.way, &s.way));
        if (m.pod.n == 0 && m.runtime == NULL)
                return err_new(ERR_INVALID, "ETL \"" STR_FMT "\": neither \"runtime\" nor \"spec\" says what to run", STR_ARG(m.name));
        TRY(m.runtime != NULL ? read_runtime(&m) : read_pod(a, &m, &pod));
        if (s.way == ETL_SOCKET && !m.direct_put)
                return err_new(ERR_UNSUPPORTED, "ws:// without support_direct_put - operation not supported");
        if ((s.way == ETL_COMMAND) != str_eq(m.image, STR(IMAGE_COMMAND)))
                return err_new(ERR_INVALID, "io:// and the image \"" IMAGE_COMMAND "\" must be used together");
        bool pods = pod != NULL && rules->pods != NULL;
        s.port = 8000;
        s.by_file = str_eq_nocase(variable(&m, "ETL_DIRECT_FQN"), STR("true"));
        TRY(pods ? keep_pod(&m, a, &s) : make_start(rules, &m, url, a, &s));
        if (str_u64(json_str(json_object_get(json_array_get(m.ports, 0), "containerPort")), &port) && port <= UINT16_MAX)
                s.port = (uint16_t)port;
        if (m.probe != NULL)
                s.probe = str_arena(a, json_str(json_object_get(m.probe, "path")));
        s.name = str_arena(a, m.name);
        s.results = str_arena(a, str_starts(m.results, STR("ais://")) ? str_skip(m.results, 6) : m.results);
        s.init_ns = MAX(m.init_ns, NS_PER_SEC);
        s.object_ns = MAX(m.object_ns, NS_PER_SEC / 10);
        if (pods && s.by_file)
                return err_new(ERR_UNSUPPORTED, "a pod that reads objects as files (ETL_DIRECT_FQN) - operation not supported");
        *ret = s;
        return NULL;
}

struct err *etl__spec_check_owner(const struct etl_spec *s, struct str owner)
{
        if (owner.n > 0 && s->pod.n > 0)
                return err_new(
                        ERR_FORBIDDEN,
                        "only administrators can define an ETL that runs as a Kubernetes pod");
        if (owner.n > 0 && s->results.n > 0)
                return err_new(ERR_FORBIDDEN,
                               "only administrators can define an ETL that caches its results, "
                               "because the cache holds the data of all its users");
        return NULL;
}
