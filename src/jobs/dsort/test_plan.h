/* jobs/dsort/test_plan.h: makes a plan for one target in memory, for the unit test and the fuzz target. */
#ifndef ORLOP_JOBS_DSORT_TEST_PLAN_H
#define ORLOP_JOBS_DSORT_TEST_PLAN_H

#include "jobs/dsort/dsort.h"

/* Bytes of records. A plan for more could spill, and the node here has no store. */
#define TEST_PLAN_MAX ((size_t)32 << 10)

static inline struct err *test_plan_owner(void *arg, struct str shard, unsigned *ret)
{
        (void)arg;
        (void)shard;
        *ret = 0;
        return NULL;
}

static inline void test_plan_warn(void *out, const char *text)
{
        (void)text;
        buf_adds(out, STR("warning;"));
}

/* Appends the name of each shard, and the offsets of its members. Asserts that the work is well-formed. */
static inline void test_plan_describe(struct str work, struct buf *out)
{
        for (struct buf_reader r = buf_reader_of(work); r.p < r.end; buf_addc(out, ';')) {
                buf_adds(out, buf_get_lstr(&r));
                uint64_t size = buf_get_varint(&r), members = buf_get_varint(&r);
                for (struct str list = buf_get_lstr(&r); list.n > 0;) {
                        struct buf_reader group = buf_reader_of(list);
                        uint64_t target = buf_get_varint(&group), n = buf_get_varint(&group);
                        ASSERT(target == 0 && n > 0);
                        list = str_skip(list, list.n - (size_t)(group.end - group.p));
                        for (; n > 0; n--, members--) {
                                struct dsort_member m;
                                struct err *e = dsort_member_next(&list, &m);
                                ASSERT(e == NULL);
                                size -= m.size;
                                buf_printf(out, " %llu", (unsigned long long)m.offset);
                        }
                }
                ASSERT(!r.bad && size == 0 && members == 0);
        }
}

/* Orders and cuts the records, and appends a description of the result. */
static inline struct err *test_plan(const struct dsort_spec *s, const json_t *map,
                                    struct str records, struct buf *out)
{
        static struct node node;
        static atomic_uint runs;
        const struct dsort_plan_options o = { .spec = s,
                                              .map = map,
                                              .resources = { &node, NULL, SIZE_MAX, &runs },
                                              .ntargets = 1,
                                              .owner = test_plan_owner,
                                              .warn = test_plan_warn,
                                              .arg = out };
        AUTO_DSORT_OUTPUT struct dsort_output list = { .spool = NULL };
        AUTO_DSORT_CURSOR struct dsort_cursor in = { .spool = NULL }, work = { .spool = NULL };
        struct dsort_plan *plan;
        uint64_t end = 0;
        TRY(dsort_output_init(&list, &node, TEST_PLAN_MAX));
        TRY(dsort_output_add(&list, records));
        TRY(dsort_output_finish(&list, &in));
        TRY(dsort_plan_new(&o, &plan));
        struct err *e = dsort_plan_add(plan, 0, &in);
        if (e == NULL)
                e = dsort_plan_finish(plan, 1, STR(""), &work, &end);
        dsort_plan_free(plan);
        TRY(e);
        ASSERT(end == work.end);
        test_plan_describe(flow_spool_mem(work.spool), out);
        return NULL;
}

#endif
