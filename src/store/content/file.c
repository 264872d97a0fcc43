/* Reading finished content files, block by block, each checked against the footer, which is read
 * and checked once: at open, or when it is first needed (enum content_opening).
 *
 * A wrong checksum is ERR_CORRUPT with the file and block in its text; a file that ends early
 * counts as corrupt too, an error of the disk is ERR_IO. Nothing is tried again. Any number of
 * threads may read from an open file. */
#include <endian.h>
#include <errno.h>
#include <stdatomic.h>
#include <unistd.h>

#include "base/hash.h"
#include "os/bulk.h"
#include "os/cached.h"
#include "os/large_io.h"
#include "store/content/content_priv.h"

enum {
        READ_BLOCKS = BULK_SIZE / CONTENT_BLOCK, /* blocks per pread when only verifying */
        READ_WHOLE = 256 * 1024, /* so small a file comes from the disk together with its footer */
};

struct content_file {
        struct content_dir *dir;
        struct content_io io; /* a copy, because the file can outlive its directory */
        struct content_id id;
        struct shared_fd *file;
        _Atomic(struct shared_fd *) direct; /* null, or the same file with O_DIRECT; set once */
        uint64_t size;
        struct timespec modified; /* when it was opened */
        size_t footer_n;
        bool is_lazy; /* CONTENT_LAZY */
        bool reads_whole; /* a direct read of its last block includes the footer */
        _Atomic(char *) footer; /* checked; set once. It begins with the sums, one for each block */
};

void content_dir_read_by(struct content_dir *d, struct content_io io)
{
        d->io = io;
}

static struct err *read_at(const struct content_file *f, void *p, size_t n, int64_t offset)
{
        return f->io.pread ? f->io.pread(f->io.arg, f->file, p, n, offset)
                           : file_pread_full(f->file->fd, p, n, offset);
}

static void start_reading(const struct content_file *f, uint64_t offset, uint64_t n)
{
        if (f->io.will_need)
                f->io.will_need(f->io.arg, f->id, f->file, (int64_t)offset, (int64_t)n);
        else
                file_will_need(f->file->fd, (int64_t)offset, (int64_t)n);
}

/* For a read that does not include the footer, so that it does not wait for the disk twice. */
static void request_lazy_footer(struct content_file *f)
{
        if (f->is_lazy && content_file_is_unread(f) &&
            !file_is_cached(f->file->fd, (int64_t)f->size, (int64_t)f->footer_n))
                start_reading(f, f->size, f->footer_n);
}

void content_file_will_need(struct content_file *f, uint64_t offset, uint64_t length)
{
        uint64_t from = offset - offset % CONTENT_BLOCK, to = content__blocks(offset + length) * CONTENT_BLOCK;

        if (to >= f->size)
                to = f->size + (atomic_load(&f->footer) ? 0 : f->footer_n);
        else if (length > 0)
                request_lazy_footer(f);
        if (length > 0 && !file_is_cached(f->file->fd, (int64_t)from, (int64_t)(to - from)))
                start_reading(f, from, to - from);
}

void content_await_read(struct content_dir *d, struct content_id id, int64_t offset, int64_t length)
{
        char path[CONTENT_PATH];

        content__path(id, "", path);
        cached_await(d->content_fd, path, offset, length);
}

static struct err *in_its_file(const struct content_file *f, struct err *e)
{
        char path[CONTENT_PATH];

        if (!e)
                return NULL;
        content__path(f->id, "", path);
        return err_wrap(e, "content/%s", path);
}

/* The footer is all that follows the data. */
static struct err *measure_footer(struct content_file *f)
{
        uint64_t sums = content__blocks(f->size) * sizeof(uint32_t), n;
        struct stat st;

        TRY(file_stat(f->file->fd, &st));
        n = (uint64_t)st.st_size - f->size;
        if (f->size > CONTENT_SIZE_MAX || (uint64_t)st.st_size < f->size ||
            n < sums + CONTENT_TRAILER || n > sums + CONTENT_TRAILER + CONTENT_SELF_MAX)
                return err_new(ERR_CORRUPT, "file of %lld bytes cannot hold %llu of data",
                               (long long)st.st_size, (unsigned long long)f->size);
        f->footer_n = (size_t)n;
        f->modified = st.st_mtim;
        return NULL;
}

static struct content_id origin_of(const struct content_file *f, const char *footer)
{
        return content__footer_origin((struct str){ footer, f->footer_n }, f->id);
}

static struct err *check_footer(const struct content_file *f, const char *footer)
{
        struct str sums, self;

        return content__footer_parse((struct str){ footer, f->footer_n }, origin_of(f, footer), f->size, &sums, &self);
}

/* Takes a checked footer. Of threads that read it at the same time the first one counts. */
static void keep_footer(struct content_file *f, char *footer)
{
        char *none = NULL;

        if (!atomic_compare_exchange_strong(&f->footer, &none, footer))
                free(footer);
}

static struct err *read_footer(struct content_file *f)
{
        AUTO_FREE char *p = malloc(f->footer_n);

        if (!p)
                return err_static(ERR_NO_MEMORY);
        TRY(read_at(f, p, f->footer_n, (int64_t)f->size));
        TRY(check_footer(f, p));
        keep_footer(f, p);
        p = NULL;
        return NULL;
}

static struct err *need_footer(struct content_file *f)
{
        return atomic_load(&f->footer) ? NULL : in_its_file(f, read_footer(f));
}

static struct err *open_file(struct content_file *f, enum content_opening how)
{
        char path[CONTENT_PATH];
        int fd = -1;

        content__path(f->id, "", path);
        TRY(f->io.open ? f->io.open(f->io.arg, f->dir->content_fd, path, &fd)
                       : file_open(f->dir->content_fd, path, O_RDONLY, 0, &fd));
        f->file = shared_fd_new(fd);
        if (!f->file)
                return err_static(ERR_NO_MEMORY);
        TRY(measure_footer(f));
        f->is_lazy = how == CONTENT_LAZY;
        if (f->is_lazy)
                return file_is_cached(f->file->fd, (int64_t)f->size, (int64_t)f->footer_n)
                               ? read_footer(f)
                               : NULL;
        if (how == CONTENT_WHOLE) {
                f->reads_whole = !file_is_cached(f->file->fd, 0, (int64_t)(f->size + f->footer_n));
                return f->reads_whole ? NULL : read_footer(f);
        }
        uint64_t from = f->size <= READ_WHOLE ? 0 : f->size, n = f->size + f->footer_n - from;
        /* An awaited footer within one page skips the read queue, where it would make its slot's
         * next holder open this file again. */
        bool reads_now = how != CONTENT_DEFERRED && from > 0 && from % FILE_ALIGN + n <= FILE_ALIGN;
        if (reads_now || file_is_cached(f->file->fd, (int64_t)from, (int64_t)n))
                return read_footer(f);
        if (how == CONTENT_PASSING && f->size <= READ_WHOLE)
                return NULL;
        start_reading(f, from, n);
        return how == CONTENT_DEFERRED ? NULL : read_footer(f);
}

struct err *content_file_open_as(struct content_dir *d, struct content_id id, uint64_t size,
                                 enum content_opening how, struct content_file **ret)
{
        struct content_file *f = calloc(1, sizeof(*f));
        struct err *e;

        if (!f)
                return err_static(ERR_NO_MEMORY);
        *f = (struct content_file){ .dir = d, .io = d->io, .id = id, .size = size };
        e = in_its_file(f, open_file(f, how));
        if (e)
                content_file_close(f);
        else
                *ret = f;
        return e;
}

struct err *content_file_open(struct content_dir *d, struct content_id id, uint64_t size, struct content_file **ret)
{
        return content_file_open_as(d, id, size, CONTENT_CHECKED, ret);
}

struct err *content_file_open_any(struct content_dir *d, struct content_id id, struct content_file **ret)
{
        char path[CONTENT_PATH], trailer[CONTENT_TRAILER];
        AUTO_FD int fd = -1;
        struct buf_reader r;
        struct stat st;

        content__path(id, "", path);
        TRY(file_open(d->content_fd, path, O_RDONLY, 0, &fd));
        TRY(file_stat(fd, &st));
        if (st.st_size < (off_t)CONTENT_TRAILER)
                return err_new(ERR_CORRUPT, "content/%s: file of %lld bytes has no footer", path,
                               (long long)st.st_size);
        TRY(file_pread_full(fd, trailer, sizeof(trailer), st.st_size - (off_t)CONTENT_TRAILER));
        r = buf_reader_of((struct str){ trailer + 32, 8 });
        return content_file_open(d, id, buf_get_u64(&r), ret); /* which judges it */
}

void content_file_close(struct content_file *f)
{
        if (!f)
                return;
        shared_fd_unref(atomic_load(&f->direct));
        shared_fd_unref(f->file);
        free(atomic_load(&f->footer));
        free(f);
}

bool content_file_changed(const struct content_file *f)
{
        struct stat st;

        return fstat(f->file->fd, &st) != 0 || st.st_mtim.tv_sec != f->modified.tv_sec ||
               st.st_mtim.tv_nsec != f->modified.tv_nsec;
}

int content_file_fd(const struct content_file *f)
{
        return f->file->fd;
}

struct shared_fd *content_file_shared_fd(const struct content_file *f)
{
        return f->file;
}

uint64_t content_file_size(const struct content_file *f)
{
        return f->size;
}

size_t content_file_memory(const struct content_file *f)
{
        return sizeof(*f) + f->footer_n;
}

typedef uint32_t crc_fn(uint32_t crc, const void *p, size_t n);

/* hash_crc32c() for bytes that a disk has written to memory, and that no processor has cached.
 * Prefetching them in short steps saves a quarter of the time. */
static uint32_t crc_prefetching(uint32_t crc, const void *p, size_t n)
{
        enum { LINE = 64, STEP = 1024, AHEAD = 4096 };
        const char *bytes = p;

        for (size_t at = 0, fetched = 0; at < n; at += STEP) {
                for (; fetched < MIN(at + STEP + AHEAD, n); fetched += LINE)
                        __builtin_prefetch(bytes + fetched, 0, 2);
                crc = hash_crc32c(crc, bytes + at, MIN(n - at, (size_t)STEP));
        }
        return crc;
}

/* Checks whole blocks (the last of the file may be short) that stand in memory. */
static struct err *check_blocks(const struct content_file *f, const char *footer, uint64_t block,
                                const char *p, size_t n, crc_fn *crc_of)
{
        struct content_id origin = origin_of(f, footer);

        while (n > 0) {
                size_t len = MIN(n, (size_t)CONTENT_BLOCK);
                uint32_t crc = crc_of(content__block_seed(origin, block), p, len), sum;

                memcpy(&sum, footer + block * sizeof(sum), sizeof(sum));
                if (UNLIKELY(crc != le32toh(sum))) {
                        char path[CONTENT_PATH];

                        /* The next read may get the right bytes from the disk. */
                        (void)posix_fadvise(f->file->fd, 0, 0, POSIX_FADV_DONTNEED);
                        content__path(f->id, "", path);
                        return err_new(ERR_CORRUPT, "content/%s: block %llu has a wrong checksum", path,
                                       (unsigned long long)block);
                }
                block++;
                p += len;
                n -= len;
        }
        return NULL;
}

/* Bytes of the file from a block's start, at most max. */
static size_t bytes_from(const struct content_file *f, uint64_t block, size_t max)
{
        return (size_t)MIN(f->size - block * CONTENT_BLOCK, (uint64_t)max);
}

/* Reads and checks blocks into p. */
static struct err *read_blocks(struct content_file *f, uint64_t block, char *p, size_t n)
{
        TRY(need_footer(f));
        struct err *e = read_at(f, p, n, (int64_t)(block * CONTENT_BLOCK));

        if (e) {
                char path[CONTENT_PATH];

                content__path(f->id, "", path);
                return err_wrap(e, "content/%s: block %llu", path, (unsigned long long)block);
        }
        return check_blocks(f, atomic_load(&f->footer), block, p, n, hash_crc32c);
}

static bool in_file(const struct content_file *f, uint64_t offset, uint64_t length)
{
        return offset <= f->size && length <= f->size - offset;
}

struct err *content_file_verify(struct content_file *f, uint64_t offset, uint64_t length)
{
        uint64_t block = offset / CONTENT_BLOCK, end;
        struct err *e = NULL;

        ASSERT(in_file(f, offset, length));
        if (length == 0)
                return NULL;
        end = content__blocks(offset + length);
        char *p = bulk_take();
        if (!p)
                return err_static(ERR_NO_MEMORY);
        for (; !e && block < end; block += READ_BLOCKS) {
                size_t n = bytes_from(f, block, (size_t)MIN(end - block, READ_BLOCKS) * CONTENT_BLOCK);

                e = read_blocks(f, block, p, n);
        }
        bulk_give(p);
        return e;
}

/* Part of one block, by way of a buffer. */
static struct err *read_part(struct content_file *f, uint64_t offset, char *to, size_t n)
{
        uint64_t block = offset / CONTENT_BLOCK;
        size_t len = bytes_from(f, block, CONTENT_BLOCK);
        AUTO_FREE char *p = malloc(len);

        if (!p)
                return err_static(ERR_NO_MEMORY);
        TRY(read_blocks(f, block, p, len));
        memcpy(to, p + offset % CONTENT_BLOCK, n);
        return NULL;
}

struct err *content_file_read(struct content_file *f, uint64_t offset, void *p, size_t n)
{
        char *to = p;

        ASSERT(in_file(f, offset, n));
        while (n > 0) {
                size_t in_block = (size_t)(offset % CONTENT_BLOCK);
                size_t take = bytes_from(f, offset / CONTENT_BLOCK, CONTENT_BLOCK) -
                              in_block; /* to the end of this block */

                if (in_block > 0 || n < take) {
                        take = MIN(take, n);
                        TRY(read_part(f, offset, to, take));
                } else {
                        take = n == f->size - offset ? n : n - n % CONTENT_BLOCK;
                        TRY(read_blocks(f, offset / CONTENT_BLOCK, to, take));
                }
                offset += take;
                to += take;
                n -= take;
        }
        return NULL;
}

struct err *content_read_once(struct content_dir *d, struct content_id id, uint64_t size, uint64_t offset, void *p, size_t n)
{
        struct content_file *f;

        TRY(content_file_open(d, id, size, &f));
        struct err *e = p ? content_file_read(f, offset, p, n) : content_file_verify(f, offset, n);
        content_file_close(f);
        return e;
}

struct err *content_file_check(struct content_file *f, uint64_t offset, const char *p, size_t n)
{
        ASSERT(in_file(f, offset, n) && offset % CONTENT_BLOCK == 0);
        TRY(need_footer(f));
        return check_blocks(f, atomic_load(&f->footer), offset / CONTENT_BLOCK, p, n,
                            crc_prefetching);
}

struct err *content_file_sum(struct content_file *f, uint64_t block, uint32_t *ret_seed,
                             uint32_t *ret_crc)
{
        ASSERT(block * (uint64_t)CONTENT_BLOCK < f->size);
        TRY(need_footer(f));
        const char *footer = atomic_load(&f->footer);
        uint32_t sum;
        memcpy(&sum, footer + block * sizeof(sum), sizeof(sum));
        *ret_seed = content__block_seed(origin_of(f, footer), block);
        *ret_crc = le32toh(sum);
        return NULL;
}

bool content_file_has_direct(const struct content_file *f)
{
        return atomic_load(&f->direct) != NULL;
}

bool content_file_open_direct(struct content_file *f)
{
        struct shared_fd *direct = large_io_open_direct(f->file), *none = NULL;
        if (direct && atomic_compare_exchange_strong(&f->direct, &none, direct))
                return true;
        shared_fd_unref(direct);
        return false;
}

struct err *content_file_read_unchecked(struct content_file *f, uint64_t offset,
                                        struct read_buffer to, size_t n)
{
        struct shared_fd *file = content_file_has_direct(f) ? atomic_load(&f->direct) : f->file;

        ASSERT(file_direct_room(n) <= to.size);
        return in_its_file(f, f->io.read_direct
                                      ? f->io.read_direct(f->io.arg, file, to, n, (int64_t)offset)
                                      : large_io_read(file, to.p, n, (int64_t)offset));
}

bool content_file_is_unread(const struct content_file *f)
{
        return !atomic_load(&f->footer);
}

size_t content_file_footer_size(const struct content_file *f)
{
        return f->footer_n;
}

void content_file_offer_footer(struct content_file *f, const char *footer)
{
        AUTO_ERR struct err *e = check_footer(f, footer);
        char *copy = e ? NULL : malloc(f->footer_n);

        if (copy)
                keep_footer(f, memcpy(copy, footer, f->footer_n));
}

/* Where one read for the bytes before `end` stops. It includes the footer of a small or unread file. */
static uint64_t pass_end(const struct content_file *f, uint64_t end)
{
        end = MIN(content__blocks(end) * CONTENT_BLOCK, f->size);
        bool with_footer = f->size <= READ_WHOLE || (end == f->size && f->reads_whole && content_file_is_unread(f));

        return with_footer ? f->size + f->footer_n : end;
}

size_t content_file_passing(const struct content_file *f, uint64_t offset, uint64_t length)
{
        uint64_t from = offset - offset % CONTENT_BLOCK, n = pass_end(f, offset + length) - from;

        return content_file_is_unread(f) || !file_is_cached(f->file->fd, (int64_t)from, (int64_t)n)
                       ? file_direct_room((size_t)n)
                       : 0;
}

struct err *content_file_pass(struct content_file *f, uint64_t offset, uint64_t length, bool keep,
                              struct read_buffer buffer)
{
        char *to = buffer.p;
        uint64_t from = offset - offset % CONTENT_BLOCK, end = pass_end(f, offset + length);
        size_t n = (size_t)(end - from), data = (size_t)(MIN(end, f->size) - from);

        ASSERT(in_file(f, offset, length));
        request_lazy_footer(f);
        if (keep)
                start_reading(f, from, n);
        TRY(keep ? in_its_file(f, read_at(f, to, n, (int64_t)from))
                 : content_file_read_unchecked(f, from, buffer, n));
        TRY(n > data ? in_its_file(f, check_footer(f, to + data)) : need_footer(f));
        return check_blocks(f, n > data ? to + data : atomic_load(&f->footer), from / CONTENT_BLOCK,
                            to, data, crc_prefetching);
}

bool content_file_passes_whole(const struct content_file *f)
{
        return (f->reads_whole || f->size <= READ_WHOLE) && content_file_is_unread(f);
}

struct err *content_file_pass_alone(struct content_file *f, struct read_buffer to)
{
        ASSERT(content_file_passes_whole(f));
        bool direct = large_io_set_direct(f->file->fd, true);
        struct err *e = content_file_pass(f, 0, f->size, false, to);

        if (direct && !large_io_set_direct(f->file->fd, false))
                return err_first(e, err_sys(errno, "clear O_DIRECT"));
        if (e && e->sys == EINVAL) { /* a disk with larger blocks refuses a direct read */
                err_free(e);
                e = content_file_pass(f, 0, f->size, true, to);
        }
        TRY(e);
        char *footer = f->reads_whole ? malloc(f->footer_n) : NULL;
        if (footer) /* or it is read again when it is needed */
                keep_footer(f, memcpy(footer, to.p + f->size, f->footer_n));
        return NULL;
}

struct err *content_file_self(struct content_file *f, struct buf *b)
{
        AUTO_BUF struct buf file = BUF_INIT;
        struct str sums, self;
        char path[CONTENT_PATH];
        struct err *e;

        content__path(f->id, ".self", path);
        e = file_read_all(f->dir->content_fd, path, CONTENT_SELF_REPLACED_MAX + 64, &file);
        if (err_code(e) == ERR_NOT_FOUND) {
                err_free(e);
                TRY(need_footer(f));
                struct str footer = { atomic_load(&f->footer), f->footer_n };
                struct content_id origin = origin_of(f, footer.p);
                TRY(content__footer_parse(footer, origin, f->size, &sums, &self));
                /* A rebuild must not make the origin's record from a link, or two records would own one name. */
                if (origin.lo != f->id.lo)
                        self = STR(CONTENT_LINK_SELF);
        } else {
                if (err_code(e) == ERR_TOO_LARGE)
                        return err_recode(e, ERR_CORRUPT, "content/%s", path);
                TRY(e);
                TRY_WRAP(content__self_parse(buf_str(&file), f->id, &self), "content/%s", path);
        }
        buf_adds(b, self);
        return buf_err(b);
}

struct err *content_file_self_for_copy(struct content_file *f, struct buf *b)
{
        size_t before = b->n;
        TRY(content_file_self(f, b));
        if (b->n - before > CONTENT_SELF_MAX) {
                b->n = before;
                buf_adds(b, STR(CONTENT_LINK_SELF));
        }
        return buf_err(b);
}

struct err *content_file_set_self(struct content_dir *d, struct content_id id, struct str self, bool fast)
{
        AUTO_BUF struct buf file = BUF_INIT;
        char path[CONTENT_PATH];
        struct stat st;

        (void)fast; /* a replacement that may be lost or torn would be worse than none */
        if (self.n > CONTENT_SELF_REPLACED_MAX)
                return err_new(ERR_TOO_LARGE, "description of %zu bytes", self.n);
        content__path(id, "", path);
        TRY(file_stat_at(d->content_fd, path, &st));
        content__path(id, ".self", path);
        content__self_add(&file, id, self);
        TRY(buf_err(&file));
        atomic_fetch_add(&d->describing, 1);
        struct err *e = file_replace(d->content_fd, path, buf_str(&file), 0600);
        atomic_fetch_sub(&d->describing, 1);
        return e;
}
