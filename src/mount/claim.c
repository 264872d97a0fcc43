/* mount/claim.c: the order of operations on names.
 *
 * A claim first waits until no exclusive claim covers its names, and then takes all of them at once. An exclusive claim
 * then waits for the earlier claims within its names. Nobody holds a claim while waiting for a later one, so there is no deadlock. */
#include "mount/priv.h"

struct wanted {
        struct mount_inode *inode;
        const char *leaf; /* in the folder `inode`; null: the inode's own name */
        struct claim *claim;
};

bool mount__is_covered(const struct name *name)
{
        while (name && !name->exclusive)
                name = name->parent;
        return name != NULL;
}

static void take(struct mount *m, struct name *name, enum claim_mode mode, struct claim *c)
{
        c->m = m;
        c->name = name;
        c->mode = mode;
        c->counted = mode == CLAIM_EXCLUSIVE ? name->parent : name;
        if (mode == CLAIM_EXCLUSIVE)
                name->exclusive = true;
        if (c->counted)
                c->counted->refs++;
        for (struct name *above = c->counted; above; above = above->parent)
                above->users++;
}

/* EAGAIN: wait, and find the names again, because they may move meanwhile. */
static int try_take(struct mount *m, const struct wanted *w, size_t n, enum claim_mode mode)
{
        struct name *names[2] = { NULL, NULL };
        int error = 0;
        for (size_t i = 0; i < n && !error; i++) {
                struct name *name = w[i].inode->name;
                if (!w[i].leaf)
                        name->refs++;
                names[i] = w[i].leaf ? mount__name_get(m, name, w[i].leaf) : name;
                if (!names[i])
                        error = ENOMEM;
                else
                        error = mount__is_covered(names[i])
                                        ? EAGAIN
                                        : mount__path(m, names[i], &w[i].claim->path);
                w[i].claim->removed = error == ENOENT && !w[i].leaf;
                if (w[i].claim->removed)
                        error = 0;
        }
        if (!error && n == 2 &&
            (mount__is_within(names[0], names[1]) || mount__is_within(names[1], names[0])))
                error = EINVAL;
        for (size_t i = 0; i < n; i++)
                if (error)
                        mount__name_unref(m, names[i]);
                else
                        take(m, names[i], mode, w[i].claim);
        return error;
}

/* A shared claim that need not wait requires only the shard of its name. */
static struct held hold_for(struct mount *m, const struct wanted *w, enum claim_mode mode)
{
        if (mode == CLAIM_EXCLUSIVE)
                return mount__lock(m);
        return w->leaf ? mount__hold_leaf(m, mount__leaf_hash(w->leaf))
                       : mount__hold_inode(m, w->inode);
}

static int claim(struct mount *m, const struct wanted *w, size_t n, enum claim_mode mode)
{
        ASSERT(n == 1 || mode == CLAIM_EXCLUSIVE);
        mount__operation_begin();
        for (size_t i = 0; i < n; i++)
                w[i].claim->m = NULL;
        int error = mount__bucket_await(m);
        if (error)
                return error;
        AUTO_HELD struct held held = hold_for(m, w, mode);
        while ((error = try_take(m, w, n, mode)) == EAGAIN)
                if (held.shard)
                        mount__hold_all(&held);
                else if (mount__wait_locked(m))
                        return EINTR;
        for (size_t i = 0; i < n && mode == CLAIM_EXCLUSIVE; i++)
                while (!error && w[i].claim->name->users > 0)
                        error = mount__wait_locked(m);
        return error;
}

int mount__claim(struct mount *m, struct mount_inode *inode, enum claim_mode mode,
                 struct claim *ret)
{
        return claim(m, &(struct wanted){ inode, NULL, ret }, 1, mode);
}

int mount__claim_in(struct mount *m, struct mount_inode *folder, const char *leaf,
                    enum claim_mode mode, struct claim *ret)
{
        return claim(m, &(struct wanted){ folder, leaf, ret }, 1, mode);
}

int mount__claim_pair(struct mount *m, struct mount_inode *from, const char *leaf,
                      struct mount_inode *to, const char *new_leaf, struct claim *ret_from,
                      struct claim *ret_to)
{
        const struct wanted both[] = { { from, leaf, ret_from }, { to, new_leaf, ret_to } };
        return claim(m, both, 2, CLAIM_EXCLUSIVE);
}

void mount__release(struct claim *c)
{
        struct mount *m = c->m;
        if (!m)
                return;
        /* The claim keeps the name from moving. */
        AUTO_HELD struct held held =
                c->mode == CLAIM_SHARED ? mount__hold_leaf(m, c->name->leaf_hash) : mount__lock(m);
        for (struct name *above = c->counted; above; above = above->parent) {
                ASSERT(above->users > 0);
                above->users--;
        }
        if (c->mode == CLAIM_EXCLUSIVE) {
                c->name->exclusive = false;
                c->name->checked = ++m->tick;
        }
        mount__name_unref(m, c->counted);
        mount__name_unref(m, c->name);
        mount__signal(&m->changed);
        c->m = NULL;
}
