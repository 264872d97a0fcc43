/* jobs/download/info.c: what is told of a download: counters, objects that are on their way, and the newest of those that are over; as the wire's report.
 * An object that was there already counts as finished, and as skipped. */
#include "jobs/download/download.h"

#include "os/clock.h"
#include "os/date.h"

#define PAST_MAX 4096u /* objects that are told of by name once they are over */

struct past {
        char *name, *why; /* why: it failed; else null */
        int64_t size, begin_ns, end_ns;
};
struct current {
        struct str name; /* empty: the thread has none */
        int64_t done, total, begin_ns;
};
struct download_info {
        bool forgotten;      /* the core's lock */
        struct mutex lock;   /* rank LEAF: the rest */
        char *description;
        size_t total, finished, skipped, failed;
        struct past *past; /* grows to PAST_MAX entries, and is then a ring */
        size_t past_room, npast;
        struct current current[DOWNLOAD_THREADS_MAX];
};

struct err *download__info_new(const struct download_spec *s, size_t total, struct download_info **ret)
{
        struct download_info *i = calloc(1, sizeof(*i));
        char *description = i ? str_dup(s->description) : NULL;
        if (!description) {
                free(i);
                return err_static(ERR_NO_MEMORY);
        }
        i->description = description;
        i->total = total;
        mutex_init(&i->lock, "download info", RANK_LEAF);
        *ret = i;
        return NULL;
}

static void past_clear(struct past *p)
{
        free(p->name);
        free(p->why);
        *p = (struct past){ .name = NULL };
}

void download__info_free(void *info)
{
        struct download_info *i = info;
        for (size_t k = 0; k < MIN(i->npast, i->past_room); k++)
                past_clear(&i->past[k]);
        free(i->past);
        mutex_fini(&i->lock);
        free(i->description);
        free(i);
}

void download__info_add(struct download_info *i, size_t n)
{
        LOCK_SCOPE(&i->lock);
        i->total += n;
}

void download__begin(struct download_info *i, unsigned t, struct str name)
{
        LOCK_SCOPE(&i->lock);
        i->current[t] = (struct current){ .name = name, .total = -1, .begin_ns = date_now_ns() };
}

void download__progress(struct download_info *i, unsigned t, int64_t done, int64_t total)
{
        LOCK_SCOPE(&i->lock);
        i->current[t].done = done;
        i->current[t].total = total;
}

/* The entry for the next object, or null if there is no memory for it. */
static struct past *past_add(struct download_info *i)
{
        if (i->npast >= PAST_MAX) {
                struct past *oldest = &i->past[i->npast++ % PAST_MAX];
                past_clear(oldest);
                return oldest;
        }
        if (i->npast == i->past_room) {
                size_t room = MIN(MAX(2 * i->past_room, (size_t)1), (size_t)PAST_MAX);
                struct past *grown = realloc(i->past, room * sizeof(*grown));
                if (grown == NULL)
                        return NULL;
                i->past = grown;
                i->past_room = room;
        }
        return &i->past[i->npast++];
}

void download__end(struct download_info *i, unsigned t, enum download_outcome o, const struct err *why)
{
        char text[1024];
        LOCK_SCOPE(&i->lock);
        struct current *c = &i->current[t];
        if (o == DOWNLOAD_POSTPONED) {
                c->name = STR_NONE;
                return;
        }
        struct past *p = past_add(i);
        if (p != NULL)
                *p = (struct past){ .name = str_dup(c->name),
                                    .why = why ? str_dup(str_of(err_text(why, text, sizeof(text))))
                                               : NULL,
                                    .size = c->done,
                                    .begin_ns = c->begin_ns,
                                    .end_ns = date_now_ns() };
        c->name = STR_NONE;
        i->finished += o != DOWNLOAD_FAILED;
        i->skipped += o == DOWNLOAD_SKIPPED;
        i->failed += o == DOWNLOAD_FAILED;
}

/* ---- the report ---- */

static void write_task(struct json_w *w, struct str name, int64_t done, int64_t total, int64_t begin_ns, int64_t end_ns)
{
        char time[40];
        jw_object(w, NULL);
        jw_str(w, "name", name);
        jw_i64s(w, "downloaded", done);
        if (total > 0)
                jw_i64s(w, "total", total);
        jw_cstr(w, "start_time", clock_rfc3339(begin_ns, time));
        jw_cstr(w, "end_time", clock_rfc3339(end_ns, time));
        jw_object_end(w);
}

static void write_tasks(struct json_w *w, const struct download_info *i)
{
        size_t n = MIN(i->npast, (size_t)PAST_MAX);
        jw_array(w, "current_tasks");
        for (unsigned t = 0; t < DOWNLOAD_THREADS_MAX; t++)
                if (i->current[t].name.n > 0)
                        write_task(w, i->current[t].name, i->current[t].done, i->current[t].total, i->current[t].begin_ns, 0);
        jw_array_end(w);
        jw_array(w, "finished_tasks");
        for (size_t k = 0; k < n; k++)
                if (!i->past[k].why && i->past[k].name)
                        write_task(w, str_of(i->past[k].name), i->past[k].size, i->past[k].size, i->past[k].begin_ns, i->past[k].end_ns);
        jw_array_end(w);
        jw_array(w, "download_errors");
        for (size_t k = 0; k < n; k++)
                if (i->past[k].why && i->past[k].name) {
                        jw_object(w, NULL);
                        jw_cstr(w, "name", i->past[k].name);
                        jw_cstr(w, "error", i->past[k].why);
                        jw_object_end(w);
                }
        jw_array_end(w);
}

/* i null: the part has not begun yet. */
static void write_report(struct json_w *w, const struct job_snap *s, const struct download_info *i, bool tasks)
{
        char time[40];
        jw_object(w, NULL);
        jw_cstr(w, "id", s->id);
        jw_cstr(w, "xaction_id", s->id);
        jw_cstr(w, "description", i ? i->description : s->ctlmsg);
        jw_cstr(w, "started_time", clock_rfc3339(s->start_ns, time));
        jw_cstr(w, "finished_time", clock_rfc3339(s->end_ns, time));
        jw_uint(w, "finished_cnt", i ? i->finished : 0);
        jw_uint(w, "scheduled_cnt", i ? i->total : 0);
        jw_uint(w, "skipped_cnt", i ? i->skipped : 0);
        jw_uint(w, "error_cnt", i ? i->failed : 0);
        jw_uint(w, "total", i ? i->total : 0);
        jw_bool(w, "all_dispatched", i != NULL);
        jw_bool(w, "aborted", s->aborted);
        if (i && tasks)
                write_tasks(w, i);
        jw_object_end(w);
}

static void write_part(struct json_w *w, const struct job_snap *snap, void *result, bool whole)
{
        struct download_info *i = result;
        if (!i) {
                write_report(w, snap, NULL, false);
                return;
        }
        LOCK_SCOPE(&i->lock);
        write_report(w, snap, i, whole);
}

static bool *forgotten(void *result)
{
        return &((struct download_info *)result)->forgotten;
}

struct err *download__peer_info(struct jobs *js, struct str message, struct buf *out)
{
        static const struct job_reporter r = { "download", write_part, forgotten };
        return jobs__report_here(js, &r, message, out);
}
