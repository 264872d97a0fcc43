/* mount/upload.c: a file that keeps nothing of an old object is sent in parts while it is written.
 *
 * Sent parts stay in the scratch file while its disk has room, so the program can read and change them, and a failed
 * upload can be repeated as one PUT. The first part always stays, because many formats write their header last. */
#include <fcntl.h>
#include <sys/statvfs.h>

#include "mount/priv.h"

#define PART_MIN ((uint64_t)8 << 20)
#define PARTS_PER_SIZE 1000u /* then the size doubles */
#define PARTS_MAX 10000u
#define IN_TRANSIT_MAX 4u
#define SCRATCH_RESERVE ((uint64_t)1 << 30)

enum part_state { PART_NEW, PART_SENDING, PART_SENT, PART_EVICTED, PART_REVISED };

struct upload {
        struct mount *m;
        struct orlop_upload *remote;
        int fd;
        unsigned parts; /* all later ones are PART_NEW */
        atomic_uint in_transit;
        atomic_bool stop;
        atomic_int error;
        struct orlop_error why; /* of `error` */
        _Atomic uint8_t states[PARTS_MAX];
};

struct part {
        struct pool_task task;
        struct upload *upload;
        unsigned index;
        struct byte_range range;
};

static uint64_t start_of(unsigned index)
{
        uint64_t size = PART_MIN << (index / PARTS_PER_SIZE);
        return (size - PART_MIN) * PARTS_PER_SIZE + size * (index % PARTS_PER_SIZE);
}

static unsigned index_at(uint64_t offset)
{
        unsigned first = 0;
        while (start_of(first + PARTS_PER_SIZE) <= offset)
                first += PARTS_PER_SIZE;
        return first +
               (unsigned)((offset - start_of(first)) / (PART_MIN << (first / PARTS_PER_SIZE)));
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
        LOCK_SCOPE(&m->lock);
        u->states[part->index] = error ? PART_REVISED : PART_SENT;
        if (error && !u->error) {
                u->why = why;
                u->error = error;
        }
        u->in_transit--;
        m->sending--;
        cond_broadcast(&m->changed);
}

static void wait_for(struct upload *u, unsigned in_transit)
{
        mount__commit();
        LOCK_SCOPE(&u->m->lock);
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
        *part = (struct part){ { .run = send_part }, u, index, { start_of(index), end } };
        u->states[index] = PART_SENDING;
        u->parts = MAX(u->parts, index + 1);
        u->in_transit++;
        u->m->sending++;
        if (!pool_submit(u->m->pool, POOL_UPLOAD, &part->task))
                send_part(&part->task);
        return 0;
}

/* The last part may be short, and may still grow, so only whole parts leave. */
bool mount__upload_evict(struct upload *u)
{
        bool freed = false;
        struct stat st;
        if (!u || u->error || fstat(u->fd, &st) != 0)
                return false;
        for (unsigned i = 1; i < u->parts && start_of(i + 1) <= (uint64_t)st.st_size; i++)
                if (u->states[i] == PART_SENT &&
                    fallocate(u->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)start_of(i),
                              (off_t)(start_of(i + 1) - start_of(i))) == 0) {
                        u->states[i] = PART_EVICTED;
                        freed = true;
                }
        return freed;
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
        u->fd = f->draft.fd;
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

int mount__upload_advance(struct file *f, const char *path, uint64_t start, uint64_t end)
{
        struct draft *d = &f->draft;
        struct statvfs disk;
        if (d->intent != DRAFT_REPLACES &&
            (f->inode->stored.kind != KIND_ABSENT || d->intent == DRAFT_APPENDS))
                return 0;
        for (unsigned i = index_at(start); start_of(i) < end; i++) {
                struct byte_range written = mount__ranges_next(&d->written, start_of(i));
                if (written.start > start_of(i) || written.end < start_of(i + 1))
                        continue;
                if (!d->upload)
                        d->upload = begin(f, path);
                if (!d->upload || d->upload->states[i] != PART_NEW)
                        continue;
                int error = start_part(d->upload, i, start_of(i + 1));
                if (error)
                        return mount__upload_is_evicted(d->upload, 0, UINT64_MAX) ? error : 0;
                if (fstatvfs(d->fd, &disk) == 0 &&
                    disk.f_bavail * disk.f_frsize <
                            MIN(SCRATCH_RESERVE, disk.f_blocks * disk.f_frsize / 2))
                        (void)mount__upload_evict(d->upload);
        }
        return 0;
}

void mount__upload_revise(struct upload *u, uint64_t start, uint64_t end)
{
        for (unsigned i = index_at(start); u && i < u->parts && start_of(i) < end; i++) {
                if (u->states[i] == PART_SENDING)
                        wait_for(u, 0);
                ASSERT(u->states[i] != PART_EVICTED);
                if (u->states[i] == PART_SENT)
                        u->states[i] = PART_REVISED;
        }
}

bool mount__upload_is_evicted(const struct upload *u, uint64_t start, uint64_t end)
{
        for (unsigned i = index_at(start); u && i < u->parts && start_of(i) < end; i++)
                if (u->states[i] == PART_EVICTED)
                        return true;
        return false;
}

uint64_t mount__upload_extent(const struct upload *u)
{
        return u ? start_of(u->parts) : 0;
}

bool mount__upload_make_room(struct upload *u)
{
        if (u)
                wait_for(u, 0);
        return mount__upload_evict(u);
}

static int send_rest(struct upload *u, uint64_t size, struct orlop_error *ret_error)
{
        int error = 0;
        for (unsigned i = 0; !error && start_of(i) < size; i++)
                if (u->states[i] == PART_NEW || u->states[i] == PART_REVISED)
                        error = start_part(u, i, MIN(size, start_of(i + 1)));
        wait_for(u, 0);
        if (!u->error)
                return error;
        *ret_error = u->why;
        return atomic_exchange(&u->error, 0); /* the next fsync() tries again */
}

int mount__upload_finish(struct file *f, const char *path, struct facts *ret,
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
                error = mount__errno(client_upload_complete(
                        u->remote, u->parts, d->intent == DRAFT_REPLACES ? "any" : EDIT_ABSENT,
                        custom, &info, ret_error));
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
