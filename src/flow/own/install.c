/* flow/own/install.c: taking over a copy that another node has: bytes are verified while they arrive, the record gets the
 * stamp that it was sent with, and the larger stamp wins (rule 3 of docs/design/cluster.md). */
#include "flow/own/begin.h"
#include "flow/own/install.h"
#include "flow/own/pace.h"
#include "flow/own/parcel.h"
#include "os/bulk.h"
#include "os/clock.h"
#include "store/faults.h"

#define STEP ((size_t)128 * 1024) /* bytes per read; fits a bulk buffer */

void flow__given_attrs(const struct parcel *p, uint64_t confirmed, struct put_attrs *ret)
{
        *ret = (struct put_attrs){
                .given = true,
                .again = p->again,
                .stamp = p->meta.stamp,
                .version = p->meta.version,
                .marker = p->meta.marker,
                .has_id = p->meta.has_id,
                .born = p->meta.born != p->meta.stamp.hlc ? p->meta.born : 0,
                .epoch = confirmed,
                .mtime_ns = p->meta.mtime_ns,
                .atime_ns = p->meta.atime_ns,
                .cksum_type = p->meta.cksum_type,
                .cksum = p->meta.cksum,
                .custom = p->meta.custom,
                .custom_mode = CUSTOM_REPLACE,
        };
}

static struct err *take_tombstone(struct node *n, const struct parcel *p, uint64_t epoch, uint64_t confirmed,
                                  struct parcel_result *ret)
{
        struct obj_key key = { p->bid, p->name };
        struct gate_pass pass;
        TRY(flow__enter_epoch(n, epoch, &pass));
        TRY(flow__end(n, pass, store_copy_tombstone(n->store, &key, &p->meta, confirmed)));
        *ret = (struct parcel_result){ PARCEL_TAKEN, false, p->meta.stamp };
        return NULL;
}

/* Writes a piece; clients who are at work have their turn then, unless one may be waiting for this very copy. */
static struct err *write_piece(struct node *n, const struct parcel *p, struct put *put, const char *piece, size_t size)
{
        return p->meta.size > FLOW_FETCH_MAX ? flow__write_paced(n, put, piece, size, clock_mono_ns()) : store_put_write(put, piece, size);
}

static struct err *copy_bytes(struct node *n, const struct parcel *p, struct put *put,
                              struct cksum_ctx *sum, char *step, source_fn *read, void *arg)
{
        size_t room = (size_t)MIN(p->meta.size + 1, (uint64_t)STEP), got; /* one more: to see that nothing follows */
        uint64_t total = 0;
        if (step == NULL || sum == NULL)
                return err_static(ERR_NO_MEMORY);
        for (;;) {
                TRY(read(arg, step, room, &got));
                if (got == 0)
                        break;
                cksum_update(sum, step, got);
                total += got;
                if (total > p->meta.size)
                        break;
                TRY(write_piece(n, p, put, step, got));
        }
        if (total != p->meta.size)
                return err_new(ERR_BAD_CHECKSUM, "the size of a copy differs from its metadata record");
        return parcel_check_sum(p, sum);
}

struct err *flow__install_put(struct node *n, const struct parcel *p, uint64_t epoch, uint64_t confirmed,
                              struct put *put, struct parcel_result *ret)
{
        struct put_attrs attrs;
        struct put_result result;
        struct gate_pass pass;
        flow__given_attrs(p, confirmed, &attrs);
        struct err *e = flow__enter_epoch(n, epoch, &pass);
        if (e != NULL) {
                store_put_abort(put);
                return e;
        }
        TRY(flow__end(n, pass, store_put_commit(put, &attrs, &result)));
        *ret = (struct parcel_result){ PARCEL_TAKEN, result.superseded, result.stamp };
        return NULL;
}

struct err *flow__receive_copy(struct node *n, const struct parcel *p, enum space_purpose purpose,
                               source_fn *read, void *arg, struct put **ret)
{
        struct obj_key key = { p->bid, p->name };
        struct put *put;
        TRY(store_put_begin(n->store, &key, (int64_t)p->meta.size, purpose, &put));
        store_put_under_lock(put);
        struct cksum_ctx *sum = cksum_new(p->meta.cksum_type);
        char *step = bulk_take();
        struct err *e = copy_bytes(n, p, put, sum, step, read, arg);
        bulk_give(step);
        cksum_free(sum);
        if (e != NULL) {
                store_put_abort(put);
                return e;
        }
        *ret = put;
        return NULL;
}

struct err *flow__install(struct node *n, const struct parcel *p, uint64_t epoch,
                          uint64_t confirmed, enum space_purpose purpose, source_fn *read, void *arg,
                          struct parcel_result *ret)
{
        struct put *put = NULL;
        ASSERT(!p->absent && !p->meta.moved);
        store_clock_observe(n->store, p->meta.stamp.hlc);
        if (p->meta.tombstone)
                return take_tombstone(n, p, epoch, confirmed, ret);
        TRY(flow__receive_copy(n, p, purpose, read, arg, &put));
        return flow__install_put(n, p, epoch, confirmed, put, ret);
}
