/* jobs/dsort/peer.c: what the targets of a sort ask each other: records, work, pieces of members, and whether all is over.
 *
 * A question names the job and who asks. What is not ready yet, or belongs to a part that has not begun, is answered
 * UNAVAILABLE, and asked again. Records and work are streamed page by page, from a spool into a spool.
 * Formats: docs/format/jobs.md. */
#include "jobs/dsort/dsort.h"

#include "jobs/core/job.h"
#include "jobs/core/launch.h"
#include "os/clock.h"

#define ASK_TIMEOUT_NS (60 * NS_PER_SEC)
#define FETCH_TRIES 3
#define PIECE (256u << 10)

/* PRECONDITION: it has ended well, and nobody needs anything any more. */
static struct err *take_ref(void *arg, const struct job_snap *snap, void *result)
{
        struct dsort_info *info = result;

        if (!info || !info->live)
                return snap->end_ns != 0 && !snap->aborted ? err_new(ERR_PRECONDITION, "dsort: the job has finished") :
                                                             err_new(ERR_UNAVAILABLE, "dsort: the job has not started");
        atomic_fetch_add(&info->live->refs, 1);
        *(struct dsort **)arg = info->live;
        return NULL;
}

static struct err *find(struct jobs *js, struct str id, struct dsort **ret)
{
        struct err *e = jobs__with_result(js, "dsort", id, take_ref, ret);

        return err_code(e) == ERR_JOB_NOT_FOUND ? err_recode(e, ERR_UNAVAILABLE, "dsort: the job has not started") : e;
}

/* ---- answers ---- */

/* Finds the sort and the target that a question names: "<id> NUL <who asks> NUL <attempt>". */
static struct err *find_asked(struct jobs *js, struct str message, struct dsort **ret, unsigned *ret_from)
{
        struct str attempt = message, id = str_cut(&attempt, '\0'), from = str_cut(&attempt, '\0');
        struct dsort *d;
        unsigned i = 0;

        TRY(find(js, id, &d));
        while (i < d->ntargets && !str_eq(from, str_of(d->targets[i])))
                i++;
        bool is_current = str_eq(attempt, str_of(d->attempt));
        if (!is_current || i == d->ntargets) {
                dsort__unref(d);
                return is_current ? err_new(ERR_INVALID, "dsort: that target takes no part")
                                  : err_new(ERR_UNAVAILABLE, "dsort: the job is starting over");
        }
        *ret = d;
        *ret_from = i;
        return NULL;
}

static void cleanup_dsort(struct dsort **d)
{
        dsort__unref(*d);
}
#define AUTO_DSORT __attribute__((cleanup(cleanup_dsort)))

/* A response body: a few bytes, and then a range of one of the sort's spools. */
struct list_body {
        struct dsort *d;
        struct buf head;
        struct dsort_cursor rest;
};

static void list_body_free(void *arg)
{
        struct list_body *b = arg;

        buf_fini(&b->head);
        dsort_cursor_fini(&b->rest);
        dsort__unref(b->d);
        free(b);
}

static struct err *next_page(void *arg, struct buf *out, bool *ret_end)
{
        struct list_body *b = arg;
        struct str page;

        TRY(buf_err(&b->head));
        TRY(dsort_cursor_peek(&b->rest, 1, &page));
        buf_adds(out, buf_str(&b->head));
        buf_clear(&b->head);
        buf_adds(out, page);
        dsort_cursor_skip(&b->rest, page.n);
        *ret_end = dsort_cursor_left(&b->rest) == 0;
        return buf_err(out);
}

static struct err *send_list(struct dsort *d, struct str head, struct dsort_cursor rest, struct http_resp *rs)
{
        struct list_body *b = calloc(1, sizeof(*b));

        if (!b)
                return err_static(ERR_NO_MEMORY);
        atomic_fetch_add(&d->refs, 1);
        *b = (struct list_body){ .d = d, .rest = rest };
        buf_adds(&b->head, head);
        http_resp_gen(rs, next_page, (int64_t)(head.n + dsort_cursor_left(&rest)), list_body_free, b);
        return NULL;
}

static struct dsort_cursor own_records(const struct dsort *d)
{
        return dsort_cursor_range(&d->records, 0, d->records.end);
}

static struct dsort_cursor work_of(const struct dsort *d, unsigned target)
{
        uint64_t at = target > 0 ? d->work_ends[target - 1] : 0;

        return dsort_cursor_range(&d->work, at, d->work_ends[target] - at);
}

static struct err *answer_records(struct jobs *js, struct str message, struct http_resp *rs)
{
        AUTO_DSORT struct dsort *d = NULL;
        AUTO_BUF struct buf totals = BUF_INIT;
        unsigned from;

        TRY(find_asked(js, message, &d, &from));
        if (!atomic_load(&d->read))
                return err_new(ERR_UNAVAILABLE, "dsort: shards are being read");
        buf_add_u64(&totals, d->life);
        buf_add_u64(&totals, d->packed);
        buf_add_u64(&totals, d->plain);
        TRY(buf_err(&totals));
        return send_list(d, buf_str(&totals), own_records(d), rs);
}

static struct err *answer_work(struct jobs *js, struct str message, struct http_resp *rs)
{
        AUTO_DSORT struct dsort *d = NULL;
        unsigned from;

        TRY(find_asked(js, message, &d, &from));
        if (!atomic_load(&d->ordered))
                return err_new(ERR_UNAVAILABLE, "dsort: records are being put in order");
        return send_list(d, STR(""), work_of(d, from), rs);
}

static struct err *answer_over(struct jobs *js, struct str message, struct buf *out)
{
        AUTO_DSORT struct dsort *d = NULL;
        unsigned from;
        bool all = true;

        (void)out;
        TRY(find_asked(js, message, &d, &from));
        LOCK_SCOPE(&d->lock);
        d->over[from] = true;
        for (unsigned i = 0; i < d->ntargets; i++)
                all = all && d->over[i];
        return all ? NULL : err_new(ERR_UNAVAILABLE, "dsort: others are still writing");
}

/* ---- pieces: a body that is read as it is sent ---- */

struct pieces {
        struct dsort *d;
        struct dsort_piece *list;
        size_t n, i;
        uint64_t at; /* of the i-th */
};

static void pieces_free(void *arg)
{
        struct pieces *p = arg;

        dsort__unref(p->d);
        free(p->list);
        free(p);
}

static struct err *next_pieces(void *arg, struct buf *out, bool *ret_end)
{
        struct pieces *p = arg;
        size_t room = PIECE;

        while (p->i < p->n && room > 0) {
                const struct dsort_piece *one = &p->list[p->i];
                size_t n = (size_t)MIN(one->size - p->at, (uint64_t)room);
                char *to = buf_reserve(out, n);

                if (!to)
                        return buf_err(out);
                TRY(dsort__read_bytes(p->d, one->source, one->offset + p->at, to, n));
                out->n += n;
                room -= n;
                p->at += n;
                if (p->at == one->size) {
                        p->i++;
                        p->at = 0;
                }
        }
        *ret_end = p->i == p->n;
        return NULL;
}

/* Body: "<id> NUL", the life that is meant, then pieces as numbers: source, offset, size. */
static struct err *answer_pieces(struct jobs *js, struct str message, struct http_resp *rs)
{
        struct str rest = message, id = str_cut(&rest, '\0');
        struct buf_reader r = buf_reader_of(rest);
        struct pieces *p = calloc(1, sizeof(*p));
        uint64_t length = 0;
        struct err *e;

        if (!p)
                return err_static(ERR_NO_MEMORY);
        e = find(js, id, &p->d);
        if (e) {
                free(p);
                return e;
        }
        if (buf_get_u64(&r) != p->d->life) {
                pieces_free(p);
                return err_new(ERR_CONFLICT, "dsort: this target has restarted and read its shards again");
        }
        p->list = calloc(rest.n / 3 + 1, sizeof(*p->list));
        while (p->list && r.p < r.end && !r.bad) {
                struct dsort_piece *one = &p->list[p->n++];

                one->source = (uint32_t)buf_get_varint(&r);
                one->offset = buf_get_varint(&r);
                one->size = buf_get_varint(&r);
                length += one->size;
                r.bad = r.bad || one->size == 0;
        }
        if (!p->list || r.bad) {
                e = p->list ? err_new(ERR_MALFORMED, "dsort: a list of pieces") : err_static(ERR_NO_MEMORY);
                pieces_free(p);
                return e;
        }
        http_resp_gen(rs, next_pieces, (int64_t)length, pieces_free, p);
        return NULL;
}

const struct job_route dsort__routes[] = {
        { .path = "/jobs/dsort/info", .answer = dsort__peer_info },
        { .path = "/jobs/dsort/records", .stream = answer_records },
        { .path = "/jobs/dsort/work", .stream = answer_work },
        { .path = "/jobs/dsort/over", .answer = answer_over },
        { .path = "/jobs/dsort/pieces", .stream = answer_pieces, .max = (size_t)80 << 20 },
        { .path = NULL },
};

/* ---- questions ---- */

static struct err *peer(struct dsort *d, unsigned target, struct rpc_peer *ret)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(jobs__node(d->js)->cluster);
        const struct cluster_node *node = snapshot_node(snap, str_of(d->targets[target]));

        if (!node)
                return err_new(ERR_CONFLICT, "dsort stopped because the set of targets has changed");
        return jobs__peer_of(snap, node, ret);
}

static struct err *write_question(const struct dsort *d, struct buf *message)
{
        buf_add(message, d->id, strlen(d->id) + 1);
        buf_adds(message, str_of(d->targets[d->self]));
        if (d->attempt[0] != '\0') {
                buf_addc(message, '\0');
                buf_adds(message, str_of(d->attempt));
        }
        return buf_err(message);
}

static struct err *receive(struct job *j, struct http_reply *reply, struct dsort_cursor *ret)
{
        AUTO_DSORT_OUTPUT struct dsort_output out = { .spool = NULL };
        AUTO_FREE char *page = malloc(DSORT_PAGE);

        if (!page)
                return err_static(ERR_NO_MEMORY);
        TRY(dsort_output_init(&out, job_node(j), FLOW_SPOOL_MEMORY));
        for (size_t n = 1; n > 0;) {
                TRY(dsort_check_job(j));
                TRY(http_reply_read(reply, page, DSORT_PAGE, &n));
                TRY(dsort_output_add(&out, (struct str){ page, n }));
        }
        return dsort_output_finish(&out, ret);
}

/* The response is stored before it is used, so that its sender never waits for a merge or for output shards.
 * It has no deadline, because it can have any size. */
static struct err *fetch(struct job *j, struct dsort *d, unsigned target, const char *path, struct dsort_cursor *ret)
{
        struct rpc_request rq = { .method = "POST", .target = str_of(path), .replay_any = true };
        AUTO_BUF struct buf message = BUF_INIT;
        struct rpc_peer to;

        TRY(write_question(d, &message));
        TRY(peer(d, target, &to));
        rq.body = buf_str(&message);
        for (unsigned tries = 1;; tries++) {
                AUTO_REPLY struct http_reply *reply = NULL;

                TRY(rpc_send(cluster_rpc(job_node(j)->cluster), &to, &rq, &reply));
                struct err *e = receive(j, reply, ret);
                if (err_code(e) != ERR_CLOSED || tries == FETCH_TRIES)
                        return e;
                err_free(e);
        }
}

struct err *dsort__ask_records(struct job *j, struct dsort *d, unsigned target, struct dsort_totals *ret_totals,
                               struct dsort_cursor *ret)
{
        AUTO_DSORT_CURSOR struct dsort_cursor all = { .spool = NULL };
        struct str head;

        if (target == d->self) {
                *ret_totals = (struct dsort_totals){ d->life, d->packed, d->plain };
                *ret = own_records(d);
                return NULL;
        }
        TRY(fetch(j, d, target, "/jobs/dsort/records", &all));
        TRY(dsort_cursor_peek(&all, 3 * sizeof(uint64_t), &head));
        struct buf_reader r = buf_reader_of(head);
        ret_totals->life = buf_get_u64(&r);
        ret_totals->packed = buf_get_u64(&r);
        ret_totals->plain = buf_get_u64(&r);
        if (r.bad)
                return err_new(ERR_CORRUPT, "dsort: the records of target %s end early", d->targets[target]);
        dsort_cursor_skip_read(&all, &r);
        *ret = all;
        all = (struct dsort_cursor){ .spool = NULL };
        return NULL;
}

struct err *dsort__ask_work(struct job *j, struct dsort *d, struct dsort_cursor *ret)
{
        if (d->self != 0)
                return fetch(j, d, 0, "/jobs/dsort/work", ret);
        *ret = work_of(d, 0);
        return NULL;
}

struct err *dsort__ask_over(struct dsort *d)
{
        static const char path[] = "/jobs/dsort/over";
        struct rpc_request rq = { .method = "POST", .target = STR(path), .replay_any = true };
        AUTO_BUF struct buf message = BUF_INIT;
        struct rpc_peer to;

        TRY(write_question(d, &message));
        if (d->self == 0)
                return jobs__answer_here(d->js, path, buf_str(&message), NULL);
        TRY(peer(d, 0, &to));
        rq.body = buf_str(&message);
        rq.deadline_ns = clock_mono_ns() + ASK_TIMEOUT_NS;
        return rpc_call_with(cluster_rpc(jobs__node(d->js)->cluster), &to, &rq, NULL);
}

struct err *dsort__ask_pieces(struct dsort *d, unsigned target, const struct dsort_piece *list, size_t n,
                              struct http_reply **ret)
{
        struct rpc_request rq = { .method = "POST", .target = STR("/jobs/dsort/pieces"), .contents = true, .replay_any = true };
        AUTO_BUF struct buf message = BUF_INIT;
        struct rpc_peer to;

        buf_add(&message, d->id, strlen(d->id) + 1);
        buf_add_u64(&message, d->lives[target]);
        for (size_t i = 0; i < n; i++) {
                buf_add_varint(&message, list[i].source);
                buf_add_varint(&message, list[i].offset);
                buf_add_varint(&message, list[i].size);
        }
        TRY(buf_err(&message));
        TRY(peer(d, target, &to));
        rq.body = buf_str(&message);
        return rpc_send(cluster_rpc(jobs__node(d->js)->cluster), &to, &rq, ret);
}
