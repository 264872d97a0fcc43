/* base/redact.c: see redact.h. */
#include "base/redact.h"

#include <stdbool.h>
#include <string.h>

static char *until(char *p, const char *end, const char *stops)
{
        while (p < end && strchr(stops, *p) == NULL)
                p++;
        return p;
}

/* p follows "://". */
static void redact_one(char *p, const char *end)
{
        const char *at = memrchr(p, '@', (size_t)(until(p, end, "/?") - p));
        bool value = false;
        if (at != NULL)
                memset(p, '*', (size_t)(at - p));
        for (p = until(p, end, "?"); p < end; p++) {
                if (value && *p != '&' && !(p + 1 == end && *p == ':'))
                        *p = '*';
                else
                        value = *p == '=';
        }
}

void redact_urls(char *text, size_t n)
{
        const char *end = text + n;
        for (char *p = text; (p = memmem(p, (size_t)(end - p), "http", 4)) != NULL;) {
                p += p + 4 < end && p[4] == 's' ? 5 : 4;
                if (end - p > 3 && memcmp(p, "://", 3) == 0)
                        redact_one(p + 3, until(p, end, " \"\\\n"));
        }
}
