/* jobs/dsort/map.c: external key maps: which record belongs into shards of which template, by regular expressions over
 * its first member's name. A record must match exactly one. Pure.
 *
 * Expressions are searched anywhere in the name; most are plain names, which are compared without the machine. */
#include "base/regex.h"
#include "base/text.h"
#include "jobs/dsort/dsort.h"

struct pattern {
        struct str text;  /* without re: as it is, a dot stands for any byte */
        struct regex *re; /* null: a plain name */
        unsigned of; /* template */
};
struct dsort_map {
        struct pattern *list;
        unsigned n;
        struct selection *of; /* the names of each template */
        unsigned nof;
};

/* ---- the map's text ---- */

/* Cuts the next cell off a line. */
static struct str next_cell(struct str *line, struct str separator)
{
        ptrdiff_t at = str_find_str(*line, separator);
        struct str cell = *line;

        if (separator.n == 1)
                return text_cell(line, separator.p[0]);
        cell.n = at >= 0 ? (size_t)at : cell.n;
        *line = str_skip(*line, at >= 0 ? cell.n + separator.n : cell.n);
        return cell;
}

/* Spreadsheets end all lines with as many separators as the longest has. */
static bool has_more(struct str line, struct str separator)
{
        while (line.n > 0)
                if (str_trim(next_cell(&line, separator)).n > 0)
                        return true;
        return false;
}

/* The line is changed where its cells stand in quotes. */
static struct err *add_line(const struct dsort_spec *s, struct str line, json_t *map)
{
        struct str whole = line, regex = next_cell(&line, s->ekm_separator),
                   to = str_trim(next_cell(&line, s->ekm_separator));
        char key[1024];
        json_t *list;

        bool more = has_more(line, s->ekm_separator);
        if (to.n == 0 || more) {
                bool blank = to.n == 0 && !more && str_trim(regex).n == 0;
                if (s->malformed_line == DSORT_ABORT && !blank)
                        return err_new(ERR_INVALID,
                                       "malformed line in external key map: " STR_FMT
                                       " (expecting an expression, the separator \"" STR_FMT
                                       "\" and a template of shards)",
                                       STR_ARG(whole), STR_ARG(s->ekm_separator));
                return NULL;
        }
        if (!str_copy(key, sizeof(key), to))
                return err_new(ERR_INVALID, "external key map: a template of %zu bytes", to.n);
        list = json_object_get(map, key);
        if (!list) {
                list = json_array();
                if (json_object_set_new(map, key, list))
                        return err_static(ERR_NO_MEMORY);
        }
        if (json_array_append_new(list, json_stringn(regex.p, regex.n)))
                return err_new(ERR_INVALID, "external key map: a line that is not UTF-8");
        return NULL;
}

static struct err *add_lines(const struct dsort_spec *s, struct str text, json_t *map)
{
        AUTO_BUF struct buf room = BUF_INIT, own = BUF_INIT;
        struct str line;

        TRY_WRAP(text_plain(text, &room, &text), "external key map");
        buf_adds(&own, text);
        TRY(buf_err(&own));
        for (struct str rest = buf_str(&own); text_line(&rest, &line);)
                TRY(add_line(s, str_trim(line), map));
        return NULL;
}

struct err *dsort_map_read(const struct dsort_spec *s, struct str text, json_t **ret)
{
        AUTO_JSON json_t *map = NULL;
        struct err *e = json_parse_file(text, text.n, &map);

        if (!e && json_is_object(map)) {
                *ret = json_incref(map);
                return NULL;
        }
        if (str_find_str(s->ekm_url, STR(".json")) >= 0)
                return e ? err_wrap(e, "external key map")
                         : err_new(ERR_INVALID, "external key map: expecting an object");
        json_decref(map);
        map = json_object();
        struct err *of_lines = map ? add_lines(s, text, map) : err_static(ERR_NO_MEMORY);
        if (e && of_lines && str_starts(text_value(text), STR("{"))) { /* JSON was meant */
                err_free(of_lines);
                return err_wrap(e, "external key map");
        }
        err_free(e);
        TRY(of_lines);
        *ret = json_incref(map);
        return NULL;
}

/* ---- looking up ---- */

void dsort_map_free(struct dsort_map *m)
{
        if (!m)
                return;
        for (unsigned i = 0; i < m->n; i++)
                regex_free(m->list[i].re);
        free(m->list);
        free(m->of);
        free(m);
}

static struct err *compile(struct str text, struct pattern *ret)
{
        bool plain = true;

        *ret = (struct pattern){ .text = text };
        for (size_t i = 0; i < text.n; i++)
                plain = plain && !strchr("\\^$*+?()[]{}|", text.p[i]);
        if (!plain)
                TRY_WRAP(regex_new(text, &ret->re), "external key map");
        return NULL;
}

static struct err *map_make(const json_t *ekm, struct dsort_map *m)
{
        size_t patterns = 0;
        const char *key;
        json_t *list;

        json_object_foreach((json_t *)(uintptr_t)ekm, key, list)
                patterns += json_array_size(list);
        m->list = calloc(patterns + 1, sizeof(*m->list));
        m->of = calloc(json_object_size(ekm) + 1, sizeof(*m->of));
        if (!m->list || !m->of)
                return err_static(ERR_NO_MEMORY);
        json_object_foreach((json_t *)(uintptr_t)ekm, key, list) {
                TRY_WRAP(selection_parse_new(str_of(key), &m->of[m->nof]), "external key map");
                if (m->of[m->nof].kind != SELECT_TEMPLATE)
                        return err_new(ERR_INVALID, "external key map: \"%s\" has no range, such as \"shard-%%d\"", key);
                for (size_t i = 0; i < json_array_size(list); i++) {
                        struct str text = json_str(json_array_get(list, i));

                        if (!text.p)
                                return err_new(ERR_INVALID, "external key map: expecting lists of strings");
                        TRY(compile(text, &m->list[m->n]));
                        m->list[m->n++].of = m->nof;
                }
                m->nof++;
        }
        return NULL;
}

struct err *dsort_map_new(const json_t *ekm, struct dsort_map **ret)
{
        struct dsort_map *m = calloc(1, sizeof(*m));
        struct err *e = m ? map_make(ekm, m) : err_static(ERR_NO_MEMORY);

        if (e)
                dsort_map_free(m);
        else
                *ret = m;
        return e;
}

unsigned dsort_map_count(const struct dsort_map *m)
{
        return m->nof;
}

const struct selection *dsort_map_names(const struct dsort_map *m, unsigned i)
{
        return &m->of[i];
}

static bool found_at(struct str pattern, const char *p)
{
        for (size_t i = 0; i < pattern.n; i++)
                if (pattern.p[i] != '.' && pattern.p[i] != p[i])
                        return false;
        return true;
}

static struct err *matches(const struct pattern *p, struct str name, bool *ret)
{
        if (p->re)
                return regex_find(p->re, name, ret);
        *ret = false;
        for (size_t i = 0; i + p->text.n <= name.n && !*ret; i++)
                *ret = found_at(p->text, name.p + i);
        return NULL;
}

struct err *dsort_map_find(const struct dsort_map *m, struct str name, unsigned *ret_i, const char **ret_why_not)
{
        unsigned found = 0;

        *ret_i = 0;
        for (unsigned i = 0; i < m->n && found < 2; i++) {
                bool yes;

                TRY(matches(&m->list[i], name, &yes));
                found += yes;
                if (yes)
                        *ret_i = m->list[i].of;
        }
        *ret_why_not = found == 0 ? "no match found" : found > 1 ? "multiple matches found" : NULL;
        return NULL;
}
