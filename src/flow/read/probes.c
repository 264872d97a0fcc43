/* flow/read/probes.c: see probes.h. */
#include "flow/read/probes.h"

#include "flow/own/ask.h"
#include "flow/replica/holders.h"
#include "os/clock.h"

#define EVERY_NS (100 * NS_PER_MS)
#define PER_TARGET_NS (10 * NS_PER_MS) /* limits the calls of a node in a large cluster */
#define WAIT_NS NS_PER_SEC

bool flow__target_responds(struct flow_probes *all, const struct placement *p, unsigned at)
{
        struct probe *x = &all->of[at % PROBE_TARGETS];
        if (!x->wanted && !atomic_exchange(&x->wanted, true))
                task_wake_at(&all->task, clock_mono_ns() + MAX(EVERY_NS, p->n * PER_TARGET_NS));
        return x->silent != p->digests[at];
}

static struct err *probe_wanted(void *probes)
{
        struct flow_probes *all = probes;
        struct node *n = all->node;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct placement *p = &s->placement;
        AUTO_FREE struct rpc_fan *calls = calloc(p->n + 1, sizeof(*calls));
        struct probe *of = all->of;
        unsigned called[PROBE_TARGETS], count = 0;
        for (unsigned at = 0; at < PROBE_TARGETS; at++) {
                if (!atomic_exchange(&of[at].wanted, false) || at >= p->n || calls == NULL)
                        continue;
                const struct cluster_member *m = snapshot_member(s, str_of(p->ids[at]));
                if (m == NULL || flow__is_self(s, m->target))
                        continue;
                calls[count].peer = cluster_peer_of(m);
                calls[count].rq =
                        (struct rpc_request){ .method = "GET", .target = STR("/data/probe") };
                called[count++] = at;
        }
        if (count > 0)
                rpc_fanout(cluster_rpc(n->cluster), calls, count, clock_mono_ns() + WAIT_NS);
        for (unsigned i = 0; i < count; i++) {
                of[called[i]].silent = calls[i].err != NULL ? p->digests[called[i]] : 0;
                err_free(calls[i].err);
                buf_fini(&calls[i].body);
        }
        return calls != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *flow__probes_start(struct flow_probes *all, struct node *n)
{
        all->node = n;
        return task_start(&all->task, "probes", 0, probe_wanted, all);
}
