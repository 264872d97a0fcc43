/* store/fsck/test_fsck.h: what the tests of fsck share: a store with objects of all kinds, damage on purpose, and what fsck says of it. */
#ifndef ORLOP_STORE_FSCK_TEST_FSCK_H
#define ORLOP_STORE_FSCK_TEST_FSCK_H

#include <dirent.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/test_assert.h"
#include "os/fault.h"
#include "os/random.h"
#include "store/fsck/fsck.h"
#include "store/upload/test_finish.h"
#include "store/upload/upload.h"

enum { BUCKET = 7, SMALL = 3000, LARGE = 150000 };

static char base[64], paths[3][96];
static const char *path_list[3] = { paths[0], paths[1], paths[2] };
static unsigned npaths;
static struct store *store;

static inline void open_on(const char *const *list, unsigned n, const char *target)
{
        struct store_options o = {
                .paths = list, .npaths = n, .cluster_uuid = "c", .target_id = target, .node = 1, .small_max = 4096
        };

        assert_ok(store_open(&o, &store));
}

static inline void open_store(void)
{
        open_on(path_list, npaths, "t");
}

static inline int setup_n(unsigned n)
{
        const char *tmp = getenv("TMPDIR");

        (void)snprintf(base, sizeof(base), "%.40s/orlop-XXXXXX", tmp ? tmp : "/tmp");
        if (!mkdtemp(base))
                return -1;
        for (unsigned i = 0; i < ARRAY_LEN(paths); i++)
                (void)snprintf(paths[i], sizeof(paths[i]), "%s/d%u", base, i);
        npaths = n;
        open_store();
        return 0;
}

static inline int setup(void **state)
{
        (void)state;
        return setup_n(1);
}

static inline int setup2(void **state)
{
        (void)state;
        return setup_n(2);
}

static inline int setup3(void **state)
{
        (void)state;
        return setup_n(3);
}

static inline int teardown(void **state)
{
        (void)state;
        if (store)
                store_close(store);
        store = NULL;
        assert_ok(file_remove_tree(AT_FDCWD, base));
        return 0;
}

/* ---- objects: the bytes follow from the name ---- */

static inline void fill(const char *name, char *p, size_t n)
{
        uint64_t seed = hash_xxh64(name, strlen(name), 0);

        for (size_t i = 0; i < n; i++)
                p[i] = (char)(hash_mix(seed + i / 8) >> (i % 8 * 8));
}

static inline struct obj_key key_of(const char *name)
{
        return (struct obj_key){ BUCKET, str_of(name) };
}

static const struct put_attrs attrs = { .cksum_type = CKSUM_XXHASH, .versioned = true, .custom = { "\001k\001v", 4 } };

static inline void put(const char *name, size_t n)
{
        struct obj_key key = key_of(name);
        AUTO_FREE char *p = malloc(n + 1);
        char hex[CKSUM_HEX_MAX];
        struct put_attrs a = attrs;
        struct put_result r;
        struct put *w;

        fill(name, p, n);
        cksum_of(CKSUM_XXHASH, p, n, hex);
        a.cksum = str_of(hex);
        assert_ok(store_put_begin(store, &key, -1, SPACE_FOR_CLIENT, &w));
        assert_ok(store_put_write(w, p, n));
        assert_ok(store_put_commit(w, &a, &r));
}

/* A version of n bytes, all zero; its id. */
static inline uint64_t put_version(const char *name, size_t n)
{
        const struct put_attrs a = { .keep = VERSIONS_ON };
        struct obj_key key = key_of(name);
        AUTO_FREE char *p = calloc(1, n);
        struct put_result r;
        struct put *w;

        assert_ok(store_put_begin(store, &key, -1, SPACE_FOR_CLIENT, &w));
        assert_ok(store_put_write(w, p, n));
        assert_ok(store_put_commit(w, &a, &r));
        return r.stamp.hlc;
}

static inline void put_chunks(const char *name, size_t n, unsigned chunks)
{
        struct obj_key key = key_of(name);
        AUTO_FREE char *p = malloc(n + 1);
        struct put_result r;
        unsigned parts[10];
        char id[17];

        fill(name, p, n);
        assert_ok(store_upload_create(store, &key, STR_NONE, id));
        for (unsigned i = 0; i < chunks; i++) {
                size_t from = n / chunks * i, len = i + 1 == chunks ? n - from : n / chunks;
                struct put *w;

                parts[i] = i + 1;
                assert_ok(store_upload_part_begin(store, &key, str_of(id), i + 1, -1, &w));
                assert_ok(store_put_write(w, p + from, len));
                assert_ok(store_upload_part_commit(w, CKSUM_NONE, STR_NONE));
        }
        assert_ok(test_complete(store, &key, str_of(id), parts, chunks, &attrs, &r));
}

static inline struct err *get(const char *name, size_t n)
{
        struct obj_key key = key_of(name);
        AUTO_FREE char *want = malloc(n + 1), *got = malloc(n + 1);
        char hex[CKSUM_HEX_MAX];
        struct content *c;
        struct err *e;

        TRY(store_open_object(store, &key, &c));
        fill(name, want, n);
        cksum_of(CKSUM_XXHASH, want, n, hex);
        assert_int_equal(content_meta(c)->size, n);
        assert_true(str_eq(content_meta(c)->cksum, str_of(hex)));
        assert_true(str_eq(store_custom_get(content_meta(c)->custom, STR("k")), STR("v")));
        e = content_read(c, 0, got, n);
        if (!e)
                assert_memory_equal(want, got, n);
        content_unref(c);
        return e;
}

/* One upload with a part, and one append in progress. */
static inline void leave_unfinished(void)
{
        struct obj_key key = key_of("upload");
        char id[17];
        struct put *w;

        assert_ok(store_upload_create(store, &key, STR_NONE, id));
        assert_ok(store_upload_part_begin(store, &key, str_of(id), 1, -1, &w));
        assert_ok(store_put_write(w, "part", 4));
        assert_ok(store_upload_part_commit(w, CKSUM_NONE, STR_NONE));
        assert_ok(store_append_begin(store, &key, STR_NONE, id, &w));
        assert_ok(store_put_write(w, "append", 6));
        assert_ok(store_append_end(w, false));
}

/* 20 small, 10 large, 2 chunked objects; one upload and one append in progress. */
static inline void populate(void)
{
        char name[32];

        for (unsigned i = 0; i < 20; i++) {
                (void)snprintf(name, sizeof(name), "small%u", i);
                put(name, SMALL);
        }
        for (unsigned i = 0; i < 10; i++) {
                (void)snprintf(name, sizeof(name), "large%u", i);
                put(name, LARGE);
        }
        put_chunks("chunks0", 500000, 3);
        put_chunks("chunks1", 70000, 1);
        leave_unfinished();
}

enum { OBJECTS = 32, CONTENTS = 10 + 3 + 1 + 1 };

static inline unsigned readable(const char *prefix, unsigned n, size_t size)
{
        unsigned good = 0;
        char name[32];

        for (unsigned i = 0; i < n; i++) {
                struct err *e;

                (void)snprintf(name, sizeof(name), "%s%u", prefix, i);
                e = get(name, size);
                good += !e;
                err_free(e);
        }
        return good;
}

/* ---- running it ---- */

static char said[65536];
static size_t said_n;
static unsigned progress_lines;
static bool met_fault; /* whether the run of fails_with() came to it */

static inline void say(void *arg, bool progress, const char *line)
{
        (void)arg;
        progress_lines += progress;
        if (!progress && said_n < sizeof(said) - 1200)
                said_n += (size_t)snprintf(said + said_n, 1100, "%.1000s\n", line);
}

static inline struct fsck_report check(enum fsck_mode mode)
{
        struct fsck_report r;

        said_n = 0;
        said[0] = '\0';
        assert_ok(store_fsck(path_list, npaths, mode, say, NULL, &r));
        return r;
}

/* Runs fsck with this failure; true: it ended in an error. What it said is in `said`. */
static inline bool fails_with(enum fsck_mode mode, const char *spec)
{
        struct fsck_report r;
        struct err *e;

        said_n = 0;
        said[0] = '\0';
        assert_ok(fault_set(str_of(spec)));
        e = store_fsck(path_list, npaths, mode, say, NULL, &r);
        met_fault = fault_was();
        assert_ok(fault_set(STR_NONE));
        err_free(e);
        return e;
}

static inline void close_store(void)
{
        store_close(store);
        store = NULL;
}

static inline void assert_clean(void)
{
        struct fsck_report r = check(FSCK_CHECK);

        if (r.corrupt || r.missing || r.orphans)
                fail_msg("not clean: corrupt %u missing %u orphans %u\n%s", (unsigned)r.corrupt, (unsigned)r.missing,
                         (unsigned)r.orphans, said);
}

/* ---- damage ---- */

struct pick {
        struct content_id id;
        uint64_t size;
        unsigned n;
};

static inline struct err *pick_one(void *arg, struct content_id id, const struct stat *st)
{
        struct pick *p = arg;

        if ((uint64_t)st->st_size < p->size || (uint64_t)st->st_size > p->size + p->size / 32)
                return NULL;
        p->id = id;
        p->n++;
        return NULL;
}

/* The file of some content of about this size. */
static inline void content_path_of(uint64_t size, char out[static 400])
{
        char dir[256];
        struct content_dir *d;
        struct pick p = { .size = size };
        AUTO_FD int fd = -1;

        (void)snprintf(dir, sizeof(dir), "%s/orlop", paths[0]);
        assert_ok(file_open_dir(AT_FDCWD, dir, &fd));
        assert_ok(content_dir_open(fd, &d));
        assert_ok(content_each(d, pick_one, &p));
        content_dir_close(d);
        assert_true(p.n > 0);
        (void)snprintf(out, 400, "%s/content/%02x/%016llx%016llx", dir, (unsigned)(p.id.hi >> 56),
                       (unsigned long long)p.id.hi, (unsigned long long)p.id.lo);
}

/* Of some large object. */
static inline void content_path(char out[static 400])
{
        content_path_of(LARGE, out);
}

static inline void flip(const char *path, off_t at)
{
        AUTO_FD int fd = open(path, O_RDWR | O_CLOEXEC);
        char c;

        assert_true(fd >= 0);
        if (at < 0)
                at += lseek(fd, 0, SEEK_END);
        assert_int_equal(pread(fd, &c, 1, at), 1);
        c = (char)(c ^ 4);
        assert_int_equal(pwrite(fd, &c, 1, at), 1);
}

/* The n-th file of the engine that is called so, or the last one. False: there are not so many. */
static inline bool record_file(const char *suffix, unsigned n, char out[static 512])
{
        char dir[256];
        unsigned found = 0;
        DIR *d;

        (void)snprintf(dir, sizeof(dir), "%s/orlop/records", paths[0]);
        d = opendir(dir);
        assert_non_null(d);
        out[0] = '\0';
        for (struct dirent *e; found <= n && (e = readdir(d));)
                if (str_starts(str_of(e->d_name), str_of(suffix)) || str_ends(str_of(e->d_name), str_of(suffix))) {
                        (void)snprintf(out, 512, "%s/%s", dir, e->d_name);
                        found++;
                }
        closedir(d);
        return found > n;
}

/* The records of a disk that no store has open, to be changed by hand. */
struct hand {
        struct records_env *env;
        struct records *r;
};

static inline struct hand hand_open(unsigned disk)
{
        struct hand h;
        char dir[256];

        (void)snprintf(dir, sizeof(dir), "%.95s/orlop/records", paths[disk]);
        assert_ok(records_env_new(0, &h.env));
        assert_ok(records_open(h.env, dir, false, &h.r));
        return h;
}

/* kept_in_log: what was written stays in the engine's log, as after a crash. */
static inline void hand_close(struct hand *h, bool kept_in_log)
{
        if (kept_in_log)
                records_close_abruptly(h->r);
        else
                records_close(h->r);
        records_env_free(h->env);
}

/* Writes one row; a value without bytes removes it. */
static inline void hand_put(struct hand *h, enum records_family family, struct str key, struct str value)
{
        struct records_batch *b = records_batch_new();

        if (value.n == 0)
                records_batch_delete(b, h->r, family, key);
        else
                records_batch_put(b, h->r, family, key, value);
        assert_ok(records_write(h->r, b, true));
        records_batch_free(b);
}

/* Appends an object's row to value; false: there is none. */
static inline bool hand_get(struct hand *h, enum records_family family, const char *name, struct buf *value)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        struct obj_key key = key_of(name);
        char raw[RECORD_KEY_MAX];
        struct err *e = records_get(h->r, family, record_key_bound(key.bid, key.name, raw), &v);
        bool found = !e;

        if (found)
                buf_adds(value, v.data);
        err_free(e);
        return found;
}

static inline void change_record(const char *name, enum records_family family, bool remove, size_t flip_at)
{
        struct hand h = hand_open(0);
        struct obj_key key = key_of(name);
        AUTO_BUF struct buf value = BUF_INIT;
        char raw[RECORD_KEY_MAX];

        assert_true(hand_get(&h, family, name, &value));
        value.p[flip_at] = (char)(value.p[flip_at] ^ 1);
        hand_put(&h, family, record_key_bound(key.bid, key.name, raw), remove ? STR_NONE : buf_str(&value));
        hand_close(&h, false);
}

static inline unsigned quarantined(void)
{
        char dir[256];
        unsigned n = 0;
        DIR *d;

        (void)snprintf(dir, sizeof(dir), "%s/orlop/quarantine", paths[0]);
        d = opendir(dir);
        if (!d)
                return 0;
        for (struct dirent *e; (e = readdir(d));)
                n += e->d_name[0] != '.';
        closedir(d);
        return n;
}

/* Renames the database away. */
static inline void lose_records(unsigned disk)
{
        char dir[256], moved[300];

        (void)snprintf(dir, sizeof(dir), "%.95s/orlop/records", paths[disk]);
        (void)snprintf(moved, sizeof(moved), "%s/lost-%016llx", base, (unsigned long long)random_u64());
        assert_int_equal(rename(dir, moved), 0);
}

static inline void damage_manifest(void)
{
        char path[512];

        while (record_file("again-", 0, path)) /* its copies, which would mend it */
                assert_int_equal(unlink(path), 0);
        (void)record_file("MANIFEST", 0, path);
        flip(path, 20);
}

#endif
