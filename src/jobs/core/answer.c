/* jobs/core/answer.c: what other nodes ask of this one about jobs: routes "/jobs/…", those of the
 * core and those that kinds bring.
 *
 * Each is answered from this node's memory, without asking others in turn (class PEER). All may
 * be asked twice. Before jobs_begin() they are refused: STARTING. */
#include "flow/own/held.h"
#include "jobs/core/ask.h"
#include "jobs/core/disks.h"
#include "jobs/core/launch.h"
#include "jobs/core/running.h"
#include "jobs/core/snap_json.h"
#include "jobs/core/supervisor.h"
#include "os/stop.h"

#define MESSAGE_COST 2u /* the text, and the list that is made of it */
#define MESSAGE_MAX ((size_t)1 << 20)
#define START_MAX ((size_t)80 << 20) /* lists of names */

static struct err *parse(struct str message, json_t **ret)
{
        TRY(json_parse(message, MESSAGE_MAX, ret));
        return json_is_object(*ret) ? NULL : err_new(ERR_MALFORMED, "expecting an object");
}

/* A message of plan.h. Known already: nothing happens. CONFLICT, OVERLOAD, … */
static struct err *start(struct jobs *js, struct str message, struct buf *out)
{
        struct job_plan *plan;

        (void)out;
        TRY(job__message_read(js->kinds, message, &plan));
        struct err *e = plan->kind->work->check ? plan->kind->work->check(plan) : NULL;
        if (e) {
                job__plan_free(plan);
                return e;
        }
        return jobs__start_part(js, plan, false);
}

/* {query, "why"}. */
static struct err *stop(struct jobs *js, struct str message, struct buf *out)
{
        AUTO_JSON json_t *doc = NULL;
        struct job_query q;
        char why[256];

        (void)out;
        TRY(parse(message, &doc));
        TRY(jobs__query_read(doc, &q));
        str_copy(why, sizeof(why), json_str(json_object_get(doc, "why")));
        return jobs_abort(js, &q, why);
}

/* A query; answers {"snaps": [...]}. */
/* A part that fails because its node is stopping does not end the job (supervisor.c). */
static void hide_interruption(struct jobs *js, struct job_snap *part)
{
        if (!part->aborted || !stop_node_is_due() || !jobs_is_running(js, part->id))
                return;
        part->aborted = part->idle = false;
        part->end_ns = 0;
        part->err[0] = part->abort_err[0] = '\0';
}

static struct err *query(struct jobs *js, struct str message, struct buf *out)
{
        AUTO_JSON json_t *doc = NULL;
        AUTO_ARENA struct arena a;
        struct job_query q;
        struct job_snap *snaps;
        struct json_w w;
        unsigned n;

        arena_init(&a, 64 * 1024, (size_t)32 << 20);
        TRY(parse(message, &doc));
        TRY(jobs__query_read(doc, &q));
        TRY(jobs_query(js, &q, &a, &snaps, &n));
        jw_init(&w, out, false);
        jw_object(&w, NULL);
        jw_array(&w, "snaps");
        for (unsigned i = 0; i < n; i++) {
                hide_interruption(js, &snaps[i]);
                jobs__snap_write(&w, &snaps[i]);
        }
        jw_array_end(&w);
        jw_object_end(&w);
        return buf_err(out);
}

/* The end of a part, told to the leader. */
static struct err *done(struct jobs *js, struct str message, struct buf *out)
{
        struct raw {
                struct str id, target, err;
                uint64_t epoch;
                bool failed;
                json_t *counts;
        } r = { .id = STR_NONE };
        static const struct json_field fields[] = {
                JSON_FIELD(struct raw, "id", JSON_F_STR, id),
                JSON_FIELD(struct raw, "target", JSON_F_STR, target),
                JSON_FIELD(struct raw, "epoch", JSON_F_U64S, epoch),
                JSON_FIELD(struct raw, "failed", JSON_F_BOOL, failed),
                JSON_FIELD(struct raw, "err", JSON_F_STR, err),
                JSON_FIELD(struct raw, "counts", JSON_F_OBJECT, counts),
        };
        AUTO_JSON json_t *doc = NULL;
        struct job_part_end end;

        (void)out;
        TRY(parse(message, &doc));
        TRY(json_decode(doc, fields, ARRAY_LEN(fields), false, "end of a part", &r));
        if (!id_check(r.id))
                return err_new(ERR_INVALID, "not a job's id");
        if (!cluster_is_leader(js->node->cluster))
                return err_static(ERR_NOT_PRIMARY); /* it would keep what the leader must know */
        end = (struct job_part_end){ .epoch = r.epoch, .failed = r.failed };
        if (!str_copy(end.target, sizeof(end.target), r.target))
                return err_new(ERR_INVALID, "not a node's id");
        str_copy(end.err, sizeof(end.err), r.err);
        TRY(job__counts_read(r.counts, &end.counts));
        return jobs__keep_end(js->peers, r.id, &end);
}

/* An ID; returns the part's epoch and start message, or nothing (refresh.h). */
static struct err *plan_of(struct jobs *js, struct str id, struct buf *out)
{
        char text[40];
        LOCK_SCOPE(&js->lock);
        const struct job *j = str_copy(text, sizeof(text), id) ? jobs__find_locked(js, text) : NULL;
        if (j != NULL && j->message.n > 0) {
                buf_add_u64(out, job__epoch(j));
                buf_adds(out, buf_str(&j->message));
        }
        return buf_err(out);
}

static struct err *disks(struct jobs *js, struct str message, struct buf *out)
{
        (void)message;
        (void)out;
        return job__check_disks(jobs__node(js));
}

/* ---- routes ---- */

static const struct job_route own[] = {
        { .path = "/jobs/start", .answer = start, .max = START_MAX },
        { .path = "/jobs/abort", .answer = stop },
        { .path = "/jobs/query", .answer = query },
        { .path = "/jobs/done", .answer = done },
        { .path = "/jobs/plan", .answer = plan_of },
        { .path = "/jobs/disks", .answer = disks },
        { .path = NULL },
};

static const struct job_route *find_in(const struct job_route *r, const char *path)
{
        while (r && r->path && strcmp(r->path, path) != 0)
                r++;
        return r && r->path ? r : NULL;
}

static const struct job_route *find(const struct jobs *js, const char *path)
{
        const struct job_route *r = find_in(own, path);

        for (unsigned i = 0; !r && i < js->kinds->n; i++)
                r = find_in(js->kinds->kinds[i].work->routes, path);
        return r;
}

struct err *jobs__answer_here(struct jobs *js, const char *path, struct str message,
                              struct buf *out)
{
        const struct job_route *r = find(js, path);

        ASSERT(r && r->answer); /* paths are named by our own code here */
        return r->answer(js, message, out);
}

static struct err *serve(struct rpc_req *rq)
{
        struct jobs *js = rq->ctx;
        const struct job_route *r = find(js, rq->route->path);
        AUTO_BUF struct buf out = BUF_INIT;
        struct str message;

        if (!atomic_load(&js->peers->ready))
                return err_static(ERR_STARTING);
        TRY(flow_reserve_list(js->node, rq, MESSAGE_COST));
        TRY(http_req_read_all(rq->http, r->max ? r->max : MESSAGE_MAX, &message));
        if (r->stream)
                return r->stream(js, message, rq->resp);
        TRY(r->answer(js, message, &out));
        TRY(buf_err(&out));
        return rpc_reply_bytes(rq, buf_str(&out));
}

static void add(struct peers *p, const struct job_route *r)
{
        for (; r && r->path; r++) {
                ASSERT(p->nroutes < JOB_ROUTES_MAX);
                p->routes[p->nroutes++] = (struct rpc_route){
                        .method = "POST", .path = r->path, .cls = POOL_PEER, .handle = serve
                };
        }
}

struct err *jobs__routes(struct jobs *js, struct rpc_server *s)
{
        add(js->peers, own);
        for (unsigned i = 0; i < js->kinds->n; i++)
                add(js->peers, js->kinds->kinds[i].work->routes);
        return rpc_server_add(s, js->peers->routes, js);
}
