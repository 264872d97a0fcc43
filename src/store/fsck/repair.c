/* The quarantine, and changes of rows.
 *
 * quarantine/ lies beside content/ and holds, until a person removes it (docs/format/mountpath.md):
 *   <16 hex digits>.row        a row that could not be read or whose content is bad
 *   <content id>[.self]        a content file with a wrong block, as it was
 *   records-<16 hex digits>/   the record files as they were before the engine repaired them */
#include <stdio.h>

#include "os/random.h"
#include "store/commit/commit.h"
#include "store/fsck/fsck_priv.h"

/* An error of writing ends the check: it must not pass for a finding about what is stored, which would be put aside. */
static struct err *ending(struct err *e)
{
        return fsck_is_finding(e) ? err_recode(e, ERR_UNAVAILABLE, "a repair cannot be written") : e;
}

struct err *fsck_open_quarantine(struct fsck_disk *d)
{
        if (d->quarantine_fd >= 0)
                return NULL;
        TRY(ending(file_mkdir(d->orlop_fd, "quarantine", 0700)));
        TRY(ending(file_open_dir(d->orlop_fd, "quarantine", &d->quarantine_fd)));
        return ending(file_sync(d->orlop_fd));
}

struct err *fsck_note_loss(struct fsck_disk *d)
{
        enum mountpath_lacks lacks = d->rebuilds ? LACKS_UNKNOWN : LACKS_SOME;

        d->lossy = true;
        if (d->lacks >= lacks)
                return NULL;
        TRY(ending(mountpath_set_lacks(d->orlop_fd, lacks)));
        d->lacks = lacks;
        return NULL;
}

static struct err *write_rows(struct fsck_disk *d, const struct commit_row *rows, unsigned n, bool sync)
{
        struct records_batch *b = records_batch_new();
        struct err *e;

        if (!b)
                return err_static(ERR_NO_MEMORY);
        store__add_rows(b, d->records, rows, n);
        e = records_write(d->records, b, sync);
        records_batch_free(b);
        return ending(e);
}

struct err *fsck_write_rows(struct fsck_disk *d, const struct commit_row *rows, unsigned n)
{
        return write_rows(d, rows, n, true);
}

struct err *fsck_put_row(struct fsck_disk *d, enum records_family family, struct str key, struct str value)
{
        return write_rows(d, &(struct commit_row){ family, key, value, false }, 1, true);
}

struct err *fsck_put_row_unsynced(struct fsck_disk *d, enum records_family family, struct str key, struct str value)
{
        return write_rows(d, &(struct commit_row){ family, key, value, false }, 1, false);
}

struct err *fsck_note_doubt(struct fsck_disk *d)
{
        uint64_t id = random_u64() | 1;
        const struct commit_row rows[] = {
                { RECORDS_META, STR("doubt"), { (const char *)&id, sizeof(id) }, false },
                { RECORDS_META, STR("running"), STR(""), false }, /* the next start begins an epoch */
        };

        return fsck_write_rows(d, rows, ARRAY_LEN(rows));
}

struct err *fsck_quarantine_row(struct fsck_disk *d, enum records_family family, struct str key, struct str value)
{
        AUTO_BUF struct buf b = BUF_INIT;
        char name[32];

        TRY(fsck_open_quarantine(d));
        buf_addc(&b, (char)family);
        buf_add_lstr(&b, key);
        buf_add_lstr(&b, value);
        TRY(buf_err(&b));
        buf_add_u32(&b, hash_crc32c(0, b.p, b.n));
        TRY(buf_err(&b));
        (void)snprintf(name, sizeof(name), "%016llx.row", (unsigned long long)random_u64());
        TRY(ending(file_replace(d->quarantine_fd, name, buf_str(&b), 0600)));
        const struct commit_row rows[] = {
                { family, key, STR_NONE, true },
                { RECORDS_META, STR("mixed"), STR(""), false }, /* another mountpath may have a copy: the next start looks on all */
        };
        if (family == RECORDS_OBJECTS)
                TRY(fsck_note_doubt(d));
        TRY(fsck_write_rows(d, rows, family == RECORDS_OBJECTS ? 2 : 1));
        d->fsck->report.repaired++;
        return NULL;
}

struct err *fsck_quarantine_content(struct fsck_disk *d, struct content_id id)
{
        TRY(fsck_open_quarantine(d));
        return ending(content_quarantine(d->contents, id, d->quarantine_fd));
}
