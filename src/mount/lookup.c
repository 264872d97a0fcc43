/* mount/lookup.c: lookups and attributes. A folder hides an object of the same name. */
#include "meta/name.h"
#include "mount/priv.h"

int mount__check_new(const struct claim *c)
{
        AUTO_ERR struct err *e = object_name_check(str_of(c->path.text));
        return e ? EINVAL : 0;
}

int mount__resolve(const struct claim *c, struct mount_inode **ret)
{
        struct mount *m = c->m;
        struct name *name = c->name;
        struct facts facts = { .kind = KIND_FOLDER };
        struct held before = mount__hold_leaf(m, name->leaf_hash);
        if (mount__any_is_local(m))
                mount__hold_all(&before);
        uint64_t began = ++m->tick;
        bool unsaved = mount__is_unsaved(name);
        bool local_folder =
                name->note == NOTE_LOCAL_FOLDER || (!before.shard && mount__has_local(m, name));
        mount__let_go(&before);
        int error = unsaved ? 0 : mount__ask(m, c->path.text, &facts);
        if (error)
                return error;
        AUTO_HELD struct held after = mount__hold_leaf(m, name->leaf_hash);
        if (name->note != NOTE_NONE)
                mount__hold_all(&after);
        if (name->inode &&
            (unsaved || name->checked > began)) { /* a later lookup has overtaken this one */
                name->inode->refs++;
                *ret = name->inode;
                return 0;
        }
        ASSERT(!unsaved);
        if (facts.kind == KIND_ABSENT && local_folder)
                facts.kind = KIND_FOLDER;
        if (facts.kind == KIND_ABSENT) {
                if (name->inode)
                        name->checked = began;
                name->inode = NULL;
                return ENOENT;
        }
        name->checked = began;
        *ret = mount__enter(m, name, &facts);
        return *ret ? 0 : ENOMEM;
}

int mount_lookup(struct mount *m, struct mount_inode *folder, const char *leaf,
                 struct mount_inode **ret)
{
        AUTO_CLAIM struct claim c;
        int error = mount__claim_in(m, folder, leaf, CLAIM_SHARED, &c);
        return error ? error : mount__resolve(&c, ret);
}

void mount_hold(struct mount *m, struct mount_inode *inode)
{
        INODE_SCOPE(m, inode);
        inode->refs++;
}

void mount_forget(struct mount *m, struct mount_inode *inode, uint64_t n)
{
        INODE_SCOPE(m, inode);
        mount__unref(m, inode, n);
}

void mount_stat(struct mount *m, struct mount_inode *inode, struct stat *ret)
{
        const mode_t modes[] = { [KIND_FILE] = S_IFREG | m->o.file_mode,
                                 [KIND_LINK] = S_IFLNK | 0777,
                                 [KIND_FOLDER] = S_IFDIR | m->o.folder_mode };
        INODE_SCOPE(m, inode);
        *ret = (struct stat){ .st_ino = inode->number,
                              .st_mode = modes[inode->kind],
                              .st_nlink = mount__is_within(inode->name, &m->top),
                              .st_uid = m->o.uid,
                              .st_gid = m->o.gid,
                              .st_size = (off_t)inode->size,
                              .st_blocks = (blkcnt_t)((inode->size + 511) / 512),
                              .st_blksize = 64 << 10,
                              .st_mtim = { inode->mtime_ns / NS_PER_SEC,
                                           inode->mtime_ns % NS_PER_SEC } };
        ret->st_atim = ret->st_ctim = ret->st_mtim;
}

void mount_set_creator(struct mount *m, struct mount_inode *inode, uid_t uid, gid_t gid)
{
        INODE_SCOPE(m, inode);
        inode->creator = (struct creator){ true, uid, gid };
}

void mount_stat_creator(struct mount *m, struct mount_inode *inode, struct stat *st)
{
        INODE_SCOPE(m, inode);
        if (inode->creator.known) {
                st->st_uid = inode->creator.uid;
                st->st_gid = inode->creator.gid;
        }
}
