/* daemon/disks.c: see disks.h. */
#define LOG_FOLDER "daemon"
#include "daemon/disks.h"

#include <stdlib.h>

#include "base/log.h"
#include "cluster/disk_losses.h"
#include "flow/replica/spare.h"
#include "jobs/kinds/kinds.h"
#include "os/clock.h"
#include "store/disks/empty.h"
#include "store/faults.h"
#include "store/only_copy.h"
#include "store/slices.h"

#define SYNC_NS (5 * NS_PER_SEC)

static bool hangs(void *store, const char *path)
{
        return store_mountpath_hangs(store, path);
}

void disks_watch(struct node *n)
{
        cluster_watch_disks(n->cluster, (struct disk_watch){ hangs, n->store });
}

void disks_close(struct node *n)
{
        if (n->store == NULL)
                return;
        cluster_watch_disks(n->cluster, (struct disk_watch){ NULL, NULL });
        store_close(n->store);
}

struct err *disks_publish(struct node *node, const struct snapshot *snap)
{
        struct mountpath_info *have = calloc(CLUSTER_MOUNTPATHS_MAX, sizeof(*have));
        struct cluster_mountpath *list = calloc(CLUSTER_MOUNTPATHS_MAX, sizeof(*list));
        unsigned n = 0;
        struct err *e = have && list
                                ? store_mountpaths(node->store, have, CLUSTER_MOUNTPATHS_MAX, &n)
                                : err_static(ERR_NO_MEMORY);
        bool same = n == snap->mountpath_count;
        for (unsigned i = 0; e == NULL && i < n; i++) {
                list[i] = (struct cluster_mountpath){ have[i].path, have[i].label,
                                                      have[i].state != MOUNTPATH_DISABLED ||
                                                              have[i].unopened };
                bool found = false;
                for (size_t k = 0; k < snap->mountpath_count && !found; k++)
                        found = strcmp(snap->mountpaths[k].path, list[i].path) == 0 &&
                                snap->mountpaths[k].enabled == list[i].enabled;
                same = same && found;
        }
        if (e == NULL && !same)
                e = cluster_mountpaths_set(node->cluster, list, n);
        free(have);
        free(list);
        return e;
}

/* NOT_FOUND if there is none. */
static struct err *find_empty(struct node *n, struct mountpath_info *ret)
{
        AUTO_FREE struct mountpath_info *all = calloc(CLUSTER_MOUNTPATHS_MAX, sizeof(*all));
        unsigned count;
        if (all == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(store_mountpaths(n->store, all, CLUSTER_MOUNTPATHS_MAX, &count));
        for (unsigned i = 0; i < count; i++)
                if (store_mountpath_is_empty(&all[i])) {
                        *ret = all[i];
                        return NULL;
                }
        return err_static(ERR_NOT_FOUND);
}

bool disks_any_empty(struct node *n)
{
        struct mountpath_info unused;
        AUTO_ERR struct err *e =
                n->store != NULL ? find_empty(n, &unused) : err_static(ERR_NOT_FOUND);
        return err_code(e) != ERR_NOT_FOUND;
}

/* The old disk may only be unmounted, so it is declared lost only if other targets have all of its objects. */
static bool may_declare_lost(struct empty_disks *d, const struct snapshot *s, const char *path)
{
        char away[STORE_PATH_MAX], name[192];
        if (!store_away(d->node->store, away))
                return true;
        const struct bucket *b = flow_any_unreplicated(s);
        if (b == NULL)
                return flow_any_replicated(s) == NULL || flow_is_dispensable(d->node, s);
        if (!d->warned)
                log_error(
                        "%s is empty and stays unused, because its former disk " MAY_HAVE_ONLY_COPY
                        " of %s. "
                        "Bring that disk back, or declare it lost: orlop mountpath attach --anew "
                        "%s --node %s",
                        path, bck_text(&b->bck, name), path, s->target->id);
        d->warned = true;
        return false;
}

static struct err *attach_one(void *arg)
{
        struct empty_disks *d = arg;
        struct node *n = d->node;
        struct mountpath_info disk;
        struct err *e = find_empty(n, &disk);
        if (err_code(e) == ERR_NOT_FOUND) {
                task_cancel(&d->task);
                return NULL;
        }
        TRY(e);
        e = cluster_sync(n->cluster,
                         clock_mono_ns() + SYNC_NS); /* buckets may have been created meanwhile */
        d->task.quiet = e != NULL;                   /* others log that there is no primary */
        TRY(e);
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        if (!may_declare_lost(d, s, disk.path))
                return NULL;
        TRY(store_mountpath_anew(n->store, disk.path));
        TRY(store_mountpath_attach(n->store, disk.path, disk.label));
        log_warn("%s was replaced by an empty disk, which is now attached", disk.path);
        cluster_reopen_disks(n->cluster);
        e = disks_publish(n, s);
        return err_first(e, jobs_resilver_of_change(d->jobs, "an empty disk was attached"));
}

struct err *disks_attach_empty(struct empty_disks *d, struct node *n, struct jobs *jobs)
{
        d->node = n;
        d->jobs = jobs;
        task_wake(&d->task);
        return task_start(&d->task, "empty-disks", NS_PER_SEC, attach_one, d);
}
