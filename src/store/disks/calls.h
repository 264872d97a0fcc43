/* store/disks/calls.h (inside store): writes to data files that stop waiting when their disk hangs.
 *
 * They run on a helper (handover.h). Each does what its namesake in content.h does, and returns
 * UNAVAILABLE once the disk counts as hung. The helper cleans up when the disk responds again.
 * The caller has entered the mountpath or its set. Threads: workers. */
#ifndef ORLOP_STORE_DISKS_CALLS_H
#define ORLOP_STORE_DISKS_CALLS_H

#include "store/engine.h"

/* See content_writer_new(). */
MUST_CHECK struct err *disk_writer_new(struct mountpath *mp, int64_t size_hint,
                                       struct content_writer **ret);
/* See content_writer_new_at(). */
MUST_CHECK struct err *disk_writer_new_at(struct mountpath *mp, struct content_id place,
                                          int64_t size_hint, struct content_writer **ret);
/* Has a writer bypass the page cache, unless the file is small or the disk is nearly full. size: -1 if unknown. */
void disk_writer_go_direct(struct mountpath *mp, struct content_writer *w, int64_t size);
/* See content_writer_write(). Copies the data. *w becomes null if the helper keeps the writer. */
MUST_CHECK struct err *disk_writer_write(struct mountpath *mp, struct content_writer **w,
                                         struct str data);
/* Writes the buffered data. *w becomes null if the helper keeps the writer. */
MUST_CHECK struct err *disk_writer_flush(struct mountpath *mp, struct content_writer **w);
/* See content_writer_finish(). */
MUST_CHECK struct err *disk_writer_finish(struct mountpath *mp, struct content_writer *w,
                                          struct str self, bool fast);
/* Creates, writes and finishes a file with one call of a helper. */
MUST_CHECK struct err *disk_write_file(struct mountpath *mp, struct str data, struct str self,
                                       bool fast, struct content_id *ret);
struct handover;
/* Starts a durable disk_writer_finish() on a helper, which decrements *open_files afterwards.
 * Null: nothing was done. */
struct handover *disk_writer_finish_start(struct mountpath *mp, struct content_writer *w,
                                          struct str self, _Atomic unsigned *open_files);
/* Waits for it, and frees h. */
MUST_CHECK struct err *disk_writer_finish_wait(struct handover *h);
/* See content_writer_abort(). */
void disk_writer_abort(struct mountpath *mp, struct content_writer *w);
/* See content_file_set_self(). */
MUST_CHECK struct err *disk_set_self(struct mountpath *mp, struct content_id id, struct str self,
                                     bool fast);
/* See content_link(). */
MUST_CHECK struct err *disk_link(struct mountpath *mp, struct content_id id,
                                 struct content_id place, bool sync, struct content_id *ret);
/* See content_links(). */
MUST_CHECK struct err *disk_links(struct mountpath *mp, struct content_id id, unsigned *ret);
/* See content_mark_released(). */
MUST_CHECK struct err *disk_mark_released(struct mountpath *mp, uint64_t home);
/* See content_sync_name(). */
MUST_CHECK struct err *disk_sync_name(struct mountpath *mp, struct content_id id);
/* See content_remove(). */
MUST_CHECK struct err *disk_remove(struct mountpath *mp, struct content_id id);
/* See content_writer_resume(). */
MUST_CHECK struct err *disk_writer_resume(struct mountpath *mp, struct content_id id, uint64_t size,
                                          struct content_writer **ret);
/* See content_writer_suspend(). */
MUST_CHECK struct err *disk_writer_suspend(struct mountpath *mp, struct content_writer *w,
                                           bool fast);
/* Resumes and finishes the file of an append. The file stays if the call is abandoned. */
MUST_CHECK struct err *disk_finish_append(struct mountpath *mp, struct content_id id, uint64_t size,
                                          struct str self);
/* See content_work_remove(). */
MUST_CHECK struct err *disk_work_remove(struct mountpath *mp, struct content_id id);
/* Verifies a data file and copies it under a new ID. `self` describes the copy. */
MUST_CHECK struct err *disk_copy(struct mountpath *from, struct content_id id, uint64_t size,
                                 struct mountpath *to, struct str self, bool fast,
                                 struct content_id *ret);

#endif
