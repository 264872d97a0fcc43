/* jobs/kinds/summary.c: summary-bck: counts objects and bytes of one bucket or of all, as far as they lie on this target.
 * What a cloud has of a bucket that lives in one is counted by one target, if that was asked for.
 * The rows found so far are the job's result; they are replaced as the walk goes on, and stay with the job's history.
 * While cached objects move between targets, one may be counted twice or not at all. */
#include "flow/object/condition.h"
#include "flow/repair/policy.h"
#include "jobs/core/ask.h"
#include "jobs/core/job.h"
#include "jobs/core/launch.h"
#include "jobs/core/refresh.h"
#include "jobs/kinds/kinds.h"
#include "os/clock.h"

struct summary {
        unsigned n;
        struct job_summary_row rows[];
};
struct summary_args {
        struct summary *s; /* the job's result */
        unsigned at;       /* row being counted */
        struct job *job;
        int64_t shown_ns;
        bool lists;
};
#define SHOW_EVERY_NS (100 * NS_PER_MS)
#define MESSAGE_MAX ((size_t)1 << 20)
#define ASK_TIMEOUT_NS (4 * NS_PER_SEC)

struct row_update {
        unsigned at;
        const struct flow_summary *sum;
        bool listed;
};

static void set_row(void *arg, void *result)
{
        const struct row_update *u = arg;
        struct summary *s = result;

        s->rows[u->at].sum = *u->sum;
        s->rows[u->at].listed = u->listed;
}

static bool go_on(void *arg, const struct flow_summary *so_far)
{
        struct summary_args *a = arg;
        int64_t now = clock_mono_ns();

        if (now - a->shown_ns >= SHOW_EVERY_NS) {
                struct row_update u = { .at = a->at, .sum = so_far };

                a->shown_ns = now;
                job__with_result(a->job, set_row, &u);
        }
        return job_go_on(a->job);
}

static bool wanted(const struct job_plan *p, const struct bucket *b)
{
        return p->bid ? b->bid == p->bid : !bck_is_system(&b->bck) && !bck_is_removed(&b->bck);
}

/* A row for each bucket, empty as yet. */
static struct err *make_rows(struct job *j, const struct job_plan *p, struct summary **ret)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(job_node(j)->cluster);
        struct summary *s = calloc(1, sizeof(*s) + (snap->bucket_count + 1) * sizeof(s->rows[0]));

        if (!s)
                return err_static(ERR_NO_MEMORY);
        for (size_t i = 0; i < snap->bucket_count; i++)
                if (wanted(p, snapshot_bucket_at(snap, i)))
                        s->rows[s->n++].bck = snapshot_bucket_at(snap, i)->bck;
        if (p->bid && s->n == 0) /* destroyed meanwhile: an empty row */
                s->rows[s->n++].bck = p->bck;
        *ret = s;
        return NULL;
}

/* Each target counts its own records, so the sum is short while objects are on a target that is down, or only in slices. */
static struct err *check_countable(const struct snapshot *s, const struct bucket *b)
{
        if (b->props.redundancy > 1) /* see count_share() */
                return NULL;
        for (unsigned k = 0; k < s->earlier_count && flow_is_authoritative(b); k++) {
                const struct placement *p = &s->earlier[k];

                for (unsigned i = 0; i < p->n && placement_concerns(p, b->bid); i++) {
                        const struct cluster_member *m = snapshot_member(s, str_of(p->ids[i]));

                        if (m && !m->up && p->pending[i])
                                return err_new(ERR_UNAVAILABLE, "cannot count bucket %s: target %s is down and may hold objects",
                                               b->bck.name, p->ids[i]);
                        if (!m && b->coding.id != 0)
                                return err_new(ERR_UNAVAILABLE, "cannot count bucket %s until the objects of target %s are rebuilt",
                                               b->bck.name, p->ids[i]);
                }
        }
        return NULL;
}

/* Whether the owners may lack their objects. */
static bool needs_listing(const struct snapshot *s, const struct bucket *b, const struct summary_args *a,
                          bool lacks_records)
{
        bool moves = lacks_records || !snapshot_bucket_is_settled(s, b->bid);
        return flow_is_authoritative(b) && (a->lists || (b->props.redundancy > 1 && moves));
}

/* All targets must count in the same way, so the choice must not change when a rebalance begins or completes. */
static bool counts_by_list(const struct snapshot *s, const struct bucket *b, const struct summary_args *a)
{
        return a->lists && needs_listing(s, b, a, false);
}

/* This target's share of the sum. While the owners may lack their objects, one
 * target lists the whole bucket instead. If that has begun since the start, as after a crash, others may have counted their
 * shares already, so this target finds its own in the listing. So does a target that has lost a disk. */
static struct err *count_share(struct job *j, const struct snapshot *s, const struct bucket *b, struct str prefix,
                               struct summary_args *a, struct flow_summary *ret)
{
        TRY(check_countable(s, b));
        bool whole = counts_by_list(s, b, a);
        if (!needs_listing(s, b, a, flow_awaits_replicas(job_node(j), s)))
                return flow_summary(job_node(j), b, prefix, go_on, a, ret);
        *ret = (struct flow_summary){ .objects = 0 };
        unsigned tries = 0;
        struct err *e;
        do
                e = !whole || job__is_ours(s, b, STR("")) ? flow_summary_by_list(job_node(j), b, prefix, whole ? NULL : s, go_on, a, ret) : NULL;
        while (job__try_again(j, &e, &tries));
        return e;
}

static struct err *summary(struct job *j, void *plan)
{
        const struct job_plan *p = plan;
        struct summary_args a = { .job = j, .lists = p->unsettled || job__epoch(j) != p->epoch };

        if (p->bid) { /* waits until it is known here */
                AUTO_SNAPSHOT const struct snapshot *snap = NULL;
                const struct bucket *b;

                err_free(job__bucket(j, p->bid, &snap, &b));
        }
        TRY(make_rows(j, p, &a.s));
        job__set_result(j, a.s, free);
        for (a.at = 0; a.at < a.s->n; a.at++) {
                AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(job_node(j)->cluster);
                /* constant: read without the lock */
                const struct bucket *b = snapshot_bucket(snap, &a.s->rows[a.at].bck);
                struct row_update u = { .at = a.at };
                struct flow_summary sum;

                if (!b)
                        continue;
                TRY(count_share(j, snap, b, p->under, &a, &sum));
                if (p->copy.latest && job__is_ours(snap, b, STR("")))
                        TRY(flow_cloud_summary(job_node(j), b, p->under, go_on, &a, &sum));
                u.sum = &sum;
                u.listed = counts_by_list(snap, b, &a);
                job__with_result(j, set_row, &u);
                job_progress(j, sum.objects, sum.bytes);
        }
        return NULL;
}

struct err *job_start_summary(struct jobs *js, const struct bucket *b, struct str prefix, bool clouds, char ret_id[static 40])
{
        struct job_plan *p;
        struct err *e;

        TRY(object_prefix_check(&prefix));
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(jobs__node(js)->cluster);
        for (size_t i = 0; i < snap->bucket_count; i++)
                if (b ? b->bid == snapshot_bucket_at(snap, i)->bid : !bck_is_removed(&snapshot_bucket_at(snap, i)->bck))
                        TRY(check_countable(snap, snapshot_bucket_at(snap, i)));
        TRY(job__plan_new(jobs__kind(js, "summary-bck"), &p));
        if (b) {
                p->bck = b->bck;
                p->bid = b->bid;
        }
        p->copy.latest = clouds;
        e = job__plan_text(p, prefix, &p->under);
        if (e) {
                job__plan_free(p);
                return e;
        }
        return jobs__launch(js, p, ret_id);
}

/* ---- what it has found ---- */

struct get_args {
        struct arena *arena;
        bool *ret_done;
        struct job_summary_row **ret;
        unsigned *ret_n;
};

static struct err *get(void *arg, const struct job_snap *snap, void *result)
{
        struct get_args *g = arg;
        const struct summary *s = result;
        unsigned n = s ? s->n : 0;
        struct job_summary_row *rows = arena_alloc(g->arena, n * sizeof(*rows));

        if (!rows)
                return err_static(ERR_NO_MEMORY);
        if (snap->end_ns != 0 && snap->abort_err[0] != '\0')
                return err_new(ERR_CANCELLED, "%s", snap->abort_err);
        if (n)
                memcpy(rows, s->rows, n * sizeof(*rows));
        *g->ret = rows;
        *g->ret_n = n;
        *g->ret_done = snap->end_ns != 0;
        return NULL;
}

/* What this node's part has found so far. JOB_NOT_FOUND; its error. */
static struct err *get_here(struct jobs *js, struct str id, struct arena *a, bool *ret_done,
                            struct job_summary_row **ret, unsigned *ret_n)
{
        struct get_args g = { a, ret_done, ret, ret_n };

        return jobs__with_result(js, "summary-bck", id, get, &g);
}

/* What another node asks: {"id"}; answers {"done", "disks", "rows"}. */
static struct err *answer(struct jobs *js, struct str message, struct buf *out)
{
        AUTO_JSON json_t *doc = NULL;
        AUTO_ARENA struct arena a;
        struct job_summary_row *rows;
        struct store_usage u = { .used = 0 };
        struct json_w w;
        char text[192];
        unsigned n;
        bool done;

        arena_init(&a, 64 * 1024, (size_t)64 << 20);
        TRY(json_parse(message, MESSAGE_MAX, &doc));
        TRY(get_here(js, json_str(json_object_get(doc, "id")), &a, &done, &rows, &n));
        if (jobs__node(js)->store)
                store_usage(jobs__node(js)->store, &u);
        jw_init(&w, out, false);
        jw_object(&w, NULL);
        jw_bool(&w, "done", done);
        jw_u64s(&w, "disks", u.used + u.avail);
        jw_array(&w, "rows");
        for (unsigned i = 0; i < n; i++) {
                jw_object(&w, NULL);
                jw_cstr(&w, "bck", bck_uname(&rows[i].bck, text));
                jw_u64s(&w, "objects", rows[i].sum.objects);
                jw_u64s(&w, "bytes", rows[i].sum.bytes);
                jw_u64s(&w, "min", rows[i].sum.min_size);
                jw_u64s(&w, "max", rows[i].sum.max_size);
                if (rows[i].listed)
                        jw_bool(&w, "listed", true);
                if (rows[i].sum.cloud_objects > 0) {
                        jw_u64s(&w, "cloud_objects", rows[i].sum.cloud_objects);
                        jw_u64s(&w, "cloud_bytes", rows[i].sum.cloud_bytes);
                }
                jw_object_end(&w);
        }
        jw_array_end(&w);
        jw_object_end(&w);
        return buf_err(out);
}

/* ---- of all targets ---- */

static struct err *add_share(struct arena *a, struct job_summary_row *row, const char *target, uint64_t disks,
                             const struct flow_summary *sum)
{
        struct job_summary_share *share = arena_new(a, struct job_summary_share);

        if (!share)
                return err_static(ERR_NO_MEMORY);
        *share = (struct job_summary_share){ .next = row->shares, .sum = *sum, .disks = disks };
        share->sum.cloud_objects = share->sum.cloud_bytes = 0;
        str_copy(share->target, sizeof(share->target), str_of(target));
        row->shares = share;
        return NULL;
}

/* shares: the arena for the target's share, or null if it is not wanted. */
static struct err *add_row(struct job_summary *sum, unsigned room, const json_t *item, struct arena *shares,
                           const char *target, uint64_t disks)
{
        struct raw {
                struct str bck;
                struct flow_summary s;
        } r = { .bck = STR_NONE };
        static const struct json_field fields[] = {
                JSON_FIELD(struct raw, "bck", JSON_F_STR, bck),
                JSON_FIELD(struct raw, "objects", JSON_F_U64S, s.objects),
                JSON_FIELD(struct raw, "bytes", JSON_F_U64S, s.bytes),
                JSON_FIELD(struct raw, "min", JSON_F_U64S, s.min_size),
                JSON_FIELD(struct raw, "max", JSON_F_U64S, s.max_size),
                JSON_FIELD(struct raw, "cloud_objects", JSON_F_U64S, s.cloud_objects),
                JSON_FIELD(struct raw, "cloud_bytes", JSON_F_U64S, s.cloud_bytes),
        };
        struct flow_summary *s;
        struct str object;
        struct bck bck;
        unsigned i = 0;

        TRY(json_decode(item, fields, ARRAY_LEN(fields), false, "row of a summary", &r));
        TRY(uname_parse(r.bck, &bck, &object));
        while (i < sum->n && !bck_eq(&sum->rows[i].bck, &bck))
                i++;
        if (i == room)
                return err_static(ERR_TOO_LARGE);
        s = &sum->rows[i].sum;
        if (i == sum->n)
                sum->rows[sum->n++] = (struct job_summary_row){ .bck = bck };
        sum->rows[i].listed |= json_is_true(json_object_get(item, "listed"));
        if (r.s.objects > 0) {
                s->min_size = s->objects ? MIN(s->min_size, r.s.min_size) : r.s.min_size;
                s->max_size = MAX(s->max_size, r.s.max_size);
        }
        s->objects += r.s.objects;
        s->bytes += r.s.bytes;
        s->cloud_objects += r.s.cloud_objects;
        s->cloud_bytes += r.s.cloud_bytes;
        return shares ? add_share(shares, &sum->rows[i], target, disks, &r.s) : NULL;
}

static struct err *add_rows(struct job_answer *a, unsigned room, struct arena *shares, struct job_summary *sum)
{
        AUTO_JSON json_t *doc = NULL;
        struct raw {
                bool done;
                uint64_t disks;
                json_t *rows;
        } r = { .done = false };
        static const struct json_field fields[] = {
                JSON_FIELD(struct raw, "done", JSON_F_BOOL, done),
                JSON_FIELD(struct raw, "disks", JSON_F_U64S, disks),
                JSON_FIELD(struct raw, "rows", JSON_F_ARRAY, rows),
        };
        struct err *e = a->err;

        a->err = NULL;
        TRY(e);
        TRY(json_parse(buf_str(&a->body), SIZE_MAX, &doc));
        TRY(json_decode(doc, fields, ARRAY_LEN(fields), false, "summary", &r));
        sum->done = sum->done && r.done;
        sum->disks += r.disks;
        for (size_t i = 0; i < json_array_size(r.rows); i++)
                TRY(add_row(sum, room, json_array_get(r.rows, i), shares, a->target->id, r.disks));
        return NULL;
}

static void write_question(void *arg, const struct cluster_node *target, struct buf *b)
{
        struct json_w w;

        (void)target;
        jw_init(&w, b, false);
        jw_object(&w, NULL);
        jw_str(&w, "id", *(const struct str *)arg);
        jw_object_end(&w);
}

static struct err *get_alone(struct jobs *js, struct str id, bool per_target, struct arena *a,
                             struct job_summary *ret)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(jobs__node(js)->cluster);
        struct store_usage u;

        TRY(get_here(js, id, a, &ret->done, &ret->rows, &ret->n));
        store_usage(jobs__node(js)->store, &u);
        ret->disks = u.used + u.avail;
        for (unsigned i = 0; i < ret->n && per_target; i++)
                TRY(add_share(a, &ret->rows[i], snap->target->id, ret->disks, &ret->rows[i].sum));
        return NULL;
}

struct err *job_summary_get(struct jobs *js, struct str id, bool per_target, struct arena *a,
                            struct job_summary *ret)
{
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        const struct job_ask ask = { .path = "/jobs/summary",
                                     .write = write_question,
                                     .arg = &id,
                                     .timeout_ns = ASK_TIMEOUT_NS };
        struct job_summary sum = { .done = true };
        struct job_answer *answers;
        struct err *e = NULL;
        unsigned n, room;

        if (!jobs__has_peers(js))
                return get_alone(js, id, per_target, a, ret);
        uint64_t epoch;
        TRY(jobs__refresh(js, id, &epoch));
        TRY(jobs__ask_all(js, &ask, &snap, &answers, &n));
        room = (unsigned)snap->bucket_count + 64; /* and some that were destroyed meanwhile */
        sum.rows = arena_alloc(a, room * sizeof(*sum.rows));
        if (!sum.rows)
                e = err_static(ERR_NO_MEMORY);
        bool fresh = sum.done = jobs__is_fresh(js, epoch);
        for (unsigned i = 0; i < n && !e && fresh; i++)
                e = add_rows(&answers[i], room, per_target ? a : NULL, &sum);
        jobs__answers_free(answers, n);
        TRY(e);
        *ret = sum;
        return NULL;
}

static const struct job_route routes[] = {
        { .path = "/jobs/summary", .answer = answer },
        { .path = NULL },
};
const struct job_work job_work_summary = { .part = summary, .routes = routes, .recounts = true };
