/* store/records/blob_address.c: see blob_address.h.
 *
 * A row of type BLOB_ROW has the value {BLOB_REFERENCE, file number, offset, size, compression}, with
 * the three numbers as varints (RocksDB's db/blob/blob_index.h). */
#include "store/records/blob_address.h"

#include <stdatomic.h>

#include "store/records/tables_priv.h"

enum { BLOB_ROW = 0x11, BLOB_REFERENCE = 1 };

static uint64_t address_in(struct str value)
{
        struct buf_reader r = buf_reader_of(value);
        unsigned type = buf_get_u8(&r);
        uint64_t file = buf_get_varint(&r), offset = buf_get_varint(&r);
        bool fits = file != 0 && file >> (64 - BLOB_OFFSET_BITS) == 0 && offset <= BLOB_OFFSET_MASK;
        return !r.bad && type == BLOB_REFERENCE && fits ? file << BLOB_OFFSET_BITS | offset : 0;
}

void blob_addresses_of_block(struct buf_reader entries, blob_address_fn *fn, void *arg)
{
        char key[KEY_MAX];
        for (size_t key_n = 0; entries.p < entries.end;) {
                uint64_t shared = buf_get_varint(&entries), fresh = buf_get_varint(&entries);
                uint64_t length = buf_get_varint(&entries);
                struct str rest = buf_get_bytes(&entries, (size_t)fresh);
                struct str value = buf_get_bytes(&entries, (size_t)length);
                if (entries.bad || shared > key_n || fresh == 0 || fresh > KEY_MAX - shared)
                        return;
                memcpy(key + shared, rest.p, rest.n);
                key_n = (size_t)(shared + fresh);
                if (key_n <= KEY_TAIL || key[key_n - KEY_TAIL] != BLOB_ROW)
                        continue;
                uint64_t address = address_in(value);
                if (address != 0)
                        fn(arg, (struct str){ key, key_n - KEY_TAIL }, address);
        }
}

struct walk {
        struct table table;
        const _Atomic bool *stop;
        blob_address_fn *fn;
        void *arg;
};

/* Level 0 is a data block. */
static struct err *walk(const struct walk *w, struct place at, unsigned level)
{
        AUTO_BUF struct buf block = BUF_INIT;
        struct buf_reader r;
        TRY(tables__read_entries(&w->table, at, &block, &r));
        if (level == 0) {
                blob_addresses_of_block(r, w->fn, w->arg);
                return NULL;
        }
        while (!atomic_load(w->stop) && buf_get_varint(&r) == 0 && !r.bad) {
                (void)buf_get_bytes(&r, (size_t)buf_get_varint(&r));
                struct place child = { .offset = buf_get_varint(&r) };
                child.size = buf_get_varint(&r);
                if (!r.bad)
                        TRY(walk(w, child, level - 1));
        }
        return NULL;
}

struct err *blob_addresses_of_table(int fd, const _Atomic bool *stop, blob_address_fn *fn,
                                    void *arg)
{
        struct walk w = { .table.fd = fd, .stop = stop, .fn = fn, .arg = arg };
        struct err *e = tables__open(&w.table);
        buf_fini(&w.table.block);
        return e != NULL ? e : walk(&w, w.table.index, INDEX_LEVELS);
}
