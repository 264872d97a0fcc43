/* jobs/kinds/withdraw.c: see withdraw.h. The task uses no disk, because every other thread may be waiting for one. */
#define LOG_FOLDER "jobs"
#include "jobs/kinds/withdraw.h"

#include "base/log.h"
#include "cluster/unreachable.h"
#include "flow/replica/spare.h"
#include "os/background.h"
#include "os/clock.h"
#include "os/random.h"
#include "store/faults.h"

#define PATIENCE_S 5u /* before each change; disks.c takes a disk out in less */
#define JITTER_S 20u  /* two nodes that withdrew together and had to return must not do so again */
#define TARGETS_LEFT 2u /* that a replicated write requires */
#define RELAPSE_NS                                                                                 \
        (600 * NS_PER_SEC) /* a fault so soon after a return doubles the next probation */
#define PROBATION_FIRST_S 10u
#define PROBATION_LONGEST_S 320u

struct withdrawal {
        struct node *node;
        struct task task; /* owns the rest */
        bool out;
        unsigned waited_s, patience_s;
        unsigned sound_s, probation_s; /* for how long the disks have worked, and must work */
        int64_t recovered_ns;          /* when it last returned with working disks, or 0 */
};

static enum disk_fault worst_fault(struct node *n)
{
        bool hung = cluster_state_hangs(n->cluster) ||
                    (store_disk_hangs(n->store) && cluster_delays_epoch(n->cluster));
        enum disk_fault worst = hung ? DISK_HUNG : DISK_SOUND;
        for (unsigned i = 0; i < CLUSTER_MOUNTPATHS_MAX; i++) {
                enum disk_fault fault = store_mountpath_fault(n->store, i);
                if (fault > worst)
                        worst = fault;
        }
        return worst;
}

static bool is_better_out(struct node *n, enum disk_fault fault)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        unsigned others = 0;
        if (s->target == NULL || !config_bool(s->config, "fshc.enabled") ||
            flow_any_replicated(s) == NULL)
                return false;
        for (unsigned i = 0; i < s->placement.n; i++)
                others += strcmp(s->placement.ids[i], s->target->id) != 0;
        if (fault == DISK_VANISHED)
                return others > 0;
        return others >= TARGETS_LEFT && (fault == DISK_HUNG || flow_is_dispensable(n, s));
}

static unsigned next_probation_s(const struct withdrawal *w)
{
        if (w->recovered_ns == 0 || clock_mono_ns() - w->recovered_ns > RELAPSE_NS)
                return 0;
        return w->probation_s == 0 ? PROBATION_FIRST_S
                                   : MIN(2 * w->probation_s, PROBATION_LONGEST_S);
}

static struct err *look(void *arg)
{
        struct withdrawal *w = arg;
        enum disk_fault fault = worst_fault(w->node);
        w->sound_s = fault == DISK_SOUND ? w->sound_s + 1 : 0;
        bool on_probation = w->out && w->sound_s <= w->probation_s;
        bool out = (fault != DISK_SOUND || on_probation) && is_better_out(w->node, fault);
        w->waited_s = out != w->out ? w->waited_s + 1 : 0;
        bool changes = w->waited_s >= w->patience_s;
        if (changes) {
                if (out)
                        w->probation_s = next_probation_s(w);
                else if (fault == DISK_SOUND)
                        w->recovered_ns = clock_mono_ns();
                if (out && w->probation_s > 0)
                        log_warn("this node's disks have failed again: it stays out of service "
                                 "until they have worked for %u s",
                                 w->probation_s);
                w->out = out;
                w->waited_s = 0;
                w->patience_s =
                        PATIENCE_S +
                        (!out && fault != DISK_SOUND ? (unsigned)(random_u64() % JITTER_S) : 0);
        }
        struct err *e = cluster_withdraw(w->node->cluster, w->out);
        if (changes && out)
                log_error("this node leaves service, because a faulty disk (%s) cannot be taken "
                          "out alone",
                          store_fault_text(fault));
        else if (changes)
                log_warn("this node returns to service: %s",
                         fault == DISK_SOUND ? "its disks work" : "the cluster needs it");
        log_err(changes ? LOG_WARN : LOG_DEBUG, LOG_FOLDER, e,
                "this node stays in service while it is the primary");
        return NULL;
}

struct err *jobs_withdrawal_start(struct node *n, struct withdrawal **ret)
{
        struct withdrawal *w = calloc(1, sizeof(*w));
        if (w == NULL)
                return err_static(ERR_NO_MEMORY);
        w->node = n;
        w->patience_s = PATIENCE_S;
        struct err *e = task_start(&w->task, "withdraw", NS_PER_SEC, look, w);
        if (e != NULL)
                jobs_withdrawal_stop(w);
        else
                *ret = w;
        return e;
}

void jobs_withdrawal_stop(struct withdrawal *w)
{
        if (w == NULL)
                return;
        task_stop(&w->task);
        free(w);
}
