/* cli/restore_folder.c: see restore_folder.h.
 *
 * The versions are listed twice, so that the memory does not grow with the folder. The first pass
 * changes nothing: it counts the work, and finds the time that undoes the restore. The second pass
 * queues the changes. Each change adds a version or a delete marker, so a run can be interrupted,
 * repeated and undone. */
#include "cli/restore_folder.h"

#include "cli/guard.h"
#include "cli/moment.h"
#include "cli/settings.h"
#include "os/clock.h"
#include "s3/when.h"

#define COMPARED_PIECE ((uint64_t)4 << 20) /* each worker holds two */
#define LOST_IN_A_ROW_MAX 32u              /* two rounds of the default workers */

/* Two entries of the listing of one name. The history owns a reference to each. */
struct history {
        json_t *current;
        json_t *past; /* the entry that was current at the time; null if the name is newer */
};

enum step {
        STEP_NONE,    /* the name is absent, as it was */
        STEP_SKIP,    /* the data is already right */
        STEP_KEEP,    /* the name did not exist then, and stays */
        STEP_DELETE,  /* the name did not exist then, and gets a delete marker */
        STEP_REVIVE,  /* the name has been deleted since */
        STEP_REPLACE, /* the data differs */
        STEP_COMPARE, /* only the data itself can show whether it differs */
};

/* The main thread owns the fields that are not atomic. Workers read `cli` and `folder`. */
struct restore {
        struct cli *cli;
        struct cli_uri folder;
        struct cli_work work;
        int64_t at_ns;
        struct cli_selection selection;
        bool deletes_newer;
        bool has_past;   /* some entry is older than at_ns */
        bool revives;    /* some deleted name returns, so the undo has to delete */
        int64_t undo_ns; /* just after the newest entry, by the cluster's clock */
        uint64_t kept;
        _Atomic uint64_t restored, deleted, unchanged, bytes;
        _Atomic unsigned lost_in_a_row; /* changes that got no response */
        _Atomic bool hopeless;          /* every further change would fail, so none is tried */
};

/* ---- what a name needs ---- */

static bool has_data(const json_t *entry)
{
        return entry != NULL && !json_is_true(json_object_get(entry, "delete_marker"));
}

static bool have_same(const struct history *h, const char *field)
{
        const char *value = cli__field(h->past, field);
        return value[0] != '\0' && strcmp(value, cli__field(h->current, field)) == 0;
}

static enum step step_of(const struct history *h, bool deletes_newer)
{
        if (!has_data(h->past))
                return !has_data(h->current) ? STEP_NONE : deletes_newer ? STEP_DELETE : STEP_KEEP;
        if (!has_data(h->current))
                return STEP_REVIVE;
        if (h->past == h->current)
                return STEP_SKIP;
        if (cli__number(h->past, "size") != cli__number(h->current, "size"))
                return STEP_REPLACE;
        if (have_same(h, "checksum_type"))
                return have_same(h, "checksum") ? STEP_SKIP : STEP_REPLACE;
        /* Different ETags prove nothing: a copy of a natively written object gets a new one. */
        return have_same(h, "etag") || cli__number(h->past, "size") == 0 ? STEP_SKIP : STEP_COMPARE;
}

/* ---- one change ---- */

/* Returns null if the piece cannot be read. */
static struct orlop_reply *read_piece(const struct restore *r, const char *name,
                                      const char *version, uint64_t offset)
{
        AUTO_TARGET struct cli_target t = { .path = "" };
        struct orlop_reply *reply;
        char range[80];
        cli__target_of("versions", &r->folder.bucket, name, version, &t);
        snprintf(range, sizeof(range), "Range: bytes=%lu-%lu", (unsigned long)offset,
                 (unsigned long)(offset + COMPARED_PIECE - 1));
        const struct orlop_call call = {
                .method = "GET", .path = t.path, .query = buf_cstr(&t.query), .header = { range }
        };
        return orlop_call(r->cli->h, &call, &reply, NULL) == ORLOP_OK ? reply : NULL;
}

static struct str body_of(const struct orlop_reply *reply)
{
        struct str body;
        body.p = orlop_reply_body(reply, &body.n);
        return body;
}

/* Data that cannot be read counts as different. The copy then succeeds, or reports the cause. */
static bool have_same_data(const struct restore *r, const char *name, const char *past,
                           const char *current, uint64_t size)
{
        bool same = true;
        for (uint64_t offset = 0; same && offset < size; offset += COMPARED_PIECE) {
                struct orlop_reply *one = read_piece(r, name, past, offset);
                struct orlop_reply *other = one ? read_piece(r, name, current, offset) : NULL;
                same = other != NULL && str_eq(body_of(one), body_of(other)) && !cli__interrupted();
                orlop_reply_free(one);
                orlop_reply_free(other);
        }
        return same;
}

/* Copies a version to a new current one. If `version` is null, adds a delete marker instead. */
static int change(struct restore *r, const char *name, const char *version)
{
        AUTO_TARGET struct cli_target t = { .path = "" };
        const struct orlop_bucket *bucket = &r->folder.bucket;
        const char *action = version != NULL ? "restore" : "delete";
        char uri[ORLOP_OBJECT_MAX + 256];
        struct orlop_error error;
        if (r->cli->dry) {
                cli__would_object(r->cli, action, bucket, name, version);
                return CLI_OK;
        }
        cli__target_of("versions", bucket, name, version, &t);
        const struct orlop_call call = { .method = "POST",
                                         .path = t.path,
                                         .query = buf_cstr(&t.query) };
        enum orlop_code code =
                version != NULL ? orlop_call_stream(r->cli->h, &call, NULL, NULL, NULL, &error)
                                : orlop_remove(r->cli->h, bucket, name, &error);
        if (code == ORLOP_OK ||
            (version == NULL && code == ORLOP_NOT_FOUND && strstr(error.tcode, "Bck") == NULL))
                return CLI_OK;
        if (strcmp(error.tcode, "ErrBucketAccessDenied") == 0 &&
            atomic_exchange(&r->hopeless, true))
                return CLI_FAILED; /* the first refusal has been printed */
        return cli__fail(&error, "%s %s", action, orlop_uri_text(bucket, name, uri, sizeof(uri)));
}

/* Without this, each remaining name would print an error, perhaps after a timeout. */
static void note_connection(struct restore *r, int code)
{
        if (code != CLI_CONNECTION)
                atomic_store(&r->lost_in_a_row, 0);
        else if (atomic_fetch_add(&r->lost_in_a_row, 1) + 1 >= LOST_IN_A_ROW_MAX &&
                 !atomic_exchange(&r->hopeless, true))
                cli__error("stopping, because %u requests in a row got no response; the remaining "
                           "names count as failed",
                           LOST_IN_A_ROW_MAX);
}

/* item->from is the name, item->number the step, and item->to "PAST-VERSION CURRENT-VERSION". */
static int perform(struct cli_work *w, struct cli_item *item)
{
        struct restore *r = w->arg;
        enum step step = (enum step)item->number;
        int64_t start_ns = clock_mono_ns();
        char *past = item->to, *space = strchr(past, ' ');
        ASSERT(space != NULL);
        *space = '\0';
        if (atomic_load(&r->hopeless)) {
                cli__work_done(w, false, start_ns);
                return CLI_OK; /* the earlier failures decide the exit code */
        }
        bool same =
                step == STEP_COMPARE && have_same_data(r, item->from, past, space + 1, item->size);
        if (cli__interrupted())
                return CLI_INTERRUPTED;
        int code = same ? CLI_OK : change(r, item->from, step == STEP_DELETE ? NULL : past);
        note_connection(r, code);
        cli__work_done(w, code == CLI_OK, start_ns);
        if (code != CLI_OK)
                return code;
        atomic_fetch_add(same                  ? &r->unchanged
                         : step == STEP_DELETE ? &r->deleted
                                               : &r->restored,
                         1);
        atomic_fetch_add(&r->bytes, same ? 0 : item->size);
        atomic_fetch_add(&w->progress.bytes, item->size);
        return CLI_OK;
}

/* ---- the two passes ---- */

/* Handles one name. False ends the pass. */
typedef bool name_fn(struct restore *r, const struct history *h);

static bool is_work(enum step step)
{
        return step != STEP_NONE && step != STEP_SKIP && step != STEP_KEEP;
}

static bool count_name(struct restore *r, const struct history *h)
{
        r->has_past = r->has_past || h->past != NULL;
        if (is_work(step_of(h, r->deletes_newer))) {
                atomic_fetch_add(&r->work.progress.total, 1);
                atomic_fetch_add(&r->work.progress.bytes_total, cli__number(h->past, "size"));
        }
        cli__progress_tick(&r->work.progress);
        return true;
}

static bool queue_name(struct restore *r, const struct history *h)
{
        enum step step = step_of(h, r->deletes_newer);
        char name[ORLOP_OBJECT_MAX + 1], versions[256];
        r->kept += step == STEP_KEEP;
        r->revives = r->revives || step == STEP_REVIVE;
        atomic_fetch_add(&r->unchanged, step == STEP_SKIP);
        if (!is_work(step))
                return true;
        str_copy(name, sizeof(name), str_of(cli__field(h->current, "name")));
        snprintf(versions, sizeof(versions), "%.120s %.120s", cli__field(h->past, "version"),
                 cli__field(h->current, "version"));
        const struct cli_item item = {
                .from = name, .to = versions, .number = step, .size = cli__number(h->past, "size")
        };
        return cli__work_add(&r->work, &item);
}

static void history_clear(struct history *h)
{
        json_decref(h->current);
        json_decref(h->past);
        *h = (struct history){ .current = NULL };
}

/* Unless versioning is enabled, a write or a delete destroys the version "null". */
static int check_versioning(const struct restore *r, const json_t *page)
{
        const char *state = cli__field(page, "versioning");
        char uri[256];
        orlop_uri_text(&r->folder.bucket, NULL, uri, sizeof(uri));
        if (strcmp(state, "enabled") == 0)
                return CLI_OK;
        if (strcmp(state, "suspended") == 0)
                cli__error("versioning of %s is suspended, so a restore could destroy versions: "
                           "run \"orlop bucket settings set %s versioning on\" first",
                           uri, uri);
        else
                cli__error("%s keeps no versions, because its versioning is off: restore the "
                           "folder from a backup with \"orlop restore\"",
                           uri);
        return CLI_FAILED;
}

/* Adds the next entry of the listing to the history, after passing a finished history to fn. */
static int add_entry(struct restore *r, struct history *h, json_t *entry, name_fn *fn)
{
        const char *name = cli__field(entry, "name");
        int64_t modified_ns;
        if (!cli__in_folder(r->folder.object, name, &r->selection))
                return CLI_OK;
        if (!s3_when_iso(str_of(cli__field(entry, "modified")), &modified_ns))
                return cli__fail_err(err_new(
                        ERR_MALFORMED, "the server lists a version of %s without a time", name));
        if (h->current != NULL && strcmp(name, cli__field(h->current, "name")) != 0) {
                if (!fn(r, h))
                        return CLI_FAILED;
                history_clear(h);
        }
        if (h->current == NULL)
                h->current = json_incref(entry);
        if (h->past == NULL && modified_ns < r->at_ns)
                h->past = json_incref(entry);
        if (fn == count_name) /* the listing rounds its times down to a millisecond */
                r->undo_ns = MAX(r->undo_ns, modified_ns + NS_PER_MS);
        return CLI_OK;
}

/* A name is passed to fn only when all its versions have been listed. */
static int each_name(struct restore *r, name_fn *fn)
{
        AUTO_JSON json_t *page = NULL;
        struct history h = { .current = NULL };
        struct orlop_error error;
        int code;
        do {
                if (cli__interrupted())
                        code = CLI_INTERRUPTED;
                else if (cli__next_versions(r->cli, &r->folder.bucket, r->folder.object, &page,
                                            &error))
                        code = cli__fail(&error, "list the versions");
                else
                        code = check_versioning(r, page);
                const json_t *entries = json_object_get(page, "versions");
                for (size_t i = 0; code == CLI_OK && i < json_array_size(entries); i++)
                        code = add_entry(r, &h, json_array_get(entries, i), fn);
        } while (code == CLI_OK && cli__field(page, "next")[0] != '\0');
        if (code == CLI_OK && h.current != NULL && !fn(r, &h))
                code = CLI_FAILED;
        history_clear(&h);
        return code;
}

/* Refuses a time that must be a mistake. Requires the first pass. */
static int check_time(const struct restore *r, const char *uri)
{
        char at[CLI_MOMENT_TEXT], now[32];
        int64_t now_ns = clock_wall_ns();
        cli_moment_text(r->at_ns, at);
        if (r->at_ns > MAX(now_ns, r->undo_ns)) {
                cli__error("--at: %s is in the future, because it is now %s: check the time and "
                           "its zone",
                           at, cli__when(now_ns, now));
                return CLI_USAGE;
        }
        if (r->has_past)
                return CLI_OK;
        cli__error("%s has no version from before %s: \"orlop versions ls\" shows the versions and "
                   "their times",
                   uri, at);
        return CLI_NOT_FOUND;
}

/* ---- the summary ---- */

/* Appends a command line that a shell can run. */
static void add_command(const char *uri, int64_t at_ns, bool deletes_newer, struct buf *ret)
{
        char at[CLI_MOMENT_TEXT];
        buf_printf(ret, "orlop versions restore -r --at %s%s", cli_moment_text(at_ns, at),
                   deletes_newer ? " --delete" : "");
        cli__add_argument(ret, uri);
}

static void print_json(const struct restore *r, const char *undo, bool complete)
{
        struct buf b = BUF_INIT;
        struct json_w w;
        char time[CLI_MOMENT_TEXT];
        cli__json_begin(r->cli, &w, &b);
        jw_cstr(&w, "command", r->cli->command);
        jw_cstr(&w, "at", cli_moment_text(r->at_ns, time));
        jw_bool(&w, "dry_run", r->cli->dry);
        jw_bool(&w, "complete", complete);
        jw_uint(&w, "restored", r->restored);
        jw_uint(&w, "bytes", r->bytes);
        jw_uint(&w, "deleted", r->deleted);
        jw_uint(&w, "unchanged", r->unchanged);
        jw_uint(&w, "kept", r->kept);
        jw_uint(&w, "failed", r->work.progress.failed);
        if (undo != NULL)
                jw_cstr(&w, "undo", undo);
        cli__json_end(&w);
}

static void print_summary(const struct restore *r, const char *uri, bool complete)
{
        AUTO_BUF struct buf undo = BUF_INIT, again = BUF_INIT;
        const struct cli *c = r->cli;
        char restored[32], size[32], deleted[32], unchanged[32], failed[32], kept[32];
        bool changed = !c->dry && r->restored + r->deleted > 0;
        add_command(uri, r->undo_ns, r->revives, &undo);
        add_command(uri, r->at_ns, r->deletes_newer, &again);
        if (c->json)
                print_json(r, changed ? buf_cstr(&undo) : NULL, complete);
        cli__say(c, "%s%s restored (%s), %s deleted, %s already right, %s failed\n",
                 c->dry ? "dry run: " : "", cli__count(r->restored, restored),
                 cli__bytes(r->bytes, size), cli__count(r->deleted, deleted),
                 cli__count(r->unchanged, unchanged), cli__count(r->work.progress.failed, failed));
        if (r->kept > 0)
                cli__say(c,
                         "%s kept that did not exist at that time: --delete deletes such objects\n",
                         cli__count(r->kept, kept));
        if (changed)
                cli__say(c, "to undo this run: %s\n", buf_cstr(&undo));
        if (!complete && !c->dry)
                cli__error("the restore is incomplete; to continue: %s", buf_cstr(&again));
}

int cli_restore_folder(struct cli *c, const struct cli_args *a)
{
        struct restore r = { .cli = c, .deletes_newer = cli_has(a, "delete") };
        const char *uri = a->pos[0];
        char at[CLI_MOMENT_TEXT];
        unsigned jobs;
        struct err *e = cli__jobs(a, &jobs);
        if (e == NULL)
                e = cli_moment_of(a, &r.at_ns);
        if (e != NULL)
                return cli__usage(a, e);
        int code = cli__uri(uri, &r.folder);
        if (code != CLI_OK)
                return code;
        cli__enter_own_folder(c, &r.folder);
        /* One worker prints a dry run in the order of the names. */
        e = cli__work_start(&r.work, c, a, c->dry ? 1 : jobs, perform, &r);
        if (e != NULL)
                return cli__fail_err(e);
        cli__say(c, "%s %s to %s\n", c->dry ? "dry run: restoring" : "restoring", uri,
                 cli_moment_text(r.at_ns, at));
        (void)fflush(stdout); /* a run that is killed has still printed its time */
        code = each_name(&r, count_name);
        if (code == CLI_OK)
                code = cli__check_partial_name(&r.folder, &r.selection,
                                               "restore each object or folder by its full name");
        if (code == CLI_OK)
                code = check_time(&r, uri);
        bool began = code == CLI_OK;
        atomic_store(&r.work.progress.scanning, false);
        if (began)
                code = each_name(&r, queue_name);
        int worst = cli__work_finish(&r.work);
        if (worst == CLI_INTERRUPTED || code == CLI_OK)
                code = worst;
        else if (r.restored + r.deleted > 0)
                code = CLI_PARTIAL;
        if (began)
                print_summary(&r, uri, code == CLI_OK);
        return code;
}
