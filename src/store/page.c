/* store/page.c: see page.h.
 *
 * A change shares the commit if it needs nothing but one operation of its disk's commit thread. The page enters the set
 * of disks once, and its last operation leaves it. So the caller is never in the set when it gets results. */
#include "store/page.h"

#include "os/trace.h"
#include "store/change.h"
#include "store/commit/commit.h"
#include "store/commit/staged.h"
#include "store/disks/room.h"
#include "store/find.h"
#include "store/mirror/mirror.h"
#include "store/put.h"
#include "store/upload/upload.h"

#define PATIENCE_NS                                                                                \
        (500 *                                                                                     \
         NS_PER_MS) /* far above a sync, and far below the time after which a disk counts as hung */

enum slot_state { SLOT_ALONE, SLOT_QUEUED, SLOT_PASSED };

/* One change of a page, with what its operation borrows. */
struct slot {
        enum slot_state state;
        struct obj_cond cond;
        struct put_attrs attrs;
};

struct page {
        struct store *store;
        const struct mp_set *set; /* in which the operations are decided */
        struct store_change *const *changes;
        unsigned n;
        struct slot *slots;
        struct commit_op *ops;
};

static struct err *commit_alone(struct store *s, struct store_change *c)
{
        switch (c->kind) {
        case STORE_PUT:
                return store_put_commit(c->put, c->attrs, &c->result);
        case STORE_DELETE:
                return store_delete(s, &c->key, c->cond, c->fast);
        case STORE_MARKER:
                return store_put_marker(s, &c->key, c->keep, c->cond, c->fast, &c->result);
        case STORE_REPLACE:
                return store_name_replace(s, c->key.bid, c->revision, c->rows, c->nrows);
        case STORE_CONFIRM:
                break;
        }
        return store_name_confirm(s, &c->key, c->revision, c->epoch);
}

static bool takes_pages(struct store *s, const struct mp_set *set, uint64_t bid, bool versions)
{
        return !set->mixed && mirror__number(set, bid).most <= 1 &&
               (!versions || store__space_is_plenty(s));
}

bool store_takes_pages(struct store *s, uint64_t bid, bool versions)
{
        AUTO_SET struct mp_set *set = store__set_enter(s);
        return takes_pages(s, set, bid, versions);
}

/* False: the change needs more than one operation, or is invalid. */
static bool make_op(struct store *s, struct mp_set *set, const struct store_change *c,
                    struct slot *slot, struct commit_op *ret)
{
        if (!takes_pages(s, set, c->key.bid, c->kind == STORE_MARKER || c->nrows > 1))
                return false;
        switch (c->kind) {
        case STORE_PUT:
                return store__small_put_op(c->put, set, c->attrs, ret);
        case STORE_DELETE:
                *ret = store__delete_op(set, &c->key, c->cond, c->fast);
                return true;
        case STORE_MARKER:
                *ret = store__marker_op(set, &c->key, c->keep, c->cond, c->fast, &slot->attrs);
                return true;
        case STORE_REPLACE:
                *ret = store__replace_op(set, c->key.bid, &c->revision, c->rows, c->nrows);
                return store__rows_fit_page(store__set_choose(set, obj_key_digest(&c->key)),
                                            c->rows, c->nrows);
        case STORE_CONFIRM:
                break;
        }
        *ret = store__confirm_op(set, &c->key, &c->revision, c->epoch, &slot->cond);
        return true;
}

static struct err *outcome_of(const struct page *p, struct store_change *c,
                              const struct commit_op *op)
{
        c->result = op->result;
        if (c->kind == STORE_PUT) { /* a version's ID is known only now */
                c->lacks_description = !op->err && op->where == RECORD_FILE && !op->result.noop &&
                                       c->attrs->keep != VERSIONS_OFF;
                store__put_committed(c->put, op);
        }
        if (c->kind == STORE_REPLACE)
                store__rows_committed(c->rows, c->nrows, op->err);
        if (c->kind == STORE_DELETE)
                return store__delete_outcome(op, op->err);
        if (c->kind == STORE_REPLACE && !op->err) {
                AUTO_SET struct mp_set *set = store__set_enter(p->store);
                store__describe_rows(set, c->key.bid, c->rows, c->nrows);
        }
        if (err_code(op->err) != ERR_NOT_FOUND)
                return op->err;
        err_free(op->err);
        return store__not_found(p->set, &c->key);
}

static void pass_ended(struct page *p, store_page_fn *fn, void *arg)
{
        struct store_change *ended[STORE_PAGE_MAX];
        unsigned n = 0;
        for (unsigned i = 0; i < p->n; i++) {
                struct store_change *c = p->changes[i];
                if (p->slots[i].state != SLOT_QUEUED || !atomic_load(&p->ops[i].ended))
                        continue;
                c->err = outcome_of(p, c, &p->ops[i]);
                bool waits_for_space = c->kind == STORE_DELETE && err_code(c->err) == ERR_NO_SPACE;
                p->slots[i].state = waits_for_space ? SLOT_ALONE : SLOT_PASSED;
                if (!waits_for_space)
                        ended[n++] = c;
        }
        if (n > 0)
                fn(arg, ended, n);
}

static void commit_together(struct page *p, store_page_fn *fn, void *arg)
{
        struct trace_span span = trace_begin();
        struct commit_page queued;
        struct mp_set *set = store__set_enter(p->store);
        p->set = set;
        for (unsigned i = 0; i < p->n; i++) {
                if (!make_op(p->store, set, p->changes[i], &p->slots[i], &p->ops[i]))
                        continue;
                p->slots[i].state = SLOT_QUEUED;
                p->ops[i].disk = store__set_choose(set, obj_key_digest(&p->ops[i].key));
        }
        store__page_queue(&queued, set, p->ops, p->n);
        while (!store__page_wait(&queued, PATIENCE_NS))
                pass_ended(p, fn, arg);
        trace_end_step(&span, "disk commit", NULL);
        pass_ended(p, fn, arg);
}

void store_commit_page(struct store *s, struct store_change *const *changes, unsigned n,
                       store_page_fn *fn, void *arg)
{
        ASSERT(n <= STORE_PAGE_MAX);
        AUTO_FREE struct slot *slots = n > 1 ? calloc(n, sizeof *slots) : NULL;
        AUTO_FREE struct commit_op *ops = slots ? calloc(n, sizeof *ops) : NULL;
        bool stays_full = false;
        for (unsigned i = 0; i < n; i++)
                changes[i]->err = NULL;
        if (ops)
                commit_together(&(struct page){ s, NULL, changes, n, slots, ops }, fn, arg);
        for (unsigned i = 0; i < n; i++) {
                struct store_change *c = changes[i];
                if (ops && slots[i].state != SLOT_ALONE)
                        continue;
                /* A delete waits a while for a full disk, but a page waits only once in vain. */
                if (!c->err || !stays_full) {
                        err_free(c->err);
                        c->err = commit_alone(s, c);
                        stays_full |= err_code(c->err) == ERR_NO_SPACE;
                }
                fn(arg, &c, 1);
        }
}
