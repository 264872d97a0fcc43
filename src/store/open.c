/* store/open.c: the life of a store: opening its mountpaths, recovery, closing in the order that loses nothing.
 *
 * Open: each mountpath by itself (identity, lock, records, contents, commit thread); one that can not be opened is
 * reported and stays DISABLED while others remain. Then what they remember of each other decides whether the set is
 * mixed, interrupted work is rolled on, and the background starts.
 *
 * Close: the background stops, the cache gives its contents back (their times of access become changes), the commit
 * threads end their queues, what they discarded is removed, and the mountpaths are closed. Callers have given all
 * contents, puts and scans back before. */
#include "os/buffers.h"
#include "os/crew.h"
#include "os/memory_shares.h"
#include "os/pool.h"
#include "store/cache.h"
#include "store/change.h"
#include "store/chunk/hints.h"
#include "store/commit/commit.h"
#include "store/commit/counts.h"
#include "store/disks/background.h"
#include "store/disks/handover.h"
#include "store/disks/health.h"
#include "store/disks/openings.h"
#include "store/disks/outdated.h"
#include "store/disks/pulses.h"
#include "store/disks/reserve.h"
#include "store/disks/room.h"
#include "store/disks/trash.h"
#include "store/engine.h"
#include "store/memory.h"
#include "store/mirror/due.h"
#include "store/mirror/mirror.h"
#include "store/readers.h"
#include "store/recent.h"
#include "store/unmirrored.h"
#include "store/upload/unfinished.h"

#include <limits.h>
#include <sys/resource.h>
#include <unistd.h>

#define CACHE_BYTES_DEFAULT ((size_t)64 << 20)
#define CACHE_FILES_MAX 8192u

static size_t default_cache_bytes(size_t wanted)
{
        long pages = sysconf(_SC_PHYS_PAGES), page = sysconf(_SC_PAGESIZE);
        size_t eighth = pages > 0 && page > 0 ? (size_t)pages * (size_t)page / 8 : CACHE_BYTES_DEFAULT;
        return MIN(wanted ? wanted : CACHE_BYTES_DEFAULT, eighth);
}

/* Descriptors that this process may have. */
static unsigned max_files(void)
{
        struct rlimit l;
        if (getrlimit(RLIMIT_NOFILE, &l) || l.rlim_cur > INT_MAX)
                return INT_MAX;
        return (unsigned)l.rlim_cur;
}

static unsigned default_cache_files(unsigned wanted)
{
        return wanted ? wanted : MIN(max_files() / 4, CACHE_FILES_MAX);
}

static struct err *set_options(struct store *s, const struct store_options *o)
{
        s->o = *o;
        if (!str_copy(s->cluster_uuid, sizeof s->cluster_uuid, str_of(o->cluster_uuid ? o->cluster_uuid : "")) ||
            !str_copy(s->target_id, sizeof s->target_id, str_of(o->target_id ? o->target_id : "")))
                return err_new(ERR_INVALID, "cluster or target id is too long");
        s->o.paths = s->o.labels = NULL; /* borrowed for the call only */
        s->o.known = NULL;
        s->o.cluster_uuid = s->cluster_uuid;
        s->o.target_id = s->target_id;
        s->o.small_max = o->small_max ? o->small_max : STORE_SMALL_MAX_DEFAULT;
        s->o.cache_bytes = default_cache_bytes(o->cache_bytes);
        s->o.cache_files = default_cache_files(o->cache_files);
        s->content_files_max = MAX(max_files() / 2, s->o.cache_files + 64);
        s->o.verify_expiry_ns = o->verify_expiry_ns ? o->verify_expiry_ns : 60 * NS_PER_SEC;
        return NULL;
}

static struct err *check_paths(const struct store_options *o)
{
        if (!o->npaths || o->npaths > STORE_MOUNTPATHS_MAX)
                return err_new(ERR_INVALID, "%u mountpaths; expecting 1 to %u", o->npaths, STORE_MOUNTPATHS_MAX);
        for (unsigned i = 0; i < o->npaths; i++)
                for (unsigned j = 0; j < i; j++)
                        if (mountpath__nested(o->paths[i], o->paths[j]))
                                return err_new(ERR_INVALID, "mountpaths %s and %s are the same or nested", o->paths[j],
                                               o->paths[i]);
        return NULL;
}

/* Opens all that can be opened. An error when none can. A directory of another cluster or in use is a mistake of
 * whoever starts: never passed over. */
static struct err *open_mountpaths(struct store *s, const struct store_options *o)
{
        struct err *first = NULL;
        unsigned opened = 0;
        for (unsigned i = 0; i < o->npaths; i++) {
                struct mountpath *mp;
                TRY(mountpath__new(s, o->paths[i], o->labels ? o->labels[i] : NULL, &mp));
                s->mp[s->nmp++] = mp;
                bool known = o->known && o->known[i];
                struct err *e = mountpath__open(mp, known ? MOUNTPATH_MAKE_NOTHING : MOUNTPATH_MAKE_ALL);
                if (!e) {
                        opened++;
                        continue;
                }
                enum err_code code = err_code(e);
                if (code == ERR_FOREIGN || code == ERR_IN_USE || code == ERR_FORMAT || code == ERR_INVALID) {
                        err_free(first);
                        return e;
                }
                char text[512];
                log_error("%s; it stays disabled, and objects that are not found elsewhere return an error "
                          "until its disk is back or declared lost",
                          err_text(e, text, sizeof text));
                atomic_store(&mp->unopened, true);
                first = err_first(first, e);
        }
        if (opened) {
                err_free(first);
                return NULL;
        }
        return first;
}

static struct err *note_returns(struct store *s)
{
        for (unsigned i = 0; i < s->nmp && mirror__any(s); i++) {
                bool returns = false;
                if (atomic_load(&s->mp[i]->open))
                        TRY(peers__was_absent(s, s->mp[i], &returns));
                if (returns)
                        TRY(mirror__returns(s, s->mp[i]));
        }
        return NULL;
}

static struct err *first_set(struct store *s)
{
        struct peers p;
        struct mp_set *set;
        TRY(openings__begin(s));
        TRY(outdated__disable(s));
        for (unsigned i = 0; i < s->nmp; i++)
                if (atomic_load(&s->mp[i]->open)) {
                        TRY(store__drop_load(s, s->mp[i]));
                        TRY(mirror__load(s, s->mp[i]));
                }
        TRY(note_returns(s));
        TRY(peers__load(s, &p));
        s->crashed = p.running;
        bool may_lack_copies = p.changed || (p.mixed && p.nabsent > 0);
        if (p.resilver_due || (may_lack_copies && mirror__any(s)))
                resilver__mark(s);
        TRY(peers__save(s, &p));
        TRY(peers__set(s, &p, &set));
        LOCK_SCOPE(&s->lock);
        store__set_publish(s, set);
        if (set->mixed)
                log_info("objects may be stored on any of %u mountpaths until a resilver has run", set->nall);
        return NULL;
}

static struct err *recover(struct store *s)
{
        for (unsigned i = 0; i < s->nmp; i++) {
                struct mountpath *mp = s->mp[i];
                if (!atomic_load(&mp->open))
                        continue;
                TRY(store__uploads_load(s, mp));
                TRY(store__rename_recover(s, mp));
                mirror__recover(s, mp);
        }
        return NULL;
}

static const struct background_task store_tasks[] = {
        { 1, store__mountpaths_close_idle },
        { 1, store__mountpaths_revive },
        { 3, store__space_tick },
        { 1, store__memory_tick },
        { 1, store__windows_release },
        { 30, store__buffers_trim }, /* the next burst of requests reuses them */
        { 60, hints_tick },
        { 0, NULL },
};
static const struct background_disk_task disk_tasks[] = {
        { 1, store__sync_fast },
        { 3, store__reserve_tend },
        { 1, store__faults_tick },
        { 1, pulses__tick },
        { 3, store__pulse },
        { 0, NULL },
};
static const struct background_work work = {
        .close = content__free,
        .space = store__space_urgency,
        .hangs = store__hangs_tick,
        .store = store_tasks,
        .disk = disk_tasks,
        .drop = store__drop_run,
        .clean = store__cleanup_opened,
        .mend = mirror__mend_told,
};

static struct err *open_store(struct store *s, const struct store_options *o)
{
        TRY(set_options(s, o));
        TRY(check_paths(o));
        TRY(records_env_new(0, &s->env));
        records_env_set_files(s->env, store__database_files(max_files(), o->npaths));
        records_env_set_buffers(s->env, s->o.write_buffers, o->npaths);
        store__memory_check(s, o->npaths);
        TRY(cache_new(s->o.cache_bytes, s->o.cache_files, &s->cache));
        TRY(disk_helpers_new(&s->helpers));
        if (!(s->hints = hints_new(s->o.page_cache)) ||
            !(s->recent = recent_new(s->o.page_cache)) ||
            !(s->buffers = buffers_new(memory_share(MEMORY_DIRECT_IO))))
                return err_static(ERR_NO_MEMORY);
        TRY(background_new(s, &work, &s->background));
        TRY(store__space_new(s, &s->space));
        TRY(store__uploads_new(s, &s->uploads));
        TRY(mirror__new(s, &s->mirror));
        TRY(open_mountpaths(s, o));
        TRY(first_set(s));
        TRY(recover(s));
        store__space_tick(s);
        TRY(background_start(s->background));
        store__trash_kick(s);
        background_drop_kick(s->background);
        return NULL;
}

struct err *store_open(const struct store_options *o, struct store **ret)
{
        ASSERT_MAY_BLOCK();
        struct store *s = calloc(1, sizeof *s);
        if (!s)
                return err_static(ERR_NO_MEMORY);
        mutex_init(&s->lock, "store", RANK_STORE);
        mutex_init(&s->move_lock, "store moves", RANK_STORE_MPATH);
        mutex_init(&s->waits.lock, "waits for space", RANK_LEAF);
        list_init(&s->waits.list);
        mutex_init(&s->repairs_lock, "space for repairs", RANK_LEAF);
        mutex_init(&s->reads_lock, "access times", RANK_LEAF);
        mutex_init(&s->drop_lock, "dropped buckets", RANK_LEAF);
        for (size_t i = 0; i < ARRAY_LEN(s->name_changes); i++) {
                mutex_init(&s->name_changes[i].lock, "changed names", RANK_LEAF);
                list_init(&s->name_changes[i].list);
        }
        readers_init(&s->readers);
        struct err *e = open_store(s, o);
        if (e) {
                store_close(s);
                return e;
        }
        *ret = s;
        return NULL;
}

struct closing {
        struct store *store;
        atomic_uint next;
};

static void close_some(void *arg)
{
        struct closing *c = arg;
        for (unsigned i; (i = c->next++) < c->store->nmp;)
                mountpath__close(c->store->mp[i]);
}

/* Closing a disk takes about ten syncs. For 90 hard disks in a row, that would outlast the time for a shutdown. */
static void close_disks(struct store *s)
{
        enum { DISKS_PER_THREAD = 8 };
        struct closing c = { .store = s };
        if (s->nmp > DISKS_PER_THREAD)
                crew_run("close", (s->nmp + DISKS_PER_THREAD - 1) / DISKS_PER_THREAD, close_some, &c);
        else
                close_some(&c);
}

void store_close(struct store *s)
{
        if (!s)
                return;
        atomic_store(&s->stopping, true);
        background_stop(s->background);
        if (s->cache)
                cache_drop_all(s->cache);
        if (atomic_load(&s->set)) {
                err_free(store_note_unmirrored(s)); /* health then uses an older number */
                pulses__end(s);
        }
        for (unsigned i = 0; i < s->nmp; i++) {
                struct mountpath *mp = s->mp[i];
                committer_stop(mp->committer);
                mp->committer = NULL;
        }
        background_free(s->background);
        if (s->helpers)
                pool_free(s->helpers);
        cache_free(s->cache);
        store__windows_release(s);
        store__uploads_free(s->uploads);
        mirror__free(s->mirror);
        close_disks(s);
        for (unsigned i = 0; i < s->nmp; i++) {
                read_queue_fini(&s->mp[i]->read_queue);
                ASSERT(list_empty(&s->mp[i]->spills));
                mutex_fini(&s->mp[i]->spills_lock);
                mutex_fini(&s->mp[i]->reserve_lock);
                counts_fini(&s->mp[i]->counts);
                mutex_fini(&s->mp[i]->counts.lock);
                buf_fini(&s->mp[i]->drops);
                free(s->mp[i]);
        }
        store__space_free(s->space);
        hints_free(s->hints);
        free(s->recent);
        buffers_free(s->buffers);
        records_env_free(s->env);
        for (struct mp_set *set = s->sets, *older; set; set = older) {
                older = set->older;
                free(set);
        }
        free(s->dropped);
        free(s->replicated);
        free(s->verifying);
        free(s->refetching);
        free(s->evicting);
        mutex_fini(&s->waits.lock);
        mutex_fini(&s->repairs_lock);
        mutex_fini(&s->reads_lock);
        buf_fini(&s->reads);
        mutex_fini(&s->drop_lock);
        for (size_t i = 0; i < ARRAY_LEN(s->name_changes); i++)
                mutex_fini(&s->name_changes[i].lock);
        readers_fini(&s->readers);
        mutex_fini(&s->move_lock);
        mutex_fini(&s->lock);
        free(s);
}

void store_stats(struct store *s, struct store_stats *ret)
{
        memset(ret, 0, sizeof *ret);
        cache_stats(s->cache, ret);
        ret->commits = atomic_load(&s->stat_commits);
        ret->batches = atomic_load(&s->stat_batches);
        ret->passed = atomic_load(&s->stat_passed);
        ret->continued = atomic_load(&s->stat_continued);
        ret->io_errors = atomic_load(&s->stat_io_errors);
        ret->corrupt = atomic_load(&s->stat_corrupt);
        ret->verify_bytes = atomic_load(&s->stat_verify_bytes);
}
