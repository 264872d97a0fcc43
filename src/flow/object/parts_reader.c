/* flow/object/parts_reader.c: see parts_reader.h. One part is open at a time. */
#include "flow/object/parts_reader.h"

static void close_part(struct parts_reader *r)
{
        flow_object_close(&r->object);
        r->object = (struct flow_object){ .content = NULL };
        r->open = false;
}

static struct err *open_part(struct parts_reader *r)
{
        const struct flow_part_row *row = &r->parts.rows[r->at];
        char memory[UPLOAD_PART_KEY_SIZE + 1];
        arena_reset(&r->arena);
        struct err *e = flow_open(r->upload->node, r->upload->uploads, flow__part_name(r->parts.prefix, row->number, memory), FLOW_OPEN(.stored = true),
                                         &r->arena, &r->object);
        if (err_code(e) != ERR_NOT_FOUND)
                TRY(e);
        /* A rebalance that converts a part gives it a new stamp, but no new version. */
        r->open = e == NULL && r->object.meta.size == row->size &&
                  (stamp_cmp(r->object.meta.stamp, row->stamp) == 0 || r->object.meta.born <= row->stamp.hlc);
        err_free(e);
        if (r->open)
                return NULL;
        close_part(r);
        return err_new(ERR_CONFLICT, "part %lu was replaced while the upload was being completed", (unsigned long)row->number);
}

static void seek(struct parts_reader *r, uint64_t offset)
{
        if (offset < r->offset || offset - r->offset >= r->parts.rows[r->at].size)
                close_part(r);
        while (offset < r->offset)
                r->offset -= r->parts.rows[--r->at].size;
        while (offset - r->offset >= r->parts.rows[r->at].size) {
                ASSERT(r->at + 1 < r->parts.n);
                r->offset += r->parts.rows[r->at++].size;
        }
}

static struct err *read_parts(void *arg, uint64_t offset, void *p, size_t n)
{
        struct parts_reader *r = arg;
        for (size_t done = 0; done < n;) {
                seek(r, offset + done);
                if (!r->open)
                        TRY(open_part(r));
                uint64_t inside = offset + done - r->offset;
                size_t step = (size_t)MIN((uint64_t)(n - done), r->parts.rows[r->at].size - inside);
                TRY(flow_object_read(&r->object, inside, (char *)p + done, step));
                done += step;
        }
        return NULL;
}

struct flow_source flow__parts_source(const struct upload_record *u, const struct flow_part_row *rows, unsigned n,
                                      struct parts_reader *ret)
{
        static const struct flow_reader_ops ops = { .read = read_parts };
        struct flow_source source = { .reader = { &ops, ret } };
        *ret = (struct parts_reader){ .upload = u, .parts = { u->uploads->bid, str_of(u->parts), rows, n } };
        arena_init(&ret->arena, 1024, 0);
        for (unsigned i = 0; i < n; i++)
                source.size += rows[i].size;
        if (n > 0 && n <= JOINED_PARTS_MAX)
                source.parts = &ret->parts;
        return source;
}

void flow__parts_close(struct parts_reader *r)
{
        if (r->upload == NULL)
                return;
        close_part(r);
        arena_fini(&r->arena);
}
