/* jobs/download/spec.c: requests for downloads, as the wire has them: one link, many, or a template of links. See download.h.
 *
 * An object is called as the request says, else as the last part of its link's path. Two links for one name are an error, since one would be lost. */
#include "base/redact.h"
#include "jobs/download/download.h"

#include "base/text.h"

#include <stdlib.h>

#include "meta/link.h"
#include "meta/selection.h"

struct raw {
        struct str type, description, etl, etl_args, object, link, template_text, subdir, prefix, suffix;
        json_t *bck, *limits, *headers, *objects;
        bool from_remote, synchronize, overwrite;
};
static const struct json_field fields[] = {
        JSON_FIELD(struct raw, "type", JSON_F_STR, type),
        JSON_FIELD(struct raw, "description", JSON_F_STR, description),
        JSON_FIELD(struct raw, "bucket", JSON_F_OBJECT, bck),
        JSON_FIELD(struct raw, "limits", JSON_F_OBJECT, limits),
        JSON_FIELD(struct raw, "headers", JSON_F_OBJECT, headers),
        JSON_FIELD(struct raw, "etl_name", JSON_F_STR, etl),
        JSON_FIELD(struct raw, "etl_args", JSON_F_STR, etl_args),
        JSON_FIELD(struct raw, "object_name", JSON_F_STR, object),
        JSON_FIELD(struct raw, "link", JSON_F_STR, link),
        JSON_FIELD(struct raw, "from_remote", JSON_F_BOOL, from_remote),
        JSON_FIELD(struct raw, "template", JSON_F_STR, template_text),
        JSON_FIELD(struct raw, "subdir", JSON_F_STR, subdir),
        JSON_FIELD(struct raw, "prefix", JSON_F_STR, prefix),
        JSON_FIELD(struct raw, "suffix", JSON_F_STR, suffix),
        JSON_FIELD(struct raw, "synchronize", JSON_F_BOOL, synchronize),
        JSON_FIELD(struct raw, "overwrite", JSON_F_BOOL, overwrite),
        JSON_FIELD(struct raw, "objects", JSON_F_ANY, objects),
};

/* ---- links ---- */

static struct err *add(struct download_spec *s, struct str name, struct str url)
{
        url = text_value(url); /* out of a list that somebody typed */
        if (url.n == 0)
                return err_new(ERR_INVALID, "download: missing 'link'");
        if (name.n == 0)
                TRY(link_file_name(&s->arena, url, &name));
        TRY(object_name_check(name));
        s->links[s->n++] = (struct download_link){ name, url };
        return NULL;
}

static struct err *room(struct download_spec *s, uint64_t n)
{
        if (n == 0 || n > DOWNLOAD_LINKS_MAX)
                return err_new(ERR_INVALID, "download: %llu links (expecting 1 to %u)", (unsigned long long)n, DOWNLOAD_LINKS_MAX);
        s->links = arena_alloc(&s->arena, (size_t)n * sizeof(*s->links));
        return s->links ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *read_template(struct download_spec *s, const struct raw *r)
{
        AUTO_BUF struct buf url = BUF_INIT;
        struct selection sel = { .kind = SELECT_ALL };
        if (r->template_text.n == 0)
                return err_new(ERR_INVALID, "download: missing 'template'");
        if (str_find(r->template_text, '{') >= 0)
                TRY_WRAP(selection_parse(r->template_text, &sel), "download");
        TRY(room(s, sel.kind == SELECT_TEMPLATE ? sel.count : 1));
        for (uint64_t i = 0; i < (sel.kind == SELECT_TEMPLATE ? sel.count : 1); i++) {
                struct str name, whole;
                buf_clear(&url);
                if (sel.kind == SELECT_TEMPLATE)
                        selection_name(&sel, i, &url);
                else
                        buf_adds(&url, r->template_text);
                TRY(buf_err(&url));
                whole = str_arena(&s->arena, buf_str(&url));
                if (!whole.p)
                        return err_static(ERR_NO_MEMORY);
                TRY(link_file_name(&s->arena, whole, &name));
                if (r->subdir.n > 0)
                        name = str_printf(&s->arena, STR_FMT "%s" STR_FMT, STR_ARG(r->subdir), str_ends(r->subdir, STR("/")) ? "" : "/", STR_ARG(name));
                TRY(add(s, name, whole));
        }
        return NULL;
}

/* {name: link}, or [link]. */
static struct err *read_objects(struct download_spec *s, const json_t *objects)
{
        const char *key;
        json_t *v;
        size_t i;
        if (!json_is_object(objects) && !json_is_array(objects))
                return err_new(ERR_INVALID, "download: 'objects': expecting a map of names and links, or a list of links");
        TRY(room(s, json_is_array(objects) ? json_array_size(objects) : json_object_size(objects)));
        if (json_is_array(objects)) {
                json_array_foreach(objects, i, v)
                        if (!json_is_string(v) ||
                            text_value(json_str(v)).n > 0) /* blank lines, too */
                                TRY(add(s, STR(""), json_str(v)));
                return s->n > 0 ? NULL : err_new(ERR_INVALID, "download: 'objects': no link");
        }
        json_object_foreach((json_t *)(uintptr_t)objects, key, v) {
                if (key[0] == '\0')
                        return err_new(ERR_INVALID, "download: 'objects': a name is empty");
                TRY(add(s, str_of(key), json_str(v)));
        }
        return NULL;
}

static struct err *read_cloud(struct download_spec *s, const struct raw *r)
{
        s->from_cloud = true;
        if (s->etl.n > 0 || s->headers.n > 0)
                return err_new(ERR_INVALID, "download: etl_name and headers apply only to links, not to a bucket's cloud");
        if (str_eq(r->type, STR("single"))) {
                TRY(object_name_check(r->object));
                TRY(room(s, 1));
                s->links[s->n++] = (struct download_link){ r->object, STR("") };
                return NULL;
        }
        s->prefix = r->prefix.n > 0 ? r->prefix : STR("");
        s->suffix = r->suffix.n > 0 ? r->suffix : STR("");
        s->synchronize = r->synchronize;
        return NULL;
}

static struct err *read_links(struct download_spec *s, const struct raw *r)
{
        if (str_eq(r->type, STR("backend")) || (str_eq(r->type, STR("single")) && r->from_remote && r->link.n == 0))
                return read_cloud(s, r);
        if (str_eq(r->type, STR("range")))
                return read_template(s, r);
        if (str_eq(r->type, STR("multi")))
                return read_objects(s, r->objects);
        if (!str_eq(r->type, STR("single")))
                return err_new(ERR_INVALID, "download: type \"" STR_FMT "\" (expecting single, range, multi or backend)", STR_ARG(r->type));
        TRY(room(s, 1));
        return add(s, r->object, r->link);
}

static int by_name(const void *a, const void *b)
{
        return str_cmp(((const struct download_link *)a)->name, ((const struct download_link *)b)->name);
}

static struct err *sort(struct download_spec *s)
{
        if (s->n > 1)
                qsort(s->links, s->n, sizeof(*s->links), by_name);
        for (size_t i = 1; i < s->n; i++)
                if (str_eq(s->links[i].name, s->links[i - 1].name))
                        return err_new(ERR_INVALID, "download: two links for the object " STR_FMT, STR_ARG(s->links[i].name));
        return NULL;
}

/* ---- the rest ---- */

static struct err *read_limits(struct download_spec *s, const json_t *limits)
{
        static const struct json_field members[] = {
                JSON_FIELD(struct download_spec, "connections", JSON_F_INT, connections),
                JSON_FIELD(struct download_spec, "bytes_per_hour", JSON_F_INT, bytes_per_hour),
        };
        TRY(json_decode(limits, members, ARRAY_LEN(members), false, "download: limits", s));
        return s->connections >= 0 && s->bytes_per_hour >= 0 ? NULL : err_new(ERR_INVALID, "download: limits must not be negative");
}

static bool is_line(struct str s)
{
        for (size_t i = 0; i < s.n; i++)
                if ((unsigned char)s.p[i] < ' ' || s.p[i] == 0x7f)
                        return false;
        return s.n > 0;
}

/* {name: [value, …]} */
static struct err *read_headers(struct download_spec *s, const json_t *headers)
{
        AUTO_BUF struct buf b = BUF_INIT;
        const char *key;
        json_t *values, *v;
        size_t i;
        json_object_foreach((json_t *)(uintptr_t)headers, key, values)
                json_array_foreach(values, i, v) {
                        if (!is_line(str_of(key)) || !is_line(json_str(v)) || strchr(key, ':'))
                                return err_new(ERR_INVALID, "download: 'headers': expecting names with lists of strings");
                        buf_printf(&b, "%s: " STR_FMT "\r\n", key, STR_ARG(json_str(v)));
                }
        TRY(buf_err(&b));
        s->headers = str_arena(&s->arena, buf_str(&b));
        return s->headers.p || b.n == 0 ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *read_timeout(const json_t *request, struct download_spec *s)
{
        struct str text = json_str(json_get_nocase(request, "timeout"));
        if (text.n > 0 && (!str_duration(text, &s->timeout_ns) || s->timeout_ns < 0))
                return err_new(ERR_INVALID, "download: timeout \"" STR_FMT "\" is not a duration", STR_ARG(text));
        return NULL;
}

struct str download__redact(struct arena *a, struct str text)
{
        char *copy = arena_alloc(a, text.n + 1);
        if (copy == NULL)
                return STR_NONE;
        str_copy(copy, text.n + 1, text);
        redact_links(copy);
        return str_of(copy);
}

/* The default is AIStore's: from where to where. Other users of the bucket see the description. */
static struct err *describe(struct download_spec *s, const struct raw *r)
{
        struct str from = download__redact(&s->arena, r->link.n > 0 ? r->link : r->template_text);
        char to[192];
        bck_text(&s->bck, to);
        if (r->description.n > 0)
                s->description = download__redact(&s->arena, r->description);
        else if (r->link.n > 0 && s->n > 0)
                s->description = str_printf(&s->arena, STR_FMT " -> %s/" STR_FMT, STR_ARG(from), to, STR_ARG(s->links[0].name));
        else if (from.n > 0)
                s->description = str_printf(&s->arena, STR_FMT " -> %s", STR_ARG(from), to);
        else
                s->description = str_printf(&s->arena, "%s -> %s", s->from_cloud ? "remote bucket prefetch" : "multi-download", to);
        return s->description.p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *download_spec_read(const json_t *request, struct download_spec *ret)
{
        struct raw r = { .type = STR_NONE };
        *ret = (struct download_spec){ .n = 0 };
        arena_init(&ret->arena, 4096, 0);
        if (!json_is_object(request))
                return err_new(ERR_MALFORMED, "download: expecting an object");
        TRY(json_decode(request, fields, ARRAY_LEN(fields), false, "download", &r));
        TRY(job__bck_decode("download: bucket", r.bck, &ret->bck));
        if (ret->bck.name[0] == '\0')
                return err_new(ERR_INVALID, "download: missing 'bucket.name'");
        ret->overwrite = r.overwrite;
        ret->etl = r.etl;
        ret->etl_args = r.etl_args;
        TRY(read_timeout(request, ret));
        TRY(read_limits(ret, r.limits));
        TRY(read_headers(ret, r.headers));
        TRY(read_links(ret, &r));
        TRY(describe(ret, &r));
        return sort(ret);
}

void download_spec_fini(struct download_spec *s)
{
        arena_fini(&s->arena);
}
