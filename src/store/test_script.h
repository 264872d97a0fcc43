/* store/test_script.h: a row of changes of every kind, and what the store must hold after each: for the tests that let it fail at any point. */
#ifndef ORLOP_STORE_TEST_SCRIPT_H
#define ORLOP_STORE_TEST_SCRIPT_H

#include "store/test_store.h"

#define OBJECTS 4
#define HISTORY 8

struct object {
        bool present;
        unsigned seed;
        size_t size;
        char custom;
};
struct world {
        struct object o[OBJECTS];
        unsigned kept, history[HISTORY]; /* steps that made the versions of one more object, the newest first */
};
/* KEEP, MARK and DROP are of the object that keeps its versions; DROP ends the one at `other` in its history. */
enum op_kind { PUT, DELETE, RENAME, CUSTOM, GIVE, GIVE_OLD, BURY, MOVED, REPACK, KEEP, MARK, DROP };
struct op {
        enum op_kind kind;
        unsigned object, other;
        size_t size;
        bool fast;
};
static const struct op script[] = {
        { PUT, 0, 0, 100, false },    { PUT, 1, 0, 90000, false }, { PUT, 0, 0, 200, false },
        { PUT, 1, 0, 120000, false }, { CUSTOM, 0, 0, 0, false },  { RENAME, 0, 2, 0, false },
        { RENAME, 1, 3, 0, false },   { CUSTOM, 3, 0, 0, false },  { PUT, 1, 0, 50, false },
        { RENAME, 3, 1, 0, false },   { DELETE, 1, 0, 0, false },  { PUT, 1, 0, 70000, false },
        { PUT, 1, 0, 10, false },     { PUT, 1, 0, 80000, false }, { DELETE, 2, 0, 0, false },
        { PUT, 2, 0, 0, false },      { RENAME, 1, 2, 0, false },  { PUT, 0, 0, 3000, false },
        { RENAME, 2, 0, 0, false },   { GIVE, 0, 0, 60000, false }, { GIVE_OLD, 0, 0, 50000, false },
        { MOVED, 0, 0, 0, false },    { GIVE, 0, 0, 200, false },  { MOVED, 0, 0, 0, false },
        { PUT, 0, 0, 40000, false },  { BURY, 0, 0, 0, false },    { GIVE, 1, 0, 50000, false },
        { REPACK, 1, 0, 20000, false }, { CUSTOM, 1, 0, 0, false },  { REPACK, 1, 0, 30000, false },
        { RENAME, 1, 3, 0, false },   { REPACK, 3, 0, 0, false },
        { KEEP, 0, 0, 90000, false }, { KEEP, 0, 0, 300, false },  { KEEP, 0, 0, 60000, false },
        { MARK, 0, 0, 0, false },     { DROP, 0, 2, 0, false },    { DROP, 0, 0, 0, false },
        { KEEP, 0, 0, 200, false },   { DROP, 0, 0, 0, false },    { DROP, 0, 0, 0, false },
        { KEEP, 0, 0, 70000, false },
};
#define STEPS ARRAY_LEN(script)
static const char *const object_names[OBJECTS] = { "zero", "dir/one", "two", "dir/three" };

static struct str data_of(unsigned seed, size_t n, char *buf)
{
        /* The bytes repeat, and a loop over all of them is slow under a sanitizer. */
        size_t done = MIN(n, (size_t)7 * 256);
        for (size_t i = 0; i < done; i++)
                buf[i] = (char)(seed * 31 + i / 7);
        for (; done < n; done *= 2)
                memcpy(buf + done, buf, MIN(done, n - done));
        return (struct str){ buf, n };
}

static struct str custom_of(char c, char out[4])
{
        memcpy(out, "\001k\001", 3);
        out[3] = c;
        return c ? (struct str){ out, 4 } : STR_NONE;
}

static void apply(struct world *w, unsigned step)
{
        const struct op *op = &script[step];
        struct object *o = &w->o[op->object];
        switch (op->kind) {
        case PUT:
        case GIVE:
                *o = (struct object){ .present = true, .seed = step, .size = op->size };
                break;
        case DELETE:
        case BURY:
        case MOVED:
                *o = (struct object){ .present = false };
                break;
        case GIVE_OLD:
        case REPACK:
                break;
        case RENAME:
                w->o[op->other] = *o;
                *o = (struct object){ .present = false };
                break;
        case CUSTOM:
                o->custom = (char)('a' + step);
                break;
        case KEEP:
        case MARK:
                memmove(w->history + 1, w->history, (HISTORY - 1) * sizeof *w->history);
                w->history[0] = step;
                w->kept++;
                break;
        case DROP:
                memmove(w->history + op->other, w->history + op->other + 1, (HISTORY - 1 - op->other) * sizeof *w->history);
                w->kept--;
                break;
        }
}

/* A copy from another node, newer than all here, or older than what is here. */
static struct err *give(struct store *s, const char *name, struct str data, bool old)
{
        struct put_attrs a = { .given = true, .version = 9, .epoch = 3, .mtime_ns = 1, .atime_ns = 1 };
        struct put_result r;
        a.stamp = (struct stamp){ old ? 5 : store_clock_now(s) + 10, 3 };
        TRY(test_put_attrs(s, name, data, &a, &r));
        return r.superseded == old ? NULL : err_new(ERR_INTERNAL, "the wrong stamp won");
}

static struct err *mark_moved(struct store *s, const struct obj_key *key)
{
        AUTO_ARENA struct arena a;
        struct obj_meta m;
        arena_init(&a, 4096, 0);
        TRY(store_record_head(s, key, &a, &m));
        return store_mark_moved(s, key, m.stamp);
}

/* Ends the n-th version. */
static struct err *drop_version(struct store *s, const struct obj_key *key, unsigned n)
{
        struct scan *sc;
        struct str name;
        struct obj_meta m;
        TRY(store_scan_open_versions(s, key->bid, key->name, STR_NONE, false, &sc));
        for (unsigned i = 0; i <= n; i++)
                assert_true(store_scan_next(sc, false, &name, &m));
        uint64_t id = obj_version_id(&m);
        TRY(store_scan_close(sc));
        return store_drop_version(s, key, id, NULL, false);
}

static struct err *run_step(struct store *s, unsigned step, char *buf)
{
        const struct op *op = &script[step];
        struct obj_key key = test_key(object_names[op->object]), to = test_key(object_names[op->other % OBJECTS]);
        struct obj_key kept = test_key("versions");
        char cb[4];
        struct put_result r;
        switch (op->kind) {
        case PUT:
                return test_put_attrs(s, object_names[op->object], data_of(step, op->size, buf),
                                      &(struct put_attrs){ .fast = op->fast }, &r);
        case DELETE:
                return store_delete(s, &key, NULL, op->fast);
        case RENAME:
                return store_rename(s, &key, &to, op->fast);
        case GIVE:
        case GIVE_OLD:
                return give(s, object_names[op->object], data_of(step, op->size, buf), op->kind == GIVE_OLD);
        case BURY:
                return store_put_tombstone(s, &key, (struct stamp){ store_clock_now(s) + 10, 3 }, 3);
        case MOVED:
                return mark_moved(s, &key);
        case REPACK:
                return store_repack(s, &key, op->size, op->fast, &(bool){ false });
        case CUSTOM:
                return store_set_custom(s, &key, custom_of((char)('a' + step), cb), true, op->fast);
        case KEEP:
                return test_put_attrs(s, "versions", data_of(step, op->size, buf), &(struct put_attrs){ .keep = VERSIONS_ON }, &r);
        case MARK:
                return store_put_marker(s, &kept, VERSIONS_ON, NULL, false, &r);
        case DROP:
                return drop_version(s, &kept, op->other);
        }
        return NULL;
}

static bool object_is(struct store *s, unsigned i, const struct object *want, char *buf)
{
        struct obj_key key = test_key(object_names[i]);
        struct content *c;
        char cb[4];
        struct err *e = store_open_object(s, &key, &c);
        if (err_code(e) == ERR_NOT_FOUND) {
                err_free(e);
                return !want->present;
        }
        assert_ok(e); /* CORRUPT is never right */
        AUTO_FREE char *got = malloc(content_meta(c)->size + 1);
        size_t n = content_meta(c)->size;
        assert_ok(content_read(c, 0, got, n));
        bool same = want->present && n == want->size && memcmp(got, data_of(want->seed, want->size, buf).p, n) == 0 &&
                    str_eq(content_meta(c)->custom, custom_of(want->custom, cb));
        content_unref(c);
        return same;
}

static bool version_is(struct store *s, struct str name, const struct obj_meta *m, unsigned step, char *buf)
{
        struct obj_key key = { 1, name };
        struct content *c;
        size_t n = script[step].size;
        if (m->marker || script[step].kind == MARK)
                return m->marker && script[step].kind == MARK;
        assert_ok(store_open_object(s, &key, &c));
        AUTO_FREE char *got = malloc(n + 1);
        bool same = content_meta(c)->size == n;
        if (same)
                assert_ok(content_read(c, 0, got, n));
        content_unref(c);
        return same && memcmp(got, data_of(step, n, buf).p, n) == 0;
}

/* All versions are there, in their order, and the newest is what ordinary readers see. */
static bool history_is(struct store *s, const struct world *w, char *buf)
{
        struct scan *sc;
        struct str name;
        struct obj_meta m;
        unsigned n = 0;
        bool same = true;
        assert_ok(store_scan_open_versions(s, 1, STR("versions"), STR_NONE, false, &sc));
        for (; same && store_scan_next(sc, true, &name, &m); n++)
                same = n < w->kept && object_is_older(name) == (n > 0) && version_is(s, name, &m, w->history[n], buf);
        assert_ok(store_scan_close(sc));
        return same && n == w->kept;
}

static bool world_is(struct store *s, const struct world *w, char *buf)
{
        if (!history_is(s, w, buf))
                return false;
        for (unsigned i = 0; i < OBJECTS; i++)
                if (!object_is(s, i, &w->o[i], buf))
                        return false;
        return true;
}

#endif
