/* flow/list/by_owner.c: see by_owner.h. A run is immutable once it is in the list. */
#include "flow/list/by_owner.h"

#include <stdatomic.h>

#include "flow/work.h"
#include "os/clock.h"
#include "os/thread.h"

#define IDLE_MAX_NS (60 * NS_PER_SEC)
#define SCAN_WAIT_NS NS_PER_SEC /* for another listing's scan, whose disk may hang */

struct owned_name {
        uint64_t owner; /* its digest */
        struct str name;
};
struct owner_run {
        struct list link; /* this and used_ns: under the list's lock */
        int64_t used_ns;
        atomic_uint refs;
        uint64_t bid, epoch;
        bool versions;
        int64_t read_ns;             /* when its scan began */
        struct str prefix, from, to; /* `to` is not included; empty: the prefix has no more names */
        struct arena arena;
        struct buf names; /* struct owned_name, by owner and name */
        size_t bytes;
};
struct owner_runs {
        size_t bytes_max;
        struct mutex lock; /* guards the rest */
        struct cond scanned;
        int64_t wait_until_ns; /* while a scan runs */
        struct list runs;      /* most recently used first */
        size_t bytes;
};

/* ---- one run ---- */

void flow__owner_run_unref(struct owner_run *r)
{
        if (r == NULL || atomic_fetch_sub(&r->refs, 1) > 1)
                return;
        buf_fini(&r->names);
        arena_fini(&r->arena);
        free(r);
}

static int by_owner(const void *a, const void *b)
{
        const struct owned_name *x = a, *y = b;
        return x->owner != y->owner ? (x->owner > y->owner ? 1 : -1) : str_cmp(x->name, y->name);
}

static struct err *copy_text(struct owner_run *r, struct str text, struct str *ret)
{
        *ret = str_arena(&r->arena, text);
        r->bytes += text.n + sizeof(struct owned_name);
        return ret->n == text.n ? NULL : err_static(ERR_NO_MEMORY);
}

/* The versions of a name are in one run. */
static struct err *add_names(struct owner_run *r, const struct snapshot *s, struct scan *scan)
{
        const struct bucket *b = snapshot_bucket_by_id(s, r->bid);
        const struct placement *p = &s->placement;
        struct owned_name x = { .name = STR_NONE };
        struct obj_meta meta;
        struct str key;
        ASSERT(b != NULL && p->epoch == r->epoch && p->n > 0);
        for (unsigned records = 0; store_scan_next(scan, false, &key, &meta); records++) {
                struct str name = object_name_of(key);
                if (str_eq(name, x.name))
                        continue;
                if (records >= OWNER_RUN_RECORDS)
                        return copy_text(r, name, &r->to);
                TRY(copy_text(r, name, &x.name));
                x.owner = p->digests[placement_owner(p, snapshot_digest(b, name))];
                buf_add(&r->names, &x, sizeof(x));
        }
        return NULL;
}

static struct err *read_run(struct owner_run *r, struct node *n, const struct snapshot *s,
                            struct str prefix, struct str from)
{
        struct scan *scan;
        TRY(copy_text(r, prefix, &r->prefix));
        TRY(copy_text(r, from, &r->from));
        TRY(r->versions ? store_scan_open_versions(n->store, r->bid, prefix, STR_NONE, true, &scan)
                        : store_scan_open_all(n->store, r->bid, prefix, STR_NONE, &scan));
        store_scan_seek(scan, from);
        struct err *e = add_names(r, s, scan);
        TRY(err_first(e, store_scan_close(scan)));
        TRY(buf_err(&r->names));
        if (r->names.n > 0)
                qsort(r->names.p, r->names.n / sizeof(struct owned_name), sizeof(struct owned_name),
                      by_owner);
        return NULL;
}

bool flow__owner_run_covers(const struct owner_run *r, struct str name)
{
        return str_cmp(name, r->from) >= 0 && (r->to.n == 0 || str_cmp(name, r->to) < 0);
}

struct str flow__owner_run_next(const struct owner_run *r, uint64_t owner, struct str after)
{
        const struct owned_name *names = (const void *)r->names.p, wanted = { owner, after };
        size_t count = r->names.n / sizeof(*names), low = 0;
        ASSERT(flow__owner_run_covers(r, after));
        for (size_t high = count; low < high;) {
                size_t middle = low + (high - low) / 2;
                if (by_owner(&names[middle], &wanted) <= 0)
                        low = middle + 1;
                else
                        high = middle;
        }
        return low < count && names[low].owner == owner ? names[low].name : r->to;
}

/* ---- the list ---- */

struct err *flow__owner_runs_new(size_t bytes, struct owner_runs **ret)
{
        struct owner_runs *all = calloc(1, sizeof(*all));
        if (all == NULL)
                return err_static(ERR_NO_MEMORY);
        all->bytes_max = bytes;
        mutex_init(&all->lock, "list.by_owner", RANK_FLOW);
        cond_init(&all->scanned);
        list_init(&all->runs);
        *ret = all;
        return NULL;
}

/* Drops the runs that were last used before that time, and those that do not fit. */
static void trim_locked(struct owner_runs *all, int64_t used_before_ns)
{
        for (struct list *at = all->runs.prev; at != &all->runs;) {
                struct owner_run *r = LIST_ENTRY(at, struct owner_run, link);
                at = at->prev;
                if (r->used_ns >= used_before_ns && all->bytes <= all->bytes_max)
                        return;
                list_remove(&r->link);
                all->bytes -= r->bytes;
                flow__owner_run_unref(r);
        }
}

void flow__owner_runs_expire(struct owner_runs *all, int64_t now_mono_ns)
{
        LOCK_SCOPE(&all->lock);
        trim_locked(all, now_mono_ns - IDLE_MAX_NS);
}

void flow__owner_runs_free(struct owner_runs *all)
{
        if (all == NULL)
                return;
        flow__owner_runs_expire(all, INT64_MAX);
        cond_fini(&all->scanned);
        mutex_fini(&all->lock);
        free(all);
}

static void use_locked(struct owner_runs *all, struct owner_run *r)
{
        atomic_fetch_add(&r->refs, 1);
        r->used_ns = clock_mono_ns();
        list_prepend(&all->runs, &r->link);
}

static bool serves(const struct owner_run *r, const struct list_part *part, struct str name)
{
        return r->bid == part->bid && r->epoch == part->epoch && r->versions == part->versions &&
               r->read_ns >= part->since_ns && str_eq(r->prefix, part->prefix) &&
               flow__owner_run_covers(r, name);
}

/* The parts of a job reach a name at about the same time, so a scan in progress is probably the right one.
 * Null: the caller scans, and then calls end_scan(). */
static struct owner_run *find(struct owner_runs *all, const struct list_part *part, struct str name)
{
        int64_t end_ns = clock_mono_ns() + SCAN_WAIT_NS;
        LOCK_SCOPE(&all->lock);
        do {
                LIST_FOREACH (at, &all->runs) {
                        struct owner_run *r = LIST_ENTRY(at, struct owner_run, link);
                        if (!serves(r, part, name))
                                continue;
                        list_remove(&r->link);
                        use_locked(all, r);
                        return r;
                }
        } while (clock_mono_ns() < MIN(all->wait_until_ns, end_ns) &&
                 cond_wait_until(&all->scanned, &all->lock, end_ns));
        all->wait_until_ns = clock_mono_ns() + SCAN_WAIT_NS;
        return NULL;
}

/* `r` is null if the scan has failed. */
static void end_scan(struct owner_runs *all, struct owner_run *r)
{
        LOCK_SCOPE(&all->lock);
        all->wait_until_ns = 0;
        cond_broadcast(&all->scanned);
        if (r == NULL)
                return;
        all->bytes += r->bytes;
        use_locked(all, r);
        trim_locked(all, INT64_MIN);
}

struct err *flow__owner_run_get(struct node *n, const struct snapshot *s,
                                const struct list_part *part, struct str name,
                                struct owner_run **ret, bool *ret_scanned)
{
        struct owner_runs *all = n->work->owner_runs;
        struct owner_run *r = find(all, part, name);
        *ret_scanned = r == NULL;
        if (r != NULL) {
                *ret = r;
                return NULL;
        }
        if ((r = malloc(sizeof(*r))) == NULL) {
                end_scan(all, NULL);
                return err_static(ERR_NO_MEMORY);
        }
        *r = (struct owner_run){ .refs = 1,
                                 .bid = part->bid,
                                 .epoch = part->epoch,
                                 .versions = part->versions,
                                 .read_ns = clock_mono_ns(),
                                 .bytes = sizeof(*r) + 4096 };
        arena_init(&r->arena, 4096, 0);
        struct err *e = read_run(r, n, s, part->prefix, name);
        end_scan(all, e == NULL ? r : NULL);
        if (e != NULL)
                flow__owner_run_unref(r);
        else
                *ret = r;
        return e;
}
