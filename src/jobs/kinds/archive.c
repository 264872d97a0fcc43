/* jobs/kinds/archive.c: archive: makes a shard out of a selection of objects, or adds them to one.
 *
 * One target does it, the owner of the shard's name: the objects come to it from wherever they are, in batches or opened ahead,
 * in the order of the list or template, else of names.
 * A listed object that does not exist ends the job unless the client asked to go on; then nothing is written.
 *
 * The next owner takes over if that target fails. An append records the job's ID in the shard, so that it is not made twice. */
#include "flow/object/input.h"
#include "jobs/kinds/kinds.h"

#include <stdio.h>

#include "flow/object/condition.h"
#include "flow/own/owner.h"
#include "flow/shard/shard.h"
#include "jobs/core/attempt.h"
#include "jobs/core/job.h"
#include "jobs/core/launch.h"
#include "jobs/core/names.h"
#include "jobs/core/walk.h"
#include "jobs/kinds/read_batch.h"
#include "os/clock.h"

#define PAUSE_NS (200 * NS_PER_MS)
enum { STEP = 256 * 1024, PAGE = 1000, TRIES = 5 };

struct archive_args {
        uint64_t from, to;
        struct str name;
        uint64_t format;
        bool base_name, bucket_name, append, level;
};
static const struct json_field fields[] = {
        JSON_FIELD(struct archive_args, "from", JSON_F_U64S, from),
        JSON_FIELD(struct archive_args, "to", JSON_F_U64S, to),
        JSON_FIELD(struct archive_args, "name", JSON_F_STR, name),
        JSON_FIELD(struct archive_args, "format", JSON_F_U64S, format),
        JSON_FIELD(struct archive_args, "base", JSON_F_BOOL, base_name),
        JSON_FIELD(struct archive_args, "bucket", JSON_F_BOOL, bucket_name),
        JSON_FIELD(struct archive_args, "append", JSON_F_BOOL, append),
};

/* One try to write the shard. */
struct archiving {
        struct job *job;
        const struct job_plan *plan;
        const struct archive_args *args;
        const struct bucket *from;
        struct flow_shard_write *shard;
        char *piece;
        uint64_t members;
};

static struct err *copy_content(struct archiving *a, const struct job_ahead_object *from)
{
        struct archive_writer *w = flow_shard_writer(a->shard);
        const struct flow_object *o = &from->object;
        struct str mem = from->bytes ? (struct str){ from->bytes, (size_t)o->meta.size } : o->content ? content_mem(o->content) : STR_NONE;

        if (mem.p)
                return archive_writer_write(w, mem.p, (size_t)o->meta.size);
        for (uint64_t at = 0; at < o->meta.size;) {
                size_t n = (size_t)MIN(o->meta.size - at, (uint64_t)STEP);

                if (!job_go_on(a->job))
                        return job__cancelled();
                TRY(flow_object_read(o, at, a->piece, n));
                TRY(archive_writer_write(w, a->piece, n));
                at += n;
        }
        return NULL;
}

/* What the object is called inside. */
static struct err *member_name(const struct archiving *a, struct str name, struct arena *arena, struct str *ret)
{
        const char *slash = a->args->base_name ? memrchr(name.p, '/', name.n) : NULL;

        if (slash && slash + 1 < name.p + name.n)
                name = str_skip(name, (size_t)(slash + 1 - name.p));
        *ret = a->args->bucket_name ? str_printf(arena, "%s/" STR_FMT, a->from->bck.name, STR_ARG(name)) : name;
        return ret->p ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *add(struct archiving *a, struct str name, struct job_ahead_object *o)
{
        const struct obj_meta *m = &o->object.meta;
        struct err *e = o->err;
        struct str inside;

        o->err = NULL;
        TRY(e);
        TRY(member_name(a, name, &o->arena, &inside));
        TRY(archive_writer_member(flow_shard_writer(a->shard), inside, m->size, 0644, m->mtime_ns / NS_PER_SEC));
        TRY(copy_content(a, o));
        a->members++;
        job_progress(a->job, 1, m->size);
        return NULL;
}

/* Objects that are not there: a listed one is an error, others were deleted meanwhile or never were.
 * With continue_on_error, any object that cannot be opened is skipped: nothing of it is in the archive yet.
 * An object in a cloud's archive tier is always skipped. */
static struct err *add_if_there(void *archiving, struct str name, struct job_ahead_object *o)
{
        struct archiving *a = archiving;

        if (!job_go_on(a->job))
                return job__cancelled();
        if (o->err == NULL && o->bytes == NULL && flow_input_is_remote(&o->object.meta)) /* only a GET shows that it is archived */
                o->err = flow_object_select(&o->object, 0, o->object.meta.size);
        bool unopened = o->err != NULL;
        struct err *e = add(a, name, o);
        bool absent = err_code(e) == ERR_NOT_FOUND;

        if ((!absent && !unopened) || (err_code(e) == ERR_UNAVAILABLE && a->from->props.redundancy > 1)) /* a failover will end that */
                return e;
        if (absent && !job__names_explicit(a->plan->names)) {
                err_free(e);
                return NULL;
        }
        if (err_code(e) == ERR_ARCHIVED)
                e = err_wrap(e, "\"" STR_FMT "\" was not packed", STR_ARG(name));
        else if (!a->plan->copy.limits.continue_on_error)
                return e;
        job_note_error(a->job, e);
        return NULL;
}

/* ---- which objects ---- */

struct page {
        struct arena arena;
        struct str names[PAGE];
        unsigned n;
};

static void note_name(void *arg, const struct flow_list_entry *e)
{
        struct page *p = arg;

        if (!e->dir && p->n < PAGE)
                p->names[p->n++] = str_arena(&p->arena, e->name);
}

static struct err *add_page(struct archiving *a, const struct page *p)
{
        struct job_ahead *ahead;
        struct err *e = NULL;
        bool far = job__is_remote(a->job, a->from->bid);
        unsigned done = 0;

        for (unsigned i = 0; i < p->n; i++)
                if (!p->names[i].p)
                        return err_static(ERR_NO_MEMORY);
        if (!far)
                TRY(job__read_batches(job_node(a->job), a->from, p->names, p->n, add_if_there, a, &done));
        if (done == p->n)
                return NULL;
        TRY(job__ahead_new(job_node(a->job), a->from, p->names + done, p->n - done, far, &ahead));
        for (unsigned i = done; i < p->n && !e; i++)
                e = add_if_there(a, p->names[i], job__ahead_next(ahead));
        job__ahead_free(ahead);
        return e;
}

/* Where a selection is read: the last name listed, or the number of the next one. */
struct place {
        struct buf after;
        uint64_t next;
};

static struct err *list_page(struct archiving *a, struct place *at, struct page *p, bool *ret_more)
{
        const struct job_names *s = a->plan->names;
        bool level = s && s->level;
        struct flow_list_options o = { .prefix = s && s->sel.kind == SELECT_PREFIX ? s->sel.prefix : STR(""), .start_after = buf_str(&at->after), .page_size = PAGE,
                                       .no_recursion = level, .no_dirs = level };
        struct str last;

        TRY(flow_list(job_node(a->job), a->from, &o, note_name, p, &p->arena, ret_more, &last));
        buf_clear(&at->after);
        buf_adds(&at->after, last);
        return buf_err(&at->after);
}

static struct err *known_page(const struct job_names *s, struct place *at, struct page *p, bool *ret_more)
{
        AUTO_BUF struct buf name = BUF_INIT;
        uint64_t count = s->n > 0 ? s->n : s->sel.count;

        for (; p->n < PAGE && at->next < count; at->next++) {
                buf_clear(&name);
                if (s->n > 0)
                        buf_adds(&name, job__names_at(s, (size_t)at->next));
                else
                        selection_name(&s->sel, at->next, &name);
                TRY(buf_err(&name));
                p->names[p->n++] = str_arena(&p->arena, buf_str(&name));
        }
        *ret_more = at->next < count;
        return NULL;
}

static struct err *add_all(struct archiving *a)
{
        const struct job_names *s = a->plan->names;
        bool known = s && (s->n > 0 || s->sel.kind == SELECT_TEMPLATE);
        AUTO_FREE struct page *p = malloc(sizeof(*p));
        struct place at = { .after = BUF_INIT };
        struct err *e = NULL;

        if (!p)
                return err_static(ERR_NO_MEMORY);
        for (bool more = true; more && !e;) {
                arena_init(&p->arena, 64 * 1024, 0);
                p->n = 0;
                e = known ? known_page(s, &at, p, &more) : list_page(a, &at, p, &more);
                if (!e)
                        e = add_page(a, p);
                arena_fini(&p->arena);
        }
        buf_fini(&at.after);
        return e;
}

/* ---- the job ---- */

/* Its turn, when others append to the same shard. */
static struct err *begin(struct archiving *a, const struct bucket *to)
{
        const struct archive_args *g = a->args;
        struct node *n = job_node(a->job);
        enum archive_format f = (enum archive_format)g->format;
        bool once = g->append && jobs__has_peers(job__jobs(a->job)) && flow_is_authoritative(to);

        if (!g->append)
                TRY(job__check_unwritten(a->job, to, g->name, NULL));
        else if (!once && job__repeats())
                return err_new(ERR_CONFLICT, "the append to a cloud bucket was interrupted and may have taken effect: "
                                             "check the shard before you start the job again");
        for (;;) {
                struct err *e = once ? flow_shard_append_once(n, to, g->name, f, str_of(job__id(a->job)), &a->shard)
                                     : flow_shard_write_begin(n, to, g->name, f, g->append ? FLOW_SHARD_APPEND_OR_CREATE : FLOW_SHARD_CREATE, &a->shard);

                if (err_code(e) != ERR_BUSY || !job_go_on(a->job))
                        return e;
                err_free(e);
        }
}

static struct err *archive_once(struct job *j, const struct job_plan *p, const struct archive_args *g)
{
        AUTO_SNAPSHOT const struct snapshot *snap = NULL, *snap_to = NULL;
        AUTO_ARENA struct arena arena = { .chunks = NULL };
        AUTO_FREE char *piece = malloc(STEP);
        struct archiving a = { .job = j, .plan = p, .args = g, .piece = piece };
        const struct bucket *to;
        struct obj_meta meta;
        struct err *e;

        if (!piece)
                return err_static(ERR_NO_MEMORY);
        arena_init(&arena, 1024, 0);
        TRY(job__bucket(j, g->from, &snap, &a.from));
        TRY(job__bucket(j, g->to, &snap_to, &to));
        if (p->node[0] == '\0' && !job__is_ours(snap_to, to, g->name))
                return NULL;
        TRY(begin(&a, to));
        e = add_all(&a);
        if (!e && a.members == 0)
                e = err_new(ERR_NOT_FOUND, "nothing to archive");
        if (e) {
                flow_shard_write_abort(a.shard);
                return e;
        }
        e = flow_shard_write_commit(a.shard, &arena, &meta);
        if (job__is_in_doubt(e)) {
                job_note_error(j, e);
                return NULL;
        }
        if (g->append && job__was_done(e)) {
                AUTO_ERR struct err *gone = flow_head(job_node(j), to, g->name, &arena, &meta);

                if (err_code(gone) == ERR_NOT_FOUND)
                        return err_recode(e, ERR_EXISTS, "a client has deleted the shard since the job started");
        }
        TRY(e);
        stat_job_put(&job_node(j)->stats, to->bid, job__kind(j)->name, meta.size);
        return NULL;
}

static struct err *archive(struct job *j, void *plan)
{
        const struct job_plan *p = plan;
        AUTO_JSON json_t *doc = NULL;
        struct archive_args g = { .name = STR_NONE };

        TRY(job__plan_args(p, fields, ARRAY_LEN(fields), &g, &doc));
        if (g.format == ARCHIVE_NONE || g.format > ARCHIVE_ZIP)
                return err_new(ERR_INVALID, "unknown format of archives");
        for (unsigned i = 1, waits = 0;;) {
                struct err *e = archive_once(j, p, &g);

                if (g.append ? err_code(e) == ERR_EXISTS : job__was_done(e)) {
                        err_free(e);
                        return NULL;
                }
                if (job__try_again(j, &e, &waits))
                        continue;
                if (err_code(e) != ERR_PRECONDITION || i++ == TRIES) /* else somebody replaced the shard that was continued */
                        return e;
                err_free(e);
        }
}

static struct err *fill(struct jobs *js, struct job_plan *p, const struct job_archive_options *o)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(jobs__node(js)->cluster);
        const struct cluster_node *owner = snapshot_owner_of(snap, snapshot_digest(o->to, o->name));
        AUTO_BUF struct buf args = BUF_INIT;
        struct json_w w;
        char text[128], dst[192];

        if (!owner)
                return err_new(ERR_UNAVAILABLE, "no target is active");
        p->bck = p->src = o->from->bck; /* no bid: the names are not shared out among their owners */
        p->dst = o->to->bck;
        p->copy.limits = o->limits;
        snprintf(p->ctlmsg, sizeof(p->ctlmsg), "%.60s/%.80s%s, %.90s", bck_text(&o->to->bck, dst), o->name.p, o->append ? " (append)" : "", job_names_text(p->names, text));
        jw_init(&w, &args, false);
        jw_object(&w, NULL);
        jw_u64s(&w, "from", o->from->bid);
        jw_u64s(&w, "to", o->to->bid);
        jw_str(&w, "name", o->name);
        jw_u64s(&w, "format", o->format);
        jw_bool(&w, "base", o->base_name);
        jw_bool(&w, "bucket", o->bucket_name);
        jw_bool(&w, "append", o->append);
        jw_object_end(&w);
        TRY(buf_err(&args));
        return job__plan_text(p, buf_str(&args), &p->args);
}

struct err *job_start_archive(struct jobs *js, struct job_names *sel, const struct job_archive_options *o, char ret_id[static 40])
{
        struct job_plan *p;
        struct err *e = job__plan_new(jobs__kind(js, "archive"), &p);

        if (e) {
                job_names_free(sel);
                return e;
        }
        p->names = sel;
        e = fill(js, p, o);
        if (e) {
                job__plan_free(p);
                return e;
        }
        return jobs__launch(js, p, ret_id);
}

const struct job_work job_work_archive = { .part = archive, .recounts = true, .stores = true, .needs_all_objects = true };
