/* api/objects/archive.c: GET of members of a shard: archpath names one, archregx and archmode choose many, which come as a TAR.
 *
 * A member that lies as it is in the object leaves as a range of its file, like any range of an object; others are unpacked as they are sent. */
#include "api/objects/conditions.h"
#include "api/objects/objects.h"
#include "api/request/count.h"
#include "api/request/request.h"
#include "archive/match.h"
#include "flow/shard/select.h"
#include "flow/shard/shard.h"
#include "os/clock.h"

enum {
        STEP = 64 * 1024,        /* of a generated body */
        HELD = 1024 * 1024,      /* by an unpacking reader, about */
};

struct err *api__archive_query(struct api_req *r, struct api_archive_query *ret, bool *ret_any)
{
        struct api_archive_query q = { api_param(r, "archpath"), api_param(r, "archregx"), api_param(r, "archmode"), api_param(r, "archmime") };
        *ret_any = q.path.n > 0 || q.mode.n > 0; /* wire: an expression without a mode means nothing */
        *ret = q;
        if (q.path.n > 0 && (q.expression.n > 0 || q.mode.n > 0))
                return err_new(ERR_INVALID, "archpath excludes archregx and archmode");
        if (*ret_any && http_req_header(r->rq, STR("Range")).n > 0)
                return err_new(ERR_INVALID, "range of a member of an archive - operation not supported");
        return NULL;
}

/* ---- one member ---- */

struct one {
        struct flow_shard *shard;
        struct archive_reader *reader;
        uint64_t left;
};

static void one_release(void *arg)
{
        struct one *o = arg;
        archive_reader_free(o->reader);
        flow_shard_close(o->shard);
}

static struct err *one_next(void *arg, struct buf *out, bool *ret_end)
{
        struct one *o = arg;
        size_t n = (size_t)MIN((uint64_t)STEP, o->left), got;
        char *p = buf_reserve(out, n);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(archive_reader_read(o->reader, p, n, &got));
        if (got == 0 && n > 0)
                return err_new(ERR_CORRUPT, "a member is shorter than its header says");
        out->n += got;
        o->left -= got;
        *ret_end = o->left == 0;
        return NULL;
}

/* Takes the shard's object on success. */
static struct err *send_plain(struct api_req *r, struct flow_shard *s, const struct archive_member *m)
{
        if (m->offset > s->source.size || m->size > s->source.size - m->offset)
                return err_new(ERR_INTERNAL, "index of another archive");
        TRY(flow_object_select(&s->object, m->offset, m->size));
        uint32_t crc32c;
        if (flow_shard_checksum(s, m->name, &crc32c))
                return api__summed_send(r, &s->object, m->offset, m->size, crc32c);
        return api__object_send(r, &s->object, m->offset, m->size);
}

/* Takes over the shard on success, if *s is null then. */
static struct err *send_one(struct api_req *r, struct flow_shard **s, struct str name)
{
        AUTO_ARCHIVE_READER struct archive_reader *reader = NULL;
        struct archive_member m;
        char text[192];
        bool as_listed = str_starts(name, r->object) && str_starts(str_skip(name, r->object.n), STR("/"));
        const struct str names[] = { name, as_listed ? str_skip(name, r->object.n + 1) : name };
        TRY(flow_shard_select(*s, names, ARRAY_LEN(names)));
        struct err *e = flow_shard_member(*s, name, &m, &reader);
        if (err_code(e) == ERR_NOT_FOUND && as_listed) {
                err_free(e);
                e = flow_shard_member(*s, names[1], &m, &reader);
        }
        if (err_code(e) == ERR_NOT_FOUND) {
                err_free(e);
                return err_new(ERR_NOT_FOUND, "\"" STR_FMT "\" not found in archive %s/" STR_FMT, STR_ARG(name), bck_text(&r->bucket->bck, text), STR_ARG(r->object));
        }
        TRY(e);
        http_resp_status(r->rs, 200);
        http_resp_head_raw(r->rs, STR("Content-Type: application/octet-stream\r\n"));
        api__count_done(r, API_OP_GET, m.size);
        if (reader == NULL)
                return send_plain(r, *s, &m);
        if (m.size == 0) {
                http_resp_mem(r->rs, STR_NONE, NULL, NULL);
                return NULL;
        }
        struct one *o = arena_new(r->arena, struct one);
        if (o == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(api__reserve_held(r, HELD));
        *o = (struct one){ *s, reader, m.size };
        *s = NULL;
        reader = NULL;
        http_resp_gen(r->rs, one_next, (int64_t)m.size, one_release, o);
        return NULL;
}

/* ---- many ---- */

/* What matches, as a TAR: each match from its place; without an index all of the archive is read in order. */
struct many {
        struct flow_shard *shard;
        struct archive_match *match;
        struct archive_reader *reader; /* at the current member */
        struct archive_writer *writer;
        struct buf *out, first;        /* first: what was written before there was a body */
        bool by_place;
        uint32_t at;                   /* of the index: next to be looked at */
        struct flow_stats *stats;      /* the size is not known ahead, so each step is counted */
        uint64_t bid;
};

static void many_release(void *arg)
{
        struct many *m = arg;
        archive_match_free(m->match);
        archive_reader_free(m->reader);
        archive_writer_free(m->writer);
        flow_shard_close(m->shard);
        buf_fini(&m->first);
}

static struct err *to_out(void *arg, const void *p, size_t n)
{
        struct many *m = arg;
        buf_add(m->out, p, n);
        return buf_err(m->out);
}

/* Goes to the next member that matches, and opens it. */
static struct err *next_match(struct many *m, struct archive_member *ret, bool *ret_end)
{
        for (bool yes = false; !yes;) {
                if (m->by_place) {
                        *ret_end = m->at == archive_index_count(m->shard->index);
                        if (!*ret_end)
                                archive_index_member(m->shard->index, m->at++, ret);
                } else {
                        TRY(archive_reader_next(m->reader, ret, ret_end));
                }
                if (*ret_end)
                        return NULL;
                TRY(archive_match_name(m->match, ret->name, &yes));
        }
        if (!m->by_place)
                return NULL;
        if (m->reader != NULL)
                return archive_index_move(m->reader, m->at - 1);
        return archive_index_open(m->shard->index, m->at - 1, &m->shard->source, &m->reader);
}

static struct err *begin_match(struct many *m, bool *ret_end)
{
        struct archive_member member = { .size = 0 };
        TRY(next_match(m, &member, ret_end));
        return *ret_end ? archive_writer_finish(m->writer) : archive_writer_member(m->writer, member.name, member.size, member.mode, member.mtime_s);
}

static struct err *many_next(void *arg, struct buf *out, bool *ret_end)
{
        struct many *m = arg;
        AUTO_FREE char *p = malloc(STEP);
        size_t before = out->n;
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        buf_adds(out, buf_str(&m->first));
        buf_fini(&m->first);
        m->out = out;
        for (*ret_end = false; !*ret_end && out->n - before < STEP;) {
                size_t n;
                TRY(archive_reader_read(m->reader, p, STEP, &n));
                TRY(n > 0 ? archive_writer_write(m->writer, p, n) : begin_match(m, ret_end));
        }
        stat_add_of(m->stats, stat_series(m->stats, m->bid, NULL), STAT_GET_SIZE,
                    (int64_t)(out->n - before));
        return buf_err(out);
}

/* Refuses members that can not be read before the first byte is sent. */
static struct err *check_matches(const struct many *m)
{
        const struct archive_index *ix = m->shard->index;
        for (uint32_t i = 0; i < archive_index_count(ix); i++) {
                AUTO_ERR struct err *e = archive_index_check(ix, i);
                struct archive_member member;
                bool yes;
                if (e == NULL)
                        continue;
                archive_index_member(ix, i, &member);
                TRY(archive_match_name(m->match, member.name, &yes));
                if (yes)
                        return err_new(err_code(e), "\"" STR_FMT "\": %s", STR_ARG(member.name),
                                       e->msg);
        }
        return NULL;
}

static struct err *begin_many(struct many *m, const struct api_archive_query *q)
{
        struct flow_shard *s = m->shard;
        bool none;
        m->out = &m->first;
        m->by_place = s->index != NULL;
        TRY(archive_match_new(q->mode, q->expression, &m->match));
        TRY(archive_writer_new(ARCHIVE_TAR, to_out, m, &m->writer));
        TRY(m->by_place ? check_matches(m) : archive_reader_new(s->format, &s->source, &m->reader));
        TRY(begin_match(m, &none));
        return none ? err_static(ERR_NOT_FOUND) : NULL;
}

/* Takes over the shard, on errors too. */
static struct err *send_many(struct api_req *r, struct flow_shard **s, const struct api_archive_query *q)
{
        struct many *m = arena_new(r->arena, struct many);
        char text[192];
        if (m == NULL)
                return err_static(ERR_NO_MEMORY);
        m->stats = &r->node->stats;
        m->bid = r->bucket->bid;
        m->shard = *s;
        *s = NULL;
        struct err *e = begin_many(m, q);
        if (e == NULL)
                e = api__reserve_held(r, HELD);
        if (e != NULL) {
                many_release(m);
                if (err_code(e) != ERR_NOT_FOUND)
                        return e;
                err_free(e);
                return err_new(ERR_NOT_FOUND, "no match for " STR_FMT " \"" STR_FMT "\" in archive %s/" STR_FMT, STR_ARG(q->mode), STR_ARG(q->expression),
                               bck_text(&r->bucket->bck, text), STR_ARG(r->object));
        }
        http_resp_status(r->rs, 200);
        http_resp_head_raw(r->rs, STR("Content-Type: application/x-tar\r\n"));
        http_resp_gen(r->rs, many_next, -1, many_release, m);
        api__count_done(r, API_OP_GET, 0);
        return NULL;
}

struct err *api__archive_send(struct api_req *r, const struct api_archive_query *q)
{
        AUTO_SHARD struct flow_shard *s = NULL;
        TRY(flow_shard_open(r->node, r->bucket, r->object, q->mime, r->arena, &s));
        TRY(api__check_match(r, &s->object.meta));
        return q->path.n > 0 ? send_one(r, &s, q->path) : send_many(r, &s, q);
}
