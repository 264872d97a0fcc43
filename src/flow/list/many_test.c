/* Listings of 1,000 targets: flow_list() on real cluster metadata, with simulated time and simulated targets that write real
 * pages. Every listing is checked name by name, and its calls are held to a budget. */
#include <limits.h>

#include "base/hash.h"
#include "cluster/state/change_frame.h"
#include "cluster/test_util.h"
#include "flow/list/cursors.h"
#include "flow/replica/calls.h"
#include "flow/work.h"
#include "os/clock.h"

enum { TARGETS = 1000, NAMES = 200000, PAGE = 1000, PER_DIR = 20 };

static struct {
        char *dir;
        struct node node;
        struct bucket bucket;
        unsigned first[TARGETS + 1], names[NAMES]; /* the names of each target, by number */
        _Atomic int64_t now_ns;                    /* 0: the real time */
        atomic_uint calls, surveys;
        atomic_uint uncovered, reports; /* so many surveys lack a witness; each has so many reports */
        atomic_uint hidden, silent; /* a name that is not stored yet, and a target that does not respond; UINT_MAX: none */
} w;

/* ---- the simulated parts ---- */

int64_t __real_clock_mono_ns(void);
int64_t __wrap_clock_mono_ns(void);
int64_t __wrap_clock_mono_ns(void)
{
        int64_t now = w.now_ns;
        return now ? now : __real_clock_mono_ns();
}

static struct str name_of(unsigned i, char buf[static 32])
{
        return (struct str){ buf, (size_t)snprintf(buf, 32, "%05u/%06u", i / PER_DIR, i) };
}

static struct str parameter(struct arena *a, struct str target, const char *key)
{
        struct str k, v, value = STR("");
        (void)str_cut(&target, '?');
        while (http_query_next(&target, &k, &v))
                if (str_eq(k, str_of(key)))
                        err_free(str_percent_decode(a, v, false, &value));
        return value;
}

static void answer(struct rpc_fan *call)
{
        AUTO_ARENA struct arena a;
        struct list_page_writer page;
        char text[32], from[LIST_FROM_MAX];
        uint64_t rows = 0;
        arena_init(&a, 1024, 0);
        struct str at = parameter(&a, call->rq.target, "from");
        bool dirs = str_eq(parameter(&a, call->rq.target, "dirs"), STR("1")), more = false;
        ASSERT(str_u64(parameter(&a, call->rq.target, "n"), &rows));
        flow__list_page_begin(&call->body, NULL, 0);
        flow__list_page_writer(&page, &call->body, 0, false);
        unsigned t = call->peer.port - 1u, i = w.first[t];
        for (unsigned end = w.first[t + 1]; i < end;) {
                unsigned middle = (i + end) / 2;
                if (str_cmp(name_of(w.names[middle], text), at) < 0)
                        i = middle + 1;
                else
                        end = middle;
        }
        for (; i < w.first[t + 1] && !more; i++) {
                struct list_row row = { .name = name_of(w.names[i], text), .kind = dirs ? LIST_DIR : LIST_LIVE };
                if (w.names[i] == w.hidden || str_cmp(row.name, at) < 0 || (more = page.count == rows))
                        continue;
                row.name.n = dirs ? flow__list_dir_length(row.name, 0) : row.name.n;
                flow__list_page_add(&page, &row, 0);
                at = (struct str){ from, flow__list_behind(row.name, dirs, from) };
        }
        flow__list_page_end(&page, more, at);
}

void __wrap_rpc_fanout(struct rpc_client *c, struct rpc_fan *calls, size_t n, int64_t deadline_ns);
void __wrap_rpc_fanout(struct rpc_client *c, struct rpc_fan *calls, size_t n, int64_t deadline_ns)
{
        (void)c;
        (void)deadline_ns;
        w.calls += (unsigned)n;
        for (size_t i = 0; i < n; i++) {
                calls[i].body = (struct buf)BUF_INIT;
                calls[i].err = calls[i].peer.port - 1u == w.silent ? err_static(ERR_TIMEOUT) : NULL;
                if (!calls[i].err)
                        answer(&calls[i]);
        }
}

__typeof__(flow__survey) __wrap_flow__survey;
struct err *__wrap_flow__survey(struct node *n, const struct snapshot *s, const struct bucket *b, const struct str *names, unsigned count,
                                const char *also, bool deep, struct arena *a, struct survey *ret)
{
        (void)n, (void)s, (void)b, (void)names, (void)count, (void)also, (void)deep, (void)a;
        w.surveys++;
        *ret = (struct survey){ .targets = w.surveys <= w.uncovered ? w.reports : 0 };
        return NULL;
}

__typeof__(flow__uncovered) __wrap_flow__uncovered;
const char *__wrap_flow__uncovered(const struct snapshot *s, const struct bucket *b, const struct replica_report *reports, unsigned n)
{
        (void)s, (void)b, (void)reports, (void)n;
        return w.surveys <= w.uncovered ? "target0000" : NULL;
}

/* ---- the cluster ---- */

static void set_up_targets(bool settled, unsigned down)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        assert_ok(cluster__change_begin(w.node.cluster, &ch));
        cluster__state_member(&ch.next, str_of(w.node.cluster->id.member))->m.target_flags = NODE_MAINTENANCE;
        for (unsigned i = 0; i < TARGETS; i++) {
                struct member m;
                memset(&m, 0, sizeof(m));
                snprintf(m.m.id, sizeof(m.m.id), "member%04u", i);
                snprintf(m.m.target, sizeof(m.m.target), "target%04u", i);
                m.m.port = (uint16_t)(i + 1);
                m.m.up = i != down;
                m.voter_id = i + 1;
                assert_ok(cluster__state_member_put(&ch.next, &m));
        }
        assert_ok(cluster__state_place(&ch.next, true));
        for (unsigned i = 0; settled && i < ch.next.member_count; i++)
                (void)cluster__epochs_strike(&ch.next.epochs, ch.next.members[i].m.target);
        assert_ok(cluster__change_commit(&ch));
}

static unsigned target_of(unsigned name)
{
        return (unsigned)(hash_mix(name + 1) % (TARGETS - 1)); /* the last one is empty, and may be down */
}

static int set_up(void **state)
{
        (void)state;
        unsigned filled[TARGETS] = { 0 };
        memset(&w, 0, sizeof(w));
        w.hidden = w.silent = UINT_MAX;
        for (unsigned i = 0; i < NAMES; i++)
                w.first[target_of(i) + 1]++;
        for (unsigned t = 0; t < TARGETS; t++)
                w.first[t + 1] += w.first[t];
        for (unsigned i = 0; i < NAMES; i++)
                w.names[w.first[target_of(i)] + filled[target_of(i)]++] = i;
        w.dir = test_dir_new();
        w.node.cluster = test_open(w.dir);
        w.bucket = (struct bucket){ .bck = test_bck("many"), .origin = test_bck("many"), .bid = BID_AIS }; /* older than all placements */
        w.node.work = calloc(1, sizeof(*w.node.work));
        assert_non_null(w.node.work);
        assert_ok(flow__list_cursors_new(64 << 20, &w.node.work->cursors));
        set_up_targets(true, UINT_MAX);
        w.now_ns = clock_mono_ns();
        return 0;
}

static int tear_down(void **state)
{
        (void)state;
        w.now_ns = 0;
        flow__list_cursors_free(w.node.work->cursors);
        free(w.node.work);
        cluster_close(w.node.cluster);
        test_dir_free(w.dir);
        return 0;
}

/* ---- a client ---- */

struct client {
        uint64_t listing;
        bool dirs;
        unsigned next; /* the number of the name, or of the directory's first name, that must come */
        unsigned wrong;
        bool more;
};

static struct str entry_of(const struct client *c, unsigned i, char buf[static 32])
{
        struct str name = name_of(i, buf);
        return (struct str){ name.p, c->dirs ? flow__list_dir_length(name, 0) : name.n };
}

static void check_entry(void *arg, const struct flow_list_entry *e)
{
        struct client *c = arg;
        char text[32];
        c->next += c->next == w.hidden;
        c->wrong += !str_eq(e->name, entry_of(c, c->next, text));
        c->next += c->dirs ? PER_DIR : 1;
}

static struct err *try_page(struct client *c)
{
        AUTO_ARENA struct arena a;
        struct str last;
        char text[32];
        const struct flow_list_options o = { .start_after = c->next ? entry_of(c, c->next - 1, text) : STR(""), .page_size = PAGE,
                                             .no_recursion = c->dirs, .listing = c->listing, .continues = c->next > 0 };
        arena_init(&a, 1024, 0);
        return flow_list(&w.node, &w.bucket, &o, check_entry, c, &a, &c->more, &last);
}

/* Returns its calls. */
static unsigned page(struct client *c)
{
        unsigned before = w.calls;
        assert_ok(try_page(c));
        assert_int_equal(c->wrong, 0);
        return w.calls - before;
}

/* Returns the calls per page. back: each page begins with the last name of the one before, as for S3, which reads one more. */
static unsigned list_all(const char *what, struct client c, int64_t page_ns, bool back)
{
        unsigned calls = 0, pages = 0;
        do {
                calls += page(&c);
                pages++;
                c.next -= back && c.more;
                w.now_ns += page_ns;
        } while (c.more);
        assert_int_equal(c.next, NAMES);
        print_message("%s: %u pages, %u calls per page\n", what, pages, calls / pages);
        return calls / pages;
}

static void test_calls_per_page(void **state)
{
        (void)state;
        struct client plain = { .listing = 0 };
        assert_int_equal(page(&plain), TARGETS);
        assert_int_equal(page(&plain), TARGETS);
        assert_in_range(list_all("50 pages a second", (struct client){ .listing = 1 }, NS_PER_SEC / 50, false), 1, 30);
        assert_in_range(list_all("5 pages a second, as S3", (struct client){ .listing = 2 }, NS_PER_SEC / 5, true), 1, 35);
}

static void test_directories(void **state)
{
        (void)state;
        assert_in_range(list_all("directories", (struct client){ .listing = 1, .dirs = true }, 0, false), 1, 600);
}

/* The holders of a replicated bucket are surveyed once for each cursor. */
static void test_while_a_target_is_down(void **state)
{
        (void)state;
        struct client c = { .listing = 1 };
        w.bucket.props.redundancy = 3;
        (void)page(&c);
        w.now_ns = 0;
        set_up_targets(false, TARGETS - 1);
        w.now_ns = clock_mono_ns();
        assert_int_equal(page(&c), TARGETS - 1); /* another epoch */
        for (unsigned i = 0; i < 10; i++)
                assert_in_range(page(&c), 0, 30);
        assert_int_equal(w.surveys, 1);
        c.next -= 2;
        assert_int_equal(page(&c), TARGETS - 1);
        assert_int_equal(w.surveys, 2);
}

/* A listing has what was stored before its first page, whatever other listings have read. */
static void test_freshness(void **state)
{
        (void)state;
        struct client early = { .listing = 1 }, other = { .listing = 2 }, same_id = { .listing = 1 };
        w.hidden = PAGE + 5;
        (void)page(&early);
        w.hidden = UINT_MAX;
        for (unsigned i = 0; i < 2; i++) {
                assert_int_equal(page(&other), i ? 0 : TARGETS);
                assert_int_equal(page(&same_id), i ? 0 : TARGETS);
        }
        w.now_ns += 11 * NS_PER_SEC;
        assert_int_equal(page(&other), TARGETS);
        other.next = PAGE; /* a page is requested again */
        assert_int_equal(page(&other), TARGETS);
        other.next += 7 * PAGE; /* other nodes have served some */
        assert_in_range(page(&other), 0, 30);
}

static void test_waits_for_targets_that_are_up(void **state)
{
        (void)state;
        struct client c = { .listing = 1 };
        w.bucket.props.redundancy = 3;
        w.now_ns = 0;
        set_up_targets(false, TARGETS - 1);
        w.uncovered = 3;
        w.reports = TARGETS; /* this node, and all others that are up */
        assert_err(try_page(&c), ERR_UNAVAILABLE);
        assert_int_equal(w.surveys, 1);
        w.reports = TARGETS - 2;
        (void)page(&c);
        assert_int_equal(w.surveys, 4);
        w.uncovered = 0;
}

static void test_never_short(void **state)
{
        (void)state;
        struct client c = { .listing = 1 };
        struct err *e = NULL;
        (void)page(&c);
        w.silent = 7;
        while (!e && c.more)
                e = try_page(&c);
        assert_err(e, ERR_UNAVAILABLE);
        w.silent = UINT_MAX;
        assert_int_equal(page(&c), TARGETS);
}

static void test_memory_is_bounded(void **state)
{
        (void)state;
        struct client c[3] = { { .listing = 1 }, { .listing = 2 }, { .listing = 3 } };
        (void)page(&c[0]);
        struct list_remotes *r = flow__list_cursors_take(w.node.work->cursors, 1);
        assert_non_null(r);
        size_t bytes = flow__list_remotes_pause(r);
        print_message("a cursor holds %zu bytes\n", bytes);
        assert_in_range(bytes, 1, 8 << 20);
        flow__list_remotes_close(r);
        flow__list_cursors_free(w.node.work->cursors);
        assert_ok(flow__list_cursors_new(bytes * 5 / 2, &w.node.work->cursors));
        for (unsigned i = 0; i < 3; i++)
                (void)page(&c[i]);
        assert_int_equal(page(&c[2]), 0);
        assert_int_equal(page(&c[1]), 0);
        assert_int_equal(page(&c[0]), TARGETS);
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
        const struct CMUnitTest tests[] = { T(test_calls_per_page), T(test_directories), T(test_while_a_target_is_down),
                                            T(test_waits_for_targets_that_are_up),
                                            T(test_freshness), T(test_never_short), T(test_memory_is_bounded) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
