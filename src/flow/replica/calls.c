/* flow/replica/calls.c: see calls.h. docs/format/replica.md lists the routes and their parameters. */
#include "flow/replica/calls.h"

#include <limits.h>

#include "flow/own/ask.h"
#include "flow/own/damage.h"
#include "flow/replica/failing.h"
#include "flow/replica/specs.h"
#include "net/rpc_bulk.h"
#include "net/rpc_bulk_wire.h"
#include "store/faults.h"

#define SURVEY_WAIT_NS (2 * NS_PER_SEC) /* for one name; after that the other holders must do */
#define FAILOVER_LOOK_NS (50 * NS_PER_MS)
#define WAIT_NS (10 * NS_PER_SEC)
/* With the time for its items, a page waits less than its readers do (FLOW_WAIT_NS). */
#define PAGE_WAIT_NS (2 * NS_PER_SEC)
/* A holder is silent while it copies data. A call to a target that is declared down ends at once. */
#define COPY_WAIT_NS (3600 * NS_PER_SEC)

unsigned flow__other_holders(const struct snapshot *s, const struct bucket *b, uint64_t digest,
                             const struct cluster_member *ret[static BUCKET_COPIES_MAX])
{
        struct holders h = flow__holders(&s->placement, b, digest);
        unsigned count = 0;
        for (unsigned i = 0; i < h.n; i++)
                if (!flow__is_self(s, s->placement.ids[h.at[i]]))
                        ret[count++] = snapshot_member(s, str_of(s->placement.ids[h.at[i]]));
        return count;
}

struct err *flow__await_failover(struct err *e)
{
        if (err_code(e) != ERR_UNAVAILABLE)
                return e;
        clock_sleep_ns(FAILOVER_LOOK_NS);
        return err_recode(e, ERR_CONFLICT, "a target with a copy does not respond");
}

struct err *flow__await_disk(struct node *n, struct err *e)
{
        if (!flow__is_damage(e) || !store_disk_is_failing(n->store))
                return e;
        clock_sleep_ns(FAILOVER_LOOK_NS);
        return err_recode(e, ERR_CONFLICT, "a disk is failing");
}

static const char *own_id(const struct snapshot *s)
{
        return s->target != NULL ? s->target->id : "";
}

/* ---- surveys ---- */

const struct replica_report *flow__report_from(const struct survey *survey, unsigned i, const char *target)
{
        const struct replica_report *reports = flow__reports(survey, i);
        for (unsigned k = 0; k < survey->targets; k++)
                if (strcmp(reports[k].target, target) == 0)
                        return &reports[k];
        return NULL;
}

/* Returns how many members are to be asked, or UINT_MAX if memory is short. */
static unsigned choose_members(const struct snapshot *s, const struct bucket *b, const struct str *names,
                               unsigned count, const char *also, struct arena *a,
                               const struct cluster_member ***ret)
{
        bool *marked = arena_zalloc(a, s->member_count + 1);
        const struct cluster_member **members = arena_alloc(a, (s->member_count + 1) * sizeof(struct cluster_member *));
        unsigned n = 0;
        if (marked == NULL || members == NULL)
                return UINT_MAX;
        bool all = names[0].n == 0;
        for (unsigned i = 0; i < count && !all; i++)
                flow__mark_holders(s, b, snapshot_digest(b, names[i]), marked);
        for (unsigned i = 0; i < s->member_count; i++) {
                const struct cluster_member *m = &s->members[i];
                bool wanted = marked[i] || all || (also != NULL && strcmp(m->target, also) == 0);
                if (wanted && m->up && m->target[0] != '\0' && !flow__is_self(s, m->target))
                        members[n++] = m;
        }
        *ret = members;
        return n;
}

/* Decodes one target's response into its column of the survey. */
static struct err *take_column(struct survey *survey, unsigned column, const char *target, struct str body)
{
        struct buf_reader in = buf_reader_of(body);
        for (unsigned i = 0; i < survey->names; i++) {
                struct replica_report *r = &flow__reports(survey, i)[column];
                TRY(flow__report_decode(&in, r));
                r->target = target;
        }
        return NULL;
}

static struct err *take_responses(struct survey *survey, const struct cluster_member *const *members,
                                  const struct rpc_fan *calls, unsigned ncalls, struct arena *a)
{
        survey->targets = 1;
        for (unsigned i = 0; i < ncalls; i++)
                survey->targets += calls[i].err == NULL;
        survey->reports = arena_zalloc(a, (size_t)survey->names * survey->targets * sizeof(*survey->reports));
        survey->heads = arena_zalloc(a, survey->names * sizeof(*survey->heads));
        if (survey->reports == NULL || survey->heads == NULL)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0, column = 1; i < ncalls; i++)
                if (calls[i].err == NULL)
                        TRY(take_column(survey, column++, members[i]->target, buf_str(&calls[i].body)));
        return NULL;
}

static void end_calls(struct rpc_fan *calls, unsigned count)
{
        for (unsigned i = 0; i < count; i++) {
                err_free(calls[i].err);
                buf_fini(&calls[i].body);
        }
}

struct err *flow__survey(struct node *n, const struct snapshot *s, const struct bucket *b,
                         const struct str *names, unsigned count, const char *also, bool deep,
                         struct arena *a, struct survey *ret)
{
        AUTO_BUF struct buf target = BUF_INIT, body = BUF_INIT;
        const struct cluster_member **members = NULL;
        struct survey survey = { .names = count };
        ASSERT(count > 0 && count <= SURVEY_NAMES_MAX);
        unsigned ncalls = choose_members(s, b, names, count, also, a, &members);
        struct rpc_fan *calls = ncalls != UINT_MAX ? arena_zalloc(a, (ncalls + 1) * sizeof(*calls)) : NULL;
        if (calls == NULL)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < count; i++)
                buf_add_lstr(&body, names[i]);
        TRY(buf_err(&body));
        const struct survey_args q = { .bid = b->bid, .epoch = s->placement.epoch, .has_deep = true, .deep = deep };
        struct rpc_request rq = { .body = buf_str(&body) };
        TRY(rpc_prepare(RPC_ARGS(&flow__survey_spec, &q), &target, &rq));
        for (unsigned i = 0; i < ncalls; i++) {
                calls[i].peer = cluster_peer_of(members[i]);
                calls[i].rq = rq;
        }
        if (ncalls > 0)
                rpc_bulk_fanout(cluster_rpc(n->cluster), calls, ncalls,
                                clock_mono_ns() + (count == 1 && !deep ? SURVEY_WAIT_NS : WAIT_NS));
        struct err *e = take_responses(&survey, members, calls, ncalls, a);
        end_calls(calls, ncalls);
        TRY(e);
        for (unsigned i = 0; i < count; i++) {
                struct replica_report *reports = flow__reports(&survey, i);
                if (n->store != NULL)
                        TRY(flow__local_report(n, b->bid, names[i], deep, a, &reports[0], &survey.heads[i]));
                reports[0].target = own_id(s);
                for (unsigned k = 0; k < survey.targets; k++)
                        survey.doubtful |= reports[k].doubtful || reports[k].spared;
        }
        *ret = survey;
        return NULL;
}

struct err *flow__report_at(struct node *n, const struct snapshot *s, const struct cluster_member *at,
                            const struct obj_key *key, struct rpc_request rq, struct replica_report *ret)
{
        AUTO_BUF struct buf name = BUF_INIT, response = BUF_INIT;
        const struct survey_args q = { .bid = key->bid, .epoch = s->placement.epoch };
        buf_add_lstr(&name, key->name);
        TRY(buf_err(&name));
        rq.body = buf_str(&name);
        TRY(flow__call(n, at, RPC_ARGS(&flow__survey_spec, &q), rq, &response));
        struct buf_reader in = buf_reader_of(buf_str(&response));
        TRY(flow__report_decode(&in, ret));
        ret->target = at->target;
        return NULL;
}

/* ---- states ---- */

struct err *flow__fetch_state(struct node *n, const struct cluster_member *from, uint64_t bid,
                              struct str name, struct arena *a, struct name_state *ret)
{
        AUTO_BUF struct buf target = BUF_INIT, body = BUF_INIT;
        struct rpc_peer peer = cluster_peer_of(from);
        const struct obj_key key = { bid, name };
        struct rpc_request rq = { .max = NAME_STATE_MAX };
        TRY(flow__prepare(n, RPC_ARGS(&flow__name_spec, &key), &target, &rq));
        TRY(flow__peer_err(rpc_bulk_call(cluster_rpc(n->cluster), &peer, &rq, &body), from->target));
        struct str bytes = str_arena(a, buf_str(&body));
        if (bytes.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(flow__name_state_decode(bytes, a, ret));
        if (!ret->whole || ret->rows[0].bid != bid || !str_eq(ret->rows[0].name, name))
                return err_new(ERR_UNAVAILABLE, "target %s responded with another object", from->target);
        return NULL;
}

struct err *flow__check_row(struct node *n, const struct cluster_member *at, uint64_t bid,
                            struct str key)
{
        const struct obj_key row = { bid, key };
        const struct rpc_request rq = { .idle_timeout_ns = COPY_WAIT_NS };
        return flow__peer_err(flow__call(n, at, RPC_ARGS(&flow__check_spec, &row), rq, NULL), at->target);
}

static size_t file_bytes(struct node *n, const struct name_state *state)
{
        return state->small.n > store_small_max(n->store) ? state->small.n : 0;
}

static struct err *send_to_holders(struct node *n, struct rpc_args args, const struct name_state *state, int64_t wait_ns,
                                   bool shared, const struct cluster_member *const *to, unsigned count)
{
        AUTO_BUF struct buf target = BUF_INIT, body = BUF_INIT;
        struct rpc_fan calls[BUCKET_COPIES_MAX] = { { .stream = false } };
        if (count == 0)
                return NULL;
        flow__name_state_encode(state, &body);
        TRY(buf_err(&body));
        if (body.n > NAME_STATE_MAX)
                return err_new(ERR_TOO_LARGE, "the %zu versions of this object are too many to replicate", state->n);
        struct rpc_request rq = { .body = buf_str(&body), .idle_timeout_ns = wait_ns };
        TRY(flow__prepare(n, args, &target, &rq));
        for (unsigned i = 0; i < count; i++) {
                calls[i].peer = cluster_peer_of(to[i]);
                calls[i].rq = rq;
        }
        if (!shared) {
                rpc_bulk_suspend();
                rpc_fanout(cluster_rpc(n->cluster), calls, count, 0);
                rpc_bulk_resume();
        } else {
                rpc_bulk_fanout_file(cluster_rpc(n->cluster), calls, count, file_bytes(n, state));
        }
        struct err *e = NULL;
        for (unsigned i = 0; i < count; i++) {
                if (calls[i].err == NULL && state->small.p != NULL)
                        stat_sent(&n->stats, state->small.n);
                e = err_first(e, flow__write_result(n, calls[i].err, to[i]->target));
                calls[i].err = NULL;
        }
        end_calls(calls, count);
        return flow__await_failover(e);
}

struct err *flow__send_state(struct node *n, const struct snapshot *s, const struct name_state *state,
                             struct data_policy data, const struct cluster_member *const *to, unsigned count)
{
        const struct update_args q = { s->placement.epoch, str_of(own_id(s)), cluster_time_ns(n->cluster), data.complete, data.may_defer,
                                       data.for_client };
        const struct rpc_spec *spec = data.fetch ? &flow__copy_spec : &flow__update_spec;
        bool syncs_file = data.fetch || state->ticket != 0 || file_bytes(n, state) > 0;
        return send_to_holders(n, RPC_ARGS(spec, &q), state, syncs_file ? COPY_WAIT_NS : WAIT_NS,
                               !syncs_file || data.grouped, to, count);
}

/* Returns the number of calls. An update that is too large for a shared call gets none. */
static unsigned add_calls(struct node *n, const struct flow_update *u, struct rpc_request rq,
                          struct buf *body, struct rpc_fan *calls, struct rpc_bulk_insert *inserts)
{
        struct rpc_bulk_insert data = { .data = u->state.small };
        flow__name_state_encode_around(&u->state, body, &data.at);
        rq.body = buf_str(body);
        if (body->bad ||
            rq.target.n + rq.body.n + data.data.n - file_bytes(n, &u->state) > RPC_BULK_ITEM_MAX)
                return 0;
        for (unsigned i = 0; i < u->count; i++) {
                calls[i] = (struct rpc_fan){ .peer = cluster_peer_of(u->to[i]), .rq = rq };
                inserts[i] = data;
        }
        return u->count;
}

/* Failures do not count against a holder here: the owner sends those names again, one by one. */
static bool take_results(struct node *n, const struct flow_update *u, const struct rpc_fan *calls)
{
        bool delivered = true;
        for (unsigned i = 0; i < u->count; i++) {
                delivered &= calls[i].err == NULL;
                if (calls[i].err != NULL)
                        continue;
                err_free(flow__write_result(n, NULL, u->to[i]->target));
                if (u->state.small.p != NULL)
                        stat_sent(&n->stats, u->state.small.n);
        }
        return delivered;
}

static void send_page(struct node *n, const struct snapshot *s, struct flow_update *const *list, unsigned count)
{
        AUTO_BUF struct buf target = BUF_INIT;
        const struct update_args q = { .epoch = s->placement.epoch, .from = str_of(own_id(s)), .sent_ns = cluster_time_ns(n->cluster) };
        struct rpc_request rq = { .idle_timeout_ns = WAIT_NS };
        struct buf bodies[RPC_BULK_MAX] = { BUF_INIT };
        unsigned first[RPC_BULK_MAX + 1] = { 0 }, most = 1;
        for (unsigned i = 0; i < count; i++) {
                most += list[i]->count;
                list[i]->err = err_static(ERR_UNAVAILABLE);
        }
        AUTO_FREE struct rpc_fan *calls = malloc(most * sizeof(*calls));
        AUTO_FREE struct rpc_bulk_insert *inserts = malloc(most * sizeof(*inserts));
        AUTO_ERR struct err *e = flow__prepare(n, RPC_ARGS(&flow__update_spec, &q), &target, &rq);
        if (calls == NULL || inserts == NULL || e != NULL)
                return;
        for (unsigned i = 0; i < count; i++)
                first[i + 1] = first[i] + add_calls(n, list[i], rq, &bodies[i], calls + first[i], inserts + first[i]);
        rpc_bulk_send(cluster_rpc(n->cluster), calls, inserts, first[count], PAGE_WAIT_NS);
        for (unsigned i = 0; i < count; i++) {
                if (first[i + 1] - first[i] == list[i]->count && take_results(n, list[i], calls + first[i]))
                        list[i]->err = NULL;
                buf_fini(&bodies[i]);
        }
        end_calls(calls, first[count]);
}

void flow__send_updates(struct node *n, const struct snapshot *s, struct flow_update *const *list, unsigned count)
{
        ASSERT(count <= RPC_BULK_MAX);
        if (count > 1) {
                send_page(n, s, list, count);
        } else if (count == 1) {
                struct flow_update *u = list[0];
                u->err = flow__send_state(n, s, &u->state, (struct data_policy){ .fetch = false }, u->to, u->count);
        }
}

struct err *flow__send_prefetch(struct node *n, const struct snapshot *s, const struct name_state *state,
                                uint64_t ticket, const struct cluster_member *const *to, unsigned count)
{
        const struct prefetch_args q = { s->placement.epoch, str_of(own_id(s)), ticket };
        return send_to_holders(n, RPC_ARGS(&flow__prefetch_spec, &q), state, COPY_WAIT_NS, false, to, count);
}

struct err *flow__send_placeholder(struct node *n, const struct snapshot *s, const struct cluster_member *to,
                                   uint64_t bid, struct str name, struct revision revision)
{
        AUTO_BUF struct buf body = BUF_INIT;
        const struct epoch_key q = { { bid, name }, s->placement.epoch };
        flow__report_encode(&(struct replica_report){ .revision = revision }, &body);
        TRY(buf_err(&body));
        const struct rpc_request rq = { .body = buf_str(&body), .idle_timeout_ns = WAIT_NS };
        struct err *e = flow__call(n, to, RPC_ARGS(&flow__placeholder_spec, &q), rq, NULL);
        return flow__await_failover(flow__write_result(n, e, to->target));
}

struct err *flow__offer(struct node *n, const struct snapshot *s, const struct cluster_member *owner,
                        const struct obj_key *key, uint64_t file, struct revision *ret, bool *ret_copied)
{
        AUTO_BUF struct buf target = BUF_INIT, body = BUF_INIT;
        struct rpc_peer peer = cluster_peer_of(owner);
        struct replica_report result;
        const struct offer_args q = { *key, s->placement.epoch, str_of(own_id(s)), file };
        struct rpc_request rq = { .idle_timeout_ns = COPY_WAIT_NS };
        TRY(flow__prepare(n, RPC_ARGS(&flow__offer_spec, &q), &target, &rq));
        TRY(flow__peer_err(rpc_bulk_call(cluster_rpc(n->cluster), &peer, &rq, &body), owner->target));
        struct buf_reader in = buf_reader_of(buf_str(&body));
        TRY(flow__report_decode(&in, &result));
        *ret = result.revision;
        if (ret_copied != NULL)
                *ret_copied = result.object;
        return NULL;
}
