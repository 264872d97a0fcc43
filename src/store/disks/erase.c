/* store/disks/erase.c: see store/erase.h.
 *
 * Deleted data can be in the trash, the journal, the tables and the blob files. Each of those files
 * is replaced by a new one; nothing is overwritten. RocksDB's C interface does not report whether a
 * compaction did its work, so the proof is that no file from before it is left in the directory. */
#include "store/erase.h"

#include "os/clock.h"
#include "os/stop.h"
#include "store/chunk/sweep.h"
#include "store/disks/reclaim.h"
#include "store/disks/trash.h"

#define POLL_NS (NS_PER_SEC / 20)
#define PATIENCE_NS (120 * NS_PER_SEC) /* for a scan that still reads a replaced file */
#define DELETION_NS (2 * NS_PER_SEC)   /* RocksDB deletes replaced files in the background */

struct erasing {
        struct mountpath *mp;
        uint64_t newest; /* the files up to this number must go */
};

static struct err *check_running(const struct erasing *x)
{
        if (atomic_load(&x->mp->store->stopping) || stop_requested())
                return err_static(ERR_CANCELLED);
        if (atomic_load(&x->mp->closing) || atomic_load(&x->mp->state) != MOUNTPATH_ACTIVE ||
            atomic_load(&x->mp->hangs_ns) != 0)
                return err_new(ERR_UNAVAILABLE, "the disk is out of service");
        return NULL;
}

static struct err *await_background(struct erasing *x)
{
        TRY(sweep_barrier(
                x->mp)); /* the files of an unsynced delete are discarded after the sync */
        uint64_t ticket = store__work_ticket(x->mp);
        for (; !store__work_is_done(x->mp, ticket); clock_sleep_ns(POLL_NS))
                TRY(check_running(x));
        return NULL;
}

static struct err *oldest_file(const struct erasing *x, bool of_blobs, uint64_t *ret)
{
        struct records_ages ages;
        TRY(records_ages(x->mp->records, &ages));
        *ret = of_blobs ? ages.oldest_blob : ages.oldest_table;
        return NULL;
}

static struct err *compact_tables(const struct erasing *x)
{
        for (enum records_family f = 0; f < RECORDS_FAMILIES; f++) {
                TRY(check_running(x));
                if (!reclaim_may_compact(x->mp, f, 0))
                        return err_new(ERR_NO_SPACE,
                                       "the disk is too full to compact its database");
                TRY(records_compact_all(x->mp->records, f));
        }
        return NULL;
}

/* Repeats a step for as long as old files remain and their oldest one changes. */
static struct err *replace_files(const struct erasing *x, bool of_blobs)
{
        int64_t deadline = clock_mono_ns() + PATIENCE_NS;
        uint64_t oldest, before;
        TRY(oldest_file(x, of_blobs, &oldest));
        while (oldest <= x->newest) {
                TRY(check_running(x));
                int64_t began = clock_mono_ns();
                if (began > deadline)
                        return err_new(ERR_BUSY,
                                       "the file %06llu.%s of its database could not be replaced: "
                                       "the disk is too full, or a long scan still reads the file",
                                       (unsigned long long)oldest, of_blobs ? "blob" : "sst");
                if (of_blobs)
                        (void)reclaim_rewrite(x->mp);
                else
                        TRY(compact_tables(x));
                int64_t until = clock_mono_ns() + DELETION_NS;
                before = oldest;
                do {
                        clock_sleep_ns(POLL_NS);
                        TRY(oldest_file(x, of_blobs, &oldest));
                } while ((of_blobs ? oldest == before : oldest <= x->newest) &&
                         clock_mono_ns() < until);
                if (oldest != before)
                        deadline = clock_mono_ns() + PATIENCE_NS;
        }
        return NULL;
}

static struct err *erase_disk(struct erasing *x)
{
        struct mountpath *mp = x->mp;
        struct records_ages ages;
        uint64_t files, bytes;
        TRY(check_running(x));
        TRY(await_background(x));
        TRY(content_trash_empty(mp->contents, 0, UINT32_MAX, &files, &bytes));
        /* A full disk needs the blocks of its journal files for deletes. */
        if (atomic_load(&mp->starved) || !reclaim_may_compact(mp, RECORDS_SMALL, 0))
                return err_new(ERR_NO_SPACE, "the disk is too full to replace its journal");
        TRY(records_replace_journal(mp->records));
        TRY(records_ages(mp->records, &ages));
        x->newest = ages.newest;
        /* The keys go first, because the rewrite of a blob file copies every value that has a key. */
        TRY(replace_files(x, false));
        TRY(replace_files(x, true));
        return check_running(x);
}

/* Removing a bucket gives work to the disk's other task, and a chunk is passed on to the disk that
 * has it. So all disks finish their work twice before the first one is erased. */
static struct err *erase_or_await(struct erasing *x, bool erases)
{
        if (!mountpath_enter(x->mp))
                return atomic_load(&x->mp->detached)
                               ? NULL
                               : err_new(ERR_UNAVAILABLE,
                                         "the disk is out of service; enable or detach it");
        struct err *e;
        if (!erases) {
                e = await_background(x);
        } else if (store__set_erasing(x->mp, true)) {
                e = err_new(ERR_BUSY, "another erase is running");
        } else {
                e = erase_disk(x);
                (void)store__set_erasing(x->mp, false);
        }
        mountpath_leave(x->mp);
        return e;
}

struct err *store_erase(struct store *s)
{
        struct err *first = NULL;
        ASSERT_MAY_BLOCK();
        uint64_t joined = atomic_load(&s->joined);
        TRY(store_check_erasable(s));
        for (unsigned round = 0; round < 3; round++)
                for (unsigned i = 0; i < atomic_load(&s->nmp); i++) {
                        struct erasing x = { .mp = s->mp[i] };
                        struct err *e = erase_or_await(&x, round == 2);
                        if (e != NULL)
                                first = err_first(
                                        first,
                                        err_wrap(e, "deleted data may remain on %s", x.mp->path));
                }
        TRY(first);
        if (joined != atomic_load(&s->joined))
                return err_new(ERR_CONFLICT, "a disk was added during the erase: run it again");
        return store_check_erasable(s);
}
