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

#define AUTO_WIPE __attribute__((cleanup(wipe)))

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

static struct err *add_value(const char *name, struct str raw, bool convert, struct buf *ret)
{
        AUTO_WIPE struct buf converted = BUF_INIT;
        struct str text = raw;
        if (convert)
                TRY_WRAP(text_plain(raw, &converted, &text), "%s", name);
        text = text_value(text);
        if (text.n == 0)
                return err_new(ERR_INVALID, "%s is empty", name);
        buf_adds(ret, text);
        return buf_err(ret);
}

static bool is_pem_or_blank(struct str raw)
{
        AUTO_WIPE struct buf converted = BUF_INIT;
        struct str text;
        AUTO_ERR struct err *e = text_plain(raw, &converted, &text);
        return e == NULL &&
               (text_value(text).n == 0 || str_find_str(text, STR("-----BEGIN ")) >= 0);
}

struct err *secret_read(const char *path, size_t max, struct buf *ret)
{
        AUTO_WIPE struct buf raw = BUF_INIT;
        bool from_stdin = strcmp(path, "-") == 0;
        TRY(from_stdin ? read_stdin(max, &raw) : file_read_all(AT_FDCWD, path, max, &raw));
        return add_value(from_stdin ? "standard input" : path, buf_str(&raw), true, ret);
}

struct err *secret_read_private(const char *path, size_t max, struct buf *ret)
{
        AUTO_WIPE struct buf raw = BUF_INIT;
        TRY(file_read_secret(path, max, &raw));
        return add_value(path, buf_str(&raw), true, ret);
}

struct err *secret_read_shared(const char *path, size_t max, struct buf *ret)
{
        AUTO_WIPE struct buf raw = BUF_INIT;
        TRY(file_read_secret(path, max, &raw));
        return add_value(path, buf_str(&raw), is_pem_or_blank(buf_str(&raw)), ret);
}
