/* cli/gateway_warm.c: fills the cache of the gateway that is the endpoint.
 *
 * One pass reads every object that is not wholly cached. A second pass counts what is cached, because
 * later objects may have evicted earlier ones. A hub's files are read through /hf, as their users will. */
#include "cli/gateway.h"
#include "cli/guard.h"
#include "meta/hub.h"
#include "os/clock.h"

#include <stdlib.h>
#include <string.h>

#define COUNT_HEADER "Orlop-Count-Cached"

struct warming {
        struct cli cli; /* for a hub, its handle also has the hub's token */
        const char *uri;
        struct cli_uri at;
        struct str folder, query; /* what surrounds an object's name in a request; encoded */
        json_t *tree;             /* the files of a hub's repository, */
        struct str hub_prefix;    /* of which these are meant */
        bool loads;
        struct cli_work work;
        _Atomic uint64_t cached, uncacheable; /* bytes */
};

/* ---- one object ---- */

struct loading {
        struct cli_progress *progress;
        uint64_t bytes;
};

static bool discard(void *loading, const void *p, size_t n)
{
        struct loading *l = loading;
        (void)p;
        l->bytes += n;
        atomic_fetch_add(&l->progress->bytes, n);
        return !cli__interrupted();
}

struct count {
        bool is_cacheable;
        uint64_t bytes;
};

static enum orlop_code count_cached(struct orlop *h, struct orlop_call call, bool loads,
                                    struct count *ret, struct orlop_error *ret_error)
{
        struct orlop_reply *reply = NULL;
        call.header[0] = loads ? COUNT_HEADER ": load" : COUNT_HEADER ": yes";
        call.header[1] = "Range: bytes=0-0"; /* a trusted gateway passes some reads on */
        enum orlop_code code = orlop_call(h, &call, &reply, ret_error);
        ret->bytes = 0;
        ret->is_cacheable =
                !code && str_u64(str_of(orlop_reply_header(reply, COUNT_HEADER)), &ret->bytes);
        orlop_reply_free(reply);
        return code;
}

/* An object of a cloud or hub may be cacheable only after a read has brought it into the cluster. */
static enum orlop_code load(struct orlop *h, const struct orlop_call *call, struct count count,
                            struct loading *l, struct orlop_error *ret_error)
{
        enum orlop_code code = orlop_call_stream(h, call, NULL, discard, l, ret_error);
        if (code || count.is_cacheable)
                return code;
        code = count_cached(h, *call, true, &count, ret_error);
        if (!count.is_cacheable || count.bytes >= l->bytes)
                return code;
        atomic_fetch_add(&l->progress->bytes_total, l->bytes);
        return orlop_call_stream(h, call, NULL, discard, l, ret_error);
}

static int warm_object(struct cli_work *w, struct cli_item *item)
{
        struct warming *x = w->arg;
        AUTO_BUF struct buf path = BUF_INIT;
        struct loading loading = { .progress = &w->progress };
        struct orlop_error error;
        struct count cached = { .bytes = 0 };
        int64_t start = clock_mono_ns();
        if (cli__interrupted())
                return CLI_INTERRUPTED;
        buf_adds(&path, x->folder);
        buf_add_percent(&path, str_of(item->from), true);
        const struct orlop_call call = { .method = "GET",
                                         .path = buf_cstr(&path),
                                         .query = x->query.p };
        if (!call.path)
                return cli__fail_err(buf_err(&path));
        enum orlop_code code =
                item->size > 0 ? count_cached(x->cli.h, call, x->loads, &cached, &error) : ORLOP_OK;
        if (!code && x->loads && cached.bytes < item->size)
                code = load(x->cli.h, &call, cached, &loading, &error);
        atomic_fetch_add(&w->progress.bytes, item->size - MIN(loading.bytes, item->size));
        atomic_fetch_add(&x->cached, MIN(cached.bytes, item->size));
        atomic_fetch_add(&x->uncacheable, cached.is_cacheable ? 0 : item->size);
        cli__work_done(w, !code, start);
        return code ? cli__fail(&error, "read %s", item->from) : CLI_OK;
}

/* ---- one pass ---- */

static bool add_object(void *warming, const struct orlop_entry *e)
{
        struct warming *x = warming;
        atomic_fetch_add(&x->work.progress.total, 1);
        atomic_fetch_add(&x->work.progress.bytes_total, e->size);
        return cli__work_add(&x->work, &(struct cli_item){ .from = (char *)(uintptr_t)e->name,
                                                           .size = e->size });
}

static int add_all(struct warming *x)
{
        struct orlop_error error;
        if (!x->tree &&
            cli__list_folder(&x->cli, &x->at, ORLOP_LIST_RECURSIVE, add_object, x, &error))
                return cli__fail(&error, "list %s", x->uri);
        for (size_t i = 0; i < json_array_size(x->tree); i++) {
                const json_t *file = json_array_get(x->tree, i);
                const struct orlop_entry e = { .name = cli__field(file, "path"),
                                               .size = cli__number(file, "size") };
                if (strcmp(cli__field(file, "type"), "file") == 0 &&
                    str_starts(str_of(e.name), x->hub_prefix) && !add_object(x, &e))
                        break;
        }
        if (x->work.progress.total > 0)
                return CLI_OK;
        cli__error("%s matches no object", x->uri);
        return CLI_NOT_FOUND;
}

static int run_pass(struct warming *x, const struct cli_args *a, unsigned jobs)
{
        x->cached = 0;
        x->uncacheable = 0;
        struct err *e = cli__work_start(&x->work, &x->cli, a, jobs, warm_object, x);
        if (e)
                return cli__fail_err(e);
        int listed = add_all(x), worked = cli__work_finish(&x->work);
        return listed ? listed : worked;
}

/* ---- the command ---- */

static bool is_interrupted(void *unused)
{
        (void)unused;
        return cli__interrupted();
}

static int add_hub_token(struct warming *x, const struct cli_args *a, struct arena *arena)
{
        AUTO_FREE char *own = orlop_token(x->cli.h);
        struct str token = str_of(getenv("HF_TOKEN"));
        struct orlop_error error;
        if (token.n == 0)
                return CLI_OK;
        if (str_starts(token, STR("hf_")) && str_of(own).n > 0)
                token = str_printf(arena, "%s+%s", own, token.p);
        const struct orlop_options o = { .endpoint = orlop_endpoint(x->cli.h),
                                         .token = token.p,
                                         .ca_file = cli_opt(a, "ca-file"),
                                         .insecure = cli_has(a, "insecure"),
                                         .interrupted = is_interrupted };
        return orlop_open(&o, &x->cli.h, &error) ? cli__fail(&error, "HF_TOKEN") : CLI_OK;
}

static int open_repository(struct warming *x, const struct cli_args *a, struct arena *arena)
{
        const char *kind = x->at.bucket.name;
        struct hub_name name;
        if (!hub_name_parse(arena, str_of(x->at.object), &name))
                return cli__usage(a,
                                  err_new(ERR_INVALID,
                                          "%s: expected hf://models/ORG/REPO[@REVISION][/PREFIX]",
                                          x->uri));
        struct str revision = str_percent_encode(arena, name.revision, false);
        struct str tree = str_printf(arena, "/hf/api/%s/" STR_FMT "/tree/" STR_FMT, kind,
                                     STR_ARG(name.repo), STR_ARG(revision));
        x->folder =
                str_printf(arena, "/hf/%s" STR_FMT "/resolve/" STR_FMT "/",
                           hub_file_prefix(str_of(kind)), STR_ARG(name.repo), STR_ARG(revision));
        x->hub_prefix = name.path;
        int code = tree.p ? add_hub_token(x, a, arena) : cli__fail_err(err_static(ERR_NO_MEMORY));
        return code ? code : cli__get_json(&x->cli, tree.p, "recursive=true", NULL, NULL, &x->tree);
}

static int open_source(struct warming *x, const struct cli_args *a, struct arena *arena)
{
        const struct orlop_bucket *b = &x->at.bucket;
        if (strcmp(b->provider, "hf") == 0)
                return open_repository(x, a, arena);
        struct str space = str_percent_encode(arena, str_of(b->namespace_), false);
        x->folder = str_printf(arena, "/v1/objects/%s/", b->name);
        x->query = str_printf(arena, "provider=%s%s" STR_FMT, b->provider,
                              space.n > 0 ? "&namespace=" : "", STR_ARG(space));
        return CLI_OK;
}

static int find_cache(struct cli *c, uint64_t *ret_limit)
{
        AUTO_JSON json_t *self = NULL;
        int code = cli__find_json(c, CLI_GATEWAY_SELF, NULL, NULL, NULL, &self);
        *ret_limit = cli__number(self, "cache_limit_bytes");
        if (code == CLI_NOT_FOUND)
                cli__error("%s is a node: set ORLOP_ENDPOINT or --endpoint to this host's gateway",
                           orlop_endpoint(c->h));
        else if (code || *ret_limit > 0)
                return code;
        else
                cli__error("the gateway has no usable cache disk: it lacks --cache DIR, or that "
                           "disk is full, missing or hanging (see its log)");
        return CLI_FAILED;
}

static void explain_missing(const struct warming *x, uint64_t limit, bool has_loaded)
{
        uint64_t cacheable = x->work.progress.bytes_total - x->uncacheable;
        char size[32];
        if (x->uncacheable > 0 && has_loaded)
                cli__error("note: %s cannot be cached: those objects have Cache-Control: no-store, "
                           "or the cluster does not store them",
                           cli__bytes(x->uncacheable, size));
        if (cacheable > limit)
                cli__error("note: the cache holds at most %s on disk", cli__bytes(limit, size));
        else if (x->cached < cacheable && has_loaded)
                cli__error("note: the rest was evicted or replaced meanwhile, or a disk has failed "
                           "(see the gateway's log); "
                           "the cache holds %s for all readers, and each object takes up to 4 KiB "
                           "more than its size",
                           cli__bytes(limit, size));
}

static int print_result(const struct warming *x, uint64_t limit, bool has_loaded)
{
        uint64_t objects = x->work.progress.total, bytes = x->work.progress.bytes_total,
                 cached = x->cached;
        char part[32], all[32], count[32];
        if (x->cli.json) {
                struct buf b = BUF_INIT;
                struct json_w w;
                cli__json_begin(&x->cli, &w, &b);
                jw_uint(&w, "objects", objects);
                jw_uint(&w, "bytes", bytes);
                jw_uint(&w, "cached_bytes", cached);
                cli__json_end(&w);
        }
        cli__say(&x->cli, "%s of %s cached (%u%%), in %s object%s\n", cli__bytes(cached, part),
                 cli__bytes(bytes, all),
                 cached == bytes ? 100u : (unsigned)(100.0 * (double)cached / (double)bytes),
                 cli__count(objects, count), objects == 1 ? "" : "s");
        explain_missing(x, limit, has_loaded);
        return cached == bytes ? CLI_OK : CLI_PARTIAL;
}

int cli__run_gateway_warm(struct cli *c, const struct cli_args *a)
{
        AUTO_ARENA struct arena arena;
        struct warming x = { .cli = *c, .uri = a->pos[0], .loads = !cli_has(a, "check") };
        uint64_t limit = 0;
        unsigned jobs;
        arena_init(&arena, 0, 0);
        struct err *e = cli__jobs(a, &jobs);
        if (e)
                return cli__usage(a, e);
        int code = cli__uri(x.uri, &x.at);
        code = code ? code : find_cache(c, &limit);
        code = code ? code : open_source(&x, a, &arena);
        if (!code && x.loads)
                code = run_pass(&x, a, jobs);
        x.loads = false;
        code = code ? code : run_pass(&x, a, jobs);
        code = code ? code : print_result(&x, limit, !cli_has(a, "check"));
        if (x.cli.h != c->h)
                orlop_close(x.cli.h);
        json_decref(x.tree);
        return code;
}
