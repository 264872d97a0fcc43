/* jobs/kinds/cloud.c: prefetch-listrange, blob-download (one object) and evict-listrange: objects of a bucket that lives in a cloud are brought here, or what lies here
 * of them goes. A name that does not exist is an error only when the client listed it; it never ends the job. */
#include "flow/cloud/blob.h"
#include "flow/cloud/pieces.h"
#include "jobs/core/launch.h"
#include "jobs/core/names.h"
#include "jobs/core/walk.h"
#include "jobs/kinds/kinds.h"
#include "meta/hub.h"
#include "os/clock.h"

/* How large objects come, as the plan keeps it. */
struct how {
        uint64_t above, range, workers;
        bool renew;   /* what lies here becomes the latest, or goes if the cloud has it no more; */
        bool present; /* nothing else is brought */
};

static struct err *read_how(const struct job_plan *p, struct how *ret)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct how, "above", JSON_F_U64S, above),
                JSON_FIELD(struct how, "range", JSON_F_U64S, range),
                JSON_FIELD(struct how, "workers", JSON_F_U64S, workers),
                JSON_FIELD(struct how, "renew", JSON_F_BOOL, renew),
                JSON_FIELD(struct how, "present", JSON_F_BOOL, present),
        };
        AUTO_JSON json_t *doc = NULL;

        *ret = (struct how){ .above = 0 };
        return job__plan_args(p, fields, ARRAY_LEN(fields), ret, &doc);
}

static struct err *write_how(const struct how *h, struct buf *b)
{
        struct json_w w;

        jw_init(&w, b, false);
        jw_object(&w, NULL);
        jw_u64s(&w, "above", h->above);
        jw_u64s(&w, "range", h->range);
        jw_u64s(&w, "workers", h->workers);
        if (h->renew)
                jw_bool(&w, "renew", true);
        if (h->present)
                jw_bool(&w, "present", true);
        jw_object_end(&w);
        return buf_err(b);
}

struct bringing {
        const struct job_plan *plan;
        struct how how;
};
/* One object on its way. */
struct coming {
        struct job *job;
        uint64_t bytes; /* told already */
};

static bool tell(void *arg, uint64_t bytes)
{
        struct coming *c = arg;

        c->bytes += bytes;
        job_progress(c->job, 0, bytes);
        return !job__aborted(c->job);
}

/* A blob download reports the object's size even if it was cached before. A prefetch reports only what it fetched. */
static struct err *tell_size(struct job *j, const struct bucket *b, struct str name)
{
        AUTO_ARENA struct arena a;
        struct obj_meta m;

        arena_init(&a, 4096, 0);
        TRY(flow_head_present(job_node(j), b, name, &a, &m));
        job_progress(j, 0, m.size);
        return NULL;
}

static bool is_blob(struct job *j)
{
        return strcmp(job__kind(j)->name, "blob-download") == 0;
}

/* size: of the object that has been fetched, unless e is set. */
static void count(struct job *j, uint64_t bid, const struct how *how, uint64_t size, int64_t ns, const struct err *e)
{
        struct flow_stats *stats = &job_node(j)->stats;
        bool blob = is_blob(j);
        struct stat_series *of = stat_series(stats, bid, blob ? NULL : job__kind(j)->name);

        if (e) {
                stat_add_of(stats, of, blob ? STAT_ERR_GETBLOB_N : STAT_ERR_PREFETCH_N, 1);
        } else if (blob || (how->above > 0 && size >= how->above)) {
                stat_add_of(stats, of, blob ? STAT_GETBLOB_N : STAT_PREFETCH_BLOB_N, 1);
                stat_add_of(stats, of, blob ? STAT_GETBLOB_SIZE : STAT_PREFETCH_BLOB_SIZE, (int64_t)size);
        } else {
                stat_transfer(stats, of, STAT_PREFETCH_COLD_N, size, ns);
        }
}

static struct err *bring(struct job *j, const struct bucket *b, struct str name, void *arg)
{
        const struct bringing *g = arg;
        struct coming c = { .job = j };
        const struct flow_fetch_options o = { .above = g->how.above, .range = g->how.range, .workers = (unsigned)g->how.workers,
                                              .go_on = tell, .arg = &c };
        int64_t begun = clock_mono_ns();
        struct err *e = g->plan->copy.latest ? flow_refresh(job_node(j), b, name) : NULL;

        if (!e)
                e = flow_fetch(job_node(j), b, name, &o);
        if (e ? e->code != ERR_CANCELLED : c.bytes > 0)
                count(j, b->bid, &g->how, c.bytes, clock_mono_ns() - begun, e);
        if (!e && c.bytes == 0 && is_blob(j))
                e = tell_size(j, b, name);
        if (err_code(e) == ERR_CANCELLED)
                return e;
        if (e)
                return job__passed_by(j, g->plan, e);
        job_progress(j, 1, 0);
        return NULL;
}

static struct err *renew(struct job *j, const struct bucket *b, struct str name, void *arg)
{
        const struct bringing *g = arg;
        struct err *e = flow_refresh(job_node(j), b, name);

        if (!e)
                e = flow_fetch(job_node(j), b, name, NULL);
        if (err_code(e) == ERR_NOT_FOUND) {
                err_free(e);
                e = NULL;
        }
        return e ? job__passed_by(j, g->plan, e) : NULL;
}

static struct err *prefetch(struct job *j, void *plan)
{
        const struct job_plan *p = plan;
        struct bringing g = { .plan = plan };

        TRY(read_how(p, &g.how));
        if (g.how.renew)
                TRY(job__each(j, &(struct job_walk){ .bid = p->bid, .sel = p->names, .fn = renew, .arg = &g,
                                                     .workers = p->copy.limits.workers, .far = true, .here = true }));
        if (g.how.present)
                return NULL;
        return job__each(j, &(struct job_walk){ .bid = p->bid, .sel = p->names, .fn = bring, .arg = &g, .workers = p->copy.limits.workers, .far = true });
}

static struct err *drop(struct job *j, const struct bucket *b, struct str name, void *arg)
{
        struct err *e = flow_drop_copy(job_node(j), b, name);

        if (err_code(e) == ERR_ACCESS) { /* it is pinned; the others go */
                job_note_error(j, e);
                return NULL;
        }
        if (e)
                return job__passed_by(j, arg, e);
        job_progress(j, 1, 0);
        return NULL;
}

struct evicting {
        struct str prefix;
        bool one_level;
};

static bool is_below(void *arg, const struct bucket *b, struct str name, const struct obj_meta *piece)
{
        const struct evicting *v = arg;

        (void)b;
        (void)piece;
        return str_starts(name, v->prefix) && (!v->one_level || str_find(str_skip(name, v->prefix.n), '/') < 0);
}

/* A walk over a prefix sees only whole objects. With a list or a template, flow_drop_copy() removes the pieces. */
static struct err *evict_pieces(struct job *j, uint64_t bid, const struct job_names *s)
{
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        const struct bucket *b;

        if (s && (s->none || s->n > 0 || s->sel.kind == SELECT_TEMPLATE))
                return NULL;
        struct evicting v = { s && s->sel.kind == SELECT_PREFIX ? s->sel.prefix : STR(""),
                              job__names_one_level(s) };

        TRY(job__bucket(j, bid, &snap, &b));
        return flow_pieces_sweep(job_node(j), &(struct flow_pieces_sweep){ .bucket = b,
                                                                           .goes = is_below,
                                                                           .arg = &v,
                                                                           .go_on = job__go_on,
                                                                           .go_on_arg = j });
}

/* Whole repositories lose the stored files of all their revisions. Any other selection is one of names in a revision. */
static struct err *evict_from_hub(struct job *j, const struct job_plan *p, struct job_walk *walk)
{
        AUTO_BUF struct buf stored = BUF_INIT;
        const struct job_names *s = p->names;
        struct str prefix = s && s->sel.kind == SELECT_PREFIX ? s->sel.prefix : STR("");
        struct job_names *files;

        walk->here = !(s && (s->none || s->n > 0 || s->sel.kind == SELECT_TEMPLATE || job__names_one_level(s))) && hub_prefix_is_whole(prefix);
        if (!walk->here)
                return job__each(j, walk);
        buf_printf(&stored, HUB_FILES STR_FMT, STR_ARG(prefix));
        TRY(buf_err(&stored));
        TRY(job_names_prefix(buf_str(&stored), &files));
        walk->sel = files;
        struct err *e = evict_pieces(j, p->bid, files);

        if (!e)
                e = job__each(j, walk);
        job_names_free(files);
        return e;
}

static struct err *evict(struct job *j, void *plan)
{
        const struct job_plan *p = plan;
        struct job_walk walk = { .bid = p->bid, .sel = p->names, .fn = drop, .arg = plan, .workers = p->copy.limits.workers, .here = true };

        if (bck_is_hub(&p->bck))
                return evict_from_hub(j, p, &walk);
        TRY(evict_pieces(j, p->bid, p->names));
        return job__each(j, &walk);
}

static struct err *start_bringing(struct jobs *js, const char *kind, const struct bucket *b, struct job_names *sel, const struct job_limits *l,
                                  const struct how *how, bool latest, char ret_id[static 40])
{
        AUTO_BUF struct buf args = BUF_INIT;
        struct err *e = write_how(how, &args);

        if (e) {
                job_names_free(sel);
                return e;
        }
        return job__start_selected(js, kind, b, sel, l, latest, buf_str(&args), ret_id);
}

struct err *job_start_prefetch(struct jobs *js, const struct bucket *b, struct job_names *sel, const struct job_limits *l, const struct flow_fetch_options *how, bool latest,
                               char ret_id[static 40])
{
        return start_bringing(js, "prefetch-listrange", b, sel, l,
                              &(struct how){ .above = how->above, .range = how->range, .workers = how->workers }, latest, ret_id);
}

struct err *job_start_renew(struct jobs *js, const struct bucket *b, struct job_names *sel, const struct job_limits *l, bool present, char ret_id[static 40])
{
        return start_bringing(js, "prefetch-listrange", b, sel, l, &(struct how){ .renew = true, .present = present }, false, ret_id);
}

struct err *job_start_fetch(struct jobs *js, const struct bucket *b, struct str name, const struct flow_fetch_options *how, bool latest, char ret_id[static 40])
{
        struct job_names *one;

        TRY(job_names_new(&name, 1, STR_NONE, &one));
        return start_bringing(js, "blob-download", b, one, &(struct job_limits){ .workers = 0 },
                              &(struct how){ .above = how->above, .range = how->range, .workers = how->workers }, latest, ret_id);
}

struct watched {
        struct flow_arrival *download;
        uint64_t bid;
};

static struct err *watch(struct job *j, void *arg)
{
        const struct watched *w = arg;
        struct coming c = { .job = j };
        struct err *e = flow_blob_watch(w->download, tell, &c);

        if (err_code(e) != ERR_CANCELLED)
                count(j, w->bid, &(struct how){ .above = 0 }, c.bytes, 0, e);
        job_progress(j, e == NULL, 0);
        return e;
}

static void end_watch(void *arg)
{
        struct watched *w = arg;

        flow_blob_release(w->download);
        free(w);
}

struct err *job_show_fetch(struct jobs *js, const struct bucket *b, struct str name, const struct flow_object *o)
{
        struct flow_arrival *download = flow_blob_take(o);
        char id[40];

        if (!download)
                return NULL;
        struct watched *w = malloc(sizeof(*w));
        if (!w) {
                flow_blob_release(download);
                return err_static(ERR_NO_MEMORY);
        }
        *w = (struct watched){ download, b->bid };
        struct job_spec spec = { .kind = "blob-download", .bck = b->bck, .run = watch, .arg = w, .free_arg = end_watch };

        if (!str_copy(spec.ctlmsg, sizeof(spec.ctlmsg), name))
                spec.ctlmsg[0] = '\0';
        return jobs_start(js, &spec, id);
}

struct err *job_start_evict(struct jobs *js, const struct bucket *b, struct job_names *sel, const struct job_limits *l, char ret_id[static 40])
{
        return job__start_selected(js, "evict-listrange", b, sel, l, false, STR_NONE, ret_id);
}

struct err *job_note_bucket_evicted(struct jobs *js, const struct bck *bck, char ret_id[static 40])
{
        struct job_plan *p;

        TRY(job__plan_new(jobs__kind(js, "evict-remote-bck"), &p));
        p->bck = *bck;
        return jobs__launch(js, p, ret_id);
}

/* ---- the start by name ---- */

static struct err *check_bucket(const struct job_start_args *a)
{
        char text[192];

        if (bck_is_remote(&a->bucket->bck))
                return NULL;
        return err_new(ERR_NOT_REMOTE_BUCKET, "%s: expecting remote bucket (have %s)",
                       a->kind->name, bck_text(&a->bucket->bck, text));
}

static struct err *start_prefetch(struct jobs *js, const struct job_start_args *a,
                                  char ret_id[static 40])
{
        struct job_names *sel = NULL;

        TRY(check_bucket(a));
        if (a->name.n > 0)
                TRY(job_names_prefix(a->name, &sel));
        return job_start_prefetch(js, a->bucket, sel, &(struct job_limits){ .workers = 0 },
                                  &(struct flow_fetch_options){ .above = 0 }, false, ret_id);
}

static struct err *refuse_fetch(struct jobs *js, const struct job_start_args *a,
                                char ret_id[static 40])
{
        (void)js;
        (void)ret_id;
        TRY(check_bucket(a));
        return err_new(ERR_INVALID, "xaction \"%s\" cannot be started by name", a->kind->name);
}

const struct job_work job_work_prefetch = { .part = prefetch, .start = start_prefetch, .takes.prefix = true, .recounts = true };
const struct job_work job_work_fetch = { .part = prefetch, .start = refuse_fetch, .recounts = true };
const struct job_work job_work_evict = { .part = evict };
