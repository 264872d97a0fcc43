/* flow/site/pending.c: see pending.h.
 *
 * A write is logged before it is acknowledged, and its entry is deleted after it has arrived. So a
 * scan of all queues that begins later finds the write unless it has arrived, or a gap is open.
 * Each target scans only up to its first entry of an ordinary write. */
#include "flow/site/pending.h"

#include "cluster/replication.h"
#include "flow/changes/gap.h"
#include "flow/changes/peek.h"
#include "flow/site/losses.h"
#include "flow/site/sites.h"
#include "flow/site/torn.h"
#include "flow/site/transfer.h"
#include "flow/site/unanswered.h"
#include "flow/site/unfinished.h"
#include "flow/work.h"

/* Targets take the time from the primary's heartbeats. A write that precedes a marker can have a
 * slightly later timestamp at another target. */
#define SKEW_NS ((uint64_t)NS_PER_SEC)
#define NONE ((uint64_t)INT64_MAX)

struct query {
        struct node *node;
        uint64_t bid, epoch;
        struct str prefix;
        uint64_t until; /* later entries do not count; 0: now */
        bool deletes;   /* it is about deletes instead of writes */
};
static const struct rpc_field fields[] = {
        { RPC_FIELD(struct query, "bid", bid) },
        { RPC_FIELD(struct query, "epoch", epoch) },
        { RPC_FIELD(struct query, "until", until) },
        { RPC_FIELD(struct query, "prefix", prefix) },
        { RPC_FIELD(struct query, "deletes", deletes), .optional = true, .yes = "true" },
        { .key = NULL },
};
const struct rpc_spec flow__pending_spec = {
        RPC_SPEC("GET", "/data/replication/pending", struct query, fields),
};

/* ---- one target ---- */

struct scanning {
        const struct query *query;
        struct site_link link;
        const json_t *unanswered;
        uint64_t requeued_until; /* entries until then stand for writes of any age */
        uint64_t until;
        uint64_t oldest[SITE_LAST_MAX + 1]; /* for each rank */
        struct buf *reason;
        json_t *deleting;
        bool degraded; /* see flow__site_check_losses() */
};

/* A sender logs a drop whenever a file is overwritten during its upload. That loses no file, and
 * would starve the markers beside a busy log. */
static bool is_overwrite(const struct site_link *l, const struct changed_name *c)
{
        AUTO_BUF struct buf versions = BUF_INIT;
        if (c->kind != CHANGE_DROP || bucket_versions(&l->bucket->props) != VERSIONS_OFF)
                return false;
        AUTO_ERR struct err *e = flow__versions_of(l->node, l->bucket, c->name, &versions);
        return e == NULL && versions.n > 0;
}

static struct err *visit_entry(void *arg, const struct changed_name *c, bool *ret_enough)
{
        AUTO_BUF struct buf versions = BUF_INIT;
        struct scanning *s = arg;
        struct node *n = s->query->node;
        if (s->query->deletes && c->name.n > 0)
                return is_overwrite(&s->link, c)
                               ? NULL
                               : flow__folders_add(s->deleting, s->link.config, c);
        bool flag = flow__is_unfinished_flag(s->link.config, c->name);
        if (c->name.n > 0 &&
            ((change_kind_deletes(c->kind) && !flag) || !str_starts(c->name, s->query->prefix)))
                return NULL;
        unsigned rank = c->name.n > 0 ? flow__site_order(s->link.config, c->name) : 0;
        /* A write can withdraw a marker later. The entry that restores it has no time of change. */
        if (s->oldest[rank] != NONE || (c->made > s->until && (rank == 0 || c->time != 0)))
                return NULL;
        /* Such an entry stays for half an hour, even if it was a temporary file's. */
        bool held = c->name.n > 0 &&
                    flow__unanswered_until(s->unanswered, c) > cluster_time_ns(n->cluster);
        if (held) {
                AUTO_ERR struct err *e = flow__versions_of(n, s->link.bucket, c->name, &versions);
                if (e == NULL && versions.n == 0)
                        return NULL;
        }
        s->oldest[rank] = c->made > s->requeued_until ? c->made : 0;
        *ret_enough = rank == 0;
        const char *trouble = flow__sites_trouble(n, s->query->bid, c->name);
        buf_clear(s->reason);
        buf_adds(s->reason, c->name.n > 0 ? c->name : STR("an object"));
        buf_printf(
                s->reason, " has not arrived: %s",
                held ? "a request without a response could undo it for up to 30 minutes"
                : trouble != NULL ? trouble
                : flag            ? "its delete waits for earlier writes and commit markers"
                : rank > 0
                        ? "it is a commit marker, which waits for earlier writes and for its folder"
                        : "it is in the backlog");
        return buf_err(s->reason);
}

/* A backlog becomes a gap before it is dropped, and a comparison queues names before it ends. So
 * the scan is complete if no gap was open at any time during it. */
static struct err *scan_queue(struct scanning *s, uint64_t until)
{
        const struct query *q = s->query;
        struct flow_gap first, last;
        char queue[CHANGE_QUEUE_MAX + 1];
        for (size_t i = 0; i < ARRAY_LEN(s->oldest); i++)
                s->oldest[i] = NONE;
        TRY(flow__gap_get(q->node, q->bid, &first));
        s->degraded = flow__log_is_degraded(q->node);
        s->requeued_until = (uint64_t)first.ended_ns;
        s->until = MAX(until, s->requeued_until);
        if (!flow__gap_is_open(&first))
                TRY(flow_change_log_peek(q->node, flow__replication_queue(q->bid, queue),
                                         flow__sites_cursor(q->node, q->bid),
                                         s->link.config->nlast > 0 ? NONE : s->until, visit_entry,
                                         s));
        TRY(flow__site_check_losses(q->node, s->degraded));
        TRY(flow__gap_get(q->node, q->bid, &last));
        if (!flow__gap_is_open(&last) && last.clean_ns == first.clean_ns)
                return NULL;
        const char *trouble = flow__sites_trouble(q->node, q->bid, STR(""));
        s->oldest[0] = 0;
        buf_clear(s->reason);
        buf_adds(s->reason,
                 str_of(trouble != NULL
                                ? trouble
                                : "the whole bucket is being compared with the destination"));
        return buf_err(s->reason);
}

/* Appends {now, degraded, oldest, reason}, and for deletes {deleting, torn} too. */
static struct err *write_share(void *query, struct buf *ret)
{
        const struct query *q = query;
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(q->node->cluster);
        AUTO_JSON json_t *unanswered = NULL, *torn = NULL, *deleting = json_object();
        AUTO_BUF struct buf reason = BUF_INIT;
        AUTO_ARENA struct arena a;
        const struct bucket *b = snapshot_bucket_by_id(snap, q->bid);
        struct scanning s = { .query = q, .reason = &reason, .deleting = deleting };
        struct site_config config;
        struct json_w w;
        arena_init(&a, 4096, 0);
        TRY(flow_site_config(q->node, q->bid, &a, &config));
        if (b == NULL || config.xml.p == NULL || q->node->store == NULL ||
            snap->placement.epoch != q->epoch)
                return err_new(ERR_UNAVAILABLE, "the targets or the replication have just changed");
        TRY(flow__link_init(&s.link, q->node, snap, b, &config, NULL));
        TRY(flow__unanswered_get(&s.link, &unanswered));
        s.unanswered = unanswered;
        uint64_t now = store_clock_next(q->node->store).hlc;
        TRY(scan_queue(&s, q->until != 0 ? q->until : now));
        if (q->deletes) /* a delete is recorded there before it leaves the queue */
                TRY(flow__torn_get(&s.link, &torn));
        AUTO_SNAPSHOT const struct snapshot *after = cluster_pin(q->node->cluster);
        if (after->placement.epoch != q->epoch || snapshot_replicated_prefix(after, q->bid) == NULL)
                return err_new(ERR_UNAVAILABLE,
                               "entries may have left this target during the scan");
        jw_init(&w, ret, false);
        jw_object(&w, NULL);
        jw_uint(&w, "now", now);
        jw_bool(&w, "degraded", s.degraded);
        jw_str(&w, "reason", str_of(buf_cstr(&reason)));
        if (json_object_size(deleting) > 0)
                jw_json(&w, "deleting", deleting);
        if (torn != NULL)
                jw_json(&w, "torn", torn);
        jw_array(&w, "oldest");
        for (size_t i = 0; i < ARRAY_LEN(s.oldest); i++)
                jw_uint(&w, NULL, s.oldest[i]);
        jw_array_end(&w);
        jw_object_end(&w);
        return buf_err(ret);
}

struct err *flow__pending_serve(struct rpc_req *rq)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct query q;
        TRY(RPC_READ(rq, &flow__pending_spec, &q));
        q.node = rq->ctx;
        if (q.node->work == NULL || q.node->work->sites == NULL)
                return err_static(ERR_STARTING);
        TRY(write_share(&q, &b));
        return rpc_reply_bytes(rq, buf_str(&b));
}

/* ---- all targets ---- */

static struct err *gather(struct query q, json_t *shares)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(q.node->cluster);
        AUTO_BUF struct buf target = BUF_INIT;
        q.epoch = s->placement.epoch;
        struct rpc_request rq = { .method = NULL };
        TRY(rpc_prepare(RPC_ARGS(&flow__pending_spec, &q), &target, &rq));
        TRY(flow__sites_gather(q.node, s, &rq, write_share, &q, shares));
        bool complete = s->placement.n > 0;
        for (unsigned i = 0; i < s->placement.n; i++)
                complete = complete && json_is_object(json_array_get(shares, i)) &&
                           site_flag(json_array_get(shares, i), "degraded") ==
                                   site_flag(json_array_get(shares, 0), "degraded");
        return complete ? NULL : err_new(ERR_UNAVAILABLE, "a target has not reported its backlog");
}

/* The time of the oldest entry of a rank. A malformed share gives 0, which holds everything up. */
static uint64_t oldest_of(const json_t *shares, unsigned rank, const json_t **ret_share)
{
        uint64_t oldest = NONE;
        for (size_t i = 0; i < json_array_size(shares); i++) {
                const json_t *share = json_array_get(shares, i);
                uint64_t made = (uint64_t)json_integer_value(
                        json_array_get(json_object_get(share, "oldest"), rank));
                if (made < oldest && ret_share != NULL)
                        *ret_share = share;
                oldest = MIN(oldest, made);
        }
        return oldest;
}

struct err *flow__site_clearance(struct node *n, uint64_t bid, struct site_clearance *ret)
{
        AUTO_JSON json_t *shares = json_array();
        ASSERT(n->store != NULL);
        uint64_t before = store_clock_next(n->store)
                                  .hlc; /* the scans may miss what precedes a later marker */
        TRY(gather((struct query){ .node = n, .bid = bid, .prefix = STR("") }, shares));
        for (unsigned rank = 1; rank <= SITE_LAST_MAX; rank++) {
                before = MIN(before, MAX(oldest_of(shares, rank - 1, NULL), SKEW_NS) - SKEW_NS);
                ret->before[rank] = before;
        }
        return NULL;
}

struct err *flow__site_deletions(struct node *n, uint64_t bid, json_t *deleting, json_t *torn)
{
        AUTO_JSON json_t *shares = json_array();
        TRY(gather((struct query){ .node = n, .bid = bid, .prefix = STR(""), .deletes = true },
                   shares));
        if (oldest_of(shares, 0, NULL) != NONE)
                return err_new(ERR_UNAVAILABLE, "a part of the backlog is unknown");
        for (size_t i = 0; i < json_array_size(shares); i++) {
                const json_t *share = json_array_get(shares, i);
                TRY(flow__folders_merge(deleting, json_object_get(share, "deleting")));
                TRY(flow__folders_merge(torn, json_object_get(share, "torn")));
        }
        return NULL;
}

static struct err *check_replicated(struct node *n, const struct bucket *b, struct str prefix)
{
        AUTO_ARENA struct arena a;
        struct site_config c;
        char text[192];
        arena_init(&a, 4096, 0);
        TRY(flow_site_config(n, b->bid, &a, &c));
        for (unsigned i = 0; i < c.rules.n; i++) {
                const struct s3_replication_rule *rule = &c.rules.rules[i];
                if (rule->enabled &&
                    (str_starts(prefix, rule->prefix) || str_starts(rule->prefix, prefix)))
                        return NULL;
        }
        return err_new(
                ERR_INVALID,
                "%s%s" STR_FMT
                " is not replicated: an administrator can change that with orlop replication set",
                bck_text(&b->bck, text), prefix.n > 0 ? "/" : "", STR_ARG(prefix));
}

struct err *flow_site_arrived(struct node *n, const struct bucket *b, struct str prefix,
                              uint64_t until, struct json_w *w)
{
        AUTO_JSON json_t *shares = json_array();
        const json_t *behind = NULL;
        uint64_t now = 0;
        char text[256];
        TRY(check_replicated(n, b, prefix));
        AUTO_ERR struct err *e = NULL;
        /* A file can queue its marker at a target that has reported already, and then arrive. */
        for (unsigned round = 0; round < 2 && e == NULL && behind == NULL; round++) {
                json_array_clear(shares);
                e = gather(
                        (struct query){
                                .node = n, .bid = b->bid, .prefix = prefix, .until = until },
                        shares);
                for (size_t i = 0; e == NULL && i < json_array_size(shares); i++)
                        now = MAX(now, (uint64_t)site_number(json_array_get(shares, i), "now"));
                until = until != 0 ? until : now;
                for (unsigned rank = 0; behind == NULL && rank <= SITE_LAST_MAX; rank++)
                        (void)oldest_of(shares, rank, &behind);
        }
        jw_object(w, NULL);
        jw_bool(w, "arrived", e == NULL && behind == NULL);
        jw_u64s(w, "until", until);
        if (e != NULL || behind != NULL)
                jw_str(w, "reason",
                       e != NULL ? str_of(err_text(e, text, sizeof(text)))
                                 : site_text(behind, "reason"));
        jw_object_end(w);
        return NULL;
}
