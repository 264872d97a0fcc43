/* store/commit/staged.h (inside store): object data that waits for store_name_replace(). */
#ifndef ORLOP_STORE_COMMIT_STAGED_H
#define ORLOP_STORE_COMMIT_STAGED_H

#include "store/engine.h"
#include "store/chunk/joined.h"

/* Owned by one worker at a time. */
struct staged {
        struct mountpath *mp; /* of the file, held by mountpath_enter(); null: the data is in `small` */
        struct content_id id;
        struct joined joined; /* several files, in place of `id` */
        struct buf small;
        struct reservation space; /* of a repair: for `small` and for mirror copies, which the commit writes */
        bool lost;            /* store_stage_lost() */
        bool used;            /* a record refers to the file, or may do so after an I/O error */
};

#endif
