/* jobs/core/refresh.c: see refresh.h. */
#include "jobs/core/refresh.h"

#include "jobs/core/ask.h"
#include "jobs/core/core.h"
#include "jobs/core/launch.h"

#define RESTARTED UINT64_MAX /* equals no epoch */

static uint64_t current_epoch(struct jobs *js)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(js->node->cluster);
        return js->peers != NULL ? snapshot_owners_epoch(s) : 0;
}

bool jobs__is_fresh(struct jobs *js, uint64_t epoch)
{
        return epoch == current_epoch(js);
}

struct err *jobs__refresh(struct jobs *js, struct str id, uint64_t *ret_epoch)
{
        AUTO_ARENA struct arena a;
        struct job_report *parts;
        struct job_plan *plan;
        struct str message = STR_NONE;
        unsigned n, fresh = 0;
        arena_init(&a, 4096, 0);
        *ret_epoch = current_epoch(js);
        if (*ret_epoch == 0)
                return NULL;
        TRY(jobs__reports(js, "/jobs/plan", id, &a, &parts, &n));
        for (unsigned i = 0; i < n; i++) {
                struct buf_reader r = buf_reader_of(parts[i].json);
                fresh += buf_get_u64(&r) == *ret_epoch;
                if (!r.bad)
                        message = str_skip(parts[i].json, sizeof(uint64_t));
        }
        if (fresh == n || message.n == 0)
                return NULL;
        *ret_epoch = RESTARTED;
        TRY(job__message_read(js->kinds, message, &plan));
        uint64_t now = current_epoch(js);
        plan->unsettled |= plan->epoch != now;
        plan->epoch = now;
        return jobs__launch(js, plan, (char[40]){ "" });
}
