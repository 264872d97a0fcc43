/* Making an index: one pass over the archive. What it gathers is bounded: too many members are an error; places where unpacking can begin are thinned out, every second
 * one, when they come to more than a few MiB. */
#include "archive/index_priv.h"
#include "archive/index_some.h"
#include "archive/zip_name.h"
#include "base/hash.h"

enum {
        WINDOWS_MAX = 8 << 20,
        WINDOWS_EACH = 128 * 1024, /* for each name of a partial index: then all are unpacked in about one pass */
        NEAR = 128 * 1024,      /* least distance of places that need nothing from before, */
        FAR = 2 * 1024 * 1024,  /* and of those that need a window */
        SUMMED_MAX = 64 * 1024, /* the store reads such a member anyway, with the headers around it */
        LOCAL_SUMMED_MAX = 512 * 1024, /* whole blocks add at most an eighth to a larger one, on average */
};

struct builder {
        enum archive_ending ending;
        bool is_local;
        struct buf members, names;
        struct archive__point *points; /* windows on the heap */
        uint32_t npoints, cap;
        size_t windows_n, windows_max;
        uint64_t *wanted;              /* sorted keys of names; null: all members */
        size_t nwanted;
        uint64_t stretch;              /* doubles with each thinning */
};

static void builder_fini(struct builder *b)
{
        buf_fini(&b->members);
        buf_fini(&b->names);
        for (uint32_t i = 0; i < b->npoints; i++)
                free((void *)(uintptr_t)b->points[i].window.p);
        free(b->points);
        free(b->wanted);
}

static void thin_out(struct builder *b)
{
        uint32_t kept = 0;

        for (uint32_t i = 0; i < b->npoints; i++) {
                if (i % 2 == 0) {
                        b->points[kept++] = b->points[i];
                        continue;
                }
                b->windows_n -= b->points[i].window.n;
                free((void *)(uintptr_t)b->points[i].window.p);
        }
        b->npoints = kept;
        b->stretch *= 2;
}

static struct err *take_point(void *arg, const struct archive__point *p)
{
        struct builder *b = arg;
        uint64_t last = b->npoints ? b->points[b->npoints - 1].out : 0;

        if (p->out - last < (p->window.n ? FAR : NEAR) * b->stretch)
                return NULL;
        if (b->npoints == b->cap) {
                uint32_t cap = b->cap ? b->cap * 2 : 64;
                struct archive__point *points = realloc(b->points, cap * sizeof(*points));

                if (!points)
                        return err_static(ERR_NO_MEMORY);
                b->points = points;
                b->cap = cap;
        }
        char *window = p->window.n > 0 ? str_dup(p->window) : NULL;
        if (p->window.n > 0 && !window)
                return err_static(ERR_NO_MEMORY);
        b->points[b->npoints] = *p;
        b->points[b->npoints++].window.p = window;
        b->windows_n += p->window.n;
        if (b->windows_n + b->npoints * sizeof(*p) > b->windows_max)
                thin_out(b);
        return NULL;
}

static struct err *add_member(struct builder *b, const struct archive_member *m, const struct archive__place *p, bool has_crc32c)
{
        struct buf *to = &b->members;

        buf_add_u64(to, p->offset);
        buf_add_u64(to, m->size);
        buf_add_u64(to, p->packed);
        buf_add_u64(to, (uint64_t)m->mtime_s);
        buf_add_u32(to, (uint32_t)b->names.n);
        buf_add_u32(to, p->crc);
        buf_add_u16(to, (uint16_t)m->name.n);
        buf_add_u16(to, (uint16_t)m->mode);
        buf_addc(to, (char)p->how);
        buf_addc(to, p->has_crc);
        buf_addc(to, has_crc32c);
        buf_addc(to, 0);
        buf_adds(&b->names, m->name);
        TRY(buf_err(&b->names));
        return buf_err(to);
}

static int by_name(const void *x, const void *y, void *arg)
{
        const struct builder *b = arg;
        uint32_t i = *(const uint32_t *)x, k = *(const uint32_t *)y;
        struct str name[2];

        for (int side = 0; side < 2; side++) {
                const char *m = b->members.p + (size_t)(side ? k : i) * INDEX_MEMBER;
                uint32_t at;
                uint16_t n;

                memcpy(&at, m + 32, sizeof(at));
                memcpy(&n, m + 40, sizeof(n));
                name[side] = (struct str){ b->names.p + at, n };
        }
        int c = str_cmp(name[0], name[1]);
        return c ? c : (i > k) - (i < k);
}

static struct err *add_order(struct builder *b, uint32_t n, struct buf *out)
{
        AUTO_FREE uint32_t *order = malloc(MAX(n, 1u) * sizeof(*order));

        if (!order)
                return err_static(ERR_NO_MEMORY);
        for (uint32_t i = 0; i < n; i++)
                order[i] = i;
        qsort_r(order, n, sizeof(*order), by_name, b);
        for (uint32_t i = 0; i < n; i++)
                buf_add_u32(out, order[i]);
        return NULL;
}

static void add_points(const struct builder *b, struct buf *out)
{
        uint32_t at = 0;

        for (uint32_t i = 0; i < b->npoints; i++) {
                const struct archive__point *p = &b->points[i];

                buf_add_u64(out, p->in);
                buf_add_u64(out, p->out);
                buf_add_u32(out, at);
                buf_add_u32(out, (uint32_t)p->window.n);
                buf_addc(out, (char)p->bits);
                buf_addc(out, p->raw);
                buf_addc(out, (char)p->lz4_flags);
                buf_addc(out, (char)p->lz4_block);
                at += (uint32_t)p->window.n;
        }
}

static struct err *put_together(struct builder *b, enum archive_format f, struct archive_index **ret)
{
        AUTO_BUF struct buf out = { .limit = ARCHIVE_INDEX_MAX + WINDOWS_MAX };
        uint32_t n = (uint32_t)(b->members.n / INDEX_MEMBER);
        size_t size;
        char *p;

        buf_add(&out, INDEX_MAGIC, 8);
        buf_add_u32(&out, (uint32_t)f);
        buf_add_u32(&out, n);
        buf_add_u32(&out, b->npoints);
        buf_add_u32(&out, (uint32_t)b->names.n);
        buf_add_u32(&out, (uint32_t)b->windows_n);
        buf_add_u32(&out, (f == ARCHIVE_TGZ || f == ARCHIVE_TLZ4 ? INDEX_VERIFIED : 0u) | (uint32_t)b->ending << 8);
        buf_adds(&out, buf_str(&b->members));
        TRY(add_order(b, n, &out));
        add_points(b, &out);
        buf_adds(&out, buf_str(&b->names));
        for (uint32_t i = 0; i < b->npoints; i++)
                buf_adds(&out, b->points[i].window);
        buf_add_u64(&out, hash_xxh64(out.p, out.n, 0));
        TRY(buf_err(&out));
        p = buf_take(&out, &size);
        return archive_index_load(p, size, ret);
}

static struct err *sum_member(struct archive_reader *r, uint32_t *ret)
{
        char piece[8192];
        uint32_t crc = 0;

        for (size_t n = 1; n > 0;) {
                TRY(archive_reader_read(r, piece, sizeof(piece), &n));
                crc = hash_crc32c(crc, piece, n);
        }
        *ret = crc;
        return NULL;
}

/* Equal for names that differ only in how they begin. */
static uint64_t key_of(struct str name)
{
        while (str_starts(name, STR("./")) || str_starts(name, STR("/")))
                name = str_skip(name, name.p[0] == '.' ? 2 : 1);
        return hash_xxh3(name.p ? name.p : "", name.n);
}

static int by_key(const void *x, const void *y)
{
        uint64_t a = *(const uint64_t *)x, b = *(const uint64_t *)y;

        return (a > b) - (a < b);
}

static bool is_wanted(const struct builder *b, struct str name)
{
        return !b->wanted || bsearch(&(uint64_t){ key_of(name) }, b->wanted, b->nwanted, sizeof(*b->wanted), by_key);
}

static struct err *want(struct builder *b, enum archive_format f, const struct str *names, size_t n)
{
        b->wanted = malloc((2 * n + 1) * sizeof(*b->wanted));
        if (!b->wanted)
                return err_static(ERR_NO_MEMORY);
        for (size_t i = 0; i < n; i++) {
                AUTO_BUF struct buf text = BUF_INIT;

                b->wanted[b->nwanted++] = key_of(names[i]);
                if (f != ARCHIVE_ZIP || str_is_utf8(names[i]))
                        continue;
                archive__zip_name(&text, names[i]);
                TRY(buf_err(&text));
                b->wanted[b->nwanted++] = key_of(buf_str(&text));
        }
        qsort(b->wanted, b->nwanted, sizeof(*b->wanted), by_key);
        return NULL;
}

static struct err *gather(struct builder *b, enum archive_format f, struct archive_reader *r)
{
        for (;;) {
                struct archive_member m;
                struct archive__place place;
                bool end;

                TRY(archive__reader_next(r, &m, &place, &end));
                if (end)
                        return NULL;
                if (!is_wanted(b, m.name))
                        continue;
                bool summed = f == ARCHIVE_TAR && m.plain && m.size > 0 && m.size <= (b->is_local ? LOCAL_SUMMED_MAX : SUMMED_MAX);
                if (summed)
                        TRY(sum_member(r, &place.crc));
                TRY(add_member(b, &m, &place, summed));
                if (b->members.n + b->names.n > ARCHIVE_INDEX_MAX)
                        return err_new(ERR_TOO_LARGE, "the archive has too many members for an index of %u MiB", ARCHIVE_INDEX_MAX >> 20);
        }
}

static struct err *build(struct builder *b, enum archive_format f, const struct archive_source *src, struct archive_index **ret)
{
        AUTO_ARCHIVE_READER struct archive_reader *r = NULL;

        TRY(archive_reader_new(f, src, &r));
        archive__reader_tell_points(r, take_point, b);
        TRY(gather(b, f, r));
        TRY(archive_reader_ending(r, &b->ending));
        return put_together(b, f, ret);
}

struct err *archive_index_build(enum archive_format f, const struct archive_source *src, struct archive_index **ret)
{
        __attribute__((cleanup(builder_fini))) struct builder b = { .stretch = 1, .windows_max = WINDOWS_MAX };

        return build(&b, f, src, ret);
}

struct err *archive_index_build_local(enum archive_format f, const struct archive_source *src, struct archive_index **ret)
{
        __attribute__((cleanup(builder_fini))) struct builder b = { .is_local = true, .stretch = 1, .windows_max = WINDOWS_MAX };

        return build(&b, f, src, ret);
}

struct err *archive_index_build_some(enum archive_format f, const struct archive_source *src, const struct str *names, size_t n,
                                     struct archive_index **ret)
{
        __attribute__((cleanup(builder_fini))) struct builder b = { .stretch = 1, .windows_max = MIN((n + 1) * WINDOWS_EACH, (size_t)WINDOWS_MAX) };

        TRY(want(&b, f, names, n));
        return build(&b, f, src, ret);
}
