/* Several members in one process, over loopback with the real TLS: joining, leading, dying, coming back, being removed. */
#include "cluster/member/test_member.h"
#include "cluster/state/instance.h"
#include "cluster/state/state.h"

#include "base/log.h"
#include "cluster/member/member.h"
#include "os/thread.h"

enum { NODES = 5, PATIENCE_S = 60 };

static struct test_member nodes[NODES];
static struct pool *pool;

static void start_node(struct test_member *n, const char *token)
{
        test_member_place(n);
        assert_ok(test_member_open(n, token, NULL));
        test_member_listen(n, pool);
}

/* polite: hands leadership over first. */
static void stop_node(struct test_member *n, bool polite)
{
        if (!n->c)
                return;
        test_member_stop(n, polite);
        test_member_close(n);
}

static int setup(void **state)
{
        (void)state;
        assert_ok(log_set_levels(str_of(getenv("ORLOP_TEST_LOG") ? getenv("ORLOP_TEST_LOG") : "error")));
        memset(nodes, 0, sizeof(nodes));
        return test_pool_new(&pool) ? -1 : 0;
}

static int teardown(void **state)
{
        (void)state;
        for (unsigned i = 0; i < NODES; i++) {
                stop_node(&nodes[i], true);
                if (nodes[i].dir)
                        test_dir_free(nodes[i].dir);
        }
        pool_free(pool);
        return 0;
}

static struct test_member *leader(void)
{
        for (unsigned i = 0; i < NODES; i++)
                if (nodes[i].c && cluster_is_leader(nodes[i].c))
                        return &nodes[i];
        return NULL;
}

static bool someone_leads(void *arg)
{
        (void)arg;
        return leader() != NULL;
}

/* All who run hold a lease, see n targets in an open placement, and the same leader. */
static bool settled_at(void *arg)
{
        unsigned want = *(unsigned *)arg;
        struct test_member *l = leader();
        for (unsigned i = 0; l && i < NODES; i++) {
                if (!nodes[i].c)
                        continue;
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(nodes[i].c), *ls = cluster_pin(l->c);
                if (!cluster_has_lease(nodes[i].c, clock_mono_ns()) || s->placement.n != want ||
                    s->placement.epoch != ls->placement.epoch || cluster_open_epoch(nodes[i].c) < s->placement.epoch ||
                    strcmp(s->primary->id, ls->proxy->id) != 0)
                        return false;
        }
        return l != NULL;
}

static void assert_settled(unsigned targets)
{
        if (test_wait_until(settled_at, &targets, PATIENCE_S))
                return;
        for (unsigned i = 0; i < NODES; i++) {
                if (!nodes[i].c)
                        continue;
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(nodes[i].c);
                print_message("node %u: index %llu, %u members, epoch %llu of %u, open %llu, %u earlier, lease %d, leads %d\n", i,
                              (unsigned long long)s->index, s->member_count, (unsigned long long)s->placement.epoch,
                              s->placement.n, (unsigned long long)cluster_open_epoch(nodes[i].c), s->earlier_count,
                              cluster_has_lease(nodes[i].c, clock_mono_ns()), cluster_is_leader(nodes[i].c));
        }
        fail_msg("timed out waiting for %u settled targets", targets);
}

static char *token(unsigned uses)
{
        AUTO_BUF struct buf b = BUF_INIT;
        assert_ok(cluster_token_new(leader()->c, 60 * NS_PER_SEC, uses, &b));
        char *t = str_dup(buf_str(&b));
        assert_non_null(t);
        return t;
}

static void grow(unsigned n)
{
        start_node(&nodes[0], NULL);
        assert_true(test_wait_until(someone_leads, NULL, PATIENCE_S));
        char *t = token(n);
        for (unsigned i = 1; i < n; i++)
                start_node(&nodes[i], t);
        free(t);
}

static void clean_all(void)
{
        for (unsigned i = 0; i < NODES; i++) {
                if (!nodes[i].c)
                        continue;
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(nodes[i].c);
                if (s->target)
                        assert_ok(cluster_report_clean(nodes[i].c, s->placement.epoch));
        }
        /* A node can publish a change before the others do, even before the primary. */
        assert_ok(cluster_sync(leader()->c, clock_mono_ns() + 30 * NS_PER_SEC));
}

static void test_one_with_a_port(void **state)
{
        (void)state;
        /* A cluster of one, with a bucket, gets a port. */
        nodes[0].dir = test_dir_new();
        nodes[0].port = test_free_port();
        struct cluster *c = test_open(nodes[0].dir);
        uint64_t bid = test_create(c, "kept");
        cluster_close(c);
        for (unsigned i = 0; i < 3; i++) {
                start_node(&nodes[0], NULL);
                assert_settled(1);
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(nodes[0].c);
                assert_true(snapshot_bucket_ais(s, STR("kept"))->bid == bid);
                assert_true(s->index > 0 && s->key_count == 1);
                char name[8];
                snprintf(name, sizeof(name), "b%u", i);
                test_create(nodes[0].c, name);
                stop_node(&nodes[0], i & 1);
        }
        struct cluster_opts o = test_opts(nodes[0].dir);
        assert_err(cluster_open(&o, &c), ERR_INVALID); /* no way back to a cluster of one */
        start_node(&nodes[0], NULL);
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(nodes[0].c);
        assert_int_equal(s->bucket_count, 4);
}

static void test_three(void **state)
{
        (void)state;
        grow(3);
        assert_settled(3);
        struct cluster *l = leader()->c;
        uint64_t bid = test_create(l, "b");
        for (unsigned i = 0; i < 3; i++) {
                struct bck b = test_bck("b");
                assert_ok(cluster_sync(nodes[i].c, clock_mono_ns() + PATIENCE_S * NS_PER_SEC));
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(nodes[i].c);
                assert_non_null(snapshot_bucket(s, &b));
                assert_true(snapshot_bucket(s, &b)->bid == bid);
                assert_int_equal(s->node_count, 6);
                if (nodes[i].c != l)
                        assert_err(cluster_bucket_destroy(nodes[i].c, &b, NULL), ERR_NOT_PRIMARY);
        }
        clean_all();
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(l);
        assert_int_equal(s->earlier_count, 0);
        assert_true(s->key_count == 1);
}

struct voting {
        unsigned want;
        const struct test_member *at; /* at its address of now; null: anybody */
};

static bool votes(void *arg)
{
        const struct voting *v = arg;
        struct raft_voter voters[RAFT_VOTERS_MAX];
        char address[64];
        struct test_member *l = leader();
        bool found = !v->at;
        unsigned n = l ? engine_voters(l->c->many->engine, voters) : 0, count = 0;
        snprintf(address, sizeof(address), "127.0.0.1:%u", v->at ? v->at->port : 0);
        for (unsigned i = 0; i < n; i++) {
                count += voters[i].voting;
                found |= voters[i].voting && strcmp(voters[i].address, address) == 0;
        }
        return count == v->want && found;
}

static struct err *count_doc(void *arg, struct str key, struct str body)
{
        (void)key;
        *(unsigned *)arg += body.n == 7;
        return NULL;
}

/* Whoever is told of a document passes it on; whoever is asked after a change knows it. */
static void test_any_member_is_asked(void **state)
{
        (void)state;
        nodes[2].role = CLUSTER_ROLE_TARGET;
        grow(3);
        assert_settled(3);
        for (unsigned i = 0; i < 3; i++) {
                unsigned seen = 0;
                char key[16], name[16];
                snprintf(key, sizeof(key), "job/%u", i);
                assert_ok(cluster_doc_put(nodes[i].c, str_of(key), STR("{\"a\":1}")));
                assert_ok(cluster_doc_each(nodes[i].c, STR("job/"), count_doc, &seen));
                assert_int_equal(seen, i + 1); /* read your writes */
                assert_err(cluster_doc_put(nodes[i].c, STR("member/x"), STR("{}")), ERR_INVALID);
                snprintf(name, sizeof(name), "seen%u", i);
                test_create(leader()->c, name);
                cluster_spread(leader()->c, clock_mono_ns() + PATIENCE_S * NS_PER_SEC);
                for (unsigned k = 0; k < 3; k++) {
                        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(nodes[k].c);
                        assert_non_null(snapshot_bucket_ais(s, str_of(name)));
                }
        }
        unsigned left = 0;
        assert_ok(cluster_doc_put(nodes[2].c, STR("job/1"), STR_NONE));
        assert_ok(cluster_doc_each(nodes[2].c, STR("job/"), count_doc, &left));
        assert_int_equal(left, 2);
}

/* Clients repeat a request that is unavailable, but not one that has an internal error. */
static void test_change_without_the_primary(void **state)
{
        (void)state;
        nodes[1].role = CLUSTER_ROLE_TARGET;
        grow(2);
        assert_settled(2);
        stop_node(&nodes[0], false);
        AUTO_ERR struct err *e = cluster_doc_put(nodes[1].c, STR("job/1"), STR("{}"));
        assert_true(err_code(e) == ERR_UNAVAILABLE || err_code(e) == ERR_NOT_PRIMARY);
}

/* A voter that comes back elsewhere votes from there: the others need it when one of them ends. */
static void test_voter_moves(void **state)
{
        (void)state;
        struct voting three = { .want = 3 };
        grow(3);
        assert_settled(3);
        assert_true(test_wait_until(votes, &three, PATIENCE_S));
        for (unsigned turn = 0; turn < 2; turn++) { /* one that follows, then the leader */
                struct test_member *l = leader(), *moves = turn ? l : l == &nodes[2] ? &nodes[1] : &nodes[2];
                stop_node(moves, true);
                assert_true(test_wait_until(someone_leads, NULL, PATIENCE_S));
                moves->port = test_free_port();
                start_node(moves, NULL);
                three.at = moves;
                assert_true(test_wait_until(votes, &three, PATIENCE_S));
                assert_settled(3);
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(leader()->c), *own = cluster_pin(moves->c);
                assert_int_equal(snapshot_member(s, str_of(own->member_id))->port, moves->port);
        }
        struct test_member *other = leader() == &nodes[0] || three.at == &nodes[0] ? &nodes[1] : &nodes[0];
        if (other == leader() || other == three.at)
                other = &nodes[2];
        stop_node(other, false);
        test_create(leader()->c, "by-two");
}

/* A member without a vote must follow, or it would never hear of another change. */
static void test_who_follows(void **state)
{
        (void)state;
        struct raft_voter v[] = { { .id = 1, .voting = true }, { .id = 2, .voting = false } };
        assert_true(cluster__engine_feeds(v, 2, 1, 7));
        assert_false(cluster__engine_feeds(v, 2, 1, 0)); /* no leader is known */
        assert_false(cluster__engine_feeds(v, 2, 2, 7)); /* has lost its vote, and knows it */
        assert_false(cluster__engine_feeds(v, 2, 3, 7)); /* is not in the list */
}

static void test_leader_dies_and_returns(void **state)
{
        (void)state;
        grow(3);
        assert_settled(3);
        clock_sleep_ns(6 * NS_PER_SEC); /* voters */
        assert_true(test_wait_until(votes, &(struct voting){ .want = 3 }, PATIENCE_S));
        struct test_member *old = leader();
        test_create(old->c, "before");
        int64_t died = clock_mono_ns();
        stop_node(old, false);
        assert_true(test_wait_until(someone_leads, NULL, PATIENCE_S));
        print_message("a new leader after %lld ms\n", (long long)((clock_mono_ns() - died) / NS_PER_MS));
        assert_settled(2);
        print_message("out of the map after %lld ms\n", (long long)((clock_mono_ns() - died) / NS_PER_MS));
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(leader()->c);
        assert_non_null(snapshot_bucket_ais(s, STR("before")));
        assert_true(s->tombstones && s->earlier_count > 0);
        test_create(leader()->c, "between");
        start_node(old, NULL);
        assert_settled(3);
        assert_ok(cluster_sync(old->c, clock_mono_ns() + PATIENCE_S * NS_PER_SEC));
        AUTO_SNAPSHOT const struct snapshot *t = cluster_pin(old->c);
        assert_non_null(snapshot_bucket_ais(t, STR("between")));
        clean_all();
        /* Another primary by wish. */
        struct test_member *other = leader() == &nodes[0] ? &nodes[1] : &nodes[0];
        AUTO_SNAPSHOT const struct snapshot *o = cluster_pin(other->c);
        assert_ok(cluster_set_primary(leader()->c, str_of(o->proxy->id)));
        assert_true(test_wait_until(someone_leads, NULL, PATIENCE_S));
        assert_ptr_equal(leader(), other);
}

static void test_targets_follow(void **state)
{
        (void)state;
        nodes[1].role = CLUSTER_ROLE_TARGET;
        nodes[2].role = CLUSTER_ROLE_PROXY;
        grow(3);
        assert_settled(2);
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(nodes[1].c), *p = cluster_pin(nodes[2].c);
        assert_true(!s->proxy && s->target && !p->target && p->proxy);
        /* Maintenance of a target is an epoch without it; it stays until it is clean. */
        char target[NODE_ID_MAX + 1];
        str_copy(target, sizeof(target), str_of(s->target->id));
        clean_all();
        assert_ok(cluster_node_set_flags(leader()->c, str_of(target), NODE_MAINTENANCE, 0));
        assert_settled(1);
        assert_err(cluster_member_remove(leader()->c, str_of(target), false), ERR_CONFLICT);
        clean_all();
        assert_ok(cluster_member_remove(leader()->c, str_of(target), false));
        clock_sleep_ns(3 * NS_PER_SEC);
        assert_false(cluster_has_lease(nodes[1].c, clock_mono_ns()));
        stop_node(&nodes[1], true);
        AUTO_SNAPSHOT const struct snapshot *after = cluster_pin(leader()->c);
        assert_null(snapshot_node(after, str_of(target)));
        assert_int_equal(after->member_count, 2);
        assert_err(cluster_node_set_flags(leader()->c, str_of(after->primary->id), NODE_MAINTENANCE, 0), ERR_INVALID);
        assert_err(cluster_node_set_flags(leader()->c, STR("nobody"), NODE_MAINTENANCE, 0), ERR_NODE_NOT_FOUND);
}

/* To the primary, a node that never starts is one whose response came too late. */
static void test_join_is_repeated(void **state)
{
        (void)state;
        grow(1);
        AUTO_FREE char *once = token(1);
        test_member_place(&nodes[2]);
        assert_ok(test_member_open(&nodes[2], once, NULL));
        test_member_close(&nodes[2]);
        test_member_place(&nodes[1]);
        assert_err(test_member_open(&nodes[1], once, NULL), ERR_FORBIDDEN); /* at another address */
        rpc_server_free(nodes[1].rpc);
        nodes[1].port = nodes[2].port;
        start_node(&nodes[1], once);
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(nodes[0].c);
        assert_int_equal(s->member_count, 2);

        struct test_member late = { .dir = test_dir_new(), .port = nodes[1].port };
        assert_err(test_member_open(&late, once, NULL), ERR_FORBIDDEN); /* the member has been up */
        rpc_server_free(late.rpc);
        test_dir_free(late.dir);
}

static void test_tokens(void **state)
{
        (void)state;
        grow(1);
        char *once = token(1);
        nodes[2].dir = test_dir_new();
        nodes[2].port = test_free_port();
        start_node(&nodes[1], once);
        assert_err(test_member_open(&nodes[2], once, NULL), ERR_FORBIDDEN); /* used up */
        rpc_server_free(nodes[2].rpc);
        assert_err(test_member_open(&nodes[2], "orlop-join-eyJ4Ijp9", NULL), ERR_INVALID);
        rpc_server_free(nodes[2].rpc);
        char *other = token(5);
        static const char *const needs[] = { "", "user/" };
        for (unsigned i = 0; i < ARRAY_LEN(needs); i++) { /* it could not serve, and does not become a member */
                AUTO_SNAPSHOT const struct snapshot *before = cluster_pin(nodes[0].c);
                nodes[2].needs = needs[i];
                assert_err(test_member_open(&nodes[2], other, NULL), ERR_FORBIDDEN);
                rpc_server_free(nodes[2].rpc);
                AUTO_SNAPSHOT const struct snapshot *after = cluster_pin(nodes[0].c);
                assert_int_equal(after->member_count, before->member_count);
        }
        nodes[2].needs = NULL;
        /* Of another cluster, and of an authority that is not there. */
        AUTO_ARENA struct arena a;
        arena_init(&a, 4096, 1 << 20);
        struct str plain, forged;
        assert_ok(str_base64_decode(&a, str_skip(str_of(other), strlen("orlop-join-")), &plain));
        for (unsigned i = 0; i < 2; i++) {
                AUTO_BUF struct buf text = BUF_INIT;
                buf_adds(&text, plain);
                char *at = strstr((char *)(uintptr_t)buf_cstr(&text), i ? "\"secret\":\"" : "\"authority\":\"");
                assert_non_null(at);
                at += i ? 12 : 15;
                *at = *at == 'a' ? 'b' : 'a';
                forged = str_base64url(&a, text.p, text.n);
                char t[2048];
                snprintf(t, sizeof(t), "orlop-join-" STR_FMT, STR_ARG(forged));
                int64_t began = clock_mono_ns();
                if (i) {
                        assert_err(test_member_open(&nodes[2], t, NULL), ERR_FORBIDDEN);
                        assert_true(clock_mono_ns() - began < 5 * NS_PER_SEC);
                        rpc_server_free(nodes[2].rpc);
                }
        }
        nodes[2].rpc = NULL;
        free(once);
        free(other);
}

/* ---- overload ---- */

static atomic_bool jam_ends;
static atomic_uint jammed;

static void jam(void)
{
        jammed++;
        while (!jam_ends)
                usleep(1000);
}

static void jam_worker(struct pool_task *t)
{
        (void)t;
        jam();
}

static enum http_next jam_loop(struct rpc_req *rq, struct err **ret_err)
{
        (void)rq;
        jam();
        *ret_err = NULL;
        return HTTP_ANSWERED;
}

static void call_jam(void *arg)
{
        (void)arg;
        struct rpc_peer primary = { .host = "127.0.0.1", .port = nodes[0].port };
        err_free(rpc_call(cluster_rpc(nodes[1].c), &primary, "GET", "/jam", STR_NONE, 0, 0, NULL));
}

static bool all_jammed(void *arg)
{
        return jammed == *(unsigned *)arg;
}

static bool lease_reaches(void *arg)
{
        return cluster_has_lease(nodes[1].c, *(int64_t *)arg);
}

/* With the primary's loop blocked and all of its workers for control requests taken, leases are still renewed. */
static void test_leases_under_overload(void **state)
{
        (void)state;
        static const struct rpc_route routes[] = { { .method = "GET", .path = "/jam", .on_loop = jam_loop }, { .method = NULL } };
        static struct pool_task tasks[64];
        unsigned all = ARRAY_LEN(tasks) + 1;
        struct thread *caller;
        test_member_place(&nodes[0]);
        assert_ok(test_member_open(&nodes[0], NULL, NULL));
        assert_ok(rpc_server_add(nodes[0].rpc, routes, NULL));
        test_member_listen(&nodes[0], pool);
        assert_true(test_wait_until(someone_leads, NULL, PATIENCE_S));
        AUTO_FREE char *t = token(1);
        nodes[1].role = CLUSTER_ROLE_TARGET;
        start_node(&nodes[1], t);
        assert_settled(2);
        bool renewed = false;
        /* A heartbeat that times out on a busy machine closes its connection, and the next one needs the blocked loop. */
        for (unsigned tries = 0; !renewed && tries < 3; tries++) {
                int64_t until = clock_mono_ns() + LEASE_NS;
                assert_true(test_wait_until(lease_reaches, &until, PATIENCE_S));
                jam_ends = false;
                jammed = 0;
                assert_ok(thread_start(&caller, "jam", THREAD_OTHER, call_jam, NULL));
                for (unsigned i = 0; i < ARRAY_LEN(tasks); i++) {
                        tasks[i].run = jam_worker;
                        assert_true(pool_submit(pool, POOL_CONTROL, &tasks[i]));
                }
                bool ready = test_wait_until(all_jammed, &all, 20);
                until = clock_mono_ns() + 3 * LEASE_NS / 2;
                renewed = ready && test_wait_until(lease_reaches, &until, 10);
                jam_ends = true;
                thread_join(caller);
                assert_true(test_wait_until(all_jammed, &all, PATIENCE_S));
        }
        assert_true(renewed);
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
        const struct CMUnitTest tests[] = {
                T(test_one_with_a_port), T(test_three), T(test_tokens), T(test_targets_follow),
                T(test_join_is_repeated),
                T(test_any_member_is_asked), T(test_voter_moves), T(test_leases_under_overload), T(test_change_without_the_primary),
                cmocka_unit_test(test_who_follows),
                T(test_leader_dies_and_returns),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
