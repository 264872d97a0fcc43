/* jobs/kinds/disks.c: the disk health checker (wire: fshc). Errors of I/O, fshc.io_err_limit within fshc.io_err_time, or one that
 * ended a mountpath's writes, lead to a test of it; fshc.error_limit errors of that test take it out of service. What it
 * held is made whole again by a resilver, as far as there are copies; what only it has is an error, not absent, until
 * somebody enables it again, or declares it lost.
 *
 * A disk that hangs, has damaged metadata or has lost its files needs no test (docs/design/disks.md). */
#define LOG_FOLDER "jobs"
#include "jobs/kinds/kinds.h"

#include "base/log.h"
#include "cluster/disk_losses.h"
#include "cluster/unreachable.h"
#include "flow/replica/spare.h"
#include "jobs/core/launch.h"
#include "os/clock.h"
#include "store/faults.h"
#include "store/slices.h"
#include "store/weights.h"

struct err *jobs_check_disk(struct jobs *js, const struct snapshot *snap, const char *path, bool *ret_disabled)
{
        struct store *s = jobs__node(js)->store;
        unsigned errors;

        *ret_disabled = false;
        TRY(store_mountpath_test(s, path, (unsigned)config_int(snap->config, "fshc.test_files"), &errors));
        stat_add(&jobs__node(js)->stats, STAT_ERR_FSHC_N, errors);
        bool passed = errors < (unsigned)config_int(snap->config, "fshc.error_limit");
        if (!passed || errors == 0)
                store_mountpath_tested(s, path, passed);
        if (passed)
                return NULL;
        TRY(store_mountpath_fail(s, path, ret_disabled));
        log_error("%s: %u errors in a test of the disk: it is taken out of service", path, errors);
        return *ret_disabled ? jobs_resilver_of_change(js, "fshc") : NULL;
}

/* Most of a damaged disk is readable, so it stays in service while a replicated bucket needs it. A node cannot work
 * without its state directory, so it withdraws as a whole if that hangs. */
static struct err *check(struct jobs *js, const struct snapshot *snap, const struct mountpath_info *disk, bool last)
{
        struct node *n = jobs__node(js);
        enum disk_fault fault = store_mountpath_fault(n->store, disk->index);
        unsigned limit = (unsigned)MIN(config_int(snap->config, "fshc.io_err_limit"), STORE_ERRORS_KEPT);
        unsigned errors = store_mountpath_errors(n->store, disk->index, config_int(snap->config, "fshc.io_err_time"));
        bool changed;

        if (last && disk->state == MOUNTPATH_FAILED)
                return NULL;
        if (fault == DISK_HUNG) {
                if (!flow_any_replicated(snap) || cluster_keeps_state_in(n->cluster, disk->path))
                        return NULL;
                TRY(store_mountpath_abandon(n->store, disk->index));
        } else if (fault == DISK_VANISHED || (fault == DISK_DAMAGED && !last && flow_is_dispensable(n, snap))) {
                TRY(store_mountpath_fail(n->store, disk->path, &changed));
        } else {
                return fault == DISK_FAILING || errors >= limit ? jobs_check_disk(js, snap, disk->path, &changed) : NULL;
        }
        log_error("%s: %s: it is taken out of service", disk->path, store_fault_text(fault));
        return jobs_resilver_of_change(js, "fshc");
}

static struct err *check_all(struct jobs *js, const struct snapshot *snap)
{
        AUTO_FREE struct mountpath_info *info = calloc(CLUSTER_MOUNTPATHS_MAX, sizeof(*info));
        unsigned n, active = 0;

        if (!info)
                return err_static(ERR_NO_MEMORY);
        TRY(store_mountpaths(jobs__node(js)->store, info, CLUSTER_MOUNTPATHS_MAX, &n));
        for (unsigned i = 0; i < n; i++)
                active += info[i].state == MOUNTPATH_ACTIVE;
        for (unsigned i = 0; i < n; i++) {
                bool last = active == (info[i].state == MOUNTPATH_ACTIVE);
                struct err *e = info[i].state != MOUNTPATH_DISABLED ? check(js, snap, &info[i], last) : NULL;

                if (err_code(e) == ERR_INVALID || err_code(e) == ERR_BUSY) /* it stays in service: see withdraw.c */
                        err_free(e);
                else
                        TRY(e);
        }
        return NULL;
}

/* No other target can take over a key whose only copy may be on a missing disk, so the weight waits for that disk. */
static void report_size(struct node *n, const struct snapshot *snap)
{
        char path[STORE_PATH_MAX];
        uint64_t disks, size = store_working_size(n->store, &disks);

        if (!store_away(n->store, path) || !flow_any_unreplicated(snap))
                err_free(cluster_report_disks(n->cluster, disks, size));
}

static void release_failed(struct node *n)
{
        for (unsigned i = 0; i < CLUSTER_MOUNTPATHS_MAX; i++)
                if (store_mountpath_is_released(n->store, i))
                        cluster_release_disk(n->cluster, store_mountpath_path(n->store, i));
}

struct err *jobs_check_disks(struct jobs *js, const struct snapshot *snap)
{
        struct store *s = jobs__node(js)->store;

        if (!s)
                return NULL;
        if (config_bool(snap->config, "fshc.enabled") && (store_disk_errors(s) || store_disk_hangs(s)))
                TRY(check_all(js, snap));
        release_failed(jobs__node(js));
        if (store_mountpaths_resume(s)) {
                cluster_reopen_disks(jobs__node(js)->cluster);
                TRY(jobs_resilver_of_change(js, "a disk responds again"));
        }
        struct store_lack lack = store_lacks(s);
        err_free(cluster_report_disk_losses(jobs__node(js)->cluster, lack.losses)); /* an error must not pause the checks */
        report_size(jobs__node(js), snap);
        bool rebuilt = lack.may_return && lack.losses == 0 && flow_any_replicated(snap) && !flow_any_unreplicated(snap);
        return rebuilt ? store_retire_rebuilt(s) : NULL;
}
