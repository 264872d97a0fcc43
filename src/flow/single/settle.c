/* flow/single/settle.c: rule 2 of docs/design/cluster.md: before the owner of a key acts, it takes over what an earlier
 * owner may have.
 *
 * A record that was confirmed under an epoch is the newest of all that were written up to its begin, and of what this
 * node wrote since. So those who are asked are the owners of the key in the unsettled placements from that epoch on,
 * while they are not clean; nobody of a placement that ended before the bucket was made. They can not change the key any
 * more: their gates for those epochs are closed. All are asked; the largest stamp is the truth. It is installed here, or
 * the record here is confirmed. When nobody has anything, nothing is remembered, and the next one asks again.
 *
 * A write that replaces the object whatever it is needs no answer to be right: its stamp is the larger one. So it does not
 * wait for targets that are down, once no stamp of theirs can be as large; but what is here is not confirmed then, and
 * the version's number and custom pairs go on from what could be reached. A write to a versioned bucket must keep its
 * predecessor, so it never skips a target.
 *
 * Operations on one key that need the same answer share one flight. Fails: UNAVAILABLE when one of those who must be
 * asked is down or does not answer; CONFLICT when what was seen has changed meanwhile: look again. */
#include "flow/single/settle.h"

#include "flow/own/ask.h"
#include "flow/own/begin.h"
#include "flow/own/install.h"
#include "flow/own/owner.h"
#include "flow/single/corrupt.h"
#include "flow/single/release.h"
#include "flow/work.h"
#include "os/backoff.h"
#include "os/clock.h"
#include "store/faults.h"

#define ATTEMPTS 3 /* of asking one target */
/* A target reads the time off its own clock for as long as its last lease runs, and may be a tenth too fast: after so much
 * more than when it was declared down, all its stamps are past. */
#define PAST_NS (3 * NS_PER_SEC)
#define PAST_POLL_NS (200 * NS_PER_MS) /* the target may return before then */

/* ---- who must be asked ---- */

/* The member to be asked in this placement, or null. */
static const struct cluster_member *pending_owner(const struct snapshot *s, const struct placement *p, uint64_t bid,
                                                  uint64_t digest, uint64_t since, const char *except)
{
        int i = p->epoch >= since && placement_concerns(p, bid) ? placement_owner(p, digest) : -1;
        if (i < 0 || !p->pending[i] || (s->target != NULL && strcmp(p->ids[i], s->target->id) == 0) ||
            (except != NULL && strcmp(p->ids[i], except) == 0))
                return NULL;
        return snapshot_member(s, str_of(p->ids[i])); /* null: removed for good */
}

bool flow__others_pending(const struct snapshot *s, uint64_t bid, uint64_t digest, uint64_t since, const char *except)
{
        for (unsigned i = 0; i < s->earlier_count; i++)
                if (pending_owner(s, &s->earlier[i], bid, digest, since, except) != NULL)
                        return true;
        return false;
}

/* ---- one settling ---- */

struct settling {
        struct node *node;
        const struct snapshot *snap;
        uint64_t digest, epoch;
        struct obj_key key;
        enum flow_use use;
        bool discards, versioned;
        bool damaged; /* the transfer has failed as it does for corrupt data */
        int64_t deadline;
        struct arena arena;
        bool here; /* this node has a record: */
        struct obj_meta local;
        const struct cluster_member *asked[CLUSTER_EARLIER_MAX];
        unsigned nasked;
        bool cloud;   /* the cloud has the truth, so a target that is down need not be asked */
        bool partial; /* a previous owner is down and was skipped */
        const struct cluster_member *from; /* it has the newest record; null: no target has one */
        struct parcel newest;
};

static struct err *look_here(struct settling *s)
{
        struct err *e = store_record_to_compare(s->node->store, &s->key, &s->arena, &s->local);
        s->here = e == NULL;
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}

static struct err *ask(struct settling *s, const struct cluster_member *m, struct parcel *ret)
{
        struct backoff retry = { .first_ns = 30 * NS_PER_MS, .max_ns = 90 * NS_PER_MS, .attempts = ATTEMPTS, .deadline_ns = s->deadline };
        struct rpc_peer peer = cluster_peer_of(m);
        for (;;) {
                struct err *e = flow__peer_record(s->node, m, s->key.bid, s->key.name, s->epoch, s->deadline,
                                                  &s->arena, ret);
                if (e == NULL)
                        return NULL;
                if (flow__peer_is_down(s->node, &peer) || !backoff_retry(&retry, &e))
                        return err_recode(e, ERR_UNAVAILABLE, "target %s may hold a newer version", m->target);
        }
}

/* Takes the result of a call to a previous owner. A cloud bucket waits until that target responds or is declared down. */
static struct err *await_failover(const struct settling *s, struct err *e)
{
        if (!s->cloud || err_code(e) != ERR_UNAVAILABLE || clock_mono_ns() + 2 * PAST_POLL_NS >= s->deadline)
                return e;
        clock_sleep_ns(PAST_POLL_NS);
        return err_recode(e, ERR_CONFLICT, "a previous owner has not been declared down yet");
}

/* Goes on without a target that is down. UNAVAILABLE, unless the operation is right whatever that target holds.
 * CONFLICT: it is too early for a cloud bucket; try again. */
static struct err *skip(struct settling *s, const struct cluster_member *m)
{
        int64_t wait_ns = m->handed_over ? -1 : m->down_ns + PAST_NS - cluster_time_ns(s->node->cluster);
        /* A cloud bucket tolerates the failure, so its requests wait instead of failing. */
        if (s->cloud && wait_ns >= 0 && wait_ns + PAST_POLL_NS < s->deadline - clock_mono_ns()) {
                clock_sleep_ns(PAST_POLL_NS);
                return err_new(ERR_CONFLICT, "target %s has just gone down", m->target);
        }
        if ((s->use != FLOW_REPLACES && !s->cloud) || wait_ns >= 0)
                return err_new(ERR_UNAVAILABLE, "target %s is down and may hold a newer version", m->target);
        s->partial = true;
        return NULL;
}

static struct err *ask_one(struct settling *s, const struct cluster_member *m)
{
        struct parcel p;
        for (unsigned i = 0; i < s->nasked; i++)
                if (s->asked[i] == m)
                        return NULL;
        if (s->nasked < ARRAY_LEN(s->asked))
                s->asked[s->nasked++] = m;
        if (!m->up)
                return skip(s, m);
        TRY(await_failover(s, ask(s, m, &p)));
        if (p.absent || p.meta.moved) /* what was moved is at its later owner, who is asked too, or is this node */
                return NULL;
        if (s->from == NULL || stamp_cmp(p.meta.stamp, s->newest.meta.stamp) > 0) {
                s->from = m;
                s->newest = p;
        }
        return NULL;
}

static struct err *ask_all(struct settling *s)
{
        /* A moved marker was confirmed as a record, but its content may have changed elsewhere since. */
        uint64_t since = s->here && !s->local.moved ? s->local.epoch : 0;
        for (unsigned i = 0; i < s->snap->earlier_count; i++) {
                const struct cluster_member *m =
                        pending_owner(s->snap, &s->snap->earlier[i], s->key.bid, s->digest, since, NULL);
                if (m != NULL)
                        TRY(ask_one(s, m));
        }
        return NULL;
}

static struct err *read_reply(void *arg, void *p, size_t n, size_t *ret_n)
{
        if (arg == NULL) { /* a delete marker */
                *ret_n = 0;
                return NULL;
        }
        struct err *e = http_reply_read(arg, p, n, ret_n);
        return e == NULL ? NULL : err_recode(e, ERR_UNAVAILABLE, "the transfer of object data was cut off");
}

static struct err *fetch(struct settling *s, enum space_purpose purpose)
{
        struct rpc_peer peer = cluster_peer_of(s->from);
        AUTO_REPLY struct http_reply *reply = NULL;
        struct parcel_result result;
        struct err *e = NULL;
        if (parcel_content_size(&s->newest) > 0 || (!s->newest.meta.tombstone && !s->newest.meta.marker))
                e = flow__peer_open(s->node, &peer, s->key.bid, s->key.name, s->newest.meta.stamp, &reply);
        s->damaged = !s->cloud && err_code(e) == ERR_CORRUPT;
        TRY(e);
        e = flow__install(s->node, &s->newest, s->epoch, s->partial ? 0 : s->epoch, purpose, read_reply, reply, &result);
        s->damaged = !s->cloud && reply != NULL && err_code(e) == ERR_UNAVAILABLE; /* a sender stops before a bad block */
        TRY(e);
        return result.superseded ? err_static(ERR_CONFLICT) : NULL;
}

static struct err *fetch_for_change(struct settling *s)
{
        struct err *e = fetch(s, SPACE_FOR_CLIENT);
        /* A full node must still delete. The fetched data is removed by that change, or there is no data. */
        if (err_code(e) == ERR_NO_SPACE && (s->newest.meta.size == 0 || (s->discards && !s->versioned))) {
                err_free(e);
                e = fetch(s, SPACE_FOR_REPLACEMENT);
        }
        if (s->damaged && s->discards)
                return flow__take_over_corrupt(s->node, s->snap, s->from, &s->newest, e);
        return await_failover(s, e);
}

/* Where nobody was asked, nobody will be the next time. */
static struct err *confirm(struct settling *s)
{
        if (!s->here || s->local.moved || s->local.epoch == s->epoch || s->partial || s->nasked == 0)
                return NULL;
        struct err *e = store_confirm(s->node->store, &s->key, s->local.stamp, s->epoch);
        return err_code(e) == ERR_PRECONDITION ? err_recode(e, ERR_CONFLICT, "the metadata record changed meanwhile") : e;
}

static bool is_newer(const struct settling *s, struct stamp stamp)
{
        int order = s->here ? stamp_cmp(stamp, s->local.stamp) : 1;
        return order > 0 || (order == 0 && s->local.moved);
}

/* *ret_source: a large content that a reader gets from there. */
static struct err *settle_key(struct settling *s, const struct cluster_member **ret_source)
{
        TRY(look_here(s));
        TRY(ask_all(s));
        if (s->from == NULL || !is_newer(s, s->newest.meta.stamp))
                return confirm(s);
        if (s->use != FLOW_READS || s->partial || s->newest.meta.tombstone || s->newest.meta.size == 0)
                return fetch_for_change(s);
        /* A reader can do without the copy, so reading a bucket must not fill the clients' space. */
        if (s->newest.meta.size <= FLOW_FETCH_MAX) {
                struct err *e = fetch(s, SPACE_FOR_REPAIR);
                if (err_code(e) != ERR_NO_SPACE && !s->damaged) /* a damaged object still has its metadata */
                        return await_failover(s, e);
                err_free(e);
        }
        *ret_source = s->from;
        return NULL;
}

/* Before a change: see release.h. A previous owner that cannot be reached keeps its copy, and the change goes on. Versioned
 * buckets keep theirs too: it is a version that the client still has. */
static struct err *release_older(struct settling *s, const struct bucket *b)
{
        if (s->use == FLOW_READS || s->cloud || bucket_versions(&b->props) != VERSIONS_OFF)
                return NULL;
        TRY(look_here(s));
        for (unsigned i = 0; s->here && !s->local.moved && i < s->snap->earlier_count; i++) {
                const struct cluster_member *m = pending_owner(s->snap, &s->snap->earlier[i], b->bid, s->digest, 0, NULL);
                if (m != NULL && m->up)
                        err_free(flow__release(s->node, m, &s->key, s->local.stamp, s->epoch, s->deadline));
        }
        return NULL;
}

static struct err *settle_alone(struct node *n, struct flow_ownership *o, const struct bucket *b, struct flow_takeover *t)
{
        struct settling s = { .node = n,
                              .snap = o->snap,
                              .digest = o->digest,
                              .epoch = o->snap->placement.epoch,
                              .key = { b->bid, t->key },
                              .use = t->use,
                              .discards = t->discards,
                              .versioned = bucket_versions(&b->props) != VERSIONS_OFF,
                              .deadline = t->deadline,
                              .cloud = bck_is_remote(&b->bck) };
        arena_init(&s.arena, 2048, 0);
        if (s.use == FLOW_REPLACES && s.versioned)
                s.use = FLOW_CHANGES;
        struct err *e = settle_key(&s, &t->source);
        if (e == NULL)
                e = release_older(&s, b);
        o->partial = s.partial;
        arena_fini(&s.arena);
        return e;
}

/* ---- flights ---- */

struct flight {
        struct list link;
        uint64_t bid, epoch;
        struct str name;
        enum flow_use use;
        bool discards, done, partial;
        unsigned users; /* who still looks at it */
        enum err_code code;
        char text[256];
        const struct cluster_member *source; /* of the first one's snapshot */
        const struct snapshot *snap;
};

static struct flight *find_locked(struct flow_stripe *w, uint64_t bid, uint64_t epoch, const struct flow_takeover *t)
{
        LIST_FOREACH(at, &w->flights) {
                struct flight *f = LIST_ENTRY(at, struct flight, link);
                if (f->bid == bid && f->epoch == epoch && f->use == t->use && f->discards == t->discards && str_eq(f->name, t->key))
                        return f;
        }
        return NULL;
}

static void unuse(struct flow_stripe *w, struct flight *f)
{
        mutex_lock(&w->lock);
        bool last = --f->users == 0;
        mutex_unlock(&w->lock);
        if (!last)
                return;
        cluster_unpin(f->snap);
        free(f);
}

static struct err *outcome(const struct flight *f, struct flow_ownership *mine,
                           const struct cluster_member **ret_source)
{
        if (f->code != ERR_NONE)
                return err_new(f->code, "%s", f->text);
        mine->partial = f->partial;
        if (f->source == NULL)
                return NULL;
        *ret_source = snapshot_member(mine->snap, str_of(f->source->id));
        return *ret_source != NULL ? NULL : err_static(ERR_CONFLICT);
}

/* Waits for another's flight, which counts this user. */
static struct err *join(struct flow_stripe *w, struct flight *f, struct flow_ownership *mine, int64_t deadline,
                        const struct cluster_member **ret_source)
{
        mutex_lock(&w->lock);
        bool in_time = true;
        while (!f->done && in_time)
                in_time = cond_wait_until(&w->ended, &w->lock, deadline);
        bool done = f->done;
        mutex_unlock(&w->lock);
        struct err *e = done ? outcome(f, mine, ret_source) :
                               err_new(ERR_UNAVAILABLE, "other targets could not be reached in time");
        unuse(w, f);
        return e;
}

static void land(struct flow_stripe *w, struct flight *f, const struct err *e, bool partial,
                 const struct cluster_member *source)
{
        mutex_lock(&w->lock);
        list_remove(&f->link);
        f->done = true;
        f->code = err_code(e);
        f->partial = partial;
        f->source = source;
        if (e != NULL)
                err_text(e, f->text, sizeof(f->text));
        cond_broadcast(&w->ended);
        mutex_unlock(&w->lock);
        unuse(w, f);
}

struct err *flow__single_take_over(struct node *n, struct flow_ownership *o, const struct bucket *b, struct flow_takeover *t)
{
        struct flow_stripe *w = flow__stripe(n->work, obj_key_digest(&(struct obj_key){ b->bid, t->key }));
        mutex_lock(&w->lock);
        struct flight *f = find_locked(w, b->bid, o->snap->placement.epoch, t);
        if (f != NULL) {
                f->users++;
                mutex_unlock(&w->lock);
                return join(w, f, o, t->deadline, &t->source);
        }
        f = calloc(1, sizeof(*f));
        if (f != NULL) {
                *f = (struct flight){ .bid = b->bid, .epoch = o->snap->placement.epoch, .name = t->key,
                                      .use = t->use, .discards = t->discards, .users = 1, .snap = snapshot_ref(o->snap) };
                list_append(&w->flights, &f->link);
        }
        mutex_unlock(&w->lock);
        if (f == NULL)
                return err_static(ERR_NO_MEMORY);
        struct err *e = settle_alone(n, o, b, t);
        land(w, f, e, o->partial, t->source);
        return e;
}

bool flow__is_settled(struct node *n, const struct snapshot *s, const struct bucket *b, uint64_t digest, const struct obj_meta *head)
{
        (void)n, (void)head;
        return !snapshot_is_unsettled(s, b->bid, digest);
}
