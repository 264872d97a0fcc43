/* store/mirror/put_copies.c: the files of an object's further copies, written along with its own: one pass over the bytes, one
 * buffer, n files. */
#include "store/commit/commit.h"
#include "store/disks/calls.h"
#include "store/disks/health.h"
#include "store/engine.h"
#include "store/mirror/mirror.h"
#include "store/put.h"

struct copy {
        struct mountpath *mp; /* held */
        struct content_writer *writer;
        struct content_id id;
};
struct put_copies {
        unsigned n;
        struct copy copy[MIRROR_MAX - 1];
        struct mirror_file file[MIRROR_MAX - 1]; /* finished, and not yet a record's */
};

static void failed(struct copy *c, struct err *e)
{
        enum err_code code = err_code(e);
        log_err(LOG_WARN, LOG_FOLDER, e, "%s: a mirror copy could not be written", c->mp->path);
        disk_writer_abort(c->mp, c->writer);
        c->writer = NULL;
        if (code == ERR_IO)
                store__io_error(c->mp);
}

struct err *put_copies_new(const struct put *p, int64_t size_hint, struct put_copies **ret)
{
        struct mountpath *at[MIRROR_MAX];
        *ret = NULL;
        if (p->kind != PUT_OBJECT || p->under_lock) /* the commit then makes the copies */
                return NULL;
        struct mp_set *set = store__set_enter(p->store);
        struct mirror_number number = mirror__number(set, p->key.bid);
        unsigned n = number.want > 1 ? mirror__places(set, obj_key_digest(&p->key), number.want, at) : 0;
        struct put_copies *c = n > 1 ? calloc(1, sizeof *c) : NULL;
        for (unsigned i = 0; c && i < n; i++) {
                struct copy *copy = &c->copy[c->n];
                if (at[i] == p->mp || !mountpath_enter(at[i]))
                        continue;
                copy->mp = at[i];
                c->n++;
                struct err *e = disk_writer_new(at[i], size_hint, &copy->writer);
                if (e)
                        failed(copy, e);
        }
        store__set_leave(set);
        *ret = c;
        return c || n <= 1 ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *put_copies_write(struct put *p, const void *data, size_t n)
{
        for (unsigned i = 0; p->copies && i < p->copies->n; i++) {
                struct copy *copy = &p->copies->copy[i];
                struct err *e = NULL;
                TRY(reservation_cover(&p->space, copy->mp, n));
                if (copy->writer)
                        e = p->under_lock ? disk_writer_write(copy->mp, &copy->writer, (struct str){ data, n })
                                          : content_writer_write(copy->writer, data, n);
                if (e)
                        failed(copy, e);
                reservation_spend(&p->space, copy->mp, n, copy->writer);
        }
        return NULL;
}

void put_copies_finish(struct put_copies *c, struct str self, bool fast)
{
        for (unsigned i = 0; i < c->n; i++) {
                struct copy *copy = &c->copy[i];
                struct content_writer *w = copy->writer;
                if (!w)
                        continue;
                copy->id = content_writer_id(w);
                copy->writer = NULL; /* ended by finish, whatever the outcome */
                struct err *e = disk_writer_finish(copy->mp, w, self, fast);
                if (e)
                        failed(copy, e);
                else
                        c->file[i] = (struct mirror_file){ copy->mp, copy->id };
        }
}

struct err *put_copies_commit(struct put_copies *c, struct mp_set *set, struct commit_op *op)
{
        return store__commit_versions(set, op, c ? c->file : NULL, c ? c->n : 0);
}

void put_copies_free(struct put_copies *c)
{
        for (unsigned i = 0; c && i < c->n; i++) {
                struct copy *copy = &c->copy[i];
                disk_writer_abort(copy->mp, copy->writer);
                if (c->file[i].mp)
                        err_free(disk_remove(copy->mp, copy->id)); /* else cleanup's */
                mountpath_leave(copy->mp);
        }
        free(c);
}
