/* archive/priv.h: what the files of this folder share. */
#ifndef ORLOP_ARCHIVE_PRIV_H
#define ORLOP_ARCHIVE_PRIV_H

#include "archive/ending.h"
#include "base/stream.h"

enum { TAR_BLOCK = 512 };

#define ARCHIVE_GZIP_MARK "orlop" /* the comment in the header of gzip members that we write */

/* Little-endian numbers. */
static inline uint16_t le16(const unsigned char *p)
{
        return (uint16_t)(p[0] | p[1] << 8);
}

static inline uint32_t le32(const unsigned char *p)
{
        return (uint32_t)le16(p) | (uint32_t)le16(p + 2) << 16;
}

static inline uint64_t le64(const unsigned char *p)
{
        return (uint64_t)le32(p) | (uint64_t)le32(p + 4) << 32;
}

/* ---- stream.c: a run of bytes read forward: the source itself, or what unpacks from it ---- */

/* Where unpacking can begin: `in` in the source, `out` in the unpacked run. */
struct archive__point {
        uint64_t in, out;
        unsigned char bits;   /* deflate: so many bits of the byte before `in` belong to the point */
        bool raw;             /* deflate: in the midst of a gzip member; LZ4: in the midst of a frame */
        unsigned char lz4_flags, lz4_block; /* of that frame */
        struct str window;    /* bytes before `out` that are needed; may be empty */
};

struct archive__stream {
        struct archive_source src;
        uint64_t in, in_end;    /* of src: next byte to take, end */
        uint64_t out;           /* offset of buf[at] in the run */
        uint64_t taken, made;   /* since the start: for the limit of the ratio */
        unsigned char *buf;     /* bytes that are ready: [at, n) */
        size_t at, n, cap, ahead;
        bool has_garbage;       /* the compressed data is followed by bytes that are not zero padding */
        struct err *(*fill)(struct archive__stream *s); /* makes the next bytes ready; none: the end. Null: the source as it is */
        void (*fini)(struct archive__stream *s);
        void *state;            /* of the unpacking */
        struct err *(*on_point)(void *arg, const struct archive__point *p); /* told of each place where one could begin; may be null */
        void *point_arg;
};
/* Bytes [from, to) of the source as they are. */
struct err *archive__stream_plain(struct archive__stream *s, const struct archive_source *src, uint64_t from, uint64_t to) MUST_CHECK;
/* What gunzips from the source, from a point (null: the start). raw deflate of a ZIP: archive__stream_deflate(). */
struct err *archive__stream_gzip(struct archive__stream *s, const struct archive_source *src, const struct archive__point *at) MUST_CHECK;
/* What inflates from bytes [from, to). */
struct err *archive__stream_deflate(struct archive__stream *s, const struct archive_source *src, uint64_t from, uint64_t to) MUST_CHECK;
/* What LZ4 frames hold. */
struct err *archive__stream_lz4(struct archive__stream *s, const struct archive_source *src, const struct archive__point *at) MUST_CHECK;
/* Ends it. All-zero is fine. */
void archive__stream_fini(struct archive__stream *s);
/* Up to n bytes; fewer only at the end. */
struct err *archive__stream_read(struct archive__stream *s, void *p, size_t n, size_t *ret_n) MUST_CHECK;
/* Exactly n bytes, or CORRUPT. */
struct err *archive__stream_read_full(struct archive__stream *s, void *p, size_t n) MUST_CHECK;
/* Passes n bytes over, or CORRUPT. */
struct err *archive__stream_skip(struct archive__stream *s, uint64_t n) MUST_CHECK;
/* Decompresses the rest of a compressed stream, which verifies its checksums. A plain stream is not read. */
struct err *archive__stream_verify(struct archive__stream *s) MUST_CHECK;
/* For the fills: up to n bytes of the source; 0 at the end. */
struct err *archive__stream_take(struct archive__stream *s, void *p, size_t n, size_t *ret_n) MUST_CHECK;

/* ---- the formats ---- */

/* How the bytes of a member are had again without reading what is before it. */
enum archive__how {
        HOW_PLAIN,   /* `size` bytes of the source (or of the unpacked run) at `offset` */
        HOW_DEFLATE, /* `packed` bytes of the source at `offset` inflate to them */
        HOW_HEADER,  /* a TAR header at `offset` begins the member: sparse */
        HOW_NOT,     /* encrypted, or packed in a way that we do not know */
};
struct archive__place {
        enum archive__how how;
        uint64_t offset;
        uint64_t packed;     /* HOW_HEADER: bytes of data and one; 0 if an older version made it */
        uint32_t crc;        /* CRC-32 of the content; ZIP only */
        bool has_crc;
};

struct archive__tar;
/* Reads members from a stream, which stays the caller's. */
struct err *archive__tar_new(struct archive__stream *s, struct archive__tar **ret) MUST_CHECK;
struct err *archive__tar_next(struct archive__tar *t, struct archive_member *ret, struct archive__place *ret_place, bool *ret_end) MUST_CHECK;
struct err *archive__tar_read(struct archive__tar *t, void *p, size_t n, size_t *ret_n) MUST_CHECK;
void archive__tar_free(struct archive__tar *t);
/* Where the next member's header would stand: after the last member's padding. Only after archive__tar_next() said the end. */
uint64_t archive__tar_end(const struct archive__tar *t);
/* As archive_reader_ending(). */
struct err *archive__tar_ending(struct archive__tar *t, enum archive_ending *ret) MUST_CHECK;
/* The name of the first hard link that was skipped, or STR_NONE. */
struct str archive__tar_hard_link(const struct archive__tar *t);

struct archive__zip;
struct err *archive__zip_new(const struct archive_source *src, struct archive__zip **ret) MUST_CHECK;
struct err *archive__zip_next(struct archive__zip *z, struct archive_member *ret, struct archive__place *ret_place, bool *ret_end) MUST_CHECK;
void archive__zip_free(struct archive__zip *z);

/* The directory as it is, where it begins, and how many entries it has. Before the first member is asked for. */
struct err *archive__zip_directory(struct archive__zip *z, struct buf *ret, uint64_t *ret_start, uint64_t *ret_count) MUST_CHECK;

/* ---- reader.c ---- */

/* The run of bytes that a TAR is, unpacked, from a point (null: the start). */
struct err *archive__run_open(enum archive_format f, const struct archive_source *src, const struct archive__point *at, struct archive__stream *ret) MUST_CHECK;
/* As archive_reader_next, with the place. */
struct err *archive__reader_next(struct archive_reader *r, struct archive_member *ret, struct archive__place *ret_place, bool *ret_end) MUST_CHECK;
/* Of a TAR that was read to its end: where the next member's header would stand, in the run of bytes. */
uint64_t archive__reader_end(const struct archive_reader *r);
/* Tells of all places where unpacking can begin; before the first member is read. */
void archive__reader_tell_points(struct archive_reader *r, struct err *(*on_point)(void *arg, const struct archive__point *p), void *arg);

/* ---- writing ---- */

/* pack.c: what goes in comes out of the sink, packed. */
enum archive__packing { PACK_NONE, PACK_GZIP, PACK_LZ4, PACK_DEFLATE };
struct archive__pack;
struct err *archive__pack_new(enum archive__packing how, sink_fn *sink, void *arg, struct archive__pack **ret) MUST_CHECK;
struct err *archive__pack_write(struct archive__pack *k, const void *p, size_t n) MUST_CHECK;
/* What follows can be unpacked without what was before. (LZ4's blocks always can.) */
struct err *archive__pack_flush(struct archive__pack *k) MUST_CHECK;
/* Ends the gzip member, frame or deflate stream; what follows is another one. */
struct err *archive__pack_end(struct archive__pack *k) MUST_CHECK;
/* Bytes that went in since the last flush or end. */
uint64_t archive__pack_since(const struct archive__pack *k);
void archive__pack_free(struct archive__pack *k);

/* tar_write.c: as archive_tar_head, for a type of entry: '0' a file, '5' a directory. */
void archive__tar_head(struct buf *b, char type, struct str name, uint64_t size, uint32_t mode,
                       int64_t mtime_s);

/* zip_write.c */
struct archive__zipper;
/* `written` bytes stand before what goes to the sink; `directory` has their entries already, `count` of them. */
struct err *archive__zipper_new(sink_fn *sink, void *arg, uint64_t written, struct str directory, uint64_t count, struct archive__zipper **ret) MUST_CHECK;
struct err *archive__zipper_member(struct archive__zipper *z, struct str name, uint64_t size, uint32_t mode, int64_t mtime_s) MUST_CHECK;
struct err *archive__zipper_write(struct archive__zipper *z, const void *p, size_t n) MUST_CHECK;
/* All bytes of the member came. */
struct err *archive__zipper_member_end(struct archive__zipper *z) MUST_CHECK;
struct err *archive__zipper_finish(struct archive__zipper *z) MUST_CHECK;
void archive__zipper_free(struct archive__zipper *z);

#endif
