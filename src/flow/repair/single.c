/* flow/repair/single.c: rule 4 of docs/design/cluster.md: what is not this target's is sent to its owner, acknowledged,
 * and marked as moved.
 *
 * A pass walks all records; the walk fills batches by owner, up to `workers` threads send them. Small contents travel
 * many in a call, which its receiver commits with one sync; a large one travels alone. What fails stays, is counted, and
 * is met again by the next pass. A newer epoch ends the pass: its sends would be refused. */
#define LOG_FOLDER "flow"
#include "flow/repair/single.h"

#include <stdatomic.h>

#include "base/list.h"
#include "base/log.h"
#include "flow/own/ask.h"
#include "flow/own/begin.h"
#include "flow/own/owner.h"
#include "flow/own/pace.h"
#include "flow/repair/copies.h"
#include "flow/replica/holders.h"
#include "flow/replica/shared.h"
#include "flow/replica/sources.h"
#include "flow/replica/spare.h"
#include "flow/single/corrupt.h"
#include "flow/work.h"
#include "store/chunks.h"
#include "store/names.h"
#include "store/slices.h"
#include "os/clock.h"
#include "os/crew.h"

#define BATCH_ITEMS 256u
#define BATCH_BYTES (1024u * 1024u)
#define ALONE_BYTES (256u * 1024u) /* contents above it travel alone */
#define OWNERS_MAX 1024u
#define LOOKUP_WAIT_NS (2 * NS_PER_SEC)
#define LOOK_AGAIN_NS (50 * NS_PER_MS) /* whether clients are still active */
#define WALK_STEP 4096u            /* records per scan: an open one holds old states */

/* ---- sending some records to one owner ---- */

struct batch {
        struct list link;
        char owner[NODE_ID_MAX + 1]; /* target */
        unsigned count;
        uint64_t bytes;
        struct obj_key keys[BATCH_ITEMS];
        struct arena arena; /* names */
};

static struct batch *batch_new(const char *owner)
{
        struct batch *b = calloc(1, sizeof(*b));
        if (b == NULL)
                return NULL;
        str_copy(b->owner, sizeof(b->owner), str_of(owner));
        arena_init(&b->arena, 8192, 0);
        return b;
}

static void batch_free(struct batch *b)
{
        if (b == NULL)
                return;
        arena_fini(&b->arena);
        free(b);
}

/* Makes one record ready to be sent. False: there is nothing to send any more. */
static struct err *prepare(struct node *n, const struct obj_key *key, struct arena *a, struct flow_sending *ret,
                           bool *ret_any)
{
        struct obj_meta m;
        *ret_any = false;
        struct err *e = store_record_head(n->store, key, a, &m);
        if (err_code(e) == ERR_NOT_FOUND) {
                err_free(e);
                return NULL;
        }
        TRY(e);
        if (m.moved)
                return NULL;
        *ret = (struct flow_sending){ .parcel = { .bid = key->bid, .name = key->name, .meta = m } };
        if (!m.tombstone && !m.marker) {
                struct content *c;
                TRY(store_open_object(n->store, key, &c));
                ret->parcel.meta = *content_meta(c); /* of this very content; lives as long */
                ret->source = flow__content_source(c);
                ret->local = c;
        }
        *ret_any = true;
        return NULL;
}

static void release(struct flow_sending *list, unsigned count)
{
        for (unsigned i = 0; i < count; i++)
                flow_reader_close(list[i].source.reader);
}

struct sent {
        uint64_t objects, bytes, left;
};

/* After the acknowledgement: what became of one. */
static void count_marked(const struct flow_sending *s, struct err *e, struct sent *sum)
{
        if (e == NULL) {
                sum->objects++;
                sum->bytes += s->parcel.no_content ? s->parcel.meta.size : parcel_content_size(&s->parcel);
                return;
        }
        sum->left++;
        if (err_code(e) == ERR_PRECONDITION) /* another record by now: the next pass */
                err_free(e);
        else
                log_err(LOG_WARN, LOG_FOLDER, e, "a moved object could not be marked as moved");
}

/* After the acknowledgement; all together, since a sync is shared by those that are marked at the same time. */
static struct err *mark(struct node *n, const struct flow_sending *list, unsigned count, struct sent *sum)
{
        AUTO_FREE struct store_moved *moved = calloc(count, sizeof(*moved));
        AUTO_FREE struct obj_key *keys = calloc(count, sizeof(*keys));
        unsigned taken = 0;
        if (moved == NULL || keys == NULL)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < count; i++) {
                if (list[i].result.fate != PARCEL_TAKEN)
                        continue;
                keys[taken] = (struct obj_key){ list[i].parcel.bid, list[i].parcel.name };
                moved[taken] = (struct store_moved){ .key = &keys[taken], .stamp = list[i].parcel.meta.stamp };
                taken++;
        }
        store_mark_moved_all(n->store, moved, taken);
        sum->left += count - taken;
        for (unsigned i = 0, k = 0; i < count; i++)
                if (list[i].result.fate == PARCEL_TAKEN)
                        count_marked(&list[i], moved[k++].err, sum);
        return NULL;
}

/* Moves the objects whose data is damaged to the end of the list, and returns the number of the others. */
static unsigned set_damaged_aside(struct node *n, struct flow_sending *list, unsigned count)
{
        for (unsigned i = count; i-- > 0;) {
                const struct flow_sending one = list[i];
                AUTO_ERR struct err *e = store_check(n->store, &(struct obj_key){ one.parcel.bid, one.parcel.name });
                if (err_code(e) == ERR_CORRUPT) {
                        list[i] = list[--count];
                        list[count] = one;
                }
        }
        return count;
}

/* A damaged object cannot be sent. It stays, and counts as left, until a client has deleted or overwritten it. */
static void drop_or_leave(struct node *n, const struct snapshot *s, const char *owner, const struct obj_key *key, struct sent *sum)
{
        const struct cluster_member *m = snapshot_member(s, str_of(owner));
        const struct bucket *b = snapshot_bucket_by_id(s, key->bid);
        struct err *e = m != NULL && m->up ? flow__drop_corrupt(n, m, key) : err_static(ERR_CORRUPT);
        sum->left += e != NULL;
        log_err(LOG_WARN, LOG_FOLDER, e, "%s/" STR_FMT " could not be moved to %s", b != NULL ? b->bck.name : "",
                STR_ARG(object_name_of(key->name)), owner);
}

static struct err *send_prepared(struct node *n, const struct snapshot *s, const char *owner, struct flow_sending *list,
                                 unsigned count, struct sent *sum)
{
        const struct cluster_member *m = snapshot_member(s, str_of(owner));
        if (count == 0)
                return NULL;
        if (m == NULL || !m->up) {
                sum->left += count;
                return NULL;
        }
        struct err *e = flow__peer_send(n, m, s->placement.epoch, list, count);
        unsigned intact = e != NULL && count > 1 ? set_damaged_aside(n, list, count) : count;
        if (count == 1 && err_code(e) == ERR_CORRUPT)
                intact = 0;
        if (intact < count) {
                err_free(e);
                for (unsigned i = intact; i < count; i++)
                        drop_or_leave(n, s, owner, &(struct obj_key){ list[i].parcel.bid, list[i].parcel.name }, sum);
                count = intact;
                if (count == 0)
                        return NULL;
                e = flow__peer_send(n, m, s->placement.epoch, list, count);
        }
        if (err_code(e) == ERR_CONFLICT)
                return e;
        if (e != NULL) {
                log_err(LOG_WARN, LOG_FOLDER, e, "%u objects could not be moved to %s", count, owner);
                sum->left += count;
                return NULL;
        }
        return mark(n, list, count, sum);
}

/* After a change to one copy, a damaged copy cannot be sent. It is dropped when the owner has that record or a newer one.
 * An intact copy stays until the owner has verified its own, and repaired it if necessary. */
static struct err *check_surplus_copy(struct node *n, const struct snapshot *s, const char *owner, const struct obj_key *key)
{
        AUTO_ARENA struct arena a;
        const struct bucket *b = snapshot_bucket_by_id(s, key->bid);
        const struct cluster_member *m = snapshot_member(s, str_of(owner));
        struct obj_meta here;
        struct parcel there;
        arena_init(&a, 4096, 0);
        if (b == NULL || m == NULL || !m->up || !flow__is_losing_copies(s, b))
                return NULL;
        AUTO_ERR struct err *damage = store_check(n->store, key);
        if (damage != NULL && damage->code != ERR_CORRUPT)
                return NULL;
        TRY(store_record_head(n->store, key, &a, &here));
        if (damage == NULL || (here.chunks > 0 && store_lacks_chunks(n->store, key))) { /* the owner may lack other chunks */
                const struct parcel row = { .bid = key->bid, .name = key->name, .meta = here };
                if (flow__row_has_data(&here))
                        TRY_WRAP(flow__verify_holder(n, s, m, &row), "verify the copy that stays");
                return NULL;
        }
        TRY(flow__peer_record(n, m, key->bid, key->name, 0, clock_mono_ns() + LOOKUP_WAIT_NS, &a, &there));
        if (there.absent || there.meta.moved || stamp_cmp(there.meta.stamp, here.stamp) < 0)
                return NULL;
        log_warn("the damaged surplus copy of %s/" STR_FMT " is dropped; a scrub verifies the copy that stays", b->bck.name,
                 STR_ARG(object_name_of(key->name)));
        return store_mark_moved(n->store, key, here.stamp);
}

/* CONFLICT ends the pass; what else fails is counted as left. */
static struct err *send_batch(struct node *n, const struct snapshot *s, const struct batch *b, struct sent *sum)
{
        AUTO_FREE struct flow_sending *list = calloc(b->count, sizeof(*list));
        AUTO_ARENA struct arena a;
        unsigned count = 0;
        arena_init(&a, 16384, (size_t)BATCH_ITEMS * PARCEL_RECORD_MAX);
        if (list == NULL)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < b->count; i++) {
                bool any = false;
                struct err *e = check_surplus_copy(n, s, b->owner, &b->keys[i]);
                if (e == NULL)
                        e = prepare(n, &b->keys[i], &a, &list[count], &any);
                if (err_code(e) == ERR_CORRUPT) {
                        err_free(e);
                        drop_or_leave(n, s, b->owner, &b->keys[i], sum);
                } else if (e != NULL) {
                        log_err(LOG_ERROR, LOG_FOLDER, e, STR_FMT " cannot be moved", STR_ARG(b->keys[i].name));
                        sum->left++;
                } else if (any) {
                        list[count].parcel.no_content = flow__moves_shared(n, &list[count].parcel);
                        count++;
                }
        }
        struct err *e = send_prepared(n, s, b->owner, list, count, sum);
        release(list, count);
        return e;
}

struct err *flow_hand_over(struct node *n, uint64_t bid, struct str name, uint64_t *ret_bytes)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *b = snapshot_bucket_by_id(s, bid);
        *ret_bytes = 0;
        if (n->store == NULL || b == NULL)
                return NULL;
        TRY(flow__check_usable(b));
        if (flow__is_replicated(s, b))
                return object_is_older(name) ? NULL : flow__replica_place(n, s, b, name);
        int i = placement_owner(&s->placement, snapshot_digest(b, name));
        if (i < 0)
                return err_new(ERR_UNAVAILABLE, "no target is active");
        if (s->target != NULL && strcmp(s->placement.ids[i], s->target->id) == 0)
                return NULL;
        struct batch *one = batch_new(s->placement.ids[i]);
        struct sent sum = { 0, 0, 0 };
        if (one == NULL)
                return err_static(ERR_NO_MEMORY);
        one->count = 1;
        one->keys[0] = (struct obj_key){ bid, name };
        struct err *e = send_batch(n, s, one, &sum);
        if (e == NULL && sum.left > 0)
                e = err_new(ERR_UNAVAILABLE, "target %s could not store it", one->owner);
        batch_free(one);
        TRY(e);
        *ret_bytes = sum.bytes;
        return NULL;
}

/* ---- a pass ---- */

struct pass {
        struct node *node;
        const struct snapshot *snap;
        unsigned workers, beside_clients;
        struct crew crew;
        atomic_uint senders;               /* that have begun */
        struct batch *filling[OWNERS_MAX]; /* by index in the placement; the walker's */
        struct mutex lock;   /* RANK_FLOW; guards the rest */
        struct cond changed; /* a batch was queued, or taken */
        struct list queue;   /* struct batch */
        unsigned queued;
        bool no_more;
        struct err *failed;  /* ends the pass */
        struct flow_moved sum;
};

/* Whether this sender pauses for the clients' sake. */
static bool makes_way(struct pass *p, unsigned sender)
{
        return sender >= p->beside_clients && flow_clients_active(p->node);
}

static struct batch *next_batch(struct pass *p, unsigned sender)
{
        LOCK_SCOPE(&p->lock);
        while (p->failed == NULL) {
                if (makes_way(p, sender) && !(p->no_more && list_empty(&p->queue)))
                        cond_wait_until(&p->changed, &p->lock, clock_mono_ns() + LOOK_AGAIN_NS);
                else if (list_empty(&p->queue) && !p->no_more)
                        cond_wait(&p->changed, &p->lock);
                else
                        break;
        }
        if (list_empty(&p->queue) || p->failed != NULL)
                return NULL;
        struct batch *b = LIST_ENTRY(p->queue.next, struct batch, link);
        list_remove(&b->link);
        p->queued--;
        cond_broadcast(&p->changed);
        return b;
}

static void send_queued(void *arg)
{
        struct pass *p = arg;
        unsigned me = atomic_fetch_add(&p->senders, 1);
        struct batch *b;
        while ((b = next_batch(p, me)) != NULL) {
                struct sent sent = { 0, 0, 0 };
                struct err *e = send_batch(p->node, p->snap, b, &sent);
                batch_free(b);
                LOCK_SCOPE(&p->lock);
                p->sum.objects += sent.objects;
                p->sum.bytes += sent.bytes;
                p->sum.left += sent.left;
                p->failed = err_first(p->failed, e);
                if (e != NULL)
                        cond_broadcast(&p->changed);
        }
}

/* Whether the pass may go on; CANCELLED and CONFLICT end it. */
static struct err *may_go_on(struct pass *p, flow_go_on_fn *go_on, void *arg)
{
        struct flow_moved so_far;
        mutex_lock(&p->lock);
        so_far = p->sum;
        bool failed = p->failed != NULL;
        mutex_unlock(&p->lock);
        if (failed)
                return err_static(ERR_CANCELLED); /* the first error is the one that counts */
        AUTO_SNAPSHOT const struct snapshot *now = cluster_pin(p->node->cluster);
        if (now->placement.epoch != p->snap->placement.epoch)
                return err_new(ERR_CONFLICT, "epoch %lu is outdated",
                               (unsigned long)p->snap->placement.epoch);
        return go_on == NULL || go_on(arg, &so_far) ? NULL : err_static(ERR_CANCELLED);
}

/* Hands a batch to the senders; waits while they have enough. Takes it. */
static void enqueue(struct pass *p, struct batch *b)
{
        LOCK_SCOPE(&p->lock);
        while (p->queued >= p->workers && p->failed == NULL)
                cond_wait(&p->changed, &p->lock);
        list_append(&p->queue, &b->link);
        p->queued++;
        cond_broadcast(&p->changed);
}

struct walk {
        struct pass *pass;
        struct repair_step *step;
        flow_go_on_fn *go_on;
        void *arg;
        uint64_t bid;       /* where the next scan begins */
        struct buf after;
        bool ended;
        const struct bucket *bucket; /* of the last record */
};

static struct err *flush_owner(struct walk *w, unsigned owner)
{
        struct batch *b = w->pass->filling[owner];
        if (b == NULL)
                return NULL;
        TRY(may_go_on(w->pass, w->go_on, w->arg));
        w->pass->filling[owner] = NULL;
        enqueue(w->pass, b);
        return NULL;
}

/* Adds a record to its owner's batch. */
static struct err *add(struct walk *w, unsigned owner, const struct obj_key *key, uint64_t bytes)
{
        struct batch **at = &w->pass->filling[owner];
        if (*at != NULL &&
            ((*at)->count == BATCH_ITEMS || (*at)->bytes + bytes > BATCH_BYTES || bytes > ALONE_BYTES))
                TRY(flush_owner(w, owner));
        if (*at == NULL)
                *at = batch_new(w->pass->snap->placement.ids[owner]);
        if (*at == NULL)
                return err_static(ERR_NO_MEMORY);
        struct str name = str_arena(&(*at)->arena, key->name);
        if (name.p == NULL)
                return err_static(ERR_NO_MEMORY);
        (*at)->keys[(*at)->count++] = (struct obj_key){ key->bid, name };
        (*at)->bytes += bytes;
        return bytes > ALONE_BYTES ? flush_owner(w, owner) : NULL;
}

static struct err *visit(struct walk *w, const struct obj_key *key, const struct obj_meta *m)
{
        const struct snapshot *s = w->pass->snap;
        if (m->moved || w->bucket == NULL) /* destroyed */
                return NULL;
        int owner = placement_owner(&s->placement, snapshot_digest(w->bucket, key->name));
        if (owner < 0 || (s->target != NULL && strcmp(s->placement.ids[owner], s->target->id) == 0))
                return NULL;
        return add(w, (unsigned)owner, key, m->tombstone ? 0 : m->size);
}

/* Some thousand records. */
static struct err *walk_some(struct walk *w)
{
        struct scan *sc;
        struct str name;
        struct obj_meta m;
        struct err *e = NULL;
        unsigned seen = 0;
        TRY(store_scan_open_node(w->pass->node->store, w->bid, buf_str(&w->after), &sc));
        w->ended = true;
        while (e == NULL && store_scan_next(sc, false, &name, &m)) {
                struct obj_key key = { store_scan_bid(sc), name };
                if (w->bucket == NULL || w->bucket->bid != key.bid)
                        w->bucket = snapshot_bucket_by_id(w->pass->snap, key.bid);
                if (w->bucket != NULL && (flow__is_replicated(w->pass->snap, w->bucket) || bucket_is_coded(w->bucket))) { /* see flow_code_bucket() */
                        w->bid = key.bid + 1;
                        buf_clear(&w->after);
                        w->ended = false;
                        break;
                }
                e = visit(w, &key, &m);
                if (e == NULL && ++seen == WALK_STEP) {
                        w->bid = key.bid;
                        buf_clear(&w->after);
                        buf_adds(&w->after, name);
                        e = buf_err(&w->after);
                        w->ended = false;
                        break;
                }
        }
        return err_first(e, store_scan_close(sc));
}

static struct err *walk(struct walk *w)
{
        TRY(buf_err(&w->after));
        while (!w->ended) {
                *w->step->position = (struct repair_position){ .phase = PHASE_SINGLE, .bid = w->bid };
                flow__step_advance(w->step, buf_str(&w->after));
                TRY(may_go_on(w->pass, w->go_on, w->arg));
                TRY(walk_some(w));
        }
        for (unsigned i = 0; i < w->pass->snap->placement.n; i++)
                TRY(flush_owner(w, i));
        return NULL;
}

static void pass_fini(struct pass *p)
{
        LIST_FOREACH_SAFE(at, next, &p->queue)
                batch_free(LIST_ENTRY(at, struct batch, link));
        for (unsigned i = 0; i < OWNERS_MAX; i++)
                batch_free(p->filling[i]);
        cond_fini(&p->changed);
        mutex_fini(&p->lock);
}

/* The pass itself; the lock and the list are ready. */
static struct err *run_pass(struct pass *p, struct repair_step *step)
{
        struct walk w = { .pass = p, .step = step, .go_on = step->go_on, .arg = step->arg, .bid = step->position->bid };
        buf_adds(&w.after, step->range.from);
        struct err *e = crew_start(&p->crew, "rebalance", p->workers, send_queued, p);
        p->workers = p->crew.n;
        if (e == NULL)
                e = walk(&w);
        buf_fini(&w.after);
        mutex_lock(&p->lock);
        p->no_more = true;
        /* A pass that ends early does not send what still waits. */
        if (e != NULL && p->failed == NULL) {
                p->failed = e;
                e = NULL;
        }
        cond_broadcast(&p->changed);
        mutex_unlock(&p->lock);
        crew_join(&p->crew);
        err_free(e);
        return p->failed;
}

struct err *flow__single_step(struct repair_step *step)
{
        struct node *n = step->node;
        const struct snapshot *s = step->snap;
        if (s->placement.n > OWNERS_MAX)
                return err_new(ERR_UNSUPPORTED, "more than %u targets", OWNERS_MAX);
        AUTO_FREE struct pass *p = calloc(1, sizeof(*p));
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        p->node = n;
        p->snap = s;
        p->workers = step->workers;
        p->sum = *step->sum;
        p->beside_clients = flow__workers_beside_clients(n, BATCH_BYTES);
        mutex_init(&p->lock, "rebalance", RANK_FLOW);
        cond_init(&p->changed);
        list_init(&p->queue);
        struct err *e = run_pass(p, step);
        *step->sum = p->sum;
        pass_fini(p);
        return e;
}
