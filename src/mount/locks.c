/* mount/locks.c: the locks of flock() and fcntl(), for this mount only, and which versions of a file they protect.
 *
 * The rules are those of Linux. The mount's lock guards everything here. A waiting program holds no thread. */
#include "mount/priv.h"

/* The kernel releases a handle only after close() has returned. For this long, a conflict waits for that release. */
#define RELEASE_NS NS_PER_SEC
#define DEADLOCK_STEPS 10u

struct lock {
        struct mount_lock l;
        struct mount_handle *handle;
        struct list link; /* in its file, or in the mount's `waiters` */
        struct mount_waiter waiter;
        int result; /* of the wait */
        struct lock *next_granted;
};

static bool same_owner(const struct mount_lock *a, const struct mount_lock *b)
{
        return a->is_flock == b->is_flock && a->owner == b->owner;
}

static bool conflicts(const struct mount_lock *a, const struct mount_lock *b)
{
        return a->is_flock == b->is_flock && a->owner != b->owner && a->start < b->end &&
               b->start < a->end && a->mode != MOUNT_UNLOCKED && b->mode != MOUNT_UNLOCKED &&
               (a->mode == MOUNT_EXCLUSIVE || b->mode == MOUNT_EXCLUSIVE);
}

static const struct lock *find_conflict(const struct file *f, const struct mount_lock *wanted)
{
        LIST_FOREACH (i, &f->locks) {
                const struct lock *held = LIST_ENTRY(i, struct lock, link);
                if (conflicts(&held->l, wanted))
                        return held;
        }
        return NULL;
}

/* If the lock's handle may be about to go, waits for a change and returns true. `began_ns` bounds the wait. */
static bool await_release(struct mount *m, const struct lock *held, int64_t began_ns)
{
        int64_t deadline_ns = MIN(held->handle->closed_ns, began_ns) + RELEASE_NS;
        if (held->handle->closed_ns == 0 || clock_mono_ns() >= deadline_ns)
                return false;
        mount__await(m, &m->changed, deadline_ns);
        return true;
}

static const struct lock *find_lasting_conflict(const struct file *f,
                                                const struct mount_lock *wanted)
{
        int64_t began_ns = clock_mono_ns();
        const struct lock *held;
        do
                held = find_conflict(f, wanted);
        while (held && await_release(f->m, held, began_ns));
        return held;
}

/* ---- changing a file's locks ---- */

static void discard(struct lock *x)
{
        list_remove(&x->link);
        free(x);
}

/* Takes a range out of a lock that overlaps it. ENOLCK. */
static int cut(struct lock *x, uint64_t start, uint64_t end)
{
        if (x->l.start < start && x->l.end > end) {
                struct lock *tail = malloc(sizeof(*tail));
                if (!tail)
                        return ENOLCK;
                *tail = *x;
                tail->l.start = end;
                list_add_before(&x->link, &tail->link);
        }
        if (x->l.start < start)
                x->l.end = start;
        else if (x->l.end > end)
                x->l.start = end;
        else
                discard(x);
        return 0;
}

/* Replaces the owner's locks in the range. */
static int apply(struct mount_handle *h, struct mount_lock l)
{
        AUTO_FREE struct lock *added = l.mode == MOUNT_UNLOCKED ? NULL : malloc(sizeof(*added));
        if (l.mode != MOUNT_UNLOCKED && !added)
                return ENOLCK;
        LIST_FOREACH_SAFE (i, next, &h->file->locks) {
                struct lock *x = LIST_ENTRY(i, struct lock, link);
                if (!same_owner(&x->l, &l))
                        continue;
                if (x->l.mode == l.mode && x->l.start <= l.end && l.start <= x->l.end) {
                        l.start = MIN(l.start, x->l.start);
                        l.end = MAX(l.end, x->l.end);
                        discard(x);
                } else if (x->l.start < l.end && l.start < x->l.end && cut(x, l.start, l.end)) {
                        return ENOLCK;
                }
        }
        if (added) {
                *added = (struct lock){ .l = l, .handle = h };
                list_append(&h->file->locks, &added->link);
                added = NULL;
        }
        return 0;
}

static struct lock *next_unblocked(const struct file *f)
{
        LIST_FOREACH (i, &f->m->waiters) {
                struct lock *w = LIST_ENTRY(i, struct lock, link);
                if (w->handle->file == f && !find_conflict(f, &w->l))
                        return w;
        }
        return NULL;
}

/* Gives waiters their locks, releases the mount's lock, and tells them. */
static void grant_and_unlock(const struct file *f)
{
        struct lock *granted = NULL;
        for (struct lock *w; (w = next_unblocked(f));) {
                list_remove(&w->link);
                w->next_granted = granted;
                granted = w;
                w->result = apply(w->handle, w->l);
        }
        mount__signal(&f->m->changed);
        mount__unlock(f->m);
        while (granted) {
                struct lock *w = granted;
                /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): a waiter is granted only once */
                granted = w->next_granted;
                w->waiter.done(w->waiter.id, w->result);
                free(w);
        }
}

/* The lock that blocks the owner of `held`, or null. */
static const struct lock *blocker_of(const struct mount *m, const struct lock *held)
{
        LIST_FOREACH (i, &m->waiters) {
                const struct lock *w = LIST_ENTRY(i, struct lock, link);
                if (same_owner(&w->l, &held->l))
                        return find_conflict(w->handle->file, &w->l);
        }
        return NULL;
}

static int enqueue(struct mount_handle *h, const struct mount_lock *l, const struct lock *held,
                   const struct mount_waiter *waiter)
{
        struct mount *m = h->file->m;
        for (unsigned i = 0; held && !l->is_flock && i < DEADLOCK_STEPS; i++) {
                held = blocker_of(m, held);
                if (held && same_owner(&held->l, l))
                        return EDEADLK;
        }
        if (waiter->is_interrupted(waiter->id))
                return EINTR;
        struct lock *w = malloc(sizeof(*w));
        if (!w)
                return ENOLCK;
        *w = (struct lock){ .l = *l, .handle = h, .waiter = *waiter };
        list_append(&m->waiters, &w->link);
        return EINPROGRESS;
}

int mount_lock(struct mount_handle *h, const struct mount_lock *l,
               const struct mount_waiter *waiter)
{
        const struct file *f = h->file;
        ASSERT(l->start < l->end);
        mount__lock(f->m);
        h->closed_ns = 0;
        const struct lock *held = waiter ? find_conflict(f, l) : find_lasting_conflict(f, l);
        int error = !held ? apply(h, *l) : waiter ? enqueue(h, l, held, waiter) : EAGAIN;
        if (held && l->is_flock) { /* a conversion gives up the old lock first */
                struct mount_lock none = *l;
                none.mode = MOUNT_UNLOCKED;
                (void)apply(h, none);
        }
        grant_and_unlock(f);
        return error;
}

bool mount_lock_cancel(struct mount *m, const void *id)
{
        MOUNT_SCOPE(m);
        LIST_FOREACH (i, &m->waiters) {
                struct lock *w = LIST_ENTRY(i, struct lock, link);
                if (w->waiter.id == id) {
                        discard(w);
                        return true;
                }
        }
        return false;
}

struct mount_lock mount_lock_test(struct mount_handle *h, const struct mount_lock *l)
{
        MOUNT_SCOPE(h->file->m);
        const struct lock *held = find_lasting_conflict(h->file, l);
        return held ? held->l : (struct mount_lock){ .mode = MOUNT_UNLOCKED, .end = UINT64_MAX };
}

/* Most files have no locks, and so no waiters either. If so, it notes the close and returns false.
 * Otherwise it takes the mount's lock. */
static bool begin_close(struct mount_handle *h)
{
        struct file *f = h->file;
        struct held held = mount__hold_inode(f->m, f->inode);
        if (!list_empty(&f->locks) || f->m->ending) {
                mount__hold_all(&held);
                return true;
        }
        h->closed_ns = clock_mono_ns();
        mount__let_go(&held);
        return false;
}

void mount_unlock(struct mount_handle *h, uint64_t owner)
{
        if (!begin_close(h))
                return;
        h->closed_ns = clock_mono_ns();
        (void)apply(h, (struct mount_lock){ .owner = owner, .end = UINT64_MAX });
        grant_and_unlock(h->file);
}

void mount__locks_release(struct mount_handle *h)
{
        struct mount *m = h->file->m;
        if (!begin_close(h))
                return;
        LIST_FOREACH_SAFE (i, next, &m->waiters)
                if (m->ending) /* the kernel has failed their calls */
                        discard(LIST_ENTRY(i, struct lock, link));
        LIST_FOREACH_SAFE (i, next, &h->file->locks)
                if (LIST_ENTRY(i, struct lock, link)->handle == h)
                        discard(LIST_ENTRY(i, struct lock, link));
        grant_and_unlock(h->file);
}

/* ---- locked versions ---- */

static const struct lock *find_exclusive(const struct file *f)
{
        LIST_FOREACH (i, &f->locks)
                if (LIST_ENTRY(i, struct lock, link)->l.mode == MOUNT_EXCLUSIVE)
                        return LIST_ENTRY(i, struct lock, link);
        return NULL;
}

static enum locks examine(struct mount *m, const struct name *name, const struct facts *now,
                          const struct lock **ret)
{
        enum locks locks = LOCKS_NONE;
        LIST_FOREACH (i, &m->files) {
                const struct file *f = LIST_ENTRY(i, struct file, link);
                const struct lock *held = f->inode->name == name ? find_exclusive(f) : NULL;
                if (!held)
                        continue;
                *ret = held;
                if (now && now->size > 0 && !mount__unchanged(m, &f->inode->stored, now))
                        return LOCKS_STALE;
                locks = LOCKS_HELD;
        }
        return locks;
}

/* A closed file's lock must cause no error. In a cloud, any lock can make a rename fail. */
enum locks mount__locks(struct mount *m, const struct name *name, const struct facts *now)
{
        MOUNT_SCOPE(m);
        int64_t began_ns = clock_mono_ns();
        for (;;) {
                const struct lock *held = NULL;
                enum locks locks = examine(m, name, now, &held);
                if (!held || (locks == LOCKS_HELD && !m->latest) ||
                    !await_release(m, held, began_ns))
                        return locks;
        }
}
