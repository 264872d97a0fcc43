/* flow/batch/code.c: see code.h. Whatever comes in is judged before it is used. */
#include "flow/batch/code.h"

#include "meta/name.h"
#include "net/rpc.h"

#define MEMBER_MAX 4096u
#define WHY_MAX 4096u

enum { ANSWER_SENT, ANSWER_FAILED, ANSWER_PLACE, ANSWER_PLACE_WITH_ID };
#define ANSWER_HAS_MTIME 0x80 /* is added to the kind of a found item */

static struct err *malformed(const char *what)
{
        return err_new(ERR_MALFORMED, "batch: %s", what);
}

void flow__batch_ask(struct buf *b, const struct batch_question *q)
{
        buf_add_u64(b, q->bid);
        buf_add_lstr(b, q->name);
        buf_add_lstr(b, q->member);
        buf_add_varint(b, q->start);
        buf_add_varint(b, (uint64_t)(q->length + 1));
}

struct err *flow__batch_asked(struct buf_reader *r, struct batch_question *ret)
{
        struct batch_question q = { .bid = buf_get_u64(r) };
        q.name = buf_get_lstr(r);
        q.member = buf_get_lstr(r);
        q.start = buf_get_varint(r);
        uint64_t length = buf_get_varint(r);
        if (r->bad)
                return malformed("the list of items is cut off");
        if (q.start > INT64_MAX || length > INT64_MAX)
                return malformed("range");
        if (q.member.n > MEMBER_MAX)
                return malformed("name of a member");
        TRY(object_stored_name_check(q.name));
        q.length = (int64_t)length - 1;
        *ret = q;
        return NULL;
}

void flow__batch_tell(struct buf *b, const struct batch_answer *a)
{
        int found = a->place.object_size == 0 ? ANSWER_SENT
                    : a->place.data_id != 0   ? ANSWER_PLACE_WITH_ID
                                              : ANSWER_PLACE;
        buf_addc(b, (char)(a->code != ERR_NONE ? ANSWER_FAILED : found | (a->mtime_ns != 0 ? ANSWER_HAS_MTIME : 0)));
        if (a->code != ERR_NONE) {
                buf_add_lstr(b, str_of(err_code_name(a->code)));
                buf_add_lstr(b, (struct str){ a->why.p, MIN(a->why.n, WHY_MAX) });
                return;
        }
        buf_add_varint(b, a->size);
        buf_add_u64(b, a->stamp.hlc);
        buf_add_u32(b, a->stamp.node);
        if (a->mtime_ns != 0)
                buf_add_u64(b, (uint64_t)a->mtime_ns);
        if (found == ANSWER_SENT)
                return;
        buf_add_varint(b, a->place.object_size);
        buf_add_varint(b, a->place.offset);
        buf_add_u64(b, a->place.layout);
        if (found == ANSWER_PLACE_WITH_ID)
                buf_add_u64(b, a->place.data_id);
}

struct err *flow__batch_told(struct buf_reader *r, struct batch_answer *ret)
{
        struct batch_answer a = { .code = ERR_NONE };
        uint8_t kind = buf_get_u8(r);
        bool has_mtime = kind & ANSWER_HAS_MTIME;
        kind &= (uint8_t)~ANSWER_HAS_MTIME;
        if (kind > ANSWER_PLACE_WITH_ID || (has_mtime && kind == ANSWER_FAILED))
                return malformed("answer");
        if (kind == ANSWER_FAILED) {
                struct str name = buf_get_lstr(r);
                a.why = buf_get_lstr(r);
                a.code = err_code_find(name.p ? name.p : "", name.n);
                if (a.code == ERR_NONE)
                        a.code = ERR_INTERNAL; /* of a newer program */
        } else {
                a.size = buf_get_varint(r);
                a.stamp.hlc = buf_get_u64(r);
                a.stamp.node = buf_get_u32(r);
                a.mtime_ns = has_mtime ? (int64_t)buf_get_u64(r) : 0;
        }
        if (kind >= ANSWER_PLACE) {
                a.place.object_size = buf_get_varint(r);
                a.place.offset = buf_get_varint(r);
                a.place.layout = buf_get_u64(r);
                a.place.data_id = kind == ANSWER_PLACE_WITH_ID ? buf_get_u64(r) : 0;
                if (a.place.offset >= a.place.object_size || a.size > a.place.object_size - a.place.offset)
                        return malformed("an item is outside its object");
        }
        if (r->bad || a.size > INT64_MAX || a.why.n > WHY_MAX)
                return malformed("the list of results is damaged");
        *ret = a;
        return NULL;
}

struct err *flow__batch_range(uint64_t start, int64_t length, uint64_t size, uint64_t *ret_offset, uint64_t *ret_length)
{
        if (length < -1 || (start > 0 && length == 0))
                return err_new(ERR_INVALID, "invalid range: start=%lu, length=%ld", (unsigned long)start, (long)length);
        bool all = start == 0 && length <= 0; /* an empty content has this range too */
        if (!all && (start >= size || (length > 0 && (uint64_t)length > size - start)))
                return err_new(ERR_RANGE, "range start=%lu, length=%ld is not satisfiable (size %lu)",
                               (unsigned long)start, (long)length, (unsigned long)size);
        *ret_offset = start;
        *ret_length = length > 0 ? (uint64_t)length : size - start;
        return NULL;
}
