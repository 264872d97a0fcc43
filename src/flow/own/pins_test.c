/* Which of 40 targets a long read renews its pin at. The test runs the task's steps itself. */
#include <stdio.h>

#include "cluster/test_util.h"
#include "flow/own/pins.h"
#include "flow/work.h"
#include "meta/placement.h"
#include "os/background.h"
#include "os/clock.h"
#include "os/pool_groups.h"

enum { TARGETS = 40, COPIES = 3, READS = 100 };

static struct {
        struct node node;
        struct flow_work work;
        struct snapshot snap;
        struct placement before;
        struct cluster_member members[TARGETS];
        char ids[TARGETS][NODE_ID_MAX + 1];
        uint64_t digests[TARGETS];
        task_step_fn *step;
        int64_t now_ns;
        bool renewed[TARGETS];
} w;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
#define MOCK(type, name, parameters)                                                               \
        __typeof__(name) __wrap_##name;                                                            \
        type __wrap_##name parameters

MOCK(struct err *, task_start,
     (struct task * t, const char *name, int64_t every_ns, task_step_fn *step, void *arg))
{
        (void)t, (void)name, (void)every_ns, (void)arg;
        w.step = step;
        return NULL;
}

MOCK(void, task_wake_at, (struct task * t, int64_t when_ns))
{
        (void)t, (void)when_ns;
}

MOCK(unsigned, pool_groups, (const struct pool *pool))
{
        (void)pool;
        return 1;
}

MOCK(int64_t, clock_mono_ns, (void))
{
        return w.now_ns;
}

MOCK(const struct snapshot *, cluster_pin, (struct cluster * c))
{
        (void)c;
        return &w.snap;
}

MOCK(void, cluster_unpin, (const struct snapshot *s))
{
        (void)s;
}

MOCK(uint64_t, cluster_open_epoch, (struct cluster * c))
{
        (void)c;
        return w.snap.placement.epoch;
}

MOCK(struct rpc_client *, cluster_rpc, (struct cluster * c))
{
        (void)c;
        return NULL;
}

MOCK(void, rpc_fanout,
     (struct rpc_client * c, struct rpc_fan *calls, size_t n, int64_t deadline_ns))
{
        (void)c, (void)deadline_ns;
        for (size_t i = 0; i < n; i++)
                w.renewed[calls[i].peer.port] = calls[i].rq.body.n > 0;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static unsigned renew(void)
{
        unsigned count = 0;
        memset(w.renewed, 0, sizeof(w.renewed));
        w.now_ns += NS_PER_SEC;
        assert_ok(w.step(&w.node));
        for (unsigned i = 0; i < TARGETS; i++)
                count += w.renewed[i];
        return count;
}

/* The last target is down, so the placement with it is not settled. */
static void begin(void)
{
        for (unsigned i = 0; i < TARGETS; i++) {
                w.members[i] =
                        (struct cluster_member){ .port = (uint16_t)i, .up = i < TARGETS - 1 };
                snprintf(w.ids[i], sizeof(w.ids[i]), "t%u", i);
                memcpy(w.members[i].target, w.ids[i], sizeof(w.ids[i]));
                w.digests[i] = hash_mix(i + 1);
        }
        w.before = (struct placement){ .epoch = 1,
                                       .n = TARGETS,
                                       .ids = (const char(*)[NODE_ID_MAX + 1]) w.ids,
                                       .digests = w.digests };
        w.snap = (struct snapshot){ .member_id = "reader",
                                    .members = w.members,
                                    .member_count = TARGETS,
                                    .placement = w.before,
                                    .earlier = &w.before,
                                    .earlier_count = 1 };
        w.snap.placement.epoch++;
        w.snap.placement.n--;
        w.node.work = &w.work;
        assert_ok(flow__pins_start(&w.node));
}

static void test_a_pin_is_renewed_only_at_the_holders(void **state)
{
        (void)state;
        unsigned calls = 0;
        begin();
        for (unsigned i = 0; i < READS; i++) {
                struct flow_pin pin = { .home = { hash_mix(1000 + i), COPIES } };
                unsigned holders[COPIES];
                assert_int_equal(placement_spread(w.digests, NULL, NULL, TARGETS - 1,
                                                  pin.home.digest, COPIES, holders),
                                 COPIES);
                flow__pin(&w.node, &pin, i, &w.members[holders[0]]);
                calls += renew();
                for (unsigned k = 0; k < COPIES; k++) /* a repair can move the data there */
                        assert_true(w.renewed[holders[k]]);
                flow__unpin(&w.node, &pin);
                assert_int_equal(renew(), 0);
        }
        assert_in_range(calls, READS * COPIES,
                        2 * READS * COPIES); /* some share one of the 64 bits */
        flow__pins_free(&w.node);
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(
                test_a_pin_is_renewed_only_at_the_holders) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
