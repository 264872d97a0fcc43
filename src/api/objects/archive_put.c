/* api/objects/archive_put.c: PUT of a member into a shard: archpath names it, Ais-Pine says whether
 * the shard may, or must, exist.
 *
 * A new shard is written as the member comes. For one that is continued the member is put aside
 * first, so that a slow client keeps nobody else from appending. */
#include "api/buckets/jobs.h"
#include "api/objects/objects.h"
#include "api/request/access.h"
#include "api/request/body.h"
#include "api/request/count.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "flow/shard/shard.h"
#include "flow/shard/spool.h"
#include "os/clock.h"
#include "os/date.h"

enum { STEP = 256 * 1024, TRIES = 8 };

struct member_put {
        struct str path;
        enum archive_format format;
        enum flow_shard_mode mode;
        uint64_t size;
        struct str expected; /* the checksum of the body; empty: none */
        struct cksum_ctx *sum;
        struct flow_shard_write *shard; /* a new one, or: */
        struct flow_spool *spool;
};

static struct err *take(void *arg, const void *p, size_t n)
{
        struct member_put *m = arg;
        cksum_update(m->sum, p, n);
        return m->shard != NULL ? archive_writer_write(flow_shard_writer(m->shard), p, n) : flow_spool_write(m->spool, p, n);
}

static struct err *begin_member(const struct member_put *m, struct flow_shard_write *w)
{
        return archive_writer_member(flow_shard_writer(w), m->path, m->size, 0644, date_now_ns() / NS_PER_SEC);
}

static struct err *copy_spool(struct member_put *m, struct flow_shard_write *w)
{
        AUTO_FREE char *p = malloc(STEP);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(begin_member(m, w));
        for (uint64_t at = 0; at < m->size;) {
                size_t n = (size_t)MIN(m->size - at, (uint64_t)STEP);
                TRY(flow_spool_read(m->spool, at, p, n));
                TRY(archive_writer_write(flow_shard_writer(w), p, n));
                at += n;
        }
        return NULL;
}

/* Appends what was put aside; again, when somebody replaced the shard meanwhile. */
static struct err *append(struct api_req *r, struct member_put *m, struct obj_meta *ret)
{
        TRY(flow_spool_done(m->spool, NULL));
        for (unsigned i = 1;; i++) {
                struct flow_shard_write *w;
                TRY(flow_shard_write_begin(r->node, r->bucket, r->object, m->format, m->mode, &w));
                struct err *e = copy_spool(m, w);
                if (e != NULL) {
                        flow_shard_write_abort(w);
                        return e;
                }
                e = flow_shard_write_commit(w, r->arena, ret);
                if (err_code(e) != ERR_PRECONDITION || i == TRIES)
                        return e;
                err_free(e);
        }
}

static struct err *verify(struct member_put *m)
{
        char hex[CKSUM_HEX_MAX];
        cksum_final(m->sum, hex);
        if (m->expected.n == 0 || str_eq_nocase(str_of(hex), m->expected))
                return NULL;
        return err_new(ERR_BAD_CHECKSUM,
                       "BAD CHECKSUM: member \"" STR_FMT "\": expected " STR_FMT ", got %s",
                       STR_ARG(m->path), STR_ARG(m->expected), hex);
}

static struct err *member_end(struct api_req *r, void *arg, struct err *e)
{
        struct member_put *m = arg;
        struct obj_meta meta;
        if (e == NULL)
                e = verify(m);
        cksum_free(m->sum);
        if (e == NULL && m->spool != NULL)
                e = append(r, m, &meta);
        else if (e == NULL)
                e = flow_shard_write_commit(m->shard, r->arena, &meta);
        else
                flow_shard_write_abort(m->shard);
        flow_spool_free(m->spool);
        TRY(e);
        api__count_done(r, API_OP_PUT, m->size);
        api_reply_empty(r, 200);
        api__object_headers(&meta, &r->rs->head);
        return NULL;
}

/* Wire: 1 the shard must exist, 2 it may, else it is made anew. */
static struct err *parse_mode(struct api_req *r, enum flow_shard_mode *ret)
{
        struct str flags = http_req_header(r->rq, STR("Ais-Pine"));
        uint64_t v = 0;
        if (flags.n > 0 && (!str_u64(flags, &v) || v > 2))
                return err_new(ERR_INVALID, "invalid flags \"" STR_FMT "\" to archive a file (expecting 0, 1 or 2)", STR_ARG(flags));
        *ret = v == 1 ? FLOW_SHARD_APPEND : v == 2 ? FLOW_SHARD_APPEND_OR_CREATE : FLOW_SHARD_CREATE;
        return NULL;
}

static struct err *take_body(struct api_req *r, struct member_put *m)
{
        enum cksum_type type = CKSUM_NONE;
        bool has;
        struct err *e = api__checksum_headers(r, &has, &type, &m->expected);
        if (e == NULL && (m->sum = cksum_new(has ? type : CKSUM_NONE)) == NULL)
                e = err_static(ERR_NO_MEMORY);
        return e != NULL ? member_end(r, m, e) : api__body_take(r, take, member_end, m);
}

struct err *api__archive_put(struct api_req *r)
{
        struct member_put *m = arena_new(r->arena, struct member_put);
        struct str mime = api_param(r, "archmime");
        if (m == NULL)
                return err_static(ERR_NO_MEMORY);
        m->path = api_param(r, "archpath");
        /* wire: "shard.tar/name" is "name" */
        if (str_starts(m->path, r->object) && str_starts(str_skip(m->path, r->object.n), STR("/")))
                m->path = str_skip(m->path, r->object.n + 1);
        TRY(parse_mode(r, &m->mode));
        TRY(api_check_access(r, r->bucket, m->mode == FLOW_SHARD_CREATE ? ACCESS_PUT : ACCESS_APPEND));
        TRY(api__archive_format(r->object, mime, &m->format));
        if (m->path.n == 0 ||
            str_ends(m->path, STR("/"))) /* tar would read a directory's data as headers */
                return err_new(ERR_INVALID, "archpath must name a file, but is \"" STR_FMT "\"",
                               STR_ARG(m->path));
        if (r->rq->body_length <= 0)
                return err_new(ERR_INVALID, "failed to archive \"" STR_FMT "\": missing \"Content-Length\" in the request, or the body is empty", STR_ARG(m->path));
        m->size = (uint64_t)r->rq->body_length;
        if (m->mode != FLOW_SHARD_CREATE) {
                TRY(flow_spool_new(r->node, r->rq->body_length, &m->spool));
                return take_body(r, m);
        }
        TRY(flow_shard_write_begin(r->node, r->bucket, r->object, m->format, m->mode, &m->shard));
        struct err *e = begin_member(m, m->shard);
        return e != NULL ? member_end(r, m, e) : take_body(r, m);
}
