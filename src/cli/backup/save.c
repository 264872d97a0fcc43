/* cli/backup/save.c: a whole run: buckets in turn, each listed and cut into units; then the
 * manifest, written last. */
#include "cli/backup/save.h"

#include <stdlib.h>

#include "base/hash.h"
#include "cli/backup/calls.h"
#include "cli/backup/state.h"

#define UNIT_NAMES 4096u                /* a unit ends behind so many versions, */
#define UNIT_BYTES ((uint64_t)64 << 20) /* behind so many bytes, */
#define UNIT_MASK 511u /* and behind each name whose hash says so, about every 512th */

/* One run. */
struct run {
        struct saving s;
        struct manifest manifest;
        struct manifest *olds; /* bases: runs that were cut short, then the newest backups */
        unsigned nolds, nruns;
        struct hashes damaged;
        size_t harvested; /* units of the bucket whose lists are in the manifest */
};

/* ---- the manifest, as units become ready ---- */

static struct err *harvest(struct run *r)
{
        struct manifest_bucket *b = &r->manifest.buckets[r->manifest.n - 1];
        struct err *e = NULL;
        mutex_lock(&r->s.lock);
        for (; !e && r->harvested < r->s.ndone && r->s.done[r->harvested].ready; r->harvested++) {
                struct unit_done *d = &r->s.done[r->harvested];
                if (d->hash[0])
                        e = manifest_list(&r->manifest, b, d->hash, str_of(d->last));
                b->objects += d->objects;
                b->bytes += d->bytes;
                free(d->last);
                d->last = NULL;
        }
        mutex_unlock(&r->s.lock);
        return e;
}

/* Shows that the run lives, and how far it is. */
static struct err *sign(struct run *r, bool now)
{
        if (r->manifest.n > 0)
                TRY(harvest(r));
        return run_sign(r->s.vault, &r->manifest, now);
}

static int wait_until(struct run *r, unsigned most)
{
        struct err *e = NULL;
        while (!e && atomic_load(&r->s.busy) > most) {
                cli__progress_tick(&r->s.work.progress);
                clock_sleep_ns(most ? NS_PER_MS : 200 * NS_PER_US);
                e = sign(r, false);
        }
        if (e)
                save__fatal(&r->s, cli__fail_err(e));
        return atomic_load(&r->s.fatal);
}

/* ---- units ---- */

static struct unit *unit_new(struct saving *s)
{
        struct unit *u = calloc(1, sizeof(*u));
        if (!u)
                return NULL;
        u->saving = s;
        list_init(&u->list);
        return u;
}

static void unit_free(struct unit *u)
{
        if (u)
                list_fini(&u->list);
        free(u);
}

static bool add_done(struct saving *s)
{
        LOCK_SCOPE(&s->lock);
        if (s->ndone == s->cap_done) {
                size_t cap = s->cap_done ? 2 * s->cap_done : 256;
                struct unit_done *done = realloc(s->done, cap * sizeof(*done));
                if (!done)
                        return false;
                s->done = done;
                s->cap_done = cap;
        }
        s->done[s->ndone++] = (struct unit_done){ .ready = false };
        return true;
}

/* Takes the unit over. */
static int hand_out(struct run *r, struct unit *u)
{
        struct saving *s = &r->s;
        int code = wait_until(r, 2 * s->threads);
        if (!code && !add_done(s))
                code = save__fatal(s, cli__fail_err(err_static(ERR_NO_MEMORY)));
        if (code) {
                unit_free(u);
                return code;
        }
        u->index = s->ndone - 1;
        atomic_fetch_add(&s->busy, 1);
        atomic_fetch_add(&s->busy_entries, u->list.n);
        if (cli__work_add(&s->work, &(struct cli_item){ .shared = u }))
                return CLI_OK;
        atomic_fetch_sub(&s->busy_entries, u->list.n);
        atomic_fetch_sub(&s->busy, 1);
        unit_free(u);
        return save__fatal(s, cli__interrupted() ? CLI_INTERRUPTED : CLI_FAILED);
}

/* Units out of records as they are listed. */
struct cutter {
        struct run *run;
        struct unit *open;
        struct unit **full; /* heap; kept until the page is freed, which shares records with them */
        size_t n;
        uint64_t bytes; /* in the open one */
        bool cut;       /* behind the name that came last */
};

static struct err *close_unit(struct cutter *c)
{
        struct unit **full = realloc(c->full, (c->n + 1) * sizeof(struct unit *));
        if (!full)
                return err_static(ERR_NO_MEMORY);
        c->full = full;
        c->full[c->n++] = c->open;
        c->open = NULL;
        c->bytes = 0;
        return NULL;
}

static struct err *add_record(struct cutter *c, json_t *record)
{
        struct list *l = c->open ? &c->open->list : NULL;
        struct str name = json_str(json_object_get(record, "name"));
        const json_t *before = l ? l->e[l->n - 1].record : NULL;
        bool same = before && str_eq(name, json_str(json_object_get(before, "name")));
        if (same && str_eq(json_str(json_object_get(record, "born")),
                           json_str(json_object_get(before, "born"))))
                return NULL; /* it has changed places between two pages */
        if (l && !same && c->cut)
                TRY(close_unit(c));
        if (!c->open) {
                c->open = unit_new(&c->run->s);
                if (!c->open)
                        return err_static(ERR_NO_MEMORY);
        }
        l = &c->open->list;
        TRY_WRAP(list_add(l, record), "response of the server");
        c->bytes += l->e[l->n - 1].size;
        c->cut = (hash_xxh64(name.p, name.n, 0) & UNIT_MASK) == 0 || l->n >= UNIT_NAMES ||
                 c->bytes >= UNIT_BYTES;
        atomic_fetch_add(&c->run->s.work.progress.total, 1);
        return NULL;
}

static int hand_out_full(struct cutter *c)
{
        int code = CLI_OK;
        for (size_t i = 0; i < c->n; i++) {
                if (code)
                        unit_free(c->full[i]);
                else
                        code = hand_out(c->run, c->full[i]);
        }
        c->n = 0;
        return code;
}

/* Takes a page over. */
static int cut_page(struct cutter *c, json_t *page)
{
        const json_t *entries = json_object_get(page, "entries");
        struct err *e = NULL;
        for (size_t i = 0; !e && i < json_array_size(entries); i++)
                e = add_record(c, json_array_get(entries, i));
        json_decref(page);
        return e ? save__fatal(&c->run->s, cli__fail_err(e)) : hand_out_full(c);
}

static int list_bucket(struct cutter *c)
{
        struct saving *s = &c->run->s;
        AUTO_JSON json_t *after = json_object();
        int code = CLI_OK;
        while (!code && after) {
                struct orlop_error error;
                json_t *page = NULL;
                if (cli__interrupted())
                        return save__fatal(s, CLI_INTERRUPTED);
                if (call_bucket(s->cli->h, "GET", &s->bucket, "backup-list", after, &page, &error))
                        return save__fatal(s, cli__fail(&error, "list %s", s->uri));
                json_decref(after);
                after = json_incref(json_object_get(page, "next"));
                code = cut_page(c, page);
        }
        if (!code && c->open) {
                struct err *e = close_unit(c);
                code = e ? save__fatal(s, cli__fail_err(e)) : hand_out_full(c);
        }
        return code;
}

/* ---- one bucket ---- */

/* The newest finished backup that has the bucket, then runs that were cut short. */
static void choose_bases(struct run *r, const char *uri)
{
        const struct manifest_bucket *b = NULL;
        r->s.nbases = 0;
        for (unsigned i = r->nruns; i < r->nolds && !b; i++)
                b = manifest_find(&r->olds[i], uri);
        if (b)
                r->s.bases[r->s.nbases++] = b;
        for (unsigned i = 0; i < r->nruns && r->s.nbases < BASES_MAX; i++) {
                b = manifest_find(&r->olds[i], uri);
                if (b && b->n > 0)
                        r->s.bases[r->s.nbases++] = b;
        }
}

static int save_bucket(struct run *r, const char *uri, bool may_be_gone)
{
        struct saving *s = &r->s;
        struct orlop_error error;
        struct cutter c = { .run = r };
        struct manifest_bucket *b;
        json_t *about = NULL;
        char object[ORLOP_OBJECT_MAX + 1];
        if (orlop_uri_parse(uri, &s->bucket, object, &error))
                return save__fatal(s, cli__fail(&error, "%s", uri));
        enum orlop_code code =
                call_bucket(s->cli->h, "GET", &s->bucket, "backup-show", NULL, &about, &error);
        if (code == ORLOP_NOT_FOUND && may_be_gone)
                return CLI_OK;
        if (code)
                return save__fatal(s, cli__fail(&error, "%s", uri));
        int64_t moment = json_integer_value(json_object_get(about, "now"));
        json_object_del(about, "now");
        s->uri = uri;
        s->versions = json_string_length(
                              json_object_get(json_object_get(about, "props"), "versions")) > 0;
        struct err *e = manifest_bucket(&r->manifest, uri, about, &b);
        if (e)
                return save__fatal(s, cli__fail_err(e));
        b->moment_ns = moment;
        b->versions = s->versions;
        choose_bases(r, uri);
        s->ndone = r->harvested = 0;
        int result = list_bucket(&c);
        unit_free(c.open);
        free(c.full);
        if (wait_until(r, 0) || result)
                return atomic_load(&s->fatal);
        e = harvest(r);
        return e ? save__fatal(s, cli__fail_err(e)) : CLI_OK;
}

/* ---- what was there before ---- */

static struct err *add_old(struct run *r, const char *folder, const char *id, bool *ret_useful)
{
        struct manifest *m = &r->olds[r->nolds];
        bool hurt;
        manifest_init(m);
        struct err *e = store_load(r->s.vault, folder, id, m, &hurt);
        *ret_useful = !e && !m->forgets && strcmp(id, r->manifest.id) != 0;
        if (*ret_useful)
                r->nolds++;
        else
                manifest_fini(m);
        if (err_code(e) == ERR_NO_MEMORY || err_code(e) == ERR_UNSUPPORTED)
                return e;
        err_free(e); /* damaged, or gone meanwhile: others serve as well */
        return NULL;
}

/* Runs that were cut short, and the newest backups until each wanted bucket is in one. */
static struct err *load_olds(struct run *r, const char *const *uris, unsigned n)
{
        struct ids runs, backups;
        unsigned missing = n;
        bool useful;
        TRY(store_ids(r->s.vault, "running", &runs));
        struct err *e = store_ids(r->s.vault, "backups", &backups);
        if (!e) {
                r->olds = calloc(runs.n + backups.n + 1, sizeof(*r->olds));
                e = r->olds ? NULL : err_static(ERR_NO_MEMORY);
        }
        for (size_t i = runs.n; !e && i > 0; i--)
                e = add_old(r, "running", runs.id[i - 1], &useful);
        r->nruns = r->nolds;
        for (size_t i = backups.n; !e && i > 0 && missing > 0; i--) {
                e = add_old(r, "backups", backups.id[i - 1], &useful);
                missing = 0;
                for (unsigned k = 0; !e && k < n; k++) {
                        bool found = false;
                        for (unsigned o = r->nruns; o < r->nolds; o++)
                                found = found || manifest_find(&r->olds[o], uris[k]);
                        missing += !found;
                }
        }
        free(runs.id);
        free(backups.id);
        return e;
}

/* ---- all of it ---- */

struct uris {
        char **list; /* heap */
        unsigned n;
};

static bool note_bucket(void *arg, const struct orlop_bucket *b)
{
        struct uris *u = arg;
        char text[256];
        bool elsewhere = b->namespace_[0] == '@' && b->namespace_[1] != '#';
        if (elsewhere)
                return true; /* another cluster's to save */
        char **list = realloc(u->list, (u->n + 1) * sizeof(char *));
        if (!list)
                return false;
        u->list = list;
        list[u->n] = strdup(orlop_uri_text(b, NULL, text, sizeof(text)));
        return list[u->n] && ++u->n;
}

static int choose_buckets(struct cli *c, const struct save_wanted *w, struct uris *ret)
{
        struct orlop_error error;
        if (w->all)
                return orlop_bucket_list(c->h, "ais", note_bucket, ret, &error)
                               ? cli__fail(&error, "list buckets")
                               : CLI_OK;
        for (unsigned i = 0; i < w->n; i++) {
                struct cli_uri uri;
                int code = cli__uri_bucket(w->uris[i], &uri);
                if (code)
                        return code;
                if (strcmp(uri.bucket.provider, "ais") != 0) {
                        cli__error("%s is a cloud bucket and cannot be backed up: its objects are stored in the cloud",
                                   w->uris[i]);
                        return CLI_USAGE;
                }
                if (!note_bucket(ret, &uri.bucket))
                        return cli__fail_err(err_static(ERR_NO_MEMORY));
        }
        return CLI_OK;
}

static int save_state(struct run *r, const struct save_wanted *w, struct save_result *ret)
{
        struct orlop_error error;
        if (!w->state)
                return CLI_OK;
        if (call_state(r->s.cli->h, w->secrets ? "secrets=true" : "secrets=false", NULL,
                       &r->manifest.state, &error))
                return save__fatal(&r->s, cli__fail(&error, "the configuration, users and keys"));
        struct err *e = state_check_size(r->manifest.state);
        if (e)
                return save__fatal(&r->s, cli__fail_err(e));
        ret->keys_left =
                (unsigned)json_integer_value(json_object_get(r->manifest.state, "left_out"));
        return CLI_OK;
}

/* Whether nothing that a run began is missing here. */
static bool covers(const struct manifest *m, const struct manifest *run)
{
        for (unsigned i = 0; i < run->n; i++)
                if (!manifest_find(m, run->buckets[i].uri.p))
                        return false;
        return true;
}

/* The manifest is the backup: before it there is none. */
static struct err *finish(struct run *r)
{
        struct manifest *m = &r->manifest;
        TRY(sign(r, true));
        m->ended_ns = clock_wall_ns();
        m->failed = atomic_load(&r->s.failed);
        TRY(store_save(r->s.vault, "backups", m));
        for (unsigned i = 0; i < r->nruns; i++)
                if (run_is_dead(&r->olds[i]) && covers(m, &r->olds[i]))
                        TRY(store_drop(r->s.vault, "running", r->olds[i].id));
        return store_drop(r->s.vault, "running", m->id);
}

/* Leaves word how far it came. */
static void stop(struct run *r)
{
        struct err *e = r->manifest.n > 0 ? harvest(r) : NULL;
        r->manifest.ended_ns = clock_wall_ns();
        if (!e && r->manifest.n > 0)
                e = run_sign(r->s.vault, &r->manifest, true);
        bool goes_on = !e && r->manifest.n > 0;
        if (!goes_on)
                e = err_first(e, store_drop(r->s.vault, "running", r->manifest.id));
        err_free(e); /* why the run ended was told */
        if (goes_on)
                cli__error("no backup was made; run the same command again to resume");
}

static int work(struct run *r, const struct save_wanted *w, const struct uris *uris,
                struct save_result *ret)
{
        r->manifest.partial = !w->all;
        int code = save_state(r, w, ret);
        for (unsigned i = 0; !code && i < uris->n; i++)
                code = save_bucket(r, uris->list[i], w->all);
        int ended = cli__work_finish(&r->s.work);
        if (!code && ended == CLI_INTERRUPTED)
                code = ended;
        struct err *e = code ? NULL : finish(r);
        if (e)
                code = cli__fail_err(e);
        if (code)
                stop(r);
        return code;
}

static int start(struct run *r, struct cli *c, const struct cli_args *a, const struct uris *uris)
{
        struct err *e = cli__jobs(a, &r->s.threads);
        if (e)
                return cli__usage(a, e);
        e = run_begin(r->s.vault, false, &r->manifest);
        if (!e) {
                e = store_damaged(r->s.vault, &r->damaged);
                if (!e)
                        e = load_olds(r, (const char *const *)uris->list, uris->n);
                if (!e)
                        e = cli__work_start(&r->s.work, c, a, r->s.threads, save__unit, &r->s);
                if (e)
                        e = err_first(e, store_drop(r->s.vault, "running", r->manifest.id));
        }
        return e ? cli__fail_err(e) : CLI_OK;
}

static void report(const struct run *r, int64_t began, struct save_result *ret)
{
        str_copy(ret->id, sizeof(ret->id), str_of(r->manifest.id));
        ret->buckets = r->manifest.n;
        for (unsigned i = 0; i < r->manifest.n; i++) {
                ret->objects += r->manifest.buckets[i].objects;
                ret->bytes += r->manifest.buckets[i].bytes;
        }
        ret->read = atomic_load(&r->s.read);
        ret->read_bytes = atomic_load(&r->s.read_bytes);
        ret->new_bytes = atomic_load(&r->s.new_bytes);
        ret->failed = atomic_load(&r->s.failed);
        ret->took_ns = clock_mono_ns() - began;
}

int save_run(struct cli *c, const struct cli_args *a, struct vault *v, const struct save_wanted *w,
             struct save_result *ret)
{
        struct run r = { .nolds = 0 };
        struct uris uris = { .n = 0 };
        int64_t began = clock_mono_ns();
        r.s.cli = c;
        r.s.vault = v;
        r.s.damaged = &r.damaged;
        *ret = (struct save_result){ .objects = 0 };
        manifest_init(&r.manifest);
        mutex_init(&r.s.lock, "cli.backup", RANK_LEAF);
        int code = choose_buckets(c, w, &uris);
        if (!code)
                code = start(&r, c, a, &uris);
        if (!code)
                code = work(&r, w, &uris, ret);
        if (!code) {
                report(&r, began, ret);
                code = ret->failed > 0 ? CLI_PARTIAL : CLI_OK;
        }
        for (unsigned i = 0; i < r.nolds; i++)
                manifest_fini(&r.olds[i]);
        for (unsigned i = 0; i < uris.n; i++)
                free(uris.list[i]);
        for (size_t i = 0; i < r.s.ndone; i++)
                free(r.s.done[i].last);
        free(uris.list);
        free(r.olds);
        free(r.s.done);
        hashes_fini(&r.damaged);
        manifest_fini(&r.manifest);
        mutex_fini(&r.s.lock);
        return code;
}
