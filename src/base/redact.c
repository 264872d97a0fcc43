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

/* A longer host at the end of a text is taken for a password whose '@' was cut off. */
#define HOST_MOST 128

static void cut(char *from, const char *to)
{
        memmove(from, to, strlen(to) + 1);
}

/* p is where the user or host of a link begins. */
static void cut_user(char *p)
{
        size_t n = strcspn(p, "/?# ");
        const char *colon = p[0] != '[' ? memchr(p, ':', n) : NULL;
        size_t digits = colon != NULL ? strspn(colon + 1, "0123456789") : 0;
        bool has_password = colon != NULL && (digits == 0 || colon + 1 + digits < p + n);
        const char *at = memrchr(p, '@', n);
        if (at == NULL &&
            has_password) /* the password has a character that should have been escaped */
                at = strrchr(p, '@');
        if (at != NULL)
                cut(p, at + 1);
        else if (p[n] == '\0' && n > HOST_MOST)
                *p = '\0';
}

void redact_links(char *text)
{
        size_t host = strcspn(text, "/ ");
        bool bare = text[host] == '/' && (host == 0 || text[host - 1] != ':');
        char *link = bare ? text : strstr(text, "://");
        if (link == NULL)
                return;
        if (bare)
                cut_user(text);
        for (char *p = link; (p = strstr(p, "://")) != NULL; p += 3)
                cut_user(p + 3);
        char *query = link + strcspn(link, "?#");
        const char *rest = strstr(query, " -> ");
        cut(query, rest != NULL ? rest : "");
}
