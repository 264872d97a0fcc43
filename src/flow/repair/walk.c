/* flow/repair/walk.c: see walk.h. Each batch has a scan of its own, because an open scan keeps old
 * states of the records alive. */
#include "flow/repair/walk.h"

#include "flow/layout/layout.h"
#include "flow/repair/scatter.h"
#include "flow/replica/placeholder.h"
#include "flow/replica/specs.h"

#define ONE_WAIT_NS (2 * NS_PER_SEC)
#define WAIT_NS (10 * NS_PER_SEC)

_Static_assert(SCATTER_CALL_MAX <= SURVEY_NAMES_MAX, "a target accepts a full call");

struct walk {
        struct node *node;
        const struct snapshot *snap;
        const struct bucket *bucket;
        uint64_t baseline;
        int64_t deadline;
        bool deep; /* older versions are compared too */
        walk_batch_fn *fn;
        void *arg;
};

/* One batch while it is read and compared. */
struct reading {
        const struct walk *walk;
        struct walk_batch batch;
        struct buf names; /* the memory of batch.names */
        struct arena arena;
        struct scatter scatter;
        bool *holders;         /* for each member; all false between two names */
        size_t scanned, bytes; /* including the names that were left out */
        int64_t until_ns;      /* clock_mono at which the batch ends in any case */
        /* The name whose rows are being read: */
        struct walk_name last;
        bool open, changed; /* more rows may follow; a row shows that the holders may differ */
        size_t sliced_from;
};

static struct err *reading_init(struct reading *r, const struct walk *w)
{
        int64_t now = clock_mono_ns();
        /* Comparing a batch takes longer than reading it. */
        *r = (struct reading){ .walk = w, .until_ns = now + (MAX(w->deadline, now) - now) / 4 };
        arena_init(&r->arena, (size_t)64 * 1024, NAME_ARENA_MAX);
        r->holders = arena_zalloc(&r->arena, w->snap->member_count + 1);
        return r->holders != NULL ? flow__scatter_init(&r->scatter, w->snap)
                                  : err_static(ERR_NO_MEMORY);
}

static void reading_fini(struct reading *r)
{
        flow__scatter_fini(&r->scatter);
        arena_fini(&r->arena);
        buf_fini(&r->names);
        buf_fini(&r->batch.sliced);
}
#define AUTO_READING __attribute__((cleanup(reading_fini)))

/* ---- reading ---- */

/* Appends a name to the batch, with room for the reports of the targets that are to be asked. */
static struct err *add_name(struct reading *r, struct walk_name name)
{
        const struct snapshot *s = r->walk->snap;
        size_t asked = 0;
        flow__mark_holders(s, r->walk->bucket, snapshot_digest(r->walk->bucket, name.name),
                           r->holders);
        for (unsigned i = 0; i < s->member_count; i++)
                if (r->holders[i]) {
                        r->holders[i] = false;
                        flow__scatter_add(&r->scatter, &s->members[i], r->batch.n);
                        asked++;
                }
        name.reports = arena_zalloc(&r->arena, (1 + asked) * sizeof(*name.reports));
        name.targets = 1;
        buf_add(&r->names, &name, sizeof(name));
        if (name.reports == NULL || r->names.bad)
                return err_static(ERR_NO_MEMORY);
        r->batch.names = (struct walk_name *)(void *)r->names.p;
        r->batch.n++;
        return NULL;
}

static struct err *begin_name(struct reading *r, struct str name, const struct obj_meta *head)
{
        r->last = (struct walk_name){ .name = str_arena(&r->arena, name) };
        r->open = r->last.name.p != NULL;
        r->changed = head->revision_epoch > r->walk->baseline ||
                     head->unconfirmed; /* as a placeholder is */
        r->sliced_from = r->batch.sliced.n;
        r->scanned++;
        r->bytes += name.n;
        return r->open ? NULL : err_static(ERR_NO_MEMORY);
}

static void note_row(struct reading *r, const struct obj_meta *m)
{
        const struct walk *w = r->walk;
        *(m->backup ? &r->last.backup : &r->last.counted) = true;
        r->batch.held += !m->backup && !m->marker;
        r->last.misshapen |=
                flow__is_misshapen(w->snap, w->bucket, m, store_small_max(w->node->store));
        r->changed |= m->deferred;
        if (m->layout != 0)
                buf_add(&r->batch.sliced, &(struct walk_layout){ r->batch.n, m->layout },
                        sizeof(struct walk_layout));
}

/* Whether this target holds the name, and counts it for quotas only if it is the owner. */
static bool is_in_place(const struct walk *w, const struct walk_name *name)
{
        const struct placement *now = &w->snap->placement;
        struct holders h = flow__holders(now, w->bucket, snapshot_digest(w->bucket, name->name));
        for (unsigned k = 0; k < h.n; k++)
                if (flow__is_self(w->snap, now->ids[h.at[k]]))
                        return !(k == 0 ? name->backup : name->counted);
        return false;
}

/* Adds the last name to the batch, unless it needs no comparison. */
static struct err *end_name(struct reading *r)
{
        if (!r->open)
                return NULL;
        r->open = false;
        if (r->walk->baseline == 0 || r->changed || r->last.misshapen ||
            !is_in_place(r->walk, &r->last))
                return add_name(r, r->last);
        r->batch.sliced.n = r->sliced_from;
        return NULL;
}

static bool is_full(const struct reading *r)
{
        return r->scanned >= SCATTER_ITEMS_MAX || r->bytes >= SCATTER_BYTES_MAX ||
               (r->batch.n >= SCATTER_CALL_MAX &&
                (flow__scatter_is_full(&r->scatter) || clock_mono_ns() >= r->until_ns));
}

static struct err *take_row(struct reading *r, struct str key, const struct obj_meta *m)
{
        if (m->moved && !flow__is_placeholder(m))
                return NULL;
        if (!object_is_older(key))
                TRY(begin_name(r, key, m));
        if (r->open && !m->tombstone && !m->moved && str_eq(object_name_of(key), r->last.name))
                note_row(r, m);
        return NULL;
}

/* Reads the names from `from` on, and below `to` unless that is empty. Afterwards `from` is the first name of the next
 * batch, or empty. */
static struct err *read_range(struct reading *r, struct buf *from, struct str to)
{
        struct scan *scan;
        struct str key;
        struct obj_meta m;
        struct err *e = NULL;
        TRY(store_scan_open_versions(r->walk->node->store, r->walk->bucket->bid, STR_NONE, STR_NONE,
                                     true, &scan));
        store_scan_seek(scan, buf_str(from));
        buf_clear(from);
        while (e == NULL && store_scan_next(scan, false, &key, &m) &&
               (to.n == 0 || str_cmp(key, to) < 0)) {
                if (!object_is_older(key)) {
                        e = end_name(r);
                        if (e == NULL && is_full(r)) {
                                buf_adds(from, key);
                                e = buf_err(from);
                                break;
                        }
                }
                if (e == NULL)
                        e = take_row(r, key, &m);
        }
        TRY(err_first(e, store_scan_close(scan)));
        r->batch.next = buf_str(from);
        return end_name(r);
}

static struct err *read_name(struct reading *r, struct str name)
{
        struct scan *scan;
        struct str key;
        struct obj_meta m;
        struct err *e = NULL;
        TRY(store_scan_open_versions(r->walk->node->store, r->walk->bucket->bid, name, STR_NONE,
                                     true, &scan));
        while (e == NULL && store_scan_next(scan, false, &key, &m) &&
               str_eq(object_name_of(key), name))
                e = take_row(r, key, &m);
        TRY(err_first(e, store_scan_close(scan)));
        return end_name(r);
}

/* ---- comparing ---- */

const struct replica_report *flow__walk_report(const struct walk_name *name, const char *target)
{
        for (unsigned k = 0; k < name->targets; k++)
                if (strcmp(name->reports[k].target, target) == 0)
                        return &name->reports[k];
        return NULL;
}

static void encode_name(void *arg, unsigned i, struct buf *body)
{
        const struct walk_batch *batch = arg;
        buf_add_lstr(body, batch->names[i].name);
}

/* Only a response adds a report. An empty report would make its target a witness that the name does not exist. */
static struct err *take_reports(void *arg, const struct scatter_part *part, struct str response)
{
        const struct walk_batch *batch = arg;
        struct buf_reader in = buf_reader_of(response);
        for (unsigned k = 0; k < part->count; k++) {
                struct walk_name *name = &batch->names[part->items[k]];
                TRY(flow__report_decode(&in, &name->reports[name->targets]));
                name->reports[name->targets++].target = part->to->target;
        }
        return NULL;
}

/* This node is read last, so that it has whatever another target dropped meanwhile. */
static struct err *compare(struct reading *r)
{
        const struct walk *w = r->walk;
        struct walk_batch *batch = &r->batch;
        TRY(buf_err(&batch->sliced));
        const struct survey_args q = { .bid = w->bucket->bid,
                                       .epoch = w->snap->placement.epoch,
                                       .has_deep = true,
                                       .deep = w->deep };
        const struct scatter_call call = { RPC_ARGS(&flow__survey_spec, &q),
                                           batch->n == 1 && !w->deep ? ONE_WAIT_NS : WAIT_NS,
                                           encode_name, take_reports, batch };
        batch->asked_ns = clock_mono_ns();
        TRY(flow__scatter_run(w->node, &r->scatter, &call));
        for (unsigned i = 0; i < batch->n; i++) {
                AUTO_ARENA struct arena a;
                struct walk_name *name = &batch->names[i];
                arena_init(&a, 512, 0);
                TRY(flow__local_report(w->node, w->bucket->bid, name->name, w->deep, &a,
                                       name->reports, NULL));
                name->reports->target = w->snap->target != NULL ? w->snap->target->id : "";
        }
        return batch->n > 0 || batch->next.n > 0 ? w->fn(w->arg, batch) : NULL;
}

/* ---- walks ---- */

static struct err *walk_range(const struct walk *w, struct buf *from, struct str to)
{
        do {
                AUTO_READING struct reading r;
                TRY(reading_init(&r, w));
                TRY(read_range(&r, from, to));
                TRY(compare(&r));
        } while (from->n > 0);
        return NULL;
}

static struct err *walk_list(const struct walk *w, struct str list)
{
        for (struct buf_reader in = buf_reader_of(list); in.p != in.end;) {
                AUTO_READING struct reading r;
                TRY(reading_init(&r, w));
                while (in.p != in.end && !is_full(&r)) {
                        struct str name = buf_get_lstr(&in);
                        ASSERT(!in.bad);
                        TRY(read_name(&r, name));
                }
                TRY(compare(&r));
        }
        return NULL;
}

static struct walk walk_of(struct node *n, const struct snapshot *s, const struct bucket *b,
                           walk_batch_fn *fn, void *arg)
{
        return (struct walk){ .node = n,
                              .snap = s,
                              .bucket = b,
                              .deadline = INT64_MAX,
                              .deep = bucket_versions(&b->props) != VERSIONS_OFF,
                              .fn = fn,
                              .arg = arg };
}

struct err *flow__replica_walk(struct node *n, const struct snapshot *s, const struct bucket *b,
                               const struct walk_range *range, walk_batch_fn *fn, void *arg)
{
        AUTO_BUF struct buf from = BUF_INIT;
        struct walk w = walk_of(n, s, b, fn, arg);
        if (range->only.n > 0)
                return walk_list(&w, range->only);
        w.baseline = range->baseline;
        buf_adds(&from, range->from);
        TRY(buf_err(&from));
        return walk_range(&w, &from, range->to);
}

struct err *flow__replica_walk_from(struct node *n, const struct snapshot *s,
                                    const struct bucket *b, struct buf *position, int64_t deadline,
                                    walk_batch_fn *fn, void *arg)
{
        AUTO_BUF struct buf start = BUF_INIT;
        struct walk w = walk_of(n, s, b, fn, arg);
        w.deadline = deadline;
        buf_adds(&start, buf_str(position));
        TRY(buf_err(&start));
        TRY(walk_range(&w, position, STR_NONE));
        return start.n > 0 ? walk_range(&w, position, buf_str(&start)) : NULL;
}

struct err *flow__replica_compare(struct node *n, const struct snapshot *s, const struct bucket *b,
                                  const struct str *names, unsigned count, walk_batch_fn *fn,
                                  void *arg)
{
        struct walk w = walk_of(n, s, b, fn, arg);
        AUTO_READING struct reading r;
        w.deep = false;
        TRY(reading_init(&r, &w));
        for (unsigned i = 0; i < count; i++)
                TRY(add_name(&r, (struct walk_name){ .name = names[i] }));
        return compare(&r);
}
