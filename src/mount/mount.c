/* mount/mount.c: creating and freeing a mount. */
#include <stdio.h>
#include <string.h>

#include "mount/priv.h"
#include "os/random.h"
#include "os/sysinfo.h"

#define WORKERS_LEAST 16u /* for read-ahead, and as many for uploads */
#define WORKERS_MAX 128u

static enum orlop_code open_quota(struct mount *m, struct orlop_error *ret_error)
{
        int error = mount__quota_new(&m->o, &m->quota);
        if (error && ret_error) {
                *ret_error = (struct orlop_error){ .code = ORLOP_FAILED };
                snprintf(ret_error->message, sizeof(ret_error->message),
                         "cannot open and lock %s (--scratch): %s", m->o.scratch, strerror(error));
        }
        return error ? ORLOP_FAILED : ORLOP_OK;
}

static enum orlop_code find_bucket(struct mount *m, struct orlop_error *ret_error)
{
        struct orlop_error why = { .status = 0 };
        enum orlop_code code = mount__bucket_describe(m, &why);
        if (m->o.allow_offline && mount__errno(code) == ETIMEDOUT) {
                mount__say(m, "mounting without the cluster, for which programs will wait: %s",
                           why.message);
                return ORLOP_OK;
        }
        if (code && ret_error)
                *ret_error = why;
        return code;
}

enum orlop_code mount_new(const struct mount_options *o, struct mount **ret,
                          struct orlop_error *ret_error)
{
        struct mount *m = calloc(1, sizeof(*m));
        unsigned workers = MIN(MAX(sysinfo_cpus() / 2, WORKERS_LEAST), WORKERS_MAX);
        const struct pool_limits limits = {
                .max_running = { [POOL_CONTROL] = 3, [POOL_DATA] = workers, [POOL_UPLOAD] = workers },
                .max_queued = { [POOL_CONTROL] = 3, [POOL_DATA] = 16 * workers, [POOL_UPLOAD] = 16 * workers },
        };
        if (!m)
                return ORLOP_NO_MEMORY;
        m->o = *o;
        m->id = random_u64() >> 16;
        m->last_number = m->id + 1; /* so that other file systems hardly have the same numbers */
        mount__shards_init(m);
        mutex_init(&m->files_lock, "mount.files", RANK_LEAF);
        list_init(&m->files);
        list_init(&m->notes);
        list_init(&m->waiters);
        m->top = (struct name){ .inode = &m->root, .refs = 1 };
        m->root = (struct mount_inode){
                .name = &m->top, .number = 1, .kind = KIND_FOLDER, .mtime_ns = clock_wall_ns()
        };
        if (m->o.server.connections == 0)
                m->o.server.connections = 4 * workers;
        m->o.server.interrupted = mount__interrupted;
        m->o.server.interrupted_arg = m;
        struct err *e = pool_new(&limits, &m->pool);
        enum orlop_code code = e ? ORLOP_NO_MEMORY : orlop_open(&m->o.server, &m->h, ret_error);
        err_free(e);
        if (!code)
                code = open_quota(m, ret_error);
        if (!code)
                orlop_set_retry(m->h, 0, ORLOP_RETRY_DISCOVER); /* ask.c does the waiting */
        if (!code)
                code = find_bucket(m, ret_error);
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
        LIST_FOREACH_SAFE (l, next, &m->files)
                mount__file_abort(LIST_ENTRY(l, struct file, link));
        mount__lock(m);
        LIST_FOREACH_SAFE (l, next, &m->notes)
                mount__note(m, LIST_ENTRY(l, struct name, in_notes), NOTE_NONE);
        for (unsigned i = 0; i < SHARDS; i++) /* the kernel keeps its references when it unmounts */
                LIST_FOREACH_SAFE (l, next, &m->shards[i].inodes) {
                        struct mount_inode *inode = LIST_ENTRY(l, struct mount_inode, link);
                        mount__unref(m, inode, inode->refs);
                }
        mount__signal(&m->ended);
        mount__unlock(m);
        pool_free(m->pool);
        ASSERT(m->piece_bytes == 0 && m->unsaved_files == 0);
        mount__quota_free(m->quota);
        orlop_close(m->h);
        orlop_close(m->latest);
        mutex_fini(&m->files_lock);
        mount__shards_fini(m);
        free(m);
}

static bool note_entry(void *found, const struct orlop_entry *e)
{
        (void)e;
        *(bool *)found = true;
        return true;
}

bool mount_is_missing(struct mount *m)
{
        bool found = false;
        return m->o.prefix[0] && m->knows_bucket &&
               orlop_list(m->h, &m->o.bucket, m->o.prefix, NULL,
                          ORLOP_LIST_RECURSIVE | ORLOP_LIST_FEW, note_entry, &found,
                          NULL) == ORLOP_OK &&
               !found;
}

struct mount_inode *mount_root(struct mount *m)
{
        return &m->root;
}
