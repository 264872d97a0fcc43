/* mount/quota.c: see quota.h.
 *
 * Each mount publishes its usage as the length of a byte-range lock on the scratch directory. The
 * kernel drops that lock together with the scratch files, so a crash leaves nothing to clean up.
 * A directory can have only shared locks. A mount therefore locks first, then looks for the locks
 * of other mounts, and retreats after a conflict.
 *
 * Byte 0 is the turn. Byte N reserves slot N, whose usage starts at N * SLOT_SIZE. */
#include "mount/quota.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/macros.h"
#include "os/thread.h"

#define TURN 0
#define SLOTS 4096
#define SLOT_SIZE ((int64_t)1 << 50)
#define SENT_MAX ((int64_t)1 << 30) /* with a limit or a reserve, more usage frees sent parts */
#define FREE_MIN ((int64_t)1 << 30) /* less free space always frees them */

struct quota {
        int dir;       /* or -1 */
        int64_t start; /* of this mount's slot; 0: it has none */
        struct mount_space limit, reserve;
        struct mutex lock;
        int64_t own; /* guarded by the lock */
};

static bool set_lock(const struct quota *q, short type, int64_t start, int64_t n)
{
        struct flock l = { .l_type = type, .l_start = start, .l_len = n };
        ASSERT(n > 0);
        return fcntl(q->dir, F_OFD_SETLK, &l) == 0;
}

/* Finds any one lock of another mount in a range. */
static bool find_lock(const struct quota *q, int64_t start, int64_t end, struct flock *ret)
{
        *ret = (struct flock){ .l_type = F_WRLCK, .l_start = start, .l_len = end - start };
        return start < end && fcntl(q->dir, F_OFD_GETLK, ret) == 0 && ret->l_type != F_UNLCK;
}

/* EBUSY: another mount has the byte. */
static int lock_alone(const struct quota *q, int64_t byte)
{
        struct flock other;
        if (!set_lock(q, F_RDLCK, byte, 1))
                return errno;
        if (!find_lock(q, byte, byte + 1, &other))
                return 0;
        (void)set_lock(q, F_UNLCK, byte, 1);
        return EBUSY;
}

static int64_t usage_of_others(const struct quota *q)
{
        struct flock l;
        int64_t sum = 0;
        for (int64_t at = SLOT_SIZE; find_lock(q, at, SLOTS * SLOT_SIZE, &l); at += SLOT_SIZE)
                if (l.l_start == at || find_lock(q, at, at + 1, &l))
                        sum += MIN(l.l_len, SLOT_SIZE);
        return sum;
}

static bool is_set(struct mount_space space)
{
        return space.bytes > 0 || space.percent > 0;
}

bool mount__quota_is_bounded(const struct quota *q)
{
        return is_set(q->limit) || is_set(q->reserve);
}

static int64_t bytes_of(struct mount_space space, int64_t disk_size)
{
        return (int64_t)MIN(space.bytes, (uint64_t)SLOT_SIZE) + disk_size / 100 * space.percent;
}

int mount__quota_new(const struct mount_options *o, struct quota **ret)
{
        struct quota *q = malloc(sizeof(*q));
        if (!q)
                return ENOMEM;
        *q = (struct quota){ .limit = o->scratch_limit, .reserve = o->scratch_reserve };
        mutex_init(&q->lock, "quota", RANK_LEAF);
        q->dir = open(o->scratch, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        int error = q->dir < 0 ? errno : EBUSY;
        for (int64_t slot = 1; slot < SLOTS && error == EBUSY; slot++) {
                error = lock_alone(q, slot);
                q->start = error ? 0 : slot * SLOT_SIZE;
        }
        if (error && mount__quota_is_bounded(q)) {
                mount__quota_free(q);
                return error;
        }
        *ret = q;
        return 0;
}

void mount__quota_free(struct quota *q)
{
        if (!q)
                return;
        ASSERT(q->own == 0);
        if (q->dir >= 0)
                close(q->dir);
        mutex_fini(&q->lock);
        free(q);
}

static struct quota_state state_locked(const struct quota *q)
{
        struct statvfs disk;
        struct quota_state s = { .own = q->own, .others = usage_of_others(q) };
        bool known = fstatvfs(q->dir, &disk) == 0 && disk.f_blocks > 0;
        int64_t size = known ? (int64_t)(disk.f_blocks * disk.f_frsize) : SLOT_SIZE;
        int64_t available = known ? (int64_t)(disk.f_bavail * disk.f_frsize) : SLOT_SIZE;
        int64_t used = s.own + s.others;
        s.allowed = is_set(q->limit) ? bytes_of(q->limit, size) : SLOT_SIZE;
        if (is_set(q->reserve))
                s.allowed = MIN(s.allowed, used + available - bytes_of(q->reserve, size));
        s.allowed = MAX(s.allowed, (int64_t)MOUNT_SCRATCH_MIN);
        s.excess = s.shortage = MIN(FREE_MIN, size / 2) - available;
        if (mount__quota_is_bounded(q)) {
                s.shortage = MAX(s.shortage, used - s.allowed / 2);
                s.excess = MAX(s.shortage, used - SENT_MAX);
        }
        s.is_short = MIN(available, s.allowed - used) < QUOTA_HEADROOM;
        s.is_full = MIN(available, s.allowed - used) < QUOTA_WRITE_MAX;
        return s;
}

struct quota_state mount__quota_state(struct quota *q)
{
        LOCK_SCOPE(&q->lock);
        return state_locked(q);
}

static void publish(const struct quota *q, short type, uint64_t n)
{
        if (q->start > 0 && n > 0)
                (void)set_lock(q, type, q->start + q->own, (int64_t)n);
}

bool mount__quota_take(struct quota *q, uint64_t n, int64_t guaranteed)
{
        LOCK_SCOPE(&q->lock);
        int64_t wanted = q->own + (int64_t)n;
        publish(q, F_RDLCK, n);
        if (n > 0 && mount__quota_is_bounded(q) && wanted > guaranteed) {
                struct quota_state s = state_locked(q);
                if (wanted + s.others > s.allowed) {
                        publish(q, F_UNLCK, n);
                        return false;
                }
        }
        q->own = wanted;
        return true;
}

void mount__quota_return(struct quota *q, uint64_t n)
{
        LOCK_SCOPE(&q->lock);
        q->own -= (int64_t)n;
        ASSERT(q->own >= 0);
        publish(q, F_UNLCK, n);
}

bool mount__quota_begin_turn(struct quota *q)
{
        return lock_alone(q, TURN) != EBUSY;
}

void mount__quota_end_turn(struct quota *q)
{
        (void)set_lock(q, F_UNLCK, TURN, 1);
}
