/* Batches and epochs of liborlop against a small server that answers get-batch: contents are the objects' names, three times. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "archive/archive.h"
#include "base/hash.h"
#include "base/json.h"
#include "base/test_assert.h"
#include "client/orlop.h"
#include "meta/placement.h"
#include "net/server.h"
#include "os/clock.h"
#include "os/sock.h"

#define SAMPLES 1000u

static const struct orlop_bucket bucket = { "b", "ais", "" };
static struct {
        struct pool *pool;
        struct http_server *server;
        struct orlop *h;
        char address[64];
        bool short_answer; /* leaves the last member out */
        bool strange;      /* answers as if something else had been asked for */
        bool long_answer;  /* has the last member twice */
        bool untold;       /* does not say its length */
        size_t cut;        /* bytes that are missing at its end, and in its length */
        bool crc;          /* checksums are CRC32C */
        const char *targets;     /* ids as JSON has them; null: nobody knows of a cluster */
        bool weighted;           /* the targets have the weights 1, 3 and 9 */
        const char *away;        /* the target that answers nothing */
        const char *origin;      /* the bucket's name when it was made; null: this one */
        const char *wrong_sum;   /* the object whose checksum is another one */
        _Atomic unsigned named, unnamed; /* items by whether a target was named */
} f;

static void write_member(struct buf *b, struct str object, const json_t *item, bool sums)
{
        static const char zeros[512];
        char name[200], text[400], sum[CKSUM_HEX_MAX];
        bool missing = str_starts(object, STR("none"));
        snprintf(name, sizeof(name), "%sb/" STR_FMT "%s", missing ? "__404__/" : "", STR_ARG(object), f.strange ? "x" : "");
        int n = missing ? 0 : snprintf(text, sizeof(text), STR_FMT STR_FMT STR_FMT, STR_ARG(object), STR_ARG(object), STR_ARG(object));
        int64_t start = json_integer_value(json_object_get(item, "start"));
        archive_tar_head(b, str_of(name), (uint64_t)(n - start), 0, 0);
        enum cksum_type type = f.crc ? CKSUM_CRC32C : CKSUM_XXHASH2;
        cksum_of(type, text, (size_t)n, sum);
        if (f.wrong_sum && str_eq(object, str_of(f.wrong_sum)))
                sum[0] ^= 1;
        if (sums && start == 0 && !missing)
                archive_tar_owner(b, str_of(cksum_type_name(type)), str_of(sum));
        buf_add(b, text + start, (size_t)(n - start));
        buf_add(b, zeros, -(size_t)(n - start) % sizeof(zeros));
}

static void tell_targets(struct http_resp *rs)
{
        AUTO_BUF struct buf b = BUF_INIT;
        size_t n;
        buf_printf(&b, "{\"placement\": {\"epoch\": \"7\", \"targets\": %s%s}, \"renamed\": {%s}}", f.targets ? f.targets : "[\"t1\"]",
                   f.weighted ? ", \"weights\": [1, 3, 9]" : "", f.origin ? "\"ais/@#/b/\": \"ais/@#/first/\"" : "");
        char *p = buf_take(&b, &n);
        http_resp_status(rs, 200);
        http_resp_mem(rs, (struct str){ p, n }, free, p);
}

/* Whoever is asked by name has what is asked for. */
static void check_owner(struct str target, struct str object)
{
        static const char *const ids[] = { "t1", "t2", "t3" };
        static const uint32_t weights[] = { 1, 3, 9 };
        struct bck bck;
        uint64_t digests[ARRAY_LEN(ids)];
        for (size_t i = 0; i < ARRAY_LEN(ids); i++)
                digests[i] = placement_digest(str_of(ids[i]));
        assert_ok(bck_make(str_of(f.origin ? f.origin : "b"), STR("ais"), STR(""), &bck));
        size_t owner = placement_choose(digests, f.weighted ? weights : NULL, ARRAY_LEN(ids), placement_object_digest(&bck, object));
        assert_true(str_eq(target, str_of(ids[owner])));
}

static struct err *all_at_once(void *arg, struct buf *out, bool *ret_end)
{
        buf_adds(out, buf_str(arg));
        *ret_end = true;
        return NULL;
}

static void free_buf(void *arg)
{
        buf_fini(arg);
        free(arg);
}

static void answer(struct http_resp *rs, struct buf *b)
{
        struct buf *kept = malloc(sizeof(*kept));
        assert_non_null(kept);
        *kept = *b;
        *b = (struct buf)BUF_INIT;
        kept->n -= f.cut;
        http_resp_status(rs, 200);
        if (f.untold)
                http_resp_gen(rs, all_at_once, -1, free_buf, kept);
        else
                http_resp_mem(rs, buf_str(kept), free_buf, kept);
}

static void handle(void *ctx, struct http_req *rq, struct http_resp *rs)
{
        AUTO_JSON json_t *doc = NULL;
        static const char end[1024];
        AUTO_BUF struct buf b = BUF_INIT;
        struct str body;
        json_t *item;
        size_t i;
        (void)ctx;
        if (str_eq(rq->path, STR("/v1/orlop/cluster"))) {
                tell_targets(rs);
                return;
        }
        assert_true(str_eq(rq->path, STR("/v1/ml/moss/b")));
        assert_ok(http_req_read_all(rq, 1 << 20, &body));
        assert_ok(json_parse(body, 1 << 20, &doc));
        json_t *in = json_object_get(doc, "in");
        ptrdiff_t at = str_find_str(rq->query, STR("tid="));
        struct str target = at < 0 ? STR_NONE : str_skip(rq->query, (size_t)at + 4);
        if (target.n > 0 && f.away && str_eq(target, str_of(f.away))) {
                http_resp_status(rs, 500);
                http_resp_mem(rs, STR("away"), NULL, NULL);
                return;
        }
        atomic_fetch_add(target.n > 0 ? &f.named : &f.unnamed, (unsigned)json_array_size(in));
        json_array_foreach(in, i, item) {
                struct str object = json_str(json_object_get(item, "objname"));
                if (target.n > 0)
                        check_owner(target, object);
                if (!f.short_answer || i + 1 < json_array_size(in))
                        write_member(&b, object, item, json_is_true(json_object_get(doc, "sums")));
                if (f.long_answer && i + 1 == json_array_size(in))
                        write_member(&b, object, item, false);
        }
        buf_add(&b, end, sizeof(end));
        answer(rs, &b);
}

static void start_server(const char *address)
{
        struct http_listener l = { .address = address };
        struct http_server_options o = {
                .listeners = &l, .nlisteners = 1, .loops = 1, .pool = f.pool, .app = { .handle = handle }
        };
        assert_ok(http_server_new(&o, &f.server));
        assert_ok(http_server_start(f.server));
}

static void stop_server(void)
{
        http_server_stop(f.server, clock_mono_ns() + NS_PER_SEC);
        http_server_free(f.server);
}

static int set_up(void **state)
{
        struct pool_limits limits = { { 8, 8, 8, 8, 8, 8 }, { 8, 8, 8, 8, 8, 8 } };
        char url[80];
        (void)state;
        assert_ok(pool_new(&limits, &f.pool));
        start_server("127.0.0.1:0");
        snprintf(url, sizeof(url), "http://%s", http_server_address(f.server, 0, f.address));
        const struct orlop_options options = { .endpoint = url };
        assert_int_equal(orlop_open(&options, &f.h, NULL), ORLOP_OK);
        return 0;
}

static int tear_down(void **state)
{
        (void)state;
        orlop_close(f.h);
        stop_server();
        pool_free(f.pool);
        return 0;
}

static void test_batch(void **state)
{
        const struct orlop_item items[] = { { "one", NULL, 0, 0 }, { "none", NULL, 0, 0 }, { "two", NULL, 4, -1 } };
        struct orlop_batch *x;
        struct orlop_error error;
        size_t n;
        (void)state;
        assert_int_equal(orlop_batch_get(f.h, &bucket, items, 3, true, &x, &error), ORLOP_OK);
        assert_memory_equal(orlop_batch_item(x, 0, &n), "oneoneone", 9);
        assert_int_equal(n, 9);
        assert_null(orlop_batch_item(x, 1, &n));
        assert_memory_equal(orlop_batch_item(x, 2, &n), "wotwo", 5);
        assert_int_equal(n, 5);
        orlop_batch_free(x);
        f.short_answer = true; /* never taken for a whole one */
        assert_int_not_equal(orlop_batch_get(f.h, &bucket, items, 3, true, &x, &error), ORLOP_OK);
        f.short_answer = false;
        f.long_answer = true;
        assert_int_not_equal(orlop_batch_get(f.h, &bucket, items, 3, true, &x, &error), ORLOP_OK);
        f.long_answer = false;
        f.strange = true; /* as many members, but not those */
        assert_int_not_equal(orlop_batch_get(f.h, &bucket, items, 3, true, &x, &error), ORLOP_OK);
        assert_non_null(strstr(error.message, "\"b/onex\""));
        f.strange = false;
}

/* Checksums are compared several at once, and while the answer comes: none is passed over. */
static void test_each_is_compared(void **state)
{
        enum { N = 7 };
        static char names[N][64];
        struct orlop_item items[N] = { { .object = NULL } };
        struct orlop_batch *x;
        struct orlop_error error;
        (void)state;
        for (unsigned i = 0; i < N; i++) {
                snprintf(names[i], sizeof(names[i]), "some stripes long %0*u", 1 + 3 * (int)i, i);
                items[i].object = names[i];
        }
        for (unsigned way = 0; way < 4; way++) {
                f.crc = way & 1;
                f.untold = way & 2;
                for (unsigned i = 0; i < N; i++) {
                        f.wrong_sum = names[i];
                        assert_int_equal(orlop_batch_get(f.h, &bucket, items, N, false, &x, &error),
                                         ORLOP_CHECKSUM);
                        assert_non_null(strstr(error.message, names[i]));
                }
                f.wrong_sum = NULL;
                f.cut = 3 * 512 - 10; /* within the last content */
                assert_int_not_equal(orlop_batch_get(f.h, &bucket, items, N, false, &x, &error),
                                     ORLOP_OK);
                f.cut = 0;
                assert_int_equal(orlop_batch_get(f.h, &bucket, items, N, false, &x, &error),
                                 ORLOP_OK);
                for (size_t i = 0, n; i < N; i++)
                        assert_memory_equal(orlop_batch_item(x, i, &n), names[i], strlen(names[i]));
                orlop_batch_free(x);
        }
        f.crc = f.untold = false;
}

/* Each of several targets is asked for its own; the order stays. */
static void test_targets(void **state)
{
        enum { N = 100 };
        static char names[N][16];
        static struct orlop_item items[N];
        struct orlop_batch *x;
        struct orlop_error error;
        struct orlop *h;
        char url[80];
        (void)state;
        for (unsigned i = 0; i < N; i++) {
                snprintf(names[i], sizeof(names[i]), i % 10 == 3 ? "none%u" : "o%u", i);
                items[i].object = names[i];
        }
        snprintf(url, sizeof(url), "http://%s", f.address);
        const struct orlop_options options = { .endpoint = url };
        assert_int_equal(orlop_open(&options, &h, NULL), ORLOP_OK);
        f.targets = "[\"t1\", \"t2\", \"t3\"]";
        for (unsigned turn = 0; turn < 3; turn++) {
                f.weighted = turn == 2;
                f.away = turn == 1 ? "t2" : NULL; /* then its part comes from whoever can have it, and who has what is asked again */
                f.origin = turn == 2 ? "first" : NULL; /* the bucket's name when it was made */
                f.named = f.unnamed = 0;
                assert_int_equal(orlop_batch_get(h, &bucket, items, N, true, &x, &error), ORLOP_OK);
                assert_int_equal(f.named + f.unnamed, N);
                assert_true(f.named > 0 && (f.unnamed > 0) == (turn == 1));
                for (unsigned i = 0; i < N; i++) {
                        size_t n, one = strlen(names[i]);
                        const char *p = orlop_batch_item(x, i, &n);
                        assert_int_equal(n, i % 10 == 3 ? 0 : 3 * one);
                        assert_true(n == 0 ? p == NULL : memcmp(p + one, names[i], one) == 0);
                }
                orlop_batch_free(x);
        }
        f.wrong_sum = "o42";
        assert_int_equal(orlop_batch_get(h, &bucket, items, N, true, &x, &error), ORLOP_CHECKSUM);
        assert_non_null(strstr(error.message, "\"o42\""));
        f.targets = f.away = f.origin = f.wrong_sum = NULL;
        f.weighted = false;
        orlop_close(h);
}

/* Reads up to `most` samples from `start` on, and notes which. */
static size_t read_epoch(const struct orlop_epoch_options *o, size_t most, size_t *order)
{
        struct orlop_epoch *e;
        struct orlop_sample s = { .end = false };
        size_t n = 0;
        assert_int_equal(orlop_epoch_open(f.h, &bucket, o, &e, NULL), ORLOP_OK);
        while (n < most) {
                assert_int_equal(orlop_epoch_next(e, &s, NULL), ORLOP_OK);
                if (s.end)
                        break;
                const char *name = o->items[s.index].object;
                assert_int_equal(s.size, 3 * strlen(name));
                assert_memory_equal(s.data, name, strlen(name));
                order[n++] = s.index;
        }
        assert_int_equal(orlop_epoch_position(e), o->start + n);
        orlop_epoch_close(e);
        return n;
}

static void test_epoch(void **state)
{
        static char names[SAMPLES][16];
        static struct orlop_item items[SAMPLES];
        static size_t all[SAMPLES + 1], part[SAMPLES + 1];
        bool seen[SAMPLES] = { false };
        struct orlop_epoch_options o = { .items = items, .n = SAMPLES, .seed = 7, .batch = 64, .ahead = 3 };
        (void)state;
        for (unsigned i = 0; i < SAMPLES; i++) {
                snprintf(names[i], sizeof(names[i]), "s%u", i);
                items[i].object = names[i];
        }
        assert_int_equal(read_epoch(&o, SAMPLES + 1, all), SAMPLES);
        for (unsigned i = 0; i < SAMPLES; i++) {
                assert_false(seen[all[i]]);
                seen[all[i]] = true;
        }
        /* left in the middle of a batch, and gone on with by another reader, who asks for other batches */
        assert_int_equal(read_epoch(&o, 333, part), 333);
        o.start = 333;
        o.batch = 50;
        assert_int_equal(read_epoch(&o, SAMPLES, part + 333), SAMPLES - 333);
        assert_memory_equal(all, part, SAMPLES * sizeof(all[0]));
        /* three readers share it */
        o.start = 0;
        o.world = 3;
        for (o.rank = 0; o.rank < 3; o.rank++) {
                size_t n = read_epoch(&o, SAMPLES, part);
                assert_int_equal(n, (SAMPLES - o.rank + 2) / 3);
                for (size_t i = 0; i < n; i++)
                        assert_int_equal(part[i], all[o.rank + 3 * i]);
        }
        /* two readers take blocks of eight, five each; three others go on with the rest */
        bool taken[SAMPLES] = { false };
        o = (struct orlop_epoch_options){ .items = items, .n = SAMPLES, .seed = 7, .world = 2, .block = 8 };
        for (o.rank = 0; o.rank < 2; o.rank++) {
                assert_int_equal(read_epoch(&o, 40, part), 40);
                for (size_t i = 0; i < 40; i++)
                        taken[part[i]] = true;
        }
        for (size_t i = 0; i < SAMPLES; i++)
                assert_int_equal(taken[all[i]], i < 80);
        o.skip = 80;
        o.world = 3;
        for (o.rank = 0; o.rank < 3; o.rank++) {
                size_t n = read_epoch(&o, SAMPLES, part);
                for (size_t i = 0; i < n; i++) {
                        assert_false(taken[part[i]]);
                        taken[part[i]] = true;
                }
        }
        for (size_t i = 0; i < SAMPLES; i++)
                assert_true(taken[i]);
        o = (struct orlop_epoch_options){ .items = items, .n = SAMPLES, .seed = 7, .epoch = 1 };
        assert_int_equal(read_epoch(&o, SAMPLES, part), SAMPLES);
        assert_memory_not_equal(all, part, SAMPLES * sizeof(all[0]));
}

#define SET 200u

static void fill_set(char names[SET][16], struct orlop_item items[SET], const char *letter)
{
        memset(items, 0, SET * sizeof(*items));
        for (unsigned i = 0; i < SET; i++) {
                snprintf(names[i], sizeof(names[i]), "%s%u", letter, i);
                items[i].object = names[i];
        }
}

/* What a child does with its parent's handle: 0 when all its samples are its own. */
static int read_in_child(const char *letter, struct orlop_epoch *of_parent)
{
        static char names[SET][16];
        static struct orlop_item items[SET];
        struct orlop_sample s;
        struct orlop_error error;
        fill_set(names, items, letter);
        if (orlop_epoch_next(of_parent, &s, &error) != ORLOP_INVALID || !strstr(error.message, "start = 5"))
                return 2;
        orlop_epoch_close(of_parent);
        /* One item takes one request: ThreadSanitizer lets no such child start a thread. */
        for (unsigned i = 0; i < SET; i += 5) {
                struct orlop_batch *x;
                size_t n;
                if (orlop_batch_get(f.h, &bucket, items + i, 1, false, &x, NULL))
                        return 3;
                const char *p = orlop_batch_item(x, 0, &n);
                if (n != 3 * strlen(names[i]) || memcmp(p, names[i], strlen(names[i])) != 0)
                        return 4;
                orlop_batch_free(x);
        }
        return 0;
}

enum { CHILDREN = 3 };

static void test_fork(void **state)
{
        static char names[SET][16];
        static struct orlop_item items[SET];
        const struct orlop_epoch_options o = { .items = items, .n = SET, .batch = 16 };
        struct orlop_epoch *e;
        struct orlop_sample s;
        pid_t children[CHILDREN];
        (void)state;
        fill_set(names, items, "p");
        assert_int_equal(orlop_epoch_open(f.h, &bucket, &o, &e, NULL), ORLOP_OK);
        for (unsigned i = 0; i < 5; i++)
                assert_int_equal(orlop_epoch_next(e, &s, NULL), ORLOP_OK);
        for (unsigned i = 0; i < ARRAY_LEN(children); i++) {
                const char letter[] = { (char)('a' + i), 0 };
                children[i] = fork();
                assert_true(children[i] >= 0);
                if (children[i] == 0)
                        _exit(read_in_child(letter, e));
        }
        for (unsigned i = 5; i < SET; i++) { /* the parent's epoch goes on meanwhile */
                assert_int_equal(orlop_epoch_next(e, &s, NULL), ORLOP_OK);
                assert_memory_equal(s.data, names[s.index], strlen(names[s.index]));
        }
        orlop_epoch_close(e);
        for (unsigned i = 0; i < ARRAY_LEN(children); i++) {
                int status;
                assert_int_equal(waitpid(children[i], &status, 0), children[i]);
                assert_int_equal(status, 0);
        }
}

/* The epoch has helpers for the further targets then, which stay behind too. */
static void test_fork_with_targets(void **state)
{
        struct orlop *of_all = f.h;
        const struct orlop_options options = { .endpoint = orlop_endpoint(of_all) };
        f.targets = "[\"t1\", \"t2\", \"t3\"]";
        f.named = 0;
        assert_int_equal(orlop_open(&options, &f.h, NULL), ORLOP_OK);
        test_fork(state);
        assert_true(f.named >= SET / 2);
        orlop_close(f.h);
        f.h = of_all;
        f.targets = NULL;
}

/* The server goes away in the middle of an epoch and comes back. */
static void test_restart(void **state)
{
        static char names[SET][16];
        static struct orlop_item items[SET];
        const struct orlop_epoch_options o = { .items = items, .n = SET, .batch = 16, .ahead = 1 };
        bool seen[SET] = { false };
        const uint32_t *index;
        struct orlop_epoch *e;
        struct orlop_batch *x;
        size_t n;
        (void)state;
        fill_set(names, items, "r");
        assert_int_equal(orlop_epoch_open(f.h, &bucket, &o, &e, NULL), ORLOP_OK);
        for (unsigned batch = 0;; batch++) {
                if (batch == 2) {
                        stop_server();
                        clock_sleep_ns(200 * NS_PER_MS); /* enough for a refusal; nothing depends on it */
                        start_server(f.address);
                }
                assert_int_equal(orlop_epoch_next_batch(e, &x, &index, &n, NULL), ORLOP_OK);
                if (n == 0)
                        break;
                for (size_t i = 0; i < n; i++) {
                        size_t size;
                        assert_memory_equal(orlop_batch_item(x, i, &size), names[index[i]], strlen(names[index[i]]));
                        assert_false(seen[index[i]]);
                        seen[index[i]] = true;
                }
                orlop_batch_free(x);
        }
        assert_null(x);
        assert_int_equal(orlop_epoch_position(e), SET);
        assert_true(orlop_epoch_ready(e, 0));
        orlop_epoch_close(e);
}

static bool say_stop(void *arg)
{
        ++*(unsigned *)arg;
        return true;
}

/* A server that takes connections and says nothing. */
static void test_interrupted(void **state)
{
        unsigned asked = 0;
        char url[80];
        int fd;
        struct orlop *h;
        struct orlop_error error;
        struct orlop_info info;
        char address[64];
        (void)state;
        assert_ok(sock_listen(STR("127.0.0.1:0"), false, 8, &fd));
        snprintf(url, sizeof(url), "http://%s", sock_local_text(fd, address));
        const struct orlop_options o = { .endpoint = url, .interrupted = say_stop, .interrupted_arg = &asked };
        assert_int_equal(orlop_open(&o, &h, NULL), ORLOP_OK);
        assert_int_equal(orlop_head(h, &bucket, "o", &info, &error), ORLOP_CANCELLED);
        assert_int_equal(asked, 1);
        /* an epoch that is closed does not wait for the answer either */
        const struct orlop_item item = { .object = "x" };
        const struct orlop_epoch_options eo = { .items = &item, .n = 1 };
        struct orlop_epoch *e;
        assert_int_equal(orlop_epoch_open(h, &bucket, &eo, &e, NULL), ORLOP_OK);
        assert_false(orlop_epoch_ready(e, 50));
        orlop_epoch_close(e);
        orlop_close(h);
        close(fd);
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_batch), cmocka_unit_test(test_targets),
                                            cmocka_unit_test(test_each_is_compared),
                                            cmocka_unit_test(test_epoch),
                                            cmocka_unit_test(test_fork_with_targets),
                                            cmocka_unit_test(test_fork), cmocka_unit_test(test_restart),
                                            cmocka_unit_test(test_interrupted) };
        return cmocka_run_group_tests(tests, set_up, tear_down);
}
