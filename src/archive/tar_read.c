/* TAR: members out of a stream. V7, ustar, pax and GNU's long names and sparse files.
 *
 * One member is a chain of headers: any number of extended ones (pax 'x', GNU 'L' and 'K'), whose sum is bounded, then the one that counts. Its data
 * follow, padded to blocks. Where the formats leave room for two opinions about the length of what follows, the archive is refused: a reader that is out
 * of step takes data for headers, and so members that somebody smuggled in. */
#include "archive/priv.h"
#include "archive/tar_head.h"
#include "archive/tar_sparse.h"

struct archive__tar {
        struct archive__stream *s;
        uint64_t left, padding;      /* of the data of the current member, in the stream */
        uint64_t members, end;
        struct buf name, extended;   /* the current member's; the body of an extended header */
        struct buf hard_link;        /* the name of the first hard link */
        bool has_name, has_size, has_mtime;
        bool name_is_real;           /* of a sparse file, whose other name is made up */
        enum archive_ending ending;  /* unknown until all that follows the members was read */
        uint64_t size;
        int64_t mtime_s;
        struct tar_sparse sparse;
        unsigned char block[TAR_BLOCK]; /* the last that was read */
};

struct err *archive__tar_new(struct archive__stream *s, struct archive__tar **ret)
{
        struct archive__tar *t = calloc(1, sizeof(*t));

        if (!t)
                return err_static(ERR_NO_MEMORY);
        t->s = s;
        t->name.limit = t->extended.limit = ARCHIVE_HEAD_MAX;
        *ret = t;
        return NULL;
}

void archive__tar_free(struct archive__tar *t)
{
        if (!t)
                return;
        buf_fini(&t->name);
        buf_fini(&t->extended);
        buf_fini(&t->hard_link);
        archive__sparse_fini(&t->sparse);
        free(t);
}

uint64_t archive__tar_end(const struct archive__tar *t)
{
        return t->end;
}

struct str archive__tar_hard_link(const struct archive__tar *t)
{
        return t->hard_link.n > 0 ? buf_str(&t->hard_link) : STR_NONE;
}

/* Goes past the rest of a member. A cut in its padding is only noted, because its data is whole. */
static struct err *skip_rest(struct archive__tar *t)
{
        size_t n;

        TRY(archive__stream_skip(t->s, t->left));
        TRY(archive__stream_read(t->s, t->block, (size_t)t->padding, &n));
        if (n < t->padding)
                t->ending = ARCHIVE_END_CUT;
        t->left = t->padding = 0;
        return NULL;
}

static bool is_zero(const unsigned char *p, size_t n)
{
        return n == 0 || (p[0] == 0 && memcmp(p, p + 1, n - 1) == 0);
}

/* ---- fields ---- */

static bool sum_is_right(const unsigned char *h)
{
        uint64_t said;
        long sum = tar_head_sum(h);

        if (!archive__tar_number(h + TAR_SUM, TAR_SHORT_N, &said))
                return false;
        if ((long)said == sum)
                return true;
        for (int i = 0; i < TAR_BLOCK; i++) /* some old tools added bytes with a sign */
                if (h[i] >= 128 && (i < TAR_SUM || i >= TAR_SUM + TAR_SHORT_N))
                        sum -= 256;
        return (long)said == sum;
}

static struct str text_of(const unsigned char *p, size_t max)
{
        return (struct str){ (const char *)p, strnlen((const char *)p, max) };
}

static void name_of_header(struct archive__tar *t, const unsigned char *h)
{
        struct str prefix = text_of(h + TAR_PREFIX, TAR_PREFIX_N);

        buf_clear(&t->name);
        if (memcmp(h + TAR_MAGIC, "ustar", 6) == 0 && prefix.n > 0) {
                buf_adds(&t->name, prefix);
                buf_addc(&t->name, '/');
        }
        buf_adds(&t->name, text_of(h + TAR_NAME, TAR_NAME_N));
}

/* ---- extended headers ---- */

static struct err *read_extended(struct archive__tar *t, uint64_t size)
{
        char *p;

        buf_clear(&t->extended);
        if (size > ARCHIVE_HEAD_MAX)
                return err_new(ERR_TOO_LARGE, "tar: an extended header is longer than %d bytes", ARCHIVE_HEAD_MAX);
        p = buf_reserve(&t->extended, (size_t)size + 1);
        if (!p)
                return buf_err(&t->extended);
        TRY(archive__stream_read_full(t->s, p, (size_t)size));
        t->extended.n = (size_t)size;
        return archive__stream_skip(t->s, (TAR_BLOCK - size % TAR_BLOCK) % TAR_BLOCK);
}

static struct err *set_name(struct archive__tar *t, struct str name)
{
        buf_clear(&t->name);
        buf_adds(&t->name, name);
        t->has_name = true;
        return buf_err(&t->name);
}

static struct err *pax_pair(struct archive__tar *t, struct str key, struct str value)
{
        if (str_eq(key, STR("path")))
                return t->name_is_real ? NULL : set_name(t, value);
        if (str_eq(key, STR("size"))) {
                t->has_size = true;
                return str_u64(value, &t->size) ? NULL : err_new(ERR_CORRUPT, "pax: bad size");
        }
        if (str_eq(key, STR("mtime"))) { /* seconds with a fraction */
                t->has_mtime = str_i64(str_cut(&value, '.'), &t->mtime_s);
                return NULL;
        }
        if (str_eq(key, STR("GNU.sparse.name"))) {
                t->name_is_real = true;
                return set_name(t, value);
        }
        return str_starts(key, STR("GNU.sparse.")) ? archive__sparse_pax(&t->sparse, str_skip(key, 11), value) : NULL;
}

/* Records "LENGTH KEY=VALUE\n", LENGTH counting all of it. Global ones may say what they like but where data end and what they are called. */
static struct err *pax_records(struct archive__tar *t, bool global)
{
        struct str rest = buf_str(&t->extended);

        while (rest.n > 0 && rest.p[0] != '\0') {
                struct str record = rest, number = str_cut(&record, ' '), key;
                uint64_t n;

                if (!str_u64(number, &n) || n > rest.n || n < number.n + 3 || rest.p[n - 1] != '\n')
                        return err_new(ERR_CORRUPT, "pax: bad record");
                record = (struct str){ rest.p + number.n + 1, (size_t)n - number.n - 2 };
                rest = str_skip(rest, (size_t)n);
                key = str_cut(&record, '=');
                if (!global)
                        TRY(pax_pair(t, key, record));
                else if (str_eq(key, STR("path")) || str_eq(key, STR("size")) || str_starts(key, STR("GNU.sparse.")))
                        return err_new(ERR_UNSUPPORTED, "pax: one " STR_FMT " for all members", STR_ARG(key));
        }
        return NULL;
}

static struct err *take_extended(struct archive__tar *t, char type, uint64_t size)
{
        TRY(read_extended(t, size));
        if (type == 'L') /* GNU: the name, with a NUL */
                return set_name(t, text_of((const unsigned char *)t->extended.p, t->extended.n));
        return type == 'K' ? NULL : pax_records(t, type == 'g');
}

/* ---- members ---- */

static bool is_extended(char type)
{
        return type == 'x' || type == 'X' || type == 'g' || type == 'L' || type == 'K';
}

static bool has_data(char type) /* links, devices, directories and pipes have none, whatever their size says */
{
        return !(type >= '1' && type <= '6');
}

static void forget_member(struct archive__tar *t)
{
        t->has_name = t->has_size = t->has_mtime = t->name_is_real = false;
        archive__sparse_clear(&t->sparse);
}

/* Looks for a header behind the end marker. Other bytes there are ignored, as tar ignores them. */
static struct err *read_past_marker(struct archive__tar *t)
{
        while (t->ending == ARCHIVE_END_UNKNOWN) {
                size_t n;

                TRY(archive__stream_read(t->s, t->block, TAR_BLOCK, &n));
                if (n < TAR_BLOCK)
                        t->ending = ARCHIVE_END_WHOLE;
                else if (!is_zero(t->block, n) && sum_is_right(t->block))
                        t->ending = ARCHIVE_END_JOINED;
        }
        return NULL;
}

struct err *archive__tar_ending(struct archive__tar *t, enum archive_ending *ret)
{
        TRY(read_past_marker(t));
        *ret = t->ending;
        return NULL;
}

/* The rest of a compressed TAR is read now, for its checksum. That of a plain TAR is read only on request. */
static struct err *reach_end(struct archive__tar *t, size_t zeros)
{
        if (zeros < TAR_BLOCK && t->ending == ARCHIVE_END_UNKNOWN)
                t->ending = ARCHIVE_END_MISSING;
        if (t->s->fill)
                TRY(read_past_marker(t));
        return archive__stream_verify(t->s);
}

/* Reads the headers of the next entry, whatever it is. */
static struct err *next_entry(struct archive__tar *t, unsigned char *h, char *ret_type, uint64_t *ret_size, bool *ret_end)
{
        uint64_t extended = 0;

        for (;;) {
                uint64_t size;
                size_t n;
                bool end;

                TRY(archive__stream_read(t->s, h, TAR_BLOCK, &n));
                end = is_zero(h, n); /* the zeros may be missing, or be fewer than a block */
                if (n == 0 && t->s->has_garbage) /* the header of the next gzip member or LZ4 frame is damaged */
                        return err_new(ERR_CORRUPT, "compressed data is damaged before the end of the TAR");
                if (end && extended == 0) {
                        *ret_end = true;
                        return reach_end(t, n);
                }
                if (end || n < TAR_BLOCK)
                        return err_new(ERR_CORRUPT, "archive is cut off");
                if (!sum_is_right(h) || !archive__tar_number(h + TAR_SIZE, TAR_LONG_N, &size))
                        return err_new(ERR_CORRUPT, "tar: damaged header");
                *ret_type = (char)h[TAR_TYPE];
                *ret_size = size;
                if (!is_extended(*ret_type)) {
                        *ret_end = false;
                        return NULL;
                }
                extended += size + TAR_BLOCK;
                if (size > ARCHIVE_HEAD_MAX || extended > ARCHIVE_HEAD_MAX)
                        return err_new(ERR_TOO_LARGE, "tar: extended headers of one member are longer than %d bytes", ARCHIVE_HEAD_MAX);
                TRY(take_extended(t, *ret_type, size));
        }
}

static bool is_file(struct archive__tar *t, char type)
{
        bool slash = t->name.n > 0 && t->name.p[t->name.n - 1] == '/';

        return type == '0' || type == '7' || type == 'S' || (type == '\0' && !slash); /* V7 marked directories so */
}

/* The entry whose header is h has been chosen: sizes, the map of a sparse file. */
static struct err *begin_data(struct archive__tar *t, const unsigned char *h, char type, uint64_t size)
{
        if (t->has_size)
                size = t->size;
        if (size > INT64_MAX - TAR_BLOCK)
                return err_new(ERR_CORRUPT, "tar: bad size");
        t->left = has_data(type) ? size : 0;
        t->padding = (TAR_BLOCK - t->left % TAR_BLOCK) % TAR_BLOCK;
        if (type == 'S')
                TRY(archive__sparse_gnu(&t->sparse, h, t->s));
        return archive__sparse_ready(&t->sparse, t->s, &t->left);
}

static void describe(struct archive__tar *t, const unsigned char *h, struct archive_member *ret)
{
        uint64_t mode = 0, mtime = 0;

        (void)archive__tar_number(h + TAR_MODE, TAR_SHORT_N, &mode);
        (void)archive__tar_number(h + TAR_MTIME, TAR_LONG_N, &mtime);
        *ret = (struct archive_member){ .name = buf_str(&t->name), .size = t->left, .offset = t->s->out };
        ret->mode = (uint32_t)mode & 07777;
        ret->mtime_s = t->has_mtime ? t->mtime_s : (int64_t)mtime;
}

struct err *archive__tar_next(struct archive__tar *t, struct archive_member *ret, struct archive__place *ret_place, bool *ret_end)
{
        unsigned char *h = t->block;

        for (;;) {
                uint64_t from, size = 0;
                char type = 0;

                TRY(skip_rest(t));
                forget_member(t);
                from = t->end = t->s->out;
                TRY(next_entry(t, h, &type, &size, ret_end));
                if (*ret_end)
                        return NULL;
                if (!t->has_name)
                        name_of_header(t, h);
                TRY(buf_err(&t->name));
                TRY(begin_data(t, h, type, size));
                if (type == '1' && t->hard_link.n == 0) {
                        buf_adds(&t->hard_link, buf_str(&t->name));
                        TRY(buf_err(&t->hard_link));
                }
                if (!is_file(t, type))
                        continue;
                if (t->name.n > ARCHIVE_NAME_MAX)
                        return err_new(ERR_TOO_LARGE, "tar: a name is longer than %d bytes", ARCHIVE_NAME_MAX);
                if (++t->members > ARCHIVE_MEMBERS_MAX)
                        return err_new(ERR_TOO_LARGE, "archive has more than %d members", ARCHIVE_MEMBERS_MAX);
                describe(t, h, ret);
                *ret_place = (struct archive__place){ .how = HOW_PLAIN, .offset = ret->offset };
                if (t->sparse.on) {
                        ret->size = t->sparse.real;
                        *ret_place = (struct archive__place){ .how = HOW_HEADER, .offset = from, .packed = t->sparse.data + 1 };
                }
                return NULL;
        }
}

struct err *archive__tar_read(struct archive__tar *t, void *p, size_t n, size_t *ret_n)
{
        if (t->sparse.on)
                return archive__sparse_read(&t->sparse, t->s, p, n, &t->left, ret_n);
        n = (size_t)MIN((uint64_t)n, t->left);
        if (n > 0)
                TRY(archive__stream_read_full(t->s, p, n));
        t->left -= n;
        *ret_n = n;
        return NULL;
}
