/* flow/sim/test_reads.h: written-out schedules for reads of hot objects; see test_schedules.h. */
#ifndef ORLOP_FLOW_SIM_TEST_READS_H
#define ORLOP_FLOW_SIM_TEST_READS_H

#include "flow/read/version.h"

static struct flow_question *late_readers[2];
static unsigned read_calls;

static bool count_read_calls(const struct transit *t)
{
        read_calls += t->from == E;
        return false;
}

static void overwrite_and_join(void)
{
        must_write(PUT_SMALL);
        for (size_t i = 0; i < ARRAY_LEN(late_readers); i++)
                late_readers[i] = flow__question_join(&E->node, &w.bucket, histories->name);
}

static void test_reader_arrives_while_an_answer_is_in_transit(void **state)
{
        AUTO_ARENA struct arena a;
        struct obj_meta current;
        (void)state;
        arena_init(&a, 1024, 0);
        start(5, 2, 0, false);
        must_write(PUT_SMALL);
        read_calls = 0;
        w.intercept = count_read_calls;
        w.during_response = overwrite_and_join;
        struct flow_question *first = flow__question_join(&E->node, &w.bucket, histories->name);
        require(flow__question_finish(&E->node, &w.bucket, first, &a, &current),
                "the owner does not answer");
        for (size_t i = 0; i < ARRAY_LEN(late_readers); i++) {
                require(flow__question_finish(&E->node, &w.bucket, late_readers[i], &a, &current),
                        "the owner does not answer");
                tell(histories, state_with(histories, current.stamp), histories->told);
        }
        require(read_calls == 2, "concurrent readers do not share a question");
        end();
}

static void test_cached_object_is_overwritten(void **state)
{
        (void)state;
        start(5, 2, 2, false);
        w.intercept = count_read_calls;
        for (int i = 0; i < 8; i++) {
                must_write(i % 2 ? PUT_SMALL : PUT_SLICED);
                require(read_hot(E, &w.bucket, histories) == NULL, "a hot object cannot be read");
                read_calls = 0;
                require(read_hot(E, &w.bucket, histories) == NULL && read_calls == 1,
                        "a hot object is not cached");
        }
        end();
}

#endif
