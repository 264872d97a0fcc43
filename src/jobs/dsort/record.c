/* jobs/dsort/record.c: members, records and their keys as bytes. Pure.
 *
 * A key is bytes that compare as what they stand for, so one comparison does for all algorithms. A shuffle is an order by
 * random keys that follow from the seed. */
#include "jobs/dsort/dsort.h"

#include <errno.h>
#include <math.h>

#include "base/digest.h"
#include "base/text.h"

/* ---- members and records as bytes ---- */

void dsort_member_add(struct buf *b, const struct dsort_member *m)
{
        buf_add_lstr(b, m->name);
        buf_add_varint(b, m->size);
        buf_add_varint(b, m->source);
        buf_add_varint(b, m->offset);
        buf_add_varint(b, m->mode);
        buf_add_varint(b, (uint64_t)MAX(m->mtime_s, 0));
}

struct err *dsort_member_next(struct str *members, struct dsort_member *ret)
{
        struct buf_reader r = buf_reader_of(*members);
        struct dsort_member m = { .name = buf_get_lstr(&r) };

        m.size = buf_get_varint(&r);
        m.source = (uint32_t)buf_get_varint(&r);
        m.offset = buf_get_varint(&r);
        m.mode = (uint32_t)buf_get_varint(&r);
        m.mtime_s = (int64_t)buf_get_varint(&r);
        if (r.bad)
                return err_new(ERR_CORRUPT, "dsort: a member ends early");
        *members = (struct str){ (const char *)r.p, (size_t)(r.end - r.p) };
        *ret = m;
        return NULL;
}

void dsort_record_head_add(struct buf *b, const struct dsort_record *r)
{
        buf_add_lstr(b, r->key);
        buf_add_lstr(b, r->shard);
        buf_add_varint(b, r->seq);
        buf_add_varint(b, r->n);
        buf_add_varint(b, r->size);
        buf_add_varint(b, r->list_size);
}

struct dsort_record dsort_record_head_read(struct buf_reader *r)
{
        struct dsort_record record = { .key = buf_get_lstr(r) };

        record.shard = buf_get_lstr(r);
        record.seq = (uint32_t)buf_get_varint(r);
        record.n = (uint32_t)buf_get_varint(r);
        record.size = buf_get_varint(r);
        record.list_size = buf_get_varint(r);
        return record;
}

/* ---- keys ---- */

static struct err *add_int(struct str text, struct buf *b)
{
        char copy[32], *end;
        long long v;

        errno = 0;
        if (!str_copy(copy, sizeof(copy), text) || text.n == 0)
                return err_new(ERR_INVALID, "sorting key \"" STR_FMT "\" is not an integer",
                               (int)MIN(text.n, 64), text.p);
        v = strtoll(copy, &end, 10);
        if (*end || errno)
                return err_new(ERR_INVALID, "sorting key \"%s\" is not an integer", copy);
        dsort_key_add_number(b, (uint64_t)v ^ (UINT64_C(1) << 63), 8);
        return NULL;
}

static struct err *add_float(struct str text, struct buf *b)
{
        char copy[400], *end;

        if (!str_copy(copy, sizeof(copy), text) || text.n == 0)
                return err_new(ERR_INVALID, "sorting key \"" STR_FMT "\" is not a number",
                               (int)MIN(text.n, 64), text.p);
        union {
                double number;
                uint64_t bits;
        } v = { .number = strtod(copy, &end) + 0.0 }; /* -0 is 0 */
        if (*end || isnan(v.number))
                return err_new(ERR_INVALID, "sorting key \"%s\" is not a number", copy);
        dsort_key_add_number(b, v.bits >> 63 ? ~v.bits : v.bits | (UINT64_C(1) << 63), 8);
        return NULL;
}

struct err *dsort_key_make(const struct dsort_spec *s, struct str shard, struct str name,
                           struct str content, struct buf *b)
{
        unsigned char md5[DIGEST_MAX];

        switch (s->order) {
        case DSORT_NAME:
                buf_adds(b, name);
                break;
        case DSORT_MD5:
                digest_of(DIGEST_MD5, name.p, name.n, md5);
                buf_add(b, md5, digest_size(DIGEST_MD5));
                break;
        case DSORT_SHUFFLE:
                dsort_key_add_number(
                        b, hash_xxh64(name.p, name.n, hash_xxh64(shard.p, shard.n, s->seed)), 8);
                break;
        case DSORT_NONE:
                break;
        case DSORT_CONTENT:
                if (s->key != DSORT_KEY_TEXT)
                        content = text_value(content); /* an editor puts a line's end behind it */
                if (s->key == DSORT_KEY_INT)
                        return add_int(content, b);
                if (s->key == DSORT_KEY_FLOAT)
                        return add_float(content, b);
                buf_adds(b, content);
                break;
        }
        return buf_err(b);
}
