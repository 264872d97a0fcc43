/* cluster/member/ask_leader.c: what a member that does not lead asks of the leader: that it is clean, how far the state has come, and
 * documents of other folders; and what the leader asks of the others: that they have seen what it decided. */
#define LOG_FOLDER "cluster"

#include "base/log.h"
#include "cluster/disk_losses.h"
#include "cluster/document.h"
#include "cluster/gateway.h"
#include "cluster/member/doc_batch.h"
#include "cluster/member/member.h"
#include "cluster/state/change_frame.h"
#include "cluster/state/instance.h"
#include "cluster/state/publish.h"
#include "cluster/state/redundancy.h"
#include "cluster/state/stale_caches.h"
#include "cluster/state/weights.h"
#include "cluster/unreachable.h"
#include "meta/weights.h"
#include "os/clock.h"
#include "os/random.h"

#include <stdio.h>
#include <stdlib.h>

#define REPORT_WAIT_NS (2 * NS_PER_SEC) /* a write waits meanwhile */
#define RELAY_WAIT_NS (10 * NS_PER_SEC)
#define REPORT_AGAIN_NS (2 * NS_PER_SEC)
#define SWAP_TRIES_MAX 100
#define SEEN_WAIT_NS (3 * NS_PER_SEC)

static struct err *clean(struct cluster *c, const char *target, uint64_t epoch)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        bool changed;
        TRY(cluster__change_begin(c, &ch));
        TRY(cluster__epochs_clean(&ch.next.epochs, target, epoch, &changed));
        return changed ? cluster__change_commit(&ch) : NULL;
}

static struct err *outdated(uint64_t epoch, const struct snapshot *s)
{
        return err_new(ERR_CONFLICT, "epoch %llu is outdated; the current epoch is %llu", (unsigned long long)epoch,
                       (unsigned long long)s->placement.epoch);
}

/* At the primary: the report becomes part of a later change (rules/batches.h). */
static struct err *gather_report(struct many *m, const char *member, uint64_t epoch)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(m->c);
        if (epoch != s->placement.epoch)
                return outdated(epoch, s);
        LOCK_SCOPE(&m->lease);
        cluster__leases_clean(&m->leases, member, epoch);
        m->duty_kicked = true;
        cond_signal(&m->duty_now);
        return NULL;
}

static struct err *send_report(struct cluster *c, uint64_t epoch)
{
        struct rpc_peer p;
        if (cluster__many_leads(c->many))
                return gather_report(c->many, c->id.member, epoch);
        if (!cluster__leader_peer(c, &p))
                return err_new(ERR_UNAVAILABLE, "no primary is known");
        AUTO_JSON json_t *in = json_pack("{s:I}", "epoch", (json_int_t)epoch);
        return rpc_call_json(c->many->client, &p, "POST", "/cluster/clean", in, clock_mono_ns() + RELAY_WAIT_NS, NULL);
}

/* Only the state tells that a report has taken effect. It is sent again meanwhile, because the next primary does not know it. */
struct err *cluster_report_clean(struct cluster *c, uint64_t epoch)
{
        if (!c->many)
                return clean(c, c->id.target, epoch);
        int64_t began = clock_mono_ns(), again = began + REPORT_AGAIN_NS;
        TRY(send_report(c, epoch));
        for (;;) {
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
                int64_t now = clock_mono_ns();
                if (s->placement.epoch >= epoch && !snapshot_is_pending(s, str_of(c->id.target)))
                        return NULL;
                if (s->placement.epoch > epoch)
                        return outdated(epoch, s);
                if (atomic_load(&c->ending) || now - began > RELAY_WAIT_NS + cluster__batch_report_wait_ns(s->member_count))
                        return err_new(ERR_UNAVAILABLE, "the primary has not recorded that this target's rebalance is complete");
                if (now >= again) {
                        TRY(send_report(c, epoch));
                        again = now + REPORT_AGAIN_NS;
                }
                err_free(cluster__wait_index(c, s->index + 1, again));
        }
}

static struct err *handle_clean(struct rpc_req *rq)
{
        struct many *m = rq->ctx;
        AUTO_JSON json_t *j = NULL;
        if (!cluster__many_leads(m))
                return cluster__not_leader(m, rq);
        TRY(rpc_read_json(rq, &j));
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(m->c);
        const struct cluster_member *x = snapshot_member(s, str_of(rq->peer_id));
        if (!x || !x->target[0])
                return err_new(ERR_INVALID, "%s is not a target", rq->peer_id);
        uint64_t epoch = (uint64_t)json_integer_value(json_object_get(j, "epoch"));
        TRY(gather_report(m, x->id, epoch));
        return rpc_reply_json(rq, json_object());
}

static struct err *renew(struct cluster *c)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        TRY(cluster__change_begin(c, &ch));
        TRY(cluster__redundancy_begin_epoch(&ch.next));
        return cluster__change_commit(&ch);
}

struct err *cluster_renew_epoch(struct cluster *c)
{
        int64_t deadline = clock_mono_ns() + RELAY_WAIT_NS;
        struct rpc_peer p;
        if (c->many == NULL || cluster__many_leads(c->many))
                return renew(c);
        if (!cluster__leader_peer(c, &p))
                return err_new(ERR_UNAVAILABLE, "no primary is known");
        TRY(rpc_call(c->many->client, &p, "POST", "/cluster/new-epoch", STR("{}"), deadline, 0, NULL));
        return cluster_sync(c, deadline);
}

static struct err *handle_new_epoch(struct rpc_req *rq)
{
        struct many *m = rq->ctx;
        AUTO_JSON json_t *unused = NULL;
        if (!cluster__many_leads(m))
                return cluster__not_leader(m, rq);
        TRY(rpc_read_json(rq, &unused));
        TRY(renew(m->c));
        return rpc_reply_json(rq, json_object());
}

/* If the target is this node, the next primary gets the next report. */
static struct err *take_report(struct many *m, const char *reporter, struct str target)
{
        bool self;
        TRY(cluster__exclude(m, reporter, target, &self));
        if (!self)
                return NULL;
        log_warn("node %s cannot write to this node, which therefore hands over the primary role", reporter);
        return cluster__hand_over(m);
}

struct err *cluster_report_unreachable(struct cluster *c, const char *target)
{
        struct rpc_peer p;
        if (c->many != NULL && c->many->gateway != NULL)
                return err_new(ERR_UNSUPPORTED, "a gateway cannot take a target out of service");
        if (c->many != NULL && cluster__many_leads(c->many))
                return take_report(c->many, c->id.member, str_of(target));
        if (c->many == NULL || !cluster__leader_peer(c, &p))
                return err_new(ERR_UNAVAILABLE, "no primary is known");
        AUTO_JSON json_t *in = json_pack("{s:s}", "target", target);
        return rpc_call_json(c->many->client, &p, "POST", "/cluster/unreachable", in, clock_mono_ns() + REPORT_WAIT_NS, NULL);
}

static struct err *handle_unreachable(struct rpc_req *rq)
{
        struct many *m = rq->ctx;
        AUTO_JSON json_t *j = NULL;
        if (!cluster__many_leads(m))
                return cluster__not_leader(m, rq);
        TRY(rpc_read_json(rq, &j));
        TRY(take_report(m, rq->peer_id, json_str(json_object_get(j, "target"))));
        return rpc_reply_json(rq, json_object());
}

static struct err *take_disk_loss(struct cluster *c, const char *member, bool before_start)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        TRY(cluster__change_begin(c, &ch));
        const struct member *x = cluster__state_member(&ch.next, str_of(member));
        if (x == NULL)
                return err_new(ERR_INVALID, "%s is not a target", member);
        TRY(cluster__validate_caches_after(&ch.next, x->m.target, before_start ? LOSS_OF_DISK_BEFORE_START : LOSS_OF_DISK));
        return cluster__change_commit(&ch);
}

static struct err *send_disk_loss(struct cluster *c, bool before_start)
{
        struct rpc_peer p;
        if (cluster__many_leads(c->many))
                return take_disk_loss(c, c->id.member, before_start);
        if (!cluster__leader_peer(c, &p))
                return err_new(ERR_UNAVAILABLE, "no primary is known");
        AUTO_JSON json_t *in = json_pack("{s:b}", "before_start", before_start);
        return rpc_call_json(c->many->client, &p, "POST", "/cluster/disk-lost", in, clock_mono_ns() + REPORT_WAIT_NS, NULL);
}

struct err *cluster_report_disk_losses(struct cluster *c, uint64_t losses)
{
        struct many *m = c->many;
        if (m == NULL)
                return NULL;
        bool known = m->disk_losses_known;
        if (losses != 0 && losses != m->disk_losses)
                TRY(send_disk_loss(c, !known));
        m->disk_losses = losses;
        m->disk_losses_known = true;
        return NULL;
}

static struct err *handle_disk_lost(struct rpc_req *rq)
{
        struct many *m = rq->ctx;
        AUTO_JSON json_t *j = NULL;
        if (!cluster__many_leads(m))
                return cluster__not_leader(m, rq);
        TRY(rpc_read_json(rq, &j));
        TRY(take_disk_loss(m->c, rq->peer_id, json_is_true(json_object_get(j, "before_start"))));
        return rpc_reply_json(rq, json_object());
}

static struct err *take_size(struct cluster *c, const char *member, uint64_t size)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        char text[32];
        TRY(cluster__change_begin(c, &ch));
        struct member *x = cluster__state_member(&ch.next, str_of(member));
        if (x == NULL || size == 0)
                return err_new(ERR_INVALID, "the size of %s cannot be recorded", member);
        uint64_t before = x->m.weight;
        cluster__weight_follow(&ch.next, x, size);
        if (x->m.weight == before)
                return cluster__change_commit(&ch);
        TRY(cluster__state_place(&ch.next, false));
        TRY(cluster__change_commit(&ch));
        log_info("the weight of node %s follows its working disks, which now have %s", member, str_size_text(size, text));
        return NULL;
}

static struct err *send_size(struct cluster *c, uint64_t size)
{
        struct rpc_peer p;
        char target[64];
        if (cluster__many_leads(c->many))
                return take_size(c, c->id.member, size);
        if (!cluster__leader_peer(c, &p))
                return err_new(ERR_UNAVAILABLE, "no primary is known");
        snprintf(target, sizeof(target), "/cluster/size?bytes=%llu", (unsigned long long)size);
        return rpc_call(c->many->client, &p, "POST", target, STR(""), clock_mono_ns() + REPORT_WAIT_NS, 0, NULL);
}

static bool is_new_size(struct cluster *c, uint64_t size)
{
        LOCK_SCOPE(&c->pin);
        const struct member *me = cluster__state_member(&c->state, str_of(c->id.member));
        return me != NULL && !weights_alike(me->size, size);
}

struct err *cluster_report_disks(struct cluster *c, uint64_t disks, uint64_t size)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        if (c->many == NULL || disks == c->many->disks || size == 0 ||
            !cluster_has_lease(c, clock_mono_ns()) || !config_bool(s->config, "rebalance.enabled"))
                return NULL;
        if (is_new_size(c, size)) {
                c->many->disks = 0; /* until a later call finds the size in the state */
                return send_size(c, size);
        }
        c->many->disks = disks;
        return NULL;
}

static struct err *handle_size(struct rpc_req *rq)
{
        struct many *m = rq->ctx;
        uint64_t size;
        if (!cluster__many_leads(m))
                return cluster__not_leader(m, rq);
        TRY(rpc_query_u64(rq, "bytes", 0, &size));
        TRY(take_size(m->c, rq->peer_id, size));
        return rpc_reply_json(rq, json_object());
}

static struct err *fenced_index(struct many *m, int64_t deadline, uint64_t *ret)
{
        TRY(engine_fence(m->engine, deadline));
        *ret = cluster__fed_index(m);
        return NULL;
}

struct err *cluster_sync(struct cluster *c, int64_t deadline_mono_ns)
{
        struct rpc_peer p;
        uint64_t index;
        if (!c->many)
                return NULL;
        if (c->many->await != NULL)
                return c->many->await(c->many, 0, deadline_mono_ns);
        if (cluster__many_leads(c->many)) {
                TRY(fenced_index(c->many, deadline_mono_ns, &index));
        } else {
                AUTO_JSON json_t *out = NULL;
                if (!cluster__leader_peer(c, &p))
                        return err_new(ERR_UNAVAILABLE, "no primary is known");
                struct err *e = rpc_call_json(c->many->client, &p, "GET", "/cluster/index", NULL, deadline_mono_ns, &out);
                if (e)
                        return err_recode(e, ERR_UNAVAILABLE, "request to the primary");
                index = (uint64_t)json_integer_value(json_object_get(out, "index"));
        }
        return cluster__wait_index(c, index, deadline_mono_ns);
}

static struct err *handle_index(struct rpc_req *rq)
{
        struct many *m = rq->ctx;
        uint64_t index;
        if (!cluster__many_leads(m))
                return cluster__not_leader(m, rq);
        TRY(fenced_index(m, clock_mono_ns() + RELAY_WAIT_NS, &index));
        return rpc_reply_json(rq, json_pack("{s:I}", "index", (json_int_t)index));
}

/* ---- documents ---- */

static struct err *relay_change(struct cluster *c, const struct rpc_peer *leader,
                                const char *method, const json_t *in)
{
        int64_t deadline = clock_mono_ns() + RELAY_WAIT_NS;
        AUTO_JSON json_t *out = NULL;
        struct err *e = rpc_call_json(c->many->client, leader, method, "/cluster/doc", in, deadline, &out);
        if (err_code(e) == ERR_IO || err_code(e) == ERR_CLOSED || err_code(e) == ERR_TIMEOUT || err_code(e) == ERR_CANCELLED)
                return err_recode(e, ERR_UNAVAILABLE, "the primary did not respond: the change may or may not have taken effect");
        TRY(e);
        uint64_t index = (uint64_t)json_integer_value(json_object_get(out, "index"));
        return c->many->await != NULL ? c->many->await(c->many, index, deadline) : cluster__wait_index(c, index, deadline);
}

/* `old` null: unconditionally. */
static struct err *relay_doc(struct cluster *c, const struct rpc_peer *leader, struct str key,
                             const struct str *old, struct str body)
{
        AUTO_JSON json_t *in = json_pack("{s:s%, s:s%}", "key", key.p, key.n, "body",
                                         body.p ? body.p : "", body.n);
        if (!in ||
            (old && json_object_set_new(in, "old",
                                        old->p ? json_stringn(old->p, old->n) : json_null()) != 0))
                return err_new(ERR_INVALID, "document \"" STR_FMT "\" is not text", STR_ARG(key));
        return relay_change(c, leader, body.p ? "PUT" : "DELETE", in);
}

struct err *cluster_doc_put(struct cluster *c, struct str key, struct str body)
{
        struct rpc_peer p;
        if (!c->many || cluster__many_leads(c->many) || !cluster__leader_peer(c, &p))
                return cluster__doc_put(c, key, body);
        return relay_doc(c, &p, key, NULL, body);
}

struct err *cluster_doc_swap(struct cluster *c, struct str key, struct str old, struct str body)
{
        struct rpc_peer p;
        if (!c->many || cluster__many_leads(c->many) || !cluster__leader_peer(c, &p))
                return cluster_doc_replace(c, key, old, body);
        struct err *e = relay_doc(c, &p, key, &old, body);
        if (err_code(e) != ERR_CONFLICT)
                return e;
        err_free(e);
        return err_static(ERR_CONFLICT);
}

bool cluster_doc_retry(struct cluster *c, unsigned *tries, struct err **e)
{
        if (*e != err_static(ERR_CONFLICT))
                return false;
        if (++*tries >= SWAP_TRIES_MAX) {
                *e = err_new(ERR_UNAVAILABLE, "too many requests change the same setting at once; nothing was changed, try again");
                return false;
        }
        /* Requests that have lost together must not all start again together. */
        clock_sleep_ns((int64_t)(random_u64() % (*tries * (uint64_t)NS_PER_MS)));
        *e = cluster_is_leader(c) ? NULL : cluster_sync(c, clock_mono_ns() + RELAY_WAIT_NS);
        return *e == NULL;
}

static struct err *check_sender(const struct rpc_req *rq, struct str key)
{
        if (cluster_id_is_gateway(rq->peer_id) && str_starts(key, STR("leave/")))
                return err_new(ERR_FORBIDDEN, "a gateway cannot change the cluster's membership");
        return NULL;
}

static struct err *handle_doc(struct rpc_req *rq)
{
        struct many *m = rq->ctx;
        AUTO_JSON json_t *j = NULL;
        bool removes = rq->http->method == HTTP_DELETE;
        if (!cluster__many_leads(m))
                return cluster__not_leader(m, rq);
        TRY(rpc_read_json(rq, &j));
        const json_t *old = json_object_get(j, "old");
        struct str key = json_str(json_object_get(j, "key")), body = removes ? STR_NONE : json_str(json_object_get(j, "body"));
        TRY(check_sender(rq, key));
        TRY(old ? cluster_doc_replace(m->c, key, json_is_string(old) ? json_str(old) : STR_NONE, body) : cluster__doc_put(m->c, key, body));
        return rpc_reply_json(rq, json_pack("{s:I}", "index", (json_int_t)cluster__fed_index(m)));
}

static struct err *unless_exists(struct err *e)
{
        return e == err_static(ERR_CONFLICT) ? NULL : e;
}

static struct err *add_batch(struct cluster *c, json_t *texts)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        const char *key;
        json_t *text;
        TRY(cluster__change_begin(c, &ch));
        json_object_foreach (texts, key, text)
                TRY(unless_exists(
                        cluster__doc_swap_in(&ch.next, str_of(key), STR_NONE, json_str(text))));
        return cluster__change_commit(&ch);
}

struct err *cluster__doc_batch_add(struct cluster *c, json_t *texts)
{
        struct rpc_peer p;
        if (!c->many || cluster__many_leads(c->many) || !cluster__leader_peer(c, &p))
                return add_batch(c, texts);
        return relay_change(c, &p, "POST", texts);
}

static struct err *handle_doc_batch(struct rpc_req *rq)
{
        struct many *m = rq->ctx;
        AUTO_JSON json_t *texts = NULL;
        const char *key;
        json_t *text;
        if (!cluster__many_leads(m))
                return cluster__not_leader(m, rq);
        TRY(rpc_read_json(rq, &texts));
        json_object_foreach (texts, key, text)
                TRY(check_sender(rq, str_of(key)));
        TRY(add_batch(m->c, texts));
        return rpc_reply_json(rq, json_pack("{s:I}", "index", (json_int_t)cluster__fed_index(m)));
}

/* ---- the leader asks ---- */

void cluster_spread(struct cluster *c, int64_t deadline_mono_ns)
{
        struct many *m = c->many;
        if (!m)
                return;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        AUTO_FREE struct rpc_fan *calls = calloc((size_t)s->member_count + 1, sizeof(*calls));
        char target[64];
        size_t n = 0;
        snprintf(target, sizeof(target), "/cluster/seen?index=%llu", (unsigned long long)s->index);
        for (unsigned i = 0; calls && i < s->member_count; i++)
                if (s->members[i].up && strcmp(s->members[i].id, s->member_id) != 0)
                        calls[n++] = (struct rpc_fan){ .peer = cluster_peer_of(&s->members[i]),
                                                       .rq = { .method = "GET", .target = str_of(target) } };
        if (n > 0)
                rpc_fanout(m->client, calls, n, deadline_mono_ns);
        for (size_t i = 0; i < n; i++) {
                log_err(LOG_DEBUG, LOG_FOLDER, calls[i].err, "node %s may not have the newest cluster metadata yet",
                        calls[i].peer.id);
                buf_fini(&calls[i].body);
        }
}

static struct err *handle_seen(struct rpc_req *rq)
{
        struct many *m = rq->ctx;
        uint64_t index;
        TRY(rpc_query_u64(rq, "index", 0, &index));
        TRY(cluster__wait_index(m->c, index, clock_mono_ns() + SEEN_WAIT_NS));
        return rpc_reply_json(rq, json_object());
}

const struct rpc_route cluster__relay_routes[] = {
        { .method = "POST", .path = "/cluster/clean", .cls = POOL_CONTROL, .handle = handle_clean },
        { .method = "POST",
          .path = "/cluster/new-epoch",
          .cls = POOL_CONTROL,
          .handle = handle_new_epoch },
        { .method = "POST",
          .path = "/cluster/unreachable",
          .cls = POOL_CONTROL,
          .handle = handle_unreachable },
        { .method = "POST",
          .path = "/cluster/disk-lost",
          .cls = POOL_CONTROL,
          .handle = handle_disk_lost },
        { .method = "POST", .path = "/cluster/size", .cls = POOL_CONTROL, .handle = handle_size },
        { .method = "GET", .path = "/cluster/index", .cls = POOL_CONTROL, .handle = handle_index },
        { .method = "PUT", .path = "/cluster/doc", .cls = POOL_CONTROL, .handle = handle_doc },
        { .method = "DELETE", .path = "/cluster/doc", .cls = POOL_CONTROL, .handle = handle_doc },
        { .method = "POST",
          .path = "/cluster/doc",
          .cls = POOL_CONTROL,
          .handle = handle_doc_batch },
        { .method = "GET", .path = "/cluster/seen", .cls = POOL_PEER, .handle = handle_seen },
        { .method = NULL },
};
