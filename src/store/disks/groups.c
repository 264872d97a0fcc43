/* store/disks/groups.c: see groups.h. Each group is one call of a helper (handover.h).
 *
 * A caller stops waiting for a disk that hangs, and its data then goes away. So the helper copies one file's data at a
 * time, under a lock. A copy of all data for the call would cost a tenth of the CPU time, in page faults. */
#include "store/disks/groups.h"

#include "base/log_limit.h"
#include "os/fault.h"
#include "store/disks/handover.h"
#include "store/put_group.h"

/* A group of 8 MiB takes a hard disk a tenth of that. */
#define SLOW_NS (2 * NS_PER_SEC)

enum work { WRITE, WRITE_FAST, DESCRIBE };

/* Shared by the caller and the helper. */
struct group {
        atomic_uint refs;
        struct mutex lock;                              /* guards `data`, and what it points to */
        struct str data[CONTENT_GROUP_MAX];             /* the caller's; null after it has left */
        struct content_draft drafts[CONTENT_GROUP_MAX]; /* the helper's, until it has returned */
        unsigned n;
        enum work work;
};

struct call {
        struct disk_call base;
        struct group *group;
};

static void group_unref(struct group *g)
{
        if (atomic_fetch_sub(&g->refs, 1) > 1)
                return;
        for (unsigned i = 0; i < g->n; i++)
                buf_fini(&g->drafts[i].self);
        mutex_fini(&g->lock);
        free(g);
}

static struct err *pass_pause_point(void)
{
        FAULT_POINT("store.groups.pause");
        return NULL;
}

/* Tests of groups fail that point, so that a busy machine does not turn them into tests of single files. */
bool store_group_was_slow(int64_t began_ns, int64_t limit_ns)
{
        if (clock_mono_ns() - began_ns < limit_ns)
                return false;
        AUTO_ERR struct err *e = pass_pause_point();
        return e == NULL;
}

void disk_pause_groups(struct mountpath *mp)
{
        if (!content_takes_groups(mp->contents))
                return;
        log_info("%s: a group of files was slow, so bulk work syncs each file for a while",
                 mp->path);
        content_pause_groups(mp->contents);
}

/* ---- the helper ---- */

static struct err *copy_data(void *group, unsigned i, struct buf *to)
{
        struct group *g = group;
        LOCK_SCOPE(&g->lock);
        if (g->data[i].p == NULL)
                return err_static(ERR_CANCELLED);
        buf_adds(to, g->data[i]);
        return buf_err(to);
}

static struct err *perform(void *call)
{
        const struct call *c = call;
        struct group *g = c->group;
        int64_t began = clock_mono_ns();
        struct content_dir *dir = c->base.mp->contents;
        struct err *e = g->work == DESCRIBE
                                ? content_describe_group(dir, g->drafts, g->n)
                                : content_write_group(dir, g->drafts, g->n, g->work == WRITE_FAST,
                                                      copy_data, g);
        if (store_group_was_slow(began, SLOW_NS))
                disk_pause_groups(c->base.mp);
        return e;
}

static void discard(void *call, bool succeeded)
{
        const struct call *c = call;
        for (unsigned i = 0; succeeded && c->group->work != DESCRIBE && i < c->group->n; i++)
                err_free(content_remove(c->base.mp->contents, c->group->drafts[i].id));
        group_unref(c->group);
}

/* ---- the caller ---- */

struct started {
        struct handover *call; /* null: nothing is written */
        struct group *group;
};

/* Starts the group of the first file's disk, which takes the descriptions. */
static struct started start(struct grouped_file *files, unsigned n, enum work work)
{
        struct mountpath *mp = files[0].mp;
        struct group *g = mp->hangs_ns == 0 && mp->stuck_writes == 0 ? calloc(1, sizeof(*g)) : NULL;
        if (g == NULL)
                return (struct started){};
        mutex_init(&g->lock, "disk group", RANK_LEAF);
        g->refs = 2;
        g->work = work;
        for (struct grouped_file *f = files; f < files + n; f++)
                if (f->mp == mp) {
                        g->data[g->n] = f->data;
                        g->drafts[g->n++] = (struct content_draft){ f->self, f->id };
                        f->self = (struct buf)BUF_INIT;
                }
        const struct call c = { { mp, perform, discard, .step = "disk sync" }, g };
        struct started s = { disk_start(&c.base, sizeof(c)), g };
        if (s.call == NULL) {
                g->refs = 1;
                group_unref(g);
        }
        return s;
}

static void finish(struct started s, struct grouped_file *files, unsigned n)
{
        struct call c;
        struct group *g = s.group;
        struct err *e = disk_finish(s.call, &c.base, sizeof(c));
        for (unsigned i = 0, k = 0; e == NULL && i < n; i++)
                if (files[i].mp == files[0].mp) {
                        files[i].id = g->drafts[k++].id;
                        files[i].is_stored = true;
                }
        mutex_lock(&g->lock);
        memset(g->data, 0, sizeof(g->data));
        mutex_unlock(&g->lock);
        if (!c.base.abandoned) /* else discard() ends the helper's reference */
                g->refs = 1;
        group_unref(g);
        if (e != NULL && e->code != ERR_BUSY)
                log_err_limited(LOG_INFO, LOG_FOLDER, e,
                                "%s: a group of files is written again, one by one",
                                files[0].mp->path);
        else
                err_free(e);
}

static void run_groups(struct grouped_file *files, unsigned n, enum work work)
{
        struct started groups[CONTENT_GROUP_MAX] = {}; /* at the first file of each disk */
        bool has_group[STORE_MOUNTPATHS_MAX] = {};
        ASSERT(n <= CONTENT_GROUP_MAX);
        for (unsigned i = 0; i < n; i++) {
                files[i].is_stored = false;
                if (files[i].mp == NULL || has_group[files[i].mp->index])
                        continue;
                has_group[files[i].mp->index] = true;
                groups[i] = start(files + i, n - i, work);
        }
        for (unsigned i = 0; i < n; i++) {
                if (groups[i].call != NULL)
                        finish(groups[i], files + i, n - i);
                buf_fini(&files[i].self);
        }
}

void disk_write_groups(struct grouped_file *files, unsigned n, bool fast)
{
        run_groups(files, n, fast ? WRITE_FAST : WRITE);
}

void disk_describe_groups(struct grouped_file *files, unsigned n)
{
        run_groups(files, n, DESCRIBE);
}
