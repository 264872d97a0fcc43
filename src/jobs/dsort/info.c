/* jobs/dsort/info.c: what is told of a sort: phases, counters, warnings; as the wire's report. */
#include "jobs/dsort/dsort.h"

#include "jobs/kinds/kinds.h"
#include "os/clock.h"
#include "os/date.h"

#define WARNINGS_MAX 100

struct err *dsort__info_new(const struct dsort_spec *s, struct dsort_info **ret)
{
        struct dsort_info *i = calloc(1, sizeof(*i));

        if (!i)
                return err_static(ERR_NO_MEMORY);
        atomic_init(&i->refs, 1);
        mutex_init(&i->lock, "dsort info", RANK_LEAF);
        i->in = s->in;
        i->out = s->out;
        str_copy(i->description, sizeof(i->description), s->description);
        *ret = i;
        return NULL;
}

void dsort__info_free(void *info)
{
        struct dsort_info *i = info;

        if (atomic_fetch_sub(&i->refs, 1) != 1)
                return;
        buf_fini(&i->warnings);
        mutex_fini(&i->lock);
        free(i);
}

void dsort__warn(void *dsort, const char *text)
{
        struct dsort_info *i = ((struct dsort *)dsort)->info;

        LOCK_SCOPE(&i->lock);
        if (i->nwarnings == WARNINGS_MAX)
                return;
        i->nwarnings++;
        buf_add(&i->warnings, text, strlen(text) + 1);
}

void dsort__phase(struct dsort *d, enum dsort_phase p, bool end)
{
        LOCK_SCOPE(&d->info->lock);
        *(end ? &d->info->end_ns[p] : &d->info->begin_ns[p]) = date_now_ns();
}

/* ---- the report ---- */

static int64_t elapsed(const struct dsort_info *i, enum dsort_phase p)
{
        if (i->begin_ns[p] == 0)
                return 0;
        return (i->end_ns[p] ? i->end_ns[p] : date_now_ns()) - i->begin_ns[p];
}

/* Opens the object. A phase that an abort has cut short is not running, and not finished. */
static void write_phase(struct json_w *w, const char *key, const struct dsort_info *i, enum dsort_phase p, bool ended)
{
        char time[40];

        jw_object(w, key);
        jw_cstr(w, "started_time", clock_rfc3339(i->begin_ns[p], time));
        jw_cstr(w, "end_time", clock_rfc3339(i->end_ns[p], time));
        jw_int(w, "elapsed", elapsed(i, p));
        jw_bool(w, "running", i->begin_ns[p] != 0 && i->end_ns[p] == 0 && !ended);
        jw_bool(w, "finished", i->end_ns[p] != 0);
}

static void write_number(struct json_w *w, const char *key, const _Atomic uint64_t *v)
{
        jw_u64s(w, key, atomic_load_explicit(v, memory_order_relaxed));
}

static void write_metrics(struct json_w *w, const struct job_snap *s, const struct dsort_info *i)
{
        bool ended = s->end_ns != 0;
        struct str rest = buf_str(&i->warnings);

        jw_object(w, "Metrics");
        write_phase(w, "local_extraction", i, DSORT_READING, ended);
        write_number(w, "total_count", &i->shards);
        write_number(w, "extracted_count", &i->shards_read);
        write_number(w, "extracted_size", &i->bytes);
        write_number(w, "extracted_record_count", &i->records);
        write_number(w, "extracted_to_disk_count", &i->shards_read); /* nothing is kept in memory */
        write_number(w, "extracted_to_disk_size", &i->bytes);
        jw_object_end(w);
        write_phase(w, "meta_sorting", i, DSORT_ORDERING, ended);
        jw_object_end(w);
        write_phase(w, "shard_creation", i, DSORT_WRITING, ended);
        write_number(w, "to_create", &i->to_write);
        write_number(w, "created_count", &i->written);
        jw_cstr(w, "moved_shard_count", "0"); /* each is written where it belongs */
        jw_object_end(w);
        if (i->description[0])
                jw_cstr(w, "description", i->description);
        if (rest.n > 0)
                jw_array(w, "warnings");
        while (rest.n > 0)
                jw_str(w, NULL, str_cut(&rest, '\0'));
        if (i->nwarnings > 0)
                jw_array_end(w);
        if (s->abort_err[0] || s->err[0]) {
                jw_array(w, "errors");
                jw_cstr(w, NULL, s->err[0] ? s->err : s->abort_err);
                jw_array_end(w);
        }
        if (s->aborted)
                jw_bool(w, "aborted", true);
        if (ended)
                jw_bool(w, "archived", true);
        jw_object_end(w);
}

static void write_duration(struct json_w *w, const char *key, int64_t ns)
{
        if (ns > 0)
                jw_int(w, key, ns);
}

/* Wire: a bucket as an object. */
static void write_bck(struct json_w *w, const char *key, const struct bck *b)
{
        jw_object(w, key);
        jw_cstr(w, "name", b->name);
        jw_cstr(w, "provider", provider_name(b->provider));
        jw_object(w, "namespace");
        jw_cstr(w, "uuid", b->ns_uuid);
        jw_cstr(w, "name", b->ns_name);
        jw_object_end(w);
        jw_object_end(w);
}

static void write_info(struct json_w *w, const struct job_snap *s, struct dsort_info *i)
{
        char time[40];

        LOCK_SCOPE(&i->lock);
        jw_object(w, NULL);
        jw_cstr(w, "id", s->id);
        write_bck(w, "src-bck", &i->in);
        write_bck(w, "dst-bck", &i->out);
        jw_cstr(w, "started_time", clock_rfc3339(s->start_ns, time));
        jw_cstr(w, "finish_time", clock_rfc3339(s->end_ns, time));
        write_duration(w, "started_meta_sorting", elapsed(i, DSORT_READING));
        write_duration(w, "started_shard_creation", elapsed(i, DSORT_ORDERING));
        write_duration(w, "finished_shard_creation", elapsed(i, DSORT_WRITING));
        write_number(w, "loc-objs", &i->shards_read);
        write_number(w, "loc-bytes", &i->bytes);
        write_metrics(w, s, i);
        jw_bool(w, "aborted", s->aborted);
        jw_bool(w, "archived", s->end_ns != 0);
        jw_object_end(w);
}

static void write_part(struct json_w *w, const struct job_snap *snap, void *result, bool whole)
{
        struct dsort_info none = { .in = snap->src, .out = snap->dst }; /* the part has not begun yet */
        (void)whole;
        if (result) {
                write_info(w, snap, result);
                return;
        }
        mutex_init(&none.lock, "dsort info", RANK_LEAF);
        write_info(w, snap, &none);
        mutex_fini(&none.lock);
}

static bool *forgotten(void *result)
{
        return &((struct dsort_info *)result)->forgotten;
}

struct err *dsort__peer_info(struct jobs *js, struct str message, struct buf *out)
{
        static const struct job_reporter r = { "dsort", write_part, forgotten };
        return jobs__report_here(js, &r, message, out);
}

/* ---- from all targets ---- */

struct err *job_dsort_reports(struct jobs *js, struct str id, struct arena *a, struct job_report **ret, unsigned *ret_n)
{
        return jobs__reports(js, "/jobs/dsort/info", id, a, ret, ret_n);
}

struct err *job_dsort_forget(struct jobs *js, struct str id)
{
        return jobs__reports_forget(js, "/jobs/dsort/info", id);
}
