/* flow/read/alone.c: see alone.h.
 *
 * A revision becomes visible only when all holders of its epoch have it. So if this node has been a holder all along
 * and has lost nothing, no visible revision is newer than its record. If the record's own revision is confirmed too,
 * it is the current one. own/owner.c and sync.c make sure that no write leaves such a holder out. */
#include "flow/read/alone.h"

#include "flow/own/begin.h"
#include "flow/replica/calls.h"
#include "flow/replica/choice.h"
#include "flow/replica/confirmed.h"
#include "flow/work.h"
#include "meta/evictable.h"

bool flow_holders_answer(const struct snapshot *s, const struct bucket *b)
{
        return flow__is_replicated(s, b) && !bucket_tracks_reads(b) && !bck_is_hub(&b->bck) &&
               !bck_is_system(&b->bck) && b->coding.id == 0;
}

bool flow__has_all_changes(struct node *n, const struct snapshot *s, const struct bucket *b,
                           uint64_t digest)
{
        return n->store != NULL && s->target != NULL && flow__held_throughout(s, b, digest) &&
               !flow__is_doubtful(n);
}

/* One read. */
struct reading {
        struct node *node;
        const struct snapshot *snap;
        const struct bucket *bucket;
        struct obj_key key;
        uint64_t digest;
};

static bool begin(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name,
                  struct reading *ret)
{
        b = flow__bucket_now(s, b);
        if (n->store == NULL || !flow_holders_answer(s, b) || object_is_older(name))
                return false;
        *ret = (struct reading){ n, s, b, { b->bid, name }, snapshot_digest(b, name) };
        return flow__has_all_changes(n, s, b, ret->digest);
}

/* Called after the record was read. No later epoch had opened by then, and no disk had failed. */
static bool was_newest(const struct reading *r)
{
        AUTO_ERR struct err *e = flow__check_epoch(r->node, r->snap->placement.epoch);
        return e == NULL && !flow__is_doubtful(r->node);
}

static struct replica_report own_report(const struct reading *r, const struct obj_meta *head)
{
        return (struct replica_report){ .target = r->snap->target->id,
                                        .revision = obj_revision(head),
                                        .unconfirmed = head->unconfirmed };
}

static bool is_known_confirmed(const struct reading *r, const struct obj_meta *head)
{
        const struct replica_report own = own_report(r, head);
        ASSERT(!head->tombstone && !head->moved);
        return flow__confirmed_has(r->node->work->confirmed, &r->key, head->stamp) ||
               flow__is_confirmed(r->snap, r->bucket, r->digest, own.revision, &own, 1);
}

/* A target that became a holder after the revision was made knows nothing about it. */
static bool can_tell(const struct reading *r, struct revision revision,
                     const struct cluster_member *m)
{
        return revision.epoch == r->snap->placement.epoch ||
               flow__held_intact_in(r->snap, r->bucket, r->digest, revision.epoch, m->target);
}

/* With three copies, either of the other holders can tell. */
static bool ask_if_confirmed(const struct reading *r, const struct obj_meta *head)
{
        struct replica_report reports[1 + BUCKET_COPIES_MAX] = { own_report(r, head) };
        struct host_choice c;
        unsigned count = 1;
        const char *owner = r->snap->placement.ids[placement_owner(&r->snap->placement, r->digest)];
        flow__choice_of_witness(r->node, r->snap, r->bucket, r->digest, &c);
        for (const struct cluster_member *m; (m = host_choice_next(&c)) != NULL;) {
                bool answered = false;
                struct rpc_request rq = { .ret_answered = &answered };
                ASSERT(count < ARRAY_LEN(reports));
                if (!can_tell(r, reports[0].revision, m)) {
                        host_choice_done(&c, true);
                        continue;
                }
                flow_choice_watch(&c, &rq);
                AUTO_ERR struct err *e =
                        flow__report_at(r->node, r->snap, m, &r->key, rq, &reports[count]);
                host_choice_done(&c, e == NULL || answered);
                count += e == NULL;
                if (e == NULL && flow__is_confirmed(r->snap, r->bucket, r->digest,
                                                    reports[0].revision, reports, count)) {
                        flow__confirmed_add(r->node->work->confirmed, &r->key, head->stamp);
                        return true;
                }
                if (e == NULL && strcmp(m->target, owner) == 0) /* it is there to answer the read */
                        break;
        }
        return false;
}

static bool is_current(const struct reading *r, const struct obj_meta *head, bool may_ask)
{
        return was_newest(r) &&
               (is_known_confirmed(r, head) || (may_ask && ask_if_confirmed(r, head)));
}

static struct content *keep_if_current(const struct reading *r, struct content *c, bool may_ask)
{
        if (c == NULL || is_current(r, content_meta(c), may_ask))
                return c;
        content_unref(c);
        return NULL;
}

struct content *flow_cached_alone(struct node *n, const struct snapshot *s, const struct bucket *b,
                                  struct str name)
{
        struct reading r;
        if (!begin(n, s, b, name, &r))
                return NULL;
        return keep_if_current(&r, store_cached(n->store, &r.key), false);
}

struct content *flow__open_alone(struct node *n, const struct bucket *b, struct str name)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        struct content *c = NULL;
        struct reading r;
        if (!begin(n, s, b, name, &r))
                return NULL;
        AUTO_ERR struct err *e = store_open_object(n->store, &r.key, &c);
        return e == NULL ? keep_if_current(&r, c, true) : NULL;
}

bool flow_head_alone(struct node *n, const struct bucket *b, struct str name, struct arena *a,
                     struct obj_meta *ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        struct reading r;
        if (!begin(n, s, b, name, &r))
                return false;
        AUTO_ERR struct err *e = store_head(n->store, &r.key, a, ret);
        return e == NULL && is_current(&r, ret, true);
}
