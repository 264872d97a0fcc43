/* mount/mount.c: the life of a mount, lookups and attributes. A folder hides an object of the same name. */
#include "meta/name.h"
#include "mount/priv.h"
#include "os/random.h"

enum orlop_code mount_new(const struct mount_options *o, struct mount **ret, struct orlop_error *ret_error)
{
        struct mount *m = calloc(1, sizeof(*m));
        const struct pool_limits limits = {
                .max_running = { [POOL_CONTROL] = 1, [POOL_DATA] = 16, [POOL_UPLOAD] = 16 },
                .max_queued = { [POOL_CONTROL] = 1, [POOL_DATA] = 256, [POOL_UPLOAD] = 256 },
        };
        char *props = NULL;
        if (!m)
                return ORLOP_NO_MEMORY;
        m->o = *o;
        m->id = random_u64() >> 16;
        m->last_number = m->id + 1; /* so that other file systems hardly have the same numbers */
        mutex_init(&m->lock, "mount", RANK_STORE);
        cond_init(&m->changed);
        cond_init(&m->ended);
        list_init(&m->inodes);
        list_init(&m->files);
        list_init(&m->notes);
        m->top = (struct name){ .inode = &m->root, .refs = 1 };
        m->root = (struct mount_inode){ .name = &m->top, .number = 1, .kind = KIND_FOLDER, .mtime_ns = clock_wall_ns() };
        struct orlop_options server = o->server;
        server.interrupted = mount__interrupted;
        server.interrupted_arg = m;
        struct err *e = pool_new(&limits, &m->pool);
        enum orlop_code code = e ? ORLOP_NO_MEMORY : orlop_open(&server, &m->h, ret_error);
        err_free(e);
        if (!code)
                orlop_set_retry(m->h, 0, ORLOP_RETRY_DISCOVER); /* ask.c does the waiting */
        if (!code)
                code = orlop_bucket_props(m->h, &o->bucket, &props, ret_error);
        free(props);
        if (code)
                mount_free(m);
        else
                *ret = m;
        return code;
}

void mount_free(struct mount *m)
{
        if (!m)
                return;
        m->ending = true;
        LIST_FOREACH_SAFE(l, next, &m->files)
                mount__file_abort(LIST_ENTRY(l, struct file, link));
        mutex_lock(&m->lock);
        LIST_FOREACH_SAFE(l, next, &m->notes)
                mount__note(m, LIST_ENTRY(l, struct name, in_notes), NOTE_NONE);
        LIST_FOREACH_SAFE(l, next, &m->inodes) { /* the kernel keeps its references when it unmounts */
                struct mount_inode *inode = LIST_ENTRY(l, struct mount_inode, link);
                mount__unref(m, inode, inode->refs);
        }
        cond_broadcast(&m->ended);
        mutex_unlock(&m->lock);
        pool_free(m->pool);
        ASSERT(!m->names && m->piece_bytes == 0);
        orlop_close(m->h);
        cond_fini(&m->changed);
        cond_fini(&m->ended);
        mutex_fini(&m->lock);
        free(m);
}

struct mount_inode *mount_root(struct mount *m)
{
        return &m->root;
}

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
        mutex_lock(&m->lock);
        uint64_t began = ++m->tick;
        bool unsaved = mount__is_unsaved(name);
        bool local_folder = name->note == NOTE_LOCAL_FOLDER || mount__has_local(m, name);
        mutex_unlock(&m->lock);
        int error = unsaved ? 0 : mount__ask(m, c->path.text, &facts);
        if (error)
                return error;
        LOCK_SCOPE(&m->lock);
        if (name->inode && (unsaved || name->checked > began)) { /* a later lookup has overtaken this one */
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

int mount_lookup(struct mount *m, struct mount_inode *folder, const char *leaf, struct mount_inode **ret)
{
        AUTO_CLAIM struct claim c;
        int error = mount__claim_in(m, folder, leaf, CLAIM_SHARED, &c);
        return error ? error : mount__resolve(&c, ret);
}

void mount_forget(struct mount *m, struct mount_inode *inode, uint64_t n)
{
        LOCK_SCOPE(&m->lock);
        mount__unref(m, inode, n);
}

void mount_stat(struct mount *m, struct mount_inode *inode, struct stat *ret)
{
        const mode_t modes[] = { [KIND_FILE] = S_IFREG | m->o.file_mode, [KIND_LINK] = S_IFLNK | 0777, [KIND_FOLDER] = S_IFDIR | m->o.folder_mode };
        LOCK_SCOPE(&m->lock);
        *ret = (struct stat){ .st_ino = inode->number,
                              .st_mode = modes[inode->kind],
                              .st_nlink = mount__is_within(inode->name, &m->top),
                              .st_uid = m->o.uid,
                              .st_gid = m->o.gid,
                              .st_size = (off_t)inode->size,
                              .st_blocks = (blkcnt_t)((inode->size + 511) / 512),
                              .st_blksize = 64 << 10,
                              .st_mtim = { inode->mtime_ns / NS_PER_SEC, inode->mtime_ns % NS_PER_SEC } };
        ret->st_atim = ret->st_ctim = ret->st_mtim;
}

bool mount_is_abandoned(struct mount *m, struct mount_inode *inode)
{
        LOCK_SCOPE(&m->lock);
        return inode->abandoned;
}
