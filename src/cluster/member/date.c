/* cluster/member/date.c: see date.h and cluster/date.h; the decisions are in rules/dates.c.
 *
 * The primary's task reads the voters' clocks, and its responses to heartbeats carry the result.
 * Each node's task saves the date every five minutes. If that file is missing or damaged, the node
 * starts from its clock. The state is static because a process has one date. */
#define LOG_FOLDER "cluster"
#include "cluster/member/date.h"

#include <stdlib.h>

#include "base/hash.h"
#include "base/log.h"
#include "cluster/date.h"
#include "cluster/document.h"
#include "cluster/member/member.h"
#include "cluster/rules/dates.h"
#include "os/background.h"
#include "os/file.h"

#define POLL_NS (2 * NS_PER_SEC)
#define CALL_NS (NS_PER_SEC / 2)
#define FIRST_TRIES 4u /* voters that have just started can be slow */
#define SAVE_NS (300 * NS_PER_SEC)
#define DATE_MAX_NS (INT64_MAX / 8 * 7) /* the year 2225; sums with an uptime do not overflow */
#define DATE_FILE "date"
#define SAVED_BYTES 24u
#define NO_DATE INT64_MIN

static struct {
        struct cluster
                *_Atomic cluster; /* null: not started; immutable afterwards, as is jump_ns */
        int64_t jump_ns;
        struct mutex lock; /* guards dates */
        struct dates dates;
        _Atomic int64_t steady; /* of dates, or NO_DATE */
        _Atomic int64_t floor;  /* the least logical time, minus half of clock_mono_ns() */
        struct task task;
        int64_t saved_ns; /* this and the rest belong to the task */
        struct cluster_date_status logged;
} keeper;

static bool is_date(int64_t ns)
{
        return ns > 0 && ns < DATE_MAX_NS;
}

/* This machine's clock as an offset. It is read again if the thread was interrupted. */
static int64_t own_clock(void)
{
        for (;;) {
                int64_t before = clock_mono_ns(), wall = clock_wall_ns();
                if (clock_mono_ns() - before < 10 * NS_PER_MS)
                        return wall - before;
        }
}

static struct dates current(void)
{
        LOCK_SCOPE(&keeper.lock);
        return keeper.dates;
}

static void publish_locked(void)
{
        const struct date_view view = cluster__dates_view(&keeper.dates);
        date_set(&view);
        keeper.steady = view.unknown ? NO_DATE : keeper.dates.steady;
}

int64_t cluster__date_steady_ns(void)
{
        int64_t now = date_now_ns(), steady = keeper.steady;
        if (keeper.cluster == NULL)
                return now;
        if (steady == NO_DATE)
                return 0;
        int64_t mono = clock_mono_ns(), least = keeper.floor + mono / 2;
        steady += mono;
        return MAX(llabs(now - steady) <= keeper.jump_ns ? now : steady, least);
}

/* The floor rises at half speed, so the date overtakes it. Repeating a call has no effect. */
static void raise_floor(int64_t time_ns)
{
        LOCK_SCOPE(&keeper.lock);
        int64_t half = clock_mono_ns() / 2;
        if (is_date(time_ns) && time_ns - half > keeper.floor)
                keeper.floor = time_ns - half;
}

void cluster_time_resume(struct cluster *c, uint64_t stamp)
{
        if (c->many == NULL && (int64_t)stamp > date_now_ns() + CLUSTER_LEAD_NS)
                raise_floor((int64_t)stamp);
}

static struct err *read_floor(struct cluster *c)
{
        AUTO_ARENA struct arena a;
        AUTO_JSON json_t *doc = NULL;
        struct str text;
        arena_init(&a, 256, 0);
        TRY(cluster_doc_get(c, STR(CLUSTER_FLOOR_DOC), &a, &text));
        if (text.n == 0)
                return NULL;
        TRY(json_parse(text, 256, &doc));
        raise_floor(json_integer_value(json_object_get(doc, "time")));
        return NULL;
}

struct cluster_date_status cluster_date_status(void)
{
        if (keeper.cluster == NULL)
                return (struct cluster_date_status){ .skew_ns = 0 };
        const struct dates d = current();
        const struct date_view view = cluster__dates_view(&d);
        int64_t skew_ns = view.own_clock ? 0 : own_clock() - d.now;
        return (struct cluster_date_status){ .skew_ns = skew_ns,
                                             .wrong = llabs(skew_ns) > DATES_AGREE_NS,
                                             .guessed = d.basis == DATES_GUESSED,
                                             .jump_ns = view.unknown ? 0 : d.now - d.trusted,
                                             .hold_ns =
                                                     d.basis == DATES_OWN_CLOCK ? d.hold_ns : 0 };
}

/* ---- the voters' clocks ---- */

static enum http_next serve_clock(struct rpc_req *rq, struct err **ret_err)
{
        *ret_err = rpc_reply_json(rq, json_pack("{s:I}", "clock", (json_int_t)clock_wall_ns()));
        return HTTP_ANSWERED;
}

static const struct rpc_route routes[] = {
        { .method = "GET", .path = "/cluster/clock", .cls = POOL_CONTROL, .on_loop = serve_clock },
        { .method = NULL },
};

static bool find_voter(struct cluster *c, uint64_t id, struct rpc_peer *ret)
{
        LOCK_SCOPE(&c->pin);
        for (unsigned i = 0; i < c->state.member_count; i++)
                if (c->state.members[i].voter_id == id) {
                        *ret = cluster_peer_of(&c->state.members[i].m);
                        return true;
                }
        return false;
}

static bool read_clock(struct cluster *c, uint64_t voter, int64_t *ret)
{
        AUTO_JSON json_t *response = NULL;
        struct rpc_peer peer;
        *ret = own_clock();
        if (voter == c->id.voter_id)
                return true;
        if (task_is_stopping(&keeper.task) || !find_voter(c, voter, &peer))
                return false;
        int64_t sent = clock_mono_ns();
        AUTO_ERR struct err *e = rpc_call_json(c->many->client, &peer, "GET", "/cluster/clock",
                                               NULL, sent + CALL_NS, &response);
        int64_t date = json_integer_value(json_object_get(response, "clock"));
        if (e != NULL || !is_date(date))
                return false;
        *ret = cluster__dates_sample(date, sent, clock_mono_ns(), *ret);
        return true;
}

static void take_vote(struct cluster *c)
{
        struct raft_voter listed[RAFT_VOTERS_MAX] = { { .id = c->id.voter_id, .voting = true } };
        int64_t clocks[RAFT_VOTERS_MAX];
        unsigned count = c->many != NULL ? engine_voters(c->many->engine, listed) : 1, voters = 0,
                 n = 0;
        for (unsigned i = 0; i < count; i++) {
                voters += listed[i].voting;
                if (listed[i].voting && read_clock(c, listed[i].id, &clocks[n]))
                        n++;
        }
        if (n == 0)
                return;
        LOCK_SCOPE(&keeper.lock);
        cluster__dates_vote(&keeper.dates, clock_mono_ns(), clocks, n, voters);
        publish_locked();
}

void cluster__date_ensure(void)
{
        for (unsigned i = 0; i < FIRST_TRIES && keeper.cluster != NULL && keeper.steady == NO_DATE;
             i++)
                take_vote(keeper.cluster);
}

/* ---- heartbeats ---- */

void cluster__date_tell(json_t *response)
{
        if (keeper.cluster == NULL)
                return;
        const struct dates d = current();
        json_int_t mono = clock_mono_ns(), now = d.basis == DATES_NONE ? own_clock() : d.now;
        json_object_set_new(response, "date",
                            json_pack("{s:I, s:I, s:b}", "now", mono + now, "trusted",
                                      mono + d.trusted, "unknown",
                                      cluster__dates_view(&d).unknown));
}

void cluster__date_hear(const json_t *response, int64_t sent_ns)
{
        if (keeper.cluster == NULL)
                return;
        const json_t *date = json_object_get(response, "date");
        int64_t now = json_integer_value(json_object_get(date, "now")),
                trusted = json_integer_value(json_object_get(date, "trusted")), own = own_clock();
        if (!is_date(now) || !is_date(trusted))
                return;
        struct date_view told = { .now = cluster__dates_sample(now, sent_ns, clock_mono_ns(), own),
                                  .unknown = json_is_true(json_object_get(date, "unknown")) };
        told.trusted = told.now + (trusted - now);
        LOCK_SCOPE(&keeper.lock);
        cluster__dates_follow(&keeper.dates, clock_mono_ns(), &told);
        publish_locked();
}

/* ---- the file ---- */

static bool load(int dir, struct dates_saved *ret)
{
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_ERR struct err *e = file_read_all(dir, DATE_FILE, 64, &b);
        if (e != NULL || b.n != SAVED_BYTES + sizeof(uint64_t))
                return false;
        struct buf_reader r = buf_reader_of(buf_str(&b));
        ret->trusted_ns = (int64_t)buf_get_u64(&r);
        ret->candidate_ns = (int64_t)buf_get_u64(&r);
        ret->hold_ns = (int64_t)buf_get_u64(&r);
        return buf_get_u64(&r) == hash_xxh64(b.p, SAVED_BYTES, 0) && is_date(ret->trusted_ns) &&
               is_date(ret->candidate_ns) && ret->hold_ns >= 0 && ret->hold_ns <= DATES_HOLD_NS;
}

/* A failure only makes the next start look like one after a longer pause. */
static struct err *save(int dir)
{
        AUTO_BUF struct buf b = BUF_INIT;
        const struct dates d = current();
        const struct dates_saved s = cluster__dates_save(&d);
        if (llabs(s.trusted_ns - keeper.saved_ns) < SAVE_NS)
                return NULL;
        buf_add_u64(&b, (uint64_t)s.trusted_ns);
        buf_add_u64(&b, (uint64_t)s.candidate_ns);
        buf_add_u64(&b, (uint64_t)s.hold_ns);
        TRY(buf_err(&b));
        buf_add_u64(&b, hash_xxh64(b.p, SAVED_BYTES, 0));
        TRY(buf_err(&b));
        TRY_WRAP(file_replace(dir, DATE_FILE, buf_str(&b), 0600), "save the date");
        keeper.saved_ns = s.trusted_ns;
        return NULL;
}

/* ---- the task ---- */

static void log_changes(void)
{
        const struct cluster_date_status s = cluster_date_status(), was = keeper.logged;
        if (s.wrong && !was.wrong)
                log_warn("this machine's clock differs from the cluster's date by %+lld s, and is "
                         "ignored: check the time service",
                         (long long)(s.skew_ns / NS_PER_SEC));
        if (!s.wrong && was.wrong)
                log_info("this machine's clock agrees with the cluster's date again");
        if (s.hold_ns > was.hold_ns)
                log_warn("the date has moved by %+lld s, and no other voter can confirm it: "
                         "deletions by date use the earlier "
                         "date for %lld more minutes; see \"orlop health\"",
                         (long long)(s.jump_ns / NS_PER_SEC),
                         (long long)(s.hold_ns / NS_PER_SEC / 60));
        if (s.jump_ns == 0 && was.jump_ns != 0)
                log_info("deletions by date are no longer held back");
        keeper.logged = s;
}

static struct err *step(void *arg)
{
        struct cluster *c = arg;
        if (c->many == NULL || atomic_load(&c->many->deciding)) {
                take_vote(c);
                log_err(LOG_WARN, LOG_FOLDER, read_floor(c), "read " CLUSTER_FLOOR_DOC);
        }
        log_changes();
        return c->dir >= 0 ? save(c->dir) : NULL; /* a gateway stores nothing */
}

/* Tests that let hours pass by setting the clock raise the limit. */
static int64_t jump_limit_ns(void)
{
#if ORLOP_FAULTS
        uint64_t days;
        const char *text = getenv("ORLOP_TEST_JUMP_DAYS");
        if (text != NULL && str_u64(str_of(text), &days) && days > 0 && days <= 10000)
                return (int64_t)days * 86400 * NS_PER_SEC;
#endif
        return DATES_JUMP_NS;
}

struct err *cluster_date_start(struct cluster *c)
{
        struct dates_saved saved;
        ASSERT(keeper.cluster == NULL);
        if (c->many != NULL && c->many->rpc != NULL)
                TRY(rpc_server_add(c->many->rpc, routes, NULL));
        if (c->dir >= 0 && load(c->dir, &saved))
                keeper.saved_ns = saved.trusted_ns;
        else
                saved = (struct dates_saved){ clock_wall_ns(), clock_wall_ns(), 0 };
        mutex_init(&keeper.lock, "cluster.date", RANK_LEAF);
        mutex_lock(&keeper.lock);
        keeper.dates = cluster__dates_load(&saved, clock_mono_ns());
        keeper.dates.jump_ns = keeper.jump_ns = jump_limit_ns();
        publish_locked();
        mutex_unlock(&keeper.lock);
        keeper.cluster = c;
        log_err(LOG_WARN, LOG_FOLDER, step(c), "state directory");
        return task_start(&keeper.task, "date", POLL_NS, step, c);
}

void cluster_date_stop(void)
{
        task_stop(&keeper.task);
}
