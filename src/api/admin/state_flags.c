/* api/admin/state_flags.c: the state of a node in one number, as the wire has it. */
#include "api/admin/state_flags.h"

#include "api/admin/wire_json.h"
#include "api/request/request.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/sysinfo.h"

uint64_t api__state_flags_of(const struct state_seen *s)
{
        const struct {
                bool is;
                uint64_t flags;
        } rows[] = {
                { !s->has_primary, STATE_VOTE },
                { !s->has_lease, STATE_KEEPALIVE },
                { s->rebalance == STATE_JOB_RUNS, STATE_REBALANCING },
                { s->rebalance == STATE_JOB_STOPPED, STATE_REBALANCE_STOPPED },
                { s->resilver == STATE_JOB_RUNS, STATE_RESILVERING },
                { s->resilver == STATE_JOB_STOPPED, STATE_RESILVER_STOPPED },
                { s->space == SPACE_OUT, STATE_OUT_OF_SPACE | STATE_DISK_OUT_OF_SPACE },
                { s->space == SPACE_HIGH, STATE_LOW_CAPACITY | STATE_DISK_LOW_CAPACITY },
                { s->disk_fault, STATE_DISK_FAULT },
                { s->leaves, STATE_MAINTENANCE },
                { s->mem_free_pct < 2, STATE_OUT_OF_MEMORY },
                { s->mem_free_pct >= 2 && s->mem_free_pct < 5, STATE_LOW_MEMORY },
                { s->cpu_busy_pct >= 95, STATE_OUT_OF_CPU },
                { s->cpu_busy_pct >= 85 && s->cpu_busy_pct < 95, STATE_LOW_CPU },
                { s->certificate_s <= 0, STATE_CERTIFICATE_ENDED },
                { s->certificate_stale, STATE_CERTIFICATE_UNREADABLE },
                { s->certificate_s > 0 && s->certificate_s < STATE_SOON_S, STATE_CERTIFICATE_ENDS },
        };
        uint64_t flags = STATE_OK;

        for (size_t i = 0; i < ARRAY_LEN(rows); i++)
                if (rows[i].is)
                        flags |= rows[i].flags;
        return flags;
}

/* What became of the newest job of a kind here. */
static enum state_job newest(struct api_req *r, const char *kind)
{
        struct job_query q = { .kind = str_of(kind) };
        struct job_snap *list;
        unsigned n;
        struct err *e = jobs_query(r->api->jobs, &q, r->arena, &list, &n);

        if (e || n == 0) {
                err_free(e);
                return STATE_JOB_NONE;
        }
        return list[0].end_ns == 0 ? STATE_JOB_RUNS : list[0].aborted ? STATE_JOB_STOPPED : STATE_JOB_NONE;
}

/* Seconds until the first of this node's certificates ends. */
static int64_t certificate_left(struct api_req *r)
{
        const int64_t ends[] = { r->api->tls ? tls_ctx_ends_s(r->api->tls) : 0, cluster_certificate_ends_s(r->node->cluster) };
        int64_t now = date_now_ns() / NS_PER_SEC, left = INT64_MAX;

        for (size_t i = 0; i < ARRAY_LEN(ends); i++)
                if (ends[i] != 0)
                        left = MIN(left, ends[i] - now);
        return left;
}

uint64_t api__view_state_flags(struct api_req *r)
{
        const struct cluster_node *self = api_self(r);
        struct store_usage u = { .state = SPACE_OK };
        struct sysinfo_shortage shortage;
        struct state_seen s = { .has_primary = r->snap->primary != NULL,
                                .has_lease = cluster_has_lease(r->node->cluster, clock_mono_ns()),
                                .leaves = self && (self->flags & (NODE_MAINTENANCE | NODE_DECOMMISSION)),
                                .certificate_stale = r->api->tls && tls_server_stale(r->api->tls),
                                .certificate_s = certificate_left(r) };

        sysinfo_shortage(&shortage);
        s.mem_free_pct = shortage.mem_free_pct;
        s.cpu_busy_pct = shortage.cpu_busy_pct;
        if (r->node->store) {
                store_usage(r->node->store, &u);
                s.space = u.state;
                s.disk_fault = store_disk_fault(r->node->store);
        }
        if (self && self->target) {
                s.resilver = newest(r, "resilver");
                if (snapshot_is_pending(r->snap, str_of(self->id)))
                        s.rebalance = newest(r, "rebalance") == STATE_JOB_STOPPED ? STATE_JOB_STOPPED : STATE_JOB_RUNS;
        }
        return api__state_flags_of(&s);
}
