/* Each allocation fails in turn, and each call to the disk, in each change of a script and in the opening of a store: it succeeds or
 * says so, nothing is lost, and of the change in progress there is the old or the new state.
 *
 * A step is tried again with the next failure until none was left to meet it. One that succeeds in spite of a failure moves the
 * store on; so the script is run again, from its beginning, until no step has a failure left. */
#ifndef ORLOP_STORE_MEM
#include "store/test_script.h"

#include "base/test_alloc.h"
#include "os/fault.h"
#include "store/commit/commit.h"
#include "store/test_seed.h"

/* What fails: begin has the n-th fail, end says whether it came to that. */
struct failure {
        const char *name;
        void (*begin)(unsigned n);
        bool (*end)(void);
        enum err_code code; /* of the error that follows */
};

static void disk_begin(unsigned n)
{
        char spec[32];
        snprintf(spec, sizeof spec, "all:%u:EIO", n);
        assert_ok(fault_set(str_of(spec)));
}

static bool disk_end(void)
{
        assert_ok(fault_set(STR_NONE));
        return fault_was();
}

/* Whatever n: one that no other run has met. */
static void place_begin(unsigned n)
{
        (void)n;
        test_alloc_fail_new();
}

static const struct failure memory = { "allocation", test_alloc_fail, test_alloc_end, ERR_NO_MEMORY };
static const struct failure place = { "place that allocates, number", place_begin, test_alloc_end, ERR_NO_MEMORY };
static const struct failure disk = { "call", disk_begin, disk_end, ERR_IO };

struct torture {
        const struct failure *f;
        struct test_store t;
        struct world w;
        char *buf;
        unsigned copies, stride, next[STEPS]; /* of each step: the failure that it has to meet; 0: all have been */
        unsigned failures, errors;
};

/* The fault may have hit a commit that nobody waits for, such as the removal of an intent. An empty commit waits for its result. */
static bool any_failed(const struct test_store *t)
{
        bool any = false;
        for (unsigned i = 0; i < t->o.npaths; i++) {
                AUTO_ERR struct err *e = store__commit_rows(t->s->mp[i], NULL, 0, true);
                any |= err_code(e) == ERR_IO || atomic_load(&t->s->mp[i]->state) == MOUNTPATH_FAILED;
        }
        return any;
}

/* What a step left behind; true: it happened. */
static bool happened(struct torture *x, unsigned step, struct err *e)
{
        struct world new = x->w;
        char text[512];
        bool unknown = any_failed(&x->t);
        if (x->copies > 1 && err_code(e) == ERR_IO) /* a copy is missing: made later */
                unknown = true;
        else if (e && err_code(e) != x->f->code)
                fail_msg("step %u, %s %u: %s", step, x->f->name, x->next[step], err_text(e, text, sizeof text));
        assert_true(x->f == &disk || !any_failed(&x->t));
        if (unknown) /* and makes the copy, so that the next failure is a single one */
                test_store_reopen(&x->t);
        apply(&new, step);
        if (e && world_is(x->t.s, &x->w, x->buf))
                return false;
        if (e && script[step].kind == RENAME && x->t.o.npaths > 1) { /* between mountpaths: the next try ends it */
                struct world both = new;
                both.o[script[step].object] = x->w.o[script[step].object];
                if (world_is(x->t.s, &both, x->buf)) {
                        x->w = both;
                        return false;
                }
        }
        if ((e && !unknown) || !world_is(x->t.s, &new, x->buf))
                fail_msg("step %u, %s %u, %s: neither the old nor the new state", step, x->f->name, x->next[step], err_text(e, text, sizeof text));
        x->w = new;
        return true;
}

/* Tries a step until it happened. Whether failures are left for it. */
static bool torture_step(struct torture *x, unsigned step)
{
        for (bool done = false; !done;) {
                if (x->next[step])
                        x->f->begin(x->next[step]);
                struct err *e = run_step(x->t.s, step, x->buf);
                bool failed = x->next[step] && x->f->end();
                assert_true(failed || !e);
                done = happened(x, step, e);
                x->failures += failed;
                x->errors += e != NULL;
                err_free(e);
                x->next[step] = failed ? x->next[step] + x->stride : 0;
        }
        return x->next[step] > 0;
}

static void torture(const struct failure *f, unsigned mountpaths, unsigned copies, unsigned stride)
{
        struct torture x = { .f = f, .buf = malloc(200000), .copies = copies, .stride = stride };
        bool left = true;
        for (unsigned i = 0; i < STEPS; i++)
                x.next[i] = 1 + (i + run_seed()) % stride;
        while (left) {
                left = false;
                x.w = (struct world){ .kept = 0 };
                test_store_begin(&x.t, mountpaths);
                assert_ok(store_bucket_copies(x.t.s, 1, copies));
                store_set_tombstones(x.t.s, mountpaths == 2); /* as in a cluster of many nodes */
                for (unsigned i = 0; i < STEPS; i++)
                        left |= torture_step(&x, i);
                test_store_end(&x.t);
        }
        print_message("%u times %s: %u errors\n", x.failures, f->name, x.errors);
        assert_true(x.errors > STEPS / 2);
        free(x.buf);
}

/* How many failures are passed over after each; all are met in time, since the seed chooses the first. */
static unsigned stride(unsigned usual)
{
        const char *all = getenv("ORLOP_TEST_ALL");
        return all && *all == '1' ? 1 : usual;
}

static void test_memory(void **state)
{
        (void)state;
        torture(&memory, 1, 1, 1);
        torture(&memory, 2, 1, stride(3));
        torture(&memory, 2, 2, stride(3));
}

static void test_disk(void **state)
{
        (void)state;
        torture(&disk, 1, 1, stride(2));
        torture(&disk, 2, 1, stride(5));
        torture(&disk, 2, 2, stride(5));
}

/* A store that a crash ended is opened with one failure after the other, until none is left to meet it. Nothing of it is lost,
 * whether the opening fails or makes do. */
static void torture_open(const struct failure *f, unsigned mountpaths, unsigned copies, unsigned stride)
{
        struct test_store t;
        struct world w = { .kept = 0 };
        char *buf = malloc(200000), text[512];
        unsigned errors = 0, first = 1 + run_seed() % stride, n = first;
        test_store_begin(&t, mountpaths);
        assert_ok(store_bucket_copies(t.s, 1, copies));
        for (unsigned i = 0; i < STEPS; i++) {
                assert_ok(run_step(t.s, i, buf));
                apply(&w, i);
        }
        for (bool failed = true; failed; n += stride) {
                for (unsigned i = 0; t.s && i < mountpaths; i++)
                        atomic_store(&t.s->mp[i]->state, MOUNTPATH_FAILED); /* closes as a crash would */
                store_close(t.s);
                t.s = NULL;
                f->begin(n);
                struct err *e = store_open(&t.o, &t.s);
                failed = f->end();
                if (e && err_code(e) != f->code)
                        fail_msg("%s %u of an opening: %s", f->name, n, err_text(e, text, sizeof text));
                assert_true(failed || !e);
                errors += e != NULL;
                if (e)
                        t.s = NULL;
                err_free(e);
        }
        print_message("%u openings, the first with %s %u: %u errors\n", (n - first) / stride, f->name, first, errors);
        assert_true(errors > 10);
        assert_true(world_is(t.s, &w, buf));
        test_store_end(&t);
        free(buf);
}

static void test_open(void **state)
{
        (void)state;
        torture_open(&place, 1, 1, 1);
        torture_open(&disk, 1, 1, stride(13));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_memory),
                cmocka_unit_test(test_disk),
                cmocka_unit_test(test_open),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
#else
int main(void)
{
        return 0;
}
#endif
