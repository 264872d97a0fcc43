/* meta/edit.c: see edit.h. */
#include "meta/edit.h"

#include <endian.h>

static struct err *begin_range(struct edit_parser *p)
{
        uint64_t offset = le64toh(p->header.offset_le), length = le64toh(p->header.length_le);
        if (length == 0 || offset < p->offset || offset > p->size || length > p->size - offset)
                return err_new(ERR_INVALID,
                               "edit: a range is empty, out of order, or beyond edit-size");
        p->offset = offset;
        p->left = length;
        p->header_bytes = 0;
        return NULL;
}

struct err *edit_parse(struct edit_parser *p, struct str bytes)
{
        while (bytes.n > 0) {
                size_t n =
                        MIN(bytes.n, p->left > 0 ? p->left : sizeof(p->header) - p->header_bytes);
                if (p->left > 0) {
                        TRY(p->write(p->arg, p->offset, (struct str){ bytes.p, n }));
                        p->offset += n;
                        p->left -= n;
                } else {
                        memcpy((char *)&p->header + p->header_bytes, bytes.p, n);
                        p->header_bytes += n;
                        if (p->header_bytes == sizeof(p->header))
                                TRY(begin_range(p));
                }
                bytes = str_skip(bytes, n);
        }
        return NULL;
}

struct err *edit_parse_end(const struct edit_parser *p)
{
        return p->left > 0 || p->header_bytes > 0
                       ? err_new(ERR_INVALID, "edit: the body ends inside a range")
                       : NULL;
}
