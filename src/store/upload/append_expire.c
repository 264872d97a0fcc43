/* store/upload/append_expire.c: deletes abandoned appends. */
#include "store/bucket_names.h"
#include "store/commit/commit.h"
#include "store/disks/trash.h"
#include "store/engine.h"
#include "store/space.h"
#include "store/upload/upload.h"

struct expiry {
        struct mountpath *mp;
        int64_t before_ns;
};

static struct err *expire(void *arg, const struct upload_key *k, struct str key, struct str value)
{
        const struct expiry *x = arg;
        struct mountpath *mp = x->mp;
        AUTO_UPLOAD_LOCK struct upload_lock lock = { 0 };
        AUTO_RECORDS_VALUE struct records_value now = { STR_NONE, NULL };
        AUTO_BUF struct buf text = BUF_INIT;
        struct append_row row;
        if (k->kind != UPLOAD_ROW_APPEND)
                return NULL;
        TRY(append_row_decode(key, value, &row));
        if (row.created_ns >= x->before_ns ||
            !upload_trylock(mp->store->uploads, k->bid, str_of(k->id), 0, false, &lock))
                return NULL;
        AUTO_ERR struct err *flushed = records_get(mp->records, RECORDS_UPLOADS, key, &now);
        if (flushed != NULL || !str_eq(now.data, value))
                return NULL;
        TRY(store__commit_rows(
                mp, &(struct commit_row){ .family = RECORDS_UPLOADS, .key = key, .remove = true },
                1, false));
        store__discard(mp, row.id);
        err_free(
                content_work_remove(mp->contents, row.id)); /* The next cleanup finds what stays. */
        log_info("an abandoned append to %s has expired",
                 store__object_text(mp->store, &(struct obj_key){ k->bid, row.name }, &text));
        return NULL;
}

struct err *store_expire_appends(struct store *s, int64_t before_ns)
{
        struct err *e = NULL;
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) {
                struct expiry x = { s->mp[i], before_ns };
                if (!mountpath_enter(x.mp))
                        continue;
                e = err_first(e, upload_each_row(x.mp, STR_NONE, STR_NONE, expire, &x));
                mountpath_leave(x.mp);
        }
        return e;
}
