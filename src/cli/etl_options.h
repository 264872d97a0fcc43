/* cli/etl_options.h: the options and help of "orlop etl add" and "orlop etl run", for the table in command.c. */
#ifndef ORLOP_CLI_ETL_OPTIONS_H
#define ORLOP_CLI_ETL_OPTIONS_H

#include "cli/object_options.h"

static const struct cli_option etl_add_options[] = {
        { 0, "image", "IMAGE",
          "run a web server from \"images\" in the --etl file instead of a command", CLI_NOTHING },
        { 0, "object-timeout", "DURATION", "time limit for one object (default 10s)", CLI_NOTHING },
        { 0, "init-timeout", "DURATION",
          "time limit for each start of the transformer (default 45s)", CLI_NOTHING },
        { 0, "workers", "N",
          "objects that a job sends at a time on each target (default: one per core)",
          CLI_NOTHING },
        { 0, "results", "BUCKET", "cache results in this bucket", CLI_BUCKET },
        { 0 },
};
static const struct cli_option etl_run_options[] = {
        { 0, "args", "TEXT", "the argument for the first ETL", CLI_NOTHING },
        { 0, "ext", "OLD=NEW", "change this extension in the names of results; may be repeated",
          CLI_NOTHING },
        { 0, "members", "EXT,...",
          "in shards, transform the members with these extensions and copy the others",
          CLI_NOTHING },
        { 0, "samples", NULL,
          "in shards, give each sample to the ETL as a TAR, and take a TAR back", CLI_NOTHING },
        { 0, "dot", "first|last",
          "with --members or --samples, the dot at which a sample's name ends; required for names "
          "such as cat.7.jpg",
          CLI_NOTHING },
        { 0, "allow-missing-end", NULL,
          "with --members or --samples, accept a TAR without an end marker", CLI_NOTHING },
        { 0, "all", NULL, "transform every object, and replace whatever has the name of a result",
          CLI_NOTHING },
        { 'n', "dry-run", NULL, "run the ETL, but only print what would be stored and deleted",
          CLI_NOTHING },
        { 0, "delete", NULL,
          "delete this ETL's results whose source is gone or has another result now", CLI_NOTHING },
        { 'f', "force", NULL, "allow --delete when the source is empty", CLI_NOTHING },
        OPT_FILTER,
        OPT_PROGRESS,
        { 0 },
};
static const char etl_run_details[] =
        "It transforms only objects that are new, have changed or "
        "have failed, or all of them if the ETL or its\n"
        "argument has changed. It continues after failures. NAME may "
        "list several ETLs, separated by commas.\n"
        "A result has the name of its source below the last slash of "
        "SOURCE, in the directory DESTINATION.\n"
        "Patterns match the names of sources. The results of excluded sources are never deleted.\n"
        "\n"
        "The exit status is 4 if some objects failed, 1 if all did "
        "or the job stopped, and 3 if there were none.";

#endif
