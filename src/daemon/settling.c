/* daemon/settling.c: see settling.h. */
#define LOG_FOLDER "daemon"
#include "daemon/settling.h"

#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "net/rpc.h"
#include "os/clock.h"

#define CALL_NS (5 * NS_PER_SEC)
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

static struct err *look(struct cluster *c, int64_t start_mono_ns, bool *ret_over)
{
        int64_t uptime;
        TRY(cluster_sync(c, clock_mono_ns() + CALL_NS));
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        const struct cluster_member *own = snapshot_member(s, str_of(s->member_id));
        const struct cluster_member *primary = snapshot_member(s, str_of(s->primary->member));
        /* While a target is down, the rebalance includes its repair, which is delayed and can take hours. Waiting for that
         * would take every node that restarts out of the load balancer. */
        bool moving = snapshot_is_moving(s) && !snapshot_misses_target(s) && config_bool(s->config, "rebalance.enabled");
        *ret_over = own == NULL || own == primary || (own->up && !moving);
        if (*ret_over || primary == NULL)
                return NULL;
        TRY(uptime_of(c, primary, &uptime));
        *ret_over = uptime < clock_mono_ns() - start_mono_ns + together_ns();
        return NULL;
}

bool settling_is_over(struct cluster *c, int64_t start_mono_ns)
{
        bool over = false;
        log_err(LOG_DEBUG, LOG_FOLDER, look(c, start_mono_ns, &over), "check whether the rebalance is complete");
        return over;
}
