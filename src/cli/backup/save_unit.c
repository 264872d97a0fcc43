/* cli/backup/save_unit.c: one unit of a backup: its contents into the vault, then its list. */
#include <stdlib.h>

#include "cli/ahead.h"
#include "cli/backup/calls.h"
#include "cli/backup/pack.h"
#include "cli/backup/save.h"
#include "os/backoff.h"

#define TRIES 6u /* at a cluster that does not answer, some 20 s */
#define RECORD_MAX ((size_t)1 << 20)
#define AHEAD_BYTES ((size_t)1 << 20) /* the largest object that is read ahead */

int save__fatal(struct saving *s, int code)
{
        int none = CLI_OK;
        atomic_compare_exchange_strong(&s->fatal, &none, code);
        return code;
}

/* ---- what is there already ---- */

static bool same_content(const struct list_entry *a, const struct list_entry *b)
{
        const char *const facts[] = { "checksum_type", "checksum" };
        if (a->born != b->born || a->size != b->size)
                return false;
        for (size_t i = 0; i < ARRAY_LEN(facts); i++)
                if (!str_eq(json_str(json_object_get(a->record, facts[i])),
                            json_str(json_object_get(b->record, facts[i]))))
                        return false;
        return true;
}

/* rows: of the old list's packs in the new one; UINT32_MAX: none yet. */
static struct err *take_over(const struct saving *s, struct list *l, struct list_entry *e,
                             const struct list *old, const struct list_entry *from, uint32_t *rows)
{
        for (unsigned i = 0; i < from->npacks; i++)
                if (hashes_has(s->damaged, old->packs[from->packs[i]].hash))
                        return NULL;
        for (unsigned i = 0; i < from->npacks; i++) {
                uint32_t pack = from->packs[i];
                if (rows[pack] == UINT32_MAX)
                        TRY(list_pack(l, old->packs[pack].hash, old->packs[pack].size,
                                      &rows[pack]));
                TRY(list_entry_pack(e, rows[pack]));
        }
        e->offset = from->offset;
        e->placed = true;
        memcpy(e->sum, from->sum, sizeof(e->sum));
        return NULL;
}

static struct err *reuse_list(const struct saving *s, struct list *l, const struct list *old)
{
        AUTO_FREE uint32_t *rows = malloc((old->npacks + 1) * sizeof(*rows));
        if (!rows)
                return err_static(ERR_NO_MEMORY);
        memset(rows, 0xff, (old->npacks + 1) * sizeof(*rows));
        for (size_t i = 0, k = 0; i < l->n && k < old->n;) {
                int c = list_entry_cmp(&l->e[i], &old->e[k]);
                if (c == 0 && !l->e[i].placed && old->e[k].placed &&
                    same_content(&l->e[i], &old->e[k]))
                        TRY(take_over(s, l, &l->e[i], old, &old->e[k], rows));
                i += c <= 0;
                k += c >= 0;
        }
        return NULL;
}

static size_t first_list(const struct manifest_bucket *b, struct str name)
{
        size_t low = 0, high = b->n;
        while (low < high) {
                size_t mid = (low + high) / 2;
                if (str_cmp(b->lists[mid].last, name) < 0)
                        low = mid + 1;
                else
                        high = mid;
        }
        return low;
}

static struct err *reuse_base(const struct saving *s, struct list *l,
                              const struct manifest_bucket *b)
{
        struct str last = l->e[l->n - 1].name;
        for (size_t i = first_list(b, l->e[0].name); i < b->n; i++) {
                AUTO_LIST struct list old;
                bool hurt;
                list_init(&old);
                struct err *e = list_load(s->vault, b->lists[i].hash, &old, &hurt);
                if (err_code(e) == ERR_NO_MEMORY)
                        return e;
                if (!e)
                        TRY(reuse_list(s, l, &old));
                err_free(e); /* damaged, or removed: all of it is read anew */
                if (str_cmp(b->lists[i].last, last) >= 0)
                        break;
        }
        return NULL;
}

static bool all_placed(const struct list *l)
{
        for (size_t i = 0; i < l->n; i++)
                if (l->e[i].size > 0 && !l->e[i].placed)
                        return false;
        return true;
}

/* A pack stays as long as anything in it is named. Of one that is mostly waste, and of many
 * small ones, what is still needed is read anew, so that they can go. */
static struct err *tidy(struct list *l)
{
        AUTO_FREE uint64_t *used = calloc(l->npacks + 1, sizeof(*used));
        uint64_t all = 0;
        if (!used)
                return err_static(ERR_NO_MEMORY);
        for (size_t i = 0; i < l->n; i++) {
                uint64_t left = l->e[i].size;
                for (unsigned k = 0; k < l->e[i].npacks; k++) {
                        uint64_t piece = list_piece(&l->e[i], k, left);
                        used[l->e[i].packs[k]] += piece;
                        left -= piece;
                        all += piece;
                }
        }
        bool many = l->npacks > 16 + 2 * (all / PACK_MAX);
        for (size_t i = 0; i < l->n; i++) {
                struct list_entry *e = &l->e[i];
                if (e->npacks != 1)
                        continue;
                uint64_t size = l->packs[e->packs[0]].size;
                if (2 * used[e->packs[0]] < size || (many && size < PACK_MAX / 8))
                        list_entry_unplace(e);
        }
        return NULL;
}

/* ---- what is new ---- */

/* An answer: the record of what was read, a line, and its content. */
struct reading {
        struct saving *saving;
        struct packer *packer;
        struct list *list;
        struct list_entry *e;
        struct buf line;
        bool begun;
        struct err *err;
};

static struct err *begin(struct reading *r)
{
        AUTO_JSON json_t *record = NULL;
        TRY_WRAP(json_parse(buf_str(&r->line), RECORD_MAX, &record), "response of the server");
        TRY(list_set(r->list, r->e, record));
        r->begun = true;
        return packer_begin(r->packer, r->e);
}

static struct err *take(struct reading *r, struct str bytes)
{
        if (!r->begun) {
                ptrdiff_t end = str_find(bytes, '\n');
                buf_add(&r->line, bytes.p, end < 0 ? bytes.n : (size_t)end);
                TRY(buf_err(&r->line));
                if (end < 0)
                        return NULL;
                TRY(begin(r));
                bytes = str_skip(bytes, (size_t)end + 1);
        }
        atomic_fetch_add(&r->saving->work.progress.bytes, bytes.n);
        return bytes.n > 0 ? packer_add(r->packer, bytes.p, bytes.n) : NULL;
}

static bool on_bytes(void *arg, const void *p, size_t n)
{
        struct reading *r = arg;
        if (!cli__interrupted() && !r->err)
                r->err = take(r, (struct str){ p, n });
        return !cli__interrupted() && !r->err;
}

static enum orlop_code request(const struct saving *s, const struct list_entry *e,
                               bool (*write)(void *arg, const void *p, size_t n), void *arg,
                               struct orlop_error *error)
{
        AUTO_BUF struct buf path = BUF_INIT, query = BUF_INIT;
        char version[64] = "{}";
        bool id = json_is_true(json_object_get(e->record, "id"));
        if (s->versions && id)
                snprintf(version, sizeof(version), "{\"version\":\"%016lx\"}",
                         (unsigned long)e->born);
        else if (s->versions)
                snprintf(version, sizeof(version), "{\"version\":\"null\"}");
        buf_printf(&path, "/v1/objects/%s/", s->bucket.name);
        buf_add_percent(&path, e->name, true);
        call_query(&s->bucket, &query);
        const struct orlop_call call = { .method = "POST",
                                         .path = buf_cstr(&path),
                                         .query = buf_cstr(&query),
                                         .action = "backup-read",
                                         .value = version };
        return call.path && call.query
                       ? orlop_call_stream(s->cli->h, &call, NULL, write, arg, error)
                       : ORLOP_NO_MEMORY;
}

/* Reads one version once, unless it was `fetched` ahead. *ret_err: what is wrong on our side. */
static enum orlop_code read_once(struct saving *s, struct packer *p, struct list *l,
                                 struct list_entry *e, const struct cli_fetched *fetched,
                                 struct err **ret_err, struct orlop_error *error)
{
        struct reading r = {
                .saving = s, .packer = p, .list = l, .e = e, .line = { .limit = RECORD_MAX }
        };
        enum orlop_code code = fetched ? fetched->code : request(s, e, on_bytes, &r, error);
        if (fetched && code)
                *error = fetched->error;
        else if (fetched)
                r.err = take(&r, buf_str(&fetched->data));
        if (!code && !r.err)
                r.err = r.begun ? packer_end(p)
                                : err_new(ERR_MALFORMED, "the response has no metadata record");
        packer_drop(p);
        buf_fini(&r.line);
        *ret_err = r.err;
        return code;
}

static bool may_pass(enum orlop_code code)
{
        return code == ORLOP_CONNECTION || code == ORLOP_TIMEOUT || code == ORLOP_BUSY;
}

/* *ret_gone: it does not exist any more, or can not be read, which was told. */
static int read_entry(struct saving *s, struct packer *p, struct list *l, struct list_entry *e,
                      const struct cli_fetched *fetched, bool *ret_gone)
{
        struct orlop_error error = { .code = ORLOP_OK };
        struct err *err = NULL;
        enum orlop_code code;
        char uri[ORLOP_OBJECT_MAX + 256];
        int64_t start = clock_mono_ns();
        struct backoff retry = { .first_ns = 300 * NS_PER_MS, .max_ns = 10 * NS_PER_SEC, .attempts = TRIES,
                                 .cancelled = cli__cancels_pause };
        do {
                code = read_once(s, p, l, e, fetched, &err, &error);
                fetched = NULL;
        } while (!err && may_pass(code) && !cli__interrupted() && !atomic_load(&s->fatal) && backoff_wait(&retry));
        if (cli__interrupted()) {
                err_free(err);
                return save__fatal(s, CLI_INTERRUPTED);
        }
        if (err)
                return save__fatal(s, cli__fail_err(err));
        if (!code) {
                atomic_fetch_add(&s->read, 1);
                atomic_fetch_add(&s->read_bytes, e->size);
                cli__work_done(&s->work, true, start);
                return CLI_OK;
        }
        *ret_gone = true;
        if (code == ORLOP_NOT_FOUND)
                return CLI_OK;
        int exit_code =
                cli__fail(&error, "%s", orlop_uri_text(&s->bucket, e->name.p, uri, sizeof(uri)));
        if (may_pass(code) || code == ORLOP_DENIED || code == ORLOP_NO_MEMORY ||
            code == ORLOP_INVALID || code == ORLOP_UNSUPPORTED)
                return save__fatal(s, exit_code);
        atomic_fetch_add(&s->failed, 1);
        cli__work_done(&s->work, false, start);
        return CLI_OK;
}

static bool is_new(const struct list_entry *e)
{
        return !e->placed && e->size > 0;
}

struct small_entries {
        const struct saving *saving;
        struct list_entry *v; /* copies, because read_new() moves the list's entries */
};

static void fetch_small(void *arg, size_t i, struct cli_fetched *ret)
{
        const struct small_entries *small = arg;
        ret->code = request(small->saving, &small->v[i], cli_fetched_write, ret, &ret->error);
}

/* The units in progress share the run's number of jobs by their lengths, so they end together. */
static struct cli_ahead *read_ahead(struct saving *s, const struct list *l,
                                    struct small_entries *small)
{
        size_t n = 0;
        if (!small->v)
                return NULL;
        for (size_t i = 0; i < l->n; i++)
                if (is_new(&l->e[i]) && l->e[i].size <= AHEAD_BYTES)
                        small->v[n++] = l->e[i];
        size_t all = atomic_load(&s->busy_entries);
        ASSERT(all >= l->n && l->n > 0);
        unsigned width = (unsigned)((s->threads * l->n + all / 2) / all);
        return cli_ahead_start(n, width, AHEAD_BYTES + RECORD_MAX, fetch_small, small);
}

/* Reads what is not placed; entries that are gone leave the list. */
static int read_new(struct saving *s, struct packer *p, struct list *l)
{
        AUTO_FREE struct list_entry *copies = calloc(l->n + 1, sizeof(*copies));
        struct small_entries small = { s, copies };
        struct cli_ahead *ahead = read_ahead(s, l, &small);
        size_t kept = 0;
        int code = CLI_OK;
        for (size_t i = 0; i < l->n; i++) {
                bool gone = false;
                if (!code && !atomic_load(&s->fatal) && is_new(&l->e[i]))
                        code = read_entry(s, p, l, &l->e[i],
                                          l->e[i].size <= AHEAD_BYTES ? cli_ahead_next(ahead) : NULL,
                                          &gone);
                else
                        atomic_fetch_add(&s->work.progress.done, 1);
                if (gone) {
                        json_decref(l->e[i].record);
                        list_entry_unplace(&l->e[i]);
                } else {
                        l->e[kept++] = l->e[i];
                }
        }
        cli_ahead_end(ahead);
        l->n = kept;
        return code ? code : atomic_load(&s->fatal);
}

/* ---- all of it ---- */

static struct err *write_unit(struct saving *s, struct packer *p, struct list *l,
                              struct unit_done *ret)
{
        uint64_t new_bytes = 0;
        TRY(packer_flush(p));
        for (size_t i = 0; i < l->n; i++) {
                ret->objects += !l->e[i].marker;
                ret->bytes += l->e[i].size;
        }
        if (l->n > 0) {
                TRY(list_store(s->vault, l, s->damaged, ret->hash, &new_bytes));
                ret->last = str_dup(l->e[l->n - 1].name);
        }
        atomic_fetch_add(&s->new_bytes, new_bytes + p->written);
        return l->n == 0 || ret->last ? NULL : err_static(ERR_NO_MEMORY);
}

static int save_list(struct saving *s, struct list *l, struct unit_done *ret)
{
        struct packer packer = { .vault = s->vault, .list = l, .damaged = s->damaged };
        struct err *e = NULL;
        int code = CLI_OK;
        for (unsigned i = 0; !e && i < s->nbases && !all_placed(l); i++)
                e = reuse_base(s, l, s->bases[i]);
        if (!e)
                e = tidy(l);
        if (!e)
                code = read_new(s, &packer, l);
        if (!e && !code)
                e = write_unit(s, &packer, l, ret);
        packer_fini(&packer);
        return e ? save__fatal(s, cli__fail_err(e)) : code;
}

int save__unit(struct cli_work *w, struct cli_item *item)
{
        struct unit *u = item->shared;
        struct saving *s = u->saving;
        struct unit_done done = { .ready = true };
        size_t entries = u->list.n;
        (void)w;
        int code = atomic_load(&s->fatal);
        if (!code)
                code = save_list(s, &u->list, &done);
        mutex_lock(&s->lock);
        if (!code)
                s->done[u->index] = done;
        mutex_unlock(&s->lock);
        if (code)
                free(done.last);
        list_fini(&u->list);
        free(u);
        atomic_fetch_sub(&s->busy_entries, entries);
        atomic_fetch_sub(&s->busy, 1);
        return code;
}
