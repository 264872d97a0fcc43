/* cli/object_options.h: the options of the commands on objects, and those that many commands share.
 * Only command.c includes it. */
#ifndef ORLOP_CLI_OBJECT_OPTIONS_H
#define ORLOP_CLI_OBJECT_OPTIONS_H

#include "cli/args.h"

// clang-format off
#define OPT_RECURSIVE(text) { 'r', "recursive", NULL, text, CLI_NOTHING }
#define OPT_JOBS { 'j', "jobs", "N", "number of parallel operations (default 16)", CLI_NOTHING }
#define OPT_PROGRESS                                                                                                   \
        { 0, "progress", NULL, "show progress even when stderr is not a terminal", CLI_NOTHING },                         \
        { 0, "no-progress", NULL, "do not show progress", CLI_NOTHING }
#define OPT_UPLOAD                                                                                                     \
        { 0, "checksum", "TYPE", "checksum for the server to verify: xxhash2, crc32c, md5, sha256, sha512 or none", CLI_NOTHING }, \
        { 0, "part-size", "SIZE", "use multipart upload with parts of this size (default: 64MiB, for files above 256MiB)", CLI_NOTHING }, \
        { 0, "content-type", "TYPE", "content type (default: that of a source object, or by the extension of the object name)", CLI_NOTHING }, \
        { 0, "custom", "KEY=VALUE", "custom metadata; may be repeated. S3 clients see only x-amz-meta-NAME and headers such as cache-control", CLI_NOTHING }
#define OPT_DRY_RUN { 'n', "dry-run", NULL, "only print what would be done", CLI_NOTHING }
#define OPT_FILTER                                                                                                     \
        { 0, "include", "PATTERN", "only files or directories that match, such as '*.jpg'; may be repeated", CLI_NOTHING }, \
        { 0, "exclude", "PATTERN", "leave out files or directories that match, even if included; may be repeated", CLI_NOTHING }, \
        { 0, "exclude-from", "FILE", "read patterns for --exclude from FILE, one per line; may be repeated", CLI_FILE }
#define OPT_LINKS                                                                                                      \
        { 0, "follow-links", NULL, "upload the directories outside of the source to which symbolic links lead", CLI_NOTHING }, \
        { 0, "skip-links", NULL, "leave out symbolic links to directories outside of the source", CLI_NOTHING }
#define OPT_RANGE { 0, "range", "A-B", "read bytes A to B; A- reads from A to the end, -N the last N bytes", CLI_NOTHING }
#define OPT_ARCHPATH { 0, "archpath", "NAME", "read one member of an archive (tar, tgz, tar.lz4, zip)", CLI_NOTHING }
#define OPT_NO_VERIFY { 0, "no-verify", NULL, "do not verify the checksum", CLI_NOTHING }
#define OPT_WAIT { 'w', "wait", NULL, "wait until the job has finished", CLI_NOTHING }
#define OPT_NO_REBALANCE { 0, "no-rebalance", NULL, "do not start a rebalance now", CLI_NOTHING }
#define OPT_NODE { 0, "node", "ID", "apply to this node only", CLI_NOTHING }

static const struct cli_option ls_options[] = {
        OPT_RECURSIVE("list all objects instead of one directory level"),
        { 'l', "long", NULL, "also show size, modification time, version and checksum", CLI_NOTHING },
        { 0, "prefix", "TEXT", "only names with this prefix, relative to the URI", CLI_NOTHING },
        { 0, "start-after", "NAME", "only names that sort after NAME", CLI_NOTHING },
        { 0, "cached", NULL, "only the cached objects of a cloud bucket; works without the cloud", CLI_NOTHING },
        { 's', "summary", NULL, "print object and byte counts instead of names", CLI_NOTHING },
        { 0 },
};
static const struct cli_option put_options[] = {
        OPT_RECURSIVE("upload directories recursively"), OPT_FILTER, OPT_LINKS, OPT_DRY_RUN,
        OPT_JOBS, OPT_UPLOAD, OPT_PROGRESS, { 0 },
};
#define OPT_ETL \
        { 0, "etl", "NAME", "read through this ETL, or several separated by commas", CLI_NOTHING }, \
        { 0, "etl-args", "TEXT", "the argument for the first ETL", CLI_NOTHING }
static const struct cli_option get_options[] = {
        OPT_RECURSIVE("all objects whose names begin with the URI"), OPT_FILTER, OPT_DRY_RUN,
        OPT_JOBS, OPT_RANGE, OPT_ARCHPATH, OPT_ETL, OPT_NO_VERIFY, OPT_PROGRESS, { 0 },
};
static const struct cli_option cat_options[] = { OPT_RANGE, OPT_ARCHPATH, OPT_ETL, OPT_NO_VERIFY, { 0 } };
static const struct cli_option get_batch_options[] = {
        { 0, "from", "FILE", "read names from FILE (- for stdin), one per line; NAME<tab>PATH selects an archive member", CLI_FILE },
        { 0, "format", "TYPE", "tar, tgz, tar.lz4 or zip (default: from the file name, otherwise tar)", CLI_NOTHING },
        { 0, "missing-ok", NULL, "return missing objects as empty members under __404__/ instead of failing", CLI_NOTHING },
        OPT_ETL, OPT_DRY_RUN,
        { 0 },
};
static const struct cli_option rm_options[] = {
        OPT_RECURSIVE("all objects in a bucket or directory"),
        { 'g', "glob", NULL, "all objects whose names match the wildcards *, **, ? and [a-z]", CLI_NOTHING },
        { 'f', "force", NULL, "do not ask for confirmation; ignore missing objects", CLI_NOTHING },
        { 0, "all-versions", NULL, "permanently delete all versions and delete markers of the named objects", CLI_NOTHING },
        { 0, "older-than", "DURATION", "with -r or --glob, only objects written at least this long ago, such as 30d", CLI_NOTHING },
        OPT_JOBS,
        OPT_PROGRESS,
        OPT_FILTER,
        OPT_DRY_RUN,
        { 0 },
};
static const struct cli_option cp_options[] = {
        OPT_RECURSIVE("include everything under a directory or prefix"), OPT_FILTER, OPT_LINKS, OPT_DRY_RUN,
        OPT_JOBS, OPT_UPLOAD, OPT_NO_VERIFY, OPT_PROGRESS, { 0 },
};
static const struct cli_option mv_options[] = {
        OPT_RECURSIVE("include everything under a directory"), OPT_FILTER, OPT_DRY_RUN,
        { 'f', "force", NULL, "do not ask for confirmation (the default)", CLI_NOTHING },
        OPT_JOBS, OPT_UPLOAD, OPT_NO_VERIFY, OPT_PROGRESS,
        { 0 },
};
static const struct cli_option find_options[] = {
        { 0, "name", "PATTERN", "the last part of the name matches, such as '*.jpg'", CLI_NOTHING },
        { 0, "larger", "SIZE", "larger than this size, such as 100MiB", CLI_NOTHING },
        { 0, "smaller", "SIZE", "smaller than this size", CLI_NOTHING },
        { 0, "newer-than", "DURATION", "written less than this long ago, such as 12h or 7d", CLI_NOTHING },
        { 0, "older-than", "DURATION", "written at least this long ago", CLI_NOTHING },
        OPT_FILTER,
        { 'l', "long", NULL, "also show size and modification time", CLI_NOTHING },
        { '0', "print0", NULL, "end each URI with a NUL byte, for xargs -0", CLI_NOTHING },
        { 0 },
};
static const struct cli_option share_options[] = {
        { 0, "expires", "DURATION", "lifetime of the link (default 1h, at most 7d)", CLI_NOTHING },
        { 0, "upload", NULL, "a link that writes the object with PUT, as in curl -T FILE LINK", CLI_NOTHING },
        { 0 },
};
static const struct cli_option shard_create_options[] = {
        { 0, "size", "SIZE", "start a new shard after this much data (default 256MiB)", CLI_NOTHING },
        { 0, "overwrite", NULL, "replace existing shards", CLI_NOTHING },
        { 0, "dot", "first|last", "the dot of a file name at which a sample's name ends; with last, cat.7.jpg is stored as cat_7.jpg", CLI_NOTHING },
        { 0, "shuffle", NULL, "pack the samples in a random order, so that each shard has a mix of all folders", CLI_NOTHING },
        { 0, "seed", "N", "choose another order for --shuffle (default 0)", CLI_NOTHING },
        OPT_FILTER, OPT_LINKS, OPT_DRY_RUN, OPT_PROGRESS,
        { 0 },
};
static const struct cli_option shard_sort_options[] = {
        { 0, "by", "ORDER", "name (default), shuffle, md5, or the extension of a member that holds the key, such as .cls", CLI_NOTHING },
        { 0, "key-type", "TYPE", "compare that member as a string (default), an int or a float", CLI_NOTHING },
        { 0, "reverse", NULL, "sort in decreasing order", CLI_NOTHING },
        { 0, "seed", "N", "make a shuffle repeatable", CLI_NOTHING },
        { 0, "size", "SIZE", "size of each new shard (default 256MiB)", CLI_NOTHING },
        { 0, "missing-ok", NULL, "continue if some input shards do not exist", CLI_NOTHING },
        { 0, "dot", "first|last", "the dot of a member's name at which a sample's name ends; required for names such as cat.7.jpg", CLI_NOTHING },
        { 0, "allow-missing-end", NULL, "accept a TAR without an end marker, which some writers omit", CLI_NOTHING },
        { 'n', "dry-run", NULL, "read and order the samples, but store nothing", CLI_NOTHING },
        OPT_PROGRESS,
        { 0 },
};
static const struct cli_option shard_ls_options[] = {
        { 'l', "long", NULL, "also show sizes", CLI_NOTHING },
        { 0 },
};
static const struct cli_option sync_options[] = {
        { 0, "delete", NULL, "delete files or objects that exist only at the destination", CLI_NOTHING },
        { 'n', "dry-run", NULL, "only print what would be copied and deleted", CLI_NOTHING },
        { 'f', "force", NULL, "allow --delete when the source is empty", CLI_NOTHING },
        { 0, "exact", NULL, "read and compare objects that have no comparable checksum (the default)", CLI_NOTHING },
        OPT_JOBS,
        OPT_PROGRESS,
        OPT_FILTER,
        OPT_LINKS,
        { 0 },
};
// clang-format on

#endif
