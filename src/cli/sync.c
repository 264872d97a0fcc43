/* cli/sync.c: makes one side what the other is: a directory, a bucket, or a part of one.
 *
 * Both sides are listed and sorted by name. What only the source has, or has with another size, is
 * copied; what has the same size is compared by its checksum, on the workers, and by its data where
 * an object has neither a checksum nor a matching ETag. With --delete, what only the destination has goes last, and only when
 * all else went well: a source that could not be read must not look like an empty one. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/hash.h"
#include "cli/backup/calls.h"
#include "cli/guard.h"
#include "cli/multipart_etag.h"
#include "cli/priv.h"
#include "cli/upload_pages.h"
#include "os/clock.h"
#include "os/file.h"

#define SPREAD_MIN ((uint64_t)32 << 20) /* a smaller object has spread slices only if its bucket asks for chunks */
#define PART_MIN ((uint64_t)5 << 20)    /* of an S3 multipart upload, except the last */

/* One file or object. */
struct thing {
        char *name; /* below the side's root; heap */
        char *object; /* the object's name below the root, if its file has another; else null. Heap */
        uint64_t size;
        bool chunked;
        char cksum[132]; /* of an object; "" if it has none */
        uint64_t cloud, etag; /* hashes of the cloud that it came from and of its ETag there, by its metadata; 0: none */
};
struct side {
        bool local;
        struct cli_uri at;  /* where it is an object store: the object is "" or ends in "/" */
        const char *dir;    /* where it is a directory */
        struct thing *v;
        size_t n, cap;
        bool failed;        /* out of memory */
        bool beside_files;  /* the other side is a directory */
        bool source;
        enum cli_links links;
        unsigned skipped;
        const struct cli_filter *filter;
        json_t *unseen;     /* as keys, the paths that the walk has skipped; true once a message has named one */
};
struct sync {
        struct cli *cli;
        struct cli_work work;
        struct cli_put_how how;
        struct cli_uploads files;
        struct side from, to;
        json_t *planned; /* see cli__plan_path() */
        atomic_uint_fast64_t copied, same, removed, failed;
        uint64_t check_from; /* objects of this size may have spread slices, which a listing does not show */
};

/* ---- the sides ---- */

static struct thing *side_add(struct side *s, const char *name, uint64_t size)
{
        if (s->n == s->cap) {
                size_t cap = s->cap ? 2 * s->cap : 1024;
                struct thing *v = realloc(s->v, cap * sizeof(*v));
                if (!v)
                        return s->failed = true, NULL;
                s->v = v;
                s->cap = cap;
        }
        struct thing *t = &s->v[s->n];
        *t = (struct thing){ .name = strdup(name), .size = size };
        if (!t->name)
                return s->failed = true, NULL;
        s->n++;
        return t;
}

static void side_fini(struct side *s)
{
        for (size_t i = 0; i < s->n; i++) {
                free(s->v[i].name);
                free(s->v[i].object);
        }
        free(s->v);
        json_decref(s->unseen);
}

static bool add_file(void *arg, const char *path, const char *below, uint64_t size)
{
        (void)path;
        return side_add(arg, below, size) && !cli__interrupted();
}

static void add_unseen(void *arg, const char *below)
{
        struct side *s = arg;
        if (!s->unseen)
                s->unseen = json_object();
        if (json_object_set_new_nocheck(s->unseen, below, json_false()) != 0)
                s->failed = true;
}

/* The length of the skipped path that is the name or one of its directories; 0: there is none. */
static size_t unseen_part(const struct side *s, const char *name)
{
        for (size_t n = 1; s->unseen && name[n - 1]; n++)
                if ((name[n] == '/' || !name[n]) && json_object_getn(s->unseen, name, n))
                        return n;
        return 0;
}

/* custom: "[key:value key:value]". key has its colon. */
static uint64_t hash_of_pair(const char *custom, struct str key)
{
        struct str rest = str_of(custom);
        if (rest.n >= 2)
                rest = (struct str){ rest.p + 1, rest.n - 2 };
        while (rest.n > 0) {
                struct str pair = str_cut(&rest, ' ');
                if (str_starts(pair, key))
                        return hash_xxh64(pair.p, pair.n, 0) | 1;
        }
        return 0;
}

static bool add_object(void *arg, const struct orlop_entry *e)
{
        struct side *s = arg;
        const char *below = e->name + strlen(s->at.object);
        bool marker = str_ends(str_of(below), STR("/")), to_files = s->source && s->beside_files;
        if (!below[0] || (marker && s->beside_files && !s->source)) /* a directory has no markers to compare with */
                return true;
        if (!cli_filter_selects(s->filter, below))
                return !cli__interrupted();
        if (!cli__is_below(below) || (marker && to_files && e->size > 0)) {
                cli__error("\"%s\" is not a usable file name, skipped", e->name);
                s->skipped++;
                return true;
        }
        AUTO_FREE char *name = to_files ? cli__file_name(below) : strdup(below);
        struct thing *t = name ? side_add(s, name, e->size) : NULL;
        if (t && strcmp(name, below) != 0)
                t->object = strdup(below);
        if (!t || (!t->object && strcmp(name, below) != 0))
                return s->failed = true, false;
        t->chunked = e->chunked;
        str_copy(t->cksum, sizeof(t->cksum), str_of(e->checksum));
        t->cloud = hash_of_pair(e->custom, STR("source:"));
        t->etag = hash_of_pair(e->custom, STR("ETag:"));
        return !cli__interrupted();
}

/* Of objects that map to one file, the one with the file's name comes first. */
static int by_name(const void *a, const void *b)
{
        const struct thing *x = a, *y = b;
        int order = strcmp(x->name, y->name);
        return order ? order : strcmp(x->object ? x->object : "", y->object ? y->object : "");
}

/* Markers of folders that are to become directories. */
static bool is_folder(const struct thing *t)
{
        return !t->name[0] || str_ends(str_of(t->name), STR("/"));
}

/* Keeps the first of the sorted objects that map to one file. */
static void skip_twins(struct side *s)
{
        size_t kept = 0;
        for (size_t i = 0; i < s->n; i++) {
                struct thing *t = &s->v[i];
                if (kept == 0 || is_folder(t) || strcmp(s->v[kept - 1].name, t->name) != 0) {
                        s->v[kept++] = *t;
                        continue;
                }
                cli__error("\"%s%s\" skipped: another object also maps to the file %s", s->at.object,
                           t->object ? t->object : t->name, t->name);
                s->skipped++;
                free(t->name);
                free(t->object);
        }
        s->n = kept;
}

/* Prints failures. A destination that does not exist is an empty one. */
static int side_read(struct cli *c, struct side *s, bool source, const struct side *other)
{
        struct orlop_error error;
        char uri[ORLOP_OBJECT_MAX + 256];
        s->source = source;
        s->filter = &c->filter;
        s->beside_files = other->local;
        if (!s->local) {
                enum orlop_code r = orlop_list(c->h, &s->at.bucket, s->at.object, NULL, ORLOP_LIST_RECURSIVE | ORLOP_LIST_DETAILS,
                                               add_object, s, &error);
                if (r && !s->failed)
                        return cli__fail(&error, "list %s", orlop_uri_text(&s->at.bucket, s->at.object, uri, sizeof(uri)));
        } else if (cli__is_dir(s->dir)) {
                /* What lies behind a link is not the destination's to remove. */
                const struct cli_walk walk = { .links = s->links, .filter = s->filter, .file = add_file, .skipped = add_unseen, .arg = s };
                struct err *e = cli__tree_walk(s->dir, &walk, &s->skipped);
                if (e)
                        return cli__fail_err(e);
        } else if (source || access(s->dir, F_OK) == 0) {
                cli__error("%s: no such directory", s->dir);
                return CLI_NOT_FOUND;
        }
        if (s->failed)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        if (s->n)
                qsort(s->v, s->n, sizeof(*s->v), by_name);
        skip_twins(s);
        return cli__interrupted() ? CLI_INTERRUPTED : source && s->skipped ? CLI_FAILED : CLI_OK;
}

/* The path or URI of a thing, heap. */
static char *place_of(const struct side *s, const char *name)
{
        char uri[ORLOP_OBJECT_MAX + 256];
        AUTO_FREE char *object = s->local ? NULL : cli__join(s->at.object, name);
        if (s->local)
                return cli__join(s->dir, name);
        return object ? strdup(orlop_uri_text(&s->at.bucket, object, uri, sizeof(uri))) : NULL;
}

/* ---- whether two are the same ---- */

/* Lists tell values alone, whose length tells the type, or two. */
static bool file_has_cksum(const char *path, const char *want)
{
        static const struct {
                size_t length;
                const char *type;
        } types[] = { { 8, "crc32c" }, { 16, "xxhash2" }, { 16, "xxhash" }, { 32, "md5" }, { 64, "sha256" }, { 128, "sha512" } };
        for (size_t i = 0; i < ARRAY_LEN(types); i++)
                if (types[i].length == strlen(want) && cli__file_has(path, types[i].type, want))
                        return true;
        return false;
}

/* A copy in the cluster keeps the ETag of its original in a cloud until it is overwritten. A cloud computes its own ETags. */
static bool origin_decides(const struct sync *s, const struct thing *from, const struct thing *to)
{
        const struct orlop_bucket *b = &s->to.at.bucket;
        bool own = strcmp(b->provider, "ais") == 0 && b->namespace_[0] != '@';
        return own && from->cloud != 0 && from->etag != 0 &&
               (to->cloud == from->cloud || to->cloud == 0);
}

static bool add_to_digest(void *digest, const void *p, size_t n)
{
        orlop_cksum_update(digest, p, n);
        return !cli__interrupted();
}

/* Reads an object for its SHA-256. False if it cannot be read. */
static bool digest_of(const struct sync *s, const struct side *side, const struct thing *t, char hex[static 132])
{
        AUTO_FREE char *object = cli__join(side->at.object, t->object ? t->object : t->name);
        struct orlop_cksum *digest = orlop_cksum_new("sha256");
        if (!object || !digest || orlop_get(s->cli->h, &side->at.bucket, object, NULL, add_to_digest, digest, NULL, NULL)) {
                orlop_cksum_free(digest);
                return false;
        }
        orlop_cksum_final(digest, hex);
        return true;
}

static uint64_t spread_from(const struct sync *s)
{
        AUTO_JSON json_t *props = NULL;
        AUTO_FREE char *text = NULL;
        uint64_t limit = 0;
        if (s->to.local || s->to.n == 0 || orlop_bucket_props(s->cli->h, &s->to.at.bucket, &text, NULL))
                return SPREAD_MIN;
        AUTO_ERR struct err *e = json_parse(str_of(text), SIZE_MAX, &props);
        const char *size = e ? NULL : json_string_value(json_object_get(json_object_get(props, "chunks"), "objsize_limit"));
        return size && str_size(str_of(size), &limit) && limit > 0 ? MIN(limit, SPREAD_MIN) : SPREAD_MIN;
}

/* An object is still listed after a disk with some of its chunks was lost. It is also copied again if the check fails. */
static bool has_its_data(const struct sync *s, const struct thing *to)
{
        if (s->to.local || (!to->chunked && to->size < s->check_from))
                return true;
        AUTO_FREE char *object = cli__join(s->to.at.object, to->object ? to->object : to->name);
        AUTO_ERR struct err *e = object ? call_check_data(s->cli->h, &s->to.at.bucket, str_of(object), "", to->size) : NULL;
        return object && !e;
}

static bool has_same_etag(const struct sync *s, const struct thing *from, const struct thing *to)
{
        const struct side *files = s->from.local ? &s->from : &s->to,
                          *objects = s->from.local ? &s->to : &s->from;
        const struct thing *t = s->from.local ? to : from;
        if (t->size < PART_MIN) /* a GET of the data is one request too */
                return false;
        AUTO_FREE char *path = place_of(files, t->name),
                       *object = cli__join(objects->at.object, t->object ? t->object : t->name);
        return path && object &&
               cli_multipart_etag_matches(s->cli, &objects->at.bucket, object, path, t->size);
}

static bool has_same_data(struct sync *s, const struct thing *from, const struct thing *to)
{
        bool has_file = s->from.local || s->to.local;
        const char *cksum = s->from.local ? to->cksum : from->cksum, *other = to->cksum;
        char digests[2][132];
        bool comparable = cksum[0] && (has_file || strlen(cksum) == strlen(other));
        if (!comparable && has_file && has_same_etag(s, from, to))
                return true;
        if (!comparable && !has_file && origin_decides(s, from, to))
                return from->etag == to->etag;
        if (!comparable) {
                if ((!s->from.local && !digest_of(s, &s->from, from, digests[0])) ||
                    (!s->to.local && !digest_of(s, &s->to, to, digests[1])))
                        return false;
                cksum = digests[s->from.local];
                other = digests[1];
        }
        if (!has_file)
                return strcmp(cksum, other) == 0;
        AUTO_FREE char *path = s->from.local ? place_of(&s->from, from->name) : place_of(&s->to, to->name);
        return path && file_has_cksum(path, cksum);
}

/* A cloud's listing passes off every ETag of 32 digits as an MD5, but under SSE-KMS it is none. Only a HEAD tells.
 * Removes such a checksum, and returns whether it did. */
static bool drop_false_md5(const struct sync *s, const struct side *side, struct thing *t)
{
        char pair[sizeof(t->cksum) + 8];
        struct orlop_info info;
        snprintf(pair, sizeof(pair), "[ETag:%s]", t->cksum);
        if (side->local || strlen(t->cksum) != 32 || t->etag != hash_of_pair(pair, STR("ETag:")))
                return false;
        AUTO_FREE char *object = cli__join(side->at.object, t->object ? t->object : t->name);
        if (!object || orlop_head(s->cli->h, &side->at.bucket, object, &info, NULL) || strcmp(info.cksum_value, t->cksum) == 0)
                return false;
        t->cksum[0] = '\0';
        return true;
}

static bool is_same(struct sync *s, const struct thing *from, const struct thing *to)
{
        if (from->size != to->size || !has_its_data(s, to))
                return false;
        if (has_same_data(s, from, to))
                return true;
        struct thing source = *from, destination = *to;
        bool dropped = drop_false_md5(s, &s->from, &source);
        dropped |= drop_false_md5(s, &s->to, &destination);
        return dropped && has_same_data(s, &source, &destination);
}

/* ---- what is done ---- */

/* Behind a skipped path of the destination, such as a link to a directory, files are created but never replaced.
 * Returns an exit code, or -1 if the file can be written. */
static int check_unseen(struct sync *s, const struct thing *from)
{
        struct stat st;
        AUTO_FREE char *path = place_of(&s->to, from->name), *top = place_of(&s->to, "");
        AUTO_FREE char *real = path ? cli__real_place(path) : NULL, *root = top ? cli__real_place(top) : NULL;
        if (real && root && !str_starts(str_of(real), str_of(root))) { /* else the file has a second name in the destination */
                if (stat(real, &st) != 0)
                        return -1;
                const struct thing to = { .name = from->name, .size = (uint64_t)st.st_size };
                if (S_ISREG(st.st_mode) && is_same(s, from, &to)) {
                        atomic_fetch_add(&s->same, 1);
                        return CLI_OK;
                }
        }
        cli__error("%s was not written, because its directory was skipped; name that directory as the destination", path ? path : from->name);
        return CLI_FAILED;
}

static int copy_object(struct sync *s, const char *from, const char *to, uint64_t bytes)
{
        int64_t start = clock_mono_ns();
        int code = cli__copy_object(&s->work, &s->from.at.bucket, from, &s->to.at.bucket, to, &bytes);
        cli__work_done(&s->work, code == CLI_OK, start);
        if (code == CLI_OK)
                atomic_fetch_add(&s->work.progress.bytes, bytes);
        return code;
}

static int count_failure(struct sync *s, int code)
{
        if (code != CLI_OK && code != CLI_PARTIAL && code != CLI_INTERRUPTED)
                atomic_fetch_add(&s->failed, 1);
        return code;
}

static int count_copy(struct sync *s, int code)
{
        if (!code || code == CLI_PARTIAL) /* without its tags or lock */
                atomic_fetch_add(&s->copied, 1);
        return count_failure(s, code);
}

static int count_upload(struct cli_work *w, const char *path, const struct stat *before, int code)
{
        (void)path, (void)before;
        return count_copy(w->arg, code);
}

static int copy(struct sync *s, const struct thing *t)
{
        const char *name = t->name;
        AUTO_FREE char *from = s->from.local ? place_of(&s->from, name) : cli__join(s->from.at.object, t->object ? t->object : name);
        AUTO_FREE char *to = s->to.local ? place_of(&s->to, name) : cli__join(s->to.at.object, name);
        if (!from || !to)
                return count_failure(s, cli__fail_err(err_static(ERR_NO_MEMORY)));
        if (s->from.local)
                return cli__uploads_add(&s->files, from, to, t->size);
        if (s->to.local && is_folder(t)) {
                struct err *e = file_mkdir_all(to, 0777);
                return count_copy(s, e ? cli__fail_err(e) : CLI_OK);
        }
        return count_copy(s, s->to.local ? cli__get_file(&s->work, NULL, &s->from.at.bucket, from, to)
                                         : copy_object(s, from, to, t->size));
}

/* item: a name that the source has; number: its place among the destination's things, and one. */
static int copy_if_different(struct cli_work *w, struct cli_item *item)
{
        struct sync *s = w->arg;
        const struct thing *from = item->shared;
        if (cli__interrupted())
                return CLI_INTERRUPTED;
        AUTO_FREE char *folder = s->to.local && is_folder(from) ? place_of(&s->to, from->name) : NULL;
        if ((folder && cli__is_dir(folder)) || (item->number && is_same(s, from, &s->to.v[item->number - 1]))) {
                atomic_fetch_add(&s->same, 1);
                return CLI_OK;
        }
        size_t unseen = unseen_part(&s->to, from->name);
        int code = unseen > 0 && from->name[unseen] ? check_unseen(s, from) : -1;
        if (code >= 0)
                return count_failure(s, code);
        if (!s->cli->dry)
                return copy(s, from);
        AUTO_FREE char *a = place_of(&s->from, from->object ? from->object : from->name), *b = place_of(&s->to, from->name);
        if (b && s->to.local && !cli__plan_path(s->planned, b))
                return count_failure(s, CLI_FAILED);
        cli__would(s->cli, "copy", a ? a : "", b ? b : "");
        atomic_fetch_add(&s->work.progress.bytes, from->size);
        return count_copy(s, CLI_OK);
}

/* Directories that are empty now go too, as they would not be there in a bucket. */
static void remove_empty(const struct sync *s, char *path)
{
        size_t root = strlen(s->to.dir);
        for (char *slash; (slash = strrchr(path, '/')) != NULL && slash > path + root;) {
                *slash = '\0';
                if (rmdir(path) != 0)
                        return;
        }
}

static int remove_thing(struct cli_work *w, struct cli_item *item)
{
        struct sync *s = w->arg;
        AUTO_FREE char *place = place_of(&s->to, item->from), *object = cli__join(s->to.at.object, item->from);
        struct orlop_error e;
        if (cli__interrupted())
                return CLI_INTERRUPTED;
        if (!place || !object)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        if (s->cli->dry) {
                cli__would(s->cli, "remove", NULL, place);
        } else if (!s->to.local) {
                if (orlop_remove(s->cli->h, &s->to.at.bucket, object, &e) && e.code != ORLOP_NOT_FOUND)
                        return cli__fail(&e, "remove %s", place);
        } else if (unlink(place) == 0) {
                remove_empty(s, place);
        } else {
                cli__error("remove %s: %s", place, strerror(errno));
                return CLI_FAILED;
        }
        atomic_fetch_add(&s->removed, 1);
        return CLI_OK;
}

static int remove_item(struct cli_work *w, struct cli_item *item)
{
        return count_failure(w->arg, remove_thing(w, item));
}

/* ---- the plan: both sides, merged by name ---- */

static void queue_copies(struct sync *s)
{
        size_t k = 0;
        for (size_t i = 0; i < s->from.n; i++) {
                struct thing *t = &s->from.v[i];
                while (k < s->to.n && strcmp(s->to.v[k].name, t->name) < 0)
                        k++;
                bool there = k < s->to.n && strcmp(s->to.v[k].name, t->name) == 0;
                struct cli_item item = { .size = t->size, .number = there ? (unsigned)k + 1 : 0, .shared = t };
                atomic_fetch_add(&s->work.progress.total, 1);
                atomic_fetch_add(&s->work.progress.bytes_total, t->size);
                if (cli__bucket_missing() || !cli__work_add(&s->work, &item))
                        return;
        }
}

/* A skipped path of the source may be a link to a disk that is not mounted, so its copies stay. */
static bool is_spared(struct sync *s, const char *name)
{
        size_t n = unseen_part(&s->from, name);
        if (n > 0 && json_is_false(json_object_getn(s->from.unseen, name, n))) {
                cli__error("%.*s was not deleted at the destination, because it was skipped in the source", (int)n, name);
                json_object_setn_new_nocheck(s->from.unseen, name, n, json_true());
                atomic_store(&s->work.worst, CLI_PARTIAL);
        }
        return n > 0;
}

static void queue_removals(struct sync *s)
{
        size_t i = 0;
        for (size_t k = 0; k < s->to.n; k++) {
                struct cli_item item = { .from = s->to.v[k].name };
                while (i < s->from.n && strcmp(s->from.v[i].name, item.from) < 0)
                        i++;
                if ((i < s->from.n && strcmp(s->from.v[i].name, item.from) == 0) || is_spared(s, item.from))
                        continue;
                if (!cli__work_add(&s->work, &item))
                        return;
        }
}

static int run_phase(struct sync *s, const struct cli_args *a, unsigned jobs, cli_work_fn *fn, void (*queue)(struct sync *s))
{
        struct err *e = cli__work_start(&s->work, s->cli, a, s->cli->dry ? 1 : jobs, fn, s);
        if (e)
                return cli__fail_err(e);
        cli__uploads_begin(&s->files, &s->work, &s->how, &s->to.at.bucket, count_upload);
        queue(s);
        cli__uploads_end(&s->files, jobs);
        return cli__work_finish(&s->work);
}

static void summary(const struct sync *s, uint64_t bytes, int64_t start_ns)
{
        int64_t ns = clock_mono_ns() - start_ns;
        uint64_t copied = atomic_load(&s->copied), same = atomic_load(&s->same), removed = atomic_load(&s->removed);
        char count[3][32], size[32], took[32], failed[48] = "";
        struct buf b = BUF_INIT;
        struct json_w w;
        if (s->failed > 0)
                snprintf(failed, sizeof(failed), ", %s failed", cli__count(s->failed, count[0]));
        if (!s->cli->json) {
                cli__say(s->cli, "sync: %s %s, %s the same, %s %s%s, %s in %s\n", cli__count(copied, count[0]),
                         s->cli->dry ? "to copy" : "copied", cli__count(same, count[1]), cli__count(removed, count[2]),
                         s->cli->dry ? "to remove" : "removed", failed, cli__bytes(bytes, size), cli__elapsed(ns, took));
                return;
        }
        jw_init(&w, &b, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "command", "sync");
        jw_bool(&w, "dry_run", s->cli->dry);
        jw_uint(&w, "copied", copied);
        jw_uint(&w, "same", same);
        jw_uint(&w, "removed", removed);
        jw_uint(&w, "failed", s->failed);
        jw_uint(&w, "bytes", bytes);
        jw_double(&w, "seconds", (double)ns / 1e9);
        cli__json_end(&w);
}

/* ---- the command ---- */

/* A URI means what is below it, with or without its last slash. */
static int side_of(const char *text, struct side *s)
{
        s->local = !orlop_uri_has_scheme(text);
        s->dir = text;
        if (s->local)
                return CLI_OK;
        int code = cli__uri(text, &s->at);
        size_t n = strlen(s->at.object);
        if (!code && n && n < ORLOP_OBJECT_MAX && s->at.object[n - 1] != '/')
                memcpy(s->at.object + n, "/", 2);
        return code;
}

/* One holds the other: what is copied would be a source of its own. */
static bool overlap(struct orlop *h, const struct side *a, const struct side *b)
{
        struct str x = str_of(a->at.object), y = str_of(b->at.object);
        if (a->local || b->local || !(str_starts(x, y) || str_starts(y, x)))
                return false;
        bool same = cli__same_bucket(&a->at.bucket, &b->at.bucket);
        if (same || x.n == y.n) /* with equal folders, two names of a bucket differ in nothing */
                return same;
        return !orlop_bucket_same(h, &a->at.bucket, &b->at.bucket, &same, NULL) && same;
}

static bool names_object(const struct cli *c, const char *text)
{
        struct cli_uri u;
        struct orlop_info info;
        return !str_ends(str_of(text), STR("/")) && !orlop_uri_parse(text, &u.bucket, u.object, NULL) && u.object[0] &&
               !orlop_head(c->h, &u.bucket, u.object, &info, NULL);
}

static int sync_sides(struct sync *s, const struct cli_args *a, unsigned jobs)
{
        int64_t start = clock_mono_ns();
        int code = side_read(s->cli, &s->from, true, &s->to), to = side_read(s->cli, &s->to, false, &s->from);
        bool whole = code == CLI_OK, remove = cli_has(a, "delete");
        if (to || (code && code != CLI_FAILED))
                return to ? to : code;
        if (!s->from.local && s->from.n == 0 && names_object(s->cli, a->pos[0])) {
                cli__error("%s is an object, not a directory: copy it with \"orlop cp\"", a->pos[0]);
                return CLI_USAGE;
        }
        bool refused = remove && s->from.n == 0 && s->to.n > 0 && !cli_has(a, "force");
        bool filtered = s->cli->filter.includes + s->cli->filter.excludes > 0;
        const char *empty = filtered ? "has nothing that the filters select" : "is empty or does not exist";
        if (!refused && !s->from.local && s->from.n == 0)
                cli__error("warning: %s %s", a->pos[0], empty);
        if (refused) {
                cli__error("%s %s: check the name; --force would delete everything %sin %s", a->pos[0], empty,
                           filtered ? "that they select " : "", a->pos[1]);
                if (!s->cli->dry) /* a dry run still lists what --force would delete */
                        return CLI_FAILED;
        }
        s->check_from = spread_from(s);
        int copies = run_phase(s, a, jobs, copy_if_different, queue_copies);
        uint64_t bytes = atomic_load(&s->work.progress.bytes);
        code = copies ? copies : whole ? CLI_OK : CLI_PARTIAL;
        if (remove && code)
                cli__error("nothing was deleted, because some files or objects could not be read or copied");
        else if (remove)
                code = run_phase(s, a, jobs, remove_item, queue_removals);
        summary(s, bytes, start);
        return refused ? CLI_FAILED : code;
}

int cli__run_sync(struct cli *c, const struct cli_args *a)
{
        AUTO_ARENA struct arena arena;
        arena_init(&arena, 2048, 0);
        unsigned jobs;
        AUTO_FREE struct sync *s = calloc(1, sizeof(*s));
        if (!s)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        AUTO_JSON json_t *planned = json_object();
        s->cli = c;
        s->planned = planned;
        orlop_set_latest(c->h, true);
        struct err *e = cli__jobs(a, &jobs);
        if (!e)
                e = cli__put_how(a, &arena, &s->how);
        int code = e ? cli__usage(a, e) : cli__check_paths(a, false);
        if (!code)
                code = side_of(a->pos[0], &s->from);
        if (!code)
                code = side_of(a->pos[1], &s->to);
        if (!code && s->from.local && s->to.local)
                code = cli__usage(a, err_new(ERR_INVALID, "sync: one side must be a URI with a scheme, like ais://bucket/dir"));
        if (!code && overlap(c->h, &s->from, &s->to))
                code = cli__usage(a, err_new(ERR_INVALID, "sync: one side is inside the other"));
        if (!code && s->from.local)
                code = cli__check_links(c, a, s->from.dir);
        s->from.links = cli__links_of(a);
        if (!code)
                code = sync_sides(s, a, jobs);
        side_fini(&s->from);
        side_fini(&s->to);
        return code;
}
