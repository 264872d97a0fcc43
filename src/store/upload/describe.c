/* store/upload/describe.c: the description of a data file that was finished before its record was known. */
#include "store/describe.h"
#include "store/find.h"
#include "store/upload/upload.h"

static struct err *describe(struct store *s, const struct obj_key *key, struct stamp stamp,
                            struct content_id id, bool fast)
{
        AUTO_SET struct mp_set *set = store__set_enter(s);
        AUTO_BUF struct buf b = BUF_INIT;
        struct mountpath *mp;
        struct record r;

        TRY(store__record_get(set, key, false, &b, &r, &mp));
        if (stamp_cmp(r.stamp, stamp) != 0)
                return NULL; /* somebody else's by now */
        TRY(store__describe(mp, key, &r, id, fast));
        store__refresh_description(mp, key); /* the metadata may have changed meanwhile */
        return NULL;
}

void upload_note_undescribed(struct err *e)
{
        if (err_code(e) == ERR_NOT_FOUND) /* deleted or replaced meanwhile */
                err_free(e);
        else if (e)
                log_err(LOG_WARN, LOG_FOLDER, e,
                        "the description of a data file could not be written");
}

void upload_describe(struct store *s, const struct obj_key *key, struct stamp stamp,
                     struct content_id id, bool fast)
{
        upload_note_undescribed(describe(s, key, stamp, id, fast));
}
