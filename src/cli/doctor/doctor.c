/* cli/doctor/doctor.c: collects the facts, prints the findings and chooses the exit code.
 *
 * A part that cannot be fetched becomes a finding of the level "unchecked", and the other parts are still checked. */
#include "cli/doctor/doctor.h"

#include <ctype.h>
#include <errno.h>
#include <unistd.h>

#include "cli/doctor/bundle.h"
#include "cli/doctor/checks.h"
#include "cli/fail.h"
#include "cli/hosts.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/machine.h"
#include "os/missing.h"

struct run {
        struct cli *cli;
        struct doctor doctor;
        json_t *documents; /* for the bundle: {NAME: JSON} */
        bool unreachable;
};

static struct err *add_dir(json_t *facts, const char *path)
{
        AUTO_FD int fd = -1;
        struct fs_usage fs;
        TRY(file_open(AT_FDCWD, path, O_RDONLY | O_DIRECTORY, 0, &fd));
        TRY(fs_usage(fd, &fs));
        machine_add_dir(facts, path, &fs);
        return access(path, W_OK | X_OK) == 0 ? NULL : err_sys(errno, "cannot write to %s", path);
}

static void examine_machine(struct run *r, const struct cli_args *a)
{
        missing_probe_kernel();
        for (unsigned i = 0; i < a->npos; i++)
                missing_probe_dir(a->pos[i]);
        json_t *facts = machine_facts();
        char text[512];
        if (json_object_set_new(r->documents, "machine", facts) != 0) {
                r->doctor.incomplete = true;
                return;
        }
        json_object_set_new(facts, "clock_adrift", json_boolean(machine_clock_is_adrift()));
        for (unsigned i = 0; i < a->npos; i++) {
                AUTO_FREE char *real = realpath(a->pos[i], NULL);
                AUTO_ERR struct err *e = add_dir(facts, real != NULL ? real : a->pos[i]);
                if (e != NULL)
                        doctor_say(&r->doctor, DOCTOR_ERROR, "directory", "Name a writable directory, and run this as the daemon's user.",
                                   "%s", err_text(e, text, sizeof(text)));
        }
        doctor_check_machine(&r->doctor, facts);
}

static void say_unreachable(struct doctor *d, const char *message)
{
        const char *hint = cli__certificate_hint(message);
        char advice[256] = "Start the node, or name another with --endpoint. `orlop doctor DIR...` "
                           "needs no node.";
        if (hint != NULL)
                (void)snprintf(advice, sizeof(advice), "%c%s.", toupper(hint[0]), hint + 1);
        doctor_say(d, DOCTOR_ERROR, "connection", advice, "%s", message);
}

/* GET /v1/orlop/NAME; the result belongs to r->documents. Null if it fails. */
static const json_t *fetch(struct run *r, const char *name, const char *query, const char *what)
{
        AUTO_BUF struct buf body = BUF_INIT;
        char path[64], text[512];
        enum orlop_code code;
        json_t *j = NULL;
        if (r->unreachable)
                return NULL;
        (void)snprintf(path, sizeof(path), "/v1/orlop/%s", name);
        AUTO_ERR struct err *e = doctor_get(r->cli, &(struct orlop_call){ .path = path, .query = query }, &body, &code);
        if (e == NULL)
                e = json_parse(buf_str(&body), SIZE_MAX, &j);
        if (e == NULL && !json_is_object(j))
                e = err_new(ERR_MALFORMED, "the response is not a JSON object");
        if (e == NULL) {
                r->doctor.incomplete |= json_object_set_new(r->documents, name, j) != 0;
                return json_object_get(r->documents, name);
        }
        json_decref(j);
        r->unreachable = cli__exit_code(code) == CLI_CONNECTION;
        if (r->unreachable)
                say_unreachable(&r->doctor, err_text(e, text, sizeof(text)));
        else
                doctor_say(&r->doctor, DOCTOR_UNCHECKED, name,
                           code == ORLOP_DENIED ? "Use an administrator's token." : "Name another node with --endpoint. It must run this release.",
                           "%s could not be checked: %s", what, err_text(e, text, sizeof(text)));
        return NULL;
}

static void examine_cluster(struct run *r)
{
        struct doctor_cluster c = { .upgrade = fetch(r, "upgrade", NULL, "the releases") };
        c.asked_ns = clock_wall_ns();
        c.machines = fetch(r, "machines", NULL, "the machines");
        c.answered_ns = clock_wall_ns();
        c.health = fetch(r, "health", "scan_time=2s", "the buckets");
        doctor_check_cluster(&r->doctor, &c);
}

/* Sorts by level, and counts each. */
static json_t *sorted(const json_t *findings, unsigned counts[static DOCTOR_LEVELS])
{
        json_t *all = json_array();
        for (unsigned level = 0; level < DOCTOR_LEVELS; level++) {
                for (size_t i = 0; i < json_array_size(findings); i++) {
                        json_t *f = json_array_get(findings, i);
                        if (strcmp(cli__field(f, "level"), doctor_level_names[level]) == 0 && json_array_append(all, f) == 0)
                                counts[level]++;
                }
        }
        return all;
}

static void print_findings(const struct run *r, const json_t *findings, const unsigned counts[static DOCTOR_LEVELS])
{
        for (size_t i = 0; i < json_array_size(findings); i++) {
                const json_t *f = json_array_get(findings, i);
                const char *node = cli__field(f, "node");
                printf("%s [%s] %s%s%s%s%s\n", cli__field(f, "level"), cli__field(f, "check"), node[0] != '\0' ? "node " : "", node,
                       node[0] != '\0' ? ": " : "", cli__field(f, "message"),
                       json_object_get(r->documents, "machines") ? cli_hosts_in(r->cli, node[0] != '\0' ? node : cli__field(f, "message")) : "");
                printf("    %s\n", cli__field(f, "advice"));
        }
        const json_t *nodes = json_object_get(json_object_get(r->documents, "machines"), "nodes");
        size_t checked = json_object_get(r->documents, "machine") != NULL;
        for (size_t i = 0; i < json_array_size(nodes); i++)
                checked += json_object_get(json_array_get(nodes, i), "machine") != NULL;
        printf("machines checked: %zu, errors: %u, warnings: %u, unchecked: %u\n", checked, counts[DOCTOR_ERROR], counts[DOCTOR_WARNING],
               counts[DOCTOR_UNCHECKED]);
}

/* {NODE: its tasks}, for the nodes that report them. */
static json_t *tasks_by_node(const struct run *r)
{
        const json_t *nodes = json_object_get(json_object_get(r->documents, "machines"), "nodes");
        json_t *all = json_object();
        for (size_t i = 0; i < json_array_size(nodes); i++) {
                const json_t *node = json_array_get(nodes, i);
                json_object_set(all, cli__field(node, "id"), json_object_get(json_object_get(node, "machine"), "tasks"));
        }
        return all;
}

static const char *age(const json_t *task, const char *key, char text[static 32])
{
        return json_is_integer(json_object_get(task, key)) ? cli__elapsed((int64_t)cli__number(task, key), text) : "-";
}

static void print_tasks(json_t *by_node)
{
        const char *node;
        json_t *tasks;
        json_object_foreach(by_node, node, tasks) {
                int width = (int)strlen("TASK");
                for (size_t i = 0; i < json_array_size(tasks); i++) {
                        const json_t *t = json_array_get(tasks, i);
                        width = MAX(width, (int)(strlen(cli__field(t, "name")) + 1 + strlen(cli__field(t, "subject"))));
                }
                printf("node %s\n  %-*s %14s %12s  %s\n", node, width, "TASK", "SINCE LAST RUN", "RUNNING FOR", "LAST ERROR");
                for (size_t i = 0; i < json_array_size(tasks); i++) {
                        const json_t *t = json_array_get(tasks, i);
                        char name[600], a[32], b[32];
                        (void)snprintf(name, sizeof(name), "%s %s", cli__field(t, "name"), cli__field(t, "subject"));
                        printf("  %-*s %14s %12s", width, name, age(t, "last_run_age_ns", a), age(t, "running_ns", b));
                        if (cli__field(t, "error")[0] != '\0')
                                printf("  %s ago: %s", age(t, "error_age_ns", a), cli__field(t, "error"));
                        printf("\n");
                }
        }
}

static int write_bundle(struct run *r, const char *path, int fd)
{
        unsigned missing = 0;
        struct err *e = r->doctor.incomplete ? err_static(ERR_NO_MEMORY) : doctor_bundle(r->cli, r->documents, fd, &missing);
        if (e != NULL) {
                err_free(file_unlink(AT_FDCWD, path));
                int code = cli__fail_err(err_wrap(e, "support bundle %s", path));
                return cli__interrupted() ? CLI_INTERRUPTED : code;
        }
        cli__say(r->cli, "wrote %s; it contains names of users, buckets and objects, so review it before you share it\n", path);
        if (missing > 0)
                cli__error("parts that could not be collected: %u; see missing.txt in %s", missing, path);
        return missing > 0 ? CLI_PARTIAL : CLI_OK;
}

int cli__run_doctor(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *findings = json_array(), *documents = json_object();
        AUTO_FD int fd = -1;
        struct run r = { .cli = c, .doctor = { .findings = findings, .node = "" }, .documents = documents };
        unsigned counts[DOCTOR_LEVELS] = { 0 };
        if (cli_has(a, "tasks") && a->npos > 0) {
                cli__error("--tasks shows running nodes, so it takes no directories");
                return CLI_USAGE;
        }
        const char *path = cli_opt(a, "bundle");
        struct err *e = path != NULL ? file_open(AT_FDCWD, path, O_WRONLY | O_CREAT | O_EXCL, 0600, &fd) : NULL;
        if (e != NULL)
                return cli__fail_err(err_wrap(e, "cannot create the support bundle%s", err_code(e) == ERR_EXISTS ? ", because the file exists" : ""));
        if (a->npos > 0)
                examine_machine(&r, a);
        else
                examine_cluster(&r);

        AUTO_JSON json_t *report = json_pack("{s:s, s:o}", "version", orlop_version(), "findings", sorted(findings, counts));
        r.doctor.incomplete |= json_object_set(documents, "findings", report) != 0 ||
                               json_array_size(json_object_get(report, "findings")) != json_array_size(findings);
        if (cli_has(a, "tasks"))
                r.doctor.incomplete |= json_object_set_new(report, "tasks", tasks_by_node(&r)) != 0;
        if (r.doctor.incomplete)
                return path != NULL ? write_bundle(&r, path, fd) : cli__fail_err(err_static(ERR_NO_MEMORY));
        if (c->json) {
                cli__json_line(report);
        } else if (!c->quiet) {
                print_tasks(json_object_get(report, "tasks"));
                print_findings(&r, json_object_get(report, "findings"), counts);
        }
        int code = path != NULL ? write_bundle(&r, path, fd) : CLI_OK;
        if (code != CLI_OK && code != CLI_PARTIAL)
                return code;
        if (r.unreachable)
                return CLI_CONNECTION;
        if (counts[DOCTOR_ERROR] > 0 || (counts[DOCTOR_WARNING] > 0 && cli_has(a, "strict")))
                return CLI_FAILED;
        return counts[DOCTOR_UNCHECKED] > 0 ? CLI_PARTIAL : code;
}
