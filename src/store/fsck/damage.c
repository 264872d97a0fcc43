/* What damaged blocks of the metadata database have cost.
 *
 * The intact rows of such a block are recognized by their own checksums. A lost row uncovers the
 * earlier state of its key in an older table. A lookup in the damaged database fails for all such
 * keys, and for the 1 % of their neighbours that the table's Bloom filter lets pass. */
#include "store/fsck/fsck_priv.h"

/* What the damaged database says of a row. CORRUPT or IO: its newest state was in a damaged block. UNAVAILABLE: unknown. */
static enum err_code original_state(struct fsck_disk *d, enum records_family family, struct str key)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        AUTO_ERR struct err *e =
                d->original ? fsck_get(d->original, family, key, &v) : err_static(ERR_UNAVAILABLE);
        return err_code(e);
}

static bool was_damaged(struct fsck_disk *d, struct str key)
{
        enum err_code state = original_state(d, RECORDS_OBJECTS, key);
        return state == ERR_CORRUPT || state == ERR_IO;
}

bool fsck_was_deleted(struct fsck_disk *d, struct str key)
{
        return original_state(d, RECORDS_SMALL, key) == ERR_NOT_FOUND;
}

static void collect_key(void *disk, struct str key)
{
        buf_add_lstr(&((struct fsck_disk *)disk)->changed, key);
}

static bool collect_row(void *disk, struct str key, struct str value)
{
        struct buf *rows = &((struct fsck_disk *)disk)->rows;
        struct content_id id;
        struct record r;
        struct str data;
        AUTO_ERR struct err *no_record = record_decode(key, value, &r);
        AUTO_ERR struct err *neither =
                no_record ? record_small_decode(key, value, &id, &data) : NULL;

        if (!no_record)
                collect_key(disk, key);
        if (!neither) {
                buf_add_lstr(rows, key);
                buf_add_lstr(rows, value);
        }
        return !neither;
}

struct err *fsck_salvage_tables(struct fsck_disk *d, const char *dir, struct tables_salvage *ret)
{
        *ret = (struct tables_salvage){ .row = collect_row, .changed = collect_key, .arg = d };
        d->uncertain = 0;
        TRY(tables_salvage(dir, ret));
        TRY(buf_err(&d->rows));
        return buf_err(&d->changed);
}

struct err *fsck_restore_record(void *disk, struct str key, struct str value)
{
        struct fsck_disk *d = disk;
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        struct record r, have;
        AUTO_ERR struct err *e = record_decode(key, value, &r);

        if (e || (d->original && !was_damaged(d, key)))
                return NULL;
        e = fsck_get(d->records, RECORDS_OBJECTS, key, &v);
        if (!e)
                e = record_decode(key, v.data, &have);
        return e || record_cmp(&r, &have) > 0
                       ? fsck_put_row_unsynced(d, RECORDS_OBJECTS, key, value)
                       : NULL;
}

struct err *fsck_each_salvaged(struct fsck_disk *d,
                               struct err *(*fn)(void *d, struct str key, struct str value))
{
        for (struct buf_reader r = buf_reader_of(buf_str(&d->rows));
             d->lost_rows && r.p != r.end;) {
                struct str key = buf_get_lstr(&r), value = buf_get_lstr(&r);
                TRY(fn(d, key, value));
        }
        return NULL;
}

static bool has_changed(const struct fsck_disk *d, struct str key)
{
        for (struct buf_reader r = buf_reader_of(buf_str(&d->changed)); r.p != r.end;)
                if (str_eq(buf_get_lstr(&r), key))
                        return true;
        return false;
}

bool fsck_is_outdated(struct fsck_disk *d, struct str key, struct str value)
{
        struct obj_key k;
        struct record r;
        char name[256];
        if (!was_damaged(d, key))
                return false;
        AUTO_ERR struct err *e = record_decode(key, value, &r);
        if (!e)
                e = record_key_parse(key, &k);
        if (e || r.where == RECORD_FILE || r.where == RECORD_CHUNKS || has_changed(d, key))
                return true; /* a data file describes its current state */
        d->uncertain++;
        fsck_say(d->fsck, "%s: %s of bucket %016llx may lack its last change", d->path,
                 fsck_name(k.name, name), (unsigned long long)k.bid);
        return false;
}

/* Names and counts the small objects that have no record. */
static struct err *count_stranded(struct fsck_disk *d, unsigned long long *count)
{
        struct records_iter *it;
        TRY(records_iter_new(d->records, RECORDS_SMALL, STR_NONE, STR_NONE, true, &it));
        for (records_iter_seek(it, STR_NONE); records_iter_valid(it); records_iter_next(it)) {
                AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
                struct str key = records_iter_key(it);
                struct obj_key k;
                char name[256];
                AUTO_ERR struct err *e = fsck_get(d->records, RECORDS_OBJECTS, key, &v);
                AUTO_ERR struct err *no_name = record_key_parse(key, &k);
                if (err_code(e) != ERR_NOT_FOUND || no_name)
                        continue;
                ++*count;
                fsck_say(d->fsck, "%s: %s of bucket %016llx has lost its metadata record", d->path,
                         fsck_name(k.name, name), (unsigned long long)k.bid);
        }
        struct err *e = records_iter_error(it);
        records_iter_free(it);
        return e;
}

struct err *fsck_refuse_loss(struct fsck_disk *d)
{
        unsigned long long stranded = 0;
        if (!d->lost_rows && !d->journal_gap)
                return NULL;
        d->fsck->report.incomplete = true;
        if (d->fsck->mode == FSCK_ACCEPT_LOSS)
                return NULL;
        TRY(count_stranded(d, &stranded));
        return err_new(
                ERR_PRECONDITION,
                "%s: an unknown number of changes in the metadata %s are lost. At least %llu "
                "small objects would be removed, and %llu objects may lack their last change, "
                "such as a legal hold. " FSCK_REFUSED,
                d->path, d->lost_rows ? "database" : "journal", stranded,
                (unsigned long long)d->uncertain);
}

static struct err *count_table(void *tables, const char *name, unsigned char type)
{
        (void)type;
        *(unsigned *)tables += str_ends(str_of(name), STR(".sst"));
        return NULL;
}

struct err *fsck_assess_damage(struct fsck_disk *d, const char *rejected, struct tables_salvage *s)
{
        struct err *e = file_each(d->orlop_fd, rejected, count_table, &s->tables);
        if (e && err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        s->tables += d->lacks_table;
        if (s->blocks + s->tables == 0)
                return NULL;
        d->rebuilds = d->lost_rows = d->fsck->report.incomplete = true;
        fsck_say(d->fsck,
                 "%s: %u blocks of the metadata database are damaged, and %u tables are unreadable",
                 d->path, s->blocks, s->tables);
        if (s->tables == 0)
                err_free(records_open(d->fsck->env, d->records_dir, false, &d->original));
        if (d->original || d->fsck->mode == FSCK_ACCEPT_LOSS)
                return NULL;
        return err_new(ERR_PRECONDITION,
                       "%s: the changes in %u blocks and %u tables are lost, so objects may vanish "
                       "or return to an "
                       "earlier state, such as without their legal hold. " FSCK_REFUSED,
                       d->path, s->blocks, s->tables);
}
