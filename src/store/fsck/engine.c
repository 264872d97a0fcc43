/* Records that the engine can not read: the directory is set aside, the engine repairs a copy, and what can be read of that goes into new records, with the
 * contents of blob files, which its repair forgets; or, when rebuilding, they are begun anew. Everything that was there stays in
 * quarantine/records-<number>: links to files that the engine never changes, copies of the others. */
#include <dirent.h>
#include <stdio.h>
#include <unistd.h>

#include "os/random.h"
#include "store/fsck/fsck_priv.h"
#include "store/records/salvage.h"

enum { PIECE = 1 << 20 };

/* ---- setting aside ---- */

struct set_aside {
        int from, to;
};

static struct err *copy_file(const struct set_aside *a, int from, const char *name)
{
        AUTO_FREE char *piece = malloc(PIECE);
        AUTO_FD int to = -1;
        int64_t at = 0;

        if (!piece)
                return err_static(ERR_NO_MEMORY);
        TRY(file_open(a->to, name, O_CREAT | O_EXCL | O_WRONLY, 0600, &to));
        for (;;) {
                size_t n;

                TRY(file_pread(from, piece, PIECE, at, &n));
                if (n == 0)
                        return file_sync(to);
                TRY(file_pwrite_full(to, piece, n, at));
                at += (int64_t)n;
        }
}

/* Table and blob files are never changed by the engine: a second name keeps them. */
static struct err *set_aside_one(void *arg, const char *name, unsigned char type)
{
        const struct set_aside *a = arg;
        AUTO_FD int fd = -1;

        if (type != DT_REG && type != DT_UNKNOWN)
                return NULL;
        TRY(file_open(a->from, name, O_RDONLY, 0, &fd));
        if (str_ends(str_of(name), STR(".sst")) || str_ends(str_of(name), STR(".blob"))) {
                struct err *e = file_link_tmp(fd, a->to, name);

                if (!e)
                        return NULL;
                err_free(e); /* a file system without links: copy */
        }
        return copy_file(a, fd, name);
}

/* All record files, as they are, in a new directory. */
static struct err *copy_files(struct fsck_disk *d, int to_dir, const char *name)
{
        AUTO_FD int from = -1;
        AUTO_FD int to = -1;
        TRY(file_mkdir(to_dir, name, 0700));
        TRY(file_open_dir(to_dir, name, &to));
        TRY(file_open_dir(d->orlop_fd, "records", &from));
        struct set_aside a = { from, to };
        TRY(file_each(from, ".", set_aside_one, &a));
        TRY(file_sync(to));
        return file_sync(to_dir);
}

/* A new name for record files in the quarantine, which is open then. */
static struct err *name_aside(struct fsck_disk *d, char name[static 32])
{
        TRY(fsck_open_quarantine(d));
        (void)snprintf(name, 32, "records-%016llx", (unsigned long long)random_u64());
        return NULL;
}

static struct err *set_aside(struct fsck_disk *d, char name[static 32])
{
        TRY(name_aside(d, name));
        return copy_files(d, d->quarantine_fd, name);
}

/* ---- small contents ---- */

/* Whether a small content that was found is one that the records lack. Also one without a record, if its row is there: a row without
 * its value ends every walk through them. It is an orphan then. */
static struct err *is_lacking(struct fsck_disk *d, struct str key, struct content_id id, bool *ret)
{
        AUTO_RECORDS_VALUE struct records_value row = { STR_NONE, NULL }, small = { STR_NONE, NULL };
        struct content_id have;
        struct record r;
        struct str data;
        struct err *e = fsck_get(d->records, RECORDS_OBJECTS, key, &row);
        bool lost, named;

        *ret = false;
        if (!e)
                e = record_decode(key, row.data, &r);
        if (e && !fsck_is_finding(e))
                return e;
        lost = e;
        named = !lost && r.where == RECORD_SMALL && content_id_eq(r.id, id);
        err_free(e);
        if (lost ? (!d->lost_rows && !d->lacked) || fsck_was_deleted(d, key) : !named) /* deleted or replaced */
                return NULL;
        e = fsck_get(d->records, RECORDS_SMALL, key, &small);
        if (!e)
                e = record_small_decode(key, small.data, &have, &data);
        if (e && err_code(e) != ERR_NOT_FOUND)
                return e;
        *ret = e || stamp_cmp(fsck_small_stamp(have), fsck_small_stamp(id)) < 0;
        err_free(e);
        return NULL;
}

static struct err *bring_back(void *arg, struct str key, struct str value)
{
        struct fsck_disk *d = arg;
        struct content_id id;
        struct str data;
        struct err *e = record_small_decode(key, value, &id, &data);
        bool lacking;

        if (e) { /* damaged, and known by our own checksum */
                err_free(e);
                return NULL;
        }
        TRY(is_lacking(d, key, id, &lacking));
        if (!lacking)
                return NULL;
        d->salvaged++;
        return fsck_put_row_unsynced(d, RECORDS_SMALL, key, value);
}

static struct err *salvage(struct fsck_disk *d, const char *name)
{
        AUTO_FD int fd = -1;
        uint64_t before = d->salvaged;

        TRY(file_open_dir(d->quarantine_fd, name, &fd));
        TRY_WRAP(salvage_blobs(fd, bring_back, d), "read blob files of quarantine/%s", name);
        if (d->salvaged > before)
                fsck_say(d->fsck, "%s: %llu small objects were recovered from blob files", d->path,
                         (unsigned long long)(d->salvaged - before));
        return records_sync(d->records);
}

/* ---- repairing ---- */

static struct err *begin_anew(struct fsck_disk *d)
{
        char name[32];
        struct err *e;

        TRY(fsck_note_loss(d));
        /* What a failed repair left; what it was before is set aside already. */
        TRY(name_aside(d, name));
        e = file_rename(d->orlop_fd, "records", d->quarantine_fd, name);
        if (e && err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        TRY(file_sync(d->quarantine_fd));
        TRY(records_open(d->fsck->env, d->records_dir, true, &d->records));
        TRY(file_sync(d->orlop_fd));
        d->lost_rows = d->fsck->report.incomplete = true;
        fsck_say(d->fsck, "%s: created an empty metadata database; the small objects of this disk were in the lost one", d->path);
        return NULL;
}

/* ---- taking over what the engine's own rescue can read ---- */

#define RESCUED "records-rescued"
#define RENEWED "records-renewed"

/* The small content of a record, if it has one that can be read there; others are in blob files. */
static struct err *copy_small(struct fsck_disk *d, struct records *from, struct str key)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        struct err *e = fsck_get(from, RECORDS_SMALL, key, &v);
        if (!e)
                return bring_back(d, key, v.data);
        err_free(e);
        return NULL;
}

static struct err *copy_family(struct fsck_disk *d, struct records *from, enum records_family f)
{
        struct records_iter *it;
        struct err *e = NULL;
        TRY(records_iter_new(from, f, STR_NONE, STR_NONE, true, &it));
        for (records_iter_seek(it, STR_NONE); !e && records_iter_valid(it); records_iter_next(it)) {
                if (f == RECORDS_OBJECTS && fsck_is_outdated(d, records_iter_key(it), records_iter_value(it)))
                        continue;
                e = fsck_put_row_unsynced(d, f, records_iter_key(it), records_iter_value(it));
                if (!e && f == RECORDS_OBJECTS)
                        e = copy_small(d, from, records_iter_key(it));
                fsck_progress(d->fsck, d);
        }
        e = err_first(e, records_iter_error(it));
        records_iter_free(it);
        return e;
}

/* The first key of small contents behind this one that there is by now. False: none. */
static bool next_small(struct fsck_disk *d, struct buf *key)
{
        struct records_iter *it;
        struct err *e = records_iter_new(d->records, RECORDS_SMALL, buf_str(key), STR_NONE, true, &it);
        if (e) {
                err_free(e);
                return false;
        }
        records_iter_seek(it, buf_str(key));
        bool found = records_iter_valid(it);
        if (found) {
                buf_clear(key);
                buf_adds(key, records_iter_key(it));
                buf_addc(key, '\0');
        }
        err_free(records_iter_error(it));
        records_iter_free(it);
        return found && !key->bad;
}

/* Small contents without a record may be somebody's (--rebuild). A row whose value is in a blob file stops the walk without telling its key: it goes on behind the
 * next one that is here by now. */
static struct err *copy_unnamed(struct fsck_disk *d, struct records *from)
{
        AUTO_BUF struct buf key = BUF_INIT;
        struct records_iter *it;
        struct err *e = NULL;
        bool more = true;
        TRY(records_iter_new(from, RECORDS_SMALL, STR_NONE, STR_NONE, true, &it));
        while (!e && more) {
                for (records_iter_seek(it, buf_str(&key)); !e && records_iter_valid(it); records_iter_next(it)) {
                        e = bring_back(d, records_iter_key(it), records_iter_value(it));
                        buf_clear(&key);
                        buf_adds(&key, records_iter_key(it));
                        buf_addc(&key, '\0');
                }
                struct err *stopped = records_iter_error(it);
                more = stopped && next_small(d, &key);
                err_free(stopped);
        }
        records_iter_free(it);
        return e;
}

static struct err *take_over(struct fsck_disk *d, struct records *from, const char *aside)
{
        TRY(copy_family(d, from, RECORDS_OBJECTS));
        TRY(fsck_each_salvaged(d, fsck_restore_record));
        TRY(fsck_each_salvaged(d, bring_back));
        TRY(copy_family(d, from, RECORDS_UPLOADS));
        TRY(copy_family(d, from, RECORDS_META));
        TRY(salvage(d, aside));
        TRY(copy_unnamed(d, from));
        TRY(fsck_refuse_loss(d));
        return records_sync(d->records);
}

static struct err *drop_copies(struct fsck_disk *d)
{
        TRY(file_remove_tree(d->orlop_fd, RESCUED));
        return file_remove_tree(d->orlop_fd, RENEWED);
}

/* The engine's rescue forgets which blob files there are; the first compaction that meets one of their rows would end all writes. So it works on a copy, and what
 * can be read there goes into records that are begun anew, which take the place of the damaged ones when they are whole. */
static struct err *renew_with(struct fsck_disk *d, const char *aside, struct records_env *copy_env)
{
        char rescued[sizeof(d->records_dir) + 16], renewed[sizeof(d->records_dir) + 16];
        struct tables_salvage damage;
        struct records *from;
        (void)snprintf(rescued, sizeof(rescued), "%s/orlop/" RESCUED, d->path);
        (void)snprintf(renewed, sizeof(renewed), "%s/orlop/" RENEWED, d->path);
        TRY(drop_copies(d));
        TRY(copy_files(d, d->orlop_fd, RESCUED));
        TRY(fsck_salvage_tables(d, rescued, &damage));
        TRY(records_repair(copy_env, rescued, &d->journal_gap));
        TRY(records_open(copy_env, rescued, false, &from));
        struct err *e = fsck_assess_damage(d, RESCUED "/lost", &damage);
        if (!e)
                e = records_open(d->fsck->env, renewed, true, &d->records);
        if (!e)
                e = take_over(d, from, aside);
        records_close_abruptly(d->original);
        d->original = NULL;
        records_close_abruptly(from);
        records_close(d->records);
        d->records = NULL;
        TRY(e);
        TRY(fsck_note_loss(d));
        TRY(file_exchange(d->orlop_fd, "records", RENEWED));
        TRY(file_sync(d->orlop_fd));
        TRY(drop_copies(d));
        return records_open(d->fsck->env, d->records_dir, false, &d->records);
}

/* The copy's tables have the identities of the originals but other blocks, so they must not share a block cache. */
static struct err *renew(struct fsck_disk *d, const char *aside)
{
        struct records_env *copy_env;
        TRY(records_env_new(0, &copy_env));
        struct err *e = renew_with(d, aside, copy_env);
        records_env_free(copy_env);
        return e;
}

/* What fails for the disk is done again: an error that passes must not cost the records. */
static struct err *twice(struct err *(*fn)(struct fsck_disk *d, const char *name), struct fsck_disk *d, const char *name)
{
        struct err *e = fn(d, name);
        if (err_code(e) != ERR_IO)
                return e;
        err_free(e);
        return fn(d, name);
}

/* Records that stay closed are not an error unless rebuilding. */
static struct err *repair(struct fsck_disk *d)
{
        char name[32];
        TRY_WRAP(set_aside(d, name), "move the metadata files to quarantine");
        struct err *e = twice(renew, d, name);
        if (err_code(e) == ERR_PRECONDITION) /* only copies were written */
                return err_first(e, err_first(drop_copies(d), file_remove_tree(d->quarantine_fd, name)));
        fsck_say(d->fsck, "%s: the original metadata files were saved as quarantine/%s", d->path, name);
        if (!e) {
                fsck_say(d->fsck, "%s: metadata records were repaired; objects may be missing%s", d->path,
                         !d->rebuilds ? " until --rebuild restores them from their data files" : "");
                d->fsck->report.repaired++;
                return NULL;
        }
        if (!fsck_is_finding(e))
                return e;
        fsck_say_err(d->fsck, e, "%s: metadata records could not be repaired", d->path);
        if (!d->rebuilds)
                return NULL;
        if (d->fsck->mode != FSCK_ACCEPT_LOSS)
                return err_new(ERR_PRECONDITION, "%s: a new metadata database would lack all small objects. "
                               "Fix the cause and try again, or add --accept-loss", d->path);
        TRY(begin_anew(d));
        return twice(salvage, d, name);
}

/* Whether all files are complete, and the engine can walk through all tables. A damaged value in a blob file concerns one object only and is left
 * to the check of records. */
static struct err *walk_tables(struct fsck_disk *d)
{
        TRY(records_check_files(d->records));
        for (int f = 0; f < RECORDS_FAMILIES; f++) {
                struct records_iter *it;
                struct err *e;

                TRY(records_iter_new(d->records, (enum records_family)f, STR_NONE, STR_NONE, true, &it));
                for (records_iter_seek(it, STR_NONE); records_iter_valid(it); records_iter_next(it))
                        fsck_progress(d->fsck, d);
                e = records_iter_error(it);
                records_iter_free(it);
                if (e && f == RECORDS_SMALL && strstr(e->msg, ".sst") == NULL) {
                        err_free(e);
                        e = NULL;
                }
                TRY(e);
        }
        return NULL;
}

static struct err *open_whole(struct fsck_disk *d, const char *name)
{
        (void)name;
        TRY(records_open(d->fsck->env, d->records_dir, false, &d->records));
        struct err *e = d->fsck->mode != FSCK_CHECK ? walk_tables(d) : NULL; /* a check reports it while it reads the records */
        if (e) {
                records_close_abruptly(d->records);
                d->records = NULL;
        }
        return e;
}

/* Reading the records does not show a missing or truncated blob file. The check continues with what is there. */
static struct err *check_files(struct fsck_disk *d)
{
        struct err *e = records_check_files(d->records);
        if (err_code(e) != ERR_CORRUPT)
                return e;
        d->fsck->report.corrupt++;
        fsck_say_err(d->fsck, e, "%s: the metadata database requires --repair", d->path);
        return NULL;
}

struct err *fsck_open_records(struct fsck_disk *d)
{
        struct err *e = twice(open_whole, d, NULL);
        bool absent = err_code(e) == ERR_NOT_FOUND;

        if (!e)
                return d->fsck->mode == FSCK_CHECK ? check_files(d) : NULL;
        if (!absent && err_code(e) != ERR_CORRUPT && err_code(e) != ERR_IO)
                return e;
        d->lossy = d->fresh = true;
        d->fsck->report.corrupt++;
        if (absent) {
                err_free(e);
                fsck_say(d->fsck, "%s: there are no metadata records", d->path);
        } else {
                d->lacks_table = strstr(e->msg, "No such file") && (strstr(e->msg, ".sst") || strstr(e->msg, ".ldb"));
                fsck_say_err(d->fsck, e, "%s: metadata records cannot be read", d->path);
        }
        if (d->rebuilds || (d->fsck->mode == FSCK_REPAIR && !absent))
                TRY(absent ? begin_anew(d) : repair(d));
        if (!d->records)
                fsck_say(d->fsck, "%s: --rebuild rebuilds the metadata records from the data files", d->path);
        return NULL;
}
