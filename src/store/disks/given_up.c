/* store/disks/given_up.c: which objects go with a disk that is detached without being emptied. */
#include "store/bucket_names.h"
#include "store/chunk/repair.h"
#include "store/disks/background.h"
#include "store/disks/given_up.h"
#include "store/engine.h"

#define NAMED_MAX 1000u /* the rest is counted */

/* Whether another mountpath of this node has the name. */
static bool lies_elsewhere(const struct mp_set *set, const struct mountpath *mp, struct str key)
{
        for (unsigned i = 0; i < set->nall; i++) {
                AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
                if (set->mp[i] == mp)
                        continue;
                struct err *e = records_get(set->mp[i]->records, RECORDS_OBJECTS, key, &v);
                if (!e)
                        return true;
                err_free(e);
        }
        return false;
}

/* Names one more. */
static void name_one(const struct store *s, const struct mountpath *mp, struct str key, uint64_t n)
{
        AUTO_BUF struct buf text = BUF_INIT;
        struct obj_key k;
        struct err *e = record_key_parse(key, &k);
        if (!e && n <= NAMED_MAX)
                log_warn("%s: %s is declared lost: this disk had the node's only copy", mp->path, store__object_text(s, &k, &text));
        err_free(e);
}

void store__name_given_up(struct store *s, struct mountpath *mp)
{
        struct records_iter *it = NULL;
        uint64_t n = 0;
        chunks_name_given_up(mp);
        if (!mountpath_enter(mp)) {
                log_warn("%s: its objects are declared lost; they cannot be listed because the disk is unreadable", mp->path);
                return;
        }
        struct mp_set *set = store__set_enter(s);
        struct err *e = records_iter_new(mp->records, RECORDS_OBJECTS, STR_NONE, STR_NONE, false, &it);
        for (e ? (void)0 : records_iter_seek(it, STR_NONE); !e && records_iter_valid(it); records_iter_next(it)) {
                struct str key = records_iter_key(it);
                struct record r;
                e = record_decode_brief(key, records_iter_value(it), &r);
                if (!e && record_alive(&r) && !lies_elsewhere(set, mp, key))
                        name_one(s, mp, key, ++n);
        }
        if (!e)
                e = records_iter_error(it);
        if (it)
                records_iter_free(it);
        store__set_leave(set);
        mountpath_leave(mp);
        if (e)
                log_err(LOG_WARN, LOG_FOLDER, e, "%s: some of the lost objects cannot be listed", mp->path);
        if (n > 0)
                log_warn("%s: %llu objects are declared lost with it", mp->path, (unsigned long long)n);
}
