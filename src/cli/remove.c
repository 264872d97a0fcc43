/* cli/remove.c: rm: objects by name, a folder (-r), or by wildcards (--glob).
 *
 * Whoever sits at a terminal is asked before many objects go. Without one, -r goes ahead, because it
 * names exactly what it deletes, unless ORLOP_CAREFUL is set; --glob requires --force there. A "*" may be part of a
 * name: it is more than that with --glob alone, or when somebody can be asked. */
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "base/pattern.h"
#include "cli/delete_page.h"
#include "cli/guard.h"
#include "cli/priv.h"
#include "cli/s3_call.h"
#include "cli/settings.h"
#include "os/clock.h"
#include "s3/when.h"

#define PAGE_LEAST 32u /* fewer objects are deleted singly, which takes no longer, except by age */

struct removal {
        struct cli *cli;
        struct cli_work work;
        struct cli_uri u;
        char prefix[ORLOP_OBJECT_MAX + 1]; /* of the listing */
        struct str pattern; /* of names; empty: all below the URI */
        bool force, person; /* somebody can be asked */
        struct cli_selection selection;
        bool by_age;        /* --older-than */
        bool undated;       /* an object could not be judged by its age */
        int64_t until_s;    /* with by_age, objects that were written later stay */
        atomic_bool absent; /* an object did not exist */
        atomic_bool absent_folder; /* and its name ends in "/" */
        enum { PAGES_UNTRIED, PAGES_USED, PAGES_UNUSABLE } pages;
        struct cli_page page; /* listed, and not yet deleted */
};

/* Another client may have written the object since the listing. Status 412: it has, so the object
 * stays. */
static enum orlop_code remove_if_old(const struct removal *r, const struct orlop_bucket *b,
                                     const char *name, struct orlop_error *ret_error)
{
        /* The first attempt may see a stale copy of a cloud's object, which the refusal drops. */
        for (unsigned attempt = 0; attempt < 2; attempt++) {
                struct orlop_info info;
                int64_t written_s;
                enum orlop_code code = orlop_head(r->cli->h, b, name, &info, ret_error);
                if (code)
                        return code;
                if (s3_when_http(str_of(info.last_modified), &written_s) && written_s > r->until_s)
                        break;
                code = info.etag[0] ? orlop_remove_if(r->cli->h, b, name, info.etag, ret_error)
                                    : ORLOP_UNSUPPORTED;
                if (code == ORLOP_UNSUPPORTED) /* a store without conditions */
                        return orlop_remove(r->cli->h, b, name, ret_error);
                if (!code || ret_error->status != 412)
                        return code;
        }
        *ret_error = (struct orlop_error){ .code = ORLOP_CONFLICT, .status = 412 };
        return ORLOP_CONFLICT;
}

static int remove_item(struct cli_work *w, struct cli_item *item)
{
        struct removal *r = w->arg;
        struct orlop_error e;
        struct cli_uri u;
        char uri[ORLOP_OBJECT_MAX + 256];
        if (cli__interrupted())
                return CLI_INTERRUPTED;
        int64_t start = clock_mono_ns();
        if (cli__uri(item->to, &u)) /* each argument can name another bucket */
                return CLI_USAGE;
        const struct orlop_bucket *b = &u.bucket;
        struct orlop_info info;
        enum orlop_code code = w->cli->dry ? orlop_head(w->cli->h, b, item->from, &info, &e)
                               : r->by_age ? remove_if_old(r, b, item->from, &e)
                                           : orlop_remove(w->cli->h, b, item->from, &e);
        if (r->by_age && code && e.status == 412)
                return CLI_OK;
        if (!code && w->cli->dry)
                cli__would(w->cli, "remove", NULL, orlop_uri_text(b, item->from, uri, sizeof(uri)));
        bool was_in_page = item->shared != NULL; /* that request may have deleted it */
        bool ok = !code || (code == ORLOP_NOT_FOUND && (r->force || was_in_page) && !strstr(e.tcode, "Bck"));
        if (code == ORLOP_NOT_FOUND)
                atomic_store(&r->absent, true);
        if (code == ORLOP_NOT_FOUND && str_ends(str_of(item->from), STR("/")))
                atomic_store(&r->absent_folder, true);
        cli__work_done(w, ok, start);
        if (ok)
                atomic_fetch_add(&w->progress.bytes, item->size);
        return ok ? CLI_OK : cli__fail(&e, "remove %s", orlop_uri_text(b, item->from, uri, sizeof(uri)));
}

/* ---- many ---- */

static bool is_meant(struct removal *r, const struct orlop_entry *e)
{
        if (!(r->pattern.n ? pattern_match(r->pattern, str_of(e->name)) : cli__in_folder(r->prefix, e->name, &r->selection)) ||
            !cli_filter_selects(&r->cli->filter, cli_prefix_relative(r->prefix, e->name)))
                return false;
        if (r->by_age) {
                int64_t written_s = cli__when_s(e->modified);
                r->undated = r->undated || written_s == 0;
                if (written_s == 0 || written_s > r->until_s)
                        return false;
        }
        return true;
}

static bool remove_singly(struct removal *r, const char *name, uint64_t size, bool was_in_page)
{
        char bucket[256];
        orlop_uri_text(&r->u.bucket, NULL, bucket, sizeof(bucket));
        struct cli_item item = { .from = (char *)(uintptr_t)name, .to = bucket, .size = size, .shared = was_in_page ? r : NULL };
        return cli__work_add(&r->work, &item);
}

/* The main thread sends one page at a time, so Ctrl-C stops after that page. An object that the page has not deleted gets
 * its own request, which reports the precise error. */
static bool remove_page(struct removal *r)
{
        const struct orlop_bucket *b = &r->u.bucket;
        if (r->pages == PAGES_UNTRIED && r->page.n >= (r->by_age ? 1 : PAGE_LEAST))
                r->pages = strcmp(b->provider, "ais") == 0 && !b->namespace_[0] && cli_s3_is_unique(r->cli, b) ? PAGES_USED : PAGES_UNUSABLE;
        int64_t start = clock_mono_ns();
        bool go_on = !cli__interrupted(), sent = go_on && r->pages == PAGES_USED && r->page.n > 0;
        if (sent && !cli_page_delete(r->cli, b, &r->page))
                r->pages = PAGES_UNUSABLE;
        for (const struct cli_page_key *key = r->page.keys; key < r->page.keys + r->page.n; key++) {
                if (key->deleted) {
                        cli__work_done(&r->work, true, start);
                        atomic_fetch_add(&r->work.progress.bytes, key->size);
                } else if (go_on) {
                        go_on = remove_singly(r, key->name, key->size, sent);
                }
        }
        r->page.n = 0;
        cli__progress_tick(&r->work.progress);
        return go_on && !cli__interrupted();
}

static bool remove_found(void *arg, const struct orlop_entry *e)
{
        struct removal *r = arg;
        char uri[ORLOP_OBJECT_MAX + 256];
        if (!is_meant(r, e))
                return true;
        atomic_fetch_add(&r->work.progress.total, 1);
        atomic_fetch_add(&r->work.progress.bytes_total, e->size);
        if (r->cli->dry) {
                cli__would(r->cli, "remove", NULL, orlop_uri_text(&r->u.bucket, e->name, uri, sizeof(uri)));
                return !cli__interrupted();
        }
        if (r->pages == PAGES_UNUSABLE || !cli_page_accepts(e->name))
                return remove_singly(r, e->name, e->size, false);
        struct cli_page_key *key = &r->page.keys[r->page.n++];
        str_copy(key->name, sizeof(key->name), str_of(e->name));
        key->size = e->size;
        key->written_s = r->by_age ? cli__when_s(e->modified) : 0;
        key->deleted = false;
        return r->page.n < CLI_PAGE_KEYS ? !cli__interrupted() : remove_page(r);
}

/* Lists what is meant; prints failures. */
static int each_meant(struct removal *r, bool (*fn)(void *arg, const struct orlop_entry *e), void *arg)
{
        struct orlop_error e;
        char uri[ORLOP_OBJECT_MAX + 256], *prefix = r->prefix;
        str_copy(prefix, sizeof(r->prefix), str_of(r->u.object));
        if (r->pattern.n)
                prefix[pattern_plain(r->pattern)] = '\0';
        orlop_uri_text(&r->u.bucket, prefix, uri, sizeof(uri));
        unsigned flags = ORLOP_LIST_RECURSIVE | (r->by_age ? ORLOP_LIST_CONTENT : 0);
        enum orlop_code code =
                r->pattern.n ? orlop_list(r->cli->h, &r->u.bucket, prefix, NULL, flags, fn, arg, &e)
                             : cli__list_folder(r->cli, &r->u, flags, fn, arg, &e);
        return code ? cli__fail(&e, "list %s", uri) : CLI_OK;
}

struct count {
        struct removal *of;
        uint64_t objects, bytes;
};

static bool count_found(void *arg, const struct orlop_entry *e)
{
        struct count *n = arg;
        bool meant = is_meant(n->of, e);
        n->objects += meant;
        n->bytes += meant ? e->size : 0;
        return !cli__interrupted();
}

/* Whether what the URI means may go: asks, or knows that it need not. */
static int allowed(struct removal *r, const char *text)
{
        struct count n = { .of = r };
        char question[ORLOP_OBJECT_MAX + 256], count[32], size[32];
        const char *careful = getenv("ORLOP_CAREFUL");
        if (r->force || r->cli->dry || (!r->person && !r->pattern.n && !(careful && careful[0])))
                return CLI_OK;
        int code = each_meant(r, count_found, &n);
        if (code || n.objects == 0)
                return code;
        snprintf(question, sizeof(question), "Remove %s object%s, %s, %s %s?", cli__count(n.objects, count),
                 n.objects == 1 ? "" : "s", cli__bytes(n.bytes, size), r->pattern.n ? "by" : "below", text);
        if (r->person && cli__confirm(question)) {
                r->work.progress.start_ns = clock_mono_ns();
                return CLI_OK;
        }
        cli__error("%s: nothing was deleted; --force deletes %s object%s without confirmation", text, count, n.objects == 1 ? "" : "s");
        return CLI_FAILED;
}

static int remove_many(struct removal *r, const char *text)
{
        uint64_t before = atomic_load(&r->work.progress.total);
        int code = allowed(r, text);
        if (!code)
                code = each_meant(r, remove_found, r);
        (void)remove_page(r); /* the work queue has noted a failure */
        if (!code)
                code = cli__check_partial_name(&r->u, &r->selection, "replace -r with --glob, and append ** to the URI");
        if (!code && r->undated) {
                cli__error("some objects were not deleted, because the listing has no modification time for them");
                code = CLI_PARTIAL;
        }
        if (!code && atomic_load(&r->work.progress.total) == before && !r->force) {
                bool filtered = r->by_age || r->cli->filter.includes + r->cli->filter.excludes > 0;
                cli__error("%s: no object %s", text, filtered ? "matches the filters" : r->pattern.n ? "has this name" : "has this prefix");
                code = CLI_NOT_FOUND;
        }
        return code;
}

/* ---- one ---- */

static int remove_named(struct removal *r, const char *text)
{
        struct cli_uri u;
        int code = cli__uri_object(text, &u);
        if (code || !cli_filter_selects(&r->cli->filter, cli__basename(u.object)))
                return code;
        char bucket[256];
        struct cli_item item = { .from = u.object, .to = (char *)(uintptr_t)orlop_uri_text(&u.bucket, NULL, bucket, sizeof(bucket)) };
        atomic_fetch_add(&r->work.progress.total, 1);
        cli__work_add(&r->work, &item);
        return CLI_OK;
}

static bool exists(struct cli *c, const char *text)
{
        struct cli_uri u;
        struct orlop_info info;
        return orlop_uri_parse(text, &u.bucket, u.object, NULL) || !u.object[0] ||
               orlop_head(c->h, &u.bucket, u.object, &info, NULL) != ORLOP_NOT_FOUND;
}

static int remove_arg(struct removal *r, const char *text, bool recursive, bool glob)
{
        bool many = pattern_is(text) && (glob || (r->person && !r->force && !exists(r->cli, text)));
        if (!recursive && !many)
                return remove_named(r, text);
        int code = cli__uri(text, &r->u);
        r->pattern = recursive ? STR_NONE : str_of(r->u.object);
        return code ? code : remove_many(r, text);
}

static bool note_found(void *arg, const struct orlop_entry *e)
{
        bool *found = arg;
        *found = !str_ends(str_of(e->name), STR("/"));
        return !*found;
}

/* Without -r, the objects in a directory stay. Says so, and returns whether an argument has any. */
static bool report_directories(struct removal *r, const struct cli_args *a)
{
        bool any = false, only_absent = a->npos == 1 && atomic_load(&r->absent);
        for (unsigned i = 0; i < a->npos && !cli__interrupted(); i++) {
                struct cli_uri u;
                char prefix[ORLOP_OBJECT_MAX + 2];
                bool found = false, slash = str_ends(str_of(a->pos[i]), STR("/"));
                if (!(slash || only_absent) || orlop_uri_parse(a->pos[i], &u.bucket, u.object, NULL) || !u.object[0])
                        continue;
                snprintf(prefix, sizeof(prefix), "%s%s", u.object, slash ? "" : "/");
                (void)orlop_list(r->cli->h, &u.bucket, prefix, NULL, ORLOP_LIST_RECURSIVE, note_found, &found, NULL);
                if (found)
                        cli__error("%s is a directory: deleting its objects requires -r", a->pos[i]);
                any = any || found;
        }
        return any;
}

int cli__run_rm(struct cli *c, const struct cli_args *a)
{
        if (cli_has(a, "all-versions"))
                return cli__rm_all_versions(c, a);
        unsigned jobs;
        bool recursive = cli_has(a, "recursive"), glob = cli_has(a, "glob"), patterns = false;
        AUTO_FREE struct removal *r = calloc(1, sizeof(*r));
        struct err *e = r ? cli__jobs(a, &jobs) : err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < a->npos; i++)
                patterns = patterns || pattern_is(a->pos[i]);
        if (!e && (recursive || glob) && a->npos > 1)
                e = err_new(ERR_INVALID, "rm %s takes one URI at a time", recursive ? "-r" : "--glob");
        if (!e && recursive && glob)
                e = err_new(ERR_INVALID, "rm: -r and --glob cannot be combined; \"**\" matches across directories");
        int64_t age_ns = 0;
        if (!e)
                e = cli_opt_duration(a, "older-than", 0, &age_ns);
        if (!e && cli_has(a, "older-than") && !recursive && !(glob && patterns))
                e = err_new(ERR_INVALID, "--older-than requires -r, or --glob with a wildcard");
        if (e)
                return cli__usage(a, e);
        r->cli = c;
        r->by_age = cli_has(a, "older-than");
        r->until_s = (clock_wall_ns() - age_ns) / NS_PER_SEC;
        r->force = cli_has(a, "force");
        r->person = c->tty_err && isatty(STDIN_FILENO);
        e = cli__work_start(&r->work, c, a, jobs, remove_item, r);
        if (e)
                return cli__fail_err(e);
        for (unsigned i = 0; i < a->npos && !cli__interrupted(); i++) {
                int none = CLI_OK, code = remove_arg(r, a->pos[i], recursive, glob);
                if (code)
                        atomic_compare_exchange_strong(&r->work.worst, &none, code);
        }
        int code = cli__work_finish(&r->work);
        if (atomic_load(&r->absent) && patterns && !recursive && !glob)
                cli__error("hint: add --glob to use \"*\" and \"?\" as wildcards");
        if (!recursive && !glob && report_directories(r, a) && !code && atomic_load(&r->absent_folder))
                code = CLI_FAILED;
        if ((recursive || glob) && !code)
                cli__work_summary(&r->work, "rm");
        return code;
}
