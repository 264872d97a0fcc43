/* cli/backup/manifest.c: see manifest.h. The text is one JSON document. */
#include "base/json_large.h"
#include "cli/backup/manifest.h"

#include <stdlib.h>

void manifest_init(struct manifest *m)
{
        *m = (struct manifest){ .n = 0 };
        arena_init(&m->arena, 4096, (size_t)4 << 30);
}

void manifest_fini(struct manifest *m)
{
        for (unsigned i = 0; i < m->n; i++) {
                json_decref(m->buckets[i].about);
                free(m->buckets[i].lists);
        }
        free(m->buckets);
        json_decref(m->state);
        arena_fini(&m->arena);
        *m = (struct manifest){ .n = 0 };
}

struct err *manifest_bucket(struct manifest *m, const char *uri, json_t *about,
                            struct manifest_bucket **ret)
{
        struct str name = str_arena(&m->arena, str_of(uri));
        struct manifest_bucket *all = realloc(m->buckets, (m->n + 1) * sizeof(*all));
        if (all)
                m->buckets = all;
        if (!all || !name.p) {
                json_decref(about);
                return err_static(ERR_NO_MEMORY);
        }
        all[m->n] = (struct manifest_bucket){ .uri = name, .about = about };
        *ret = &all[m->n++];
        return NULL;
}

struct err *manifest_list(struct manifest *m, struct manifest_bucket *b, const char *hash,
                          struct str last)
{
        if (b->n == b->cap) {
                size_t cap = b->cap ? 2 * b->cap : 16;
                struct manifest_list *lists = realloc(b->lists, cap * sizeof(*lists));
                if (!lists)
                        return err_static(ERR_NO_MEMORY);
                b->lists = lists;
                b->cap = cap;
        }
        struct manifest_list *l = &b->lists[b->n];
        l->last = str_arena(&m->arena, last);
        str_copy(l->hash, sizeof(l->hash), str_of(hash));
        if (!l->last.p)
                return err_static(ERR_NO_MEMORY);
        b->n++;
        return NULL;
}

const struct manifest_bucket *manifest_find(const struct manifest *m, const char *uri)
{
        for (unsigned i = 0; i < m->n; i++)
                if (str_eq(m->buckets[i].uri, str_of(uri)))
                        return &m->buckets[i];
        return NULL;
}

/* ---- as text ---- */

static void write_bucket(struct json_w *w, const struct manifest_bucket *b)
{
        jw_object(w, NULL);
        jw_str(w, "name", b->uri);
        jw_int(w, "moment", b->moment_ns);
        jw_bool(w, "versions", b->versions);
        jw_uint(w, "objects", b->objects);
        jw_uint(w, "bytes", b->bytes);
        jw_json(w, "about", b->about);
        jw_array(w, "lists");
        for (size_t i = 0; i < b->n; i++) {
                jw_array(w, NULL);
                jw_cstr(w, NULL, b->lists[i].hash);
                jw_str(w, NULL, b->lists[i].last);
                jw_array_end(w);
        }
        jw_array_end(w);
        jw_object_end(w);
}

struct err *manifest_write(const struct manifest *m, struct buf *text)
{
        struct json_w w;
        jw_init(&w, text, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "id", m->id);
        jw_int(&w, "begun", m->begun_ns);
        jw_int(&w, "ended", m->ended_ns);
        jw_int(&w, "alive", m->alive_ns);
        jw_bool(&w, "forgets", m->forgets);
        jw_bool(&w, "partial", m->partial);
        jw_uint(&w, "failed", m->failed);
        if (m->state)
                jw_json(&w, "state", m->state);
        jw_array(&w, "buckets");
        for (unsigned i = 0; i < m->n; i++)
                write_bucket(&w, &m->buckets[i]);
        jw_array_end(&w);
        jw_object_end(&w);
        buf_addc(text, '\n');
        return buf_err(text);
}

static struct err *parse_lists(struct manifest *m, struct manifest_bucket *b, const json_t *lists)
{
        for (size_t i = 0; i < json_array_size(lists); i++) {
                const json_t *row = json_array_get(lists, i);
                struct str hash = json_str(json_array_get(row, 0)), last;
                TRY(str_from_text(&m->arena, json_str(json_array_get(row, 1)), &last));
                if (hash.n != HASH_TEXT - 1 || strspn(hash.p, "0123456789abcdef") != hash.n ||
                    last.n == 0)
                        return err_new(ERR_MALFORMED, "a backup refers to an invalid object list");
                TRY(manifest_list(m, b, hash.p, last));
        }
        return NULL;
}

struct bucket_row {
        struct str name;
        int64_t moment;
        bool versions;
        uint64_t objects, bytes;
        json_t *about, *lists;
};

static struct err *parse_bucket(struct manifest *m, const json_t *doc)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct bucket_row, "name", JSON_F_STR, name),
                JSON_FIELD(struct bucket_row, "moment", JSON_F_I64S, moment),
                JSON_FIELD(struct bucket_row, "versions", JSON_F_BOOL, versions),
                JSON_FIELD(struct bucket_row, "objects", JSON_F_U64S, objects),
                JSON_FIELD(struct bucket_row, "bytes", JSON_F_U64S, bytes),
                JSON_FIELD(struct bucket_row, "about", JSON_F_OBJECT, about),
                JSON_FIELD(struct bucket_row, "lists", JSON_F_ARRAY, lists),
        };
        struct bucket_row row = { .name = STR_NONE };
        struct manifest_bucket *b;
        TRY(json_decode(doc, fields, ARRAY_LEN(fields), false, "bucket", &row));
        if (row.name.n == 0 || !row.about || !row.lists)
                return err_new(ERR_MALFORMED,
                               "a bucket of a backup without name, properties or lists");
        TRY(manifest_bucket(m, row.name.p, json_incref(row.about), &b));
        b->moment_ns = row.moment;
        b->versions = row.versions;
        b->objects = row.objects;
        b->bytes = row.bytes;
        return parse_lists(m, b, row.lists);
}

struct manifest_row {
        struct str id;
        int64_t begun, ended, alive;
        bool forgets, partial;
        uint64_t failed;
        json_t *state, *buckets;
};

struct err *manifest_parse(struct str text, struct manifest *ret)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct manifest_row, "id", JSON_F_STR, id),
                JSON_FIELD(struct manifest_row, "begun", JSON_F_I64S, begun),
                JSON_FIELD(struct manifest_row, "ended", JSON_F_I64S, ended),
                JSON_FIELD(struct manifest_row, "alive", JSON_F_I64S, alive),
                JSON_FIELD(struct manifest_row, "forgets", JSON_F_BOOL, forgets),
                JSON_FIELD(struct manifest_row, "partial", JSON_F_BOOL, partial),
                JSON_FIELD(struct manifest_row, "failed", JSON_F_U64S, failed),
                JSON_FIELD(struct manifest_row, "state", JSON_F_OBJECT, state),
                JSON_FIELD(struct manifest_row, "buckets", JSON_F_ARRAY, buckets),
        };
        struct manifest_row row = { .id = STR_NONE };
        AUTO_JSON json_t *doc = NULL;
        TRY(json_parse_large(text, &doc));
        TRY(json_decode(doc, fields, ARRAY_LEN(fields), false, "backup", &row));
        if (row.id.n == 0 || !str_copy(ret->id, sizeof(ret->id), row.id) || !row.buckets)
                return err_new(ERR_MALFORMED, "a backup without its id or buckets");
        ret->begun_ns = row.begun;
        ret->ended_ns = row.ended;
        ret->alive_ns = row.alive;
        ret->forgets = row.forgets;
        ret->partial = row.partial;
        ret->failed = row.failed;
        ret->state = json_incref(row.state);
        for (size_t i = 0; i < json_array_size(row.buckets); i++)
                TRY(parse_bucket(ret, json_array_get(row.buckets, i)));
        return NULL;
}
