/* flow/changes/record.c: see record.h. The writing side of the change log.
 *
 * An entry gets a name that this target owns, so it is written like any object of its own, and read here in the order
 * of its time. An intent stays in the log if this node dies or cannot tell the outcome; read.c then looks at the
 * object. A log that takes no write refuses no change: the subscriber is told directly.
 *
 * Replication to another site compares the name's versions, so its intent is its whole entry. A change that it cannot log is
 * recorded as a gap. */
#define LOG_FOLDER "flow"
#include "flow/changes/record.h"

#include <stdio.h>

#include "base/log.h"
#include "cluster/replication.h"
#include "flow/changes/gap.h"
#include "flow/crypt/plaintext.h"
#include "flow/object/etag.h"
#include "flow/txn/txn.h"
#include "flow/work.h"
#include "meta/weights.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/fault.h"
#include "os/stop.h"

#define LOG_COPIES 3u
#define NAME_TRIES 64u /* times the number of names among which one is this target's */
#define SLOW_NS (500 * NS_PER_MS) /* shorter than the time from a new replication rule to its comparison */
#define WARN_EVERY_NS (10 * NS_PER_SEC)

/* ---- the log ---- */

void flow_changes_subscribe(struct node *n, const struct change_subscriber *s)
{
        atomic_store(&n->work->subscriber, s);
}

static const struct bucket *log_of(const struct snapshot *s)
{
        return snapshot_bucket_ais(s, STR(CHANGE_LOG_BUCKET));
}

struct err *flow_change_log_create(struct node *n)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bck bck = { .provider = PROVIDER_AIS, .name = CHANGE_LOG_BUCKET };
        struct bucket_props props;
        if (log_of(s) != NULL || !cluster_is_leader(n->cluster))
                return NULL;
        bucket_props_default(s->config, PROVIDER_AIS, &props);
        props.ec.enabled = props.mirror.enabled = props.lru.enabled = props.fast = false;
        props.redundancy = LOG_COPIES;
        struct err *e = cluster_bucket_create(n->cluster, &bck, &props, NULL);
        if (err_code(e) != ERR_BUCKET_EXISTS)
                return e;
        err_free(e);
        return NULL;
}

uint64_t flow_change_log_size(struct node *n)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        struct store_held held = { .objects = 0 };
        if (n->store != NULL && log_of(s) != NULL)
                store_held(n->store, log_of(s)->bid, &held);
        return held.objects;
}

uint32_t flow_change_delete_hash(struct str name, uint64_t version)
{
        return (uint32_t)hash_xxh64(name.p, name.n, version) | 1u << 31;
}

static struct err *choose_key(const struct snapshot *s, struct str queue, const struct change_entry *entry, struct arena *a,
                              struct str *ret)
{
        const struct object_change *c = &entry->change;
        struct stamp made = entry->made;
        char key[CHANGE_QUEUE_MAX + 48], suffix[10] = "";
        if (change_kind_deletes(c->kind) && str_starts(queue, STR(REPLICATION_QUEUE)))
                snprintf(suffix, sizeof(suffix), ".%x", flow_change_delete_hash(c->name, c->version));
        ASSERT(queue.n <= CHANGE_QUEUE_MAX);
        bool owns_any = false;
        for (unsigned i = 0; s->target != NULL && i < s->placement.n; i++)
                owns_any |= strcmp(s->placement.ids[i], s->target->id) == 0;
        for (unsigned i = 0; owns_any && i < NAME_TRIES * s->placement.n * (s->placement.weights != NULL ? WEIGHTS_RATIO_MAX : 1); i++) {
                snprintf(key, sizeof(key), STR_FMT "/%016lx-%x-%x%s", STR_ARG(queue), (unsigned long)made.hlc, made.node, i, suffix);
                if (!snapshot_owns(s, snapshot_digest(log_of(s), str_of(key))))
                        continue;
                *ret = str_arena(a, str_of(key));
                return ret->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
        }
        return err_static(ERR_NOT_OWNER);
}

/* A change that has passed its job's fence is logged, whatever has happened since. */
static struct err *put_bytes(struct node *n, const struct bucket *log, struct str key, struct str bytes)
{
        char cksum[CKSUM_HEX_MAX];
        CAUSE_SCOPE((struct change_cause){ .fence = 0 });
        STOP_SHIELD();
        cksum_of(CKSUM_XXHASH2, bytes.p, bytes.n, cksum);
        struct flow_write w = { .data = flow__memory_source(bytes), .attrs = { .cksum_type = CKSUM_XXHASH2, .cksum = str_of(cksum) } };
        TRY(flow__source_to_put(n, &(struct obj_key){ log->bid, key }, &w.data, SPACE_FOR_CLIENT, &w.put));
        return flow__txn_commit(n, log, key, &w);
}

/* Writes the entry under *key. It gets a new key if it has none, or if that is another target's by now. */
static struct err *put_entry(struct node *n, struct str queue, const struct change_entry *entry, struct arena *a, struct str *key)
{
        AUTO_BUF struct buf bytes = BUF_INIT;
        flow__entry_encode(entry, &bytes);
        TRY(buf_err(&bytes));
        for (unsigned tries = 0;; tries++) {
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
                if (log_of(s) == NULL)
                        return err_static(ERR_NOT_FOUND);
                if (key->p == NULL || !snapshot_owns(s, snapshot_digest(log_of(s), *key)))
                        TRY(choose_key(s, queue, entry, a, key));
                struct err *e = put_bytes(n, log_of(s), *key, buf_str(&bytes));
                if (err_code(e) != ERR_NOT_OWNER || tries == 2)
                        return e;
                err_free(e);
        }
}

/* If this fails, the reader finds that the change was not made. */
static void withdraw(struct node *n, struct str key)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *log = log_of(s);
        struct flow_txn txn;
        if (log == NULL)
                return;
        CAUSE_SCOPE((struct change_cause){ .fence = 0 });
        STOP_SHIELD();
        struct err *e = flow__txn_begin(n, log, key, FLOW_DELETES, NULL, &txn);
        if (e == NULL)
                e = flow__txn_end(&txn, store_delete(n->store, &(struct obj_key){ log->bid, key }, NULL, true));
        err_free(e);
}

/* Takes e, and returns whether it was none. */
static bool succeeded(struct node *n, struct err *e)
{
        int64_t now = clock_mono_ns();
        if (e == NULL)
                return true;
        if (e->code == ERR_NOT_FOUND || now < atomic_load(&n->work->change_warning_ns)) {
                err_free(e);
                return false;
        }
        atomic_store(&n->work->change_warning_ns, now + WARN_EVERY_NS);
        log_err(LOG_WARN, LOG_FOLDER, e, "cannot write to the change log, so events are queued on this node only, and replication compares whole buckets");
        return false;
}

/* ---- changes in progress ---- */

/* A change is counted before it takes its stamps. So a stripe without a count gets only stamps that are later than the
 * clock was, and readers need not lock it. */
static void enter(struct flow_change *c, struct str name)
{
        struct flow_stripe *s = c->stripe = flow__stripe(c->node->work, hash_xxh64(name.p, name.n, 0));
        LOCK_SCOPE(&s->lock);
        atomic_fetch_add(&s->nchanges, 1);
        for (unsigned i = 0; i < c->n; i++)
                c->intents[i] = store_clock_next(c->node->store);
        list_append(&s->changes, &c->link);
}

static void leave(struct flow_change *c)
{
        LOCK_SCOPE(&c->stripe->lock);
        list_remove(&c->link);
        atomic_fetch_sub(&c->stripe->nchanges, 1);
}

uint64_t flow__changes_horizon(struct node *n)
{
        uint64_t oldest = store_clock_now(n->store); /* first: see enter() */
        for (unsigned k = 0; k < FLOW_KEY_LISTS; k++) {
                struct flow_stripe *s = &n->work->stripes[k];
                if (atomic_load(&s->nchanges) == 0)
                        continue;
                LOCK_SCOPE(&s->lock);
                if (!list_empty(&s->changes))
                        oldest = MIN(oldest, LIST_ENTRY(s->changes.next, struct flow_change, link)->intents[0].hlc);
        }
        return oldest;
}

static bool stripe_has_intent(struct flow_stripe *s, struct stamp intent)
{
        LOCK_SCOPE(&s->lock);
        LIST_FOREACH(at, &s->changes) {
                const struct flow_change *c = LIST_ENTRY(at, struct flow_change, link);
                for (unsigned i = 0; i < c->n; i++)
                        if (stamp_cmp(c->intents[i], intent) == 0)
                                return true;
        }
        return false;
}

bool flow__change_in_progress(struct node *n, struct stamp intent)
{
        for (unsigned k = 0; k < FLOW_KEY_LISTS; k++)
                if (atomic_load(&n->work->stripes[k].nchanges) > 0 && stripe_has_intent(&n->work->stripes[k], intent))
                        return true;
        return false;
}

struct err *flow_change_log_append(struct node *n, const struct change_subscription *to, const struct object_change *change)
{
        AUTO_ARENA struct arena a;
        struct stamp made;
        struct flow_change c = { .node = n, .intents = &made, .n = 1 };
        struct str key = STR_NONE;
        arena_init(&a, 256, 0);
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        enter(&c, change->name);
        struct err *e = put_entry(n, to->queue, &(struct change_entry){ false, made, to->detail, *change }, &a, &key);
        leave(&c);
        return e;
}

/* ---- one change ---- */

static bool is_subscribed(struct node *n, const struct snapshot *s, uint64_t bid)
{
        const struct change_subscriber *by = n->work != NULL ? atomic_load(&n->work->subscriber) : NULL;
        return by != NULL && by->watches(by->arg, s, bid);
}

static bool is_replicated(const struct snapshot *s, uint64_t bid, struct str name)
{
        const char *prefix = snapshot_replicated_prefix(s, bid);
        return prefix != NULL && str_starts(name, str_of(prefix));
}

bool flow__is_watched(struct node *n, const struct snapshot *s, const struct bucket *b)
{
        return is_subscribed(n, s, b->bid) || snapshot_replicated_prefix(s, b->bid) != NULL || snapshot_is_replica(s, b->bid);
}

static struct err *check_writable(const struct snapshot *s, const struct bucket *b)
{
        enum change_via via = flow_cause().via;
        char text[192];
        bool replica = snapshot_is_replica(s, b->bid);
        if (!replica && via == VIA_REPLICATION)
                return err_new(ERR_ACCESS, "%s has been promoted, and takes no more changes from its former source", bck_text(&b->bck, text));
        if (replica && via != VIA_REPLICATION && via != VIA_LIFECYCLE)
                return err_new(ERR_ACCESS, "%s is a read-only replica: write to its source, or run orlop replication promote",
                               bck_text(&b->bck, text));
        return NULL;
}

/* Tests kill the process here. */
static void pass_point(const char *name)
{
        if (UNLIKELY(fault_on))
                err_free(fault_point(name));
}

static struct err *subscribe_replication(struct flow_change *c)
{
        char queue[CHANGE_QUEUE_MAX + 1];
        struct change_subscription *to = arena_alloc(&c->arena, (c->n + 1) * sizeof(*to));
        struct str name = str_arena(&c->arena, flow__replication_queue(c->change.bid, queue));
        if (to == NULL || name.p == NULL)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < c->n; i++)
                to[i] = c->to[i];
        to[c->n++] = (struct change_subscription){ .queue = name };
        c->to = to;
        c->replicated = true;
        return NULL;
}

static struct err *subscribe(struct flow_change *c, const struct snapshot *s)
{
        const struct change_subscriber *by = atomic_load(&c->node->work->subscriber);
        if (is_subscribed(c->node, s, c->change.bid))
                TRY(by->match(by->arg, &c->change, &c->arena, &c->to, &c->n));
        if (is_replicated(s, c->change.bid, c->change.name))
                TRY(subscribe_replication(c));
        c->intents = arena_alloc(&c->arena, (c->n + 1) * sizeof(*c->intents));
        c->keys = arena_alloc(&c->arena, (c->n + 1) * sizeof(*c->keys));
        return c->intents != NULL && c->keys != NULL && c->change.bucket.p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

static void finish(struct flow_change *c, const struct err *e, bool made);

struct err *flow__change_begin(struct node *n, const struct bucket *b, struct str name, enum change_kind kind,
                               uint64_t version, struct flow_change *ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        enum change_via via = flow_cause().via;
        *ret = (struct flow_change){ .node = via != VIA_MAINTENANCE ? n : NULL, .change = { .bid = b->bid, .name = name },
                                     .began_ns = clock_mono_coarse_ns(), .epoch = s->placement.epoch };
        if (LIKELY(!flow__is_watched(n, s, b) && via != VIA_REPLICATION) || via == VIA_MAINTENANCE)
                return NULL;
        TRY(flow__check_owner(n, b, name));
        b = flow__bucket_now(s, b);
        TRY(check_writable(s, b));
        arena_init(&ret->arena, 4096, 0);
        ret->change = (struct object_change){ .kind = kind, .cause = flow_cause(), .bid = b->bid, .name = name,
                                              .bucket = str_arena(&ret->arena, str_of(b->bck.name)), .when_ns = date_latest_ns(),
                                              .versioned = bucket_versions(&b->props) != VERSIONS_OFF, .version = version };
        if (via == VIA_REPLICATION)
                ret->change.cause.via = VIA_PLAIN;
        struct err *e = subscribe(ret, s);
        if (e != NULL || ret->n == 0) {
                arena_fini(&ret->arena);
                ret->n = 0;
                return e;
        }
        enter(ret, name);
        bool writable = true;
        for (unsigned i = 0; i < ret->n; i++) {
                const struct change_entry intent = { true, ret->intents[i], ret->to[i].detail, ret->change };
                ret->keys[i] = STR_NONE;
                writable = writable && succeeded(n, put_entry(n, ret->to[i].queue, &intent, &ret->arena, &ret->keys[i]));
                if (!writable)
                        ret->keys[i] = STR_NONE;
        }
        if (ret->replicated && !writable)
                e = flow__gap_mark(n, b->bid, GAP_FOR_CHANGES_NS, 0);
        if (e != NULL) {
                finish(ret, NULL, false);
                ret->n = 0;
                return err_recode(e, ERR_UNAVAILABLE, "the change cannot be recorded for replication");
        }
        pass_point("flow.change.intended");
        return NULL;
}

void flow__change_describe(struct object_change *c, const struct obj_meta *m, struct arena *a)
{
        char etag[FLOW_ETAG_MAX];
        c->version = obj_version_id(m);
        c->sequence = c->kind == CHANGE_WRITE || c->kind == CHANGE_MARKER ? m->born : m->stamp.hlc;
        if (m->marker)
                return;
        c->size = flow_plain_size(m);
        c->etag = str_arena(a, str_of(flow_etag(m, etag)));
}

/* A delete leaves no record. Its number is later than all earlier changes, and earlier than a write that has followed. */
static uint64_t sequence_of_delete(struct flow_change *c)
{
        struct stamp now = store_clock_next(c->node->store);
        struct obj_meta head;
        AUTO_ERR struct err *e = store_head(c->node->store, &(struct obj_key){ c->change.bid, c->change.name }, &c->arena, &head);
        return e == NULL && head.born > c->intents[0].hlc ? MIN(now.hlc, head.born - 1) : now.hlc;
}

static bool is_slow(const struct flow_change *c)
{
        return clock_mono_coarse_ns() - c->began_ns > SLOW_NS;
}

/* After a change that replication has not logged. A slow one may have ended after the comparison that should find it. */
static void note_unlogged(const struct flow_change *c)
{
        if (c->node == NULL || LIKELY(!is_slow(c)))
                return;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c->node->cluster);
        if (is_replicated(s, c->change.bid, c->change.name))
                log_err(LOG_ERROR, LOG_FOLDER, flow__gap_mark(c->node, c->change.bid, 0, 0),
                        "a change may not be replicated: run orlop replication resync");
}

/* Another target that has taken the intent over waits only for a while, so a slow change writes its entry again. So does
 * a change that could not be logged, unless it only adds a version: a comparison deletes nothing without an entry. */
static void finish_replicated(struct flow_change *c)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c->node->cluster);
        unsigned i = c->n - 1;
        const struct change_entry outcome = { false, c->intents[i], STR_NONE, c->change };
        bool moved = is_slow(c) && s->placement.epoch != c->epoch;
        bool adds = c->change.kind == CHANGE_WRITE || c->change.kind == CHANGE_MARKER, logged = c->keys[i].p != NULL;
        if (logged ? moved : !adds)
                logged = succeeded(c->node, put_entry(c->node, c->to[i].queue, &outcome, &c->arena, &c->keys[i]));
        if (!logged)
                note_unlogged(c);
}

static void finish(struct flow_change *c, const struct err *e, bool made)
{
        unsigned subscribed = c->n - c->replicated;
        const struct change_subscriber *by = atomic_load(&c->node->work->subscriber);
        bool uncertain = err_code(e) == ERR_UNAVAILABLE || err_code(e) == ERR_IO || err_code(e) == ERR_TIMEOUT;
        c->change.when_ns = date_latest_ns();
        pass_point("flow.change.committed");
        for (unsigned i = 0; i < subscribed && !uncertain; i++) {
                const struct change_entry outcome = { false, c->intents[i], c->to[i].detail, c->change };
                if (c->keys[i].p == NULL)
                        continue;
                if (!made)
                        withdraw(c->node, c->keys[i]);
                else if (!succeeded(c->node, put_entry(c->node, c->to[i].queue, &outcome, &c->arena, &c->keys[i])))
                        c->keys[i] = STR_NONE;
        }
        if (c->replicated)
                finish_replicated(c);
        else
                note_unlogged(c);
        leave(c);
        atomic_fetch_add(&c->node->work->replication_news, c->replicated);
        for (unsigned i = 0; i < subscribed && made; i++)
                by->logged(&c->to[i], &c->change, c->keys[i].p != NULL);
        arena_fini(&c->arena);
}

struct err *flow__change_end(struct flow_change *c, struct err *e, const struct obj_meta *m)
{
        if (LIKELY(c->n == 0)) {
                note_unlogged(c);
                return e;
        }
        if (e == NULL && m != NULL)
                flow__change_describe(&c->change, m, &c->arena);
        else if (e == NULL)
                c->change.sequence = sequence_of_delete(c);
        finish(c, e, e == NULL);
        return e;
}
