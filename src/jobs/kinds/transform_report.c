/* jobs/kinds/transform_report.c: see transform_report.h. The report is a sequence of entries. Each has a kind, the name
 * of a source, and a reason or the name of a result. */
#include "jobs/kinds/transform_report.h"

#include <stdatomic.h>

#include "flow/crypt/scratch.h"
#include "jobs/core/attempt.h"
#include "os/file.h"
#include "os/thread.h"
#include "store/scratch.h"

#define TEXT_MAX ((size_t)8192) /* of a name, and of a reason */
#define PAGE_MIN (4 * TEXT_MAX) /* holds at least one failure */
#define PAGE_MAX ((size_t)4 << 20)
#define MEMORY_MAX ((size_t)4096) /* a longer report moves to a file */

enum entry { ENTRY_FAILURE, ENTRY_CHANGE };

struct transform_report {
        atomic_uint refs;
        struct store *store;
        struct scratch_key key;
        char *prefix;
        bool resumed; /* so the counts lack what earlier attempts have deleted */
        _Atomic uint64_t counts[TRANSFORM_COUNTS];
        struct mutex lock; /* guards what follows */
        char *memory;      /* the encrypted entries, while there is no file */
        struct store_spill *file;
        uint64_t size;
};

static void unref(void *report)
{
        struct transform_report *r = report;
        if (r == NULL || atomic_fetch_sub(&r->refs, 1) != 1)
                return;
        store_spill_free(r->file);
        free(r->memory);
        mutex_fini(&r->lock);
        free(r->prefix);
        free(r);
}

struct err *transform_report_begin(struct job *j, struct str prefix, struct transform_report **ret)
{
        struct transform_report *r = calloc(1, sizeof(*r));
        if (r == NULL)
                return err_static(ERR_NO_MEMORY);
        atomic_init(&r->refs, 1);
        r->store = job_node(j)->store;
        r->resumed = job__cause(j).since != 0;
        r->prefix = str_dup(prefix.n > 0 ? prefix : STR(""));
        flow_scratch_key_init(job_node(j), &r->key);
        mutex_init(&r->lock, "ETL report", RANK_ANY);
        if (r->prefix == NULL) {
                unref(r);
                return err_static(ERR_NO_MEMORY);
        }
        job__set_result(j, r, unref);
        *ret = r;
        return NULL;
}

void transform_report_count(struct transform_report *r, enum transform_count what, uint64_t n)
{
        ASSERT(what != TRANSFORM_FAILED);
        atomic_fetch_add(&r->counts[what], n);
}

static struct err *write_file(struct store_spill *file, uint64_t offset, struct str bytes)
{
        AUTO_FD int fd = -1;
        struct err *e = store_spill_open(file, &fd);
        if (err_code(e) != ERR_MOUNTPATH_NOT_FOUND)
                return e != NULL ? e : file_pwrite_full(fd, bytes.p, bytes.n, (int64_t)offset);
        err_free(e); /* The job continues. Readers of the report get this error. */
        return NULL;
}

static struct err *move_to_file_locked(struct transform_report *r)
{
        struct store_spill *file;
        TRY(store_spill_new(r->store, &file));
        struct err *e = write_file(file, 0, (struct str){ r->memory, (size_t)r->size });
        if (e != NULL) {
                store_spill_free(file);
                return e;
        }
        r->file = file;
        free(r->memory);
        r->memory = NULL;
        return NULL;
}

static struct err *append_locked(struct transform_report *r, struct str bytes)
{
        if (r->file == NULL && r->size + bytes.n > MEMORY_MAX)
                TRY(move_to_file_locked(r));
        if (r->file != NULL)
                return write_file(r->file, r->size, bytes);
        char *grown = realloc(r->memory, (size_t)r->size + bytes.n);
        if (grown == NULL)
                return err_static(ERR_NO_MEMORY);
        memcpy(grown + r->size, bytes.p, bytes.n);
        r->memory = grown;
        return NULL;
}

static struct err *add_entry(struct transform_report *r, enum entry kind, struct str name,
                             struct str text)
{
        AUTO_BUF struct buf b = BUF_INIT;
        buf_addc(&b, (char)kind);
        buf_add_lstr(&b, (struct str){ name.p, MIN(name.n, TEXT_MAX) });
        buf_add_lstr(&b, (struct str){ text.p, MIN(text.n, TEXT_MAX) });
        TRY(buf_err(&b));
        LOCK_SCOPE(&r->lock);
        TRY(flow_scratch_crypt(&r->key, r->size, b.p, b.n));
        TRY_WRAP(append_locked(r, buf_str(&b)), "write the job's report");
        r->size += b.n;
        atomic_fetch_add(&r->counts[TRANSFORM_FAILED], kind == ENTRY_FAILURE);
        return NULL;
}

struct err *transform_report_failure(struct transform_report *r, struct str name, struct str reason)
{
        return add_entry(r, ENTRY_FAILURE, name, reason);
}

struct err *transform_report_change(struct transform_report *r, struct str source,
                                    struct str result)
{
        return add_entry(r, ENTRY_CHANGE, source, result);
}

/* ---- reading ---- */

struct found {
        struct transform_report *report;
        struct job_snap snap;
};

static struct err *take(void *arg, const struct job_snap *snap, void *result)
{
        struct found *f = arg;
        f->snap = *snap;
        f->report = result;
        if (f->report != NULL)
                atomic_fetch_add(&f->report->refs, 1);
        return NULL;
}

static struct err *read_page(struct transform_report *r, uint64_t from, size_t most,
                             struct buf *page, uint64_t *ret_size)
{
        LOCK_SCOPE(&r->lock);
        size_t n = from < r->size ? (size_t)MIN(r->size - from, (uint64_t)most) : 0;
        *ret_size = r->size;
        if (n == 0)
                return NULL;
        if (buf_reserve(page, n) == NULL)
                return err_static(ERR_NO_MEMORY);
        if (r->file != NULL) {
                AUTO_FD int fd = -1;
                struct err *e = store_spill_open(r->file, &fd);
                if (err_code(e) ==
                    ERR_MOUNTPATH_NOT_FOUND) /* with 404, clients would say that the job is unknown */
                        return err_recode(
                                e, ERR_CONFLICT,
                                "the job's report is lost; run the job again for a new one");
                TRY(e);
                TRY(file_pread_full(fd, page->p, n, (int64_t)from));
        } else {
                memcpy(page->p, r->memory + from, n);
        }
        page->n = n;
        return flow_scratch_crypt(&r->key, from, page->p, n);
}

/* Writes the page's entries of one kind as an array. Returns the bytes that its complete entries take. */
static size_t write_entries(const struct job_snap *job, struct str page, enum entry wanted,
                            struct json_w *w)
{
        char bucket[192];
        size_t used = 0;
        jw_array(w, wanted == ENTRY_FAILURE ? "failures" : "changes");
        for (struct buf_reader in = buf_reader_of(page); in.p != in.end;) {
                uint8_t kind = buf_get_u8(&in);
                struct str name = buf_get_lstr(&in), text = buf_get_lstr(&in);
                if (in.bad) /* the page ends inside this one */
                        break;
                used = (size_t)((const char *)in.p - page.p);
                if (kind != wanted)
                        continue;
                jw_object(w, NULL);
                if (kind == ENTRY_FAILURE) {
                        jw_strf(w, "obj_name", "%s/" STR_FMT, bck_text(&job->src, bucket),
                                STR_ARG(name));
                        jw_str(w, "msg", text);
                        jw_int(w, "ecode", 500);
                } else {
                        jw_cstr(w, "action", name.n > 0 ? "transform" : "remove");
                        if (name.n > 0)
                                jw_strf(w, "from", "%s/" STR_FMT, bck_text(&job->src, bucket),
                                        STR_ARG(name));
                        jw_strf(w, "to", "%s/" STR_FMT, bck_text(&job->dst, bucket), STR_ARG(text));
                }
                jw_object_end(w);
        }
        jw_array_end(w);
        return used;
}

static struct err *write_page(const struct found *f, uint64_t from, size_t most, struct json_w *w)
{
        AUTO_BUF struct buf page = BUF_INIT;
        uint64_t size;
        TRY(read_page(f->report, from, most > 0 ? MIN(MAX(most, PAGE_MIN), PAGE_MAX) : 0, &page,
                      &size));
        uint64_t next = from + write_entries(&f->snap, buf_str(&page), ENTRY_FAILURE, w);
        (void)write_entries(&f->snap, buf_str(&page), ENTRY_CHANGE, w);
        if (page.n > 0 && next == from)
                return err_new(ERR_INVALID, "\"after\" is not a position in this list of failures");
        if (next < size)
                jw_uint(w, "next", next);
        return NULL;
}

struct err *transform_report_write(struct jobs *js, struct str id, uint64_t from, size_t most,
                                   struct json_w *w)
{
        static const char *const kinds[] = { "etl-bck", "etl-listrange" };
        static const char *const names[TRANSFORM_COUNTS] = {
                "transformed", "unchanged", "dropped",     "skipped", "failed",
                "stale",       "deleted",   "stale_other", "excluded"
        };
        struct found f = { .report = NULL };
        char uname[192];
        for (size_t i = 0; i < ARRAY_LEN(kinds) && f.report == NULL; i++)
                err_free(jobs__with_result(js, kinds[i], id, take, &f));
        if (f.report == NULL)
                return NULL;
        jw_object(w, "report");
        jw_cstr(w, "source", bck_uname(&f.snap.src, uname));
        jw_cstr(w, "prefix", f.report->prefix);
        jw_bool(w, "running", f.snap.end_ns == 0 && !f.snap.idle);
        jw_bool(w, "aborted", f.snap.aborted);
        jw_bool(w, "resumed", f.report->resumed);
        for (unsigned i = 0; i < TRANSFORM_COUNTS; i++)
                jw_uint(w, names[i], atomic_load(&f.report->counts[i]));
        struct err *e = write_page(&f, from, most, w);
        jw_object_end(w);
        unref(f.report);
        return e;
}
