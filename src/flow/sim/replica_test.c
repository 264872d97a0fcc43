/* Replication under seeded schedules of crashes, lost and returning disks, storage faults (test_faults.h), late messages, joins, removals, maintenance,
 * rebalances, purges, sweeps, changes of the redundancy between copies and slices, and the conversion from the
 * erasure coding of earlier releases (test_world.h).
 *
 * Every commit at an owner becomes a node in a tree of the name's states, under the state that it
 * changed. All states that clients were told of must be on one path, and no read may be behind what was
 * told before it began. At the end every holder has exactly the last state, and no other target has any.
 * Every version can then be read, has the bucket's shape, and has its slices on the right targets and no others.
 *
 * Before each step and each call, every target that would answer a read alone counts as having done so.
 *
 * Losing slices takes a rare schedule, so each release and removal is also checked when it happens.
 * Other rare schedules are written out in test_schedules.h.
 *
 * ORLOP_TEST_SEED is the first seed, ORLOP_TEST_SEEDS their number; ORLOP_TEST_VERBOSE prints the steps.
 * ORLOP_TEST_WEIGHTS=1 adds changes of the targets' weights to the schedules.
 * The argument `write-table` runs test_write_table.h instead. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "base/log.h"
#include "base/test_assert.h"
#include "flow/crypt/data_key.h"
#include "flow/layout/calls.h"
#include "flow/layout/convert.h"
#include "flow/layout/later.h"
#include "flow/layout/repair.h"
#include "flow/object/page_writes.h"
#include "flow/object/versions.h"
#include "flow/object/write.h"
#include "flow/read/alone.h"
#include "flow/read/reader.h"
#include "flow/repair/count.h"
#include "flow/repair/pass.h"
#include "flow/repair/policy.h"
#include "flow/repair/slices.h"
#include "flow/replica/baseline.h"
#include "flow/replica/calls.h"
#include "flow/replica/local.h"
#include "flow/replica/mend.h"
#include "flow/sim/test_world.h"
#include "os/sem.h"
#include "store/put_group.h"
#include "store/page.h"

enum { NAMES = 3, STATES_MAX = 1024, STEPS = 70, DEPTH_MAX = 2, NO_PARENT = -1, SLICED_SIZE = 9 * SMALL_MAX, RELEASES_MAX = 16,
       CALLS_MAX = 500, STALL_STEPS = 12, OBJECT_MAX = 3 * SLICED_SIZE };

enum write_kind { ANY_WRITE, PUT_SMALL, PUT_FILE, PUT_SLICED, DELETE, DROP_VERSION, UPLOAD, RENAME, PUT_PAGE, DELETE_PAGE };

struct state {
        struct stamp stamp;
        int parent;
        uint64_t rows; /* digest of all versions; 0: there is none */
        bool object, deferred;
        uint64_t born;  /* of the current version, */
        char cksum[17]; /* and its checksum */
};
/* An upload or append in progress. */
struct pending {
        bool append;
        char id[FLOW_HANDLE_MAX], data[OBJECT_MAX];
        unsigned parts;
        size_t size;
        struct state base; /* the state with which an append began */
};
static struct history {
        struct str name;
        struct state states[STATES_MAX]; /* the first is the one at the start */
        int n, told;
        struct pending pending;
        unsigned copies; /* in the end, of its least protected version; D + k slices count as k + 1 */
} histories[NAMES];
static struct {
        uint64_t seed;
        bool verbose, weights, may_lose, loss_pending;
        bool baselines;    /* targets have them: test_restarts.h */
        bool relays;       /* a new owner reads files from their holders, and does not copy them first */
        bool watches_holders, watching; /* see watch_holders() */
        unsigned alone;    /* reads that a holder has answered alone */
        bool stalled;      /* a request is held up while many steps pass */
        unsigned stalls;   /* how many more requests may be */
        unsigned rebalances; /* in progress */
        /* What a written-out schedule fixes: */
        enum write_kind write_kind;
        bool all_large;
        void (*before_lock)(void); /* runs once */
        void (*before_open_check)(void); /* runs once, when a sweep asks whether a write is open */
        unsigned depth, interleave_pct, nested;
        unsigned calls;    /* since the last request began */
        unsigned calm_pct; /* of failures are recoveries instead */
        struct history *subject; /* of the innermost request */
        int copied;              /* the state that it made of another name, or 0 */
        unsigned uploads, appends, outdated, renames, scans, streams;
        int committed; /* the state that the innermost request made, or 0 */
        bool pages;    /* half of the writes are pages: test_pages.h */
        int *paged;    /* if the innermost request is a page: the state that it made of each name, or 0 */
        unsigned shared_commits, shared_installs, unknown_in_pages, paged_files;
        bool pages_have_files;
        unsigned unsettled_pages, files_read_ahead;
        unsigned acknowledged, refused, reads, lists, losses, purges, conversions, swept, drains, restored, large, returns;
        bool faults; /* of storage, in this seed */
        unsigned disks_away;        /* in test_homes.h */
        struct cluster *damaged_at; /* it has a damaged file, of the version with this birth; or null */
        uint64_t damaged_born;
        unsigned storage_faults, progress;
        unsigned widest; /* of the redundancies that the bucket has had */
        struct release {
                struct cluster *by; /* null: none */
                struct layout_ref ref;
        } releases[RELEASES_MAX];
} sim;

#define SAY(...) (sim.verbose ? (void)(printf("%*s", 2 * (int)sim.depth, ""), printf(__VA_ARGS__), puts("")) : (void)0)

/* Not cmocka's failure: that jumps, and this may run on a worker. */
static void require(bool holds, const char *what)
{
        if (holds)
                return;
        printf("violation: %s; repeat with ORLOP_TEST_SEED=%llu ORLOP_TEST_SEEDS=1 ORLOP_TEST_VERBOSE=1%s\n", what,
               (unsigned long long)sim.seed, sim.weights ? " ORLOP_TEST_WEIGHTS=1" : "");
        fflush(stdout);
        err_free(file_remove_tree(AT_FDCWD, w.root));
        _exit(1);
}

/* ---- what clients were told ---- */

static bool descends(const struct history *h, int state, int from)
{
        while (state > from)
                state = h->states[state].parent;
        return state == from;
}

static int state_with(const struct history *h, struct stamp stamp)
{
        for (int i = 0; i < h->n; i++)
                if (stamp_cmp(h->states[i].stamp, stamp) == 0)
                        return i;
        require(false, "a state that no owner made");
        return 0;
}

/* The newest state from `from` on with these versions, or NO_PARENT. */
static int state_like(const struct history *h, int from, uint64_t rows)
{
        for (int i = h->n - 1; i >= from; i--)
                if (h->states[i].rows == rows && descends(h, i, from))
                        return i;
        return NO_PARENT;
}

static bool same_data(const struct state *a, const struct state *b)
{
        return a->object == b->object && (!a->object || (a->born == b->born && strcmp(a->cksum, b->cksum) == 0));
}

/* Appends rely on this: only a write or a delete changes the birth of the current version. */
static void require_same_data(const struct history *h, int state, const char *what)
{
        int parent = h->states[state].parent;
        require(parent == NO_PARENT || same_data(&h->states[state], &h->states[parent]), what);
}

static void tell(struct history *h, int state, int told_before)
{
        require(descends(h, state, told_before), "a client saw a state that is older than an acknowledged one");
        if (descends(h, state, h->told))
                h->told = state;
        require(descends(h, h->told, state), "clients saw two different histories");
}

static uint64_t row_digest(struct str key, const struct obj_meta *m)
{
        return hash_xxh64(key.p, key.n, m->stamp.hlc + m->stamp.node);
}

/* What a target stores of a name. */
static struct state stored_state(struct cluster *c, const struct history *h)
{
        AUTO_ARENA struct arena a;
        struct name_state rows;
        arena_init(&a, 4096, 0);
        require(flow__local_rows(&c->node, w.bucket.bid, h->name, false, &a, &rows) == NULL, "rows cannot be read");
        const struct obj_meta *head = &rows.rows[0].meta;
        struct state state = { .stamp = head->stamp, .object = head->stamp.hlc != 0 && !head->tombstone && !head->marker,
                               .born = head->born };
        str_copy(state.cksum, sizeof(state.cksum), head->cksum);
        for (size_t i = 0; i < rows.n; i++)
                if (rows.rows[i].meta.stamp.hlc != 0 && !rows.rows[i].meta.tombstone)
                        state.rows += row_digest(rows.rows[i].name, &rows.rows[i].meta);
        for (size_t i = 0; i < rows.n; i++)
                state.deferred |= rows.rows[i].meta.deferred;
        return state;
}

/* Adds the state that a target has just committed, and returns its number. */
static int add_state(struct cluster *c, struct history *h, struct revision before)
{
        struct state state = stored_state(c, h);
        state.parent = before.stamp.hlc != 0 ? state_with(h, before.stamp) : state_like(h, h->told, 0);
        require(h->n < STATES_MAX, "the test's table is full");
        SAY("commit of state %d after %d at %s", h->n, state.parent, c->id);
        h->states[h->n] = state;
        return h->n++;
}

static struct history *history_of(struct str name)
{
        return &histories[name.p[0] - 'a'];
}

/* Whether the highest revision on the members other than `lost` lists the layout. */
static bool would_list(const struct cluster *lost, const struct layout_ref *ref)
{
        AUTO_ARENA struct arena a;
        struct revision highest = REVISION_NONE;
        bool listed = false;
        arena_init(&a, 4096, 0);
        for (struct cluster *c = w.t; c < w.t + TARGETS; c++) {
                struct name_state state;
                if (!c->member || c == lost)
                        continue;
                require(flow__local_rows(&c->node, w.bucket.bid, ref->name, false, &a, &state) == NULL, "rows cannot be read");
                if (revision_cmp(obj_revision(&state.rows[0].meta), highest) <= 0)
                        continue;
                highest = obj_revision(&state.rows[0].meta);
                listed = false;
                for (size_t i = 0; i < state.n; i++)
                        listed |= state.rows[i].meta.layout == ref->layout;
        }
        return listed;
}

/* The set of the layout's slices that any member has. */
static uint32_t slices_anywhere(const struct layout_ref *ref)
{
        uint32_t found = 0;
        for (struct cluster *c = w.t; c < w.t + TARGETS; c++) {
                int index = -1;
                require(!c->member || flow__slice_index(&c->node, w.bucket.bid, ref, &index) == NULL, "a slice cannot be read");
                found |= index >= 0 && !(index & SLICE_PARTIAL) ? UINT32_C(1) << index : 0;
        }
        return found;
}

static bool is_damaged(struct store *s, const struct obj_key *key)
{
        AUTO_ARENA struct arena a;
        struct obj_meta m;
        arena_init(&a, 512, 0);
        if (sim.damaged_at == NULL || sim.damaged_at->node.store != s || key->bid != w.bucket.bid)
                return false;
        AUTO_ERR struct err *e = store_head(s, key, &a, &m);
        return e == NULL && m.born == sim.damaged_born && flow__row_has_data(&m) && !m.deferred;
}

static struct err *read_fault(struct store *s, const struct obj_key *key)
{
        if (is_sick(target_with(s), READS_FAIL))
                return err_new(ERR_IO, "the disk fails a read");
        return is_damaged(s, key) ? err_new(ERR_CORRUPT, "the file is damaged") : NULL;
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
WRAPPED(struct err *, store_open_object, (struct store *s, const struct obj_key *key, struct content **ret))
{
        TRY(__real_store_open_object(s, key, ret));
        const struct obj_meta *m = content_meta(*ret);
        struct err *e = m->size > 0 && m->layout == 0 ? read_fault(s, key) : NULL;
        if (e != NULL) {
                content_unref(*ret);
                *ret = NULL;
        }
        return e;
}

WRAPPED(struct err *, store_check, (struct store *s, const struct obj_key *key))
{
        TRY(read_fault(s, key));
        return __real_store_check(s, key);
}

WRAPPED(void, store_name_end, (struct store *s, struct name_change *change))
{
        __real_store_name_end(s, change);
        if (!change->revised || change->key.bid != w.bucket.bid)
                return;
        struct history *h = history_of(change->key.name);
        int *made = sim.paged != NULL ? &sim.paged[h - histories] : h == sim.subject ? &sim.committed : &sim.copied;
        *made = add_state(target_with(s), h, change->before);
}

/* The faults of single changes need pages of one. */
WRAPPED(void, store_commit_page, (struct store *s, struct store_change *const *changes, unsigned n, store_page_fn *fn, void *arg))
{
        bool installs = n > 1 && changes[0]->kind == STORE_REPLACE, confirms = n > 1 && changes[0]->kind == STORE_CONFIRM;
        if ((installs && (is_sick(target_with(s), WRITES_FAIL) || target_with(s) == sim.damaged_at)) || (confirms && w.loss_pct > 0)) {
                for (unsigned i = 0; i < n; i++)
                        __real_store_commit_page(s, &changes[i], 1, fn, arg);
                return;
        }
        sim.shared_installs += installs;
        sim.shared_commits += n > 1 && !installs && !confirms;
        __real_store_commit_page(s, changes, n, fn, arg);
}

/* A pause after a slow page would last into the next seeds. */
WRAPPED(bool, store_takes_groups, (struct store * s))
{
        (void)s;
        return true;
}

/* The simulation has no helpers, so its repairs would never send or read files for a group. */
WRAPPED(bool, rpc_bulk_is_sharing, (void))
{
        return sim.pages;
}

WRAPPED(void, store_stage_group, (struct store_grouped * list, unsigned n))
{
        __real_store_stage_group(list, n);
        sim.files_read_ahead += n == 1 && list->is_stored && sim.paged == NULL;
}

/* No disk is slow here, however busy the machine is. */
WRAPPED(bool, sem_wait_for, (sem_t *s, int64_t patience_ns))
{
        (void)patience_ns;
        return __real_sem_wait_for(s, 0);
}

WRAPPED(struct err *, flow__local_rows, (struct node *n, uint64_t bid, struct str name, bool flat, struct arena *a, struct name_state *ret))
{
        sim.scans++;
        return __real_flow__local_rows(n, bid, name, flat, a, ret);
}

/* A stamp that no owner has made yet is a conversion's. */
WRAPPED(struct err *, store_name_replace, (struct store *s, uint64_t bid, struct revision expect, const struct name_row *rows, size_t n))
{
        if (is_sick(target_with(s), WRITES_FAIL))
                return err_new(ERR_IO, "the disk fails a write");
        TRY(__real_store_name_replace(s, bid, expect, rows, n));
        if (bid != w.bucket.bid)
                return NULL;
        struct history *h = history_of(rows[0].key);
        for (size_t i = 0; i < n; i++)
                if (target_with(s) == sim.damaged_at && rows[i].meta.born == sim.damaged_born && rows[i].data != NULL)
                        sim.damaged_at = NULL;
        sim.restored += w.bucket.coding.id != 0 && expect.stamp.hlc == 0 && rows[0].meta.unconfirmed && h->n == 1;
        for (int i = 0; i < h->n; i++)
                if (stamp_cmp(h->states[i].stamp, rows[0].meta.stamp) == 0)
                        return NULL;
        for (struct cluster *c = w.t; c < w.t + TARGETS; c++)
                if (c->node.store == s)
                        require_same_data(h, add_state(c, h, expect), "a conversion looks like a write");
        sim.conversions++;
        return NULL;
}

WRAPPED(struct err *, flow__layout_repair, (struct node *n, const struct snapshot *s, const struct bucket *b,
                                            const struct layout_ref *ref, const struct cluster_member *damaged, bool *ret))
{
        struct err *e = __real_flow__layout_repair(n, s, b, ref, damaged, ret);
        require(err_code(e) != ERR_CORRUPT || sim.disks_away > 1,
                "a version has lost too many slices");
        return e;
}

WRAPPED(struct err *, flow__slice_remove, (struct node *n, uint64_t bid, const struct layout_ref *ref))
{
        uint32_t before = slices_anywhere(ref);
        TRY(__real_flow__slice_remove(n, bid, ref));
        require(sim.loss_pending || slices_anywhere(ref) == before || !would_list(NULL, ref),
                "a slice was removed that no other target has");
        return NULL;
}

WRAPPED(bool, flow__layout_is_open, (struct node *n, uint64_t layout))
{
        void (*once)(void) = sim.before_open_check;
        sim.before_open_check = NULL;
        if (once != NULL)
                once();
        return __real_flow__layout_is_open(n, layout);
}

/* The schedule decides when a release is sent, and forgets some as a restart would. */
WRAPPED(void, flow__release_later, (struct node *n, uint64_t bid, const struct layout_ref *ref))
{
        if (bid != w.bucket.bid)
                return;
        require(sim.loss_pending || n->cluster->view->pub.placement.n < 2 || !would_list(n->cluster, ref),
                "slices were released that are needed if their owner is lost");
        sim.releases[rnd(RELEASES_MAX)] = (struct release){ n->cluster, { history_of(ref->name)->name, ref->layout } };
}

/* Slices are never damaged here, and this would run on a thread of its own. */
WRAPPED(void, flow__mend_later, (struct node *n, uint64_t bid, const struct layout_ref *ref))
{
        (void)n, (void)bid, (void)ref;
}

WRAPPED(struct err *, flow__report_at, (struct node *n, const struct snapshot *s, const struct cluster_member *at, const struct obj_key *key,
                                        struct rpc_request rq, struct replica_report *ret))
{
        if (!sim.watching)
                return __real_flow__report_at(n, s, at, key, rq, ret);
        AUTO_ARENA struct arena a;
        arena_init(&a, 512, 0);
        TRY(flow__local_report(&w.t[at->id[1] - '0'].node, key->bid, key->name, false, &a, ret, NULL));
        ret->target = at->target;
        return NULL;
}

/* No name is large here, so the schedule decides. */
WRAPPED(bool, flow__local_is_large, (struct node *n, uint64_t bid, struct str name))
{
        (void)n, (void)bid, (void)name;
        bool large = sim.all_large || rnd(3) > 0;
        sim.large += large;
        return large;
}

WRAPPED(bool, flow__size_is_large, (uint64_t bytes))
{
        return bytes > SMALL_MAX && sim.relays;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* ---- requests ---- */

/* A target that takes itself for the owner, or null. */
static struct cluster *an_owner(const struct history *h)
{
        for (unsigned i = 0, first = rnd(TARGETS); i < TARGETS; i++) {
                struct cluster *c = &w.t[(first + i) % TARGETS];
                if (c->running && snapshot_owns(&c->view->pub, snapshot_digest(&w.bucket, h->name)))
                        return c;
        }
        return NULL;
}

/* Makes up the data of a write, and returns its size. */
static size_t fill(char data[static SLICED_SIZE], enum write_kind kind)
{
        if (kind == ANY_WRITE)
                kind = rnd(3) == 0 ? PUT_SMALL : rnd(4) == 0 ? PUT_FILE : PUT_SLICED;
        size_t size = kind == PUT_SMALL ? rnd(SMALL_MAX) : kind == PUT_FILE ? 2 * SMALL_MAX : SLICED_SIZE;
        for (size_t i = 0, first = rnd(256); i < SLICED_SIZE; i++)
                data[i] = (char)(first + i + i / 7);
        return size;
}

static struct err *put(struct node *n, const struct bucket *b, struct str name, enum write_kind kind)
{
        char data[SLICED_SIZE];
        size_t size = fill(data, kind);
        struct flow_source source = flow__memory_source((struct str){ data, size });
        return flow__write_here(n, b, name, &(struct flow_put_options){ .size = (int64_t)size }, &source, NULL);
}

/* Tags or deletes one of the versions that the target has. */
static struct err *change_version(struct node *n, const struct bucket *b, struct str name, bool drop)
{
        AUTO_ARENA struct arena a;
        struct name_state rows;
        arena_init(&a, 4096, 0);
        TRY(flow__local_rows(n, b->bid, name, false, &a, &rows));
        const struct parcel *row = &rows.rows[rnd((unsigned)rows.n)];
        if (drop)
                return flow_drop_version(n, b, name, obj_version_id(&row->meta), NULL);
        struct err *e = flow_set_custom(n, b, row->name, STR("\003tag\001x"), false);
        if (sim.committed != 0)
                require_same_data(history_of(name), sim.committed, "a change of tags looks like a write");
        return e;
}

#include "flow/sim/test_compound.h"
#include "flow/sim/test_write_page.h"

static struct err *write_name(struct node *n, const struct bucket *b, struct history *h)
{
        int told_before = h->told;
        enum write_kind fixed = sim.write_kind;
        bool compound = fixed == ANY_WRITE && w.uploads.bid != 0;
        bool can_upload = h->pending.parts > 0 || (b->props.redundancy == w.uploads.props.redundancy &&
                                                   b->props.data_slices == w.uploads.props.data_slices);
        if (fixed == PUT_PAGE || fixed == DELETE_PAGE || (fixed == ANY_WRITE && sim.pages && rnd(2) == 0))
                return write_page(n, b, fixed == DELETE_PAGE || (fixed == ANY_WRITE && rnd(3) == 0));
        if (fixed == RENAME || (compound && rnd(6) == 0))
                return rename_name(n, b, h);
        if (fixed == UPLOAD || (compound && can_upload && rnd(4) > 0))
                return continue_upload(n, b, h);
        unsigned kind = fixed == ANY_WRITE ? rnd(8) : fixed == DELETE ? 4 : fixed == DROP_VERSION ? 7 : 0;
        struct err *e = kind < 4    ? put(n, b, h->name, fixed)
                        : kind == 4 ? flow_delete(n, b, h->name)
                                    : change_version(n, b, h->name, kind > 5 && bucket_versions(&b->props) != VERSIONS_OFF);
        if (e == NULL)
                tell(h, sim.committed, told_before);
        require(sim.committed == 0 || e == NULL || e->code == ERR_UNAVAILABLE, "a refused write was committed");
        sim.acknowledged += e == NULL;
        return e;
}

static void check_bytes(const struct obj_meta *m, const char *data)
{
        char sum[CKSUM_HEX_MAX];
        cksum_of(m->cksum_type, data, (size_t)m->size, sum);
        require(str_eq(str_of(sum), m->cksum), "an object has wrong bytes");
}

/* Only slices and spread copies need other targets after they are opened. check_progress() requires them to be readable. */
static struct err *check_data(const struct flow_object *o)
{
        char data[OBJECT_MAX];
        require(o->meta.size <= sizeof(data), "an object has the wrong size");
        struct err *e = flow_object_read(o, 0, data, (size_t)o->meta.size);
        require(e == NULL || ((o->meta.layout != 0 || o->meta.chunks > 0) && e->code == ERR_UNAVAILABLE), "an object cannot be read");
        TRY(e);
        check_bytes(&o->meta, data);
        return NULL;
}

/* `anywhere` reads as a copy or a job does, on any target. */
static struct err *read_name(struct cluster *c, const struct bucket *b, struct history *h, bool anywhere)
{
        AUTO_ARENA struct arena a;
        struct flow_object o = { .content = flow_cached_now(&c->node, &c->view->pub, &c->view->bucket, h->name, 0) };
        int told_before = h->told;
        unsigned nested = sim.nested;
        arena_init(&a, 4096, 0);
        if (o.content != NULL)
                o.meta = *content_meta(o.content);
        struct err *e = o.content != NULL ? NULL : flow_open(&c->node, b, h->name, FLOW_OPEN(.anywhere = anywhere), &a, &o);
        if (e == NULL) {
                tell(h, state_with(h, o.meta.stamp), told_before);
                e = check_data(&o);
                flow_object_close(&o);
        } else if (e->code == ERR_NOT_FOUND) {
                int possible = 0, absent = 0;
                for (int i = told_before; i < h->n; i++)
                        if (!h->states[i].object && descends(h, i, told_before)) {
                                possible++;
                                absent = i;
                        }
                require(possible > 0, "an acknowledged object was not found");
                struct stamp stamp = stored_state(c, h).stamp;
                if (!anywhere && sim.nested == nested && stamp.hlc != 0)
                        tell(h, state_with(h, stamp), told_before);
                else if (possible == 1)
                        tell(h, absent, told_before);
        }
        sim.reads += e == NULL || e->code == ERR_NOT_FOUND;
        return e;
}

/* A target that is not the owner serves its own copy, or fetches the slices itself. */
static struct err *read_nearby(struct cluster *c, const struct bucket *b, struct history *h)
{
        AUTO_ARENA struct arena a;
        struct flow_object o;
        int told_before = h->told;
        arena_init(&a, 4096, 0);
        if (snapshot_owns(&c->view->pub, snapshot_digest(b, h->name)))
                return err_static(ERR_NOT_OWNER);
        TRY(flow_open(&c->node, b, h->name, FLOW_OPEN(.stored = true, .place = FLOW_NEARBY), &a,
                      &o));
        tell(h, state_with(h, o.meta.stamp), told_before);
        struct err *e = check_data(&o);
        flow_object_close(&o);
        sim.reads += e == NULL;
        return e;
}

/* A holder reads as the event loop does, and then as a worker. */
static struct err *read_alone(struct cluster *c, const struct snapshot *s, struct history *h)
{
        AUTO_ARENA struct arena a;
        const struct bucket *b = snapshot_bucket_at(s, 0);
        struct flow_object o = { .content = flow_cached_alone(&c->node, s, b, h->name) };
        int told_before = h->told;
        arena_init(&a, 4096, 0);
        if (o.content != NULL && content_meta(o.content)->layout != 0)
                flow_object_close(&o);
        if (o.content != NULL)
                o.meta = *content_meta(o.content);
        else
                TRY(flow_open(&c->node, b, h->name, FLOW_OPEN(.stored = true, .place = FLOW_ALONE),
                              &a, &o));
        tell(h, state_with(h, o.meta.stamp), told_before);
        struct err *e = check_data(&o);
        flow_object_close(&o);
        sim.alone += e == NULL;
        return e;
}

/* Each target reads the first name. Its questions take no time and are never lost, so they do not disturb the schedule. */
static void watch_holders(void)
{
        for (struct cluster *c = w.t; sim.watches_holders && c < w.t + TARGETS; c++) {
                AUTO_ARENA struct arena a;
                struct obj_meta head;
                arena_init(&a, 512, 0);
                sim.watching = true;
                bool answers = c->running && flow_head_alone(&c->node, &w.bucket, histories->name, &a, &head);
                sim.watching = false;
                if (!answers)
                        continue;
                int state = state_with(histories, head.stamp);
                if (state != histories->told)
                        SAY("%s answers alone with state %d", c->id, state);
                tell(histories, state, histories->told);
                sim.alone++;
        }
}

/* Any target reads through its cache. Such reads do not nest, because a question waits for the previous one in real time. */
static struct err *read_hot(struct cluster *c, const struct bucket *b, struct history *h)
{
        static bool asking;
        AUTO_ARENA struct arena a;
        struct flow_object o;
        char data[OBJECT_MAX];
        int told_before = h->told;
        arena_init(&a, 4096, 0);
        if (asking)
                return err_static(ERR_NOT_OWNER);
        asking = true;
        struct err *refused = flow_open(&c->node, b, h->name,
                                        FLOW_OPEN(.stored = true, .place = FLOW_HOT), &a, &o);
        asking = false;
        TRY(refused);
        tell(h, state_with(h, o.meta.stamp), told_before);
        require(o.meta.size <= sizeof(data), "an object has the wrong size");
        AUTO_ERR struct err *e = flow_object_read(&o, 0, data, (size_t)o.meta.size);
        if (e == NULL)
                check_bytes(&o.meta, data);
        flow_object_close(&o);
        sim.reads += e == NULL;
        return e != NULL ? err_static(ERR_NOT_OWNER) : NULL;
}

static void add_listed(void *arg, const struct flow_list_entry *entry)
{
        ((uint64_t *)arg)[entry->name.p[0] - 'a'] += row_digest(entry->name, entry->meta);
}

/* Lists in small pages, so that pages begin among the versions of a name. */
static struct err *list_bucket(struct cluster *c, const struct bucket *b)
{
        AUTO_ARENA struct arena a;
        struct flow_list_options o = { .page_size = 2 + rnd(6), .versions = true };
        uint64_t listed[NAMES] = { 0 };
        unsigned nested = sim.nested;
        int told[NAMES];
        for (unsigned i = 0; i < NAMES; i++)
                told[i] = histories[i].told;
        arena_init(&a, 4096, 0);
        for (bool more = true; more;)
                TRY(flow_list(&c->node, b, &o, add_listed, listed, &a, &more, &o.start_after));
        for (unsigned i = 0; i < NAMES; i++) /* the pages may show different states of a name that changed meanwhile */
                if (sim.nested == nested || told[i] == histories[i].n - 1)
                        require(state_like(&histories[i], told[i], listed[i]) != NO_PARENT, "a list is wrong");
        sim.lists++;
        return NULL;
}

static struct replica_report report_at(struct cluster *c, const struct history *h)
{
        AUTO_ARENA struct arena a;
        struct replica_report r;
        arena_init(&a, 4096, 0);
        assert_ok(flow__local_report(&c->node, w.bucket.bid, h->name, true, &a, &r, NULL));
        return r;
}

/* What "clean" promises: all holders have what the target had from earlier epochs, or something newer. */
static void check_handed_over(const struct cluster *clean, const struct history *h,
                              const struct replica_report *had)
{
        const struct placement *now = &clean->view->pub.placement;
        for (struct cluster *c = w.t; c < w.t + TARGETS && had->revision.epoch < now->epoch; c++) {
                if (!flow__holds(now, &w.bucket, snapshot_digest(&w.bucket, h->name), c->id))
                        continue;
                struct replica_report has = report_at(c, h);
                bool purged = has.revision.stamp.hlc == 0 &&
                              (had->tombstone || w.epochs.earlier_count == 0);
                require(purged || revision_cmp(has.revision, had->revision) >= 0,
                        "a target is clean although a holder lacks its copy");
        }
}

/* Returns whether nothing is left. */
static bool rebalance(struct cluster *c)
{
        struct flow_moved moved = { .left = 1 };
        uint64_t epoch = c->view->pub.placement.epoch;
        bool changed;
        struct replica_report had[NAMES] = { { .target = NULL } };
        unsigned losses = sim.losses;
        for (unsigned i = 0; i < NAMES && sim.baselines; i++)
                had[i] = report_at(c, &histories[i]);
        sim.rebalances++;
        struct repair_backlog backlog = c->backlog; /* another rebalance may run during this one's calls */
        c->backlog = (struct repair_backlog){ .count = 0 };
        AUTO_ERR struct err *e = flow_rebalance_attempt(&c->node, &backlog, epoch, 1, NULL, NULL, &moved);
        flow_backlog_fini(&c->backlog);
        c->backlog = backlog;
        if (moved.left == 0) /* the job ends on this target */
                flow_backlog_fini(&c->backlog);
        sim.rebalances--;
        if (err_code(e) == ERR_MOUNTPATH_NOT_FOUND)
                return c->running && epoch == w.epochs.current.epoch;
        if (e != NULL || moved.left > 0 || !c->running || epoch != w.epochs.current.epoch)
                return false;
        for (unsigned i = 0; i < NAMES && sim.baselines && losses == sim.losses; i++)
                check_handed_over(c, &histories[i], &had[i]);
        if (!flow_awaits_replicas(&c->node, &c->view->pub))
                err_free(cluster__epochs_clean(&w.epochs, c->id, epoch, &changed));
        return true;
}

static struct err *sweep(struct cluster *c, const struct snapshot *s)
{
        struct flow_moved removed = { 0, 0, 0 };
        struct err *e = flow_slices_sweep(&c->node, s, snapshot_bucket_at(s, 0), NULL, NULL, &removed);
        sim.swept += (unsigned)removed.objects;
        return err_code(e) == ERR_CONFLICT ? err_recode(e, ERR_UNAVAILABLE, "the sweep was cut off") : e;
}

static void send_releases(struct cluster *c, const struct snapshot *s)
{
        for (struct release *r = sim.releases; r < sim.releases + RELEASES_MAX; r++) {
                struct release due = *r;
                if (due.by != c)
                        continue;
                r->by = NULL;
                flow__slices_release(&c->node, s, snapshot_bucket_at(s, 0), &due.ref, 1);
        }
}

#include "flow/sim/test_faults.h"

enum request { WRITE, READ, LIST, REBALANCE, SWEEP, RELEASE, NEARBY, ANYWHERE, SCRUB, STREAM, ALONE };

/* Returns whether it had a definite result. */
static bool request(enum request kind, struct cluster *c, struct history *h)
{
        static const char *const names[] = { "write", "read", "list", "rebalance", "sweep", "release", "read at a holder", "read anywhere",
                                             "scrub", "streamed write", "read alone" };
        if (c == NULL || !c->running)
                return false;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        AUTO_ERR struct err *e = NULL;
        struct history *outer_subject = sim.subject;
        int outer_committed = sim.committed, outer_copied = sim.copied, *outer_paged = sim.paged;
        bool was_virtual = virtual_time;
        char text[256] = "ok";
        SAY("%s %c at %s, epoch %lu", names[kind], h->name.p[0], c->id, (unsigned long)s->placement.epoch);
        sim.subject = h;
        sim.committed = sim.copied = 0;
        sim.paged = NULL;
        sim.calls = 0;
        sim.depth++;
        c->busy++;
        virtual_time = true;
        if (kind == REBALANCE)
                e = rebalance(c) ? NULL : err_static(ERR_UNAVAILABLE);
        else if (kind == SWEEP)
                e = sweep(c, s);
        else if (kind == SCRUB)
                e = scrub(c, s);
        else if (kind == RELEASE)
                send_releases(c, s);
        else if (kind == LIST)
                e = list_bucket(c, snapshot_bucket_at(s, 0));
        else if (kind == NEARBY)
                e = (sim.seed % 2 == 1 ? read_hot : read_nearby)(c, snapshot_bucket_at(s, 0), h);
        else if (kind == ALONE)
                e = read_alone(c, s, h);
        else if (kind == STREAM)
                e = stream_name(&c->node, snapshot_bucket_at(s, 0), h);
        else if (kind == WRITE)
                e = write_name(&c->node, snapshot_bucket_at(s, 0), h);
        else
                e = read_name(c, snapshot_bucket_at(s, 0), h, kind == ANYWHERE);
        virtual_time = was_virtual;
        c->busy--;
        SAY("%s; told %d", e != NULL ? err_text(e, text, sizeof(text)) : text, h->told);
        sim.depth--;
        sim.subject = outer_subject;
        sim.copied = outer_copied;
        sim.paged = outer_paged;
        sim.committed = outer_committed;
        enum err_code code = err_code(e);
        bool from_fault = sim.faults && (code == ERR_NO_SPACE || code == ERR_IO || code == ERR_CORRUPT);
        if (!from_fault && code != ERR_NONE && code != ERR_NOT_FOUND && code != ERR_UNAVAILABLE && code != ERR_NOT_OWNER)
                require(false, err_text(e, text, sizeof(text)));
        sim.refused += code == ERR_UNAVAILABLE;
        return code == ERR_NONE || code == ERR_NOT_FOUND;
}

#include "flow/sim/test_old_slices.h"
#include "flow/sim/test_steps.h"

/* ---- one seed ---- */

/* The erasure coding of earlier releases. */
static void choose_coding(unsigned members)
{
        unsigned parity = 1 + rnd(2), data = 1 + rnd(members - parity);
        SAY("the bucket has the old coding %u+%u", data, parity);
        for (struct history *h = histories; h < histories + NAMES; h++)
                write_old_slices(an_owner(h), h->name, data, parity);
        w.bucket.coding = (struct bucket_coding){ w.bucket.bid, data, parity, SMALL_MAX };
}

/* A bucket may begin with one copy or with the old coding, and with objects that were written so. */
static void begin(void)
{
        unsigned copies = rnd(5) < 2 ? 1 : 2 + rnd(2), members = 3 + rnd(3);
        bool coded = copies == 1 && rnd(3) > 0, versions = rnd(3) > 0;
        sim.watches_holders = false;
        uint64_t unique =
                sim.seed + (sim.pages ? UINT64_C(1) << 30 : 0) +
                (sim.baselines
                         ? INT32_MAX
                         : 0); /* this names the bucket, and all kinds of schedule use a seed */
        world_reset(unique, members, copies, versions && !coded);
        sim.interleave_pct = 0;
        sim.loss_pending = false;
        sim.may_lose = rnd(2);
        sim.widest = 0;
        sim.faults = copies > 1 && rnd(3) > 0;
        sim.may_lose |= sim.faults;
        if (sim.may_lose && rnd(2) == 0 && DISKS_KEEP_RECORDS)
                disks_open(rnd(2) ? an_owner(&(struct history){ .name = STR("a") }) : &w.t[rnd(members)]);
        if (disks.target != NULL && copies > 1 && sim.seed % 3 == 0)
                disks_spread();
        memset(sim.releases, 0, sizeof(sim.releases));
        w.bucket.props.data_slices = choose_slices(copies);
        if (copies > 1 && sim.seed % 2 == 0)
                world_add_uploads();
        world_inform_all();
        for (unsigned i = 0; i < NAMES; i++) {
                struct history *h = &histories[i];
                *h = (struct history){ .name = { &"abc"[i], 1 }, .n = 1 };
                for (unsigned k = 0; copies == 1 && k < i + 1; k++)
                        assert_ok(put(&an_owner(h)->node, &w.bucket, h->name, ANY_WRITE));
                if (coded && rnd(4) == 0)
                        assert_ok(flow_delete(&an_owner(h)->node, &w.bucket, h->name));
                h->states[0] = stored_state(an_owner(h), h);
                h->states[0].parent = NO_PARENT;
        }
        if (coded)
                choose_coding(members);
        if (copies == 1) {
                change_copies(coded ? (unsigned)w.bucket.coding.parity + 1 : 2 + rnd(2));
                str_copy(w.bucket.props.versions, sizeof(w.bucket.props.versions), str_of(versions ? "enabled" : ""));
                world_inform_all();
        }
        w.loss_pct = rnd(3) * 6;
        sim.interleave_pct = rnd(4) * 8;
        sim.calm_pct = rnd(4) * 30;
        sim.stalls = sim.interleave_pct <= 8 ? 6 : 0;
        sim.relays = rnd(2);
        sim.watches_holders = sim.seed % 4 != 0; /* what holders have told hides what an owner might tell */
        if (coded && rnd(2)) { /* the conversion is soon over */
                lose(an_owner(histories));
                declare_down(&w.t[rnd(members)]);
        }
}

/* Returns the number of its slices. */
static unsigned check_layout(struct history *h, const struct obj_meta *m)
{
        AUTO_ARENA struct arena a;
        struct cluster *owner = an_owner(h);
        const struct snapshot *s = &owner->view->pub;
        struct layout_ref ref = { h->name, m->layout };
        struct flow_object o = { .meta = *m };
        struct slice_survey survey;
        arena_init(&a, 4096, 0);
        require(!flow__is_misshapen(s, &w.bucket, m, SMALL_MAX), "a version was not converted");
        if (m->layout == 0)
                return 0;
        struct slice_targets t = flow__slice_targets(s, &s->placement, snapshot_digest(&w.bucket, h->name), m->layout);
        assert_ok(flow__slice_survey(&owner->node, s, &w.bucket, &ref, 1, SURVEY_ALL, &a, &survey));
        require(flow__slices_distinct(s, survey.has, &t) == t.n, "a slice is missing in the end");
        assert_ok(flow__read_from(&owner->node, NULL, &w.bucket, h->name, &o));
        require(check_data(&o) == NULL, "a version is unavailable although all targets are up");
        flow_object_close(&o);
        h->copies = MIN(h->copies, t.n - layout_data(m->layout) + 1);
        return t.n;
}

static unsigned count_slices(struct cluster *c)
{
        struct slices *it;
        struct store_slice x;
        unsigned n = 0;
        assert_ok(store_slices_open(c->node.store, w.bucket.bid | BID_LAYOUTS, STR_NONE, false, &it));
        while (store_slices_next(it, &x))
                n++;
        assert_ok(store_slices_close(it));
        return n;
}

static void check_placement(struct history *h, uint64_t *counted, unsigned *slices)
{
        const struct snapshot *s = &an_owner(h)->view->pub;
        const struct state *last = &h->states[h->told];
        h->copies = MIN(w.bucket.props.redundancy, count_up());
        for (struct cluster *c = w.t; c < w.t + TARGETS; c++) {
                bool holder = flow__holds(&s->placement, &w.bucket, snapshot_digest(&w.bucket, h->name), c->id);
                uint64_t rows = stored_state(c, h).rows;
                require(!c->member || rows == (holder ? last->rows : 0) || (rows == 0 && !last->object),
                        "a target has the wrong rows in the end");
        }
        AUTO_ARENA struct arena a;
        struct name_state rows;
        arena_init(&a, 4096, 0);
        assert_ok(flow__local_rows(&an_owner(h)->node, w.bucket.bid, h->name, false, &a, &rows));
        for (size_t i = 0; i < rows.n; i++) {
                const struct obj_meta *m = &rows.rows[i].meta;
                if (m->stamp.hlc == 0 || m->tombstone || m->marker)
                        continue;
                ++*counted;
                *slices += check_layout(h, m);
                for (struct cluster *c = w.t; c < w.t + TARGETS; c++) {
                        AUTO_ERR struct err *e = store_check(c->node.store, &(struct obj_key){ w.bucket.bid, rows.rows[i].name });
                        require(e == NULL || e->code == ERR_NOT_FOUND, "a copy is damaged");
                }
        }
}

static void check_health(void *reported, struct str name, unsigned copies)
{
        require(copies == history_of(name)->copies, "the health report has the wrong number of copies");
        ++*(uint64_t *)reported;
}

/* With everything up again, all must be readable and end in its place. */
static void finish(void)
{
        uint64_t counted = 0, held = 0, objects = 0, reported = 0;
        unsigned slices = 0, stored_slices = 0;
        w.loss_pct = sim.interleave_pct = sim.stalls = 0;
        sim.faults = false;
        heal_disks();
        image_forget();
        if (disks.away != NULL)
                disk_returns();
        if (disks.target != NULL)
                resilver();
        for (struct cluster *c = w.t; c < w.t + TARGETS; c++) {
                if (c->member)
                        bring_up(c);
                return_to_service(c);
                flow__write_ids_expire(&c->node, INT64_MAX);
        }
        for (unsigned round = 0; !rebalance_all(); round++)
                require(round < 4, "the rebalance does not end");
        for (struct cluster *c = w.t; c < w.t + TARGETS; c++)
                for (const struct history *h = histories; c->member && h < histories + NAMES; h++)
                        require(!stored_state(c, h).deferred, "the rebalance has left a version without its data");
        require(rebalance_all(), "a settled cluster cannot be rebalanced");
        world_inform_all();
        for (struct cluster *c = w.t; c < w.t + TARGETS; c++)
                require(!c->member || request(SWEEP, c, histories), "a settled cluster cannot be swept");
        for (struct history *h = histories; h < histories + NAMES; h++) {
                require(request(READ, an_owner(h), h), "an object is unavailable although all targets are up");
                check_placement(h, &counted, &slices);
                objects += stored_state(an_owner(h), h).rows != 0;
        }
        require(request(LIST, an_owner(histories), histories), "the bucket cannot be listed although all targets are up");
        for (struct cluster *c = w.t; c < w.t + TARGETS; c++) {
                struct store_held share = { .objects = 0 };
                if (c->member) {
                        stored_slices += count_slices(c);
                        store_held(c->node.store, w.bucket.bid, &share);
                        assert_ok(flow_replica_count(&c->node, &c->view->pub, &w.bucket, NULL, INT64_MAX, check_health, &reported));
                }
                held += share.objects;
        }
        require(held == counted, "quotas do not count each version once");
        require(stored_slices == slices, "unused slices are left");
        require(reported == objects, "the health report does not count each object once");
        disks_close();
}

static uint64_t env_or(const char *name, uint64_t other)
{
        const char *text = getenv(name);
        uint64_t value;
        return text != NULL && str_u64(str_of(text), &value) ? value : other;
}

static void test_schedules(void **state)
{
        uint64_t first = env_or("ORLOP_TEST_SEED", 1), seeds = env_or("ORLOP_TEST_SEEDS", 60);
        (void)state;
        sim.acknowledged = sim.refused = sim.reads = sim.lists = sim.losses = sim.purges = 0;
        sim.conversions = sim.swept = sim.drains = sim.restored = sim.large = sim.returns = 0;
        sim.uploads = sim.appends = sim.outdated = sim.renames = sim.streams = sim.alone = 0;
        sim.weights = env_or("ORLOP_TEST_WEIGHTS", 0) != 0;
        for (sim.seed = first; sim.seed < first + seeds; sim.seed++) {
                w.random = hash_mix(sim.seed);
                begin();
                for (unsigned i = 0; i < STEPS; i++)
                        step();
                finish();
        }
        printf("%llu seeds: %u writes, %u streamed, %u uploads, %u appends, %u outdated appends, %u renames, "
               "%u reads, %u by holders alone, %u lists, %u unavailable, %u losses, %u purges, %u conversions, %u slices swept, "
               "%u drains, %u rebuilt from old slices, %u large names, %u disks returned, %u storage faults, %u checks of progress\n",
               (unsigned long long)seeds, sim.acknowledged, sim.streams, sim.uploads, sim.appends, sim.outdated, sim.renames,
               sim.reads, sim.alone, sim.lists, sim.refused, sim.losses, sim.purges,
               sim.conversions, sim.swept, sim.drains, sim.restored, sim.large, sim.returns, sim.storage_faults, sim.progress);
        assert_true(seeds < 20 || (sim.acknowledged > seeds && sim.reads > seeds && sim.alone > seeds && sim.losses > 0 && sim.conversions > 0));
}

#include "flow/sim/test_schedules.h"
#include "flow/sim/test_reads.h"
#include "flow/sim/test_sick.h"
#include "flow/sim/test_alone.h"
#include "flow/sim/test_streams.h"
#include "flow/sim/test_writes.h"
#include "flow/sim/test_write_table.h"
#include "flow/sim/test_restarts.h"
#include "flow/sim/test_homes.h"
#include "flow/sim/test_pages.h"
#include "flow/work.h"

int main(int argc, char **argv)
{
        const struct CMUnitTest table[] = { cmocka_unit_test(test_table_of_writes) };
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_restart_compares_only_changes),
                cmocka_unit_test(test_restart_after_an_unconfirmed_write),
                cmocka_unit_test(test_restart_with_deferred_data),
                cmocka_unit_test(test_restart_after_a_repair),
                cmocka_unit_test(test_restart_after_a_crash),
                cmocka_unit_test(test_restart_beside_a_lost_disk),
                cmocka_unit_test(test_restart_after_a_loss_was_repaired),
                cmocka_unit_test(test_restart_before_the_first_rebalance),
                cmocka_unit_test(test_return_after_a_drain),
                cmocka_unit_test(test_holders_change_after_the_baseline),
                cmocka_unit_test(test_unconfirmed_change_is_not_read),
                cmocka_unit_test(test_reader_arrives_while_an_answer_is_in_transit),
                cmocka_unit_test(test_cached_object_is_overwritten),
                cmocka_unit_test(test_two_owners_crash_in_turn),
                cmocka_unit_test(test_all_holders_of_a_write_are_down),
                cmocka_unit_test(test_last_holder_knows_every_write),
                cmocka_unit_test(test_disk_is_lost_while_the_other_holder_is_down),
                cmocka_unit_test(test_repair_outlasts_a_decommission),
                cmocka_unit_test(test_repair_outlasts_a_lost_disk),
                cmocka_unit_test(test_all_repaired_copies_are_lost),
                cmocka_unit_test(test_holder_is_removed_before_the_repair),
                cmocka_unit_test(test_list_beside_an_outdated_placeholder),
                cmocka_unit_test(test_update_of_an_earlier_owner_arrives),
                cmocka_unit_test(test_update_arrives_after_a_purge),
                cmocka_unit_test(test_all_holders_leave),
                cmocka_unit_test(test_source_crashes_during_a_copy),
                cmocka_unit_test(test_holder_returns_with_an_old_copy),
                cmocka_unit_test(test_owner_returns_with_a_deleted_version),
                cmocka_unit_test(test_spread_data_loses_a_disk),
                cmocka_unit_test(test_lost_chunk_is_only_at_an_unreachable_holder),
                cmocka_unit_test(test_disk_returns_with_a_deleted_version),
                cmocka_unit_test(test_disk_returns_after_its_name_has_moved),
                cmocka_unit_test(test_disk_returns_after_a_purge),
                cmocka_unit_test(test_name_is_dropped_from_one_of_two_disks),
                cmocka_unit_test(test_list_at_the_last_target),
                cmocka_unit_test(test_epoch_changes_during_a_takeover),
                cmocka_unit_test(test_source_of_a_read_gets_a_write),
                cmocka_unit_test(test_owner_returns_with_an_old_large_object),
                cmocka_unit_test(test_only_a_placeholder_is_left),
                cmocka_unit_test(test_large_name_with_two_copies),
                cmocka_unit_test(test_write_during_the_repair_of_a_large_name),
                cmocka_unit_test(test_overwrite_of_slices_is_unconfirmed),
                cmocka_unit_test(test_only_record_of_slices_is_away),
                cmocka_unit_test(test_sweep_between_slices_and_record),
                cmocka_unit_test(test_slice_has_no_other_place),
                cmocka_unit_test(test_owner_fails_during_a_conversion),
                cmocka_unit_test(test_second_failure_during_a_conversion),
                cmocka_unit_test(test_outdated_slices_do_not_stand_in),
                cmocka_unit_test(test_old_owner_responds_only_about_slices),
                cmocka_unit_test(test_owner_loses_recent_writes),
                cmocka_unit_test(test_stale_holder_is_alone),
                cmocka_unit_test(test_two_of_three_return_from_a_power_cut),
                cmocka_unit_test(test_stale_holder_is_asked_under_an_old_epoch),
                cmocka_unit_test(test_running_owner_loses_a_write),
                cmocka_unit_test(test_fsck_removes_versions),
                cmocka_unit_test(test_fsck_after_an_unfinished_write),
                cmocka_unit_test(test_version_vanishes_unnoticed),
                cmocka_unit_test(test_complete_holder_misses_the_survey),
                cmocka_unit_test(test_all_targets_are_full),
                cmocka_unit_test(test_unfinished_write_and_a_full_holder),
                cmocka_unit_test(test_only_copy_of_data_is_replaced),
                cmocka_unit_test(test_owner_has_a_damaged_file),
                cmocka_unit_test(test_upload_outlives_its_owner),
                cmocka_unit_test(test_object_changes_during_an_append),
                cmocka_unit_test(test_versioning_begins_during_a_completion),
                cmocka_unit_test(test_conversion_during_a_rename),
                cmocka_unit_test(test_old_owner_is_lost_during_the_takeover),
                cmocka_unit_test(test_name_reaches_its_limit),
                cmocka_unit_test(test_repair_of_many_sliced_versions),
                cmocka_unit_test(test_commit_of_a_forgotten_id),
                cmocka_unit_test(test_commit_arrives_again_after_a_delete),
                cmocka_unit_test(test_targets_change_before_the_commit),
                cmocka_unit_test(test_slice_arrives_after_a_drain),
                cmocka_unit_test(test_stream_loses_a_slice),
                cmocka_unit_test(test_response_to_a_commit_is_lost),
                cmocka_unit_test(test_commit_during_a_sweep),
                cmocka_unit_test(test_holder_has_an_unconfirmed_write),
                cmocka_unit_test(test_holders_answer_through_a_failover),
                cmocka_unit_test(test_holder_is_cut_off),
                cmocka_unit_test(test_holder_is_drained),
                cmocka_unit_test(test_write_back_beside_a_drained_holder),
                cmocka_unit_test(test_bucket_is_reduced_to_one_copy),
                cmocka_unit_test(test_holder_loses_a_write),
                cmocka_unit_test(test_late_copy_at_a_holder),
                cmocka_unit_test(test_disk_fails_after_the_record),
                cmocka_unit_test(test_three_targets_lose_a_disk),
                cmocka_unit_test(test_mixed_store_loses_a_disk),
                cmocka_unit_test(test_further_loss_ends_the_note),
                cmocka_unit_test(test_disk_returns_with_a_large_name),
                cmocka_unit_test(test_schedules_of_three_hosts),
                cmocka_unit_test(test_schedules),
                cmocka_unit_test(test_restart_schedules),
                cmocka_unit_test(test_page_makes_one_call_to_each_holder),
                cmocka_unit_test(test_owner_dies_during_a_page),
                cmocka_unit_test(test_holder_misses_a_page),
                cmocka_unit_test(test_page_leaves_a_locked_name_out),
                cmocka_unit_test(test_page_while_a_target_is_down),
                cmocka_unit_test(test_page_keeps_the_only_copy_of_data),
                cmocka_unit_test(test_holder_fills_up_within_its_grant),
                cmocka_unit_test(test_page_schedules),
        };
        if (getenv("ORLOP_TEST_ONLY") != NULL)
                cmocka_set_test_filter(getenv("ORLOP_TEST_ONLY"));
        sim.verbose = getenv("ORLOP_TEST_VERBOSE") != NULL;
        assert_ok(log_set_levels(str_of(sim.verbose ? "info" : "error")));
        if (argc == 2 && strcmp(argv[1], "write-table") == 0)
                return cmocka_run_group_tests(table, world_open, world_close);
        return cmocka_run_group_tests(tests, world_open, world_close);
}
