/* How full the disks are, and what follows from it.
 *
 * A sample asks each distinct file system below the open mountpaths once. The fullest one decides the state: LOW, HIGH
 * (eviction may start) and OUT (puts are refused) begin at their marks and end half a percent below them, so that the
 * state does not flicker at a mark. Samples are taken by the background thread; while the state is HIGH or OUT, or
 * little is left, puts take one more themselves every quarter of a second, so that filling is noticed in time and
 * writes go on soon after space was made.
 *
 * Puts stop also when less than a reserve is left, whatever the mark: a start after a crash writes what the log holds
 * once more, and a node that can not start for want of space could not delete anything either.
 *
 * Between samples, each write takes its size from its disk's credit, which is a part of the room that was last measured.
 * A write that finds too little credit measures again, and is refused if it would pass the limit.
 *
 * Clients may use all inodes but a reserve, which is measured for each new file when few are left. Repairs and caches stop
 * at a share of the inodes above it.
 *
 * The share of a file system that is full is what df says: used / (used + available to ordinary users), rounded up. A
 * file system that can not be asked is left out of the sample. */
#include <stdatomic.h>

#include <fts.h>
#include <limits.h>
#include <stdio.h>

#include "base/hash.h"
#include "store/disks/reclaim.h"
#include "store/disks/reserve.h"
#include "store/disks/room.h"
#include "store/disks/space.h"
#include "store/disks/trash.h"
#include "store/engine.h"
#include "store/headroom.h"
#include "store/space.h"

#define PERMILLE 1000
#define HYSTERESIS_PERMILLE 5
#define RESAMPLE_NS (250 * NS_PER_MS)
#define RETRY_WITHIN_NS (300 * NS_PER_SEC) /* of a write that was refused */
#define MOVE_RETRY_NS (60 * NS_PER_SEC)
#define THROTTLE_NS (2 * NS_PER_SEC)
#define THROTTLE_LOOK_NS (20 * NS_PER_MS)
#define RESERVE ((uint64_t)96 << 20)      /* RocksDB's log of at most 64 MiB, and room for what is being written */
#define RESERVE_FILES UINT64_C(1024)      /* inodes: the database makes files, and so do deletes */
#define LITTLE_LEFT ((uint64_t)4 << 30)   /* could be used up between two samples of the background */
#define FEW_INODES INT64_C(65536)         /* the same for inodes */
#define ANY_INODES (INT64_MAX / (2 * STORE_MOUNTPATHS_MAX))
#define ASSUMED_FILE ((uint64_t)1 << 20) /* bytes per inode, until a tenth of the inodes is used */

/* The reference's defaults; the configuration replaces them. */
static const struct watermarks default_marks = {
        .cleanup_pct = 65, .low_pct = 75, .high_pct = 90, .out_of_space_pct = 95
};

/* The fullest file system. */
struct fullest {
        int permille; /* all of it when it is below its reserve */
        unsigned mp;  /* index of a mountpath on it */
        uint64_t files_left; /* UINT64_MAX: no limit */
        bool lacks_inodes;
};

struct space {
        atomic_bool plenty; /* writes need not look at the rest */
        atomic_int limit_pct;  /* marks.out_of_space_pct */
        _Atomic uint64_t room; /* store_room() */
        _Atomic uint64_t room_below_high, file_systems; /* as in struct store_forecast */
        _Atomic uint64_t room_by_inodes;                /* an estimate in bytes */
        _Atomic int64_t
                least_inodes;        /* above the reserve, on the file system that has the fewest */
        _Atomic uint64_t most_files; /* all inodes of the file system that has the most */
        _Atomic int64_t new_files;   /* store__space_take_inode(), on all disks */
        _Atomic uint64_t refused; /* the size of the last large write that did not fit, until one as large does */
        _Atomic int64_t refused_ns, move_refused_ns;
        struct mutex lock; /* RANK_LEAF: guards the rest */
        struct watermarks marks;
        struct store_usage usage;
        struct fullest fullest;
        uint64_t least_left; /* bytes on the file system that has the least */
        int64_t sampled_ns; /* monotonic; 0: never */
        bool sampling;
};

struct err *store__space_new(struct store *s, struct space **ret)
{
        struct space *sp = calloc(1, sizeof(*sp));

        (void)s;
        if (!sp)
                return err_static(ERR_NO_MEMORY);
        mutex_init(&sp->lock, "store.space", RANK_LEAF);
        sp->marks = default_marks;
        sp->room_by_inodes = UINT64_MAX;
        sp->limit_pct = default_marks.out_of_space_pct;
        *ret = sp;
        return NULL;
}

void store__space_free(struct space *sp)
{
        if (!sp)
                return;
        mutex_fini(&sp->lock);
        free(sp);
}

enum space_state store__space_state(enum space_state before, int permille, const struct watermarks *w)
{
        const int marks[] = {
                [SPACE_LOW] = w->low_pct * 10, [SPACE_HIGH] = w->high_pct * 10, [SPACE_OUT] = w->out_of_space_pct * 10
        };

        for (int st = SPACE_OUT; st > SPACE_OK; st--) {
                int mark = marks[st];

                if ((int)before >= st)
                        mark -= HYSTERESIS_PERMILLE;
                if (marks[st] > 0 && permille >= mark)
                        return (enum space_state)st;
        }
        return SPACE_OK;
}

static int permille_of(const struct fs_usage *fs)
{
        uint64_t all = fs->used + fs->avail;

        return all == 0 ? 0 : (int)(((double)fs->used * PERMILLE + (double)all - 1) / (double)all);
}

/* On a small file system the reserve is an eighth of it. */
static uint64_t reserve_of(const struct fs_usage *fs)
{
        return MIN(RESERVE, fs->total / 8);
}

/* The free inodes above the reserve and a further `pct` percent of all inodes. The result can be negative. */
static int64_t inodes_below(const struct fs_usage *fs, int pct)
{
        if (fs->files == 0 || fs->files_free >= (uint64_t)ANY_INODES || fs->files > INT64_MAX)
                return ANY_INODES;
        uint64_t stays = MIN(RESERVE_FILES, fs->files / 8) + fs->files / 100 * (uint64_t)pct;
        return MAX((int64_t)fs->files_free - (int64_t)stays, -ANY_INODES);
}

static bool lacks_inodes(const struct fs_usage *fs)
{
        return inodes_below(fs, 0) < 0;
}

static bool below_reserve(const struct fs_usage *fs)
{
        return fs->avail < reserve_of(fs) || lacks_inodes(fs);
}

/* The bytes up to space.out_of_space, or until only `reserve` is left. */
static uint64_t room_of(const struct space *sp, const struct fs_usage *fs, uint64_t reserve)
{
        int pct = sp->limit_pct;

        if (pct <= 0 || fs->total == 0) /* no limit, or a file system that reports no size */
                return INT64_MAX / (2 * STORE_MOUNTPATHS_MAX);
        uint64_t stays = MAX(reserve, (fs->used + fs->avail) / 100 * (uint64_t)(100 - pct));
        return fs->avail - MIN(fs->avail, stays);
}

static uint64_t room_for_moves(const struct space *sp, const struct fs_usage *fs)
{
        uint64_t room = room_of(sp, fs, reserve_of(fs));

        return room - MIN(room, (fs->used + fs->avail) / 100 * STORE_HEADROOM_PCT);
}

/* A mountpath with promises is open, so its device can be read. */
uint64_t store__space_promised(const struct mountpath *mp)
{
        uint64_t sum = 0;

        for (unsigned i = 0, n = atomic_load(&mp->store->nmp); i < n; i++) {
                const struct mountpath *other = mp->store->mp[i];
                uint64_t promised = atomic_load(&other->promised);
                sum += promised > 0 && other->dev == mp->dev ? promised : 0;
        }
        return sum;
}

uint64_t store__space_pending(const struct mountpath *mp)
{
        return store__space_promised(mp) + records_unflushed(mp->records);
}

uint64_t store_reserved(struct store *s)
{
        uint64_t sum = 0;

        for (unsigned i = 0, n = atomic_load(&s->nmp); i < n; i++)
                sum += atomic_load(&s->mp[i]->promised);
        return sum;
}

/* The bytes that may still be written to a mountpath, beyond those that are promised already. */
struct disk_room {
        struct fs_usage fs;
        uint64_t for_clients, for_repairs;
};

/* Measures a mountpath, and sets the credit that follows a write of `bytes`. A client may take a quarter of the reserve,
 * so that a disk that refuses writes of ordinary size also counts as out of space.
 *
 * The promises are read first: a promise that ends afterwards is counted twice, but none is missed. */
static struct err *measure(struct mountpath *mp, uint64_t bytes, struct disk_room *ret)
{
        struct store *s = mp->store;
        unsigned nmp = atomic_load(&s->nmp);
        uint64_t pending = store__space_pending(mp);

        TRY(store__disk_usage(mp, &ret->fs));
        uint64_t room = room_of(s->space, &ret->fs, reserve_of(&ret->fs) / 4 * 3);
        uint64_t for_repairs = room_for_moves(s->space, &ret->fs);
        ret->for_clients = room -= MIN(room, pending);
        ret->for_repairs = for_repairs - MIN(for_repairs, pending);
        int64_t inodes = inodes_below(&ret->fs, STORE_HEADROOM_PCT);
        if (inodes <= 0) /* a small object takes no inode */
                ret->for_repairs = MIN(ret->for_repairs, (uint64_t)s->o.small_max);
        /* All credits together are half of the clients' room, so they cannot take a repair past a distant mark. */
        int64_t on_credit = (int64_t)(room / 2 / MAX((uint64_t)s->o.small_max, UINT64_C(1)));
        atomic_store(&mp->near_repair_mark,
                     ret->for_repairs <= room / 4 * 3 || inodes <= MIN(on_credit, FEW_INODES));
        atomic_store(&mp->credit, (int64_t)((bytes <= room ? room - bytes : room) / 2 / MAX(nmp, 1u)));
        return NULL;
}

/* The distinct file systems of the open mountpaths, each with one that lies on it and the sum of their shares. */
static unsigned ask_all(struct store *s, struct fs_usage *fs, unsigned *mp_of, unsigned *sharing)
{
        unsigned n = 0, nmp = atomic_load(&s->nmp);

        for (unsigned i = 0; i < nmp; i++) {
                struct mountpath *mp = s->mp[i];
                struct disk_room room;
                struct err *e;
                unsigned k = 0;

                if (!mountpath_enter(mp))
                        continue;
                e = measure(mp, 0, &room);
                mountpath_leave(mp);
                if (e) {
                        log_err(LOG_WARN, LOG_FOLDER, e, "usage of %s", mp->path);
                        continue;
                }
                fs[n] = room.fs;
                mp_of[n] = i;
                while (k < n && !fs_same(&fs[k], &fs[n]))
                        k++;
                sharing[k] += MAX(atomic_load(&mp->share), 1u);
                n += k == n;
        }
        return n;
}

/* Every mountpath gets a fixed share of the objects, so the one with the least room for its share decides.
 * At least `free_permille` of each file system stays free. */
static uint64_t room_of_all(const struct space *sp, const struct fs_usage *fs,
                            const unsigned *sharing, unsigned n, unsigned free_permille)
{
        uint64_t least = UINT64_MAX, mountpaths = 0;

        for (unsigned i = 0; i < n; i++) {
                uint64_t stays = (fs[i].used + fs[i].avail) / PERMILLE * free_permille;
                uint64_t room = room_of(sp, &fs[i], MAX(reserve_of(&fs[i]), stays));

                least = MIN(least, room / MAX(sharing[i], 1u));
                mountpaths += sharing[i];
        }
        return least * mountpaths;
}

static void note_forecast(struct space *sp, const struct fs_usage *fs, const unsigned *sharing,
                          unsigned n)
{
        uint64_t digest = 0;

        mutex_lock(&sp->lock);
        int high_pct = sp->marks.high_pct;
        mutex_unlock(&sp->lock);
        /* Usage is rounded up, so a mark is reached one permille early. */
        sp->room_below_high =
                room_of_all(sp, fs, sharing, n, (unsigned)(PERMILLE + 1 - 10 * high_pct));
        for (unsigned i = 0; i < n; i++) {
                uint64_t id = fs[i].fsid[0] ^ hash_mix(fs[i].fsid[1]);

                digest += hash_mix(fs[i].fsid[0] || fs[i].fsid[1] ? id : fs[i].dev);
        }
        sp->file_systems = digest;
}

/* The bytes that the free inodes hold if new files are as large as the present ones. */
static double bytes_by_inodes(const struct store *s, const struct fs_usage *fs)
{
        uint64_t used = fs->files - MIN(fs->files, fs->files_free);
        uint64_t least = used < fs->files / 10 ? ASSUMED_FILE : (uint64_t)s->o.small_max;

        return (double)MAX(inodes_below(fs, 0), INT64_C(0)) *
               (double)MAX(fs->used / MAX(used, UINT64_C(1)), least);
}

static void note_inodes(struct store *s, const struct fs_usage *fs, const unsigned *sharing,
                        unsigned n)
{
        double bytes = (double)ANY_INODES;
        int64_t least = ANY_INODES;
        uint64_t most = 0, shares = 0;

        for (unsigned i = 0; i < n; i++) {
                bytes = MIN(bytes, bytes_by_inodes(s, &fs[i]) / MAX(sharing[i], 1u));
                shares += sharing[i];
                least = MIN(least, inodes_below(&fs[i], 0));
                most = MAX(most, fs[i].files);
        }
        s->space->room_by_inodes = (uint64_t)MIN(bytes * (double)shares, (double)INT64_MAX);
        s->space->least_inodes = least;
        s->space->most_files = most;
}

static void sum_up(const struct fs_usage *fs, const unsigned *mp_of, unsigned n, struct store_usage *u,
                   struct fullest *ret, uint64_t *ret_least)
{
        int min = PERMILLE, max = 0;
        uint64_t least = UINT64_MAX;
        int64_t sum = 0;

        *u = (struct store_usage){ 0 };
        *ret = (struct fullest){ .permille = -1, .files_left = UINT64_MAX };
        for (unsigned i = 0; i < n; i++) {
                int permille = permille_of(&fs[i]), judged = below_reserve(&fs[i]) ? PERMILLE : permille;

                if (judged > ret->permille)
                        *ret = (struct fullest){ judged, mp_of[i], fs[i].files > 0 ? fs[i].files_free : UINT64_MAX, lacks_inodes(&fs[i]) };

                u->used += fs[i].used;
                u->avail += fs[i].avail;
                max = MAX(max, permille);
                min = MIN(min, permille);
                sum += permille;
                least = MIN(least, fs[i].avail);
        }
        u->pct_max = (max + 9) / 10;
        u->pct_min = n ? (min + 9) / 10 : 0;
        u->pct_avg = n ? (int)((sum / n + 9) / 10) : 0;
        ret->permille = MAX(ret->permille, 0);
        *ret_least = least;
}

static const char *state_name(enum space_state st)
{
        static const char *const names[] = { "ok", "low", "high", "out of space" };

        return names[st];
}

static void note_plenty_locked(struct space *sp)
{
        atomic_store_explicit(&sp->plenty,
                              sp->usage.state < SPACE_HIGH && sp->least_left > LITTLE_LEFT &&
                                      sp->least_inodes > FEW_INODES,
                              memory_order_relaxed);
}

static void sample(struct store *s, struct space *sp)
{
        struct fs_usage *fs = calloc(STORE_MOUNTPATHS_MAX + 1, sizeof(*fs));
        unsigned mp_of[STORE_MOUNTPATHS_MAX + 1], sharing[STORE_MOUNTPATHS_MAX + 1] = { 0 };
        struct fullest max;
        struct store_usage u;
        enum space_state before, after;
        uint64_t least;
        unsigned n;
        bool clean;

        if (!fs)
                return; /* the last sample stays */
        n = ask_all(s, fs, mp_of, sharing);
        sp->room = room_of_all(sp, fs, sharing, n, 0);
        note_forecast(sp, fs, sharing, n);
        note_inodes(s, fs, sharing, n);
        sum_up(fs, mp_of, n, &u, &max, &least);
        free(fs);
        mutex_lock(&sp->lock);
        before = sp->usage.state;
        after = u.state = store__space_state(before, max.permille, &sp->marks);
        sp->usage = u;
        sp->fullest = max;
        sp->least_left = least;
        note_plenty_locked(sp);
        clean = sp->marks.cleanup_pct > 0 && max.permille >= sp->marks.cleanup_pct * 10;
        mutex_unlock(&sp->lock);
        if (before != after && max.lacks_inodes)
                log_warn("space: the file system of %s has only %llu free inodes: writes are refused until objects are deleted",
                         s->mp[max.mp]->path, (unsigned long long)max.files_left);
        else if (before != after)
                log_write(after > before ? LOG_WARN : LOG_INFO, LOG_FOLDER, "space: %s, fullest file system %d%% (%s)",
                          state_name(after), u.pct_max, s->mp[max.mp]->path);
        if (clean)
                store__trash_kick(s);
}

/* One sample at a time: whoever comes while one is taken does without. */
void store__space_resample(struct store *s, int64_t not_after_ns)
{
        struct space *sp = s->space;
        int64_t now = clock_mono_ns();

        mutex_lock(&sp->lock);
        if (sp->sampling || (sp->sampled_ns != 0 && sp->sampled_ns > not_after_ns)) {
                mutex_unlock(&sp->lock);
                return;
        }
        sp->sampling = true;
        mutex_unlock(&sp->lock);
        sample(s, sp);
        mutex_lock(&sp->lock);
        sp->sampling = false;
        sp->sampled_ns = now;
        mutex_unlock(&sp->lock);
}

void store__space_tick(struct store *s)
{
        store__space_resample(s, INT64_MAX);
}

enum space_state store__space_now(struct store *s)
{
        struct store_usage u;
        store_usage(s, &u);
        return u.state;
}

static struct err *lack_of_inodes(const struct mountpath *mp, uint64_t left)
{
        return err_new(ERR_NO_SPACE,
                       "out of space: disk %s of node %s has %llu inodes left; writes stop before "
                       "the last",
                       mp->path, mp->store->target_id, (unsigned long long)left);
}

struct err *store__space_check(struct store *s)
{
        struct space *sp = s->space;
        struct store_usage u;
        struct fullest f;
        uint64_t least;
        int mark;
        const struct mountpath *starved = atomic_load_explicit(&s->starved, memory_order_relaxed);

        if (UNLIKELY(starved != NULL))
                return err_new(ERR_NO_SPACE, "out of space: disk %s of node %s is full, by its size, its "
                                             "inodes or a quota; deletes still work", starved->path, s->target_id);

        if (LIKELY(atomic_load_explicit(&sp->plenty, memory_order_relaxed)))
                return NULL;
        if (thread_role() != THREAD_LOOP) /* it may block */
                store__space_resample(s, clock_mono_ns() - RESAMPLE_NS);
        mutex_lock(&sp->lock);
        u = sp->usage;
        f = sp->fullest;
        mark = sp->marks.out_of_space_pct;
        least = sp->least_left;
        mutex_unlock(&sp->lock);
        if (u.state != SPACE_OUT)
                return NULL;
        if (f.files_left < RESERVE_FILES)
                return lack_of_inodes(s->mp[f.mp], f.files_left);
        return err_new(ERR_NO_SPACE, "out of space: disk %s of node %s: %d%% used, %llu MiB left; writes stop at %d%%, or "
                                     "at less than %llu MiB", s->mp[f.mp]->path, s->target_id, u.pct_max,
                       (unsigned long long)(least >> 20), mark, (unsigned long long)(RESERVE >> 20));
}

static struct err *check_again(void *store)
{
        return store__space_check(store);
}

struct err *store__space_await(struct store *s)
{
        struct err *e = store__space_check(s);
        return e ? store__wait_for_room(s, 0, e, check_again, s) : NULL;
}

bool store__space_is_plenty(const struct store *s)
{
        return atomic_load_explicit(&s->space->plenty, memory_order_relaxed);
}

uint64_t store__space_room(struct mountpath *mp)
{
        struct disk_room room;
        AUTO_ERR struct err *e = measure(mp, 0, &room);

        return e ? 0 : room.for_clients;
}

static bool take_credit(struct mountpath *mp, uint64_t bytes)
{
        int64_t credit = atomic_load_explicit(&mp->credit, memory_order_relaxed);

        while (bytes <= (uint64_t)credit)
                if (atomic_compare_exchange_weak(&mp->credit, &credit, credit - (int64_t)bytes))
                        return true;
        return false;
}

struct err *store__space_take(struct mountpath *mp, uint64_t bytes)
{
        struct store *s = mp->store;
        struct disk_room measured;

        if (take_credit(mp, bytes))
                return NULL;
        if (thread_role() == THREAD_LOOP)
                return err_static(ERR_NO_SPACE);
        AUTO_ERR struct err *e = measure(mp, bytes, &measured);
        if (e)
                return NULL; /* the write itself reports a broken disk */
        uint64_t room = measured.for_clients;
        if (bytes <= room) {
                if (bytes >= s->space->refused)
                        s->space->refused = 0;
                return NULL;
        }
        if (bytes > s->o.small_max) {
                s->space->refused_ns = clock_mono_ns();
                s->space->refused = bytes;
        }
        return err_new(ERR_NO_SPACE, "out of space: disk %s of node %s has room for %llu more bytes, and the write requires %llu",
                       mp->path, s->target_id, (unsigned long long)room, (unsigned long long)bytes);
}

struct err *store__space_take_inode(struct mountpath *mp)
{
        struct space *sp = mp->store->space;
        int64_t others = sp->new_files++;
        struct fs_usage fs;

        if (sp->least_inodes > FEW_INODES)
                return NULL;
        AUTO_ERR struct err *e = fs_usage(mp->orlop_fd, &fs);
        if (e || inodes_below(&fs, 0) >= others)
                return NULL; /* the write itself reports a broken disk */
        sp->new_files--;
        return lack_of_inodes(mp, fs.files_free);
}

void store__space_return_inode(struct mountpath *mp)
{
        mp->store->space->new_files--;
}

bool store__take_repair_credit(struct mountpath *mp, uint64_t bytes)
{
        return !atomic_load(&mp->near_repair_mark) && take_credit(mp, bytes);
}

bool store__measure_repair_room(struct mountpath *mp, uint64_t *ret)
{
        struct disk_room room;
        AUTO_ERR struct err *e = measure(mp, 0, &room);

        if (!e)
                *ret = room.for_repairs;
        return !e;
}

struct err *store__refuse_repair(struct mountpath *mp, uint64_t room, uint64_t size)
{
        struct fs_usage fs;
        AUTO_ERR struct err *e = fs_usage(mp->orlop_fd, &fs);

        mp->store->space->move_refused_ns = clock_mono_ns();
        if (!e && inodes_below(&fs, STORE_HEADROOM_PCT) <= 0)
                return err_new(ERR_NO_SPACE,
                               "out of space: disk %s of node %s has %llu inodes left, which are "
                               "kept for clients' writes",
                               mp->path, mp->store->target_id, (unsigned long long)fs.files_free);
        return err_new(ERR_NO_SPACE, "out of space: disk %s of node %s has room for %llu more bytes of repaired or moved data, "
                                     "and the object requires %llu", mp->path, mp->store->target_id, (unsigned long long)room,
                       (unsigned long long)size);
}

void store__moves_may_resume(struct store *s)
{
        s->space->move_refused_ns = 0;
}

bool store_refuses_moves(struct store *s)
{
        int64_t refused_ns = s->space->move_refused_ns;

        return refused_ns != 0 && clock_mono_ns() - refused_ns < MOVE_RETRY_NS;
}

/* The size of a disk's data and metadata files. The count ends above `enough`. */
static uint64_t bytes_on(const struct mountpath *mp, uint64_t enough)
{
        char data[PATH_MAX], records[PATH_MAX];
        uint64_t sum = 0;

        snprintf(data, sizeof(data), "%s/orlop/content", mp->path);
        snprintf(records, sizeof(records), "%s/orlop/records", mp->path);
        FTS *walk = fts_open((char *[]){ data, records, NULL }, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
        if (!walk)
                return 0;
        for (const FTSENT *f; sum <= enough && (f = fts_read(walk)) != NULL;)
                if (f->fts_info == FTS_F)
                        sum += (uint64_t)f->fts_statp->st_size / MAX(f->fts_statp->st_nlink, 1u);
        (void)fts_close(walk);
        return sum;
}

struct err *store__space_check_drain(struct store *s, const struct mountpath *mp, uint64_t growth)
{
        AUTO_FREE struct fs_usage *fs = calloc(STORE_MOUNTPATHS_MAX + 1, sizeof(*fs));
        unsigned mp_of[STORE_MOUNTPATHS_MAX + 1], sharing[STORE_MOUNTPATHS_MAX + 1] = { 0 };
        uint64_t used = 0, least = UINT64_MAX, shares = 0;
        char has[32], needs[32];

        if (!fs)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0, n = ask_all(s, fs, mp_of, sharing); i < n; i++) {
                if (mp_of[i] == mp->index && sharing[i] == MAX(atomic_load(&mp->share), 1u)) {
                        used = fs[i].used; /* a disk that shares its file system is not checked */
                        continue;
                }
                least = MIN(least, room_for_moves(s->space, &fs[i]) / MAX(sharing[i], 1u));
                shares += sharing[i];
        }
        uint64_t room = least * shares;
        if (used == 0 || used + growth <= room || bytes_on(mp, room) + growth <= room) /* other programs may use the file system too */
                return NULL;
        return err_new(ERR_NO_SPACE, "the data of %s does not fit on the node's other disks: it requires %s, and they have room for %s; "
                                     "attach another disk or delete objects first",
                       mp->path, str_size_text(used + growth, needs), str_size_text(room, has));
}

static bool is_running_out(struct mountpath *mp)
{
        struct fs_usage fs;
        AUTO_ERR struct err *beyond = store__space_take(mp, mp->store->o.small_max);

        if (!beyond || !reclaim_is_due(mp))
                return false;
        AUTO_ERR struct err *e = fs_usage(mp->orlop_fd, &fs);
        return !e && fs.avail < MAX(reserve_of(&fs) / 4 * 3, fs.total / 100) + records_unflushed(mp->records);
}

void store__space_throttle(struct store *s, const struct obj_key *key)
{
        if (LIKELY(atomic_load_explicit(&s->space->plenty, memory_order_relaxed)))
                return;
        struct mp_set *set = store__set_enter(s);
        struct mountpath *mp = store__set_choose(set, obj_key_digest(key));
        store__set_leave(set);
        if (!mountpath_enter(mp))
                return;
        unsigned rests = atomic_load(&mp->reclaim_rests);
        int64_t end = clock_mono_ns() + THROTTLE_NS;
        while (is_running_out(mp) && atomic_load(&mp->reclaim_rests) - rests < 2 && clock_mono_ns() < end) {
                store__space_resample(s, clock_mono_ns() - RESAMPLE_NS);
                store__trash_kick(s);
                clock_sleep_ns(THROTTLE_LOOK_NS);
        }
        mountpath_leave(mp);
}

bool store_lacks_inodes(struct store *s)
{
        LOCK_SCOPE(&s->space->lock);
        return s->space->fullest.lacks_inodes;
}

bool store_is_full(struct store *s)
{
        return atomic_load(&s->starved) || store__space_now(s) == SPACE_OUT;
}

uint64_t store_room(struct store *s)
{
        return store_is_full(s) ? 0 : atomic_load(&s->space->room);
}

struct store_forecast store_forecast(struct store *s, bool measure)
{
        if (measure)
                store__space_resample(s, INT64_MAX);
        uint64_t by_inodes = s->space->room_by_inodes, below_high = s->space->room_below_high;
        uint64_t room = MIN(store_room(s), by_inodes);

        return (struct store_forecast){
                .room = room,
                .room_below_high = store__space_now(s) >= SPACE_HIGH ? 0 : MIN(room, below_high),
                .file_systems = s->space->file_systems,
        };
}

uint64_t store_room_wanted(struct store *s)
{
        uint64_t bytes = s->space->refused;

        if (bytes == 0 || clock_mono_ns() - s->space->refused_ns > RETRY_WITHIN_NS)
                return 0;
        return MIN(bytes, (uint64_t)INT64_MAX / (2 * STORE_MOUNTPATHS_MAX)) * atomic_load(&s->nmp);
}

int64_t store_room_below(struct store *s, int pct, uint64_t wanted)
{
        unsigned mp_of[STORE_MOUNTPATHS_MAX + 1], sharing[STORE_MOUNTPATHS_MAX + 1] = { 0 };
        int64_t least = INT64_MAX, mountpaths = 0;
        struct store_usage u;

        store_usage(s, &u);
        int64_t estimate = (int64_t)store_room(s) - (int64_t)((u.used + u.avail) / 100) * pct;
        if (estimate > (int64_t)(wanted + LITTLE_LEFT))
                return estimate;
        AUTO_FREE struct fs_usage *fs = calloc(STORE_MOUNTPATHS_MAX + 1, sizeof(*fs));
        unsigned n = fs ? ask_all(s, fs, mp_of, sharing) : 0;
        for (unsigned i = 0; i < n; i++) {
                int64_t room = (int64_t)room_of(s->space, &fs[i], reserve_of(&fs[i])) - (int64_t)((fs[i].used + fs[i].avail) / 100) * pct;
                least = MIN(least, room / MAX(sharing[i], 1u));
                mountpaths += sharing[i];
        }
        return n > 0 ? least * mountpaths : estimate;
}

int64_t store_inodes_below(struct store *s, int pct)
{
        unsigned mp_of[STORE_MOUNTPATHS_MAX + 1], sharing[STORE_MOUNTPATHS_MAX + 1] = { 0 };
        int64_t estimate = s->space->least_inodes - (int64_t)(s->space->most_files / 100) * pct;
        double least = (double)ANY_INODES, shares = 0;

        if (estimate > FEW_INODES)
                return estimate;
        AUTO_FREE struct fs_usage *fs = calloc(STORE_MOUNTPATHS_MAX + 1, sizeof(*fs));
        unsigned n = fs ? ask_all(s, fs, mp_of, sharing) : 0;
        for (unsigned i = 0; i < n; i++) {
                least = MIN(least, (double)inodes_below(&fs[i], pct) / MAX(sharing[i], 1u));
                shares += sharing[i];
        }
        return n > 0 ? (int64_t)MAX(MIN(least * shares, (double)ANY_INODES), (double)-ANY_INODES)
                     : estimate;
}

void store_set_watermarks(struct store *s, const struct watermarks *w)
{
        struct space *sp = s->space;

        mutex_lock(&sp->lock);
        sp->marks = *w;
        sp->limit_pct = w->out_of_space_pct;
        sp->usage.state = store__space_state(sp->usage.state, sp->fullest.permille, w);
        note_plenty_locked(sp);
        mutex_unlock(&sp->lock);
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) /* the credits follow the former mark */
                atomic_store(&s->mp[i]->near_repair_mark, true);
}

void store_usage(struct store *s, struct store_usage *ret)
{
        struct space *sp = s->space;

        mutex_lock(&sp->lock);
        *ret = sp->usage;
        mutex_unlock(&sp->lock);
}
