/* jobs/dsort/peer.c: what the targets of a sort ask each other: records, work, pieces of members, and whether all is over.
 *
 * A question names the job and who asks. What is not ready yet, or belongs to a part that has not begun, is answered
 * UNAVAILABLE, and asked again. Formats: docs/format/jobs.md. */
#include "jobs/dsort/dsort.h"

#include "jobs/core/job.h"
#include "jobs/core/launch.h"
#include "os/clock.h"

#define ASK_TIMEOUT_NS (60 * NS_PER_SEC)
#define ANSWER_MAX ((size_t)8 << 30)
#define PIECES_MAX ((size_t)512 << 20) /* bytes of a list of pieces */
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

static struct err *records(struct dsort *d, unsigned from, struct buf *out)
{
        (void)from;
        if (!atomic_load(&d->read))
                return err_new(ERR_UNAVAILABLE, "dsort: shards are being read");
        buf_add_u64(out, d->life);
        buf_add_u64(out, d->packed);
        buf_add_u64(out, d->plain);
        buf_adds(out, buf_str(&d->records));
        return buf_err(out);
}

static struct err *work(struct dsort *d, unsigned from, struct buf *out)
{
        if (!atomic_load(&d->ordered))
                return err_new(ERR_UNAVAILABLE, "dsort: records are being put in order");
        buf_adds(out, buf_str(&d->work[from]));
        return buf_err(out);
}

static struct err *over(struct dsort *d, unsigned from, struct buf *out)
{
        bool all = true;

        (void)out;
        LOCK_SCOPE(&d->lock);
        d->over[from] = true;
        for (unsigned i = 0; i < d->ntargets; i++)
                all = all && d->over[i];
        return all ? NULL : err_new(ERR_UNAVAILABLE, "dsort: others are still writing");
}

/* "<id> NUL <who asks>", and from feature level 7 "NUL <attempt>". */
static struct err *answer(struct jobs *js, struct str message, struct buf *out,
                          struct err *(*fn)(struct dsort *d, unsigned from, struct buf *out))
{
        struct str attempt = message, id = str_cut(&attempt, '\0'), from = str_cut(&attempt, '\0');
        struct dsort *d;
        unsigned i = 0;
        struct err *e;

        TRY(find(js, id, &d));
        while (i < d->ntargets && !str_eq(from, str_of(d->targets[i])))
                i++;
        if (!str_eq(attempt, str_of(d->attempt)))
                e = err_new(ERR_UNAVAILABLE, "dsort: the job is starting over");
        else
                e = i < d->ntargets ? fn(d, i, out) : err_new(ERR_INVALID, "dsort: that target takes no part");
        dsort__unref(d);
        return e;
}

static struct err *answer_records(struct jobs *js, struct str message, struct buf *out)
{
        return answer(js, message, out, records);
}

static struct err *answer_work(struct jobs *js, struct str message, struct buf *out)
{
        return answer(js, message, out, work);
}

static struct err *answer_over(struct jobs *js, struct str message, struct buf *out)
{
        return answer(js, message, out, over);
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
        { .path = "/jobs/dsort/records", .answer = answer_records },
        { .path = "/jobs/dsort/work", .answer = answer_work },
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

static struct err *ask(struct dsort *d, unsigned target, const char *path, struct buf *out)
{
        AUTO_BUF struct buf message = BUF_INIT;
        struct rpc_request rq = { .method = "POST", .target = str_of(path), .replay_any = true, .max = ANSWER_MAX };
        struct rpc_peer to;

        buf_add(&message, d->id, strlen(d->id) + 1);
        buf_adds(&message, str_of(d->targets[d->self]));
        if (d->attempt[0] != '\0') {
                buf_addc(&message, '\0');
                buf_adds(&message, str_of(d->attempt));
        }
        TRY(buf_err(&message));
        if (target == d->self)
                return jobs__answer_here(d->js, path, buf_str(&message), out);
        TRY(peer(d, target, &to));
        rq.body = buf_str(&message);
        rq.deadline_ns = clock_mono_ns() + ASK_TIMEOUT_NS;
        return rpc_call_with(cluster_rpc(jobs__node(d->js)->cluster), &to, &rq, out);
}

struct err *dsort__ask_records(struct dsort *d, unsigned target, struct buf *out)
{
        return ask(d, target, "/jobs/dsort/records", out);
}

struct err *dsort__ask_work(struct dsort *d, struct buf *out)
{
        return ask(d, 0, "/jobs/dsort/work", out);
}

struct err *dsort__ask_over(struct dsort *d)
{
        return ask(d, 0, "/jobs/dsort/over", NULL);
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
