/* cli/bucket.c: commands on buckets and their properties. */
#include <inttypes.h>
#include <string.h>

#include "cli/keys.h"
#include "cli/priv.h"
#include "cli/usable.h"
#include "cli/settings.h"
#include "meta/bucket.h"
#include "meta/name.h"

static const char *text_of(const struct orlop_bucket *b, char buf[static 256])
{
        return orlop_uri_text(b, NULL, buf, 256);
}

/* ---- KEY=VALUE arguments into nested JSON, typed like what is there ---- */

/* A bucket's URI, or "none". */
static struct err *backend_bucket(struct str value, json_t **ret)
{
        AUTO_FREE char *uri = str_dup(value);
        char object[ORLOP_OBJECT_MAX + 1], cluster[NS_UUID_MAX + 1] = "", space[NS_NAME_MAX + 1] = "";
        struct orlop_bucket b = { .name = "" };
        if (value.n > 0 && !str_eq(value, STR("none")) && (!uri || orlop_uri_parse(uri, &b, object, NULL) || object[0] || !b.name[0]))
                return err_new(ERR_INVALID, "backend_bck: expected a bucket such as s3://NAME, or none, not \"" STR_FMT "\"", STR_ARG(value));
        if (b.namespace_[0])
                TRY(namespace_parse(str_of(b.namespace_), cluster, space));
        *ret = json_pack("{s:s,s:s,s:{s:s,s:s}}", "name", b.name, "provider", b.provider, "namespace", "uuid", cluster, "name", space);
        return *ret ? NULL : err_static(ERR_NO_MEMORY);
}

/* A bit mask, or the names that roles use. The API takes the mask as a decimal string. */
static struct err *access_mask(struct str value, json_t **ret)
{
        uint64_t bits;
        if (!access_parse(value, &bits))
                return err_new(ERR_INVALID, "access: expected ro, rw, su, a number, or names such as GET,PUT, not \"" STR_FMT "\"",
                               STR_ARG(value));
        *ret = json_sprintf("%" PRIu64, bits);
        return *ret ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *typed(const json_t *like, const char *key, struct str value, json_t **ret)
{
        bool b;
        int64_t n;
        struct description d; /* for properties that documents omit while they are not set */
        const char *type = !like && describe_find(DESCRIBE_BUCKET, str_of(key), &d) ? d.type : "";
        if (strcmp(key, "backend_bck") == 0)
                return backend_bucket(value, ret);
        if (strcmp(key, "access") == 0)
                return access_mask(value, ret);
        if (json_is_boolean(like) || strcmp(type, "bool") == 0 || strcmp(key, "force") == 0) {
                if (!str_bool(value, &b))
                        return err_new(ERR_INVALID, "%s: expected true or false, not \"" STR_FMT "\"", key, STR_ARG(value));
                *ret = json_boolean(b);
        } else if (json_is_integer(like) || (strcmp(type, "integer") == 0 && str_i64(value, &n))) {
                if (!str_i64(value, &n))
                        return err_new(ERR_INVALID, "%s: expected a number, not \"" STR_FMT "\"", key, STR_ARG(value));
                *ret = json_integer(n);
        } else {
                *ret = json_stringn(value.p, value.n);
        }
        return *ret ? NULL : err_new(ERR_INVALID, "%s: the value is not UTF-8", key);
}

/* Puts one "a.b=v" into out; `like` is the document that knows the types. */
static struct err *set_path(json_t *out, const json_t *like, const char *arg)
{
        struct str value = str_of(arg), path = str_cut(&value, '=');
        AUTO_FREE char *key = str_dup(path);
        if (!strchr(arg, '=') || !path.n || !key)
                return err_new(ERR_INVALID, "expected KEY=VALUE, not \"%s\"", arg);
        for (;;) {
                struct str name = str_cut(&path, '.');
                AUTO_FREE char *part = str_dup(name);
                if (!part)
                        return err_static(ERR_NO_MEMORY);
                like = json_object_get(like, part);
                if (path.n) {
                        json_t *next = json_object_get(out, part);
                        if (!next)
                                json_object_set_new(out, part, next = json_object());
                        out = next;
                        continue;
                }
                json_t *leaf;
                TRY(typed(like, key, value, &leaf));
                json_object_set_new(out, part, leaf);
                return NULL;
        }
}

static bool counts_overwrites(const json_t *props)
{
        return json_is_true(json_object_get(json_object_get(props, "versioning"), "enabled"));
}

/* A request for AIStore's property, although it is on already, is meant to keep versions. */
static struct err *check_versioning(const json_t *change, const json_t *now)
{
        if (!counts_overwrites(change) || !counts_overwrites(now) || str_eq(json_str(json_object_get(now, "versions")), STR("enabled")))
                return NULL;
        return err_new(ERR_INVALID, "versioning.enabled is true already, and only counts overwrites. To keep old versions, enable S3 "
                                    "versioning: orlop bucket settings set BUCKET versioning on");
}

static struct err *props_of_args(const char *const *args, unsigned n, const json_t *like, bool force, char **ret)
{
        AUTO_JSON json_t *out = json_object();
        if (force)
                TRY(set_path(out, NULL, "force=true"));
        for (unsigned i = 0; i < n; i++)
                TRY(set_path(out, like, args[i]));
        TRY(check_versioning(out, like));
        *ret = json_dumps(out, JSON_COMPACT);
        return *ret ? NULL : err_static(ERR_NO_MEMORY);
}

/* ---- life ---- */

/* Types of properties before the bucket exists: the cluster's configuration has the same sections. */
static int create_props(struct cli *c, const struct cli_args *a, char **ret)
{
        AUTO_JSON json_t *config = NULL;
        unsigned n = 0;
        const char *list[CLI_OPTIONS_MAX + 1];
        for (const char *v; (v = cli_opt_nth(a, "props", n)); n++)
                list[n] = v;
        if (n == 0)
                return CLI_OK;
        int code = cli__get_json(c, "/v1/cluster", "what=cluster_config", NULL, NULL, &config);
        if (code)
                return code;
        struct err *e = props_of_args(list, n, config, false, ret);
        if (e)
                return cli__usage(a, e);
        cli__keys_warn(DESCRIBE_BUCKET, list, n);
        return CLI_OK;
}

/* The number of active targets, or 0 if the user may not see the cluster. */
static size_t count_targets(struct cli *c)
{
        struct orlop_call call = { .method = "GET", .path = "/v1/daemon", .query = "what=smap" };
        struct orlop_reply *reply;
        struct orlop_error e;
        if (orlop_call(c->h, &call, &reply, &e) != ORLOP_OK)
                return 0;
        AUTO_JSON json_t *map = NULL;
        err_free(json_parse(str_of(orlop_reply_body(reply, NULL)), SIZE_MAX, &map));
        orlop_reply_free(reply);
        return json_object_size(json_object_get(map, "tmap"));
}

/* In a cluster, says how a new bucket is protected. This goes to stderr, since scripts read the output. */
static void say_redundancy(struct cli *c, const struct orlop_bucket *b)
{
        AUTO_FREE char *text = NULL;
        struct orlop_error e;
        size_t targets = count_targets(c);
        uint64_t copies = 1, parity;
        if (targets < 2 || orlop_bucket_props(c->h, b, &text, &e) != ORLOP_OK)
                return;
        AUTO_JSON json_t *props = NULL;
        err_free(json_parse(str_of(text), SIZE_MAX, &props));
        struct str rest = json_str(json_object_get(props, "redundancy"));
        if (json_is_true(json_object_get(json_object_get(props, "mirror"), "enabled")))
                return;
        if (json_is_true(json_object_get(json_object_get(props, "ec"), "enabled")) || !str_u64(str_cut(&rest, '+'), &copies))
                return;
        if (str_u64(rest, &parity))
                cli__error("note: the bucket survives the loss of %zu node%s; objects above 256 KiB take %.2f times their size, "
                           "and smaller ones %zu times", (size_t)parity, parity == 1 ? "" : "s",
                           (double)(copies + parity) / (double)copies, (size_t)parity + 1);
        else if (copies == 1)
                cli__error("note: the bucket keeps 1 copy of each object, which is lost with its node");
        else
                cli__error("note: the bucket keeps %zu copies of each object on different nodes, and takes %zu "
                           "times the space of its data; the \"redundancy\" property changes that", MIN((size_t)copies, targets),
                           MIN((size_t)copies, targets));
        if (rest.n == 0 && copies > targets)
                cli__error("note: it gets %zu copies when that many targets are up", (size_t)copies);
}

static void warn_of_mirror(struct cli *c, const struct orlop_bucket *b, const char *change)
{
        AUTO_FREE char *text = NULL;
        AUTO_JSON json_t *props = NULL;
        struct orlop_error e;
        uint64_t nodes;
        if (!change || (!strstr(change, "mirror") && !strstr(change, "redundancy")) ||
            orlop_bucket_props(c->h, b, &text, &e) != ORLOP_OK)
                return;
        err_free(json_parse(str_of(text), SIZE_MAX, &props));
        const json_t *mirror = json_object_get(props, "mirror");
        if (!json_is_true(json_object_get(mirror, "enabled")) ||
            !str_u64(json_str(json_object_get(props, "redundancy")), &nodes))
                return;
        size_t targets = count_targets(c),
               disks = (size_t)json_integer_value(json_object_get(mirror, "copies"));
        size_t holders = targets > 0 ? MIN((size_t)nodes, targets) : (size_t)nodes;
        if (holders > 1)
                cli__error("warning: the bucket stores %zu copies of each object: a mirror of %zu "
                           "on each of %zu nodes. "
                           "With mirror.enabled=false it still survives the loss of a disk or node",
                           holders * disks, disks, holders);
}

int cli__run_bucket_create(struct cli *c, const struct cli_args *a)
{
        AUTO_FREE char *props = NULL;
        int code = create_props(c, a, &props), worst = CLI_OK;
        unsigned good = 0;
        if (code)
                return code;
        for (unsigned i = 0; i < a->npos; i++) {
                struct cli_uri u;
                struct orlop_error e;
                char uri[256];
                code = cli__uri_bucket(a->pos[i], &u);
                enum orlop_code r = code ? ORLOP_INVALID : orlop_bucket_create(c->h, &u.bucket, props, &e);
                bool exists = r == ORLOP_CONFLICT && cli_has(a, "ignore-existing");
                if (!code && r && !exists)
                        code = cli__fail(&e, "create %s", text_of(&u.bucket, uri));
                if (!code)
                        cli__done(c, text_of(&u.bucket, uri), exists ? "exists" : "created");
                if (!code && !exists && !c->json && !c->quiet)
                        say_redundancy(c, &u.bucket);
                if (!code && !exists)
                        warn_of_mirror(c, &u.bucket, props);
                good += code == CLI_OK;
                worst = worst ? worst : code;
        }
        return worst && good ? CLI_PARTIAL : worst;
}

struct emptiness {
        uint64_t objects, versions;
};

static bool count_version(void *arg, const json_t *version)
{
        struct emptiness *s = arg;
        s->versions += !json_is_true(json_object_get(version, "delete_marker"));
        return s->versions == 0;
}

static bool count_one(void *arg, const struct orlop_entry *e)
{
        struct emptiness *s = arg;
        (void)e;
        s->objects++;
        return false;
}

/* Listing versions is a permission of its own, which a bucket that never had versioning must not require. */
static bool may_have_versions(struct cli *c, const struct orlop_bucket *b)
{
        AUTO_FREE char *text = NULL;
        AUTO_JSON json_t *props = NULL;
        if (!orlop_bucket_props(c->h, b, &text, NULL))
                err_free(json_parse(str_of(text), SIZE_MAX, &props));
        return !props || cli__field(props, "versions")[0];
}

/* A bucket with objects goes only when asked for twice: --force, or "y" at the terminal. */
static int may_destroy(struct cli *c, const struct cli_args *a, const struct orlop_bucket *b)
{
        struct emptiness s = { 0 };
        struct orlop_error e;
        char uri[256], question[400];
        if ((cli_has(a, "force") && !c->dry) || strcmp(b->provider, "ais") != 0) /* the cluster does not destroy what lies in a cloud */
                return CLI_OK;
        enum orlop_code code = orlop_list(c->h, b, "", NULL, ORLOP_LIST_RECURSIVE, count_one, &s, &e);
        if (!code && may_have_versions(c, b))
                code = cli__each_version(c, b, "", count_version, &s, &e);
        if (code && s.objects + s.versions == 0)
                return cli__fail(&e, "remove %s", text_of(b, uri));
        if (s.objects + s.versions == 0)
                return CLI_OK;
        const char *what = s.objects > 0 ? "objects" : "noncurrent versions";
        if (cli_has(a, "force")) {
                cli__error("note: %s is not empty; all its %s would be removed with it", text_of(b, uri), what);
                return CLI_OK;
        }
        snprintf(question, sizeof(question), "%s is not empty. Remove it with all its %s?", text_of(b, uri), what);
        if (!c->dry && c->tty_err && cli__confirm(question))
                return CLI_OK;
        cli__error("%s is not empty: use --force to remove it with all its %s", uri, what);
        return CLI_FAILED;
}

int cli__run_bucket_rm(struct cli *c, const struct cli_args *a)
{
        int worst = CLI_OK;
        unsigned good = 0;
        for (unsigned i = 0; i < a->npos; i++) {
                struct cli_uri u;
                struct orlop_error e;
                char uri[256];
                int code = cli__uri_bucket(a->pos[i], &u);
                if (!code)
                        code = may_destroy(c, a, &u.bucket);
                if (!code && c->dry) {
                        cli__would(c, "remove", NULL, text_of(&u.bucket, uri));
                } else if (!code && orlop_bucket_remove(c->h, &u.bucket, &e)) {
                        code = cli__fail(&e, "remove %s", text_of(&u.bucket, uri));
                } else if (!code) {
                        cli__done(c, text_of(&u.bucket, uri), "removed");
                        cli__say_kept(c, uri);
                }
                good += code == CLI_OK;
                worst = worst ? worst : code;
        }
        return worst && good ? CLI_PARTIAL : worst;
}

static int two_buckets(const struct cli_args *a, struct cli_uri *from, struct cli_uri *to)
{
        int code = cli__uri_bucket(a->pos[0], from);
        return code ? code : cli__uri_bucket(a->pos[1], to);
}

/* The library's call has no such option. */
static int rename_forced(struct cli *c, const struct cli_args *a, const struct orlop_bucket *from, const struct orlop_bucket *to)
{
        AUTO_FREE char *job = NULL;
        AUTO_BUF struct buf query = BUF_INIT, text = BUF_INIT;
        char path[256];
        snprintf(path, sizeof(path), "/v1/buckets/%s", from->name);
        buf_printf(&query, "force=true&provider=%s&namespace=", from->provider);
        buf_add_percent(&query, str_of(from->namespace_), false);
        buf_printf(&text, "%s/%s/%s/", to->provider, to->namespace_[0] ? to->namespace_ : "@#", to->name);
        buf_adds(&query, STR("&bck_to="));
        buf_add_percent(&query, buf_str(&text), false);
        if (buf_cstr(&query) == NULL || buf_cstr(&text) == NULL)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        int code = cli__act(c, "POST", path, buf_cstr(&query), NULL, "move-bck", "", NULL, &job);
        return code ? code : cli__job_started(c, a, "rename", job);
}

int cli__run_bucket_mv(struct cli *c, const struct cli_args *a)
{
        struct cli_uri from, to;
        struct orlop_error e;
        char job[64], uri[256];
        int code = two_buckets(a, &from, &to);
        if (code)
                return code;
        if (cli_has(a, "force"))
                return rename_forced(c, a, &from.bucket, &to.bucket);
        if (orlop_bucket_rename(c->h, &from.bucket, &to.bucket, job, &e))
                return cli__fail(&e, "rename %s", text_of(&from.bucket, uri));
        return cli__job_started(c, a, "rename", job);
}

struct dry_copy {
        const struct cli *cli;
        const struct orlop_bucket *from, *to;
        const char *prepend;
};

static bool would_copy(void *arg, const struct orlop_entry *e)
{
        const struct dry_copy *d = arg;
        char name[2 * ORLOP_OBJECT_MAX], from[ORLOP_OBJECT_MAX + 256], to[sizeof(name) + 256];
        snprintf(name, sizeof(name), "%s%s", d->prepend ? d->prepend : "", e->name);
        cli__would(d->cli, "copy", orlop_uri_text(d->from, e->name, from, sizeof(from)), orlop_uri_text(d->to, name, to, sizeof(to)));
        return !cli__interrupted();
}

int cli__run_bucket_cp(struct cli *c, const struct cli_args *a)
{
        struct cli_uri from, to;
        struct orlop_error e;
        char job[64], uri[256];
        int code = two_buckets(a, &from, &to);
        if (code)
                return code;
        struct dry_copy d = { c, &from.bucket, &to.bucket, cli_opt(a, "prepend") };
        if (c->dry)
                return orlop_list(c->h, d.from, cli_opt(a, "prefix"), NULL, ORLOP_LIST_RECURSIVE, would_copy, &d, &e) ?
                       cli__fail(&e, "list %s", text_of(d.from, uri)) : CLI_OK;
        if (orlop_bucket_copy(c->h, &from.bucket, &to.bucket, cli_opt(a, "prefix"), cli_opt(a, "prepend"), job, &e))
                return cli__fail(&e, "copy %s", text_of(&from.bucket, uri));
        return cli__job_started(c, a, "copy", job);
}

/* ---- lists ---- */

static bool print_bucket(void *arg, const struct orlop_bucket *b)
{
        const struct cli *c = arg;
        char uri[256];
        text_of(b, uri);
        if (c->json) {
                AUTO_BUF struct buf line = BUF_INIT;
                struct json_w w;
                jw_init(&w, &line, false);
                jw_object(&w, NULL);
                jw_cstr(&w, "uri", uri);
                jw_cstr(&w, "name", b->name);
                jw_cstr(&w, "provider", b->provider);
                jw_cstr(&w, "namespace", b->namespace_);
                jw_object_end(&w);
                printf("%s\n", buf_cstr(&line) ? buf_cstr(&line) : "");
        } else {
                printf("%s\n", uri);
        }
        return !cli__interrupted();
}

static void summary_json(const char *uri, const struct orlop_summary *s, const json_t *usable)
{
        struct buf b = BUF_INIT;
        struct json_w w;
        jw_init(&w, &b, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "uri", uri);
        jw_uint(&w, "objects", s->objects);
        jw_uint(&w, "bytes", s->bytes);
        jw_uint(&w, "min_size", s->min_size);
        jw_uint(&w, "avg_size", s->avg_size);
        jw_uint(&w, "max_size", s->max_size);
        jw_uint(&w, "disk_bytes", s->disk_bytes);
        jw_uint(&w, "used_pct", s->used_pct);
        if (usable)
                jw_json(&w, "usable", usable);
        cli__json_end(&w);
}

static bool print_summary(void *arg, const struct orlop_summary *s)
{
        const struct cli *c = arg;
        char uri[256], count[32], size[32], avg[32];
        text_of(&s->bucket, uri);
        if (c->json)
                summary_json(uri, s, NULL);
        else
                printf("%-40s  %14s objects  %12s  average %s\n", uri, cli__count(s->objects, count), cli__bytes(s->bytes, size),
                       cli__bytes(s->avg_size, avg));
        return !cli__interrupted();
}

/* "ais://" or "s3://" of `orlop ls s3://`; null for all. */
static const char *provider_arg(const struct cli_args *a, struct orlop_bucket *b, char object[static ORLOP_OBJECT_MAX + 1])
{
        return a->npos && !orlop_uri_parse(a->pos[0], b, object, NULL) ? b->provider : NULL;
}

/* Includes the buckets that the cluster has not used yet. Clouds are requested one by one, so that a failure of one is reported. */
static int list_provider(struct cli *c, const char *provider)
{
        AUTO_JSON json_t *list = NULL;
        char query[64];
        size_t i;
        json_t *one;
        snprintf(query, sizeof(query), "provider=%s&attached=true", provider);
        int code = cli__get_json(c, "/v1/buckets", query, NULL, "{\"action\":\"list\"}", &list);
        json_array_foreach(list, i, one) {
                const json_t *ns = json_object_get(one, "namespace");
                struct str cluster = json_str(json_object_get(ns, "uuid")), space = json_str(json_object_get(ns, "name"));
                struct orlop_bucket b = { .name = "" };
                str_copy(b.name, sizeof(b.name), json_str(json_object_get(one, "name")));
                str_copy(b.provider, sizeof(b.provider), json_str(json_object_get(one, "provider")));
                snprintf(b.namespace_, sizeof(b.namespace_), "%s" STR_FMT "%s" STR_FMT, cluster.n > 0 ? "@" : "", STR_ARG(cluster),
                         space.n > 0 ? "#" : "", STR_ARG(space));
                if (!print_bucket(c, &b))
                        return CLI_INTERRUPTED;
        }
        return code;
}

static int list_all(struct cli *c)
{
        AUTO_JSON json_t *enabled = NULL;
        size_t i;
        json_t *provider;
        int code = cli__get_json(c, "/v1/cluster", "what=backends", NULL, NULL, &enabled);
        if (!code)
                code = list_provider(c, "ais");
        json_array_foreach(enabled, i, provider)
                if (json_is_string(provider) && strcmp(json_string_value(provider), "ais") != 0 && list_provider(c, json_string_value(provider)))
                        code = code ? code : CLI_PARTIAL;
        return code;
}

int cli__run_bucket_ls(struct cli *c, const struct cli_args *a)
{
        struct orlop_bucket b;
        struct orlop_error e;
        char object[ORLOP_OBJECT_MAX + 1];
        const char *provider = provider_arg(a, &b, object);
        if (cli_has(a, "all") && cli_has(a, "summary"))
                return cli__usage(a, err_new(ERR_INVALID, "--all cannot be combined with --summary"));
        if (cli_has(a, "all"))
                return provider ? list_provider(c, provider) : list_all(c);
        enum orlop_code code = cli_has(a, "summary") ? orlop_bucket_summary(c->h, NULL, NULL, print_summary, c, &e)
                                                     : orlop_bucket_list(c->h, provider, print_bucket, c, &e);
        if (!code && provider && strcmp(provider, "ais") != 0 && !c->json && !c->quiet)
                cli__error("note: only buckets that the cluster has used are listed; \"orlop bucket ls --all %s\" asks the cloud", a->pos[0]);
        return code ? cli__fail(&e, "list buckets") : CLI_OK;
}

static bool print_head(void *arg, const struct orlop_summary *s)
{
        const struct cli *c = arg;
        AUTO_JSON json_t *usable = cli_usable_of(c, &s->bucket);
        char uri[256];
        if (c->json) {
                summary_json(text_of(&s->bucket, uri), s, usable);
        } else {
                print_summary(arg, s);
                printf("usable space (estimate): ");
                cli_usable_print(usable);
        }
        return !cli__interrupted();
}

int cli__run_bucket_head(struct cli *c, const struct cli_args *a)
{
        struct cli_uri u;
        struct orlop_error e;
        char uri[256];
        int code = cli__uri_bucket(a->pos[0], &u);
        if (code)
                return code;
        if (orlop_bucket_summary(c->h, &u.bucket, NULL, print_head, c, &e))
                return cli__fail(&e, "head %s", text_of(&u.bucket, uri));
        return CLI_OK;
}

/* ---- properties ---- */

int cli__run_props_show(struct cli *c, const struct cli_args *a)
{
        struct cli_uri u;
        struct orlop_error e;
        char uri[256];
        AUTO_FREE char *json = NULL;
        int code = cli__uri_bucket(a->pos[0], &u);
        if (code)
                return code;
        if (orlop_bucket_props(c->h, &u.bucket, &json, &e))
                return cli__fail(&e, "properties of %s", text_of(&u.bucket, uri));
        return cli__print_settings(c, DESCRIBE_BUCKET, json, a->npos > 1 ? a->pos[1] : NULL, cli_has(a, "all"));
}

/* A rebalance converts the objects then, and the response names no job. */
static bool sets_redundancy(const struct cli_args *a)
{
        for (unsigned i = 1; i < a->npos; i++)
                if (strstr(a->pos[i], "redundancy") != NULL)
                        return true;
        return false;
}

int cli__run_props_set(struct cli *c, const struct cli_args *a)
{
        struct cli_uri u;
        struct orlop_error error;
        char uri[256], job[64];
        AUTO_FREE char *now = NULL, *patch = NULL;
        AUTO_JSON json_t *like = NULL;
        int code = cli__uri_bucket(a->pos[0], &u);
        if (code)
                return code;
        text_of(&u.bucket, uri);
        if (orlop_bucket_props(c->h, &u.bucket, &now, &error))
                return cli__fail(&error, "properties of %s", uri);
        struct err *e = json_parse(str_of(now), SIZE_MAX, &like);
        if (!e)
                e = props_of_args(a->pos + 1, a->npos - 1, like, cli_has(a, "force"), &patch);
        if (e)
                return cli__usage(a, e);
        if (orlop_bucket_props_set(c->h, &u.bucket, patch, job, &error)) {
                code = cli__fail(&error, "properties of %s", uri);
                if (error.code == ORLOP_INVALID)
                        cli__keys_suggest(DESCRIBE_BUCKET, a->pos + 1, a->npos - 1);
                return code;
        }
        cli__keys_warn(DESCRIBE_BUCKET, a->pos + 1, a->npos - 1);
        warn_of_mirror(c, &u.bucket, patch);
        if (job[0])
                return cli__job_started(c, a, "change of properties", job);
        code = cli_has(a, "wait") && sets_redundancy(a) ? cli__wait_rebalance(c, a) : CLI_OK;
        if (!code)
                cli__done(c, uri, "changed");
        return code;
}

int cli__run_props_reset(struct cli *c, const struct cli_args *a)
{
        struct cli_uri u;
        struct orlop_error e;
        char uri[256];
        int code = cli__uri_bucket(a->pos[0], &u);
        if (code)
                return code;
        text_of(&u.bucket, uri);
        if (orlop_bucket_props_reset(c->h, &u.bucket, &e))
                return cli__fail(&e, "properties of %s", uri);
        cli__done(c, uri, "set to the cluster's defaults");
        return CLI_OK;
}
