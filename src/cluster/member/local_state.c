/* cluster/member/local_state.c: the task that stores what heartbeats report: the confirmed epoch, the
 * start count and the credentials. It waits for the disk, so that the heartbeat thread never does.
 *
 * An epoch is confirmed when the watchers have seen it, the writes of the previous one have ended,
 * and local.json says so. After a restart, the target acts under no earlier epoch. */
#define LOG_FOLDER "cluster"

#include "base/log.h"
#include "cluster/member/crash.h"
#include "cluster/member/member.h"
#include "os/clock.h"

#include <stdlib.h>

#define STEP_NS (NS_PER_SEC / 2)
#define DRAIN_POLL_NS (2 * NS_PER_MS)
#define GATE_ALARM_NS (10 * NS_PER_SEC)
#define RENEW_NS (60 * NS_PER_SEC)
#define RENEW_EACH_NS (6 * NS_PER_SEC) /* for each member, because each renewal is a Raft command */

/* Confirms the newest epoch if no write of an older one is running. Returns whether it did. */
static bool confirm(struct many *m, int64_t *waiting_since)
{
        struct cluster *c = m->c;
        cluster__gate_follow(m);
        uint64_t epoch = atomic_load(&c->gate.newest) >> 1;
        bool behind = atomic_load(&c->published_epoch) > epoch;
        if (epoch == 0 || (epoch <= atomic_load(&m->confirmed) && !behind)) {
                *waiting_since = 0;
                return false;
        }
        if (!cluster__gate_drained(&c->gate)) {
                int64_t now = clock_mono_ns();
                *waiting_since = *waiting_since ? *waiting_since : now;
                if (now - *waiting_since > GATE_ALARM_NS) {
                        log_warn("a write from before epoch %llu has been running for %lld s and "
                                 "delays that epoch",
                                 (unsigned long long)epoch,
                                 (long long)((now - *waiting_since) / NS_PER_SEC));
                        *waiting_since = now;
                }
                return false;
        }
        *waiting_since = 0;
        LOCK_SCOPE(&c->publish);
        if (epoch > c->local.confirmed) {
                struct local l = c->local;
                l.confirmed = epoch;
                struct err *e = c->id.target[0] ? cluster__local_write(&c->places, c->id.uuid, &l,
                                                                       &c->state)
                                                : NULL;
                if (e) {
                        log_err(LOG_ERROR, LOG_FOLDER, e, "an epoch cannot be confirmed");
                        return false;
                }
                c->local = l;
        }
        atomic_store(&m->confirmed, epoch);
        return true;
}

/* Raises the start count, so that the cluster recognizes an earlier copy of these disks as outdated
 * (comeback.c). Heartbeats carry the new count only when it is durable. */
static void raise_start_count(struct many *m)
{
        struct cluster *c = m->c;
        LOCK_SCOPE(&c->publish);
        if (atomic_load(&m->stopping)) /* the primary would take it for a restart */
                return;
        struct local l = c->local;
        l.starts++;
        struct err *e = cluster__local_write(&c->places, c->id.uuid, &l, &c->state);
        if (!e) {
                c->local = l;
                atomic_store(&c->incarnation, l.starts);
        }
        log_err(LOG_WARN, LOG_FOLDER, e, "cannot record the start count on the disks");
}

/* Tests can shorten or lengthen the interval. */
static int64_t renew_ns(struct many *m)
{
#if ORLOP_FAULTS
        uint64_t s;
        const char *text = getenv("ORLOP_TEST_RENEW");
        if (text && str_u64(str_of(text), &s) && s <= 1000000)
                return (int64_t)s * NS_PER_SEC;
#endif
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(m->c);
        return MAX(RENEW_NS, snap->member_count * RENEW_EACH_NS);
}

static void confirm_and_report(struct many *m)
{
        bool recorded = cluster_has_unrecorded_crash(m->c) && cluster__crash_is_recorded(m->c);
        if (confirm(m, &m->draining_since_ns) || recorded)
                cluster__beat_kick(m);
}

/* Each step takes the lock `publish`, so it also hangs if another thread's write does. */
static struct err *step(void *arg)
{
        struct many *m = arg;
        atomic_store(&m->storing_since_ns, clock_mono_ns());
        progress_track(&m->storing_since_ns);
        confirm_and_report(m);
        cluster__authority_follow(m);
        if (clock_mono_ns() >= m->renew_at_ns) {
                cluster__credentials_renew(m);
                if (m->c->id.target[0] != '\0')
                        raise_start_count(m);
                m->renew_at_ns = clock_mono_ns() + renew_ns(m);
        }
        progress_track(NULL);
        atomic_store(&m->storing_since_ns, 0);
        if (m->draining_since_ns != 0)
                task_wake_at(&m->local_state, clock_mono_ns() + DRAIN_POLL_NS);
        return NULL;
}

struct err *cluster__local_state_start(struct many *m)
{
        struct fs_usage fs = { .disk = "" };
        /* If the device is unknown, only the task's own calls show progress. */
        err_free(fs_usage(m->c->places.list[0].dir, &fs));
        str_copy(m->state_disk, sizeof(m->state_disk), str_of(fs.disk));
        m->renew_at_ns = clock_mono_ns() + renew_ns(m) / 10;
        confirm_and_report(m); /* for the first heartbeat */
        task_wake(&m->local_state);
        return task_start(&m->local_state, "node-state", STEP_NS, step, m);
}
