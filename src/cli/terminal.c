/* cli/terminal.c: see terminal.h. */
#define CLI_OWN_TEXT
#include "cli/terminal.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/printable.h"

void cli__filter(char *text, size_t n)
{
        for (size_t i = 0; i < n;) {
                size_t length = printable_length((struct str){ text + i, n - i });
                if (length == 0)
                        text[i] = '?';
                i += MAX(length, (size_t)1);
        }
}

static bool is_terminal(FILE *f)
{
        static _Atomic int known[STDERR_FILENO + 1]; /* 0: not asked yet; listings print millions of lines */
        int fd = fileno(f);
        if (fd < 0 || fd > STDERR_FILENO)
                return isatty(fd);
        if (known[fd] == 0)
                known[fd] = isatty(fd) ? 1 : -1;
        return known[fd] > 0;
}

/* The text is formatted twice, once with the format's own control characters masked. Where the two differ, a control
 * character is the format's. */
int cli__vprint(FILE *f, const char *format, va_list ap)
{
        if (!is_terminal(f))
                return vfprintf(f, format, ap);
        char *masked = strdup(format), *text = NULL, *safe = NULL;
        va_list again;
        if (masked == NULL)
                return -1;
        cli__filter(masked, strlen(masked));
        va_copy(again, ap);
        int n = vasprintf(&text, format, ap);
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral" /* it has the conversions of `format` */
        int m = vasprintf(&safe, masked, again);
#pragma GCC diagnostic pop
        va_end(again);
        if (n >= 0 && m == n) {
                for (size_t i = 0, start = 0; i <= (size_t)n; i++) {
                        if (i < (size_t)n && text[i] == safe[i])
                                continue;
                        cli__filter(text + start, i - start);
                        start = i + 1;
                }
                fwrite(text, 1, (size_t)n, f);
        }
        free(n >= 0 ? text : NULL);
        free(m >= 0 ? safe : NULL);
        free(masked);
        return m == n ? n : -1;
}

int cli__print(FILE *f, const char *format, ...)
{
        va_list ap;
        va_start(ap, format);
        int n = cli__vprint(f, format, ap);
        va_end(ap);
        return n;
}

void cli__write_lines(const char *text, size_t n)
{
        if (!is_terminal(stdout)) {
                fwrite(text, 1, n, stdout);
                return;
        }
        for (size_t i = 0; i < n;) {
                size_t length = printable_length((struct str){ text + i, n - i });
                if (length > 0)
                        fwrite(text + i, 1, length, stdout);
                else
                        putchar(text[i] == '\n' || text[i] == '\t' ? text[i] : '?');
                i += MAX(length, (size_t)1);
        }
}
