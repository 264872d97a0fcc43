/* cli/command.c: the table of commands. Parsing, help, completion and the manual page come from here and from nowhere else. */
#include "cli/account_options.h"
#include "cli/bench/bench.h"
#include "cli/cluster_options.h"
#include "cli/data_jobs.h"
#include "cli/doctor/doctor.h"
#include "cli/etl_options.h"
#include "cli/gateway.h"
#include "cli/identity.h"
#include "cli/keys.h"
#include "cli/object_options.h"
#include "cli/placement.h"
#include "cli/preview.h"
#include "cli/priv.h"
#include "cli/profile.h"
#include "cli/replication.h"
#include "cli/run/run.h"
#include "store/only_copy.h"

#define VERSION_ID_OPTION { 0, "version-id", "ID", "a version of the object instead of the current one", CLI_NOTHING }
#define BYPASS_OPTION { 0, "bypass-governance", NULL, "override retention in governance mode", CLI_NOTHING }
static const struct cli_option version_id_options[] = { VERSION_ID_OPTION, { 0 } };
static const struct cli_option version_change_options[] = { VERSION_ID_OPTION, OPT_DRY_RUN, { 0 } };
static const struct cli_option retention_options[] = { VERSION_ID_OPTION, BYPASS_OPTION, OPT_DRY_RUN, { 0 } };
static const struct cli_option versions_rm_options[] = { BYPASS_OPTION, OPT_DRY_RUN, { 0 } };
static const struct cli_option versions_restore_options[] = {
        OPT_RECURSIVE("restore a bucket or directory to the time of --at"),
        { 0, "at", "TIME", "such as 2h, 3d, \"2026-12-24 06:44\" or 2026-12-24T06:44:00+01:00; UTC if it has no zone", CLI_NOTHING },
        { 0, "delete", NULL, "add delete markers to the objects that did not exist at that time", CLI_NOTHING },
        OPT_DRY_RUN,
        OPT_JOBS,
        OPT_PROGRESS,
        { 0 },
};
static const struct cli_option dry_run_options[] = { OPT_DRY_RUN, { 0 } };
static const struct cli_option quota_options[] = {
        { 0, "size", "SIZE", "maximum bytes stored", CLI_NOTHING },
        { 0, "objects", "N", "maximum number of objects, including noncurrent versions", CLI_NOTHING },
        { 0, "requests", "N", "maximum requests per second", CLI_NOTHING },
        { 0, "traffic", "SIZE", "maximum bytes per second, uploads and downloads combined", CLI_NOTHING },
        { 0 },
};
static const struct cli_option replication_wait_options[] = {
        { 0, "max-wait", "DURATION", "fail after this time", CLI_NOTHING },
        { 0, "until-now", NULL, "wait only for the writes that were acknowledged before this command; a prefix implies it", CLI_NOTHING },
        { 0 },
};
static const struct cli_option demote_options[] = { { 'f', "force", NULL, "do not ask for confirmation", CLI_NOTHING }, { 0 } };
static const struct cli_option du_options[] = {
        { 'd', "depth", "N", "show directories down to this depth (default 1)", CLI_NOTHING },
        { 0, "versions", NULL, "also show noncurrent versions, on lines of their own", CLI_NOTHING },
        { 'a', "all", NULL, "also show noncurrent versions, unfinished uploads and unflushed appends", CLI_NOTHING },
        { 0 },
};
#define OPT_BEGUN_BEFORE { 0, "older-than", "DURATION", "only uploads that began at least this long ago, such as 7d", CLI_NOTHING }
#define OPT_APPENDS { 0, "appends", NULL, "also appends that have not been flushed", CLI_NOTHING }
static const struct cli_option uploads_ls_options[] = { OPT_BEGUN_BEFORE, OPT_APPENDS, { 0 } };
static const struct cli_option uploads_rm_options[] = { OPT_RECURSIVE("all uploads in a bucket or directory"), OPT_BEGUN_BEFORE, OPT_APPENDS, OPT_DRY_RUN, { 0 } };
static const struct cli_option promote_options[] = {
        OPT_RECURSIVE("include subdirectories"),
        { 0, "overwrite", NULL, "replace existing objects", CLI_NOTHING },
        { 0, "delete-source", NULL, "delete each file after it is stored", CLI_NOTHING },
        OPT_WAIT,
        OPT_DRY_RUN,
        { 0 },
};
static const struct cli_option fetch_options[] = {
        { 0, "overwrite", NULL, "also replace objects that no download has written", CLI_NOTHING },
        OPT_WAIT,
        OPT_DRY_RUN,
        { 0 },
};
static const struct cli_option create_options[] = {
        { 'p', "props", "KEY=VALUE", "set a bucket property; may be repeated", CLI_NOTHING },
        { 0, "ignore-existing", NULL, "succeed if the bucket already exists", CLI_NOTHING },
        { 0 },
};
static const struct cli_option bucket_rm_options[] = {
        { 'f', "force", NULL, "delete a bucket that is not empty, without confirmation", CLI_NOTHING },
        OPT_DRY_RUN,
        { 0 },
};
#define OPT_LIFT { 0, "force", NULL, "use the new name even if it lifts a restriction in a role or policy (administrators only)", CLI_NOTHING }
static const struct cli_option bucket_mv_options[] = { OPT_WAIT, OPT_LIFT, { 0 } };
static const struct cli_option restore_options[] = {
        { 0, "as", "BUCKET", "restore under another name", CLI_BUCKET },
        { 0, "id", "ID", "select among removed buckets of the same name (default: the newest)", CLI_NOTHING },
        OPT_LIFT,
        { 0 },
};
static const struct cli_option purge_options[] = {
        { 0, "all", NULL, "purge all removed buckets", CLI_NOTHING },
        { 0, "id", "ID", "select among removed buckets of the same name (default: all)", CLI_NOTHING },
        { 'f', "force", NULL, "do not ask for confirmation", CLI_NOTHING },
        OPT_DRY_RUN,
        { 0 },
};
static const struct cli_option wait_options[] = { OPT_WAIT, { 0 } };
static const struct cli_option wait_dry_run_options[] = { OPT_WAIT, OPT_DRY_RUN, { 0 } };
static const struct cli_option bucket_cp_options[] = {
        { 0, "prefix", "TEXT", "only names with this prefix", CLI_NOTHING },
        { 0, "prepend", "TEXT", "add this prefix to each name at the destination", CLI_NOTHING },
        OPT_WAIT,
        OPT_DRY_RUN,
        { 0 },
};
static const struct cli_option bucket_ls_options[] = {
        { 's', "summary", NULL, "also count the objects and bytes of each bucket", CLI_NOTHING },
        { 'a', "all", NULL, "ask the clouds, and also list buckets that the cluster has not used yet", CLI_NOTHING },
        { 0 },
};
static const struct cli_option rotate_options[] = { { 0, "no-wait", NULL, "start the rotation and return", CLI_NOTHING }, { 0 } };
static const struct cli_option node_options[] = { OPT_NODE, { 0 } };
#define OPT_OUTDATED { 0, "force", NULL, "use an outdated disk, although deleted objects can come back", CLI_NOTHING }
static const struct cli_option enable_options[] = { OPT_NODE, OPT_OUTDATED, { 0 } };
static const struct cli_option attach_options[] = {
        OPT_NODE,
        OPT_OUTDATED,
        { 0, "anew", NULL, "attach as an empty disk, and declare the former one lost; existing data is moved to orlop/old-SECONDS", CLI_NOTHING },
        { 0 },
};
#define OPT_BREAK_MIRROR { 0, "force", NULL, "go on although too few disks remain for a mirrored bucket", CLI_NOTHING }
static const struct cli_option disable_options[] = { OPT_NODE, OPT_BREAK_MIRROR, { 0 } };
static const struct cli_option detach_options[] = {
        OPT_NODE,
        OPT_BREAK_MIRROR,
        { 0, "give-up", NULL, "declare the disk lost without moving its objects; the log names those stored only there", CLI_NOTHING },
        OPT_DRY_RUN,
        { 0 },
};
#define OPT_ALL_KEYS { 0, "all", NULL, "include the keys that have no effect", CLI_NOTHING }
static const struct cli_option all_keys_options[] = { OPT_ALL_KEYS, { 0 } };
static const struct cli_option config_show_options[] = { OPT_NODE, OPT_ALL_KEYS, { 0 } };
static const struct cli_option props_set_options[] = {
        { 'f', "force", NULL, "enable erasure coding without a spare target, or change ec.objsize_limit", CLI_NOTHING },
        OPT_WAIT,
        OPT_DRY_RUN,
        { 0 },
};
static const struct cli_option config_set_options[] = {
        OPT_NODE,
        { 0, "transient", NULL, "do not persist the change; it lasts until the next restart", CLI_NOTHING },
        OPT_DRY_RUN,
        { 0 },
};
static const struct cli_option config_reset_options[] = { OPT_NODE, OPT_DRY_RUN, { 0 } };
static const struct cli_option profile_set_options[] = {
        { 0, "cert", "FILE", "client certificate, in PEM", CLI_FILE },
        { 0, "key", "FILE", "private key of the client certificate, in PEM", CLI_FILE },
        { 0 },
};
static const struct cli_option doctor_options[] = {
        { 0, "bundle", "FILE", "also write a support bundle (.tar.gz) with logs and settings, but no secrets", CLI_FILE },
        { 0, "strict", NULL, "exit with code 1 for warnings too", CLI_NOTHING },
        { 0, "tasks", NULL, "also list each node's background tasks, with their last run and error", CLI_NOTHING },
        { 0 },
};
static const struct cli_option health_options[] = {
        { 0, "without", "NODE", "count objects and voters as if this node, or all nodes with this label, were lost too; repeatable", CLI_NOTHING },
        { 0, "scan-time", "DURATION", "how long each target may examine objects (default: 10s); the rest are reported as unchecked", CLI_NOTHING },
        { 0 },
};
static const struct cli_option top_options[] = {
        { 0, "by", "WHAT", "rank by user, client or bucket instead of showing targets", CLI_NOTHING },
        { 0, "every", "DURATION", "sampling interval (default 2s)", CLI_NOTHING },
        { 0, "count", "N", "number of samples (default: until Ctrl-C on a terminal, otherwise 1)", CLI_NOTHING },
        { 0 },
};
static const struct cli_option bench_options[] = {
        { 0, "size", "SIZE", "write at most this much, before redundancy (default 4GiB)", CLI_NOTHING },
        { 0, "time", "DURATION", "how long a test writes, or repeats its reads (default 8s)", CLI_NOTHING },
        { 0, "only", "SET", "test only this set: small, large or checkpoint", CLI_NOTHING },
        { 0, "small", "SIZE", "size of a small object (default 16KiB)", CLI_NOTHING },
        { 0, "large", "SIZE", "size of a large object (default 16MiB)", CLI_NOTHING },
        { 0, "start", "SECONDS", "begin at this Unix time, and keep in step with other hosts that do", CLI_NOTHING },
        { 0, "api", "API", "native (default), or s3, which requires an access key in the environment", CLI_NOTHING },
        { 0, "s3-endpoint", "URL", "with --api s3: measure a bucket s3://NAME of another store", CLI_NOTHING },
        { 0, "read-only", NULL, "write nothing, and read up to --size of the folder's objects once", CLI_NOTHING },
        { 0, "yes", NULL, "write to a bucket that may have other objects or notifications, without confirmation", CLI_NOTHING },
        OPT_JOBS,
        OPT_DRY_RUN,
        OPT_PROGRESS,
        { 0 },
};
static const struct cli_option help_options[] = {
        { 'a', "all", NULL, "list every command", CLI_NOTHING },
        { 0 },
};
static const struct cli_option job_ls_options[] = {
        { 0, "kind", "KIND", "only jobs of this kind, such as copy-bck", CLI_NOTHING },
        { 0, "bucket", "URI", "only jobs on this bucket", CLI_BUCKET },
        { 0, "running", NULL, "only running jobs", CLI_NOTHING },
        { 0 },
};
static const struct cli_option job_wait_options[] = {
        OPT_PROGRESS,
        { 0 },
};
static const struct cli_option job_start_options[] = {
        { 0, "node", "ID", "the only target of resilver, scrub, cleanup-store or load-lom-cache", CLI_NOTHING },
        OPT_WAIT,
        { 0, "prefix", "TEXT", "only names with this prefix (for rebalance, rechunk and prefetch-listrange)", CLI_NOTHING },
        { 0, "erase", NULL, "for cleanup-store: also remove the data of deleted objects from the journals and databases", CLI_NOTHING },
        { 0, "lost-disks", NULL, "for cleanup-store: also delete the chunks whose metadata was on a detached disk", CLI_NOTHING },
        OPT_DRY_RUN,
        { 0 },
};
static const struct cli_option job_stop_options[] = {
        { 0, "kind", "KIND", "stop all jobs of this kind", CLI_NOTHING },
        { 'f', "force", NULL, "also stop a rebalance that is draining a departing node", CLI_NOTHING },
        { 0 },
};
#define OPT_S3_ENDPOINT                                                                            \
        { 0, "s3-endpoint", "URL", "S3 endpoint of the backups (default: AWS_ENDPOINT_URL, or AWS)",   \
          CLI_NOTHING }
static const struct cli_option recover_options[] = {
        OPT_DRY_RUN,
        { 0, "with", "DIR,...", "also recover these disks of the same node, which have the other chunks of its large objects", CLI_DIR },
        { 0 },
};
static const struct cli_option backup_options[] = {
        { 0, "all", NULL, "back up every bucket", CLI_NOTHING },
        { 0, "no-state", NULL, "omit the cluster's configuration, users and keys", CLI_NOTHING },
        { 0, "secrets", NULL, "include S3 secret keys that are stored unencrypted", CLI_NOTHING },
        OPT_S3_ENDPOINT,
        OPT_JOBS,
        OPT_PROGRESS,
        { 0 },
};
static const struct cli_option backup_ls_options[] = { OPT_S3_ENDPOINT, { 0 } };
static const struct cli_option backup_check_options[] = { OPT_S3_ENDPOINT, OPT_JOBS, OPT_PROGRESS, { 0 } };
static const struct cli_option backup_forget_options[] = {
        { 0, "older-than", "DURATION", "delete backups older than this, such as 90d", CLI_NOTHING },
        { 0, "keep", "N", "with --older-than: always keep the newest N of each bucket (default 1)", CLI_NOTHING },
        OPT_DRY_RUN,
        OPT_S3_ENDPOINT,
        { 0 },
};
#define OPT_SAME_NAMES \
        { 0, "same-names", NULL, "give the arriving rights to this cluster's users and roles of the same names", CLI_NOTHING }
static const struct cli_option backup_restore_options[] = {
        { 0, "at", "TIME", "use the newest backup started by this time, such as 2d or 2026-12-24T06:44:00+01:00; UTC if it has no zone", CLI_NOTHING },
        { 0, "backup", "ID", "use this backup", CLI_NOTHING },
        { 0, "prefix", "TEXT", "only names with this prefix", CLI_NOTHING },
        { 0, "overwrite", NULL, "replace objects that have changed since the backup", CLI_NOTHING },
        { 0, "state", NULL, "also restore the cluster's configuration, users and keys", CLI_NOTHING },
        { 0, "revive", "NAME", "with --state: also restore this removed user, role, issuer or access key; may be repeated", CLI_NOTHING },
        OPT_DRY_RUN,
        { 0, "settings", NULL, "give existing buckets the saved settings, even if they have objects", CLI_NOTHING },
        OPT_SAME_NAMES,
        OPT_S3_ENDPOINT,
        OPT_JOBS,
        OPT_PROGRESS,
        { 0 },
};
static const struct cli_option import_options[] = {
        { 0, "iam", NULL, "also import MinIO's users, groups, policies and access keys", CLI_NOTHING },
        { 0, "iam-file", "ZIP", "the same, from the file of \"mc admin cluster iam export\"", CLI_FILE },
        { 0, "delete", NULL, "delete imported versions, users and settings that the source no longer has", CLI_NOTHING },
        { 0, "final", NULL, "the last run: implies --delete, and also copies lifecycle rules, notifications and quotas", CLI_NOTHING },
        { 0, "verify", NULL, "also read every version from both sides, and compare the data", CLI_NOTHING },
        { 0, "prefix", "TEXT", "only names with this prefix", CLI_NOTHING },
        { 0, "old-url", "URL,...", "the URLs by which earlier runs reached the same source", CLI_NOTHING },
        { 0, "addressing-style", "STYLE", "path, or virtual if the source requires the bucket in the host name (default: as the AWS profile says, or path)", CLI_NOTHING },
        OPT_SAME_NAMES,
        { 0, "no-encryption", NULL, "do not carry over the source's server-side encryption", CLI_NOTHING },
        OPT_DRY_RUN,
        { 0, "allow-loss", NULL, "let --delete and --final delete locked versions, or most of a bucket or of the users", CLI_NOTHING },
        { 0, "in-use", NULL, "import again although clients have changed the buckets or users in Orlop", CLI_NOTHING },
        { 0, "minio-drives", "DIR,...", "search these drives of MinIO for objects that it does not list", CLI_FILE },
        OPT_JOBS,
        OPT_PROGRESS,
        { 0 },
};
static const struct cli_option log_options[] = {
        OPT_NODE,
        { 0, "severity", "LEVEL", "minimum level: info, warning or error", CLI_NOTHING },
        { 'f', "follow", NULL, "keep printing new lines", CLI_NOTHING },
        { 0 },
};
static const struct cli_option fsck_options[] = {
        { 0, "repair", NULL, "repair what can be repaired without loss, and quarantine corrupt data", CLI_NOTHING },
        { 0, "rebuild", NULL, "rebuild lost metadata records from the data files", CLI_NOTHING },
        { 0, "accept-loss", NULL, "with --repair or --rebuild: repair and rebuild although metadata is lost", CLI_NOTHING },
        { 0 },
};

static const struct cli_option run_options[] = {
        { 0, "cache", "DIR", "cache reads below this directory, until the program exits", CLI_DIR },
        { 0, "cache-size", "SIZE", "limit of the cache (default: half of the free space)", CLI_NOTHING },
        { 0, "mount", "URI=DIR", "mount a bucket or a folder, and create DIR if necessary; DIR:ro is read-only; repeatable", CLI_NOTHING },
        { 0 },
};
static const struct cli_option mount_options[] = {
        { 0, "prefix", "FOLDER", "mount only this folder; can also be given in the URI", CLI_NOTHING },
        { 0, "read-only", NULL, "mount read-only", CLI_NOTHING },
        { 0, "frozen", NULL, "assume that the bucket does not change, and cache metadata indefinitely", CLI_NOTHING },
        { 0, "cache", "DURATION", "how long names, sizes and times are cached (default 10s)", CLI_NOTHING },
        { 0, "wait", "DURATION", "how long file operations wait for an unreachable cluster (default 2m)", CLI_NOTHING },
        { 0, "allow-offline", NULL, "mount even if the cluster is unreachable, as at boot; file operations then wait for it", CLI_NOTHING },
        { 0, "scratch", "DIR", "directory for files that are being written (default /var/tmp)", CLI_DIR },
        { 0, "scratch-limit", "SIZE", "space for all mounts in that directory together, such as 4GiB or 10% (default: no limit)", CLI_NOTHING },
        { 0, "scratch-reserve", "SIZE", "space to leave free on that disk, such as 20GiB or 15% (default 0)", CLI_NOTHING },
        { 0, "any-user", NULL, "let every local user read and change all files, as if they owned them", CLI_NOTHING },
        { 0, "file-mode", "OCTAL", "permissions of all files (default 644)", CLI_NOTHING },
        { 0, "dir-mode", "OCTAL", "permissions of all directories (default 755)", CLI_NOTHING },
        { 'f', "foreground", NULL, "stay in the foreground until unmounted or interrupted", CLI_NOTHING },
        { 'o', "option", "OPTIONS", "mount(8) options, such as allow_other,uid=N,gid=N", CLI_NOTHING },
        { 0 },
};

static const struct cli_command commands[] = {
        { .name = "ls", .synopsis = "[URI...]", .summary = "list buckets, or the objects in a bucket",
          .section = "Objects",
          .details = "Without a URI, lists buckets. With a URI, lists the objects whose names begin with it, sorted by\n"
                     "name. Without -r, deeper names appear as directories that end in \"/\".",
          .examples = "  orlop ls\n"
                      "  orlop ls ais://data/train/ -l\n"
                      "  orlop ls ais://data -r --json | wc -l\n"
                      "  orlop ls ais://data --summary",
          .options = ls_options, .max_args = 1000, .complete = CLI_URI, .run = cli__run_ls },
        { .name = "put", .synopsis = "FILE|DIR|- ... URI", .summary = "upload files as objects",
          .details = "If the URI names a bucket or ends in \"/\", the file's name is appended. With -r, every file under a\n"
                     "directory is stored under its relative path. \"-\" reads standard input. Every upload is verified by\n"
                     "checksum.",
          .examples = "  orlop put model.bin ais://data/models/\n"
                      "  orlop put -r ./train ais://data/train\n"
                      "  tar c . | orlop put - ais://data/all.tar",
          .options = put_options, .min_args = 2, .max_args = 100000, .complete = CLI_FILE, .run = cli__run_put },
        { .name = "get", .synopsis = "URI [FILE|DIR|-]", .summary = "download objects to files",
          .details = "The default destination is the current directory. With -r, the part of the URI up to its last \"/\" is\n"
                     "left out of the file names. A file gets its final name only after it is complete and its checksum\n"
                     "matches. If no object has the exact name, *, **, ? and [a-z] are wildcards; quote them.\n"
                     "-r takes the object and the directory of that name. If neither exists, it takes all names that begin so.",
          .examples = "  orlop get ais://data/models/model.bin\n"
                      "  orlop get 'ais://data/train/*.jpg' ./pictures\n"
                      "  orlop get -r ais://data/train/ ./train\n"
                      "  orlop get ais://data/log --range -1000 -",
          .options = get_options, .min_args = 1, .max_args = 2, .complete = CLI_URI, .run = cli__run_get },
        { .name = "cat", .synopsis = "URI...", .summary = "write objects to standard output",
          .details = "On a checksum mismatch the exit code is 1, but the bytes have already been written.",
          .examples = "  orlop cat ais://data/notes.txt\n"
                      "  orlop cat ais://data/shard-0.tar --archpath a.json",
          .options = cat_options, .min_args = 1, .max_args = 100000, .complete = CLI_URI, .run = cli__run_cat },
        { .name = "get-batch", .synopsis = "BUCKET FILE|- [NAME...]", .summary = "download many objects as one archive",
          .details = "Sends one request for all objects. The archive has them in the order given. If one is missing,\n"
                     "nothing is written.",
          .examples = "  orlop get-batch ais://data sample.tar a.jpg b.jpg\n"
                      "  shuf -n 256 names | orlop get-batch ais://data - --from - | tar t",
          .options = get_batch_options, .min_args = 2, .max_args = 65538, .complete = CLI_BUCKET, .run = cli__run_get_batch },
        { .name = "rm", .synopsis = "URI...", .summary = "delete objects",
          .details = "With -r, \"ais://data/train/\" means a directory and \"ais://data\" every object in the bucket. On a\n"
                     "terminal, -r and --glob ask for confirmation. In a script, --glob requires --force; -r requires it\n"
                     "only if ORLOP_CAREFUL is set. \"ais://data/run1\" means the object run1 and the directory run1/, and\n"
                     "never run10/. A name that only begins other names is an error, also with --force.",
          .examples = "  orlop rm ais://data/a ais://data/b\n"
                      "  orlop rm -r ais://data/train/\n"
                      "  orlop rm --glob 'ais://data/*.tmp'",
          .options = rm_options, .min_args = 1, .max_args = 100000, .complete = CLI_URI, .run = cli__run_rm },
        { .name = "cp", .synopsis = "SOURCE... DESTINATION", .summary = "copy objects or files",
          .details = "If both sides are URIs, the copy happens inside the cluster. Otherwise cp works like put or get.\n"
                     "URIs need their scheme (ais://). If the destination bucket cannot store an object's tags or lock,\n"
                     "cp copies the rest, names the object and exits with 4. A copy does not get the ACL of its source.\n"
                     "With --content-type or --custom, a copy of an object onto itself changes only that metadata.\n"
                     "A destination is a directory only if it ends in \"/\". Both URIs belong to one cluster: to reach\n"
                     "another one, use a pipe as below, or \"orlop import\" for a bucket.",
          .examples = "  orlop cp ais://data/a ais://backup/a\n"
                      "  orlop cp -r ais://data/train/ ais://backup/train/\n"
                      "  orlop cp *.jpg ais://data/pictures/\n"
                      "  orlop cat ais://data/a | orlop put --profile other - ais://data/a",
          .options = cp_options, .min_args = 2, .max_args = 100000, .complete = CLI_FILE, .run = cli__run_cp },
        { .name = "mv", .synopsis = "SOURCE... DESTINATION", .summary = "rename or move objects or files",
          .details = "Works like cp, and deletes each source after its copy is stored and verified. Within one bucket,\n"
                     "objects are renamed, and keep their ACL. A source is not deleted if its copy lacks its tags or lock.\n"
                     "With \"-\" or a device as the destination, the object is deleted once it has been written there.\n"
                     "If two sources have the same destination, the second stays where it is and the command fails.\n"
                     "Unlike cp, mv moves a source into an existing directory even if the destination lacks the final \"/\",\n"
                     "and -r never takes a partial name.",
          .examples = "  orlop mv ais://data/a ais://data/b",
          .options = mv_options, .min_args = 2, .max_args = 100000, .complete = CLI_FILE, .run = cli__run_mv },
        { .name = "sync", .synopsis = "SOURCE DESTINATION", .summary = "copy new and changed files between directories and buckets",
          .details = "Each side is a directory or a URI with its scheme. Copies whatever is new or differs in size or\n"
                     "checksum. If an object has no comparable checksum, its data is read and compared.\n"
                     "A cloud bucket is always compared with the cloud, so changes made outside Orlop are noticed.",
          .examples = "  orlop sync ./train ais://data/train\n"
                      "  orlop sync ais://data/train ./train --delete --dry-run\n"
                      "  orlop sync ais://data s3://backup",
          .options = sync_options, .min_args = 2, .max_args = 2, .complete = CLI_FILE, .run = cli__run_sync },
        { .name = "du", .synopsis = "[URI...]", .summary = "show bytes and object counts per directory",
          .examples = "  orlop du\n"
                      "  orlop du ais://data\n"
                      "  orlop du --depth 3 ais://data/train/",
          .options = du_options, .max_args = 1000, .complete = CLI_URI, .run = cli__run_du },
        { .name = "uploads ls", .synopsis = "URI", .summary = "list unfinished multipart uploads",
          .details = "The columns are the upload ID, the time when it began, the size of its parts, and the object.\n"
                     "An append's size includes the object that it began with.",
          .examples = "  orlop uploads ls ais://data",
          .options = uploads_ls_options, .min_args = 1, .max_args = 1, .complete = CLI_URI, .run = cli__run_uploads_ls },
        { .name = "uploads rm", .synopsis = "URI [ID]", .summary = "abort unfinished multipart uploads and delete their parts",
          .details = "Objects are not changed. A client that is still uploading fails. Exits with code 3 if no upload matches.",
          .examples = "  orlop uploads rm -r ais://data --older-than 7d",
          .options = uploads_rm_options, .min_args = 1, .max_args = 2, .complete = CLI_URI, .run = cli__run_uploads_rm },
        { .name = "find", .synopsis = "URI...", .summary = "find objects by name, size or age",
          .details = "Prints the URI of each object in a bucket or directory that meets all conditions.",
          .examples = "  orlop find ais://data --name '*.ckpt' --larger 1GiB --older-than 30d",
          .options = find_options, .min_args = 1, .max_args = 1000, .complete = CLI_URI, .run = cli__run_find },
        { .name = "share", .synopsis = "OBJECT", .summary = "print a presigned link that downloads or uploads an object without credentials",
          .details = "The link uses the address of your endpoint, or of the cluster if that is a gateway.\n"
                     "With a login it lasts up to 12h, and no longer than the\n"
                     "login. Otherwise it is signed with the S3 key in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.",
          .examples = "  orlop share ais://data/report.pdf --expires 8h",
          .options = share_options, .min_args = 1, .max_args = 1, .complete = CLI_URI, .run = cli__run_share },
        { .name = "shard create", .synopsis = "DIR|URI SHARD", .summary = "pack files or objects into shards",
          .details = "SHARD ends in .tar, .tgz, .tar.lz4 or .zip. With %06d in its name, a series is written, numbered from 0.\n"
                     "Files are packed in order of names unless you give --shuffle. Those of one sample (a.jpg, a.json) stay in one shard.\n"
                     "Names such as cat.0.jpg and cat.1.jpg require --dot. Nothing is written if an earlier series is longer.\n"
                     "TMPDIR (default /var/tmp) needs space for one shard.",
          .examples = "  orlop shard create ./train ais://data/train-%06d.tar --size 1GiB\n"
                      "  orlop shard create ais://data/labels/ ais://data/labels.zip",
          .options = shard_create_options, .min_args = 2, .max_args = 2, .complete = CLI_FILE, .run = cli__run_shard_create },
        { .name = "shard ls", .synopsis = "SHARD", .summary = "list the members of a shard",
          .details = "\"orlop cat SHARD --archpath NAME\" reads a member.\n"
                     "If a TAR is unfinished or has members behind its end marker, the command says so and exits with 4.",
          .examples = "  orlop shard ls -l ais://data/train-000000.tar",
          .options = shard_ls_options, .min_args = 1, .max_args = 1, .complete = CLI_URI, .run = cli__run_shard_ls },
        { .name = "shard sort", .synopsis = "SOURCE DESTINATION", .summary = "sort or shuffle the samples of shards into new shards",
          .details = "SOURCE is a prefix or a template. DESTINATION is a template with enough names for the new shards;\n"
                     "they replace objects of those names, and objects of unused names stay. The two must not overlap.\n"
                     "The targets do the work, and the command waits for it.",
          .examples = "  orlop shard sort --by shuffle --seed 7 'ais://data/train-{000000..000127}.tar' 'ais://mixed/train-{000..999}.tar'",
          .options = shard_sort_options, .min_args = 2, .max_args = 2, .complete = CLI_URI, .run = cli__run_shard_sort },
        { .name = "head", .alias = "stat", .synopsis = "URI...", .summary = "show the size, checksum, version and metadata of objects",
          .details = "\"copies\" counts the copies on all nodes or, with a mirror, those on the owner's disks.\n"
                     "\"redundancy\" is the bucket's setting for copies or slices on different nodes;\n"
                     "\"orlop health\" reports whether they all exist.",
          .examples = "  orlop head ais://data/models/model.bin",
          .min_args = 1, .max_args = 100000, .complete = CLI_URI, .run = cli__run_head },
        { .name = "append", .synopsis = "FILE|- URI", .summary = "append a file to an object, creating the object if needed",
          .examples = "  echo done | orlop append - ais://data/log.txt",
          .min_args = 2, .max_args = 2, .complete = CLI_FILE, .run = cli__run_append },
        { .name = "promote", .synopsis = "PATH URI", .summary = "import files from a target's local file system",
          .details = "PATH is an absolute path on the target. Only files under /var/lib/ais/promote are accepted.",
          .examples = "  orlop promote -r --wait /var/lib/ais/promote/train ais://data/train/",
          .options = promote_options, .min_args = 2, .max_args = 2, .complete = CLI_FILE, .run = cli__run_promote,
          .preview = cli__preview_promote },
        { .name = "fetch", .synopsis = "LINK URI", .summary = "have the cluster download URLs into a bucket",
          .details = "LINK is an http or https URL and can contain ranges in braces. It must point to the public internet,\n"
                     "or to a network allowed by orlopd --download-from. If the URI names a bucket or ends in \"/\", the\n"
                     "last part of each link is appended. Objects that are already up to date are skipped.\n"
                     "An object that was written in another way is kept, and is an error of the job.\n"
                     "A dry run does not contact the links, so it lists up-to-date downloads as overwritten.",
          .examples = "  orlop fetch https://example.org/model.bin ais://models/\n"
                      "  orlop fetch --wait 'https://example.org/train-{000..146}.tar' ais://train/shards/",
          .options = fetch_options, .min_args = 2, .max_args = 2, .complete = CLI_URI, .run = cli__run_fetch,
          .preview = cli__preview_fetch },
        { .name = "mount", .synopsis = "URI DIR", .summary = "mount a bucket as a directory",
          .details = "Requires the orlop-mount package. A \"/\" in an object name separates directories. A written file is\n"
                     "stored when it is closed, and close() reports a failed upload. Unmount with \"fusermount3 -u DIR\".",
          .examples = "  orlop mount ais://train /mnt/train --read-only\n"
                      "  orlop mount ais://runs/2026 ~/runs -o allow_other",
          .options = mount_options, .min_args = 2, .max_args = 2, .complete = CLI_URI, .offline = true, .run = cli__run_mount },
        { .name = "run", .synopsis = "-- PROGRAM [ARG...]", .summary = "run a program with its own gateway, cache and mounts",
          .details = "Sets ORLOP_ENDPOINT, AIS_ENDPOINT, AWS_ENDPOINT_URL and HF_ENDPOINT to the gateway, extends no_proxy, and\n"
                     "passes on your login. The program gets all signals, and the gateway and the mounts stay until it has exited.\n"
                     "The tasks of a Slurm step share them on each host. The exit status is the program's.\n"
                     "If the cluster has no backend hf, HF_ENDPOINT is left alone, unless HF_TOKEN has Orlop's credentials.\n"
                     "With --json, the gateway's URL is printed before the program starts.",
          .examples = "  orlop run --cache /scratch -- python train.py\n"
                      "  orlop run --mount ais://data=data:ro --mount ais://runs=runs -- python train.py --output runs",
          .options = run_options, .min_args = 1, .max_args = UINT32_MAX, .complete = CLI_FILE, .offline = true, .run = cli__run_run },
        { .name = "gateway ls", .synopsis = "", .summary = "list the gateways with their releases, hit rates and cache errors",
          .details = "Gateways report every 10 seconds, with counts since their start. Anybody who reaches a node can send\n"
                     "such a report, so only ADDRESS and TRUSTED are verified.",
          .examples = "  orlop gateway ls",
          .run = cli__run_gateway_ls },
        { .name = "gateway warm", .synopsis = "URI", .summary = "load a prefix or a hub's model into this host's cache",
          .details = "The endpoint must be a gateway with --cache. Reads all objects whose names begin with the URI, and prints\n"
                     "how much of them is cached. The exit code is 4 if that is not all. A gated model requires HF_TOKEN.",
          .examples = "  orlop gateway warm ais://data/train/\n"
                      "  orlop gateway warm --check hf://models/openai-community/gpt2",
          .options = warm_options, .min_args = 1, .max_args = 1, .complete = CLI_URI, .run = cli__run_gateway_warm },
        { .name = "prefetch", .synopsis = "URI", .summary = "cache objects of a cloud bucket in the cluster",
          .details = "Fetches all objects whose names begin with the URI, except those that are already cached.",
          .examples = "  orlop prefetch s3://data/train/ --wait",
          .options = wait_options, .min_args = 1, .max_args = 1, .complete = CLI_URI, .run = cli__run_prefetch },
        { .name = "evict", .synopsis = "URI", .summary = "drop cached objects of a cloud bucket",
          .details = "Evicts all objects whose names begin with the URI. They remain in the cloud, and the next read\n"
                     "fetches them again.",
          .examples = "  orlop evict s3://data/train/ --wait",
          .options = wait_dry_run_options, .min_args = 1, .max_args = 1, .complete = CLI_URI, .run = cli__run_evict,
          .preview = cli__preview_evict },
        { .name = "versions ls", .synopsis = "BUCKET[/PREFIX]", .summary = "list the versions and delete markers of objects",
          .section = "Versions, tags and locks",
          .details = "The columns are the version ID, the time, the size, whether it is current, its locks, and the name.\n"
                     "The newest version of each name comes first.",
          .examples = "  orlop versions ls ais://models/llm/",
          .min_args = 1, .max_args = 1, .complete = CLI_URI, .run = cli__run_versions_ls },
        { .name = "versions cat", .synopsis = "OBJECT VERSION", .summary = "write one version of an object to stdout",
          .examples = "  orlop versions cat ais://models/config.json 18f2a4c09b3e7d00 > old.json",
          .min_args = 2, .max_args = 2, .complete = CLI_URI, .run = cli__run_versions_cat },
        { .name = "versions restore", .synopsis = "OBJECT VERSION | -r --at TIME BUCKET[/FOLDER]",
          .summary = "restore a version, or a folder to a point in time",
          .details = "A restore copies a version to a new current version, and destroys none.\n"
                     "The copy has the version's data, metadata and tags. It is private, and has only the bucket's default retention.\n"
                     "With -r, each name gets the last version that was written before TIME, unless its data is already right.\n"
                     "Newer objects are kept unless you give --delete. The summary has the command that undoes the run.\n"
                     "Exit code 4: some names were not restored. Repeat the command with the time that it has printed.",
          .examples = "  orlop versions restore ais://models/config.json 18f2a4c09b3e7d00\n"
                      "  orlop versions restore -r --at 2h --dry-run ais://data/photos/",
          .options = versions_restore_options, .min_args = 1, .max_args = 2, .complete = CLI_URI, .run = cli__run_versions_restore },
        { .name = "versions rm", .synopsis = "OBJECT VERSION...", .summary = "delete versions or delete markers permanently",
          .details = "If the current version is deleted, the next older one becomes current.",
          .examples = "  orlop versions rm ais://models/config.json 18f2a4c09b3e7d00",
          .options = versions_rm_options, .min_args = 2, .max_args = 10000, .complete = CLI_URI, .run = cli__run_versions_rm },
        { .name = "tags show", .synopsis = "OBJECT|BUCKET", .summary = "show the tags of an object or a bucket",
          .examples = "  orlop tags show ais://data/a.jpg",
          .options = version_id_options, .min_args = 1, .max_args = 1, .complete = CLI_URI, .run = cli__run_tags_show },
        { .name = "tags set", .synopsis = "OBJECT|BUCKET KEY=VALUE...", .summary = "replace all tags of an object or a bucket",
          .examples = "  orlop tags set ais://data/a.jpg split=train source=web",
          .options = version_change_options, .min_args = 2, .max_args = 100, .complete = CLI_URI, .run = cli__run_tags_set },
        { .name = "tags rm", .synopsis = "OBJECT|BUCKET", .summary = "remove all tags of an object or a bucket",
          .examples = "  orlop tags rm ais://data/a.jpg",
          .options = version_change_options, .min_args = 1, .max_args = 1, .complete = CLI_URI, .run = cli__run_tags_rm },
        { .name = "acl show", .synopsis = "OBJECT", .summary = "show the access control list of an object",
          .examples = "  orlop acl show ais://data/logo.png",
          .options = version_id_options, .min_args = 1, .max_args = 1, .complete = CLI_URI, .run = cli__run_acl_show },
        { .name = "acl set", .synopsis = "OBJECT ACL|GRANT...", .summary = "replace the access control list of an object",
          .details = "ACL is one of S3's canned ACLs, such as private, public-read or authenticated-read.\n"
                     "A GRANT is PERMISSION=USER. The permissions are read, write, read-acl, write-acl and full-control.\n"
                     "The user @all is everybody, even without credentials; @authenticated is everybody who has some.",
          .examples = "  orlop acl set ais://data/logo.png public-read\n"
                      "  orlop acl set ais://data/report.pdf read=ann full-control=bob",
          .options = version_change_options, .min_args = 2, .max_args = 101, .complete = CLI_URI, .run = cli__run_acl_set },
        { .name = "acl rm", .synopsis = "OBJECT", .summary = "remove all grants of an object, which makes it private",
          .examples = "  orlop acl rm ais://data/logo.png",
          .options = version_change_options, .min_args = 1, .max_args = 1, .complete = CLI_URI, .run = cli__run_acl_rm },
        { .name = "retention show", .synopsis = "OBJECT", .summary = "show the retention of an object",
          .examples = "  orlop retention show ais://audit/2026.log",
          .options = version_id_options, .min_args = 1, .max_args = 1, .complete = CLI_URI, .run = cli__run_retention_show },
        { .name = "retention set", .synopsis = "OBJECT governance|compliance UNTIL", .summary = "protect a version from deletion until a date",
          .details = "Nobody can shorten or remove retention in compliance mode. UNTIL is a date, or a period from now such as\n"
                     "30d or 1y (365 days). The bucket requires object lock.",
          .examples = "  orlop retention set ais://audit/2026.log governance 90d\n"
                      "  orlop retention set ais://audit/2026.log compliance 2036-01-01",
          .options = retention_options, .min_args = 3, .max_args = 3, .complete = CLI_URI, .run = cli__run_retention_set },
        { .name = "retention rm", .synopsis = "OBJECT", .summary = "remove the retention of an object",
          .examples = "  orlop retention rm ais://audit/2026.log --bypass-governance",
          .options = retention_options, .min_args = 1, .max_args = 1, .complete = CLI_URI, .run = cli__run_retention_rm },
        { .name = "hold show", .synopsis = "OBJECT", .summary = "show whether an object has a legal hold",
          .examples = "  orlop hold show ais://audit/2026.log",
          .options = version_id_options, .min_args = 1, .max_args = 1, .complete = CLI_URI, .run = cli__run_hold_show },
        { .name = "hold set", .synopsis = "OBJECT", .summary = "protect a version from deletion until the legal hold is removed",
          .examples = "  orlop hold set ais://audit/2026.log",
          .options = version_change_options, .min_args = 1, .max_args = 1, .complete = CLI_URI, .run = cli__run_hold_set },
        { .name = "hold rm", .synopsis = "OBJECT", .summary = "remove the legal hold of an object",
          .examples = "  orlop hold rm ais://audit/2026.log",
          .options = version_change_options, .min_args = 1, .max_args = 1, .complete = CLI_URI, .run = cli__run_hold_rm },
        { .name = "bucket create", .alias = "mb", .synopsis = "BUCKET...", .summary = "create buckets",
          .section = "Buckets",
          .details = "\"orlop bucket props keys\" lists the properties.",
          .examples = "  orlop bucket create ais://data\n"
                      "  orlop bucket create ais://scratch -p durability=fast",
          .options = create_options, .min_args = 1, .max_args = 1000, .complete = CLI_BUCKET, .run = cli__run_bucket_create },
        { .name = "bucket rm", .alias = "rb", .synopsis = "BUCKET...", .summary = "delete buckets",
          .details = "Deletion is permanent unless space.keep_removed is set (see \"orlop bucket removed\").",
          .examples = "  orlop bucket rm ais://scratch --force",
          .options = bucket_rm_options, .min_args = 1, .max_args = 1000, .complete = CLI_BUCKET, .run = cli__run_bucket_rm },
        { .name = "bucket removed", .synopsis = "", .summary = "list deleted buckets that can still be restored",
          .details = "Deleted buckets are retained for space.keep_removed (default 0s: not retained), or until a disk is\n"
                     "nearly full.",
          .examples = "  orlop config set space.keep_removed=72h\n"
                      "  orlop bucket removed",
          .run = cli__run_bucket_removed },
        { .name = "bucket restore", .synopsis = "BUCKET", .summary = "restore a deleted bucket with its objects",
          .examples = "  orlop bucket restore ais://data --as ais://data-old",
          .options = restore_options, .min_args = 1, .max_args = 1, .run = cli__run_bucket_restore },
        { .name = "bucket purge", .synopsis = "[BUCKET...]", .summary = "permanently delete retained buckets",
          .examples = "  orlop bucket purge ais://data",
          .options = purge_options, .max_args = 1000, .run = cli__run_bucket_purge },
        { .name = "bucket mv", .synopsis = "BUCKET NEW-NAME", .summary = "rename a bucket",
          .examples = "  orlop bucket mv ais://data ais://data-2026 --wait",
          .options = bucket_mv_options, .min_args = 2, .max_args = 2, .complete = CLI_BUCKET, .run = cli__run_bucket_mv },
        { .name = "bucket cp", .synopsis = "BUCKET DESTINATION", .summary = "copy a bucket inside the cluster",
          .details = "Either side can be a cloud bucket. The destination is created if it does not exist.",
          .examples = "  orlop bucket cp ais://data ais://copy --prefix train/ --wait",
          .options = bucket_cp_options, .min_args = 2, .max_args = 2, .complete = CLI_BUCKET, .run = cli__run_bucket_cp },
        { .name = "bucket ls", .synopsis = "[PROVIDER://]", .summary = "list buckets",
          .examples = "  orlop bucket ls --summary\n"
                      "  orlop bucket ls --all s3://",
          .options = bucket_ls_options, .max_args = 1, .run = cli__run_bucket_ls },
        { .name = "bucket head", .synopsis = "BUCKET", .summary = "count the objects and bytes in a bucket",
          .examples = "  orlop bucket head ais://data",
          .min_args = 1, .max_args = 1, .complete = CLI_BUCKET, .run = cli__run_bucket_head },
        { .name = "bucket props show", .synopsis = "BUCKET [SECTION]", .summary = "show a bucket's properties",
          .examples = "  orlop bucket props show ais://data\n"
                      "  orlop bucket props show ais://data mirror",
          .options = all_keys_options, .min_args = 1, .max_args = 2, .complete = CLI_BUCKET, .run = cli__run_props_show },
        { .name = "bucket props set", .synopsis = "BUCKET KEY=VALUE...", .summary = "change a bucket's properties",
          .details = "\"orlop bucket props keys\" lists the properties and their values.",
          .examples = "  orlop bucket props set ais://data checksum.type=sha256\n"
                      "  orlop bucket props set ais://data access=ro\n"
                      "  orlop bucket props set ais://data mirror.enabled=true mirror.copies=2 --wait",
          .options = props_set_options, .min_args = 2, .max_args = 100, .complete = CLI_BUCKET, .run = cli__run_props_set,
          .preview = cli__preview_props },
        { .name = "bucket props keys", .synopsis = "[PREFIX]", .summary = "describe the bucket properties",
          .examples = "  orlop bucket props keys\n  orlop bucket props keys ec.",
          .options = all_keys_options, .max_args = 1, .offline = true, .run = cli__run_keys },
        { .name = "bucket props reset", .synopsis = "BUCKET", .summary = "reset a bucket's properties to the cluster's defaults",
          .examples = "  orlop bucket props reset ais://data",
          .min_args = 1, .max_args = 1, .complete = CLI_BUCKET, .run = cli__run_props_reset,
          .options = dry_run_options, .preview = cli__preview_props },
        { .name = "bucket settings show", .synopsis = "BUCKET [NAME]", .summary = "show a bucket's versioning, encryption, policy and other S3 settings",
          .details = "The output is JSON. With NAME it is a value for \"bucket settings set\", and exit code 3 means that it is not set.",
          .examples = "  orlop bucket settings show ais://data\n"
                      "  orlop bucket settings show ais://data lifecycle > lifecycle.json",
          .min_args = 1, .max_args = 2, .complete = CLI_BUCKET, .run = cli__run_settings_show },
        { .name = "bucket settings set", .synopsis = "BUCKET NAME VALUE", .summary = "replace one of a bucket's S3 settings",
          .details = "VALUE is a JSON object as \"aws s3api\" takes it, or @FILE, or a short form. NAME is one of:\n"
                     "  versioning           short forms: on, suspended\n"
                     "  object-lock          short forms: on, governance:30d, compliance:1y; it cannot be turned off\n"
                     "  encryption           short forms: on, kms:KEY\n"
                     "NAME can also be lifecycle, notifications, cors, policy, public-access-block or tags.",
          .examples = "  orlop bucket settings set ais://data encryption on\n"
                      "  orlop bucket settings set ais://data lifecycle @lifecycle.json",
          .options = dry_run_options, .min_args = 3, .max_args = 3, .complete = CLI_BUCKET, .run = cli__run_settings_set },
        { .name = "bucket settings rm", .synopsis = "BUCKET NAME", .summary = "remove one of a bucket's S3 settings",
          .examples = "  orlop bucket settings rm ais://data cors",
          .options = dry_run_options, .min_args = 2, .max_args = 2, .complete = CLI_BUCKET, .run = cli__run_settings_rm },
        { .name = "quota ls", .synopsis = "", .summary = "show the quotas and usage of buckets and users",
          .examples = "  orlop quota ls",
          .run = cli__run_quota_ls },
        { .name = "quota set", .synopsis = "BUCKET|user:NAME|role:NAME|group:NAME", .summary = "limit the space or request rate of a bucket, user or team",
          .details = "Limits that you do not name are unchanged; 0 removes a limit. A user's usage is the total of the\n"
                     "buckets that they created. A role or group has only limits of space, which cover the buckets that\n"
                     "its members created, and those that its roles name as writable.",
          .examples = "  orlop quota set ais://data --size 10TiB\n"
                      "  orlop quota set user:alice --size 100GiB --requests 500",
          .options = quota_options, .min_args = 1, .max_args = 1, .complete = CLI_BUCKET, .run = cli__run_quota_set },
        { .name = "quota rm", .synopsis = "BUCKET|user:NAME|role:NAME|group:NAME...", .summary = "remove all limits of buckets or users",
          .examples = "  orlop quota rm ais://data user:alice",
          .min_args = 1, .max_args = 1000, .complete = CLI_BUCKET, .run = cli__run_quota_rm,
          .options = dry_run_options, .preview = cli__preview_quota_rm },
        { .name = "status", .synopsis = "", .summary = "show the cluster's health, nodes, capacity and uptime",
          .section = "Monitoring",
          .examples = "  orlop status",
          .run = cli__run_status },
        { .name = "health", .synopsis = "", .summary = "show failed nodes and disks, and the redundancy of each bucket's objects",
          .details = "Exits with code 1 if a node or a disk is down, a node is out of space, or objects are degraded, at\n"
                     "risk or unavailable. It requires the ADMIN permission; other users see failed nodes with \"orlop status\".",
          .examples = "  orlop health\n  orlop health --without NODE", .options = health_options, .run = cli__run_health },
        { .name = "doctor", .synopsis = "[DIR...]", .summary = "check the cluster, or this machine, for common mistakes",
          .details = "Checks file systems, limits, clocks, certificates, open ports, redundancy, keys and releases, and says what to do.\n"
                     "With directories, it checks only this machine and needs no node.\n"
                     "Exits with code 1 if it finds an error, and with code 4 if something could not be checked.",
          .examples = "  orlop doctor\n  orlop doctor --bundle support.tar.gz\n  orlop doctor /data/1 /data/2",
          .options = doctor_options, .max_args = 256, .complete = CLI_DIR, .run = cli__run_doctor },
        { .name = "top", .synopsis = "", .summary = "show live request rates, throughput, latency and disk usage",
          .examples = "  orlop top\n"
                      "  orlop top --by user --count 1 --json",
          .options = top_options, .run = cli__run_top },
        { .name = "bench", .synopsis = "BUCKET[/FOLDER/]", .summary = "measure the cluster's rates and latencies",
          .details = "Writes small objects, large objects and a checkpoint below a new prefix, reads them back, and checks\n"
                     "every byte. It deletes them afterwards, also after Ctrl-C. The default takes about a minute.\n"
                     "It writes at most half of what fits below space.highwm and the quotas. Give it a bucket of its own.\n"
                     "Versioned, locked, replicated and cloud buckets are refused. Exit code 4 means that data may be left.",
          .examples = "  orlop bench ais://bench\n"
                      "  orlop bench ais://train/images/ --read-only\n"
                      "  orlop bench ais://bench --only large --size 1TiB --time 10m --json",
          .options = bench_options, .min_args = 1, .max_args = 1, .complete = CLI_BUCKET, .run = cli__run_bench },
        { .name = "log", .synopsis = "[NODE]", .summary = "show a node's log",
          .examples = "  orlop log --severity warning --follow",
          .options = log_options, .max_args = 1, .run = cli__run_log },
        { .name = "cluster show", .synopsis = "", .summary = "show the nodes, the primary and the rebalance state",
          .section = "Cluster",
          .examples = "  orlop cluster show",
          .run = cli__run_cluster_show },
        { .name = "cluster nodes", .synopsis = "", .summary = "list all nodes, including those that are down",
          .details = "Each role of a node has a line: its ID, role, state and URL, then the ID of the node and its label.\n"
                     "Where a command takes NODE, give the ID of the node or of its target.",
          .examples = "  orlop cluster nodes",
          .run = cli__run_cluster_nodes },
        { .name = "cluster token", .synopsis = "", .summary = "create a join token for new nodes or trusted gateways",
          .details = "Anyone who has the token can join the cluster and read all its data. Treat it as a password.",
          .examples = "  orlopd --cluster-listen 10.0.0.2:9080 --join $(orlop cluster token) /data\n"
                      "  orlop cluster token --role gateway > gateway.token",
          .options = token_options, .run = cli__run_token },
        { .name = "cluster join-help", .synopsis = "", .summary = "create a join token and print the command for a new node",
          .examples = "  orlop cluster join-help --uses 2",
          .options = join_help_options, .run = cli__run_join_help },
        { .name = "cluster maintenance start", .synopsis = "NODE...", .summary = "drain nodes but keep them in the cluster",
          .details = "A target in maintenance serves no object requests, and its objects move to the other targets. Stop\n"
                     "it only after it is empty (--wait).",
          .examples = "  orlop cluster maintenance start NODE --wait",
          .options = maintenance_options, .min_args = 1, .max_args = 100, .run = cli__run_maintenance },
        { .name = "cluster maintenance stop", .synopsis = "NODE...", .summary = "return nodes to service",
          .examples = "  orlop cluster maintenance stop NODE --wait",
          .options = maintenance_options, .min_args = 1, .max_args = 100, .run = cli__run_maintenance },
        { .name = "cluster decommission", .synopsis = "NODE...", .summary = "drain nodes and remove them permanently",
          .examples = "  orlop cluster decommission NODE --wait",
          .options = decommission_options, .min_args = 1, .max_args = 100, .run = cli__run_decommission,
          .preview = cli__preview_node_rm },
        { .name = "cluster remove", .synopsis = "NODE", .summary = "remove a node that will not come back",
          .details = "Refused if the node may hold the only copy of some objects. With --lost, those objects are declared\n"
                     "lost.",
          .examples = "  orlop cluster remove NODE --lost",
          .options = cluster_remove_options, .min_args = 1, .max_args = 1, .run = cli__run_cluster_remove,
          .preview = cli__preview_node_rm },
        { .name = "cluster shutdown", .synopsis = "[NODE...]", .summary = "stop the whole cluster, or drain and stop some nodes",
          .examples = "  orlop cluster shutdown\n"
                      "  orlop cluster shutdown NODE --wait",
          .options = shutdown_options, .max_args = 100, .run = cli__run_cluster_shutdown },
        { .name = "cluster primary", .synopsis = "", .summary = "show the primary (the Raft leader)",
          .examples = "  orlop cluster primary",
          .run = cli__run_primary },
        { .name = "cluster primary set", .synopsis = "NODE", .summary = "make another proxy the primary",
          .examples = "  orlop cluster primary set NODE",
          .min_args = 1, .max_args = 1, .run = cli__run_primary_set },
        { .name = "cluster rotate-ca", .synopsis = "", .summary = "replace the certificate authority (CA) used between nodes",
          .details = "The cluster keeps serving. The rotation completes when every node has a new certificate, so it waits\n"
                     "for nodes that are down until they return or are removed. Existing join tokens become invalid.",
          .examples = "  orlop cluster rotate-ca",
          .options = rotate_options, .run = cli__run_rotate_ca },
        { .name = "cluster placement", .synopsis = "", .summary = "show the weight of each target, and its share of the objects",
          .details = "OWNS is the share of the names that the target owns. For each redundancy in use, STORES estimates\n"
                     "the share of the objects of which it has a copy or slice. The last line says how much of the\n"
                     "cluster's capacity is in use when the first target is full.",
          .examples = "  orlop cluster placement",
          .run = cli__run_placement },
        { .name = "cluster placement set", .synopsis = "size|equal|NODE=WEIGHT...", .summary = "change how much data each target gets",
          .details = "\"size\" measures all targets and their disks. \"equal\" gives all targets the same share.\n"
                     "A rebalance moves data between targets, and resilver jobs move it between disks.\n"
                     "--wait waits only for the rebalance.",
          .examples = "  orlop cluster placement set size --wait\n"
                      "  orlop cluster placement set NODE=4TiB",
          .options = moving_options, .min_args = 1, .max_args = 1024, .run = cli__run_placement_set },
        { .name = "cluster rebalance status", .synopsis = "", .summary = "show the progress of the rebalance",
          .details = "The counts begin again at each change of the nodes. In JSON, it is complete only if waits_for is empty.",
          .examples = "  orlop cluster rebalance status --wait",
          .options = moving_options, .run = cli__run_rebalance_status },
        { .name = "cluster rebalance start", .synopsis = "", .summary = "move objects to the targets that own them",
          .examples = "  orlop cluster rebalance start --wait",
          .options = moving_options, .run = cli__run_rebalance_start },
        { .name = "cluster rebalance stop", .synopsis = "", .summary = "stop the rebalance; all objects stay readable",
          .examples = "  orlop cluster rebalance stop",
          .run = cli__run_rebalance_stop },
        { .name = "cluster upgrade status", .synopsis = "", .summary = "show the feature level of the cluster and of each node",
          .examples = "  orlop cluster upgrade status",
          .run = cli__run_upgrade_status },
        { .name = "cluster upgrade finish", .synopsis = "", .summary = "enable the features of the installed release; rollback is then impossible",
          .details = "Raises the cluster's feature level. Afterwards, earlier releases can neither start on a node's disks nor join the cluster.\n"
                     "Requires that all nodes are upgraded and up, and that no rebalance is in progress.",
          .examples = "  orlop cluster upgrade finish",
          .run = cli__run_upgrade_finish },
        { .name = "config show", .synopsis = "[SECTION]", .summary = "show the cluster's configuration",
          .section = "Configuration",
          .examples = "  orlop config show\n"
                      "  orlop config show space",
          .options = config_show_options, .max_args = 1, .run = cli__run_config_show },
        { .name = "config set", .synopsis = "KEY=VALUE...", .summary = "change the cluster's configuration",
          .details = "\"orlop config keys\" lists the keys and their values. Changes apply immediately.",
          .examples = "  orlop config set space.keep_removed=72h log.requests=errors\n"
                      "  orlop config set --node NODE log.level=debug",
          .options = config_set_options, .min_args = 1, .max_args = 100, .run = cli__run_config_set,
          .preview = cli__preview_config },
        { .name = "config keys", .synopsis = "[PREFIX]", .summary = "describe the configuration keys",
          .examples = "  orlop config keys\n  orlop config keys space.",
          .options = all_keys_options, .max_args = 1, .offline = true, .run = cli__run_keys },
        { .name = "config reset", .synopsis = "", .summary = "restore the configuration that the cluster started with",
          .details = "The auth.* keys are not reset. With --node, removes that node's overrides instead.",
          .examples = "  orlop config reset --node NODE",
          .options = config_reset_options, .run = cli__run_config_reset,
          .preview = cli__preview_config },
        { .name = "tls show", .synopsis = "", .summary = "show the TLS certificates that nodes present to clients",
          .details = "Exit code 1: a certificate has expired, or new certificate files cannot be used.",
          .examples = "  orlop tls show",
          .options = node_options, .run = cli__run_tls_show },
        { .name = "tls load", .synopsis = "", .summary = "reload the TLS certificate and key files",
          .details = "Open connections are not interrupted. If the files are invalid or do not match, the node reports\n"
                     "that and keeps its current certificate.",
          .examples = "  orlop tls load",
          .options = node_options, .run = cli__run_tls_load },
        { .name = "mountpath ls", .synopsis = "", .summary = "list the disks of all targets",
          .section = "Disks",
          .details = "The columns are the target's ID, the state of the disk and its path.",
          .examples = "  orlop mountpath ls",
          .options = node_options, .run = cli__run_mountpath_ls },
        { .name = "mountpath attach", .synopsis = "PATH", .summary = "add a disk",
          .details = "PATH is an existing directory on the target. In a cluster with several targets, name one with\n"
                     "--node.",
          .examples = "  orlop mountpath attach /data/disk3 --node NODE",
          .options = attach_options, .min_args = 1, .max_args = 1, .complete = CLI_DIR, .run = cli__run_mountpath_change },
        { .name = "mountpath detach", .synopsis = "PATH", .summary = "move a disk's objects to the other disks and remove it",
          .details = "A working disk that a mirrored bucket needs is detached only with --force or --give-up. A missing disk\n"
                     "needs neither. Nothing is moved from a missing disk, or with --give-up: the disk is declared lost,\n"
                     "although it " MAY_HAVE_ONLY_COPY ".",
          .examples = "  orlop mountpath detach /data/disk3 --node NODE",
          .options = detach_options, .min_args = 1, .max_args = 1, .complete = CLI_DIR, .run = cli__run_mountpath_change,
          .preview = cli__preview_detach },
        { .name = "mountpath enable", .synopsis = "PATH", .summary = "return a disabled disk to service",
          .examples = "  orlop mountpath enable /data/disk3 --node NODE",
          .options = enable_options, .min_args = 1, .max_args = 1, .complete = CLI_DIR, .run = cli__run_mountpath_change },
        { .name = "mountpath disable", .synopsis = "PATH", .summary = "move a disk's objects to the other disks and stop using it",
          .examples = "  orlop mountpath disable /data/disk3 --node NODE",
          .options = disable_options, .min_args = 1, .max_args = 1, .complete = CLI_DIR, .run = cli__run_mountpath_change },
        { .name = "mountpath adopt", .synopsis = "DIR...", .summary = "turn disks without a node identity into a standalone node",
          .details = "Their buckets are named adopted-N. Afterwards, start orlopd with the same directories.",
          .examples = "  orlop mountpath adopt /data/disk1 /data/disk2",
          .min_args = 1, .max_args = 60, .complete = CLI_DIR, .offline = true, .run = cli__run_adopt },
        { .name = "mountpath recover", .synopsis = "DIR [URI]", .summary = "restore objects from an old copy of a disk",
          .details = "DIR is a directory that \"mountpath attach --anew\" set aside, or any copy of a disk that no node is\n"
                     "using. Run the command on the machine that has DIR. Objects that the cluster already has are not\n"
                     "changed. Missing versions and delete markers are restored with their IDs and dates.\n"
                     "Objects that were deleted after the copy was taken are restored too. Check with --dry-run first, and\n"
                     "narrow the selection with a URI.",
          .examples = "  orlop mountpath recover --dry-run /data/orlop/old-1766570000\n"
                      "  orlop mountpath recover /data/orlop/old-1766570000 ais://photos/2026/",
          .options = recover_options, .min_args = 1, .max_args = 2, .complete = CLI_DIR, .run = cli__run_recover },
        { .name = "job ls", .synopsis = "", .summary = "list jobs and their progress",
          .section = "Jobs",
          .details = "The columns are the job's ID, kind, state, start time, progress, buckets and user.",
          .examples = "  orlop job ls --running",
          .options = job_ls_options, .run = cli__run_job_ls },
        { .name = "job show", .synopsis = "ID", .summary = "show one job",
          .examples = "  orlop job show ID",
          .options = job_ls_options, .min_args = 1, .max_args = 1, .run = cli__run_job_show },
        { .name = "job wait", .synopsis = "ID", .summary = "wait for a job to finish, at most for --timeout if given",
          .examples = "  orlop job wait ID",
          .options = job_wait_options, .min_args = 1, .max_args = 1, .run = cli__run_job_wait },
        { .name = "job stop", .synopsis = "ID | --kind KIND", .summary = "stop a job",
          .details = "Users can stop the jobs that they have started. Administrators can stop any job.\n"
                     "With an ID, the command waits up to 10 seconds for the job to end.",
          .examples = "  orlop job stop ID\n"
                      "  orlop job stop --kind copy-bck",
          .options = job_stop_options, .max_args = 1, .run = cli__run_job_stop },
        { .name = "job start", .synopsis = "KIND [BUCKET]", .summary = "start a maintenance job",
          .details = "KIND is one of:\n"
                     "  scrub               verify checksums, and repair from copies or slices\n"
                     "  cleanup-store       delete orphaned files left by a crash\n"
                     "  lru                 evict least recently used objects from buckets with lru.enabled\n"
                     "  lifecycle           apply S3 lifecycle rules\n"
                     "  rebalance           move objects to the targets that own them\n"
                     "  resilver            move objects to the right disks of one target (requires --node)\n"
                     "  mirror              create the missing mirror copies of BUCKET\n"
                     "  ec-encode           create missing erasure-code slices in BUCKET\n"
                     "  prefetch-listrange  cache the objects of a cloud BUCKET\n"
                     "  rechunk             apply the chunks.* properties to the objects of BUCKET\n"
                     "  encrypt             apply the default encryption of BUCKET to the objects that it holds\n"
                     "  rewrap-keys         wrap all keys by the first master key, after a rotation\n"
                     "  load-lom-cache      read the metadata of BUCKET into memory\n"
                     "--dry-run lists the objects of lifecycle, lru and encrypt. The other kinds delete no objects.",
          .examples = "  orlop job start scrub --wait\n"
                      "  orlop job start lifecycle ais://data --dry-run\n"
                      "  orlop job start rebalance ais://data --prefix train/",
          .options = job_start_options, .min_args = 1, .max_args = 2, .run = cli__run_job_start,
          .preview = cli__preview_job_start },
        { .name = "backup", .synopsis = "BUCKET... DIR|s3://BUCKET/PREFIX", .summary = "back up buckets and the cluster's configuration, users and keys",
          .section = "Backup",
          .details = "The first backup reads everything. Later backups to the same destination read only what has changed.\n"
                     "Clients can write meanwhile. An interrupted run creates no backup; the same command resumes it.\n"
                     "Exit code 4: some objects could not be read and are missing from the backup.\n"
                     "See also: backup list, backup check, backup forget, restore.",
          .examples = "  orlop backup ais://train ais://models /backups/orlop\n"
                      "  orlop backup --all s3://backups/orlop --s3-endpoint https://s3.example.org",
          .options = backup_options, .min_args = 1, .max_args = 10000, .complete = CLI_BUCKET, .run = cli__run_backup },
        { .name = "backup list", .alias = "backup ls", .synopsis = "DIR|s3://BUCKET/PREFIX", .summary = "list backups, one line per bucket",
          .details = "The columns are the backup's ID, its start time, the number and size of the objects, and the bucket.",
          .examples = "  orlop backup list /backups/orlop",
          .options = backup_ls_options, .min_args = 1, .max_args = 1, .complete = CLI_DIR, .offline = true, .run = cli__run_backup_ls },
        { .name = "backup check", .synopsis = "DIR|s3://BUCKET/PREFIX [ID...]", .summary = "read backups and verify all checksums",
          .details = "Prints each damaged object. The next backup stores it again if the cluster still has it.\n"
                     "Exit code 4: something is damaged.",
          .examples = "  orlop backup check /backups/orlop",
          .options = backup_check_options, .min_args = 1, .max_args = 10000, .complete = CLI_DIR, .offline = true, .run = cli__run_backup_check },
        { .name = "backup forget", .synopsis = "DIR|s3://BUCKET/PREFIX [ID...]", .summary = "delete old backups and the data that only they use",
          .examples = "  orlop backup forget /backups/orlop --older-than 90d --keep 3",
          .options = backup_forget_options, .min_args = 1, .max_args = 10000, .complete = CLI_DIR, .offline = true, .run = cli__run_backup_forget },
        { .name = "restore", .synopsis = "DIR|s3://BUCKET/PREFIX [BUCKET[=NEWNAME]...]", .summary = "restore buckets from a backup",
          .details = "Restores the named buckets, or all buckets of the newest backup, into this or another cluster.\n"
                     "Missing buckets are created with their saved properties. An object that has changed since the backup\n"
                     "is kept unless you give --overwrite.\n"
                     "Exit code 4: the result differs from the backup, as the output says.",
          .examples = "  orlop restore /backups/orlop ais://train=ais://train-old --at 2026-12-24T00:00:00Z\n"
                      "  orlop --endpoint http://other:8080 restore /backups/orlop --state",
          .options = backup_restore_options, .min_args = 1, .max_args = 10000, .complete = CLI_DIR, .run = cli__run_restore },
        { .name = "import", .synopsis = "URL [BUCKET[=NEWNAME]...]", .summary = "copy buckets and users from MinIO or another S3 service",
          .details = "Copies the named buckets, or all, with their versions, version IDs, dates, ETags, tags, locks and settings.\n"
                     "The source's key comes from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or from the files of AWS's tools.\n"
                     "Clients can keep writing to the source. Run the command again to continue or to catch up.\n"
                     "It never changes the source, or objects that were written in Orlop.\n"
                     "Exit code 4: the final list names something that was not carried.",
          .examples = "  orlop import http://minio:9000 --iam --dry-run\n"
                      "  orlop import https://s3.eu-west-1.amazonaws.com photos logs=old-logs",
          .options = import_options, .min_args = 1, .max_args = 10000, .run = cli__run_import },
        { .name = "replication set", .synopsis = "BUCKET s3://DESTINATION | --all", .summary = "replicate a bucket continuously to another Orlop cluster or S3 service",
          .section = "Replication to another site",
          .details = "The destination's endpoint and keys are an AWS profile on every node. The destination is created if it\n"
                     "does not exist. In an Orlop cluster it must be empty or demoted, and becomes a read-only replica.\n"
                     "For the same destination, options that are not repeated stay, except --allow-loss; --reset drops them.\n"
                     "Each run starts a comparison of the whole bucket.",
          .examples = "  orlop replication set ais://data s3://data --aws-profile site-b\n"
                      "  orlop replication set ais://data s3://archive --aws-profile aws --prefix logs/ --no-deletes --bandwidth 50MiB",
          .options = cli__replication_set_options, .max_args = 2, .complete = CLI_BUCKET, .run = cli__run_replication_set },
        { .name = "replication show", .synopsis = "[BUCKET]", .summary = "show the state, backlog and lag of replicated buckets",
          .details = "Exits with code 1 if a replication is failing.",
          .examples = "  orlop replication show\n"
                      "  orlop replication show ais://data",
          .min_args = 0, .max_args = 1, .complete = CLI_BUCKET, .run = cli__run_replication_show },
        { .name = "replication wait", .synopsis = "BUCKET[/PREFIX]", .summary = "wait until all changes have reached the destination",
          .details = "With --until-now, the permission to list the prefix is enough. Without it, the command requires an\n"
                     "administrator, and may never finish while clients keep writing.\n"
                     "Exit code 4: the objects have arrived, but the destination has refused the listed settings or accounts.",
          .examples = "  orlop replication wait ais://data --max-wait 10m\n"
                      "  orlop replication wait ais://runs/llm/ --until-now",
          .options = replication_wait_options, .min_args = 1, .max_args = 1, .complete = CLI_BUCKET, .run = cli__run_replication_wait },
        { .name = "replication verify", .synopsis = "BUCKET", .summary = "compare a bucket with its destination, and list the differences",
          .details = "It compares versions and their metadata, reads no object data and changes nothing. Changes in the\n"
                     "backlog count as differences. Exits with code 1 if there are any.",
          .examples = "  orlop replication verify ais://data",
          .min_args = 1, .max_args = 1, .complete = CLI_BUCKET, .run = cli__run_replication_verify },
        { .name = "replication resync", .synopsis = "BUCKET", .summary = "compare a bucket with its destination in the background, and repair the differences",
          .examples = "  orlop replication resync ais://data",
          .options = cli__replication_resync_options, .min_args = 1, .max_args = 1, .complete = CLI_BUCKET, .run = cli__run_replication_resync },
        { .name = "replication rm", .synopsis = "BUCKET", .summary = "stop replicating a bucket",
          .details = "Changes in the backlog are not sent. The destination keeps its objects, and stays read-only until it is\n"
                     "promoted.",
          .examples = "  orlop replication rm ais://data",
          .options = dry_run_options, .min_args = 1, .max_args = 1, .complete = CLI_BUCKET, .run = cli__run_replication_rm },
        { .name = "replication promote", .synopsis = "BUCKET | --all", .summary = "make a replica writable, and refuse further changes from its source",
          .details = "Run it at the destination. The source need not be reachable.",
          .examples = "  orlop replication promote ais://data",
          .options = cli__replication_promote_options, .max_args = 1, .complete = CLI_BUCKET, .run = cli__run_replication_promote },
        { .name = "replication demote", .synopsis = "BUCKET", .summary = "make a bucket read-only, so that it can become a replica",
          .details = "The next source that is set up for it may delete the versions which that source lacks. The bucket's own\n"
                     "replication goes on until you remove it.",
          .examples = "  orlop replication demote ais://data --force",
          .options = demote_options, .min_args = 1, .max_args = 1, .complete = CLI_BUCKET, .run = cli__run_replication_demote },
        { .name = "replication failback", .synopsis = "BUCKET s3://BUCKET | --all", .summary = "return a promoted bucket to its former source",
          .details = "Run it at the promoted site. It merges the writes and deletes of both sites, lists conflicts, makes the\n"
                     "former source writable, and restores the original replication. Both buckets are read-only meanwhile.",
          .examples = "  orlop replication failback ais://data s3://data --aws-profile site-a --dry-run",
          .options = cli__replication_failback_options, .max_args = 2, .complete = CLI_BUCKET,
          .run = cli__run_replication_failback },
        { .name = "login", .synopsis = "[USER]", .summary = "get a bearer token with a password or through OpenID Connect",
          .section = "Users and credentials",
          .details = "Without USER, you sign in with a browser at the cluster's issuer.\n"
                     "Prints the token. Its permissions follow the user's roles. Treat it as a password.\n"
                     "With --save, or if the output is a terminal, later commands for the same profile or endpoint use it.",
          .examples = "  orlop login alice --save\n"
                      "  (umask 077; orlop login alice > alice.token)\n"
                      "  orlop --token-file alice.token ls\n"
                      "  (umask 077; orlop login --issuer https://id.example --client orlop > me.token)",
          .options = login_options, .max_args = 1, .run = cli__run_login },
        { .name = "logout", .synopsis = "[FILE]", .summary = "revoke your own token on all nodes",
          .details = "Without FILE, ends the saved login. FILE contains a token, as printed by \"orlop login\".",
          .examples = "  orlop logout alice.token",
          .max_args = 1, .complete = CLI_FILE, .run = cli__run_logout },
        { .name = "profile set", .synopsis = "NAME URL", .summary = "save a cluster's address under a name",
          .details = "Also saves the paths of --ca-file, --token-file, --cert and --key. A new URL discards them, and the saved login.\n"
                     "Select the profile with --profile, ORLOP_PROFILE or \"orlop profile use\".",
          .examples = "  orlop profile set prod https://node1:8080 --ca-file ca.pem\n"
                      "  orlop profile set prod https://node1:8080 --cert alice.pem --key alice.key",
          .options = profile_set_options, .min_args = 2, .max_args = 2, .offline = true, .run = cli__run_profile_set },
        { .name = "profile use", .synopsis = "NAME", .summary = "make a profile the default",
          .details = "The default applies unless an option or the environment names an endpoint or a profile.",
          .examples = "  orlop profile use prod",
          .min_args = 1, .max_args = 1, .offline = true, .run = cli__run_profile_use },
        { .name = "profile ls", .synopsis = "", .summary = "list the profiles; * marks the default",
          .examples = "  orlop profile ls",
          .offline = true, .run = cli__run_profile_ls },
        { .name = "profile rm", .synopsis = "NAME", .summary = "delete a profile and its saved login",
          .examples = "  orlop profile rm prod",
          .options = dry_run_options, .min_args = 1, .max_args = 1, .offline = true, .run = cli__run_profile_rm },
        { .name = "whoami", .synopsis = "", .summary = "show the user and permissions of the current token",
          .examples = "  orlop --token-file alice.token whoami",
          .run = cli__run_whoami },
        { .name = "can", .synopsis = "[USER] ACCESS BUCKET[/OBJECT]", .summary = "check whether a user has a permission on a bucket or object, and why",
          .details = "Without USER, it lists everybody who has the permission.\n"
                     "USER may also be an access key. ACCESS is a permission such as GET, PUT, DELETE-OBJECT or\n"
                     "LIST-OBJECTS, or an action of S3 such as s3:PutObjectTagging. Without OBJECT the question is about\n"
                     "all objects, and with a final slash about all objects in that folder. For a listing, OBJECT is\n"
                     "the prefix. Condition keys that depend on the request have no value, except with --from and\n"
                     "--tls; the output names those that a policy asked for.\n"
                     "Exit code 1: at least one of the two APIs denies it.",
          .examples = "  orlop can alice PUT ais://data\n"
                      "  orlop can alice GET ais://data/team-a/train.tar",
          .options = can_options, .min_args = 2, .max_args = 3, .run = cli__run_can },
        { .name = "user add", .synopsis = "NAME", .summary = "create a user",
          .details = "Without --password-file, a password is generated and printed once. Existing S3 keys of that name are\n"
                     "from then on limited to the user's roles. The first user makes an open node require credentials, so\n"
                     "that user must be an administrator with a password.",
          .examples = "  orlop user add root --admin\n"
                      "  orlop user add alice --role readers --role writers",
          .options = user_options, .min_args = 1, .max_args = 1, .run = cli__run_user_add },
        { .name = "user set", .synopsis = "NAME", .summary = "change a user's password, roles or policy",
          .details = "--role, --admin and --no-roles replace all of the user's roles. Without them the roles are unchanged.\n"
                     "A new password invalidates the user's tokens and temporary keys.",
          .examples = "  orlop user set alice --role readers\n"
                      "  orlop user set alice --password-file ./password",
          .options = user_set_options, .min_args = 1, .max_args = 1, .run = cli__run_user_set },
        { .name = "user ls", .synopsis = "", .summary = "list users, people who have signed in, and their roles",
          .examples = "  orlop user ls",
          .run = cli__run_user_ls },
        { .name = "user disable", .synopsis = "NAME...", .summary = "refuse all credentials of users without deleting them",
          .details = "NAME is a user of the cluster, or ISSUER:NAME with a person's login name, email address or ID.\n"
                     "Their running jobs are stopped. If nobody of that name has signed in, the command blocks the name but fails.",
          .examples = "  orlop user disable alice corp:leo",
          .options = user_disable_options, .min_args = 1, .max_args = 1000, .run = cli__run_user_switch },
        { .name = "user enable", .synopsis = "NAME...", .summary = "accept the credentials of disabled users again",
          .examples = "  orlop user enable alice",
          .min_args = 1, .max_args = 1000, .run = cli__run_user_switch },
        { .name = "user rm", .synopsis = "NAME...", .summary = "delete users and their S3 keys",
          .details = "Their tokens and temporary keys stop working at once. A person of an issuer also stays disabled.",
          .examples = "  orlop user rm alice",
          .options = dry_run_options, .min_args = 1, .max_args = 1000, .run = cli__run_user_rm,
          .preview = cli__preview_user_rm },
        { .name = "user release", .synopsis = "NAME...", .summary = "let somebody else have a name, with the rights that it was given",
          .details = "A name in an ACL, a bucket policy or a bucket's owner stays reserved for the local user or the provider\n"
                     "that it meant. After this command, whoever has the name next gets those rights. NAME is a user, ISSUER:\n"
                     "for an issuer's name, a provider's URL for all of its names, or * for names without a prefix in general.\n"
                     "*: ends the search for the names of removed providers that follows an upgrade.",
          .examples = "  orlop user release carol dave\n"
                      "  orlop user release corp:",
          .min_args = 1, .max_args = 1000, .run = cli__run_user_release },
        { .name = "role add", .synopsis = "NAME", .summary = "create a role: a named set of permissions",
          .details = "Every role also allows viewing the cluster and listing bucket names. A change to a role applies to\n"
                     "tokens and keys immediately.",
          .examples = "  orlop role add readers --bucket data=ro\n"
                      "  orlop role add owners --all rw,CREATE-BUCKET,DESTROY-BUCKET",
          .options = role_options, .min_args = 1, .max_args = 1, .run = cli__run_role_add },
        { .name = "role set", .synopsis = "NAME", .summary = "replace a role's permissions",
          .details = "The options replace all of the role's bucket rules, cluster rules, groups and --etl. The role keeps its policy\n"
                     "unless you give --policy, --prefix or --no-policy.",
          .examples = "  orlop role set readers --bucket data,models=ro",
          .options = role_set_options, .min_args = 1, .max_args = 1, .run = cli__run_role_set,
          .preview = cli__preview_role_set },
        { .name = "role ls", .synopsis = "", .summary = "list roles and their permissions",
          .examples = "  orlop role ls",
          .run = cli__run_role_ls },
        { .name = "role rm", .synopsis = "NAME...", .summary = "delete roles and remove them from their users",
          .examples = "  orlop role rm readers",
          .options = dry_run_options, .min_args = 1, .max_args = 1000, .run = cli__run_role_rm,
          .preview = cli__preview_role_rm },
        { .name = "role release", .synopsis = "NAME...", .summary = "let a new role have a reserved name, with the rights that it was given",
          .details = "A restored, replicated or imported bucket policy reserves the names of the roles that this cluster lacks.\n"
                     "After this command, the next role of that name gets those rights.",
          .examples = "  orlop role release analysts",
          .min_args = 1, .max_args = 1000, .run = cli__run_role_release },
        { .name = "issuer add", .synopsis = "NAME URL", .summary = "accept the tokens of an OpenID Connect issuer",
          .details = "URL is the claim iss of its tokens. --audience is required. The issuer's users and groups are called\n"
                     "NAME:USER and NAME:GROUP. The command fails if the primary cannot fetch the issuer's keys.",
          .examples = "  orlop issuer add corp https://id.example/realms/corp --audience orlop --admin-group storage",
          .options = issuer_options, .min_args = 2, .max_args = 2, .run = cli__run_issuer_add },
        { .name = "issuer set", .synopsis = "NAME", .summary = "change the settings of an issuer",
          .details = "Settings that you do not give are unchanged. An empty value removes a claim, group or CA.",
          .examples = "  orlop issuer set corp --groups-claim resource_access.orlop.roles",
          .options = issuer_options, .min_args = 1, .max_args = 1, .run = cli__run_issuer_set },
        { .name = "issuer ls", .synopsis = "", .summary = "list the OpenID Connect issuers",
          .examples = "  orlop issuer ls",
          .run = cli__run_issuer_ls },
        { .name = "issuer rm", .synopsis = "NAME", .summary = "remove an issuer and the access keys of its users",
          .details = "Its tokens and temporary keys stop working at once, and its groups are removed from all roles.",
          .examples = "  orlop issuer rm corp",
          .options = dry_run_options, .min_args = 1, .max_args = 1, .run = cli__run_issuer_rm,
          .preview = cli__preview_issuer_rm },
        { .name = "token explain", .synopsis = "FILE", .summary = "show why a token is refused, or its user, groups and roles",
          .details = "FILE contains the token; - reads stdin. No other credentials are required. Exit code 1: it is refused.",
          .examples = "  orlop token explain alice.token",
          .min_args = 1, .max_args = 1, .complete = CLI_FILE, .run = cli__run_token_explain },
        { .name = "token make", .synopsis = "", .summary = "create and sign a bearer token",
          .details = "The token is valid for anyone who has it, until it expires. Treat it as a password. Every token also\n"
                     "allows viewing the cluster and listing bucket names.",
          .examples = "  orlop token make --key ./key --user ci --bucket data=rw --bucket models=ro > ci.token\n"
                      "  orlop --token-file ci.token ls ais://data",
          .options = token_make_options, .run = cli__run_token_make },
        { .name = "token show", .synopsis = "FILE", .summary = "decode a bearer token without verifying its signature",
          .examples = "  orlop token show ci.token",
          .min_args = 1, .max_args = 1, .complete = CLI_FILE, .offline = true, .run = cli__run_token_show },
        { .name = "token revoke", .synopsis = "FILE...", .summary = "revoke bearer tokens on all nodes",
          .examples = "  orlop token revoke ci.token",
          .min_args = 1, .max_args = 100, .complete = CLI_FILE, .run = cli__run_token_revoke },
        { .name = "s3 key add", .synopsis = "[USER]", .summary = "create an S3 access key for a user, or for yourself",
          .details = "The secret key is shown only once. The key works on all nodes when the command returns. Once a\n"
                     "cluster has a key or a user, both APIs require credentials.\n"
                     "A policy narrows what the user may do. If there is no such user, the key may do what its policy\n"
                     "allows. Without a policy it has full control of all buckets that have no other owner, which a\n"
                     "cluster with users refuses unless you give --yes.",
          .examples = "  orlop s3 key add training\n"
                      "  eval \"$(orlop s3 key add --format env)\"\n"
                      "  orlop s3 key add team-a --prefix data/team-a/=rw --expires 720h\n"
                      "  orlop s3 key add ci --access-key CI --secret-file ./secret",
          .options = s3_key_options, .max_args = 1, .run = cli__run_s3_key_add },
        { .name = "s3 key rotate", .synopsis = "ACCESS-KEY", .summary = "replace an S3 access key with a new one",
          .details = "The new key has the same user, policy and lifetime. Its secret is shown only once.",
          .examples = "  orlop s3 key rotate ACCESS-KEY --grace 24h",
          .options = rotate_key_options, .min_args = 1, .max_args = 1, .run = cli__run_s3_key_rotate },
        { .name = "s3 key disable", .synopsis = "ACCESS-KEY...", .summary = "refuse S3 access keys without deleting them",
          .examples = "  orlop s3 key disable ACCESS-KEY",
          .min_args = 1, .max_args = 1000, .run = cli__run_s3_key_switch },
        { .name = "s3 key enable", .synopsis = "ACCESS-KEY...", .summary = "accept disabled S3 access keys again",
          .examples = "  orlop s3 key enable ACCESS-KEY",
          .min_args = 1, .max_args = 1000, .run = cli__run_s3_key_switch },
        { .name = "s3 key ls", .synopsis = "[USER]", .summary = "list the S3 access keys of the cluster or of one user",
          .details = "The columns are the access key, its user and its creation time.\n"
                     "Keys from a node's environment or --s3-keys file are local to that node and are not listed.",
          .examples = "  orlop s3 key ls training",
          .max_args = 1, .run = cli__run_s3_key_ls },
        { .name = "s3 key rm", .synopsis = "ACCESS-KEY...", .summary = "delete S3 access keys on all nodes",
          .details = "Temporary keys that were obtained with a deleted key end with it.",
          .examples = "  orlop s3 key rm ACCESS-KEY",
          .options = dry_run_options, .min_args = 1, .max_args = 1000, .run = cli__run_s3_key_rm,
          .preview = cli__preview_key_rm },
        { .name = "s3 kms add", .synopsis = "NAME...", .summary = "create named encryption keys for SSE-KMS",
          .details = "Clients select a key with x-amz-server-side-encryption-aws-kms-key-id. Keys cannot be deleted,\n"
                     "because objects may still depend on them.",
          .examples = "  orlop s3 kms add training",
          .min_args = 1, .max_args = 1000, .run = cli__run_s3_kms_add },
        { .name = "s3 kms ls", .synopsis = "", .summary = "list the named encryption keys",
          .examples = "  orlop s3 kms ls",
          .run = cli__run_s3_kms_ls },
        { .name = "etl add", .synopsis = "NAME -- COMMAND [ARGUMENT...]", .summary = "define a program that transforms objects as they are read",
          .section = "Transformations (ETL)",
          .details = "The program reads an object from standard input and writes the result to standard output. The file\n"
                     "given to orlopd --etl must allow it. The built-in transformers are @archive, @audio, @image and\n"
                     "@tokens. A path that ends in .so is a shared library with a C function.\n"
                     "Apply it with \"orlop etl run\", or with --etl of get, cat and get-batch. \"{}\" in an argument is\n"
                     "replaced by their --args or --etl-args. A command drops an object by exiting with 99 and no output.",
          .examples = "  orlop etl add thumb @image 224x224\n"
                      "  orlop etl add grey -- convert - -colorspace gray jpg:-",
          .options = etl_add_options, .min_args = 1, .max_args = 200, .run = cli__run_etl_add },
        { .name = "etl run", .synopsis = "NAME SOURCE DESTINATION", .summary = "transform the objects of a bucket or prefix, and store the results",
          .details = etl_run_details,
          .examples = "  orlop etl run thumb ais://photos ais://thumbs --ext png=jpg\n"
                      "  orlop etl run thumb ais://data/shards/ ais://data/small/ --members jpg",
          .options = etl_run_options, .min_args = 3, .max_args = 3, .complete = CLI_URI, .run = cli__run_etl_run },
        { .name = "etl failures", .synopsis = "JOB", .summary = "list every object that an ETL job could not transform, with the reason",
          .details = "A target forgets its part of the list when it restarts. The exit status is then 4.",
          .examples = "  orlop etl failures Jz68b7il0",
          .min_args = 1, .max_args = 1, .run = cli__run_etl_failures },
        { .name = "etl list", .alias = "etl ls", .synopsis = "", .summary = "list ETLs",
          .examples = "  orlop etl list",
          .run = cli__run_etl_list },
        { .name = "etl show", .synopsis = "NAME", .summary = "show an ETL's command, its state on each target, and recent failed objects",
          .examples = "  orlop etl show thumb",
          .min_args = 1, .max_args = 1, .run = cli__run_etl_show },
        { .name = "etl logs", .synopsis = "NAME", .summary = "show the output of an ETL's programs",
          .examples = "  orlop etl logs thumb",
          .min_args = 1, .max_args = 1, .run = cli__run_etl_logs },
        { .name = "etl stop", .synopsis = "NAME", .summary = "stop an ETL on all targets",
          .examples = "  orlop etl stop thumb",
          .min_args = 1, .max_args = 1, .run = cli__run_etl_stop },
        { .name = "etl start", .synopsis = "NAME", .summary = "start an ETL that was stopped or has failed",
          .examples = "  orlop etl start thumb",
          .min_args = 1, .max_args = 1, .run = cli__run_etl_start },
        { .name = "etl remove", .alias = "etl rm", .synopsis = "NAME", .summary = "stop and delete an ETL",
          .examples = "  orlop etl remove thumb",
          .options = dry_run_options, .min_args = 1, .max_args = 1, .run = cli__run_etl_remove,
          .preview = cli__preview_etl_rm },
        { .name = "fsck", .synopsis = "DIR...", .summary = "check the disks of a stopped node",
          .section = "Offline repair",
          .details = "Requires orlopd on this machine. Nothing is changed without --repair or --rebuild.\n"
                     "Exit codes: 0 clean or fully repaired, 1 something is corrupt, missing or lost, 2 the check could not run or was refused.",
          .examples = "  orlop fsck /data/disk1 /data/disk2",
          .options = fsck_options, .min_args = 1, .max_args = 1000, .complete = CLI_DIR, .offline = true, .run = cli__run_fsck },
        { .name = "control inspect", .synopsis = "STATE-DIR", .summary = "show a stopped node's Raft state",
          .examples = "  orlop control inspect /var/lib/orlop",
          .options = inspect_options, .min_args = 1, .max_args = 1, .complete = CLI_DIR, .offline = true, .run = cli__run_control },
        { .name = "control export", .synopsis = "STATE-DIR", .summary = "print a stopped node's cluster metadata as JSON lines",
          .examples = "  orlop control export /var/lib/orlop",
          .options = inspect_options, .min_args = 1, .max_args = 1, .complete = CLI_DIR, .offline = true, .run = cli__run_control },
        { .name = "control recover", .synopsis = "STATE-DIR", .summary = "make a stopped node the only voter after the majority is lost",
          .details = "Copies the state directory first. Stop all other voters and never start them with their old\n"
                     "directories; they must join as new nodes. Changes that only they knew about are lost. Without --yes,\n"
                     "only prints what it would do.\n"
                     "A node without a usable Raft log continues from its copy of the cluster metadata. Other such nodes\n"
                     "can be started afterwards with their directories, and vote again.",
          .examples = "  orlop control recover /var/lib/orlop --yes",
          .options = control_options, .min_args = 1, .max_args = 1, .complete = CLI_DIR, .offline = true, .run = cli__run_control },
        { .name = "completion", .synopsis = "bash|zsh|fish", .summary = "print a shell completion script",
          .section = "Other",
          .examples = "  source <(orlop completion bash)\n"
                      "  orlop completion fish > ~/.config/fish/completions/orlop.fish",
          .min_args = 1, .max_args = 1, .offline = true, .run = cli__run_completion },
        { .name = "help", .synopsis = "[COMMAND|GROUP]", .summary = "show the everyday commands, a group, or one command",
          .examples = "  orlop help --all\n"
                      "  orlop help bucket create",
          .options = help_options, .max_args = 4, .offline = true, .run = cli__run_help },
        { .name = "man", .synopsis = "", .summary = "print the manual page",
          .examples = "  orlop man | man -l -",
          .offline = true, .run = cli__run_man },
        { .name = "version", .synopsis = "", .summary = "print the version",
          .examples = "  orlop version",
          .offline = true, .run = cli__run_version },
};

void cli__table_use(void)
{
        cli_commands_set(commands, ARRAY_LEN(commands));
}
