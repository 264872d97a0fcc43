/* store/records/resident.h (inside records): a copy of all records of objects in a hash table, for
 * a disk that is read at random while memory is plenty. docs/design/store.md
 *
 * The table is a snapshot and never changes. Who writes sets a bit for each key before the database
 * has the change, and a key whose bit is set is looked up in the database. So the table answers
 * what the database would, or nothing. It also has the addresses of small objects' data (blob_address.h).
 *
 * Threads: resident_get, resident_blob_address and resident_note_* any;
 * resident_change under the writers' lock; the rest one at a time. */
#ifndef ORLOP_STORE_RECORDS_RESIDENT_H
#define ORLOP_STORE_RECORDS_RESIDENT_H

#include <stdatomic.h>

#include "base/buf.h"
#include "os/thread.h"
#include "store/records/records.h"

#define RESIDENT_LOOKUPS_MIN 4096u /* of the database, before a table is made */

struct resident {
        struct records *records;
        struct mutex *writers; /* held from resident_change until the database has the batch */
        _Atomic(struct resident_table *) table;
        _Atomic unsigned users;            /* who may be looking at it */
        _Atomic uint64_t lookups, changes; /* since the last tending */
        _Atomic uint64_t bad_addresses;    /* the same: missing or outdated ones that were needed */
        uint64_t unserved;                 /* look-ups that a new table would have saved */
};

/* The keys that a batch changes. All-zero: none. */
struct resident_changes {
        struct buf hashes;
        bool range; /* any key may be among them */
};
/* Adds one. */
void resident_changes_add(struct resident_changes *c, struct str key);
/* Empties them, and keeps the memory. */
void resident_changes_clear(struct resident_changes *c);

/* The database is about to get these changes. */
void resident_change(struct resident *r, const struct resident_changes *c);
/* A copy of the key's value, for free(); p null: ask the database. */
struct str resident_get(struct resident *r, struct str key);
/* The address of the key's data in a blob file; 0: ask the database. */
uint64_t resident_blob_address(struct resident *r, struct str key);
/* The data was not at that address. As many of these as there are keys make the table outdated. */
void resident_note_bad_address(struct resident *r);
/* The database had to be asked, and had the key. */
void resident_note_lookup(struct resident *r);
/* To be called every few seconds: begins a table in a thread of its own when that pays, and ends
 * one that is outdated or above `room` bytes. The database has `stored` bytes of records. */
void resident_tend(struct resident *r, uint64_t stored, size_t room);
/* The memory that it takes, or an estimate while it is built. */
size_t resident_bytes(const struct resident *r);
/* Ends the table, if there is one. */
void resident_drop(struct resident *r);

#endif
