/* store/describe.c: see describe.h. */
#include "store/describe.h"

#include "store/disks/calls.h"
#include "store/disks/reads.h"
#include "store/mirror/mirror.h"

#define ROUNDS_MAX 16

void store__description(const struct obj_key *key, const struct record *r, struct buf *to)
{
        char raw[RECORD_KEY_MAX];

        buf_addc(to, RECORD_SELF_OBJECT);
        buf_add_u64(to, key->bid);
        buf_add_lstr(to, key->name);
        record_encode(record_key_bound(key->bid, key->name, raw), r, to);
}

struct err *store__describe(struct mountpath *mp, const struct obj_key *key, const struct record *r,
                            struct content_id id, bool fast)
{
        AUTO_BUF struct buf self = BUF_INIT;

        store__description(key, r, &self);
        TRY(buf_err(&self));
        return disk_set_self(mp, id, buf_str(&self), fast);
}

static bool is_described(struct mountpath *mp, const struct obj_key *of, const struct record *r)
{
        AUTO_BUF struct buf self = BUF_INIT;
        struct record described;
        struct obj_key key;
        AUTO_ERR struct err *e = disk_read_self(mp, record_first_id(r), content_file_self, &self);

        if (!e)
                e = record_self_decode(buf_str(&self), &key, &described);
        return !e && key.bid == of->bid &&
               str_eq(object_name_of(key.name), object_name_of(of->name)) &&
               str_eq(described.custom, r->custom) && str_eq(described.chunks, r->chunks);
}

/* Checks again after writing, because it may have replaced the description of a later change. */
static struct err *refresh(struct mountpath *mp, const struct obj_key *key)
{
        char raw[RECORD_KEY_MAX];
        struct str k;

        TRY(record_key(key, raw, &k));
        for (unsigned i = 0; i < ROUNDS_MAX; i++) {
                AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
                struct record r;

                TRY(disk_get(mp, RECORDS_OBJECTS, k, &v));
                TRY(record_decode(k, v.data, &r));
                bool has_file = r.where == RECORD_FILE || r.where == RECORD_CHUNKS;
                if (!has_file ||
                    (r.where == RECORD_FILE && !r.born && !store__footer_may_lack(r.custom)) ||
                    is_described(mp, key, &r))
                        return NULL;
                r.copy = false;
                TRY(store__describe(mp, key, &r, record_first_id(&r), false));
        }
        return err_new(ERR_BUSY, "the metadata keeps changing");
}

void store__refresh_description(struct mountpath *mp, const struct obj_key *key)
{
        struct err *e = refresh(mp, key);

        if (err_code(e) == ERR_NOT_FOUND) /* deleted or replaced meanwhile */
                err_free(e);
        else
                log_err(LOG_WARN, LOG_FOLDER, e,
                        "%s: a data file keeps outdated metadata until the next scrub", mp->path);
}

void store__refresh_descriptions(struct mp_set *set, const struct obj_key *key)
{
        struct mountpath *at[MIRROR_MAX];
        unsigned copies = mirror__number(set, key->bid).most;
        unsigned n = mirror__places(set, obj_key_digest(key), MAX(copies, 1u), at);

        for (unsigned i = 0; i < n; i++)
                store__refresh_description(at[i], key);
}
