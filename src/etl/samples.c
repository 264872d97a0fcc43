/* etl/samples.c: see samples.h. One sample at a time is read, transformed and written. */
#include "etl/samples.h"

#include "archive/ending.h"
#include "etl/transformer.h"

#define PIECE ((size_t)16 * 1024)
#define MEMBERS_MAX 1024u /* of one sample */
#define HELD_MEMBERS                                                                               \
        8u /* so many may stay in memory with HELD bytes each; the others go to disk sooner */
#define HELD ((size_t)4096)

struct member {
        struct archive_member head; /* its name is in the sample's arena */
        struct flow_spool *data;
};
struct sample {
        struct arena arena;
        struct buf members; /* struct member */
};
struct pass {
        struct etls *etls;
        struct etl_samples *how;
        const struct etl_input *shard;
        struct archive_writer *writer;
        struct archive_names names;
        uint64_t samples, matched;
};

static struct member *members_of(const struct sample *s, size_t *ret_n)
{
        *ret_n = s->members.n / sizeof(struct member);
        return (struct member *)(void *)s->members.p;
}

static void sample_clear(struct sample *s)
{
        size_t n;
        struct member *m = members_of(s, &n);
        for (size_t i = 0; i < n; i++)
                flow_spool_free(m[i].data);
        buf_clear(&s->members);
}

static struct str key_of(const struct pass *p, struct str name)
{
        return archive_sample_name(name, p->how->dot);
}

static bool is_chosen(struct str extensions, struct str name)
{
        while (extensions.n > 0) {
                struct str one = str_cut(&extensions, ',');
                if (name.n > one.n && name.p[name.n - one.n - 1] == '.' &&
                    str_eq_nocase(str_skip(name, name.n - one.n), one))
                        return true;
        }
        return false;
}

/* ---- between archives and spools ---- */

static struct err *to_spool(void *spool, const void *p, size_t n)
{
        return flow_spool_write(spool, p, n);
}

static struct err *fill_spool(struct archive_reader *r, struct flow_spool *spool)
{
        char piece[PIECE];
        for (size_t n = 1; n > 0;) {
                TRY(archive_reader_read(r, piece, sizeof(piece), &n));
                TRY(flow_spool_write(spool, piece, n));
        }
        return flow_spool_done(spool, NULL);
}

struct err *etl_spool_member(struct node *n, struct archive_reader *r, struct flow_spool **ret)
{
        struct flow_spool *spool;
        TRY(flow_spool_new(n, -1, &spool));
        struct err *e = fill_spool(r, spool);
        if (e != NULL)
                flow_spool_free(spool);
        else
                *ret = spool;
        return e;
}

static struct err *add_member(struct pass *p, struct sample *s, struct archive_reader *r,
                              struct archive_member head)
{
        struct member m = { .head = head };
        size_t n;
        (void)members_of(s, &n);
        if (n == MEMBERS_MAX)
                return err_new(ERR_INVALID, "a sample has more than %u members", MEMBERS_MAX);
        m.head.name = str_arena(&s->arena, head.name);
        if (m.head.name.p == NULL || buf_reserve(&s->members, sizeof(m)) == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(flow_spool_new(p->etls->node, -1, &m.data));
        if (n >= HELD_MEMBERS)
                flow_spool_hold(m.data, HELD);
        buf_add(&s->members, &m, sizeof(m));
        return fill_spool(r, m.data);
}

static struct err *write_sample(const struct sample *s, struct archive_writer *w)
{
        char piece[PIECE];
        size_t count;
        const struct member *m = members_of(s, &count);
        for (size_t i = 0; i < count; i++) {
                const struct archive_member *h = &m[i].head;
                TRY(archive_writer_member(w, h->name, h->size, h->mode, h->mtime_s));
                for (uint64_t at = 0; at < h->size; at += sizeof(piece)) {
                        size_t n = (size_t)MIN(h->size - at, sizeof(piece));
                        TRY(flow_spool_read(m[i].data, at, piece, n));
                        TRY(archive_writer_write(w, piece, n));
                }
        }
        return NULL;
}

/* ---- one sample ---- */

/* Replaces *data by its result. The transformer is told the name SHARD/MEMBER. */
static struct err *transform(struct pass *p, struct sample *s, struct str member,
                             struct flow_spool **data, uint64_t *size)
{
        struct flow_spool *result;
        struct etl_input in = { .bck = p->shard->bck,
                                .user = p->shard->user,
                                .size = *size,
                                .encryption = p->shard->encryption,
                                .read = etl_spool_read,
                                .arg = *data,
                                .pace = p->shard->pace };
        in.object = str_printf(&s->arena, STR_FMT "/" STR_FMT, STR_ARG(p->shard->object),
                               STR_ARG(member));
        if (in.object.p == NULL)
                return err_static(ERR_NO_MEMORY);
        p->matched++;
        TRY(etl_transform(p->etls, p->how->names, p->how->args, &in, p->how->job, &result, size));
        flow_spool_free(*data);
        *data = result;
        return NULL;
}

static struct err *transform_members(struct pass *p, struct sample *s)
{
        size_t n;
        struct member *m = members_of(s, &n);
        for (size_t i = 0; i < n; i++) {
                if (!is_chosen(p->how->members, m[i].head.name))
                        continue;
                TRY(transform(p, s, m[i].head.name, &m[i].data, &m[i].head.size));
                m[i].head.name = p->how->rename(p->how->arg, m[i].head.name, &s->arena);
                if (m[i].head.name.p == NULL)
                        return err_static(ERR_NO_MEMORY);
        }
        for (size_t i = 0; i < n; i++)
                for (size_t k = 0; k < i; k++)
                        if (str_eq(m[i].head.name, m[k].head.name))
                                return err_new(ERR_INVALID,
                                               "two members would have the name " STR_FMT,
                                               STR_ARG(m[i].head.name));
        return NULL;
}

static struct err *pack(const struct sample *s, struct flow_spool *tar, uint64_t *ret_size)
{
        AUTO_ARCHIVE_WRITER struct archive_writer *w = NULL;
        TRY(archive_writer_new(ARCHIVE_TAR, to_spool, tar, &w));
        TRY(write_sample(s, w));
        TRY(archive_writer_finish(w));
        return flow_spool_done(tar, ret_size);
}

static struct err *unpack(struct pass *p, struct sample *s, struct flow_spool *tar, uint64_t size)
{
        AUTO_ARCHIVE_READER struct archive_reader *r = NULL;
        sample_clear(s);
        TRY(archive_reader_new(ARCHIVE_TAR, &(struct archive_source){ etl_spool_read, tar, size },
                               &r));
        for (;;) {
                struct archive_member head;
                bool end;
                TRY(archive_reader_next(r, &head, &end));
                if (end)
                        return s->members.n > 0
                                       ? NULL
                                       : err_static(
                                                 ERR_NOT_FOUND); /* an empty TAR drops the sample */
                TRY(add_member(p, s, r, head));
        }
}

static struct err *transform_whole(struct pass *p, struct sample *s, struct str key)
{
        struct flow_spool *tar;
        uint64_t size;
        TRY(flow_spool_new(p->etls->node, -1, &tar));
        struct err *e = pack(s, tar, &size);
        if (e == NULL)
                e = transform(p, s, key, &tar, &size);
        if (e == NULL) {
                e = unpack(p, s, tar, size);
                if (err_code(e) == ERR_CORRUPT || err_code(e) == ERR_UNSUPPORTED)
                        e = err_recode(e, ERR_INVALID,
                                       "the result for a whole sample must be a TAR");
        }
        flow_spool_free(tar);
        return e;
}

static struct err *finish_sample(struct pass *p, struct sample *s)
{
        size_t n;
        struct str key = key_of(p, members_of(s, &n)->head.name);
        if (etl__is_cancelled(p->shard))
                return err_static(ERR_CANCELLED);
        p->samples++;
        struct err *e =
                p->how->members.n > 0 ? transform_members(p, s) : transform_whole(p, s, key);
        if (e == NULL) {
                p->how->kept++;
                return write_sample(s, p->writer);
        }
        if (e->code != ERR_NOT_FOUND)
                return e->code == ERR_INVALID ? p->how->failed(p->how->arg, key, e) : e;
        err_free(e);
        p->how->dropped++;
        return NULL;
}

/* ---- the shard ---- */

static struct err *each_sample(struct pass *p, struct sample *s, struct flow_spool *out)
{
        AUTO_ARCHIVE_READER struct archive_reader *r = NULL;
        AUTO_ARCHIVE_WRITER struct archive_writer *w = NULL;
        TRY(archive_reader_new(
                p->how->from,
                &(struct archive_source){ p->shard->read, p->shard->arg, p->shard->size }, &r));
        TRY(archive_writer_new(p->how->to, to_spool, out, &w));
        p->writer = w;
        for (bool end = false; !end;) {
                struct archive_member head;
                size_t n;
                TRY(archive_reader_next(r, &head, &end));
                TRY(archive_reader_check_links(r));
                if (end)
                        TRY(archive_reader_check_end(r, p->how->allow_missing_end));
                TRY(end ? archive_names_flush(&p->names) : archive_names_add(&p->names, head.name));
                const struct member *first = members_of(s, &n);
                if (n > 0 && (end || !str_eq(key_of(p, head.name), key_of(p, first->head.name)))) {
                        TRY(finish_sample(p, s));
                        sample_clear(s);
                        arena_reset(&s->arena);
                }
                if (!end)
                        TRY(add_member(p, s, r, head));
        }
        if (p->samples > 0 && p->matched == 0)
                return err_new(ERR_INVALID, "no member has the extension " STR_FMT,
                               STR_ARG(p->how->members));
        return archive_writer_finish(w);
}

struct err *etl_transform_samples(struct etls *t, struct etl_samples *how,
                                  const struct etl_input *shard, struct flow_spool **ret,
                                  uint64_t *ret_size)
{
        struct pass p = { .etls = t, .how = how, .shard = shard, .names.dot = how->dot };
        struct sample s = { .members = BUF_INIT };
        struct flow_spool *out;
        TRY(flow_spool_new(t->node, -1, &out));
        if (shard->encryption != NULL)
                flow_spool_protect(out, shard->encryption);
        arena_init(&s.arena, 4096, 0);
        struct err *e = each_sample(&p, &s, out);
        sample_clear(&s);
        archive_names_fini(&p.names);
        buf_fini(&s.members);
        arena_fini(&s.arena);
        if (e == NULL)
                e = flow_spool_done(out, ret_size);
        if (e != NULL)
                flow_spool_free(out);
        else
                *ret = out;
        return e;
}
