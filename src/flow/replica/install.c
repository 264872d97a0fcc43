/* flow/replica/install.c: see install.h.
 *
 * Names are replaced, never merged row by row: rows that the other target does not have are removed.
 * The exception is two copies with the same head, where a missing row can only have been lost.
 * A version is identified by its birth, so its data is reused when only its metadata or its key
 * changes, and only versions that this node has never had cross the network. */
#include "flow/replica/install.h"

#include "base/log.h"
#include "flow/own/ask.h"
#include "flow/own/gate.h"
#include "flow/own/install.h"
#include "flow/own/page.h"
#include "flow/replica/baseline.h"
#include "flow/replica/shared.h"
#include "flow/replica/sources.h"
#include "flow/replica/stage.h"
#include "os/date.h"
#include "store/chunks.h"
#include "store/faults.h"
#include "store/put_hold.h"

#define MEMORY_MAX ((uint64_t)8 << 20) /* of small versions; further ones are staged as files */
#define WRITE_AGE_MAX_NS (60 * NS_PER_SEC) /* no client waits for an older write */

struct installing {
        struct node *node;
        const struct bucket *bucket;
        const struct name_state *state;
        const struct install_options *o;
        uint64_t epoch;
        enum space_purpose purpose;
        bool backup;
        bool ahead;             /* a prefetch: the source may change meanwhile */
        bool replaces;          /* the data is here, but damaged */
        struct name_state here; /* the same kind of rows as this node has them; a missing head is all zero */
        struct name_row *rows;  /* what is to be written */
        size_t n;
        uint64_t in_memory, fetched_bytes, fetched_rows;
        bool merge;           /* no row is removed */
        struct err *no_space; /* why data was deferred or stays incomplete, or null */
};

/* ---- data ---- */

/* A copy cannot be installed under a later epoch, and must not keep the name locked for nothing. */
static struct err *check_epoch(const struct installing *in)
{
        return flow__is_newest_epoch(in->node, in->epoch) ? NULL : err_new(ERR_CONFLICT, "the set of targets has changed");
}

/* Data that may be deferred is a repair, also when a client's request has caused the takeover. A cache makes room by
 * eviction instead. */
enum space_purpose flow__purpose_of(const struct bucket *b, struct data_policy data)
{
        bool repair = (data.complete || data.may_defer) && !data.for_client && !bck_is_remote(&b->bck);
        return repair ? SPACE_FOR_REPAIR : SPACE_FOR_CLIENT;
}

struct transfer {
        const struct installing *in;
        const struct cluster_member *at;
        const struct parcel *there;
        uint64_t left;
        struct http_reply *reply; /* null until the first read, so that a refused copy costs the source nothing */
};

static struct err *read_transfer(void *transfer, void *p, size_t n, size_t *ret_n)
{
        struct transfer *t = transfer;
        struct rpc_peer peer = cluster_peer_of(t->at);
        if (t->reply == NULL)
                TRY(flow__peer_open(t->in->node, &peer, t->there->bid, t->there->name, t->there->meta.stamp, &t->reply));
        *ret_n = 0;
        if (t->left == 0)
                return NULL;
        TRY(check_epoch(t->in));
        struct err *e = http_reply_read(t->reply, p, (size_t)MIN(t->left, (uint64_t)n), ret_n);
        if (e != NULL || *ret_n == 0)
                return err_first(err_new(ERR_UNAVAILABLE, "the transfer of a replica was cut off"), e);
        t->left -= *ret_n;
        return NULL;
}

static struct err *fetch_stream(struct installing *in, const struct parcel *row, const struct cluster_member *at,
                                const struct parcel *there, struct staged **ret)
{
        struct transfer t = { in, at, there, row->meta.size, NULL };
        struct put *put;
        struct err *e = flow__receive_copy(in->node, row, in->purpose, read_transfer, &t, &put);
        http_reply_close(t.reply);
        TRY(e);
        if (row->meta.size <= store_small_max(in->node->store))
                in->in_memory += row->meta.size;
        return store_put_stage(put, &row->meta, in->in_memory > MEMORY_MAX, ret);
}

/* A stream may fit where shared files do not, because a replacement can pass the limit as one file. */
static struct err *fetch(struct installing *in, const struct parcel *row, const struct cluster_member *at,
                         const struct parcel *there, struct staged **ret)
{
        struct put *put;
        const struct shared_fetch shared = { row, at, there, in->epoch, in->purpose, in->replaces };
        struct err *e = flow__fetch_shared(in->node, &shared, &put);
        if (e == NULL)
                return store_put_stage(put, &row->meta, true, ret);
        if (e->code != ERR_UNSUPPORTED && !(e->code == ERR_NO_SPACE && in->purpose == SPACE_FOR_REPLACEMENT))
                return e;
        err_free(e);
        return fetch_stream(in, row, at, there, ret);
}

static struct err *stage_included(const struct installing *in, enum space_purpose purpose,
                                  struct staged **ret)
{
        const struct parcel *head = in->state->rows;
        const struct str data = in->state->small;
        struct put *put;
        TRY(store_put_begin(in->node->store, &(struct obj_key){ head->bid, head->name },
                            (int64_t)data.n, purpose, &put));
        store_put_under_lock(put);
        store_put_buffer(put, data.n);
        struct err *e = store_put_write(put, data.p, data.n);
        if (e == NULL)
                return store_put_stage(put, &head->meta, false, ret);
        store_put_abort(put);
        return e;
}

/* A client's write was admitted before its owner committed it (admit.h), so only older data is refused here. */
static struct err *stage_small(const struct installing *in, const struct parcel *head,
                               struct staged **ret)
{
        bool old = head->meta.revision_epoch < in->epoch ||
                   (flow__is_doubtful(in->node) &&
                    date_now_ns() - head->meta.mtime_ns > WRITE_AGE_MAX_NS);
        if (in->o->file != NULL && *in->o->file != NULL) {
                *ret = *in->o->file;
                *in->o->file = NULL;
                return NULL;
        }
        if (old || (in->purpose == SPACE_FOR_REPAIR && in->o->data.complete))
                return stage_included(in, in->purpose, ret);
        if (in->state->small.n <= store_small_max(in->node->store))
                return store_stage_small(in->state->small, ret);
        struct err *e = stage_included(in, SPACE_FOR_CLIENT, ret);
        if (err_code(e) != ERR_NO_SPACE)
                return e;
        err_free(e);
        return stage_included(in, SPACE_FOR_REPLACEMENT, ret); /* which may pass the limit */
}

struct fetching {
        struct installing *in;
        const struct parcel *row;
        struct staged **ret;
        const struct cluster_member *verified;
};

static struct err *fetch_from(void *arg, const struct cluster_member *at, const struct parcel *there)
{
        const struct fetching *f = arg;
        TRY(check_epoch(f->in));
        return fetch(f->in, f->row, at, there, f->ret);
}

/* The named source may have deferred the data, or its copy may be damaged. */
static struct err *fetch_anywhere(struct installing *in, const struct parcel *row, struct staged **ret)
{
        struct err *e = in->o->from != NULL ? fetch(in, row, in->o->from, row, ret) : err_static(ERR_NOT_FOUND);
        if (e == NULL || e->code == ERR_NO_SPACE)
                return e;
        bool changed = e->code == ERR_CONFLICT;
        err_free(e);
        TRY(check_epoch(in));
        e = flow__try_sources(in->node, row, fetch_from, &(struct fetching){ in, row, ret, NULL });
        if (err_code(e) != ERR_UNAVAILABLE || in->ahead)
                return e;
        if (!flow__data_is_lost(in->node, row))
                return changed ? err_recode(e, ERR_CONFLICT, "the object changed during its copy") : e;
        /* It must keep neither the other versions from being protected nor the rebalance from ending. */
        log_err(LOG_ERROR, "flow", e, "a version of %s/" STR_FMT " has no intact copy; only its metadata record is replicated",
                in->bucket->bck.name, STR_ARG(object_name_of(row->name)));
        return store_stage_lost(in->node->store, &(struct obj_key){ row->bid, row->name }, &row->meta, ret);
}

/* Leaves *ret null if the data is too large to wait for. */
static struct err *obtain(struct installing *in, const struct parcel *row, struct staged **ret)
{
        const struct data_policy *policy = &in->o->data;
        if (row == in->state->rows && in->state->small.p != NULL)
                return stage_small(in, row, ret);
        struct put *put = row == in->state->rows ? flow__staged_take(in->node, in->state->ticket) : NULL;
        if (put != NULL && store_put_size(put) == row->meta.size)
                return store_put_stage(put, &row->meta, false, ret);
        store_put_abort(put);
        if ((*ret = flow__prefetch_take(in->o->prefetched, &row->meta)) != NULL)
                return NULL;
        if (in->o->from == NULL && !policy->complete)
                return err_new(ERR_PRECONDITION, "a version's data is missing here");
        in->fetched_bytes += row->meta.size;
        if (policy->may_defer && !policy->complete && (++in->fetched_rows > LARGE_ROWS || flow__size_is_large(in->fetched_bytes)))
                return NULL;
        struct err *e = fetch_anywhere(in, row, ret);
        if (!in->ahead)
                return e;
        err_free(e);
        return check_epoch(in);
}

static const struct obj_meta *row_with(const struct name_state *state, size_t from, size_t to, const struct obj_meta *m)
{
        for (size_t i = from; i < to; i++)
                if (!state->rows[i].absent && flow__is_same_data(&state->rows[i].meta, m))
                        return &state->rows[i].meta;
        return NULL;
}

/* This node's row of a version that changes places: the head becomes an older version, or the reverse.
 * Two rows never share data, so it must leave its old place. */
static const struct obj_meta *previous_place(const struct installing *in, const struct parcel *row)
{
        if (row != in->state->rows)
                return row_with(in->state, 0, 1, &row->meta) == NULL ? row_with(&in->here, 0, 1, &row->meta) : NULL;
        return row_with(in->state, 1, in->state->n, &row->meta) == NULL ? row_with(&in->here, 1, in->here.n, &row->meta) : NULL;
}

/* `have` is this node's row of the version, or null. */
static struct err *add_data(struct installing *in, const struct parcel *row, const struct obj_meta *have, struct name_row *out)
{
        out->meta.deferred = have != NULL && have->deferred;
        if (!flow__row_has_data(&row->meta) || (have != NULL && !(have->deferred && in->o->data.complete)))
                return NULL;
        struct err *e = obtain(in, row, &out->data);
        out->meta.deferred = out->data == NULL;
        if (err_code(e) != ERR_NO_SPACE || !(in->o->data.may_defer || have != NULL))
                return e;
        in->no_space = err_first(in->no_space, e);
        return NULL;
}

/* ---- rows ---- */

static void add_removal(struct installing *in, const struct parcel *old)
{
        if (!old->absent && !in->merge)
                in->rows[in->n++] = (struct name_row){ .key = old->name, .remove = true };
}

/* `old` is this node's row under the same key, or null. */
static struct err *add_row(struct installing *in, const struct parcel *row, const struct obj_meta *old)
{
        bool head = row == in->state->rows;
        bool equal = !head && old != NULL && stamp_cmp(old->stamp, row->meta.stamp) == 0 && old->backup == in->backup;
        if (equal && !old->deferred)
                return NULL;
        struct name_row *out = &in->rows[in->n++];
        *out = (struct name_row){ .key = row->name, .meta = row->meta };
        out->meta.revision_epoch = in->state->rows[0].meta.revision_epoch;
        out->meta.backup = in->backup;
        out->meta.unconfirmed = head && in->o->unconfirmed;
        out->meta.epoch = head ? in->o->checked : 0;
        const struct obj_meta *have = old != NULL && flow__is_same_data(old, &row->meta) ? old : previous_place(in, row);
        TRY(add_data(in, row, have, out));
        in->n -= equal && out->meta.deferred;
        return NULL;
}

/* Fetches what a lost disk had of the versions that stay. The records are installed even if that fails. */
static void complete_chunks(struct installing *in)
{
        struct store *store = in->node->store;
        for (const struct parcel *old = in->here.rows; old < in->here.rows + in->here.n; old++) {
                const struct parcel row = { .bid = in->bucket->bid, .name = old->name, .meta = old->meta };
                const struct obj_key key = { row.bid, row.name };
                if (row.meta.chunks == 0 || !store_lacks_chunks(store, &key) || row_with(in->state, 0, in->state->n, &row.meta) == NULL)
                        continue;
                struct err *e = store_repair_chunks(store, &key, false);
                if (err_code(e) == ERR_CORRUPT && !in->ahead && flow__data_is_lost(in->node, &row))
                        log_err(LOG_ERROR, "flow", e, "a version of %s/" STR_FMT " has a chunk without an intact copy", in->bucket->bck.name,
                                STR_ARG(object_name_of(row.name)));
                else if (e != NULL)
                        in->no_space = err_first(in->no_space, e->code == ERR_NO_SPACE ? e : err_recode(e, ERR_UNAVAILABLE, "fetch missing chunks"));
        }
}

/* Walks both lists of rows, which are sorted by key. */
static struct err *plan_rows(struct installing *in, struct arena *a)
{
        const struct name_state *state = in->state, *here = &in->here;
        size_t at = 1;
        in->rows = arena_alloc(a, (state->n + here->n) * sizeof(*in->rows));
        if (in->rows == NULL)
                return err_static(ERR_NO_MEMORY);
        if (in->o->data.complete)
                complete_chunks(in);
        TRY(add_row(in, &state->rows[0], &here->rows[0].meta));
        for (size_t i = 1; i < state->n; i++) {
                const struct parcel *row = &state->rows[i], *old = NULL;
                while (at < here->n && str_cmp(here->rows[at].name, row->name) < 0)
                        add_removal(in, &here->rows[at++]);
                if (at < here->n && str_eq(here->rows[at].name, row->name))
                        old = &here->rows[at++];
                if (!row->absent)
                        TRY(add_row(in, row, old != NULL && !old->absent ? &old->meta : NULL));
                else if (old != NULL)
                        add_removal(in, old);
        }
        while (at < here->n)
                add_removal(in, &here->rows[at++]);
        return NULL;
}

/* Reads this node's rows: all of them, or those that a delta lists. */
static struct err *read_here(struct installing *in, const struct bucket *b, struct arena *a)
{
        const struct name_state *state = in->state;
        if (state->whole && !state->flat)
                return flow__local_rows(in->node, b->bid, state->rows[0].name, false, a, &in->here);
        in->here = (struct name_state){ .n = state->n, .rows = arena_zalloc(a, state->n * sizeof(struct parcel)) };
        if (in->here.rows == NULL)
                return err_static(ERR_NO_MEMORY);
        for (size_t i = 0; i < state->n; i++) {
                struct parcel *row = &in->here.rows[i];
                row->name = state->rows[i].name;
                struct err *e = flow__local_row(in->node, b->bid, row->name, a, &row->meta);
                if (err_code(e) == ERR_CORRUPT) /* the store replaces a damaged record */
                        row->meta = (struct obj_meta){ .size = 0 };
                else
                        TRY(e);
                err_free(e);
                row->absent = i > 0 && (row->meta.stamp.hlc == 0 || row->meta.tombstone);
        }
        return NULL;
}

static struct err *replace_result(struct err *e)
{
        return err_code(e) == ERR_PRECONDITION ? err_recode(e, ERR_CONFLICT, "the object changed during its copy") : e;
}

struct err *flow__replica_replace(struct node *n, const struct snapshot *s, uint64_t bid, struct revision expect,
                                  const struct name_row *rows, size_t count)
{
        struct gate_pass pass;
        TRY(flow__enter_epoch(n, s->placement.epoch, &pass));
        return replace_result(flow__end(n, pass, store_name_replace(n->store, bid, expect, rows, count)));
}

static bool changes_nothing(const struct installing *in, int order)
{
        const struct obj_meta *old = &in->here.rows[0].meta, *new = &in->rows[0].meta;
        return order == 0 && in->n == 1 && in->rows[0].data == NULL && old->backup == new->backup &&
               old->unconfirmed == new->unconfirmed && old->deferred == new->deferred;
}

static struct installing installing_of(struct node *n, const struct snapshot *s, const struct bucket *b,
                                       const struct name_state *state, const struct install_options *o)
{
        return (struct installing){ .node = n, .bucket = b, .state = state, .o = o, .epoch = s->placement.epoch,
                                    .purpose = flow__purpose_of(b, o->data),
                                    .backup = !snapshot_owns(s, snapshot_digest(b, state->rows[0].name)) };
}

static void free_data(const struct installing *in)
{
        for (size_t i = 0; i < in->n; i++)
                store_staged_free(in->rows[i].data);
        err_free(in->no_space);
}

struct err *flow__replica_prefetch(struct node *n, const struct snapshot *s, const struct bucket *b,
                                   const struct name_state *state, const struct cluster_member *from, struct prefetch **ret)
{
        AUTO_ARENA struct arena a;
        struct install_options o = { .from = from, .data.complete = true };
        struct installing in = installing_of(n, s, b, state, &o);
        in.ahead = true;
        arena_init(&a, 4096, NAME_ARENA_MAX);
        TRY(read_here(&in, b, &a));
        struct err *e = plan_rows(&in, &a);
        if (e == NULL && (*ret = flow__prefetch_new(in.rows, in.n)) == NULL)
                e = err_static(ERR_NO_MEMORY);
        free_data(&in);
        return e;
}

/* Reading a damaged copy would start its repair, which may wait for this one. */
static struct err *fetch_verified(void *arg, const struct cluster_member *at, const struct parcel *there)
{
        struct fetching *f = arg;
        if (f->verified != at)
                TRY(flow__check_row(f->in->node, at, there->bid, there->name));
        f->verified = at;
        return fetch_from(f, at, there);
}

struct err *flow__replica_refetch(struct node *n, const struct snapshot *s, const struct bucket *b,
                                  const struct parcel *row, struct staged **ret)
{
        const struct install_options o = { .from = NULL };
        /* Data that is not stored here leaves no file behind whose space would be freed. */
        bool adds = row->meta.deferred || store_lacks_chunks(n->store, &(struct obj_key){ row->bid, row->name });
        struct installing in = { .node = n, .bucket = b, .o = &o, .epoch = s->placement.epoch, .replaces = true,
                                 .purpose = adds ? SPACE_FOR_REPAIR : SPACE_FOR_REPLACEMENT };
        return flow__try_sources(n, row, fetch_verified, &(struct fetching){ &in, row, ret, NULL });
}

/* A rebalance shows what repairs and takeovers have brought to this target. */
static void count_received(const struct installing *in)
{
        if (in->o->is_write && !in->o->data.complete)
                return;
        for (size_t i = 0; i < in->n; i++)
                if (in->rows[i].data != NULL) {
                        atomic_fetch_add(&in->node->received.objects, 1);
                        atomic_fetch_add(&in->node->received.bytes, in->rows[i].meta.size);
                }
}

/* One name of a page. */
struct step {
        struct installing in;
        struct flow_install *install;
        struct arena arena;
        struct gate_pass pass;
        struct store_change change;
};

/* Everything before the commit. *ret_writes: the step is inside the gate, and has its change. */
static struct err *plan_step(struct step *step, const struct snapshot *s, bool *ret_writes)
{
        struct installing *in = &step->in;
        const struct name_state *state = in->state;
        const struct bucket *b = in->bucket;
        const struct install_options *o = in->o;
        struct node *n = in->node;
        TRY(read_here(in, b, &step->arena));
        struct revision here = obj_revision(&in->here.rows[0].meta);
        int order = revision_cmp(here, obj_revision(&state->rows[0].meta));
        bool rebuilt = here.epoch == 0 && flow__is_doubtful(n); /* by fsck, possibly from the file of a refused write */
        if (order > 0 && !(rebuilt && state->whole && state->rows[0].meta.revision_epoch == s->placement.epoch))
                return err_new(ERR_CONFLICT, "a newer revision of the object is here");
        if (o->is_write && flow__proves_loss(s, b, state->base, obj_revision(&state->rows[0].meta), here, in->here.rows[0].meta.tombstone))
                return err_new(ERR_PRECONDITION, "a revision is here that the owner did not know");
        if (order < 0 && !state->whole && revision_cmp(here, state->base) != 0)
                return err_new(ERR_PRECONDITION, "the previous revision is missing here");
        in->merge = stamp_cmp(here.stamp, state->rows[0].meta.stamp) == 0 && (o->merge || !flow__is_doubtful(n));
        TRY(plan_rows(in, &step->arena));
        if (changes_nothing(in, order))
                return NULL;
        TRY(flow__enter_epoch(n, in->epoch, &step->pass));
        step->change = (struct store_change){ .kind = STORE_REPLACE, .key = { b->bid, state->rows[0].name }, .revision = here,
                                              .rows = in->rows, .nrows = in->n };
        *ret_writes = true;
        return NULL;
}

/* Takes e. */
static void end_step(struct step *step, struct err *e)
{
        struct installing *in = &step->in;
        if (e == NULL)
                count_received(in);
        if (e == NULL && in->o->data.complete) {
                e = in->no_space;
                in->no_space = NULL;
        }
        free_data(in);
        arena_fini(&step->arena);
        step->install->err = e;
        if (step->install->claim != NULL)
                flow__unclaim(in->node, step->install->claim);
}

static void end_committed(void *node, struct store_change *const *ended, unsigned count)
{
        flow__await_lease_for(node, ended, count);
        for (unsigned i = 0; i < count; i++) {
                struct step *step = CONTAINER_OF(ended[i], struct step, change);
                end_step(step, replace_result(flow__end_now(node, step->pass, step->change.err)));
        }
}

static void install_page(struct node *n, struct flow_install *const *list, struct step *steps, unsigned count)
{
        struct store_change *changes[STORE_PAGE_MAX];
        unsigned writing = 0;
        for (unsigned i = 0; i < count; i++) {
                struct flow_install *x = list[i];
                bool writes = false;
                steps[i] = (struct step){ .in = installing_of(n, x->snap, x->bucket, x->state, x->options), .install = x };
                arena_init(&steps[i].arena, 4096, NAME_ARENA_MAX);
                struct err *e = plan_step(&steps[i], x->snap, &writes);
                if (writes)
                        changes[writing++] = &steps[i].change;
                else
                        end_step(&steps[i], e);
        }
        store_commit_page(n->store, changes, writing, end_committed, n);
}

void flow__replica_install_page(struct node *n, struct flow_install *const *list, unsigned count)
{
        ASSERT(count <= STORE_PAGE_MAX);
        AUTO_FREE struct step *steps = count > 1 ? malloc(count * sizeof(*steps)) : NULL;
        struct step one;
        if (steps != NULL)
                install_page(n, list, steps, count);
        for (unsigned i = 0; steps == NULL && i < count; i++)
                install_page(n, &list[i], &one, 1);
}

struct err *flow__replica_install(struct node *n, const struct snapshot *s, const struct bucket *b,
                                  const struct name_state *state, const struct install_options *o)
{
        struct flow_install x = { .snap = s, .bucket = b, .state = state, .options = o }, *list = &x;
        flow__replica_install_page(n, &list, 1);
        return x.err;
}

struct err *flow__replica_drop(struct node *n, const struct snapshot *s, const struct bucket *b,
                               struct str name, struct revision revision)
{
        AUTO_ARENA struct arena a;
        struct name_state here;
        arena_init(&a, 4096, NAME_ARENA_MAX);
        TRY(flow__local_rows(n, b->bid, name, bucket_versions(&b->props) == VERSIONS_OFF, &a, &here));
        struct name_row *rows = arena_alloc(&a, here.n * sizeof(*rows));
        if (rows == NULL)
                return err_static(ERR_NO_MEMORY);
        if (here.rows[0].meta.stamp.hlc == 0)
                return NULL;
        for (size_t i = 0; i < here.n; i++)
                rows[i] = (struct name_row){ .key = here.rows[i].name, .remove = true };
        rows[0].remove = false;
        rows[0].meta = (struct obj_meta){ .moved = true, .tombstone = here.rows[0].meta.tombstone,
                                          .stamp = revision.stamp, .revision_epoch = revision.epoch };
        flow__baseline_note_drop(n, s, b, name);
        return flow__replica_replace(n, s, b->bid, revision, rows, here.n);
}
