/* flow/changes/read.c: the reading side of the change log (log.h).
 *
 * A pass scans this target's records of one queue, a page at a time, and skips those that it holds for other owners.
 * Opening an entry takes it over like any object, so the entries of a lost target are read by their new owners.
 * An intent whose writer is gone is resolved by looking at the object's versions. */
#define LOG_FOLDER "flow"
#include <stdio.h>

#include "base/hash.h"
#include "base/log.h"
#include "flow/changes/gap.h"
#include "flow/changes/peek.h"
#include "flow/changes/record.h"
#include "flow/list/scoped.h"
#include "flow/own/bulk.h"
#include "flow/replica/local.h"
#include "os/clock.h"
#include "os/crew.h"
#include "store/names.h"

#define PAGE 128u
#define TAKERS 16u   /* changes that a subscriber gets at a time */
#define PER_TAKER 4u /* changes at least */
#define ORPHAN_NS (15 * NS_PER_SEC)       /* longer than a write waits for its holders */
#define FULL_EVERY_NS (60 * NS_PER_SEC)
#define FULL_UNSETTLED_NS (2 * NS_PER_SEC) /* while a rebalance may bring entries */
#define ENTRY_MAX ((uint64_t)64 << 10)
#define RECOVERED_MAX 16u /* versions that one intent may stand for */

struct ready {
        struct change_entry entry;
        struct str key;
        struct stamp stamp;
        struct ready *next_of_name;
        bool follows; /* an earlier change has the same name */
        bool taken;
};

struct pass {
        struct node *node;
        const struct snapshot *snap;
        const struct bucket *log;
        change_take_fn *take;
        void *arg;
        struct str prefix;
        unsigned page;      /* entries at most */
        uint64_t next_from; /* of the cursor */
        uint64_t unlistable; /* the last bucket whose listing failed */
        /* One page: */
        struct arena arena;
        struct str keys[CHANGE_NAMES_MAX];
        unsigned count;
        struct {
                struct str key;
                struct stamp stamp;
        } taken[CHANGE_NAMES_MAX];
        unsigned ntaken;
        struct ready *ready; /* up to PAGE changes that the subscriber is about to get, oldest first */
        unsigned nready;
        atomic_uint next_ready;
        struct err *_Atomic refusal; /* the subscriber's first */
        atomic_bool undeleted;
};

/* ---- intents without an outcome ---- */

struct recovery {
        const struct change_entry *intent;
        struct arena *arena;
        struct object_change found[RECOVERED_MAX]; /* newest first */
        unsigned count;
        bool still_there; /* what was to be deleted */
        bool passed;      /* the listing has reached another name */
};

/* Whether the version may be the result of the intended change. It may also be that of a later one, which the subscriber
 * then gets twice. */
static bool is_result(const struct change_entry *intent, const struct obj_meta *m)
{
        const struct object_change *c = &intent->change;
        if (c->kind != CHANGE_WRITE && c->kind != CHANGE_MARKER)
                return obj_version_id(m) == c->version && !m->marker && m->stamp.hlc > intent->made.hlc && m->born < m->stamp.hlc;
        bool by_its_node = m->stamp.node == intent->made.node || m->stamp.hlc != m->born; /* else the node is not known */
        return m->marker == (c->kind == CHANGE_MARKER) && m->born > intent->made.hlc && by_its_node;
}

static void visit_version(void *arg, const struct flow_list_entry *e)
{
        struct recovery *r = arg;
        const struct object_change *c = &r->intent->change;
        r->passed = r->passed || !str_eq(object_name_of(e->name), c->name);
        if (r->passed)
                return;
        if (c->kind == CHANGE_DELETE || c->kind == CHANGE_DROP) {
                r->still_there = r->still_there || c->kind == CHANGE_DELETE || obj_version_id(e->meta) == c->version;
                return;
        }
        if (!is_result(r->intent, e->meta))
                return;
        if (r->count == RECOVERED_MAX) /* the oldest are the likeliest */
                memmove(r->found, r->found + 1, --r->count * sizeof(*r->found));
        r->found[r->count] = *c;
        flow__change_describe(&r->found[r->count++], e->meta, r->arena);
}

static bool has_passed(void *arg)
{
        const struct recovery *r = arg;
        return r->passed;
}

static struct err *find_outcome(struct pass *p, struct recovery *r)
{
        const struct object_change *c = &r->intent->change;
        const struct bucket *b = snapshot_bucket_by_id(p->snap, c->bid);
        struct flow_list_options o = { .prefix = c->name, .page_size = 1000, .versions = true, .full = true, .stop = has_passed };
        for (bool more = b != NULL; more && !r->passed;)
                TRY(flow_list_name(p->node, b, c->name, &o, visit_version, r, r->arena, &more, &o.start_after));
        if (b != NULL && (c->kind == CHANGE_DELETE || c->kind == CHANGE_DROP) && !r->still_there) {
                r->found[r->count] = *c;
                r->found[r->count++].sequence = r->intent->made.hlc;
        }
        return NULL;
}

/* *ret_done false: the outcome cannot be told yet. Errors: those of the subscriber. */
static struct err *recover(struct pass *p, const struct change_entry *intent, bool *ret_done)
{
        struct recovery r = { .intent = intent, .arena = &p->arena };
        *ret_done = false;
        if (cluster_time_ns(p->node->cluster) - (int64_t)intent->made.hlc < ORPHAN_NS || intent->change.bid == p->unlistable)
                return NULL;
        struct err *e = find_outcome(p, &r);
        if (e != NULL) { /* one bucket that cannot be listed must not hold up the others */
                log_err(LOG_DEBUG, LOG_FOLDER, e, "the outcome of a change is not known yet");
                p->unlistable = intent->change.bid;
                return NULL;
        }
        while (r.count > 0)
                TRY(p->take(p->arg, &r.found[--r.count], intent->detail));
        *ret_done = true;
        return NULL;
}

/* ---- changes of different names, side by side ---- */

static void add_ready(struct pass *p, const struct change_entry *entry, struct str key, struct stamp stamp)
{
        ASSERT(p->nready < PAGE);
        struct ready *r = &p->ready[p->nready];
        *r = (struct ready){ .entry = *entry, .key = key, .stamp = stamp };
        for (unsigned i = p->nready++; i-- > 0 && !r->follows;) {
                r->follows = str_eq(p->ready[i].entry.change.name, entry->change.name);
                if (r->follows)
                        p->ready[i].next_of_name = r;
        }
}

static void run_taker(void *arg)
{
        struct pass *p = arg;
        for (unsigned i; (i = atomic_fetch_add(&p->next_ready, 1)) < p->nready;) {
                struct ready *r = p->ready[i].follows ? NULL : &p->ready[i];
                for (; r != NULL && atomic_load(&p->refusal) == NULL; r = r->next_of_name) {
                        struct err *none = NULL, *e = p->take(p->arg, &r->entry.change, r->entry.detail);
                        r->taken = e == NULL;
                        if (!atomic_compare_exchange_strong(&p->refusal, &none, e))
                                err_free(e);
                }
        }
}

static struct err *take_ready(struct pass *p)
{
        atomic_store(&p->next_ready, 0);
        crew_run("changes", MIN(p->nready / PER_TAKER + 1, TAKERS), run_taker, p);
        for (const struct ready *r = p->ready; r < p->ready + p->nready; r++) {
                if (!r->taken)
                        continue;
                p->taken[p->ntaken].key = r->key;
                p->taken[p->ntaken++].stamp = r->stamp;
        }
        p->nready = 0;
        return atomic_exchange(&p->refusal, NULL);
}

/* ---- one entry ---- */

/* From "QUEUE/TIME-NODE-N"; zero for another name. */
static struct stamp stamp_of(struct str prefix, struct str key)
{
        struct str rest = str_skip(key, prefix.n), time = str_cut(&rest, '-'), node = str_cut(&rest, '-');
        uint64_t hlc, number;
        return str_hex64(time, &hlc) && str_hex64(node, &number) ? (struct stamp){ hlc, (uint32_t)number } : (struct stamp){ 0, 0 };
}

/* *ret_stamp is set if the object could be opened. */
static struct err *load(struct pass *p, struct str key, struct change_entry *ret, struct stamp *ret_stamp)
{
        struct flow_object o;
        TRY(flow_open(p->node, p->log, key, FLOW_OPEN(.stored = true), &p->arena, &o));
        size_t size = (size_t)MIN(o.meta.size, ENTRY_MAX);
        char *bytes = arena_alloc(&p->arena, size + 1);
        struct err *e = bytes != NULL ? flow_object_read(&o, 0, bytes, size) : err_static(ERR_NO_MEMORY);
        *ret_stamp = o.meta.stamp;
        flow_object_close(&o);
        TRY(e);
        return flow__entry_decode((struct str){ bytes, size }, ret);
}

static struct err *take_entry(struct pass *p, struct str key)
{
        struct stamp made = stamp_of(p->prefix, key), stamp = { 0, 0 };
        struct change_entry entry;
        bool done = true;
        if (flow__change_in_progress(p->node, made))
                return NULL;
        struct err *e = load(p, key, &entry, &stamp);
        if (err_code(e) == ERR_UNAVAILABLE) /* the next entry would wait as long */
                return e;
        if (err_code(e) == ERR_CORRUPT && stamp.hlc != 0) {
                log_err(LOG_ERROR, LOG_FOLDER, e, "dropped " STR_FMT " from the change log", STR_ARG(key));
        } else if (e != NULL) {
                done = false;
                log_err(LOG_DEBUG, LOG_FOLDER, e, "cannot read " STR_FMT " in the change log", STR_ARG(key));
        } else if (!entry.pending && entry.change.name.n > 0 && p->ntaken > 0) {
                add_ready(p, &entry, key, stamp); /* the first of a page has shown that the subscriber works */
                return NULL;
        } else {
                TRY(take_ready(p));
                TRY(entry.pending ? recover(p, &entry, &done) : p->take(p->arg, &entry.change, entry.detail));
        }
        if (!done) {
                p->next_from = MIN(p->next_from, made.hlc);
                return NULL;
        }
        p->taken[p->ntaken].key = key;
        p->taken[p->ntaken++].stamp = stamp;
        return NULL;
}

/* ---- one pass ---- */

/* The condition keeps an outcome that has replaced its intent meanwhile. */
static void delete_taken(void *arg, unsigned i)
{
        struct pass *p = arg;
        const struct obj_cond same = { .kind = COND_STAMP, .stamp = p->taken[i].stamp };
        if (atomic_load(&p->undeleted))
                return;
        AUTO_ERR struct err *e = flow_delete_if(p->node, p->log, p->taken[i].key, &same);
        if (e != NULL && e->code != ERR_NOT_FOUND && e->code != ERR_NOT_OWNER && e->code != ERR_PRECONDITION)
                atomic_store(&p->undeleted, true);
}

static struct err *scan_page(struct pass *p, struct str after)
{
        struct scan *scan;
        struct obj_meta m;
        struct str key;
        struct err *e = NULL;
        p->count = 0;
        TRY(store_scan_open(p->node->store, p->log->bid, p->prefix, after, &scan));
        while (e == NULL && p->count < p->page && store_scan_next(scan, false, &key, &m)) {
                if (!snapshot_owns(p->snap, snapshot_digest(p->log, key)))
                        continue;
                p->keys[p->count] = str_arena(&p->arena, key);
                e = p->keys[p->count++].p != NULL ? NULL : err_static(ERR_NO_MEMORY);
        }
        return err_first(e, store_scan_close(scan));
}

static struct err *delete_page(struct pass *p)
{
        flow_bulk_each(p->node, p->log, p->ntaken, delete_taken, p);
        if (atomic_load(&p->undeleted))
                return err_new(ERR_UNAVAILABLE, "cannot delete entries of the change log, so they will be read again");
        return NULL;
}

static struct err *take_page(struct pass *p)
{
        struct err *e = NULL;
        p->ntaken = 0;
        p->ready = arena_alloc(&p->arena, (p->count + 1) * sizeof(*p->ready));
        if (p->ready == NULL)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < p->count && e == NULL; i++)
                e = take_entry(p, p->keys[i]);
        e = err_first(e, take_ready(p));
        return err_first(e, delete_page(p));
}

static struct err *run_pass(struct pass *p, uint64_t from)
{
        AUTO_BUF struct buf after = BUF_INIT;
        buf_printf(&after, STR_FMT "%016lx", STR_ARG(p->prefix), (unsigned long)from);
        do {
                TRY(buf_err(&after));
                arena_reset(&p->arena);
                TRY(scan_page(p, buf_str(&after)));
                TRY(take_page(p));
                buf_clear(&after);
                if (p->count > 0)
                        buf_adds(&after, p->keys[p->count - 1]);
        } while (p->count == PAGE);
        return NULL;
}

/* Differs whenever entries may have come from other targets or disks. In a settled cluster, new
 * buckets, jobs and accounts leave it the same. */
static uint64_t view_of(struct node *n, const struct snapshot *s, const struct bucket *log)
{
        bool moving = s->earlier_count > 0 || flow__is_doubtful(n);
        const uint64_t facts[] = { log->bid, s->placement.epoch, s->smap_version,
                                   store_disks_joined(n->store), moving ? s->seq : 0, flow__log_is_degraded(n) };
        return hash_xxh64(facts, sizeof(facts), 0);
}

/* A scan from the start passes over the tombstones of all recent entries, so it is rare. */
static void rewind_if_due(struct node *n, const struct snapshot *s, const struct bucket *log,
                          struct change_cursor *cursor)
{
        int64_t now = clock_mono_ns();
        uint64_t view = view_of(n, s, log);
        if (cursor->view != view || (cursor->postponed && cursor->postponed_seq != s->seq) ||
            now - cursor->full_ns >= (s->earlier_count > 0 ? FULL_UNSETTLED_NS : FULL_EVERY_NS))
                *cursor = (struct change_cursor){ .view = view, .full_ns = now };
}

/* Any new setting may release an entry that was left for later. */
static void rewind_at_next_change(const struct pass *p, struct change_cursor *cursor)
{
        if (!cursor->postponed)
                cursor->postponed_seq = p->snap->seq;
        cursor->postponed = true;
}

struct err *flow_change_log_read(struct node *n, struct str queue, struct change_cursor *cursor, change_take_fn *take, void *arg)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *log = snapshot_bucket_ais(s, STR(CHANGE_LOG_BUCKET));
        char prefix[CHANGE_QUEUE_MAX + 2];
        if (log == NULL || n->store == NULL)
                return NULL;
        rewind_if_due(n, s, log, cursor);
        snprintf(prefix, sizeof(prefix), STR_FMT "/", STR_ARG(queue));
        struct pass p = { .node = n, .snap = s, .log = log, .take = take, .arg = arg, .prefix = str_of(prefix),
                          .page = PAGE, .next_from = flow__changes_horizon(n) };
        arena_init(&p.arena, 32 * 1024, 0);
        struct err *e = run_pass(&p, cursor->from);
        arena_fini(&p.arena);
        if (e == NULL)
                cursor->from = p.next_from;
        return e;
}

/* ---- names alone ---- */

/* Loads the entries of the page whose changes have ended. names[i] belongs to p->taken[i]. */
static struct err *load_names(struct pass *p, struct changed_name *names)
{
        uint32_t self = store_clock_next(p->node->store).node;
        int64_t now = cluster_time_ns(p->node->cluster);
        for (unsigned i = 0; i < p->count; i++) {
                struct stamp made = stamp_of(p->prefix, p->keys[i]), stamp = { 0, 0 };
                struct change_entry entry = { .pending = true };
                bool ended = !flow__change_in_progress(p->node, made);
                struct err *e = ended ? load(p, p->keys[i], &entry, &stamp) : NULL;
                if (err_code(e) == ERR_UNAVAILABLE)
                        return e;
                if (err_code(e) == ERR_CORRUPT && stamp.hlc != 0) { /* the reader gets no name, and treats that as a gap */
                        log_err(LOG_ERROR, LOG_FOLDER, e, "cannot read " STR_FMT " in the change log", STR_ARG(p->keys[i]));
                        entry = (struct change_entry){ .pending = false };
                        e = NULL;
                }
                ended = ended && e == NULL && (!entry.pending || made.node == self || now - (int64_t)made.hlc >= ORPHAN_NS);
                err_free(e);
                if (!ended) {
                        p->next_from = MIN(p->next_from, made.hlc);
                        continue;
                }
                const struct object_change *c = &entry.change;
                names[p->ntaken] = (struct changed_name){ .name = c->name, .made = made.hlc, .kind = c->kind, .version = c->version };
                names[p->ntaken].expired = c->cause.via == VIA_LIFECYCLE || c->cause.via == VIA_EVICTION;
                if (c->when_ns != 0)
                        names[p->ntaken].time = c->sequence != 0 ? c->sequence : made.hlc;
                p->taken[p->ntaken].key = p->keys[i];
                p->taken[p->ntaken++].stamp = stamp;
        }
        return NULL;
}

static struct err *take_names(struct pass *p, struct change_pages *pages, change_names_fn *take)
{
        struct changed_name names[CHANGE_NAMES_MAX];
        TRY(scan_page(p, str_of(pages->after)));
        TRY(load_names(p, names));
        unsigned count = p->ntaken;
        if (count > 0)
                TRY(take(p->arg, names, count));
        p->ntaken = 0;
        for (unsigned i = 0; i < count; i++)
                if (names[i].outcome == NAME_DONE)
                        p->taken[p->ntaken++] = p->taken[i];
                else if (names[i].outcome == NAME_SOON)
                        p->next_from = MIN(p->next_from, names[i].made);
                else
                        rewind_at_next_change(p, &pages->cursor);
        TRY(delete_page(p));
        pages->next_from = p->next_from;
        (void)str_copy(pages->after, sizeof(pages->after), p->count == p->page ? p->keys[p->count - 1] : STR(""));
        if (p->count < p->page)
                pages->cursor.from = p->next_from;
        return NULL;
}

struct err *flow_change_log_page(struct node *n, struct str queue, struct change_pages *pages, change_names_fn *take, void *arg)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *log = snapshot_bucket_ais(s, STR(CHANGE_LOG_BUCKET));
        char prefix[CHANGE_QUEUE_MAX + 2];
        if (log == NULL || n->store == NULL)
                return NULL;
        snprintf(prefix, sizeof(prefix), STR_FMT "/", STR_ARG(queue));
        if (pages->after[0] == '\0') {
                rewind_if_due(n, s, log, &pages->cursor);
                pages->next_from = flow__changes_horizon(n);
                snprintf(pages->after, sizeof(pages->after), "%s%016lx", prefix, (unsigned long)pages->cursor.from);
        }
        struct pass p = { .node = n, .snap = s, .log = log, .arg = arg, .prefix = str_of(prefix), .page = CHANGE_NAMES_MAX,
                          .next_from = pages->next_from };
        arena_init(&p.arena, 32 * 1024, 0);
        struct err *e = take_names(&p, pages, take);
        arena_fini(&p.arena);
        return e;
}

/* From "QUEUE/TIME-NODE-N.HASH"; 0 for another name. */
static uint32_t delete_hash_of(struct str key)
{
        uint64_t hash;
        (void)str_cut(&key, '.');
        return str_hex64(key, &hash) ? (uint32_t)hash : 0;
}

/* Whether every entry is at its owner. */
static bool is_settled(struct node *n, const struct snapshot *s, const struct bucket *log)
{
        return snapshot_bucket_is_settled(s, log->bid) && !flow__log_is_degraded(n);
}

struct err *flow_change_log_times(struct node *n, struct str queue, struct change_cursor *cursor,
                                  void (*visit)(void *arg, uint64_t made, bool owned, uint32_t deleted),
                                  void *arg, uint64_t *ret_horizon)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *log = snapshot_bucket_ais(s, STR(CHANGE_LOG_BUCKET));
        char prefix[CHANGE_QUEUE_MAX + 2], after[CHANGE_QUEUE_MAX + 20];
        struct scan *scan;
        struct obj_meta m;
        struct str key;
        (void)store_clock_next(n->store); /* the horizon of an idle target passes its last change */
        uint64_t from = *ret_horizon = flow__changes_horizon(n);
        if (log == NULL)
                return NULL;
        rewind_if_due(n, s, log, cursor);
        snprintf(prefix, sizeof(prefix), STR_FMT "/", STR_ARG(queue));
        snprintf(after, sizeof(after), "%s%016lx", prefix, (unsigned long)cursor->from);
        TRY(store_scan_open(n->store, log->bid, str_of(prefix), str_of(after), &scan));
        bool settled = is_settled(n, s, log);
        while (store_scan_next(scan, false, &key, &m)) {
                uint64_t made = stamp_of(str_of(prefix), key).hlc;
                bool owned = snapshot_owns(s, snapshot_digest(log, key));
                from = MIN(from, made);
                if (owned || !settled) /* its owner may not have it yet */
                        visit(arg, made, owned, delete_hash_of(key));
        }
        TRY(store_scan_close(scan));
        cursor->from = from;
        return NULL;
}

/* Reads this target's copy, whoever owns the entry. */
static struct err *load_copy(struct node *n, const struct obj_key *key, struct arena *a,
                             struct change_entry *ret)
{
        struct content *c;
        TRY(store_open_object(n->store, key, &c));
        size_t size = (size_t)MIN(content_meta(c)->size, ENTRY_MAX);
        char *bytes = arena_alloc(a, size + 1);
        struct err *e = bytes != NULL ? content_read(c, 0, bytes, size) : err_static(ERR_NO_MEMORY);
        content_unref(c);
        TRY(e);
        return flow__entry_decode((struct str){ bytes, size }, ret);
}

struct err *flow_change_log_peek(struct node *n, struct str queue, struct change_cursor cursor,
                                 uint64_t until, change_peek_fn *visit, void *arg)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_ARENA struct arena a;
        const struct bucket *log = snapshot_bucket_ais(s, STR(CHANGE_LOG_BUCKET));
        char prefix[CHANGE_QUEUE_MAX + 2], after[CHANGE_QUEUE_MAX + 20];
        struct scan *scan;
        struct obj_meta m;
        struct str key;
        struct err *e = NULL;
        arena_init(&a, 4096, 0);
        if (log == NULL)
                return NULL;
        bool settled = is_settled(n, s, log); /* else older entries can arrive at any time */
        snprintf(prefix, sizeof(prefix), STR_FMT "/", STR_ARG(queue));
        snprintf(after, sizeof(after), "%s%016lx", prefix,
                 settled && !cursor.postponed && cursor.view == view_of(n, s, log)
                         ? (unsigned long)cursor.from
                         : 0);
        TRY(store_scan_open(n->store, log->bid, str_of(prefix), str_of(after), &scan));
        for (bool enough = false; e == NULL && !enough && store_scan_next(scan, false, &key, &m);) {
                struct changed_name c = { .made = stamp_of(str_of(prefix), key).hlc,
                                          .name = STR("") };
                struct change_entry entry;
                if (c.made > until)
                        break;
                if (settled && !snapshot_owns(s, snapshot_digest(log, key)))
                        continue;
                arena_reset(&a);
                AUTO_ERR struct err *unreadable =
                        load_copy(n, &(struct obj_key){ log->bid, key }, &a, &entry);
                if (unreadable == NULL) {
                        c.name = entry.change.name;
                        c.kind = entry.change.kind;
                        c.time = (uint64_t)entry.change.when_ns;
                }
                if (err_code(unreadable) != ERR_NOT_FOUND ||
                    !settled) /* else it has just been delivered */
                        e = visit(arg, &c, &enough);
        }
        return err_first(e, store_scan_close(scan));
}

struct err *flow_change_log_next_queue(struct node *n, struct str prefix, char queue[static CHANGE_QUEUE_MAX + 1])
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *log = snapshot_bucket_ais(s, STR(CHANGE_LOG_BUCKET));
        char after[CHANGE_QUEUE_MAX + 3];
        struct scan *scan;
        struct obj_meta m;
        struct str key;
        snprintf(after, sizeof(after), "%s/~", queue);
        queue[0] = '\0';
        if (log == NULL || n->store == NULL)
                return NULL;
        TRY(store_scan_open(n->store, log->bid, prefix, after[0] != '/' ? str_of(after) : STR_NONE, &scan));
        if (store_scan_next(scan, false, &key, &m)) {
                struct str rest = str_skip(key, prefix.n);
                key.n = prefix.n + str_cut(&rest, '/').n;
                if (!str_copy(queue, CHANGE_QUEUE_MAX + 1, key))
                        queue[0] = '\0';
        }
        return store_scan_close(scan);
}
