/* daemon/settling.c: see settling.h. */
#define LOG_FOLDER "daemon"
#include "daemon/settling.h"

#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "cluster/successor.h"
#include "flow/replica/health.h"
#include "net/rpc.h"
#include "os/clock.h"

#define CALL_NS (5 * NS_PER_SEC)
#define CATCH_UP_NS (300 * NS_PER_SEC) /* the longest that a node with its data gets no clients */
#define TOGETHER_NS (60 * NS_PER_SEC) /* who starts within this time of the primary starts with it */

/* Tests do not wait for minutes. */
static int64_t together_ns(void)
{
#if ORLOP_FAULTS
        if (getenv("ORLOP_TEST_APART"))
                return 0;
#endif
        return TOGETHER_NS;
}

static struct err *uptime_of(struct cluster *c, const struct cluster_member *m, int64_t *ret_ns)
{
        const struct rpc_peer peer = cluster_peer_of(m);
        const struct rpc_request rq = { .method = "GET", .target = STR("/api/v1/health"), .deadline_ns = clock_mono_ns() + CALL_NS };
        struct http_reply *r;
        TRY(rpc_send(cluster_rpc(c), &peer, &rq, &r));
        bool told = str_i64(http_reply_header(r, STR("Ais-Node-Uptime")), ret_ns);
        http_reply_close(r);
        return told ? NULL : err_new(ERR_MALFORMED, "%s did not report its uptime", m->id);
}

enum settling_verdict settling_judge(const struct settling_facts *f)
{
        if (!f->up || f->replaces || (f->is_new && f->rebalancing))
                return SETTLING_WAITS;
        /* One node must get clients even if every node has lost a disk. */
        if (f->primary)
                return SETTLING_OVER;
        if (f->lost_disk)
                return SETTLING_WAITS;
        /* While a target is down, the rebalance includes its repair, which is delayed and can take hours. */
        if (!f->rebalancing || f->misses_target || f->uptime_ns >= CATCH_UP_NS)
                return SETTLING_OVER;
        return SETTLING_WAITS_IF_ALONE;
}

static bool replaces_a_member(const struct snapshot *s, const struct cluster_member *own)
{
        for (const struct cluster_member *m = s->members; m < s->members + s->member_count; m++)
                if (m->target[0] != '\0' && m->port == own->port && snapshot_successor(s, m) == own)
                        return true;
        return false;
}

static struct err *look(struct node *n, bool is_new, bool *ret_over)
{
        TRY(cluster_sync(n->cluster, clock_mono_ns() + CALL_NS));
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct cluster_member *own = snapshot_member(s, str_of(s->member_id));
        const struct cluster_member *primary = snapshot_member(s, str_of(s->primary->member));
        if (own == NULL || primary == NULL)
                return NULL;
        const struct settling_facts facts = {
                .up = own->up,
                .primary = own == primary,
                .is_new = is_new && own->target[0] != '\0',
                .replaces = replaces_a_member(s, own),
                .lost_disk = flow_awaits_replicas(n, s),
                .rebalancing = snapshot_is_moving(s) && config_bool(s->config, "rebalance.enabled"),
                .misses_target = snapshot_misses_target(s),
                .uptime_ns = clock_mono_ns() - n->stats.start_mono_ns,
        };
        enum settling_verdict verdict = settling_judge(&facts);
        *ret_over = verdict == SETTLING_OVER;
        if (verdict != SETTLING_WAITS_IF_ALONE)
                return NULL;
        int64_t uptime;
        TRY(uptime_of(n->cluster, primary, &uptime));
        *ret_over = uptime < facts.uptime_ns + together_ns();
        return NULL;
}

bool settling_is_over(struct node *n, bool is_new)
{
        bool over = false;
        log_err(LOG_DEBUG, LOG_FOLDER, look(n, is_new, &over), "check whether the rebalance is complete");
        return over;
}
