/* store/large_read.c: see large_read.h. */
#include "store/large_read.h"

#include "os/buffers.h"
#include "store/cache.h"
#include "store/chunk/disks.h"
#include "store/disks/reads.h"
#include "store/recent.h"
#include "store/upload/upload.h"

#define PIECES_MAX 128u     /* the widest content_window() */
#define PIECES_TO_BEGIN 3u  /* with fewer buffers, the page cache reads further ahead */
#define WATCHED_MEMORIES 8u /* their page tables take at most 1/64 of the memory */

/* A reader belongs to one thread at a time. */
struct large_read {
        struct content *c;
        uint64_t at, end;
        uint64_t requested; /* the disk was asked for the bytes before this offset */
        bool direct;
        char *buffer;                   /* of the piece that was returned last */
        char *held[LARGE_WHOLE_PIECES]; /* of earlier pieces, for large_read_whole() */
        unsigned first, nreads;
        struct handover *reads[PIECES_MAX]; /* a ring: the direct reads from `at` to `requested` */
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

/* -1: the file cannot be opened, which content_read() reports. */
static int descriptor_of(struct span x)
{
        struct content_file *f = NULL;
        AUTO_ERR struct err *e = content__slot_file(x.slot, &f);
        return e == NULL ? content_file_fd(f) : -1;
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
                                  bool takes_files)
{
        ASSERT(offset < end && end <= c->record.size);
        if (!has_open_files(c))
                return NULL;
        struct large_read r = { .c = c, .at = offset, .end = end, .requested = offset };
        struct span x = span_at(&r, offset);
        int fd = descriptor_of(x);
        if (fd < 0)
                return NULL;
        r.direct = end - offset >= RECENT_UNIT && !is_cached(fd, x) &&
                   buffers_for_read_ahead(c->store->buffers) >= PIECES_TO_BEGIN &&
                   recent_note(c->store->recent, c->slots[0].id.lo, offset, end - offset);
        if (!r.direct && !(takes_files && can_watch(x.slot)))
                return NULL;
        atomic_fetch_add(&c->store->stat_passed, r.direct);
        struct large_read *ret = malloc(sizeof(*ret));
        if (ret != NULL)
                *ret = r;
        return ret;
}

static uint64_t window_end(const struct large_read *r)
{
        return MIN(r->end, r->at + content_window(r->c));
}

/* ---- past the page cache ---- */

static bool start_read(struct large_read *r)
{
        struct span x = span_at(r, r->requested);
        bool ahead = r->nreads > 0;
        if (r->nreads == PIECES_MAX || (ahead && buffers_for_read_ahead(r->c->store->buffers) == 0))
                return false;
        int fd = descriptor_of(x);
        AUTO_MOUNTPATH struct mountpath *disk =
                fd >= 0 ? chunk_disk_enter(r->c->mp, x.slot->id) : NULL;
        struct handover *h =
                disk != NULL ? disk_read_start(disk, fd, x.from, (size_t)(x.to - x.from), ahead)
                             : NULL;
        if (h == NULL)
                return false;
        r->reads[(r->first + r->nreads++) % PIECES_MAX] = h;
        r->requested = x.slot->offset + x.to;
        return true;
}

static bool next_direct(struct large_read *r, struct span x, struct large_piece *ret)
{
        size_t n = (size_t)(x.to - x.from);
        buffers_give(r->c->store->buffers, r->buffer);
        r->buffer = NULL;
        for (uint64_t end = window_end(r); r->requested < end;)
                if (!start_read(r))
                        break;
        if (r->nreads == 0)
                return false;
        AUTO_ERR struct err *e = disk_read_finish(r->reads[r->first], &r->buffer);
        r->first = (r->first + 1) % PIECES_MAX;
        r->nreads--;
        if (e == NULL)
                e = content_file_check(atomic_load(&x.slot->file), x.from, r->buffer, n);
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
        int fd = is_huge ? descriptor_of(x) : -1;
        AUTO_MOUNTPATH struct mountpath *disk = fd >= 0 ? chunk_disk_enter(r->c->mp, s->id) : NULL;
        if (disk == NULL)
                content_will_need(r->c, s->offset + x.from, x.to - x.from);
        else if (!is_cached(fd, x))
                disk_load_huge(disk, s->id, fd, x.from, (size_t)(x.to - x.from), ahead);
}

/* x is the span that is due. */
static void load_window(struct large_read *r, struct span x)
{
        r->requested = MAX(r->requested, x.slot->offset + x.to);
        for (uint64_t end = window_end(r); r->requested < end;) {
                struct span later = span_at(r, r->requested);
                load(r, later, true);
                r->requested = later.slot->offset + later.to;
        }
        load(r, x, false);
}

void large_read_ahead(struct content *c, struct read_ahead *a, uint64_t offset)
{
        if (!has_open_files(c)) {
                content_read_ahead(c, a, offset);
                return;
        }
        struct large_read r = { .c = c, .at = offset, .end = a->end, .requested = a->requested };
        load_window(&r, span_at(&r, offset));
        a->requested = r.requested;
}

bool large_read_caches(const struct content *c, uint64_t offset, uint64_t end)
{
        return has_open_files(c) && end == c->record.size && end - offset >= RECENT_UNIT &&
               content_passing(c, offset, end - offset) == 0;
}

struct err *large_read_verify(struct content *c, uint64_t offset, uint64_t end)
{
        struct large_read r = { .c = c, .at = offset, .end = end, .requested = offset };
        ASSERT(has_open_files(c) && end == c->record.size);
        while (r.at < end) {
                struct span x = span_at(&r, r.at);
                uint64_t length = x.slot->offset + x.to - r.at;
                load_window(&r, x);
                TRY(content_verify(c, r.at, length));
                r.at += length;
        }
        return NULL;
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
        buffers_give(r->c->store->buffers, r->buffer);
        free(r);
}

char *large_read_borrow(struct store *s)
{
        return buffers_take_spare(s->buffers);
}

void large_read_return(struct store *s, char *buffer)
{
        buffers_give(s->buffers, buffer);
}
