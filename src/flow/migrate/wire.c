/* flow/migrate/wire.c: see wire.h. Whatever comes in is judged before it is used. */
#include "flow/migrate/wire.h"

#include "meta/name.h"

void flow__coded_row_encode(const struct store_slice *s, struct buf *b)
{
        buf_add_lstr(b, s->name);
        buf_add_u64(b, s->write);
        buf_add_u64(b, s->stamp.hlc);
        buf_add_u32(b, s->stamp.node);
        buf_addc(b, s->deleted);
        buf_add_varint(b, s->size);
        buf_add_lstr(b, s->about);
}

struct err *flow__coded_row(struct buf_reader *page, bool *ret_any, struct store_slice *ret)
{
        *ret_any = page->p != page->end;
        if (!*ret_any)
                return NULL;
        ret->name = buf_get_lstr(page);
        ret->write = buf_get_u64(page);
        ret->stamp.hlc = buf_get_u64(page);
        ret->stamp.node = buf_get_u32(page);
        uint8_t deleted = buf_get_u8(page);
        ret->deleted = deleted != 0;
        ret->size = buf_get_varint(page);
        ret->about = buf_get_lstr(page);
        if (page->bad || deleted > 1 || ret->name.n == 0 || ret->name.n > OBJECT_NAME_MAX)
                return err_new(ERR_MALFORMED, "not a page of slices");
        return NULL;
}

void flow__coded_lacks_encode(bool may_return, struct buf *b)
{
        buf_addc(b, 0);
        buf_addc(b, may_return);
}

bool flow__coded_lacks_decode(struct str *page, bool *ret_may_return)
{
        if (page->n < 2 || page->p[0] != 0)
                return false;
        *ret_may_return = page->p[1] != 0;
        *page = str_skip(*page, 2);
        return true;
}
