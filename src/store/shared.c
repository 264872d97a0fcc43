/* store/shared.c: see shared.h. */
#include "store/shared.h"

#include "store/chunk/plan.h"
#include "store/chunk/sharing.h"
#include "store/find.h"
#include "store/put.h"
#include "store/upload/upload.h"

/* Reads a record, and tells whether it shares files. */
static struct err *find(struct store *s, const struct obj_key *key, struct buf *b,
                        struct record *ret, bool *ret_shared)
{
        AUTO_SET struct mp_set *set = store__set_enter(s);
        struct mountpath *home;
        TRY(store__record_get(set, key, false, b, ret, &home));
        *ret_shared = record_is_shared(home, key, ret);
        return NULL;
}

bool store_is_shared(struct store *s, const struct obj_key *key)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct record r;
        bool shared = false;
        err_free(find(s, key, &b, &r, &shared));
        return shared;
}

struct err *store_list_files(struct store *s, const struct obj_key *key, struct stamp stamp,
                             struct buf *ret)
{
        AUTO_BUF struct buf b = BUF_INIT, memory = BUF_INIT;
        struct record r;
        bool shared;
        TRY(find(s, key, &b, &r, &shared));
        if (stamp_cmp(r.stamp, stamp) != 0)
                return err_new(ERR_CONFLICT, "this target has another version");
        buf_addc(ret, (char)shared);
        buf_adds(ret, record_files(&r, &memory));
        TRY(buf_err(&memory));
        return buf_err(ret);
}

/* Sets *ret_first to the first file that has data. */
static struct err *check_list(struct str files, uint64_t size, struct record_chunk *ret_first)
{
        struct record_chunk file;
        *ret_first = (struct record_chunk){ .size = 0 };
        while (record_chunk_next(&files, &file) && file.size <= size) {
                size -= file.size;
                if (ret_first->size == 0)
                        *ret_first = file;
                if (size == 0 && files.n == 0 && ret_first->size > 0)
                        return NULL;
        }
        return err_new(ERR_MALFORMED, "a list of files does not have the size of its object");
}

static struct err *add_files(struct put *p, const struct record *r,
                             const struct shared_source *from)
{
        AUTO_SHARING struct sharing sh = { .into = &p->joined,
                                           .home = p->mp,
                                           .key = &p->key,
                                           .record = r,
                                           .read = from->read,
                                           .arg = from->arg,
                                           .distrusts = from->replaces };
        struct record_chunk file;
        TRY(check_list(r->chunks, r->size, &file));
        if (from->files.p[0] == 0 && !sharing_knows(&sh, file, 0))
                return err_static(ERR_UNSUPPORTED);
        for (struct str rest = r->chunks; record_chunk_next(&rest, &file); p->size += file.size)
                TRY(sharing_add(&sh, file, p->size));
        ASSERT(p->size == r->size && p->joined.n > 0);
        return NULL;
}

struct err *store_put_shared(struct store *s, const struct obj_key *key, const struct obj_meta *m,
                             const struct shared_source *from, struct put **ret)
{
        struct put *p;
        if (from->files.n <= 1) /* the source has no data */
                return err_static(ERR_UNSUPPORTED);
        struct record r = { .size = m->size,
                            .where = RECORD_CHUNKS,
                            .chunks = str_skip(from->files, 1) };
        str_copy(r.cksum, sizeof(r.cksum), m->cksum);
        /* A link needs no space. If a full disk refused it, each damaged name would get its own copy. */
        TRY(store_put_begin(s, key, 0, from->purpose, &p));
        p->joined.spreads = chunk_links_anywhere(s, key, m->size);
        struct err *e = add_files(p, &r, from);
        if (e)
                store_put_abort(p);
        else
                *ret = p;
        return e;
}
