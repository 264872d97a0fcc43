/* jobs/kinds/promote.c: promote: stores files of this machine as objects.
 *
 * Only files below PROMOTE_ROOT, given by an absolute path without "." and ".." elements; symbolic links are left
 * alone. A file becomes an object of the given name (or prefix + base name); of a directory each file becomes prefix +
 * its path below the directory. Up to SYNC_MAX files are stored before the call returns, more by a job. A file that
 * vanishes during the walk is skipped; any other failure ends the work; a source is deleted only after its object is
 * stored, and only if it has not changed since it was opened. Where other targets see the same directory, each file is
 * stored by one of them (promote_shared.c). */
#include "jobs/kinds/promote_shared.h"

#include <dirent.h>
#include <limits.h>
#include <stdio.h>

#include "jobs/core/attempt.h"
#include "jobs/core/job.h"
#include "jobs/core/launch.h"
#include "jobs/core/walk_pages.h"
#include "jobs/kinds/kinds.h"

#define SYNC_MAX 16
#define TOGETHER 128u
#define PENDING_MAX 1000u
#define DEPTH_MAX 64

struct promote {
        uint64_t bid;
        char source[4096];
        char prefix[OBJECT_NAME_MAX + 1];
        bool recursive, overwrite, delete_source;
        struct job_promoted *counts;
};
/* Object names of files that a job's workers will store together. */
struct pending {
        struct arena arena;
        struct str names[PENDING_MAX];
        unsigned n;
};
/* One walk: visit() is called for each regular file with its path below the source. */
struct walk {
        const struct promote *p;
        struct err *(*visit)(struct walk *w, const char *path, struct str below);
        struct node *node;
        struct job *job; /* null: synchronous */
        bool shared;     /* another target has confirmed that it sees the same files */
        unsigned count, depth;
        struct buf path; /* the directory being read, absolute */
        /* In a cluster: files that owners are asked about together. */
        const struct snapshot *snap; /* null: whoever finds a file stores it */
        struct arena arena;          /* their texts */
        struct job_found *found;
        unsigned nfound;
        struct job_last_dir last_dir;
        bool one_file;           /* the source is no directory */
        struct pending *pending; /* of a job */
};

static struct err *walk_dir(struct walk *w);

/* Opens the directory that holds `path` (which is PROMOTE_ROOT or below it), following no symbolic link on the way
 * down: whoever may put files there must not reach others by way of a link, also not by exchanging a directory for
 * one meanwhile. *ret_base: the last element. */
static struct err *open_parent(const char *path, int *ret_fd, const char **ret_base)
{
        AUTO_FD int fd = -1;
        struct str rest = str_skip(str_of(path), strlen(PROMOTE_ROOT) + 1);
        char name[NAME_MAX + 1];

        TRY(file_open_dir(AT_FDCWD, PROMOTE_ROOT, &fd));
        *ret_base = rest.n > 0 ? rest.p : ".";
        while (str_find(rest, '/') >= 0) {
                struct str item = str_cut(&rest, '/');
                int next;

                *ret_base = rest.n > 0 ? rest.p : ".";
                if (item.n == 0)
                        continue;
                if (!str_copy(name, sizeof(name), item))
                        return err_new(ERR_PROMOTE_SOURCE, "promote source: a name in the path is too long");
                TRY(file_open_dir(fd, name, &next));
                cleanup_fd(&fd);
                fd = next;
        }
        *ret_fd = fd;
        fd = -1;
        return NULL;
}

static struct err *walk_entry(void *arg, const char *name, unsigned char type)
{
        struct walk *w = arg;
        size_t was = w->path.n;
        struct err *e = NULL;
        struct stat st;

        if (w->job && !job_go_on(w->job))
                return job__cancelled();
        buf_addc(&w->path, '/');
        buf_adds(&w->path, str_of(name));
        TRY(buf_err(&w->path));
        if (type == DT_UNKNOWN) {
                TRY(file_stat_at(AT_FDCWD, buf_cstr(&w->path), &st));
                type = S_ISREG(st.st_mode) ? DT_REG : S_ISDIR(st.st_mode) ? DT_DIR : DT_LNK;
        }
        if (type == DT_REG)
                e = w->visit(w, buf_cstr(&w->path), str_skip(buf_str(&w->path), strlen(w->p->source) + 1));
        else if (type == DT_DIR && w->p->recursive)
                e = walk_dir(w);
        w->path.n = was;
        return e;
}

static struct err *walk_dir(struct walk *w)
{
        AUTO_BUF struct buf dir = BUF_INIT; /* w->path grows while the directory is read */
        AUTO_FD int parent = -1;
        const char *base;
        struct err *e;

        if (w->depth >= DEPTH_MAX)
                return err_new(ERR_INVALID, "more than %d levels of directories below %s", DEPTH_MAX, w->p->source);
        buf_adds(&dir, buf_str(&w->path));
        TRY(buf_err(&dir));
        TRY(open_parent(buf_cstr(&dir), &parent, &base));
        w->depth++;
        e = file_each(parent, base, walk_entry, w);
        w->depth--;
        return e;
}

static struct err *walk(struct walk *w)
{
        struct err *e;

        buf_adds(&w->path, str_of(w->p->source));
        e = buf_err(&w->path);
        if (!e)
                e = walk_dir(w);
        buf_fini(&w->path);
        return e;
}

static bool has_vanished(const char *path)
{
        struct stat st;
        AUTO_ERR struct err *e = job__promote_stat(NULL, path, strlen(path), &st);

        return err_code(e) == ERR_NOT_FOUND;
}

/* NOT_FOUND: another target sees the same directory, and was faster. */
static struct err *delete_source(const struct walk *w, const char *path, const struct flow_file_state *stored)
{
        AUTO_FD int dir = -1;
        const char *base = NULL;
        struct stat st;

        TRY(open_parent(path, &dir, &base));
        TRY(file_stat_at(dir, base, &st));
        if (flow_file_is_unchanged(stored, &st))
                return file_unlink(dir, base);
        struct err *e = err_new(ERR_PROMOTE_SOURCE, "%s has changed since it was read, and was not deleted: "
                                                    "promote it again, and overwrite its object", path);
        if (!w->job)
                return e;
        job_note_error(w->job, e);
        return NULL;
}

/* A repeated write was refused. An earlier one may have stored the file without learning so, or a client has written
 * the name. Only the bytes tell whether the file is still needed. PRECONDITION or NOT_FOUND: nothing was deleted. */
static struct err *delete_if_stored(const struct walk *w, const struct bucket *b, const char *path, struct str name)
{
        AUTO_FD int dir = -1;
        const char *base = NULL;
        struct flow_file_state file;

        if (!w->p->overwrite) { /* a file stays beside an object that is older than the job */
                struct err *e = job__check_unwritten(w->job, b, name, NULL);

                if (err_code(e) != ERR_PRECONDITION)
                        return e;
                err_free(e);
        }
        TRY(open_parent(path, &dir, &base));
        TRY(flow_check_promoted(w->node, b, name, dir, base, &file));
        TRY(delete_source(w, path, &file));
        job_progress(w->job, 1, file.size);
        return NULL;
}

/* Takes e, the result of the write. */
static struct err *conclude(const struct walk *w, const struct bucket *b, const char *path, struct str name, struct err *e,
                            const struct flow_file_state *file)
{
        bool stored = !e;
        bool refused = job__was_done(e) || (err_code(e) == ERR_PRECONDITION && !w->p->overwrite);

        if (e && !refused && !(e->code == ERR_NOT_FOUND && has_vanished(path)))
                return e;
        err_free(e);
        e = NULL;
        if (w->p->delete_source && stored)
                e = delete_source(w, path, file);
        else if (w->p->delete_source && refused && job__repeats())
                e = delete_if_stored(w, b, path, name);
        if (e && e->code != ERR_NOT_FOUND && e->code != ERR_PRECONDITION)
                return e;
        err_free(e);
        w->p->counts->stored += stored;
        w->p->counts->skipped += refused && !job__repeats(); /* else an earlier attempt may have stored it */
        if (w->job && stored)
                job__stored(w->job, b->bid, file->size);
        return NULL;
}

static struct err *store_file(const struct walk *w, const struct bucket *b, const char *path, struct str name)
{
        AUTO_FD int dir = -1;
        const char *base = NULL;
        struct flow_file_state file = {};
        struct err *e = w->job ? job__check_unwritten(w->job, b, name, NULL) : NULL;

        if (!e)
                e = open_parent(path, &dir, &base);
        if (!e)
                e = flow_promote(w->node, b, name, dir, base, w->p->overwrite, &file);
        return conclude(w, b, path, name, e, &file);
}

static struct err *find_bucket(const struct walk *w, const struct snapshot *snap, const struct bucket **ret)
{
        *ret = snapshot_bucket_by_id(snap, w->p->bid);
        return *ret ? NULL : err_new(ERR_BUCKET_NOT_FOUND, "the bucket was destroyed meanwhile");
}

static struct err *path_of(const struct walk *w, struct str name, struct buf *ret)
{
        buf_adds(ret, str_of(w->p->source));
        if (!w->one_file) {
                buf_addc(ret, '/');
                buf_adds(ret, str_skip(name, strlen(w->p->prefix)));
        }
        return buf_err(ret);
}

static struct err *store_named(struct job *j, const struct bucket *b, struct str name, void *arg)
{
        AUTO_BUF struct buf path = BUF_INIT;

        (void)j;
        TRY(path_of(arg, name, &path));
        return store_file(arg, b, buf_cstr(&path), name);
}

static bool add_to_page(struct job *j, struct flow_page *page, const struct bucket *b, struct str name, struct flow_page_result *ret,
                        void *arg)
{
        AUTO_BUF struct buf path = BUF_INIT;
        AUTO_FD int dir = -1;
        const char *base = NULL;
        AUTO_ERR struct err *e = job__check_unwritten(j, b, name, NULL);

        if (!e)
                e = path_of(arg, name, &path);
        if (!e)
                e = open_parent(buf_cstr(&path), &dir, &base);
        return !e && flow_page_add_file(page, name, dir, base, ret);
}

static struct err *conclude_in_page(struct job *j, const struct bucket *b, struct str name, const struct flow_page_result *r, void *arg)
{
        const struct walk *w = arg;
        AUTO_BUF struct buf path = BUF_INIT;
        struct err *e = path_of(w, name, &path);

        (void)j;
        if (e) {
                err_free(r->err);
                return e;
        }
        return conclude(w, b, buf_cstr(&path), name, r->err, &r->file);
}

/* Without an answer from the owner, every target that sees the file stores it. So the write follows the rule for
 * repeated writes, and replaces nothing that was written or deleted after the job's start. */
static struct err *store_for_silent_owner(struct job *j, const struct bucket *b, struct str name, void *arg)
{
        job__mark_repeated(j);
        return store_named(j, b, name, arg);
}

static struct err *store_together(struct walk *w, job_visit_fn *fn, const struct str *names, unsigned n)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(w->node->cluster);
        const struct job_pages pages = { .bid = w->p->bid, .add = add_to_page, .conclude = conclude_in_page,
                                         .options = { .custom = STR(""), .has_custom = true, .custom_replace = true,
                                                      .cond.kind = w->p->overwrite ? COND_NONE : COND_ABSENT } };
        struct job_walk how = { .bid = w->p->bid, .fn = fn, .arg = w, .pages = fn == store_named ? &pages : NULL };
        const struct bucket *b;

        if (n == 0)
                return NULL;
        TRY(find_bucket(w, snap, &b));
        if (job__is_remote(w->job, b->bid))
                job__walk_stores_far(&how);
        return job__crew_run_pages(w->job, &how, b, names, n);
}

static struct err *store_pending(struct walk *w)
{
        struct err *e = store_together(w, store_named, w->pending->names, w->pending->n);

        w->pending->n = 0;
        arena_reset(&w->pending->arena);
        return e;
}

static struct err *add_pending(struct walk *w, struct str name)
{
        struct pending *p = w->pending;

        p->names[p->n] = str_arena(&p->arena, name);
        if (!p->names[p->n].p)
                return err_static(ERR_NO_MEMORY);
        return ++p->n == PENDING_MAX ? store_pending(w) : NULL;
}

/* Takes over what was put aside and is nobody else's. */
static struct err *store_found(struct walk *w)
{
        struct str unanswered[TOGETHER];
        unsigned n = 0;

        if (w->nfound > 0)
                job__ask_owners(w->job, w->snap, w->found, w->nfound);
        for (unsigned i = 0; i < w->nfound; i++)
                if (w->found[i].elsewhere)
                        w->shared = true;
                else if (w->found[i].answered)
                        TRY(add_pending(w, w->found[i].name));
                else
                        unanswered[n++] = w->found[i].name;
        TRY(store_together(w, store_for_silent_owner, unanswered, n));
        w->nfound = 0;
        arena_reset(&w->arena);
        return NULL;
}

static struct err *store_now(const struct walk *w, const char *path, struct str name)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(w->node->cluster);
        const struct bucket *b;

        TRY(find_bucket(w, snap, &b));
        return store_file(w, b, path, name);
}

/* Has a file stored, or puts it aside if another target owns its name. */
static struct err *take_file(struct walk *w, const char *path, struct str name)
{
        struct err *bad = object_name_check(name);

        if (bad && w->job) { /* one odd name keeps no other file back */
                job_note_error(w->job, bad);
                return NULL;
        }
        TRY(bad);
        const struct bucket *b = w->snap ? snapshot_bucket_by_id(w->snap, w->p->bid) : NULL;
        const struct cluster_node *owner = b && strlen(path) < JOB_PATH_MAX ? snapshot_owner_of(w->snap, snapshot_digest(b, name)) : NULL;
        struct stat st;

        if (!w->job)
                return store_now(w, path, name);
        if (!owner || owner == w->snap->target)
                return add_pending(w, name);
        struct err *e = job__promote_stat(&w->last_dir, path, strlen(path), &st);
        if (err_code(e) == ERR_NOT_FOUND) { /* vanished, or another target stored and removed it */
                err_free(e);
                return NULL;
        }
        TRY(e);
        struct job_found *f = &w->found[w->nfound++];
        *f = (struct job_found){ .path = str_arena(&w->arena, str_of(path)), .name = str_arena(&w->arena, name), .owner = owner };
        job__file_text(&st, f->is);
        if (!f->path.p || !f->name.p)
                return err_static(ERR_NO_MEMORY);
        return w->nfound == TOGETHER ? store_found(w) : NULL;
}

static struct err *visit_store(struct walk *w, const char *path, struct str below)
{
        char name[OBJECT_NAME_MAX + 4097];
        int n = snprintf(name, sizeof(name), "%s%.*s", w->p->prefix, (int)MIN(below.n, 4096), below.p);

        return take_file(w, path, (struct str){ name, (size_t)n });
}

static struct err *visit_count(struct walk *w, const char *path, struct str below)
{
        (void)path;
        (void)below;
        return ++w->count > SYNC_MAX ? job__cancelled() : NULL; /* enough to know */
}

static bool texts(struct promote *p, struct str source, struct str prefix)
{
        return str_copy(p->source, sizeof(p->source), source) && str_copy(p->prefix, sizeof(p->prefix), prefix);
}

static bool has_root(void)
{
        struct stat st;
        AUTO_ERR struct err *e = file_stat_at(AT_FDCWD, PROMOTE_ROOT, &st);

        return !e && S_ISDIR(st.st_mode);
}

static struct err *check_root(struct str s)
{
        if (has_root())
                return NULL;
        return err_new(ERR_PROMOTE_SOURCE, "invalid promote source \"" STR_FMT "\": directory %s does not exist",
                       STR_ARG(s),
                       PROMOTE_ROOT);
}

static struct err *check_text(struct str s)
{
        struct str rest = s;

        if (!str_starts(s, STR(PROMOTE_ROOT "/")) && !str_eq(s, STR(PROMOTE_ROOT)))
                return err_new(ERR_PROMOTE_SOURCE,
                               "invalid promote source \"" STR_FMT "\": must be an absolute path under %s", STR_ARG(s),
                               PROMOTE_ROOT);
        if (memchr(s.p, '\0', s.n))
                return err_new(ERR_PROMOTE_SOURCE, "invalid promote source: must not contain NUL");
        while (rest.n > 0) {
                struct str item = str_cut(&rest, '/');

                if (str_eq(item, STR(".")) || str_eq(item, STR("..")))
                        return err_new(ERR_PROMOTE_SOURCE,
                                       "invalid promote source \"" STR_FMT "\": must not contain '.' or '..'",
                                       STR_ARG(s));
        }
        return NULL;
}

static struct err *check_source(struct str s)
{
        TRY(check_root(s));
        return check_text(s);
}

static struct err *one_file(struct walk *w)
{
        const struct promote *p = w->p;
        const char *base = strrchr(p->source, '/') + 1;
        char name[OBJECT_NAME_MAX + 4097];
        bool whole = p->prefix[0] != '\0' && p->prefix[strlen(p->prefix) - 1] != '/';
        int n = snprintf(name, sizeof(name), "%s%s", p->prefix, whole ? "" : base);

        return take_file(w, p->source, (struct str){ name, (size_t)n });
}

void job__last_dir_close(struct job_last_dir *d)
{
        if (d->path.n > 0)
                cleanup_fd(&d->fd);
        buf_fini(&d->path);
}

/* open_parent(), unless `last` is that directory already. The descriptor is last->fd. */
static struct err *reach_parent(struct job_last_dir *last, const char *path, const char **ret_base)
{
        AUTO_FD int fd = -1;
        const char *base = strrchr(path, '/') + 1;
        struct str dir = { path, (size_t)(base - path) };

        if (base[0] != '\0' && str_eq(dir, buf_str(&last->path))) {
                *ret_base = base;
                return NULL;
        }
        job__last_dir_close(last);
        TRY(open_parent(path, &fd, ret_base));
        buf_adds(&last->path, *ret_base == base ? dir : STR(".")); /* "." matches no path */
        TRY(buf_err(&last->path));
        last->fd = fd;
        fd = -1;
        return NULL;
}

/* NOT_FOUND when there is none; whatever else is wrong with it, it is no source. `last` may be null. */
static struct err *stat_source(struct job_last_dir *last, const char *path, struct stat *ret)
{
        struct job_last_dir own = {}, *dir = last ? last : &own;
        const char *base;
        struct err *e = reach_parent(dir, path, &base);

        if (!e)
                e = file_stat_at(dir->fd, base, ret);
        job__last_dir_close(&own);
        return !e || err_code(e) == ERR_NOT_FOUND ? e : err_recode(e, ERR_PROMOTE_SOURCE, "promote source");
}

struct listing {
        struct walk walk; /* first, so that visit_list() finds the rest */
        struct buf *out;
        size_t max;
};

static struct err *visit_list(struct walk *w, const char *path, struct str below)
{
        const struct listing *l = (const struct listing *)w;

        (void)below;
        if (l->out->n > l->max)
                return err_new(ERR_TOO_LARGE, "%s has too many files for a dry run: name a subdirectory", w->p->source);
        buf_adds(l->out, w->count++ > 0 ? STR(",\"") : STR("\""));
        buf_add_percent(l->out, str_of(path), true);
        buf_addc(l->out, '"');
        return buf_err(l->out);
}

struct err *job__promote_list(struct str source, bool recursive, size_t max, struct buf *out)
{
        struct promote p = { .recursive = recursive };
        struct listing l = { .walk = { .p = &p, .visit = visit_list }, .out = out, .max = max };
        struct stat st;

        TRY(check_text(source));
        if (!texts(&p, source, STR("")))
                return err_new(ERR_PROMOTE_SOURCE, "promote source is too long");
        struct err *e = stat_source(NULL, p.source, &st);
        if (err_code(e) == ERR_NOT_FOUND) {
                err_free(e);
                buf_adds(out, STR("null"));
                return buf_err(out);
        }
        TRY(e);
        if (!S_ISDIR(st.st_mode) && !S_ISREG(st.st_mode))
                return err_new(ERR_PROMOTE_SOURCE, "promote source %s is neither a file nor a directory", p.source);
        buf_addc(out, '[');
        TRY(S_ISDIR(st.st_mode) ? walk(&l.walk) : visit_list(&l.walk, p.source, STR("")));
        buf_addc(out, ']');
        return buf_err(out);
}

/* A directory with few files at once, else by a job. Takes the plan. */
static struct err *start_dir(struct jobs *js, struct promote *p, struct job_plan *plan, char ret_id[static 40])
{
        struct walk w = { .p = p, .visit = visit_count, .node = jobs__node(js) };
        struct err *e = walk(&w);

        if (w.count > SYNC_MAX) {
                err_free(e);
                return jobs__launch(js, plan, ret_id);
        }
        if (!e) {
                struct walk now = { .p = p, .visit = visit_store, .node = jobs__node(js) };

                ret_id[0] = '\0';
                e = walk(&now);
        }
        job__plan_free(plan);
        return e;
}

static struct err *make_plan(struct jobs *js, const struct bucket *b, const struct promote *p,
                             struct job_plan **ret)
{
        struct job_plan *plan;
        struct err *e;

        TRY(job__plan_new(jobs__kind(js, "promote"), &plan));
        plan->bck = b->bck;
        plan->bid = b->bid;
        plan->promote = (struct job_promote_options){ .recursive = p->recursive, .overwrite = p->overwrite,
                                                      .delete_source = p->delete_source };
        e = job__plan_text(plan, str_of(p->source), &plan->promote.source);
        if (!e)
                e = job__plan_text(plan, str_of(p->prefix), &plan->promote.object);
        if (e) {
                job__plan_free(plan);
                return e;
        }
        snprintf(plan->ctlmsg, sizeof(plan->ctlmsg), "src:%.100s, dst:%.100s", p->source, p->prefix);
        *ret = plan;
        return NULL;
}

struct err *job__promote_stat(struct job_last_dir *last, const char *path, size_t n,
                              struct stat *ret)
{
        TRY(check_text((struct str){ path, n }));
        return stat_source(last, path, ret);
}

/* A target that is down may have files that no other one sees, unless the source is a shared file system. */
static void note_absent_targets(struct walk *w, const struct snapshot *snap)
{
        const struct cluster_member *down = NULL;
        struct job_found source = { .path = str_of(w->p->source) };
        struct stat st;

        for (unsigned i = 0; i < snap->member_count; i++)
                if (snap->members[i].target[0] != '\0' && !snap->members[i].up)
                        down = &snap->members[i];
        if (!down || w->shared)
                return;
        for (unsigned i = 0; i < snap->node_count; i++)
                if (snap->nodes[i].target && strcmp(snap->nodes[i].id, snap->target->id) != 0)
                        source.owner = &snap->nodes[i];
        AUTO_ERR struct err *e = job__promote_stat(NULL, source.path.p, source.path.n, &st);
        if (!e && source.owner) {
                job__file_text(&st, source.is);
                job__ask_owners(w->job, snap, &source, 1);
        }
        if (!source.elsewhere)
                job_note_error(w->job, err_new(ERR_UNAVAILABLE, "target %s is down, so files that only it has may be missing: "
                                                                "run the job again when it is back", down->target));
}

/* All parts look at the placement of their attempt. A part that sees another one stores whatever it finds. */
static struct err *walk_shared(struct walk *w, const struct job_plan *plan, bool dir)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(w->node->cluster);
        AUTO_FREE struct job_found *found = calloc(TOGETHER, sizeof(*found));
        AUTO_FREE struct pending *pending = calloc(1, sizeof(*pending));

        if (!found || !pending)
                return err_static(ERR_NO_MEMORY);
        if (plan->node[0] == '\0' && snap->target_count > 1 && snapshot_owners_epoch(snap) == job__epoch(w->job))
                w->snap = snap;
        w->found = found;
        w->pending = pending;
        w->one_file = !dir;
        arena_init(&w->arena, 16384, 0);
        arena_init(&pending->arena, 16384, 0);
        struct err *e = dir ? walk(w) : one_file(w);
        job__last_dir_close(&w->last_dir);
        if (!e)
                e = store_found(w);
        if (!e)
                e = store_pending(w);
        arena_fini(&pending->arena);
        arena_fini(&w->arena);
        return e;
}

static struct err *promote(struct job *j, void *arg)
{
        const struct job_plan *plan = arg;
        const struct job_promote_options *o = &plan->promote;
        struct job_promoted counts = {};
        struct promote p = { .bid = plan->bid, .recursive = o->recursive, .overwrite = o->overwrite,
                             .delete_source = o->delete_source, .counts = &counts };
        struct walk w = { .p = &p, .visit = visit_store, .node = job_node(j), .job = j };
        struct stat st;

        struct err *e = check_source(o->source);

        if (!e && !texts(&p, o->source, o->object))
                e = err_new(ERR_PROMOTE_SOURCE, "promote source or object name is too long");
        if (!e)
                e = stat_source(NULL, p.source, &st);
        bool everywhere = plan->node[0] == '\0';
        if (!e) {
                TRY(walk_shared(&w, plan, S_ISDIR(st.st_mode)));
                job__set_total(j, counts.stored + counts.skipped, 0);
        } else if (e->code == ERR_NOT_FOUND ? everywhere || (job__repeats() && o->delete_source) : everywhere && job__repeats() && !has_root()) {
                err_free(e); /* other targets have it, or an earlier attempt has stored and deleted it */
        } else {
                return e;
        }
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(w.node->cluster);
        if (everywhere)
                note_absent_targets(&w, snap);
        return NULL;
}

static struct err *check(const struct job_plan *plan)
{
        struct promote p;
        struct stat st;

        TRY(check_source(plan->promote.source));
        if (!texts(&p, plan->promote.source, plan->promote.object))
                return err_new(ERR_PROMOTE_SOURCE, "promote source or object name is too long");
        return stat_source(NULL, p.source, &st);
}

struct err *job_start_promote(struct jobs *js, const struct bucket *b, const struct job_promote_options *o,
                              char ret_id[static 40], struct job_promoted *counts)
{
        struct promote p = {
                .bid = b->bid, .recursive = o->recursive, .overwrite = o->overwrite, .delete_source = o->delete_source, .counts = counts
        };
        struct str source = o->source, prefix = o->object;
        struct job_plan *plan;
        struct stat st;

        while (source.n > 1 && source.p[source.n - 1] == '/')
                source.n--;
        if (!jobs__has_peers(js)) /* else each target looks for itself */
                TRY(check_root(source));
        TRY(check_text(source));
        TRY(object_prefix_check(&prefix));
        if (!texts(&p, source, prefix))
                return err_new(ERR_PROMOTE_SOURCE, "promote source or object name is too long");
        if (jobs__has_peers(js)) { /* each target stores what it finds there */
                TRY(make_plan(js, b, &p, &plan));
                str_copy(plan->node, sizeof(plan->node), o->node);
                return jobs__launch(js, plan, ret_id);
        }
        TRY(stat_source(NULL, p.source, &st));
        if (S_ISDIR(st.st_mode)) {
                TRY(make_plan(js, b, &p, &plan));
                return start_dir(js, &p, plan, ret_id);
        }
        if (!S_ISREG(st.st_mode))
                return err_new(ERR_PROMOTE_SOURCE, "invalid promote source \"%s\": neither a file nor a directory",
                               p.source);
        struct walk w = { .p = &p, .node = jobs__node(js) };
        ret_id[0] = '\0';
        return one_file(&w);
}

const struct job_work job_work_promote = { .part = promote,
                                           .stores = true,
                                           .check = check,
                                           .routes = job__promote_routes };
