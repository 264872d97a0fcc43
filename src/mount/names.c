/* mount/names.c: the tree of names, and their inodes. It makes no requests. */
#include <search.h>
#include <string.h>

#include "base/hash.h"
#include "mount/priv.h"

static int compare(const void *a, const void *b)
{
        const struct name *x = a, *y = b;
        if (x->parent != y->parent)
                return (uintptr_t)x->parent < (uintptr_t)y->parent ? -1 : 1;
        return strcmp(x->leaf, y->leaf);
}

uint64_t mount__leaf_hash(const char *leaf)
{
        return hash_xxh64(leaf, strlen(leaf), 0);
}

static void **tree_of(struct mount *m, const struct name *name)
{
        return &mount__shard_of(m, name->leaf_hash)->names;
}

struct name *mount__name_get(struct mount *m, struct name *parent, const char *leaf)
{
        struct name *name = malloc(sizeof(*name));
        if (!name)
                return NULL;
        *name = (struct name){ .parent = parent,
                               .leaf = strdup(leaf),
                               .leaf_hash = mount__leaf_hash(leaf) };
        list_init(&name->in_notes);
        struct name **slot = name->leaf ? tsearch(name, tree_of(m, name), compare) : NULL;
        if (slot && *slot == name) {
                parent->refs++;
        } else {
                free(name->leaf);
                free(name);
        }
        if (!slot)
                return NULL;
        (*slot)->refs++;
        return *slot;
}

static void raise_to(_Atomic uint64_t *tick, uint64_t least)
{
        for (uint64_t old = *tick; old < least && !atomic_compare_exchange_weak(tick, &old, least);)
                continue;
}

/* Another shard's name cannot be freed now, so its last reference is dropped after the unlock. */
static void unref_from_shard(struct shard *held, struct name *other)
{
        for (uint64_t refs = other->refs; refs > 1;)
                if (atomic_compare_exchange_weak(&other->refs, &refs, refs - 1))
                        return;
        ASSERT(!held->deferred.call);
        held->deferred = (struct deferred){ mount__name_unref, other };
}

void mount__name_unref(struct mount *m, struct name *name)
{
        while (name && --name->refs == 0) {
                struct name *parent = name->parent;
                ASSERT(name != &m->top && !name->inode && name->users == 0);
                if (parent) {
                        tdelete(name, tree_of(m, name), compare);
                        raise_to(&parent->changed, name->checked);
                }
                struct name *next = parent ? parent : name->former_parent;
                if (next && !m->is_held_whole) {
                        unref_from_shard(mount__shard_of(m, name->leaf_hash), next);
                        next = NULL;
                }
                free(name->leaf);
                free(name);
                name = next;
        }
}

static void clear_notes(struct mount *m, const struct name *top)
{
        LIST_FOREACH_SAFE (l, next, &m->notes) {
                struct name *name = LIST_ENTRY(l, struct name, in_notes);
                if (mount__is_within(name, top))
                        mount__note(m, name, NOTE_NONE);
        }
}

static void detach(struct mount *m, struct name *name)
{
        ASSERT(m->is_held_whole && name->exclusive && name->users == 0);
        tdelete(name, tree_of(m, name), compare);
        name->parent->changed = ++m->tick;
        mount__touch(name->parent);
        mount__name_unref(m, name->parent);
        name->parent = NULL;
}

void mount__name_remove(struct mount *m, struct name *name)
{
        name->former_parent = name->parent;
        name->parent->refs++;
        detach(m, name);
        clear_notes(m, name);
}

/* `from` takes over the other name's place in the search tree, so the move cannot fail. */
void mount__name_move(struct mount *m, struct name *from, struct name *to)
{
        char *leaf = from->leaf, *former_leaf = strdup(to->leaf);
        detach(m, from);
        struct name **slot = tfind(to, tree_of(m, to), compare);
        ASSERT(slot && *slot == to && to->exclusive);
        *slot = from;
        from->parent = to->parent;
        from->leaf = to->leaf;
        from->leaf_hash = to->leaf_hash;
        from->checked = ++m->tick;
        to->parent = NULL;
        to->leaf = former_leaf ? former_leaf : leaf;
        if (former_leaf) {
                free(leaf);
                to->former_parent = from->parent;
                from->parent->refs++;
        }
        mount__touch(from->parent);
        clear_notes(m, to);
}

bool mount__is_within(const struct name *name, const struct name *top)
{
        while (name && name != top)
                name = name->parent;
        return name != NULL;
}

int mount__path(const struct mount *m, const struct name *name, struct path *ret)
{
        char text[sizeof(ret->text) + 1];
        size_t at = sizeof(text) - 1;
        text[at] = ret->text[0] = '\0';
        for (; name != &m->top; name = name->parent) {
                size_t n = strlen(name->leaf);
                if (!name->parent)
                        return ENOENT;
                if (n + 1 > at)
                        return ENAMETOOLONG;
                at -= n;
                memcpy(text + at, name->leaf, n);
                if (name->parent != &m->top)
                        text[--at] = '/';
        }
        return mount__join(ret, m->o.prefix, text + at) ? 0 : ENAMETOOLONG;
}

void mount__note(struct mount *m, struct name *name, enum note note)
{
        bool had = name->note != NOTE_NONE;
        ASSERT(m->is_held_whole);
        name->note = note;
        if (!had && note != NOTE_NONE) {
                name->refs++;
                list_append(&m->notes, &name->in_notes);
        } else if (had && note == NOTE_NONE) {
                list_remove(&name->in_notes);
                mount__name_unref(m, name);
        }
}

bool mount__is_unsaved(const struct name *name)
{
        return name->inode && name->inode->file && name->inode->file->state != FILE_CLEAN;
}

bool mount__any_is_local(const struct mount *m)
{
        return m->unsaved_files > 0 || !list_empty(&m->notes);
}

bool mount__has_local(const struct mount *m, const struct name *folder)
{
        ASSERT(m->is_held_whole);
        LIST_FOREACH (l, &m->files) {
                const struct name *name = LIST_ENTRY(l, struct file, link)->inode->name;
                if (mount__is_unsaved(name) && mount__is_within(name->parent, folder))
                        return true;
        }
        LIST_FOREACH (l, &m->notes) {
                const struct name *name = LIST_ENTRY(l, struct name, in_notes);
                if (name->note == NOTE_LOCAL_FOLDER && mount__is_within(name->parent, folder))
                        return true;
        }
        return false;
}

/* ---- inodes ---- */

static void refresh(struct mount_inode *inode, const struct facts *facts)
{
        if (inode->kind != KIND_FOLDER) {
                const struct facts old = inode->stored;
                inode->stored = *facts;
                if (!facts->etag) { /* a listing has none */
                        inode->stored.etag = old.etag;
                        inode->stored.path = old.path;
                }
                inode->mtime_ns = facts->mtime_ns;
        } else if (facts->mtime_ns != 0) { /* a listing has no times for folders */
                inode->stored = *facts;
                inode->mtime_ns = MAX(inode->mtime_ns, facts->mtime_ns);
        }
}

struct mount_inode *mount__enter(struct mount *m, struct name *name, const struct facts *facts)
{
        struct mount_inode *inode = name->inode;
        ASSERT(!mount__is_unsaved(name));
        if (!inode || !mount__unchanged(m, &inode->stored, facts)) {
                inode = malloc(sizeof(*inode));
                if (!inode)
                        return NULL;
                *inode = (struct mount_inode){ .name = name,
 .last_leaf_hash = name->leaf_hash,
                                               .number = ++m->last_number,
                                               .kind = facts->kind == KIND_ABSENT ? KIND_FILE
                                                                                  : facts->kind,
                                               .stored = *facts,
                                               .size = facts->size };
                struct shard *listed = &m->shards[inode->number % SHARDS];
                LOCK_SCOPE(&listed->inodes_lock);
                list_append(&listed->inodes, &inode->link);
                name->refs++;
                name->inode = inode;
        }
        refresh(inode, facts);
        inode->refs++;
        if (name->note == NOTE_FAILED_SAVE && !mount__same(&name->noted, facts))
                mount__note(m, name, NOTE_NONE);
        return inode;
}

void mount__step_locked(struct file *f, enum file_event event)
{
        ASSERT(f->m->is_held_whole);
        f->m->unsaved_files -= f->state != FILE_CLEAN;
        f->state = mount__next_state(f->state, event);
        f->m->unsaved_files += f->state != FILE_CLEAN;
        ASSERT(f->state != FILE_STATES);
        f->inode->abandoned = false;
}

void mount__outdate(struct mount_inode *inode)
{
        if (inode->name->inode == inode)
                inode->name->inode = NULL;
}

void mount__unref(struct mount *m, struct mount_inode *inode, uint64_t n)
{
        if (inode == &m->root)
                return;
        ASSERT(inode->refs >= n);
        inode->refs -= n;
        if (inode->refs > 0)
                return;
        ASSERT(!inode->file);
        mount__outdate(inode);
        mount__name_unref(m, inode->name);
        LOCK_SCOPE(&m->shards[inode->number % SHARDS].inodes_lock);
        list_remove(&inode->link);
        free(inode);
}

void mount__touch(struct name *folder)
{
        if (folder->inode)
                folder->inode->mtime_ns = clock_wall_ns();
}
