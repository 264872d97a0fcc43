/* store/disks/mountpath.h (inside store): the life of one mountpath, and what the set remembers. Caller holds store.lock, or
 * is alone. */
#ifndef ORLOP_STORE_DISKS_MOUNTPATH_H
#define ORLOP_STORE_DISKS_MOUNTPATH_H

#include "os/random.h"
#include "store/engine.h"

/* A mountpath with the next index, not open yet, not in the store yet. ERR_INVALID. */
MUST_CHECK struct err *mountpath__new(struct store *s, const char *path, const char *label, struct mountpath **ret);
enum mountpath_make {
        MOUNTPATH_MAKE_NOTHING, /* it was here before: NOT_FOUND */
        MOUNTPATH_MAKE_INSIDE,  /* the directory must be there, what lies in it may be made */
        MOUNTPATH_MAKE_ALL,
};
/* Opens all that lies in it; ACTIVE afterwards. */
MUST_CHECK struct err *mountpath__open(struct mountpath *mp, enum mountpath_make make);
/* Commits what waits and closes it; nobody is in it. Closing what is closed is fine. */
void mountpath__close(struct mountpath *mp);
/* Whether one path lies within the other, or both are the same. */
bool mountpath__nested(const char *a, const char *b);

/* What every active mountpath remembers of the set, so that a restart with others knows (set_memory.c). */
struct peers {
        char active[STORE_MOUNTPATHS_MAX][32];
        unsigned nactive;
        char absent[STORE_MOUNTPATHS_MAX][32]; /* may come back with old records: deletes leave tombstones */
        unsigned nabsent;
        char mended[STORE_MOUNTPATHS_MAX][32]; /* of these: their loss was made good by others */
        unsigned nmended;
        char outdated[STORE_MOUNTPATHS_MAX][32]; /* of the absent ones: see outdated.h */
        unsigned noutdated;
        char unsure[STORE_MOUNTPATHS_MAX][32]; /* the same for buckets with one copy */
        unsigned nunsure;
        uint64_t sizes[STORE_MOUNTPATHS_MAX]; /* by mountpath.index, as placement uses them; all 0: equal shares */
        bool mixed;
        bool changed;      /* a disk remembers other active disks than these */
        bool resilver_due; /* a disk has the mark; peers__save() writes store.resilver_due instead */
        bool running;   /* a disk is in use, or was when its last run ended (trust.h) */
        uint64_t doubt; /* not 0: records are missing (trust.h) */
        struct homes homes;
};
/* Reads what the active mountpaths remember and makes of it what holds now. */
MUST_CHECK struct err *peers__load(struct store *s, struct peers *ret);
/* At a start: whether one of the active disks remembers this one as absent. */
MUST_CHECK struct err *peers__was_absent(struct store *s, const struct mountpath *mp, bool *ret);
/* Gives a size to each active disk that has none. Returns whether there was such a disk. */
bool peers__weigh(const struct store *s, struct peers *p);
/* Whether the sizes in `p` give the disks of `set` the weights that they have there. */
bool peers__places_like(const struct peers *p, const struct mp_set *set);
/* Adds the disks that this one has marked as outdated. */
MUST_CHECK struct err *peers__load_outdated(struct mountpath *mp, struct peers *p);
/* Saves `p` and publishes its set. The caller has withdrawn the old set, which is restored after an error. */
MUST_CHECK struct err *peers__publish(struct store *s, const struct peers *p);
/* Has all active mountpaths remember it, durably. */
MUST_CHECK struct err *peers__save(struct store *s, const struct peers *p);
/* Whether it is active, or absent and may come back. */
bool peers__knows(const struct peers *p, const char *id);
/* A number for the absent ones whose loss was not made good; 0: there is none. */
uint64_t peers__losses(const struct peers *p);
/* A set of the active mountpaths; those of state DISABLED that are open, and not about to be closed, are being emptied. */
MUST_CHECK struct err *peers__set(struct store *s, const struct peers *p, struct mp_set **ret);

#endif
