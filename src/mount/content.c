/* mount/content.c: reading an object. Each response must be of the version that was opened.
 *
 * A stream is a series of nearby reads. It gets read-ahead in proportion to its length, up to data that the kernel has
 * received already. A piece of read-ahead is freed when it has been read, or has been idle for some seconds. */
#include <malloc.h>
#include <string.h>
#include <unistd.h>

#include "base/hash.h"
#include "mount/priv.h"

#define SMALL ((uint64_t)1 << 20) /* objects up to this size are fetched when they are opened */
#define NEAR ((uint64_t)256 << 10)
#define PIECE_MAX ((uint64_t)4 << 20)
#define LONG_STREAM ((uint64_t)64 << 20)
#define LONG_STREAM_PIECES 12u /* ahead of it, each on its own connection; they cover the chunks of six disks */
#define DELIVERED_MAX 4096u /* ranges */
#define IDLE_NS (10 * NS_PER_SEC)

/* ---- one range ---- */

struct fetch {
        struct mount *m;
        const char *path;
        struct facts facts;
        uint64_t at, n;
        char *p; /* the destination; null: `fd` */
        int fd;
        const atomic_uint *wanted; /* may be null */
        uint64_t done, data_id;
        int error;
        bool doubtful; /* the checksum differs, but may be that of the range */
};

static bool check(void *arg, const struct orlop_info *info, uint64_t n)
{
        struct fetch *x = arg;
        struct facts facts = mount__facts(info);
        x->doubtful = !mount__same(&facts, &x->facts);
        bool has_id = !facts.cksum && !(facts.tag && x->facts.tag) && info->etag[0];
        bool other = facts.version != x->facts.version ||
                     (facts.tag && x->facts.tag && facts.tag != x->facts.tag);
        x->data_id = has_id ? hash_xxh3(info->etag, strlen(info->etag)) | 1 : 0;
        if (n != x->n || facts.size != x->facts.size || (x->doubtful && (n == facts.size || other)))
                x->error = ESTALE;
        return !x->error;
}

static bool receive(void *arg, const void *p, size_t n)
{
        struct fetch *x = arg;
        if (n > x->n - x->done || (x->wanted && *x->wanted == 0))
                x->error = ESTALE;
        else if (x->p)
                memcpy(x->p + x->done, p, n);
        else
                x->error = mount__scratch_write(x->fd, p, n, x->done);
        x->done += n;
        return !x->error;
}

static int confirm(const struct fetch *x)
{
        struct facts now;
        int error = mount__head(x->m, x->path, &now, NULL);
        return error || mount__same(&now, &x->facts) ? error : ESTALE;
}

static int fetch_once(struct fetch *x)
{
        /* A read without a range is verified against the checksum. */
        const struct orlop_get_options o = { .offset = (int64_t)x->at,
                                             .length = x->n < x->facts.size ? (int64_t)x->n : 0,
                                             .on_info = check };
        if (x->facts.unmatched || !x->path[0])
                return ESTALE;
        x->done = 0;
        struct orlop_error why;
        enum orlop_code code =
                orlop_get(x->m->h, &x->m->o.bucket, x->path, &o, receive, x, NULL, &why);
        if (code == ORLOP_NOT_FOUND || code == ORLOP_RANGE || code == ORLOP_CONFLICT)
                return ESTALE;
        if (code)
                return x->error ? x->error : mount__errno_logged(x->m, code, &why);
        if (x->done != x->n)
                return EIO;
        return x->doubtful ? confirm(x) : 0;
}

static int fetch(struct fetch *x)
{
        struct backoff p = { .failures = 0 };
        int error;
        do
                error = fetch_once(x);
        while (mount__again(x->m, &p, &error));
        return error;
}

int mount__download(struct mount *m, const char *path, const struct facts *facts, uint64_t n,
                    const atomic_uint *wanted, int *ret_fd)
{
        struct fetch x = { .m = m, .path = path, .facts = *facts, .n = n, .wanted = wanted };
        int error = mount__room_take_for_copy(m, n, wanted);
        if (error)
                return error;
        error = mount__scratch_new(m, &x.fd);
        if (!error && n > 0) {
                error = fetch(&x);
                if (error)
                        close(x.fd);
        }
        if (error)
                mount__quota_return(m->quota, n);
        else
                *ret_fd = x.fd;
        return error;
}

/* ---- pieces. The shard of their file is held ---- */

/* A piece is loaded without a claim. If a rename makes that fail, the reader fetches the range itself. */
struct piece {
        struct pool_task task;
        struct list link; /* in its file, which holds a reference until `dropped` */
        struct shard *shard; /* where its readers wait, unless the file was renamed since */
        unsigned refs;
        atomic_bool dropped;
        bool loaded;
        uint64_t consumed;
        int64_t used_ns;
        struct fetch x;
        struct path path;
        char data[];
};

static void piece_unref(struct piece *piece)
{
        if (--piece->refs > 0)
                return;
        piece->x.m->piece_bytes -= piece->x.n;
        free(piece);
}

/* Gives up the caller's reference, and the file's too if `drop` is set. */
static void piece_leave(struct piece *piece, bool drop)
{
        if (drop && !atomic_exchange(&piece->dropped, true)) {
                list_remove(&piece->link);
                piece->refs--;
        }
        piece_unref(piece);
}

static void piece_drop(struct piece *piece)
{
        piece->refs++;
        piece_leave(piece, true);
}

/* A small file stays in memory while it is open, so that its readers survive another client's write. */
static bool is_whole(const struct piece *piece)
{
        return piece->x.n == piece->x.facts.size;
}

static void drop_idle(struct mount *m, int64_t idle_ns)
{
        int64_t before = clock_mono_ns() - idle_ns;
        ASSERT(m->is_held_whole);
        LIST_FOREACH (file, &m->files)
                LIST_FOREACH_SAFE (l, next, &LIST_ENTRY(file, struct file, link)->pieces) {
                        struct piece *piece = LIST_ENTRY(l, struct piece, link);
                        if (piece->loaded && piece->used_ns < before &&
                            (!is_whole(piece) || m->piece_bytes > m->o.memory / 4))
                                piece_drop(piece);
                }
}

static void sweep(struct pool_task *task)
{
        struct mount *m = CONTAINER_OF(task, struct mount, sweep);
        mount__lock(m);
        for (bool more = true; more && !m->ending; more = m->piece_bytes > 0) {
                mount__await(m, &m->ended, clock_mono_ns() + IDLE_NS / 4);
                drop_idle(m, IDLE_NS);
        }
        m->sweeping = false;
        mount__unlock(m);
        malloc_trim(0);
}

/* Frees the idle pieces of all files. The file's shard is released meanwhile. */
static void make_room(struct file *f, struct held *held)
{
        mount__hold_all(held);
        drop_idle(f->m, IDLE_NS / 10);
        mount__let_go(held);
        *held = mount__hold_inode(f->m, f->inode);
}

static bool take_memory(struct mount *m, uint64_t n)
{
        for (size_t used = m->piece_bytes; used + n <= m->o.memory;)
                if (atomic_compare_exchange_weak(&m->piece_bytes, &used, used + n))
                        return true;
        return false;
}

/* The caller gets a reference for the loading. Null: no memory is left for read-ahead. */
static struct piece *piece_new(struct file *f, const char *path, uint64_t at, uint64_t n)
{
        struct mount *m = f->m;
        if (!take_memory(m, n))
                return NULL;
        struct piece *piece = malloc(sizeof(*piece) + n);
        if (!piece) {
                m->piece_bytes -= n;
                return NULL;
        }
        memset(piece, 0, sizeof(*piece));
        piece->refs = 2;
        piece->shard = mount__shard_of(m, f->inode->name->leaf_hash);
        piece->x = (struct fetch){ .m = m,
                                   .path = piece->path.text,
                                   .facts = f->inode->stored,
                                   .at = at,
                                   .n = n,
                                   .p = piece->data };
        (void)mount__join(&piece->path, path, "");
        list_append(&f->pieces, &piece->link);
        if (!m->sweeping && !atomic_exchange(&m->sweeping, true)) {
                m->sweep.run = sweep;
                m->sweeping = pool_submit(m->pool, POOL_CONTROL, &m->sweep);
        }
        return piece;
}

static void piece_loaded(struct piece *piece, int error)
{
        piece->loaded = !error;
        piece->used_ns = clock_mono_ns();
        cond_broadcast(&piece->shard->loaded);
        piece_leave(piece, error != 0);
}

static void load_ahead(struct pool_task *task)
{
        struct piece *piece = CONTAINER_OF(task, struct piece, task);
        struct mount *m = piece->x.m;
        mount__stop = &piece->dropped;
        int error = piece->dropped ? EINTR : fetch_once(&piece->x);
        mount__stop = NULL;
        MOUNT_SCOPE(m); /* its file may be gone */
        piece_loaded(piece, error);
}

/* The piece that has this offset, or null. Lowers *end to the end of that piece, or to the start of the next. */
static struct piece *find(struct file *f, uint64_t at, uint64_t *end)
{
        LIST_FOREACH (l, &f->pieces) {
                struct piece *piece = LIST_ENTRY(l, struct piece, link);
                if (piece->x.at > at) {
                        *end = MIN(*end, piece->x.at);
                } else if (at < piece->x.at + piece->x.n) {
                        *end = MIN(*end, piece->x.at + piece->x.n);
                        return piece;
                }
        }
        return NULL;
}

void mount__content_drop_locked(struct file *f)
{
        LIST_FOREACH_SAFE (l, next, &f->pieces)
                piece_drop(LIST_ENTRY(l, struct piece, link));
        free(f->delivered.v);
        f->delivered = (struct ranges){ .n = 0 };
        memset(f->streams, 0, sizeof(f->streams));
        f->data_id = 0;
        if (f->retained_fd >= 0) {
                close(f->retained_fd);
                mount__quota_return(f->m->quota, f->retained_size);
        }
        f->retained_fd = -1;
}

/* ---- streams ---- */

/* The kernel's own read-ahead arrives on several threads, and so not quite in order.
 * A stream can also grow downward, because memcpy() copies some mappings from the end. */
static bool continues(const struct stream *s, uint64_t at, size_t n)
{
        bool upward = at <= s->end + MIN(NEAR, 2 * n) && at + 2 * NEAR >= s->end;
        return s->run > 0 && (upward || (at < s->start && at + n >= s->start));
}

static const struct stream *advance(struct file *f, uint64_t at, size_t n)
{
        struct stream *s = NULL, *oldest = f->streams;
        for (struct stream *x = f->streams; x < f->streams + STREAMS; x++) {
                if (continues(x, at, n) && (!s || x->used > s->used))
                        s = x;
                if (x->used < oldest->used)
                        oldest = x;
        }
        if (!s) {
                s = oldest;
                *s = (struct stream){ .start = at };
        }
        s->start = MIN(s->start, at);
        s->end = MAX(s->end, at + n);
        s->run += n;
        s->used = ++f->m->tick;
        return s;
}

/* Starts loading those parts of a range that are neither buffered nor delivered.
 * False: the memory was not enough. */
static bool prefetch(struct file *f, const char *path, struct byte_range range)
{
        for (uint64_t at = range.start, limit = range.end, end; at < limit; at = end) {
                struct byte_range had = mount__ranges_next(&f->delivered, at);
                end = had.start <= at ? had.end : MIN(had.start, limit);
                end = MIN(end, at + PIECE_MAX);
                if (had.start <= at || find(f, at, &end))
                        continue;
                struct piece *piece = piece_new(f, path, at, end - at);
                if (!piece)
                        return false;
                piece->task.run = load_ahead;
                if (!pool_submit(f->m->pool, POOL_DATA, &piece->task))
                        piece_loaded(piece, EAGAIN);
        }
        return true;
}

/* Notes a read, and returns the range that is to be read ahead. */
static struct byte_range note_read(struct file *f, uint64_t at, size_t n)
{
        const struct stream *s = advance(f, at, n);
        struct byte_range had = mount__ranges_next(&f->delivered, at);
        if ((had.start <= at && had.end >= at + n) || f->delivered.n >= DELIVERED_MAX)
                f->delivered.n = 0; /* the kernel has not kept the data */
        (void)mount__ranges_add(&f->delivered, at, at + n);
        uint64_t window = s->start == 0 ? s->run : s->run / 8, step = NEAR;
        if (window < NEAR)
                return (struct byte_range){ 0, 0 };
        /* The read-ahead ends at a multiple of the step, so that it advances by whole pieces. */
        while (step < PIECE_MAX && 2 * step <= window)
                step *= 2;
        uint64_t pieces = window >= LONG_STREAM ? LONG_STREAM_PIECES : 2;
        if (s->start == at && s->run > n)
                return (struct byte_range){ (at - MIN(at, step)) / step * step, at };
        return (struct byte_range){ s->end, MIN((s->end / step + pieces) * step, f->draft.keep) };
}

/* Without checksums, only the data ID reveals an object that was deleted and written again. */
static int check_data_id(struct file *f, const struct fetch *x)
{
        if (!f->data_id)
                f->data_id = x->data_id;
        return !x->data_id || x->data_id == f->data_id ? 0 : ESTALE;
}

/* Reads from `at` up to *end, which it may lower. It releases the shard meanwhile. */
static int read_some(struct file *f, struct held *held, const char *path, char *p, uint64_t at, uint64_t *end)
{
        struct mount *m = f->m;
        struct piece *piece = find(f, at, end);
        if (piece && !piece->loaded) {
                *end = at;
                return mount__wait_for_piece(f, held);
        }
        struct fetch x = {
                .m = m, .path = path, .facts = f->inode->stored, .at = at, .n = *end - at, .p = p
        };
        if (!piece) {
                mount__let_go(held);
                int error = fetch(&x);
                *held = mount__hold_inode(m, f->inode);
                return error ? error : check_data_id(f, &x);
        }
        piece->refs++;
        mount__let_go(held);
        memcpy(p, piece->data + (at - piece->x.at), x.n);
        *held = mount__hold_inode(m, f->inode);
        int error = check_data_id(f, &piece->x);
        piece->used_ns = clock_mono_ns();
        piece->consumed += x.n;
        piece_leave(piece, piece->consumed >= piece->x.n && !is_whole(piece));
        return error;
}

int mount__content_read(struct file *f, const char *path, char *p, size_t n, uint64_t at)
{
        if (f->retained_fd >= 0)
                return mount__scratch_read(f->retained_fd, p, n, at);
        AUTO_HELD struct held held = mount__hold_inode(f->m, f->inode);
        const struct byte_range ahead = note_read(f, at, n);
        int error = 0;
        if (!prefetch(f, path, ahead)) {
                make_room(f, &held);
                (void)prefetch(f, path, ahead);
        }
        for (uint64_t next = at, end; next < at + n && !error; next = end) {
                end = at + n;
                error = read_some(f, &held, path, p + (next - at), next, &end);
        }
        if (error == ESTALE && f->state == FILE_CLEAN)
                mount__outdate(f->inode);
        if (!error && at + n == f->inode->size)
                f->inode->was_read = true;
        return error;
}

int mount__identify(struct file *f, const char *path, struct facts *stored)
{
        struct mount *m = f->m;
        struct facts now;
        int error = mount__head(m, path, &now, NULL);
        if (error)
                return error;
        INODE_SCOPE(m, f->inode);
        if (!mount__unchanged(m, stored, &now))
                return ESTALE;
        stored->etag = now.etag;
        stored->path = now.path;
        stored->tag = now.tag;
        return 0;
}

static bool is_loading_whole(struct file *f)
{
        uint64_t end = UINT64_MAX;
        const struct piece *piece = find(f, 0, &end);
        return piece && !piece->loaded && is_whole(piece);
}

int mount__content_open(struct file *f, const char *path, bool reads)
{
        struct mount *m = f->m;
        struct held held = mount__hold_inode(m, f->inode);
        if (reads && f->inode->stored.size <= SMALL && m->piece_bytes + f->inode->stored.size > m->o.memory)
                make_room(f, &held);
        while (reads && is_loading_whole(f)) /* another open, which may find the version gone */
                if (mount__wait_for_piece(f, &held)) {
                        mount__let_go(&held);
                        return EINTR;
                }
        const struct fetch x = { .m = m, .path = path, .facts = f->inode->stored };
        bool wanted = reads && x.facts.size > 0 && x.facts.size <= SMALL && !f->inode->was_read &&
                      list_empty(&f->pieces);
        struct piece *piece = wanted ? piece_new(f, path, 0, x.facts.size) : NULL;
        mount__let_go(&held);
        if (!piece)
                return mount__identify(f, path, &f->inode->stored);
        int error = mount__is_ambiguous(m, &x.facts) ? mount__identify(f, path, &f->inode->stored) : 0;
        if (!error)
                error = fetch(&piece->x);
        INODE_SCOPE(m, f->inode);
        piece_loaded(piece, error);
        return error;
}
