/* store/commit/test_commit.h: what the tests of the commit thread share: changes as other parts of the store give them to it. */
#ifndef ORLOP_STORE_COMMIT_TEST_COMMIT_H
#define ORLOP_STORE_COMMIT_TEST_COMMIT_H

#include "store/test_store.h"

#include <semaphore.h>

#include "store/commit/commit_priv.h"

/* Places a small object with this stamp and version on one mountpath, as a resilver does. */
static inline void place_at(struct mountpath *mp, const struct obj_key *key, uint64_t hlc, uint64_t version)
{
        struct record r = { .stamp = { hlc, 1 }, .version = version, .size = 5, .where = RECORD_SMALL, .id = { .hi = hlc, .lo = 1 } };
        struct commit_op op = { .kind = COMMIT_PLACE, .key = *key, .record = &r, .small = STR("bytes") };
        assert_ok(store__commit(mp, &op));
}

/* Whether a mountpath has a row of this key. */
static inline bool has_row(struct mountpath *mp, enum records_family family, const struct obj_key *key)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        char buf[RECORD_KEY_MAX];
        struct str k;
        assert_ok(record_key(key, buf, &k));
        struct err *e = records_get(mp->records, family, k, &v);
        if (e)
                assert_err(e, ERR_NOT_FOUND);
        return !e;
}

static inline bool has_record(struct mountpath *mp, const struct obj_key *key)
{
        return has_row(mp, RECORDS_OBJECTS, key);
}

/* A change of nothing whose answer keeps the commit thread until it may go on. */
struct gate {
        struct commit_op op;
        sem_t reached, go;
};

static inline void hold(struct commit_op *op)
{
        struct gate *g = CONTAINER_OF(op, struct gate, op);
        sem_post(&g->reached);
        sem_wait(&g->go);
}

static inline void gate_close(struct gate *g, struct mountpath *mp)
{
        *g = (struct gate){ .op = { .kind = COMMIT_ROWS, .fast = true, .done = hold } };
        sem_init(&g->reached, 0, 0);
        sem_init(&g->go, 0, 0);
        assert_true(store__commit_async(mp, &g->op));
        sem_wait(&g->reached);
}

static inline void count_done(struct commit_op *op)
{
        atomic_fetch_add((_Atomic unsigned *)op->done_arg, 1);
}

/* Has these changes be one batch; each keeps its outcome. */
static inline void one_batch(struct mountpath *mp, struct commit_op *ops, unsigned n)
{
        struct gate g;
        _Atomic unsigned done = 0;
        gate_close(&g, mp);
        for (unsigned i = 0; i < n; i++) {
                ops[i].done = count_done;
                ops[i].done_arg = &done;
                assert_true(store__commit_async(mp, &ops[i]));
        }
        sem_post(&g.go);
        assert_ok(store__commit_rows(mp, NULL, 0, true));
        assert_int_equal(done, n);
}

/* A put of a small content; there is `set`. */
#define BATCH_PUT(name, text, how) { .kind = COMMIT_PUT, .key = name, .attrs = &how, .size = sizeof text - 1, .where = RECORD_SMALL, .small = STR(text), .set = set }

#endif
