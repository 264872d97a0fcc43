/* Tests of the commit thread and of the cache that it keeps coherent, with many threads. */
#include "store/commit/commit.h"
#include "store/commit/test_commit.h"
#include "store/disks/background.h"
#include "store/engine.h"

#include <signal.h>

#include "base/test_alloc.h"

#define THREADS 16

struct shared {
        struct store *s;
        _Atomic unsigned wins, losses;
        _Atomic bool stop;
        _Atomic uint64_t acked[4]; /* by key */
        unsigned rounds;
        _Atomic unsigned bad;
        _Atomic uint8_t versions[THREADS * 200 + 1]; /* how often each was given */
};
struct actor {
        struct shared *sh;
        unsigned n;
};

/* An actor can not fail a test from its thread: it says why and ends the process. */
static NORETURN void give_up(const char *doing, struct err *e)
{
        char text[512];
        print_error("%s: %s\n", doing, e ? err_text(e, text, sizeof text) : "wrong bytes");
        abort();
}

static void run_actors(struct shared *sh, unsigned n, void (*fn)(void *arg))
{
        struct thread *t[THREADS];
        struct actor a[THREADS];
        for (unsigned i = 0; i < n; i++) {
                a[i] = (struct actor){ sh, i };
                assert_ok(thread_start(&t[i], "actor", THREAD_WORKER, fn, &a[i]));
        }
        for (unsigned i = 0; i < n; i++)
                thread_join(t[i]);
}

static bool put_if(struct store *s, const char *name, struct str data, struct obj_cond cond, struct put_result *r)
{
        struct put_attrs a = { .versioned = true, .cond = cond };
        struct err *e = test_put_attrs(s, name, data, &a, r);
        if (e && err_code(e) != ERR_PRECONDITION)
                give_up("conditional put", e);
        bool won = !e;
        err_free(e);
        return won;
}

/* Adds one to a counter by compare and set. */
static void counter_actor(void *arg)
{
        struct actor *a = arg;
        struct shared *sh = a->sh;
        struct obj_key key = test_key("counter");
        for (unsigned i = 0; i < sh->rounds;) {
                struct content *c;
                struct put_result r;
                char text[32] = "";
                struct err *e = store_open_object(sh->s, &key, &c);
                if (e)
                        give_up("open the counter", e);
                uint64_t v;
                e = content_read(c, 0, text, content_meta(c)->size);
                if (e || !str_u64(str_of(text), &v))
                        give_up("read the counter", e);
                snprintf(text, sizeof text, "%llu", (unsigned long long)v + 1);
                bool won = put_if(sh->s, "counter", str_of(text),
                                  (struct obj_cond){ .kind = COND_STAMP, .stamp = content_meta(c)->stamp }, &r);
                content_unref(c);
                if (won) {
                        i++;
                        sh->wins++;
                } else
                        sh->losses++;
        }
}

static void test_compare_and_set(void **state)
{
        (void)state;
        struct test_store t;
        struct put_result r;
        test_store_begin(&t, 1);
        struct shared sh = { .s = t.s, .rounds = 40 };
        assert_true(put_if(t.s, "counter", STR("0"), (struct obj_cond){ .kind = COND_ABSENT }, &r));
        run_actors(&sh, 8, counter_actor);
        assert_int_equal(sh.wins, 8 * 40);
        assert_content(t.s, "counter", STR("320"));
        assert_int_equal(test_version(t.s, "counter"), 321);
        test_store_end(&t);
}

static void version_actor(void *arg)
{
        struct actor *a = arg;
        for (unsigned i = 0; i < a->sh->rounds; i++) {
                struct put_result r;
                struct err *e = test_put_attrs(a->sh->s, "v", STR("data"),
                                               &(struct put_attrs){ .versioned = true, .fast = i % 2 }, &r);
                if (e)
                        give_up("put", e);
                if (r.version <= THREADS * 200)
                        a->sh->versions[r.version]++;
                if (r.old_version + 1 != r.version || test_version(a->sh->s, "v") < r.version)
                        a->sh->bad++;
        }
}

/* Every number is given once. */
static void test_numbering(void **state)
{
        (void)state;
        struct test_store t;
        test_store_begin(&t, 1);
        struct shared *sh = calloc(1, sizeof *sh);
        sh->s = t.s;
        sh->rounds = 100;
        run_actors(sh, THREADS, version_actor);
        assert_int_equal(sh->bad, 0);
        for (unsigned i = 1; i <= THREADS * 100; i++)
                assert_int_equal(sh->versions[i], 1);
        assert_int_equal(test_version(t.s, "v"), THREADS * 100);
        struct store_stats st;
        store_stats(t.s, &st);
        assert_int_equal(st.commits, THREADS * 100);
        assert_true(st.batches <= st.commits);
        free(sh);
        test_store_end(&t);
}

/* ---- coherence: once a value was acknowledged no reader gets an older one ---- */

static const char *const names[4] = { "k0", "k1", "k2", "k3" };

/* The value is the number at the start; every third one lies in a content file. */
static void writer(struct actor *a)
{
        struct shared *sh = a->sh;
        char *data = calloc(1, 50000);
        for (uint64_t v = 1; v <= sh->rounds; v++) {
                struct put_result r;
                snprintf(data, 50000, "%020llu", (unsigned long long)v);
                struct str s = { data, v % 3 ? 100 + v % 50 : 40000 };
                struct err *e = test_put_attrs(sh->s, names[a->n], s, &(struct put_attrs){ .fast = v % 4 }, &r);
                if (e)
                        give_up("put", e);
                atomic_store(&sh->acked[a->n], v);
                struct obj_key key = test_key(names[a->n]);
                e = v % 16 == 0 ? store_set_custom(sh->s, &key, STR("\001a\001b"), true, true) : NULL;
                if (e)
                        give_up("set custom", e);
        }
        free(data);
}

static uint64_t value_of(struct content *c)
{
        char text[21] = "";
        uint64_t v;
        struct err *e = content_read(c, 0, text, 20);
        if (e || !str_u64(str_of(text), &v))
                give_up("read a value", e);
        return v;
}

static void reader(struct actor *a)
{
        struct shared *sh = a->sh;
        uint64_t seen[4] = { 0 };
        for (unsigned i = 0; !atomic_load(&sh->stop); i++) {
                unsigned k = i % 4;
                struct obj_key key = test_key(names[k]);
                uint64_t acked = atomic_load(&sh->acked[k]);
                struct content *c = i % 3 ? store_cached(sh->s, &key) : NULL;
                if (!c) {
                        struct err *e = store_open_object(sh->s, &key, &c);
                        if (err_code(e) == ERR_NOT_FOUND && !acked && !seen[k]) {
                                err_free(e);
                                continue;
                        }
                        if (err_code(e) == ERR_BUSY) { /* the background closes descriptors later than we replace contents */
                                err_free(e);
                                clock_sleep_ns(NS_PER_MS);
                                continue;
                        }
                        if (e)
                                give_up("open", e);
                }
                uint64_t v = value_of(c);
                content_unref(c);
                if (v < acked || v < seen[k])
                        sh->bad++;
                seen[k] = v;
        }
}

static void coherence_actor(void *arg)
{
        struct actor *a = arg;
        if (a->n >= 4) {
                reader(a);
                return;
        }
        writer(a);
        bool all = true;
        for (unsigned i = 0; i < 4; i++)
                all = all && atomic_load(&a->sh->acked[i]) == a->sh->rounds;
        if (all)
                atomic_store(&a->sh->stop, true);
}

static void coherence(unsigned mountpaths)
{
        struct test_store t;
        test_store_begin(&t, mountpaths);
        struct shared *sh = calloc(1, sizeof *sh);
        sh->s = t.s;
        sh->rounds = 300;
        run_actors(sh, 8, coherence_actor);
        assert_int_equal(sh->bad, 0);
        struct store_stats st;
        store_stats(t.s, &st);
        assert_true(st.cache_hits > 0);
        assert_int_equal(st.corrupt, 0);
        free(sh);
        test_store_end(&t);
}

static void test_coherence(void **state)
{
        (void)state;
        coherence(1);
        coherence(3);
}

/* ---- the cache alone ---- */

static bool nothing(void *arg, const struct content *x)
{
        (void)arg;
        (void)x;
        return false;
}

static void test_tickets(void **state)
{
        (void)state;
        struct test_store t;
        struct cache *c;
        struct content *x;
        test_store_begin(&t, 1);
        struct obj_key key = test_key("k");
        uint64_t digest = obj_key_digest(&key);
        struct record r = { .where = RECORD_SMALL, .size = 3 };
        assert_ok(cache_new(1 << 20, 64, &c));
        assert_ok(content__new(t.s, t.s->mp[0], &key, digest, &r, strdup("abc"), &x));
        uint64_t ticket = cache_ticket(c, digest);
        cache_change_begin(c, &key, digest);
        cache_insert(c, x, ticket, false);
        assert_null(cache_get(c, &key, digest, true));
        cache_insert(c, x, cache_ticket(c, digest), false); /* taken while a change goes on */
        assert_null(cache_get(c, &key, digest, true));
        cache_change_end(c, digest);
        cache_insert(c, x, ticket, false);
        assert_null(cache_get(c, &key, digest, true));
        ticket = cache_ticket(c, digest);
        cache_drop(c, nothing, NULL); /* a drop ends tickets too */
        cache_insert(c, x, ticket, false);
        assert_null(cache_get(c, &key, digest, true));
        cache_insert(c, x, cache_ticket(c, digest), false);
        struct content *got = cache_get(c, &key, digest, true);
        assert_ptr_equal(got, x);
        content_unref(got);
        cache_change_begin(c, &key, digest);
        cache_change_end(c, digest);
        assert_null(cache_get(c, &key, digest, true));
        content_unref(x);
        cache_free(c);
        test_store_end(&t);
}

/* ---- the queue ---- */

static void wait_for_place(void *arg)
{
        struct err *e = store__commit_rows(arg, NULL, 0, true);
        if (e)
                give_up("a change that waited for its place", e);
}

/* How many changes with rows of this size the queue of a busy commit thread takes. All are done, and so are those that
 * waited for a place, or need none. */
static unsigned queue_takes(struct mountpath *mp, size_t size)
{
        const struct commit_row row = { .family = RECORDS_META, .key = STR("k"), .value = { NULL, size }, .remove = true };
        struct commit_op *ops = calloc(5000, sizeof *ops);
        struct thread *waiter;
        struct gate g;
        unsigned n = 0;
        _Atomic unsigned done = 0;
        for (unsigned i = 0; i < 5000; i++)
                ops[i] = (struct commit_op){
                        .kind = COMMIT_ROWS, .fast = true, .rows = &row, .nrows = 1, .done = count_done, .done_arg = &done
                };
        gate_close(&g, mp);
        while (n < 4999 && store__commit_async(mp, &ops[n]))
                n++;
        assert_true(store__commit_after(mp, &ops[n]));
        committer_sync_soon(mp->committer); /* finds no place, and is called again */
        assert_ok(thread_start(&waiter, "waiter", THREAD_WORKER, wait_for_place, mp));
        clock_sleep_ns(20 * NS_PER_MS); /* so that it does wait */
        sem_post(&g.go);
        thread_join(waiter);
        assert_ok(store__commit_rows(mp, NULL, 0, true));
        assert_int_equal(done, n + 1);
        free(ops);
        return n;
}

static void test_queue(void **state)
{
        (void)state;
        struct test_store t;
        test_store_begin(&t, 1);
        background_stop(t.s->background); /* its sync would take a place in the queue */
        for (int i = 0; i < 2; i++) {
                assert_int_equal(queue_takes(t.s->mp[0], 0), 4096);
                assert_int_equal(queue_takes(t.s->mp[0], 1 << 20), 32); /* 32 MiB */
        }
        test_store_end(&t);
}

static void post_done(struct commit_op *op)
{
        sem_post(op->done_arg);
}

/* Who was told that his change can not be is told so also when the others of its batch fail. */
static void test_failed_batch(void **state)
{
        (void)state;
        struct test_store t;
        test_store_begin(&t, 1);
        struct mp_set *set = store__set_enter(t.s);
        struct obj_key a = test_key("a"), b = test_key("b");
        const struct put_attrs plain = { .versioned = true };
        struct commit_op ops[] = { { .kind = COMMIT_DELETE, .key = b, .set = set, .happened = true }, BATCH_PUT(a, "one", plain) };
        struct gate g;
        sem_t done;
        sem_init(&done, 0, 0);
        gate_close(&g, t.s->mp[0]);
        for (unsigned i = 0; i < 2; i++) {
                ops[i].done = post_done;
                ops[i].done_arg = &done;
                assert_true(store__commit_async(t.s->mp[0], &ops[i]));
        }
        assert_ok(fault_set(STR("records:1:ENOSPC")));
        sem_post(&g.go);
        sem_wait(&done);
        sem_wait(&done);
        assert_ok(fault_set(STR_NONE));
        assert_err(ops[0].err, ERR_NOT_FOUND);
        assert_err(ops[1].err, ERR_NO_SPACE);
        assert_false(ops[0].happened || ops[1].happened);
        store__set_leave(set);
        test_store_end(&t);
}

/* What was written without sync is synced when that is asked for, and only then is what it replaced removed. */
static void test_sync_soon(void **state)
{
        (void)state;
        struct test_store t;
        struct put_result r;
        static char bytes[100000];
        const struct str large = { bytes, sizeof bytes };
        const struct put_attrs fast = { .fast = true }, durable = { .fast = false };
        test_store_begin(&t, 1);
        struct committer *c = t.s->mp[0]->committer;
        assert_ok(test_put_attrs(t.s, "a", large, &durable, &r));
        assert_false(c->unsynced);
        assert_ok(test_put_attrs(t.s, "a", large, &fast, &r));
        assert_ok(store__commit_rows(t.s->mp[0], NULL, 0, true));
        assert_true(c->unsynced || !c->ngarbage); /* the background may have been here */
        test_alloc_fail(1);
        committer_sync_soon(c); /* is called again */
        (void)test_alloc_end();
        committer_sync_soon(c);
        assert_ok(store__commit_rows(t.s->mp[0], NULL, 0, true));
        assert_false(c->unsynced);
        assert_int_equal(c->ngarbage, 0);
        test_store_end(&t);
}

/* A write that fails, wherever: nobody is told that it happened, and the mountpath takes nothing more, in either way. */
static void test_failed_write(void **state)
{
        (void)state;
        static const char *const faults[] = { "records:1:EIO", "point:store.commit.before:1:EIO", "point:store.commit.after:1:EIO" };
        struct obj_key key = test_key("k");
        const struct put_attrs attrs = { .fast = false };
        for (unsigned i = 0; i < ARRAY_LEN(faults); i++) {
                struct test_store t;
                _Atomic unsigned done = 0;
                test_store_begin(&t, 1);
                struct mp_set *set = store__set_enter(t.s);
                struct mountpath *mp = t.s->mp[0];
                struct commit_op put = { .kind = COMMIT_PUT, .key = key, .attrs = &attrs, .set = set, .happened = true },
                                 rows = { .kind = COMMIT_ROWS, .fast = true, .done = count_done, .done_arg = &done };
                assert_ok(fault_set(str_of(faults[i])));
                assert_err(store__commit(mp, &put), ERR_IO);
                assert_false(put.happened);
                assert_ok(fault_set(STR_NONE));
                assert_int_equal(mp->state, MOUNTPATH_FAILED);
                assert_false(mp->full);
                assert_int_equal(mp->io_errors, 1);
                assert_err(store__commit(mp, &put), ERR_IO);
                assert_false(store__commit_async(mp, &rows));
                assert_false(store__commit_after(mp, &rows));
                assert_false(store__commit_async(&(struct mountpath){ .store = t.s }, &rows)); /* nor does one that is closed */
                assert_int_equal(has_record(mp, &key), i == 2); /* written, but who knows how long it stays */
                store__set_leave(set);
                test_store_end(&t);
        }
}

#ifndef ORLOP_STORE_MEM /* which ends the process when it gets no memory */
/* The removal of an older copy on another mountpath may fail for want of memory; the newer record counts. */
static void test_forget_no_memory(void **state)
{
        (void)state;
        struct test_store t;
        struct obj_key key = test_key("k");
        const struct put_attrs attrs = { .versioned = true };
        bool failed = true;
        test_store_begin(&t, 2);
        background_stop(t.s->background); /* its allocations would be counted */
        struct mp_set mixed = { .mp = { t.s->mp[0], t.s->mp[1] }, .n = 2, .nall = 2, .mixed = true };
        for (unsigned n = 1; failed; n++) {
                struct commit_op put = { .kind = COMMIT_PUT, .key = key, .attrs = &attrs, .set = &mixed };
                place_at(t.s->mp[1], &key, 2000, 7);
                test_alloc_fail(n);
                struct err *e = store__commit(t.s->mp[0], &put);
                failed = test_alloc_end();
                assert_true(failed || !e);
                assert_true(e ? err_code(e) == ERR_NO_MEMORY : has_record(t.s->mp[0], &key));
                err_free(e);
        }
        test_store_end(&t);
}
#endif

/* What waits in the queue when a write fails is refused, not written. */
static void test_failed_before(void **state)
{
        (void)state;
        struct test_store t;
        struct gate g;
        _Atomic unsigned done = 0;
        const struct commit_row row = { RECORDS_META, STR("late"), STR("x"), false };
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        test_store_begin(&t, 1);
        struct mountpath *mp = t.s->mp[0];
        struct commit_op op = { .kind = COMMIT_ROWS, .rows = &row, .nrows = 1, .done = count_done, .done_arg = &done };
        gate_close(&g, mp);
        assert_true(store__commit_async(mp, &op));
        atomic_store(&mp->committer->failed, true);
        sem_post(&g.go);
        while (atomic_load(&done) == 0)
                clock_sleep_ns(NS_PER_MS);
        assert_err(op.err, ERR_IO);
        assert_false(op.happened);
        assert_err(records_get(mp->records, RECORDS_META, row.key, &v), ERR_NOT_FOUND);
        test_store_end(&t);
}

static void refused_late(void *arg)
{
        struct err *e = store__commit_rows(arg, NULL, 0, true);
        if (err_code(e) != ERR_IO)
                give_up("a change that comes after the end", e);
        err_free(e);
}

/* Who waits for a place when the queue ends is told so, and nobody comes after it. */
static void test_queue_ends(void **state)
{
        (void)state;
        struct test_store t;
        struct thread *waiter;
        struct gate g;
        unsigned n = 0;
        _Atomic unsigned done = 0;
        struct commit_op *ops = calloc(5000, sizeof *ops);
        test_store_begin(&t, 1);
        struct mountpath *mp = t.s->mp[0];
        struct committer *c = mp->committer;
        gate_close(&g, mp);
        do
                ops[n] = (struct commit_op){ .kind = COMMIT_ROWS, .fast = true, .done = count_done, .done_arg = &done };
        while (store__commit_async(mp, &ops[n]) && ++n < 4999);
        assert_ok(thread_start(&waiter, "waiter", THREAD_WORKER, refused_late, mp));
        clock_sleep_ns(20 * NS_PER_MS);
        mutex_lock(&c->lock); /* as committer_stop does */
        c->stop = true;
        cond_broadcast(&c->room);
        mutex_unlock(&c->lock);
        thread_join(waiter);
        assert_false(store__commit_after(mp, &ops[n]));
        mutex_lock(&c->lock);
        c->stop = false;
        mutex_unlock(&c->lock);
        sem_post(&g.go);
        assert_ok(store__commit_rows(mp, NULL, 0, true));
        assert_int_equal(done, n);
        free(ops);
        test_store_end(&t);
}

static void on_signal(int sig)
{
        (void)sig;
}

struct interrupted {
        struct mountpath *mp;
        _Atomic pid_t tid;
        _Atomic bool answered;
};

static void commit_interrupted(void *arg)
{
        struct interrupted *x = arg;
        sigset_t usr1;
        sigemptyset(&usr1);
        sigaddset(&usr1, SIGUSR1);
        pthread_sigmask(SIG_UNBLOCK, &usr1, NULL); /* our threads leave signals to the first one */
        atomic_store(&x->tid, gettid());
        struct err *e = store__commit_rows(x->mp, NULL, 0, true);
        if (e)
                give_up("a change whose caller was interrupted", e);
        atomic_store(&x->answered, true);
}

/* A signal does not end the wait for the answer. */
static void test_interrupted(void **state)
{
        (void)state;
        struct test_store t;
        struct thread *waiter;
        struct gate g;
        const struct sigaction act = { .sa_handler = on_signal };
        test_store_begin(&t, 1);
        struct interrupted x = { .mp = t.s->mp[0] };
        assert_int_equal(sigaction(SIGUSR1, &act, NULL), 0);
        gate_close(&g, x.mp);
        assert_ok(thread_start(&waiter, "waiter", THREAD_WORKER, commit_interrupted, &x));
        for (int i = 0; i < 5; i++) {
                clock_sleep_ns(5 * NS_PER_MS);
                if (atomic_load(&x.tid))
                        assert_int_equal(tgkill(getpid(), x.tid, SIGUSR1), 0);
        }
        assert_false(x.answered);
        sem_post(&g.go);
        thread_join(waiter);
        assert_true(x.answered);
        test_store_end(&t);
}

static struct err *count_content(void *arg, struct content_id id, const struct stat *st)
{
        (void)id;
        (void)st;
        ++*(unsigned *)arg;
        return NULL;
}

/* Whatever number of contents was replaced without sync: the next one removes them all, but for the last. */
static void test_much_garbage(void **state)
{
        (void)state;
        struct test_store t;
        static const char bytes[40000];
        const struct str large = { bytes, sizeof bytes };
        struct put_result r;
        unsigned n = 0;
        test_store_begin(&t, 1);
        for (unsigned i = 0; i < 150; i++)
                assert_ok(test_put_attrs(t.s, "k", large, &(struct put_attrs){ .fast = true }, &r));
        assert_ok(test_put(t.s, "k", large));
        for (unsigned i = 0; i < 6000 && n != 1; i++) { /* by the background */
                n = 0;
                assert_ok(content_each(t.s->mp[0]->contents, count_content, &n));
                if (n != 1)
                        clock_sleep_ns(10 * NS_PER_MS);
        }
        assert_int_equal(n, 1);
        test_store_end(&t);
}

/* Each disk gets one batch. A disk that is stuck delays only its own changes, and one that is known to hang refuses them. */
static void test_page(void **state)
{
        (void)state;
        struct test_store t;
        struct commit_op ops[30];
        char texts[ARRAY_LEN(ops)][8];
        const struct put_attrs how = { .fast = false };
        struct commit_page page;
        struct gate stuck;
        test_store_begin(&t, 3);
        struct mp_set *set = store__set_enter(t.s);
        for (unsigned i = 0; i < ARRAY_LEN(ops); i++) {
                snprintf(texts[i], sizeof texts[i], "k%u", i);
                const struct obj_key key = { 1, str_of(texts[i]) };
                ops[i] = (struct commit_op)BATCH_PUT(key, "bytes", how);
                ops[i].disk = t.s->mp[i % 3];
        }
        gate_close(&stuck, t.s->mp[1]);
        atomic_store(&t.s->mp[2]->hangs_ns, clock_mono_ns());
        uint64_t batches = atomic_load(&t.s->stat_batches);
        store__page_queue(&page, set, ops, ARRAY_LEN(ops));
        atomic_store(&t.s->mp[2]->hangs_ns, 0);
        do
                assert_false(store__page_wait(&page, 10 * NS_PER_MS));
        while (!ops[27].ended);
        for (unsigned i = 0; i < ARRAY_LEN(ops); i++)
                assert_int_equal(ops[i].ended, i % 3 != 1);
        sem_post(&stuck.go);
        assert_true(store__page_wait(&page, 0));
        assert_int_equal(atomic_load(&t.s->stat_batches) - batches, 2);
        for (unsigned i = 0; i < ARRAY_LEN(ops); i++) {
                if (i % 3 == 2)
                        assert_err(ops[i].err, ERR_UNAVAILABLE);
                else
                        assert_ok(ops[i].err);
                assert_int_equal(has_record(ops[i].disk, &ops[i].key), i % 3 != 2);
        }
        test_store_end(&t);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_compare_and_set),
                cmocka_unit_test(test_numbering),
                cmocka_unit_test(test_coherence),
                cmocka_unit_test(test_tickets),
                cmocka_unit_test(test_queue),
                cmocka_unit_test(test_failed_batch),
                cmocka_unit_test(test_sync_soon),
                cmocka_unit_test(test_failed_write),
#ifndef ORLOP_STORE_MEM
                cmocka_unit_test(test_forget_no_memory),
#endif
                cmocka_unit_test(test_failed_before),
                cmocka_unit_test(test_queue_ends),
                cmocka_unit_test(test_interrupted),
                cmocka_unit_test(test_much_garbage),
                cmocka_unit_test(test_page),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
