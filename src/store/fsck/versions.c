/* Older versions whose current one is lost: after rebuilding, the newest of them takes its place, since every name that has
 * versions has a current one (commit/decide_versions.c). */
#include "store/commit/commit.h"
#include "store/fsck/fsck_priv.h"

/* The small content that goes along with its record, for its new key. */
static struct err *small_for(struct fsck_disk *d, struct str from, struct str to, struct buf *ret)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        char head[RECORD_SMALL_HEAD];
        struct content_id id;
        struct str data;

        TRY(fsck_get(d->records, RECORDS_SMALL, from, &v));
        TRY(record_small_decode(from, v.data, &id, &data));
        record_small_head(to, id, data, head);
        buf_add(ret, head, sizeof(head));
        buf_adds(ret, data);
        return buf_err(ret);
}

static struct err *make_current(struct fsck_disk *d, const struct obj_key *key, struct str from, const struct record *r)
{
        const struct obj_key current = { key->bid, object_name_of(key->name) };
        AUTO_BUF struct buf record = BUF_INIT, small = BUF_INIT;
        char raw[RECORD_KEY_MAX], name[256];
        struct str to = record_key_bound(current.bid, current.name, raw);

        record_encode(to, r, &record);
        TRY(buf_err(&record));
        if (r->where == RECORD_SMALL)
                TRY(small_for(d, from, to, &small));
        const struct commit_row rows[] = {
                { RECORDS_OBJECTS, from, STR_NONE, true },
                { RECORDS_OBJECTS, to, buf_str(&record), false },
                { RECORDS_SMALL, from, STR_NONE, true },
                { RECORDS_SMALL, to, buf_str(&small), false },
        };
        TRY(fsck_write_rows(d, rows, r->where == RECORD_SMALL ? 4 : 2));
        fsck_say(d->fsck, "%s: the newest version that was found of %s of bucket %016llx is the current one now", d->path,
                 fsck_name(current.name, name), (unsigned long long)key->bid);
        return NULL;
}

/* Of the key before: the name that has a current version. */
struct led {
        char name[8 + OBJECT_NAME_MAX];
        size_t n;
};

static struct err *look_at(struct fsck_disk *d, struct led *led, struct str k, struct str value)
{
        struct str name = object_name_of(k);
        struct obj_key key;
        struct record r;

        TRY(record_decode(k, value, &r)); /* what is damaged was put aside before */
        if (!record_kept(&r))
                return NULL;
        TRY(record_key_parse(k, &key));
        if (object_is_older(key.name) && !str_eq(name, (struct str){ led->name, led->n }))
                TRY(make_current(d, &key, k, &r));
        led->n = object_is_older(key.name) ? name.n : k.n;
        memcpy(led->name, k.p, led->n);
        return NULL;
}

struct err *fsck_versions(struct fsck_disk *d)
{
        struct led led = { .n = 0 };
        struct records_iter *it;
        struct err *e = NULL;

        TRY(records_iter_new(d->records, RECORDS_OBJECTS, STR_NONE, STR_NONE, true, &it));
        for (records_iter_seek(it, STR_NONE); !e && records_iter_valid(it); records_iter_next(it))
                e = look_at(d, &led, records_iter_key(it), records_iter_value(it));
        e = err_first(e, records_iter_error(it));
        records_iter_free(it);
        return e;
}
