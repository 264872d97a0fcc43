/* Looking things up in an index. Its bytes are checked once, when it is loaded; from then on all its places are known to lie inside. */
#include "archive/index_priv.h"
#include "archive/zip_name.h"
#include "base/hash.h"

static uint64_t get(const unsigned char *p, int n)
{
        uint64_t v = 0;

        memcpy(&v, p, (size_t)n); /* little-endian machines only, as all that we run on */
        return v;
}
_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "the index is read in place");

static bool inside(uint64_t at, uint64_t n, size_t size)
{
        return at <= size && n <= size - at;
}

bool archive_index_peek(const char *p, uint32_t *ret)
{
        *ret = (uint32_t)get((const unsigned char *)p + 12, 4);
        return memcmp(p, INDEX_MAGIC, 8) == 0;
}

bool archive_index_is_unverified(const char *p)
{
        return p[8] != ARCHIVE_ZIP && p[INDEX_ENDING_AT] == ARCHIVE_END_UNKNOWN;
}

enum archive_ending archive_index_ending(const struct archive_index *ix)
{
        return (enum archive_ending)ix->p[INDEX_ENDING_AT];
}

static struct err *check(struct archive_index *ix)
{
        const unsigned char *h = (const unsigned char *)ix->p;
        uint64_t names, windows, want;

        if (ix->n < INDEX_HEAD + INDEX_SUM || memcmp(h, INDEX_MAGIC, 8) != 0 || h[8] == ARCHIVE_NONE || h[8] > ARCHIVE_ZIP)
                return err_new(ERR_CORRUPT, "archive index: unknown format");
        if (get(h + ix->n - INDEX_SUM, 8) != hash_xxh64(ix->p, ix->n - INDEX_SUM, 0))
                return err_new(ERR_CORRUPT, "archive index: damaged");
        ix->members = (uint32_t)get(h + 12, 4);
        ix->points = (uint32_t)get(h + 16, 4);
        names = get(h + 20, 4);
        windows = get(h + 24, 4);
        want = INDEX_HEAD + (uint64_t)ix->members * (INDEX_MEMBER + INDEX_ORDER) + (uint64_t)ix->points * INDEX_POINT + names + windows + INDEX_SUM;
        if (want != ix->n)
                return err_new(ERR_CORRUPT, "archive index: damaged");
        ix->member = h + INDEX_HEAD;
        ix->order = ix->member + (size_t)ix->members * INDEX_MEMBER;
        ix->point = ix->order + (size_t)ix->members * INDEX_ORDER;
        ix->names = (struct str){ (const char *)ix->point + (size_t)ix->points * INDEX_POINT, (size_t)names };
        ix->windows = (struct str){ ix->names.p + names, (size_t)windows };
        for (uint32_t i = 0; i < ix->members; i++) {
                const unsigned char *m = ix->member + (size_t)i * INDEX_MEMBER;

                if (!inside(get(m + 32, 4), get(m + 40, 2), ix->names.n) || get(ix->order + (size_t)i * INDEX_ORDER, 4) >= ix->members)
                        return err_new(ERR_CORRUPT, "archive index: damaged");
        }
        for (uint32_t i = 0; i < ix->points; i++)
                if (!inside(get(ix->point + (size_t)i * INDEX_POINT + 16, 4), get(ix->point + (size_t)i * INDEX_POINT + 20, 4), ix->windows.n))
                        return err_new(ERR_CORRUPT, "archive index: damaged");
        return NULL;
}

struct err *archive_index_load(char *p, size_t n, struct archive_index **ret)
{
        struct archive_index *ix = calloc(1, sizeof(*ix));
        struct err *e;

        if (!ix) {
                free(p);
                return err_static(ERR_NO_MEMORY);
        }
        ix->p = p;
        ix->n = n;
        atomic_init(&ix->refs, 1);
        e = check(ix);
        if (e) {
                archive_index_unref(ix);
                return e;
        }
        *ret = ix;
        return NULL;
}

struct archive_index *archive_index_ref(struct archive_index *ix)
{
        atomic_fetch_add_explicit(&ix->refs, 1, memory_order_relaxed);
        return ix;
}

void archive_index_unref(struct archive_index *ix)
{
        if (!ix || atomic_fetch_sub_explicit(&ix->refs, 1, memory_order_acq_rel) != 1)
                return;
        free(ix->p);
        free(ix);
}

struct str archive_index_bytes(const struct archive_index *ix)
{
        return (struct str){ ix->p, ix->n };
}

enum archive_format archive_index_format(const struct archive_index *ix)
{
        return (enum archive_format)ix->p[8];
}

uint32_t archive_index_count(const struct archive_index *ix)
{
        return ix->members;
}

static const unsigned char *member_at(const struct archive_index *ix, uint32_t i)
{
        ASSERT(i < ix->members);
        return ix->member + (size_t)i * INDEX_MEMBER;
}

static struct str name_at(const struct archive_index *ix, uint32_t i)
{
        const unsigned char *m = member_at(ix, i);

        return (struct str){ ix->names.p + get(m + 32, 4), (size_t)get(m + 40, 2) };
}

void archive__index_place(const struct archive_index *ix, uint32_t i, struct archive__place *ret)
{
        const unsigned char *m = member_at(ix, i);

        *ret = (struct archive__place){ .how = (enum archive__how)m[44], .offset = get(m, 8), .packed = get(m + 16, 8), .crc = (uint32_t)get(m + 36, 4), .has_crc = m[45] };
}

void archive_index_member(const struct archive_index *ix, uint32_t i, struct archive_member *ret)
{
        const unsigned char *m = member_at(ix, i);
        enum archive_format f = archive_index_format(ix);

        *ret = (struct archive_member){ .name = name_at(ix, i), .size = get(m + 8, 8), .offset = get(m, 8), .mode = (uint32_t)get(m + 42, 2) };
        ret->mtime_s = (int64_t)get(m + 24, 8);
        ret->plain = m[44] == HOW_PLAIN && f == ARCHIVE_TAR; /* only a reader verifies the CRC of a ZIP's member */
}

bool archive_index_checksum(const struct archive_index *ix, uint32_t i, uint32_t *ret)
{
        const unsigned char *m = member_at(ix, i);

        *ret = (uint32_t)get(m + 36, 4);
        return m[46] == 1;
}

uint32_t archive_index_sorted(const struct archive_index *ix, uint32_t i)
{
        ASSERT(i < ix->members);
        return (uint32_t)get(ix->order + (size_t)i * INDEX_ORDER, 4);
}

static bool find_exact(const struct archive_index *ix, struct str name, uint32_t *ret_i)
{
        uint32_t from = 0, to = ix->members;

        while (from < to) { /* the first whose name is greater */
                uint32_t mid = from + (to - from) / 2;

                if (str_cmp(name_at(ix, archive_index_sorted(ix, mid)), name) <= 0)
                        from = mid + 1;
                else
                        to = mid;
        }
        if (from == 0 || !str_eq(name_at(ix, archive_index_sorted(ix, from - 1)), name))
                return false;
        *ret_i = archive_index_sorted(ix, from - 1);
        return true;
}

/* By the bytes that an old ZIP has, where the index has the name in UTF-8. */
static bool find_old_name(const struct archive_index *ix, struct str name, uint32_t *ret_i)
{
        AUTO_BUF struct buf text = BUF_INIT;

        if (archive_index_format(ix) != ARCHIVE_ZIP || str_is_utf8(name))
                return false;
        archive__zip_name(&text, name);
        return !text.bad && find_exact(ix, buf_str(&text), ret_i);
}

bool archive_index_find(const struct archive_index *ix, struct str name, uint32_t *ret_i)
{
        char with[ARCHIVE_NAME_MAX + 2] = "./";

        if (find_exact(ix, name, ret_i) || find_old_name(ix, name, ret_i))
                return true;
        if (str_starts(name, STR("./")))
                name = str_skip(name, 2);
        else if (str_starts(name, STR("/")))
                name = str_skip(name, 1);
        if (name.n == 0 || name.n > ARCHIVE_NAME_MAX)
                return false;
        memcpy(with + 2, name.p, name.n);
        return find_exact(ix, name, ret_i) || find_exact(ix, (struct str){ with, name.n + 2 }, ret_i) || find_exact(ix, (struct str){ with + 1, name.n + 1 }, ret_i);
}

bool archive_index_is_current(const struct archive_index *ix)
{
        for (uint32_t i = 0; i < ix->members && archive_index_format(ix) == ARCHIVE_ZIP; i++)
                if (!str_is_utf8(name_at(ix, i)))
                        return false;
        return !archive_index_is_unverified(ix->p);
}

bool archive__index_point(const struct archive_index *ix, uint64_t offset, struct archive__point *ret)
{
        uint32_t from = 0, to = ix->points;
        const unsigned char *p;

        while (from < to) {
                uint32_t mid = from + (to - from) / 2;

                if (get(ix->point + (size_t)mid * INDEX_POINT + 8, 8) <= offset)
                        from = mid + 1;
                else
                        to = mid;
        }
        if (from == 0)
                return false;
        p = ix->point + (size_t)(from - 1) * INDEX_POINT;
        *ret = (struct archive__point){ .in = get(p, 8), .out = get(p + 8, 8), .bits = p[24], .raw = p[25], .lz4_flags = p[26], .lz4_block = p[27] };
        ret->window = (struct str){ ix->windows.p + get(p + 16, 4), (size_t)get(p + 20, 4) };
        return true;
}
