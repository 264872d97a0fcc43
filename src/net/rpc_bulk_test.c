/* Shared calls, without a network and without the limit on gathering, so that the counts are exact. */
#include "net/rpc_bulk.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/test_assert.h"
#include "net/rpc_bulk_wire.h"
#include "os/clock.h"
#include "os/thread.h"

#define WIDTH 16u
enum { GOOD, DEAD, CUT_OFF, PEERS };
enum { REFUSED = 5, LARGE = 7 }; /* operations */

static const char large[RPC_BULK_ITEM_MAX + 1];
static struct rpc_client *client;
static atomic_uint requests, alone, finished;

static struct err *echo(struct rpc_req *rq)
{
        uint64_t i;
        TRY(rpc_query_u64(rq, "i", 0, &i));
        if (i == REFUSED)
                return err_new(ERR_PRECONDITION, "refused");
        return rpc_reply_bytes(rq, i == LARGE ? (struct str){ large, sizeof(large) }
                                              : rq->http->body_mem);
}

static void run_backwards(void *ctx, unsigned count, rpc_bulk_fn *fn, void *arg)
{
        (void)ctx;
        while (count > 0)
                fn(arg, --count);
}

static void respond(struct rpc_fan *call)
{
        AUTO_ARENA struct arena a;
        arena_init(&a, 1024, 0);
        struct http_req http = { .arena = &a,
                                 .body_length = (int64_t)call->rq.body.n,
                                 .body_mem = call->rq.body };
        struct http_resp resp = { .status = 0 };
        ASSERT(str_eq(call->rq.target, STR("/echo-many")));
        ASSERT(rpc_bulk_serve(&(struct rpc_req){ .http = &http, .resp = &resp }, NULL, echo,
                              run_backwards) == NULL);
        buf_add(&call->body, resp.mem.p, call->peer.port == CUT_OFF ? 0 : resp.mem.n);
        call->err = call->peer.port == DEAD ? err_static(ERR_CLOSED) : NULL;
        buf_fini(&resp.head);
        requests++;
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
__typeof__(rpc_fanout) __wrap_rpc_fanout;
__typeof__(rpc_call_with) __wrap_rpc_call_with;
__typeof__(cond_wait_until) __wrap_cond_wait_until;

void __wrap_rpc_fanout(struct rpc_client *c, struct rpc_fan *calls, size_t n, int64_t deadline_ns)
{
        (void)c, (void)deadline_ns;
        for (size_t i = 0; i < n; i++)
                respond(&calls[i]);
}

struct err *__wrap_rpc_call_with(struct rpc_client *c, const struct rpc_peer *peer,
                                 const struct rpc_request *rq, struct buf *b)
{
        (void)c, (void)peer;
        alone++;
        buf_adds(b, rq->body);
        return NULL;
}

__typeof__(cond_wait_until) __real_cond_wait_until;
static _Thread_local bool is_calling;

bool __wrap_cond_wait_until(struct cond *c, struct mutex *m, int64_t deadline_mono_ns)
{
        if (!is_calling)
                return __real_cond_wait_until(c, m, deadline_mono_ns);
        cond_wait(c, m);
        return true;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static void call_all(void *arg, unsigned i)
{
        char target[32];
        struct rpc_fan calls[PEERS];
        (void)arg;
        snprintf(target, sizeof(target), "/echo?i=%u", i);
        for (unsigned k = 0; k < PEERS; k++)
                calls[k] = (struct rpc_fan){ .peer.port = (uint16_t)k,
                                             .rq = { .target = str_of(target),
                                                     .body = str_of(target) } };
        is_calling = true;
        rpc_bulk_fanout(client, calls, PEERS, 0);
        is_calling = false;
        ASSERT(err_code(calls[GOOD].err) == (i == REFUSED ? ERR_PRECONDITION : ERR_NONE));
        ASSERT(i == REFUSED || str_eq(buf_str(&calls[GOOD].body), str_of(target)));
        ASSERT(err_code(calls[DEAD].err) == ERR_CLOSED &&
               err_code(calls[CUT_OFF].err) == ERR_MALFORMED);
        for (unsigned k = 0; k < PEERS; k++) {
                err_free(calls[k].err);
                buf_fini(&calls[k].body);
        }
        finished++;
}

static void call_after_the_others(void *arg, unsigned i)
{
        if (i == 0) {
                rpc_bulk_suspend();
                while (finished < WIDTH - 1)
                        clock_sleep_ns(NS_PER_MS);
                rpc_bulk_resume();
        }
        call_all(arg, i);
}

static void expect_rounds(unsigned count, rpc_bulk_fn *fn, unsigned rounds)
{
        const struct pool_limits limits = { .max_running[POOL_DATA] = WIDTH,
                                            .max_queued[POOL_DATA] = WIDTH };
        struct pool *pool;
        requests = alone = finished = 0;
        assert_ok(pool_new(&limits, &pool));
        assert_ok(rpc_client_new(&(struct rpc_client_options){ .pool = NULL }, &client));
        rpc_bulk_run(&(struct rpc_bulk_options){ client, pool, POOL_DATA, WIDTH - 1 }, count, fn,
                     NULL);
        pool_free(pool);
        rpc_client_free(client);
        assert_int_equal(finished, count);
        assert_int_equal(requests, rounds * PEERS);
        assert_int_equal(alone, 1);
}

static void test_each_call_gets_its_result(void **state)
{
        (void)state;
        expect_rounds(10 * WIDTH + 1, call_all, 11);
}

static void test_suspended_operation_delays_no_other(void **state)
{
        (void)state;
        expect_rounds(WIDTH, call_after_the_others, 2);
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_each_call_gets_its_result),
                                            cmocka_unit_test(
                                                    test_suspended_operation_delays_no_other) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
