/* store/test_store.h: what the tests of this folder share: a store in a fresh directory, short ways to put and get. */
#ifndef ORLOP_STORE_TEST_STORE_H
#define ORLOP_STORE_TEST_STORE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/test_assert.h"
#include "store/cache.h"
#include "store/commit/counts.h"
#include "store/disks/reads.h"
#include "store/engine.h"
#include "store/store.h"

#define TEST_MOUNTPATHS 4

struct test_store {
        char dir[128];
        char path[TEST_MOUNTPATHS][160];
        const char *paths[TEST_MOUNTPATHS];
        struct store *s;
        struct store_options o;
};

static inline void test_store_open(struct test_store *t)
{
        assert_ok(store_open(&t->o, &t->s));
}

static inline void test_store_reopen(struct test_store *t)
{
        store_close(t->s);
        t->s = NULL;
        test_store_open(t);
}

/* A restart, where records outlive one (the double in memory forgets them). */
static inline void test_store_restart(struct test_store *t)
{
#ifdef ORLOP_STORE_MEM
        (void)t;
#else
        test_store_reopen(t);
#endif
}

static inline struct store_options test_store_options(const char *const *paths, unsigned n)
{
        return (struct store_options){ .paths = paths, .npaths = n, .cluster_uuid = "c1", .target_id = "t1", .node = 7 };
}

static inline void test_store_begin(struct test_store *t, unsigned n)
{
        const char *tmp = getenv("TMPDIR");
        memset(t, 0, sizeof *t);
        snprintf(t->dir, sizeof t->dir, "%.80s/orlop-store-XXXXXX", tmp ? tmp : "/tmp");
        assert_non_null(mkdtemp(t->dir));
        for (unsigned i = 0; i < TEST_MOUNTPATHS; i++) {
                snprintf(t->path[i], sizeof t->path[i], "%s/m%u", t->dir, i);
                t->paths[i] = t->path[i];
                assert_ok(file_mkdir(AT_FDCWD, t->path[i], 0755));
        }
        t->o = test_store_options(t->paths, n);
        test_store_open(t);
}

static inline void test_store_end(struct test_store *t)
{
        store_close(t->s);
        assert_ok(file_remove_tree(AT_FDCWD, t->dir));
}

/* What the records of bucket 1 on this mountpath come to. */
static inline struct store_held test_count(struct mountpath *mp)
{
        struct store_held sum = { .known = true };
        struct records_iter *it;
        char from[RECORD_KEY_MAX], to[RECORD_KEY_MAX];
        assert_ok(records_iter_new(mp->records, RECORDS_OBJECTS, record_key_bound(1, STR_NONE, from), record_key_bound(2, STR_NONE, to), false, &it));
        for (records_iter_seek(it, STR_NONE); records_iter_valid(it); records_iter_next(it)) {
                struct record r;
                assert_ok(record_decode_brief(records_iter_key(it), records_iter_value(it), &r));
                if (r.tombstone || r.moved || r.marker || r.copy)
                        continue;
                sum.bytes += r.size;
                sum.objects++;
        }
        assert_ok(records_iter_error(it));
        records_iter_free(it);
        return sum;
}

/* What is counted is what is there, on each mountpath, once changes that nobody waits for are over. */
static inline void assert_counted(struct store *s)
{
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) {
                struct store_held have, want;
                unsigned tries = 0;
                if (!mountpath_enter(s->mp[i]))
                        continue;
                do {
                        if (tries)
                                usleep(1000);
                        have = (struct store_held){ .known = true };
                        want = test_count(s->mp[i]);
                        counts_get(&s->mp[i]->counts, 1, &have);
                } while ((have.objects != want.objects || have.bytes != want.bytes) && ++tries < 20000);
                mountpath_leave(s->mp[i]);
                assert_true(have.known);
                assert_int_equal(have.objects, want.objects);
                assert_int_equal(have.bytes, want.bytes);
        }
}

static inline struct obj_key test_key(const char *name)
{
        return (struct obj_key){ 1, str_of(name) };
}

static inline struct err *test_put_attrs(struct store *s, const char *name, struct str data, const struct put_attrs *a,
                                         struct put_result *ret)
{
        struct obj_key key = test_key(name);
        struct put *p;
        TRY(store_put_begin(s, &key, (int64_t)data.n, SPACE_FOR_CLIENT, &p));
        struct err *e = store_put_write(p, data.p, data.n);
        if (e) {
                store_put_abort(p);
                return e;
        }
        return store_put_commit(p, a, ret);
}

static inline struct err *test_put(struct store *s, const char *name, struct str data)
{
        char hex[CKSUM_HEX_MAX];
        cksum_of(CKSUM_XXHASH, data.p, data.n, hex);
        struct put_attrs a = { .cksum_type = CKSUM_XXHASH, .cksum = str_of(hex), .versioned = true };
        struct put_result r;
        return test_put_attrs(s, name, data, &a, &r);
}

/* The whole content, in b. */
static inline struct err *test_get(struct store *s, const char *name, struct buf *b)
{
        struct obj_key key = test_key(name);
        struct content *c;
        TRY(store_open_object(s, &key, &c));
        size_t n = content_meta(c)->size;
        buf_clear(b);
        char *p = buf_reserve(b, n + 1);
        struct err *e = content_read(c, 0, p, n);
        b->n = n;
        content_unref(c);
        return e;
}

#define assert_content(s, name, data)                                                                                  \
        do {                                                                                                           \
                struct buf assert_b_ = BUF_INIT;                                                                       \
                struct str assert_d_ = (data);                                                                         \
                assert_ok(test_get((s), (name), &assert_b_));                                                          \
                assert_int_equal(assert_b_.n, assert_d_.n);                                                            \
                if (assert_d_.n)                                                                                       \
                        assert_memory_equal(assert_b_.p, assert_d_.p, assert_d_.n);                                    \
                buf_fini(&assert_b_);                                                                                  \
        } while (0)
#define assert_absent(s, name)                                                \
        do {                                                                  \
                struct buf assert_b_ = BUF_INIT;                              \
                assert_err(test_get((s), (name), &assert_b_), ERR_NOT_FOUND); \
                buf_fini(&assert_b_);                                         \
        } while (0)

static inline uint64_t test_version(struct store *s, const char *name)
{
        AUTO_ARENA struct arena a;
        arena_init(&a, 1024, 0);
        struct obj_meta m;
        struct obj_key key = test_key(name);
        assert_ok(store_head(s, &key, &a, &m));
        return m.version;
}

/* How many mountpaths hold a live record of this name. */
static inline unsigned test_holders(struct store *s, const char *name)
{
        struct obj_key key = test_key(name);
        unsigned n = 0;
        for (unsigned i = 0; i < s->nmp; i++) {
                AUTO_BUF struct buf b = BUF_INIT;
                struct record r;
                if (!mountpath_enter(s->mp[i]))
                        continue;
                struct err *e = store__record_here(s->mp[i], &key, &b, &r);
                n += !e && record_alive(&r);
                err_free(e);
                mountpath_leave(s->mp[i]);
        }
        return n;
}

#endif
