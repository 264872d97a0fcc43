/* cli/backup/check.c: every byte that a backup names, read and compared. Lists and packs that
 * several backups share are read once. What is damaged is marked, so that the next backup stores
 * it anew. When there is any, a second pass over the lists names the objects that it concerns. */
#include <stdlib.h>

#include "cli/backup/keep.h"
#include "cli/backup/pack.h"
#include "cli/backup/state.h"
#include "os/thread.h"

struct checking {
        struct vault *vault;
        struct cli_work work;
        struct manifest reader; /* written by who has set `signing` */
        atomic_bool signing;
        bool naming;          /* the second pass */
        struct hashes marked; /* as damaged, by an earlier check */
        struct mutex lock;    /* guards the sets below */
        struct hashes lists, packs, bad, told;
        atomic_int fatal;
        atomic_uint_fast64_t nlists, npacks, bytes, damaged, mended;
};

static int fatal(struct checking *k, struct err *e)
{
        int none = CLI_OK, code = cli__fail_err(e);
        atomic_compare_exchange_strong(&k->fatal, &none, code);
        return code;
}

static bool is_damage(const struct err *e)
{
        enum err_code code = err_code(e);
        return code == ERR_CORRUPT || code == ERR_NOT_FOUND || code == ERR_MALFORMED;
}

static struct err *first_time(struct checking *k, struct hashes *set, const char *hash, bool *ret)
{
        LOCK_SCOPE(&k->lock);
        return hashes_add(set, hash, ret);
}

static struct err *mark(struct checking *k, const char *hash)
{
        char name[96];
        snprintf(name, sizeof(name), "damaged/%.64s", hash);
        return vault_put(k->vault, name, STR("\n"));
}

static struct err *judge(struct checking *k, const char *hash, bool good)
{
        char name[96];
        snprintf(name, sizeof(name), "damaged/%.64s", hash);
        if (good)
                return hashes_has(&k->marked, hash) ? vault_remove(k->vault, name) : NULL;
        TRY(first_time(k, &k->bad, hash, NULL));
        return mark(k, hash);
}

static struct err *check_packs(struct checking *k, struct unpacker *u, const struct list *l)
{
        for (unsigned i = 0; i < l->npacks && !cli__interrupted(); i++) {
                bool is_new, good = false;
                TRY(first_time(k, &k->packs, l->packs[i].hash, &is_new));
                if (!is_new)
                        continue;
                struct err *e = unpacker_load(u, &l->packs[i], &good);
                if (err_code(e) != ERR_NOT_FOUND)
                        TRY(e);
                else
                        err_free(e);
                atomic_fetch_add(&k->npacks, 1);
                atomic_fetch_add(&k->bytes, l->packs[i].size);
                atomic_fetch_add(&k->work.progress.bytes, l->packs[i].size);
                TRY(judge(k, l->packs[i].hash, good));
        }
        return NULL;
}

static bool is_concerned(const struct checking *k, const struct list *l, const struct list_entry *e)
{
        for (unsigned i = 0; i < e->npacks; i++)
                if (hashes_has(&k->bad, l->packs[e->packs[i]].hash))
                        return true;
        return false;
}

/* Each version once, however many backups have it. */
static struct err *name_damaged(struct checking *k, struct unpacker *u, const struct list *l,
                                const char *uri)
{
        for (size_t i = 0; i < l->n; i++) {
                const struct list_entry *e = &l->e[i];
                char text[512], id[17], when[32];
                bool is_new;
                if (!is_concerned(k, l, e))
                        continue;
                struct err *why = unpacker_check(u, l, e);
                if (!is_damage(why)) {
                        TRY(why);
                        continue;
                }
                snprintf(id, sizeof(id), "%016lx",
                         (unsigned long)hash_xxh64(e->name.p, e->name.n,
                                                   hash_xxh64(uri, strlen(uri), e->born)));
                struct err *memory = first_time(k, &k->told, id, &is_new);
                if (!memory && is_new) {
                        cli__error("%s/" STR_FMT " of %s: %s", uri, STR_ARG(e->name),
                                   cli__when((int64_t)e->born, when),
                                   err_text(why, text, sizeof(text)));
                        atomic_fetch_add(&k->damaged, 1);
                }
                err_free(why);
                TRY(memory);
        }
        return NULL;
}

/* One of its two copies is bad: both are written anew. */
static struct err *mend_list(struct checking *k, struct list *l, const char *hash)
{
        struct hashes again = { .n = 0 };
        char same[HASH_TEXT];
        uint64_t bytes = 0;
        struct err *e = hashes_add(&again, hash, NULL);
        if (!e)
                e = list_store(k->vault, l, &again, same, &bytes);
        hashes_fini(&again);
        TRY(e);
        cli__error("lists/%.2s/%s: one of its two copies was damaged, and has been repaired", hash, hash);
        atomic_fetch_add(&k->mended, 1);
        return NULL;
}

static struct err *check_list(struct checking *k, const char *hash, const char *uri)
{
        AUTO_LIST struct list l;
        struct unpacker u = { .vault = k->vault };
        bool hurt = false;
        list_init(&l);
        TRY(list_load(k->vault, hash, &l, &hurt));
        struct err *e = k->naming ? name_damaged(k, &u, &l, uri) : check_packs(k, &u, &l);
        unpacker_fini(&u);
        if (e || k->naming)
                return e;
        atomic_fetch_add(&k->nlists, 1);
        atomic_fetch_add(&k->work.progress.done, l.n);
        return hurt ? mend_list(k, &l, hash) : NULL;
}

/* item: from the hash, to the bucket's URI. */
static int check_item(struct cli_work *w, struct cli_item *item)
{
        struct checking *k = w->arg;
        if (atomic_load(&k->fatal) || cli__interrupted())
                return atomic_load(&k->fatal);
        if (!atomic_exchange(&k->signing, true)) {
                reader_sign(k->vault, &k->reader);
                atomic_store(&k->signing, false);
        }
        struct err *e = check_list(k, item->from, item->to);
        if (!is_damage(e))
                return e ? fatal(k, e) : CLI_OK;
        if (k->naming) /* told by the first pass */
                return err_free(e), CLI_OK;
        char text[512];
        cli__error("%s: an object list is damaged, so its objects cannot be restored: %s",
                   item->to, err_text(e, text, sizeof(text)));
        err_free(e);
        atomic_fetch_add(&k->damaged, 1);
        e = mark(k, item->from);
        return e ? fatal(k, e) : CLI_OK;
}

static struct err *check_backup(struct checking *k, const char *id)
{
        AUTO_MANIFEST struct manifest m;
        bool hurt = false, is_new;
        manifest_init(&m);
        TRY(store_load(k->vault, "backups", id, &m, &hurt));
        if (hurt) {
                TRY(store_save(k->vault, "backups", &m));
                cli__error("backups/%s: one of its two copies was damaged, and has been repaired", id);
                atomic_fetch_add(&k->mended, 1);
        }
        for (unsigned i = 0; i < m.n; i++)
                for (size_t j = 0; j < m.buckets[i].n && !atomic_load(&k->fatal); j++) {
                        const struct manifest_bucket *b = &m.buckets[i];
                        TRY(first_time(k, &k->lists, b->lists[j].hash, &is_new));
                        if (is_new &&
                            !cli__work_add(&k->work,
                                           &(struct cli_item){ .from = b->lists[j].hash,
                                                               .to = (char *)(uintptr_t)b->uri.p }))
                                return NULL; /* interrupted */
                }
        return state_check_size(m.state);
}

/* One pass over the wanted backups; *ret counts them. */
static int check_ids(struct checking *k, const struct ids *ids, const char *const *only, unsigned n,
                     uint64_t *ret)
{
        *ret = 0;
        for (size_t i = 0; i < ids->n && !atomic_load(&k->fatal) && !cli__interrupted(); i++) {
                bool wanted = n == 0;
                for (unsigned j = 0; j < n; j++)
                        wanted = wanted || strcmp(only[j], ids->id[i]) == 0;
                if (!wanted)
                        continue;
                ++*ret;
                struct err *e = check_backup(k, ids->id[i]);
                if (e && !is_damage(e) && e->code != ERR_TOO_LARGE)
                        return fatal(k, e);
                if (e && !k->naming) {
                        (void)cli__fail_err(e);
                        atomic_fetch_add(&k->damaged, 1);
                } else {
                        err_free(e);
                }
        }
        if (*ret > 0 || cli__interrupted())
                return CLI_OK;
        cli__error(n ? "there is no such backup: \"orlop backup list\" shows the backups"
                     : "there are no backups here");
        return CLI_NOT_FOUND;
}

static int pass(struct checking *k, struct cli *c, const struct cli_args *a, const struct ids *ids,
                const char *const *only, unsigned n, uint64_t *ret)
{
        unsigned threads;
        struct err *e = cli__jobs(a, &threads);
        if (e)
                return cli__usage(a, e);
        hashes_fini(&k->lists);
        e = cli__work_start(&k->work, c, a, threads, check_item, k);
        if (e)
                return cli__fail_err(e);
        int code = check_ids(k, ids, only, n, ret);
        int ended = cli__work_finish(&k->work);
        return code ? code : ended == CLI_INTERRUPTED ? ended : atomic_load(&k->fatal);
}

int check_run(struct cli *c, const struct cli_args *a, struct vault *v, const char *const *only,
              unsigned n, struct check_result *ret)
{
        struct checking k = { .vault = v };
        struct ids ids = { .n = 0 };
        *ret = (struct check_result){ .backups = 0 };
        mutex_init(&k.lock, "cli.check", RANK_LEAF);
        struct err *e = reader_begin(v, &k.reader);
        if (!e)
                e = store_ids(v, "backups", &ids);
        if (!e)
                e = store_damaged(v, &k.marked);
        int code = e ? cli__fail_err(e) : pass(&k, c, a, &ids, only, n, &ret->backups);
        k.naming = true;
        if (!code && k.bad.n > 0)
                code = pass(&k, c, a, &ids, only, n, &ret->backups);
        reader_end(v, &k.reader);
        free(ids.id);
        hashes_fini(&k.marked);
        hashes_fini(&k.lists);
        hashes_fini(&k.packs);
        hashes_fini(&k.bad);
        hashes_fini(&k.told);
        mutex_fini(&k.lock);
        ret->lists = atomic_load(&k.nlists);
        ret->packs = atomic_load(&k.npacks);
        ret->bytes = atomic_load(&k.bytes);
        ret->damaged = atomic_load(&k.damaged);
        ret->mended = atomic_load(&k.mended);
        return code ? code : ret->damaged + ret->mended > 0 ? CLI_PARTIAL : CLI_OK;
}
