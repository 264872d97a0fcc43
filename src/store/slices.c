/* store/slices.c: slices as records with names of their own: the object's name, a byte that no name of an object has, and
 * the number of the write as text. That byte sorts before all others, so that the order of objects' names is kept. */
#include "store/engine.h"
#include "store/slices.h"

#include <stdio.h>

#define SUFFIX 17u /* the separator and 16 digits */
#define ABOUT STR("slice")

struct obj_key store_slice_key(uint64_t bid, struct str name, uint64_t write, char buf[static SLICE_NAME_MAX])
{
        ASSERT(name.n + SUFFIX < SLICE_NAME_MAX);
        memcpy(buf, name.p, name.n);
        snprintf(buf + name.n, SUFFIX + 1, "%c%016lx", SLICE_SEPARATOR, (unsigned long)write);
        return (struct obj_key){ bid | BID_SLICES, { buf, name.n + SUFFIX } };
}

void store_slice_about(struct str about, struct buf *custom)
{
        buf_add_lstr(custom, ABOUT);
        buf_add_lstr(custom, about);
}

struct str store_slice_about_of(const struct obj_meta *m)
{
        return store_custom_get(m->custom, ABOUT);
}

struct slices {
        struct scan *scan;
        struct err *error;
};

struct err *store_slices_open(struct store *s, uint64_t bid, struct str from, bool only, struct slices **ret)
{
        char prefix[SLICE_NAME_MAX];
        struct slices *it = calloc(1, sizeof(*it));
        if (!it)
                return err_static(ERR_NO_MEMORY);
        struct str all = store_slice_key(bid, only ? from : STR(""), 0, prefix).name;
        all.n = only ? all.n - (SUFFIX - 1) : 0;
        struct err *e = store_scan_open_all(s, bid | BID_SLICES, all, STR_NONE, &it->scan);
        if (e) {
                free(it);
                return e;
        }
        if (!only && from.n)
                store_slices_seek(it, from);
        *ret = it;
        return NULL;
}

/* Splits a record's name. */
static bool parse(struct str name, struct str *ret_name, uint64_t *ret_write)
{
        if (name.n <= SUFFIX || name.p[name.n - SUFFIX] != SLICE_SEPARATOR)
                return false;
        *ret_name = (struct str){ name.p, name.n - SUFFIX };
        return str_hex64(str_skip(name, name.n - SUFFIX + 1), ret_write);
}

bool store_slice_of(const struct obj_key *key, struct str *ret_name, uint64_t *ret_write)
{
        return (key->bid & BID_SLICES) && parse(key->name, ret_name, ret_write);
}

bool store_slices_next(struct slices *it, struct store_slice *ret)
{
        struct str name;
        struct obj_meta m;
        while (!it->error && store_scan_next(it->scan, true, &name, &m)) {
                if (!parse(name, &ret->name, &ret->write)) {
                        it->error = err_new(ERR_CORRUPT, "a slice with a name of %zu bytes", name.n);
                        break;
                }
                if (m.tombstone && ret->write > 0) /* was removed while tombstones were wanted */
                        continue;
                ret->stamp = m.stamp;
                ret->deleted = m.tombstone;
                ret->size = m.size;
                ret->about = m.tombstone ? STR_NONE : store_slice_about_of(&m);
                return true;
        }
        return false;
}

void store_slices_seek(struct slices *it, struct str name)
{
        store_scan_seek(it->scan, name);
}

struct err *store_slices_close(struct slices *it)
{
        struct err *e = err_first(it->error, store_scan_close(it->scan));
        free(it);
        return e;
}
