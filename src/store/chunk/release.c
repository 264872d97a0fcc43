/* store/chunk/release.c: see release.h.
 *
 * The home may return after all. Its directory on the guests' disk is therefore marked durably before the first guest is
 * deleted, and its records then count as complete only if their files exist (chunks_are_lacking()). */
#include "store/chunk/release.h"
#include "store/chunk/disks.h"
#include "store/disks/calls.h"
#include "store/disks/reads.h"
#include "store/disks/room.h"
#include "store/disks/trash.h"
#include "store/slices.h"
#include "store/upload/upload.h"

struct release {
        struct mountpath *disk;
        chunk_judge_fn *judge; /* null: the operator wants all to go */
        void *arg;
        bool covered;
        uint64_t joined; /* store.joined at the start */
        uint64_t marked; /* the home whose directory on `disk` was marked last */
        uint64_t files, bytes;
};

/* The bucket of the only record that ever had this file. 0: unknown, as for a link. */
static uint64_t bucket_of(struct mountpath *disk, struct content_id id)
{
        AUTO_BUF struct buf self = BUF_INIT;
        AUTO_ERR struct err *e = disk_read_self(disk, id, content_file_self, &self);
        struct buf_reader in = buf_reader_of(buf_str(&self));
        return !e && buf_get_u8(&in) == RECORD_SELF_CHUNK ? buf_get_u64(&in) : 0;
}

static struct err *check_detached(const struct release *w, const struct mp_set *set)
{
        struct store *s = w->disk->store;
        bool away = set->nunopened > 0 ||
                    (set->losses != 0 && atomic_load(&s->nreplicated) > 0 && !w->covered);
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++)
                away |= atomic_load(&s->mp[i]->state) != MOUNTPATH_ACTIVE &&
                        !atomic_load(&s->mp[i]->detached);
        if (away)
                return err_new(ERR_CONFLICT,
                               "the chunks of absent disks stay until all those disks are "
                               "detached, and their objects are rebuilt or intact on other nodes");
        return NULL;
}

static struct err *release_one(void *release, struct content_id id, const struct stat *st)
{
        struct release *w = release;
        struct store *s = w->disk->store;
        if (atomic_load(&s->stopping))
                return err_static(ERR_CANCELLED);
        bool useless = true;
        if (w->judge)
                TRY(w->judge(w->arg, bucket_of(w->disk, id), &useless));
        if (!useless)
                return NULL;
        AUTO_SET struct mp_set *set = store__set_enter(s); /* the home cannot return meanwhile */
        for (unsigned i = 0; i < set->nall; i++)
                if (set->mp[i]->digest == id.home)
                        return NULL;
        if (w->joined != atomic_load(&s->joined))
                return err_new(ERR_CONFLICT, "a disk was added during the cleanup: run it again");
        if (!w->judge)
                TRY(check_detached(w, set));
        if (content_in_flight(w->disk->contents, id))
                return NULL;
        if (w->marked != id.home)
                TRY(disk_mark_released(w->disk, id.home));
        w->marked = id.home;
        w->files++;
        w->bytes += (uint64_t)st->st_size / MAX(st->st_nlink, 1u);
        return disk_remove(w->disk, id);
}

static bool is_in_service(struct mountpath *disk, uint64_t digest)
{
        AUTO_MOUNTPATH struct mountpath *home =
                chunk_disk_enter(disk, (struct content_id){ .disk = digest });
        return home != NULL;
}

static struct err *release_home(void *release, uint64_t digest)
{
        struct release *w = release;
        w->marked = 0;
        return is_in_service(w->disk, digest)
                       ? NULL
                       : content_each_guest(w->disk->contents, digest, release_one, w);
}

/* Calls fn for each home that has ever had guests on a disk that responds, which is *disk meanwhile. */
static struct err *each_home(struct store *s, struct mountpath **disk,
                             struct err *(*fn)(void *arg, uint64_t home), void *arg)
{
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) {
                AUTO_MOUNTPATH struct mountpath *held = mountpath_enter(s->mp[i]) ? s->mp[i] : NULL;
                *disk = held;
                if (held && !atomic_load(&held->hangs_ns))
                        TRY(content_each_home(held->contents, fn, arg));
        }
        return NULL;
}

static struct err *release_all(struct store *s, struct release w, uint64_t *ret_files,
                               uint64_t *ret_bytes)
{
        w.joined = atomic_load(&s->joined);
        struct err *e = each_home(s, &w.disk, release_home, &w);
        if (w.files > 0) {
                store__trash_kick(s);
                store__moves_may_resume(s);
        }
        TRY(e);
        *ret_files = w.files;
        *ret_bytes = w.bytes;
        return NULL;
}

struct err *store_release_chunks(struct store *s, bool covered, uint64_t *ret_files,
                                 uint64_t *ret_bytes)
{
        return release_all(s, (struct release){ .covered = covered }, ret_files, ret_bytes);
}

struct err *store_release_useless(struct store *s, chunk_judge_fn *judge, void *arg,
                                  uint64_t *ret_files, uint64_t *ret_bytes)
{
        ASSERT(judge);
        return release_all(s, (struct release){ .judge = judge, .arg = arg }, ret_files, ret_bytes);
}

struct search {
        struct mountpath *disk;
        bool found;
};

static struct err *search_home(void *search, uint64_t digest)
{
        struct search *x = search;
        return x->found || is_in_service(x->disk, digest)
                       ? NULL
                       : content_has_guests(x->disk->contents, digest, &x->found);
}

struct err *chunks_find_homeless(struct store *s, bool *ret)
{
        struct search x = { .found = false };
        TRY(each_home(s, &x.disk, search_home, &x));
        *ret = x.found;
        return NULL;
}

bool store_has_homeless_chunks(struct store *s)
{
        bool found = false;
        if (store_has_absent(s))
                err_free(chunks_find_homeless(s, &found));
        return found;
}

/* ---- the home has returned ---- */

static struct err *find_lacking(struct mountpath *home, bool *ret)
{
        struct records_iter *it;
        struct err *e = NULL;
        *ret = false;
        TRY(records_iter_new(home->records, RECORDS_OBJECTS, STR_NONE, STR_NONE, true, &it));
        for (records_iter_seek(it, STR_NONE); !e && !*ret && records_iter_valid(it);
             records_iter_next(it)) {
                struct record r;
                e = atomic_load(&home->store->stopping)
                            ? err_static(ERR_CANCELLED)
                            : record_decode(records_iter_key(it), records_iter_value(it), &r);
                *ret = !e && chunks_are_lacking(home, r.chunks);
        }
        e = err_first(e, records_iter_error(it));
        records_iter_free(it);
        return e;
}

struct err *chunks_unmark_released(struct mountpath *home)
{
        struct store *s = home->store;
        bool checked = false, lacking;
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) {
                AUTO_MOUNTPATH struct mountpath *disk = mountpath_enter(s->mp[i]) ? s->mp[i] : NULL;
                if (!disk || atomic_load(&disk->hangs_ns) ||
                    !content_may_be_released(disk->contents, home->digest))
                        continue;
                if (!checked)
                        TRY(find_lacking(home, &lacking));
                checked = true;
                AUTO_SET struct mp_set *set = store__set_enter(s); /* the home cannot leave now */
                if (lacking || atomic_load(&home->closing))
                        return NULL;
                TRY(content_unmark_released(disk->contents, home->digest));
        }
        return NULL;
}
