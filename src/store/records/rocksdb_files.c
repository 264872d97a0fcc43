/* store/records/rocksdb_files.c: compares the files that RocksDB uses with the directory.
 *
 * RocksDB keeps reading an open file that was deleted or has lost its end, but cannot open it again.
 * Its C interface lists only the tables. The blob files are in the text of the property
 * "rocksdb.sstables", in which keys are hexadecimal. */
#include <inttypes.h>
#include <stdio.h>

#include "os/file.h"
#include "store/records/journal.h"
#include "store/records/rocksdb_priv.h"

#define BLOB_FRAME 62u /* the header and footer of a blob file */
#define NAME_ROOM 32u
#define PASSES 4u

struct survey {
        int dirfd;
        char suspect[NAME_ROOM]; /* the first bad file of the previous pass */
        char bad[NAME_ROOM];     /* of this pass */
        bool confirmed;
};

static void check_file(struct survey *s, const char *name, uint64_t size)
{
        struct stat st;
        AUTO_ERR struct err *e = file_stat_at(s->dirfd, name, &st);
        if (e != NULL ? e->code != ERR_NOT_FOUND : (uint64_t)st.st_size >= size)
                return;
        s->confirmed |= strcmp(name, s->suspect) == 0;
        if (s->bad[0] == '\0')
                (void)str_copy(s->bad, sizeof(s->bad), str_of(name));
}

static void check_tables(struct records *r, struct survey *s)
{
        const rocksdb_livefiles_t *files = rocksdb_livefiles(r->db);
        for (int i = 0; i < rocksdb_livefiles_count(files); i++) {
                const char *name = rocksdb_livefiles_name(files, i);
                check_file(s, name + strspn(name, "/"), rocksdb_livefiles_size(files, i));
        }
        rocksdb_livefiles_destroy(files);
}

/* Moves *text behind the next `label` and its number. False: there is none. */
static bool next_number(struct str *text, struct str label, uint64_t *ret)
{
        ssize_t at = str_find_str(*text, label);
        if (at < 0)
                return false;
        *text = str_skip(*text, (size_t)at + label.n);
        return str_u64(str_cut(text, ' '), ret);
}

static void check_blobs(struct records *r, struct survey *s)
{
        char *all = rocksdb_property_value_cf(r->db, r->cf[RECORDS_SMALL], "rocksdb.sstables");
        struct str text = str_of(all);
        uint64_t number, bytes;
        while (next_number(&text, STR("blob_file_number: "), &number) &&
               next_number(&text, STR("total_blob_bytes: "), &bytes)) {
                char name[NAME_ROOM];
                (void)snprintf(name, sizeof(name), "%06" PRIu64 ".blob", number);
                check_file(s, name, bytes + BLOB_FRAME);
        }
        rocksdb_free(all);
}

/* A compaction may delete a file after it was listed, so a bad file counts only if the next pass lists it too. */
struct err *records_check_files(struct records *r)
{
        AUTO_FD int dirfd = -1;
        TRY(file_open_dir(AT_FDCWD, r->dir, &dirfd));
        struct survey s = { .dirfd = dirfd };
        for (unsigned pass = 0; pass < PASSES; pass++) {
                check_tables(r, &s);
                check_blobs(r, &s);
                if (s.confirmed) {
                        atomic_store(&r->bad_reads, BAD_READS_MAX);
                        return err_new(ERR_CORRUPT, "%s/%s is missing or too short", r->dir,
                                       s.suspect);
                }
                if (s.bad[0] == '\0')
                        break;
                memcpy(s.suspect, s.bad, sizeof(s.suspect));
                s.bad[0] = '\0';
        }
        return NULL;
}

static struct err *note_age(void *arg, const char *name, unsigned char type)
{
        struct records_ages *ages = arg;
        uint64_t number = strtoull(name, NULL, 10);
        (void)type;
        if (str_ends(str_of(name), STR(".sst")))
                ages->oldest_table = MIN(ages->oldest_table, number);
        else if (str_ends(str_of(name), STR(".blob")))
                ages->oldest_blob = MIN(ages->oldest_blob, number);
        else
                return NULL;
        ages->newest = MAX(ages->newest, number);
        return NULL;
}

struct err *records_ages(struct records *r, struct records_ages *ret)
{
        *ret = (struct records_ages){ UINT64_MAX, UINT64_MAX, 0 };
        return file_each(AT_FDCWD, r->dir, note_age, ret);
}

struct err *records_replace_journal(struct records *r)
{
        LOCK_SCOPE(&r->write_lock);
        TRY(journal_retire(r->journal));
        for (bool tried = false;
             journal_needs_retired(r->journal) && !r->stop && !(tried && r->flush_error);
             tried = true) {
                r->want_flush = true;
                records__await_flush_locked(r);
        }
        return err_wrap(journal_delete_retired(r->journal), "replace the journal of %s", r->dir);
}
