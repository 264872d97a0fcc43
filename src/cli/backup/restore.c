/* cli/backup/restore.c: which backup, which buckets, made if they do not exist; then list by
 * list. */
#include "cli/backup/restore.h"

#include <stdlib.h>

#include "cli/backup/calls.h"
#include "cli/backup/state.h"
#include "cli/upgrade.h"

/* ---- which backup ---- */

/* The newest that was begun in time and has the first bucket that is asked for. */
static struct err *choose_backup(struct vault *v, const struct restore_wanted *w, const char *uri,
                                 struct manifest *ret)
{
        struct ids ids;
        struct err *e = store_ids(v, "backups", &ids), *last = NULL;
        bool found = false, hurt;
        for (size_t i = ids.n; !e && !found && i > 0; i--) {
                if (w->id && strcmp(w->id, ids.id[i - 1]) != 0)
                        continue;
                manifest_fini(ret);
                manifest_init(ret);
                err_free(last);
                last = store_load(v, "backups", ids.id[i - 1], ret, &hurt);
                found = !last && (w->id || !w->at_ns || ret->begun_ns <= w->at_ns) &&
                        (!uri || manifest_find(ret, uri));
                if (last && !w->id) { /* an older one is better than none, but not unnoticed */
                        char text[512];
                        cli__error("%s", err_text(last, text, sizeof(text)));
                }
        }
        free(ids.id);
        if (e || found || (last && w->id)) {
                if (!e && !found)
                        return last;
                err_free(last);
                return e;
        }
        err_free(last);
        if (ids.n == 0)
                return err_new(ERR_NOT_FOUND, "%s has no backups", v->place);
        return err_new(ERR_NOT_FOUND,
                       "there is no backup%s%s%s%s%s: \"orlop backup list\" shows the backups",
                       w->id ? " " : "", w->id ? w->id : "", uri ? " of " : "", uri ? uri : "",
                       w->at_ns && !w->id ? " that was started by that time" : "");
}

/* ---- buckets ---- */

static int restore_lists(struct restoring *r)
{
        const struct manifest_bucket *from = r->from;
        int code = CLI_OK;
        r->shares = from->n > 0 && from->n < r->threads ? (unsigned)(r->threads / from->n) : 1;
        for (size_t i = 0; !code && i < from->n * r->shares; i++) {
                const struct cli_item item = { .number = (unsigned)(i / r->shares),
                                               .offset = (int64_t)(i % r->shares) };
                atomic_fetch_add(&r->busy, 1);
                if (!cli__work_add(&r->work, &item)) {
                        atomic_fetch_sub(&r->busy, 1);
                        code = cli__interrupted() ? CLI_INTERRUPTED : CLI_FAILED;
                }
        }
        while (atomic_load(&r->busy) > 0) {
                cli__progress_tick(&r->work.progress);
                clock_sleep_ns(NS_PER_MS);
                reader_sign(r->vault, &r->reader);
        }
        return code ? code : atomic_load(&r->fatal);
}

static int restore_bucket(struct restoring *r, const struct manifest_bucket *from, const char *to,
                          int64_t at_ns)
{
        struct cli_uri uri;
        int code = cli__uri_bucket(to, &uri);
        if (code)
                return code;
        r->from = from;
        r->to = uri.bucket;
        r->moment = (uint64_t)(at_ns && at_ns < from->moment_ns ? at_ns : from->moment_ns);
        atomic_fetch_add(&r->work.progress.total, from->objects);
        atomic_fetch_add(&r->work.progress.bytes_total, from->bytes);
        atomic_store(&r->fatal, CLI_OK);
        code = restore__open(r, to);
        if (!code)
                code = restore_lists(r);
        return code ? code : restore__close(r, to);
}

/* "BUCKET=NEWNAME" taken apart, as URIs; heap. */
struct pair {
        char *from, *to;
};

static int take_apart(const char *text, struct pair *ret)
{
        struct str to = str_of(text), from = str_cut(&to, '=');
        AUTO_FREE char *name = str_dup(from);
        struct cli_uri uri;
        char buf[256];
        int code = name ? cli__uri_bucket(name, &uri) : cli__fail_err(err_static(ERR_NO_MEMORY));
        if (code)
                return code;
        ret->from = strdup(orlop_uri_text(&uri.bucket, NULL, buf, sizeof(buf)));
        ret->to = to.n > 0 ? str_dup(to) : ret->from ? strdup(ret->from) : NULL;
        return ret->to ? CLI_OK : cli__fail_err(err_static(ERR_NO_MEMORY));
}

/* Continues after a bucket that fails, and returns the first failure. */
static int restore_all(struct restoring *r, const struct manifest *m, const struct pair *pairs,
                       const struct restore_wanted *w)
{
        unsigned count = w->n > 0 ? w->n : m->n;
        int first = CLI_OK, code = CLI_OK;
        for (unsigned i = 0; i < count && code != CLI_INTERRUPTED && code != CLI_CONNECTION; i++) {
                const struct manifest_bucket *b =
                        w->n > 0 ? manifest_find(m, pairs[i].from) : &m->buckets[i];
                const char *to = w->n > 0 ? pairs[i].to : m->buckets[i].uri.p;
                code = b ? restore_bucket(r, b, to, w->at_ns) : CLI_NOT_FOUND;
                if (!b)
                        cli__error("backup %s does not have %s", m->id, pairs[i].from);
                else if (code)
                        cli__error("%s was not restored, or only in part", to);
                first = first && code != CLI_INTERRUPTED ? first : code;
                r->differences += code != CLI_OK;
        }
        if (m->failed > 0) {
                cli__error("backup %s lacks %llu objects that could not be read when it was made",
                           m->id, (unsigned long long)m->failed);
                r->differences++;
        }
        return first;
}

/* Names the buckets that only older backups have. After a backup with --all, they had been deleted. */
static int report_left_out(struct restoring *r, const struct manifest *chosen)
{
        AUTO_JSON json_t *seen = json_object();
        struct ids ids = { .n = 0 };
        bool partial = chosen->partial, hurt;
        struct err *e = store_ids(r->vault, "backups", &ids);
        for (size_t i = ids.n; !e && i-- > 0;) {
                AUTO_MANIFEST struct manifest m;
                manifest_init(&m);
                AUTO_ERR struct err *damaged =
                        store_load(r->vault, "backups", ids.id[i], &m, &hurt);
                if (damaged || m.begun_ns > chosen->begun_ns)
                        continue;
                for (unsigned k = 0; k < m.n; k++) {
                        const char *name = m.buckets[k].uri.p;
                        struct orlop_error error;
                        struct cli_uri uri;
                        if (manifest_find(chosen, name) || json_object_get(seen, name) ||
                            cli__uri_bucket(name, &uri))
                                continue;
                        json_object_set(seen, name, json_true());
                        bool exists = !call_bucket(r->cli->h, "GET", &uri.bucket, "backup-show",
                                                   NULL, NULL, &error);
                        cli__error("%s is left out, because only the older backup %s has it: name "
                                   "the bucket to restore it",
                                   name, m.id);
                        r->differences += partial && (!exists || r->state);
                }
                partial = partial && m.partial;
        }
        free(ids.id);
        return e ? cli__fail_err(e) : CLI_OK;
}

static const json_t *creation_of(const struct manifest_bucket *b)
{
        return b ? json_object_get(json_object_get(b->about, "props"), "created") : NULL;
}

static bool share_a_bucket(const struct manifest *a, const struct manifest *b)
{
        for (unsigned i = 0; i < a->n; i++)
                if (json_equal(creation_of(&a->buckets[i]),
                               creation_of(manifest_find(b, a->buckets[i].uri.p))))
                        return true;
        return false;
}

/* A requested bucket of `older` that has lost most of its objects in `chosen`, or null. */
static const struct manifest_bucket *find_emptied(const struct manifest *older,
                                                  const struct manifest *chosen,
                                                  const struct pair *pairs, unsigned n)
{
        for (unsigned i = 0; i < (n > 0 ? n : older->n); i++) {
                const char *uri = n > 0 ? pairs[i].from : older->buckets[i].uri.p;
                const struct manifest_bucket *then = manifest_find(older, uri),
                                             *now = manifest_find(chosen, uri);
                if (then && (now ? 2 * now->objects < then->objects : !chosen->partial))
                        return then;
        }
        return NULL;
}

/* A nightly job may have saved the empty cluster that replaces a lost one. */
static int report_replaced(struct restoring *r, const struct manifest *chosen,
                           const struct pair *pairs, unsigned n)
{
        struct ids ids = { .n = 0 };
        struct err *e = store_ids(r->vault, "backups", &ids);
        for (size_t i = ids.n; !e && i-- > 0;) {
                AUTO_MANIFEST struct manifest m;
                bool hurt;
                manifest_init(&m);
                AUTO_ERR struct err *damaged =
                        store_load(r->vault, "backups", ids.id[i], &m, &hurt);
                if (damaged || m.begun_ns >= chosen->begun_ns || share_a_bucket(&m, chosen))
                        continue;
                const struct manifest_bucket *b = find_emptied(&m, chosen, pairs, n);
                if (!b)
                        continue;
                cli__error("backup %s seems to be of a new cluster or new buckets. %s had %llu "
                           "objects before: --backup %s restores them",
                           chosen->id, b->uri.p, (unsigned long long)b->objects, m.id);
                r->differences++;
                break;
        }
        free(ids.id);
        return e ? cli__fail_err(e) : CLI_OK;
}

/* ---- the cluster's state ---- */

static size_t report_each(const json_t *names, const char *text)
{
        for (size_t i = 0; i < json_array_size(names); i++)
                cli__error(STR_FMT " %s", STR_ARG(json_str(json_array_get(names, i))), text);
        return json_array_size(names);
}

/* Sends `value` with the page of removals at the iterator. */
static int send_state(struct restoring *r, json_t *value, json_t *removals, size_t max, void **at,
                      json_t **ret)
{
        AUTO_JSON json_t *page = NULL;
        struct orlop_error error;
        struct err *e = state_next_removals(removals, max, at, &page);
        if (!e && json_object_set(value, "removals", page) != 0)
                e = err_static(ERR_NO_MEMORY);
        if (e)
                return cli__fail_err(e);
        return call_state(r->cli->h, NULL, value, ret, &error)
                       ? cli__fail(&error, "the configuration, users and keys")
                       : CLI_OK;
}

/* Sends the remaining pages, and appends the accounts that they delete to `deleted`. */
static int send_removals(struct restoring *r, json_t *removals, void *at, json_t *deleted)
{
        AUTO_JSON json_t *value = json_pack("{s:{}, s:b}", "documents", "dry_run", r->dry_run);
        int code = CLI_OK;
        while (!code && at != NULL) {
                AUTO_JSON json_t *response = NULL;
                code = cli__interrupted()
                               ? CLI_INTERRUPTED
                               : send_state(r, value, removals, STATE_PAGE_LARGE, &at, &response);
                json_array_extend(deleted, json_object_get(response, "deleted"));
        }
        return code;
}

/* It runs before the objects without the users' quotas, which could refuse them, and then again. */
static int restore_state(struct restoring *r, const struct manifest *m, bool last,
                         struct restore_result *ret)
{
        AUTO_JSON json_t *answer = NULL, *documents = json_object();
        const char *key;
        json_t *doc;
        if (!m->state) {
                cli__error("backup %s does not include the configuration, users and keys", m->id);
                return CLI_NOT_FOUND;
        }
        json_object_foreach (json_object_get(m->state, "documents"), key, doc)
                if (last || !str_starts(str_of(key), STR("quota/")))
                        json_object_set(documents, key, doc);
        AUTO_JSON json_t *value = json_pack(
                "{s:O*, s:O, s:O*}", "config", last ? NULL : json_object_get(m->state, "config"),
                "documents", documents, "dry_run", r->dry_run ? json_true() : NULL);
        json_object_set(value, "revive", r->revive);
        json_t *removals = json_object_get(m->state, "removals");
        if (removals == NULL)
                json_object_set(value, "cluster", json_object_get(m->state, "cluster"));
        json_object_set(value, "names", json_object_get(m->state, "names"));
        void *at = json_object_iter(removals);
        int code = send_state(r, value, removals, STATE_PAGE_SMALL, &at, &answer);
        if (!code && !last)
                code = send_removals(r, removals, at, json_object_get(answer, "deleted"));
        if (code)
                return code;
        ret->state_made = (r->dry_run ? 0 : ret->state_made) + cli__number(answer, "made");
        ret->state_kept =
                cli__number(answer, "made") + cli__number(answer, "kept") - ret->state_made;
        if (!last) {
                report_each(json_object_get(answer, "revived"),
                            r->dry_run ? "would be revived" : "is revived");
                report_each(
                        json_object_get(answer, "deleted"),
                        r->dry_run ? "had been removed before the backup, and would be removed here"
                                   : "had been removed before the backup, and is now removed here");
                return CLI_OK;
        }
        r->differences += report_each(json_object_get(answer, "removed"),
                                      "was removed, and is not restored without --revive NAME");
        r->differences += report_each(json_object_get(answer, "broken"), "does not work");
        r->differences += report_each(json_object_get(answer, "different"),
                                      "differs from the backup, and was left as it is");
        report_each(json_object_get(answer, "extra"),
                    "is not in the backup, and stays in force here");
        report_each(json_object_get(m->state, "left_out_keys"), "is not restored");
        if (cli__number(m->state, "left_out") > 0) {
                cli__error(
                        "access keys left out because the backup was made without --secrets: %llu",
                        (unsigned long long)cli__number(m->state, "left_out"));
                r->differences++;
        }
        return CLI_OK;
}

/* ---- all of it ---- */

/* Earlier releases saved no `names` with a bucket, but their state has the issuers. */
static void add_issuers(const struct manifest *m)
{
        AUTO_JSON json_t *issuers = json_object();
        const char *key;
        json_t *doc;
        json_object_foreach (json_object_get(m->state, "documents"), key, doc)
                if (str_starts(str_of(key), STR("authn/issuer:")))
                        json_object_set(issuers, key, doc);
        for (unsigned i = 0; i < m->n && json_object_get(m->state, "documents") != NULL; i++)
                if (json_object_get(m->buckets[i].about, "names") == NULL)
                        json_object_set_new(m->buckets[i].about, "names",
                                            json_pack("{s:O}", "issuers", issuers));
}

/* Tells the cluster whose names the buckets have. Earlier releases saved that only with the state. */
static void add_origin(const struct manifest *m, bool same)
{
        for (unsigned i = 0; i < m->n; i++) {
                json_t *about = m->buckets[i].about;
                if (json_object_get(about, "names") == NULL)
                        json_object_set_new(about, "names", json_object());
                json_t *names = json_object_get(about, "names");
                if (json_object_get(names, "cluster") == NULL)
                        json_object_set(names, "cluster", json_object_get(m->state, "cluster"));
                json_object_set_new(names, "same", json_boolean(same));
        }
}

static int check_level(struct cli *c)
{
        AUTO_JSON json_t *status = NULL;
        int code = cli__get_json(c, CLI_UPGRADE_PATH, NULL, NULL, NULL, &status);
        struct err *e = code ? NULL : cli_upgrade_check(status);
        return e ? cli__fail_err(e) : code;
}

static int restore_backup(struct cli *c, struct restoring *r, const struct manifest *m,
                          const struct pair *pairs, const struct restore_wanted *w,
                          struct restore_result *ret)
{
        int code = check_level(c);
        if (!code && w->state)
                code = restore_state(r, m, false, ret);
        if (code)
                return code;
        add_issuers(m);
        add_origin(m, w->state || w->same_names);
        int failed = restore_all(r, m, pairs, w);
        if (failed == CLI_INTERRUPTED || failed == CLI_CONNECTION)
                return failed;
        if (w->state)
                code = restore_state(r, m, true, ret);
        if (!code && w->n == 0 && !w->id)
                code = report_left_out(r, m);
        if (!code && !w->id)
                code = report_replaced(r, m, pairs, w->n);
        return failed ? failed : code;
}

static void report(const struct restoring *r, const struct manifest *m,
                   const struct restore_wanted *w, int64_t began, struct restore_result *ret)
{
        str_copy(ret->id, sizeof(ret->id), str_of(m->id));
        ret->begun_ns = m->begun_ns;
        ret->differences = r->differences;
        ret->took_ns = clock_mono_ns() - began;
        ret->buckets = w->n > 0 ? w->n : m->n;
        ret->restored = atomic_load(&r->restored);
        ret->bytes = atomic_load(&r->bytes);
        ret->there = atomic_load(&r->there);
        ret->kept = atomic_load(&r->kept);
        ret->damaged = atomic_load(&r->damaged);
}

int restore_run(struct cli *c, const struct cli_args *a, struct vault *v,
                const struct restore_wanted *w, struct restore_result *ret)
{
        struct restoring r = { .cli = c,
                               .vault = v,
                               .overwrite = w->overwrite,
                               .dry_run = w->dry_run,
                               .settings = w->settings,
                               .state = w->state,
                               .prefix = str_of(w->prefix) };
        AUTO_MANIFEST struct manifest m;
        struct pair *pairs = calloc(w->n + 1, sizeof(*pairs));
        int64_t began = clock_mono_ns();
        int code = CLI_OK;
        *ret = (struct restore_result){ .buckets = 0 };
        manifest_init(&m);
        if (!pairs)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        for (unsigned i = 0; !code && i < w->n; i++)
                code = take_apart(w->buckets[i], &pairs[i]);
        AUTO_JSON json_t *revive = r.revive = json_array();
        for (unsigned i = 0; cli_opt_nth(a, "revive", i) != NULL; i++)
                json_array_append_new(revive, json_string(cli_opt_nth(a, "revive", i)));
        if (!code && cli_has(a, "revive") && !w->state)
                code = cli__usage(a, err_new(ERR_INVALID, "--revive requires --state"));
        struct err *e = code ? NULL : cli__jobs(a, &r.threads);
        if (e)
                code = cli__usage(a, e);
        e = code ? NULL : reader_begin(v, &r.reader);
        if (!code && !e)
                e = choose_backup(v, w, w->n > 0 ? pairs[0].from : NULL, &m);
        if (!code && !e)
                e = cli__work_start(&r.work, c, a, r.threads, restore__list, &r);
        if (e)
                code = err_code(e) == ERR_NOT_FOUND ? (cli__fail_err(e), CLI_NOT_FOUND)
                                                    : cli__fail_err(e);
        if (!code) {
                code = restore_backup(c, &r, &m, pairs, w, ret);
                int ended = cli__work_finish(&r.work);
                code = !code && ended == CLI_INTERRUPTED ? ended : code;
                report(&r, &m, w, began, ret);
        }
        if (!code && r.prefix.n > 0 &&
            ret->restored + ret->there + ret->kept + ret->damaged + ret->differences == 0) {
                cli__error("backup %s has no object with the prefix \"%s\": check the prefix, or "
                           "choose an earlier backup with --at",
                           m.id, w->prefix);
                code = CLI_NOT_FOUND;
        }
        reader_end(v, &r.reader);
        for (unsigned i = 0; pairs && i < w->n; i++) {
                free(pairs[i].from);
                free(pairs[i].to);
        }
        free(pairs);
        return code ? code : ret->kept + ret->damaged + ret->differences > 0 ? CLI_PARTIAL : CLI_OK;
}
