/* backend/common/ini.c: see ini.h. */
#include "backend/common/ini.h"

#include "base/text.h"

/* Returns false if the text has neither '=' nor ':'. */
static bool split(struct str text, struct ini_line *ret)
{
        size_t i = 0;
        while (i < text.n && text.p[i] != '=' && text.p[i] != ':')
                i++;
        ret->key = str_trim((struct str){ text.p, i });
        ret->value = str_trim(str_skip(text, i + 1));
        return i < text.n;
}

static struct err *read_lines(struct str rest, ini_fn *fn, void *arg)
{
        struct str section = STR_NONE;
        struct str last = STR(""); /* the key of the section's last setting that is not nested */
        ptrdiff_t last_indent = 0;
        for (unsigned number = 1; rest.n > 0; number++) {
                struct str raw = str_cut(&rest, '\n');
                struct str text = str_trim(raw);
                struct ini_line line = { .number = number, .section = section, .parent = STR("") };
                if (text.n == 0 || text.p[0] == '#' || text.p[0] == ';')
                        continue;
                if (last.n > 0 && text.p - raw.p > last_indent) {
                        line.parent = last;
                        if (!split(text, &line))
                                continue;
                } else if (text.p[0] == '[') {
                        ptrdiff_t end = str_find(text, ']');
                        if (end < 0)
                                return err_new(ERR_MALFORMED, "line %u: a section without its ']'",
                                               number);
                        section = line.section =
                                str_trim((struct str){ text.p + 1, (size_t)end - 1 });
                        line.is_header = true;
                        last = STR("");
                } else if (section.p == NULL) {
                        return err_new(ERR_MALFORMED, "line %u: a setting before the first section",
                                       number);
                } else if (split(text, &line)) {
                        last = line.key;
                        last_indent = text.p - raw.p;
                } else {
                        return err_new(ERR_MALFORMED, "line %u: expecting \"key = value\"", number);
                }
                TRY(fn(arg, &line));
        }
        return NULL;
}

struct err *ini_read(struct str text, ini_fn *fn, void *arg)
{
        AUTO_BUF struct buf converted = BUF_INIT;
        struct err *e = text_plain(text, &converted, &text);
        if (e == NULL)
                e = read_lines(text, fn, arg);
        if (converted.n > 0)
                explicit_bzero(converted.p, converted.n);
        return e;
}
