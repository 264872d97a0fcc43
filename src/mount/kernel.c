/* mount/kernel.c: each call of the kernel becomes one of mount.h, on a thread of libfuse.
 *
 * The kernel keeps what it has read of a node for as long as it likes: a node's content changes by this mount alone. */
#include "mount/kernel.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/hash.h"
#include "base/macros.h"
#include "mount/call.h"
#include "mount/flock.h"
#include "mount/reopen.h"
#include "os/clock.h"
#include "os/stacks.h"
#include "os/supervised.h"
#include "os/sysinfo.h"
#include "os/thread.h"

#define WRITE_MAX (1u << 20)
#define THREADS_LEAST 64u
#define THREADS_MAX 512u
#define THREADS_PER_CPU 2u /* most of them wait for the cluster */
#define MISSING_S 1 /* how long the kernel caches a missing name */
#define MISSES_UNCACHED 2u
#define JUST_NS (100 * NS_PER_MS) /* between two requests of one open() */

static const struct kernel_mount *served;
static struct fuse_session *session;
static struct reopens *reopens;

static struct {
        struct mutex lock;
        struct miss {
                uint64_t name;
                int64_t last_ns;
                unsigned count;
        } recent[4096];
} misses;

static unsigned thread_count(void)
{
        return MIN(MAX(THREADS_PER_CPU * sysinfo_cpus(), THREADS_LEAST), THREADS_MAX);
}

static struct mount_inode *node_of(fuse_ino_t ino)
{
        return ino == FUSE_ROOT_ID ? mount_root(served->m) : (struct mount_inode *)(uintptr_t)ino;
}

static struct mount_handle *handle_of(const struct fuse_file_info *fi)
{
        return (struct mount_handle *)(uintptr_t)fi->fh;
}

static struct call call_of(fuse_req_t req, fuse_ino_t ino)
{
        return (struct call){ .session = session, .m = served->m, .req = req, .inodes = { node_of(ino) } };
}

/* Begins a call, and returns its inode. */
static struct mount_inode *begin(fuse_req_t req, fuse_ino_t ino)
{
        const struct call c = call_of(req, ino);
        kernel_call_begin(&c);
        return c.inodes[0];
}

/* Even without permission checks, the kernel lets only the owner set an ACL, as cp -a does. */
static void stat_for(fuse_req_t req, struct mount_inode *node, struct stat *ret)
{
        mount_stat(served->m, node, ret);
        if (!served->any_user)
                return;
        ret->st_uid = fuse_req_ctx(req)->uid;
        ret->st_gid = fuse_req_ctx(req)->gid;
        mount_stat_creator(served->m, node, ret);
}

static struct fuse_entry_param entry_of(fuse_req_t req, struct mount_inode *node)
{
        struct fuse_entry_param e = { .ino = (uintptr_t)node, .attr_timeout = served->cache_s };
        if (served->cache_s > 0 && mount_allow_caching(served->m, node))
                e.entry_timeout = served->cache_s;
        stat_for(req, node, &e.attr);
        return e;
}

static void end_with_status(fuse_req_t req, int error)
{
        if (kernel_call_end(error))
                fuse_reply_err(req, 0);
}

static void end_with_node(fuse_req_t req, int error, struct mount_inode *node)
{
        bool waits = kernel_call_end(error);
        if (error)
                return;
        struct fuse_entry_param e = waits ? entry_of(req, node) : (struct fuse_entry_param){ 0 };
        if (!waits || fuse_reply_entry(req, &e) != 0)
                mount_forget(served->m, node, 1);
}

/* ---- names ---- */

static void do_init(void *arg, struct fuse_conn_info *c)
{
        (void)arg;
        c->max_write = WRITE_MAX;
        c->max_background = thread_count();
        c->want |= c->capable & (FUSE_CAP_READDIRPLUS | FUSE_CAP_PARALLEL_DIROPS);
        c->want &= ~(unsigned)(FUSE_CAP_READDIRPLUS_AUTO | FUSE_CAP_AUTO_INVAL_DATA);
        if (served->read_only) /* the kernel keeps the locks, and so close() requires no request */
                c->want &= ~(unsigned)(FUSE_CAP_POSIX_LOCKS | FUSE_CAP_FLOCK_LOCKS);
}

/* Only a name that is missed repeatedly is cached. A program that checks for a file, waits for another host, and then
 * opens the file still finds it. */
static bool is_often_missed(fuse_ino_t parent, const char *name)
{
        uint64_t hash = hash_xxh64(name, strlen(name), parent);
        int64_t now = clock_mono_ns();
        LOCK_SCOPE(&misses.lock);
        struct miss *x = &misses.recent[hash % ARRAY_LEN(misses.recent)];
        bool again = x->name == hash && now - x->last_ns < NS_PER_SEC * 2 * MISSING_S;
        *x = (struct miss){ hash, now, again ? x->count + 1 : 1 };
        return x->count > MISSES_UNCACHED;
}

/* The kernel looks a name up before it creates it, unless it has cached that the name is missing. */
static bool was_just_missed(fuse_ino_t parent, const char *name)
{
        uint64_t hash = hash_xxh64(name, strlen(name), parent);
        LOCK_SCOPE(&misses.lock);
        const struct miss *x = &misses.recent[hash % ARRAY_LEN(misses.recent)];
        return x->name == hash && x->count <= MISSES_UNCACHED && clock_mono_ns() - x->last_ns < JUST_NS;
}

static void do_lookup(fuse_req_t req, fuse_ino_t parent, const char *name)
{
        struct mount_inode *folder = begin(req, parent), *node = NULL;
        int error = mount_reopens_lookup(reopens, fuse_req_ctx(req)->pid, folder, name, &node);
        if (error != ENOENT || !is_often_missed(parent, name))
                end_with_node(req, error, node);
        else if (kernel_call_end(0))
                fuse_reply_entry(req, &(struct fuse_entry_param){ .entry_timeout = MIN(served->cache_s, (double)MISSING_S) });
}

static void do_forget(fuse_req_t req, fuse_ino_t ino, uint64_t n)
{
        mount_forget(served->m, node_of(ino), n);
        fuse_reply_none(req);
}

static void do_forget_multi(fuse_req_t req, size_t count, struct fuse_forget_data *all)
{
        for (size_t i = 0; i < count; i++)
                mount_forget(served->m, node_of(all[i].ino), all[i].nlookup);
        fuse_reply_none(req);
}

static void reply_stat(fuse_req_t req, struct mount_inode *node)
{
        struct stat st;
        stat_for(req, node, &st);
        fuse_reply_attr(req, &st, served->cache_s);
}

static void do_getattr(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
        if (!fi && mount_is_abandoned(served->m, node_of(ino)))
                fuse_reply_err(req, ESTALE); /* the kernel looks the name up again */
        else
                reply_stat(req, node_of(ino));
}

/* The kernel asks only with any_user. It still executes only files whose mode allows that. */
static void do_access(fuse_req_t req, fuse_ino_t ino, int mask)
{
        struct stat st;
        mount_stat(served->m, node_of(ino), &st);
        fuse_reply_err(req,
                       mask & X_OK && S_ISREG(st.st_mode) && !(st.st_mode & 0111) ? EACCES : 0);
}

static int truncate_by_name(fuse_req_t req, struct mount_inode *node, uint64_t size)
{
        struct mount_handle *h = NULL;
        int error = mount_reopens_open(reopens, fuse_req_ctx(req)->pid, node, size > 0 ? O_WRONLY : O_WRONLY | O_TRUNC, &h);
        if (!error)
                error = mount_resize(h, size);
        if (!error)
                error = mount_flush(h);
        mount_close(h);
        return error;
}

/* The owner and mode are those of the mount. Setting them succeeds, so that cp -a and tar work. */
static void do_setattr(fuse_req_t req, fuse_ino_t ino, struct stat *st, int set, struct fuse_file_info *fi)
{
        struct mount_inode *node = begin(req, ino);
        int64_t seconds = MIN(st->st_mtim.tv_sec, INT64_MAX / NS_PER_SEC - 1);
        int error = 0;
        if (set & FUSE_SET_ATTR_SIZE)
                error = fi ? mount_resize(handle_of(fi), (uint64_t)st->st_size) : truncate_by_name(req, node, (uint64_t)st->st_size);
        else if (set & FUSE_SET_ATTR_MTIME_NOW)
                error = mount_set_time(served->m, node, clock_wall_ns());
        else if (set & FUSE_SET_ATTR_MTIME)
                error = mount_set_time(served->m, node, seconds < 0 ? 0 : seconds * NS_PER_SEC + st->st_mtim.tv_nsec);
        if (kernel_call_end(error))
                reply_stat(req, node);
}

static void do_mkdir(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode)
{
        struct mount_inode *node = NULL;
        (void)mode;
        const struct fuse_ctx user = *fuse_req_ctx(req);
        int error = mount_mkdir(served->m, begin(req, parent), name, &node);
        if (!error)
                mount_set_creator(served->m, node, user.uid, user.gid);
        end_with_node(req, error, node);
}

static void do_rmdir(fuse_req_t req, fuse_ino_t parent, const char *name)
{
        end_with_status(req, mount_rmdir(served->m, begin(req, parent), name));
}

static void do_unlink(fuse_req_t req, fuse_ino_t parent, const char *name)
{
        end_with_status(req, mount_unlink(served->m, begin(req, parent), name));
}

static void do_rename(fuse_req_t req, fuse_ino_t parent, const char *name, fuse_ino_t to, const char *new_name,
                      unsigned flags)
{
        struct call c = call_of(req, parent);
        bool keep = flags == RENAME_NOREPLACE;
        c.inodes[1] = node_of(to);
        kernel_call_begin(&c);
        end_with_status(req, flags && !keep ? EINVAL : mount_rename(served->m, c.inodes[0], name, c.inodes[1], new_name, keep));
}

static void do_symlink(fuse_req_t req, const char *link, fuse_ino_t parent, const char *name)
{
        struct mount_inode *node = NULL;
        int error = mount_symlink(served->m, begin(req, parent), name, link, &node);
        end_with_node(req, error, node);
}

static void do_readlink(fuse_req_t req, fuse_ino_t ino)
{
        char target[MOUNT_LINK_MAX];
        if (kernel_call_end(mount_readlink(served->m, begin(req, ino), target)))
                fuse_reply_readlink(req, target);
}

static void do_link(fuse_req_t req, fuse_ino_t ino, fuse_ino_t parent, const char *name)
{
        (void)ino, (void)parent, (void)name;
        fuse_reply_err(req, EPERM);
}

/* ---- files ---- */

/* The page cache would split a write() at a page boundary, and another process's close() could store the first part
 * alone. Another host's append would then come between the parts. */
static bool only_appends(int flags)
{
        return (flags & O_APPEND) != 0 && (flags & O_ACCMODE) == O_WRONLY;
}

static void do_open(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
        struct mount_handle *h = NULL;
        int error = mount_reopens_open(reopens, fuse_req_ctx(req)->pid, begin(req, ino), fi->flags, &h);
        fi->fh = (uintptr_t)h;
        fi->keep_cache = !error && mount_keeps_cache(h);
        fi->noflush = served->read_only;
        fi->direct_io = only_appends(fi->flags);
        if (!error && mount_is_bound(node_of(ino))) {
                (void)fuse_lowlevel_notify_inval_inode(session, ino, -1, 0);
                fi->direct_io = (fi->flags & O_APPEND) != 0; /* the kernel's offset may be wrong */
        }
        if (!kernel_call_end(error) || fuse_reply_open(req, fi) != 0)
                mount_close(h);
}

static void do_create(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode, struct fuse_file_info *fi)
{
        struct mount_inode *node;
        struct mount_handle *h;
        const struct fuse_ctx user = *fuse_req_ctx(req);
        struct mount_inode *folder = begin(req, parent);
        int error = was_just_missed(parent, name) ? mount_create(served->m, folder, name, fi->flags, &node, &h)
                                                  : mount_open_name(served->m, folder, name, fi->flags | O_CREAT, &node, &h);
        bool waits = kernel_call_end(error == ELOOP ? ESTALE : error); /* the kernel must follow the link */
        (void)mode;
        if (error)
                return;
        mount_set_creator(served->m, node, user.uid, user.gid);
        struct fuse_entry_param e = waits ? entry_of(req, node) : (struct fuse_entry_param){ 0 };
        fi->fh = (uintptr_t)h;
        fi->keep_cache = mount_keeps_cache(h);
        fi->direct_io = only_appends(fi->flags);
        if (!waits || fuse_reply_create(req, &e, fi) != 0) {
                mount_close(h);
                mount_forget(served->m, node, 1);
        }
}

static void do_read(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset, struct fuse_file_info *fi)
{
        AUTO_FREE char *p = malloc(size);
        size_t n = 0;
        begin(req, ino);
        if (kernel_call_end(p ? mount_read(handle_of(fi), p, size, (uint64_t)offset, &n) : ENOMEM))
                fuse_reply_buf(req, p, n);
}

static void do_write(fuse_req_t req, fuse_ino_t ino, const char *p, size_t n, off_t offset, struct fuse_file_info *fi)
{
        struct call c = call_of(req, ino);
        c.written = n;
        kernel_call_begin(&c);
        if (kernel_call_end(mount_write(handle_of(fi), p, n, (uint64_t)offset)))
                fuse_reply_write(req, n);
}

static void do_flush(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
        struct call c = call_of(req, ino);
        c.closes = true;
        mount_unlock(handle_of(fi), fi->lock_owner);
        kernel_call_begin(&c);
        int error = mount_flush(handle_of(fi));
        if (error) /* the cached size is that of the refused data */
                (void)fuse_lowlevel_notify_inval_inode(session, ino, -1, 0);
        end_with_status(req, error);
}

static void do_fsync(fuse_req_t req, fuse_ino_t ino, int datasync, struct fuse_file_info *fi)
{
        (void)datasync;
        begin(req, ino);
        end_with_status(req, mount_sync(handle_of(fi)));
}

/* No program waits for this request. */
static void do_release(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
        (void)ino;
        mount_close(handle_of(fi));
        fuse_reply_err(req, 0);
}

/* ---- folders: fi->fh points to the listing, which each read from the start renews ---- */

static void do_opendir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
        struct mount_folder **listing = calloc(1, sizeof(*listing));
        (void)ino;
        fi->fh = (uintptr_t)listing;
        if (!listing)
                fuse_reply_err(req, ENOMEM);
        else if (fuse_reply_open(req, fi) != 0)
                free(listing);
}

/* Both return the size of the entry, or 0 if there is none or it does not fit. */
typedef size_t add_entry_fn(fuse_req_t req, const struct mount_folder *f, size_t i, char *p, size_t room);

static size_t add_name(fuse_req_t req, const struct mount_folder *f, size_t i, char *p, size_t room)
{
        struct stat st;
        const char *name = mount_folder_name(f, i, &st);
        size_t n = name ? fuse_add_direntry(req, p, room, name, &st, (off_t)i + 1) : 0;
        return n <= room ? n : 0;
}

static size_t add_inode(fuse_req_t req, const struct mount_folder *f, size_t i, char *p, size_t room)
{
        struct fuse_entry_param e = { .ino = 0 };
        const char *name = mount_folder_name(f, i, &e.attr);
        if (!name || fuse_add_direntry_plus(req, NULL, 0, name, &e, 0) > room)
                return 0;
        struct mount_inode *node = mount_folder_inode(f, i);
        if (node)
                e = entry_of(req, node);
        if (S_ISDIR(e.attr.st_mode) && e.attr.st_mtim.tv_sec == 0)
                e.entry_timeout = 0; /* a lookup finds its time */
        return fuse_add_direntry_plus(req, p, room, name, &e, (off_t)i + 1);
}

static void reply_entries(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset, const struct fuse_file_info *fi, add_entry_fn *add)
{
        struct mount_folder **listing = (struct mount_folder **)(uintptr_t)fi->fh;
        AUTO_FREE char *p = malloc(size);
        size_t done = 0;
        int error = p ? 0 : ENOMEM;
        struct mount_inode *folder = begin(req, ino);
        if (!error && (offset == 0 || !*listing)) {
                mount_folder_close(*listing);
                *listing = NULL;
                error = mount_folder_open(served->m, folder, listing);
        }
        for (size_t i = (size_t)offset, n = 1; !error && n > 0; i++, done += n)
                n = add(req, *listing, i, p + done, size - done);
        if (kernel_call_end(error == ENOENT ? ESTALE : error)) /* readdir() takes ENOENT for the end of the folder */
                fuse_reply_buf(req, p, done);
}

static void do_readdirplus(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset, struct fuse_file_info *fi)
{
        reply_entries(req, ino, size, offset, fi, add_inode);
}

static void do_readdir(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset, struct fuse_file_info *fi)
{
        reply_entries(req, ino, size, offset, fi, add_name);
}

static void do_releasedir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
        struct mount_folder **listing = (struct mount_folder **)(uintptr_t)fi->fh;
        (void)ino;
        mount_folder_close(*listing);
        free(listing);
        fuse_reply_err(req, 0);
}

/* A bucket has no size of its own; programs that look for room find some. */
static void do_statfs(fuse_req_t req, fuse_ino_t ino)
{
        const fsblkcnt_t blocks = (fsblkcnt_t)1 << 38;
        const struct statvfs s = { .f_bsize = 4096, .f_frsize = 4096, .f_blocks = blocks, .f_bfree = blocks, .f_bavail = blocks,
                                   .f_namemax = ORLOP_OBJECT_MAX };
        (void)ino;
        fuse_reply_statfs(req, &s);
}

static const struct fuse_lowlevel_ops ops = {
        .init = do_init,
        .lookup = do_lookup,
        .forget = do_forget,
        .forget_multi = do_forget_multi,
        .getattr = do_getattr,
        .access = do_access,
        .setattr = do_setattr,
        .mkdir = do_mkdir,
        .rmdir = do_rmdir,
        .unlink = do_unlink,
        .rename = do_rename,
        .symlink = do_symlink,
        .readlink = do_readlink,
        .link = do_link,
        .open = do_open,
        .create = do_create,
        .read = do_read,
        .write = do_write,
        .flush = do_flush,
        .fsync = do_fsync,
        .release = do_release,
        .getlk = kernel_getlk,
        .setlk = kernel_setlk,
        .flock = kernel_flock,
        .opendir = do_opendir,
        .readdir = do_readdir,
        .readdirplus = do_readdirplus,
        .releasedir = do_releasedir,
        .statfs = do_statfs,
};

static void serve(void)
{
        struct fuse_loop_config *c = fuse_loop_cfg_create();
        err_free(stacks_start()); /* after the fork; the mount works without it */
        fuse_loop_cfg_set_max_threads(c, thread_count());
        mutex_init(&misses.lock, "misses", RANK_LEAF);
        fuse_session_loop_mt(session, c);
        mutex_fini(&misses.lock);
        fuse_loop_cfg_destroy(c);
}

/* What comes now must not end the process before all is put away. */
static void ignore_signals(void)
{
        signal(SIGHUP, SIG_IGN);
        signal(SIGINT, SIG_IGN);
        signal(SIGTERM, SIG_IGN);
        signal(SUPERVISED_STOP, SIG_IGN);
}

static void on_stop(int unused)
{
        (void)unused;
        fuse_session_exit(session);
}

static bool handle_signals(void)
{
        if (!getenv(SUPERVISED_VARIABLE))
                return fuse_set_signal_handlers(session) == 0;
        sigset_t stop;
        sigemptyset(&stop);
        sigaddset(&stop, SUPERVISED_STOP);
        return sigaction(SUPERVISED_STOP, &(struct sigaction){ .sa_handler = on_stop }, NULL) == 0 &&
               pthread_sigmask(SIG_UNBLOCK, &stop, NULL) == 0;
}

bool kernel_serve(struct fuse_args *args, const struct kernel_mount *k)
{
        served = k;
        session = fuse_session_new(args, &ops, sizeof(ops), k->m);
        if (!session)
                return false;
        reopens = mount_reopens_new(k->m);
        bool ok = reopens && handle_signals() && fuse_session_mount(session, k->at) == 0;
        if (ok) {
                k->ready(k->arg);
                ok = fuse_daemonize(k->foreground) == 0;
                if (ok)
                        serve();
                ignore_signals();
                fuse_session_unmount(session);
        }
        mount_reopens_free(reopens);
        fuse_session_destroy(session);
        return ok;
}
