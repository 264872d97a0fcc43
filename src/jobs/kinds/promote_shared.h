/* jobs/kinds/promote_shared.h (inside jobs): files that several targets see; promote_shared.c has the rules. Workers. */
#ifndef ORLOP_JOBS_KINDS_PROMOTE_SHARED_H
#define ORLOP_JOBS_KINDS_PROMOTE_SHARED_H

#include <sys/stat.h>

#include "jobs/core/kind.h"

#define JOB_PATH_MAX 4608u
#define JOB_FILE_TEXT 112u

/* A file that this target's part of a promote has found. */
struct job_found {
        struct str path, name;            /* absolute; of the object */
        char is[JOB_FILE_TEXT];           /* by job__file_text() */
        const struct cluster_node *owner; /* of the name; null: this target */
        bool elsewhere;                   /* out: the owner has the same file, and stores it */
        bool answered;  /* the owner has said whether it sees the file */
};
/* What tells a file from others. */
void job__file_text(const struct stat *st, char ret[static JOB_FILE_TEXT]);
/* Asks the owners of these files. They are nodes of snap. */
void job__ask_owners(struct job *j, const struct snapshot *snap, struct job_found *files, unsigned n);
/* What owners are asked. */
extern const struct job_route job__promote_routes[];
/* The directory of the previous file, which stays open because the next file is probably there too. Begins as all zero. */
struct job_last_dir {
        struct buf path; /* up to its final slash; empty while `fd` is not open */
        int fd;
};
/* Closes the directory. `d` can then be used again. */
void job__last_dir_close(struct job_last_dir *d);
/* promote.c: a file below the promote directory, no symbolic link followed on the way. Errors of a promote's source, NOT_FOUND.
 * `last` may be null. */
MUST_CHECK struct err *job__promote_stat(struct job_last_dir *last, const char *path, size_t n,
                                         struct stat *ret);
/* promote.c: appends this target's member of job_promote_preview(). TOO_LARGE beyond `max` bytes. */
MUST_CHECK struct err *job__promote_list(struct str source, bool recursive, size_t max, struct buf *out);

#define JOB_PROMOTE_FILES "/jobs/promote-files"
/* promote_preview.c: handles a message on that path. */
MUST_CHECK struct err *job__promote_files(struct jobs *js, struct str message, struct buf *out);

#endif
