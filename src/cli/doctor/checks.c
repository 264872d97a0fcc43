/* cli/doctor/checks.c: see checks.h. */
#include "cli/doctor/checks.h"

#include <stdarg.h>

#include "cli/priv.h"
#include "os/clock.h"
#include "os/tls_kernel.h"

#define FILES_LEAST 1024u
#define FILES_WANTED 16384u
#define MEMORY_WANTED (UINT64_C(1) << 30)
#define DAY_S 86400
#define CERTIFICATE_DAYS 14
#define SKEW_WARNING_NS (2 * NS_PER_SEC)
#define SKEW_ERROR_NS (30 * NS_PER_SEC) /* what tokens tolerate */
#define TASK_FAILING_NS (60 * NS_PER_SEC) /* longer than a failover */
#define STATE_WRITE_SLOW_NS (NS_PER_SEC / 2) /* the usual election timeout */
#define NAMES_SHOWN 10u

const char *const doctor_level_names[DOCTOR_LEVELS] = { "error", "warning", "unchecked", "note" };

void doctor_say(struct doctor *d, enum doctor_level level, const char *check, const char *advice, const char *fmt, ...)
{
        AUTO_BUF struct buf raw = BUF_INIT, text = BUF_INIT;
        va_list ap;
        va_start(ap, fmt);
        buf_vprintf(&raw, fmt, ap);
        va_end(ap);
        if (str_is_utf8(buf_str(&raw)))
                buf_adds(&text, buf_str(&raw));
        else
                buf_add_text(&text, buf_str(&raw));
        if (json_array_append_new(d->findings, json_pack("{s:s, s:s, s:s, s:s, s:s}", "level", doctor_level_names[level], "check", check,
                                                         "node", d->node, "message", buf_cstr(&text), "advice", advice)) != 0)
                d->incomplete = true;
}

static bool is_true(const json_t *j, const char *key)
{
        return json_is_true(json_object_get(j, key));
}

/* A list for a message: "a, b and 3 more". */
struct names {
        struct buf text;
        unsigned n;
};
#define NAMES_INIT { BUF_INIT, 0 }
#define AUTO_NAMES __attribute__((cleanup(names_fini)))

static void names_fini(struct names *l)
{
        buf_fini(&l->text);
}

static void names_add(struct names *l, const char *name)
{
        if (l->n++ < NAMES_SHOWN)
                buf_printf(&l->text, "%s%s", l->n > 1 ? ", " : "", name);
}

/* Call it once. */
static const char *names_text(struct names *l)
{
        if (l->n > NAMES_SHOWN)
                buf_printf(&l->text, " and %u more", l->n - NAMES_SHOWN);
        const char *text = buf_cstr(&l->text);
        return text != NULL ? text : "";
}

/* ---- one machine ---- */

static bool is_among(const char *type, const char *patterns)
{
        for (struct str rest = str_of(patterns); rest.n > 0;)
                if (str_glob(str_cut(&rest, ' '), str_of(type)))
                        return true;
        return false;
}

static void check_file_system(struct doctor *d, const char *path, const char *type)
{
        static const char advice[] = "Use ext4 or XFS on a local disk or a block volume.";
        if (is_among(type, "tmpfs ramfs"))
                doctor_say(d, DOCTOR_ERROR, "file-system", advice, "%s is on %s: a reboot deletes its objects", path, type);
        else if (is_among(type, "overlay"))
                doctor_say(d, DOCTOR_ERROR, "file-system", "Mount a volume there.", "%s is inside the container: its objects are deleted with it", path);
        else if (is_among(type, "nfs* cifs smb* 9p fuse* virtiofs ceph lustre vfat exfat ntfs*"))
                doctor_say(d, DOCTOR_ERROR, "file-system", advice, "%s is on %s, whose locks and syncs Orlop cannot rely on", path, type);
        else if (!is_among(type, "ext4 xfs"))
                doctor_say(d, DOCTOR_WARNING, "file-system", advice, "%s is on %s, on which Orlop is not tested against power cuts", path, type);
}

static void check_free(struct doctor *d, const char *check, const char *path, uint64_t left, uint64_t all, const char *advice)
{
        if (all > 0 && left < all / 10)
                doctor_say(d, left < all / 20 ? DOCTOR_ERROR : DOCTOR_WARNING, check, advice, "%s has %.1f%% of its %s left", path,
                           100.0 * (double)left / (double)all, check);
}

/* The first of the directories before the i-th that is on the same file system, or null. */
static const json_t *shared_with(const json_t *dirs, size_t i)
{
        for (size_t k = 0; k < i; k++)
                if (strcmp(cli__field(json_array_get(dirs, k), "file_system"), cli__field(json_array_get(dirs, i), "file_system")) == 0)
                        return json_array_get(dirs, k);
        return NULL;
}

/* The smallest and the largest of some capacities. */
struct sizes {
        uint64_t least, most;
        const char *smallest, *largest;
};

static void sizes_add(struct sizes *s, const char *name, uint64_t size)
{
        if (size > 0 && (s->least == 0 || size < s->least)) {
                s->least = size;
                s->smallest = name;
        }
        if (size > s->most) {
                s->most = size;
                s->largest = name;
        }
}

static void check_sizes(struct doctor *d, const struct sizes *s, const char *what)
{
        char a[32], b[32];
        if (s->most - s->least > s->least / 2)
                doctor_say(d, DOCTOR_WARNING, "capacity",
                           "Check the weights with `orlop cluster placement`. The smallest still fills up first if it stores a part of every object.",
                           "%s %s has %s, but %s has %s", what, s->smallest, cli__bytes(s->least, a), s->largest, cli__bytes(s->most, b));
}

static void check_dirs(struct doctor *d, const json_t *dirs)
{
        struct sizes sizes = { .least = 0 };
        for (size_t i = 0; i < json_array_size(dirs); i++) {
                const json_t *dir = json_array_get(dirs, i), *other = shared_with(dirs, i);
                const char *path = cli__field(dir, "path");
                if (other != NULL) {
                        doctor_say(d, DOCTOR_WARNING, "shared-disk", "Use one directory per disk. Check that each disk is mounted.",
                                   "%s and %s are on the same file system, so they fail together", cli__field(other, "path"), path);
                        continue;
                }
                check_file_system(d, path, cli__field(dir, "type"));
                check_free(d, "space", path, cli__number(dir, "available"), cli__number(dir, "size"), "Delete objects, or add disks or nodes.");
                check_free(d, "inodes", path, cli__number(dir, "inodes_free"), cli__number(dir, "inodes"),
                           "Delete objects, or use XFS. Each object above 32 KiB takes an inode.");
                sizes_add(&sizes, path, cli__number(dir, "size"));
        }
        check_sizes(d, &sizes, "directory");
}

static void check_limits(struct doctor *d, const json_t *machine)
{
        uint64_t files = cli__number(machine, "open_files"), memory = cli__number(machine, "memory");
        char text[32];
        if (files < FILES_WANTED)
                doctor_say(d, files < FILES_LEAST ? DOCTOR_ERROR : DOCTOR_WARNING, "open-files",
                           "Raise the hard limit to 16384 or more: LimitNOFILE= in systemd, --ulimit nofile= in Docker.",
                           "the limit of %llu open files allows only about %llu connections", (unsigned long long)files,
                           (unsigned long long)(files * 5 / 8));
        if (memory > 0 && memory < MEMORY_WANTED)
                doctor_say(d, DOCTOR_WARNING, "memory", "Give the node at least 1 GiB.",
                           "with %s of memory, the cache and the worker pools are reduced", cli__bytes(memory, text));
}

/* A node's clock can be wrong, so this is the cluster's date. While that is in doubt, this machine's clock decides. */
static int64_t date_at(const json_t *machine)
{
        if (json_object_get(machine, "date_ns") == NULL)
                return (int64_t)cli__number(machine, "time_ns");
        int64_t least = MAX(clock_wall_ns(), (int64_t)cli__number(machine, "earliest_date_ns"));
        return MIN(least, (int64_t)cli__number(machine, "date_ns"));
}

static void check_certificate(struct doctor *d, const json_t *machine, const char *of, const char *advice)
{
        int64_t ends = (int64_t)cli__number(json_object_get(machine, "certificates"), of);
        int64_t left = ends - date_at(machine) / NS_PER_SEC;
        char when[32];
        if (ends != 0 && left < (int64_t)CERTIFICATE_DAYS * DAY_S)
                doctor_say(d, left <= 0 ? DOCTOR_ERROR : DOCTOR_WARNING, "certificate", advice, "the certificate for %s %s at %s", of,
                           left <= 0 ? "expired" : "expires", cli__when(ends * NS_PER_SEC, when));
}

static void check_certificate_name(struct doctor *d, const json_t *machine)
{
        const char *name = cli__field(json_object_get(machine, "certificates"), "missing_name");
        if (name[0] != '\0')
                doctor_say(d, DOCTOR_WARNING, "certificate",
                           "Issue a certificate with that name, or correct --public-url.",
                           "the certificate for clients lacks %s, so a redirect to this node fails",
                           name);
}

static void check_ports(struct doctor *d, const json_t *ports)
{
        for (size_t i = 0; i < json_array_size(ports); i++) {
                const json_t *port = json_array_get(ports, i);
                const char *api = cli__field(port, "api"), *address = cli__field(port, "address");
                if (is_true(port, "loopback"))
                        continue;
                if (!is_true(port, "credentials"))
                        doctor_say(d, DOCTOR_ERROR, "credentials", "Set --token-key or S3 keys, and remove --insecure.",
                                   "everyone who reaches the %s API at %s can read and delete everything", api, address);
                else if (!is_true(port, "tls"))
                        doctor_say(d, DOCTOR_WARNING, "tls", "Set --tls-cert and --tls-key, unless only a TLS proxy can reach this port.",
                                   "the %s API at %s has no TLS, so tokens and data cross the network unencrypted", api, address);
        }
}

static void check_features(struct doctor *d, const json_t *missing)
{
        for (size_t i = 0; i < json_array_size(missing); i++) {
                const json_t *m = json_array_get(missing, i);
                doctor_say(d, is_true(m, "minor") ? DOCTOR_NOTE : DOCTOR_WARNING, "features", cli__field(m, "advice"), "%s", cli__field(m, "text"));
        }
}

static void check_encryption(struct doctor *d, const json_t *machine)
{
        const char *problem = cli__field(machine, "kernel_tls_problem");
        if (problem[0] != '\0')
                doctor_say(d, DOCTOR_WARNING, "kernel-tls", TLS_KERNEL_ADVICE,
                           "kernel TLS is unavailable, because %s", problem);
        if (is_true(machine, "unused_vaes"))
                doctor_say(
                        d, DOCTOR_NOTE, "openssl",
                        "For cheaper TLS, use Orlop's portable archive, its image, or Debian 13.",
                        "the processor has VAES with AVX-512, which OpenSSL %s does not use",
                        cli__field(machine, "openssl"));
}

/* A single failure of a task that has not run since is no finding. */
static void check_tasks(struct doctor *d, const json_t *tasks)
{
        for (size_t i = 0; i < json_array_size(tasks); i++) {
                const json_t *t = json_array_get(tasks, i);
                const char *subject = cli__field(t, "subject");
                int64_t failing = (int64_t)cli__number(t, "failing_ns");
                char text[32];
                if (failing - (int64_t)cli__number(t, "error_age_ns") >= TASK_FAILING_NS)
                        doctor_say(d, DOCTOR_WARNING, "tasks", "Remove the cause of the error. `orlop doctor --tasks` shows when the task last ran.",
                                   "the task %s%s%s has been failing for %s: %s", cli__field(t, "name"), subject[0] != '\0' ? " " : "", subject,
                                   cli__elapsed(failing, text), cli__field(t, "error"));
        }
}

static void check_settings(struct doctor *d, const json_t *unused)
{
        for (size_t i = 0; i < json_array_size(unused); i++) {
                const json_t *row = json_array_get(unused, i);
                doctor_say(d, DOCTOR_WARNING, "settings", "Restore their defaults. `orlop config keys KEY` has the default and the reason.",
                           "these settings of %s have no effect: %s", cli__field(row, "of"), cli__field(row, "names"));
        }
}

void doctor_check_machine(struct doctor *d, const json_t *machine)
{
        check_dirs(d, json_object_get(machine, "dirs"));
        check_limits(d, machine);
        check_features(d, json_object_get(machine, "missing"));
        if (cli__number(machine, "state_write_ns") >= STATE_WRITE_SLOW_NS)
                doctor_say(d, DOCTOR_WARNING, "slow-state",
                           "Restart the node with --state on an SSD. Its state moves there from "
                           "the data disk.",
                           "a synced write to the state directory takes %.1f s, which prolongs "
                           "every failover",
                           (double)cli__number(machine, "state_write_ns") / NS_PER_SEC);
        if (is_true(machine, "clock_adrift"))
                doctor_say(d, DOCTOR_WARNING, "clock", "Run a time service such as systemd-timesyncd or chrony.", "the clock is not synchronized");
        check_certificate(d, machine, "clients", "Replace the certificate's files. The node loads them within 5 seconds.");
        check_certificate(d, machine, "nodes", "The node works regardless, and renews it within minutes. If it does not, see `orlop log`.");
        if (is_true(json_object_get(machine, "certificates"), "reload_failed"))
                doctor_say(d, DOCTOR_ERROR, "certificate", "Repair the files of --tls-cert and --tls-key. The node loads them within 5 seconds.",
                           "the certificate files cannot be loaded, so the next start will fail");
        check_certificate_name(d, machine);
        check_ports(d, json_object_get(machine, "ports"));
        check_encryption(d, machine);
        check_tasks(d, json_object_get(machine, "tasks"));
        check_settings(d, json_object_get(machine, "unused_settings"));
        if (cli__field(machine, "tracing_failure")[0] != '\0')
                doctor_say(d, DOCTOR_WARNING, "tracing", "Check the receiver and `orlop config show tracing`.", "spans cannot be exported: %s",
                           cli__field(machine, "tracing_failure"));
}

/* ---- the cluster ---- */

static const json_t *machine_at(const json_t *nodes, size_t i)
{
        return json_object_get(json_array_get(nodes, i), "machine");
}

static const char *id_at(const json_t *nodes, size_t i)
{
        return cli__field(json_array_get(nodes, i), "id");
}

/* Each node read its clock while the request was under way, so only a time outside that span proves a difference. */
static void check_clocks(struct doctor *d, const struct doctor_cluster *c, const json_t *nodes)
{
        for (size_t i = 0; i < json_array_size(nodes); i++) {
                int64_t now = (int64_t)cli__number(machine_at(nodes, i), "time_ns");
                int64_t off = now > c->answered_ns ? now - c->answered_ns : c->asked_ns - now;
                char text[32];
                d->node = id_at(nodes, i);
                if (machine_at(nodes, i) != NULL && off > SKEW_WARNING_NS)
                        doctor_say(d, off > SKEW_ERROR_NS ? DOCTOR_ERROR : DOCTOR_WARNING, "clock",
                                   "Check `timedatectl` on both machines, and run a time service such as chrony. The node needs no restart.",
                                   "the clock is at least %s %s that of the machine where this command runs", cli__elapsed(off, text),
                                   now > c->answered_ns ? "ahead of" : "behind");
        }
        d->node = "";
}

static bool is_target(const json_t *nodes, size_t i)
{
        return cli__field(json_array_get(nodes, i), "target")[0] != '\0';
}

static void check_shared_machines(struct doctor *d, const json_t *nodes)
{
        AUTO_JSON json_t *seen = json_object();
        for (size_t i = 0; i < json_array_size(nodes); i++) {
                AUTO_NAMES struct names same = NAMES_INIT;
                const char *boot = cli__field(machine_at(nodes, i), "boot_id"), *label = cli__field(json_array_get(nodes, i), "label");
                bool one_domain = true;
                if (!is_target(nodes, i) || boot[0] == '\0' || json_object_get(seen, boot) != NULL)
                        continue;
                json_object_set_new(seen, boot, json_true());
                for (size_t k = i; k < json_array_size(nodes); k++) {
                        if (!is_target(nodes, k) || strcmp(boot, cli__field(machine_at(nodes, k), "boot_id")) != 0)
                                continue;
                        names_add(&same, id_at(nodes, k));
                        one_domain = one_domain && label[0] != '\0' && strcmp(label, cli__field(json_array_get(nodes, k), "label")) == 0;
                }
                if (same.n > 1 && !one_domain)
                        doctor_say(d, DOCTOR_WARNING, "shared-machine", "Run one target per machine, or give these targets the same --label.",
                                   "the targets %s run on the same machine, so they fail together", names_text(&same));
        }
}

static void check_layout(struct doctor *d, const json_t *nodes)
{
        struct sizes sizes = { .least = 0 };
        unsigned proxies = 0;
        for (size_t i = 0; i < json_array_size(nodes); i++) {
                const json_t *dirs = json_object_get(machine_at(nodes, i), "dirs");
                uint64_t size = 0;
                for (size_t k = 0; k < json_array_size(dirs); k++)
                        size += shared_with(dirs, k) == NULL ? cli__number(json_array_get(dirs, k), "size") : 0;
                sizes_add(&sizes, id_at(nodes, i), size);
                proxies += cli__field(json_array_get(nodes, i), "proxy")[0] != '\0';
        }
        check_sizes(d, &sizes, "target");
        if (json_array_size(nodes) > 1 && proxies < 3)
                doctor_say(d, DOCTOR_WARNING, "quorum", "Run at least three nodes with the proxy role.",
                           "with %s, the crash of a single node can stop the cluster", proxies == 1 ? "one proxy" : "two proxies");
        check_shared_machines(d, nodes);
}

static void check_keys(struct doctor *d, const json_t *machines, const json_t *nodes)
{
        AUTO_JSON json_t *all = json_object();
        AUTO_NAMES struct names names = NAMES_INIT;
        const char *name;
        json_t *value;
        for (size_t i = 0; i < json_array_size(nodes); i++)
                json_object_update(all, json_object_get(machine_at(nodes, i), "keys_without_user"));
        json_object_foreach(all, name, value)
                names_add(&names, name);
        /* Without any users, such keys are the only way to protect the S3 API. */
        if (names.n > 0)
                doctor_say(d, is_true(machines, "has_users") ? DOCTOR_WARNING : DOCTOR_NOTE, "keys",
                           "Create users of these names with `orlop user add`, so that their roles limit the keys.",
                           "the S3 keys of %s belong to no user, and have full control of every bucket without an owner", names_text(&names));
}

static void check_versions(struct doctor *d, const struct doctor_cluster *c, const json_t *nodes)
{
        const json_t *members = json_object_get(c->upgrade, "members");
        const char *version = "";
        uint64_t level = 0;
        bool mixed = false;
        for (size_t i = 0; i < json_array_size(nodes); i++) {
                const char *own = cli__field(machine_at(nodes, i), "version");
                mixed = mixed || (own[0] != '\0' && version[0] != '\0' && strcmp(own, version) != 0);
                version = own[0] != '\0' ? own : version;
        }
        for (size_t i = 0; i < json_array_size(members); i++) {
                uint64_t own = cli__number(json_array_get(members, i), "feature_level");
                mixed = mixed || (own != 0 && level != 0 && own != level);
                level = own != 0 ? own : level;
        }
        if (mixed)
                doctor_say(d, DOCTOR_WARNING, "versions", "Upgrade the remaining nodes. `orlop cluster upgrade status` and `orlop health --json` list them.",
                           "the nodes run different releases");
        else if (json_is_false(json_object_get(c->upgrade, "finished")))
                doctor_say(d, DOCTOR_WARNING, "versions", "When you no longer want to roll back, run `orlop cluster upgrade finish`.",
                           "the upgrade is not finished, so the features of this release are off");
}

static void check_health(struct doctor *d, const json_t *health)
{
        const json_t *problems = json_object_get(health, "problems"), *buckets = json_object_get(health, "buckets");
        const json_t *nodes = json_object_get(health, "nodes");
        AUTO_NAMES struct names single = NAMES_INIT;
        unsigned targets = 0;
        for (size_t i = 0; i < json_array_size(problems); i++)
                doctor_say(d, DOCTOR_ERROR, "health", "`orlop health` has the details and the next steps.", STR_FMT,
                           STR_ARG(json_str(json_array_get(problems, i))));
        const json_t *warnings = json_object_get(health, "warnings");
        for (size_t i = 0; i < json_array_size(warnings); i++) {
                struct str warning = json_str(json_array_get(warnings, i));
                /* check_certificate_name() reports a missing name. */
                if (!str_starts(warning, STR("the certificate of node ")))
                        doctor_say(d, DOCTOR_WARNING, "upkeep",
                                   "`orlop health --json` has the figures for each node.", STR_FMT,
                                   STR_ARG(warning));
        }
        for (size_t i = 0; i < json_array_size(nodes); i++)
                targets += is_target(nodes, i);
        for (size_t i = 0; i < json_array_size(buckets); i++) {
                const json_t *row = json_array_get(buckets, i);
                const char *redundancy = cli__field(row, "redundancy");
                if (strcmp(redundancy, "1 copy") == 0 || str_starts(str_of(redundancy), STR("mirror")) ||
                    cli__number(row, "unprotected") > 0)
                        names_add(&single, cli__field(row, "bucket"));
        }
        if (single.n > 0)
                doctor_say(d, DOCTOR_WARNING, "redundancy",
                           targets > 1 ? "Run `orlop bucket props set BUCKET redundancy=3`." : "Add nodes, or keep a copy elsewhere with `orlop backup`.",
                           "the loss of one node loses objects of %s", names_text(&single));
}

void doctor_check_cluster(struct doctor *d, const struct doctor_cluster *c)
{
        const json_t *nodes = json_object_get(c->machines, "nodes");
        check_health(d, c->health);
        for (size_t i = 0; i < json_array_size(nodes); i++) {
                const json_t *node = json_array_get(nodes, i);
                d->node = id_at(nodes, i);
                if (machine_at(nodes, i) != NULL)
                        doctor_check_machine(d, machine_at(nodes, i));
                else
                        doctor_say(d, DOCTOR_UNCHECKED, "machine", "Run `orlop doctor DIR...` on that machine.", "the machine was not checked: %s",
                                   is_true(node, "up") ? cli__field(node, "error") : "the node is down");
        }
        check_clocks(d, c, nodes);
        check_layout(d, nodes);
        check_keys(d, c->machines, nodes);
        check_versions(d, c, nodes);
}
