/* store/disks/reservation.h (inside store): space that a writer may use, but has not written yet.
 *
 * A writer of object data is admitted by taking a reservation. Other writers count the reserved
 * bytes as used. The purpose decides how full the disk may get (docs/design/store.md#space).
 *
 * Set only `purpose` in a new reservation, and end it with reservation_end(). One thread at a time
 * owns a reservation. Calls that admit bytes may measure a disk, which the caller has entered. An
 * event loop may reserve only for a client, and gets NO_SPACE instead of a measurement. Other
 * threads wait while cached data is evicted for a client, and can get OVERLOAD (store/waits.h). */
#ifndef ORLOP_STORE_DISKS_RESERVATION_H
#define ORLOP_STORE_DISKS_RESERVATION_H

#include "store/store.h"

struct mountpath;
struct content_writer;

struct reservation {
        enum space_purpose purpose;
        struct mountpath *disk;   /* null: nothing was reserved yet */
        uint64_t bytes;           /* the writer may write so many without another admission */
        uint64_t promised;        /* this reservation's part of disk->promised */
        struct reservation *next; /* the same writer's reservation on another disk */
};

struct space_need {
        struct mountpath *disk;
        uint64_t bytes;
};

/* Admits the next `bytes` on a disk, unless they are reserved already. A client keeps at most 8 MiB
 * of them, so it must call this again before each write. NO_SPACE, with the numbers. */
MUST_CHECK struct err *reservation_cover(struct reservation *r, struct mountpath *disk,
                                         uint64_t bytes);
/* Reserves more space for a repair on several different disks: on all of them, or on none. This
 * never waits for space. NO_SPACE, with the numbers. */
MUST_CHECK struct err *reservation_take_all(struct reservation *r, const struct space_need *needs,
                                            unsigned n);
/* Admits a file that the caller creates next. On success, reservation_end_file() must follow the
 * attempt. Only a client is refused here, because the others stop earlier or replace a file. NO_SPACE. */
MUST_CHECK struct err *reservation_begin_file(const struct reservation *r, struct mountpath *disk);
/* See reservation_begin_file(). */
void reservation_end_file(const struct reservation *r, struct mountpath *disk);
/* Whether so many bytes are reserved on the disk. */
bool reservation_has(const struct reservation *r, const struct mountpath *disk, uint64_t bytes);
/* Measures how many more bytes this purpose could reserve on the disk, or 0 if the disk has failed. */
uint64_t reservation_room(const struct reservation *r, struct mountpath *disk);
/* Uses up `bytes`, which have just been written to `file` on the disk. Bytes that are still in the
 * file's buffer stay promised until a later call, such as one with a null file. A null
 * reservation is fine. */
void reservation_spend(struct reservation *r, struct mountpath *disk, uint64_t bytes,
                       const struct content_writer *file);
/* Returns the unused space on all disks. The reservation keeps its purpose, and can be used again. */
void reservation_end(struct reservation *r);
#define AUTO_RESERVATION __attribute__((cleanup(reservation_end)))

#endif
