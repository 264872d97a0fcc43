/* flow/sim/test_streams.h: written-out schedules for the rules of streamed writes (docs/design/redundancy.md).
 * It follows test_schedules.h. The bucket has 2+1 on four targets, and the writer is D, which stores no slice. */
#ifndef ORLOP_FLOW_SIM_TEST_STREAMS_H
#define ORLOP_FLOW_SIM_TEST_STREAMS_H

#include "flow/replica/sync.h"
#include "store/unstored.h"

static void (*before_commit)(void);

static bool stream_from(struct cluster *writer, bool (*intercept)(const struct transit *t))
{
        w.intercept = intercept;
        bool done = request(STREAM, writer, histories);
        w.intercept = NULL;
        return done;
}

static bool stall_commit(const struct transit *t)
{
        if (is_commit(&t->rq))
                before_commit();
        return false;
}

static bool repeat_commit(const struct transit *t)
{
        if (is_commit(&t->rq))
                keep_for_later(t->to, &t->rq);
        return false;
}

static bool delay_commit(const struct transit *t)
{
        return repeat_commit(t) || is_commit(&t->rq);
}

static bool lose_response_to_commit(const struct transit *t)
{
        if (!delay_commit(t))
                return false;
        deliver_all_late();
        return true;
}

static void forget_and_sweep(void)
{
        flow__write_ids_expire(&A->node, INT64_MAX);
        on_all(SWEEP);
}

static void test_commit_of_a_forgotten_id(void **state)
{
        (void)state;
        start(4, 2, 2, false);
        before_commit = forget_and_sweep;
        require(!stream_from(D, stall_commit), "a write was acknowledged whose slices were swept");
        end();
}

static void test_commit_arrives_again_after_a_delete(void **state)
{
        (void)state;
        for (unsigned data = 0; data <= 2; data += 2) {
                start(4, 2, data, false);
                require(stream_from(D, repeat_commit), "a streamed write fails");
                must_write(DELETE);
                deliver_all_late();
                require(!stored_state(A, histories).object, "a deleted object has returned");
                end();
        }
}

static void drain_and_rebalance(void)
{
        drain(C);
        (void)rebalance_all();
        world_inform_all();
}

static bool drain_before_the_slices(const struct transit *t)
{
        if (t->from == D && t->to == C && !C->drained)
                drain_and_rebalance();
        return false;
}

static void lose_and_repair(void)
{
        lose_disk(C);
        (void)rebalance_all();
}

static void require_all_slices(void)
{
        AUTO_ARENA struct arena a;
        arena_init(&a, 4096, 0);
        require(check_layout(histories, &rows_at(A, histories, &a).rows[0].meta) == 3,
                "a version has no slices");
}

static void test_targets_change_before_the_commit(void **state)
{
        void (*const meanwhile[])(void) = { sweep_all, drain_and_rebalance, lose_and_repair };
        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(meanwhile); i++) {
                start(4, 2, 2, false);
                before_commit = meanwhile[i];
                require(stream_from(D, stall_commit), "a streamed write fails");
                require_all_slices();
                end();
        }
}

static void test_slice_arrives_after_a_drain(void **state)
{
        (void)state;
        start(4, 2, 2, false);
        require(stream_from(D, drain_before_the_slices), "a streamed write fails");
        require_all_slices();
        end();
}

static bool cut_stream_to_b(const struct transit *t)
{
        w.cut_next = t->from == D && t->to == B;
        return false;
}

static void test_stream_loses_a_slice(void **state)
{
        (void)state;
        start(4, 2, 2, false);
        require(stream_from(D, cut_stream_to_b), "a streamed write fails with one of its targets");
        require_all_slices();
        end();
}

static void test_response_to_a_commit_is_lost(void **state)
{
        (void)state;
        start(4, 2, 2, true);
        require(!stream_from(D, lose_response_to_commit) && histories->n == 2,
                "a write without a response was repeated");
        on_all(RELEASE);
        require_all_slices();
        end();
}

static bool fail_to_confirm(const struct transit *t)
{
        require(histories->n == 1 || !str_starts(t->rq.target, STR("/data/stream/open")),
                "a write was repeated after its record was written");
        return is_update(&t->rq);
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
WRAPPED(struct err *, flow__replica_sync_locked,
        (struct node * n, const struct snapshot *s, const struct bucket *b, struct str name,
         const struct sync_request *rq, struct revision *ret))
{
        if (w.intercept == fail_to_confirm) /* as from a put on a failing disk */
                return store_unstored(err_static(ERR_IO));
        return __real_flow__replica_sync_locked(n, s, b, name, rq, ret);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static void test_disk_fails_after_the_record(void **state)
{
        (void)state;
        start(4, 2, 2, true);
        require(!stream_from(D, fail_to_confirm), "an unconfirmed write was acknowledged");
        end();
}

static void test_commit_during_a_sweep(void **state)
{
        (void)state;
        start(4, 2, 2, false);
        (void)stream_from(D, delay_commit);
        sim.before_open_check = deliver_all_late;
        (void)request(SWEEP, B, histories);
        require_all_slices();
        end();
}

#endif
