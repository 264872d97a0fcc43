/* store/records/tables.h (inside store): table files of the record database, as far as RocksDB uses what is in them before it compares a checksum.
 *
 * That is the block of a table's properties: with one flipped bit in it the engine ends the process by an assertion. So it is looked at before. */
#ifndef ORLOP_STORE_RECORDS_TABLES_H
#define ORLOP_STORE_RECORDS_TABLES_H

#include "base/buf.h"
#include "base/err.h"

/* Looks at all table files of a directory. CORRUPT names the first that is damaged there; none is fine, and so is one of a format that we do not know. IO. */
MUST_CHECK struct err *tables_check(const char *dir);
/* The same for one open file. CORRUPT, IO. */
MUST_CHECK struct err *tables_check_file(int fd);
/* Before a repair: a single flipped bit is set right, in a new file; a table that is worse goes, since the engine's repair would end there, too. The caller has set
 * the files aside. *ret_lost: how many went. */
MUST_CHECK struct err *tables_mend(const char *dir, unsigned *ret_lost);

struct tables_salvage {
        /* Is offered everything in a damaged block that looks like a row. Returns whether the row's own checksum is right. */
        bool (*row)(void *arg, struct str key, struct str value);
        /* Gets the key of each deletion, and what seems to be the key of a damaged row. May be null. */
        void (*changed)(void *arg, struct str key);
        void *arg;
        unsigned corrected; /* blocks with a single flipped bit, which are whole again */
        unsigned blocks;    /* blocks that were emptied */
        unsigned tables;    /* tables that were removed unread */
};
/* As tables_mend(), and also empties the damaged blocks of each table. RocksDB's repair would drop the whole table. */
MUST_CHECK struct err *tables_salvage(const char *dir, struct tables_salvage *s);
/* Offers the rows of a damaged data block to s->row. */
void tables_salvage_rows(struct str block, const struct tables_salvage *s);

#endif
