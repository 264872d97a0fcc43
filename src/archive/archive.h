/* archive/archive.h: TAR, TGZ, TAR.LZ4 and ZIP as streams of members, read from and written to
 * wherever the caller keeps the bytes.
 *
 * Reader: the caller gives a positioned read; members come in the order of the archive, each with
 * its bytes. Writer: the caller gives a sink; bytes come in order. Index (archive/index.h): from a
 * member's name to its place, so that one member is one bounded read.
 *
 * A member is a regular file. Directories, links and devices are passed over; a link is never
 * followed. Who writes an empty member whose name ends in '/' makes a directory. A name is bytes as
 * they stand in the archive, but for old ZIPs, whose names become UTF-8 ("./a", "../a" and "/a"
 * too) and never a path here. One name may come twice: who looks one up wants the last, as tar -x
 * and Python do.
 *
 * Threads: a reader or writer belongs to one thread at a time; calls block as their callbacks do.
 * Errors: CORRUPT for what no tool could have written or what was cut off, UNSUPPORTED (encryption,
 * other compressions), TOO_LARGE for what passes a limit below, and what the callbacks say. After
 * an error only the free function may follow.
 *
 * Memory: of a reader 1 MiB at most, and for TAR.LZ4 two blocks as the file declares them (4 MiB
 * each at most); of a writer 4 MiB, and for ZIP its directory (ARCHIVE_DIRECTORY_MAX). */
#ifndef ORLOP_ARCHIVE_ARCHIVE_H
#define ORLOP_ARCHIVE_ARCHIVE_H

#include "base/buf.h"
#include "base/str.h"
#include "base/stream.h"

enum {
        ARCHIVE_NAME_MAX = 4096,          /* bytes of a member's name */
        ARCHIVE_HEAD_MAX = 1024 * 1024,   /* extended headers of one member (pax, GNU long names) */
        ARCHIVE_MEMBERS_MAX = 10000000,   /* of one archive */
        ARCHIVE_DIRECTORY_MAX = 64 << 20, /* bytes of a ZIP's directory that we write: about 700,000 members */
        ARCHIVE_TAR_END = 1024,           /* the zeros that end a TAR */
        ARCHIVE_RATIO_MAX = 100,          /* what is unpacked beyond ARCHIVE_RATIO_FROM may be so many times what was packed */
};
#define ARCHIVE_RATIO_FROM (256ull << 20)

enum archive_format { ARCHIVE_NONE, ARCHIVE_TAR, ARCHIVE_TGZ, ARCHIVE_TLZ4, ARCHIVE_ZIP };

/* By the end of a name, in any case: .tar, .tgz, .tar.gz, .tar.lz4, .zip; else ARCHIVE_NONE. */
enum archive_format archive_format_of_name(struct str name);
/* By a mime type or extension as clients write it: "application/zip", "tar", ".tgz"; else ARCHIVE_NONE. */
enum archive_format archive_format_of_mime(struct str mime);
/* By the first bytes (512 tell all formats apart); a gzip or LZ4 file is taken for a packed TAR. */
enum archive_format archive_format_of_magic(const void *p, size_t n);
/* Who packed what begins with these bytes, if that is not read here: "bzip2", "zstd" …; else
 * null. */
const char *archive_foreign_format(const void *p, size_t n);
/* ".tar", ".tgz", ".tar.lz4", ".zip"; "" for none. */
const char *archive_format_ext(enum archive_format f);

/* ---- reading ---- */

struct archive_source {
        /* Reads exactly n bytes at the offset; only what lies below `size` is asked for. */
        struct err *(*read)(void *arg, uint64_t offset, void *p, size_t n);
        void *arg;
        uint64_t size;
};

struct archive_member {
        struct str name;   /* the reader's, until the next call but archive_reader_read() */
        uint64_t size;     /* bytes of content */
        bool plain;        /* they lie as they are in the source: */
        uint64_t offset;   /* here */
        uint32_t mode;     /* permission bits */
        int64_t mtime_s;
};

struct archive_reader;
/* Begins to read. src is copied; its arg must outlive the reader. */
MUST_CHECK struct err *archive_reader_new(enum archive_format f, const struct archive_source *src, struct archive_reader **ret);
/* The same for a TAR whose source is memory: it is asked for what is needed, and nothing ahead. */
MUST_CHECK struct err *archive_reader_in_memory(const struct archive_source *src,
                                                struct archive_reader **ret);
/* The next member; what was not read of the one before is skipped. *ret_end: there is none, and *ret is not set.
 * The checksum of a compressed TAR is verified only at that end, so commit no result before it. */
MUST_CHECK struct err *archive_reader_next(struct archive_reader *r, struct archive_member *ret, bool *ret_end);
/* The next up to n bytes of the current member; *ret_n = 0 at its end. */
MUST_CHECK struct err *archive_reader_read(struct archive_reader *r, void *p, size_t n, size_t *ret_n);
/* Verifies the checksum of the current member of a ZIP, for a caller that takes a plain member from its offset. */
MUST_CHECK struct err *archive_reader_verify(struct archive_reader *r);
/* INVALID, with the remedy, if the reader has skipped a hard link. For callers whose result must have every file. */
MUST_CHECK struct err *archive_reader_check_links(const struct archive_reader *r);
/* Ends it. Null is fine. */
void archive_reader_free(struct archive_reader *r);

/* ---- writing ---- */


struct archive_writer;
/* Begins an archive. */
MUST_CHECK struct err *archive_writer_new(enum archive_format f, sink_fn *sink, void *arg, struct archive_writer **ret);
/* Goes on with an archive: the new one is the first *ret_keep bytes of src, then what the sink gets. (For packed TARs that is all of it, and some of it may come during this
 * call.) UNSUPPORTED: a ZIP with other bytes before it. INVALID: a TAR with members after its end marker. */
MUST_CHECK struct err *archive_writer_continue(enum archive_format f, const struct archive_source *src, sink_fn *sink, void *arg, uint64_t *ret_keep,
                                               struct archive_writer **ret);
/* Begins a member, whose size must be known. mode 0: 0644. INVALID: the name is empty or longer than ARCHIVE_NAME_MAX, or the member before is short. */
MUST_CHECK struct err *archive_writer_member(struct archive_writer *w, struct str name, uint64_t size, uint32_t mode, int64_t mtime_s);
/* Adds bytes of the member; more than announced is INVALID. */
MUST_CHECK struct err *archive_writer_write(struct archive_writer *w, const void *p, size_t n);
/* Ends the last member of a plain TAR, for a caller that adds the ARCHIVE_TAR_END zeros itself; only archive_writer_free() may follow. */
MUST_CHECK struct err *archive_writer_end_members(struct archive_writer *w);
/* Ends the archive; only archive_writer_free() may follow. */
MUST_CHECK struct err *archive_writer_finish(struct archive_writer *w);
/* Ends the writer; what was not finished is no archive. Null is fine. */
void archive_writer_free(struct archive_writer *w);

/* Appends the blocks that stand before a member's content in a TAR: for who sends the contents by another way. Behind each come zeros up to a multiple of 512 bytes; 1,024 zeros
 * end the archive. mode 0: 0644. */
void archive_tar_head(struct buf *b, struct str name, uint64_t size, uint32_t mode, int64_t mtime_s);
/* Writes an owner into the header that was appended last: texts of at most 32 bytes. */
void archive_tar_owner(struct buf *b, struct str user, struct str group);
/* The owner in the header before a member's content; borrowed. */
void archive_tar_owner_of(const char *content, struct str *ret_user, struct str *ret_group);
/* How many bytes archive_tar_head() appends. */
size_t archive_tar_head_size(struct str name, uint64_t size, int64_t mtime_s);

#define AUTO_ARCHIVE_READER __attribute__((cleanup(cleanup_archive_reader)))
#define AUTO_ARCHIVE_WRITER __attribute__((cleanup(cleanup_archive_writer)))
static inline void cleanup_archive_reader(struct archive_reader **r)
{
        archive_reader_free(*r);
}
static inline void cleanup_archive_writer(struct archive_writer **w)
{
        archive_writer_free(*w);
}

#endif
