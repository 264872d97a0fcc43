/* jobs/core/shorten.c: see shorten.h. */
#include "jobs/core/shorten.h"

#include <stdio.h>
#include <string.h>

#include "meta/name.h"

void job__shorten(char *to, size_t size, const char *text)
{
        size_t n = strlen(text), head = size / 3;
        if (n < size) {
                memcpy(to, text, n + 1);
                return;
        }
        const char *tail = text + n - (size - head - sizeof("..."));
        while (head > 0 && (text[head] & 0xc0) == 0x80) /* not inside a UTF-8 character */
                head--;
        while ((*tail & 0xc0) == 0x80)
                tail++;
        snprintf(to, size, "%.*s...%s", (int)head, text, tail);
}

void job__shorten_error(char *to, size_t size, const struct err *e)
{
        char text[2 * OBJECT_NAME_MAX + 512];
        job__shorten(to, size, err_text(e, text, sizeof(text)));
}
