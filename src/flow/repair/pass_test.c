/* One real target, with its store, among simulated peers. The test writes the snapshots, and plays the peers and the
 * owners. It counts what the target sends, and notes the order in which it asks for repairs. */
#include <unistd.h>

#include "base/log.h"
#include "cluster/test_util.h"
#include "flow/layout/calls.h"
#include "flow/own/claim.h"
#include "flow/repair/count.h"
#include "flow/repair/pass.h"
#include "flow/repair/policy.h"
#include "flow/repair/slices.h"
#include "flow/replica/sync.h"
#include "flow/work.h"
#include "store/names.h"

enum {
        TARGETS_MAX = 101,
        NAMES_MAX = 4000,
        BUCKETS = 2,
        COPIES = 0,
        SLICED = 1,
        NOBODY = TARGETS_MAX
};

struct set {
        char ids[TARGETS_MAX][NODE_ID_MAX + 1];
        uint64_t digests[TARGETS_MAX];
        unsigned domains[TARGETS_MAX];
        bool pending[TARGETS_MAX];
};
/* The record or the slices of one object. */
struct item {
        bool repaired, fails;
        unsigned left;    /* copies or slices on the targets that are up, before the repair */
        unsigned sent;    /* how often it was sent to a peer */
        unsigned request; /* the number of the last request to repair it */
};
struct object {
        char name[16];
        struct item record, slices;
};
static struct {
        char dir[64];
        struct node node; /* it is the first target */
        struct snapshot snap;
        struct config *config;
        struct cluster_node self;
        struct cluster_member members[TARGETS_MAX];
        struct set sets[2];
        struct placement before; /* all targets; the objects were written in it */
        struct bucket buckets[BUCKETS];
        struct object objects[BUCKETS][NAMES_MAX];
        unsigned count; /* of each bucket's objects */

        unsigned silent, doubtful; /* a peer, or NOBODY */
        bool drained;      /* this target is, and its slices have reached their new targets */
        bool limited;      /* all peers have reached space.lowwm */
        uint64_t baseline; /* of all peers */
        unsigned steps;    /* calls of go_on until the next epoch; 0: none comes */
        int64_t step_ns;   /* how long each of them takes */
        _Atomic int64_t skipped_ns;
        unsigned calls, sent, requests;
        size_t bytes;
} w;

static uint64_t layout_of(unsigned i)
{
        return (uint64_t)(i + 1) << 16 | layout_shape(4, 2);
}

static struct object *object_of(struct str name)
{
        return &w.objects[name.p[0] - '0'][strtoul(name.p + 2, NULL, 10)];
}

/* The target's place among the first `width` of a name, or -1. */
static int place_in(const struct placement *p, struct str name, unsigned width, unsigned target)
{
        unsigned at[LAYOUT_SLICES_MAX];
        uint64_t digest = snapshot_digest(&w.buckets[name.p[0] - '0'], name);
        unsigned n = placement_spread(p->digests, NULL, p->domains, p->n, digest, width, at);
        for (unsigned k = 0; k < n; k++)
                if (strcmp(p->ids[at[k]], w.members[target].target) == 0)
                        return (int)k;
        return -1;
}

/* ---- the simulated parts ---- */

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
#define MOCK(type, name, parameters)                                                               \
        __typeof__(name) __wrap_##name, __real_##name;                                             \
        type __wrap_##name parameters

MOCK(int64_t, clock_mono_ns, (void))
{
        return __real_clock_mono_ns() + w.skipped_ns;
}

MOCK(const struct snapshot *, cluster_pin, (struct cluster * c))
{
        static struct snapshot pinned[2]; /* a pass keeps that of its epoch */
        (void)c;
        pinned[w.snap.placement.epoch % 2] = w.snap;
        return &pinned[w.snap.placement.epoch % 2];
}

MOCK(void, cluster_unpin, (const struct snapshot *s))
{
        (void)s;
}

MOCK(struct err *, cluster_wait_open, (struct cluster * c, uint64_t epoch, int64_t deadline))
{
        (void)c, (void)epoch, (void)deadline;
        return NULL;
}

MOCK(struct rpc_client *, cluster_rpc, (struct cluster * c))
{
        (void)c;
        static max_align_t client; /* only the mocks below get it */
        return (struct rpc_client *)&client;
}

MOCK(bool, cluster_is_ending, (struct cluster * c))
{
        (void)c;
        return false;
}

MOCK(bool, cluster_has_lease, (struct cluster * c, int64_t now))
{
        (void)c, (void)now;
        return true;
}

MOCK(bool, cluster_gate_enter, (struct cluster * c, uint64_t epoch, struct gate_pass *ret))
{
        (void)c, (void)epoch, (void)ret;
        return true;
}

MOCK(void, cluster_gate_leave, (struct cluster * c, struct gate_pass pass))
{
        (void)c, (void)pass;
}

MOCK(struct err *, flow__claim,
     (struct node * n, uint64_t bid, struct str name, int64_t deadline, struct flow_claim *ret))
{
        (void)n, (void)bid, (void)name, (void)deadline, (void)ret;
        return NULL;
}

MOCK(void, flow__unclaim, (struct node * n, struct flow_claim *c))
{
        (void)n, (void)c;
}

MOCK(int64_t, cluster_time_ns, (struct cluster * c))
{
        (void)c;
        return 1000 * NS_PER_SEC;
}

MOCK(const struct bucket *, snapshot_bucket_at, (const struct snapshot *s, size_t i))
{
        (void)s;
        return &w.buckets[i];
}

MOCK(const struct bucket *, snapshot_bucket_by_id, (const struct snapshot *s, uint64_t bid))
{
        (void)s;
        return bid - w.buckets[0].bid < BUCKETS ? &w.buckets[bid - w.buckets[0].bid] : NULL;
}

static void count_call(struct str body, unsigned items)
{
        w.calls++;
        w.sent += items;
        w.bytes += body.n;
        assert_true(items <= 256);
}

static void report_names(unsigned peer, struct str body, struct buf *out)
{
        unsigned items = 0;
        for (struct buf_reader in = buf_reader_of(body); in.p != in.end;) {
                struct str name = buf_get_lstr(&in);
                struct replica_report r = { .doubtful = peer == w.doubtful };
                struct item *x = name.n > 0 ? &object_of(name)->record : NULL;
                if (x != NULL && (x->repaired || place_in(&w.before, name, 3, peer) >= 0)) {
                        r.revision = obj_revision(
                                &(struct obj_meta){ .stamp = { 1, 1 }, .revision_epoch = 1 });
                        r.object = true;
                }
                if (x != NULL) {
                        x->sent++;
                        items++;
                }
                flow__report_encode(&r, out);
        }
        count_call(body, items);
}

/* In a repair, the k-th new target of an object gets the slice of the k-th one that is down. */
static int slice_at(struct str name, unsigned peer)
{
        int index = place_in(&w.before, name, 6, peer), k = 0;
        if (index < 0 && w.drained)
                return place_in(&w.snap.placement, name, 6, peer) >= 0
                               ? place_in(&w.before, name, 6, 0)
                               : -1;
        if (index >= 0 || !object_of(name)->slices.repaired)
                return index;
        for (unsigned t = 0; t < peer; t++)
                k += place_in(&w.before, name, 6, t) < 0 &&
                     place_in(&w.snap.placement, name, 6, t) >= 0;
        for (unsigned t = 0; t < w.before.n; t++)
                if (!w.members[t].up && place_in(&w.before, name, 6, t) >= 0 && k-- == 0)
                        return place_in(&w.before, name, 6, t);
        return -1;
}

static void report_slices(unsigned peer, struct str body, bool garbage, struct buf *out)
{
        for (struct buf_reader in = buf_reader_of(body); in.p != in.end;) {
                struct layout_ref ref;
                assert_ok(flow__layout_ref_decode(&in, &ref));
                object_of(ref.name)->slices.sent++;
                buf_addc(out, (char)(garbage ? 0 : slice_at(ref.name, peer) + 1));
        }
        count_call(body, (unsigned)out->n);
}

MOCK(struct err *, rpc_call_with,
     (struct rpc_client * c, const struct rpc_peer *peer, const struct rpc_request *rq,
      struct buf *b))
{
        unsigned to = peer->port - 1u;
        (void)c;
        assert_true(w.members[to].up);
        if (to == w.silent)
                return err_static(ERR_TIMEOUT);
        if (str_starts(rq->target, STR("/data/replica/survey"))) {
                report_names(to, rq->body, b);
        } else if (str_starts(rq->target, STR("/data/layout/"))) {
                report_slices(to, rq->body, str_starts(rq->target, STR("/data/layout/garbage")), b);
        } else if (str_eq(rq->target, STR("/data/replica/baseline"))) {
                buf_add_u64(b, w.snap.placement.epoch);
                buf_add_u64(b, w.baseline);
        } else {
                assert_true(str_eq(rq->target, STR("/data/repair/state")));
                buf_add_u64(b, w.snap.placement.epoch);
                buf_addc(b, w.limited ? 1 : 0);
        }
        return NULL;
}

MOCK(struct err *, rpc_call,
     (struct rpc_client * c, const struct rpc_peer *peer, const char *method, const char *target,
      struct str body, int64_t deadline, size_t max, struct buf *b))
{
        (void)method, (void)deadline, (void)max;
        return __wrap_rpc_call_with(
                c, peer, &(struct rpc_request){ .target = str_of(target), .body = body }, b);
}

MOCK(void, rpc_fanout, (struct rpc_client * c, struct rpc_fan *calls, size_t n, int64_t deadline))
{
        (void)deadline;
        for (size_t i = 0; i < n; i++)
                calls[i].err =
                        __wrap_rpc_call_with(c, &calls[i].peer, &calls[i].rq, &calls[i].body);
}

static struct err *repair(struct item *x)
{
        x->request = ++w.requests;
        x->repaired = !x->fails;
        return x->fails ? err_static(ERR_UNAVAILABLE) : NULL;
}

MOCK(struct err *, flow__replica_sync,
     (struct node * n, const struct snapshot *s, const struct bucket *b, struct str name,
      struct revision *ret, bool *ret_copied))
{
        (void)n, (void)s, (void)b, (void)ret;
        *ret_copied = true;
        return repair(&object_of(name)->record);
}

MOCK(struct err *, flow__ask_repair,
     (struct node * n, const struct snapshot *s, const struct bucket *b,
      const struct layout_ref *ref, bool damaged, bool *ret_complete))
{
        (void)n, (void)s, (void)b, (void)damaged;
        *ret_complete = true;
        return repair(&object_of(ref->name)->slices);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* ---- the cluster ---- */

/* The targets that are up. */
static struct placement place(struct set *set, uint64_t epoch, unsigned zones)
{
        unsigned n = 0;
        for (unsigned i = 0; i < w.snap.member_count; i++) {
                if (!w.members[i].up || (i == 0 && w.drained))
                        continue;
                memcpy(set->ids[n], w.members[i].target, sizeof(set->ids[n]));
                set->digests[n] = placement_digest(str_of(set->ids[n]));
                set->domains[n] = zones > 0 ? i % zones : 0;
                set->pending[n++] = set == w.sets;
        }
        return (struct placement){ .epoch = epoch,
                                   .n = n,
                                   .ids = (const char(*)[NODE_ID_MAX + 1]) set->ids,
                                   .digests = set->digests,
                                   .pending = set->pending,
                                   .domains = zones > 0 ? set->domains : NULL };
}

static void store_object(unsigned bucket, unsigned i)
{
        struct object *o = &w.objects[bucket][i];
        for (unsigned k = 0; k == 0 || place_in(&w.before, str_of(o->name), 3, 0) < 0; k++)
                snprintf(o->name, sizeof(o->name), "%u/%04u/%04x", bucket % 10, i % 10000,
                         k % 65536);
        struct name_row row = { .key = str_of(o->name),
                                .meta = { .stamp = { 1, 1 }, .revision_epoch = 1, .born = 1 } };
        row.meta.backup = place_in(&w.before, row.key, 3, 0) > 0;
        if (bucket == SLICED) {
                struct put *put;
                row.meta.size = 1 << 20;
                row.meta.layout = layout_of(i);
                assert_ok(flow__slice_begin(&w.node, w.buckets[bucket].bid,
                                            &(struct layout_ref){ row.key, row.meta.layout }, 1,
                                            SPACE_FOR_CLIENT, &put));
                assert_ok(store_put_write(put, "s", 1));
                assert_ok(flow__slice_commit(&w.node, put,
                                             (unsigned)place_in(&w.before, row.key, 6, 0), 0));
        } else {
                assert_ok(store_stage_small(STR(""), &row.data));
        }
        assert_ok(store_name_replace(w.node.store, w.buckets[bucket].bid, REVISION_NONE, &row, 1));
        store_staged_free(row.data);
}

/* A settled cluster with a bucket of three copies and one of 4+2. Target i is in zone i % zones. */
static void start(unsigned targets, unsigned zones, unsigned objects)
{
        memset(&w, 0, sizeof(w));
        w.silent = w.doubtful = NOBODY;
        w.count = objects;
        w.config = config_new();
        assert_ok(config_set(w.config, STR("redundancy.repair_delay"), STR("0s"),
                             CONFIG_SCOPE_CLUSTER, NULL));
        w.snap = (struct snapshot){ .config = w.config,
                                    .members = w.members,
                                    .member_count = targets,
                                    .target = &w.self,
                                    .member_id = w.self.id,
                                    .bucket_count = BUCKETS,
                                    .feature_level = FEATURE_LEVEL,
                                    .earlier = &w.before };
        for (unsigned i = 0; i < targets; i++) {
                struct cluster_member *m = &w.members[i];
                *m = (struct cluster_member){ .up = true, .port = (uint16_t)(i + 1) };
                snprintf(m->id, sizeof(m->id), "t%03u", i);
                snprintf(m->target, sizeof(m->target), "t%03u", i);
                if (zones > 0)
                        snprintf(m->label, sizeof(m->label), "zone=%u", i % zones);
        }
        str_copy(w.self.id, sizeof(w.self.id), str_of(w.members[0].target));
        w.before = place(&w.sets[0], 1, zones);
        w.snap.placement = place(&w.sets[1], 1, zones);
        snprintf(w.dir, sizeof(w.dir), "%s/orlop-pass-XXXXXX",
                 access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp");
        assert_non_null(mkdtemp(w.dir));
        const struct store_options o = { .paths = (const char *[]){ w.dir },
                                         .npaths = 1,
                                         .cluster_uuid = "uuid",
                                         .target_id = "target",
                                         .node = 1,
                                         .small_max = 64,
                                         .cache_bytes = 1 << 20 };
        assert_ok(store_open(&o, &w.node.store));
        w.node.work = calloc(1, sizeof(*w.node.work));
        assert_non_null(w.node.work);
        mutex_init(&w.node.work->lock, "work", RANK_FLOW);
        w.node.work->started_ns = INT64_MIN / 2;
        for (unsigned b = 0; b < BUCKETS; b++) {
                struct bck bck = test_bck(b == SLICED ? "sliced" : "copies");
                w.buckets[b] = (struct bucket){ .bck = bck,
                                                .origin = bck,
                                                .bid = (UINT64_C(1) << 63) + 1 + b,
                                                .props = { .redundancy = 3,
                                                           .data_slices = b == SLICED ? 4 : 0 } };
                for (unsigned i = 0; i < objects; i++)
                        store_object(b, i);
        }
}

static int stop(void **state)
{
        (void)state;
        if (w.node.work == NULL)
                return 0;
        store_close(w.node.store);
        mutex_fini(&w.node.work->lock);
        free(w.node.work);
        w.node.work = NULL;
        config_free(w.config);
        assert_ok(file_remove_tree(AT_FDCWD, w.dir));
        return 0;
}

#define EACH_OBJECT(b, o)                                                                          \
        for (unsigned b = 0; b < BUCKETS; b++)                                                     \
                for (struct object *o = w.objects[b]; o < w.objects[b] + w.count; o++)

/* Begins an epoch without the targets whose bits are set. */
static void take_down(uint32_t targets, unsigned zones)
{
        for (unsigned i = 0; i < 32; i++) {
                w.members[i].up = !(targets >> i & 1);
                w.members[i].down_ns = w.members[i].up ? 0 : __wrap_cluster_time_ns(NULL);
        }
        w.snap.placement = place(&w.sets[1], w.snap.placement.epoch + 1, zones);
        w.snap.earlier_count = 1;
        EACH_OBJECT(b, o)
        {
                o->record.left = 3;
                o->slices.left = 6;
                for (unsigned i = 0; i < 32; i++) {
                        o->record.left -=
                                !w.members[i].up && place_in(&w.before, str_of(o->name), 3, i) >= 0;
                        o->slices.left -= !w.members[i].up && b == SLICED &&
                                          place_in(&w.before, str_of(o->name), 6, i) >= 0;
                }
        }
}

static bool go_on(void *arg, const struct flow_moved *so_far)
{
        (void)arg, (void)so_far;
        w.skipped_ns += w.step_ns;
        if (w.steps > 0 && --w.steps == 0)
                w.snap.placement.epoch++;
        return true;
}

static void forget_counts(void)
{
        w.calls = w.sent = w.requests = 0;
        w.bytes = 0;
        EACH_OBJECT(b, o)
        o->record.sent = o->slices.sent = 0;
}

/* Returns whether the target may report that it is clean. */
static bool run(struct repair_backlog *backlog)
{
        struct flow_moved moved;
        forget_counts();
        struct err *e = flow_rebalance_attempt(&w.node, backlog, w.snap.placement.epoch, 1, go_on,
                                               NULL, &moved);
        if (err_code(e) != ERR_CONFLICT) {
                assert_ok(e);
                return moved.left == 0;
        }
        err_free(e);
        return false;
}

static bool run_job(void)
{
        AUTO_BACKLOG struct repair_backlog backlog = { .count = 0 };
        return run(&backlog);
}

static unsigned count_unrepaired(void)
{
        unsigned n = 0;
        EACH_OBJECT(b, o)
        n += (unsigned)(o->record.left < 3 && !o->record.repaired) +
             (unsigned)(o->slices.left < 6 && !o->slices.repaired);
        return n;
}

static void assert_all_were_compared(void)
{
        EACH_OBJECT(b, o)
        assert_true(o->record.sent > 0 && (b != SLICED || o->slices.sent > 0));
}

/* An item that requires a repair. */
static struct item *degraded(bool slices, unsigned from)
{
        for (struct object *o = &w.objects[slices][from];; o++)
                if (slices ? o->slices.left < 6 : o->record.left < 3)
                        return slices ? &o->slices : &o->record;
}

/* ---- the cost of a comparison ---- */

static void count_healthy(void *arg, struct str name, unsigned copies)
{
        (void)name;
        assert_int_equal(copies, 3);
        ++*(unsigned *)arg;
}

/* Returns the bytes that were sent. Each walk may end with one call to each peer that is not full. */
static size_t check_calls(const char *what, unsigned walks, unsigned expected)
{
        unsigned peers = w.snap.member_count - 1;
        printf("%s, %u peers: %u names sent in %u calls, %zu bytes\n", what, peers, w.sent, w.calls,
               w.bytes);
        assert_int_equal(w.sent, expected);
        assert_true(w.calls <= w.sent / 128 + walks * peers);
        size_t bytes = w.bytes;
        forget_counts();
        return bytes;
}

static void test_a_comparison_costs_the_same_at_any_size(void **state)
{
        size_t bytes[2][3];
        for (unsigned large = 0; large < 2; large++) {
                struct flow_moved removed = { 0, 0, 0 };
                unsigned counted[BUCKETS] = { 0 };
                start(large ? 101 : 13, 0, NAMES_MAX);
                assert_true(run_job());
                assert_int_equal(w.requests, 0);
                bytes[large][0] = check_calls("rebalance", 5, (2 + 2 + 5) * w.count);
                for (unsigned b = 0; b < BUCKETS; b++)
                        assert_ok(flow_replica_count(&w.node, &w.snap, &w.buckets[b], NULL,
                                                     INT64_MAX, count_healthy, &counted[b]));
                assert_in_range(counted[SLICED], w.count / 4,
                                w.count / 2); /* the owner counts an object */
                bytes[large][1] =
                        check_calls("health scan", 3, (2 + 2) * w.count + 5 * counted[SLICED]);
                assert_ok(flow_slices_sweep(&w.node, &w.snap, &w.buckets[SLICED], NULL, NULL,
                                            &removed));
                bytes[large][2] = check_calls("sweep", 1, w.count);
                stop(state);
        }
        for (unsigned i = 0; i < 3; i++)
                assert_true(bytes[1][i] <= bytes[0][i] * 3 / 2);
}

static struct err *check_reports(void *arg, const struct walk_batch *batch)
{
        for (const struct walk_name *x = batch->names; x < batch->names + batch->n; x++) {
                unsigned reports = 0;
                for (unsigned t = 0; t < w.snap.member_count; t++) {
                        bool responded = t != w.silent && place_in(&w.before, x->name, 3, t) >= 0;
                        assert_int_equal(flow__walk_report(x, w.members[t].target) != NULL,
                                         responded);
                        reports += responded;
                }
                assert_int_equal(x->targets, reports);
                ++*(unsigned *)arg;
        }
        return NULL;
}

static void test_only_a_target_that_responded_has_a_report(void **state)
{
        unsigned names = 0;
        (void)state;
        start(13, 0, 300);
        w.silent = 5;
        assert_ok(flow__replica_walk(&w.node, &w.snap, w.buckets,
                                     &(struct walk_range){ .baseline = 0 }, check_reports, &names));
        assert_int_equal(names, w.count);
}

/* ---- the main walk ---- */

static void test_repairs_make_progress_while_epochs_keep_coming(void **state)
{
        (void)state;
        for (uint32_t targets = 1u << 1; targets <= (1u << 1 | 1u << 2); targets += 1u << 2) {
                start(13, 0, 1000); /* 12 chunks */
                take_down(targets, 0);
                for (unsigned epochs = 0; count_unrepaired() > 0; epochs++) {
                        assert_true(epochs < 30);
                        w.steps = 3;
                        assert_false(run_job());
                }
                for (unsigned epochs = 0; epochs < 2; epochs++) {
                        w.steps = 2;
                        assert_false(run_job());
                }
                assert_true(run_job());
                assert_all_were_compared();
                stop(state);
        }
}

/* Two targets stay down. A third one comes and goes faster than the walk for last copies ends. */
static void test_repairs_make_progress_while_the_failures_keep_changing(void **state)
{
        const uint32_t lost = 1u << 1 | 1u << 2;
        (void)state;
        start(13, 0, 1000);
        w.step_ns = 10 * NS_PER_MS;
        take_down(lost, 0);
        for (unsigned epochs = 0; count_unrepaired() > 0; epochs++) {
                assert_true(epochs < 60);
                w.doubtful = epochs % 2 == 0 ? 7 : NOBODY;
                w.steps = 8;
                assert_false(run_job());
        }
}

/* The holders may have changed since a batch was compared. */
static void test_old_reports_do_not_justify_a_drop(void **state)
{
        for (unsigned slow = 0; slow < 2; slow++) {
                start(13, 0, 10);
                EACH_OBJECT(b, o)
                o->record.repaired = true;
                w.step_ns = slow ? 2 * STEP_REPORT_AGE_NS : 0;
                w.drained = true;
                take_down(0, 0);
                assert_true(run_job());
                EACH_OBJECT(b, o)
                assert_true((o->record.request > 0) == slow &&
                            (o->slices.request > 0) == (slow && b == SLICED));
                stop(state);
        }
}

static void test_the_main_walk_wraps_around(void **state)
{
        (void)state;
        start(13, 0, 600); /* 9 chunks */
        take_down(1u << 1, 0);
        for (unsigned steps = 1; steps <= 9; steps++) {
                w.steps = steps;
                assert_false(run_job());
                assert_true(run_job());
                assert_all_were_compared();
        }
}

static void test_an_attempt_retries_only_what_failed(void **state)
{
        (void)state;
        start(13, 0, 600);
        take_down(1u << 1, 0);
        for (unsigned slices = 0; slices < 2; slices++) {
                AUTO_BACKLOG struct repair_backlog backlog = { .count = 0 };
                struct item *x = degraded(slices, 300);
                x->repaired = false;
                x->fails = true;
                w.steps = slices ? 8
                                 : 2; /* the next main walk meets the name before it wraps around */
                assert_false(run_job());
                assert_false(run(&backlog));
                assert_false(run(&backlog));
                assert_non_null(flow_repair_stuck_in(&w.node, &w.snap));
                x->fails = false;
                assert_true(run(&backlog));
                assert_true(x->repaired && w.sent == x->sent && w.requests == 1);
                assert_null(flow_repair_stuck_in(&w.node, &w.snap));
        }
}

static void test_the_backlog_is_renewed(void **state)
{
        AUTO_BACKLOG struct repair_backlog backlog = { .count = 0 };
        (void)state;
        start(13, 0, 100);
        take_down(1u << 1, 0);
        degraded(false, 0)->fails = true;
        assert_false(run(&backlog));

        w.snap.placement.epoch++;
        assert_false(run(&backlog));
        assert_all_were_compared();

        w.doubtful = 7;
        assert_false(run(&backlog));
        assert_all_were_compared();
        w.skipped_ns += 3600 * NS_PER_SEC; /* it may have lost another disk */
        assert_false(run(&backlog));
        assert_all_were_compared();

        w.doubtful = NOBODY;
        assert_false(run(&backlog));
        backlog.basis.joined--; /* a disk has joined since */
        assert_false(run(&backlog));
        assert_all_were_compared();
}

static void test_the_backlog_ends_with_its_baseline(void **state)
{
        AUTO_BACKLOG struct repair_backlog backlog = { .count = 0 };
        (void)state;
        start(13, 0, 100);
        w.baseline = 1;
        w.node.work->baseline.epoch = 1;
        w.node.work->baseline.disks_joined = store_disks_joined(w.node.store);
        take_down(0, 0);
        assert_true(run(&backlog));
        assert_int_equal(w.objects[COPIES][0].record.sent, 0);
        w.baseline = 0;
        assert_true(run(&backlog));
        assert_true(w.objects[COPIES][0].record.sent > 0);
}

/* ---- what is urgent ---- */

static bool is_urgent(const struct object *o, const struct item *x)
{
        return x == &o->record ? x->left == 1 : x->left == 4;
}

static void test_last_copies_come_first(void **state)
{
        unsigned urgent = 0;
        (void)state;
        start(8, 0, 900);
        take_down(1u << 6 | 1u << 7, 0);
        assert_true(run_job());
        assert_int_equal(count_unrepaired(), 0);
        EACH_OBJECT(b, o)
        urgent += (unsigned)is_urgent(o, &o->record) + (unsigned)is_urgent(o, &o->slices);
        assert_in_range(urgent, 1, w.requests / 2);
        EACH_OBJECT(b, o)
        {
                assert_true(!is_urgent(o, &o->record) || o->record.request <= urgent);
                assert_true(!is_urgent(o, &o->slices) || o->slices.request <= urgent);
        }
}

static bool is_delayed(unsigned bucket)
{
        return flow_repair_begins_in(&w.node, &w.snap, &w.buckets[bucket]) > 0;
}

static void test_a_zone_is_one_failure(void **state)
{
        AUTO_BACKLOG struct repair_backlog backlog = { .count = 0 };
        (void)state;
        start(12, 3, 100);
        assert_ok(config_set(w.config, STR("redundancy.repair_delay"), STR("10m"),
                             CONFIG_SCOPE_CLUSTER, NULL));
        take_down(1u << 1 | 1u << 2, 3);
        assert_true(!is_delayed(COPIES) && !is_delayed(SLICED));
        w.node.work->started_ns = clock_mono_ns(); /* they may be slower to start than this node */
        assert_true(is_delayed(COPIES));
        w.node.work->running_ns = w.members[2].down_ns - 1;
        assert_false(is_delayed(COPIES));
        take_down(1u << 1, 3);
        assert_true(is_delayed(COPIES) && is_delayed(SLICED));
        take_down(1u << 1 | 1u << 4, 3);
        assert_true(is_delayed(COPIES) && !is_delayed(SLICED));

        assert_false(run(&backlog));
        assert_false(run(&backlog));
        EACH_OBJECT(b, o)
        assert_int_equal(o->record.repaired, b == SLICED && o->record.left < 3);
        assert_ok(config_set(w.config, STR("redundancy.repair_delay"), STR("0s"),
                             CONFIG_SCOPE_CLUSTER, NULL));
        assert_true(run(&backlog));
        assert_int_equal(count_unrepaired(), 0);
}

static void test_repairs_stop_at_the_low_watermark_while_a_zone_is_down(void **state)
{
        AUTO_BACKLOG struct repair_backlog backlog = { .count = 0 };
        (void)state;
        start(12, 4, 300);
        w.limited = true;
        take_down(1u << 1 | 1u << 5, 4);
        assert_null(flow_domain_down(&w.snap));
        take_down(1u << 1 | 1u << 5 | 1u << 9 | 1u << 2, 4);
        assert_string_equal(flow_domain_down(&w.snap), "zone=1");
        assert_false(run(&backlog));
        assert_true(w.requests > 0);
        EACH_OBJECT(b, o)
        {
                assert_int_equal(o->record.repaired, o->record.left <= 1);
                assert_int_equal(o->slices.repaired, o->slices.left <= 4);
        }
        assert_null(flow_repair_stuck_in(&w.node, &w.snap));
        w.limited = false;
        assert_true(run(&backlog));
        assert_int_equal(count_unrepaired(), 0);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_teardown(test_only_a_target_that_responded_has_a_report, stop),
                cmocka_unit_test_teardown(test_the_main_walk_wraps_around, stop),
                cmocka_unit_test_teardown(test_an_attempt_retries_only_what_failed, stop),
                cmocka_unit_test_teardown(test_the_backlog_is_renewed, stop),
                cmocka_unit_test_teardown(test_the_backlog_ends_with_its_baseline, stop),
                cmocka_unit_test_teardown(test_repairs_make_progress_while_epochs_keep_coming,
                                          stop),
                cmocka_unit_test_teardown(
                        test_repairs_make_progress_while_the_failures_keep_changing, stop),
                cmocka_unit_test_teardown(test_old_reports_do_not_justify_a_drop, stop),
                cmocka_unit_test_teardown(test_last_copies_come_first, stop),
                cmocka_unit_test_teardown(test_a_zone_is_one_failure, stop),
                cmocka_unit_test_teardown(
                        test_repairs_stop_at_the_low_watermark_while_a_zone_is_down, stop),
                cmocka_unit_test_teardown(test_a_comparison_costs_the_same_at_any_size, stop),
        };
        assert_ok(log_set_levels(STR("error")));
        return cmocka_run_group_tests(tests, NULL, NULL);
}
