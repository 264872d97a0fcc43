/* store/disks/set_change.c: attach, detach, enable, disable: changes of the set of mountpaths while the store serves.
 *
 * A change is: withdraw the set (wait until nobody stands in it), open or close, have every active mountpath remember
 * the new set (synced), publish it. Requests wait meanwhile, for milliseconds. Taking one out with its objects moved
 * has two such changes, with the resilver between them: first it takes no new objects, then it is gone.
 *
 * What was taken out may come back with old records, so it is remembered as absent and deletes leave tombstones; only
 * one that was emptied is forgotten. */
#include "store/cache.h"
#include "store/change.h"
#include "store/chunk/growth.h"
#include "store/chunk/repair.h"
#include "store/commit/commit.h"
#include "store/detached.h"
#include "store/disks/background.h"
#include "store/disks/given_up.h"
#include "store/disks/homes.h"
#include "store/disks/openings.h"
#include "store/disks/outdated.h"
#include "store/disks/reserve.h"
#include "store/disks/room.h"
#include "store/engine.h"
#include "store/faults.h"
#include "store/memory.h"
#include "store/mirror/due.h"
#include "store/mirror/mirror.h"
#include "store/mirror/resilver.h"
#include "store/only_copy.h"
#include "store/scratch.h"
#include "store/slices.h"
#include "store/upload/unfinished.h"
#include "store/upload/upload.h"

#define QUICK_RESUMES 3u
#define PROBATION_NS (600 * NS_PER_SEC) /* before each further return */
#define RESUME_PAUSE_MAX_NS (60 * NS_PER_SEC)
#define RESUME_RESTS 10 /* a try can read all records, so the pause is at least so many times as long */

/* By its path; those that were detached too. */
static struct mountpath *find_any(struct store *s, const char *path)
{
        struct str p = str_of(path);
        while (p.n > 1 && p.p[p.n - 1] == '/')
                p.n--;
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++)
                if (str_eq(p, str_of(s->mp[i]->path)))
                        return s->mp[i];
        return NULL;
}

static struct mountpath *find(struct store *s, const char *path)
{
        struct mountpath *mp = find_any(s, path);
        return mp && !atomic_load(&mp->detached) ? mp : NULL;
}

static unsigned count_active(struct store *s)
{
        unsigned n = 0;
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++)
                n += atomic_load(&s->mp[i]->state) == MOUNTPATH_ACTIVE;
        return n;
}

/* A set changed: everything may lie elsewhere now. `gone`: an id that may not come back with anything. */
static struct err *remember_change(struct store *s, const char *gone, struct peers *p)
{
        TRY(peers__load(s, p));
        p->mixed = p->nactive > 1 || p->mixed;
        homes__note(s, (const char(*)[32])p->active, p->nactive, &p->homes);
        for (unsigned i = 0; gone && i < p->nabsent; i++)
                if (!strcmp(p->absent[i], gone)) {
                        memmove(p->absent[i], p->absent[i + 1], (p->nabsent - i - 1) * sizeof p->absent[0]);
                        p->nabsent--;
                        break;
                }
        return NULL;
}

/* Only an attach may create a disk. At an attached path, an empty directory may be the mount point of the missing disk. */
static struct err *open_to_join(struct mountpath *mp)
{
        if (atomic_load(&mp->detached))
                return mountpath__open(mp, MOUNTPATH_MAKE_INSIDE);
        struct err *e = mountpath__open(mp, MOUNTPATH_MAKE_NOTHING);
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return err_new(ERR_CONFLICT, "%s does not contain its disk's files: mount the disk, and restart the node. That disk "
                       MAY_HAVE_ONLY_COPY ". If it was replaced, `orlop mountpath attach --anew %s` declares them lost", mp->path, mp->path);
}

/* An attached directory may have a disk that is missing at another path. The node then stops waiting there. */
static struct err *publish_joined(struct store *s, const struct mountpath *mp, const struct peers *p)
{
        bool missing[STORE_MOUNTPATHS_MAX] = { false };
        for (unsigned i = 0; i < s->nmp; i++)
                missing[i] = atomic_load(&s->mp[i]->unopened);
        struct err *e = atomic_load(&mp->detached) ? openings__forget_moved(s, mp) : NULL;
        if (!e)
                e = peers__publish(s, p);
        for (unsigned i = 0; i < s->nmp; i++) {
                struct mountpath *old = s->mp[i];
                if (!missing[i] || atomic_load(&old->unopened))
                        continue;
                if (e) {
                        atomic_store(&old->unopened, true);
                        atomic_store(&old->detached, false);
                } else {
                        atomic_store(&old->resumes, false);
                        store__note_detached(s, old);
                }
        }
        return e;
}

static struct err *join(struct store *s, struct mountpath *mp)
{
        struct peers p;
        TRY(peers__load(s, &p));
        bool unopened = atomic_load(&mp->unopened), identified = *mp->id != 0;
        TRY(open_to_join(mp));
        store__memory_check(s, p.nactive + 1);
        struct err *e = openings__check(s, mp);
        if (!e && unopened && !identified)
                e = openings__check_place(s, mp);
        if (!e)
                e = outdated__refuse(&p, mp);
        if (!e)
                e = store__drop_load(s, mp);
        if (!e)
                e = mirror__load(s, mp);
        if (!e)
                e = mirror__returns(s, mp);
        if (!e)
                e = background_join(mp);
        if (!e)
                e = store__uploads_load(s, mp);
        if (!e)
                e = remember_change(s, NULL, &p);
        if (!e) {
                p.mixed = true; /* what it holds was placed by another set */
                e = publish_joined(s, mp, &p);
        }
        if (e) {
                atomic_store(&mp->state, MOUNTPATH_DISABLED);
                atomic_store(&mp->open, false);
                while (atomic_load(&mp->users)) /* the background may look into it already */
                        clock_sleep_ns(NS_PER_MS);
                mountpath__close(mp);
                atomic_store(&mp->unopened, unopened); /* a failed return does not declare it lost */
                if (!identified) /* the right disk may still be mounted */
                        *mp->id = 0;
                return e;
        }
        atomic_store(&mp->resumes, false);
        mp->resume_ns = mp->resume_pause_ns = 0;
        return NULL;
}

/* Withdraws, joins, publishes; on error the old set goes on. */
static struct err *join_withdrawn(struct store *s, struct mountpath *mp)
{
        TRY(store__set_withdraw(s));
        struct err *e = join(s, mp);
        if (!atomic_load(&s->set))
                atomic_store(&s->set, s->sets);
        if (!e) {
                outdated__joined(s);
                e = store__rename_recover(s, mp); /* what cannot be ended now is ended by the next start */
                if (e)
                        log_err(LOG_WARN, LOG_FOLDER, e, "%s: renames that a crash interrupted", mp->path);
                mirror__recover(s, mp);
                return NULL;
        }
        return e;
}

static struct err *check_attach(struct store *s, const char *path)
{
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) {
                struct mountpath *mp = s->mp[i];
                if (atomic_load(&mp->detached) || !mountpath__nested(path, mp->path))
                        continue;
                if (strcmp(path, mp->path) == 0)
                        return err_new(ERR_INVALID, "it is attached already; if it is disabled, use `orlop mountpath enable`; "
                                       "if its disk is missing, mount that and restart the node");
                return err_new(ERR_INVALID, "mountpaths %s and %s are the same or nested", path, mp->path);
        }
        struct stat st;
        return file_stat_at(AT_FDCWD, path, &st);
}

struct err *store_mountpath_attach(struct store *s, const char *path, const char *label)
{
        ASSERT_MAY_BLOCK();
        TRY(outdated__check(s, path));
        LOCK_SCOPE(&s->lock);
        TRY_WRAP(check_attach(s, path), "attach mountpath %s", path);
        struct mountpath *mp = find_any(s, path);
        if (!mp) {
                TRY(mountpath__new(s, path, label, &mp));
                atomic_store(&mp->detached, true);
                s->mp[mp->index] = mp;
                atomic_fetch_add(&s->nmp, 1);
        }
        if (atomic_load(&mp->open))
                return err_new(ERR_BUSY, "mountpath %s is still being detached or disabled", path);
        *mp->id = 0; /* another disk may lie there now */
        TRY(join_withdrawn(s, mp));
        atomic_store(&mp->detached, false);
        background_drop_kick(s->background);
        return NULL;
}

struct err *store_mountpath_enable(struct store *s, const char *path, bool *ret_changed)
{
        ASSERT_MAY_BLOCK();
        TRY(outdated__check(s, path));
        LOCK_SCOPE(&s->lock);
        struct mountpath *mp = find(s, path);
        if (!mp)
                return err_new(ERR_MOUNTPATH_NOT_FOUND, "mountpath %s does not exist", path);
        if (atomic_load(&mp->state) != MOUNTPATH_DISABLED) {
                *ret_changed = false;
                return NULL;
        }
        if (atomic_load(&mp->open))
                return err_new(ERR_BUSY, "mountpath %s is still being detached or disabled", path);
        TRY(join_withdrawn(s, mp));
        *ret_changed = true;
        background_drop_kick(s->background);
        return NULL;
}

static bool lies_on(void *arg, const struct content *x)
{
        return x->mp == arg || x->spread;
}

struct err *store_losses_mended(struct store *s, uint64_t losses)
{
        struct peers p;
        LOCK_SCOPE(&s->lock);
        TRY(peers__load(s, &p));
        if (peers__losses(&p) != losses) /* another one meanwhile */
                return NULL;
        memcpy(p.mended, p.absent, sizeof p.mended);
        p.nmended = p.nabsent;
        p.doubt = 0;
        TRY(store__set_withdraw(s));
        TRY(peers__publish(s, &p));
        bool declared_lost = !atomic_load(&s->may_return);
        return declared_lost && atomic_load(&s->nreplicated) > 0 ? outdated__mark(s) : NULL;
}

static void close_if_idle(struct mountpath *mp)
{
        if (atomic_load(&mp->open) && atomic_load(&mp->closing) && !atomic_load(&mp->users) &&
            !atomic_load(&mp->hangs_ns)) {
                store__spills_close(mp);
                mountpath__close(mp);
        }
}

/* First step: it takes no new objects, but is looked at. */
static struct err *stop_placing(struct store *s, struct mountpath *mp)
{
        struct peers p;
        LOCK_SCOPE(&s->lock);
        TRY(store__set_withdraw(s));
        atomic_store(&mp->state, MOUNTPATH_DISABLED);
        struct err *e = remember_change(s, NULL, &p);
        if (!e) {
                p.mixed = true;
                e = peers__publish(s, &p);
        }
        if (e) {
                atomic_store(&mp->state, MOUNTPATH_ACTIVE);
                atomic_store(&s->set, s->sets);
        }
        return e;
}

/* It holds nothing any more, so what it remembers of the others is of no use: it may come back as a new one. */
static struct err *forget_peers(struct mountpath *mp)
{
        static const char *const names[] = { "peers",  "absent", "mended", "outdated", "unsure",
                                             "weight", "mixed",  "opened", "openings", "homes",
                                             "unmirrored", "complete", RESILVER_DUE_ROW };
        struct commit_row rows[ARRAY_LEN(names)];
        for (unsigned i = 0; i < ARRAY_LEN(names); i++)
                rows[i] = (struct commit_row){ RECORDS_META, str_of(names[i]), STR_NONE, true };
        return store__commit_rows(mp, rows, ARRAY_LEN(names), false);
}

/* Second step: it is gone. */
static struct err *leave(struct store *s, struct mountpath *mp, bool emptied)
{
        struct peers p;
        LOCK_SCOPE(&s->lock);
        if (!atomic_load(&mp->open) || atomic_load(&mp->closing))
                return NULL; /* somebody else took it out meanwhile */
        TRY(store__set_withdraw(s));
        atomic_store(&mp->closing, true);
        struct err *e = emptied ? forget_peers(mp) : NULL;
        if (!e)
                e = remember_change(s, emptied ? mp->id : NULL, &p);
        if (!e)
                e = mirror__leaves(s, mp, p.nactive, !emptied);
        if (!e)
                e = peers__publish(s, &p);
        if (e) {
                atomic_store(&mp->closing, false);
                atomic_store(&s->set, s->sets);
                return e;
        }
        cache_drop(s->cache, lies_on, mp);
        for (int i = 0; i < 200 && atomic_load(&mp->users); i++) /* then the background closes it */
                clock_sleep_ns(NS_PER_MS);
        close_if_idle(mp);
        return NULL;
}

/* One that could not be opened is given up by an operator: from now on what it holds counts as absent. */
static struct err *give_up(struct store *s, struct mountpath *mp)
{
        struct peers p;
        LOCK_SCOPE(&s->lock);
        if (!atomic_load(&mp->unopened))
                return NULL;
        TRY(store__set_withdraw(s));
        atomic_store(&mp->unopened, false);
        bool mixed = s->sets->mixed, resilvered = !mixed && atomic_load(&s->resilver_due) == 0;
        struct err *e = remember_change(s, NULL, &p);
        p.mixed = mixed; /* the active disks are the same */
        if (!e)
                e = mirror__leaves(s, NULL, p.nactive, !resilvered);
        if (!e)
                e = peers__publish(s, &p);
        if (e) {
                atomic_store(&mp->unopened, true);
                atomic_store(&s->set, s->sets);
        }
        return e;
}

/* As leave, for one that fails: nothing more is asked of it. */
static struct err *lose(struct store *s, struct mountpath *mp)
{
        struct peers p;
        int state = atomic_load(&mp->state);
        TRY(err_recode(store__set_withdraw(s), ERR_BUSY, "mountpath %s stays in service", mp->path));
        atomic_store(&mp->closing, true);
        atomic_store(&mp->state, MOUNTPATH_DISABLED);
        atomic_store(&mp->unopened, true);
        struct err *e = remember_change(s, NULL, &p);
        if (!e) {
                p.mixed = true;
                resilver__mark(s);
                e = peers__publish(s, &p);
        }
        if (e) {
                atomic_store(&mp->state, state);
                atomic_store(&mp->unopened, false);
                atomic_store(&mp->closing, false);
                atomic_store(&s->set, s->sets);
                return e;
        }
        cache_drop(s->cache, lies_on, mp);
        return NULL; /* the background closes it when the last one has left it */
}

struct err *store_mountpath_fail(struct store *s, const char *path, bool *ret_changed)
{
        ASSERT_MAY_BLOCK();
        LOCK_SCOPE(&s->lock);
        struct mountpath *mp = find(s, path);
        if (!mp)
                return err_new(ERR_MOUNTPATH_NOT_FOUND, "mountpath %s does not exist", path);
        int state = atomic_load(&mp->state);
        *ret_changed = state != MOUNTPATH_DISABLED;
        if (!*ret_changed)
                return NULL;
        if (count_active(s) <= (state == MOUNTPATH_ACTIVE))
                return err_new(ERR_INVALID, "mountpath %s is the last active one", path);
        return lose(s, mp);
}

struct err *store_mountpath_abandon(struct store *s, unsigned index)
{
        struct mountpath *mp = s->mp[index];
        bool changed, possible = atomic_load(&mp->state) == MOUNTPATH_ACTIVE && count_active(s) > 1;
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) /* all others must record the change */
                possible = possible && (i == index || store_mountpath_fault(s, i) != DISK_HUNG);
        if (!possible || !mountpath_enter(mp))
                return err_static(ERR_BUSY);
        atomic_store(&mp->abandoned, true);
        atomic_store(&mp->resumes, true);
        committer_abandon(mp->committer);
        mountpath_leave(mp);
        return store_mountpath_fail(s, mp->path, &changed);
}

static bool may_resume(struct store *s, struct mountpath *mp)
{
        if (atomic_load(&mp->open) || !atomic_load(&mp->resumes))
                return false;
        LOCK_SCOPE(&s->lock);
        if (mp->resume_ns == 0) {
                bool relapses = ++mp->resumed > QUICK_RESUMES;
                mp->resume_ns = clock_mono_ns() + (relapses ? PROBATION_NS : 0);
                if (relapses)
                        log_error("%s has hung %u times and stays disabled for %lld minutes. It " MAY_HAVE_ONLY_COPY
                                  ": run orlop mountpath enable, or replace it",
                                  mp->path, mp->resumed, (long long)(PROBATION_NS / NS_PER_SEC / 60));
        }
        return clock_mono_ns() >= mp->resume_ns;
}

static bool resume(struct store *s, struct mountpath *mp)
{
        bool changed = false;
        int64_t began = clock_mono_ns();
        struct err *e = store_mountpath_enable(s, mp->path, &changed);
        if (!e)
                return changed;
        LOCK_SCOPE(&s->lock);
        mp->resume_pause_ns = MIN(2 * mp->resume_pause_ns + NS_PER_SEC, RESUME_PAUSE_MAX_NS);
        int64_t now = clock_mono_ns(), pause = MAX(mp->resume_pause_ns, RESUME_RESTS * (now - began));
        mp->resume_ns = now + pause;
        log_err(LOG_ERROR, LOG_FOLDER, e, "%s stays disabled until the next try in %lld s", mp->path, (long long)(pause / NS_PER_SEC));
        return false;
}

bool store_mountpaths_resume(struct store *s)
{
        bool any = false;
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) {
                const char *path = s->mp[i]->path;
                bool changed = may_resume(s, s->mp[i]) && resume(s, s->mp[i]);
                if (changed)
                        log_info("%s is back in service", path);
                any |= changed;
        }
        return any;
}

struct err *store_retire_rebuilt(struct store *s)
{
        struct mountpath *rebuilt[STORE_MOUNTPATHS_MAX];
        struct peers p;
        unsigned n = 0;
        mutex_lock(&s->lock);
        struct err *e = peers__load(s, &p);
        for (unsigned i = 0; i < s->nmp; i++)
                if (atomic_load(&s->mp[i]->unopened))
                        rebuilt[n++] = s->mp[i];
        mutex_unlock(&s->lock);
        TRY(e);
        if (peers__losses(&p) != 0 || n > p.nmended)
                return NULL;
        for (unsigned i = 0; i < n; i++) {
                TRY(give_up(s, rebuilt[i]));
                log_warn("the objects of %s have been rebuilt, so that disk is no longer needed", rebuilt[i]->path);
        }
        return NULL;
}

struct in_progress {
        struct store *store;
        unsigned n;
        char id[UPLOAD_ID + 1]; /* of the first */
};

static struct err *count_upload(void *arg, const struct upload_key *k, struct str key, struct str value)
{
        struct in_progress *p = arg;
        (void)key;
        (void)value;
        if (k->kind != UPLOAD_ROW_PART && !store__dropped(p->store, k->bid) && p->n++ == 0)
                memcpy(p->id, k->id, sizeof p->id);
        return NULL;
}

/* Uploads and appends in progress do not move: they are finished or aborted first. */
static struct err *refuse_uploads(struct store *s, struct mountpath *mp)
{
        struct in_progress p = { .store = s };
        if (!mountpath_enter(mp))
                return NULL;
        struct err *e = upload_each_row(mp, STR_NONE, STR_NONE, count_upload, &p);
        mountpath_leave(mp);
        TRY(e);
        if (!p.n)
                return NULL;
        return err_new(ERR_CONFLICT, "mountpath %s holds %u uploads or appends in progress (one is %s): complete or abort them first",
                       mp->path, p.n, p.id);
}

static struct err *check_room(struct store *s, struct mountpath *mp)
{
        uint64_t growth;
        TRY(shared_growth(mp, &growth));
        return store__space_check_drain(s, mp, growth);
}

static void set_detached(struct store *s, struct mountpath *mp, bool detached)
{
        atomic_store(&mp->detached, detached);
        if (detached)
                store__note_detached(s, mp);
}

/* A disk that hangs can be neither emptied nor read for the names of its objects. */
static struct err *abandon_if_hung(struct store *s, const char *path, bool give_up)
{
        const struct mountpath *mp = find(s, path);
        if (!mp || store_mountpath_fault(s, mp->index) != DISK_HUNG)
                return NULL;
        if (!give_up)
                return err_new(ERR_CONFLICT, "mountpath %s does not respond, so its objects cannot be moved. It " MAY_HAVE_ONLY_COPY
                               ": wait for it, or declare them lost with `orlop mountpath detach --give-up`", path);
        return err_wrap(store_mountpath_abandon(s, mp->index), "mountpath %s does not respond, and cannot leave while the node runs: "
                        "restart the node without it", path);
}

static struct err *take_out(struct store *s, const char *path, bool no_resilver, bool detach, bool *ret_changed)
{
        ASSERT_MAY_BLOCK();
        TRY(abandon_if_hung(s, path, no_resilver));
        mutex_lock(&s->lock);
        struct mountpath *mp = find(s, path);
        int state = mp ? atomic_load(&mp->state) : MOUNTPATH_DISABLED;
        unsigned nactive = count_active(s);
        mutex_unlock(&s->lock);
        if (!mp)
                return err_new(ERR_MOUNTPATH_NOT_FOUND, "mountpath %s does not exist", path);
        atomic_store(&mp->resumes, false);
        bool emptying = state == MOUNTPATH_DISABLED && atomic_load(&mp->open) && !atomic_load(&mp->closing);
        if (state == MOUNTPATH_DISABLED && !emptying) {
                *ret_changed = detach || atomic_load(&mp->unopened);
                if (detach && atomic_load(&mp->unopened))
                        store__name_given_up(s, mp);
                TRY(give_up(s, mp));
                set_detached(s, mp, detach);
                return NULL;
        }
        if (nactive <= 1 && state == MOUNTPATH_ACTIVE)
                return err_new(ERR_INVALID, "mountpath %s is the last active one", path);
        no_resilver |= state == MOUNTPATH_FAILED; /* it takes no writes: what it holds can not be forgotten there */
        if (!no_resilver)
                TRY(refuse_uploads(s, mp));
        if (!no_resilver && !emptying)
                TRY(check_room(s, mp));
        if (!emptying) /* else an earlier call did, and was stopped by what can not be moved */
                TRY(stop_placing(s, mp));
        if (!no_resilver) {
                TRY_WRAP(store__empty(s, mp), "mountpath %s still holds objects", path);
                TRY_WRAP(chunks_evacuate(mp), "mountpath %s still holds chunks", path);
                TRY(refuse_uploads(s, mp)); /* that began before it took no new ones */
        }
        if (detach && no_resilver)
                store__name_given_up(s, mp);
        TRY(leave(s, mp, !no_resilver));
        set_detached(s, mp, detach);
        *ret_changed = true;
        return NULL;
}

struct err *store_mountpath_detach(struct store *s, const char *path, bool no_resilver, bool *ret_changed)
{
        return take_out(s, path, no_resilver, true, ret_changed);
}

bool store_mountpath_has_failed(struct store *s, const char *path)
{
        LOCK_SCOPE(&s->lock);
        const struct mountpath *mp = find(s, path);
        return mp && (atomic_load(&mp->state) == MOUNTPATH_FAILED || atomic_load(&mp->unopened));
}

struct err *store_mountpath_disable(struct store *s, const char *path, bool no_resilver, bool *ret_changed)
{
        return take_out(s, path, no_resilver, false, ret_changed);
}

void store__mountpaths_close_idle(struct store *s)
{
        if (!mutex_trylock(&s->lock))
                return;
        for (unsigned i = 0; i < s->nmp; i++)
                close_if_idle(s->mp[i]);
        mutex_unlock(&s->lock);
}

#define REVIVE_TRIES 30

static struct err *reopen(struct mountpath *mp)
{
        mountpath__close(mp);
        for (int i = 1;; i++) {
                struct err *e = mountpath__open(mp, MOUNTPATH_MAKE_NOTHING);
                if (!e || i == REVIVE_TRIES)
                        return e;
                err_free(e);
                clock_sleep_ns(NS_PER_SEC);
        }
}

/* The engine refuses writes after one that failed, so the database is closed and opened again: what the failed batch
 * left of itself is decided by its recovery, as after a crash. An error of the disk itself is never tried again.
 * Requests wait meanwhile. If it can not be opened any more, the others go on without it; the last one takes the process
 * with it. */
static void revive(struct store *s, struct mountpath *mp)
{
        struct peers p;
        if (!store__reserve_revives(mp))
                return;
        struct err *e = store__set_withdraw(s);
        if (e) { /* the next tick tries */
                err_free(e);
                return;
        }
        atomic_store(&mp->closing, true);
        if (!atomic_load(&mp->users)) { /* else the next tick tries */
                e = reopen(mp);
                atomic_store(&mp->full, false);
                cache_drop(s->cache, lies_on, mp); /* the failed batch may have come to life */
                if (!e)
                        log_info("%s: there is space again", mp->path);
        }
        atomic_store(&mp->closing, false);
        if (!e) { /* the same set */
                atomic_store(&s->set, s->sets);
                if (atomic_load(&mp->state) == MOUNTPATH_ACTIVE)
                        mirror__recover(s, mp); /* what the failed batch has done after all */
                return;
        }
        log_err(LOG_ERROR, LOG_FOLDER, e, "%s: could not be opened again", mp->path);
        store__spills_close(mp);
        atomic_store(&mp->state, MOUNTPATH_DISABLED);
        atomic_store(&mp->unopened, true);
        resilver__mark(s);
        e = remember_change(s, NULL, &p);
        if (!e)
                e = peers__publish(s, &p);
        if (e) {
                log_err(LOG_ERROR, LOG_FOLDER, e, "no mountpath is left");
                abort();
        }
}

void store__mountpaths_revive(struct store *s)
{
        if (!mutex_trylock(&s->lock))
                return;
        for (unsigned i = 0; i < s->nmp; i++)
                if (atomic_load(&s->mp[i]->full) && atomic_load(&s->mp[i]->state) == MOUNTPATH_FAILED)
                        revive(s, s->mp[i]);
        mutex_unlock(&s->lock);
}

/* ---- what others see ---- */

struct err *store_mountpaths(struct store *s, struct mountpath_info *ret, unsigned max, unsigned *ret_n)
{
        ASSERT_MAY_BLOCK();
        unsigned n = 0;
        for (unsigned i = 0; i < atomic_load(&s->nmp) && n < max; i++) {
                struct mountpath *mp = s->mp[i];
                if (atomic_load(&mp->detached))
                        continue;
                struct mountpath_info *info = &ret[n++];
                memset(info, 0, sizeof *info);
                str_copy(info->path, sizeof info->path, str_of(mp->path));
                str_copy(info->label, sizeof info->label, str_of(mp->label));
                info->state = (enum mountpath_state)atomic_load(&mp->state);
                info->index = mp->index;
                info->unopened = atomic_load(&mp->unopened);
                info->full = atomic_load(&mp->full);
                int64_t hangs = atomic_load(&mp->hangs_ns);
                info->hangs_ns = hangs ? clock_mono_ns() - hangs : 0;
                info->unrepaired = atomic_load(&mp->unrepaired);
                if (!mountpath_enter(mp))
                        continue;
                err_free(store__disk_usage(mp, &info->fs)); /* zero then */
                info->objects_estimate = records_estimate(mp->records, RECORDS_OBJECTS);
                mountpath_leave(mp);
        }
        *ret_n = n;
        return NULL;
}

static const struct mountpath *at(struct store *s, unsigned index)
{
        return index < atomic_load(&s->nmp) ? s->mp[index] : NULL;
}

bool store_mountpath_is_released(struct store *s, unsigned index)
{
        const struct mountpath *mp = at(s, index);
        return mp && !atomic_load(&mp->open) && atomic_load(&mp->state) == MOUNTPATH_DISABLED && !atomic_load(&mp->detached);
}

const char *store_mountpath_path(struct store *s, unsigned index)
{
        return at(s, index) ? at(s, index)->path : "";
}

const char *store_mountpath_disk(struct store *s, unsigned index)
{
        return at(s, index) ? at(s, index)->disk : "";
}
