/* mount/upload.c: a file that keeps nothing of an old object is sent in parts while it is written.
 *
 * Sent parts stay in the scratch file while space is plentiful, so the program can read and change them, and a failed
 * upload can be repeated as one PUT. The first part stays, because many formats write their header last.
 *
 * An evicted part comes back only if the upload is completed, which a file that overwrites an object
 * must not do early. Such a file never evicts the headers that its writer is expected to complete:
 * HEADER bytes at its start, and at `draft.resumed`.
 *
 * An upload that cannot get the space for two parts is squeezed: its first part leaves too, and its
 * current part is cut short. Unlike S3, the native API has no minimum size for a part. */
#include <fcntl.h>

#include "mount/priv.h"

#define PART_MIN ((uint64_t)8 << 20)
#define PARTS_PER_SIZE 1000u /* then the size doubles */
#define PARTS_MAX 10000u
#define IN_TRANSIT_MAX 4u
#define CUT_UNIT ((uint64_t)4096) /* two parts must not share a disk block */
#define HEADER ((uint64_t)64 << 10)

enum part_state { PART_NEW, PART_SENDING, PART_SENT, PART_EVICTED, PART_REVISED };

struct upload {
        struct mount *m;
        struct file *file;
        struct orlop_upload *remote;
        int fd;
        unsigned parts; /* all later ones are PART_NEW */
        atomic_uint in_transit;
        atomic_bool stop;
        atomic_int error;
        struct orlop_error why; /* of `error` */
        _Atomic uint8_t states[PARTS_MAX];
        bool squeezed;
        uint64_t shortfall[PARTS_MAX + 1]; /* the bytes that were cut from all earlier parts */
};

struct part {
        struct pool_task task;
        struct upload *upload;
        unsigned index;
        struct byte_range range;
};

static uint64_t start_of(const struct upload *u, unsigned index)
{
        ASSERT(index <= PARTS_MAX);
        uint64_t size = PART_MIN << (index / PARTS_PER_SIZE);
        return (size - PART_MIN) * PARTS_PER_SIZE + size * (index % PARTS_PER_SIZE) -
               (u ? u->shortfall[index] : 0);
}

static unsigned index_at(const struct upload *u, uint64_t offset)
{
        unsigned low = 0;
        for (unsigned high = PARTS_MAX; high - low > 1;) {
                unsigned middle = (low + high) / 2;
                if (start_of(u, middle) <= offset)
                        low = middle;
                else
                        high = middle;
        }
        return low;
}

/* Makes an unsent part end at `end` or earlier. False: the largest file would no longer fit. */
static bool cut(struct upload *u, unsigned index, uint64_t end)
{
        ASSERT(index >= u->parts && end > start_of(u, index));
        uint64_t n = start_of(u, index + 1) - MIN(end, start_of(u, index + 1));
        if (start_of(u, PARTS_MAX) - n <= FILE_MAX)
                return false;
        for (unsigned i = index + 1; i <= PARTS_MAX; i++)
                u->shortfall[i] += n;
        return true;
}

static void send_part(struct pool_task *task)
{
        AUTO_FREE struct part *part = CONTAINER_OF(task, struct part, task);
        struct upload *u = part->upload;
        struct mount *m = u->m;
        struct body body = { .fd = u->fd, .ranges = &part->range, .n = 1 };
        struct backoff p = { .failures = 0 };
        struct orlop_error why = { .status = 0 };
        int error;
        mount__stop = &u->stop;
        do {
                error = mount__body_prepare(&body);
                if (!error)
                        error = mount__errno(client_upload_part(u->remote, part->index + 1,
                                                                &body.source, body.cksum, &why));
        } while (mount__again(m, &p, &error));
        mount__stop = NULL;
        MOUNT_SCOPE(m);
        u->states[part->index] = error ? PART_REVISED : PART_SENT;
        if (error && !u->error) {
                u->why = why;
                u->error = error;
        }
        u->in_transit--;
        m->sending--;
        mount__signal(&m->changed);
}

static void wait_for(struct upload *u, unsigned in_transit)
{
        mount__commit();
        MOUNT_SCOPE(u->m);
        while (u->in_transit > in_transit)
                (void)mount__wait_locked(u->m);
}

static int start_part(struct upload *u, unsigned index, uint64_t end)
{
        ASSERT(index < PARTS_MAX);
        wait_for(u, IN_TRANSIT_MAX - 1);
        if (u->error)
                return u->error;
        struct part *part = malloc(sizeof(*part));
        if (!part)
                return ENOMEM;
        *part = (struct part){ { .run = send_part }, u, index, { start_of(u, index), end } };
        u->states[index] = PART_SENDING;
        u->parts = MAX(u->parts, index + 1);
        u->in_transit++;
        u->m->sending++;
        if (!pool_submit(u->m->pool, POOL_UPLOAD, &part->task))
                send_part(&part->task);
        return 0;
}

static struct byte_range last_header(const struct draft *d)
{
        uint64_t start = d->resumed / CUT_UNIT * CUT_UNIT;
        return (struct byte_range){ start, start + HEADER };
}

/* Whether the writer is expected to return to a part, so that it has to stay. */
static bool stays(const struct upload *u, unsigned index, int64_t wanted)
{
        uint64_t start = start_of(u, index), end = start_of(u, index + 1);
        struct byte_range header = last_header(&u->file->draft);
        if (start < PART_MIN && !u->squeezed)
                return true;
        if (wanted == EVICT_ALL && !mount__draft_overwrites(u->file))
                return false;
        return start < HEADER || (start < header.end && end > header.start);
}

/* The end of the parts that may leave. The last part may still grow. The newest whole part stays if
 * possible, because archives return to the header of the member that they have just written. */
static unsigned evictable_end(const struct upload *u, int64_t wanted)
{
        if (!u || u->error)
                return 0;
        unsigned whole = MIN(u->parts, index_at(u, u->file->inode->size));
        return wanted == EVICT_ALL || whole == 0 ? whole : whole - 1;
}

static int64_t space_of(const struct upload *u, unsigned index)
{
        return (int64_t)mount__ranges_space(&u->file->draft.written, start_of(u, index),
                                            start_of(u, index + 1));
}

int64_t mount__upload_excess(const struct file *f, const struct quota_state *s)
{
        return mount__draft_overwrites(f) ? s->shortage : s->excess;
}

int64_t mount__upload_evict(struct upload *u, int64_t wanted)
{
        int64_t freed = 0;
        for (unsigned i = 0, end = evictable_end(u, wanted); i < end && freed < wanted; i++)
                if (u->states[i] == PART_SENT && !stays(u, i, wanted) &&
                    fallocate(u->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                              (off_t)start_of(u, i),
                              (off_t)(start_of(u, i + 1) - start_of(u, i))) == 0) {
                        u->states[i] = PART_EVICTED;
                        freed += space_of(u, i);
                }
        if (freed > 0)
                mount__scratch_freed(u->file, (uint64_t)freed);
        return freed;
}

/* Sends revised parts again, so that they can leave. A failure stays in the upload. */
static void resend(struct upload *u, int64_t wanted)
{
        int64_t sent = 0;
        for (unsigned i = 0, end = evictable_end(u, wanted); i < end && sent < wanted; i++)
                if (u->states[i] == PART_REVISED && !stays(u, i, wanted) &&
                    start_part(u, i, start_of(u, i + 1)) == 0)
                        sent += space_of(u, i);
}

/* A failure is kept in the upload, so that it is not tried again for each part. */
static struct upload *begin(struct file *f, const char *path)
{
        struct mount *m = f->m;
        struct backoff p = { .failures = 0 };
        struct upload *u = calloc(1, sizeof(*u));
        if (!u)
                return NULL;
        u->m = m;
        u->file = f;
        u->fd = f->draft.fd;
        /* The first header gets its own part, so that a squeeze can free the data after it. */
        if (mount__draft_overwrites(f) && mount__quota_is_bounded(m->quota) && cut(u, 0, HEADER))
                (void)cut(u, 1, PART_MIN);
        int error = mount__require_edits(m);
        if (!error) {
                do
                        error = mount__errno(
                                orlop_upload_begin(m->h, &m->o.bucket, path, &u->remote, &u->why));
                while (mount__again(m, &p, &error));
        }
        u->error = error;
        return u;
}

static bool can_upload(const struct file *f)
{
        return f->draft.intent == DRAFT_REPLACES ||
               (f->inode->stored.kind == KIND_ABSENT && f->draft.intent != DRAFT_APPENDS);
}

static bool is_written(const struct draft *d, unsigned index)
{
        struct byte_range written = mount__ranges_next(&d->written, start_of(d->upload, index));
        return written.start <= start_of(d->upload, index) &&
               written.end >= start_of(d->upload, index + 1);
}

int mount__upload_advance(struct file *f, const char *path, uint64_t start, uint64_t end)
{
        struct draft *d = &f->draft;
        if (!can_upload(f))
                return 0;
        for (unsigned i = index_at(NULL, start); !d->upload && start_of(NULL, i) < end; i++)
                if (is_written(d, i)) {
                        start = start_of(NULL, i); /* begin() can divide this part */
                        d->upload = begin(f, path);
                }
        for (unsigned i = index_at(d->upload, start); d->upload && start_of(d->upload, i) < end;
             i++) {
                if (d->upload->states[i] != PART_NEW || !is_written(d, i))
                        continue;
                int error = start_part(d->upload, i, start_of(d->upload, i + 1));
                if (error)
                        return mount__upload_is_evicted(d->upload, 0, UINT64_MAX) ? error : 0;
                struct quota_state s = mount__quota_state(f->m->quota);
                int64_t excess = mount__upload_excess(f, &s);
                resend(d->upload, excess - mount__upload_evict(d->upload, excess));
        }
        return 0;
}

void mount__upload_revise(struct upload *u, uint64_t start, uint64_t end)
{
        for (unsigned i = index_at(u, start); u && i < u->parts && start_of(u, i) < end; i++) {
                if (u->states[i] == PART_SENDING)
                        wait_for(u, 0);
                ASSERT(u->states[i] != PART_EVICTED);
                if (u->states[i] == PART_SENT)
                        u->states[i] = PART_REVISED;
        }
}

bool mount__upload_is_evicted(const struct upload *u, uint64_t start, uint64_t end)
{
        for (unsigned i = index_at(u, start); u && i < u->parts && start_of(u, i) < end; i++)
                if (u->states[i] == PART_EVICTED)
                        return true;
        return false;
}

uint64_t mount__upload_extent(const struct upload *u)
{
        return u ? start_of(u, u->parts) : 0;
}

static bool send_and_evict(struct upload *u, int64_t wanted)
{
        resend(u, wanted);
        wait_for(u, 0);
        return mount__upload_evict(u, wanted) > 0;
}

bool mount__upload_make_room(struct upload *u)
{
        return u && (send_and_evict(u, QUOTA_HEADROOM) || send_and_evict(u, EVICT_ALL));
}

/* Sends the parts from the first unsent one up to `end`, and ends the last of them there. */
static void send_up_to(struct upload *u, uint64_t end)
{
        while (start_of(u, u->parts) < end)
                if (!cut(u, u->parts, end) || start_part(u, u->parts, start_of(u, u->parts + 1)))
                        return;
}

bool mount__upload_squeeze(struct file *f, const char *path)
{
        struct draft *d = &f->draft;
        if (!path[0] || !can_upload(f) || d->written.n != 1 || d->written.v[0].start > 0 ||
            d->written.v[0].end < CUT_UNIT || f->inode->kind != KIND_FILE)
                return false;
        if (!d->upload)
                d->upload = begin(f, path);
        struct upload *u = d->upload;
        if (!u || u->error)
                return false;
        u->squeezed = true;
        uint64_t end = d->written.v[0].end / CUT_UNIT * CUT_UNIT;
        if (mount__draft_overwrites(f)) {
                send_up_to(u, MIN(end, last_header(d).start));
                send_up_to(u, MIN(end, last_header(d).end));
        }
        send_up_to(u, end);
        return send_and_evict(u, EVICT_ALL);
}

static int send_rest(struct upload *u, uint64_t size, struct orlop_error *ret_error)
{
        int error = 0;
        for (unsigned i = 0; !error && start_of(u, i) < size; i++)
                if (u->states[i] == PART_NEW || u->states[i] == PART_REVISED)
                        error = start_part(u, i, MIN(size, start_of(u, i + 1)));
        wait_for(u, 0);
        if (!u->error)
                return error;
        *ret_error = u->why;
        return atomic_exchange(&u->error, 0); /* the next fsync() tries again */
}

int mount__upload_finish(struct file *f, const char *path, const char *condition, struct facts *ret,
                         struct orlop_error *ret_error)
{
        struct draft *d = &f->draft;
        struct upload *u = d->upload;
        struct backoff p = { .failures = 0 };
        char mtime[TIME_TEXT];
        const char *custom[] = { mtime, NULL };
        struct orlop_info info = { .size = 0 };
        int error = u->remote ? send_rest(u, d->sent.size, ret_error) : ENOTSUP;
        if (error)
                return error;
        mount__time_text(d->sent.mtime_ns, mtime);
        do
                error = mount__errno(client_upload_complete(u->remote, u->parts, condition, custom,
                                                            &info, ret_error));
        while (mount__again(f->m, &p, &error));
        if (!error)
                u->remote = NULL;
        else if (p.failures == 0 || (error != ENOENT && error != EBUSY))
                return error;
        uint64_t etag = mount__facts_at(&info, path).etag;
        if (mount__head(f->m, path, ret, NULL) == 0 && mount__is_result(ret, &d->sent) &&
            (!etag || etag == ret->etag || !mount__is_ambiguous(f->m, ret)))
                return 0; /* also if only the response was lost */
        *ret = d->sent;
        ret->unmatched = true;
        return error;
}

void mount__upload_drop(struct draft *d)
{
        struct upload *u = d->upload;
        if (!u)
                return;
        u->stop = true;
        wait_for(u, 0);
        orlop_upload_abort(u->remote);
        free(u);
        d->upload = NULL;
}
