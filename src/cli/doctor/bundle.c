/* cli/doctor/bundle.c: see bundle.h. */
#include "cli/doctor/bundle.h"

#include "archive/archive.h"
#include "cli/doctor/redact.h"
#include "os/clock.h"
#include "os/file.h"

#define LOG_TAIL ((size_t)4 << 20)
#define LOG_READS 8u /* of up to 16 MiB each; a log file has at most 64 MiB */

struct bundle {
        struct cli *cli;
        struct archive_writer *writer;
        struct buf missing;
        unsigned nmissing;
};

struct err *doctor_get(struct cli *c, const struct orlop_call *call, struct buf *body, enum orlop_code *ret_code)
{
        struct orlop_call get = *call;
        struct orlop_reply *reply;
        struct orlop_error error;
        size_t n;
        get.method = "GET";
        enum orlop_code code = orlop_call(c->h, &get, &reply, &error);
        if (ret_code != NULL)
                *ret_code = code;
        if (code != ORLOP_OK)
                return err_new(ERR_UNAVAILABLE, "%s", error.message);
        const char *text = orlop_reply_body(reply, &n);
        buf_add(body, text, n);
        orlop_reply_free(reply);
        return buf_err(body);
}

static struct err *add_file(struct bundle *b, const char *name, const struct buf *content)
{
        char path[160];
        (void)snprintf(path, sizeof(path), "orlop-support/%s", name);
        TRY(buf_err(content));
        TRY(archive_writer_member(b->writer, str_of(path), content->n, 0600, clock_wall_ns() / NS_PER_SEC));
        return content->n > 0 ? archive_writer_write(b->writer, content->p, content->n) : NULL;
}

static struct err *add_text(struct bundle *b, const char *name, struct str text)
{
        AUTO_BUF struct buf clean = BUF_INIT;
        redact_text(text, &clean);
        return add_file(b, name, &clean);
}

static struct err *add_json(struct bundle *b, const char *name, const json_t *j)
{
        AUTO_JSON json_t *copy = json_deep_copy(j);
        AUTO_BUF struct buf text = BUF_INIT;
        struct json_w w;
        if (copy == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(redact_json(copy));
        jw_init(&w, &text, true);
        jw_json(&w, NULL, copy);
        buf_addc(&text, '\n');
        return add_file(b, name, &text);
}

/* Whether it failed. Takes e. */
static bool is_missing(struct bundle *b, const char *name, struct err *e)
{
        char text[512];
        if (e == NULL)
                return false;
        buf_printf(&b->missing, "%s: %s\n", name, err_text(e, text, sizeof(text)));
        b->nmissing++;
        err_free(e);
        return true;
}

static struct err *fetch(struct bundle *b, const char *name, const struct orlop_call *call)
{
        AUTO_BUF struct buf body = BUF_INIT;
        AUTO_JSON json_t *j = NULL;
        if (cli__interrupted())
                return err_static(ERR_CANCELLED);
        if (is_missing(b, name, doctor_get(b->cli, call, &body, NULL)))
                return NULL;
        if (!str_ends(str_of(name), STR(".json")))
                return add_text(b, name, buf_str(&body));
        return is_missing(b, name, json_parse(buf_str(&body), SIZE_MAX, &j)) ? NULL : add_json(b, name, j);
}

static struct err *fetch_log(struct bundle *b, const char *name, const char *node)
{
        AUTO_BUF struct buf log = BUF_INIT;
        char query[64];
        for (unsigned i = 0; i < LOG_READS; i++) {
                size_t before = log.n;
                (void)snprintf(query, sizeof(query), "what=log&offset=%zu", before);
                const struct orlop_call call = { .path = "/v1/reverse/daemon", .query = query, .node_id = node };
                if (is_missing(b, name, doctor_get(b->cli, &call, &log, NULL)) || log.n - before < LOG_TAIL)
                        break;
        }
        struct str tail = buf_str(&log);
        if (tail.n > LOG_TAIL) {
                tail = str_skip(tail, tail.n - LOG_TAIL);
                (void)str_cut(&tail, '\n'); /* the rest of a cut line could be the rest of a secret */
        }
        return tail.n > 0 ? add_text(b, name, tail) : NULL;
}

static struct err *fetch_diagnostics(struct bundle *b, const char *folder, const char *id,
                                     const json_t *machine)
{
        static const char *const files[][2] = { { "metrics.txt", "what=prometheus" },
                                                { "stacks.txt", "what=stacks" } };
        struct str crash = json_str(json_object_get(machine, "crash"));
        struct orlop_call call = { .path = "/v1/reverse/daemon", .node_id = id };
        char name[128];
        for (size_t i = 0; i < ARRAY_LEN(files); i++) {
                (void)snprintf(name, sizeof(name), "%.100s/%s", folder, files[i][0]);
                call.query = files[i][1];
                TRY(fetch(b, name, &call));
        }
        (void)snprintf(name, sizeof(name), "%.100s/crash.txt", folder);
        return crash.n > 0 ? add_text(b, name, crash) : NULL;
}

static struct err *fetch_node(struct bundle *b, const json_t *node)
{
        const char *id = cli__field(node, cli__field(node, "target")[0] != '\0' ? "target" : "proxy");
        AUTO_BUF struct buf folder = BUF_INIT;
        char name[128];
        buf_adds(&folder, STR("node-"));
        buf_add_percent(&folder, str_of(cli__field(node, "id")), false); /* the server must not choose a path */
        if (buf_cstr(&folder) == NULL)
                return buf_err(&folder);
        if (!json_is_true(json_object_get(node, "up")) && json_object_get(node, "machine") == NULL) {
                (void)is_missing(b, folder.p, err_new(ERR_UNAVAILABLE, "the node is down"));
                return NULL;
        }
        if (b->cli->tty_err && !b->cli->quiet)
                fprintf(stderr, "collecting from %s\n", folder.p);
        (void)snprintf(name, sizeof(name), "%.100s/config.json", folder.p);
        TRY(fetch(b, name, &(struct orlop_call){ .path = "/v1/reverse/daemon", .query = "what=config", .node_id = id }));
        (void)snprintf(name, sizeof(name), "%.100s/status.json", folder.p);
        TRY(fetch(b, name, &(struct orlop_call){ .path = "/v1/reverse/daemon", .query = "what=node_status", .node_id = id }));
        TRY(fetch_diagnostics(b, folder.p, id, json_object_get(node, "machine")));
        (void)snprintf(name, sizeof(name), "%.100s/log.txt", folder.p);
        return fetch_log(b, name, id);
}

static struct err *fetch_cluster(struct bundle *b, const json_t *nodes)
{
        static const struct {
                const char *name;
                struct orlop_call call;
        } files[] = {
                { "cluster.json", { .path = "/v1/orlop/cluster" } },
                { "gateways.json", { .path = "/v1/gateways" } },
                { "buckets.json", { .path = "/v1/daemon", .query = "what=bmd" } },
                { "jobs.json", { .path = "/v1/cluster", .query = "what=qryxstats", .json = "{}" } },
                { "metrics.txt", { .path = "/metrics" } },
        };
        for (size_t i = 0; i < ARRAY_LEN(files); i++)
                TRY(fetch(b, files[i].name, &files[i].call));
        for (size_t i = 0; i < json_array_size(nodes); i++)
                TRY(fetch_node(b, json_array_get(nodes, i)));
        return NULL;
}

static struct err *fill(struct bundle *b, json_t *documents)
{
        const json_t *machines = json_object_get(documents, "machines");
        const char *key;
        json_t *document;
        json_object_foreach(documents, key, document) {
                char name[64];
                (void)snprintf(name, sizeof(name), "%s.json", key);
                TRY(add_json(b, name, document));
        }
        if (machines != NULL)
                TRY(fetch_cluster(b, json_object_get(machines, "nodes")));
        if (b->nmissing > 0)
                TRY(add_text(b, "missing.txt", buf_str(&b->missing)));
        return archive_writer_finish(b->writer);
}

static struct err *to_file(void *arg, const void *p, size_t n)
{
        return file_write_full(*(const int *)arg, p, n);
}

struct err *doctor_bundle(struct cli *c, json_t *documents, int fd, unsigned *ret_missing)
{
        AUTO_ARCHIVE_WRITER struct archive_writer *writer = NULL;
        TRY(archive_writer_new(ARCHIVE_TGZ, to_file, &fd, &writer));
        struct bundle b = { .cli = c, .writer = writer, .missing = BUF_INIT };
        struct err *e = fill(&b, documents);
        buf_fini(&b.missing);
        *ret_missing = b.nmissing;
        return e;
}
