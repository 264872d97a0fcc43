/* flow/sim/test_old_slices.h: writes the slices of the old erasure coding, which the product only reads
 * (docs/format/slice.md). */
#ifndef ORLOP_FLOW_SIM_TEST_OLD_SLICES_H
#define ORLOP_FLOW_SIM_TEST_OLD_SLICES_H

#include "ec/cutter.h"
#include "ec/slice.h"
#include "flow/own/source.h"

static void write_old_slice(struct cluster *at, const struct parcel *record,
                            const struct ec_slice *slice, struct str bytes)
{
        AUTO_BUF struct buf about = BUF_INIT, custom = BUF_INIT;
        char name[SLICE_NAME_MAX], hex[9];
        const struct obj_key key = store_slice_key(w.bucket.bid, record->name, 1, name);
        struct put_result result;
        struct put *put;
        ec_slice_encode(slice, &about);
        store_slice_about(buf_str(&about), &custom);
        snprintf(hex, sizeof(hex), "%08x", hash_crc32c(0, bytes.p, bytes.n));
        const struct put_attrs attrs = { .given = true,
                                         .stamp = record->meta.stamp,
                                         .mtime_ns = record->meta.mtime_ns,
                                         .cksum_type = CKSUM_CRC32C,
                                         .cksum = str_of(hex),
                                         .custom = buf_str(&custom) };
        store_clock_observe(at->node.store, record->meta.stamp.hlc);
        assert_ok(store_put_begin(at->node.store, &key, (int64_t)bytes.n, SPACE_FOR_CLIENT, &put));
        assert_ok(store_put_write(put, bytes.p, bytes.n));
        assert_ok(store_put_commit(put, &attrs, &result));
}

/* Gives the owner's object, if there is one, its slices on the next targets. The object is less than a stripe. */
static void write_old_slices(struct cluster *owner, struct str name, unsigned data, unsigned parity)
{
        AUTO_BUF struct buf encoded = BUF_INIT;
        const struct placement *p = &owner->view->pub.placement;
        char bytes[OBJECT_MAX];
        unsigned char *const *pieces;
        unsigned order[TARGETS];
        struct ec_cutter *cutter;
        struct content *c;
        AUTO_ERR struct err *absent =
                store_open_object(owner->node.store, &(struct obj_key){ w.bucket.bid, name }, &c);
        if (absent != NULL)
                return;
        const struct parcel record = {
                .bid = w.bucket.bid, .name = name, .no_content = true, .meta = *content_meta(c)
        };
        const struct flow_source source = flow__content_source(c);
        parcel_encode(&record, &encoded);
        struct ec_slice slice = { .data = source.size <= SMALL_MAX ? 1 : data,
                                  .size = source.size,
                                  .record = str_skip(buf_str(&encoded), 4) };
        slice.total = slice.data + parity - 1;
        ASSERT(source.size <= sizeof(bytes));
        assert_ok(flow__source_read(&source, 0, bytes, source.size));
        assert_ok(ec_cutter_new(slice.data, slice.total, &cutter));
        (void)ec_cutter_add(cutter, bytes, source.size, &pieces);
        size_t n = ec_cutter_end(cutter, &pieces);
        (void)placement_spread(p->digests, p->weights, p->domains, p->n,
                               snapshot_digest(&w.bucket, name), slice.total + 1, order);
        for (; slice.index < slice.total; slice.index++)
                write_old_slice(&w.t[p->ids[order[slice.index + 1]][1] - '0'], &record, &slice,
                                (struct str){ n > 0 ? (const char *)pieces[slice.index] : "", n });
        ec_cutter_free(cutter);
        content_unref(c);
}

#endif
