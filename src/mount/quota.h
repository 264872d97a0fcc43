/* mount/quota.h: the scratch space of all mounts that use one directory. Any thread. */
#ifndef ORLOP_MOUNT_QUOTA_H
#define ORLOP_MOUNT_QUOTA_H

#include "mount/mount.h"

/* What one file requires for progress: its first part, its current part, and concurrent writes. */
#define QUOTA_HEADROOM ((int64_t)32 << 20)

/* The kernel writes up to 1 MiB at once, which can touch one more block. */
#define QUOTA_WRITE_MAX ((int64_t)2 << 20)

struct quota;
struct quota_state {
        int64_t own, others; /* the bytes that this mount and the other mounts hold */
        int64_t allowed;     /* for all mounts together */
        int64_t excess;      /* if positive, so many bytes of sent parts should be freed */
        int64_t shortage;    /* the same for files that cannot get their parts back; <= excess */
        bool is_short;       /* less than QUOTA_HEADROOM is left, of `allowed` or of the disk */
        bool is_full;        /* the next write may not fit */
};

/* Returns an errno. An unusable directory is an error only with a limit or a reserve. */
int mount__quota_new(const struct mount_options *o, struct quota **ret);
/* All space must have been returned. Null is allowed. */
void mount__quota_free(struct quota *q);
/* Whether there is a limit or a reserve. */
bool mount__quota_is_bounded(const struct quota *q);
/* Measures the disk and the other mounts. */
struct quota_state mount__quota_state(struct quota *q);
/* Reserves n bytes if they are allowed, or if this mount then holds at most `guaranteed`. */
bool mount__quota_take(struct quota *q, uint64_t n, int64_t guaranteed);
/* Returns n reserved bytes. */
void mount__quota_return(struct quota *q, uint64_t n);
/* Takes the turn to use the headroom. False: another mount has it. */
bool mount__quota_begin_turn(struct quota *q);
/* Ends the turn, if this mount has it. */
void mount__quota_end_turn(struct quota *q);

#endif
