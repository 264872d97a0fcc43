/* A primary with 1,000 targets in simulated time: the real lease table, batches, placements and documents. The targets are
 * simulated: they send heartbeats, confirm epochs and report their rebalance. Epochs, changes and published bytes are held to
 * budgets (docs/design/scale.md). */
#include "cluster/member/crash.h"
#include "cluster/member/membership.h"
#include "cluster/test_util.h"

#include "base/hash.h"
#include "os/clock.h"

enum { NODES = 1000, RACK = 100, TICKS_PER_BEAT = 5 };
#define TICK_NS (NS_PER_SEC / 10)
#define NEVER INT64_MAX
#define MB UINT64_C(1000000)

struct target {
        char id[NODE_ID_MAX + 1];
        int64_t stops_ns, starts_ns; /* it is away between the two */
        bool says_goodbye;
        uint64_t reported;
};
static struct {
        struct state s;
        struct docs table;
        struct leases leases;
        struct batches batches;
        struct target t[NODES];
        int64_t now_ns, epoch_ns;
        int64_t rebalance_ns; /* the targets finish at even intervals within this time of an epoch's start */
        struct counts {
                unsigned epochs, changes, refused, unsettled;
                uint64_t bytes;
        } n;
} w;

/* ---- the primary ---- */

static void tell_leases(void)
{
        static struct lease_member list[NODES];
        for (unsigned i = 0; i < NODES; i++) {
                const struct member *x = &w.s.members[i];
                list[i] = (struct lease_member){ x->m.id, x->m.target, x->m.up, x->since, false };
        }
        assert_ok(cluster__leases_state(&w.leases, list, NODES, w.now_ns));
}

static struct state begin(void)
{
        struct state next;
        assert_ok(cluster__state_clone(&w.s, &next));
        return next;
}

static void commit(struct state *next, struct err *refusal)
{
        struct diff d;
        if (refusal) {
                assert_err(refusal, ERR_CONFLICT);
                w.n.refused++;
                cluster__state_fini(next);
                tell_leases();
                return;
        }
        assert_ok(cluster__diff(&w.s, next, &w.table, &d));
        for (size_t i = 0; i < d.n; i++) {
                assert_in_range(d.docs[i].body.n, 1, DOC_BODY_MAX);
                assert_ok(cluster__docs_put(&w.table, d.docs[i].key, d.docs[i].body, 1));
                w.n.bytes += (d.docs[i].key.n + d.docs[i].body.n) * next->epochs.current.n;
        }
        cluster__diff_fini(&d);
        if (next->epochs.current.epoch != w.s.epochs.current.epoch) {
                w.n.epochs++;
                w.epoch_ns = w.now_ns;
        }
        w.n.changes++;
        w.n.unsettled = MAX(w.n.unsettled, next->epochs.earlier_count);
        cluster__state_fini(&w.s);
        w.s = *next;
        tell_leases();
}

/* As members() of leader.c. */
static void duties(void)
{
        struct agenda a;
        struct state next;
        assert_true(cluster__leases_tick(&w.leases, w.now_ns));
        assert_ok(cluster__agenda(&w.batches, &w.leases, &w.s.epochs, w.now_ns, w.t[0].id, false, &a));
        if (a.clean.n > 0) {
                next = begin();
                cluster__members_clean(&next, &a.clean, a.epoch);
                commit(&next, NULL);
        }
        if (a.down.n > 0) {
                next = begin();
                commit(&next, cluster__members_down(&next, &a.down, w.now_ns));
        }
        if (a.back.n > 0) {
                next = begin();
                commit(&next, cluster__members_back(&next, &a.back, a.back_forced));
        }
        cluster__agenda_fini(&a);
        (void)cluster__leases_open(&w.leases, w.now_ns, &w.s.epochs);
}

/* ---- the targets ---- */

static bool is_away(const struct target *t)
{
        return w.now_ns >= t->stops_ns && w.now_ns < t->starts_ns;
}

static void target_step(unsigned i)
{
        struct target *t = &w.t[i];
        uint64_t epoch = w.s.epochs.current.epoch;
        if (is_away(t) && t->says_goodbye) {
                assert_true(cluster__leases_goodbye(&w.leases, t->id, 1));
                t->says_goodbye = false;
        }
        if (is_away(t) || ((uint64_t)(w.now_ns / TICK_NS) + hash_mix(i + 1) % TICKS_PER_BEAT) % TICKS_PER_BEAT != 0)
                return;
        if (cluster__leases_beat(&w.leases, w.now_ns, true, t->id, 1, epoch) != LEASE_GIVEN)
                return;
        if (t->reported < epoch && w.leases.open == epoch && w.now_ns - w.epoch_ns >= w.rebalance_ns / NODES * (i + 1)) {
                cluster__leases_clean(&w.leases, t->id, epoch);
                t->reported = epoch;
        }
}

static void run(int64_t ns)
{
        for (int64_t end = w.now_ns + ns; w.now_ns < end; w.now_ns += TICK_NS) {
                for (unsigned i = 0; i < NODES; i++)
                        target_step(i);
                duties();
        }
}

/* Until the placement has so many targets and is open, which must take no longer than that. */
static void run_until_open(unsigned targets, int64_t most_ns)
{
        int64_t end = w.now_ns + most_ns;
        while (w.s.epochs.current.n != targets || w.leases.open != w.s.epochs.current.epoch) {
                assert_true(w.now_ns < end);
                run(TICK_NS);
        }
}

static struct counts counted(const char *what)
{
        struct counts n = w.n;
        print_message("%s: %u epochs, %u changes, %u refused, at most %u unsettled, %llu MB published\n", what, n.epochs, n.changes,
                      n.refused, n.unsettled, (unsigned long long)(n.bytes / MB));
        memset(&w.n, 0, sizeof(w.n));
        return n;
}

static struct target *in_rack(unsigned k)
{
        return &w.t[k * (NODES / RACK) + 1];
}

static int set_up(void **state)
{
        (void)state;
        memset(&w, 0, sizeof(w));
        w.now_ns = NS_PER_SEC;
        w.rebalance_ns = 60 * NS_PER_SEC;
        struct state next = begin();
        next.feature_level = FEATURE_LEVEL;
        for (unsigned i = 0; i < NODES; i++) {
                struct member m;
                memset(&m, 0, sizeof(m));
                w.t[i] = (struct target){ .stops_ns = NEVER, .starts_ns = NEVER };
                snprintf(w.t[i].id, sizeof(w.t[i].id), "mmmm%04u", i);
                snprintf(m.m.target, sizeof(m.m.target), "tttt%04u", i);
                snprintf(m.m.label, sizeof(m.m.label), "rack=%u", i % (NODES / RACK));
                memcpy(m.m.id, w.t[i].id, sizeof(m.m.id));
                m.m.up = true;
                assert_ok(cluster__state_member_put(&next, &m));
        }
        commit(&next, cluster__state_place(&next, false));
        w.leases.spares = true;
        w.leases.replicated = REPLICATED_ALL;
        cluster__leases_lead(&w.leases, w.now_ns, true);
        run(2 * NS_PER_SEC);
        memset(&w.n, 0, sizeof(w.n));
        return 0;
}

static int tear_down(void **state)
{
        (void)state;
        cluster__state_fini(&w.s);
        cluster__docs_fini(&w.table);
        cluster__leases_fini(&w.leases);
        return 0;
}

/* ---- scenarios ---- */

/* The nodes of a rack stop at even intervals within that time, and later start in the same way. */
static void rack_goes_and_returns(const char *what, int64_t within_ns, bool goodbye, int64_t late_ns, unsigned most_epochs)
{
        print_message("%s\n", what);
        for (unsigned k = 0; k < RACK; k++) {
                in_rack(k)->stops_ns = w.now_ns + within_ns / RACK * k;
                in_rack(k)->says_goodbye = goodbye;
        }
        run_until_open(NODES - RACK, within_ns + late_ns);
        struct counts n = counted("  lost");
        assert_in_range(n.epochs, 1, most_epochs);
        assert_int_equal(n.refused, 0);
        assert_in_range(n.bytes, 1, (50 + most_epochs * 25) * MB);
        run(w.rebalance_ns + NS_PER_SEC);
        (void)counted("  repaired");
        for (unsigned k = 0; k < RACK; k++)
                in_rack(k)->starts_ns = w.now_ns + within_ns / RACK * k;
        run_until_open(NODES, within_ns + late_ns);
        n = counted("  back");
        assert_in_range(n.epochs, 1, most_epochs);
        assert_int_equal(n.refused, 0);
        run(w.rebalance_ns + NS_PER_SEC);
        assert_int_equal(w.s.epochs.earlier_count, 0);
}

static void test_rack_at_once(void **state)
{
        (void)state;
        w.rebalance_ns = 5 * NS_PER_SEC;
        rack_goes_and_returns("100 nodes lose power", 0, false, 7 * NS_PER_SEC / 2, 1);
}

static void test_rack_is_shut_down(void **state)
{
        (void)state;
        w.rebalance_ns = 5 * NS_PER_SEC;
        rack_goes_and_returns("100 nodes are shut down within a second", NS_PER_SEC, true, 2 * NS_PER_SEC, 3);
}

static void test_rack_within_a_minute(void **state)
{
        (void)state;
        w.rebalance_ns = 20 * NS_PER_SEC;
        rack_goes_and_returns("100 nodes fail within a minute", 60 * NS_PER_SEC, false, 10 * NS_PER_SEC, 26);
}

static void test_one_failure_is_not_delayed(void **state)
{
        (void)state;
        w.t[1].stops_ns = w.now_ns;
        run(LEASE_DOWN_NS + TICK_NS);
        assert_int_equal(w.s.epochs.current.n, NODES - 1);
        w.t[1].starts_ns = w.now_ns;
        run(TICKS_PER_BEAT * TICK_NS);
        assert_int_equal(w.s.epochs.current.n, NODES);
}

static void test_reports(void **state)
{
        (void)state;
        struct state next = begin();
        commit(&next, cluster__epochs_renew(&next.epochs));
        (void)counted("an epoch");
        run(w.rebalance_ns + NS_PER_SEC); /* the last report does not wait */
        assert_int_equal(w.s.epochs.earlier_count, 0);
        struct counts n = counted("1,000 reports within a minute");
        assert_in_range(n.changes, 1, 7);
        assert_in_range(n.bytes, 1, 120 * MB);
}

/* Reports of one epoch say nothing about the next. */
static void test_outdated_reports(void **state)
{
        (void)state;
        struct state next = begin();
        commit(&next, cluster__epochs_renew(&next.epochs));
        const struct batch one = { &w.t[1].id, 1 };
        next = begin();
        cluster__members_clean(&next, &one, w.s.epochs.current.epoch - 1);
        assert_true(cluster__epochs_pending(&next.epochs, next.members[1].m.target));
        cluster__members_clean(&next, &one, w.s.epochs.current.epoch);
        assert_false(cluster__epochs_pending(&next.epochs, next.members[1].m.target));
        cluster__state_fini(&next);
}

/* Each node that fails alone and stays away leaves a placement that cannot be settled. At their limit, these nodes must still
 * be able to return. */
static void test_return_at_the_limit(void **state)
{
        (void)state;
        w.rebalance_ns = 0;
        for (unsigned k = 0; k < EPOCHS_EARLIER_HARD; k++) {
                const struct batch one = { &in_rack(k)->id, 1 };
                in_rack(k)->stops_ns = w.now_ns;
                cluster__leases_condemn(&w.leases, in_rack(k)->id);
                struct state next = begin();
                commit(&next, cluster__members_down(&next, &one, w.now_ns));
        }
        assert_int_equal(counted("64 separate failures").refused, 1);
        for (unsigned k = 0; k < EPOCHS_EARLIER_HARD; k++)
                in_rack(k)->starts_ns = w.now_ns;
        run_until_open(NODES, 3 * NS_PER_SEC);
        run(NS_PER_SEC);
        assert_int_equal(w.s.epochs.earlier_count, 0);
        assert_int_equal(counted("all return").refused, 0);
}

/* No rebalance ends here, as if it needed the target that is away. */
static void test_return_after_a_crash_loop(void **state)
{
        (void)state;
        w.rebalance_ns = NEVER;
        w.t[1].stops_ns = w.now_ns;
        run_until_open(NODES - 1, 5 * NS_PER_SEC);
        for (struct state next; w.s.epochs.earlier_count < CLUSTER_EARLIER_MAX; commit(&next, cluster__epochs_renew(&next.epochs)))
                next = begin();
        w.t[1].starts_ns = w.now_ns;
        run(9 * NS_PER_SEC);
        assert_int_equal(w.s.epochs.current.n, NODES - 1);
        assert_int_equal(counted("a return that waits").refused, 1);
        run_until_open(NODES, 3 * NS_PER_SEC);

        w.t[1].stops_ns = w.now_ns;
        w.t[1].starts_ns = w.now_ns + 5 * NS_PER_SEC;
        run(20 * NS_PER_SEC);
        assert_int_equal(w.s.epochs.current.n, NODES - 1);
        run_until_open(NODES, 6 * NS_PER_SEC);
}

static void test_crash_at_the_limit(void **state)
{
        (void)state;
        struct bucket b = { .bck = { .provider = PROVIDER_AIS, .name = "data" }, .bid = BID_AIS | 1 };
        struct state s = begin();
        b.props.redundancy = 3;
        assert_ok(cluster__buckets_put(&s.buckets, &b));
        for (unsigned i = 0; i < EPOCHS_EARLIER_HARD; i++) {
                struct member *x = &s.members[i], self = { .crash = 1 };
                uint64_t epoch = s.epochs.current.epoch;
                bool fits = i < EPOCHS_EARLIER_HARD - 1;
                AUTO_ERR struct err *e = cluster__crash_record(&s, epoch, x, &self);
                assert_int_equal(e == NULL, fits);
                assert_int_equal(x->crash, fits);
                assert_int_equal(s.epochs.current.epoch, epoch + fits);
                assert_int_equal(x->m.up, i < CLUSTER_EARLIER_MAX || !fits);
                for (unsigned k = 0; fits && k < s.epochs.earlier[0].n; k++) {
                        const struct epoch_target *t = &s.epochs.earlier[0].targets[k];
                        assert_int_equal(t->crashed, strcmp(t->id, x->m.target) == 0);
                }
        }
        cluster__state_fini(&s);
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
        const struct CMUnitTest tests[] = {
                T(test_rack_at_once), T(test_rack_is_shut_down), T(test_rack_within_a_minute), T(test_one_failure_is_not_delayed),
                T(test_reports), T(test_outdated_reports), T(test_return_at_the_limit), T(test_return_after_a_crash_loop),
                T(test_crash_at_the_limit),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
