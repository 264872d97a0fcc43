/* etl/result.c: see result.h. */
#include "etl/result.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/content_type.h"
#include "etl/transformer.h"
#include "flow/crypt/plaintext.h"
#include "meta/edit.h"

#define DROPPED_SLOTS_MAX ((size_t)1 << 22) /* 32 MiB */

/* ---- origins ---- */

/* Whether a pair describes the sample, and not the bytes or the place of its source. */
static bool is_inherited(struct str pairs, struct str key)
{
        static const char *const of_data[] = {
                "content-type", "content-encoding", "content-disposition", "content-md5",
                "ETag",         ETL_ORIGIN,         ETL_ORIGIN_S3
        };
        for (size_t i = 0; i < ARRAY_LEN(of_data); i++)
                if (str_eq_nocase(key, str_of(of_data[i])))
                        return false;
        return !store_custom_is_content(key) && !store_custom_is_origin(pairs, key) &&
               !edit_key_is_of_data(key);
}

static void add_inherited(struct str pairs, struct buf *out)
{
        for (struct str rest = pairs, key, value; store_custom_next(&rest, &key, &value);)
                if (is_inherited(pairs, key)) {
                        buf_add_lstr(out, key);
                        buf_add_lstr(out, value);
                }
}

uint64_t etl_digest_number(struct digest *d)
{
        unsigned char sum[DIGEST_MAX];
        struct buf_reader r =
                buf_reader_of((struct str){ (const char *)sum, digest_final(d, sum) });
        return buf_get_u64(&r);
}

/* A cloud's object keeps its ETag when it is evicted and cached again, but not the time of its write here. */
static uint64_t version_of(const struct obj_meta *m)
{
        struct str etag = store_custom_get(m->custom, STR("ETag"));
        uint64_t size = flow_plain_meta(m).size;
        struct digest d;
        digest_init(&d, DIGEST_SHA256);
        digest_update(&d, &size, sizeof(size));
        if (etag.n > 0 && store_custom_is_origin(m->custom, STR("ETag")))
                etl__digest_text(&d, etag);
        else
                digest_update(&d, &m->born, sizeof(m->born));
        for (struct str rest = m->custom, key, value; store_custom_next(&rest, &key, &value);)
                if (is_inherited(m->custom, key)) {
                        etl__digest_text(&d, key);
                        etl__digest_text(&d, value);
                }
        return etl_digest_number(&d);
}

uint64_t etl_source_digest(const struct bucket *b, struct str name)
{
        struct digest d;
        char uname[192];
        digest_init(&d, DIGEST_SHA256);
        etl__digest_text(&d, str_of(bck_uname(&b->bck, uname)));
        etl__digest_text(&d, name);
        return etl_digest_number(&d);
}

struct etl_origin etl_origin_of(const struct bucket *b, struct str name,
                                const struct obj_meta *source, uint64_t transformer)
{
        return (struct etl_origin){ .source = etl_source_digest(b, name),
                                    .version = version_of(source),
                                    .transformer = transformer };
}

bool etl_origin_read(const struct obj_meta *result, struct etl_origin *ret)
{
        struct str text = store_custom_get(result->custom, STR(ETL_ORIGIN));
        struct etl_origin o = { .etl = 0 };
        if (text.n == 0)
                text = store_custom_get(result->custom, STR(ETL_ORIGIN_S3));
        if (!str_hex64(str_cut(&text, '-'), &o.source) ||
            !str_hex64(str_cut(&text, '-'), &o.version) ||
            !str_hex64(str_cut(&text, '-'), &o.transformer))
                return false;
        o.partial = str_starts(text, STR("partial"));
        if (o.partial)
                (void)str_cut(&text, '-');
        if (text.n > 0 &&
            (!str_hex64(str_cut(&text, '-'), &o.etl) || !str_u64(str_cut(&text, '.'), &o.cut) ||
             !str_copy(o.extension, sizeof(o.extension), text)))
                return false;
        *ret = o;
        return true;
}

/* ---- storing ---- */

/* The transformer's word counts first, then the first bytes, then the name. Null: the type is not known. */
static struct err *type_of(const struct etl_result *r, struct str name, const char **ret)
{
        static const struct {
                unsigned at;
                const char *magic, *type;
        } known[] = {
                { 0, "\xff\xd8\xff", "image/jpeg" },
                { 0, "\x89PNG", "image/png" },
                { 0, "GIF8", "image/gif" },
                { 8, "WEBPVP", "image/webp" },
                { 8, "WAVEfmt", "audio/wav" },
                { 0, "fLaC", "audio/flac" },
                { 0, "OggS", "audio/ogg" },
                { 0, "%PDF-", "application/pdf" },
                { 0, "PK\3\4", "application/zip" },
                { 0, "\x1f\x8b", "application/gzip" },
                { 257, "ustar", "application/x-tar" },
        };
        char start[264] = "";
        AUTO_FREE char *text = str_dup(name);
        if (text == NULL)
                return err_static(ERR_NO_MEMORY);
        const char *named = content_type_of_name(text);
        *ret = r->type;
        if (r->type[0] != '\0')
                return NULL;
        TRY(flow_spool_read(r->data, 0, start, (size_t)MIN(r->size, sizeof(start))));
        for (size_t i = 0; i < ARRAY_LEN(known); i++) {
                *ret = known[i].type;
                if (memcmp(start + known[i].at, known[i].magic, strlen(known[i].magic)) == 0)
                        return NULL;
                if (named != NULL &&
                    strcmp(named, known[i].type) == 0) /* the name is that of the source */
                        named = NULL;
        }
        *ret = named;
        return NULL;
}

struct err *etl_result_store(struct node *n, const struct etl_result *r, const struct bucket *to,
                             struct str name, uint64_t *ret_bytes)
{
        AUTO_BUF struct buf inherited = BUF_INIT, own = BUF_INIT, all = BUF_INIT;
        const char *type;
        char origin[160];
        TRY(type_of(r, name, &type));
        size_t length = (size_t)snprintf(origin, sizeof(origin),
                                         "%016" PRIx64 "-%016" PRIx64 "-%016" PRIx64 "%s",
                                         r->origin.source, r->origin.version, r->origin.transformer,
                                         r->origin.partial ? "-partial" : "");
        if (r->origin.etl != 0)
                snprintf(origin + length, sizeof(origin) - length, "-%016" PRIx64 "-%" PRIu64 ".%s",
                         r->origin.etl, r->origin.cut, r->origin.extension);
        if (type != NULL) {
                buf_add_lstr(&own, STR("content-type"));
                buf_add_lstr(&own, str_of(type));
        }
        buf_add_lstr(&own, STR(ETL_ORIGIN));
        buf_add_lstr(&own, str_of(origin));
        add_inherited(r->source_pairs, &inherited);
        TRY(buf_err(&inherited));
        TRY(buf_err(&own));
        store_custom_merge(buf_str(&inherited), buf_str(&own), &all);
        TRY(buf_err(&all));
        return flow_spool_replace(n, r->data, to, name, buf_str(&all), ret_bytes);
}

/* ---- dropped objects: a set with open addressing, in which 0 is a free slot ---- */

static uint64_t dropped_key(const struct etl_origin *o)
{
        return (o->source ^ o->version ^ o->transformer) | 1;
}

static uint64_t *slot_of(uint64_t *slots, size_t count, uint64_t key)
{
        size_t i = (key >> 1) % count;
        while (slots[i] != 0 && slots[i] != key)
                i = (i + 1) % count;
        return &slots[i];
}

/* At its largest size the set starts empty again, which costs only work. */
static bool grow_locked(struct etls *t)
{
        size_t count = MIN(MAX(2 * t->dropped.slots, (size_t)1024), DROPPED_SLOTS_MAX);
        uint64_t *keys = calloc(count, sizeof(*keys));
        if (keys == NULL)
                return false;
        if (count == t->dropped.slots)
                t->dropped.used = t->dropped.slots = 0;
        for (size_t i = 0; i < t->dropped.slots; i++)
                if (t->dropped.keys[i] != 0)
                        *slot_of(keys, count, t->dropped.keys[i]) = t->dropped.keys[i];
        free(t->dropped.keys);
        t->dropped.keys = keys;
        t->dropped.slots = count;
        return true;
}

void etl_dropped_add(struct etls *t, const struct etl_origin *o)
{
        LOCK_SCOPE(&t->lock);
        if (t->dropped.used >= t->dropped.slots / 4 * 3 && !grow_locked(t))
                return;
        uint64_t *slot = slot_of(t->dropped.keys, t->dropped.slots, dropped_key(o));
        t->dropped.used += *slot == 0;
        *slot = dropped_key(o);
}

bool etl_dropped_has(struct etls *t, const struct etl_origin *o)
{
        LOCK_SCOPE(&t->lock);
        return t->dropped.slots > 0 &&
               *slot_of(t->dropped.keys, t->dropped.slots, dropped_key(o)) != 0;
}
