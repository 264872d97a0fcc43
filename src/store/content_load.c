/* store/content_load.c: see content_load.h. */
#include "store/content_load.h"

#include "store/disks/reads.h"
#include "store/engine.h"
#include "store/find.h"
#include "store/mirror/move.h"
#include "store/recent.h"

/* *ret stays null if the data is missing, or belongs to another version than the record. */
static struct err *get_small(struct mountpath *mp, struct str k, const struct record *r, char **ret)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        struct content_id id;
        struct str data;
        struct err *e = disk_get(mp, RECORDS_SMALL, k, &v);
        if (err_code(e) == ERR_NOT_FOUND)
                return NULL;
        TRY(e);
        TRY(record_small_decode(k, v.data, &id, &data));
        if (!content_id_eq(id, r->id) || data.n != r->size)
                return NULL;
        *ret = str_dup(data);
        return *ret != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

/* The same, but from the blob file if the data's address is known. */
static struct err *load_small(struct mountpath *mp, struct str k, const struct record *r,
                              struct load_options o, char **ret)
{
        struct blob_read read = { .id = r->id, .size = (size_t)r->size };
        if (o.by_address && r->size >= BLOB_MIN && r->size <= BLOB_READ_MAX)
                read.address = records_blob_address(mp->records, k);
        if (read.address != 0) {
                read.direct = o.may_pass && !recent_keeps(r->id.lo);
                TRY(disk_read_blob(mp, k, &read, ret));
        }
        return *ret != NULL ? NULL : get_small(mp, k, r, ret);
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
        char kb[RECORD_KEY_MAX], *small = NULL;
        struct str k;
        struct content *c;
        *ret_stale = false;
        TRY(record_key(key, kb, &k));
        if (r->where == RECORD_SMALL)
                TRY(load_small(mp, k, r, o, &small));
        *ret_stale = r->where == RECORD_SMALL && small == NULL;
        if (*ret_stale)
                return NULL;
        TRY(content__new(mp->store, mp, key, obj_key_digest(key), r, small, &c));
        c->may_pass = o.may_pass && c->nslots > 0;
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
