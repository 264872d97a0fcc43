/* flow/replica/sync.c: see sync.h.
 *
 * A takeover asks the holders of the unsettled placements, and holders.c picks the highest revision.
 * If all holders of its epoch had that revision, it is used as it is. Otherwise its write may have
 * been cut off: it is then written back under the current epoch, which outranks every other
 * unfinished write for good, and confirmed like a new change. */
#define LOG_FOLDER "flow"
#include "flow/replica/sync.h"

#include "base/log.h"
#include "flow/own/claim.h"
#include "flow/own/gate.h"
#include "flow/replica/calls.h"
#include "flow/replica/grouped.h"
#include "flow/replica/install.h"
#include "flow/replica/predecessor.h"
#include "flow/replica/stage.h"
#include "os/random.h"
#include "store/disks/trust.h"

#define LOCK_WAIT_NS (10 * NS_PER_SEC)
#define LOOK_AGAIN_NS (20 * NS_PER_MS)

/* One attempt on one name. */
struct syncing {
        struct node *node;
        const struct snapshot *snap;
        const struct bucket *bucket;
        struct str name;
        uint64_t digest;
        struct arena arena;
        struct survey survey;
        struct replica_verdict verdict;
        bool deep;                    /* the survey covers the older versions */
        bool may_postpone, postponed; /* a repair ends early if the name turns out to be large */
        bool copied;                  /* a holder that lacked the name or its data has got it */
        struct prefetch *prefetched;  /* deferred data that this node has read without the lock, or null */
        struct http_charge charge;    /* for data that is sent with the state */
};

static void syncing_init(struct syncing *y, struct node *n, const struct snapshot *s, const struct bucket *b,
                         struct str key)
{
        *y = (struct syncing){ .node = n, .snap = s, .bucket = b, .name = object_name_of(key),
                               .digest = snapshot_digest(b, key) };
        arena_init(&y->arena, 4096, NAME_ARENA_MAX);
}

static void syncing_fini(struct syncing *y)
{
        flow__prefetch_free(y->prefetched);
        arena_fini(&y->arena);
        http_budget_release(&y->charge);
}
#define AUTO_SYNCING __attribute__((cleanup(syncing_fini)))

bool flow__replica_is_checked(struct node *n, const struct snapshot *s, const struct bucket *b, uint64_t digest,
                              const struct obj_meta *head)
{
        if (flow__is_doubtful(n))
                return false;
        uint64_t foreign = flow__last_foreign_epoch(s, b, digest);
        return foreign == 0 || (head != NULL && head->epoch > foreign);
}

static bool has_versions(const struct syncing *y)
{
        return bucket_versions(&y->bucket->props) != VERSIONS_OFF;
}

/* Whether a copy must be replaced by the best one. After the loss of a disk, equal revisions may
 * differ in their older versions. */
static bool is_behind(const struct replica_report *r, const struct replica_report *best)
{
        return r == NULL || revision_cmp(r->revision, best->revision) != 0 || r->rows != best->rows;
}

static bool needs_repair(const struct replica_report *r, const struct replica_report *best)
{
        return is_behind(r, best) || r->deferred;
}

static struct err *judge(struct syncing *y, const char *also)
{
        TRY(flow__survey(y->node, y->snap, y->bucket, &y->name, 1, also, y->deep, &y->arena, &y->survey));
        if (!y->deep && y->survey.doubtful && has_versions(y)) {
                y->deep = true;
                TRY(flow__survey(y->node, y->snap, y->bucket, &y->name, 1, also, true, &y->arena, &y->survey));
        }
        /* The reports may show the work of a later epoch, which this snapshot cannot judge. */
        TRY(flow__check_epoch(y->node, y->snap->placement.epoch));
        uint64_t checked = y->survey.reports[0].doubtful ? 0 : y->survey.heads[0].epoch;
        y->verdict = flow__judge(y->snap, y->bucket, y->digest, y->survey.reports, y->survey.targets, checked);
        if (y->verdict.missing != NULL)
                return err_new(ERR_UNAVAILABLE, "target %s, or one of its disks, is unavailable, and no other "
                                                "target is known to have the latest version", y->verdict.missing);
        return NULL;
}

static const struct cluster_member *best_member(const struct syncing *y)
{
        return snapshot_member(y->snap, str_of(y->verdict.best->target));
}

/* Deferring must not leave the data of an unconfirmed write on one target. */
static bool may_defer(const struct syncing *y, const struct sync_request *rq)
{
        const struct replica_report *best = y->verdict.best;
        unsigned complete = 0;
        if (flow__needs_old_slices(y->snap, y->bucket)) /* deferred data cannot be fetched from those */
                return false;
        if (stamp_cmp(rq->made.stamp, best->revision.stamp) == 0)
                return !rq->adds_data;
        for (const struct replica_report *r = y->survey.reports; r < y->survey.reports + y->survey.targets; r++)
                complete += !r->deferred && stamp_cmp(r->revision.stamp, best->revision.stamp) == 0;
        return y->verdict.confirmed || !best->object || complete >= 2;
}

/* Installs the copy of the target `source`, which may be this node, as `revision`. */
static struct err *install_from(struct syncing *y, const struct replica_report *source, struct revision revision,
                                struct install_options o)
{
        AUTO_ARENA struct arena a;
        struct name_state state;
        arena_init(&a, 4096, NAME_ARENA_MAX);
        o.from = source != y->survey.reports ? snapshot_member(y->snap, str_of(source->target)) : NULL;
        o.unconfirmed = !y->verdict.confirmed;
        o.checked = y->snap->placement.epoch;
        if (o.from != NULL)
                TRY(flow__fetch_state(y->node, o.from, y->bucket->bid, y->name, &a, &state));
        else
                TRY(flow__local_rows(y->node, y->bucket->bid, y->name, !has_versions(y), &a, &state));
        if (stamp_cmp(state.rows[0].meta.stamp, revision.stamp) != 0)
                return err_new(ERR_CONFLICT, "the object changed during its takeover");
        state.rows[0].meta.revision_epoch = revision.epoch;
        return flow__replica_install(y->node, y->snap, y->bucket, &state, &o);
}

/* Whether a copy that deserves as much trust as the best one has the same head, but other versions. */
static bool disagrees(const struct replica_report *r, const struct replica_report *best)
{
        return stamp_cmp(r->revision.stamp, best->revision.stamp) == 0 && r->rows != best->rows &&
               (best->doubtful || !r->doubtful);
}

static bool any_disagrees(const struct syncing *y)
{
        for (unsigned i = 0; i < y->survey.targets; i++)
                if (disagrees(&y->survey.reports[i], y->verdict.best))
                        return true;
        return false;
}

/* Makes the best revision the local one, under the current epoch if it is not confirmed. *ret describes the result. */
static struct err *adopt(struct syncing *y, const struct sync_request *rq, struct replica_report *ret)
{
        const struct replica_report *best = y->verdict.best, *own = y->survey.reports;
        struct install_options o = { .data.may_defer = may_defer(y, rq), .merge = disagrees(own, best), .prefetched = y->prefetched };
        struct revision revision = best->revision;
        if (!y->verdict.confirmed)
                revision.epoch = y->snap->placement.epoch;
        *ret = *own;
        if (!is_behind(own, best) && revision_cmp(revision, best->revision) == 0 && !any_disagrees(y))
                return NULL;
        TRY(install_from(y, is_behind(own, best) ? best : own, revision, o));
        y->copied |= is_behind(own, best);
        o.merge = true;
        for (unsigned i = 1; i < y->survey.targets; i++)
                if (disagrees(&y->survey.reports[i], best))
                        TRY(install_from(y, &y->survey.reports[i], revision, o));
        TRY(flow__local_report(y->node, y->bucket->bid, y->name, y->deep, &y->arena, ret, NULL));
        return revision_cmp(ret->revision, revision) == 0 ? NULL : err_new(ERR_CONFLICT, "the mountpaths changed during the copy");
}

/* Such a holder may answer reads as soon as it has any record (read/alone.h), and a late message can replace a placeholder.
 * It lacks at most the name's first write, so its copy does not take long. */
static bool must_get_writes(const struct syncing *y, const struct replica_report *r)
{
        return !r->doubtful && !r->placeholder &&
               flow__held_intact_in(y->snap, y->bucket, y->digest, y->verdict.best->revision.epoch, r->target);
}

/* A placeholder is given only for a revision of an earlier epoch in an unsettled bucket, because only
 * then is a rebalance sure to come across the name. A doubtful target gets none: if its disk returned,
 * the copy there would replace the placeholder, and look current. */
static bool may_wait_for_repair(const struct syncing *y, const struct replica_report *r)
{
        if (r == NULL || r->revision.stamp.hlc != 0 || snapshot_bucket_is_settled(y->snap, y->bucket->bid) ||
            must_get_writes(y, r))
                return false;
        return r->placeholder ||
               (!r->doubtful && y->verdict.best->revision.epoch < y->snap->placement.epoch &&
                flow__local_is_large(y->node, y->bucket->bid, y->name));
}

/* Chooses the holders that go without a copy for now, and gives them placeholders. One other holder
 * always gets a copy, so that no write is acknowledged on one target. */
static struct err *leave_out(struct syncing *y, const struct cluster_member *const *holders, unsigned count, unsigned *ret)
{
        unsigned left_out = 0;
        for (unsigned i = 0; i < count; i++)
                if (may_wait_for_repair(y, flow__report_from(&y->survey, 0, holders[i]->target)))
                        left_out |= 1u << i;
        if (left_out == (1u << count) - 1)
                left_out &= ~1u;
        for (unsigned i = 0; i < count; i++)
                if (left_out & 1u << i && !flow__report_from(&y->survey, 0, holders[i]->target)->placeholder)
                        TRY(flow__send_placeholder(y->node, y->snap, holders[i], y->bucket->bid, y->name,
                                                   y->verdict.best->revision));
        *ret = left_out;
        return NULL;
}

/* Sends the local copy to the current holders that lack it. */
static struct err *spread(struct syncing *y, const struct replica_report *own, const struct sync_request *rq)
{
        const struct cluster_member *holders[BUCKET_COPIES_MAX];
        struct data_policy data = { .complete = rq->ret_left_out == NULL, .may_defer = may_defer(y, rq),
                                    .for_client = rq->for_client };
        unsigned count = 0, all = flow__other_holders(y->snap, y->bucket, y->digest, holders);
        unsigned left_out = 0;
        bool all_lack_data = true;
        struct name_state state;
        if (rq->ret_left_out != NULL) {
                TRY(leave_out(y, holders, all, &left_out));
                *rq->ret_left_out = left_out;
        }
        for (unsigned i = 0; i < all; i++) {
                const struct replica_report *r = flow__report_from(&y->survey, 0, holders[i]->target);
                if (!(left_out & 1u << i) && (data.complete ? needs_repair(r, own) : is_behind(r, own))) {
                        holders[count++] = holders[i];
                        all_lack_data &= r != NULL && (r->deferred || stamp_cmp(r->revision.stamp, own->revision.stamp) != 0);
                }
        }
        if (count == 0)
                return NULL;
        y->copied = true;
        TRY(flow__local_rows(y->node, y->bucket->bid, y->name, !has_versions(y), &y->arena, &state));
        if (revision_cmp(obj_revision(&state.rows[0].meta), own->revision) != 0)
                return err_new(ERR_CONFLICT, "the mountpaths changed during the copy");
        TRY(flow__local_small(y->node, &y->arena, &state));
        state.ticket = stamp_cmp(rq->made.stamp, own->revision.stamp) == 0 ? rq->ticket : rq->prefetch;
        state.base = revision_cmp(rq->made, own->revision) == 0 ? rq->base : own->revision;
        if (data.complete && all_lack_data && state.ticket == 0 &&
            flow__include_file(y->node, y->snap, &y->charge, &y->arena, &state)) {
                struct data_policy grouped = data;
                grouped.grouped = true;
                struct err *e = flow__send_state(y->node, y->snap, &state, grouped, holders, count);
                if (err_code(e) != ERR_NO_MEMORY)
                        return e;
                err_free(e);
                state.small = STR_NONE;
        }
        data.fetch = state.n > 1 || (flow__row_has_data(&state.rows[0].meta) && state.small.p == NULL);
        return flow__send_state(y->node, y->snap, &state, data, holders, count);
}

/* Remembers that the revision is checked and confirmed. If that fails, the next request asks again. */
static void remember(struct syncing *y, struct revision revision)
{
        const struct obj_meta *head = &y->survey.heads[0];
        if (y->verdict.confirmed && !head->unconfirmed &&
            revision_cmp(obj_revision(head), revision) == 0 &&
            (y->survey.reports[0].doubtful || y->survey.reports[0].spared ||
             flow__replica_is_checked(y->node, y->snap, y->bucket, y->digest, head)))
                return;
        err_free(store_name_confirm(y->node->store, &(struct obj_key){ y->bucket->bid, y->name }, revision,
                                    y->snap->placement.epoch));
}

/* The old slices stand in for the owner from before the bucket's conversion. The result is written back,
 * so that it stays whatever that owner has when it returns. */
static struct err *consult_slices(struct syncing *y, const char *also, enum space_purpose purpose)
{
        const struct replica_report *best = y->verdict.best;
        const char *unheard = flow__report_from(&y->survey, 0, y->verdict.old_owner) == NULL ? y->verdict.old_owner : NULL;
        bool restored;
        TRY(y->node->work->predecessor->restore(y->node, y->snap, y->bucket, y->name, unheard, y->survey.reports[0].revision,
                                (best != NULL ? best->revision : REVISION_NONE).stamp, purpose, &restored));
        if (restored)
                TRY(judge(y, also));
        y->verdict.confirmed = false;
        return NULL;
}

/* A write that was made from an outdated copy must not replace what the holders have. */
static struct err *check_base(struct syncing *y, const struct sync_request *rq)
{
        for (unsigned i = 1; i < y->survey.targets; i++) {
                const struct replica_report *r = &y->survey.reports[i];
                if (r->doubtful || !flow__proves_loss(y->snap, y->bucket, rq->base, rq->made, r->revision, r->tombstone) ||
                    revision_cmp(y->survey.reports[0].revision, rq->made) != 0)
                        continue;
                log_warn("target %s has a write of %s/" STR_FMT " that this target has lost; check its disks. "
                         "All of its objects will be compared with their other copies",
                         r->target, y->bucket->bck.name, STR_ARG(y->name));
                TRY(store_doubt(y->node->store));
                TRY(flow__replica_drop(y->node, y->snap, y->bucket, y->name, rq->made));
                return judge(y, rq->also);
        }
        return NULL;
}

/* With `everywhere`, holders get a confirmed revision too. */
static struct err *sync_locked(struct syncing *y, const struct sync_request *rq, bool everywhere, struct revision *ret)
{
        bool repair = rq->ret_left_out == NULL;
        struct replica_report own;
        y->deep = repair && has_versions(y);
        TRY(judge(y, rq->also));
        TRY(check_base(y, rq));
        if (y->verdict.old_owner != NULL)
                TRY(consult_slices(y, rq->also, repair && !rq->for_client ? SPACE_FOR_REPAIR : SPACE_FOR_CLIENT));
        *ret = REVISION_NONE;
        if (y->verdict.best == NULL)
                return NULL;
        TRY(adopt(y, rq, &own));
        *ret = own.revision;
        y->postponed = y->may_postpone && y->prefetched == NULL && own.deferred && flow__local_is_large(y->node, y->bucket->bid, y->name);
        if (y->postponed)
                return NULL;
        y->copied |= own.deferred;
        /* A full owner must not keep the other holders from getting their copies. */
        const struct install_options complete = { .data.complete = true, .prefetched = y->prefetched };
        struct err *incomplete = repair && own.deferred ? install_from(y, y->survey.reports, own.revision, complete) : NULL;
        struct err *e = everywhere || !y->verdict.confirmed ? spread(y, &own, rq) : NULL;
        if (e == NULL)
                remember(y, own.revision);
        return err_first(e, incomplete);
}

/* All holders get the name, unless the request allows placeholders. */
static struct err *lock_and_sync(struct syncing *y, const struct sync_request *rq, int64_t deadline, struct revision *ret)
{
        struct flow_claim claim;
        TRY(flow__claim(y->node, y->bucket->bid, y->name, deadline, &claim));
        struct err *e = sync_locked(y, rq, rq->ret_left_out == NULL, ret);
        flow__unclaim(y->node, &claim);
        return e;
}

static struct err *lock_and_take_over(struct syncing *y, int64_t deadline)
{
        struct revision unused;
        unsigned left_out;
        TRY(cluster_wait_open(y->node->cluster, y->snap->placement.epoch, deadline)); /* a write-back is a change (read/alone.h) */
        return lock_and_sync(y, &(struct sync_request){ .ret_left_out = &left_out }, deadline, &unused);
}

/* Has this node, and the holders that are behind it, read the data that they lack. */
static struct err *prefetch(struct syncing *outer, const char *also, struct staging *staging)
{
        AUTO_SYNCING struct syncing y; /* with its own arena, because a large name can fill one */
        const struct cluster_member *holders[BUCKET_COPIES_MAX];
        struct name_state state;
        syncing_init(&y, outer->node, outer->snap, outer->bucket, outer->name);
        y.deep = has_versions(&y);
        TRY(judge(&y, also));
        if (y.verdict.best == NULL || is_behind(&y.survey.reports[0], y.verdict.best))
                return NULL;
        unsigned all = flow__other_holders(y.snap, y.bucket, y.digest, holders);
        for (unsigned i = 0; i < all; i++) {
                if (!needs_repair(flow__report_from(&y.survey, 0, holders[i]->target), y.verdict.best))
                        continue;
                str_copy(staging->at[staging->n], sizeof(staging->at[0]), str_of(holders[i]->target));
                holders[staging->n++] = holders[i];
        }
        if (staging->n == 0 && !y.survey.reports[0].deferred)
                return NULL;
        TRY(flow__local_rows(y.node, y.bucket->bid, y.name, !has_versions(&y), &y.arena, &state));
        if (state.rows[0].meta.stamp.hlc == 0) /* its disk has just failed */
                return NULL;
        if (y.survey.reports[0].deferred)
                TRY(flow__replica_prefetch(y.node, y.snap, y.bucket, &state, NULL, &outer->prefetched));
        staging->ticket = random_u64() | 1;
        return flow__send_prefetch(y.node, y.snap, &state, staging->ticket, holders, staging->n);
}

/* Every holder's rebalance asks for this, and only one of them must make the holders read the data. */
static struct err *sync_large(struct syncing *y, const char *also, int64_t deadline, struct revision *ret)
{
        struct staging staging = { .ticket = 0 };
        struct flow_claim claim;
        TRY(flow__claim(y->node, y->bucket->bid | BID_COPIES, y->name, deadline, &claim));
        struct err *e = prefetch(y, also, &staging);
        if (e == NULL)
                e = lock_and_sync(y, &(struct sync_request){ .also = also, .prefetch = staging.ticket },
                                  clock_mono_ns() + LOCK_WAIT_NS, ret);
        flow__unstage(y->node, &staging);
        flow__unclaim(y->node, &claim);
        return e;
}

struct err *flow__replica_sync_locked(struct node *n, const struct snapshot *s, const struct bucket *b,
                                      struct str name, const struct sync_request *rq, struct revision *ret)
{
        AUTO_SYNCING struct syncing y;
        syncing_init(&y, n, s, b, name);
        TRY(cluster_wait_open(n->cluster, s->placement.epoch, clock_mono_ns() + LOCK_WAIT_NS));
        return sync_locked(&y, rq, true, ret);
}

struct err *flow__replica_fill_locked(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name)
{
        AUTO_SYNCING struct syncing y;
        const struct cluster_member *holders[BUCKET_COPIES_MAX];
        struct revision unused;
        bool deferred = false;
        syncing_init(&y, n, s, b, name);
        TRY(flow__survey(n, s, b, &y.name, 1, NULL, false, &y.arena, &y.survey));
        unsigned count = flow__other_holders(s, b, y.digest, holders);
        for (unsigned i = 0; i < count; i++) {
                const struct replica_report *r = flow__report_from(&y.survey, 0, holders[i]->target);
                if (r == NULL)
                        return flow__await_failover(err_new(ERR_UNAVAILABLE, "target %s", holders[i]->target));
                deferred |= r->deferred;
        }
        return deferred ? flow__replica_sync_locked(n, s, b, name, &(struct sync_request){ .for_client = true }, &unused) : NULL;
}

/* A caller that has read data ahead holds the claim that sync_large() would take. */
static struct err *sync_owned(struct syncing *y, const char *also, struct revision *ret, bool *ret_copied)
{
        int64_t deadline = clock_mono_ns() + LOCK_WAIT_NS;
        TRY(cluster_wait_open(y->node->cluster, y->snap->placement.epoch, deadline));
        y->may_postpone = true;
        TRY(y->prefetched == NULL && flow__local_is_large(y->node, y->bucket->bid, y->name)
                    ? sync_large(y, also, deadline, ret)
                    : lock_and_sync(y, &(struct sync_request){ .also = also }, deadline, ret));
        y->may_postpone = false;
        if (y->postponed)
                TRY(sync_large(y, also, clock_mono_ns() + LOCK_WAIT_NS, ret));
        if (ret_copied != NULL)
                *ret_copied = y->copied;
        return NULL;
}

struct err *flow__replica_sync(struct node *n, const struct snapshot *s, const struct bucket *b,
                               struct str name, struct revision *ret, bool *ret_copied)
{
        AUTO_SYNCING struct syncing y;
        syncing_init(&y, n, s, b, name);
        const struct obj_key key = { b->bid, y.name };
        int owner = placement_owner(&s->placement, y.digest);
        if (owner < 0)
                return err_new(ERR_UNAVAILABLE, "no target is active");
        if (flow__is_self(s, s->placement.ids[owner]))
                return sync_owned(&y, NULL, ret, ret_copied);
        return flow__offer(n, s, snapshot_member(s, str_of(s->placement.ids[owner])), &key,
                           flow__file_to_offer(n, s, &key), ret, ret_copied);
}

/* Every holder offers the name. The claim lasts until the file has its record, so that it is read only once. */
struct err *flow__replica_take_offer(struct node *n, const struct snapshot *s,
                                     const struct bucket *b, struct str name, const char *from,
                                     uint64_t file, struct revision *ret, bool *ret_copied)
{
        AUTO_SYNCING struct syncing y;
        struct flow_claim claim;
        syncing_init(&y, n, s, b, name);
        const struct obj_key key = { b->bid, y.name };
        if (!flow__wants_file(n, &key, file))
                return sync_owned(&y, from, ret, ret_copied);
        TRY(flow__claim(n, b->bid | BID_COPIES, y.name, clock_mono_ns() + LOCK_WAIT_NS, &claim));
        if (flow__wants_file(n, &key, file))
                y.prefetched = flow__read_file_ahead(n, b, snapshot_member(s, str_of(from)), y.name);
        struct err *e = y.prefetched != NULL ? sync_owned(&y, from, ret, ret_copied) : NULL;
        flow__unclaim(n, &claim);
        return y.prefetched != NULL ? e : sync_owned(&y, from, ret, ret_copied);
}

static bool has_checked_head(struct syncing *y)
{
        struct obj_meta head;
        AUTO_ERR struct err *e = flow__local_row(y->node, y->bucket->bid, y->name, &y->arena, &head);
        return e == NULL && flow__replica_is_checked(y->node, y->snap, y->bucket, y->digest, &head);
}

struct err *flow__replica_take_over(struct node *n, const struct snapshot *s, const struct bucket *b,
                                    struct str key, int64_t deadline, const struct cluster_member **ret_source)
{
        AUTO_SYNCING struct syncing y;
        syncing_init(&y, n, s, b, key);
        if (flow__replica_is_checked(n, s, b, y.digest, NULL) || has_checked_head(&y))
                return NULL;
        TRY(judge(&y, NULL));
        if (y.verdict.old_owner != NULL)
                return lock_and_take_over(&y, deadline);
        const struct replica_report *best = y.verdict.best;
        if (best == NULL)
                return NULL;
        if (y.verdict.confirmed && !is_behind(&y.survey.reports[0], best) && !any_disagrees(&y)) {
                remember(&y, best->revision);
                return NULL;
        }
        bool may_relay = ret_source != NULL && y.verdict.confirmed && best->object && !best->deferred && best != y.survey.reports &&
                         !object_is_older(key) &&
                         y.survey.reports[0].revision.epoch != s->placement.epoch; /* see flow__confirm_relayed() */
        const struct cluster_member *source = best_member(&y);
        struct err *e = NULL;
        if (!may_relay || !flow__size_is_large(best->size)) {
                e = lock_and_take_over(&y, deadline);
                /* A read needs no space here, no working disk, and no disks for mirror copies. */
                bool cannot_store = err_code(e) == ERR_NO_SPACE || err_code(e) == ERR_IO || err_code(e) == ERR_UNAVAILABLE;
                if (!may_relay || !cannot_store)
                        return e;
        }
        err_free(e);
        *ret_source = source;
        return NULL;
}

struct err *flow__replica_own(struct node *n, struct flow_ownership *o, const struct bucket *b, struct flow_takeover *t)
{
        struct err *e = flow__await_disk(n, flow__replica_take_over(n, o->snap, b, t->key, t->deadline, t->use == FLOW_READS ? &t->source : NULL));
        if (err_code(e) != ERR_UNAVAILABLE || !bck_is_remote(&b->bck))
                return e;
        err_free(e);
        o->partial = true; /* the cloud is the witness: readers compare the copy with it */
        return NULL;
}

/* A writer confirms the revision that it finds before it makes the next one. So any later stamp says
 * that the one that was read is confirmed, and a name that is written all the time starves no reader. */
struct err *flow__replica_await(struct node *n, const struct snapshot *s, const struct bucket *b,
                                struct str key, int64_t deadline)
{
        AUTO_SYNCING struct syncing y;
        struct obj_meta seen, head;
        struct flow_claim claim;
        struct revision unused;
        unsigned left_out;
        syncing_init(&y, n, s, b, key);
        TRY(flow__local_row(n, b->bid, y.name, &y.arena, &seen));
        head = seen;
        while (head.unconfirmed && stamp_cmp(head.stamp, seen.stamp) == 0) {
                if (clock_mono_ns() >= deadline)
                        return err_new(ERR_UNAVAILABLE, "the last write of the object has not reached all of its targets yet");
                struct err *busy = flow__claim(n, b->bid, y.name, clock_mono_ns() + LOOK_AGAIN_NS, &claim);
                struct err *e = flow__local_row(n, b->bid, y.name, &y.arena, &head);
                if (busy != NULL) {
                        err_free(busy);
                        TRY(e);
                        continue;
                }
                if (e == NULL && head.unconfirmed)
                        e = cluster_wait_open(n->cluster, s->placement.epoch, deadline);
                if (e == NULL && head.unconfirmed)
                        e = sync_locked(&y, &(struct sync_request){ .ret_left_out = &left_out }, false, &unused);
                flow__unclaim(n, &claim);
                return e;
        }
        return NULL;
}
