/* store/large_read.c: see large_read.h. */
#include "store/large_read.h"

#include "os/buffers.h"
#include "os/bulk.h"
#include "store/cache.h"
#include "store/chunk/disks.h"
#include "store/disks/reads.h"
#include "store/recent.h"
#include "store/upload/upload.h"

#define PIECES_MAX 128u     /* the widest content_window() */
#define PIECES_TO_BEGIN 2u  /* with fewer buffers, the page cache reads further ahead */
#define PIECES_TO_SEEK 6u   /* with a smaller share, the page cache gives a hard disk longer runs */
#define WATCHED_MEMORIES 8u /* their page tables take at most 1/64 of the memory */

/* A reader belongs to one thread at a time. */
struct large_read {
        struct content *c;
        uint64_t begin, at, end;
        uint64_t requested; /* the disk was asked for the bytes before this offset */
        bool direct;
        bool is_whole;                  /* the caller needs all pieces before it sends one */
        uint64_t window;                /* of direct reads */
        unsigned nbuffers;              /* in `buffer`, `arrived` and `reads` */
        struct read_pieces arrived;     /* of the last read that was finished */
        unsigned nreturned;             /* of those */
        char *buffer;                   /* of the piece that was returned last */
        char *held[LARGE_WHOLE_PIECES]; /* of earlier pieces, for large_read_whole() */
        struct shared_fd *source; /* the direct descriptor of the file at `requested`, or null */
        struct large_maps maps;
        unsigned first, nreads;
        struct handover *reads[PIECES_MAX]; /* a ring: the direct reads up to `requested` */
};

/* Whole blocks of one file, within one aligned step. The offsets are the file's. */
struct span {
        struct content_slot *slot;
        uint64_t from, to;
};

static struct span span_at(const struct large_read *r, uint64_t offset)
{
        struct content_slot *s = content__slot_at(r->c, offset);
        uint64_t inside = offset - s->offset;
        uint64_t wanted = (r->end - s->offset + CONTENT_BLOCK - 1) / CONTENT_BLOCK * CONTENT_BLOCK;
        uint64_t step = (inside / LARGE_IO_SIZE + 1) * LARGE_IO_SIZE;
        return (struct span){ s, inside - inside % CONTENT_BLOCK, MIN(MIN(wanted, step), s->size) };
}

/* Null: the file cannot be opened, which content_read() reports. */
static struct shared_fd *file_of(struct span x)
{
        struct content_file *f = NULL;
        AUTO_ERR struct err *e = content__slot_file(x.slot, &f);
        return e == NULL ? content_file_shared_fd(f) : NULL;
}

static int descriptor_of(struct span x)
{
        const struct shared_fd *file = file_of(x);
        return file != NULL ? file->fd : -1;
}

static bool is_cached(int fd, struct span x)
{
        return file_is_cached(fd, (int64_t)x.from, (int64_t)(x.to - x.from));
}

/* ---- choosing the way ---- */

/* The page tables of a watched file stay until its content is freed, even if its pages are evicted. */
static bool can_watch(struct content_slot *s)
{
        struct content *c = s->content;
        struct store *store = c->store;
        uint64_t size = c->record.size;
        if (store__verifies(store, c->key.bid))
                return false;
        LOCK_SCOPE(&c->lock);
        if (!c->watched_whole) {
                uint64_t all = atomic_fetch_add(&store->watched_bytes, size) + size;
                c->watched_whole = all <= WATCHED_MEMORIES * store->o.page_cache;
                if (!c->watched_whole)
                        atomic_fetch_sub(&store->watched_bytes, size);
        }
        return c->watched_whole && guard_can_trust(&s->guard);
}

static bool has_open_files(const struct content *c)
{
        return c->nslots > 0 && !c->record.layout && !content_is_streamed(c);
}

struct large_read *large_read_new(struct content *c, uint64_t offset, uint64_t end,
                                  enum large_use use)
{
        ASSERT(offset < end && end <= c->record.size);
        if (!has_open_files(c))
                return NULL;
        struct large_read r = { .c = c,
                                .begin = offset,
                                .at = offset,
                                .end = end,
                                .requested = offset,
                                .window = READ_AHEAD_WINDOW };
        struct span x = span_at(&r, offset);
        int fd = descriptor_of(x);
        if (fd < 0)
                return NULL;
        r.direct = end - offset >= RECENT_UNIT && !is_cached(fd, x) &&
                   buffers_left(c->store->buffers) >= PIECES_TO_BEGIN &&
                   recent_bypasses(
                           recent_note(c->store->recent, c->slots[0].id.lo, offset, end - offset),
                           use == LARGE_COPIES);
        if (!r.direct && !(use == LARGE_TAKES_FILES && can_watch(x.slot)))
                return NULL;
        atomic_fetch_add(&c->store->stat_passed, r.direct);
        struct large_read *ret = malloc(sizeof(*ret));
        if (ret == NULL)
                return NULL;
        *ret = r;
        atomic_fetch_add(&c->store->direct_readers, r.direct);
        return ret;
}

static uint64_t window_end(const struct large_read *r)
{
        return MIN(r->end, r->at + content_window(r->c));
}

/* ---- past the page cache ---- */

static unsigned share_of(const struct large_read *r)
{
        struct store *s = r->c->store;
        return r->is_whole
                       ? PIECES_MAX
                       : buffers_share(s->buffers, r->nbuffers, atomic_load(&s->direct_readers));
}

/* Extends x to a run of at most `share` pieces, if the disk needs one. Returns the pieces. */
static unsigned extend(const struct large_read *r, const struct mountpath *disk, unsigned share,
                       struct span *x)
{
        if (!disk_may_seek(disk) || (r->requested == r->begin && !r->is_whole))
                return 1;
        unsigned count = 1, most = MIN(share, (unsigned)(disk_run_length(disk) / LARGE_IO_SIZE));
        uint64_t to = x->to;
        for (; count < most && to < x->slot->size && x->slot->offset + to < r->end; count++)
                to = span_at(r, x->slot->offset + to).to;
        if (to - x->from <= RUN_ABOVE)
                return 1;
        x->to = to;
        return count;
}

/* The size of the footer if the run x of `count` pieces is to include it, which saves a seek. It must fit into one buffer. */
static size_t footer_after(struct span x, unsigned count)
{
        const struct content_file *f = atomic_load(&x.slot->file);
        size_t n = content_file_footer_size(f);
        bool fits = count < LARGE_RUN_PIECES && x.to % LARGE_IO_SIZE + n <= LARGE_IO_SIZE;
        return count > 1 && x.to == x.slot->size && fits && content_file_is_unread(f) ? n : 0;
}

/* Removes such a footer from the run that has arrived, and that begins with x. */
static void take_footer(struct large_read *r, struct span x)
{
        uint64_t end = x.from;
        for (unsigned i = 0; i < r->arrived.count; i++)
                end += r->arrived.list[i].iov_len;
        if (end <= x.slot->size)
                return;
        struct iovec *last = &r->arrived.list[r->arrived.count - 1];
        last->iov_len -= (size_t)(end - x.slot->size);
        content_file_offer_footer(atomic_load(&x.slot->file),
                                  (char *)last->iov_base + last->iov_len);
        if (last->iov_len == 0) {
                buffers_give(r->c->store->buffers, last->iov_base);
                r->arrived.count--;
        }
}

/* All direct reads of one file share a descriptor. */
static struct shared_fd *source_for(struct large_read *r, struct shared_fd *file)
{
        if (r->source == NULL || r->source->buffered != file) {
                shared_fd_unref(r->source);
                r->source = large_io_open_direct(file);
        }
        return r->source != NULL ? r->source : file;
}

static bool start_read(struct large_read *r)
{
        struct span x = span_at(r, r->requested);
        unsigned share = share_of(r);
        if (r->nreads == PIECES_MAX || r->nbuffers >= share)
                return false;
        struct shared_fd *file = file_of(x);
        AUTO_MOUNTPATH struct mountpath *disk =
                file != NULL ? chunk_disk_enter(r->c->mp, x.slot->id) : NULL;
        if (disk == NULL ||
            (share < PIECES_TO_SEEK && disk_seeks(disk) && r->end - r->requested > RUN_ABOVE))
                return false;
        unsigned count = extend(r, disk, share, &x);
        bool delays_first_piece = count > 1 && r->at == r->begin && !r->is_whole;
        if (delays_first_piece || r->nbuffers + count > share)
                return false;
        struct handover *h = disk_read_start(disk, source_for(r, file), x.from,
                                             (size_t)(x.to - x.from) + footer_after(x, count),
                                             r->requested > r->at);
        if (h == NULL)
                return false;
        r->reads[(r->first + r->nreads++) % PIECES_MAX] = h;
        r->nbuffers += count;
        r->requested = x.slot->offset + x.to;
        return true;
}

static void start_reads(struct large_read *r)
{
        uint64_t window = content_window(r->c);
        if (content_reads_in_runs(
                    r->c)) /* a second run keeps a disk working that has no other readers */
                window = MAX(window, RUN_MAX + (content_disk_is_busy(r->c) ? 0 : LARGE_IO_SIZE));
        if (!r->is_whole)
                window = MIN(window, r->window);
        for (uint64_t end = MIN(r->end, r->at + window); r->requested < end;)
                if (!start_read(r))
                        break;
}

/* The window widens only while the reader waits for the disk, and only by what it has read. */
static bool finish_read(struct large_read *r, struct span x)
{
        if (r->nreads == 0)
                return false;
        if (!disk_is_done(r->reads[r->first])) {
                r->window = MIN(2 * r->window, READ_AHEAD_WINDOW + r->at - r->begin);
                start_reads(r);
        }
        r->arrived.count = r->nreturned = 0;
        AUTO_ERR struct err *e = disk_read_finish(r->reads[r->first], &r->arrived);
        r->first = (r->first + 1) % PIECES_MAX;
        r->nreads--;
        take_footer(r, x);
        return e == NULL;
}

static bool next_direct(struct large_read *r, struct span x, struct large_piece *ret)
{
        size_t n = (size_t)(x.to - x.from);
        buffers_give(r->c->store->buffers, r->buffer);
        r->nbuffers -= r->buffer != NULL;
        r->buffer = NULL;
        start_reads(r);
        if (r->nreturned == r->arrived.count && !finish_read(r, x))
                return false;
        ASSERT(r->arrived.list[r->nreturned].iov_len == n);
        r->buffer = r->arrived.list[r->nreturned++].iov_base;
        AUTO_ERR struct err *e =
                content_file_check(atomic_load(&x.slot->file), x.from, r->buffer, n);
        if (e != NULL)
                return false;
        atomic_fetch_add(&r->c->store->stat_verify_bytes, n);
        ret->mem = r->buffer + ((uint64_t)ret->file.offset - x.from);
        return true;
}

/* ---- through the page cache ---- */

/* Huge pages are only for a reader that goes on to the end of the file, because the kernel may then
 * read ahead by itself. */
static void load(struct large_read *r, struct span x, bool ahead)
{
        struct content_slot *s = x.slot;
        bool is_huge = x.from % LARGE_IO_SIZE == 0 && x.to - x.from >= RECENT_UNIT &&
                       r->end >= s->offset + s->size;
        struct shared_fd *file = is_huge ? file_of(x) : NULL;
        AUTO_MOUNTPATH struct mountpath *disk =
                file != NULL ? chunk_disk_enter(r->c->mp, s->id) : NULL;
        if (disk == NULL) {
                content_will_need(r->c, s->offset + x.from, x.to - x.from);
        } else if (!is_cached(file->fd, x)) {
                struct large_map **map = ahead ? &r->maps.ahead : &r->maps.due;
                if (*map == NULL && !ahead) /* it may be the same file */
                        *map = large_map_ref(r->maps.ahead);
                large_map_move(map, file, (int64_t)x.from);
                if (*map != NULL)
                        disk_load_huge(disk, s->id, file, *map, x.from, (size_t)(x.to - x.from),
                                       ahead);
        }
}

void large_maps_fini(struct large_maps *maps)
{
        large_map_unref(maps->due);
        large_map_unref(maps->ahead);
        *maps = (struct large_maps){ NULL, NULL };
}

/* x is the span that is due. */
static void load_window(struct large_read *r, struct span x)
{
        if (disk_seeks(r->c->mp)) { /* huge pages are read one at a time */
                struct read_ahead a = { .end = r->end,
                                        .requested = r->requested > r->begin ? r->requested : 0 };
                (r->is_whole ? content_read_ahead_at_once : content_read_ahead)(r->c, &a, r->at);
                r->requested = a.requested;
                return;
        }
        r->requested = MAX(r->requested, x.slot->offset + x.to);
        for (uint64_t end = window_end(r); r->requested < end;) {
                struct span later = span_at(r, r->requested);
                load(r, later, true);
                r->requested = later.slot->offset + later.to;
        }
        load(r, x, false);
        if (x.slot->offset + x.to >= r->end) /* a loop may free the reader, and should not unmap */
                large_maps_fini(&r->maps);
}

void large_read_ahead(struct content *c, struct read_ahead *a, struct large_maps *maps,
                      uint64_t offset)
{
        if (!has_open_files(c)) {
                content_read_ahead(c, a, offset);
                return;
        }
        struct large_read r = {
                .c = c, .at = offset, .end = a->end, .requested = a->requested, .maps = *maps
        };
        load_window(&r, span_at(&r, offset));
        a->requested = r.requested;
        *maps = r.maps;
}

bool large_read_caches(const struct content *c, uint64_t offset, uint64_t end, bool copies)
{
        return has_open_files(c) && end == c->record.size && end - offset >= RECENT_UNIT &&
               content_passing(c, offset, end - offset, copies) == 0;
}

struct err *large_read_verify(struct content *c, uint64_t offset, uint64_t end)
{
        struct large_read r = {
                .c = c, .at = offset, .end = end, .requested = offset, .is_whole = true
        };
        ASSERT(has_open_files(c) && end == c->record.size);
        struct err *e = NULL;
        while (e == NULL && r.at < end) {
                struct span x = span_at(&r, r.at);
                uint64_t length = x.slot->offset + x.to - r.at;
                load_window(&r, x);
                e = content_verify(c, r.at, length);
                r.at += length;
        }
        large_maps_fini(&r.maps);
        return e;
}

static bool next_cached(struct large_read *r, struct span x, struct large_piece *ret)
{
        load_window(r, x);
        AUTO_ERR struct err *e =
                content__verify_for_reader(r->c, r->at, (uint64_t)ret->file.length);
        ret->file.fd = e == NULL ? descriptor_of(x) : -1;
        return ret->file.fd >= 0;
}

bool large_read_next(struct large_read *r, struct large_piece *ret)
{
        ASSERT(r->at < r->end);
        struct span x = span_at(r, r->at);
        uint64_t length = MIN(x.slot->offset + x.to, r->end) - r->at;
        *ret = (struct large_piece){ .file = { -1, (int64_t)(r->at - x.slot->offset),
                                               (int64_t)length } };
        if (!(r->direct ? next_direct(r, x, ret) : next_cached(r, x, ret)))
                return false;
        r->at += length;
        return true;
}

unsigned large_read_whole(struct large_read *r, struct large_piece ret[static LARGE_WHOLE_PIECES])
{
        unsigned n = 0;
        ASSERT(r->direct);
        r->is_whole = true;
        if (buffers_for_read_ahead(r->c->store->buffers) <= (r->end - r->at) / LARGE_IO_SIZE)
                return 0;
        for (; r->at < r->end; n++) {
                if (n == LARGE_WHOLE_PIECES || !large_read_next(r, &ret[n]))
                        return 0;
                r->held[n] = r->buffer;
                r->buffer = NULL;
        }
        return n;
}

void large_read_free(struct large_read *r)
{
        if (r == NULL)
                return;
        for (unsigned i = 0; i < r->nreads; i++)
                disk_forget(r->reads[(r->first + i) % PIECES_MAX]);
        for (unsigned i = 0; i < LARGE_WHOLE_PIECES; i++)
                buffers_give(r->c->store->buffers, r->held[i]);
        for (unsigned i = r->nreturned; i < r->arrived.count; i++)
                buffers_give(r->c->store->buffers, r->arrived.list[i].iov_base);
        buffers_give(r->c->store->buffers, r->buffer);
        shared_fd_unref(r->source);
        large_maps_fini(&r->maps);
        atomic_fetch_sub(&r->c->store->direct_readers, r->direct);
        free(r);
}

/* ---- memory for one read ---- */

static void release_bulk(void *owner, char *p, size_t size)
{
        (void)owner, (void)size;
        bulk_give(p);
}

static void release_pooled(void *buffers, char *p, size_t size)
{
        (void)size;
        buffers_give(buffers, p);
}

static void release_allocated(void *owner, char *p, size_t size)
{
        (void)owner, (void)size;
        free(p);
}

static void release_window(void *store, char *p, size_t size)
{
        store_window_give(store, p, size);
}

/* Reused memory is preferred, because each fresh page costs a fault. */
static struct shared_memory *reused_memory(struct store *s, size_t size)
{
        if (size <= BULK_SIZE)
                return shared_memory_new(bulk_take(), size, release_bulk, NULL);
        char *p = size <= LARGE_IO_SIZE ? buffers_take_spare(s->buffers) : NULL;
        return shared_memory_new(p, size, release_pooled, s->buffers);
}

struct shared_memory *large_read_memory(struct store *s, size_t size)
{
        struct shared_memory *m = reused_memory(s, size);
        if (m != NULL)
                return m;
        return shared_memory_new(aligned_alloc(FILE_ALIGN, size), size, release_allocated, NULL);
}

struct shared_memory *large_read_bounded_memory(struct store *s, size_t size)
{
        struct shared_memory *m = reused_memory(s, size);
        if (m != NULL)
                return m;
        return shared_memory_new(store_window_take(s, size), size, release_window, s);
}
