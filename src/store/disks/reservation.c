/* store/disks/reservation.c: see reservation.h. No other file changes mountpath.promised. */
#include "store/disks/reservation.h"

#include "store/disks/room.h"

/* A client that announces much and sends little must not block other writers. */
#define CLIENT_AHEAD_MAX ((uint64_t)8 << 20)

static const struct reservation *find(const struct reservation *r, const struct mountpath *disk)
{
        while (r != NULL && r->disk != disk)
                r = r->next;
        return r;
}

static struct reservation *find_to_change(struct reservation *r, const struct mountpath *disk)
{
        return (struct reservation *)find(r, disk);
}

static struct err *add_disk(struct reservation *r, struct mountpath *disk)
{
        if (r->disk == NULL)
                r->disk = disk;
        if (find(r, disk) != NULL)
                return NULL;
        struct reservation *more = malloc(sizeof(*more));
        if (more == NULL)
                return err_static(ERR_NO_MEMORY);
        *more = (struct reservation){ .purpose = r->purpose, .disk = disk, .next = r->next };
        r->next = more;
        return NULL;
}

static void promise(struct reservation *r, uint64_t bytes)
{
        r->bytes += bytes;
        r->promised += bytes;
        atomic_fetch_add(&r->disk->promised, bytes);
}

static void keep_at_most(struct reservation *r, uint64_t promised)
{
        if (r->promised <= promised)
                return;
        uint64_t before = atomic_fetch_sub(&r->disk->promised, r->promised - promised);
        ASSERT(before >= r->promised - promised);
        r->promised = promised;
}

/* ---- admission ---- */

static struct err *take_bytes(void *need)
{
        const struct space_need *n = need;
        return store__space_take(n->disk, n->bytes);
}

static struct err *take_for_client(struct reservation *r, uint64_t bytes)
{
        struct store *s = r->disk->store;
        if (bytes <= s->o.small_max && store__space_is_plenty(s)) {
                r->bytes += bytes; /* a promise would make all small writes share a cache line */
                return NULL;
        }
        /* An eviction frees all disks alike. */
        struct space_need need = { r->disk, bytes };
        uint64_t room = MIN(bytes, (uint64_t)INT64_MAX / STORE_MOUNTPATHS_MAX) * s->nmp;
        TRY(store__wait_for_room(s, room, take_bytes(&need), take_bytes, &need));
        promise(r, MIN(bytes, CLIENT_AHEAD_MAX));
        return NULL;
}

/* As much is removed afterwards, so one file may take half of the free space, also beyond the limit.
 * The last percent stays free for the database, however many replacements follow each other. */
static struct err *take_for_replacement(struct reservation *r, uint64_t bytes, bool first)
{
        struct fs_usage fs = { .avail = 0 };
        if (first)
                TRY(fs_usage(r->disk->orlop_fd, &fs));
        uint64_t room = MIN(fs.avail / 2, fs.avail - MIN(fs.avail, fs.total / 100));
        if (bytes + store__space_promised(r->disk) > room)
                TRY(store__space_take(r->disk, bytes));
        promise(r, bytes);
        return NULL;
}

/* Several mountpaths may be on one file system. */
static uint64_t needed_beside(const struct mountpath *disk, const struct space_need *needs,
                              unsigned n)
{
        uint64_t sum = 0;
        for (unsigned i = 0; i < n; i++)
                sum += needs[i].disk->dev == disk->dev ? needs[i].bytes : 0;
        return sum;
}

/* Sets *ret_spare to the least room that would be left on one of the measured disks. */
static struct err *check_repair(const struct space_need *needs, unsigned n, uint64_t *ret_spare)
{
        uint64_t spare = UINT64_MAX, room;
        for (unsigned i = 0; i < n; i++) {
                struct mountpath *disk = needs[i].disk;
                uint64_t needed = needed_beside(disk, needs, n);
                /* If the disk cannot be measured, the write reports why. */
                if (store__take_repair_credit(disk, needs[i].bytes) ||
                    !store__measure_repair_room(disk, &room))
                        continue;
                if (needed > room)
                        return store__refuse_repair(disk, room, needed);
                spare = MIN(spare, room - needed);
        }
        *ret_spare = spare;
        return NULL;
}

/* Measuring can block on a hung disk, so it precedes the lock. The result counts only if the repairs
 * that were admitted meanwhile would fit too. Otherwise the disks are measured again. */
struct err *reservation_take_all(struct reservation *r, const struct space_need *needs, unsigned n)
{
        ASSERT(r->purpose == SPACE_FOR_REPAIR && n > 0);
        struct store *s = needs[0].disk->store;
        for (unsigned i = 0; i < n; i++)
                TRY(add_disk(r, needs[i].disk));
        for (;;) {
                uint64_t before = atomic_load(&s->repairs_admitted), spare = 0;
                TRY(check_repair(needs, n, &spare));
                LOCK_SCOPE(&s->repairs_lock);
                if (atomic_load(&s->repairs_admitted) - before > spare)
                        continue;
                for (unsigned i = 0; i < n; i++) {
                        promise(find_to_change(r, needs[i].disk), needs[i].bytes);
                        atomic_fetch_add(&s->repairs_admitted, needs[i].bytes);
                }
                return NULL;
        }
}

struct err *reservation_cover(struct reservation *r, struct mountpath *disk, uint64_t bytes)
{
        if (reservation_has(r, disk, bytes))
                return NULL;
        bool first = r->disk == NULL;
        TRY(add_disk(r, disk));
        struct reservation *here = find_to_change(r, disk);
        bytes -= here->bytes;
        if (r->purpose == SPACE_FOR_REPAIR)
                return reservation_take_all(r, &(struct space_need){ disk, bytes }, 1);
        return r->purpose == SPACE_FOR_CLIENT ? take_for_client(here, bytes)
                                              : take_for_replacement(here, bytes, first);
}

static struct err *take_inode(void *disk)
{
        return store__space_take_inode(disk);
}

struct err *reservation_begin_file(const struct reservation *r, struct mountpath *disk)
{
        if (r->purpose != SPACE_FOR_CLIENT)
                return NULL;
        return store__wait_for_room(disk->store, 0, take_inode(disk), take_inode, disk);
}

void reservation_end_file(const struct reservation *r, struct mountpath *disk)
{
        if (r->purpose == SPACE_FOR_CLIENT)
                store__space_return_inode(disk);
}

bool reservation_has(const struct reservation *r, const struct mountpath *disk, uint64_t bytes)
{
        const struct reservation *here = find(r, disk);
        return bytes <= (here != NULL ? here->bytes : 0);
}

uint64_t reservation_room(const struct reservation *r, struct mountpath *disk)
{
        uint64_t room = 0;
        if (r->purpose != SPACE_FOR_REPAIR)
                return store__space_room(disk);
        return store__measure_repair_room(disk, &room) ? room : 0;
}

/* ---- use ---- */

/* The promise ends as the file system counts the bytes: later if they are buffered, and earlier if
 * the file has allocated space ahead. */
void reservation_spend(struct reservation *r, struct mountpath *disk, uint64_t bytes,
                       const struct content_writer *file)
{
        struct reservation *here = find_to_change(r, disk);
        if (here == NULL)
                return;
        here->bytes -= MIN(bytes, here->bytes);
        uint64_t end = here->bytes + (file != NULL ? content_writer_size(file) : 0);
        uint64_t allocated = file != NULL ? content_writer_allocated(file) : 0;
        keep_at_most(here, end - MIN(end, allocated));
}

void reservation_end(struct reservation *r)
{
        keep_at_most(r, 0);
        for (struct reservation *more = r->next, *next; more != NULL; more = next) {
                next = more->next;
                keep_at_most(more, 0);
                free(more);
        }
        *r = (struct reservation){ .purpose = r->purpose };
}
