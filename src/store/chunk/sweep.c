/* store/chunk/sweep.c: see sweep.h.
 *
 * The guests that are not in flight are listed first, and the records of their home are read afterwards. A record never
 * gains a file that is not in flight, so a listed file that no record has stays unused for ever. */
#include "store/chunk/sweep.h"
#include "store/chunk/disks.h"
#include "store/chunk/release.h"
#include "store/commit/commit.h"
#include "store/content/identity.h"
#include "store/disks/calls.h"
#include "store/disks/trash.h"
#include "store/readers.h"
#include "store/upload/upload.h"

#define SUSPECTS_MAX (1u << 19) /* 24 MiB; the records are read once for so many */

struct suspect {
        struct content_id id;
        uint64_t bytes;
        bool used;
};

struct sweep {
        struct mountpath *home, *disk; /* disk: the one that is being listed */
        struct buf suspects;
        uint64_t files, bytes;
};

static int by_id(const void *a, const void *b)
{
        return memcmp(a, b, sizeof(struct content_id));
}

static void mark_used(void *sweep, struct str chunks)
{
        const struct sweep *w = sweep;
        for (struct record_chunk c; record_chunk_next(&chunks, &c);) {
                struct suspect *found =
                        bsearch(&c.id, w->suspects.p, w->suspects.n / sizeof(*found),
                                sizeof(*found), by_id);
                if (found)
                        found->used = true;
        }
}

/* A record that cannot be read may refer to any file, so it is an error. */
static struct err *mark_records(struct sweep *w)
{
        struct records_iter *it;
        struct err *e = NULL;
        TRY(records_iter_new(w->home->records, RECORDS_OBJECTS, STR_NONE, STR_NONE, true, &it));
        for (records_iter_seek(it, STR_NONE); !e && records_iter_valid(it); records_iter_next(it)) {
                struct record r;
                bool stops =
                        atomic_load(&w->home->store->stopping) || atomic_load(&w->home->closing);
                e = stops ? err_static(ERR_CANCELLED)
                          : record_decode(records_iter_key(it), records_iter_value(it), &r);
                if (!e)
                        mark_used(w, r.chunks);
        }
        e = err_first(e, records_iter_error(it));
        records_iter_free(it);
        return e;
}

static bool has_unused(const struct sweep *w)
{
        const struct suspect *all = (const struct suspect *)w->suspects.p;
        for (size_t i = 0; i < w->suspects.n / sizeof(*all); i++)
                if (!all[i].used)
                        return true;
        return false;
}

struct err *sweep_barrier(struct mountpath *home)
{
        AUTO_SET struct mp_set *set = store__set_enter(home->store);
        const struct commit_row nothing = { RECORDS_META, STR("sweep"), STR_NONE, true };
        for (unsigned i = 0; i < set->nall; i++)
                if (set->mp[i] == home)
                        return store__commit_rows(home, &nothing, 1, false);
        return err_static(ERR_CANCELLED);
}

static struct err *judge(struct sweep *w)
{
        struct suspect *all = (struct suspect *)w->suspects.p;
        size_t n = w->suspects.n / sizeof(*all);
        if (n == 0)
                return NULL;
        qsort(all, n, sizeof(*all), by_id);
        /* The second round sees commits whose outcome was unknown. A power cut cannot undo what a barrier has covered. */
        for (int round = 0; round < 2 && has_unused(w); round++) {
                TRY(mark_records(w));
                if (has_unused(w))
                        TRY(sweep_barrier(w->home));
        }
        readers_each(&w->home->store->readers, mark_used, w);
        for (size_t i = 0; i < n; i++) {
                AUTO_MOUNTPATH struct mountpath *disk =
                        all[i].used ? NULL : chunk_disk_enter(w->home, all[i].id);
                if (!disk)
                        continue;
                TRY(disk_remove(disk, all[i].id));
                w->files++;
                w->bytes += all[i].bytes;
        }
        buf_clear(&w->suspects);
        return NULL;
}

static struct err *add_suspect(void *sweep, struct content_id id, const struct stat *st)
{
        struct sweep *w = sweep;
        const struct suspect one = { { id.hi, id.lo, w->disk->digest, id.home },
                                     (uint64_t)st->st_size,
                                     false };
        if (atomic_load(&w->home->store->stopping))
                return err_static(ERR_CANCELLED);
        if (content_in_flight(w->disk->contents, id))
                return NULL;
        buf_add(&w->suspects, &one, sizeof(one));
        TRY(buf_err(&w->suspects));
        return w->suspects.n / sizeof(one) == SUSPECTS_MAX ? judge(w) : NULL;
}

static struct err *sweep_disks(struct sweep *w)
{
        struct store *s = w->home->store;
        enum mountpath_lacks lacks;
        TRY(mountpath_lacks(w->home->orlop_fd, &lacks));
        if (lacks != LACKS_NOTHING) /* fsck --rebuild needs the files */
                return NULL;
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) {
                AUTO_MOUNTPATH struct mountpath *disk = mountpath_enter(s->mp[i]) ? s->mp[i] : NULL;
                w->disk = disk;
                if (disk && disk != w->home && !atomic_load(&disk->hangs_ns))
                        TRY(content_each_guest(disk->contents, w->home->digest, add_suspect, w));
        }
        return judge(w);
}

struct err *chunks_sweep(struct mountpath *home, uint64_t *files, uint64_t *bytes)
{
        struct sweep w = { .home = home };
        struct err *e = atomic_load(&home->store->nmp) > 1 ? sweep_disks(&w) : NULL;
        buf_fini(&w.suspects);
        if (!e)
                e = chunks_unmark_released(home);
        *files += w.files;
        *bytes += w.bytes;
        if (w.files > 0)
                store__trash_kick(home->store);
        return e;
}

void chunks_sweep_if_due(struct mountpath *home)
{
        uint64_t due = atomic_load(&home->store->joined) + 1, files = 0, bytes = 0;
        if (atomic_load(&home->swept) == due || !mountpath_enter(home))
                return;
        struct err *e = chunks_sweep(home, &files, &bytes);
        mountpath_leave(home);
        atomic_store(&home->swept, due);
        if (err_code(e) == ERR_CANCELLED)
                err_free(e);
        else
                log_err(LOG_WARN, LOG_FOLDER, e,
                        "%s: unused chunks on other disks stay until the next cleanup", home->path);
}
