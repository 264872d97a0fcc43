/* jobs/dsort/spec.c: the wire's request for a sort: members that are unknown are ignored, what is wrong is refused with a
 * reason. */
#include "jobs/dsort/dsort.h"

struct raw_config {
        struct str duplicated, missing, malformed, missing_key;
};
struct raw_algorithm {
        struct str kind, seed, extension, key_type;
        bool decreasing;
};
struct raw {
        json_t *in, *out, *in_format, *algorithm, *config;
        struct str out_format, size, in_ext, out_ext, description, ekm, ekm_separator, memory, type,
                dot;
        int64_t read_workers, write_workers;
        bool dry_run, allow_missing_end;
};
static const struct json_field fields[] = {
        JSON_FIELD(struct raw, "input_bck", JSON_F_OBJECT, in),
        JSON_FIELD(struct raw, "output_bck", JSON_F_OBJECT, out),
        JSON_FIELD(struct raw, "input_format", JSON_F_OBJECT, in_format),
        JSON_FIELD(struct raw, "output_format", JSON_F_STR, out_format),
        JSON_FIELD(struct raw, "output_shard_size", JSON_F_STR, size),
        JSON_FIELD(struct raw, "input_extension", JSON_F_STR, in_ext),
        JSON_FIELD(struct raw, "output_extension", JSON_F_STR, out_ext),
        JSON_FIELD(struct raw, "description", JSON_F_STR, description),
        JSON_FIELD(struct raw, "algorithm", JSON_F_OBJECT, algorithm),
        JSON_FIELD(struct raw, "ekm_file", JSON_F_STR, ekm),
        JSON_FIELD(struct raw, "ekm_file_sep", JSON_F_STR, ekm_separator),
        JSON_FIELD(struct raw, "max_mem_usage", JSON_F_STR, memory),
        JSON_FIELD(struct raw, "extract_concurrency_max_limit", JSON_F_INT, read_workers),
        JSON_FIELD(struct raw, "create_concurrency_max_limit", JSON_F_INT, write_workers),
        JSON_FIELD(struct raw, "dsorter_type", JSON_F_STR, type),
        JSON_FIELD(struct raw, "dry_run", JSON_F_BOOL, dry_run),
        JSON_FIELD(struct raw, "allow_missing_end", JSON_F_BOOL, allow_missing_end),
        JSON_FIELD(struct raw, "dot", JSON_F_STR, dot),
        JSON_FIELD(struct raw, "Config", JSON_F_OBJECT, config),
};

/* One of some words; the first is the default. */
static struct err *word(const char *what, struct str s, const char *const *words, unsigned n, unsigned *ret)
{
        AUTO_BUF struct buf list = BUF_INIT;

        *ret = 0;
        for (unsigned i = 0; i < n; i++) {
                if (str_eq(s, str_of(words[i]))) {
                        *ret = i;
                        return NULL;
                }
                buf_printf(&list, "%s%s", i ? ", " : "", words[i]);
        }
        if (s.n == 0)
                return NULL;
        return err_new(ERR_INVALID, "%s: \"" STR_FMT "\" is not one of: %s", what, STR_ARG(s),
                       buf_cstr(&list) ? buf_cstr(&list) : "");
}

static struct err *archive(const char *what, struct str ext, enum archive_format *ret)
{
        enum archive_format f = ext.n ? archive_format_of_mime(ext) : ARCHIVE_NONE;

        if (ext.n && f == ARCHIVE_NONE)
                return err_new(ERR_INVALID, "%s: unknown archive extension \"" STR_FMT
                                            "\" (expecting one of [.tar .tgz .tar.gz .zip .tar.lz4])",
                               what, STR_ARG(ext));
        *ret = f;
        return NULL;
}

/* The extension is given, or the template's own, or both and the same. */
static struct err *shard_format(const char *what, struct str ext, struct str template_text, enum archive_format *ret)
{
        enum archive_format named = archive_format_of_name(template_text);

        TRY(archive(what, ext, ret));
        if (*ret != ARCHIVE_NONE && named != ARCHIVE_NONE && named != *ret)
                return err_new(ERR_INVALID, "%s: \"" STR_FMT "\" vs \"" STR_FMT "\"", what, STR_ARG(ext),
                               STR_ARG(template_text));
        if (*ret == ARCHIVE_NONE)
                *ret = named;
        return NULL;
}

/* TGZ has two extensions, and names get the one that the request has given. */
static const char *extension(enum archive_format f, struct str given)
{
        return f == ARCHIVE_TGZ && str_find_str(given, STR("tar.gz")) >= 0 ? ".tar.gz" : archive_format_ext(f);
}

static struct err *input(const struct raw *r, struct dsort_spec *s)
{
        struct raw_format {
                json_t *names;
                struct str text;
        } f = { .text = STR_NONE };
        static const struct json_field members[] = {
                JSON_FIELD(struct raw_format, "template", JSON_F_STR, text),
                JSON_FIELD(struct raw_format, "objnames", JSON_F_ARRAY, names),
        };
        struct selection sel;

        TRY(job__bck_decode("input_bck", r->in, &s->in));
        if (s->in.name[0] == '\0')
                return err_new(ERR_INVALID, "input_bck: missing source bucket");
        s->out = s->in;
        TRY(job__bck_decode("output_bck", r->out, &s->out));
        TRY(json_decode(r->in_format, members, ARRAY_LEN(members), false, "input_format", &f));
        s->names = json_array_size(f.names) > 0 ? f.names : NULL;
        s->in_template = f.text;
        for (size_t i = 0; i < json_array_size(f.names); i++)
                TRY_WRAP(object_name_check(json_str(json_array_get(f.names, i))), "input_format: objnames");
        TRY_WRAP(selection_parse(f.text, &sel), "input_format");
        TRY(shard_format("input_extension", r->in_ext, f.text, &s->in_format));
        if (s->in_format == ARCHIVE_NONE && (s->names || sel.kind == SELECT_TEMPLATE)) /* of a prefix: as names say */
                s->in_format = ARCHIVE_TAR;
        s->in_ext = extension(s->in_format, r->in_ext);
        return NULL;
}

static struct err *output(const struct raw *r, struct dsort_spec *s)
{
        struct selection sel;

        s->out_template = str_trim(r->out_format);
        s->ekm_url = r->ekm;
        s->ekm_separator = r->ekm_separator.n ? r->ekm_separator : STR("\t");
        if (r->size.n && !str_size(r->size, &s->shard_size))
                return err_new(ERR_INVALID, "output_shard_size: \"" STR_FMT "\" is not a size", STR_ARG(r->size));
        TRY(shard_format("output_extension", r->out_ext, s->out_template, &s->out_format));
        if (s->out_format == ARCHIVE_NONE)
                s->out_format = s->in_format ? s->in_format : ARCHIVE_TAR;
        s->out_ext = extension(s->out_format, r->out_ext.n ? r->out_ext : r->in_ext);
        if (r->ekm.n)
                return s->shard_size ? NULL : err_new(ERR_INVALID, "output_shard_size must be set (with ekm_file)");
        TRY_WRAP(selection_parse_new(s->out_template, &sel), "output_format");
        if (sel.kind != SELECT_TEMPLATE)
                return err_new(ERR_INVALID, "output_format: \"" STR_FMT "\" has no range, such as \"shard-{0..999}\"",
                               STR_ARG(s->out_template));
        if (sel.count >= 10000000 && s->shard_size == 0)
                return err_new(ERR_INVALID, "output_shard_size must be set (cannot be derived from output_format)");
        return NULL;
}

static struct err *algorithm(const json_t *j, struct dsort_spec *s)
{
        static const char *const kinds[] = { "alphanumeric", "md5", "shuffle", "content", "none" };
        static const char *const types[] = { "string", "int", "float" };
        static const struct json_field members[] = {
                JSON_FIELD(struct raw_algorithm, "kind", JSON_F_STR, kind),
                JSON_FIELD(struct raw_algorithm, "decreasing", JSON_F_BOOL, decreasing),
                JSON_FIELD(struct raw_algorithm, "seed", JSON_F_STR, seed),
                JSON_FIELD(struct raw_algorithm, "extension", JSON_F_STR, extension),
                JSON_FIELD(struct raw_algorithm, "content_key_type", JSON_F_STR, key_type),
        };
        struct raw_algorithm a = { .kind = STR_NONE };
        unsigned kind, type;

        TRY(json_decode(j, members, ARRAY_LEN(members), false, "algorithm", &a));
        TRY(word("algorithm: kind", a.kind, kinds, ARRAY_LEN(kinds), &kind));
        s->order = (enum dsort_order)kind;
        s->decreasing = a.decreasing;
        s->has_seed = a.seed.n > 0;
        if (s->has_seed && (!str_u64(a.seed, &s->seed) || s->seed > INT64_MAX))
                return err_new(ERR_INVALID, "algorithm: seed \"" STR_FMT "\" is not a non-negative integer",
                               STR_ARG(a.seed));
        if (s->order != DSORT_CONTENT)
                return NULL;
        s->key_ext = str_trim(a.extension);
        if (s->key_ext.n < 2 || s->key_ext.p[0] != '.')
                return err_new(ERR_INVALID, "algorithm: extension \"" STR_FMT "\" does not begin with a dot",
                               STR_ARG(a.extension));
        if (a.key_type.n == 0)
                return err_new(ERR_INVALID, "algorithm: content_key_type is missing (expecting int, float or string)");
        TRY(word("algorithm: content_key_type", a.key_type, types, ARRAY_LEN(types), &type));
        s->key = (enum dsort_key)type;
        return NULL;
}

static struct err *reactions(const json_t *j, struct dsort_spec *s)
{
        static const char *const words[] = { "ignore", "warn", "abort" };
        static const struct json_field members[] = {
                JSON_FIELD(struct raw_config, "duplicated_records", JSON_F_STR, duplicated),
                JSON_FIELD(struct raw_config, "missing_shards", JSON_F_STR, missing),
                JSON_FIELD(struct raw_config, "ekm_malformed_line", JSON_F_STR, malformed),
                JSON_FIELD(struct raw_config, "ekm_missing_key", JSON_F_STR, missing_key),
        };
        /* The configuration's defaults: it completes a request before it is carried out (dsort.c). */
        struct raw_config c = { STR("ignore"), STR("ignore"), STR("abort"), STR("abort") };
        struct raw_config given = { .duplicated = STR_NONE };
        unsigned i;

        TRY(json_decode(j, members, ARRAY_LEN(members), false, "Config", &given));
        TRY(word("duplicated_records", given.duplicated.n ? given.duplicated : c.duplicated, words, 3, &i));
        s->duplicates = (enum dsort_reaction)i;
        TRY(word("missing_shards", given.missing.n ? given.missing : c.missing, words, 3, &i));
        s->missing = (enum dsort_reaction)i;
        TRY(word("ekm_malformed_line", given.malformed.n ? given.malformed : c.malformed, words, 3, &i));
        s->malformed_line = (enum dsort_reaction)i;
        TRY(word("ekm_missing_key", given.missing_key.n ? given.missing_key : c.missing_key, words, 3, &i));
        s->missing_key = (enum dsort_reaction)i;
        return NULL;
}

static struct err *memory(struct str text, struct dsort_spec *s)
{
        uint64_t pct;

        s->max_memory = UINT64_MAX;
        s->max_memory_pct = 100;
        if (text.n > 0 && !config_is_memory(text))
                return err_new(ERR_INVALID, "max_mem_usage: \"" STR_FMT "\" is neither a percentage nor a size", STR_ARG(text));
        if (str_ends(text, STR("%")) && str_u64((struct str){ text.p, text.n - 1 }, &pct))
                s->max_memory_pct = (unsigned)pct;
        else if (text.n > 0)
                (void)str_size(text, &s->max_memory);
        return NULL;
}

struct err *dsort_spec_read(const json_t *doc, struct dsort_spec *ret)
{
        static const char *const types[] = { "", "dsort_general", "dsort_mem" };
        struct raw r = { .out_format = STR_NONE };
        struct dsort_spec s = { .seed = 0 };
        unsigned type;

        if (!json_is_object(doc))
                return err_new(ERR_MALFORMED, "dsort: expecting an object");
        TRY(json_decode(doc, fields, ARRAY_LEN(fields), false, "dsort", &r));
        TRY(input(&r, &s));
        TRY(output(&r, &s));
        TRY(algorithm(r.algorithm, &s));
        TRY(reactions(r.config, &s));
        TRY(memory(r.memory, &s));
        TRY(archive_dot_parse(r.dot, &s.dot));
        TRY(word("dsorter_type", r.type, types, ARRAY_LEN(types), &type));
        if (r.read_workers < 0 || r.write_workers < 0)
                return err_new(ERR_INVALID, "dsort: a concurrency limit must not be negative");
        s.read_workers = r.read_workers;
        s.write_workers = r.write_workers;
        s.description = r.description;
        s.dry_run = r.dry_run;
        s.allow_missing_end = r.allow_missing_end;
        *ret = s;
        return NULL;
}

void dsort_shard_name(struct str text, const char *ext, struct buf *b)
{
        buf_adds(b, text);
        if (archive_format_of_name(text) == ARCHIVE_NONE)
                buf_adds(b, str_of(ext));
}
