/* The phases of fsck that begin with the rows: records with their contents, small contents, uploads, keys on several
 * mountpaths. */
#include "store/commit/commit.h"
#include "store/fsck/fsck_priv.h"

/* ---- reading ---- */

struct fsck_disk *fsck_disk_of(struct fsck_disk *d, struct content_id id)
{
        if (!id.disk)
                return d;
        for (struct fsck_disk *other = d->fsck->disk; other < d->fsck->disk + d->fsck->n; other++)
                if (hash_xxh64(other->identity.id, strlen(other->identity.id), 0) == id.disk)
                        return other;
        return NULL;
}

void fsck_say_unchecked(struct fsck_disk *d, struct str key, const struct record *r)
{
        struct record_chunk chunk;
        unsigned absent = 0;
        char name[256];

        for (struct str rest = r->chunks; record_chunk_next(&rest, &chunk);)
                absent += !fsck_disk_of(d, chunk.id);
        if (absent > 0)
                fsck_say(d->fsck, "%s: object %s has %u of its %u chunks on disks that were not given; those were not checked", d->path,
                         fsck_name(str_skip(key, sizeof(uint64_t)), name), absent, r->nchunks);
}

static struct err *read_content(struct fsck_disk *d, struct content_id id, uint64_t size)
{
        struct content_file *f;
        struct err *e;

        TRY(content_file_open(d->contents, id, size, &f));
        e = NULL;
        for (uint64_t at = 0; at < size && !e;) { /* in steps, so that progress is seen within a large file */
                uint64_t n = MIN(size - at, (uint64_t)64 << 20);

                e = content_file_verify(f, at, n);
                d->fsck->bytes_read += n;
                at += n;
                fsck_progress(d->fsck, d);
        }
        content_file_close(f);
        return e;
}

struct err *fsck_read_content(struct fsck_disk *d, struct content_id id, uint64_t size)
{
        d = fsck_disk_of(d, id);
        if (!d)
                return NULL;
        struct err *e = read_content(d, id, size);

        d->fsck->report.contents++;
        if (err_code(e) != ERR_IO)
                return e;
        err_free(e); /* again: a repair takes the object away from its readers, and not for an error that passes */
        return read_content(d, id, size);
}

static struct err *read_small(struct fsck_disk *d, struct str key, const struct record *r)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        struct content_id id;
        struct str data;

        TRY(fsck_get(d->records, RECORDS_SMALL, key, &v));
        TRY(record_small_decode(key, v.data, &id, &data));
        if (!content_id_eq(id, r->id) || data.n != r->size)
                return err_new(ERR_CORRUPT, "the inline data belongs to another version");
        d->fsck->bytes_read += data.n;
        return NULL;
}

/* Names a file of an object, reads it, and adds it to *bad if it is. */
static struct err *read_file(struct fsck_disk *d, struct content_id id, uint64_t size, struct id_set *bad)
{
        struct err *e, *full;

        TRY(id_set_add(&d->named, id));
        e = fsck_read_content(d, id, size);
        full = e && fsck_is_finding(e) ? id_set_add(bad, id) : NULL;
        if (!full)
                return e;
        err_free(e);
        return full;
}

/* Reads all of a record's content and names it; files that are bad are added to *bad. */
static struct err *read_object(struct fsck_disk *d, struct str key, const struct record *r, struct id_set *bad)
{
        struct str rest = r->chunks;
        struct record_chunk chunk;
        struct err *first = NULL;

        if (r->where == RECORD_SMALL)
                return read_small(d, key, r);
        if (r->where == RECORD_FILE)
                return read_file(d, r->id, r->size, bad);
        fsck_say_unchecked(d, key, r);
        while (r->where == RECORD_CHUNKS && record_chunk_next(&rest, &chunk)) {
                struct err *e = read_file(d, chunk.id, chunk.size, bad);

                if (e && !fsck_is_finding(e)) {
                        err_free(first);
                        return e;
                }
                first = err_first(first, e);
        }
        return first;
}

/* ---- records ---- */

/* The small content of a bad object, as far as it can be read; then its row goes. */
static struct err *quarantine_small(struct fsck_disk *d, struct str key)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        struct err *e = fsck_get(d->records, RECORDS_SMALL, key, &v);

        if (!e)
                return fsck_quarantine_row(d, RECORDS_SMALL, key, v.data);
        if (!fsck_is_finding(e))
                return e;
        err_free(e);
        return fsck_write_rows(d, &(struct commit_row){ RECORDS_SMALL, key, STR_NONE, true }, 1);
}

/* Rows and bad files go to quarantine. Intact chunks are kept as orphans. */
static struct err *quarantine_object(struct fsck_disk *d, struct str key, struct str value, const struct id_set *bad,
                                     bool small)
{
        for (size_t i = 0; i < bad->n; i++)
                TRY(fsck_quarantine_content(fsck_disk_of(d, bad->id[i]), bad->id[i]));
        if (small)
                TRY(quarantine_small(d, key));
        return fsck_quarantine_row(d, RECORDS_OBJECTS, key, value);
}

/* What a row's key names. False: it is none of ours; *ret has all of it then, for people. */
static bool names_object(struct str key, struct obj_key *ret)
{
        struct err *e = record_key_parse(key, ret);
        bool ours = !e;

        if (e)
                *ret = (struct obj_key){ 0, key };
        err_free(e);
        return ours;
}

static void count_bad(struct fsck *f, const struct err *e)
{
        if (err_code(e) == ERR_NOT_FOUND)
                f->report.missing++;
        else
                f->report.corrupt++;
}

static struct err *bad_object(struct fsck_disk *d, struct str key, struct str value, const struct id_set *bad,
                              bool small, struct err *e)
{
        struct obj_key k;
        char name[256];

        (void)names_object(key, &k);
        count_bad(d->fsck, e);
        fsck_say_err(d->fsck, e, "%s: object %s of bucket %016llx", d->path, fsck_name(k.name, name),
                     (unsigned long long)k.bid);
        if (d->fsck->mode == FSCK_CHECK)
                return NULL;
        TRY(fsck_note_loss(d));
        d->fsck->report.removed++;
        return quarantine_object(d, key, value, bad, small);
}

static struct err *check_record(struct fsck_disk *d, struct str key, struct str value)
{
        struct id_set bad = { NULL, 0, 0 };
        struct obj_key k;
        struct record r;
        struct err *e = record_key_parse(key, &k);
        bool small = false;

        if (!e)
                e = record_decode(key, value, &r);
        if (!e) {
                d->max_hlc = MAX(d->max_hlc, r.stamp.hlc);
                if (!record_alive(&r))
                        return NULL;
                d->fsck->report.objects++;
                d->fsck->report.bytes += r.size;
                small = r.where == RECORD_SMALL;
                e = read_object(d, key, &r, &bad);
        }
        if (e && fsck_is_finding(e))
                e = bad_object(d, key, value, &bad, small, e);
        id_set_fini(&bad);
        return e;
}

/* An iterator that the engine stopped tells the file in its text. Rows behind that point are not seen. */
static struct err *end_of_rows(struct fsck_disk *d, struct records_iter *it, const char *what, struct err *e)
{
        if (!e)
                e = records_iter_error(it);
        else
                return e;
        if (!e || !fsck_is_finding(e))
                return e;
        d->lossy = true;
        d->fsck->report.corrupt++;
        fsck_say_err(d->fsck, e, "%s: %s from here on cannot be read", d->path, what);
        return NULL;
}

struct err *fsck_records(struct fsck_disk *d)
{
        struct records_iter *it;
        struct err *e = NULL;

        TRY(records_iter_new(d->records, RECORDS_OBJECTS, STR_NONE, STR_NONE, true, &it));
        for (records_iter_seek(it, STR_NONE); !e && records_iter_valid(it); records_iter_next(it)) {
                e = check_record(d, records_iter_key(it), records_iter_value(it));
                fsck_progress(d->fsck, d);
        }
        e = end_of_rows(d, it, "records", e);
        records_iter_free(it);
        return e;
}

/* ---- small contents ---- */

static struct err *check_small(struct fsck_disk *d, struct str key, struct str value)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        struct record r;
        struct err *e = fsck_get(d->records, RECORDS_OBJECTS, key, &v);
        struct obj_key k;
        char name[256];
        bool lost, stays = false;

        if (!e) {
                e = record_decode(key, v.data, &r);
                if (!e && r.where == RECORD_SMALL)
                        return NULL; /* judged with its record */
        } else if (err_code(e) != ERR_NOT_FOUND) {
                return e;
        }
        lost = e;
        err_free(e);
        lost = names_object(key, &k) && lost && d->lossy;
        d->fsck->report.orphans++;
        fsck_say(d->fsck, "%s: inline data without a metadata record: %s of bucket %016llx", d->path, fsck_name(k.name, name),
                 (unsigned long long)k.bid);
        if (lost)
                TRY(fsck_stranded(d, &k, key, value, &stays));
        if (stays || d->fsck->mode == FSCK_CHECK)
                return NULL;
        return fsck_quarantine_row(d, RECORDS_SMALL, key, value);
}

struct err *fsck_small(struct fsck_disk *d)
{
        struct records_iter *it;
        struct err *e = NULL;

        TRY(records_iter_new(d->records, RECORDS_SMALL, STR_NONE, STR_NONE, true, &it));
        for (records_iter_seek(it, STR_NONE); !e && records_iter_valid(it); records_iter_next(it)) {
                e = check_small(d, records_iter_key(it), records_iter_value(it));
                if (e && fsck_is_finding(e)) {
                        d->fsck->report.corrupt++;
                        fsck_say_err(d->fsck, e, "%s: inline data", d->path);
                        e = NULL;
                }
                fsck_progress(d->fsck, d);
        }
        e = end_of_rows(d, it, "inline data", e);
        records_iter_free(it);
        return e;
}

/* ---- uploads ---- */

/* A part or an append; what it names is kept whatever its state, but for bad parts when repairing. */
static struct err *check_part(struct fsck_disk *d, const struct upload_key *k, struct str key, struct str value)
{
        struct part_row row;
        struct err *e, *ends;

        TRY(part_row_decode(key, value, &row));
        TRY(id_set_add(&d->named, row.id));
        e = fsck_read_content(d, row.id, row.size);
        if (!e || !fsck_is_finding(e))
                return e;
        ends = d->fsck->mode == FSCK_CHECK ? NULL : fsck_quarantine_content(d, row.id);
        if (!ends)
                return err_wrap(e, "part %u of upload %s", k->part, k->id);
        err_free(e);
        return ends;
}

static struct err *check_append(struct fsck_disk *d, const struct upload_key *k, struct str key, struct str value)
{
        struct content_writer *w;
        struct append_row row;
        struct err *e;

        TRY(append_row_decode(key, value, &row));
        TRY(id_set_add(&d->named, row.id));
        if (d->fsck->mode == FSCK_CHECK)
                return NULL; /* to go on with it cuts what a crash left */
        e = content_writer_resume(d->contents, row.id, row.size, &w);
        if (!e)
                content_writer_abort(w);
        else if (err_code(e) == ERR_NOT_FOUND) { /* finished, but not yet an object */
                err_free(e);
                e = fsck_read_content(d, row.id, row.size);
        }
        return e ? err_wrap(e, "append %s", k->id) : NULL;
}

static struct err *check_upload_row(struct fsck_disk *d, struct str key, struct str value)
{
        struct upload_row row;
        struct upload_key k;

        TRY(upload_row_key_parse(key, &k));
        if (k.kind == UPLOAD_ROW_PART)
                return check_part(d, &k, key, value);
        if (k.kind == UPLOAD_ROW_APPEND)
                return check_append(d, &k, key, value);
        return upload_row_decode(key, value, &row);
}

static struct err *bad_upload(struct fsck_disk *d, struct str key, struct str value, struct err *e)
{
        count_bad(d->fsck, e);
        fsck_say_err(d->fsck, e, "%s: upload in progress", d->path);
        if (d->fsck->mode == FSCK_CHECK)
                return NULL;
        TRY(fsck_note_loss(d));
        return fsck_quarantine_row(d, RECORDS_UPLOADS, key, value);
}

struct err *fsck_uploads(struct fsck_disk *d)
{
        struct records_iter *it;
        struct err *e = NULL;

        TRY(records_iter_new(d->records, RECORDS_UPLOADS, STR_NONE, STR_NONE, true, &it));
        for (records_iter_seek(it, STR_NONE); !e && records_iter_valid(it); records_iter_next(it)) {
                e = check_upload_row(d, records_iter_key(it), records_iter_value(it));
                if (e && fsck_is_finding(e))
                        e = bad_upload(d, records_iter_key(it), records_iter_value(it), e);
        }
        e = end_of_rows(d, it, "uploads", e);
        records_iter_free(it);
        return e;
}

/* ---- names alone ---- */

/* Rows that cannot be read were put aside before. */
static struct err *name_record(struct fsck_disk *d, struct str key, struct str value)
{
        struct record_chunk chunk;
        struct record r;

        TRY(record_decode(key, value, &r));
        if (r.where == RECORD_FILE)
                TRY(id_set_add(&d->named, r.id));
        for (struct str rest = r.chunks; r.where == RECORD_CHUNKS && record_chunk_next(&rest, &chunk);)
                TRY(id_set_add(&d->named, chunk.id));
        return NULL;
}

static struct err *name_upload(void *arg, const struct upload_key *k, struct str key, struct str value)
{
        struct fsck_disk *d = arg;
        struct append_row append;
        struct part_row part;

        if (k->kind == UPLOAD_ROW_PART) {
                TRY(part_row_decode(key, value, &part));
                return id_set_add(&d->named, part.id);
        }
        if (k->kind == UPLOAD_ROW_APPEND) {
                TRY(append_row_decode(key, value, &append));
                return id_set_add(&d->named, append.id);
        }
        return NULL;
}

static struct err *name_uploads(struct fsck_disk *d)
{
        struct records_iter *it;
        struct err *e = NULL;

        TRY(records_iter_new(d->records, RECORDS_UPLOADS, STR_NONE, STR_NONE, false, &it));
        for (records_iter_seek(it, STR_NONE); !e && records_iter_valid(it); records_iter_next(it)) {
                struct upload_key k;

                e = upload_row_key_parse(records_iter_key(it), &k);
                if (!e)
                        e = name_upload(d, &k, records_iter_key(it), records_iter_value(it));
        }
        e = err_first(e, records_iter_error(it));
        records_iter_free(it);
        return e;
}

struct err *fsck_name_contents(struct fsck_disk *d)
{
        struct records_iter *it;
        struct err *e = NULL;

        id_set_fini(&d->named);
        TRY(records_iter_new(d->records, RECORDS_OBJECTS, STR_NONE, STR_NONE, true, &it));
        for (records_iter_seek(it, STR_NONE); !e && records_iter_valid(it); records_iter_next(it))
                e = name_record(d, records_iter_key(it), records_iter_value(it));
        e = end_of_rows(d, it, "records", e);
        records_iter_free(it);
        TRY(e);
        TRY(name_uploads(d));
        id_set_sort(&d->named);
        return NULL;
}

/* ---- keys on several mountpaths ---- */

struct merge {
        struct fsck *fsck;
        struct records_iter *it[STORE_MOUNTPATHS_MAX]; /* null where there are no records */
};

/* The smallest key that any of them stands on; empty at the end. */
static struct str smallest(const struct merge *m)
{
        struct str best = STR_NONE;

        for (unsigned i = 0; i < m->fsck->n; i++) {
                struct str k;

                if (!m->it[i] || !records_iter_valid(m->it[i]))
                        continue;
                k = records_iter_key(m->it[i]);
                if (!best.p || str_cmp(k, best) < 0)
                        best = k;
        }
        return best;
}

/* Removes the row of an older copy; its contents are orphans then, found as such. */
static struct err *drop_copy(struct fsck_disk *d, struct str key, const struct record *r)
{
        const struct commit_row rows[] = { { RECORDS_OBJECTS, key, STR_NONE, true }, { RECORDS_SMALL, key, STR_NONE, true } };

        TRY(fsck_write_rows(d, rows, r->where == RECORD_SMALL ? 2 : 1));
        if (r->where == RECORD_FILE)
                TRY(content_remove(d->contents, r->id));
        for (struct str rest = r->chunks; r->where == RECORD_CHUNKS;) {
                struct record_chunk chunk;

                if (!record_chunk_next(&rest, &chunk))
                        break;
                TRY(content_remove(d->contents, chunk.id));
        }
        d->fsck->report.repaired++;
        return NULL;
}

/* Whether a record is a mirror's copy of the newest one, or that one its: they belong together. */
static bool is_mirror(const struct record *r, const struct record *best)
{
        return (r->copy || best->copy) && stamp_cmp(r->stamp, best->stamp) == 0;
}

/* What a disk has of a key; false if nothing that can be read, which has been said already. */
static bool record_on(const struct merge *m, unsigned i, struct str key, struct record *ret)
{
        if (!m->it[i] || !records_iter_valid(m->it[i]) || !str_eq(records_iter_key(m->it[i]), key))
                return false;
        struct err *e = record_decode(key, records_iter_value(m->it[i]), ret);
        bool found = !e;

        err_free(e);
        return found;
}

static struct err *judge_copies(const struct merge *m, struct str key)
{
        struct fsck *f = m->fsck;
        struct record r, best = { 0 };
        struct obj_key k;
        unsigned count = 0, old = 0, winner = 0;
        char name[256];

        for (unsigned i = 0; i < f->n; i++)
                if (record_on(m, i, key, &r) && (count++ == 0 || record_cmp(&r, &best) > 0)) {
                        best = r;
                        winner = i;
                }
        for (unsigned i = 0; i < f->n && count > 1; i++)
                old += i != winner && record_on(m, i, key, &r) && !is_mirror(&r, &best);
        if (old == 0)
                return NULL;
        (void)names_object(key, &k);
        f->report.orphans += old;
        fsck_say(f, "object %s of bucket %016llx is stored on %u mountpaths; the newest is on %s", fsck_name(k.name, name),
                 (unsigned long long)k.bid, count, f->disk[winner].path);
        for (unsigned i = 0; i < f->n && f->mode != FSCK_CHECK; i++)
                if (i != winner && record_on(m, i, key, &r) && !is_mirror(&r, &best))
                        TRY(drop_copy(&f->disk[i], key, &r));
        return NULL;
}

static struct err *merge_all(struct merge *m)
{
        AUTO_BUF struct buf key = BUF_INIT;

        for (;;) {
                struct str k = smallest(m);

                if (!k.p)
                        return NULL; /* an iterator that failed has been reported by fsck_records */
                buf_clear(&key);
                buf_adds(&key, k);
                TRY(buf_err(&key));
                TRY(judge_copies(m, buf_str(&key)));
                for (unsigned i = 0; i < m->fsck->n; i++)
                        if (m->it[i] && records_iter_valid(m->it[i]) &&
                            str_eq(records_iter_key(m->it[i]), buf_str(&key)))
                                records_iter_next(m->it[i]);
        }
}

struct err *fsck_duplicates(struct fsck *f)
{
        struct merge m = { .fsck = f };
        struct err *e = NULL;

        for (unsigned i = 0; i < f->n && !e; i++) {
                if (!f->disk[i].records)
                        continue;
                e = records_iter_new(f->disk[i].records, RECORDS_OBJECTS, STR_NONE, STR_NONE, true, &m.it[i]);
                if (!e)
                        records_iter_seek(m.it[i], STR_NONE);
        }
        if (!e)
                e = merge_all(&m);
        for (unsigned i = 0; i < f->n; i++)
                records_iter_free(m.it[i]);
        return e;
}
