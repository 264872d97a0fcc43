/* jobs/dsort/read.c: reading an input shard: which records it has, and where their bytes are.
 *
 * What lies plain in a TAR or ZIP stays there: the content is held open, so that it can be read whatever becomes of the
 * object. What is packed is unpacked once, into one nameless file; and so is what lies plain in more shards than can be
 * held.
 *
 * One sorter groups the members of the shard by stem and name. Another puts those of one record back into the shard's
 * order. So neither a large shard nor a large record, such as all `._*` files of a folder, has to fit in memory. */
#include "archive/ending.h"
#include "flow/object/input.h"
#include "jobs/dsort/dsort.h"

#include <unistd.h>

#define PIECE (256u << 10)
#define WORKERS_USUAL 8

/* The record whose members are being collected. */
struct sample {
        struct dsort_record head;
        struct dsort_sorter *members; /* ordered by position in the shard */
        struct buf last_name;         /* of the member that was collected last */
        struct buf first_name;        /* of the first member in the shard, which is at `first_seq` */
        uint32_t first_seq;
        struct buf content; /* of the member that is the key */
        bool has_content;
};
struct reading {
        struct dsort *d;
        struct flow_object *object;
        struct str shard;
        uint32_t source; /* of what lies plain; 0: it is copied */
        struct archive_reader *reader;
        struct archive_names names;
        /* The key is the stem, the extension and the inverted place. The value is the content of a key, and the member. */
        struct dsort_sorter *by_name;
        struct buf key, value, content; /* of the entry that is being made */
        struct sample sample;
        struct dsort_output records;
        uint32_t n;
        uint64_t plain;
        char *piece;
};

static struct err *read_object(void *arg, uint64_t offset, void *p, size_t n)
{
        return flow_object_read(arg, offset, p, n);
}

static struct err *read_content(void *arg, uint64_t offset, void *p, size_t n)
{
        struct content *c = arg;
        struct str mem = content_mem(c);

        if (!mem.p)
                return content_read(c, offset, p, n);
        memcpy(p, mem.p + offset, n);
        return NULL;
}

struct err *dsort__read_bytes(struct dsort *d, uint32_t source, uint64_t offset, void *p, size_t n)
{
        struct content *c = NULL;

        if (source == 0) {
                TRY(file_pread_full(d->scratch, p, n, (int64_t)offset));
                return flow_scratch_crypt(&d->scratch_key, offset, p, n);
        }
        mutex_lock(&d->lock);
        if (source <= d->ncontents)
                c = d->contents[source - 1];
        mutex_unlock(&d->lock);
        if (!c || offset > content_meta(c)->size || n > content_meta(c)->size - offset)
                return err_new(ERR_INVALID, "dsort: no such piece");
        return read_content(c, offset, p, n);
}

/* ---- members ---- */

static void split(const struct reading *r, struct str name, struct str *ret_stem,
                  struct str *ret_ext)
{
        *ret_stem = archive_sample_name(name, r->d->spec.dot);
        *ret_ext = str_skip(name, ret_stem->n);
}

static bool is_key(const struct dsort_spec *s, struct str ext)
{
        return s->order == DSORT_CONTENT && str_eq(ext, s->key_ext);
}

/* Reads the member's bytes, if somebody wants them: into the scratch file, and, of a key, into r->content. */
static struct err *take_bytes(struct reading *r, struct dsort_member *m, bool copy, bool key)
{
        uint64_t at = copy ? atomic_fetch_add(&r->d->scratch_size, m->size) : 0;
        size_t n;

        if (copy) {
                m->source = 0;
                m->offset = at;
        }
        if (key && m->size > DSORT_KEY_MAX)
                return err_new(ERR_INVALID, STR_FMT ": a sorting key of %llu bytes", STR_ARG(m->name), (unsigned long long)m->size);
        buf_clear(&r->content);
        for (uint64_t done = 0; (copy || key) && done < m->size; done += n) {
                TRY(archive_reader_read(r->reader, r->piece, PIECE, &n));
                if (n == 0)
                        return err_new(ERR_CORRUPT, STR_FMT " ends early", STR_ARG(m->name));
                if (key)
                        buf_add(&r->content, r->piece, n);
                if (copy) {
                        TRY(flow_scratch_crypt(&r->d->scratch_key, at + done, r->piece, n));
                        TRY_WRAP(store_spill_write(r->d->scratch_file, r->d->scratch, r->piece, n, at + done),
                                 "write a temporary file of the sort");
                }
        }
        return buf_err(&r->content);
}

static struct err *take_member(struct reading *r, const struct archive_member *found)
{
        struct dsort_member m = { .name = found->name.p ? found->name : STR(""), .size = found->size, .source = r->source,
                                  .offset = found->offset, .mode = found->mode, .mtime_s = found->mtime_s };
        struct str stem, ext;

        TRY(archive_names_add(&r->names, m.name));
        split(r, m.name, &stem, &ext);
        TRY(take_bytes(r, &m, !found->plain || r->source == 0, is_key(&r->d->spec, ext)));
        r->plain += m.size;
        buf_clear(&r->key);
        buf_add_lstr(&r->key, stem);
        buf_add_lstr(&r->key, ext);
        dsort_key_add_number(&r->key, ~r->n++, 4);
        buf_clear(&r->value);
        buf_add_lstr(&r->value, buf_str(&r->content));
        dsort_member_add(&r->value, &m);
        TRY(buf_err(&r->key));
        TRY(buf_err(&r->value));
        return dsort_sorter_add(r->by_name, buf_str(&r->key), buf_str(&r->value));
}

/* ---- records ---- */

static struct err *set_text(struct buf *b, struct str text)
{
        buf_clear(b);
        buf_adds(b, text);
        return buf_cstr(b) ? NULL : buf_err(b);
}

/* A name that comes twice: the last one counts (as for tar -x), or the job ends. */
static struct err *drop_duplicate(struct reading *r, struct str name)
{
        char text[512];

        snprintf(text, sizeof(text), "record \"%.*s\" is duplicated", (int)MIN(name.n, 400), name.p);
        if (r->d->spec.duplicates == DSORT_ABORT)
                return err_new(ERR_INVALID, "%s", text);
        if (r->d->spec.duplicates == DSORT_WARN)
                dsort__warn(r->d, text);
        return NULL;
}

/* Appends the collected record, if there is one, to those of the shard. */
static struct err *end_record(struct reading *r)
{
        struct sample *s = &r->sample;
        struct str name = buf_str(&s->first_name), seq, member;

        if (s->head.n == 0)
                return NULL;
        if (r->d->spec.order == DSORT_CONTENT && !s->has_content)
                return err_new(ERR_INVALID, "key is missing for \"" STR_FMT "\" (no member " STR_FMT ")", STR_ARG(name),
                               STR_ARG(r->d->spec.key_ext));
        buf_clear(&r->key);
        TRY(dsort_key_make(&r->d->spec, r->shard, name, buf_str(&s->content), &r->key));
        s->head.key = buf_str(&r->key);
        s->head.shard = r->shard;
        buf_clear(&r->value);
        dsort_record_head_add(&r->value, &s->head);
        TRY(buf_err(&r->value));
        TRY(dsort_output_add(&r->records, buf_str(&r->value)));
        for (uint32_t i = 0; i < s->head.n; i++) {
                TRY(dsort_sorter_next(s->members, &seq, &member));
                TRY(dsort_output_add(&r->records, member));
        }
        dsort_sorter_clear(s->members);
        s->head = (struct dsort_record){ .n = 0 };
        s->has_content = false;
        return NULL;
}

/* Takes the next entry of r->by_name. Of several members with one name, the last in the shard comes first. */
static struct err *collect(struct reading *r, struct str key, struct str value)
{
        struct sample *s = &r->sample;
        struct buf_reader in = buf_reader_of(value);
        struct str content = buf_get_lstr(&in), encoded = { (const char *)in.p, (size_t)(in.end - in.p) }, rest = encoded;
        struct str stem, ext, last_stem = STR_NONE, last_ext = STR_NONE;
        uint32_t seq = ~(uint32_t)dsort_key_number(key.p + key.n - 4, 4);
        struct dsort_member m;

        TRY(dsort_member_next(&rest, &m));
        split(r, m.name, &stem, &ext);
        if (s->head.n > 0)
                split(r, buf_str(&s->last_name), &last_stem, &last_ext);
        if (!str_eq(stem, last_stem))
                TRY(end_record(r));
        bool is_new = s->head.n == 0;
        s->head.seq = is_new ? seq : MIN(s->head.seq, seq);
        if (!is_new && str_eq(ext, last_ext))
                return drop_duplicate(r, m.name);
        TRY(set_text(&s->last_name, m.name));
        if (is_new || seq < s->first_seq) {
                s->first_seq = seq;
                TRY(set_text(&s->first_name, m.name));
        }
        if (is_key(&r->d->spec, ext)) {
                s->has_content = true;
                TRY(set_text(&s->content, content));
        }
        s->head.n++;
        s->head.size += m.size;
        s->head.list_size += encoded.n;
        buf_clear(&r->key);
        dsort_key_add_number(&r->key, seq, 4);
        TRY(buf_err(&r->key));
        return dsort_sorter_add(s->members, buf_str(&r->key), encoded);
}

static struct err *make_records(struct reading *r, struct dsort_cursor *ret)
{
        for (;;) {
                struct str key, value;

                TRY(dsort_sorter_next(r->by_name, &key, &value));
                if (!key.p)
                        break;
                TRY(collect(r, key, value));
        }
        TRY(end_record(r));
        dsort_sorter_clear(r->by_name);
        return dsort_output_finish(&r->records, ret);
}

/* ---- one shard ---- */

/* Holds the content open, if there is room: its number as a source, else 0. */
static uint32_t hold(struct dsort *d, struct content *c)
{
        LOCK_SCOPE(&d->lock);
        if (d->ncontents == d->held_max)
                return 0;
        d->contents[d->ncontents++] = content_ref(c);
        return d->ncontents;
}

static struct err *read_members(struct reading *r, enum archive_format f)
{
        struct archive_source src = { read_object, r->object, r->object->meta.size };
        struct archive_member m;
        bool end = false;

        r->piece = malloc(PIECE);
        if (!r->piece)
                return err_static(ERR_NO_MEMORY);
        TRY(archive_reader_new(f, &src, &r->reader));
        while (!end) {
                TRY(archive_reader_next(r->reader, &m, &end));
                TRY(archive_reader_check_links(r->reader));
                if (end)
                        break;
                TRY(take_member(r, &m));
                TRY(archive_reader_verify(r->reader));
        }
        TRY(archive_names_flush(&r->names));
        return archive_reader_check_end(r->reader, r->d->spec.allow_missing_end);
}

static struct err *append(struct dsort_output *to, struct dsort_cursor *records)
{
        while (dsort_cursor_left(records) > 0) {
                struct str page;

                TRY(dsort_cursor_peek(records, 1, &page));
                TRY(dsort_output_add(to, page));
                dsort_cursor_skip(records, page.n);
        }
        return NULL;
}

/* Adds the shard's records to those of this target. One reader does so at a time, without the lock, because it waits for a disk. */
static struct err *keep(struct reading *r)
{
        AUTO_DSORT_CURSOR struct dsort_cursor records = { .spool = NULL };
        struct dsort *d = r->d;
        char text[400];

        TRY(make_records(r, &records));
        mutex_lock(&d->lock);
        while (d->appending)
                cond_wait(&d->appended, &d->lock);
        d->appending = true;
        mutex_unlock(&d->lock);
        if (!d->found_err)
                d->found_err = append(&d->found, &records);
        /* After a failure the list may have a part of a shard, so no reader can go on or try again. */
        struct err *e = d->found_err ? err_new(ERR_IO, "%s", err_text(d->found_err, text, sizeof(text))) : NULL;
        atomic_fetch_add(&d->info->records, r->n); /* AIStore counts members here, not samples */
        atomic_fetch_add(&d->info->shards_read, 1);
        atomic_fetch_add(&d->info->bytes, r->plain);
        LOCK_SCOPE(&d->lock);
        d->appending = false;
        cond_signal(&d->appended);
        d->packed += r->object->meta.size;
        d->plain += r->plain;
        return e;
}

/* Where the first bytes tell another format than the name, they are right. */
static struct err *prefer_true_format(struct flow_object *o, enum archive_format *f)
{
        char head[512];
        size_t n = (size_t)MIN(o->meta.size, (uint64_t)sizeof(head));
        enum archive_format found;

        if (n > 0)
                TRY(read_object(o, 0, head, n));
        found = archive_format_of_magic(head, n);
        if (found != ARCHIVE_NONE)
                *f = found;
        return NULL;
}

static struct err *reading_init(struct reading *r, struct job *j)
{
        size_t workers = r->d->spec.read_workers > 0 ? (size_t)r->d->spec.read_workers : WORKERS_USUAL;
        const struct dsort_resources each = { job_node(j), j, dsort__memory(r->d) / workers / 2, &r->d->runs };

        TRY(dsort_sorter_new(&each, &r->by_name));
        TRY(dsort_sorter_new(&each, &r->sample.members));
        return dsort_output_init(&r->records, job_node(j), FLOW_SPOOL_MEMORY);
}

static void reading_fini(struct reading *r)
{
        archive_reader_free(r->reader);
        archive_names_fini(&r->names);
        dsort_sorter_free(r->by_name);
        dsort_sorter_free(r->sample.members);
        dsort_output_fini(&r->records);
        buf_fini(&r->key);
        buf_fini(&r->value);
        buf_fini(&r->content);
        buf_fini(&r->sample.last_name);
        buf_fini(&r->sample.first_name);
        buf_fini(&r->sample.content);
        free(r->piece);
}

static struct err *read_shard(struct job *j, struct dsort *d, struct flow_object *o, struct str name)
{
        enum archive_format f = archive_format_of_name(name);
        struct reading r = { .d = d, .object = o, .shard = name, .names.dot = d->spec.dot };
        struct err *e;

        if (f == ARCHIVE_NONE)
                f = d->spec.in_format;
        TRY(prefer_true_format(o, &f));
        if (o->content && (f == ARCHIVE_TAR || f == ARCHIVE_ZIP))
                r.source = hold(d, o->content);
        e = reading_init(&r, j);
        if (!e)
                e = read_members(&r, f);
        if (!e)
                e = keep(&r);
        reading_fini(&r);
        return e ? err_wrap(e, "shard " STR_FMT, STR_ARG(name)) : NULL;
}

struct err *dsort__read_shard(struct job *j, const struct bucket *b, struct str name, void *arg)
{
        struct dsort *d = arg;
        AUTO_ARENA struct arena a;
        struct flow_object o;
        char text[512];
        struct err *e;

        arena_init(&a, 1024, 0);
        if (archive_format_of_name(name) == ARCHIVE_NONE && d->spec.in_format == ARCHIVE_NONE)
                return NULL; /* a prefix means more than archives */
        atomic_fetch_add(&d->info->shards, 1);
        e = flow_open_input(job_node(j), b, name,
                            (struct flow_input){ .latest = true, .seeks = true }, &a, &o);
        if (err_code(e) == ERR_NOT_FOUND) {
                err_free(e);
                snprintf(text, sizeof(text), "shard \"%.*s\" is missing (does not exist)", (int)MIN(name.n, 400), name.p);
                if (d->spec.missing == DSORT_ABORT)
                        return err_new(ERR_INVALID, "%s", text);
                if (d->spec.missing == DSORT_WARN)
                        dsort__warn(d, text);
                return NULL;
        }
        TRY(e);
        e = read_shard(j, d, &o, name);
        flow_object_close(&o);
        return e;
}
