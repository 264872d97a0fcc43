/* cli/backup/save.h: a backup being made.
 *
 * The main thread lists the bucket and cuts it into units, at places that depend on names and
 * sizes alone; so a unit that has not changed gives the same list again, which the vault has.
 * Workers make the list of each unit: what a base (an earlier backup, or a run that was cut
 * short) has of the same birth is taken over; the rest is read from the cluster. */
#ifndef ORLOP_CLI_BACKUP_SAVE_H
#define ORLOP_CLI_BACKUP_SAVE_H

#include "cli/backup/list.h"
#include "cli/backup/store.h"
#include "cli/priv.h"
#include "os/thread.h"

#define BASES_MAX 8u

/* What became of a unit; guarded by the lock until it is ready. */
struct unit_done {
        bool ready;
        char hash[HASH_TEXT]; /* "": nothing was left of it */
        char *last;           /* heap; its last name, bytes */
        uint64_t objects, bytes;
};
struct saving {
        const struct cli *cli;
        struct vault *vault;
        struct cli_work work;
        const struct hashes *damaged;
        unsigned threads;

        /* the bucket that is being saved */
        struct orlop_bucket bucket;
        const char *uri;
        bool versions;
        const struct manifest_bucket *bases[BASES_MAX];
        unsigned nbases;

        struct mutex lock; /* guards what follows */
        struct unit_done *done;
        size_t ndone, cap_done;

        atomic_uint busy; /* units that have been handed out and are not ready */
        atomic_size_t busy_entries; /* of the busy units */
        atomic_int fatal; /* exit code of what ends the run */
        atomic_uint_fast64_t read, read_bytes, new_bytes, failed;
};
struct unit {
        struct saving *saving;
        size_t index;
        struct list list;
};
/* Makes a unit's list; ends the unit. A worker's function. */
int save__unit(struct cli_work *w, struct cli_item *item);
/* Ends the run: no further work is begun. Returns the code. */
int save__fatal(struct saving *s, int code);

/* What a run shall save. */
struct save_wanted {
        const char *const *uris;
        unsigned n;
        bool all; /* every bucket that lives here; then n is 0 */
        bool state, secrets;
};
struct save_result {
        char id[BACKUP_ID_MAX];
        uint64_t buckets, objects, bytes, read, read_bytes, new_bytes, failed;
        int64_t took_ns;
        unsigned keys_left; /* S3 keys without their secrets */
};
/* One backup. Prints what goes wrong; returns an exit code: PARTIAL when objects are missing in
 * it. */
int save_run(struct cli *c, const struct cli_args *a, struct vault *v, const struct save_wanted *w,
             struct save_result *ret);

#endif
