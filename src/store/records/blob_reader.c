/* store/records/blob_reader.c: see blob_reader.h.
 *
 * Opening a file costs a third as much as the read, so a hash table keeps files open. Nothing is
 * evicted from it: a file that finds no slot is opened for each read, until all are closed. */
#include "store/records/blob_reader.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>

#include "base/hash.h"
#include "os/file.h"
#include "os/large_io.h"
#include "store/records/record.h"

#define PROBES 4u
#define SLOT_FREE 0u
#define SLOT_BUSY 1u /* one thread fills or empties it */

struct blob_file {
        /* SLOT_FREE, SLOT_BUSY, or an address whose offset counts the file's readers. */
        _Atomic uint64_t state;
        int fd, direct; /* direct is -1 if the file system refuses O_DIRECT */
};

struct blob_reader {
        int dirfd;
        unsigned count;
        struct blob_file files[];
};

struct err *blob_reader_new(const char *dir, unsigned descriptors, struct blob_reader **ret)
{
        unsigned count = MAX(descriptors / 2, 1u);
        AUTO_FREE struct blob_reader *b = calloc(1, sizeof(*b) + count * sizeof(b->files[0]));
        if (b == NULL)
                return err_static(ERR_NO_MEMORY);
        b->count = count;
        TRY(file_open_dir(AT_FDCWD, dir, &b->dirfd));
        *ret = b;
        b = NULL;
        return NULL;
}

static void close_file(struct blob_file *f)
{
        cleanup_fd(&f->fd);
        cleanup_fd(&f->direct);
}

void blob_reader_close_files(struct blob_reader *b)
{
        for (struct blob_file *f = b->files; f < b->files + b->count; f++) {
                uint64_t state = atomic_load(&f->state);
                if (state == SLOT_FREE || (state & BLOB_OFFSET_MASK) != 0 ||
                    !atomic_compare_exchange_strong(&f->state, &state, SLOT_BUSY))
                        continue;
                close_file(f);
                atomic_store(&f->state, SLOT_FREE);
        }
}

void blob_reader_free(struct blob_reader *b)
{
        if (b == NULL)
                return;
        blob_reader_close_files(b);
        cleanup_fd(&b->dirfd);
        free(b);
}

static struct blob_file *slot_of(struct blob_reader *b, uint64_t number, unsigned probe)
{
        return &b->files[(hash_mix(number) + probe) % b->count];
}

/* Counts the caller as a reader of the open file. Null: it is not open. */
static struct blob_file *join(struct blob_reader *b, uint64_t number)
{
        for (unsigned probe = 0; probe < PROBES; probe++) {
                struct blob_file *f = slot_of(b, number, probe);
                for (uint64_t state = atomic_load(&f->state); state >> BLOB_OFFSET_BITS == number;)
                        if (atomic_compare_exchange_weak(&f->state, &state, state + 1))
                                return f;
        }
        return NULL;
}

/* Moves the descriptors of `own` to a free slot, with the caller as its reader. Returns `own` if there is none. */
static struct blob_file *share(struct blob_reader *b, uint64_t number, struct blob_file *own)
{
        for (unsigned probe = 0; probe < PROBES; probe++) {
                struct blob_file *f = slot_of(b, number, probe);
                uint64_t state = SLOT_FREE;
                if (!atomic_compare_exchange_strong(&f->state, &state, SLOT_BUSY))
                        continue;
                f->fd = own->fd;
                f->direct = large_io_reopen(own->fd);
                atomic_store(&f->state, number << BLOB_OFFSET_BITS | 1);
                return f;
        }
        return own;
}

/* Returns a slot, or `own`, or null if the file cannot be opened. */
static struct blob_file *open_file(struct blob_reader *b, uint64_t number, struct blob_file *own)
{
        char name[32];
        (void)snprintf(name, sizeof(name), "%06" PRIu64 ".blob", number);
        AUTO_ERR struct err *e = file_open(b->dirfd, name, O_RDONLY, 0, &own->fd);
        if (e != NULL)
                return NULL;
        (void)posix_fadvise(own->fd, 0, 0, POSIX_FADV_RANDOM);
        return share(b, number, own);
}

/* Returns a null string if the value cannot be read. */
static struct str read_value(const struct blob_file *f, bool shared, const struct blob_read *r,
                             char *pages)
{
        int64_t offset = (int64_t)(r->address & BLOB_OFFSET_MASK);
        size_t n = RECORD_SMALL_HEAD + r->size, got = 0;
        bool direct = r->direct && !file_is_cached(f->fd, offset, (int64_t)n) &&
                      (shared ? f->direct >= 0 : large_io_set_direct(f->fd, true));
        size_t before = direct ? (size_t)offset % FILE_ALIGN : 0;
        AUTO_ERR struct err *e = file_pread(direct && shared ? f->direct : f->fd, pages,
                                            direct ? file_direct_room(before + n) : n,
                                            offset - (int64_t)before, &got);
        return e == NULL && got >= before + n ? (struct str){ pages + before, n } : STR_NONE;
}

char *blob_reader_read(struct blob_reader *b, struct str key, const struct blob_read *r)
{
        /* The build would otherwise clear this for each read. */
        __attribute__((uninitialized)) _Alignas(
                FILE_ALIGN) char pages[BLOB_READ_MAX + 2 * FILE_ALIGN];
        uint64_t number = r->address >> BLOB_OFFSET_BITS;
        struct blob_file own = { .fd = -1, .direct = -1 };
        ASSERT(r->size <= BLOB_READ_MAX && number != 0);
        struct blob_file *f = join(b, number);
        if (f == NULL && (f = open_file(b, number, &own)) == NULL)
                return NULL;
        struct str value = read_value(f, f != &own, r, pages), data;
        if (f == &own)
                close_file(f);
        else
                atomic_fetch_sub(&f->state, 1);
        if (value.p == NULL)
                return NULL;
        struct content_id id;
        AUTO_ERR struct err *e = record_small_decode(key, value, &id, &data);
        return e == NULL && content_id_eq(id, r->id) ? str_dup(data) : NULL;
}
