/* cli/backup/restore_list.c: the names of one list, into the cluster. */
#include <stdlib.h>

#include "cli/backup/calls.h"
#include "cli/backup/pack.h"
#include "cli/backup/restore.h"
#include "meta/version.h"
#include "os/backoff.h"

#define TRIES 6u     /* at a cluster that does not answer, some 20 s */
#define WAITING_MAX 512u
#define WAITING_BYTES ((size_t)8 << 20) /* of each worker's objects for pages */
#define TOLD_MAX 20u /* names of objects that stay as they are; the summary has their number */

static int fatal(struct restoring *r, int code)
{
        int none = CLI_OK;
        atomic_compare_exchange_strong(&r->fatal, &none, code);
        return code;
}

static const char *uri_of(const struct restoring *r, const struct list_entry *e,
                          char buf[static ORLOP_OBJECT_MAX + 256])
{
        return orlop_uri_text(&r->to, e->name.p, buf, ORLOP_OBJECT_MAX + 256);
}

static void tell_damaged(struct restoring *r, const struct list_entry *e, struct err *why)
{
        char uri[ORLOP_OBJECT_MAX + 256], text[512];
        cli__error("%s cannot be restored: %s", uri_of(r, e, uri),
                   err_text(why, text, sizeof(text)));
        err_free(why);
        atomic_fetch_add(&r->damaged, 1);
}

/* ---- one version, sent ---- */

/* The record, a line, and the content, as the cluster gave them. */
struct sending {
        struct restoring *restoring;
        struct unpacker *unpacker;
        const struct list *list;
        const struct list_entry *e;
        struct str line;
        struct str data; /* p null: it is read from the packs */
        uint64_t at;
        bool trusted; /* the content is right, though a pack is damaged elsewhere */
        bool damaged;
        struct err *err;
};

static struct err *next_bytes(struct sending *s, void *p, size_t n, size_t *ret_n)
{
        if (s->data.p != NULL) {
                const struct str rest = str_skip(s->data, (size_t)s->at - s->line.n);
                memcpy(p, rest.p, *ret_n = MIN(n, rest.n));
                return NULL;
        }
        uint64_t at = s->at - s->line.n + s->e->offset; /* as if the packs were one */
        const struct pack_ref *pack = &s->list->packs[s->e->packs[at / PACK_MAX]];
        bool good;
        TRY(unpacker_load(s->unpacker, pack, &good));
        if (!good && !s->trusted) {
                s->damaged = true;
                return err_static(ERR_CORRUPT);
        }
        uint64_t from = at % PACK_MAX, end = MIN(PACK_MAX, from + s->e->size + s->line.n - s->at);
        *ret_n = MIN(n, (size_t)(end - from));
        memcpy(p, s->unpacker->bytes.p + from, *ret_n);
        return NULL;
}

static bool read_body(void *arg, void *p, size_t n, size_t *ret_n)
{
        struct sending *s = arg;
        *ret_n = 0;
        if (cli__interrupted())
                return false;
        if (s->at < s->line.n) {
                *ret_n = MIN(n, s->line.n - (size_t)s->at);
                memcpy(p, s->line.p + s->at, *ret_n);
        } else if (s->at < s->line.n + s->e->size) {
                err_free(s->err);
                s->err = next_bytes(s, p, n, ret_n);
        }
        s->at += *ret_n;
        return !s->err;
}

static bool rewind_body(void *arg)
{
        ((struct sending *)arg)->at = 0;
        return true;
}

static enum orlop_code send_marker(struct restoring *r, const struct list_entry *e,
                                   struct orlop_error *error)
{
        enum orlop_code code = orlop_remove(r->cli->h, &r->to, e->name.p, error);
        return code == ORLOP_NOT_FOUND ? ORLOP_OK : code; /* nothing that it would hide */
}

static enum orlop_code send_once(struct sending *s, bool absent, struct orlop_error *error)
{
        AUTO_BUF struct buf path = BUF_INIT, query = BUF_INIT;
        struct restoring *r = s->restoring;
        struct orlop_source body = { (int64_t)(s->line.n + s->e->size), read_body, rewind_body, s };
        if (s->e->marker && !r->exact)
                return send_marker(r, s->e, error);
        s->at = 0;
        buf_printf(&path, "/v1/objects/%s/", r->to.name);
        buf_add_percent(&path, s->e->name, true);
        call_query(&r->to, &query);
        buf_printf(&query, "&append_type=restore&absent=%s", absent ? "true" : "false");
        const struct orlop_call call = { .method = "PUT",
                                         .path = buf_cstr(&path),
                                         .query = buf_cstr(&query) };
        return call.path && call.query
                       ? orlop_call_stream(r->cli->h, &call, &body, NULL, NULL, error)
                       : ORLOP_NO_MEMORY;
}

static bool may_pass(enum orlop_code code)
{
        return code == ORLOP_CONNECTION || code == ORLOP_TIMEOUT || code == ORLOP_BUSY;
}

/* Sends it until that has an outcome that is no accident of the network. *ret_damaged: why it
 * can not be sent. */
static enum orlop_code send_version(struct sending *s, bool absent, struct err **ret_damaged,
                                    struct orlop_error *error)
{
        struct backoff retry = { .first_ns = 300 * NS_PER_MS, .max_ns = 10 * NS_PER_SEC, .attempts = TRIES,
                                 .cancelled = cli__cancels_pause };
        for (;;) {
                enum orlop_code code = send_once(s, absent, error);
                struct err *e = s->err;
                s->err = NULL;
                if (s->damaged && !s->trusted) { /* perhaps not where this content is */
                        err_free(e);
                        e = unpacker_check(s->unpacker, s->list, s->e);
                        s->trusted = e == NULL;
                        if (s->trusted)
                                continue;
                }
                if (e || !may_pass(code) || cli__interrupted() || !backoff_wait(&retry)) {
                        *ret_damaged = e;
                        return code;
                }
        }
}

/* ---- one name ---- */

/* All versions of a name, the newest first, in a list of ours or of the cluster's. */
struct group {
        const struct list *list;
        size_t first, n;
};

static struct group group_at(const struct list *l, size_t first)
{
        struct group g = { l, first, 0 };
        while (first + g.n < l->n && str_eq(l->e[first + g.n].name, l->e[first].name))
                g.n++;
        return g;
}

static struct str fact(const struct list_entry *e, const char *name)
{
        return json_str(json_object_get(e->record, name));
}

/* Encrypting a version or rotating its key changes only these. */
static const char *const about_storage[] = { "s3:sse", "s3:sse-checksum", "s3:etag", "s3:parts" };

static bool same_labels(json_t *a, json_t *b)
{
        AUTO_JSON json_t *x = a ? json_copy(a) : json_object(),
                         *y = b ? json_copy(b) : json_object();
        for (size_t i = 0; i < ARRAY_LEN(about_storage); i++) {
                json_object_del(x, about_storage[i]);
                json_object_del(y, about_storage[i]);
        }
        return json_equal(x, y);
}

/* Whether what the cluster has is what we have: by its checksum, or, where there are not two of
 * a kind, by S3's entity tag among the pairs. */
static bool same(const struct list_entry *a, const struct list_entry *b)
{
        json_t *x = json_object_get(a->record, "custom"), *y = json_object_get(b->record, "custom");
        if (a->marker || b->marker)
                return a->marker == b->marker;
        if (a->born == b->born)
                return same_labels(x, y);
        if (a->size != b->size || (x != y && !json_equal(x, y)))
                return false;
        struct str type = fact(a, "checksum_type");
        if (type.n > 0 && str_eq(type, fact(b, "checksum_type")))
                return str_eq(fact(a, "checksum"), fact(b, "checksum"));
        return json_object_get(x, "s3:etag") != NULL;
}

/* Whether a list may have names that are asked for. */
static bool concerns(const struct restoring *r, struct str after, struct str last)
{
        return str_cmp(last, r->prefix) >= 0 &&
               (str_cmp(after, r->prefix) < 0 || str_starts(after, r->prefix));
}

/* What is to be written of a name: its versions from the oldest on; of a bucket that keeps none
 * the newest alone. */
static struct group wanted(const struct restoring *r, struct group g)
{
        if (!str_starts(g.list->e[g.first].name, r->prefix))
                g.n = 0;
        while (r->from->versions && g.n > 0 && g.list->e[g.first].born > r->moment) {
                g.first++;
                g.n--;
        }
        if (!r->to_versions && g.n > 0)
                g.n = g.list->e[g.first].marker ? 0 : 1;
        return g;
}

/* How many of the versions that we want, from the oldest on, the cluster has, and nothing else;
 * -1: it has others. */
static long common(struct group want, struct group have)
{
        if (have.n > want.n)
                return -1;
        for (size_t i = 0; i < have.n; i++)
                if (!same(&want.list->e[want.first + want.n - 1 - i],
                          &have.list->e[have.first + have.n - 1 - i]))
                        return -1;
        return (long)have.n;
}

static void keep(struct restoring *r, const struct list_entry *e)
{
        char uri[ORLOP_OBJECT_MAX + 256];
        uint64_t before = atomic_fetch_add(&r->kept, 1);
        if (before < TOLD_MAX)
                cli__error("%s was changed or deleted after the backup, and is not restored: --overwrite restores it",
                           uri_of(r, e, uri));
        else if (before == TOLD_MAX)
                cli__error("more objects have changed; they are not listed");
}

/* What the cluster has of the names behind `after` up to `last`. */
static int ask_cluster(struct restoring *r, struct str after, struct str last, struct list *ret)
{
        AUTO_BUF struct buf name = BUF_INIT;
        struct orlop_error error;
        buf_add_text(&name, after);
        AUTO_JSON json_t *from = json_pack("{ss}", "name", buf_cstr(&name));
        bool more = true;
        while (more && from) {
                AUTO_JSON json_t *page = NULL;
                if (call_bucket(r->cli->h, "GET", &r->to, "backup-list", from, &page, &error))
                        return fatal(r, cli__fail(&error, "list %s", r->to.name));
                const json_t *entries = json_object_get(page, "entries");
                json_decref(from);
                from = json_incref(json_object_get(page, "next"));
                for (size_t i = 0; more && i < json_array_size(entries); i++) {
                        struct err *e = list_add(ret, json_array_get(entries, i));
                        if (e)
                                return fatal(r, cli__fail_err(e));
                        more = str_cmp(ret->e[ret->n - 1].name, last) <= 0;
                        if (!more || str_eq(ret->e[ret->n - 1].name,
                                            after)) /* older versions of that name */
                                json_decref(ret->e[--ret->n].record);
                }
        }
        return CLI_OK;
}

/* Whether the cluster has this version by now, as it does after a write whose response was lost. */
static bool has_arrived(struct restoring *r, const struct list *l, const struct list_entry *e)
{
        AUTO_LIST struct list now;
        const struct list_entry *before = e;
        list_init(&now);
        while (before > l->e && str_eq(before->name, e->name))
                before--;
        struct str after = before->name;
        after.n -= str_eq(after, e->name);
        if (ask_cluster(r, after, e->name, &now))
                return false;
        for (size_t i = 0; i < now.n; i++)
                if (str_eq(now.e[i].name, e->name))
                        return same(e, &now.e[i]);
        return false;
}

static void count_restored(struct restoring *r, const struct list_entry *e, int64_t start)
{
        atomic_fetch_add(&r->restored, 1);
        atomic_fetch_add(&r->bytes, e->size);
        atomic_fetch_add(&r->work.progress.bytes, e->size);
        cli__work_done(&r->work, true, start);
}

/* The record as a line, which the caller frees. Null: out of memory. */
static char *line_of(const struct restoring *r, struct list_entry *e)
{
        AUTO_BUF struct buf line = BUF_INIT;
        size_t n;
        if (r->exact && json_object_set(e->record, "exact", json_true()) != 0)
                return NULL;
        AUTO_FREE char *text = json_dumps(e->record, JSON_COMPACT);
        buf_printf(&line, "%s\n", text ? text : "");
        return text && buf_cstr(&line) ? buf_take(&line, &n) : NULL;
}

static int send_singly(struct sending *s, bool absent)
{
        struct restoring *r = s->restoring;
        const struct list_entry *e = s->e;
        struct orlop_error error = { .code = ORLOP_OK };
        struct err *damaged = NULL;
        char uri[ORLOP_OBJECT_MAX + 256];
        int64_t start = clock_mono_ns();
        enum orlop_code code = send_version(s, absent, &damaged, &error);
        if (cli__interrupted()) {
                err_free(damaged);
                return fatal(r, CLI_INTERRUPTED);
        }
        if (err_code(damaged) == ERR_CORRUPT || err_code(damaged) == ERR_NOT_FOUND) {
                tell_damaged(r, e, damaged);
                return CLI_PARTIAL;
        }
        if (damaged)
                return fatal(r, cli__fail_err(damaged));
        if (code == ORLOP_CONFLICT && absent && has_arrived(r, s->list, e))
                code = ORLOP_OK;
        if (code == ORLOP_CONFLICT && absent) { /* somebody has written it just now */
                keep(r, e);
                return CLI_PARTIAL;
        }
        if (code == ORLOP_CONFLICT && r->exact) {
                tell_damaged(r, e, err_new(ERR_CONFLICT, "%s", error.message));
                return CLI_PARTIAL;
        }
        if (code)
                return fatal(r, cli__fail(&error, "restore %s", uri_of(r, e, uri)));
        count_restored(r, e, start);
        return CLI_OK;
}

static int restore_version(struct restoring *r, struct unpacker *u, const struct list *l,
                           struct list_entry *e, bool absent)
{
        if (r->dry_run) {
                atomic_fetch_add(&r->restored, 1);
                atomic_fetch_add(&r->bytes, e->size);
                return CLI_OK;
        }
        AUTO_FREE char *line = line_of(r, e);
        if (!line)
                return fatal(r, cli__fail_err(err_static(ERR_NO_MEMORY)));
        struct sending s = { .restoring = r, .unpacker = u, .list = l, .e = e, .line = str_of(line) };
        return send_singly(&s, absent);
}

/* ---- pages ---- */

/* One worker's new names. Their data waits in memory, because pages do not follow the order of the packs. */
struct waiting {
        struct arena arena;
        struct orlop_paged_put puts[WAITING_MAX]; /* each with a struct sending */
        size_t n, bytes;
};

static bool read_waiting(const struct orlop_paged_put *put, void *p)
{
        const struct sending *s = put->arg;
        memcpy(p, s->line.p, put->size); /* the data follows the line */
        return !cli__interrupted();
}

/* A single write finds out what each refusal means. */
static int send_waiting(struct restoring *r, struct waiting *w)
{
        static const struct orlop_paged_calls calls = { .read = read_waiting };
        int64_t start = clock_mono_ns();
        int code = atomic_load(&r->fatal);
        if (!code)
                orlop_put_paged(r->cli->h, &r->to, w->puts, w->n, &calls);
        for (size_t i = 0; i < w->n; i++) {
                struct sending *s = w->puts[i].arg;
                if (w->puts[i].result == ORLOP_PAGED_STORED)
                        count_restored(r, s->e, start);
                else if (!code && (code = send_singly(s, true)) == CLI_PARTIAL)
                        code = CLI_OK;
        }
        arena_reset(&w->arena);
        w->n = w->bytes = 0;
        return code;
}

/* False: the version must be restored singly, which also reports a damaged pack. */
static bool add_waiting(struct restoring *r, struct waiting *w, struct unpacker *u,
                        const struct list *l, struct list_entry *e)
{
        AUTO_FREE char *line = r->dry_run || e->marker ? NULL : line_of(r, e);
        if (!line || e->size > ORLOP_PAGED_MAX || strlen(line) > ORLOP_PAGED_MAX - e->size)
                return false;
        size_t line_n = strlen(line), size = line_n + (size_t)e->size, got;
        struct sending *s = arena_new(&w->arena, struct sending);
        char *body = arena_alloc(&w->arena, size);
        w->bytes += size;
        if (!s || !body)
                return false;
        *s = (struct sending){ .restoring = r, .unpacker = u, .list = l, .e = e, .line = str_of(line) };
        while (s->at < size && read_body(s, body + s->at, size - (size_t)s->at, &got))
                ;
        err_free(s->err);
        if (s->at < size)
                return false;
        s->line = (struct str){ body, line_n };
        s->data = (struct str){ body + line_n, (size_t)e->size };
        w->puts[w->n++] = (struct orlop_paged_put){
                .object = e->name.p, .size = size, .query = "append_type=restore&absent=true", .arg = s
        };
        return true;
}

static bool has_id(const struct list_entry *e)
{
        return json_is_true(json_object_get(e->record, "id"));
}

static int newest_first(const void *a, const void *b)
{
        return list_entry_cmp(a, b);
}

/* The cluster's version with the same ID. */
static const struct list_entry *twin_of(const struct list_entry *e, struct group have)
{
        for (size_t i = 0; !has_id(e) && i < have.n; i++)
                if (!has_id(&have.list->e[have.first + i]))
                        return &have.list->e[have.first + i];
        return have.n > 0 ? bsearch(e, have.list->e + have.first, have.n, sizeof(*e), newest_first)
                          : NULL;
}

/* Returns ERR_CORRUPT if the cluster has lost the data, and reports any other failure. */
static enum err_code check_data(struct restoring *r, const struct list_entry *e, const char *version)
{
        struct err *why = call_check_data(r->cli->h, &r->to, e->name, version, e->size);
        enum err_code code = err_code(why);
        if (why && code != ERR_CORRUPT)
                tell_damaged(r, e, why);
        else
                err_free(why);
        return code;
}

/* Reports a version that the cluster lists but cannot open. */
static bool report_if_damaged(struct restoring *r, const struct list_entry *e)
{
        char id[17];
        version_id_text(has_id(e) ? e->born : 0, id);
        enum err_code found = check_data(r, e, id);
        if (found != ERR_CORRUPT)
                return found != ERR_NONE;
        tell_damaged(r, e,
                     err_new(ERR_EXISTS,
                             "its version %s is damaged in the cluster: delete that version with "
                             "\"orlop versions rm\" and restore again, or use another bucket",
                             id));
        return true;
}

/* The cluster lists the same versions as the backup, but may have lost their data. */
static int restore_listed(struct restoring *r, struct unpacker *u, struct group want,
                          struct group have)
{
        struct list_entry *e = &want.list->e[want.first];
        bool damaged = false;
        for (size_t i = 0; r->to_versions && i < want.n; i++)
                damaged |= report_if_damaged(r, &have.list->e[have.first + i]);
        enum err_code found = r->to_versions ? ERR_NONE : check_data(r, e, "");
        if (found != ERR_CORRUPT) {
                atomic_fetch_add(&r->there, !damaged && found == ERR_NONE);
                return CLI_OK;
        }
        if (!r->overwrite) {
                tell_damaged(r, e,
                             err_new(ERR_EXISTS,
                                     "it is damaged in the cluster: --overwrite replaces it"));
                return CLI_OK;
        }
        json_object_del(e->record, "born"); /* or the cluster would keep its data */
        int code = restore_version(r, u, want.list, e, false);
        return code == CLI_PARTIAL ? CLI_OK : code;
}

/* Writes the missing versions with their IDs, and then checks which version is current. */
static int restore_history(struct restoring *r, struct unpacker *u, struct group want,
                           struct group have)
{
        struct list_entry *newest = &want.list->e[want.first];
        const struct list_entry *current = have.n > 0 ? &have.list->e[have.first] : NULL;
        bool hidden = current && current->born > newest->born && !same(newest, current);
        bool changed = hidden, written = false, damaged = false;
        int code = CLI_OK;
        for (size_t i = want.n; i-- > 0 && (!code || code == CLI_PARTIAL);) {
                const struct list_entry *twin = twin_of(newest + i, have);
                damaged |= twin && twin->born == newest[i].born && report_if_damaged(r, twin);
                if (twin && same(newest + i, twin))
                        continue;
                changed = changed || twin;
                /* A newer version "null" is not deleted to make room for an older one. */
                if (twin && twin->born != newest[i].born && r->overwrite && i > 0)
                        tell_damaged(r, newest + i,
                                     err_new(ERR_EXISTS,
                                             "its older version \"null\" has been replaced"));
                if (twin && (!r->overwrite || twin->born != newest[i].born)) {
                        hidden = hidden || (i == 0 && current && !same(newest, current));
                        continue;
                }
                code = restore_version(r, u, want.list, newest + i, !twin);
                written = true;
        }
        if (hidden && r->overwrite && (!code || code == CLI_PARTIAL)) {
                json_object_del(newest->record, "born"); /* it becomes a new version */
                code = restore_version(r, u, want.list, newest, false);
        } else if (changed && !r->overwrite) {
                keep(r, newest);
        } else if (!written && !damaged) {
                atomic_fetch_add(&r->there, 1);
        }
        return code == CLI_PARTIAL ? CLI_OK : code;
}

static int restore_name(struct restoring *r, struct unpacker *u, struct waiting *w,
                        struct group all, struct group have)
{
        struct group want = wanted(r, all);
        if (!r->to_versions &&
            have.n > 0) /* there may be older ones, of a time when it kept them */
                have.n = have.list->e[have.first].marker ? 0 : 1;
        long n = common(want, have);
        if (want.n == 0)
                return CLI_OK;
        if (want.n == 1 && have.n == 0 && add_waiting(r, w, u, want.list, &want.list->e[want.first]))
                return CLI_OK;
        /* An equal history with other IDs was restored by an earlier release, and is not doubled. */
        if (r->exact && r->to_versions && n != (long)want.n)
                return restore_history(r, u, want, have);
        if (n < 0 &&
            r->to_versions) { /* it has a history: what was current then becomes so again */
                want.n = 1;
                n = same(&want.list->e[want.first], &have.list->e[have.first]) ? 1 : -1;
        }
        if (n == (long)want.n)
                return restore_listed(r, u, want, have);
        if (n < 0 && !r->overwrite) {
                keep(r, &want.list->e[want.first]);
                return CLI_OK;
        }
        /* Only the metadata differs, so the cluster would keep its data. */
        if (n < 0 && !r->to_versions && have.list->e[have.first].born == want.list->e[want.first].born) {
                enum err_code found = check_data(r, &have.list->e[have.first], "");
                if (found != ERR_NONE)
                        return found == ERR_CORRUPT ? restore_listed(r, u, want, have) : CLI_OK;
        }
        for (size_t i = want.n - (size_t)MAX(n, 0L); i > 0; i--) {
                struct list_entry *e = &want.list->e[want.first + i - 1];
                int code = restore_version(r, u, want.list, e, n == 0 && i == want.n);
                if (code && code != CLI_PARTIAL)
                        return code;
                if (code && n == 0 && i == want.n && !r->to_versions)
                        break;
        }
        return CLI_OK;
}

/* ---- one list ---- */

/* Names in the order of their packs, so that each pack is read once. */
struct order {
        struct group all, have;
        uint32_t pack;
        uint64_t offset;
};

static int by_pack(const void *a, const void *b)
{
        const struct order *x = a, *y = b;
        if (x->pack != y->pack)
                return x->pack < y->pack ? -1 : 1;
        return x->offset < y->offset ? -1 : x->offset > y->offset;
}

static int restore_names(struct restoring *r, const struct list *l, const struct list *have,
                         unsigned share)
{
        AUTO_FREE struct order *order = malloc((l->n + 1) * sizeof(*order));
        AUTO_FREE struct waiting *w = calloc(1, sizeof(*w));
        struct unpacker u = { .vault = r->vault };
        size_t n = 0, k = 0;
        int code = CLI_OK;
        if (!order || !w)
                return fatal(r, cli__fail_err(err_static(ERR_NO_MEMORY)));
        arena_init(&w->arena, 64 << 10, SIZE_MAX); /* WAITING_BYTES is the limit */
        for (size_t i = 0; i < l->n; i += order[n++].all.n) {
                const struct list_entry *e = &l->e[i];
                while (k < have->n && str_cmp(have->e[k].name, e->name) < 0)
                        k++;
                bool there = k < have->n && str_eq(have->e[k].name, e->name);
                order[n] = (struct order){ group_at(l, i),
                                           there ? group_at(have, k) : (struct group){ have, 0, 0 },
                                           e->npacks ? e->packs[0] : 0, e->offset };
        }
        if (n > 1)
                qsort(order, n, sizeof(*order), by_pack);
        for (size_t i = n * share / r->shares;
             !code && i < n * (share + 1) / r->shares && !atomic_load(&r->fatal); i++) {
                code = restore_name(r, &u, w, order[i].all, order[i].have);
                if (!code && (w->n == WAITING_MAX || w->bytes >= WAITING_BYTES))
                        code = send_waiting(r, w);
        }
        if (!code)
                code = send_waiting(r, w);
        arena_fini(&w->arena);
        unpacker_fini(&u);
        return code;
}

int restore__list(struct cli_work *w, struct cli_item *item)
{
        struct restoring *r = w->arg;
        const struct manifest_bucket *b = r->from;
        const struct manifest_list *m = &b->lists[item->number];
        struct str after = item->number > 0 ? b->lists[item->number - 1].last : STR("");
        AUTO_LIST struct list list, have;
        bool hurt;
        list_init(&list);
        list_init(&have);
        int code = atomic_load(&r->fatal);
        struct err *e = code || !concerns(r, after, m->last)
                                ? NULL
                                : list_load(r->vault, m->hash, &list, &hurt);
        if (err_code(e) == ERR_CORRUPT || err_code(e) == ERR_NOT_FOUND ||
            err_code(e) == ERR_MALFORMED) {
                char text[512];
                if (item->offset == 0) /* once */
                        cli__error(STR_FMT ": the names after \"" STR_FMT "\" up to \"" STR_FMT
                                           "\" cannot be restored: %s",
                                   STR_ARG(b->uri), STR_ARG(after), STR_ARG(m->last),
                                   err_text(e, text, sizeof(text)));
                err_free(e);
                atomic_fetch_add(&r->damaged, item->offset == 0);
        } else if (e) {
                code = fatal(r, cli__fail_err(e));
        }
        if (!code && !r->is_new && list.n > 0)
                code = ask_cluster(r, after, m->last, &have);
        if (!code)
                code = restore_names(r, &list, &have, (unsigned)item->offset);
        atomic_fetch_sub(&r->busy, 1);
        return code == CLI_INTERRUPTED ? code : CLI_OK; /* r->fatal ends only this bucket */
}
