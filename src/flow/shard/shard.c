/* flow/shard/shard.c: an object read as an archive.
 *
 * An archive is read in pieces of any size at any place; the store verifies blocks of 64 KiB. So the source keeps the last block: headers that lie close together cost one
 * verification. Large pieces go straight through. */
#include "flow/own/begin.h"
#include "flow/shard/cache.h"
#include "flow/work.h"

enum { BLOCK = 64 * 1024 };
#define RUN_AFTER ((uint64_t)512 << 10) /* bytes in order */
#define RUN_GROWTH 32u                  /* so many times more are expected to follow */
#define GAP_MAX ((uint64_t)256 << 10)   /* reading so much costs less than a seek */

/* A hard disk reads a shard in long runs while it is indexed or unpacked from start to end. */
static void request_run(struct flow_shard *s, uint64_t offset, size_t n)
{
        if (offset < s->run_to || offset - s->run_to > GAP_MAX) {
                s->run_from = offset;
                s->ahead = (struct read_ahead){ .end = 0 };
        }
        s->run_to = offset + n;
        if (offset - s->run_from < RUN_AFTER)
                return;
        s->ahead.end = offset + (offset - s->run_from) * RUN_GROWTH;
        content_read_ahead_at_once(s->object.content, &s->ahead, offset);
}

static struct err *read_object(struct flow_shard *s, uint64_t offset, void *p, size_t n)
{
        if (s->object.content != NULL && content_reads_in_runs(s->object.content))
                request_run(s, offset, n);
        struct err *e = flow_object_read(&s->object, offset, p, n);
        s->unreadable = s->unreadable || e != NULL;
        return e;
}

static struct err *load_block(struct flow_shard *s, uint64_t offset)
{
        uint64_t at = offset - offset % BLOCK;
        if (s->block_n > 0 && s->block_at == at)
                return NULL;
        if (s->block == NULL)
                s->block = malloc(BLOCK);
        if (s->block == NULL)
                return err_static(ERR_NO_MEMORY);
        size_t n = (size_t)MIN((uint64_t)BLOCK, s->source.size - at);
        s->block_n = 0;
        TRY(read_object(s, at, s->block, n));
        s->block_at = at;
        s->block_n = n;
        return NULL;
}

static struct err *source_read(void *arg, uint64_t offset, void *p, size_t n)
{
        struct flow_shard *s = arg;
        char *to = p;
        struct str mem = s->object.content != NULL ? content_mem(s->object.content) : STR_NONE;
        if (mem.p != NULL) {
                memcpy(p, mem.p + offset, n);
                return NULL;
        }
        if (flow_object_decrypts(&s->object)) /* the decrypting reader has its own buffer */
                return read_object(s, offset, p, n);
        while (n > 0) {
                if (offset % BLOCK == 0 && n >= BLOCK) {
                        size_t whole = n - n % BLOCK;
                        TRY(read_object(s, offset, to, whole));
                        offset += whole;
                        to += whole;
                        n -= whole;
                        continue;
                }
                size_t piece = MIN(n, BLOCK - (size_t)(offset % BLOCK));
                TRY(load_block(s, offset));
                memcpy(to, s->block + offset % BLOCK, piece);
                offset += piece;
                to += piece;
                n -= piece;
        }
        return NULL;
}

static struct err *foreign(const char *head, size_t n)
{
        return err_new(ERR_INVALID, "compressed with %s (expecting .tar, .tgz, .tar.lz4 or .zip)",
                       archive_foreign_format(head, n));
}

/* By what the client says, the name, or the first bytes. */
static struct err *find_format(struct flow_shard *s, struct str name, struct str mime)
{
        char head[512];
        size_t n = (size_t)MIN(s->source.size, (uint64_t)sizeof(head));
        s->format = mime.n > 0 ? archive_format_of_mime(mime) : archive_format_of_name(name);
        if (mime.n > 0 && s->format == ARCHIVE_NONE)
                return err_new(ERR_INVALID, "unknown archive mime \"" STR_FMT "\" (expecting .tar, .tgz, .tar.gz, .tar.lz4 or .zip)", STR_ARG(mime));
        if (s->format != ARCHIVE_NONE)
                return NULL;
        if (n > 0)
                TRY(source_read(s, 0, head, n));
        s->format = archive_format_of_magic(head, n);
        if (archive_foreign_format(head, n) != NULL)
                return foreign(head, n);
        return s->format != ARCHIVE_NONE ? NULL : err_new(ERR_INVALID, "\"" STR_FMT "\" is not an archive, judging by its name and its first bytes", STR_ARG(name));
}

static struct err *open_plain(struct node *n, const struct bucket *b, struct str name, struct str mime, const struct flow_open_options *o,
                              struct arena *a, struct flow_shard **ret)
{
        struct flow_shard *s = calloc(1, sizeof(*s));
        if (s == NULL)
                return err_static(ERR_NO_MEMORY);
        struct err *e = flow_open(n, b, name, o, a, &s->object);
        if (e == NULL) {
                s->source = (struct archive_source){ source_read, s, s->object.meta.size };
                e = find_format(s, name, mime);
        }
        if (e != NULL) {
                flow_shard_close(s);
                return e;
        }
        *ret = s;
        return NULL;
}

struct err *flow_shard_open_plain(struct node *n, const struct bucket *b, struct str name, struct str mime, struct arena *a, struct flow_shard **ret)
{
        return open_plain(n, b, name, mime, NULL, a, ret);
}

struct err *flow__archive_err(struct err *e, const struct flow_shard *s)
{
        return err_code(e) == ERR_CORRUPT && !s->unreadable ? err_recode(e, ERR_INVALID, "damaged archive") : e;
}

/* For an archive that is none of the format that its name tells: a download may have unpacked a
 * .tgz, a .tar may be packed. Takes e, which says what is wrong; the first bytes may know
 * better. */
static struct err *try_true_format(struct node *n, const struct bucket *b, struct str name,
                                   struct flow_shard *s, struct err *e)
{
        char head[512];
        size_t size = (size_t)MIN(s->source.size, (uint64_t)sizeof(head));
        struct err *unread = size > 0 ? source_read(s, 0, head, size) : NULL;
        enum archive_format f = unread == NULL ? archive_format_of_magic(head, size) : ARCHIVE_NONE;
        bool known = unread == NULL && archive_foreign_format(head, size) != NULL;
        err_free(unread);
        if (!known && (f == ARCHIVE_NONE || f == s->format))
                return e;
        err_free(e);
        if (known)
                return foreign(head, size);
        s->format = f;
        return flow__shard_index(n, b, name, s, &s->index);
}

struct err *flow_shard_open(struct node *n, const struct bucket *b, struct str name, struct str mime, struct arena *a, struct flow_shard **ret)
{
        return flow_shard_open_as(n, b, name, mime, NULL, a, ret);
}

struct err *flow_shard_open_as(struct node *n, const struct bucket *b, struct str name, struct str mime, const struct flow_open_options *o,
                               struct arena *a, struct flow_shard **ret)
{
        struct flow_shard *s;
        TRY(open_plain(n, b, name, mime, o, a, &s));
        struct err *e = flow__shard_index(n, b, name, s, &s->index);
        if (err_code(e) == ERR_CORRUPT && !s->unreadable && mime.n == 0)
                e = try_true_format(n, b, name, s, e);
        if (e != NULL) {
                e = flow__archive_err(e, s);
                flow_shard_close(s);
                return flow__object_err(e, b, name);
        }
        *ret = s;
        return NULL;
}

void flow_shard_close(struct flow_shard *s)
{
        if (s == NULL)
                return;
        archive_index_unref(s->index);
        flow_object_close(&s->object);
        free(s->block);
        free(s);
}
