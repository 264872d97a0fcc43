/* jobs/kinds/scrub.c: scrub: reads all that a node stores, repairs what has another copy, and reports what has none. Once a week
 * by itself. It rests as long as it works, three times as long while clients are served. */
#define LOG_FOLDER "jobs"
#include "jobs/kinds/scrub.h"

#include "base/log.h"
#include "flow/repair/pass.h"
#include "jobs/core/job.h"
#include "jobs/core/launch.h"
#include "os/clock.h"
#include "os/stop.h"
#include "store/upkeep.h"

#define SCHEDULED "once a week" /* the job's message */
#define REST_MAX_NS (200 * NS_PER_MS) /* so that an abort is heard */

struct scrub {
        struct job_so_far told;
        int64_t since;    /* monotonic: when it went to work */
        int64_t requests; /* of clients until then */
};

static int64_t requests(struct node *n)
{
        return stat_get(&n->stats, STAT_GET_N) + stat_get(&n->stats, STAT_PUT_N);
}

static bool go_on(void *arg, const struct scrub_report *now)
{
        struct scrub *s = arg;
        int64_t worked = clock_mono_ns() - s->since;
        bool more = job__so_far(&s->told, now->objects, now->bytes);

        if (!more || worked < NS_PER_MS) /* too short to be worth a sleep */
                return more;
        int64_t seen = requests(job_node(s->told.job));
        clock_sleep_ns(MIN(seen != s->requests ? 3 * worked : worked / 4, REST_MAX_NS));
        s->requests = seen;
        s->since = clock_mono_ns();
        return job_go_on(s->told.job);
}

/* Returning a finding would abort the scrubs of the other targets. */
static struct err *note_finding(struct job *j, struct err *e, enum err_code finding)
{
        if (err_code(e) != finding)
                return e;
        job_note_error(j, e);
        return NULL;
}

static struct err *findings(struct scrub_report r)
{
        if (r.bad)
                log_warn("scrub: %llu of %llu objects were corrupt, %llu were repaired", (unsigned long long)r.bad,
                         (unsigned long long)r.objects, (unsigned long long)r.repaired);
        if (r.bad_databases > 0)
                return err_new(ERR_CORRUPT, "a metadata database has a missing or truncated file: \"orlop health\" names the disk");
        if (r.bad == r.repaired)
                return NULL;
        return err_new(ERR_CORRUPT, "%llu objects are corrupt or lack a disk, and were not repaired: \"orlop health\" and the log say why",
                       (unsigned long long)(r.bad - r.repaired));
}

/* It stays due until the comparison with the other nodes has run too. */
static struct err *scheduled_scrub(struct job *j)
{
        struct scrub s = { .told.job = j, .since = clock_mono_ns(), .requests = requests(job_node(j)) };
        struct scrub_report r;

        TRY(store_scrub_continue(job_node(j)->store, go_on, &s, &r));
        TRY(note_finding(j, findings(r), ERR_CORRUPT));
        struct err *e = note_finding(j, flow_replica_repair(job_node(j), 0, job__go_on_moving, j),
                                     ERR_UNAVAILABLE);
        if (err_code(e) == ERR_CANCELLED || stop_requested())
                return e;
        return err_first(e, store_scrub_complete(job_node(j)->store));
}

static struct err *scrub(struct job *j, void *plan)
{
        const struct job_plan *p = plan;
        uint64_t bid = p->bid;
        if (strcmp(p->ctlmsg, SCHEDULED) == 0)
                return scheduled_scrub(j);
        TRY(note_finding(j, job__scrub_bucket(j, bid), ERR_CORRUPT));
        return note_finding(j, flow_replica_repair(job_node(j), bid, job__go_on_moving, j),
                            ERR_UNAVAILABLE);
}

struct err *job__scrub_bucket(struct job *j, uint64_t bid)
{
        struct scrub s = { .told.job = j, .since = clock_mono_ns(), .requests = requests(job_node(j)) };
        struct scrub_report r;

        TRY(store_scrub(job_node(j)->store, bid, go_on, &s, &r));
        return findings(r);
}

static struct err *look(struct jobs *js, const struct snapshot *snap)
{
        bool due, running;

        TRY(store_scrub_is_due(jobs__node(js)->store, &due));
        TRY(jobs__ran_within(js, "scrub", 0, &running));
        return due && !running ? jobs__start_here(js, snap, "scrub", SCHEDULED) : NULL;
}

const struct job_work job_work_scrub = {
        .part = scrub, .start = jobs__start_plain, .takes.node = true, .look = look, .look_every_ns = 600 * NS_PER_SEC
};
