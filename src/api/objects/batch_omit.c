/* api/objects/batch_omit.c: a batch for a gateway without secrets, which first asks for a description
 * of the members and then for the data of some (docs/format/gateway.md#batches). Each time, the whole
 * request has been authorized before. */
#include "api/objects/batch.h"
#include "api/request/omit.h"
#include "archive/archive.h"

enum batch_form api__batch_form(const struct api_req *r, struct batch_msg *m)
{
        struct str wanted = http_req_header(r->rq, STR(GATEWAY_BATCH_HEADER));
        unsigned n = 0;
        if (wanted.n == 0 || m->etl.n > 0 || m->etl_pipeline.n > 0 ||
            (m->mime.n > 0 && archive_format_of_mime(m->mime) != ARCHIVE_TAR))
                return BATCH_ARCHIVE;
        if (str_eq(wanted, STR(GATEWAY_DESCRIBE)))
                return BATCH_DESCRIPTION;
        for (unsigned i = 0; i < m->n; i++) {
                if (!gateway_set_has(wanted, i))
                        continue;
                m->in[n] = m->in[i];
                m->items[n++] = m->items[i];
        }
        m->n = n > 0 ? n : m->n;
        return n > 0 ? BATCH_DATA : BATCH_ARCHIVE;
}

uint64_t api__batch_stamp(const struct batch_msg *m, const struct flow_batch *b, unsigned i)
{
        const struct stamp stamp = flow_batch_place(b, i).stamp;
        return hash_mix(hash_mix(hash_mix(m->items[i].bucket->bid) ^ stamp.hlc) ^ stamp.node);
}

void api__batch_describe(const struct api_req *r, const struct batch_msg *m,
                         const struct flow_batch *b, unsigned i, struct str name, struct buf *out)
{
        const struct flow_batch_place place = flow_batch_place(b, i);
        const struct api_version v = { m->items[i].bucket, m->items[i].name, place.data_id,
                                       place.object_size, place.encrypted };
        struct gateway_item item = { name,
                                     api__batch_stamp(m, b, i),
                                     { .length = flow_batch_size(b, i) } };
        if (place.data_id != 0 && flow_batch_err(b, i) == NULL)
                item.extent =
                        api__extent_of(r->node, r->snap, &v, place.offset, item.extent.length);
        gateway_item_add(out, &item);
}
