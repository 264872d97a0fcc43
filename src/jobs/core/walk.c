/* jobs/core/walk.c: the walk over the objects that a job means, as far as they are this node's: it owns their keys.
 *
 * Names of a list or template are filtered, records of this node are scanned, page by page. Each page looks the
 * bucket up again; its names are visited by several workers (walk_workers.c). A walk that deletes what it visits is safe:
 * the next page starts after the last name of the page before. When the set of targets changes, keys move past a
 * walk: then it begins again, or ends, as the kind says; see enum job_change. */
#include "flow/replica/health.h"
#include "jobs/core/names.h"
#include "jobs/core/running.h"
#include "jobs/core/walk.h"
#include "os/clock.h"

#define PAGE_NAMES 1000
#define SETTLE_POLL_NS (200 * NS_PER_MS)
#define SYNC_TIMEOUT_NS (5 * NS_PER_SEC)
#define EARLY_WALK_NS (3 * NS_PER_SEC)
#define PATIENCE_NS (120 * NS_PER_SEC) /* for a target that is down */

/* A bucket that was made just before the job was started may not be known here yet. */
static const struct bucket *find(struct job *j, uint64_t bid, const struct snapshot **ret_snap)
{
        struct cluster *c = job_node(j)->cluster;
        const struct snapshot *snap = cluster_pin(c);
        const struct bucket *b = snapshot_bucket_by_id(snap, bid);

        if (!b && cluster_rpc(c)) {
                err_free(cluster_sync(c, clock_mono_ns() + SYNC_TIMEOUT_NS));
                cluster_unpin(snap);
                snap = cluster_pin(c);
                b = snapshot_bucket_by_id(snap, bid);
        }
        *ret_snap = snap;
        return b;
}

struct err *job__bucket(struct job *j, uint64_t bid, const struct snapshot **ret_snap, const struct bucket **ret)
{
        TRY(job__bucket_kept(j, bid, ret_snap, ret));
        if (!bck_is_removed(&(*ret)->bck))
                return NULL;
        cluster_unpin(*ret_snap);
        *ret_snap = NULL;
        *ret = NULL;
        return err_new(ERR_BUCKET_NOT_FOUND, "the bucket was removed while the job was running");
}

struct err *job__bucket_kept(struct job *j, uint64_t bid, const struct snapshot **ret_snap,
                             const struct bucket **ret)
{
        const struct snapshot *snap;
        const struct bucket *b = find(j, bid, &snap);

        if (!b) {
                cluster_unpin(snap);
                return err_new(ERR_BUCKET_NOT_FOUND, "the bucket was destroyed while the job was running");
        }
        *ret_snap = snap;
        *ret = b;
        return NULL;
}

/* Work on the keys of one set of targets: the snapshot that a page works with. NOT_OWNER when there is another set by
 * now: the walk ends, and job__each() decides. */
static struct err *page_begin(struct job *j, const struct job_walk *walk, uint64_t epoch,
                              const struct snapshot **ret_snap,
                              const struct bucket **ret)
{
        if (!job_go_on(j))
                return err_static(ERR_CANCELLED);
        TRY((walk->versions ? job__bucket_kept : job__bucket)(j, walk->bid, ret_snap, ret));
        if (job__kind(j)->change != JOB_CHANGE_NOTHING && snapshot_owners_epoch(*ret_snap) != epoch)
                return err_static(ERR_NOT_OWNER);
        return NULL;
}

bool job__skip_deeper(const struct job_names *s, struct scan *scan, struct str prefix, struct str name,
                      struct buf *next)
{
        const char *slash = job__names_one_level(s) ? memchr(name.p + prefix.n, '/', name.n - prefix.n) : NULL;

        if (!slash)
                return false;
        buf_clear(next);
        buf_add(next, name.p, (size_t)(slash - name.p));
        buf_addc(next, '/' + 1);
        if (!next->bad)
                store_scan_seek(scan, buf_str(next));
        return true;
}

/* One page of this node's records; *after is where the next one starts. */
static struct err *prefix_page(struct job *j, const struct job_walk *walk, uint64_t epoch, struct str prefix,
                               struct buf *after,
                               bool *ret_more)
{
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        const struct bucket *b;
        AUTO_ARENA struct arena arena;
        AUTO_BUF struct buf next = BUF_INIT;
        struct str *names, name;
        struct obj_meta meta;
        struct scan *scan;
        unsigned n = 0, seen = 0;
        struct err *e = NULL;

        arena_init(&arena, 64 * 1024, 0);
        TRY(page_begin(j, walk, epoch, &snap, &b));
        names = arena_alloc(&arena, PAGE_NAMES * sizeof(*names));
        if (!names)
                return err_static(ERR_NO_MEMORY);
        TRY(walk->versions ? store_scan_open_versions(job_node(j)->store, b->bid, prefix, buf_str(after), false, &scan)
                           : store_scan_open(job_node(j)->store, b->bid, prefix, buf_str(after), &scan));
        while (!e && seen < PAGE_NAMES && store_scan_next(scan, walk->versions != NULL, &name, &meta)) {
                if (++seen == PAGE_NAMES) {
                        buf_clear(after);
                        buf_adds(after, name);
                        e = buf_err(after);
                }
                if (job__skip_deeper(walk->sel, scan, prefix, name, &next) || !job__is_ours(snap, b, name))
                        continue;
                if (walk->versions && !walk->versions(walk->arg, &meta))
                        continue;
                names[n] = str_arena(&arena, name);
                if (!names[n++].p)
                        e = err_static(ERR_NO_MEMORY);
        }
        TRY(err_first(e, store_scan_close(scan)));
        *ret_more = seen == PAGE_NAMES;
        return job__crew_run(j, walk, b, names, n);
}

/* Names that the cloud has. */
struct cloud_page {
        struct arena arena;
        struct str *names;
        unsigned n;
        bool more; /* there are others behind them */
};

static struct err *ask_cloud(struct job *j, const struct bucket *b, struct str prefix,
                             struct buf *after, struct cloud_page *ret)
{
        struct flow_list_options o = { .prefix = prefix,
                                       .start_after = buf_str(after),
                                       .page_size = PAGE_NAMES };

        arena_reset(&ret->arena);
        TRY(flow_cloud_names(job_node(j), b, &o, &ret->arena, &ret->names, &ret->n, &ret->more));
        if (ret->n > 0) {
                buf_clear(after);
                buf_adds(after, ret->names[ret->n - 1]);
        }
        return buf_err(after);
}

/* Visits those of a page whose keys are this node's. The cloud is asked for the next page meanwhile. */
static struct err *cloud_page(struct job *j, const struct job_walk *walk, uint64_t epoch,
                              struct str prefix, struct buf *after, struct cloud_page *p,
                              struct cloud_page *next)
{
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        const struct bucket *b;
        struct crew *crew;
        struct err *e = NULL;
        unsigned ours = 0;

        TRY(page_begin(j, walk, epoch, &snap, &b));
        for (unsigned i = 0; i < p->n; i++) {
                bool deeper = job__names_one_level(walk->sel) &&
                              str_find(str_skip(p->names[i], prefix.n), '/') >= 0;

                if (deeper || !job__is_ours(snap, b, p->names[i]))
                        continue;
                struct err *invalid = object_stored_name_check(p->names[i]); /* clouds allow more names than Orlop */

                if (invalid)
                        job_note_error(j, err_wrap(invalid, "skipped an object in the cloud"));
                else
                        p->names[ours++] = p->names[i];
        }
        TRY(job__crew_begin(j, walk, b, p->names, ours, &crew));
        next->n = 0;
        next->more = false;
        if (p->more)
                e = ask_cloud(j, b, prefix, after, next);
        return err_first(e, job__crew_end(crew));
}

static struct err *each_in_cloud(struct job *j, const struct job_walk *walk, uint64_t epoch,
                                 struct str prefix)
{
        AUTO_BUF struct buf after = BUF_INIT;
        struct cloud_page pages[2] = { { .more = true } }; /* in turns; the first one is empty */
        struct err *e = NULL;

        arena_init(&pages[0].arena, 64 * 1024, 0);
        arena_init(&pages[1].arena, 64 * 1024, 0);
        for (unsigned i = 0; !e && (pages[i].n > 0 || pages[i].more); i = !i)
                e = cloud_page(j, walk, epoch, prefix, &after, &pages[i], &pages[!i]);
        arena_fini(&pages[0].arena);
        arena_fini(&pages[1].arena);
        return e;
}

static bool asks_cloud(struct job *j, const struct job_walk *walk)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(job_node(j)->cluster);
        const struct bucket *b = snapshot_bucket_by_id(snap, walk->bid);

        return !walk->here && b && bck_is_remote(&b->bck);
}

static struct err *each_prefix(struct job *j, const struct job_walk *walk, uint64_t epoch, struct str prefix)
{
        AUTO_BUF struct buf after = BUF_INIT;
        bool more = true;

        if (asks_cloud(j, walk))
                return each_in_cloud(j, walk, epoch, prefix);
        while (more)
                TRY(prefix_page(j, walk, epoch, prefix, &after, &more));
        return NULL;
}

/* Of the names i and following of a list or template, n at most, those that are this node's. */
static struct err *known_page(struct job *j, const struct job_walk *walk, uint64_t epoch, uint64_t i, unsigned n)
{
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        const struct job_names *s = walk->sel;
        const struct bucket *b;
        AUTO_BUF struct buf text = BUF_INIT;
        struct str names[PAGE_NAMES];
        size_t ends[PAGE_NAMES];
        unsigned ours = 0;

        TRY(page_begin(j, walk, epoch, &snap, &b));
        for (unsigned k = 0; s->n == 0 && k < n; k++) {
                selection_name(&s->sel, i + k, &text);
                ends[k] = text.n;
        }
        TRY(buf_err(&text));
        for (unsigned k = 0; k < n; k++) { /* only now: the buffer moved while it grew */
                size_t start = s->n == 0 && k ? ends[k - 1] : 0;
                struct str name = s->n > 0 ? job__names_at(s, i + k) : (struct str){ text.p + start, ends[k] - start };

                if (job__is_ours(snap, b, name))
                        names[ours++] = name;
        }
        return job__crew_run(j, walk, b, names, ours);
}

static struct err *each_known(struct job *j, const struct job_walk *walk, uint64_t epoch)
{
        uint64_t n = walk->sel->n > 0 ? walk->sel->n : walk->sel->sel.count;

        for (uint64_t i = 0; i < n; i += PAGE_NAMES)
                TRY(known_page(j, walk, epoch, i, (unsigned)MIN(n - i, PAGE_NAMES)));
        return NULL;
}

/* The walk that follows the repair reports whatever fails here. */
static void walk_early(struct job *j, const struct job_walk *walk, const struct snapshot *snap)
{
        const struct bucket *b = snapshot_bucket_by_id(snap, walk->bid);
        const struct job_names *s = walk->sel;

        if (b != NULL && b->props.redundancy > 1 && job__epoch(j) == snapshot_owners_epoch(snap))
                err_free(each_prefix(j, walk, job__epoch(j), s && s->sel.kind == SELECT_PREFIX ? s->sel.prefix : STR("")));
}

/* A walk over records sees what lies here: it waits until all of the bucket is where it belongs. Names that are known need not
 * wait, since their owner settles each. *ret_epoch: the set of targets that the walk is for. */
static struct err *wait_settled(struct job *j, const struct job_walk *walk, bool records, uint64_t *ret_epoch)
{
        int64_t patience = PATIENCE_NS;

        for (int64_t waited = 0;; waited += SETTLE_POLL_NS) {
                AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(job_node(j)->cluster);

                *ret_epoch = snapshot_owners_epoch(snap);
                if (!records || flow_is_at_owners(job_node(j), snap, walk->bid))
                        return NULL;
                if (job__kind(j)->change == JOB_CHANGE_NOTHING)
                        return NULL; /* what it misses does not matter */
                if (walk->frees_space && waited == EARLY_WALK_NS)
                        walk_early(j, walk, snap);
                if (job__is_stuck(j, snap) && (patience -= SETTLE_POLL_NS) <= 0)
                        return err_new(ERR_UNAVAILABLE, "objects on a target that is down, or that were not "
                                                        "rebalanced, cannot be reached");
                if (!job__sleep(j, SETTLE_POLL_NS))
                        return job__cancelled();
        }
}

static struct err *one_walk(struct job *j, const struct job_walk *walk, uint64_t epoch)
{
        const struct job_names *s = walk->sel;
        struct counting *total = asks_cloud(j, walk) ? NULL : job__total_begin(j, walk); /* it counts what lies here */
        struct err *e;

        if (s && (s->n > 0 || s->sel.kind == SELECT_TEMPLATE))
                e = each_known(j, walk, epoch);
        else
                e = each_prefix(j, walk, epoch, s && s->sel.kind == SELECT_PREFIX ? s->sel.prefix : STR(""));
        job__total_end(total);
        return e;
}

struct err *job__each(struct job *j, const struct job_walk *walk)
{
        const struct job_names *s = walk->sel;
        bool records = !s || (s->n == 0 && s->sel.kind != SELECT_TEMPLATE);
        enum job_change change = job__kind(j)->change;
        uint64_t epoch, first = job__epoch(j);
        struct err *e;

        if (s && s->none)
                return NULL;
        for (;;) {
                TRY(wait_settled(j, walk, records, &epoch));
                if (first != 0 && epoch != first && (change == JOB_CHANGE_ENDS || walk->spread))
                        return err_new(ERR_CONFLICT, "%s stopped because the set of targets has changed",
                                       job__kind(j)->name);
                if (first != 0 && epoch != first && walk->fenced && !jobs_is_running(job__jobs(j), job__id(j)))
                        return NULL; /* the others have finished it */
                job__set_epoch(j, epoch);
                first = epoch;
                e = one_walk(j, walk, epoch);
                if (err_code(e) != ERR_NOT_OWNER || job__same_targets(j, epoch))
                        return e;
                err_free(e); /* keys have moved: what is ours is no longer what was walked */
        }
}

struct err *job__passed_by(struct job *j, const struct job_plan *p, struct err *e)
{
        if (err_code(e) == ERR_NOT_FOUND && !job__names_explicit(p->names)) {
                err_free(e); /* deleted a moment ago */
                return NULL;
        }
        if (job__kind(j)->change != JOB_CHANGE_NOTHING && (err_code(e) == ERR_NOT_OWNER || err_code(e) == ERR_UNAVAILABLE) &&
            !job__same_targets(j, job__epoch(j)))
                return err_first(err_static(ERR_NOT_OWNER), e); /* job__each() decides */
        if (err_code(e) != ERR_NOT_FOUND && !p->copy.limits.continue_on_error)
                return e;
        job_note_error(j, e);
        return NULL;
}
