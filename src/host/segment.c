/* host/segment.c: see segment.h. */
#include "host/segment.h"

#include "base/hash.h"
#include "os/bulk.h"
#include "os/cached.h"
#include "os/file.h"
#include "os/gcm.h"

#include <endian.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#define BLOCK ((uint32_t)64 << 10) /* no extent crosses a multiple of it */
#define EXTENTS_MAX (BULK_SIZE / sizeof(struct extent))

struct extent {
        uint32_t from, to, crc, check;
};

_Static_assert(HOST_SECRET_SIZE == GCM_KEY && BLOCK <= BULK_SIZE, "what this file assumes");

static void cleanup_bulk(char **p)
{
        bulk_give(*p);
}
#define AUTO_BULK __attribute__((cleanup(cleanup_bulk)))

void host__segment_path(struct host_key key, char ret[static SEGMENT_PATH_SIZE])
{
        snprintf(ret, SEGMENT_PATH_SIZE, "%02x/%016llx%016llx", (unsigned)(key.low & 0xff),
                 (unsigned long long)key.high, (unsigned long long)key.low);
}

bool host__segment_key(struct str name, struct host_key *ret)
{
        return name.n == 32 && str_hex64((struct str){ name.p, 16 }, &ret->high) &&
               str_hex64(str_skip(name, 16), &ret->low);
}

/* It is aligned, so that a reader never sees half of an extent that is being appended. */
static int64_t table_offset(const struct host_span *s)
{
        const int64_t size = sizeof(struct extent);
        return (host_segment_size(s) + size - 1) / size * size;
}

/* Converts to or from the byte order of the file. */
static struct extent little_endian(struct extent x)
{
        return (struct extent){ htole32(x.from), htole32(x.to), htole32(x.crc), htole32(x.check) };
}

static uint32_t check_of(struct host_key key, const struct extent *x)
{
        return (uint32_t)hash_mix(key.high ^ x->crc ^
                                  hash_mix(key.low ^ hash_mix((uint64_t)x->from << 32 | x->to)));
}

static uint32_t seed_of(struct segment_file f)
{
        return f.secret != NULL ? (uint32_t)hash_fingerprint(f.secret, HOST_SECRET_SIZE) | 1 : 0;
}

/* ---- writing ---- */

/* An empty first extent makes the file end in its table. The kernel then orders the appends. It
 * precedes the data, because XFS allocates extra space whenever a large file grows. */
static struct err *begin_table(int fd, const struct host_span *s)
{
        static const struct extent empty;
        size_t count = (s->to - 1) / BLOCK - s->from / BLOCK + 1;
        int64_t table = table_offset(s);
        struct stat st;
        TRY(file_stat(fd, &st));
        if (st.st_size - table > (int64_t)((EXTENTS_MAX - count) * sizeof(empty)))
                return err_static(ERR_TOO_LARGE);
        return st.st_size <= table ? file_pwrite_full(fd, &empty, sizeof(empty), table) : NULL;
}

static struct err *append_extents(int fd, const struct extent *all, size_t count)
{
        if (fcntl(fd, F_SETFL, O_APPEND) != 0)
                return err_sys(errno, "append to a cached segment");
        return file_write_full(fd, all, count * sizeof(*all));
}

struct err *host__segment_write(struct segment_file f, const struct host_span *s, const char *data)
{
        struct extent all[HOST_SEGMENT / BLOCK];
        AUTO_BULK char *encrypted = f.secret != NULL ? bulk_take() : NULL;
        uint32_t seed = seed_of(f);
        size_t count = 0;
        if (f.secret != NULL && encrypted == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(begin_table(f.fd, s));
        for (struct extent x = { .from = s->from }; x.from < s->to; x.from = x.to) {
                const char *p = data + (x.from - s->from);
                x.to = MIN(x.from - x.from % BLOCK + BLOCK, s->to);
                if (f.secret != NULL) {
                        TRY(aes_ctr(f.secret, s->segment_at + x.from, p, x.to - x.from, encrypted));
                        TRY(file_pwrite_full(f.fd, encrypted, x.to - x.from, x.from));
                        p = encrypted;
                }
                x.crc = hash_crc32c(seed, p, x.to - x.from);
                x.check = check_of(s->key, &x);
                all[count++] = little_endian(x);
        }
        if (f.secret == NULL)
                TRY(file_pwrite_full(f.fd, data, host_span_length(s), s->from));
        return append_extents(f.fd, all, count);
}

/* ---- reading ---- */

static struct err *read_exactly(struct segment_file f, void *p, size_t n, int64_t offset)
{
        if (!f.cached_only)
                return file_pread_full(f.fd, p, n, offset);
        return n == 0 || cached_pread(f.fd, p, n, offset) == (ssize_t)n ? NULL
                                                                        : err_static(ERR_BUSY);
}

/* Of those that begin at the same byte, the longest is first. */
static int by_position(const void *a, const void *b)
{
        const struct extent *x = a, *y = b;
        return x->from != y->from ? (x->from > y->from) - (x->from < y->from)
                                  : (x->to < y->to) - (x->to > y->to);
}

/* Reads the extents that overlap the span, in order. */
static struct err *read_table(struct segment_file f, const struct host_span *s,
                              struct extent all[static EXTENTS_MAX], size_t *ret_count)
{
        struct stat st;
        TRY(file_stat(f.fd, &st));
        size_t bytes = (size_t)MAX(st.st_size - table_offset(s), (int64_t)0), count = 0;
        size_t stored = MIN(bytes / sizeof(*all), EXTENTS_MAX);
        if (bytes % sizeof(*all) != 0)
                return err_new(ERR_CORRUPT, "the table of extents is cut off");
        TRY(read_exactly(f, all, stored * sizeof(*all), table_offset(s)));
        for (size_t i = 0; i < stored; i++) {
                struct extent x = little_endian(all[i]);
                bool overlaps = x.to > s->from && x.from < s->to;
                if (x.from > x.to || x.to - x.from > BLOCK ||
                    (overlaps && x.check != check_of(s->key, &x)))
                        return err_new(ERR_CORRUPT, "extent %zu is damaged", i);
                if (overlaps)
                        all[count++] = x;
        }
        qsort(all, count, sizeof(*all), by_position);
        *ret_count = count;
        return NULL;
}

/* Whether the extents have the span's first byte. It ends the span where that answer changes. */
static bool first_run(const struct extent *all, size_t count, struct host_span *s)
{
        for (size_t i = 0; i < count;) {
                uint32_t from = all[i].from, to = from;
                for (; i < count && all[i].from <= to; i++)
                        to = MAX(to, all[i].to);
                if (from <= s->from) {
                        s->to = MIN(s->to, to);
                        return true;
                }
                if (to - from >= HOST_ISLAND || to >= s->to) {
                        s->to = from;
                        break;
                }
        }
        return false;
}

/* One call reads all bytes, and the ends of extents that reach beyond them come separately. */
static struct err *verify(struct segment_file f, const struct extent *x, uint32_t crc,
                          const struct host_span *s, const char *data)
{
        uint32_t from = MAX(x->from, s->from), to = MIN(x->to, s->to);
        bool overhangs = x->from < from || x->to > to;
        AUTO_BULK char *rest = overhangs ? bulk_take() : NULL;
        if (overhangs && rest == NULL)
                return err_static(ERR_NO_MEMORY);
        if (x->from < from) {
                TRY(read_exactly(f, rest, from - x->from, x->from));
                crc = hash_crc32c(crc, rest, from - x->from);
        }
        crc = hash_crc32c(crc, data + (from - s->from), to - from);
        if (x->to > to) {
                TRY(read_exactly(f, rest, x->to - to, to));
                crc = hash_crc32c(crc, rest, x->to - to);
        }
        return crc == x->crc ? NULL
                             : err_new(ERR_CORRUPT, "bytes %u to %u do not match their checksum",
                                       x->from, x->to);
}

static struct err *read_run(struct segment_file f, const struct extent *x,
                            const struct host_span *s, char *data)
{
        uint32_t seed = seed_of(f), n = host_span_length(s);
        TRY(read_exactly(f, data, n, s->from));
        for (uint32_t verified = s->from; verified < s->to; x++) {
                ASSERT(x->from <= verified);
                if (x->to > verified)
                        TRY(verify(f, x, seed, s, data));
                verified = MAX(verified, x->to);
        }
        return f.secret != NULL ? aes_ctr(f.secret, s->segment_at + s->from, data, n, data) : NULL;
}

struct err *host__segment_read(struct segment_file f, struct host_span *s, char *data,
                               uint32_t room, bool *ret_hit)
{
        AUTO_BULK char *memory = bulk_take();
        struct extent *all = (void *)memory;
        struct host_span run = *s;
        size_t count = 0;
        if (all == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(read_table(f, s, all, &count));
        bool hit = first_run(all, count, &run);
        if (hit && data != NULL) {
                uint32_t end = run.from + room;
                if (end < run.to) /* the next read then begins with a whole extent */
                        run.to = room > BLOCK ? end - end % BLOCK : end;
                TRY(read_run(f, all, &run, data));
        }
        *s = run;
        *ret_hit = hit;
        return NULL;
}
