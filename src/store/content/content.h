/* store/content/content.h (inside store): content files: immutable once finished, named by content id, verified by block
 * checksums that cover {content id, block number, data}. Format page: docs/format/content.md. Threads: any worker; a
 * writer or file belongs to one thread at a time, but reading from a finished file is free for all. */
#ifndef ORLOP_STORE_CONTENT_CONTENT_H
#define ORLOP_STORE_CONTENT_CONTENT_H

#include "base/stream.h"
#include "os/file.h"
#include "os/shared.h"
#include "store/object.h"

#define CONTENT_BLOCK (64u * 1024u) /* bytes per checksum */

struct content_dir; /* the content/, work/ and trash/ folders of one mountpath: descriptors and fan-out */
struct content_id {
        uint64_t hi, lo; /* random; never reused */
        /* Both are 0 unless the file is a guest: a chunk on another disk than its record. They are then the digests of the
         * two disks. Guests have a directory for each home, which content_each() and content_clean() leave out. */
        uint64_t disk, home;
};

/* Opens or makes the three folders below the mountpath's orlop/ directory. */
MUST_CHECK struct err *content_dir_open(int orlop_fd, struct content_dir **ret);
/* Ends it. */
void content_dir_close(struct content_dir *d);
/* A cleaning ends with CANCELLED soon after *stop became true. Borrowed until the close. */
void content_dir_stop_by(struct content_dir *d, const _Atomic bool *stop);
/* Replacements for file_open(), file_pread_full(), large_io_read() and file_will_need(). `arg` must outlive all open files. */
struct content_io {
        struct err *(*open)(void *arg, int dirfd, const char *path, int *ret_fd);
        struct err *(*pread)(void *arg, struct shared_fd *file, void *p, size_t n, int64_t offset);
        struct err *(*read_direct)(void *arg, struct shared_fd *file, struct read_buffer to,
                                   size_t n, int64_t offset);
        void (*will_need)(void *arg, struct content_id id, struct shared_fd *file, int64_t offset,
                          int64_t n);
        void *arg;
};
/* Has content_file_open() and the reads of its files use them. Call it before the first open. */
void content_dir_read_by(struct content_dir *d, struct content_io io);

/* What a content file says of itself, so that records can be rebuilt: an encoded record or chunk description. Opaque
 * bytes here, at most 8 KiB. */
struct content_writer;
/* A new file in work/ (or O_TMPFILE); size_hint -1 if unknown. */
MUST_CHECK struct err *content_writer_new(struct content_dir *d, int64_t size_hint, struct content_writer **ret);
/* The same with the `disk` and `home` of `place`. */
MUST_CHECK struct err *content_writer_new_at(struct content_dir *d, struct content_id place, int64_t size_hint, struct content_writer **ret);
/* Goes on with an unfinished file of work/ by its id, cut to `size` bytes: for appends that outlive requests. */
MUST_CHECK struct err *content_writer_resume(struct content_dir *d, struct content_id id, uint64_t size,
                                             struct content_writer **ret);
/* Appends bytes; checksums are computed as they pass. */
MUST_CHECK struct err *content_writer_write(struct content_writer *w, const void *p, size_t n);
/* Hints that the disk should take what the file has. */
void content_writer_write_back(struct content_writer *w);
/* Bytes so far, and the id that the file will have. */
uint64_t content_writer_size(const struct content_writer *w);
/* The bytes that the file system counts as used by the file. They lack buffered data, and include space that was
 * allocated ahead. */
uint64_t content_writer_allocated(const struct content_writer *w);
/* See content_writer_size. */
struct content_id content_writer_id(const struct content_writer *w);
/* Keeps the unfinished file for content_writer_resume at exactly this size (data and checksums synced unless fast) and
 * ends the writer whatever the outcome; after an error the sizes kept before are still good. */
MUST_CHECK struct err *content_writer_suspend(struct content_writer *w, bool fast);
/* Reads exactly n bytes of what was written so far, checked: for who must pass them on before it is finished. CORRUPT, IO. */
MUST_CHECK struct err *content_writer_read(struct content_writer *w, uint64_t offset, void *p, size_t n);
/* The file, and how much of the data it has by now, from its first byte on: less than was written while some is buffered. */
int content_writer_file(const struct content_writer *w, uint64_t *ret_size);
/* Whether content_writer_read() would write nothing first. */
bool content_writer_is_flushed(const struct content_writer *w);
/* Writes checksums and self-description, syncs unless fast, and gives the file its name in content/ (synced directory
 * too). Ends the writer whatever the outcome. */
MUST_CHECK struct err *content_writer_finish(struct content_writer *w, struct str self, bool fast);
/* A content that was finished or suspended is left alone by cleaning until this call, so that it is not taken for
 * garbage before its record is committed. The caller tells when the record that names it is durable, or that there will
 * be none. content_remove and content_work_remove imply it. */
void content_settled(struct content_dir *d, struct content_id id);
/* Has cleaning leave a content alone until content_settled(): for who needs one that no record names. Once. */
MUST_CHECK struct err *content_keep(struct content_dir *d, struct content_id id);
/* Whether a content waits for content_settled (or for its writer). */
bool content_in_flight(struct content_dir *d, struct content_id id);
/* Drops file and writer. Null is fine. */
void content_writer_abort(struct content_writer *w);

struct content_file; /* a finished content file, open */
/* Opens it, reads and checks its footer. `size` must be what the record says: else CORRUPT. NOT_FOUND. */
MUST_CHECK struct err *content_file_open(struct content_dir *d, struct content_id id, uint64_t size,
                                         struct content_file **ret);
/* What an open does about a footer that is not in the page cache. */
enum content_opening {
        CONTENT_CHECKED,  /* it waits for the footer */
        CONTENT_PASSING,  /* the same, but nothing is read of a file up to 256 KiB: see content_file_pass() */
        CONTENT_WHOLE,    /* nothing is read of a file that is not all cached: see content_file_pass_alone() */
        CONTENT_LAZY, /* the footer is not requested yet, because a long read may include it */
        CONTENT_DEFERRED, /* it starts to read the footer, and the first read of data checks it */
};
/* As content_file_open(), which uses CONTENT_CHECKED. */
MUST_CHECK struct err *content_file_open_as(struct content_dir *d, struct content_id id, uint64_t size,
                                            enum content_opening how, struct content_file **ret);
/* Starts to read the blocks of a range, all at once, and does not wait for them. */
void content_file_will_need(struct content_file *f, uint64_t offset, uint64_t length);
/* Waits until such a read has ended, successfully or not. The file may have been closed or removed. */
void content_await_read(struct content_dir *d, struct content_id id, int64_t offset, int64_t length);
/* As content_file_open with the size that the footer tells: for fsck, when the record is lost. */
MUST_CHECK struct err *content_file_open_any(struct content_dir *d, struct content_id id, struct content_file **ret);
/* Closes it. Null is fine. */
void content_file_close(struct content_file *f);
/* Whether something has written to the file since it was opened. Reads no disk. */
bool content_file_changed(const struct content_file *f);
/* The descriptor; data starts at offset 0. */
int content_file_fd(const struct content_file *f);
/* The same, for a caller that may keep a reference. */
struct shared_fd *content_file_shared_fd(const struct content_file *f);
/* Bytes of memory that the open file takes. */
size_t content_file_memory(const struct content_file *f);
/* Size of the data. */
uint64_t content_file_size(const struct content_file *f);
/* Reads the blocks of a range and checks them. CORRUPT names file and block. */
MUST_CHECK struct err *content_file_verify(struct content_file *f, uint64_t offset, uint64_t length);
/* Reads and checks; exactly n bytes. */
MUST_CHECK struct err *content_file_read(struct content_file *f, uint64_t offset, void *p, size_t n);
/* Opens a file of this size, reads as content_file_read(), and closes it. With p null, it only verifies. */
MUST_CHECK struct err *content_read_once(struct content_dir *d, struct content_id id, uint64_t size, uint64_t offset, void *p, size_t n);
/* Checks whole blocks that the caller has read from the descriptor. The file's last block may be short. */
MUST_CHECK struct err *content_file_check(struct content_file *f, uint64_t offset, const char *p, size_t n);
/* The stored CRC32C of a block, and the value from which it starts. */
MUST_CHECK struct err *content_file_sum(struct content_file *f, uint64_t block, uint32_t *ret_seed,
                                        uint32_t *ret_crc);
/* Reads exactly n bytes past the page cache, for a caller that has its own checksum. See large_io_read(). */
MUST_CHECK struct err *content_file_read_unchecked(struct content_file *f, uint64_t offset,
                                                   struct read_buffer to, size_t n);
/* Gives direct reads a second descriptor, until the file is closed. False: this call has not opened one. */
bool content_file_open_direct(struct content_file *f);
/* Whether the file has that descriptor. */
bool content_file_has_direct(const struct content_file *f);
/* Whether not even the footer has been read. */
bool content_file_is_unread(const struct content_file *f);
/* The bytes that follow the data. */
size_t content_file_footer_size(const struct content_file *f);
/* Takes a copy of those bytes, if they are intact. Otherwise they are read again when they are needed. */
void content_file_offer_footer(struct content_file *f, const char *footer);
/* The memory that content_file_pass() takes for a range. 0: the page cache has the range. */
size_t content_file_passing(const struct content_file *f, uint64_t offset, uint64_t length);
/* Reads and checks the blocks of a range by one read past the page cache, or (keep) through it.
 * `to` gets the first block from its start. */
MUST_CHECK struct err *content_file_pass(struct content_file *f, uint64_t offset, uint64_t length,
                                         bool keep, struct read_buffer to);
/* Whether nothing has been read yet, and a read of all data would include the footer. */
bool content_file_passes_whole(const struct content_file *f);
/* As content_file_pass() for all data of such a file, which no other thread uses. It needs no second descriptor. */
MUST_CHECK struct err *content_file_pass_alone(struct content_file *f, struct read_buffer to);
/* The self-description, in b: the replaced one if there is one. Only while the content_dir is open. */
MUST_CHECK struct err *content_file_self(struct content_file *f, struct buf *b);
/* The same for the footer of a copy. A long list of chunks, which does not fit there, is left out. */
MUST_CHECK struct err *content_file_self_for_copy(struct content_file *f, struct buf *b);
/* Replaces the self-description (after a rename): a file of its own beside the content, replaced atomically and
 * durably, never the content. NOT_FOUND. At most 1 MiB: TOO_LARGE. */
MUST_CHECK struct err *content_file_set_self(struct content_dir *d, struct content_id id, struct str self, bool fast);
/* Moves a content to trash/ (unlinked by the background). Absent is fine. */
MUST_CHECK struct err *content_remove(struct content_dir *d, struct content_id id);
/* Removes an unfinished content of work/ with its checksums. Absent is fine. */
MUST_CHECK struct err *content_work_remove(struct content_dir *d, struct content_id id);
/* Moves a finished content as it is into another directory of the same file system. Absent is fine. */
MUST_CHECK struct err *content_quarantine(struct content_dir *d, struct content_id id, int quarantine_fd);
/* Deletes at most `max` entries of trash/ that are older than min_age_ns. */
MUST_CHECK struct err *content_trash_empty(struct content_dir *d, int64_t min_age_ns, unsigned max, uint64_t *ret_files,
                                           uint64_t *ret_bytes);
/* Deletes trash/ and work/ entries older than min_age_ns (0: all), but for the work ids that `keep` wants, and those in
 * flight. The first call of keep comes after the list of unfinished contents was made, so what keep knows must be no
 * older than that call. */
MUST_CHECK struct err *content_clean(struct content_dir *d, int64_t min_age_ns,
                                     bool (*keep)(void *arg, struct content_id id), void *arg, uint64_t *ret_files,
                                     uint64_t *ret_bytes);
/* Calls fn for each finished content (in no order), with size and mtime of its file. */
MUST_CHECK struct err *content_each(struct content_dir *d,
                                    struct err *(*fn)(void *arg, struct content_id id, const struct stat *st),
                                    void *arg);
/* As content_each for those whose id begins with a byte of first..last. */
MUST_CHECK struct err *content_each_of(struct content_dir *d, unsigned first, unsigned last,
                                       struct err *(*fn)(void *arg, struct content_id id, const struct stat *st),
                                       void *arg);

/* As content_each() for the guests of one home. The IDs lack `disk`. */
MUST_CHECK struct err *content_each_guest(struct content_dir *d, uint64_t home,
                                          struct err *(*fn)(void *arg, struct content_id id, const struct stat *st), void *arg);
/* Whether there is such a guest. */
MUST_CHECK struct err *content_has_guests(struct content_dir *d, uint64_t home, bool *ret);
/* Calls fn for each home that has ever had a guest here. */
MUST_CHECK struct err *content_each_home(struct content_dir *d, struct err *(*fn)(void *arg, uint64_t home), void *arg);
/* Notes durably that guests of this home are about to be deleted while it is absent. */
MUST_CHECK struct err *content_mark_released(struct content_dir *d, uint64_t home);
/* Removes that mark. */
MUST_CHECK struct err *content_unmark_released(struct content_dir *d, uint64_t home);
/* False if the home has no such mark. Reads no disk. */
bool content_may_be_released(struct content_dir *d, uint64_t home);
/* How many names a finished content has. NOT_FOUND. */
MUST_CHECK struct err *content_links(struct content_dir *d, struct content_id id, unsigned *ret);
/* Gives a finished content a second id, by a hard link. Either can be removed without the other. The new one is in
 * flight, describes itself as a part until content_file_set_self(), and is durable after content_sync_name().
 * It has the `disk` and `home` of `place`. With `sync`, the data is synced first. */
MUST_CHECK struct err *content_link(struct content_dir *d, struct content_id id, struct content_id place, bool sync, struct content_id *ret);
/* Syncs the directory of a content. Ids with the same first byte share it, and so do the guests of a home. */
MUST_CHECK struct err *content_sync_name(struct content_dir *d, struct content_id id);

#endif
