/* cli/backup/restore.h: objects of a backup back into a cluster, this one or another.
 *
 * Workers take one list each: they ask the cluster what it has of those names, and write what is
 * missing. Nothing that differs is written over unless the user says so. */
#ifndef ORLOP_CLI_BACKUP_RESTORE_H
#define ORLOP_CLI_BACKUP_RESTORE_H

#include "cli/backup/list.h"
#include "cli/backup/store.h"
#include "cli/priv.h"

struct restoring {
        json_t *revive; /* the names of --revive */
        const struct cli *cli;
        struct vault *vault;
        struct cli_work work;
        struct manifest reader;
        bool overwrite, dry_run, settings, state;
        uint64_t differences; /* reported by the main thread */
        struct str prefix; /* only names that begin so */
        unsigned threads;

        /* the bucket that is being restored */
        const struct manifest_bucket *from;
        struct orlop_bucket to;
        bool is_new;      /* it was made for this, or would be: there is nothing in it */
        bool to_versions; /* it keeps versions */
        bool exact;       /* it takes the saved version IDs and dates */
        bool adds_quota;  /* it gets the saved quota after its objects */
        uint64_t moment;  /* versions that are younger do not count */
        unsigned shares;  /* of each list, for as many workers */

        atomic_uint busy;
        atomic_int fatal; /* exit code of what ends the bucket's restore */
        atomic_uint_fast64_t restored, bytes, there, kept, damaged;
};
/* Checks the cluster against r->from, and creates or configures r->to. Returns an exit code. */
int restore__open(struct restoring *r, const char *name);
/* Applies the settings that had to wait for the objects. */
int restore__close(struct restoring *r, const char *name);
/* A share (item->offset) of a list of r->from, whose index is item->number. A worker's function. */
int restore__list(struct cli_work *w, struct cli_item *item);

struct restore_wanted {
        const char *const *buckets; /* "BUCKET" or "BUCKET=NEWNAME" */
        unsigned n;                 /* 0: all of the backup */
        const char *id;             /* null: the newest one, */
        int64_t at_ns;              /* begun by then; 0: at any time */
        const char *prefix;         /* only names that begin so; null: all */
        bool overwrite, dry_run, state, settings, same_names;
};
struct restore_result {
        char id[BACKUP_ID_MAX];
        int64_t begun_ns, took_ns;
        uint64_t buckets, restored, bytes, there, kept, damaged;
        uint64_t state_made, state_kept, differences;
};
/* Prints what goes wrong; returns an exit code: PARTIAL when the result differs from the backup. */
int restore_run(struct cli *c, const struct cli_args *a, struct vault *v,
                const struct restore_wanted *w, struct restore_result *ret);

#endif
