/* mount/locks.c: which versions of a file programs have locked. The kernel keeps the locks, for this host only. */
#include "mount/priv.h"

/* The name's open inode with the lowest number above `after`, or 0. */
static uint64_t next_open(struct mount *m, const struct name *name, const struct file *skipped,
                          uint64_t after, struct facts *ret)
{
        uint64_t number = 0;
        LOCK_SCOPE(&m->lock);
        LIST_FOREACH (l, &m->files) {
                const struct file *f = LIST_ENTRY(l, struct file, link);
                if (f != skipped && f->inode->name == name && f->inode->number > after &&
                    (number == 0 || f->inode->number < number)) {
                        number = f->inode->number;
                        *ret = f->inode->stored;
                }
        }
        return number;
}

enum locks mount__locks(struct mount *m, const struct name *name, const struct file *skipped,
                        const struct facts *now)
{
        enum locks locks = LOCKS_NONE;
        struct facts seen = { .size = 0 };
        uint64_t number = 0;
        while (m->o.is_locked && (number = next_open(m, name, skipped, number, &seen)) != 0) {
                if (!m->o.is_locked(number, true))
                        continue;
                if (now && now->size > 0 && !mount__unchanged(m, &seen, now))
                        return LOCKS_STALE;
                locks = LOCKS_HELD;
        }
        return locks;
}
