/* jobs/kinds/scrub.c: scrub: reads all that a node stores, repairs what has another copy, and reports what has none. Once a week
 * by itself. It rests as long as it works, three times as long while clients are served. */
#define LOG_FOLDER "jobs"
#include "jobs/kinds/scrub.h"

#include "base/log.h"
#include "flow/replica/pass.h"
#include "jobs/core/job.h"
#include "jobs/core/launch.h"
#include "os/clock.h"

#define EVERY_NS (7 * 24 * 60 * 60 * NS_PER_SEC)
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

static bool go_on_comparing(void *job, const struct flow_moved *so_far)
{
        (void)so_far;
        return job_go_on(job);
}

/* Returning a finding would abort the scrubs of the other targets. */
static struct err *note_finding(struct job *j, struct err *e, enum err_code finding)
{
        if (err_code(e) != finding)
                return e;
        job_note_error(j, e);
        return NULL;
}

static struct err *scrub(struct job *j, void *plan)
{
        uint64_t bid = ((const struct job_plan *)plan)->bid;
        TRY(note_finding(j, job__scrub_bucket(j, bid), ERR_CORRUPT));
        return note_finding(j, flow_replica_repair(job_node(j), bid, go_on_comparing, j), ERR_UNAVAILABLE);
}

struct err *job__scrub_bucket(struct job *j, uint64_t bid)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(job_node(j)->cluster);
        const struct bucket *b = snapshot_bucket_by_id(snap, bid);
        struct scrub s = { .told.job = j, .since = clock_mono_ns(), .requests = requests(job_node(j)) };
        struct scrub_report r, slices = { 0 };

        TRY(store_scrub(job_node(j)->store, bid, go_on, &s, &r));
        if (b != NULL && b->coding.id != 0 && b->coding.id != bid)
                TRY(store_scrub(job_node(j)->store, b->coding.id, go_on, &s, &slices));
        r.objects += slices.objects;
        r.bad += slices.bad;
        r.repaired += slices.repaired;
        if (r.bad)
                log_warn("scrub: %llu of %llu objects were corrupt, %llu were repaired", (unsigned long long)r.bad,
                         (unsigned long long)r.objects, (unsigned long long)r.repaired);
        if (r.bad == r.repaired)
                return NULL;
        return err_new(ERR_CORRUPT, "%llu objects are corrupt and have no other copy: see the log",
                       (unsigned long long)(r.bad - r.repaired));
}

static struct err *look(struct jobs *js, const struct snapshot *snap)
{
        struct job_query q = { .kind = STR("scrub"), .only_running = true };
        AUTO_ARENA struct arena a;
        struct job_snap *snaps;
        int64_t last;
        unsigned n;

        arena_init(&a, 16 * 1024, 0);
        TRY(store_scrubbed(jobs__node(js)->store, &last));
        if (clock_wall_ns() - last < EVERY_NS)
                return NULL;
        TRY(jobs_query(js, &q, &a, &snaps, &n));
        if (n > 0)
                return NULL;
        return jobs__start_here(js, snap, "scrub", "once a week");
}

const struct job_work job_work_scrub = {
        .part = scrub, .start = jobs__start_plain, .takes.node = true, .look = look, .look_every_ns = 600 * NS_PER_SEC
};
