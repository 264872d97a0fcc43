/* store/content_load.c: see content_load.h. */
#include "store/content_load.h"

#include "store/disks/reads.h"
#include "store/engine.h"
#include "store/find.h"
#include "store/mirror/move.h"

/* STALE: the content belongs to another version than the record. */
static struct err *load_small(struct mountpath *mp, struct str k, const struct record *r,
                              struct records_value *v, struct str *ret, bool *ret_stale)
{
        struct content_id id;
        struct err *e = disk_get(mp, RECORDS_SMALL, k, v);
        if (err_code(e) == ERR_NOT_FOUND) {
                *ret_stale = true;
                return NULL;
        }
        TRY(e);
        TRY(record_small_decode(k, v->data, &id, ret));
        *ret_stale = !content_id_eq(id, r->id) || ret->n != r->size;
        return NULL;
}

static struct err *load_first_file(struct content *c, bool *ret_stale)
{
        struct content_file *f;
        struct err *e = content__open_slot(c, &c->slots[0], &f);
        if (err_code(e) == ERR_NOT_FOUND) {
                err_free(e);
                *ret_stale = true;
                return NULL;
        }
        return e;
}

struct err *content__load(struct mountpath *mp, const struct obj_key *key, const struct record *r,
                          struct load_options o, struct content **ret, bool *ret_stale)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        char kb[RECORD_KEY_MAX];
        struct str k, small = STR_NONE;
        struct content *c;
        *ret_stale = false;
        TRY(record_key(key, kb, &k));
        if (r->where == RECORD_SMALL)
                TRY(load_small(mp, k, r, &v, &small, ret_stale));
        if (*ret_stale)
                return NULL;
        TRY(content__new(mp->store, mp, key, obj_key_digest(key), r, small, &c));
        c->may_pass = o.may_pass;
        c->unshared = o.unshared;
        struct err *e = c->nslots ? load_first_file(c, ret_stale) : NULL;
        if (e || *ret_stale)
                content__free(c);
        else
                *ret = c;
        return e;
}

struct err *content__lost(struct mountpath *mp, const struct obj_key *key)
{
        atomic_fetch_add(&mp->store->stat_corrupt, 1);
        return err_new(ERR_CORRUPT, "the data of " STR_FMT " on %s is missing", STR_ARG(key->name),
                       mp->path);
}

struct err *store__content_open(struct mountpath *mp, const struct obj_key *key,
                                const struct record *r, struct content **ret)
{
        bool stale;
        TRY(content__load(mp, key, r, (struct load_options){ 0 }, ret, &stale));
        return stale ? content__lost(mp, key) : NULL;
}
