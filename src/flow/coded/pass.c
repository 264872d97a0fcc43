/* flow/coded/pass.c: the slices of a whole bucket, as they should be: after a loss, a join, or when a bucket becomes erasure-coded.
 *
 * Each target sees to the keys that it owns. It reads its own records and what all targets keep of those keys, in order of names,
 * side by side: so no question is asked for an object that is well. What is not goes to some workers, small ones many at a time, which
 * settle the keys (what a lost owner had is made anew) and repair them. The most endangered come first: a first sweep takes what is not
 * whole here, or has lost more than one slice, the second one the rest, if it met any. */
#define LOG_FOLDER "flow"
#include <stdatomic.h>

#include "base/log.h"
#include "ec/slice.h"
#include "flow/coded/protocol.h"
#include "flow/own/begin.h"
#include "os/clock.h"
#include "os/crew.h"

#define RECORDS_STEP 1024u
#define WORKERS_MAX 64u
#define GROUP_NAMES 256u
#define FAILURES_TOLD 10u
#define GROUP_BYTES ((uint64_t)16 << 20) /* of objects: other writers of their keys wait for the whole group */

/* ---- what is read side by side ---- */

struct record {
        struct str name;
        struct obj_meta meta; /* without strings */
};
struct pass {
        struct node *node;
        const struct snapshot *snap;
        const struct bucket *bucket;
        struct coded_shelves *shelves;
        /* this node's records, some at a time */
        struct arena arena;
        struct record *records;
        unsigned nrecords, at;
        struct buf after;
        bool no_more;

        struct group *filling;
        bool rest;           /* the first sweep met some that can wait */
        atomic_uint failures;

        struct mutex lock;   /* RANK_FLOW; guards the rest */
        struct cond changed;
        struct list queue;   /* struct group */
        unsigned queued, busy, workers;
        bool closed;
        struct flow_moved sum;
        struct crew crew;
};

static bool is_mine(const struct pass *p, struct str name)
{
        return snapshot_owns(p->snap, snapshot_digest(p->bucket, name));
}

/* The next of this node's records that it owns. */
static struct err *read_records(struct pass *p)
{
        struct scan *sc;
        struct str name;
        struct obj_meta m;
        unsigned seen = 0;
        arena_reset(&p->arena);
        p->at = p->nrecords = 0;
        p->records = arena_alloc(&p->arena, RECORDS_STEP * sizeof(*p->records));
        if (p->records == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(store_scan_open_all(p->node->store, p->bucket->bid, STR_NONE, buf_str(&p->after), &sc));
        p->no_more = true;
        struct err *e = NULL;
        while (e == NULL && store_scan_next(sc, false, &name, &m)) {
                if (is_mine(p, name)) {
                        struct str mine = str_arena(&p->arena, name);
                        p->records[p->nrecords++] = (struct record){ mine, m };
                        e = mine.p == NULL ? err_static(ERR_NO_MEMORY) : NULL;
                }
                if (p->nrecords < RECORDS_STEP && ++seen < 16 * RECORDS_STEP)
                        continue;
                buf_clear(&p->after);
                buf_adds(&p->after, name);
                e = err_first(e, buf_err(&p->after));
                p->no_more = false;
                break;
        }
        return err_first(e, store_scan_close(sc));
}

static struct err *current_record(struct pass *p, const struct record **ret)
{
        while (p->at == p->nrecords && !p->no_more)
                TRY(read_records(p));
        *ret = p->at < p->nrecords ? &p->records[p->at] : NULL;
        return NULL;
}

/* ---- the workers ---- */

/* Keys that are repaired together, in order of names. */
struct group {
        struct list link;
        struct arena arena; /* of the names */
        uint64_t bytes;
        unsigned n;
        struct str names[GROUP_NAMES];
};

static void group_free(struct group *g)
{
        if (g == NULL)
                return;
        arena_fini(&g->arena);
        free(g);
}

static struct err *repair_one(struct pass *p, struct str name, struct coded_repaired *ret)
{
        AUTO_OWN struct flow_ownership o = { NULL, 0, false };
        TRY(flow_own(p->node, p->bucket, name, false, clock_mono_ns() + FLOW_WAIT_NS, &o, NULL));
        return flow__coded_repair(p->node, o.snap, p->bucket, name, true, ret);
}

static void count(struct pass *p, unsigned done, uint64_t bytes, unsigned left)
{
        LOCK_SCOPE(&p->lock);
        p->sum.objects += done;
        p->sum.bytes += bytes;
        p->sum.left += left;
}

/* Many keys may fail for one reason. Takes e. */
static void say_failed(struct pass *p, struct str name, struct err *e)
{
        if (atomic_fetch_add(&p->failures, 1) < FAILURES_TOLD)
                log_err(LOG_WARN, LOG_FOLDER, e, "slices of " STR_FMT " could not be repaired", STR_ARG(name));
        else
                err_free(e);
}

static void repair_group(struct pass *p, const struct group *g)
{
        bool left[GROUP_NAMES] = { true };
        unsigned alone = 1;
        if (g->n > 1) {
                struct coded_repaired all;
                struct err *e = flow__coded_repair_all(p->node, p->bucket, g->names, g->n, &all, left);
                if (e != NULL)
                        log_err(LOG_INFO, LOG_FOLDER, e, "slices of %u objects are repaired one by one", g->n);
                alone = 0;
                for (unsigned i = 0; i < g->n; i++)
                        alone += left[i];
                count(p, g->n - alone, all.bytes, 0);
        }
        for (unsigned i = 0; i < g->n && alone > 0; i++) {
                struct coded_repaired r = { 0, false };
                if (!left[i])
                        continue;
                if (!cluster_has_lease(p->node->cluster, clock_mono_ns())) { /* each would wait for it; this node may be ending */
                        count(p, 0, 0, 1);
                        return;
                }
                struct err *e = repair_one(p, g->names[i], &r);
                count(p, e == NULL, r.bytes, e != NULL);
                if (e != NULL)
                        say_failed(p, g->names[i], e);
        }
}

static void work(void *arg)
{
        struct pass *p = arg;
        mutex_lock(&p->lock);
        while (!p->closed || !list_empty(&p->queue)) {
                if (list_empty(&p->queue)) {
                        cond_wait(&p->changed, &p->lock);
                        continue;
                }
                struct group *g = LIST_ENTRY(p->queue.next, struct group, link);
                list_remove(&g->link);
                p->queued--;
                p->busy++;
                cond_broadcast(&p->changed);
                mutex_unlock(&p->lock);
                repair_group(p, g);
                group_free(g);
                mutex_lock(&p->lock);
                p->busy--;
                cond_broadcast(&p->changed);
        }
        mutex_unlock(&p->lock);
}

/* Hands over what was gathered. */
static void flush(struct pass *p)
{
        struct group *g = p->filling;
        p->filling = NULL;
        if (g == NULL)
                return;
        LOCK_SCOPE(&p->lock);
        while (p->queued >= p->workers)
                cond_wait(&p->changed, &p->lock);
        list_append(&p->queue, &g->link);
        p->queued++;
        cond_broadcast(&p->changed);
}

/* Large ones go alone. */
static struct err *hand_over(struct pass *p, struct str name, uint64_t size)
{
        struct group *g = p->filling;
        if (g != NULL && (size > CODED_TOGETHER || g->n == GROUP_NAMES || g->bytes + size > GROUP_BYTES))
                flush(p);
        if (p->filling == NULL) {
                g = p->filling = calloc(1, sizeof(*g));
                if (g == NULL)
                        return err_static(ERR_NO_MEMORY);
                arena_init(&g->arena, 8192, 0);
        }
        struct str mine = str_arena(&p->filling->arena, name);
        if (mine.p == NULL)
                return err_static(ERR_NO_MEMORY);
        p->filling->names[p->filling->n++] = mine;
        p->filling->bytes += size;
        if (size > CODED_TOGETHER)
                flush(p);
        return NULL;
}

/* What one sweep has found is repaired before the next one looks. */
static void drain(struct pass *p)
{
        flush(p);
        LOCK_SCOPE(&p->lock);
        while (p->queued > 0 || p->busy > 0)
                cond_wait(&p->changed, &p->lock);
}

/* ---- the sweep ---- */

/* Of the object; of one that is not here, what its slices say. */
static uint64_t size_of(const struct obj_meta *here, const struct coded_row *rows, unsigned n)
{
        uint64_t size = here != NULL ? here->size : 0;
        struct ec_slice s;
        for (unsigned i = 0; i < n && here == NULL; i++) {
                if (rows[i].slice.deleted)
                        continue;
                struct err *e = ec_slice_decode(rows[i].slice.about, &s);
                if (e == NULL)
                        size = MAX(size, s.size);
                err_free(e);
        }
        return size;
}

/* One name: all that there is of it, here and in slices. */
static struct err *one_name(struct pass *p, const struct record *mine, struct str name, bool urgent)
{
        AUTO_BUF struct buf kept = BUF_INIT; /* it may lie in a page that goes */
        AUTO_ARENA struct arena a;
        struct coded_row rows[CODED_ROWS];
        unsigned n;
        arena_init(&a, 4096, 0);
        buf_adds(&kept, name);
        TRY(buf_err(&kept));
        name = buf_str(&kept);
        TRY(flow__shelves_take(p->shelves, name, &a, rows, &n));
        const struct obj_meta *m = mine != NULL && str_eq(mine->name, name) ? &mine->meta : NULL;
        unsigned ill = flow__coded_ills(p->snap, p->bucket, name, m, rows, n);
        if (m != NULL)
                p->at++;
        p->rest = p->rest || ill == 1;
        return ill > (urgent ? 1 : 0) ? hand_over(p, name, size_of(m, rows, n)) : NULL;
}

static struct err *sweep(struct pass *p, bool urgent, flow_go_on_fn *go_on, void *arg)
{
        const struct record *mine;
        unsigned seen = 0;
        p->no_more = false;
        p->at = p->nrecords = 0;
        buf_clear(&p->after);
        TRY(flow__shelves_seek(p->shelves, STR_NONE));
        for (;;) {
                TRY(current_record(p, &mine));
                struct str name = flow__shelves_peek(p->shelves);
                if (name.p == NULL && mine == NULL)
                        return NULL;
                if (name.p == NULL || (mine != NULL && str_cmp(mine->name, name) < 0))
                        name = mine->name;
                TRY(one_name(p, mine, name, urgent));
                if (++seen % 64 != 0)
                        continue;
                AUTO_SNAPSHOT const struct snapshot *now = cluster_pin(p->node->cluster);
                if (now->placement.epoch != p->snap->placement.epoch)
                        return err_new(ERR_CONFLICT, "the set of targets has changed");
                mutex_lock(&p->lock);
                struct flow_moved so_far = p->sum;
                mutex_unlock(&p->lock);
                if (go_on != NULL && !go_on(arg, &so_far))
                        return err_static(ERR_CANCELLED);
        }
}

static struct err *run(struct pass *p, unsigned workers, flow_go_on_fn *go_on, void *arg)
{
        struct err *e = flow__shelves_open(p->node, p->snap, p->bucket->coding.id, p->snap->target->id, &p->shelves);
        if (e == NULL)
                e = crew_start(&p->crew, "slices", workers, work, p);
        p->workers = p->crew.n;
        if (e == NULL)
                e = sweep(p, true, go_on, arg);
        if (e == NULL)
                drain(p);
        if (e == NULL && p->rest)
                e = sweep(p, false, go_on, arg);
        if (e == NULL)
                flush(p);
        group_free(p->filling);
        mutex_lock(&p->lock);
        p->closed = true;
        cond_broadcast(&p->changed);
        mutex_unlock(&p->lock);
        crew_join(&p->crew);
        flow__shelves_close(p->shelves);
        return e;
}

static bool takes_part(const struct snapshot *s)
{
        for (unsigned i = 0; i < s->placement.n; i++)
                if (strcmp(s->placement.ids[i], s->target->id) == 0)
                        return true;
        return false;
}

/* A target that leaves waits until the owners have made other slices for those that lie here, and let these go. */
static struct err *count_left(struct node *n, const struct bucket *b, struct flow_moved *ret)
{
        struct slices *it;
        struct store_slice x;
        TRY(store_slices_open(n->store, b->coding.id, STR_NONE, false, &it));
        while (store_slices_next(it, &x))
                ret->left += !x.deleted;
        return store_slices_close(it);
}

struct err *flow__coded_pass(struct node *n, const struct snapshot *s, const struct bucket *b, struct roll_call *roll,
                             unsigned workers, flow_go_on_fn *go_on, void *arg, struct flow_moved *ret)
{
        (void)roll;
        if (!takes_part(s))
                return count_left(n, b, ret);
        AUTO_FREE struct pass *p = calloc(1, sizeof(*p));
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        p->node = n;
        p->snap = s;
        p->bucket = b;
        mutex_init(&p->lock, "slices", RANK_FLOW);
        cond_init(&p->changed);
        list_init(&p->queue);
        arena_init(&p->arena, 65536, 0);
        struct err *e = run(p, MAX(1u, MIN(workers, WORKERS_MAX)), go_on, arg);
        *ret = p->sum;
        arena_fini(&p->arena);
        buf_fini(&p->after);
        cond_fini(&p->changed);
        mutex_fini(&p->lock);
        return e;
}
