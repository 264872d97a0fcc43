/* os/secret.c: see secret.h. */
#include "os/secret.h"

#include <string.h>
#include <unistd.h>

#include "base/text.h"
#include "os/file.h"

static void wipe(struct buf *b)
{
        if (b->p != NULL)
                explicit_bzero(b->p, b->n);
        buf_fini(b);
}

static struct err *read_stdin(size_t max, struct buf *b)
{
        char *p = buf_reserve(b, max + 1);
        if (p == NULL)
                return buf_err(b);
        for (size_t got = 1; got > 0 && b->n <= max; b->n += got)
                TRY(file_read(STDIN_FILENO, p + b->n, max + 1 - b->n, &got));
        return b->n > max ? err_new(ERR_TOO_LARGE, "standard input is longer than %zu bytes", max)
                          : NULL;
}

struct err *secret_read(const char *path, size_t max, struct buf *ret)
{
        __attribute__((cleanup(wipe))) struct buf raw = BUF_INIT, converted = BUF_INIT;
        bool from_stdin = strcmp(path, "-") == 0;
        struct str text;
        TRY(from_stdin ? read_stdin(max, &raw) : file_read_all(AT_FDCWD, path, max, &raw));
        TRY_WRAP(text_plain(buf_str(&raw), &converted, &text), "%s", path);
        text = text_value(text);
        if (text.n == 0)
                return err_new(ERR_INVALID, "%s is empty", from_stdin ? "standard input" : path);
        buf_adds(ret, text);
        return buf_err(ret);
}
