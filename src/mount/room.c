/* mount/room.c: sharing a scratch disk that is nearly full.
 *
 * Only a whole part can leave the disk, so writers that each hold half a part could block each other. The last free
 * space therefore belongs to one file, the leader, and the others wait. A leader that makes no progress loses that
 * place, because the waiting thread may be the one that writes it. */
#include <sys/statvfs.h>

#include "mount/priv.h"

#define HEADROOM ((uint64_t)32 << 20) /* the first part, the current part, and concurrent writes */
#define SMALL ((uint64_t)64 << 10)    /* a draft of this size never waits */
#define PROGRESS ((uint64_t)1 << 20)
#define IDLE_NS (3 * NS_PER_SEC)
#define POLL_NS (100 * NS_PER_MS)

static bool is_short(int fd)
{
        struct statvfs disk;
        return fstatvfs(fd, &disk) == 0 && disk.f_bavail * disk.f_frsize < HEADROOM;
}

/* Whether the file has to wait for a leader. Otherwise it becomes the leader, unless it has lost that place before. */
static bool follows_locked(struct file *f)
{
        struct mount *m = f->m;
        struct file *leader = m->leader;
        int64_t now = clock_mono_ns();
        if (leader == f)
                return false;
        if (leader) {
                const struct name *name = leader->inode->name;
                bool in_call = name->exclusive && name != f->inode->name;
                if (in_call || now - m->led_ns < IDLE_NS)
                        return true;
                leader->was_idle = true;
        }
        m->leader = f->was_idle ? NULL : f;
        m->led_ns = now;
        return false;
}

/* No claim can begin while the lock is held. */
bool mount__room_reclaim(struct mount *m)
{
        bool freed = false;
        LOCK_SCOPE(&m->lock);
        LIST_FOREACH (l, &m->files) {
                struct file *f = LIST_ENTRY(l, struct file, link);
                const struct name *name = f->inode->name;
                if (name->users == 0 && !mount__is_covered(name))
                        freed |= mount__upload_evict(f->draft.upload);
        }
        return freed;
}

/* A program that has got a signal may be dying, so its write goes ahead. */
void mount__room_await(struct file *f, size_t n)
{
        struct mount *m = f->m;
        while (f->draft.total + n > SMALL && is_short(f->draft.fd) &&
               m->o.caller() == CALLER_WAITS && !mount__is_dismissed()) {
                mutex_lock(&m->lock);
                bool follows = follows_locked(f);
                mutex_unlock(&m->lock);
                if (!follows)
                        return;
                if (!mount__upload_make_room(f->draft.upload) && !mount__room_reclaim(m))
                        clock_sleep_ns(POLL_NS);
        }
}

void mount__room_note_write(struct file *f, size_t n, int64_t began_ns)
{
        int64_t now = clock_mono_ns();
        f->draft.total += n;
        if (f->draft.total % PROGRESS >= n && now - began_ns < POLL_NS)
                return;
        LOCK_SCOPE(&f->m->lock);
        if (f->m->leader == f)
                f->m->led_ns = now;
}

void mount__room_leave_locked(struct file *f)
{
        f->was_idle = false;
        if (f->m->leader == f)
                f->m->leader = NULL;
}
