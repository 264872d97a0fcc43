/* jobs/dsort/read.c: reading an input shard: which records it has, and where their bytes are.
 *
 * What lies plain in a TAR or ZIP stays there: the content is held open, so that it can be read whatever becomes of the
 * object. What is packed is unpacked once, into one nameless file; and so is what lies plain in more shards than can be
 * held. Memory grows with the number of members alone. */
#include "flow/object/input.h"
#include "jobs/dsort/dsort.h"

#include <unistd.h>

#define PIECE (256u << 10)
#define KEY_MAX 4096u        /* bytes of a member that is a key */

struct found {
        struct str stem, ext; /* "a/b", ".x.y" of a/b.x.y */
        unsigned seq;
        bool dropped;
        struct dsort_member m;
        struct str content; /* of a key */
};
struct reading {
        struct dsort *d;
        struct flow_object *object;
        struct str shard;
        uint32_t source; /* of what lies plain; 0: it is copied */
        struct archive_reader *reader;
        struct arena arena;
        struct found *list;
        size_t n, cap;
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

/* The extension begins at the first dot of the last part of the name (wire). */
static void split(struct str name, struct str *ret_stem, struct str *ret_ext)
{
        const char *slash = memrchr(name.p, '/', name.n), *base = slash ? slash + 1 : name.p;
        const char *dot = memchr(base, '.', (size_t)(name.p + name.n - base));
        size_t n = dot ? (size_t)(dot - name.p) : name.n;

        *ret_stem = (struct str){ name.p, n };
        *ret_ext = str_skip(name, n);
}

/* Reads the member's bytes, if somebody wants them: into the scratch file, and, of a key, into memory. */
static struct err *take_bytes(struct reading *r, struct found *f, bool copy, bool key)
{
        uint64_t at = copy ? atomic_fetch_add(&r->d->scratch_size, f->m.size) : 0;
        char *text = NULL;
        size_t n, got = 0;

        if (copy) {
                f->m.source = 0;
                f->m.offset = at;
        }
        if (key) {
                if (f->m.size > KEY_MAX)
                        return err_new(ERR_INVALID, STR_FMT ": a sorting key of %llu bytes", STR_ARG(f->m.name),
                                       (unsigned long long)f->m.size);
                text = arena_alloc(&r->arena, KEY_MAX);
                if (!text)
                        return err_static(ERR_NO_MEMORY);
        }
        for (uint64_t done = 0; (copy || key) && done < f->m.size; done += n) {
                TRY(archive_reader_read(r->reader, r->piece, PIECE, &n));
                if (n == 0)
                        return err_new(ERR_CORRUPT, STR_FMT " ends early", STR_ARG(f->m.name));
                if (key && got + n <= KEY_MAX) {
                        memcpy(text + got, r->piece, n);
                        got += n;
                }
                if (copy) {
                        TRY(flow_scratch_crypt(&r->d->scratch_key, at + done, r->piece, n));
                        TRY(file_pwrite_full(r->d->scratch, r->piece, n, (int64_t)(at + done)));
                }
        }
        f->content = key ? (struct str){ text, got } : STR_NONE;
        return NULL;
}

static struct err *take_member(struct reading *r, const struct archive_member *m)
{
        const struct dsort_spec *s = &r->d->spec;
        struct found *f;

        if (r->n == r->cap) {
                size_t cap = MAX(2 * r->cap, (size_t)64);
                struct found *more = realloc(r->list, cap * sizeof(*more));

                if (!more)
                        return err_static(ERR_NO_MEMORY);
                r->list = more;
                r->cap = cap;
        }
        f = &r->list[r->n];
        *f = (struct found){ .seq = (unsigned)r->n,
                             .m = { .name = str_arena(&r->arena, m->name), .size = m->size, .source = r->source,
                                    .offset = m->offset, .mode = m->mode, .mtime_s = m->mtime_s } };
        if (!f->m.name.p)
                return err_static(ERR_NO_MEMORY);
        split(f->m.name, &f->stem, &f->ext);
        r->plain += m->size;
        r->n++;
        return take_bytes(r, f, !m->plain || r->source == 0, s->order == DSORT_CONTENT && str_eq(f->ext, s->key_ext));
}

/* ---- records ---- */

static int by_stem(const void *a, const void *b)
{
        const struct found *x = a, *y = b;
        size_t n = MIN(x->stem.n, y->stem.n);
        int order = n ? memcmp(x->stem.p, y->stem.p, n) : 0;

        if (!order && x->stem.n != y->stem.n)
                order = x->stem.n < y->stem.n ? -1 : 1;
        return order ? order : x->seq < y->seq ? -1 : 1;
}

/* A name that comes twice: the last one counts (as for tar -x), or the job ends. */
static struct err *drop_duplicates(struct reading *r, size_t first, size_t n)
{
        char text[512];

        for (size_t i = first; i + 1 < first + n; i++)
                for (size_t k = i + 1; k < first + n && !r->list[i].dropped; k++) {
                        if (!str_eq(r->list[i].ext, r->list[k].ext))
                                continue;
                        r->list[i].dropped = true;
                        snprintf(text, sizeof(text), "record \"%.*s\" is duplicated", (int)MIN(r->list[i].m.name.n, 400),
                                 r->list[i].m.name.p);
                        if (r->d->spec.duplicates == DSORT_ABORT)
                                return err_new(ERR_INVALID, "%s", text);
                        if (r->d->spec.duplicates == DSORT_WARN)
                                dsort__warn(r->d, text);
                }
        return NULL;
}

static struct err *add_record(struct reading *r, size_t first, size_t n, struct buf *out)
{
        AUTO_BUF struct buf members = BUF_INIT, key = BUF_INIT;
        struct dsort_record rec = { .shard = r->shard, .seq = r->list[first].seq };
        struct str name = STR_NONE, content = STR_NONE;

        TRY(drop_duplicates(r, first, n));
        for (size_t i = first; i < first + n; i++) {
                const struct found *f = &r->list[i];

                if (f->dropped)
                        continue;
                dsort_member_add(&members, &f->m);
                name = rec.n++ == 0 ? f->m.name : name;
                content = f->content.p ? f->content : content;
                rec.size += f->m.size;
        }
        if (r->d->spec.order == DSORT_CONTENT && !content.p)
                return err_new(ERR_INVALID, "key is missing for \"" STR_FMT "\" (no member " STR_FMT ")", STR_ARG(name),
                               STR_ARG(r->d->spec.key_ext));
        TRY(dsort_key_make(&r->d->spec, r->shard, name, content, &key));
        TRY(buf_err(&members));
        rec.key = buf_str(&key);
        rec.members = buf_str(&members);
        dsort_record_add(out, &rec);
        return buf_err(out);
}

static struct err *add_records(struct reading *r, struct buf *out)
{
        size_t n;

        if (r->n > 0)
                qsort(r->list, r->n, sizeof(*r->list), by_stem);
        for (size_t i = 0; i < r->n; i += n) {
                for (n = 1; i + n < r->n && str_eq(r->list[i].stem, r->list[i + n].stem); n++)
                        ;
                TRY(add_record(r, i, n, out));
        }
        return NULL;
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
        return NULL;
}

static struct err *keep(struct reading *r)
{
        AUTO_BUF struct buf records = BUF_INIT;
        struct dsort *d = r->d;

        TRY(add_records(r, &records));
        atomic_fetch_add(&d->info->records, r->n); /* AIStore counts members here, not samples */
        atomic_fetch_add(&d->info->shards_read, 1);
        atomic_fetch_add(&d->info->bytes, r->plain);
        LOCK_SCOPE(&d->lock);
        d->packed += r->object->meta.size;
        d->plain += r->plain;
        buf_adds(&d->records, buf_str(&records));
        return buf_err(&d->records);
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

static struct err *read_shard(struct dsort *d, struct flow_object *o, struct str name)
{
        enum archive_format f = archive_format_of_name(name);
        struct reading r = { .d = d, .object = o, .shard = name };
        struct err *e;

        if (f == ARCHIVE_NONE)
                f = d->spec.in_format;
        TRY(prefer_true_format(o, &f));
        if (o->content && (f == ARCHIVE_TAR || f == ARCHIVE_ZIP))
                r.source = hold(d, o->content);
        arena_init(&r.arena, 64 << 10, (size_t)4 << 30);
        e = read_members(&r, f);
        if (!e)
                e = keep(&r);
        archive_reader_free(r.reader);
        arena_fini(&r.arena);
        free(r.list);
        free(r.piece);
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
        e = read_shard(d, &o, name);
        flow_object_close(&o);
        return e;
}
