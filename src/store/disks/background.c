/* store/disks/background.c: what nobody waits for. Each mountpath has two threads of its own, so that a disk that hangs keeps
 * no other one waiting. One for what is short: moving contents to trash, closing descriptors, syncing what fast buckets
 * wrote. One for what may take minutes: removing dropped buckets, cleaning after an opening, emptying trash. A thread of
 * the store samples the file systems and closes mountpaths that were taken out.
 *
 * Work arrives by lists without a bound of their own: each entry stands for a content that already took a descriptor or
 * a commit. What is lost when the process ends is found again: contents without a record by cleanup, dropped buckets by
 * their markers. */
#include "store/disks/background.h"
#include "store/chunk/disks.h"
#include "store/disks/reclaim.h"
#include "store/disks/trash.h"
#include "store/engine.h"

#include <malloc.h>

#include "os/background.h"
#include "store/readers.h"

#define TICK_NS (NS_PER_SEC)
#define TRASH_TICKS 5
#define TEND_TICKS 5
#define REST_TENDS 2u /* tendings without a commit before a store is quiet */
#define RECLAIM_PAUSE_NS (50 * NS_PER_MS) /* RocksDB deletes the files of a step in the background */
#define TRASH_BATCH 256u
#define MENDS_MAX 1024u /* beyond it the next reader, or scrub, tells again */

struct mend {
        struct list link;
        struct mountpath *mp;
        uint64_t bid;
        size_t n;
        char name[];
};
/* What is to be done on one mountpath. */
struct lane {
        struct store *store;
        unsigned index;
        struct task quick, slow; /* from the start, or the attach, to the stop */
        struct mutex lock;       /* guards what follows */
        struct list discards, closes, mends;
        unsigned nmends;
        bool trash, drop;
        bool full; /* somebody may wait for the room that trash takes */
        atomic_bool erasing; /* erase.c compacts the database, so the slow task does not */
        _Atomic uint64_t asked, quick_done, slow_done; /* see store__work_ticket() */
        /* the quick task's alone */
        struct list discarding;
        uint64_t commits; /* when the records were tended last */
        unsigned quiet;   /* times since then without a commit */
        unsigned ticks;
        int64_t tick_ns;
        /* the slow task's alone */
        struct reclaim reclaim;
        bool trash_left;
        int64_t trash_ns, reclaim_ns;
};
struct background {
        struct store *store;
        const struct background_work *work;
        struct task watch; /* owns all but the lanes */
        int64_t watched_ns;
        uint64_t commits;
        unsigned ticks, quiet;
        struct lane lanes[STORE_MOUNTPATHS_MAX]; /* by the index of the mountpath */
};

static struct lane *lane_of(const struct mountpath *mp)
{
        return &mp->store->background->lanes[mp->index];
}

void store__discard_part(struct mountpath *mp, struct content_id id, struct content_id first)
{
        struct lane *l = lane_of(mp);
        struct discard *d = malloc(sizeof *d);
        if (!d)
                return; /* cleanup finds it */
        *d = (struct discard){ .mp = mp, .id = id, .first = first };
        LOCK_SCOPE(&l->lock);
        list_append(&l->discards, &d->link);
        task_wake(&l->quick);
}

void store__discard(struct mountpath *mp, struct content_id id)
{
        store__discard_part(mp, id, id);
}

void store__close_later(struct content *c)
{
        struct lane *l = lane_of(c->mp);
        LOCK_SCOPE(&l->lock);
        list_append(&l->closes, &c->close_link);
        task_wake(&l->quick);
}

void store__trash_kick(struct store *s)
{
        bool full = s->background->work->space(s) >= SPACE_HIGH;
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) {
                struct lane *l = &s->background->lanes[i];
                LOCK_SCOPE(&l->lock);
                l->trash = true; /* when it is due */
                if (full) {
                        l->full = true;
                        task_wake(&l->slow);
                }
        }
}

void background_drop_kick(struct background *b)
{
        for (unsigned i = 0; i < atomic_load(&b->store->nmp); i++) {
                struct lane *l = &b->lanes[i];
                LOCK_SCOPE(&l->lock);
                l->drop = true;
                task_wake(&l->slow);
        }
}

bool store__set_erasing(struct mountpath *mp, bool erasing)
{
        return atomic_exchange(&lane_of(mp)->erasing, erasing);
}

uint64_t store__work_ticket(struct mountpath *mp)
{
        struct lane *l = lane_of(mp);
        uint64_t ticket = ++l->asked;
        task_wake(&l->quick);
        task_wake(&l->slow);
        return ticket;
}

bool store__work_is_done(struct mountpath *mp, uint64_t ticket)
{
        struct lane *l = lane_of(mp);
        return l->quick_done >= ticket && l->slow_done >= ticket;
}

static bool is_told_locked(const struct lane *lane, const struct obj_key *key)
{
        LIST_FOREACH(l, &lane->mends) {
                const struct mend *m = LIST_ENTRY(l, struct mend, link);
                if (m->bid == key->bid && str_eq((struct str){ m->name, m->n }, key->name))
                        return true;
        }
        return false;
}

void background_mend(struct mountpath *mp, const struct obj_key *key)
{
        struct lane *l = lane_of(mp);
        struct mend *m = malloc(sizeof *m + key->name.n);
        if (!m)
                return;
        *m = (struct mend){ .mp = mp, .bid = key->bid, .n = key->name.n };
        memcpy(m->name, key->name.p, key->name.n);
        mutex_lock(&l->lock);
        bool take = l->nmends < MENDS_MAX && !is_told_locked(l, key);
        if (take) {
                list_append(&l->mends, &m->link);
                l->nmends++;
                task_wake(&l->slow);
        }
        mutex_unlock(&l->lock);
        if (!take)
                free(m);
}

void store__discard_waited(struct store *s, struct list *waited)
{
        (void)s;
        LIST_FOREACH_SAFE(pos, next, waited) {
                struct lane *l = lane_of(LIST_ENTRY(pos, struct discard, link)->mp);
                list_remove(pos);
                LOCK_SCOPE(&l->lock);
                list_append(&l->discards, pos);
                task_wake(&l->quick);
        }
}

static void run_closes(const struct background *b, struct list *closes)
{
        LIST_FOREACH_SAFE(l, next, closes) {
                list_remove(l);
                b->work->close(LIST_ENTRY(l, struct content, close_link));
                progress_note();
        }
}

/* A guest is removed by the thread of its own disk, which may hang. If that disk is away, a sweep follows its return. */
static void discard_guest(struct discard *d)
{
        if (readers_keep(&d->mp->store->readers, d))
                return;
        struct mountpath *disk = chunk_disk_enter(d->mp, d->id);
        if (disk) {
                store__discard(disk, d->id);
                mountpath_leave(disk);
        }
        free(d);
}

/* Takes d. */
static void discard(struct discard *d)
{
        struct mountpath *mp = d->mp;
        struct content_id id = d->id;
        struct err *e = NULL;
        if (id.disk && id.disk != mp->digest)
                discard_guest(d);
        else if (!readers_keep(&mp->store->readers, d)) {
                free(d);
                e = content_remove(mp->contents, id);
        } else if (!content_in_flight(mp->contents, id)) /* else it has waited before */
                e = content_keep(mp->contents, id);
        if (e)
                log_err(LOG_WARN, LOG_FOLDER, e, "%s: delete an unused data file", mp->path);
}

void store__discard_now(struct mountpath *mp, struct content_id id, struct content_id first)
{
        struct discard *d = malloc(sizeof *d);
        if (!d)
                return; /* cleanup finds it */
        *d = (struct discard){ .mp = mp, .id = id, .first = first };
        discard(d);
}

/* Leaves the rest in the list at the deadline. */
static bool run_discards(struct list *discards, int64_t deadline)
{
        bool any = false;
        LIST_FOREACH_SAFE(l, next, discards) {
                struct discard *d = LIST_ENTRY(l, struct discard, link);
                struct mountpath *mp = d->mp;
                list_remove(l);
                if (mountpath_enter(mp)) {
                        discard(d);
                        mountpath_leave(mp);
                        any = true;
                } else if (d->id.disk && !content_id_eq(d->id, d->first)) /* its home was detached meanwhile */
                        discard_guest(d);
                else
                        free(d);
                if (clock_mono_ns() >= deadline)
                        break;
        }
        return any;
}

/* Unlinks a batch of files, and notes whether there may be more. */
static struct err *empty_trash(struct lane *l, struct mountpath *mp)
{
        uint64_t files = 0, bytes = 0;
        struct err *e = NULL;
        if (l->trash_left && mountpath_enter(mp)) {
                e = content_trash_empty(mp->contents, 0, TRASH_BATCH, &files, &bytes);
                mountpath_leave(mp);
        }
        l->trash_left = files >= TRASH_BATCH;
        return e ? err_wrap(e, "trash could not be emptied") : NULL;
}

/* Returns whether there is more to do. */
static bool reclaim(struct lane *l, struct mountpath *mp)
{
        if (l->erasing || !mountpath_enter(mp))
                return false;
        bool more = reclaim_step(&l->reclaim, mp, l->store->background->work->space(l->store));
        atomic_fetch_add(&mp->reclaim_rests, !more);
        mountpath_leave(mp);
        return more;
}

/* After a burst of writes: first what gathered in memory is written out, then the memory goes back to the system. */
static void tend_records(struct lane *l, struct mountpath *mp)
{
        uint64_t commits = atomic_load(&l->store->stat_commits);
        l->quiet = commits == l->commits ? l->quiet + 1 : 0;
        l->commits = commits;
        records_tend(mp->records);
        if (l->quiet == REST_TENDS && !atomic_load(&mp->starved))
                records_rest(mp->records);
}

static void tick(struct lane *l, unsigned n)
{
        struct mountpath *mp = l->store->mp[l->index];
        if (!mountpath_enter(mp))
                return;
        if (n % TEND_TICKS == 0)
                tend_records(l, mp);
        for (const struct background_disk_task *t = l->store->background->work->disk; t->run; t++)
                if (n % t->every == 0)
                        t->run(mp);
        mountpath_leave(mp);
}

/* Returns whether there is new trash. The deadline keeps a bulk delete from delaying closes and syncs. */
static bool run_queued(struct lane *l, int64_t deadline)
{
        struct list closes;
        mutex_lock(&l->lock);
        LIST_FOREACH_SAFE(pos, next, &l->discards) {
                list_remove(pos);
                list_append(&l->discarding, pos);
        }
        list_take(&l->closes, &closes);
        mutex_unlock(&l->lock);
        run_closes(l->store->background, &closes);
        return run_discards(&l->discarding, deadline);
}

static struct err *quick_step(void *arg)
{
        struct lane *l = arg;
        _Atomic int64_t *since = &l->store->mp[l->index]->tend_ns;
        uint64_t asked = l->asked;
        atomic_store(since, clock_mono_ns());
        progress_track(since);
        if (run_queued(l, clock_mono_ns() + TICK_NS))
                store__trash_kick(l->store);
        if (list_empty(&l->discarding))
                l->quick_done = asked;
        if (clock_mono_ns() >= l->tick_ns) {
                l->tick_ns = clock_mono_ns() + TICK_NS;
                tick(l, ++l->ticks);
        }
        progress_track(NULL);
        atomic_store(since, 0);
        task_wake_at(&l->quick, list_empty(&l->discarding) ? l->tick_ns : clock_mono_ns());
        return NULL;
}

/* Puts bad copies right that readers met, one by one; they are told again meanwhile. */
static void run_mends(struct lane *lane)
{
        struct store *s = lane->store;
        for (;;) {
                mutex_lock(&lane->lock);
                struct list *l = list_empty(&lane->mends) || task_is_stopping(&lane->slow) ? NULL : lane->mends.next;
                mutex_unlock(&lane->lock);
                if (!l)
                        return;
                struct mend *m = LIST_ENTRY(l, struct mend, link);
                struct obj_key key = { m->bid, { m->name, m->n } };
                s->background->work->mend(s, m->mp, &key);
                mutex_lock(&lane->lock);
                list_remove(&m->link);
                lane->nmends--;
                mutex_unlock(&lane->lock);
                free(m);
        }
}

/* Dropped buckets at once, trash when it is due, and at once when disks are nearly full. */
static struct err *slow_step(void *arg)
{
        struct lane *l = arg;
        struct mountpath *mp = l->store->mp[l->index];
        struct err *e = NULL;
        uint64_t asked = l->asked;
        mutex_lock(&l->lock);
        bool drop = l->drop, full = l->full;
        l->trash_left |= l->trash;
        l->drop = l->trash = l->full = false;
        mutex_unlock(&l->lock);
        if (drop)
                l->store->background->work->drop(mp);
        run_mends(l);
        l->store->background->work->clean(mp);
        if (full || clock_mono_ns() >= l->trash_ns) {
                e = empty_trash(l, mp);
                int64_t pause = l->trash_left ? 0 : TRASH_TICKS * TICK_NS;
                if (clock_mono_ns() >= l->reclaim_ns) {
                        if (reclaim(l, mp))
                                pause = MIN(pause, RECLAIM_PAUSE_NS);
                        l->reclaim_ns = clock_mono_ns() + RECLAIM_PAUSE_NS;
                }
                l->trash_ns = clock_mono_ns() + pause;
        }
        l->slow_done = asked;
        task_wake_at(&l->slow, l->trash_ns);
        return e;
}

/* What concerns all mountpaths, once a second. */
static struct err *watch_step(void *arg)
{
        struct background *b = arg;
        struct store *s = b->store;
        if (clock_mono_ns() - b->watched_ns < TICK_NS + NS_PER_SEC) /* else this process stood still, not the disks */
                b->work->hangs(s);
        b->ticks++;
        for (const struct background_task *t = b->work->store; t->run; t++)
                if (b->ticks % t->every == 0)
                        t->run(s);
        b->quiet = atomic_load(&s->stat_commits) == b->commits ? b->quiet + 1 : 0;
        b->commits = atomic_load(&s->stat_commits);
        if (b->quiet == (REST_TENDS + 2) * TEND_TICKS) /* the records gave theirs back */
                (void)malloc_trim(0);
        b->watched_ns = clock_mono_ns();
        return NULL;
}

struct err *background_new(struct store *s, const struct background_work *work, struct background **ret)
{
        struct background *b = calloc(1, sizeof *b);
        if (!b)
                return err_static(ERR_NO_MEMORY);
        b->store = s;
        b->work = work;
        for (unsigned i = 0; i < STORE_MOUNTPATHS_MAX; i++) {
                struct lane *l = &b->lanes[i];
                l->store = s;
                l->index = i;
                mutex_init(&l->lock, "background work of a disk", RANK_LEAF);
                list_init(&l->discards);
                list_init(&l->discarding);
                list_init(&l->closes);
                list_init(&l->mends);
        }
        *ret = b;
        return NULL;
}

struct err *background_join(struct mountpath *mp)
{
        struct lane *l = lane_of(mp);
        if (!l->quick.thread) {
                l->quick.status.subject = l->slow.status.subject = mp->path;
                l->tick_ns = l->trash_ns = clock_mono_ns() + TICK_NS;
                l->trash_left = true; /* by the last run */
                task_wake_at(&l->slow, l->trash_ns);
        }
        TRY(task_start(&l->quick, "store", TICK_NS, quick_step, l));
        return task_start(&l->slow, "store-slow", 0, slow_step, l);
}

struct err *background_start(struct background *b)
{
        for (unsigned i = 0; i < atomic_load(&b->store->nmp); i++)
                TRY(background_join(b->store->mp[i]));
        b->watched_ns = clock_mono_ns();
        return task_start(&b->watch, "store-watch", TICK_NS, watch_step, b);
}

static void cancel_lane(struct lane *l)
{
        task_cancel(&l->quick);
        task_cancel(&l->slow);
        struct mountpath *mp = l->slow.thread ? l->store->mp[l->index] : NULL;
        if (mp && mountpath_enter(mp)) {
                records_stop_compacting(mp->records);
                mountpath_leave(mp);
        }
}

void background_stop(struct background *b)
{
        if (!b)
                return;
        task_stop(&b->watch); /* it touches all mountpaths */
        for (unsigned i = 0; i < STORE_MOUNTPATHS_MAX; i++)
                cancel_lane(&b->lanes[i]);
        for (unsigned i = 0; i < STORE_MOUNTPATHS_MAX; i++) {
                task_stop(&b->lanes[i].quick);
                task_stop(&b->lanes[i].slow);
                (void)run_queued(&b->lanes[i], INT64_MAX);
        }
}

void background_free(struct background *b)
{
        if (!b)
                return;
        background_stop(b);
        for (unsigned i = 0; i < STORE_MOUNTPATHS_MAX; i++) {
                struct lane *l = &b->lanes[i];
                while (!list_empty(&l->closes) || !list_empty(&l->discards))
                        (void)run_queued(l, INT64_MAX);
        }
        for (unsigned i = 0; i < STORE_MOUNTPATHS_MAX; i++) {
                struct lane *l = &b->lanes[i];
                run_discards(&l->discards, INT64_MAX); /* the guests of later disks */
                LIST_FOREACH_SAFE(pos, next, &l->mends)
                        free(LIST_ENTRY(pos, struct mend, link));
                mutex_fini(&l->lock);
        }
        free(b);
}
