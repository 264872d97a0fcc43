/* jobs/core/walk.c: the walk over the objects that a job means, as far as they are this node's: it owns their keys.
 *
 * Names of a list or template are filtered, records of this node are scanned, page by page. Each page looks the
 * bucket up again; its names are visited by several workers (walk_workers.c). A walk that deletes what it visits is safe:
 * the next page starts after the last name of the page before.
 *
 * While a target is down or a rebalance runs, this node may own names of which it has no record. A page then comes from
 * the cluster's listing of this node's names, which is complete or fails. */
#include "flow/list/scoped.h"
#include "flow/object/condition.h"
#include "flow/repair/count.h"
#include "jobs/core/attempt.h"
#include "jobs/core/names.h"
#include "jobs/core/walk.h"
#include "jobs/core/walk_pages.h"
#include "meta/hub.h"
#include "os/clock.h"

#define PAGE_NAMES 1000
#define FAR_WRITERS 32 /* each occupies a worker of POOL_BACKEND at the owner, and clients need the other half */
#define RETRY_NS NS_PER_SEC
#define SYNC_TIMEOUT_NS (5 * NS_PER_SEC)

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

static struct err *page_begin(struct job *j, const struct job_walk *walk, const struct snapshot **ret_snap,
                              const struct bucket **ret)
{
        if (!job_go_on(j))
                return job__cancelled();
        return (walk->versions ? job__bucket_kept : job__bucket)(j, walk->bid, ret_snap, ret);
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

/* The names of one page that this node owns. */
struct page {
        const struct job_walk *walk;
        const struct snapshot *snap;
        const struct bucket *bucket;
        struct arena *arena;
        int64_t began_ns; /* of the walk */
        struct str prefix, after, last;
        bool more, no_memory;
        unsigned n;
        struct str names[PAGE_NAMES];
};

static void add_name(void *page, const struct flow_list_entry *e)
{
        struct page *p = page;

        if ((!p->walk->held && !job__is_ours(p->snap, p->bucket, e->name)) ||
            (p->walk->versions && !p->walk->versions(p->walk->arg, e->meta)))
                return;
        p->names[p->n] = str_arena(p->arena, e->name);
        p->no_memory |= p->names[p->n++].p == NULL;
}

static struct err *scan_page(struct node *n, struct page *p)
{
        AUTO_BUF struct buf next = BUF_INIT;
        struct obj_meta meta;
        struct flow_list_entry e = { .meta = &meta };
        struct scan *scan;
        unsigned seen = 0;

        TRY(p->walk->versions ? store_scan_open_versions(n->store, p->bucket->bid, p->prefix, p->after, false, &scan)
                              : store_scan_open(n->store, p->bucket->bid, p->prefix, p->after, &scan));
        while (seen < PAGE_NAMES && store_scan_next(scan, p->walk->versions != NULL, &e.name, &meta)) {
                if (++seen == PAGE_NAMES)
                        p->last = str_arena(p->arena, e.name);
                if (!job__skip_deeper(p->walk->sel, scan, p->prefix, e.name, &next))
                        add_name(p, &e);
        }
        p->more = seen == PAGE_NAMES;
        return store_scan_close(scan);
}

static struct err *list_page(struct node *n, struct page *p)
{
        bool level = job__names_one_level(p->walk->sel), versions = p->walk->versions != NULL;
        const struct flow_list_options o = { .prefix = p->prefix, .start_after = p->after, .page_size = PAGE_NAMES, .present = true,
                                             .no_recursion = level, .no_dirs = level, .versions = versions, .full = versions };

        if (bck_is_hub(&p->bucket->bck)) /* its listing does not have the stored names */
                return err_new(ERR_UNAVAILABLE, "the rebalance has not moved all cached files yet");
        p->n = 0;
        if (p->walk->held)
                return flow_list(n, p->bucket, &o, add_name, p, p->arena, &p->more, &p->last);
        return flow_list_owned(n, p->snap, p->bucket, p->began_ns, &o, add_name, p, p->arena,
                               &p->more, &p->last);
}

/* A job on a cache does not wait for a target that is down. */
static struct err *degraded_cache_page(struct job *j, struct page *p)
{
        bool replicated = p->bucket->props.redundancy > 1;
        struct err *e = replicated ? list_page(job_node(j), p) : err_static(ERR_UNAVAILABLE);

        if (err_code(e) != ERR_UNAVAILABLE)
                return e;
        err_free(e);
        if (p->after.n == 0 || replicated)
                job_note_error(j, err_new(ERR_UNAVAILABLE, "a target is down, so its cached objects were left out: "
                                                           "run the job again when it is back"));
        p->n = 0;
        return scan_page(job_node(j), p);
}

static struct err *read_page(struct job *j, struct page *p)
{
        struct node *n = job_node(j);

        if (job__kind(j)->change == JOB_CHANGE_NOTHING && !p->walk->unmoved)
                return scan_page(n, p);
        if (flow_is_at_owners(n, p->snap, p->bucket->bid)) {
                struct err *e = scan_page(n, p);

                if (flow_is_at_owners(n, p->snap, p->bucket->bid)) /* else a disk has just failed */
                        return e;
                err_free(e);
        } else if (!flow_is_authoritative(p->bucket) && snapshot_misses_target(p->snap)) {
                return degraded_cache_page(j, p);
        }
        return list_page(n, p);
}

/* Visits one page; *after is where the next one starts. It waits for a target that has the only copy of some names. */
static struct err *prefix_page(struct job *j, const struct job_walk *walk, struct str prefix,
                               int64_t began_ns, struct buf *after, bool *ret_more)
{
        for (int64_t deadline = clock_mono_ns() + JOB_PATIENCE_NS;;) {
                AUTO_SNAPSHOT const struct snapshot *snap = NULL;
                AUTO_ARENA struct arena arena;
                struct page p = { .walk = walk,
                                  .arena = &arena,
                                  .began_ns = began_ns,
                                  .prefix = prefix,
                                  .after = buf_str(after) };

                arena_init(&arena, 64 * 1024, 0);
                TRY(page_begin(j, walk, &snap, &p.bucket));
                p.snap = snap;
                struct err *e = read_page(j, &p);
                bool may_recover = snap->earlier_count > 0 || !flow_is_at_owners(job_node(j), snap, walk->bid);
                if (err_code(e) == ERR_UNAVAILABLE && may_recover && clock_mono_ns() < deadline &&
                    !job__is_outdated(j) && job__sleep(j, RETRY_NS)) {
                        err_free(e);
                        continue;
                }
                TRY(e);
                if (p.no_memory || (p.more && !p.last.p))
                        return err_static(ERR_NO_MEMORY);
                buf_clear(after);
                buf_adds(after, p.last);
                TRY(buf_err(after));
                *ret_more = p.more;
                return job__crew_run_pages(j, walk, p.bucket, p.names, p.n);
        }
}

/* Names that the cloud has. */
struct cloud_page {
        struct arena arena;
        struct backend_entry *entries;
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
        TRY(flow_cloud_entries(job_node(j), b, &o, &ret->arena, &ret->entries, &ret->n, &ret->more));
        if (ret->n > 0) {
                buf_clear(after);
                buf_adds(after, ret->entries[ret->n - 1].name);
        }
        return buf_err(after);
}

/* Visits those of a page whose keys are this node's. The cloud is asked for the next page meanwhile. */
static struct err *cloud_page(struct job *j, const struct job_walk *walk,
                              struct str prefix, struct buf *after, struct cloud_page *p,
                              struct cloud_page *next)
{
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        const struct bucket *b;
        struct crew *crew;
        struct err *e = NULL;
        unsigned ours = 0;

        TRY(page_begin(j, walk, &snap, &b));
        struct str *names = arena_alloc(&p->arena, (p->n + 1) * sizeof(*names));
        if (!names)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < p->n; i++) {
                struct str name = p->entries[i].name;
                bool deeper = job__names_one_level(walk->sel) &&
                              str_find(str_skip(name, prefix.n), '/') >= 0;

                if (deeper || !job__is_ours(snap, b, name))
                        continue;
                struct err *invalid = object_stored_name_check(name); /* clouds allow more names than Orlop */

                if (invalid) {
                        job_note_error(j, err_wrap(invalid, "skipped an object in the cloud"));
                        continue;
                }
                names[ours] = name;
                p->entries[ours++] = p->entries[i];
        }
        TRY(job__crew_begin(j, walk, b, names, p->entries, ours, &crew));
        next->n = 0;
        next->more = false;
        if (p->more)
                e = ask_cloud(j, b, prefix, after, next);
        return err_first(e, job__crew_end(crew));
}

static struct err *each_in_cloud(struct job *j, const struct job_walk *walk,
                                 struct str prefix)
{
        AUTO_BUF struct buf after = BUF_INIT;
        struct cloud_page pages[2] = { { .more = true } }; /* in turns; the first one is empty */
        struct err *e = NULL;

        arena_init(&pages[0].arena, 64 * 1024, 0);
        arena_init(&pages[1].arena, 64 * 1024, 0);
        for (unsigned i = 0; !e && (pages[i].n > 0 || pages[i].more); i = !i)
                e = cloud_page(j, walk, prefix, &after, &pages[i], &pages[!i]);
        arena_fini(&pages[0].arena);
        arena_fini(&pages[1].arena);
        return e;
}

bool job__is_remote(struct job *j, uint64_t bid)
{
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        const struct bucket *b = find(j, bid, &snap);

        return b && bck_is_remote(&b->bck);
}

void job__walk_stores_far(struct job_walk *w)
{
        w->far = true;
        if (w->workers == 0)
                w->workers = FAR_WRITERS;
}

static bool asks_cloud(struct job *j, const struct job_walk *walk)
{
        return !walk->here && job__is_remote(j, walk->bid);
}

static struct err *each_prefix(struct job *j, const struct job_walk *walk, struct str prefix)
{
        AUTO_BUF struct buf after = BUF_INIT;
        int64_t began_ns = clock_mono_ns();
        bool more = true;

        if (asks_cloud(j, walk))
                return each_in_cloud(j, walk, prefix);
        while (more)
                TRY(prefix_page(j, walk, prefix, began_ns, &after, &more));
        return NULL;
}

/* Of the names i and following of a list or template, n at most, those that are this node's. */
static struct err *known_page(struct job *j, const struct job_walk *walk, uint64_t i, unsigned n)
{
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        const struct job_names *s = walk->sel;
        const struct bucket *b;
        AUTO_BUF struct buf text = BUF_INIT;
        struct str names[PAGE_NAMES];
        size_t ends[PAGE_NAMES];
        unsigned ours = 0;

        TRY(page_begin(j, walk, &snap, &b));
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
        return job__crew_run_pages(j, walk, b, names, ours);
}

static struct err *each_known(struct job *j, const struct job_walk *walk)
{
        uint64_t n = walk->sel->n > 0 ? walk->sel->n : walk->sel->sel.count;

        for (uint64_t i = 0; i < n; i += PAGE_NAMES)
                TRY(known_page(j, walk, i, (unsigned)MIN(n - i, PAGE_NAMES)));
        return NULL;
}

struct err *job__each(struct job *j, const struct job_walk *walk)
{
        const struct job_names *s = walk->sel;

        if (s && s->none)
                return NULL;
        struct counting *total = asks_cloud(j, walk) ? NULL : job__total_begin(j, walk); /* it counts what lies here */
        struct err *e;

        if (s && (s->n > 0 || s->sel.kind == SELECT_TEMPLATE))
                e = each_known(j, walk);
        else
                e = each_prefix(j, walk, s && s->sel.kind == SELECT_PREFIX ? s->sel.prefix : STR(""));
        job__total_end(total);
        return e;
}

struct err *job__passed_by(struct job *j, const struct job_plan *p, struct err *e)
{
        if (err_code(e) == ERR_NOT_FOUND && !job__names_explicit(p->names)) {
                err_free(e); /* deleted a moment ago */
                return NULL;
        }
        if (err_code(e) == ERR_OVERLOAD) /* job__try_again() */
                return e;
        if (err_code(e) != ERR_NOT_FOUND && err_code(e) != ERR_ARCHIVED && !p->copy.limits.continue_on_error)
                return e;
        job_note_error(j, e);
        return NULL;
}
