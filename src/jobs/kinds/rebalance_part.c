/* jobs/kinds/rebalance_part.c: a target's part of a rebalance: brings every object that lies here to the target that owns
 * it.
 *
 * Passes over the records, with pauses that grow while something can not be handed over (its owner is down), until
 * nothing is left; that is reported to the leader (rule 4 of docs/design/cluster.md), and the part ends. It
 * begins a little after the change, since changes come in groups. A newer set of targets ends it with CONFLICT: then
 * the leader has started, or will start, the rebalance of that one. A further pass visits only what the
 * previous one has left. */
#define LOG_FOLDER "jobs"
#include "jobs/kinds/rebalance.h"

#include "base/log.h"
#include "cluster/disk_losses.h"
#include "flow/repair/pass.h"
#include "flow/repair/policy.h"
#include "jobs/core/job.h"
#include "jobs/core/walk.h"
#include "meta/hub.h"
#include "os/backoff.h"
#include "os/clock.h"
#include "store/slices.h"

#define DEBOUNCE_NS NS_PER_SEC
#define FIRST_PAUSE_NS (500 * NS_PER_MS)
#define LONGEST_PAUSE_NS (30 * NS_PER_SEC)
#define WORKERS_LEAST 16u
#define WORKERS_PER_DISK 4u /* keys go to disks at random, so a disk is idle 2 % of the time */
#define YIELD_NS (2 * NS_PER_MS) /* for each request of clients that is in progress */
#define YIELD_MAX_NS (50 * NS_PER_MS)

/* One pass. */
struct pass {
        struct job *job;
        struct repair_backlog *backlog;
        struct flow_moved before, so_far; /* passes before; this one */
};

/* Asked before each piece of work: foreground load makes the pieces fewer. */
static bool go_on(void *arg, const struct flow_moved *so_far)
{
        struct pass *p = arg;
        unsigned busy = job__load(p->job);

        p->so_far = *so_far;
        job__sent(p->job, p->before.objects + so_far->objects, p->before.bytes + so_far->bytes);
        if (busy > 0)
                clock_sleep_ns(MIN(busy * YIELD_NS, YIELD_MAX_NS));
        return !job__aborted(p->job);
}

static unsigned workers_of(struct node *n)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        return MAX(WORKERS_LEAST, WORKERS_PER_DISK * (unsigned)s->mountpath_count);
}

static struct err *one_pass(struct pass *p, uint64_t epoch, bool *ret_done)
{
        struct node *n = job_node(p->job);
        struct flow_moved moved = { .objects = 0 };
        struct err *e;

        p->so_far = moved;
        e = flow_rebalance_attempt(n, p->backlog, epoch, workers_of(n), go_on, p, &moved);
        if (e)
                moved = p->so_far;
        p->before.objects += moved.objects;
        p->before.bytes += moved.bytes;
        job__sent(p->job, p->before.objects, p->before.bytes);
        if (!e && moved.left == 0) {
                e = cluster_report_disk_losses(n->cluster, store_lacks(n->store).losses);
                if (e)
                        return err_recode(e, ERR_UNAVAILABLE, "the primary has not yet learned of a lost disk");
                /* After the loss of a disk, "clean" would vouch for names that this target no longer has.
                 * It is reported by the next rebalance, once this one has restored them. */
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
                e = flow_awaits_replicas(n, s) ? NULL : cluster_report_clean(n->cluster, epoch);
                *ret_done = e == NULL;
        }
        return e;
}

static struct err *move_all(struct job *j, const struct job_plan *p)
{
        AUTO_BACKLOG struct repair_backlog backlog = { .count = 0 };
        struct pass pass = { .job = j, .backlog = &backlog };
        struct backoff retry = { .first_ns = FIRST_PAUSE_NS, .max_ns = LONGEST_PAUSE_NS };
        bool done = false;

        if (!job__sleep(j, DEBOUNCE_NS))
                return job__cancelled();
        for (;;) {
                uint64_t moved = pass.before.objects;
                struct err *e = one_pass(&pass, p->epoch, &done);
                enum err_code code = err_code(e);

                if (done || e == err_static(ERR_MOUNTPATH_NOT_FOUND))
                        return NULL;
                if (code == ERR_CONFLICT || code == ERR_CANCELLED)
                        return e;
                log_err(LOG_INFO, LOG_FOLDER, e, "rebalance[%s]: will retry", p->id);
                if (pass.before.objects > moved)
                        retry.failures = 0;
                if (!job__sleep(j, backoff_next(&retry)))
                        return job__cancelled();
        }
}

static struct err *drop_if_stale(struct job *j, const struct bucket *b, struct str name, void *arg)
{
        struct err *e = flow_refresh(job_node(j), b, name);

        (void)arg;
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}

/* Drops the cached objects that their clouds have replaced or deleted. A cloud's error is only noted, so that the
 * other targets finish moving. */
static struct err *drop_stale_copies(struct job *j, const struct job_plan *p)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(job_node(j)->cluster);
        struct job_names *sel = NULL;

        if (p->under.n > 0)
                TRY(job_names_prefix(p->under, &sel));
        for (size_t i = 0; i < s->bucket_count && !job__aborted(j); i++) {
                const struct bucket *b = snapshot_bucket_at(s, i);
                if (!bck_is_remote(&b->bck) || bck_is_hub(&b->bck) || (p->bid != 0 && p->bid != b->bid))
                        continue;
                struct err *e = job__each(j, &(struct job_walk){ .bid = b->bid, .sel = sel, .fn = drop_if_stale,
                                                                 .far = true, .here = true, .unmoved = true });
                if (e)
                        job_note_error(j, e);
        }
        job_names_free(sel);
        return job__aborted(j) ? job__cancelled() : NULL;
}

struct err *job__rebalance(struct job *j, void *plan)
{
        const struct job_plan *p = plan;

        job__receives(j);
        TRY(p->bid != 0 ? job__rebalance_bucket(j, p) : move_all(j, p));
        return p->copy.latest ? drop_stale_copies(j, p) : NULL;
}
