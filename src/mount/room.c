/* mount/room.c: waiting for scratch space.
 *
 * Only a whole part can leave the disk, so writers that each hold half a part could block each
 * other. The last free space therefore belongs to one file of one mount, the leader, and the others
 * wait. A leader that makes no progress loses that place, because the waiting thread may be the one
 * that writes it.
 *
 * Other mounts may never free their space. A mount that has waited too long is starved: until the
 * shortage ends, it has a leader of its own, and may hold QUOTA_HEADROOM despite the limit. */
#include <unistd.h>

#include "mount/priv.h"

#define SMALL ((uint64_t)64 << 10) /* a draft of this size waits for no other mount or leader */
#define PROGRESS ((uint64_t)1 << 20)
#define IDLE_NS (3 * NS_PER_SEC)
#define STARVED_NS (30 * NS_PER_SEC)
#define POLL_NS (100 * NS_PER_MS)

static void drop_leader_locked(struct mount *m)
{
        if (m->leader)
                mount__quota_end_turn(m->quota);
        m->leader = NULL;
}

/* `claimed` is the caller's own name, or null. */
static void drop_idle_leader_locked(struct mount *m, const struct name *claimed)
{
        if (!m->leader)
                return;
        const struct name *name = m->leader->inode->name;
        if ((name->exclusive && name != claimed) || clock_mono_ns() - m->led_ns < IDLE_NS)
                return;
        m->leader->was_idle = true;
        drop_leader_locked(m);
}

/* Frees the excess of `s`, or all sent parts if it is null.
 * No claim can begin while the lock is held. A deleted file could not get its parts back. */
static bool reclaim_locked(struct mount *m, const struct quota_state *s)
{
        int64_t freed = 0;
        LIST_FOREACH (l, &m->files) {
                struct file *f = LIST_ENTRY(l, struct file, link);
                const struct name *name = f->inode->name;
                if (name->users == 0 && !mount__is_covered(name) && mount__is_within(name, &m->top))
                        freed += mount__upload_evict(f->draft.upload,
                                                     s ? mount__upload_excess(f, s) - freed
                                                       : EVICT_ALL);
        }
        return freed > 0;
}

static bool reclaim(struct mount *m)
{
        MOUNT_SCOPE(m);
        return reclaim_locked(m, NULL);
}

bool mount__room_make(struct file *f, const char *path)
{
        return (path[0] && mount__upload_make_room(f->draft.upload)) || reclaim(f->m);
}

/* A copy is read only under a claim. The writer's own claim excludes all others on that name. */
static struct file *largest_idle_copy_locked(const struct file *writer)
{
        struct file *largest = NULL;
        LIST_FOREACH (l, &writer->m->files) {
                struct file *f = LIST_ENTRY(l, struct file, link);
                const struct name *name = f->inode->name;
                bool is_idle = name == writer->inode->name ||
                               (name->users == 0 && !mount__is_covered(name));
                if (f != writer && is_idle && f->retained_fd >= 0 &&
                    (!largest || f->retained_size > largest->retained_size))
                        largest = f;
        }
        return largest;
}

bool mount__room_drop_copy(const struct file *writer, const char *path)
{
        struct mount *m = writer->m;
        mount__lock(m);
        struct file *f = largest_idle_copy_locked(writer);
        if (f) {
                close(f->retained_fd);
                f->retained_fd = -1;
                mount__quota_return(m->quota, f->retained_size);
        }
        mount__unlock(m);
        if (f)
                mount__say(m,
                           "%s needs the scratch space of a deleted or replaced file that is "
                           "still open: further reads of that file can fail with ESTALE",
                           path[0] ? path : "a deleted file");
        return f != NULL;
}

/* Gives up space and the turn for other mounts, even while no program calls this mount. */
static void monitor(struct pool_task *task)
{
        struct mount *m = CONTAINER_OF(task, struct mount, monitor);
        MOUNT_SCOPE(m);
        while (m->monitoring && !m->ending) {
                struct quota_state s = mount__quota_state(m->quota);
                if (s.is_short)
                        drop_idle_leader_locked(m, NULL);
                else
                        drop_leader_locked(m);
                if (s.excess > 0 && !reclaim_locked(m, &s) && s.is_full && m->sending == 0)
                        (void)reclaim_locked(m, NULL);
                m->monitoring = m->leader || s.own >= (int64_t)PROGRESS;
                if (m->monitoring)
                        mount__await(m, &m->ended, clock_mono_ns() + POLL_NS);
        }
}

static void start_monitor_locked(struct mount *m)
{
        if (m->monitoring)
                return;
        m->monitor.run = monitor;
        m->monitoring = pool_submit(m->pool, POOL_CONTROL, &m->monitor);
}

/* Whether the file has to wait for a leader. Otherwise it becomes the leader, unless it has lost
 * that place before. */
static bool follows(struct file *f)
{
        struct mount *m = f->m;
        MOUNT_SCOPE(m);
        if (m->leader == f)
                return false;
        drop_idle_leader_locked(m, f->inode->name);
        if (m->leader || (!mount__quota_begin_turn(m->quota) && !m->starved))
                return true;
        m->leader = f;
        m->led_ns = clock_mono_ns();
        if (f->was_idle)
                drop_leader_locked(m);
        start_monitor_locked(m);
        return false;
}

static int64_t patience_ns(const struct mount *m)
{
        return m->o.patience_ms * NS_PER_MS;
}

/* It also notes whether the mount is starved. */
static bool is_short(struct mount *m, int64_t began_ns)
{
        bool result = mount__quota_state(m->quota).is_short;
        if (!result || clock_mono_ns() - began_ns >= MIN(STARVED_NS, patience_ns(m)))
                m->starved = result;
        return result;
}

static bool is_small(const struct file *f, uint64_t n)
{
        return f->draft.space + n <= SMALL;
}

/* A program that has got a signal may be dying, so its write goes ahead. */
void mount__room_await(struct file *f, const char *path, uint64_t n, int64_t began_ns)
{
        struct mount *m = f->m;
        while (n > 0 && !is_small(f, n) && is_short(m, began_ns) && m->o.caller() == CALLER_WAITS &&
               !mount__is_dismissed() && follows(f))
                if (!mount__room_make(f, path))
                        clock_sleep_ns(POLL_NS);
}

bool mount__room_take(struct file *f, uint64_t n)
{
        bool guaranteed = f->m->starved || is_small(f, n);
        if (!mount__quota_take(f->m->quota, n, guaranteed ? QUOTA_HEADROOM : 0))
                return false;
        f->draft.space += n;
        return true;
}

struct room_wait mount__room_wait_begin(void)
{
        return (struct room_wait){
                .began_ns = clock_mono_ns(),
                .pause = { .first_ns = 20 * NS_PER_MS, .max_ns = NS_PER_SEC, .attempts = 9 },
        };
}

/* The wait ends a few seconds after the last sign that space could become free. */
bool mount__room_wait(struct mount *m, struct room_wait *w, uint64_t n)
{
        struct quota_state s = mount__quota_state(m->quota);
        bool others_have_it = s.others >= (int64_t)PROGRESS && s.own + (int64_t)n <= s.allowed;
        if ((m->sending > 0 || others_have_it) && clock_mono_ns() - w->began_ns < patience_ns(m) &&
            m->o.caller() != CALLER_GONE)
                w->pause.failures = 0;
        return backoff_wait(&w->pause);
}

int mount__room_refuse(struct mount *m, int error)
{
        struct quota_state s = mount__quota_state(m->quota);
        if (error == EDQUOT)
                mount__say(
                        m,
                        "the mounts may use only %lld MiB in %s, and other mounts hold %lld MiB: "
                        "raise --scratch-limit, or free space above --scratch-reserve",
                        (long long)(s.allowed >> 20), m->o.scratch, (long long)(s.others >> 20));
        else
                mount__say(m, "%s is full: free space there, or use another --scratch",
                           m->o.scratch);
        return ENOSPC;
}

int mount__room_take_for_copy(struct mount *m, uint64_t n, const atomic_uint *wanted)
{
        struct room_wait w = mount__room_wait_begin();
        for (;;) {
                bool guaranteed = n <= SMALL || (is_short(m, w.began_ns) && m->starved);
                if (mount__quota_take(m->quota, n, guaranteed ? QUOTA_HEADROOM : 0))
                        return 0;
                if (wanted && *wanted == 0)
                        return ESTALE;
                if (mount__interrupted(m))
                        return EINTR;
                if ((int64_t)n > mount__quota_state(m->quota).allowed ||
                    (!reclaim(m) && !mount__room_wait(m, &w, n)))
                        return mount__room_refuse(m, EDQUOT);
        }
}

/* Only its own writer can squeeze a file, and the next file may have nothing to free. A mount that
 * holds less than its guarantee waits for space instead. */
void mount__room_spare(struct file *f, const char *path)
{
        struct mount *m = f->m;
        if (!mount__quota_is_bounded(m->quota) || is_small(f, 0) || f->draft.keep > 0)
                return;
        for (int64_t began_ns = clock_mono_ns();; clock_sleep_ns(POLL_NS)) {
                bool was_sending = m->sending > 0;
                struct quota_state s = mount__quota_state(m->quota);
                if (!s.is_full || s.own <= QUOTA_HEADROOM - QUOTA_WRITE_MAX ||
                    mount__room_make(f, path) || mount__interrupted(m))
                        return;
                if (!was_sending || clock_mono_ns() - began_ns >= IDLE_NS)
                        break;
        }
        (void)mount__upload_squeeze(f, path);
}

void mount__room_note_write(struct file *f, size_t n, int64_t began_ns)
{
        int64_t now = clock_mono_ns();
        f->draft.total += n;
        if (f->draft.total % PROGRESS >= n && now - began_ns < POLL_NS)
                return;
        MOUNT_SCOPE(f->m);
        if (f->m->leader == f)
                f->m->led_ns = now;
        if (f->draft.upload)
                start_monitor_locked(f->m);
}

void mount__room_leave_locked(struct file *f)
{
        if (f->m->leader == f)
                drop_leader_locked(f->m);
}
