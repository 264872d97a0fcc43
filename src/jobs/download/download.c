/* jobs/download/download.c: a download as one target runs it. See download.h.
 *
 * Several threads take the links whose objects this target owns. Each opens its link (web.h), compares what the server says with
 * what was stored with the object, and writes the data as it arrives unless the two agree. Every address is checked before it is
 * contacted (os/egress.h), also that of a redirect.
 *
 * A download from the bucket's own cloud caches what is missing or stale. Each target pages through the listing for the names that it owns.
 *
 * An object that fails is reported, and the others continue. */
#define LOG_FOLDER "jobs"
#include "jobs/download/download.h"

#include <stdio.h>

#include "base/hash.h"
#include "flow/crypt/plaintext.h"
#include "flow/hub/hub.h"
#include "flow/object/condition.h"
#include "jobs/core/attempt.h"
#include "jobs/core/job.h"
#include "jobs/core/launch.h"
#include "jobs/download/web.h"
#include "jobs/kinds/kinds.h"
#include "os/clock.h"
#include "os/random.h"
#include "os/stop.h"

#define THREADS_AUTO 4
#define PIECE ((size_t)256 * 1024)
#define ARGS_MAX ((size_t)512 << 10) /* bytes of a request: it is kept in the cluster's state */
#define RUNNING_MAX 16u
#define PAGE 1000u /* names of a cloud that are listed, then fetched */
/* What the server said of the content; goes when the content is written anew. */
#define SEEN (CUSTOM_CONTENT "web")
/* A hash of the link and of the transformation. Files of other links can have the same size, date and ETag. */
#define LINK (CUSTOM_CONTENT "web-link")
#define WRITE_TRIES 3u
#define CODING "content-encoding" /* the key under which the S3 API stores that header */

struct download {
        struct job *job;
        const struct job_plan *plan;
        struct download_spec spec;
        struct download_link *links; /* this target's */
        size_t n;
        atomic_size_t next;
        atomic_uint threads;
        struct download_info *info;
        struct http_client *client;
        int64_t stall_ns, begun_ns; /* stall_ns: downloader.timeout */
        _Atomic int64_t bytes; /* of all objects, for the limit */
};
/* One object. */
struct fetch {
        struct download *d;
        const struct download_link *link;
        struct arena arena;
        unsigned thread;
        char *piece;
};

/* The data of a link: a server's file, or a file from the cache of a hub. */
struct body {
        struct web_version version;
        struct web_file *web;
        struct flow_object file;
        uint64_t at;
};

static struct err *body_read(struct body *r, char *p, size_t n, size_t *ret_n)
{
        if (r->web != NULL)
                return web_read(r->web, p, n, ret_n);
        *ret_n = (size_t)MIN((uint64_t)n, r->file.meta.size - r->at);
        if (*ret_n > 0)
                TRY(flow_object_read(&r->file, r->at, p, *ret_n));
        r->at += *ret_n;
        return NULL;
}

/* ---- one object ---- */

static void add_pair(struct buf *b, const char *key, struct str value)
{
        if (value.n > 0) {
                buf_add_lstr(b, str_of(key));
                buf_add_lstr(b, value);
        }
}

/* Servers often call a gzip file gzip-coded. Clients would then unpack an object whose name says that it is packed. */
static struct str coding_to_keep(const struct fetch *f, struct str coding)
{
        bool is_gzip = str_eq_nocase(coding, STR("gzip")) || str_eq_nocase(coding, STR("x-gzip"));
        bool is_named = str_ends(f->link->name, STR(".gz")) || str_ends(f->link->name, STR(".tgz"));
        return (is_gzip && is_named) || f->d->spec.etl.n > 0 ? STR("") : coding;
}

/* The metadata is AIStore's, and has the ETag without quotes. It is merged into `old`. seen: "" if the server tells nothing by which
 * a change would be noticed. */
static struct err *describe(const struct fetch *f, const struct web_version *v, struct str link, struct str old, struct buf *seen,
                            struct buf *custom)
{
        struct str plain = v->tag, coding = coding_to_keep(f, v->coding);
        if (v->tag.n > 0 || v->date.n > 0)
                buf_printf(seen, "%lld " STR_FMT " " STR_FMT, (long long)v->length, STR_ARG(v->tag), STR_ARG(v->date));
        if (plain.n > 1 && plain.p[0] == '"' && str_ends(plain, STR("\"")))
                plain = (struct str){ plain.p + 1, plain.n - 2 };
        add_pair(custom, "ETag", plain); /* sorted by key */
        add_pair(custom, "Last-Modified", v->date);
        if (coding.n > 0 || store_custom_get(old, STR(CODING)).n > 0) { /* an empty value removes the old one */
                buf_add_lstr(custom, STR(CODING));
                buf_add_lstr(custom, coding);
        }
        add_pair(custom, SEEN, buf_str(seen));
        add_pair(custom, LINK, link);
        add_pair(custom, "source", STR("web"));
        return err_first(buf_err(seen), buf_err(custom));
}

static struct str link_hash(struct fetch *f)
{
        const struct download_spec *s = &f->d->spec;
        uint64_t hash = hash_xxh64(f->link->url.p, f->link->url.n, 0);
        if (s->etl.n > 0)
                hash = hash_xxh64(s->etl.p, s->etl.n, hash);
        if (s->etl_args.n > 0)
                hash = hash_xxh64(s->etl_args.p, s->etl_args.n, hash);
        return str_printf(&f->arena, "%016llx", (unsigned long long)hash);
}

/* The object that a download would replace. */
struct existing {
        struct str custom;         /* empty if there is none */
        bool is_foreign;           /* no download is known to have written it */
        uint64_t size;
        struct obj_cond unchanged; /* the condition for replacing it */
};

/* Every other write of the data removes these keys. Up to 0.8.0, a file without a date and an ETag got only the last. */
static bool was_downloaded(struct str custom)
{
        return store_custom_get(custom, STR(LINK)).n > 0 || store_custom_get(custom, STR(SEEN)).n > 0 ||
               str_eq(store_custom_get(custom, STR("source")), STR("web"));
}

static struct err *find_existing(struct fetch *f, const struct bucket *b, struct existing *ret)
{
        struct obj_meta m = { .size = 0 };
        if (!f->d->spec.overwrite)
                TRY(flow_refresh(job_node(f->d->job), b, f->link->name));
        struct err *e = flow_head(job_node(f->d->job), b, f->link->name, &f->arena, &m);
        if (e != NULL && e->code != ERR_NOT_FOUND)
                return e;
        *ret = (struct existing){ .custom = e == NULL ? m.custom : STR(""), .is_foreign = e == NULL && !was_downloaded(m.custom),
                                  .size = m.size };
        if (!f->d->spec.overwrite)
                ret->unchanged = flow_unchanged_unless_cloud(b, e == NULL ? &m : NULL);
        err_free(e);
        return NULL;
}

/* An object without the hash of its link was stored before feature level 15. */
static bool is_current(struct str custom, struct str link, struct str seen)
{
        struct str stored = store_custom_get(custom, STR(LINK));
        return seen.n > 0 && str_eq(store_custom_get(custom, STR(SEEN)), seen) && (stored.n == 0 || str_eq(stored, link));
}

/* Rests until the limit allows for what has come. False: aborted. */
static bool pace(struct download *d, size_t n)
{
        int64_t bytes = atomic_fetch_add(&d->bytes, (int64_t)n) + (int64_t)n;
        if (d->spec.bytes_per_hour == 0)
                return !job__aborted(d->job);
        double hours = (double)bytes / (double)d->spec.bytes_per_hour;
        int64_t due = d->begun_ns + (int64_t)MIN(hours * 3600e9, 9e17), now = clock_mono_ns();
        return due <= now ? !job__aborted(d->job) : job__sleep(d->job, due - now);
}

static struct err *copy(struct fetch *f, struct body *r, sink_fn *take, void *to)
{
        size_t most = f->d->spec.bytes_per_hour > 0 ? MIN(PIECE, (size_t)(f->d->spec.bytes_per_hour / 3600 + 1)) : PIECE;
        int64_t done = 0, total = r->version.length;
        for (size_t n;; done += (int64_t)n) {
                download__progress(f->d->info, f->thread, done, total);
                TRY(body_read(r, f->piece, most, &n));
                if (n == 0)
                        return NULL;
                TRY(take(to, f->piece, n));
                if (!pace(f->d, n))
                        return job__cancelled();
        }
}

static void count(const struct download *d, enum flow_stat id, int64_t n)
{
        struct flow_stats *s = &job_node(d->job)->stats;
        stat_add_of(s, stat_series(s, d->plan->bid, NULL), id, n);
}

static struct err *into_put(void *put, const void *p, size_t n)
{
        return flow_put_write(put, p, n);
}

static struct err *into_spool(void *spool, const void *p, size_t n)
{
        return flow_spool_write(spool, p, n);
}

/* The caller frees *ret. The data is spooled first, because a transformer is told its size. */
static struct err *transform(struct fetch *f, struct body *r, const struct bucket *b, struct flow_spool **ret, uint64_t *ret_size)
{
        struct node *n = job_node(f->d->job);
        const struct download_spec *s = &f->d->spec;
        struct flow_spool *raw;
        struct etl_input in = { .bck = &b->bck, .object = f->link->name, .read = etl_spool_read };
        TRY(flow_spool_new(n, r->version.length, &raw));
        struct err *e = copy(f, r, into_spool, raw);
        if (!e)
                e = flow_spool_done(raw, &in.size);
        in.arg = raw;
        if (!e)
                e = etl_transform(n->etl, s->etl, s->etl_args, &in, job__id(f->d->job), ret, ret_size);
        flow_spool_free(raw);
        return e;
}

static struct err *store_transformed(struct fetch *f, struct body *r, const struct bucket *b, struct str custom, bool replaces)
{
        struct flow_spool *result = NULL;
        uint64_t size;
        struct err *e = transform(f, r, b, &result, &size);
        if (!e)
                e = (replaces ? flow_spool_replace : flow_spool_store)(job_node(f->d->job), result, b, f->link->name, custom, &size);
        if (!e)
                job__stored(f->d->job, b->bid, size);
        flow_spool_free(result);
        return e;
}

static struct err *differs(const struct fetch *f)
{
        return err_new(ERR_CONFLICT, "the object " STR_FMT " is kept, because it has other data and is not known to come from a "
                       "download: delete it, or use orlop fetch --overwrite", STR_ARG(f->link->name));
}

/* Compares the data of a download with an existing object. */
struct comparison {
        const struct fetch *of;
        struct flow_object object;
        uint64_t at;
        char *piece; /* PIECE bytes */
};

static struct err *into_comparison(void *arg, const void *p, size_t n)
{
        struct comparison *c = arg;
        if (n > c->object.meta.size - c->at)
                return differs(c->of);
        TRY(flow_object_read(&c->object, c->at, c->piece, n));
        c->at += n;
        return memcmp(c->piece, p, n) == 0 ? NULL : differs(c->of);
}

static struct err *compare_transformed(struct fetch *f, struct body *r, const struct bucket *b, struct comparison *c)
{
        struct flow_spool *result = NULL;
        uint64_t size;
        struct err *e = transform(f, r, b, &result, &size);
        while (!e && c->at < size) {
                size_t n = (size_t)MIN((uint64_t)PIECE, size - c->at);
                e = etl_spool_read(result, c->at, f->piece, n);
                if (!e)
                        e = into_comparison(c, f->piece, n);
        }
        flow_spool_free(result);
        return e;
}

/* Without the keys of was_downloaded(), which no cloud stores, only the data shows that an object is up to date.
 * CONFLICT: it is not. */
static struct err *check_same_data(struct fetch *f, struct body *r, const struct bucket *b, uint64_t size)
{
        bool transforms = f->d->spec.etl.n > 0;
        if (!transforms && r->version.length >= 0 && (uint64_t)r->version.length != size)
                return differs(f);
        AUTO_FREE char *piece = malloc(PIECE);
        if (piece == NULL)
                return err_static(ERR_NO_MEMORY);
        struct comparison c = { .of = f, .piece = piece };
        TRY(flow_open(job_node(f->d->job), b, f->link->name, NULL, &f->arena, &c.object));
        struct err *e = transforms ? compare_transformed(f, r, b, &c) : copy(f, r, into_comparison, &c);
        if (!e && c.at < c.object.meta.size)
                e = differs(f);
        flow_object_close(&c.object);
        return e;
}

static struct err *store(struct fetch *f, struct body *r, enum download_outcome *ret)
{
        AUTO_BUF struct buf seen = BUF_INIT, custom = BUF_INIT;
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        const struct bucket *b;
        struct flow_put *put;
        struct obj_meta m;
        struct existing old;
        struct str link = link_hash(f);
        if (link.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(job__bucket(f->d->job, f->d->plan->bid, &snap, &b));
        TRY(find_existing(f, b, &old));
        if (old.is_foreign && !f->d->spec.overwrite) {
                *ret = DOWNLOAD_SKIPPED;
                return check_same_data(f, r, b, old.size);
        }
        TRY(describe(f, &r->version, snap->feature_level >= FEATURE_LEVEL_15 ? link : STR(""), old.custom, &seen, &custom));
        bool same = is_current(old.custom, link, buf_str(&seen));
        *ret = same ? DOWNLOAD_SKIPPED : DOWNLOAD_STORED;
        if (same)
                return NULL;
        if (f->d->spec.etl.n > 0)
                return store_transformed(f, r, b, buf_str(&custom), old.is_foreign);
        struct flow_put_options o = { .size = r->version.length, .custom = buf_str(&custom), .has_custom = true,
                                      .custom_replace = old.is_foreign, .cond = old.unchanged };
        TRY(flow_put_begin(job_node(f->d->job), b, f->link->name, &o, &put));
        struct err *e = copy(f, r, into_put, put);
        if (e) {
                flow_put_abort(put);
                return e;
        }
        TRY(flow_put_commit(put, &f->arena, &m, &same));
        job__stored(f->d->job, b->bid, m.size);
        count(f->d, STAT_DL_SIZE, (int64_t)m.size);
        return NULL;
}

/* ---- one object of the bucket's cloud ---- */

struct arriving {
        struct fetch *of;
        int64_t bytes, begun_ns;
        _Atomic int64_t progress_ns;
};

static bool is_late(const struct arriving *a)
{
        int64_t limit_ns = a->of->d->spec.timeout_ns;
        return limit_ns > 0 && clock_mono_ns() - a->begun_ns >= limit_ns;
}

static bool has_stalled(struct arriving *a)
{
        return clock_mono_ns() - atomic_load(&a->progress_ns) >= a->of->d->stall_ns;
}

static bool is_unwanted(void *arg)
{
        struct arriving *a = arg;
        return is_late(a) || has_stalled(a);
}

/* `bytes` is 0 while another request fetches the object. That request has its own limits. */
static bool go_on(void *arg, uint64_t bytes)
{
        struct arriving *a = arg;
        a->bytes += (int64_t)bytes;
        download__progress(a->of->d->info, a->of->thread, a->bytes, -1);
        bool is_wanted = pace(a->of->d, (size_t)bytes) && !is_late(a);
        atomic_store(&a->progress_ns, clock_mono_ns());
        return is_wanted;
}

static struct err *fetch_in_time(struct arriving *a, const struct bucket *b)
{
        struct job *job = a->of->d->job;
        STOP_CHILD(stop_current(), STOP_UNNEEDED, is_unwanted, a);
        a->begun_ns = clock_mono_ns();
        atomic_store(&a->progress_ns, a->begun_ns);
        struct err *e = flow_fetch(job_node(job), b, a->of->link->name, &(struct flow_fetch_options){ .go_on = go_on, .arg = a });
        if (e == NULL || job__aborted(job))
                return e;
        if (is_late(a))
                return err_recode(e, ERR_TIMEOUT, "the download's timeout has passed");
        return has_stalled(a) ? err_recode(e, ERR_TIMEOUT, "no data has arrived within downloader.timeout") : e;
}

/* The backend retries by itself. */
static struct err *fetch_from_cloud(struct fetch *f, enum download_outcome *ret)
{
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        struct download *d = f->d;
        struct node *n = job_node(d->job);
        struct arriving a = { .of = f };
        enum flow_there there = FLOW_THERE_CHANGED;
        const struct bucket *b;
        TRY(object_stored_name_check(f->link->name));
        TRY(job__bucket(d->job, d->plan->bid, &snap, &b));
        struct err *e = flow_compare(n, b, f->link->name, &there);
        if (err_code(e) != ERR_NOT_FOUND) /* no copy is cached */
                TRY(e);
        err_free(e);
        *ret = there == FLOW_THERE_SAME ? DOWNLOAD_SKIPPED : DOWNLOAD_STORED;
        if (there == FLOW_THERE_SAME)
                return NULL;
        TRY(flow_drop_copy(n, b, f->link->name));
        if (there == FLOW_THERE_GONE && d->spec.synchronize)
                return NULL;
        TRY(fetch_in_time(&a, b));
        job_progress(d->job, 1, (uint64_t)a.bytes);
        count(d, STAT_DL_SIZE, a.bytes);
        return NULL;
}

/* ---- a link to a hub ---- */

/* The token of `ais download --hf-auth`. */
static struct str bearer_of(struct str lines)
{
        while (lines.n > 0) {
                struct str value = str_cut(&lines, '\n');
                if (!str_eq_nocase(str_cut(&value, ':'), STR("Authorization")))
                        continue;
                value = str_trim(value);
                str_cut(&value, ' ');
                return value;
        }
        return STR("");
}

/* The bucket that caches the file of this link, or null. */
static const struct bucket *hub_of(struct fetch *f, const struct snapshot *snap, struct hub_url *ret)
{
        struct str path;
        if (!backend_hub_link(job_node(f->d->job)->backends, f->link->url, &f->arena, &path) || !config_has_backend(snap->config, STR("hf")))
                return NULL;
        AUTO_ERR struct err *other = hub_url_parse(&f->arena, path, ret);
        if (other != NULL || ret->route != HUB_FILE)
                return NULL;
        struct bck name = hub_bck(ret->type);
        return snapshot_bucket(snap, &name);
}

/* The requester gets what the hub would give them, so hub.grants does not apply. */
static struct err *fetch_from_hub(struct fetch *f, const struct bucket *b, const struct hub_name *name, enum download_outcome *ret)
{
        AUTO_HUB_REPO struct hub_repo repo = { .node = NULL };
        const struct hub_entry *file;
        struct body body = { .web = NULL };
        TRY(flow_hub_look_up(job_node(f->d->job), b, name, &(struct hub_caller){ .token = bearer_of(f->d->spec.headers) }, &repo, &file));
        TRY(flow_hub_open_file(&repo, file, NULL, &f->arena, &body.file, NULL));
        body.version = (struct web_version){ .length = (int64_t)file->size, .tag = hub_entry_hash(file), .date = STR(""), .coding = STR("") };
        struct err *e = store(f, &body, ret);
        flow_object_close(&body.file);
        return e;
}

static struct err *fetch_link(struct fetch *f, enum download_outcome *ret)
{
        const struct download *d = f->d;
        struct web_file w = { .link = { .job = d->job, .client = d->client, .arena = &f->arena, .url = f->link->url,
                                        .headers = d->spec.headers, .stall_ns = d->stall_ns, .try_ns = d->spec.timeout_ns } };
        struct err *e = NULL;
        do {
                err_free(e);
                e = web_open(&w);
                if (e == NULL)
                        e = store(f, &(struct body){ .version = w.version, .web = &w }, ret);
        } while (web_starts_over(&w));
        web_close(&w);
        return e;
}

static struct err *fetch_once(struct fetch *f, enum download_outcome *ret)
{
        if (f->link->url.n == 0)
                return fetch_from_cloud(f, ret);
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        const struct bucket *b;
        TRY(job__bucket(f->d->job, f->d->plan->bid, &snap, &b));
        TRY(job__check_unwritten(f->d->job, b, f->link->name, NULL));
        struct hub_url url = { .type = HUB_MODELS };
        const struct bucket *hub = hub_of(f, snap, &url);
        return hub != NULL ? fetch_from_hub(f, hub, &url.name, ret) : fetch_link(f, ret);
}

/* If the object was written during the transfer, that write is judged like any earlier one. */
static struct err *fetch_unless_written(struct fetch *f, enum download_outcome *ret)
{
        for (unsigned tries = 1;; tries++) {
                struct err *e = fetch_once(f, ret);
                if (err_code(e) != ERR_PRECONDITION || job__was_done(e) || tries == WRITE_TRIES)
                        return e;
                err_free(e);
        }
}

/* Each attempt counts from zero, so what an earlier one has stored is not among the skipped objects. */
static bool count_if_stored_earlier(struct fetch *f)
{
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        struct download *d = f->d;
        const struct bucket *b;
        struct obj_meta m;
        if (!job__repeats())
                return false;
        AUTO_ERR struct err *e = job__bucket(d->job, d->plan->bid, &snap, &b);
        if (e == NULL)
                e = flow_head_present(job_node(d->job), b, f->link->name, &f->arena, &m);
        if (e != NULL || m.born <= d->plan->since)
                return false;
        uint64_t size = flow_plain_size(&m);
        download__progress(d->info, f->thread, (int64_t)size, (int64_t)size);
        job_progress(d->job, 1, size);
        return true;
}

static void fetch(struct fetch *f)
{
        struct download *d = f->d;
        int64_t begun = clock_mono_ns();
        enum download_outcome o = DOWNLOAD_FAILED;
        unsigned waits = 0;
        struct err *e;
        CAUSE_SCOPE(flow_cause()); /* see job__try_again() */
        download__begin(d->info, f->thread, f->link->name);
        do {
                e = fetch_unless_written(f, &o);
                arena_reset(&f->arena);
                if (job__was_done(e)) {
                        err_free(e);
                        e = NULL;
                        o = DOWNLOAD_SKIPPED;
                }
        } while (e && !job__aborted(d->job) && (flow_hub_job_waits(&e) || job__try_again(d->job, &e, &waits)));
        if (e && job__is_outdated(d->job)) { /* the next attempt fetches it */
                err_free(e);
                download__end(d->info, f->thread, DOWNLOAD_POSTPONED, NULL);
                return;
        }
        if (e && f->link->url.n > 0) {
                struct str shown = download__redact(&f->arena, f->link->url);
                e = err_wrap(e, STR_FMT, STR_ARG(shown));
        }
        bool earlier = !e && o == DOWNLOAD_SKIPPED && count_if_stored_earlier(f);
        download__end(d->info, f->thread, e ? DOWNLOAD_FAILED : earlier ? DOWNLOAD_STORED : o, e);
        if (e)
                stat_add(&job_node(d->job)->stats, STAT_ERR_DL_N, 1);
        else if (o == DOWNLOAD_STORED)
                count(d, STAT_DL_NS_TOTAL, clock_mono_ns() - begun);
        if (e)
                job_note_error(d->job, e);
}

/* ---- the part ---- */

static void work(void *arg)
{
        struct download *d = arg;
        struct fetch f = { .d = d, .thread = atomic_fetch_add(&d->threads, 1), .piece = malloc(PIECE) };
        arena_init(&f.arena, 4096, 0);
        for (size_t i; f.piece && !job__aborted(d->job) && (i = atomic_fetch_add(&d->next, 1)) < d->n;) {
                f.link = &d->links[i];
                fetch(&f);
        }
        arena_fini(&f.arena);
        free(f.piece);
}

static struct err *work_together(struct download *d)
{
        size_t want = d->spec.connections > 0
                              ? (size_t)MIN(d->spec.connections, (int64_t)DOWNLOAD_THREADS_MAX)
                              : THREADS_AUTO;
        job__run_threads(d->job, (unsigned)MAX(MIN(want, d->n), (size_t)1), work, d);
        if (job__aborted(d->job))
                return job__cancelled();
        return atomic_load(&d->next) >= d->n ? NULL : err_static(ERR_NO_MEMORY);
}

/* Ownership holds for one epoch; a new epoch restarts the parts. */
static struct err *find_own(struct download *d)
{
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        const struct bucket *b;
        TRY(job__bucket(d->job, d->plan->bid, &snap, &b));
        d->stall_ns = config_int_at(snap->config, CONFIG_O_DOWNLOADER_TIMEOUT);
        d->links = d->spec.links;
        for (size_t i = 0; i < d->spec.n; i++)
                if (job__is_ours(snap, b, d->spec.links[i].name))
                        d->links[d->n++] = d->spec.links[i];
        return NULL;
}

/* One page of the cloud's listing. */
struct page {
        struct download *d;
        const struct snapshot *snap;
        const struct bucket *bucket;
        struct arena arena;
        bool full;
};

static void take_own(void *arg, const struct flow_list_entry *e)
{
        struct page *p = arg;
        if (!str_ends(e->name, p->d->spec.suffix) || !job__is_ours(p->snap, p->bucket, e->name))
                return;
        struct str name = str_arena(&p->arena, e->name);
        p->full |= name.p == NULL;
        p->d->links[p->d->n++] = (struct download_link){ name, STR("") };
}

/* Replaces *after, which is empty at the end. */
static struct err *fetch_page(struct download *d, struct buf *after, struct page *p)
{
        struct flow_list_options o = { .prefix = d->spec.prefix, .start_after = buf_str(after), .page_size = PAGE, .diff = d->spec.synchronize };
        struct str last;
        bool more;
        d->n = 0;
        atomic_store(&d->next, 0);
        atomic_store(&d->threads, 0);
        TRY(flow_list(job_node(d->job), p->bucket, &o, take_own, p, &p->arena, &more, &last));
        if (p->full)
                return err_static(ERR_NO_MEMORY);
        buf_clear(after);
        if (more)
                buf_adds(after, last);
        TRY(buf_err(after));
        download__info_add(d->info, d->n);
        return work_together(d);
}

static struct err *fetch_listed(struct download *d)
{
        AUTO_BUF struct buf after = BUF_INIT;
        d->links = arena_alloc(&d->spec.arena, PAGE * sizeof(*d->links));
        if (d->links == NULL)
                return err_static(ERR_NO_MEMORY);
        do {
                AUTO_SNAPSHOT const struct snapshot *snap = NULL;
                struct page p = { .d = d };
                TRY(job__bucket(d->job, d->plan->bid, &snap, &p.bucket));
                p.snap = snap;
                arena_init(&p.arena, 64 * 1024, 0);
                struct err *e = fetch_page(d, &after, &p);
                arena_fini(&p.arena);
                TRY(e);
        } while (after.n > 0);
        return NULL;
}

static struct err *run(struct download *d, const json_t *request)
{
        const char *outside = job_node(d->job)->download_from;
        struct http_client_options o = { .max_idle = DOWNLOAD_THREADS_MAX, .outside = outside ? outside : "" };
        TRY(download_spec_read(request, &d->spec));
        TRY(find_own(d));
        TRY(download__info_new(&d->spec, d->n, &d->info));
        job__set_result(d->job, d->info, download__info_free);
        job__set_total(d->job, d->n, 0);
        TRY(http_client_new(&o, &d->client));
        d->begun_ns = clock_mono_ns();
        return d->spec.n == 0 ? fetch_listed(d) : work_together(d);
}

static struct err *run_part(struct job *j, void *plan)
{
        struct download d = { .job = j, .plan = plan };
        AUTO_JSON json_t *request = NULL;
        TRY(json_parse(d.plan->args, SIZE_MAX, &request));
        struct err *e = run(&d, request);
        http_client_free(d.client);
        download_spec_fini(&d.spec);
        return e;
}

/* ---- the start ---- */

struct err *job_download_check(const json_t *request, struct bck *ret, bool *ret_from_cloud, char ret_about[static DOWNLOAD_ABOUT_MAX])
{
        struct download_spec s;
        struct err *e = download_spec_read(request, &s);
        *ret = s.bck;
        *ret_from_cloud = s.from_cloud;
        str_copy(ret_about, DOWNLOAD_ABOUT_MAX, s.description);
        download_spec_fini(&s);
        return e;
}

static struct err *check_running(struct jobs *js)
{
        struct job_query q = { .kind = STR("download"), .only_running = true };
        AUTO_ARENA struct arena a;
        struct job_snap *list;
        unsigned n;
        arena_init(&a, 4096, 0);
        TRY(jobs_status(js, &q, &a, &list, &n));
        return n < RUNNING_MAX ? NULL : err_new(ERR_OVERLOAD, "%u downloads are running: wait for one to finish", n);
}

struct err *job_start_download(struct jobs *js, const struct bucket *b, const json_t *request, const char *about, char ret_id[static 40])
{
        AUTO_BUF struct buf args = BUF_INIT;
        struct job_plan *p;
        struct json_w w;
        TRY(check_running(js));
        jw_init(&w, &args, false);
        jw_json(&w, NULL, request);
        TRY(buf_err(&args));
        if (args.n > ARGS_MAX)
                return err_new(ERR_TOO_LARGE, "download: the request has %zu bytes (at most %zu): use a template, or several downloads", args.n, ARGS_MAX);
        TRY(job__plan_new(jobs__kind(js, "download"), &p));
        memcpy(p->id, "dnl-", 4);
        random_id(p->id + 4, 9);
        p->bck = b->bck;
        p->bid = b->bid;
        str_copy(p->ctlmsg, sizeof(p->ctlmsg), str_of(about));
        struct err *e = job__plan_text(p, buf_str(&args), &p->args);
        if (e) {
                job__plan_free(p);
                return e;
        }
        return jobs__launch(js, p, ret_id);
}

struct err *job_download_reports(struct jobs *js, struct str id, struct arena *a, struct job_report **ret, unsigned *ret_n)
{
        return jobs__reports(js, "/jobs/download/info", id, a, ret, ret_n);
}

struct err *job_download_forget(struct jobs *js, struct str id)
{
        return jobs__reports_forget(js, "/jobs/download/info", id);
}

static const struct job_route routes[] = {
        { .path = "/jobs/download/info", .answer = download__peer_info },
        { .path = NULL },
};
const struct job_work job_work_download = {
        .part = run_part, .routes = routes, .recounts = true, .stores = true
};
