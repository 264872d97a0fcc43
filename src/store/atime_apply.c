/* store/atime_apply.c: stores the times of a list of reads; see atime.h. */
#include "store/atime.h"

#include "store/commit/commit.h"
#include "store/mirror/read.h"

#include <stdlib.h>

#define BATCH 256u /* access times that are committed together */

struct raising {
        unsigned n;
        struct mountpath *disks[BATCH];
        struct obj_cond conds[BATCH];
        struct commit_op ops[BATCH], of_disk[BATCH];
};

static struct err *plan_raise(struct raising *x, struct mp_set *set, const struct store_read *read)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct record r;
        /* A record that cannot be read is left to the scrub, and must not hold up the others. */
        struct err *e = mirror__record_get(set, &read->key, false, &b, &r, &x->disks[x->n]);
        if (err_code(e) == ERR_NO_MEMORY)
                return e;
        if (e == NULL && r.atime_ns < read->time_ns - ATIME_SLACK_NS) {
                x->conds[x->n] = (struct obj_cond){ .kind = COND_STAMP, .stamp = r.stamp };
                x->ops[x->n] = (struct commit_op){ .kind = COMMIT_ATIME,
                                                   .fast = true,
                                                   .key = read->key,
                                                   .cond = &x->conds[x->n],
                                                   .atime_ns = read->time_ns };
                x->n++;
        }
        err_free(e);
        return NULL;
}

/* A change fails if the object was replaced meanwhile, or if the disk takes no writes. */
static void commit_raises(struct raising *x, struct mountpath *mp)
{
        unsigned n = 0;
        for (unsigned i = 0; i < x->n; i++)
                if (x->disks[i] == mp)
                        x->of_disk[n++] = x->ops[i];
        if (n > 0 && atomic_load(&mp->state) == MOUNTPATH_ACTIVE)
                err_free(store__commit_all(mp, x->of_disk, n));
        for (unsigned i = 0; i < n; i++)
                err_free(x->of_disk[i].err);
}

struct err *store_apply_reads(struct store *s, struct str list)
{
        AUTO_FREE struct raising *x = malloc(sizeof(*x));
        struct buf_reader in = buf_reader_of(list);
        struct store_read read;
        if (x == NULL)
                return err_static(ERR_NO_MEMORY);
        while (in.p != in.end && !in.bad) {
                struct mp_set *set = store__set_enter(s);
                struct err *e = NULL;
                x->n = 0;
                for (unsigned i = 0; e == NULL && i < BATCH && store_read_next(&in, &read); i++)
                        e = plan_raise(x, set, &read);
                for (unsigned i = 0; i < set->n; i++)
                        commit_raises(x, set->mp[i]);
                store__set_leave(set);
                TRY(e);
        }
        return in.bad ? err_new(ERR_MALFORMED, "a list of reads is malformed") : NULL;
}
