/* jobs/kinds/activity.c: list, put-copies, ec-put, ec-get, ec-resp and election.
 *
 * AIStore runs these as jobs. In Orlop, requests and Raft do the work and only count it
 * (flow/stats.h). Once a second, the counts become job records. Stopping one stops no request. */
#include <stdio.h>

#include "jobs/core/launch.h"
#include "os/clock.h"

static struct err *show(void *js, uint64_t bid, enum flow_activity kind, uint64_t objects,
                        uint64_t bytes)
{
        static const char *const names[ACTIVITY_COUNT] = {
                [ACTIVITY_LIST] = "list",       [ACTIVITY_PUT_COPIES] = "put-copies",
                [ACTIVITY_EC_PUT] = "ec-put",   [ACTIVITY_EC_GET] = "ec-get",
                [ACTIVITY_EC_RESP] = "ec-resp",
        };
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(jobs__node(js)->cluster);
        const struct bucket *b = snapshot_bucket_by_id(s, bid);
        char id[40];

        if (!b || bck_is_system(&b->bck) || bck_is_removed(&b->bck))
                return NULL;
        return jobs_demand(js, names[kind], NULL, &b->bck, objects, bytes, id);
}

/* The ID is derived from the map, so that the targets show one job. */
static struct err *show_election(struct jobs *js, uint64_t map_version)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(jobs__node(js)->cluster);
        char name[40], id[40];
        struct job_spec spec = { .kind = "election", .id = name };

        snprintf(name, sizeof(name), "election%llu", (unsigned long long)map_version);
        snprintf(spec.ctlmsg, sizeof(spec.ctlmsg), "primary:%s", s->primary ? s->primary->id : "");
        return jobs__note_done(js, &spec, id);
}

static struct err *look(struct jobs *js, const struct snapshot *snap)
{
        struct flow_stats *stats = &jobs__node(js)->stats;
        uint64_t elected = atomic_exchange(&stats->elected, 0);

        (void)snap;
        if (elected != 0)
                TRY(show_election(js, elected));
        return stat_activity_take(stats, show, js);
}

/* Only the row "list" names it, because one task serves all six kinds. */
const struct job_work job_work_activity = { .look = look, .look_every_ns = NS_PER_SEC };
