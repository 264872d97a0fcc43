/* The file system without a kernel, on a small double of a server: names, versions, what is stored when, and errors. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include "base/hash.h"
#include "base/json.h"
#include "base/test_assert.h"
#include "mount/mount.h"
#include "mount/ranges.h"
#include "mount/state.h"
#include "net/server.h"
#include "os/clock.h"
#include "os/thread.h"

#define OBJECTS 64u

struct object {
        char name[80];
        char *p; /* null: there is none */
        size_t n;
        unsigned version, id;
};
static struct {
        struct pool *pool;
        struct http_server *server;
        struct mount *m;
        struct mutex lock; /* the objects, in order of their names, and what was asked */
        struct object objects[OBJECTS];
        atomic_uint puts, gets, ids;
        atomic_bool away, refuses, impatient;
        atomic_uint said;
        atomic_int dismissed;
} f;

/* ---- the double ---- */

static struct object *find(struct str name)
{
        for (unsigned i = 0; i < OBJECTS; i++)
                if (f.objects[i].p && str_eq(name, str_of(f.objects[i].name)))
                        return &f.objects[i];
        return NULL;
}

static int by_name(const void *a, const void *b)
{
        const struct object *x = a, *y = b;
        return !x->p || !y->p ? !x->p - !y->p : strcmp(x->name, y->name);
}

static void put(const char *name, const char *p, size_t n)
{
        struct object *o = find(str_of(name));
        unsigned version = o ? o->version + 1 : 1;
        if (!o)
                o = &f.objects[OBJECTS - 1]; /* the free ones are last */
        char *copy = malloc(n + 1);
        assert_non_null(copy);
        memcpy(copy, p, n);
        free(o->p);
        *o = (struct object){ .p = copy, .n = n, .version = version, .id = ++f.ids };
        snprintf(o->name, sizeof(o->name), "%s", name);
        qsort(f.objects, OBJECTS, sizeof(*o), by_name);
}

static void put_text(const char *name, const char *text)
{
        LOCK_SCOPE(&f.lock);
        put(name, text, strlen(text));
}

static void drop(struct object *o)
{
        free(o->p);
        *o = (struct object){ .p = NULL };
        qsort(f.objects, OBJECTS, sizeof(*o), by_name);
}

static void answer_list(struct http_req *rq, struct http_resp *rs)
{
        AUTO_JSON json_t *doc = NULL;
        AUTO_BUF struct buf b = BUF_INIT;
        struct str body, last = STR_NONE;
        size_t n;
        assert_ok(http_req_read_all(rq, 1 << 20, &body));
        assert_ok(json_parse(body, 1 << 20, &doc));
        const json_t *value = json_object_get(doc, "value");
        struct str prefix = json_str(json_object_get(value, "prefix"));
        bool levels = strtoul(json_string_value(json_object_get(value, "flags")), NULL, 10) & 2048;
        json_int_t left = json_integer_value(json_object_get(value, "pagesize"));
        buf_adds(&b, STR("{\"entries\": ["));
        for (unsigned i = 0; i < OBJECTS && f.objects[i].p && left >= 0; i++) {
                const struct object *o = &f.objects[i];
                struct str name = str_of(o->name);
                if (!str_starts(name, prefix))
                        continue;
                ptrdiff_t slash = levels ? str_find(str_skip(name, prefix.n), '/') : -1;
                if (slash >= 0)
                        name.n = prefix.n + (size_t)slash + 1;
                if (last.p && str_eq(last, name))
                        continue;
                buf_printf(&b, "%s{\"name\": \"" STR_FMT "\", \"size\": \"%zu\", \"flags\": %d, \"version\": \"%u\"}", last.p ? ", " : "",
                           STR_ARG(name), o->n, slash >= 0 ? 256 : 0, o->version);
                last = name;
                left -= left == 1 ? 2 : left > 0; /* 0: no limit */
        }
        buf_adds(&b, STR("]}"));
        char *p = buf_take(&b, &n);
        http_resp_mem(rs, (struct str){ p, n }, free, p);
}

static void answer_content(struct http_req *rq, struct http_resp *rs, const struct object *o)
{
        struct str range = http_req_header(rq, STR("Range"));
        unsigned long from = 0, to = o->n - 1;
        if (rq->method == HTTP_HEAD) {
                http_resp_head_length(rs, (int64_t)o->n);
                return;
        }
        f.gets++;
        if (range.n > 0) {
                assert_int_equal(sscanf(range.p, "bytes=%lu-%lu", &from, &to), 2);
                http_resp_status(rs, 206);
                http_resp_headerf(rs, "Content-Range", "bytes %lu-%lu/%zu", from, to, o->n);
        }
        char *p = arena_dup(rq->arena, o->p + from, to - from + 1);
        http_resp_mem(rs, (struct str){ p, to - from + 1 }, NULL, NULL);
}

static struct str parameter(const struct http_req *rq, const char *name)
{
        struct str query = rq->query, key, value;
        while (http_query_next(&query, &key, &value))
                if (str_eq(key, str_of(name)))
                        return value;
        return STR_NONE;
}

/* An object's ETag is its ID. */
static bool holds(struct str condition, const struct object *o)
{
        uint64_t id;
        if (condition.n == 0)
                return true;
        return o ? str_u64(condition, &id) && id == o->id : str_eq(condition, STR("absent"));
}

/* Replaces an edit's body with its result. Each change is an offset, a length and the bytes. */
static bool apply_edit(struct http_req *rq, const struct object *o, struct str *body)
{
        uint64_t keep = 0, size = 0, frame[2];
        assert_true(str_u64(parameter(rq, "edit-keep"), &keep) && str_u64(parameter(rq, "edit-size"), &size));
        if (keep > size)
                return false;
        char *p = arena_alloc(rq->arena, size + 1);
        memset(p, 0, size);
        if (o)
                memcpy(p, o->p, MIN(keep, o->n));
        for (struct str rest = *body; rest.n > 0; rest = str_skip(rest, sizeof(frame) + frame[1])) {
                memcpy(frame, rest.p, sizeof(frame));
                memcpy(p + frame[0], rest.p + sizeof(frame), frame[1]);
        }
        *body = (struct str){ p, size };
        return true;
}

static int answer_put(struct http_req *rq, struct str name)
{
        struct str body;
        assert_ok(http_req_read_all(rq, 64 << 20, &body));
        if (str_eq(parameter(rq, "append_type"), STR("edit")) && !apply_edit(rq, find(name), &body))
                return 400;
        if (!holds(parameter(rq, "edit-if"), find(name)))
                return 412;
        f.puts++;
        if (f.refuses)
                return 507;
        put(arena_dup(rq->arena, name.p, name.n), body.p ? body.p : "", body.n);
        return 200;
}

static void describe(struct http_resp *rs, const struct object *o)
{
        http_resp_headerf(rs, "Ais-Version", "%u", o->version);
        http_resp_headerf(rs, "ETag", "%u", o->id);
}

static void answer_rename(struct http_req *rq, struct http_resp *rs, struct str name)
{
        AUTO_JSON json_t *doc = NULL;
        struct str body;
        assert_ok(http_req_read_all(rq, 1 << 20, &body));
        assert_ok(json_parse(body, 1 << 20, &doc));
        struct str to = json_str(json_object_get(doc, "name"));
        if (!holds(parameter(rq, "from-if"), find(name)) || !holds(parameter(rq, "to-if"), find(to))) {
                http_resp_status(rs, 412);
                return;
        }
        put(to.p, find(name)->p, find(name)->n);
        drop(find(name));
        describe(rs, find(to));
}

static void answer_object(struct http_req *rq, struct http_resp *rs, struct str name)
{
        struct object *o = find(name);
        struct str body;
        if (rq->method == HTTP_PUT) {
                int status = answer_put(rq, name);
                http_resp_status(rs, status);
                if (status == 200)
                        describe(rs, find(name));
        } else if (!o) {
                http_resp_status(rs, 404);
        } else if (rq->method == HTTP_DELETE) {
                drop(o);
        } else if (rq->method == HTTP_PATCH) {
                assert_ok(http_req_read_all(rq, 1 << 20, &body));
        } else if (rq->method == HTTP_POST) {
                answer_rename(rq, rs, name);
        } else {
                describe(rs, o);
                answer_content(rq, rs, o);
        }
}

static void handle(void *ctx, struct http_req *rq, struct http_resp *rs)
{
        struct str object = str_skip(rq->path, sizeof("/v1/objects/b/") - 1);
        (void)ctx;
        LOCK_SCOPE(&f.lock);
        http_resp_status(rs, f.away ? 503 : 200);
        if (f.away)
                http_resp_header(rs, "Retry-After", STR("100")); /* so that the client itself does not wait */
        else if (str_starts(rq->path, STR("/v1/objects/b/")))
                answer_object(rq, rs, object);
        else if (str_eq(rq->path, STR("/v1/daemon")))
                http_resp_status(rs, 404); /* no cluster map */
        else if (rq->method == HTTP_HEAD)
                http_resp_head_raw(rs, STR("Ais-Bucket-Props: {}\r\nOrlop-Edit: 1\r\n"));
        else
                answer_list(rq, rs);
}

static void say(const char *text)
{
        (void)text;
        f.said++;
}

static enum mount_caller caller(void)
{
        return f.impatient ? CALLER_SIGNALED : CALLER_WAITS;
}

/* The server comes back after the caller has left. */
static void dismiss(int error)
{
        f.dismissed = error;
        f.away = false;
}

static int set_up(void **state)
{
        struct pool_limits limits = { { 8, 8, 8, 8, 8, 8 }, { 8, 8, 8, 8, 8, 8 } };
        struct http_listener l = { .address = "127.0.0.1:0" };
        struct http_server_options o = { .listeners = &l, .nlisteners = 1, .loops = 1, .app = { .handle = handle } };
        char address[64], url[80];
        (void)state;
        mutex_init(&f.lock, "double", RANK_ANY);
        assert_ok(pool_new(&limits, &f.pool));
        o.pool = f.pool;
        assert_ok(http_server_new(&o, &f.server));
        assert_ok(http_server_start(f.server));
        snprintf(url, sizeof(url), "http://%s", http_server_address(f.server, 0, address));
        const struct mount_options options = { .server = { .endpoint = url },
                                               .bucket = { "b", "ais", "" },
                                               .prefix = "",
                                               .scratch = "/tmp",
                                               .patience_ms = 60000,
                                               .grace_ms = 100,
                                               .memory = 64 << 20,
                                               .say = say,
                                               .caller = caller,
                                               .dismiss = dismiss };
        return (int)mount_new(&options, &f.m, NULL);
}

static int tear_down(void **state)
{
        (void)state;
        mount_free(f.m);
        http_server_stop(f.server, clock_mono_ns() + NS_PER_SEC);
        http_server_free(f.server);
        pool_free(f.pool);
        for (unsigned i = 0; i < OBJECTS; i++)
                free(f.objects[i].p);
        mutex_fini(&f.lock);
        return 0;
}

/* ---- helpers ---- */

/* The node of a path; it must be there. */
static struct mount_inode *at(const char *path)
{
        struct mount_inode *node = mount_root(f.m);
        char part[80];
        for (size_t n; *path; path += n + (path[n] == '/')) {
                struct mount_inode *next;
                n = strcspn(path, "/");
                snprintf(part, sizeof(part), "%.*s", (int)n, path);
                assert_int_equal(mount_lookup(f.m, node, part, &next), 0);
                if (node != mount_root(f.m))
                        mount_forget(f.m, node, 1);
                node = next;
        }
        return node;
}

static void leave(struct mount_inode *node)
{
        if (node != mount_root(f.m))
                mount_forget(f.m, node, 1);
}

/* All names of a folder, each with a space, folders with a slash before it. */
static const char *names_in(const char *path, char text[static 400])
{
        struct mount_inode *folder = at(path);
        struct mount_folder *list;
        struct stat st;
        const char *name;
        size_t n = 0;
        text[0] = '\0';
        assert_int_equal(mount_folder_open(f.m, folder, &list), 0);
        for (size_t i = 2; (name = mount_folder_name(list, i, &st)); i++)
                n += (size_t)snprintf(text + n, 400 - n, "%s%s ", name, S_ISDIR(st.st_mode) ? "/" : "");
        mount_folder_close(list);
        leave(folder);
        return text;
}

static off_t size_of(struct mount_inode *node)
{
        struct stat st;
        mount_stat(f.m, node, &st);
        return st.st_size;
}

static void assert_stored(const char *name, const char *text)
{
        LOCK_SCOPE(&f.lock);
        const struct object *o = find(str_of(name));
        assert_non_null(o);
        assert_int_equal(o->n, strlen(text));
        assert_memory_equal(o->p, text, o->n);
}

static void write_text(struct mount_handle *h, const char *text, uint64_t offset)
{
        assert_int_equal(mount_write(h, text, strlen(text), offset), 0);
}

/* ---- tests ---- */

static void test_names(void **state)
{
        struct mount_inode *node;
        char text[400];
        struct mount_handle *node_handle;
        (void)state;
        put_text("n/a", "an object");
        put_text("n/a/b", "in a folder of the same name");
        put_text("n/a-", "sorted between them");
        put_text("n//c", "no path leads here");
        put_text("n/../d", "nor here");
        put_text("n/marker/", "");
        f.said = 0;
        assert_string_equal(names_in("n", text), "a/ a- marker/ ");
        assert_string_equal(names_in("n/a", text), "b ");
        assert_string_equal(names_in("n/marker", text), "");
        assert_int_equal(f.said, 1);
        struct mount_inode *folder = at("n");
        assert_int_equal(mount_rmdir(f.m, folder, "marker"), 0);
        assert_string_equal(names_in("n", text), "a/ a- ");
        assert_int_equal(mount_lookup(f.m, folder, "x", &node), ENOENT);
        assert_int_equal(mount_lookup(f.m, folder, "a", &node), 0);
        assert_int_equal(mount_open(f.m, node, O_RDONLY, &node_handle), EISDIR);
        leave(node);
        leave(folder);
}

/* An object that is replaced: who has it open gets the old one whole, or ESTALE. */
static void test_versions(void **state)
{
        enum { N = 9 << 20 };
        static char old[N], new[N], p[N];
        size_t n;
        struct mount_handle *again_handle, *large_handle, *small_handle;
        (void)state;
        for (unsigned i = 0; i < N; i++) {
                old[i] = (char)(i * 7 + i / 251);
                new[i] = (char)~old[i];
        }
        mutex_lock(&f.lock);
        put("v/large", old, N);
        put("v/small", "old", 3);
        mutex_unlock(&f.lock);
        struct mount_inode *small = at("v/small"), *large = at("v/large"), *again;
        assert_int_equal(mount_open(f.m, small, O_RDONLY, &small_handle), 0);
        assert_int_equal(mount_open(f.m, large, O_RDONLY, &large_handle), 0);
        f.gets = 0;
        for (size_t i = 0; i < N; i += 128 << 10) {
                assert_int_equal(mount_read(large_handle, p + i, 128 << 10, i, &n), 0);
                assert_int_equal(n, 128 << 10);
        }
        assert_memory_equal(p, old, N);
        assert_in_range(f.gets, 3, 12); /* not one by one */
        assert_int_equal(mount_read(large_handle, p, 10, N, &n), 0);
        assert_int_equal(n, 0);
        mutex_lock(&f.lock);
        put("v/large", new, N);
        put("v/small", "new", 3);
        mutex_unlock(&f.lock);
        assert_int_equal(mount_read(small_handle, p, 10, 0, &n), 0);
        assert_int_equal(n, 3);
        assert_memory_equal(p, "old", 3);
        int error = 0;
        for (size_t i = 0; i < N && !error; i += 128 << 10) {
                error = mount_read(large_handle, p, 128 << 10, i, &n);
                if (!error)
                        assert_memory_equal(p, old + i, n);
        }
        assert_int_equal(error, ESTALE);
        again = at("v/large");
        assert_ptr_not_equal(again, large);
        assert_int_equal(mount_open(f.m, again, O_RDONLY, &again_handle), 0);
        assert_int_equal(mount_read(again_handle, p, 1000, 5000, &n), 0);
        assert_memory_equal(p, new + 5000, 1000);
        mount_close(again_handle);
        mount_close(large_handle);
        mount_close(small_handle);
        assert_int_equal(mount_open(f.m, small, O_RDONLY, &small_handle), ESTALE); /* look again */
        leave(again);
        leave(large);
        leave(small);
}

/* The new object has the same size and version, and no checksum. */
static void test_deleted_and_written_again(void **state)
{
        static char data[20 << 20];
        char byte;
        size_t n;
        struct mount_handle *node_handle;
        (void)state;
        mutex_lock(&f.lock);
        put("v/again", data, sizeof(data));
        mutex_unlock(&f.lock);
        struct mount_inode *node = at("v/again");
        assert_int_equal(mount_open(f.m, node, O_RDONLY, &node_handle), 0);
        assert_int_equal(mount_read(node_handle, &byte, 1, 0, &n), 0);
        mutex_lock(&f.lock);
        drop(find(STR("v/again")));
        put("v/again", data, sizeof(data));
        mutex_unlock(&f.lock);
        assert_int_equal(mount_read(node_handle, &byte, 1, sizeof(data) - 1, &n), ESTALE);
        mount_close(node_handle);
        leave(node);
}

/* One PUT for a file that is written and closed, whatever is written where. */
static void test_write(void **state)
{
        struct mount_inode *folder, *node, *other;
        char text[400];
        size_t n;
        struct mount_handle *node_handle, *other_handle;
        (void)state;
        assert_int_equal(mount_mkdir(f.m, mount_root(f.m), "w", &folder), 0);
        assert_string_equal(names_in("w", text), "");
        assert_int_equal(mount_open_name(f.m, folder, "x", O_RDWR | O_CREAT, &node, &node_handle), 0);
        f.puts = 0;
        write_text(node_handle, "world", 6);
        write_text(node_handle, "hello ", 0);
        assert_int_equal(size_of(node), 11);
        assert_string_equal(names_in("w", text), "x ");
        assert_int_equal(mount_read(node_handle, text, 5, 4, &n), 0);
        assert_memory_equal(text, "o wor", 5);
        assert_int_equal(f.puts, 0);
        assert_int_equal(mount_flush(node_handle), 0);
        mount_close(node_handle);
        assert_int_equal(f.puts, 1);
        assert_stored("w/x", "hello world");
        /* a part of one that exists */
        assert_int_equal(mount_open(f.m, node, O_WRONLY, &node_handle), 0);
        write_text(node_handle, "W", 6);
        assert_int_equal(mount_flush(node_handle), 0);
        assert_int_equal(mount_flush(node_handle), 0);
        mount_close(node_handle);
        assert_int_equal(f.puts, 2);
        assert_stored("w/x", "hello World");
        assert_int_equal(mount_open(f.m, node, O_WRONLY, &node_handle), 0);
        assert_int_equal(mount_resize(node_handle, 5), 0);
        mount_close(node_handle);
        assert_stored("w/x", "hello");
        /* it is not emptied while somebody reads it: the name gets a new node */
        assert_int_equal(mount_open(f.m, node, O_RDONLY, &node_handle), 0);
        assert_int_equal(mount_open(f.m, node, O_WRONLY | O_TRUNC, &node_handle), ESTALE);
        other = at("w/x");
        assert_int_equal(mount_open(f.m, other, O_WRONLY | O_TRUNC, &other_handle), 0);
        assert_int_equal(mount_flush(other_handle), 0);
        assert_stored("w/x", "");
        assert_int_equal(mount_read(node_handle, text, 10, 0, &n), 0);
        assert_memory_equal(text, "hello", 5);
        mount_close(other_handle);
        mount_close(node_handle);
        leave(other);
        leave(node);
        leave(folder);
}

/* What could not be stored is what close() says, and then nobody sees it. */
static void test_refused(void **state)
{
        struct mount_inode *node;
        char text[400];
        struct mount_handle *node_handle;
        (void)state;
        put_text("r/x", "old");
        node = at("r/x");
        f.refuses = true;
        f.said = 0;
        assert_int_equal(mount_open(f.m, node, O_WRONLY | O_TRUNC, &node_handle), 0);
        write_text(node_handle, "new text", 0);
        assert_int_equal(mount_flush(node_handle), ENOSPC);
        f.puts = 0;
        mount_close(node_handle);
        assert_int_equal(f.puts, 0);
        assert_int_equal(f.said, 1);
        leave(node);
        f.refuses = false;
        node = at("r/x");
        assert_int_equal(size_of(node), 3);
        leave(node);
        struct mount_inode *folder = at("r");
        assert_int_equal(mount_open_name(f.m, folder, "..", O_WRONLY | O_CREAT, &node, &node_handle), EINVAL);
        assert_int_equal(mount_rename(f.m, folder, "x", folder, "y", false), EIO);
        assert_int_equal(mount_rename(f.m, mount_root(f.m), "r", mount_root(f.m), "s", false), EIO);
        leave(folder);
        assert_string_equal(names_in("r", text), "x ");
}

static void test_change(void **state)
{
        struct mount_inode *top = mount_root(f.m), *from, *to, *file;
        char text[400];
        struct mount_handle *file_handle;
        (void)state;
        put_text("c/a", "1");
        put_text("c/b", "2");
        put_text("c/deep/x", "3");
        from = at("c");
        file = at("c/deep/x");
        assert_int_equal(mount_rename(f.m, from, "a", from, "b", true), EEXIST);
        assert_int_equal(mount_rename(f.m, from, "a", from, "free", true), 0);
        assert_int_equal(mount_rename(f.m, from, "free", from, "b", false), 0);
        assert_stored("c/b", "1");
        assert_string_equal(names_in("c", text), "b deep/ ");
        assert_int_equal(mount_rmdir(f.m, top, "c"), ENOTEMPTY);
        assert_int_equal(mount_mkdir(f.m, top, "e", &to), 0);
        assert_int_equal(mount_rename(f.m, top, "c", top, "e", false), 0);
        assert_stored("e/b", "1");
        assert_stored("e/deep/x", "3");
        assert_int_equal(mount_open(f.m, file, O_RDONLY, &file_handle), 0); /* it went along */
        mount_close(file_handle);
        leave(file);
        leave(to);
        leave(from);
        /* a folder stays when its last object goes, as in other file systems */
        to = at("e/deep");
        assert_int_equal(mount_unlink(f.m, to, "x"), 0);
        assert_string_equal(names_in("e", text), "b deep/ ");
        leave(to);
        to = at("e");
        assert_int_equal(mount_rmdir(f.m, to, "deep"), 0);
        assert_string_equal(names_in("e", text), "b ");
        leave(to);
}

/* An open file keeps its data when this mount deletes it, renames another over it, or writes it again. */
static void test_retained(void **state)
{
        static char large[2 << 20]; /* too large to be read when it is opened */
        struct mount_handle *node_handle;
        (void)state;
        memset(large, 'w', sizeof(large) - 1);
        for (unsigned how = 0; how < 3; how++) {
                char path[] = { 'k', '/', (char)('0' + how), '\0' }, text[4];
                size_t n;
                put_text(path, large);
                put_text("k/new", "new");
                struct mount_inode *folder = at("k"), *node = at(path);
                assert_int_equal(mount_open(f.m, node, O_RDONLY, &node_handle), 0);
                if (how == 0) {
                        assert_int_equal(mount_unlink(f.m, folder, path + 2), 0);
                } else if (how == 1) {
                        assert_int_equal(mount_rename(f.m, folder, "new", folder, path + 2, false), 0);
                } else {
                        assert_int_equal(mount_open(f.m, node, O_WRONLY | O_TRUNC, &node_handle), ESTALE);
                        put_text(path, "new");
                }
                assert_int_equal(mount_read(node_handle, text, 4, 1 << 20, &n), 0);
                assert_memory_equal(text, "wwww", 4);
                f.puts = 0;
                mount_close(node_handle);
                assert_int_equal(f.puts, 0);
                leave(node);
                leave(folder);
        }
}

static void come_back(void *arg)
{
        (void)arg;
        clock_sleep_ns(100 * NS_PER_MS);
        f.away = false;
}

/* Calls wait for a server that is away, as long as their callers do. */
static void test_away(void **state)
{
        struct mount_inode *node;
        struct thread *t;
        (void)state;
        put_text("away", "here");
        f.away = true;
        f.impatient = true;
        assert_int_equal(mount_lookup(f.m, mount_root(f.m), "away", &node), EINTR);
        f.impatient = false;
        assert_ok(thread_start(&t, "back", THREAD_OTHER, come_back, NULL));
        assert_int_equal(mount_lookup(f.m, mount_root(f.m), "away", &node), 0);
        thread_join(t);
        leave(node);
}

/* A change that has begun continues without its caller. */
static void test_dismissed(void **state)
{
        struct mount_inode *top = mount_root(f.m), *node;
        struct mount_handle *h;
        (void)state;
        assert_int_equal(mount_open_name(f.m, top, "left", O_WRONLY | O_CREAT | O_TRUNC, &node, &h), 0);
        write_text(h, "kept", 0);
        f.impatient = f.away = true;
        assert_int_equal(mount_flush(h), 0);
        assert_int_equal(atomic_exchange(&f.dismissed, -1), EINTR);
        assert_stored("left", "kept");
        mount_close(h);
        leave(node);
        f.away = true;
        assert_int_equal(mount_unlink(f.m, top, "left"), 0);
        assert_int_equal(f.dismissed, EINTR);
        f.impatient = false;
        assert_int_equal(mount_lookup(f.m, top, "left", &node), ENOENT);
}

/* Only storing or discarding makes a file clean, and only emptying or discarding repairs it. */
static void test_states(void **state)
{
        (void)state;
        for (enum file_state from = 0; from < FILE_STATES; from++)
                for (enum file_event event = 0; event < FILE_EVENTS; event++) {
                        enum file_state to = mount__next_state(from, event);
                        if (to == FILE_CLEAN)
                                assert_true(event == EVENT_STORED || (event == EVENT_DISCARDED && from != FILE_DIRTY));
                        if (from == FILE_BROKEN && to != FILE_BROKEN && to != FILE_STATES)
                                assert_true(event == EVENT_EMPTIED || event == EVENT_DISCARDED);
                }
}

static void test_ranges(void **state)
{
        struct ranges r = { .n = 0 };
        bool model[300] = { false };
        (void)state;
        for (uint64_t i = 0; i < 2000; i++) {
                uint64_t random = hash_xxh64(&i, sizeof(i), 0), start = random % 256, n = (random >> 8) % 12;
                if (n == 11) {
                        mount__ranges_cut(&r, start);
                        memset(model + start, false, sizeof(model) - start);
                } else {
                        assert_true(mount__ranges_add(&r, start, start + n));
                        memset(model + start, true, n);
                }
                for (uint64_t offset = 0; offset < sizeof(model); offset++)
                        assert_int_equal(mount__ranges_next(&r, offset).start <= offset, model[offset]);
                for (size_t k = 1; k < r.n; k++)
                        assert_true(r.v[k - 1].end < r.v[k].start);
        }
        free(r.v);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_names),   cmocka_unit_test(test_versions),
                cmocka_unit_test(test_deleted_and_written_again), cmocka_unit_test(test_write),
                cmocka_unit_test(test_refused), cmocka_unit_test(test_change),   cmocka_unit_test(test_away),
                cmocka_unit_test(test_retained), cmocka_unit_test(test_states), cmocka_unit_test(test_ranges),
                cmocka_unit_test(test_dismissed),
        };
        return cmocka_run_group_tests(tests, set_up, tear_down);
}
