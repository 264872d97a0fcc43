/* base/printable.c: see printable.h. */
#include "base/printable.h"

uint32_t printable_code_point(const char *p, size_t length)
{
        uint32_t c = (unsigned char)p[0] & (length == 1 ? 0x7fu : 0x7fu >> length);
        for (size_t i = 1; i < length; i++)
                c = c << 6 | ((unsigned char)p[i] & 0x3fu);
        return c;
}

size_t printable_length(struct str s)
{
        size_t length = (unsigned char)s.p[0] < 0x80 ? 1 : str_utf8_len(s);
        if (length == 0)
                return 0;
        uint32_t c = printable_code_point(s.p, length);
        bool is_control = c < 0x20 || (c >= 0x7f && c < 0xa0);
        bool moves_text = (c >= 0x2028 && c <= 0x202e) || (c >= 0x2066 && c <= 0x2069);
        return is_control || moves_text ? 0 : length;
}
