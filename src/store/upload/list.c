/* What uploads there are, and which parts they have. */
#include "store/upload/list.h"

#include "store/disks/reads.h"
#include "store/engine.h"
#include "store/upload/upload.h"

/* ---- parts ---- */

struct listing {
        struct arena *arena;
        struct upload_part *part;
        unsigned n, cap;
};

static struct err *list_part(void *arg, unsigned part, struct str key, const struct part_row *row)
{
        struct listing *l = arg;

        (void)key;
        if (l->n == l->cap) {
                unsigned cap = MAX(2 * l->cap, 64u);
                struct upload_part *more = arena_alloc(l->arena, cap * sizeof(*more));

                if (!more)
                        return err_static(ERR_NO_MEMORY);
                if (l->n)
                        memcpy(more, l->part, l->n * sizeof(*more));
                l->part = more;
                l->cap = cap;
        }
        l->part[l->n] = (struct upload_part){ part, row->size, row->mtime_ns, str_arena(l->arena, row->cksum),
                                              row->cksum_type };
        if (row->cksum.n && !l->part[l->n].cksum.p)
                return err_static(ERR_NO_MEMORY);
        l->n++;
        return NULL;
}

struct err *store_upload_parts(struct store *s, const struct obj_key *key, struct str id, struct arena *a,
                               struct upload_part **ret, unsigned *ret_n)
{
        AUTO_MOUNTPATH struct mountpath *mp = NULL;
        AUTO_BUF struct buf b = BUF_INIT;
        struct listing l = { .arena = a };
        struct upload_row row;

        TRY(upload_open(s, key, id, &b, &row, &mp));
        TRY(upload_each_part(mp, key->bid, id, list_part, &l));
        *ret = l.part;
        *ret_n = l.n;
        return NULL;
}

/* ---- uploads of a bucket ---- */

#define PAGE 128u

struct upload_page {
        enum upload_row_kind kind;
        struct arena arena;
        struct buf from; /* the first key of the next page; empty at the start and at the end */
        struct upload_info uploads[PAGE];
        unsigned n;
};

static struct err *decode(enum upload_row_kind kind, struct str key, struct str value,
                          struct upload_row *ret)
{
        struct append_row append;

        if (kind == UPLOAD_ROW)
                return upload_row_decode(key, value, ret);
        TRY(append_row_decode(key, value, &append));
        *ret = (struct upload_row){ .name = append.name, .created_ns = append.created_ns };
        return NULL;
}

static struct err *add_upload(struct upload_page *p, struct str key, struct str value)
{
        struct upload_key k;
        struct upload_row row;
        struct upload_info *u = &p->uploads[p->n];

        TRY(upload_row_key_parse(key, &k));
        TRY(decode(p->kind, key, value, &row));
        u->created_ns = row.created_ns;
        u->id = str_arena(&p->arena, str_of(k.id));
        u->name = str_arena(&p->arena, row.name);
        u->custom = str_arena(&p->arena, row.custom);
        if (!u->id.p || !u->name.p || (row.custom.n && !u->custom.p))
                return err_static(ERR_NO_MEMORY);
        p->n++;
        return NULL;
}

static struct err *list_mountpath(struct mountpath *mp, uint64_t bid, struct upload_page *p)
{
        char from[UPLOAD_KEY_MAX], to[UPLOAD_KEY_MAX];
        struct str end, start = upload_row_range(bid, p->kind, STR_NONE, from, to, &end);
        struct disk_iter *it;
        struct err *e = NULL;

        TRY(disk_iter_new(mp, RECORDS_UPLOADS, start, end, true, &it));
        disk_iter_seek(it, p->from.n > 0 ? buf_str(&p->from) : STR_NONE);
        for (; !e && p->n < PAGE && disk_iter_valid(it); disk_iter_next(it))
                e = add_upload(p, disk_iter_key(it), disk_iter_value(it));
        buf_clear(&p->from);
        if (disk_iter_valid(it))
                buf_adds(&p->from, disk_iter_key(it));
        else
                e = err_first(e, disk_iter_error(it));
        disk_iter_free(it);
        return err_first(e, buf_err(&p->from));
}

static struct err *read_page(struct store *s, struct mountpath *mp, uint64_t bid,
                             struct upload_page *p)
{
        AUTO_SET struct mp_set *set = store__set_enter(s);

        arena_reset(&p->arena);
        p->n = 0;
        for (unsigned i = 0; i < set->nall; i++) {
                if (set->mp[i] != mp || !mountpath_enter(mp))
                        continue;
                struct err *e = list_mountpath(mp, bid, p);
                mountpath_leave(mp);
                return e;
        }
        return p->from.n == 0 ? NULL
                              : err_new(ERR_UNAVAILABLE,
                                        "cannot list uploads: a mountpath has left service");
}

static struct err *visit_all(struct store *s, uint64_t bid, enum upload_row_kind kind,
                             upload_visit_fn *visit, void *arg)
{
        struct upload_page p = { .kind = kind, .from = BUF_INIT };
        struct err *e = NULL;

        arena_init(&p.arena, 0, 0);
        for (unsigned i = 0; !e && i < atomic_load(&s->nmp) && !store__dropped(s, bid); i++) {
                do {
                        e = read_page(s, s->mp[i], bid, &p);
                        for (unsigned k = 0; !e && k < p.n; k++)
                                e = visit(arg, &p.uploads[k]);
                } while (!e && p.from.n > 0);
        }
        arena_fini(&p.arena);
        buf_fini(&p.from);
        return e;
}

struct err *store_uploads_each(struct store *s, uint64_t bid, upload_visit_fn *visit, void *arg)
{
        return visit_all(s, bid, UPLOAD_ROW, visit, arg);
}

static struct err *add_size(void *arg, const struct upload_key *k, struct str key, struct str value)
{
        struct append_row append = { .size = 0 };
        struct part_row part = { .size = 0 };

        TRY(k->kind == UPLOAD_ROW_PART ? part_row_decode(key, value, &part)
                                       : append_row_decode(key, value, &append));
        *(uint64_t *)arg += part.size + append.size;
        return NULL;
}

static struct err *add_sizes(struct mountpath *mp, uint64_t bid, enum upload_row_kind kind,
                             uint64_t *sum)
{
        char from[UPLOAD_KEY_MAX], to[UPLOAD_KEY_MAX];
        struct str end, start = upload_row_range(bid, kind, STR_NONE, from, to, &end);

        return upload_each_row(mp, start, end, add_size, sum);
}

struct err *store_add_unfinished(struct store *s, uint64_t bid, uint64_t *sum)
{
        AUTO_SET struct mp_set *set = store__set_enter(s);
        struct err *e = NULL;

        for (unsigned i = 0; i < set->nall && !e; i++) {
                if (!mountpath_enter(set->mp[i]))
                        continue;
                e = add_sizes(set->mp[i], bid, UPLOAD_ROW_PART, sum);
                if (!e)
                        e = add_sizes(set->mp[i], bid, UPLOAD_ROW_APPEND, sum);
                mountpath_leave(set->mp[i]);
        }
        return e;
}

/* ---- appends of a bucket ---- */

struct err *store_appends_each(struct store *s, uint64_t bid, upload_visit_fn *visit, void *arg)
{
        return visit_all(s, bid, UPLOAD_ROW_APPEND, visit, arg);
}

struct err *store_append_info(struct store *s, const struct obj_key *key, struct str id,
                              struct upload_part *ret)
{
        AUTO_MOUNTPATH struct mountpath *mp = NULL;
        AUTO_BUF struct buf b = BUF_INIT;
        struct append_row row;
        struct str row_key;

        TRY(append_find(s, key, id, &b, &row, &row_key, &mp));
        *ret = (struct upload_part){ .part = 1, .size = row.size, .mtime_ns = row.created_ns };
        return NULL;
}

struct append_count {
        int64_t since_ns;
        unsigned n;
};

static struct err *count_append(void *arg, const struct upload_key *k, struct str key, struct str value)
{
        struct append_count *c = arg;
        struct append_row row;

        (void)k;
        TRY(append_row_decode(key, value, &row));
        c->n += row.created_ns > c->since_ns;
        return NULL;
}

struct err *store_count_appends(struct store *s, uint64_t bid, int64_t since_ns, unsigned *ret)
{
        char from[UPLOAD_KEY_MAX], to[UPLOAD_KEY_MAX];
        struct str end, start = upload_row_range(bid, UPLOAD_ROW_APPEND, STR_NONE, from, to, &end);
        struct append_count c = { .since_ns = since_ns };
        struct err *e = NULL;
        AUTO_SET struct mp_set *set = store__set_enter(s);

        for (unsigned i = 0; i < set->nall && !e; i++) {
                if (!mountpath_enter(set->mp[i]))
                        continue;
                e = upload_each_row(set->mp[i], start, end, count_append, &c);
                mountpath_leave(set->mp[i]);
        }
        TRY(e);
        *ret = c.n;
        return NULL;
}
