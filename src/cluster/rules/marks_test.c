/* What marks say of the leases of a leader, and of those of the one before. */
#include "cluster/rules/marks.h"

#include "cluster/test_util.h"

static const uint64_t three[] = { 1, 2, 3 }, five[] = { 1, 2, 3, 4, 5 };

static void a_majority_prolongs_leases(void **state)
{
        struct marks m;
        (void)state;
        cluster__marks_lead(&m, 7, 6, 1000);
        cluster__marks_voters(&m, three, 1);
        assert_int_equal(cluster__marks_newest(&m, 1, 5000), 5000); /* alone there is nobody else to be chosen */
        cluster__marks_voters(&m, three, 3);
        assert_int_equal(cluster__marks_newest(&m, 1, 5000), 1000);
        cluster__marks_heard(&m, 2, &(struct mark){ 7, 7, 3000, 0 }, 5000);
        cluster__marks_heard(&m, 2, &(struct mark){ 7, 7, 2000, 0 }, 5000); /* late */
        cluster__marks_heard(&m, 3, &(struct mark){ 7, 5, 4000, 0 }, 5000); /* another leader's */
        cluster__marks_heard(&m, 9, &(struct mark){ 7, 7, 4000, 0 }, 5000); /* does not vote */
        assert_int_equal(cluster__marks_newest(&m, 1, 5000), 3000);
        cluster__marks_voters(&m, five, 5);
        assert_int_equal(cluster__marks_newest(&m, 1, 5000), 1000);
        cluster__marks_heard(&m, 5, &(struct mark){ 7, 7, 9000, 0 }, 5000); /* from the future */
        assert_int_equal(cluster__marks_newest(&m, 1, 5000), 3000);
        cluster__marks_heard(&m, 4, &(struct mark){ 7, 7, 5000, 0 }, 5000);
        assert_int_equal(cluster__marks_newest(&m, 1, 5000), 5000);
}

static void a_majority_knows_when_leases_before_ended(void **state)
{
        struct marks m;
        int64_t last;
        (void)state;
        cluster__marks_lead(&m, 7, 6, 1000);
        cluster__marks_voters(&m, three, 3);
        cluster__marks_heard(&m, 1, &(struct mark){ 7, 6, 1, 400 }, 1000);
        assert_false(cluster__marks_last(&m, &last));
        cluster__marks_heard(&m, 2, &(struct mark){ 6, 6, 1, 400 }, 1000); /* would still take marks of term 6 */
        cluster__marks_heard(&m, 2, &(struct mark){ 7, 5, 1, 400 }, 1000); /* knows nothing of the last leader */
        cluster__marks_heard(&m, 2, &(struct mark){ 7, 0, 0, 400 }, 1000); /* has just started */
        cluster__marks_voters(&m, five, 5);
        cluster__marks_heard(&m, 4, &(struct mark){ 7, 6, 1, 400 }, 1000); /* did not vote then */
        assert_false(cluster__marks_last(&m, &last));
        cluster__marks_heard(&m, 2, &(struct mark){ 8, 6, 1, 300 }, 1100);
        assert_true(cluster__marks_last(&m, &last));
        assert_int_equal(last, 800);
        /* Of whom nothing is known, nothing can be said. */
        cluster__marks_lead(&m, 7, 0, 1000);
        cluster__marks_voters(&m, three, 1);
        cluster__marks_heard(&m, 1, &(struct mark){ 7, 0, 0, 400 }, 1000);
        assert_false(cluster__marks_last(&m, &last));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_majority_prolongs_leases),
                cmocka_unit_test(a_majority_knows_when_leases_before_ended),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
