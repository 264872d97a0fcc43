/* daemon/settling.c: see settling.h. */
#define LOG_FOLDER "daemon"
#include "daemon/settling.h"

#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "cluster/successor.h"
#include "daemon/disks.h"
#include "flow/repair/policy.h"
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

static struct err *get(struct cluster *c, const struct cluster_member *m, struct str target, struct http_reply **ret)
{
        const struct rpc_peer peer = cluster_peer_of(m);
        const struct rpc_request rq = { .method = "GET", .target = target, .deadline_ns = clock_mono_ns() + CALL_NS };
        return rpc_send(cluster_rpc(c), &peer, &rq, ret);
}

static bool is_another_ready(struct cluster *c, const struct snapshot *s, const struct cluster_member *own)
{
        for (const struct cluster_member *m = s->members; m < s->members + s->member_count; m++) {
                struct http_reply *r;
                if (m == own || !m->up || m->proxy[0] == '\0')
                        continue;
                AUTO_ERR struct err *e = get(c, m, STR("/api/v1/health?readiness=true"), &r);
                if (e == NULL) {
                        http_reply_close(r);
                        return true;
                }
        }
        return false;
}

static struct err *uptime_of(struct cluster *c, const struct cluster_member *m, int64_t *ret_ns)
{
        struct http_reply *r;
        TRY(get(c, m, STR("/api/v1/health"), &r));
        bool told = str_i64(http_reply_header(r, STR("Ais-Node-Uptime")), ret_ns);
        http_reply_close(r);
        return told ? NULL : err_new(ERR_MALFORMED, "%s did not report its uptime", m->id);
}

enum settling_verdict settling_judge(const struct settling_facts *f)
{
        if (!f->up || f->replaces || (f->is_new && f->rebalancing))
                return SETTLING_WAITS;
        /* One node must get clients even if every node has lost a disk. */
        if (f->lost_disk)
                return f->primary && !f->other_ready ? SETTLING_OVER : SETTLING_WAITS;
        /* While a target is down, the rebalance includes its repair, which is delayed and can take hours. */
        if (f->primary || !f->rebalancing || f->misses_target || f->uptime_ns >= CATCH_UP_NS)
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

static struct err *look(struct node *n, bool is_new, bool attaches, bool *ret_over)
{
        TRY(cluster_sync(n->cluster, clock_mono_ns() + CALL_NS));
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct cluster_member *own = snapshot_member(s, str_of(s->member_id));
        const struct cluster_member *primary = snapshot_member(s, str_of(s->primary->member));
        if (own == NULL || primary == NULL)
                return NULL;
        bool lost_disk = (attaches && disks_any_empty(n)) || flow_awaits_replicas(n, s);
        const struct settling_facts facts = {
                .up = own->up,
                .primary = own == primary,
                .is_new = is_new && own->target[0] != '\0',
                .replaces = replaces_a_member(s, own),
                .lost_disk = lost_disk,
                .other_ready = lost_disk && own == primary && is_another_ready(n->cluster, s, own),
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

bool settling_is_over(struct node *n, bool is_new, bool attaches)
{
        bool over = false;
        log_err(LOG_DEBUG, LOG_FOLDER, look(n, is_new, attaches, &over), "check whether the rebalance is complete");
        return over;
}
